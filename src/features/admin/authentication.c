// SPDX-License-Identifier: Apache-2.0
//
// The view of the authentication rules, the function that stores them in the catalog, and the job
// that calls it with the file of the server that accepts writes. The server interprets the rules.
#include "features/admin/admin_int.h"

#include "catalog/property/property.h"
#include "func/quote.h"
#include "session/own_session.h"

/* Every login parses them. */
#define RULES_BYTES_MAX ((size_t)1 << 20)

Status admin_write_rules(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    const Node *node = session_node(session);

    if (node->control.rules)
        node->control.rules(node->control.arg, writer);
    return OK;
}

static Str file_rules(const Node *node, Scope *scope)
{
    if (!node->is_served || !node->control.rules_file)
        return (Str){0};
    return node->control.rules_file(node->control.arg, scope);
}

Status admin_set_rules(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Ctx *ctx = call->ctx;
    const Node *node = session_node(session);
    Str file = file_rules(node, call->scope);

    if (file.ptr && (arg[0].is_null || !str_equal(datum_str(&arg[0]), file))) {
        error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "this server takes its authentication rules from a file");
        error_hint(ctx, "Edit the file, or remove it, and reload the configuration.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    if (!arg[0].is_null) {
        if (!node->control.check_rules)
            FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "only a server can store authentication rules");
        if (datum_str(&arg[0]).len > RULES_BYTES_MAX)
            FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "authentication rules are longer than 1 MB");
        if (!file.ptr) /* the server has accepted its file, which can be edited after a lockout */
            TRY(node->control.check_rules(ctx, datum_str(&arg[0])));
    }
    st = admin_catalog_call(session, call, arg, out);
done:
    return st;
}

// --- the job ------------------------------------------------------------------------------------

bool admin_may_have_rules_file(const Node *node)
{
    return !node->is_embedded;
}

Status admin_store_rules_start(Job *job)
{
    job->rest_ns = 0;
    return OK;
}

static bool find_open_database(void *arg, const Object *database)
{
    if (!database_allows_connections(database))
        return true;
    *(Str *)arg = database->name;
    return false;
}

static Status ignore_rows(void *arg UNUSED, Ctx *ctx UNUSED, const Batch *batch UNUSED,
                          uint32_t columns_count UNUSED)
{
    return OK;
}

static Status store(Job *job, const Catalog *catalog, Str rules)
{
    Status st = OK;
    OwnSession own = {.caller_cancel = job->ctx->cancel};
    Str database = {0};
    StrBuf sql;

    strbuf_init(&sql);
    strbuf_append_c(&sql, "BEGIN READ WRITE; SELECT pg_catalog.dbaspot_set_authentication_rules(");
    sql_quote_literal(&sql, rules);
    strbuf_append_c(&sql, "); COMMIT");
    catalog_each(catalog, OBJECT_DATABASE, find_open_database, &database);
    TRY(own_session_open(job->ctx, job->node, own_session_role(catalog), database,
                         STR("dbaspot login rules"), &(SessionSink){.batch = ignore_rows}, &own));
    if (own_session_query(&own, strbuf_c(&sql)) != OK)
        own_session_report(&own, job->ctx);
    session_close(own.session);
    st = job->ctx->error.status;
done:
    strbuf_free(&sql);
    return st;
}

Status admin_store_rules_step(Job *job)
{
    Str rules = file_rules(job->node, job->scope);

    if (rules.ptr == NULL) /* the stored rules stay: a missing file must not open the server */
        return OK;
    const Catalog *catalog = catalog_open(job->node->catalogs, job->scope, 0, NULL);
    const char *stored = property_get(catalog_by_oid(catalog, GLOBAL_SETTINGS_HOLDER),
                                      PROPERTY_AUTHENTICATION_RULES);

    return stored && str_is(rules, stored) ? OK : store(job, catalog, rules);
}

Status admin_store_rules_finish(Job *job, bool saves)
{
    Status st = saves ? admin_store_rules_step(job) : OK;

    scope_reset(job->scope);
    return st;
}
