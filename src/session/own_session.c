// SPDX-License-Identifier: Apache-2.0
//
// The steps of a session's request, one after the other (see own_session.h), as the C API does
// them: waits end when the session is woken, or when its own settings say that it has waited
// enough.
#include "session/own_session.h"

#include "catalog/security/tenant.h"
#include "monitor/activity.h"
#include "os/clock.h"
#include "session/session_int.h"
#include "sql/deparse.h"

#define CANCEL_CHECK_NS INT64_C(50000000)

static void wake(void *arg)
{
    OwnSession *own = arg;

    event_set(&own->woken);
}

static bool find_superuser(void *arg, const Object *object)
{
    if (!((const Role *)object)->superuser || !((const Role *)object)->login)
        return true;
    *(Str *)arg = object->name;
    return false;
}

Str own_session_role(const Catalog *catalog)
{
    Str role = {0};

    catalog_each(catalog, OBJECT_ROLE, find_superuser, &role);
    return role;
}

Status own_session_open(Ctx *ctx, Node *node, Str role, Str database, Str name,
                        const SessionSink *sink, OwnSession *out)
{
    SessionOptions options = {.user = role,
                              .database = database,
                              .application_name = name,
                              .sink = *sink,
                              .background = true,
                              .wake = wake,
                              .wake_arg = out};

    return session_open(ctx, node, &options, &out->session);
}

Status own_session_log_in(Ctx *ctx, Node *node, SessionOptions options, OwnSession *out)
{
    ASSERT(!options.background && options.backend_pid >= ACTIVITY_OWN_PID_MIN);
    options.wake = wake;
    options.wake_arg = out;
    Status st = session_open(ctx, node, &options, &out->session);

    if (st == OK)
        session_rest(out->session); /* so that pg_stat_activity has its application's name */
    return st;
}

Status own_session_open_for(Ctx *ctx, Node *node, const Catalog *catalog, const Object *table,
                            Str name, OwnSession *own)
{
    static const SessionSink nobody = {0};
    Status st = OK;
    /* A table may belong to a role that cannot enter its database. */
    const Object *database = catalog_by_oid(catalog, table->database);
    Oid owner =
        catalog_tenant_of(catalog, table->owner) == catalog_tenant_of(catalog, database->oid)
            ? table->owner
            : database->owner;

    bool suits = own->session && own->session->login_role == owner &&
                 own->session->database == database->oid;

    if (!suits) {
        session_close(own->session);
        own->session = NULL;
        TRY(own_session_open(ctx, node, own_session_role(catalog), database->name, name, &nobody,
                             own));
    }
    TRY(activity_begin_upkeep(ctx, own->session->activity));
    if (suits)
        return OK;
    if (own->session->database != database->oid) /* another has taken its name */
        FAIL(ctx, E_INVALID_CATALOG_NAME, "database with OID %u does not exist", database->oid);
    st = session_work_for(own->session, owner);
    if (st != OK)
        error_adopt(ctx, &own->session->ctx);
done:
    if (st != OK) {
        session_close(own->session);
        own->session = NULL;
    }
    return st;
}

/* Until it is woken, or has waited longer than its settings allow. */
static void wait_for_wake(OwnSession *own)
{
    for (;;) {
        int64_t deadline_ns = session_deadline_ns(own->session);

        if (own->caller_cancel)
            deadline_ns = MIN(deadline_ns, clock_mono_ns() + CANCEL_CHECK_NS);
        if (deadline_ns == INT64_MAX) {
            event_wait(&own->woken);
            return;
        }
        if (event_wait_until(&own->woken, deadline_ns))
            return;
        if (own->caller_cancel && *own->caller_cancel)
            session_cancel(own->session, CANCEL_USER);
        else
            session_cancel_overdue(own->session, clock_mono_ns());
    }
}

Status own_session_finish(OwnSession *own)
{
    SessionStep step;

    do {
        event_init(&own->woken);
        /* A running statement watches one flag: the caller's, until a wait has been cancelled. */
        if (own->caller_cancel)
            session_ctx(own->session)->cancel =
                own->session->cancel ? &own->session->cancel : own->caller_cancel;
        step = session_step(own->session, true);
        if (step == STEP_WAIT)
            wait_for_wake(own);
    } while (step != STEP_DONE && step != STEP_COPY_IN);
    return session_ctx(own->session)->error.status;
}

Status own_session_query(OwnSession *own, const char *sql)
{
    session_start_query(own->session, str_from(sql));
    return own_session_finish(own);
}

Status own_session_run(OwnSession *own, const char *verb, const Object *schema,
                       const Object *object)
{
    return own_session_run_with(own, verb, schema, object, "");
}

Status own_session_run_with(OwnSession *own, const char *verb, const Object *schema,
                            const Object *object, const char *rest)
{
    StrBuf sql;

    strbuf_init(&sql);
    strbuf_printf(&sql, "%s ", verb);
    sql_quote_identifier(&sql, schema->name);
    strbuf_append_char(&sql, '.');
    sql_quote_identifier(&sql, object->name);
    strbuf_append_c(&sql, rest);
    Status st = own_session_query(own, strbuf_c(&sql));
    strbuf_free(&sql);
    return st;
}

/* A session forgets a cancel when its next request starts, so it is repeated. */
void own_session_cancel_until(Event *ended, Mutex *mutex, Session *const *session)
{
    const int64_t repeat_ns = 10000000;

    while (!event_wait_until(ended, clock_mono_ns() + repeat_ns)) {
        mutex_lock(mutex);
        if (*session)
            session_cancel(*session, CANCEL_SHUTDOWN);
        mutex_unlock(mutex);
    }
}

void own_session_report(OwnSession *own, Ctx *ctx)
{
    Ctx *failed = session_ctx(own->session);
    Status status = failed->error.status;

    if (status != E_LOCK_NOT_AVAILABLE && status != E_UNDEFINED_TABLE &&
        status != E_INVALID_SCHEMA_NAME && strncmp(error_sqlstate(status), "40", 2) != 0)
        error_adopt(ctx, failed);
}
