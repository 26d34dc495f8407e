// SPDX-License-Identifier: Apache-2.0
//
// CREATE INDEX: columns, expressions and partial indexes, of any access method.
// The table's SHARE lock keeps writers out while it is filled, unless the build is online. One
// thread.
#include "catalog/types/system_column.h"
#include "commands/ddl_int.h"
#include "commands/options.h"
#include "commands/partition/partition_ddl.h"
#include "commands/stored/stored.h"
#include "commands/table/hypothetical_index.h"
#include "commands/table/index_method.h"
#include "commands/table/online.h"
#include "commands/table/vector_index.h"
#include "sql/plan/nearest.h"

static Status check_supported(Ddl *d, const AstCreateIndex *ast)
{
    Status st = OK;

    if (ast->tablespace.ptr != NULL && !str_is(ast->tablespace, "pg_default"))
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "tablespace \"%.*s\" does not exist",
             STR_ARGS(ast->tablespace));
    if (ast->keys.count > KEY_COLUMNS_MAX)
        FAIL(d->ctx, E_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
             KEY_COLUMNS_MAX);
done:
    return st;
}

static Status mutable_error(Ddl *d, const char *what)
{
    return error_raise(d->ctx, E_INVALID_OBJECT_DEFINITION,
                       "functions in index %s must be marked IMMUTABLE", what);
}

static Status bind_indexed(Ddl *d, const Table *table, const AstNode *ast, Oid type, Expr **out)
{
    Status st = sql_bind_expr(d->ctx, d->scope, d->bind, ast, table, sql_type(type), out);

    if (st != E_INVALID_COLUMN_REFERENCE)
        return st;
    error_clear(d->ctx);
    return error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                       "index creation on system columns is not supported");
}

static Status add_expression(Ddl *d, const Table *table, const AstIndexKey *key, IndexColumn *out,
                             Str *name_part)
{
    Status st = OK;
    Expr *bound;

    TRY(bind_indexed(d, table, key->expr, OID_INVALID, &bound));
    if (!ddl_is_immutable(d, bound))
        TRY(mutable_error(d, "expression"));
    TRY(ddl_store_expr(d, key->expr, table, sql_type(OID_INVALID), &out->expr_sql));
    out->column = UINT32_MAX;
    out->key.type = bound->type;
    *name_part = ddl_name_part(key->expr);
done:
    return st;
}

/* The column that the key names, also in parentheses; absent for an expression. */
static Str column_name(const Table *table, const AstIndexKey *key)
{
    const AstColumnRef *ref = ast_is(key->expr, AST_COLUMN_REF) ? (AstColumnRef *)key->expr : NULL;

    if (ref && !ref->star && ref->path.count == 1 &&
        ddl_column_at(table->columns, table->columns_count, ref->path.items[0]) != UINT32_MAX)
        return ref->path.items[0];
    return key->column;
}

static Status add_key(Ddl *d, const Table *table, const AstIndexKey *key, IndexSpec *spec)
{
    Status st = OK;
    IndexColumn *column = &spec->columns[spec->columns_count];
    Str part = column_name(table, key);

    if (part.ptr != NULL) {
        uint32_t at = ddl_column_at(table->columns, table->columns_count, part);
        if (at == UINT32_MAX && is_system_column(part))
            return ddl_unsupported(d, -1, "index creation on system columns is", NULL);
        if (at == UINT32_MAX)
            FAIL(d->ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" does not exist", STR_ARGS(part));
        *column = (IndexColumn){.column = table->columns[at].id,
                                .key = {.type = table->columns[at].type}};
    } else {
        TRY(add_expression(d, table, key, column, &part));
    }
    TRY(ddl_index_opclass(d, spec->method, key, column));
    TRY(sql_bind_collation(d->ctx, d->scope, d->bind, &key->collation, column->key.type.oid,
                           &column->collation));
    column->key.descending = key->order == AST_SORT_DESC;
    column->key.nulls_first =
        key->nulls == AST_NULLS_DEFAULT ? column->key.descending : key->nulls == AST_NULLS_FIRST;
    spec->name_parts[spec->columns_count] = part;
    spec->columns_count++;
done:
    return st;
}

static Status add_included(Ddl *d, const Table *table, const AstList *columns, IndexSpec *spec)
{
    Status st = OK;

    spec->included = scope_new_array(d->scope, uint32_t, columns->count + 1);
    for (uint32_t i = 0; i < columns->count; i++) {
        const AstIndexKey *key = (const AstIndexKey *)columns->items[i];
        if (key->column.ptr == NULL)
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
                 "expressions are not supported in included columns");
        TRY(ddl_include(d, table->columns, table->columns_count, key->column, spec));
    }
done:
    return st;
}

static Status add_predicate(Ddl *d, const Table *table, const AstNode *where, IndexSpec *spec)
{
    Status st = OK;
    Expr *bound;

    TRY(bind_indexed(d, table, where, OID_BOOL, &bound));
    if (!ddl_is_immutable(d, bound))
        TRY(mutable_error(d, "predicate"));
    TRY(ddl_store_expr(d, where, table, sql_type(OID_BOOL), &spec->predicate_sql));
done:
    return st;
}

Status ddl_exclusion_spec(Ddl *d, const Table *table, const AstExclusion *ast, IndexSpec *spec)
{
    Status st = OK;

    for (uint32_t i = 0; i < ast->keys.count; i++) {
        TRY(add_key(d, table, (const AstIndexKey *)ast->keys.items[i], spec));
        spec->columns[i].excludes = str_copy(d->scope, ast->operators.items[i]);
    }
    if (ast->where)
        TRY(add_predicate(d, table, ast->where, spec));
    TRY(ddl_check_index_spec(d, spec));
done:
    return st;
}

static Status wrong_relation(Ddl *d, const Object *object)
{
    static const char *const plurals[] = {
        [OBJECT_INDEX] = "indexes", [OBJECT_SEQUENCE] = "sequences", [OBJECT_VIEW] = "views"};
    Status st = error_raise(d->ctx, E_WRONG_OBJECT_TYPE, "cannot create index on relation \"%.*s\"",
                            STR_ARGS(object->name));

    error_detail(d->ctx, "This operation is not supported for %s.", plurals[object->kind]);
    return st;
}

static Status start_spec(Ddl *d, const AstCreateIndex *ast, IndexSpec *spec)
{
    Status st = check_supported(d, ast);

    *spec = (IndexSpec){
        .name = ast->name, .unique = ast->unique, .nulls_not_distinct = ast->nulls_not_distinct};
    return st == OK ? ddl_index_method(d, ast->method, &ast->options, spec) : st;
}

static Status finish_spec(Ddl *d, const AstCreateIndex *ast, const Table *table, IndexSpec *spec)
{
    Status st = OK;

    spec->columns = scope_new_array(d->scope, IndexColumn, ast->keys.count);
    spec->name_parts = scope_new_array(d->scope, Str, ast->keys.count);
    for (uint32_t i = 0; i < ast->keys.count; i++)
        TRY(add_key(d, table, (const AstIndexKey *)ast->keys.items[i], spec));
    TRY(add_included(d, table, &ast->including, spec));
    TRY(ddl_check_index_spec(d, spec));
    if (ast->where)
        TRY(add_predicate(d, table, ast->where, spec));
done:
    return st;
}

Status ddl_hypothetical_index(Ctx *ctx, Scope *scope, BindEnv *bind, const AstCreateIndex *ast,
                              const Table *table, Index **out)
{
    Status st = OK;
    DdlEnv env = {.bind = bind, .exec.catalog = (Catalog *)bind->catalog}; /* which is only read */
    Object object = {
        .kind = OBJECT_INDEX, .database = table->object.database, .schema = table->object.schema};
    IndexSpec spec;
    Ddl d;

    ddl_init(&d, ctx, scope, &env);
    TRY(start_spec(&d, ast, &spec));
    TRY(finish_spec(&d, ast, table, &spec));
    *out = ddl_index_of_spec(&d, table, &spec, object, RELATION_HYPOTHETICAL);
done:
    return st;
}

Status ddl_create_index(Ddl *d, const AstCreateIndex *ast)
{
    Status st = OK;
    const Object *object;
    IndexSpec spec;

    TRY(start_spec(d, ast, &spec));
    TRY(ddl_open(d, &ast->table->name,
                 (OpenSpec){.lock = ast->concurrently ? TABLE_SHARE_UPDATE_EXCLUSIVE : TABLE_SHARE},
                 &object));
    bool online = d->defers_copy = ast->concurrently && online_is_possible(d, object);

    if (!online)
        TRY(ddl_lock(d, object->oid, TABLE_SHARE));
    if (object->kind != OBJECT_TABLE)
        return wrong_relation(d, object);
    const Table *table = (const Table *)object;
    TRY(finish_spec(d, ast, table, &spec));
    if (ast->if_not_exists && catalog_relation(d->catalog, object->schema, ast->name)) {
        ddl_notice(d, "42P07", "relation \"%.*s\" already exists, skipping", STR_ARGS(ast->name));
        return OK;
    }
    OidList older = ddl_index_oids(d, table->object.oid);
    const Index *index = ddl_new_index(d, table, &spec, false);
    TRY(catalog_put(d->ctx, d->catalog, &index->object));
    table = (const Table *)catalog_by_oid(d->catalog, object->oid);
    if (index_methods[index->method].nearest &&
        !vector_index_spec(d->scope, table, index, &(AnnSpec){0}))
        ddl_notice(d, "00000",
                   "searches by this expression will be exact: only a vector column or a cast of "
                   "one gets a graph");
    if (online) {
        TRY(vector_index_build(d->ctx, d->scope, d->env, table, index)); /* no writer waits yet */
        return online_build_index(d, table, index);
    }
    TRY(ddl_build_index(d, table, index));
    TRY(ddl_propagate(d, table->object.oid, older, ast->table->only));
done:
    return st;
}
