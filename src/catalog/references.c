// SPDX-License-Identifier: Apache-2.0
//
// Finds the keys under which a version lists an object for the look-ups of lookup.h: the oids that
// it refers to, the oids and names of its constraints, and its storage. A key too many only costs
// time, but a missing one hides a dependency from DROP (CAT-5). Any thread.
#include "base/find.h"
#include "catalog/property/property.h"
#include "catalog/routine/cast_marks.h"
#include "catalog/routine/routine.h"
#include "catalog/security/policy.h"
#include "catalog/types/domain.h"
#include "catalog/types/index_method.h"
#include "catalog/types/typed_table.h"
#include "catalog/version_int.h"

#include <ctype.h>

static void add_key(Entry *entry, uint64_t key)
{
    if (entry->keys.count == 0 || array_last(&entry->keys) != key)
        array_push(entry->scope, &entry->keys, key);
}

static void add_oid(Entry *entry, Oid oid)
{
    if (oid >= OID_USER_MIN)
        add_key(entry, reference_key(oid));
}

static void add_constraint(Entry *entry, Oid oid, Str name)
{
    add_oid(entry, oid);
    add_key(entry, constraint_key(entry->object->schema, name));
}

static void add_field_selection(Entry *entry, Str sql)
{
    if (sql.len && str_find(sql, STR(").")))
        add_key(entry, FIELD_READER_KEY);
}

/* Stored text names objects by their oids, so any number in it may be one. */
static void add_text(Entry *entry, Str sql)
{
    add_field_selection(entry, sql);
    for (size_t i = 0; i < sql.len; i++) {
        uint64_t number = 0;

        for (; i < sql.len && isdigit((unsigned char)sql.ptr[i]); i++)
            number = MIN(number * 10 + (uint64_t)(sql.ptr[i] - '0'), UINT64_C(1) << 32);
        if (number <= UINT32_MAX)
            add_oid(entry, (Oid)number);
    }
}

static void add_extension_type(Entry *entry, Oid type)
{
    const TypeInfo *info = type ? type_info(type) : NULL;

    if (info && (info->element ? type_info(info->element) : info)->extension)
        add_key(entry, EXTENSION_USER_KEY);
}

static void add_column(Entry *entry, const Column *column)
{
    const TypeInfo *info = type_is_user(column->type.oid) ? type_info(column->type.oid) : NULL;

    add_oid(entry, column->type.oid);
    add_extension_type(entry, column->type.oid);
    if (info)
        add_oid(entry, info->element);
    add_oid(entry, domain_without_array(column->domain));
    add_oid(entry, column->collation);
    add_text(entry, column->default_sql);
}

static void add_columns(Entry *entry, const Column *columns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        add_column(entry, &columns[i]);
}

static void add_checks(Entry *entry, const CheckConstraint *checks, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        add_constraint(entry, checks[i].oid, checks[i].name);
        add_text(entry, checks[i].expr_sql);
    }
}

static void add_view(Entry *entry, const View *view)
{
    add_field_selection(entry, view->query_sql);
    add_columns(entry, view->columns, view->columns_count);
    for (uint32_t i = 0; i < view->depends_count; i++)
        add_oid(entry, view->depends[i]);
    for (uint32_t i = 0; i < view->sources_count; i++)
        add_oid(entry, view->sources[i].oid);
}

static void add_table(Entry *entry, const Table *table)
{
    add_key(entry, relation_id_key(table->relation_id));
    add_oid(entry, typed_table_type(&table->object));
    add_columns(entry, table->columns, table->columns_count);
    add_checks(entry, table->checks, table->checks_count);
    for (uint32_t i = 0; i < table->foreign_keys_count; i++)
        add_constraint(entry, table->foreign_keys[i].oid, table->foreign_keys[i].name);
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];

        if (index_is_inverted(index))
            add_key(entry, EXTENSION_USER_KEY);
        if (index->constraint)
            add_constraint(entry, index->constraint_oid, index->object.name);
        for (uint32_t k = 0; k < index->columns_count; k++)
            add_oid(entry, index->columns[k].collation);
    }
    if (table->definition)
        add_view(entry, table->definition);
}

static void add_index(Entry *entry, const Index *index)
{
    add_key(entry, relation_id_key(index->relation_id));
    for (uint32_t i = 0; i < index->columns_count; i++)
        add_text(entry, index->columns[i].expr_sql);
    add_text(entry, index->predicate_sql);
}

static void add_type(Entry *entry, const UserType *type)
{
    add_column(entry, &(Column){.type = type->base,
                                .domain = type->base_domain,
                                .collation = type->collation,
                                .default_sql = type->default_sql});
    add_columns(entry, type->columns, type->columns_count);
    add_checks(entry, type->checks, type->checks_count);
}

static void add_code(Entry *entry, const Object *object)
{
    if (object->kind == OBJECT_ROUTINE) {
        const Routine *routine = (const Routine *)object;

        for (uint32_t i = 0; i < routine->params_count; i++)
            add_extension_type(entry, routine->params[i].type);
        add_extension_type(entry, routine->result);
        add_extension_type(entry, routine->aggregate.state_type);
        if (routine->body_path_count)
            add_key(entry, STANDARD_BODY_KEY);
    } else if (object->kind == OBJECT_OPERATOR) {
        add_extension_type(entry, ((const UserOperator *)object)->left);
        add_extension_type(entry, ((const UserOperator *)object)->right);
    } else if (object->kind == OBJECT_CAST) {
        add_extension_type(entry, ((const UserCast *)object)->source);
        add_extension_type(entry, ((const UserCast *)object)->target);
    }
}

static void add_class_object(Entry *entry, const ClassObject *object)
{
    add_code(entry, &object->object);
    add_oid(entry, object->parent);
    for (uint32_t i = 0; i < object->depends_count; i++)
        add_oid(entry, object->depends[i].oid);
}

static void add_roles(Entry *entry, const Object *object)
{
    const Policy *policy = object->kind == OBJECT_ROW_POLICY ? (const Policy *)object : NULL;

    add_oid(entry, object->owner);
    for (uint32_t i = 0; i < object->acl_count; i++) {
        add_oid(entry, object->acl[i].grantor);
        add_oid(entry, object->acl[i].grantee);
    }
    for (uint32_t i = 0; policy && i < policy->roles_count; i++)
        add_oid(entry, policy->roles[i]);
}

void entry_find_keys(Entry *entry)
{
    const Object *object = entry->object;

    add_oid(entry, object->schema);
    add_roles(entry, object);
    if (property_is_true(object, PROPERTY_TRACKED_CAST))
        add_key(entry, TRACKED_CAST_KEY);
    if (property_is_true(object, PROPERTY_CAST_USER))
        add_key(entry, CAST_USER_KEY);
    switch (object->kind) {
    case OBJECT_TABLE: add_table(entry, (const Table *)object); break;
    case OBJECT_INDEX: add_index(entry, (const Index *)object); break;
    case OBJECT_VIEW: add_view(entry, (const View *)object); break;
    case OBJECT_TYPE: add_type(entry, (const UserType *)object); break;
    case OBJECT_SEQUENCE: add_oid(entry, ((const Sequence *)object)->owned_by_table); break;
    default:
        if (object->kind > OBJECT_ANY_CLASS)
            add_class_object(entry, (const ClassObject *)object);
    }
}
