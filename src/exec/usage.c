// SPDX-License-Identifier: Apache-2.0
//
// See usage.h. A database's entry is never removed, so that sessions can point to it.
// Any thread.
#include "exec/usage.h"

#include "base/array.h"
#include "base/map.h"
#include "base/memory.h"
#include "os/thread.h"

#define SHARDS_COUNT      32
#define PRUNE_ENTRIES_MIN 1024u

typedef struct UsageEntry {
    Oid database;
    uint64_t counters[USAGE_COUNTERS];
} UsageEntry;

/* An object's counters in one session. They stand for zeros once their transaction has ended. */
typedef struct TransactionEntry {
    uint64_t number;
    uint64_t counters[USAGE_DELETED + 1];
} TransactionEntry;

/* Guarded by the mutex of the session's shard. */
typedef struct UsageTransaction {
    uint64_t number;
    Scope *scope;    /* NULL until something is counted */
    U64Map *entries; /* by oid */
} UsageTransaction;

typedef struct UsageShard {
    Mutex mutex;
    Scope *scope;
    U64Map *entries;   /* by oid */
    uint32_t prune_at; /* entries */
} UsageShard;

struct UsageStats {
    UsageShard *shards[SHARDS_COUNT];
    _Atomic uint32_t sessions_count;
};

static void close_shard(void *arg)
{
    UsageShard *shard = arg;
    uint64_t oid;
    void *entry;

    for (uint32_t at = 0; u64map_next(shard->entries, &at, &oid, &entry);)
        mem_free(entry);
    mutex_free(&shard->mutex);
    scope_close(shard->scope);
}

UsageStats *usage_stats_new(Scope *scope)
{
    UsageStats *stats = scope_new(scope, UsageStats);

    for (size_t i = 0; i < SHARDS_COUNT; i++) {
        Scope *own = scope_open(NULL, "usage counters");
        UsageShard *shard = stats->shards[i] = scope_new(own, UsageShard);
        *shard =
            (UsageShard){.scope = own, .entries = u64map_new(own), .prune_at = PRUNE_ENTRIES_MIN};
        mutex_init(&shard->mutex);
        scope_defer(scope, close_shard, shard);
    }
    return stats;
}

static UsageEntry *entry_locked(UsageShard *shard, Oid object, Oid database)
{
    UsageEntry *entry = u64map_get(shard->entries, object);

    if (entry == NULL) {
        entry = mem_alloc_zero(sizeof *entry);
        entry->database = database;
        u64map_put(shard->entries, object, entry);
    }
    return entry;
}

static void forget_transactions(void *arg)
{
    UsageTransaction *transaction = arg;

    scope_close(transaction->scope);
    *transaction = (UsageTransaction){0};
}

static uint64_t *transaction_counters_locked(UsageTransaction *transaction, Oid object)
{
    if (transaction->scope == NULL) {
        transaction->scope = scope_open(NULL, "transaction counters");
        transaction->entries = u64map_new(transaction->scope);
    }
    TransactionEntry *entry = u64map_get(transaction->entries, object);

    if (entry == NULL) {
        entry = scope_new(transaction->scope, TransactionEntry);
        u64map_put(transaction->entries, object, entry);
    }
    if (entry->number != transaction->number)
        *entry = (TransactionEntry){.number = transaction->number};
    return entry->counters;
}

uint64_t usage_read_transaction(const UsageHandle *usage, Oid object, UsageCounter counter)
{
    ASSERT(counter <= USAGE_DELETED);
    mutex_lock(&usage->shard->mutex);
    uint64_t value = transaction_counters_locked(usage->transaction, object)[counter];
    mutex_unlock(&usage->shard->mutex);
    return value;
}

UsageHandle usage_open(UsageStats *stats, Scope *scope, Oid database)
{
    UsageShard *shard = stats->shards[atomic_fetch_add(&stats->sessions_count, 1) % SHARDS_COUNT];

    mutex_lock(&shard->mutex);
    UsageHandle usage = {shard, entry_locked(shard, database, database),
                         scope_new(scope, UsageTransaction)};
    mutex_unlock(&shard->mutex);
    scope_defer(scope, forget_transactions, usage.transaction);
    return usage;
}

static void accumulate(uint64_t *counters, UsageCounter counter, uint64_t amount)
{
    counters[counter] =
        counter < USAGE_LAST_VACUUM ? counters[counter] + amount : MAX(counters[counter], amount);
}

void usage_add(const UsageHandle *usage, Oid object, UsageCounter counter, uint64_t amount)
{
    if (usage == NULL || amount == 0)
        return;
    mutex_lock(&usage->shard->mutex);
    accumulate(usage->database->counters, counter, amount);
    if (object && counter <= USAGE_DELETED)
        transaction_counters_locked(usage->transaction, object)[counter] += amount;
    if (object)
        accumulate(entry_locked(usage->shard, object, usage->database->database)->counters, counter,
                   amount);
    mutex_unlock(&usage->shard->mutex);
}

void usage_end_transaction(const UsageHandle *usage, bool committed, Oid index, uint64_t scans,
                           uint64_t rows)
{
    uint64_t *database = usage->database->counters;

    mutex_lock(&usage->shard->mutex);
    usage->transaction->number++;
    if (usage->transaction->scope && u64map_count(usage->transaction->entries) > PRUNE_ENTRIES_MIN)
        forget_transactions(usage->transaction);
    database[committed ? USAGE_COMMITS : USAGE_ROLLBACKS]++;
    database[USAGE_INDEX_SCANS] += scans;
    database[USAGE_INDEX_ROWS] += rows;
    if (index && (scans || rows)) {
        uint64_t *own = entry_locked(usage->shard, index, usage->database->database)->counters;
        own[USAGE_INDEX_SCANS] += scans;
        own[USAGE_INDEX_ROWS] += rows;
    }
    mutex_unlock(&usage->shard->mutex);
}

static void prune_locked(UsageShard *shard, const Catalog *catalog)
{
    Scope *scope = scope_open(NULL, "dropped objects");
    ARRAY(uint64_t) dropped = {0};
    uint64_t oid;
    void *entry;

    for (uint32_t at = 0; u64map_next(shard->entries, &at, &oid, &entry);) {
        Oid database = ((UsageEntry *)entry)->database;
        Oid needed = database == catalog_database_oid(catalog) ? (Oid)oid : database;
        if (oid != database && catalog_by_oid(catalog, needed) == NULL)
            array_push(scope, &dropped, oid);
    }
    for (uint32_t i = 0; i < dropped.count; i++)
        mem_free(u64map_remove(shard->entries, dropped.data[i]));
    shard->prune_at = u64map_count(shard->entries) + PRUNE_ENTRIES_MIN;
    scope_close(scope);
}

void usage_prune(const UsageHandle *usage, const Catalog *catalog)
{
    UsageShard *shard = usage->shard;

    mutex_lock(&shard->mutex);
    if (u64map_count(shard->entries) >= shard->prune_at)
        prune_locked(shard, catalog);
    mutex_unlock(&shard->mutex);
}

void usage_read(UsageStats *stats, Oid object, uint64_t out[USAGE_COUNTERS])
{
    memset(out, 0, USAGE_COUNTERS * sizeof *out);
    for (size_t i = 0; i < SHARDS_COUNT; i++) {
        UsageShard *shard = stats->shards[i];
        mutex_lock(&shard->mutex);
        const UsageEntry *entry = u64map_get(shard->entries, object);
        for (UsageCounter counter = 0; entry && counter < USAGE_COUNTERS; counter++)
            accumulate(out, counter, entry->counters[counter]);
        mutex_unlock(&shard->mutex);
    }
}

void usage_reset(UsageStats *stats, Oid database, Oid object)
{
    uint64_t oid;
    void *value;

    for (size_t i = 0; i < SHARDS_COUNT; i++) {
        UsageShard *shard = stats->shards[i];
        mutex_lock(&shard->mutex);
        for (uint32_t at = 0; u64map_next(shard->entries, &at, &oid, &value);) {
            UsageEntry *entry = value;
            if (entry->database == database && (object == OID_INVALID || oid == object))
                memset(entry->counters, 0, sizeof entry->counters);
        }
        mutex_unlock(&shard->mutex);
    }
}
