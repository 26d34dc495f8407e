// SPDX-License-Identifier: Apache-2.0
//
// What background expiry has done, and the view of the policies.
// See retention.h.
#include "features/retention/retention.h"

#include "catalog/acl.h"
#include "catalog/retention/policy.h"
#include "catalog/system_views.h"
#include "features/retention/retention_int.h"
#include "os/clock.h"

#include <stdio.h>

/* REQUIRES: self->mutex. */
static ExpiryState *state_of_locked(NodeRetention *self, Oid table)
{
    ExpiryState *state = u64map_get(self->expiries, table);

    if (!state) {
        state = scope_new(self->scope, ExpiryState);
        u64map_put(self->expiries, table, state);
    }
    return state;
}

uint64_t node_swap_expiry_offset(Node *node, Oid table, uint64_t offset)
{
    NodeRetention *self = node_retention(node);

    mutex_lock(&self->mutex);
    ExpiryState *state = state_of_locked(self, table);
    uint64_t previous = state->resume_offset;
    state->resume_offset = offset;
    mutex_unlock(&self->mutex);
    return previous;
}

void node_note_expiry(Node *node, Oid table, uint64_t rows, const char *error)
{
    NodeRetention *self = node_retention(node);
    size_t length;

    mutex_lock(&self->mutex);
    ExpiryState *state = state_of_locked(self, table);
    state->run_us = clock_wall_us() - EPOCH_2000_US;
    state->rows += rows;
    snprintf(state->error, sizeof state->error, "%s", error ? error : "");
    if (!str_utf8_valid(str_from(state->error), &length))
        state->error[length] = '\0';
    mutex_unlock(&self->mutex);
}

typedef struct PolicyView {
    Session *session;
    RowWriter *writer;
} PolicyView;

static bool write_policy(void *arg, const Object *object)
{
    const PolicyView *view = arg;
    const Session *session = view->session;
    RowWriter *writer = view->writer;
    const Catalog *catalog = writer_catalog(writer);
    Scope *scope = writer_scope(writer);
    RetentionPolicy policy = retention_policy_in_force(catalog, scope, (const Table *)object);
    NodeRetention *retention = node_retention(session_node(session));
    bool is_owner = acl_has_role(catalog, session_role(session), object->owner);
    ExpiryState state = {0};

    if (!policy.column)
        return true;
    mutex_lock(&retention->mutex);
    const ExpiryState *known = u64map_get(retention->expiries, object->oid);
    if (known && (is_owner || acl_has_role(catalog, session_role(session), ROLE_READ_ALL_STATS)))
        state = *known;
    mutex_unlock(&retention->mutex);
    writer_text(writer, catalog_by_oid(catalog, object->schema)->name);
    writer_text(writer, object->name);
    writer_text(writer, policy.column->name);
    writer_text(writer, policy.after);
    writer_int(writer, retention_holds(catalog, scope, object->oid).count);
    writer_nonzero(writer, state.run_us);
    if (state.run_us)
        writer_int(writer, (int64_t)state.rows);
    else
        writer_null(writer);
    if (*state.error && is_owner) /* it may quote a row */
        writer_c(writer, scope_strdup(scope, state.error));
    else
        writer_null(writer);
    writer_end(writer);
    return true;
}

Status expiry_write_policies(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    catalog_each(writer_catalog(writer), OBJECT_TABLE, write_policy,
                 &(PolicyView){session, writer});
    return OK;
}
