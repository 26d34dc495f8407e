// SPDX-License-Identifier: Apache-2.0
//
// Reads rows from a row file. Its footer and its directories live in the columnar cache, so a row
// costs one read of one block. A reader pins the footer first, which holds the open file, and keeps
// it pinned while it uses a directory (ROWFILE-2). Damage gives no answer instead of an error.
// Any thread.
#include "storage/rowfile/row_file_int.h"

#include "base/bytes.h"

/* How far from its estimated block a key is expected. */
#define GUESS_BLOCKS 8u

typedef struct Footer {
    File *file;
    const DirectoryPlace *places;
    const DictionaryUnpacker *unpacker;
} Footer;

typedef struct Directory {
    uint32_t blocks_count;
    const uint64_t *heads;
    const uint32_t *first_rows, *pages, *separator_ends;
    Str prefix;
    const char *separators;
} Directory;

typedef struct Reader {
    RosFile *file;
    uint32_t group;
    const Chunk *pins[2];
    const Footer *footer;
    const Directory *directory;
    /* The block that was read last. */
    uint32_t first_row, rows_count;
    Str prefix;
    alignas(8) char block[BLOCK_BYTES_MAX];
} Reader;

static Status damaged(Ctx *ctx, const File *file, const char *part)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "row file \"%s\" has a damaged %s", file->path, part);
}

static Status read_bytes(Ctx *ctx, const Reader *self, File *file, void *out, size_t bytes,
                         uint64_t offset)
{
    RosCounters *counters = &self->file->store->counters;

    atomic_fetch_add_explicit(&counters->row_file_reads, 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&counters->row_file_read_bytes, bytes, memory_order_relaxed);
    return file_read(ctx, file, out, bytes, offset);
}

/* --- what the cache keeps ------------------------------------------------------------------- */

static void close_file(void *file)
{
    file_close(file);
}

static Status load_footer(Ctx *ctx, void *arg, Scope *scope, Chunk *out)
{
    Status st = OK;
    const Reader *self = arg;
    RowFileIdentity identity = row_file_identity(self->file);
    size_t fixed_bytes = sizeof identity + identity.groups_count * sizeof(DirectoryPlace);
    Footer *footer = scope_new(scope, Footer);
    Trailer trailer;
    uint64_t end;
    void *bytes;

    TRY(file_open(ctx, self->file->store->files, row_file_path(scope, self->file),
                  FILE_READ | FILE_PARKED, &footer->file));
    scope_defer(scope, close_file, footer->file);
    TRY(file_size(ctx, footer->file, &end));
    end -= MIN(end, sizeof trailer);
    TRY(read_bytes(ctx, self, footer->file, &trailer, sizeof trailer, end));
    if (trailer.footer_bytes < fixed_bytes ||
        trailer.footer_bytes > MIN(end, fixed_bytes + BLOCK_BYTES_MAX))
        return damaged(ctx, footer->file, "trailer");
    TRY(scope_alloc_data(ctx, scope, trailer.footer_bytes, &bytes));
    TRY(read_bytes(ctx, self, footer->file, bytes, trailer.footer_bytes,
                   end - trailer.footer_bytes));
    if (crc32c(0, bytes, trailer.footer_bytes) != trailer.footer_crc ||
        memcmp(bytes, &identity, sizeof identity) != 0) /* ROWFILE-1 */
        return damaged(ctx, footer->file, "footer");
    footer->places = (const DirectoryPlace *)((const RowFileIdentity *)bytes + 1);
    Str dictionary =
        str_make((const char *)bytes + fixed_bytes, trailer.footer_bytes - fixed_bytes);
    TRY(dictionary_unpacker_new(ctx, scope, dictionary, &footer->unpacker));
    *out = (Chunk){.values = footer, .is_costly = self->file->row_file.is_remote};
done:
    return st;
}

static const void *take_array(ByteReader *in, size_t count, size_t item_bytes)
{
    return bytes_take(in, count * item_bytes).ptr;
}

/* False unless the blocks have all rows of the group, and every size is possible. */
static bool parse_directory(Str bytes, uint32_t rows_count, Directory *out)
{
    ByteReader in = {.rest = bytes};
    uint32_t count = out->blocks_count = bytes_take_u32(&in), prefix_bytes = bytes_take_u32(&in);

    out->heads = take_array(&in, count, sizeof *out->heads);
    out->first_rows = take_array(&in, (size_t)count + 1, sizeof *out->first_rows);
    out->pages = take_array(&in, (size_t)count + 1, sizeof *out->pages);
    out->separator_ends = take_array(&in, count, sizeof *out->separator_ends);
    out->prefix = bytes_take(&in, prefix_bytes);
    out->separators = in.rest.ptr;
    bool is_sound = !in.bad && count > 0 && out->first_rows[0] == 0 &&
                    out->first_rows[count] == rows_count &&
                    out->separator_ends[count - 1] == in.rest.len;
    for (uint32_t i = 0; is_sound && i < count; i++)
        is_sound = out->first_rows[i] < out->first_rows[i + 1] &&
                   out->pages[i + 1] - out->pages[i] - 1 < BLOCK_BYTES_MAX / PAGE_BYTES &&
                   (i == 0 || out->separator_ends[i - 1] <= out->separator_ends[i]);
    return is_sound;
}

static Status load_directory(Ctx *ctx, void *arg, Scope *scope, Chunk *out)
{
    Status st = OK;
    const Reader *self = arg;
    const DirectoryPlace *place = &self->footer->places[self->group];
    Directory *directory = scope_new(scope, Directory);
    void *bytes;

    TRY(scope_alloc_data(ctx, scope, place->bytes, &bytes));
    TRY(read_bytes(ctx, self, self->footer->file, bytes, place->bytes, place->offset));
    if (crc32c(0, bytes, place->bytes) != place->crc ||
        !parse_directory(str_make(bytes, place->bytes), self->file->groups[self->group].rows_count,
                         directory))
        return damaged(ctx, self->footer->file, "directory");
    *out = (Chunk){.values = directory, .is_costly = self->file->row_file.is_remote};
done:
    return st;
}

/* end_reading follows, also after an error. */
static Status begin_reading(Ctx *ctx, Reader *self, RosFile *file, uint32_t group)
{
    Status st = OK;
    RowFile *row_file = &file->row_file;
    ColumnCache *cache = file->store->cache;

    memset(self, 0, offsetof(Reader, block));
    self->file = file;
    self->group = group;
    if (!atomic_load_explicit(&row_file->was_read, memory_order_relaxed))
        atomic_store_explicit(&row_file->was_read, true, memory_order_relaxed);
    TRY(column_cache_pin(ctx, cache, &row_file->footer, load_footer, self, &self->pins[0]));
    self->footer = self->pins[0]->values;
    TRY(column_cache_pin(ctx, cache, &row_file->directories[group], load_directory, self,
                         &self->pins[1]));
    self->directory = self->pins[1]->values;
done:
    return st;
}

/* Passes on an error that is not the file's fault. */
static Status end_reading(Ctx *ctx, Reader *self, Status st)
{
    for (size_t i = ARRAY_COUNT(self->pins); i-- > 0;) {
        if (self->pins[i])
            column_cache_unpin(self->pins[i]);
    }
    if (st != E_DATA_CORRUPTED && st != E_UNDEFINED_FILE && st != E_IO)
        return st;
    if (st == E_IO && row_file_lacks_local_copy(self->file)) /* the object store has failed */
        return st;
    row_file_note_damage(ctx, self->file);
    error_clear(ctx);
    return OK;
}

/* --- blocks --------------------------------------------------------------------------------- */

static Status read_block(Ctx *ctx, Reader *self, uint32_t number)
{
    Status st = OK;
    const Directory *directory = self->directory;
    uint32_t page = directory->pages[number];
    size_t bytes = (size_t)(directory->pages[number + 1] - page) * PAGE_BYTES;
    BlockHeader header;

    TRY(read_bytes(ctx, self, self->footer->file, self->block, bytes, (uint64_t)page * PAGE_BYTES));
    memcpy(&header, self->block, sizeof header);
    self->first_row = directory->first_rows[number];
    self->rows_count = directory->first_rows[number + 1] - self->first_row;
    size_t prefix_at = sizeof header + (size_t)header.rows_count * sizeof(BlockEntry);
    if (header.crc != block_checksum(self->file, page, str_make(self->block, bytes)) ||
        header.rows_count != self->rows_count || prefix_at + header.prefix_bytes > bytes)
        return damaged(ctx, self->footer->file, "block");
    self->prefix = str_make(self->block + prefix_at, header.prefix_bytes);
done:
    return st;
}

static BlockEntry entry_at(const Reader *self, uint32_t at)
{
    BlockEntry entry;

    memcpy(&entry, self->block + sizeof(BlockHeader) + at * sizeof entry, sizeof entry);
    return entry;
}

/* It lies within the buffer whatever the offsets are. */
static Str slice(const Reader *self, size_t begin, size_t end)
{
    end = MIN(end, sizeof self->block);
    begin = MIN(begin, end);
    return str_make(self->block + begin, end - begin);
}

/* Without the block's prefix. */
static Str key_at(const Reader *self, uint32_t at)
{
    size_t begin = at ? entry_at(self, at - 1).row_end
                      : (size_t)(self->prefix.ptr - self->block) + self->prefix.len;

    return slice(self, begin, entry_at(self, at).key_end & ~ENTRY_IS_PACKED);
}

/* out->len is 0 if the row was too large for a block. */
static Status take_row(Ctx *ctx, Scope *scope, const Reader *self, uint32_t at, Str *out)
{
    BlockEntry entry = entry_at(self, at);
    Str bytes = slice(self, entry.key_end & ~ENTRY_IS_PACKED, entry.row_end);

    if (entry.key_end & ENTRY_IS_PACKED)
        return dictionary_unpack(ctx, scope, self->footer->unpacker, bytes, out);
    *out = str_copy(scope, bytes);
    return OK;
}

/* --- by key --------------------------------------------------------------------------------- */

/* 0 if the key begins with the prefix, which is then cut off; else how the two compare. */
static int cut_prefix(Str *key, Str prefix)
{
    int order = str_compare(str_make(key->ptr, MIN(key->len, prefix.len)), prefix);

    if (order == 0 && prefix.len)
        *key = str_make(key->ptr + prefix.len, key->len - prefix.len);
    return order;
}

/* Evenly spread keys, such as serial numbers, lie near where their head suggests. Then the search
   begins with those few blocks, which spares it most of its cache misses. */
static void guess_blocks(const Directory *directory, uint64_t head, uint32_t *low, uint32_t *high)
{
    const uint64_t *heads = directory->heads;
    uint32_t last = directory->blocks_count - 1;

    if (last <= 2 * GUESS_BLOCKS || head <= heads[1] || head >= heads[last])
        return;
    double share = (double)(head - heads[1]) / (double)(heads[last] - heads[1]);
    uint32_t guess = 1 + (uint32_t)(share * (last - 1));
    uint32_t before = guess - MIN(guess, GUESS_BLOCKS), behind = MIN(guess + GUESS_BLOCKS, last);

    __builtin_prefetch(&directory->first_rows[guess]);
    __builtin_prefetch(&directory->pages[guess]);
    if (heads[before] < head)
        *low = before;
    if (heads[behind] > head)
        *high = behind;
}

/* The last block whose separator is not above the key. */
static uint32_t block_of_key(const Directory *directory, Str key)
{
    uint32_t low = 0, high = directory->blocks_count;
    int order = cut_prefix(&key, directory->prefix);

    if (order != 0)
        return order < 0 ? 0 : high - 1;
    uint64_t head = ros_key_head(key, 0);
    guess_blocks(directory, head, &low, &high);
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        bool is_above = directory->heads[middle] > head;

        if (directory->heads[middle] == head) {
            const uint32_t *ends = &directory->separator_ends[middle - 1];
            Str separator = str_make(directory->separators + ends[0], ends[1] - ends[0]);

            is_above = str_compare(separator, key) > 0;
        }
        if (is_above)
            high = middle;
        else
            low = middle;
    }
    return low;
}

/* The first row of the block whose key is not below `key`. */
static uint32_t find_in_block(const Reader *self, Str key, bool *is_exact)
{
    uint32_t low = 0, high = self->rows_count;
    int order = cut_prefix(&key, self->prefix);

    *is_exact = false;
    if (order != 0)
        return order < 0 ? 0 : high;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        order = str_compare(key_at(self, middle), key);
        *is_exact = order == 0;
        if (*is_exact)
            return middle;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

Status row_file_find(Ctx *ctx, Scope *scope, RosFile *file, uint32_t group, Str key, RowFound *out)
{
    Status st = OK;
    Reader self;

    *out = (RowFound){0};
    if (!row_file_exists(file))
        return OK;
    TRY(begin_reading(ctx, &self, file, group));
    TRY(read_block(ctx, &self, block_of_key(self.directory, key)));
    uint32_t at = find_in_block(&self, key, &out->is_exact);
    bool wants_row = scope && out->is_exact;
    out->row = self.first_row + at;
    if (wants_row)
        TRY(take_row(ctx, scope, &self, at, &out->bytes));
    out->is_answered = !wants_row || out->bytes.len > 0;
done:
    return end_reading(ctx, &self, st);
}

Status row_file_find_range(Ctx *ctx, RosFile *file, const KeyRange *range, uint32_t rows[2],
                           bool *is_answered)
{
    Status st = OK;
    Str ends[] = {range->low, range->high};
    uint32_t block = UINT32_MAX;
    Reader self;
    bool is_exact;

    *is_answered = false;
    if (!row_file_exists(file) || !range->has_high)
        return OK;
    uint32_t group = ros_file_group_of_key(file, range->low);
    if (group == UINT32_MAX || group != ros_file_group_of_key(file, range->high) ||
        ros_file_is_cached(file, group, ROS_KEY_COLUMN) || atomic_load(&file->dense[group].known))
        return OK;
    TRY(begin_reading(ctx, &self, file, group));
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        uint32_t before = block;

        block = block_of_key(self.directory, ends[i]);
        if (block != before)
            TRY(read_block(ctx, &self, block));
        rows[i] = file->groups[group].first_row + self.first_row +
                  find_in_block(&self, ends[i], &is_exact);
    }
    *is_answered = true;
done:
    return end_reading(ctx, &self, st);
}

/* --- by row number -------------------------------------------------------------------------- */

static uint32_t block_of_row(const Directory *directory, uint32_t row)
{
    uint32_t low = 0, high = directory->blocks_count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;

        if (directory->first_rows[middle] > row)
            high = middle;
        else
            low = middle;
    }
    return low;
}

static Str take_key(Scope *scope, const Reader *self, uint32_t at)
{
    Str rest = key_at(self, at);
    char *bytes = scope_alloc(scope, self->prefix.len + rest.len);

    memcpy(bytes, self->prefix.ptr, self->prefix.len);
    memcpy(bytes + self->prefix.len, rest.ptr, rest.len);
    return str_make(bytes, self->prefix.len + rest.len);
}

Status row_file_read(Ctx *ctx, Scope *scope, const FileRows *from, Str *keys, Str *rows,
                     bool *is_answered)
{
    Status st = OK;
    Reader self;

    *is_answered = false;
    if (!row_file_exists(from->file))
        return OK;
    TRY(begin_reading(ctx, &self, from->file, from->group));
    for (uint32_t i = 0; i < from->count; i++) {
        uint32_t row = from->rows[i];

        ASSERT(row < from->file->groups[from->group].rows_count);
        if (row - self.first_row >= self.rows_count)
            TRY(read_block(ctx, &self, block_of_row(self.directory, row)));
        TRY(take_row(ctx, scope, &self, row - self.first_row, &rows[i]));
        if (rows[i].len == 0)
            goto done;
        if (keys)
            keys[i] = take_key(scope, &self, row - self.first_row);
    }
    *is_answered = true;
done:
    return end_reading(ctx, &self, st);
}
