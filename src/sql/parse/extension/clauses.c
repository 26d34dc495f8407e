// SPDX-License-Identifier: Apache-2.0
//
// The productions that we add to PostgreSQL's grammar. Each recognizes the tokens that frame its
// clause, and writes the clause's carrier (carrier.h). Expressions, names and queries within a
// clause pass through with their locations, for the grammar to parse. A production need not be sure
// that its word is a keyword: reader.c tries again without it if the carrier does not parse.
#include "sql/parse/extension/tokens.h"

typedef struct Translation {
    const SqlTokens *in;
    uint32_t first; /* of the statement */
    SqlTokens out;
    uint32_t clause; /* the keyword of the clause that is being written, or NO_TOKEN */
    uint32_t depth;
} Translation;

/* If its clause starts with the first token, it writes the carrier and returns the token behind the
   clause. Otherwise it writes nothing and returns 0. */
typedef uint32_t (*Production)(Translation *t, TokenRange rest);

static void translate(Translation *t, uint32_t begin, uint32_t end);

// --- reading -----------------------------------------------------------------------------------

/* Outside the text and before the statement stands the end of the text. */
static const SqlToken *token(const Translation *t, uint32_t at)
{
    return &t->in->data[at < t->first || at >= t->in->count ? t->in->count - 1 : at];
}

static int code(const Translation *t, uint32_t at)
{
    return token(t, at)->code;
}

#define CODES(...) ((const int[]){__VA_ARGS__, -1})

static bool is_any(const Translation *t, uint32_t at, const int *codes)
{
    while (*codes >= 0 && *codes != code(t, at))
        codes++;
    return *codes >= 0;
}

static bool is_word(const Translation *t, uint32_t at, const char *word)
{
    return token(t, at)->is_word && strcmp(token(t, at)->value.str, word) == 0;
}

/* Whether it can name a column or a table. The grammar numbers the keywords in their order. */
static bool is_name(const Translation *t, uint32_t at)
{
    if (code(t, at) < ABORT_P || code(t, at) > ZONE)
        return code(t, at) == IDENT;
    return sql_keyword(str_from(token(t, at)->value.keyword)) <= SQL_KEYWORD_COLUMN_NAME;
}

/* The token behind this one, or behind the brackets that it opens. */
static uint32_t skip(const Translation *t, uint32_t at)
{
    return MAX(at, token(t, at)->partner) + 1;
}

/* The token behind a name of one or more parts. */
static uint32_t skip_name(const Translation *t, uint32_t at)
{
    while (code(t, at + 1) == '.')
        at += 2;
    return at + 1;
}

/* The first of these keywords or symbols that is outside brackets; else `end`. */
static uint32_t find(const Translation *t, uint32_t at, uint32_t end, const int *codes)
{
    while (at < end && (!is_any(t, at, codes) || code(t, at - 1) == '.'))
        at = skip(t, at);
    return MIN(at, end);
}

/* Whether the token ends the query, or what surrounds it goes on there. */
static bool ends_query(const Translation *t, uint32_t at)
{
    if (code(t, at) == WITH)
        return is_any(t, at + 1, CODES(CHECK, CASCADED, LOCAL, NO, DATA_P));
    return is_any(t, at, CODES(0, ')', ';'));
}

/* Whether the token ends the last clause of a plain SELECT. */
static bool ends_select(const Translation *t, uint32_t at)
{
    if (ends_query(t, at))
        return true;
    return !is_any(t, at - 1, CODES('.', AS, COLLATION)) &&
           is_any(t, at,
                  CODES(WINDOW, ORDER, LIMIT, OFFSET, FETCH, FOR, UNION, INTERSECT, EXCEPT, ON,
                        RETURNING));
}

static uint32_t find_end(const Translation *t, uint32_t at, uint32_t end,
                         bool (*ends)(const Translation *t, uint32_t at))
{
    while (at < end && !ends(t, at))
        at = skip(t, at);
    return MIN(at, end);
}

static bool may_start_query(const Translation *t, uint32_t at)
{
    return is_any(t, at - 1, CODES(0, '(', ')', ';', AS, ATOMIC, FOR, EXPLAIN, ANALYZE, VERBOSE));
}

// --- writing -----------------------------------------------------------------------------------

static void copy(Translation *t, uint32_t at)
{
    sql_tokens_add(&t->out, *token(t, at));
    array_last(&t->out).clause = t->clause;
}

/* An error at the new token is reported at the scanned token `at`. */
static void put_token(Translation *t, uint32_t at, int new_code, const char *text)
{
    copy(t, at);
    array_last(&t->out).code = new_code;
    array_last(&t->out).value.keyword = text;
}

static char *mark_text(const Translation *t, Mark mark, const char *name)
{
    return carrier_mark(mark, token(t, t->clause)->location, name);
}

/* A keyword that the grammar takes for a name is a mark that no converter accepts. */
static void put(Translation *t, uint32_t at, const int *codes)
{
    for (; *codes >= 0; codes++)
        put_token(t, at, *codes, *codes > UINT8_MAX ? mark_text(t, MARK_NONE, "") : NULL);
}

static void put_mark(Translation *t, Mark mark)
{
    put_token(t, t->clause, IDENT, mark_text(t, mark, ""));
}

// --- expressions -------------------------------------------------------------------------------

/* TRY_CAST ( value AS type ) */
static uint32_t try_cast(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin, close = token(t, at + 1)->partner;

    if (code(t, at + 1) != '(' || find(t, at + 2, close, CODES(AS)) == close)
        return 0;
    put_mark(t, MARK_TRY_CAST);
    put(t, at, CODES('(', CAST));
    translate(t, at + 1, close);
    copy(t, close);
    put(t, close, CODES(')'));
    return close + 1;
}

static Mark null_treatment_at(const Translation *t, uint32_t at)
{
    if (code(t, at + 1) != NULLS_P)
        return MARK_NONE;
    if (is_word(t, at, "ignore"))
        return MARK_IGNORE_NULLS;
    return is_word(t, at, "respect") ? MARK_RESPECT_NULLS : MARK_NONE;
}

/* f ( arguments IGNORE NULLS ), or as in the standard: f ( arguments ) IGNORE NULLS OVER */
static uint32_t null_treatment(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin;
    Mark mark = null_treatment_at(t, at);
    bool is_outside = code(t, at + 2) == OVER && code(t, at - 1) == ')';

    if (mark == MARK_NONE || (!is_outside && code(t, at + 2) != ')'))
        return 0;
    if (is_outside)
        t->out.count--;
    put(t, at, CODES(','));
    put_mark(t, mark);
    if (is_outside)
        put(t, at, CODES(')'));
    return at + 2;
}

// --- SELECT ------------------------------------------------------------------------------------

/* * EXCLUDE ( columns ), or * EXCLUDE column */
static uint32_t exclude(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin;

    if (code(t, at - 1) != '*' || (code(t, at + 1) != '(' && !is_name(t, at + 1)))
        return 0;
    put(t, at, CODES(','));
    put_mark(t, MARK_EXCLUDE);
    if (code(t, at + 1) == '(')
        return at + 1;
    uint32_t end = MIN(skip_name(t, at + 1), rest.end);

    put(t, at, CODES('('));
    translate(t, at + 1, end);
    put(t, end, CODES(')'));
    return end;
}

/* GROUP BY ALL, unless expressions follow, as they may in PostgreSQL */
static uint32_t group_by_all(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin;

    if (code(t, at - 2) != GROUP_P || code(t, at - 1) != BY ||
        !(ends_select(t, at + 1) || code(t, at + 1) == HAVING || is_word(t, at + 1, "qualify")))
        return 0;
    put_mark(t, MARK_GROUP_BY_ALL);
    return at + 1;
}

static bool follows_window_clause(const Translation *t, uint32_t at)
{
    uint32_t open = token(t, at - 1)->partner;

    return code(t, at - 1) == ')' && code(t, open - 1) == AS &&
           is_any(t, open - 3, CODES(WINDOW, ','));
}

static bool ends_condition(const Translation *t, uint32_t at)
{
    return code(t, at) == ',' || ends_select(t, at);
}

/* QUALIFY condition */
static uint32_t qualify(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin;

    if (is_any(t, at - 1, CODES(0, '(', ',', '.', SELECT, AS, BY, WHERE, AND, OR)) ||
        (code(t, at - 1) == ALL && code(t, at - 2) != BY) || ends_select(t, at + 1) ||
        is_any(t, at + 1, CODES(',', '.', FROM)))
        return 0;
    uint32_t end = find_end(t, at + 1, rest.end, ends_condition);

    put(t, at, follows_window_clause(t, at) ? CODES(',') : CODES(WINDOW));
    put_mark(t, MARK_QUALIFY);
    put(t, at, CODES(AS, '(', PARTITION, BY));
    translate(t, at + 1, end);
    put(t, end, CODES(')'));
    return end;
}

// --- ASOF JOIN ---------------------------------------------------------------------------------

/* ASOF [INNER | LEFT [OUTER]] JOIN, where ASOF may also stand last before JOIN */
static uint32_t asof_join(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin, join = at + 1;

    while (join < at + 3 && is_any(t, join, CODES(INNER_P, LEFT, OUTER_P, RIGHT, FULL)))
        join++;
    if (code(t, join) != JOIN || is_any(t, at - 1, CODES(AS, '.', ',', FROM, JOIN)))
        return 0;
    for (uint32_t i = at + 1; i <= join; i++)
        copy(t, i);
    put_mark(t, MARK_ASOF);
    put(t, at, CODES(CROSS, JOIN));
    return join + 1;
}

// --- PIVOT, UNPIVOT, SUMMARIZE -----------------------------------------------------------------

/* A label may be written as a string. */
static void put_values(Translation *t, uint32_t begin, uint32_t end)
{
    while (begin < end) {
        uint32_t as = find(t, begin, end, CODES(AS));

        translate(t, begin, as);
        if (as == end)
            break;
        copy(t, as);
        begin = as + 1;
        if (code(t, begin) == SCONST && token(t, begin)->value.str[0] != '\0') {
            put_token(t, begin, IDENT, token(t, begin)->value.str);
            begin++;
        }
    }
}

/* key IN ( values ) [,] ... [GROUP BY columns] */
static void put_keys(Translation *t, uint32_t at, uint32_t end)
{
    while (at < end && code(t, at) != GROUP_P) {
        uint32_t in = find(t, at, end, CODES(IN_P, ',', GROUP_P)), next = in;

        put(t, at, CODES(',', '(', SELECT));
        translate(t, at, in);
        if (code(t, in) == IN_P && code(t, in + 1) == '(') {
            uint32_t close = token(t, in + 1)->partner;

            put(t, in, CODES(','));
            put_values(t, in + 2, close);
            copy(t, close);
            next = close + 1;
        } else if (code(t, in) == IN_P) { /* the grammar refuses this */
            put(t, in + 1, CODES(';'));
            return;
        } else {
            put(t, in, CODES(')'));
        }
        at = next + (code(t, next) == ',');
    }
    translate(t, at, end);
}

/* ( measures FOR keys ), which follows its source in FROM */
static uint32_t reshape_clause(Translation *t, uint32_t open, Mark mark)
{
    uint32_t close = token(t, open)->partner;
    uint32_t keys = code(t, open) == '(' ? find(t, open + 1, close, CODES(FOR)) : close;

    if (keys == close || keys == open + 1 || keys + 1 == close)
        return 0;
    put(t, t->clause, CODES(CROSS, JOIN, '(', SELECT));
    translate(t, open + 1, keys);
    put(t, keys, CODES(FROM));
    put_mark(t, mark);
    put_keys(t, keys + 1, close);
    copy(t, close);
    return close + 1;
}

/* Writes the start of the carrier for "PIVOT source ON", and returns the ON. */
static uint32_t begin_reshape_statement(Translation *t, uint32_t at)
{
    if (!may_start_query(t, at) || (code(t, at + 1) != '(' && !is_name(t, at + 1)))
        return 0;
    uint32_t on = code(t, at + 1) == '(' ? at + 1 : skip_name(t, at + 1);

    on = code(t, on) == '(' ? skip(t, on) : on;
    on += code(t, on) == AS;
    if (is_name(t, on))
        on = code(t, on + 1) == '(' ? skip(t, on + 1) : on + 1;
    if (code(t, on) != ON || ends_select(t, on + 1))
        return 0;
    put(t, at, CODES(SELECT, '*', FROM));
    translate(t, at + 1, on);
    put(t, on, CODES(CROSS, JOIN, '(', SELECT));
    return on;
}

/* The clause, or PIVOT source ON keys [USING aggregates] [GROUP BY columns] */
static uint32_t pivot(Translation *t, TokenRange rest)
{
    uint32_t next = reshape_clause(t, rest.begin + 1, MARK_PIVOT);
    uint32_t on = next ? 0 : begin_reshape_statement(t, rest.begin);

    if (on == 0)
        return next;
    uint32_t end = find_end(t, on + 1, rest.end, ends_select);
    uint32_t group = find(t, on, end, CODES(GROUP_P)), using = find(t, on, group, CODES(USING));

    if (using < group) {
        put(t, using, CODES(ALL));
        translate(t, using + 1, group);
    } else {
        put_token(t, on, IDENT, "count");
        put(t, on, CODES('(', '*', ')'));
    }
    put(t, group, CODES(FROM));
    put_mark(t, MARK_PIVOT);
    put_keys(t, on + 1, using);
    translate(t, group, end);
    put(t, end, CODES(')'));
    return end;
}

/* UNPIVOT source ON columns [INTO NAME column VALUE columns] */
static uint32_t unpivot_statement(Translation *t, TokenRange rest)
{
    uint32_t on = begin_reshape_statement(t, rest.begin);

    if (on == 0)
        return 0;
    uint32_t end = find_end(t, on + 1, rest.end, ends_select), into = find(t, on, end, CODES(INTO));
    bool has_names = into + 4 < end && code(t, into + 1) == NAME_P && code(t, into + 3) == VALUE_P;

    if (has_names) {
        put(t, into + 3, CODES('('));
        translate(t, into + 4, end);
        put(t, end, CODES(')'));
    } else {
        put_token(t, on, IDENT, "value");
    }
    put(t, on, CODES(FROM));
    put_mark(t, MARK_UNPIVOT);
    put(t, on, CODES(',', '(', SELECT));
    if (has_names)
        copy(t, into + 2);
    else
        put_token(t, on, IDENT, "name");
    put(t, on, CODES(','));
    put_values(t, on + 1, into);
    put(t, into, CODES(')', ')'));
    return has_names ? end : into;
}

/* UNPIVOT [INCLUDE NULLS | EXCLUDE NULLS] and the clause, or the statement */
static uint32_t unpivot(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin;
    bool has_option = is_any(t, at + 1, CODES(INCLUDE, EXCLUDE)) && code(t, at + 2) == NULLS_P;
    Mark mark = has_option && code(t, at + 1) == INCLUDE ? MARK_UNPIVOT_WITH_NULLS : MARK_UNPIVOT;
    uint32_t next = reshape_clause(t, has_option ? at + 3 : at + 1, mark);

    return next ? next : unpivot_statement(t, rest);
}

/* SUMMARIZE table, or SUMMARIZE query */
static uint32_t summarize(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin;
    bool is_query = is_any(t, at + 1, CODES(SELECT, WITH, VALUES, TABLE, '('));

    if (!may_start_query(t, at) || (!is_query && !is_name(t, at + 1)))
        return 0;
    uint32_t end = is_query ? find_end(t, at + 2 - (code(t, at + 1) == '('), rest.end, ends_query)
                            : skip_name(t, at + 1);

    if (!is_query && code(t, end) == '(')
        end = skip(t, end);
    end = MIN(end, rest.end);
    put(t, at, is_query ? CODES(SELECT, '*', FROM, '(') : CODES(SELECT, '*', FROM));
    translate(t, at + 1, end);
    if (is_query)
        put(t, end, CODES(')'));
    put(t, end, CODES(CROSS, JOIN, '(', SELECT, FROM));
    put_mark(t, MARK_SUMMARIZE);
    put(t, end, CODES(')'));
    return end;
}

// --- CREATE OR REPLACE TABLE -------------------------------------------------------------------

/* OR REPLACE [TEMPORARY and the like] TABLE name */
static uint32_t or_replace(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin, table = at + 2;

    if (code(t, at - 1) != CREATE || code(t, at + 1) != REPLACE)
        return 0;
    while (is_any(t, table, CODES(GLOBAL, LOCAL, TEMP, TEMPORARY, UNLOGGED)))
        table++;
    if (code(t, table) != TABLE || !is_name(t, table + 1))
        return 0;
    for (uint32_t i = at + 2; i <= table; i++)
        copy(t, i);
    put_token(t, table + 1, IDENT, mark_text(t, MARK_OR_REPLACE, token(t, table + 1)->value.str));
    return table + 2;
}

// --- all of them -------------------------------------------------------------------------------

/* A clause starts with one of the grammar's keywords, or with a word that it does not know. */
static const struct {
    int code;
    const char *word;
    Production production;
} productions[] = {
    {IDENT, "try_cast", try_cast},
    {IDENT, "ignore", null_treatment},
    {IDENT, "respect", null_treatment},
    {EXCLUDE, NULL, exclude},
    {ALL, NULL, group_by_all},
    {IDENT, "qualify", qualify},
    {IDENT, "asof", asof_join},
    {IDENT, "pivot", pivot},
    {IDENT, "unpivot", unpivot},
    {IDENT, "summarize", summarize},
    {OR, NULL, or_replace},
};

static uint32_t translate_clause(Translation *t, TokenRange rest)
{
    uint32_t at = rest.begin, outer = t->clause, next = 0;

    t->clause = at;
    for (size_t i = 0; i < ARRAY_COUNT(productions) && !token(t, at)->is_name; i++) {
        if (code(t, at) == productions[i].code &&
            (!productions[i].word || is_word(t, at, productions[i].word)))
            next = productions[i].production(t, rest);
    }
    t->clause = outer;
    return next;
}

static void translate(Translation *t, uint32_t begin, uint32_t end)
{
    if (++t->depth > AST_DEPTH_MAX) /* PARSE-1 */
        ereport(ERROR, errcode(ERRCODE_STATEMENT_TOO_COMPLEX),
                errmsg("stack depth limit exceeded"));
    while (begin < end) {
        uint32_t next = translate_clause(t, (TokenRange){begin, end});

        if (next == 0)
            copy(t, begin);
        begin = MAX(next, begin + 1);
    }
    t->depth--;
}

SqlTokens clauses_translate(const SqlTokens *scanned, TokenRange statement)
{
    Translation t = {.in = scanned, .first = statement.begin, .clause = NO_TOKEN};

    translate(&t, statement.begin, statement.end);
    return t.out;
}
