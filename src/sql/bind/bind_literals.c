// SPDX-License-Identifier: Apache-2.0
//
// A long INSERT of literals: each column's texts are read as its type at once, as COPY does. Where
// a value is not plainly of its column's type (1.5 for an integer, a text that is none), nothing is
// given, and the statement goes the way of all others, which knows how to round and how to refuse.
#include "sql/bind/query_int.h"

static bool takes(Oid oid, AstLiteralKind kind)
{
    if (kind == AST_LITERAL_NUMBER)
        return oid == OID_INT2 || oid == OID_INT4 || oid == OID_INT8 || oid == OID_NUMERIC ||
               oid == OID_FLOAT4 || oid == OID_FLOAT8;
    return kind != AST_LITERAL_BOOL || oid == OID_BOOL;
}

/* '' becomes '. */
static Str unquote(Scope *scope, Str text)
{
    char *copy = scope_alloc(scope, text.len);
    size_t len = 0;

    for (size_t i = 0; i < text.len; i++) {
        copy[len++] = text.ptr[i];
        i += text.ptr[i] == '\'';
    }
    return str_make(copy, len);
}

/* The texts of column `at`; false if one is of a kind that the type does not take. */
static bool gather(Binder *b, const AstLiteralRows *rows, uint32_t at, Oid oid, Str *texts)
{
    for (uint32_t i = 0; i < rows->count; i++) {
        const AstLiteral *value = &rows->values.data[(size_t)i * rows->width + at];

        if (!takes(oid, value->kind))
            return false;
        texts[i] = str_make(b->env->text.ptr + value->start, value->bytes);
        if (value->kind == AST_LITERAL_NULL)
            texts[i] = (Str){0};
        else if (value->kind == AST_LITERAL_QUOTED)
            texts[i] = unquote(b->scope, texts[i]);
    }
    return true;
}

bool bind_literals(Binder *b, const AstLiteralRows *rows, const SqlType *types, Batch *out)
{
    Str *texts = scope_new_array(b->scope, Str, rows->count);

    *out = (Batch){rows->count, rows->width, scope_new_array(b->scope, Vector, rows->width)};
    for (uint32_t i = 0; i < rows->width; i++) {
        if (!gather(b, rows, i, types[i].oid, texts))
            return false;
        if (ctx_check_cancel(b->ctx) != OK ||
            type_input_vector(b->ctx, b->scope, types[i], texts, rows->count, b->env->io,
                              &out->columns[i], NULL) != OK) {
            error_clear(b->ctx);
            return false;
        }
    }
    return true;
}
