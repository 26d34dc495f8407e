// SPDX-License-Identifier: Apache-2.0
//
// The adapter's entry: sets the library up for the calling thread, runs the grammar under its own
// error frame, and hands each raw statement to the converters. The library's memory for one call is
// one context, gone when the call returns; the tree and its strings live in the caller's scope.
// pg_query_init is not called: it takes a pthread key for each thread, which run out after a
// thousand.
#include "sql/parse/parse_int.h"

#include "base/memory.h"
#include "os/thread.h"
#include "sql/parse/literal_rows.h"

#include "mb/pg_wchar.h"
#include "utils/memutils.h"

#include <pg_query.h>
#include <signal.h>
#include <stdarg.h>

extern __thread sig_atomic_t pg_query_initialized;

/* Parsing a shorter text takes a few milliseconds, and is never cancelled. */
#define LONG_TEXT_BYTES (64 << 10)

typedef enum ThreadState { THREAD_FRESH, THREAD_READY, THREAD_RELEASED } ThreadState;

static _Thread_local ThreadState thread_state;

/* PARSE-3: the library's free lists point into freed memory afterwards. */
static void release_thread(void)
{
    thread_state = THREAD_RELEASED;
    pg_query_exit();
}

void parse_prepare_thread(void)
{
    if (thread_state == THREAD_READY)
        return;
    ASSERT(thread_state == THREAD_FRESH);
    MemoryContextInit();
    SetDatabaseEncoding(PG_UTF8);
    pg_query_initialized = 1;
    thread_on_exit(release_thread);
    thread_state = THREAD_READY;
}

// --- errors ------------------------------------------------------------------------------------

int32_t sql_position(Str text, int32_t location)
{
    if (location < 0)
        return 0;
    return (int32_t)str_utf8_length(str_make(text.ptr, MIN((size_t)location, text.len))) + 1;
}

void parse_fail(Parse *p, Status status, int location, const char *format, ...)
{
    va_list args;

    if (p->status != OK)
        return;
    va_start(args, format);
    char *message = mem_vprintf(format, args);
    va_end(args);
    p->status = error_raise(p->ctx, status, "%s", message);
    mem_free(message);
    error_position(p->ctx, sql_position(p->text, location));
}

void parse_unsupported(Parse *p, int location, const char *feature)
{
    parse_fail(p, E_FEATURE_NOT_SUPPORTED, location, "%s is not supported", feature);
}

AstNode *parse_new(Parse *p, AstKind kind, int32_t location, size_t bytes)
{
    AstNode *node = ast_alloc(p->scope, kind, location, bytes);

    if (p->nodes)
        array_push(p->scope, p->nodes, node);
    return node;
}

bool parse_enter(Parse *p)
{
    if (p->status == OK && p->depth >= AST_DEPTH_MAX) { /* PARSE-1 */
        parse_fail(p, E_STATEMENT_TOO_COMPLEX, -1, "stack depth limit exceeded");
        error_hint(p->ctx, "A statement may be nested %d levels deep.", AST_DEPTH_MAX);
    }
    if (p->status == OK && p->text.len >= LONG_TEXT_BYTES)
        p->status = ctx_check_cancel(p->ctx);
    if (p->status != OK)
        return false;
    p->depth++;
    return true;
}

static Status status_of_sqlstate(const char *sqlstate)
{
    for (Status status = OK + 1; status < STATUS_COUNT; status++)
        if (strcmp(error_sqlstate(status), sqlstate) == 0)
            return status;
    return strncmp(sqlstate, "42", 2) == 0 ? E_SYNTAX : E_INTERNAL;
}

static Status raise_library_error(Ctx *ctx, const ErrorData *error)
{
    char sqlstate[6];

    for (int i = 0; i < 5; i++)
        sqlstate[i] = PGUNSIXBIT(error->sqlerrcode >> (6 * i));
    sqlstate[5] = '\0';
    Status st = error_raise(ctx, status_of_sqlstate(sqlstate), "%s",
                            error->message ? error->message : "parse error");
    if (error->detail != NULL)
        error_detail(ctx, "%s", error->detail);
    if (error->hint != NULL)
        error_hint(ctx, "%s", error->hint);
    error_position(ctx, error->cursorpos);
    return st;
}

// --- the grammar -------------------------------------------------------------------------------

/* The keywords that PostgreSQL 15 did not have. */
#define NEW_WORDS (PARSE_WORD_WITHOUT - 1)

/* One reading of a text. */
typedef struct Attempt {
    List *parsed;
    ErrorData *error;
    ParseWords as_names;
    ParseWords seen;
} Attempt;

typedef struct Syntax {
    RawParseMode mode;
    bool is_extended; /* with the clauses that PostgreSQL lacks */
} Syntax;

static List *run_plain_grammar(Str text, RawParseMode mode)
{
    char *terminated = palloc(text.len + 1);

    if (text.len > 0)
        memcpy(terminated, text.ptr, text.len);
    terminated[text.len] = '\0';
    return raw_parser(terminated, mode);
}

/* Runs the grammar in the current memory context. */
static Attempt attempt(Ctx *ctx, Str text, Syntax syntax, ParseWords as_names)
{
    MemoryContext context = CurrentMemoryContext;
    List *volatile parsed = NIL;
    ErrorData *volatile error = NULL;

    parse_set_scanner(text.len >= LONG_TEXT_BYTES ? ctx : NULL, as_names);
    PG_TRY();
    {
        List *statements = NIL;

        if (syntax.is_extended)
            error = parse_extended(text, syntax.mode, &statements);
        else
            statements = run_plain_grammar(text, syntax.mode);
        parsed = statements;
    }
    PG_CATCH();
    {
        MemoryContextSwitchTo(context);
        error = CopyErrorData();
        FlushErrorState();
    }
    PG_END_TRY();
    return (Attempt){parsed, error, as_names, parse_words_seen()};
}

/* Keeps in `best` the reading that gets furthest. */
static void try_reading(Ctx *ctx, Str text, Syntax syntax, ParseWords as_names, Attempt *best)
{
    if (best->error == NULL || best->error->sqlerrcode == ERRCODE_QUERY_CANCELED)
        return;
    MemoryContext outer = CurrentMemoryContext;
    MemoryContext own = AllocSetContextCreate(outer, "reading", ALLOCSET_DEFAULT_SIZES);
    MemoryContextSwitchTo(own);
    Attempt next = attempt(ctx, text, syntax, as_names);
    MemoryContextSwitchTo(outer);
    next.seen |= best->seen;
    best->seen = next.seen;
    if (next.error == NULL || next.error->sqlerrcode == ERRCODE_QUERY_CANCELED ||
        next.error->sqlerrcode == ERRCODE_STATEMENT_TOO_COMPLEX ||
        (best->error->cursorpos > 0 && next.error->cursorpos > best->error->cursorpos))
        *best = next;
    else
        MemoryContextDelete(own);
}

/* PARSE-4: a text that version 18 refuses is read again with the words of version 15, and then, for
   texts that mix the two, with one word at a time as a name. */
static void try_words_as_names(Ctx *ctx, Str text, Syntax syntax, Attempt *best)
{
    if (best->seen & NEW_WORDS)
        try_reading(ctx, text, syntax, NEW_WORDS, best);
    if (best->seen & PARSE_WORD_WITHOUT)
        try_reading(ctx, text, syntax, NEW_WORDS | PARSE_WORD_WITHOUT, best);
    for (ParseWords word = 1; best->error && word <= PARSE_WORD_WITHOUT; word <<= 1) {
        if (best->seen & word)
            try_reading(ctx, text, syntax, word, best);
    }
}

static Status run_grammar(Ctx *ctx, Str text, RawParseMode mode, List **out)
{
    Syntax syntax = {.mode = mode};
    Attempt best = attempt(ctx, text, syntax, 0);

    try_words_as_names(ctx, text, syntax, &best);
    /* PARSE-5: our own clauses are tried only after every reading of PostgreSQL's has failed. */
    if (best.error && best.error->sqlerrcode == ERRCODE_SYNTAX_ERROR && text.len > 0 &&
        mode != RAW_PARSE_TYPE_NAME) {
        syntax.is_extended = true;
        try_reading(ctx, text, syntax, 0, &best);
        if (best.seen & NEW_WORDS)
            try_reading(ctx, text, syntax, NEW_WORDS, &best);
    }
    parse_set_scanner(NULL, best.as_names);
    *out = best.parsed;
    if (best.error && best.error->sqlerrcode == ERRCODE_QUERY_CANCELED)
        return E_QUERY_CANCELED;
    return best.error == NULL ? OK : raise_library_error(ctx, best.error);
}

static Status check_text(Ctx *ctx, Str text)
{
    Status st = OK;
    size_t bad_at;

    if (text.len > SQL_TEXT_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "statement is too long: %zu bytes", text.len);
    if (!str_utf8_valid(text, &bad_at)) {
        StrBuf bytes;
        strbuf_init(&bytes);
        size_t bytes_wanted = (size_t)pg_utf_mblen((const unsigned char *)text.ptr + bad_at);
        size_t shown = MIN(text.len - bad_at, bytes_wanted);
        for (size_t i = 0; i < shown; i++)
            strbuf_printf(&bytes, " 0x%02x", (unsigned char)text.ptr[bad_at + i]);
        st = error_raise(ctx, E_CHARACTER_NOT_IN_REPERTOIRE,
                         "invalid byte sequence for encoding \"UTF8\":%s", strbuf_c(&bytes));
        strbuf_free(&bytes);
    }
done:
    return st;
}

/* What a call does with the grammar's result; runs in the call's memory context. */
typedef void (*ParseUse)(Parse *p, List *parsed, void *out);

static Status with_grammar(Ctx *ctx, Scope *scope, Str text, RawParseMode mode, ParseUse use,
                           void *out)
{
    Status st = OK;
    MemoryContext context = NULL;
    MemoryContext before = NULL;
    List *parsed = NIL;
    Parse p = {.ctx = ctx, .scope = scope, .text = text};

    TRY(check_text(ctx, text));
    parse_prepare_thread();
    before = CurrentMemoryContext;
    context = AllocSetContextCreate(TopMemoryContext, "sql_parse", ALLOCSET_DEFAULT_SIZES);
    MemoryContextSwitchTo(context);
    TRY(run_grammar(ctx, text, mode, &parsed));
    use(&p, parsed, out);
    st = p.status;
done:
    if (context != NULL) { /* PARSE-2 */
        MemoryContextSwitchTo(before);
        MemoryContextDelete(context);
    }
    return st;
}

// --- statements --------------------------------------------------------------------------------

static size_t skip_line_comment(Str text, size_t at)
{
    while (at < text.len && text.ptr[at] != '\n' && text.ptr[at] != '\r')
        at++;
    return at;
}

static size_t skip_block_comment(Str text, size_t at)
{
    uint32_t depth = 0;

    while (at + 1 < text.len) {
        if (text.ptr[at] == '/' && text.ptr[at + 1] == '*') {
            depth++;
            at += 2;
        } else if (text.ptr[at] == '*' && text.ptr[at + 1] == '/') {
            depth--;
            at += 2;
            if (depth == 0)
                return at;
        } else {
            at++;
        }
    }
    return text.len;
}

static bool is_blank(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* The first byte of a statement: blanks and comments before it are skipped. */
static size_t skip_to_statement(Str text, size_t at)
{
    while (at < text.len) {
        Str rest = str_make(text.ptr + at, text.len - at);
        if (is_blank(rest.ptr[0]) || rest.ptr[0] == ';')
            at++;
        else if (rest.len > 1 && rest.ptr[0] == '-' && rest.ptr[1] == '-')
            at = skip_line_comment(text, at);
        else if (rest.len > 1 && rest.ptr[0] == '/' && rest.ptr[1] == '*')
            at = skip_block_comment(text, at);
        else
            break;
    }
    return at;
}

static AstStatement *convert_statement(Parse *p, const RawStmt *raw)
{
    size_t start = skip_to_statement(p->text, (size_t)MAX(raw->stmt_location, 0));
    size_t end =
        raw->stmt_len > 0 ? (size_t)raw->stmt_location + (size_t)raw->stmt_len : p->text.len;
    AstStatement *statement = PARSE_NEW(p, AST_STATEMENT, AstStatement, (int32_t)start);

    while (end > start && is_blank(p->text.ptr[end - 1]))
        end--;
    statement->start = (uint32_t)start;
    statement->length = (uint32_t)(end - start);
    p->params_max = 0;
    p->statement = (Str){p->text.ptr + start, end - start};
    statement->body = parse_statement(p, raw->stmt);
    statement->params_max = p->params_max;
    return statement;
}

static void use_statements(Parse *p, List *parsed, void *out)
{
    uint32_t count = (uint32_t)list_length(parsed);
    AstList list = {.items = scope_new_array(p->scope, AstNode *, count), .count = 0};
    ListCell *cell;

    foreach(cell, parsed) {
        list.items[list.count++] = &convert_statement(p, lfirst(cell))->node;
        if (p->status != OK)
            return;
    }
    *(AstList *)out = list;
}

/* Converts the statements to learn how deep the grammar's tree is: the library's own walks recurse
   without a limit, also along chains of set operations, which ours do not. */
static void use_depth(Parse *p, List *parsed, void *out)
{
    use_statements(p, parsed, out);
    if (p->status == OK && p->arms_max > AST_DEPTH_MAX)
        parse_fail(p, E_STATEMENT_TOO_COMPLEX, -1, "stack depth limit exceeded");
}

Status parse_check_depth(Ctx *ctx, Scope *scope, Str text)
{
    AstList ignored;
    return with_grammar(ctx, scope, text, RAW_PARSE_DEFAULT, use_depth, &ignored);
}

Status sql_parse(Ctx *ctx, Scope *scope, Str text, AstList *out)
{
    /* The library copies the text twice before its scanner can check. */
    if (text.len >= LONG_TEXT_BYTES && ctx_check_cancel(ctx) != OK)
        return E_QUERY_CANCELED;
    return with_grammar(ctx, scope, text, RAW_PARSE_DEFAULT, use_statements, out);
}

static void use_nodes(Parse *p, List *parsed, void *out)
{
    p->nodes = out;
    use_statements(p, parsed, &(AstList){0});
}

Status sql_parse_nodes(Ctx *ctx, Scope *scope, Str text, SqlNodes *out)
{
    *out = (SqlNodes){0};
    return with_grammar(ctx, scope, text, RAW_PARSE_DEFAULT, use_nodes, out);
}

static void shift_location(int32_t *location, uint32_t bytes)
{
    if (*location >= 0)
        *location += (int32_t)bytes;
}

Status sql_parse_again(Ctx *ctx, Scope *scope, Str text, const AstStatement *statement,
                       AstStatement **out)
{
    SqlNodes nodes;

    ASSERT((size_t)statement->start + statement->length <= text.len);
    Status st = sql_parse_nodes(ctx, scope,
                                str_make(text.ptr + statement->start, statement->length), &nodes);
    if (st != OK)
        return st;
    *out = (AstStatement *)nodes.data[0];
    ASSERT(ast_is(nodes.data[0], AST_STATEMENT));
    (*out)->start += statement->start;
    for (uint32_t i = 0; i < nodes.count; i++) {
        shift_location(&nodes.data[i]->location, statement->start);
        if (ast_is(nodes.data[i], AST_ON_CONFLICT))
            shift_location(&((AstOnConflict *)nodes.data[i])->infer_location, statement->start);
    }
    return OK;
}

/* The text without the rows after the first, everything else in its place. */
static Str without_rows(Scope *scope, Str text, const LiteralCut *cut)
{
    if (cut->at_end)
        return str_make(text.ptr, cut->start);
    char *copy = scope_alloc(scope, text.len);
    memcpy(copy, text.ptr, text.len);
    memset(copy + cut->start, ' ', cut->end - cut->start);
    return str_make(copy, text.len);
}

/* True if the statement is an INSERT of the one row of literals that was left. */
static bool is_one_row(const AstList *statements, const AstLiteralRows *rows)
{
    if (statements->count != 1 ||
        !ast_is(((const AstStatement *)statements->items[0])->body, AST_INSERT))
        return false;
    const AstInsert *insert = (const AstInsert *)((const AstStatement *)statements->items[0])->body;
    if (!ast_is(insert->source, AST_SELECT))
        return false;
    const AstSelect *source = (const AstSelect *)insert->source;
    return source->values.count == 1 && !source->with && !source->order.count && !source->limit &&
           !source->offset && !source->locking.count &&
           ((const AstValuesRow *)source->values.items[0])->values.count == rows->width;
}

Status sql_parse_lazily(Ctx *ctx, Scope *scope, Str text, AstList *out)
{
    AstLiteralRows found;
    LiteralCut cut;
    size_t start = skip_to_statement(text, 0);

    if (text.len > SQL_TEXT_BYTES_MAX || !str_utf8_valid(text, NULL) ||
        !literal_rows_find(ctx, scope, text, start, &found, &cut))
        return sql_parse(ctx, scope, text, out);
    if (sql_parse(ctx, scope, without_rows(scope, text, &cut), out) != OK ||
        !is_one_row(out, &found)) {
        error_clear(ctx);
        return sql_parse(ctx, scope, text, out);
    }
    AstStatement *statement = (AstStatement *)out->items[0];
    AstInsert *insert = (AstInsert *)statement->body;
    AstLiteralRows *rows =
        ast_new(scope, AST_LITERAL_ROWS, AstLiteralRows, insert->source->location);
    found.node = rows->node;
    *rows = found;
    insert->source = &rows->node;
    if (cut.at_end)
        statement->length = (uint32_t)(cut.end - start);
    return OK;
}

static bool is_plain_expression(const SelectStmt *select)
{
    return list_length(select->targetList) == 1 && select->op == SETOP_NONE &&
           select->distinctClause == NIL && select->fromClause == NIL &&
           select->whereClause == NULL && select->groupClause == NIL &&
           select->havingClause == NULL && select->windowClause == NIL &&
           select->sortClause == NIL && select->limitCount == NULL && select->limitOffset == NULL &&
           select->lockingClause == NIL;
}

static void use_expression(Parse *p, List *parsed, void *out)
{
    const SelectStmt *select = castNode(SelectStmt, linitial_node(RawStmt, parsed)->stmt);

    if (!is_plain_expression(select)) {
        parse_fail(p, E_SYNTAX, -1, "syntax error: one expression expected");
        return;
    }
    *(AstNode **)out = parse_expr(p, linitial_node(ResTarget, select->targetList)->val);
}

/* Whether the text can only be a column's name, as it stands. */
static bool is_bare_name(Str text)
{
    if (text.len == 0 || text.len >= NAMEDATALEN)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if (!(c >= 'a' && c <= 'z') && c != '_' && !(i > 0 && c >= '0' && c <= '9'))
            return false;
    }
    SqlKeyword keyword = sql_keyword(text);
    return keyword == SQL_KEYWORD_NONE || keyword == SQL_KEYWORD_UNRESERVED;
}

Status sql_parse_expr(Ctx *ctx, Scope *scope, Str text, AstNode **out)
{
    /* Most partition keys are such names, and every planning binds them several times. */
    if (is_bare_name(text)) {
        AstColumnRef *column = ast_new(scope, AST_COLUMN_REF, AstColumnRef, 0);

        column->path = (AstNames){.items = scope_new(scope, Str), .count = 1};
        column->path.items[0] = str_copy(scope, text);
        *out = &column->node;
        return OK;
    }
    return with_grammar(ctx, scope, text, RAW_PARSE_PLPGSQL_EXPR, use_expression, out);
}

static void use_type(Parse *p, List *parsed, void *out)
{
    *(AstTypeName **)out = parse_type_name(p, linitial_node(TypeName, parsed));
}

Status sql_parse_type(Ctx *ctx, Scope *scope, Str text, AstTypeName **out)
{
    return with_grammar(ctx, scope, text, RAW_PARSE_TYPE_NAME, use_type, out);
}
