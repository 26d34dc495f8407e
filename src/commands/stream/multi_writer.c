// SPDX-License-Identifier: Apache-2.0
//
// Schema changes of multi-writer tables. A table's rows get their first versions when it has both
// the option and a primary key; a dump adds the key last. RESET keeps the versions, so that after
// another SET an unchanged row does not conflict with offline writes. See stream_ddl.h.
#include "base/map.h"
#include "catalog/property/property.h"
#include "catalog/routine/routine.h"
#include "catalog/sync/versions.h"
#include "catalog/table_layout.h"
#include "commands/acl/privilege.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/stream/stream_ddl.h"
#include "sync/counter.h"
#include "txn/journal/sync.h"

static bool opts_in(const Object *object)
{
    return object && object->kind == OBJECT_TABLE &&
           table_layout(((const Table *)object)->options).multi_writer.len;
}

static Status refuse(Ddl *d, const Table *table, const char *what)
{
    return error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED, "multi-writer table \"%.*s\" cannot %s",
                       STR_ARGS(table->object.name), what);
}

Status ddl_refuse_multi_writer(Ddl *d, const Table *table, const char *what)
{
    return table_is_versioned(&table->object) ? refuse(d, table, what) : OK;
}

Status ddl_check_multi_writer_action(Ddl *d, Oid oid, const AstAlterCommand *command)
{
    const Table *table = (const Table *)catalog_by_oid(d->catalog, oid);

    if (!table_is_versioned((const Object *)table) ||
        (command->kind != AST_ALTER_COLUMN_TYPE && versioned_key(table)))
        return OK;
    return refuse(d, table, "change its key or the type of a column");
}

static Status check_change(Ddl *d, const Table *old, const Table *table)
{
    TableLayout before = table_layout(old->options), after = table_layout(table->options);
    bool keeps_columns = table->columns_count >= old->columns_count;

    if (after.multi_writer.len && !(str_equal(before.multi_writer, after.multi_writer) &&
                                    str_equal(before.conflict_function, after.conflict_function) &&
                                    str_equal(before.counter_columns, after.counter_columns)))
        return refuse(d, old, "change its policy");
    if (!str_equal(old->object.name, table->object.name) ||
        old->object.schema != table->object.schema)
        return refuse(d, old, "be renamed or moved");
    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        if (i < old->columns_count)
            keeps_columns &= str_equal(column->name, old->columns[i].name) &&
                             column->generated == old->columns[i].generated;
        else if (column->generated != GENERATED_STORED &&
                 (column->not_null || column->default_sql.len || !column->missing.is_null))
            return refuse(
                d, old, "add a column with a value; add it plain, then use SET DEFAULT and UPDATE");
    }
    return keeps_columns ? OK : refuse(d, old, "drop, rename or redefine a column");
}

static Snapshot own_snapshot(Ddl *d)
{
    Snapshot snapshot = *ddl_fresh_snapshot(d);

    snapshot.own_mark = txn_savepoint(d->txn).writes;
    return snapshot;
}

static Status delete_row(void *arg, Str key, Str row UNUSED)
{
    const Ddl *d = arg;

    return txn_delete_unlocked(d->ctx, d->txn, RELATION_SYNC, key);
}

static Status delete_rows(Ddl *d, SyncRowKind kind, Oid table)
{
    Snapshot snapshot = own_snapshot(d);

    return sync_rows_scan(d->ctx, &snapshot, RELATION_SYNC, sync_row_range(d->scope, kind, table),
                          delete_row, d);
}

static Status forget(Ddl *d, Oid table)
{
    static const SyncRowKind kinds[] = {SYNC_ROW_RECORD, SYNC_ROW_CONFLICT, SYNC_ROW_UNDONE,
                                        SYNC_ROW_SHOWN};
    Status st = OK;

    for (size_t i = 0; st == OK && i < ARRAY_COUNT(kinds); i++)
        st = delete_rows(d, kinds[i], table);
    return st;
}

Status ddl_drop_kept_versions(Ddl *d, Table table)
{
    Status st = forget(d, table.object.oid);

    property_set(d->scope, &table.object, "", (Property){PROPERTY_KEPT_KEY, NULL});
    ddl_permit(d, table.object.oid);
    return st == OK ? catalog_put(d->ctx, d->catalog, &table.object) : st;
}

static uint32_t count_copies(const Table *table, const CheckConstraint *check)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < table->checks_count; i++)
        count += check_is_centres(&table->checks[i]) &&
                 (!check || (str_equal(table->checks[i].name, check->name) &&
                             str_equal(table->checks[i].comment, check->comment)));
    return count;
}

static bool keeps_centres_definition(const Table *old, const Table *table)
{
    bool keeps = table && opts_in(&table->object) && table->columns_count == old->columns_count &&
                 count_copies(table, NULL) == count_copies(old, NULL);

    for (uint32_t i = 0; keeps && i < old->columns_count; i++)
        keeps = table->columns[i].not_null == old->columns[i].not_null &&
                str_equal(table->columns[i].default_sql, old->columns[i].default_sql);
    for (uint32_t i = 0; keeps && i < old->checks_count; i++)
        keeps = !check_is_centres(&old->checks[i]) || count_copies(table, &old->checks[i]);
    return keeps;
}

/* A table that is no longer synced, as the centre has dropped it, is the edge's own again. */
static Status refuse_if_synced(Ddl *d, const Table *old, const char *what)
{
    Status st = OK;
    KeyPlace place = {RELATION_SYNC,
                      sync_row_key(d->scope, SYNC_ROW_SYNCED, old->object.database, STR(""))};
    Str row;

    if (old->object.database != d->bind->database)
        return OK;
    TRY(txn_get_newest(d->ctx, d->scope, d->txn, &place, &row));
    for (ByteReader oids = sync_row_reader(row); oids.rest.len && !oids.bad;) {
        if (bytes_take_u32(&oids) != old->object.oid)
            continue;
        st = refuse(d, old, what);
        error_hint(d->ctx, "Change it at the centre, or take it out of edge_tables.");
        break;
    }
done:
    return st;
}

static Status check_function_at_edge(Ddl *d, const Object *before, const Object *after)
{
    const Table *table = versioned_by_function(d->catalog, before);

    if (table == NULL ||
        (after && versioned_by_function(d->catalog, after) &&
         !ast_is(d->statement, AST_CREATE_ROUTINE) && !ast_is(d->statement, AST_ALTER_ROUTINE)))
        return OK;
    return refuse_if_synced(d, table, "have its conflict function changed at an edge");
}

typedef struct SchemaSearch {
    Ddl *d;
    Oid schema;
    Status status;
} SchemaSearch;

static bool check_table_in_schema(void *arg, const Object *table)
{
    SchemaSearch *search = arg;

    if (table->schema == search->schema && table_is_versioned(table))
        search->status =
            refuse_if_synced(search->d, (const Table *)table, "have its schema renamed at an edge");
    return search->status == OK;
}

/* Sites know a table by its schema's name and its own. */
static Status check_other_at_edge(Ddl *d, const Object *before, const Object *after)
{
    if (!before || !after || before->kind != OBJECT_SCHEMA || str_equal(before->name, after->name))
        return check_function_at_edge(d, before, after);
    SchemaSearch search = {d, before->oid, OK};
    catalog_each(d->catalog, OBJECT_TABLE, check_table_in_schema, &search);
    return search.status;
}

Status ddl_guard_multi_writer(Ddl *d, const Object *before, const Object *after)
{
    const Object *table = after ? after : before;

    if (table->kind == OBJECT_INDEX)
        table = catalog_by_oid(d->catalog, ((const Index *)table)->table);
    if (opts_in(table) || table_is_versioned(table))
        array_push(d->scope, &d->multi_writers, table->oid);
    if (!after && table_keeps_versions(before))
        return forget(d, before->oid);
    if (!table_is_versioned(before))
        return d->bind->is_edge_user ? check_other_at_edge(d, before, after) : OK;
    if (d->bind->is_edge_user &&
        !keeps_centres_definition((const Table *)before, (const Table *)after) &&
        refuse_if_synced(d, (const Table *)before, "be redefined or dropped at an edge") != OK)
        return d->ctx->error.status;
    if (table_is_versioned(after))
        return check_change(d, (const Table *)before, (const Table *)after);
    return after ? delete_rows(d, SYNC_ROW_CONFLICT, before->oid) : forget(d, before->oid);
}

/* Equal keys must have equal text. */
static bool can_be_key(const Column *column)
{
    static const Oid types[] = {OID_INT2,    OID_INT4, OID_INT8,      OID_TEXT,
                                OID_VARCHAR, OID_UUID, OID_BOOL,      OID_BYTEA,
                                OID_DATE,    OID_TIME, OID_TIMESTAMP, OID_TIMESTAMPTZ};
    bool found = (column->type.oid == OID_NUMERIC || column->type.oid == OID_BPCHAR) &&
                 column->type.typmod > 0;

    for (size_t i = 0; i < ARRAY_COUNT(types); i++)
        found |= column->type.oid == types[i];
    return found && column->generated != GENERATED_STORED;
}

static bool can_be_counter(const Index *key, const Column *column)
{
    Oid type = column->type.oid;
    bool can = column->not_null && column->generated != GENERATED_STORED &&
               (type == OID_INT2 || type == OID_INT4 || type == OID_INT8 ||
                (type == OID_NUMERIC && column->type.typmod > 0 &&
                 type_numeric_precision(column->type) <= COUNTER_DIGITS_MAX));

    for (uint32_t i = 0; key && i < key->columns_count; i++)
        can &= key->columns[i].column != column->id;
    return can;
}

static bool has_valid_counters(const Table *table, Str names)
{
    uint32_t named = 0, valid = 0;

    for (size_t i = 0; i < names.len; i++)
        named += names.ptr[i] != ' ' && (i == 0 || names.ptr[i - 1] == ' ');
    for (uint32_t i = 0; named && i < table->columns_count; i++)
        valid += versioned_is_counter(table, &table->columns[i]) &&
                 can_be_counter(versioned_key(table), &table->columns[i]);
    return named == valid;
}

/* What cannot hold across sites; NULL if there is nothing. */
static const char *find_obstacle(Ddl *d, const Table *table)
{
    TableLayout layout = table_layout(table->options);
    const Index *key = versioned_key(table);

    if (table->definition || catalog_is_temp(d->catalog, &table->object))
        return "be temporary or a materialized view";
    if (catalog_partition_key(d->catalog, d->scope, table->object.oid))
        return "be partitioned; set the option on its partitions";
    if (ddl_is_in_family(d, table->object.oid))
        return "take part in inheritance";
    if (table->foreign_keys_count || table->referrers_count)
        return "take part in a foreign key";
    if (str_is(layout.multi_writer, "function") != (layout.conflict_function.len > 0))
        return "have only one of multi_writer = function and conflict_function";
    if (!has_valid_counters(table, layout.counter_columns))
        return "have counter_columns other than NOT NULL columns outside the key, of an integer "
               "type or numeric(p, s) with p <= 30";
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        if (index->exclusion || index->deferrable || (index->unique && index != key))
            return "have a second unique key, a deferrable key or an exclusion constraint";
    }
    for (const Column *column = table->columns; column < table->columns + table->columns_count;
         column++) {
        if (column->sequence || strstr(str_to_c(d->scope, column->default_sql), "nextval("))
            return "use a sequence; use a UUID, or put the site into the key";
        for (uint32_t i = 0; key && i < key->columns_count; i++) {
            if (key->columns[i].column == column->id && !can_be_key(column))
                return scope_printf(d->scope, "have a column like \"%.*s\" in its key",
                                    STR_ARGS(column->name));
        }
    }
    return NULL;
}

/* Kept versions are of use only under the same key. NULL without a key. */
static const char *describe_key(Ddl *d, const Table *table)
{
    const Index *key = versioned_key(table);
    const char *text = NULL;

    for (uint32_t i = 0; key && i < key->columns_count; i++) {
        uint32_t at = ddl_column_by_id(table, key->columns[i].column);
        SqlType type = table->columns[at].type;
        text = scope_printf(d->scope, "%s%u:%u:%d;", text ? text : "", at, type.oid, type.typmod);
    }
    return text;
}

typedef struct Filling {
    Versions *versions;
    StrMap *keys; /* of the table's rows, if it resumes */
} Filling;

static Status delete_if_gone(void *arg, Str key, Str row UNUSED)
{
    const Filling *self = arg;
    Str own = str_make(key.ptr + SYNC_KEY_HEAD, key.len - SYNC_KEY_HEAD);

    return strmap_get(self->keys, own) ? OK : versions_delete(self->versions, own);
}

static Status fill(Ddl *d, const Table *table)
{
    Status st = OK;
    const char *kept = property_get(&table->object, PROPERTY_KEPT_KEY);
    Versions *versions = versions_open(d->ctx, d->scope, d->txn, table, d->env->exec.io);
    Filling self = {versions, strmap_new(d->scope)};
    uint32_t *all = scope_new_array(d->scope, uint32_t, table->columns_count);
    TableScan *scan;
    Batch batch;

    versions->resumes = kept && strcmp(kept, describe_key(d, table)) == 0;
    /* Edges may hold the shares of a dump's totals. */
    versions->rules.resets_counters = !versions->resumes;
    if (kept && !versions->resumes)
        TRY(forget(d, table->object.oid));
    Snapshot before = own_snapshot(d);
    for (uint32_t i = 0; i < table->columns_count; i++)
        all[i] = i;
    TRY(table_scan_open(d->ctx, d->scope, ddl_fresh_snapshot(d),
                        &(ScanSpec){.relation = &table->relation,
                                    .columns = all,
                                    .columns_count = table->columns_count},
                        &scan));
    do {
        TRY(ctx_check_cancel(d->ctx));
        TRY(table_scan_next(d->ctx, scan, &batch));
        TRY(versions_write(versions, NULL, batch.columns, batch.rows_count));
        for (uint32_t row = 0; versions->resumes && row < batch.rows_count; row++)
            strmap_put(self.keys, versions_key(versions, d->scope, batch.columns, row), versions);
    } while (batch.rows_count);
    if (versions->resumes)
        TRY(sync_rows_scan(d->ctx, &before, RELATION_SYNC,
                           sync_row_range(d->scope, SYNC_ROW_RECORD, table->object.oid),
                           delete_if_gone, &self));
done:
    return st;
}

static Status finish_table(Ddl *d, Table table)
{
    Status st = OK;
    bool wants = opts_in(&table.object);
    const char *obstacle = wants ? find_obstacle(d, &table) : NULL;

    if (obstacle)
        return refuse(d, &table, obstacle);
    if (wants && !versioned_key(&table)) {
        TRY(ddl_refuse_multi_writer(d, &table, "drop its primary key"));
        ddl_notice(d, "00000", "table \"%.*s\" is not synced until it has a primary key",
                   STR_ARGS(table.object.name));
    } else if (wants != table_is_versioned(&table.object)) {
        TRY(ddl_lock(d, table.object.oid, TABLE_ACCESS_EXCLUSIVE));
        TRY(wants ? fill(d, &table) : OK);
        property_set(d->scope, &table.object, "",
                     (Property){PROPERTY_VERSIONED, wants ? "true" : NULL});
        /* A statement that also drops the key leaves versions that no key matches. */
        const char *key = describe_key(d, &table);
        property_set(d->scope, &table.object, "",
                     (Property){PROPERTY_KEPT_KEY, wants ? NULL
                                                   : key ? key
                                                         : "none"});
        ddl_permit(d, table.object.oid);
        TRY(catalog_put(d->ctx, d->catalog, &table.object));
    }
done:
    return st;
}

Status ddl_finish_multi_writers(Ddl *d)
{
    Status st = OK;

    for (uint32_t i = 0, count = d->multi_writers.count; st == OK && i < count; i++) {
        const Object *table = catalog_by_oid(d->catalog, d->multi_writers.data[i]);
        if (table && (i == 0 || d->multi_writers.data[i - 1] != table->oid))
            st = finish_table(d, *(const Table *)table);
    }
    return st;
}
