// SPDX-License-Identifier: Apache-2.0
//
// Finds the SQL statements and expressions of a PL/pgSQL body, and has each parsed by itself. The
// compiler would not do: it needs the routine's catalog entry, and stops at the first error. See
// secrets.h.
#include "sql/redact/secrets.h"

typedef struct Body {
    Marks *marks;
    Lexer lexer;
    Token token;       /* the next one */
    bool is_declaring; /* between DECLARE and BEGIN */
} Body;

typedef enum Clause {
    CLAUSE_NAMES,   /* no constant of the user's data */
    CLAUSE_SQL,     /* a query or a list of expressions */
    CLAUSE_DYNAMIC, /* an expression that gives a statement */
} Clause;

/* A keyword's clause reaches to one of `ends`, which begins the next; without any it is empty. */
static const struct {
    const char *keywords;
    Clause clause;
    const char *ends;
} clauses[] = {
    {"; begin declare exception then else loop return next query reverse array", CLAUSE_SQL, NULL},
    {"end", CLAUSE_NAMES, ";"},
    {"<<", CLAUSE_NAMES, ">>"},
    {"exit continue", CLAUSE_NAMES, "when"},
    {"into", CLAUSE_NAMES, "using"},
    {"if elsif elseif while when case", CLAUSE_SQL, "then loop when"},
    {"perform assert", CLAUSE_SQL, ";"},
    {"using", CLAUSE_SQL, "into loop"},
    {".. by", CLAUSE_SQL, "by loop"},
    {"execute", CLAUSE_DYNAMIC, "into using loop"},
};

/* `words` are separated by single spaces. */
static bool is_among(Token token, const char *words)
{
    if (token.kind != TOKEN_WORD && token.kind != TOKEN_SYMBOL)
        return false;
    for (size_t length; *words; words += length + (words[length] == ' ')) {
        length = strcspn(words, " ");
        if (str_equal_nocase(token.text, str_make(words, length)))
            return true;
    }
    return false;
}

static Token advance(Body *body)
{
    Token token = body->token;

    body->token = marks_next_token(&body->lexer);
    return token;
}

static bool accept(Body *body, const char *words)
{
    bool found = is_among(body->token, words);

    if (found)
        advance(body);
    return found;
}

static Token peek(const Body *body)
{
    Lexer ahead = body->lexer;

    return marks_next_token(&ahead);
}

/* The text up to a semicolon, or one of `ends` outside parentheses and CASE. */
static Str take_until(Body *body, const char *ends)
{
    const char *start = body->token.text.ptr, *end = start;
    int depth = 0, cases = 0;
    bool is_name = false; /* a keyword after a dot or AS */

    while (body->token.kind != TOKEN_END && !token_is(body->token, ";") &&
           (depth > 0 || cases || is_name || !is_among(body->token, ends))) {
        depth += is_among(body->token, "( [") - is_among(body->token, ") ]");
        if (!is_name && depth == 0)
            cases += token_is(body->token, "case") - (cases && token_is(body->token, "end"));
        is_name = is_among(body->token, ". as");
        Str text = advance(body).text;
        end = text.ptr + text.len;
    }
    return str_make(start, (size_t)(end - start));
}

static bool has_sensitive_token(Str part)
{
    Lexer lexer = {.text = part};

    for (Token token; (token = marks_next_token(&lexer)).kind != TOKEN_END;) {
        if (secret_is_suggested(token.text))
            return true;
    }
    return false;
}

/* Parses a statement, or else a list of expressions, without the part `blanked`. */
static void add_without(Body *body, Str part, Str blanked, ResultUse use)
{
    const Str select = STR("SELECT ");
    StrBuf sql = {0};

    if (part.len == 0)
        return;
    strbuf_append_str(&sql, select);
    strbuf_append_str(&sql, part);
    if (blanked.len)
        memset(sql.ptr + select.len + (blanked.ptr - part.ptr), ' ', blanked.len);
    if (!marks_add_sql(body->marks, part, str_make(sql.ptr + select.len, part.len), use) &&
        !marks_add_sql(body->marks, part, strbuf_str(&sql), use))
        marks_add_unparsed(body->marks, part);
    strbuf_free(&sql);
}

static void add(Body *body, Str part, ResultUse use)
{
    add_without(body, part, (Str){0}, use);
}

/* INTO and its variables may stand anywhere in a statement. */
static void take_sql(Body *body, const char *ends)
{
    Body whole = *body;
    Str part = take_until(&whole, ends), into = {0};

    for (Token previous = {0}; body->token.text.ptr < part.ptr + part.len && !into.len;) {
        if (!token_is(body->token, "into") || is_among(previous, "insert merge")) {
            previous = advance(body);
            continue;
        }
        into.ptr = advance(body).text.ptr;
        accept(body, "strict");
        do
            advance(body);
        while (accept(body, ", ."));
        into.len = (size_t)(MIN(body->token.text.ptr, part.ptr + part.len) - into.ptr);
    }
    *body = whole;
    add_without(body, part, into, has_sensitive_token(into) ? RESULT_SECRET : RESULT_PLAIN);
}

static void take_value(Body *body, Str target)
{
    add(body, take_until(body, ";"), has_sensitive_token(target) ? RESULT_SECRET : RESULT_PLAIN);
}

static void take_declaration(Body *body)
{
    Str name = advance(body).text;

    take_until(body, ":= = default for is");
    if (accept(body, "for is")) /* a cursor */
        take_sql(body, ";");
    else if (accept(body, ":= = default"))
        take_value(body, name);
}

/* Keywords of PL/pgSQL can be names of variables, so this is tried first. */
static bool take_assignment(Body *body)
{
    Body ahead = *body;

    if (body->token.kind == TOKEN_SYMBOL)
        return false;
    Str target = advance(&ahead).text;
    for (;;) {
        if (accept(&ahead, "["))
            take_until(&ahead, "]");
        else if (!accept(&ahead, "."))
            break;
        advance(&ahead);
    }
    target.len = (size_t)(ahead.token.text.ptr - target.ptr);
    if (!accept(&ahead, ":= ="))
        return false;
    *body = ahead;
    take_value(body, target);
    return true;
}

static bool take_clause(Body *body)
{
    for (size_t i = 0; i < ARRAY_COUNT(clauses); i++) {
        if (!is_among(body->token, clauses[i].keywords) ||
            (token_is(body->token, "array") && token_is(peek(body), "[")))
            continue;
        Token keyword = advance(body);
        if (is_among(keyword, "declare begin"))
            body->is_declaring = token_is(keyword, "declare");
        Str part = clauses[i].ends ? take_until(body, clauses[i].ends) : (Str){0};
        if (clauses[i].clause != CLAUSE_NAMES)
            add(body, part, clauses[i].clause == CLAUSE_DYNAMIC ? RESULT_EXECUTED : RESULT_PLAIN);
        accept(body, ">>");
        return true;
    }
    return false;
}

/* The source of a loop or a cursor; EXECUTE is left for the next step. */
static void take_source(Body *body, const char *before, const char *ends)
{
    take_until(body, before);
    accept(body, "in for");
    accept(body, "reverse");
    if (token_is(body->token, "array") && !token_is(peek(body), "["))
        advance(body);
    if (!token_is(body->token, "execute"))
        take_sql(body, ends);
}

static void take_raise(Body *body)
{
    while (body->token.kind == TOKEN_WORD && !token_is(body->token, "using"))
        advance(body);
    add(body, take_until(body, "using"), RESULT_PLAIN);
}

static void take_step(Body *body)
{
    if (body->is_declaring && !is_among(body->token, "; begin declare <<"))
        take_declaration(body);
    else if (take_assignment(body) || take_clause(body))
        return;
    else if (accept(body, "for foreach"))
        take_source(body, "in", ".. loop");
    else if (accept(body, "open"))
        take_source(body, "for (", ";");
    else if (accept(body, "raise"))
        take_raise(body);
    else
        take_sql(body, ";");
}

void marks_add_plpgsql(Marks *marks)
{
    Body body = {.marks = marks, .lexer = {.text = marks->text}};

    advance(&body);
    while (accept(&body, "#")) { /* an option of the compiler and its value */
        advance(&body);
        advance(&body);
    }
    while (body.token.kind != TOKEN_END) {
        const char *before = body.token.text.ptr;
        take_step(&body);
        if (body.token.text.ptr == before)
            advance(&body);
    }
}
