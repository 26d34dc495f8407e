// SPDX-License-Identifier: Apache-2.0
//
// The files of graphs. Each lies beside its column file, is named after it and its spec, and goes
// with it (ANN-1). No manifest lists them: a complete file appears by a rename, and is found by its
// name when the storage opens. Opened graphs live in the columnar cache. See ann_int.h.
#include "storage/ann/ann_int.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/incident.h"
#include "types/contrib/embedding.h"

#include <stdlib.h>

#define BUILDER_POLL_NS INT64_C(5000000)
#define M_MAX           100
#define BREADTH_MAX     1000

typedef enum AnnState {
    ANN_ABSENT,
    ANN_BUILDING,
    ANN_STORED,
    ANN_DROPPED, /* the last pin removes the file */
} AnnState;

/* Lives as long as its column file, whose ann_mutex guards `next`, `state` and `pins`. */
typedef struct AnnFile {
    struct AnnFile *next;
    RosFile *owner;
    AnnSpec spec;
    char *path;
    AnnState state;
    uint32_t pins; /* of those who read the file by its name */
    CacheSlot slot;
    GroupNews newer;
} AnnFile;

bool ann_spec_is_valid(const AnnSpec *spec)
{
    return spec->metric < NEAREST_METRICS && spec->dimensions >= 1 &&
           spec->dimensions <= EMBEDDING_DIMENSIONS_MAX && spec->m >= 2 && spec->m <= M_MAX &&
           spec->ef_construction >= 1 && spec->ef_construction <= BREADTH_MAX;
}

static char *path_of(const RosFile *owner, const AnnSpec *spec)
{
    return mem_printf("%s/%08x-%012llx-%x-%x-%x-%x-%x.hnsw", owner->store->dir, owner->relation,
                      (unsigned long long)owner->id, spec->column_id, spec->metric,
                      spec->dimensions, spec->m, spec->ef_construction);
}

static AnnFile *find_locked(const RosFile *owner, const AnnSpec *spec)
{
    AnnFile *self = owner->ann_files;

    while (self && memcmp(&self->spec, spec, sizeof *spec) != 0)
        self = self->next;
    return self;
}

static AnnFile *add_locked(RosFile *owner, const AnnSpec *spec)
{
    AnnFile *self = mem_alloc(sizeof *self);

    *self = (AnnFile){
        .next = owner->ann_files, .owner = owner, .spec = *spec, .path = path_of(owner, spec)};
    owner->ann_files = self;
    return self;
}

// --- removal ------------------------------------------------------------------------------------

static void remove_file(AnnFile *self)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (files_unlink(&ctx, self->owner->store->files, self->path) != OK)
        error_clear(&ctx); /* swept or adopted at the next opening */
    ctx_free(&ctx);
    self->state = ANN_ABSENT;
}

static void remove_if_due_locked(AnnFile *self)
{
    if (self->state == ANN_DROPPED && self->pins == 0)
        remove_file(self);
}

static void unpin_file(void *arg)
{
    AnnFile *self = arg;

    mutex_lock(&self->owner->ann_mutex);
    self->pins--;
    remove_if_due_locked(self);
    mutex_unlock(&self->owner->ann_mutex);
}

void ann_file_drop(RosFile *file, const AnnSpec *spec)
{
    mutex_lock(&file->ann_mutex);
    AnnFile *self = find_locked(file, spec);
    if (self && self->state == ANN_STORED) {
        self->state = ANN_DROPPED;
        remove_if_due_locked(self);
    }
    mutex_unlock(&file->ann_mutex);
    if (!self)
        return;
    (void)column_cache_drop(file->store->cache, &self->slot); /* what is in use is evicted later */
    for (size_t i = 0; i < ARRAY_COUNT(self->newer.slots); i++)
        (void)column_cache_drop(file->store->cache, &self->newer.slots[i]);
}

void ann_files_close(RosFile *file)
{
    while (file->ann_files) {
        AnnFile *self = file->ann_files;

        file->ann_files = self->next;
        column_cache_forget(file->store->cache, &self->slot, 1);
        column_cache_forget(file->store->cache, self->newer.slots, ARRAY_COUNT(self->newer.slots));
        if (self->state == ANN_STORED && atomic_load(&file->obsolete)) /* ANN-1 */
            remove_file(self);
        mem_free(self->path);
        mem_free(self);
    }
}

// --- building -----------------------------------------------------------------------------------

bool ann_file_is_possible(const RosFile *file, const AnnSpec *spec)
{
    uint32_t column = ros_file_column(file, spec->column_id);

    return column != UINT32_MAX && type_is_embedding(file->schema.columns[column - 1].type.oid) &&
           ann_graph_bytes(file, spec) <= column_cache_room(file->store->cache);
}

bool ann_file_is_missing(RosFile *file, const AnnSpec *spec)
{
    mutex_lock(&file->ann_mutex);
    const AnnFile *self = find_locked(file, spec);
    bool exists = self && (self->state == ANN_STORED || self->state == ANN_BUILDING);
    mutex_unlock(&file->ann_mutex);
    return !exists && ann_file_is_possible(file, spec);
}

/* *out is NULL if the graph is stored already. */
static Status claim(Ctx *ctx, RosFile *file, const AnnSpec *spec, AnnFile **out)
{
    Status st = OK;

    for (;;) {
        mutex_lock(&file->ann_mutex);
        AnnFile *self = find_locked(file, spec);
        if (!self)
            self = add_locked(file, spec);
        AnnState before = self->state;
        if (before == ANN_ABSENT)
            self->state = ANN_BUILDING;
        else if (before == ANN_DROPPED)
            self->state = ANN_STORED;
        mutex_unlock(&file->ann_mutex);
        *out = before == ANN_ABSENT ? self : NULL;
        if (before != ANN_BUILDING)
            break;
        TRY(ctx_check_cancel(ctx));
        TRY(host_sleep_until(ctx, clock_mono_ns() + BUILDER_POLL_NS));
    }
done:
    return st;
}

Status ann_file_build(Ctx *ctx, const AnnBuild *build)
{
    Status st = OK;
    RosFile *file = build->file;
    Scope *scope = scope_open(NULL, "vector index");
    AnnFile *self = NULL;
    Str image;

    scope_set_pool(scope, build->pool);
    if (ann_file_is_possible(file, &build->spec))
        TRY(claim(ctx, file, &build->spec, &self));
    if (!self)
        goto done;
    TRY(ann_image_build(ctx, scope, build, &image));
    TRY(files_replace(ctx, file->store->files, self->path, image));
done:
    if (self && st != OK) { /* no copy of the vectors may outlast an erasure */
        Files *files = file->store->files;
        (void)files->ops->unlink(files, scope_printf(scope, "%s.new", self->path));
        (void)files->ops->unlink(files, self->path);
    }
    if (self) {
        mutex_lock(&file->ann_mutex);
        self->state = st == OK ? ANN_STORED : ANN_ABSENT;
        mutex_unlock(&file->ann_mutex);
    }
    scope_close(scope);
    return st;
}

// --- reading ------------------------------------------------------------------------------------

bool ann_file_adopt(Scope *scope, const RosStore *store, const char *name, const StrMap *named)
{
    uint64_t numbers[7] = {0};
    char *at = (char *)name;

    for (size_t i = 0; i < ARRAY_COUNT(numbers) && *at; i++)
        numbers[i] = strtoull(at + (i > 0), &at, 16);
    AnnSpec spec = {(uint32_t)numbers[2], (uint32_t)numbers[3], (uint32_t)numbers[4],
                    (uint32_t)numbers[5], (uint32_t)numbers[6]};
    RosFile *file = strmap_get(
        named, str_from(ros_file_path(scope, store, (RelationId)numbers[0], numbers[1])));
    if (!file || !ann_spec_is_valid(&spec))
        return false;
    char *path = path_of(file, &spec);
    bool is_graph = strcmp(path + strlen(store->dir) + 1, name) == 0;
    mem_free(path);
    if (is_graph) /* no other thread exists yet */
        add_locked(file, &spec)->state = ANN_STORED;
    return is_graph;
}

AnnPaths ann_files_pin(Scope *scope, RosFile *file)
{
    AnnPaths paths = {0};

    mutex_lock(&file->ann_mutex);
    for (AnnFile *self = file->ann_files; self; self = self->next) {
        if (self->state != ANN_STORED)
            continue;
        self->pins++;
        scope_defer(scope, unpin_file, self);
        array_push(scope, &paths, self->path);
    }
    mutex_unlock(&file->ann_mutex);
    return paths;
}

/* What the cache holds is a chunk that is no column. */
static Status load_graph(Ctx *ctx, void *arg, Scope *scope, Chunk *out)
{
    Status st = OK;
    AnnFile *self = arg;
    AnnGraph *graph;
    File *file = NULL;
    uint64_t bytes;
    char *image;

    TRY(file_open(ctx, self->owner->store->files, self->path, FILE_READ, &file));
    TRY(file_size(ctx, file, &bytes));
    TRY(codes_alloc(ctx, scope, bytes, &image));
    TRY(file_read(ctx, file, image, bytes, 0));
    TRY(ann_image_open(ctx, scope, self->owner, &self->spec, str_make(image, bytes), &graph));
    graph->newer = &self->newer;
    *out = (Chunk){.values = graph};
done:
    file_close(file);
    return st;
}

static void unpin_chunk(void *chunk)
{
    column_cache_unpin(chunk);
}

Status ann_file_open(Ctx *ctx, Scope *scope, RosFile *file, const AnnSpec *spec, bool may_read,
                     AnnGraph **out)
{
    Status st = OK;

    *out = NULL;
    mutex_lock(&file->ann_mutex);
    AnnFile *self = find_locked(file, spec);
    bool is_stored = self && self->state == ANN_STORED;
    if (is_stored)
        self->pins++;
    mutex_unlock(&file->ann_mutex);
    if (!is_stored)
        return OK;
    const Chunk *chunk = column_cache_peek(file->store->cache, &self->slot);
    if (!chunk && ann_file_is_possible(file, spec))
        st = may_read
                 ? column_cache_pin(ctx, file->store->cache, &self->slot, load_graph, self, &chunk)
                 : STATUS_TO_POOL;
    if (st == E_DATA_CORRUPTED || st == E_UNDEFINED_FILE) { /* it is built again */
        incident_note(INCIDENT_DAMAGED_FILE, self->path, ctx->error.message);
        error_clear(ctx);
        ann_file_drop(file, spec);
        st = OK;
    }
    unpin_file(self);
    if (chunk) {
        scope_defer(scope, unpin_chunk, (void *)chunk);
        *out = (AnnGraph *)chunk->values;
    }
    return st;
}
