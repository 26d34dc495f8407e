// SPDX-License-Identifier: Apache-2.0
//
// Cypher's string functions: bodies of cypher.def, whose arguments have been checked. Positions
// count characters from 0.
#include "func/graph/cypher.h"
#include "types/unicode.h"

#include <ctype.h>

static const char *find(Str text, size_t from, Str part)
{
    return memmem(text.ptr + from, text.len - from, part.ptr, part.len);
}

/* The offset that is `count` characters after `at`, at most the text's end. */
static size_t advance(Str text, size_t at, int64_t count)
{
    for (; count > 0 && at < text.len; count--)
        unicode_next(text, &at);
    return at;
}

Status cypher_eval_match(const CypherCall *c)
{
    if (ag_kind(c->arg[0]) != AG_STRING || ag_kind(c->arg[1]) != AG_STRING)
        return OK;
    Str text = ag_string(c->arg[0]), part = ag_string(c->arg[1]);
    bool found = part.len <= text.len;

    if (found && c->op == CY_CONTAINS)
        found = find(text, 0, part) != NULL;
    else if (found)
        found = str_equal(
            str_make(text.ptr + (c->op == CY_ENDS ? text.len - part.len : 0), part.len), part);
    ag_put_bool(c->out, found);
    return OK;
}

Status cypher_eval_recase(const CypherCall *c)
{
    Str text = ag_string(c->arg[0]);
    StrBuf changed = {0};

    Status st = unicode_change_case(c->ctx, strbuf_reserve(&changed, UNICODE_CASE_BYTES(text.len)),
                                    text, c->op == CY_LOWER ? UNICODE_LOWER : UNICODE_UPPER, &text);

    if (st == OK)
        ag_put_string(c->out, text);
    strbuf_free(&changed);
    return st;
}

Status cypher_eval_trim(const CypherCall *c)
{
    Str text = ag_string(c->arg[0]);

    while (c->op != CY_RTRIM && text.len && text.ptr[0] > 0 && isspace(text.ptr[0]))
        text = str_make(text.ptr + 1, text.len - 1);
    while (c->op != CY_LTRIM && text.len && text.ptr[text.len - 1] > 0 &&
           isspace(text.ptr[text.len - 1]))
        text.len--;
    ag_put_string(c->out, text);
    return OK;
}

Status cypher_eval_substring(const CypherCall *c)
{
    Str text = ag_string(c->arg[0]);
    int64_t first = ag_int(c->arg[1]), count = c->count > 2 ? ag_int(c->arg[2]) : INT64_MAX;

    if (first < 0 || count < 0)
        return error_raise(c->ctx, E_SUBSTRING_ERROR, "a position or length must not be negative");
    if (c->op != CY_SUBSTRING) {
        count = first;
        first = c->op == CY_LEFT ? 0 : (int64_t)str_utf8_length(text) - count;
    }
    size_t from = advance(text, 0, first);
    ag_put_string(c->out, str_make(text.ptr + from, advance(text, from, count) - from));
    return OK;
}

Status cypher_eval_replace(const CypherCall *c)
{
    Status st = OK;
    Str text = ag_string(c->arg[0]), old = ag_string(c->arg[1]), with = ag_string(c->arg[2]);
    StrBuf result = {0};
    size_t at = 0, checked = 0;

    for (const char *found; old.len && (found = find(text, at, old));) {
        strbuf_append(&result, text.ptr + at, (size_t)(found - text.ptr) - at);
        strbuf_append_str(&result, with);
        at = (size_t)(found - text.ptr) + old.len;
        if (result.len > 2 * checked) {
            checked = result.len;
            TRY(cypher_check_size(c, checked));
        }
    }
    strbuf_append(&result, text.ptr + at, text.len - at);
    ag_put_string(c->out, strbuf_str(&result));
done:
    strbuf_free(&result);
    return st;
}

Status cypher_eval_split(const CypherCall *c)
{
    Str text = ag_string(c->arg[0]), separator = ag_string(c->arg[1]);
    size_t opened = ag_open(c->out, AG_LIST);

    for (size_t at = 0, end = 0; (at == 0 || end < text.len) && c->out->len <= AG_BYTES_MAX;
         at = end + separator.len) {
        const char *found =
            separator.len ? find(text, at, separator) : text.ptr + advance(text, at, 1);
        end = found ? (size_t)(found - text.ptr) : text.len;
        ag_put_string(c->out, str_make(text.ptr + at, end - at));
        if (end == text.len)
            break;
    }
    ag_close(c->out, opened);
    return OK;
}
