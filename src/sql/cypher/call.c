// SPDX-License-Identifier: Apache-2.0
//
// Compiles Cypher's operators, functions and aggregates. See compile_int.h.
// Most become calls of the kernels in func/graph/cypher.def.
#include "sql/cypher/compile_int.h"

#include <math.h>

static Value from_sql(Compiler *c, unsigned kinds, AstNode *value)
{
    return (Value){kinds, .sql = CALL_AGE(&c->b, "to_agtype", value)};
}

/* Counts a path's edges without fetching them. */
static Value path_length(Compiler *c, const Values *parts)
{
    const Builder *b = &c->b;
    AstNode *length = build_bigint(b, 0);

    for (uint32_t i = 1; i < parts->count; i += 2) {
        AstNode *step = build_bigint(b, 1);
        if (parts->data[i].traverse) {
            AstNode *ids = CALL_AGE(b, "age_size", traverse_trail(c, parts->data[i].traverse));
            step = build_op(b, CALL_AGE(b, "agtype_if_integer", ids), "/", build_bigint(b, 2));
        }
        length = build_op(b, length, "+", step);
    }
    return from_sql(c, IS_INT, length);
}

static bool has_id(Value value)
{
    return value.element || value.id;
}

Value compile_operator(Compiler *c, CypherOp op, Values args)
{
    const CypherFunction *function = &cypher_functions[op];
    Value first = args.count ? args.data[0] : (Value){0},
          last = args.count ? array_last(&args) : first;
    Nodes sql = {0};

    for (uint32_t i = 0; function->required >= 0 && i < args.count; i++)
        compile_expect(c, args.data[i], function->args[i], strchr(function->name, '_') + 1);
    if (op == CY_ID && has_id(first))
        return from_sql(c, IS_INT, ref_id(c, compile_ref(c, first, AG_VERTEX)));
    if (op == CY_LENGTH && first.parts)
        return path_length(c, first.parts);
    if ((op == CY_EQ || op == CY_NE) && has_id(first) && has_id(last) &&
        first.kinds == last.kinds) {
        AstNode *a = ref_id(c, compile_ref(c, first, AG_VERTEX)),
                *b = ref_id(c, compile_ref(c, last, AG_VERTEX));
        return (Value){IS_BOOL, .truth = build_op(&c->b, a, op == CY_EQ ? "=" : "<>", b)};
    }
    for (uint32_t i = 0; i < args.count; i++)
        array_push(c->b.scope, &sql, compile_sql(c, args.data[i]));
    AstNode *call = function->required < 0
                        ? compile_container(c, op, sql)
                        : build_call(&c->b, c->b.functions, function->name, build_list(sql));
    return function->type == OID_BOOL ? (Value){IS_BOOL, .truth = call}
                                      : (Value){function->result, .sql = call};
}

static bool takes(Compiler *c, const Term *call, int64_t min, int64_t max)
{
    if (call->args.count < min || call->args.count > max)
        compile_fail(c, E_UNDEFINED_FUNCTION, "function %.*s does not take %u arguments",
                     (int)call->name.len, call->name.ptr, call->args.count);
    return c->status == OK;
}

static Value constant_float(Compiler *c, double number)
{
    StrBuf value = {0};

    ag_put_float(&value, number);
    AstNode *sql = build_value(&c->b, strbuf_str(&value));
    strbuf_free(&value);
    return (Value){IS_FLOAT, .sql = sql};
}

static Value end_node(Compiler *c, CypherOp op, Values args)
{
    AstNode *id =
        CALL_AGE(&c->b, "agtype_if_integer", compile_sql(c, compile_operator(c, op, args)));

    return (Value){IS_VERTEX,
                   .sql = build_sublink(&c->b, AST_SUBLINK_SCALAR, element_lookup(c, NODES(id)))};
}

static Value coalesce(Compiler *c, Values args)
{
    Nodes sql = {0};
    unsigned kinds = 0;

    for (uint32_t i = 0; i < args.count; i++) {
        array_push(c->b.scope, &sql, compile_sql(c, args.data[i]));
        kinds |= args.data[i].kinds;
    }
    return (Value){kinds, .sql = build_coalesce(&c->b, build_list(sql))};
}

/* Functions that are not kernels of cypher.def. */
static Value compile_special(Compiler *c, const Term *term, Values args)
{
    const Builder *b = &c->b;
    Str name = term->name;

    if (str_is(name, "coalesce") && takes(c, term, 1, CYPHER_TERMS_MAX))
        return coalesce(c, args);
    if ((str_is(name, "startnode") || str_is(name, "endnode")) && takes(c, term, 1, 1))
        return end_node(c, name.ptr[0] == 's' ? CY_START_ID : CY_END_ID, args);
    if ((str_is(name, "pi") || str_is(name, "e")) && takes(c, term, 0, 0))
        return constant_float(c, name.len == 1 ? M_E : M_PI);
    if (str_is(name, "exists") && takes(c, term, 1, 1) && args.count)
        return (Value){IS_BOOL,
                       .truth = build_logic(b, AST_NOT,
                                            NODES(build_is_null(b, compile_sql(c, args.data[0]))))};
    if (str_is(name, "rand") && takes(c, term, 0, 0)) {
        c->is_random = true;
        return from_sql(c, IS_FLOAT, build_call(b, STR("pg_catalog"), "random", (AstList){0}));
    }
    if (str_is(name, "timestamp") && takes(c, term, 0, 0)) {
        AstNode *now = build_call(b, STR("pg_catalog"), "statement_timestamp", (AstList){0});
        AstNode *seconds = CALL_SQL(b, "date_part", build_text(b, STR("epoch")), now);
        return from_sql(
            c, IS_INT, build_cast(b, build_op(b, seconds, "*", &build_int(b, 1000)->node), "int8"));
    }
    compile_fail(c, E_UNDEFINED_FUNCTION, "Cypher function %.*s is unknown or not supported",
                 (int)name.len, name.ptr);
    return (Value){0};
}

bool term_calls(const Term *term, CypherOp op)
{
    const char *name = cypher_functions[op].name;

    return term->kind == TERM_CALL && strncmp(name, "age_", 4) == 0 && str_is(term->name, name + 4);
}

Value compile_call(Compiler *c, Block *block, const Term *term)
{
    Values args = {0};

    if (term_is_aggregate(term))
        compile_fail(c, E_GROUPING, "aggregate function %.*s is not allowed here",
                     (int)term->name.len, term->name.ptr);
    else if (term->distinct)
        compile_fail(c, E_SYNTAX, "DISTINCT needs an aggregate function");
    if (str_is(term->name, "exists") && term->args.count == 1 &&
        term->args.data[0]->kind == TERM_PATTERN)
        return (Value){IS_BOOL, .truth = compile_condition(c, block, term->args.data[0])};
    for (uint32_t i = 0; i < term->args.count; i++)
        array_push(c->b.scope, &args, compile_term(c, block, term->args.data[i]));
    for (CypherOp op = 0; op < CYPHER_OPS_COUNT; op++) {
        const CypherFunction *function = &cypher_functions[op];
        if (term_calls(term, op) && takes(c, term, function->required, function->all))
            return compile_operator(c, op, args);
    }
    return compile_special(c, term, args);
}

/* An argument whose kind is known gets the SQL type of that kind. Any other stays agtype. */
static AstNode *sql_argument(Compiler *c, Block *block, const Term *term)
{
    static const struct {
        unsigned kinds;
        const char *type;
    } types[] = {{IS_INT, "int8"}, {IS_FLOAT, "float8"}, {IS_NUMBER, "float8"}, {IS_BOOL, "bool"}};
    Value value = compile_term(c, block, term);
    AstNode *sql = compile_sql(c, value);

    if (term->kind == TERM_CONSTANT && value.kinds == IS_INT &&
        ag_int(term->name) == (int32_t)ag_int(term->name))
        return &build_int(&c->b, (int32_t)ag_int(term->name))->node;
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (value.kinds == types[i].kinds)
            return build_cast(&c->b, sql, types[i].type);
    }
    return value.kinds == IS_STRING ? CALL_AGE(&c->b, "agtype_if_string", sql) : sql;
}

Value compile_sql_call(Compiler *c, Block *block, const Term *term)
{
    Str schema = str_copy(c->b.scope, ag_string(term->args.data[0]->name));
    Nodes args = {0};

    for (uint32_t i = 1; i < term->args.count; i++)
        array_push(c->b.scope, &args, sql_argument(c, block, term->args.data[i]));
    c->calls_routines |= !str_is(schema, "pg_catalog");
    return from_sql(c, IS_ANY, build_call(&c->b, schema, term->name.ptr, build_list(args)));
}

// --- aggregates ---------------------------------------------------------------------------------

typedef enum Aggregate {
    COUNT,
    COLLECT,
    SUM,
    MINIMUM,
    MAXIMUM,
    AVERAGE,
    STDEV,
    STDEV_P,
    PERCENTILE_CONT,
    PERCENTILE_DISC,
    NO_AGGREGATE
} Aggregate;

static const struct {
    const char *name, *sql;
    unsigned takes, gives;
} aggregates[] = {{"count", "count", IS_ANY, IS_INT},
                  {"collect", "array_agg", IS_ANY, IS_LIST},
                  {"sum", "agtype_sum", IS_NUMBER, IS_NUMBER},
                  {"min", "agtype_min", IS_ANY, IS_ANY},
                  {"max", "agtype_max", IS_ANY, IS_ANY},
                  {"avg", "avg", IS_NUMBER, IS_FLOAT},
                  {"stdev", "stddev_samp", IS_NUMBER, IS_FLOAT},
                  {"stdevp", "stddev_pop", IS_NUMBER, IS_FLOAT},
                  {"percentilecont", "array_agg", IS_NUMBER, IS_FLOAT},
                  {"percentiledisc", "array_agg", IS_NUMBER, IS_NUMBER}};

static Aggregate aggregate_of(const Term *term)
{
    Aggregate at = 0;

    while (at < NO_AGGREGATE &&
           !(term->kind == TERM_CALL && str_is(term->name, aggregates[at].name)))
        at++;
    return at;
}

bool term_is_aggregate(const Term *term)
{
    return aggregate_of(term) != NO_AGGREGATE;
}

bool term_ignores_duplicates(const Term *aggregate)
{
    Aggregate which = aggregate_of(aggregate);

    return aggregate->distinct || which == MINIMUM || which == MAXIMUM;
}

/* The list of the values that are not null. */
static AstNode *as_list(Compiler *c, AstFuncCall *call, bool is_sorted)
{
    const Builder *b = &c->b;
    AstNode *arg = call->args.items[0];

    call->filter = build_logic(b, AST_NOT, NODES(build_is_null(b, arg)));
    if (is_sorted)
        call->order = ast_list(b->scope, (AstNode *[]){build_sort_key(b, arg, false)}, 1);
    return build_coalesce(
        b, NODES(CALL_AGE(b, "to_agtype", &call->node), build_value(b, AG_EMPTY_LIST)));
}

Value compile_aggregate(Compiler *c, Block *block, const Term *term)
{
    const Builder *b = &c->b;
    Aggregate which = aggregate_of(term);
    int64_t count = which >= PERCENTILE_CONT ? 2 : 1;
    bool was_random = c->is_random, is_own = which >= SUM && which <= MAXIMUM;

    if (which == COUNT && term->args.count == 0) {
        AstNode *rows = build_call(b, STR("pg_catalog"), "count", (AstList){0});
        ((AstFuncCall *)rows)->star = true;
        return from_sql(c, IS_INT, rows);
    }
    if (which == NO_AGGREGATE || !takes(c, term, count, count))
        return (Value){0};
    c->is_random = false;
    Value value = compile_term(c, block, term->args.data[0]);
    if (c->is_random)
        compile_fail(c, E_GROUPING, "rand() cannot be used inside an aggregate function");
    c->is_random = was_random;
    compile_expect(c, value, aggregates[which].takes, aggregates[which].name);
    AstNode *arg = which == COUNT && has_id(value) ? compile_ref(c, value, AG_VERTEX).key
                                                   : compile_sql(c, value);
    if (which >= AVERAGE && which <= STDEV_P)
        arg = CALL_AGE(b, "agtype_number", arg);
    AstNode *call =
        build_call(b, is_own ? b->functions : STR("pg_catalog"), aggregates[which].sql, NODES(arg));
    ((AstFuncCall *)call)->distinct = term->distinct;
    if (which == STDEV || which == STDEV_P)
        call = build_coalesce(b, NODES(call, &build_int(b, 0)->node));
    if (which == COLLECT || count == 2)
        call = as_list(c, (AstFuncCall *)call, count == 2);
    if (count == 2) {
        AstNode *fraction =
            CALL_AGE(b, "agtype_min", compile_sql(c, compile_term(c, block, term->args.data[1])));
        call = CALL_AGE(
            b, which == PERCENTILE_CONT ? "agtype_percentile_cont" : "agtype_percentile_disc", call,
            fraction);
    }
    if (which == COUNT || (which >= AVERAGE && which <= STDEV_P))
        return from_sql(c, aggregates[which].gives, call);
    return (Value){aggregates[which].gives, .sql = call};
}
