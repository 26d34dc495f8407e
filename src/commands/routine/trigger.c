// SPDX-License-Identifier: Apache-2.0
//
// Checks and stores trigger definitions. A trigger is a part of its table or view, so changing it
// invalidates the plans that modify that relation.
#include "exec/trigger/trigger.h"
#include "catalog/property/property.h"
#include "catalog/retention/policy.h"
#include "catalog/sync/versions.h"
#include "commands/acl/privilege.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/retention/hold_settings.h"
#include "commands/routine/routine_ddl.h"
#include "sql/stored/stored.h"

static Status check_relation(Ddl *d, const Object *relation, const AstCreateTrigger *ast)
{
    Status st = OK;
    bool is_view = relation->kind == OBJECT_VIEW;
    const char *refused = NULL;

    if (!is_view && (relation->kind != OBJECT_TABLE || ((const Table *)relation)->definition))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "relation \"%s\" cannot have triggers",
             relation->name.ptr);
    if (!is_view && (ast->type & TRIGGER_INSTEAD))
        refused = "Tables cannot have INSTEAD OF triggers.";
    else if (is_view && (ast->type & (TRIGGER_ROW | TRIGGER_INSTEAD)) == TRIGGER_ROW)
        refused = "Views cannot have row-level BEFORE or AFTER triggers.";
    else if (is_view && (ast->type & TRIGGER_TRUNCATE))
        refused = "Views cannot have TRUNCATE triggers.";
    else if (is_view && (ast->old_table.ptr || ast->new_table.ptr))
        refused = "Triggers on views cannot have transition tables.";
    if (refused) {
        st = error_raise(d->ctx, E_WRONG_OBJECT_TYPE, "\"%s\" is a %s", relation->name.ptr,
                         ddl_kind_words(relation->kind));
        error_detail(d->ctx, "%s", refused);
    }
done:
    return st;
}

static Status check_clauses(Ddl *d, const AstCreateTrigger *ast)
{
    uint32_t type = ast->type, events = type & ~(uint32_t)TRIGGER_TIMING;
    bool instead = type & TRIGGER_INSTEAD, tables = ast->old_table.ptr || ast->new_table.ptr;

    const struct {
        bool broken;
        Status status;
        const char *message;
    } rules[] = {
        {(type & TRIGGER_ROW) && (type & TRIGGER_TRUNCATE), E_FEATURE_NOT_SUPPORTED,
         "TRUNCATE FOR EACH ROW triggers are not supported"},
        {instead && !(type & TRIGGER_ROW), E_FEATURE_NOT_SUPPORTED,
         "INSTEAD OF triggers must be FOR EACH ROW"},
        {instead && ast->when, E_FEATURE_NOT_SUPPORTED,
         "INSTEAD OF triggers cannot have WHEN conditions"},
        {instead && ast->columns.count, E_FEATURE_NOT_SUPPORTED,
         "INSTEAD OF triggers cannot have column lists"},
        {tables && (type & TRIGGER_BEFORE), E_INVALID_OBJECT_DEFINITION,
         "transition table name can only be specified for an AFTER trigger"},
        {tables && (type & TRIGGER_TRUNCATE), E_FEATURE_NOT_SUPPORTED,
         "TRUNCATE triggers with transition tables are not supported"},
        {tables && (events & (events - 1)), E_FEATURE_NOT_SUPPORTED,
         "transition tables cannot be specified for triggers with more than one event"},
        {tables && ast->columns.count, E_FEATURE_NOT_SUPPORTED,
         "transition tables cannot be specified for triggers with column lists"},
        {ast->new_table.ptr && events == TRIGGER_DELETE, E_INVALID_OBJECT_DEFINITION,
         "NEW TABLE can only be specified for an INSERT or UPDATE trigger"},
        {ast->old_table.ptr && events == TRIGGER_INSERT, E_INVALID_OBJECT_DEFINITION,
         "OLD TABLE can only be specified for a DELETE or UPDATE trigger"},
        {tables && str_equal(ast->old_table, ast->new_table), E_INVALID_OBJECT_DEFINITION,
         "OLD TABLE name and NEW TABLE name cannot be the same"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rules); i++) {
        if (rules[i].broken)
            return error_raise(d->ctx, rules[i].status, "%s", rules[i].message);
    }
    return OK;
}

static void depend_on_column(Ddl *d, Trigger *trigger, const Column *column)
{
    class_depend(d->scope, &trigger->head,
                 (Dependency){.oid = trigger->head.parent, .attnum = column->id + 1});
}

static Status set_columns(Ddl *d, const Object *relation, const AstNames *names, Trigger *trigger)
{
    Status st = OK;
    RowShape shape = row_shape_of_relation(relation);
    uint32_t *ids = scope_new_array(d->scope, uint32_t, names->count + 1);

    for (uint32_t i = 0; i < names->count; i++) {
        uint32_t at = row_shape_find(&shape, names->items[i]);
        if (at == shape.count)
            FAIL(d->ctx, E_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                 names->items[i].ptr, relation->name.ptr);
        ids[i] = shape.columns[at].id;
        for (uint32_t k = 0; k < i; k++) {
            if (str_equal(names->items[k], names->items[i]))
                FAIL(d->ctx, E_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                     names->items[i].ptr);
        }
        depend_on_column(d, trigger, &shape.columns[at]);
    }
    trigger->columns = ids;
    trigger->columns_count = names->count;
done:
    return st;
}

/* Generated columns are computed after the BEFORE triggers. */
static bool reads_generated(const RowShape *shape, const VariableRef *ref)
{
    for (uint32_t i = 0; i < shape->count; i++) {
        if (shape->columns[i].generated == GENERATED_STORED &&
            (!ref->field.len || ref->field_at == i))
            return true;
    }
    return false;
}

static Status set_condition(Ddl *d, const Object *relation, const AstNode *when, Trigger *trigger)
{
    Status st = OK;
    RowShape shape = row_shape_of_relation(relation);
    BoundTrigger bound = {.trigger = trigger};

    trigger->when_sql = stored_text(d->scope, when);
    TRY(trigger_bind_condition(d->ctx, d->scope, d->bind, &bound, &trigger->when_sql));
    for (uint32_t i = 0; i < bound.refs.count; i++) {
        const VariableRef *ref = &bound.refs.data[i];
        uint32_t lacking = ref->slot == TRIGGER_NEW_ROW ? TRIGGER_DELETE : TRIGGER_INSERT;
        if (!(trigger->type & TRIGGER_ROW))
            FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
                 "statement trigger's WHEN condition cannot reference column values");
        if (trigger->type & lacking)
            FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
                 "%s trigger's WHEN condition cannot reference %s values",
                 trigger_event_name(lacking), lacking == TRIGGER_DELETE ? "NEW" : "OLD");
        if ((trigger->type & TRIGGER_BEFORE) && ref->slot == TRIGGER_NEW_ROW &&
            !trigger->inherited_from && reads_generated(&shape, ref))
            FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
                 "BEFORE trigger's WHEN condition cannot reference NEW generated columns");
        if (ref->field.len)
            depend_on_column(d, trigger, &shape.columns[ref->field_at]);
    }
    ddl_depend_on_text(d, &trigger->head, trigger->when_sql);
    if (bound.reads_settings && !trigger->inherited_from)
        TRY(hold_record_settings(d, trigger));
done:
    return st;
}

/* A partition's copy has the properties of the original. An edge lends the rights of a function's
   owner only to those who have them anyway. */
static void note_creator(Ddl *d, Trigger *trigger)
{
    const Object *original = catalog_by_oid(d->catalog, trigger->inherited_from);
    const Object *function = catalog_by_oid(d->catalog, trigger->function);
    Object *object = &trigger->head.object;

    object->properties = original ? original->properties : (Str){0};
    if (original)
        return;
    if (function && !acl_is_member(d->catalog, ddl_current_role(d)->object.oid, function->owner))
        property_set(d->scope, object, "", (Property){PROPERTY_BORROWED, "true"});
}

/* `trigger` has its function; the rest comes from the statement. */
static Status put_trigger(Ddl *d, const Object *relation, const AstCreateTrigger *ast,
                          Trigger trigger)
{
    Status st = OK;

    trigger.head = ddl_class_new_part(d, OBJECT_TRIGGER, relation, ast->name);
    trigger.constraint = ast->is_constraint ? catalog_new_oid(d->catalog) : 0;
    class_depend(d->scope, &trigger.head, (Dependency){.oid = trigger.function});
    class_depend(d->scope, &trigger.head,
                 (Dependency){.oid = trigger.referenced, .automatic = true});
    class_depend(d->scope, &trigger.head,
                 (Dependency){.oid = trigger.inherited_from, .automatic = true});
    TRY(set_columns(d, relation, &ast->columns, &trigger));
    if (ast->when)
        TRY(set_condition(d, relation, ast->when, &trigger));
    const Trigger *old =
        (const Trigger *)catalog_same_identity(d->catalog, d->scope, &trigger.head);
    if (old && ast->replace && !old->constraint &&
        (trigger.inherited_from || !old->inherited_from)) {
        trigger.head.object = old->head.object;
        ddl_permit(d, old->head.object.oid);
    }
    note_creator(d, &trigger);
    TRY(ddl_class_put(d, &trigger.head));
    OidList partitions = {0};
    if (trigger.type & TRIGGER_ROW)
        TRY(ddl_open_partitions(d, relation->oid, TABLE_SHARE_ROW_EXCLUSIVE, &partitions));
    trigger.inherited_from = trigger.head.object.oid;
    for (uint32_t i = 0; i < partitions.count; i++)
        TRY(put_trigger(d, catalog_by_oid(d->catalog, partitions.data[i]), ast, trigger));
done:
    return st;
}

Status ddl_inherit_triggers(Ddl *d, Oid parent, Oid partition)
{
    Status st = OK;
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_TRIGGER, parent);
    AstNode *ast;

    for (uint32_t i = 0; i < all.count; i++) {
        Trigger trigger = *(const Trigger *)all.data[i];
        if (!(trigger.type & TRIGGER_ROW))
            continue;
        trigger.inherited_from = trigger.head.object.oid;
        TRY(ddl_parse_definition(d, DEFINITION_TRIGGER, trigger.inherited_from, "", &ast));
        TRY(put_trigger(d, catalog_by_oid(d->catalog, partition), (const AstCreateTrigger *)ast,
                        trigger));
    }
done:
    return st;
}

Status ddl_create_trigger(Ddl *d, const AstCreateTrigger *ast)
{
    Status st = OK;
    OpenSpec spec = {.lock = TABLE_SHARE_ROW_EXCLUSIVE, .privileges = ACL_TRIGGER};
    Trigger trigger = {.type = ast->type,
                       .mode = TRIGGER_ON_ORIGIN,
                       .args = ast->args.items,
                       .args_count = ast->args.count,
                       .old_table = ast->old_table,
                       .new_table = ast->new_table,
                       .deferrable = ast->deferrable,
                       .initially_deferred = ast->initially_deferred};
    const Object *relation, *referenced = NULL;
    SupportFunction function;

    TRY(ddl_open(d, &ast->table->name, spec, &relation));
    TRY(check_relation(d, relation, ast));
    TRY(check_clauses(d, ast));
    if ((ast->type & TRIGGER_ROW) && (ast->old_table.ptr || ast->new_table.ptr) &&
        catalog_partition_key(d->catalog, d->scope, relation->oid))
        return ddl_unsupported(
            d, -1, "row triggers with transition tables on a partitioned table are", NULL);
    if ((ast->type & TRIGGER_ROW) && (ast->old_table.ptr || ast->new_table.ptr) &&
        (inheritance_links(d->catalog, d->scope, relation->oid).count ||
         catalog_partition(d->catalog, d->scope, relation->oid)))
        return ddl_unsupported(
            d, -1, "row triggers with transition tables on a partition or child table are", NULL);
    if (ast->referenced)
        TRY(ddl_open(d, &ast->referenced->name, spec, &referenced));
    TRY(ddl_find_support(d, &ast->function, &(OidList){0}, &trigger.head, &function));
    if (function.result != OID_TRIGGER)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "function %s must return type trigger",
             ddl_written_name(d, &ast->function));
    trigger.function = function.oid;
    if (function.oid == OID_FUNCTION_LEGAL_HOLD) {
        trigger.mode = TRIGGER_ALWAYS;
        TRY(ddl_open_descendants(d, relation->oid, TABLE_SHARE_ROW_EXCLUSIVE, &(OidList){0}));
    }
    trigger.referenced = referenced ? referenced->oid : 0;
    TRY(put_trigger(d, relation, ast, trigger));
done:
    return st;
}

const ClassCommands key_bypass_commands = {0};

/* PostgreSQL enforces foreign keys with system triggers, which loaders turn off this way. */
static Status bypass_foreign_keys(Ddl *d, const Table *table, bool bypass)
{
    ClassObjects markers =
        catalog_parts(d->catalog, d->scope, OBJECT_KEY_BYPASS, table->object.oid);
    bool has_keys =
        table->foreign_keys_count || partition_is_referenced(d->catalog, d->scope, table);

    if (has_keys && !ddl_current_role(d)->superuser)
        return error_raise(
            d->ctx, E_INSUFFICIENT_PRIVILEGE,
            "permission denied: only a superuser can enable or disable the foreign keys of \"%s\"",
            table->object.name.ptr);
    if (markers.count)
        return bypass ? OK : ddl_remove(d, &markers.data[0]->object);
    if (!bypass || !has_keys)
        return OK;
    ClassObject marker =
        ddl_class_new_part(d, OBJECT_KEY_BYPASS, &table->object, table->object.name);
    return ddl_class_put(d, &marker);
}

Status ddl_enable_triggers(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_TRIGGER, table);
    bool found = command->name.ptr == NULL || command->if_exists;

    if (command->kind == AST_ALTER_ALL_TRIGGERS)
        TRY(bypass_foreign_keys(d, (const Table *)catalog_by_oid(d->catalog, table),
                                command->value.ptr[0] == TRIGGER_DISABLED));
    for (uint32_t i = 0; i < all.count; i++) {
        Trigger trigger = *(const Trigger *)all.data[i];
        if (command->name.ptr && !str_equal(command->name, trigger.head.object.name))
            continue;
        if (command->if_exists && !trigger.inherited_from) /* passed on from the parent table */
            continue;
        trigger.mode = (TriggerMode)command->value.ptr[0];
        TRY(ddl_class_put(d, &trigger.head));
        found = true;
    }
    if (!found)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "trigger \"%s\" for table \"%s\" does not exist",
             command->name.ptr, catalog_by_oid(d->catalog, table)->name.ptr);
done:
    return st;
}

static Status open_truncate_triggers(Ddl *d, const ExecEnv *env, const Object *table)
{
    Status st = OK;
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_TRIGGER, table->oid);
    TriggerSet *set = scope_new(d->scope, TriggerSet);
    Triggers *opened;

    *set = (TriggerSet){
        .relation = table, .shape = row_shape_of_relation(table), .events = TRIGGER_TRUNCATE};
    catalog_pin(d->catalog, d->scope);
    for (uint32_t i = 0; i < all.count; i++) {
        BoundTrigger bound = {.trigger = (const Trigger *)all.data[i], .events = TRIGGER_TRUNCATE};
        if (!(bound.trigger->type & TRIGGER_TRUNCATE))
            continue;
        if (bound.trigger->when_sql.len)
            TRY(trigger_bind_condition(d->ctx, d->scope, d->bind, &bound, NULL));
        array_push(d->scope, &set->triggers, bound);
    }
    if (set->triggers.count)
        TRY(triggers_open(d->ctx, env, set, false, &opened));
done:
    return st;
}

Status ddl_with_truncate_triggers(Ddl *d, const OidList *tables,
                                  Status (*action)(Ddl *d, const OidList *tables,
                                                   const AstTruncate *ast),
                                  const AstTruncate *ast)
{
    Status st = OK;
    const SessionInfo *session = d->bind->session;
    ActiveStatement active = {
        .statement = &(PlannedStatement){.tables = tables->data, .tables_count = tables->count}};
    TriggerQueue queue = {.scope = d->scope};
    ExecEnv env = d->env->exec;

    env.triggers = &queue;
    session->routines->enter(session->session, &active);
    for (uint32_t i = 0; i < tables->count; i++)
        TRY(open_truncate_triggers(d, &env, catalog_by_oid(d->catalog, tables->data[i])));
    TRY(action(d, tables, ast));
    TRY(trigger_queue_run(&queue));
done:
    session->routines->leave(session->session);
    return st;
}
