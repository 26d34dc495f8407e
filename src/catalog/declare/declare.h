// SPDX-License-Identifier: Apache-2.0
//
// How a layer above the catalog declares its SQL functions, system views and background jobs: one
// row each in a .def file, which names the handler and states its properties. The rows are
//
//   FUNCTION(oid, name, result, handler, strict, volatility, cost, (arguments),
//            placement, privilege, help, ...)
//   SET_FUNCTION(the same; the handler returns all rows at once)
//   STREAMING_FUNCTION(the same; the handler is a SetFunc, and calls func_check_session itself)
//   VIEW(schema, name, oid, handler, placement, privilege, columns, ...)
//   JOB(name, step, when, interval, help, ...)
//
// Further fields of FuncInfo, SystemView or JobInfo may follow. With DECLARATIONS defined as the
// file's path, prototypes.def declares the handlers, and rows.def gives the elements of an array of
// Declaration, which ends with a zeroed one.
#ifndef DBASPOT_CATALOG_DECLARE_DECLARE_H
#define DBASPOT_CATALOG_DECLARE_DECLARE_H

#include "base/settings.h"
#include "catalog/system_views.h"

typedef struct Node Node; /* session/session.h */

/* One running job. Its functions are never called at the same time. */
typedef struct Job {
    Node *node;
    Ctx *ctx;        /* cancelled when the job is stopped */
    Scope *scope;    /* reset after each step */
    Scope *lifetime; /* ends when the job has stopped */
    void *state;     /* the job's own */
    /* Until the next step. A step may set it; negative: the job's interval. */
    int64_t rest_ns;
} Job;

typedef enum JobWhen {
    WHEN_OPEN,     /* from the opening of the node to its end */
    WHEN_WRITABLE, /* while the node accepts writes */
} JobWhen;

#define EVERY_MS(ms)      .interval_ms = (ms), .interval_setting = SETTINGS_COUNT
#define EVERY_SETTING(id) .interval_setting = (id)

typedef struct JobInfo {
    const char *name; /* also that of its thread, so at most 15 bytes */
    /* An error is shown in dbaspot.jobs and logged, and the job goes on. */
    Status (*step)(Job *job);
    JobWhen when;
    int64_t interval_ms;
    SettingId interval_setting;
    const char *help;
    /* Each of the following may be absent. */
    bool (*is_needed)(const Node *node);
    /* On the thread that starts the job; an error keeps the node from opening or leading. */
    Status (*start)(Job *job);
    /* Ends a wait inside `step`. It is called from another thread, after the cancellation. */
    void (*wake)(Job *job);
    /* After the last step. `saves` is false if the node must stop without further commits. */
    Status (*finish)(Job *job, bool saves);
    int64_t finish_ms_max; /* after this time `finish` is cancelled too */
    bool has_low_priority;
} JobInfo;

/* One of the three is set. */
typedef struct Declaration {
    const FuncInfo *function;
    const SystemView *view;
    const JobInfo *job;
} Declaration;

static inline bool declaration_is_end(const Declaration *row)
{
    return !row->function && !row->view && !row->job;
}

/* Makes the functions and views known. REQUIRES: no other thread uses their tables yet. */
void declarations_register(const Declaration *rows);

#endif
