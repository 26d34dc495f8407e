// SPDX-License-Identifier: Apache-2.0
//
// An imported cursor has no query: its plan only describes the columns, like that of a routine's
// cursor. Its rows are decoded when they are first needed. See cursors.h.
#include "session/route/cursors.h"

#include "exec/eval/own_error.h"
#include "exec/fragment/fragment.h"
#include "session/open_query.h"
#include "session/route/move.h"
#include "session/session_cursor.h"
#include "sql/plan/result_columns.h"
#include "sql/plan/traits.h"

/* Of all cursors of a session. An event loop copies them when the transaction moves. */
#define PACKED_BYTES_MAX (4u << 20)

enum { EXPORTS_CURSOR = 1, EXPORTS_PORTAL = 2 };

bool cursors_suit_plan(const PlannedStatement *plan)
{
    return plan->reads_only && !plan->runs_routines && !plan_is_volatile(plan->plan) &&
           !statement_traits(plan).is_recursive;
}

void cursors_make_portable(Portal *portal)
{
    portal->packed = scope_new(portal->scope, StrBuf);
    strbuf_init_in(portal->packed, portal->scope);
}

static uint32_t stored_columns(const Portal *portal)
{
    return portal->prepared->plan.result_columns_count + portal->prepared->plan.cursor_keys.count;
}

Status cursors_pack_rows(Session *session, Ctx *ctx, Portal *portal, const Batch *batch)
{
    Scope *scratch = scope_open(portal->scope, "packed rows");
    Status st = batch_encode(ctx, scratch, batch, stored_columns(portal), portal->packed);
    size_t bytes = portal->packed->len;
    void *other;
    Str name;

    scope_close(scratch);
    for (uint32_t at = 0; strmap_next(session->portals, &at, &name, &other);)
        bytes += ((Portal *)other)->packed ? ((Portal *)other)->packed->len : 0;
    return st == OK && bytes > PACKED_BYTES_MAX ? move_to_leader(session, ctx) : st;
}

Status cursors_defer_error(Session *session, Status outcome)
{
    if (!eval_is_own_error(outcome) || !move_is_possible(session))
        return outcome;
    error_clear(&session->ctx);
    return move_to_leader(session, &session->ctx);
}

bool cursors_are_portable(const Session *session)
{
    void *portal;
    Str name;

    for (uint32_t at = 0; strmap_next(session->portals, &at, &name, &portal);) {
        if (name.len && !((Portal *)portal)->packed)
            return false;
    }
    return true;
}

Status cursors_unpack_rows(Session *session, Ctx *ctx, Portal *portal)
{
    Status st = OK;

    if (portal->rows || !portal->packed)
        return OK;
    ByteReader reader = {.rest = strbuf_str(portal->packed)};
    ResultStore *rows = session_result_store(session, portal->scope);
    Scope *scratch = scope_open(portal->scope, "packed rows");
    for (Batch batch; reader.rest.len; scope_reset(scratch)) {
        TRY(batch_decode(ctx, scratch, &reader, &batch));
        if (batch.columns_count != stored_columns(portal))
            FAIL(ctx, E_PROTOCOL_VIOLATION, "malformed rows of a cursor");
        TRY(result_store_add(ctx, rows, &batch, batch.columns_count));
    }
    portal->rows = rows;
done:
    scope_close(scratch);
    return st;
}

void session_keep_formats(Session *session, Str name, Str formats)
{
    Portal *portal = strmap_get(session->portals, name);

    if (portal && portal->packed)
        portal->formats = str_copy(portal->scope, formats);
}

Str session_kept_formats(const Session *session, Str name)
{
    const Portal *portal = strmap_get(session->portals, name);

    return portal ? portal->formats : (Str){0};
}

// --- of routines --------------------------------------------------------------------------------

bool cursors_is_own(const Session *session, const AstNode *ast)
{
    Str name = ast_is(ast, AST_FETCH)   ? ((const AstFetch *)ast)->cursor
               : ast_is(ast, AST_CLOSE) ? ((const AstClose *)ast)->cursor
                                        : (Str){0};
    const Portal *portal = name.ptr ? strmap_get(session->portals, name) : NULL;

    return portal && portal->cursor && portal->cursor->opener == session->nested.frame;
}

Status cursors_settle_own(Session *session, Status outcome)
{
    void *value;
    Str name;

    session->nested.frame->has_own_cursors = false;
    for (uint32_t at = 0; strmap_next(session->portals, &at, &name, &value);) {
        Cursor *cursor = ((Portal *)value)->cursor;

        if (!cursor || cursor->opener != session->nested.frame)
            continue;
        cursor->opener = NULL;
        if (outcome == OK)
            outcome = move_to_leader(session, &session->ctx);
        if (outcome != OK) {
            session_close_portal(session, name);
            at = 0;
        }
    }
    return outcome;
}

// --- on the network -----------------------------------------------------------------------------

/* How many of the session's savepoints were set after the cursor was declared. */
static uint32_t count_later_savepoints(const Session *session, const Portal *portal)
{
    uint32_t count = 0;

    for (const Savepoint *at = session->savepoints; at && !portal_is_within(portal, at);
         at = at->outer)
        count++;
    return count;
}

static void put_cursor(StrBuf *out, const Cursor *cursor)
{
    bytes_put_u8(out, cursor->binary);
    bytes_put_u8(out, cursor->scroll);
    bytes_put_u64(out, (uint64_t)cursor->created_us);
    bytes_put_u64(out, cursor->opened.read_ts);
    bytes_put_u64(out, cursor->opened.mark);
}

static void take_cursor(ByteReader *reader, Session *session, Portal *portal)
{
    Cursor *cursor = portal->cursor = scope_new(portal->scope, Cursor);

    cursor->statement = portal->prepared->text;
    cursor->binary = bytes_take_u8(reader);
    cursor->scroll = bytes_take_u8(reader);
    cursor->created_us = (int64_t)bytes_take_u64(reader);
    cursor->opened = txn_moment(session->txn);
    cursor->opened.read_ts = bytes_take_u64(reader);
    cursor->opened.mark = bytes_take_u64(reader);
}

void cursors_export(const Session *session, StrBuf *out)
{
    void *value;
    Str name;

    for (uint32_t at = 0; strmap_next(session->portals, &at, &name, &value);) {
        const Portal *portal = value;
        const Cursor *cursor = portal->cursor;

        if (!portal->packed || !(portal->complete || portal->done)) /* its Bind is repeated */
            continue;
        bytes_put_u8(out, cursor ? EXPORTS_CURSOR : EXPORTS_PORTAL);
        bytes_put_str(out, name);
        bytes_put_str(out, cursor ? cursor->statement : portal->prepared->text);
        if (cursor)
            put_cursor(out, cursor);
        else
            bytes_put_str(out, portal->formats);
        bytes_put_u64(out, portal->row_at);
        bytes_put_u32(out, count_later_savepoints(session, portal));
        result_columns_encode(out, &portal->prepared->plan);
        bytes_put_str(out, strbuf_str(portal->packed));
    }
    bytes_put_u8(out, false);
}

void cursors_import(Session *session, ByteReader *reader)
{
    for (uint8_t kind; (kind = bytes_take_u8(reader));) {
        Str name = bytes_take_str(reader);
        Prepared *prepared = session_prepared_new(session, name, bytes_take_str(reader));
        Portal *portal = session_portal_new(session, name, prepared);

        session_prepared_unref(prepared); /* the portal's reference is enough */
        session_cursor_make_executable(portal);
        if (kind == EXPORTS_CURSOR)
            take_cursor(reader, session, portal);
        else
            portal->formats = str_copy(portal->scope, bytes_take_str(reader));
        portal->row_at = bytes_take_u64(reader);
        portal->complete = true;
        portal->savepoint = session->savepoints;
        for (uint32_t later = bytes_take_u32(reader); later > 0 && portal->savepoint; later--)
            portal->savepoint = portal->savepoint->outer;
        result_columns_decode(reader, prepared->scope, &prepared->plan);
        prepared->plan.scope = scope_open(session->scope, "plan");
        cursors_make_portable(portal);
        strbuf_append_str(portal->packed, bytes_take_str(reader));
        session_close_portal(session, name);
        strmap_put(session->portals, portal->name, portal);
    }
}
