// SPDX-License-Identifier: Apache-2.0
//
// Parses the commands of PostgreSQL 15's streaming replication protocol (chapter 55.4) that concern
// logical replication. Their quoting is simpler than SQL's. A pure function.
#include "features/stream/stream_int.h"
#include "types/scalar/lsn.h"

#include <ctype.h>

#define OPTIONS_MAX 32u

typedef struct Scanner {
    Scope *scope;
    Str rest;
    Str token; /* unquoted words are in lower case; absent at the end */
    char quote;
    bool is_bad;
} Scanner;

static bool is_word_byte(char byte)
{
    return isalnum((unsigned char)byte) || byte == '_' || byte == '/' || byte == '$' ||
           (byte & 0x80);
}

/* Returns the token at hand and reads the next. */
static Str advance(Scanner *s)
{
    Str taken = s->token, text = str_trim(s->rest);
    StrBuf token = {0};
    size_t at = 0;

    s->quote = (char)(text.len && (*text.ptr == '\'' || *text.ptr == '"') ? text.ptr[at++] : 0);
    while (s->quote && at < text.len &&
           (text.ptr[at] != s->quote || (at + 1 < text.len && text.ptr[at + 1] == s->quote))) {
        strbuf_append_char(&token, text.ptr[at]);
        at += text.ptr[at] == s->quote ? 2 : 1;
    }
    while (!s->quote && at < text.len &&
           (at == 0 || (is_word_byte(*text.ptr) && is_word_byte(text.ptr[at]))))
        strbuf_append_char(&token, (char)tolower((unsigned char)text.ptr[at++]));
    s->is_bad |= s->quote && at == text.len;
    at += s->quote && at < text.len;
    s->token = text.len ? str_copy(s->scope, str_make(strbuf_c(&token), token.len)) : (Str){0};
    s->rest = at ? str_make(text.ptr + at, text.len - at) : text;
    strbuf_free(&token);
    return taken;
}

static bool accept(Scanner *s, const char *word)
{
    return !s->quote && str_is(s->token, word) && advance(s).ptr;
}

static bool at_value(const Scanner *s)
{
    return s->quote || (s->token.len && is_word_byte(*s->token.ptr));
}

static Str take_name(Scanner *s)
{
    s->is_bad |= !at_value(s) || s->quote == '\'';
    return s->is_bad ? STR("") : advance(s);
}

static void add_option(Scanner *s, AstSenderCommand *out, Str name, Str value)
{
    s->is_bad |= out->options_count == OPTIONS_MAX;
    if (!s->is_bad)
        out->options[out->options_count++] = (AstSenderOption){name, value};
}

static void take_options(Scanner *s, AstSenderCommand *out)
{
    if (!accept(s, "("))
        return;
    do {
        Str name = take_name(s);
        add_option(s, out, name, at_value(s) ? advance(s) : STR(""));
    } while (!s->is_bad && accept(s, ","));
    s->is_bad |= !accept(s, ")");
}

/* False: the slot is a physical one. */
static bool take_create(Scanner *s, AstSenderCommand *out)
{
    out->slot = take_name(s);
    out->is_temporary = accept(s, "temporary");
    if (accept(s, "physical"))
        return false;
    s->is_bad |= !accept(s, "logical");
    out->plugin = take_name(s);
    take_options(s, out);
    while (!s->is_bad && at_value(s)) { /* the syntax before version 15 */
        Str snapshot = accept(s, "export_snapshot")     ? STR("export")
                       : accept(s, "noexport_snapshot") ? STR("nothing")
                       : accept(s, "use_snapshot")      ? STR("use")
                                                        : STR("");
        add_option(s, out, snapshot.len ? STR("snapshot") : take_name(s), snapshot);
    }
    return true;
}

static bool take_start(Ctx *ctx, Scanner *s, AstSenderCommand *out)
{
    if (!accept(s, "slot"))
        return false;
    out->slot = take_name(s);
    if (!accept(s, "logical"))
        return false;
    Status st = lsn_parse(ctx, s->scope, take_name(s), &out->lsn);
    s->is_bad |= st != OK;
    take_options(s, out);
    return true;
}

Status stream_parse_command(Ctx *ctx, Scope *scope, Str text, AstList *statements)
{
    static const char *const tags[] = {[AST_IDENTIFY_SYSTEM] = "IDENTIFY_SYSTEM",
                                       [AST_CREATE_SLOT] = "CREATE_REPLICATION_SLOT",
                                       [AST_DROP_SLOT] = "DROP_REPLICATION_SLOT",
                                       [AST_START_REPLICATION] = "START_REPLICATION"};
    Scanner s = {.scope = scope, .rest = text};
    AstSenderCommand *out = ast_new(scope, AST_SENDER_COMMAND, AstSenderCommand, -1);
    AstStatement *statement = ast_new(scope, AST_STATEMENT, AstStatement, 0);
    bool is_logical = true;

    out->options = scope_new_array(scope, AstSenderOption, OPTIONS_MAX);
    advance(&s);
    if (accept(&s, "create_replication_slot")) {
        out->action = AST_CREATE_SLOT;
        is_logical = take_create(&s, out);
    } else if (accept(&s, "drop_replication_slot")) {
        out->action = AST_DROP_SLOT;
        out->slot = take_name(&s);
        out->waits = accept(&s, "wait");
    } else if (accept(&s, "start_replication")) {
        out->action = AST_START_REPLICATION;
        is_logical = take_start(ctx, &s, out);
    } else if (accept(&s, "base_backup") || accept(&s, "timeline_history") ||
               accept(&s, "read_replication_slot")) {
        is_logical = false;
    } else if (!accept(&s, "identify_system")) {
        return OK;
    }
    accept(&s, ";");
    out->tag = tags[out->action];
    if (!is_logical)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "PostgreSQL's physical replication is not supported");
    if (s.is_bad || s.token.ptr)
        return error_raise(ctx, E_SYNTAX, "syntax error in %s", out->tag);
    statement->body = &out->node;
    statement->length = (uint32_t)text.len;
    *statements = (AstList){.items = scope_new(scope, AstNode *), .count = 1};
    statements->items[0] = &statement->node;
    return OK;
}
