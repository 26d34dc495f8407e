// SPDX-License-Identifier: Apache-2.0
//
// The encoding of fragments. A request is the format, work_mem, temp_file_limit, the numbers of
// counters and of shards, the plan, the runtime filters, its Routes if it fills an outbox, and the
// inputs. An input is an InputForm and its bytes, and an output a FragmentOutput and its bytes.
// Both ends must run the same release, which the format byte stands for.
#ifndef DBASPOT_EXEC_FRAGMENT_FRAGMENT_INT_H
#define DBASPOT_EXEC_FRAGMENT_FRAGMENT_INT_H

#include "exec/exec_int.h"
#include "exec/fragment/fragment.h"

#define FRAGMENT_FORMAT 7u

typedef enum FragmentOutput {
    OUTPUT_BATCH = 1,
    OUTPUT_COUNTER = 2,
    OUTPUT_OUTBOX = 3, /* its id, rows and bytes, and the number of chunks in each list */
} FragmentOutput;

typedef enum InputForm {
    INPUT_BATCHES = 1,
    INPUT_OUTBOXES = 2, /* for each: the node, the id, the list and its number of chunks */
} InputForm;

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
Status fragment_encode_exprs(Worker *worker, ExprList exprs, StrBuf *out);
Status fragment_decode_exprs(Ctx *ctx, Scope *scope, ByteReader *reader, ExprList *out);
Status fragment_check(Ctx *ctx, const ByteReader *reader);

/* batch_codec.c: single rows, for a merge. An encoded one is never empty. The decoded batch has the
   plan's columns, and its long values stay in the bytes. */
void batch_encode_row(const Batch *batch, uint32_t row, StrBuf *out);
Status batch_decode_rows(Ctx *ctx, Scope *scope, const Plan *plan, const Str *rows, uint32_t count,
                         Batch *out);

/* routes.c. Each row goes to the list of the shard that its keys belong to, or without keys to the
   only list. */
typedef struct Routes {
    ExprList keys;
    uint32_t lists_count; /* 0: the rows go to the coordinator */
    uint32_t *end_slots;  /* by list */
} Routes;
/* Takes an encoded batch. */
typedef Status (*RoutePut)(Worker *worker, void *arg, uint32_t list, Str batch, uint32_t rows);
Routes routes_of_input(const Plan *input, const FragmentShards *shards);
Status routes_encode(Worker *worker, const Routes *routes, StrBuf *out);
Status routes_decode(Ctx *ctx, Scope *scope, ByteReader *reader, Routes *out);
/* The list of each row whose keys are given. */
void routes_find(Scope *scratch, const Routes *routes, const Batch *keys, uint32_t *out);
/* For the rows of `plan`. Unless it is sequential, several threads call `put` at once. */
Stage *routes_stage_new(Query *query, const Plan *plan, const Routes *routes, RoutePut put,
                        void *arg, bool sequential);

/* outbox.c. It lives in `scope`, and so outlasts the query that fills it. */
FragmentOutbox *fragment_outbox_new(Scope *scope, uint32_t lists_count);
/* A RoutePut, whose `arg` is the outbox. */
Status fragment_outbox_put(Worker *worker, void *arg, uint32_t list, Str batch, uint32_t rows);
/* After the last row. Appends the rest of OUTPUT_OUTBOX after the id. */
Status fragment_outbox_finish(Worker *worker, FragmentOutbox *outbox, StrBuf *out);

/* inputs.c */
typedef struct InputRows {
    StrBuf *lists; /* one for each shard of a shuffle, else one */
    size_t bytes;
    bool is_too_large; /* for work_mem; some rows are missing */
} InputRows;
void input_rows_init(Scope *scope, InputForm form, uint32_t lists_count, InputRows *out);
/* Adds the steps that compute an input on the coordinator. */
Status input_build(Query *query, const Plan *input, const FragmentShards *shards, InputRows *out);
/* The source of an input on a data node. */
Status input_build_received(Query *query, const Plan *input, Stage *to);

/* partitions.c. The fragment without the partitions that their guards rule out. *out is NULL if it
   is left with nothing to read. */
Status fragment_prune(Query *query, Plan *plan, Plan **out);
typedef ARRAY(Plan *) FragmentList;
/* A fragment for each layout of its partitions, with just these. All have the same inputs. */
FragmentList fragment_split_by_layout(Scope *scope, Plan *plan);
/* The fragment for the coordinator to run, with a gather above each large partition. */
Plan *fragment_gather_partitions(Scope *scope, Plan *plan);

/* filters.c: bitmaps of the keys of the coordinator's finished hash joins. */
void filters_encode(const Query *query, const FragmentParts *parts, StrBuf *out);
struct JoinFilter *filters_decode(Scope *scope, ByteReader *reader, const FragmentParts *parts);

Status build_exchange(Query *query, const Plan *plan, Stage *to);

#endif
