// SPDX-License-Identifier: Apache-2.0
//
// The options of EXPLAIN, and the table of its formats.
// See explain.h.
#include "explain/explain.h"

static const ExplainFormat explain_formats[] = {
    {"text", explain_text}, {"json", explain_json}, {"yaml", explain_yaml},
    {"xml", explain_xml},   {"dot", explain_dot},   {"html", explain_html},
};

static Status read_format(Ctx *ctx, Scope *scope, const AstOption *option,
                          const ExplainFormat **out)
{
    Str name;
    Status st = ast_option_string(ctx, scope, option, &name);

    if (st != OK)
        return st;
    for (uint32_t i = 0; i < ARRAY_COUNT(explain_formats); i++) {
        *out = &explain_formats[i];
        if (str_equal_nocase(name, str_from((*out)->name)))
            return OK;
    }
    st = error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "EXPLAIN format \"%.*s\" is not supported",
                     (int)name.len, name.ptr);
    error_hint(ctx, "The formats are text, json, yaml, xml, dot and html.");
    return st;
}

Status explain_read_options(Ctx *ctx, Scope *scope, const AstExplain *ast, ExplainOptions *out)
{
    static const char *const accepted[] = {"verbose", "buffers", "timing", "settings", "wal"};
    Status st = OK;
    bool summary_given = false;

    *out = (ExplainOptions){.costs = true, .format = explain_formats};
    for (uint32_t i = 0; i < ast->options.count; i++) {
        const AstOption *option = (const AstOption *)ast->options.items[i];
        bool ignored;
        bool known = false;
        if (str_is(option->name, "analyze")) {
            TRY(ast_option_bool(ctx, option, &out->analyze));
            continue;
        }
        if (str_is(option->name, "costs")) {
            TRY(ast_option_bool(ctx, option, &out->costs));
            continue;
        }
        if (str_is(option->name, "summary")) {
            TRY(ast_option_bool(ctx, option, &out->summary));
            summary_given = true;
            continue;
        }
        if (str_is(option->name, "format")) {
            TRY(read_format(ctx, scope, option, &out->format));
            continue;
        }
        for (uint32_t k = 0; k < ARRAY_COUNT(accepted); k++)
            known = known || str_is(option->name, accepted[k]);
        if (!known)
            FAIL(ctx, E_SYNTAX, "unrecognized EXPLAIN option \"%.*s\"", (int)option->name.len,
                 option->name.ptr);
        TRY(ast_option_bool(ctx, option, &ignored));
    }
    if (!summary_given)
        out->summary = out->analyze;
done:
    return st;
}
