// SPDX-License-Identifier: Apache-2.0
//
// A row is a tuple without padding or hash, and a part is a list of pieces, each an array of such
// tuples. Long strings lie in one heap for all parts. In the file, a piece is a block that has the
// strings behind the tuples. To keep the order, a tuple begins with the position of its morsel.
// Positions never fall within one worker's rows, so a reader merges the workers' lists by them.
#include "exec/agg/row_parts.h"

#include "base/array.h"
#include "base/scratch.h"
#include "base/vectorize.h"
#include "exec/spill.h"

#define UNSPLIT_ROWS_MAX 8192
#define PIECE_BYTES_MIN  ((size_t)256)
#define PIECE_BYTES_MAX  ((size_t)32 << 10)
#define BLOCK_BYTES      ((size_t)64 << 10)
#define CACHE_LINE_BYTES 64

typedef struct Piece {
    struct Piece *next;
    uint8_t *tuples;  /* NULL: they are in the file */
    uint64_t file_at; /* of their block */
    size_t bytes;     /* of the tuples; for a part's last piece in memory, see Part.at */
} Piece;

typedef struct PieceList {
    Piece *first, *last;
} PieceList;

typedef struct Part {
    uint8_t *at, *end; /* the room that is left in the last piece in memory */
    PieceList memory, spilled;
} Part;

struct RowParts {
    const RowShape *shape;
    Scope *scope;
    TupleBuffer heap; /* for the strings; its scope also holds the pieces in memory */
    size_t pieces_bytes;
    Part *parts;
    uint32_t parts_count; /* 1 or AGG_PARTS */
    uint64_t rows_count;
    SpillFile *file;
};

/* Places the fields with or without out-of-line bytes from *at on. Only the former are accessed in
   place, so only they are aligned. Returns the alignment that they need. */
static uint32_t place_fields(TupleLayout *layout, bool with_payload, uint32_t *at)
{
    uint32_t strictest = 1;

    for (uint32_t i = 0; i < layout->fields_count; i++) {
        TupleField *field = &layout->fields[i];
        if (phys_has_payload(field->phys) != with_payload)
            continue;
        uint32_t alignment = 1;
        if (with_payload)
            alignment = field->phys == PHYS_STRING ? alignof(StrView) : alignof(Numeric);
        field->offset = (uint32_t)align_up(*at, alignment);
        *at = field->offset + phys_size[field->phys];
        strictest = MAX(strictest, alignment);
    }
    return strictest;
}

RowShape *row_shape_new(Scope *scope, const SqlType *types, uint32_t columns_count,
                        uint32_t keys_count, bool keeps_order)
{
    RowShape *shape = scope_new(scope, RowShape);
    TupleLayout *layout = &shape->layout;

    shape->keys_count = keys_count;
    shape->keeps_order = keeps_order;
    tuple_layout_init(layout, scope, types, columns_count, keeps_order ? sizeof(uint32_t) : 0, 0);
    uint32_t at = layout->nulls_at + layout->nulls_bytes;
    place_fields(layout, false, &at);
    uint32_t alignment = place_fields(layout, true, &at);
    layout->tuple_bytes = layout->extra_at = (uint32_t)align_up(MAX(at, 1), alignment);
    return shape;
}

static void append_piece(PieceList *list, Piece *piece)
{
    if (list->last)
        list->last->next = piece;
    else
        list->first = piece;
    list->last = piece;
}

static size_t used_bytes(const Part *part, const Piece *piece)
{
    return piece == part->memory.last ? (size_t)(part->at - piece->tuples) : piece->bytes;
}

static StrView *long_value(const TupleField *field, Tuple tuple)
{
    if (!phys_has_payload(field->phys) || tuple_field_is_null(field, tuple))
        return NULL;
    return value_payload(field->phys, tuple + field->offset);
}

// --- adding -------------------------------------------------------------------------------------

RowParts *row_parts_new(Scope *scope, const RowShape *shape)
{
    RowParts *self = scope_new(scope, RowParts);

    self->shape = shape;
    self->scope = scope;
    self->parts = scope_new(scope, Part);
    self->parts_count = 1;
    tuple_buffer_init(&self->heap, scope_open(scope, "partitioned rows"), &shape->layout);
    return self;
}

/* Pieces grow with the data, so that their unused ends remain a small share of it. */
static NOINLINE Status add_piece(Ctx *ctx, RowParts *self, Part *part)
{
    Status st = OK;
    size_t width = self->shape->layout.tuple_bytes;
    size_t bytes = MAX(self->pieces_bytes / self->parts_count / 4, PIECE_BYTES_MIN);
    void *memory;

    static_assert(sizeof(Piece) % 16 == 0, "the tuples behind a piece are aligned");
    bytes = MAX(MIN(bytes, PIECE_BYTES_MAX) / width, 1) * width;
    TRY(scope_alloc_data(ctx, self->heap.scope, sizeof(Piece) + bytes, &memory));
    Piece *piece = memory;
    *piece = (Piece){.tuples = (uint8_t *)(piece + 1), .bytes = bytes};
    append_piece(&part->memory, piece);
    part->at = piece->tuples;
    part->end = piece->tuples + bytes;
    self->pieces_bytes += bytes;
done:
    return st;
}

/* Takes room in its part for each of the rows. */
static Status take_tuples(Ctx *ctx, RowParts *self, const uint64_t *hashes, TupleRows rows)
{
    Status st = OK;
    size_t width = self->shape->layout.tuple_bytes;
    uint32_t mask = self->parts_count - 1;
    Part *parts = self->parts;

    for (uint32_t i = 0; i < rows.count; i++) {
        uint32_t row = rows.rows[i];
        Part *part = &parts[agg_part(hashes[row]) & mask];
        if (UNLIKELY(part->at == part->end))
            TRY(add_piece(ctx, self, part));
        rows.tuples[row] = part->at;
        part->at += width;
        __builtin_prefetch((const void *)((uintptr_t)part->at + CACHE_LINE_BYTES), 1);
    }
done:
    return st;
}

/* Copies at most a batch of tuples into their parts. Their strings stay where they are. */
static Status move_tuples(Ctx *ctx, RowParts *self, uint8_t *first, uint32_t count, Scope *scratch)
{
    Status st = OK;
    const TupleLayout *layout = &self->shape->layout;
    uint32_t keys = self->shape->keys_count, rows[BATCH_ROWS_MAX];
    Batch batch = {count, keys, scope_new_array(scratch, Vector, keys + 1)};
    VectorBuffer *buffers = vector_buffers_new(scratch, keys);
    Tuple tuples[BATCH_ROWS_MAX];
    uint64_t hashes[BATCH_ROWS_MAX];

    for (uint32_t i = 0; i < count; i++) {
        tuples[i] = first + (size_t)i * layout->tuple_bytes;
        rows[i] = i;
    }
    for (uint32_t i = 0; i < keys; i++)
        tuple_gather(layout, i, tuples, count, &buffers[i], &batch.columns[i]);
    batch_hash(&batch, keys, hashes);
    TRY(take_tuples(ctx, self, hashes, (TupleRows){tuples, rows, count}));
    for (uint32_t i = 0; i < count; i++)
        memcpy(tuples[i], first + (size_t)i * layout->tuple_bytes, layout->tuple_bytes);
done:
    return st;
}

Status row_parts_split(Ctx *ctx, RowParts *self)
{
    Status st = OK;
    const Part *all = self->parts;
    size_t width = self->shape->layout.tuple_bytes;

    if (row_parts_is_split(self))
        return OK;
    Scope *scratch = scope_open(self->scope, "splitting");
    self->parts = scope_new_array(self->scope, Part, AGG_PARTS);
    self->parts_count = AGG_PARTS;
    for (const Piece *piece = all->memory.first; piece; piece = piece->next) {
        size_t count = used_bytes(all, piece) / width;
        for (size_t at = 0; at < count; at += BATCH_ROWS_MAX) {
            TRY(move_tuples(ctx, self, piece->tuples + at * width,
                            (uint32_t)MIN(count - at, BATCH_ROWS_MAX), scratch));
            scope_reset(scratch);
        }
    }
done:
    scope_close(scratch);
    return st;
}

Status row_parts_add(Worker *worker, RowParts *self, const Batch *batch, const uint64_t *hashes,
                     const uint32_t *rows, uint32_t count)
{
    Status st = OK;
    const TupleLayout layout = self->shape->layout;
    uint32_t position = worker->position;
    Tuple tuples[BATCH_ROWS_MAX];
    TupleRows taken = {tuples, rows, count};

    ASSERT(batch->rows_count <= BATCH_ROWS_MAX);
    self->rows_count += count;
    self->heap.count += count;
    if (self->rows_count > UNSPLIT_ROWS_MAX)
        TRY(row_parts_split(worker->ctx, self));
    TRY(take_tuples(worker->ctx, self, hashes, taken));
    for (uint32_t i = 0; i < count; i++)
        tuple_clear_nulls(&layout, tuples[rows[i]]);
    for (uint32_t i = 0; self->shape->keeps_order && i < count; i++)
        memcpy(tuples[rows[i]], &position, sizeof position);
    for (uint32_t i = 0; i < layout.fields_count; i++)
        TRY(tuple_scatter(worker->ctx, &self->heap, i, &batch->columns[i], &taken));
done:
    return st;
}

Status row_parts_add_batch(Worker *worker, RowParts *self, const Batch *batch)
{
    uint64_t hashes[BATCH_ROWS_MAX];
    uint32_t rows[BATCH_ROWS_MAX];

    ASSERT(batch->rows_count <= BATCH_ROWS_MAX);
    batch_hash(batch, self->shape->keys_count, hashes);
    for (uint32_t row = 0; row < batch->rows_count; row++)
        rows[row] = row;
    return row_parts_add(worker, self, batch, hashes, rows, batch->rows_count);
}

uint64_t row_parts_count(const RowParts *self)
{
    return self->rows_count;
}

bool row_parts_is_split(const RowParts *self)
{
    return self->parts_count > 1;
}

bool row_parts_has_spilled(const RowParts *self)
{
    return self->file != NULL;
}

// --- spilling -----------------------------------------------------------------------------------

/* A block of the file that is being put together. */
typedef struct Block {
    StrBuf tuples, strings;
} Block;

static Status write_block(Ctx *ctx, RowParts *self, Part *part, Block *block)
{
    Status st = OK;

    if (block->tuples.len == 0)
        return OK;
    Piece *piece = scope_new(self->scope, Piece);
    piece->bytes = block->tuples.len;
    strbuf_append_str(&block->tuples, strbuf_str(&block->strings));
    TRY(spill_write_block(ctx, self->file, strbuf_str(&block->tuples), &piece->file_at));
    append_piece(&part->spilled, piece);
    strbuf_clear(&block->tuples);
    strbuf_clear(&block->strings);
done:
    return st;
}

/* Collects the strings of the tuples from `first` on, until `end` or until the block is full.
   Returns where it has stopped. */
static uint8_t *collect_strings(const TupleLayout *layout, uint8_t *first, const uint8_t *end,
                                StrBuf *strings)
{
    for (; first < end && strings->len < BLOCK_BYTES; first += layout->tuple_bytes) {
        for (uint32_t i = 0; i < layout->fields_count; i++) {
            const StrView *view = long_value(&layout->fields[i], first);
            if (view)
                strbuf_append(strings, view->ptr, view->len);
        }
    }
    return first;
}

static Status spill_part(Ctx *ctx, RowParts *self, Part *part, Block *block)
{
    Status st = OK;

    for (const Piece *piece = part->memory.first; piece; piece = piece->next) {
        uint8_t *end = piece->tuples + used_bytes(part, piece);
        for (uint8_t *at = piece->tuples, *stop; at < end; at = stop) {
            stop = end;
            if (self->heap.bytes)
                stop = collect_strings(&self->shape->layout, at, end, &block->strings);
            strbuf_append(&block->tuples, at, (size_t)(stop - at));
            if (block->tuples.len + block->strings.len >= BLOCK_BYTES)
                TRY(write_block(ctx, self, part, block));
        }
    }
    TRY(write_block(ctx, self, part, block));
    *part = (Part){.spilled = part->spilled};
done:
    return st;
}

Status row_parts_limit(Worker *worker, RowParts *self, size_t bytes_max)
{
    Status st = OK;
    Scope *memory = self->heap.scope;
    Block block;

    if (scope_data_bytes(memory) <= bytes_max || !spill_is_possible(worker->query))
        return OK;
    strbuf_init(&block.tuples);
    strbuf_init(&block.strings);
    TRY(row_parts_split(worker->ctx, self));
    if (self->file == NULL)
        TRY(spill_file_open(worker, self->scope, &self->shape->layout, &self->file));
    for (uint32_t i = 0; i < self->parts_count; i++)
        TRY(spill_part(worker->ctx, self, &self->parts[i], &block));
    scope_reset(memory);
    tuple_buffer_init(&self->heap, memory, &self->shape->layout);
    self->pieces_bytes = 0;
done:
    strbuf_free(&block.tuples);
    strbuf_free(&block.strings);
    return st;
}

// --- reading ------------------------------------------------------------------------------------

/* Where the reader is in the current part of one input. */
typedef struct Cursor {
    const RowParts *input;
    const Part *part;
    const Piece *next;
    uint8_t *at, *end; /* what is left of the current piece */
    Scope *block;      /* holds a piece that was read from the file */
} Cursor;

struct PartsReader {
    const RowShape *shape;
    Scope *scope;
    ARRAY(Cursor) cursors;
    PartRange left; /* the parts after the current one */
    Tuple *tuples;
    Vector *columns;
    VectorBuffer *buffers;
};

PartsReader *parts_reader_new(Scope *scope, const RowShape *shape)
{
    PartsReader *self = scope_new(scope, PartsReader);

    self->shape = shape;
    self->scope = scope;
    self->tuples = scope_new_scratch(scope, Tuple, BATCH_ROWS_MAX);
    self->columns = scope_new_array(scope, Vector, shape->layout.fields_count + 1);
    self->buffers = vector_buffers_new(scope, shape->layout.fields_count);
    return self;
}

void parts_reader_add(PartsReader *self, const RowParts *rows)
{
    if (rows == NULL)
        return;
    Cursor cursor = {.input = rows};
    ASSERT(self->cursors.count == 0 ||
           self->cursors.data[0].input->parts_count == rows->parts_count);
    if (rows->file)
        cursor.block = scope_open(self->scope, "spilled rows");
    array_push(self->scope, &self->cursors, cursor);
}

void parts_reader_seek(PartsReader *self, PartRange range)
{
    uint32_t parts = self->cursors.count ? self->cursors.data[0].input->parts_count : 0;

    ASSERT(parts != 1 || (range.first == 0 && range.end == AGG_PARTS));
    self->left = (PartRange){range.first, MIN(range.end, parts)};
    for (uint32_t i = 0; i < self->cursors.count; i++) {
        Cursor *cursor = &self->cursors.data[i];
        *cursor = (Cursor){.input = cursor->input, .block = cursor->block};
    }
}

/* False at the end of the range. */
static bool begin_next_part(PartsReader *self)
{
    if (self->left.first >= self->left.end)
        return false;
    for (uint32_t i = 0; i < self->cursors.count; i++) {
        Cursor *cursor = &self->cursors.data[i];
        const Part *part = cursor->part = &cursor->input->parts[self->left.first];
        cursor->next = part->spilled.first ? part->spilled.first : part->memory.first;
    }
    self->left.first++;
    return true;
}

static void attach_strings(const TupleLayout *layout, uint8_t *first, const uint8_t *end)
{
    const char *strings = (const char *)end;

    for (; first < end; first += layout->tuple_bytes) {
        for (uint32_t i = 0; i < layout->fields_count; i++) {
            StrView *view = long_value(&layout->fields[i], first);
            if (view) {
                view->ptr = strings;
                strings += view->len;
            }
        }
    }
}

static Status open_next_piece(Ctx *ctx, Cursor *cursor)
{
    Status st = OK;
    const Piece *piece = cursor->next;
    const Part *part = cursor->part;

    cursor->next = piece == part->spilled.last ? part->memory.first : piece->next;
    if (piece->tuples) {
        cursor->at = piece->tuples;
        cursor->end = piece->tuples + used_bytes(part, piece);
        return OK;
    }
    scope_reset(cursor->block);
    TRY(spill_read_block(ctx, cursor->input->file, piece->file_at, cursor->block, &cursor->at));
    cursor->end = cursor->at + piece->bytes;
    attach_strings(&cursor->input->shape->layout, cursor->at, cursor->end);
done:
    return st;
}

static uint32_t position_of(const uint8_t *tuple)
{
    uint32_t position;

    memcpy(&position, tuple, sizeof position);
    return position;
}

/* The cursor whose rows come next; NULL at the end of the range. If the batch `has_rows`, it is
   also NULL where a block would have to be read, since those rows may lie in the one before. */
static Status choose_cursor(Ctx *ctx, PartsReader *self, bool has_rows, Cursor **out)
{
    Status st = OK;
    Cursor *best = NULL;

    *out = NULL;
    do {
        for (uint32_t i = 0; i < self->cursors.count && (!best || self->shape->keeps_order); i++) {
            Cursor *cursor = &self->cursors.data[i];
            if (cursor->at == cursor->end && cursor->next == NULL)
                continue;
            if (cursor->at == cursor->end && cursor->next->tuples == NULL && has_rows)
                return OK;
            if (cursor->at == cursor->end)
                TRY(open_next_piece(ctx, cursor));
            if (best == NULL || position_of(cursor->at) < position_of(best->at))
                best = cursor;
        }
    } while (best == NULL && begin_next_part(self));
    *out = best;
done:
    return st;
}

/* Takes up to `room` tuples. If the order is kept, they are all of one morsel. */
static uint32_t take_run(const RowShape *shape, Cursor *cursor, uint32_t room, Tuple *out)
{
    size_t width = shape->layout.tuple_bytes;
    uint32_t count = (uint32_t)MIN((size_t)(cursor->end - cursor->at) / width, room);
    uint8_t *first = cursor->at;

    for (uint32_t i = 0; i < count; i++) {
        out[i] = first + i * width;
        if (shape->keeps_order && position_of(out[i]) != position_of(first))
            count = i;
    }
    cursor->at += count * width;
    return count;
}

/* Strings lie in the order of their arrival, which is far apart within a part. */
static void prefetch_strings(const Vector *v, uint32_t rows)
{
    const StrView *views = v->values;

    for (uint32_t row = 0; v->phys == PHYS_STRING && row < rows; row++) {
        if (views[row].len > STRVIEW_INLINE_MAX) {
            prefetch_far(views[row].ptr);
            prefetch_far(views[row].ptr + views[row].len - 1);
        }
    }
}

Status parts_reader_next(Ctx *ctx, PartsReader *self, Batch *out)
{
    Status st = OK;
    const TupleLayout *layout = &self->shape->layout;
    uint32_t count = 0;
    Cursor *cursor;

    TRY(ctx_check_cancel(ctx));
    while (count < BATCH_ROWS_MAX) {
        TRY(choose_cursor(ctx, self, count > 0, &cursor));
        if (cursor == NULL)
            break;
        count += take_run(self->shape, cursor, BATCH_ROWS_MAX - count, self->tuples + count);
    }
    *out = (Batch){count, layout->fields_count, self->columns};
    for (uint32_t i = 0; i < layout->fields_count && count; i++) {
        tuple_gather(layout, i, self->tuples, count, &self->buffers[i], &self->columns[i]);
        prefetch_strings(&self->columns[i], count);
    }
done:
    return st;
}
