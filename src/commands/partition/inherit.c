// SPDX-License-Identifier: Apache-2.0
//
// Keeps partitions in step with their parent. Column changes are repeated on each partition; a
// missing index or constraint is created from the text of the parent's.
#include "catalog/constraint/not_null.h"
#include "commands/acl/privilege.h"
#include "commands/constraint/not_null_family.h"
#include "commands/introspect/describe.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/stored/stored.h"
#include "commands/table/alter_int.h"
#include "commands/table/foreign_key.h"
#include "sql/parse/parse.h"
#include "types/collation/key_collation.h"

Status ddl_open_partition(Ddl *d, Oid partition, TableLock lock, OidList *out)
{
    Status st = OK;

    TRY(ddl_lock(d, partition, lock));
    ddl_permit(d, partition);
    array_push(d->scope, out, partition);
done:
    return st;
}

Status ddl_open_partitions(Ddl *d, Oid table, TableLock lock, OidList *out)
{
    Status st = OK;
    ClassObjects all = catalog_partitions(d->catalog, d->scope, table);

    for (uint32_t i = 0; i < all.count; i++)
        TRY(ddl_open_partition(d, ((const Partition *)all.data[i])->table, lock, out));
done:
    return st;
}

Status ddl_parse_definition(Ddl *d, DefinitionKind kind, Oid object, const char *prefix,
                            AstNode **out)
{
    Status st = OK;
    AstList parsed;
    Str text;

    TRY(describe_definition(d->ctx, d->scope, d->bind, kind, object, &text));
    TRY(sql_parse(d->ctx, d->scope,
                  str_from(scope_printf(d->scope, "%s%.*s", prefix, STR_ARGS(text))), &parsed));
    *out = ((AstStatement *)parsed.items[0])->body;
done:
    return st;
}

/* Without NOT VALID. */
static Str constraint_text(Ddl *d, Oid constraint)
{
    Str text = {0}, suffix = STR(" NOT VALID");

    if (describe_definition(d->ctx, d->scope, d->bind, DEFINITION_CONSTRAINT, constraint, &text) !=
        OK)
        error_clear(d->ctx);
    if (text.len > suffix.len &&
        str_equal(str_make(text.ptr + text.len - suffix.len, suffix.len), suffix))
        text.len -= suffix.len;
    return text;
}

Status ddl_check_partition_foreign_keys(Ddl *d, const Table *parent, const Table *partition)
{
    for (uint32_t i = 0; i < parent->foreign_keys_count; i++) {
        for (uint32_t k = 0; k < partition->foreign_keys_count; k++) {
            const ForeignKey *wanted = &parent->foreign_keys[i], *own = &partition->foreign_keys[k];

            if (wanted->not_enforced == own->not_enforced)
                continue;
            Str firm = constraint_text(d, own->not_enforced ? wanted->oid : own->oid);
            Str loose = constraint_text(d, own->not_enforced ? own->oid : wanted->oid);

            if (str_is(loose, scope_printf(d->scope, "%.*s NOT ENFORCED", STR_ARGS(firm))))
                return error_raise(d->ctx, E_INVALID_OBJECT_DEFINITION,
                                   "constraint \"%.*s\" enforceability conflicts with constraint "
                                   "\"%.*s\" on relation \"%.*s\"",
                                   STR_ARGS(wanted->name), STR_ARGS(own->name),
                                   STR_ARGS(partition->object.name));
        }
    }
    return OK;
}

/* The partition's own partitions follow through ddl_propagate. */
static Status validate_below(Ddl *d, Oid partition, Str name)
{
    Status st = OK;
    AstAlterCommand command = {.kind = AST_ALTER_VALIDATE_CONSTRAINT, .name = name};
    bool is_alone = alter_begin(d);

    alter_change(d, partition);
    TRY(alter_validate_constraint(d, partition, &command));
    if (is_alone)
        TRY(alter_finish(d));
done:
    return st;
}

/* If the partition has it under that name, it only has to become as valid as the parent's. An equal
 * foreign key with another name is replaced, or its actions would run twice. */
static Status copy_constraint(Ddl *d, Oid constraint, Str name, bool not_valid, Oid partition)
{
    Status st = OK;
    const Table *table = alter_table_now(d, partition);
    Str wanted = constraint_text(d, constraint);
    AstNode *ast;

    for (uint32_t i = 0; i < table->checks_count; i++) {
        if (!str_equal(table->checks[i].name, name))
            continue;
        Str own = constraint_text(d, table->checks[i].oid);
        if (str_is(wanted, scope_printf(d->scope, "%.*s NOT ENFORCED", STR_ARGS(own))))
            return OK; /* a partition may be stricter */
        if (str_equal(own, wanted))
            return table->checks[i].not_valid && !not_valid ? validate_below(d, partition, name)
                                                            : OK;
    }
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        const ForeignKey *key = &table->foreign_keys[i];
        if (!str_equal(constraint_text(d, key->oid), wanted))
            continue;
        if (str_equal(key->name, name))
            return key->not_valid && !not_valid ? validate_below(d, partition, name) : OK;
        if (!partition_inherited_constraint(d->catalog, d->scope, table, key->name))
            TRY(ddl_drop_foreign_key(d, partition, key->oid));
    }
    TRY(ddl_parse_definition(d, DEFINITION_CONSTRAINT, constraint, "ALTER TABLE t ADD ", &ast));
    AstConstraint *copy =
        ((AstAlterCommand *)((AstAlterTable *)ast)->commands.items[0])->constraint;
    copy->name = name;
    Str text = d->bind->text;

    d->bind->text = (Str){0}; /* the client has not written the copy */
    st = alter_add_constraint(d, partition, copy, (Str){0});
    d->bind->text = text;
done:
    return st;
}

static Status parse_stored(Ddl *d, Str sql, AstNode **out)
{
    return sql_parse_expr(d->ctx, d->scope, ddl_display_expr(d->bind, d->scope, sql), out);
}

/* Absent if it is the name that a written key would get. */
static Str copied_key_name(Ddl *d, const Index *index, Oid partition)
{
    const Table *parent = alter_table_now(d, index->table);
    uint32_t keys = index->columns_count, count = keys + index->included_count;
    IndexSpec spec = {.constraint = true,
                      .exclusion = true,
                      .is_temporal = true,
                      .is_copy = true,
                      .columns_count = count,
                      .name_parts = scope_new_array(d->scope, Str, count)};

    if (!index->is_temporal || index->primary)
        return (Str){0};
    for (uint32_t i = 0; i < count; i++) {
        uint32_t id = i < keys ? index->columns[i].column : index->included[i - keys];

        spec.name_parts[i] = parent->columns[ddl_column_by_id(parent, id)].name;
    }
    return ddl_index_name(d, alter_table_now(d, partition), &spec);
}

static Status copy_index(Ddl *d, const Index *index, Oid partition)
{
    Status st = OK;
    BindEnv *outer = d->bind;
    AstNode *ast;

    if (index->constraint)
        return copy_constraint(d, index->constraint_oid, copied_key_name(d, index, partition),
                               false, partition);
    TRY(ddl_parse_definition(d, DEFINITION_INDEX, index->object.oid, "", &ast));
    AstCreateIndex *create = (AstCreateIndex *)ast;
    d->bind = ddl_display_env(d->scope, outer);
    /* Indexes are matched by their stored text, which the printed definition may respell. */
    for (uint32_t i = 0; i < create->keys.count; i++) {
        AstIndexKey *key = (AstIndexKey *)create->keys.items[i];

        if (key->expr && index->columns[i].expr_sql.len)
            TRY(parse_stored(d, index->columns[i].expr_sql, &key->expr));
    }
    if (create->where)
        TRY(parse_stored(d, index->predicate_sql, &create->where));
    create->name = (Str){0};
    create->table = (AstTableRef *)ddl_ast_table(d, catalog_by_oid(d->catalog, partition));
    TRY(ddl_create_index(d, create));
done:
    d->bind = outer;
    return st;
}

OidList ddl_index_oids(Ddl *d, Oid table)
{
    const Table *now = alter_table_now(d, table);
    OidList oids = {0};

    for (uint32_t i = 0; i < now->indexes_count; i++)
        array_push(d->scope, &oids, now->indexes[i]->object.oid);
    return oids;
}

static bool is_listed(OidList oids, Oid oid)
{
    for (uint32_t i = 0; i < oids.count; i++) {
        if (oids.data[i] == oid)
            return true;
    }
    return false;
}

/* Whether the check stands for a NOT NULL that the partition has too, under any name. */
static bool has_not_null_of(const Table *parent, const CheckConstraint *check,
                            const Table *partition)
{
    if (check->not_null_attnum == 0)
        return false;
    const Column *own = table_column_named(
        partition, parent->columns[ddl_column_by_id(parent, check->not_null_attnum - 1)].name);

    return own && (own->not_null || not_null_pending(partition, own));
}

Status ddl_inherit(Ddl *d, Oid parent, Oid partition, OidList older)
{
    Status st = OK;
    const Table *from = alter_table_now(d, parent);
    OidList own = ddl_index_oids(d, partition);

    for (uint32_t i = 0; i < from->indexes_count; i++) {
        if (is_listed(older, from->indexes[i]->object.oid))
            continue;
        const Index *match =
            partition_matching_index(from, from->indexes[i], alter_table_now(d, partition));

        if (match == NULL)
            TRY(copy_index(d, from->indexes[i], partition));
        /* A match that was made ON ONLY the partition is passed on like a copy. */
        for (uint32_t k = 0; match && k < own.count; k++) {
            if (own.data[k] == match->object.oid)
                own.data[k] = own.data[--own.count];
        }
    }
    for (uint32_t i = 0; i < from->checks_count; i++) {
        const CheckConstraint *check = &from->checks[i];

        if (!has_not_null_of(from, check, alter_table_now(d, partition)))
            TRY(copy_constraint(d, check->oid, check->name, check->not_valid, partition));
    }
    for (uint32_t i = 0; i < from->foreign_keys_count; i++)
        TRY(copy_constraint(d, from->foreign_keys[i].oid, from->foreign_keys[i].name,
                            from->foreign_keys[i].not_valid, partition));
    TRY(ddl_propagate(d, partition, own, false));
done:
    return st;
}

/* Under a nondeterministic collation, an index takes texts for equal that only the same collation
 * keeps in one partition. */
static bool has_coarser_equality(const IndexColumn *column, Str key_locale)
{
    const KeyCollation *collation = column->key.collation;

    return collation && locale_is_nondeterministic(collation->locale) &&
           !str_equal(collation->locale, key_locale);
}

/* Each partition enforces a key by itself, so equal keys must fall into the same partition. */
static bool covers_key(const Index *index, const PartitionKey *key)
{
    for (uint32_t i = 0; i < key->columns_count; i++) {
        bool found = false;
        for (uint32_t k = 0; key->columns[i].attnum && k < index->columns_count; k++)
            found |= (index->columns[k].column == key->columns[i].attnum - 1 ||
                      str_equal(index->columns[k].expr_sql, key->columns[i].sql)) && /* "(c)" */
                     (!index->exclusion || str_is(index->columns[k].excludes, "=")) &&
                     !has_coarser_equality(&index->columns[k], partition_key_locale(key, i));
        if (!found)
            return false;
    }
    return true;
}

Status ddl_propagate(Ddl *d, Oid table, OidList older, bool only)
{
    Status st = OK;
    const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, table);
    OidList partitions = {0};

    if (key == NULL)
        return OK;
    const Table *now = alter_table_now(d, table);
    for (uint32_t i = 0; i < now->checks_count; i++) {
        if (now->checks[i].no_inherit)
            FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
                 "cannot add NO INHERIT constraint to partitioned table \"%s\"",
                 now->object.name.ptr);
    }
    for (uint32_t i = 0; i < now->indexes_count; i++) {
        const Index *index = now->indexes[i];

        if (index->exclusion && !index->is_temporal && !covers_key(index, key))
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
                 "exclusion constraint on partitioned table must compare all partitioning columns "
                 "with =");
        if ((index->unique || index->constraint) && !covers_key(index, key))
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
                 "unique constraint on partitioned table must include all partitioning columns");
    }
    if (!only)
        TRY(ddl_open_partitions(d, table, TABLE_SHARE_ROW_EXCLUSIVE, &partitions));
    for (uint32_t i = 0; i < partitions.count; i++)
        TRY(ddl_inherit(d, table, partitions.data[i], older));
done:
    return st;
}

static bool changes_columns(AstAlterKind kind)
{
    return kind == AST_ALTER_ADD_COLUMN || kind == AST_ALTER_DROP_COLUMN ||
           kind == AST_ALTER_COLUMN_TYPE;
}

static bool is_repeated(AstAlterKind kind)
{
    return changes_columns(kind) || kind == AST_ALTER_SET_DEFAULT ||
           kind == AST_ALTER_DROP_DEFAULT || kind == AST_ALTER_SET_NOT_NULL ||
           kind == AST_ALTER_DROP_NOT_NULL || kind == AST_ALTER_DROP_EXPRESSION ||
           kind == AST_ALTER_DROP_CONSTRAINT || kind == AST_ALTER_VALIDATE_CONSTRAINT ||
           kind == AST_ALTER_ALTER_CONSTRAINT || kind == AST_ALTER_TRIGGER_MODE ||
           kind == AST_ALTER_ALL_TRIGGERS;
}

/* The partitions of a serial column draw from the parent's sequence. */
Status ddl_pass_on_column(Ddl *d, Oid parent, AstAlterCommand *command)
{
    Status st = OK;
    const Table *table = alter_table_now(d, parent);
    const Column *added =
        &table->columns[ddl_column_at(table->columns, table->columns_count, command->column->name)];
    AstList parsed;

    if (column_is_identity(added))
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
             "cannot recursively add identity column to table that has child tables");
    if (!added->sequence)
        return OK;
    const char *sql = scope_printf(d->scope, "ALTER TABLE t ADD c %s NOT NULL DEFAULT %.*s",
                                   ddl_type_name(d, added->type), STR_ARGS(added->default_sql));

    TRY(sql_parse(d->ctx, d->scope, str_from(sql), &parsed));
    const AstAlterTable *alter = (const AstAlterTable *)((AstStatement *)parsed.items[0])->body;

    command->column = ((const AstAlterCommand *)alter->commands.items[0])->column;
    command->column->name = added->name;
done:
    return st;
}

static bool is_not_null_everywhere(Ddl *d, const OidList *partitions, Str column)
{
    for (uint32_t i = 0; i < partitions->count; i++) {
        const Table *table = alter_table_now(d, partitions->data[i]);
        uint32_t at = ddl_column_at(table->columns, table->columns_count, column);

        if (at != UINT32_MAX && !table->columns[at].not_null)
            return false;
    }
    return true;
}

/* Why the command cannot leave out the partitions; NULL if it can. */
static const char *only_obstacle(Ddl *d, const Table *table, const AstAlterCommand *command,
                                 const OidList *partitions)
{
    const char *adds = "constraint must be added to child tables too";
    const char *removes =
        "cannot remove constraint from only the partitioned table when partitions exist";
    const CheckConstraint *check = table_check_named(table, command->name);
    const AstConstraint *added = command->constraint;

    switch (command->kind) {
    case AST_ALTER_ADD_COLUMN: return "column must be added to child tables too";
    case AST_ALTER_DROP_COLUMN:
        return "cannot drop column from only the partitioned table when partitions exist";
    case AST_ALTER_COLUMN_TYPE:
        return "type of inherited column must be changed in child tables too";
    case AST_ALTER_DROP_NOT_NULL: return removes;
    case AST_ALTER_SET_NOT_NULL:
        return is_not_null_everywhere(d, partitions, command->name) ? NULL : adds;
    case AST_ALTER_DROP_CONSTRAINT: return check ? removes : NULL;
    case AST_ALTER_VALIDATE_CONSTRAINT:
        return check && check->not_valid ? "constraint must be validated on child tables too"
                                         : NULL;
    case AST_ALTER_ADD_CONSTRAINT:
        for (uint32_t i = 0; added->kind == AST_CONSTR_PRIMARY_KEY && i < added->columns.count;
             i++) {
            if (!is_not_null_everywhere(d, partitions, added->columns.items[i]))
                return adds;
        }
        return added->kind == AST_CONSTR_CHECK || added->kind == AST_CONSTR_NOT_NULL ? adds : NULL;
    default: return NULL;
    }
}

static Status check_only(Ddl *d, Oid oid, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *table = alter_table_now(d, oid);
    OidList partitions = {0};

    if (command->kind == AST_ALTER_ADD_CONSTRAINT &&
        command->constraint->kind == AST_CONSTR_FOREIGN_KEY)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE,
             "cannot use ONLY for foreign key on partitioned table \"%s\"", table->object.name.ptr);
    TRY(ddl_open_partitions(d, oid, TABLE_ACCESS_SHARE, &partitions));
    if (partitions.count == 0)
        return OK;
    if (command->kind == AST_ALTER_DROP_EXPRESSION)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "ALTER TABLE / DROP EXPRESSION must be applied to child tables too");
    const char *obstacle = only_obstacle(d, table, command, &partitions);

    if (obstacle)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "%s", obstacle);
done:
    return st;
}

static Status alter_with_partitions(Ddl *d, Oid oid, const AstAlterCommand *command, bool only,
                                    AlterAction action)
{
    Status st = OK;
    const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, oid);
    const Table *table = alter_table_now(d, oid);
    uint32_t at = ddl_column_at(table->columns, table->columns_count, command->name);
    OidList partitions = {0};

    for (uint32_t i = 0;
         key && changes_columns(command->kind) && at != UINT32_MAX && i < key->head.depends_count;
         i++) {
        if (key->head.depends[i].attnum == table->columns[at].id + 1)
            FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
                 "cannot %s column \"%s\" because it is part of the partition key of relation "
                 "\"%s\"",
                 command->kind == AST_ALTER_DROP_COLUMN ? "drop" : "alter", command->name.ptr,
                 table->object.name.ptr);
    }
    bool is_optional =
        command->kind == AST_ALTER_SET_DEFAULT || command->kind == AST_ALTER_DROP_DEFAULT ||
        command->kind == AST_ALTER_TRIGGER_MODE || command->kind == AST_ALTER_ALL_TRIGGERS;
    bool is_skipped =
        command->kind == AST_ALTER_ADD_COLUMN &&
        ddl_column_at(table->columns, table->columns_count, command->column->name) != UINT32_MAX;
    if (is_repeated(command->kind) && !(only && is_optional) && !is_skipped)
        TRY(ddl_open_partitions(d, oid, TABLE_ACCESS_EXCLUSIVE, &partitions));
    TRY(action(d, oid, command));
    for (uint32_t i = 0; i < partitions.count; i++) {
        AstAlterCommand copy = *command;
        copy.if_exists = true;
        if (copy.kind == AST_ALTER_ADD_COLUMN)
            TRY(ddl_pass_on_column(d, oid, &copy));
        for (uint32_t k = 0; copy.kind == AST_ALTER_DROP_CONSTRAINT && k < table->indexes_count;
             k++) {
            const Index *index = partition_matching_index(table, table->indexes[k],
                                                          alter_table_now(d, partitions.data[i]));
            if (index && str_equal(table->indexes[k]->object.name, command->name))
                copy.name = index->object.name;
        }
        TRY(alter_with_partitions(d, partitions.data[i], &copy, false, action));
    }
done:
    return st;
}

Status ddl_alter_hierarchy(Ddl *d, Oid table, const AstAlterCommand *command, bool only,
                           AlterAction action)
{
    Status st = OK;
    const Table *parent =
        d->cascading ? NULL : catalog_partition_parent(d->catalog, d->scope, table);
    AstAlterKind kind = command->kind;
    uint32_t at =
        parent ? ddl_column_at(parent->columns, parent->columns_count, command->name) : UINT32_MAX;

    if (parent && kind == AST_ALTER_ADD_COLUMN)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "cannot add column to a partition");
    if (at != UINT32_MAX &&
        (changes_columns(kind) || kind == AST_ALTER_DROP_EXPRESSION ||
         (kind == AST_ALTER_DROP_NOT_NULL &&
          (parent->columns[at].not_null || not_null_pending(parent, &parent->columns[at])))))
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "cannot %s inherited column \"%s\"",
             kind == AST_ALTER_DROP_COLUMN ? "drop" : "alter", command->name.ptr);
    if (parent && kind == AST_ALTER_DROP_CONSTRAINT &&
        partition_inherited_constraint(d->catalog, d->scope, alter_table_now(d, table),
                                       command->name))
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "cannot drop inherited constraint \"%s\"",
             command->name.ptr);
    if (parent && kind == AST_ALTER_ALTER_CONSTRAINT &&
        partition_inherited_constraint(d->catalog, d->scope, alter_table_now(d, table),
                                       command->constraint->name))
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "cannot alter inherited constraint \"%s\"",
             command->constraint->name.ptr);
    TRY(ddl_prepare_not_null(d, table, command, only));
    if (ddl_is_in_family(d, table))
        return ddl_alter_family(d, table, command, only, action);
    if (!catalog_partition_key(d->catalog, d->scope, table))
        return action(d, table, command);
    if (ddl_drop_spares_heirs(d, table, command))
        return ddl_drop_not_null_below(d, table, command, only, action);
    if (only)
        TRY(check_only(d, table, command));
    OidList older = ddl_index_oids(d, table);
    TRY(alter_with_partitions(d, table, command, only, action));
    if (kind == AST_ALTER_ADD_CONSTRAINT)
        TRY(ddl_propagate(d, table, older, only));
done:
    return st;
}

static Status rename_in_key(Ddl *d, const PartitionKey *old, Str from, Str to)
{
    Status st = OK;
    PartitionColumn *columns = scope_new_array(d->scope, PartitionColumn, old->columns_count);
    PartitionKey key = *old;

    for (uint32_t i = 0; i < key.columns_count; i++) {
        columns[i] = old->columns[i];
        TRY(ddl_rename_in_expr(d, columns[i].sql, from, to, &columns[i].sql));
    }
    key.columns = columns;
    TRY(ddl_class_put(d, &key.head));
done:
    return st;
}

Status ddl_rename_hierarchy(Ddl *d, const AstRename *ast,
                            Status (*rename_one)(Ddl *d, const AstRename *ast))
{
    Status st = OK;
    bool is_column = ast->type == AST_OBJ_COLUMN;
    Str from = ast->object->member;
    const Object *table = ddl_find(d, &ast->object->name);
    OidList tables = {0};

    if (table && ddl_is_in_family(d, table->oid))
        return ddl_rename_family(d, (const Table *)table, ast, rename_one);
    TRY(rename_one(d, ast));
    table = ddl_find(d, &ast->object->name);
    if (table && ast->object->only && is_column &&
        catalog_partitions(d->catalog, d->scope, table->oid).count)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
             "inherited column \"%s\" must be renamed in child tables too", from.ptr);
    if (table == NULL || table->kind != OBJECT_TABLE ||
        (!is_column && catalog_relation(d->catalog, table->schema, ast->new_name)))
        return OK; /* the name of a key is each partition's own */
    if (is_column
            ? catalog_partition(d->catalog, d->scope, table->oid) != NULL
            : partition_inherited_constraint(d->catalog, d->scope, (const Table *)table, from) != 0)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "cannot rename inherited %s \"%s\"",
             is_column ? "column" : "constraint", from.ptr);
    bool is_not_null =
        !is_column && not_null_find(d->catalog, d->scope, (const Table *)table, ast->new_name);

    array_push(d->scope, &tables, table->oid);
    for (uint32_t i = 0; i < tables.count; i++) {
        const PartitionKey *key = catalog_partition_key(d->catalog, d->scope, tables.data[i]);
        AstObject object = *ast->object;
        AstRename copy = *ast;
        object.name =
            ((AstTableRef *)ddl_ast_table(d, catalog_by_oid(d->catalog, tables.data[i])))->name;
        copy.object = &object;
        /* A partition may have another name for a NOT NULL constraint. */
        if (i > 0 && (!is_not_null || not_null_find(d->catalog, d->scope,
                                                    alter_table_now(d, tables.data[i]), from)))
            TRY(rename_one(d, &copy));
        if (key && is_column)
            TRY(rename_in_key(d, key, from, ast->new_name));
        TRY(ddl_open_partitions(d, tables.data[i], TABLE_ACCESS_EXCLUSIVE, &tables));
    }
done:
    return st;
}
