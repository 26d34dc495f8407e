// SPDX-License-Identifier: Apache-2.0
//
// Files stand in a list, the latest first; the last ones go when there are too many. What a file
// has in the cache goes with its last reference.
#include "storage/outside.h"

#include "base/map.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/thread.h"

/* Of all files; sixteen bytes each. */
#define SLOTS_MAX     (1u << 20)
/* A chunk that may take more than one in so many bytes of the cache is not kept. */
#define CHUNK_SHARE   8
/* File systems tell times in steps: a file that changed twice within one looks as if it had not. */
#define STAMP_STEP_NS INT64_C(2000000000)

struct OutsideFile {
    _Atomic uint32_t references;
    OutsideFiles *files;
    Scope *scope; /* of the file and all below */
    struct OutsideFile *next, *prev;
    Str path;
    FileStamp stamp;
    uint32_t columns_count;
    uint32_t slots_count;
    CacheSlot *slots; /* by group, then by column */
};

struct OutsideFiles {
    ColumnCache *cache;
    Mutex mutex;
    Scope *scope; /* of the map */
    StrMap *by_path;
    OutsideFile list; /* its ends */
    uint32_t slots_count;
};

OutsideFiles *outside_files_new(ColumnCache *cache)
{
    OutsideFiles *files = mem_alloc_zero(sizeof *files);

    files->cache = cache;
    mutex_init(&files->mutex);
    files->scope = scope_open(NULL, "outside files");
    files->by_path = strmap_new(files->scope);
    files->list.next = files->list.prev = &files->list;
    return files;
}

void outside_file_unref(OutsideFile *file)
{
    if (!file || atomic_fetch_sub_explicit(&file->references, 1, memory_order_acq_rel) != 1)
        return;
    column_cache_forget(file->files->cache, file->slots, file->slots_count);
    scope_close(file->scope);
}

static OutsideFile *ref(OutsideFile *file)
{
    atomic_fetch_add_explicit(&file->references, 1, memory_order_relaxed);
    return file;
}

static void unlink_file(OutsideFile *file)
{
    file->next->prev = file->prev;
    file->prev->next = file->next;
}

static void link_first(OutsideFiles *files, OutsideFile *file)
{
    file->prev = &files->list;
    file->next = files->list.next;
    file->next->prev = file->prev->next = file;
}

/* REQUIRES(mutex). */
static void drop_locked(OutsideFiles *files, OutsideFile *file)
{
    strmap_remove(files->by_path, file->path);
    unlink_file(file);
    files->slots_count -= file->slots_count;
    outside_file_unref(file);
}

void outside_files_free(OutsideFiles *files)
{
    if (!files)
        return;
    while (files->list.next != &files->list)
        drop_locked(files, files->list.next);
    mutex_free(&files->mutex);
    scope_close(files->scope);
    mem_free(files);
}

static OutsideFile *make_file(OutsideFiles *files, const File *from, const FileStamp *stamp,
                              const ParquetInfo *info)
{
    Scope *scope = scope_open(NULL, "outside file");
    OutsideFile *file = scope_new(scope, OutsideFile);
    uint32_t slots = info->groups_count * info->columns_count;

    atomic_init(&file->references, 1);
    file->files = files;
    file->scope = scope;
    file->path = str_copy(scope, str_from(from->path));
    file->stamp = *stamp;
    file->columns_count = info->columns_count;
    file->slots_count = slots;
    file->slots = scope_new_array(scope, CacheSlot, slots);
    return file;
}

static bool is_same(const FileStamp *a, const FileStamp *b)
{
    return a->device == b->device && a->inode == b->inode && a->bytes == b->bytes &&
           a->modified_ns == b->modified_ns && a->changed_ns == b->changed_ns;
}

OutsideFile *outside_files_get(OutsideFiles *files, File *from, const ParquetInfo *info)
{
    uint64_t slots = (uint64_t)info->groups_count * info->columns_count;
    FileStamp stamp;

    if (slots == 0 || slots > SLOTS_MAX || !file_stamp(from, &stamp) ||
        stamp.changed_ns > clock_wall_us() * 1000 - STAMP_STEP_NS)
        return NULL;
    mutex_lock(&files->mutex);
    OutsideFile *file = strmap_get(files->by_path, str_from(from->path));
    if (file && !is_same(&file->stamp, &stamp)) {
        drop_locked(files, file);
        file = NULL;
    }
    if (file) {
        unlink_file(file);
    } else {
        while (files->slots_count + slots > SLOTS_MAX)
            drop_locked(files, files->list.prev);
        file = make_file(files, from, &stamp, info);
        strmap_put(files->by_path, file->path, file);
        files->slots_count += file->slots_count;
    }
    link_first(files, file);
    ref(file);
    mutex_unlock(&files->mutex);
    return file;
}

/* --- columns -------------------------------------------------------------------------------- */

const Chunk *outside_file_peek(OutsideFile *file, uint32_t group, uint32_t column)
{
    return column_cache_peek(file->files->cache,
                             &file->slots[group * file->columns_count + column]);
}

typedef struct Load {
    const OutsideFile *file;
    const ParquetFile *parquet;
    File *from;
    ParquetRange range;
} Load;

static Status load_chunk(Ctx *ctx, void *arg, Scope *scope, Chunk *out)
{
    Status st = OK;
    const Load *load = arg;
    Scope *own = scope_open(NULL, "column chunk");
    FileStamp stamp;
    Vector v;

    TRY(parquet_read(ctx, own, load->parquet, &load->range, &v));
    TRY(chunk_make(ctx, scope, &v, load->range.rows_count, out));
    if (!file_stamp(load->from, &stamp) || !is_same(&stamp, &load->file->stamp))
        FAIL(ctx, E_OBJECT_IN_USE, "file \"%s\" was changed while it was being read",
             load->from->path);
done:
    scope_close(own);
    return st;
}

const Chunk *outside_file_pin(Ctx *ctx, OutsideFile *file, const ParquetFile *parquet, File *from,
                              uint32_t group, uint32_t column)
{
    uint32_t at = group * file->columns_count + column;
    ColumnCache *cache = file->files->cache;
    Load load = {file, parquet, from, {.group = group, .column = column}};
    const Chunk *chunk;

    load.range.rows_count = parquet_info(parquet)->groups[group].rows_count;
    CacheUse use = {.weight = CACHE_WEIGHT_WHOLE,
                    .weight_min = 2 * CACHE_WEIGHT_WHOLE,
                    .bytes = 2 * parquet_chunk_bytes(parquet, group, column)};
    if (use.bytes > column_cache_room(cache) / CHUNK_SHARE ||
        column_cache_ask(cache, &file->slots[at], use) != CACHE_ADMITS)
        return NULL;
    if (column_cache_pin(ctx, cache, &file->slots[at], load_chunk, &load, &chunk) != OK) {
        /* What is wrong with the file comes out when the caller reads it. */
        error_clear(ctx);
        return NULL;
    }
    return chunk;
}
