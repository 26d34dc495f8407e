// SPDX-License-Identifier: Apache-2.0
//
// Subscriptions. How far one has come is not in the catalog, but in RELATION_PROGRESS, where it is
// written by the transactions that apply the changes. Any thread.
#ifndef DBASPOT_CATALOG_STREAM_SUBSCRIPTION_H
#define DBASPOT_CATALOG_STREAM_SUBSCRIPTION_H

#include "catalog/class/class.h"
#include "foreign/connection.h"

typedef struct Subscription {
    ClassObject head;
    uint64_t version; /* raised by ALTER SUBSCRIPTION, which restarts its worker */
    Str connection, slot, synchronous_commit;
    uint32_t publications_count;
    const Str *publications;
    bool is_enabled, disables_on_error;
    bool binary, streaming; /* only shown: whole transactions are received as text */
    uint64_t skip_lsn;
} Subscription;

/* A part of its table. */
typedef struct SubscribedTable {
    ClassObject head;
    Oid subscription;
    bool copies_data;
} SubscribedTable;

/* NULL if the subscription does not have the table. */
const SubscribedTable *subscribed_table(const Catalog *catalog, Scope *scope, Oid subscription,
                                        Oid table);
/* Its publications as a list of SQL literals. */
const char *subscription_publications_sql(Scope *scope, const Subscription *subscription);

/* A replication connection with an empty search path. `session` as in ConnectionOptions; `settings`
 * give the region that it states. */
Status subscription_connect(Ctx *ctx, Scope *scope, const Subscription *subscription,
                            const SessionInfo *session, const Settings *settings, Connection **out);
/* A valid name needs no escaping. */
Status slot_check_name(Ctx *ctx, Str name);

/* For a Subscription, the publisher's position up to which all is applied. For a SubscribedTable,
   that of its initial copy. 0: none. */
Status progress_get(Ctx *ctx, const Catalog *catalog, Oid object, uint64_t *lsn);
/* The same without a commit whose rows a new query would not see yet. */
Status progress_get_visible(Ctx *ctx, const Catalog *catalog, Oid object, uint64_t *lsn);
Status progress_put(Ctx *ctx, Txn *txn, Oid object, uint64_t lsn);

#endif
