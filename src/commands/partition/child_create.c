// SPDX-License-Identifier: Apache-2.0
//
// CREATE TABLE … INHERITS. The parents' columns come first, in order; those of one name become one
// column. Identity, indexes, keys and foreign keys are not inherited. See inheritance_ddl.h.
#include "commands/partition/inheritance_ddl.h"

#include "catalog/constraint/not_null.h"

static Status check_same_type(Ddl *d, const char *what, const Column *a, const Column *b)
{
    Status st = OK;

    if (!type_equal(a->type, b->type) || a->domain != b->domain) {
        st = error_raise(d->ctx, E_DATATYPE_MISMATCH, "%s \"%.*s\" has a type conflict", what,
                         STR_ARGS(a->name));
        error_detail(d->ctx, "%s versus %s", ddl_type_name(d, a->type), ddl_type_name(d, b->type));
    } else if (a->collation != b->collation) {
        st = error_raise(d->ctx, E_COLLATION_MISMATCH, "%s \"%.*s\" has a collation conflict", what,
                         STR_ARGS(a->name));
    }
    return st;
}

static Status inherit_column(Ddl *d, const Table *parent, const Column *from, TableDraft *draft,
                             Heritage *heritage)
{
    Status st = OK;
    uint32_t at = ddl_column_at(draft->columns.data, draft->columns.count, from->name);
    Column column = {.name = from->name,
                     .type = from->type,
                     .not_null = from->not_null || not_null_pending(parent, from),
                     .default_sql = column_is_identity(from) ? (Str){0} : from->default_sql,
                     .generated = column_is_identity(from) ? GENERATED_NONE : from->generated,
                     .missing = datum_null(from->type),
                     .domain = from->domain,
                     .collation = from->collation,
                     .is_virtual = from->is_virtual,
                     .only_inherited = true};

    if (at == UINT32_MAX)
        return ddl_draft_add_column(d, draft, &column, -1);
    Column *merged = &draft->columns.data[at];

    ddl_notice(d, "00000", "merging multiple inherited definitions of column \"%.*s\"",
               STR_ARGS(from->name));
    TRY(check_same_type(d, "inherited column", merged, &column));
    if (merged->generated != column.generated || merged->is_virtual != column.is_virtual)
        FAIL(d->ctx, E_DATATYPE_MISMATCH, "inherited column \"%.*s\" has a generation conflict",
             STR_ARGS(from->name));
    merged->not_null |= column.not_null;
    if (merged->default_sql.len == 0)
        merged->default_sql = column.default_sql;
    else if (column.default_sql.len &&
             !ddl_same_check(d, parent, merged->default_sql, parent, column.default_sql))
        array_push(d->scope, &heritage->unsettled, from->name);
done:
    return st;
}

static Status inherit_check(Ddl *d, const Table *parent, CheckConstraint check, TableDraft *draft)
{
    Status st = OK;

    if (check.no_inherit || check.not_null_attnum)
        return OK;
    TRY(ddl_draft_seal(d, draft, false));
    for (uint32_t i = 0; i < draft->checks.count; i++) {
        CheckConstraint *earlier = &draft->checks.data[i];

        if (!str_equal(earlier->name, check.name))
            continue;
        if (!ddl_same_check(d, &draft->table, earlier->expr_sql, parent, check.expr_sql))
            FAIL(d->ctx, E_DUPLICATE_OBJECT,
                 "check constraint name \"%.*s\" appears multiple times but with different "
                 "expressions",
                 STR_ARGS(check.name));
        earlier->not_enforced &= check.not_enforced;
        return OK;
    }
    check.oid = catalog_new_oid(d->catalog);
    check.comment = (Str){0};
    check.only_inherited = true;
    array_push(d->scope, &draft->checks, check);
done:
    return st;
}

Status ddl_inherit_definition(Ddl *d, const AstCreateTable *ast, TableDraft *draft, Heritage *out)
{
    Status st = OK;
    const Table *parent;

    if (ast->inherits.count && ast->partition_by)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "cannot create partitioned table as inheritance child");
    for (uint32_t i = 0; i < ast->inherits.count; i++) {
        TRY(ddl_open_parent(d, (const AstTableRef *)ast->inherits.items[i], &draft->table.object,
                            &parent));
        if (tables_contain(&out->parents, parent->object.oid))
            FAIL(d->ctx, E_DUPLICATE_TABLE,
                 "relation \"%s\" would be inherited from more than once", parent->object.name.ptr);
        array_push(d->scope, &out->parents, parent);
        for (uint32_t k = 0; k < parent->columns_count; k++)
            TRY(inherit_column(d, parent, &parent->columns[k], draft, out));
        for (uint32_t k = 0; k < parent->checks_count; k++)
            TRY(inherit_check(d, parent, parent->checks[k], draft));
    }
done:
    return st;
}

/* PostgreSQL 16 forbade generation where the parent has none. */
static Status check_generation(Ddl *d, const Column *inherited, const Column *own, bool has_default)
{
    bool computes = own->generated == GENERATED_STORED;
    const char *problem = NULL;

    if (inherited->generated != GENERATED_STORED) {
        if (computes && catalog_is_postgres_18(d->catalog))
            problem = "specifies a generation expression, but the inherited column has none";
    } else if (column_is_identity(own)) {
        problem = "inherits from generated column but specifies identity";
    } else if (!computes && (has_default || own->default_sql.len)) {
        problem = "inherits from generated column but specifies default";
    } else if (computes && own->is_virtual != inherited->is_virtual) {
        problem = "inherits from generated column of different kind";
    }
    return problem ? error_raise(d->ctx, E_INVALID_COLUMN_DEFINITION, "column \"%.*s\" %s",
                                 STR_ARGS(own->name), problem)
                   : OK;
}

Status ddl_merge_own_column(Ddl *d, Heritage *heritage, Column *inherited, const Column *own,
                            bool has_default)
{
    Status st = OK;

    ddl_notice(d, "00000", "merging column \"%.*s\" with inherited definition",
               STR_ARGS(own->name));
    TRY(check_same_type(d, "column", inherited, own));
    TRY(check_generation(d, inherited, own, has_default));
    inherited->only_inherited = false;
    inherited->not_null |= own->not_null;
    inherited->comment = own->comment;
    if (!has_default && own->default_sql.len == 0 && own->generated == GENERATED_NONE)
        return OK;
    inherited->default_sql = own->default_sql;
    inherited->generated = own->generated;
    inherited->is_virtual = own->is_virtual;
    inherited->sequence = own->sequence;
    for (uint32_t i = heritage->unsettled.count; i > 0; i--) {
        if (str_equal(heritage->unsettled.data[i - 1], own->name))
            heritage->unsettled.data[i - 1] = heritage->unsettled.data[--heritage->unsettled.count];
    }
done:
    return st;
}

Status ddl_link_new_child(Ddl *d, const Heritage *heritage, Oid table)
{
    Status st = OK;

    if (heritage->unsettled.count) {
        st = error_raise(d->ctx, E_INVALID_COLUMN_DEFINITION,
                         "column \"%.*s\" inherits conflicting default values",
                         STR_ARGS(heritage->unsettled.data[0]));
        error_hint(d->ctx, "To resolve the conflict, specify a default explicitly.");
        return st;
    }
    for (uint32_t i = 0; i < heritage->parents.count; i++)
        TRY(ddl_link_child(d, heritage->parents.data[i], catalog_by_oid(d->catalog, table)));
done:
    return st;
}
