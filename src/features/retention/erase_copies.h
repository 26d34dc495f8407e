// SPDX-License-Identifier: Apache-2.0
//
// Live rows that may quote deleted ones: statistics, dropped columns and materialized views. An
// erasure replaces them where that changes no result, and records the others for its report.
// The erasing session's thread, which may block. Errors go to its Ctx.
#ifndef DBASPOT_RETENTION_ERASE_COPIES_H
#define DBASPOT_RETENTION_ERASE_COPIES_H

#include "features/retention/erase_report.h"

typedef struct Copies Copies;

Copies *copies_new(Scope *scope, Session *session, int64_t lock_timeout_ms);
/* The place's texts must live as long as `self`. */
void copies_add(Copies *self, ErasePlace place);
/* Replaces the copies in one database. Its ordinary materialized views count as left over. */
Status copies_renew(Copies *self, Oid database);
/* Stores what is left over with the request at `ts`. */
Status copies_put(Ctx *ctx, const Copies *self, Timestamp ts, WriteSet *set);
/* After the request, as it runs users' queries: takes back the views that are up to date. */
Status copies_check_views(Copies *self, Timestamp ts);

/* Adds what was stored for the request at `ts`. Any thread. */
Status copies_report(Ctx *ctx, Scope *scope, Node *node, Timestamp ts, EraseReport *report);

#endif
