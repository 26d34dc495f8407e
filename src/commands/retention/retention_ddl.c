// SPDX-License-Identifier: Apache-2.0
//
// A hold's trigger protects rows from DML. The guard here protects the trigger, and the rows from
// DDL. See retention_ddl.h.
#include "commands/retention/retention_ddl.h"

#include "catalog/partition/inheritance.h"
#include "catalog/table_layout.h"
#include "catalog/types/row_type.h"
#include "commands/acl/privilege.h"
#include "commands/retention/hold_code.h"
#include "commands/stored/stored.h"
#include "sql/bind/routine/routine.h"
#include "sql/ident.h"
#include "sql/stored/stored.h"
#include "types/datetime.h"

// --- policies -----------------------------------------------------------------------------------

static Status store_column(Ddl *d, const TableDraft *draft, Str *value)
{
    Str rest = *value, name = {0};
    uint32_t at = ident_next(d->scope, &rest, &name) && str_trim(rest).len == 0
                      ? ddl_column_at(draft->columns.data, draft->columns.count, name)
                      : UINT32_MAX;

    if (at == UINT32_MAX)
        return error_raise(d->ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" does not exist",
                           STR_ARGS(*value));
    *value = str_from(scope_printf(d->scope, "%u", draft->columns.data[at].id));
    return OK;
}

/* In one style, so that it means the same under any IntervalStyle. */
static Status store_interval(Ddl *d, Str *value)
{
    Status st = OK;
    StrBuf text = {0};
    Interval after;

    TRY(interval_parse(d->ctx, *value, -1, d->bind->io, &after));
    if (after.months < 0 || after.days < 0 || after.us < 0)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "parameter \"expire_after\" must not be negative");
    interval_print(&text, after, NULL);
    *value = str_copy(d->scope, strbuf_str(&text));
done:
    strbuf_free(&text);
    return st;
}

static Status check_count(Ddl *d, Str value)
{
    Str rest = value;
    uint32_t count;

    return table_layout_next_id(&rest, &count) && rest.len == 0
               ? OK
               : error_raise(d->ctx, E_INVALID_PARAMETER_VALUE,
                             "parameter \"" RETENTION_AWAITS "\" must be an integer");
}

Status retention_stored_value(Ddl *d, const TableDraft *draft, Str name, Str *value)
{
    return str_is(name, "expire_column")    ? store_column(d, draft, value)
           : str_is(name, "expire_after")   ? store_interval(d, value)
           : str_is(name, RETENTION_AWAITS) ? check_count(d, *value)
                                            : OK;
}

static Status check_policy(Ddl *d, const Table *table)
{
    TableLayout layout = table_layout(table->options);
    const Column *column = retention_policy(table).column;

    if (layout.expire_column.len == 0 && layout.expire_after.len == 0)
        return OK;
    if (layout.expire_column.len == 0 || layout.expire_after.len == 0)
        return error_raise(d->ctx, E_INVALID_PARAMETER_VALUE,
                           "parameters \"expire_column\" and \"expire_after\" need each other");
    if (table->definition || catalog_is_temp(d->catalog, &table->object))
        return error_raise(d->ctx, E_WRONG_OBJECT_TYPE,
                           "only a permanent table can have a retention policy");
    if (!column) {
        error_raise(d->ctx, E_DEPENDENT_OBJECTS,
                    "the retention policy of table \"%s\" needs its column",
                    table->object.name.ptr);
        error_hint(d->ctx, "Reset expire_column and expire_after first.");
        return E_DEPENDENT_OBJECTS;
    }
    Oid type = column->type.oid;
    return type == OID_DATE || type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ
               ? OK
               : error_raise(d->ctx, E_DATATYPE_MISMATCH,
                             "column \"%s\" of a retention policy must be a date or a timestamp",
                             column->name.ptr);
}

// --- holds --------------------------------------------------------------------------------------

static Status refuse(Ddl *d, const Trigger *hold)
{
    const Object *table = catalog_by_oid(d->catalog, hold->head.parent);

    error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "table \"%s\" is under legal hold \"%s\"",
                table ? table->name.ptr : "", hold->head.object.name.ptr);
    error_hint(d->ctx, "A superuser releases a hold with DROP TRIGGER.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

static Status check_hold(Ddl *d, const Trigger *hold, const Trigger *after)
{
    bool releases = !after && ast_is(d->statement, AST_DROP) &&
                    ((const AstDrop *)d->statement)->type == AST_OBJ_TRIGGER;

    if (releases && !ddl_current_role(d)->superuser)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                           "must be superuser to release legal hold \"%s\"",
                           hold->head.object.name.ptr);
    return releases || (after && after->mode == TRIGGER_ALWAYS &&
                        !ast_is(d->statement, AST_CREATE_TRIGGER))
               ? OK
               : refuse(d, hold);
}

static bool changes_values(const AstNode *statement)
{
    const AstAlterTable *alter = (const AstAlterTable *)statement;

    for (uint32_t i = 0; ast_is(statement, AST_ALTER_TABLE) && i < alter->commands.count; i++) {
        if (((const AstAlterCommand *)alter->commands.items[i])->kind == AST_ALTER_COLUMN_TYPE)
            return true;
    }
    return ast_is(statement, AST_TRUNCATE);
}

static Status check_held_table(Ddl *d, const Table *before, const Table *after)
{
    bool loses = !after || after->columns_count < before->columns_count ||
                 (after->relation_id != before->relation_id && changes_values(d->statement));
    ClassObjects holds =
        loses ? retention_holds(d->catalog, d->scope, before->object.oid) : (ClassObjects){0};

    return holds.count ? refuse(d, (const Trigger *)holds.data[0]) : OK;
}

/* Looks for a hold that needs an object to stay as it is. */
typedef struct HoldSearch {
    Ddl *d;
    Oid type;            /* of values in the held table; 0: none */
    Oid needed;          /* a type that the hold's condition names; 0: none */
    Oid routine;         /* that the condition may call; 0: none */
    const Object *named; /* whose name that code may use; may be NULL */

    Oid shape;          /* a type whose values the condition reads whole; 0: none */
    bool searches_text; /* as the condition may */
    Oid database;
    const Trigger *found;
} HoldSearch;

static bool family_stores_type(Ddl *d, Oid table, Oid type)
{
    Tables family =
        inheritance_family(d->catalog, d->scope, (const Table *)catalog_by_oid(d->catalog, table));

    for (uint32_t i = 0; i < family.count; i++) {
        if (catalog_type_contains(d->catalog, catalog_object_type(&family.data[i]->object), type))
            return true;
    }
    return false;
}

static bool find_hold(void *arg, const Object *object)
{
    HoldSearch *search = arg;
    const Trigger *hold = (const Trigger *)object;

    if (!object_is_legal_hold(object) || object->database != search->database)
        return true;
    if (search->type && family_stores_type(search->d, hold->head.parent, search->type))
        search->found = hold;
    if (search->shape && hold_reads_type(search->d, hold, search->shape))
        search->found = hold;
    for (uint32_t i = 0; search->needed && i < hold->head.depends_count; i++) {
        if (hold->head.depends[i].oid == search->needed)
            search->found = hold;
    }
    if ((search->searches_text && hold_may_search_text(search->d, hold)) ||
        (search->routine && hold_may_call(search->d, hold, search->routine)) ||
        (search->named && hold_may_name(search->d, hold, search->named)))
        search->found = hold;
    return search->found == NULL;
}

static bool renames_label(const UserType *before, const UserType *after)
{
    for (uint32_t i = 0; i < before->labels_count; i++) {
        for (uint32_t k = 0; k < after->labels_count; k++) {
            if (before->labels[i].oid == after->labels[k].oid &&
                !str_equal(before->labels[i].name, after->labels[k].name))
                return true;
        }
    }
    return false;
}

/* Whether stored values of the object's type lose a field or read differently. */
static bool changes_type(const Object *before, const Object *after)
{
    if (before->kind == OBJECT_TABLE)
        return ((const Table *)after)->columns_count < ((const Table *)before)->columns_count;
    if (before->kind != OBJECT_TYPE)
        return false;
    const UserType *old = (const UserType *)before, *new = (const UserType *)after;
    return new->columns_count < old->columns_count ||
           (new->labels_count == old->labels_count &&renames_label(old, new));
}

static bool has_other_names(const Column *old, uint32_t old_count, const Column *new,
                            uint32_t new_count)
{
    bool differs = old_count != new_count;

    for (uint32_t i = 0; !differs && i < old_count; i++)
        differs = !str_equal(old[i].name, new[i].name);
    return differs;
}

static bool changes_fields(const Object *before, const Object *after)
{
    const Table *old = (const Table *)before, *new = (const Table *)after;
    const UserType *old_type = (const UserType *)before, *new_type = (const UserType *)after;

    if (before->kind == OBJECT_TABLE)
        return has_other_names(old->columns, old->columns_count, new->columns, new->columns_count);
    return before->kind == OBJECT_TYPE &&
           has_other_names(old_type->columns, old_type->columns_count, new_type->columns,
                           new_type->columns_count);
}

static bool changes_result(const Routine *before, const Routine *after)
{
    bool changes = !str_equal(before->body, after->body) || before->language != after->language ||
                   before->strict != after->strict ||
                   before->security_definer != after->security_definer ||
                   before->settings_count != after->settings_count ||
                   before->params_count != after->params_count ||
                   before->body_path_count != after->body_path_count;

    for (uint32_t i = 0; !changes && i < before->settings_count; i++)
        changes = !str_equal(before->settings[i].name, after->settings[i].name) ||
                  !str_equal(before->settings[i].value, after->settings[i].value);
    for (uint32_t i = 0; !changes && i < before->body_path_count; i++)
        changes = before->body_path[i] != after->body_path[i];
    for (uint32_t i = 0; !changes && i < before->params_count; i++)
        changes = !str_equal(before->params[i].default_sql, after->params[i].default_sql);
    return changes;
}

/* An object that gets or loses a name may take another's place in a body, or leave it its own. */
static Status check_names(Ddl *d, const Object *before, const Object *after)
{
    ObjectKind kind = (after ? after : before)->kind;
    HoldSearch search = {.d = d, .database = (after ? after : before)->database};

    if (kind != OBJECT_ROUTINE && kind != OBJECT_OPERATOR && kind != OBJECT_TYPE &&
        kind != OBJECT_SCHEMA && kind != OBJECT_COLLATION)
        return OK;
    if (before && after && str_equal(before->name, after->name) && before->schema == after->schema)
        return OK;
    for (int i = 0; i < 2 && !search.found; i++) {
        search.named = i == 0 ? before : after;
        if (search.named)
            catalog_each(d->catalog, OBJECT_TRIGGER, find_hold, &search);
    }
    return search.found ? refuse(d, search.found) : OK;
}

static Status check_no_holds(Ddl *d, Oid table)
{
    Status st = OK;
    ClassObjects holds = retention_holds(d->catalog, d->scope, table);
    ClassObjects partitions = catalog_all_partitions(d->catalog, d->scope, table);

    if (holds.count)
        return refuse(d, (const Trigger *)holds.data[0]);
    for (uint32_t i = 0; i < partitions.count; i++)
        TRY(check_no_holds(d, ((const Partition *)partitions.data[i])->table));
done:
    return st;
}

/* DETACH CONCURRENTLY hides the rows in its first transaction, so that one must fail. */
static Status check_detach(Ddl *d, const Partition *before, const Partition *after)
{
    return !partition_is_pending(before) && (!after || partition_is_pending(after))
               ? check_no_holds(d, before->table)
               : OK;
}

/* NO INHERIT, or dropping the child, would take rows out of the parent's holds. */
static Status check_unlink(Ddl *d, const ChildTable *link)
{
    ClassObjects holds = retention_holds(d->catalog, d->scope, link->head.parent);
    const Object *child = catalog_by_oid(d->catalog, link->table);

    return holds.count && child && !catalog_is_temp(d->catalog, child)
               ? refuse(d, (const Trigger *)holds.data[0])
               : OK;
}

/* Held values also depend on their types, and the choice of rows on the condition's code. */
static Status check_needed_by_hold(Ddl *d, const Object *before, const Object *after)
{
    const Object *any = after ? after : before;
    const UserCast *cast = (const UserCast *)any;
    HoldSearch search = {.d = d};

    if (any->kind == OBJECT_CAST && type_is_user(cast->source))
        search = (HoldSearch){d, .needed = cast->source, .shape = cast->source};
    else if (any->kind == OBJECT_CAST)
        search.needed = cast->target;
    else if (any->kind == OBJECT_ROUTINE && before && after &&
             changes_result((const Routine *)before, (const Routine *)after))
        search.routine = after->oid;
    else if (any->kind == OBJECT_SEARCH_CONFIG || any->kind == OBJECT_DICTIONARY)
        search.searches_text =
            before || catalog_named(d->catalog, d->scope, any->kind, any->name).count;
    else if (before && after && changes_type(before, after))
        search = (HoldSearch){d, .type = catalog_object_type(before), .needed = before->oid};
    else if (before && after && changes_fields(before, after))
        search.shape = catalog_object_type(before);
    else
        return OK;
    search.database = any->database;
    catalog_each(d->catalog, OBJECT_TRIGGER, find_hold, &search);
    return search.found ? refuse(d, search.found) : OK;
}

Status ddl_guard_retention(Ddl *d, const Object *before, const Object *after)
{
    Status st = OK;
    const uint32_t needed = TRIGGER_ROW | TRIGGER_BEFORE | TRIGGER_DELETE;

    if (before && object_is_legal_hold(before))
        TRY(check_hold(d, (const Trigger *)before, (const Trigger *)after));
    if (after && object_is_legal_hold(after) && (((const Trigger *)after)->type & needed) != needed)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "a legal hold must be a BEFORE DELETE trigger FOR EACH ROW");
    if (before && before->kind == OBJECT_TABLE)
        TRY(check_held_table(d, (const Table *)before, (const Table *)after));
    if (before && before->kind == OBJECT_PARTITION)
        TRY(check_detach(d, (const Partition *)before, (const Partition *)after));
    if (before && !after && before->kind == OBJECT_CHILD_TABLE)
        TRY(check_unlink(d, (const ChildTable *)before));
    if ((before || after) &&
        !ast_is(d->statement, AST_CREATE_DATABASE)) { /* a copy changes nothing */
        TRY(check_names(d, before, after));
        TRY(check_needed_by_hold(d, before, after));
    }
    if (after && after->kind == OBJECT_TABLE)
        TRY(check_policy(d, (const Table *)after));
done:
    return st;
}

Status ddl_hold_condition(Ctx *ctx, Scope *scope, BindEnv *env, const Trigger *hold, Oid table,
                          Str *out)
{
    Status st = OK;
    BoundTrigger bound = {.trigger = hold};
    AstNode *when;

    TRY(trigger_bind_condition(ctx, scope, env, &bound, NULL));
    if (bound.reads_settings || table != hold->head.parent) {
        *out = str_from(
            scope_printf(scope, "pg_catalog.dbaspot_is_held('%u', old.*)", hold->head.object.oid));
        return OK;
    }
    TRY(trigger_named_condition(ctx, scope, env->catalog, hold, &when));
    env = ddl_display_env(scope, env);
    ddl_display_tree(env, scope, &when);
    *out = trigger_show_condition(scope, env, hold, stored_text(scope, when), false);
done:
    return st;
}
