// SPDX-License-Identifier: Apache-2.0
//
// Applies the differences of shapes.def to a view's list of columns, and tells which version a
// session or a scan wants. See shapes.h.
#include "catalog/postgres18/shapes.h"

#include "func/session_info.h"

static const struct {
    const char *views, *columns, *replacement;
} changes[] = {
#define CHANGE(views, columns, replacement) {(views), (columns), (replacement)},
#include "catalog/postgres18/shapes.def"
#undef CHANGE
};

bool catalog_is_postgres_18(const Catalog *catalog)
{
    const SessionInfo *session = catalog ? catalog_session(catalog) : NULL;

    return session && session->is_postgres_18;
}

/* A stored query keeps the shape that it was written for, whatever the session's setting. */
bool writer_is_18(const RowWriter *writer)
{
    const SystemView *view = writer_scan(writer)->view;

    if (view->is_18 || view->shape_18)
        return view->is_18;
    return catalog_is_postgres_18(writer_catalog((RowWriter *)writer));
}

static Str next_word(const char **text)
{
    Str word = {*text, strcspn(*text, " ")};

    *text += word.len + ((*text)[word.len] == ' ');
    return word;
}

static bool has_word(const char *words, Str word)
{
    while (*words) {
        if (str_equal(next_word(&words), word))
            return true;
    }
    return false;
}

static const char *find_replacement(const char *view, Str column)
{
    Str name = {column.ptr, strcspn(column.ptr, ":")};

    for (size_t i = 0; i < ARRAY_COUNT(changes); i++) {
        if (has_word(changes[i].views, str_from(view)) && has_word(changes[i].columns, name))
            return changes[i].replacement;
    }
    return NULL;
}

static bool is_listed(const char *view)
{
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++) {
        if (has_word(changes[i].views, str_from(view)))
            return true;
    }
    return false;
}

const char *shape_18_columns(Scope *scope, const SystemView *view)
{
    StrBuf out = {0};

    if (!is_listed(view->name))
        return NULL;
    for (const char *rest = view->columns_text; *rest;) {
        Str column = next_word(&rest);
        const char *replacement = find_replacement(view->name, column);

        for (replacement = replacement ? replacement : "*"; *replacement;) {
            Str word = next_word(&replacement);
            strbuf_append_c(&out, out.len ? " " : "");
            strbuf_append_str(&out, str_is(word, "*") ? column : word);
        }
    }
    const char *text = scope_strndup(scope, out.ptr, out.len);

    strbuf_free(&out);
    return text;
}
