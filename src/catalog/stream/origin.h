// SPDX-License-Identifier: Apache-2.0
//
// Where a replicated change comes from. Its origin lists the commits that carried it here, oldest
// first, each followed by a space. A commit is "timeline/database/timestamp" in decimal, so a
// database can tell whether its own history has that commit. A local change has an empty origin.
// Pure functions.
#ifndef DBASPOT_CATALOG_STREAM_ORIGIN_H
#define DBASPOT_CATALOG_STREAM_ORIGIN_H

#include "catalog/stream/subscription.h"
#include "storage/export/timeline.h"

/* Stands for a commit of PostgreSQL, or of a release that does not name its commits. */
#define ORIGIN_UNNAMED "- "
/* The origin of what triggers write to other tables while a change is applied. */
#define ORIGIN_TRIGGER "+ "

/* The subscription's option `origin`, if it was given. */
#define PROPERTY_ORIGIN "origin"

typedef enum OriginChoice { ORIGIN_UNSTATED, ORIGIN_ANY, ORIGIN_NONE } OriginChoice;

OriginChoice origin_choice(const Subscription *subscription);
/* Parses the value of the option `origin`. */
Status origin_parse_choice(Ctx *ctx, Str text, OriginChoice *out);

/* The "timeline/database" with which the names of a database's new commits begin. */
const char *origin_database_name(Scope *scope, const TimelineHistory *history, Oid database);
/* Appends a commit of the database with that name; NULL: it has none. */
void origin_append(StrBuf *origin, const char *database_name, Timestamp ts);
/* Whether the change has been in this database. A copy has its original's commits up to its fork.
 */
bool origin_has_visited(Str origin, const TimelineHistory *history, Oid database);
/* The origin of a change that the transaction makes to this table. */
Str origin_of_change(const Txn *txn, const Catalog *catalog, Scope *scope, Oid table);

/* Whether a subscriber could get the changes of the table, or of one of its partitions. */
bool origin_is_republished(const Catalog *catalog, Scope *scope, const Table *table);

#endif
