// SPDX-License-Identifier: Apache-2.0
//
// Reads a text that PostgreSQL's grammar has refused, a statement at a time. A statement that the
// grammar accepts as it stands keeps that reading (PARSE-5). In any other, each word that looks
// like the start of one of our clauses is first taken for a keyword. If the grammar then fails
// within that clause or right behind it, the word becomes a name and the statement is read again.
// Of the readings that fail, the one that gets furthest gives the error.
#include "sql/parse/extension/tokens.h"

#include "common/keywords.h"
#include "utils/memutils.h"

/* Of one statement. Each further reading turns one word into a name. */
#define READINGS_MAX 32

typedef struct Replay {
    SqlTokens tokens;
    uint32_t next;
    char *text;
    char *cut; /* where `text` is terminated for the last token; may be NULL */
    char held; /* the byte that belongs there */
} Replay;

typedef struct Reader {
    RawParseMode mode;
    SqlTokens scanned;
    ErrorData *scan_error; /* that ended the tokens early; may be NULL */
    base_yy_extra_type extra;
    core_yyscan_t scanner; /* has no input of its own */
    Replay replay;
} Reader;

typedef struct Reading {
    List *parsed;
    ErrorData *error;
    int32_t location; /* of the token at which it failed */
    uint32_t clause;  /* the keyword to blame, or NO_TOKEN */
} Reading;

static ErrorData *take_error(MemoryContext context)
{
    MemoryContextSwitchTo(context);
    ErrorData *error = CopyErrorData();
    FlushErrorState();
    return error;
}

static bool is_cancelled(const ErrorData *error)
{
    return error && error->sqlerrcode == ERRCODE_QUERY_CANCELED;
}

// --- scanning ----------------------------------------------------------------------------------

static void scan_tokens(Reader *r, Str text)
{
    core_yy_extra_type extra;
    core_yyscan_t scanner = scanner_init(r->replay.text, &extra, &ScanKeywords, ScanKeywordTokens);
    SqlToken token = {0};

    while ((token.code = parse_next_token(&token.value, &token.location, scanner)) != 0) {
        token.end = token.location + (int32_t)strlen(extra.scanbuf + token.location);
        token.is_word = token.code == IDENT && text.ptr[token.location] != '"';
        sql_tokens_add(&r->scanned, token);
    }
}

/* While a bracket is open, its `partner` links to the one around it. */
static void match_brackets(SqlTokens *tokens)
{
    uint32_t open = NO_TOKEN;

    for (uint32_t i = 0; i < tokens->count; i++) {
        SqlToken *token = &tokens->data[i];

        token->partner = i;
        if (token->code == '(' || token->code == '[') {
            token->partner = open;
            open = i;
        } else if ((token->code == ')' || token->code == ']') && open != NO_TOKEN) {
            token->partner = open;
            open = tokens->data[open].partner;
            tokens->data[token->partner].partner = i;
        }
    }
    while (open != NO_TOKEN) {
        uint32_t outer = tokens->data[open].partner;

        tokens->data[open].partner = tokens->count - 1;
        open = outer;
    }
}

static void scan(Reader *r, Str text)
{
    MemoryContext context = CurrentMemoryContext;

    PG_TRY();
    {
        scan_tokens(r, text);
    }
    PG_CATCH();
    {
        r->scan_error = take_error(context);
    }
    PG_END_TRY();
    sql_tokens_add(&r->scanned,
                   (SqlToken){.location = (int32_t)text.len, .end = (int32_t)text.len});
    match_brackets(&r->scanned);
}

/* With its semicolon. Those in brackets and in BEGIN ATOMIC ... END do not end it. */
static TokenRange statement_at(const SqlTokens *scanned, uint32_t begin)
{
    const SqlToken *tokens = scanned->data;
    uint32_t last = scanned->count - 1;
    bool in_body = false;

    for (uint32_t i = begin; i < last; i = MAX(i, tokens[i].partner) + 1) {
        if (tokens[i].code == ';' && !in_body)
            return (TokenRange){begin, i + 1};
        if (tokens[i].code == BEGIN_P && tokens[i + 1].code == ATOMIC)
            in_body |= tokens[begin].code == CREATE;
        else if (in_body && tokens[i].code == END_P)
            in_body = tokens[i - 1].code != ';' && tokens[i - 1].code != ATOMIC;
    }
    return (TokenRange){begin, last};
}

// --- one reading -------------------------------------------------------------------------------

static void restore_text(Replay *replay)
{
    if (replay->cut)
        *replay->cut = replay->held;
    replay->cut = NULL;
}

/* As the real scanner does, this terminates the text behind the token, for error messages. */
int reader_next_token(Replay *replay, core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t scanner)
{
    if (replay->next == 0) /* this tells the scanner where the grammar keeps its location */
        core_yylex(value, location, scanner);
    const SqlToken *token = &replay->tokens.data[MIN(replay->next, replay->tokens.count - 1)];

    restore_text(replay);
    replay->next++;
    replay->cut = replay->text + token->end;
    replay->held = *replay->cut;
    *replay->cut = '\0';
    *value = token->value;
    *location = token->location;
    return token->code;
}

static void run_grammar(Reader *r, TokenRange statement, bool is_extended)
{
    Replay *replay = &r->replay;
    SqlToken end = array_last(&r->scanned);

    if (is_extended)
        replay->tokens = clauses_translate(&r->scanned, statement);
    for (uint32_t i = statement.begin; !is_extended && i < statement.end; i++) {
        sql_tokens_add(&replay->tokens, r->scanned.data[i]);
        array_last(&replay->tokens).clause = NO_TOKEN;
    }
    end.clause = NO_TOKEN;
    sql_tokens_add(&replay->tokens, end);
    r->extra.have_lookahead = r->mode == RAW_PARSE_PLPGSQL_EXPR;
    r->extra.lookahead_token = MODE_PLPGSQL_EXPR;
    r->extra.lookahead_yylloc = 0;
    parser_init(&r->extra);
    parse_set_replay(replay);
    base_yyparse(r->scanner);
}

static void find_failure(Reader *r, Reading *reading)
{
    const Replay *replay = &r->replay;
    bool has_read_ahead = r->extra.have_lookahead && r->extra.lookahead_end;

    if (replay->next == 0)
        return;
    if (has_read_ahead)
        *r->extra.lookahead_end = r->extra.lookahead_hold_char;
    uint32_t at = MIN(replay->next - 1 - has_read_ahead, replay->tokens.count - 1);

    reading->location = replay->tokens.data[at].location;
    reading->clause = replay->tokens.data[at].clause;
    if (reading->clause == NO_TOKEN && at > 0)
        reading->clause = replay->tokens.data[at - 1].clause;
}

static Reading read_once(Reader *r, TokenRange statement, bool is_extended)
{
    MemoryContext outer = CurrentMemoryContext;
    MemoryContext own = AllocSetContextCreate(outer, "statement", ALLOCSET_SMALL_SIZES);
    ErrorData *volatile error = NULL;

    r->replay.tokens = (SqlTokens){0};
    r->replay.next = 0;
    r->extra.lookahead_end = NULL;
    MemoryContextSwitchTo(own);
    PG_TRY();
    {
        run_grammar(r, statement, is_extended);
    }
    PG_CATCH();
    {
        error = take_error(outer);
    }
    PG_END_TRY();
    MemoryContextSwitchTo(outer);
    parse_set_replay(NULL);
    Reading reading = {.error = error, .location = INT32_MAX, .clause = NO_TOKEN};

    if (reading.error)
        find_failure(r, &reading);
    else
        reading.parsed = r->extra.parsetree;
    restore_text(&r->replay);
    if (reading.error)
        MemoryContextDelete(own);
    return reading;
}

// --- statements --------------------------------------------------------------------------------

static Reading read_statement(Reader *r, TokenRange statement)
{
    Reading best = read_once(r, statement, false);

    for (uint32_t i = statement.begin; i < statement.end; i++)
        r->scanned.data[i].is_name = false;
    for (int count = 0; count < READINGS_MAX && best.error && !is_cancelled(best.error); count++) {
        Reading next = read_once(r, statement, true);

        if (next.location > best.location || is_cancelled(next.error))
            best = next;
        if (next.clause == NO_TOKEN)
            break;
        r->scanned.data[next.clause].is_name = true;
    }
    return best;
}

/* The library counts the characters before each error, which would take quadratic time in a long
   script. So it sees an empty text unless the error is going to be reported. */
static Reading read_later_statement(Reader *r, TokenRange statement)
{
    char first = r->replay.text[0];

    r->replay.text[0] = '\0';
    Reading reading = read_statement(r, statement);
    r->replay.text[0] = first;
    return reading.error ? read_statement(r, statement) : reading;
}

ErrorData *parse_extended(Str text, RawParseMode mode, List **out)
{
    Reader *r = palloc0(sizeof *r);
    Reading reading = {0};
    TokenRange statement = {0};

    r->mode = mode;
    r->replay.text = memcpy(palloc0(text.len + 1), text.ptr, text.len);
    scan(r, text);
    if (is_cancelled(r->scan_error))
        return r->scan_error;
    r->scanner = scanner_init("", &r->extra.core_yy_extra, &ScanKeywords, ScanKeywordTokens);
    r->extra.core_yy_extra.scanbuf = r->replay.text;
    *out = NIL;
    do {
        statement = statement_at(&r->scanned, statement.end);
        if (mode != RAW_PARSE_DEFAULT)
            statement.end = r->scanned.count - 1;
        reading = (statement.begin ? read_later_statement : read_statement)(r, statement);
        *out = list_concat(*out, reading.parsed);
    } while (reading.error == NULL && statement.end < r->scanned.count - 1);
    return r->scan_error && reading.location >= (int32_t)text.len ? r->scan_error : reading.error;
}
