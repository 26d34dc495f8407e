// SPDX-License-Identifier: Apache-2.0
//
// What tables are made of: drafts of a table (editable copies of its lists), columns with their
// constraints sorted out, CHECKs, keys, and the names of constraints and indexes. CREATE TABLE and
// ALTER TABLE share these. One thread.
#include "catalog/incremental/incremental.h"
#include "catalog/row_stamp.h"
#include "catalog/table_layout.h"
#include "catalog/types/index_method.h"
#include "catalog/types/system_column.h"
#include "commands/ddl_int.h"
#include "commands/iceberg/iceberg_ddl.h"
#include "commands/options.h"
#include "commands/retention/retention_ddl.h"
#include "commands/security/security_ddl.h"
#include "commands/stored/stored.h"
#include "commands/table/declared_order.h"
#include "commands/table/index_method.h"
#include "commands/table/index_order.h"
#include "commands/table/new_table.h"
#include "commands/table/sharding.h"
#include "sql/ident.h"
#include "sql/optimise/index_edition.h"
#include "storage/format.h"
#include "types/equal_bytes.h"
#include "types/ops.h"
#include "types/range/range.h"

#define ROW_SCHEMAS_MAX 60000

// --- drafts -------------------------------------------------------------------------------------

void ddl_draft_new(Ddl *d, Oid schema, Str name, TableDraft *out)
{
    *out = (TableDraft){.table.object = ddl_new_object(d, OBJECT_TABLE, schema, name),
                        .table.rows_estimate = -1};
    ddl_draft_new_relation(d, out);
}

/* Others find the table a moment before their snapshots can have its rows, and must wait for those.
 */
Status ddl_put_new_table(Ddl *d, const Table *table)
{
    Status st = OK;
    TxnVerdict verdict = TXN_GRANTED;

    TRY(catalog_put(d->ctx, d->catalog, &table->object));
    if (!catalog_is_temp(d->catalog, &table->object))
        TRY(txn_lock_table(d->ctx, d->txn, table->object.oid, TABLE_ACCESS_EXCLUSIVE, false,
                           &verdict));
    if (verdict != TXN_GRANTED)
        st = verdict == TXN_WAIT ? STATUS_LOCK_WAIT : STATUS_RETRY;
done:
    return st;
}

void ddl_draft_from(Ddl *d, const Table *table, TableDraft *out)
{
    *out = (TableDraft){.table = *table};
    for (uint32_t i = 0; i < table->columns_count; i++)
        array_push(d->scope, &out->columns, table->columns[i]);
    for (uint32_t i = 0; i < table->checks_count; i++)
        array_push(d->scope, &out->checks, table->checks[i]);
    for (uint32_t i = table_order_count(table); i < table->key_columns_count; i++)
        out->key_ids[out->key_count++] = table->columns[table->key_column_at[i]].id;
}

void ddl_draft_new_relation(Ddl *d, TableDraft *draft)
{
    draft->table.relation_id = sharding_index_relation(d, &draft->table);
    draft->table.relation = (Relation){.id = draft->table.relation_id};
    if (incremental_state_relation(&draft->table.object))
        incremental_set_state_relation(d->scope, &draft->table.object, ddl_new_relation(d));
}

static Status add_row_schema(Ddl *d, TableDraft *draft)
{
    if (draft->table.relation.schemas_count >= ROW_SCHEMAS_MAX) {
        Status st = error_raise(d->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                                "the columns of table \"%.*s\" have changed too often",
                                STR_ARGS(draft->table.object.name));
        error_hint(d->ctx, "Copy it into a new table.");
        return st;
    }
    table_add_row_schema(d->scope, &draft->table);
    return OK;
}

Status ddl_draft_seal(Ddl *d, TableDraft *draft, bool new_schema)
{
    bool is_new_relation = new_schema && draft->table.relation.schemas_count == 0;
    if (is_new_relation) {
        residency_place(d, draft);
        sharding_choose(d, draft);
    }
    Table *table = &draft->table;
    const uint32_t *key_ids;
    uint32_t key_count;

    Status st = declared_order_key(d, draft, &key_ids, &key_count);
    if (st != OK)
        return st;
    KeyColumn *keys = scope_new_array(d->scope, KeyColumn, key_count + 1);
    uint32_t *key_at = scope_new_array(d->scope, uint32_t, key_count + 1);

    table->columns = draft->columns.data;
    table->columns_count = draft->columns.count;
    table->checks = draft->checks.data;
    table->checks_count = draft->checks.count;
    table->key_columns_count = key_count;
    for (uint32_t i = 0; i < key_count; i++) {
        key_at[i] = ddl_column_by_id(table, key_ids[i]);
        ASSERT(key_at[i] < table->columns_count);
        keys[i] = (KeyColumn){.type = table->columns[key_at[i]].type};
    }
    table->key_columns = keys;
    table->key_column_at = key_at;
    st = new_schema ? add_row_schema(d, draft) : OK;
    return st == OK && is_new_relation ? sharding_place(d, &table->object) : st;
}

uint32_t ddl_column_at(const Column *columns, uint32_t count, Str name)
{
    for (uint32_t i = 0; i < count; i++) {
        if (str_equal(columns[i].name, name))
            return i;
    }
    return UINT32_MAX;
}

uint32_t ddl_column_by_id(const Table *table, uint32_t id)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == id)
            return i;
    }
    return UINT32_MAX;
}

Status ddl_table_column(Ddl *d, const Table *table, Str name, uint32_t *out)
{
    *out = ddl_column_at(table->columns, table->columns_count, name);
    if (*out != UINT32_MAX)
        return OK;
    return error_raise(d->ctx, E_UNDEFINED_COLUMN,
                       "column \"%.*s\" of relation \"%.*s\" does not exist", STR_ARGS(name),
                       STR_ARGS(table->object.name));
}

Status ddl_check_column_name(Ddl *d, Str name, int32_t location)
{
    if (!is_system_column(name))
        return OK;
    return ddl_at(d, location,
                  error_raise(d->ctx, E_DUPLICATE_COLUMN,
                              "column name \"%.*s\" conflicts with a system column name",
                              STR_ARGS(name)));
}

Status ddl_draft_add_column(Ddl *d, TableDraft *draft, const Column *column, int32_t location)
{
    Status st = OK;

    if (draft->columns.count >= COLUMNS_MAX)
        FAIL(d->ctx, E_TOO_MANY_COLUMNS, "tables can have at most %d columns", COLUMNS_MAX);
    TRY(ddl_check_column_name(d, column->name, location));
    if (ddl_column_at(draft->columns.data, draft->columns.count, column->name) != UINT32_MAX)
        FAIL(d->ctx, E_DUPLICATE_COLUMN, "column \"%.*s\" specified more than once",
             STR_ARGS(column->name));
    array_push(d->scope, &draft->columns, *column);
    array_last(&draft->columns).id = draft->table.next_column_id++;
done:
    return st;
}

// --- columns ------------------------------------------------------------------------------------

static char serial_kind(const AstTypeName *type)
{
    static const struct {
        const char *name;
        char kind;
    } names[] = {{"serial", 'i'},  {"serial4", 'i'},     {"bigserial", 'b'},
                 {"serial8", 'b'}, {"smallserial", 's'}, {"serial2", 's'}};

    if (type->name.schema.ptr != NULL || type->of_column)
        return 0;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (str_is(type->name.name, names[i].name))
            return names[i].kind;
    }
    return 0;
}

Status ddl_column_type(Ddl *d, const AstColumnDef *ast, Column *out, char *serial)
{
    Status st = OK;
    const UserType *domain;

    if (ast->type == NULL)
        FAIL(d->ctx, E_SYNTAX, "column \"%.*s\" has no type", STR_ARGS(ast->name));
    if (ast->options.count)
        return ddl_unsupported(d, ast->node.location, "OPTIONS of a column is", NULL);
    *serial = serial_kind(ast->type);
    if (*serial) {
        if (ast->type->bounds.count)
            TRY(ddl_unsupported(d, ast->type->node.location, "array of serial is", NULL));
        out->type = sql_type(*serial == 's' ? OID_INT2 : *serial == 'i' ? OID_INT4 : OID_INT8);
        return OK;
    }
    if (ast->type->setof)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "column \"%.*s\" cannot be declared SETOF",
             STR_ARGS(ast->name));
    TRY(sql_bind_type(d->ctx, d->scope, d->bind, ast->type, &out->type, &domain));
    char category = type_info(out->type.oid)->category;
    if (category == 'P' || category == 'X')
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "column \"%.*s\" has pseudo-type %s",
             STR_ARGS(ast->name), ddl_type_name(d, out->type));
    out->domain = domain ? domain->object.oid : 0;
    TRY(sql_bind_collation(d->ctx, d->scope, d->bind, &ast->collation, out->type.oid,
                           &out->collation));
    if (domain && out->collation == OID_INVALID)
        out->collation = domain->collation;
    TRY(options_check_compression(d->ctx, ast->compression));
    TRY(options_check_storage(d->ctx, ast->storage));
done:
    return st;
}

static Status column_syntax(Ddl *d, Str table, const AstColumnDef *ast, const char *what)
{
    return ddl_at(d, ast->node.location,
                  error_raise(d->ctx, E_SYNTAX, "%s for column \"%.*s\" of table \"%.*s\"", what,
                              STR_ARGS(ast->name), STR_ARGS(table)));
}

static Status add_null(Ddl *d, Str table, const AstColumnDef *ast, bool not_null, ColumnParts *out)
{
    if (not_null ? out->nullable : out->not_null)
        return column_syntax(d, table, ast, "conflicting NULL/NOT NULL declarations");
    if (not_null)
        out->not_null = true;
    else
        out->nullable = true;
    return OK;
}

static Status add_part(Ddl *d, Str table, const AstColumnDef *ast, const AstConstraint *constraint,
                       ColumnParts *out)
{
    Status st = OK;

    switch (constraint->kind) {
    case AST_CONSTR_NULL: return add_null(d, table, ast, false, out);
    case AST_CONSTR_NOT_NULL:
        if (constraint->name.ptr)
            out->named_not_null = constraint;
        return add_null(d, table, ast, true, out);
    case AST_CONSTR_DEFAULT:
        if (out->default_)
            return column_syntax(d, table, ast, "multiple default values specified");
        out->default_ = constraint;
        break;
    case AST_CONSTR_IDENTITY:
        if (out->identity)
            return column_syntax(d, table, ast, "multiple identity specifications");
        out->identity = constraint;
        TRY(add_null(d, table, ast, true, out));
        break;
    case AST_CONSTR_GENERATED:
        if (out->computed)
            return column_syntax(d, table, ast, "multiple generation clauses specified");
        out->computed = constraint;
        break;
    case AST_CONSTR_CHECK: array_push(d->scope, &out->checks, constraint); break;
    case AST_CONSTR_PRIMARY_KEY:
    case AST_CONSTR_EXCLUSION:
    case AST_CONSTR_UNIQUE: array_push(d->scope, &out->keys, constraint); break;
    case AST_CONSTR_FOREIGN_KEY: array_push(d->scope, &out->references, constraint); break;
    }
done:
    return st;
}

Status ddl_column_parts(Ddl *d, Str table, const AstColumnDef *ast, ColumnParts *out)
{
    Status st = OK;
    char serial = out->serial;

    *out = (ColumnParts){.serial = serial, .not_null = serial != 0};
    for (uint32_t i = 0; i < ast->constraints.count; i++)
        TRY(add_part(d, table, ast, (const AstConstraint *)ast->constraints.items[i], out));
    if (out->default_ && serial)
        TRY(column_syntax(d, table, ast, "multiple default values specified"));
    if (out->computed && (serial || out->default_))
        TRY(column_syntax(d, table, ast, "both default and generation expression specified"));
    if (out->computed && out->identity)
        TRY(column_syntax(d, table, ast, "both identity and generation expression specified"));
    if (out->identity && (serial || out->default_))
        TRY(column_syntax(d, table, ast, "both default and identity specified"));
done:
    return st;
}

Status ddl_column_finish(Ddl *d, const Object *table, const ColumnParts *parts, Column *column)
{
    Status st = OK;

    column->not_null = parts->not_null;
    column->is_virtual = parts->computed && parts->computed->is_virtual;
    column->missing = datum_null(column->type);
    if (parts->default_)
        TRY(ddl_store_default(d, column, parts->default_->expr, &column->default_sql));
    if (parts->serial) {
        TRY(ddl_owned_sequence(d, table, column, NULL, &column->sequence));
        column->default_sql = ddl_nextval_sql(d, column->sequence);
    }
    if (parts->identity) {
        Oid oid = column->type.oid;
        if (oid != OID_INT2 && oid != OID_INT4 && oid != OID_INT8)
            FAIL(d->ctx, E_INVALID_PARAMETER_VALUE,
                 "identity column type must be smallint, integer, or bigint");
        column->generated = parts->identity->generated_always ? GENERATED_ALWAYS_IDENTITY
                                                              : GENERATED_BY_DEFAULT_IDENTITY;
        TRY(ddl_owned_sequence(d, table, column, &parts->identity->options, &column->sequence));
    }
done:
    return st;
}

/* GENERATED ALWAYS AS: computed from columns that are not computed themselves. */
Status ddl_store_generated(Ddl *d, TableDraft *draft, uint32_t at, const AstConstraint *ast)
{
    Status st = OK;
    PositionList columns = {0};
    Str sql;
    Expr *bound;

    draft->columns.data[at].generated = GENERATED_STORED;
    draft->columns.data[at].default_sql = (Str){0};
    TRY(ddl_draft_seal(d, draft, false));
    const Table *table = &draft->table;
    TRY(sql_bind_expr(d->ctx, d->scope, d->bind, ast->expr, table, table->columns[at].type,
                      &bound));
    ddl_expr_columns(d, bound, &columns);
    for (uint32_t i = 0; i < columns.count; i++) {
        const Column *read = &table->columns[columns.data[i]];
        if (read->generated != GENERATED_STORED)
            continue;
        st = error_raise(d->ctx, E_INVALID_OBJECT_DEFINITION,
                         "cannot use generated column \"%.*s\" in column generation expression",
                         STR_ARGS(read->name));
        error_detail(d->ctx, "A generated column cannot reference another generated column.");
        TRY(ddl_at(d, ast->expr->location, st));
    }
    /* The cast to the column's type does not count, or ALTER COLUMN ... TYPE could break a dump. */
    if (!ddl_is_immutable(d, bound))
        TRY(sql_bind_expr(d->ctx, d->scope, d->bind, ast->expr, table, sql_type(OID_INVALID),
                          &bound));
    if (!ddl_is_immutable(d, bound))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "generation expression is not immutable");
    TRY(ddl_store_expr(d, ast->expr, table, table->columns[at].type, &sql));
    draft->columns.data[at].default_sql = sql;
    TRY(ddl_draft_seal(d, draft, false));
done:
    return st;
}

Status ddl_generated_from(Ddl *d, const Table *table, uint32_t at, uint32_t *out)
{
    Status st = OK;

    *out = UINT32_MAX;
    for (uint32_t i = 0; i < table->columns_count && *out == UINT32_MAX; i++) {
        const Column *column = &table->columns[i];
        PositionList columns = {0};
        Expr *bound;
        if (column->generated != GENERATED_STORED)
            continue;
        TRY(ddl_bind_stored(d, table, column->default_sql, column->type, &bound));
        ddl_expr_columns(d, bound, &columns);
        for (uint32_t k = 0; k < columns.count; k++)
            *out = columns.data[k] == at ? i : *out;
    }
done:
    return st;
}

// --- constraints --------------------------------------------------------------------------------

void ddl_constraint_names(Ddl *d, const Table *table, StrList *out)
{
    for (uint32_t i = 0; i < table->checks_count; i++)
        array_push(d->scope, out, table->checks[i].name);
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->constraint)
            array_push(d->scope, out, table->indexes[i]->object.name);
    }
    for (uint32_t i = 0; i < table->foreign_keys_count; i++)
        array_push(d->scope, out, table->foreign_keys[i].name);
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].not_null_name.len)
            array_push(d->scope, out, table->columns[i].not_null_name);
    }
}

Status ddl_check_constraint_name(Ddl *d, const Table *table, Str name)
{
    StrList taken = {0};

    ddl_constraint_names(d, table, &taken);
    for (uint32_t i = 0; i < taken.count; i++) {
        if (str_equal(taken.data[i], name))
            return error_raise(d->ctx, E_DUPLICATE_OBJECT,
                               "constraint \"%.*s\" for relation \"%.*s\" already exists",
                               STR_ARGS(name), STR_ARGS(table->object.name));
    }
    return OK;
}

Status ddl_add_check(Ddl *d, TableDraft *draft, const AstConstraint *ast)
{
    Status st = OK;
    PositionList columns = {0};
    StrList taken = {0};
    CheckConstraint check = {.name = ast->name,
                             .not_valid = ast->not_valid || ast->not_enforced,
                             .not_enforced = ast->not_enforced,
                             .no_inherit = ast->no_inherit};

    TRY(ddl_draft_seal(d, draft, false));
    TRY(ddl_store_check(d, &draft->table, ast->expr, &check.expr_sql, &columns));
    if (check.name.ptr != NULL) {
        TRY(ddl_check_constraint_name(d, &draft->table, check.name));
    } else {
        NameParts parts = {.name1 = draft->table.object.name, .label = "check"};
        if (columns.count == 1)
            parts.name2 = draft->columns.data[columns.data[0]].name;
        ddl_constraint_names(d, &draft->table, &taken);
        check.name = ddl_choose_constraint_name(d, parts, &draft->table.object, &taken);
    }
    check.oid = catalog_new_oid(d->catalog);
    array_push(d->scope, &draft->checks, check);
    TRY(ddl_draft_seal(d, draft, false));
done:
    return st;
}

Status ddl_check_key_type(Ddl *d, SqlType type)
{
    const TypeInfo *info = type_info(type.oid);

    if ((info->ops && info->ops->unordered) || type.oid == OID_XID || type.oid == OID_CID ||
        type.oid == OID_ACLITEM || type.oid == OID_PG_NODE_TREE) {
        Status st = error_raise(d->ctx, E_UNDEFINED_OBJECT,
                                "data type %s has no default operator class for access method "
                                "\"btree\"",
                                info->sql_name);
        error_hint(d->ctx, "You must specify an operator class for the index or define a default "
                           "operator class for the data type.");
        return st;
    }
    return OK;
}

static Status add_key_column(Ddl *d, TableDraft *draft, const AstConstraint *ast, Str name,
                             IndexSpec *out)
{
    Status st = OK;
    uint32_t at = ddl_column_at(draft->columns.data, draft->columns.count, name);

    if (at == UINT32_MAX)
        return ddl_at(d, ast->node.location,
                      error_raise(d->ctx, E_UNDEFINED_COLUMN,
                                  "column \"%.*s\" named in key does not exist", STR_ARGS(name)));
    for (uint32_t i = 0; i < out->columns_count; i++) {
        if (out->columns[i].column == draft->columns.data[at].id)
            return ddl_at(d, ast->node.location,
                          error_raise(d->ctx, E_DUPLICATE_COLUMN,
                                      "column \"%.*s\" appears twice in %s constraint",
                                      STR_ARGS(name), out->primary ? "primary key" : "unique"));
    }
    Column *column = &draft->columns.data[at];
    TRY(ddl_check_key_type(d, column->type));
    if (out->primary)
        column->not_null = true;
    out->name_parts[out->columns_count] = name;
    out->columns[out->columns_count++] =
        (IndexColumn){.column = column->id, .key = {.type = column->type}};
done:
    return st;
}

Status ddl_include(Ddl *d, const Column *columns, uint32_t count, Str name, IndexSpec *spec)
{
    Status st = OK;
    uint32_t at = ddl_column_at(columns, count, name);

    if (at == UINT32_MAX)
        FAIL(d->ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" does not exist", STR_ARGS(name));
    spec->included[spec->included_count++] = columns[at].id;
done:
    return st;
}

/* Rows may agree in the other columns as long as their ranges do not overlap. */
static Status make_temporal(Ddl *d, IndexSpec *spec)
{
    Status st = OK;
    uint32_t last = spec->columns_count - 1;
    Oid type = spec->columns[last].key.type.oid;

    if (type_info(type)->ops != &range_ops && !type_is_multirange(type))
        FAIL(d->ctx, E_DATATYPE_MISMATCH,
             "column \"%.*s\" in WITHOUT OVERLAPS is not a range or multirange type",
             STR_ARGS(spec->name_parts[last]));
    if (last == 0)
        FAIL(d->ctx, E_SYNTAX, "constraint using WITHOUT OVERLAPS needs at least two columns");
    for (uint32_t i = 0; i <= last; i++)
        spec->columns[i].excludes = i < last ? STR("=") : STR("&&");
    spec->is_temporal = spec->exclusion = true;
    spec->unique = false;
    spec->method = METHOD_GIST;
    TRY(ddl_check_index_spec(d, spec));
done:
    return st;
}

Status ddl_key_spec(Ddl *d, TableDraft *draft, const AstConstraint *ast, Str column, IndexSpec *out)
{
    Status st = OK;
    bool of_column = column.ptr != NULL && ast->columns.count == 0;
    const AstExclusion *exclusion =
        ast->kind == AST_CONSTR_EXCLUSION ? (const AstExclusion *)ast : NULL;
    uint32_t count = exclusion ? exclusion->keys.count : of_column ? 1 : ast->columns.count;

    if (ast->tablespace.ptr && !str_is(ast->tablespace, "pg_default"))
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "tablespace \"%.*s\" does not exist",
             STR_ARGS(ast->tablespace));
    *out = (IndexSpec){.name = ast->name,
                       .unique = !exclusion && !ast->deferrable,
                       .exclusion = exclusion != NULL,
                       .deferrable = ast->deferrable,
                       .initially_deferred = ast->initially_deferred,
                       .primary = ast->kind == AST_CONSTR_PRIMARY_KEY,
                       .constraint = true,
                       .nulls_not_distinct = ast->nulls_not_distinct};
    TRY(ddl_index_method(d, exclusion ? exclusion->method : (Str){0}, &ast->options, out));
    out->included = scope_new_array(d->scope, uint32_t, ast->including.count + 1);
    for (uint32_t i = 0; i < ast->including.count; i++)
        TRY(ddl_include(d, draft->columns.data, draft->columns.count, ast->including.items[i],
                        out));
    if (count > KEY_COLUMNS_MAX)
        FAIL(d->ctx, E_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
             KEY_COLUMNS_MAX);
    out->columns = scope_new_array(d->scope, IndexColumn, count);
    out->name_parts = scope_new_array(d->scope, Str, count);
    if (exclusion) {
        TRY(ddl_draft_seal(d, draft, false));
        TRY(ddl_exclusion_spec(d, &draft->table, exclusion, out));
    }
    for (uint32_t i = 0; !exclusion && i < count; i++)
        TRY(add_key_column(d, draft, ast, of_column ? column : ast->columns.items[i], out));
    if (ast->has_period)
        TRY(make_temporal(d, out));
    if (out->name.ptr != NULL)
        TRY(ddl_check_constraint_name(d, &draft->table, out->name));
done:
    return st;
}

// --- indexes ------------------------------------------------------------------------------------

Str ddl_name_part(const AstNode *expr)
{
    AstTarget target = {.value = (AstNode *)expr};
    Str name = ast_target_name(&target);

    return name.ptr == NULL || str_is(name, "?column?") ? STR("expr") : name;
}

Str ddl_index_name(Ddl *d, const Table *table, const IndexSpec *spec)
{
    StrList taken = {0};
    NameParts parts = {.name1 = table->object.name,
                       .label = spec->primary                                              ? "pkey"
                                : spec->exclusion && (!spec->is_temporal || spec->is_copy) ? "excl"
                                : spec->constraint                                         ? "key"
                                                                                           : "idx"};

    if (spec->name.ptr != NULL)
        return spec->name;
    if (!spec->primary) {
        StrBuf joined;
        uint32_t keys = spec->columns_count, count = keys + spec->included_count;
        Str *names = scope_new_array(d->scope, Str, count + 1);
        strbuf_init(&joined);
        for (uint32_t i = 0; i < count && joined.len < NAME_BYTES_MAX; i++) {
            names[i] = index_distinct_name(
                d->scope, names, i,
                i < keys ? spec->name_parts[i]
                         : table->columns[ddl_column_by_id(table, spec->included[i - keys])].name);
            if (i > 0)
                strbuf_append_char(&joined, '_');
            strbuf_append_str(&joined, names[i]);
        }
        parts.name2 = str_copy(d->scope, strbuf_str(&joined));
        strbuf_free(&joined);
    }
    if (spec->constraint)
        ddl_constraint_names(d, table, &taken);
    return ddl_choose_name(d, parts, table->object.schema, &taken);
}

Index *ddl_index_of_spec(Ddl *d, const Table *table, const IndexSpec *spec, Object object,
                         RelationId relation)
{
    Index *index = scope_new(d->scope, Index);

    *index = (Index){
        .object = object,
        .table = table->object.oid,
        .relation_id = relation,
        .unique = spec->unique,
        .method = spec->method,
        .exclusion = spec->exclusion,
        .is_temporal = spec->is_temporal,
        .deferrable = spec->deferrable,
        .initially_deferred = spec->initially_deferred,
        .options = spec->options,
        .primary = spec->primary,
        .clustered = relation == table->relation_id,
        .constraint = spec->constraint,
        .columns_count = spec->columns_count,
        .columns = spec->columns,
        .predicate_sql = spec->predicate_sql,
        .nulls_not_distinct = spec->nulls_not_distinct,
        .included_count = spec->included_count,
        .included = spec->included,
    };
    index->object.owner = table->object.owner;
    index->object.comment = spec->comment;
    ddl_settle_index_order(d, table, index);
    index_edition_set_current(d->scope, index);
    if (storage_has_current_format(catalog_storage(d->catalog))) /* earlier releases write none */
        index_add_cells(d->scope, index);
    return index;
}

Index *ddl_new_index(Ddl *d, const Table *table, const IndexSpec *spec, bool clustered)
{
    Object object =
        ddl_new_object(d, OBJECT_INDEX, table->object.schema, ddl_index_name(d, table, spec));
    Index *index = ddl_index_of_spec(
        d, table, spec, object, clustered ? table->relation_id : sharding_index_relation(d, table));

    if (spec->constraint)
        index->constraint_oid = catalog_new_oid(d->catalog);
    return index;
}

static bool can_have_bloom(SqlType type)
{
    return type_has_equal_bytes(type) && type.oid != OID_BOOL && type.oid != OID_TIME;
}

/* "a, b" as the ids of those columns, see catalog/table_layout.h. */
static Status bloom_ids(Ddl *d, const TableDraft *draft, Str names, Str *out)
{
    Status st = OK;
    StrBuf ids;
    Str name;

    strbuf_init(&ids);
    while (ident_next(d->scope, &names, &name)) {
        uint32_t at = ddl_column_at(draft->columns.data, draft->columns.count, name);
        if (at == UINT32_MAX)
            FAIL(d->ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" does not exist", STR_ARGS(name));
        const Column *column = &draft->columns.data[at];
        if (!can_have_bloom(column->type)) {
            st = error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                             "column \"%.*s\" cannot have a Bloom filter", STR_ARGS(name));
            error_hint(d->ctx, "Integers, texts, bytea, uuid, dates and timestamps can.");
            goto done;
        }
        strbuf_printf(&ids, ids.len ? " %u" : "%u", column->id);
    }
    if (str_trim(names).len)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "invalid value for parameter \"bloom\": \"%.*s\"",
             STR_ARGS(names));
    *out = str_copy(d->scope, strbuf_str(&ids));
done:
    strbuf_free(&ids);
    return st;
}

/* Options that list columns fold the case of unquoted names. The parser has already done that to an
   identifier, and has removed its quotes. */
static Str requoted_column(Ddl *d, const TableDraft *draft, const AstOption *option, Str value)
{
    StrBuf quoted = {0};

    if (!option->value || !ast_is(option->value, AST_TYPE_NAME) ||
        !table_layout_lists_columns(option->name) ||
        ddl_column_at(draft->columns.data, draft->columns.count, value) == UINT32_MAX)
        return value;
    sql_quote_identifier(&quoted, value);
    value = str_copy(d->scope, strbuf_str(&quoted));
    strbuf_free(&quoted);
    return value;
}

Status ddl_options_text(Ddl *d, const AstList *options, const TableDraft *draft, Str *out)
{
    Status st = OK;
    TableLayout layout = {0};
    Str colocated = {0};
    StrBuf buf;
    Str value;

    strbuf_init(&buf);
    TRY(options_check(d->ctx, d->scope, options, OPTION_TABLE));
    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        if (option->value)
            TRY(ast_option_string(d->ctx, d->scope, option, &value));
        else
            value = STR("true");
        if (str_is(option->name, "oids") || option->space.len)
            continue; /* WITH (oids = false): what old dumps say; there is no TOAST table */
        value = requoted_column(d, draft, option, value);
        if (str_is(option->name, "bloom"))
            TRY(bloom_ids(d, draft, value, &value));
        if (str_is(option->name, "incremental")) {
            TRY(ast_option_bool(d->ctx, option, &layout.is_incremental));
            value = layout.is_incremental ? STR("true") : STR("false");
        }
        TRY(iceberg_stored_value(d, option, &value));
        TRY(retention_stored_value(d, draft, option->name, &value));
        TRY(sharding_stored_value(d, draft, option, &value));
        if (str_is(option->name, "colocate_with")) {
            colocated = value;
            continue;
        }
        TRY(table_layout_set(d->ctx, &layout, option->name, value));
        if (buf.len)
            strbuf_append_char(&buf, ',');
        strbuf_printf(&buf, "%.*s=%.*s", STR_ARGS(option->name), STR_ARGS(value));
    }
    if (colocated.ptr)
        TRY(sharding_colocate(d, draft, colocated, &buf));
    *out = str_copy(d->scope, strbuf_str(&buf));
done:
    strbuf_free(&buf);
    return st;
}
