// SPDX-License-Identifier: Apache-2.0
//
// ALTER TABLE in a family of inheriting tables. A child keeps what a parent provides. Additions
// merge with what a child has, and removals spare what it declares itself or also has from another
// parent; both go down one level at a time. See inheritance_ddl.h.
#include "commands/partition/inheritance_ddl.h"

#include "commands/constraint/not_null_ddl.h"
#include "commands/constraint/not_null_family.h"
#include "commands/table/alter_int.h"
#include "commands/table/sharding.h"

#define LEVELS_MAX 1000

typedef struct Descent {
    Ddl *d;
    const AstAlterCommand *command;
    AlterAction action;
    bool only;
    uint32_t level;
} Descent;

bool ddl_is_in_family(Ddl *d, Oid table)
{
    return inheritance_has_children(d->catalog, d->scope, table) ||
           inheritance_links(d->catalog, d->scope, table).count > 0;
}

static Status refuse(Ddl *d, const char *format, Str name)
{
    return error_raise(d->ctx, E_INVALID_TABLE_DEFINITION, "%s \"%.*s\"", format, STR_ARGS(name));
}

static Status refuse_only(const Descent *s, Oid table, const char *change)
{
    if (!s->only || !inheritance_has_children(s->d->catalog, s->d->scope, table))
        return OK;
    return error_raise(s->d->ctx, E_INVALID_TABLE_DEFINITION, "%s child tables too", change);
}

/* Steps down a level. `s` is the caller's copy. */
static Status descend(Descent *s, Oid table, OidList *out)
{
    if (++s->level > LEVELS_MAX)
        return error_raise(s->d->ctx, E_STATEMENT_TOO_COMPLEX,
                           "inheritance is nested more than %d levels deep", LEVELS_MAX);
    return ddl_open_children(s->d, table, TABLE_ACCESS_EXCLUSIVE, out);
}

static uint32_t providers(Ddl *d, Oid table, bool of_column, Str name)
{
    Tables parents = inheritance_parents(d->catalog, d->scope, table);

    return of_column ? inheritance_column_count(&parents, name)
                     : inheritance_check_count(&parents, name);
}

static Status mark(Ddl *d, Oid table, bool is_column, Str name, bool only_inherited)
{
    TableDraft draft;

    ddl_draft_from(d, alter_table_now(d, table), &draft);
    for (uint32_t i = 0; is_column && i < draft.columns.count; i++) {
        if (str_equal(draft.columns.data[i].name, name))
            draft.columns.data[i].only_inherited = only_inherited;
    }
    for (uint32_t i = 0; !is_column && i < draft.checks.count; i++) {
        if (str_equal(draft.checks.data[i].name, name))
            draft.checks.data[i].only_inherited = only_inherited;
    }
    return alter_put(d, &draft, false);
}

/* A column or check that a descendant also has from outside the family must stay as it is. */
static Status check_sole_origin(Ddl *d, Oid table, const OidList *below, bool of_column, Str name,
                                const char *refusal)
{
    if (providers(d, table, of_column, name))
        return refuse(d, refusal, name);
    Tables family = inheritance_family(d->catalog, d->scope, alter_table_now(d, table));

    for (uint32_t i = 0; i < below->count; i++) {
        Tables parents = inheritance_parents(d->catalog, d->scope, below->data[i]), outside = {0};

        for (uint32_t k = 0; k < parents.count; k++) {
            if (!tables_contain(&family, parents.data[k]->object.oid))
                array_push(d->scope, &outside, parents.data[k]);
        }
        if (of_column ? inheritance_column_count(&outside, name)
                      : inheritance_check_count(&outside, name))
            return refuse(d, refusal, name);
    }
    return OK;
}

/* Runs the command on the table and, without ONLY, on each descendant. */
static Status repeat(const Descent *s, Oid table)
{
    Status st = OK;
    OidList below = {0};
    AstAlterCommand passed = *s->command;

    passed.if_exists = true;
    if (!s->only)
        TRY(ddl_open_descendants(s->d, table, TABLE_ACCESS_EXCLUSIVE, &below));
    TRY(s->action(s->d, table, s->command));
    for (uint32_t i = 0; i < below.count; i++)
        TRY(s->action(s->d, below.data[i], &passed));
done:
    return st;
}

// --- additions -----------------------------------------------------------------------------------

static Status set_not_null_below(Descent s, Oid table, Str column)
{
    AstAlterCommand *command = ast_new(s.d->scope, AST_ALTER_COMMAND, AstAlterCommand, -1);

    command->kind = AST_ALTER_SET_NOT_NULL;
    command->name = column;
    s.command = command;
    return repeat(&s, table);
}

static Status pass_column(Descent s, Oid table)
{
    Status st = OK;
    Ddl *d = s.d;
    AstAlterCommand passed = *s.command;
    Str name = passed.column->name;
    OidList children = {0};

    TRY(descend(&s, table, &children));
    if (children.count)
        TRY(ddl_pass_on_column(d, table, &passed));
    s.command = &passed;
    for (uint32_t i = 0; i < children.count; i++) {
        const Table *child = alter_table_now(d, children.data[i]);
        const Column *own = table_column_named(child, name);

        if (own) {
            TRY(ddl_check_child_column(d, child, own,
                                       table_column_named(alter_table_now(d, table), name)));
            ddl_notice(d, "00000", "merging definition of column \"%.*s\" for child \"%s\"",
                       STR_ARGS(name), child->object.name.ptr);
            if (catalog_is_postgres_18(d->catalog) && !own->not_null &&
                table_column_named(alter_table_now(d, table), name)->not_null)
                TRY(set_not_null_below(s, children.data[i], name));
            continue;
        }
        TRY(s.action(d, children.data[i], &passed));
        TRY(mark(d, children.data[i], true, name, true));
        TRY(pass_column(s, children.data[i]));
    }
done:
    return st;
}

static Status add_column(const Descent *s, Oid table)
{
    Status st = OK;
    bool exists = table_column_named(alter_table_now(s->d, table), s->command->column->name);

    TRY(s->action(s->d, table, s->command));
    if (exists)
        return OK;
    TRY(refuse_only(s, table, "column must be added to"));
    TRY(pass_column(*s, table));
done:
    return st;
}

static Status check_exists(Ddl *d, const Table *table, Str name)
{
    return error_raise(d->ctx, E_DUPLICATE_OBJECT,
                       "constraint \"%.*s\" for relation \"%s\" already exists", STR_ARGS(name),
                       table->object.name.ptr);
}

static Status pass_check(Descent s, Oid table, CheckConstraint check)
{
    Status st = OK;
    Ddl *d = s.d;
    OidList children = {0};
    TableDraft draft;

    TRY(descend(&s, table, &children));
    for (uint32_t i = 0; i < children.count; i++) {
        const Table *child = alter_table_now(d, children.data[i]);
        const CheckConstraint *own = table_check_named(child, check.name);

        if (own) {
            if (!ddl_same_check(d, child, own->expr_sql, child, check.expr_sql))
                return check_exists(d, child, check.name);
            TRY(ddl_check_child_check(d, child, own, &check));
            ddl_notice(d, "00000", "merging constraint \"%.*s\" with inherited definition",
                       STR_ARGS(check.name));
            continue;
        }
        TRY(ddl_check_constraint_name(d, child, check.name));
        TRY(ddl_check_no_pending_events(d, children.data[i], "ALTER TABLE"));
        alter_change(d, children.data[i]);
        ddl_draft_from(d, child, &draft);
        check.oid = catalog_new_oid(d->catalog);
        check.only_inherited = true;
        array_push(d->scope, &draft.checks, check);
        TRY(alter_put(d, &draft, false));
        TRY(pass_check(s, children.data[i], check));
    }
done:
    return st;
}

/* The table declares a check that it has only inherited so far. */
static Status declare_check(Ddl *d, const Table *table, const CheckConstraint *inherited,
                            const AstConstraint *ast)
{
    Status st = OK;
    Str sql;

    TRY(ddl_store_check(d, table, ast->expr, &sql, NULL));
    if (!ddl_same_check(d, table, sql, table, inherited->expr_sql))
        return check_exists(d, table, ast->name);
    if (ast->no_inherit)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "constraint \"%.*s\" conflicts with inherited constraint on relation \"%s\"",
             STR_ARGS(ast->name), table->object.name.ptr);
    TRY(ddl_check_child_check(d, table, inherited,
                              &(CheckConstraint){.not_valid = ast->not_valid || ast->not_enforced,
                                                 .not_enforced = ast->not_enforced}));
    ddl_notice(d, "00000", "merging constraint \"%.*s\" with inherited definition",
               STR_ARGS(ast->name));
    TRY(mark(d, table->object.oid, false, ast->name, false));
done:
    return st;
}

static Status add_check(const Descent *s, Oid oid)
{
    Status st = OK;
    const AstConstraint *ast = s->command->constraint;
    const Table *table = alter_table_now(s->d, oid);
    const CheckConstraint *existing = ast->name.ptr ? table_check_named(table, ast->name) : NULL;

    if (existing && existing->only_inherited)
        return declare_check(s->d, table, existing, ast);
    TRY(s->action(s->d, oid, s->command));
    if (ast->no_inherit)
        return OK;
    TRY(refuse_only(s, oid, "constraint must be added to"));
    table = alter_table_now(s->d, oid);
    TRY(pass_check(*s, oid, table->checks[table->checks_count - 1]));
done:
    return st;
}

/* As in the table itself, a primary key does not validate a descendant's NOT NULL. */
static Status check_valid_below(Ddl *d, Oid table, Str column)
{
    Status st = OK;
    OidList below = {0};

    TRY(ddl_open_descendants(d, table, TABLE_ACCESS_EXCLUSIVE, &below));
    for (uint32_t i = 0; i < below.count; i++) {
        const Table *child = alter_table_now(d, below.data[i]);
        const CheckConstraint *pending = not_null_pending(child, table_column_named(child, column));

        if (pending)
            FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                 "incompatible NOT VALID constraint \"%.*s\" on relation \"%.*s\"",
                 STR_ARGS(pending->name), STR_ARGS(child->object.name));
    }
done:
    return st;
}

/* Descendants get only the NOT NULL of its columns. */
static Status add_primary_key(const Descent *s, Oid oid)
{
    Status st = OK;
    AstAlterCommand not_null = {.kind = AST_ALTER_SET_NOT_NULL};
    Descent each = *s;

    TRY(s->action(s->d, oid, s->command));
    const Table *table = alter_table_now(s->d, oid);
    const Index *key = table_primary_key(table);

    each.command = &not_null;
    for (uint32_t i = 0; i < key->columns_count; i++) {
        not_null.name = table->columns[ddl_column_by_id(table, key->columns[i].column)].name;
        TRY(check_valid_below(s->d, oid, not_null.name));
        TRY(repeat(&each, oid));
    }
done:
    return st;
}

static Status add_constraint(const Descent *s, Oid table)
{
    const AstConstraint *ast = s->command->constraint;
    Descent as_column = *s;

    switch (ast->kind) {
    case AST_CONSTR_CHECK: return add_check(s, table);
    case AST_CONSTR_PRIMARY_KEY: return add_primary_key(s, table);
    case AST_CONSTR_NOT_NULL:
        as_column.command = &(AstAlterCommand){.kind = AST_ALTER_SET_NOT_NULL,
                                               .name = ast->columns.items[0],
                                               .constraint = (AstConstraint *)ast};
        return refuse_only(s, table, "constraint must be added to") == OK
                   ? repeat(&as_column, table)
                   : E_INVALID_TABLE_DEFINITION;
    default: return s->action(s->d, table, s->command);
    }
}

// --- removals and changes ------------------------------------------------------------------------

static bool is_only_inherited(const Table *table, bool is_column, Str name)
{
    const Column *column = is_column ? table_column_named(table, name) : NULL;
    const CheckConstraint *check = is_column ? NULL : table_check_named(table, name);

    return (column && column->only_inherited) || (check && check->only_inherited);
}

static Status drop_part(Descent s, Oid table, bool is_column)
{
    Status st = OK;
    Ddl *d = s.d;
    Str name = s.command->name;
    OidList children = {0};

    TRY(descend(&s, table, &children));
    /* This comes first, so that ddl_loses_column_with knows which children keep the column. */
    for (uint32_t i = 0; s.only && i < children.count; i++) {
        if (is_only_inherited(alter_table_now(d, children.data[i]), is_column, name))
            TRY(mark(d, children.data[i], is_column, name, false));
    }
    TRY(s.action(d, table, s.command));
    for (uint32_t i = 0; i < children.count; i++) {
        Oid child = children.data[i];

        if (is_only_inherited(alter_table_now(d, child), is_column, name) &&
            providers(d, child, is_column, name) == 0)
            TRY(drop_part(s, child, is_column));
    }
done:
    return st;
}

/* `losers`: the tables that are known to lose the column. */
static bool loses_column(Ddl *d, const Table *table, Str name, OidList *losers)
{
    Oid oid = table->object.oid;
    const Table *partitioned = catalog_partition_parent(d->catalog, d->scope, oid);

    for (uint32_t i = 0; i < losers->count; i++) {
        if (losers->data[i] == oid)
            return true;
    }
    if (partitioned)
        return loses_column(d, partitioned, name, losers);
    if (!is_only_inherited(table, true, name) || providers(d, oid, true, name) == 0)
        return false;
    Tables parents = inheritance_parents(d->catalog, d->scope, oid);

    for (uint32_t i = 0; i < parents.count; i++) {
        if (table_column_named(parents.data[i], name) &&
            !loses_column(d, parents.data[i], name, losers))
            return false;
    }
    array_push(d->scope, losers, oid);
    return true;
}

bool ddl_loses_column_with(Ddl *d, const Table *table, const Table *top, Str name)
{
    OidList losers = {0};

    array_push(d->scope, &losers, top->object.oid);
    return loses_column(d, table, name, &losers);
}

static Status change_type(const Descent *s, Oid table)
{
    Status st = OK;
    OidList below = {0};

    if (s->command->sets_expression ||
        !table_column_named(alter_table_now(s->d, table), s->command->name))
        return repeat(s, table);
    TRY(ddl_open_descendants(s->d, table, TABLE_ACCESS_EXCLUSIVE, &below));
    TRY(check_sole_origin(s->d, table, &below, true, s->command->name,
                          "cannot alter inherited column"));
    TRY(refuse_only(s, table, "type of inherited column must be changed in"));
    TRY(repeat(s, table));
done:
    return st;
}

static Status drop_expression(const Descent *s, Oid table)
{
    if (s->only && inheritance_has_children(s->d->catalog, s->d->scope, table))
        return error_raise(s->d->ctx, E_FEATURE_NOT_SUPPORTED,
                           "ALTER TABLE / DROP EXPRESSION must be applied to child tables too");
    if (providers(s->d, table, true, s->command->name))
        return refuse(s->d, "cannot drop generation expression from inherited column",
                      s->command->name);
    return repeat(s, table);
}

/* PostgreSQL 15 lets a child drop the NOT NULL that it has inherited. */
static Status drop_not_null(const Descent *s, Oid table)
{
    Tables parents = inheritance_parents(s->d->catalog, s->d->scope, table);

    bool is_inherited = catalog_is_postgres_18(s->d->catalog) &&
                        inheritance_not_null_count(&parents, s->command->name);

    for (uint32_t i = 0; i < parents.count; i++) {
        const Column *column = table_column_named(parents.data[i], s->command->name);

        is_inherited |=
            column && (column->not_null_name.len || not_null_pending(parents.data[i], column));
    }
    if (is_inherited)
        return refuse(s->d, "cannot drop inherited not-null constraint of column",
                      s->command->name);
    if (ddl_drop_spares_heirs(s->d, table, s->command))
        return ddl_drop_not_null_below(s->d, table, s->command, s->only, s->action);
    return repeat(s, table);
}

Status ddl_alter_family(Ddl *d, Oid table, const AstAlterCommand *command, bool only,
                        AlterAction action)
{
    Descent s = {d, command, action, only, 0};
    const CheckConstraint *check = table_check_named(alter_table_now(d, table), command->name);
    bool is_passed_on = check && !check->no_inherit;

    switch (command->kind) {
    case AST_ALTER_ADD_COLUMN: return add_column(&s, table);
    case AST_ALTER_ADD_CONSTRAINT: return add_constraint(&s, table);
    case AST_ALTER_COLUMN_TYPE: return change_type(&s, table);
    case AST_ALTER_DROP_EXPRESSION: return drop_expression(&s, table);
    case AST_ALTER_DROP_NOT_NULL: return drop_not_null(&s, table);
    case AST_ALTER_SET_DEFAULT:
    case AST_ALTER_DROP_DEFAULT:
    case AST_ALTER_SET_NOT_NULL:
    case AST_ALTER_SET_STATISTICS:
    case AST_ALTER_SET_STORAGE: return repeat(&s, table);
    case AST_ALTER_DROP_COLUMN:
        if (!d->cascading && providers(d, table, true, command->name))
            return refuse(d, "cannot drop inherited column", command->name);
        return drop_part(s, table, true);
    case AST_ALTER_DROP_CONSTRAINT:
        if (is_passed_on && providers(d, table, false, command->name))
            return refuse(d, "cannot drop inherited constraint", command->name);
        return is_passed_on ? drop_part(s, table, false) : action(d, table, command);
    case AST_ALTER_VALIDATE_CONSTRAINT:
        if (!is_passed_on || !check->not_valid)
            return action(d, table, command);
        return refuse_only(&s, table, "constraint must be validated on") == OK
                   ? repeat(&s, table)
                   : E_INVALID_TABLE_DEFINITION;
    default: return action(d, table, command);
    }
}

Status ddl_rename_family(Ddl *d, const Table *table, const AstRename *ast,
                         Status (*rename_one)(Ddl *d, const AstRename *ast))
{
    Status st = OK;
    bool is_column = ast->type == AST_OBJ_COLUMN;
    Str name = ast->object->member;
    const CheckConstraint *check = is_column ? NULL : table_check_named(table, name);
    bool is_passed_on = is_column || (check && !check->no_inherit);
    Oid oid = table->object.oid;
    OidList below = {0};

    TRY(rename_one(d, ast));
    if (!is_passed_on)
        return OK;
    TRY(refuse_only(&(Descent){.d = d, .only = ast->object->only}, oid,
                    is_column ? "inherited column must be renamed in"
                              : "inherited constraint must be renamed in"));
    TRY(ddl_open_descendants(d, oid, TABLE_ACCESS_EXCLUSIVE, &below));
    TRY(check_sole_origin(d, oid, &below, is_column, name,
                          is_column ? "cannot rename inherited column"
                                    : "cannot rename inherited constraint"));
    for (uint32_t i = 0; i < below.count; i++) {
        AstObject object = *ast->object;
        AstRename passed = *ast;

        object.name =
            ((AstTableRef *)ddl_ast_table(d, catalog_by_oid(d->catalog, below.data[i])))->name;
        passed.object = &object;
        TRY(rename_one(d, &passed));
    }
done:
    return st;
}
