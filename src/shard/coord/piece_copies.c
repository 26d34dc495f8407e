// SPDX-License-Identifier: Apache-2.0
//
// Each probe earns its piece credit, counted in rows that could have been fetched in its time. A
// fetch begins when the credit reaches the piece's estimated size, and pauses at twice the credit
// if the estimate was too low. So copying takes at most about twice the time of the probes before
// it. See piece_copies.h.
#include "shard/coord/piece_copies.h"

/* The time of a round trip, of a call within the node, and of each probe in either. */
#define FAR_ROUND_ROWS   256u
#define NEAR_ROUND_ROWS  32u
#define PROBE_ROWS       4u
/* So many bytes take as long as another row. */
#define ROW_BYTES        128u
/* A statement with fewer rounds keeps no account, and a piece in fewer is not copied. */
#define UNCOUNTED_ROUNDS 8u
#define PIECE_ROUNDS_MIN 4u
#define CREDIT_MIN       256u
#define FETCH_ROWS_MAX   16384u
/* If plans read more of the copies on average, they run faster at the shards. */
#define PLAN_ROWS_MAX    2048u
#define PLANS_ON_TRUST   16u

struct PieceCopy {
    struct PieceCopies *all;
    /* It serves reads at this timestamp, with an own mark in this closed interval. */
    Timestamp read_ts;
    WriteMark first_mark, last_mark;
    uint64_t credit, due_credit, spent;
    uint64_t last_round, rounds_count;
    Scope *scope;       /* of the rows; NULL: none were fetched */
    ARRAY(Str) chunks;  /* pairs of a key and a row, as the set has sent them */
    Str last_key;       /* in those */
    size_t pairs_count; /* the same */
    const char **pairs; /* where each begins; set with the next */
    bool is_complete;
    bool is_too_large; /* for the budget; this outlasts the snapshot */
};

typedef struct PieceCopies {
    Scope *scope;
    U64Map *by_piece;
    /* How often a plan has run here instead of at the shards, and the rows scanned since then. */
    uint64_t plans_count, scanned_rows;
} PieceCopies;

static uint64_t piece_key(SetId set, RelationId piece)
{
    return (uint64_t)set << 32 | piece;
}

static bool is_far(const RemoteTxn *self, SetId set)
{
    return self->coordinator->leaders[set] != shard_own_id(self->coordinator->service);
}

// --- validity -----------------------------------------------------------------------------------

/* The timestamp at which the set would read. 0 if the set must first confirm that it is recent. */
static Timestamp settled_ts(const RemoteTxn *self, const PieceRead *read)
{
    SetHeader header = {.read_ts = read->read_ts};

    read_time_stamp(self, read->shard->set, &header);
    return header.flags & HEADER_LATEST ? 0 : header.read_ts;
}

/* SHARD-23. */
static bool serves(const PieceCopy *copy, Timestamp ts, WriteMark own_mark)
{
    return ts && copy->read_ts == ts && copy->first_mark <= own_mark && own_mark <= copy->last_mark;
}

static void forget(PieceCopy *copy)
{
    scope_close(copy->scope);
    *copy = (PieceCopy){.all = copy->all, .is_too_large = copy->is_too_large};
}

/* A snapshot that sees all of the branch's writes reads the same until the piece is written. */
static void begin_account(const RemoteTxn *self, PieceCopy *copy, const PieceRead *read,
                          Timestamp ts)
{
    const RemoteBranch *branch = self->branches[read->shard->set];
    WriteMark last_op = branch ? branch->last_op : 0;

    forget(copy);
    copy->read_ts = ts;
    copy->first_mark = MIN(last_op + 1, read->own_mark);
    copy->last_mark = last_op < read->own_mark ? UINT64_MAX : read->own_mark;
    copy->due_credit = CREDIT_MIN;
}

void copies_note_write(RemoteTxn *self, SetId set, RelationId piece, WriteMark mark)
{
    PieceCopy *copy =
        self->copies ? u64map_get(self->copies->by_piece, piece_key(set, piece)) : NULL;

    if (copy)
        copy->last_mark = MIN(copy->last_mark, mark);
}

void copies_note_undo(RemoteTxn *self, WriteMark mark)
{
    uint64_t key;
    void *copy;

    for (uint32_t at = 0; self->copies && u64map_next(self->copies->by_piece, &at, &key, &copy);) {
        if (mark < ((PieceCopy *)copy)->first_mark)
            forget(copy);
    }
}

const PieceCopy *copies_find(RemoteTxn *self, const PieceRead *read)
{
    if (!self->copies || self->has_changed_maps)
        return NULL;
    const PieceCopy *copy =
        u64map_get(self->copies->by_piece, piece_key(read->shard->set, read->shard->piece));

    return copy && copy->is_complete && serves(copy, settled_ts(self, read), read->own_mark) ? copy
                                                                                             : NULL;
}

void remote_drop_copies(RemoteTxn *self)
{
    mutex_lock(&self->mutex);
    if (self->copies)
        scope_close(self->copies->scope);
    self->copies = NULL;
    self->probe_rounds = 0;
    mutex_unlock(&self->mutex);
}

// --- fetching -----------------------------------------------------------------------------------

/* Sets *out to NULL if the budget or the node's memory does not allow it. */
static Status try_alloc(Ctx *ctx, PieceCopy *copy, size_t bytes, void **out)
{
    Status st = scope_alloc_data(ctx, copy->scope, MAX(bytes, 1), out);

    if (st != E_OUT_OF_MEMORY)
        return st;
    error_clear(ctx);
    *out = NULL;
    copy->is_too_large = true;
    forget(copy);
    return OK;
}

static Status keep_chunk(Ctx *ctx, PieceCopy *copy, Str chunk)
{
    void *bytes;
    Status st = try_alloc(ctx, copy, chunk.len, &bytes);

    if (st != OK || !bytes)
        return st;
    ByteReader reader = {.rest = str_make(memcpy(bytes, chunk.ptr, chunk.len), chunk.len)};

    array_push(copy->scope, &copy->chunks, reader.rest);
    copy->spent += chunk.len / ROW_BYTES;
    for (; reader.rest.len && !reader.bad; copy->pairs_count++, copy->spent++) {
        copy->last_key = bytes_take_str(&reader);
        bytes_take_str(&reader);
    }
    st = call_check(ctx, &reader);
    if (st != OK)
        forget(copy);
    return st;
}

static Status list_pairs(Ctx *ctx, PieceCopy *copy)
{
    void *pairs;
    size_t count = 0;
    Status st = try_alloc(ctx, copy, copy->pairs_count * sizeof *copy->pairs, &pairs);

    if (st != OK || !pairs)
        return st;
    copy->pairs = pairs;
    for (uint32_t i = 0; i < copy->chunks.count; i++) {
        for (ByteReader reader = {.rest = copy->chunks.data[i]}; reader.rest.len;) {
            copy->pairs[count++] = reader.rest.ptr;
            bytes_take_str(&reader);
            bytes_take_str(&reader);
        }
    }
    ASSERT(count == copy->pairs_count);
    copy->is_complete = true;
    return OK;
}

static Status fetch_chunk(Ctx *ctx, RemoteTxn *self, const PieceRead *read, PieceCopy *copy)
{
    Status st = OK;
    KeyRange rest = {0};
    StrBuf *out = remote_request(self, read->shard->set, CALL_SCAN, read->read_ts, NULL);

    if (copy->pairs_count) /* the least greater key ends in a zero byte */
        rest.low = str_make(str_to_c(self->scratch, copy->last_key), copy->last_key.len + 1);
    bytes_put_u64(out, read->own_mark);
    bytes_put_u8(out, false);
    bytes_put_u32(out, (uint32_t)MIN(2 * copy->credit - copy->spent, FETCH_ROWS_MAX));
    bytes_put_u32(out, read->shard->piece);
    key_range_encode(out, rest);
    TRY(remote_exchange(ctx, self));
    TRY(read_time_accept(ctx, self));
    ByteReader *reply = remote_reply(self, read->shard->set);
    Str chunk = bytes_take_str(reply);
    bool has_more = bytes_take_u8(reply);

    TRY(call_check(ctx, reply));
    TRY(keep_chunk(ctx, copy, chunk));
    if (!has_more && !copy->is_too_large)
        TRY(list_pairs(ctx, copy));
done:
    return st;
}

static Status fetch(Ctx *ctx, RemoteTxn *self, const PieceRead *read, PieceCopy *copy)
{
    Status st = OK;
    size_t bytes_max = txn_profile(self->txn).copy_bytes_max;
    uint64_t rows, bytes;

    if (!copy->scope) {
        storage_relation_size(self->coordinator->node->storage, read->relation, &rows, &bytes);
        copy->is_too_large = bytes / read->shards_count > bytes_max;
        copy->due_credit = (rows + bytes / ROW_BYTES) / read->shards_count;
        if (copy->is_too_large || copy->credit < copy->due_credit)
            return OK;
        copy->scope = scope_open(self->copies->scope, "copy of a piece");
    }
    scope_set_budget(self->copies->scope, bytes_max);
    while (!copy->is_complete && !copy->is_too_large && copy->spent < 2 * copy->credit) {
        TRY(ctx_check_cancel(ctx));
        TRY(fetch_chunk(ctx, self, read, copy));
    }
    copy->due_credit = copy->spent;
done:
    return st;
}

bool copies_begin_round(RemoteTxn *self)
{
    if (++self->probe_rounds <= UNCOUNTED_ROUNDS || self->has_changed_maps ||
        txn_profile(self->txn).copy_bytes_max == 0 || shard_on_event_loop())
        return false;
    if (!self->copies) {
        Scope *scope = scope_open(self->scope, "copies of pieces");

        scope_set_pool(scope, storage_pool(self->coordinator->node->storage));
        self->copies = scope_new(scope, PieceCopies);
        *self->copies = (PieceCopies){.scope = scope, .by_piece = u64map_new(scope)};
    }
    return true;
}

Status copies_note_probe(Ctx *ctx, RemoteTxn *self, const PieceRead *read, uint32_t probes_count)
{
    PieceCopies *all = self->copies;
    uint64_t key = piece_key(read->shard->set, read->shard->piece);
    PieceCopy *copy = u64map_get(all->by_piece, key);
    Timestamp ts = settled_ts(self, read);

    if (!ts || (copy && copy->is_too_large))
        return OK;
    if (!copy) {
        copy = scope_new(all->scope, PieceCopy);
        copy->all = all;
        u64map_put(all->by_piece, key, copy);
    }
    if (!serves(copy, ts, read->own_mark))
        begin_account(self, copy, read, ts);
    if (copy->is_complete)
        return OK;
    uint32_t round_rows = is_far(self, read->shard->set) ? FAR_ROUND_ROWS : NEAR_ROUND_ROWS;

    copy->credit += PROBE_ROWS + round_rows / probes_count;
    copy->rounds_count += copy->last_round != self->probe_rounds;
    copy->last_round = self->probe_rounds;
    if (copy->credit < copy->due_credit || copy->rounds_count < PIECE_ROUNDS_MIN)
        return OK;
    return fetch(ctx, self, read, copy);
}

// --- reading ------------------------------------------------------------------------------------

/* The pairs were checked when they came. */
static Str str_at(const char *at)
{
    uint32_t length;

    memcpy(&length, at, sizeof length);
    return str_make(at + sizeof length, length);
}

/* The number of pairs with a smaller key. */
static size_t count_below(const PieceCopy *copy, Str key)
{
    size_t low = 0, high = copy->pairs_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (str_compare(str_at(copy->pairs[middle]), key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool piece_copy_get(const PieceCopy *copy, Str key, Str *row)
{
    size_t at = count_below(copy, key);

    if (at == copy->pairs_count || !str_equal(str_at(copy->pairs[at]), key))
        return false;
    *row = str_at(copy->pairs[at] + sizeof(uint32_t) + key.len);
    return true;
}

bool piece_copy_scan(const PieceCopy *copy, KeyRange range, bool descending, uint32_t rows_max,
                     size_t bytes_max, StrBuf *out)
{
    size_t first = count_below(copy, range.low), start = out->len;
    size_t end = range.has_high ? count_below(copy, range.high) : copy->pairs_count;

    for (; first < end && rows_max && out->len - start < bytes_max; rows_max--) {
        const char *pair = copy->pairs[descending ? --end : first++];
        Str key = str_at(pair), row = str_at(key.ptr + key.len);

        strbuf_append(out, pair, (size_t)(row.ptr + row.len - pair));
        copy->all->scanned_rows += copy->all->plans_count > 0;
    }
    return first < end;
}

// --- plans --------------------------------------------------------------------------------------

typedef struct Answer {
    bool has_far, lacks_copy;
} Answer;

/* The shards of one relation that the question is about. */
static Status ask_relation(Ctx *ctx, RemoteTxn *self, const CopyQuestion *question, uint32_t at,
                           Answer *answer)
{
    Status st = OK;
    const Snapshot *snapshot = question->snapshot;
    const ShardMap *map = NULL;

    TRY(maps_at_snapshot(ctx, self, snapshot, question->relations[at], &map));
    PieceRead read = {.read_ts = snapshot->cluster_ts,
                      .own_mark = remote_own_mark(snapshot),
                      .relation = question->relations[at],
                      .shards_count = map->count};
    uint32_t first = question->first_shard;
    uint32_t end = question->end_shard ? question->end_shard : map->count;

    ASSERT(first < end && end <= map->count);
    for (read.shard = map->shards + first; read.shard < map->shards + end; read.shard++) {
        if (question->replaces_plan)
            TRY(copies_note_probe(ctx, self, &read, (end - first) * question->relations_count));
        if (!is_far(self, read.shard->set))
            continue;
        answer->has_far = true;
        answer->lacks_copy |= copies_find(self, &read) == NULL;
    }
done:
    return st;
}

static Status narrow_to_range(Ctx *ctx, RemoteTxn *self, CopyQuestion *question)
{
    const ShardMap *map = NULL;
    uint32_t slot;
    Status st = maps_at_snapshot(ctx, self, question->snapshot, question->relations[0], &map);

    if (st == OK && shard_key_range_slot(self->scratch, &map->spec.key, *question->range, &slot)) {
        question->first_shard = (uint32_t)(shard_map_at_slot(map, slot) - map->shards);
        question->end_shard = question->first_shard + 1;
    }
    return st;
}

Status remote_has_copies(Ctx *ctx, const CopyQuestion *question, bool *out)
{
    Status st = OK;
    RemoteTxn *self = snapshot_remote(question->snapshot);
    CopyQuestion narrowed = *question;
    Answer answer = {0};

    *out = false;
    TRY(remote_enter_briefly(ctx, self));
    if (question->replaces_plan ? !copies_begin_round(self) : !self->copies)
        goto done;
    PieceCopies *all = self->copies;

    if (question->replaces_plan) {
        if (all->scanned_rows > PLAN_ROWS_MAX * (all->plans_count + PLANS_ON_TRUST))
            goto done;
        TRY(remote_settle_batch(ctx, self));
    }
    if (question->range)
        TRY(narrow_to_range(ctx, self, &narrowed));
    for (uint32_t i = 0; i < question->relations_count; i++)
        TRY(ask_relation(ctx, self, &narrowed, i, &answer));
    *out = answer.has_far && !answer.lacks_copy;
    all->plans_count += *out && question->replaces_plan;
done:
    return remote_leave(self, st);
}
