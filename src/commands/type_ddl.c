// SPDX-License-Identifier: Apache-2.0
//
// Types that users make: CREATE TYPE … AS ENUM, CREATE DOMAIN, and their ALTERs. A label's value is
// a number between those of its neighbours, so that one can be added anywhere without touching
// rows. One thread.
#include "commands/type_ddl.h"
#include "base/map.h"
#include "catalog/constraint/not_null.h"
#include "catalog/lookup.h"
#include "catalog/property/property.h"
#include "catalog/types/domain.h"
#include "catalog/types/row_type.h"
#include "commands/acl/privilege.h"
#include "commands/ddl_int.h"
#include "commands/incremental/incremental_ddl.h"
#include "commands/options.h"
#include "commands/stored/stored.h"

/* Between labels that are made together. */
#define LABEL_STEP (INT64_C(1) << 32)

Status ddl_find_type(Ddl *d, const AstName *name, bool missing_ok, const UserType **out)
{
    Status st = OK;
    const Schema *schema;

    *out = NULL;
    if (name->schema.ptr) {
        TRY(ddl_find_schema(d, name->schema, &schema));
        TRY(ddl_check_usage(d, name));
        *out = catalog_type(d->catalog, schema->object.oid, name->name);
    }
    for (uint32_t i = 0; name->schema.ptr == NULL && *out == NULL && i < d->bind->search_path_count;
         i++)
        *out = catalog_type(d->catalog, d->bind->search_path[i], name->name);
    if (*out == NULL && !missing_ok)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "type \"%s\" does not exist", ddl_written_name(d, name));
done:
    return st;
}

static Status open_type(Ddl *d, const AstName *name, bool domain, UserType *out)
{
    Status st = OK;
    const UserType *type;

    TRY(ddl_find_type(d, name, false, &type));
    TRY(ddl_check_owner(d, &type->object));
    TRY(ddl_lock(d, type->object.oid, TABLE_ACCESS_EXCLUSIVE));
    TRY(ddl_find_type(d, name, false, &type));
    if (type->is_domain != domain || (!domain && type_info(type->object.oid)->category != 'E'))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, domain ? "%s is not a domain" : "%s is not an enum",
             ddl_written_name(d, name));
    *out = *type;
done:
    return st;
}

Status ddl_new_type_name(Ddl *d, const AstName *name, Oid *schema)
{
    Status st = OK;

    TRY(ddl_creation_schema(d, name, AST_PERMANENT, schema));
    if (catalog_type(d->catalog, *schema, name->name))
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "type \"%.*s\" already exists", STR_ARGS(name->name));
done:
    return st;
}

// --- enums --------------------------------------------------------------------------------------

static Status check_label(Ddl *d, Str label)
{
    Status st = OK;

    if (label.len <= NAME_BYTES_MAX)
        return OK;
    st = error_raise(d->ctx, E_INVALID_NAME, "invalid enum label \"%.*s\"", STR_ARGS(label));
    error_detail(d->ctx, "Labels must be %d bytes or less.", NAME_BYTES_MAX);
    return st;
}

static uint32_t find_label(const UserType *type, Str name)
{
    uint32_t at = 0;

    while (at < type->labels_count && !str_equal(type->labels[at].name, name))
        at++;
    return at;
}

Status ddl_create_enum(Ddl *d, const AstCreateEnum *ast)
{
    Status st = OK;
    EnumLabel *labels = scope_new_array(d->scope, EnumLabel, ast->labels.count + 1);
    UserType type = {.labels = labels};
    Oid schema;

    TRY(ddl_new_type_name(d, &ast->name, &schema));
    type.object = ddl_new_object(d, OBJECT_TYPE, schema, ast->name.name);
    type.object.oid = catalog_new_type_oid(d->catalog);
    for (uint32_t i = 0; i < ast->labels.count; i++) {
        Str label = ast->labels.items[i];
        TRY(check_label(d, label));
        if (find_label(&type, label) < type.labels_count)
            FAIL(d->ctx, E_DUPLICATE_OBJECT, "enum label \"%.*s\" already exists", STR_ARGS(label));
        labels[i] = (EnumLabel){catalog_new_oid(d->catalog), (i + 1) * LABEL_STEP, label};
        type.labels_count++;
    }
    TRY(catalog_put(d->ctx, d->catalog, &type.object));
done:
    return st;
}

/* The value of a label that goes to position `at`; false if there is no number left between. */
static bool value_at(const UserType *type, uint32_t at, int64_t *out)
{
    if (type->labels_count == 0) {
        *out = LABEL_STEP;
        return true;
    }
    if (at == 0)
        return !__builtin_sub_overflow(type->labels[0].value, LABEL_STEP, out);
    int64_t before = type->labels[at - 1].value;
    if (at == type->labels_count)
        return !__builtin_add_overflow(before, LABEL_STEP, out);
    *out = before + (type->labels[at].value - before) / 2;
    return *out != before;
}

static Status add_label(Ddl *d, const AstAlterEnum *ast, UserType *type)
{
    Status st = OK;
    uint32_t at = type->labels_count;
    int64_t value;

    TRY(check_label(d, ast->value));
    if (find_label(type, ast->value) < type->labels_count) {
        if (!ast->if_not_exists)
            FAIL(d->ctx, E_DUPLICATE_OBJECT, "enum label \"%.*s\" already exists",
                 STR_ARGS(ast->value));
        ddl_notice(d, "42710", "enum label \"%.*s\" already exists, skipping",
                   STR_ARGS(ast->value));
        return OK;
    }
    if (ast->neighbour.ptr) {
        at = find_label(type, ast->neighbour);
        if (at == type->labels_count)
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "\"%.*s\" is not an existing enum label",
                 STR_ARGS(ast->neighbour));
        at += ast->after;
    }
    if (!value_at(type, at, &value))
        FAIL(d->ctx, E_PROGRAM_LIMIT_EXCEEDED, "there is no room for another label beside \"%.*s\"",
             STR_ARGS(ast->neighbour));
    EnumLabel *labels = scope_new_array(d->scope, EnumLabel, type->labels_count + 1);
    if (at)
        memcpy(labels, type->labels, at * sizeof *labels);
    labels[at] = (EnumLabel){catalog_new_oid(d->catalog), value, ast->value};
    if (at < type->labels_count)
        memcpy(labels + at + 1, type->labels + at, (type->labels_count - at) * sizeof *labels);
    type->labels = labels;
    type->labels_count++;
    TRY(catalog_put(d->ctx, d->catalog, &type->object));
done:
    return st;
}

static Status rename_label(Ddl *d, const AstAlterEnum *ast, UserType *type)
{
    Status st = OK;
    EnumLabel *labels = scope_new_array(d->scope, EnumLabel, type->labels_count + 1);
    uint32_t at = find_label(type, ast->from);

    TRY(check_label(d, ast->value));
    if (at == type->labels_count)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "\"%.*s\" is not an existing enum label",
             STR_ARGS(ast->from));
    if (find_label(type, ast->value) < type->labels_count)
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "enum label \"%.*s\" already exists",
             STR_ARGS(ast->value));
    memcpy(labels, type->labels, type->labels_count * sizeof *labels);
    labels[at].name = ast->value;
    type->labels = labels;
    TRY(catalog_put(d->ctx, d->catalog, &type->object));
done:
    return st;
}

Status ddl_alter_enum(Ddl *d, const AstAlterEnum *ast)
{
    Status st = OK;
    UserType type;

    TRY(open_type(d, &ast->name, false, &type));
    if (ast->from.ptr) {
        catalog_pin(d->catalog, d->scope);
        TRY(ddl_upgrade_enum_users(d, type.object.oid));
    }
    st = ast->from.ptr ? rename_label(d, ast, &type) : add_label(d, ast, &type);
done:
    return st;
}

// --- domains ------------------------------------------------------------------------------------

/* A table of one column "value", for the binder to check a condition over. */
const Table *ddl_value_table(Scope *scope, const UserType *type)
{
    Table *table = scope_new(scope, Table);
    Column *column = scope_new(scope, Column);

    *column = (Column){.name = STR("value"), .type = type->base};
    table->object.name = type->object.name;
    table->columns = column;
    table->columns_count = 1;
    return table;
}

static bool has_check(const UserType *type, Str name)
{
    for (uint32_t i = 0; i < type->checks_count; i++) {
        if (str_equal(type->checks[i].name, name))
            return true;
    }
    return false;
}

static bool names_not_null(Ddl *d, const UserType *type, Str name)
{
    return type->not_null && catalog_is_postgres_18(d->catalog) &&
           str_equal(domain_not_null_name(d->scope, type), name);
}

/* An empty value removes the property. */
static void set_property(Ddl *d, UserType *type, const char *name, Str value)
{
    if (value.len || property_get(&type->object, name))
        property_set(d->scope, &type->object, "",
                     (Property){name, value.len ? str_to_c(d->scope, value) : NULL});
}

static Status name_taken(Ddl *d, const UserType *type, Str name)
{
    return error_raise(d->ctx, E_DUPLICATE_OBJECT,
                       "constraint \"%.*s\" for domain \"%.*s\" already exists", STR_ARGS(name),
                       STR_ARGS(type->object.name));
}

/* The name is stored, so that it outlasts a rename of the domain. */
static Status set_not_null(Ddl *d, UserType *type, Str name)
{
    if (type->not_null)
        return OK;
    if (name.len && has_check(type, name) && catalog_is_postgres_18(d->catalog))
        return name_taken(d, type, name);
    if (name.len == 0 || has_check(type, name))
        name = domain_not_null_name(d->scope, type);
    set_property(d, type, PROPERTY_NOT_NULL_NAME, name);
    type->not_null = true;
    return OK;
}

static void drop_not_null(Ddl *d, UserType *type)
{
    set_property(d, type, PROPERTY_NOT_NULL_NAME, (Str){0});
    set_property(d, type, PROPERTY_NOT_NULL_COMMENT, (Str){0});
    type->not_null = false;
}

static Status add_domain_check(Ddl *d, const AstConstraint *ast, UserType *type)
{
    Status st = OK;
    CheckConstraint *checks = scope_new_array(d->scope, CheckConstraint, type->checks_count + 1);
    CheckConstraint check = {
        .oid = catalog_new_oid(d->catalog), .name = ast->name, .not_valid = ast->not_valid};

    if (check.name.ptr && (has_check(type, check.name) || names_not_null(d, type, check.name)))
        return name_taken(d, type, check.name);
    if (check.name.ptr == NULL) {
        NameParts parts = {.name1 = type->object.name, .label = "check"};
        StrList taken = {0};

        for (uint32_t i = 0; i < type->checks_count; i++)
            array_push(d->scope, &taken, type->checks[i].name);
        check.name = ddl_choose_constraint_name(d, parts, &type->object, &taken);
    }
    TRY(ddl_store_check(d, ddl_value_table(d->scope, type), ast->expr, &check.expr_sql, NULL));
    if (type->checks_count)
        memcpy(checks, type->checks, type->checks_count * sizeof *checks);
    checks[type->checks_count++] = check;
    type->checks = checks;
done:
    return st;
}

static Status set_domain_default(Ddl *d, const AstNode *expr, UserType *type)
{
    const Column column = {.name = type->object.name, .type = type->base};

    type->default_sql = (Str){0};
    return expr ? ddl_store_default(d, &column, expr, &type->default_sql) : OK;
}

static Status add_domain_constraint(Ddl *d, const AstConstraint *ast, UserType *type)
{
    switch (ast->kind) {
    case AST_CONSTR_NULL: return OK;
    case AST_CONSTR_NOT_NULL: return set_not_null(d, type, ast->name);
    case AST_CONSTR_DEFAULT: return set_domain_default(d, ast->expr, type);
    case AST_CONSTR_CHECK: return add_domain_check(d, ast, type);
    default:
        return ddl_at(d, ast->node.location,
                      error_raise(d->ctx, E_SYNTAX, "%s constraints not possible for domains",
                                  ast->kind == AST_CONSTR_FOREIGN_KEY   ? "foreign key"
                                  : ast->kind == AST_CONSTR_PRIMARY_KEY ? "primary key"
                                                                        : "unique"));
    }
}

Status ddl_create_domain(Ddl *d, const AstCreateDomain *ast)
{
    Status st = OK;
    UserType type = {.is_domain = true};
    const UserType *below;
    Oid schema;

    TRY(ddl_new_type_name(d, &ast->name, &schema));
    type.object = ddl_new_object(d, OBJECT_TYPE, schema, ast->name.name);
    TRY(sql_bind_type(d->ctx, d->scope, d->bind, ast->type, &type.base, &below));
    if (type_info(type.base.oid)->category == 'P')
        FAIL(d->ctx, E_DATATYPE_MISMATCH, "\"%s\" is not a valid base type for a domain",
             ddl_type_name(d, type.base));
    TRY(sql_bind_collation(d->ctx, d->scope, d->bind, &ast->collation, type.base.oid,
                           &type.collation));
    if (below) {
        type.collation = type.collation ? type.collation : below->collation;
        type.base_domain = below->object.oid;
        type.default_sql = below->default_sql;
    }
    for (uint32_t i = 0; i < ast->constraints.count; i++)
        TRY(add_domain_constraint(d, (const AstConstraint *)ast->constraints.items[i], &type));
    TRY(catalog_put(d->ctx, d->catalog, &type.object));
done:
    return st;
}

static Status drop_domain_check(Ddl *d, const AstAlterDomain *ast, UserType *type)
{
    Status st = OK;
    CheckConstraint *checks = scope_new_array(d->scope, CheckConstraint, type->checks_count + 1);
    uint32_t kept = 0;

    if (names_not_null(d, type, ast->constraint_name)) {
        drop_not_null(d, type);
        return OK;
    }
    for (uint32_t i = 0; i < type->checks_count; i++) {
        if (!str_equal(type->checks[i].name, ast->constraint_name))
            checks[kept++] = type->checks[i];
    }
    if (kept == type->checks_count && !ast->if_exists)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "constraint \"%.*s\" of domain \"%.*s\" does not exist",
             STR_ARGS(ast->constraint_name), STR_ARGS(type->object.name));
    if (kept == type->checks_count)
        ddl_notice(d, "00000", "constraint \"%.*s\" of domain \"%.*s\" does not exist, skipping",
                   STR_ARGS(ast->constraint_name), STR_ARGS(type->object.name));
    type->checks = checks;
    type->checks_count = kept;
done:
    return st;
}

static Status mark_check_valid(Ddl *d, Str name, UserType *type)
{
    CheckConstraint *checks = scope_new_array(d->scope, CheckConstraint, type->checks_count + 1);

    if (!has_check(type, name))
        return error_raise(d->ctx, E_UNDEFINED_OBJECT,
                           "constraint \"%.*s\" of domain \"%.*s\" does not exist", STR_ARGS(name),
                           STR_ARGS(type->object.name));
    for (uint32_t i = 0; i < type->checks_count; i++) {
        checks[i] = type->checks[i];
        checks[i].not_valid &= !str_equal(checks[i].name, name);
    }
    type->checks = checks;
    return OK;
}

Status ddl_edit_domain_check(Ddl *d, const AstObject *ast, const Str *name, const Str *comment)
{
    Status st = OK;
    UserType type;

    TRY(open_type(d, &ast->name, true, &type));
    bool is_not_null = names_not_null(d, &type, ast->member);

    if (!is_not_null && !has_check(&type, ast->member))
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "constraint \"%.*s\" for domain %.*s does not exist",
             STR_ARGS(ast->member), STR_ARGS(type.object.name));
    if (name && (has_check(&type, *name) || names_not_null(d, &type, *name)))
        FAIL(d->ctx, E_DUPLICATE_OBJECT, "constraint \"%.*s\" for domain %.*s already exists",
             STR_ARGS(*name), STR_ARGS(type.object.name));
    if (is_not_null) {
        set_property(d, &type, name ? PROPERTY_NOT_NULL_NAME : PROPERTY_NOT_NULL_COMMENT,
                     name ? *name : *comment);
        return catalog_put(d->ctx, d->catalog, &type.object);
    }
    CheckConstraint *checks = scope_new_array(d->scope, CheckConstraint, type.checks_count);
    type.checks = memcpy(checks, type.checks, type.checks_count * sizeof *checks);
    while (!str_equal(checks->name, ast->member))
        checks++;
    checks->name = name ? *name : checks->name;
    checks->comment = comment ? *comment : checks->comment;
    TRY(catalog_put(d->ctx, d->catalog, &type.object));
done:
    return st;
}

typedef struct DomainUsers {
    Ddl *d;
    Oid domain;
    OidList tables;
} DomainUsers;

/* Whether values of `domain` must satisfy the altered one, or their elements must. */
static bool builds_on(const DomainUsers *users, Oid domain)
{
    while (domain && domain_without_array(domain) != users->domain) {
        const Object *below = catalog_by_oid(users->d->catalog, domain_without_array(domain));
        domain = below ? ((const UserType *)below)->base_domain : OID_INVALID;
    }
    return domain != OID_INVALID;
}

static bool is_in_attribute(const DomainUsers *users, Oid type)
{
    ARRAY(Oid) pending = {0};
    U64Map *seen = type >= OID_ROW_TYPE_MIN ? u64map_new(users->d->scope) : NULL;

    array_push(users->d->scope, &pending, type);
    for (uint32_t next = 0; seen && next < pending.count; next++) {
        Oid oid = pending.data[next];
        if (oid < OID_ROW_TYPE_MIN || u64map_get(seen, oid))
            continue;
        u64map_put(seen, oid, seen);
        RowType row = catalog_row_type(users->d->catalog,
                                       type_is_composite(oid) ? oid : type_info(oid)->element);
        for (uint32_t i = 0; i < row.count; i++) {
            if (builds_on(users, row.columns[i].domain))
                return true;
            array_push(users->d->scope, &pending, row.columns[i].type.oid);
        }
    }
    return false;
}

static Status validate_column(const DomainUsers *users, const Table *table, const Column *column)
{
    if (is_in_attribute(users, column->type.oid)) /* PostgreSQL refuses this too */
        return error_raise(users->d->ctx, E_FEATURE_NOT_SUPPORTED,
                           "cannot alter type \"%.*s\" because column \"%.*s.%.*s\" uses it",
                           STR_ARGS(catalog_by_oid(users->d->catalog, users->domain)->name),
                           STR_ARGS(table->object.name), STR_ARGS(column->name));
    return builds_on(users, column->domain) ? ddl_validate_domain(users->d, table, column->domain)
                                            : OK;
}

static bool add_domain_user(void *arg, const Object *object)
{
    DomainUsers *users = arg;
    const Table *table = (const Table *)object;
    uint32_t at = 0;

    while (at < table->columns_count && !builds_on(users, table->columns[at].domain) &&
           !is_in_attribute(users, table->columns[at].type.oid))
        at++;
    if (at < table->columns_count)
        array_push(users->d->scope, &users->tables, object->oid);
    return true;
}

/* Rows that are there must keep a condition that is new. */
static Status validate_users(Ddl *d, const UserType *type)
{
    Status st = OK;
    DomainUsers users = {.d = d, .domain = type->object.oid};
    ObjectList holders = catalog_possible_holders(d->catalog, d->scope, type->object.oid);

    object_list_each(&holders, OBJECT_TABLE, add_domain_user, &users);
    for (uint32_t i = 0; i < users.tables.count; i++) {
        TRY(incremental_ddl_recompute(d, users.tables.data[i]));
        TRY(ddl_lock(d, users.tables.data[i], TABLE_SHARE));
        const Table *table = (const Table *)catalog_by_oid(d->catalog, users.tables.data[i]);
        ddl_permit(d, users.tables.data[i]);
        for (uint32_t c = 0; table && c < table->columns_count; c++)
            TRY(validate_column(&users, table, &table->columns[c]));
    }
done:
    return st;
}

Status ddl_alter_domain(Ddl *d, const AstAlterDomain *ast)
{
    Status st = OK;
    bool stricter = false;
    UserType type;

    TRY(open_type(d, &ast->name, true, &type));
    switch (ast->kind) {
    case AST_DOMAIN_DEFAULT: TRY(set_domain_default(d, ast->expr, &type)); break;
    case AST_DOMAIN_DROP_NOT_NULL: drop_not_null(d, &type); break;
    case AST_DOMAIN_SET_NOT_NULL:
        stricter = !type.not_null;
        TRY(set_not_null(d, &type, ast->constraint ? ast->constraint->name : (Str){0}));
        break;
    case AST_DOMAIN_ADD_CONSTRAINT:
        stricter = !ast->constraint->not_valid;
        TRY(add_domain_constraint(d, ast->constraint, &type));
        break;
    case AST_DOMAIN_DROP_CONSTRAINT: TRY(drop_domain_check(d, ast, &type)); break;
    case AST_DOMAIN_VALIDATE_CONSTRAINT:
        stricter = true;
        TRY(mark_check_valid(d, ast->constraint_name, &type));
        break;
    }
    TRY(catalog_put(d->ctx, d->catalog, &type.object));
    if (stricter)
        TRY(validate_users(d, &type));
done:
    return st;
}
