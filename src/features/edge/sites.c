// SPDX-License-Identifier: Apache-2.0
//
// The sites that read this one's hints. Their positions only save work: a site whose hints are
// gone is repaired. See edge_int.h.
#include "base/network_bytes.h"
#include "catalog/acl.h"
#include "catalog/predefined_roles.h"
#include "catalog/sync/versions.h"
#include "catalog/system_views.h"
#include "features/edge/edge_int.h"
#include "os/clock.h"
#include "storage/journal/journal.h"
#include "txn/journal/sync.h"

/* How often an idle site's contact is stored. */
#define CONTACT_US INT64_C(10000000)
/* For a site whose first position is not committed yet. */
#define GRACE_US   INT64_C(1000000)

typedef struct SiteRow {
    int64_t contact_us;
    Str position, name;
} SiteRow;

typedef struct SiteWalk {
    Ctx *ctx;
    Snapshot snapshot;
    const Session *session;
    RowWriter *writer;
    WriteSet *deletions;
    int64_t oldest_us, floor_us;
} SiteWalk;

static SiteRow decode(Str row)
{
    ByteReader reader = sync_row_reader(row);
    SiteRow site = {.contact_us = (int64_t)bytes_take_u64(&reader)};

    site.position = bytes_take_str(&reader);
    site.name = bytes_take_str(&reader);
    return site;
}

static int64_t time_of(Str position)
{
    return (int64_t)(network_take_uint(&(ByteReader){.rest = position}, sizeof(Timestamp)) >>
                     TIMESTAMP_COUNTER_BITS);
}

Status sites_note(Session *session, Scope *scope, uint64_t site, Str position, bool is_of_edge)
{
    Status st = OK;
    StrBuf bytes = {0};
    int64_t now_us = clock_wall_us();
    Str old;

    position.len = MIN(position.len, sizeof(JournalKey) + 1);
    bytes_put_u32(&bytes, session_role(session));
    bytes_put_u64(&bytes, site);
    KeyPlace place = {
        RELATION_SYNC,
        sync_row_key(scope, SYNC_ROW_SITE, session_database_oid(session), strbuf_str(&bytes))};
    TRY(txn_get_newest(session_ctx(session), scope, session_txn(session), &place, &old));
    /* EDGE-3. The message is complete, since an edge reports no hint. */
    if (is_of_edge && old.len && str_compare(position, decode(old).position) < 0)
        FAIL(session_ctx(session), E_NOT_IN_PREREQUISITE_STATE,
             "this edge is a snapshot of another, or was rolled back; stop it, and give it an "
             "identity of its own with \"dbaspot attach --data DIR\"");
    if (str_equal(decode(old).position, position) && now_us < decode(old).contact_us + CONTACT_US)
        goto done;
    strbuf_clear(&bytes);
    bytes_put_u8(&bytes, SYNC_ROW_FORMAT);
    bytes_put_u64(&bytes, (uint64_t)now_us);
    bytes_put_str(&bytes, position);
    bytes_put_str(&bytes, settings_string(session_settings(session), SETTING_APPLICATION_NAME));
    TRY(txn_put_unlocked(session_ctx(session), session_txn(session), place.relation, place.key,
                         strbuf_str(&bytes)));
done:
    strbuf_free(&bytes);
    return st;
}

static Status walk_sites(SiteWalk *walk, Scope *scope, Storage *storage, Oid database,
                         SyncRowVisitor visit)
{
    walk->snapshot = (Snapshot){.view = storage_view_pin(storage), .read_ts = TIMESTAMP_MAX};
    Status st = sync_rows_scan(walk->ctx, &walk->snapshot, RELATION_SYNC,
                               sync_row_range(scope, SYNC_ROW_SITE, database), visit, walk);
    storage_view_unpin(walk->snapshot.view);
    return st;
}

static Status note_first(void *time_us, Str position, Str hint UNUSED)
{
    *(int64_t *)time_us = time_of(position) - EPOCH_2000_US;
    return STATUS_ENOUGH;
}

static Status write_site(void *arg, Str key, Str row)
{
    const SiteWalk *walk = arg;
    const Session *session = walk->session;
    Scope *scope = writer_scope(walk->writer);
    ByteReader reader = {.rest = {key.ptr + SYNC_KEY_HEAD, key.len - SYNC_KEY_HEAD}};
    const Object *role = catalog_by_oid(session_catalog(session), bytes_take_u32(&reader));
    SiteRow site = decode(row);
    int64_t behind_us = 0;

    if (!role ||
        !(acl_has_role(session_catalog(session), session_role(session), role->oid) ||
          acl_has_role(session_catalog(session), session_role(session), ROLE_READ_ALL_STATS)))
        return OK;
    Status st = sync_rows_scan(walk->ctx, &walk->snapshot, RELATION_HINTS,
                               (KeyRange){.low = site.position}, note_first, &behind_us);
    writer_c(walk->writer,
             scope_printf(scope, "%016llx", (unsigned long long)bytes_take_u64(&reader)));
    writer_text(walk->writer, str_copy(scope, site.name));
    writer_text(walk->writer, role->name);
    writer_int(walk->writer, site.contact_us - EPOCH_2000_US);
    writer_nonzero(walk->writer, behind_us);
    writer_end(walk->writer);
    return st == STATUS_ENOUGH ? OK : st;
}

Status sites_write_view(Session *session, Ctx *ctx, RowWriter *writer)
{
    return walk_sites(&(SiteWalk){.ctx = ctx, .session = session, .writer = writer},
                      writer_scope(writer), session_node(session)->storage,
                      session_database_oid(session), write_site);
}

static Status lower_floor(void *arg, Str key, Str row)
{
    SiteWalk *walk = arg;
    SiteRow site = decode(row);

    if (site.contact_us + 2 * CONTACT_US < walk->oldest_us)
        return writeset_delete(walk->ctx, walk->deletions, RELATION_SYNC, key, TIMESTAMP_MAX);
    walk->floor_us = MIN(walk->floor_us, time_of(site.position) - 1);
    return OK;
}

static Status raise_floor(void *arg, Str key UNUSED, Str row)
{
    SiteWalk *walk = arg;

    walk->floor_us = MAX(walk->floor_us, time_of(decode(row).position) - 1);
    return OK;
}

static Status delete_replaced(void *arg, Str key, Str row)
{
    const SiteWalk *walk = arg;
    SiteRow site = decode(row);

    if (site.contact_us + 2 * CONTACT_US < walk->oldest_us &&
        time_of(site.position) - 1 < walk->floor_us)
        return writeset_delete(walk->ctx, walk->deletions, RELATION_SYNC, key, TIMESTAMP_MAX);
    return OK;
}

/* An edge's hints are its unsent transactions, so they never expire. It has one position, which
   passes from a centre to the one that replaces it. */
static Status find_edge_floor(SiteWalk *walk, Scope *scope, Storage *storage)
{
    walk->floor_us = 0;
    Status st = walk_sites(walk, scope, storage, 0, raise_floor);
    if (st == OK)
        st = walk_sites(walk, scope, storage, 0, delete_replaced);
    walk->oldest_us = 0;
    return st;
}

Status sites_trim_hints(Ctx *ctx, Scope *scope, Node *node, JournalMeter *meter,
                        int64_t retention_us)
{
    Status st = OK;
    SiteWalk walk = {.ctx = ctx,
                     .deletions = writeset_new(),
                     .oldest_us = clock_wall_us() - retention_us,
                     .floor_us = clock_wall_us() - GRACE_US};
    Str key = sync_row_key(scope, SYNC_ROW_TRIMMED, 0, STR(""));
    char row[1 + sizeof meter->first] = {SYNC_ROW_FORMAT};
    Timestamp ts;

    meter->is_of_hints = true;
    TRY(node_edge_status(node).state ? find_edge_floor(&walk, scope, node->storage)
                                     : walk_sites(&walk, scope, node->storage, 0, lower_floor));
    if (!writeset_is_empty(walk.deletions))
        TRY(storage_commit(ctx, node->storage, walk.deletions, 0, NULL, NULL, &ts));
    Timestamp floor_ts = (Timestamp)MAX(MAX(walk.floor_us, walk.oldest_us), 0)
                         << TIMESTAMP_COUNTER_BITS;
    while ((st = journal_trim(ctx, node->storage, meter, floor_ts, walk.deletions)) == OK &&
           !writeset_is_empty(walk.deletions)) {
        memcpy(row + 1, &meter->first, sizeof meter->first);
        TRY(writeset_put(ctx, walk.deletions, RELATION_SYNC, key, str_make(row, sizeof row),
                         TIMESTAMP_MAX));
        TRY(storage_commit(ctx, node->storage, walk.deletions, 0, NULL, NULL, &ts));
    }
done:
    if (st != OK)
        *meter = (JournalMeter){0};
    writeset_free(walk.deletions);
    return st;
}
