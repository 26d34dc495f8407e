// SPDX-License-Identifier: Apache-2.0
//
// Numbers and booleans about catalog objects: visibility, sizes, the state of sequences; see
// describe.h. numbers.def names the function for each SQL function. Any thread that may read the
// catalog handle.
#include "commands/introspect/describe.h"

#include "catalog/acl.h"
#include "catalog/external/external.h"
#include "catalog/external/members.h"
#include "catalog/lookup.h"
#include "catalog/routine/routine.h"
#include "catalog/sequence.h"
#include "catalog/system_views.h"
#include "catalog/table_shards.h"
#include "catalog/types/row_type.h"
#include "commands/ddl_int.h"
#include "commands/introspect/describe_int.h"
#include "commands/partition/partition_ddl.h"
#include "sql/bind/updatable.h"
#include "sql/ident.h"
#include "sql/parse/parse.h"

typedef struct Measure {
    Ctx *ctx;
    Scope *scope;
    const BindEnv *env;
    const Catalog *catalog;
    Storage *storage;
    FuncCall *call;
    int variant;
    const Datum *args;
    uint32_t args_count;
    int64_t out;
    bool found;      /* else the answer is NULL */
    Status measured; /* of asking the shards for their sizes */
} Measure;

static void give(Measure *m, int64_t value)
{
    m->out = value;
    m->found = true;
}

static Oid arg_oid(const Measure *m, uint32_t at)
{
    const Datum *arg = &m->args[at];

    return (Oid)(type_phys(arg->type) == PHYS_INT32 ? arg->int32 : arg->int64);
}

const Object *describe_find_relation(const BindEnv *env, const AstName *name)
{
    if (name->schema.ptr) {
        const Schema *schema = catalog_schema(env->catalog, name->schema);
        return schema ? catalog_relation(env->catalog, schema->object.oid, name->name) : NULL;
    }
    for (uint32_t i = 0; i < env->search_path_count; i++) {
        const Object *object = catalog_relation(env->catalog, env->search_path[i], name->name);
        if (object)
            return object;
    }
    return NULL;
}

const SystemView *describe_find_system_view(const AstName *name)
{
    const SystemView *view = NULL;

    if (name->schema.ptr == NULL || str_is(name->schema, "pg_catalog"))
        view = system_view_find(STR("pg_catalog"), name->name);
    if (view == NULL && str_is(name->schema, "information_schema"))
        view = system_view_find(STR("information_schema"), name->name);
    return view;
}

/* Most of them are written in C, so the query only names the view. pg_dump refuses an empty one. */
bool describe_system_view(Oid oid, StrBuf *out)
{
    const SystemView *view = system_view_by_oid(oid);

    if (view == NULL || system_view_is_table(view))
        return false;
    strbuf_printf(out, " SELECT *\n   FROM %s.%s;", view->schema, view->name);
    return true;
}

static Status table_is_visible(Measure *m)
{
    const Object *object = catalog_by_oid(m->catalog, arg_oid(m, 0));
    const SystemView *view = object ? NULL : system_view_by_oid(arg_oid(m, 0));

    if (object == NULL) /* a composite type's row of pg_class */
        object = catalog_by_oid(m->catalog, type_of_relation(arg_oid(m, 0)));
    if (object && object->schema)
        give(m, ddl_is_visible(m->env, object));
    else if (view)
        give(m, strcmp(view->schema, "pg_catalog") == 0);
    return OK;
}

/* Leaves the answer as it is for an object that member_find does not know. */
static void give_member_visibility(Measure *m, MemberClass class)
{
    Member member = member_find(class, arg_oid(m, 0));
    StrBuf schema = {0};

    if (member.name == NULL)
        return;
    sql_append_extension_schema(&schema, m->env, member.extension);
    give(m, schema.len == 0);
    strbuf_free(&schema);
}

static Status type_is_visible(Measure *m)
{
    const TypeInfo *info = type_info(arg_oid(m, 0));
    const Object *type = catalog_type_object(m->catalog, arg_oid(m, 0));

    if (!type && info && info->extension)
        type = catalog_extension(m->catalog, info->extension);
    if (type)
        give(m, ddl_is_visible(m->env, type));
    else if (info && !type_is_user(info->oid))
        give(m, 1);
    give_member_visibility(m, MEMBER_TYPE);
    return OK;
}

static void give_visibility(Measure *m, ObjectKind kind)
{
    const Object *object = catalog_by_oid(m->env->catalog, arg_oid(m, 0));

    if (object && object->kind == kind)
        give(m, ddl_is_visible(m->env, object));
}

static Status function_is_visible(Measure *m)
{
    give_visibility(m, OBJECT_ROUTINE);
    if (describe_is_function(arg_oid(m, 0)))
        give(m, 1);
    give_member_visibility(m, MEMBER_FUNCTION);
    return OK;
}

static Status statistics_is_visible(Measure *m)
{
    give_visibility(m, OBJECT_STATISTICS);
    return OK;
}

static Status operator_is_visible(Measure *m)
{
    give_visibility(m, OBJECT_OPERATOR);
    if (operator_by_oid(arg_oid(m, 0)))
        give(m, 1);
    give_member_visibility(m, MEMBER_OPERATOR);
    return OK;
}

/* What is neither a user's nor an extension's is in pg_catalog, which is always searched. */
static Status is_visible(Measure *m)
{
    const Object *object = catalog_by_oid(m->catalog, arg_oid(m, 0));

    give(m, object == NULL || ddl_is_visible(m->env, object));
    give_member_visibility(m, (MemberClass)m->variant);
    return OK;
}

/* NULL: there are no objects of the kind. */
static Status unknown(Measure *m UNUSED)
{
    return OK;
}

// --- sizes --------------------------------------------------------------------------------------

static int64_t relation_bytes(Measure *m, RelationId relation)
{
    uint64_t rows, bytes = 0;

    if (relation_is_sharded(relation) && !m->call->state) { /* once for the whole statement */
        m->call->state = m->storage;
        m->measured = table_measure_shards(m->ctx, m->catalog);
    }
    if (m->storage)
        storage_relation_size(m->storage, relation, &rows, &bytes);
    return (int64_t)bytes;
}

static int64_t indexes_bytes(Measure *m, const Table *table)
{
    int64_t bytes = 0;

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (!table->indexes[i]->clustered)
            bytes += relation_bytes(m, table->indexes[i]->relation_id);
    }
    return bytes;
}

static Status relation_size(Measure *m)
{
    const Object *object = catalog_by_oid(m->catalog, arg_oid(m, 0));

    if (object == NULL) {
        if (system_view_by_oid(arg_oid(m, 0)))
            give(m, 0);
    } else if (object->kind == OBJECT_TABLE) {
        give(m, relation_bytes(m, ((const Table *)object)->relation_id));
    } else if (object->kind == OBJECT_INDEX && !((const Index *)object)->clustered) {
        give(m, relation_bytes(m, ((const Index *)object)->relation_id));
    } else {
        give(m, 0); /* the primary key is the table's own order */
    }
    return OK;
}

static Status total_size(Measure *m)
{
    Status st = relation_size(m);
    const Object *object = catalog_by_oid(m->catalog, arg_oid(m, 0));

    if (object && object->kind == OBJECT_TABLE)
        m->out += indexes_bytes(m, (const Table *)object);
    return st;
}

static Status indexes_size(Measure *m)
{
    const Object *object = catalog_by_oid(m->catalog, arg_oid(m, 0));

    if (object)
        give(m, object->kind == OBJECT_TABLE ? indexes_bytes(m, (const Table *)object) : 0);
    return OK;
}

static bool add_table_size(void *arg, const Object *object)
{
    Measure *m = arg;
    const Table *table = (const Table *)object;

    m->out += relation_bytes(m, table->relation_id) + indexes_bytes(m, table);
    return true;
}

/* Of one database, or of all (0). */
static void add_database_size(Measure *m, Oid database)
{
    bool current = database == m->env->database;

    catalog_each(current ? m->catalog
                         : catalog_open(catalog_manager(m->catalog), m->scope, database, NULL),
                 OBJECT_TABLE, add_table_size, m);
}

static Status database_size(Measure *m)
{
    Status st = OK;
    bool by_name = m->args[0].type.oid != OID_OID;
    Str name = by_name ? strview_str(&m->args[0].string) : STR("");
    const Object *database = by_name ? (const Object *)catalog_database(m->catalog, name)
                                     : catalog_by_oid(m->catalog, arg_oid(m, 0));

    if (database == NULL && by_name)
        FAIL(m->ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist", STR_ARGS(name));
    if (database == NULL || database->kind != OBJECT_DATABASE)
        return OK;
    if (!(acl_privileges(m->catalog, m->env->role, database) & ACL_CONNECT) &&
        !acl_has_role(m->catalog, m->env->role, ROLE_READ_ALL_STATS))
        FAIL(m->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for database %.*s",
             STR_ARGS(database->name));
    m->found = true;
    add_database_size(m, database->oid);
done:
    return st;
}

static Status tablespace_size(Measure *m)
{
    Oid tablespace;
    Status st = describe_find_tablespace(m->ctx, &m->args[0], &tablespace);

    m->found = tablespace != 0;
    if (tablespace == TABLESPACE_DEFAULT)
        add_database_size(m, 0);
    if (tablespace == TABLESPACE_GLOBAL)
        m->out = relation_bytes(m, RELATION_CATALOG);
    return st;
}

/* A relation has only the main fork. */
static Status fork_size(Measure *m)
{
    Str fork = m->args_count > 1 ? strview_str(&m->args[1].string) : STR("main");
    Status st = relation_size(m);

    if (str_is(fork, "fsm") || str_is(fork, "vm") || str_is(fork, "init"))
        m->out = 0;
    else if (!str_is(fork, "main"))
        return error_raise(m->ctx, E_INVALID_PARAMETER_VALUE, "invalid fork name");
    return st;
}

// --- sequences ----------------------------------------------------------------------------------

static Status sequence_now(Measure *m, int64_t *value, bool *is_called, bool *found)
{
    const Object *object = catalog_by_oid(m->catalog, arg_oid(m, 0));

    *found = object && object->kind == OBJECT_SEQUENCE;
    if (!*found)
        return OK;
    return sequence_state(m->ctx, catalog_manager(m->catalog), (const Sequence *)object, value,
                          is_called);
}

static Status sequence_value(Measure *m)
{
    Status st = OK;
    int64_t value;
    bool is_called, found;

    TRY(sequence_now(m, &value, &is_called, &found));
    if (found)
        give(m, value);
done:
    return st;
}

static Status sequence_is_called(Measure *m)
{
    Status st = OK;
    int64_t value;
    bool is_called, found;

    TRY(sequence_now(m, &value, &is_called, &found));
    if (found)
        give(m, is_called);
done:
    return st;
}

static Status sequence_last_value(Measure *m)
{
    Status st = OK;
    int64_t value;
    bool is_called, found;

    TRY(sequence_now(m, &value, &is_called, &found));
    const Object *object = catalog_by_oid(m->catalog, arg_oid(m, 0));
    if (object && !found)
        FAIL(m->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a sequence", STR_ARGS(object->name));
    if (object && !(acl_privileges(m->catalog, m->env->role, object) & (ACL_SELECT | ACL_USAGE)))
        FAIL(m->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for sequence %.*s",
             STR_ARGS(object->name));
    if (found && is_called)
        give(m, value);
done:
    return st;
}

// --- storage ------------------------------------------------------------------------------------

static Status relation_filenode(Measure *m)
{
    const Object *object = catalog_by_oid(m->catalog, arg_oid(m, 0));

    if (object && object->kind == OBJECT_TABLE)
        give(m, ((const Table *)object)->relation_id);
    else if (object && object->kind == OBJECT_INDEX)
        give(m, ((const Index *)object)->relation_id);
    return OK;
}

/* As in PostgreSQL, temporary relations are not found. */
static Status filenode_relation(Measure *m)
{
    const Object *object = catalog_by_relation_id(m->catalog, m->scope, arg_oid(m, 0));

    if (object && !catalog_is_temp(m->catalog, object))
        give(m, object->oid);
    return OK;
}

static Status is_updatable(Measure *m)
{
    enum { EVENT_UPDATE = 4, EVENT_INSERT = 8, EVENT_DELETE = 16 }; /* PostgreSQL's mask */
    const Object *object = catalog_by_oid(m->catalog, arg_oid(m, 0));
    bool of_column = m->variant, *columns = NULL;
    int position = of_column ? m->args[1].int16 - 1 : 0;
    uint32_t changes = 0;

    if (object && object->kind == OBJECT_TABLE && !((const Table *)object)->definition)
        changes = TRIGGER_INSERT | TRIGGER_UPDATE | TRIGGER_DELETE;
    if (object && object->kind == OBJECT_VIEW) {
        const View *view = (const View *)object;

        if (of_column)
            columns = scope_new_array(m->scope, bool, view->columns_count + 1);
        if (of_column && position >= 0 && (uint32_t)position < view->columns_count)
            columns[position] = true;
        changes = sql_view_changes(m->scope, m->env, view, columns, m->args[1 + of_column].boolean);
    }
    if (of_column)
        give(m, position >= 0 && (changes & TRIGGER_UPDATE) && (changes & TRIGGER_DELETE));
    else
        give(m, (changes & TRIGGER_UPDATE ? EVENT_UPDATE : 0) |
                    (changes & TRIGGER_INSERT ? EVENT_INSERT : 0) |
                    (changes & TRIGGER_DELETE ? EVENT_DELETE : 0));
    return OK;
}

typedef Status (*Measurer)(Measure *m);
#define NUMBER_OF(function)   \
    .data = &(const Measurer) \
    {                         \
        function              \
    }

static Status describe_number(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    const SessionHooks *hooks = call->session->hooks;
    BindEnv env;

    hooks->bind_env(session, &env);
    Measure m = {.ctx = call->ctx,
                 .scope = call->scope,
                 .env = &env,
                 .catalog = env.catalog,
                 .storage = hooks->storage(session),
                 .call = call,
                 .variant = call->func->variant,
                 .args = arg,
                 .args_count = call->args_count};
    Status st = (*(const Measurer *)call->func->data)(&m);
    out->is_null = !m.found;
    if (out->type.oid == OID_BOOL)
        out->boolean = m.out != 0;
    else if (out->type.oid == OID_INT4)
        out->int32 = (int32_t)m.out;
    else
        out->int64 = m.out;
    return st == OK ? m.measured : st;
}

/* The variant asks for the ancestors instead of the descendants. */
static Status describe_partition_tree(Session *session, FuncCall *call, const Datum *arg,
                                      FuncRows *out)
{
    BindEnv env;

    call->session->hooks->bind_env(session, &env);
    out->values = partition_tree_rows(env.catalog, call->state_scope, (Oid)arg[0].int64,
                                      call->func->variant, &out->count);
    return OK;
}

const Declaration describe_number_functions[] = {
#define DECLARATIONS "commands/introspect/numbers.def"
#include "catalog/declare/rows.def"
};
