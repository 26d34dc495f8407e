// SPDX-License-Identifier: Apache-2.0
//
// A RETURN or BEGIN ATOMIC body is stored as written, with the search path of its creation. For
// display, names that the reader's search path does not find are qualified.
#include "commands/routine/routine_ddl.h"
#include "sql/deparse.h"
#include "sql/lex/lexer.h"
#include "sql/stored/trace.h"

/* The first schema of the body's path in which the name has the meaning that `error` misses. */
static const Object *schema_of(const Catalog *catalog, Scope *scope, const Routine *routine,
                               Status error, Str name)
{
    ClassObjects routines = catalog_named(catalog, scope, OBJECT_ROUTINE, name);

    for (uint32_t i = 0; i < routine->body_path_count; i++) {
        Oid schema = routine->body_path[i];
        bool found = error != E_UNDEFINED_FUNCTION && (catalog_relation(catalog, schema, name) ||
                                                       catalog_type(catalog, schema, name));
        for (uint32_t k = 0; error == E_UNDEFINED_FUNCTION && k < routines.count; k++)
            found |= routines.data[k]->object.schema == schema;
        if (found)
            return catalog_by_oid(catalog, schema);
    }
    return NULL;
}

/* Binds the body with the reader's path. *at is the offset of the error in the body, if it has one.
 */
static Status first_error(const BindEnv *reader, Scope *scope, const Routine *routine, size_t *at)
{
    Status st = OK;
    Arguments args =
        routine_null_arguments(scope, routine_plain_call(reader->catalog, scope, routine));
    BindEnv env = *reader;
    VariableRefs refs = {0};
    PlannedStatement bound;
    AstList body;
    Ctx ctx;

    ctx_init(&ctx);
    routine_use_variables(&env, &args.variables, &refs);
    env.defines = true;
    env.search_path = reader->search_path;
    env.search_path_count = reader->search_path_count;
    TRY(routine_parse_body(&ctx, scope, routine, &env.text, &body));
    for (uint32_t i = 0; i < body.count; i++)
        TRY(sql_bind(&ctx, scope, &env, body.items[i], &bound));
done:
    *at = 0;
    for (int64_t left = ctx.error.position; *at < env.text.len; ++*at) {
        if ((env.text.ptr[*at] & 0xc0) != 0x80 && --left == 0)
            break;
    }
    *at -= env.text.len - routine->body.len;
    ctx_free(&ctx);
    return st;
}

Str ddl_display_body(const BindEnv *env, Scope *scope, const Routine *routine)
{
    Routine shown = *routine;
    size_t at;

    while (routine->body_path_count) {
        Scope *attempt = scope_open(scope, "body");
        Status error = first_error(env, attempt, &shown, &at);
        scope_close(attempt);
        if ((error != E_UNDEFINED_TABLE && error != E_UNDEFINED_FUNCTION &&
             error != E_UNDEFINED_OBJECT) ||
            at >= shown.body.len)
            break;
        Lexer lexer = {.text = shown.body, .at = at};
        const Object *schema =
            schema_of(env->catalog, scope, routine, error, token_name(scope, lexer_next(&lexer)));
        StrBuf name = {0};
        if (schema == NULL || token_is(lexer_next(&lexer), "."))
            break;
        sql_quote_identifier(&name, schema->name);
        shown.body = str_from(scope_printf(scope, "%.*s%s.%s", (int)at, shown.body.ptr,
                                           strbuf_c(&name), shown.body.ptr + at));
        strbuf_free(&name);
    }
    return shown.body;
}

void ddl_depend_on_calls(Ddl *d, Routine *routine)
{
    Lexer lexer = {.text = routine->body};

    for (Token name = lexer_next(&lexer), next; name.kind > TOKEN_INVALID; name = next) {
        next = lexer_next(&lexer);
        if ((name.kind != TOKEN_WORD && name.kind != TOKEN_QUOTED) || !token_is(next, "("))
            continue;
        ClassObjects found =
            catalog_named(d->catalog, d->scope, OBJECT_ROUTINE, token_name(d->scope, name));
        if (found.count == 1 && found.data[0]->object.oid != routine->head.object.oid)
            class_depend(d->scope, &routine->head, (Dependency){.oid = found.data[0]->object.oid});
    }
}
