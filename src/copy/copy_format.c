// SPDX-License-Identifier: Apache-2.0
//
// Cutting COPY's input into records and fields, and writing rows. A record is first found whole
// (its end), then split, so that a piece may end anywhere. Fields share the input's bytes; those
// with escapes or quotes are shortened in place. See copy_format.h.
#include "copy/copy_format.h"

#include "base/lanes.h"

#ifdef __SSE2__
#include <immintrin.h>
#endif

/* Of a line that is quoted in an error. */
#define SHOWN_BYTES_MAX 100

struct CopyParser {
    Scope *scope;
    CopyOptions options;
    uint32_t columns_count;
    const bool *force_not_null;
    const bool *force_null;
    StrBuf input; /* bytes not yet given out; [0, at) are */
    size_t at;
    size_t scanned;   /* how far the search for the record's end has come */
    bool in_quotes;   /* csv: state of that search */
    bool finished;    /* no more input */
    bool ended;       /* \. was met */
    bool has_numbers; /* \x.. or \ooo in the record: it may not be UTF-8 any more */
    bool plain;       /* no quote or backslash in the record */
    bool header_done;
    char newline;   /* what ends a line; 0 until the first line end was seen */
    bool is_crlf;   /* a carriage return precedes it */
    StrBuf encoded; /* input that is not converted to UTF-8 yet */
    Ctx decoding;   /* a conversion error, raised when the lines before it are done */
    char shown[SHOWN_BYTES_MAX + sizeof "..."];
    bool has_shown;
    Scope *scratch;
    uint64_t line;   /* of the next record */
    uint64_t *lines; /* by row of the last answer */
    uint32_t lines_cap;
    uint32_t fields_count; /* of the line that was cut short */
    Status (*check_header)(void *arg, Ctx *ctx, const Str *names, uint32_t count);
    void *check_arg;
};

/* What stands from `at` on. An empty buffer may have no address, to which nothing can be added. */
static Str rest_of(Str text, size_t at)
{
    return at ? (Str){text.ptr + at, text.len - at} : text;
}

static void free_ctx(void *ctx)
{
    ctx_free(ctx);
}

CopyParser *copy_parser_new(Scope *scope, const CopyOptions *options, uint32_t columns_count,
                            const bool *force_not_null, const bool *force_null)
{
    CopyParser *parser = scope_new(scope, CopyParser);

    parser->scope = scope;
    parser->options = *options;
    parser->columns_count = columns_count;
    parser->force_not_null = force_not_null;
    parser->force_null = force_null;
    strbuf_init_in(&parser->input, scope);
    strbuf_init_in(&parser->encoded, scope);
    scope_defer(scope, free_ctx, &parser->decoding);
    parser->scratch = scope_open(scope, "copy");
    parser->line = 1;
    parser->header_done = options->header == COPY_HEADER_NONE && options->format != COPY_BINARY;
    return parser;
}

void copy_parser_on_header(CopyParser *parser,
                           Status (*check)(void *arg, Ctx *ctx, const Str *names, uint32_t count),
                           void *arg)
{
    parser->check_header = check;
    parser->check_arg = arg;
}

static void decode(CopyParser *parser, Str data)
{
    Conversion how = {.encoding = parser->options.encoding, .to_utf8 = true};

    if (parser->decoding.error.status != OK || data.len == 0)
        return;
    strbuf_append_str(&parser->encoded, data);
    Str rest = strbuf_str(&parser->encoded);
    if (encoding_convert_piece(&parser->decoding, how, &rest, &parser->input) != OK)
        rest.len = 0;
    memmove(parser->encoded.ptr, rest.ptr, rest.len);
    parser->encoded.len = rest.len;
}

void copy_parser_feed(CopyParser *parser, Str data)
{
    size_t left = parser->input.len - parser->at;

    if (parser->at) {
        memmove(parser->input.ptr, parser->input.ptr + parser->at, left);
        parser->input.len = left;
        parser->scanned -= parser->at;
        parser->at = 0;
    }
    if (parser->options.encoding && parser->options.format != COPY_BINARY)
        decode(parser, data);
    else
        strbuf_append_str(&parser->input, data);
}

void copy_parser_finish(CopyParser *parser)
{
    if (parser->encoded.len)
        error_raise(&parser->decoding, E_CHARACTER_NOT_IN_REPERTOIRE,
                    "invalid byte sequence for encoding \"%s\": 0x%02x",
                    parser->options.encoding->name, (unsigned char)parser->encoded.ptr[0]);
    parser->finished = parser->decoding.error.status == OK;
}

uint64_t copy_parser_line(const CopyParser *parser, uint32_t row)
{
    return row < parser->lines_cap ? parser->lines[row] : parser->line;
}

size_t copy_parser_pending(const CopyParser *parser)
{
    return parser->input.len - parser->at;
}

/* Where the character stands in the 64 bytes of the input from `text` on, as str_marks. The input
   may be read beyond the text, which spares a copy. */
static inline uint64_t input_marks(const CopyParser *parser, Str text, char c)
{
#ifdef __SSE2__
    if (LIKELY(parser->input.ptr + parser->input.len - text.ptr >= 64)) {
        __m128i pattern = _mm_set1_epi8(c);
        uint64_t marks = 0;

#pragma GCC unroll 4
        for (size_t i = 0; i < 4; i++) {
            __m128i piece = _mm_loadu_si128((const void *)(text.ptr + 16 * i));

            marks |= (uint64_t)(uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(piece, pattern))
                     << 16 * i;
        }
        return text.len >= 64 ? marks : marks & ((UINT64_C(1) << text.len) - 1);
    }
#endif
    (void)parser;
    return str_marks(text, c);
}

/* Which bits lie behind an odd number of quotes; *inside: so does the first, then the next. */
static uint64_t between_quotes(uint64_t quotes, bool *inside)
{
    for (uint32_t step = 1; step < 64; step *= 2)
        quotes ^= quotes << step;
    quotes ^= *inside ? UINT64_MAX : 0;
    *inside = quotes >> 63;
    return quotes;
}

/* find_record_end() for csv in which quotes are doubled: two of them change nothing. */
static bool find_csv_end(CopyParser *parser, size_t *end)
{
    Str input = strbuf_str(&parser->input);
    size_t at = MAX(parser->scanned, parser->at);

    parser->plain = parser->plain || at == parser->at;
    for (; at < input.len; at += 64) {
        Str left = rest_of(input, at);
        uint64_t newlines = input_marks(parser, left, parser->newline),
                 quotes = input_marks(parser, left, parser->options.quote);

        if (quotes || parser->in_quotes)
            newlines &= ~between_quotes(quotes, &parser->in_quotes);
        if (newlines) /* what is before the first one */
            quotes &= (newlines & -newlines) - 1;
        parser->plain = parser->plain && !quotes;
        if (newlines == 0)
            continue;
        *end = at + (size_t)__builtin_ctzll(newlines);
        parser->scanned = *end + 1;
        parser->in_quotes = false;
        return true;
    }
    parser->scanned = input.len;
    return false;
}

/* The same for text without a backslash; false if there may be one. */
static bool find_text_end(CopyParser *parser, size_t *end)
{
    Str left = rest_of(strbuf_str(&parser->input), parser->at);
    const char *newline =
        parser->scanned <= parser->at ? memchr(left.ptr, parser->newline, left.len) : NULL;

    if (!newline || memchr(left.ptr, '\\', (size_t)(newline - left.ptr)))
        return false;
    *end = (size_t)(newline - parser->input.ptr);
    parser->scanned = *end + 1;
    return true;
}

/* Finds the newline that ends the record at `at`; false if it is not there yet. Quotes hide
   newlines in csv; a backslash hides one in text. */
static bool find_record_end(CopyParser *parser, size_t *end)
{
    const char *bytes = parser->input.ptr;
    bool csv = parser->options.format == COPY_CSV;
    char quote = parser->options.quote;
    char escape = parser->options.escape;
    size_t i = MAX(parser->scanned, parser->at);

    if (csv && escape == quote && parser->newline)
        return find_csv_end(parser, end);
    parser->plain = !csv && parser->newline && find_text_end(parser, end);
    if (parser->plain)
        return true;
    for (; i < parser->input.len; i++) {
        char c = bytes[i];
        if (parser->newline == 0 && !parser->in_quotes && (c == '\n' || c == '\r')) {
            if (c == '\r' && i + 1 == parser->input.len)
                break; /* a line feed may follow */
            parser->is_crlf = c == '\r' && bytes[i + 1] == '\n';
            parser->newline = parser->is_crlf ? '\n' : c;
        }
        if (parser->newline && c == parser->newline && !parser->in_quotes) {
            *end = i;
            parser->scanned = i + 1;
            return true;
        }
        if (!csv) {
            if (c != '\\')
                continue;
            if (i + 1 == parser->input.len)
                break; /* what it escapes has not come yet */
            i++;
        } else if (parser->in_quotes && c == escape && escape != quote) {
            if (i + 1 == parser->input.len)
                break;
            i++;
        } else if (c == quote) {
            parser->in_quotes = !parser->in_quotes;
        }
    }
    parser->scanned = i;
    return false;
}

static char unescape_octal_hex(const char **at, const char *end)
{
    const char *p = *at;
    int value = 0;

    if (*p == 'x') {
        for (int i = 0; i < 2 && p + 1 < end; i++) {
            char c = p[1];
            int digit = c >= '0' && c <= '9'   ? c - '0'
                        : c >= 'a' && c <= 'f' ? c - 'a' + 10
                        : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                               : -1;
            if (digit < 0)
                break;
            value = value * 16 + digit;
            p++;
        }
        if (p == *at)
            return 'x';
    } else {
        value = *p - '0';
        for (int i = 0; i < 2 && p + 1 < end && p[1] >= '0' && p[1] <= '7'; i++)
            value = value * 8 + (*++p - '0');
    }
    *at = p;
    return (char)value;
}

/* text format: backslash sequences, in place. *numbers: bytes were given by their numbers. */
static Str unescape_text(Str raw, bool *numbers)
{
    char *bytes = (char *)raw.ptr;
    size_t length = 0;
    const char *end = raw.ptr + raw.len;

    for (const char *p = raw.ptr; p < end; p++) {
        char c = *p;
        if (c == '\\' && p + 1 < end) {
            c = *++p;
            switch (c) {
            case 'b': c = '\b'; break;
            case 'f': c = '\f'; break;
            case 'n': c = '\n'; break;
            case 'r': c = '\r'; break;
            case 't': c = '\t'; break;
            case 'v': c = '\v'; break;
            case 'x':
            case '0':
            case '1':
            case '2':
            case '3':
            case '4':
            case '5':
            case '6':
            case '7':
                c = unescape_octal_hex(&p, end);
                *numbers = true;
                break;
            default: break;
            }
        }
        bytes[length++] = c;
    }
    return (Str){bytes, length};
}

const char copy_default_field[] = "";

static bool is_default(const CopyParser *parser, Str raw)
{
    return parser->options.default_marker.ptr && str_equal(raw, parser->options.default_marker);
}

static Str text_field(CopyParser *parser, Str record, size_t *at, char delimiter)
{
    size_t start = *at;
    size_t i = start;
    bool escaped = false;

    for (; i < record.len && record.ptr[i] != delimiter; i++) {
        if (record.ptr[i] == '\\') {
            escaped = true;
            i++;
        }
    }
    i = MIN(i, record.len);
    *at = i + 1;
    Str raw = {record.ptr + start, i - start};
    if (str_equal(raw, parser->options.null))
        return (Str){0};
    if (is_default(parser, raw))
        return (Str){copy_default_field, 0};
    return escaped ? unescape_text(raw, &parser->has_numbers) : raw;
}

/* A field with quotes somewhere: they are taken off in place, doubled ones (or escaped) become one.
 */
static Str csv_quoted(CopyParser *parser, Str record, size_t *at)
{
    char quote = parser->options.quote;
    char escape = parser->options.escape;
    char *bytes = (char *)record.ptr + *at;
    size_t length = 0;
    size_t i = *at;
    bool inside = false;

    for (; i < record.len && (inside || record.ptr[i] != parser->options.delimiter); i++) {
        char c = record.ptr[i];
        if (inside && c == escape && i + 1 < record.len &&
            (record.ptr[i + 1] == quote || record.ptr[i + 1] == escape))
            bytes[length++] = record.ptr[++i];
        else if (c == quote)
            inside = !inside;
        else
            bytes[length++] = c;
    }
    *at = i + 1;
    return (Str){bytes, length};
}

static Str csv_field(CopyParser *parser, Str record, size_t *at, uint32_t column)
{
    size_t start = *at;
    size_t i = start;
    char delimiter = parser->options.delimiter;
    char quote = parser->options.quote;
    bool not_null =
        parser->force_not_null && column < parser->columns_count && parser->force_not_null[column];
    bool quoted_null =
        parser->force_null && column < parser->columns_count && parser->force_null[column];

    while (i < record.len && record.ptr[i] != delimiter && record.ptr[i] != quote)
        i++;
    if (i < record.len && record.ptr[i] == quote) {
        Str field = csv_quoted(parser, record, at);
        return quoted_null && str_equal(field, parser->options.null) ? (Str){0} : field;
    }
    *at = i + 1;
    Str field = {record.ptr + start, i - start};
    if (is_default(parser, field))
        return (Str){copy_default_field, 0};
    return !not_null && str_equal(field, parser->options.null) ? (Str){0} : field;
}

static Str next_field(CopyParser *parser, Str record, size_t *at, uint32_t column)
{
    return parser->options.format == COPY_CSV
               ? csv_field(parser, record, at, column)
               : text_field(parser, record, at, parser->options.delimiter);
}

static bool may_be_null(const CopyParser *parser, uint32_t column)
{
    return !parser->force_not_null || !parser->force_not_null[column];
}

/* A plain record, or one of csv with doubled quotes, if it has as many fields as there are columns:
   first it is cut at its delimiters. */
static bool split_fast(CopyParser *parser, Str record, Str *fields, uint32_t stride)
{
    const CopyOptions *options = &parser->options;
    uint32_t last = parser->columns_count - 1, count = 0;
    size_t start = 0, null_bytes = options->null.len;
    bool inside = false, may_have_null = false;

    for (size_t at = 0; at < record.len; at += 64) {
        uint64_t marks = input_marks(parser, rest_of(record, at), options->delimiter);
        if (!parser->plain)
            marks &=
                ~between_quotes(input_marks(parser, rest_of(record, at), options->quote), &inside);
        for (; marks; marks &= marks - 1) {
            size_t end = at + (size_t)__builtin_ctzll(marks);
            if (count == last)
                return false;
            fields[(size_t)count++ * stride] = (Str){record.ptr + start, end - start};
            may_have_null |= end - start == null_bytes;
            start = end + 1;
        }
    }
    fields[(size_t)count * stride] = (Str){record.ptr + start, record.len - start};
    if (count != last)
        return false;
    if (parser->plain && !may_have_null && record.len - start != null_bytes)
        return true;
    const char *quote = parser->plain ? NULL : memchr(record.ptr, options->quote, record.len);
    for (uint32_t i = 0; i <= last; i++) {
        Str *field = &fields[(size_t)i * stride];
        size_t from = (size_t)(field->ptr - record.ptr);
        if (quote && quote < field->ptr)
            quote = memchr(field->ptr, options->quote, record.len - from);
        if (UNLIKELY(field->len == options->null.len) && may_be_null(parser, i) &&
            str_equal(*field, options->null))
            *field = (Str){0};
        else if (quote && quote < field->ptr + field->len)
            *field = csv_field(parser, record, &from, i);
    }
    return true;
}

/* Splitting changes the record in place, so the text for an error is kept first. */
static void keep_shown(CopyParser *parser, Str record)
{
    size_t bytes = MIN(record.len, SHOWN_BYTES_MAX);

    while (bytes && bytes < record.len && (record.ptr[bytes] & 0xC0) == 0x80)
        bytes--;
    memcpy(parser->shown, record.ptr, bytes);
    memcpy(parser->shown + bytes, "...", sizeof "...");
    if (bytes == record.len)
        parser->shown[bytes] = '\0';
    parser->has_shown = true;
}

const char *copy_parser_bad_text(const CopyParser *parser)
{
    return parser->has_shown ? parser->shown : NULL;
}

static Status split(Ctx *ctx, CopyParser *parser, Str record, Str *fields, uint32_t stride)
{
    size_t at = 0;
    uint32_t count = 0;

    if (parser->columns_count == 0 && record.len == 0)
        return OK;
    bool doubled =
        parser->options.format == COPY_CSV && parser->options.escape == parser->options.quote;
    if ((parser->plain || doubled) && parser->columns_count &&
        !parser->options.default_marker.ptr && split_fast(parser, record, fields, stride))
        return OK;
    keep_shown(parser, record);
    parser->has_numbers = false;
    for (; at <= record.len; count++) {
        if (count == parser->columns_count)
            return error_raise(ctx, E_BAD_COPY_FORMAT, "extra data after last expected column");
        fields[(size_t)count * stride] = next_field(parser, record, &at, count);
    }
    for (uint32_t i = 0; parser->has_numbers && i < count; i++) {
        Status st = type_check_utf8(ctx, fields[(size_t)i * stride]);
        if (st != OK)
            return st;
    }
    if (count < parser->columns_count) {
        parser->fields_count = count;
        error_raise(ctx, E_BAD_COPY_FORMAT, "missing data for column %u", count + 1);
        return E_BAD_COPY_FORMAT;
    }
    return OK;
}

static Status take_header(Ctx *ctx, CopyParser *parser, Str record)
{
    Status st = OK;

    parser->header_done = true;
    if (parser->options.header == COPY_HEADER_MATCH && parser->check_header) {
        TRY(type_check_utf8(ctx, record));
        keep_shown(parser, record);
        Str *names = scope_new_array(parser->scratch, Str, record.len + 2);
        uint32_t count = 0;
        for (size_t at = 0; at <= record.len; count++)
            names[count] = next_field(parser, record, &at, count);
        TRY(parser->check_header(parser->check_arg, ctx, names, count));
    }
done:
    return st;
}

static uint64_t count_lines(const CopyParser *parser, Str record)
{
    uint64_t lines = 1;

    for (size_t at = 0; at < record.len; at += 64)
        lines += (uint64_t)__builtin_popcountll(
            input_marks(parser, rest_of(record, at), parser->newline));
    return lines;
}

/* Where the character first stands outside quotes and without a backslash; else the length. */
static size_t find_unprotected(const CopyOptions *options, Str record, char wanted)
{
    bool csv = options->format == COPY_CSV, inside = false;
    const char *first = memchr(record.ptr, wanted, record.len);

    if (first == NULL)
        return record.len;
    size_t before = (size_t)(first - record.ptr);
    if (!memchr(record.ptr, csv ? options->quote : '\\', before))
        return before;
    for (size_t i = 0; i < record.len; i++) {
        char c = record.ptr[i];

        if (c == wanted && !inside)
            return i;
        if (csv ? inside && c == options->escape && c != options->quote : c == '\\')
            i++;
        else if (csv && c == options->quote)
            inside = !inside;
    }
    return record.len;
}

static Status stray_line_end(Ctx *ctx, const CopyParser *parser, char c)
{
    const char *name = c == '\r' ? "carriage return" : "newline";
    bool csv = parser->options.format == COPY_CSV;
    Status st = error_raise(ctx, E_BAD_COPY_FORMAT, "%s %s found in data",
                            csv ? "unquoted" : "literal", name);

    if (csv)
        error_hint(ctx, "Use quoted CSV field to represent %s.", name);
    else
        error_hint(ctx, "Use \"\\%c\" to represent %s.", c == '\r' ? 'r' : 'n', name);
    return st;
}

/* All lines must end like the first. Cuts off the carriage return of CRLF. */
static Status check_line_end(Ctx *ctx, const CopyParser *parser, bool has_newline, Str *record)
{
    char other = parser->newline == '\r' ? '\n' : '\r';
    size_t at = find_unprotected(&parser->options, *record, other);
    bool wants_return = parser->is_crlf && has_newline;

    /* If the first line end is the last byte of the input, its kind is not known yet. */
    if (at + 1 == record->len && (wants_return || parser->newline == 0)) {
        record->len--;
        return OK;
    }
    if (at < record->len)
        return stray_line_end(ctx, parser, other);
    return wants_return ? stray_line_end(ctx, parser, '\n') : OK;
}

/* The next whole record without its line end; false if there is none (yet). */
static Status next_record(Ctx *ctx, CopyParser *parser, Str *out, bool *found)
{
    size_t end;

    *found = false;
    if (parser->ended || parser->at >= parser->input.len)
        return OK;
    bool has_newline = find_record_end(parser, &end);
    if (has_newline) {
        *out = (Str){parser->input.ptr + parser->at, end - parser->at};
        parser->at = end + 1;
    } else if (parser->finished) {
        parser->plain = false;
        *out = (Str){parser->input.ptr + parser->at, parser->input.len - parser->at};
        parser->at = parser->input.len;
    } else {
        return OK;
    }
    parser->ended = str_equal(*out, STR("\\.")) || str_equal(*out, STR("\\.\r"));
    *found = !parser->ended;
    Status st = *found ? check_line_end(ctx, parser, has_newline, out) : OK;
    if (st == OK && !has_newline && parser->in_quotes)
        return error_raise(ctx, E_BAD_COPY_FORMAT, "unterminated CSV quoted field");
    return st;
}

uint32_t copy_parser_fields(const CopyParser *parser)
{
    return parser->fields_count;
}

/* Records are counted as lines. */
static Status next_binary(Ctx *ctx, CopyParser *parser, Str *texts, uint32_t rows_max,
                          uint32_t *rows)
{
    Status st = OK;
    CopyBinaryRecord record = {.used = 1};
    size_t used;

    while (*rows < rows_max && !parser->ended && record.used) {
        Str input = rest_of(strbuf_str(&parser->input), parser->at);
        if (!parser->header_done) {
            TRY(copy_binary_start(ctx, input, &used));
            parser->header_done = used > 0;
            parser->at += used;
            record.used = used;
            continue;
        }
        parser->lines[*rows] = parser->line;
        TRY(copy_binary_record(ctx, input, texts + *rows, parser->columns_count, rows_max,
                               &record));
        parser->at += record.used;
        parser->ended = record.ended;
        parser->line += record.used > 0;
        *rows += record.used > 0 && !record.ended;
    }
    bool left = parser->at < parser->input.len;
    if (parser->ended && left)
        FAIL(ctx, E_BAD_COPY_FORMAT, "received copy data after EOF marker");
    if (parser->finished && *rows == 0 && (left || !parser->header_done))
        FAIL(ctx, E_BAD_COPY_FORMAT,
             parser->header_done ? "unexpected EOF in COPY data"
                                 : "COPY file signature not recognized");
done:
    return st;
}

Status copy_parser_next(Ctx *ctx, CopyParser *parser, Str *texts, uint32_t rows_max, uint32_t *rows)
{
    Status st = OK;
    Str record;
    bool found;

    *rows = 0;
    parser->fields_count = 0;
    scope_reset(parser->scratch);
    if (parser->lines_cap < rows_max) {
        parser->lines = scope_new_array(parser->scope, uint64_t, rows_max);
        parser->lines_cap = rows_max;
    }
    if (parser->options.format == COPY_BINARY)
        return next_binary(ctx, parser, texts, rows_max, rows);
    while (*rows < rows_max) {
        parser->has_shown = false;
        TRY(next_record(ctx, parser, &record, &found));
        if (!found)
            break;
        uint64_t lines = parser->plain ? 1 : count_lines(parser, record);
        if (parser->header_done) {
            parser->lines[*rows] = parser->line;
            TRY(type_check_utf8(ctx, record));
            TRY(split(ctx, parser, record, texts + *rows, rows_max));
            (*rows)++;
        } else {
            TRY(take_header(ctx, parser, record));
        }
        parser->line += lines;
    }
    if (*rows == 0 && !parser->ended) {
        st = parser->decoding.error.status;
        error_adopt(ctx, &parser->decoding);
    }
done:
    return st;
}

static void write_text_field(StrBuf *out, const CopyOptions *options, Str value)
{
    static const char names[] = "btnvfr"; /* \b is 8 … \r is 13 */

    for (size_t i = 0; i < value.len; i++) {
        char c = value.ptr[i];
        if (c >= '\b' && c <= '\r') {
            strbuf_append_char(out, '\\');
            c = names[c - '\b'];
        } else if (c == '\\' || c == options->delimiter) {
            strbuf_append_char(out, '\\');
        }
        strbuf_append_char(out, c);
    }
}

/* Whether the value at the end of `out` has a character that needs quotes or an escape. */
static bool has_special(StrBuf *out, size_t start, const CopyOptions *options)
{
    /* Zeros follow, so that the last block is whole. */
    memset(strbuf_reserve(out, LANES_COUNT), 0, LANES_COUNT);
    for (size_t at = start; at < out->len; at += LANES_COUNT) {
        Lanes bytes = lanes_load(out->ptr + at);
        uint32_t found = LANES_WHERE(bytes == (uint8_t)options->delimiter);

        if (options->format == COPY_CSV)
            found |=
                LANES_WHERE((bytes == (uint8_t)options->quote) | (bytes == '\n') | (bytes == '\r'));
        else
            found |= LANES_WHERE((bytes == '\\') | ((bytes >= '\b') & (bytes <= '\r')));
        if (found)
            return true;
    }
    return false;
}

static void write_csv_field(StrBuf *out, const CopyOptions *options, Str value, bool quoted)
{
    if (!quoted) {
        strbuf_append_str(out, value);
        return;
    }
    strbuf_append_char(out, options->quote);
    for (size_t i = 0; i < value.len; i++) {
        if (value.ptr[i] == options->quote || value.ptr[i] == options->escape)
            strbuf_append_char(out, options->escape);
        strbuf_append_char(out, value.ptr[i]);
    }
    strbuf_append_char(out, options->quote);
}

/* The field just appended from `start` on, rewritten in the format. */
static void format_tail(StrBuf *out, StrBuf *scratch, size_t start, const CopyOptions *options,
                        bool force, bool alone)
{
    bool csv = options->format == COPY_CSV;
    bool plain = !has_special(out, start, options);
    Str value = rest_of(strbuf_str(out), start);

    if (csv &&
        (force || str_equal(value, options->null) || (alone && str_equal(value, STR("\\.")))))
        plain = false;
    if (plain)
        return;
    strbuf_clear(scratch);
    if (csv)
        write_csv_field(scratch, options, value, true);
    else
        write_text_field(scratch, options, value);
    out->len = start;
    strbuf_append_str(out, strbuf_str(scratch));
}

/* Whether a number, even NaN or an infinity, could contain the character. */
static bool may_be_in_number(char c)
{
    return c == '\0' || strchr("0123456789+-.eNaInfity", c) != NULL;
}

static bool are_numbers_plain(const CopyOptions *options)
{
    if (options->format != COPY_CSV)
        return !may_be_in_number(options->delimiter);
    return !may_be_in_number(options->delimiter) && !may_be_in_number(options->quote) &&
           (options->null.len == 0 || !may_be_in_number(options->null.ptr[0]));
}

void copy_prepare_writer(CopyRowWriter *writer, const Batch *batch)
{
    bool are_plain = are_numbers_plain(writer->options);

    for (uint32_t i = 0; i < writer->columns_count; i++) {
        CopyColumn *column = &writer->columns[i];
        Oid type = batch->columns[i].type.oid;
        bool is_number = type == OID_INT2 || type == OID_INT4 || type == OID_INT8 ||
                         type == OID_NUMERIC || type == OID_FLOAT4 || type == OID_FLOAT8;

        column->output = type_output_function(batch->columns[i].type);
        column->is_plain = is_number && are_plain && !column->force_quote;
    }
}

void copy_write_row(StrBuf *out, const CopyRowWriter *writer, const Batch *batch, uint32_t row)
{
    const CopyOptions *options = writer->options;
    StrBuf scratch = {0};

    if (options->format == COPY_BINARY) {
        copy_write_binary_row(out, batch, row, writer->columns_count, writer->io);
        return;
    }
    for (uint32_t i = 0; i < writer->columns_count; i++) {
        const CopyColumn *column = &writer->columns[i];
        const Vector *v = &batch->columns[i];

        if (i)
            strbuf_append_char(out, options->delimiter);
        if (vector_is_null(v, row)) {
            strbuf_append_str(out, options->null);
            continue;
        }
        size_t start = out->len;
        column->output(out, v->type, v, row, writer->io);
        if (!column->is_plain)
            format_tail(out, &scratch, start, options, column->force_quote,
                        writer->columns_count == 1);
    }
    strbuf_append_char(out, '\n');
    if (scratch.ptr)
        strbuf_free(&scratch);
}

void copy_write_header(StrBuf *out, const CopyOptions *options, const char *const *names,
                       uint32_t count)
{
    StrBuf scratch;

    strbuf_init(&scratch);
    for (uint32_t i = 0; i < count; i++) {
        if (i)
            strbuf_append_char(out, options->delimiter);
        size_t start = out->len;
        strbuf_append_c(out, names[i]);
        format_tail(out, &scratch, start, options, false, count == 1);
    }
    strbuf_append_char(out, '\n');
    strbuf_free(&scratch);
}

Status copy_encode(Ctx *ctx, StrBuf *out, size_t start, const CopyOptions *options,
                   const Batch *batch)
{
    Status st = OK;
    Conversion how = {.encoding = options->encoding};
    StrBuf tail;

    if (how.encoding == NULL || how.encoding->charset == NULL)
        return OK;
    if (options->format == COPY_BINARY)
        start += sizeof(int16_t); /* the field count */
    strbuf_init(&tail);
    strbuf_append_str(&tail, rest_of(strbuf_str(out), start));
    out->len = start;
    Str rest = strbuf_str(&tail);
    if (options->format != COPY_BINARY)
        TRY(encoding_convert(ctx, how, rest, out));
    for (uint32_t i = 0; options->format == COPY_BINARY && rest.len; i++)
        TRY(encoding_convert_field(ctx, how, batch->columns[i].type.oid, &rest, out));
done:
    strbuf_free(&tail);
    return st;
}
