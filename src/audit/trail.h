// SPDX-License-Identifier: Apache-2.0
//
// A trail collects what one session's transaction does, until it becomes the transaction's entry.
// A transaction that grows large or stays open also leaves entries with the outcome "open".
// The session's thread.
#ifndef DBASPOT_AUDIT_TRAIL_H
#define DBASPOT_AUDIT_TRAIL_H

#include "audit/log.h"

/* The longest text of an item. A longer statement takes several. */
#define AUDIT_TEXT_BYTES_MAX ((size_t)1 << 20)

typedef struct AuditTrail AuditTrail;

/* The source's texts are copied. */
AuditTrail *audit_trail_new(AuditLog *log, const AuditSource *source);
void audit_trail_free(AuditTrail *trail);
bool audit_trail_is_empty(const AuditTrail *trail);
/* Names the transaction, and the application as it is called now. */
void audit_trail_identify(AuditTrail *trail, uint64_t transaction, Str application);

/* Omits a role that is the session's user. The text of a statement must have been redacted. */
void audit_trail_add(AuditTrail *trail, AuditItem item);

/* Takes back the last statement with what followed it, unless the log has some of that already. */
void audit_trail_retract(AuditTrail *trail);

/* The entry for a commit to store, valid until the next call. The trail stays as it is. */
Status audit_trail_encode(Ctx *ctx, AuditTrail *trail, AuditOutcome outcome, Str *out);
/* Adds the entry to the log instead, and clears the trail. */
void audit_trail_end(AuditTrail *trail, AuditOutcome outcome);
void audit_trail_clear(AuditTrail *trail);

/* For a transaction that moves to another node: the first clears the trail. */
void audit_trail_export(AuditTrail *trail, StrBuf *out);
void audit_trail_import(AuditTrail *trail, ByteReader *reader);

#endif
