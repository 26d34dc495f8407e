// SPDX-License-Identifier: Apache-2.0
//
// Functions about the session and the server: who, where, settings, sequences, and whatever the
// catalog answers. What lies above this room is reached through SessionInfo.hooks. See func.h.
#include "func/elements.h"
#include "func/quote.h"
#include "func/rows.h"
#include "os/clock.h"
#include "os/thread.h"
#include "types/contrib/embedding.h"
#include "types/public_oid.h"
#include "types/spatial/geometry.h"

#include <math.h>

#define POSTGRES_15_VERSION "15.18 (dbaspot " DBASPOT_VERSION ")"

#define SLEEP_STEP_NS INT64_C(50000000) /* how often a sleeper looks whether it is cancelled */

#if defined(__x86_64__)
#define MACHINE "x86_64-pc-linux-gnu"
#elif defined(__aarch64__)
#define MACHINE "aarch64-unknown-linux-gnu"
#else
#define MACHINE "linux"
#endif

static Status need_hooks(FuncCall *call, const SessionHooks **out)
{
    *out = call->session ? call->session->hooks : NULL;
    if (*out)
        return OK;
    return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED, "function %s needs a session",
                       call->func->name);
}

/* --- who and where --- */

#define SESSION_TEXT(name, field) \
    KERNEL_ROWS(name, kernel_share_text(out, i, call->session ? call->session->field : STR(""));)

SESSION_TEXT(func_current_user, user)
SESSION_TEXT(func_session_user, session_user)
SESSION_TEXT(func_current_database, database)

KERNEL_ROWS(func_current_schema, {
    if (call->session == NULL || call->session->schema.len == 0)
        KERNEL_NULL(i);
    else
        kernel_share_text(out, i, call->session->schema);
})

#define VERSION_TEXT(version) \
    STR("PostgreSQL " version " on " MACHINE ", compiled by " __VERSION__ ", 64-bit")

KERNEL_ROWS(func_version, {
    if (call->session && call->session->is_postgres_18)
        kernel_share_text(out, i, VERSION_TEXT(POSTGRES_18_VERSION));
    else
        kernel_share_text(out, i, VERSION_TEXT(POSTGRES_15_VERSION));
})

KERNEL_ROWS(func_pg_backend_pid,
            KERNEL_RESULT(int32_t) = call->session ? call->session->backend_pid : 0;)

KERNEL_ROWS(func_inet_client_port, {
    if (call->session == NULL || call->session->client_address.len == 0)
        KERNEL_NULL(i);
    else
        KERNEL_RESULT(int32_t) = call->session->client_port;
})

KERNEL_ROWS(func_false, KERNEL_RESULT(uint8_t) = 0;)
KERNEL_ROWS(func_pg_my_temp_schema,
            KERNEL_RESULT(int64_t) = call->session ? call->session->temp_schema : 0;)

Status set_empty(UNUSED FuncCall *call, UNUSED const Datum *args, UNUSED uint32_t args_count,
                 UNUSED Batch *out, bool *done)
{
    *done = true;
    return OK;
}

bool func_always_constant(const Datum *first UNUSED)
{
    return true;
}

/* --- settings --- */

/* Only user-defined settings, whose names have a dot: built-in ones may follow the transaction. */
bool func_setting_is_constant(const Datum *first)
{
    return first && memchr(datum_str(first).ptr, '.', datum_str(first).len);
}

KERNEL_TRY_ROWS(func_current_setting, {
    const SessionHooks *hooks;
    bool missing_ok = call->args_count > 1 && KERNEL_ARG(uint8_t, 1);
    bool found;
    Str value;
    TRY(need_hooks(call, &hooks));
    TRY(hooks->setting_get(call->session->session, call->ctx, call->scope, KERNEL_STR(0),
                           missing_ok, &value, &found));
    if (found)
        kernel_share_text(out, i, value);
    else
        KERNEL_NULL(i);
})

KERNEL_TRY_ROWS(func_set_config, {
    const SessionHooks *hooks;
    bool found;
    Str value = STR("");
    if (vector_is_null(args[0], i))
        FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "SET requires parameter name");
    if (!vector_is_null(args[1], i))
        value = KERNEL_STR(1);
    bool local = !vector_is_null(args[2], i) && KERNEL_ARG(uint8_t, 2);
    TRY(need_hooks(call, &hooks));
    TRY(hooks->setting_set(call->session->session, call->ctx, KERNEL_STR(0), value, local));
    TRY(hooks->setting_get(call->session->session, call->ctx, call->scope, KERNEL_STR(0), true,
                           &value, &found));
    kernel_share_text(out, i, found ? value : STR(""));
})

/* --- sequences --- */

KERNEL_TRY_ROWS(func_nextval, {
    const SessionHooks *hooks;
    TRY(need_hooks(call, &hooks));
    TRY(hooks->sequence_next(call->session->session, call->ctx, (Oid)KERNEL_ARG(int64_t, 0),
                             call->func->variant, &KERNEL_RESULT(int64_t)));
})

KERNEL_TRY_ROWS(func_currval, {
    const SessionHooks *hooks;
    TRY(need_hooks(call, &hooks));
    TRY(hooks->sequence_current(call->session->session, call->ctx, (Oid)KERNEL_ARG(int64_t, 0),
                                &KERNEL_RESULT(int64_t)));
})

KERNEL_TRY_ROWS(func_lastval, {
    const SessionHooks *hooks;
    TRY(need_hooks(call, &hooks));
    TRY(hooks->last_value(call->session->session, call->ctx, &KERNEL_RESULT(int64_t)));
})

KERNEL_TRY_ROWS(func_setval, {
    const SessionHooks *hooks;
    int64_t value = KERNEL_ARG(int64_t, 1);
    bool is_called = call->args_count < 3 || KERNEL_ARG(uint8_t, 2);
    TRY(need_hooks(call, &hooks));
    TRY(hooks->sequence_set(call->session->session, call->ctx, (Oid)KERNEL_ARG(int64_t, 0), value,
                            is_called));
    KERNEL_RESULT(int64_t) = value;
})

/* --- what the catalog answers --- */

#define BLOCKERS_MAX 256

KERNEL_TRY_ROWS(func_pg_blocking_pids, {
    const SessionHooks *hooks;
    int32_t pids[BLOCKERS_MAX];
    Datum datums[BLOCKERS_MAX];
    TRY(need_hooks(call, &hooks));
    uint32_t count =
        hooks->blocking_pids(call->session->session, KERNEL_ARG(int32_t, 0), pids, BLOCKERS_MAX);
    for (uint32_t k = 0; k < count; k++)
        datums[k] = (Datum){.type = sql_type(OID_INT4), .int32 = pids[k]};
    TRY(array_make_1d(call->ctx, call->scope, sql_type(OID_INT4), datums, count,
                      &KERNEL_RESULT(StrView)));
})

static Status is_blocked_by(FuncCall *call, int32_t pid, Str candidates, bool *out)
{
    Status st = OK;
    const SessionHooks *hooks;
    int32_t pids[BLOCKERS_MAX];
    ArrayView array;

    *out = false;
    TRY(need_hooks(call, &hooks));
    uint32_t count = hooks->blocking_pids(call->session->session, pid, pids, BLOCKERS_MAX);
    array_view(candidates, &array);
    for (uint32_t at = 0; at < array.count; at++) {
        Datum candidate = array_get(&array, at);
        if (candidate.is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
        for (uint32_t k = 0; k < count; k++)
            *out |= pids[k] == candidate.int32;
    }
done:
    return st;
}

KERNEL_TRY_ROWS(func_session_is_blocked, {
    bool is_blocked;
    TRY(is_blocked_by(call, KERNEL_ARG(int32_t, 0), KERNEL_STR(1), &is_blocked));
    KERNEL_RESULT(uint8_t) = is_blocked;
})

/* to_regclass and its like: NULL where the cast would fail. */
KERNEL_TRY_ROWS(func_to_reg, {
    Ctx ctx;
    Datum value;
    ctx_init(&ctx);
    if (type_input(&ctx, call->scope, call->result_type, KERNEL_STR(0), kernel_io(call), &value) ==
        OK)
        KERNEL_RESULT(int64_t) = value.int64;
    else
        KERNEL_NULL(i);
    if (ctx.error.status == E_INSUFFICIENT_PRIVILEGE)
        st = error_raise(call->ctx, ctx.error.status, "%s", ctx.error.message);
    ctx_free(&ctx);
    TRY(st);
})

/* --- types' names --- */

/* A user's type has its name from the catalog. */
static Str user_type_text(const FuncCall *call, Oid oid)
{
    const TypeIoContext *io = kernel_io(call);
    Str text = STR("???");
    StrBuf buf;

    strbuf_init(&buf);
    if (io && io->reg_output && io->reg_output(io->reg_arg, OID_REGTYPE, oid, &buf))
        text = str_copy(call->scope, (Str){buf.ptr, buf.len});
    strbuf_free(&buf);
    return text;
}

static Str type_text(const FuncCall *call, Oid oid, bool with_typmod, int32_t typmod)
{
    if (oid == 0)
        return STR("-");
    oid = type_own_oid(oid);
    Oid element = type_info(oid) && type_info(oid)->element ? type_info(oid)->element : oid;
    if (with_typmod && typmod >= 0 && (type_is_embedding(element) || type_is_spatial(element))) {
        Str name = user_type_text(call, element);
        const char *modifier = type_is_spatial(element) ? spatial_typmod_text(call->scope, typmod)
                                                        : scope_printf(call->scope, "(%d)", typmod);
        return str_from(scope_printf(call->scope, "%.*s%s%s", (int)name.len, name.ptr, modifier,
                                     oid == element ? "" : "[]"));
    }
    if (type_is_user(oid) || type_info(oid) == NULL || type_info(oid)->extension)
        return user_type_text(call, oid);
    if (with_typmod && typmod < 0 && oid == OID_BPCHAR)
        return STR("bpchar");
    return str_from(type_format(call->scope, (SqlType){oid, with_typmod ? typmod : -1}));
}

KERNEL_ROWS(func_format_type, {
    if (vector_is_null(args[0], i)) {
        KERNEL_NULL(i);
        continue;
    }
    bool with_typmod = !vector_is_null(args[1], i);
    kernel_share_text(out, i,
                      type_text(call, (Oid)KERNEL_ARG(int64_t, 0), with_typmod,
                                with_typmod ? KERNEL_ARG(int32_t, 1) : -1));
})

KERNEL_TEXT_ROWS(func_oidvectortypes, {
    ArrayView view;
    array_view(KERNEL_STR(0), &view);
    for (uint32_t k = 0; k < view.count; k++) {
        if (k)
            strbuf_append_c(&buf, ", ");
        strbuf_append_str(&buf, type_text(call, (Oid)array_get(&view, k).int64, false, -1));
    }
})

/* --- sizes --- */

typedef struct SizeUnit {
    const char *name;
    int64_t limit; /* shown in this unit below it */
    bool round;    /* the value carries one bit more, to be rounded away */
    int bits;
} SizeUnit;

static const SizeUnit size_units[] = {
    {"bytes", 10 * 1024, false, 0},  {"kB", 20 * 1024 - 1, true, 10},
    {"MB", 20 * 1024 - 1, true, 20}, {"GB", 20 * 1024 - 1, true, 30},
    {"TB", 20 * 1024 - 1, true, 40}, {"PB", INT64_MAX, true, 50},
};

static void append_size(StrBuf *buf, int128_t size)
{
    const SizeUnit *unit = size_units;

    while (unit->limit != INT64_MAX && (size < 0 ? -size : size) >= unit->limit) {
        const SizeUnit *next = unit + 1;
        int bits = next->bits - unit->bits - next->round + unit->round;
        size /= (int128_t)1 << bits;
        unit = next;
    }
    if (unit->round)
        size = (size + (size < 0 ? -1 : 1)) / 2;
    scaled_print(buf, size, 0);
    strbuf_printf(buf, " %s", unit->name);
}

KERNEL_TEXT_ROWS(func_pg_size_pretty, append_size(&buf, KERNEL_ARG(int64_t, 0));)

KERNEL_TEXT_ROWS(func_pg_size_pretty_numeric, {
    Numeric size = KERNEL_ARG(Numeric, 0);
    Numeric limit = numeric_from_int64(10240), magnitude = numeric_abs(size);
    if (numeric_compare(&magnitude, &limit) < 0) {
        numeric_print(&buf, &size);
        strbuf_append_c(&buf, " bytes");
    } else {
        TRY(numeric_trunc(call->ctx, call->scope, &size, 0, &size));
        if (size.kind == NUMERIC_FINITE) {
            append_size(&buf, size.coefficient);
        } else {
            Numeric petabyte = numeric_from_int64(INT64_C(1) << 50);
            TRY(numeric_div(call->ctx, call->scope, &size, &petabyte, &size));
            numeric_print(&buf, &size);
            strbuf_append_c(&buf, " PB");
        }
    }
})

KERNEL_ROWS(func_pg_column_size, {
    const TypeInfo *info = type_info(args[0]->type.oid);
    KERNEL_RESULT(int32_t) = info->length > 0               ? info->length
                             : args[0]->phys == PHYS_STRING ? (int32_t)KERNEL_STR(0).len + 1
                                                            : (int32_t)phys_size[args[0]->phys];
})

/* --- pg_sleep --- */

static Status sleep_until(FuncCall *call, int64_t deadline_ns)
{
    Status st = OK;
    const SessionHooks *hooks = call->session ? call->session->hooks : NULL;
    bool tells = hooks && hooks->waits;
    Event never;

    event_init(&never);
    if (tells)
        hooks->waits(call->session->session, true);
    while (clock_mono_ns() < deadline_ns) {
        TRY(ctx_check_cancel(call->ctx));
        event_wait_until(&never, MIN(deadline_ns, clock_mono_ns() + SLEEP_STEP_NS));
    }
done:
    if (tells)
        hooks->waits(call->session->session, false);
    return st;
}

KERNEL_TRY_ROWS(func_pg_sleep, {
    double seconds = KERNEL_ARG(double, 0);
    double ns = isnan(seconds) || seconds <= 0 ? 0 : MIN(seconds * 1e9, 4e18);
    TRY(sleep_until(call, clock_mono_ns() + (int64_t)ns));
    kernel_share_text(out, i, STR(""));
})

Status func_check_origin(const FuncCall *call)
{
    if (call->session == NULL || !call->session->origin.is_shared)
        return OK;
    return error_raise(call->ctx, E_ORIGIN_IS_SHARED, "%s() has no value for a shared live query",
                       call->func->name);
}
