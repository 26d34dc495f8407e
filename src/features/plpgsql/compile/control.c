// SPDX-License-Identifier: Apache-2.0
//
// Parses blocks and control structures, and dispatches on a statement's first word. See parser.h
// for the error handling.
#include "features/plpgsql/compile/parser.h"

#define NESTING_MAX 200

static PlStatements parse_body(PlParser *p)
{
    PlStatements body = {0};

    while (p->status == OK && !pl_at(p, "end else elsif elseif when exception")) {
        if (!pl_accept(p, "null"))
            array_push(p->scope, &body, pl_parse_statement(p));
        pl_expect(p, ";");
        pl_check(p, ctx_check_cancel(p->ctx));
    }
    return body;
}

static void parse_end_label(PlParser *p, const PlStatement *s)
{
    if (!pl_at_name(p))
        return;
    Str label = pl_name(p);
    if (s->label.len == 0)
        pl_fail(p, E_SYNTAX, "end label \"%s\" specified for unlabeled block", label.ptr);
    else if (!str_equal(label, s->label))
        pl_fail(p, E_SYNTAX, "end label \"%s\" differs from block's label \"%s\"", label.ptr,
                s->label.ptr);
}

static void parse_handlers(PlParser *p, PlStatement *s)
{
    s->slot = pl_declare(p, s->label, STR("sqlstate"), OID_TEXT);
    pl_declare(p, s->label, STR("sqlerrm"), OID_TEXT);
    pl_expect(p, "when");
    do {
        PlBranch handler = {0};
        do {
            Str sqlstate = pl_accept(p, "others") ? STR("") : pl_parse_condition(p);
            if (sqlstate.len)
                pl_check(p, pl_condition_sqlstate(p->ctx, sqlstate, &sqlstate));
            array_push(p->scope, &handler.sqlstates, sqlstate);
        } while (pl_accept(p, "or"));
        pl_expect(p, "then");
        handler.body = parse_body(p);
        array_push(p->scope, &s->branches, handler);
    } while (pl_accept(p, "when"));
}

static void parse_begin(PlParser *p, PlStatement *s)
{
    s->body = parse_body(p);
    if (pl_accept(p, "exception"))
        parse_handlers(p, s);
    pl_expect(p, "end");
    parse_end_label(p, s);
}

static void parse_declare(PlParser *p, PlStatement *s)
{
    s->declared.first = p->program->variables.count;
    pl_parse_declarations(p, s->label);
    s->declared.end = p->program->variables.count;
    s->line = p->token.line;
    pl_expect(p, "begin");
    parse_begin(p, s);
}

static void parse_branches(PlParser *p, PlStatement *s, const char *next)
{
    do {
        Str text = pl_text_until(p, "then");
        if (s->expr)
            text = str_from(scope_printf(p->scope, "\"CASE operand\" IN (%.*s)", STR_ARGS(text)));
        PlBranch branch = {.condition = pl_make_expr(p, text)};
        pl_expect(p, "then");
        branch.body = parse_body(p);
        array_push(p->scope, &s->branches, branch);
    } while (pl_accept(p, next));
    if (pl_accept(p, "else"))
        array_push(p->scope, &s->branches, (PlBranch){.body = parse_body(p)});
    pl_expect(p, "end");
    pl_expect(p, s->words);
}

static void parse_if(PlParser *p, PlStatement *s)
{
    parse_branches(p, s, "elsif elseif");
}

static void parse_case(PlParser *p, PlStatement *s)
{
    if (!pl_at(p, "when")) {
        s->expr = pl_expr_until(p, "when");
        s->slot = pl_declare(p, STR(""), STR("CASE operand"), OID_TEXT);
    }
    pl_expect(p, "when");
    parse_branches(p, s, "when");
}

static void parse_loop(PlParser *p, PlStatement *s)
{
    s->body = parse_body(p);
    pl_expect(p, "end");
    pl_expect(p, "loop");
    parse_end_label(p, s);
}

static void parse_while(PlParser *p, PlStatement *s)
{
    s->expr = pl_expr_until(p, "loop");
    pl_expect(p, "loop");
    parse_loop(p, s);
}

static void parse_range(PlParser *p, PlStatement *s)
{
    s->words = "FOR with integer loop variable";
    s->reverse = pl_accept(p, "reverse");
    array_push(p->scope, &s->args, pl_expr_until(p, ".."));
    pl_expect(p, "..");
    array_push(p->scope, &s->args, pl_expr_until(p, "by loop"));
    if (pl_accept(p, "by"))
        array_push(p->scope, &s->args, pl_expr_until(p, "loop"));
}

/* Whether the loop declares its variable depends on what follows IN. */
static PlKind kind_of_for(PlParser *p)
{
    PlParser ahead = *p;
    PlTarget cursor;
    PlKind kind = PL_FOR_CURSOR;

    pl_text_until(&ahead, "in");
    pl_advance(&ahead);
    if (!pl_accept_variable(&ahead, &cursor) ||
        !p->program->variables.data[cursor.slot]->cursor_query) {
        if (!pl_at(&ahead, ".. loop"))
            pl_text_until(&ahead, ".. loop");
        kind = pl_at(&ahead, "..") ? PL_FOR_RANGE : PL_FOR_QUERY;
    }
    pl_check(p, ahead.status);
    return kind;
}

static void parse_for(PlParser *p, PlStatement *s)
{
    Str name = {0};

    s->kind = kind_of_for(p);
    if (s->kind == PL_FOR_QUERY)
        s->targets = pl_parse_targets(p);
    else
        name = pl_name(p);
    pl_expect(p, "in");
    if (s->kind == PL_FOR_RANGE) {
        parse_range(p, s);
        s->slot = pl_declare(p, s->label, name, OID_INT4);
    } else if (s->kind == PL_FOR_CURSOR) {
        s->words = "FOR over cursor";
        pl_parse_cursor(p, s);
        pl_parse_cursor_args(p, s);
        array_push(p->scope, &s->targets,
                   (PlTarget){.slot = pl_declare(p, s->label, name, OID_RECORD)});
    } else {
        s->source = pl_parse_source(p, "loop");
        s->words = s->source.dynamic ? "FOR over EXECUTE statement" : "FOR over SELECT rows";
    }
    pl_expect(p, "loop");
    parse_loop(p, s);
}

static void parse_foreach(PlParser *p, PlStatement *s)
{
    s->targets = pl_parse_targets(p);
    if (pl_accept(p, "slice")) {
        if (p->token.kind == TOKEN_NUMBER && p->token.text.len == 1)
            s->slice = (uint32_t)(pl_advance(p).text.ptr[0] - '0');
        else
            pl_syntax_error(p);
    }
    pl_expect(p, "in");
    pl_expect(p, "array");
    parse_while(p, s);
}

static bool is_loop(const PlStatement *s)
{
    return s->kind >= PL_LOOP && s->kind <= PL_FOREACH;
}

/* Marks the statements that a jump leaves: all inside `end`, which may be NULL. */
static void note_left(const PlParser *p, const PlEnclosing *end)
{
    for (const PlEnclosing *at = p->enclosing; at != end; at = at->outer)
        at->statement->may_be_left = true;
}

static void parse_jump(PlParser *p, PlStatement *s)
{
    Str label = pl_at(p, "; when") ? STR("") : pl_name(p);
    const PlEnclosing *at = p->enclosing;

    while (at && !(label.len ? str_equal(at->statement->label, label) : is_loop(at->statement)))
        at = at->outer;
    if (at == NULL && label.len)
        pl_fail(p, E_SYNTAX,
                "there is no label \"%s\" attached to any block or loop enclosing this statement",
                label.ptr);
    else if (at == NULL)
        pl_fail(p, E_SYNTAX, "%s cannot be used outside a loop%s", s->words,
                s->kind == PL_EXIT ? ", unless it has a label" : "");
    else if (s->kind == PL_CONTINUE && !is_loop(at->statement))
        pl_fail(p, E_SYNTAX, "block label \"%s\" cannot be used in CONTINUE", label.ptr);
    else
        s->destination = at->statement;
    if (at)
        note_left(p, s->kind == PL_EXIT ? at->outer : at);
    if (pl_accept(p, "when"))
        s->expr = pl_expr_until(p, ";");
}

/* Why the statement takes no value; NULL if it needs one. */
static const char *no_value_reason(const Routine *routine, const PlStatement *s)
{
    if (routine->kind == ROUTINE_PROCEDURE)
        return "a procedure";
    if (s->kind == PL_RETURN && routine->returns_set)
        return "function returning set";
    if (routine_outputs_count(routine))
        return "function with OUT parameters";
    return routine->result == OID_VOID || routine->result == OID_EVENT_TRIGGER
               ? "function returning void"
               : NULL;
}

static void parse_return(PlParser *p, PlStatement *s)
{
    PlTarget variable;

    if (pl_at(p, "next query") &&
        (p->routine->returns_set || !pl_accept_variable((PlParser[]){*p}, &variable))) {
        s->kind = token_is(pl_advance(p), "next") ? PL_RETURN_NEXT : PL_RETURN_QUERY;
        s->words = s->kind == PL_RETURN_NEXT ? "RETURN NEXT" : "RETURN QUERY";
        if (!p->routine->returns_set)
            pl_fail(p, E_DATATYPE_MISMATCH, "cannot use %s in a non-SETOF function", s->words);
    }
    if (s->kind == PL_RETURN)
        note_left(p, NULL);
    const char *reason = no_value_reason(p->routine, s);
    PlParser ahead = *p;
    if (s->kind == PL_RETURN_QUERY) {
        s->source = pl_parse_source(p, ";");
    } else if (reason == NULL) {
        if (pl_accept_variable(&ahead, &variable) && variable.field.len == 0 && pl_at(&ahead, ";"))
            s->slot = variable.slot;
        pl_check(p, ahead.status);
        s->expr = pl_expr_until(p, ";");
    } else if (!pl_at(p, ";")) {
        pl_fail(p, p->routine->kind == ROUTINE_PROCEDURE ? E_SYNTAX : E_DATATYPE_MISMATCH,
                "%s cannot have a parameter in %s", s->words, reason);
    }
}

static void parse_chain(PlParser *p, PlStatement *s)
{
    if (!pl_accept(p, "and"))
        return;
    s->chain = !pl_accept(p, "no");
    pl_expect(p, "chain");
}

typedef struct Syntax {
    const char *keyword;
    PlKind kind;
    const char *words;
    void (*parse)(PlParser *p, PlStatement *s);
} Syntax;

static const Syntax syntaxes[] = {
    {"declare", PL_BLOCK, "statement block", parse_declare},
    {"begin", PL_BLOCK, "statement block", parse_begin},
    {"if", PL_IF, "IF", parse_if},
    {"case", PL_CASE, "CASE", parse_case},
    {"loop", PL_LOOP, "LOOP", parse_loop},
    {"while", PL_LOOP, "WHILE", parse_while},
    {"for", PL_FOR_QUERY, "FOR", parse_for},
    {"foreach", PL_FOREACH, "FOREACH over array", parse_foreach},
    {"exit", PL_EXIT, "EXIT", parse_jump},
    {"continue", PL_CONTINUE, "CONTINUE", parse_jump},
    {"return", PL_RETURN, "RETURN", parse_return},
    {"raise", PL_RAISE, "RAISE", pl_parse_raise},
    {"assert", PL_ASSERT, "ASSERT", pl_parse_assert},
    {"get", PL_DIAGNOSTICS, "GET DIAGNOSTICS", pl_parse_diagnostics},
    {"perform", PL_PERFORM, "PERFORM", pl_parse_perform},
    {"execute", PL_SQL, "EXECUTE", pl_parse_execute},
    {"open", PL_OPEN, "OPEN", pl_parse_open},
    {"fetch", PL_FETCH, "FETCH", pl_parse_fetch},
    {"move", PL_FETCH, "MOVE", pl_parse_move},
    {"close", PL_CLOSE, "CLOSE", pl_parse_cursor},
    {"commit", PL_COMMIT, "COMMIT", parse_chain},
    {"rollback", PL_ROLLBACK, "ROLLBACK", parse_chain},
};

static Syntax choose_syntax(PlParser *p)
{
    Lexer ahead = p->lexer;
    Token next = lexer_next(&ahead);

    if (token_is(next, ":=") || token_is(next, "=") || token_is(next, "[") ||
        (token_is(next, ".") && lexer_next(&ahead).kind != TOKEN_NUMBER))
        return (Syntax){NULL, PL_ASSIGN, "assignment", pl_parse_assignment};
    for (size_t i = 0; i < ARRAY_COUNT(syntaxes); i++) {
        if (pl_accept(p, syntaxes[i].keyword))
            return syntaxes[i];
    }
    if (pl_at(p, "call do"))
        return (Syntax){NULL, PL_CALL, pl_at(p, "do") ? "DO" : "CALL", pl_parse_sql};
    return (Syntax){NULL, PL_SQL, "SQL statement", pl_parse_sql};
}

PlStatement *pl_parse_statement(PlParser *p)
{
    PlStatement *s = scope_new(p->scope, PlStatement);
    PlEnclosing enclosing = {p->enclosing, s};
    const PlName *names = p->names;

    if (pl_accept(p, "<<")) {
        s->label = pl_name(p);
        pl_expect(p, ">>");
        if (!pl_at(p, "declare begin loop while for foreach"))
            pl_syntax_error(p);
    }
    if (++p->depth > NESTING_MAX)
        pl_fail(p, E_STATEMENT_TOO_COMPLEX, "statements are nested more than %d deep", NESTING_MAX);
    s->line = p->token.line;
    s->slot = PL_NO_SLOT;
    Syntax syntax = choose_syntax(p);
    s->kind = syntax.kind;
    s->words = syntax.words;
    p->enclosing = &enclosing;
    syntax.parse(p, s);
    p->enclosing = enclosing.outer;
    p->names = names;
    p->depth--;
    return s;
}
