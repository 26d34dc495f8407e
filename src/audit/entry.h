// SPDX-License-Identifier: Apache-2.0
//
// An audit entry: a header, then items. Every text has its length in front, so no text can be taken
// for another field. Plain data; any thread.
#ifndef DBASPOT_AUDIT_ENTRY_H
#define DBASPOT_AUDIT_ENTRY_H

#include "base/bytes.h"

/* The numbers of these enums are stored. */
typedef enum AuditEvent {
    AUDIT_START = 1,
    AUDIT_STOP = 2,
    AUDIT_RESUME = 3, /* the log can be written again */
    AUDIT_LOGIN = 4,
    AUDIT_TRANSACTION = 5,
    AUDIT_EVENTS_END
} AuditEvent;

typedef enum AuditOutcome {
    AUDIT_SUCCEEDED = 1,
    AUDIT_FAILED = 2,
    AUDIT_COMMITTED = 3,
    AUDIT_ROLLED_BACK = 4,
    AUDIT_PREPARED = 5,
    AUDIT_UNKNOWN = 6,
    AUDIT_OPEN = 7, /* a later entry ends the transaction */
    AUDIT_OUTCOMES_END
} AuditOutcome;

typedef enum AuditItemKind {
    AUDIT_STATEMENT = 1, /* number: its start; name: the role, unless it is the user; text */
    AUDIT_RESULT = 2,    /* of the last statement. number: rows; name: the SQLSTATE of an error */
    AUDIT_GRANT = 3,     /* number: AuditAccess; name: the role, as above; text: the relation */
    AUDIT_DENIAL = 4,    /* name: the role, as above; text: the error message */
    AUDIT_NOTE = 5,      /* name, text: a further field of the entry */
    AUDIT_ITEMS_END
} AuditItemKind;

/* In place of a statement's start: the text continues that of the trail's previous statement. */
#define AUDIT_CONTINUED 0u

typedef enum AuditAccess {
    AUDIT_READ,
    AUDIT_LOCK,
    AUDIT_WRITE,
    AUDIT_RUN, /* a routine's utility statement, whose text stands for the relation */
    AUDIT_ACCESSES_END
} AuditAccess;

typedef struct AuditItem {
    AuditItemKind kind;
    uint64_t number;
    Str name, text;
} AuditItem;

/* Who is connected. */
typedef struct AuditSource {
    uint32_t session;
    Str user, database, client, protocol, application;
} AuditSource;

typedef struct AuditEntry {
    AuditEvent event;
    AuditOutcome outcome;
    int64_t time_us; /* since 1970 */
    uint64_t transaction;
    AuditSource source;
    Str items; /* encoded */
} AuditEntry;

void audit_item_encode(StrBuf *out, const AuditItem *item);
/* False at the end, or if the reader has become bad. */
bool audit_item_next(ByteReader *items, AuditItem *out);

void audit_entry_encode(StrBuf *out, const AuditEntry *entry);
/* Checks the items too. The entry points into `bytes`. */
Status audit_entry_decode(Ctx *ctx, Str bytes, AuditEntry *out);

const char *audit_event_name(AuditEvent event);
const char *audit_outcome_name(AuditOutcome outcome);

#endif
