// SPDX-License-Identifier: Apache-2.0
//
// What SQL functions and value formats ask of the session: sequences, settings, names of catalog
// objects. Called on the session's thread, or on a worker's while the session waits for the query:
// the catalog handle is only read then, and what is changed (currval) is under the sequence mutex.
#include "commands/introspect/function_names.h"
#include "session/session_int.h"
#include "session/session_types.h"

#include "catalog/acl.h"
#include "catalog/acl/column_acl.h"
#include "catalog/external/members.h"
#include "catalog/external/own_schema.h"
#include "catalog/sequence.h"
#include "catalog/system_views.h"
#include "catalog/types/collation.h"
#include "catalog/types/domain.h"
#include "catalog/types/oid_alias.h"
#include "catalog/types/row_type.h"
#include "commands/routine/definition.h"
#include "session/route/delegation.h"
#include "session/route/move.h"
#include "session/security/residency.h"
#include "sql/ident.h"
#include "txn/drawn.h"
#include "txn/lock.h"
#include "txn/read_only.h"
#include "txn/remote.h"
#include "types/public_oid.h"

static Status find_sequence(Session *session, Ctx *ctx, Oid oid, const Sequence **out)
{
    const Object *object = catalog_by_oid(session->catalog, oid);

    if (object == NULL)
        return error_raise(ctx, E_UNDEFINED_TABLE, "could not open relation with OID %u", oid);
    if (object->kind != OBJECT_SEQUENCE)
        return error_raise(ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a sequence",
                           (int)object->name.len, object->name.ptr);
    *out = (const Sequence *)object;
    return OK;
}

/* One of the privileges will do. An identity column's sequence serves who may insert there. */
static Status check_sequence(const Session *session, Ctx *ctx, const Sequence *sequence,
                             uint32_t privileges)
{
    const Catalog *catalog = session->catalog;
    const Object *table =
        sequence->owned_by_table ? catalog_by_oid(catalog, sequence->owned_by_table) : NULL;

    if (acl_privileges(catalog, session->role, &sequence->object) & privileges)
        return OK;
    if (table && table->kind == OBJECT_TABLE && (privileges & ACL_USAGE) &&
        ((acl_privileges(catalog, session->role, table) |
          column_acl_held(catalog, session->role, table->oid, 0, false)) &
         ACL_INSERT)) {
        const Table *owner = (const Table *)table;
        for (uint32_t i = 0; i < owner->columns_count; i++) {
            if (owner->columns[i].sequence == sequence->object.oid &&
                owner->columns[i].generated != GENERATED_NONE)
                return OK;
        }
    }
    return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for sequence %.*s",
                       (int)sequence->object.name.len, sequence->object.name.ptr);
}

typedef struct EarlierValue {
    Datum *slot, value;
} EarlierValue;

static void keep_earlier_locked(Session *session, Datum *slot)
{
    if (session->earlier_values.count == 0)
        session->earlier_sequence = session->last_sequence;
    for (uint32_t i = 0; i < session->earlier_values.count; i++) {
        if (session->earlier_values.data[i].slot == slot)
            return;
    }
    array_push(session->scope, &session->earlier_values, ((EarlierValue){slot, *slot}));
}

void session_settle_attempt(Session *session, Status outcome)
{
    bool runs_again = outcome == STATUS_RETRY || outcome == STATUS_LOCK_WAIT ||
                      outcome == STATUS_TO_POOL || outcome == STATUS_MOVE;

    if (session->nested.frame)
        return;
    if (runs_again) {
        session->nested.cursors_named = session->nested.cursors_settled;
        atomic_store(&session->random_state, session->random_settled);
    }
    session->random_settled = atomic_load(&session->random_state);
    session->nested.cursors_settled = session->nested.cursors_named;
    if (LIKELY(session->earlier_values.count == 0))
        return;
    for (uint32_t i = 0; runs_again && i < session->earlier_values.count; i++)
        *session->earlier_values.data[i].slot = session->earlier_values.data[i].value;
    if (runs_again)
        session->last_sequence = session->earlier_sequence;
    session->earlier_values.count = 0;
}

static void remember_value(Session *session, Oid oid, int64_t value)
{
    mutex_lock(&session->sequence_mutex);
    Datum *slot = u64map_get(session->sequence_values, oid);
    if (slot == NULL) {
        slot = scope_new(session->scope, Datum);
        slot->is_null = true;
        u64map_put(session->sequence_values, oid, slot);
    }
    keep_earlier_locked(session, slot);
    *slot = (Datum){.int64 = value};
    session->last_sequence = oid;
    mutex_unlock(&session->sequence_mutex);
}

static bool may_advance(const Session *session, const Sequence *sequence)
{
    if (!session->read_only && !(session->txn && txn_read_only(session->txn)))
        return true;
    return session->txn && txn_can_write_temporary(session->txn) &&
           catalog_is_temp(session->catalog, &sequence->object);
}

/* Waits for an ALTER SEQUENCE that is under way, and holds off the next until the transaction ends.
 */
static Status lock_sequence(Session *session, Ctx *ctx, Oid oid, const Sequence **out)
{
    Status st = OK;
    TxnVerdict verdict;

    TRY(find_sequence(session, ctx, oid, out));
    if (session->txn == NULL || txn_holds_sequence(session->txn, oid))
        goto done;
    TRY(txn_lock_sequence(ctx, session->txn, oid, &verdict));
    if (verdict != TXN_GRANTED)
        return STATUS_LOCK_WAIT;
    catalog_refresh(session->catalog);
    TRY(find_sequence(session, ctx, oid, out));
done:
    return st;
}

/* A follower asks the leader for each value of a sequence without a CACHE. Only a statement's
   values can be drawn again after a move, not those of a procedure. */
static bool is_better_on_leader(const Session *session, const Sequence *sequence)
{
    enum { SINGLE_DRAWS_MAX = 16 };
    const Run *run = &session->request.run;

    return sequence->cache == 1 && session->request.running &&
           (!run->rows_sent || session->routing.keeps_copied) &&
           (txn_drawn_count(session->txn) >= SINGLE_DRAWS_MAX || run->ast->kind == AST_CALL) &&
           !txn_borrows_sequence(session->txn, sequence->object.oid);
}

static Status reclaim(const Session *session, Ctx *ctx, const Sequence *sequence)
{
    SequenceUse use = {.database = sequence->object.database,
                       .sequence = sequence->object.oid,
                       .can_restart = session->request.on_loop && !session->request.run.rows_sent};

    return txn_manager_reclaim_sequence(ctx, session->node->txns, &use);
}

static Status draw(Session *session, Ctx *ctx, const Sequence *sequence, int64_t *out)
{
    if (move_is_possible(session) && is_better_on_leader(session, sequence) &&
        move_to_leader(session, ctx) != OK)
        return STATUS_MOVE;
    if (session_coordinates(session))
        return txn_next_sequence_value(ctx, session->txn, sequence->object.oid, sequence->cache,
                                       out);
    atomic_store_explicit(&session->routing.used_sequence, true, memory_order_relaxed);
    Status st = sequence_next(ctx, session->node->catalogs, sequence, out);
    return st == OK ? reclaim(session, ctx, sequence) : st;
}

static Status hook_sequence_next(void *arg, Ctx *ctx, Oid oid, bool is_identity, int64_t *out)
{
    Status st = OK;
    Session *session = arg;
    const Sequence *sequence = NULL;

    TRY(lock_sequence(session, ctx, oid, &sequence));
    if (!may_advance(session, sequence))
        FAIL(ctx, E_READ_ONLY_TRANSACTION, "cannot execute nextval() in a read-only transaction");
    if (!is_identity)
        TRY(check_sequence(session, ctx, sequence, ACL_USAGE | ACL_UPDATE));
    if (session->txn == NULL || !txn_redraw(session->txn, oid, out)) {
        TRY(draw(session, ctx, sequence, out));
        if (session->txn)
            txn_note_drawn(session->txn, oid, *out);
    }
    remember_value(session, oid, *out);
done:
    return st;
}

static Status current_value(Session *session, Ctx *ctx, Oid oid, const Sequence *sequence,
                            int64_t *out)
{
    mutex_lock(&session->sequence_mutex);
    const Datum *slot = u64map_get(session->sequence_values, oid);
    bool defined = slot && !slot->is_null;
    if (defined)
        *out = slot->int64;
    mutex_unlock(&session->sequence_mutex);
    if (defined)
        return OK;
    return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                       "currval of sequence \"%.*s\" is not yet defined in this session",
                       (int)sequence->object.name.len, sequence->object.name.ptr);
}

static Status hook_sequence_current(void *arg, Ctx *ctx, Oid oid, int64_t *out)
{
    Status st = OK;
    Session *session = arg;
    const Sequence *sequence = NULL;

    TRY(lock_sequence(session, ctx, oid, &sequence));
    TRY(check_sequence(session, ctx, sequence, ACL_USAGE | ACL_SELECT));
    TRY(current_value(session, ctx, oid, sequence, out));
done:
    return st;
}

static Status hook_sequence_set(void *arg, Ctx *ctx, Oid oid, int64_t value, bool is_called)
{
    Status st = OK;
    Session *session = arg;
    const Sequence *sequence = NULL;

    TRY(lock_sequence(session, ctx, oid, &sequence));
    TRY(check_sequence(session, ctx, sequence, ACL_UPDATE));
    if (!may_advance(session, sequence))
        FAIL(ctx, E_READ_ONLY_TRANSACTION, "cannot execute setval() in a read-only transaction");
    atomic_store(&session->routing.used_sequence, true);
    if (sequence->cache > 1 && txn_manager_has_shards(session->node->txns)) {
        if (session->request.on_loop && !session->request.run.rows_sent)
            return STATUS_TO_POOL;
        TRY(txn_recall_delegations(ctx, session->txn)); /* followers drop their cached values */
    }
    TRY(sequence_set(ctx, session->node->catalogs, sequence, value, is_called));
    TRY(reclaim(session, ctx, sequence));
    if (is_called)
        remember_value(session, oid, value);
done:
    return st;
}

static Status hook_last_value(void *arg, Ctx *ctx, int64_t *out)
{
    Session *session = arg;
    const Object *sequence =
        session->last_sequence ? catalog_by_oid(session->catalog, session->last_sequence) : NULL;

    if (sequence == NULL)
        return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                           "lastval is not yet defined in this session");
    return hook_sequence_current(session, ctx, session->last_sequence, out);
}

static uint64_t hook_transaction_id(void *arg)
{
    const Session *session = arg;

    return session->txn ? txn_id(session->txn) : 0;
}

static Status hook_setting_get(void *arg, Ctx *ctx, Scope *scope, Str name, bool missing_ok,
                               Str *out, bool *found)
{
    const char *value = session_setting(arg, scope, name);

    if (session_check_show(arg, ctx, name) != OK)
        return E_INSUFFICIENT_PRIVILEGE;
    *found = value != NULL;
    if (value)
        *out = str_from(value);
    else if (!missing_ok)
        return error_raise(ctx, E_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%.*s\"",
                           (int)name.len, name.ptr);
    return OK;
}

static Status hook_setting_set(void *arg, Ctx *ctx, Str name, Str value, bool local)
{
    Session *session = arg;
    Status st = session_set(session, name, value, local);

    if (ctx != &session->ctx)
        error_adopt(ctx, &session->ctx);
    return st;
}

static uint32_t hook_blocking_pids(void *arg, int32_t pid, int32_t *out, uint32_t max)
{
    const Session *session = arg;
    if (!tenancy_shows_backend(session, pid))
        return 0;
    return txn_manager_blockers(atomic_load(&session->node->txns), pid, out, max);
}

static void hook_waits(void *arg, bool begins)
{
    const Session *session = arg;

    if (begins)
        exec_pool_wait_begin(session->node->pool);
    else
        exec_pool_wait_end(session->node->pool);
}

static Status hook_check_call(void *arg, FuncCall *call)
{
    Session *session = arg;
    const FuncInfo *info = call->func;

    if ((info->privilege != FOR_BINDER &&
         !acl_has_privilege(session->catalog, session->role, info->privilege)) ||
        (info->is_hidden_from_tenants && session->info.tenant))
        return error_raise(call->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for function %s",
                           info->name);
    if (info->writes && info->placement == ON_CLIENT_NODE && session->routing.context.is_relayed) {
        error_raise(call->ctx, E_NOT_IN_PREREQUISITE_STATE,
                    "%s would change node %u, not the node that this session is connected to",
                    info->name, session->routing.context.node);
        error_hint(call->ctx, "Call it in a statement of its own, outside a transaction block.");
        return E_NOT_IN_PREREQUISITE_STATE;
    }
    session_check_placement(session, info->placement, info->name);
    return OK;
}

static void hook_check_placement(void *session, Placement placement, const char *name)
{
    session_check_placement(session, placement, name);
}

static void hook_bind_env(void *session, BindEnv *out)
{
    session_bind_env(session, out, NULL, 0);
}

static Storage *hook_storage(void *session)
{
    return session_node(session)->storage;
}

static Txn *hook_txn(void *session)
{
    return session_txn(session);
}

const SessionHooks session_hooks = {
    .check_call = hook_check_call,
    .check_placement = hook_check_placement,
    .cursor_key = session_cursor_key,
    .bind_env = hook_bind_env,
    .storage = hook_storage,
    .txn = hook_txn,
    .sequence_next = hook_sequence_next,
    .sequence_current = hook_sequence_current,
    .sequence_set = hook_sequence_set,
    .last_value = hook_last_value,
    .transaction_id = hook_transaction_id,
    .setting_get = hook_setting_get,
    .setting_set = hook_setting_set,
    .blocking_pids = hook_blocking_pids,
    .waits = hook_waits,
    .check_standbys = residency_check_standbys,
};

static const SystemView *find_system_view(const AstName *name)
{
    return system_view_find(name->schema.len ? name->schema : STR("pg_catalog"), name->name);
}

/* A relation, or a composite type, which has a row in pg_class too. */
static const Object *find_class(Session *session, const AstName *name)
{
    const Object *found = session_find_relation(session, name);
    const Schema *schema = name->schema.len ? catalog_schema(session->catalog, name->schema) : NULL;
    BindEnv env;

    if (found)
        return found;
    session_bind_env(session, &env, NULL, 0);
    if (schema)
        found = (const Object *)catalog_type(env.catalog, schema->object.oid, name->name);
    for (uint32_t i = 0; !name->schema.len && !found && i < env.search_path_count; i++)
        found = (const Object *)catalog_type(env.catalog, env.search_path[i], name->name);
    return found && type_is_composite(found->oid) ? found : NULL;
}

static Status input_class(Session *session, Ctx *ctx, const AstName *name, int64_t *out)
{
    const SystemView *view = find_system_view(name);
    const Object *object = view ? NULL : find_class(session, name);
    const Schema *schema = name->schema.len ? catalog_schema(session->catalog, name->schema) : NULL;

    if (view == NULL && object == NULL && schema)
        view = system_view_of_graphs(session->catalog, schema->object.oid, name->name);
    if (view == NULL && object == NULL) {
        if (name->schema.len && schema == NULL)
            return error_raise(ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist",
                               (int)name->schema.len, name->schema.ptr);
        return error_raise(ctx, E_UNDEFINED_TABLE, "relation \"%.*s%s%.*s\" does not exist",
                           (int)name->schema.len, name->schema.len ? name->schema.ptr : "",
                           name->schema.len ? "." : "", (int)name->name.len, name->name.ptr);
    }
    *out = view                          ? view->oid
           : object->kind == OBJECT_TYPE ? type_relation(object->oid)
                                         : object->oid;
    return OK;
}

static Status input_collation(Session *session, Ctx *ctx, Scope *scope, const AstName *name,
                              int64_t *out)
{
    BindEnv env;
    Oid oid;

    session_bind_env(session, &env, NULL, 0);
    Status st = sql_bind_collation(ctx, scope, &env, name, OID_TEXT, &oid);

    *out = oid;
    return st;
}

static bool append_collation(Session *session, Oid oid, StrBuf *out)
{
    const Collation *collation = session->catalog ? catalog_collation(session->catalog, oid) : NULL;
    int64_t found;
    Ctx ctx;

    if (collation == NULL)
        return false;
    const Object *object = &collation->head.object;
    Scope *scope = scope_open(NULL, "reg output");

    ctx_init(&ctx);
    if (input_collation(session, &ctx, scope, &(AstName){.name = object->name}, &found) != OK ||
        found != oid) {
        sql_quote_identifier(out, catalog_by_oid(session->catalog, object->schema)->name);
        strbuf_append_char(out, '.');
    }
    sql_quote_identifier(out, object->name);
    ctx_free(&ctx);
    scope_close(scope);
    return true;
}

/* 'pg_class'::regclass and its like. */
static Status input_name(Session *session, Ctx *ctx, Oid type, Str text, int64_t *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "reg input");
    AstName name;
    uint32_t count;
    const char *what = NULL;

    if (type == OID_REGPROCEDURE || type == OID_REGOPER || type == OID_REGOPERATOR) {
        st = function_name_input(ctx, type, text, out);
        goto done;
    }
    TRY(ident_parse_name(ctx, scope, text, &name));
    if ((type == OID_REGNAMESPACE || type == OID_REGROLE) && name.schema.len)
        FAIL(ctx, E_INVALID_NAME, "invalid name syntax");
    *out = -1;
    if (type == OID_REGCLASS) {
        TRY(session_check_schema(session, ctx, &name));
        TRY(input_class(session, ctx, &name, out));
    } else if (type == OID_REGCOLLATION) {
        TRY(input_collation(session, ctx, scope, &name, out));
    } else if (type == OID_REGNAMESPACE) {
        const Schema *schema = catalog_described_schema(session->catalog, name.name);
        what = "schema";
        *out = schema ? (int64_t)schema->object.oid : -1;
    } else if (type == OID_REGROLE) {
        const Role *role = catalog_role(session->catalog, name.name);
        what = "role";
        *out = role ? (int64_t)role->object.oid : -1;
    } else {
        const FuncInfo *const *funcs = func_overloads(name.name, &count);
        what = "function";
        if (count > 1)
            FAIL(ctx, E_AMBIGUOUS_FUNCTION, "more than one function named \"%.*s\"", (int)text.len,
                 text.ptr);
        *out = count ? (int64_t)funcs[0]->oid : -1;
    }
    if (*out < 0)
        FAIL(ctx,
             type == OID_REGNAMESPACE ? E_INVALID_SCHEMA_NAME
             : what && what[0] == 'f' ? E_UNDEFINED_FUNCTION
                                      : E_UNDEFINED_OBJECT,
             "%s \"%.*s\" does not exist", what, (int)text.len, text.ptr);
done:
    scope_close(scope);
    return st;
}

static bool names_code(Oid type)
{
    return type == OID_REGPROC || type == OID_REGPROCEDURE || type == OID_REGOPER ||
           type == OID_REGOPERATOR;
}

/* The look-up of built-in functions and operators ignores the schema in front of the name. */
static Status check_code_schema(Session *session, Ctx *ctx, Scope *scope, Str text)
{
    size_t end = 0;
    AstName name;

    while (end < text.len && !strchr(".(\"", text.ptr[end]))
        end++;
    if (end == text.len || text.ptr[end] != '.')
        return OK;
    Status st = ident_parse_name(ctx, scope, str_make(text.ptr, end), &name);

    if (st != OK || catalog_schema(session->catalog, name.name) || str_is(name.name, "pg_temp") ||
        str_equal(name.name, session_database(session)))
        return st;
    return error_raise(ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist",
                       (int)name.name.len, name.name.ptr);
}

static Status input_code(Session *session, Ctx *ctx, Oid type, Str text, int64_t *out)
{
    Scope *scope = scope_open(NULL, "reg input");
    BindEnv env;
    Oid oid = OID_INVALID;

    session_bind_env(session, &env, NULL, 0);
    Status st = type == OID_REGOPERATOR ? OK : check_code_schema(session, ctx, scope, text);

    if (st == OK)
        st = definition_find(ctx, scope, &env, type, text, &oid);
    scope_close(scope);
    *out = oid;
    return st != OK || oid ? st : input_name(session, ctx, type, text, out);
}

Status session_reg_input(void *arg, Ctx *ctx, Oid type, Str text, int64_t *out)
{
    if (type_is_user(type))
        return session_enum_input(arg, ctx, type, text, out);
    if (type == OID_REGCONFIG || type == OID_REGDICTIONARY)
        return session_search_input(arg, ctx, type, text, out);
    if (type == OID_REGTYPE)
        return session_type_input(arg, ctx, text, out);
    if (names_code(type))
        return input_code(arg, ctx, type, text, out);
    return input_name(arg, ctx, type, text, out);
}

static void append_class(Session *session, const Object *object, StrBuf *out)
{
    AstName name = {.name = object->name};
    const Object *schema = catalog_by_oid(session->catalog, object->schema);

    if (schema && find_class(session, &name) != object) {
        sql_quote_identifier(out, schema->name);
        strbuf_append_char(out, '.');
    }
    sql_quote_identifier(out, object->name);
}

static bool append_system_view(Oid oid, StrBuf *out)
{
    const SystemView *view = system_view_by_oid(oid);

    if (view == NULL)
        return false;
    if (strcmp(view->schema, "pg_catalog") != 0) {
        sql_quote_identifier(out, str_from(view->schema));
        strbuf_append_char(out, '.');
    }
    sql_quote_identifier(out, str_from(view->name));
    return true;
}

/* False unless the value is an extension's function or operator, or an object with only a name. */
static bool append_member(Session *session, Oid type, Oid oid, StrBuf *out)
{
    Member member = member_find(type == OID_REGTYPE                               ? MEMBER_TYPE
                                : type == OID_REGPROC || type == OID_REGPROCEDURE ? MEMBER_FUNCTION
                                                                                  : MEMBER_OPERATOR,
                                oid);
    BindEnv env;

    if (member.name == NULL || session->catalog == NULL)
        return false;
    session_bind_env(session, &env, NULL, 0);
    sql_append_extension_schema(out, &env, member.extension);
    if (type == OID_REGTYPE || !function_name_output(type, oid, out))
        strbuf_append_c(out, member.name);
    return true;
}

bool session_reg_output(void *arg, Oid type, int64_t value, StrBuf *out)
{
    Session *session = arg;
    const Object *object;

    if (type == OID_REGCONFIG || type == OID_REGDICTIONARY)
        return session_search_output(session, type, (Oid)value, out);
    if (value == 0 && !type_is_user(type)) {
        strbuf_append_char(out, '-');
        return true;
    }
    if (type_is_user(type))
        return session_enum_output(session, type, value, out);
    if (type == OID_REGCOLLATION)
        return append_collation(session, (Oid)value, out);
    if ((type == OID_REGTYPE || names_code(type)) && append_member(session, type, (Oid)value, out))
        return true;
    if (type == OID_REGTYPE) {
        BindEnv env;
        object = session->catalog
                     ? catalog_by_oid(session->catalog, domain_without_array((Oid)value))
                     : NULL;
        if (type_info((Oid)value) == NULL && (object == NULL || object->kind != OBJECT_TYPE))
            return false;
        /* Such an oid describes itself, whether or not this database has the type. */
        if (session->catalog && type_is_user(type_own_oid((Oid)value)) &&
            catalog_type_object(session->catalog, (Oid)value) == NULL)
            return false;
        Scope *scope = scope_open(NULL, "reg output");
        session_bind_env(session, &env, NULL, 0);
        strbuf_append_c(out, sql_type_format(&env, scope, sql_type(type_own_oid((Oid)value))));
        scope_close(scope);
        return true;
    }
    object = session->catalog ? catalog_described_object(session->catalog, (Oid)value) : NULL;
    if (names_code(type) && object &&
        (object->kind == OBJECT_ROUTINE || object->kind == OBJECT_OPERATOR)) {
        BindEnv env;
        session_bind_env(session, &env, NULL, 0);
        definition_append_name(out, &env, object,
                               type == OID_REGPROCEDURE || type == OID_REGOPERATOR);
        return true;
    }
    if (names_code(type))
        return function_name_output(type, (Oid)value, out);
    if (object && oid_alias_of(object) != type)
        object = NULL;
    if (object == NULL && type == OID_REGCLASS && session->catalog) /* of a composite type */
        object = catalog_by_oid(session->catalog, type_of_relation((Oid)value));
    if (object == NULL)
        return type == OID_REGCLASS && append_system_view((Oid)value, out);
    if (type == OID_REGCLASS)
        append_class(session, object, out);
    else
        sql_quote_identifier(out, object->name);
    return true;
}
