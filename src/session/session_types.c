// SPDX-License-Identifier: Apache-2.0
//
// Labels and names of users' types, asked by the forms of values: a value of an enum is a number,
// its label is the catalog's. Called as session_hooks.c is.
#include "session/session_types.h"
#include "catalog/external/members.h"
#include "catalog/types/row_type.h"
#include "catalog/types/text_search.h"
#include "session/session_int.h"
#include "sql/deparse.h"
#include "sql/ident.h"
#include "types/public_oid.h"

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

bool session_row_field(void *session, Oid type, uint32_t at, RowField *out)
{
    return catalog_row_field(((Session *)session)->catalog, type, at, out);
}

/* pg_type names the array type of an enum by prefixing an underscore. */
static bool find_array_by_name(Scope *scope, BindEnv *env, AstTypeName name, SqlType *out)
{
    Str *label = &name.name.name;
    const UserType *domain;
    Ctx ctx;

    if (label->len < 2 || label->ptr[0] != '_')
        return false;
    *label = str_make(label->ptr + 1, label->len - 1);
    ctx_init(&ctx);
    bool found = sql_bind_type(&ctx, scope, env, &name, out, &domain) == OK && !domain &&
                 type_info(out->oid)->array;
    ctx_free(&ctx);
    if (found)
        *out = sql_type(type_info(out->oid)->array);
    return found;
}

Status session_type_input(Session *session, Ctx *ctx, Str text, int64_t *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "type name");
    const UserType *domain = NULL;
    AstTypeName *name;
    SqlType type;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    TRY(sql_parse_type(ctx, scope, text, &name));
    TRY(session_check_schema(session, ctx, &name->name));
    st = sql_bind_type(ctx, scope, &env, name, &type, &domain);
    if (st == E_UNDEFINED_OBJECT && find_array_by_name(scope, &env, *name, &type)) {
        error_clear(ctx);
        st = OK;
    }
    TRY(st);
    *out = domain ? domain->object.oid : type_public_oid(type.oid);
done:
    scope_close(scope);
    return st;
}

// --- text search --------------------------------------------------------------------------------

static ObjectKind search_kind(Oid type)
{
    return type == OID_REGCONFIG ? OBJECT_SEARCH_CONFIG : OBJECT_DICTIONARY;
}

static const ClassObject *find_search_object(Session *session, Scope *scope, Oid type,
                                             const AstName *name)
{
    ClassObject like = {.object = {.kind = search_kind(type), .name = name->name}};
    const ClassObject *found = NULL;
    BindEnv env;

    if (name->schema.len) {
        const Schema *schema = catalog_schema(session->catalog, name->schema);
        like.object.schema = schema ? schema->object.oid : OID_INVALID;
        return catalog_same_identity(session->catalog, scope, &like);
    }
    session_bind_env(session, &env, NULL, 0);
    for (uint32_t i = 0; found == NULL && i < env.search_path_count; i++) {
        like.object.schema = env.search_path[i];
        found = catalog_same_identity(session->catalog, scope, &like);
    }
    return found;
}

Status session_search_input(Session *session, Ctx *ctx, Oid type, Str text, int64_t *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "reg input");
    const ClassObject *found = NULL;
    AstName name;

    TRY(ident_parse_name(ctx, scope, text, &name));
    if (session->catalog)
        found = find_search_object(session, scope, type, &name);
    if (found == NULL)
        FAIL(ctx, E_UNDEFINED_OBJECT, "%s \"%.*s\" does not exist",
             object_class(search_kind(type))->noun, (int)text.len, text.ptr);
    TRY(session_check_schema(session, ctx, &name));
    *out = found->object.oid;
done:
    scope_close(scope);
    return st;
}

/* The name alone is enough if reading it gives the object back. */
bool session_search_output(Session *session, Oid type, Oid oid, StrBuf *out)
{
    const Object *object = session->catalog ? catalog_by_oid(session->catalog, oid) : NULL;
    Member member = member_find(MEMBER_DICTIONARY, oid);
    StrBuf name = {0};
    BindEnv env;
    Datum found;
    Ctx ctx;

    if (session->catalog && member.name && type == OID_REGDICTIONARY) {
        session_bind_env(session, &env, NULL, 0);
        sql_append_extension_schema(out, &env, member.extension);
        strbuf_append_c(out, member.name);
        return true;
    }
    if (object == NULL || object->kind != search_kind(type))
        return false;
    Scope *scope = scope_open(NULL, "reg output");
    ctx_init(&ctx);
    sql_quote_identifier(&name, object->name);
    bool is_visible =
        type_input(&ctx, scope, sql_type(type), strbuf_str(&name), &session->io, &found) == OK &&
        found.int64 == oid;
    sql_quote_name(
        out,
        &(AstName){.schema = is_visible ? (Str){0}
                                        : catalog_by_oid(session->catalog, object->schema)->name,
                   .name = object->name});
    error_clear(&ctx);
    strbuf_free(&name);
    scope_close(scope);
    return true;
}

const TsDefinition *session_search_definition(void *session, Oid oid)
{
    const Catalog *catalog = ((Session *)session)->catalog;

    return catalog ? catalog_search_definition(catalog, oid) : NULL;
}
