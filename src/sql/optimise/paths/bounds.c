// SPDX-License-Identifier: Apache-2.0
//
// Turns conjuncts into bounds on one key: equalities from its first part on, then a list, then a
// range or a prefix. Parameters may be bounds, so that a cached plan serves every value.
#include "sql/optimise/paths/paths.h"
#include "sql/plan/collation_key.h"
#include "sql/plan/ctid.h"
#include "sql/plan/effects.h"
#include "types/array.h"
#include "types/cast.h"
#include "types/collation/icu.h"
#include "types/compare.h"

typedef struct Match {
    const AccessSearch *s;
    KeyInfo *key;
    uint32_t part;
    SqlType type; /* of the part */
    AccessPath *path;
} Match;

/* A conjunct read as `subject op value`. */
typedef struct Comparison {
    const Expr *subject;
    CompareOp op;
    Expr *value;
    bool null_safe;
} Comparison;

// --- values in the form of a key column --------------------------------------------------------

static int int_rank(Oid oid)
{
    switch (oid) {
    case OID_INT2: return 1;
    case OID_INT4: return 2;
    case OID_INT8: return 3;
    default: return 0;
    }
}

static Expr *cast_to(Optimiser *o, Expr *expr, SqlType type)
{
    Expr *cast = expr_new(o->scope, EXPR_CAST, type, 1);

    cast->args[0] = expr;
    cast->location = expr->location;
    return sql_fold(o->scope, o->env, cast);
}

/* A constant as the key's type, if that is the same value. */
static Expr *exact_constant(Optimiser *o, Expr *expr, SqlType type)
{
    Datum value, back;
    Ctx ctx;
    Expr *out = NULL;

    if (expr->constant.is_null)
        return expr_null(o->scope, type);
    ctx_init(&ctx);
    if (cast_datum(&ctx, o->scope, &expr->constant, type, false, o->env->io, &value) == OK &&
        cast_datum(&ctx, o->scope, &value, expr->type, false, o->env->io, &back) == OK) {
        back.type = expr->type;
        value.type = type;
        if (datum_equal(&back, &expr->constant))
            out = expr_const(o->scope, &value);
    }
    ctx_free(&ctx);
    return out;
}

/* NULL: it cannot be a bound. */
static Expr *bound_value(Optimiser *o, Expr *expr, SqlType key)
{
    SqlType from = expr->type;
    int from_rank = int_rank(from.oid), key_rank = int_rank(key.oid);

    if (key.oid == OID_NUMERIC) {
        if (type_equal(from, key))
            return expr;
        if (from.oid == OID_NUMERIC && !type_is_scaled(key))
            return cast_to(o, expr, sql_type(OID_NUMERIC));
        return expr->kind == EXPR_CONST ? exact_constant(o, expr, key) : NULL;
    }
    if (from.oid == key.oid)
        return expr;
    if (from_rank && key_rank && from_rank < key_rank)
        return cast_to(o, expr, key);
    if (from_rank && key_rank) { /* else the scan sees to values that the key cannot hold */
        Expr *exact = expr->kind == EXPR_CONST ? exact_constant(o, expr, key) : NULL;
        return exact ? exact : expr;
    }
    if ((from.oid == OID_TEXT && key.oid == OID_VARCHAR) ||
        (from.oid == OID_VARCHAR && key.oid == OID_TEXT))
        return cast_to(o, expr, sql_type(key.oid));
    return NULL;
}

static bool is_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR;
}

static bool is_time(Oid type)
{
    return type == OID_DATE || type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ;
}

/* The executor can round such a value to the key's type. */
static bool is_roundable(Oid value, Oid key)
{
    return (value == OID_NUMERIC && key == OID_NUMERIC) || (is_time(value) && is_time(key));
}

// --- conjuncts ---

static bool is_known(const AccessSearch *s, const Expr *value)
{
    if (value->kind == EXPR_CONST || value->kind == EXPR_PARAM)
        return true;
    IdSet used = idset_of_expr(s->o->scope, value);
    return !idset_overlaps(&used, &s->own);
}

bool bounds_may_use(const AccessSearch *s, const Expr *value)
{
    if (!is_known(s, value) || expr_is_volatile(value))
        return false;
    if (!expr_is_partial(value))
        return !s->is_optional || !expr_has_subquery(value);
    IdSet used = idset_of_expr(s->o->scope, value);
    return !s->is_optional && (idset_empty(&used) || s->conjuncts->count == 1);
}

/* Such as the tenant in a policy, beside an OR. */
static bool is_sure_operand(const AccessSearch *s, const Expr *value)
{
    for (uint32_t i = 0; i < s->sure_count; i++) {
        const Expr *conjunct = s->conjuncts->data[i];
        if (predicate_compare(conjunct) == COMPARE_EQ &&
            (conjunct->args[0] == value || conjunct->args[1] == value))
            return !expr_has_subquery(value);
    }
    return false;
}

/* For a value that only the bounds evaluate, as a hash join would its key. */
static bool may_replace_filter(const AccessSearch *s, const Expr *value)
{
    return s->is_optional && !is_sure_operand(s, value) ? bounds_may_use(s, value)
                                                        : is_known(s, value) && !expr_varies(value);
}

/* With the subject on this side. False if there is no such reading. */
static bool read_comparison(Scope *scope, const Expr *conjunct, int side, Comparison *out)
{
    bool is_same = conjunct->kind == EXPR_DISTINCT && conjunct->test.negated;
    CompareOp op = is_same ? COMPARE_EQ : predicate_compare(conjunct);

    if (op != COMPARE_NONE) {
        *out = (Comparison){conjunct->args[side], side ? compare_commute(op) : op,
                            conjunct->args[!side], is_same};
        return op != COMPARE_NE;
    }
    *out = (Comparison){conjunct->args_count ? conjunct->args[0] : conjunct, COMPARE_EQ, NULL,
                        conjunct->kind == EXPR_IS_NULL};
    if (side)
        return false;
    if (conjunct->kind == EXPR_COLUMN || conjunct->kind == EXPR_NOT)
        out->value = expr_bool(scope, conjunct->kind == EXPR_COLUMN);
    else if (conjunct->kind == EXPR_IS_BOOL && !conjunct->test.negated &&
             conjunct->test.test != IS_UNKNOWN)
        out->value = expr_bool(scope, conjunct->test.test == IS_TRUE);
    else if (out->null_safe && !conjunct->test.negated)
        out->value = expr_null(scope, expr_uncast(out->subject)->type);
    return out->value != NULL;
}

const Expr *bounds_fixed_expr(const AccessSearch *s, const Expr *conjunct)
{
    Comparison c;

    for (int side = 0; side < 2; side++) {
        if (read_comparison(s->o->scope, conjunct, side, &c) && c.op == COMPARE_EQ &&
            is_known(s, c.value) && !expr_varies(c.value) &&
            bound_value(s->o, c.value, c.subject->type))
            return expr_uncast(c.subject);
    }
    return NULL;
}

static bool is_part(const Match *m, const Expr *expr)
{
    return key_part_matches(m->s, m->key, m->part, expr);
}

static bool compares_part(const Match *m, const Expr *conjunct, Comparison *out)
{
    for (int side = 0; side < 2; side++) {
        bool mentions = (uint32_t)side < conjunct->args_count
                            ? is_part(m, conjunct->args[side])
                            : conjunct->kind == EXPR_COLUMN && is_part(m, conjunct);
        if (mentions && read_comparison(m->s->o->scope, conjunct, side, out))
            return true;
    }
    return false;
}

/* A collated part is bounded by comparisons of its collation key. The bound is the plain value. */
static bool bounds_part(const Match *m, const Expr *conjunct, Comparison *out)
{
    Optimiser *o = m->s->o;
    Str locale = key_part_locale(m->s, m->key, m->part);

    if (locale.len == 0)
        return compares_part(m, conjunct, out);
    for (int side = 0; side < 2 && predicate_compare(conjunct) != COMPARE_NONE; side++) {
        if (!key_part_orders(m->s, m->key, m->part, conjunct->args[side]) ||
            !read_comparison(o->scope, conjunct, side, out))
            continue;
        if (locale_is_nondeterministic(locale) &&
            !str_equal(collation_key_order(out->value), locale)) /* the value cannot be recovered */
            continue;
        out->value = sql_fold(o->scope, o->env, collation_key_value(o->scope, out->value, locale));
        return true;
    }
    return false;
}

/* The comparison that ~<~ or one of its relatives makes by bytes; else COMPARE_NONE. */
static CompareOp pattern_compare(const Expr *call)
{
    static const struct {
        Oid of_text, of_bpchar;
        CompareOp op;
    } functions[] = {{2160, 2174, COMPARE_LT},
                     {2161, 2175, COMPARE_LE},
                     {2163, 2177, COMPARE_GE},
                     {2164, 2178, COMPARE_GT}};

    for (size_t i = 0; call->kind == EXPR_FUNC && i < ARRAY_COUNT(functions); i++) {
        Oid oid = call->func.info->oid;

        if (oid == functions[i].of_text || oid == functions[i].of_bpchar)
            return functions[i].op;
    }
    return COMPARE_NONE;
}

/* Such a comparison bounds a part that is ordered by bytes. */
static bool bounds_bytes(const Match *m, const Expr *conjunct, Comparison *out)
{
    CompareOp op = pattern_compare(conjunct);

    if (op == COMPARE_NONE || key_part_locale(m->s, m->key, m->part).len)
        return false;
    for (int side = 0; side < 2; side++) {
        if (!is_part(m, conjunct->args[side]))
            continue;
        *out = (Comparison){conjunct->args[side], side ? compare_commute(op) : op,
                            conjunct->args[!side], false};
        return true;
    }
    return false;
}

// --- matchers: each takes one conjunct into the bounds, or returns false ---

static bool match_equal(Match *m, const Expr *conjunct)
{
    KeyBounds *bounds = &m->path->bounds;
    Comparison c;

    bool by_key = locale_is_nondeterministic(key_part_locale(m->s, m->key, m->part));

    if (!(by_key ? bounds_part : compares_part)(m, conjunct, &c) || c.op != COMPARE_EQ ||
        !may_replace_filter(m->s, c.value))
        return false;
    Expr *value = bound_value(m->s->o, c.value, m->type);
    /* An integer that the key cannot hold becomes NULL. */
    if (value == NULL || (c.null_safe && value->type.oid != m->type.oid))
        return false;
    if (bounds->equal == NULL)
        bounds->equal = scope_new_array(m->s->o->scope, Expr *, m->key->count);
    bounds->null_safe |= (uint64_t)c.null_safe << m->part;
    bounds->equal[bounds->equal_count++] = value;
    return true;
}

static bool match_in(Match *m, const Expr *in)
{
    if (in->kind != EXPR_IN || in->test.negated || !is_part(m, in->args[0]))
        return false;
    Expr **values = scope_new_array(m->s->o->scope, Expr *, in->args_count);
    for (uint32_t i = 1; i < in->args_count; i++) {
        if (bounds_may_use(m->s, in->args[i]))
            values[i - 1] = bound_value(m->s->o, in->args[i], m->type);
        if (values[i - 1] == NULL)
            return false;
    }
    m->path->bounds.in = values;
    m->path->ranges = m->path->bounds.in_count = in->args_count - 1;
    return true;
}

static bool match_array(Match *m, const Expr *any)
{
    if (any->kind != EXPR_ANY || any->func.all || any->func.op == NULL ||
        any->func.op->means.compare != COMPARE_EQ || !is_part(m, any->args[0]) ||
        !may_replace_filter(m->s, any->args[1]))
        return false;
    Oid element = array_element_type(any->args[1]->type).oid, key = m->type.oid;
    if (key == OID_NUMERIC || (element != key && !(int_rank(element) && int_rank(key)) &&
                               !(is_text(element) && is_text(key))))
        return false;
    m->path->bounds.array = any->args[1];
    m->path->ranges = estimate_array_length(any->args[1]);
    return true;
}

static bool match_end(Match *m, const Expr *conjunct)
{
    KeyBounds *bounds = &m->path->bounds;
    Comparison c;

    if (!(bounds_part(m, conjunct, &c) || bounds_bytes(m, conjunct, &c)) || c.null_safe ||
        !bounds_may_use(m->s, c.value))
        return false;
    bool low = c.op != COMPARE_LT && c.op != COMPARE_LE,
         high = c.op != COMPARE_GT && c.op != COMPARE_GE;
    Expr *exact = bound_value(m->s->o, c.value, m->type);
    if ((low && bounds->low) || (high && bounds->high) ||
        (!exact && !is_roundable(c.value->type.oid, m->type.oid)))
        return false;
    bool inclusive = !exact || (c.op != COMPARE_LT && c.op != COMPARE_GT);
    bounds->is_rounded |= !exact;
    if (low) {
        bounds->low = exact ? exact : c.value;
        bounds->low_inclusive = inclusive;
    }
    if (high) {
        bounds->high = exact ? exact : c.value;
        bounds->high_inclusive = inclusive;
    }
    return true;
}

static bool match_prefix(Match *m, const Expr *call)
{
    static const struct {
        OperatorKind op;
        PrefixKind kind;
    } tests[] = {{OPERATOR_LIKE, PREFIX_LIKE},
                 {OPERATOR_REGEX, PREFIX_REGEX},
                 {OPERATOR_STARTS_WITH, PREFIX_PLAIN}};

    if (call->kind != EXPR_FUNC || call->args_count != 2 || call->func.info->is_routine ||
        !(is_text(m->type.oid) || m->type.oid == OID_BPCHAR) || !is_text(call->args[1]->type.oid) ||
        !is_part(m, call->args[0]) || key_part_locale(m->s, m->key, m->part).len ||
        !bounds_may_use(m->s, call->args[1]))
        return false;
    Expr *pattern = call->args[1];
    for (size_t i = 0; i < ARRAY_COUNT(tests); i++) {
        if (call->func.op
                ? call->func.op->means.kind != tests[i].op || call->func.op->means.is_negated
                : call->func.info->known != KNOWN_STARTS_WITH || tests[i].kind != PREFIX_PLAIN)
            continue;
        if (pattern->kind == EXPR_CONST &&
            (pattern->constant.is_null ||
             key_pattern_prefix(m->s->o->scope, tests[i].kind, datum_str(&pattern->constant)).len ==
                 0))
            return false;
        m->path->bounds.prefix = pattern;
        m->path->bounds.prefix_kind = tests[i].kind;
        return true;
    }
    return false;
}

static Expr *call_of(Optimiser *o, Oid function, Expr *first, Expr *second)
{
    const FuncInfo *info = func_by_oid(function);
    Expr *call = expr_new(o->scope, EXPR_FUNC, sql_type(info->result), second ? 2 : 1);

    call->func.info = info;
    call->args[0] = first;
    if (second)
        call->args[1] = second;
    return sql_fold(o->scope, o->env, call);
}

/* A network's hosts and subnets sort between the network itself and its last host. */
static bool match_subnet(Match *m, const Expr *call)
{
    enum { NETWORK = 683, BROADCAST = 698, SET_MASKLEN = 605 };
    KnownFunc known = call->kind == EXPR_FUNC ? call->func.info->known : KNOWN_NONE;
    KeyBounds *bounds = &m->path->bounds;
    Optimiser *o = m->s->o;

    if ((known != KNOWN_SUBNET && known != KNOWN_SUPERNET) ||
        (m->type.oid != OID_INET && m->type.oid != OID_CIDR))
        return false;
    const Expr *subject = call->args[known == KNOWN_SUPERNET];
    if (subject->kind == EXPR_CAST && subject->args[0]->type.oid == OID_CIDR &&
        m->type.oid == OID_CIDR)
        subject = subject->args[0];
    Expr *network = call->args[known == KNOWN_SUBNET];
    if (!is_part(m, subject) || !bounds_may_use(m->s, network))
        return false;
    Expr *all_bits = expr_const(o->scope, &(Datum){.type = sql_type(OID_INT4), .int32 = -1});
    bounds->low = cast_to(o, call_of(o, NETWORK, network, NULL), m->type);
    bounds->high = call_of(o, SET_MASKLEN, call_of(o, BROADCAST, network, NULL), all_bits);
    if (m->type.oid == OID_CIDR)
        bounds->high = cast_to(o, bounds->high, m->type);
    bounds->low_inclusive = bounds->high_inclusive = bounds->is_rounded = true;
    return true;
}

static bool match_not_null(Match *m, const Expr *test)
{
    m->path->bounds.not_null =
        test->kind == EXPR_IS_NULL && test->test.negated && is_part(m, test->args[0]);
    return m->path->bounds.not_null;
}

static bool take(Match *m, bool (*matcher)(Match *m, const Expr *conjunct))
{
    AccessPath *path = m->path;

    if (m->part == m->key->count)
        return false;
    m->type = key_part_column(m->s->scan->scan.table, m->key->index, m->part)->type;
    for (uint32_t i = 0; i < m->s->conjuncts->count; i++) {
        if (path->served[i] || !matcher(m, m->s->conjuncts->data[i]))
            continue;
        path->served[i] = true;
        path->used[i] = !path->bounds.is_rounded && !path->bounds.prefix;
        return true;
    }
    return false;
}

// --- ctid ---

/* The ctid, or the array of them, that the conjunct asks for; NULL if it is no such conjunct. */
static Expr *wanted_ctids(const Match *m, const Expr *conjunct)
{
    const Plan *scan = m->s->scan;
    Expr *value = NULL;

    if (conjunct->args_count < 2)
        return NULL;
    bool is_first = ctid_is_of_scan(conjunct->args[0], scan);
    if (is_first && conjunct->kind == EXPR_IN && !conjunct->test.negated) {
        value = expr_new(m->s->o->scope, EXPR_ARRAY,
                         sql_type(type_info(conjunct->args[0]->type.oid)->array),
                         conjunct->args_count - 1);
        memcpy(value->args, conjunct->args + 1, value->args_count * sizeof(Expr *));
    } else if (is_first && conjunct->kind == EXPR_ANY) {
        if (!conjunct->func.all && conjunct->func.op &&
            conjunct->func.op->means.compare == COMPARE_EQ)
            value = conjunct->args[1];
    } else if ((is_first || ctid_is_of_scan(conjunct->args[1], scan)) &&
               predicate_compare(conjunct) == COMPARE_EQ) {
        value = conjunct->args[is_first];
    }
    /* An uncorrelated subquery runs once for all its copies, even if it locks or is volatile. */
    if (value && value->kind == EXPR_SUBQUERY && value->subquery.outer_count == 0)
        return may_replace_filter(m->s, value) ? value : NULL;
    return value && bounds_may_use(m->s, value) ? value : NULL;
}

/* Bounds the table's key by the parts of the ctids. Their versions are left to the filter. Of a
   list, only the first part is used. */
static bool take_ctid(Match *m, uint32_t at)
{
    Scope *scope = m->s->o->scope;
    const Table *table = m->s->scan->scan.table;
    KeyBounds *bounds = &m->path->bounds;
    const Expr *conjunct = m->s->conjuncts->data[at];
    Expr *ctids = wanted_ctids(m, conjunct);

    if (ctids == NULL)
        return false;
    const Expr *own = conjunct->args[!ctid_is_of_scan(conjunct->args[0], m->s->scan)];
    Expr *value = ctid_key_part(scope, table, own, ctids, 0);
    if (value == NULL)
        return false;
    m->path->served[at] = true;
    if (type_is_array(type_info(value->type.oid))) {
        Expr *keys =
            m->key->count > 1 ? ctid_key_part(scope, table, own, ctids, CTID_WHOLE_KEY) : NULL;
        bounds->array = keys ? keys : value;
        m->path->ranges =
            type_is_array(type_info(ctids->type.oid)) ? estimate_array_length(ctids) : 1;
        m->part = keys ? m->key->count : 1;
        return true;
    }
    bounds->equal = scope_new_array(scope, Expr *, m->key->count);
    while (value) {
        bounds->equal[bounds->equal_count++] = value;
        value = ++m->part < m->key->count ? ctid_key_part(scope, table, own, ctids, m->part) : NULL;
    }
    return true;
}

static bool take_any_ctid(Match *m)
{
    if (m->key->index || m->key->count == 0 || !m->s->scan->scan.with_key)
        return false;
    for (uint32_t i = 0; i < m->s->conjuncts->count; i++) {
        if (take_ctid(m, i))
            return true;
    }
    return false;
}

bool bounds_match(const AccessSearch *s, KeyInfo *key, AccessPath *out)
{
    Match m = {.s = s, .key = key, .path = out};
    uint32_t count = s->conjuncts->count;

    *out = (AccessPath){
        .method = key->index ? SCAN_INDEX : SCAN_KEY_RANGE, .index = key->index, .ranges = 1};
    out->used = scope_new_array(s->o->scope, bool, 2 * count + 1);
    out->served = out->used + count;
    if (!take_any_ctid(&m)) {
        while (take(&m, match_equal))
            m.part++;
        m.part += take(&m, match_in) || take(&m, match_array);
    }
    out->bounds.is_point = key->unique && m.part == key->count && !out->bounds.null_safe;
    out->unique = out->bounds.is_point && !key_bounds_has_list(&out->bounds);
    bool is_ranged = take(&m, match_end);
    if (is_ranged)
        take(&m, match_end);
    else
        is_ranged = take(&m, match_prefix) || take(&m, match_subnet) || take(&m, match_not_null);
    for (uint32_t i = 0; key->predicate.count && i < count; i++) {
        if (list_has(&key->predicate, s->conjuncts->data[i]))
            out->used[i] = out->served[i] = true;
    }
    out->bounds.key_exprs = key->exprs;
    return is_ranged || m.part > 0 || key->predicate.count > 0;
}

// --- a second value for a part ---

/* The bound, or NULL when it runs if the filter asks for another value of its column. */
static Expr *unless_contradicted(const AccessSearch *s, Expr *bound, ColumnId id,
                                 const Expr *filter)
{
    Scope *scope = s->o->scope;

    for (int side = 0; side < 2 && predicate_compare(filter) == COMPARE_EQ; side++) {
        const Expr *other = filter->args[!side];

        if (!expr_is_column(filter->args[side], id) ||
            !type_equal(filter->args[side]->type, bound->type) || expr_equal(other, bound) ||
            expr_has_subquery(other) || expr_has_subquery(bound) || expr_varies(other) ||
            !bounds_may_use(s, other))
            continue;
        Expr *agrees = expr_copy(scope, filter);
        agrees->args[side] = expr_copy(scope, bound);
        return expr_guarded(scope, agrees, bound);
    }
    return bound;
}

void bounds_check_filters(Optimiser *o, Plan *plan, const ExprList *conjuncts)
{
    ScanPlan *scan = &plan->scan;
    KeyBounds *bounds = &scan->bounds;
    AccessSearch s = access_search(o, plan, conjuncts);
    Expr **equal = scope_new_array(o->scope, Expr *, bounds->equal_count);

    for (uint32_t part = 0; part < bounds->equal_count; part++) {
        uint32_t position = key_part_position(scan->table, scan->index, part);

        equal[part] = bounds->equal[part];
        for (uint32_t i = 0; i + scan->with_key < plan->columns_count; i++) {
            if (scan->column_at[i] != position || (bounds->null_safe >> part & 1) ||
                !type_has_one_form(plan->columns[i].type) ||
                key_column_collation(key_part_column(scan->table, scan->index, part)))
                continue;
            for (uint32_t k = 0; k < scan->filters.count && equal[part] == bounds->equal[part]; k++)
                equal[part] = unless_contradicted(&s, equal[part], plan->columns[i].id,
                                                  scan->filters.data[k]);
        }
    }
    bounds->equal = equal;
}
