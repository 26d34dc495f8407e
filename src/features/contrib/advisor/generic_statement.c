// SPDX-License-Identifier: Apache-2.0
//
// Normalisation can leave text that does not parse, such as `interval $1`, which is rewritten. It
// also loses the types of constants, as in sum($1). Those are found by a bounded search, which
// tries a few types for the parameters nearest to the binder's error. See generic_statement.h.
#include "features/contrib/advisor/generic_statement.h"

#include "sql/lex/lexer.h"
#include "sql/parse/parse.h"
#include "sql/statement.h"

#include <stdlib.h>

#define TEXT_BYTES_MAX ((size_t)1 << 20)
#define BINDINGS_MAX   1000u /* in the search for types */
#define NEAREST_MAX    12u   /* parameters that are tried for one error */
#define OPERATOR_REACH 5     /* characters from an operator to its operand, as in "LIKE $1" */

typedef struct Parameter {
    int32_t position; /* of a use, counted as in errors; 0: it has none */
    Oid type;         /* 0: the binder infers it */
} Parameter;

struct GenericStatement {
    Session *session;
    Scope *scope;
    Str text;
    const AstNode *ast;
    ARRAY(Parameter) params;
    uint32_t bindings_count;
};

// --- rewriting the text -------------------------------------------------------------------------

typedef ARRAY(Token) Tokens;

/* How many of the tokens before `at` name a type, as in a typed literal. */
static uint32_t type_name_length(const Token *tokens, uint32_t at)
{
    static const char *const names[] = {"date", "time", "timestamp", "timestamptz", "interval",
                                        "uuid", "json", "jsonb",     "inet",        "numeric"};

    if (at >= 4 && token_is(tokens[at - 1], "zone") &&
        (token_is(tokens[at - 3], "with") || token_is(tokens[at - 3], "without")))
        return 4;
    for (size_t i = 0; at >= 1 && i < ARRAY_COUNT(names); i++) {
        if (token_is(tokens[at - 1], names[i]))
            return 1;
    }
    return 0;
}

static Str between(const char *start, const char *end)
{
    return str_make(start, (size_t)(end - start));
}

/* `date $1` becomes `$1::date`, and `extract($1 FROM x)` becomes `date_part($1, x)`. */
static Str rewrite_literals(Scope *scope, Str text)
{
    Lexer lexer = {.text = text};
    const char *copied = text.ptr;
    Tokens all = {0};
    StrBuf out = {0};

    do {
        array_push(scope, &all, lexer_next(&lexer));
    } while (array_last(&all).kind != TOKEN_END && array_last(&all).kind != TOKEN_INVALID);
    for (uint32_t i = 0; i < all.count; i++) {
        const Token *token = &all.data[i];

        if (token->kind != TOKEN_PARAM)
            continue;
        const Token *type = token - type_name_length(all.data, i);
        if (type != token && type->text.ptr >= copied) {
            strbuf_append_str(&out, between(copied, type->text.ptr));
            strbuf_printf(&out, " %.*s::", (int)token->text.len, token->text.ptr);
            strbuf_append_str(&out, between(type->text.ptr, token->text.ptr));
            copied = token->text.ptr + token->text.len;
        } else if (i >= 2 && token_is(token[-2], "extract") && token_is(token[1], "from")) {
            strbuf_append_str(&out, between(copied, token[-2].text.ptr));
            strbuf_printf(&out, "date_part(%.*s,", (int)token->text.len, token->text.ptr);
            copied = token[1].text.ptr + token[1].text.len;
        }
    }
    strbuf_append_str(&out, between(copied, text.ptr + text.len));
    Str rewritten = str_from(str_to_c(scope, strbuf_str(&out)));

    strbuf_free(&out);
    return rewritten;
}

// --- the types of parameters --------------------------------------------------------------------

static void find_params(GenericStatement *self)
{
    Lexer lexer = {.text = self->text};
    const char *counted = self->text.ptr;
    int32_t position = 1;

    for (Token token = lexer_next(&lexer); token.kind != TOKEN_END && token.kind != TOKEN_INVALID;
         token = lexer_next(&lexer)) {
        if (token.kind != TOKEN_PARAM)
            continue;
        unsigned long number = strtoul(token.text.ptr + 1, NULL, 10);
        if (number == 0 || number > UINT16_MAX) /* the binder refuses it */
            continue;
        for (; counted < token.text.ptr; counted++)
            position += (*counted & 0xC0) != 0x80; /* the first byte of a character */
        while (self->params.count < number)
            array_push(self->scope, &self->params, (Parameter){.type = OID_TEXT});
        self->params.data[number - 1] = (Parameter){.position = position};
    }
}

static Status bind(Ctx *ctx, Scope *scope, const GenericStatement *self, BindEnv *env,
                   PlannedStatement *out)
{
    SqlType *types = scope_new_array(scope, SqlType, self->params.count + 1);

    for (uint32_t i = 0; i < self->params.count; i++)
        types[i] = sql_type(self->params.data[i].type ? self->params.data[i].type : OID_UNKNOWN);
    session_bind_env(self->session, env, types, self->params.count);
    env->text = env->running = self->text;
    *out = (PlannedStatement){.scope = scope};
    return sql_bind(ctx, scope, env, self->ast, out);
}

/* An error that the search is trying to remove, and the ones that it has got past. */
typedef struct TypeError {
    int32_t position;
    const Parameter *guessed; /* whose type is being tried against it */
    const struct TypeError *earlier;
} TypeError;

static Status try_binding(GenericStatement *self, _Atomic bool *cancel, int32_t *error_position)
{
    Scope *scope = scope_open(self->scope, "trial binding");
    PlannedStatement bound;
    BindEnv env;
    Ctx ctx;

    ctx_init(&ctx);
    ctx.cancel = cancel;
    self->bindings_count++;
    Status st = ctx_check_cancel(&ctx);
    if (st == OK)
        st = bind(&ctx, scope, self, &env, &bound);
    *error_position = ctx.error.position;
    ctx_free(&ctx);
    scope_close(scope);
    return st;
}

static bool is_type_error(Status st)
{
    return st == E_UNDEFINED_FUNCTION || st == E_AMBIGUOUS_FUNCTION || st == E_DATATYPE_MISMATCH ||
           st == E_CANNOT_COERCE || st == E_INDETERMINATE_DATATYPE || st == E_AMBIGUOUS_PARAMETER;
}

/* The untyped parameter that is nearest to `position`, but farther than *distance; or NULL. */
static Parameter *next_nearest(const GenericStatement *self, int32_t position, int32_t *distance)
{
    Parameter *nearest = NULL;
    int32_t least = INT32_MAX;

    for (uint32_t i = 0; i < self->params.count; i++) {
        Parameter *param = &self->params.data[i];
        /* Doubled, so that one before the position and one after it never tie. */
        int32_t own = 2 * abs(param->position - position) + (param->position < position);

        if (param->type == 0 && own > *distance && own < least) {
            nearest = param;
            least = own;
        }
    }
    *distance = least;
    return nearest;
}

/* False if the last guess has brought back a known error, or broken the operator before it. */
static bool is_progress(int32_t position, const TypeError *earlier)
{
    int32_t gap = earlier ? earlier->guessed->position - position : 0;

    if (gap > 0 && gap <= OPERATOR_REACH)
        return false;
    for (; earlier; earlier = earlier->earlier) {
        if (earlier->position == position)
            return false;
    }
    return true;
}

/* Whether the statement binds without a type error. If not, the types are left as they were. */
static bool search_types(GenericStatement *self, _Atomic bool *cancel, const TypeError *earlier)
{
    static const Oid types[] = {OID_INT4, OID_INTERVAL, OID_TEXT};
    TypeError error = {.earlier = earlier};
    int32_t distance = -1;

    if (self->bindings_count == BINDINGS_MAX)
        return false;
    if (!is_type_error(try_binding(self, cancel, &error.position)))
        return true;
    if (!is_progress(error.position, earlier))
        return false;
    for (uint32_t tried = 0; tried < NEAREST_MAX; tried++) {
        Parameter *param = next_nearest(self, error.position, &distance);

        if (param == NULL)
            break;
        error.guessed = param;
        for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
            param->type = types[i];
            if (search_types(self, cancel, &error))
                return true;
        }
        param->type = 0;
    }
    return false;
}

// --- entry points -------------------------------------------------------------------------------

Status generic_statement_open(Ctx *ctx, Scope *scope, Session *session, Str text,
                              GenericStatement **out)
{
    Status st = OK;
    GenericStatement *self = scope_new(scope, GenericStatement);
    AstList parsed;

    *out = NULL;
    if (text.len > TEXT_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "the statement is longer than %zu bytes",
             TEXT_BYTES_MAX);
    *self = (GenericStatement){
        .session = session, .scope = scope, .text = rewrite_literals(scope, text)};
    TRY(sql_parse(ctx, scope, self->text, &parsed));
    if (parsed.count != 1)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "the text must be exactly one statement");
    self->ast = ((const AstStatement *)parsed.items[0])->body;
    if (!statement_is_planned(self->ast->kind))
        return OK;
    find_params(self);
    (void)search_types(self, ctx->cancel, NULL); /* planning reports an error that remains */
    *out = self;
done:
    return st;
}

Status generic_statement_plan(Ctx *ctx, Scope *scope, const GenericStatement *statement,
                              const HypotheticalIndexes *indexes, Plan **out)
{
    Status st = OK;
    PlannedStatement *planned = scope_new(scope, PlannedStatement);
    BindEnv env;

    TRY(ctx_check_cancel(ctx));
    TRY(bind(ctx, scope, statement, &env, planned));
    env.planner.hypothetical = indexes;
    TRY(sql_optimise(ctx, scope, &env, session_node(statement->session)->storage, planned));
    *out = planned->plan;
done:
    return st;
}
