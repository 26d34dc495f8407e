// SPDX-License-Identifier: Apache-2.0
//
// A search takes each segment by itself. Its newer versions hide rows of its file, and the nearest
// of them are candidates. The file's graph is searched with growing breadth until enough of its
// rows pass the filter; when a scan would be cheaper, the segment is left to one (ANN-2). See
// ann.h.
#include "storage/ann/newer.h"

#include "storage/storage_core.h"
#include "storage/table/table_int.h"
#include "types/contrib/embedding.h"

/* One of so many newer rows is looked up in the file, to estimate how many of its rows they hide.
 */
#define SAMPLE_STEP      16u
#define BREADTH_MAX      8192
/* A broader search leaves the event loop first, or a move to the pool would repeat it. */
#define LOOP_BREADTH_MAX 127
/* So much more breadth adds one row to those that are ranked exactly. */
#define BREADTH_PER_ROW  32
/* However many copies they have, about so many distinct codes are ranked exactly. */
#define CODES_MIN        4
/* Once a search has looked at this share of a file's rows as copies, a scan is cheaper. */
#define COPIES_SHARE     32
#define LOOP_COPIES_MAX  1024
/* In units of about ten nanoseconds. */
#define COST_OF_BREADTH  300
#define COST_OF_FILTER   2
#define COST_OF_VECTOR   15
/* In rows of a scan. */
#define WORK_OF_BREADTH  50
#define WORK_OF_NEWER    10

typedef struct Search {
    Ctx *ctx;
    Scope *scope, *scratch;
    const Snapshot *snapshot;
    const AnnQuery *query;
    float *target; /* the prepared vector; NULL if it has no distances */
    AnnResult *result;
    AnnDemand demand;
    uint32_t wanted; /* of each file: more than query->count, since codes only estimate distances */
    /* The segment at hand, and its part within the range. */
    KeyRange whole, range;
    RosFile *file;
    AnnGraph *graph;
    void *code; /* the target, by the graph's quantizer */
    uint32_t first_row, end_row;
    NewerRows newer;
    uint32_t hidden_count; /* an estimate */
    uint32_t copies_seen;
} Search;

static Status add_key(Search *s, Str key)
{
    array_push(s->scope, &s->result->keys, str_copy(s->scope, key));
    return scope_charge(s->ctx, s->scope, 2 * sizeof key + key.len);
}

static void add_range(Search *s, KeyRange range, uint64_t rows)
{
    array_push(s->scope, &s->result->ranges, range);
    s->result->ranges_rows += rows;
}

/* Adds the keys that pass the filter, until *passed reaches `wanted`. */
static Status add_filtered(Search *s, Str *keys, uint32_t count, uint32_t wanted, uint32_t *passed)
{
    Status st = OK;

    if (s->query->filter && count)
        TRY(s->query->filter(s->query->arg, keys, &count));
    for (uint32_t i = 0; i < count && *passed < wanted; i++, ++*passed)
        TRY(add_key(s, keys[i]));
done:
    return st;
}

/* How many keys are worth giving to add_filtered next. */
static uint32_t step_keys(const Search *s, uint32_t missing)
{
    return s->query->filter ? ANN_FILTER_KEYS : MIN(missing, ANN_FILTER_KEYS);
}

// --- newer rows ---------------------------------------------------------------------------------

static Status estimate_hidden(Search *s)
{
    Status st = OK;
    uint32_t count = s->newer.keys.count,
             step = count > SAMPLE_STEP * SAMPLE_STEP ? SAMPLE_STEP : 1;

    s->hidden_count = s->newer.cached_in_file_count;
    for (uint32_t i = step / 2; i < count; i += step) {
        uint32_t row;
        bool is_in_file;
        TRY(ros_file_find(s->ctx, s->file, s->newer.keys.data[i], &row, &is_in_file));
        s->hidden_count += is_in_file ? step : 0;
    }
    s->hidden_count = MIN(s->hidden_count, s->end_row - s->first_row);
done:
    return st;
}

static Status add_nearest_newer(Search *s)
{
    Status st = OK;
    NewerRows *newer = &s->newer;
    Str keys[ANN_FILTER_KEYS];
    float last = 0;

    for (uint32_t passed = 0; passed < s->wanted && newer->nearest.count;) {
        uint32_t count = 0;
        while (count < step_keys(s, s->wanted - passed) && newer->nearest.count) {
            last = newer->nearest.data[0].distance;
            count += newer_rows_take(newer, &keys[count]);
        }
        TRY(ctx_check_cancel(s->ctx));
        TRY(add_filtered(s, keys, count, s->wanted, &passed));
    }
    while (s->query->wants_ties && newer->nearest.count &&
           newer->nearest.data[0].distance <= last && newer_rows_take(newer, keys)) {
        TRY(ctx_check_cancel(s->ctx));
        TRY(add_filtered(s, keys, 1, 1, &(uint32_t){0}));
    }
done:
    return st;
}

/* *is_few is false, and none is added, if more than the file's rows would have to be read. */
static Status add_newer(Search *s, Timestamp floor, bool *is_few)
{
    Status st = OK;
    NewerSpec spec = {.snapshot = s->snapshot,
                      .query = s->query,
                      .file = s->file,
                      .graph = s->graph,
                      .whole = s->whole,
                      .range = s->range,
                      .floor = floor,
                      .rows_max = s->file->rows_count};
    bool is_limited = s->query->on_loop && spec.rows_max > BREADTH_MAX;

    if (is_limited)
        spec.rows_max = BREADTH_MAX;
    TRY(newer_rows_rank(s->ctx, s->scratch, &spec, (NewerTarget){s->target, s->code}, &s->newer));
    *is_few = s->newer.is_complete;
    if (is_limited && !*is_few)
        return STATUS_TO_POOL;
    uint64_t read = *is_few ? s->newer.keys.count : (uint64_t)spec.rows_max + 1;
    uint64_t cost = read + s->newer.cached_count / NEWER_CACHED_PER_READ;
    s->demand.newer_rows += read + s->newer.cached_count;
    s->demand.newer_cost += cost;
    s->result->work += cost * WORK_OF_NEWER;
    if (!*is_few)
        return OK;
    for (uint32_t i = 0; i < s->newer.unranked.count; i++)
        TRY(add_key(s, s->newer.unranked.data[i]));
    TRY(add_nearest_newer(s));
    st = estimate_hidden(s);
done:
    return st;
}

// --- the graph ----------------------------------------------------------------------------------

static Status read_key(Search *s, uint32_t row, Str *out)
{
    uint32_t group = ros_file_group(s->file, row);
    const Chunk *keys;
    Status st = ros_file_pin(s->ctx, s->file, group, ROS_KEY_COLUMN, &keys);

    if (st != OK)
        return st;
    *out = str_copy(s->scratch, chunk_string(keys, row - s->file->groups[group].first_row));
    column_cache_unpin(keys);
    return OK;
}

/* Appends the row's key if the row is visible. */
static Status take_row(Search *s, uint32_t row, Str *keys, uint32_t *count)
{
    Status st = OK;

    if (row < s->first_row || row >= s->end_row)
        return OK;
    TRY(read_key(s, row, &keys[*count]));
    *count += !newer_rows_hide(&s->newer, keys[*count]);
done:
    return st;
}

static bool has_seen_too_many_copies(const Search *s)
{
    return s->copies_seen > MAX(BREADTH_MAX, s->file->rows_count / COPIES_SHARE);
}

/* Adds as many rows of a chain as the query can use. They count as fewer, since the next codes may
   be nearer in truth. */
static Status add_copies(Search *s, uint32_t row, uint32_t *passed)
{
    Status st = OK;
    uint32_t counted = MAX(s->wanted / CODES_MIN, 1);
    uint32_t wanted = s->query->wants_ties ? UINT32_MAX : MAX(s->query->count, counted);
    uint32_t added = 0;
    Str keys[ANN_FILTER_KEYS];

    while (row != ANN_NO_ROW && added < wanted) {
        uint32_t count = 0;
        for (; row != ANN_NO_ROW && count < step_keys(s, wanted - added);
             row = ann_graph_next_copy(s->graph, row)) {
            if (++s->copies_seen > LOOP_COPIES_MAX && s->query->on_loop)
                return STATUS_TO_POOL;
            if (has_seen_too_many_copies(s))
                return OK;
            TRY(take_row(s, row, keys, &count));
        }
        TRY(ctx_check_cancel(s->ctx));
        TRY(add_filtered(s, keys, count, wanted, &added));
    }
    *passed = MIN(*passed + MIN(added, counted), s->wanted);
done:
    return st;
}

/* Adds the first s->wanted of the rows and their copies that are visible and pass the filter. */
static Status add_passing(Search *s, const uint32_t *rows, uint32_t rows_count, uint32_t *passed)
{
    Status st = OK;
    Str keys[ANN_FILTER_KEYS];

    *passed = 0;
    for (uint32_t at = 0; at < rows_count && *passed < s->wanted && !has_seen_too_many_copies(s);) {
        uint32_t count = 0;
        if (ann_graph_next_copy(s->graph, rows[at]) != ANN_NO_ROW) {
            TRY(add_copies(s, rows[at++], passed));
            continue;
        }
        while (at < rows_count && count < step_keys(s, s->wanted - *passed) &&
               ann_graph_next_copy(s->graph, rows[at]) == ANN_NO_ROW)
            TRY(take_row(s, rows[at++], keys, &count));
        TRY(add_filtered(s, keys, count, s->wanted, passed));
    }
done:
    return st;
}

/* `share` of the file's rows are expected to pass. */
static bool graph_pays(const Search *s, double breadth, double share)
{
    double scan_cost = (double)(s->end_row - s->first_row) * COST_OF_FILTER +
                       s->file->rows_count * share * COST_OF_VECTOR;

    return breadth <= MIN(BREADTH_MAX, s->graph->rows_count) && !has_seen_too_many_copies(s) &&
           (s->query->is_forced || breadth * COST_OF_BREADTH < scan_cost);
}

static Status search_graph(Search *s, bool *is_enough)
{
    Status st = OK;
    uint32_t visible = s->end_row - s->first_row - s->hidden_count, before = s->result->keys.count;
    double share = (double)MAX(visible, 1) / s->file->rows_count;
    double breadth = MAX(signs_widen(s->graph->signs, s->query->breadth), s->wanted) / share;

    *is_enough = false;
    while (!*is_enough && graph_pays(s, breadth, share)) {
        uint32_t count = (uint32_t)breadth, passed;
        uint32_t *rows = scope_new_array(s->scratch, uint32_t, count + 1);
        s->result->keys.count = before;
        s->result->work += (uint64_t)count * WORK_OF_BREADTH;
        if (s->query->on_loop && count > LOOP_BREADTH_MAX)
            return STATUS_TO_POOL;
        TRY(ctx_check_cancel(s->ctx));
        TRY(ann_graph_search(s->ctx, s->scratch, s->graph, s->code, &count, rows));
        TRY(add_passing(s, rows, count, &passed));
        *is_enough = passed == s->wanted;
        if (breadth >= s->graph->members_count) { /* a broader search would find no more */
            *is_enough = !has_seen_too_many_copies(s) &&
                         s->result->keys.count - before >= MIN(s->query->count, s->wanted);
            break;
        }
        share = (passed + 0.5) / breadth;
        breadth = MAX(2 * breadth, 1.5 * s->wanted / share);
    }
done:
    return st;
}

// --- segments -----------------------------------------------------------------------------------

static Status open_graph(Search *s)
{
    Status st = OK;
    const AnnQuery *query = s->query;
    Storage *storage = s->snapshot->view->storage;
    bool is_exact;

    for (int attempt = 0; attempt < 2 && !s->graph; attempt++) {
        if (attempt && query->is_forced && !storage->options.read_only)
            TRY(ann_file_build(s->ctx, &(AnnBuild){s->file, query->spec, storage_pool(storage), 1,
                                                   .yields = false}));
        TRY(ann_file_open(s->ctx, s->scratch, s->file, &query->spec, !query->on_loop, &s->graph));
    }
    s->demand.lacks_graph |= !s->graph && !atomic_load(&s->file->obsolete) &&
                             ann_file_is_possible(s->file, &query->spec);
    s->first_row = 0;
    s->end_row = s->file->rows_count;
    if (s->range.low.len)
        TRY(ros_file_find(s->ctx, s->file, s->range.low, &s->first_row, &is_exact));
    if (s->range.has_high)
        TRY(ros_file_find(s->ctx, s->file, s->range.high, &s->end_row, &is_exact));
done:
    return st;
}

static void encode_target(Search *s)
{
    const Quantizer *quantizer = &s->graph->quantizer;
    float *vector = scope_new_array(s->scratch, float, quantizer->dimensions);

    memcpy(vector, s->target, quantizer->dimensions * sizeof *vector);
    s->code = scope_alloc(s->scratch, quantizer->code_bytes);
    quantizer_encode(quantizer, vector, s->code);
}

static Status search_segment(Search *s, const Segment *segment)
{
    Status st = OK;
    uint32_t before = s->result->keys.count;
    bool is_served = false;

    scope_reset(s->scratch);
    s->file = segment_file(segment, s->snapshot->read_ts);
    s->graph = NULL;
    s->hidden_count = s->copies_seen = s->first_row = s->end_row = 0;
    if (s->file) {
        s->demand.file_rows += s->file->rows_count;
        TRY(open_graph(s));
    }
    if (s->graph && s->target) {
        encode_target(s);
        TRY(add_newer(s, segment->through, &is_served));
    }
    if (is_served)
        TRY(search_graph(s, &is_served));
    if (!is_served) { /* ANN-2 */
        s->result->keys.count = before;
        add_range(s, s->range, s->end_row - s->first_row);
    }
done:
    return st;
}

/* False if they have no key in common. */
static bool clip(KeyRange whole, KeyRange range, KeyRange *out)
{
    *out = whole;
    if (str_compare(range.low, out->low) > 0)
        out->low = range.low;
    if (range.has_high && (!out->has_high || str_compare(range.high, out->high) < 0)) {
        out->high = range.high;
        out->has_high = true;
    }
    return !out->has_high || str_compare(out->low, out->high) < 0;
}

static float *prepare_target(Scope *scope, const AnnQuery *query)
{
    Quantizer quantizer = quantizer_make(query->spec.metric, query->spec.dimensions);
    float *target = scope_alloc(scope, codes_padded_bytes(quantizer.dimensions));

    embedding_widen(OID_VECTOR, query->vector, target);
    return quantizer_prepare(&quantizer, target) ? target : NULL;
}

/* Fetching a candidate's row costs as much as several steps in the graph, and codes misplace a row
   by only a few ranks. Under a filter, the number also decides how far the graph is searched. */
static uint32_t count_wanted(const AnnQuery *query)
{
    uint32_t least = 2 * MIN(query->count, BREADTH_MAX), half = (query->breadth + 1) / 2;

    return MAX(least, query->filter ? half : MIN(half, least + query->breadth / BREADTH_PER_ROW));
}

Status ann_search(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const AnnQuery *query,
                  KeyRange range, AnnResult *out)
{
    Status st = OK;
    Storage *storage = snapshot->view->storage;
    const RosTable *table = snapshot_table(snapshot, query->relation);
    Search s = {.ctx = ctx,
                .scope = scope,
                .scratch = scope_open(scope, "vector search"),
                .snapshot = snapshot_overlaid(scope, snapshot, query->relation),
                .query = query,
                .result = out,
                .wanted = count_wanted(query)};

    ASSERT(embedding_dimensions(query->vector) == query->spec.dimensions);
    s.target = prepare_target(scope, query);
    if (snapshot->observer) /* any new row might be nearer */
        snapshot->observer->note(snapshot->observer, query->relation, &range, NULL);
    for (uint32_t i = 0; table && i < table->segments_count; i++) {
        s.whole = (KeyRange){.low = table->segments[i].low};
        s.whole.has_high = ros_table_high(table, i, &s.whole.high);
        if (clip(s.whole, range, &s.range))
            TRY(search_segment(&s, &table->segments[i]));
    }
    if (s.demand.file_rows == 0) {
        uint64_t rows, bytes;
        storage_relation_size(storage, query->relation, &rows, &bytes);
        s.demand.newer_rows = rows - MIN(rows, table ? table->rows_count : 0);
        s.demand.newer_cost = s.demand.newer_rows;
        out->ranges_rows += s.demand.newer_rows;
    }
    if (!table)
        add_range(&s, range, 0);
    ann_indexer_note(storage->indexer, query->relation, &query->spec, s.demand);
done:
    scope_close(s.scratch);
    return st;
}
