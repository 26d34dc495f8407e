// SPDX-License-Identifier: Apache-2.0
//
// Statistics objects: sets of a table's columns whose combinations ANALYZE counts. The counts are
// kept with the table's statistics (statistics_group_id). Any thread.
#ifndef DBASPOT_CATALOG_EXTENDED_STATISTICS_OBJECT_H
#define DBASPOT_CATALOG_EXTENDED_STATISTICS_OBJECT_H

#include "catalog/class/class.h"

#define STATISTICS_COLUMNS_MAX 8

/* The letters of pg_statistic_ext.stxkind, in their order. */
#define STATISTICS_KINDS       "dfm"
#define STATISTICS_DISTINCT    'd'
#define STATISTICS_EXPRESSIONS 'e' /* follows them if the object has expressions */

/* Its first dependency is its table. */
typedef struct StatisticsObject {
    ClassObject head;
    uint32_t columns_count;
    const uint32_t *columns; /* ids, ascending */
    Str kinds;
    int32_t target; /* -1: the default; 0: it is not computed */
} StatisticsObject;

static inline Oid statistics_object_table(const StatisticsObject *object)
{
    return object->head.depends[0].oid;
}

/* Resolved texts, which are recorded as properties. ANALYZE counts nothing for them. */
typedef struct StatisticsExprs {
    uint32_t count;
    Str texts[STATISTICS_COLUMNS_MAX];
} StatisticsExprs;

StatisticsExprs statistics_object_exprs(const Object *object);
void statistics_object_set_exprs(Scope *scope, Object *object, const StatisticsExprs *exprs);

/* As CREATE STATISTICS spells the letter STATISTICS_KINDS[at]. */
const char *statistics_kind_name(uint32_t at);

/* Two or more of an object's columns. */
typedef struct ColumnGroup {
    uint32_t count;
    uint32_t columns[STATISTICS_COLUMNS_MAX];
    uint32_t id; /* statistics_group_id */
} ColumnGroup;
typedef ARRAY(ColumnGroup) ColumnGroups;

/* The groups whose distinct values the object asks for, the smaller ones first. */
ColumnGroups statistics_object_groups(Scope *scope, const StatisticsObject *object);

#endif
