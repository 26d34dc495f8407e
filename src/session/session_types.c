// SPDX-License-Identifier: Apache-2.0
//
// Labels and names of users' types, asked by the forms of values: a value of an enum is a number,
// its label is the catalog's. Called as session_hooks.c is.
#include "session/session_types.h"
#include "session/session_int.h"

static const UserType *find_enum(Session *session, Oid type)
{
    return session->catalog ? (const UserType *)catalog_by_oid(session->catalog, type) : NULL;
}

Status session_enum_input(Session *session, Ctx *ctx, Oid type, Str label, int64_t *out)
{
    const UserType *found = find_enum(session, type);

    for (uint32_t i = 0; found && i < found->labels_count; i++) {
        if (!str_equal(found->labels[i].name, label))
            continue;
        *out = found->labels[i].value;
        return OK;
    }
    Str name = found ? found->object.name : STR("?");
    return error_raise(ctx, E_INVALID_TEXT, "invalid input value for enum %.*s: \"%.*s\"",
                       (int)name.len, name.ptr, (int)label.len, label.ptr);
}

bool session_enum_output(Session *session, Oid type, int64_t value, StrBuf *out)
{
    const UserType *found = find_enum(session, type);

    for (uint32_t i = 0; found && i < found->labels_count; i++) {
        if (found->labels[i].value == value) {
            strbuf_append_str(out, found->labels[i].name);
            return true;
        }
    }
    return false;
}

Status session_type_input(Session *session, Ctx *ctx, Str text, int64_t *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "type name");
    const UserType *domain;
    AstTypeName *name;
    SqlType type;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    TRY(sql_parse_type(ctx, scope, text, &name));
    TRY(sql_bind_type(ctx, scope, &env, name, &type, &domain));
    *out = domain ? domain->object.oid : type.oid;
done:
    scope_close(scope);
    return st;
}
