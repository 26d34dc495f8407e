// SPDX-License-Identifier: Apache-2.0
//
// Entries and checkpoints as text for people and for log collectors. Control characters never
// appear unescaped, so a user's text cannot begin a line or a message of its own. Any thread.
#ifndef DBASPOT_AUDIT_RENDER_H
#define DBASPOT_AUDIT_RENDER_H

#include "audit/block.h"

#define AUDIT_MESSAGE_BYTES_MIN 1024u

typedef enum AuditFormat {
    AUDIT_TEXT,
    AUDIT_JSONL,
    AUDIT_CEF,
    AUDIT_SYSLOG,        /* RFC 5424, one message a line */
    AUDIT_SYSLOG_FRAMED, /* the same with RFC 5425's octet counts */
} AuditFormat;

typedef struct AuditStyle {
    AuditFormat format;
    const char *log_id;   /* tells this log from those of other nodes */
    const char *host;     /* printable ASCII without blanks, at most 255 characters */
    size_t message_bytes; /* a longer syslog message is sent in parts */
} AuditStyle;

Status audit_render_record(Ctx *ctx, const AuditStyle *style, const AuditRecord *record,
                           StrBuf *out);
void audit_render_checkpoint(const AuditStyle *style, const AuditCheckpoint *checkpoint,
                             StrBuf *out);

#endif
