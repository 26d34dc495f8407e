// SPDX-License-Identifier: Apache-2.0
//
// LIKE and ILIKE. A constant pattern is looked at once: most are a literal with % at one or both
// ends, or literals with % between (a chain of searches); the rest goes through a matcher
// that backtracks to the last % only, O(text x pattern) at worst. ILIKE compares lower case.
#include "func/ascii_twin.h"
#include "func/func_int.h"

#include "base/find.h"
#include "func/datum_kernel.h"
#include "func/padded.h"
#include "types/unicode.h"

/* Backtracking over no more of the pattern keeps matching linear. */
#define RETRY_BYTES_FREE 8

typedef enum LikeShape { LIKE_CHAIN, LIKE_GENERAL } LikeShape;

/* A chain: pieces[0] anchored at the start unless open_start, the last at the end unless open_end.
 */
typedef struct LikePattern {
    LikeShape shape;
    Str pattern; /* lower case for ILIKE */
    Str *pieces;
    uint32_t pieces_count;
    Str sought; /* the longest piece that is not anchored; empty: there is none */
    bool open_start;
    bool open_end;
} LikePattern;

static Status lower(FuncCall *call, Str *text)
{
    char *bytes = scope_alloc(call->scope, UNICODE_CASE_BYTES(text->len));

    if (!func_is_ascii_twin(call->func))
        return unicode_change_case(call->ctx, bytes, *text, UNICODE_LOWER, text);
    unicode_ascii_to_case(bytes, *text, UNICODE_LOWER);
    text->ptr = bytes;
    return OK;
}

static LikePattern *compile(Scope *scope, Str pattern)
{
    LikePattern *like = scope_new(scope, LikePattern);
    size_t start = 0;

    like->pattern = str_copy(scope, pattern);
    pattern = like->pattern;
    like->shape = LIKE_GENERAL;
    size_t pieces_max = 1;
    for (size_t i = 0; i < pattern.len; i++) {
        if (pattern.ptr[i] == '_' || pattern.ptr[i] == '\\')
            return like;
        pieces_max += pattern.ptr[i] == '%';
    }
    like->shape = LIKE_CHAIN;
    like->pieces = scope_new_array(scope, Str, pieces_max);
    like->open_start = pattern.len && pattern.ptr[0] == '%';
    like->open_end = pattern.len && pattern.ptr[pattern.len - 1] == '%';
    for (size_t i = 0; i <= pattern.len; i++) {
        if (i < pattern.len && pattern.ptr[i] != '%')
            continue;
        if (i > start)
            like->pieces[like->pieces_count++] = (Str){pattern.ptr + start, i - start};
        start = i + 1;
    }
    for (uint32_t i = !like->open_start; i + !like->open_end < like->pieces_count; i++) {
        if (like->pieces[i].len > like->sought.len)
            like->sought = like->pieces[i];
    }
    return like;
}

static bool chain_matches(const LikePattern *like, Str text)
{
    uint32_t first = 0;
    uint32_t last = like->pieces_count;

    if (last == 0)
        return like->open_start || text.len == 0;
    if (!like->open_start) {
        Str head = like->pieces[first++];
        if (text.len < head.len || memcmp(text.ptr, head.ptr, head.len) != 0)
            return false;
        text = (Str){text.ptr + head.len, text.len - head.len};
        if (first == last)
            return like->open_end || text.len == 0;
    }
    if (!like->open_end) {
        Str tail = like->pieces[--last];
        if (text.len < tail.len || memcmp(text.ptr + text.len - tail.len, tail.ptr, tail.len) != 0)
            return false;
        text.len -= tail.len;
    }
    for (; first < last; first++) {
        Str piece = like->pieces[first];
        const char *at = str_find(text, piece);
        if (at == NULL)
            return false;
        size_t used = (size_t)(at - text.ptr) + piece.len;
        text = (Str){text.ptr + used, text.len - used};
    }
    return true;
}

static size_t step(Str text, size_t at)
{
    at++;
    while (at < text.len && ((unsigned char)text.ptr[at] & 0xC0) == 0x80)
        at++;
    return at;
}

/* Greedy with one point to return to: the last % and where its text began. */
static Status general_matches(Ctx *ctx, Str text, Str pattern, bool *out)
{
    size_t t = 0;
    size_t p = 0;
    size_t retry_t = 0;
    size_t retry_p = SIZE_MAX;

    *out = false;
    for (;;) {
        if (p < pattern.len && pattern.ptr[p] == '%') {
            retry_p = ++p;
            retry_t = t;
            continue;
        }
        bool escaped = p < pattern.len && pattern.ptr[p] == '\\';
        if (escaped && p + 1 == pattern.len)
            return error_raise(ctx, E_INVALID_ESCAPE_SEQUENCE,
                               "LIKE pattern must not end with escape character");
        if (p == pattern.len && t == text.len) {
            *out = true;
            return OK;
        }
        if (p < pattern.len && t < text.len) {
            if (!escaped && pattern.ptr[p] == '_') {
                t = step(text, t);
                p++;
                continue;
            }
            if (pattern.ptr[p + escaped] == text.ptr[t]) {
                t++;
                p += 1 + escaped;
                continue;
            }
        }
        if (retry_p == SIZE_MAX || retry_t >= text.len)
            return OK;
        if (p - retry_p > RETRY_BYTES_FREE && ctx_charge(ctx, p - retry_p) != OK)
            return ctx->error.status;
        retry_t = step(text, retry_t);
        t = retry_t;
        p = retry_p;
    }
}

static Status match(FuncCall *call, const LikePattern *like, Str text, bool *out)
{
    if (like->shape == LIKE_CHAIN) {
        *out = chain_matches(like, text);
        return OK;
    }
    return general_matches(call->ctx, text, like->pattern, out);
}

/* `like` if it is the pattern's, else a new one, which is kept if the pattern is constant. */
static const LikePattern *like_of(FuncCall *call, const LikePattern *like, Str pattern, bool keep)
{
    if (like && str_equal(like->pattern, pattern))
        return like;
    like = compile(keep ? call->state_scope : call->scope, pattern);
    call->state = keep ? (void *)like : NULL;
    return like;
}

/* The end of the rows from `first` on whose bytes follow each other, as in a column's page. */
static uint32_t end_of_run(const StrView *texts, const Vector *out, uint32_t first, uint32_t rows)
{
    uint32_t end = first + 1;

    while (end < rows && texts[end - 1].len > STRVIEW_INLINE_MAX && kernel_row_valid(out, end) &&
           texts[end].len > STRVIEW_INLINE_MAX &&
           texts[end].ptr == texts[end - 1].ptr + texts[end - 1].len)
        end++;
    return end;
}

/* A run is searched as one text, and only the rows in which the piece begins are matched. */
static Status match_runs(FuncCall *call, const LikePattern *like, const StrView *texts,
                         uint32_t rows, Vector *out, bool negated)
{
    Status st = OK;
    uint8_t *results = out->values;

    memset(results, negated, rows);
    for (uint32_t row = 0, end = 0; row < rows; row++) {
        if (!kernel_row_valid(out, row))
            continue;
        TRY(kernel_check_cancel(call));
        if (row >= end)
            end = end_of_run(texts, out, row, rows);
        if (end - row > 1) {
            const char *last = texts[end - 1].ptr + texts[end - 1].len;
            const char *found =
                str_find(str_make(texts[row].ptr, (size_t)(last - texts[row].ptr)), like->sought);

            while (row + 1 < end && (found == NULL || found >= texts[row + 1].ptr))
                row++;
            if (found == NULL)
                continue;
        }
        results[row] = chain_matches(like, strview_str(&texts[row])) != negated;
    }
done:
    return st;
}

static Status like_rows(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out,
                        bool nocase, bool negated)
{
    Status st = OK;
    bool constant = args[1]->form == VECTOR_CONST && !vector_is_null(args[1], 0);
    const LikePattern *like = call->state;
    bool known = constant && !nocase; /* `like` is the constant's */

    if (known)
        like = like_of(call, like, strview_str(&vector_at(args[1], StrView, 0)), call->state_scope);
    if (known && like->sought.len && args[0]->form == VECTOR_FLAT &&
        args[0]->type.oid != OID_BPCHAR)
        return match_runs(call, like, args[0]->values, rows, out, negated);
    for (uint32_t i = 0; i < rows; i++) {
        bool matches;
        if (!kernel_row_valid(out, i))
            continue;
        TRY(kernel_check_cancel(call));
        Str text = padded_text(call->scope, KERNEL_STR(0), args[0]->type);
        if (nocase)
            TRY(lower(call, &text));
        if (!known) {
            Str pattern = KERNEL_STR(1);
            if (nocase)
                TRY(lower(call, &pattern));
            like = like_of(call, like, pattern, constant && call->state_scope);
            known = constant;
        }
        TRY(match(call, like, text, &matches));
        KERNEL_RESULT(uint8_t) = matches != negated;
    }
done:
    return st;
}

Status func_like(KERNEL_PARAMS)
{
    return like_rows(call, args, rows, out, false, false);
}

Status func_not_like(KERNEL_PARAMS)
{
    return like_rows(call, args, rows, out, false, true);
}

Status func_ilike(KERNEL_PARAMS)
{
    return like_rows(call, args, rows, out, true, false);
}

Status func_not_ilike(KERNEL_PARAMS)
{
    return like_rows(call, args, rows, out, true, true);
}

/* Rewrites a pattern from its own escape character to the backslash (empty: no escape). */
KERNEL_ROWS(func_like_escape, {
    Str pattern = KERNEL_STR(0);
    Str escape = KERNEL_STR(1);
    if (str_utf8_length(escape) > 1) {
        error_raise(call->ctx, E_INVALID_ESCAPE_SEQUENCE, "invalid escape string");
        error_hint(call->ctx, "Escape string must be empty or one character.");
        return E_INVALID_ESCAPE_SEQUENCE;
    }
    char *bytes = scope_alloc(call->scope, pattern.len * 2 + 1);
    size_t length = 0;
    for (size_t k = 0; k < pattern.len; k++) {
        bool is_escape = escape.len && pattern.len - k >= escape.len &&
                         memcmp(pattern.ptr + k, escape.ptr, escape.len) == 0;
        if (is_escape) {
            bytes[length++] = '\\';
            k += escape.len;
            if (k < pattern.len)
                bytes[length++] = pattern.ptr[k];
            continue;
        }
        if (pattern.ptr[k] == '\\')
            bytes[length++] = '\\';
        bytes[length++] = pattern.ptr[k];
    }
    vector_flat(out, StrView)[i] = strview_make(bytes, length);
})

DATUM_KERNEL(func_like_escape_bytes)
{
    Str pattern = datum_str(&arg[0]), escape = datum_str(&arg[1]);
    StrBuf *result = kernel_buffer(call);
    bool is_escaped = false;

    if (escape.len > 1)
        return error_raise(call->ctx, E_INVALID_ESCAPE_SEQUENCE, "invalid escape string");
    for (size_t i = 0; i < pattern.len; i++) {
        bool escapes = !is_escaped && escape.len && pattern.ptr[i] == escape.ptr[0];

        if (escapes || (!is_escaped && pattern.ptr[i] == '\\'))
            strbuf_append_char(result, '\\');
        if (!escapes)
            strbuf_append_char(result, pattern.ptr[i]);
        is_escaped = escapes;
    }
    return kernel_return(strbuf_str(result), out);
}
