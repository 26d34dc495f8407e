// SPDX-License-Identifier: Apache-2.0
//
// A scan is cached under its exact range. Where its cached rows end, it goes on as a scan of the
// rest of the range, which a later rehearsal can have noted in turn. See read_ahead.h.
#include "storage/sharded/read_ahead.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/map.h"

/* For the start of a scan, and for each continuation. */
#define FIRST_ROWS   32u
#define LATER_ROWS   256u
/* Noted between two fetches, and asked for in one round. */
#define WANTED_MAX   16384u
#define ROUND_KEYS   1024u
#define ROUND_RANGES 256u
/* What a cached key or row takes beside its bytes. */
#define ENTRY_BYTES  64u
#define BYTES_MAX    ((size_t)16 << 20)

typedef enum ReadKind { READ_KEY, READ_SCAN, READ_REST, READ_KINDS_COUNT } ReadKind;

/* Reads of one kind and direction can share a round, such as those of many partitions. */
typedef struct ReadGroup {
    RelationId relation;
    uint16_t kind;
    uint16_t descending;
} ReadGroup;

typedef struct Entry {
    bool is_fetched;
    RelationId relation;
    KeyRange range; /* a key is its `low` */
    bool is_found;
    Str row;
    ScanStart start;
} Entry;

typedef ARRAY(Entry *) EntryList;

struct ReadAhead {
    RemoteReader reader; /* first */
    Scope *scope;
    Snapshot inner, outer;
    bool rehearses;
    StrMap *entries;
    EntryList wanted[READ_KINDS_COUNT][2]; /* also by direction */
    StrBuf name;
    uint32_t wanted_count;
    uint64_t misses;
    size_t bytes, bytes_max, charged_bytes;
};

typedef struct CachedScan {
    RemoteScan scan; /* first */
    ReadAhead *cache;
    RemoteRead rest;
    ReadKind kind;
    ScanStart rows;     /* that are yet to be returned */
    RemoteScan *direct; /* NULL: it has been served from the cache so far */
} CachedScan;

static ReadAhead *cache_of(const RemoteRead *request)
{
    return (ReadAhead *)request->snapshot->remote;
}

// --- entries ------------------------------------------------------------------------------------

static void want(ReadAhead *self, ReadGroup group, KeyRange range)
{
    Entry *entry = scope_new(self->scope, Entry);

    entry->relation = group.relation;
    entry->range =
        (KeyRange){str_copy(self->scope, range.low),
                   range.has_high ? str_copy(self->scope, range.high) : STR(""), range.has_high};
    array_push(self->scope, &self->wanted[group.kind][group.descending], entry);
    strmap_put(self->entries, str_copy(self->scope, strbuf_str(&self->name)), entry);
    self->wanted_count++;
    self->bytes += ENTRY_BYTES + 2 * self->name.len;
}

/* NULL: it has not been fetched. */
static const Entry *find(ReadAhead *self, ReadGroup group, KeyRange range)
{
    strbuf_clear(&self->name);
    strbuf_append(&self->name, &group, sizeof group);
    bytes_put_str(&self->name, range.low);
    if (range.has_high)
        bytes_put_str(&self->name, range.high);
    const Entry *entry = strmap_get(self->entries, strbuf_str(&self->name));
    if (entry && entry->is_fetched)
        return entry;
    self->misses++;
    if (!entry && self->rehearses && self->wanted_count < WANTED_MAX &&
        self->bytes < self->bytes_max)
        want(self, group, range);
    return NULL;
}

void read_ahead_want_key(ReadAhead *self, RelationId relation, Str key)
{
    self->rehearses = true;
    find(self, (ReadGroup){relation, READ_KEY, false}, (KeyRange){.low = key});
}

void read_ahead_want_scan(ReadAhead *self, RelationId relation, KeyRange range, bool descending)
{
    self->rehearses = true;
    find(self, (ReadGroup){relation, READ_SCAN, descending}, range);
}

// --- reading ------------------------------------------------------------------------------------

static Status get(Ctx *ctx, const RemoteRead *request, Str *rows, bool *found)
{
    ReadAhead *self = cache_of(request);
    RemoteRead direct = *request;
    bool is_whole = true;

    ASSERT(rows != NULL);
    for (uint32_t i = 0; i < request->keys_count && (is_whole || self->rehearses); i++) {
        const Entry *entry = find(self, (ReadGroup){request->relation, READ_KEY, false},
                                  (KeyRange){.low = request->keys[i]});

        is_whole &= entry != NULL;
        found[i] = entry && entry->is_found;
        if (found[i])
            rows[i] = str_copy(request->scope, entry->row);
    }
    direct.snapshot = &self->inner;
    return is_whole || self->rehearses ? OK
                                       : self->inner.remote->ops->get(ctx, &direct, rows, found);
}

static Status open_rest(Ctx *ctx, CachedScan *scan)
{
    ReadAhead *self = scan->cache;
    RemoteRead *rest = &scan->rest;
    const Entry *entry =
        find(self, (ReadGroup){rest->relation, scan->kind, rest->descending}, rest->range);

    scan->rows = entry ? entry->start : (ScanStart){0};
    scan->kind = READ_REST;
    if (!entry)
        return self->rehearses ? OK : self->inner.remote->ops->scan(ctx, rest, &scan->direct);
    if (!scan->rows.has_more)
        return OK;
    Str last = scan->rows.keys[scan->rows.count - 1];
    if (rest->descending)
        rest->range = (KeyRange){rest->range.low, last, true};
    else /* the least greater key ends in a zero byte */
        rest->range.low = str_make(str_to_c(rest->scope, last), last.len + 1);
    return OK;
}

static Status scan_next(Ctx *ctx, RemoteScan *base, Str *keys, Str *values, uint32_t max,
                        uint32_t *count)
{
    Status st = OK;
    CachedScan *scan = (CachedScan *)base;
    ScanStart *rows = &scan->rows;

    if (rows->count == 0 && rows->has_more)
        TRY(open_rest(ctx, scan));
    if (scan->direct)
        return scan->direct->next(ctx, scan->direct, keys, values, max, count);
    for (*count = 0; *count < max && rows->count; ++*count, rows->count--) {
        keys[*count] = *rows->keys++;
        values[*count] = *rows->values++;
    }
done:
    return st;
}

static Status open_scan(Ctx *ctx UNUSED, const RemoteRead *request, RemoteScan **out)
{
    CachedScan *scan = scope_new(request->scope, CachedScan);
    KeyRange range = request->range;

    *scan = (CachedScan){.scan.next = scan_next,
                         .cache = cache_of(request),
                         .rest = *request,
                         .kind = READ_SCAN,
                         .rows.has_more = true};
    scan->rest.snapshot = &scan->cache->inner;
    scan->rest.range =
        (KeyRange){str_copy(request->scope, range.low),
                   range.has_high ? str_copy(request->scope, range.high) : STR(""), range.has_high};
    *out = &scan->scan;
    return OK;
}

/* The work runs on one thread. */
static Status split(Ctx *ctx UNUSED, const RemoteRead *request, uint32_t parts_max UNUSED,
                    KeyRange **out, uint32_t *count)
{
    *out = scope_new(request->scope, KeyRange);
    **out = request->range;
    *count = 1;
    return OK;
}

static const RemoteReadOps cached_ops = {.get = get, .scan = open_scan, .split = split};

// --- fetching -----------------------------------------------------------------------------------

static Str keep(ReadAhead *self, Str bytes)
{
    self->bytes += bytes.len + sizeof bytes;
    return str_copy(self->scope, bytes);
}

static Status fetch_keys(Ctx *ctx, ReadAhead *self, RemoteRead request, Entry **entries,
                         uint32_t count)
{
    Str *keys = scope_new_array(request.scope, Str, count),
        *rows = scope_new_array(request.scope, Str, count);
    bool *found = scope_new_array(request.scope, bool, count);

    for (uint32_t i = 0; i < count; i++)
        keys[i] = entries[i]->range.low;
    request.keys = keys;
    request.keys_count = count;
    Status st = self->inner.remote->ops->get(ctx, &request, rows, found);
    for (uint32_t i = 0; st == OK && i < count && self->bytes < self->bytes_max; i++) {
        entries[i]->is_fetched = true;
        entries[i]->is_found = found[i];
        if (found[i])
            entries[i]->row = keep(self, rows[i]);
    }
    return st;
}

static void keep_start(ReadAhead *self, const ScanStart *start, Entry *entry)
{
    entry->is_fetched = true;
    entry->start = *start;
    entry->start.keys = scope_new_array(self->scope, Str, start->count + 1);
    entry->start.values = scope_new_array(self->scope, Str, start->count + 1);
    for (uint32_t i = 0; i < start->count; i++) {
        entry->start.keys[i] = keep(self, start->keys[i]);
        entry->start.values[i] = keep(self, start->values[i]);
    }
}

static Status fetch_ranges(Ctx *ctx, ReadAhead *self, const RemoteRead *request, uint32_t rows,
                           Entry **entries, uint32_t count)
{
    KeyRange *ranges = scope_new_array(request->scope, KeyRange, count);
    ScanStart *starts = scope_new_array(request->scope, ScanStart, count);

    for (uint32_t i = 0; i < count; i++)
        ranges[i] = entries[i]->range;
    Status st = self->inner.remote->ops->start_scans(ctx, request, ranges, count, rows, starts);
    for (uint32_t i = 0; st == OK && i < count && self->bytes < self->bytes_max; i++)
        keep_start(self, &starts[i], entries[i]);
    return st;
}

static Status fetch_wanted(Ctx *ctx, ReadAhead *self, ReadKind kind, bool descending)
{
    Status st = OK;
    EntryList *list = &self->wanted[kind][descending];

    if (list->count == 0)
        return OK;
    RemoteRead request = {.scope = scope_open(self->scope, "round"),
                          .snapshot = &self->inner,
                          .descending = descending};
    uint32_t step = kind == READ_KEY ? ROUND_KEYS : ROUND_RANGES;

    for (uint32_t at = 0; at < list->count && self->bytes < self->bytes_max; at += step) {
        uint32_t count = MIN(step, list->count - at);
        RelationId *relations = scope_new_array(request.scope, RelationId, count);

        for (uint32_t i = 0; i < count; i++)
            relations[i] = list->data[at + i]->relation;
        request.relations = relations;
        TRY(ctx_check_cancel(ctx));
        TRY(kind == READ_KEY
                ? fetch_keys(ctx, self, request, list->data + at, count)
                : fetch_ranges(ctx, self, &request, kind == READ_SCAN ? FIRST_ROWS : LATER_ROWS,
                               list->data + at, count));
        scope_reset(request.scope);
    }
done:
    list->count = 0;
    scope_close(request.scope);
    return st;
}

/* What the last entry has beyond the limit is not charged, as a direct read would not be. */
static Status charge(Ctx *ctx, ReadAhead *self)
{
    size_t bytes = MIN(self->bytes, self->bytes_max);
    Status st = scope_charge(ctx, self->scope, bytes - self->charged_bytes);

    if (st == OK)
        self->charged_bytes = bytes;
    return st;
}

Status read_ahead_fetch(Ctx *ctx, ReadAhead *self)
{
    Status st = OK;

    for (ReadKind kind = READ_KEY; kind < READ_KINDS_COUNT; kind++) {
        for (int descending = 0; st == OK && descending < 2; descending++)
            st = fetch_wanted(ctx, self, kind, descending);
    }
    self->wanted_count = 0;
    self->misses = 0;
    return st == OK ? charge(ctx, self) : st;
}

// --- the cache ----------------------------------------------------------------------------------

ReadAhead *read_ahead_new(Scope *scope, const Snapshot *snapshot, size_t work_mem)
{
    ReadAhead *self = scope_new(scope, ReadAhead);
    size_t bytes_max = MIN(work_mem, BYTES_MAX);

    while (bytes_max && !scope_fits(scope, 2 * bytes_max))
        bytes_max /= 2;
    *self = (ReadAhead){.reader.ops = &cached_ops,
                        .scope = scope,
                        .inner = *snapshot,
                        .outer = *snapshot,
                        .entries = strmap_new(scope),
                        .bytes_max = bytes_max};
    self->outer.remote = &self->reader;
    strbuf_init_in(&self->name, scope);
    return self;
}

bool read_ahead_serves(const Snapshot *snapshot)
{
    return snapshot->remote->ops == &cached_ops;
}

const Snapshot *read_ahead_snapshot(ReadAhead *self, bool rehearses)
{
    self->rehearses = rehearses;
    self->outer.observer = rehearses ? NULL : self->inner.observer;
    return &self->outer;
}

uint64_t read_ahead_misses(const ReadAhead *self)
{
    return self->misses;
}
