// SPDX-License-Identifier: Apache-2.0
//
// Builds the graphs of whole relations: for a statement, or on a background thread when searches
// miss them or a replica prepares for searches. It needs no catalog, so it works alike on leaders,
// replicas and shards. Newer rows are moved into files once scanning them has cost as much as new
// graphs would. See ann_int.h.
#include "storage/ann/ann_int.h"

#include "base/memory.h"
#include "os/clock.h"
#include "storage/storage_core.h"

/* Adding a row to a graph takes as long as scanning so many. */
#define BUILD_COST_ROWS     400
#define NEWER_ROWS_MIN      256
/* So many newer rows are moved at once, if the files have no more than that. */
#define NEWER_ROWS_MANY     8192
/* After a move, which an old snapshot may have prevented; and after a failure. */
#define MOVE_REST_NS        INT64_C(2000000000)
#define FAILURE_REST_NS     INT64_C(30000000000)
/* Builds that no search has asked for wait so many times as long as the last one took. */
#define PREPARE_REST_FACTOR 4

typedef struct Request {
    struct Request *next;
    RelationId relation;
    AnnSpec spec;
    uint64_t scanned_rows;     /* newer ones, by all searches since the last move */
    uint64_t rows, moved_rows; /* of the relation: when last noted, and at the last move */
    bool wants_move, wants_graphs;
    int64_t next_move_ns, next_build_ns, next_prepare_ns;
} Request;

struct AnnIndexer {
    Storage *storage;
    Mutex mutex;
    Condition changed;
    Request *requests;
    RosFile *building; /* the thread has a reference */
    Thread thread;
    _Atomic bool stopping;
};

/* A reference on the file of the relation's next segment that has one; NULL after the last. No
   manifest is held during a build, since that would keep replaced files on disk. */
static RosFile *next_file(Storage *storage, RelationId relation, uint32_t *segment)
{
    Manifest *manifest = storage_manifest(storage);
    const RosTable *table = manifest_table(manifest, relation);
    RosFile *file = NULL;

    while (!file && table && *segment < table->segments_count)
        file = table->segments[(*segment)++].file;
    if (file)
        ros_file_ref(file);
    manifest_unref(manifest);
    return file;
}

Status ann_build(Ctx *ctx, Storage *storage, RelationId relation, const AnnSpec *spec,
                 uint32_t threads)
{
    Status st = OK;
    AnnBuild build = {.spec = *spec, .pool = storage_pool(storage), .threads = threads};
    StorageView *view = storage_view_pin(storage); /* an erasure waits for it */

    for (uint32_t at = 0; st == OK && !storage->options.read_only &&
                          (build.file = next_file(storage, relation, &at));) {
        st = ann_file_build(ctx, &build);
        ros_file_unref(build.file);
    }
    storage_view_unpin(view);
    return st;
}

static Request *find_locked(const AnnIndexer *self, RelationId relation, const AnnSpec *spec)
{
    Request *request = self->requests;

    while (request &&
           (request->relation != relation || memcmp(&request->spec, spec, sizeof *spec) != 0))
        request = request->next;
    return request;
}

void ann_drop(Storage *storage, RelationId relation, const AnnSpec *spec)
{
    AnnIndexer *self = storage->indexer;
    RosFile *file;

    mutex_lock(&self->mutex);
    Request *request = find_locked(self, relation, spec);
    if (request)
        request->wants_move = request->wants_graphs = false;
    mutex_unlock(&self->mutex);
    for (uint32_t at = 0; (file = next_file(storage, relation, &at)); ros_file_unref(file))
        ann_file_drop(file, spec);
}

// --- the thread ---------------------------------------------------------------------------------

/* Passes the thread's reference from the file before to the next. */
static RosFile *advance(AnnIndexer *self, RelationId relation, uint32_t *segment)
{
    mutex_lock(&self->mutex);
    ros_file_unref(self->building);
    RosFile *file = self->building = next_file(self->storage, relation, segment);
    mutex_unlock(&self->mutex);
    return file;
}

/* False after a failure, which leaves searches exact. */
static bool serve(AnnIndexer *self, const Request *request)
{
    AnnBuild build = {
        .spec = request->spec, .pool = storage_pool(self->storage), .threads = 1, .yields = true};
    Status st = OK;
    Ctx ctx;

    ctx_init(&ctx);
    ctx.cancel = &self->stopping;
    if (request->wants_move)
        st = storage_settle(&ctx, self->storage, request->relation);
    for (uint32_t at = 0; (build.file = advance(self, request->relation, &at));) {
        if (st == OK)
            st = ann_file_build(&ctx, &build);
    }
    ctx_free(&ctx);
    return st == OK || st == E_QUERY_CANCELED;
}

/* The request goes to the end of the list, so that one relation cannot keep the others waiting. */
static Request *take_due_locked(AnnIndexer *self)
{
    Request **link = &self->requests;

    while (*link && !(*link)->wants_graphs)
        link = &(*link)->next;
    Request *due = *link;
    if (!due)
        return NULL;
    *link = due->next;
    while (*link)
        link = &(*link)->next;
    due->next = NULL;
    *link = due;
    return due;
}

static void indexer_main(void *arg)
{
    AnnIndexer *self = arg;

    mutex_lock(&self->mutex);
    while (!self->stopping) {
        Request *request = take_due_locked(self);
        if (!request) {
            condition_wait(&self->changed, &self->mutex);
            continue;
        }
        Request taken = *request;
        mutex_unlock(&self->mutex);
        int64_t start_ns = clock_mono_ns();
        bool is_served = serve(self, &taken);
        int64_t end_ns = clock_mono_ns();
        mutex_lock(&self->mutex);
        request->next_prepare_ns = end_ns + PREPARE_REST_FACTOR * (end_ns - start_ns);
        request->wants_move = request->wants_graphs = false;
        if (taken.wants_move) {
            request->scanned_rows = 0;
            request->moved_rows = taken.rows;
            request->next_move_ns = end_ns + MOVE_REST_NS;
        }
        if (!is_served)
            request->next_build_ns = end_ns + FAILURE_REST_NS;
    }
    mutex_unlock(&self->mutex);
}

static void wake_locked(AnnIndexer *self)
{
    Ctx ctx;

    condition_signal(&self->changed);
    if (self->thread.started || self->stopping)
        return;
    ctx_init(&ctx);
    if (thread_start(&ctx, &self->thread, "vector-index", indexer_main, self) != OK)
        error_clear(&ctx); /* the next search tries again */
    ctx_free(&ctx);
}

void ann_indexer_note(AnnIndexer *self, RelationId relation, const AnnSpec *spec, AnnDemand demand)
{
    if (!self->storage->wos || self->storage->options.read_only ||
        (!demand.lacks_graph && demand.newer_rows < NEWER_ROWS_MIN))
        return;
    int64_t now_ns = clock_mono_ns();
    mutex_lock(&self->mutex);
    Request *request = find_locked(self, relation, spec);
    if (!request) {
        request = mem_alloc(sizeof *request);
        *request = (Request){.next = self->requests, .relation = relation, .spec = *spec};
        self->requests = request;
    }
    request->scanned_rows += demand.newer_cost;
    request->rows = demand.file_rows + demand.newer_rows;
    bool is_due = request->scanned_rows / BUILD_COST_ROWS >= demand.file_rows + demand.newer_rows ||
                  demand.newer_rows >= MAX(demand.file_rows, NEWER_ROWS_MANY);
    if (now_ns >= request->next_build_ns) {
        request->wants_move |= is_due && now_ns >= request->next_move_ns;
        request->wants_graphs |= request->wants_move || demand.lacks_graph;
    }
    if (request->wants_graphs)
        wake_locked(self);
    mutex_unlock(&self->mutex);
}

void ann_prepare(Storage *storage, RelationId relation, const AnnSpec *spec)
{
    AnnIndexer *self = storage->indexer;
    AnnDemand demand = {0};
    uint64_t rows, bytes;
    RosFile *file;

    mutex_lock(&self->mutex);
    const Request *request = find_locked(self, relation, spec);
    bool rests = request && (request->wants_graphs || clock_mono_ns() < request->next_prepare_ns);
    uint64_t moved_rows = request ? request->moved_rows : 0;
    mutex_unlock(&self->mutex);
    if (rests)
        return;
    for (uint32_t at = 0; (file = next_file(storage, relation, &at)); ros_file_unref(file)) {
        demand.lacks_graph |= ann_file_is_missing(file, spec);
        demand.file_rows += file->rows_count;
    }
    storage_relation_size(storage, relation, &rows, &bytes);
    uint64_t newer_rows = rows - MIN(rows, demand.file_rows);
    /* A move may achieve nothing, as for a table that stays in the row store. So the next one waits
       until the relation has doubled. */
    if (newer_rows >= MAX(demand.file_rows, NEWER_ROWS_MANY) && rows / 2 >= moved_rows)
        demand.newer_rows = newer_rows;
    ann_indexer_note(self, relation, spec, demand);
}

bool ann_indexer_holds_obsolete(AnnIndexer *self)
{
    mutex_lock(&self->mutex);
    bool holds = self->building && atomic_load(&self->building->obsolete);
    mutex_unlock(&self->mutex);
    return holds;
}

AnnIndexer *ann_indexer_new(Storage *storage)
{
    AnnIndexer *self = mem_alloc_zero(sizeof *self);

    self->storage = storage;
    mutex_init(&self->mutex);
    condition_init(&self->changed);
    return self;
}

void ann_indexer_stop(AnnIndexer *self)
{
    mutex_lock(&self->mutex);
    self->stopping = true;
    condition_signal(&self->changed);
    mutex_unlock(&self->mutex);
    thread_join(&self->thread);
    self->thread = (Thread){0};
}

void ann_indexer_free(AnnIndexer *self)
{
    while (self->requests) {
        Request *request = self->requests;
        self->requests = request->next;
        mem_free(request);
    }
    condition_free(&self->changed);
    mutex_free(&self->mutex);
    mem_free(self);
}
