// SPDX-License-Identifier: Apache-2.0
//
// What the two files of ONNX Runtime's adapter share: its C API, declared here so that no header is
// needed to build, and loaded sessions. Any thread.
#ifndef DBASPOT_FUNC_MODEL_ORT_INT_H
#define DBASPOT_FUNC_MODEL_ORT_INT_H

#include "func/model/runtime.h"

typedef struct OrtAllocator OrtAllocator;
typedef struct OrtArenaCfg OrtArenaCfg;
typedef struct OrtCudaOptions OrtCudaOptions;
typedef struct OrtEnv OrtEnv;
typedef struct OrtMemoryInfo OrtMemoryInfo;
typedef struct OrtOptions OrtOptions;
typedef struct OrtRunOptions OrtRunOptions;
typedef struct OrtSession OrtSession;
typedef struct OrtShape OrtShape;
typedef struct OrtStatus OrtStatus;
typedef struct OrtValue OrtValue;

/* Constant while any session is held. */
typedef struct Ort {
// NOLINTNEXTLINE(bugprone-macro-parentheses)
#define ORT_FUNCTION(slot, name, result, parameters) result(*name) parameters;
#include "func/model/ort.def"
#undef ORT_FUNCTION
    OrtEnv *env;
    OrtMemoryInfo *memory;
    OrtAllocator *allocator;
} Ort;

/* A call into the runtime that is stopped when its statement is cancelled. */
typedef struct OrtWatch {
    struct OrtWatch *next;
    _Atomic bool *cancel;
    OrtRunOptions *run; /* one of the two */
    OrtOptions *load;
} OrtWatch;

void ort_watch(OrtWatch *watch);
void ort_unwatch(OrtWatch *watch);

/* Loads the model unless it is cached. It stays loaded until `scope` ends. */
Status ort_session(Ctx *ctx, Scope *scope, const ModelCode *model, const Ort **api,
                   OrtSession **out);
/* Releases a status. A failure is raised as `code`, unless cancellation or memory caused it. */
Status ort_check(Ctx *ctx, OrtStatus *status, Status code, const char *what);

#endif
