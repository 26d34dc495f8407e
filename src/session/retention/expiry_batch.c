// SPDX-License-Identifier: Apache-2.0
//
// The statement that deletes one batch of a table's expired rows, and the rights that it runs with.
// See retention.h.
#include "session/retention/retention.h"

#include "commands/retention/retention_ddl.h"
#include "session/session_int.h"
#include "sql/deparse.h"

static void append_table(StrBuf *sql, const Catalog *catalog, const Object *table)
{
    strbuf_append_c(sql, "ONLY ");
    sql_quote_identifier(sql, catalog_by_oid(catalog, table->schema)->name);
    strbuf_append_char(sql, '.');
    sql_quote_identifier(sql, table->name);
}

static void append_age_test(StrBuf *sql, RetentionPolicy policy)
{
    strbuf_append_c(sql, " WHERE ");
    sql_quote_identifier(sql, policy.column->name);
    strbuf_append_c(sql, " < CURRENT_TIMESTAMP - INTERVAL ");
    sql_quote_literal(sql, policy.after);
}

/* Of a table that is being restored: fails, or ends the wait. */
static Status build_resumption(Session *session, Scope *scope, const Table *table, StrBuf *sql)
{
    uint32_t guards = retention_guards(session->catalog, scope, table);

    if (guards < retention_awaited(table))
        return error_raise(&session->ctx, E_NOT_IN_PREREQUISITE_STATE,
                           "only %u of %u triggers and foreign keys are restored; "
                           "reset " RETENTION_AWAITS " to expire rows without the rest",
                           guards, retention_awaited(table));
    strbuf_append_c(sql, "ALTER TABLE ");
    append_table(sql, session->catalog, &table->object);
    strbuf_append_c(sql, " RESET (" RETENTION_AWAITS ")");
    return OK;
}

/* Leaves `sql` empty if nothing can expire. A hold that is placed later makes the statement fail.
 */
static Status build_batch(Session *session, Scope *scope, Oid oid, StrBuf *sql)
{
    Status st = OK;
    const Catalog *catalog = session->catalog;
    const Object *table = catalog_by_oid(catalog, oid);
    RetentionPolicy policy = retention_policy_in_force(catalog, scope, (const Table *)table);
    ClassObjects holds = retention_holds(catalog, scope, oid);
    BindEnv env;
    Str condition;

    for (uint32_t i = 0; i < holds.count; i++)
        policy.column = ((const Trigger *)holds.data[i])->when_sql.len ? policy.column : NULL;
    if (!policy.column)
        return OK;
    session_bind_env(session, &env, NULL, 0);
    strbuf_append_c(sql, "DELETE FROM ");
    append_table(sql, catalog, table);
    append_age_test(sql, policy);
    strbuf_append_c(sql, " AND ctid IN (SELECT ctid FROM ");
    append_table(sql, catalog, table);
    strbuf_append_c(sql, " AS old");
    append_age_test(sql, policy);
    for (uint32_t i = 0; i < holds.count; i++) {
        TRY(ddl_hold_condition(&session->ctx, scope, &env, (const Trigger *)holds.data[i],
                               &condition));
        strbuf_printf(sql, " AND (%.*s) IS NOT TRUE", STR_ARGS(condition));
    }
    strbuf_printf(sql, " LIMIT %u)", EXPIRY_BATCH_ROWS);
done:
    return st;
}

Status session_prepare_expiry(Session *session, Scope *scope, Oid table, StrBuf *sql)
{
    Status st = OK;
    const Object *object = catalog_by_oid(session->catalog, table);

    if (!object)
        return OK;
    session->options.expires_rows = true;
    session->login_role = session->session_role = object->owner;
    TRY(tenancy_enter(&session->ctx, session, session->catalog));
    session_switch_role(session, object->owner, true);
    TRY(retention_awaited((const Table *)object)
            ? build_resumption(session, scope, (const Table *)object, sql)
            : build_batch(session, scope, table, sql));
done:
    return st;
}
