// SPDX-License-Identifier: Apache-2.0
//
// A record: lengths of the key and of all string bytes, the key, the tuple as it lies in memory,
// then the bytes of its long strings in field order. Pointers are set anew when it is read. Records
// are gathered into blocks, each behind its two lengths. Blocks are compressed once the query has
// spilled so much that its files are likely to leave the page cache.
#include "exec/spill.h"

#include "base/compress.h"
#include "base/memory.h"
#include "exec/temp_file.h"

#define BLOCK_BYTES     (64u << 10)
#define SPILL_BYTES_MIN ((size_t)256 << 10)
/* While memory is short an operator may use so many times less. */
#define SHORT_SHARE     8
/* So many times work_mem are written without compression, which costs more than the writing. */
#define PLAIN_WORK_MEMS 4

struct SpillFile {
    const TupleLayout *layout;
    Query *query;
    TempFile *file;
    StrBuf buffer; /* writing: what is not written yet; reading: bytes from `at` on */
    uint64_t bytes, plain_bytes;
    uint64_t rows;
    uint64_t read_at; /* of the file: behind the buffer */
    size_t at;        /* in the buffer */
    ARRAY(SpillMark) marks;
    TupleBuffer marked;    /* their tuples */
    uint64_t marked_bytes; /* plain_bytes at the last mark */
};

typedef struct BlockHead {
    uint64_t bytes, packed_bytes; /* the same: it is not compressed */
} BlockHead;

typedef struct RecordHead {
    uint32_t string_bytes;
    uint32_t key_bytes;
} RecordHead;

bool spill_is_possible(const Query *query)
{
    return query->env->temp_dir != NULL && query->env->work_mem > 0;
}

size_t spill_threshold(const Query *query)
{
    size_t work_mem = query->env->work_mem;

    if (memory_pool_is_short(query->env->memory))
        work_mem /= SHORT_SHARE;
    return MAX(work_mem / query->workers_max, SPILL_BYTES_MIN);
}

static void close_file(void *arg)
{
    SpillFile *file = arg;

    temp_file_close(file->file);
    strbuf_free(&file->buffer);
}

Status spill_open_unnamed(Worker *worker, TempFile **out)
{
    const ExecEnv *env = worker->query->env;
    TempPlace place = {env->temp_files, env->temp_dir, env->temp_space,
                       quota_spill_open(env->quota)};

    ASSERT(spill_is_possible(worker->query));
    return temp_file_open(worker->ctx, &place, out);
}

Status spill_file_open(Worker *worker, Scope *scope, const TupleLayout *layout, SpillFile **out)
{
    SpillFile *file = scope_new(scope, SpillFile);

    file->layout = layout;
    file->query = worker->query;
    strbuf_init(&file->buffer);
    scope_defer(scope, close_file, file);
    Status st = spill_open_unnamed(worker, &file->file);
    if (st == OK)
        *out = file;
    return st;
}

void spill_close(SpillFile *file)
{
    close_file(file);
    file->file = NULL;
}

Status spill_write_block(Ctx *ctx, SpillFile *file, Str block, uint64_t *at)
{
    Status st = OK;
    char *packed = mem_try_alloc(sizeof(BlockHead) + compress_bound(COMPRESSION_LZ4, block.len));
    uint64_t before = atomic_fetch_add(&file->query->spilled_bytes, block.len);
    size_t bytes = block.len;

    if (!packed)
        FAIL(ctx, E_OUT_OF_MEMORY, "out of memory");
    TRY(ctx_check_cancel(ctx));
    if (before / PLAIN_WORK_MEMS >= file->query->env->work_mem)
        TRY(compress_block(ctx, COMPRESSION_LZ4, 0, block, packed + sizeof(BlockHead), &bytes));
    if (bytes >= block.len) {
        bytes = block.len;
        memcpy(packed + sizeof(BlockHead), block.ptr, bytes);
    }
    BlockHead head = {block.len, bytes};
    memcpy(packed, &head, sizeof head);
    TRY(temp_file_append(ctx, file->file, str_make(packed, sizeof head + bytes), at));
    file->bytes += sizeof head + bytes;
    file->plain_bytes += block.len;
done:
    mem_free(packed);
    return st;
}

/* What is in the buffer becomes a block. */
static Status flush(Ctx *ctx, SpillFile *file)
{
    uint64_t at;
    Status st = spill_write_block(ctx, file, strbuf_str(&file->buffer), &at);

    strbuf_clear(&file->buffer);
    return st;
}

static bool long_string(const TupleField *field, Tuple tuple, StrView **out)
{
    *out = value_payload(field->phys, tuple + field->offset);
    return *out && !tuple_field_is_null(field, tuple);
}

Status spill_write(Ctx *ctx, SpillFile *file, Tuple tuple, Str key)
{
    const TupleLayout *layout = file->layout;
    RecordHead head = {.key_bytes = (uint32_t)key.len};
    StrView *view;

    for (uint32_t i = 0; i < layout->fields_count; i++) {
        if (long_string(&layout->fields[i], tuple, &view))
            head.string_bytes += view->len;
    }
    strbuf_append(&file->buffer, &head, sizeof head);
    strbuf_append_str(&file->buffer, key);
    strbuf_append(&file->buffer, tuple, layout->tuple_bytes);
    for (uint32_t i = 0; i < layout->fields_count; i++) {
        if (long_string(&layout->fields[i], tuple, &view))
            strbuf_append(&file->buffer, view->ptr, view->len);
    }
    file->rows++;
    return file->buffer.len >= BLOCK_BYTES ? flush(ctx, file) : OK;
}

Status spill_finish(Ctx *ctx, SpillFile *file)
{
    Status st = OK;

    if (file->buffer.len)
        TRY(flush(ctx, file));
    strbuf_free(&file->buffer);
done:
    return st;
}

uint64_t spill_rows(const SpillFile *file)
{
    return file->rows;
}

uint64_t spill_plain_bytes(const SpillFile *file)
{
    return file->plain_bytes;
}

// --- reading ------------------------------------------------------------------------------------

Status spill_rewind(Ctx *ctx UNUSED, SpillFile *file)
{
    file->read_at = 0;
    file->at = 0;
    strbuf_clear(&file->buffer);
    return OK;
}

/* Reads the content of the block whose head lies at `at`. */
static Status read_content(Ctx *ctx, const SpillFile *file, uint64_t at, BlockHead head, char *to)
{
    Status st = OK;

    if (head.packed_bytes == head.bytes)
        return temp_file_read(ctx, file->file, at + sizeof head, to, head.bytes);
    char *packed = mem_try_alloc(head.packed_bytes);
    if (!packed)
        FAIL(ctx, E_OUT_OF_MEMORY, "out of memory");
    TRY(temp_file_read(ctx, file->file, at + sizeof head, packed, head.packed_bytes));
    TRY(decompress_block(ctx, COMPRESSION_LZ4, str_make(packed, head.packed_bytes), to,
                         head.bytes));
done:
    mem_free(packed);
    return st;
}

Status spill_read_block(Ctx *ctx, const SpillFile *file, uint64_t at, Scope *scope, uint8_t **out)
{
    Status st = OK;
    BlockHead head;
    void *memory;

    TRY(temp_file_read(ctx, file->file, at, &head, sizeof head));
    TRY(scope_alloc_data(ctx, scope, head.bytes, &memory));
    TRY(read_content(ctx, file, at, head, memory));
    *out = memory;
done:
    return st;
}

/* The next block goes behind what the buffer has. */
static Status read_block(Ctx *ctx, SpillFile *file)
{
    Status st = OK;
    BlockHead head;

    TRY(temp_file_read(ctx, file->file, file->read_at, &head, sizeof head));
    TRY(read_content(ctx, file, file->read_at, head, strbuf_reserve(&file->buffer, head.bytes)));
    file->read_at += sizeof head + head.packed_bytes;
    file->buffer.len += head.bytes;
done:
    return st;
}

/* `bytes` more lie in the buffer behind `at`; false at the end of the file, where the buffer is
   given back. */
static Status need(Ctx *ctx, SpillFile *file, size_t bytes, bool *there)
{
    Status st = OK;
    size_t left = file->buffer.len - file->at;

    *there = true;
    if (left >= bytes)
        goto done;
    if (left)
        memmove(file->buffer.ptr, file->buffer.ptr + file->at, left);
    file->buffer.len = left;
    file->at = 0;
    while (file->buffer.len < bytes && file->read_at < file->bytes)
        TRY(read_block(ctx, file));
    *there = file->buffer.len >= bytes;
    if (!*there)
        strbuf_free(&file->buffer);
done:
    return st;
}

static void set_strings(const TupleLayout *layout, Tuple tuple, char *bytes)
{
    StrView *view;

    for (uint32_t i = 0; i < layout->fields_count; i++) {
        if (!long_string(&layout->fields[i], tuple, &view))
            continue;
        view->ptr = bytes;
        bytes += view->len;
    }
}

Status spill_read(Ctx *ctx, SpillFile *file, TupleBuffer *into, Tuple *out, Str *key, bool *found)
{
    Status st = OK;
    const TupleLayout *layout = file->layout;
    RecordHead head;
    char *strings;

    TRY(need(ctx, file, sizeof head, found));
    if (!*found)
        goto done;
    memcpy(&head, file->buffer.ptr + file->at, sizeof head);
    size_t record = sizeof head + head.key_bytes + layout->tuple_bytes + head.string_bytes;
    TRY(need(ctx, file, record, found));
    if (!*found)
        FAIL(ctx, E_DATA_CORRUPTED, "a temporary file ends inside a row");
    const char *from = file->buffer.ptr + file->at + sizeof head;
    *key = (Str){from, head.key_bytes};
    from += head.key_bytes;
    TRY(tuple_buffer_take(ctx, into, out));
    memcpy(*out, from, layout->tuple_bytes);
    if (head.string_bytes) {
        TRY(tuple_buffer_heap(ctx, into, head.string_bytes, &strings));
        memcpy(strings, from + layout->tuple_bytes, head.string_bytes);
        set_strings(layout, *out, strings);
    }
    file->at += record;
done:
    return st;
}

// --- marks --------------------------------------------------------------------------------------

#define MARK_BYTES_MIN (4 * BLOCK_BYTES)
#define MARK_SHARE     1000

static size_t mark_bytes(const TupleLayout *layout, Tuple tuple)
{
    size_t bytes = sizeof(SpillMark) + layout->tuple_bytes;
    StrView *view;

    for (uint32_t i = 0; i < layout->fields_count; i++) {
        if (long_string(&layout->fields[i], tuple, &view))
            bytes += view->len;
    }
    return bytes;
}

Status spill_write_marked(Ctx *ctx, Scope *scope, SpillFile *file, Tuple tuple)
{
    Status st = OK;
    uint64_t since = file->plain_bytes - file->marked_bytes;

    /* A row begins a block if the buffer is empty. */
    if (file->buffer.len == 0 && since >= MARK_BYTES_MIN &&
        since >= MARK_SHARE * mark_bytes(file->layout, tuple)) {
        SpillMark mark = {.offset = file->bytes, .row = file->rows};

        if (file->marks.count == 0)
            tuple_buffer_init(&file->marked, scope, file->layout);
        TRY(tuple_buffer_copy(ctx, &file->marked, tuple, &mark.tuple));
        array_push(scope, &file->marks, mark);
        file->marked_bytes = file->plain_bytes;
    }
    TRY(spill_write(ctx, file, tuple, (Str){0}));
done:
    return st;
}

const SpillMark *spill_marks(const SpillFile *file, uint32_t *count)
{
    *count = file->marks.count;
    return file->marks.data;
}

static void free_buffer(void *buffer)
{
    strbuf_free(buffer);
}

SpillFile *spill_reader_open(Scope *scope, const SpillFile *file, const SpillMark *mark)
{
    SpillFile *reader = scope_new(scope, SpillFile);

    *reader = (SpillFile){.layout = file->layout,
                          .file = file->file,
                          .bytes = file->bytes,
                          .read_at = mark ? mark->offset : 0};
    scope_defer(scope, free_buffer, &reader->buffer);
    return reader;
}

// --- partitions ---------------------------------------------------------------------------------

Status spill_set_write(Worker *worker, SpillSet *set, uint32_t partition, Tuple tuple)
{
    Status st = OK;
    SpillFile **file = &set->files[partition];

    if (*file == NULL)
        TRY(spill_file_open(worker, worker->scope, set->layout, file));
    TRY(spill_write(worker->ctx, *file, tuple, (Str){0}));
done:
    return st;
}

Status spill_set_finish(Ctx *ctx, SpillSet *set)
{
    Status st = OK;

    for (uint32_t i = 0; i < SPILL_PARTITIONS; i++) {
        if (set->files[i])
            TRY(spill_finish(ctx, set->files[i]));
    }
done:
    return st;
}
