// SPDX-License-Identifier: Apache-2.0
//
// The keys of a scan's table in terms of the scan's columns. They are described once per statement,
// and the SQL text of an index is bound only if the query could match it.
#include "sql/optimise/index_match.h"
#include "sql/optimise/paths/paths.h"
#include "sql/optimise/paths/steering.h"
#include "sql/plan/collation_key.h"
#include "types/collation/key_collation.h"

#define PARTS_MAX 63 /* KeyBounds.null_safe has a bit for each */

static KeyInfo describe(Optimiser *o, const Plan *scan, const Index *index)
{
    const Table *table = scan->scan.table;
    KeyInfo key = {
        .index = index, .count = key_sorted_count(table, index), .unique = !index || index->unique};

    if (index == NULL && key.count == 0 && scan->scan.with_key) /* ctid can bound the hidden id */
        key.count = 1;
    if (key.count > PARTS_MAX || paths_are_off(o) ||
        (index && (index->clustered || index_is_inverted(index) || !index_is_readable(index))))
        return (KeyInfo){0};
    key.ids = scope_new_array(o->scope, ColumnId, key.count + 1);
    for (uint32_t part = 0; part < key.count; part++) {
        uint32_t position = key_part_position(table, index, part);
        key.has_exprs |= index && position == UINT32_MAX;
        for (uint32_t i = 0; i < scan->columns_count - scan->scan.with_key; i++) {
            if (scan->scan.column_at[i] == position)
                key.ids[part] = scan->columns[i].id;
        }
    }
    return key;
}

AccessSearch access_search(Optimiser *o, const Plan *scan, const ExprList *conjuncts)
{
    const Table *table = scan->scan.table;
    uint64_t identity =
        (uint64_t)table->object.oid << 32 | (scan->columns_count ? scan->columns->id : 0);
    AccessSearch s = {.o = o,
                      .scan = scan,
                      .conjuncts = conjuncts,
                      .own = idset_of_plan(o->scope, scan),
                      .keys = u64map_get(o->keys, identity),
                      .keys_count = table->indexes_count + 1};

    if (s.keys)
        return s;
    s.keys = scope_new_array(o->scope, KeyInfo, s.keys_count);
    for (uint32_t i = 0; i < s.keys_count; i++)
        s.keys[i] = describe(o, scan, i ? table->indexes[i - 1] : NULL);
    u64map_put(o->keys, identity, s.keys);
    return s;
}

bool key_is_usable(const AccessSearch *s, KeyInfo *key)
{
    if (!steering_allows_key(s->o, s->scan, key->index))
        return false;
    if (key->index == NULL || key->index->predicate_sql.len == 0)
        return key->count > 0;
    if (s->conjuncts->count == 0)
        return false;
    if (!key->is_predicate_bound)
        key->predicate = index_predicate(s->o, s->scan, key->index);
    key->is_predicate_bound = true;
    return conjuncts_imply(s->conjuncts, &key->predicate);
}

static bool is_part(const AccessSearch *s, KeyInfo *key, uint32_t part, const Expr *expr)
{
    if (key->ids[part])
        return expr_is_column(expr_uncast(expr), key->ids[part]);
    if (!key->has_exprs || expr->args_count == 0)
        return false;
    if (key->exprs == NULL) {
        IdSet used = idset_of_expr(s->o->scope, expr);
        if (!idset_overlaps(&used, &s->own))
            return false;
        key->exprs = scope_new_array(s->o->scope, Expr *, key->count);
        for (uint32_t i = 0; i < key->index->columns_count; i++)
            key->exprs[i] = index_column_expr(s->o, s->scan, key->index, i);
    }
    return key->exprs[part] && index_exprs_match(expr_uncast(expr), expr_uncast(key->exprs[part]));
}

Str key_part_locale(const AccessSearch *s, const KeyInfo *key, uint32_t part)
{
    const KeyCollation *collation =
        key_column_collation(key_part_column(s->scan->scan.table, key->index, part));

    return collation ? collation->locale : (Str){0};
}

bool key_part_matches(const AccessSearch *s, KeyInfo *key, uint32_t part, const Expr *expr)
{
    return is_part(s, key, part, expr) &&
           !locale_is_nondeterministic(key_part_locale(s, key, part));
}

bool key_part_orders(const AccessSearch *s, KeyInfo *key, uint32_t part, const Expr *expr)
{
    Str locale = key_part_locale(s, key, part);

    if (locale.len == 0)
        return is_part(s, key, part, expr);
    return str_equal(collation_key_order(expr), locale) && is_part(s, key, part, expr->args[0]);
}
