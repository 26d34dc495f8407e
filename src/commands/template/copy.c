// SPDX-License-Identifier: Apache-2.0
//
// Copies a database in one transaction: all definitions, then the rows, then the index entries,
// whose expressions may need both.
#include "catalog/codec.h"
#include "catalog/iceberg/option.h"
#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "catalog/security/tenant.h"
#include "catalog/sequence.h"
#include "commands/acl/privilege.h"
#include "commands/table/online.h"
#include "commands/table/sharding.h"
#include "commands/template/template.h"
#include "commands/type_ddl.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"
#include "sql/stored/stored.h"
#include "types/range/range.h"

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

    c->objects.count = 0;
    catalog_pin(c->d->catalog, c->d->scope);
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        catalog_each(c->d->catalog, kinds[i], collect, c);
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

/* A bound of a user-defined type contains oids, so it travels as text like the rows. */
static Status convert_bounds(Ddl *d, const Partition *from, Partition *to)
{
    Status st = OK;
    const PartitionKey *old_key = catalog_partition_key(d->catalog, d->scope, from->head.parent);
    const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, to->head.parent);
    TypeIoContext io = stored_io(d->catalog);
    StrBuf text = {0};

    for (uint32_t i = 0; i < to->values_count; i++) {
        Datum value = partition_bound_datum(old_key, from, i);

        if (value.is_null || !type_is_user(value.type.oid))
            continue;
        strbuf_clear(&text);
        type_output_datum(&text, &value, &io);
        TRY(type_input(d->ctx, d->scope, key->columns[i % key->columns_count].type,
                       strbuf_str(&text), &io, &value));
        ((BoundValue *)to->values)[i].bytes = str_copy(d->scope, datum_flat_bytes(&value));
    }
    if (text.len)
        TRY(catalog_put(d->ctx, d->catalog, &to->head.object));
done:
    strbuf_free(&text);
    return st;
}

/* By the type's output function, since a user can define the cast to text. */
static Status column_as_text(Ddl *d, Str column, AstNode **out)
{
    StrBuf name = {0};

    sql_quote_identifier(&name, column);
    const char *text = scope_printf(d->scope,
                                    "CASE WHEN pg_catalog.num_nulls(%.*s) OPERATOR(pg_catalog.=) 0 "
                                    "THEN pg_catalog.concat(%.*s) END",
                                    STR_ARGS(strbuf_str(&name)), STR_ARGS(strbuf_str(&name)));
    strbuf_free(&name);
    return sql_parse_expr(d->ctx, d->scope, str_from(text), out);
}

typedef struct RowsCopy {
    Ddl *d;
    const Copied *table;
} RowsCopy;

/* Values of user-defined types contain oids, so they travel as text. */
static Status copy_rows(void *arg)
{
    Status st = OK;
    const RowsCopy *copy = arg;
    Ddl *d = copy->d;
    const Table *from = (const Table *)copy->table->from, *to = (const Table *)copy->table->to;
    Scope *scope = d->scope;
    AstNode **values = scope_new_array(scope, AstNode *, from->columns_count + 1);

    d->scope = scope_open(scope, "copied table");
    for (uint32_t i = 0; i < from->columns_count; i++) {
        if (type_is_user(from->columns[i].type.oid))
            TRY(column_as_text(d, from->columns[i].name, &values[i]));
        else
            values[i] = ddl_ast_column(d, from->columns[i].name);
    }
    TRY(ddl_copy_rows(d, from, to, values));
done:
    scope_close(d->scope);
    d->scope = scope;
    return st;
}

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

static Status copy_all(DatabaseCopy *c)
{
    Status st = OK;
    Ddl *d = c->d;
    Copied *end = c->objects.data + c->objects.count;

    for (Copied *o = c->objects.data; o < end; o++) {
        TRY(choose_number(c, o->from->oid));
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
            TRY(convert_bounds(d, (const Partition *)o->from, (Partition *)o->to));
    }
    for (Copied *o = c->objects.data; o < end; o++) {
        if (o->from->kind == OBJECT_TABLE) /* reading a value can run a domain's checks */
            TRY(ddl_run_as_owner(d, o->from, copy_rows, &(RowsCopy){d, o}));
    }
    catalog_look_at(d->catalog, c->target->oid);
    for (Copied *o = c->objects.data; o < end; o++) {
        const Table *table = (const Table *)o->to;
        for (uint32_t i = 0; o->from->kind == OBJECT_TABLE && i < table->indexes_count; i++) {
            if (!table->indexes[i]->clustered)
                TRY(ddl_build_index(d, table, table->indexes[i]));
        }
    }
done:
    return st;
}

Status ddl_copy_database(Ddl *d, const Object *source, const Object *target, bool *copied)
{
    Status st = OK;
    DatabaseCopy c = {.d = d,
                      .source = source,
                      .target = target,
                      .numbers = {d->scope, u64map_new(d->scope), target->oid}};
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
