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
/* Each attempt follows the failure of the one before it. */
typedef enum ExpiryAttempt {
    ATTEMPT_PLAIN,
    /* Leaves out the rows that foreign keys keep. There is no statement without such a key. */
    ATTEMPT_UNREFERENCED,
    /* Also takes the rows in order and a few at a time, to get past those whose deletion fails. */
    ATTEMPT_PIECEWISE,
} ExpiryAttempt;

typedef struct ExpiryBatch {
    Oid table;
    ExpiryAttempt attempt;
    uint64_t offset; /* so many of the oldest rows have stayed, and are passed over */
    uint32_t limit;
} ExpiryBatch;
/* Gives a superuser's new session the rights of the table's owner, for good, and appends the DELETE
   of one batch, unless no row can expire. If the batch has an order, a SELECT of its rows
   precedes it. */
Status session_prepare_expiry(Session *session, Scope *scope, ExpiryBatch batch, StrBuf *sql);
/* `error` may be NULL. */
void node_note_expiry(Node *node, Oid table, uint64_t rows, const char *error);
/* Stores ExpiryState.resume_offset, and returns its previous value. */
uint64_t node_swap_expiry_offset(Node *node, Oid table, uint64_t offset);

#endif
