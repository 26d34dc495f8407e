// SPDX-License-Identifier: Apache-2.0
//
// Rows expire by ordinary DELETE statements, so triggers, foreign keys, shards, change streams and
// the audit log see them like any other. Each table has a session of its own, which has only the
// rights of the table's owner. Triggers can take any time, so each tenant, and each database
// outside tenants, has a thread of its own while it has rows to delete.
#include "features/retention/retention_int.h"

#include "catalog/partition/partition.h"
#include "catalog/retention/policy.h"
#include "catalog/security/tenant.h"
#include "monitor/activity.h"
#include "os/clock.h"
#include "os/host.h"
#include "session/own_session.h"
#include "session/session_handle.h"
#include "storage/export/attachment.h"

/* A suspended database is woken for expiry after so many times retention_interval. */
#define SLEEP_INTERVALS   60
#define LOCK_TIMEOUT      "1s"
/* Unless the database sets its own. A batch keeps its locks and its snapshot that long. */
#define STATEMENT_TIMEOUT "10min"
/* How long the next thread waits for one to end, so that only slow ones run side by side. */
#define HEAD_START_NS     INT64_C(100000000)
/* A round gives up on a table after so many failed pieces, and the next round goes on from there.
 */
#define FAILURES_MAX      100
/* How long the pieces of one table run before the other tables get their turn. */
#define PIECES_NS         INT64_C(1000000000)

/* One thread's work. */
typedef struct Expiry {
    Node *node;
    Oid group; /* see group_of */
    Thread thread;
    Event ended;
    _Atomic bool is_cancelled;
    Mutex mutex;                 /* guards changes of `session` */
    Session *session;            /* of the running batch */
    uint64_t rows;               /* that the last batch has deleted */
    uint64_t found;              /* that it has tried to delete, if a trigger may skip some */
    uint64_t table_rows;         /* deleted by all batches of the present table's turn */
    bool has_run;                /* the last batch had a statement */
    Scope *scope;                /* holds this struct */
    U64Map *skipped;             /* Skipped by table */
    _Atomic Oid failed_database; /* until the job reports it */
} Expiry;

/* The oldest rows of a table that have stayed. The next batch starts after them. */
typedef struct Skipped {
    uint64_t rows[ATTEMPT_PIECEWISE + 1]; /* by attempt */
    uint32_t piece_rows;                  /* the size of the next piece; 0 before the first */
    uint32_t failures_count;              /* of pieces */
} Skipped;

typedef struct ObjectList {
    Scope *scope;
    ARRAY(const Object *) all;
} ObjectList;

static bool add_object(void *arg, const Object *object)
{
    ObjectList *list = arg;

    array_push(list->scope, &list->all, object);
    return true;
}

static Status count_rows(void *arg, Ctx *ctx UNUSED, const char *tag)
{
    Expiry *self = arg;

    if (strncmp(tag, "SELECT", 6) == 0)
        self->found = session_rows_affected(self->session);
    else
        self->rows = session_rows_affected(self->session);
    return OK;
}

static bool is_full(const Expiry *self)
{
    return MAX(self->rows, self->found) == EXPIRY_BATCH_ROWS;
}

static Skipped *skipped_of(Expiry *self, Oid table)
{
    if (!u64map_get(self->skipped, table))
        u64map_put(self->skipped, table, scope_new(self->scope, Skipped));
    return u64map_get(self->skipped, table);
}

static void set_session(Expiry *self, Session *session)
{
    mutex_lock(&self->mutex);
    self->session = session;
    mutex_unlock(&self->mutex);
}

/* One batch; is_full tells whether there may be more. */
static Status expire(Ctx *ctx, Expiry *self, Str superuser, const Object *database,
                     ExpiryBatch batch)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "expiry");
    OwnSession own = {0};
    StrBuf sql = {0};
    uint64_t *skipped = &skipped_of(self, batch.table)->rows[batch.attempt];

    batch.offset = *skipped;
    self->rows = self->found = 0;
    self->has_run = false;
    TRY(own_session_open(ctx, self->node, superuser, database->name, STR("retention"),
                         &(SessionSink){.arg = self, .complete = count_rows}, &own));
    Session *session = own.session;
    TRY(activity_begin_upkeep(ctx, session_activity(session)));
    TRY(session_parameter(ctx, session, STR("lock_timeout"), STR(LOCK_TIMEOUT)));
    const char *timeout =
        property_get(database, scope_printf(scope, PROPERTY_SETTING "statement_timeout", 0));
    TRY(session_parameter(ctx, session, STR("statement_timeout"),
                          str_from(timeout ? timeout : STATEMENT_TIMEOUT)));
    set_session(self, session);
    st = session_prepare_expiry(session, scope, batch, &sql);
    self->has_run = st == OK && sql.len;
    if (self->has_run)
        st = own_session_query(&own, strbuf_c(&sql));
    if (st != OK)
        self->rows = self->found = 0;
    self->table_rows += self->rows;
    *skipped += self->found - MIN(self->found, self->rows);
    error_adopt(ctx, session_ctx(session));
done:
    set_session(self, NULL);
    session_close(own.session);
    strbuf_free(&sql);
    scope_close(scope);
    return st;
}

/* The same without the error. Returns whether it has succeeded. */
static bool try_expire(Expiry *self, Str superuser, const Object *database, ExpiryBatch batch)
{
    Ctx ctx;

    ctx_init(&ctx);
    bool has_succeeded = expire(&ctx, self, superuser, database, batch) == OK;
    ctx_free(&ctx);
    return has_succeeded;
}

/* Deletes the rows in order, in pieces that grow while they succeed and shrink when they fail. A
   row that fails alone is passed over. Returns whether this round should go on. */
static bool expire_in_pieces(Expiry *self, Str superuser, const Object *database, Oid table)
{
    Skipped *skipped = skipped_of(self, table);
    ExpiryBatch batch = {.table = table, .attempt = ATTEMPT_PIECEWISE};
    uint64_t *offset = &skipped->rows[ATTEMPT_PIECEWISE];
    int64_t end_ns = clock_mono_ns() + PIECES_NS;

    /* If a piece without rows fails too, the cause is the table's, such as a lock on it. */
    if (!try_expire(self, superuser, database, batch) || !self->has_run)
        return false;
    if (skipped->piece_rows == 0) {
        skipped->piece_rows = 1;
        *offset = node_swap_expiry_offset(self->node, table, 0);
    }
    do {
        batch.limit = skipped->piece_rows;
        if (try_expire(self, superuser, database, batch)) {
            if (self->found < batch.limit)
                return false;
            skipped->piece_rows = MIN(2 * batch.limit, EXPIRY_BATCH_ROWS);
            continue;
        }
        *offset += batch.limit == 1;
        skipped->piece_rows = MAX(batch.limit / 4, 1);
        if (++skipped->failures_count == FAILURES_MAX) {
            node_swap_expiry_offset(self->node, table, *offset);
            return false;
        }
    } while (!self->is_cancelled && clock_mono_ns() < end_ns);
    return true;
}

/* One row that cannot go must not keep all others. `ctx` keeps the first attempt's error. Returns
   whether there may be more to delete. */
static bool expire_table(Ctx *ctx, Expiry *self, Str superuser, const Object *database, Oid table)
{
    ExpiryBatch batch = {.table = table, .attempt = ATTEMPT_PLAIN, .limit = EXPIRY_BATCH_ROWS};

    if (expire(ctx, self, superuser, database, batch) == OK)
        return is_full(self);
    if (self->is_cancelled || !self->has_run)
        return false;
    const char *state = error_code(&ctx->error);
    bool may_be_referenced = /* a constraint, a hold */
        strncmp(state, "23", 2) == 0 || strcmp(state, "55000") == 0;
    batch.attempt = ATTEMPT_UNREFERENCED;
    if (may_be_referenced && try_expire(self, superuser, database, batch) && self->has_run)
        return is_full(self);
    return !self->is_cancelled && expire_in_pieces(self, superuser, database, table);
}

static bool expire_database(Expiry *self, Scope *scope, const Object *database)
{
    const Catalog *catalog = catalog_open(self->node->catalogs, scope, database->oid, NULL);
    ObjectList tables = {.scope = scope};
    bool has_more = false;
    Ctx ctx;

    ctx_init(&ctx);
    catalog_each(catalog, OBJECT_TABLE, add_object, &tables);
    for (uint32_t i = 0; i < tables.all.count && !self->is_cancelled; i++) {
        const Object *table = tables.all.data[i];
        if (!retention_policy_in_force(catalog, scope, (const Table *)table).column ||
            catalog_partition_key(catalog, scope, table->oid))
            continue;
        self->table_rows = 0;
        bool has_backlog =
            expire_table(&ctx, self, own_session_role(catalog), database, table->oid);
        Skipped *skipped = skipped_of(self, table->oid);
        if (skipped->rows[ATTEMPT_PLAIN]) /* unless there is an error already */
            error_raise(&ctx, E_TRIGGERED_DATA_CHANGE, "a trigger has kept %llu expired rows",
                        (unsigned long long)skipped->rows[ATTEMPT_PLAIN]);
        node_note_expiry(self->node, table->oid, self->table_rows, ctx.error.message);
        if (ctx.error.message && !self->is_cancelled)
            self->failed_database = database->oid;
        if (has_backlog)
            has_more = true;
        else
            *skipped = (Skipped){0};
        error_clear(&ctx);
    }
    return has_more;
}

/* The database's tenant, or else the database itself. */
static Oid group_of(const Catalog *catalog, const Object *database)
{
    Oid tenant = catalog_tenant_of(catalog, database->oid);

    return tenant ? tenant : database->oid;
}

/* One batch for each table, so that a large backlog starves no other. */
static bool expire_group(Expiry *self)
{
    Scope *scope = scope_open(NULL, "expiry round");
    const Catalog *catalog = catalog_open(self->node->catalogs, scope, 0, NULL);
    ObjectList databases = {.scope = scope};
    bool has_more = false;

    catalog_each(catalog, OBJECT_DATABASE, add_object, &databases);
    for (uint32_t i = 0; i < databases.all.count; i++) {
        if (group_of(catalog, databases.all.data[i]) == self->group)
            has_more |= expire_database(self, scope, databases.all.data[i]);
    }
    scope_close(scope);
    return has_more;
}

/* While there is a backlog, it rests as long as it has worked. */
static void expiry_main(void *arg)
{
    Expiry *self = arg;
    Ctx ctx;

    ctx_init(&ctx);
    ctx.cancel = &self->is_cancelled;
    for (int64_t started_ns = clock_mono_ns(); expire_group(self); started_ns = clock_mono_ns()) {
        if (host_sleep_until(&ctx, 2 * clock_mono_ns() - started_ns) != OK)
            break;
    }
    ctx_free(&ctx);
    event_set(&self->ended);
}

// --- the job ------------------------------------------------------------------------------------

typedef ARRAY(Expiry *) ExpiryList;

static void expiry_free(Expiry *self)
{
    if (self->thread.started)
        thread_join(&self->thread);
    mutex_free(&self->mutex);
    scope_close(self->scope);
}

/* Frees the threads that have ended, and enforces the timeouts of the others. If a batch has
   failed since the last call, `failed_database` gets its database. */
static void supervise(ExpiryList *running, Oid *failed_database)
{
    for (uint32_t i = running->count; i-- > 0;) {
        Expiry *self = running->data[i];

        mutex_lock(&self->mutex);
        if (self->session)
            session_cancel_overdue(self->session, clock_mono_ns());
        mutex_unlock(&self->mutex);
        bool has_ended = event_wait_until(&self->ended, 0);
        Oid failed = atomic_exchange(&self->failed_database, 0);
        if (failed)
            *failed_database = failed;
        if (has_ended) {
            expiry_free(self);
            running->data[i] = running->data[--running->count];
        }
    }
}

static Status start_group(Job *job, Oid group, Oid *failed_database)
{
    ExpiryList *running = job->state;

    supervise(running, failed_database);
    for (uint32_t i = 0; i < running->count; i++) {
        if (running->data[i]->group == group)
            return OK;
    }
    Scope *scope = scope_open(NULL, "expiry backlog");
    Expiry *self = scope_new(scope, Expiry);
    self->node = job->node;
    self->group = group;
    self->scope = scope;
    self->skipped = u64map_new(scope);
    mutex_init(&self->mutex);
    event_init(&self->ended);
    Status st = thread_start(job->ctx, &self->thread, "expiry batches", expiry_main, self);
    if (st != OK) {
        expiry_free(self);
        return st;
    }
    array_push(job->lifetime, running, self);
    (void)event_wait_until(&self->ended, clock_mono_ns() + HEAD_START_NS);
    return OK;
}

static bool find_policy(void *found, const Object *table)
{
    *(bool *)found = retention_policy((const Table *)table).column != NULL;
    return !*(bool *)found;
}

Status expiry_step(Job *job)
{
    Status st = OK;
    const Catalog *shared = catalog_open(job->node->catalogs, job->scope, 0, NULL);
    ObjectList databases = {.scope = job->scope};
    U64Map *started = u64map_new(job->scope);
    Oid failed_database = 0;
    bool is_detached = false;

    supervise(job->state, &failed_database);
    node_retention(job->node)->expiry_rounds_count++;
    TRY(attachment_is_detached(job->ctx, job->node->storage, &is_detached));
    if (is_detached) /* it may have been restored for the rows that have expired since */
        goto done;
    catalog_each(shared, OBJECT_DATABASE, add_object, &databases);
    for (uint32_t i = 0; i < databases.all.count; i++) {
        const Object *database = databases.all.data[i];
        Oid group = group_of(shared, database);
        bool has_policy = false;

        TRY(ctx_check_cancel(job->ctx));
        catalog_each(catalog_open(job->node->catalogs, job->scope, database->oid, NULL),
                     OBJECT_TABLE, find_policy, &has_policy);
        if (!has_policy || u64map_get(started, group))
            continue;
        u64map_put(started, group, job);
        TRY(start_group(job, group, &failed_database));
    }
    if (failed_database) /* the batch's own message may quote a row, and this one is logged */
        FAIL(
            job->ctx, E_NOT_IN_PREREQUISITE_STATE,
            "expired rows remain in the database with OID %u; see dbaspot.retention_policies there",
            failed_database);
done:
    return st;
}

Status expiry_start(Job *job)
{
    job->state = scope_new(job->lifetime, ExpiryList);
    return OK;
}

Status expiry_finish(Job *job, bool saves UNUSED)
{
    const ExpiryList *running = job->state;

    for (uint32_t i = 0; i < running->count; i++)
        running->data[i]->is_cancelled = true;
    for (uint32_t i = 0; i < running->count; i++) {
        Expiry *self = running->data[i];
        own_session_cancel_until(&self->ended, &self->mutex, &self->session);
        expiry_free(self);
    }
    return OK;
}

/* A node that has been woken stays awake for a whole round. */
int64_t retention_sleep_us_max(Node *node)
{
    const NodeRetention *state = node_retention(node);
    Scope *scope = scope_open(NULL, "expiry");
    ObjectList databases = {.scope = scope};
    bool has_policy = false;

    catalog_each(catalog_open(node->catalogs, scope, 0, NULL), OBJECT_DATABASE, add_object,
                 &databases);
    for (uint32_t i = 0; i < databases.all.count && !has_policy; i++)
        catalog_each(catalog_open(node->catalogs, scope, databases.all.data[i]->oid, NULL),
                     OBJECT_TABLE, find_policy, &has_policy);
    scope_close(scope);
    if (state->wait != ERASE_REQUEST || (has_policy && state->expiry_rounds_count < 2))
        return 0;
    return has_policy ? SLEEP_INTERVALS * node_setting(node, SETTING_RETENTION_INTERVAL) * 1000
                      : INT64_MAX;
}
