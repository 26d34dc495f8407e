// SPDX-License-Identifier: Apache-2.0
//
// Gives each session its ForeignSession, and shows the rejected rows in it. The thread that runs
// the statement.
#include "features/files/files.h"

#include "catalog/acl.h"
#include "foreign/foreign.h"

#define DECLARATIONS "features/files/files.def"
#include "catalog/declare/prototypes.def"

static ForeignSession *state_of(void *session)
{
    ForeignSession *self = session_feature(session, &files_feature);

    if (self->rejects == NULL)
        self->rejects = rejects_new(session_scope(session));
    return self;
}

/* A scan in the same statement may forget the row. */
static void write_copy(RowWriter *writer, Str text)
{
    if (text.ptr)
        writer_text(writer, str_copy(writer_scope(writer), text));
    else
        writer_null(writer);
}

static void write_reject(void *arg, uint64_t scan_id, const Reject *row)
{
    RowWriter *writer = arg;

    writer_int(writer, (int64_t)scan_id);
    write_copy(writer, row->path);
    writer_int(writer, (int64_t)row->line);
    writer_nonzero(writer, row->column);
    write_copy(writer, row->column_name);
    writer_c(writer, row->type);
    write_copy(writer, row->text);
    write_copy(writer, row->message);
    writer_end(writer);
}

/* A rejected line has what a view or a column privilege hides from the role that has read it. */
Status files_write_rejects(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    if (acl_has_role(session_catalog(session), session_role(session), ROLE_READ_SERVER_FILES))
        rejects_visit(state_of(session)->rejects, write_reject, writer);
    return OK;
}

static void on_event(Session *session UNUSED, void *state, FeatureEvent event)
{
    if (event == FEATURE_DISCARDS_TEMP)
        rejects_clear(((ForeignSession *)state)->rejects);
}

static bool binds_to_node(const void *state)
{
    return !rejects_are_empty(((const ForeignSession *)state)->rejects);
}

static void register_state(void)
{
    foreign_register_session(state_of);
}

static Status open_node(Ctx *ctx UNUSED, Node *node UNUSED, void **out UNUSED)
{
    static Once once = ONCE_INIT;

    once_run(&once, register_state);
    return OK;
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/files/files.def"
#include "catalog/declare/rows.def"
};

Feature files_feature = {.declarations = declarations,
                         .open_node = open_node,
                         .session_bytes = sizeof(ForeignSession),
                         .on_event = on_event,
                         .binds_to_node = binds_to_node};
