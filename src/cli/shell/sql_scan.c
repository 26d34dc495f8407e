// SPDX-License-Identifier: Apache-2.0
//
// Where statements end, and variables in their text; see sql_scan.h. A state machine over bytes
// whose states are PostgreSQL's lexical ones; text between two changes of state is taken in one
// piece.
#include "cli/shell/sql_scan.h"

#include "base/memory.h"

void sql_scan_init(SqlScan *scan, const Variables *variables)
{
    *scan = (SqlScan){.variables = variables};
    strbuf_init(&scan->line);
    strbuf_init(&scan->tag);
}

static void close_expansions(SqlScan *scan, size_t rest)
{
    while (scan->expansions_count && scan->expansions[scan->expansions_count - 1].rest >= rest)
        mem_free(scan->expansions[--scan->expansions_count].name);
}

void sql_scan_free(SqlScan *scan)
{
    close_expansions(scan, 0);
    strbuf_free(&scan->line);
    strbuf_free(&scan->tag);
}

void sql_scan_reset(SqlScan *scan)
{
    scan->state = SCAN_PLAIN;
    scan->comment_depth = scan->parens = scan->words = scan->body = 0;
    memset(scan->heads, 0, sizeof scan->heads);
}

void sql_scan_feed(SqlScan *scan, Str line)
{
    close_expansions(scan, 0);
    strbuf_clear(&scan->line);
    strbuf_append_str(&scan->line, line);
    scan->at = 0;
}

char sql_scan_mark(const SqlScan *scan)
{
    switch (scan->state) {
    case SCAN_QUOTE:
    case SCAN_ESCAPE_QUOTE: return '\'';
    case SCAN_IDENTIFIER: return '"';
    case SCAN_COMMENT: return '*';
    case SCAN_DOLLAR: return '$';
    case SCAN_PLAIN: break;
    }
    return scan->parens ? '(' : '-';
}

/* A carriage return ends the comment too, as in the server's lexer. */
static size_t line_comment_length(Str text)
{
    const char *end = memchr(text.ptr, '\r', text.len);

    return end ? (size_t)(end - text.ptr) : text.len;
}

static void append_doubled(StrBuf *out, Str text, char quote)
{
    strbuf_append_char(out, quote);
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == quote || (quote == '\'' && text.ptr[i] == '\\'))
            strbuf_append_char(out, text.ptr[i]);
        strbuf_append_char(out, text.ptr[i]);
    }
    strbuf_append_char(out, quote);
}

/* With a backslash in it the literal is right whatever standard_conforming_strings says. */
void sql_append_literal(StrBuf *out, Str text)
{
    if (text.len && memchr(text.ptr, '\\', text.len))
        strbuf_append_c(out, " E");
    append_doubled(out, text, '\'');
}

void sql_append_identifier(StrBuf *out, Str text)
{
    append_doubled(out, text, '"');
}

size_t sql_scan_variable(const Variables *variables, Str text, StrBuf *out, bool *plain)
{
    size_t at = 1;
    char open = text.len > 1 ? text.ptr[1] : '\0';
    bool asks = open == '{' && text.len > 2 && text.ptr[2] == '?';
    char close = asks ? '}' : open == '\'' || open == '"' ? open : '\0';

    *plain = close == '\0';
    at += asks ? 2 : close ? 1 : 0;
    size_t begin = at;
    while (at < text.len && variable_name_char(text.ptr[at]))
        at++;
    Str name = {text.ptr + begin, at - begin};
    if (name.len == 0 || (close && (at == text.len || text.ptr[at] != close)))
        return 0;
    const char *value = variable_get(variables, name);
    if (asks)
        strbuf_append_c(out, value ? "TRUE" : "FALSE");
    else if (value == NULL)
        return 0;
    else if (open == '\'')
        sql_append_literal(out, str_from(value));
    else if (open == '"')
        sql_append_identifier(out, str_from(value));
    else
        strbuf_append_c(out, value);
    return at + (close != '\0');
}

/* A variable's text takes its place in the line and is read like it: it may hold whole statements.
   A variable inside its own text is left as it stands. */
static bool expand(SqlScan *scan, Str text, StrBuf *query)
{
    size_t rest = scan->line.len - scan->at;
    StrBuf value;
    bool plain;
    bool done = false;

    strbuf_init(&value);
    size_t taken = sql_scan_variable(scan->variables, text, &value, &plain);
    Str name = {text.ptr + 1, taken ? taken - 1 : 0};
    for (int i = 0; plain && i < scan->expansions_count; i++)
        if (str_is(name, scan->expansions[i].name))
            taken = 0;
    if (taken && !plain) {
        strbuf_append_str(query, strbuf_str(&value));
        scan->at += taken;
        done = true;
    } else if (taken && scan->expansions_count < SCAN_EXPANSIONS_MAX) {
        scan->expansions[scan->expansions_count++] =
            (ScanExpansion){mem_printf("%.*s", (int)name.len, name.ptr), rest - taken};
        strbuf_append(&value, text.ptr + taken, rest - taken);
        StrBuf old = scan->line;
        scan->line = value;
        value = old;
        scan->at = 0;
        done = true;
    }
    strbuf_free(&value);
    return done;
}

static bool is_word_start(char c)
{
    return variable_name_char(c) && !(c >= '0' && c <= '9');
}

/* PostgreSQL's own shell looks for bodies in the same way: only CREATE FUNCTION and PROCEDURE have
   BEGIN … END without quotes around. */
static void count_word(SqlScan *scan, Str word)
{
    static const char *const words[] = {"create", "or", "replace", "function", "procedure"};

    if (scan->words == 0)
        memset(scan->heads, 0, sizeof scan->heads);
    for (size_t i = 0; i < ARRAY_COUNT(words) && scan->words < (int)sizeof scan->heads; i++)
        if (str_equal_nocase(word, str_from(words[i])))
            scan->heads[scan->words] = words[i][0];
    scan->words++;
    bool is_routine = scan->heads[0] == 'c' && (scan->heads[1] == 'f' || scan->heads[1] == 'p' ||
                                                (scan->heads[1] == 'o' && scan->heads[2] == 'r' &&
                                                 (scan->heads[3] == 'f' || scan->heads[3] == 'p')));
    if (!is_routine || scan->parens)
        return;
    if (str_equal_nocase(word, STR("begin")))
        scan->body++;
    else if (str_equal_nocase(word, STR("case")))
        scan->body += scan->body > 0;
    else if (str_equal_nocase(word, STR("end")))
        scan->body -= scan->body > 0;
}

/* $tag$ at `text`: its length, 0 if there is none. */
static size_t dollar_tag(Str text)
{
    size_t at = 1;

    if (at < text.len && text.ptr[at] >= '0' && text.ptr[at] <= '9')
        return 0;
    while (at < text.len && variable_name_char(text.ptr[at]))
        at++;
    return at < text.len && text.ptr[at] == '$' ? at + 1 : 0;
}

/* Inside quotes and comments: the bytes up to where the state may change, at least one. */
static size_t take_quoted(SqlScan *scan, Str text)
{
    char next = text.len > 1 ? text.ptr[1] : '\0';
    const char *hit;

    switch (scan->state) {
    case SCAN_QUOTE:
    case SCAN_IDENTIFIER:
        hit = memchr(text.ptr, scan->state == SCAN_QUOTE ? '\'' : '"', text.len);
        if (hit)
            scan->state = SCAN_PLAIN; /* a doubled quote opens again at once */
        return hit ? (size_t)(hit - text.ptr) + 1 : text.len;
    case SCAN_ESCAPE_QUOTE:
        if (text.ptr[0] == '\\')
            return MIN(text.len, 2);
        if (text.ptr[0] == '\'' && next == '\'')
            return 2;
        if (text.ptr[0] == '\'')
            scan->state = SCAN_PLAIN;
        return 1;
    case SCAN_COMMENT:
        if ((text.ptr[0] == '/' && next == '*') || (text.ptr[0] == '*' && next == '/')) {
            scan->comment_depth += text.ptr[0] == '/' ? 1 : -1;
            scan->state = scan->comment_depth ? SCAN_COMMENT : SCAN_PLAIN;
            return 2;
        }
        return 1;
    default: /* SCAN_DOLLAR */
        hit = memmem(text.ptr, text.len, scan->tag.ptr, scan->tag.len);
        if (hit)
            scan->state = SCAN_PLAIN;
        return hit ? (size_t)(hit - text.ptr) + scan->tag.len : text.len;
    }
}

/* A word. Before a quote a letter may belong to it (E'', X'', U&""): then it is none, and the quote
   after an E is one that escapes. */
static size_t take_word(SqlScan *scan, Str text)
{
    char letter = (char)(text.ptr[0] | 0x20);
    char next = text.len > 1 ? text.ptr[1] : '\0';
    size_t at = 1;

    if (next == '\'' && strchr("xbn", letter))
        return 1;
    if (letter == 'u' && next == '&' && text.len > 2 && strchr("'\"", text.ptr[2]))
        return 2;
    while (at < text.len && (variable_name_char(text.ptr[at]) || text.ptr[at] == '$'))
        at++;
    if (letter == 'e' && next == '\'') {
        scan->state = SCAN_ESCAPE_QUOTE;
        return 2;
    }
    count_word(scan, (Str){text.ptr, at});
    return at;
}

/* Outside quotes: one token or byte of the statement. */
static size_t take_plain(SqlScan *scan, Str text)
{
    char c = text.ptr[0];
    char next = text.len > 1 ? text.ptr[1] : '\0';
    size_t tag;

    if (is_word_start(c))
        return take_word(scan, text);
    switch (c) {
    case '\'': scan->state = SCAN_QUOTE; return 1;
    case '"': scan->state = SCAN_IDENTIFIER; return 1;
    case '(': scan->parens++; return 1;
    case ')': scan->parens -= scan->parens > 0; return 1;
    case '-': return next == '-' ? line_comment_length(text) : 1;
    case ':':
        if (next == ':') /* a cast is no variable */
            return 2;
        for (tag = 1; tag < text.len && variable_name_char(text.ptr[tag]);)
            tag++;
        return tag; /* one that is not set stays, as one piece */
    case '/':
        if (next != '*')
            return 1;
        scan->state = SCAN_COMMENT;
        scan->comment_depth = 1;
        return 2;
    case '$':
        tag = dollar_tag(text);
        if (tag == 0)
            return 1;
        scan->state = SCAN_DOLLAR;
        strbuf_clear(&scan->tag);
        strbuf_append(&scan->tag, text.ptr, tag);
        return tag;
    default: return 1;
    }
}

static bool is_blank(Str text)
{
    return text.ptr[0] == ' ' || text.ptr[0] == '\t' || text.ptr[0] == '\r' ||
           text.ptr[0] == '\f' || (text.ptr[0] == '-' && text.len > 1 && text.ptr[1] == '-');
}

/* What the next token may take: a variable's text ends the one that it ends with. */
static Str token_text(SqlScan *scan)
{
    size_t rest = scan->line.len - scan->at;

    close_expansions(scan, rest);
    size_t behind = scan->expansions_count ? scan->expansions[scan->expansions_count - 1].rest : 0;
    return (Str){scan->line.ptr + scan->at, rest - behind};
}

ScanEvent sql_scan_next(SqlScan *scan, StrBuf *query)
{
    while (scan->at < scan->line.len) {
        Str text = token_text(scan);
        size_t taken;
        if (scan->state == SCAN_PLAIN) {
            if (text.ptr[0] == ';' && scan->parens == 0 && scan->body == 0) {
                scan->at++;
                return SCAN_SEMICOLON;
            }
            if (text.ptr[0] == '\\' && text.len > 1 && (text.ptr[1] == ';' || text.ptr[1] == ':')) {
                strbuf_append_char(query, text.ptr[1]);
                scan->words = text.ptr[1] == ';' ? 0 : scan->words;
                scan->at += 2;
                continue;
            }
            if (text.ptr[0] == '\\') {
                scan->at++;
                return SCAN_COMMAND;
            }
            if (text.ptr[0] == ':' && text.len > 1 && text.ptr[1] != ':' &&
                expand(scan, text, query))
                continue;
            bool is_leading = query->len == 0 && is_blank(text);
            taken = take_plain(scan, text);
            if (is_leading) {
                scan->at += taken;
                continue;
            }
        } else {
            taken = take_quoted(scan, text);
        }
        strbuf_append(query, text.ptr, taken);
        scan->at += taken;
    }
    return SCAN_LINE_END;
}
