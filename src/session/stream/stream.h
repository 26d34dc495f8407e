// SPDX-License-Identifier: Apache-2.0
//
// Logical replication in a session: the commands of a connection with replication=database, and the
// SQL functions and views of slots. The session's thread.
#ifndef DBASPOT_SESSION_STREAM_STREAM_H
#define DBASPOT_SESSION_STREAM_STREAM_H

#include "session/session.h"

struct Run;

typedef struct StreamRows {
    Datum *values;
    uint32_t count;
} StreamRows;

typedef struct StreamState {
    bool takes_commands, has_temporary_slots;
    Txn *exported;            /* the snapshot of the last command's new slot */
    struct Walsender *sender; /* while START_REPLICATION runs */
} StreamState;

/* command.c. Leaves the list empty if the text is not a replication command. */
Status stream_parse_command(Ctx *ctx, Scope *scope, Str text, AstList *statements);

/* sender.c. START_REPLICATION makes each step answer STEP_COPY_IN, and goes on without input. */
Status session_allow_replication(Ctx *ctx, Session *session);
bool session_is_streaming(const Session *session);
Status stream_run_command(Session *session, struct Run *run);
/* `type` is that of CopyData, CopyDone or CopyFail. */
void stream_receive(Session *session, char type, Str payload);
void stream_end_export(Session *session);

/* slot_functions.c. False: it is none of theirs. */
bool stream_is_function(const char *name);
Status stream_function_rows(Session *session, Ctx *ctx, Scope *scope, const char *name,
                            const Datum *args, StreamRows *out);
Status stream_write_slots(Session *session, Ctx *ctx, void *writer);

#endif
