// SPDX-License-Identifier: Apache-2.0
//
// How many rows of several relations meet in one class of equal columns: the sum, over its values,
// of the product of the shares that the value has in each. Values that ANALYZE found common, and
// those of small tables, are summed one by one, so that relations which all have most rows of the
// same few values give as many as they do. The others are alike within a segment of their range,
// and the fewer are among the more (System R's rule); what a relation's conditions leave of a
// segment is seen on the rows that ANALYZE kept, so that a year of a calendar meets the sales of
// that year.
#include "sql/optimise/join_order.h"

#include <math.h>

#define SUM_MIN        1e-30
#define NAMED_MAX      1024
/* Most values that are looked up have no name, and should meet a free slot at once. */
#define SLOTS_PER_NAME 8
#define MEMO_MAX       12 /* members of a class whose sums are remembered */

/* Values of a member's column in its whole relation. *unique: it is a table's key, and so has all
   the values that others refer to. A subquery can be unique and have only a few of them. */
static double member_distinct(Block *b, const ClassMember *member, bool *unique)
{
    const BlockRel *rel = &b->rels[member->rel];
    const ColumnOrigin *origin = column_origin(b->o, member->column->column.id);
    bool scan = rel->plan->kind == PLAN_SCAN;
    double distinct =
        origin ? origin->distinct : expr_distinct(b->o, member->column, rel->base_rows);
    IdSet alone = {0};

    idset_add(b->o->scope, &alone, member->column->column.id);
    *unique = scan && origin && origin->unique;
    return !scan && plan_is_unique(b->o, rel->plan, &alone) ? MIN(distinct, MAX(rel->base_rows, 1))
                                                            : distinct;
}

static bool uses_other_column(const Expr *expr, ColumnId id)
{
    bool found = expr->kind == EXPR_COLUMN && expr->column.id != id;

    for (uint32_t i = 0; i < expr->args_count && !found; i++)
        found = uses_other_column(expr->args[i], id);
    return found;
}

/* The share of values that the relation's conditions on this column alone let pass. */
static double own_share(Block *b, const ClassMember *member)
{
    const ExprList *local = &b->rels[member->rel].local;
    ExprList own = {0};
    IdSet alone = {0};

    idset_add(b->o->scope, &alone, member->column->column.id);
    for (uint32_t i = 0; i < local->count; i++) {
        if (uses_other_column(local->data[i], member->column->column.id))
            continue; /* at less cost than with a set */
        IdSet used = idset_of_expr(b->o->scope, local->data[i]);
        if (idset_within(&used, &alone) && !idset_empty(&used))
            array_push(b->o->scope, &own, local->data[i]);
    }
    return own.count ? selectivity_of_list(b->o, &own) : 1;
}

/* A policy's `column = computed value` on the member's table; NULL: there is none. */
static const Expr *tenant_condition(const Block *b, const ClassMember *member)
{
    const Plan *plan = b->rels[member->rel].plan;

    while (plan->children[0] && plan->kind != PLAN_JOIN)
        plan = plan->children[0];
    if (plan->kind != PLAN_SCAN || !plan->scan.is_protected)
        return NULL;
    for (uint32_t i = 0; i < plan->scan.filters.count; i++) {
        const Expr *filter = plan->scan.filters.data[i];
        if (predicate_compare(filter) == COMPARE_EQ && filter->args[1]->args_count)
            return filter;
    }
    return NULL;
}

/* If all members have one tenant's rows, they refer only to that tenant's share of the keys. */
static double tenant_key_share(Block *b, const EqualClass *class, const ClassMember *key)
{
    const Expr *own = tenant_condition(b, key);

    for (uint32_t i = 0; own && i < class->members.count; i++) {
        const Expr *other = tenant_condition(b, &class->members.data[i]);
        if (!other || !expr_equal(other->args[1], own->args[1]))
            return 1;
    }
    return own ? selectivity_of(b->o, own) : 1;
}

// --- values one by one --------------------------------------------------------------------------

/* Only whole numbers are named: keys seldom are anything else. */
static bool value_number(const Vector *v, uint32_t row, uint64_t *out)
{
    switch (v->phys) {
    case PHYS_INT16: *out = (uint64_t)((const int16_t *)v->values)[row]; return true;
    case PHYS_INT32: *out = (uint64_t)((const int32_t *)v->values)[row]; return true;
    case PHYS_INT64: *out = (uint64_t)((const int64_t *)v->values)[row]; return true;
    default: return false;
    }
}

static bool datum_number(const Datum *datum, uint64_t *out)
{
    Vector v = {.phys = (uint8_t)type_phys(datum->type), .values = (void *)datum->bytes};

    return value_number(&v, 0, out);
}

static uint32_t segment_of(const ClassValues *values, uint64_t value)
{
    if (values->segments == 1)
        return 0;
    double at = ((double)(int64_t)value - values->low) * values->factor;
    return (uint32_t)MIN(MAX(at, 0), values->segments - 1);
}

/* The slot that has the value's number, or the free one that would get it. */
static inline uint16_t *slot_of(const ClassValues *values, uint64_t value)
{
    uint32_t mask = (1u << values->slots_bits) - 1;
    uint32_t at = (uint32_t)(value * UINT64_C(0x9e3779b97f4a7c15) >> (64 - values->slots_bits));

    while (values->slots[at] && values->values[values->slots[at] - 1] != value)
        at = (at + 1) & mask;
    return &values->slots[at];
}

/* The value's number among those of the class; UINT32_MAX: there are too many. */
static uint32_t name_value(ClassValues *values, uint64_t value)
{
    uint16_t *slot = slot_of(values, value);

    if (*slot)
        return *slot - 1u;
    if (values->named == values->named_max)
        return UINT32_MAX;
    values->segment_of[values->named] = (uint8_t)segment_of(values, value);
    values->values[values->named] = value;
    *slot = (uint16_t)++values->named;
    return values->named - 1;
}

static void set_share(ClassValues *values, MemberValues *member, uint64_t value, double share)
{
    uint32_t at = name_value(values, value);

    if (at == UINT32_MAX)
        return;
    member->shares[at] = (float)share;
    member->rest -= share;
    member->rest_distinct--;
}

/* The relation's conditions on the rows that ANALYZE kept. */
static const SampleShare *passing_rows(Block *b, BlockRel *rel)
{
    if (rel->tried || rel->plan->kind != PLAN_SCAN || rel->plan->scan.filters.count == 0)
        return rel->passing;
    const ExprList *filters = &rel->plan->scan.filters;
    rel->tried = true;
    rel->passing = sample_try(b->o, expr_and(b->o->scope, filters->data, filters->count));
    return rel->passing;
}

/* The rows of a small table that its conditions let pass, all with their keys. */
static bool name_passing(const SampleShare *share, const ColumnStatistics *statistics,
                         ClassValues *values, MemberValues *member)
{
    uint64_t value;

    if (share == NULL || !share->complete || share->hits == 0 ||
        !value_number(&statistics->sample, 0, &value))
        return false;
    for (uint32_t row = 0; row < share->rows; row++) {
        if (share->passes[row] && value_number(&statistics->sample, row, &value))
            set_share(values, member, value, 1.0 / share->hits);
    }
    member->rest = 0;
    return true;
}

static void name_common(const ColumnStatistics *statistics, ClassValues *values,
                        MemberValues *member)
{
    for (uint32_t i = 0; i < statistics->common_count; i++) {
        uint64_t value;
        if (datum_number(&statistics->common[i], &value))
            set_share(values, member, value, statistics->common_fraction[i]);
    }
}

// --- segments -----------------------------------------------------------------------------------

/* The column in the rows that ANALYZE kept; NULL: there are none, or no whole numbers. */
static const Vector *kept_values(Block *b, const ClassMember *m, uint32_t *rows)
{
    const ColumnOrigin *origin = column_origin(b->o, m->column->column.id);
    uint64_t value;

    if (origin == NULL || origin->table == NULL || origin->statistics == NULL ||
        origin->statistics->sample.values == NULL || origin->table->statistics->sample_rows == 0 ||
        !value_number(&origin->statistics->sample, 0, &value))
        return NULL;
    *rows = origin->table->statistics->sample_rows;
    return &origin->statistics->sample;
}

/* One segment, unless all members tell where their values are. What is common may lie outside. */
static void choose_segments(Block *b, const EqualClass *class, ClassValues *values)
{
    int64_t low = INT64_MAX, high = INT64_MIN;

    values->segments = 1;
    for (uint32_t i = 0; i < class->members.count; i++) {
        const ClassMember *m = &class->members.data[i];
        uint32_t rows;
        uint64_t first, last;
        if (values->narrowed || kept_values(b, m, &rows) == NULL)
            return;
        const ColumnStatistics *statistics = column_origin(b->o, m->column->column.id)->statistics;
        if (statistics->bounds_count == 0 || !datum_number(&statistics->bounds[0], &first) ||
            !datum_number(&statistics->bounds[statistics->bounds_count - 1], &last))
            continue;
        low = MIN(low, (int64_t)first);
        high = MAX(high, (int64_t)last);
    }
    if (low >= high)
        return;
    values->segments = CLASS_SEGMENTS;
    values->low = (double)low;
    values->factor = CLASS_SEGMENTS / ((double)high - (double)low + 1);
}

/* Of the rows that ANALYZE kept and that a member does not name, by segment. */
typedef struct SegmentCounts {
    uint32_t all[CLASS_SEGMENTS], passing[CLASS_SEGMENTS];
} SegmentCounts;

/* It runs for each column of each join. Local copies keep the loop's constants in registers. */
static void count_rest(Vector kept, uint32_t rows, const bool *passes, const ClassValues *of_class,
                       const MemberValues *member, SegmentCounts *restrict out)
{
    const ClassValues values = *of_class;
    bool names = member->rest_distinct < member->distinct;
    uint64_t value;

    for (uint32_t row = 0; row < rows; row++) {
        if (vector_is_null(&kept, row) || !value_number(&kept, row, &value))
            continue;
        uint32_t number = names ? *slot_of(&values, value) : 0;
        if (number && !isnan(member->shares[number - 1]))
            continue;
        uint32_t at = segment_of(&values, value);
        out->all[at]++;
        if (passes)
            out->passing[at] += passes[row];
    }
}

/* What a member does not name, by segment. One more row, spread like the rest, stands for what is
   too rare to be among those kept. */
static void spread_rest(Block *b, const ClassMember *m, const ClassValues *values,
                        MemberValues *member)
{
    SegmentCounts counts = {0};
    uint32_t rows = 0, count = 0, passed = 0;
    const Vector *kept = values->segments > 1 ? kept_values(b, m, &rows) : NULL;
    const SampleShare *share = kept ? passing_rows(b, &b->rels[m->rel]) : NULL;

    if (kept)
        count_rest(*kept, rows, share ? share->passes : NULL, values, member, &counts);
    for (uint32_t at = 0; at < values->segments; at++) {
        count += counts.all[at];
        passed += counts.passing[at];
    }
    for (uint32_t at = 0; at < values->segments; at++) {
        double of_all = (counts.all[at] + 1.0 / values->segments) / (count + 1);
        member->values_in[at] = MAX(of_all * member->rest_distinct, 1e-3);
        member->rows_in[at] = share ? (counts.passing[at] + of_all) / (passed + 1) : of_all;
    }
}

// --- members ------------------------------------------------------------------------------------

/* Makes room for as many values as describe_member can name. */
static void reserve_names(Block *b, const EqualClass *class, ClassValues *values)
{
    Scope *scope = b->o->scope;
    uint32_t count = 0;

    for (uint32_t i = 0; i < class->members.count && !values->narrowed; i++) {
        const ClassMember *m = &class->members.data[i];
        const ColumnOrigin *origin = column_origin(b->o, m->column->column.id);
        if (origin == NULL || origin->statistics == NULL)
            continue;
        const SampleShare *share = origin->unique ? passing_rows(b, &b->rels[m->rel]) : NULL;
        if (!origin->unique)
            count += origin->statistics->common_count;
        else if (share && share->complete)
            count += share->rows;
    }
    values->named_max = MIN(count, NAMED_MAX);
    values->slots_bits = 1;
    while (1u << values->slots_bits < SLOTS_PER_NAME * values->named_max)
        values->slots_bits++;
    values->slots = scope_new_array(scope, uint16_t, (size_t)1 << values->slots_bits);
    values->values = scope_new_array(scope, uint64_t, values->named_max + 1);
    values->segment_of = scope_new_array(scope, uint8_t, values->named_max + 1);
}

static void describe_member(Block *b, EqualClass *class, uint32_t at)
{
    ClassMember *m = &class->members.data[at];
    BlockRel *rel = &b->rels[m->rel];
    const ColumnOrigin *origin = column_origin(b->o, m->column->column.id);
    const ColumnStatistics *statistics = origin ? origin->statistics : NULL;
    MemberValues *member = &class->values.members[at];

    member->distinct = member->rest_distinct = m->distinct;
    member->rest = 1;
    member->shares = scope_new_array(b->o->scope, float, class->values.named_max + 1);
    for (uint32_t i = 0; i < class->values.named_max; i++)
        member->shares[i] = NAN;
    if (rel->plan->kind == PLAN_SCAN && statistics && !class->values.narrowed) {
        member->rest -= statistics->null_fraction;
        if (!origin->unique)
            name_common(statistics, &class->values, member);
        else if (name_passing(passing_rows(b, rel), statistics, &class->values, member))
            member->unique = false; /* the others are none */
    }
    member->rest = MAX(member->rest, 0);
    member->rest_distinct = MAX(member->rest_distinct, 1);
    spread_rest(b, m, &class->values, member);
}

/* No segment has more values than a key has there. A condition on the key, such as `id = ANY ($1)`,
   says nothing of a member that it has not reached. */
static void limit_values(ClassValues *values, uint32_t count)
{
    for (uint32_t at = 0; at < values->segments; at++) {
        double of_any = INFINITY, of_whole = INFINITY;
        for (uint32_t i = 0; i < count; i++) {
            const MemberValues *key = &values->members[i];
            if (key->unique)
                of_any = MIN(of_any, key->values_in[at]);
            if (key->unique && !key->is_narrowed)
                of_whole = MIN(of_whole, key->values_in[at]);
        }
        for (uint32_t i = 0; i < count; i++) {
            MemberValues *member = &values->members[i];
            member->values_in[at] =
                MIN(member->values_in[at], member->is_narrowed ? of_any : of_whole);
        }
    }
}

/* Where a member does not name a value, it is one of its others. Shares become times the average
   one, so that products of many neither vanish nor overflow. */
static void fill_shares(ClassValues *values, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        MemberValues *member = &values->members[i];
        for (uint32_t at = 0; at < values->segments; at++)
            member->rows_in[at] *= member->rest / member->values_in[at] * member->distinct;
        for (uint32_t at = 0; at < values->named; at++) {
            float share = member->shares[at];
            member->shares[at] = isnan(share) ? (float)member->rows_in[values->segment_of[at]]
                                              : share * (float)member->distinct;
        }
    }
}

void class_describe(Block *b, EqualClass *class)
{
    uint32_t count = class->members.count;
    double domain = INFINITY;
    ClassValues *values = &class->values;

    *values = (ClassValues){.members = scope_new_array(b->o->scope, MemberValues, count)};
    for (uint32_t i = 0; i < count; i++) {
        ClassMember *member = &class->members.data[i];
        member->distinct = member_distinct(b, member, &values->members[i].unique);
        if (values->members[i].unique)
            domain = MIN(domain, member->distinct * tenant_key_share(b, class, member));
    }
    for (uint32_t i = 0; i < count; i++) {
        ClassMember *member = &class->members.data[i];
        double own = own_share(b, member);
        values->members[i].is_narrowed = own < 1;
        values->narrowed |= own < 1;
        member->distinct = MAX(MIN(member->distinct, domain) * own, 1);
    }
    choose_segments(b, class, values);
    reserve_names(b, class, values);
    for (uint32_t i = 0; i < count; i++)
        describe_member(b, class, i);
    limit_values(values, count);
    fill_shares(values, count);
    if (count <= MEMO_MAX)
        values->memo = scope_new_array(b->o->scope, double, (size_t)1 << count);
}

// --- sums ---------------------------------------------------------------------------------------

/* Times the product of the members' average shares. */
static double sum_of(const ClassValues *values, uint64_t members)
{
    double products[NAMED_MAX + CLASS_SEGMENTS], fewest[CLASS_SEGMENTS];
    double *rest = products + values->named, sum = 0;

    for (uint32_t at = 0; at < values->named + values->segments; at++)
        products[at] = 1;
    for (uint32_t at = 0; at < values->segments; at++)
        fewest[at] = INFINITY;
    for (uint64_t left = members; left; left &= left - 1) {
        const MemberValues *member = &values->members[__builtin_ctzll(left)];
        for (uint32_t at = 0; at < values->named; at++)
            products[at] *= member->shares[at];
        for (uint32_t at = 0; at < values->segments; at++) {
            rest[at] *= member->rows_in[at];
            fewest[at] = MIN(fewest[at], member->values_in[at]);
        }
    }
    for (uint32_t at = 0; at < values->named; at++)
        sum += products[at];
    for (uint32_t at = 0; at < values->segments; at++)
        sum += rest[at] * fewest[at];
    return sum;
}

long double class_share(const EqualClass *class, RelMask set)
{
    const ClassValues *values = &class->values;
    uint64_t members = 0;
    RelMask met = 0;
    long double average = 1;

    for (uint32_t i = 0; i < MIN(class->members.count, 64); i++) {
        RelMask bit = rel_bit(class->members.data[i].rel);
        if (!(set & bit) || (met & bit))
            continue;
        met |= bit;
        members |= UINT64_C(1) << i;
        average /= values->members[i].distinct;
    }
    if ((members & (members - 1)) == 0)
        return 1;
    if (values->memo == NULL)
        return average * sum_of(values, members);
    if (values->memo[members] == 0)
        values->memo[members] = MAX(sum_of(values, members), SUM_MIN);
    return average * values->memo[members];
}
