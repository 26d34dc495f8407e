// SPDX-License-Identifier: Apache-2.0
//
// Making promises, and the listings of the commit logs that may have some. A listing's row is the
// log's incarnation and the set's own. See promises.h.
#include "shard/set/promises.h"

#include "storage/overflow/overflow.h"
#include "storage/write/load.h"

/* Larger writes would cost more on their way through the coordinator than a prepare does. */
#define IMAGE_BYTES_MAX ((uint64_t)64 << 10)
/* A set cannot fail over while a log that it lists has no quorum, and listing one again costs only
   a commit. */
#define LISTING_IDLE_NS (3000 * SHARD_MS_NS)

static const char installed_key[] = {STATE_INSTALLED, 0};

// --- listings -----------------------------------------------------------------------------------

static Status load_listing(Ctx *ctx, void *arg, Str key, Str row)
{
    Participant *self = arg;
    ByteReader reader = {.rest = row};

    if (key.ptr[0] != STATE_LISTING)
        return STATUS_ENOUGH;
    Listing listing = {.exists = true, .used_ns = clock_mono_ns()};
    listing.log_incarnation = bytes_take_u32(&reader);
    listing.own_incarnation = bytes_take_u32(&reader);
    if (reader.bad || key.len != 2 || !set_id_is_valid((uint8_t)key.ptr[1]))
        return error_raise(ctx, E_DATA_CORRUPTED, "a set has a malformed row about a commit log");
    self->listings[(uint8_t)key.ptr[1]] = listing;
    self->is_recovering = true;
    return OK;
}

Status promises_load(Ctx *ctx, Participant *self)
{
    static const char first[] = {STATE_LISTING};

    memset(self->listings, 0, sizeof self->listings);
    return rows_each(ctx, self->node->storage,
                     &(KeyPlace){RELATION_SHARD_STATE, str_make(first, sizeof first)}, load_listing,
                     self);
}

/* `listing` NULL deletes the row. Returns when that is durable. REQUIRES(listing_mutex) */
static Status write_listing(Ctx *ctx, Participant *self, SetId log, const Listing *listing)
{
    Status st = OK;
    const char bytes[] = {STATE_LISTING, (char)log};
    Str key = str_make(bytes, sizeof bytes);
    WriteSet *set = writeset_new();
    StrBuf row = {0};

    if (listing) {
        bytes_put_u32(&row, listing->log_incarnation);
        bytes_put_u32(&row, listing->own_incarnation);
        TRY(writeset_put(ctx, set, RELATION_SHARD_STATE, key, strbuf_str(&row), TIMESTAMP_MAX));
    } else {
        TRY(writeset_delete(ctx, set, RELATION_SHARD_STATE, key, TIMESTAMP_MAX));
    }
    TRY(participant_write_durably(ctx, self, set));
done:
    strbuf_free(&row);
    writeset_free(set);
    return st;
}

static bool is_usable_locked(const Participant *self, SetId log, uint32_t incarnation)
{
    return self->listings[log].is_usable && self->listings[log].log_incarnation >= incarnation;
}

/* SHARD-25. Entered and left with the mutex held. */
static Status ensure_listed_locked(Ctx *ctx, Participant *self, SetId log, uint32_t incarnation)
{
    Status st = OK;
    Listing listing = {.exists = true,
                       .is_usable = true,
                       .log_incarnation = incarnation,
                       .own_incarnation = cluster_incarnation(self->term)};

    if (LIKELY(is_usable_locked(self, log, incarnation)))
        return OK;
    mutex_unlock(&self->mutex);
    mutex_lock(&self->listing_mutex);
    mutex_lock(&self->mutex);
    if (!is_usable_locked(self, log, incarnation)) {
        self->listings[log].exists = true;
        mutex_unlock(&self->mutex);
        st = write_listing(ctx, self, log, &listing);
        mutex_lock(&self->mutex);
        if (st == OK)
            self->listings[log] = listing;
    }
    mutex_unlock(&self->listing_mutex);
    return st;
}

static bool has_promise_locked(const Participant *self, SetId log)
{
    const OrderEntry *entry = self->order.entries;

    while (entry && !(((const Prepare *)entry)->promised_in && txn_name_anchor(entry->name) == log))
        entry = entry->next;
    return entry != NULL;
}

/* The deletion follows the log's commits in the set's own log, so they are durable when it is. */
static Status unlist(Ctx *ctx, Participant *self, SetId log, int64_t idle_since_ns)
{
    Listing *listing = &self->listings[log];

    mutex_lock(&self->listing_mutex);
    mutex_lock(&self->mutex);
    bool is_idle =
        listing->exists && listing->used_ns <= idle_since_ns && !has_promise_locked(self, log);
    listing->is_usable &= !is_idle;
    mutex_unlock(&self->mutex);
    Status st = is_idle ? write_listing(ctx, self, log, NULL) : OK;
    mutex_lock(&self->mutex);
    listing->exists &= !is_idle || st != OK;
    mutex_unlock(&self->mutex);
    mutex_unlock(&self->listing_mutex);
    return st;
}

Status promises_drop_listing(Ctx *ctx, Participant *self, SetId log)
{
    return unlist(ctx, self, log, INT64_MAX);
}

Status promises_unlist_idle(Ctx *ctx, Participant *self)
{
    Status st = OK;
    int64_t idle_since_ns = clock_mono_ns() - LISTING_IDLE_NS;

    for (SetId log = 1; st == OK && log < SETS_MAX; log++)
        st = unlist(ctx, self, log, idle_since_ns);
    return st;
}

// --- promising ----------------------------------------------------------------------------------

/* A repair may install an image on a replica that lacks earlier commits. A stub would then refer to
   large values that are not there. */
bool promise_fits(Scope *scope, const WriteSet *writes)
{
    if (writeset_first_load(writes) || writeset_encoded_bytes(writes) > IMAGE_BYTES_MAX)
        return false;
    WriteIter *iter = writeset_iter_new(scope, writes);

    for (WriteItem item; writeset_iter_next(iter, &item);) {
        if (overflow_is_stub(item.row))
            return false;
    }
    return true;
}

bool promise_would_block(const Served *call, TxnName name)
{
    Participant *self = call->participant;
    const Branch *branch = call->branch;
    SetId log = txn_name_anchor(name);

    if (!branch->number || call->body.rest.len > sizeof(Timestamp) || /* SERIALIZABLE reads */
        !promise_fits(call->scope, txn_branch_writes(branch->txn)) ||
        !participant_is_durable(self, branch->met_ts) ||
        shard_failpoint_is_set(self->service, "prepare-received") ||
        shard_failpoint_is_set(self->service, "prepare-logged"))
        return true;
    mutex_lock(&self->mutex);
    bool is_listed = is_usable_locked(self, log, cluster_incarnation(txn_name_term(name)));
    self->listings[log].used_ns = clock_mono_ns();
    mutex_unlock(&self->mutex);
    return !is_listed;
}

static Str encode_image(Scope *scope, const WriteSet *writes)
{
    size_t bytes = writeset_encoded_bytes(writes), done = 0;
    char *image = scope_alloc(scope, bytes + 1);
    WriteEncoder *encoder = writeset_encoder_new(scope, writes);

    for (size_t count = 1; done < bytes && count; done += count)
        count = writeset_encode(encoder, image + done, bytes - done);
    ASSERT(done == bytes);
    return str_make(image, bytes);
}

Status promises_add(Ctx *ctx, Served *call, TxnName name, Txn *txn, Timestamp least_ts)
{
    Participant *self = call->participant;
    SetId log = txn_name_anchor(name);
    Promise promise = {self->set, self->term, encode_image(call->scope, txn_branch_writes(txn))};
    Prepare *prepare = prepare_new(name, txn);

    shard_failpoint(self->service, "prepare-received", &self->is_serving);
    Status st = participant_await_durable(ctx, self, call->branch->met_ts); /* SHARD-26 */
    mutex_lock(&self->mutex);
    if (st == OK)
        st = ensure_listed_locked(ctx, self, log, cluster_incarnation(txn_name_term(name)));
    if (st == OK) {
        prepare->promised_in = self;
        self->transactions++; /* a transfer of the leadership would abort it */
        prepare->since_ns = self->listings[log].used_ns = clock_mono_ns();
        order_add(&self->order, &prepare->entry, false);
        order_learn(&self->order, name, OUTCOME_OPEN, least_ts);
        bytes_put_u64(call->reply, prepare->entry.ts);
        commit_record_put_promise(call->reply, &promise);
    } else {
        prepare_free(prepare);
    }
    mutex_unlock(&self->mutex);
    shard_failpoint(self->service, "prepare-logged", &self->is_serving);
    return st;
}

// --- installing ---------------------------------------------------------------------------------

Status promises_note_installed(Ctx *ctx, WriteSet *writes, Timestamp ts)
{
    return writeset_put(ctx, writes, RELATION_SHARD_STATE,
                        str_make(installed_key, sizeof installed_key),
                        str_make((const char *)&ts, sizeof ts), TIMESTAMP_MAX);
}

Status promises_read_installed(Ctx *ctx, Storage *storage, Timestamp *out)
{
    Scope *scope = scope_open(NULL, "installed promises");
    KeyPlace place = {RELATION_SHARD_STATE, str_make(installed_key, sizeof installed_key)};
    ByteReader row = {0};
    bool found = false;
    Status st = rows_get(ctx, scope, storage, &place, &row.rest, &found);

    *out = st == OK && found ? bytes_take_u64(&row) : 0;
    scope_close(scope);
    return st;
}
