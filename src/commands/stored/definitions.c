// SPDX-License-Identifier: Apache-2.0
//
// Hands each text of an object to a visitor, on a copy of the object, and puts the copies whose
// texts have changed. See definitions.h.
#include "commands/stored/definitions.h"

#include "catalog/extended/statistics_object.h"
#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "catalog/security/policy.h"
#include "catalog/types/row_type.h"
#include "commands/acl/privilege.h"
#include "commands/routine/routine_ddl.h"

typedef struct Walk {
    Ddl *d;
    DefinitionVisitor *visitor;
    bool is_edited;
    StoredReferences named; /* by the object's edited texts */
} Walk;

static bool is_wanted(const Walk *walk, Str sql)
{
    return sql.len > 0 &&
           (walk->visitor->wants == NULL || walk->visitor->wants(walk->visitor, sql));
}

static Status visit(Walk *walk, DefinitionOwner owner, StoredDefinition definition, Str *sql)
{
    Status st = OK;
    BindEnv env = *walk->d->bind;

    if (!is_wanted(walk, definition.sql))
        return OK;
    env.role = owner.object->owner;
    TRY(walk->visitor->visit(walk->visitor, &owner, &env, &definition));
    if (str_equal(*sql, definition.sql))
        return OK;
    walk->is_edited = true;
    *sql = definition.sql;
    stored_references(walk->d->scope, *sql, &walk->named);
done:
    return st;
}

static Status visit_query(Walk *walk, const Object *user, View view, Str *sql)
{
    return visit(walk, (DefinitionOwner){.object = user},
                 (StoredDefinition){.sql = *sql, .view = &view}, sql);
}

static Status visit_view(Walk *walk, const Object *object, View *view)
{
    Status st = OK;

    walk->named = (StoredReferences){0};
    for (uint32_t i = 0; i < view->depends_count; i++)
        stored_add_reference(walk->d->scope, &walk->named, view->depends[i]);
    TRY(visit_query(walk, object, *view, &view->query_sql));
    view->depends = walk->named.data;
    view->depends_count = walk->named.count;
done:
    return st;
}

static Status visit_expressions(Walk *walk, const Object *object, const Object **out)
{
    Status st = OK;
    StoredExprs list = ddl_stored_exprs(walk->d, walk->d->scope, object);
    Table *table = object->kind == OBJECT_TABLE ? (Table *)list.copy : NULL;

    for (uint32_t i = 0; i < list.count; i++) {
        StoredExpr expr = list.data[i];
        TRY(visit(walk, (DefinitionOwner){object, expr},
                  (StoredDefinition){.sql = *expr.sql, .table = expr.table, .target = expr.target},
                  expr.sql));
    }
    if (table && table->definition) {
        View *view = scope_new(walk->d->scope, View);

        *view = *table->definition;
        table->definition = view;
        TRY(visit_view(walk, object, view));
    }
    if (object->kind == OBJECT_VIEW)
        TRY(visit_view(walk, object, (View *)list.copy));
    *out = list.copy;
done:
    return st;
}

static Status visit_policy(Walk *walk, const Object *object, Policy *policy)
{
    Status st = OK;
    PolicyCondition *conditions[] = {&policy->visible, &policy->check};

    for (size_t i = 0; i < ARRAY_COUNT(conditions); i++)
        TRY(visit_query(walk, object,
                        (View){.sources = conditions[i]->sources,
                               .sources_count = conditions[i]->sources_count},
                        &conditions[i]->query_sql));
done:
    return st;
}

/* The condition is bound as a query over NEW and OLD, whose columns it names by their ids. */
static Status visit_trigger(Walk *walk, const Object *object, Trigger *trigger)
{
    Status st = OK;
    Ddl *d = walk->d;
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

    if (!is_wanted(walk, trigger->when_sql))
        return OK;
    for (uint32_t i = 0; i < row.count; i++) {
        ids[i] = row.columns[i].id;
        names[i] = str_from(scope_printf(d->scope, "#%u", ids[i]));
    }
    Str sql = str_from(scope_printf(d->scope, "%s%.*s", head, STR_ARGS(trigger->when_sql)));

    TRY(visit_query(walk, object, (View){.sources = &source, .sources_count = 1}, &sql));
    TRY(stored_parse_query(d->ctx, d->scope, sql, &query));
    trigger->when_sql = stored_text(d->scope, ((const AstSelect *)query)->where);
done:
    return st;
}

static Status visit_body(Walk *walk, const Object *object, Routine *routine)
{
    Status st = OK;
    Ddl *d = walk->d;
    BindEnv env = *d->bind;
    VariableRefs refs = {0};
    bool is_edited = false;
    AstList body;

    if (!property_is_true(object, PROPERTY_RESOLVED) || !is_wanted(walk, routine->body))
        return OK;
    Arguments args =
        routine_null_arguments(d->scope, routine_plain_call(d->catalog, d->scope, routine));

    routine_use_variables(&env, &args.variables, &refs);
    env.role = object->owner;
    TRY(routine_parse_body(d->ctx, d->scope, routine, &env.text, &body));
    for (uint32_t i = 0; i < body.count; i++) {
        StoredDefinition definition = {.sql = routine->body, .statement = body.items[i]};

        TRY(walk->visitor->visit(walk->visitor, &(DefinitionOwner){.object = object}, &env,
                                 &definition));
        body.items[i] = definition.statement;
        is_edited |= definition.is_edited;
        if (definition.is_edited)
            stored_tree_references(d->scope, definition.statement, &walk->named);
    }
    if (is_edited)
        routine->body = ddl_body_text(d->scope, routine, &body);
    walk->is_edited |= is_edited;
done:
    return st;
}

static Status visit_routine(Walk *walk, const Object *object, Routine *routine)
{
    Status st = OK;
    RoutineParam *params = scope_new_array(walk->d->scope, RoutineParam, routine->params_count + 1);

    for (uint32_t i = 0; i < routine->params_count; i++) {
        StoredDefinition definition = {.sql = routine->params[i].default_sql};

        params[i] = routine->params[i];
        if (definition.sql.len && !routine_type_is_polymorphic(params[i].type))
            definition.target = catalog_declared_type(walk->d->catalog, params[i].type).base;
        TRY(visit(walk, (DefinitionOwner){.object = object}, definition, &params[i].default_sql));
    }
    routine->params = params;
    TRY(visit_body(walk, object, routine));
done:
    return st;
}

static Status visit_partition_key(Walk *walk, const Object *object, PartitionKey *key)
{
    Status st = OK;
    Ddl *d = walk->d;
    PartitionColumn *columns = scope_new_array(d->scope, PartitionColumn, key->columns_count);
    const Table *table = (const Table *)catalog_by_oid(d->catalog, key->head.parent);

    key->columns = memcpy(columns, key->columns, key->columns_count * sizeof *columns);
    for (uint32_t i = 0; i < key->columns_count; i++)
        TRY(visit(walk, (DefinitionOwner){.object = object},
                  (StoredDefinition){.sql = columns[i].sql, .table = table}, &columns[i].sql));
done:
    return st;
}

static Status visit_statistics(Walk *walk, const Object *object, StatisticsObject *self)
{
    Status st = OK;
    Ddl *d = walk->d;
    StatisticsExprs exprs = statistics_object_exprs(object);
    const Table *table = (const Table *)catalog_by_oid(d->catalog, statistics_object_table(self));

    for (uint32_t i = 0; i < exprs.count; i++)
        TRY(visit(walk, (DefinitionOwner){.object = object},
                  (StoredDefinition){.sql = exprs.texts[i], .table = table}, &exprs.texts[i]));
    statistics_object_set_exprs(d->scope, &self->head.object, &exprs);
done:
    return st;
}

static void depend_on_named(Walk *walk, ClassObject *object)
{
    for (uint32_t i = 0; i < walk->named.count; i++) {
        Oid oid = walk->named.data[i];

        if (oid != object->object.oid && catalog_by_oid(walk->d->catalog, oid))
            class_depend(walk->d->scope, object, (Dependency){.oid = oid});
    }
}

/* *out is a copy of the object with its new texts, or NULL if they stay. */
static Status visit_object(Walk *walk, const Object *object, const Object **out)
{
    Status st = OK;
    Scope *scope = walk->d->scope;

    *out = NULL;
    walk->is_edited = false;
    walk->named = (StoredReferences){0};
    if (object == NULL)
        return OK;
    if (!object_class(object->kind)) {
        TRY(visit_expressions(walk, object, out));
    } else {
        ClassObject *copy = class_copy(scope, object);

        if (object->kind == OBJECT_ROW_POLICY)
            TRY(visit_policy(walk, object, (Policy *)copy));
        else if (object->kind == OBJECT_TRIGGER)
            TRY(visit_trigger(walk, object, (Trigger *)copy));
        else if (object->kind == OBJECT_ROUTINE)
            TRY(visit_routine(walk, object, (Routine *)copy));
        else if (object->kind == OBJECT_PARTITION_KEY)
            TRY(visit_partition_key(walk, object, (PartitionKey *)copy));
        else if (object->kind == OBJECT_STATISTICS)
            TRY(visit_statistics(walk, object, (StatisticsObject *)copy));
        depend_on_named(walk, copy);
        *out = &copy->object;
    }
    if (!walk->is_edited)
        *out = NULL;
done:
    return st;
}

typedef struct Collector {
    Scope *scope;
    OidList oids;
} Collector;

static bool collect(void *arg, const Object *object)
{
    Collector *collector = arg;

    array_push(collector->scope, &collector->oids, object->oid);
    return true;
}

static const ObjectKind owner_kinds[] = {OBJECT_TYPE,    OBJECT_TABLE,         OBJECT_INDEX,
                                         OBJECT_VIEW,    OBJECT_ROW_POLICY,    OBJECT_TRIGGER,
                                         OBJECT_ROUTINE, OBJECT_PARTITION_KEY, OBJECT_STATISTICS};

OidList ddl_definition_owners(Ddl *d)
{
    Collector collector = {.scope = d->scope};

    catalog_pin(d->catalog, d->scope);
    for (size_t i = 0; i < ARRAY_COUNT(owner_kinds); i++)
        catalog_each(d->catalog, owner_kinds[i], collect, &collector);
    return collector.oids;
}

OidList ddl_definition_owners_among(Ddl *d, const ObjectList *objects)
{
    Collector collector = {.scope = d->scope};

    catalog_pin(d->catalog, d->scope);
    for (size_t i = 0; i < ARRAY_COUNT(owner_kinds); i++)
        object_list_each(objects, owner_kinds[i], collect, &collector);
    return collector.oids;
}

bool ddl_may_own_definitions(const Object *object)
{
    for (size_t i = 0; i < ARRAY_COUNT(owner_kinds); i++) {
        if (object->kind == owner_kinds[i])
            return true;
    }
    return false;
}

Status ddl_visit_definitions_of(DefinitionVisitor *visitor, const Object *object)
{
    Walk walk = {.d = visitor->d, .visitor = visitor};
    const Object *edited;

    return visit_object(&walk, object, &edited);
}

Status ddl_visit_definitions(DefinitionVisitor *visitor, const OidList *owners)
{
    Status st = OK;

    for (uint32_t i = 0; i < owners->count; i++)
        TRY(ddl_visit_definitions_of(visitor,
                                     catalog_by_oid(visitor->d->catalog, owners->data[i])));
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

/* Nothing is put before all is bound: a new text may not bind until the statement has finished. */
Status ddl_edit_definitions(DefinitionVisitor *visitor, const OidList *owners)
{
    Status st = OK;
    Ddl *d = visitor->d;
    Walk walk = {.d = d, .visitor = visitor};
    ARRAY(const Object *) all = {0};
    const Object *edited;

    for (uint32_t i = 0; i < owners->count; i++) {
        TRY(visit_object(&walk, catalog_by_oid(d->catalog, owners->data[i]), &edited));
        if (edited == NULL)
            continue;
        ddl_permit(d, lock_target(edited));
        ddl_permit(d, edited->oid);
        TRY(ddl_lock(d, lock_target(edited), TABLE_ACCESS_EXCLUSIVE));
        TRY(visit_object(&walk, catalog_by_oid(d->catalog, owners->data[i]), &edited));
        if (edited)
            array_push(d->scope, &all, edited);
    }
    TRY(put_all(d, all.data, all.count));
done:
    return st;
}
