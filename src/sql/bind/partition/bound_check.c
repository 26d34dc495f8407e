// SPDX-License-Identifier: Apache-2.0
//
// The checks that a row lies within the bounds of its partition, one for each level above it. The
// bound of a default partition is "none of the others", so its check searches their sorted bounds
// instead of testing each. Binding runs on one thread, and the check on any.
#include "func/kernel.h"
#include "sql/bind/partition/partition.h"

/* The arguments are the row's key values. */
static Status suits_default(KERNEL_PARAMS)
{
    const PartitionMap *map = call->func->data;
    Datum values[PARTITION_KEYS_MAX];
    StrBuf buffer;

    strbuf_init(&buffer);
    for (uint32_t row = 0; row < rows; row++) {
        for (uint32_t i = 0; i < call->args_count; i++)
            values[i] = datum_from_vector(args[i], row);
        const PartitionSpan *span = partition_bounds_find(&map->bounds, &buffer, values);

        vector_flat(out, uint8_t)[row] = span == NULL || partition_is_pending(span->partition);
    }
    strbuf_free(&buffer);
    return OK;
}

static Status bind_default_check(Binder *b, Level *level, Oid parent, Expr **out)
{
    Status st = OK;
    const PartitionMap *map = catalog_partition_map(b->env->catalog, b->scope, parent);
    const PartitionKey *key = map->bounds.key;
    FuncInfo *info = scope_new(b->scope, FuncInfo);
    Expr *check = *out = expr_new(b->scope, EXPR_FUNC, sql_type(OID_BOOL), key->columns_count);

    *info = (FuncInfo){.name = "satisfies_default_partition",
                       .result = OID_BOOL,
                       .kernel = suits_default,
                       .volatility = STABLE,
                       .cost = 10,
                       .data = map};
    check->func.info = info;
    for (uint32_t i = 0; i < key->columns_count; i++) {
        Expr *value;

        TRY(bind_stored_expr(b, level, CLAUSE_CHECK, key->columns[i].sql, &value));
        TRY(bind_assign(b, &(Column){.type = key->columns[i].type}, value, &check->args[i]));
    }
done:
    return st;
}

static Status add_checks(Binder *b, Level *level, Oid table, CheckList *checks)
{
    Status st = OK;
    const Partition *partition = catalog_partition(b->env->catalog, b->scope, table);
    CheckExpr check = {.of_partition = true};

    if (partition == NULL)
        return OK;
    TRY(add_checks(b, level, partition->head.parent, checks));
    if (partition->is_default)
        TRY(bind_default_check(b, level, partition->head.parent, &check.expr));
    else
        TRY(bind_stored_expr(b, level, CLAUSE_CHECK,
                             partition_condition(b->env->catalog, b->scope, partition),
                             &check.expr));
    array_push(b->scope, checks, check);
done:
    return st;
}

Status bind_partition_check(Binder *b, Level *level, const Table *table, CheckList *checks)
{
    return add_checks(b, level, table->object.oid, checks);
}
