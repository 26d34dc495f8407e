// SPDX-License-Identifier: Apache-2.0
//
// The statement that deletes one batch of a table's expired rows, and the rights that it runs with.
// See retention.h.
#include "features/retention/retention.h"

#include "catalog/partition/partition.h"
#include "catalog/rule/rule.h"
#include "commands/retention/retention_ddl.h"
#include "features/retention/retention_int.h"
#include "session/session_role.h"
#include "sql/deparse.h"

#define CASCADE_DEPTH_MAX   4
#define STATEMENT_BYTES_MAX 65536u /* beyond it, no further foreign key is followed */

static void append_name(StrBuf *sql, const Catalog *catalog, const Object *table)
{
    sql_quote_identifier(sql, catalog_by_oid(catalog, table->schema)->name);
    strbuf_append_char(sql, '.');
    sql_quote_identifier(sql, table->name);
}

static void append_table(StrBuf *sql, const Catalog *catalog, const Object *table)
{
    strbuf_append_c(sql, "ONLY ");
    append_name(sql, catalog, table);
}

// --- rows that a foreign key keeps --------------------------------------------------------------

typedef struct Keepers {
    Session *session;
    Scope *scope;
    BindEnv *env;
    StrBuf *sql;
    uint32_t count;
} Keepers;

static void append_column(StrBuf *sql, const Table *table, uint32_t id)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == id)
            sql_quote_identifier(sql, table->columns[i].name);
    }
}

static Status append_kept(Keepers *k, const Table *table, uint32_t depth);

/* Whether the referring row `old` makes the key's action fail. */
static Status append_refusal(Keepers *k, const Table *child, const ForeignKey *key, uint32_t depth)
{
    Status st = OK;
    ClassObjects holds = retention_holds(session_catalog(k->session), k->scope, child->object.oid);
    bool cascades = key->on_delete == FOREIGN_KEY_CASCADE;

    if (key->on_delete == FOREIGN_KEY_NO_ACTION || key->on_delete == FOREIGN_KEY_RESTRICT) {
        strbuf_append_c(k->sql, "true");
        return OK;
    }
    strbuf_append_c(k->sql, "false");
    for (uint32_t i = 0; i < holds.count; i++) {
        const Trigger *hold = (const Trigger *)holds.data[i];
        Str condition = STR("true");
        if (!cascades && !(hold->type & TRIGGER_UPDATE))
            continue;
        if (hold->when_sql.len)
            TRY(ddl_hold_condition(session_ctx(k->session), k->scope, k->env, hold,
                                   child->object.oid, &condition));
        strbuf_printf(k->sql, " OR (%.*s)", STR_ARGS(condition));
    }
    if (cascades && depth < CASCADE_DEPTH_MAX) {
        strbuf_append_c(k->sql, " OR NOT (true");
        TRY(append_kept(k, child, depth + 1));
        strbuf_append_char(k->sql, ')');
    }
done:
    return st;
}

static Status append_key(Keepers *k, const Table *table, const Table *child, const ForeignKey *key,
                         uint32_t depth)
{
    Status st = OK;

    k->count++;
    strbuf_append_c(k->sql, " AND NOT EXISTS (SELECT FROM (SELECT * FROM ");
    append_name(k->sql, session_catalog(k->session), &child->object);
    strbuf_append_c(k->sql, " AS old WHERE ");
    TRY(append_refusal(k, child, key, depth));
    strbuf_append_c(k->sql, ") AS child");
    for (uint32_t i = 0; i < key->columns_count; i++) {
        strbuf_append_c(k->sql, i ? " AND child." : " WHERE child.");
        append_column(k->sql, child, key->columns[i]);
        strbuf_append_c(k->sql, " = old.");
        append_column(k->sql, table, key->referenced_columns[i]);
    }
    strbuf_append_char(k->sql, ')');
done:
    return st;
}

/* Appends conjuncts that are false if deleting the row `old` would fail on a foreign key. Tables of
   other owners are left out: their holds' conditions must not run with this owner's rights. */
static Status append_kept(Keepers *k, const Table *table, uint32_t depth)
{
    Status st = OK;
    const Catalog *catalog = session_catalog(k->session);

    for (; table; table = catalog_partition_parent(catalog, k->scope, table->object.oid)) {
        for (uint32_t i = 0; i < table->referrers_count; i++) {
            const Table *child = (const Table *)catalog_by_oid(catalog, table->referrers[i]);
            if (!child || child->object.owner != session_role(k->session))
                continue;
            for (uint32_t n = 0; n < child->foreign_keys_count; n++) {
                const ForeignKey *key = &child->foreign_keys[n];
                if (key->references == table->object.oid && k->sql->len < STATEMENT_BYTES_MAX)
                    TRY(append_key(k, table, child, key, depth));
            }
        }
    }
done:
    return st;
}

// --- the statement ------------------------------------------------------------------------------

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
    uint32_t guards = retention_guards(session_catalog(session), scope, table);

    if (guards < retention_awaited(table))
        return error_raise(session_ctx(session), E_NOT_IN_PREREQUISITE_STATE,
                           "only %u of %u triggers and foreign keys are restored; "
                           "reset " RETENTION_AWAITS " to expire rows without the rest",
                           guards, retention_awaited(table));
    strbuf_append_c(sql, "ALTER TABLE ");
    append_table(sql, session_catalog(session), &table->object);
    strbuf_append_c(sql, " RESET (" RETENTION_AWAITS ")");
    return OK;
}

static bool may_skip_rows(const Catalog *catalog, Scope *scope, Oid table)
{
    const uint32_t skipping = TRIGGER_ROW | TRIGGER_BEFORE | TRIGGER_DELETE;
    ClassObjects triggers = catalog_parts(catalog, scope, OBJECT_TRIGGER, table);

    for (uint32_t i = 0; i < triggers.count; i++) {
        const Trigger *trigger = (const Trigger *)triggers.data[i];
        if ((trigger->type & skipping) == skipping && !object_is_legal_hold(&trigger->head.object))
            return true;
    }
    return false;
}

static StrBuf *select_expired(const Catalog *catalog, Scope *scope, const Object *table,
                              RetentionPolicy policy)
{
    StrBuf *rows = scope_new(scope, StrBuf);

    strbuf_init_in(rows, scope);
    strbuf_append_c(rows, "SELECT ctid FROM ");
    append_table(rows, catalog, table);
    strbuf_append_c(rows, " AS old");
    append_age_test(rows, policy);
    return rows;
}

/* Conjuncts that are false if the row `old` is held. */
static Status describe_unheld(Keepers *k, Oid table, const char **out)
{
    Status st = OK;
    ClassObjects holds = retention_holds(session_catalog(k->session), k->scope, table);
    Str condition;

    *out = "";
    for (uint32_t i = 0; i < holds.count; i++) {
        TRY(ddl_hold_condition(session_ctx(k->session), k->scope, k->env,
                               (const Trigger *)holds.data[i], table, &condition));
        *out = scope_printf(k->scope, "%s AND (%.*s) IS NOT TRUE", *out, STR_ARGS(condition));
    }
done:
    return st;
}

/* Leaves `sql` empty if nothing can expire. A hold that is placed later makes the statement fail.
 */
static Status build_batch(Session *session, Scope *scope, ExpiryBatch batch, StrBuf *sql)
{
    Status st = OK;
    const Catalog *catalog = session_catalog(session);
    const Object *table = catalog_by_oid(catalog, batch.table);
    RetentionPolicy policy = retention_policy_in_force(catalog, scope, (const Table *)table);
    ClassObjects holds = retention_holds(catalog, scope, batch.table);
    bool is_piecewise = batch.attempt == ATTEMPT_PIECEWISE;
    const char *unheld;
    BindEnv env;

    for (uint32_t i = 0; i < holds.count; i++)
        policy.column = ((const Trigger *)holds.data[i])->when_sql.len ? policy.column : NULL;
    if (!policy.column)
        return OK;
    const Rule *rule = catalog_rule(catalog, scope, batch.table, RULE_ON_DELETE);
    if (rule) /* the statement would succeed, and delete nothing */
        return error_raise(session_ctx(session), E_NOT_IN_PREREQUISITE_STATE,
                           "rule \"%s\" prevents the deletion of expired rows",
                           rule->head.object.name.ptr);
    session_bind_env(session, &env, NULL, 0);
    StrBuf *rows = select_expired(catalog, scope, table, policy);
    Keepers keepers = {.session = session, .scope = scope, .env = &env, .sql = rows};
    TRY(describe_unheld(&keepers, batch.table, &unheld));
    if (!is_piecewise)
        strbuf_append_c(rows, unheld);
    if (batch.attempt != ATTEMPT_PLAIN)
        TRY(append_kept(&keepers, (const Table *)table, 1));
    if (batch.attempt == ATTEMPT_UNREFERENCED && keepers.count == 0)
        return OK;
    if (is_piecewise || may_skip_rows(catalog, scope, batch.table)) {
        strbuf_append_c(rows, " ORDER BY ");
        sql_quote_identifier(rows, policy.column->name);
        strbuf_printf(rows, ", ctid OFFSET %llu", (unsigned long long)batch.offset);
        strbuf_printf(sql, "%s LIMIT %u; ", strbuf_c(rows), batch.limit);
    }
    strbuf_printf(rows, " LIMIT %u", batch.limit);
    if (is_piecewise && holds.count) { /* a hold's condition may be what fails for some row */
        const char *piece = strbuf_c(rows);
        rows = select_expired(catalog, scope, table, policy);
        strbuf_printf(rows, " AND CASE WHEN ctid IN (%s) THEN true%s END", piece, unheld);
    }
    strbuf_append_c(sql, "DELETE FROM ");
    append_table(sql, catalog, table);
    append_age_test(sql, policy);
    strbuf_printf(sql, " AND ctid IN (%s)", strbuf_c(rows));
done:
    return st;
}

Status session_prepare_expiry(Session *session, Scope *scope, ExpiryBatch batch, StrBuf *sql)
{
    Status st = OK;
    const Object *object = catalog_by_oid(session_catalog(session), batch.table);

    if (!object)
        return OK;
    session_expire_rows(session);
    TRY(session_become(session, object->owner));
    TRY(retention_awaited((const Table *)object)
            ? build_resumption(session, scope, (const Table *)object, sql)
            : build_batch(session, scope, batch, sql));
done:
    return st;
}
