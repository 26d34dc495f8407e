// SPDX-License-Identifier: Apache-2.0
//
// A node's audit log, as the server and new sessions need it. A database records that it is
// audited, so its standbys, cluster nodes and restored copies refuse sessions without a log too.
// Any thread.
#ifndef DBASPOT_SESSION_AUDIT_NODE_AUDIT_H
#define DBASPOT_SESSION_AUDIT_NODE_AUDIT_H

#include "audit/entry.h"
#include "audit/keys.h"
#include "session/session.h"

/* The key in RELATION_COMPLIANCE of a database that is audited. */
/* The value of audit_key that lets a new log keep its master key in its own directory. */
#define AUDIT_KEY_UNPROTECTED "unprotected"
#define AUDITED_KEY           STR("audited")

/* The master keys that the settings name for the audit log, in `scope`. */
KeyProvider node_audit_master(Scope *scope, const Settings *settings);
/* Reads a row of RELATION_COMPLIANCE into `scope`; out->ptr NULL: there is none. */
Status node_compliance_row(Ctx *ctx, Scope *scope, Node *node, Str key, Str *out);
/* Whether a session may begin. */
Status node_audit_admit(Ctx *ctx, Node *node);
/* `method` may be empty. An error with the status OK is a success. */
void node_audit_login(Node *node, const AuditSource *source, const char *method,
                      const Error *error);

#endif
