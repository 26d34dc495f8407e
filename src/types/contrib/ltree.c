// SPDX-License-Identifier: Apache-2.0
//
// Parses, prints and orders the types of ltree. Labels are those of PostgreSQL 16 and later, which
// include the earlier ones. See ltree.h.
#include "types/contrib/ltree.h"

#include "base/hash.h"
#include "types/unicode.h"

#define LABEL_CHARACTERS_MAX 1000
#define BINARY_VERSION       1

static Str after(Str text, size_t count)
{
    return str_make(text.ptr + count, text.len - count);
}

static bool take(Str *text, char c)
{
    bool found = text->len && text->ptr[0] == c;

    if (found)
        *text = after(*text, 1);
    return found;
}

/* *out is empty if the text starts with no label. */
static Status take_label(Ctx *ctx, Str *text, Str *out)
{
    size_t end = 0, characters = 0;

    for (size_t next = 0; end < text->len; end = next, characters++) {
        uint32_t code = unicode_next(*text, &next);

        if (!unicode_is_letter(code) && !(code >= '0' && code <= '9') && code != '_' && code != '-')
            break;
    }
    *out = str_make(text->ptr, end);
    *text = after(*text, end);
    return characters > LABEL_CHARACTERS_MAX
               ? error_raise(ctx, E_NAME_TOO_LONG, "label string is too long")
               : OK;
}

static Status syntax_error(Ctx *ctx, const char *type, Str whole, Str rest)
{
    if (rest.len)
        return error_raise(ctx, E_SYNTAX, "%s syntax error at character %zu", type,
                           str_utf8_length(str_make(whole.ptr, whole.len - rest.len)) + 1);
    error_raise(ctx, E_SYNTAX, "%s syntax error", type);
    error_detail(ctx, "Unexpected end of input.");
    return E_SYNTAX;
}

static Status check_levels(Ctx *ctx, const char *what, size_t count)
{
    return count <= LTREE_LEVELS_MAX ? OK
                                     : error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                                                   "number of %s exceeds the maximum allowed (%d)",
                                                   what, LTREE_LEVELS_MAX);
}

static Status receive_versioned(TYPE_READ_PARAMS)
{
    Status st = OK;

    if (!take(&text, BINARY_VERSION))
        FAIL(ctx, E_INVALID_BINARY, "unsupported %s version number", type_info(type.oid)->name);
    TRY(type_check_utf8(ctx, text));
    TRY(type_ops(type.oid)->io.input(ctx, scope, type, text, io, out));
done:
    return st;
}

static void send_versioned(TYPE_WRITE_PARAMS)
{
    strbuf_append_char(out, BINARY_VERSION);
    strbuf_append_str(out, vector_str(v, row));
}

// --- ltree --------------------------------------------------------------------------------------

Status ltree_check(Ctx *ctx, Str text)
{
    Status st = OK;
    Str rest = text, label;

    for (size_t count = 1; text.len; count++) {
        TRY(check_levels(ctx, "ltree labels", count));
        TRY(take_label(ctx, &rest, &label));
        if (label.len && rest.len == 0)
            break;
        if (label.len == 0 || !take(&rest, '.'))
            return syntax_error(ctx, "ltree", text, rest);
    }
done:
    return st;
}

bool ltree_next_label(Str *path, Str *out)
{
    if (path->len == 0)
        return false;
    const char *dot = memchr(path->ptr, '.', path->len);

    *out = str_make(path->ptr, dot ? (size_t)(dot - path->ptr) : path->len);
    *path = after(*path, out->len + (dot != NULL));
    return true;
}

uint32_t ltree_levels(Str path)
{
    uint32_t count = 0;

    for (Str label; ltree_next_label(&path, &label);)
        count++;
    return count;
}

bool ltree_starts_with(Str path, Str ancestor)
{
    return ancestor.len == 0 ||
           (path.len >= ancestor.len && memcmp(path.ptr, ancestor.ptr, ancestor.len) == 0 &&
            (path.len == ancestor.len || path.ptr[ancestor.len] == '.'));
}

static Status ltree_input(TYPE_READ_PARAMS)
{
    Status st = ltree_check(ctx, text);

    return st == OK ? type_keep_bytes(ctx, scope, text, out) : st;
}

/* The end of a label sorts before every character, also before a hyphen. */
static uint8_t rank_of(char c)
{
    return c == '.' ? 1 : (uint8_t)c;
}

static int ltree_compare(Str a, Str b)
{
    for (size_t i = 0; i < a.len && i < b.len; i++) {
        if (a.ptr[i] != b.ptr[i])
            return rank_of(a.ptr[i]) < rank_of(b.ptr[i]) ? -1 : 1;
    }
    return (a.len > b.len) - (a.len < b.len);
}

static uint64_t ltree_hash(Str path)
{
    return hash_str(path);
}

static void ltree_sort_key(StrBuf *out, Str path)
{
    for (size_t i = 0; i < path.len; i++)
        strbuf_append_char(out, (char)rank_of(path.ptr[i]));
}

const TypeOps ltree_ops = {.io = {ltree_input, type_write_bytes, receive_versioned, send_versioned},
                           .compare = ltree_compare,
                           .hash = ltree_hash,
                           .sort_key = ltree_sort_key};

// --- ltxtquery ----------------------------------------------------------------------------------

Status ltree_read_word(Ctx *ctx, Scope *scope, Str *text, Str *out)
{
    bool in_words = false, any_case = false, is_prefix = false;
    Status st = take_label(ctx, text, out);

    if (st != OK || out->len == 0)
        return st;
    for (size_t before = 0; before != text->len;) {
        before = text->len;
        in_words |= take(text, '%');
        any_case |= take(text, '@');
        is_prefix |= take(text, '*');
    }
    *out = str_from(scope_printf(scope, "%.*s%s%s%s", (int)out->len, out->ptr, in_words ? "%" : "",
                                 any_case ? "@" : "", is_prefix ? "*" : ""));
    return scope_charge(ctx, scope, out->len + 2 * sizeof *out);
}

static Status ltxtquery_input(TYPE_READ_PARAMS)
{
    Status st = word_query_normalize(ctx, scope, text, ltree_read_word, &text);

    return st == OK ? type_keep_bytes(ctx, scope, text, out) : st;
}

const TypeOps ltxtquery_ops = {
    .io = {ltxtquery_input, type_write_bytes, receive_versioned, send_versioned},
    .unordered = true};

// --- lquery -------------------------------------------------------------------------------------

/* Leaves *out alone if there are no digits. A number that is too large stays too large. */
static bool take_number(Str *text, uint32_t *out)
{
    size_t before = text->len;

    for (uint32_t value = 0; text->len && text->ptr[0] >= '0' && text->ptr[0] <= '9';) {
        value = MIN(value * 10 + (uint32_t)(text->ptr[0] - '0'), LTREE_LEVELS_MAX + 1);
        *out = value;
        *text = after(*text, 1);
    }
    return text->len < before;
}

/* After the brace of {n}, {n,}, {,m}, {n,m} or {,}. */
static Status parse_count(Ctx *ctx, Str whole, Str *rest, LqueryLevel *level)
{
    Status st = OK;

    level->has_count = true;
    level->low = 0;
    level->high = LTREE_LEVELS_MAX;
    bool has_low = take_number(rest, &level->low);

    if (take(rest, ','))
        take_number(rest, &level->high);
    else if (has_low)
        level->high = level->low;
    else
        return syntax_error(ctx, "lquery", whole, *rest);
    TRY(check_levels(ctx, "repetitions", MAX(level->low, level->high)));
    if (level->low > level->high)
        FAIL(ctx, E_SYNTAX, "lquery syntax error");
    if (!take(rest, '}'))
        return syntax_error(ctx, "lquery", whole, *rest);
done:
    return st;
}

static Status parse_level(Ctx *ctx, Scope *scope, Str whole, Str *rest, LqueryLevel *out)
{
    Status st = OK;
    bool is_star = take(rest, '*');
    Str word;

    *out = (LqueryLevel){.low = !is_star, .high = is_star ? LTREE_LEVELS_MAX : 1};
    out->negated = !is_star && take(rest, '!');
    for (bool more = !is_star; more; more = take(rest, '|')) {
        TRY(ltree_read_word(ctx, scope, rest, &word));
        if (word.len == 0)
            return syntax_error(ctx, "lquery", whole, *rest);
        array_push(scope, &out->words, word);
        TRY(check_levels(ctx, "alternatives", out->words.count));
    }
    if (take(rest, '{'))
        TRY(parse_count(ctx, whole, rest, out));
done:
    return st;
}

Status lquery_parse(Ctx *ctx, Scope *scope, Str text, Lquery *out)
{
    Status st = OK;
    Str rest = text;
    LqueryLevel level;

    *out = (Lquery){0};
    do {
        TRY(parse_level(ctx, scope, text, &rest, &level));
        array_push(scope, out, level);
        TRY(check_levels(ctx, "lquery items", out->count));
    } while (take(&rest, '.'));
    if (rest.len)
        return syntax_error(ctx, "lquery", text, rest);
done:
    return st;
}

static void print_level(StrBuf *out, const LqueryLevel *level)
{
    bool is_star = level->words.count == 0, is_open = level->high == LTREE_LEVELS_MAX;

    strbuf_append_c(out, is_star ? "*" : level->negated ? "!" : "");
    for (uint32_t i = 0; i < level->words.count; i++) {
        strbuf_append_c(out, i ? "|" : "");
        strbuf_append_str(out, level->words.data[i]);
    }
    if (!level->has_count || (is_star && level->low == 0 && is_open))
        return;
    strbuf_append_char(out, '{');
    if (level->low > 0 || level->high == 0)
        strbuf_printf(out, "%u", level->low);
    if (level->low != level->high)
        strbuf_append_char(out, ',');
    if (level->low != level->high && !is_open)
        strbuf_printf(out, "%u", level->high);
    strbuf_append_char(out, '}');
}

static Status lquery_input(TYPE_READ_PARAMS)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "lquery");
    StrBuf printed = {0};
    Lquery query;

    TRY(lquery_parse(ctx, scratch, text, &query));
    for (uint32_t i = 0; i < query.count; i++) {
        strbuf_append_c(&printed, i ? "." : "");
        print_level(&printed, &query.data[i]);
    }
    TRY(type_keep_bytes(ctx, scope, strbuf_str(&printed), out));
done:
    strbuf_free(&printed);
    scope_close(scratch);
    return st;
}

const TypeOps lquery_ops = {
    .io = {lquery_input, type_write_bytes, receive_versioned, send_versioned}, .unordered = true};
