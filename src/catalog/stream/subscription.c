// SPDX-License-Identifier: Apache-2.0
//
// The classes of subscriptions, and their rows of progress.
// See subscription.h.
#include "catalog/stream/subscription.h"

#include "base/bytes.h"
#include "foreign/connection.h"

#define PROGRESS_FORMAT 1u

static const ClassField subscription_fields[] = {
    CLASS_FIELD(Subscription, version),
    CLASS_FIELD(Subscription, connection),
    CLASS_FIELD(Subscription, slot),
    CLASS_FIELD(Subscription, synchronous_commit),
    CLASS_ARRAY(Subscription, publications, class_str_element),
    CLASS_FIELD(Subscription, is_enabled),
    CLASS_FIELD(Subscription, disables_on_error),
    CLASS_FIELD(Subscription, binary),
    CLASS_FIELD(Subscription, streaming),
    CLASS_FIELD(Subscription, skip_lsn),
    {0},
};

static const ClassField table_fields[] = {
    CLASS_FIELD(SubscribedTable, subscription),
    CLASS_FIELD(SubscribedTable, copies_data),
    {0},
};

const ObjectClass subscription_class = {.noun = "subscription",
                                        .catalog = 6100,
                                        .bytes = sizeof(Subscription),
                                        .fields = subscription_fields};
const ObjectClass subscribed_table_class = {
    .noun = "subscription membership", .bytes = sizeof(SubscribedTable), .fields = table_fields};

const SubscribedTable *subscribed_table(const Catalog *catalog, Scope *scope, Oid subscription,
                                        Oid table)
{
    ClassObjects parts = catalog_parts(catalog, scope, OBJECT_SUBSCRIBED_TABLE, table);

    for (uint32_t i = 0; i < parts.count; i++) {
        if (((const SubscribedTable *)parts.data[i])->subscription == subscription)
            return (const SubscribedTable *)parts.data[i];
    }
    return NULL;
}

const char *subscription_publications_sql(Scope *scope, const Subscription *subscription)
{
    StrBuf *list = scope_new(scope, StrBuf);

    strbuf_init_in(list, scope);
    for (uint32_t i = 0; i < subscription->publications_count; i++)
        connection_append_quoted(list, i ? ", " : "", subscription->publications[i], '\'');
    return strbuf_c(list);
}

Status subscription_connect(Ctx *ctx, Scope *scope, const Subscription *subscription,
                            const SessionInfo *session, const Settings *settings, Connection **out)
{
    ConnectionOptions options = {.info = subscription->connection,
                                 .application = subscription->head.object.name.ptr,
                                 .timeout_seconds = CONNECT_SECONDS,
                                 .region = settings_string(settings, SETTING_REGION),
                                 .replicates = true,
                                 .session = session};
    Status st = connection_open(ctx, scope, &options, out);

    return st == OK ? connection_execute(ctx, *out, "SET search_path = ''") : st;
}

Status slot_check_name(Ctx *ctx, Str name)
{
    bool is_valid = name.len > 0 && name.len <= NAME_BYTES_MAX;

    for (size_t i = 0; is_valid && i < name.len; i++)
        is_valid = (name.ptr[i] >= 'a' && name.ptr[i] <= 'z') ||
                   (name.ptr[i] >= '0' && name.ptr[i] <= '9') || name.ptr[i] == '_';
    if (is_valid)
        return OK;
    error_raise(ctx, E_INVALID_NAME, "invalid replication slot name \"%.*s\"", (int)name.len,
                name.ptr);
    error_hint(ctx, "It has 1 to 63 lower case letters, digits and underscores.");
    return E_INVALID_NAME;
}

static Status read_progress(Ctx *ctx, const Catalog *catalog, Oid object, bool is_durable,
                            uint64_t *lsn)
{
    Scope *scope = scope_open(NULL, "progress");
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX,
                         .view = storage_view_pin(catalog_storage(catalog))};
    ByteReader row = {0};
    bool found = false;

    if (is_durable)
        snapshot.read_ts = storage_durable_ts(catalog_storage(catalog));
    Status st = table_get(ctx, scope, &snapshot, RELATION_PROGRESS,
                          str_make((const char *)&object, sizeof object), &row.rest, &found);

    if (st == OK && found && bytes_take_u8(&row) != PROGRESS_FORMAT)
        st = error_raise(ctx, E_DATA_CORRUPTED,
                         "the progress of a subscription has an unknown format");
    *lsn = st == OK && found ? bytes_take_u64(&row) : 0;
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return st;
}

Status progress_get(Ctx *ctx, const Catalog *catalog, Oid object, uint64_t *lsn)
{
    return read_progress(ctx, catalog, object, false, lsn);
}

Status progress_get_visible(Ctx *ctx, const Catalog *catalog, Oid object, uint64_t *lsn)
{
    return read_progress(ctx, catalog, object, true, lsn);
}

Status progress_put(Ctx *ctx, Txn *txn, Oid object, uint64_t lsn)
{
    Str key = str_make((const char *)&object, sizeof object);
    char row[1 + sizeof lsn] = {PROGRESS_FORMAT};

    memcpy(row + 1, &lsn, sizeof lsn);
    return lsn ? txn_put_unlocked(ctx, txn, RELATION_PROGRESS, key, str_make(row, sizeof row))
               : txn_delete_unlocked(ctx, txn, RELATION_PROGRESS, key);
}
