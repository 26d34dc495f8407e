// SPDX-License-Identifier: Apache-2.0
//
// A partitioned table needs none of this, since a row's key decides its partition.
// See child_checks.h.
#include "sql/bind/partition/child_checks.h"

#include "base/find.h"
#include "sql/plan/partition.h"

bool sql_names_tableoid(Str sql)
{
    return sql.len && str_find(sql, STR("tableoid"));
}

CheckedChildren bind_checked_children(Binder *b, const ModifyPlan *modify, bool reads_tableoid)
{
    const PartitionRouting *routing = modify->routing;
    CheckedChildren children = {0};

    if (reads_tableoid && routing && routing->root == NULL) {
        for (uint32_t i = 0; i < routing->leaves.count; i++)
            array_push(b->scope, &children, routing->leaves.data[i].table->object.oid);
    } else {
        array_push(b->scope, &children, (Oid)OID_INVALID);
    }
    return children;
}

Expr *bind_child_tableoid(Binder *b, Oid child)
{
    if (child == OID_INVALID)
        return NULL;
    return expr_const(b->scope, &(Datum){.type = sql_type(OID_OID), .int64 = child});
}
