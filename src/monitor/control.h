// SPDX-License-Identifier: Apache-2.0
//
// What SQL can ask of the server around a node. The server supplies the implementation; any thread
// calls it.
#ifndef DBASPOT_MONITOR_CONTROL_H
#define DBASPOT_MONITOR_CONTROL_H

#include "monitor/cluster_control.h"

struct PortSecurity;
struct RowWriter;
typedef void (*LogLineVisitor)(void *arg, int64_t time_us, const char *level, const char *message);

/* The functions by which SQL reaches the server around the node: pg_reload_conf() and its like. Any
   thread calls them. False: there is nothing of the kind. */
typedef struct NodeControl {
    void *arg;
    bool (*reload)(void *arg);
    bool (*rotate_log)(void *arg);
    /* A connection by its backend_pid: its statement, or all of it. */
    bool (*stop)(void *arg, int32_t pid, bool terminate);
    /* Appends the recent metrics as a JSON object. */
    void (*metrics)(void *arg, int32_t seconds, StrBuf *out);
    /* These three are metric_history_save, _keep and _write_absent of server/metrics/metrics.h. */
    Status (*save_metrics)(void *arg, Ctx *ctx);
    void (*keep_metrics)(void *arg, int32_t seconds, Str nodes);
    void (*absent_metrics)(void *arg, int32_t seconds, Str present, StrBuf *out);
    void (*warn)(void *arg, const char *message);
    void (*fail)(void *arg, const Error *error); /* the server stops, and exits with the error */
    void (*log_lines)(void *arg, LogLineVisitor visit,
                      void *visit_arg); /* for dbaspot.server_log */
    uint32_t (*ports)(void *arg, Scope *scope, struct PortSecurity *out); /* for dbaspot.tls */
    void (*rules)(void *arg, struct RowWriter *writer); /* for dbaspot.authentication_rules */
    /* The text of the server's file of authentication rules; a NULL pointer if it has none. */
    Str (*rules_file)(void *arg, Scope *scope);
    /* E_CONFIG_FILE unless the text has the syntax of pg_hba.conf. */
    Status (*check_rules)(Ctx *ctx, Str text);
    ClusterControl cluster;
} NodeControl;

#endif
