// SPDX-License-Identifier: Apache-2.0
//
// Hints are keyed like the change journal's entries, but are never in a set.
// See sync.h.
#include "txn/journal/sync.h"

#include "os/random.h"
#include "storage/export/timeline.h"
#include "storage/journal/journal.h"
#include "txn/txn_int.h"

Status txn_get_newest(Ctx *ctx, Scope *scope, Txn *txn, const KeyPlace *place, Str *out)
{
    Snapshot snapshot = {.view = storage_view_pin(txn->manager->storage),
                         .read_ts = TIMESTAMP_MAX,
                         .own = txn->writes};
    bool found = false;
    Status st = table_get(ctx, scope, &snapshot, place->relation, place->key, out, &found);

    *out = st == OK && found ? str_copy(scope, *out) : STR("");
    storage_view_unpin(snapshot.view);
    return st;
}

Status txn_append_hint(Ctx *ctx, Txn *txn, Str hint)
{
    JournalKey key;

    return txn_put_unlocked(ctx, txn, RELATION_HINTS, journal_key(&key, 0, txn_take_mark(txn)),
                            hint);
}

static Status find_site(Ctx *ctx, TxnManager *manager)
{
    Scope *scope = scope_open(NULL, "timeline");
    TimelineHistory history;
    Status st = timeline_read(ctx, scope, manager->storage, &history);
    uint64_t none = 0, id = st == OK ? timeline_current(&history)->id : 0;

    if (st == E_CANNOT_CONNECT_NOW) { /* a database in memory has no timeline */
        error_clear(ctx);
        st = random_entropy(ctx, &id, sizeof id);
    }
    atomic_compare_exchange_strong(&manager->site, &none, id);
    scope_close(scope);
    return st;
}

Status txn_site(Ctx *ctx, Txn *txn, uint64_t *site, uint64_t *counter)
{
    Status st = txn->manager->site ? OK : find_site(ctx, txn->manager);

    *site = txn->manager->site;
    *counter = storage_installed_ts(txn->manager->storage);
    return st;
}

bool txn_manager_is_site(const TxnManager *manager)
{
    return manager->site != 0;
}

Str *txn_synced_key(Txn *txn)
{
    return &txn->synced_key;
}
