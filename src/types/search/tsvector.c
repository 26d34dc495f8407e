// SPDX-License-Identifier: Apache-2.0
//
// Packing, look-up, and the text and binary forms of tsvector; see tsvector.h.
// Any thread.
#include "types/search/tsvector.h"

#include "base/sort.h"
#include "types/io_int.h"
#include "types/wire_reader.h"

#include <ctype.h>

static uint32_t word_at(Str vector, uint32_t at)
{
    uint32_t word;

    memcpy(&word, vector.ptr + at * sizeof word, sizeof word);
    return word;
}

uint32_t tsvector_count(Str vector)
{
    return word_at(vector, 0);
}

TsEntry tsvector_entry(Str vector, uint32_t at)
{
    uint32_t start = at ? word_at(vector, at) : 4 * (tsvector_count(vector) + 1);
    uint16_t length;

    memcpy(&length, vector.ptr + start, sizeof length);
    start += sizeof length;
    return (TsEntry){{vector.ptr + start, length},
                     vector.ptr + start + length,
                     (word_at(vector, at + 1) - start - length) / 2};
}

void tsvector_find(Str vector, Str lexeme, bool prefix, uint32_t *first, uint32_t *end)
{
    uint32_t count = tsvector_count(vector), low = 0, high = count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (str_compare(tsvector_entry(vector, middle).lexeme, lexeme) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (*first = *end = low; *end < count; ++*end) {
        Str found = tsvector_entry(vector, *end).lexeme;
        if (!str_equal(prefix ? str_make(found.ptr, MIN(found.len, lexeme.len)) : found, lexeme))
            break;
    }
}

Status ts_check_lexeme(Ctx *ctx, Str lexeme)
{
    if (lexeme.len == 0)
        return error_raise(ctx, E_ZERO_LENGTH_STRING, "lexeme may not be empty");
    if (lexeme.len > TS_LEXEME_BYTES_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "word is too long (%zu bytes, max %d bytes)", lexeme.len,
                           TS_LEXEME_BYTES_MAX);
    return OK;
}

Status ts_words_add(Ctx *ctx, Scope *scope, TsWords *words, TsWord word)
{
    Status st = OK;

    TRY(ts_check_lexeme(ctx, word.lexeme));
    if (words->count == words->cap)
        TRY(scope_charge(ctx, scope, 4 * sizeof word * words->cap));
    array_push(scope, words, word);
done:
    return st;
}

Status tsvector_words(Ctx *ctx, Scope *scope, Str vector, TsWords *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < tsvector_count(vector); i++) {
        TsEntry entry = tsvector_entry(vector, i);
        for (uint32_t k = 0; k < MAX(entry.positions_count, 1); k++) {
            uint16_t position = entry.positions_count ? ts_entry_position(&entry, k) : 0;
            TRY(ts_words_add(ctx, scope, out,
                             (TsWord){entry.lexeme, position & TS_POSITION_MAX,
                                      (uint8_t)(position >> TS_WEIGHT_SHIFT)}));
        }
    }
done:
    return st;
}

/* Of equal positions the highest weight comes first, and is the one kept. */
static int compare_words(const void *left, const void *right)
{
    const TsWord *a = left, *b = right;
    int order = str_compare(a->lexeme, b->lexeme);

    return order                        ? order
           : a->position != b->position ? (a->position < b->position ? -1 : 1)
                                        : b->weight - a->weight;
}

static bool starts_entry(const TsWords *words, uint32_t at)
{
    return at == 0 || !str_equal(words->data[at].lexeme, words->data[at - 1].lexeme);
}

Status tsvector_make(Ctx *ctx, Scope *scope, TsWords *words, Datum *out)
{
    uint32_t count = 0, entry = 0, previous = 0, kept = 0;
    StrBuf bytes;

    if (sort_array(ctx, words->data, words->count, sizeof *words->data, compare_words) != OK)
        return ctx->error.status;
    for (uint32_t i = 0; i < words->count; i++)
        count += starts_entry(words, i);
    strbuf_init(&bytes);
    for (uint32_t i = 0; i <= count; i++)
        strbuf_append(&bytes, &count, sizeof count);
    for (uint32_t i = 0; i < words->count; i++) {
        const TsWord *word = &words->data[i];
        uint32_t position = MIN(word->position, TS_POSITION_MAX);
        if (starts_entry(words, i)) {
            strbuf_append(&bytes, &(uint16_t){(uint16_t)word->lexeme.len}, 2);
            strbuf_append_str(&bytes, word->lexeme);
            previous = kept = 0;
            entry++;
        }
        if (position != previous && kept++ < TS_POSITIONS_MAX)
            strbuf_append(
                &bytes,
                &(uint16_t){(uint16_t)(position | (uint32_t)word->weight << TS_WEIGHT_SHIFT)}, 2);
        previous = position;
        memcpy(bytes.ptr + entry * sizeof count, &(uint32_t){(uint32_t)bytes.len}, sizeof count);
    }
    Status st = type_keep_bytes(ctx, scope, strbuf_str(&bytes), out);
    strbuf_free(&bytes);
    return st;
}

static Status tsvector_check(Ctx *ctx, Str vector)
{
    bool valid = vector.len >= 4 && tsvector_count(vector) < vector.len / 4;
    size_t start = valid ? 4 * ((size_t)tsvector_count(vector) + 1) : 0;

    for (uint32_t i = 0; valid && i < tsvector_count(vector); i++) {
        size_t end = word_at(vector, i + 1);
        valid = end <= vector.len && start + 2 <= end &&
                start + 2 + tsvector_entry(vector, i).lexeme.len <= end;
        start = end;
    }
    return valid ? OK : error_raise(ctx, E_DATA_CORRUPTED, "stored tsvector is malformed");
}

bool ts_read_lexeme(const char **at, const char *ends, StrBuf *out)
{
    bool quoted = **at == '\'';
    const char *p = *at + quoted;

    strbuf_clear(out);
    for (; quoted ? *p != '\'' || p[1] == '\'' : !isspace((uint8_t)*p) && !strchr(ends, *p); p++) {
        p += *p == '\\' || (quoted && *p == '\'');
        if (*p == 0)
            return false;
        strbuf_append_char(out, *p);
    }
    *at = p + quoted;
    return out->len > 0;
}

void ts_print_lexeme(StrBuf *out, Str lexeme)
{
    strbuf_append_char(out, '\'');
    for (size_t i = 0; i < lexeme.len; i++) {
        if (lexeme.ptr[i] == '\'' || lexeme.ptr[i] == '\\')
            strbuf_append_char(out, lexeme.ptr[i]);
        strbuf_append_char(out, lexeme.ptr[i]);
    }
    strbuf_append_char(out, '\'');
}

/* After a colon or comma. */
static bool read_position(const char **at, TsWord *word)
{
    for (word->position = 0, ++*at; isdigit((uint8_t) * *at); ++*at)
        word->position = MIN(word->position * 10 + (uint32_t)(**at - '0'), TS_POSITION_MAX);
    /* D is the default, so another weight may follow it. A star is an old spelling of A. */
    for (word->weight = 0; word->weight == 0 && (**at == '*' || ts_weight(**at) >= 0); ++*at)
        word->weight = (uint8_t)(**at == '*' ? ts_weight('A') : ts_weight(**at));
    return word->position > 0 && (**at == 0 || **at == ',' || isspace((uint8_t) * *at));
}

static Status tsvector_input(TYPE_READ_PARAMS)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "tsvector");
    TsWords words = {0};
    bool valid = true;
    StrBuf lexeme;

    strbuf_init_in(&lexeme, scratch);
    for (const char *at = str_to_c(scratch, text); valid && *at;) {
        if (isspace((uint8_t)*at)) {
            at++;
            continue;
        }
        valid = ts_read_lexeme(&at, ":", &lexeme);
        TsWord word = {.lexeme = str_copy(scratch, str_from(strbuf_c(&lexeme)))};
        if (valid && *at != ':')
            TRY(ts_words_add(ctx, scratch, &words, word));
        for (char mark = ':'; valid && *at == mark; mark = ',') {
            valid = read_position(&at, &word);
            TRY(ts_words_add(ctx, scratch, &words, word));
        }
    }
    if (!valid)
        FAIL(ctx, E_SYNTAX, "syntax error in tsvector: \"%.*s\"", (int)text.len, text.ptr);
    TRY(tsvector_make(ctx, scope, &words, out));
done:
    scope_close(scratch);
    return st;
}

static void tsvector_output(TYPE_WRITE_PARAMS)
{
    static const char *const weights[] = {"", "C", "B", "A"};
    Str vector = vector_str(v, row);

    for (uint32_t i = 0; i < tsvector_count(vector); i++) {
        TsEntry entry = tsvector_entry(vector, i);
        strbuf_append_c(out, i ? " " : "");
        ts_print_lexeme(out, entry.lexeme);
        for (uint32_t k = 0; k < entry.positions_count; k++) {
            uint16_t position = ts_entry_position(&entry, k);
            strbuf_printf(out, "%c%d%s", k ? ',' : ':', position & TS_POSITION_MAX,
                          weights[position >> TS_WEIGHT_SHIFT]);
        }
    }
}

static Status tsvector_receive(TYPE_READ_PARAMS)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "tsvector");
    WireReader reader = {.rest = text};
    TsWords words = {0};

    for (uint64_t left = wire_take_uint(&reader, 4); left > 0 && !reader.truncated; left--) {
        Str lexeme = wire_take_cstring(&reader);
        uint64_t count = wire_take_uint(&reader, 2);
        TRY(type_check_utf8(ctx, lexeme));
        for (uint64_t k = 0; k < MAX(count, 1) && !reader.truncated; k++) {
            uint64_t position = count ? wire_take_uint(&reader, 2) : 0;
            TRY(ts_words_add(ctx, scratch, &words,
                             (TsWord){lexeme, position & TS_POSITION_MAX,
                                      (uint8_t)(position >> TS_WEIGHT_SHIFT)}));
        }
    }
    TRY(wire_finish(ctx, &reader));
    TRY(tsvector_make(ctx, scope, &words, out));
done:
    scope_close(scratch);
    return st;
}

static void tsvector_send(TYPE_WRITE_PARAMS)
{
    Str vector = vector_str(v, row);

    io_put_be(out, tsvector_count(vector), 4);
    for (uint32_t i = 0; i < tsvector_count(vector); i++) {
        TsEntry entry = tsvector_entry(vector, i);
        strbuf_append_str(out, entry.lexeme);
        strbuf_append_char(out, 0);
        io_put_be(out, entry.positions_count, 2);
        for (uint32_t k = 0; k < entry.positions_count; k++)
            io_put_be(out, ts_entry_position(&entry, k), 2);
    }
}

const TypeOps tsvector_ops = {
    .io = {tsvector_input, tsvector_output, tsvector_receive, tsvector_send},
    .check = tsvector_check};
