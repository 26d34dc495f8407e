// SPDX-License-Identifier: Apache-2.0
//
// The tables of functions, operators and aggregates, and the look-up by name: built once, before
// the first look-up, then immutable. See func.h.
#include "func/func.h"

#include "base/array.h"
#include "base/map.h"
#include "func/analytics/sketch.h"
#include "func/ascii_twin.h"
#include "func/derive.h"
#include "func/extension/extension.h"
#include "func/func_int.h"
#include "func/geometry/variants.h"
#include "func/graph/cypher.h"
#include "func/spatial/spatial.h"
#include "os/thread.h"
#include "types/contrib/cube.h"
#include "types/contrib/embedding.h"
#include "types/contrib/intarray.h"
#include "types/contrib/ltree.h"
#include "types/geometry/shape.h"

static const FuncInfo funcs[] = {
#define ROW(oid_, name_, result_, kernel_, strict_, volatility_, cost_, args_, example_, ...) \
    {.oid = (oid_),                                                                           \
     .name = (name_),                                                                         \
     .result = (result_),                                                                     \
     .kernel = (kernel_),                                                                     \
     .strict = (strict_),                                                                     \
     .volatility = (volatility_),                                                             \
     .cost = (cost_),                                                                         \
     FUNC_ARGS args_,                                                                         \
     .example = (example_),                                                                   \
     ##__VA_ARGS__},
/* A volatile function must state its placement, so it does not compile as FUNC. */
#define FUNC(oid, name, result, kernel, strict, volatility, cost, ...)                  \
    ROW(oid, name, result, kernel, strict, volatility,                                  \
        (cost) + 0 * sizeof(struct { int use_state_func : (volatility) != VOLATILE; }), \
        __VA_ARGS__)
#define STATE_FUNC(oid, name, result, kernel, strict, volatility, cost, args, example, placement_, \
                   privilege_, parallel_, help_, ...)                                              \
    ROW(oid, name, result, kernel, strict, volatility, cost, args, example,                        \
        .placement = (placement_), .privilege = (privilege_), .parallel = (parallel_),             \
        .help = (help_), ##__VA_ARGS__)
#define SET_FUNC(oid_, name_, result_, set_, strict_, args_, defaults_, ...) \
    {.oid = (oid_),                                                          \
     .name = (name_),                                                        \
     .result = (result_),                                                    \
     .set = (set_),                                                          \
     .strict = (strict_),                                                    \
     .cost = 1,                                                              \
     FUNC_ARGS args_,                                                        \
     .defaults_count = (defaults_),                                          \
     .example = "",                                                          \
     ##__VA_ARGS__},
#include "func/funcs.def"
#include "func/sets.def"
#undef ROW
#undef FUNC
#undef STATE_FUNC
#undef SET_FUNC
};

static const AggInfo aggs[] = {
#define AGG(oid_, name_, result_, args_, prefix_, example_, ...) \
    {.oid = (oid_),                                              \
     .name = (name_),                                            \
     .result = (result_),                                        \
     FUNC_ARGS args_,                                            \
     .state_bytes = agg_##prefix_##_bytes,                       \
     .update = agg_##prefix_##_update,                           \
     .update_one = agg_##prefix_##_update_one,                   \
     .combine = agg_##prefix_##_combine,                         \
     .finish = agg_##prefix_##_finish,                           \
     .example = (example_),                                      \
     ##__VA_ARGS__},
#include "func/aggregates.def"
#undef AGG
};

static const WindowInfo windows[] = {
#define WINDOW(oid_, name_, kind_, result_, args_, example_) \
    {.oid = (oid_),                                          \
     .name = (name_),                                        \
     .kind = WINDOW_##kind_,                                 \
     .result = (result_),                                    \
     FUNC_ARGS args_,                                        \
     .example = (example_)},
#include "func/windows.def"
#undef WINDOW
};

static OperatorInfo operators[] = {
#define OPERATOR(oid_, name_, left_, right_, result_, func_, commutator_, negator_) \
    {.oid = (oid_),                                                                 \
     .name = (name_),                                                               \
     .left = (left_),                                                               \
     .right = (right_),                                                             \
     .result = (result_),                                                           \
     .commutator = (commutator_),                                                   \
     .negator = (negator_)},
#include "func/operators.def"
#undef OPERATOR
};

static const char *const operator_funcs[] = {
#define OPERATOR(oid_, name_, left_, right_, result_, func_, commutator_, negator_) func_,
#include "func/operators.def"
#undef OPERATOR
};

/* All rows of one name. */
typedef struct Overloads {
    ARRAY(const void *) rows;
} Overloads;

static struct {
    Once once;
    Scope *scope; /* never closed: the tables live as long as the process */
    StrMap *funcs;
    StrMap *aggs;
    StrMap *extra_funcs, *extra_aggs;
    StrMap *windows;
    StrMap *operators;
    ARRAY(const FuncInfo *) all_funcs;
    U64Map *funcs_by_oid;
    U64Map *operators_by_oid;
} tables = {.once = ONCE_INIT};

static void add(StrMap *map, const char *name, const void *row)
{
    Overloads *overloads = strmap_get(map, str_from(name));

    if (overloads == NULL) {
        overloads = scope_new(tables.scope, Overloads);
        strmap_put(map, str_from(name), overloads);
    }
    array_push(tables.scope, &overloads->rows, row);
}

static const FuncInfo *find_func(const char *name, const Oid *args, uint32_t count)
{
    const Overloads *named = strmap_get(tables.funcs, str_from(name));

    for (uint32_t i = 0; named && i < named->rows.count; i++) {
        const FuncInfo *info = named->rows.data[i];

        if (info->args_count == count && memcmp(info->args, args, count * sizeof *args) == 0)
            return info;
    }
    return NULL;
}

static void link_operator(OperatorInfo *op, const char *func)
{
    Oid args[2] = {op->left, op->right};
    uint32_t prefix = op->left == OID_INVALID;

    op->func = find_func(func, args + prefix, 2 - prefix);
    ASSERT(op->func != NULL && "an operator's function is missing");
}

static void add_func(const FuncInfo *info)
{
    ASSERT(info->oid != OID_INVALID && u64map_get(tables.funcs_by_oid, info->oid) == NULL);
    add(info->is_extra ? tables.extra_funcs : tables.funcs, info->name, info);
    u64map_put(tables.funcs_by_oid, info->oid, (void *)info);
    array_push(tables.scope, &tables.all_funcs, info);
}

static void add_ascii_twins(void)
{
    static const struct {
        Oid first, last;
    } ranges[] = {
        {870, 872},   {6412, 6412},               /* lower, upper, initcap, casefold */
        {1633, 1636}, {1660, 1661},               /* ILIKE */
        {79, 79},     {1238, 1241}, {1252, 1252}, /* the operators of regular expressions */
        {1254, 1254}, {1256, 1256}, {1656, 1659},
        {2073, 2074}, {2284, 2285}, {2763, 2768}, /* their functions */
        {3396, 3397}, {6251, 6269},
    };

    for (size_t i = 0; i < ARRAY_COUNT(ranges); i++) {
        for (Oid oid = ranges[i].first; oid <= ranges[i].last; oid++) {
            FuncInfo *twin = scope_new(tables.scope, FuncInfo);

            *twin = *(const FuncInfo *)u64map_get(tables.funcs_by_oid, oid);
            twin->oid |= FUNC_ASCII_BIT;
            u64map_put(tables.funcs_by_oid, twin->oid, twin);
        }
    }
}

static void build(void)
{
    tables.scope = scope_open(NULL, "functions");
    tables.funcs = strmap_new(tables.scope);
    tables.aggs = strmap_new(tables.scope);
    tables.extra_funcs = strmap_new(tables.scope);
    tables.extra_aggs = strmap_new(tables.scope);
    tables.windows = strmap_new(tables.scope);
    tables.operators = strmap_new(tables.scope);
    tables.funcs_by_oid = u64map_new(tables.scope);
    tables.operators_by_oid = u64map_new(tables.scope);
    for (uint32_t i = 0; i < ARRAY_COUNT(funcs); i++)
        add_func(&funcs[i]);
    uint32_t spatial_count;
    const FuncInfo *spatial = spatial_rows(&spatial_count);
    for (uint32_t i = 0; i < spatial_count; i++)
        add_func(&spatial[i]);
    add_ascii_twins();
    for (uint32_t i = 0; i < ARRAY_COUNT(aggs); i++) {
        if (!sketch_is_stage(&aggs[i]))
            add(aggs[i].is_extra ? tables.extra_aggs : tables.aggs, aggs[i].name, &aggs[i]);
    }
    for (uint32_t i = 0; i < ARRAY_COUNT(windows); i++)
        add(tables.windows, windows[i].name, &windows[i]);
    for (uint32_t i = 0; i < ARRAY_COUNT(operators); i++) {
        link_operator(&operators[i], operator_funcs[i]);
        operators[i].means = operator_meaning(operators[i].name, operators[i].left);
        add(tables.operators, operators[i].name, &operators[i]);
        u64map_put(tables.operators_by_oid, operators[i].oid, &operators[i]);
    }
}

static const void *const *overloads(StrMap *const *map, Str name, uint32_t *count)
{
    once_run(&tables.once, build);
    const Overloads *found = strmap_get(*map, name);
    if (found == NULL && (map == &tables.funcs || map == &tables.aggs))
        return plugin_overloads(name, map == &tables.aggs, count);
    *count = found ? found->rows.count : 0;
    return found ? found->rows.data : NULL;
}

const FuncInfo *const *func_overloads(Str name, uint32_t *count)
{
    return (const FuncInfo *const *)overloads(&tables.funcs, name, count);
}

const AggInfo *const *agg_overloads(Str name, uint32_t *count)
{
    return (const AggInfo *const *)overloads(&tables.aggs, name, count);
}

const FuncInfo *const *func_extras(Str name, uint32_t *count)
{
    return (const FuncInfo *const *)overloads(&tables.extra_funcs, name, count);
}

const AggInfo *const *agg_overloads_or_extras(Str name, uint32_t *count)
{
    const AggInfo *const *found = agg_overloads(name, count);
    uint32_t functions;

    if (*count)
        return found;
    func_overloads(name, &functions);
    return functions ? NULL : (const AggInfo *const *)overloads(&tables.extra_aggs, name, count);
}

const OperatorInfo *const *operator_overloads(Str name, uint32_t *count)
{
    return (const OperatorInfo *const *)overloads(&tables.operators, name, count);
}

const WindowInfo *const *window_overloads(Str name, uint32_t *count)
{
    return (const WindowInfo *const *)overloads(&tables.windows, name, count);
}

const FuncInfo *func_by_oid(Oid oid)
{
    once_run(&tables.once, build);
    return u64map_get(tables.funcs_by_oid, oid);
}

const AggInfo *agg_by_oid(Oid oid)
{
    uint32_t count;
    const AggInfo *rows = agg_rows(&count);

    for (uint32_t i = 0; i < count; i++) {
        if (rows[i].oid == oid)
            return &rows[i];
    }
    return NULL;
}

const OperatorInfo *operator_by_oid(Oid oid)
{
    once_run(&tables.once, build);
    return u64map_get(tables.operators_by_oid, oid);
}

const OperatorInfo *operator_exact(const char *name, Oid left, Oid right)
{
    uint32_t count;
    const OperatorInfo *const *rows = operator_overloads(str_from(name), &count);

    if (left == right && type_is_user(left) && type_info(left)->category == 'E')
        left = right = OID_ANYENUM;

    for (uint32_t i = 0; i < count; i++) {
        if (rows[i]->left == left && rows[i]->right == right)
            return rows[i];
    }
    return NULL;
}

const WindowInfo *window_rows(uint32_t *count)
{
    *count = ARRAY_COUNT(windows);
    return windows;
}

void func_register(const FuncInfo *info)
{
    once_run(&tables.once, build);
    add_func(info);
}

const FuncInfo *const *func_rows(uint32_t *count)
{
    once_run(&tables.once, build);
    *count = tables.all_funcs.count;
    return tables.all_funcs.data;
}

const AggInfo *agg_rows(uint32_t *count)
{
    once_run(&tables.once, build);
    *count = ARRAY_COUNT(aggs);
    return aggs;
}

const OperatorInfo *operator_rows(uint32_t *count)
{
    once_run(&tables.once, build);
    *count = ARRAY_COUNT(operators);
    return operators;
}
