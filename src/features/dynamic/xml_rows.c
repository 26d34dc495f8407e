// SPDX-License-Identifier: Apache-2.0
//
// What the mapping of tables to XML (catalog/routine/builtin_xml.def) cannot do in SQL: reading the
// rows and columns of any query. It runs read-only, with the caller's privileges. See dynamic.def.
#include "features/dynamic/dynamic_int.h"
#include "func/datum_kernel.h"
#include "func/xml/xml_build.h"
#include "session/nested/nested.h"
#include "sql/parse/parse.h"

#define XML_NAME_BYTES_MAX 1024 /* far above an identifier's limit */

Status dynamic_xml_name(Session *session UNUSED, FuncCall *call, const Datum *arg, Datum *out)
{
    StrBuf *text = kernel_buffer(call);

    if (datum_str(arg).len > XML_NAME_BYTES_MAX)
        return error_raise(call->ctx, E_NAME_TOO_LONG, "name is longer than %d bytes",
                           XML_NAME_BYTES_MAX);
    xml_append_name(text, datum_str(arg), true);
    return kernel_return(strbuf_str(text), out);
}

static Status parse_query(Ctx *ctx, Scope *scope, Str sql, bool may_fetch, const AstNode **out)
{
    Status st = OK;
    AstList parsed;

    TRY(sql_parse(ctx, scope, sql, &parsed));
    *out = parsed.count == 1 ? ((const AstStatement *)parsed.items[0])->body : NULL;
    if (!ast_is(*out, AST_SELECT) &&
        !(may_fetch && ast_is(*out, AST_FETCH) && !((const AstFetch *)*out)->move))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "only a single SELECT can be mapped to XML");
done:
    return st;
}

static Status append_row(FuncCall *call, const RowShape *shape, const Datum *row, bool shows_nulls,
                         StrBuf *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < shape->count; i++) {
        if (row[i].is_null && !shows_nulls)
            continue;
        strbuf_append_c(out, "  <");
        xml_append_name(out, shape->columns[i].name, true);
        strbuf_append_c(out, row[i].is_null ? " xsi:nil=\"true\"/>\n" : ">");
        if (row[i].is_null)
            continue;
        TRY(xml_append_value(call, out, &row[i], false));
        strbuf_append_c(out, "</");
        xml_append_name(out, shape->columns[i].name, true);
        strbuf_append_c(out, ">\n");
    }
done:
    return st;
}

/* (statement, whether NULLs are shown, the start tag of a row, its name) */
Status dynamic_xml_rows(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Scope *scope = scope_open(call->scope, "XML rows");
    NestedFrame frame = {.read_only = true};
    NestedQuery *query = scope_new(scope, NestedQuery);
    NestedResult result = {.scope = scope, .keep = KEEP_ALL};
    Arguments none = routine_arguments(NULL, NULL, 0);
    Str sql = str_copy(scope, datum_str(arg)), name = datum_str(&arg[3]);
    StrBuf *text = kernel_buffer(call);
    FuncCall each = *call;
    const AstNode *ast;
    Datum *row;

    TRY(parse_query(call->ctx, scope, sql, true, &ast));
    frame.read_only = ast->kind == AST_SELECT; /* FETCH changes its cursor */
    nested_query_init(query, scope, sql, ast);
    TRY(nested_enter(session, &frame));
    st = nested_run(session, query, &none.variables, &result);
    nested_leave(session);
    each.scope = scope_open(scope, "row");
    for (uint64_t i = 0; st == OK && i < result.count; i++) {
        size_t before = text->len;

        TRY(ctx_check_cancel(call->ctx));
        TRY(nested_row(call->ctx, each.scope, &result, i, &row));
        strbuf_append_str(text, datum_str(&arg[2]));
        TRY(append_row(&each, result.shape, row, arg[1].boolean, text));
        strbuf_printf(text, "</%.*s>\n\n", (int)name.len, name.ptr);
        scope_reset(each.scope);
        TRY(scope_charge(call->ctx, scope, text->len - before));
    }
done:
    scope_close(scope);
    return st == OK ? kernel_return(strbuf_str(text), out) : st;
}

static Status find_columns(Session *session, FuncCall *call, Str source, bool is_cursor,
                           PlannedStatement *out)
{
    Status st = OK;
    const AstNode *ast;
    BindEnv env;

    if (is_cursor) {
        const PlannedStatement *plan = session_cursor_plan(session, source);

        if (plan == NULL)
            FAIL(call->ctx, E_INVALID_CURSOR_NAME, "cursor \"%.*s\" does not exist",
                 (int)source.len, source.ptr);
        *out = *plan;
        return OK;
    }
    TRY(parse_query(call->ctx, call->state_scope, source, false, &ast));
    session_bind_env(session, &env, NULL, 0);
    env.text = source;
    TRY(sql_bind(call->ctx, call->state_scope, &env, ast, out));
done:
    return st;
}

Status dynamic_result_columns(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    Status st = OK;
    Scope *scope = call->state_scope;
    PlannedStatement plan = {0};

    TRY(find_columns(session, call, str_copy(scope, datum_str(arg)), arg[1].boolean, &plan));
    out->count = plan.result_columns_count;
    out->values = scope_new_array(scope, Datum, 2 * (size_t)out->count + 1);
    for (size_t i = 0; i < out->count; i++) {
        const PlanColumn *column = &plan.result_columns[i];
        Oid domain = plan.result_domains ? plan.result_domains[i] : OID_INVALID;

        out->values[2 * i] = datum_string(OID_TEXT, str_copy(scope, str_from(column->name)));
        out->values[2 * i + 1] = (Datum){.int64 = domain ? domain : column->type.oid};
    }
done:
    return st;
}
