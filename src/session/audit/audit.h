// SPDX-License-Identifier: Apache-2.0
//
// What a session tells the audit log. Each call does nothing on a node without one.
// The session's thread.
#ifndef DBASPOT_SESSION_AUDIT_AUDIT_H
#define DBASPOT_SESSION_AUDIT_AUDIT_H

#include "audit/entry.h"
#include "session/session_int.h"

/* Refuses the session if its work could not be audited as the database requires. */
Status session_audit_open(Ctx *ctx, Session *session);
/* A server reports its logins itself. */
void session_audit_embedded_login(const Session *session, const Error *error);
void session_audit_close(Session *session);
/* E_IO while the log cannot be written. A transaction can still be rolled back. */
Status session_audit_admit(Session *session, const AstNode *ast);

/* The request's statement begins; has done its work; has been acknowledged. */
void session_audit_statement(Session *session);
void session_audit_result(Session *session);
void session_audit_finish(Session *session);
/* Instead: it is undone, and another node runs it. */
void session_audit_retract(Session *session);
/* With the error in the ctx. `text` names the statement unless one is running. */
void session_audit_failure(Session *session, Str text);
/* A routine handles the error in the ctx, which may be a denial. */
void session_audit_handled(Session *session);

void session_audit_plan(Session *session, const PlannedStatement *plan);
void session_audit_access(Session *session, Oid relation, AuditAccess access);
/* A routine has run a utility statement. */
void session_audit_nested(Session *session, const AstNode *ast, Str text);

/* The session has a new transaction. */
void session_audit_begin(Session *session);
/* Just before the commit: puts the entry among its writes, if there are any. */
Status session_audit_store(Session *session);
/* The entry that the commit of PREPARE TRANSACTION stores, or that of the statement that finishes
   the prepared transaction `name`; empty without a log. */
Status session_audit_prepared(Session *session, Str name, AuditOutcome outcome, Str *out);
/* After a commit, which may have failed, or a rollback. */
void session_audit_end(Session *session, bool has_committed);

/* For a transaction that moves to another node; the last part of the session's state. */
void session_audit_export(Session *session, StrBuf *out);
void session_audit_import(Session *session, ByteReader *reader);

/* 42501 for a path in the audit directory. `arg` is the session. Any thread. */
Status session_audit_check_path(void *arg, Ctx *ctx, const char *path);
/* Opens a file that a statement writes, after that check. */
Status session_audit_create_file(Session *session, const char *path, File **out);

#endif
