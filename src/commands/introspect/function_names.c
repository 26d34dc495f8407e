// SPDX-License-Identifier: Apache-2.0
//
// Functions and operators by name, with their types and without: the texts of regproc,
// regprocedure, regoper and regoperator. What they name is built in. Any thread.
#include "commands/introspect/function_names.h"

#include "func/param_names.h"
#include "sql/ident.h"
#include "sql/sql.h"

/* "int4, text" -> oids; false if a type does not exist or there are too many. */
static bool parse_types(Str list, Oid *out, uint32_t *count)
{
    *count = 0;
    while (str_trim(list).len) {
        const char *comma = memchr(list.ptr, ',', list.len);
        size_t length = comma ? (size_t)(comma - list.ptr) : list.len;
        Str name = str_trim((Str){list.ptr, length});
        const TypeInfo *info = str_is(name, "\"char\"") ? type_info(OID_CHAR) : type_by_name(name);
        if (info == NULL || *count == FUNC_ARGS_MAX)
            return false;
        out[(*count)++] = info->oid;
        length += comma != NULL;
        list = (Str){list.ptr + length, list.len - length};
    }
    return true;
}

static bool same_types(const Oid *a, uint32_t a_count, const Oid *b, uint32_t b_count)
{
    return a_count == b_count && memcmp(a, b, a_count * sizeof *a) == 0;
}

/* With the VARIADIC parameter. Returns their number. */
static uint32_t declared_types(const FuncInfo *func, Oid out[FUNC_ARGS_MAX + 1])
{
    memcpy(out, func->args, sizeof func->args);
    out[func->args_count] = func->variadic ? func_variadic_array(func) : OID_INVALID;
    return func->args_count + (func->variadic != OID_INVALID);
}

/* 'lower(text)'::regprocedure */
static Status input_procedure(Ctx *ctx, Scope *scope, Str text, int64_t *out)
{
    Status st = OK;
    const char *open = memchr(text.ptr, '(', text.len);
    Oid args[FUNC_ARGS_MAX];
    uint32_t args_count, count;
    AstName name;

    if (open == NULL || text.ptr[text.len - 1] != ')')
        FAIL(ctx, E_INVALID_TEXT, "expected a left parenthesis");
    TRY(ident_parse_name(ctx, scope, (Str){text.ptr, (size_t)(open - text.ptr)}, &name));
    Str list = {open + 1, (size_t)(text.ptr + text.len - open - 2)};
    *out = -1;
    if (parse_types(list, args, &args_count)) {
        const FuncInfo *const *funcs = func_overloads(name.name, &count);
        for (uint32_t i = 0; i < count; i++) {
            Oid types[FUNC_ARGS_MAX + 1];
            if (same_types(types, declared_types(funcs[i], types), args, args_count))
                *out = funcs[i]->oid;
        }
        const AggInfo *const *aggs = agg_overloads(name.name, &count);
        for (uint32_t i = 0; i < count; i++) {
            if (same_types(aggs[i]->args, aggs[i]->args_count, args, args_count))
                *out = aggs[i]->oid;
        }
    }
    if (*out < 0)
        FAIL(ctx, E_UNDEFINED_FUNCTION, "function \"%.*s\" does not exist", (int)text.len,
             text.ptr);
done:
    return st;
}

/* '=(int4,int4)'::regoperator; regoper has no types and needs but one operator of the name. */
static Status input_operator(Ctx *ctx, bool with_types, Str text, int64_t *out)
{
    Status st = OK;
    const char *open = memchr(text.ptr, '(', text.len);
    Str name = {text.ptr, open ? (size_t)(open - text.ptr) : text.len};
    Oid args[FUNC_ARGS_MAX];
    uint32_t args_count = 0, count, found = 0;

    if (with_types && (open == NULL || text.ptr[text.len - 1] != ')'))
        FAIL(ctx, E_INVALID_TEXT, "expected a left parenthesis");
    if (name.len > 11 && memcmp(name.ptr, "pg_catalog.", 11) == 0)
        name = (Str){name.ptr + 11, name.len - 11};
    const OperatorInfo *const *operators = operator_overloads(name, &count);
    if (with_types && (!parse_types((Str){open + 1, (size_t)(text.ptr + text.len - open - 2)}, args,
                                    &args_count) ||
                       args_count != 2))
        count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (with_types && (operators[i]->left != args[0] || operators[i]->right != args[1]))
            continue;
        found++;
        *out = operators[i]->oid;
    }
    if (found != 1)
        FAIL(ctx, found ? E_AMBIGUOUS_FUNCTION : E_UNDEFINED_FUNCTION, "%s %.*s",
             found ? "more than one operator named" : "operator does not exist:", (int)text.len,
             text.ptr);
done:
    return st;
}

Status function_name_input(Ctx *ctx, Oid type, Str text, int64_t *out)
{
    Scope *scope = scope_open(NULL, "reg input");
    Status st = type == OID_REGPROCEDURE ? input_procedure(ctx, scope, text, out)
                                         : input_operator(ctx, type == OID_REGOPERATOR, text, out);

    scope_close(scope);
    return st;
}

static void append_types(StrBuf *out, const Oid *types, uint32_t count)
{
    Scope *scope = scope_open(NULL, "types");

    for (uint32_t i = 0; i < count; i++)
        strbuf_printf(out, "%c%s", i ? ',' : '(', type_format(scope, sql_type(types[i])));
    strbuf_append_c(out, count ? ")" : "()");
    scope_close(scope);
}

static bool append_procedure(StrBuf *out, Oid oid, bool with_types)
{
    const FuncInfo *func = func_by_oid(oid);
    const AggInfo *agg = func ? NULL : agg_by_oid(oid);

    if (func == NULL && agg == NULL)
        return false;
    strbuf_append_c(out, func ? func->name : agg->name);
    Oid types[FUNC_ARGS_MAX + 1];
    if (with_types)
        append_types(out, func ? types : agg->args,
                     func ? declared_types(func, types) : agg->args_count);
    return true;
}

static bool append_operator(StrBuf *out, Oid oid, bool with_types)
{
    const OperatorInfo *op = operator_by_oid(oid);

    if (op == NULL)
        return false;
    strbuf_append_c(out, op->name);
    if (with_types)
        append_types(out, (Oid[]){op->left, op->right}, 2);
    return true;
}

bool function_name_output(Oid type, Oid oid, StrBuf *out)
{
    if (type == OID_REGPROC || type == OID_REGPROCEDURE)
        return append_procedure(out, oid, type == OID_REGPROCEDURE);
    return append_operator(out, oid, type == OID_REGOPERATOR);
}
