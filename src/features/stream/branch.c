// SPDX-License-Identifier: Apache-2.0
//
// Logical replication when a database is branched or suspended. A branch must not read from its
// parent's slots at other servers, nor keep changes for its parent's consumers. Its subscriptions
// stay, disabled and without slots, so that dropping one does not drop the parent's slot.
#include "features/stream/stream_int.h"

#include "catalog/stream/subscription.h"
#include "func/quote.h"
#include "session/own_session.h"

typedef struct Subscriptions {
    Scope *scope;
    ARRAY(const Subscription *) all;
} Subscriptions;

static bool add_subscription(void *arg, const Object *object)
{
    Subscriptions *found = arg;

    array_push(found->scope, &found->all, (const Subscription *)object);
    return true;
}

static Status detach(Ctx *ctx, Scope *scope, Node *node, const Catalog *catalog,
                     const Object *subscription)
{
    Status st = OK;
    const Object *database = catalog_by_oid(catalog, subscription->database);
    StrBuf name = {0};
    OwnSession own = {0};

    TRY(own_session_open(ctx, node, own_session_role(catalog), database->name, STR("branch"),
                         &(SessionSink){0}, &own));
    sql_quote_identifier(&name, subscription->name);
    st =
        own_session_query(&own, scope_printf(scope,
                                             "BEGIN READ WRITE; ALTER SUBSCRIPTION %s DISABLE; "
                                             "ALTER SUBSCRIPTION %s SET (slot_name = NONE); COMMIT",
                                             strbuf_c(&name), strbuf_c(&name)));
    error_adopt(ctx, session_ctx(own.session));
    session_close(own.session);
done:
    strbuf_free(&name);
    return st;
}

Status stream_start_branch(Ctx *ctx, Node *node)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "branch");
    const Catalog *catalog = catalog_open(node->catalogs, scope, 0, NULL);
    Subscriptions found = {.scope = scope};

    catalog_each(catalog, OBJECT_SUBSCRIPTION, add_subscription, &found);
    for (uint32_t i = 0; i < found.all.count; i++) {
        if (found.all.data[i]->slot.len)
            TRY(detach(ctx, scope, node, catalog, &found.all.data[i]->head.object));
    }
    TRY(slots_drop_stored(ctx, node));
done:
    scope_close(scope);
    return st;
}

int64_t stream_sleep_us_max(Node *node)
{
    Scope *scope = scope_open(NULL, "subscriptions");
    Subscriptions found = {.scope = scope};
    bool is_replicating = false;

    catalog_each(catalog_open(node->catalogs, scope, 0, NULL), OBJECT_SUBSCRIPTION,
                 add_subscription, &found);
    for (uint32_t i = 0; i < found.all.count; i++)
        is_replicating |= found.all.data[i]->is_enabled;
    scope_close(scope);
    return is_replicating || settings_string(node->settings, SETTING_EDGE_OF).len ? 0 : INT64_MAX;
}
