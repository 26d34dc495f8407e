// SPDX-License-Identifier: Apache-2.0
//
// Copies a text token by token, replacing the strings that its parse tree marks as secrets. A
// string that is code is decoded, and redacted as a text of its own. See redact.h.
#include "session/audit/redact.h"

#include "audit/trail.h"
#include "session/audit/secrets.h"

#define BODY_DEPTH_MAX  8
/* Of a string or a name in a text that is too long. */
#define TOKEN_BYTES_MAX 256

typedef struct Redaction {
    Ctx *ctx;
    Scope *scope;
    bool keeps_literals;
    bool shortens; /* the text is too long: padding must not push the rest out */
    uint32_t depth;
} Redaction;

static void redact_text(Redaction *self, Str text, MarkKind language, StrBuf *out);

static void append_token(const Redaction *self, Str token, StrBuf *out)
{
    if (!self->shortens || token.len <= TOKEN_BYTES_MAX) {
        strbuf_append_str(out, token);
        return;
    }
    strbuf_append(out, token.ptr, TOKEN_BYTES_MAX / 2);
    strbuf_append_c(out, "...");
    strbuf_append(out, token.ptr + token.len - TOKEN_BYTES_MAX / 2, TOKEN_BYTES_MAX / 2);
}

/* What lies between two tokens stays, unless it has a comment. */
static void append_gap(const Redaction *self, Str gap, StrBuf *out)
{
    if (gap.len && (self->shortens || str_trim(gap).len))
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
    append_token(self, quote, out);
    for (size_t i = 0; i < code.len; i++) {
        if (code.ptr[i] == '\'' && !has_dollars)
            strbuf_append_char(out, '\'');
        strbuf_append_char(out, code.ptr[i]);
    }
    append_token(self, quote, out);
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
    bool shows_code = mark && mark->kind != MARK_SECRET && self->depth < BODY_DEPTH_MAX &&
                      (self->keeps_literals || (token.ptr[0] == '$' && mark->kind != MARK_CYPHER));

    if (shows_code)
        append_code(self, token, mark, out);
    else if (!self->keeps_literals || (mark && mark->kind == MARK_SECRET) || holds_secret(token))
        strbuf_append_c(out, "'***'");
    else
        append_token(self, token, out);
}

/* A text with more tokens than an entry has bytes is cut anyway, and not worth parsing again. */
static void find_marks(const Redaction *self, Marks *marks, MarkKind language)
{
    Lexer lexer = {.text = marks->text};
    bool needs_tree = false;
    size_t count = 0;

    for (Token token; count <= AUDIT_TEXT_BYTES_MAX && (token = lexer_next(&lexer)).kind; count++) {
        if (token.kind == TOKEN_STRING)
            needs_tree |= self->keeps_literals || token.text.ptr[0] == '$';
        needs_tree |= token.kind == TOKEN_INVALID || token_is(token, "password");
    }
    if (count > AUDIT_TEXT_BYTES_MAX)
        marks_add_unparsed(marks, str_make(marks->text.ptr, lexer.at));
    else if (needs_tree && language == MARK_PLPGSQL)
        marks_add_plpgsql(marks);
    else if (needs_tree && !marks_add_sql(marks, marks->text, marks->text, RESULT_PLAIN))
        marks_add_unparsed(marks, marks->text);
}

static void redact_text(Redaction *self, Str text, MarkKind language, StrBuf *out)
{
    Marks marks = {self->ctx, self->scope, text, u64map_new(self->scope)};
    Lexer lexer = {.text = text};
    Token previous = {.text = {text.ptr, 0}};

    find_marks(self, &marks, language);
    while (out->len <= AUDIT_TEXT_BYTES_MAX) {
        const char *end = previous.text.ptr + previous.text.len;
        Token token = marks_next_token(&lexer);
        const Mark *mark = marks_find(&marks, token);

        append_gap(self, str_make(end, (size_t)(token.text.ptr - end)), out);
        if (token.text.len == 0)
            break;
        bool is_exponent = previous.kind == TOKEN_NUMBER && token.kind == TOKEN_WORD &&
                           token.text.ptr == end && (*end | 0x20) == 'e';
        if (mark || token.kind == TOKEN_STRING || token.kind == TOKEN_INVALID)
            append_string(self, token.text, mark, out);
        else if (!self->keeps_literals && token.kind == TOKEN_NUMBER)
            strbuf_append_char(out, '?');
        else if (self->keeps_literals || !is_exponent)
            append_token(self, token.text, out);
        previous = token;
    }
}

Str audit_redact(Str text, bool keeps_literals, _Atomic bool *cancel, StrBuf *scratch)
{
    bool is_long = text.len > AUDIT_TEXT_BYTES_MAX;
    Ctx ctx;

    if (text.len == 0 || (keeps_literals && !is_long && !secret_is_suggested(text)))
        return text;
    ctx_init(&ctx);
    ctx.cancel = cancel;
    Redaction self = {&ctx, scope_open(NULL, "redaction"), keeps_literals, is_long, 0};
    strbuf_clear(scratch);
    redact_text(&self, text, MARK_SQL, scratch);
    scope_close(self.scope);
    ctx_free(&ctx);
    if (scratch->len > AUDIT_TEXT_BYTES_MAX) {
        scratch->len = AUDIT_TEXT_BYTES_MAX;
        strbuf_printf(scratch, " /* cut from %zu bytes */", text.len);
    }
    return strbuf_str(scratch);
}
