// SPDX-License-Identifier: Apache-2.0
//
// SELECT … FOR UPDATE and its like: which tables' rows are locked, and the node that locks them,
// above the sort and below the limit, so that only rows are locked that are returned.
#include "sql/bind/query_int.h"

#include "catalog/acl.h"
#include "sql/bind/access.h"
#include "sql/bind/security/policies.h"
#include "sql/plan/cursor_key.h"
#include "sql/plan/lock_clause.h"
#include "sql/plan/partition.h"

static const RowLock modes[] = {
    [AST_LOCK_KEY_SHARE] = ROW_KEY_SHARE,
    [AST_LOCK_SHARE] = ROW_SHARE,
    [AST_LOCK_NO_KEY_UPDATE] = ROW_NO_KEY_UPDATE,
    [AST_LOCK_UPDATE] = ROW_UPDATE,
};

/* What rules locking out, NULL if nothing does. */
static const char *obstacle(const Level *level, const AstSelect *ast)
{
    if (ast->setop != AST_SETOP_NONE)
        return "UNION/INTERSECT/EXCEPT";
    if (ast->values.count > 0)
        return "VALUES";
    if (ast->distinct)
        return "DISTINCT clause";
    if (ast->group.count > 0)
        return "GROUP BY clause";
    if (ast->having)
        return "HAVING clause";
    if (level->aggs.count > 0)
        return "aggregate functions";
    if (level->window_calls.count > 0 && level->inherited)
        return "window functions";
    if (level->sets.count > 0)
        return "set-returning functions in the target list";
    return NULL;
}

static bool is_named(const AstLocking *locking, const RangeItem *item)
{
    for (uint32_t i = 0; i < locking->tables.count; i++) {
        const AstTableRef *ref = (const AstTableRef *)locking->tables.items[i];
        if (item->rel_visible && str_equal(ref->name.name, item->name))
            return true;
    }
    return locking->tables.count == 0;
}

static Status check_names(Binder *b, const Level *level, const AstLocking *locking)
{
    for (uint32_t i = 0; i < locking->tables.count; i++) {
        const AstTableRef *ref = (const AstTableRef *)locking->tables.items[i];
        bool found = false;
        for (uint32_t j = 0; j < level->items.count; j++) {
            const RangeItem *item = level->items.data[j];
            found |= item->rel_visible && str_equal(item->name, ref->name.name);
        }
        if (!found)
            return bind_at(b, ref->node.location,
                           error_raise(b->ctx, E_UNDEFINED_TABLE,
                                       "relation \"%.*s\" in %s clause not found in FROM clause",
                                       STR_ARGS(ref->name.name),
                                       lock_clause_words(modes[locking->strength])));
    }
    return OK;
}

InheritedLock *bind_offer_lock(Binder *b, const Level *level, Str name)
{
    const AstLocking *clause = level->inherited ? &level->inherited->clause : NULL;
    RangeItem item = {.name = name, .rel_visible = true};

    for (uint32_t i = 0; i < level->locking.count; i++) {
        const AstLocking *own = (const AstLocking *)level->locking.items[i];
        if (is_named(own, &item) && (clause == NULL || own->strength > clause->strength))
            clause = own;
    }
    if (clause == NULL)
        return NULL;
    b->next_lock = scope_new(b->scope, InheritedLock);
    b->next_lock->clause = *clause;
    b->next_lock->clause.tables.count = 0;
    return b->next_lock;
}

const AstSelect *bind_inherit_lock(Binder *b, Level *level, const AstSelect *ast)
{
    InheritedLock *lock = b->next_lock;

    b->next_lock = NULL;
    if (lock == NULL || ast->values.count > 0)
        return ast;
    if (ast->limit == NULL && ast->offset == NULL) {
        level->inherited = lock;
        return ast;
    }
    /* Rows are locked below a LIMIT, so that SKIP LOCKED can fill it. */
    AstSelect *copy = scope_new(b->scope, AstSelect);
    *copy = *ast;
    copy->locking.items = scope_new_array(b->scope, AstNode *, ++copy->locking.count);
    for (uint32_t i = 0; i < copy->locking.count; i++)
        copy->locking.items[i] =
            i < ast->locking.count ? ast->locking.items[i] : &lock->clause.node;
    return copy;
}

static void list_tables(Binder *b, const Level *level, const AstLocking *locking,
                        InheritedLock *out)
{
    for (uint32_t i = 0; i < level->items.count; i++) {
        const RangeItem *item = level->items.data[i];
        if (!is_named(locking, item))
            continue;
        if (item->table)
            array_push(b->scope, &out->tables, (LockedTable){item->table, item->key});
        for (uint32_t k = 0; item->lock && k < item->lock->tables.count; k++)
            array_push(b->scope, &out->tables, item->lock->tables.data[k]);
    }
}

static void keep_key(Binder *b, ColumnId key, TargetList *targets)
{
    Expr *expr = expr_column(b->scope, key, sql_type(OID_BYTEA), "ctid");

    array_push(b->scope, targets, (Target){.expr = expr, .name = STR("ctid"), .junk = true});
}

/* The partitions or children that the table has been expanded to, and the levels between. */
static void lock_scanned_tables(Binder *b, const Plan *plan)
{
    if (plan == NULL)
        return;
    if (plan->kind == PLAN_SCAN) {
        bind_use_table(b, plan->scan.table->object.oid, TABLE_ROW_SHARE);
        for (const ScanPartition *at = plan->scan.partition; at && at->key; at = at->above)
            bind_use_table(b, at->key->head.parent, TABLE_ROW_SHARE);
    }
    lock_scanned_tables(b, plan->children[0]);
    lock_scanned_tables(b, plan->children[1]);
}

static Status lock_item(Binder *b, const AstLocking *locking, const RangeItem *item,
                        TargetList *targets)
{
    Status st = OK;
    const char *words = lock_clause_words(modes[locking->strength]);

    if (item->table == NULL && item->lock == NULL) {
        if (locking->tables.count > 0 && item->is_join)
            BIND_FAIL(b, locking->node.location, E_FEATURE_NOT_SUPPORTED,
                      "%s cannot be applied to a join", words);
        if (locking->tables.count > 0)
            BIND_FAIL(b, locking->node.location, E_FEATURE_NOT_SUPPORTED,
                      "%s cannot be applied to a function or WITH query", words);
        goto done;
    }
    for (uint32_t i = 0; item->lock && i < item->lock->tables.count; i++)
        keep_key(b, item->lock->tables.data[i].key, targets);
    if (item->table == NULL)
        goto done;
    if (item->table->definition)
        BIND_FAIL(b, -1, E_WRONG_OBJECT_TYPE, "cannot lock rows in materialized view \"%.*s\"",
                  STR_ARGS(item->table->object.name));
    keep_key(b, item->key, targets);
    bind_use_table(b, item->table->object.oid, TABLE_ROW_SHARE);
    lock_scanned_tables(b, item->scan);
    bind_need_any_column(b, item->table->object.oid, ACL_UPDATE);
    TRY(bind_lock_policies(b, item));
    b->writes = true;
done:
    return st;
}

/* A cursor can update the only table that it reads, or those that it locks. */
static Status keep_cursor_keys(Binder *b, const Level *level, const AstSelect *ast,
                               TargetList *targets)
{
    Status st = OK;

    b->cursor_keys.count = 0;
    for (uint32_t i = 0; i < level->items.count; i++) {
        const RangeItem *item = level->items.data[i];
        bool is_locked = false;
        for (uint32_t k = 0; k < ast->locking.count; k++)
            is_locked |= is_named((const AstLocking *)ast->locking.items[k], item);
        if ((!is_locked && level->items.count > 1) || item->table == NULL || item->key == 0)
            continue;
        keep_key(b, item->key, targets);
        array_push(b->scope, &b->cursor_keys, ((CursorKey){item->table->relation_id, is_locked}));
        if (item->stamp == 0)
            continue;
        Expr *stamp = expr_column(b->scope, item->stamp, sql_type(OID_INT4), "xmin"), *bytes;

        TRY(bind_call(b, STR("int4send"), &stamp, 1, -1, &bytes));
        array_push(b->scope, targets, (Target){.expr = bytes, .name = STR("xmin"), .junk = true});
        array_push(b->scope, &b->cursor_keys, (CursorKey){0});
    }
done:
    return st;
}

Status bind_locking(Binder *b, Level *level, const AstSelect *ast, TargetList *targets)
{
    Status st = OK;

    for (uint32_t i = 0; i < ast->locking.count + (level->inherited != NULL); i++) {
        const AstLocking *locking = i < ast->locking.count
                                        ? (const AstLocking *)ast->locking.items[i]
                                        : &level->inherited->clause;
        const char *because = obstacle(level, ast);
        if (because)
            BIND_FAIL(b, locking->node.location, E_FEATURE_NOT_SUPPORTED,
                      "%s is not allowed with %s", lock_clause_words(modes[locking->strength]),
                      because);
        TRY(check_names(b, level, locking));
        for (uint32_t j = 0; j < level->items.count; j++) {
            if (is_named(locking, level->items.data[j]))
                TRY(lock_item(b, locking, level->items.data[j], targets));
        }
    }
    if (ast->for_cursor && !obstacle(level, ast))
        TRY(keep_cursor_keys(b, level, ast, targets));
    if (level->inherited)
        list_tables(b, level, &level->inherited->clause, level->inherited);
done:
    return st;
}

Plan *bind_lock_plan(Binder *b, Level *level, const AstSelect *ast, Plan *child)
{
    for (uint32_t i = 0; i < ast->locking.count; i++) {
        const AstLocking *locking = (const AstLocking *)ast->locking.items[i];
        Plan *plan = bind_over(b, PLAN_LOCK_ROWS, child);
        InheritedLock all = {0};
        list_tables(b, level, locking, &all);
        plan->lock_rows.tables = scope_new_array(b->scope, const Table *, all.tables.count + 1);
        plan->lock_rows.keys = scope_new_array(b->scope, ColumnId, all.tables.count + 1);
        plan->lock_rows.mode = modes[locking->strength];
        plan->lock_rows.nowait = locking->wait == AST_LOCK_NOWAIT;
        plan->lock_rows.skip_locked = locking->wait == AST_LOCK_SKIP_LOCKED;
        plan->lock_rows.count = all.tables.count;
        for (uint32_t j = 0; j < all.tables.count; j++) {
            plan->lock_rows.tables[j] = all.tables.data[j].table;
            plan->lock_rows.keys[j] = all.tables.data[j].key;
        }
        if (plan->lock_rows.count > 0)
            child = plan;
    }
    return child;
}
