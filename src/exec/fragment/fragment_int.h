// SPDX-License-Identifier: Apache-2.0
//
// The encoding of fragments. A request is the format, work_mem, the numbers of counters and of
// shards, the plan, the runtime filters, and the rows of the inputs. An output is a FragmentOutput
// and its bytes. Both ends must run the same release, which the format byte stands for.
#ifndef DBASPOT_EXEC_FRAGMENT_FRAGMENT_INT_H
#define DBASPOT_EXEC_FRAGMENT_FRAGMENT_INT_H

#include "exec/exec_int.h"
#include "exec/fragment/fragment.h"

#define FRAGMENT_FORMAT 4u

typedef enum FragmentOutput { OUTPUT_BATCH = 1, OUTPUT_COUNTER = 2 } FragmentOutput;

/* What a walk of the fragment finds, in the same order on both sides. */
typedef struct FragmentParts {
    ARRAY(RelationId) relations; /* of its tables and indexes, each once */
    ARRAY(Plan *) scans;
    ARRAY(Plan *) inputs;
} FragmentParts;

/* plan_codec.c */
void fragment_find_parts(Scope *scope, Plan *plan, FragmentParts *out);
uint32_t fragment_relation_at(const FragmentParts *parts, RelationId relation);
/* Computes the invariant expressions, and fails if one does. */
Status fragment_encode_plan(Worker *worker, const Plan *plan, StrBuf *out);
Status fragment_decode_plan(Ctx *ctx, Scope *scope, ByteReader *reader, Plan **out);
Status fragment_check(Ctx *ctx, const ByteReader *reader);

/* batch_codec.c. A batch is led by its length; long values of a decoded one stay in the bytes. */
Status batch_encode(Ctx *ctx, Scope *scratch, const Batch *batch, uint32_t columns_count,
                    StrBuf *out);
Status batch_decode(Ctx *ctx, Scope *scope, ByteReader *reader, Batch *out);

/* inputs.c */
typedef struct InputRows {
    StrBuf *lists; /* one for each shard of a shuffle, else one */
    size_t bytes;
    bool is_too_large; /* for work_mem; some rows are missing */
} InputRows;
/* Adds the steps that compute an input. */
Status input_build(Query *query, const Plan *input, const FragmentShards *shards, InputRows *out);
/* The position among the shards of each row whose shard key is `keys`. */
void input_find_shards(Scope *scratch, const FragmentShards *shards, const Batch *keys,
                       uint32_t *out);
/* The source of an input on a data node. */
Status input_build_received(Query *query, const Plan *input, Stage *to);

/* filters.c: bitmaps of the keys of the coordinator's finished hash joins. */
void filters_encode(const Query *query, const FragmentParts *parts, StrBuf *out);
struct JoinFilter *filters_decode(Scope *scope, ByteReader *reader, const FragmentParts *parts);

Status build_exchange(Query *query, const Plan *plan, Stage *to);

#endif
