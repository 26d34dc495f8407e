// SPDX-License-Identifier: Apache-2.0
//
// Generates one kernel for a chain of plan nodes, bottom up: a loop over the rows of input 0, a
// nested loop for each join, and an aggregation or the output of rows at the centre. A node that
// cannot be generated is excluded and becomes an input in the next attempt. See fused.h.
#include "exec/offload/generator.h"

#include "types/compare.h"

/* Compilation cannot be cancelled, so its input is bounded. */
#define VALUES_MAX     1000
#define PRIVATE_GROUPS 8

static const char library[] =
#define SHARED(name, value) "#define " #name " " #value "\n"
#include "exec/offload/protocol.def"
#undef SHARED
    "#define STOP(reason) do { ATOMIC_MAX(out + OUT_STOP, reason); return; } while (0)\n"
    "#define CHECK(condition) if (!(condition)) STOP(STOP_VALUE)\n"
#define LIBRARY(...) #__VA_ARGS__ "\n"
#include "exec/offload/library.def"
#undef LIBRARY
    ;

static bool generate_node(Generator *g, const Plan *plan, uint32_t depth, uint32_t joins);

// --- inputs and filters -------------------------------------------------------------------------

static void add_input(Generator *g, const Plan *plan, bool is_table)
{
    array_push(g->scope, &g->fused->inputs, ((FusedInput){.plan = plan, .is_table = is_table}));
    for (uint32_t i = 0; i < plan->columns_count; i++)
        u64map_put(g->input_of, plan->columns[i].id,
                   (void *)(uintptr_t)g->fused->inputs.count); /* NOLINT: a number */
}

static bool generate_filters(Generator *g, const ExprList *conditions)
{
    for (uint32_t i = 0; i < conditions->count; i++) {
        if (!generate_filter(g, generate_inline(g, conditions->data[i])))
            return false;
    }
    return true;
}

static bool note_projection(Generator *g, const Plan *plan)
{
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        Expr *expr = generate_inline(g, plan->project.exprs.data[i]);
        if (expr == NULL)
            return false;
        u64map_put(g->projected, plan->columns[i].id, expr);
    }
    return true;
}

// --- joins --------------------------------------------------------------------------------------

/* A kernel cannot mark build rows, so the side that a join preserves always probes. */
static bool builds_left(const JoinPlan *join)
{
    return join->type == JOIN_INNER ? join->build_left : join->type == JOIN_RIGHT;
}

static bool is_bytewise(SqlType type)
{
    return type_phys(type) == PHYS_STRING && type_orders_bytes(type);
}

static bool generate_key(Generator *g, const Expr *key, uint32_t dictionary, Value *out)
{
    Expr *expr = generate_inline(g, key);

    if (expr && is_bytewise(expr->type))
        return generate_column(g, expr, FORM_CODE, dictionary, out);
    return expr && generate_number(g, expr, out) && out->form == FORM_INT;
}

/* Hashes the keys of both sides, as h<input> in the pipeline and as `hash` in the build phases. */
static bool generate_hashes(Generator *g, const JoinPlan *join, uint32_t input, Value *probes)
{
    const ExprList *probe = builds_left(join) ? &join->right_keys : &join->left_keys;
    const ExprList *build = builds_left(join) ? &join->left_keys : &join->right_keys;
    uint32_t mask = g->fused->inputs.data[input].mask_param;

    EMIT(g, "u64 h%u = p[%u]; bool lacks%u = false;\n", input, mask + 1, input);
    strbuf_printf(&g->builds, "if ((p[P_PHASE] + 1) / 2 == %u) { i64 r%u = r0; u64 hash = p[%u];\n",
                  input, input, mask + 1);
    for (uint32_t i = 0; i < probe->count; i++) {
        uint32_t dictionary = ++g->fused->dictionaries_count;
        Value built;

        if ((join->null_safe && join->null_safe[i]) ||
            !generate_key(g, probe->data[i], dictionary, &probes[i]))
            return false;
        g->code = &g->builds;
        if (!generate_key(g, build->data[i], dictionary, &built) || built.form != probes[i].form ||
            !generate_rescale(g, &built, MAX(built.scale, probes[i].scale)))
            return false;
        EMIT(g, "if (n%u) continue; hash = hash_add(hash, v%u);\n", built.id, built.id);
        g->code = &g->pipeline;
        if (!generate_rescale(g, &probes[i], built.scale))
            return false;
        EMIT(g, "lacks%u |= n%u; h%u = hash_add(h%u, v%u);\n", input, probes[i].id, input, input,
             probes[i].id);
    }
    strbuf_printf(&g->builds, "if (!join_build(j%u, p[%u], p, hash, r0)) STOP(STOP_FULL); }\n",
                  input, mask);
    return true;
}

/* The loop visits the candidates, and then -1 for a row without a match. */
static bool generate_join(Generator *g, const Plan *plan)
{
    const JoinPlan *join = &plan->join;
    const ExprList *build = builds_left(join) ? &join->left_keys : &join->right_keys;
    Fused *fused = g->fused;
    uint32_t input = fused->inputs.count, mask = fused->params_count,
             dictionary = fused->dictionaries_count;
    Value *probes = scope_new_array(g->scope, Value, build->count), built;
    bool keeps_unmatched = join->type != JOIN_INNER && join->type != JOIN_SEMI;

    add_input(g, plan->children[!builds_left(join)], false);
    fused->inputs.data[input].mask_param = mask;
    fused->params_count += 2;
    if (!generate_hashes(g, join, input, probes))
        return false;
    EMIT(g, "bool matched%u = false; i64 next%u = lacks%u ? -1 : join_first(j%u, p[%u], p, h%u);\n",
         input, input, input, input, mask, input);
    EMIT(g, "for (i64 r%u = 0; r%u >= 0;) { r%u = next%u; if (r%u >= 0) {\n", input, input, input,
         input, input);
    EMIT(
        g,
        "next%u = join_next(j%u, p[%u], r%u); if (++steps > p[P_STEPS_MAX]) STOP(STOP_TOO_LONG);\n",
        input, input, mask, input);
    for (uint32_t i = 0; i < build->count; i++) {
        if (!generate_key(g, build->data[i], ++dictionary, &built) ||
            !generate_rescale(g, &built, probes[i].scale))
            return false;
        EMIT(g, "if (v%u != v%u) continue;\n", built.id, probes[i].id);
    }
    if (!generate_filters(g, &join->residual))
        return false;
    if (join->type == JOIN_SEMI || join->type == JOIN_ANTI)
        EMIT(g, "next%u = -1;\n", input);
    EMIT(g, "matched%u = true; %s} else if (%d || matched%u) continue;\n", input,
         join->type == JOIN_ANTI ? "continue; " : "", !keeps_unmatched, input);
    fused->inputs.data[input].is_outer = keeps_unmatched;
    g->loops++;
    return true;
}

// --- the end of the pipeline --------------------------------------------------------------------

/* A group must compare by its word, and an output column need not. */
static bool generate_output(Generator *g, const Expr *source, SqlType type, bool is_group)
{
    Expr *expr = generate_inline(g, source);
    uint32_t at = g->fused->keys.count;
    WordForm form;
    int scale;
    Value value;

    if (expr == NULL || at + 1 == FUSED_WORDS_MAX || type_phys(expr->type) != type_phys(type))
        return false;
    bool is_number = number_form(type, &form, &scale) && form == FORM_INT;
    bool is_stored =
        expr->kind == EXPR_COLUMN && !is_group && (!is_number || type_phys(type) == PHYS_INT128);
    if (is_group && !is_number && !is_bytewise(type))
        return false;
    if (is_stored || (!is_number && (is_group || form != FORM_DOUBLE))) {
        if (!generate_column(g, expr, is_group ? FORM_CODE : FORM_HANDLE, 0, &value))
            return false;
    } else if (!generate_number(g, expr, &value) || value.scale != scale) {
        return false;
    }
    EMIT(g, "key[0] |= (u64)n%u << %u; key[%u] = n%u ? 0 : %s(v%u);\n", value.id, at, at + 1,
         value.id, value.form == FORM_DOUBLE ? "TO_BITS" : "(u64)", value.id);
    array_push(g->scope, &g->fused->keys, value);
    return true;
}

static bool generate_rows(Generator *g, const Plan *root)
{
    EMIT(g, "u64 key[KEY_WORDS] = {0};\n");
    for (uint32_t i = 0; i < root->columns_count; i++) {
        const PlanColumn *column = &root->columns[i];
        if (!generate_output(g, expr_column(g->scope, column->id, column->type, column->name),
                             column->type, false))
            return false;
    }
    EMIT(g, "if (!emit_row(out, p, key, r0)) STOP(STOP_FULL);\n");
    return true;
}

/* Of count(x), only whether x is NULL matters. */
static bool generate_argument(Generator *g, const Expr *call, FusedAgg *agg)
{
    Expr *argument = generate_inline(g, call->args[0]);
    WordForm form;
    int scale;

    if (argument && agg->kind == FUSED_COUNT && !number_form(argument->type, &form, &scale))
        return generate_column(g, argument, FORM_HANDLE, 0, &agg->argument);
    if (!argument || !generate_number(g, argument, &agg->argument))
        return false;
    return agg->kind == FUSED_COUNT || call->type.oid != OID_INTERVAL;
}

static void generate_states(Generator *g, const FusedAgg *agg)
{
    uint32_t id = agg->argument.id, at = g->fused->states_count++;
    bool is_double = agg->argument.form == FORM_DOUBLE;

    if (agg->kind == FUSED_MIN || agg->kind == FUSED_MAX) {
        if (is_double) /* which of two equal zeros wins depends on the order of rows */
            EMIT(g, "CHECK(TO_BITS(v%u) != (u64)1 << 63);\n", id);
        EMIT(g, "states[%u] = %sorder_%s(v%u);\n", at, agg->kind == FUSED_MIN ? "~" : "",
             is_double ? "double" : "int", id);
        g->max_states |= UINT64_C(1) << at;
    } else if (is_double) {
        EMIT(g, "states[%u] = TO_BITS(v%u);\n", at, id);
        g->float_states |= UINT64_C(1) << at;
    } else {
        EMIT(g, "states[%u] = v%u & 0xffffffffL; states[%u] = v%u >> 32;\n", at, id, at + 1, id);
        g->fused->states_count++;
    }
}

static bool generate_call(Generator *g, const Expr *call)
{
    static const KnownAgg kinds[] = {[FUSED_COUNT] = AGG_COUNT,
                                     [FUSED_SUM] = AGG_SUM,
                                     [FUSED_AVG] = AGG_AVG,
                                     [FUSED_MIN] = AGG_MIN,
                                     [FUSED_MAX] = AGG_MAX};
    FusedAgg agg = {.state = g->fused->states_count++};

    while (agg.kind < ARRAY_COUNT(kinds) && call->agg.info->known != kinds[agg.kind])
        agg.kind++;
    if (agg.kind == ARRAY_COUNT(kinds) || call->agg.info->extension || call->agg.distinct ||
        call->agg.order_count || agg.state + 3 > FUSED_WORDS_MAX)
        return false;
    EMIT(g, "for (int once = 0; once < 1; once++) {\n");
    if ((call->agg.filter && !generate_filter(g, generate_inline(g, call->agg.filter))) ||
        (call->args_count && !generate_argument(g, call, &agg)))
        return false;
    if (call->args_count)
        EMIT(g, "if (n%u) continue;\n", agg.argument.id);
    EMIT(g, "states[%u] = 1;\n", agg.state);
    if (agg.kind != FUSED_COUNT)
        generate_states(g, &agg);
    EMIT(g, "}\n");
    array_push(g->scope, &g->fused->aggs, agg);
    return true;
}

static bool generate_aggregate(Generator *g, const Plan *plan)
{
    const AggregatePlan *aggregate = &plan->aggregate;

    EMIT(g, "u64 key[KEY_WORDS] = {0}, states[STATE_WORDS] = {0};\n");
    for (uint32_t i = 0; i < aggregate->groups.count; i++) {
        if (!generate_output(g, aggregate->groups.data[i], aggregate->groups.data[i]->type, true))
            return false;
    }
    for (uint32_t i = 0; i < aggregate->aggs.count; i++) {
        if (!generate_call(g, aggregate->aggs.data[i]))
            return false;
    }
    EMIT(g, "if (!add_to_private(&groups, key, states) && !add_to_shared(out, p, key, states)) "
            "STOP(STOP_FULL);\n");
    return true;
}

// --- the chain ----------------------------------------------------------------------------------

static bool is_whole_table(const ScanPlan *scan)
{
    return scan->method == SCAN_FULL && !scan->branches.count && !scan->terms && !scan->guard &&
           !scan->with_key && !scan->descending && !scan->stops_early && !scan->is_protected;
}

static bool is_fusable_join(const JoinPlan *join)
{
    if (join->dependent || join->method != JOIN_HASH || join->left_keys.count == 0)
        return false;
    return join->type == JOIN_INNER || join->type == JOIN_RIGHT || join->type == JOIN_LEFT ||
           join->type == JOIN_SEMI || join->type == JOIN_ANTI;
}

static bool is_fusable(const Generator *g, const Plan *plan, uint32_t depth, uint32_t joins)
{
    for (uint32_t i = 0; i < g->excluded.count; i++) {
        if (g->excluded.data[i] == plan)
            return false;
    }
    switch (depth < FUSED_NODES_MAX ? plan->kind : PLAN_ROWS) {
    case PLAN_SCAN: return is_whole_table(&plan->scan) && (depth || plan->scan.filters.count);
    case PLAN_FILTER: return true;
    case PLAN_PROJECT: return depth > 0;
    case PLAN_JOIN: return joins < FUSED_JOINS_MAX && is_fusable_join(&plan->join);
    case PLAN_AGGREGATE: return depth == 0 && plan->aggregate.sets_count == 0;
    default: return false;
    }
}

static bool generate_own(Generator *g, const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_SCAN: return generate_filters(g, &plan->scan.filters);
    case PLAN_FILTER: return generate_filters(g, &plan->filter.conditions);
    case PLAN_PROJECT: return note_projection(g, plan);
    case PLAN_JOIN: return generate_join(g, plan);
    default: return generate_aggregate(g, plan);
    }
}

static bool generate_node(Generator *g, const Plan *plan, uint32_t depth, uint32_t joins)
{
    bool is_join = plan->kind == PLAN_JOIN, is_fused = is_fusable(g, plan, depth, joins);

    if (!is_fused || plan->kind == PLAN_SCAN)
        add_input(g, plan, is_fused);
    else if (!generate_node(g, plan->children[is_join && builds_left(&plan->join)], depth + 1,
                            joins + is_join))
        return false;
    if (!is_fused)
        return true;
    array_push(g->scope, &g->fused->nodes, plan);
    g->failed = plan;
    return generate_own(g, plan) && g->values_count <= VALUES_MAX;
}

static Str assemble(Generator *g)
{
    const Fused *fused = g->fused;
    StrBuf *out = scope_new(g->scope, StrBuf);

    strbuf_init_in(out, g->scope);
    strbuf_printf(out,
                  "#define KEY_WORDS %u\n#define STATE_WORDS %u\n#define PRIVATE_GROUPS %d\n"
                  "#define MAX_STATES ((u64)%lluUL)\n#define FLOAT_STATES ((u64)%lluUL)\n%s",
                  fused->keys.count + 1, fused->states_count,
                  fused->keys.count ? PRIVATE_GROUPS : 1, (unsigned long long)g->max_states,
                  (unsigned long long)g->float_states, library);
    strbuf_append_c(out, "KERNEL void run(GLOBAL const u64 *__restrict p, GLOBAL u64 *out");
    for (uint32_t i = 1; i < fused->inputs.count; i++)
        strbuf_printf(out, ", GLOBAL u64 *j%u", i);
    for (uint32_t i = 0; i < fused->columns.count; i++)
        strbuf_printf(out, ", GLOBAL const char *__restrict c%u", i);
    strbuf_printf(out,
                  ") {\nGroups groups; groups.count = 0; u64 steps = 0;\n"
                  "for (u64 k = 0; k < p[P_PER_THREAD]; k++) {\n"
                  "i64 r0 = p[P_BEGIN] + THREAD_ID * p[P_THREAD_STEP] + k * p[P_ROW_STEP];\n"
                  "if (r0 >= (i64)p[P_END]) break;\n"
                  "if (p[P_PHASE]) {\n%s continue; }\n%s",
                  strbuf_c(&g->builds), strbuf_c(&g->pipeline));
    for (uint32_t i = 0; i <= g->loops; i++)
        strbuf_append_c(out, "}\n");
    strbuf_append_c(out, "if (!flush_groups(&groups, out, p)) STOP(STOP_FULL);\n}\n");
    return strbuf_str(out);
}

/* The rows of an input are counted by its columns, so it needs one. */
static bool ensure_column(Generator *g)
{
    Value value;

    for (uint32_t i = 0; i < g->fused->columns.count; i++) {
        if (g->fused->columns.data[i].input == 0)
            return true;
    }
    return generate_column(g, expr_bool(g->scope, true), FORM_INT, 0, &value);
}

Fused *fuse(Scope *scope, const Plan *root)
{
    Generator g = {.scope = scope};

    while (is_fusable(&g, root, 0, 0)) {
        Fused *fused = scope_new(scope, Fused);

        *fused = (Fused){.root = root, .params_count = P_FIXED};
        g = (Generator){.scope = scope,
                        .fused = fused,
                        .code = &g.pipeline,
                        .input_of = u64map_new(scope),
                        .projected = u64map_new(scope),
                        .excluded = g.excluded};
        strbuf_init(&g.pipeline);
        strbuf_init(&g.builds);
        bool is_done = generate_node(&g, root, 0, 0) &&
                       (fused_aggregates(fused) || generate_rows(&g, root)) && ensure_column(&g);
        if (is_done) {
            fused->states_count = MAX(fused->states_count, 1);
            fused->operations = g.values_count + fused_entry_words(fused);
            fused->source = assemble(&g);
        }
        strbuf_free(&g.pipeline);
        strbuf_free(&g.builds);
        if (is_done)
            return fused;
        array_push(scope, &g.excluded, g.failed);
    }
    return NULL;
}
