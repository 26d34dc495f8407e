// SPDX-License-Identifier: Apache-2.0
//
// has_table_privilege and its family, pg_has_role: [user,] object [, column], privileges. Users,
// objects and columns are names or numbers; see describe.h. PostgreSQL 15, table 9.72. Any thread
// that may read the catalog handle.
#include "catalog/acl.h"
#include "catalog/acl/column_acl.h"
#include "catalog/external/external.h"
#include "catalog/external/function_acl.h"
#include "catalog/external/members.h"
#include "catalog/external/own_schema.h"
#include "catalog/routine/language.h"
#include "catalog/routine/routine.h"
#include "catalog/types/row_type.h"
#include "catalog/types/system_column.h"
#include "commands/ddl_int.h"
#include "commands/introspect/describe.h"
#include "commands/introspect/describe_int.h"
#include "sql/ident.h"
#include "types/io.h"

typedef struct Question Question;

/* What a function of privileges.def asks about. */
typedef struct Inquiry {
    /* *found false: there is no object with that oid, and the answer is NULL. */
    Status (*answer)(Question *q, int64_t *out, bool *found);
    ObjectKind kind;
    bool counts_columns; /* privileges on columns count too */
    bool names_column;   /* an argument names one */
} Inquiry;

#define ASKS(...)             \
    .data = &(const Inquiry)  \
    {                         \
        .answer = __VA_ARGS__ \
    }

struct Question {
    Ctx *ctx;
    Scope *scope;
    const BindEnv *env;
    const Inquiry *inquiry;
    Oid role;
    const Datum *object;
    const Datum *column;
    int attnum; /* of that column */
    Str privileges;
    uint32_t valid; /* the privileges that the kind of object has */
};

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
    } else if (object_class(kind)) {
        *out = catalog_global(catalog, kind, text);
        if (*out == NULL)
            FAIL(q->ctx, E_UNDEFINED_OBJECT, "%s \"%.*s\" does not exist", object_class(kind)->noun,
                 STR_ARGS(text));
    } else if (kind == OBJECT_SCHEMA) {
        *out = (const Object *)catalog_described_schema(catalog, text);
        if (*out == NULL)
            FAIL(q->ctx, E_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist", STR_ARGS(text));
    } else {
        TRY(ident_parse_name(q->ctx, q->scope, text, &name));
        TRY(acl_check_schema_name(q->ctx, catalog, q->env->role, name.schema));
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
        /* Old tools still ask for RULE, which nobody has. */
        bool is_obsolete = q->inquiry->kind == OBJECT_TABLE && !q->inquiry->counts_columns &&
                           str_equal_nocase(word, STR("rule"));

        if (!(bit & q->valid) && !is_obsolete)
            return error_raise(q->ctx, E_INVALID_PARAMETER_VALUE,
                               "unrecognized privilege type: \"%.*s\"", STR_ARGS(word));
        if (bit & (with_option ? grantable : held))
            *out = 1;
        length += comma != NULL;
        rest = (Str){rest.ptr + length, rest.len - length};
    }
    return OK;
}

/* 42703 for a name that no column has; a number that none has gives NULL. */
static Status missing_column(Question *q, Str relation, bool *found)
{
    *found = false;
    if (!is_text(q->column))
        return OK;
    return error_raise(q->ctx, E_UNDEFINED_COLUMN,
                       "column \"%.*s\" of relation \"%.*s\" does not exist",
                       STR_ARGS(strview_str(&q->column->string)), STR_ARGS(relation));
}

/* The columns of both versions of the catalog count, and so do system columns. */
static bool has_catalog_column(const SystemView *view, const Datum *column)
{
    static const char *const system[] = {"tableoid", "xmin", "xmax", "cmin", "cmax", "ctid"};
    bool found = view->shape_18 && has_catalog_column(view->shape_18, column);

    if (!is_text(column))
        return found || (column->int16 != 0 && column->int16 >= TABLEOID_ATTNUM &&
                         column->int16 <= (int)view->columns_count);
    for (uint32_t i = 0; i < view->columns_count; i++)
        found |= str_is(datum_str(column), view->columns[i].name);
    for (uint32_t i = 0; i < ARRAY_COUNT(system); i++)
        found |= str_is(datum_str(column), system[i]);
    return found;
}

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
        q->attnum = (int)columns[i].id + 1;
        if (is_text(q->column) ? str_equal(columns[i].name, strview_str(&q->column->string))
                               : columns[i].id + 1 == (uint32_t)q->column->int16)
            return OK;
    }
    q->attnum = TABLEOID_ATTNUM;
    if (object->kind == OBJECT_TABLE &&
        (is_text(q->column) ? str_is(datum_str(q->column), "tableoid")
                            : q->column->int16 == TABLEOID_ATTNUM))
        return OK;
    return missing_column(q, object->name, found);
}

/* *found false: there is no object of that number, the answer is NULL. */
static Status has_privilege(Question *q, int64_t *out, bool *found)
{
    Status st = OK;
    const Catalog *catalog = q->env->catalog;
    ObjectKind kind = q->inquiry->kind;
    const Object *object = NULL;
    const SystemView *view = NULL;

    if (is_text(q->object)) {
        TRY(find_by_name(q, strview_str(&q->object->string), kind, &object, &view));
    } else {
        object = catalog_described_object(catalog, number(q->object));
        if (object && (object->kind == OBJECT_DATABASE) != (kind == OBJECT_DATABASE))
            object = NULL;
        view = object ? NULL : system_view_by_oid(number(q->object));
    }
    *found = object || view;
    q->valid = q->inquiry->counts_columns ? acl_all(kind) : acl_valid(kind);
    if (view && q->column && !has_catalog_column(view, q->column))
        return missing_column(q, str_from(view->name), found);
    if (view)
        return acl_is_superuser(catalog, q->role)
                   ? has_any(q, q->valid, q->valid, out)
                   : has_any(q, system_view_allows(view, catalog, q->role) ? ACL_SELECT : 0, 0,
                             out);
    if (object && q->column)
        TRY(check_column(q, object, found));
    if (!*found)
        return OK;
    uint32_t held = acl_privileges(catalog, q->role, object);
    uint32_t grantable = acl_grantable(catalog, q->role, object);
    if ((q->valid & ACL_MAINTAIN) && acl_may_maintain(catalog, q->role, object))
        held |= ACL_MAINTAIN;
    if (q->inquiry->counts_columns) {
        held |= column_acl_held(catalog, q->role, object->oid, q->attnum, false);
        grantable |= column_acl_held(catalog, q->role, object->oid, q->attnum, true);
    }
    TRY(has_any(q, held, grantable, out));
done:
    return st;
}

static Status has_role(Question *q, int64_t *out, bool *found UNUSED)
{
    Status st = OK;
    const Catalog *catalog = q->env->catalog;
    Oid of;
    Str word = q->privileges;

    TRY(find_role(q, q->object, &of));
    if (str_equal_nocase(word, STR("usage")))
        *out = acl_has_role(catalog, q->role, of);
    else if (str_equal_nocase(word, STR("member")))
        *out = acl_is_superuser(catalog, q->role) || acl_belongs_to(catalog, q->role, of);
    else if (str_equal_nocase(word, STR("set")))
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

// --- objects whose privileges cannot be changed -------------------------------------------------

typedef struct Builtin {
    Oid oid;
    const char *name;
} Builtin;

/* `list` ends with oid 0. */
static Status find_builtin(Ctx *ctx, const char *kind, const Builtin *list, const Datum *arg,
                           Oid *out)
{
    while (list->oid && !(is_text(arg) ? str_is(strview_str(&arg->string), list->name)
                                       : number(arg) == list->oid))
        list++;
    *out = list->oid;
    if (*out || !is_text(arg))
        return OK;
    return error_raise(ctx, E_UNDEFINED_OBJECT, "%s \"%.*s\" does not exist", kind,
                       STR_ARGS(strview_str(&arg->string)));
}

Status describe_find_tablespace(Ctx *ctx, const Datum *arg, Oid *out)
{
    static const Builtin list[] = {
        {TABLESPACE_DEFAULT, "pg_default"}, {TABLESPACE_GLOBAL, "pg_global"}, {0, NULL}};

    return find_builtin(ctx, "tablespace", list, arg, out);
}

bool describe_is_function(Oid oid)
{
    uint32_t count;
    const WindowInfo *windows = window_rows(&count);

    for (uint32_t i = 0; i < count; i++) {
        if (windows[i].oid == oid)
            return true;
    }
    return func_by_oid(oid) || agg_by_oid(oid) || member_find(MEMBER_FUNCTION, oid).result;
}

static Status find_by_reg_type(Question *q, Oid reg_type, Oid *out)
{
    Datum value = *q->object;
    Status st = is_text(q->object) ? type_input(q->ctx, q->scope, sql_type(reg_type),
                                                strview_str(&q->object->string), q->env->io, &value)
                                   : OK;

    *out = (Oid)value.int64;
    return st;
}

/* The object has one privilege, q->valid, which its owner has and PUBLIC may have. */
static Status has_fixed_privilege(Question *q, Oid owner, bool is_public, int64_t *out)
{
    uint32_t owned = acl_has_role(q->env->catalog, q->role, owner) ? q->valid : 0;

    return has_any(q, is_public ? q->valid : owned, owned, out);
}

static Status has_function_privilege(Question *q, int64_t *out, bool *found)
{
    const Catalog *catalog = q->env->catalog;
    Oid oid;
    Status st = find_by_reg_type(q, OID_REGPROCEDURE, &oid);

    if (st != OK)
        return st;
    const Object *routine = (const Object *)catalog_routine(catalog, oid);
    const FuncInfo *built_in = func_by_oid(oid);
    if (built_in && built_in->privilege == FOR_PUBLIC)
        routine = (const Object *)function_acl_find(catalog, q->scope, built_in);
    *found = routine || describe_is_function(oid);
    q->valid = ACL_EXECUTE;
    if (routine)
        return has_any(q, acl_privileges(catalog, q->role, routine),
                       acl_grantable(catalog, q->role, routine), out);
    return has_fixed_privilege(
        q, OID_ROLE_POSTGRES,
        built_in == NULL || acl_has_privilege(catalog, q->role, built_in->privilege), out);
}

static Status has_type_privilege(Question *q, int64_t *out, bool *found)
{
    Oid oid;
    Status st = find_by_reg_type(q, OID_REGTYPE, &oid);

    if (st != OK)
        return st;
    const TypeInfo *info = type_info(oid);
    const Object *type = catalog_type_object(q->env->catalog, oid);
    *found = type || (info && !type_is_user(oid));
    q->valid = ACL_USAGE;
    if (type && type->kind == OBJECT_TYPE)
        return has_any(q, acl_privileges(q->env->catalog, q->role, type),
                       acl_grantable(q->env->catalog, q->role, type), out);
    return has_fixed_privilege(q, type ? type->owner : OID_ROLE_POSTGRES, true, out);
}

static Status has_language_privilege(Question *q, int64_t *out, bool *found)
{
    bool is_named = type_phys(q->object->type) == PHYS_STRING;
    const LanguageInfo *info =
        is_named ? language_by_name(datum_str(q->object)) : language_by_oid((Oid)q->object->int64);

    if (info == NULL && is_named)
        return error_raise(q->ctx, E_UNDEFINED_OBJECT, "language \"%.*s\" does not exist",
                           STR_ARGS(datum_str(q->object)));
    *found = info != NULL;
    q->valid = ACL_USAGE;
    if (info == NULL)
        return has_fixed_privilege(q, OID_ROLE_POSTGRES, true, out);
    ClassObject language = language_privileges(q->env->catalog, info);
    return has_any(q, acl_privileges(q->env->catalog, q->role, &language.object),
                   acl_grantable(q->env->catalog, q->role, &language.object), out);
}

static Status has_tablespace_privilege(Question *q, int64_t *out, bool *found)
{
    Oid oid;
    Status st = describe_find_tablespace(q->ctx, q->object, &oid);

    *found = oid != 0;
    q->valid = ACL_CREATE;
    return st == OK ? has_fixed_privilege(q, OID_ROLE_POSTGRES, false, out) : st;
}

static Status describe_privilege(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    const Inquiry *inquiry = call->func->data;
    uint32_t last = call->args_count - 1;
    uint32_t at = last - (inquiry->names_column ? 2 : 1);
    int64_t answer = 1;
    bool found = true;
    BindEnv env;

    ASSERT(at <= 1);
    call->session->hooks->bind_env(session, &env);
    Question q = {.ctx = call->ctx,
                  .scope = call->scope,
                  .env = &env,
                  .inquiry = inquiry,
                  .role = env.role,
                  .object = &arg[at],
                  .column = inquiry->names_column ? &arg[at + 1] : NULL,
                  .privileges = strview_str(&arg[last].string)};
    if (at == 1)
        TRY(find_role(&q, &arg[0], &q.role));
    TRY(inquiry->answer(&q, &answer, &found));
    out->boolean = answer != 0;
    out->is_null = !found;
done:
    return st;
}

const Declaration describe_privilege_functions[] = {
#define DECLARATIONS "commands/introspect/privileges.def"
#include "catalog/declare/rows.def"
};
