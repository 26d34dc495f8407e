// SPDX-License-Identifier: Apache-2.0
//
// Expands a partitioned table into its leaves, and a parent into its family. Privileges are those
// on the table that the statement names. See sql/plan/partition.h.
#include "sql/bind/partition/partition.h"
#include "catalog/row_stamp.h"
#include "catalog/table_reach.h"
#include "sql/bind/partition/forecast.h"
#include "sql/plan/partition_survey.h"
#include "sql/plan/recheck.h"

/* Planning fewer partitions than this costs less than a trial of the query. */
#define TRIAL_PARTITIONS_MIN 16u
/* With routines, binding so many leaves in advance costs more than binding one late. */
#define LATE_PARTITIONS_MIN  8u

/* A partition that is being detached stays for older snapshots, but not for foreign keys. */
static bool is_visible(const Binder *b, const Partition *partition)
{
    const BindEnv *env = b->env;
    Timestamp since = partition->head.object.version;

    if (!partition_is_pending(partition))
        return true;
    return !env->is_referential && env->snapshot_ts && env->snapshot_ts < since &&
           since != UINT64_MAX;
}

static Status bind_keys(Binder *b, const PartitionKey *key, const Table *layout, Expr ***out)
{
    Status st = OK;
    Level *level = scope_new(b->scope, Level);
    RangeItem *item = bind_add_item(b, level, layout->object.name, layout->columns_count);

    for (uint32_t i = 0; i < layout->columns_count; i++)
        item->columns[i] = (RangeColumn){.name = layout->columns[i].name,
                                         .expr = bind_param_at(b, i, layout->columns[i].type)};
    *out = scope_new_array(b->scope, Expr *, key->columns_count);
    for (uint32_t i = 0; i < key->columns_count; i++) {
        TRY(bind_stored_expr(b, level, CLAUSE_INDEX, key->columns[i].sql, &(*out)[i]));
        TRY(bind_assign(b, &(Column){.type = key->columns[i].type}, (*out)[i], &(*out)[i]));
    }
done:
    return st;
}

/* Code that ALTER TABLE calls could see a hierarchy of which only a part has changed yet. */
static Status check_layout(Binder *b, const Table *root, const Table *leaf)
{
    RowShape shape = row_shape_of_relation(&leaf->object);
    bool same = root->columns_count == shape.count ||
                inheritance_has_children(b->env->catalog, b->scope, root->object.oid);

    for (uint32_t i = 0; same && i < root->columns_count; i++) {
        uint32_t at = row_shape_find(&shape, root->columns[i].name);
        same = at < shape.count && type_equal(shape.columns[at].type, root->columns[i].type);
    }
    return same ? OK
                : error_raise(b->ctx, E_OBJECT_IN_USE, "table \"%s\" is being altered",
                              root->object.name.ptr);
}

/* For each column of `table`, the position of its namesake in `other`, or NO_ROOT_COLUMN. */
static uint32_t *positions_in(Binder *b, const Table *table, const Table *other)
{
    uint32_t *positions = scope_new_array(b->scope, uint32_t, table->columns_count + 1);
    RowShape shape = row_shape_of_relation(&other->object);

    for (uint32_t i = 0; i < table->columns_count; i++) {
        positions[i] = i < shape.count && str_equal(table->columns[i].name, other->columns[i].name)
                           ? i
                           : row_shape_find(&shape, table->columns[i].name);
        if (positions[i] >= shape.count)
            positions[i] = NO_ROOT_COLUMN;
    }
    return positions;
}

typedef struct Expansion {
    Binder *b;
    Level *level;
    const RangeItem *item;
    PlanColumn *columns;
    uint32_t columns_count;
    ARRAY(Plan *) arms;
    KnownRows known;
    uint32_t arms_max; /* in a trial, the expansion is given up beyond it; else UINT32_MAX */
    bool is_given_up;
    bool is_outline; /* one arm is enough */
} Expansion;

static Plan *new_node(Expansion *e, PlanKind kind)
{
    Plan *plan = plan_new(e->b->scope, kind, e->columns_count);

    for (uint32_t i = 0; i < e->columns_count; i++) {
        plan->columns[i] = e->columns[i];
        plan->columns[i].id = bind_new_column(e->b, e->level);
    }
    return plan;
}

static Status add_leaf_scan(Expansion *e, const Table *leaf, const ScanPartition *path)
{
    Status st = OK;
    Binder *b = e->b;
    Level *own = scope_new(b->scope, Level);
    const uint32_t *positions = positions_in(b, e->item->table, leaf);
    Plan *arm = new_node(e, PLAN_PROJECT);

    own->want_keys = e->item->key != 0;
    own->want_stamps = e->item->stamp != 0;
    const RangeItem *item = bind_scan_table(b, own, leaf, leaf->object.name);
    for (; path; path = path->above) {
        ScanPartition *step = scope_new(b->scope, ScanPartition);
        *step = *path;
        step->above = item->scan->scan.partition;
        item->scan->scan.partition = step;
        TRY(bind_keys(b, step->key, leaf, &step->keys));
    }
    for (uint32_t i = 0; i < e->item->table->columns_count; i++)
        array_push(b->scope, &arm->project.exprs, item->columns[positions[i]].expr);
    if (e->item->stamp)
        array_push(b->scope, &arm->project.exprs,
                   expr_column(b->scope, item->stamp, row_stamp_column.type, "xmin"));
    if (item->key) {
        Datum prefix = datum_string(
            OID_BYTEA, (Str){(const char *)&leaf->relation_id, sizeof leaf->relation_id});
        Expr *key = expr_column(b->scope, item->key, prefix.type, "ctid");
        TRY(bind_apply_op(b, STR("||"), expr_const(b->scope, &prefix), key, -1, &key));
        array_push(b->scope, &arm->project.exprs, key);
    }
    array_push(
        b->scope, &arm->project.exprs,
        expr_const(b->scope, &(Datum){.type = sql_type(OID_OID), .int64 = leaf->object.oid}));
    arm->children[0] = item->scan;
    array_push(b->scope, &e->arms, arm);
done:
    return st;
}

static Status add_scans(Expansion *e, Oid table, const ScanPartition *above)
{
    Status st = OK;
    Binder *b = e->b;
    ScanPartition step = {.above = above,
                          .key = catalog_partition_key(b->env->catalog, b->scope, table)};

    TRY(check_layout(b, e->item->table, (const Table *)catalog_by_oid(b->env->catalog, table)));
    if (step.key == NULL)
        return add_leaf_scan(e, (const Table *)catalog_by_oid(b->env->catalog, table), above);
    bind_use_table(b, table, TABLE_ACCESS_SHARE);
    step.siblings = partitions_needed(b, &e->known, table);
    uint32_t arms_count = e->arms.count + step.siblings.count;

    e->is_given_up |= arms_count > e->arms_max;
    if (arms_count >= MANY_PARTITIONS && b->env->may_outline && b->survey && !b->survey->is_trial)
        e->is_outline = b->survey->is_outline = true;
    for (uint32_t i = 0; i < step.siblings.count; i++) {
        if (e->is_given_up || (e->is_outline && e->arms.count))
            break;
        step.partition = (const Partition *)step.siblings.data[i];
        if (is_visible(b, step.partition))
            TRY(add_scans(e, step.partition->table, &step));
    }
done:
    return st;
}

/* With ONLY, the one scan still prefixes the keys. */
static Status add_family_scans(Expansion *e, bool only)
{
    Status st = OK;
    Binder *b = e->b;
    Tables family = inheritance_family(b->env->catalog, b->scope, e->item->table);

    for (uint32_t i = 0; i < (only ? 1 : family.count); i++) {
        TRY(ctx_check_cancel(b->ctx));
        TRY(check_layout(b, e->item->table, family.data[i]));
        TRY(add_leaf_scan(e, family.data[i], NULL));
    }
done:
    return st;
}

/* Balanced, so that the depth stays small. */
static Plan *union_of(Expansion *e, Plan **arms, uint32_t count)
{
    if (count == 1)
        return arms[0];
    Plan *plan = new_node(e, PLAN_SETOP);
    plan->setop.op = SETOP_UNION_ALL;
    plan->setop.of_partitions = true;
    plan->children[0] = union_of(e, arms, count / 2);
    plan->children[1] = union_of(e, arms + count / 2, count - count / 2);
    return plan;
}

/* In a trial, returns the table's entry in the survey. After it, adds what the trial has found to
   what is known. */
static SurveyedTable *join_survey(Expansion *e)
{
    Binder *b = e->b;
    PartitionSurvey *survey = b->survey;
    const Table *table = e->item->table;

    if (survey == NULL)
        return NULL;
    uint32_t at = survey->bound_count++;
    if (!survey->is_trial) {
        if (at < survey->tables.count && survey->tables.data[at]->table == table)
            e->known.surveyed = survey->tables.data[at]->conditions;
        return NULL;
    }
    SurveyedTable *surveyed = scope_new(b->scope, SurveyedTable);
    surveyed->table = table;
    array_push(b->scope, &survey->tables, surveyed);
    e->arms_max = b->env->planner.fast_paths == FAST_PATHS_FORCE ? 0 : TRIAL_PARTITIONS_MIN - 1;
    return surveyed;
}

static void leave_stand_in(Binder *b, Plan *scan, SurveyedTable *surveyed)
{
    ScanPartition *whole = scope_new(b->scope, ScanPartition);

    whole->surveyed = surveyed;
    scan->scan.partition = whole;
    b->survey->has_stand_ins = true;
}

Status bind_partitions(Binder *b, Level *level, RangeItem *item, const AstTableRef *ref)
{
    Status st = OK;
    uint32_t count = item->scan->columns_count;
    Oid table = item->table->object.oid;

    if (b->env->defines && !b->env->reads_rows)
        return OK;
    bool is_partitioned = catalog_partition_key(b->env->catalog, b->scope, table) != NULL;

    if (is_partitioned ? ref->only
                       : (ref->only && item->key == 0) ||
                             !inheritance_has_children(b->env->catalog, b->scope, table))
        return OK;
    Expansion e = {.b = b,
                   .level = level,
                   .item = item,
                   .columns = scope_new_array(b->scope, PlanColumn, count + 1),
                   .columns_count = count + 1,
                   .arms_max = UINT32_MAX};
    for (uint32_t i = 0; i < count; i++)
        e.columns[i] = item->scan->columns[i];
    e.columns[count] = (PlanColumn){bind_new_column(b, level), sql_type(OID_OID), "tableoid"};
    if (is_partitioned)
        e.known = partition_rows_wanted(b, level, item, ref);
    SurveyedTable *surveyed = is_partitioned ? join_survey(&e) : NULL;

    TRY(is_partitioned ? add_scans(&e, table, NULL) : add_family_scans(&e, ref->only));
    if (e.is_given_up)
        leave_stand_in(b, item->scan, surveyed);
    else if (e.arms.count == 0 && (e.known.conditions.count || e.known.surveyed.count))
        array_push(b->scope, &item->scan->scan.filters, expr_bool(b->scope, false));
    if (e.is_given_up || e.arms.count == 0)
        return OK;
    item->scan = union_of(&e, e.arms.data, e.arms.count);
    item->scan->columns = e.columns;
    item->tableoid = expr_column(b->scope, e.columns[count].id, sql_type(OID_OID), "tableoid");
done:
    return st;
}

static void append_leaf_choice(Binder *b, Oid table, StrBuf *out)
{
    ClassObjects all = catalog_all_partitions(b->env->catalog, b->scope, table);

    if (all.count == 0) {
        strbuf_printf(out, "'%u'::pg_catalog.oid", table);
        return;
    }
    strbuf_append_c(out, "CASE");
    for (uint32_t i = 0; i < all.count; i++) {
        const Partition *partition = (const Partition *)all.data[i];

        strbuf_append_c(out, " WHEN ");
        strbuf_append_str(out, partition_condition(b->env->catalog, b->scope, partition));
        strbuf_append_c(out, " THEN ");
        append_leaf_choice(b, partition->table, out);
    }
    strbuf_append_c(out, " END");
}

Status bind_leaf_of_row(Binder *b, RangeItem *item, Expr **out)
{
    Level *level = scope_new(b->scope, Level);
    StrBuf sql = {0};

    level_init(level, NULL);
    array_push(b->scope, &level->items, item);
    append_leaf_choice(b, item->table->object.oid, &sql);
    Status st = bind_stored_expr(b, level, CLAUSE_CHECK, str_copy(b->scope, strbuf_str(&sql)), out);

    strbuf_free(&sql);
    return st;
}

typedef struct Routing {
    Binder *b;
    const ModifyPlan *root;
    PartitionRouting *routing;
    KnownRows known;
    bool only_scanned;   /* only the partitions in which rows are found get nodes */
    uint32_t leaves_max; /* the routing is given up beyond it; may be UINT32_MAX */
    bool wants_batches;  /* it may send several new rows to shards */
    bool is_given_up, is_late;
} Routing;

static bool is_scanned(const Binder *b, Oid table)
{
    for (uint32_t i = 0; i < b->tables.count; i++) {
        if (b->tables.data[i] == table)
            return true;
    }
    return false;
}

static bool note_key_column(void *arg, Expr *expr)
{
    Routing *r = arg;

    r->routing->moves_rows |=
        expr->kind == EXPR_PARAM && r->root->updated && r->root->updated[expr->param.at];
    return true;
}

/* Searches the shorter list: the table's partitions, or the statement's tables. */
static ClassObjects scanned_partitions(Binder *b, Oid table)
{
    ClassObjects all = catalog_partition_map(b->env->catalog, b->scope, table)->partitions;
    ClassObjects found = {0};

    if (all.count <= b->tables.count) {
        for (uint32_t i = 0; i < all.count; i++) {
            if (is_scanned(b, ((const Partition *)all.data[i])->table))
                array_push(b->scope, &found, all.data[i]);
        }
        return found;
    }
    for (uint32_t i = 0; i < b->tables.count; i++) {
        const Partition *partition =
            catalog_partition(b->env->catalog, b->scope, b->tables.data[i]);

        if (partition && partition->head.parent == table)
            array_push(b->scope, &found, &partition->head);
    }
    return found;
}

/* Without the nodes below it. */
static Status new_routing_node(Binder *b, const ModifyPlan *root, Oid table, RoutingNode **out)
{
    RoutingNode *node = *out = scope_new(b->scope, RoutingNode);

    node->table = (const Table *)catalog_by_oid(b->env->catalog, table);
    node->bounds.key = catalog_partition_key(b->env->catalog, b->scope, table);
    Status st = check_layout(b, root->table, node->table);

    if (st != OK || node->bounds.key == NULL)
        return st;
    return bind_keys(b, node->bounds.key, root->table, &node->keys);
}

static PartitionLeaf new_leaf(Binder *b, const Table *root, const Table *table)
{
    return (PartitionLeaf){.table = table,
                           .from_root = positions_in(b, table, root),
                           .to_root = positions_in(b, root, table)};
}

static Status add_node(Routing *r, Oid table, RoutingNode **out)
{
    Status st = OK;
    Binder *b = r->b;
    RoutingNode *node, *child;
    ClassObjects needed = {0};

    bind_use_table(b, table, TABLE_ROW_EXCLUSIVE);
    TRY(new_routing_node(b, r->root, table, &node));
    *out = node;
    if (node->bounds.key == NULL) {
        node->leaf = r->routing->leaves.count;
        u64map_put(r->routing->by_relation, node->table->relation_id, node);
        array_push(b->scope, &r->routing->leaves, new_leaf(b, r->root->table, node->table));
        return OK;
    }
    for (uint32_t i = 0; i < node->bounds.key->columns_count; i++)
        expr_walk(node->keys[i], note_key_column, r);
    node->is_late = r->is_late;
    if (r->only_scanned)
        needed = scanned_partitions(b, table);
    else if (!r->is_late)
        needed = partitions_needed(b, &r->known, table);
    r->is_given_up |= r->routing->leaves.count + needed.count > r->leaves_max;
    for (uint32_t i = 0; i < needed.count && !r->is_given_up; i++) {
        const Partition *partition = (const Partition *)needed.data[i];

        if (!is_visible(b, partition))
            continue;
        TRY(add_node(r, partition->table, &child));
        if (partition->is_default)
            node->otherwise = child;
        else
            partition_bounds_add(&node->bounds, b->scope, partition, child);
    }
    partition_sort_spans(&node->bounds.spans);
done:
    return st;
}

/* Flags by column of the root, in the order of the leaf's columns. */
static bool *leaf_flags(Binder *b, const PartitionLeaf *leaf, const bool *of_root)
{
    bool *flags = scope_new_array(b->scope, bool, leaf->table->columns_count + 1);

    for (uint32_t i = 0; i < leaf->table->columns_count; i++)
        flags[i] = leaf->from_root[i] != NO_ROOT_COLUMN && of_root[leaf->from_root[i]];
    return flags;
}

static bool has_subqueries(const ConflictPlan *conflict)
{
    bool found = conflict->where && expr_has_subquery(conflict->where);

    for (uint32_t i = 0; i < conflict->new_row.count; i++)
        found |= expr_has_subquery(conflict->new_row.data[i]);
    return found;
}

/* Only the root's subqueries are planned. If DO UPDATE has any, the leaf gets no new row, and the
   executor evaluates the root's expressions for it. */
static Status bind_leaf_conflict(Binder *b, const ModifyPlan *root, const PartitionLeaf *partition,
                                 ModifyPlan *leaf)
{
    Status st = OK;
    bool uses_root = has_subqueries(root->conflict);
    AstInsert ast = *root->conflict->statement;
    AstTableRef table = *ast.table;
    AstOnConflict clause = *ast.on_conflict;
    AstAlias alias = {.name = root->table->object.name};
    const Index *arbiter =
        root->conflict->arbiters.count
            ? partition_matching_index(root->table, root->conflict->arbiters.data[0], leaf->table)
            : NULL;

    table.alias = table.alias ? table.alias : &alias;
    if (clause.constraint.ptr && arbiter)
        clause.constraint = arbiter->object.name;
    if (uses_root) {
        clause.set = (AstList){0};
        clause.where = NULL;
    }
    ast.table = &table;
    ast.on_conflict = &clause;
    TRY(bind_conflict(b, &ast, leaf->table, root->table, NULL, &leaf->conflict));
    if (uses_root) {
        leaf->conflict->new_row = (ExprList){0};
        leaf->conflict->updated = leaf_flags(b, partition, root->conflict->updated);
    }
done:
    return st;
}

static ColumnId *new_row_ids(Binder *b, const Table *table)
{
    ColumnId *ids = scope_new_array(b->scope, ColumnId, table->columns_count + 1);

    for (uint32_t i = 0; i < table->columns_count; i++)
        ids[i] = bind_new_column(b, NULL);
    return ids;
}

/* Without the statement's text and variables. The arbiters correspond to the root's, and the
   executor evaluates the root's expressions. */
static Status derive_leaf_conflict(Binder *b, const ModifyPlan *root,
                                   const PartitionLeaf *partition, ModifyPlan *leaf)
{
    const ConflictPlan *above = root->conflict;
    ConflictPlan *plan = leaf->conflict = scope_new(b->scope, ConflictPlan);

    plan->do_update = above->do_update;
    plan->existing = new_row_ids(b, leaf->table);
    plan->excluded = new_row_ids(b, leaf->table);
    plan->stamp = bind_new_column(b, NULL);
    if (above->do_update)
        plan->updated = leaf_flags(b, partition, above->updated);
    for (uint32_t i = 0; i < above->arbiters.count; i++) {
        const Index *index =
            partition_matching_index(root->table, above->arbiters.data[i], leaf->table);

        if (index)
            array_push(b->scope, &plan->arbiters, index);
    }
    if (above->arbiters.count && plan->arbiters.count == 0)
        return error_raise(b->ctx, E_INVALID_COLUMN_REFERENCE,
                           "there is no unique or exclusion constraint matching the ON CONFLICT "
                           "specification");
    return OK;
}

/* The optimiser does not see a leaf's plan, so its slots are resolved here. */
static Status bind_leaf(Binder *b, const ModifyPlan *root, PartitionLeaf *leaf, ModifyKind kind)
{
    Status st = OK;
    const Table *table = leaf->table;
    Plan *plan = plan_new(b->scope, PLAN_MODIFY, 0),
         *rows = plan_new(b->scope, PLAN_VALUES, table->columns_count);
    ModifyPlan *modify = leaf->plans[kind] = &plan->modify;

    *modify =
        (ModifyPlan){.kind = kind,
                     .table = table,
                     .is_leaf = true,
                     .new_columns = new_row_ids(b, table),
                     .updated = kind == MODIFY_UPDATE ? leaf_flags(b, leaf, root->updated) : NULL,
                     .assigned = root->assigned ? leaf_flags(b, leaf, root->assigned) : NULL};
    for (uint32_t i = 0; i < table->columns_count; i++)
        rows->columns[i] = (PlanColumn){modify->new_columns[i], table->columns[i].type, ""};
    if (root->conflict && root->routing) /* the statement is running */
        TRY(derive_leaf_conflict(b, root, leaf, modify));
    else if (root->conflict)
        TRY(bind_leaf_conflict(b, root, leaf, modify));
    TRY(bind_row_checks(b, modify));
    bind_update_generated(modify);
    plan->children[0] = rows;
    TRY(plan_resolve(b->ctx, b->scope, plan, NULL));
done:
    return st;
}

static Status add_leaves(Routing *r)
{
    Status st = OK;
    Binder *b = r->b;
    const ModifyPlan *modify = r->root;
    PartitionRouting *routing = r->routing;

    *routing = (PartitionRouting){.by_relation = u64map_new(b->scope)};
    TRY(add_node(r, modify->table->object.oid, &routing->root));
    for (uint32_t i = 0; i < routing->leaves.count && !r->is_given_up; i++) {
        TRY(bind_leaf(b, modify, &routing->leaves.data[i], modify->kind));
        const TriggerSet *triggers = routing->leaves.data[i].plans[modify->kind]->triggers;
        routing->has_before_row |= triggers && triggers->before_row;
    }
    routing->moves_rows |= modify->kind == MODIFY_UPDATE && routing->has_before_row;
done:
    return st;
}

/* Over the leaf's new row as parameters. BEFORE triggers compute the columns after they have run.
 */
static Status bind_leaf_generated(Binder *b, PartitionLeaf *leaf, ModifyKind kind)
{
    Status st = OK;
    const Table *table = leaf->table;
    Expr **row = scope_new_array(b->scope, Expr *, table->columns_count + 1);

    for (uint32_t i = 0; i < table->columns_count; i++)
        row[i] = bind_param_at(b, i, table->columns[i].type);
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].generated != GENERATED_STORED)
            continue;
        if (leaf->generated == NULL)
            leaf->generated = scope_new_array(b->scope, Expr *, table->columns_count);
        if (modify_has_before_row(leaf->plans[kind]))
            leaf->generated[i] = expr_null(b->scope, table->columns[i].type);
        else
            TRY(bind_generated_value(b, table, i, row, &leaf->generated[i]));
    }
done:
    return st;
}

bool bind_routes_to_children(Binder *b, const ModifyPlan *modify)
{
    return modify->kind != MODIFY_INSERT && !modify->is_leaf &&
           inheritance_has_children(b->env->catalog, b->scope, modify->table->object.oid);
}

/* Rows stay in the tables where they were found. */
static Status bind_family_routing(Binder *b, ModifyPlan *modify)
{
    Status st = OK;
    uint32_t accesses = b->accesses.count;
    Tables family = inheritance_family(b->env->catalog, b->scope, modify->table);
    PartitionRouting *routing = scope_new(b->scope, PartitionRouting);

    routing->by_relation = u64map_new(b->scope);
    for (uint32_t i = 0; i < family.count; i++) {
        const Table *table = family.data[i];
        if (i > 0 && !is_scanned(b, table->object.oid))
            continue;
        RoutingNode *node = scope_new(b->scope, RoutingNode);
        PartitionLeaf leaf = new_leaf(b, modify->table, table);

        bind_use_table(b, table->object.oid, TABLE_ROW_EXCLUSIVE);
        TRY(check_layout(b, modify->table, table));
        TRY(bind_leaf(b, modify, &leaf, modify->kind));
        if (modify->kind == MODIFY_UPDATE)
            TRY(bind_leaf_generated(b, &leaf, MODIFY_UPDATE));
        routing->has_before_row |= modify_has_before_row(leaf.plans[modify->kind]);
        *node = (RoutingNode){.table = table, .leaf = routing->leaves.count};
        u64map_put(routing->by_relation, table->relation_id, node);
        array_push(b->scope, &routing->leaves, leaf);
    }
    b->accesses.count = accesses;
    routing->has_triggers = b->runs_routines;
    modify->routing = routing;
done:
    return st;
}

const Plan *bind_source_values(const Plan *source)
{
    while (source->kind == PLAN_PROJECT && source->children[0])
        source = source->children[0];
    return source->kind == PLAN_VALUES ? source : NULL;
}

/* The most leaves that are bound in advance; `expected_count` of them are likely to get rows. */
static uint32_t eager_leaves_max(const Routing *r, uint32_t expected_count)
{
    const BindEnv *env = r->b->env;
    uint32_t limit = r->b->runs_routines ? LATE_PARTITIONS_MIN : MANY_PARTITIONS;

    if (!env->routes_late || r->b->survey == NULL || env->is_referential || env->is_applied ||
        env->edge_table)
        return UINT32_MAX;
    if (env->planner.fast_paths == FAST_PATHS_FORCE)
        return 0;
    if (expected_count >= MANY_PARTITIONS && !r->wants_batches)
        return UINT32_MAX;
    return MAX(limit - 1, 2 * expected_count);
}

static bool is_on_shards(const Routing *r)
{
    const Catalog *catalog = r->b->env->catalog;

    return catalog_has_shards(catalog) && table_is_distributed(catalog, r->root->table->object.oid);
}

/* It is quickest to assume that a late leaf has a BEFORE trigger. But the rows then come one by
   one, and each would take a round trip to its shard. */
static Status expect_late_leaves(Routing *r)
{
    Status st = OK;
    Binder *b = r->b;
    PartitionForecast forecast = {.runs_routines = true,
                                  .observes_order = r->root->kind == MODIFY_INSERT};

    if (r->wants_batches) {
        TRY(bind_partition_forecast(b, r->root, &forecast));
        array_push(b->scope, &b->survey->forecast_routings, r->routing);
    }
    b->runs_routines |= forecast.runs_routines;
    r->routing->has_before_row |= forecast.observes_order;
done:
    return st;
}

/* Gives nodes to all partitions that may get a new row, or, if they are more than `leaves_max`,
   leaves them to the executor. */
static Status add_destinations(Routing *r, uint32_t leaves_max)
{
    Status st = OK;
    Binder *b = r->b;
    uint32_t tables_count = b->tables.count;

    r->only_scanned = false;
    r->leaves_max = leaves_max;
    TRY(add_leaves(r));
    if (!r->is_given_up)
        return OK;
    b->tables.count = b->table_modes.count = b->table_depths.count = tables_count;
    r->only_scanned = r->root->kind != MODIFY_INSERT;
    r->leaves_max = UINT32_MAX;
    r->is_given_up = false;
    r->is_late = true;
    TRY(add_leaves(r));
    TRY(expect_late_leaves(r));
done:
    return st;
}

/* Late binding makes the whole statement run on one thread, so it suits only a small query. Whether
   the source is one, the trial tells. */
static Status add_query_leaves(Routing *r)
{
    PartitionSurvey *survey = r->b->survey;
    uint32_t leaves_max = eager_leaves_max(r, 0);

    if (leaves_max == UINT32_MAX || !(survey->is_trial || survey->is_small_insert))
        return add_leaves(r);
    r->wants_batches = !survey->is_trial && is_on_shards(r);
    Status st = add_destinations(r, leaves_max ? MANY_PARTITIONS - 1 : 0);

    if (st == OK && r->is_late && survey->is_trial) {
        const PartitionMap *map =
            catalog_partition_map(r->b->env->catalog, r->b->scope, r->root->table->object.oid);

        survey->has_stand_ins = true;
        survey->target_partitions = MAX(map->partitions.count, MANY_PARTITIONS);
    }
    return st;
}

/* An INSERT whose leaves cannot be bound late gets an outline instead, if that is allowed. So does
   one in a cluster with shards, where a plan that names its leaf can run on an event loop. */
static Status add_insert_leaves(Routing *r, const Plan *source)
{
    Binder *b = r->b;
    uint32_t rows_count = bind_source_values(source)->values.rows_count;

    r->wants_batches = rows_count > 1 && is_on_shards(r);
    uint32_t leaves_max = eager_leaves_max(r, rows_count);

    r->known.values = source->kind == PLAN_VALUES ? source : NULL;
    if (!b->env->may_outline || b->survey == NULL ||
        (leaves_max != UINT32_MAX && !catalog_has_shards(b->env->catalog)))
        return add_destinations(r, leaves_max);
    r->leaves_max = MANY_PARTITIONS - 1;
    Status st = add_leaves(r);

    b->survey->is_outline |= r->is_given_up;
    return st;
}

Status bind_late_partition(Binder *b, const LatePartition *late, RoutingNode **out)
{
    Status st = OK;
    RoutingNode *node = *out = NULL;

    if (!is_visible(b, late->partition))
        return OK;
    TRY(new_routing_node(b, late->root, late->partition->table, &node));
    *out = node;
    node->is_late = true;
    if (node->bounds.key)
        return OK;
    PartitionLeaf *leaf = scope_new(b->scope, PartitionLeaf);

    *leaf = new_leaf(b, late->root->table, node->table);
    node->late_leaf = leaf;
    TRY(bind_leaf(b, late->root, leaf, MODIFY_INSERT));
    if (late->root->kind == MODIFY_INSERT)
        TRY(bind_leaf_generated(b, leaf, MODIFY_INSERT));
done:
    return st;
}

Status bind_routing(Binder *b, ModifyPlan *modify, const Plan *source)
{
    Status st = OK;
    uint32_t accesses = b->accesses.count;

    if (!modify->routing && bind_routes_to_children(b, modify))
        return bind_family_routing(b, modify);
    if (modify->routing ||
        !catalog_partition_key(b->env->catalog, b->scope, modify->table->object.oid))
        return OK;
    PartitionRouting *routing = scope_new(b->scope, PartitionRouting);
    Routing r = {.b = b,
                 .root = modify,
                 .routing = routing,
                 .known = {.table = modify->table},
                 .only_scanned = modify->kind != MODIFY_INSERT,
                 .leaves_max = UINT32_MAX};

    if (source == NULL)
        TRY(add_leaves(&r));
    else if (bind_source_values(source))
        TRY(add_insert_leaves(&r, source));
    else
        TRY(add_query_leaves(&r));
    if (routing->moves_rows && is_on_shards(&r)) /* any number of rows, which need batches */
        TRY(add_destinations(&r, UINT32_MAX));
    else if (routing->moves_rows)
        TRY(add_destinations(&r, eager_leaves_max(&r, routing->leaves.count)));
    for (uint32_t i = 0; routing->moves_rows && i < routing->leaves.count; i++) {
        TRY(bind_leaf(b, modify, &routing->leaves.data[i], MODIFY_DELETE));
        TRY(bind_leaf(b, modify, &routing->leaves.data[i], MODIFY_INSERT));
    }
    for (uint32_t i = 0;
         routing->has_before_row && modify->kind != MODIFY_DELETE && i < routing->leaves.count; i++)
        TRY(bind_leaf_generated(b, &routing->leaves.data[i], modify->kind));
    for (uint32_t i = 0;
         modify->updated && routing->has_before_row && i < modify->table->columns_count; i++)
        modify->updated[i] = true;
    b->accesses.count = accesses;
    routing->has_triggers = b->runs_routines;
    modify->routing = routing;
done:
    return st;
}
