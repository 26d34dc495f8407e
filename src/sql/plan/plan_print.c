// SPDX-License-Identifier: Apache-2.0
//
// Builds the tree that EXPLAIN prints, in PostgreSQL's words. Our filters, projections and top-N
// sorts are nodes of their own; PostgreSQL shows them as lines of the node below, and so do we: a
// node's numbers are those of the topmost of our nodes that it stands for. Any thread.
#include "sql/plan/explain_tree.h"
#include "sql/plan/print_int.h"

#include "base/map.h"
#include "sql/deparse.h"
#include "sql/plan/nearest.h"
#include "sql/plan/partition.h"
#include "sql/plan/term_plan.h"

#define Q_ERROR_SHOWN 2.0

typedef struct PlanPrinter {
    StrBuf *out; /* the value of the property that is being made */
    Scope *scope;
    bool costs;
    bool qualified;
    const ExecCounters *counters, *marks;
    uint32_t subplans_count;
    U64Map *subplans; /* the first node of each; NULL: none yet */
} PlanPrinter;

/* What the nodes above leave for the line of the node below. */
typedef struct Above {
    const Plan *numbers; /* whose estimate and counters are shown; NULL: the node's own */
    ExprList filter, gpu_filter;
    ExprList exprs;           /* computed from its rows: only their subqueries are shown */
    ARRAY(const Plan *) ctes; /* PLAN_CTE nodes */
    bool hides_spills;        /* the line below stands for the same node */
} Above;

/* Adds the plan's node to the children of `parent`. */
static void print_node(PlanPrinter *p, const Plan *plan, ExplainNode *parent, Above above);

// --- properties --------------------------------------------------------------------------------

static void add_text(PlanPrinter *p, ExplainNode *node, const char *key, Str text)
{
    array_push(p->scope, &node->properties,
               (ExplainProperty){.key = key, .kind = EXPLAIN_TEXT, .value = text});
}

static void add_number(PlanPrinter *p, ExplainNode *node, const char *key, double value,
                       int decimals)
{
    Str text = str_from(scope_printf(p->scope, "%.*f", decimals, value));

    array_push(p->scope, &node->properties,
               (ExplainProperty){.key = key, .kind = EXPLAIN_NUMBER, .value = text});
}

/* Empties `p->out`. */
static Str take_value(PlanPrinter *p)
{
    Str value = str_copy(p->scope, str_from(strbuf_c(p->out)));

    strbuf_clear(p->out);
    return value;
}

static Str join_items(PlanPrinter *p, const ExplainTexts *items)
{
    for (uint32_t i = 0; i < items->count; i++) {
        strbuf_append_c(p->out, i ? ", " : "");
        strbuf_append_str(p->out, items->data[i]);
    }
    return take_value(p);
}

static void add_list(PlanPrinter *p, ExplainNode *node, const char *key, ExplainTexts items)
{
    Str value = join_items(p, &items);

    array_push(p->scope, &node->properties, (ExplainProperty){key, EXPLAIN_LIST, value, items});
}

static void add_list_of_one(PlanPrinter *p, ExplainNode *node, const char *key, Str item)
{
    ExplainTexts items = {0};

    array_push(p->scope, &items, item);
    add_list(p, node, key, items);
}

static ExprPrinter begin_line(PlanPrinter *p)
{
    ASSERT(p->out->len == 0);
    return (ExprPrinter){
        .out = p->out, .qualified = p->qualified, .scope = p->scope, .named = p->subplans_count};
}

static ExplainNode *print_head(PlanPrinter *p, const Plan *plan, ExplainNode *parent,
                               const char *type, const Above *above);

/* Partitions share the subqueries of their conditions, which are shown in full only once. */
static void add_subplan(PlanPrinter *p, ExplainNode *node, const Plan *plan, ExplainRole role,
                        const char *name)
{
    p->subplans = p->subplans ? p->subplans : u64map_new(p->scope);
    const ExplainNode *first = u64map_get(p->subplans, (uintptr_t)plan);

    if (first) {
        add_text(p, print_head(p, plan, node, "Result", NULL), "Same As", str_from(first->name));
    } else {
        print_node(p, plan, node, (Above){0});
        u64map_put(p->subplans, (uintptr_t)plan, array_last(&node->children));
    }
    array_last(&node->children)->role = role;
    array_last(&node->children)->name = name;
}

static void print_subplans(PlanPrinter *p, const ExprPrinter *found, ExplainNode *node)
{
    uint32_t first = found->named;

    p->subplans_count = first + found->subqueries.count;
    for (uint32_t i = 0; i < found->subqueries.count; i++) {
        const Expr *expr = found->subqueries.data[i];
        bool tests = expr->subquery.kind == SUBQUERY_ANY || expr->subquery.kind == SUBQUERY_ALL;
        if (expr->subquery.outer_count == 0 && !tests)
            add_subplan(
                p, node, expr->subquery.plan, EXPLAIN_INIT_PLAN,
                scope_printf(p->scope, "InitPlan %u (returns $%u)", first + i + 1, first + i));
        else
            add_subplan(p, node, expr->subquery.plan, EXPLAIN_SUB_PLAN,
                        scope_printf(p->scope, "SubPlan %u", first + i + 1));
    }
}

static void print_condition(PlanPrinter *p, ExplainNode *node, const char *key,
                            const ExprList *list)
{
    if (list->count == 0)
        return;
    ExprPrinter line = begin_line(p);
    expr_print_list(&line, list);
    add_text(p, node, key, take_value(p));
    print_subplans(p, &line, node);
}

static ExplainTexts expr_texts(PlanPrinter *p, const ExprList *list)
{
    ExprPrinter line = begin_line(p);
    ExplainTexts items = {0};

    for (uint32_t i = 0; i < list->count; i++) {
        expr_print_in(&line, list->data[i]);
        array_push(p->scope, &items, take_value(p));
    }
    return items;
}

static void print_exprs(PlanPrinter *p, ExplainNode *node, const char *key, const ExprList *list)
{
    ExplainTexts items = expr_texts(p, list);

    if (items.count)
        add_text(p, node, key, join_items(p, &items));
}

static void print_sort_keys(PlanPrinter *p, ExplainNode *node, const SortKey *keys, uint32_t count)
{
    ExprPrinter line = begin_line(p);
    ExplainTexts items = {0};

    for (uint32_t i = 0; i < count; i++) {
        expr_print_in(&line, keys[i].expr);
        if (keys[i].descending)
            strbuf_append_c(p->out, " DESC");
        if (keys[i].nulls_first != keys[i].descending)
            strbuf_append_c(p->out, keys[i].nulls_first ? " NULLS FIRST" : " NULLS LAST");
        array_push(p->scope, &items, take_value(p));
    }
    add_list(p, node, "Sort Key", items);
}

// --- numbers -----------------------------------------------------------------------------------

static int column_width(SqlType type)
{
    const TypeInfo *info = type_info(type.oid);

    if (info && info->length > 0)
        return info->length;
    if ((type.oid == OID_BPCHAR || type.oid == OID_VARCHAR) && type.typmod > 4)
        return type.oid == OID_BPCHAR || type.typmod - 4 <= 32 ? type.typmod - 4 : 32;
    return type.oid == OID_NUMERIC ? 12 : 32;
}

static DeviceUse device_use(const PlanPrinter *p, const Plan *plan)
{
    return p->marks && plan->node_id < p->marks->count ? p->marks->nodes[plan->node_id].device
                                                       : DEVICE_UNUSED;
}

static void set_numbers(const PlanPrinter *p, const Plan *plan, ExplainNode *node)
{
    if (p->costs) {
        node->has_estimates = true;
        node->cost = plan->cost;
        node->plan_rows = MAX(plan->rows_estimate, 1.0);
        for (uint32_t i = 0; i < plan->columns_count; i++)
            node->plan_width += column_width(plan->columns[i].type);
    }
    if (p->counters == NULL || plan->node_id >= p->counters->count)
        return;
    const ExecCounter *counter = &p->counters->nodes[plan->node_id];
    node->loops = counter->loops;
    if (node->loops) {
        node->run = EXPLAIN_RAN;
        node->ms = (double)counter->ns / 1e6 / (double)node->loops;
        node->rows = (double)counter->rows / (double)node->loops;
    } else if (counter->device != DEVICE_USED) { /* rows are not counted inside a kernel */
        node->run = EXPLAIN_NEVER_RAN;
    }
}

/* By how many times the estimate was wrong, whichever way, where that is much: it is what makes bad
   plans. None counts as one row. */
static void print_error(PlanPrinter *p, ExplainNode *node)
{
    if (!node->has_estimates || node->run != EXPLAIN_RAN)
        return;
    double actual = MAX(node->rows, 1);
    double error = MAX(node->plan_rows / actual, actual / node->plan_rows);
    if (error >= Q_ERROR_SHOWN)
        add_number(p, node, "Q-Error", error, 1);
}

/* Where a scan found the rows that it read, before its filters. */
static void print_tiers(PlanPrinter *p, const Plan *plan, ExplainNode *node)
{
    static const char *const labels[TIER_COUNTS] = {
        [COUNT_MEMORY] = "Rows from Memory",   [COUNT_CACHE] = "Rows from Cache",
        [COUNT_STORE] = "Rows from Row Store", [COUNT_FILES] = "Rows from Files",
        [COUNT_SPOT] = "Spot Cache Hits",      [COUNT_SKIPPED_GROUPS] = "Row Groups Skipped",
    };

    if (p->counters == NULL || plan->node_id >= p->counters->count || plan->scan.is_protected)
        return;
    for (int i = 0; i < TIER_COUNTS; i++) {
        uint64_t count = p->counters->nodes[plan->node_id].tiers[i];
        if (count)
            add_number(p, node, labels[i], (double)count, 0);
    }
}

static void print_spills(PlanPrinter *p, const Plan *plan, ExplainNode *node)
{
    if (p->counters == NULL || plan->node_id >= p->counters->count)
        return;
    uint64_t bytes = p->counters->nodes[plan->node_id].spilled_bytes;

    if (bytes)
        add_number(p, node, "Bytes Spilled", (double)bytes, 0);
}

/* Adds a node with its numbers to the children of `parent`. */
static ExplainNode *print_head(PlanPrinter *p, const Plan *plan, ExplainNode *parent,
                               const char *type, const Above *above)
{
    ExplainNode *node = scope_new(p->scope, ExplainNode);
    DeviceUse use = above ? device_use(p, plan) : DEVICE_UNUSED;

    array_push(p->scope, &parent->children, node);
    node->type = use == DEVICE_USED ? scope_printf(p->scope, "GPU %s", type) : type;
    set_numbers(p, above && above->numbers ? above->numbers : plan, node);
    if (use == DEVICE_FAILED)
        add_text(p, node, "GPU Fallback", STR("CPU"));
    print_error(p, node);
    if (above && !above->hides_spills)
        print_spills(p, plan, node);
    return node;
}

static void set_relation(ExplainNode *node, Str name)
{
    node->relation = node->alias = name;
}

// --- scans -------------------------------------------------------------------------------------

static const char *quoted(PlanPrinter *p, Str name)
{
    StrBuf buf;

    strbuf_init(&buf);
    sql_quote_identifier(&buf, name);
    char *text = scope_strndup(p->scope, buf.ptr, buf.len);
    strbuf_free(&buf);
    return text;
}

/* Adds those of the plan's indexes that the node lacks. */
static void add_term_indexes(PlanPrinter *p, const TermPlan *plan, ExplainNode *node)
{
    for (uint32_t i = 0; i < plan->parts.count; i++)
        add_term_indexes(p, plan->parts.data[i], node);
    if (plan->index == NULL)
        return;
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        if (str_equal(node->indexes.data[i], plan->index->object.name))
            return;
    }
    array_push(p->scope, &node->indexes, plan->index->object.name);
}

/* The one index in whose order the scan reads, or NULL. */
static const Index *scan_index(const ScanPlan *scan)
{
    if (scan->terms || scan->method == SCAN_FULL || scan->method == SCAN_METHOD_NONE)
        return NULL;
    if (scan->index || scan->method != SCAN_KEY_RANGE)
        return scan->index;
    return key_clustered_index(scan->table);
}

static const char *scan_type(PlanPrinter *p, const ScanPlan *scan)
{
    if (scan->terms)
        return "Index Scan";
    if (scan_index(scan))
        return scope_printf(p->scope, "Index %sScan%s", scan->index_only ? "Only " : "",
                            scan->descending ? " Backward" : "");
    if (scan->method == SCAN_FULL && scan->branches.count)
        return "Adaptive Index Scan";
    if (scan->method != SCAN_KEY_RANGE)
        return "Seq Scan";
    return scan->table->key_columns_count ? "Range Scan" : "Tid Scan";
}

/* The name of the column the bounds' position `at` is about. */
static void append_bound_column(PlanPrinter *p, const ScanPlan *scan, uint32_t at)
{
    const Table *table = scan->table;
    const Index *index = scan->method == SCAN_INDEX ? scan->index : NULL;
    uint32_t position =
        at < key_parts_count(table, index) ? key_part_position(table, index, at) : UINT32_MAX;

    if (position == UINT32_MAX) {
        ExprPrinter printer = {.out = p->out, .scope = p->scope, .qualified = p->qualified};
        if (index && scan->bounds.key_exprs && scan->bounds.key_exprs[at])
            expr_print_in(&printer, scan->bounds.key_exprs[at]);
        else
            strbuf_append_c(p->out, "key");
        return;
    }
    if (p->qualified)
        strbuf_printf(p->out, "%s.",
                      quoted(p, scan->alias ? str_from(scan->alias) : table->object.name));
    sql_quote_identifier(p->out, table->columns[position].name);
}

static void print_bound(ExprPrinter *line, PlanPrinter *p, const ScanPlan *scan, uint32_t at,
                        const char *op, const Expr *value)
{
    strbuf_append_char(p->out, '(');
    append_bound_column(p, scan, at);
    strbuf_append_c(p->out, op);
    if (value)
        expr_print_in(line, value);
    strbuf_append_c(p->out, strchr(op, '(') ? "))" : ")");
}

/* The list as EXPR_IN prints it, with the key's column on the left. */
static void print_in_bound(ExprPrinter *line, PlanPrinter *p, const ScanPlan *scan, uint32_t at)
{
    const KeyBounds *bounds = &scan->bounds;
    Expr *in = expr_new(p->scope, EXPR_IN, sql_type(OID_BOOL), bounds->in_count + 1);
    StrBuf name, *out = p->out;

    strbuf_init(&name);
    p->out = &name;
    append_bound_column(p, scan, at);
    p->out = out;
    in->args[0] =
        expr_column(p->scope, 1, bounds->in[0]->type, scope_strndup(p->scope, name.ptr, name.len));
    memcpy(in->args + 1, bounds->in, bounds->in_count * sizeof *bounds->in);
    bool qualified = line->qualified;
    line->qualified = true;
    expr_print_in(line, in);
    line->qualified = qualified;
    strbuf_free(&name);
}

static void print_bounds(PlanPrinter *p, const ScanPlan *scan, ExplainNode *node, const char *key)
{
    static const char *const prefix_operators[] = {" ^@ ", " ~~ ", " ~ "};
    const KeyBounds *bounds = &scan->bounds;
    uint32_t next = bounds->equal_count + key_bounds_has_list(bounds);
    const struct {
        bool is_set;
        const char *op;
        const Expr *value;
    } ends[] = {{bounds->low != NULL, bounds->low_inclusive ? " >= " : " > ", bounds->low},
                {bounds->high != NULL, bounds->high_inclusive ? " <= " : " < ", bounds->high},
                {bounds->prefix != NULL, prefix_operators[bounds->prefix_kind], bounds->prefix},
                {bounds->not_null, " IS NOT NULL", NULL}};
    uint32_t count = next;
    const char *before = "";

    for (size_t i = 0; i < ARRAY_COUNT(ends); i++)
        count += ends[i].is_set;
    if (count == 0)
        return;
    ExprPrinter line = begin_line(p);
    strbuf_append_c(p->out, count > 1 ? "(" : "");
    for (uint32_t i = 0; i < next; i++, before = " AND ") {
        strbuf_append_c(p->out, before);
        if (i < bounds->equal_count)
            print_bound(&line, p, scan, i,
                        bounds->null_safe >> i & 1 ? " IS NOT DISTINCT FROM " : " = ",
                        bounds->equal[i]);
        else if (bounds->array)
            print_bound(&line, p, scan, i, " = ANY (", bounds->array);
        else
            print_in_bound(&line, p, scan, i);
    }
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        if (!ends[i].is_set)
            continue;
        strbuf_append_c(p->out, before);
        print_bound(&line, p, scan, next, ends[i].op, ends[i].value);
        before = " AND ";
    }
    strbuf_append_c(p->out, count > 1 ? ")" : "");
    add_text(p, node, key, take_value(p));
    print_subplans(p, &line, node);
}

static void print_branches(PlanPrinter *p, const ScanPlan *scan, ExplainNode *node)
{
    for (uint32_t i = 0; i < scan->branches.count; i++) {
        const ScanBranch *branch = &scan->branches.data[i];
        ScanPlan alone = *scan;
        alone.method = branch->index ? SCAN_INDEX : SCAN_KEY_RANGE;
        alone.index = branch->index;
        alone.bounds = branch->bounds;
        print_bounds(p, &alone, node, scope_printf(p->scope, "Index Cond %u", i + 1));
    }
}

static void print_computed(PlanPrinter *p, ExplainNode *node, const ExprList *exprs)
{
    StrBuf text;
    ExprPrinter found = {.out = &text, .scope = p->scope, .named = p->subplans_count};

    strbuf_init(&text);
    for (uint32_t i = 0; i < exprs->count; i++)
        expr_print_in(&found, exprs->data[i]);
    strbuf_free(&text);
    print_subplans(p, &found, node);
}

/* The node's own conditions and those from above, then the plans from above. */
static void print_filter(PlanPrinter *p, ExplainNode *node, const ExprList *own, const Above *above)
{
    ExprList all = {0};

    for (uint32_t i = 0; own && i < own->count; i++)
        array_push(p->scope, &all, own->data[i]);
    for (uint32_t i = 0; i < above->filter.count; i++)
        array_push(p->scope, &all, above->filter.data[i]);
    print_condition(p, node, "Filter", &all);
    print_condition(p, node, "GPU Filter", &above->gpu_filter);
    print_computed(p, node, &above->exprs);
    for (uint32_t i = 0; i < above->ctes.count; i++) {
        const Plan *cte = above->ctes.data[i];
        add_subplan(p, node, cte->children[0], EXPLAIN_INIT_PLAN,
                    scope_printf(p->scope, "CTE %s", cte->cte.name ? cte->cte.name : "?"));
    }
}

static void print_scan(PlanPrinter *p, const Plan *plan, ExplainNode *parent, const Above *above)
{
    const ScanPlan *scan = &plan->scan;
    const Index *index = scan_index(scan);
    ExplainNode *node = print_head(p, plan, parent, scan_type(p, scan), above);

    set_relation(node, scan->table->object.name);
    if (scan->alias)
        node->alias = str_from(scan->alias);
    if (scan->terms)
        add_term_indexes(p, scan->terms, node);
    if (index)
        array_push(p->scope, &node->indexes, index->object.name);
    print_bounds(p, scan, node, "Index Cond");
    print_branches(p, scan, node);
    if (scan_neighbours(scan) && scan_neighbours(scan)->distance)
        print_condition(p, node, "Order By",
                        &(ExprList){.data = &scan_neighbours(scan)->distance, .count = 1});
    print_tiers(p, plan, node);
    print_filter(p, node, &scan->filters, above);
}

// --- joins -------------------------------------------------------------------------------------

static const char *join_words(const JoinPlan *join)
{
    bool flip = join->method == JOIN_HASH && join->build_left;

    switch (join->type) {
    case JOIN_INNER: return "";
    case JOIN_LEFT: return flip ? " Right" : " Left";
    case JOIN_RIGHT: return flip ? " Left" : " Right";
    case JOIN_FULL: return " Full";
    case JOIN_SEMI: return flip ? " Right Semi" : " Semi";
    case JOIN_ANTI: return flip ? " Right Anti" : " Anti";
    case JOIN_ANTI_NULL: return flip ? " Right Null-Aware Anti" : " Null-Aware Anti";
    case JOIN_MARK: return " Mark";
    case JOIN_SINGLE: return " Single";
    }
    return "";
}

/* `last`: how the last pair of keys compares; NULL: like the others. */
static void print_keys(PlanPrinter *p, const JoinPlan *join, ExplainNode *node, const char *last)
{
    const ExprList *outer = join->build_left ? &join->right_keys : &join->left_keys;
    const ExprList *inner = join->build_left ? &join->left_keys : &join->right_keys;

    if (outer->count == 0)
        return;
    ExprPrinter line = begin_line(p);
    strbuf_append_c(p->out, outer->count > 1 ? "(" : "");
    for (uint32_t i = 0; i < outer->count; i++) {
        bool null_safe = join->null_safe && join->null_safe[i];
        strbuf_append_c(p->out, i > 0 ? " AND (" : "(");
        expr_print_in(&line, outer->data[i]);
        if (last && i + 1 == outer->count)
            strbuf_append_c(p->out, last);
        else
            strbuf_append_c(p->out, null_safe ? " IS NOT DISTINCT FROM " : " = ");
        expr_print_in(&line, inner->data[i]);
        strbuf_append_char(p->out, ')');
    }
    strbuf_append_c(p->out, outer->count > 1 ? ")" : "");
    add_text(p, node, last ? "Asof Cond" : "Hash Cond", take_value(p));
}

static void print_asof_join(PlanPrinter *p, const Plan *plan, ExplainNode *parent,
                            const Above *above)
{
    static const char *const symbols[] = {
        [ASOF_GE] = " >= ", [ASOF_GT] = " > ", [ASOF_LE] = " <= ", [ASOF_LT] = " < "};
    const char *title = plan->join.type == JOIN_LEFT ? "Asof Left Join" : "Asof Join";
    ExplainNode *node = print_head(p, plan, parent, title, above);

    print_keys(p, &plan->join, node, symbols[plan->join.match]);
    print_filter(p, node, NULL, above);
    print_node(p, plan->children[0], node, (Above){0});
    print_node(p, plan->children[1], node, (Above){0});
}

static void print_join(PlanPrinter *p, const Plan *plan, ExplainNode *parent, const Above *above)
{
    const JoinPlan *join = &plan->join;
    bool hash = join->method == JOIN_HASH;
    const char *words = join_words(join);
    const char *title =
        hash ? (*words ? scope_printf(p->scope, "Hash%s Join", words) : "Hash Join")
             : (*words ? scope_printf(p->scope, "Nested Loop%s Join", words) : "Nested Loop");
    ExplainNode *node = print_head(p, plan, parent, title, above);

    if (hash) {
        bool left = join->build_left;
        print_keys(p, join, node, NULL);
        print_condition(p, node, "Join Filter", &join->residual);
        print_filter(p, node, NULL, above);
        print_node(p, plan->children[left ? 1 : 0], node, (Above){0});
        ExplainNode *build = print_head(p, plan->children[left ? 0 : 1], node, "Hash", NULL);
        print_node(p, plan->children[left ? 0 : 1], build, (Above){0});
        return;
    }
    bool resolved = join->method == JOIN_INDEX;
    print_condition(p, node, "Join Filter", resolved ? &join->residual : &join->conditions);
    print_filter(p, node, NULL, above);
    print_node(p, plan->children[0], node, (Above){0});
    print_node(p, plan->children[1], node, (Above){0});
}

// --- the others --------------------------------------------------------------------------------

static void print_children(PlanPrinter *p, const Plan *plan, ExplainNode *node)
{
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            print_node(p, plan->children[i], node, (Above){0});
    }
}

static void print_simple(PlanPrinter *p, const Plan *plan, ExplainNode *parent, const char *title,
                         const Above *above)
{
    ExplainNode *node = print_head(p, plan, parent, title, above);

    print_filter(p, node, NULL, above);
    print_children(p, plan, node);
}

/* An input that comes from the shards is shown as one node with its gather. */
static void print_exchange(PlanPrinter *p, const Plan *plan, ExplainNode *parent,
                           const Above *above)
{
    static const char *const titles[] = {"Gather Shards", "Broadcast", "Shuffle"};
    const Plan *sender = exchange_is_direct(plan) ? plan->children[0] : plan;
    const ExecCounter *counter = p->counters ? &p->counters->nodes[sender->node_id] : NULL;
    ExplainNode *node = print_head(p, plan, parent, titles[plan->exchange.kind], above);

    print_exprs(p, node, "Shard Key", &plan->exchange.keys);
    if (sender != plan)
        print_exprs(p, node, "From Shard Key", &sender->exchange.keys);
    if (counter && sender->exchange.kind == EXCHANGE_GATHER) {
        const char *labels[] = {"Nodes", "Shards", "Bytes Sent", "Bytes Received",
                                "Bytes Exchanged"};
        uint64_t values[] = {counter->nodes, counter->shards, counter->sent_bytes,
                             counter->received_bytes, counter->exchanged_bytes};
        for (size_t i = 0; i < ARRAY_COUNT(labels) - (sender == plan); i++)
            add_number(p, node, labels[i], (double)values[i], 0);
    }
    print_filter(p, node, NULL, above);
    print_children(p, sender, node);
}

static void print_groups(PlanPrinter *p, const AggregatePlan *aggregate, ExplainNode *node)
{
    for (uint32_t i = 0; i < aggregate->sets_count; i++) {
        ExprList set = {0};
        for (uint32_t k = 0; k < aggregate->groups.count; k++) {
            if (aggregate->sets[i] >> k & 1)
                array_push(p->scope, &set, aggregate->groups.data[k]);
        }
        if (set.count > 0)
            print_exprs(p, node, "Hash Key", &set);
        else
            add_list_of_one(p, node, "Group Key", STR("()"));
    }
    if (aggregate->sets_count == 0 && aggregate->groups.count)
        add_list(p, node, "Group Key", expr_texts(p, &aggregate->groups));
}

static void print_aggregate(PlanPrinter *p, const Plan *plan, ExplainNode *parent,
                            const Above *above)
{
    bool hash = plan->aggregate.groups.count > 0;
    const char *title = plan->aggregate.sets_count ? "MixedAggregate" : "HashAggregate";
    title = scope_printf(p->scope, "%s%s", plan->aggregate.is_partial ? "Partial " : "",
                         hash ? title : "Aggregate");
    ExplainNode *node = print_head(p, plan, parent, title, above);

    print_groups(p, &plan->aggregate, node);
    print_filter(p, node, NULL, above);
    print_children(p, plan, node);
}

static void print_distinct(PlanPrinter *p, const Plan *plan, ExplainNode *parent,
                           const Above *above)
{
    bool hash = plan->distinct.on.count == 0;
    ExplainNode *node = print_head(p, plan, parent, hash ? "HashAggregate" : "Unique", above);

    if (hash) {
        ExplainTexts names = {0};
        for (uint32_t i = 0; i < plan->columns_count; i++)
            array_push(p->scope, &names,
                       str_from(plan->columns[i].name ? plan->columns[i].name : "?column?"));
        add_list(p, node, "Group Key", names);
    }
    print_filter(p, node, NULL, above);
    print_children(p, plan, node);
}

static void print_arms(PlanPrinter *p, const Plan *plan, ExplainNode *node)
{
    if (!plan_is_merged(plan))
        print_node(p, plan, node, (Above){0});
    for (int i = 0; plan_is_merged(plan) && i < 2; i++)
        print_arms(p, plan->children[i], node);
}

static void print_sort(PlanPrinter *p, const Plan *plan, ExplainNode *parent, const Above *above)
{
    Above limit = *above;

    limit.hides_spills = true;
    if (plan->sort.limit || plan->sort.offset)
        parent = print_head(p, plan, parent, "Limit", &limit);
    bool merges = plan_merges_arms(plan);
    ExplainNode *node = print_head(p, plan, parent,
                                   merges                 ? "Merge Append"
                                   : plan->sort.presorted ? "Incremental Sort"
                                                          : "Sort",
                                   above);
    print_sort_keys(p, node, plan->sort.keys, plan->sort.keys_count);
    print_filter(p, node, NULL, above);
    if (merges)
        print_arms(p, plan->children[0], node);
    else
        print_children(p, plan, node);
}

/* Rows are sorted by the node itself; PostgreSQL shows a node below. */
static void print_window(PlanPrinter *p, const Plan *plan, ExplainNode *parent, const Above *above)
{
    ExplainNode *node = print_head(p, plan, parent, "WindowAgg", above);

    print_filter(p, node, NULL, above);
    if (plan->window.keys_count) {
        node = print_head(p, plan->children[0], node, "Sort", NULL);
        print_sort_keys(p, node, plan->window.keys, plan->window.keys_count);
    }
    print_children(p, plan, node);
}

static void print_setop(PlanPrinter *p, const Plan *plan, ExplainNode *parent, const Above *above)
{
    static const char *const titles[] = {
        [SETOP_UNION_ALL] = "Append",
        [SETOP_UNION] = "HashAggregate",
        [SETOP_INTERSECT] = "HashSetOp Intersect",
        [SETOP_INTERSECT_ALL] = "HashSetOp Intersect All",
        [SETOP_EXCEPT] = "HashSetOp Except",
        [SETOP_EXCEPT_ALL] = "HashSetOp Except All",
        [SETOP_ENOUGH] = "First With Enough Rows",
        [SETOP_HEAD] = "First Rows Ahead",
        [SETOP_ATTEMPT] = "First Within Budget",
    };
    ExplainNode *node = print_head(p, plan, parent, titles[plan->setop.op], above);

    print_filter(p, node, NULL, above);
    if (setop_compares_rows(plan->setop.op))
        node = print_head(p, plan, node, "Append", NULL);
    print_children(p, plan, node);
}

static void print_modify(PlanPrinter *p, const Plan *plan, ExplainNode *parent, const Above *above)
{
    static const char *const verbs[] = {[MODIFY_INSERT] = "Insert",
                                        [MODIFY_UPDATE] = "Update",
                                        [MODIFY_DELETE] = "Delete",
                                        [MODIFY_MERGE] = "Merge"};
    const ModifyPlan *modify = &plan->modify;
    ExplainNode *node = print_head(p, plan, parent, verbs[modify->kind], above);

    set_relation(node, modify->table->object.name);
    if (modify->conflict) {
        add_text(p, node, "Conflict Resolution",
                 str_from(modify->conflict->do_update ? "UPDATE" : "NOTHING"));
        const Arbiters *arbiters = &modify->conflict->arbiters;
        ExplainTexts names = {0};
        for (uint32_t i = 0; i < arbiters->count; i++)
            array_push(p->scope, &names, str_from(quoted(p, arbiters->data[i]->object.name)));
        if (names.count)
            add_list(p, node, "Conflict Arbiter Indexes", names);
    }
    print_filter(p, node, NULL, above);
    print_children(p, plan, node);
}

/* A scan of something other than a table. */
static void print_source(PlanPrinter *p, const Plan *plan, ExplainNode *parent, const char *type,
                         const char *name, const Above *above)
{
    print_simple(p, plan, parent, type, above);
    set_relation(array_last(&parent->children), str_from(name ? name : "?"));
}

static void print_function(PlanPrinter *p, const Plan *plan, ExplainNode *parent,
                           const Above *above)
{
    const Expr *call = plan->function.call;
    const char *name = call->kind == EXPR_FUNC ? call->func.info->name : "function";

    print_source(p, plan, parent, "Function Scan", name, above);
}

static void print_values(PlanPrinter *p, const Plan *plan, ExplainNode *parent, const Above *above)
{
    if (plan->kind == PLAN_VALUES && plan->values.rows_count <= 1)
        print_simple(p, plan, parent, "Result", above);
    else
        print_source(p, plan, parent, "Values Scan", "*VALUES*", above);
}

/* PROJECT and FILTER are shown by the node below them. */
static void print_through(PlanPrinter *p, const Plan *plan, ExplainNode *parent, Above above)
{
    if (above.numbers == NULL)
        above.numbers = plan;
    if (plan->kind == PLAN_FILTER) {
        ExprList *list = device_use(p, plan) == DEVICE_USED ? &above.gpu_filter : &above.filter;
        for (uint32_t i = 0; i < plan->filter.conditions.count; i++)
            array_push(p->scope, list, plan->filter.conditions.data[i]);
        print_node(p, plan->children[0], parent, above);
        return;
    }
    for (uint32_t i = 0; i < plan->project.exprs.count; i++)
        array_push(p->scope, &above.exprs, plan->project.exprs.data[i]);
    print_node(p, plan->children[0], parent, above);
}

static bool reads_hidden_rows(const Plan *plan)
{
    return plan && ((plan->kind == PLAN_SCAN && plan->scan.is_protected) ||
                    reads_hidden_rows(plan->children[0]) || reads_hidden_rows(plan->children[1]));
}

/* Without the counters of nodes that may count hidden rows. */
static void print_uncounted(PlanPrinter *p, const Plan *plan, ExplainNode *parent, Above above)
{
    const ExecCounters *counters = p->counters;

    p->counters = NULL;
    if (plan->kind == PLAN_LIMIT)
        print_simple(p, plan, parent, "Security Barrier", &above);
    else if (plan->kind == PLAN_SETOP) /* how far an attempt came depends on them */
        print_setop(p, plan, parent, &above);
    else
        print_exchange(p, plan, parent, &above);
    p->counters = counters;
}

static void print_node(PlanPrinter *p, const Plan *plan, ExplainNode *parent, Above above)
{
    bool is_attempt = plan->kind == PLAN_SETOP && plan->setop.op == SETOP_ATTEMPT;

    if ((plan->kind == PLAN_LIMIT && plan->limit.is_barrier) ||
        ((plan->kind == PLAN_EXCHANGE || is_attempt) && reads_hidden_rows(plan))) {
        print_uncounted(p, plan, parent, above);
        return;
    }
    switch (plan->kind) {
    case PLAN_SCAN: print_scan(p, plan, parent, &above); break;
    case PLAN_VIRTUAL:
        print_source(p, plan, parent, "Seq Scan", plan->virtual_table.name, &above);
        break;
    case PLAN_FUNCTION: print_function(p, plan, parent, &above); break;
    case PLAN_VALUES:
    case PLAN_ROWS: print_values(p, plan, parent, &above); break;
    case PLAN_FILTER:
    case PLAN_PROJECT: print_through(p, plan, parent, above); break;
    case PLAN_JOIN: print_join(p, plan, parent, &above); break;
    case PLAN_ASOF_JOIN: print_asof_join(p, plan, parent, &above); break;
    case PLAN_AGGREGATE: print_aggregate(p, plan, parent, &above); break;
    case PLAN_DISTINCT: print_distinct(p, plan, parent, &above); break;
    case PLAN_SORT: print_sort(p, plan, parent, &above); break;
    case PLAN_LIMIT: print_simple(p, plan, parent, "Limit", &above); break;
    case PLAN_SETOP: print_setop(p, plan, parent, &above); break;
    case PLAN_CTE:
        array_push(p->scope, &above.ctes, plan);
        print_node(p, plan->children[1], parent, above);
        break;
    case PLAN_CTE_REF: print_source(p, plan, parent, "CTE Scan", plan->cte.name, &above); break;
    case PLAN_RECURSIVE: print_simple(p, plan, parent, "Recursive Union", &above); break;
    case PLAN_EXCHANGE: print_exchange(p, plan, parent, &above); break;
    case PLAN_WINDOW: print_window(p, plan, parent, &above); break;
    case PLAN_PROJECT_SET: print_simple(p, plan, parent, "ProjectSet", &above); break;
    case PLAN_MODIFY: print_modify(p, plan, parent, &above); break;
    case PLAN_LOCK_ROWS: print_simple(p, plan, parent, "LockRows", &above); break;
    }
}

/* Relations read, as far as two: more than one makes column names qualified. */
static uint32_t count_relations(const Plan *plan)
{
    uint32_t count = plan->kind == PLAN_SCAN || plan->kind == PLAN_VIRTUAL ||
                     plan->kind == PLAN_FUNCTION || plan->kind == PLAN_CTE_REF;

    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            count += count_relations(plan->children[i]);
    }
    return count;
}

ExplainNode *plan_explain(Scope *scope, const Plan *plan, bool costs, const ExecCounters *counters)
{
    StrBuf value = {0};
    ExplainNode holder = {0};
    PlanPrinter printer = {.out = &value,
                           .scope = scope,
                           .costs = costs,
                           .qualified = count_relations(plan) > 1,
                           .counters = counters && !counters->is_forecast ? counters : NULL,
                           .marks = counters};

    print_node(&printer, plan, &holder, (Above){0});
    strbuf_free(&value);
    ASSERT(holder.children.count == 1);
    return holder.children.data[0];
}
