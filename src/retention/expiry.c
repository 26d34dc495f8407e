// SPDX-License-Identifier: Apache-2.0
//
// Rows expire by ordinary DELETE statements, so triggers, foreign keys, shards, change streams and
// the audit log see them like any other. Each table has a session of its own, which has only the
// rights of the table's owner.
#include "retention/retention_int.h"

#include "catalog/partition/partition.h"
#include "catalog/retention/policy.h"
#include "os/clock.h"
#include "session/own_session.h"
#include "session/session_handle.h"

#define LOCK_TIMEOUT "1s"

typedef struct Expiry {
    Node *node;
    _Atomic bool *cancel;
    Session *session; /* of the running batch */
    uint64_t rows;    /* that the last batch has deleted */
    uint64_t found;   /* that it has tried to delete, if a trigger may skip some */
    Scope *scope;     /* until no table has a backlog */
    U64Map *skipped;  /* Skipped by table */
} Expiry;

/* The rows that triggers have kept, for each of the two attempts. The next batch starts after them.
 */
typedef struct Skipped {
    uint64_t rows[2];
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

/* One batch; is_full tells whether there may be more. */
static Status expire(Ctx *ctx, Expiry *self, Str superuser, const Object *database, Oid table,
                     bool skips_kept)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "expiry");
    OwnSession own = {0};
    StrBuf sql = {0};
    uint64_t *skipped = &skipped_of(self, table)->rows[skips_kept];

    self->rows = self->found = 0;
    TRY(own_session_open(ctx, self->node, superuser, database->name, STR("retention"),
                         &(SessionSink){.arg = self, .complete = count_rows}, &own));
    Session *session = own.session;
    TRY(session_parameter(ctx, session, STR("lock_timeout"), STR(LOCK_TIMEOUT)));
    own.caller_cancel = self->cancel;
    self->session = session;
    st = session_prepare_expiry(session, scope, (ExpiryBatch){table, skips_kept, *skipped}, &sql);
    if (st == OK && sql.len)
        st = own_session_query(&own, strbuf_c(&sql));
    if (st != OK)
        self->rows = self->found = 0;
    *skipped += self->found - MIN(self->found, self->rows);
    error_adopt(ctx, session_ctx(session));
done:
    session_close(own.session);
    strbuf_free(&sql);
    scope_close(scope);
    return st;
}

/* One row that cannot go must not keep all others. `ctx` keeps the first attempt's error. */
static void expire_table(Ctx *ctx, Expiry *self, Str superuser, const Object *database, Oid table)
{
    Ctx second;

    if (expire(ctx, self, superuser, database, table, false) == OK || *self->cancel)
        return;
    const char *state = error_code(&ctx->error);
    if (strncmp(state, "23", 2) != 0 && strcmp(state, "55000") != 0) /* a constraint, a hold */
        return;
    ctx_init(&second);
    if (expire(&second, self, superuser, database, table, true) != OK)
        error_clear(&second);
    ctx_free(&second);
}

static bool expire_database(Expiry *self, Scope *scope, const Object *database)
{
    const Catalog *catalog = catalog_open(self->node->catalogs, scope, database->oid, NULL);
    ObjectList tables = {.scope = scope};
    bool has_policies = false, has_more = false;
    Ctx ctx;

    ctx_init(&ctx);
    catalog_each(catalog, OBJECT_TABLE, add_object, &tables);
    for (uint32_t i = 0; i < tables.all.count && !has_policies; i++)
        has_policies = retention_policy((const Table *)tables.all.data[i]).column;
    for (uint32_t i = 0; has_policies && i < tables.all.count && !*self->cancel; i++) {
        const Object *table = tables.all.data[i];
        if (!retention_policy_in_force(catalog, scope, (const Table *)table).column ||
            catalog_partition_key(catalog, scope, table->oid))
            continue;
        expire_table(&ctx, self, own_session_role(catalog), database, table->oid);
        Skipped *skipped = skipped_of(self, table->oid);
        if (skipped->rows[0]) /* unless there is an error already */
            error_raise(&ctx, E_TRIGGERED_DATA_CHANGE, "a trigger has kept %llu expired rows",
                        (unsigned long long)skipped->rows[0]);
        node_note_expiry(self->node, table->oid, self->rows, ctx.error.message);
        if (is_full(self))
            has_more = true;
        else
            *skipped = (Skipped){0};
        error_clear(&ctx);
    }
    return has_more;
}

/* One batch for each table, so that a large backlog starves no other. */
static bool expire_all(Expiry *self)
{
    Scope *scope = scope_open(NULL, "expiry round");
    ObjectList databases = {.scope = scope};
    bool has_more = false;

    catalog_each(catalog_open(self->node->catalogs, scope, 0, NULL), OBJECT_DATABASE, add_object,
                 &databases);
    for (uint32_t i = 0; i < databases.all.count; i++)
        has_more |= expire_database(self, scope, databases.all.data[i]);
    scope_close(scope);
    return has_more;
}

/* While there is a backlog, it rests as long as it has worked. */
Status expiry_step(Job *job)
{
    Expiry *self = job->state;
    int64_t started_ns = clock_mono_ns();

    if (self->skipped == NULL)
        self->skipped = u64map_new(self->scope);
    if (expire_all(self)) {
        job->rest_ns = clock_mono_ns() - started_ns;
    } else {
        scope_reset(self->scope);
        self->skipped = NULL;
    }
    return OK;
}

Status expiry_start(Job *job)
{
    Expiry *self = job->state = scope_new(job->lifetime, Expiry);

    self->node = job->node;
    self->cancel = job->ctx->cancel;
    self->scope = scope_open(job->lifetime, "expiry backlog");
    return OK;
}
