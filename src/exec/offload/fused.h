// SPDX-License-Identifier: Apache-2.0
//
// A fused pipeline: the kernel that fuse.c generates from plan nodes, and what the host must supply
// to it and read from it. Immutable once it is made.
#ifndef DBASPOT_EXEC_OFFLOAD_FUSED_H
#define DBASPOT_EXEC_OFFLOAD_FUSED_H

#include "sql/plan/plan.h"

#define FUSED_JOINS_MAX   7
#define FUSED_COLUMNS_MAX 48
#define FUSED_WORDS_MAX   64 /* of an entry's key, and of its states */
#define FUSED_NODES_MAX   32

enum {
#define SHARED(name, value) name = (value),
#include "exec/offload/protocol.def"
#undef SHARED
};

/* How values of the CPU become device words. */
typedef enum WordForm {
    FORM_INT,    /* an integer, a date or time, a boolean, or a scaled decimal */
    FORM_DOUBLE, /* finite */
    FORM_CODE,   /* an index into values on the host; equal strings have equal codes */
    FORM_HANDLE, /* the same for any type, without that guarantee */
} WordForm;

/* Computed by the CPU from one input, and sent to the device. */
typedef struct FusedColumn {
    uint32_t input;
    Expr *expr;
    WordForm form;
    uint32_t width;      /* bytes a value */
    uint32_t dictionary; /* columns with the same number share their codes; 0: none */
    uint32_t nulls_param;
} FusedColumn;

/* Input 0 is streamed or cached; input j + 1 is the build side of join j. */
typedef struct FusedInput {
    const Plan *plan;
    bool is_table;       /* a whole table, whose scan's filters are in the kernel */
    bool is_outer;       /* from here on, its row may be missing */
    uint32_t mask_param; /* of its hash table; the seed follows */
} FusedInput;

/* Evaluated once by the CPU. */
typedef struct FusedConstant {
    Expr *expr;
    int scale;
    uint32_t param; /* the value; whether it is NULL follows */
} FusedConstant;

/* A variable of the kernel: v<id>, and n<id> for NULL. */
typedef struct Value {
    uint32_t id;
    WordForm form;
    int scale;
    uint32_t column; /* that has the values of codes and handles */
} Value;

typedef enum FusedAggKind { FUSED_COUNT, FUSED_SUM, FUSED_AVG, FUSED_MIN, FUSED_MAX } FusedAggKind;

/* Its states: the count, then the extreme, the sum of doubles, or two halves of an integer sum. */
typedef struct FusedAgg {
    FusedAggKind kind;
    Value argument;
    uint32_t state;
} FusedAgg;

typedef struct Fused {
    const Plan *root;
    ARRAY(const Plan *) nodes; /* that the kernel stands for */
    ARRAY(FusedInput) inputs;
    ARRAY(FusedColumn) columns;
    ARRAY(FusedConstant) constants;
    ARRAY(Value) keys; /* groups, or output columns; key word 0 has their NULLs */
    ARRAY(FusedAgg) aggs;
    uint32_t states_count, params_count, dictionaries_count;
    uint32_t operations; /* for each row, roughly */
    Str source;
} Fused;

static inline bool fused_aggregates(const Fused *fused)
{
    return fused->root->kind == PLAN_AGGREGATE;
}

static inline uint32_t fused_entry_words(const Fused *fused)
{
    return 1 + fused->keys.count + fused->states_count;
}

/* The longest pipeline that ends in `root`; NULL if there is none. */
Fused *fuse(Scope *scope, const Plan *root);

#endif
