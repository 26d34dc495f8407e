// SPDX-License-Identifier: Apache-2.0
//
// Finds and rewrites the definitions that use an attribute; see attribute_users.h. No dependency on
// an attribute is stored, so the definitions are bound again. For most tables that is needless, as
// nothing holds values of their row type.
#include "commands/types/attribute_users.h"

#include "catalog/extended/statistics_object.h"
#include "catalog/partition/partition.h"
#include "catalog/routine/routine.h"
#include "catalog/security/policy.h"
#include "catalog/types/row_type.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/routine/routine_ddl.h"
#include "types/numeric.h"

typedef struct Search {
    Ddl *d;
    const AttributeChange *change;
    bool has_values; /* some column, attribute, domain or routine has the type */
    OidList objects;
    AttributeUsers *users; /* may be NULL */
    bool is_edited;
} Search;

AttributeChange attribute_change(AttributeAction action, const Object *owner, uint32_t at)
{
    return (AttributeChange){.action = action, .type = catalog_object_type(owner), .at = at};
}

static bool holds_type(const Search *search, Oid type)
{
    return type >= OID_ROW_TYPE_MIN &&
           catalog_type_contains(search->d->catalog, type, search->change->type);
}

static bool collect(void *arg, const Object *object)
{
    Search *search = arg;
    Oid own = catalog_object_type(object);

    search->has_values |= own != search->change->type && holds_type(search, own);
    if (object->kind == OBJECT_TYPE)
        search->has_values |= holds_type(search, ((const UserType *)object)->base.oid);
    if (object->kind == OBJECT_ROUTINE) {
        const Routine *routine = (const Routine *)object;

        search->has_values |= holds_type(search, routine->result);
        for (uint32_t i = 0; i < routine->params_count; i++)
            search->has_values |= holds_type(search, routine->params[i].type);
    }
    array_push(search->d->scope, &search->objects, object->oid);
    return true;
}

/* Without stored values, one can only come from a cast to the type or from a whole-row reference.
 */
static bool may_use(const Search *search, Str sql)
{
    const Object *owner = catalog_type_object(search->d->catalog, search->change->type);
    char digits[20];

    return sql.len > 0 &&
           (search->has_values ||
            memmem(sql.ptr, sql.len, digits, int64_format(digits, owner->oid)) ||
            (search->change->action != ATTRIBUTE_ADD && memmem(sql.ptr, sql.len, ").", 2)));
}

/* A definition that no longer binds was broken before, and stays as it is. */
static Status follow(Search *search, AttributeUser user, StoredDefinition definition, Str *sql)
{
    Ddl *d = search->d;
    BindEnv env = *d->bind;
    bool is_used;

    if (!may_use(search, definition.sql))
        return OK;
    env.role = user.object->owner;
    /* ALTER TABLE validates only the checks of the table that it changes. */
    bool of_other_table = user.object->kind == OBJECT_TABLE && definition.table &&
                          catalog_object_type(user.object) != search->change->type;

    definition.places_rows = of_other_table || user.object->kind == OBJECT_INDEX ||
                             user.object->kind == OBJECT_PARTITION_KEY;
    if (stored_follow_attribute(d->ctx, d->scope, &env, search->change, &definition, &is_used) !=
        OK) {
        error_clear(d->ctx);
        return ctx_check_cancel(d->ctx);
    }
    if (is_used && search->users)
        array_push(d->scope, search->users, user);
    search->is_edited |= !str_equal(*sql, definition.sql);
    *sql = definition.sql;
    return OK;
}

static Status follow_query(Search *search, const Object *user, View view, Str *sql)
{
    return follow(search, (AttributeUser){.object = user},
                  (StoredDefinition){.sql = *sql, .view = &view}, sql);
}

static Status follow_expressions(Search *search, const Object *object, const Object **out)
{
    Status st = OK;
    StoredExprs list = ddl_stored_exprs(search->d, search->d->scope, object);
    Table *table = object->kind == OBJECT_TABLE ? (Table *)list.copy : NULL;

    for (uint32_t i = 0; i < list.count; i++) {
        StoredExpr expr = list.data[i];
        TRY(follow(search, (AttributeUser){object, expr},
                   (StoredDefinition){.sql = *expr.sql, .table = expr.table, .target = expr.target},
                   expr.sql));
    }
    if (table && table->definition) {
        View *view = scope_new(search->d->scope, View);

        *view = *table->definition;
        table->definition = view;
        TRY(follow_query(search, object, *view, &view->query_sql));
    }
    *out = list.copy;
done:
    return st;
}

static Status follow_policy(Search *search, const Object *object, Policy *policy)
{
    Status st = OK;
    PolicyCondition *conditions[] = {&policy->visible, &policy->check};

    for (size_t i = 0; i < ARRAY_COUNT(conditions); i++)
        TRY(follow_query(search, object,
                         (View){.sources = conditions[i]->sources,
                                .sources_count = conditions[i]->sources_count},
                         &conditions[i]->query_sql));
done:
    return st;
}

/* The condition is bound as a query over NEW and OLD, whose columns it names by their ids. */
static Status follow_trigger(Search *search, const Object *object, Trigger *trigger)
{
    Status st = OK;
    Ddl *d = search->d;
    const char *head = "SELECT FROM t AS new, t AS old WHERE ";
    RowType row = catalog_row_type(d->catalog, type_of_relation(trigger->head.parent));
    uint32_t *ids = scope_new_array(d->scope, uint32_t, row.count + 1);
    Str *names = scope_new_array(d->scope, Str, row.count + 1);
    ViewSource source = {.name = STR("t"),
                         .oid = trigger->head.parent,
                         .columns_count = row.count,
                         .column_ids = ids,
                         .column_names = names};
    AstNode *query;

    if (!may_use(search, trigger->when_sql))
        return OK;
    for (uint32_t i = 0; i < row.count; i++) {
        ids[i] = row.columns[i].id;
        names[i] = str_from(scope_printf(d->scope, "#%u", ids[i]));
    }
    Str sql = str_from(scope_printf(d->scope, "%s%.*s", head, STR_ARGS(trigger->when_sql)));

    TRY(follow_query(search, object, (View){.sources = &source, .sources_count = 1}, &sql));
    TRY(stored_parse_query(d->ctx, d->scope, sql, &query));
    trigger->when_sql = stored_text(d->scope, ((const AstSelect *)query)->where);
done:
    return st;
}

/* Renamed attributes are followed in standard_body.c. */
static Status follow_routine(Search *search, Routine *routine)
{
    AttributeAction action = search->change->action;
    Str before = routine->body;

    if ((action != ATTRIBUTE_ADD && action != ATTRIBUTE_DROP) || !may_use(search, before))
        return OK;
    if (ddl_body_follow_attribute(search->d, search->change, routine) != OK) {
        error_clear(search->d->ctx);
        return ctx_check_cancel(search->d->ctx);
    }
    search->is_edited = !str_equal(before, routine->body);
    return OK;
}

static Status follow_partition_key(Search *search, const Object *object, PartitionKey *key)
{
    Status st = OK;
    Ddl *d = search->d;
    PartitionColumn *columns = scope_new_array(d->scope, PartitionColumn, key->columns_count);
    const Table *table = (const Table *)catalog_by_oid(d->catalog, key->head.parent);

    key->columns = memcpy(columns, key->columns, key->columns_count * sizeof *columns);
    for (uint32_t i = 0; i < key->columns_count; i++)
        TRY(follow(search, (AttributeUser){.object = object},
                   (StoredDefinition){.sql = columns[i].sql, .table = table}, &columns[i].sql));
done:
    return st;
}

static Status follow_statistics(Search *search, const Object *object, StatisticsObject *self)
{
    Status st = OK;
    Ddl *d = search->d;
    StatisticsExprs exprs = statistics_object_exprs(object);
    const Table *table = (const Table *)catalog_by_oid(d->catalog, statistics_object_table(self));

    for (uint32_t i = 0; i < exprs.count; i++)
        TRY(follow(search, (AttributeUser){.object = object},
                   (StoredDefinition){.sql = exprs.texts[i], .table = table}, &exprs.texts[i]));
    statistics_object_set_exprs(d->scope, &self->head.object, &exprs);
done:
    return st;
}

/* *out is a copy of the object with its new texts, or NULL if they stay. */
static Status follow_object(Search *search, Oid oid, const Object **out)
{
    Status st = OK;
    Scope *scope = search->d->scope;
    const Object *object = catalog_by_oid(search->d->catalog, oid);

    *out = NULL;
    search->is_edited = false;
    if (object == NULL)
        return OK;
    if (object->kind == OBJECT_VIEW) {
        View *view = scope_new(scope, View);

        *view = *(const View *)object;
        TRY(follow_query(search, object, *view, &view->query_sql));
        *out = &view->object;
    } else if (!object_class(object->kind)) {
        TRY(follow_expressions(search, object, out));
    } else {
        ClassObject *copy = class_copy(scope, object);

        if (object->kind == OBJECT_ROW_POLICY)
            TRY(follow_policy(search, object, (Policy *)copy));
        else if (object->kind == OBJECT_TRIGGER)
            TRY(follow_trigger(search, object, (Trigger *)copy));
        else if (object->kind == OBJECT_ROUTINE)
            TRY(follow_routine(search, (Routine *)copy));
        else if (object->kind == OBJECT_PARTITION_KEY)
            TRY(follow_partition_key(search, object, (PartitionKey *)copy));
        else if (object->kind == OBJECT_STATISTICS)
            TRY(follow_statistics(search, object, (StatisticsObject *)copy));
        *out = &copy->object;
    }
    if (!search->is_edited)
        *out = NULL;
done:
    return st;
}

static void gather(Search *search)
{
    static const ObjectKind kinds[] = {OBJECT_TYPE,    OBJECT_TABLE,         OBJECT_INDEX,
                                       OBJECT_VIEW,    OBJECT_ROW_POLICY,    OBJECT_TRIGGER,
                                       OBJECT_ROUTINE, OBJECT_PARTITION_KEY, OBJECT_STATISTICS};

    catalog_pin(search->d->catalog, search->d->scope);
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        catalog_each(search->d->catalog, kinds[i], collect, search);
}

Status attribute_find_users(Ddl *d, const AttributeChange *change, AttributeUsers *out)
{
    Status st = OK;
    Search search = {.d = d, .change = change, .users = out};
    const Object *edited;

    gather(&search);
    for (uint32_t i = 0; i < search.objects.count; i++)
        TRY(follow_object(&search, search.objects.data[i], &edited));
done:
    return st;
}

Status attribute_check_retype(Ddl *d, const Object *owner, uint32_t at)
{
    Status st = OK;
    AttributeChange change = attribute_change(ATTRIBUTE_RETYPE, owner, at);
    AttributeUsers users = {0};

    TRY(attribute_find_users(d, &change, &users));
    if (users.count)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot alter type of a column used by %s",
             ddl_describe(d, users.data[0].object));
done:
    return st;
}

/* The table or type whose lock protects the object. */
static Oid lock_target(const Object *object)
{
    if (object->kind == OBJECT_INDEX)
        return ((const Index *)object)->table;
    Oid parent = object_class(object->kind) ? ((const ClassObject *)object)->parent : 0;

    return parent ? parent : object->oid;
}

/* A table holds copies of its indexes, so the indexes are put last. */
static Status put_all(Ddl *d, const Object *const *objects, uint32_t count)
{
    Status st = OK;

    for (int pass = 0; pass < 2; pass++) {
        for (uint32_t i = 0; i < count; i++) {
            if (!object_class(objects[i]->kind) && (objects[i]->kind == OBJECT_INDEX) == pass)
                TRY(catalog_put(d->ctx, d->catalog, objects[i]));
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (object_class(objects[i]->kind))
            TRY(ddl_class_put(d, (const ClassObject *)objects[i]));
    }
done:
    return st;
}

/* Nothing is put before all is bound: a new text does not bind until the type has changed. */
Status attribute_update_users(Ddl *d, const AttributeChange *change)
{
    Status st = OK;
    Search search = {.d = d, .change = change};
    ARRAY(const Object *) all = {0};
    const Object *edited;

    gather(&search);
    for (uint32_t i = 0; i < search.objects.count; i++) {
        TRY(follow_object(&search, search.objects.data[i], &edited));
        if (edited == NULL)
            continue;
        ddl_permit(d, lock_target(edited)); /* the meaning stays the same, whoever owns it */
        ddl_permit(d, edited->oid);
        TRY(ddl_lock(d, lock_target(edited), TABLE_ACCESS_EXCLUSIVE));
        TRY(follow_object(&search, search.objects.data[i], &edited));
        if (edited)
            array_push(d->scope, &all, edited);
    }
    TRY(put_all(d, all.data, all.count));
done:
    return st;
}
