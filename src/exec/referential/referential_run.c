// SPDX-License-Identifier: Apache-2.0
//
// Working off events: the keys become array parameters of a planned statement. Where a transaction
// reads one snapshot throughout, rows that it cannot see may still reference what it removed, and
// rows that it sees may be gone; a second look at the newest state finds out, and the transaction
// fails as in PostgreSQL.
#include "catalog/acl.h"
#include "catalog/acl/column_acl.h"
#include "catalog/constraint/violation.h"
#include "catalog/partition/inheritance.h"
#include "exec/internal.h"
#include "exec/referential/foreign_key_sql.h"
#include "exec/referential/referential.h"
#include "sql/plan/ctid.h"
#include "txn/writer_id.h"
#include "types/array.h"
#include "types/cast.h"

typedef struct Run {
    Ctx *ctx;
    Scope *scope;
    const ExecEnv *env;
    const ReferentialEvent *event;
    const Table *referenced;
    SqlType *types; /* of the parameters */
    Datum *params;
    uint32_t params_count;
    bool newest;               /* it reads the newest state, not the transaction's one snapshot */
    bool seeks_mixed;          /* it is FOREIGN_KEY_MIXED */
    bool is_crosscheck;        /* an orphan is one that this snapshot hid from the action */
    const NotedRows *new_rows; /* the only rows that count as orphans; NULL: all do */
} Run;

// --- parameters ---------------------------------------------------------------------------------

/* One column of the keys as an array; numerics carry their scale in it (TYPES-3). */
static Status make_array(Run *run, uint32_t column)
{
    Status st = OK;
    const RowStore *keys = run->event->keys;
    SqlType element = sql_type(keys->types[column].oid);
    Datum *values = scope_new_array(run->scope, Datum, keys->rows_count + 1);
    uint32_t count = 0;
    Vector v;

    for (uint32_t i = 0; i < keys->batches.count; i++) {
        const Batch *batch = &keys->batches.data[i];
        TRY(cast_vector(run->ctx, run->scope, &batch->columns[column], batch->rows_count, element,
                        true, run->env->io, &v));
        for (uint32_t row = 0; row < batch->rows_count; row++)
            values[count++] = datum_from_vector(&v, row);
    }
    run->types[column] = sql_type(type_info(element.oid)->array);
    run->params[column] = (Datum){.type = run->types[column]};
    TRY(array_make_1d(run->ctx, run->scope, element, values, count, &run->params[column].string));
done:
    return st;
}

// --- violations ---------------------------------------------------------------------------------

static void add_key(StrBuf *out, const Run *run, const Batch *row)
{
    const ForeignKey *key = run->event->key;

    strbuf_append_c(out, "Key ");
    if (run->event->added)
        foreign_key_names(out, run->event->table, key->columns, key->columns_count);
    else
        foreign_key_names(out, run->referenced, key->referenced_columns, key->columns_count);
    strbuf_append_c(out, "=(");
    for (uint32_t i = 0; i < key->columns_count; i++) {
        strbuf_append_c(out, i ? ", " : "");
        type_output(out, row->columns[i].type, &row->columns[i], 0, run->env->io);
    }
    strbuf_append_char(out, ')');
}

/* The statement returns a key only if the constraint is broken. */
static Status raise_violation(void *arg, Ctx *ctx, const Batch *batch)
{
    const Run *run = arg;
    const Object *table = &run->event->table->object, *referenced = &run->referenced->object;
    const Object *subject = run->event->added ? table : referenced;
    const char *name = str_to_c(run->scope, run->event->key->name);
    const char *table_name = str_to_c(run->scope, table->name);
    const char *referenced_name = str_to_c(run->scope, referenced->name);
    Status st;
    StrBuf text;

    if (batch->rows_count == 0)
        return OK;
    if (run->seeks_mixed)
        return referential_mixed_nulls(ctx, run->env->catalog, run->event->table, run->event->key);
    if (run->is_crosscheck)
        return error_raise(ctx, E_SERIALIZATION_FAILURE,
                           "could not serialize access due to concurrent update");
    st = txn_check_late_writes(ctx, run->env->txn);
    if (st != OK)
        return st;
    if (run->event->added)
        st = error_raise(ctx, E_FOREIGN_KEY_VIOLATION,
                         "insert or update on table \"%s\" violates foreign key constraint \"%s\"",
                         table_name, name);
    else
        st = error_raise(ctx, E_FOREIGN_KEY_VIOLATION,
                         "update or delete on table \"%s\" violates foreign key constraint \"%s\" "
                         "on table \"%s\"",
                         referenced_name, name, table_name);
    strbuf_init(&text);
    if (acl_session_may_read(run->env->catalog, subject))
        add_key(&text, run, batch);
    else
        strbuf_append_c(&text, "Key");
    if (run->event->added)
        error_detail(ctx, "%s is not present in table \"%s\".", strbuf_c(&text), referenced_name);
    else
        error_detail(ctx, "%s is still referenced from table \"%s\".", strbuf_c(&text), table_name);
    strbuf_free(&text);
    violation_in_table(ctx, run->env->catalog, table, NULL, name);
    return st;
}

/* The statement lists the orphans that the transaction has written, each with its ctid last. */
static Status raise_for_new_row(void *arg, Ctx *ctx, const Batch *batch)
{
    const Run *run = arg;
    Scope *scope = scope_open(run->scope, "row keys");
    const Table *table = run->event->table;
    bool has_children = table_spans_relations(run->env->catalog, scope, table->object.oid);
    uint32_t at = 0;
    Batch row;

    for (; at < batch->rows_count; at++) {
        Datum ctid = datum_from_vector(&batch->columns[run->event->key->columns_count], at);
        Str keys[CTID_KEYS_MAX];
        uint32_t count = ctid_to_keys(scope, table, has_children, &ctid, keys);

        if (noted_rows_has(run->new_rows, keys[0]) ||
            (count > 1 && noted_rows_has(run->new_rows, keys[1])))
            break;
    }
    scope_close(scope);
    if (at == batch->rows_count)
        return OK;
    batch_range(&row, run->scope, batch, at, 1);
    return raise_violation(arg, ctx, &row);
}

// --- privileges ---------------------------------------------------------------------------------

Status referential_check_owner(Ctx *ctx, const Catalog *catalog, const Table *table,
                               const uint32_t *columns, uint32_t count)
{
    const Object *object = &table->object, *schema = catalog_by_oid(catalog, object->schema);
    Oid owner = object->owner;
    uint32_t held = acl_privileges(catalog, owner, object);

    if (schema && !(acl_privileges(catalog, owner, schema) & ACL_USAGE))
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for schema %s",
                           schema->name.ptr);
    bool is_allowed = (held & ACL_UPDATE) ||
                      (column_acl_held(catalog, owner, object->oid, 0, false) & ACL_UPDATE);

    for (uint32_t i = 0; i < count && is_allowed && !(held & ACL_SELECT); i++)
        is_allowed =
            column_acl_held(catalog, owner, object->oid, (int)columns[i] + 1, false) & ACL_SELECT;
    if (is_allowed)
        return OK;
    return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for table %s",
                       object->name.ptr);
}

/* An action is a statement of the table's owner, and so checks its own privileges. */
static Status check_owners(const Run *run, ForeignKeyStatement kind)
{
    Status st = OK;
    const ForeignKey *key = run->event->key;
    const Catalog *catalog = run->env->catalog;
    bool seeks_keys =
        kind == FOREIGN_KEY_ORPHANS || kind == FOREIGN_KEY_UNCOVERED || kind == FOREIGN_KEY_DEFAULT;

    if (seeks_keys)
        TRY(referential_check_owner(run->ctx, catalog, run->referenced, key->referenced_columns,
                                    key->columns_count));
    if (!run->event->added && (seeks_keys || kind == FOREIGN_KEY_USERS))
        TRY(referential_check_owner(run->ctx, catalog, run->event->table, key->columns,
                                    key->columns_count));
done:
    return st;
}

// --- statements ---------------------------------------------------------------------------------

static bool is_check(ForeignKeyStatement kind)
{
    return kind == FOREIGN_KEY_ORPHANS || kind == FOREIGN_KEY_USERS ||
           kind == FOREIGN_KEY_UNCOVERED || kind == FOREIGN_KEY_MIXED;
}

/* An action evaluates the defaults, checks and BEFORE triggers that the table's owner wrote. */
static Status run_statement(Run *run, ForeignKeyStatement kind)
{
    const ReferentialEvent *event = run->event;
    /* Under a key that is not valid, an old orphan may have the key of a new row that is gone. */
    ForeignKeyTables tables = {run->env->catalog, event->table, run->referenced,
                               .of_one_writer = event->added && event->key->not_valid,
                               .lists_rows = run->new_rows != NULL};
    bool follows = kind == FOREIGN_KEY_FOLLOW;
    InternalStatement statement = {
        .text = foreign_key_sql(run->scope, &tables, event->key, kind, event->deleted),
        .role = is_check(kind) ? INTERNAL_CURRENT_ROLE : event->table->object.owner,
        .snapshot = run->newest ? INTERNAL_SEES_NEWEST : INTERNAL_SEES_WRITES,
        .audit = INTERNAL_AUDITED,
        .params = run->params,
        .param_types = run->types,
        .params_count = follows ? run->params_count : event->key->columns_count,
        .sink = &(ExecSink){run->new_rows ? raise_for_new_row : raise_violation, run}};

    if (tables.of_one_writer) {
        uint32_t at = statement.params_count++;
        run->types[at] = sql_type(OID_XID);
        run->params[at] =
            (Datum){.type = run->types[at], .int64 = (uint32_t)txn_writer_id(run->env->txn)};
    }
    return exec_run_internal(run->ctx, run->scope, run->env, &statement, NULL);
}

static ForeignKeyStatement statement_of(const ReferentialEvent *event)
{
    uint8_t action = event->deleted ? event->key->on_delete : event->key->on_update;

    if (event->added)
        return FOREIGN_KEY_ORPHANS;
    if (event->key->has_period)
        return FOREIGN_KEY_UNCOVERED;
    switch ((ForeignKeyAction)action) {
    case FOREIGN_KEY_NO_ACTION: return FOREIGN_KEY_ORPHANS;
    case FOREIGN_KEY_RESTRICT: return FOREIGN_KEY_USERS;
    case FOREIGN_KEY_CASCADE: return event->deleted ? FOREIGN_KEY_DELETE : FOREIGN_KEY_FOLLOW;
    case FOREIGN_KEY_SET_NULL: return FOREIGN_KEY_NULLIFY;
    case FOREIGN_KEY_SET_DEFAULT: return FOREIGN_KEY_DEFAULT;
    }
    ASSERT(false);
    return FOREIGN_KEY_ORPHANS;
}

static Status run_statements(Run *run)
{
    Status st = OK;
    const ExecEnv *env = run->env;
    ForeignKeyStatement kind = statement_of(run->event);
    bool has_one_snapshot = txn_isolation(env->txn) != ISOLATION_READ_COMMITTED;

    TRY(check_owners(run, kind));
    run->is_crosscheck = false;
    run->newest = has_one_snapshot && is_check(kind) && !run->event->added;
    TRY(run_statement(run, kind));
    if (kind == FOREIGN_KEY_DEFAULT) /* the default may be the key that went */
        TRY(run_statement(run, FOREIGN_KEY_ORPHANS));
    if (has_one_snapshot && !run->newest) {
        run->newest = run->is_crosscheck = true;
        TRY(run_statement(run, FOREIGN_KEY_ORPHANS));
    }
done:
    return st;
}

static Status run_for_all_keys(Run *run)
{
    Status st = OK;

    for (uint32_t i = 0; i < run->params_count; i++)
        TRY(make_array(run, i));
    TRY(run_statements(run));
done:
    return st;
}

static Status run_for_each_key(Run *run, const Batch *keys)
{
    Status st = OK;
    Scope *outer = run->scope;

    run->scope = scope_open(outer, "key");
    for (uint32_t row = 0; row < keys->rows_count; row++) {
        scope_reset(run->scope);
        for (uint32_t i = 0; i < run->params_count; i++) {
            run->params[i] = datum_from_vector(&keys->columns[i], row);
            run->types[i] = run->params[i].type;
        }
        TRY(run_statements(run));
    }
done:
    scope_close(run->scope);
    run->scope = outer;
    return st;
}

static Status run_for_mixed(Run *run)
{
    for (uint32_t i = 0; i < run->params_count; i++) {
        run->params[i] = datum_null(sql_type(OID_TEXT));
        run->types[i] = run->params[i].type;
    }
    run->seeks_mixed = true;
    Status st = run_statement(run, FOREIGN_KEY_MIXED);
    run->seeks_mixed = false;
    return st;
}

Status referential_run(Ctx *ctx, Scope *scope, const ExecEnv *env, const ReferentialEvent *event)
{
    Status st = OK;
    Scope *own = scope_open(scope, "foreign key");
    ReferentialEvent missing;
    uint32_t count = event->keys->columns_count;
    Run run = {.ctx = ctx,
               .scope = own,
               .env = env,
               .event = event,
               .referenced = (const Table *)catalog_by_oid(env->catalog, event->key->references),
               .types = scope_new_array(own, SqlType, count + 1),
               .params = scope_new_array(own, Datum, count + 1),
               .params_count = count};

    ASSERT(run.referenced != NULL);
    if (event->key->not_enforced) /* since the event was deferred */
        goto done;
    if (event->added && deferred_keys_notes_rows(event->key))
        run.new_rows =
            deferred_keys_noted_rows(env->deferred, event->table->relation_id, event->key->oid);
    /* The keys of a deferrable constraint may not be locked yet. */
    if (event->added && event->key->deferrable && !event->key->has_period) {
        TRY(referential_find_missing(ctx, own, env, event, &missing));
        run.event = &missing;
        if (missing.has_mixed)
            TRY(run_for_mixed(&run));
    }
    const RowStore *keys = run.event->keys;
    if (foreign_key_has_array(event->table, event->key)) {
        for (uint32_t i = 0; i < keys->batches.count; i++)
            TRY(run_for_each_key(&run, &keys->batches.data[i]));
    } else if (keys->rows_count) {
        TRY(run_for_all_keys(&run));
    }
done:
    scope_close(own);
    return st;
}
