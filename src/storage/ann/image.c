// SPDX-License-Identifier: Apache-2.0
//
// The image of a graph is the content of its file, and is searched in place: a header, the
// quantizer's centre, the codes by slot, the chains of rows with equal codes, and USearch's links.
// A build reads the column through the columnar cache, one row group at a time, with several
// threads adding its rows. See ann_int.h.
#include "storage/ann/ann_int.h"

#include "base/crc32c.h"
#include "storage/ann/copies.h"
#include "types/contrib/embedding.h"
#include "types/ops.h"

#define FORMAT            2u
#define FORMAT_UNCHAINED  1u                   /* every row with a distance is a member */
#define MAGIC             UINT32_C(0x57534e48) /* "HNSW" */
#define ALIGNMENT         64u
#define SAMPLE_ROWS       127u
#define THREADS_MAX       16u
#define ROWS_PER_THREAD   4096u
#define CONTEXTS          64u
/* A context keeps the memory of its broadest search, and clears all of it for each later one. So
   broad searches have the upper half of the contexts. */
#define BROAD_SEARCH_ROWS 512u

typedef struct Header {
    uint32_t magic, format;
    uint32_t crc; /* of everything after it */
    AnnSpec spec;
    uint32_t rows_count; /* of the column file */
    uint32_t members_count;
    /* The rest is zero in FORMAT_UNCHAINED. */
    uint32_t vectors_count; /* rows that have distances */
    uint32_t zero_row;
    uint32_t has_chains;
} Header;
static_assert(sizeof(Header) == 52, "stored");
#define CHECKED_FROM offsetof(Header, spec)

static size_t codes_offset(const AnnSpec *spec)
{
    return ALIGNMENT + (spec->dimensions * sizeof(float) + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

static size_t chains_bytes(const RosFile *file)
{
    return file->rows_count * sizeof(uint32_t);
}

static size_t image_bytes(const RosFile *file, const AnnSpec *spec)
{
    return codes_offset(spec) + chains_bytes(file) +
           file->rows_count * quantizer_make(spec->metric, spec->dimensions).code_bytes +
           hnsw_links_bytes(file->rows_count, spec->m);
}

size_t ann_graph_bytes(const RosFile *file, const AnnSpec *spec)
{
    Quantizer quantizer = quantizer_make(spec->metric, spec->dimensions);

    return image_bytes(file, spec) + signs_bytes(&quantizer, file->rows_count);
}

static Status out_of_memory(Ctx *ctx)
{
    return error_raise(ctx, E_OUT_OF_MEMORY, "out of memory for a vector index");
}

static void free_hnsw(void *hnsw)
{
    hnsw_free(hnsw);
}

// --- building -----------------------------------------------------------------------------------

typedef struct Builder {
    const AnnBuild *build;
    uint32_t column;
    Quantizer quantizer;
    Hnsw *hnsw;
    AnnCopies *copies;
    uint32_t zero_row;
    _Atomic uint32_t vectors_count;
    const Chunk *chunk; /* of the row group at hand */
    uint32_t first_row; /* of that group */
    _Atomic uint32_t next_row;
    _Atomic bool stops, lacks_memory;
} Builder;

typedef struct Adder {
    Builder *builder;
    uint32_t context;
    Ctx *ctx; /* NULL on all threads but the caller's */
    Status status;
    ChunkBuffer buffer;
    float *vector;
    void *code;
    Thread thread;
} Adder;

/* False if the row does not belong in the graph. */
static bool read_vector(const Builder *b, const ChunkBuffer *buffer, uint32_t row, float *out)
{
    Oid type = b->build->file->schema.columns[b->column - 1].type.oid;
    Vector v;

    chunk_gather(b->chunk, &row, 1, buffer, &v);
    if (vector_is_null(&v, 0) ||
        vector_str(&v, 0).len != (size_t)b->quantizer.dimensions * embedding_element_bytes(type))
        return false;
    embedding_widen(type, vector_str(&v, 0), out);
    return quantizer_prepare(&b->quantizer, out);
}

/* Whether the vector after the first `count` of the sample equals one of them. */
static bool repeats_sample(const float *sample, uint32_t count, size_t dimensions)
{
    const char *all = (const char *)sample;
    size_t bytes = dimensions * sizeof *sample;

    for (uint32_t i = 0; i < count; i++) {
        if (memcmp(all + i * bytes, all + count * bytes, bytes) == 0)
            return true;
    }
    return false;
}

static Status find_centre(Ctx *ctx, Scope *scope, Builder *b, const ChunkBuffer *buffer, float *out)
{
    Status st = OK;
    RosFile *file = b->build->file;
    size_t dimensions = b->quantizer.dimensions;
    uint32_t step = file->rows_count / SAMPLE_ROWS + 1, count = 0;
    float scratch[SAMPLE_ROWS], *sample;

    TRY(scope_alloc_data(ctx, scope, SAMPLE_ROWS * dimensions * sizeof *sample, (void **)&sample));
    for (uint32_t group = 0, row = 0; b->quantizer.has_bytes && group < file->groups_count;
         group++) {
        const RosGroup *at = &file->groups[group];
        TRY(ctx_check_cancel(ctx));
        TRY(ros_file_pin(ctx, file, group, b->column, &b->chunk));
        while (row < at->first_row + at->rows_count) {
            bool is_member =
                read_vector(b, buffer, row - at->first_row, sample + count * dimensions) &&
                !repeats_sample(sample, count, dimensions);
            count += is_member;
            row += is_member ? step : 1;
        }
        column_cache_unpin(b->chunk);
    }
    quantizer_find_centre(&b->quantizer, sample, count, scratch, out);
    b->quantizer.centre = out;
done:
    return st;
}

static Status check_wanted(Ctx *ctx, const AnnBuild *build)
{
    if (build->yields && atomic_load(&build->file->obsolete))
        return error_raise(ctx, E_QUERY_CANCELED, "the column file was replaced");
    return ctx_check_cancel(ctx);
}

static bool is_zero(const float *vector, uint32_t dimensions)
{
    for (uint32_t i = 0; i < dimensions; i++) {
        if (vector[i] != 0)
            return false;
    }
    return true;
}

/* ANN-5. The zero vector is nearer to most vectors than they are to each other. As a member it
   would displace their links, and have too few of its own to lead to them. */
static bool add_row(Adder *self, uint32_t row)
{
    Builder *b = self->builder;

    b->vectors_count++;
    if (is_zero(self->vector, b->quantizer.dimensions)) {
        if (ann_copies_add(b->copies, row, STR("")))
            b->zero_row = row;
        return true;
    }
    quantizer_encode(&b->quantizer, self->vector, self->code);
    return !ann_copies_add(b->copies, row, str_make(self->code, b->quantizer.code_bytes)) ||
           hnsw_add(b->hnsw, self->context, row, self->code, b->build->spec.ef_construction);
}

static void add_rows(void *arg)
{
    Adder *self = arg;
    Builder *b = self->builder;
    uint32_t row;

    while (!b->stops && (row = atomic_fetch_add(&b->next_row, 1)) < b->chunk->rows_count) {
        if (self->ctx && (self->status = check_wanted(self->ctx, b->build)) != OK)
            b->stops = true;
        if (read_vector(b, &self->buffer, row, self->vector) && !add_row(self, b->first_row + row))
            b->stops = b->lacks_memory = true;
    }
}

static Status add_group(Ctx *ctx, Builder *b, Adder *adders, uint32_t threads, uint32_t group)
{
    Status st = OK;

    TRY(ros_file_pin(ctx, b->build->file, group, b->column, &b->chunk));
    b->first_row = b->build->file->groups[group].first_row;
    b->next_row = 0;
    for (uint32_t i = 1; i < threads; i++) {
        adders[i].thread = (Thread){0};
        if (thread_start(ctx, &adders[i].thread, "vector-index", add_rows, &adders[i]) != OK)
            error_clear(ctx); /* the others do its share */
    }
    add_rows(&adders[0]);
    for (uint32_t i = 1; i < threads; i++)
        thread_join(&adders[i].thread);
    column_cache_unpin(b->chunk);
    TRY(adders[0].status);
    if (b->lacks_memory)
        return out_of_memory(ctx);
done:
    return st;
}

static Adder *adders_new(Ctx *ctx, Scope *scope, Builder *b, uint32_t count)
{
    Adder *adders = scope_new_array(scope, Adder, count);

    for (uint32_t i = 0; i < count; i++) {
        adders[i] = (Adder){.builder = b,
                            .context = i,
                            .ctx = i == 0 ? ctx : NULL,
                            .vector = scope_new_array(scope, float, b->quantizer.dimensions),
                            .code = scope_alloc(scope, b->quantizer.code_bytes)};
        chunk_buffer_init(&adders[i].buffer, scope,
                          b->build->file->schema.columns[b->column - 1].type, 1);
    }
    return adders;
}

Status ann_image_build(Ctx *ctx, Scope *scope, const AnnBuild *build, Str *out)
{
    Status st = OK;
    Scope *work = scope_open(scope, "graph links");
    RosFile *file = build->file;
    const AnnSpec *spec = &build->spec;
    Builder b = {.build = build,
                 .column = ros_file_column(file, spec->column_id),
                 .quantizer = quantizer_make(spec->metric, spec->dimensions),
                 .zero_row = ANN_NO_ROW};
    uint32_t threads =
        MAX(MIN(MIN(build->threads, THREADS_MAX), file->rows_count / ROWS_PER_THREAD), 1);
    Adder *adders = adders_new(ctx, work, &b, threads);
    size_t room = image_bytes(file, spec), used = codes_offset(spec);
    char *image, *links;

    TRY(codes_alloc(ctx, scope, room, &image));
    TRY(codes_alloc(ctx, work, hnsw_links_bytes(file->rows_count, spec->m), &links));
    TRY(ann_copies_new(ctx, work, file->rows_count, &b.copies));
    memset(image, 0, used);
    TRY(find_centre(ctx, work, &b, &adders[0].buffer, (float *)(image + ALIGNMENT)));
    HnswSpace space = {image + used, b.quantizer.code_bytes, b.quantizer.distance, threads};
    b.hnsw = hnsw_new(&space, file->rows_count, spec->m, links);
    if (!b.hnsw)
        TRY(out_of_memory(ctx));
    scope_defer(work, free_hnsw, b.hnsw);
    for (uint32_t group = 0; group < file->groups_count; group++)
        TRY(add_group(ctx, &b, adders, threads, group));
    Header *header = (Header *)image;
    const uint32_t *chains = ann_copies_chains(b.copies);
    *header = (Header){.magic = MAGIC,
                       .format = FORMAT,
                       .spec = *spec,
                       .rows_count = file->rows_count,
                       .members_count = hnsw_members_count(b.hnsw),
                       .vectors_count = b.vectors_count,
                       .zero_row = b.zero_row,
                       .has_chains = chains != NULL};
    used += header->members_count * space.code_bytes;
    if (chains) {
        memcpy(image + used, chains, chains_bytes(file));
        used += chains_bytes(file);
    }
    size_t saved = hnsw_save(b.hnsw, image + used, room - used);
    if (saved == 0)
        TRY(out_of_memory(ctx));
    *out = str_make(image, used + saved);
    header->crc = crc32c(0, image + CHECKED_FROM, out->len - CHECKED_FROM);
done:
    scope_close(work);
    return st;
}

// --- searching ----------------------------------------------------------------------------------

static Status damaged(Ctx *ctx)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "the file of a vector index is damaged");
}

/* An unchained graph serves if it happens to keep ANN-5. Any other is built again. */
static Status check_distinct(Ctx *ctx, Scope *scope, const AnnGraph *graph)
{
    Status st = OK;
    Scope *work = scope_open(scope, "distinct codes");
    size_t bytes = graph->quantizer.code_bytes;
    AnnCopies *copies;

    TRY(ann_copies_new(ctx, work, graph->members_count + 1, &copies));
    (void)ann_copies_add(copies, graph->members_count, str_make(graph->zero_code, bytes));
    for (uint32_t slot = 0; slot < graph->members_count; slot++) {
        if (!ann_copies_add(copies, slot,
                            str_make((const char *)graph->codes + slot * bytes, bytes)))
            TRY(damaged(ctx));
    }
done:
    scope_close(work);
    return st;
}

Status ann_image_open(Ctx *ctx, Scope *scope, const RosFile *file, const AnnSpec *spec, Str image,
                      AnnGraph **out)
{
    AnnGraph *graph = *out = scope_new(scope, AnnGraph);
    const Header *header = (const Header *)image.ptr;
    size_t used = codes_offset(spec);

    if (image.len < used || header->magic != MAGIC ||
        (header->format != FORMAT && header->format != FORMAT_UNCHAINED) ||
        header->crc != crc32c(0, image.ptr + CHECKED_FROM, image.len - CHECKED_FROM) ||
        memcmp(&header->spec, spec, sizeof *spec) != 0 || header->rows_count != file->rows_count)
        return damaged(ctx);
    graph->quantizer = quantizer_make(spec->metric, spec->dimensions);
    graph->quantizer.centre = (const float *)(image.ptr + ALIGNMENT);
    graph->members_count = header->members_count;
    graph->rows_count = MAX(header->vectors_count, header->members_count);
    graph->zero_row = header->format == FORMAT ? header->zero_row : ANN_NO_ROW;
    graph->codes = image.ptr + used;
    void *zero_code = scope_alloc(scope, graph->quantizer.code_bytes);
    quantizer_encode(&graph->quantizer, scope_new_array(scope, float, spec->dimensions), zero_code);
    graph->zero_code = zero_code;
    HnswSpace space = {(char *)image.ptr + used, graph->quantizer.code_bytes,
                       graph->quantizer.distance, CONTEXTS};
    used += graph->members_count * space.code_bytes;
    if (header->has_chains) {
        graph->next_copy = (const uint32_t *)(image.ptr + used);
        used += chains_bytes(file);
    }
    if (graph->members_count == 0)
        return used <= image.len ? OK : damaged(ctx);
    if (used < image.len)
        graph->hnsw = hnsw_view(&space, image.ptr + used, image.len - used);
    scope_defer(scope, free_hnsw, graph->hnsw);
    if (!graph->hnsw || hnsw_members_count(graph->hnsw) != graph->members_count)
        return damaged(ctx);
    Status st = header->format == FORMAT_UNCHAINED ? check_distinct(ctx, scope, graph) : OK;
    if (st != OK)
        return st;
    return signs_new(ctx, scope, &graph->quantizer, space.codes, graph->members_count,
                     &graph->signs);
}

static Status find_slots(Ctx *ctx, Scope *scratch, AnnGraph *graph, const void *code,
                         uint32_t *count, uint32_t *out)
{
    uint32_t first = *count > BROAD_SEARCH_ROWS ? CONTEXTS / 2 : 0, context = first;

    if (signs_pay(graph->signs, *count) && signs_search(scratch, graph->signs, code, *count, out))
        return OK;
    while (atomic_fetch_or(&graph->busy, UINT64_C(1) << context) >> context & 1) {
        context = first + (context + 1) % (CONTEXTS / 2);
        if (context == first)
            thread_yield();
    }
    bool is_done = hnsw_search(graph->hnsw, context, code, count, out);
    atomic_fetch_and(&graph->busy, ~(UINT64_C(1) << context));
    return is_done ? OK : out_of_memory(ctx);
}

/* How many of the slots are nearer to the code than the zero vector is. */
static uint32_t rank_zero(const AnnGraph *graph, const void *code, const uint32_t *slots,
                          uint32_t count)
{
    size_t bytes = graph->quantizer.code_bytes;
    HnswDistance distance = graph->quantizer.distance;
    float zero = distance(code, graph->zero_code, bytes);
    uint32_t rank = 0;

    while (rank < count &&
           distance(code, (const char *)graph->codes + slots[rank] * bytes, bytes) < zero)
        rank++;
    return rank;
}

Status ann_graph_search(Ctx *ctx, Scope *scratch, AnnGraph *graph, const void *code,
                        uint32_t *count, uint32_t *out)
{
    Status st = OK;

    *count = MIN(*count, graph->members_count);
    if (*count)
        TRY(find_slots(ctx, scratch, graph, code, count, out));
    bool has_zero = graph->zero_row != ANN_NO_ROW;
    uint32_t rank = has_zero ? rank_zero(graph, code, out, *count) : 0;
    for (uint32_t i = 0; i < *count; i++)
        out[i] = hnsw_row(graph->hnsw, out[i]);
    /* Behind the last one found, other members may come before it. */
    if (has_zero && (rank < *count || *count == graph->members_count)) {
        memmove(out + rank + 1, out + rank, (*count - rank) * sizeof *out);
        out[rank] = graph->zero_row;
        ++*count;
    }
done:
    return st;
}
