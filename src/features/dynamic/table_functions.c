// SPDX-License-Identifier: Apache-2.0
//
// The extension tablefunc: crosstab and connectby. They run the caller's queries, read-only and
// with the caller's privileges, and read each value's text as the type of its result column. See
// dynamic.def.
#include "base/map.h"
#include "features/dynamic/dynamic_int.h"
#include "func/datum_kernel.h"
#include "func/quote.h"
#include "session/nested/nested.h"
#include "sql/parse/parse.h"
#include "types/record.h"

#define STR_ARGS(text) (int)(text).len, (text).ptr

/* One call and the rows that it returns. */
typedef struct Output {
    Session *session;
    FuncCall call; /* its scope lasts as long as the rows are read */
    const Datum *arg;
    uint32_t width;
    Datum *nulls; /* one for each column, of its type */
    Datum *row;   /* being filled */
    Str names;    /* of a record's fields; absent if the function has columns */
    DatumList values;
    uint32_t rows_count;
} Output;

/* The rows of a query as texts, one row after the other. */
typedef struct Source {
    const RowShape *shape;
    uint32_t count;
    DatumList texts;
} Source;

static const Datum *source_row(const Source *source, uint32_t at)
{
    return &source->texts.data[(size_t)at * source->shape->count];
}

static Status keep_texts(Output *out, Scope *scratch, const Datum *row, Source *source)
{
    Status st = OK;
    StrBuf text = {0};

    for (uint32_t i = 0; i < source->shape->count; i++) {
        Datum value = datum_null(sql_type(OID_TEXT));

        if (!row[i].is_null) {
            strbuf_clear(&text);
            type_output_datum(&text, &row[i], out->call.io);
            TRY(type_input(out->call.ctx, out->call.scope, value.type, strbuf_str(&text), NULL,
                           &value));
        }
        TRY(kernel_push(&out->call, &source->texts, value));
    }
done:
    scope_reset(scratch);
    strbuf_free(&text);
    return st;
}

static Status read_source(Output *out, Str sql, Source *source)
{
    Status st = OK;
    Ctx *ctx = out->call.ctx;
    Scope *scope = scope_open(out->call.scope, "source"), *scratch = scope_open(scope, "row");
    NestedQuery *query = scope_new(scope, NestedQuery);
    NestedResult result = {.scope = scope, .keep = KEEP_ALL};
    Arguments none = routine_arguments(NULL, NULL, 0);
    AstList parsed;
    Datum *row;

    *source = (Source){0};
    sql = str_copy(scope, sql);
    TRY(sql_parse(ctx, scope, sql, &parsed));
    if (parsed.count != 1 || !ast_is(((const AstStatement *)parsed.items[0])->body, AST_SELECT))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "%s needs a single SELECT", out->call.func->name);
    nested_query_init(query, scope, sql, ((const AstStatement *)parsed.items[0])->body);
    TRY(nested_run(out->session, query, &none.variables, &result));
    RowShape *shape = scope_new(out->call.scope, RowShape);
    Column *columns = scope_new_array(out->call.scope, Column, result.shape->count + 1);

    for (uint32_t i = 0; i < result.shape->count; i++)
        columns[i].type = result.shape->columns[i].type;
    *shape = (RowShape){.count = result.shape->count, .columns = columns};
    source->shape = shape;
    for (; source->count < result.count; source->count++) {
        TRY(ctx_check_cancel(ctx));
        TRY(nested_row(ctx, scratch, &result, source->count, &row));
        TRY(keep_texts(out, scratch, row, source));
    }
done:
    scope_close(scope);
    return st;
}

static Status set_column(Output *out, uint32_t at, const Datum *text)
{
    out->row[at] = out->nulls[at];
    if (text->is_null)
        return OK;
    return type_input(out->call.ctx, out->call.scope, out->nulls[at].type, datum_str(text),
                      out->call.io, &out->row[at]);
}

static Status end_row(Output *out)
{
    Status st = ctx_check_cancel(out->call.ctx);
    Datum record = {.type = sql_type(OID_RECORD)};

    if (st == OK && out->call.func->template_arg) {
        TRY(record_make(out->call.ctx, out->call.scope, out->row, out->width, out->names,
                        &record.string));
        TRY(kernel_push(&out->call, &out->values, record));
    }
    for (uint32_t i = 0; st == OK && !out->call.func->template_arg && i < out->width; i++)
        st = kernel_push(&out->call, &out->values, out->row[i]);
    memcpy(out->row, out->nulls, out->width * sizeof *out->row);
    out->rows_count++;
done:
    return st;
}

static Status describe_columns(Output *out)
{
    const FuncInfo *func = out->call.func;
    const Datum *last = &out->arg[out->call.args_count - 1];

    if (!func->template_arg) {
        out->width = 1;
        for (const char *c = func->column_names; *c; c++)
            out->width += *c == ',';
        out->nulls = scope_new_array(out->call.scope, Datum, out->width);
        for (uint32_t i = 0; i < out->width; i++)
            out->nulls[i] = datum_null(sql_type(func->columns[i]));
    } else if (last->type.oid == OID_RECORD) {
        out->nulls = record_fields(out->call.scope, datum_str(last), &out->width);
        out->names = record_names_bytes(datum_str(last));
    } else {
        return error_raise(out->call.ctx, E_FEATURE_NOT_SUPPORTED,
                           "function returning record called in context that cannot accept type "
                           "record");
    }
    out->row = scope_new_array(out->call.scope, Datum, out->width);
    memcpy(out->row, out->nulls, out->width * sizeof *out->row);
    return OK;
}

static Status produce(Session *session, FuncCall *call, const Datum *arg, Status (*fill)(Output *),
                      FuncRows *rows)
{
    Status st = OK;
    Output out = {.session = session, .call = *call, .arg = arg};
    NestedFrame frame = {.read_only = true};

    out.call.ctx = session_ctx(session);
    out.call.scope = call->state_scope;
    TRY(describe_columns(&out));
    TRY(nested_enter(session, &frame));
    st = fill(&out);
    nested_leave(session);
    *rows = (FuncRows){out.values.data, out.rows_count};
done:
    return session_pass_error(session, call, st);
}

static Status wrong_columns(Output *out, Status status, const char *detail)
{
    Status st = error_raise(out->call.ctx, status, "invalid return type");

    error_detail(out->call.ctx, "%s", detail);
    return st;
}

// --- crosstab -----------------------------------------------------------------------------------

/* Consecutive rows with the same name make one row of the result. */
static bool ends_group(const Source *source, uint32_t at)
{
    if (at + 1 == source->count)
        return true;
    const Datum *name = source_row(source, at), *next = source_row(source, at + 1);

    if (name->is_null || next->is_null)
        return name->is_null != next->is_null;
    return !str_equal(datum_str(name), datum_str(next));
}

static Status pivot_in_order(Output *out)
{
    Status st = OK;
    Source source;
    uint32_t filled = 0;

    TRY(read_source(out, datum_str(&out->arg[0]), &source));
    if (source.count == 0)
        return OK;
    if (source.shape->count != 3)
        FAIL(out->call.ctx, E_INVALID_PARAMETER_VALUE,
             "the query of crosstab must return 3 columns: row name, category and value");
    for (uint32_t i = 0; i < out->width; i++) {
        if (out->width < 2 || out->nulls[i].type.oid != source.shape->columns[i ? 2 : 0].type.oid)
            return wrong_columns(out, i ? E_SYNTAX : E_DATATYPE_MISMATCH,
                                 "The columns must have the types of the row name and the value.");
    }
    for (uint32_t i = 0; i < source.count; i++) {
        if (++filled < out->width)
            TRY(set_column(out, filled, &source_row(&source, i)[2]));
        if (!ends_group(&source, i))
            continue;
        TRY(set_column(out, 0, source_row(&source, i)));
        TRY(end_row(out));
        filled = 0;
    }
done:
    return st;
}

/* Maps each category to its text in `categories`. */
static Status read_categories(Output *out, Source *categories, StrMap *by_name)
{
    Status st = OK;

    TRY(read_source(out, datum_str(&out->arg[1]), categories));
    for (uint32_t i = 0; i < categories->count; i++) {
        const Datum *name = source_row(categories, i);

        if (categories->shape->count != 1 || name->is_null)
            FAIL(out->call.ctx, E_SYNTAX,
                 "the query of categories must return 1 column without NULL");
        if (strmap_get(by_name, datum_str(name)))
            FAIL(out->call.ctx, E_DUPLICATE_OBJECT, "duplicate category name");
        strmap_put(by_name, datum_str(name), (void *)name);
    }
done:
    return st;
}

/* The columns before the category and the value come from the first row of each group. */
static Status pivot_by_category(Output *out)
{
    Status st = OK;
    StrMap *by_name = strmap_new(out->call.scope);
    Source source, categories;

    TRY(read_categories(out, &categories, by_name));
    TRY(read_source(out, datum_str(&out->arg[0]), &source));
    if (source.count == 0)
        return OK;
    if (categories.count == 0)
        FAIL(out->call.ctx, E_SYNTAX, "the query of categories must return at least one row");
    if (source.shape->count < 3)
        FAIL(out->call.ctx, E_INVALID_PARAMETER_VALUE,
             "the query of crosstab must return a row name, a category and a value");
    uint32_t leading = source.shape->count - 2;

    if (out->width != leading + categories.count)
        return wrong_columns(out, E_SYNTAX, "There must be one column for each category.");
    for (uint32_t i = 0; i < source.count; i++) {
        const Datum *row = source_row(&source, i);
        const Datum *category =
            row[leading].is_null ? NULL : strmap_get(by_name, datum_str(&row[leading]));

        for (uint32_t k = 0; k < leading && (i == 0 || ends_group(&source, i - 1)); k++)
            TRY(set_column(out, k, &row[k]));
        if (category)
            TRY(set_column(out, leading + (uint32_t)(category - categories.texts.data),
                           &row[leading + 1]));
        if (ends_group(&source, i))
            TRY(end_row(out));
    }
done:
    return st;
}

Status dynamic_crosstab(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    return produce(session, call, arg, pivot_in_order, out);
}

Status dynamic_crosstab_by_category(Session *session, FuncCall *call, const Datum *arg,
                                    FuncRows *out)
{
    return produce(session, call, arg, pivot_by_category, out);
}

// --- connectby ----------------------------------------------------------------------------------

typedef struct TreeNode {
    struct TreeNode *parent;
    Datum key, parent_key;
    int32_t level;
    Source children;
    uint32_t visited;
} TreeNode;

typedef struct TreeWalk {
    Output *out;
    Str table, key, parent, order; /* as SQL; `order` is empty if the arguments have none */
    const Datum *delimiter;        /* NULL: the result has no branch */
    bool is_ordered;
    int32_t levels_max; /* 0: no limit */
} TreeWalk;

static Status read_children(const TreeWalk *walk, TreeNode *node)
{
    StrBuf sql = {0};

    strbuf_printf(&sql, "SELECT %.*s, %.*s FROM %.*s WHERE %.*s = ", STR_ARGS(walk->key),
                  STR_ARGS(walk->parent), STR_ARGS(walk->table), STR_ARGS(walk->parent));
    sql_quote_literal(&sql, datum_str(&node->key));
    strbuf_printf(&sql, " AND %.*s <> %.*s%s%.*s", STR_ARGS(walk->key), STR_ARGS(walk->parent),
                  walk->is_ordered ? " ORDER BY " : "", STR_ARGS(walk->order));
    Status st = read_source(walk->out, strbuf_str(&sql), &node->children);

    strbuf_free(&sql);
    if (st == OK && node->children.shape->count != 2)
        return wrong_columns(walk->out, E_DATATYPE_MISMATCH, "A key must be a single column.");
    return st;
}

/* The keys from the root to the node. */
static Status set_branch(const TreeWalk *walk, const TreeNode *node, uint32_t at)
{
    Output *out = walk->out;
    const TreeNode **path = NULL;
    StrBuf text = {0};
    Status st = scope_alloc_data(out->call.ctx, out->call.scope,
                                 ((size_t)node->level + 1) * sizeof(void *), (void **)&path);

    if (st != OK)
        return st;
    for (const TreeNode *step = node; step; step = step->parent)
        path[step->level] = step;
    for (int32_t i = 0; i <= node->level; i++) {
        strbuf_append_str(&text, i ? datum_str(walk->delimiter) : STR(""));
        strbuf_append_str(&text, datum_str(&path[i]->key));
    }
    st = set_column(out, at, (Datum[]){datum_string(OID_TEXT, strbuf_str(&text))});
    strbuf_free(&text);
    return st;
}

static Status visit(const TreeWalk *walk, TreeNode *node)
{
    Status st = OK;
    Output *out = walk->out;

    for (const TreeNode *above = node->parent; above; above = above->parent) {
        if (str_equal(datum_str(&above->key), datum_str(&node->key)))
            FAIL(out->call.ctx, E_INVALID_RECURSION, "infinite recursion detected");
    }
    TRY(set_column(out, 0, &node->key));
    TRY(set_column(out, 1, &node->parent_key));
    out->row[2] = (Datum){.type = sql_type(OID_INT4), .int32 = node->level};
    if (walk->delimiter)
        TRY(set_branch(walk, node, 3));
    if (walk->is_ordered)
        out->row[out->width - 1] =
            (Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)out->rows_count + 1};
    TRY(end_row(out));
    if (walk->levels_max <= 0 || node->level < walk->levels_max)
        TRY(read_children(walk, node));
done:
    return st;
}

/* The arguments: table, key, parent key, [order], start, depth, [delimiter]. */
static Status walk_tree(Output *out)
{
    Status st = OK;
    const Datum *arg = out->arg;
    uint32_t start = arg[4].type.oid == OID_INT4 ? 3 : 4;
    TreeWalk walk = {.out = out,
                     .table = datum_str(&arg[0]),
                     .key = datum_str(&arg[1]),
                     .parent = datum_str(&arg[2]),
                     .is_ordered = start == 4,
                     .order = start == 4 ? datum_str(&arg[3]) : STR(""),
                     .levels_max = arg[start + 1].int32,
                     .delimiter = out->call.func->args_count > start + 2 ? &arg[start + 2] : NULL};
    TreeNode root = {.key = arg[start], .parent_key = datum_null(sql_type(OID_TEXT))};

    if (out->width != 3u + (walk.delimiter != NULL) + walk.is_ordered ||
        out->nulls[2].type.oid != OID_INT4 ||
        (walk.is_ordered && out->nulls[out->width - 1].type.oid != OID_INT4))
        return wrong_columns(
            out, E_DATATYPE_MISMATCH,
            "The columns are the key, the parent's key, an integer level, the branch "
            "if a delimiter is given, and an integer position if an order is.");
    TRY(visit(&walk, &root));
    for (TreeNode *node = &root; node;) {
        if (node->visited == node->children.count) {
            node = node->parent;
            continue;
        }
        const Datum *row = source_row(&node->children, node->visited++);
        TreeNode *child = scope_new(out->call.scope, TreeNode);

        *child = (TreeNode){node, row[0], row[1], .level = node->level + 1};
        if (child->key.is_null)
            continue;
        node = child;
        TRY(visit(&walk, node));
    }
done:
    return st;
}

Status dynamic_connectby(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    return produce(session, call, arg, walk_tree, out);
}
