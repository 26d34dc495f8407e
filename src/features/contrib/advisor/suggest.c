// SPDX-License-Identifier: Apache-2.0
//
// dbaspot_suggest_indexes: plans a statement with each candidate as a hypothetical index, keeps the
// best, and repeats with the rest. It takes the statement's text from its caller, and so reveals
// no more than the caller's EXPLAIN would. The session's thread.
#include "features/contrib/advisor/candidates.h"
#include "features/contrib/advisor/generic_statement.h"
#include "features/contrib/contrib_int.h"
#include "func/datum_kernel.h"
#include "sql/parse/parse.h"

#define SUGGESTIONS_MAX 3u
#define COLUMNS_COUNT   4u
/* The share of the cost that a candidate must save over the best before it, which is narrower. */
#define GAIN_MIN        0.1

typedef struct Advisor {
    Session *session;
    Ctx *ctx;
    Scope *scope;
    GenericStatement *statement;
    IndexCandidates candidates;
    HypotheticalIndexes chosen;
} Advisor;

/* Adds nothing if the definition is not valid, as when a type has no such index. */
static void bind_candidate(const Advisor *self, Scope *scope, const IndexCandidate *candidate,
                           HypotheticalIndexes *out)
{
    AstList parsed;
    Ctx ctx;

    ctx_init(&ctx);
    if (sql_parse(&ctx, scope, candidate->definition, &parsed) == OK && parsed.count == 1)
        hypopg_bind_definition(
            self->session, scope,
            (const AstCreateIndex *)((const AstStatement *)parsed.items[0])->body,
            candidate->table->object.oid, out);
    ctx_free(&ctx);
}

/* A plan's cost leaves out the subqueries that were not turned into joins. */
static void add_subquery_costs(Plan *plan, double *cost);

static bool add_subquery_cost(void *cost, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY) {
        *(double *)cost += expr->subquery.plan->cost;
        add_subquery_costs(expr->subquery.plan, cost);
    }
    return true;
}

static void add_expr_costs(void *cost, Expr **expr)
{
    expr_walk(*expr, add_subquery_cost, cost);
}

static void add_subquery_costs(Plan *plan, double *cost)
{
    plan_each_expr(plan, add_expr_costs, cost);
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            add_subquery_costs(plan->children[i], cost);
    }
}

static double total_cost(Plan *plan)
{
    double cost = plan->cost;

    add_subquery_costs(plan, &cost);
    return cost;
}

/* The statement's cost with the chosen indexes and this one. */
static Status cost_with(const Advisor *self, const IndexCandidate *candidate, double *out)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "trial plan");
    HypotheticalIndexes indexes = {0};
    Plan *plan;

    for (uint32_t i = 0; i < self->chosen.count; i++)
        array_push(scope, &indexes, self->chosen.data[i]);
    bind_candidate(self, scope, candidate, &indexes);
    TRY(generic_statement_plan(self->ctx, scope, self->statement, &indexes, &plan));
    *out = total_cost(plan);
done:
    scope_close(scope);
    return st;
}

/* Lowers *cost to that with *out, which is NULL if no candidate gains enough. */
static Status choose_next(Advisor *self, double *cost, const IndexCandidate **out)
{
    Status st = OK;

    *out = NULL;
    for (uint32_t i = 0; i < self->candidates.count; i++) {
        double with;

        TRY(cost_with(self, &self->candidates.data[i], &with));
        if (with < *cost * (1 - GAIN_MIN)) {
            *cost = with;
            *out = &self->candidates.data[i];
        }
    }
    if (*out)
        bind_candidate(self, self->scope, *out, &self->chosen);
done:
    return st;
}

static Status suggest(Advisor *self, DatumList *out)
{
    Status st = OK;
    Plan *plan;

    TRY(generic_statement_plan(self->ctx, self->scope, self->statement, NULL, &plan));
    self->candidates = index_candidates_find(self->scope, session_catalog(self->session),
                                             session_role(self->session), plan);
    double cost = total_cost(plan);
    for (uint32_t count = 0; count < SUGGESTIONS_MAX; count++) {
        const IndexCandidate *best;
        double before = cost;

        TRY(choose_next(self, &cost, &best));
        if (best == NULL)
            break;
        Datum row[COLUMNS_COUNT] = {datum_string(OID_TEXT, best->definition),
                                    {.type = sql_type(OID_FLOAT8), .float64 = before},
                                    {.type = sql_type(OID_FLOAT8), .float64 = cost},
                                    {.type = sql_type(OID_FLOAT8), .float64 = 1 - cost / before}};
        for (uint32_t i = 0; i < COLUMNS_COUNT; i++)
            array_push(self->scope, out, row[i]);
    }
done:
    return st;
}

Status contrib_suggest_indexes(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    Advisor advisor = {.session = session, .ctx = call->ctx, .scope = call->state_scope};
    DatumList values = {0};
    Status st = generic_statement_open(call->ctx, advisor.scope, session, datum_str(&arg[0]),
                                       &advisor.statement);

    if (st == OK && advisor.statement)
        st = suggest(&advisor, &values);
    if (st != OK) /* a client would look for the position in the calling statement */
        call->ctx->error.position = 0;
    *out = (FuncRows){values.data, values.count / COLUMNS_COUNT};
    return st;
}
