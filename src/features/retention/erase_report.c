// SPDX-License-Identifier: Apache-2.0
//
// The server does not know where backups go, so each node lists the times at which it was copied,
// in the file "copies" of its directory: a format byte, then timestamps. A directory that lies in
// an object store can be discarded, so the store gets these times too. See erase_report.h.
#include "features/retention/erase_report.h"

#include "audit/keys.h"
#include "bucket/bucket.h"
#include "bucket/collect.h"
#include "bucket/member/parts.h"
#include "bucket/share.h"
#include "catalog/acl.h"
#include "catalog/system_views.h"
#include "features/iceberg/iceberg.h"
#include "features/retention/erase_copies.h"
#include "features/retention/retention_int.h"
#include "features/stream/slots.h"
#include "monitor/cluster_activity.h"
#include "monitor/replication.h"
#include "os/clock.h"
#include "session/audit/node_audit.h"
#include "storage/export/retention.h"
#include "storage/remote_files.h"
#include "txn/journal/sync.h"
#include "types/datetime.h"

#include <stdlib.h>

#define COPIES_PATH   "%s/copies"
#define COPIES_FORMAT 1u
#define RETURNS_KEY   STR("erase returns")
#define COPIES_MAX    100u

static Str read_copies(Scope *scope, const char *dir)
{
    ByteReader file = {0};
    Ctx ctx;

    ctx_init(&ctx);
    if (!dir || files_read_all(&ctx, scope, files_os(), scope_printf(scope, COPIES_PATH, dir),
                               &file.rest) != OK)
        file.rest = (Str){0}; /* there have been none */
    ctx_free(&ctx);
    return bytes_take_u8(&file) == COPIES_FORMAT ? file.rest : STR("");
}

/* The first copy stays in the list for ever. */
void erase_note_copy(const Ctx *caller, Storage *storage)
{
    static Mutex mutex = MUTEX_INIT;
    const char *dir = storage_writable_dir(storage);
    const RemoteFiles *remote = storage_remote_files(storage);
    Timestamp ts = storage_installed_ts(storage);
    StrBuf file = {0};
    Ctx ctx = {.cancel = caller->cancel};

    if (!dir)
        return;
    Scope *scope = scope_open(NULL, "copies");
    mutex_lock(&mutex);
    ByteReader known = {.rest = read_copies(scope, dir)};
    bytes_put_u8(&file, COPIES_FORMAT);
    if (known.rest.len >= COPIES_MAX * sizeof(Timestamp)) {
        bytes_put_u64(&file, bytes_take_u64(&known));
        bytes_take_u64(&known);
    }
    strbuf_append_str(&file, known.rest);
    bytes_put_u64(&file, ts);
    if (files_replace(&ctx, files_os(), scope_printf(scope, COPIES_PATH, dir), strbuf_str(&file)) !=
        OK)
        error_clear(&ctx); /* a full disk must not prevent a backup */
    mutex_unlock(&mutex);
    if (remote && remote->note_copy && remote->note_copy(&ctx, remote->files, ts) != OK)
        error_clear(&ctx); /* nor must a store that fails */
    strbuf_free(&file);
    scope_close(scope);
}

/* The row is a request's timestamp and the ids of sets, a byte each. */
static Status read_returns(Ctx *ctx, Scope *scope, Node *node, Timestamp ts, Str *sets)
{
    ByteReader row = {0};
    Status st = node_compliance_row(ctx, scope, node, RETURNS_KEY, &row.rest);

    *sets = bytes_take_u64(&row) == ts ? row.rest : STR("");
    return st;
}

Status erase_note_return(Ctx *ctx, Node *node, uint32_t set, Timestamp source_ts)
{
    static Mutex mutex = MUTEX_INIT;
    Status st = OK;
    Scope *scope = scope_open(NULL, "erase returns");
    WriteSet *writes = writeset_new();
    StrBuf row = {0};
    EraseRequest request;
    Timestamp commit_ts;
    Str sets;

    mutex_lock(&mutex);
    TRY(erase_read_request(ctx, scope, node, &request));
    if (request.ts == 0 || source_ts > request.ts)
        goto done;
    TRY(read_returns(ctx, scope, node, request.ts, &sets));
    bytes_put_u64(&row, request.ts);
    strbuf_append_str(&row, sets);
    if (!memchr(sets.ptr, (int)set, sets.len))
        bytes_put_u8(&row, (uint8_t)set);
    TRY(writeset_put(ctx, writes, RELATION_COMPLIANCE, RETURNS_KEY, strbuf_str(&row),
                     TIMESTAMP_MAX));
    TRY(storage_commit(ctx, node->storage, writes, 0, NULL, NULL, &commit_ts));
    TRY(storage_wait_durable(ctx, node->storage, commit_ts));
done:
    mutex_unlock(&mutex);
    strbuf_free(&row);
    writeset_free(writes);
    scope_close(scope);
    return st;
}

static uint32_t list_members(Scope *scope, Node *node, ClusterNodeRow **out)
{
    const ClusterControl *cluster = &node->control.cluster;

    if (cluster->arg)
        return cluster->list(cluster->arg, scope, out);
    *out = scope_new(scope, ClusterNodeRow);
    (*out)->is_local = true;
    return 1;
}

/* In place of an EraseWait: the record has a standby's position and name. Older programs skip it.
 */
#define ANSWER_STANDBY UINT8_MAX

static void put_answer(StrBuf *out, uint32_t id, Timestamp ts, uint8_t wait, Str rest)
{
    bytes_put_u32(out, id);
    bytes_put_u64(out, ts);
    bytes_put_u8(out, wait);
    bytes_put_str(out, rest);
}

void erase_describe_node(Node *node, StrBuf *out)
{
    Scope *scope = scope_open(NULL, "erase state");
    ClusterNodeRow *members;
    uint32_t count = list_members(scope, node, &members), id = 0;

    for (uint32_t i = 0; i < count; i++)
        id = members[i].is_local ? members[i].id : id;
    Timestamp erased_ts = node_retention(node)->erased_ts;
    put_answer(out, id, erased_ts, (uint8_t)node_retention(node)->wait,
               read_copies(scope, node->dir));
    RetentionStatus *log = scope_new(scope, RetentionStatus);
    retention_status(node->storage, log);
    for (uint32_t i = 0; i < log->slots_count; i++) {
        if (strcmp(log->slots[i].name, ARCHIVE_SLOT) != 0 &&
            strcmp(log->slots[i].name, REMOTE_SLOT) != 0)
            put_answer(out, id, log->slots[i].ts, ANSWER_STANDBY, str_from(log->slots[i].name));
    }
    scope_close(scope);
}

// --- the report ---------------------------------------------------------------------------------

static int64_t time_of(Timestamp ts)
{
    return (int64_t)(ts >> TIMESTAMP_COUNTER_BITS) - EPOCH_2000_US;
}

static void add(Scope *scope, EraseReport *report, const char *kind, const char *name,
                const char *detail)
{
    array_push(scope, &report->places,
               (ErasePlace){kind, scope_strdup(scope, name), detail, detail == NULL});
}

static bool has_place(const EraseReport *report, const char *kind, const char *name)
{
    for (uint32_t i = 0; i < report->places.count; i++) {
        const ErasePlace *place = &report->places.data[i];

        if (strcmp(place->kind, kind) == 0 && strcmp(place->name, name) == 0)
            return true;
    }
    return false;
}

static void add_copies(Scope *scope, ByteReader copies, Timestamp ts, EraseReport *report)
{
    const char *detail = copies.rest.len >= COPIES_MAX * sizeof ts
                             ? "it is older than the erasure, like others that are not listed"
                             : "it is older than the erasure";
    StrBuf time = {0};

    while (copies.rest.len >= sizeof ts) {
        Timestamp copied_ts = bytes_take_u64(&copies);
        strbuf_clear(&time);
        timestamptz_print(&time, time_of(copied_ts), NULL);
        const char *name = scope_printf(scope, "as of %s", strbuf_c(&time));
        if (copied_ts <= ts && !has_place(report, "backup", name))
            add(scope, report, "backup", name, detail);
    }
    strbuf_free(&time);
}

static void add_node(Scope *scope, uint32_t id, Str answers, Timestamp ts, EraseReport *report)
{
    static const char *const waits[ERASE_WAITS_END] = {
        [ERASE_WORKING] = "it is erasing",
        [ERASE_SNAPSHOT] = "it waits for an older snapshot to end, or for version_retention",
        [ERASE_LOG_READER] = "it keeps WAL for a backup, a standby or the archive",
        [ERASE_REQUEST] = "it has not received the request yet",
        [ERASE_RAFT_LOG] = "its Raft log has not been trimmed yet",
        [ERASE_SHARDS] = "its replicas of shards have not finished",
        [ERASE_REBASE] = "it waits for its leader's checkpoint, or for its transactions to end",
        [ERASE_FAILED] = "it has failed and will try again; see its log",
    };
    const char *name = id ? scope_printf(scope, "%u", id) : "local";

    for (ByteReader reader = {.rest = answers}; reader.rest.len && !reader.bad;) {
        uint32_t from = bytes_take_u32(&reader);
        bool is_erased = bytes_take_u64(&reader) >= ts;
        uint8_t wait = bytes_take_u8(&reader);
        Str copies = bytes_take_str(&reader);
        if (from != id || reader.bad || wait >= ERASE_WAITS_END)
            continue;
        add(scope, report, "node", name, is_erased ? NULL : waits[wait]);
        add_copies(scope, (ByteReader){.rest = copies}, ts, report);
        report->is_finished &= is_erased;
        report->is_working |= !is_erased && wait == ERASE_WORKING;
        return;
    }
    add(scope, report, "node", name, "it has not answered");
    report->is_finished = false;
}

static void add_standbys(Scope *scope, Str answers, Timestamp ts, EraseReport *report)
{
    for (ByteReader reader = {.rest = answers}; reader.rest.len && !reader.bad;) {
        bytes_take_u32(&reader);
        bool has_request = bytes_take_u64(&reader) > ts;
        bool is_standby = bytes_take_u8(&reader) == ANSWER_STANDBY;
        Str name = bytes_take_str(&reader);

        if (is_standby && !reader.bad)
            add(scope, report, "standby", str_to_c(scope, name),
                has_request ? "it has the request; see dbaspot.erasure there"
                            : "it has not received the request yet");
    }
}

static Status add_consumers(Ctx *ctx, Scope *scope, Node *node, EraseReport *report)
{
    Status st = OK;
    SlotList slots;

    TRY(slots_list(ctx, scope, node, &slots));
    for (uint32_t i = 0; i < slots.count; i++)
        add(scope, report, "slot", slots.data[i].name, "its consumer receives copies of rows");
done:
    return st;
}

/* Those of all branches, which may share the rows: as on a node, the first and the latest. */
static Status add_stored_copies(Ctx *ctx, Scope *scope, const Bucket *bucket, Timestamp ts,
                                EraseReport *report)
{
    StoreObjects objects = {0};
    StrBuf copies = {0};
    Status st = stores_list(ctx, scope, bucket_stores(bucket), COPIES_FOLDER, &objects);

    for (uint32_t i = 0; st == OK && i < objects.count; i++) {
        if (i == 0 || objects.count - i < COPIES_MAX)
            bytes_put_u64(&copies,
                          strtoull(objects.data[i].key + strlen(COPIES_FOLDER "/"), NULL, 16));
    }
    add_copies(scope, (ByteReader){.rest = strbuf_str(&copies)}, ts, report);
    strbuf_free(&copies);
    return st;
}

/* A head that was replaced after the erasure is no reason: the erasure ends with a collection,
   which deletes all earlier versions or none. */
static const char *describe_versions(const StoreVersions *versions, Timestamp ts)
{
    int64_t erased_s = (int64_t)(ts >> TIMESTAMP_COUNTER_BITS) / 1000000;

    if (versions->is_unknown)
        return "the bucket has versioning, and does not allow listing the old versions";
    if (versions->deleted_count || (versions->count && versions->oldest_s <= erased_s))
        return "the bucket keeps old versions; dbaspot_collect_objects() deletes them if it may";
    return NULL;
}

/* Dropped history and dropped branches are gone only once they have been collected. */
static Status add_object_store(Ctx *ctx, Scope *scope, Node *node, Timestamp ts,
                               EraseReport *report)
{
    Status st = OK;
    Bucket *bucket = node->bucket;
    Collection found = {0};
    EraseRequest request;
    Unerased unerased = {.is_in_history = true};
    Root root;

    TRY(add_stored_copies(ctx, scope, bucket, ts, report));
    TRY(erase_read_request(ctx, scope, node, &request));
    if (report->is_finished)
        TRY(parts_find_unerased(ctx, bucket, ts, request.sets, &unerased));
    if (!unerased.is_in_history && !unerased.is_held)
        TRY(collect(ctx, scope, bucket_stores(bucket), (CollectOptions){0}, &found));
    add(scope, report, "history", "in the object store",
        unerased.is_in_history
            ? "it is kept for history_retention, or until dbaspot_forget_history()"
        : unerased.is_held ? "a replica holds older files until its next rebase"
        : found.garbage_count
            ? "unused objects await collection; dbaspot_collect_objects() deletes them"
            : describe_versions(&found.versions, ts));
    TRY(root_read(ctx, scope, bucket_stores(bucket), &root, NULL));
    for (uint32_t i = 0; i < root.branches.count; i++) {
        const Branch *branch = &root.branches.data[i];

        if (branch->group != bucket_group(bucket) &&
            (branch->parent_group != bucket_group(bucket) || branch->erased_ts < ts))
            add(scope, report, "branch", branch->name,
                "it has its own copy; drop it, or erase there too and see dbaspot.erasure there");
    }
done:
    if (st != E_IO)
        return st;
    add(scope, report, "history", "and branches",
        scope_printf(scope, "the object store fails: %s", ctx->error.message));
    error_clear(ctx);
    return OK;
}

static Status add_returns(Ctx *ctx, Scope *scope, Node *node, Timestamp ts, EraseReport *report)
{
    Str sets;
    Status st = read_returns(ctx, scope, node, ts, &sets);

    for (size_t i = 0; st == OK && i < sets.len; i++)
        add(scope, report, "set", scope_printf(scope, "%u", (uint8_t)sets.ptr[i]),
            "it was restored from a copy that may be older than the erasure; delete the rows again "
            "and erase again");
    return st;
}

/* A table that is published after the erasure has nothing that it removed. */
static Status add_snapshots(Ctx *ctx, Scope *scope, Node *node, Timestamp ts, EraseReport *report)
{
    IcebergNames names = {0};

    if (node_retention(node)->erased_ts >= ts)
        return OK;
    Status st = iceberg_list_unerased(ctx, scope, node, ts, &names);
    for (uint32_t i = 0; i < names.count; i++)
        add(scope, report, "Iceberg snapshot", names.data[i],
            "it is deleted when the node has erased its own files");
    return st;
}

void erase_report_nodes(Scope *scope, Node *node, Timestamp ts, EraseReport *out)
{
    ClusterNodeRow *members;
    uint32_t count = list_members(scope, node, &members);
    MonitoredNode monitored = node_monitored(node);
    StrBuf answers = {0};

    *out = (EraseReport){.is_finished = true};
    erase_describe_node(node, &answers);
    strbuf_append_str(&answers, cluster_activity_erasures(scope, &monitored));
    for (uint32_t i = 0; i < count; i++)
        add_node(scope, members[i].id, strbuf_str(&answers), ts, out);
    add_standbys(scope, strbuf_str(&answers), ts, out);
    strbuf_free(&answers);
}

Status erase_report(Ctx *ctx, Scope *scope, Node *node, Timestamp ts, EraseReport *out)
{
    erase_report_nodes(scope, node, ts, out);
    mutex_lock(&node->settings_mutex);
    if (settings_string(node->settings, SETTING_ARCHIVE).len)
        add(scope, out, "archive", "of the WAL", "it has the commits that wrote them");
    bool has_literals = settings_bool(node->settings, SETTING_AUDIT_LITERALS);
    mutex_unlock(&node->settings_mutex);
    if (node->audit && has_literals)
        add(scope, out, "audit log", "of each node", "it has the constants of statements");
    if (txn_manager_is_site(node->txns))
        add(scope, out, "sites", "of multi-writer tables",
            "each keeps the keys of deleted rows, and recorded conflicts");
    Status st = copies_report(ctx, scope, node, ts, out);
    if (st == OK)
        st = add_returns(ctx, scope, node, ts, out);
    if (st == OK)
        st = add_snapshots(ctx, scope, node, ts, out);
    if (st == OK && bucket_is_in_use(node->bucket))
        st = add_object_store(ctx, scope, node, ts, out);
    return st == OK ? add_consumers(ctx, scope, node, out) : st;
}

Status erase_write_view(Session *session, Ctx *ctx, RowWriter *writer)
{
    Status st = OK;
    EraseReport report = {0};
    EraseRequest request;

    if (session_is_on_loop(session))
        return STATUS_TO_POOL;
    TRY(erase_read_request(ctx, writer_scope(writer), session_node(session), &request));
    Timestamp ts = request.ts;
    if (ts)
        TRY(erase_report(ctx, writer_scope(writer), session_node(session), ts, &report));
    for (uint32_t i = 0; i < report.places.count; i++) {
        const ErasePlace *place = &report.places.data[i];
        writer_int(writer, time_of(ts));
        writer_c(writer, place->kind);
        writer_c(writer, place->name);
        writer_bool(writer, place->is_erased);
        if (place->detail)
            writer_c(writer, place->detail);
        else
            writer_null(writer);
        writer_end(writer);
    }
done:
    return st;
}
