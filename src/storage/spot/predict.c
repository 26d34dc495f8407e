// SPDX-License-Identifier: Apache-2.0
//
// Predicts a session's next reads from the first access of each of its statements. It sees only
// encoded keys: a stride is a constant difference in their last bytes, a follow-up is a read whose
// key begins with the key read before, and a next page is an index scan that starts inside the one
// before. Only the thread that began the statement is observed.
#include "base/fast_paths.h"
#include "base/hash.h"
#include "base/settings.h"
#include "storage/spot/spot_int.h"
#include "storage/storage_int.h"

#define STREAMS        4u
#define RULES          8u
#define STRIDE_RUN_MIN 3
#define STRIDE_ROWS    32u
#define CONFIDENCE_MIN 3
#define CONFIDENCE_MAX 8

typedef struct Stream {
    RelationId relation;
    ShortKey last;
    uint64_t stride;
    uint32_t run;   /* steps of that stride so far */
    uint32_t ahead; /* steps already requested */
} Stream;

/* A read of `parent` is followed by one of `table`, through `index` unless that is 0. */
typedef struct Rule {
    RelationId parent, index, table;
    uint8_t confidence;
} Rule;

typedef struct IndexScan {
    Prefetch range;
    ShortKey last;      /* entry read */
    uint64_t first_row; /* the hash of the row key in the batch's first entry; reveals the table */
    bool continues;     /* it is a next page */
    bool follows;       /* it began with the parent's key */
} IndexScan;

typedef enum Phase { PHASE_FIRST_ACCESS, PHASE_ENTRIES, PHASE_ROWS, PHASE_DONE } Phase;

typedef struct History {
    Phase phase;
    RelationId parent;
    ShortKey parent_key;
    IndexScan scan;
    Stream streams[STREAMS];
    uint32_t streams_made;
    Rule rules[RULES];
} History;

static _Thread_local char this_thread;

SpotReader *spot_reader_new(Scope *scope, Settings *const *settings)
{
    SpotReader *reader = scope_new(scope, SpotReader);

    reader->settings = settings;
    reader->history = scope_new(scope, History);
    return reader;
}

bool spot_reader_has_fast_paths(const SpotReader *reader)
{
    return settings_int(*reader->settings, SETTING_FAST_PATHS) != FAST_PATHS_OFF;
}

SpotReader *spot_reader_begin(SpotReader *reader)
{
    if (reader == NULL || !settings_bool(*reader->settings, SETTING_SPOT) ||
        !spot_reader_has_fast_paths(reader))
        return NULL;
    reader->thread = settings_bool(*reader->settings, SETTING_SPOT_PREFETCH) ? &this_thread : NULL;
    reader->history->phase = PHASE_FIRST_ACCESS;
    atomic_store_explicit(&reader->partial_keys, 0, memory_order_relaxed);
    return reader;
}

/* NULL if this read is not observed. */
static History *history_of(const Snapshot *snapshot)
{
    SpotReader *reader = snapshot->spot;

    return reader->thread == &this_thread && reader->history->phase != PHASE_DONE ? reader->history
                                                                                  : NULL;
}

// --- keys ---------------------------------------------------------------------------------------

/* Leaves room for one more byte. */
static bool set_key(ShortKey *out, Str key)
{
    out->length = key.len < sizeof out->bytes ? (uint8_t)key.len : 0;
    if (out->length)
        memcpy(out->bytes, key.ptr, key.len);
    return out->length == key.len;
}

static size_t head_bytes(const ShortKey *key)
{
    return key->length - MIN(key->length, sizeof(uint64_t));
}

static uint64_t tail_of(const ShortKey *key)
{
    uint64_t number = 0;

    for (size_t i = head_bytes(key); i < key->length; i++)
        number = number << 8 | (uint8_t)key->bytes[i];
    return number;
}

void short_key_add(ShortKey *key, uint64_t amount)
{
    uint64_t number = tail_of(key) + amount;

    for (size_t i = key->length; i > head_bytes(key); i--, number >>= 8)
        key->bytes[i - 1] = (char)number;
}

// --- strides ------------------------------------------------------------------------------------

static void predict_stride(Storage *storage, History *history, RelationId relation,
                           const ShortKey *key)
{
    Stream *stream = history->streams;

    while (stream < history->streams + STREAMS && stream->relation != relation)
        stream++;
    if (stream == history->streams + STREAMS) {
        history->streams[history->streams_made++ % STREAMS] =
            (Stream){.relation = relation, .last = *key};
        return;
    }
    bool is_near = key->length == stream->last.length &&
                   memcmp(key->bytes, stream->last.bytes, head_bytes(key)) == 0;
    uint64_t stride = tail_of(key) - tail_of(&stream->last);
    if (is_near && stride == 0)
        return;
    if (!is_near || stride != stream->stride)
        stream->run = stream->ahead = 0;
    stream->last = *key;
    stream->stride = stride;
    stream->ahead -= stream->ahead > 0;
    if (++stream->run < STRIDE_RUN_MIN || stream->ahead > STRIDE_ROWS / 2)
        return;
    Prefetch request = {.predictor = SPOT_STRIDE,
                        .table = relation,
                        .count = STRIDE_ROWS,
                        .stride = stride,
                        .low = *key};
    short_key_add(&request.low, stride * (stream->ahead + 1));
    stream->ahead += STRIDE_ROWS;
    spot_request(storage, &request);
}

// --- follow-ups ---------------------------------------------------------------------------------

static bool follows_parent(const History *history, RelationId relation, Str key)
{
    Str parent = short_key_str(&history->parent_key);

    return parent.len && history->parent != relation && key.len >= parent.len &&
           memcmp(key.ptr, parent.ptr, parent.len) == 0;
}

/* Each read of the parent costs a rule one point, and each follow-up earns it two. */
static void confirm_rule(History *history, RelationId index, RelationId table)
{
    Rule *weakest = history->rules;

    for (Rule *rule = history->rules; rule < history->rules + RULES; rule++) {
        if (rule->parent == history->parent && rule->index == index && rule->table == table) {
            rule->confidence = MIN(rule->confidence + 2, CONFIDENCE_MAX);
            return;
        }
        if (rule->confidence < weakest->confidence)
            weakest = rule;
    }
    *weakest = (Rule){history->parent, index, table, 2};
}

static void predict_follow_ups(Storage *storage, History *history)
{
    for (Rule *rule = history->rules; rule < history->rules + RULES; rule++) {
        if (rule->parent != history->parent || rule->confidence == 0)
            continue;
        if (rule->confidence-- < CONFIDENCE_MIN)
            continue;
        Prefetch request = {.predictor = SPOT_FOLLOW_UP,
                            .table = rule->table,
                            .index = rule->index,
                            .count = rule->index ? SPOT_KEYS_MAX : 1,
                            .low = history->parent_key,
                            .high = history->parent_key};
        short_key_add(&request.high, 1);
        spot_request(storage, &request);
    }
}

// --- index scans --------------------------------------------------------------------------------

static bool is_next_page(const IndexScan *before, const Prefetch *range)
{
    bool down = range->descending;
    Str start = short_key_str(down ? &range->high : &range->low);
    Str old_start = short_key_str(down ? &before->range.high : &before->range.low);
    ShortKey end = before->last;

    if (before->range.index != range->index || before->range.descending != down || !start.len ||
        !end.length ||
        !str_equal(short_key_str(down ? &range->low : &range->high),
                   short_key_str(down ? &before->range.low : &before->range.high)))
        return false;
    end.length = (uint8_t)MIN(end.length, start.len); /* a bound lacks the entry's row key */
    if (down)
        return (!old_start.len || str_compare(start, old_start) < 0) &&
               str_compare(start, short_key_str(&end)) >= 0;
    short_key_add(&end, 1);
    return str_compare(start, old_start) > 0 && str_compare(start, short_key_str(&end)) <= 0;
}

void spot_note_scan(const Snapshot *snapshot, RelationId index, const KeyRange *range,
                    bool descending)
{
    History *history = history_of(snapshot);

    if (history == NULL)
        return;
    IndexScan scan = {
        .range = {.predictor = SPOT_NEXT_PAGE, .index = index, .descending = descending}};
    bool is_observed = history->phase == PHASE_FIRST_ACCESS &&
                       set_key(&scan.range.low, range->low) &&
                       (!range->has_high || set_key(&scan.range.high, range->high));
    history->phase = is_observed ? PHASE_ENTRIES : PHASE_DONE;
    if (!is_observed)
        return;
    scan.continues = is_next_page(&history->scan, &scan.range);
    scan.follows = follows_parent(history, index, range->low);
    history->scan = scan;
}

void spot_note_entries(const Snapshot *snapshot, const Str *keys, const Str *values, uint32_t count)
{
    History *history = history_of(snapshot);

    if (history == NULL || history->phase != PHASE_ENTRIES)
        return;
    IndexScan *scan = &history->scan;
    scan->range.count += count;
    scan->first_row = hash_str(values[0]);
    history->phase =
        set_key(&scan->last, keys[count - 1]) && count <= SPOT_KEYS_MAX ? PHASE_ROWS : PHASE_DONE;
}

static void note_scanned_rows(Storage *storage, History *history, RelationId table)
{
    IndexScan *scan = &history->scan;
    Prefetch request = scan->range;

    history->phase = PHASE_ENTRIES;
    if (scan->follows)
        confirm_rule(history, request.index, table);
    scan->follows = false;
    if (!scan->continues)
        return;
    request.table = table;
    request.count = MIN(request.count, SPOT_KEYS_MAX);
    *(request.descending ? &request.high : &request.low) = scan->last;
    if (!request.descending)
        request.low.bytes[request.low.length++] = 0;
    spot_request(storage, &request);
}

void spot_note_get(const Snapshot *snapshot, RelationId relation, const Str *keys, uint32_t count)
{
    History *history = history_of(snapshot);
    Storage *storage = snapshot->view->storage;
    ShortKey key;

    if (history == NULL)
        return;
    Phase phase = history->phase;
    history->phase = PHASE_DONE;
    if (phase == PHASE_ROWS && hash_str(keys[0]) == history->scan.first_row)
        note_scanned_rows(storage, history, relation);
    if (phase != PHASE_FIRST_ACCESS || count != 1 || !set_key(&key, keys[0]))
        return;
    predict_stride(storage, history, relation, &key);
    if (key.length == history->parent_key.length && follows_parent(history, relation, keys[0])) {
        confirm_rule(history, 0, relation);
        return;
    }
    history->parent = relation;
    history->parent_key = key;
    predict_follow_ups(storage, history);
}
