// SPDX-License-Identifier: Apache-2.0
//
// Looks a call up in call_syntax.def.
// See call_syntax.h.
#include "sql/parse/call_syntax.h"

static const struct {
    CallSyntax id;
    const char *name;
    uint32_t args_min, args_max;
} rows[] = {
#define CALL_SYNTAX(id, name, args_min, args_max) {id, name, args_min, args_max},
#include "sql/parse/call_syntax.def"
#undef CALL_SYNTAX
};

CallSyntax call_syntax(const AstFuncCall *call)
{
    uint32_t count = call->args.count;

    if (call->name.schema.ptr && !str_is(call->name.schema, "pg_catalog"))
        return CALL_SYNTAX_NONE;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        if (count >= rows[i].args_min && count <= rows[i].args_max &&
            str_is(call->name.name, rows[i].name))
            return rows[i].id;
    }
    return CALL_SYNTAX_NONE;
}

bool call_syntax_is_xml_table_text(const AstNode *value)
{
    if (ast_is(value, AST_FUNC_CALL) &&
        call_syntax((const AstFuncCall *)value) == CALL_SYNTAX_XML_TABLE_NOT_NULL)
        value = ((const AstFuncCall *)value)->args.items[0];
    if (ast_is(value, AST_COALESCE))
        value = ((const AstCoalesce *)value)->args.items[0];
    if (!ast_is(value, AST_INDIRECTION))
        return false;
    const AstNode *array = ((const AstIndirection *)value)->arg;

    if (!ast_is(array, AST_COLUMN_REF))
        return false;
    const AstNames *path = &((const AstColumnRef *)array)->path;

    return path->count && str_is(path->items[path->count - 1], XML_TABLE_TEXTS);
}
