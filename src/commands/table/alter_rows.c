// SPDX-License-Identifier: Apache-2.0
//
// The last phase of ALTER TABLE, which brings the rows in line with the catalog. All tables are
// copied before any index is built, and all indexes are built before any constraint is validated,
// because each of these may read what the one before has made. One thread.
#include "catalog/partition/partition.h"
#include "commands/acl/privilege.h"
#include "commands/event/ddl_log.h"
#include "commands/table/alter_int.h"
#include "commands/table/foreign_key.h"
#include "commands/table/rewrite.h"
#include "commands/table/sharding.h"

bool alter_begin(Ddl *d)
{
    if (d->alteration)
        return false;
    d->alteration = scope_new(d->scope, Alteration);
    return true;
}

static TableChange *find_change(const Alteration *alteration, Oid table)
{
    for (uint32_t i = alteration ? alteration->tables.count : 0; i > 0; i--) {
        if (alteration->tables.data[i - 1]->before->object.oid == table)
            return alteration->tables.data[i - 1];
    }
    return NULL;
}

TableChange *alter_change(Ddl *d, Oid table)
{
    TableChange *change = find_change(d->alteration, table);

    ASSERT(d->alteration != NULL);
    if (change == NULL) {
        catalog_pin(d->catalog, d->scope);
        change = scope_new(d->scope, TableChange);
        change->before = alter_table_now(d, table);
        array_push(d->scope, &d->alteration->tables, change);
    }
    return change;
}

bool alter_is_pending(const Ddl *d, Oid table)
{
    return find_change(d->alteration, table) != NULL;
}

bool alter_any_rewrite(const Ddl *d)
{
    for (uint32_t i = 0; i < d->alteration->tables.count; i++) {
        if (d->alteration->tables.data[i]->rewrites)
            return true;
    }
    return false;
}

const Conversion *alter_retyped(const TableChange *change, uint32_t column_id)
{
    for (uint32_t i = change->conversions.count; i > 0; i--) {
        const Conversion *conversion = &change->conversions.data[i - 1];
        if (conversion->column_id == column_id && conversion->ast)
            return conversion;
    }
    return NULL;
}

Status alter_reads_retyped(Ddl *d, const TableChange *change, Str sql, SqlType type, bool *out)
{
    Status st = OK;

    *out = false;
    for (uint32_t i = 0; i < change->conversions.count && !*out; i++) {
        const Conversion *conversion = &change->conversions.data[i];
        if (conversion->ast)
            TRY(alter_expr_reads(d, change->before, sql, type, conversion->column_id, out));
    }
done:
    return st;
}

// --- rewrites -----------------------------------------------------------------------------------

typedef struct Rewrite {
    const TableChange *change;
    const Table *changed; /* as the steps left it, still over the old relation */
    TableDraft draft;
} Rewrite;

static bool has_index(const Table *table, const Index *index)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->object.oid == index->object.oid)
            return true;
    }
    return false;
}

/* The old definition without the secondary indexes that the statement has dropped. */
static const Table *stored_form(Ddl *d, const Rewrite *rewrite)
{
    const Table *before = rewrite->change->before;
    const Index **indexes = scope_new_array(d->scope, const Index *, before->indexes_count + 1);
    Table *table = scope_new(d->scope, Table);

    *table = *before;
    table->indexes = indexes;
    table->indexes_count = 0;
    for (uint32_t i = 0; i < before->indexes_count; i++) {
        if (before->indexes[i]->clustered || has_index(rewrite->changed, before->indexes[i]))
            indexes[table->indexes_count++] = before->indexes[i];
    }
    return table;
}

/* Switches between two definitions that have both passed the guards. */
static Status put_unguarded(Ddl *d, const Table *table)
{
    d->unguarded = true;
    Status st = catalog_put(d->ctx, d->catalog, &table->object);

    d->unguarded = false;
    return st;
}

/* Whether only keys, orders and virtual columns change, for which PostgreSQL rewrites nothing. */
static bool keeps_values(const Rewrite *rewrite)
{
    const TableChange *change = rewrite->change;
    const Table *table = rewrite->changed;

    for (uint32_t i = 0; i < change->conversions.count; i++) {
        const Conversion *conversion = &change->conversions.data[i];
        uint32_t at = ddl_column_by_id(table, conversion->column_id);

        if (at != UINT32_MAX && !conversion->keeps_bytes && !table->columns[at].is_virtual)
            return false;
    }
    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];

        if (column->generated == GENERATED_STORED && !column->is_virtual &&
            column->id >= change->before->next_column_id)
            return false;
    }
    return true;
}

static Status copy_rows(Ddl *d, Rewrite *rewrite)
{
    const TableChange *change = rewrite->change;
    Expr **values = scope_new_array(d->scope, Expr *, rewrite->changed->columns_count + 1);

    for (uint32_t i = 0; i < change->conversions.count; i++) {
        const Conversion *conversion = &change->conversions.data[i];
        uint32_t at = ddl_column_by_id(rewrite->changed, conversion->column_id);
        if (at != UINT32_MAX)
            values[at] = conversion->value;
    }
    ddl_permit(d, change->before->object.oid);
    ddl_draft_from(d, rewrite->changed, &rewrite->draft);
    ddl_draft_new_relation(d, &rewrite->draft);
    return rewrite_copy_rows(d, change->before, &rewrite->draft, values, keeps_values(rewrite));
}

/* Tells event triggers of a rewrite that computes new values. */
static Status announce(Ddl *d, const Rewrite *rewrite)
{
    const TableChange *change = rewrite->change;
    Oid table = change->before->object.oid;
    DdlLog *log = d->env->log;
    int32_t reasons = 0;

    if (log == NULL || catalog_partition_key(d->catalog, d->scope, table))
        return OK;
    for (uint32_t i = 0; i < change->conversions.count; i++) {
        const Conversion *conversion = &change->conversions.data[i];

        if (!conversion->keeps_bytes)
            reasons |= conversion->ast ? REWRITE_NEW_TYPE : REWRITE_NEW_COLUMN;
    }
    for (uint32_t i = 0; i < rewrite->changed->columns_count; i++) {
        const Column *column = &rewrite->changed->columns[i];

        if (column->generated == GENERATED_STORED && column->id >= change->before->next_column_id)
            reasons |= REWRITE_NEW_COLUMN;
    }
    return reasons ? log->before_rewrite(log, table, reasons) : OK;
}

/* While rows are copied, the catalog has the old definitions again. The scans need them, and so
   does any function in a conversion that reads one of the tables. */
static Status rewrite_tables(Ddl *d, const Alteration *alteration)
{
    Status st = OK;
    ARRAY(Rewrite) rewrites = {0};

    for (uint32_t i = 0; i < alteration->tables.count; i++) {
        const TableChange *change = alteration->tables.data[i];
        const Object *now = catalog_by_oid(d->catalog, change->before->object.oid);
        if (now && change->rewrites)
            array_push(d->scope, &rewrites,
                       (Rewrite){.change = change, .changed = (const Table *)now});
    }
    for (uint32_t i = 0; i < rewrites.count; i++)
        TRY(put_unguarded(d, stored_form(d, &rewrites.data[i])));
    for (uint32_t i = 0; i < rewrites.count; i++)
        TRY(announce(d, &rewrites.data[i]));
    for (uint32_t i = 0; i < rewrites.count; i++)
        TRY(copy_rows(d, &rewrites.data[i]));
    for (uint32_t i = 0; i < rewrites.count; i++) {
        TRY(put_unguarded(d, rewrites.data[i].changed));
        TRY(rewrite_publish(d, &rewrites.data[i].draft.table));
        if (!d->defers_copy)
            TRY(ddl_drop_table_relations(d, stored_form(d, &rewrites.data[i])));
    }
done:
    return st;
}

// --- indexes and constraints --------------------------------------------------------------------

static Status build_indexes(Ddl *d, const TableChange *change, const Table *now)
{
    Status st = OK;

    if (!change->rewrites && now != change->before)
        TRY(sharding_place(d, &now->object));
    for (uint32_t i = 0; i < now->indexes_count; i++) {
        const Index *index = now->indexes[i];
        if (index->clustered || (!change->rewrites && has_index(change->before, index)))
            continue;
        if (!change->rewrites)
            TRY(sharding_place(d, &index->object));
        TRY(ddl_build_index(d, now, index));
    }
done:
    return st;
}

static Status validate_columns(Ddl *d, const TableChange *change, const Table *now)
{
    Status st = OK;

    for (uint32_t i = 0; i < now->columns_count; i++) {
        const Column *column = &now->columns[i];
        uint32_t at = ddl_column_by_id(change->before, column->id);
        bool is_new = at == UINT32_MAX;
        bool may_have_nulls =
            is_new ? column->missing.is_null : !change->before->columns[at].not_null;

        if (is_new || alter_retyped(change, column->id))
            TRY(ddl_validate_domain(d, now, column->domain));
        /* A rewrite has checked each row that it copied. */
        if (column->not_null && may_have_nulls && !change->rewrites)
            TRY(ddl_validate_not_null(d, now, column));
    }
done:
    return st;
}

static Status validate_checks(Ddl *d, const TableChange *change, const Table *now)
{
    Status st = OK;
    const Table *before = change->before;

    for (uint32_t i = 0; i < now->checks_count; i++) {
        bool is_unproven = true;

        if (now->checks[i].not_valid)
            continue;
        for (uint32_t k = 0; k < before->checks_count; k++) {
            if (before->checks[k].oid == now->checks[i].oid && !before->checks[k].not_valid)
                TRY(alter_reads_retyped(d, change, before->checks[k].expr_sql, sql_type(OID_BOOL),
                                        &is_unproven));
        }
        if (is_unproven)
            TRY(ddl_validate_check(d, now, &now->checks[i]));
    }
done:
    return st;
}

static Status validate_rows(Ddl *d, const TableChange *change, const Table *now)
{
    Status st = validate_columns(d, change, now);

    return st == OK ? validate_checks(d, change, now) : st;
}

/* Whether the columns' values, or what they are equal to, may have changed. */
static bool changes_matches(const TableChange *change, const uint32_t *columns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const Conversion *conversion = alter_retyped(change, columns[i]);
        if (conversion == NULL)
            continue;
        uint32_t at = ddl_column_by_id(change->before, columns[i]);
        if (!conversion->keeps_bytes ||
            change->before->columns[at].collation != conversion->typed.collation)
            return true;
    }
    return false;
}

static bool was_valid(const Table *before, const ForeignKey *key)
{
    for (uint32_t i = 0; i < before->foreign_keys_count; i++) {
        if (before->foreign_keys[i].oid == key->oid)
            return !before->foreign_keys[i].not_valid;
    }
    return false;
}

static Status validate_foreign_keys(Ddl *d, const TableChange *change, const Table *now)
{
    Status st = OK;

    for (uint32_t i = 0; i < now->foreign_keys_count; i++) {
        const ForeignKey *key = &now->foreign_keys[i];
        if (!key->not_valid && (!was_valid(change->before, key) ||
                                changes_matches(change, key->columns, key->columns_count)))
            TRY(ddl_validate_foreign_key(d, now, key));
    }
    for (uint32_t i = 0; i < now->referrers_count; i++) {
        const Table *referrer = alter_table_now(d, now->referrers[i]);

        for (uint32_t k = 0; k < referrer->foreign_keys_count; k++) {
            const ForeignKey *key = &referrer->foreign_keys[k];
            if (key->not_valid || key->references != now->object.oid ||
                !changes_matches(change, key->referenced_columns, key->columns_count))
                continue;
            ddl_permit(d, referrer->object.oid);
            TRY(ddl_validate_foreign_key(d, referrer, key));
        }
    }
done:
    return st;
}

Status alter_finish(Ddl *d)
{
    static Status (*const phases[])(Ddl *, const TableChange *, const Table *) = {
        build_indexes, validate_rows, validate_foreign_keys};
    Status st = OK;
    const Alteration *alteration = d->alteration;

    d->alteration = NULL;
    TRY(rewrite_tables(d, alteration));
    /* An online change builds the indexes itself, and keeps every value. */
    for (size_t phase = 0; phase < ARRAY_COUNT(phases) && !d->defers_copy; phase++) {
        for (uint32_t i = 0; i < alteration->tables.count; i++) {
            const TableChange *change = alteration->tables.data[i];
            const Object *now = catalog_by_oid(d->catalog, change->before->object.oid);
            if (now)
                TRY(phases[phase](d, change, (const Table *)now));
        }
    }
done:
    return st;
}
