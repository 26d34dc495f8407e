// SPDX-License-Identifier: Apache-2.0
//
// Raises, catches and inspects errors. A block with handlers runs in a subtransaction; variables
// keep their values when it is rolled back.
#include "base/memory.h"
#include "features/plpgsql/run/run.h"
#include "session/session_handle.h"

static char **item_of(Error *error, PlItem item)
{
    char **items[PL_ITEMS_COUNT] = {[PL_ITEM_MESSAGE] = &error->message,
                                    [PL_ITEM_DETAIL] = &error->detail,
                                    [PL_ITEM_HINT] = &error->hint,
                                    [PL_ITEM_COLUMN] = &error->column_name,
                                    [PL_ITEM_CONSTRAINT] = &error->constraint_name,
                                    [PL_ITEM_DATATYPE] = &error->datatype_name,
                                    [PL_ITEM_TABLE] = &error->table_name,
                                    [PL_ITEM_SCHEMA] = &error->schema_name,
                                    [PL_ITEM_ERROR_CONTEXT] = &error->where};

    return items[item];
}

static Status raise_copy(Ctx *ctx, const Error *error)
{
    ctx->error = *error;
    for (int item = PL_ITEM_MESSAGE; item <= PL_ITEM_ERROR_CONTEXT; item++) {
        char **text = item_of(&ctx->error, (PlItem)item);
        *text = *text ? mem_strdup(*text) : NULL;
    }
    return error->status;
}

static Status format_message(PlRun *r, const PlStatement *s, Str *out)
{
    Status st = OK;
    StrBuf *text = scope_new(r->scratch, StrBuf);
    Str format = s->raise.format;
    Datum value;

    strbuf_init_in(text, r->scratch);
    for (size_t i = 0, arg = 0; i < format.len; i++) {
        bool doubled = format.ptr[i] == '%' && i + 1 < format.len && format.ptr[i + 1] == '%';
        if (format.ptr[i] != '%' || doubled) {
            strbuf_append_char(text, format.ptr[i]);
            i += doubled;
            continue;
        }
        TRY(pl_eval(r, s->args.data[arg++], &value));
        strbuf_append_str(text, value.is_null ? STR("<NULL>") : pl_text(r, &value));
    }
    *out = str_from(strbuf_c(text));
done:
    return st;
}

static Status raise_again(PlRun *r)
{
    if (r->handled == NULL)
        return error_raise(r->ctx, E_NO_ACTIVE_HANDLER,
                           "RAISE without parameters cannot be used outside an exception handler");
    r->has_context = true;
    return raise_copy(r->ctx, r->handled);
}

Status pl_run_raise(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    Str items[PL_ITEMS_COUNT] = {[PL_ITEM_SQLSTATE] = s->raise.condition};
    Str sqlstate = str_from(s->raise.is_error                  ? "P0001"
                            : s->raise.level == NOTICE_WARNING ? "01000"
                                                               : "00000");

    /* Whatever its SQLSTATE, the engine must not take it for one of its own conditions. */
    Error error = {.status = E_RAISE_EXCEPTION};
    Datum value;
    if (!s->raise.condition.ptr && !s->raise.format.ptr && s->options.count == 0)
        return raise_again(r);
    if (s->raise.format.ptr)
        TRY(format_message(r, s, &items[PL_ITEM_MESSAGE]));
    for (uint32_t i = 0; i < s->options.count; i++) {
        const PlOption *option = &s->options.data[i];
        TRY(pl_eval(r, option->value, &value));
        if (value.is_null)
            FAIL(r->ctx, E_NULL_VALUE_NOT_ALLOWED, "RAISE statement option cannot be null");
        if (items[option->item].ptr)
            FAIL(r->ctx, E_SYNTAX, "RAISE option already specified: %s",
                 pl_option_name(option->item));
        items[option->item] = pl_text(r, &value);
    }
    if (items[PL_ITEM_SQLSTATE].ptr && !str_is(items[PL_ITEM_SQLSTATE], "00000"))
        TRY(pl_condition_sqlstate(r->ctx, items[PL_ITEM_SQLSTATE], &sqlstate));
    if (items[PL_ITEM_MESSAGE].ptr == NULL)
        items[PL_ITEM_MESSAGE] = items[PL_ITEM_SQLSTATE].ptr ? items[PL_ITEM_SQLSTATE] : sqlstate;
    memcpy(error.sqlstate, sqlstate.ptr, sizeof error.sqlstate - 1);
    for (int item = PL_ITEM_MESSAGE; item <= PL_ITEM_SCHEMA; item++)
        *item_of(&error, (PlItem)item) = (char *)items[item].ptr;
    if (s->raise.is_error)
        return raise_copy(r->ctx, &error);
    TRY(nested_notice(r->session, s->raise.level, &error));
done:
    return st;
}

Status pl_run_assert(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    Datum message = datum_null(sql_type(OID_TEXT));
    bool holds = true;

    if (nested_setting_is_on(r->session, SETTING_CHECK_ASSERTS))
        TRY(pl_eval_condition(r, s->args.data[0], &holds));
    if (holds)
        return OK;
    if (s->args.count > 1)
        TRY(pl_eval(r, s->args.data[1], &message));
    FAIL(r->ctx, E_ASSERT_FAILURE, "%s",
         message.is_null ? "assertion failed" : pl_text(r, &message).ptr);
done:
    return st;
}

static Status assign_text(PlRun *r, PlTarget target, const char *text)
{
    Datum value = datum_string(OID_TEXT, str_from(text));

    return pl_assign(r, target, &value);
}

Status pl_run_diagnostics(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    StrBuf context = {0};

    if (s->stacked && r->handled == NULL)
        FAIL(r->ctx, E_NO_ACTIVE_HANDLER,
             "GET STACKED DIAGNOSTICS cannot be used outside an exception handler");
    for (uint32_t i = 0; i < s->options.count; i++) {
        const PlOption *option = &s->options.data[i];
        if (option->item == PL_ITEM_ROW_COUNT) {
            TRY(pl_assign(r, option->target,
                          &(Datum){.type = sql_type(OID_INT8), .int64 = (int64_t)r->row_count}));
        } else if (option->item == PL_ITEM_CONTEXT) {
            strbuf_clear(&context);
            nested_context(r->session, &context);
            TRY(assign_text(r, option->target, strbuf_c(&context)));
        } else {
            TRY(assign_text(r, option->target,
                            option->item == PL_ITEM_SQLSTATE
                                ? error_code(r->handled)
                                : *item_of((Error *)r->handled, option->item)));
        }
    }
done:
    strbuf_free(&context);
    return st;
}

static bool matches(Str condition, const char *sqlstate)
{
    if (condition.len == 0)
        return strcmp(sqlstate, error_sqlstate(E_QUERY_CANCELED)) != 0 &&
               strcmp(sqlstate, error_sqlstate(E_ASSERT_FAILURE)) != 0;
    bool is_class = memcmp(condition.ptr + 2, "000", 3) == 0;
    return memcmp(condition.ptr, sqlstate, is_class ? 2 : 5) == 0;
}

static const PlBranch *find_handler(const PlStatement *block, const Error *error)
{
    Status status = error->status;

    /* PL-2 */
    if (status == OK || status == E_ADMIN_SHUTDOWN || status == E_LEADER_CHANGED ||
        status == E_OUTCOME_UNKNOWN || status >= STATUS_LOCK_WAIT)
        return NULL;
    for (uint32_t i = 0; i < block->branches.count; i++) {
        const PlBranch *handler = &block->branches.data[i];
        for (uint32_t k = 0; k < handler->sqlstates.count; k++) {
            if (matches(handler->sqlstates.data[k], error_code(error)))
                return handler;
        }
    }
    return NULL;
}

static Status run_handler(PlRun *r, const PlStatement *block, const PlBranch *handler)
{
    Status st = OK;
    const Error *outer = r->handled;
    Ctx caught;

    ctx_init(&caught);
    error_adopt(&caught, r->ctx);
    r->handled = &caught.error;
    r->has_context = false;
    r->initializing = NULL;
    r->current = block;
    r->flow = FLOW_NEXT;
    for (uint32_t i = 0; i < 2; i++) {
        TRY(pl_reset(r, block->slot + i));
        TRY(assign_text(r, (PlTarget){.slot = block->slot + i},
                        i ? caught.error.message : error_code(&caught.error)));
    }
    TRY(pl_run_statements(r, &handler->body));
done:
    r->handled = outer;
    ctx_free(&caught);
    return st;
}

Status pl_run_guarded(PlRun *r, const PlStatement *block)
{
    Savepoint savepoint;

    nested_savepoint(r->session, &savepoint);
    Status st = pl_run_statements(r, &block->body);
    if (st != OK)
        pl_add_context(r);
    const PlBranch *handler = st == OK ? NULL : find_handler(block, &r->ctx->error);
    if (handler && st == E_QUERY_CANCELED && !session_catch_cancel(r->session))
        handler = NULL;
    /* After these, an outer rollback undoes the block's work too. */
    bool is_left = st == STATUS_MOVE || (st == E_QUERY_CANCELED && !handler);
    nested_release(r->session, &savepoint, st != OK && !is_left);
    return handler ? run_handler(r, block, handler) : st;
}
