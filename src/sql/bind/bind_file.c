// SPDX-License-Identifier: Apache-2.0
//
// Table functions over outside data: read_parquet, read_csv, read_json, iceberg_scan and
// read_postgres. Their arguments are constants, because the data determines the columns. One
// thread.
#include "catalog/acl.h"
#include "foreign/foreign.h"
#include "os/file.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/external/bind_external.h"
#include "sql/bind/routine/routine_int.h"
#include "types/array.h"

static const ForeignReader *find_reader(const AstNode *node)
{
    static const ForeignReader *const readers[] = {&parquet_reader, &csv_reader, &json_reader,
                                                   &iceberg_reader, &postgres_reader};
    const AstFuncCall *call = (const AstFuncCall *)node;

    for (size_t i = 0; node->kind == AST_FUNC_CALL && i < ARRAY_COUNT(readers); i++) {
        if (call->name.schema.ptr == NULL && str_is(call->name.name, readers[i]->name))
            return readers[i];
    }
    return NULL;
}

bool bind_is_file_function(const AstNode *node)
{
    return find_reader(node) != NULL;
}

static Status bind_argument(Binder *b, Level *level, const AstNode *arg, Expr **out)
{
    Status st = OK;

    TRY(bind_expr_in(b, level, CLAUSE_FROM_FUNCTION, arg, out));
    TRY(bind_resolve_unknown(b, out));
    *out = sql_fold(b->scope, b->env, *out);
done:
    return st;
}

/* DuckDB writes an option as name = value, which is a comparison here. */
static void hint_at_arrow(Binder *b, const AstNode *arg)
{
    const AstOp *op = (const AstOp *)arg;

    if (arg->kind != AST_OP || !str_is(op->op.name, "=") || !ast_is(op->left, AST_COLUMN_REF))
        return;
    const AstColumnRef *name = (const AstColumnRef *)op->left;
    if (name->path.count == 1 && !name->star)
        error_hint(b->ctx, "To set an option, write %s => value.", bind_c(b, name->path.items[0]));
}

/* A text, or an array of texts. */
static Status add_locations(Binder *b, Level *level, const AstNode *arg, ForeignSource *source)
{
    Status st = OK;
    const char *function = source->reader->name;
    ArrayView array = {.count = 1};
    Expr *expr;

    TRY(bind_argument(b, level, arg, &expr));
    if (expr->type.oid != OID_TEXT && expr->type.oid != OID_VARCHAR &&
        expr->type.oid != OID_TEXT_ARRAY)
        BIND_FAIL(b, expr->location, E_DATATYPE_MISMATCH,
                  "argument of %s must be type text or text[]", function);
    if (expr->kind != EXPR_CONST)
        BIND_FAIL(b, expr->location, E_FEATURE_NOT_SUPPORTED, "file names of %s must be constants",
                  function);
    bool is_array = expr->type.oid == OID_TEXT_ARRAY && !expr->constant.is_null;
    if (is_array)
        array_view(strview_str(&expr->constant.string), &array);
    for (uint32_t i = 0; i < array.count; i++) {
        Datum name = is_array ? array_get(&array, i) : expr->constant;
        if (name.is_null)
            FAIL(b->ctx, E_NULL_VALUE_NOT_ALLOWED, "file names of %s must not be null", function);
        array_push(b->scope, &source->locations, str_copy(b->scope, strview_str(&name.string)));
    }
done:
    if (st == E_UNDEFINED_COLUMN)
        hint_at_arrow(b, arg);
    return st;
}

static Status add_option(Binder *b, Level *level, const AstNamedArg *arg, ForeignSource *source)
{
    Status st = OK;
    StrBuf text = {0};
    Expr *value;

    TRY(bind_argument(b, level, arg->arg, &value));
    if (value->kind != EXPR_CONST || value->constant.is_null)
        FAIL(b->ctx, E_INVALID_PARAMETER_VALUE, "%s must be a constant that is not null",
             bind_c(b, arg->name));
    type_output_datum(&text, &value->constant, b->env->io);
    array_push(b->scope, &source->options,
               (ForeignOption){bind_c(b, arg->name), scope_strdup(b->scope, strbuf_c(&text))});
done:
    strbuf_free(&text);
    return st;
}

/* Declared columns take the Parquet columns of the same names, converted. */
static Status select_declared(Binder *b, Level *level, const ForeignSource *declared,
                              bool has_filename, BoundQuery *query)
{
    Status st = OK;
    TargetList stored = {0}, wanted = {0};

    bind_query_values(b, query, &stored);
    for (uint32_t i = 0; i < declared->columns.count; i++) {
        const ForeignColumn *column = &declared->columns.data[i];
        Target target = {.name = column->name};
        for (uint32_t k = 0; k < stored.count; k++) {
            if ((target.expr ? str_equal : str_equal_nocase)(stored.data[k].name, column->name))
                target.expr = stored.data[k].expr;
        }
        if (target.expr == NULL)
            FAIL(b->ctx, E_UNDEFINED_COLUMN, "the files have no column \"%.*s\"",
                 STR_ARGS(column->name));
        bool assigns = bind_has_cast(b, target.expr->type.oid, column->type.oid, CAST_ASSIGNMENT);
        TRY(bind_coerce(b, target.expr, column->type, assigns ? CAST_ASSIGNMENT : CAST_EXPLICIT, -1,
                        &target.expr));
        array_push(b->scope, &wanted, target);
    }
    if (has_filename)
        array_push(b->scope, &wanted, array_last(&stored));
    bind_reproject(b, level, &wanted, query);
done:
    return st;
}

Status bind_foreign_source(Binder *b, Level *level, ForeignSource *source, BoundQuery *out)
{
    Status st = OK;
    const ForeignSource declared = *source;
    bool is_parquet = source->reader->next == NULL;

    if (b->env->on_loop)
        FAIL(b->ctx, STATUS_TO_POOL, "files are not read on the event loop");
    source->session = b->env->session;
    b->reads_outside = true;
    TRY(foreign_describe(b->ctx, b->scope, source));
    uint32_t count = source->columns.count;
    uint32_t *column_at = scope_new_array(b->scope, uint32_t, count + 1);
    const Str *labels = foreign_labels(b->scope, source->columns.data, count);
    *out = (BoundQuery){.plan = plan_new(b->scope, PLAN_VIRTUAL, count),
                        .columns_count = count,
                        .columns = scope_new_array(b->scope, BoundColumn, count + 1)};
    for (uint32_t i = 0; i < count; i++) {
        BoundColumn column = {.name = labels[i],
                              .id = bind_new_column(b, level),
                              .type = source->columns.data[i].type,
                              .declared = true,
                              .location = -1};
        column_at[i] = i;
        out->columns[i] = column;
        out->plan->columns[i] = (PlanColumn){column.id, column.type, bind_c(b, column.name)};
    }
    out->plan->virtual_table = (VirtualPlan){.files = is_parquet ? source->format : NULL,
                                             .foreign = is_parquet ? NULL : source,
                                             .name = source->reader->name,
                                             .column_at = column_at};
    if (is_parquet && source->is_declared)
        TRY(select_declared(b, level, &declared, source->has_filename, out));
done:
    return st;
}

/* Reads the column definition list. `*out` has each column's domain and collation. */
static Status declare_columns(Binder *b, const AstList *definitions, ForeignSource *source,
                              Column **out)
{
    Status st = OK;

    if (definitions->count > FOREIGN_COLUMNS_MAX)
        FAIL(b->ctx, E_TOO_MANY_COLUMNS, "column definition lists can have at most %d entries",
             FOREIGN_COLUMNS_MAX);
    *out = scope_new_array(b->scope, Column, definitions->count + 1);
    for (uint32_t i = 0; i < definitions->count; i++) {
        const AstColumnDef *def = (const AstColumnDef *)definitions->items[i];
        ForeignColumn column = {.name = str_copy(b->scope, def->name)};
        Column *declared = &(*out)[i];
        const UserType *domain;
        TRY(bind_type_domain(b, def->type, &column.type, &domain));
        if (type_info(column.type.oid)->category == 'P')
            FAIL(b->ctx, E_INVALID_TABLE_DEFINITION, "column \"%.*s\" has a pseudo-type",
                 STR_ARGS(def->name));
        TRY(sql_bind_collation(b->ctx, b->scope, b->env, &def->collation, column.type.oid,
                               &declared->collation));
        if (domain)
            declared->domain = domain->object.oid;
        if (domain && declared->collation == OID_INVALID)
            declared->collation = domain->collation;
        array_push(b->scope, &source->columns, column);
    }
done:
    return st;
}

/* What COPY FROM STDIN has received needs no right to the server's files. */
static bool take_upload(Binder *b, const AstList *args, ForeignSource *source)
{
    if (source->reader != &parquet_reader || args->count || b->env->on_loop)
        return false;
    const ForeignSession *session = foreign_session(b->env->session);
    source->upload = session ? session->upload : NULL;
    if (source->upload)
        array_push(b->scope, &source->locations, str_from(source->upload->path));
    return source->upload != NULL;
}

Status bind_file_function(Binder *b, Level *level, const AstRangeFunction *ast, const AstNode *call,
                          Plan **out)
{
    Status st = OK;
    const AstList *args = &((const AstFuncCall *)call)->args;
    ForeignSource *source = scope_new(b->scope, ForeignSource);
    const ForeignReader *reader = source->reader = find_reader(call);
    BoundQuery query;
    Column *declared;

    bool may_read = reader->reads_files
                        ? acl_has_role(b->env->catalog, b->role, ROLE_READ_SERVER_FILES)
                        : acl_is_superuser(b->env->catalog, b->role);
    if (!take_upload(b, args, source) && !may_read)
        FAIL(b->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for function %s", reader->name);
    if (ast->ordinality)
        return bind_unsupported(b, ast->node.location,
                                scope_printf(b->scope, "WITH ORDINALITY of %s is", reader->name));
    for (uint32_t i = 0; i < args->count; i++) {
        if (args->items[i]->kind == AST_NAMED_ARG)
            TRY(add_option(b, level, (const AstNamedArg *)args->items[i], source));
        else
            TRY(add_locations(b, level, args->items[i], source));
    }
    if (source->locations.count == 0 && reader->reads_files)
        FAIL(b->ctx, E_UNDEFINED_FUNCTION, "%s needs the name of a file", reader->name);
    TRY(declare_columns(b, &ast->column_defs, source, &declared));
    TRY(bind_foreign_source(b, level, source, &query));
    if (source->is_declared) { /* columns from paths may follow the declared ones */
        Column *all = scope_new_array(b->scope, Column, query.columns_count);
        memcpy(all, declared, ast->column_defs.count * sizeof *all);
        TRY(bind_declared_columns(b, level, all, &query));
    }
    RangeItem *item = bind_add_query_item(
        b, level, ast->alias ? ast->alias->name : str_from(reader->name), &query);
    item->is_subquery = false;
    item->table_name = str_from(reader->name);
    *out = query.plan;
    TRY(bind_apply_alias(b, item, ast->alias, ast->node.location));
done:
    return st;
}
