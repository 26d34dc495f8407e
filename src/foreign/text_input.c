// SPDX-License-Identifier: Apache-2.0
//
// Reads blocks, decompresses them, and converts them. Without a byte order mark or an option, the
// text must be UTF-8.
#include "foreign/text_input.h"

#include "os/store/external.h"

#define BLOCK_BYTES (1U << 20)

static const Encoding utf16_le = {.name = "UTF-16LE", .charset = "UTF-16LE"};
static const Encoding utf16_be = {.name = "UTF-16BE", .charset = "UTF-16BE"};

static bool starts_with(const StrBuf *buf, const char *magic)
{
    return buf->len >= strlen(magic) && memcmp(buf->ptr, magic, strlen(magic)) == 0;
}

static void keep_tail(StrBuf *buf, Str tail)
{
    if (tail.len)
        memmove(buf->ptr, tail.ptr, tail.len);
    buf->len = tail.len;
}

static Status read_raw(Ctx *ctx, TextInput *self)
{
    Status st = OK;
    size_t before = self->raw.len;

    while (self->raw.len - before < BLOCK_BYTES / 2 && !self->at_end) {
        TRY(ctx_check_cancel(ctx));
        if (self->packed.len == 0) {
            size_t wanted = MIN(BLOCK_BYTES, self->file_bytes - self->offset);
            strbuf_clear(&self->block);
            TRY(file_read_some(ctx, self->file, strbuf_reserve(&self->block, wanted + 1), wanted,
                               self->offset, &self->block.len));
            if (self->offset == 0)
                self->decompressor = decompressor_new(self->scope, strbuf_str(&self->block));
            self->offset += self->block.len;
            self->packed = strbuf_str(&self->block);
        }
        size_t had = self->raw.len;
        if (self->decompressor) {
            TRY(decompressor_read(ctx, self->decompressor, &self->packed, BLOCK_BYTES, &self->raw));
        } else {
            strbuf_append_str(&self->raw, self->packed);
            self->packed.len = 0;
        }
        self->at_end = self->block.len == 0 && self->raw.len == had;
    }
done:
    return st;
}

/* The text is valid up to the bad character, or ends there. */
static Status explain_bad_text(Ctx *ctx, TextInput *self, Status st)
{
    const char *text = strbuf_c(&self->text);
    size_t bad;

    if (str_utf8_valid(strbuf_str(&self->text), &bad))
        bad = self->text.len;
    for (size_t i = 0; i < bad; i++)
        self->lines_to_error += text[i] == '\n' || (text[i] == '\r' && text[i + 1] != '\n');
    error_hint(ctx, ENCODING_HINT);
    return st;
}

/* The converter copies leading ASCII bytes unchanged, so each piece of UTF-16 starts with a byte
   order mark, which is removed afterwards. */
static void keep_unconverted(TextInput *self, Str tail)
{
    size_t mark = self->encoding == &utf16_le || self->encoding == &utf16_be ? 2 : 0;

    if (tail.len)
        memmove(self->raw.ptr + mark, tail.ptr, tail.len);
    self->raw.len = mark + tail.len;
}

static Status decode(Ctx *ctx, TextInput *self)
{
    Status st = OK;
    size_t before = self->text.len, held = 0;
    bool is_first = self->decoded_bytes == 0;

    if (is_first && (starts_with(&self->raw, "\xff\xfe") || starts_with(&self->raw, "\xfe\xff")))
        self->encoding = self->raw.ptr[0] == '\xff' ? &utf16_le : &utf16_be;
    bool has_mark = self->encoding == &utf16_le || self->encoding == &utf16_be;
    if (is_first && starts_with(&self->raw, "\xef\xbb\xbf")) {
        self->encoding = encoding_find(STR("UTF8"));
        has_mark = true;
    }
    Str raw = str_make(strbuf_c(&self->raw), self->raw.len);
    for (size_t i = 1; i <= MIN(3, raw.len) && !self->at_end && held == 0; i++)
        held = (uint8_t)raw.ptr[raw.len - i] >= 0xc0 ? i : 0; /* a UTF-8 character may be cut */
    raw.len -= held;
    Conversion how = {.encoding = self->encoding, .to_utf8 = true};
    st = encoding_convert_piece(ctx, how, &raw, &self->text);
    if (st == OK && self->at_end && raw.len)
        st = error_raise(ctx, E_CHARACTER_NOT_IN_REPERTOIRE, "the file ends inside a character");
    if (st != OK)
        return explain_bad_text(ctx, self, st);
    keep_unconverted(self, str_make(raw.ptr, raw.len + held));
    if (has_mark) {
        self->text.len -= 3;
        memmove(self->text.ptr + before, self->text.ptr + before + 3, self->text.len - before);
    }
    self->decoded_bytes += self->text.len - before;
    if (self->is_unchecked)
        return OK;
    st = type_check_utf8(ctx, str_make(strbuf_c(&self->text) + before, self->text.len - before));
    return st == OK ? OK : explain_bad_text(ctx, self, st);
}

Status text_input_more(Ctx *ctx, TextInput *self)
{
    Status st = OK;

    if (self->rest.len > RECORD_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a row is longer than 64 MB; a quote may be unclosed");
    keep_tail(&self->text, self->rest);
    do { /* doubling keeps the reparsing of a long row linear */
        TRY(read_raw(ctx, self));
        TRY(decode(ctx, self));
        TRY(scope_charge(ctx, self->scope, self->text.cap - self->charged));
        self->charged = self->text.cap;
    } while (!self->at_end && self->text.len < 2 * self->rest.len);
    self->rest = strbuf_str(&self->text);
done:
    return st;
}

bool text_take_line(Str *text, bool at_end, Str *out)
{
    size_t length = 0;

    while (length < text->len && text->ptr[length] != '\n' && text->ptr[length] != '\r')
        length++;
    if (!at_end && text->len - length < 2) /* LF may follow a CR */
        return false;
    *out = str_make(text->ptr, length);
    length += length < text->len && text->ptr[length] == '\r';
    length += length < text->len && text->ptr[length] == '\n';
    if (length)
        *text = str_make(text->ptr + length, text->len - length);
    return true;
}

Status text_input_skip_line(Ctx *ctx, TextInput *self, Str *out)
{
    Status st = OK;

    while (st == OK && !text_take_line(&self->rest, self->at_end, out))
        st = text_input_more(ctx, self);
    return st;
}

static void release(void *arg)
{
    TextInput *self = arg;

    file_close(self->file);
    strbuf_free(&self->block);
    strbuf_free(&self->raw);
    strbuf_free(&self->text);
}

Status text_input_open(Ctx *ctx, Scope *scope, const ForeignSource *source, const GlobMatch *file,
                       TextInput **out)
{
    Status st = OK;
    TextInput *self = *out = scope_new(scope, TextInput);
    const char *encoding = foreign_option(source, "encoding");

    self->scope = scope;
    self->is_unchecked = source->skips_errors;
    self->encoding = encoding_find(str_from(encoding ? encoding : "UTF8"));
    if (self->encoding == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" is not a valid encoding name", encoding);
    scope_defer(scope, release, self);
    TRY(external_open(ctx, file, &self->file));
    TRY(file_size(ctx, self->file, &self->file_bytes));
    TRY(text_input_more(ctx, self));
done:
    return st;
}

void text_input_locate(Ctx *ctx, const TextInput *self, const GlobMatch *file, uint64_t line)
{
    error_where(ctx, "file \"%s\", line %llu", file->path,
                (unsigned long long)(MAX(line, 1) + self->lines_to_error));
}

double text_input_extrapolate(const TextInput *self, uint64_t rows)
{
    double consumed =
        (double)(self->decoded_bytes - self->rest.len + 1) / (double)(self->decoded_bytes + 1);

    return (double)rows / consumed * (double)(self->file_bytes + 1) /
           (double)(self->offset - self->packed.len + 1);
}
