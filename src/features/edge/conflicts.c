// SPDX-License-Identifier: Apache-2.0
//
// The recorded conflicts and rejected writes, for those who can read their tables.
// See edge_int.h.
#include "base/network_bytes.h"
#include "catalog/acl.h"
#include "catalog/sync/versions.h"
#include "catalog/system_views.h"
#include "features/edge/edge_int.h"
#include "types/json.h"

/* The year 9999; a site may claim any time. */
#define TIME_MAX_US UINT64_C(253402300799000000)

typedef struct ConflictWalk {
    Session *session;
    Ctx *ctx;
    RowWriter *writer;
    Scope *scratch;
    StrBuf json;
    int64_t before_us, count;
} ConflictWalk;

static void put_member(StrBuf *json, const Column *column, Str text)
{
    strbuf_append_c(json, json->ptr[json->len - 1] == '{' ? "" : ",");
    json_append_string(json, column->name);
    strbuf_append_c(json, text.ptr ? ":" : ":null");
    if (text.ptr)
        json_append_string(json, text);
}

static void put_key(StrBuf *json, const Versions *versions, Str key)
{
    ByteReader reader = {.rest = key};

    strbuf_append_c(json, "{");
    for (uint32_t i = 0; i < versions->key_count; i++)
        put_member(json, &versions->table->columns[versions->key_at[i]], bytes_take_str(&reader));
}

static void put_sibling(ConflictWalk *walk, const Versions *versions, Str key,
                        const Sibling *sibling)
{
    StrBuf *json = &walk->json;
    Datum time = {.type = sql_type(OID_TIMESTAMPTZ),
                  .int64 = (int64_t)MIN(sibling->time_us, TIME_MAX_US) - EPOCH_2000_US};

    strbuf_printf(json, "{\"site\":\"%016llx\",\"time\":\"", (unsigned long long)sibling->dot.site);
    type_output_datum(json, &time, &versions->io);
    strbuf_append_c(json, sibling->count ? "\",\"row\":" : "\",\"row\":null}");
    if (sibling->count == 0)
        return;
    put_key(json, versions, key);
    for (uint32_t i = 0; i < versions->table->columns_count; i++) {
        if (versions->is_stored[i])
            put_member(json, &versions->table->columns[i], sibling_value(sibling, i).text);
    }
    strbuf_append_c(json, "}}");
}

static Status write_json(ConflictWalk *walk, const char *end)
{
    Datum value;

    strbuf_append_c(&walk->json, end);
    Status st = type_input(walk->ctx, walk->scratch, sql_type(OID_JSONB), strbuf_str(&walk->json),
                           NULL, &value);
    if (st == OK)
        writer_text(walk->writer, str_copy(writer_scope(walk->writer), strview_str(&value.string)));
    strbuf_clear(&walk->json);
    return st;
}

static Status write_conflict(void *arg, Str row_key, Str row)
{
    Status st = OK;
    ConflictWalk *walk = arg;
    const Catalog *catalog = session_catalog(walk->session);
    ByteReader oid = {.rest = {row_key.ptr + 1, sizeof(Oid)}}, reader = sync_row_reader(row);
    const Object *table = catalog_by_oid(catalog, (Oid)network_take_uint(&oid, sizeof(Oid)));
    const Object *schema = table ? catalog_by_oid(catalog, table->schema) : NULL;
    int64_t time_us = (int64_t)bytes_take_u64(&reader);
    Str key = bytes_take_str(&reader), bytes = bytes_take_str(&reader),
        rejection = bytes_take_str(&reader);
    SyncRecord record;

    if (!schema || !table_is_versioned(table) || !acl_session_may_read(catalog, table) ||
        !(acl_privileges(catalog, session_role(walk->session), schema) & ACL_USAGE))
        return OK;
    scope_reset(walk->scratch);
    const Versions *versions = versions_open(walk->ctx, walk->scratch, NULL, (const Table *)table,
                                             session_io(walk->session));
    TRY(sync_record_decode(walk->ctx, walk->scratch, bytes, &record));
    writer_text(walk->writer, schema->name);
    writer_text(walk->writer, table->name);
    put_key(&walk->json, versions, key);
    TRY(write_json(walk, "}"));
    writer_int(walk->writer, time_us);
    for (uint32_t i = 0; i < record.siblings.count; i++) {
        strbuf_append_c(&walk->json, i ? "," : "[");
        put_sibling(walk, versions, key, &record.siblings.data[i]);
    }
    TRY(write_json(walk, "]"));
    if (rejection.len)
        writer_text(walk->writer, str_copy(writer_scope(walk->writer), rejection));
    else
        writer_null(walk->writer);
    writer_end(walk->writer);
done:
    return st;
}

static Status walk_conflicts(ConflictWalk *walk, Scope *scope, Oid table, SyncRowVisitor visit)
{
    const Snapshot *snapshot = txn_statement_snapshot(session_txn(walk->session));

    walk->scratch = scope_open(scope, "conflict");
    Status st = snapshot
                    ? sync_rows_scan(walk->ctx, snapshot, RELATION_SYNC,
                                     sync_row_range(scope, SYNC_ROW_CONFLICT, table), visit, walk)
                    : OK;
    strbuf_free(&walk->json);
    return st;
}

Status conflicts_write_view(Session *session, Ctx *ctx, RowWriter *writer)
{
    return walk_conflicts(&(ConflictWalk){.session = session, .ctx = ctx, .writer = writer},
                          writer_scope(writer), 0, write_conflict);
}

static Status clear_conflict(void *arg, Str key, Str row)
{
    ConflictWalk *walk = arg;
    ByteReader reader = sync_row_reader(row);

    if ((int64_t)bytes_take_u64(&reader) > walk->before_us)
        return OK;
    walk->count++;
    return txn_delete_unlocked(walk->ctx, session_txn(walk->session), RELATION_SYNC, key);
}

Status conflicts_clear(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    const Object *table = catalog_by_oid(session_catalog(session), (Oid)arg[0].int32);
    ConflictWalk walk = {.session = session, .ctx = call->ctx, .before_us = arg[1].int64};

    if (txn_read_only(session_txn(session)))
        FAIL(call->ctx, E_READ_ONLY_TRANSACTION,
             "cannot clear conflicts in a read-only transaction");
    if (!table || !acl_has_role(session_catalog(session), session_role(session), table->owner))
        FAIL(call->ctx, E_INSUFFICIENT_PRIVILEGE,
             "must be the table's owner to clear its conflicts");
    TRY(walk_conflicts(&walk, call->scope, table->oid, clear_conflict));
    out->int64 = walk.count;
done:
    return st;
}
