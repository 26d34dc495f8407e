// SPDX-License-Identifier: Apache-2.0
//
// An entry's number is a write number, which is valid in all branches of a transaction. A scan
// merges the local journal with the sets', which the shard layer merges. See journal.h.
#include "txn/journal/journal.h"

#include "base/network_bytes.h"
#include "storage/journal/journal.h"
#include "txn/txn_int.h"

#define STEP_ENTRIES 32u

Status txn_journal_append(Ctx *ctx, Txn *txn, const KeyPlace *near, uint32_t rows, Str entry)
{
    WriteMark mark = txn_take_mark(txn);
    JournalKey key;
    RowOp op = {ROW_OP_PUT, 0, RELATION_JOURNAL, journal_key(&key, 0, mark + rows), entry};

    writeset_skip_to(txn->writes, mark + rows);
    if (!relation_is_sharded(near->relation))
        return txn_put_unlocked(ctx, txn, op.relation, op.key, op.row);
    return txn->manager->remote.ops->journal(ctx, txn_remote(txn), near, &op);
}

void txn_journal_set_origin(Txn *txn, JournalOrigin origin)
{
    txn->origin_commits = origin.commits;
    txn->origin_table = origin.table;
}

JournalOrigin txn_journal_origin(const Txn *txn)
{
    return (JournalOrigin){txn->origin_commits, txn->origin_table};
}

typedef struct Side {
    Str keys[STEP_ENTRIES], rows[STEP_ENTRIES];
    uint32_t at, count;
    bool has_ended;
} Side;

struct JournalScan {
    RawScan *local;
    RemoteScan *remote;
    bool descending;
    Side sides[2];
};

static Status open_scan(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation,
                        KeyRange range, bool descending, JournalScan **out)
{
    Status st = OK;
    JournalScan *scan = *out = scope_new(scope, JournalScan);
    RemoteRead request = {.scope = scope,
                          .snapshot = snapshot,
                          .relation = relation,
                          .range = range,
                          .descending = descending};

    scan->descending = descending;
    TRY(table_raw_scan_open(ctx, scope, snapshot, relation, range, descending, &scan->local));
    scan->remote = snapshot->remote ? snapshot->remote->ops->scan_sets(&request) : NULL;
    scan->sides[1].has_ended = !scan->remote;
done:
    return st;
}

Status journal_scan_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot, KeyRange range,
                         bool descending, JournalScan **out)
{
    return open_scan(ctx, scope, snapshot, RELATION_JOURNAL, range, descending, out);
}

Status journal_scan_audit(Ctx *ctx, Scope *scope, const Snapshot *snapshot, KeyRange range,
                          JournalScan **out)
{
    return open_scan(ctx, scope, snapshot, RELATION_AUDIT, range, false, out);
}

Status journal_scan_next(Ctx *ctx, JournalScan *scan, JournalEntry *out)
{
    Status st = OK;
    Side *first = NULL;

    *out = (JournalEntry){0};
    for (Side *side = scan->sides; side < scan->sides + 2; side++) {
        if (side->at == side->count && !side->has_ended) {
            TRY(side == scan->sides ? table_raw_scan_next(ctx, scan->local, side->keys, side->rows,
                                                          STEP_ENTRIES, &side->count)
                                    : scan->remote->next(ctx, scan->remote, side->keys, side->rows,
                                                         STEP_ENTRIES, &side->count));
            side->at = 0;
            side->has_ended = side->count == 0;
        }
        if (!side->has_ended &&
            (!first ||
             (str_compare(side->keys[side->at], first->keys[first->at]) < 0) != scan->descending))
            first = side;
    }
    if (!first)
        goto done;
    ByteReader key = {.rest = first->keys[first->at]};
    out->key = key.rest;
    out->bytes = first->rows[first->at++];
    out->ts = network_take_uint(&key, 8);
    out->number = network_take_uint(&key, 8);
    if (key.bad || out->ts == 0)
        FAIL(ctx, E_DATA_CORRUPTED, "the change journal has a malformed key");
done:
    return st;
}

uint64_t txn_manager_trim_journals(TxnManager *manager, Timestamp floor_ts)
{
    return manager->remote.has_shards
               ? manager->remote.ops->trim_journals(manager->remote.arg, floor_ts)
               : 0;
}
