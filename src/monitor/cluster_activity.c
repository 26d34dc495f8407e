// SPDX-License-Identifier: Apache-2.0
//
// Followers send complete rows, and the leader hides what the asking role may not see.
// See cluster_activity.h.
#include "monitor/cluster_activity.h"

#include "base/map.h"
#include "catalog/security/tenant.h"
#include "monitor/activity_row.h"
#include "txn/lock.h"
#include "txn/remote.h"

/* ASK_METRICS and ASK_KEEP_METRICS have negated seconds in place of a pid, so that no version takes
 * them for one, and an older node ignores the question. */
typedef enum Question {
    ASK_ROWS = 1,
    ASK_CANCEL = 2,
    ASK_TERMINATE = 3,
    ASK_METRICS = 4,
    ASK_ERASURE = 5,
    ASK_KEEP_METRICS = 6 /* the rest of the request is a JSON array of series */
} Question;

static const bool is_text[COLUMNS_COUNT] = {
    [COLUMN_APPLICATION] = true, [COLUMN_STATE] = true,       [COLUMN_QUERY] = true,
    [COLUMN_WAIT_TYPE] = true,   [COLUMN_WAIT_EVENT] = true,  [COLUMN_ADDRESS] = true,
    [COLUMN_HOST] = true,        [COLUMN_TYPE] = true,        [COLUMN_SSL_VERSION] = true,
    [COLUMN_SSL_CIPHER] = true,  [COLUMN_SSL_SUBJECT] = true, [COLUMN_SSL_SERIAL] = true,
    [COLUMN_SSL_ISSUER] = true};

/* Follows the pid in a request. An older leader omits it, and cannot decode those columns. */
#define WANTS_CERTIFICATES 1

static bool is_of_certificate(size_t column)
{
    return column >= COLUMN_SSL_SUBJECT && column <= COLUMN_SSL_ISSUER;
}

static Datum text_datum(Str text)
{
    return (Datum){.string = strview_make(text.ptr, text.len)};
}

bool cluster_activity_serve(Scope *scope, const MonitoredNode *node, ByteReader *request,
                            StrBuf *answer)
{
    Question question = (Question)bytes_take_u8(request);
    int32_t pid = (int32_t)bytes_take_u32(request);
    bool wants_certificates = request->rest.len && bytes_take_u8(request) == WANTS_CERTIFICATES;
    uint32_t count = 0;
    Datum *values = NULL;

    if (question == ASK_METRICS && node->control->metrics && pid > INT32_MIN) {
        strbuf_append_char(answer, ',');
        node->control->metrics(node->control->arg, -pid, answer);
        return true;
    }
    if (question == ASK_KEEP_METRICS && node->control->keep_metrics && pid > INT32_MIN) {
        node->control->keep_metrics(node->control->arg, -pid, request->rest);
        return true;
    }
    if (question == ASK_ERASURE)
        return false;
    if (question == ASK_ROWS)
        values = activity_list_rows(scope, node, &(Datum){.is_null = !pid, .int32 = pid}, &count);
    else if (!request->bad)
        activity_stop(node, pid, question == ASK_TERMINATE);
    for (size_t i = 0; i < (size_t)count * COLUMNS_COUNT; i++) {
        values[i].is_null |= !wants_certificates && is_of_certificate(i % COLUMNS_COUNT);
        bytes_put_u8(answer, values[i].is_null);
        if (values[i].is_null)
            continue;
        if (is_text[i % COLUMNS_COUNT])
            bytes_put_str(answer, strview_str(&values[i].string));
        else
            bytes_put_u64(answer, (uint64_t)values[i].int64);
    }
    return true;
}

static Str ask_with(Scope *scope, const MonitoredNode *node, Question question, int32_t pid,
                    Str rest)
{
    const ShardControl *control = &node->control->cluster.shards;
    StrBuf request = {0}, answers = {0};

    if (!control->arg)
        return STR("");
    bytes_put_u8(&request, (uint8_t)question);
    bytes_put_u32(&request, (uint32_t)pid);
    bytes_put_u8(&request, WANTS_CERTIFICATES);
    strbuf_append_str(&request, rest);
    exec_pool_wait_begin(node->pool);
    control->ask_followers(control->arg, strbuf_str(&request), &answers);
    exec_pool_wait_end(node->pool);
    Str copy = str_copy(scope, strbuf_str(&answers));
    strbuf_free(&request);
    strbuf_free(&answers);
    return copy;
}

static Str ask(Scope *scope, const MonitoredNode *node, Question question, int32_t pid)
{
    return ask_with(scope, node, question, pid, STR(""));
}

Str cluster_activity_erasures(Scope *scope, const MonitoredNode *node)
{
    return ask(scope, node, ASK_ERASURE, -1);
}

static Datum *take_row(Scope *scope, ByteReader *reader)
{
    Datum *row = scope_new_array(scope, Datum, COLUMNS_COUNT);

    for (uint32_t i = 0; i < COLUMNS_COUNT; i++) {
        row[i].is_null = bytes_take_u8(reader);
        if (!row[i].is_null)
            row[i] = is_text[i] ? text_datum(bytes_take_str(reader))
                                : (Datum){.int64 = (int64_t)bytes_take_u64(reader)};
    }
    return reader->bad ? NULL : row;
}

static bool is_in_state(const Datum *row, const char *state)
{
    return str_is(strview_str(&row[COLUMN_STATE].string), state);
}

typedef ARRAY(Datum *) RowList;

/* Of a session and its twins, the one that has run a statement last stands for all. Only the
   client's own connection can have TLS. */
static void merge(Datum *known, const Datum *row)
{
    Datum tls[COLUMN_SSL_ISSUER + 1 - COLUMN_SSL];

    memcpy(tls, (row[COLUMN_SSL].boolean ? row : known) + COLUMN_SSL, sizeof tls);
    if (is_in_state(known, "idle") &&
        (!row[COLUMN_TRANSACTION_START].is_null ||
         row[COLUMN_QUERY_START].int64 > known[COLUMN_QUERY_START].int64))
        memcpy(known, row, COLUMNS_COUNT * sizeof *row);
    memcpy(known + COLUMN_SSL, tls, sizeof tls);
}

static RowList collect(Scope *scope, const MonitoredNode *node, const Datum *pid)
{
    ByteReader answers = {.rest = pid->is_null || pid->int32
                                      ? ask(scope, node, ASK_ROWS, pid->is_null ? 0 : pid->int32)
                                      : STR("")};
    U64Map *by_pid = u64map_new(scope);
    RowList rows = {0};
    uint32_t count;
    Datum *row = activity_list_rows(scope, node, pid, &count);

    for (; rows.count < count; row += COLUMNS_COUNT) {
        array_push(scope, &rows, row);
        u64map_put(by_pid, (uint32_t)row[COLUMN_PID].int32, row);
    }
    while (answers.rest.len && (row = take_row(scope, &answers)) != NULL) {
        Datum *twin = u64map_get(by_pid, (uint32_t)row[COLUMN_PID].int32);
        if (twin) {
            merge(twin, row);
        } else {
            array_push(scope, &rows, row);
            u64map_put(by_pid, (uint32_t)row[COLUMN_PID].int32, row);
        }
    }
    return rows;
}

static void note_remote_wait(const MonitoredNode *node, Datum *row)
{
    int32_t pid = row[COLUMN_PID].int32, blocker;

    if (!row[COLUMN_WAIT_TYPE].is_null || !txn_manager_blockers(node->txns, pid, &blocker, 1))
        return;
    const char *event = lock_wait_event(txn_manager_locks(node->txns), pid);
    row[COLUMN_WAIT_TYPE] = text_datum(STR("Lock"));
    row[COLUMN_WAIT_EVENT] = text_datum(str_from(event ? event : lock_kind_name(LOCK_ROW)));
}

static Status convert_serial(Ctx *ctx, Scope *scope, Datum *serial)
{
    return serial->is_null
               ? OK
               : type_input(ctx, scope, sql_type(OID_NUMERIC),
                            str_copy(scope, strview_str(&serial->string)), NULL, serial);
}

Status cluster_activity_rows(Ctx *ctx, Scope *scope, const Observer *asks, const Datum *pid,
                             Datum **out, uint32_t *count)
{
    Status st = OK;
    RowList rows = collect(scope, &asks->node, pid);

    *count = 0;
    TRY(activity_check_origin(ctx, asks));
    *out = scope_new_array(scope, Datum, (size_t)rows.count * COLUMNS_COUNT + 1);
    for (size_t i = 0; i < rows.count; i++) {
        if (!catalog_shows_database(asks->catalog, (Oid)rows.data[i][COLUMN_DATABASE].int64))
            continue;
        Datum *row = memcpy(*out + (size_t)(*count)++ * COLUMNS_COUNT, rows.data[i],
                            COLUMNS_COUNT * sizeof *row);
        if (activity_shows_session(asks, row[COLUMN_PID].int32, (Oid)row[COLUMN_ROLE].int64)) {
            note_remote_wait(&asks->node, row);
            TRY(convert_serial(ctx, scope, &row[COLUMN_SSL_SERIAL]));
            continue;
        }
        for (uint32_t k = COLUMN_STATE; k < COLUMNS_COUNT; k++)
            row[k] = (Datum){.is_null = true};
        row[COLUMN_QUERY] = text_datum(STR("<insufficient privilege>"));
    }
done:
    return st;
}

Status cluster_activity_stop(Ctx *ctx, const Observer *asks, int32_t pid, bool terminate,
                             bool *found)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "sessions");
    RowList rows = collect(scope, &asks->node, &(Datum){.int32 = pid});
    uint32_t count;

    *found = false;
    TRY(activity_check_origin(ctx, asks));
    if (rows.count == 0 ||
        !catalog_shows_database(asks->catalog, (Oid)rows.data[0][COLUMN_DATABASE].int64))
        goto done;
    TRY(activity_may_stop_role(ctx, asks, (Oid)rows.data[0][COLUMN_ROLE].int64, terminate));
    const Datum *own = activity_list_rows(scope, &asks->node, &(Datum){.int32 = pid}, &count);
    *found = count == 0 || activity_stop(&asks->node, pid, terminate);
    if (count == 0 || is_in_state(own, "idle"))
        ask(scope, &asks->node, terminate ? ASK_TERMINATE : ASK_CANCEL, pid);
done:
    scope_close(scope);
    return st;
}

void cluster_activity_list_users(Scope *scope, const Observer *asks, Oid database,
                                 DatabaseUsers *out)
{
    ByteReader answers = {.rest = ask(scope, &asks->node, ASK_ROWS, 0)};
    U64Map *known = u64map_new(scope);

    u64map_put(known, (uint32_t)asks->info->backend_pid, known);
    for (uint32_t i = 0; i < out->count; i++)
        u64map_put(known, (uint32_t)out->data[i].pid, known);
    for (const Datum *row; answers.rest.len && (row = take_row(scope, &answers)) != NULL;) {
        DatabaseUser user = {row[COLUMN_PID].int32, (Oid)row[COLUMN_ROLE].int64};

        if ((Oid)row[COLUMN_DATABASE].int64 != database || u64map_get(known, (uint32_t)user.pid))
            continue;
        u64map_put(known, (uint32_t)user.pid, known);
        array_push(scope, out, user);
    }
}

/* JSON objects; in `followers` and `absent` each comes after a comma. */
typedef struct NodeSeries {
    const char *own, *followers, *absent;
} NodeSeries;

static NodeSeries gather_series(Scope *scope, const MonitoredNode *node, int32_t seconds)
{
    const NodeControl *control = node->control;
    StrBuf *own = scope_new(scope, StrBuf), *absent = scope_new(scope, StrBuf);

    strbuf_init_in(own, scope);
    strbuf_init_in(absent, scope);
    control->metrics(control->arg, seconds, own);
    const char *followers = str_to_c(scope, ask(scope, node, ASK_METRICS, -MAX(seconds, 1)));
    if (control->cluster.shards.arg)
        control->absent_metrics(control->arg, seconds,
                                str_from(scope_printf(scope, "[%s%s]", strbuf_c(own), followers)),
                                absent);
    return (NodeSeries){strbuf_c(own), followers, strbuf_c(absent)};
}

Str cluster_activity_metrics(Scope *scope, const MonitoredNode *node, int32_t seconds)
{
    if (node->control->metrics == NULL)
        return STR("[]");
    NodeSeries series = gather_series(scope, node, seconds);
    if (series.absent[0] == '\0')
        return str_from(scope_printf(scope, "[%s%s]", series.own, series.followers));
    return str_from(scope_printf(scope, "[%.*s,\"absent\":[%s]}%s]", (int)strlen(series.own) - 1,
                                 series.own, series.absent + 1, series.followers));
}

void cluster_activity_share_metrics(Scope *scope, const MonitoredNode *node, int32_t seconds)
{
    if (node->control->cluster.shards.arg == NULL)
        return;
    NodeSeries series = gather_series(scope, node, seconds);
    if (series.followers[0] == '\0') /* this is no leader, or it is alone */
        return;
    node->control->keep_metrics(node->control->arg, seconds,
                                str_from(scope_printf(scope, "[%s]", series.followers + 1)));
    ask_with(scope, node, ASK_KEEP_METRICS, -seconds,
             str_from(scope_printf(scope, "[%s%s]", series.own, series.absent)));
}
