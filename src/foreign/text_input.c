// SPDX-License-Identifier: Apache-2.0
//
// Reads blocks, decompresses gzip, and converts them. Without a byte order mark or an option, the
// first block that is not ASCII decides between UTF-8 and Windows-1252.
#include "foreign/text_input.h"

#include "foreign/western.h"
#include "os/store/external.h"

#define BLOCK_BYTES      (1U << 20)
#define RECORD_BYTES_MAX ((size_t)64 << 20)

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
            if (self->offset == 0 && starts_with(&self->block, "\x1f\x8b"))
                self->gzip = gzip_stream_new(self->scope);
            self->offset += self->block.len;
            self->packed = strbuf_str(&self->block);
        }
        size_t had = self->raw.len;
        if (self->gzip) {
            TRY(gzip_stream_read(ctx, self->gzip, &self->packed, BLOCK_BYTES, &self->raw));
        } else {
            strbuf_append_str(&self->raw, self->packed);
            self->packed.len = 0;
        }
        self->at_end = self->block.len == 0 && self->raw.len == had;
    }
done:
    return st;
}

static Status choose_encoding(Ctx *ctx, TextInput *self, Str raw)
{
    size_t first = 0, bad = 0;

    while (self->encoding == NULL && first < raw.len && (uint8_t)raw.ptr[first] < 0x80)
        first++;
    if (self->encoding == NULL && first < raw.len) {
        self->is_guessed = !str_utf8_valid(raw, &bad) && bad <= first;
        self->encoding = encoding_find(self->is_guessed ? STR("WIN1252") : STR("UTF8"));
    }
    if (!self->is_guessed || text_is_western(raw))
        return OK;
    error_raise(ctx, E_CHARACTER_NOT_IN_REPERTOIRE,
                "the file is neither UTF-8 nor clearly Western European text");
    error_hint(ctx, "Name its encoding, as in encoding => 'WIN1250', 'WIN1251' or 'WIN1252'.");
    return E_CHARACTER_NOT_IN_REPERTOIRE;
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
    TRY(choose_encoding(ctx, self, raw));
    Conversion how = {.encoding = self->encoding ? self->encoding : encoding_find(STR("UTF8")),
                      .to_utf8 = true};
    TRY(encoding_convert_piece(ctx, how, &raw, &self->text));
    if (self->at_end && raw.len)
        FAIL(ctx, E_CHARACTER_NOT_IN_REPERTOIRE, "the file ends inside a character");
    keep_unconverted(self, str_make(raw.ptr, raw.len + held));
    if (has_mark) {
        self->text.len -= 3;
        memmove(self->text.ptr + before, self->text.ptr + before + 3, self->text.len - before);
    }
    self->decoded_bytes += self->text.len - before;
    TRY(type_check_utf8(ctx, str_make(strbuf_c(&self->text) + before, self->text.len - before)));
done:
    return st;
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
    self->encoding = encoding ? encoding_find(str_from(encoding)) : NULL;
    if (encoding && self->encoding == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" is not a valid encoding name", encoding);
    scope_defer(scope, release, self);
    TRY(external_open(ctx, file, &self->file));
    TRY(file_size(ctx, self->file, &self->file_bytes));
    TRY(text_input_more(ctx, self));
done:
    return st;
}

double text_input_extrapolate(const TextInput *self, uint64_t rows)
{
    double consumed =
        (double)(self->decoded_bytes - self->rest.len + 1) / (double)(self->decoded_bytes + 1);

    return (double)rows / consumed * (double)(self->file_bytes + 1) /
           (double)(self->offset - self->packed.len + 1);
}
