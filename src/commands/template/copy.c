// SPDX-License-Identifier: Apache-2.0
//
// Copies a database in one transaction: all definitions, then the rows, then the index entries,
// whose expressions may need both.
#include "catalog/codec.h"
#include "catalog/iceberg/option.h"
#include "catalog/large/large_object.h"
#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "catalog/security/tenant.h"
#include "catalog/sequence.h"
#include "commands/acl/privilege.h"
#include "commands/materialized.h"
#include "commands/table/online.h"
#include "commands/table/sharding.h"
#include "commands/template/template.h"
#include "commands/type_ddl.h"
#include "sql/parse/parse.h"
#include "types/range/range.h"

#include <stdlib.h>

typedef struct Copied {
    const Object *from;
    Object *to;
} Copied;

typedef struct DatabaseCopy {
    Ddl *d;
    const Object *source, *target;
    Renumbering numbers;
    ARRAY(Copied) objects;
} DatabaseCopy;

typedef struct TableCopy {
    DatabaseCopy *database;
    const Table *from, *to;
    ExecSink inserts;
    Scope *scratch;
} TableCopy;

static bool collect(void *arg, const Object *object)
{
    DatabaseCopy *c = arg;

    if (object->database == c->source->oid && object->kind != OBJECT_SUBSCRIPTION &&
        object->kind != OBJECT_SUBSCRIBED_TABLE && !catalog_is_temp(c->d->catalog, object))
        array_push(c->d->scope, &c->objects, (Copied){.from = object});
    return true;
}

static void collect_all(DatabaseCopy *c)
{
    static const ObjectKind kinds[] = {OBJECT_SCHEMA, OBJECT_TYPE, OBJECT_SEQUENCE, OBJECT_TABLE,
                                       OBJECT_INDEX,  OBJECT_VIEW, OBJECT_ANY_CLASS};
    Oid before = catalog_look_at(c->d->catalog, c->source->oid);

    c->objects.count = 0;
    catalog_pin(c->d->catalog, c->d->scope);
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        catalog_each(c->d->catalog, kinds[i], collect, c);
    catalog_look_at(c->d->catalog, before);
}

static Status put_table(Ddl *d, Table *table)
{
    Status st = OK;
    TableDraft draft;

    if (iceberg_is_published(table, iceberg_target(d->catalog).group) &&
        !ddl_current_role(d)->superuser) {
        ddl_notice(
            d, "01000",
            "the copy of table \"%s\" is not published to Iceberg: only a superuser can publish it",
            table->object.name.ptr);
        table->options = iceberg_unpublished_options(d->scope, table->options);
    }
    ddl_draft_from(d, table, &draft);
    ddl_draft_new_relation(d, &draft);
    draft.table.relation.schemas_count = 0;
    draft.table.statistics = NULL;
    for (uint32_t i = 0; i < draft.columns.count; i++)
        draft.columns.data[i].missing = datum_null(draft.columns.data[i].type);
    TRY(ddl_draft_seal(d, &draft, true));
    *table = draft.table;
    for (uint32_t i = 0; i < table->indexes_count; i++)
        ((Index *)table->indexes[i])->relation_id =
            table->indexes[i]->clustered ? table->relation_id : sharding_index_relation(d, table);
    TRY(catalog_put(d->ctx, d->catalog, &table->object));
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        ddl_permit(d, table->indexes[i]->object.oid);
        TRY(catalog_put(d->ctx, d->catalog, &table->indexes[i]->object));
    }
done:
    return st;
}

static Status copy_position(Ddl *d, const Sequence *from, Sequence *to)
{
    Status st = OK;
    int64_t value;
    bool is_called;

    to->state = 0;
    TRY(sequence_state(d->ctx, catalog_manager(d->catalog), from, &value, &is_called));
    to->first = value;
    if (is_called)
        TRY(sequence_set(d->ctx, catalog_manager(d->catalog), to, value, true));
done:
    return st;
}

/* In a database of an earlier release, the public schema belongs to the database's owner. */
static void hand_over(Object *schema, Oid owner)
{
    for (uint32_t i = 0; i < schema->acl_count; i++) {
        AclItem *item = (AclItem *)&schema->acl[i];
        item->grantee = item->grantee == schema->owner ? owner : item->grantee;
        item->grantor = item->grantor == schema->owner ? owner : item->grantor;
    }
    schema->owner = owner;
}

static Status copy_definition(DatabaseCopy *c, Copied *object)
{
    Status st = OK;
    const Object *from = object->from;
    Ddl *d = c->d;
    StrBuf bytes = {0};

    if (from->kind == OBJECT_INDEX)
        return OK; /* copied with its table */
    catalog_encode(&bytes, from);
    TRY(catalog_decode(d->ctx, d->scope, str_copy(d->scope, strbuf_str(&bytes)), &object->to));
    renumber_object(&c->numbers, object->to);
    ddl_permit(d, object->to->oid);
    if (from->kind == OBJECT_SCHEMA && str_is(from->name, "public") &&
        from->owner == c->source->owner)
        hand_over(object->to, c->target->owner);
    if (from->kind == OBJECT_SEQUENCE)
        TRY(copy_position(d, (const Sequence *)from, (Sequence *)object->to));
    TRY(from->kind == OBJECT_TABLE ? put_table(d, (Table *)object->to)
                                   : catalog_put(d->ctx, d->catalog, object->to));
done:
    strbuf_free(&bytes);
    return st;
}

// --- partitions ---------------------------------------------------------------------------------

static Status convert_bounds(DatabaseCopy *c, const Partition *from, Partition *to)
{
    Status st = OK;
    Ddl *d = c->d;
    const PartitionKey *old_key = catalog_partition_key(d->catalog, d->scope, from->head.parent);
    const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, to->head.parent);
    bool changes = false;

    for (uint32_t i = 0; i < to->values_count; i++) {
        BoundValue *bound = (BoundValue *)&to->values[i];
        Datum value = partition_bound_datum(old_key, from, i);
        Str bytes = from->values[i].bytes; /* renumber_object has taken them for a text */

        if (!value.is_null && renumbering_affects(d->catalog, value.type.oid)) {
            TRY(renumber_value(d->ctx, d->scope, &c->numbers,
                               key->columns[i % key->columns_count].type, &value));
            bytes = datum_flat_bytes(&value);
        }
        changes |= !str_equal(bytes, bound->bytes);
        bound->bytes = str_copy(d->scope, bytes);
    }
    if (changes)
        TRY(catalog_put(d->ctx, d->catalog, &to->head.object));
done:
    return st;
}

static Status refuse_partition(DatabaseCopy *c, const Table *table)
{
    Ctx *ctx = c->d->ctx;

    error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                "cannot copy table \"%s\" because its partitioning depends on the values of oids",
                table->object.name.ptr);
    error_hint(ctx, "Copy the database with pg_dump.");
    return E_FEATURE_NOT_SUPPORTED;
}

/* Whether oids can decide which of the table's partitions a row belongs to. */
static bool routes_by_oids(Ddl *d, const Table *table)
{
    const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, table->object.oid);
    bool found = false;

    for (uint32_t i = 0; key && i < key->columns_count; i++) {
        found |= renumbering_names_objects(d->catalog, key->columns[i].type.oid);
        for (uint32_t k = 0; key->columns[i].attnum == 0 && k < table->columns_count; k++)
            found |= renumbering_names_objects(d->catalog, table->columns[k].type.oid);
    }
    return found;
}

static Status check_partition_rows(void *arg)
{
    Status st = OK;
    const TableCopy *copy = arg;
    Ddl *d = copy->database->d;
    Str constraint = partition_constraint(d->catalog, d->scope, copy->to->object.oid);
    AstNode *violation;
    bool found;

    TRY(sql_parse_expr(d->ctx, d->scope,
                       str_from(scope_printf(d->scope, "NOT %.*s", STR_ARGS(constraint))),
                       &violation));
    TRY(ddl_any_row(d, copy->to, violation, &found));
    if (found)
        return refuse_partition(copy->database, copy->to);
done:
    return st;
}

static bool bounds_overlap(Ddl *d, const Table *table)
{
    const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, table->object.oid);
    ClassObjects partitions = catalog_all_partitions(d->catalog, d->scope, table->object.oid);
    PartitionSpans spans = {0};

    for (uint32_t i = 0; i < partitions.count; i++)
        partition_add_spans(d->scope, key, (const Partition *)partitions.data[i], &spans);
    partition_sort_spans(&spans);
    for (uint32_t i = 0; i < spans.count; i++) {
        if (str_compare(spans.data[i].low, spans.data[i].high) >= 0 ||
            (i > 0 && str_compare(spans.data[i - 1].high, spans.data[i].low) > 0))
            return true;
    }
    return false;
}

/* The new oids keep the order of the old ones, but not their order among other numbers, nor the
   results of a key's functions. */
static Status check_partitioning(DatabaseCopy *c, const Table *table)
{
    Ddl *d = c->d;
    const Table *above = table;

    if (routes_by_oids(d, table) && bounds_overlap(d, table))
        return refuse_partition(c, table);
    if (catalog_partition_key(d->catalog, d->scope, table->object.oid))
        return OK; /* it has no rows */
    while ((above = catalog_partition_parent(d->catalog, d->scope, above->object.oid)) != NULL) {
        if (routes_by_oids(d, above))
            return ddl_run_as_owner(d, &table->object, check_partition_rows,
                                    &(TableCopy){.database = c, .to = table});
    }
    return OK;
}

// --- rows ---------------------------------------------------------------------------------------

static Status renumber_vector(const TableCopy *copy, SqlType type, uint32_t rows, Vector *vector)
{
    Status st = OK;
    const DatabaseCopy *c = copy->database;
    Vector old = *vector;

    vector_init_flat(vector, copy->scratch, type, rows);
    uint64_t *validity = old.validity ? vector_make_validity(vector, copy->scratch, rows) : NULL;
    size_t size = phys_size[vector->phys];

    for (uint32_t i = 0; i < rows; i++) {
        Datum value = datum_from_vector(&old, i);

        TRY(renumber_value(c->d->ctx, copy->scratch, &c->numbers, type, &value));
        memcpy(vector_flat(vector, char) + i * size, value.bytes, size);
        if (value.is_null)
            bitmap_clear(validity, i);
    }
done:
    return st;
}

static Status renumber_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    const TableCopy *copy = arg;
    Batch rows = *batch;

    if (batch->rows_count == 0)
        return OK;
    scope_reset(copy->scratch);
    rows.columns = scope_new_array(copy->scratch, Vector, batch->columns_count + 1);
    for (uint32_t i = 0; i < copy->to->columns_count; i++) {
        rows.columns[i] = batch->columns[i];
        if (renumbering_affects(copy->database->d->catalog, copy->from->columns[i].type.oid))
            TRY(renumber_vector(copy, copy->to->columns[i].type, rows.rows_count,
                                &rows.columns[i]));
    }
    TRY(copy->inserts.batch(copy->inserts.arg, ctx, &rows));
done:
    return st;
}

static Status copy_rows(void *arg)
{
    Status st = OK;
    TableCopy *copy = arg;
    Ddl *d = copy->database->d;
    Scope *scope = d->scope;

    d->scope = scope_open(scope, "copied table");
    copy->scratch = scope_open(d->scope, "renumbered batch");
    TRY(ddl_copy_sink(d, copy->to, &copy->inserts));
    TRY(ddl_copy_rows(d, copy->from, &(ExecSink){renumber_batch, copy}, &copy->inserts));
done:
    scope_close(d->scope);
    d->scope = scope;
    return st;
}

// --- the database -------------------------------------------------------------------------------

static Status choose_number(DatabaseCopy *c, Oid old)
{
    Status st = OK;
    Oid bound_type = user_range_bound_type(old), number;

    if (bound_type == OID_INVALID) {
        renumbering_add(&c->numbers, old, catalog_new_oid(c->d->catalog));
        return OK;
    }
    if (old & RANGE_MULTIRANGE_DELTA) /* it follows its range type */
        return OK;
    TRY(ddl_new_range_oid(c->d, bound_type, &number));
    renumbering_add(&c->numbers, old, number);
done:
    return st;
}

static int compare_numbers(const void *a, const void *b)
{
    Oid x = renumbering_number_of(*(const Oid *)a), y = renumbering_number_of(*(const Oid *)b);

    return (x > y) - (x < y);
}

/* In the order of the old ones, by which reg* values are sorted. */
static Status choose_numbers(DatabaseCopy *c)
{
    Status st = OK;
    Oid *oids = scope_new_array(c->d->scope, Oid, c->objects.count);

    for (uint32_t i = 0; i < c->objects.count; i++)
        oids[i] = c->objects.data[i].from->oid;
    qsort(oids, c->objects.count, sizeof *oids, compare_numbers);
    for (uint32_t i = 0; i < c->objects.count; i++)
        TRY(choose_number(c, oids[i]));
done:
    return st;
}

static Status note_large_object(const LargeStore *store UNUSED, const LargeObject *object,
                                void *numbers)
{
    Renumbering *r = numbers;
    Oid oid = object->head.object.oid;

    if (renumbering_number_of(oid) && u64map_get(r->oids, renumbering_number_of(oid)))
        u64map_put(r->large_objects, oid, r);
    return OK;
}

static Status copy_all(DatabaseCopy *c)
{
    Status st = OK;
    Ddl *d = c->d;
    Copied *end = c->objects.data + c->objects.count;

    TRY(choose_numbers(c));
    TRY(large_each(&(LargeStore){d->ctx, d->scope, d->txn, d->env->exec.snapshot, c->source->oid},
                   note_large_object, &c->numbers));
    for (Copied *o = c->objects.data; o < end; o++) {
        if (o->from->kind != OBJECT_TABLE)
            continue;
        TRY(ddl_lock(d, o->from->oid, TABLE_SHARE));
        ddl_permit(d, o->from->oid);
        const Table *before = (const Table *)o->from,
                    *now = (const Table *)catalog_by_oid(d->catalog, o->from->oid);
        if (!now || now->relation_id != before->relation_id ||
            now->relation.schemas_count != before->relation.schemas_count)
            FAIL(d->ctx, E_OBJECT_IN_USE, "source database \"%s\" is being accessed by other users",
                 c->source->name.ptr);
    }
    for (Copied *o = c->objects.data; o < end; o++)
        TRY(copy_definition(c, o));
    for (Copied *o = c->objects.data; o < end; o++) {
        if (o->from->kind == OBJECT_PARTITION)
            TRY(convert_bounds(c, (const Partition *)o->from, (Partition *)o->to));
    }
    for (Copied *o = c->objects.data; o < end; o++) {
        TableCopy copy = {
            .database = c, .from = (const Table *)o->from, .to = (const Table *)o->to};

        if (o->from->kind == OBJECT_TABLE) /* reading a row can compute a generated column */
            TRY(ddl_run_as_owner(d, o->from, copy_rows, &copy));
    }
    catalog_look_at(d->catalog, c->target->oid);
    for (Copied *o = c->objects.data; o < end; o++) {
        const Table *table = (const Table *)o->to;
        for (uint32_t i = 0; o->from->kind == OBJECT_TABLE && i < table->indexes_count; i++) {
            if (!table->indexes[i]->clustered)
                TRY(ddl_build_index(d, table, table->indexes[i]));
        }
    }
    for (Copied *o = c->objects.data; o < end; o++) {
        if (o->from->kind == OBJECT_TABLE)
            TRY(check_partitioning(c, (const Table *)o->to));
    }
done:
    return st;
}

Status ddl_copy_database(Ddl *d, const Object *source, const Object *target, bool *copied)
{
    Status st = OK;
    DatabaseCopy c = {
        .d = d,
        .source = source,
        .target = target,
        .numbers = {d->scope, d->catalog, u64map_new(d->scope), target->oid, u64map_new(d->scope)}};
    bool is_builtin =
        source->oid == OID_DATABASE_TEMPLATE0 || source->oid == OID_DATABASE_TEMPLATE1;
    Oid own = catalog_look_at(d->catalog, 0);

    collect_all(&c);
    *copied = !is_builtin || c.objects.count > 1;
    if (!*copied)
        goto done;
    Oid tenant = catalog_tenant_of(d->catalog, source->oid); /* its templates are its own */
    if (!database_is_template(source) || (tenant && tenant != d->bind->session->tenant))
        TRY(ddl_check_owner(d, source));
    TRY(ddl_lock(d, source->oid, TABLE_SHARE));
    if (!catalog_by_oid(d->catalog, source->oid))
        FAIL(d->ctx, E_INVALID_CATALOG_NAME, "template database \"%s\" does not exist",
             source->name.ptr);
    TRY(d->env->hooks->vacate_database(d->bind->session->session, source, false));
    catalog_refresh(d->catalog);
    collect_all(&c);
    d->cascading = true;
    if (c.objects.count)
        TRY(copy_all(&c));
done:
    catalog_look_at(d->catalog, own);
    return st;
}
