// SPDX-License-Identifier: Apache-2.0
//
// Copies a text token by token, replacing the strings that its parse tree marks as secrets. A
// string that is code is decoded, and redacted as a text of its own. See redact.h.
#include "sql/redact/redact.h"

#include "sql/redact/secrets.h"

#define BODY_DEPTH_MAX 8

typedef struct Redaction {
    Ctx *ctx;
    Scope *scope;
    const RedactOptions *options;
    uint32_t depth;
} Redaction;

static void redact_text(Redaction *self, Str text, MarkKind language, StrBuf *out);

/* What lies between two tokens stays, unless it has a comment. */
static void append_gap(Str gap, StrBuf *out)
{
    if (str_trim(gap).len)
        strbuf_append_char(out, ' ');
    else
        strbuf_append_str(out, gap);
}

static void append_code(Redaction *self, Str token, const Mark *mark, StrBuf *out)
{
    bool has_dollars = token.ptr[0] == '$';
    Str quote = has_dollars ? str_make(token.ptr, (token.len - mark->code.len) / 2) : STR("'");
    StrBuf code = {0};

    self->depth++;
    if (mark->kind == MARK_CYPHER)
        secret_redact_cypher(mark->code, &code);
    else
        redact_text(self, mark->code, mark->kind, &code);
    self->depth--;
    strbuf_append_str(out, quote);
    for (size_t i = 0; i < code.len; i++) {
        if (code.ptr[i] == '\'' && !has_dollars)
            strbuf_append_char(out, '\'');
        strbuf_append_char(out, code.ptr[i]);
    }
    strbuf_append_str(out, quote);
    strbuf_free(&code);
}

/* Without its closing quote, which would count as the start of a value. */
static bool holds_secret(Str token)
{
    size_t length = token.len - 1;

    while (token.ptr[0] == '$' && length > 0 && token.ptr[--length] != '$')
        continue;
    return secret_is_held(str_make(token.ptr, length));
}

/* Without literals, only SQL between dollar quotes is shown. */
static void append_string(Redaction *self, Str token, const Mark *mark, StrBuf *out)
{
    bool shows_code =
        mark && mark->kind != MARK_SECRET && self->depth < BODY_DEPTH_MAX &&
        (self->options->keeps_literals || (token.ptr[0] == '$' && mark->kind != MARK_CYPHER));

    if (shows_code)
        append_code(self, token, mark, out);
    else if (!self->options->keeps_literals || (mark && mark->kind == MARK_SECRET) ||
             holds_secret(token))
        strbuf_append_c(out, "'***'");
    else
        strbuf_append_str(out, token);
}

static void find_marks(const Redaction *self, Marks *marks, MarkKind language)
{
    Lexer lexer = {.text = marks->text};
    bool needs_tree = false;

    for (Token token; !needs_tree && (token = lexer_next(&lexer)).kind;) {
        if (token.kind == TOKEN_STRING)
            needs_tree = self->options->keeps_literals || token.text.ptr[0] == '$';
        needs_tree |= token.kind == TOKEN_INVALID || token_is(token, "password");
    }
    if (needs_tree && language == MARK_PLPGSQL)
        marks_add_plpgsql(marks);
    else if (needs_tree && !marks_add_sql(marks, marks->text, marks->text, RESULT_PLAIN))
        marks_add_unparsed(marks, marks->text);
}

static void redact_text(Redaction *self, Str text, MarkKind language, StrBuf *out)
{
    Marks marks = {self->ctx, self->scope, self->options, text, u64map_new(self->scope)};
    Lexer lexer = {.text = text};
    Token previous = {.text = {text.ptr, 0}};

    find_marks(self, &marks, language);
    for (;;) {
        const char *end = previous.text.ptr + previous.text.len;
        Token token = marks_next_token(&lexer);
        const Mark *mark = marks_find(&marks, token);

        append_gap(str_make(end, (size_t)(token.text.ptr - end)), out);
        if (token.text.len == 0)
            break;
        bool is_exponent = previous.kind == TOKEN_NUMBER && token.kind == TOKEN_WORD &&
                           token.text.ptr == end && (*end | 0x20) == 'e';
        if (mark || token.kind == TOKEN_STRING || token.kind == TOKEN_INVALID)
            append_string(self, token.text, mark, out);
        else if (!self->options->keeps_literals && token.kind == TOKEN_NUMBER)
            strbuf_append_char(out, '?');
        else if (self->options->keeps_literals || !is_exponent)
            strbuf_append_str(out, token.text);
        previous = token;
    }
}

Str audit_redact(Str text, const RedactOptions *options, StrBuf *scratch)
{
    Ctx ctx;

    if (text.len == 0 || (options->keeps_literals && !secret_is_suggested(text) &&
                          !secret_columns_are_implied(options, text)))
        return text;
    ctx_init(&ctx);
    ctx.cancel = options->cancel;
    Redaction self = {&ctx, scope_open(NULL, "redaction"), options, 0};
    strbuf_clear(scratch);
    redact_text(&self, text, MARK_SQL, scratch);
    scope_close(self.scope);
    ctx_free(&ctx);
    return strbuf_str(scratch);
}
