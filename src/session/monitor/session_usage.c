// SPDX-License-Identifier: Apache-2.0
//
// See session_usage.h. The view has a row for each database, and for each table and index of the
// current one.
#include "session/monitor/session_usage.h"

#include "catalog/system_views.h"
#include "catalog/view_keys.h"
#include "func/datum_kernel.h"
#include "os/incident.h"
#include "session/monitor/figures.h"
#include "session/session_int.h"

void session_usage_flush(SessionUsage *usage)
{
    usage_add(&usage->counters, usage->index, USAGE_INDEX_SCANS, usage->reads);
    usage_add(&usage->counters, usage->index, USAGE_INDEX_ROWS, usage->rows);
    usage->reads = usage->rows = 0;
}

void session_usage_end(SessionUsage *usage, bool committed)
{
    usage_end_transaction(&usage->counters, committed, usage->index, usage->reads, usage->rows);
    usage->reads = usage->rows = 0;
}

typedef struct UsageWalk {
    FigureSources node;
    U64Map *asked; /* of the other nodes */
    RowWriter *writer;
    ChecksumFailures failures; /* of the whole node */
} UsageWalk;

static bool write_object(void *arg, const Object *object)
{
    const UsageWalk *walk = arg;
    uint64_t counters[USAGE_COUNTERS];

    cluster_figures_read_usage(walk->node, walk->asked, object->oid, counters);
    writer_int(walk->writer, object->oid);
    for (UsageCounter counter = USAGE_SEQ_SCANS; counter < USAGE_COUNTERS; counter++) {
        if (counter >= USAGE_LAST_VACUUM && counters[counter] == 0)
            writer_null(walk->writer);
        else
            writer_int(walk->writer, (int64_t)counters[counter]);
    }
    ChecksumFailures failures =
        object->kind == OBJECT_DATABASE ? walk->failures : (ChecksumFailures){0};
    writer_int(walk->writer, (int64_t)failures.count);
    writer_nonzero(walk->writer, failures.count ? failures.last_us - EPOCH_2000_US : 0);
    writer_end(walk->writer);
    return true;
}

static bool list_object(void *oids, const Object *object)
{
    bytes_put_u32(oids, object->oid);
    return true;
}

Status session_usage_write(Session *session, Ctx *ctx, RowWriter *writer)
{
    static const ObjectKind kinds[] = {OBJECT_DATABASE, OBJECT_TABLE, OBJECT_INDEX};
    UsageWalk walk = {.node = session_figures(session),
                      .writer = writer,
                      .failures = incidents_checksum_failures(session->node->dir)};
    StrBuf oids = {0};

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        view_each(writer, kinds[i], list_object, &oids);
    Status st = cluster_figures_ask_usage(ctx, writer_scope(writer), walk.node, strbuf_str(&oids),
                                          &walk.asked);
    for (size_t i = 0; st == OK && i < ARRAY_COUNT(kinds); i++)
        view_each(writer, kinds[i], write_object, &walk);
    strbuf_free(&oids);
    return st;
}

/* NULL unless it belongs to the session's database. */
static const Object *own_object(const Session *session, const Datum *oid)
{
    const Object *object = catalog_by_oid(session->catalog, (Oid)oid->int64);

    return object && object->database == session->database ? object : NULL;
}

/* A routine that was not called has no figures. Times are in milliseconds. */
static Status return_call_figure(uint64_t calls, uint64_t value, Datum *out)
{
    out->is_null = calls == 0;
    if (out->type.oid == OID_FLOAT8)
        out->float64 = (double)value / 1e6;
    else
        out->int64 = (int64_t)value;
    return OK;
}

/* Once for the statement, which usually goes through all routines. */
static Status ask_for_routines(const Session *session, FuncCall *call)
{
    StrBuf oids = {0};
    U64Map *asked;

    catalog_each(session->catalog, OBJECT_ROUTINE, list_object, &oids);
    Status st = cluster_figures_ask_usage(call->ctx, call->state_scope, session_figures(session),
                                          strbuf_str(&oids), &asked);
    call->state = st == OK ? asked : NULL;
    strbuf_free(&oids);
    return st;
}

/* In this function and the next two, the variant is the UsageCounter. */
Status session_usage_of_routine(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    uint64_t counters[USAGE_COUNTERS];

    if (own_object(session, arg) == NULL)
        return kernel_return_null(out);
    Status st = call->state ? OK : ask_for_routines(session, call);
    if (st != OK)
        return st;
    cluster_figures_read_usage(session_figures(session), call->state, (Oid)arg->int64, counters);
    return return_call_figure(counters[USAGE_CALLS], counters[call->func->variant], out);
}

Status session_usage_current_of_routine(Session *session, FuncCall *call, const Datum *arg,
                                        Datum *out)
{
    const UsageHandle *usage = &session->usage.counters;
    Oid oid = (Oid)arg->int64;

    if (own_object(session, arg) == NULL)
        return kernel_return_null(out);
    return return_call_figure(usage_read_transaction(usage, oid, USAGE_CALLS),
                              usage_read_transaction(usage, oid, call->func->variant), out);
}

Status session_usage_current_of_relation(Session *session, FuncCall *call, const Datum *arg,
                                         Datum *out)
{
    const Object *object = own_object(session, arg);
    UsageCounter counter = call->func->variant;

    if (object == NULL)
        return OK;
    if (object->kind == OBJECT_INDEX && counter == USAGE_SEQ_SCANS)
        counter = USAGE_INDEX_SCANS;
    if (object->kind == OBJECT_INDEX && counter == USAGE_SEQ_ROWS)
        counter = USAGE_INDEX_ROWS;
    session_usage_flush(&session->usage);
    out->int64 = (int64_t)usage_read_transaction(&session->usage.counters, object->oid, counter);
    return OK;
}

Status session_usage_reset_object(Session *session, FuncCall *call, const Datum *arg,
                                  Datum *out UNUSED)
{
    Status st = OK;

    if (own_object(session, arg))
        st = cluster_figures_reset_usage(call->ctx, call->scope, session_figures(session),
                                         session->database, (Oid)arg->int64);
    usage_add(&session->usage.counters, 0, USAGE_LAST_RESET,
              (uint64_t)session->info.statement_start_us);
    return st;
}
