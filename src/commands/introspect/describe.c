// SPDX-License-Identifier: Apache-2.0
//
// Texts about catalog objects; see describe.h. text.def names the function for each SQL function.
// Stored texts are shown with the names that hold now: sequences by name instead of oid, relations
// of a view under their old names as aliases. Any thread that may read the catalog handle.
#include "commands/introspect/describe.h"

#include "catalog/acl.h"
#include "catalog/constraint/not_null.h"
#include "catalog/external/external.h"
#include "catalog/external/foreign_check.h"
#include "catalog/external/members.h"
#include "catalog/large/large_object.h"
#include "catalog/routine/builtin.h"
#include "catalog/routine/language.h"
#include "catalog/types/collation.h"
#include "catalog/types/index_method.h"
#include "catalog/types/row_type.h"
#include "catalog/types/standard_domains.h"
#include "catalog/types/text_search.h"
#include "commands/analyze/statistics_ddl.h"
#include "commands/ddl_int.h"
#include "commands/introspect/constraint_text.h"
#include "commands/introspect/describe_int.h"
#include "commands/partition/partition_ddl.h"
#include "commands/routine/definition.h"
#include "commands/rule/rule_ddl.h"
#include "commands/security/security_ddl.h"
#include "commands/stored/stored.h"
#include "exec/referential/foreign_key_sql.h"
#include "func/datum_kernel.h"
#include "func/extension/extension.h"
#include "sql/deparse.h"
#include "sql/ident.h"
#include "sql/parse/parse.h"
#include "sql/stored/show.h"
#include "sql/stored/stored.h"
#include "types/array.h"

#include <ctype.h>

static int64_t arg_number(const Describe *call, uint32_t at)
{
    const Datum *arg = &call->args[at];

    switch (type_phys(arg->type)) {
    case PHYS_BOOL: return arg->boolean;
    case PHYS_INT16: return arg->int16;
    case PHYS_INT32: return arg->int32;
    default: return arg->int64;
    }
}

static bool arg_is_text(const Describe *call, uint32_t at)
{
    return at < call->args_count && type_phys(call->args[at].type) == PHYS_STRING;
}

static Str arg_text(const Describe *call, uint32_t at)
{
    return strview_str(&call->args[at].string);
}

/* Pretty-printing asked for: the last boolean argument. */
bool describe_is_pretty(const Describe *call)
{
    const Datum *last = call->args_count > 1 ? &call->args[call->args_count - 1] : NULL;

    return last && last->type.oid == OID_BOOL && last->boolean;
}

static const Object *find_relation(const BindEnv *env, const AstName *name)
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

/* By oid, or by name: then it must be there. */
static Status find_named(Describe *call, uint32_t at, const Object **out)
{
    Status st = OK;
    AstName name;

    if (!arg_is_text(call, at)) {
        *out = catalog_by_oid(call->catalog, (Oid)arg_number(call, at));
        return OK;
    }
    TRY(ident_parse_name(call->ctx, call->scope, arg_text(call, at), &name));
    TRY(acl_check_schema_name(call->ctx, call->catalog, call->env->role, name.schema));
    *out = find_relation(call->env, &name);
    if (*out == NULL)
        FAIL(call->ctx, E_UNDEFINED_TABLE, "relation \"%.*s\" does not exist",
             STR_ARGS(arg_text(call, at)));
done:
    return st;
}

void describe_append_qualified(Describe *call, const Object *object)
{
    const Object *schema = catalog_by_oid(call->catalog, object->schema);

    sql_quote_name(&call->out,
                   &(AstName){.schema = schema ? schema->name : (Str){0}, .name = object->name});
}

// --- indexes and constraints --------------------------------------------------------------------

void describe_append_expr(Describe *call, Str sql)
{
    strbuf_append_str(&call->out, ddl_show_stored(call->env, call->scope, call->table, sql,
                                                  describe_is_pretty(call)));
}

static Status describe_index(Describe *call)
{
    const Object *object = catalog_by_oid(call->catalog, (Oid)arg_number(call, 0));
    int64_t only = call->args_count > 1 ? arg_number(call, 1) : 0;

    if (object == NULL || object->kind != OBJECT_INDEX)
        return OK;
    const Index *index = (const Index *)object;
    const Table *table = (const Table *)catalog_by_oid(call->catalog, index->table);
    call->table = table;
    call->found = true;
    if (only <= 0)
        index_text_append(call, table, index);
    else if (only <= index->columns_count)
        index_text_append_column(call, table, &index->columns[only - 1], NULL);
    else if (only <= index->columns_count + index->included_count)
        sql_quote_identifier(
            &call->out,
            table
                ->columns[ddl_column_by_id(table, index->included[only - 1 - index->columns_count])]
                .name);
    return OK;
}

#define NEAR_OIDS 16

/* What an oid in pg_constraint means. */
typedef struct ConstraintSearch {
    Oid oid;
    const Table *table;
    const Index *index;
    const CheckConstraint *check;
    const UserType *domain;
    const ForeignKey *key;
    Scope *scope; /* only for find_foreign_check */
} ConstraintSearch;

static bool find_constraint(void *arg, const Object *object)
{
    ConstraintSearch *search = arg;
    const Table *table = (const Table *)object;

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->constraint && table->indexes[i]->constraint_oid == search->oid)
            search->index = table->indexes[i];
    }
    for (uint32_t i = 0; i < table->checks_count; i++) {
        if (table->checks[i].oid == search->oid)
            search->check = &table->checks[i];
    }
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        if (table->foreign_keys[i].oid == search->oid)
            search->key = &table->foreign_keys[i];
    }
    search->table = table;
    return search->index == NULL && search->check == NULL && search->key == NULL;
}

/* A domain's condition has VALUE in capitals. */
static void append_domain_check(Describe *call, const UserType *domain, Str sql)
{
    size_t start = call->out.len;
    bool in_word = false;
    Column value = {.name = STR("value"), .type = domain->base, .domain = domain->base_domain};

    call->table = &(Table){.columns = &value, .columns_count = 1};
    describe_append_expr(call, sql);
    call->table = NULL;
    char *copy = scope_strndup(call->scope, call->out.ptr + start, call->out.len - start),
         quote = 0;
    call->out.len = start;
    for (char *p = copy; *p; p++) {
        if (*p == '\'' || *p == '"')
            quote = quote == *p ? 0 : quote ? quote : *p;
        if (!quote && !in_word && strncmp(p, "value", 5) == 0 && !isalnum(p[5]) && p[5] != '_')
            memcpy(p, "VALUE", 5);
        in_word = isalnum((unsigned char)*p) || *p == '_';
    }
    strbuf_append_c(&call->out, copy);
}

static bool find_domain_check(void *arg, const Object *object)
{
    ConstraintSearch *search = arg;
    const UserType *type = (const UserType *)object;

    for (uint32_t i = 0; i < type->checks_count; i++) {
        if (type->checks[i].oid == search->oid)
            search->check = &type->checks[i];
    }
    search->domain = type;
    return search->check == NULL;
}

/* A constraint has no place of its own in the catalog. Most were made with their table or index,
   whose oid is a little lower then; only for the others all tables are looked through. */
static void search_constraint(const Catalog *catalog, ConstraintSearch *search)
{
    for (Oid near = 1; near <= NEAR_OIDS && near < search->oid; near++) {
        const Object *object = catalog_by_oid(catalog, search->oid - near);
        if (object && object->kind == OBJECT_INDEX)
            object = catalog_by_oid(catalog, ((const Index *)object)->table);
        if (object && object->kind == OBJECT_TABLE && !find_constraint(search, object))
            return;
    }
    catalog_each(catalog, OBJECT_TABLE, find_constraint, search);
}

static bool find_foreign_check(void *arg, const Object *object)
{
    ConstraintSearch *search = arg;

    return !is_foreign_table(object) ||
           find_constraint(search, &foreign_as_table(search->scope, (const View *)object)->object);
}

static Status describe_constraint(Describe *call)
{
    ConstraintSearch search = {.oid = (Oid)arg_number(call, 0), .scope = call->scope};
    const Column *not_null =
        catalog_is_postgres_18(call->catalog) ? not_null_by_oid(call->catalog, search.oid) : NULL;

    if (not_null) {
        constraint_append_not_null(&call->out, not_null);
        call->found = true;
        return OK;
    }
    search_constraint(call->catalog, &search);
    if (search.index == NULL && search.check == NULL && search.key == NULL)
        catalog_each(call->catalog, OBJECT_VIEW, find_foreign_check, &search);
    call->table = search.table;
    bool of_domain = search.index == NULL && search.check == NULL && search.key == NULL;
    for (uint32_t i = 0; of_domain && !search.check && standard_domain_at(i); i++)
        find_domain_check(&search, &standard_domain_at(i)->object);
    if (of_domain && !search.check)
        catalog_each(call->catalog, OBJECT_TYPE, find_domain_check, &search);
    if (search.check && search.check->not_null_attnum) {
        constraint_append_not_null(
            &call->out, foreign_key_column(search.table, search.check->not_null_attnum - 1));
    } else if (search.check) {
        strbuf_append_c(&call->out, "CHECK (");
        if (of_domain)
            append_domain_check(call, search.domain, search.check->expr_sql);
        else
            describe_append_expr(call, search.check->expr_sql);
        strbuf_printf(&call->out, ")%s%s", search.check->no_inherit ? " NO INHERIT" : "",
                      constraint_state(search.check->not_enforced, search.check->not_valid));
    } else if (search.index) {
        index_text_append_constraint(call, search.table, search.index);
    } else if (search.key) {
        constraint_append_foreign_key(&call->out, call->env, search.table, search.key);
    }
    call->found = search.check || search.index || search.key;
    if (!call->found && catalog_is_postgres_18(call->catalog) &&
        domain_by_not_null(call->catalog, search.oid)) {
        strbuf_append_c(&call->out, "NOT NULL");
        call->found = true;
    }
    return OK;
}

// --- views --------------------------------------------------------------------------------------

static Status describe_view(Describe *call)
{
    Status st = OK;
    const Object *object;
    Str query;

    TRY(find_named(call, 0, &object));
    if (object == NULL)
        call->found = describe_system_view((Oid)arg_number(call, 0), &call->out);
    if (object && object->kind == OBJECT_TABLE && ((const Table *)object)->definition)
        object = &((const Table *)object)->definition->object;
    if (object == NULL || object->kind != OBJECT_VIEW)
        return OK;
    const BindEnv *env = ddl_display_env(call->scope, call->env);
    TRY(ddl_display_view(call->ctx, call->scope, env, (const View *)object, &query));
    bool wraps = call->args_count > 1 && call->args[1].type.oid == OID_INT4; /* implies pretty */

    strbuf_append_str(&call->out,
                      show_query(call->scope, env, query, wraps || describe_is_pretty(call)));
    strbuf_append_char(&call->out, ';');
    call->found = true;
done:
    return st;
}

// --- the rest -----------------------------------------------------------------------------------

static Status describe_expr(Describe *call)
{
    const Object *relation = catalog_by_oid(call->catalog, (Oid)arg_number(call, 1));

    call->table = relation && relation->kind == OBJECT_TABLE ? (const Table *)relation : NULL;
    if (relation && is_foreign_table(relation))
        call->table = foreign_as_table(call->scope, (const View *)relation);
    Str policy;
    if (ddl_display_policy(call->scope, call->env, arg_text(call, 0), describe_is_pretty(call),
                           &policy))
        strbuf_append_str(&call->out, policy);
    else
        describe_append_expr(call, arg_text(call, 0));
    call->found = true;
    return OK;
}

typedef struct OwnedSearch {
    Oid table;
    uint32_t column;
    const Object *found;
} OwnedSearch;

static bool find_owned(void *arg, const Object *object)
{
    OwnedSearch *search = arg;
    const Sequence *sequence = (const Sequence *)object;

    if (sequence->owned_by_table == search->table && sequence->owned_by_column == search->column)
        search->found = object;
    return search->found == NULL;
}

static Status describe_serial(Describe *call)
{
    Status st = OK;
    const Object *object;
    Str name = arg_text(call, 1);

    TRY(find_named(call, 0, &object));
    const View *view = object->kind == OBJECT_VIEW ? (const View *)object : NULL;
    if (view && ddl_column_at(view->columns, view->columns_count, name) != UINT32_MAX)
        return OK;
    const Table *table = (const Table *)object;
    uint32_t at = object->kind == OBJECT_TABLE
                      ? ddl_column_at(table->columns, table->columns_count, name)
                      : UINT32_MAX;
    if (at == UINT32_MAX)
        FAIL(call->ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" of relation \"%.*s\" does not exist",
             STR_ARGS(name), STR_ARGS(object->name));
    OwnedSearch search = {.table = object->oid, .column = table->columns[at].id};
    catalog_each(call->catalog, OBJECT_SEQUENCE, find_owned, &search);
    call->found = search.found != NULL;
    if (search.found)
        describe_append_qualified(call, search.found);
done:
    return st;
}

static Status describe_user(Describe *call)
{
    Oid oid = (Oid)arg_number(call, 0);
    const Object *object = catalog_by_oid(call->catalog, oid);

    call->found = true;
    if (object && object->kind == OBJECT_ROLE)
        strbuf_append_str(&call->out, object->name);
    else
        strbuf_printf(&call->out, "unknown (OID=%u)", oid);
    return OK;
}

static void give_comment(Describe *call, Str comment)
{
    call->found = comment.len > 0;
    strbuf_append_str(&call->out, comment);
}

/* Oids are unique only within a catalog, which the optional second argument names. */
static bool asks_about(const Describe *call, const char *catalog)
{
    return call->args_count < 2 || str_is(arg_text(call, 1), catalog);
}

static Status describe_built_in(Describe *call, Oid oid)
{
    const FuncInfo *func = func_by_oid(oid);
    const SystemView *view = system_view_by_oid(oid);

    if (func && asks_about(call, "pg_proc"))
        give_comment(call, str_from(func->help));
    else if (view && asks_about(call, "pg_class"))
        give_comment(call, str_from(view->help));
    else
        give_comment(call, str_from(text_search_comment(call->scope, oid)));
    return OK;
}

static Status describe_large_object(Describe *call, Oid oid)
{
    Str comment;
    Status st = large_comment(call->ctx, call->scope, call->catalog, oid, &comment);

    give_comment(call, comment);
    return st;
}

static Status describe_object(Describe *call)
{
    Oid oid = (Oid)arg_number(call, 0);
    const Object *object = catalog_by_oid(call->catalog, oid);
    ConstraintSearch search = {.oid = oid};

    if (call->args_count > 1 && asks_about(call, "pg_largeobject"))
        return describe_large_object(call, oid);
    if (object) {
        give_comment(call, object->comment);
        return OK;
    }
    if (oid < OID_USER_MIN)
        return describe_built_in(call, oid);
    search_constraint(call->catalog, &search);
    if (!search.check && !search.key && !search.index) {
        const Column *not_null = not_null_by_oid(call->catalog, oid);
        const UserType *domain = domain_by_not_null(call->catalog, oid);

        if (not_null)
            give_comment(call, not_null->not_null_comment);
        if (domain)
            give_comment(call, domain_not_null_comment(domain));
        catalog_each(call->catalog, OBJECT_TYPE, find_domain_check, &search);
    }
    if (search.check)
        give_comment(call, search.check->comment);
    if (search.key)
        give_comment(call, search.key->comment);
    else if (search.index)
        give_comment(call, search.index->constraint_comment);
    return OK;
}

static Status describe_column(Describe *call)
{
    const Object *object = catalog_by_oid(call->catalog, (Oid)arg_number(call, 0));
    uint32_t id = (uint32_t)(arg_number(call, 1) - 1);
    const Column *columns = NULL;
    uint32_t count = 0;

    if (object == NULL) {
        RowType row = catalog_row_type(call->catalog, type_of_relation((Oid)arg_number(call, 0)));
        if (id < row.count)
            give_comment(call, row.columns[id].comment);
    }
    if (object && object->kind == OBJECT_TABLE) {
        columns = ((const Table *)object)->columns;
        count = ((const Table *)object)->columns_count;
    } else if (object && object->kind == OBJECT_VIEW) {
        columns = ((const View *)object)->columns;
        count = ((const View *)object)->columns_count;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (columns[i].id == id)
            give_comment(call, columns[i].comment);
    }
    return OK;
}

static void describe_member(Describe *call, MemberClass class, Oid oid)
{
    Member member = member_find(class, oid);
    const TypeIoContext *io = call->env->io;

    if (class == MEMBER_TYPE || class == MEMBER_FUNCTION || class == MEMBER_OPERATOR) {
        strbuf_append_c(&call->out, class == MEMBER_TYPE       ? "type "
                                    : class == MEMBER_FUNCTION ? "function "
                                                               : "operator ");
        call->found = io->reg_output(io->reg_arg,
                                     class == MEMBER_TYPE       ? OID_REGTYPE
                                     : class == MEMBER_FUNCTION ? OID_REGPROCEDURE
                                                                : OID_REGOPERATOR,
                                     oid, &call->out);
    } else if (member.name) {
        call->found = true;
        strbuf_append_c(&call->out, class == MEMBER_OPCLASS    ? "operator class "
                                    : class == MEMBER_OPFAMILY ? "operator family "
                                    : class == MEMBER_TEMPLATE ? "text search template "
                                                               : "text search dictionary ");
        sql_append_extension_schema(&call->out, call->env, member.extension);
        strbuf_append_c(&call->out, member.name);
        if (member.method)
            strbuf_printf(&call->out, " for access method %s", member.method);
    }
}

static void describe_constraint_object(Describe *call, Ddl *d, Oid oid)
{
    ConstraintSearch search = {.oid = oid};

    catalog_each(call->catalog, OBJECT_TABLE, find_constraint, &search);
    call->found = search.check || search.key || search.index;
    if (!call->found) {
        catalog_each(call->catalog, OBJECT_TYPE, find_domain_check, &search);
        const UserType *domain = domain_by_not_null(call->catalog, oid);
        Str name = domain ? domain_not_null_name(call->scope, domain) : STR("");

        name = search.check ? search.check->name : name;
        call->found = name.len > 0;
        strbuf_printf(&call->out, "constraint %.*s", STR_ARGS(name));
        return;
    }
    Str name = search.check ? search.check->name
               : search.key ? search.key->name
                            : search.index->object.name;
    strbuf_printf(&call->out, "constraint %.*s on %s", STR_ARGS(name),
                  ddl_describe(d, &search.table->object));
}

static Status describe_any(Describe *call)
{
    enum { PG_ATTRDEF = 2604, PG_LANGUAGE = 2612, PG_REWRITE = 2618 };
    bool is_default = arg_number(call, 0) == PG_ATTRDEF;
    Oid given = (Oid)arg_number(call, 1);
    Oid oid = is_default ? given >> DEFAULT_OID_COLUMN_BITS : given;
    int64_t attnum =
        is_default ? given - (oid << DEFAULT_OID_COLUMN_BITS) + 1 : arg_number(call, 2);
    const Object *object = catalog_by_oid(call->catalog, oid);
    const Object *composite = /* its row in pg_class has an oid of its own */
        !object && oid >= OID_USER_MIN ? catalog_type_object(call->catalog, type_of_relation(oid))
                                       : NULL;
    BindEnv env = *call->env;
    Ddl d = {.scope = call->scope, .bind = &env, .catalog = (Catalog *)call->catalog};

    object = object ? object : composite;
    if (object) {
        RowType row = catalog_row_type(call->catalog, catalog_object_type(object));
        call->found = true;
        bool of_view = arg_number(call, 0) == PG_REWRITE && object->kind != OBJECT_REWRITE_RULE;
        strbuf_append_c(&call->out, is_default ? "default value for " : "");
        strbuf_append_c(&call->out, of_view ? "rule _RETURN on " : "");
        for (uint32_t i = 0; i < row.count; i++) {
            if (row.columns[i].id + 1 == attnum)
                strbuf_printf(&call->out, "column %s of ", row.columns[i].name.ptr);
        }
        strbuf_printf(&call->out, "%s%s", composite ? "composite " : "", ddl_describe(&d, object));
    } else if (arg_number(call, 0) == PG_LANGUAGE && language_by_oid(oid)) {
        call->found = true;
        strbuf_printf(&call->out, "language %s", language_by_oid(oid)->name);
    } else if (arg_number(call, 1) != OID_INVALID) {
        describe_member(call, (MemberClass)arg_number(call, 0), (Oid)arg_number(call, 1));
        if (!call->found && call->out.len == 0)
            describe_constraint_object(call, &d, (Oid)arg_number(call, 1));
    }
    return OK;
}

// --- functions ----------------------------------------------------------------------------------

static void append_arguments(Describe *call, bool with_defaults)
{
    FuncInfo func = builtin_function_info((Oid)arg_number(call, 0));
    uint32_t count = 0;
    const RoutineParam *params =
        func.name ? builtin_function_params(call->scope, &func, &count) : NULL;

    call->found = func.name != NULL;
    for (const RoutineParam *p = params; count > 0; p++, count--) {
        strbuf_printf(&call->out, "%s%s", p > params ? ", " : "",
                      p->mode == PARAM_OUT        ? "OUT "
                      : p->mode == PARAM_VARIADIC ? "VARIADIC "
                                                  : "");
        if (p->name.len) {
            sql_quote_identifier(&call->out, p->name);
            strbuf_append_char(&call->out, ' ');
        }
        strbuf_append_c(&call->out, sql_type_format(call->env, call->scope, sql_type(p->type)));
        if (with_defaults && p->default_sql.len)
            strbuf_printf(&call->out, " DEFAULT %s", p->default_sql.ptr);
    }
}

static Status describe_arguments(Describe *call)
{
    append_arguments(call, true);
    return OK;
}

static Status describe_identity_arguments(Describe *call)
{
    append_arguments(call, false);
    return OK;
}

static Status describe_result(Describe *call)
{
    FuncInfo func = builtin_function_info((Oid)arg_number(call, 0));

    call->found = func.name != NULL;
    if (call->found)
        strbuf_printf(&call->out, "%s%s", func.set ? "SETOF " : "",
                      type_format(call->scope, sql_type(func.result)));
    return OK;
}

static bool path_names(Describe *call, const char *schema)
{
    Str name;

    for (Str rest = call->env->session->search_path; ident_next(call->scope, &rest, &name);) {
        if (str_is(name, schema))
            return true;
    }
    return false;
}

/* current_schemas(include_implicit), as a packed array. */
static Status describe_search_path(Describe *call)
{
    Status st = OK;
    const BindEnv *env = call->env;
    Datum *names = scope_new_array(call->scope, Datum, env->search_path_count + 1);
    uint32_t count = 0;
    StrView array;

    for (uint32_t i = 0; i < env->search_path_count; i++) {
        Oid oid = env->search_path[i];
        const Object *schema = catalog_by_oid(call->catalog, oid);
        bool implicit = (oid == OID_SCHEMA_PG_CATALOG && !path_names(call, "pg_catalog")) ||
                        (oid == env->session->temp_schema && !path_names(call, "pg_temp"));
        if (schema && (!implicit || call->args[0].boolean))
            names[count++] = (Datum){.type = sql_type(OID_NAME),
                                     .string = strview_make(schema->name.ptr, schema->name.len)};
    }
    TRY(array_make_1d(call->ctx, call->scope, sql_type(OID_NAME), names, count, &array));
    strbuf_append_str(&call->out, strview_str(&array));
    call->found = true;
done:
    return st;
}

/* A view's rule has the view's oid. */
static Status describe_rule(Describe *call)
{
    const Object *object = catalog_by_oid(call->catalog, (Oid)call->args[0].int64);

    if (object == NULL)
        return OK;
    ddl_append_rule(&call->out, call->env, object, describe_is_pretty(call));
    call->found = object->kind == OBJECT_REWRITE_RULE;
    return call->found ? OK : describe_view(call);
}

/* A built-in function, as pg_proc lists it. */
static Status describe_function(Describe *call)
{
    static const char *const volatilities[] = {
        [IMMUTABLE] = " IMMUTABLE", [STABLE] = " STABLE", [VOLATILE] = ""};
    static const char *const parallel[] = {" PARALLEL SAFE", " PARALLEL RESTRICTED", ""};
    Status st = OK;
    Oid oid = (Oid)call->args[0].int64;
    const FuncInfo *func = func_by_oid(oid);
    StrBuf *out = &call->out;

    if (func == NULL && agg_by_oid(oid))
        FAIL(call->ctx, E_WRONG_OBJECT_TYPE, "\"%s\" is an aggregate function",
             agg_by_oid(oid)->name);
    const Object *extension =
        func && func->extension ? catalog_extension(call->catalog, func->extension) : NULL;
    if (func == NULL || (func->extension && extension == NULL))
        return OK;
    const Object *schema = extension ? catalog_by_oid(call->catalog, extension->schema) : NULL;
    strbuf_append_c(out, "CREATE OR REPLACE FUNCTION ");
    sql_quote_identifier(out, schema ? schema->name : STR("pg_catalog"));
    strbuf_append_char(out, '.');
    sql_quote_identifier(out, str_from(func->name));
    strbuf_append_char(out, '(');
    TRY(describe_arguments(call));
    strbuf_append_c(out, ")\n RETURNS ");
    TRY(describe_result(call));
    strbuf_printf(out, "\n LANGUAGE %s\n", extension ? "c" : "internal");
    size_t start = out->len;
    strbuf_printf(out, "%s%s%s", volatilities[func->volatility], parallel[func->parallel],
                  func->strict ? " STRICT" : "");
    strbuf_append_c(out, out->len > start ? "\nAS " : "AS ");
    if (extension)
        strbuf_printf(out, "'%s', ", extension_library(call->scope, func->extension));
    strbuf_printf(out, "$function$%s$function$\n", func->name);
done:
    return st;
}

/* The built-in tablespaces, the only ones, have an empty location. */
static Status describe_tablespace(Describe *call)
{
    call->found = true;
    return OK;
}

/* About kinds of objects that there are none of. */
static Status describe_none(Describe *call UNUSED)
{
    return OK;
}

// --- routines, triggers and partitions ----------------------------------------------------------

static DefinitionRequest definition_request(Describe *call)
{
    return (DefinitionRequest){.ctx = call->ctx,
                               .scope = call->scope,
                               .env = call->env,
                               .args = call->args,
                               .args_count = call->args_count,
                               .out = &call->out};
}

static Status describe_trigger(Describe *call)
{
    const Object *object = catalog_by_oid(call->catalog, (Oid)call->args[0].int64);
    DefinitionRequest request = definition_request(call);

    call->found = object && object->kind == OBJECT_TRIGGER;
    return call->found ? definition_of_trigger(&request, (const Trigger *)object) : OK;
}

static Status describe_partition_part(Describe *call, void (*append)(DefinitionRequest *request))
{
    DefinitionRequest request = definition_request(call);

    append(&request);
    call->found = call->out.len > 0;
    return OK;
}

static Status describe_partition_key(Describe *call)
{
    return describe_partition_part(call, partition_describe_key);
}

static Status describe_partition_constraint(Describe *call)
{
    return describe_partition_part(call, partition_describe_constraint);
}

static Status describe_statistics_part(Describe *call, bool only_columns)
{
    const Object *object = catalog_by_oid(call->catalog, (Oid)arg_number(call, 0));

    call->found = object && object->kind == OBJECT_STATISTICS;
    if (call->found)
        statistics_append_definition(&call->out, call->env, object, only_columns);
    return OK;
}

static Status describe_statistics(Describe *call)
{
    return describe_statistics_part(call, false);
}

static Status describe_statistics_columns(Describe *call)
{
    return describe_statistics_part(call, true);
}

static Status describe_expr_or_bound(Describe *call)
{
    Status st = describe_partition_part(call, partition_describe_bound);

    return st != OK || call->found ? st : describe_expr(call);
}

// --- handlers -----------------------------------------------------------------------------------

typedef Status (*Describer)(Describe *call);
#define TEXT_OF(function)      \
    .data = &(const Describer) \
    {                          \
        function               \
    }

/* `routine`: the user-defined routine whose part the function's variant asks for, or NULL. */
static Status answer(FuncCall *function, const Datum *arg, const Routine *routine,
                     const BindEnv *env, Datum *out)
{
    Status st = OK;
    Describe call = {.ctx = function->ctx,
                     .scope = function->scope,
                     .env = env,
                     .catalog = env->catalog,
                     .args = arg,
                     .args_count = function->args_count};
    DefinitionRequest request = definition_request(&call);

    strbuf_init(&call.out);
    if (routine) {
        TRY(definition_of_routine(&request, routine, (RoutinePart)function->func->variant));
        call.found = !request.is_null;
    } else {
        TRY((*(const Describer *)function->func->data)(&call));
    }
    out->is_null = !call.found;
    out->string = kernel_string(str_copy(call.scope, strbuf_str(&call.out)));
done:
    strbuf_free(&call.out);
    return st;
}

Status describe_definition(Ctx *ctx, Scope *scope, const BindEnv *env, DefinitionKind kind,
                           Oid object, Str *out)
{
    static const Describer describers[] = {[DEFINITION_CONSTRAINT] = describe_constraint,
                                           [DEFINITION_INDEX] = describe_index,
                                           [DEFINITION_TRIGGER] = describe_trigger};
    Describe call = {.ctx = ctx,
                     .scope = scope,
                     .env = env,
                     .catalog = env->catalog,
                     .args = &(Datum){.type = sql_type(OID_OID), .int64 = object},
                     .args_count = 1,
                     .is_copied = true};
    Status st = describers[kind](&call);

    *out = str_copy(scope, strbuf_str(&call.out));
    strbuf_free(&call.out);
    return st;
}

static Status describe_text(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    BindEnv env;

    call->session->hooks->bind_env(session, &env);
    return answer(call, arg, NULL, &env, out);
}

static Status describe_routine_text(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    BindEnv env;

    call->session->hooks->bind_env(session, &env);
    return answer(call, arg, catalog_routine(env.catalog, (Oid)arg[0].int64), &env, out);
}

const Declaration describe_text_functions[] = {
#define DECLARATIONS "commands/introspect/text.def"
#include "catalog/declare/rows.def"
};
