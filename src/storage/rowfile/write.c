// SPDX-License-Identifier: Apache-2.0
//
// Writes a row file from its column file, a few hundred rows at a time and past the cache. The
// first rows give the dictionary. Rows wait as entries until the next one would overflow their
// block. One thread a writer.
#include "storage/rowfile/row_file_int.h"

#include "base/array.h"
#include "base/bytes.h"
#include "storage/ros/entries.h"
#include "storage/row.h"

#define STEP_ROWS        512u
#define DICTIONARY_BYTES ((size_t)8 << 10)
#define SAMPLE_BYTES_MAX ((size_t)512 << 10)
#define KEY_BYTES_MAX    (BLOCK_BYTES_MAX / 4)
/* Longer rows are not even compressed, since they would hardly fit a block. */
#define ROW_BYTES_MAX    (8 * BLOCK_BYTES_MAX)
/* A block grows by a page rather than end with more than one in so many bytes unused. */
#define WASTE_SHARE      8
/* Compressing such rows would take most of the time of a build, and much of that of a lookup. */
#define LONG_ROW_BYTES   2048u
#define WRITE_BYTES      ((size_t)256 << 10)

/* A row of the open block. Its key and its bytes follow those of the one before in `entry_bytes`.
 */
typedef struct Entry {
    uint32_t key_bytes, row_bytes;
    bool is_packed;
} Entry;

typedef struct BlockPlace {
    uint32_t first_row, page;
    Str separator;
} BlockPlace;

typedef struct Writer {
    const RowFileWrite *spec;
    Scope *scope;
    Str dictionary;
    DictionaryPacker *packer; /* NULL before the first row, and for index entries */
    StrBuf packed;
    /* What is not yet in the file, and how much is. */
    StrBuf out;
    uint64_t written_bytes;
    /* The open block. */
    ARRAY(Entry) entries;
    StrBuf entry_bytes;
    size_t prefix_bytes;
    /* The row group. */
    Scope *group_scope;
    ARRAY(BlockPlace) blocks;
    uint32_t rows_count;
    StrBuf last_key;
    /* Of the groups before; the offsets count from the first directory. */
    StrBuf directories;
    DirectoryPlace *places;
} Writer;

static uint32_t next_page(const Writer *self)
{
    return (uint32_t)((self->written_bytes + self->out.len) / PAGE_BYTES);
}

static Status flush(Ctx *ctx, Writer *self)
{
    Status st = OK;

    if (self->written_bytes + self->out.len > self->spec->bytes_max)
        FAIL(ctx, E_DISK_FULL, "there is no room for another row file");
    TRY(file_write(ctx, self->spec->to, self->out.ptr, self->out.len, self->written_bytes));
    self->written_bytes += self->out.len;
    strbuf_clear(&self->out);
done:
    return st;
}

/* --- blocks --------------------------------------------------------------------------------- */

/* Of a block with so many rows, whose keys and rows have `bytes` together. */
static size_t block_bytes(size_t rows, size_t bytes, size_t prefix)
{
    return sizeof(BlockHeader) + rows * sizeof(BlockEntry) + bytes - (rows - 1) * prefix;
}

static void end_block(Writer *self)
{
    uint32_t count = self->entries.count, page = next_page(self);
    size_t prefix = self->prefix_bytes;
    size_t size = align_up(block_bytes(count, self->entry_bytes.len, prefix), PAGE_BYTES);
    char *block = memset(strbuf_reserve(&self->out, size), 0, size);
    const char *from = self->entry_bytes.ptr;
    size_t at = sizeof(BlockHeader) + count * sizeof(BlockEntry);

    ASSERT(count > 0 && size <= BLOCK_BYTES_MAX);
    memcpy(block + at, from, prefix);
    at += prefix;
    for (uint32_t i = 0; i < count; i++) {
        const Entry *entry = &self->entries.data[i];
        size_t bytes = entry->key_bytes + entry->row_bytes - prefix;
        BlockEntry stored = {.key_end = (uint16_t)(at + entry->key_bytes - prefix),
                             .row_end = (uint16_t)(at + bytes)};

        if (entry->is_packed)
            stored.key_end |= ENTRY_IS_PACKED;
        memcpy(block + sizeof(BlockHeader) + i * sizeof stored, &stored, sizeof stored);
        memcpy(block + at, from + prefix, bytes);
        at += bytes;
        from += prefix + bytes;
    }
    BlockHeader header = {.rows_count = (uint16_t)count, .prefix_bytes = (uint16_t)prefix};
    memcpy(block, &header, sizeof header);
    header.crc = block_checksum(self->spec->from, page, str_make(block, size));
    memcpy(block, &header, sizeof header);
    self->out.len += size;
    self->entries.count = 0;
    strbuf_clear(&self->entry_bytes);
}

/* Whether the open block takes one more entry of `bytes`, with which its keys share `prefix`. */
static bool has_room(const Writer *self, size_t bytes, size_t prefix)
{
    size_t before = block_bytes(self->entries.count, self->entry_bytes.len, self->prefix_bytes);
    size_t after = block_bytes(self->entries.count + 1, self->entry_bytes.len + bytes, prefix);
    size_t size = align_up(before, PAGE_BYTES);

    return after <= size || (size - before > size / WASTE_SHARE && after < BLOCK_BYTES_MAX);
}

static void begin_block(Writer *self, Str key)
{
    Str separator = str_make(key.ptr, 0);

    if (self->rows_count)
        separator.len = ros_keys_shared(strbuf_str(&self->last_key), key) + 1;
    ASSERT(separator.len <= key.len); /* the keys ascend */
    array_push(
        self->group_scope, &self->blocks,
        (BlockPlace){self->rows_count, next_page(self), str_copy(self->group_scope, separator)});
    self->prefix_bytes = key.len;
}

static Status add_row(Ctx *ctx, Writer *self, Str key, Str row)
{
    Status st = OK;

    if (key.len > KEY_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a key is too long for a row file");
    if (self->rows_count && str_compare(key, strbuf_str(&self->last_key)) <= 0)
        FAIL(ctx, E_DATA_CORRUPTED, "the keys of a column file do not ascend");
    strbuf_clear(&self->packed);
    bool is_packed = self->packer && row.len <= ROW_BYTES_MAX &&
                     dictionary_pack(self->packer, row, &self->packed);
    if (is_packed)
        row = strbuf_str(&self->packed);
    if (block_bytes(1, key.len + row.len, 0) >= BLOCK_BYTES_MAX) {
        row.len = 0;
        is_packed = false;
    }
    if (self->entries.count) {
        size_t prefix = ros_keys_shared(str_make(self->entry_bytes.ptr, self->prefix_bytes), key);

        if (has_room(self, key.len + row.len, prefix))
            self->prefix_bytes = prefix;
        else
            end_block(self);
    }
    if (self->entries.count == 0)
        begin_block(self, key);
    array_push(self->scope, &self->entries,
               (Entry){(uint32_t)key.len, (uint32_t)row.len, is_packed});
    strbuf_append_str(&self->entry_bytes, key);
    strbuf_append_str(&self->entry_bytes, row);
    strbuf_clear(&self->last_key);
    strbuf_append_str(&self->last_key, key);
    self->rows_count++;
    if (self->out.len >= WRITE_BYTES)
        TRY(flush(ctx, self));
done:
    return st;
}

/* --- row groups ----------------------------------------------------------------------------- */

static void add_directory(Writer *self, uint32_t group)
{
    StrBuf *out = &self->directories;
    Str prefix = self->spec->from->groups[group].first_key;
    BlockPlace *blocks = self->blocks.data;
    uint32_t count = self->blocks.count, end = 0;
    size_t start = out->len;

    prefix.len = ros_keys_shared(prefix, strbuf_str(&self->last_key));
    for (uint32_t i = 1; i < count; i++) {
        blocks[i].separator.ptr += prefix.len;
        blocks[i].separator.len -= prefix.len;
    }
    strbuf_append(out, &(DirectoryHeader){count, (uint32_t)prefix.len}, sizeof(DirectoryHeader));
    for (uint32_t i = 0; i < count; i++)
        bytes_put_u64(out, ros_key_head(blocks[i].separator, 0));
    for (uint32_t i = 0; i <= count; i++)
        bytes_put_u32(out, i < count ? blocks[i].first_row : self->rows_count);
    for (uint32_t i = 0; i <= count; i++)
        bytes_put_u32(out, i < count ? blocks[i].page : next_page(self));
    for (uint32_t i = 0; i < count; i++) {
        end += (uint32_t)blocks[i].separator.len;
        bytes_put_u32(out, end);
    }
    strbuf_append_str(out, prefix);
    for (uint32_t i = 0; i < count; i++)
        strbuf_append_str(out, blocks[i].separator);
    self->places[group] = (DirectoryPlace){.offset = start,
                                           .bytes = (uint32_t)(out->len - start),
                                           .crc = crc32c(0, out->ptr + start, out->len - start)};
}

static void make_dictionary(Writer *self, const StrBuf *rows, const size_t *ends, uint32_t count)
{
    size_t sizes[STEP_ROWS];
    uint32_t samples = 0;

    for (; samples < count && ends[samples] <= SAMPLE_BYTES_MAX; samples++)
        sizes[samples] = ends[samples] - (samples ? ends[samples - 1] : 0);
    self->dictionary = dictionary_make(self->scope, rows->ptr, sizes, samples, DICTIONARY_BYTES);
    self->packer = dictionary_packer_new(self->scope, self->dictionary,
                                         ends[count - 1] / count >= LONG_ROW_BYTES);
}

/* `columns` has the key, then those of the file's schema. */
static Status add_rows(Ctx *ctx, Writer *self, Vector *columns, uint32_t count, StrBuf *rows)
{
    Status st = OK;
    size_t ends[STEP_ROWS];

    strbuf_clear(rows);
    TRY(ros_rows_encode(ctx, self->spec->from, columns + 1, count, rows, ends));
    if (!self->packer)
        make_dictionary(self, rows, ends, count);
    for (uint32_t i = 0; i < count; i++) {
        size_t start = i ? ends[i - 1] : 0;

        TRY(add_row(ctx, self, strview_str(&vector_at(&columns[ROS_KEY_COLUMN], StrView, i)),
                    str_make(rows->ptr + start, ends[i] - start)));
    }
done:
    return st;
}

/* Their values are too short to be compressed. */
static Status add_entries(Ctx *ctx, Writer *self, const Vector *columns, uint32_t count)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++)
        TRY(add_row(ctx, self, strview_str(&vector_at(&columns[ROS_KEY_COLUMN], StrView, i)),
                    strview_str(&vector_at(&columns[1], StrView, i))));
done:
    return st;
}

static Status add_group(Ctx *ctx, Writer *self, uint32_t group)
{
    Status st = OK;
    RosFile *file = self->spec->from;
    Scope *scope = self->group_scope = scope_open(self->scope, "row group");
    uint32_t columns_count = file->schema.columns_count + 1;
    uint32_t rows_count = file->groups[group].rows_count;
    RosStream *streams = scope_new_array(scope, RosStream, columns_count);
    Vector *columns = scope_new_array(scope, Vector, columns_count);
    StrBuf rows;

    strbuf_init_in(&rows, scope);
    memset(&self->blocks, 0, sizeof self->blocks);
    self->rows_count = 0;
    for (uint32_t i = 0; i < columns_count; i++)
        streams[i] = (RosStream){.scope = scope, .file = file, .group = group, .column = i};
    while (self->rows_count < rows_count) {
        uint32_t count = MIN(rows_count - self->rows_count, STEP_ROWS);

        TRY(ctx_check_cancel(ctx));
        if (self->spec->pause.call)
            self->spec->pause.call(self->spec->pause.arg);
        if (self->spec->yields && atomic_load(&file->obsolete))
            FAIL(ctx, E_QUERY_CANCELED, "the column file has been replaced");
        for (uint32_t i = 0; i < columns_count; i++)
            TRY(ros_stream_read(ctx, &streams[i], self->rows_count, count, &columns[i]));
        TRY(schema_is_of_entries(&file->schema) ? add_entries(ctx, self, columns, count)
                                                : add_rows(ctx, self, columns, count, &rows));
    }
    end_block(self);
    add_directory(self, group);
done:
    scope_close(scope);
    return st;
}

/* --- the file ------------------------------------------------------------------------------- */

static void add_footer(Writer *self)
{
    const RosFile *file = self->spec->from;
    RowFileIdentity identity = row_file_identity(file);
    StrBuf *out = &self->out;

    for (uint32_t i = 0; i < file->groups_count; i++)
        self->places[i].offset += self->written_bytes + out->len;
    strbuf_append_str(out, strbuf_str(&self->directories));
    size_t start = out->len;
    strbuf_append(out, &identity, sizeof identity);
    strbuf_append(out, self->places, file->groups_count * sizeof *self->places);
    strbuf_append_str(out, self->dictionary);
    Trailer trailer = {(uint32_t)(out->len - start), crc32c(0, out->ptr + start, out->len - start)};
    strbuf_append(out, &trailer, sizeof trailer);
}

Status row_file_write(Ctx *ctx, Scope *scope, const RowFileWrite *spec, uint64_t *bytes)
{
    Status st = OK;
    Writer *self = scope_new(scope, Writer);

    self->spec = spec;
    self->scope = scope;
    self->places = scope_new_array(scope, DirectoryPlace, spec->from->groups_count);
    strbuf_init_in(&self->packed, scope);
    strbuf_init_in(&self->out, scope);
    strbuf_init_in(&self->entry_bytes, scope);
    strbuf_init_in(&self->last_key, scope);
    strbuf_init_in(&self->directories, scope);
    for (uint32_t group = 0; group < spec->from->groups_count; group++)
        TRY(add_group(ctx, self, group));
    add_footer(self);
    TRY(flush(ctx, self));
    TRY(file_sync(ctx, spec->to));
    *bytes = self->written_bytes;
done:
    return st;
}
