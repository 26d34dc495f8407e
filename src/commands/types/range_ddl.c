// SPDX-License-Identifier: Apache-2.0
//
// CREATE TYPE … AS RANGE. It makes the range type, its multirange type, their constructors, which
// are SQL functions, and the cast between them. All of these go with the range type. One thread.
#include "catalog/types/collation.h"
#include "commands/acl/privilege.h"
#include "commands/routine/routine_ddl.h"
#include "commands/type_ddl.h"
#include "func/index/opclass.h"
#include "sql/parse/parse.h"
#include "types/range/range.h"

enum { SUBTYPE, OPCLASS, COLLATION, CANONICAL, SUBTYPE_DIFF, MULTIRANGE_NAME, OPTIONS_COUNT };

static Status read_options(Ddl *d, const AstList *options, const AstTypeName **out)
{
    static const char *const names[OPTIONS_COUNT] = {"subtype",      "subtype_opclass",
                                                     "collation",    "canonical",
                                                     "subtype_diff", "multirange_type_name"};
    Status st = OK;
    AstTypeName *parsed;
    Str text;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        int at = 0;

        while (at < OPTIONS_COUNT && !str_is(option->name, names[at]))
            at++;
        if (at == OPTIONS_COUNT)
            FAIL(d->ctx, E_SYNTAX, "type attribute \"%.*s\" not recognized",
                 STR_ARGS(option->name));
        if (out[at])
            FAIL(d->ctx, E_SYNTAX, "conflicting or redundant options");
        if (option->value && ast_is(option->value, AST_TYPE_NAME)) {
            out[at] = (const AstTypeName *)option->value;
            continue;
        }
        TRY(ast_option_string(d->ctx, d->scope, option, &text));
        TRY(sql_parse_type(d->ctx, d->scope, text, &parsed));
        out[at] = parsed;
    }
    if (out[SUBTYPE] == NULL)
        FAIL(d->ctx, E_SYNTAX, "type attribute \"subtype\" is required");
done:
    return st;
}

static Status find_bound_type(Ddl *d, const AstTypeName *ast, Oid *out)
{
    Status st = OK;
    const UserType *domain;
    SqlType type;

    TRY(sql_bind_type(d->ctx, d->scope, d->bind, ast, &type, &domain));
    const TypeInfo *info = type_info(type.oid);

    if (info->category == 'P' || info->category == 'X')
        FAIL(d->ctx, E_DATATYPE_MISMATCH, "range subtype cannot be %s", info->sql_name);
    if (domain || type.oid >= RANGE_BOUND_OID_END || info->subtype || info->is_oid_alias)
        return ddl_unsupported(d, ast->node.location,
                               "a range over a user-defined type, a range or an oid alias is",
                               NULL);
    if (opclass_of(METHOD_BTREE, OID_INVALID, type.oid) == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT,
             "data type %s has no default operator class for access method \"btree\"",
             info->sql_name);
    TRY(ddl_check_key_type(d, type));
    *out = type.oid;
done:
    return st;
}

/* Bounds compare as their type does without the catalog: in its default order, and text by bytes.
 */
static Status check_order(Ddl *d, const AstTypeName **options, Oid bound_type)
{
    Status st = OK;
    const AstTypeName *opclass = options[OPCLASS];
    const OpClass *usual = opclass_of(METHOD_BTREE, OID_INVALID, bound_type);
    Oid collation = OID_INVALID;

    if (opclass && !(usual && str_is(opclass->name.name, usual->name)))
        return ddl_unsupported(d, -1, "a range with another operator class than the default is",
                               NULL);
    if (options[COLLATION] && !type_is_collatable(bound_type))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE,
             "range collation specified but subtype does not support collation");
    if (options[COLLATION])
        TRY(sql_bind_collation(d->ctx, d->scope, d->bind, &options[COLLATION]->name, bound_type,
                               &collation));
    if (type_is_collatable(bound_type) && catalog_collation_locale(d->catalog, collation).len)
        return ddl_unsupported(d, -1, "a range in the order of an ICU collation is",
                               "Add collation = \"C\".");
    if (options[CANONICAL])
        return ddl_unsupported(d, -1, "a canonical function for a range is", NULL);
done:
    return st;
}

/* It only tunes PostgreSQL's GiST indexes, so it is checked but not kept. */
static Status check_difference(Ddl *d, const AstName *name, Oid bound_type)
{
    Oid args[] = {bound_type, bound_type};
    SupportFunction function;
    Status st = ddl_find_support(d, name, &(OidList){args, 2, 2}, &(ClassObject){0}, &function);

    if (st == OK && function.result != OID_FLOAT8)
        return error_raise(d->ctx, E_INVALID_OBJECT_DEFINITION,
                           "range subtype diff function %s must return type double precision",
                           ddl_written_name(d, name));
    return st;
}

/* In any database, or for a type that the statement is about to make. */
static bool is_taken(Ddl *d, Oid oid)
{
    Oid database = catalog_look_at(d->catalog, 0);
    bool found = catalog_by_oid(d->catalog, oid) != NULL;

    catalog_look_at(d->catalog, database);
    for (uint32_t i = 0; i < d->permitted.count; i++)
        found |= d->permitted.data[i] == oid;
    return found;
}

Status ddl_new_range_oid(Ddl *d, Oid bound_type, Oid *out)
{
    Status st = OK;
    Oid first = catalog_new_oid(d->catalog); /* concurrent statements start at different numbers */

    for (uint32_t i = 0; i < RANGE_TYPE_SERIALS; i++) {
        *out = user_range_oid(bound_type, (first + i) % RANGE_TYPE_SERIALS);
        if (is_taken(d, *out))
            continue;
        TRY(ddl_lock(d, *out, TABLE_ACCESS_EXCLUSIVE));
        if (!is_taken(d, *out)) {
            ddl_permit(d, *out);
            return OK;
        }
    }
    FAIL(d->ctx, E_PROGRAM_LIMIT_EXCEEDED, "there can be at most %u range types over type %s",
         RANGE_TYPE_SERIALS, type_info(bound_type)->sql_name);
done:
    return st;
}

/* "multi" goes before the first "range" in the name; without one, "_multirange" is appended. */
static AstName default_multirange_name(Ddl *d, const Object *range)
{
    const char *name = str_to_c(d->scope, range->name), *at = strstr(name, "range");
    const char *made =
        at ? scope_printf(d->scope, "%.*smulti%s", (int)(at - name), name, at) : NULL;

    return (AstName){
        .schema = catalog_by_oid(d->catalog, range->schema)->name,
        .name = made && strlen(made) <= NAME_BYTES_MAX
                    ? str_from(made)
                    : ddl_make_name(d, (NameParts){.name1 = range->name, .label = "multirange"})};
}

static Status put_type(Ddl *d, const AstName *name, Oid oid, UserType *out)
{
    Status st = OK;
    Oid schema;

    TRY(ddl_new_type_name(d, name, &schema));
    *out = (UserType){.object = ddl_new_object(d, OBJECT_TYPE, schema, name->name),
                      .base = sql_type(type_info(oid)->subtype)};
    out->object.oid = oid;
    TRY(catalog_put(d->ctx, d->catalog, &out->object));
done:
    return st;
}

static Status run_definitions(Ddl *d, const char *sql)
{
    Status st = OK;
    AstList parsed;

    TRY(sql_parse(d->ctx, d->scope, str_from(sql), &parsed));
    for (uint32_t i = 0; i < parsed.count; i++) {
        const AstNode *body = ((const AstStatement *)parsed.items[i])->body;

        TRY(ast_is(body, AST_CREATE_CAST) ? ddl_create_cast(d, (const AstCreateCast *)body)
                                          : ddl_create_routine(d, (const AstCreateRoutine *)body));
    }
done:
    return st;
}

static Status make_constructors(Ddl *d, const UserType *range, const UserType *multirange)
{
    const char *r = ddl_qualified_name(d, &range->object).ptr;
    const char *m = ddl_qualified_name(d, &multirange->object).ptr;
    const char *bound = ddl_type_name(d, range->base);
    const char *traits = "LANGUAGE sql IMMUTABLE PARALLEL SAFE";
    StrBuf *sql = scope_new(d->scope, StrBuf);

    strbuf_init_in(sql, d->scope);
    for (int flags = 0; flags < 2; flags++)
        strbuf_printf(sql,
                      "CREATE FUNCTION %s(%s, %s%s) RETURNS %s %s "
                      "RETURN pg_catalog.dbaspot_range(NULL::%s, $1, $2, %s);",
                      r, bound, bound, flags ? ", pg_catalog.text" : "", r, traits, r,
                      flags ? "$3" : "'[)'");
    strbuf_printf(sql, "CREATE FUNCTION %s() RETURNS %s %s STRICT RETURN '{}'::%s;", m, m, traits,
                  m);
    strbuf_printf(sql,
                  "CREATE FUNCTION %s(%s) RETURNS %s %s STRICT RETURN pg_catalog.multirange($1);",
                  m, r, m, traits);
    strbuf_printf(sql,
                  "CREATE FUNCTION %s(VARIADIC %s[]) RETURNS %s %s STRICT "
                  "RETURN pg_catalog.dbaspot_multirange(NULL::%s, $1);",
                  m, r, m, traits, m);
    strbuf_printf(sql, "CREATE CAST (%s AS %s) WITH FUNCTION %s(%s)", r, m, m, r);
    return run_definitions(d, strbuf_c(sql));
}

/* Makes the new objects of a kind that use the type go with it, without CASCADE. */
static Status bind_to_type(Ddl *d, ObjectKind kind, Str name, Oid range)
{
    Status st = OK;
    ClassObjects named = catalog_named(d->catalog, d->scope, kind, name);

    for (uint32_t i = 0; i < named.count; i++) {
        ClassObject *copy = class_copy(d->scope, &named.data[i]->object);
        Dependency *edges = scope_new_array(d->scope, Dependency, copy->depends_count + 1);
        bool uses = false;

        for (uint32_t k = 0; k < copy->depends_count; k++) {
            edges[k] = (Dependency){.oid = copy->depends[k].oid, .automatic = true};
            uses |= edges[k].oid == range || edges[k].oid == range + RANGE_MULTIRANGE_DELTA;
        }
        copy->depends = edges;
        if (uses)
            TRY(catalog_put(d->ctx, d->catalog, &copy->object));
    }
done:
    return st;
}

Status ddl_create_range(Ddl *d, const AstCreateRange *ast)
{
    Status st = OK;
    const AstTypeName *options[OPTIONS_COUNT] = {0};
    Oid bound_type = OID_INVALID, oid;
    UserType range, multirange;

    TRY(read_options(d, &ast->options, options));
    TRY(find_bound_type(d, options[SUBTYPE], &bound_type));
    TRY(check_order(d, options, bound_type));
    if (options[SUBTYPE_DIFF])
        TRY(check_difference(d, &options[SUBTYPE_DIFF]->name, bound_type));
    TRY(ddl_new_range_oid(d, bound_type, &oid));
    TRY(put_type(d, &ast->name, oid, &range));
    AstName name = options[MULTIRANGE_NAME] ? options[MULTIRANGE_NAME]->name
                                            : default_multirange_name(d, &range.object);

    TRY(put_type(d, &name, oid + RANGE_MULTIRANGE_DELTA, &multirange));
    TRY(make_constructors(d, &range, &multirange));
    TRY(bind_to_type(d, OBJECT_ROUTINE, range.object.name, oid));
    TRY(bind_to_type(d, OBJECT_ROUTINE, multirange.object.name, oid));
    TRY(bind_to_type(d, OBJECT_CAST, cast_object_name(d->scope, oid, multirange.object.oid), oid));
done:
    return st;
}
