// SPDX-License-Identifier: Apache-2.0
//
// The elements lie in slots of one width, as in a vector, with free room before the first. If no
// slot points to bytes elsewhere, the compact form is the slots with a header in that room. See
// array_editor.h.
#include "types/array_editor.h"

/* Replaced values are not collected while they take fewer bytes than this. */
#define GARBAGE_BYTES_MIN 4096

struct ArrayEditor {
    Scope *scope;
    Scope *slots_scope;   /* replaced when the slots grow */
    Scope *payload_scope; /* replaced when most of it is garbage */
    Scope *compact_scope;
    SqlType element;
    PhysType phys;
    ArrayShape shape;
    uint32_t count, capacity, nulls_count;
    uint8_t *slots;    /* zero for a NULL, and beyond `count` */
    uint8_t *validity; /* zero beyond `count` */
    size_t payload_bytes, garbage_bytes;
    bool has_compact; /* `compact` is current */
    StrView compact;
};

static size_t validity_bytes(uint32_t count)
{
    return ((size_t)count + 7) / 8;
}

static uint8_t *slot_at(const ArrayEditor *editor, uint32_t at)
{
    return editor->slots + (size_t)at * phys_size[editor->phys];
}

static bool is_valid(const ArrayEditor *editor, uint32_t at)
{
    return editor->validity[at / 8] >> (at % 8) & 1;
}

static size_t payload_length(const Datum *value)
{
    const StrView *payload = datum_payload(value);

    return payload ? payload->len : 0;
}

static Status check_size(Ctx *ctx, const ArrayEditor *editor, uint64_t count, size_t more_bytes)
{
    size_t width = editor->phys == PHYS_STRING ? sizeof(uint32_t) : phys_size[editor->phys];

    if (count > ARRAY_ELEMENTS_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "array size exceeds the maximum allowed (%d)", ARRAY_ELEMENTS_MAX);
    if (count * width + editor->payload_bytes + more_bytes > ARRAY_BYTES_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "array size exceeds the maximum allowed (%d)", (int)ARRAY_BYTES_MAX);
    return OK;
}

static Status reserve(Ctx *ctx, ArrayEditor *editor, uint32_t count)
{
    if (editor->slots && count <= editor->capacity)
        return OK;
    uint32_t capacity = MAX(count, MIN(2 * editor->capacity, ARRAY_ELEMENTS_MAX));
    size_t width = phys_size[editor->phys], bitmap = validity_bytes(capacity);
    size_t front = 2 * bitmap + array_header_bytes(ARRAY_DIMENSIONS_MAX);
    size_t bytes = front + capacity * width;
    Scope *scope = scope_open(editor->scope, "array slots");
    void *memory;

    Status st = scope_alloc_data(ctx, scope, bytes, &memory);
    if (st != OK) {
        scope_close(scope);
        return st;
    }
    uint8_t *validity = memset(memory, 0, bytes);
    if (editor->slots) {
        memcpy(validity, editor->validity, validity_bytes(editor->count));
        memcpy(validity + front, editor->slots, editor->count * width);
    }
    scope_close(editor->slots_scope);
    editor->slots_scope = scope;
    editor->validity = validity;
    editor->slots = validity + front;
    editor->capacity = capacity;
    return OK;
}

/* Fills a slot that is NULL. The value's payload moves to *room, which advances. */
static void put(ArrayEditor *editor, uint32_t at, Datum value, char **room)
{
    StrView *payload = datum_payload(&value);

    if (value.is_null)
        return;
    if (payload) {
        payload->ptr = memcpy(*room, payload->ptr, payload->len);
        *room += payload->len;
        editor->payload_bytes += payload->len;
    }
    memcpy(slot_at(editor, at), value.bytes, phys_size[editor->phys]);
    editor->validity[at / 8] |= (uint8_t)(1 << (at % 8));
    editor->nulls_count--;
}

static void erase(ArrayEditor *editor, uint32_t at)
{
    Datum old = array_editor_get(editor, at);

    if (old.is_null)
        return;
    editor->payload_bytes -= payload_length(&old);
    editor->garbage_bytes += payload_length(&old);
    memset(slot_at(editor, at), 0, phys_size[editor->phys]);
    editor->validity[at / 8] &= (uint8_t) ~(1 << (at % 8));
    editor->nulls_count++;
}

static Status payload_room(Ctx *ctx, Scope *scope, size_t bytes, char **out)
{
    void *memory = "";
    Status st = bytes ? scope_alloc_data(ctx, scope, bytes, &memory) : OK;

    *out = memory;
    return st;
}

Status array_editor_open(Ctx *ctx, Scope *scope, Str array, ArrayEditor **out)
{
    Status st = OK;
    Scope *own = scope_open(scope, "array editor");
    ArrayEditor *editor = scope_new(own, ArrayEditor);
    ArrayView view;
    char *room;

    array_view(array, &view);
    *editor = (ArrayEditor){.scope = own,
                            .payload_scope = scope_open(own, "array payloads"),
                            .compact_scope = scope_open(own, "compact array"),
                            .element = view.element,
                            .phys = type_phys(view.element),
                            .shape = array_shape(&view)};
    TRY(ctx_check_cancel(ctx));
    TRY(reserve(ctx, editor, view.count));
    TRY(payload_room(ctx, editor->payload_scope, view.width ? 0 : array.len, &room));
    editor->count = editor->nulls_count = view.count;
    for (uint32_t i = 0; i < view.count; i++)
        put(editor, i, array_get(&view, i), &room);
    *out = editor;
    return OK;
done:
    scope_close(own);
    return st;
}

void array_editor_close(ArrayEditor *editor)
{
    scope_close(editor->scope);
}

const ArrayShape *array_editor_shape(const ArrayEditor *editor)
{
    return &editor->shape;
}

uint32_t array_editor_count(const ArrayEditor *editor)
{
    return editor->count;
}

Datum array_editor_get(const ArrayEditor *editor, uint32_t at)
{
    ASSERT(at < editor->count);
    Datum value = {.type = editor->element, .is_null = !is_valid(editor, at)};

    memcpy(value.bytes, slot_at(editor, at), phys_size[editor->phys]);
    return value;
}

static StrView compact_in_place(const ArrayEditor *editor)
{
    ArrayView view = {.element = editor->element,
                      .dimensions = editor->shape.dimensions,
                      .count = editor->count,
                      .width = phys_size[editor->phys]};
    size_t bitmap = editor->nulls_count ? validity_bytes(editor->count) : 0;
    uint8_t *start = editor->slots - bitmap - array_header_bytes(view.dimensions);

    memcpy(view.lengths, editor->shape.lengths, sizeof view.lengths);
    memcpy(view.lower, editor->shape.lower, sizeof view.lower);
    memcpy(array_put_header(start, &view, bitmap > 0), editor->validity, bitmap);
    return strview_make((const char *)start, (size_t)(slot_at(editor, editor->count) - start));
}

static Status compact_copy(Ctx *ctx, ArrayEditor *editor)
{
    Status st = OK;
    Scope *scratch = scope_open(editor->scope, "array elements");
    void *memory;

    scope_reset(editor->compact_scope);
    TRY(scope_alloc_data(ctx, scratch, (editor->count + 1) * sizeof(Datum), &memory));
    Datum *elements = memory;
    for (uint32_t i = 0; i < editor->count; i++)
        elements[i] = array_editor_get(editor, i);
    TRY(array_make(ctx, editor->compact_scope, editor->element, &editor->shape, elements,
                   &editor->compact));
done:
    scope_close(scratch);
    return st;
}

Status array_editor_read(Ctx *ctx, ArrayEditor *editor, StrView *out)
{
    Status st = OK;

    if (!editor->has_compact && editor->phys != PHYS_STRING && editor->payload_bytes == 0)
        editor->compact = compact_in_place(editor);
    else if (!editor->has_compact)
        TRY(compact_copy(ctx, editor));
    editor->has_compact = true;
    *out = editor->compact;
done:
    return st;
}

/* Takes time in proportion to the garbage. Without the memory for it, the garbage stays. */
static void collect_garbage(ArrayEditor *editor)
{
    if (editor->garbage_bytes <
        GARBAGE_BYTES_MIN + editor->payload_bytes + editor->count * sizeof(StrView))
        return;
    Scope *scope = scope_open(editor->scope, "array payloads");
    Ctx ctx;
    char *room;

    ctx_init(&ctx);
    if (payload_room(&ctx, scope, editor->payload_bytes, &room) == OK) {
        for (uint32_t i = 0; i < editor->count; i++) {
            Datum value = array_editor_get(editor, i);
            erase(editor, i);
            put(editor, i, value, &room);
        }
        Scope *old = editor->payload_scope;
        editor->payload_scope = scope;
        editor->garbage_bytes = 0;
        scope = old;
    }
    scope_close(scope);
    ctx_free(&ctx);
}

Status array_editor_set(Ctx *ctx, ArrayEditor *editor, uint32_t at, const Datum *value)
{
    Status st = OK;
    char *room;

    TRY(check_size(ctx, editor, editor->count, payload_length(value)));
    TRY(payload_room(ctx, editor->payload_scope, payload_length(value), &room));
    erase(editor, at);
    put(editor, at, *value, &room);
    editor->has_compact = false;
    collect_garbage(editor);
done:
    return st;
}

Status array_editor_append(Ctx *ctx, ArrayEditor *editor, uint32_t gap, const Datum *values,
                           uint32_t count)
{
    Status st = OK;
    uint64_t total = (uint64_t)editor->count + gap + count;
    size_t bytes = 0;
    char *room;

    ASSERT(editor->shape.dimensions == 1);
    for (uint32_t i = 0; i < count; i++)
        bytes += payload_length(&values[i]);
    TRY(check_size(ctx, editor, total, bytes));
    TRY(payload_room(ctx, editor->payload_scope, bytes, &room));
    TRY(reserve(ctx, editor, (uint32_t)total));
    editor->nulls_count += gap + count;
    editor->count = (uint32_t)total;
    editor->shape.lengths[0] = (int32_t)total;
    for (uint32_t i = 0; i < count; i++)
        put(editor, editor->count - count + i, values[i], &room);
    editor->has_compact = false;
done:
    return st;
}
