// SPDX-License-Identifier: Apache-2.0
//
// Which tables have changed is read from storage: how many rows were written lately, and how the
// number of rows has moved; nothing is counted while transactions commit. A table is due when a
// tenth of its rows and 50 more have changed, as PostgreSQL's defaults are. But one that is written
// all the time takes no more than a hundredth of a thread, or a twentieth if all of it changes,
// unless it has doubled. The thread has a low priority, reads one table at a time, and rests at
// least four times as long as it has worked.
#include "node/node_int.h"

#include "base/map.h"
#include "catalog/statistics.h"
#include "os/clock.h"
#include "session/own_session.h"

#include <math.h>

#define CHANGED_ROWS     50
#define CHANGED_SHARE    0.1
#define REST_FACTOR      4
#define TABLE_FACTOR     100
#define REWRITTEN_FACTOR 20
/* What an analysis is assumed to have taken for each value, if this thread has not timed it. */
#define VALUE_NS         50
#define ASSUMED_NS_MAX   1e9
#define LOCK_TIMEOUT     "100ms"

/* What was seen of a table. */
typedef struct TableState {
    double analysed_rows; /* of its statistics, to see that they are new; -1: none */
    double rows;          /* storage's number, when they were made */
    double recent;        /* versions that lay in memory at the last look */
    double changed;       /* rows written since */
    bool ours;            /* new statistics are those that this thread has made */
    int64_t analysed_ns;  /* when they were made, or first seen */
    double took_ns;
} TableState;

typedef struct AutoAnalyze {
    Node *node;
    Ctx *ctx; /* the job's: it keeps the first error */
    Scope *scope;
    U64Map *tables; /* oid -> TableState * */
} AutoAnalyze;

typedef struct Look {
    AutoAnalyze *keeper;
    Scope *scope;
    ARRAY(const Table *) due;
} Look;

// --- which tables -------------------------------------------------------------------------------

static TableState *state_of(AutoAnalyze *keeper, const Table *table)
{
    TableState *state = u64map_get(keeper->tables, table->object.oid);

    if (state == NULL) {
        state = scope_new(keeper->scope, TableState);
        state->analysed_rows = -1;
        u64map_put(keeper->tables, table->object.oid, state);
    }
    return state;
}

static double rows_of(const AutoAnalyze *keeper, const Table *table)
{
    uint64_t rows, bytes;

    storage_relation_size(keeper->node->storage, table->relation_id, &rows, &bytes);
    return (double)rows;
}

static void note_changes(const AutoAnalyze *keeper, const Table *table, TableState *state)
{
    double recent = (double)storage_relation_recent(keeper->node->storage, table->relation_id);

    state->changed += MAX(recent - state->recent, 0); /* less: they have gone to disk */
    state->recent = recent;
}

static bool look_at_table(void *arg, const Object *object)
{
    Look *look = arg;
    const Table *table = (const Table *)object;
    TableState *state = state_of(look->keeper, table);
    double analysed = table->statistics ? table->statistics->rows : -1;
    double rows = rows_of(look->keeper, table);

    note_changes(look->keeper, table, state);
    if (analysed != state->analysed_rows && !state->ours) {
        state->rows = rows;
        state->changed = 0;
        state->analysed_ns = clock_mono_ns();
        state->took_ns = MIN(analysed * table->columns_count * VALUE_NS, ASSUMED_NS_MAX);
    }
    state->analysed_rows = analysed;
    state->ours = false;
    double changed = analysed < 0 ? rows : MAX(state->changed, fabs(rows - state->rows));
    double rest_ns = state->took_ns * (changed < analysed ? TABLE_FACTOR : REWRITTEN_FACTOR);
    bool rests = (double)(clock_mono_ns() - state->analysed_ns) < rest_ns &&
                 fabs(rows - state->rows) < analysed;
    if (!rests && changed > CHANGED_ROWS + CHANGED_SHARE * MAX(analysed, 0))
        array_push(look->scope, &look->due, table);
    return true;
}

// --- analysing ----------------------------------------------------------------------------------

static void analyse(AutoAnalyze *keeper, const Catalog *catalog, OwnSession *own,
                    const Table *table)
{
    const Object *schema = catalog_by_oid(catalog, table->object.schema);
    TableState *state = state_of(keeper, table);

    if (schema == NULL || *keeper->ctx->cancel)
        return;
    /* What is written from here on may be missed by it. */
    note_changes(keeper, table, state);
    double rows = rows_of(keeper, table), changed = state->changed;
    int64_t start_ns = clock_mono_ns();
    if (own_session_run(own, "ANALYZE", schema, &table->object) == OK) {
        state->rows = rows;
        state->changed -= changed;
        state->ours = true;
    } else {
        own_session_report(own, keeper->ctx);
    }
    state->analysed_ns = clock_mono_ns();
    state->took_ns = (double)(state->analysed_ns - start_ns);
}

static void look_at_database(AutoAnalyze *keeper, Scope *scope, const Object *database)
{
    Look look = {.keeper = keeper, .scope = scope};
    Catalog *catalog = catalog_open(keeper->node->catalogs, scope, database->oid, NULL);
    OwnSession own = {.caller_cancel = keeper->ctx->cancel};
    Ctx ctx;

    catalog_each(catalog, OBJECT_TABLE, look_at_table, &look);
    if (look.due.count == 0)
        return;
    ctx_init(&ctx);
    for (uint32_t i = 0; i < look.due.count; i++) {
        const Table *table = look.due.data[i];
        /* A table that somebody else has locked comes at the next look. */
        if (own_session_open_for(&ctx, keeper->node, catalog, &table->object, STR("autovacuum"),
                                 &own) == OK &&
            session_parameter(&ctx, own.session, STR("lock_timeout"), STR(LOCK_TIMEOUT)) == OK)
            analyse(keeper, catalog, &own, table);
        error_clear(&ctx);
    }
    session_close(own.session);
    ctx_free(&ctx); /* who cannot log in, as in a database just dropped, has nothing to analyse */
}

typedef struct Databases {
    Scope *scope;
    ARRAY(const Object *) list;
} Databases;

static bool add_database(void *arg, const Object *object)
{
    Databases *databases = arg;

    array_push(databases->scope, &databases->list, object);
    return true;
}

static void look(AutoAnalyze *keeper)
{
    Scope *scope = scope_open(NULL, "statistics");
    Databases databases = {.scope = scope};

    catalog_each(catalog_open(keeper->node->catalogs, scope, 0, NULL), OBJECT_DATABASE,
                 add_database, &databases);
    for (uint32_t i = 0; i < databases.list.count; i++)
        look_at_database(keeper, scope, databases.list.data[i]);
    scope_close(scope);
}

// --- the job ------------------------------------------------------------------------------------

Status auto_analyze_step(Job *job)
{
    int64_t start_ns = clock_mono_ns();

    if (node_setting(job->node, SETTING_AUTOVACUUM))
        look(job->state);
    int64_t rest_ns = (clock_mono_ns() - start_ns) * REST_FACTOR;
    if (rest_ns > node_setting(job->node, SETTING_AUTOVACUUM_NAPTIME) * 1000000)
        job->rest_ns = rest_ns;
    return job->ctx->error.status;
}

Status auto_analyze_start(Job *job)
{
    AutoAnalyze *keeper = job->state = scope_new(job->lifetime, AutoAnalyze);

    *keeper = (AutoAnalyze){job->node, job->ctx, job->lifetime, u64map_new(job->lifetime)};
    return OK;
}
