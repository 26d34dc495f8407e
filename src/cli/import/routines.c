// SPDX-License-Identifier: Apache-2.0
//
// A restore does not look into the bodies of routines, so one that needs what the target lacks
// would fail only after the switch. This looks for calls of the functions that only the source has,
// by name and also in strings, which may be dynamic SQL. See import.h.
#include "cli/import/import.h"

#include "sql/lex/lexer.h"
#include "sql/parse/parse.h"

#define STRING_DEPTH_MAX 4

typedef struct Calls {
    Import *import;
    const StrMap *missing; /* by name */
    StrMap *found;
    StrBuf *list;
} Calls;

/* A type's name can be called as a cast. */
static Status find_missing(const Import *self, StrMap *missing)
{
    Status st = OK;

    TRY(RUN(self, source, "SELECT DISTINCT proname FROM pg_proc"));
    for (int row = 0; row < pg_client_rows_count(self->source.client); row++) {
        Str name = str_from(import_value(self, self->source.client, row, 0));

        if (sql_keyword(name) <= SQL_KEYWORD_UNRESERVED)
            strmap_put(missing, name, missing);
    }
    TRY(RUN(self, target, "SELECT proname FROM pg_proc UNION SELECT typname FROM pg_type"));
    for (int row = 0; row < pg_client_rows_count(self->target.client); row++)
        strmap_remove(missing, str_from(pg_client_value(self->target.client, row, 0)));
done:
    return st;
}

static Str content_of(Scope *scope, Str string)
{
    bool has_tag = string.ptr[0] == '$';
    const char *opening = memchr(string.ptr + has_tag, has_tag ? '$' : '\'', string.len - has_tag);
    size_t skipped = (size_t)(opening + 1 - string.ptr);

    if (has_tag)
        return str_make(string.ptr + skipped, string.len - 2 * skipped);
    char *text = scope_alloc(scope, string.len);
    size_t length = 0;

    for (size_t i = skipped; i + 1 < string.len; i += 1 + (string.ptr[i] == '\''))
        text[length++] = string.ptr[i];
    return str_make(text, length);
}

/* At depth 0 is the statement that creates the routine. */
static void scan(const Calls *calls, Str text, int depth)
{
    Scope *scope = calls->import->scope;
    Lexer lexer = {.text = text};
    Token last = {0};

    for (Token token; (token = lexer_next(&lexer)).kind > TOKEN_INVALID; last = token) {
        if (token.kind == TOKEN_STRING && depth < STRING_DEPTH_MAX)
            scan(calls, content_of(scope, token.text), depth + 1);
        if (depth == 0 || !token_is(token, "(") ||
            (last.kind != TOKEN_WORD && last.kind != TOKEN_QUOTED))
            continue;
        Str name = token_name(scope, last);

        if (!strmap_get(calls->missing, name) || strmap_get(calls->found, name))
            continue;
        strmap_put(calls->found, name, calls->found);
        strbuf_printf(calls->list, "%s%.*s()", calls->list->len ? ", " : "", (int)name.len,
                      name.ptr);
    }
}

static bool is_noted(const Import *self, const char *object)
{
    for (uint32_t i = 0; i < self->findings.count; i++) {
        if (strcmp(self->findings.data[i].object, object) == 0)
            return true;
    }
    return false;
}

/* Names in a body may depend on the caller's search path, so only errors of syntax count. */
static Status compile(Import *self, const ImportStep *step)
{
    Status st = import_attempt(
        self, self->target.client,
        scope_printf(self->scope, "SET LOCAL check_function_bodies = on; CREATE OR REPLACE%s",
                     step->sql + strlen("CREATE")));

    if (st == E_SYNTAX || st == E_FEATURE_NOT_SUPPORTED || st == E_CONNECTION_FAILURE)
        return import_note_failure(self, step->name, st);
    error_clear(self->ctx);
    return OK;
}

Status import_check_routines(Import *self, const Steps *steps)
{
    Status st = OK;
    StrMap *missing = strmap_new(self->scope);

    TRY(find_missing(self, missing));
    for (uint32_t i = 0; i < steps->count; i++) {
        const ImportStep *step = &steps->data[i];
        bool is_routine = import_starts_with(step->sql, "CREATE FUNCTION ") ||
                          import_starts_with(step->sql, "CREATE PROCEDURE ");

        if ((!is_routine && !import_starts_with(step->name, "JOB ")) || is_noted(self, step->name))
            continue;
        Calls calls = {self, missing, strmap_new(self->scope), import_new_text(self)};

        scan(&calls, str_from(step->sql), 0);
        if (calls.list->len)
            import_note(
                self, step->name,
                scope_printf(self->scope, "calls what the target lacks: %s", strbuf_c(calls.list)));
        else if (is_routine)
            TRY(compile(self, step));
    }
done:
    return st;
}
