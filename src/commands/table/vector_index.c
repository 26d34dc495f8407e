// SPDX-License-Identifier: Apache-2.0
//
// Connects the definitions of vector indexes with the graphs of storage/ann/, for statements that
// run on the table's own node. See vector_index.h.
#include "commands/table/vector_index.h"

#include "sql/plan/nearest.h"

Status vector_index_check_options(Ctx *ctx, Str options)
{
    if (vector_index_option(options, "ef_construction", HNSW_EF_CONSTRUCTION_DEFAULT) >=
        2 * vector_index_option(options, "m", HNSW_M_DEFAULT))
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                       "ef_construction must be greater than or equal to 2 * m");
}

Status vector_index_build(Ctx *ctx, Scope *scope, const DdlEnv *env, const Table *table,
                          const Index *index)
{
    Status st = OK;
    AnnSpec spec;

    if (relation_is_sharded(table->relation_id) || !vector_index_spec(scope, table, index, &spec))
        return OK;
    TRY(storage_settle(ctx, env->storage, table->relation_id));
    TRY(ann_build(ctx, env->storage, table->relation_id, &spec, env->exec.threads));
done:
    return st;
}

void vector_index_drop(Scope *scope, const DdlEnv *env, const Table *table, const Index *index)
{
    AnnSpec spec, other;

    if (!table || !vector_index_spec(scope, table, index, &spec))
        return;
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (vector_index_spec(scope, table, table->indexes[i], &other) &&
            memcmp(&spec, &other, sizeof spec) == 0)
            return;
    }
    ann_drop(env->storage, table->relation_id, &spec);
}
