// SPDX-License-Identifier: Apache-2.0
//
// Names: finding and locking what a statement is about, choosing names as PostgreSQL does, and the
// words of messages. See ddl_int.h; one thread.
#include "base/memory.h"
#include "catalog/external/external.h"
#include "catalog/lookup.h"
#include "catalog/system_views.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/materialized.h"
#include "exec/referential/referential.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"

#include <stdarg.h>

// --- messages -----------------------------------------------------------------------------------

void ddl_notice(Ddl *d, const char *sqlstate, const char *format, ...)
{
    va_list args;

    if (d->env->notice == NULL)
        return;
    va_start(args, format);
    char *text = mem_vprintf(format, args);
    va_end(args);
    d->env->notice(d->env->notice_arg, sqlstate, text);
    mem_free(text);
}

Status ddl_at(Ddl *d, int32_t location, Status st)
{
    if (st != OK && location >= 0 && d->env->source.ptr != NULL)
        error_position(d->ctx, sql_position(d->env->source, location));
    return st;
}

Status ddl_unsupported(Ddl *d, int32_t location, const char *feature, const char *hint)
{
    Status st = error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED, "%s not supported", feature);

    if (hint != NULL)
        error_hint(d->ctx, "%s", hint);
    return ddl_at(d, location, st);
}

const char *ddl_type_name(Ddl *d, SqlType type)
{
    return sql_type_format(d->bind, d->scope, type);
}

const char *ddl_kind_words(ObjectKind kind)
{
    switch (kind) {
    case OBJECT_DATABASE: return "database";
    case OBJECT_SCHEMA: return "schema";
    case OBJECT_TABLE: return "table";
    case OBJECT_INDEX: return "index";
    case OBJECT_SEQUENCE: return "sequence";
    case OBJECT_VIEW: return "view";
    case OBJECT_ROLE: return "role";
    case OBJECT_CONSTRAINT: return "constraint";
    case OBJECT_TYPE: return "type";
    default: return object_class(kind) ? object_class(kind)->noun : "object";
    }
}

const char *ddl_object_words(const Object *object)
{
    if (is_foreign_table(object))
        return "foreign table";
    bool materialized = (object->kind == OBJECT_TABLE && ((const Table *)object)->definition) ||
                        (object->kind == OBJECT_VIEW && ((const View *)object)->materialized);

    return materialized ? "materialized view" : ddl_kind_words(object->kind);
}

static bool in_schema(const Object *object)
{
    if (object_class(object->kind))
        return object_class(object->kind)->in_schema;
    return object->kind == OBJECT_TABLE || object->kind == OBJECT_INDEX ||
           object->kind == OBJECT_SEQUENCE || object->kind == OBJECT_VIEW ||
           object->kind == OBJECT_TYPE;
}

/* Whether a built-in function has the routine's name and parameter types. */
static bool has_built_in_twin(const Catalog *catalog, const ClassObject *routine)
{
    uint32_t count;
    const FuncInfo *const *all = func_overloads(routine->object.name, &count);

    for (uint32_t i = 0; i < count; i++) {
        Str signature = {(const char *)all[i]->args, all[i]->args_count * sizeof(Oid)};
        if (!all[i]->extension && (!all[i]->is_newer || catalog_is_postgres_18(catalog)) &&
            str_equal(signature, routine->signature))
            return true;
    }
    return false;
}

static bool is_class_object_visible(const BindEnv *env, const Object *object)
{
    ClassObject like = *(const ClassObject *)object;
    const ClassObject *found = NULL;
    Scope *scope = scope_open(NULL, "visibility");

    for (uint32_t i = 0; !found && i < env->search_path_count; i++) {
        like.object.schema = env->search_path[i];
        if (like.object.schema == OID_SCHEMA_PG_CATALOG && object->kind == OBJECT_ROUTINE &&
            object->schema != OID_SCHEMA_PG_CATALOG && has_built_in_twin(env->catalog, &like))
            break;
        if (!catalog_is_temp(env->catalog, &like.object))
            found = catalog_same_identity(env->catalog, scope, &like);
    }
    scope_close(scope);
    return found && found->object.oid == object->oid;
}

bool ddl_is_visible(const BindEnv *env, const Object *object)
{
    if (object_class(object->kind))
        return !object_class(object->kind)->in_schema || is_class_object_visible(env, object);
    const TypeInfo *built_in = object->kind == OBJECT_TYPE ? type_by_name(object->name) : NULL;

    if (built_in && built_in->extension == NULL)
        return false;
    for (uint32_t i = 0; i < env->search_path_count; i++) {
        Oid schema = env->search_path[i];
        const Object *found = object->kind == OBJECT_TYPE
                                  ? (const Object *)catalog_type(env->catalog, schema, object->name)
                                  : catalog_relation(env->catalog, schema, object->name);
        if (found)
            return found->oid == object->oid;
    }
    return false;
}

void ddl_append_name(StrBuf *out, const BindEnv *env, const Object *object)
{
    if (in_schema(object) && !ddl_is_visible(env, object)) {
        const Object *schema = catalog_by_oid(env->catalog, object->schema);
        if (schema) {
            sql_quote_identifier(out, schema->name);
            strbuf_append_char(out, '.');
        }
    }
    sql_quote_identifier(out, object->name);
}

const char *ddl_visible_name(Ddl *d, const Object *object)
{
    StrBuf buf;

    strbuf_init(&buf);
    ddl_append_name(&buf, d->bind, object);
    char *name = scope_strndup(d->scope, buf.ptr, buf.len);
    strbuf_free(&buf);
    return name;
}

const char *ddl_describe(Ddl *d, const Object *object)
{
    const ClassCommands *commands = ddl_class_commands(object->kind);

    if (commands && commands->describe)
        return commands->describe(d, object);
    return scope_printf(d->scope, "%s %s", ddl_object_words(object), ddl_visible_name(d, object));
}

Str ddl_qualified_name(Ddl *d, const Object *object)
{
    const Object *schema = catalog_by_oid(d->catalog, object->schema);
    StrBuf buf;

    strbuf_init(&buf);
    sql_quote_name(&buf,
                   &(AstName){.schema = schema ? schema->name : (Str){0}, .name = object->name});
    Str name = str_copy(d->scope, strbuf_str(&buf));
    strbuf_free(&buf);
    return name;
}

const char *ddl_written_name(Ddl *d, const AstName *name)
{
    if (name->schema.ptr == NULL)
        return str_to_c(d->scope, name->name);
    return scope_printf(d->scope, "%.*s.%.*s", STR_ARGS(name->schema), STR_ARGS(name->name));
}

// --- finding and locking ------------------------------------------------------------------------

bool ddl_is_system_schema(Oid schema)
{
    return schema == OID_SCHEMA_PG_CATALOG || schema == OID_SCHEMA_INFORMATION;
}

bool ddl_is_system_view(Ddl *d, const AstName *name)
{
    if (name->schema.ptr != NULL)
        return system_view_find(name->schema, name->name) != NULL;
    for (uint32_t i = 0; i < d->bind->search_path_count; i++) {
        const Object *schema = catalog_by_oid(d->catalog, d->bind->search_path[i]);
        if (schema && system_view_find(schema->name, name->name))
            return true;
        if (catalog_relation(d->catalog, d->bind->search_path[i], name->name))
            return false;
    }
    return false;
}

Status ddl_check_not_system(Ddl *d, const Object *object)
{
    if (!in_schema(object) || !ddl_is_system_schema(object->schema))
        return OK;
    return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                       "permission denied: \"%.*s\" is a system catalog", STR_ARGS(object->name));
}

Status ddl_lock(Ddl *d, Oid oid, TableLock mode)
{
    Status st = OK;
    TxnVerdict verdict;

    TRY(txn_lock_table(d->ctx, d->txn, oid, mode, false, &verdict));
    if (verdict != TXN_GRANTED)
        return verdict == TXN_WAIT ? STATUS_LOCK_WAIT : STATUS_RETRY;
    /* What was seen so far stays readable until the statement ends. */
    catalog_pin(d->catalog, d->scope);
    catalog_refresh(d->catalog);
done:
    return st;
}

Status ddl_check_no_pending_events(Ddl *d, Oid table, const char *command)
{
    if (!deferred_keys_concern(d->env->exec.deferred, d->catalog, table) &&
        !d->env->hooks->has_pending_triggers(d->bind->session->session, table))
        return OK;
    return error_raise(d->ctx, E_OBJECT_IN_USE,
                       "cannot %s \"%.*s\" because it has pending trigger events", command,
                       STR_ARGS(catalog_by_oid(d->catalog, table)->name));
}

const Object *ddl_find(const Ddl *d, const AstName *name)
{
    if (name->schema.ptr != NULL) {
        const Schema *schema = catalog_schema(d->catalog, name->schema);
        return schema ? catalog_relation(d->catalog, schema->object.oid, name->name) : NULL;
    }
    for (uint32_t i = 0; i < d->bind->search_path_count; i++) {
        const Object *object = catalog_relation(d->catalog, d->bind->search_path[i], name->name);
        if (object)
            return object;
    }
    return NULL;
}

/* Another database's name in front: PostgreSQL reads it, and refuses. */
static Status check_database(Ddl *d, const AstName *name)
{
    const SessionInfo *session = d->env->exec.session;

    if (name->catalog.ptr == NULL || str_equal(name->catalog, session->database))
        return OK;
    return error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                       "cross-database references are not implemented: \"%.*s.%s\"",
                       STR_ARGS(name->catalog), ddl_written_name(d, name));
}

Status ddl_wrong_kind(Ddl *d, const Object *object, ObjectKind wanted)
{
    const char *article = wanted == OBJECT_INDEX ? "an" : "a";

    return error_raise(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not %s %s", STR_ARGS(object->name),
                       article, ddl_kind_words(wanted));
}

Status ddl_open(Ddl *d, const AstName *name, OpenSpec spec, const Object **out)
{
    Status st = OK;
    const Object *object;
    const Object *again;

    *out = NULL;
    TRY(check_database(d, name));
    spec.anybody |= d->cascading;
    if (!d->cascading)
        TRY(ddl_check_usage(d, name));
    for (object = ddl_find(d, name); object; object = again) {
        if (spec.kind && object->kind != spec.kind)
            return ddl_wrong_kind(d, object, spec.kind);
        TRY(ddl_check_not_system(d, object));
        if (spec.privileges)
            TRY(ddl_check_privilege(d, object, spec.privileges));
        else if (!spec.anybody && !(spec.maintains && ddl_permit_maintenance(d, object)))
            TRY(ddl_check_owner(d, object));
        TRY(ddl_lock(d, object->oid, spec.lock));
        again = ddl_find(d, name);
        if (again && again->oid == object->oid && again->owner == object->owner) {
            *out = again;
            return OK;
        }
    }
    if (!spec.missing_ok)
        FAIL(d->ctx, E_UNDEFINED_TABLE, "relation \"%s\" does not exist",
             ddl_written_name(d, name));
    ddl_notice(d, "00000", "relation \"%s\" does not exist, skipping", ddl_written_name(d, name));
done:
    return st;
}

Status ddl_find_schema(Ddl *d, Str name, const Schema **out)
{
    *out = catalog_schema(d->catalog, name);
    if (*out)
        return OK;
    return error_raise(d->ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist",
                       STR_ARGS(name));
}

/* For the rest of the statement: a new temporary table may reference itself. */
static void prepend_to_search_path(Ddl *d, Oid schema)
{
    Oid *path = scope_new_array(d->scope, Oid, d->bind->search_path_count + 1);

    path[0] = schema;
    memcpy(path + 1, d->bind->search_path, d->bind->search_path_count * sizeof *path);
    d->bind->search_path = path;
    d->bind->search_path_count++;
}

/* The session's own schema, if the object is to lie there; 0: it is not temporary. */
static Status temp_schema(Ddl *d, const AstName *name, AstPersistence persistence, Oid *out)
{
    Status st = OK;
    const Object *database;
    Str in = name->schema.ptr ? name->schema : d->bind->session->schema;
    const Schema *schema = in.len ? catalog_schema(d->catalog, in) : NULL;

    *out = 0;
    bool named =
        str_is(in, "pg_temp") || (schema && schema->object.oid == catalog_temp_schema(d->catalog));
    if (persistence != AST_TEMPORARY && !named)
        return OK;
    if (name->schema.ptr != NULL && !named)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
             "cannot create temporary relation in non-temporary schema");
    TRY(ddl_check_database(d, 0));
    database = catalog_by_oid(d->catalog, d->bind->database);
    if (!(acl_privileges(d->catalog, d->bind->role, database) & ACL_TEMPORARY))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
             "permission denied to create temporary tables in database \"%.*s\"",
             STR_ARGS(database->name));
    bool is_new = catalog_temp_schema(d->catalog) == 0;
    TRY(catalog_make_temp_schema(d->ctx, d->catalog, out));
    if (is_new)
        prepend_to_search_path(d, *out);
done:
    return st;
}

Status ddl_creation_schema(Ddl *d, const AstName *name, AstPersistence persistence, Oid *out)
{
    Status st = OK;
    const Schema *schema = NULL;

    TRY(check_database(d, name));
    TRY(temp_schema(d, name, persistence, out));
    if (*out)
        return OK;
    if (name->schema.ptr != NULL) {
        TRY(ddl_find_schema(d, name->schema, &schema));
        *out = schema->object.oid;
    }
    for (uint32_t i = 0; *out == 0 && i < d->bind->search_path_count; i++) {
        if (d->bind->search_path[i] != OID_SCHEMA_PG_CATALOG &&
            d->bind->search_path[i] != catalog_temp_schema(d->catalog))
            *out = d->bind->search_path[i];
    }
    if (*out == 0)
        FAIL(d->ctx, E_INVALID_SCHEMA_NAME, "no schema has been selected to create in");
    if (ddl_is_system_schema(*out)) {
        st = error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied to create \"%s\"",
                         ddl_written_name(d, name));
        error_detail(d->ctx, "System catalog modifications are currently disallowed.");
        goto done;
    }
    TRY(ddl_lock(d, *out, TABLE_ACCESS_SHARE));
    const Object *now = catalog_by_oid(d->catalog, *out);
    if (now == NULL)
        FAIL(d->ctx, E_INVALID_SCHEMA_NAME, "schema with OID %u does not exist", *out);
    TRY(ddl_check_privilege(d, now, ACL_CREATE));
done:
    return st;
}

Status ddl_find_role(Ddl *d, const AstRole *ast, const Role **out)
{
    if (ast->kind == AST_ROLE_NAME || ast->kind == AST_ROLE_PUBLIC) {
        Str name = ast->kind == AST_ROLE_PUBLIC ? STR("public") : ast->name;
        *out = catalog_role(d->catalog, name);
        if (*out == NULL)
            return error_raise(d->ctx, E_UNDEFINED_OBJECT, "role \"%.*s\" does not exist",
                               STR_ARGS(name));
        return OK;
    }
    *out = ast->kind == AST_ROLE_SESSION_USER
               ? catalog_role(d->catalog, d->bind->session->session_user)
               : (const Role *)catalog_by_oid(d->catalog, d->bind->role);
    if (*out == NULL)
        return error_raise(d->ctx, E_UNDEFINED_OBJECT, "the session's role has been dropped");
    return OK;
}

Object ddl_new_object(Ddl *d, ObjectKind kind, Oid schema, Str name)
{
    Object object = {.kind = kind,
                     .oid = catalog_new_oid(d->catalog),
                     .database = d->bind->database,
                     .schema = schema,
                     .owner = d->bind->role,
                     .name = name};

    ddl_apply_default_acl(d, &object);
    return object;
}

// --- choosing names -----------------------------------------------------------------------------

/* As many whole characters as fit. */
static size_t clip(Str text, size_t bytes_max)
{
    size_t length = MIN(text.len, bytes_max);

    while (length > 0 && length < text.len && ((unsigned char)text.ptr[length] & 0xC0) == 0x80)
        length--;
    return length;
}

Str ddl_make_name(Ddl *d, NameParts parts)
{
    size_t label = parts.label ? strlen(parts.label) : 0;
    size_t overhead = (parts.name2.len ? 1 : 0) + (label ? label + 1 : 0);
    size_t room = NAME_BYTES_MAX - MIN(overhead, (size_t)NAME_BYTES_MAX);
    Str a = parts.name1;
    Str b = parts.name2;

    /* The longer one gives way, a byte at a time, as in PostgreSQL. */
    while (a.len + b.len > room) {
        if (a.len > b.len)
            a.len--;
        else
            b.len--;
    }
    a.len = clip(parts.name1, a.len);
    b.len = clip(parts.name2, b.len);
    return str_from(scope_printf(d->scope, "%.*s%s%.*s%s%s", STR_ARGS(a), b.len ? "_" : "",
                                 STR_ARGS(b), label ? "_" : "", label ? parts.label : ""));
}

static bool is_taken(const StrList *taken, Str name)
{
    for (uint32_t i = 0; taken && i < taken->count; i++) {
        if (str_equal(taken->data[i], name))
            return true;
    }
    return false;
}

Str ddl_choose_name(Ddl *d, NameParts parts, Oid schema, const StrList *taken)
{
    const char *label = parts.label;
    Str name = ddl_make_name(d, parts);

    for (uint32_t i = 1;
         is_taken(taken, name) || (schema && catalog_relation(d->catalog, schema, name)); i++) {
        parts.label = scope_printf(d->scope, "%s%u", label, i);
        name = ddl_make_name(d, parts);
    }
    return name;
}

static bool has_check_named(const CheckConstraint *checks, uint32_t count, Str name)
{
    for (uint32_t i = 0; i < count; i++) {
        if (str_equal(checks[i].name, name))
            return true;
    }
    return false;
}

static bool has_constraint_named(const Table *table, Str name)
{
    bool found = has_check_named(table->checks, table->checks_count, name);

    for (uint32_t i = 0; i < table->foreign_keys_count; i++)
        found |= str_equal(table->foreign_keys[i].name, name);
    for (uint32_t i = 0; i < table->indexes_count; i++)
        found |= table->indexes[i]->constraint && str_equal(table->indexes[i]->object.name, name);
    return found;
}

static bool is_taken_by_other(Ddl *d, const Object *owner, Str name)
{
    ObjectList all = catalog_possible_constraint_owners(d->catalog, d->scope, owner->schema, name);

    for (uint32_t i = 0; i < all.count; i++) {
        const Object *other = all.data[i];
        const UserType *type = (const UserType *)other;

        if (other->schema != owner->schema || other->oid == owner->oid)
            continue;
        if (other->kind == OBJECT_TABLE && has_constraint_named((const Table *)other, name))
            return true;
        if (other->kind == OBJECT_TYPE && has_check_named(type->checks, type->checks_count, name))
            return true;
    }
    return false;
}

Str ddl_choose_constraint_name(Ddl *d, NameParts parts, const Object *owner, const StrList *taken)
{
    const char *label = parts.label;
    Str name = ddl_make_name(d, parts);

    for (uint32_t i = 1; is_taken(taken, name) || is_taken_by_other(d, owner, name); i++) {
        parts.label = scope_printf(d->scope, "%s%u", label, i);
        name = ddl_make_name(d, parts);
    }
    return name;
}
