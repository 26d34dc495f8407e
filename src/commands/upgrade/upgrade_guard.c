// SPDX-License-Identifier: Apache-2.0
//
// Tells which objects need the newest program, by their class, types and properties.
// See upgrade_guard.h.
#include "commands/upgrade/upgrade_guard.h"

#include "catalog/extended/statistics_object.h"
#include "catalog/external/foreign_check.h"
#include "catalog/external/wrapper.h"
#include "catalog/partition/key_class.h"
#include "catalog/routine/event_trigger.h"
#include "catalog/types/collation.h"
#include "catalog/types/index_method.h"
#include "catalog/types/typed_table.h"
#include "commands/ddl_int.h"
#include "types/collation/icu.h"
#include "types/range/range.h"
#include "types/scalar/snapshot.h"

enum {
    OID_ANYCOMPATIBLE_MULTIRANGE_TYPE = 4538,
    OID_ANYCOMPATIBLE_RANGE_TYPE = 5080,
    OID_HALFVEC_TYPE = 9152,
    /* The operator classes of pg_lsn, xid8, xid, cid and box. */
    OID_XID_CLASS_MIN = 10051,
    OID_XID_CLASS_MAX = 10054,
    OID_LSN_CLASS_MIN = 10067,
    OID_LSN_CLASS_MAX = 10068,
    OID_BRIN_CLASS_MIN = 10160,
    OID_BRIN_CLASS_MAX = 10163,
};

static bool is_among(Oid oid, const Oid *oids, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (oids[i] == oid)
            return true;
    }
    return false;
}

static bool is_new_type(Oid type)
{
    static const Oid types[] = {OID_TXID_SNAPSHOT,
                                OID_PG_SNAPSHOT,
                                OID_HALFVEC_TYPE,
                                OID_REGCOLLATION,
                                OID_ANYCOMPATIBLE_RANGE_TYPE,
                                OID_ANYCOMPATIBLE_MULTIRANGE_TYPE};
    const TypeInfo *info = type_is_user(type) ? NULL : type_info(type);

    return is_among(info && info->element ? info->element : type, types, ARRAY_COUNT(types));
}

/* Each of the following returns what is new about its object, or NULL. */
static const char *of_columns(const Column *columns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (is_new_type(columns[i].type.oid))
            return "a column of this type";
    }
    return NULL;
}

static const char *of_index(const Index *index)
{
    if (index_methods[index->method].nearest)
        return "a vector index";
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const IndexColumn *column = &index->columns[i];
        const OpClass *opclass = opclass_of(index->method, column->opclass, column->key.type.oid);
        /* A B-tree never needed a default class. */
        Oid oid = opclass && (column->opclass || index->method != METHOD_BTREE) ? opclass->oid : 0;

        if (is_new_type(column->key.type.oid) ||
            (oid >= OID_XID_CLASS_MIN && oid <= OID_XID_CLASS_MAX) ||
            (oid >= OID_LSN_CLASS_MIN && oid <= OID_LSN_CLASS_MAX) ||
            (oid >= OID_BRIN_CLASS_MIN && oid <= OID_BRIN_CLASS_MAX))
            return "an index on this type";
    }
    return NULL;
}

static const char *of_table(const Table *table)
{
    if (typed_table_type(&table->object))
        return "a typed table";
    for (uint32_t i = 0; i < table->checks_count; i++) {
        if (table->checks[i].no_inherit || table->checks[i].only_inherited)
            return "table inheritance";
    }
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].only_inherited)
            return "table inheritance";
    }
    return of_columns(table->columns, table->columns_count);
}

static const char *of_view(Scope *scope, const View *view)
{
    bool is_foreign = is_foreign_table(&view->object);

    if (is_foreign && foreign_checks(scope, &view->object).count)
        return "a check of a foreign table";
    for (uint32_t i = 0; is_foreign && i < view->columns_count; i++) {
        const Column *column = &view->columns[i];
        Str rest = view->object.properties;

        if (column->default_sql.len || column->id != i ||
            property_next(&rest, foreign_column_options(scope, column->id), &(Property){0}))
            return "this column of a foreign table";
    }
    return of_columns(view->columns, view->columns_count);
}

static const char *of_type(const UserType *type)
{
    if (type->object.oid >= OID_RANGE_TYPE_MIN && type->object.oid < OID_ROW_TYPE_MIN)
        return "a range type";
    if (type->is_domain && is_new_type(type->base.oid))
        return "a domain over this type";
    return of_columns(type->columns, type->columns_count);
}

static const char *of_routine(const Routine *routine)
{
    bool is_new = is_new_type(routine->result);

    for (uint32_t i = 0; i < routine->params_count; i++)
        is_new |= is_new_type(routine->params[i].type);
    if (routine->kind == ROUTINE_AGGREGATE && routine->params_count &&
        routine->params[routine->params_count - 1].mode == PARAM_VARIADIC)
        return "a variadic aggregate";
    return is_new ? "a routine over this type" : NULL;
}

static const char *of_partition_key(Ddl *d, const PartitionKey *key)
{
    static const Oid hashed[] = {OID_BOOL, OID_INT2,    OID_INT4,      OID_INT8,        OID_OID,
                                 OID_DATE, OID_TIME,    OID_TIMESTAMP, OID_TIMESTAMPTZ, OID_UUID,
                                 OID_TEXT, OID_VARCHAR, OID_BPCHAR,    OID_NAME,        OID_BYTEA};

    for (uint32_t i = 0; i < key->columns_count; i++) {
        if (partition_key_class_oid(d->scope, key, i) ||
            partition_key_user_class(d->catalog, d->scope, key, i))
            return "an operator class in a partition key";
        if (locale_is_nondeterministic(partition_key_locale(key, i)))
            return "a nondeterministic collation in a partition key";
        if (key->strategy == PARTITION_HASH &&
            !is_among(key->columns[i].type.oid, hashed, ARRAY_COUNT(hashed)))
            return "hash partitioning by this type";
    }
    return NULL;
}

static const char *of_object(Ddl *d, const Object *object)
{
    switch (object->kind) {
    case OBJECT_TABLE: return of_table((const Table *)object);
    case OBJECT_INDEX: return of_index((const Index *)object);
    case OBJECT_VIEW: return of_view(d->scope, (const View *)object);
    case OBJECT_TYPE: return of_type((const UserType *)object);
    case OBJECT_ROUTINE: return of_routine((const Routine *)object);
    case OBJECT_PARTITION_KEY: return of_partition_key(d, (const PartitionKey *)object);
    case OBJECT_CHILD_TABLE: return "table inheritance";
    case OBJECT_OPERATOR_FAMILY:
    case OBJECT_OPERATOR_CLASS:
    case OBJECT_FAMILY_MEMBER: return "an operator class or family";
    case OBJECT_WRAPPER: return wrapper_has_handler(object) ? NULL : "a wrapper without a handler";
    case OBJECT_EVENT_TRIGGER:
        return ((const EventTrigger *)object)->event == DDL_TABLE_REWRITE
                   ? "the event table_rewrite"
                   : NULL;
    case OBJECT_STATISTICS:
        return statistics_object_exprs(object).count ? "a statistics object on expressions" : NULL;
    case OBJECT_COLLATION:
        return locale_is_nondeterministic(((const Collation *)object)->locale)
                   ? "a nondeterministic collation"
                   : NULL;
    default: return NULL;
    }
}

Status ddl_guard_upgrade(Ddl *d, const Object *before, const Object *after)
{
    const char *feature = of_object(d, after);

    /* What a single server brought into the cluster can still be changed. */
    if (feature == NULL || (before && of_object(d, before)))
        return OK;
    return ddl_require_upgrade(d, feature);
}

Status ddl_require_upgrade(Ddl *d, const char *feature)
{
    uint32_t protocol = d->env->hooks->cluster_protocol(d->env->exec.session->session);

    if (protocol == 0 || protocol >= UPGRADE_GUARD_PROTOCOL)
        return OK;
    error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                "%s cannot be used until the cluster's upgrade is finalized", feature);
    error_hint(d->ctx, "Upgrade all nodes, and run dbaspot cluster finalize.");
    return E_NOT_IN_PREREQUISITE_STATE;
}
