// SPDX-License-Identifier: Apache-2.0
//
// ALTER TABLE: constraints come and go. A primary key is the order in which rows are stored: adding
// or dropping one copies the table into a new relation, sorted by it or by hidden row ids. One
// thread.
#include "catalog/partition/partition.h"
#include "catalog/types/collation.h"
#include "commands/constraint/not_null_ddl.h"
#include "commands/table/alter_int.h"
#include "commands/table/foreign_key.h"
#include "commands/table/index_order.h"
#include "commands/table/sharding.h"

// --- ADD ----------------------------------------------------------------------------------------

static Status add_check(Ddl *d, Oid table, const AstConstraint *ast)
{
    TableDraft draft;

    ddl_draft_from(d, alter_table_now(d, table), &draft);
    Status st = ddl_add_check(d, &draft, ast);

    return st == OK ? alter_put(d, &draft, false) : st;
}

static Status add_not_null(Ddl *d, Oid table, const AstConstraint *ast)
{
    Status st = OK;
    TableDraft draft;
    uint32_t at;

    ddl_draft_from(d, alter_table_now(d, table), &draft);
    TRY(ddl_table_column(d, &draft.table, ast->columns.items[0], &at));
    TRY(ddl_add_not_null(d, &draft, at, ast));
    TRY(alter_put(d, &draft, false));
done:
    return st;
}

static Status add_unique(Ddl *d, Oid table, const IndexSpec *spec)
{
    return catalog_put(d->ctx, d->catalog,
                       &ddl_new_index(d, alter_table_now(d, table), spec, false)->object);
}

/* A primary key does not validate a NOT NULL that was added as NOT VALID. */
static Status check_not_nulls_valid(Ddl *d, const Table *table, const IndexSpec *spec)
{
    for (uint32_t i = 0; i < table->checks_count; i++) {
        const CheckConstraint *check = &table->checks[i];

        for (uint32_t k = 0; check->not_null_attnum && k < spec->columns_count; k++) {
            if (spec->columns[k].column == check->not_null_attnum - 1)
                return error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                                   "cannot create primary key over NOT VALID constraint \"%.*s\"",
                                   STR_ARGS(check->name));
        }
    }
    return OK;
}

static Status add_primary_key(Ddl *d, Oid table, TableDraft *draft, const IndexSpec *spec)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    const Index **indexes = scope_new_array(d->scope, const Index *, from->indexes_count + 1);
    bool clusters = ddl_key_can_cluster(d, draft, spec);

    alter_change(d, table)->rewrites = true;
    draft->key_count = 0;
    for (uint32_t i = 0; clusters && i < spec->columns_count; i++)
        draft->key_ids[draft->key_count++] = spec->columns[i].column;
    indexes[0] = ddl_new_index(d, &draft->table, spec, clusters || !spec->unique);
    for (uint32_t i = 0; i < from->indexes_count; i++)
        indexes[i + 1] = from->indexes[i];
    draft->table.indexes = indexes;
    draft->table.indexes_count = from->indexes_count + 1;
    TRY(check_not_nulls_valid(d, from, spec));
    TRY(alter_put(d, draft, false));
    TRY(catalog_put(d->ctx, d->catalog, &indexes[0]->object));
done:
    return st;
}

static Status check_one_primary_key(Ddl *d, const Table *table, const AstConstraint *ast)
{
    if (ast->kind != AST_CONSTR_PRIMARY_KEY || !table_primary_key(table))
        return OK;
    return ddl_at(d, ast->node.location,
                  error_raise(d->ctx, E_INVALID_TABLE_DEFINITION,
                              "multiple primary keys for table \"%.*s\" are not allowed",
                              STR_ARGS(table->object.name)));
}

static Status find_unique_index(Ddl *d, const Table *table, Str name, const Index **out)
{
    Status st = OK;
    const Index *index = NULL;

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (str_equal(table->indexes[i]->object.name, name))
            index = table->indexes[i];
    }
    if (index == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "index \"%.*s\" does not exist", STR_ARGS(name));
    if (index->constraint)
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "index \"%.*s\" is already associated with a constraint", STR_ARGS(name));
    if (!index->unique)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a unique index", STR_ARGS(name));
    if (index->predicate_sql.len)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is a partial index", STR_ARGS(name));
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const IndexColumn *column = &index->columns[i];
        if (column->column == UINT32_MAX)
            FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "index \"%.*s\" contains expressions",
                 STR_ARGS(name));
        /* The constraint would claim the column's equality, but enforce the index's. */
        Oid own = table->columns[ddl_column_by_id(table, column->column)].collation;
        bool has_other_equality = column->collation && column->collation != own &&
                                  (catalog_is_nondeterministic(d->catalog, own) ||
                                   catalog_is_nondeterministic(d->catalog, column->collation));

        if (column->key.descending || column->key.nulls_first || has_other_equality)
            FAIL(d->ctx, E_WRONG_OBJECT_TYPE,
                 "index \"%.*s\" column number %u does not have default sorting behavior",
                 STR_ARGS(name), i + 1);
    }
    *out = index;
done:
    return st;
}

/* ADD UNIQUE USING INDEX takes the index over; a primary key takes its columns. */
static Status add_using_index(Ddl *d, Oid table, const AstConstraint *ast)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    const Index *index = NULL;
    TableDraft draft;

    TRY(find_unique_index(d, from, ast->using_index, &index));
    /* The partitions' indexes would stay behind, and some partitions may have none. */
    if (ast->kind == AST_CONSTR_UNIQUE && catalog_partitions(d->catalog, d->scope, table).count)
        return ddl_unsupported(d, -1, "UNIQUE USING INDEX on a table with partitions is", NULL);
    TRY(check_one_primary_key(d, from, ast));
    if (ast->deferrable)
        return ddl_unsupported(d, -1, "DEFERRABLE with USING INDEX is", NULL);
    Str name = ast->name.ptr ? ast->name : index->object.name;
    if (!str_equal(name, index->object.name))
        ddl_notice(d, "00000",
                   "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"%.*s\" to "
                   "\"%.*s\"",
                   STR_ARGS(index->object.name), STR_ARGS(name));
    if (ast->kind == AST_CONSTR_UNIQUE) {
        Index copy = *index;
        copy.constraint = true;
        copy.constraint_oid = catalog_new_oid(d->catalog);
        copy.object.name = name;
        return catalog_put(d->ctx, d->catalog, &copy.object);
    }
    IndexSpec spec = {.name = name,
                      .unique = true,
                      .primary = true,
                      .constraint = true,
                      .columns_count = index->columns_count,
                      .columns = (IndexColumn *)index->columns,
                      .included_count = index->included_count,
                      .included = (uint32_t *)index->included,
                      .options = index->options,
                      .comment = index->object.comment};
    TRY(ddl_remove(d, &index->object));
    ddl_draft_from(d, alter_table_now(d, table), &draft);
    for (uint32_t i = 0; i < spec.columns_count; i++)
        draft.columns.data[ddl_column_by_id(from, spec.columns[i].column)].not_null = true;
    TRY(add_primary_key(d, table, &draft, &spec));
done:
    return st;
}

static Status add_constraint(Ddl *d, Oid table, const AstConstraint *ast, Str column)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    TableDraft draft;
    IndexSpec spec;

    if (ast->kind == AST_CONSTR_CHECK)
        return add_check(d, table, ast);
    if (ast->kind == AST_CONSTR_NOT_NULL)
        return add_not_null(d, table, ast);
    if (ast->kind == AST_CONSTR_FOREIGN_KEY)
        return ddl_add_foreign_key(d, table, ast, column, true);
    if (ast->using_index.ptr)
        return add_using_index(d, table, ast);
    TRY(check_one_primary_key(d, from, ast));
    ddl_draft_from(d, from, &draft);
    TRY(ddl_key_spec(d, &draft, ast, column, &spec));
    if (spec.primary)
        TRY(add_primary_key(d, table, &draft, &spec));
    else
        TRY(add_unique(d, table, &spec));
done:
    return st;
}

Status alter_add_constraint(Ddl *d, Oid table, const AstConstraint *ast, Str column)
{
    Status st = OK;
    bool is_alone = alter_begin(d);

    alter_change(d, table);
    TRY(add_constraint(d, table, ast, column));
    if (is_alone)
        TRY(alter_finish(d));
done:
    return st;
}

// --- DROP, VALIDATE -----------------------------------------------------------------------------

Status alter_drop_clustering(Ddl *d, Oid table, const Index *index)
{
    Status st = OK;
    TableDraft draft;

    TRY(ddl_remove(d, catalog_by_oid(d->catalog, index->object.oid)));
    const Table *from = alter_table_now(d, table);
    ddl_draft_from(d, from, &draft);
    draft.key_count = 0;
    alter_change(d, table)->rewrites = true;
    TRY(alter_put(d, &draft, false));
done:
    return st;
}

static Status drop_check(Ddl *d, const Table *table, uint32_t at)
{
    TableDraft draft;

    ddl_draft_from(d, table, &draft);
    memmove(&draft.checks.data[at], &draft.checks.data[at + 1],
            (draft.checks.count - at - 1) * sizeof *draft.checks.data);
    draft.checks.count--;
    return alter_put(d, &draft, false);
}

Status alter_drop_constraint(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    const ForeignKey *key = ddl_find_foreign_key(from, command->name);

    /* As in PostgreSQL, a key that goes with its column takes its pending checks along instead. */
    if (key && !d->cascading)
        TRY(ddl_check_no_pending_events(d, key->references, "ALTER TABLE"));
    if (key)
        return ddl_drop_foreign_key(d, table, key->oid);
    for (uint32_t i = 0; i < from->checks_count; i++) {
        if (str_equal(from->checks[i].name, command->name))
            return drop_check(d, from, i);
    }
    for (uint32_t i = 0; i < from->indexes_count; i++) {
        const Index *index = from->indexes[i];
        if (!index->constraint || !str_equal(index->object.name, command->name))
            continue;
        TRY(ddl_drop_index_users(d, from, index, command->cascade));
        if (index->clustered || (index->primary && from->key_columns_count))
            return alter_drop_clustering(d, table, index);
        return ddl_remove(d, catalog_by_oid(d->catalog, index->object.oid));
    }
    const char *text =
        scope_printf(d->scope, "constraint \"%.*s\" of relation \"%.*s\" does not exist",
                     STR_ARGS(command->name), STR_ARGS(from->object.name));
    if (!command->if_exists)
        return error_raise(d->ctx, E_UNDEFINED_OBJECT, "%s", text);
    ddl_notice(d, "00000", "%s, skipping", text);
done:
    return st;
}

static Status not_enforced(Ddl *d)
{
    return error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                       "cannot validate NOT ENFORCED constraint");
}

Status alter_validate_constraint(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *from = alter_table_now(d, table);
    const ForeignKey *key = ddl_find_foreign_key(from, command->name);
    TableDraft draft;

    if (key && key->not_enforced)
        return not_enforced(d);
    if (key) {
        ForeignKey valid = *key;
        valid.not_valid = false;
        return ddl_put_foreign_key(d, table, &valid);
    }
    ddl_draft_from(d, from, &draft);
    for (uint32_t i = 0; i < from->checks_count; i++) {
        if (!str_equal(from->checks[i].name, command->name))
            continue;
        if (from->checks[i].not_enforced)
            return not_enforced(d);
        draft.checks.data[i].not_valid = false;
        return alter_put(d, &draft, false);
    }
    for (uint32_t i = 0; i < from->indexes_count; i++) {
        if (from->indexes[i]->constraint && str_equal(from->indexes[i]->object.name, command->name))
            FAIL(d->ctx, E_WRONG_OBJECT_TYPE,
                 "constraint \"%.*s\" of relation \"%.*s\" is not a foreign key or check "
                 "constraint",
                 STR_ARGS(command->name), STR_ARGS(from->object.name));
    }
    FAIL(d->ctx, E_UNDEFINED_OBJECT, "constraint \"%.*s\" of relation \"%.*s\" does not exist",
         STR_ARGS(command->name), STR_ARGS(from->object.name));
done:
    return st;
}
