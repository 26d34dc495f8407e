// SPDX-License-Identifier: Apache-2.0
//
// dbaspot_shard_node() and dbaspot.connect_to. The node follows from a hash of the key, whether or
// not a row has it, so the answer tells nothing that a row policy hides. See key_node.h.
#include "session/route/key_node.h"

#include "catalog/acl/column_acl.h"
#include "catalog/partition/partition.h"
#include "catalog/table_shards.h"
#include "func/datum_kernel.h"
#include "session/functions/functions.h"
#include "session/session_int.h"
#include "txn/delegated.h"
#include "txn/remote.h"
#include "txn/replica.h"
#include "types/cast.h"

typedef struct KeySearch {
    Session *session;
    Ctx *ctx;
    Scope *scope;
    const Table *table; /* that stores rows */
    ShardColumns columns;
} KeySearch;

/* Partitions inherit their sharding options, so the first sharded one stands for all. */
static const Table *find_sharded(const KeySearch *self, const Table *table)
{
    const Catalog *catalog = self->session->catalog;
    ClassObjects parts = catalog_parts(catalog, self->scope, OBJECT_PARTITION, table->object.oid);
    const Table *found = NULL;

    for (uint32_t i = 0; i < parts.count && !found; i++) {
        const Object *part = catalog_by_oid(catalog, ((const Partition *)parts.data[i])->table);

        if (part && part->kind == OBJECT_TABLE)
            found = find_sharded(self, (const Table *)part);
    }
    return found || !relation_is_sharded(table->relation_id) ? found : table;
}

static Status open_table(KeySearch *self, Oid oid)
{
    Status st = OK;
    const Catalog *catalog = self->session->catalog;
    const Object *object = catalog_by_oid(catalog, oid);
    Oid role = self->session->role;

    if (!object || object->database != self->session->database)
        FAIL(self->ctx, E_UNDEFINED_TABLE, "table with OID %u does not exist", oid);
    uint32_t held =
        acl_privileges(catalog, role, object) | column_acl_held(catalog, role, oid, 0, false);
    if (object->kind != OBJECT_TABLE)
        FAIL(self->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a table", STR_ARGS(object->name));
    if (!(held & (ACL_SELECT | ACL_INSERT | ACL_UPDATE | ACL_DELETE)))
        FAIL(self->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for table %.*s",
             STR_ARGS(object->name));
    const Table *sharded = find_sharded(self, (const Table *)object);
    self->table = sharded ? sharded : (const Table *)object;
    self->columns = table_shard_columns(self->table);
done:
    return st;
}

static Status append_value(const KeySearch *self, const KeyColumn *column, const Datum *given,
                           StrBuf *key)
{
    Status st = OK;
    const TypeIoContext *io = &self->session->io;
    Oid type = given->type.oid;
    Datum value = datum_null(column->type);

    if (given->is_null)
        goto append;
    if (type == OID_UNKNOWN || type == OID_TEXT || type == OID_VARCHAR)
        TRY(type_input(self->ctx, self->scope, column->type, datum_str(given), io, &value));
    else if (cast_find(type, column->type.oid, CAST_ASSIGNMENT) != CAST_NONE)
        TRY(cast_datum(self->ctx, self->scope, given, column->type, false, io, &value));
    else
        FAIL(self->ctx, E_DATATYPE_MISMATCH, "a value does not suit the shard key of \"%.*s\"",
             STR_ARGS(self->table->object.name));
append:
    key_append_datum(key, column, &value);
done:
    return st;
}

static Status find_slot(const KeySearch *self, const Datum *values, uint32_t count, uint32_t *out)
{
    Status st = OK;
    ShardKey spec = {0};
    StrBuf key = {0};

    if (self->columns.count == 0)
        FAIL(self->ctx, E_INVALID_PARAMETER_VALUE, "table \"%.*s\" has no shard key",
             STR_ARGS(self->table->object.name));
    if (count != self->columns.count)
        FAIL(self->ctx, E_INVALID_PARAMETER_VALUE,
             "the shard key of \"%.*s\" has %u columns, but %u values were given",
             STR_ARGS(self->table->object.name), self->columns.count, count);
    table_shard_key(self->table, &self->columns, &spec);
    for (uint32_t i = 0; i < count; i++)
        TRY(append_value(self, &spec.columns[i], &values[i], &key));
    *out = shard_key_slot(self->scope, &spec, strbuf_str(&key));
done:
    strbuf_free(&key);
    return st;
}

/* The key of an unsharded table does not matter. */
static Status find_leader(const KeySearch *self, const Datum *values, uint32_t count,
                          ShardLeader *out)
{
    Status st = OK;
    uint32_t slot = 0;

    if (relation_is_sharded(self->table->relation_id))
        TRY(find_slot(self, values, count, &slot));
    TRY(txn_manager_find_leader(self->ctx, self->session->node->txns, self->table->relation_id,
                                slot, out));
done:
    return st;
}

Status session_shard_node(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    KeySearch search = {.session = session, .ctx = call->ctx, .scope = call->scope};
    ShardLeader leader;

    if (arg[0].is_null)
        return kernel_return_null(out);
    TRY(open_table(&search, (Oid)arg[0].int32));
    TRY(find_leader(&search, arg + 1, call->args_count - 1, &leader));
    out->int32 = (int32_t)leader.node;
    out->is_null = !leader.node && !leader.is_this_node;
done:
    return st;
}

// --- dbaspot.connect_to -------------------------------------------------------------------------

/* The first colon outside a quoted identifier; the text's length if there is none. */
static size_t find_colon(Str text)
{
    bool is_quoted = false;
    size_t at = 0;

    for (; at < text.len && (is_quoted || text.ptr[at] != ':'); at++)
        is_quoted ^= text.ptr[at] == '"';
    return at;
}

/* Commas separate the values. The last column takes the rest, with any further commas. */
static uint32_t split_key(Str text, uint32_t columns_count, Datum *out)
{
    uint32_t count = 0;

    for (const char *comma;
         count + 1 < columns_count && (comma = memchr(text.ptr, ',', text.len));) {
        size_t length = (size_t)(comma - text.ptr);

        out[count++] = datum_string(OID_TEXT, str_make(text.ptr, length));
        text = str_make(comma + 1, text.len - length - 1);
    }
    out[count] = datum_string(OID_TEXT, text);
    return count + 1;
}

Status session_check_connect_to(Ctx *ctx, Scope *scope, Session *session, Str value)
{
    Status st = OK;
    KeySearch search = {.session = session, .ctx = ctx, .scope = scope};
    size_t colon = find_colon(value);
    Datum table, values[TABLE_SHARD_COLUMNS_MAX];
    ShardLeader leader;

    TRY(type_check_utf8(ctx, value));
    if (colon == 0 || colon == value.len) {
        error_raise(ctx, E_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%.*s\"",
                    CONNECT_TO_PARAMETER, STR_ARGS(value));
        error_hint(ctx, "Write a table, a colon and a value of its shard key, as in orders:17.");
        return E_INVALID_PARAMETER_VALUE;
    }
    catalog_refresh(session->catalog);
    session_check_names(session);
    TRY(type_input(ctx, scope, sql_type(OID_REGCLASS), str_make(value.ptr, colon), &session->io,
                   &table));
    TRY(open_table(&search, (Oid)table.int32));
    uint32_t count = split_key(str_make(value.ptr + colon + 1, value.len - colon - 1),
                               search.columns.count, values);
    TRY(find_leader(&search, values, count, &leader));
    if (leader.node && !leader.is_this_node) {
        error_raise(ctx, E_CANNOT_CONNECT_NOW, "node %u leads the key of %s", leader.node,
                    CONNECT_TO_PARAMETER);
        error_hint(ctx, "Connect to that node, or list all nodes as hosts.");
        return E_CANNOT_CONNECT_NOW;
    }
    /* A follower asks for its delegation now, or the leader would run the first transactions. */
    if (txn_manager_has_shards(session->node->txns) && txn_manager_is_replica(session->node->txns))
        (void)txn_manager_covers(session->node->txns, session->database, 0);
done:
    return st;
}
