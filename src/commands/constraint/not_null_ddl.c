// SPDX-License-Identifier: Apache-2.0
//
// Edits the NOT NULL constraints of a draft: a flag and a name in the column, or a check while the
// constraint is not valid. See not_null_ddl.h.
#include "commands/constraint/not_null_ddl.h"

#include "commands/constraint/not_null_family.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"

/* The draft's lists may have moved since it was sealed. */
static const Table *table_of(TableDraft *draft)
{
    draft->table.columns = draft->columns.data;
    draft->table.columns_count = draft->columns.count;
    draft->table.checks = draft->checks.data;
    draft->table.checks_count = draft->checks.count;
    return &draft->table;
}

static void remove_check(TableDraft *draft, const CheckConstraint *check)
{
    size_t at = (size_t)(check - draft->checks.data);

    memmove(&draft->checks.data[at], &draft->checks.data[at + 1],
            (--draft->checks.count - at) * sizeof *check);
}

static Status add_pending(Ddl *d, TableDraft *draft, const Column *column, Str name)
{
    Status st = OK;
    AstConstraint check = {.kind = AST_CONSTR_CHECK, .name = name, .not_valid = true};
    StrBuf text = {0};

    /* IS NOT NULL would look into the fields of a composite value. */
    strbuf_append_c(&text, "pg_catalog.num_nulls(");
    sql_quote_identifier(&text, column->name);
    strbuf_append_c(&text, ") OPERATOR(pg_catalog.=) 0");
    TRY(sql_parse_expr(d->ctx, d->scope, strbuf_str(&text), &check.expr));
    TRY(ddl_add_check(d, draft, &check));
    array_last(&draft->checks).not_null_attnum = column->id + 1;
done:
    strbuf_free(&text);
    return st;
}

Status ddl_add_not_null(Ddl *d, TableDraft *draft, uint32_t at, const AstConstraint *ast)
{
    Status st = OK;
    const Table *table = table_of(draft);
    Column *column = &draft->columns.data[at];
    const CheckConstraint *pending = not_null_pending(table, column);
    Str present = pending ? pending->name : column->not_null_name;
    /* Version 15 ignores the name in a column's definition, so it may be in use already. */
    bool has_name = ast && (ast->columns.count || catalog_is_postgres_18(d->catalog));

    /* A dump adds these to a parent and to its children one by one, under their own names. */
    if (ast && ast->not_valid && pending &&
        ddl_inherits_not_null(d, table->object.oid, column->name))
        return OK;
    if (has_name && ast->name.ptr && present.len && !str_equal(ast->name, present))
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "cannot create not-null constraint \"%.*s\" on column \"%.*s\" of table \"%.*s\"",
             STR_ARGS(ast->name), STR_ARGS(column->name), STR_ARGS(table->object.name));
    if (ast && pending && !ast->not_valid)
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "incompatible NOT VALID constraint \"%.*s\" on relation \"%.*s\"", STR_ARGS(present),
             STR_ARGS(table->object.name));
    if (ast && ast->not_valid) {
        Str name = ast->name.ptr ? ast->name : not_null_name(d->scope, table, column);
        return pending || column->not_null ? OK : add_pending(d, draft, column, name);
    }
    column->not_null = true;
    if (!has_name || present.len)
        return OK;
    if (ast->name.ptr)
        TRY(ddl_check_constraint_name(d, table, ast->name));
    column->not_null_name = ast->name.ptr ? ast->name : not_null_name(d->scope, table, column);
done:
    return st;
}

void ddl_remove_not_null(TableDraft *draft, uint32_t at)
{
    Column *column = &draft->columns.data[at];
    const CheckConstraint *pending = not_null_pending(table_of(draft), column);

    column->not_null = false;
    column->not_null_name = column->not_null_comment = (Str){0};
    if (pending)
        remove_check(draft, pending);
}

void ddl_settle_not_nulls(Ddl *d, TableDraft *draft)
{
    for (uint32_t i = 0; i < draft->columns.count; i++) {
        Column *column = &draft->columns.data[i];
        if (!column->not_null)
            continue;
        const CheckConstraint *pending = not_null_pending(table_of(draft), column);

        if (pending) {
            column->not_null_name = pending->name;
            column->not_null_comment = pending->comment;
            remove_check(draft, pending);
        } else if (catalog_is_postgres_18(d->catalog)) {
            column->not_null_name = not_null_name(d->scope, &draft->table, column);
        }
    }
}

const AstAlterCommand *ddl_not_null_command(Ddl *d, Oid table, const AstAlterCommand *command)
{
    const Object *object = catalog_by_oid(d->catalog, table);
    bool drops = command->kind == AST_ALTER_DROP_CONSTRAINT;

    if (object->kind != OBJECT_TABLE || !(drops || command->kind == AST_ALTER_VALIDATE_CONSTRAINT))
        return command;
    const Column *column =
        not_null_find(d->catalog, d->scope, (const Table *)object, command->name);

    if (column == NULL)
        return command;
    AstAlterCommand *out = ast_new(d->scope, AST_ALTER_COMMAND, AstAlterCommand, -1);

    out->kind = drops ? AST_ALTER_DROP_NOT_NULL : AST_ALTER_SET_NOT_NULL;
    out->name = column->name;
    return out;
}

Column *ddl_draft_not_null(Ddl *d, TableDraft *draft, Str name)
{
    const Column *found = not_null_find(d->catalog, d->scope, table_of(draft), name);

    if (found == NULL || !found->not_null)
        return NULL;
    Column *column = &draft->columns.data[found - draft->columns.data];

    column->not_null_name = name;
    return column;
}
