// SPDX-License-Identifier: Apache-2.0
//
// CREATE TABLE AS and SELECT INTO: the query's columns become the table's, its rows are inserted
// batch by batch as they come. One thread; the query may use workers.
#include "commands/incremental/incremental_ddl.h"
#include "commands/materialized.h"
#include "commands/property/properties.h"
#include "commands/table/new_table.h"
#include "commands/table/replace_table.h"
#include "commands/table/temporary.h"

static Status add_columns(Ddl *d, const AstCreateTableAs *ast, const PlannedStatement *query,
                          TableDraft *draft)
{
    Status st = OK;

    if (ast->columns.count > query->result_columns_count)
        FAIL(d->ctx, E_SYNTAX, "too many column names were specified");
    for (uint32_t i = 0; i < query->result_columns_count; i++) {
        const PlanColumn *from = &query->result_columns[i];
        SqlType type = from->type.oid == OID_UNKNOWN ? sql_type(OID_TEXT) : from->type;
        Column column = {.name =
                             i < ast->columns.count ? ast->columns.items[i] : str_from(from->name),
                         .type = type,
                         .collation = query->result_collations ? query->result_collations[i] : 0,
                         .missing = datum_null(type)};
        /* A table keeps the base type: since 0.1.0 it has accepted values outside the domain. */
        if (ast->materialized_view && query->result_domains)
            column.domain = query->result_domains[i];
        if (type_info(type.oid)->category == 'P')
            FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "column \"%.*s\" has pseudo-type %s",
                 STR_ARGS(column.name), ddl_type_name(d, type));
        TRY(ddl_draft_add_column(d, draft, &column, -1));
    }
done:
    return st;
}

static Status fill(Ddl *d, PlannedStatement *query, const Table *table)
{
    Status st = OK;
    ExecSink sink;

    TRY(ddl_copy_sink(d, table, &sink));
    TRY(ddl_run_insert(d, query, NULL, &sink));
    d->env->rows = ddl_copied_rows(&sink);
done:
    return st;
}

/* The query will not run, so it needs no privileges, like that of a view. */
static Status bind_for_columns(Ddl *d, const AstNode *query, PlannedStatement *out)
{
    BindEnv *outer = d->bind, env = *outer;

    env.defines = true;
    d->bind = &env;
    Status st = ddl_bind_query(d, query, out);
    d->bind = outer;
    return st;
}

Status ddl_create_table_as(Ddl *d, const AstCreateTableAs *ast)
{
    Status st = OK;
    Str name = ast->table->name.name;
    PlannedStatement query;
    TableDraft draft;
    View view = {0};
    Oid schema;

    ASSERT(ast->query->kind == AST_SELECT); /* the session has replaced EXECUTE */
    TRY(ddl_creation_schema(d, &ast->table->name, ast->persistence, &schema));
    TRY(ddl_check_on_commit(d, schema, ast->on_commit));
    if (ast->if_not_exists && catalog_relation(d->catalog, schema, name)) {
        TRY(bind_for_columns(d, ast->query, &query)); /* the query must be valid all the same */
        ddl_notice(d, "42P07", "relation \"%.*s\" already exists, skipping", STR_ARGS(name));
        d->env->is_skipped = true;
        return OK;
    }
    if (ast->or_replace)
        TRY(ddl_begin_replace(d, schema, name, &name));
    if (ast->materialized_view)
        TRY(ddl_define_view(d, ast->query, &view, &query));
    if (!ast->with_no_data) /* a definition's plan cannot be run */
        TRY(ddl_bind_query(d, ast->query, &query));
    else if (!ast->materialized_view)
        TRY(bind_for_columns(d, ast->query, &query));
    ddl_draft_new(d, schema, name, &draft);
    view.populated = !ast->with_no_data;
    draft.table.definition = ast->materialized_view ? &view : NULL;
    if (ast->materialized_view) {
        ddl_note_postgres_version(d, &draft.table.object);
        ddl_note_origins(d, &view, &query, &draft.table.object);
    }
    TRY(add_columns(d, ast, &query, &draft));
    ddl_set_persistence(d, ast->persistence, &draft.table.object);
    TRY(ddl_options_text(d, &ast->options, &draft, &draft.table.options));
    incremental_ddl_prepare(d, &draft.table);
    TRY(ddl_draft_seal(d, &draft, true));
    TRY(ddl_put_new_table(d, &draft.table));
    if (incremental_state_relation(&draft.table.object))
        TRY(incremental_ddl_populate(d, draft.table.object.oid));
    else if (!ast->with_no_data)
        TRY(fill(d, &query, &draft.table));
    ddl_set_on_commit(d, &draft.table, ast->on_commit);
    if (ast->or_replace)
        TRY(ddl_finish_replace(d, draft.table.object.oid, ast->table->name.name));
done:
    return st;
}
