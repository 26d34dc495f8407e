// SPDX-License-Identifier: Apache-2.0
//
// Defines partition keys and attaches partitions: bounds are evaluated once, must not overlap, and
// are checked against the rows of the new and the default partition.
#include "catalog/constraint/violation.h"
#include "catalog/external/external.h"
#include "catalog/partition/key_class.h"
#include "catalog/routine/routine.h"
#include "catalog/types/collation.h"
#include "catalog/types/domain.h"
#include "catalog/types/row_type.h"
#include "catalog/types/system_column.h"
#include "commands/acl/privilege.h"
#include "commands/incremental/incremental_ddl.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/stored/stored.h"
#include "commands/table/foreign_key.h"
#include "commands/table/index_method.h"
#include "commands/types/family_ddl.h"
#include "commands/types/typed_table.h"
#include "func/hash/partition_hash.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"
#include "sql/stored/stored.h"
#include "types/cast.h"
#include "types/ops.h"

const ClassCommands partition_commands = {0};

static const Table *table_of(const Ddl *d, Oid oid)
{
    return (const Table *)catalog_by_oid(d->catalog, oid);
}

static Status key_column(Ddl *d, const Table *table, const AstNode *ast, PartitionKey *key,
                         PartitionColumn *out, Str *locale)
{
    Status st = OK;
    PositionList used = {0};
    Expr *bound;

    const AstNames *path = ast_is(ast, AST_COLUMN_REF) ? &((const AstColumnRef *)ast)->path : NULL;

    if (path && path->count == 1 && is_system_column(path->items[0]))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "cannot use system column \"%.*s\" in partition key", STR_ARGS(path->items[0]));
    TRY(sql_bind_expr(d->ctx, d->scope, d->bind, ast, table, (SqlType){0}, &bound));
    ddl_expr_columns(d, bound, &used);
    if (!ddl_is_immutable(d, bound))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "functions in partition key expression must be marked IMMUTABLE");
    if (used.count == 0)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "cannot use constant expression as partition key");
    for (uint32_t i = 0; i < used.count; i++) {
        const Column *column = &table->columns[used.data[i]];
        if (column->generated == GENERATED_STORED)
            FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
                 "cannot use generated column in partition key");
        class_depend(d->scope, &key->head,
                     (Dependency){.oid = table->object.oid, .attnum = column->id + 1});
        out->attnum = bound->kind == EXPR_COLUMN ? column->id + 1 : 0;
    }
    out->type = out->attnum ? bound->type : sql_type(bound->type.oid);
    if (out->type.oid == OID_RECORD)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
             "a partition key cannot have the pseudo-type record");
    TRY(ddl_check_key_type(d, out->type));
    if (catalog_is_nondeterministic(d->catalog, bound->collation) ||
        (key->strategy == PARTITION_RANGE && type_is_collatable(out->type.oid) &&
         out->type.oid != OID_NAME && !type_info(out->type.oid)->extension))
        *locale = catalog_collation_locale(d->catalog, bound->collation);
    bool is_hashed = bound->kind == EXPR_FUNC && bound->func.info->oid == PARTITION_HASH_FUNC_OID;
    if (type_is_row(out->type.oid) ||
        (locale->len && key->strategy != PARTITION_HASH &&
         !key_type_takes_collation(out->type.oid)) ||
        (key->strategy == PARTITION_HASH && !is_hashed && !partition_hash_supports(out->type.oid)))
        return ddl_unsupported(
            d, -1,
            scope_printf(d->scope, "this partitioning by type %s is", ddl_type_name(d, out->type)),
            NULL);
    TRY(ddl_store_expr(d, ast, table, (SqlType){0}, &out->sql));
    ddl_depend_on_text(d, &key->head, out->sql);
done:
    return st;
}

static Status set_key_class(Ddl *d, const AstIndexKey *ast, PartitionKey *key, uint32_t at,
                            Str locale)
{
    Status st = OK;
    IndexColumn column = {.key.type = key->columns[at].type};
    IndexMethod method = partition_key_method(key);

    TRY(ddl_index_opclass(d, method, ast, &column));
    if (column.opclass == OID_INVALID)
        return OK;
    if (locale.len) /* the pattern classes would ignore it */
        return ddl_unsupported(d, -1, "this operator class with a collation in a partition key is",
                               "Write COLLATE \"C\".");
    property_set(d->scope, &key->head.object, "",
                 (Property){scope_printf(d->scope, PROPERTY_KEY_CLASS, at),
                            scope_printf(d->scope, "%u", column.opclass)});
done:
    return st;
}

static AstNode *call_of(Ddl *d, AstName name, AstNode *first, AstNode *second)
{
    AstFuncCall *call = ast_new(d->scope, AST_FUNC_CALL, AstFuncCall, -1);

    call->name = name;
    call->args = ast_list(d->scope, (AstNode *[]){first, second}, 2);
    return &call->node;
}

/* Replaces *value by the call that hashes it with the class's function. */
static Status hash_with_class(Ddl *d, const Table *table, const UserOpClass *opclass,
                              AstNode **value)
{
    Status st = OK;
    const char *name = opclass->head.object.name.ptr;
    const FamilyMember *member =
        opfamily_find_member(d->catalog, &(FamilyMember){.family = opclass->family,
                                                         .number = HASH_EXTENDED_FUNCTION,
                                                         .left = opclass->type,
                                                         .right = opclass->type});
    AstNode *seed;
    Expr *bound;

    TRY(sql_bind_expr(d->ctx, d->scope, d->bind, *value, table, (SqlType){0}, &bound));
    Oid type = catalog_declared_type(d->catalog, opclass->type).base.oid;
    if (bound->type.oid != type && cast_find(bound->type.oid, type, CAST_IMPLICIT) != CAST_BINARY)
        FAIL(d->ctx, E_DATATYPE_MISMATCH, "operator class \"%s\" does not accept data type %s",
             name, ddl_type_name(d, bound->type));
    if (member == NULL)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "operator class \"%s\" of access method hash is missing support function 2", name);
    const Routine *routine = catalog_routine(d->catalog, member->target);
    const Object *own = routine ? &routine->head.object : NULL;
    AstName function = {.schema =
                            own ? catalog_by_oid(d->catalog, own->schema)->name : STR("pg_catalog"),
                        .name = own ? own->name : str_from(func_by_oid(member->target)->name)};

    TRY(sql_parse_expr(d->ctx, d->scope,
                       str_from(scope_printf(d->scope, "%lld", (long long)PARTITION_HASH_SEED)),
                       &seed));
    *value =
        call_of(d, (AstName){.schema = STR("pg_catalog"), .name = STR(PARTITION_HASH_FUNCTION)},
                *value, call_of(d, function, *value, seed));
done:
    return st;
}

static Status add_key_column(Ddl *d, const Table *table, const AstIndexKey *ast, PartitionKey *key,
                             uint32_t at, Str *locale)
{
    Status st = OK;
    const Object *opclass =
        key->strategy == PARTITION_HASH && ast->opclass.name.ptr
            ? ddl_find_by_method(d, OBJECT_OPERATOR_CLASS, METHOD_HASH, &ast->opclass)
            : NULL;
    AstNode *value = ast->expr;
    uint32_t place = 0;

    if (opclass) {
        TRY(ddl_check_usage(d, &ast->opclass));
        TRY(hash_with_class(d, table, (const UserOpClass *)opclass, &value));
    }
    TRY(key_column(d, table, value, key, (PartitionColumn *)&key->columns[at], locale));
    if (opclass == NULL)
        return set_key_class(d, ast, key, at, *locale);
    class_depend(d->scope, &key->head, (Dependency){.oid = opclass->oid});
    while (key->head.depends[place].oid != opclass->oid)
        place++;
    property_set(d->scope, &key->head.object, "",
                 (Property){scope_printf(d->scope, PROPERTY_KEY_USER_CLASS, at),
                            scope_printf(d->scope, "%u", place)});
done:
    return st;
}

static Status create_key(Ddl *d, const Table *table, const AstPartitionKey *ast)
{
    Status st = OK;
    PartitionColumn *columns = scope_new_array(d->scope, PartitionColumn, ast->columns.count);
    PartitionKey key = {
        .head = ddl_class_new_part(d, OBJECT_PARTITION_KEY, &table->object, table->object.name),
        .strategy = (PartitionStrategy)ast->strategy.ptr[0],
        .columns = columns,
        .columns_count = ast->columns.count};

    if (key.strategy == PARTITION_LIST && key.columns_count > 1)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "cannot use \"list\" partition strategy with more than one column");
    if (key.columns_count > PARTITION_KEYS_MAX)
        FAIL(d->ctx, E_TOO_MANY_COLUMNS, "cannot partition using more than %d columns",
             PARTITION_KEYS_MAX);
    Str *locales = scope_new_array(d->scope, Str, key.columns_count);
    for (uint32_t i = 0; i < key.columns_count; i++) {
        TRY(add_key_column(d, table, (const AstIndexKey *)ast->columns.items[i], &key, i,
                           &locales[i]));
        if (locales[i].len)
            key.locales_count = key.columns_count;
    }
    key.locales = locales;
    TRY(ddl_class_put(d, &key.head));
done:
    return st;
}

static bool is_word(const AstNode *node, const char *word)
{
    const AstColumnRef *ref = (const AstColumnRef *)node;

    return ast_is(node, AST_COLUMN_REF) && ref->path.count == 1 && str_is(ref->path.items[0], word);
}

static Status bound_value(Ddl *d, const PartitionKey *key, SqlType type, const AstNode *ast,
                          BoundValue *out)
{
    Status st = OK;
    TypeIoContext io = stored_io(d->catalog);
    StrBuf text = {0}, sql = {0};
    Vector result;
    Expr *expr;

    out->kind = is_word(ast, "minvalue")   ? BOUND_MINVALUE
                : is_word(ast, "maxvalue") ? BOUND_MAXVALUE
                                           : BOUND_VALUE;
    if (out->kind != BOUND_VALUE && key->strategy == PARTITION_RANGE)
        return OK;
    TRY(sql_bind_expr(d->ctx, d->scope, d->bind, ast, NULL, type, &expr));
    TRY(exec_eval(d->ctx, d->scope, expr, &d->env->exec, NULL, &result));
    Datum value = datum_from_vector(&result, 0);
    if (value.is_null && key->strategy == PARTITION_RANGE)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "cannot specify NULL in range bound");
    if (value.is_null) {
        out->kind = BOUND_NULL;
        return OK;
    }
    type_output_datum(&text, &value, &io);
    sql_quote_literal(&sql, strbuf_str(&text));
    if (type_is_user(type.oid))
        strbuf_printf(&sql, "::\"#%u=\"%s", catalog_type_object(d->catalog, type.oid)->oid,
                      type_info(type.oid)->element ? "[]" : "");
    else if (type_info(type.oid)->extension)
        strbuf_printf(&sql, "::\"#%u\".%s",
                      catalog_extension(d->catalog, type_info(type.oid)->extension)->oid,
                      type_format(d->scope, type));
    else
        strbuf_printf(&sql, "::%s", type_format(d->scope, type));
    out->bytes = str_copy(d->scope, datum_flat_bytes(&value));
    out->sql =
        str_copy(d->scope, strbuf_str(type.oid == OID_INT4 && value.int32 >= 0 ? &text : &sql));
done:
    strbuf_free(&text);
    strbuf_free(&sql);
    return st;
}

/* A bound of a column must be a value of the column's domain. */
static Status check_bound_domain(Ddl *d, const PartitionKey *key, uint32_t column,
                                 const BoundValue *value)
{
    Status st = OK;
    const Table *table = table_of(d, key->head.parent);
    uint32_t attnum = key->columns[column].attnum;
    Oid domain = attnum ? table->columns[ddl_column_by_id(table, attnum - 1)].domain : OID_INVALID;
    Str sql = value->kind == BOUND_NULL ? STR("NULL") : value->sql;
    Vector unused;
    Expr *cast;

    if (domain == OID_INVALID || sql.len == 0)
        return OK;
    sql = str_from(scope_printf(d->scope, "(%.*s)::\"#%u\"%s", STR_ARGS(sql),
                                domain_without_array(domain), domain_is_array(domain) ? "[]" : ""));
    TRY(ddl_bind_stored(d, NULL, sql, sql_type(OID_INVALID), &cast));
    TRY(exec_eval(d->ctx, d->scope, cast, &d->env->exec, NULL, &unused));
done:
    return st;
}

static Status make_bound(Ddl *d, const PartitionKey *key, const AstPartitionBound *ast,
                         Partition *out)
{
    Status st = OK;
    uint32_t count = ast->values.count + ast->upper.count;
    BoundValue *values = scope_new_array(d->scope, BoundValue, count + 1);
    bool is_hash = key->strategy == PARTITION_HASH;

    if (ast->is_default ? is_hash : ast->strategy != (char)key->strategy)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "invalid bound specification for a %s partition",
             is_hash                           ? "hash"
             : key->strategy == PARTITION_LIST ? "list"
                                               : "range");
    if (is_hash && ast->remainder >= ast->modulus)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
             "remainder for hash partition must be less than modulus");
    if (ast->upper.count &&
        (ast->values.count != key->columns_count || ast->upper.count != key->columns_count))
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
             "FROM and TO must specify exactly one value per partitioning column");
    for (uint32_t i = 0; i < count; i++) {
        uint32_t column = i % key->columns_count;
        TRY(bound_value(d, key, key->columns[column].type,
                        i < ast->values.count ? ast->values.items[i] : ast->upper.items[column],
                        &values[i]));
        TRY(check_bound_domain(d, key, column, &values[i]));
        if (column && values[i - 1].kind != BOUND_VALUE && values[i].kind != values[i - 1].kind)
            FAIL(d->ctx, E_DATATYPE_MISMATCH,
                 "every bound following MINVALUE or MAXVALUE must be the same");
    }
    out->is_default = ast->is_default;
    out->values = values;
    out->values_count = count;
    out->modulus = is_hash ? (uint32_t)ast->modulus : 0;
    out->remainder = is_hash ? (uint32_t)ast->remainder : 0;
done:
    return st;
}

static Status check_overlap(Ddl *d, const PartitionKey *key, const Partition *added,
                            ClassObjects all)
{
    Status st = OK;
    const char *name = table_of(d, added->table)->object.name.ptr;
    const Partition *conflict = NULL;
    PartitionSpans spans = {0};

    partition_add_spans(d->scope, key, added, &spans);
    if (spans.count && str_compare(spans.data[0].low, spans.data[0].high) >= 0)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "empty range bound specified for partition \"%s\"", name);
    for (uint32_t i = 0; i < all.count; i++) {
        const Partition *other = (const Partition *)all.data[i];
        uint32_t modulus = MIN(added->modulus, other->modulus);
        if (modulus && MAX(added->modulus, other->modulus) % modulus)
            FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
                 "every hash partition modulus must be a factor of the next larger modulus");
        if (modulus ? added->remainder % modulus == other->remainder % modulus
                    : added->is_default && other->is_default)
            conflict = other;
        partition_add_spans(d->scope, key, other, &spans);
    }
    partition_sort_spans(&spans);
    for (uint32_t i = 1; !conflict && i < spans.count; i++) {
        const PartitionSpan *a = &spans.data[i - 1], *b = &spans.data[i];
        if (a->partition != b->partition && str_compare(b->low, a->high) < 0)
            conflict = a->partition == added ? b->partition : a->partition;
    }
    if (conflict)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "partition \"%s\" %s partition \"%s\"", name,
             added->is_default ? "conflicts with existing default" : "would overlap",
             table_of(d, conflict->table)->object.name.ptr);
done:
    return st;
}

static Status check_rows(Ddl *d, Oid table, const char *subject)
{
    Status st = OK;
    Str constraint = partition_constraint(d->catalog, d->scope, table);
    OidList tables = {0};
    AstNode *violation;
    bool found;

    TRY(sql_parse_expr(d->ctx, d->scope,
                       str_from(scope_printf(d->scope, "NOT %.*s", STR_ARGS(constraint))),
                       &violation));
    array_push(d->scope, &tables, table);
    for (uint32_t i = 0; i < tables.count; i++) {
        TRY(ddl_open_partitions(d, tables.data[i], TABLE_ACCESS_EXCLUSIVE, &tables));
        TRY(ddl_any_row(d, table_of(d, tables.data[i]), violation, &found));
        if (!found)
            continue;
        const Object *violated = &table_of(d, tables.data[i])->object;
        st = error_raise(d->ctx, E_CHECK_VIOLATION,
                         "partition constraint of %s \"%s\" is violated by some row", subject,
                         violated->name.ptr);
        violation_in_table(d->ctx, d->catalog, violated, NULL, NULL);
        break;
    }
done:
    return st;
}
#define LEVELS_MAX 32

static uint32_t levels_below(Ddl *d, Oid table)
{
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_PARTITION, table);
    uint32_t most = 0;

    for (uint32_t i = 0; i < all.count; i++) {
        uint32_t levels = 1 + levels_below(d, ((const Partition *)all.data[i])->table);
        most = MAX(most, levels);
    }
    return most;
}

static Status check_row_triggers(Ddl *d, const Table *table)
{
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_TRIGGER, table->object.oid);

    for (uint32_t i = 0; i < all.count; i++) {
        const Trigger *trigger = (const Trigger *)all.data[i];
        if ((trigger->type & TRIGGER_ROW) && (trigger->old_table.len || trigger->new_table.len))
            return error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                               "trigger \"%s\" prevents table \"%s\" from becoming a partition",
                               trigger->head.object.name.ptr, table->object.name.ptr);
    }
    return OK;
}

static Status check_attachable(Ddl *d, const Table *parent, const Table *table)
{
    Status st = OK;
    const char *name = table->object.name.ptr;
    uint32_t levels = levels_below(d, table->object.oid);

    if (catalog_partition(d->catalog, d->scope, table->object.oid))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%s\" is already a partition", name);
    TRY(ddl_check_untyped(d, &table->object, "attach as partition a"));
    if (ddl_is_in_family(d, table->object.oid))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "cannot attach inheritance %s as partition",
             inheritance_has_children(d->catalog, d->scope, table->object.oid) ? "parent"
                                                                               : "child");
    if (table->definition ||
        catalog_is_temp(d->catalog, &table->object) != catalog_is_temp(d->catalog, &parent->object))
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%s\" is not a table of the same persistence as \"%s\"",
             name, parent->object.name.ptr);
    for (const Table *above = parent; above;
         above = catalog_partition_parent(d->catalog, d->scope, above->object.oid)) {
        if (above->object.oid == table->object.oid)
            FAIL(d->ctx, E_DUPLICATE_TABLE, "circular inheritance not allowed");
        if (++levels > LEVELS_MAX)
            FAIL(d->ctx, E_PROGRAM_LIMIT_EXCEEDED, "partitions can be nested at most %d deep",
                 LEVELS_MAX);
    }
    for (uint32_t i = 0; i < parent->columns_count; i++) {
        const Column *wanted = &parent->columns[i];
        uint32_t at = ddl_column_at(table->columns, table->columns_count, wanted->name);
        if (at == UINT32_MAX)
            FAIL(d->ctx, E_DATATYPE_MISMATCH, "child table is missing column \"%s\"",
                 wanted->name.ptr);
        const Column *column = &table->columns[at];
        if (!type_equal(column->type, wanted->type) || column->domain != wanted->domain ||

            (column->generated == GENERATED_STORED) != (wanted->generated == GENERATED_STORED))
            FAIL(d->ctx, E_DATATYPE_MISMATCH,
                 "child table \"%s\" has different type for column \"%s\"", name, wanted->name.ptr);
        /* Writes through the parent compute the parent's expression. */
        if (wanted->generated == GENERATED_STORED &&
            !ddl_same_check(d, parent, wanted->default_sql, table, column->default_sql))
            FAIL(d->ctx, E_DATATYPE_MISMATCH,
                 "column \"%s\" in child table has a conflicting generation expression",
                 wanted->name.ptr);
        if (column->collation != wanted->collation)
            FAIL(d->ctx, E_COLLATION_MISMATCH,
                 "child table \"%s\" has different collation for column \"%s\"", name,
                 wanted->name.ptr);
        TRY(ddl_check_child_not_null(d, parent, wanted, table));
    }
    if (table->columns_count != parent->columns_count)
        FAIL(d->ctx, E_DATATYPE_MISMATCH,
             "table \"%s\" contains a column not found in parent \"%s\"", name,
             parent->object.name.ptr);
done:
    return st;
}

static Status attach(Ddl *d, const Table *parent, const Table *table, const AstPartitionBound *ast)
{
    Status st = OK;
    Oid oid = table->object.oid;
    const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, parent->object.oid);
    Partition partition = {.head = ddl_class_new_part(d, OBJECT_PARTITION, &parent->object,
                                                      partition_object_name(d->scope, oid)),
                           .table = oid};
    ClassObjects siblings =
        catalog_parts(d->catalog, d->scope, OBJECT_PARTITION, parent->object.oid);

    if (key == NULL)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "\"%s\" is not partitioned",
             parent->object.name.ptr);
    TRY(check_attachable(d, parent, table));
    TRY(ddl_check_child_checks(d, parent, table, true));
    TRY(ddl_check_partition_foreign_keys(d, parent, table));
    TRY(check_row_triggers(d, table));
    TRY(make_bound(d, key, ast, &partition));
    TRY(check_overlap(d, key, &partition, siblings));
    class_depend(d->scope, &partition.head, (Dependency){.oid = oid, .automatic = true});
    TRY(ddl_class_put(d, &partition.head));
    TRY(check_rows(d, oid, "relation"));
    for (uint32_t i = 0; i < siblings.count; i++) {
        const Partition *other = (const Partition *)siblings.data[i];
        if (!other->is_default)
            continue;
        TRY(ddl_lock(d, other->table, TABLE_ACCESS_EXCLUSIVE));
        TRY(check_rows(d, other->table, "default partition"));
    }
    TRY(ddl_inherit(d, parent->object.oid, oid, (OidList){0}));
    TRY(ddl_inherit_triggers(d, parent->object.oid, oid));
    TRY(incremental_ddl_relink(d, parent->object.oid, oid));
done:
    return st;
}

Status ddl_create_partitioning(Ddl *d, Oid table, const AstCreateTable *ast)
{
    Status st = OK;
    const Object *parent;

    if (ast->partition_by)
        TRY(create_key(d, table_of(d, table), ast->partition_by));
    TRY(ddl_propagate(d, table, (OidList){0}, true));
    if (ast->partition_of == NULL)
        return OK;
    TRY(ddl_open(d, &((const AstTableRef *)ast->inherits.items[0])->name,
                 (OpenSpec){.kind = OBJECT_TABLE, .lock = TABLE_ACCESS_EXCLUSIVE}, &parent));
    TRY(attach(d, (const Table *)parent, table_of(d, table), ast->partition_of));
done:
    return st;
}

Status ddl_attach_partition(Ddl *d, Oid parent, const AstPartitionBound *ast)
{
    Status st = OK;
    const Object *object = catalog_by_oid(d->catalog, parent), *added;

    TRY(ddl_open(d, &ast->table->name,
                 (OpenSpec){.kind = object->kind, .lock = TABLE_ACCESS_EXCLUSIVE}, &added));
    if (object->kind == OBJECT_TABLE)
        return attach(d, (const Table *)object, (const Table *)added, ast);
    const Table *owner =
        catalog_partition_parent(d->catalog, d->scope, ((const Index *)added)->table);

    if (owner == NULL || owner->object.oid != ((const Index *)object)->table)
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "index \"%s\" is not an index for any partition of the table of \"%s\"",
             added->name.ptr, object->name.ptr);
    /* An index with the right definition is attached already. */
    const Index *index = (const Index *)added,
                *above = partition_matching_index(table_of(d, index->table), index, owner);
    if (above == NULL)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "cannot attach index \"%s\" as a partition of index \"%s\"", added->name.ptr,
             object->name.ptr);
done:
    return st;
}
