// SPDX-License-Identifier: Apache-2.0
//
// ONNX models. A model has the name, owner and privileges; each version is a part of it that holds
// the content and never changes, so that a grant does not rewrite megabytes. Any thread.
#ifndef DBASPOT_CATALOG_MODEL_MODEL_H
#define DBASPOT_CATALOG_MODEL_MODEL_H

#include "catalog/class/class.h"

#define MODEL_BYTES_MAX ((size_t)128 << 20)

typedef struct Model {
    ClassObject head;
    int32_t current; /* the version that a name without one means */
    int32_t latest;  /* numbers are never reused */
} Model;

typedef struct ModelVersion {
    ClassObject head; /* named by its number */
    int32_t number;
    int64_t created_us;
    Str digest; /* SHA-256 */
    Str content;
} ModelVersion;

/* NULL if there is none; 0 is the current one. */
const ModelVersion *model_version(const Catalog *catalog, Scope *scope, const Model *model,
                                  int32_t number);
/* The same, but 42704 if there is none. */
Status model_find_version(Ctx *ctx, Scope *scope, const Catalog *catalog, const Model *model,
                          int32_t number, const ModelVersion **out);

#endif
