// SPDX-License-Identifier: Apache-2.0
//
// Terms and rows get numbers, and an entry is a pair of them. A flush orders the entries by a
// counting sort, which keeps each term's rows in order. See term_groups.h.
#include "exec/index/term_groups.h"

#include "base/hash.h"

/* More would no longer fit a processor's cache. */
#define GROUPED_BYTES_MAX ((size_t)8 << 20)
/* Buffers grow by doubling, and leave the rest of the worker's memory to the sorter. */
#define MEMORY_SHARE      4
#define BLOCK_BYTES       ((size_t)8 << 10)
#define BLOCKS_PER_BATCH  256u
#define SLOTS_MIN         256u
#define KEY_HEAD_BYTES    (2 + sizeof(uint32_t))

/* An array that is charged to the query. */
typedef struct Buffer {
    Scope *scope; /* given back when it grows */
    void *data;
    size_t used, capacity; /* bytes */
} Buffer;

typedef struct Term {
    uint64_t head; /* its first eight bytes, padded with zeros */
    size_t start;  /* in `texts` */
    uint32_t length;
    uint32_t hash;
    uint32_t last_row;
    uint32_t entries_count; /* during a flush: where its next row goes */
} Term;

typedef struct Entry {
    uint32_t term, row;
} Entry;

struct TermGroups {
    Worker *worker;
    Scope *scope;
    Sorter *sorter;
    size_t bytes_max;
    uint64_t flushed_count;
    Buffer terms, texts;
    uint32_t *slots; /* a term's number plus one; 0: free */
    uint32_t slots_count;
    Buffer entries;
    Buffer row_keys, row_ends; /* the second has a size_t for each row */
    /* Of a flush. */
    Buffer sorted_rows;
    Buffer blocks;
    uint32_t blocks_count;
    size_t block_ends[BLOCKS_PER_BATCH];
    StrView block_terms[BLOCKS_PER_BATCH], first_keys[BLOCKS_PER_BATCH];
};

static Status grow(TermGroups *self, Buffer *buffer, size_t more)
{
    size_t capacity = MAX(2 * buffer->capacity, MAX(buffer->used + more, (size_t)1024));
    Scope *scope = scope_open(self->scope, "buffer");
    void *data;
    Status st = scope_alloc_data(self->worker->ctx, scope, capacity, &data);

    if (st != OK)
        return st;
    if (buffer->used)
        memcpy(data, buffer->data, buffer->used);
    scope_close(buffer->scope);
    buffer->scope = scope;
    buffer->data = data;
    buffer->capacity = capacity;
    return OK;
}

static inline Status reserve(TermGroups *self, Buffer *buffer, size_t more)
{
    return LIKELY(buffer->capacity - buffer->used > more) ? OK : grow(self, buffer, more + 1);
}

/* REQUIRES: the bytes are reserved. */
static inline void *take(Buffer *buffer, size_t bytes)
{
    buffer->used += bytes;
    return (char *)buffer->data + buffer->used - bytes;
}

TermGroups *term_groups_new(Worker *worker)
{
    static const SqlType types[BLOCK_COLUMNS] = {{OID_BYTEA, -1}, {OID_BYTEA, -1}};
    static const KeyColumn keys[] = {{.type = {OID_BYTEA, -1}}, {.type = {OID_BYTEA, -1}}};
    TermGroups *self = scope_new(worker->scope, TermGroups);

    self->worker = worker;
    self->scope = scope_open(worker->scope, "term groups");
    self->sorter = sorter_new(worker->scope, &(SorterSpec){.types = types,
                                                           .columns_count = BLOCK_COLUMNS,
                                                           .keys = keys,
                                                           .keys_count = ARRAY_COUNT(keys)});
    self->bytes_max = MIN(spill_threshold(worker->query) / MEMORY_SHARE, GROUPED_BYTES_MAX);
    return self;
}

Sorter *term_groups_sorter(const TermGroups *groups)
{
    return groups->sorter;
}

uint64_t term_groups_entries_count(const TermGroups *groups)
{
    return groups->flushed_count;
}

// --- grouping -----------------------------------------------------------------------------------

static uint32_t count_terms(const TermGroups *self)
{
    return (uint32_t)(self->terms.used / sizeof(Term));
}

/* The table stays at most half full with so many more terms. */
static Status reserve_slots(TermGroups *self, uint32_t more)
{
    const Term *terms = self->terms.data;
    uint64_t count = MAX(self->slots_count, SLOTS_MIN);
    void *memory;

    while (count / 2 < (uint64_t)count_terms(self) + more)
        count *= 2;
    if (count == self->slots_count)
        return OK;
    if (count > UINT32_MAX)
        return error_raise(self->worker->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "a row has too many terms for an index");
    Status st = scope_alloc_data(self->worker->ctx, self->scope, count * sizeof(uint32_t), &memory);
    if (st != OK)
        return st;
    self->slots = memset(memory, 0, count * sizeof(uint32_t));
    self->slots_count = (uint32_t)count;
    for (uint32_t i = 0; i < count_terms(self); i++) {
        uint32_t slot = terms[i].hash & (self->slots_count - 1);

        while (self->slots[slot])
            slot = (slot + 1) & (self->slots_count - 1);
        self->slots[slot] = i + 1;
    }
    return OK;
}

/* The term's number, which it gets now if it is new. REQUIRES: there is room for it. */
static uint32_t find_term(TermGroups *self, uint8_t column, Str text)
{
    Term wanted = {.head = column, .length = (uint32_t)text.len + 1, .last_row = UINT32_MAX};
    bool is_short = wanted.length <= sizeof wanted.head;
    const Term *terms = self->terms.data;

    for (size_t i = 0; i < MIN(text.len, sizeof wanted.head - 1); i++)
        wanted.head |= (uint64_t)(uint8_t)text.ptr[i] << 8 * (i + 1);
    wanted.hash = (uint32_t)(is_short ? hash_u64(wanted.head) : hash_str(text) + column);
    uint32_t slot = wanted.hash & (self->slots_count - 1);
    for (; self->slots[slot]; slot = (slot + 1) & (self->slots_count - 1)) {
        const Term *term = &terms[self->slots[slot] - 1];

        if (term->head == wanted.head && term->length == wanted.length &&
            (is_short ||
             memcmp((const char *)self->texts.data + term->start + 1, text.ptr, text.len) == 0))
            return self->slots[slot] - 1;
    }
    wanted.start = self->texts.used;
    char *copy = take(&self->texts, wanted.length);
    copy[0] = (char)column;
    if (text.len)
        memcpy(copy + 1, text.ptr, text.len);
    *(Term *)take(&self->terms, sizeof(Term)) = wanted;
    self->slots[slot] = count_terms(self);
    return count_terms(self) - 1;
}

Status term_groups_add_terms(TermGroups *groups, uint32_t column, const Terms *terms)
{
    enum { STEP_TERMS = 256 };
    Status st = OK;
    uint32_t row = (uint32_t)(groups->row_ends.used / sizeof(size_t)) - 1;

    for (uint32_t first = 0; first < terms->count; first += STEP_TERMS) {
        uint32_t count = MIN(terms->count - first, (uint32_t)STEP_TERMS);

        TRY(ctx_charge(groups->worker->ctx, count));
        TRY(reserve_slots(groups, count));
        TRY(reserve(groups, &groups->terms, count * sizeof(Term)));
        TRY(reserve(groups, &groups->texts, (size_t)count * (TERM_BYTES_MAX + 1)));
        TRY(reserve(groups, &groups->entries, count * sizeof(Entry)));
        for (uint32_t i = first; i < first + count; i++) {
            ASSERT(terms->data[i].len <= TERM_BYTES_MAX);
            uint32_t number = find_term(groups, (uint8_t)(column + 1), terms->data[i]);
            Term *term = (Term *)groups->terms.data + number;

            if (term->last_row == row)
                continue;
            term->last_row = row;
            term->entries_count++;
            *(Entry *)take(&groups->entries, sizeof(Entry)) = (Entry){number, row};
        }
    }
done:
    return st;
}

Status term_groups_add_row(TermGroups *groups, Str row_key)
{
    Status st = OK;
    size_t bytes = groups->terms.used + groups->texts.used + groups->entries.used +
                   groups->row_keys.used + groups->row_ends.used;

    if (bytes > groups->bytes_max)
        TRY(term_groups_flush(groups));
    TRY(reserve(groups, &groups->row_keys, row_key.len));
    TRY(reserve(groups, &groups->row_ends, sizeof(size_t)));
    memcpy(take(&groups->row_keys, row_key.len), row_key.ptr, row_key.len);
    *(size_t *)take(&groups->row_ends, sizeof(size_t)) = groups->row_keys.used;
done:
    return st;
}

// --- blocks -------------------------------------------------------------------------------------

static inline Str row_key_at(const TermGroups *self, uint32_t row)
{
    const size_t *ends = self->row_ends.data;
    size_t start = row ? ends[row - 1] : 0;

    return str_make((const char *)self->row_keys.data + start, ends[row] - start);
}

/* Each term's entries_count becomes the end of its rows in `sorted_rows`. */
static Status sort_rows(TermGroups *self)
{
    const Entry *entries = self->entries.data;
    size_t count = self->entries.used / sizeof *entries;
    Term *terms = self->terms.data;
    Status st = reserve(self, &self->sorted_rows, count * sizeof(uint32_t));
    uint32_t *rows = self->sorted_rows.data;

    if (st != OK)
        return st;
    for (uint32_t i = 0, start = 0; i < count_terms(self); i++) {
        uint32_t own = terms[i].entries_count;

        terms[i].entries_count = start;
        start += own;
    }
    for (size_t i = 0; i < count; i++)
        rows[terms[entries[i].term].entries_count++] = entries[i].row;
    return OK;
}

static Vector bytea_vector(StrView *values)
{
    return (Vector){.type = sql_type(OID_BYTEA), .phys = PHYS_STRING, .values = values};
}

static Status sort_blocks(TermGroups *self)
{
    Status st = OK;
    Worker *worker = self->worker;
    StrView keys[BLOCKS_PER_BATCH];
    Vector columns[BLOCK_COLUMNS] = {
        [BLOCK_TERM] = bytea_vector(self->block_terms), [BLOCK_KEYS] = bytea_vector(keys)};
    Vector first_keys = bytea_vector(self->first_keys);
    const Vector *sorted_by[] = {&columns[BLOCK_TERM], &first_keys};

    if (self->blocks_count == 0)
        return OK;
    for (uint32_t i = 0; i < self->blocks_count; i++) {
        size_t start = i ? self->block_ends[i - 1] : 0;

        keys[i] = strview_make((char *)self->blocks.data + start, self->block_ends[i] - start);
    }
    TRY(ctx_check_cancel(worker->ctx));
    TRY(sorter_add(worker->ctx, self->sorter, &(Batch){self->blocks_count, BLOCK_COLUMNS, columns},
                   sorted_by));
    self->blocks_count = 0;
    self->blocks.used = 0;
    if (spill_is_possible(worker->query) &&
        sorter_bytes(self->sorter) + scope_data_bytes(self->scope) >
            spill_threshold(worker->query) &&
        sorter_bytes(self->sorter) > self->bytes_max)
        TRY(sorter_spill(worker, self->sorter));
done:
    return st;
}

/* As block_next_key reads it. REQUIRES: there is room. */
static inline void append_key(Buffer *block, Str before, Str key)
{
    size_t most = MIN(MIN(before.len, key.len), (size_t)UINT8_MAX), shared = 0;

    while (shared < most && before.ptr[shared] == key.ptr[shared])
        shared++;
    uint32_t length = (uint32_t)(key.len - shared);
    uint8_t *head = take(block, 2);

    head[0] = (uint8_t)shared;
    head[1] = (uint8_t)MIN(length, (uint32_t)UINT8_MAX);
    if (UNLIKELY(length >= UINT8_MAX))
        memcpy(take(block, sizeof length), &length, sizeof length);
    memcpy(take(block, length), key.ptr + shared, length);
}

/* One block of the term's rows from *at on. */
static Status make_block(TermGroups *self, const Term *term, uint32_t *at)
{
    Status st = OK;
    const uint32_t *rows = self->sorted_rows.data;
    size_t end = self->blocks.used + BLOCK_BYTES;
    Str first = row_key_at(self, rows[*at]), before = {0};

    for (; *at < term->entries_count && self->blocks.used < end; ++*at) {
        Str key = row_key_at(self, rows[*at]);

        TRY(reserve(self, &self->blocks, KEY_HEAD_BYTES + key.len));
        append_key(&self->blocks, before, key);
        before = key;
    }
    self->block_terms[self->blocks_count] =
        strview_make((const char *)self->texts.data + term->start, term->length);
    self->first_keys[self->blocks_count] = strview_make(first.ptr, first.len);
    self->block_ends[self->blocks_count++] = self->blocks.used;
    if (self->blocks_count == BLOCKS_PER_BATCH || self->blocks.used >= 4 * BLOCK_BYTES)
        TRY(sort_blocks(self));
done:
    return st;
}

Status term_groups_flush(TermGroups *groups)
{
    Status st = OK;
    const Term *terms = groups->terms.data;

    TRY(sort_rows(groups));
    for (uint32_t i = 0, at = 0; i < count_terms(groups); i++) {
        while (at < terms[i].entries_count)
            TRY(make_block(groups, &terms[i], &at));
    }
    TRY(sort_blocks(groups));
    groups->flushed_count += groups->entries.used / sizeof(Entry);
    if (groups->slots)
        memset(groups->slots, 0, groups->slots_count * sizeof *groups->slots);
    groups->terms.used = groups->texts.used = groups->entries.used = 0;
    groups->row_keys.used = groups->row_ends.used = 0;
done:
    return st;
}
