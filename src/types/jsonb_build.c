// SPDX-License-Identifier: Apache-2.0
//
// Making jsonb. Values are written one behind the other; when a container is closed, what it holds
// is known, and its header is put in front. See jsonb.h.
#include "types/jsonb_int.h"

#include "base/sort.h"
#include "types/numeric.h"

#include <stdlib.h>

/* A part of a container that is open: places in `out` and, for its key, in `keys`. */
typedef struct Item {
    size_t at, len;
    size_t key_at, key_len;
    const char *key; /* set to sort by */
} Item;

typedef struct Frame {
    bool object;
    uint32_t first; /* item */
    size_t start, keys_start;
    size_t key_at; /* of the pair that is being made */
    uint32_t depth;
} Frame;

struct JsonbBuilder {
    StrBuf out, keys, spare;
    StrBuf items, frames, text;
    Scope *scope;
    Ctx *ctx; /* during jsonb_close_cancellable */
    bool too_deep;
};

JsonbBuilder *jsonb_builder_new(Scope *scope)
{
    JsonbBuilder *b = scope_new(scope, JsonbBuilder);

    b->scope = scope;
    strbuf_init_in(&b->out, scope);
    strbuf_init_in(&b->keys, scope);
    strbuf_init_in(&b->spare, scope);
    strbuf_init_in(&b->items, scope);
    strbuf_init_in(&b->frames, scope);
    strbuf_init_in(&b->text, scope);
    return b;
}

static Frame *top(const JsonbBuilder *b)
{
    return b->frames.len ? (Frame *)(b->frames.ptr + b->frames.len) - 1 : NULL;
}

static uint32_t items_count(const JsonbBuilder *b)
{
    return (uint32_t)(b->items.len / sizeof(Item));
}

/* What was written from `at` on is a value of the open container, if there is one. */
static void end_value(JsonbBuilder *b, size_t at, uint32_t depth)
{
    Frame *frame = top(b);

    if (frame == NULL)
        return;
    Item item = {.at = at, .len = b->out.len - at};
    if (frame->object) {
        item.key_at = frame->key_at;
        item.key_len = b->keys.len - frame->key_at;
    }
    frame->depth = MAX(frame->depth, depth);
    memcpy(strbuf_reserve(&b->items, sizeof item), &item, sizeof item);
    b->items.len += sizeof item;
}

static void put_scalar(JsonbBuilder *b, JsonTag tag, Str bytes)
{
    size_t at = b->out.len;

    strbuf_append_char(&b->out, (char)tag);
    strbuf_append_str(&b->out, bytes);
    end_value(b, at, 0);
}

void jsonb_put_null(JsonbBuilder *b)
{
    put_scalar(b, TAG_NULL, STR(""));
}

void jsonb_put_bool(JsonbBuilder *b, bool value)
{
    put_scalar(b, value ? TAG_TRUE : TAG_FALSE, STR(""));
}

void jsonb_put_string(JsonbBuilder *b, Str text)
{
    put_scalar(b, TAG_STRING, text.len ? text : STR(""));
}

void jsonb_put_number(JsonbBuilder *b, const Numeric *value)
{
    char bytes[1 + sizeof(int128_t)];
    int128_t coefficient = value->coefficient;
    size_t length = coefficient == (int64_t)coefficient ? sizeof(int64_t) : sizeof coefficient;

    ASSERT(!numeric_is_special(value));
    if (value->kind == NUMERIC_LONG) {
        put_scalar(b, TAG_NUMBER, strview_str(&value->text));
        return;
    }
    bytes[0] = (char)value->scale;
    memcpy(bytes + 1, &coefficient, sizeof coefficient);
    /* A byte may go if it only repeats the sign of the one below. */
    while (length > 1 && bytes[length] == (bytes[length - 1] < 0 ? -1 : 0))
        length--;
    put_scalar(b, TAG_NUMBER, (Str){bytes, 1 + length});
}

void jsonb_put(JsonbBuilder *b, Str value)
{
    size_t at = b->out.len;
    uint16_t depth = 0;

    if (jsonb_kind(value) >= JSON_ARRAY)
        memcpy(&depth, value.ptr + 1, sizeof depth);
    strbuf_append_str(&b->out, value);
    end_value(b, at, depth);
}

void jsonb_put_key(JsonbBuilder *b, Str key)
{
    ASSERT(top(b) && top(b)->object);
    top(b)->key_at = b->keys.len;
    strbuf_append_str(&b->keys, key);
}

void jsonb_put_open(JsonbBuilder *b, bool object)
{
    Frame frame = {
        .object = object, .first = items_count(b), .start = b->out.len, .keys_start = b->keys.len};

    strbuf_append(&b->frames, &frame, sizeof frame);
}

/* By key; of equal ones the later first. */
static int order_items(const void *a, const void *b)
{
    const Item *x = a;
    const Item *y = b;
    int order = jsonb_key_order((Str){x->key, x->key_len}, (Str){y->key, y->key_len});

    return order ? order : (x->at < y->at) - (x->at > y->at);
}

#define FEW_ITEMS 16

static void sort_few(Item *items, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++) {
        Item item = items[i];
        uint32_t at = i;

        for (; at > 0 && order_items(&item, &items[at - 1]) < 0; at--)
            items[at] = items[at - 1];
        items[at] = item;
    }
}

static uint32_t sort_items(const JsonbBuilder *b, Item *items, uint32_t count)
{
    uint32_t kept = 0;
    bool sorted = true;

    for (uint32_t i = 0; i < count; i++) {
        items[i].key = b->keys.ptr + items[i].key_at;
        sorted = sorted && (i == 0 || order_items(&items[i - 1], &items[i]) < 0);
    }
    if (!sorted && count <= FEW_ITEMS)
        sort_few(items, count);
    else if (!sorted && b->ctx == NULL)
        qsort(items, count, sizeof *items, order_items);
    else if (!sorted && sort_array(b->ctx, items, count, sizeof *items, order_items) != OK)
        return 0;
    for (uint32_t i = 0; i < count; i++) {
        if (kept && items[kept - 1].key_len == items[i].key_len &&
            memcmp(items[kept - 1].key, items[i].key, items[i].key_len) == 0)
            continue;
        items[kept++] = items[i];
    }
    return kept;
}

/* Writes a whole word, of which `width` bytes count. */
static char *put_word(char *at, size_t word, uint32_t width)
{
    memcpy(at, &word, sizeof word);
    return at + width;
}

/* The container's tag, depth, count and the ends of its parts. */
static void put_header(StrBuf *out, bool object, uint16_t depth, const Item *items, uint32_t count)
{
    size_t bytes = 0, end = 0;

    for (uint32_t i = 0; i < count; i++)
        bytes += items[i].len + items[i].key_len;
    int wide = MAX(bytes, count) > UINT16_MAX ? 2 : MAX(bytes, count) > UINT8_MAX ? 1 : 0;
    uint32_t width = 1u << wide;
    char *at = strbuf_reserve(out, JSONB_HEAD_BYTES + (2 * (size_t)count + 1) * width + sizeof end);

    *at++ = (char)((object ? TAG_OBJECT : TAG_ARRAY) | wide << 4);
    at = put_word(at, depth, sizeof depth);
    at = put_word(at, count, width);
    for (uint32_t i = 0; object && i < count; i++) {
        end += items[i].key_len;
        at = put_word(at, end, width);
    }
    for (uint32_t i = 0; i < count; i++) {
        end += items[i].len;
        at = put_word(at, end, width);
    }
    out->len = (size_t)(at - out->ptr);
}

void jsonb_put_close(JsonbBuilder *b)
{
    Frame frame = *top(b);
    Item *items = b->items.ptr ? (Item *)b->items.ptr + frame.first : NULL;
    uint32_t count = items_count(b) - frame.first;
    uint16_t depth = (uint16_t)MIN(frame.depth + 1, JSONB_DEPTH_MAX + 1);

    if (frame.object && count)
        count = sort_items(b, items, count);
    strbuf_clear(&b->spare);
    put_header(&b->spare, frame.object, depth, items, count);
    for (uint32_t i = 0; frame.object && i < count; i++)
        strbuf_append(&b->spare, items[i].key, items[i].key_len);
    for (uint32_t i = 0; i < count; i++)
        strbuf_append(&b->spare, b->out.ptr + items[i].at, items[i].len);
    b->out.len = frame.start;
    strbuf_append_str(&b->out, strbuf_str(&b->spare));
    b->items.len = frame.first * sizeof(Item);
    b->frames.len -= sizeof frame;
    b->keys.len = frame.keys_start;
    /* The key of this container itself lies before its own keys. */
    b->too_deep = b->too_deep || depth > JSONB_DEPTH_MAX;
    end_value(b, frame.start, depth);
}

Status jsonb_close_cancellable(Ctx *ctx, JsonbBuilder *b)
{
    b->ctx = ctx;
    jsonb_put_close(b);
    b->ctx = NULL;
    return ctx->error.status;
}

Status jsonb_take(Ctx *ctx, JsonbBuilder *b, Scope *scope, StrView *out)
{
    Status st = OK;
    void *bytes;
    size_t length = b->out.len;

    ASSERT(b->frames.len == 0 && length > 0);
    if (b->too_deep)
        FAIL(ctx, E_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
    if (length > ((size_t)1 << 30) - 1)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "total size of jsonb elements exceeds the maximum");
    if (length <= STRVIEW_INLINE_MAX) {
        *out = strview_make(b->out.ptr, length);
        goto done;
    }
    TRY(scope_alloc_data(ctx, scope, length, &bytes));
    memcpy(bytes, b->out.ptr, length);
    *out = strview_make(bytes, length);
done:
    b->out.len = b->keys.len = b->items.len = b->frames.len = 0;
    b->too_deep = false;
    return st;
}

/* --- out of text --- */

#define TOKENS_PER_CANCEL_CHECK 64

static Status put_string(Ctx *ctx, JsonbBuilder *b, Str quoted, bool has_escapes, bool *wants_key)
{
    Status st = OK;
    Str plain = {quoted.ptr + 1, quoted.len - 2};

    if (has_escapes && memchr(plain.ptr, '\\', plain.len)) {
        strbuf_clear(&b->text);
        TRY(json_append_unquoted(ctx, &b->text, quoted));
        plain = strbuf_str(&b->text);
    }
    if (*wants_key)
        jsonb_put_key(b, plain);
    else
        jsonb_put_string(b, plain);
    *wants_key = false;
done:
    return st;
}

/* A checked number of at most 18 characters, unless it has an exponent. */
static bool read_short_number(Str text, Numeric *out)
{
    bool negative = text.ptr[0] == '-';
    int64_t value = 0;
    int scale = 0;

    if (text.len > 18)
        return false;
    for (size_t i = negative; i < text.len; i++) {
        if (text.ptr[i] == '.')
            scale = (int)(text.len - i - 1);
        else if (text.ptr[i] > '9')
            return false;
        else
            value = value * 10 + (text.ptr[i] - '0');
    }
    *out = (Numeric){.coefficient = negative ? -value : value, .scale = scale};
    return true;
}

static Status put_number(Ctx *ctx, JsonbBuilder *b, Str text)
{
    Status st = OK;
    Numeric number;

    if (!read_short_number(text, &number))
        TRY(numeric_parse(ctx, b->scope, text, &number));
    jsonb_put_number(b, &number);
done:
    return st;
}

Status jsonb_put_text(Ctx *ctx, JsonbBuilder *b, Str text)
{
    Status st = OK;
    const char *at = text.ptr;
    const char *end = text.ptr + text.len;
    bool wants_key = false;

    TRY(json_check(ctx, text));
    bool has_escapes = memchr(text.ptr, '\\', text.len) != NULL;
    for (uint32_t tokens = 0; at < end; tokens++) {
        Str token = {at, 1};

        if (tokens % TOKENS_PER_CANCEL_CHECK == 0)
            TRY(ctx_check_cancel(ctx));
        if (*at != ' ' && *at != ':' && *at != ',')
            token = json_token((Str){at, (size_t)(end - at)});
        at = token.ptr + token.len;
        switch (token.len ? token.ptr[0] : ' ') {
        case ' ':
        case ':': break;
        case '{':
        case '[':
            if (b->frames.len / sizeof(Frame) > JSONB_DEPTH_MAX)
                FAIL(ctx, E_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
            wants_key = token.ptr[0] == '{';
            jsonb_put_open(b, wants_key);
            break;
        case '}':
        case ']':
            TRY(jsonb_close_cancellable(ctx, b));
            wants_key = false;
            break;
        case ',': wants_key = top(b)->object; break;
        case '"': TRY(put_string(ctx, b, token, has_escapes, &wants_key)); break;
        case 't':
        case 'f': jsonb_put_bool(b, token.ptr[0] == 't'); break;
        case 'n': jsonb_put_null(b); break;
        default: TRY(put_number(ctx, b, token));
        }
    }
done:
    return st;
}
