// SPDX-License-Identifier: Apache-2.0
//
// A database is opened without changing it, which replays and so checks its log. Then every file is
// read (storage_check), every row of every table in each database, and every index is compared with
// its table, by the statements that users have for it: what a session can read without an error is
// right as far as the database itself can tell.
#include "node/check.h"

#include "base/array.h"
#include "bucket/bucket.h"
#include "bucket/collect.h"
#include "node/checksum.h"
#include "node/index_check.h"
#include "node/piece.h"
#include "session/own_session.h"
#include "storage/export/role.h"
#include "storage/verify.h"

typedef struct Check {
    Node *node;
    Scope *scope;
    const StorageReport *report;
    CheckCounts *counts;
    Str user;       /* who may read everything */
    OwnSession own; /* in the database that is looked at */
    Oid table;      /* whose rows are read */
} Check;

/* --- reports -------------------------------------------------------------------------------- */

static void count_problem(void *arg, const Error *error)
{
    Check *check = arg;

    check->counts->problems++;
    check->report->problem(check->report->arg, error);
}

/* --- statements ----------------------------------------------------------------------------- */

static Status count_rows(void *arg, Ctx *ctx UNUSED, const Batch *batch, uint32_t columns_count)
{
    Check *check = arg;

    check->counts->rows += batch->rows_count;
    check->counts->checksum += checksum_rows(check->table, batch, columns_count);
    return OK;
}

/* Runs "VERB schema.name"; its error is a problem. */
static void run(Check *check, const char *verb, const Object *schema, const Object *object)
{
    if (own_session_run(&check->own, verb, schema, object) != OK)
        count_problem(check, &session_ctx(check->own.session)->error);
}

/* --- objects -------------------------------------------------------------------------------- */

typedef struct ObjectList {
    Scope *scope;
    ARRAY(const Object *) objects;
} ObjectList;

static bool add_object(void *arg, const Object *object)
{
    ObjectList *list = arg;

    array_push(list->scope, &list->objects, object);
    return true;
}

static void check_table(Check *check, const Catalog *catalog, const Table *table)
{
    const Object *schema = catalog_by_oid(catalog, table->object.schema);

    if (!schema)
        return; /* of a session that is gone */
    if (relation_is_sharded(table->relation_id))
        return; /* its rows are checked with their sets */
    if (table->definition && !table->definition->populated)
        return;
    check->counts->tables++;
    check->table = table->object.oid;
    run(check, "TABLE ONLY", schema, &table->object); /* partitions and children have their turn */
}

static void check_indexes(Ctx *ctx, Check *check)
{
    ListedIndexes indexes = index_check_list(check->scope, check->node);

    check->counts->indexes = indexes.count;
    for (uint32_t i = 0; i < indexes.count; i++) {
        if (index_check_run(ctx, check->node, &indexes.data[i], false) != OK)
            count_problem(check, &ctx->error);
        error_clear(ctx);
    }
}

static Status check_database(Ctx *ctx, Check *check, const Object *database)
{
    Status st = OK;
    ObjectList tables = {.scope = check->scope};
    SessionSink sink = {.arg = check, .batch = count_rows};
    Catalog *catalog = catalog_open(check->node->catalogs, check->scope, database->oid, NULL);

    if (database->oid == OID_DATABASE_TEMPLATE0)
        goto done; /* it accepts no sessions, and so has no tables */
    TRY(own_session_open(ctx, check->node, check->user, database->name, STR("check"), &sink,
                         &check->own));
    check->counts->checksum += checksum_objects(catalog, database->oid);
    catalog_each(catalog, OBJECT_TABLE, add_object, &tables);
    for (uint32_t i = 0; i < tables.objects.count; i++)
        check_table(check, catalog, (const Table *)tables.objects.data[i]);
    session_close(check->own.session);
done:
    return st;
}

/* --- the check ------------------------------------------------------------------------------ */

static Status check_all(Ctx *ctx, Check *check)
{
    Status st = OK;
    ObjectList databases = {.scope = check->scope};
    StorageReport counted = {.problem = count_problem, .arg = check};
    Catalog *catalog = catalog_open(check->node->catalogs, check->scope, 0, NULL);

    TRY(storage_check(ctx, check->node->storage, &counted));
    if (check->node->bucket &&
        collect(ctx, check->scope, bucket_stores(check->node->bucket),
                (CollectOptions){.report = &counted}, &(Collection){0}) != OK)
        count_problem(check, &ctx->error);
    error_clear(ctx);
    if (pieces_check(ctx, check->node->storage, check->counts) != OK)
        count_problem(check, &ctx->error);
    error_clear(ctx);
    check->user = own_session_role(catalog);
    check->counts->checksum += checksum_objects(catalog, 0);
    catalog_each(catalog, OBJECT_DATABASE, add_object, &databases);
    for (uint32_t i = 0; i < databases.objects.count; i++)
        TRY(check_database(ctx, check, databases.objects.data[i]));
    check_indexes(ctx, check);
done:
    return st;
}

Status node_check(Ctx *ctx, const NodeOptions *options, const StorageReport *report,
                  CheckCounts *out)
{
    Status st = OK;
    NodeOptions reading = *options;
    Check check = {.scope = scope_open(NULL, "check"), .report = report, .counts = out};

    *out = (CheckCounts){0};
    if (options->dir && role_read(ctx, check.scope, options->dir, &(DirectoryRole){0}) != OK)
        count_problem(&check, &ctx->error);
    error_clear(ctx);
    reading.read_only = true;
    st = node_open(ctx, &reading, &check.node);
    if (st == E_DATA_CORRUPTED) {
        count_problem(&check, &ctx->error);
        error_clear(ctx);
        st = OK;
        goto done;
    }
    TRY(st);
    TRY(check_all(ctx, &check));
done:
    scope_close(check.scope); /* handles on the catalog */
    node_close(check.node);
    return st;
}
