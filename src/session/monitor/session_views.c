// SPDX-License-Identifier: Apache-2.0
//
// System views that only the session can write: pg_prepared_statements, pg_cursors.
// Called by the executor, on the session's thread.
#include "session/session_int.h"

#include "catalog/system_views.h"

/* --- pg_prepared_statements --- */

Status session_write_prepared(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    Scope *scope = writer_scope(writer);
    uint32_t at = 0;
    Str name;
    void *value;

    while (strmap_next(session->prepared, &at, &name, &value)) {
        const Prepared *prepared = value;
        if (name.len == 0)
            continue;
        int64_t *types = scope_new_array(scope, int64_t, prepared->params_count + 1);
        for (uint32_t i = 0; i < prepared->params_count; i++)
            types[i] = prepared->domains && i < prepared->declared.count && prepared->domains[i]
                           ? prepared->domains[i]
                           : prepared->params[i].oid;
        writer_text(writer, name);
        writer_text(writer, prepared->text);
        writer_int(writer, prepared->made_us);
        writer_oids(writer, OID_REGTYPE, types, prepared->params_count);
        writer_bool(writer, prepared->from_sql);
        writer_null(writer);   /* executions are not counted */
        writer_int(writer, 0); /* every plan is generic */
        writer_end(writer);
    }
    return OK;
}

/* --- pg_cursors --- */

Status session_write_cursors(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    uint32_t at = 0;
    Str name;
    void *value;

    while (strmap_next(session->portals, &at, &name, &value)) {
        const Portal *portal = value;
        const Cursor *cursor = portal->cursor;
        if (name.len == 0 && session->request.kind == REQUEST_QUERY)
            continue; /* left by an earlier Bind; PostgreSQL drops it for a simple query */
        writer_text(writer, name);
        writer_text(writer, cursor ? cursor->statement : portal->prepared->text);
        writer_bool(writer, cursor && cursor->hold);
        writer_bool(writer, cursor && cursor->binary);
        writer_bool(writer, cursor && cursor->scroll);
        writer_int(writer, cursor ? cursor->created_us : session->info.statement_start_us);
        writer_end(writer);
    }
    return OK;
}
