// SPDX-License-Identifier: Apache-2.0
//
// Parameter n of each statement is the table's column n.
// See rows.h.
#include "features/edge/rows.h"

#include "catalog/acl.h"
#include "catalog/routine/routine.h"
#include "catalog/security/policy.h"
#include "catalog/table_layout.h"
#include "features/edge/edge_int.h"
#include "foreign/connection.h"
#include "session/audit/audit.h"
#include "txn/journal/sync.h"

static void find_triggers(SyncedTable *self, const Catalog *catalog)
{
    ClassObjects triggers =
        catalog_parts(catalog, self->scope, OBJECT_TRIGGER, self->table->object.oid);

    self->has_triggers = triggers.count > 0;
    for (uint32_t i = 0; i < triggers.count; i++)
        self->skips_triggers |= ((const Trigger *)triggers.data[i])->mode == TRIGGER_ON_ORIGIN;
}

Status synced_table_check_triggers(const SyncedTable *self)
{
    if (!self->skips_triggers || (self->privileges & ACL_TRIGGER))
        return OK;
    /* Not a privilege error, which would reject the edge's writes instead of delaying them. */
    return error_raise(
        session_ctx(self->session), E_NOT_IN_PREREQUISITE_STATE,
        "writes from an edge would bypass triggers of table \"%s\"; at the centre, "
        "ENABLE ALWAYS those triggers, or grant the edge's role TRIGGER on the table",
        self->table->object.name.ptr);
}

Status synced_table_open(Session *session, const SyncStore *store, const SyncTable *selection,
                         SyncedTable *out)
{
    Status st = OK;
    Ctx *ctx = session_ctx(session);
    Catalog *catalog = session_catalog(session);
    const Schema *schema = catalog_schema(catalog, selection->schema);
    const Object *table =
        schema ? catalog_relation(catalog, schema->object.oid, selection->name) : NULL;
    uint32_t privileges = table ? acl_privileges(catalog, session_role(session), table) : 0;
    Oid oid = table ? table->oid : 0;
    TxnVerdict verdict;

    TRY(type_check_utf8(ctx, selection->name));
    TRY(type_check_utf8(ctx, selection->filter));
    TRY(acl_check_schema_name(ctx, catalog, session_role(session), selection->schema));
    if (table && !(privileges & ACL_SELECT))
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for table %s", table->name.ptr);
    session_audit_access(session, oid, AUDIT_READ);
    if (table)
        TRY(txn_lock_table(ctx, session_txn(session), oid, TABLE_ACCESS_SHARE, false, &verdict));
    catalog_refresh(catalog);
    catalog_pin(catalog, store->scope);
    table = oid ? catalog_by_oid(catalog, oid) : NULL;
    if (!table || !table_is_versioned(table))
        FAIL(ctx, E_UNDEFINED_TABLE, "there is no multi-writer table \"%.*s\"",
             STR_ARGS(selection->name));
    *out = (SyncedTable){.session = session,
                         .scope = store->scope,
                         .scratch = store->scratch,
                         .selection = selection,
                         .table = (const Table *)table,
                         .is_edge = store->is_edge,
                         .privileges = privileges};
    out->has_policies =
        !store->is_edge && row_security_applies(catalog, session_role(session), table, false);
    out->versions =
        versions_open(ctx, store->scope, session_txn(session), out->table, session_io(session));
    find_triggers(out, catalog);
    out->function = table_layout(out->table->options).conflict_function;
done:
    return st;
}

// --- values --------------------------------------------------------------------------------------

static Status parse_value(const SyncedTable *self, uint32_t at, Str text, Datum *row)
{
    Ctx *ctx = session_ctx(self->session);
    Status st = type_check_utf8(ctx, text);

    return st == OK ? type_input(ctx, self->scratch, self->table->columns[at].type, text,
                                 session_io(self->session), &row[at])
                    : st;
}

Status synced_table_parse_key(const SyncedTable *self, Str key, Datum **out)
{
    Status st = OK;
    uint32_t count = self->table->columns_count;
    Datum *row = *out = scope_new_array(self->scratch, Datum, count);
    Vector *columns = scope_new_array(self->scratch, Vector, count);
    ByteReader reader = {.rest = key};

    for (uint32_t i = 0; i < count; i++)
        row[i] = datum_null(self->table->columns[i].type);
    for (uint32_t i = 0; i < self->versions->key_count; i++) {
        uint32_t at = self->versions->key_at[i];
        TRY(parse_value(self, at, bytes_take_str(&reader), row));
        datum_to_vector(&row[at], self->scratch, &columns[at]);
    }
    if (!str_equal(key, versions_key(self->versions, self->scratch, columns, 0)))
        FAIL(session_ctx(self->session), E_PROTOCOL_VIOLATION,
             "a key of table \"%s\" is not in its normal form", self->table->object.name.ptr);
done:
    return st;
}

static Status parse_row(const SyncedTable *self, Str key, const Sibling *sibling, Datum **out)
{
    Status st = OK;

    TRY(synced_table_parse_key(self, key, out));
    if (sibling->count > self->table->columns_count)
        FAIL(session_ctx(self->session), E_UNDEFINED_COLUMN,
             "table \"%s\" has more columns at the other site", self->table->object.name.ptr);
    for (uint32_t i = 0; i < sibling->count; i++) {
        if (self->versions->is_stored[i] && sibling->values[i].text.ptr)
            TRY(parse_value(self, i, sibling->values[i].text, *out));
    }
done:
    return st;
}

// --- statements ----------------------------------------------------------------------------------

static void put_name(StrBuf *sql, const SyncedTable *self, const char *before, Str name)
{
    connection_append_quoted(sql, before, self->selection->schema, '"');
    connection_append_quoted(sql, ".", name, '"');
}

static void put_resolve(StrBuf *sql, const SyncedTable *self)
{
    put_name(sql, self, "SELECT * FROM ", self->function);
    for (uint32_t row = 0, number = 1; row < 2; row++) {
        for (uint32_t i = 0; i < self->table->columns_count; i++)
            strbuf_printf(sql, "%s$%u", i ? ", " : row ? ", ROW(" : "(ROW(", number++);
        put_name(sql, self, ")::", self->table->object.name);
    }
    strbuf_append_c(sql, ")");
}

/* `filled`, which may be NULL, says which columns get their defaults. */
static void put_insert(StrBuf *sql, const SyncedTable *self, const bool *filled)
{
    put_name(sql, self, "INSERT INTO ", self->table->object.name);
    for (uint32_t i = 0; i < self->table->columns_count; i++) {
        strbuf_append_c(sql, i ? ", " : " VALUES (");
        if (self->table->columns[i].generated == GENERATED_STORED || (filled && filled[i]))
            strbuf_append_c(sql, "DEFAULT");
        else
            strbuf_printf(sql, "$%u", i + 1);
    }
    strbuf_append_c(sql, ")");
}

static void put_by_key(StrBuf *sql, const SyncedTable *self, SyncedQuery kind, const bool *filled)
{
    const Column *columns = self->table->columns;
    bool updates = kind == SYNCED_UPDATE;

    put_name(sql, self,
             updates                 ? "UPDATE "
             : kind == SYNCED_DELETE ? "DELETE FROM "
                                     : "SELECT FROM ",
             self->table->object.name);
    for (uint32_t i = 0, count = 0; updates && i < self->table->columns_count; i++) {
        if (!self->versions->is_stored[i])
            continue;
        connection_append_quoted(sql, count++ ? ", " : " SET ", columns[i].name, '"');
        if (filled && filled[i])
            strbuf_append_c(sql, " = DEFAULT");
        else
            strbuf_printf(sql, " = $%u", i + 1);
    }
    for (uint32_t i = 0; i < self->versions->key_count; i++) {
        connection_append_quoted(sql, i ? " AND " : " WHERE ",
                                 columns[self->versions->key_at[i]].name, '"');
        strbuf_printf(sql, " OPERATOR(pg_catalog.=) $%u", self->versions->key_at[i] + 1);
    }
}

static Status prepare(SyncedTable *self, SyncedQuery kind, const bool *filled, NestedQuery *out)
{
    Status st = OK;
    StrBuf *sql = scope_new(self->scope, StrBuf);
    AstList statements;

    strbuf_init_in(sql, self->scope);
    if (kind == SYNCED_FILTER)
        strbuf_printf(sql, "SELECT (%.*s) IS TRUE", STR_ARGS(self->selection->filter));
    else if (kind == SYNCED_RESOLVE)
        put_resolve(sql, self);
    else if (kind == SYNCED_INSERT)
        put_insert(sql, self, filled);
    else
        put_by_key(sql, self, kind, filled);
    if ((self->has_triggers || filled) && kind <= SYNCED_UPDATE)
        strbuf_append_c(sql, " RETURNING *");
    TRY(sql_parse(session_ctx(self->session), self->scope, strbuf_str(sql), &statements));
    nested_query_init(out, self->scope, strbuf_str(sql),
                      ((const AstStatement *)statements.items[0])->body);
done:
    return st;
}

static Status run(SyncedTable *self, SyncedQuery kind, Arguments *arguments, NestedResult *out)
{
    Status st = self->queries[kind].ast ? OK : prepare(self, kind, NULL, &self->queries[kind]);

    *out = (NestedResult){.scope = self->scratch, .keep = KEEP_FIRST};
    return st == OK ? nested_run(self->session, &self->queries[kind], &arguments->variables, out)
                    : st;
}

static Status run_filling(SyncedTable *self, SyncedQuery kind, bool *filled, Arguments *arguments,
                          NestedResult *out)
{
    Status st = OK;
    uint32_t count = self->table->columns_count;

    *out = (NestedResult){.scope = self->scratch, .keep = KEEP_FIRST};
    if (!self->filling || self->filling_kind != kind || memcmp(self->filled, filled, count) != 0) {
        NestedQuery *query = scope_new(self->scope, NestedQuery);
        TRY(prepare(self, kind, filled, query));
        self->filling = query;
        self->filling_kind = kind;
        self->filled = memcpy(scope_new_array(self->scope, bool, count), filled, count);
    }
    TRY(nested_run(self->session, self->filling, &arguments->variables, out));
done:
    return st;
}

Status synced_table_shows(SyncedTable *self, Str key, bool *out)
{
    Status st = OK;
    NestedResult result;
    Datum *row;

    TRY(synced_table_parse_key(self, key, &row));
    Arguments arguments = routine_arguments(NULL, row, self->table->columns_count);
    TRY(run(self, SYNCED_SELECT, &arguments, &result));
    *out = result.count > 0;
done:
    return st;
}

static VariableMatch find_key_column(Variables *variables, const Str *path, uint32_t count)
{
    const SyncedTable *self = (const SyncedTable *)variables;

    for (uint32_t i = 0; count == 1 && i < self->versions->key_count; i++) {
        uint32_t at = self->versions->key_at[i];
        if (str_equal(self->table->columns[at].name, *path))
            return (VariableMatch){
                .used = 1, .slot = at, .type = self->filter_arguments.values[at].type};
    }
    return (VariableMatch){0};
}

/* The filter is the caller's own SQL, and runs as such. */
Status synced_table_passes(SyncedTable *self, Str key, bool *out)
{
    Status st = OK;
    NestedResult result;
    Datum *row;

    *out = true;
    if (self->selection->filter.len == 0)
        return OK;
    TRY(synced_table_parse_key(self, key, &row));
    self->filter_arguments = routine_arguments(NULL, row, self->table->columns_count);
    self->filter_arguments.variables.find = find_key_column;
    st = run(self, SYNCED_FILTER, &self->filter_arguments, &result);
    if (st == E_UNDEFINED_COLUMN) {
        error_clear(session_ctx(self->session));
        FAIL(session_ctx(self->session), st,
             "the filter of table \"%s\" can only use its key columns",
             self->table->object.name.ptr);
    }
    TRY(st);
    *out = result.first && result.first->type.oid == OID_BOOL && !result.first->is_null &&
           result.first->boolean;
done:
    return st;
}

// --- applying ------------------------------------------------------------------------------------

static Status call_function(SyncedTable *self, const Datum *older, Datum *newer)
{
    Status st = OK;
    uint32_t count = self->table->columns_count;
    Datum *both = scope_new_array(self->scratch, Datum, 2 * count);
    Arguments arguments = routine_arguments(NULL, both, 2 * count);
    NestedResult result;

    memcpy(both, older, count * sizeof *both);
    memcpy(both + count, newer, count * sizeof *both);
    TRY(run(self, SYNCED_RESOLVE, &arguments, &result));
    if (!result.first || result.shape->count != count)
        FAIL(session_ctx(self->session), E_DATATYPE_MISMATCH,
             "a conflict function must return a row of its table");
    for (uint32_t i = 0; i < count; i++)
        newer[i] = self->versions->is_stored[i] && !self->versions->rules.is_counter[i]
                       ? result.first[i]
                       : newer[i];
done:
    return st;
}

/* A version with the visible row's counters, and its values for the columns that it has not set. */
static Sibling completed(Scope *scope, const Sibling *sibling, const Sibling *visible)
{
    Sibling out = {.count = visible->count,
                   .values = scope_new_array(scope, SyncValue, visible->count)};

    for (uint32_t i = 0; i < out.count; i++) {
        SyncValue own = sibling_value(sibling, i);
        out.values[i] = own.time_us && !visible->values[i].shares.len ? own : visible->values[i];
    }
    return out;
}

/* Versions that lose are parsed too, so that no site gets one that it cannot read. */
static Status resolve(SyncedTable *self, Str key, const SyncRecord *record, const Sibling *visible,
                      Datum **out)
{
    Status st = OK;
    bool folds = self->function.len && sync_record_is_live(record) && record->siblings.count > 1;
    const Datum *older = NULL;

    for (uint32_t i = 0; record->siblings.count > 1 && i < record->siblings.count; i++) {
        Sibling sibling = record->siblings.data[i];
        if (sibling.count == 0)
            continue;
        if (folds)
            sibling = completed(self->scratch, &sibling, visible);
        TRY(parse_row(self, key, &sibling, out));
        if (folds && older)
            TRY(call_function(self, older, *out));
        older = *out;
    }
    if (!folds)
        TRY(parse_row(self, key, visible, out));
done:
    return st;
}

/* The columns whose defaults the centre adds to a row that was written under an older definition;
   NULL if there are none. */
static bool *find_filled(const SyncedTable *self, const Datum *row, uint32_t known, bool inserts)
{
    bool *filled = scope_new_array(self->scratch, bool, self->table->columns_count), any = false;

    for (uint32_t i = 0; !self->is_edge && i < self->table->columns_count; i++) {
        const Column *column = &self->table->columns[i];
        filled[i] = self->versions->is_stored[i] && column->default_sql.len && row[i].is_null &&
                    (column->not_null || (inserts && i >= known));
        any |= filled[i];
    }
    return any ? filled : NULL;
}

static Status record_filled(const SyncedTable *self, Str key, const Datum *row)
{
    Vector *columns = scope_new_array(self->scratch, Vector, self->table->columns_count);

    for (uint32_t i = 0; i < self->table->columns_count; i++)
        datum_to_vector(&row[i], self->scratch, &columns[i]);
    return versions_fill(self->versions, key, columns);
}

/* A write needs its privilege even if it loses. */
static uint32_t privileges_for(const SyncChange *change)
{
    uint32_t needed = 0, writing = sync_record_is_live(&change->before) ? ACL_UPDATE : ACL_INSERT;

    for (uint32_t i = 0; i < change->after.siblings.count; i++) {
        const Sibling *sibling = &change->after.siblings.data[i];
        if (!sync_record_knows(&change->before, sibling->dot))
            needed |= sibling->count ? writing : ACL_DELETE;
    }
    return needed ? needed : writing;
}

static bool is_same_row(const SyncedTable *self, const Datum *a, const Datum *b)
{
    StrBuf texts[2] = {0};
    bool is_same = true;

    for (uint32_t i = 0; is_same && i < self->table->columns_count; i++) {
        if (self->table->columns[i].generated == GENERATED_STORED)
            continue;
        if (!a[i].is_null && !b[i].is_null) {
            type_output_datum(&texts[0], &a[i], &self->versions->io);
            type_output_datum(&texts[1], &b[i], &self->versions->io);
        }
        is_same = a[i].is_null == b[i].is_null && texts[0].len == texts[1].len;
    }
    is_same = is_same && str_equal(strbuf_str(&texts[0]), strbuf_str(&texts[1]));
    strbuf_free(&texts[0]);
    strbuf_free(&texts[1]);
    return is_same;
}

static Status write_row(SyncedTable *self, SyncedQuery kind, Str key, Datum *row, bool *filled)
{
    Status st = OK;
    Session *session = self->session;
    const Object *table = &self->table->object;
    Arguments arguments = routine_arguments(NULL, row, self->table->columns_count);
    KeyPlace place = {RELATION_SYNC, sync_row_key(self->scratch, SYNC_ROW_RECORD, table->oid, key)};
    NestedResult result;
    Str before = {0}, after;

    if (filled)
        TRY(txn_get_newest(session_ctx(session), self->scratch, session_txn(session), &place,
                           &before));
    *txn_synced_key(session_txn(session)) = place.key;
    nested_act_as_replica(session, table->oid);
    st = filled ? run_filling(self, kind, filled, &arguments, &result)
                : run(self, kind, &arguments, &result);
    nested_act_as_replica(session, 0);
    *txn_synced_key(session_txn(session)) = STR("");
    TRY(st);
    for (uint32_t i = 0; filled && result.first && i < self->table->columns_count; i++)
        row[i] = filled[i] ? result.first[i] : row[i];
    if (result.count != 1 || (result.first && !is_same_row(self, row, result.first)))
        FAIL(session_ctx(session), E_INSUFFICIENT_PRIVILEGE,
             "a %s of table \"%s\" skipped or changed a synced row",
             self->has_policies ? "policy or trigger" : "trigger", table->name.ptr);
    if (!filled)
        return OK;
    TRY(txn_get_newest(session_ctx(session), self->scratch, session_txn(session), &place, &after));
    if (str_equal(after, before)) /* else a trigger has written the row, defaults included */
        TRY(record_filled(self, key, row));
done:
    return st;
}

Status synced_table_apply(SyncedTable *self, const SyncChange *change)
{
    Status st = OK;
    Session *session = self->session;
    const Object *table = &self->table->object;
    bool was_live = sync_record_is_live(&change->before),
         is_live = sync_record_is_live(&change->after);
    Sibling visible =
        sync_record_visible(self->scratch, &change->after, self->versions->rules.by_column);
    Datum *row = NULL;

    if (privileges_for(change) & ~self->privileges)
        FAIL(session_ctx(session), E_INSUFFICIENT_PRIVILEGE, "permission denied for table %s",
             table->name.ptr);
    TRY(resolve(self, change->item.key, &change->after, &visible, &row));
    if (was_live == is_live &&
        !(is_live && memchr(self->versions->is_stored, true, self->table->columns_count)))
        return OK;
    TRY(write_row(self,
                  !was_live ? SYNCED_INSERT
                  : is_live ? SYNCED_UPDATE
                            : SYNCED_DELETE,
                  change->item.key, row,
                  is_live ? find_filled(self, row, visible.count, !was_live) : NULL));
done:
    return st;
}
