// SPDX-License-Identifier: Apache-2.0
//
// The handlers of retention.def, and what they share.
// Private to this layer.
#ifndef DBASPOT_RETENTION_RETENTION_INT_H
#define DBASPOT_RETENTION_RETENTION_INT_H

#include "features/retention/retention.h"

#define DECLARATIONS "features/retention/retention.def"
#include "catalog/declare/prototypes.def"

Status expiry_start(Job *job);
Status expiry_finish(Job *job, bool saves);
/* The hook of the Feature. */
int64_t retention_sleep_us_max(Node *node);
bool eraser_is_needed(const Node *node);
Status eraser_start(Job *job);
/* The Erasure of session/feature/feature.h. */
Status session_erase(Session *session, Scope *scope);
void erase_describe_node(Node *node, StrBuf *out);

#define EXPIRY_BATCH_ROWS 5000u
typedef struct ExpiryBatch {
    Oid table;
    /* For a second attempt: leaves out the rows that foreign keys keep. There is no statement if
       there is no such key. */
    bool skips_kept;
    uint64_t offset; /* the oldest rows, which a trigger has kept, are passed over */
} ExpiryBatch;
/* Gives a superuser's new session the rights of the table's owner, for good, and appends the DELETE
   of one batch, unless no row can expire. If a trigger may skip rows, a SELECT of the batch's rows
   precedes it. */
Status session_prepare_expiry(Session *session, Scope *scope, ExpiryBatch batch, StrBuf *sql);
/* `error` may be NULL. */
void node_note_expiry(Node *node, Oid table, uint64_t rows, const char *error);

#endif
