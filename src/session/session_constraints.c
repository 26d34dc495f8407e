// SPDX-License-Identifier: Apache-2.0
//
// Foreign keys need a session's help: it plans the statements that they ask for, keeps those plans
// while the catalog stays as it is, checks what was deferred before a commit, and runs SET
// CONSTRAINTS. One thread at a time.
#include "session/session_constraints.h"
#include "catalog/fill_time.h"
#include "catalog/replica.h"
#include "session/audit/audit.h"
#include "sql/bind/partition/late.h"

#include "catalog/partition/partition.h"
#include "exec/referential/referential.h"
#include "session/route/delegation.h"
#include "session/route/move.h"
#include "session/run/lifecycle.h"

typedef struct InternalPlan {
    Scope *scope; /* the text's tree */
    SqlType *params;
    uint32_t params_count;
    struct InternalPlan *next; /* of the same text, with other types of parameters */
    PlannedStatement plan;
} InternalPlan;

struct InternalPlans {
    Session *session;
    Scope *scope;
    uint64_t catalog_version;
    Timestamp snapshot_ts; /* some plan suits only this snapshot; 0: none does */
    StrMap *by_text;       /* InternalPlan, the last one made for each text */
    StatementPlanner planner;
};

static void free_plan(void *plan)
{
    session_plan_free(plan);
}

void session_forget_internal_plans(Session *session)
{
    InternalPlans *plans = session->internal_plans;

    if (plans == NULL)
        return;
    scope_reset(plans->scope);
    plans->by_text = NULL;
}

/* Plans of another version of the catalog are of no use. */
static void forget_stale(InternalPlans *plans)
{
    uint64_t version = catalog_database_version(plans->session->catalog).statistics;

    if (plans->by_text && plans->catalog_version == version &&
        (!plans->snapshot_ts || plans->snapshot_ts == session_snapshot_time(plans->session)))
        return;
    /* After a routine has run, a calling statement may still use them. */
    if (plans->session->nested.last_txn != txn_id(plans->session->txn))
        session_forget_internal_plans(plans->session);
    plans->by_text = strmap_new(plans->scope);
    plans->catalog_version = version;
    plans->snapshot_ts = 0;
}

static Status make_plan(InternalPlans *plans, Str text, const SqlType *params, uint32_t count,
                        InternalPlan **out)
{
    Status st = OK;
    Session *session = plans->session;
    InternalPlan *made = scope_new(plans->scope, InternalPlan);
    SqlType *types = scope_new_array(plans->scope, SqlType, count + 1);
    AstList parsed;
    Oid role = session->role;

    if (session->search_path_stale)
        session_check_names(session);
    memcpy(types, params, count * sizeof *types);
    text = str_copy(plans->scope, text);
    TRY(sql_parse(&session->ctx, plans->scope, text, &parsed));
    const AstNode *body = ((const AstStatement *)parsed.items[0])->body;
    if (body->kind == AST_SELECT)          /* actions are planned as the table's owner */
        session->role = OID_ROLE_POSTGRES; /* constraints see what the user may not */
    session->plans_referential = true;
    TRY(session_plan(session, body, text, &types, &count, &made->plan));
    scope_defer(plans->scope, free_plan, &made->plan);
    plans->snapshot_ts = MAX(plans->snapshot_ts, made->plan.snapshot_ts);
    made->params = scope_new_array(plans->scope, SqlType, count + 1);
    memcpy(made->params, params, count * sizeof *params);
    made->params_count = count;
    made->next = strmap_get(plans->by_text, text);
    strmap_put(plans->by_text, text, made);
    *out = made;
done:
    session->plans_referential = false;
    session->role = role;
    session->search_path_stale = true; /* it may have been resolved for the superuser */
    return st;
}

/* A foreign key runs one text with the keys of either table, whose types may differ. */
static InternalPlan *find_plan(const InternalPlans *plans, Str text, const SqlType *params,
                               uint32_t count)
{
    for (InternalPlan *plan = strmap_get(plans->by_text, text); plan; plan = plan->next) {
        bool fits = plan->params_count == count;
        for (uint32_t i = 0; fits && i < count; i++)
            fits = type_equal(plan->params[i], params[i]);
        if (fits)
            return plan;
    }
    return NULL;
}

static Status plan_internal(void *arg, Ctx *ctx, Str text, const SqlType *params,
                            uint32_t params_count, const PlannedStatement **out)
{
    Status st = OK;
    InternalPlans *plans = arg;
    Catalog *catalog = plans->session->catalog;
    InternalPlan *plan;

    ASSERT(ctx == &plans->session->ctx);
    forget_stale(plans);
    for (;;) {
        plan = find_plan(plans, text, params, params_count);
        if (plan == NULL)
            TRY(make_plan(plans, text, params, params_count, &plan));
        TRY(delegation_admit_consequence(plans->session, &plan->plan));
        TRY(session_lock_tables(plans->session, &plan->plan));
        catalog_refresh(catalog);
        if (plans->catalog_version == catalog_database_version(catalog).statistics)
            break;
        /* A table may have had other storage before its lock was granted. The old plans are kept:
           a cascade may be running one of them. */
        plans->by_text = strmap_new(plans->scope);
        plans->catalog_version = catalog_database_version(catalog).statistics;
    }
    *out = &plan->plan;
done:
    return st;
}

static void audit_internal(void *plans, const PlannedStatement *plan)
{
    session_audit_plan(((InternalPlans *)plans)->session, plan);
}

static void refresh_internal(void *plans, Scope *scope)
{
    Catalog *catalog = ((InternalPlans *)plans)->session->catalog;

    catalog_pin(catalog, scope);
    catalog_refresh(catalog);
}

/* A planned partition is locked before the snapshot is taken. A late one that has changed in
   between gets the same effect from a new snapshot. */
static bool needs_new_snapshot(const Session *session, const Snapshot *snapshot, Oid table)
{
    uint64_t changed_at = object_changed_at(catalog_by_oid(session->catalog, table));

    return txn_isolation(session->txn) == ISOLATION_READ_COMMITTED &&
           changed_at > snapshot_time(snapshot) &&
           changed_at <= catalog_commit_ts(session->catalog);
}

static Status bind_partition(void *plans, const Snapshot *snapshot, const LatePartition *late,
                             RoutingNode **out)
{
    Session *session = ((InternalPlans *)plans)->session;
    ActiveStatement *active = session->nested.active;
    Oid table = late->partition->table;
    TableLock mode = TABLE_ROW_EXCLUSIVE;
    BindEnv env;

    ASSERT(active && active->scope);
    if (needs_new_snapshot(session, snapshot, table))
        return STATUS_RETRY;
    Status st = delegation_admit_partition(session, table);
    if (st != OK)
        return st;
    array_push(active->scope, &active->late_tables, table);
    session_audit_plan(
        session, &(PlannedStatement){.tables = &table, .table_modes = &mode, .tables_count = 1});
    catalog_pin(session->catalog, active->scope);
    session_bind_env(session, &env, NULL, 0);
    return sql_bind_late_partition(&session->ctx, active->scope, &env, late, out);
}

const StatementPlanner *session_planner(Session *session)
{
    InternalPlans *plans = session->internal_plans;

    if (plans == NULL) {
        plans = session->internal_plans = scope_new(session->scope, InternalPlans);
        plans->session = session;
        plans->scope = scope_open(session->scope, "internal plans");
        plans->planner = (StatementPlanner){plan_internal, audit_internal, refresh_internal,
                                            bind_partition, plans};
    }
    return &plans->planner;
}

// --- deferred constraints -----------------------------------------------------------------------

bool session_has_deferred(const Session *session)
{
    return session->txn && session->deferred && deferred_keys_pending(session->deferred);
}

static Status check_keys(Lifecycle *self)
{
    Session *session = self->session;
    Scope *scope = scope_open(session->scope, "deferred constraints");
    ExecEnv env;

    catalog_pin(session->catalog, scope);
    session_exec_env(session, self->snapshot, NULL, 0, &env);
    Status st = deferred_keys_check(&session->ctx, scope, &env, *(const Oid *)self->arg);
    scope_close(scope);
    return st;
}

/* `key` 0: all. A commit cannot be undone and run again, so this path waits for locks in place. */
static Status check(Session *session, Oid key)
{
    static const LifecycleOps ops = {.execute = check_keys, .rewind = lifecycle_rewind_nothing};

    if (!session_has_deferred(session))
        return OK;
    return lifecycle_run(
        &(Lifecycle){.session = session, .path = PATH_CHECKS, .ops = &ops, .arg = &key});
}

Status session_check_deferred(Session *session)
{
    if (!session_has_deferred(session) &&
        !(session->txn && session->deferred && deferred_keys_has_modes(session->deferred)))
        return OK;
    Status st = check(session, 0);

    if (st == OK)
        deferred_keys_finish(session->deferred, session->txn);
    return st;
}

/* Outside savepoints and routines nothing undoes a mode, so it needs no hook and can go along to
 * any node. */
static bool modes_are_portable(const Session *session)
{
    return session->routing.context.enabled && !session->savepoints && !session->nested.frame;
}

static void set_mode(Session *session, Oid constraint, bool is_deferred)
{
    deferred_keys_set(session->deferred, modes_are_portable(session) ? NULL : session->txn,
                      constraint, is_deferred);
}

bool session_sets_constraints_here(const Session *session, const AstSetConstraints *ast)
{
    return modes_are_portable(session) &&
           (session_coordinates(session) ||
            (ast->constraints.count == 0 && !session_has_deferred(session)));
}

typedef struct FoundKey {
    const Table *table;
    Oid oid;
    bool deferrable;
} FoundKey;

typedef struct KeySearch {
    Str name;
    Oid schema;            /* 0: any */
    ARRAY(FoundKey) found; /* constraints of different tables can share a name */
    const Catalog *catalog;
    Session *session;
    bool is_deferred, found_trigger, found_check;
} KeySearch;

static bool find_key(void *arg, const Object *object)
{
    KeySearch *search = arg;
    Scope *scope = search->session->request.scope;
    const Table *table = (const Table *)object;

    if (search->schema && search->schema != object->schema)
        return true;
    for (uint32_t i = 0; i < table->checks_count; i++)
        search->found_check |= str_equal(table->checks[i].name, search->name);
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        const ForeignKey *key = &table->foreign_keys[i];
        if (str_equal(key->name, search->name))
            array_push(scope, &search->found, (FoundKey){table, key->oid, key->deferrable});
    }
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        if (index->constraint_oid && str_equal(index->object.name, search->name))
            array_push(scope, &search->found,
                       (FoundKey){table, index->constraint_oid, index->deferrable});
    }
    return true;
}

static bool set_trigger(void *arg, const Object *object)
{
    KeySearch *search = arg;
    const Trigger *trigger = (const Trigger *)object;

    if (trigger->deferrable && str_equal(object->name, search->name) &&
        (search->schema == 0 ||
         search->schema == catalog_by_oid(search->catalog, trigger->head.parent)->schema)) {
        set_mode(search->session, trigger->constraint, search->is_deferred);
        search->found_trigger = true;
    }
    return true;
}

/* Also sets the copies of the constraint in the table's partitions. */
static Status set_key(Session *session, const Table *table, Oid key, bool is_deferred)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    const Catalog *catalog = session->catalog;
    ClassObjects all = catalog_parts(catalog, scope, OBJECT_PARTITION, table->object.oid);

    catalog_pin(catalog, scope);
    set_mode(session, key, is_deferred);
    for (uint32_t i = 0; i < all.count; i++) {
        const Table *part =
            (const Table *)catalog_by_oid(catalog, ((const Partition *)all.data[i])->table);
        for (uint32_t k = 0; part && k < part->foreign_keys_count; k++) {
            if (partition_inherited_constraint(catalog, scope, part, part->foreign_keys[k].name) ==
                key)
                TRY(set_key(session, part, part->foreign_keys[k].oid, is_deferred));
        }
        for (uint32_t k = 0; part && k < part->indexes_count; k++) {
            if (partition_inherited_constraint(catalog, scope, part,
                                               part->indexes[k]->object.name) == key)
                TRY(set_key(session, part, part->indexes[k]->constraint_oid, is_deferred));
        }
    }
    if (!is_deferred)
        TRY(check(session, key));
done:
    return st;
}

static Status set_one(Session *session, const AstTableRef *ref, bool is_deferred)
{
    Status st = OK;
    KeySearch search = {.name = ref->name.name,
                        .catalog = session->catalog,
                        .session = session,
                        .is_deferred = is_deferred};

    if (ref->name.schema.ptr) {
        const Schema *schema = catalog_schema(session->catalog, ref->name.schema);
        if (schema == NULL)
            FAIL(&session->ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist",
                 (int)ref->name.schema.len, ref->name.schema.ptr);
        search.schema = schema->object.oid;
    }
    BindEnv env;

    catalog_pin(session->catalog, session->request.scope);
    session_bind_env(session, &env, NULL, 0);
    /* The first schema of the path that has the name; as a last resort, any schema. */
    for (uint32_t i = 0; i <= env.search_path_count && !search.found.count && !search.found_trigger;
         i++) {
        if (ref->name.schema.ptr == NULL)
            search.schema = i < env.search_path_count ? env.search_path[i] : 0;
        catalog_each(session->catalog, OBJECT_TRIGGER, set_trigger, &search);
        catalog_each(session->catalog, OBJECT_TABLE, find_key, &search);
    }
    if (search.found_trigger)
        TRY(routine_fire_deferred(session, false));
    else if (search.found.count == 0 && search.found_check)
        array_push(session->request.scope, &search.found, (FoundKey){.deferrable = false});
    else if (search.found.count == 0)
        FAIL(&session->ctx, E_UNDEFINED_OBJECT, "constraint \"%.*s\" does not exist",
             (int)search.name.len, search.name.ptr);
    for (uint32_t i = 0; i < search.found.count; i++) {
        const FoundKey *key = &search.found.data[i];

        if (key->deferrable)
            TRY(set_key(session, key->table, key->oid, is_deferred));
        else if (is_deferred)
            FAIL(&session->ctx, E_WRONG_OBJECT_TYPE, "constraint \"%.*s\" is not deferrable",
                 (int)search.name.len, search.name.ptr);
    }
done:
    return st;
}

Status session_set_constraints(Session *session, const AstSetConstraints *ast)
{
    Status st = OK;

    if (session->block == BLOCK_NONE) {
        session_notice(session, NOTICE_WARNING, "25P01",
                       "SET CONSTRAINTS can only be used in transaction blocks");
        return OK;
    }
    TRY(session_txn_ensure(session));
    TRY(modes_are_portable(session) ? delegation_enter_checks(session)
                                    : move_to_leader(session, &session->ctx));
    if (ast->constraints.count == 0) {
        set_mode(session, 0, ast->deferred);
        TRY(routine_fire_deferred(session, false));
        return ast->deferred ? OK : check(session, 0);
    }
    for (uint32_t i = 0; i < ast->constraints.count; i++)
        TRY(set_one(session, (const AstTableRef *)ast->constraints.items[i], ast->deferred));
done:
    return st;
}
