// SPDX-License-Identifier: Apache-2.0
//
// Dependencies, found among the possible users that the catalog lists for an object: a schema's
// relations; a relation's views (their sources say which columns they read); a table's indexes and
// owned sequences, which go with it unasked; a sequence's defaults. A DropSet is the closure of
// what a DROP names; what is in it only because it depends on something named needs CASCADE. One
// thread.
#include "base/map.h"
#include "catalog/lookup.h"
#include "catalog/types/domain.h"
#include "catalog/types/index_method.h"
#include "catalog/types/typed_table.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/event/ddl_log.h"
#include "commands/external/script.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/routine/cast_users.h"
#include "commands/stored/stored.h"
#include "commands/stored/used.h"
#include "commands/table/alter_int.h"
#include "commands/table/foreign_key.h"
#include "commands/types/attribute_users.h"
#include "commands/types/composite.h"
#include "types/range/range.h"

#define REPORTED_MAX 100

typedef struct DropItem {
    const Object *object;
    bool named;   /* by the statement */
    bool unasked; /* goes with its owner, without a word */
} DropItem;

/* A column that loses its default, or goes. */
typedef struct DefaultItem {
    Oid table;
    uint32_t column_id;
} DefaultItem;

/* A foreign key of a table that stays. */
typedef struct KeyItem {
    Oid table;
    Oid key;
} KeyItem;

struct DropSet {
    Ddl *d;
    bool cascade;
    const char *subject; /* what goes that is no object: a column */
    const Table *subject_table;
    uint32_t subject_column;
    ARRAY(DropItem) items;
    U64Map *listed;      /* the oids of `items` */
    U64Map *listed_keys; /* those of `foreign_keys` */
    ARRAY(DefaultItem) defaults;
    ARRAY(DefaultItem) columns; /* of a type that goes: they go too */
    ARRAY(KeyItem) foreign_keys;
    ARRAY(KeyItem) checks; /* of tables and domains that stay */
    /* The possible users of the object that is being looked at: see gather. */
    ARRAY(StoredExprs) exprs;
    ARRAY(const UserType *) types;
    ARRAY(const Table *) tables;
    ARRAY(const View *) views;
    ARRAY(const Sequence *) sequences;
    ClassObjects class_objects;
    StrBuf report; /* "view v depends on table t", a line each */
    uint32_t reported;
    const char *last; /* the last thing that CASCADE took along */
};

static void collect(DropSet *set, const Object *object)
{
    StoredExprs exprs = ddl_stored_exprs(set->d, set->d->scope, object);

    if (exprs.count > 0)
        array_push(set->d->scope, &set->exprs, exprs);
    if (object->kind == OBJECT_TABLE) {
        const Table *table = (const Table *)object;
        array_push(set->d->scope, &set->tables, table);
        if (table->definition)
            array_push(set->d->scope, &set->views, table->definition);
    }
    if (object->kind == OBJECT_VIEW)
        array_push(set->d->scope, &set->views, (const View *)object);
    else if (object->kind == OBJECT_TYPE)
        array_push(set->d->scope, &set->types, (const UserType *)object);
    else if (object->kind == OBJECT_SEQUENCE)
        array_push(set->d->scope, &set->sequences, (const Sequence *)object);
    else if (object_class(object->kind))
        array_push(set->d->scope, &set->class_objects, (const ClassObject *)object);
}

/* Replaces the lists of possible users by those of `used`. */
static void gather(DropSet *set, const Object *used)
{
    static const ObjectKind kinds[] = {OBJECT_TABLE,    OBJECT_INDEX, OBJECT_VIEW,
                                       OBJECT_SEQUENCE, OBJECT_TYPE,  OBJECT_ANY_CLASS};
    ObjectList users = catalog_possible_users(set->d->catalog, set->d->scope, used->oid);

    catalog_pin(set->d->catalog, set->d->scope);
    set->exprs.count = set->types.count = set->tables.count = set->views.count = 0;
    set->sequences.count = set->class_objects.count = 0;
    for (size_t k = 0; k < ARRAY_COUNT(kinds); k++) {
        for (uint32_t i = 0; i < users.count; i++) {
            if (MIN(users.data[i]->kind, OBJECT_ANY_CLASS) == kinds[k])
                collect(set, users.data[i]);
        }
    }
}

DropSet *ddl_drop_new(Ddl *d, bool cascade)
{
    DropSet *set = scope_new(d->scope, DropSet);

    set->d = d;
    set->cascade = cascade;
    set->listed = u64map_new(d->scope);
    set->listed_keys = u64map_new(d->scope);
    strbuf_init_in(&set->report, d->scope);
    return set;
}

static bool contains(const DropSet *set, Oid oid)
{
    return u64map_get(set->listed, oid) != NULL;
}

static void add_item(DropSet *set, DropItem item)
{
    if (contains(set, item.object->oid))
        return;
    u64map_put(set->listed, item.object->oid, set);
    array_push(set->d->scope, &set->items, item);
    if (item.object->kind != OBJECT_EXTENSION)
        return;
    ClassObjects members = membership_list(set->d->catalog, set->d->scope, item.object->oid);

    catalog_pin(set->d->catalog, set->d->scope);
    for (uint32_t i = 0; i < members.count; i++)
        add_item(set, (DropItem){.object = membership_member(set->d->catalog, members.data[i]),
                                 .unasked = true});
}

void ddl_drop_add(DropSet *set, const Object *object)
{
    add_item(set, (DropItem){.object = object, .named = true});
}

static void report(DropSet *set, const char *dependent, const char *on)
{
    if (set->reported++ < REPORTED_MAX)
        strbuf_printf(&set->report, "%s%s depends on %s", set->report.len ? "\n" : "", dependent,
                      on);
    set->last = dependent;
}

/* Something that needs CASCADE. A member of an extension takes the whole extension along. */
static Status add_dependent(DropSet *set, const Object *object, const char *on)
{
    Status st = OK;

    if (contains(set, object->oid))
        return OK;
    const Object *extension = member_guardian(set->d, object);

    if (extension)
        return add_dependent(set, extension, on);
    if (set->cascade)
        TRY(ddl_lock(set->d, object->oid, TABLE_ACCESS_EXCLUSIVE));
    report(set, ddl_describe(set->d, object), on);
    add_item(set, (DropItem){.object = object});
done:
    return st;
}

static void add_unasked(DropSet *set, const Object *object)
{
    add_item(set, (DropItem){.object = object, .unasked = true});
}

/* Class objects that are parts of `oid`, lie in it or depend on it; with `attnum`, on that column.
 */
static Status add_class_objects(DropSet *set, Oid oid, uint32_t attnum, const char *on)
{
    Status st = OK;

    for (uint32_t i = 0; i < set->class_objects.count; i++) {
        const ClassObject *object = set->class_objects.data[i];
        bool automatic = contains(set, object->parent), depends = object->object.schema == oid;
        for (uint32_t k = 0; k < object->depends_count; k++) {
            const Dependency *edge = &object->depends[k];
            if (edge->oid == oid && (attnum == 0 || edge->attnum == attnum)) {
                depends = true;
                automatic |= edge->automatic;
            }
        }
        if (depends && object->parent && (automatic || set->cascade))
            TRY(ddl_lock(set->d, object->parent, TABLE_ACCESS_EXCLUSIVE));
        if (automatic)
            add_unasked(set, &object->object);
        else if (depends)
            TRY(add_dependent(set, &object->object, on));
    }
done:
    return st;
}

static const ViewSource *find_source(const View *view, Oid oid)
{
    for (uint32_t i = 0; i < view->sources_count; i++) {
        if (view->sources[i].oid == oid)
            return &view->sources[i];
    }
    return NULL;
}

static bool depends_on(const View *view, Oid oid)
{
    for (uint32_t i = 0; i < view->depends_count; i++) {
        if (view->depends[i] == oid)
            return true;
    }
    return false;
}

static Status add_views(DropSet *set, const Object *object)
{
    Status st = OK;

    for (uint32_t i = 0; i < set->views.count; i++) {
        if (depends_on(set->views.data[i], object->oid))
            TRY(add_dependent(set, &set->views.data[i]->object, ddl_describe(set->d, object)));
    }
done:
    return st;
}

static Status add_schema_content(DropSet *set, const Object *schema)
{
    Status st = OK;
    const char *on = ddl_describe(set->d, schema);

    for (uint32_t i = 0; i < set->tables.count; i++) {
        if (set->tables.data[i]->object.schema == schema->oid)
            TRY(add_dependent(set, &set->tables.data[i]->object, on));
    }
    for (uint32_t i = 0; i < set->sequences.count; i++) {
        const Sequence *sequence = set->sequences.data[i];
        if (sequence->object.schema == schema->oid && !contains(set, sequence->owned_by_table))
            TRY(add_dependent(set, &sequence->object, on));
    }
    for (uint32_t i = 0; i < set->views.count; i++) {
        if (set->views.data[i]->object.schema == schema->oid)
            TRY(add_dependent(set, &set->views.data[i]->object, on));
    }
    for (uint32_t i = 0; i < set->types.count; i++) {
        if (set->types.data[i]->object.schema == schema->oid)
            TRY(add_dependent(set, &set->types.data[i]->object, on));
    }
done:
    return st;
}

/* Values of the type, or arrays of them. */
static bool is_of_type(const Column *column, const Object *type)
{
    Oid oid = catalog_object_type(type);

    if (type->kind == OBJECT_COLLATION)
        return column->collation == type->oid;
    if (type->kind == OBJECT_EXTENSION) {
        const TypeInfo *info = type_info(column->type.oid);
        return str_is(type->name, (info->element ? type_info(info->element) : info)->extension);
    }
    return oid && (domain_without_array(column->domain) == oid || column->type.oid == oid ||
                   type_info(column->type.oid)->element == oid);
}

/* `owner` is a table or a composite type. */
static Status add_column_of_type(DropSet *set, const Object *owner, const Column *column,
                                 const char *on)
{
    Status st = OK;
    Ddl *d = set->d;

    if (contains(set, owner->oid))
        return OK;
    const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, owner->oid);

    for (uint32_t i = 0; key && i < key->head.depends_count; i++) {
        if (key->head.depends[i].attnum == column->id + 1) /* no table outlives its partition key */
            return add_dependent(set, owner, on);
    }
    if (set->cascade)
        TRY(ddl_lock(d, owner->oid, TABLE_ACCESS_EXCLUSIVE));
    report(
        set,
        scope_printf(d->scope, "column %.*s of %s", STR_ARGS(column->name), ddl_describe(d, owner)),
        on);
    array_push(d->scope, &set->columns, (DefaultItem){owner->oid, column->id});
done:
    return st;
}

static Status add_type_users(DropSet *set, const Object *type)
{
    Status st = OK;
    const char *on = ddl_describe(set->d, type);

    for (uint32_t i = 0; i < set->tables.count; i++) {
        const Table *table = set->tables.data[i];
        if (typed_table_type(&table->object) == type->oid)
            TRY(add_dependent(set, &table->object, on));
        for (uint32_t k = 0; k < table->columns_count; k++) {
            if (is_of_type(&table->columns[k], type))
                TRY(add_column_of_type(set, &table->object, &table->columns[k], on));
        }
        for (uint32_t k = 0; k < table->indexes_count; k++) {
            if (index_uses(table->indexes[k], type))
                TRY(add_dependent(set, &table->indexes[k]->object, on));
        }
    }
    for (uint32_t i = 0; i < set->views.count; i++) {
        const View *view = set->views.data[i];
        for (uint32_t k = 0; k < view->columns_count; k++) {
            if (is_of_type(&view->columns[k], type))
                TRY(add_dependent(set, &view->object, on));
        }
    }
    for (uint32_t i = 0; i < set->types.count; i++) {
        const UserType *other = set->types.data[i];
        if (other->is_domain && is_of_type(&(Column){.type = other->base,
                                                     .domain = other->base_domain,
                                                     .collation = other->collation},
                                           type))
            TRY(add_dependent(set, &other->object, on));
        for (uint32_t k = 0; k < other->columns_count; k++) {
            if (is_of_type(&other->columns[k], type))
                TRY(add_column_of_type(set, &other->object, &other->columns[k], on));
        }
    }
done:
    return st;
}

/* The table's partitions or, with `index`, their indexes that correspond to it. */
static Status add_partitions(DropSet *set, Oid table, const Index *index)
{
    Status st = OK;
    const Catalog *catalog = set->d->catalog;
    OidList partitions = {0};
    ClassObjects all = catalog_parts(catalog, set->d->scope, OBJECT_PARTITION, table);

    TRY(ddl_open_partitions(set->d, table, TABLE_ACCESS_EXCLUSIVE, &partitions));
    for (uint32_t i = 0; i < all.count; i++) {
        const Partition *partition = (const Partition *)all.data[i];
        if (partition_is_pending(partition))
            TRY(ddl_open_partition(set->d, partition->table, TABLE_ACCESS_EXCLUSIVE, &partitions));
    }
    for (uint32_t i = 0; i < partitions.count; i++) {
        const Object *part = catalog_by_oid(catalog, partitions.data[i]);
        if (index)
            part = (const Object *)partition_matching_index(
                (const Table *)catalog_by_oid(catalog, table), index, (const Table *)part);
        if (part)
            add_unasked(set, part);
    }
done:
    return st;
}

static Status add_table_parts(DropSet *set, const Table *table)
{
    Tables children = inheritance_children(set->d->catalog, set->d->scope, table->object.oid);

    for (uint32_t i = 0; i < children.count; i++) {
        Status st =
            add_dependent(set, &children.data[i]->object, ddl_describe(set->d, &table->object));
        if (st != OK)
            return st;
    }
    for (uint32_t i = 0; i < set->sequences.count; i++) {
        if (set->sequences.data[i]->owned_by_table == table->object.oid)
            add_unasked(set, &set->sequences.data[i]->object);
    }
    return add_partitions(set, table->object.oid, NULL);
}

static bool is_dropped_column(const DropSet *set, const Object *owner, const Column *column)
{
    const Table *top = set->subject_table;

    return top && owner->kind == OBJECT_TABLE &&
           str_equal(column->name, top->columns[ddl_column_by_id(top, set->subject_column)].name) &&
           ddl_loses_column_with(set->d, (const Table *)owner, top, column->name);
}

static Status add_default(DropSet *set, const Object *owner, const Column *column, const char *on)
{
    Status st = OK;
    Ddl *d = set->d;

    if (contains(set, owner->oid) || is_dropped_column(set, owner, column))
        return OK;
    if (set->cascade)
        TRY(ddl_lock(d, owner->oid, TABLE_ACCESS_EXCLUSIVE));
    report(set,
           scope_printf(d->scope, "default value for column %.*s of %s", STR_ARGS(column->name),
                        ddl_describe(d, owner)),
           on);
    array_push(d->scope, &set->defaults, (DefaultItem){owner->oid, column->id});
done:
    return st;
}

static Status add_check(DropSet *set, const Object *owner, const CheckConstraint *check,
                        const char *on)
{
    Ddl *d = set->d;

    report(set,
           scope_printf(d->scope, "constraint %.*s on %s", STR_ARGS(check->name),
                        ddl_describe(d, owner)),
           on);
    array_push(d->scope, &set->checks, (KeyItem){owner->oid, check->oid});
    return set->cascade ? ddl_lock(d, owner->oid, TABLE_ACCESS_EXCLUSIVE) : OK;
}

static Status add_expr_owner(DropSet *set, const Object *owner, const StoredExpr *expr,
                             const char *on)
{
    Status st = OK;
    Oid whole = owner->kind == OBJECT_INDEX ? ((const Index *)owner)->table : owner->oid;

    if (contains(set, whole))
        return OK;
    if (expr->check)
        return add_check(set, owner, expr->check, on);
    if (expr->column && expr->column->generated == GENERATED_STORED)
        return add_column_of_type(set, owner, expr->column, on);
    if (expr->column)
        return add_default(set, owner, expr->column, on);
    if (set->cascade)
        TRY(ddl_lock(set->d, whole, TABLE_ACCESS_EXCLUSIVE));
    TRY(add_dependent(set, owner, on));
done:
    return st;
}

static Status add_owners(DropSet *set, const DefinitionOwners *owners, const char *on)
{
    Status st = OK;

    for (uint32_t i = 0; i < owners->count; i++) {
        const DefinitionOwner *owner = &owners->data[i];

        if (owner->expr.sql)
            TRY(add_expr_owner(set, owner->object, &owner->expr, on));
        else
            TRY(add_dependent(set, owner->object, on));
    }
done:
    return st;
}

/* A definition that converts with a cast depends on the cast's function. */
static Status add_cast_users(DropSet *set, const UserCast *cast)
{
    Status st = OK;
    Ddl *d = set->d;
    DefinitionOwners users = {0};

    if (!contains(set, cast->function))
        return OK;
    TRY(ddl_find_cast_users(d, cast, &users));
    TRY(add_owners(set, &users, ddl_describe(d, catalog_by_oid(d->catalog, cast->function))));
done:
    return st;
}

/* The views and stored expressions that name the object. */
static Status add_users(DropSet *set, const Object *object)
{
    Status st = OK;

    for (uint32_t i = 0; i < set->exprs.count; i++) {
        const StoredExprs *list = &set->exprs.data[i];
        for (uint32_t k = 0; k < list->count; k++) {
            const StoredExpr *expr = &list->data[k];
            if (stored_refers_to(set->d->scope, *expr->sql, object->oid) &&
                !(expr->column && is_of_type(expr->column, object)))
                TRY(add_expr_owner(set, list->copy, expr, ddl_describe(set->d, object)));
        }
    }
    TRY(add_views(set, object));
    TRY(add_class_objects(set, object->oid, 0, ddl_describe(set->d, object)));
done:
    return st;
}

/* Which foreign keys to a table: through one index, over one column, or (both NONE) all. */
typedef struct KeyFilter {
    Oid index;
    uint32_t column;
} KeyFilter;
static const KeyFilter all_keys = {0, UINT32_MAX};

static bool key_matches(const ForeignKey *key, const Table *referenced, const KeyFilter *filter)
{
    bool found = filter->column == UINT32_MAX;

    if (key->references != referenced->object.oid || (filter->index && key->index != filter->index))
        return false;
    for (uint32_t i = 0; i < key->columns_count; i++)
        found = found || key->referenced_columns[i] == filter->column;
    return found;
}

/* A table's own go with it; others are reported. */
/* Whether the key starts from the column that is dropped, in its table or in a partition. */
static bool goes_with_column(const DropSet *set, const Table *referrer, const ForeignKey *key)
{
    const Table *subject = set->subject_table, *above = referrer;

    while (subject && above && above->object.oid != subject->object.oid)
        above = catalog_partition_parent(set->d->catalog, set->d->scope, above->object.oid);
    for (uint32_t i = 0; subject && above && i < key->columns_count; i++) {
        if (str_equal(referrer->columns[ddl_column_by_id(referrer, key->columns[i])].name,
                      subject->columns[ddl_column_by_id(subject, set->subject_column)].name))
            return true;
    }
    return false;
}

static Status add_foreign_keys(DropSet *set, const Table *table, KeyFilter filter, const char *on)
{
    Status st = OK;
    Ddl *d = set->d;

    for (uint32_t i = 0; i < table->referrers_count; i++) {
        if (contains(set, table->referrers[i]))
            continue;
        if (set->cascade)
            TRY(ddl_lock(d, table->referrers[i], TABLE_ACCESS_EXCLUSIVE));
        const Table *referrer = (const Table *)catalog_by_oid(d->catalog, table->referrers[i]);
        for (uint32_t k = 0; k < referrer->foreign_keys_count; k++) {
            const ForeignKey *key = &referrer->foreign_keys[k];
            if (u64map_get(set->listed_keys, key->oid) || !key_matches(key, table, &filter))
                continue;
            if (!goes_with_column(set, referrer, key))
                report(set,
                       scope_printf(d->scope, "constraint %.*s on %s", STR_ARGS(key->name),
                                    ddl_describe(d, &referrer->object)),
                       on);
            u64map_put(set->listed_keys, key->oid, set);
            array_push(d->scope, &set->foreign_keys, (KeyItem){referrer->object.oid, key->oid});
        }
    }
done:
    return st;
}

/* When all else that goes is known: a foreign key takes nothing with it. */
static Status add_all_foreign_keys(DropSet *set)
{
    Status st = OK;

    for (uint32_t i = 0; i < set->items.count; i++) {
        const Object *object = set->items.data[i].object;
        if (object->kind == OBJECT_TABLE)
            TRY(add_foreign_keys(set, (const Table *)object, all_keys,
                                 ddl_describe(set->d, object)));
        for (const Table *above =
                 catalog_partition_parent(set->d->catalog, set->d->scope, object->oid);
             above && !contains(set, above->object.oid);
             above = catalog_partition_parent(set->d->catalog, set->d->scope, above->object.oid))
            TRY(add_foreign_keys(set, above, all_keys, ddl_describe(set->d, object)));
        if (object->kind == OBJECT_INDEX) {
            const Index *index = (const Index *)object;
            const Object *table = catalog_by_oid(set->d->catalog, index->table);
            if (!contains(set, table->oid))
                TRY(add_foreign_keys(set, (const Table *)table,
                                     (KeyFilter){object->oid, UINT32_MAX},
                                     ddl_describe(set->d, object)));
        }
    }
done:
    return st;
}

/* The range type that came with this multirange type, constructor or cast; else 0. */
static Oid range_owning(const Object *object)
{
    const ClassObject *member = object_class(object->kind) ? (const ClassObject *)object : NULL;
    Oid type =
        object->kind == OBJECT_TYPE && (object->oid & RANGE_MULTIRANGE_DELTA) ? object->oid : 0;

    for (uint32_t i = 0; member && i < member->depends_count; i++) {
        if (member->depends[i].automatic && user_range_bound_type(member->depends[i].oid))
            type = member->depends[i].oid;
    }
    return user_range_bound_type(type) ? type & ~RANGE_MULTIRANGE_DELTA : OID_INVALID;
}

/* What may go only together with its owner. */
static Status check_owner(DropSet *set, const DropItem *item)
{
    Status st = OK;
    Ddl *d = set->d;
    const char *owner = NULL;

    if (!item->named)
        return OK;
    const Object *extension = member_guardian(d, item->object);

    if (extension && !contains(set, extension->oid)) {
        owner = ddl_describe(d, extension);
    } else if (item->object->kind == OBJECT_INDEX && ((const Index *)item->object)->constraint) {
        const Object *table = catalog_by_oid(d->catalog, ((const Index *)item->object)->table);
        if (!contains(set, table->oid))
            owner = scope_printf(d->scope, "constraint %.*s on %s", STR_ARGS(item->object->name),
                                 ddl_describe(d, table));
    } else if (item->object->kind == OBJECT_INDEX) {
        const Index *index = (const Index *)item->object,
                    *above = partition_matching_index(
                        (const Table *)catalog_by_oid(d->catalog, index->table), index,
                        catalog_partition_parent(d->catalog, d->scope, index->table));
        if (above && !contains(set, above->object.oid))
            owner = ddl_describe(d, &above->object);
    } else if (item->object->kind == OBJECT_TRIGGER) {
        const Trigger *trigger = (const Trigger *)item->object;
        if (trigger->inherited_from &&
            catalog_partition(d->catalog, d->scope, trigger->head.parent))
            owner = ddl_describe(d, catalog_by_oid(d->catalog, trigger->inherited_from));
    } else if (range_owning(item->object)) {
        if (!contains(set, range_owning(item->object)))
            owner = ddl_describe(d, catalog_by_oid(d->catalog, range_owning(item->object)));
    } else if (item->object->kind == OBJECT_SEQUENCE) {
        const Sequence *sequence = (const Sequence *)item->object;
        const Table *table =
            sequence->owned_by_table
                ? (const Table *)catalog_by_oid(d->catalog, sequence->owned_by_table)
                : NULL;
        uint32_t at = table ? ddl_column_by_id(table, sequence->owned_by_column) : UINT32_MAX;
        if (at != UINT32_MAX && column_is_identity(&table->columns[at]) &&
            table->columns[at].sequence == sequence->object.oid &&
            !contains(set, table->object.oid))
            owner = scope_printf(d->scope, "column %.*s of %s", STR_ARGS(table->columns[at].name),
                                 ddl_describe(d, &table->object));
    }
    if (owner) {
        st = error_raise(d->ctx, E_DEPENDENT_OBJECTS, "cannot drop %s because %s requires it",
                         ddl_describe(d, item->object), owner);
        error_hint(d->ctx, "You can drop %s instead.", owner);
    }
    return st;
}

/* No dependency on an extension's type is recorded. A range's own routines go with the range. */
static Status add_extension_users(DropSet *set, const Object *extension)
{
    Status st = OK;
    const char *on = ddl_describe(set->d, extension);
    ClassObjects members = membership_list(set->d->catalog, set->d->scope, extension->oid);

    for (uint32_t i = 0; i < members.count && (set->cascade || set->reported == 0); i++)
        TRY(ddl_lock(set->d, members.data[i]->depends[0].oid, TABLE_ACCESS_EXCLUSIVE));
    for (uint32_t i = 0; i < set->types.count; i++) {
        const UserType *type = set->types.data[i];
        if (user_range_bound_type(type->object.oid) &&
            is_of_type(&(Column){.type = type->base}, extension))
            TRY(add_dependent(set, &type->object, on));
    }
    for (uint32_t i = 0; i < set->class_objects.count; i++) {
        const ClassObject *object = set->class_objects.data[i];
        if (!range_owning(&object->object) && ddl_signature_uses(set->d, object, extension))
            TRY(add_dependent(set, &object->object, on));
    }
done:
    return st;
}

static Status add_dependents(DropSet *set, const Object *object)
{
    Status st = catalog_object_type(object) || object->kind == OBJECT_EXTENSION ||
                        object->kind == OBJECT_COLLATION
                    ? add_type_users(set, object)
                    : OK;

    if (st != OK)
        return st;
    switch (object->kind) {
    case OBJECT_SCHEMA: return add_schema_content(set, object);
    case OBJECT_TABLE: return add_table_parts(set, (const Table *)object);
    case OBJECT_INDEX:
        return add_partitions(set, ((const Index *)object)->table, (const Index *)object);
    case OBJECT_TYPE:
        if (user_range_bound_type(object->oid))
            add_unasked(set, catalog_by_oid(set->d->catalog, object->oid ^ RANGE_MULTIRANGE_DELTA));
        return OK;
    case OBJECT_EXTENSION: return add_extension_users(set, object);
    case OBJECT_CAST: return add_cast_users(set, (const UserCast *)object);
    case OBJECT_PARTITION_KEY:
        return add_dependent(set,
                             catalog_by_oid(set->d->catalog, ((const ClassObject *)object)->parent),
                             "its partition key");
    default: return OK;
    }
}

static Status refuse(DropSet *set)
{
    Status st = OK;
    Ddl *d = set->d;
    const char *subject = set->subject;
    uint32_t named = 0;

    for (uint32_t i = 0; i < set->items.count; i++) {
        if (set->items.data[i].named) {
            subject = ddl_describe(d, set->items.data[i].object);
            named++;
        }
    }
    if (named > 1)
        st = error_raise(d->ctx, E_DEPENDENT_OBJECTS,
                         "cannot drop desired object(s) because other objects depend on them");
    else
        st = error_raise(d->ctx, E_DEPENDENT_OBJECTS,
                         "cannot drop %s because other objects depend on it", subject);
    if (set->reported > REPORTED_MAX)
        strbuf_printf(&set->report, "\nand %u other objects", set->reported - REPORTED_MAX);
    error_detail(d->ctx, "%s", strbuf_c(&set->report));
    error_hint(d->ctx, "Use DROP ... CASCADE to drop the dependent objects too.");
    return st;
}

static Status clear_default(Ddl *d, const DefaultItem *item)
{
    Status st = OK;
    const Table *table = (const Table *)catalog_by_oid(d->catalog, item->table);
    TableDraft draft;

    if (table && table->object.kind == OBJECT_VIEW)
        return alter_put_view_default(d, item->table, item->column_id, (Str){0});
    if (table == NULL || ddl_column_by_id(table, item->column_id) == UINT32_MAX)
        return OK;
    ddl_draft_from(d, table, &draft);
    Column *column = &draft.columns.data[ddl_column_by_id(table, item->column_id)];
    column->default_sql = (Str){0};
    column->sequence = 0;
    TRY(ddl_draft_seal(d, &draft, false));
    TRY(catalog_put(d->ctx, d->catalog, &draft.table.object));
done:
    return st;
}

/* ALTER TABLE … DROP COLUMN … CASCADE. */
static Status drop_column(Ddl *d, const DefaultItem *item)
{
    const Table *table = (const Table *)catalog_by_oid(d->catalog, item->table);
    uint32_t at = table ? ddl_column_by_id(table, item->column_id) : UINT32_MAX;

    if (at == UINT32_MAX)
        return OK;
    AstAlterCommand *command = ast_new(d->scope, AST_ALTER_COMMAND, AstAlterCommand, -1);
    AstAlterTable *alter = ast_new(d->scope, AST_ALTER_TABLE, AstAlterTable, -1);
    AstNode **commands = scope_new(d->scope, AstNode *);
    command->kind = AST_ALTER_DROP_COLUMN;
    command->name = table->columns[at].name;
    command->cascade = true;
    commands[0] = &command->node;
    alter->type = AST_OBJ_TABLE;
    alter->table = ast_new(d->scope, AST_TABLE_REF, AstTableRef, -1);
    alter->table->name = (AstName){.schema = catalog_by_oid(d->catalog, table->object.schema)->name,
                                   .name = table->object.name};
    alter->commands = (AstList){.items = commands, .count = 1};
    return ddl_alter_table(d, alter);
}

/* A partition that goes because of its own key would keep its parent from dropping that column. */
static Status drop_keyed_partitions(DropSet *set)
{
    Ddl *d = set->d;
    DropSet *early = ddl_drop_new(d, true);

    for (uint32_t i = 0; i < set->items.count; i++) {
        Oid oid = set->items.data[i].object->oid;

        if (set->items.data[i].object->kind != OBJECT_TABLE ||
            !catalog_partition_key(d->catalog, d->scope, oid))
            continue;
        const Table *parent = catalog_partition_parent(d->catalog, d->scope, oid);

        if (parent && !contains(set, parent->object.oid) && !set->items.data[i].named)
            ddl_drop_add(early, catalog_by_oid(d->catalog, oid));
    }
    return early->items.count ? ddl_drop_run(early) : OK;
}

static Status drop_columns(DropSet *set)
{
    Status st = OK;
    Ddl *d = set->d;

    if (set->columns.count)
        TRY(drop_keyed_partitions(set));
    for (uint32_t i = 0; i < set->columns.count; i++) {
        const DefaultItem *item = &set->columns.data[i];

        if (contains(set, item->table))
            continue;
        if (!type_is_composite(item->table)) {
            TRY(drop_column(d, item)); /* ALTER TABLE has its own RowChange */
        } else if (catalog_by_oid(d->catalog, item->table)) {
            RowChange change = ddl_row_change_begin(d, item->table);

            TRY(ddl_drop_attribute(d, item->table, item->column_id, true));
            TRY(ddl_row_change_end(d, &change));
        }
    }
done:
    return st;
}

static Status release_casts(DropSet *set)
{
    Status st = OK;
    OidList dropped = {0};

    for (uint32_t i = 0; i < set->items.count; i++)
        array_push(set->d->scope, &dropped, set->items.data[i].object->oid);
    for (uint32_t i = 0; i < set->items.count; i++) {
        const Object *object = set->items.data[i].object;

        if (object->kind == OBJECT_CAST)
            TRY(ddl_release_cast(set->d, (const UserCast *)object, dropped));
    }
done:
    return st;
}

/* Waits for the open transactions that have begun to use it. */
static Status await_users(DropSet *set, const DropItem *item)
{
    Ddl *d = set->d;
    bool goes = item->named || item->unasked || set->cascade;

    return goes && item->object->kind != OBJECT_INDEX && !catalog_is_temp(d->catalog, item->object)
               ? ddl_lock_meaning(d, item->object->oid, true)
               : OK;
}

static Status drop_all(DropSet *set)
{
    Status st = OK;
    Ddl *d = set->d;

    /* Partitions at all levels are listed first, so that none of them counts as a dependent. */
    for (uint32_t i = 0; i < set->items.count; i++) {
        DropItem item = set->items.data[i];

        TRY(await_users(set, &item));
        if (item.object->kind == OBJECT_TABLE && (item.named || item.unasked))
            TRY(add_partitions(set, item.object->oid, NULL));
    }
    uint32_t known_count = set->items.count;
    for (uint32_t i = 0; i < set->items.count; i++) {
        if (i >= known_count)
            TRY(await_users(set, &set->items.data[i]));
        gather(set, set->items.data[i].object);
        TRY(check_owner(set, &set->items.data[i]));
        TRY(add_dependents(set, set->items.data[i].object));
        TRY(add_users(set, set->items.data[i].object));
    }
    TRY(add_all_foreign_keys(set));
    if (set->reported && !set->cascade)
        return refuse(set);
    for (uint32_t i = 0; i < set->items.count; i++)
        TRY(ddl_check_no_pending_events(d, set->items.data[i].object->oid, "DROP TABLE"));
    for (const DropItem *item = set->items.data; item && item < set->items.data + set->items.count;
         item++)
        ddl_log_drop(d, item->object, item->named, !item->named && !item->unasked);
    if (set->reported == 1)
        ddl_notice(d, "00000", "drop cascades to %s", set->last);
    else if (set->reported > 1)
        ddl_notice(d, "00000", "drop cascades to %u other objects", set->reported);
    for (uint32_t i = 0; i < set->checks.count; i++)
        TRY(ddl_remove_check(d, set->checks.data[i].table, set->checks.data[i].key));
    /* Before the columns, which would take their keys with them. */
    for (uint32_t i = 0; i < set->foreign_keys.count; i++)
        TRY(ddl_drop_foreign_key(d, set->foreign_keys.data[i].table,
                                 set->foreign_keys.data[i].key));
    TRY(drop_columns(set));
    for (uint32_t i = 0; i < set->defaults.count; i++)
        TRY(clear_default(d, &set->defaults.data[i]));
    TRY(release_casts(set));
    for (uint32_t i = set->items.count; i > 0; i--) {
        const Object *now = catalog_by_oid(d->catalog, set->items.data[i - 1].object->oid);
        if (now) /* an index may have gone with its table */
            TRY(ddl_remove(d, now));
    }
done:
    return st;
}

Status ddl_drop_run(DropSet *set)
{
    Status st = OK;
    Ddl *d = set->d;
    bool nested = d->cascading;

    /* With a subject, the set holds only dependents of a part of a table that is being altered. */
    for (uint32_t i = 0; !nested && set->subject == NULL && i < set->items.count; i++) {
        if (!set->items.data[i].unasked) /* an extension's members may have other owners */
            TRY(ddl_check_permitted(d, set->items.data[i].object));
    }
    d->cascading = true;
    st = drop_all(set);
    d->cascading = nested;
done:
    return st;
}

Status ddl_drop_index_users(Ddl *d, const Table *table, const Index *index, bool cascade)
{
    Status st = OK;
    DropSet *set = ddl_drop_new(d, cascade);

    set->subject = scope_printf(d->scope, "constraint %.*s on %s", STR_ARGS(index->object.name),
                                ddl_describe(d, &table->object));
    gather(set, &index->object);
    TRY(add_foreign_keys(set, table, (KeyFilter){index->object.oid, UINT32_MAX},
                         ddl_describe(d, &index->object)));
    TRY(add_views(set, &index->object));
    TRY(ddl_drop_run(set));
done:
    return st;
}

/* The definitions that read the subject as a field of a row. */
static Status add_attribute_users(DropSet *set, const Object *owner, uint32_t at)
{
    Status st = OK;
    AttributeChange change = attribute_change(ATTRIBUTE_DROP, owner, at);
    DefinitionOwners users = {0};

    TRY(attribute_find_users(set->d, &change, &users));
    TRY(add_owners(set, &users, set->subject));
done:
    return st;
}

Status ddl_drop_attribute_users(Ddl *d, const Object *type, uint32_t at, bool cascade)
{
    DropSet *set = ddl_drop_new(d, cascade);

    set->subject = scope_printf(d->scope, "column %.*s of composite type %s",
                                STR_ARGS(((const UserType *)type)->columns[at].name),
                                ddl_visible_name(d, type));
    Status st = add_attribute_users(set, type, at);

    return st == OK ? ddl_drop_run(set) : st;
}

Status ddl_drop_column_users(Ddl *d, const Table *table, uint32_t column_id, bool cascade)
{
    Status st = OK;
    DropSet *set = ddl_drop_new(d, cascade);
    uint32_t at = ddl_column_by_id(table, column_id);

    set->subject = scope_printf(d->scope, "column %.*s of %s", STR_ARGS(table->columns[at].name),
                                ddl_describe(d, &table->object));
    set->subject_table = table;
    set->subject_column = column_id;
    gather(set, &table->object);
    for (uint32_t i = 0; i < set->sequences.count; i++) {
        const Sequence *sequence = set->sequences.data[i];
        if (sequence->owned_by_table == table->object.oid && sequence->owned_by_column == column_id)
            add_unasked(set, &sequence->object);
    }
    for (uint32_t i = 0; i < set->views.count; i++) {
        const ViewSource *source = find_source(set->views.data[i], table->object.oid);
        for (uint32_t k = 0; source && k < source->columns_count; k++) {
            if (source->column_ids[k] == column_id && source->column_used[k])
                TRY(add_dependent(set, &set->views.data[i]->object, set->subject));
        }
    }
    TRY(add_attribute_users(set, &table->object, at));
    TRY(add_foreign_keys(set, table, (KeyFilter){0, column_id}, set->subject));
    TRY(add_class_objects(set, table->object.oid, column_id + 1, set->subject));
    TRY(ddl_drop_run(set));
done:
    return st;
}
