// SPDX-License-Identifier: Apache-2.0
//
// has_table_privilege and its family, pg_has_role: [user,] object [, column], privileges. Users,
// objects and columns are names or numbers; see describe.h. PostgreSQL 15, table 9.72. Any thread
// that may read the catalog handle.
#include "catalog/acl.h"
#include "commands/ddl_int.h"
#include "commands/introspect/describe_int.h"
#include "sql/ident.h"

typedef struct Question {
    Ctx *ctx;
    Scope *scope;
    const BindEnv *env;
    const char *what;
    Oid role;
    const Datum *object;
    const Datum *column;
    Str privileges;
} Question;

static bool is_text(const Datum *arg)
{
    return type_phys(arg->type) == PHYS_STRING;
}

static Oid number(const Datum *arg)
{
    return (Oid)(type_phys(arg->type) == PHYS_INT32 ? arg->int32 : arg->int64);
}

static Status find_role(Question *q, const Datum *arg, Oid *out)
{
    if (!is_text(arg)) {
        *out = number(arg);
        return OK;
    }
    Str name = strview_str(&arg->string);
    const Role *role = catalog_role(q->env->catalog, name);
    *out = role ? role->object.oid : 0;
    if (role || str_is(name, "public"))
        return OK;
    return error_raise(q->ctx, E_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", STR_ARGS(name));
}

static Status find_by_name(Question *q, Str text, ObjectKind kind, const Object **out,
                           const SystemView **view)
{
    Status st = OK;
    const Catalog *catalog = q->env->catalog;
    AstName name;

    if (kind == OBJECT_DATABASE) {
        *out = (const Object *)catalog_database(catalog, text);
        if (*out == NULL)
            FAIL(q->ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist",
                 STR_ARGS(text));
    } else if (kind == OBJECT_SCHEMA) {
        *out = (const Object *)catalog_schema(catalog, text);
        if (*out == NULL)
            FAIL(q->ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist", STR_ARGS(text));
    } else {
        TRY(ident_parse_name(q->ctx, q->scope, text, &name));
        *out = describe_find_relation(q->env, &name);
        *view = *out ? NULL : describe_find_system_view(&name);
        if (*out == NULL && *view == NULL)
            FAIL(q->ctx, E_UNDEFINED_TABLE, "relation \"%.*s\" does not exist", STR_ARGS(text));
        if (kind == OBJECT_SEQUENCE && *out && (*out)->kind != OBJECT_SEQUENCE)
            FAIL(q->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a sequence", STR_ARGS(text));
    }
done:
    return st;
}

/* "select, insert WITH GRANT OPTION": true if one of them is there. */
static Status has_any(Question *q, uint32_t held, uint32_t grantable, int64_t *out)
{
    static const char option[] = " with grant option";
    size_t option_length = sizeof option - 1;
    Str rest = q->privileges;

    *out = 0;
    while (rest.len) {
        const char *comma = memchr(rest.ptr, ',', rest.len);
        size_t length = comma ? (size_t)(comma - rest.ptr) : rest.len;
        Str word = str_trim((Str){rest.ptr, length});
        bool with_option =
            word.len > option_length &&
            str_equal_nocase((Str){word.ptr + word.len - option_length, option_length},
                             (Str){option, option_length});
        if (with_option)
            word.len -= option_length;
        uint32_t bit = acl_by_name(str_trim(word));
        if (bit == 0)
            return error_raise(q->ctx, E_INVALID_PARAMETER_VALUE,
                               "unrecognized privilege type: \"%.*s\"", STR_ARGS(word));
        if (bit & (with_option ? grantable : held))
            *out = 1;
        length += comma != NULL;
        rest = (Str){rest.ptr + length, rest.len - length};
    }
    return OK;
}

static ObjectKind kind_asked(const char *what)
{
    return strstr(what, "_database_")   ? OBJECT_DATABASE
           : strstr(what, "_schema_")   ? OBJECT_SCHEMA
           : strstr(what, "_sequence_") ? OBJECT_SEQUENCE
                                        : OBJECT_TABLE;
}

/* 42703 for a name that no column has; a number that none has gives NULL. */
static Status check_column(Question *q, const Object *object, bool *found)
{
    const Column *columns = NULL;
    uint32_t count = 0;

    if (object->kind == OBJECT_TABLE) {
        columns = ((const Table *)object)->columns;
        count = ((const Table *)object)->columns_count;
    } else if (object->kind == OBJECT_VIEW) {
        columns = ((const View *)object)->columns;
        count = ((const View *)object)->columns_count;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (is_text(q->column) ? str_equal(columns[i].name, strview_str(&q->column->string))
                               : columns[i].id + 1 == (uint32_t)q->column->int16)
            return OK;
    }
    *found = false;
    if (!is_text(q->column))
        return OK;
    return error_raise(q->ctx, E_UNDEFINED_COLUMN,
                       "column \"%.*s\" of relation \"%.*s\" does not exist",
                       STR_ARGS(strview_str(&q->column->string)), STR_ARGS(object->name));
}

/* *found false: there is no object of that number, the answer is NULL. */
static Status has_privilege(Question *q, int64_t *out, bool *found)
{
    Status st = OK;
    const Catalog *catalog = q->env->catalog;
    ObjectKind kind = kind_asked(q->what);
    const Object *object = NULL;
    const SystemView *view = NULL;

    if (is_text(q->object)) {
        TRY(find_by_name(q, strview_str(&q->object->string), kind, &object, &view));
    } else {
        object = catalog_by_oid(catalog, number(q->object));
        view = object ? NULL : system_view_by_oid(number(q->object));
    }
    *found = object || view;
    if (view)
        return has_any(q, view->secret && !acl_is_superuser(catalog, q->role) ? 0 : ACL_SELECT,
                       acl_is_superuser(catalog, q->role) ? ACL_SELECT : 0, out);
    if (object && q->column)
        TRY(check_column(q, object, found));
    if (*found)
        TRY(has_any(q, acl_privileges(catalog, q->role, object),
                    acl_grantable(catalog, q->role, object), out));
done:
    return st;
}

static Status has_role(Question *q, int64_t *out)
{
    Status st = OK;
    const Catalog *catalog = q->env->catalog;
    Oid of;
    Str word = q->privileges;

    TRY(find_role(q, q->object, &of));
    if (str_equal_nocase(word, STR("usage")))
        *out = acl_has_role(catalog, q->role, of);
    else if (str_equal_nocase(word, STR("member")))
        *out = acl_is_member(catalog, q->role, of);
    else if (str_equal_nocase(word, STR("usage with grant option")) ||
             str_equal_nocase(word, STR("usage with admin option")) ||
             str_equal_nocase(word, STR("member with grant option")) ||
             str_equal_nocase(word, STR("member with admin option")))
        *out = acl_is_admin(catalog, q->role, of);
    else
        FAIL(q->ctx, E_INVALID_PARAMETER_VALUE, "unrecognized privilege type: \"%.*s\"",
             STR_ARGS(word));
done:
    return st;
}

/* Functions, types and languages may be used by all. */
static bool is_open_to_all(const char *what)
{
    static const char *const kinds[] = {"function",  "type",    "language", "tablespace",
                                        "parameter", "foreign", "server"};

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        if (strstr(what, kinds[i]))
            return true;
    }
    return false;
}

Status describe_privilege(Ctx *ctx, Scope *scope, const BindEnv *env, const char *what,
                          const DescribeArgs *args, int64_t *out, bool *is_null)
{
    Status st = OK;
    bool on_column = strstr(what, "column_privilege") && !strstr(what, "any_");
    uint32_t last = args->count - 1;
    uint32_t at = last - (on_column ? 2 : 1);
    Question q = {.ctx = ctx, .scope = scope, .env = env, .what = what, .role = env->role};
    bool found = true;

    *out = 1;
    if (!is_open_to_all(what)) {
        ASSERT(args->count > (on_column ? 2u : 1u) && at <= 1);
        if (at == 1)
            TRY(find_role(&q, &args->values[0], &q.role));
        q.object = &args->values[at];
        q.column = on_column ? &args->values[at + 1] : NULL;
        q.privileges = strview_str(&args->values[last].string);
        if (strcmp(what, "pg_has_role") == 0)
            TRY(has_role(&q, out));
        else
            TRY(has_privilege(&q, out, &found));
    }
    *is_null = !found;
done:
    return st;
}
