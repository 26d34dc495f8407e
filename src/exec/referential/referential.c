// SPDX-License-Identifier: Apache-2.0
//
// What a row writer keeps of its table's foreign keys, and the queue of events of a statement. See
// referential.h. A look-up costs one point read and one lock a key; equal keys in a row are looked
// up once.
#include "exec/referential/referential.h"

#include "base/memory.h"
#include "catalog/class/class.h"
#include "catalog/constraint/violation.h"
#include "catalog/fill_time.h"
#include "catalog/partition/map.h"
#include "catalog/partition/partition.h"
#include "catalog/property/stale.h"
#include "catalog/table_reach.h"
#include "catalog/types/collation.h"
#include "exec/referential/foreign_key_sql.h"
#include "exec/referential/parent_rows.h"
#include "exec/trigger/trigger.h"
#include "txn/delegated.h"
#include "txn/remote.h"
#include "txn/rows/row_lock.h"
#include "types/cast.h"
#include "types/compare.h"

/* Events of a statement, worked off in the order in which they came. */
struct ReferentialQueue {
    Scope *scope;
    ARRAY(ReferentialEvent) events;
};

/* A statement keeps so many keys for a deferred check. It looks up the others at once. */
#define DEFERRED_KEYS_MAX 1000000

/* The referenced table, or a partition of it. */
typedef struct Parent {
    const Table *table;
    const Index *index;
} Parent;

/* A foreign key of the table. */
typedef struct Reference {
    const ForeignKey *key;
    const Table *table;         /* that it references */
    const Index *index;         /* that its columns are looked up in */
    uint32_t *column_at;        /* positions in the table, in the key's order */
    uint32_t *index_at;         /* by index column: which column of the key */
    const SqlType *targets;     /* by index column */
    const uint32_t *own_key_at; /* the referenced columns, if the writer may change them too */
    Parent likely;              /* see find_likely_parent; without a table: there is none */
    ARRAY(Parent) parents;      /* all, listed only if needed */
    uint64_t catalog_version;   /* that `index` and they were found in */
    bool is_partitioned;
    bool is_sharded;      /* the table or a partition is */
    bool is_entered;      /* the referenced table is locked */
    bool checks_now;      /* even if the constraint is deferred */
    bool has_mixed;       /* a key with some NULLs has come, under MATCH FULL */
    bool fails_at_end;    /* of the statement, for such a key; its other errors come first */
    bool follows_actions; /* a row refers to the key that it has given up itself */
    RowStore missing;
    StrBuf entry, last; /* the index entry looked for, and the last one found */
} Reference;

/* A foreign key of any table to this one. */
typedef struct Referrer {
    const Table *table;
    const ForeignKey *key;
    uint32_t *column_at; /* of the referenced columns */
    RowStore gone;       /* keys that went, after updates with the new ones */
    bool deleted;
} Referrer;

struct Referential {
    Worker *worker;
    const Table *table;
    ARRAY(Reference) references;
    ARRAY(Referrer) referrers;
};

// --- making -------------------------------------------------------------------------------------

static uint32_t column_position(const Table *table, uint32_t id)
{
    return (uint32_t)(foreign_key_column(table, id) - table->columns);
}

/* Positions of columns; true if one of them may change. */
static bool find_columns(Referential *self, const uint32_t *ids, uint32_t count,
                         const bool *updated, uint32_t **out)
{
    bool touched = updated == NULL;

    *out = scope_new_array(self->worker->scope, uint32_t, count);
    for (uint32_t i = 0; i < count; i++) {
        (*out)[i] = column_position(self->table, ids[i]);
        touched = touched || updated[(*out)[i]];
    }
    return touched;
}

static const Index *find_index(const Table *table, Oid oid)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->object.oid == oid)
            return table->indexes[i];
    }
    ASSERT(false); /* the index goes with the foreign keys that need it */
    return NULL;
}

static void init_store(Referential *self, RowStore *store, const uint32_t *column_at,
                       uint32_t count)
{
    Scope *scope = self->worker->scope;
    SqlType *types = scope_new_array(scope, SqlType, 2 * count);

    for (uint32_t i = 0; i < count; i++)
        types[i] = types[count + i] = self->table->columns[column_at[i]].type;
    row_store_init(store, scope, types, count);
}

static void add_indexes(Worker *worker, Reference *reference, const Table *table,
                        const Index *index)
{
    const Catalog *catalog = worker->query->env->catalog;
    ClassObjects all = catalog_parts(catalog, worker->scope, OBJECT_PARTITION, table->object.oid);

    if (all.count == 0)
        array_push(worker->scope, &reference->parents, ((Parent){table, index}));
    reference->is_sharded |= all.count == 0 && relation_is_sharded(index->relation_id);
    for (uint32_t i = 0; i < all.count; i++) {
        const Table *part =
            (const Table *)catalog_by_oid(catalog, ((const Partition *)all.data[i])->table);
        const Index *own = partition_matching_index(table, index, part);
        if (own && !partition_is_pending((const Partition *)all.data[i]))
            add_indexes(worker, reference, part, own);
    }
}

/* The parents are listed at once only where one of them may be sharded. */
static void set_target(Worker *worker, Reference *reference, const Table *table, const Index *index)
{
    const ExecEnv *env = worker->query->env;

    reference->table = table;
    reference->index = index;
    reference->catalog_version = catalog_version(env->catalog);
    reference->is_partitioned =
        catalog_partition_key(env->catalog, worker->scope, table->object.oid) != NULL;
    reference->is_sharded = false;
    reference->parents.count = 0;
    if (!reference->is_partitioned || catalog_has_shards(env->catalog))
        add_indexes(worker, reference, table, index);
}

static Status add_reference(Referential *self, const ForeignKey *key, const bool *updated)
{
    Status st = OK;
    Worker *worker = self->worker;
    const Catalog *catalog = worker->query->env->catalog;
    uint32_t count = key->columns_count;
    Reference reference = {.key = key};

    if (key->not_enforced ||
        !find_columns(self, key->columns, count, updated, &reference.column_at))
        goto done;
    const Table *referenced = (const Table *)catalog_by_oid(catalog, key->references);
    ASSERT(referenced != NULL);
    set_target(worker, &reference, referenced, find_index(referenced, key->index));
    TRY(index_check_fresh(worker->ctx, reference.index));
    reference.index_at = scope_new_array(worker->scope, uint32_t, count);
    SqlType *targets = scope_new_array(worker->scope, SqlType, count);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t column = reference.index->columns[i].column;
        targets[i] = foreign_key_column(referenced, column)->type;
        while (key->referenced_columns[reference.index_at[i]] != column)
            reference.index_at[i]++;
    }
    reference.targets = targets;
    init_store(self, &reference.missing, reference.column_at, count);
    array_push(worker->scope, &self->references, reference);
done:
    return st;
}

/* The ids that the referenced columns of `target` have in the writer's table, which is or
 * partitions it. */
static const uint32_t *own_columns(Referential *self, const Table *target, const ForeignKey *key)
{
    uint32_t *ids = scope_new_array(self->worker->scope, uint32_t, key->columns_count);

    for (uint32_t i = 0; i < key->columns_count; i++) {
        Str name = foreign_key_column(target, key->referenced_columns[i])->name;
        for (uint32_t k = 0; k < self->table->columns_count; k++) {
            if (str_equal(self->table->columns[k].name, name))
                ids[i] = self->table->columns[k].id;
        }
    }
    return ids;
}

/* As in PostgreSQL, foreign keys act in the order of their creation, whatever their tables. */
static void insert_referrer(Referential *self, const Referrer *referrer)
{
    uint32_t at = self->referrers.count;

    array_push(self->worker->scope, &self->referrers, *referrer);
    for (; at > 0 && self->referrers.data[at - 1].key->oid > referrer->key->oid; at--)
        self->referrers.data[at] = self->referrers.data[at - 1];
    self->referrers.data[at] = *referrer;
}

static void add_referrers(Referential *self, const Table *target, const Table *table,
                          const bool *updated)
{
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        const ForeignKey *key = &table->foreign_keys[i];
        Referrer referrer = {.table = table, .key = key};
        uint32_t count = key->columns_count;
        if (key->references != target->object.oid || key->not_enforced ||
            !find_columns(self, own_columns(self, target, key), count, updated,
                          &referrer.column_at))
            continue;
        if (partition_inherited_constraint(self->worker->query->env->catalog, self->worker->scope,
                                           table, key->name))
            continue; /* the action runs on the parent, so that rows can move */
        init_store(self, &referrer.gone, referrer.column_at, count);
        referrer.gone.columns_count = updated ? 2 * count : count;
        insert_referrer(self, &referrer);
    }
}

static void find_own_key(Referential *self, Reference *reference)
{
    const ForeignKey *key = reference->key;

    for (uint32_t i = 0; i < self->referrers.count; i++) {
        const ForeignKey *other = self->referrers.data[i].key;
        if (other->references == key->references && other->columns_count == key->columns_count &&
            memcmp(other->referenced_columns, key->referenced_columns,
                   key->columns_count * sizeof *key->referenced_columns) == 0)
            reference->own_key_at = self->referrers.data[i].column_at;
    }
}

static void free_buffers(void *arg)
{
    Referential *self = arg;

    for (uint32_t i = 0; i < self->references.count; i++) {
        strbuf_free(&self->references.data[i].entry);
        strbuf_free(&self->references.data[i].last);
    }
}

Status referential_new(Worker *worker, const Table *table, const bool *updated, Referential **out)
{
    Status st = OK;
    const Catalog *catalog = worker->query->env->catalog;

    *out = NULL;
    if (!catalog ||
        (table->foreign_keys_count == 0 &&
         !partition_is_referenced(catalog, worker->scope, table)) ||
        worker->query->env->skips_foreign_keys ||
        catalog_parts(catalog, worker->scope, OBJECT_KEY_BYPASS, table->object.oid).count)
        return OK;
    Referential *self = scope_new(worker->scope, Referential);
    self->worker = worker;
    self->table = table;
    for (uint32_t i = 0; i < table->foreign_keys_count; i++)
        TRY(add_reference(self, &table->foreign_keys[i], updated));
    for (const Table *target = table; target;
         target = catalog_partition_parent(catalog, worker->scope, target->object.oid)) {
        for (uint32_t i = 0; i < target->referrers_count; i++)
            add_referrers(self, target,
                          (const Table *)catalog_by_oid(catalog, target->referrers[i]), updated);
    }
    if (self->references.count + self->referrers.count == 0)
        return OK;
    for (uint32_t i = 0; i < self->references.count; i++)
        find_own_key(self, &self->references.data[i]);
    if (self->referrers.count) /* who refers to a key that goes must meet its lock */
        txn_lock_late(worker->query->env->txn, 0);
    scope_defer(worker->scope, free_buffers, self);
    *out = self;
done:
    return st;
}

// --- rows that reference ------------------------------------------------------------------------

Status referential_mixed_nulls(Ctx *ctx, const Catalog *catalog, const Table *table,
                               const ForeignKey *key)
{
    Status st = error_raise(ctx, E_FOREIGN_KEY_VIOLATION,
                            "insert or update on table \"%.*s\" violates foreign key constraint "
                            "\"%.*s\"",
                            (int)table->object.name.len, table->object.name.ptr, (int)key->name.len,
                            key->name.ptr);

    error_detail(ctx, "MATCH FULL does not allow mixing of null and nonnull key values.");
    violation_in_table(ctx, catalog, &table->object, NULL, key->name.ptr);
    return st;
}

/* Columns of the key as the index has them: a value that its type cannot hold has no match. */
static Status entry_values(Referential *self, const Reference *reference, const Batch *row,
                           Vector *out, bool *possible)
{
    Worker *worker = self->worker;
    const TypeIoContext *io = worker->query->env->io;

    *possible = true;
    for (uint32_t i = 0; i < reference->key->columns_count && *possible; i++) {
        const Vector *own = &row->columns[reference->column_at[reference->index_at[i]]];
        SqlType target = reference->targets[i];
        Vector converted, back;
        Status st = OK;
        if (type_equal(own->type, target)) {
            out[i] = *own;
            continue;
        }
        if (foreign_key_converts(own->type.oid, target.oid)) {
            st = cast_vector(worker->ctx, worker->batch, own, 1, sql_type(target.oid), true, io,
                             &converted);
            own = &converted;
        }
        if (st == OK)
            st = cast_vector(worker->ctx, worker->batch, own, 1, target, true, io, &out[i]);
        if (st == OK)
            st = cast_vector(worker->ctx, worker->batch, &out[i], 1, own->type, true, io, &back);
        if (st == E_QUERY_CANCELED || st == E_OUT_OF_MEMORY)
            return st;
        error_clear(worker->ctx);
        *possible = st == OK && vector_compare(own, 0, &back, 0) == 0;
    }
    return OK;
}

static Status reference_key(Worker *worker, RelationId relation, Str key, bool *found)
{
    TxnVerdict verdict;
    Status st = txn_reference(worker->ctx, worker->query->env->txn, relation, key, found, &verdict);

    if (st != OK || verdict == TXN_GRANTED)
        return st;
    return verdict == TXN_WAIT ? STATUS_LOCK_WAIT : STATUS_RETRY;
}

/* The lock on the entry of a secondary index keeps the key. That on its row is for those who lock
   the row FOR UPDATE, and comes first, as it does for them. */
static Status reference_parent(Worker *worker, const Parent *parent, Str entry, bool *found)
{
    Status st = OK;
    Txn *txn = worker->query->env->txn;
    RelationId index = parent->index->relation_id;
    Snapshot newest;
    Str row_key;

    /* At READ COMMITTED the reference is looked up in the newest rows. */
    if (txn_isolation(txn) != ISOLATION_READ_COMMITTED)
        st = table_open_at(worker->ctx, parent->table, worker->query->env->snapshot);
    if (st == OK && index != parent->table->relation_id && !relation_is_sharded(index) &&
        !txn_is_delegated(txn)) {
        txn_newest_open(txn, &newest);
        st = table_get(worker->ctx, worker->batch, &newest, index, entry, &row_key, found);
        if (st == OK && *found)
            st = reference_key(worker, parent->table->relation_id, row_key, found);
        txn_newest_close(&newest);
    }
    return st == OK ? reference_key(worker, index, entry, found) : st;
}

/* The indexes of two partitions may differ in their collations. */
static Status make_entry(Ctx *ctx, Reference *reference, const Index *index, const Vector *values)
{
    strbuf_clear(&reference->entry);
    for (uint32_t i = 0; i < index->columns_count; i++)
        key_append(&reference->entry, &index->columns[i].key, &values[i], 0);
    return index_check_order(ctx, index);
}

/* The values of a partition key among those of the index of `parent`; false if one is not there. */
static bool find_key_values(Parent parent, const PartitionKey *key, const Vector *values,
                            Datum *out)
{
    for (uint32_t i = 0; i < key->columns_count; i++) {
        uint32_t at = 0;

        while (at < parent.index->columns_count &&
               parent.index->columns[at].column + 1 != key->columns[i].attnum)
            at++;
        if (at == parent.index->columns_count || key->columns[i].attnum == 0)
            return false;
        out[i] = datum_from_vector(&values[at], 0);
    }
    return true;
}

/* The leaf to which the key would be routed. Under another collation than that of the partition
   key, an equal key may be in any other. */
static Parent find_likely_parent(Worker *worker, Reference *reference, const Vector *values)
{
    const Catalog *catalog = worker->query->env->catalog;
    Parent parent = {reference->table, reference->index};
    Datum key_values[PARTITION_KEYS_MAX];

    while (reference->is_partitioned &&
           catalog_partition_key(catalog, worker->batch, parent.table->object.oid)) {
        const PartitionMap *map =
            catalog_partition_map(catalog, worker->batch, parent.table->object.oid);

        if (!find_key_values(parent, map->bounds.key, values, key_values))
            return (Parent){0};
        const PartitionSpan *span =
            partition_bounds_find(&map->bounds, &reference->entry, key_values);
        const Partition *partition = span ? span->partition : map->otherwise;

        if (partition == NULL || partition_is_pending(partition))
            return (Parent){0};
        const Table *part = (const Table *)catalog_by_oid(catalog, partition->table);

        parent = (Parent){part, partition_matching_index(parent.table, parent.index, part)};
        if (parent.index == NULL)
            return (Parent){0};
    }
    return parent;
}

/* Sets reference->likely, and the entry for its index. */
static Status aim(Worker *worker, Reference *reference, const Vector *values)
{
    reference->likely = find_likely_parent(worker, reference, values);
    return make_entry(worker->ctx, reference,
                      reference->likely.table ? reference->likely.index : reference->index, values);
}

/* Only the partition that has the key, as the others would be pruned in PostgreSQL. */
static Status lock_partition(Worker *worker, const Table *table)
{
    TxnVerdict verdict;
    Status st = txn_lock_table(worker->ctx, worker->query->env->txn, table->object.oid,
                               TABLE_ROW_SHARE, false, &verdict);

    return st == OK && verdict != TXN_GRANTED ? STATUS_LOCK_WAIT : st;
}

/* For reference->entry. */
static Status search_parent(Worker *worker, const Reference *reference, const Parent *parent,
                            bool *found)
{
    Txn *txn = worker->query->env->txn;
    /* As in PostgreSQL, a partitioned table is searched in its newest state at every level. */
    bool sees_newest = txn_isolation(txn) != ISOLATION_READ_COMMITTED &&
                       reference->is_partitioned && !reference->is_sharded;
    Snapshot outer;

    if (sees_newest)
        txn_consequence_begin(txn, true, &outer);
    Status st = reference_parent(worker, parent, strbuf_str(&reference->entry), found);

    if (sees_newest)
        txn_consequence_end(txn, &outer);
    return st == OK && *found && reference->is_partitioned ? lock_partition(worker, parent->table)
                                                           : st;
}

static Status search_parents(Worker *worker, Reference *reference, const Vector *values,
                             bool *found)
{
    Status st = OK;

    if (reference->likely.table)
        TRY(search_parent(worker, reference, &reference->likely, found));
    if (*found || !reference->is_partitioned)
        return OK;
    if (reference->parents.count == 0) {
        catalog_pin(worker->query->env->catalog, worker->scope);
        add_indexes(worker, reference, reference->table, reference->index);
    }
    for (uint32_t i = 0; !*found && i < reference->parents.count; i++) {
        const Parent *parent = &reference->parents.data[i];

        if (parent->table == reference->likely.table)
            continue;
        TRY(make_entry(worker->ctx, reference, parent->index, values));
        TRY(search_parent(worker, reference, parent, found));
    }
done:
    return st;
}

/* Until it was locked, the table may have got other storage or partitions. Its key has stayed,
   since changing that locks the referencing table. */
static void find_parents_again(Worker *worker, Reference *reference)
{
    const ExecEnv *env = worker->query->env;

    if (env->planner)
        env->planner->refresh(env->planner->arg, worker->scope);
    if (reference->catalog_version == catalog_version(env->catalog))
        return;
    const Table *referenced =
        (const Table *)catalog_by_oid(env->catalog, reference->key->references);
    const Index *index = (const Index *)catalog_by_oid(env->catalog, reference->key->index);
    if (!referenced || !index)
        return;
    catalog_pin(env->catalog, worker->scope);
    set_target(worker, reference, referenced, index);
}

static Status enter_table(Worker *worker, Reference *reference, const Vector *values)
{
    Status st = OK;
    Txn *txn = worker->query->env->txn;
    TxnVerdict verdict;

    TRY(txn_lock_table(worker->ctx, txn, reference->key->references, TABLE_ROW_SHARE, false,
                       &verdict));
    if (verdict != TXN_GRANTED)
        return STATUS_LOCK_WAIT;
    TRY(txn_confirm_definitions(worker->ctx, txn));
    find_parents_again(worker, reference);
    const Catalog *catalog = worker->query->env->catalog;
    const ForeignKey *key = reference->key;
    const Table *referenced = (const Table *)catalog_by_oid(catalog, key->references);

    if (referenced)
        TRY(referential_check_owner(worker->ctx, catalog, referenced, key->referenced_columns,
                                    key->columns_count));
    TRY(aim(worker, reference, values));
    reference->is_entered = true;
done:
    return st;
}

/* As in PostgreSQL, a deferred constraint locks nothing before its check. */
static bool is_put_off(const Referential *self, const Reference *reference)
{
    const DeferredKeys *deferred = self->worker->query->env->deferred;

    return reference->key->deferrable && !reference->checks_now && deferred &&
           deferred_keys_defers(deferred, reference->key) &&
           reference->missing.rows_count < DEFERRED_KEYS_MAX;
}

/* *found false: the key must be looked for again when the constraint is checked. */
static Status look_up(Referential *self, Reference *reference, const Batch *row, bool *found)
{
    Status st = OK;
    Worker *worker = self->worker;
    uint32_t count = reference->key->columns_count;
    Vector *values = scope_new_array(worker->batch, Vector, count);

    TRY(entry_values(self, reference, row, values, found));
    if (!*found)
        goto done;
    TRY(aim(worker, reference, values));
    if (reference->last.len &&
        str_equal(strbuf_str(&reference->entry), strbuf_str(&reference->last)))
        goto done;
    *found = false;
    if (is_put_off(self, reference))
        goto done;
    if (!reference->is_entered)
        TRY(enter_table(worker, reference, values));
    TRY(search_parents(worker, reference, values, found));
    if (*found) {
        strbuf_clear(&reference->last);
        strbuf_append_str(&reference->last, strbuf_str(&reference->entry));
    }
done:
    return st;
}

static Status keep_missing(Referential *self, Reference *reference, const Batch *row)
{
    uint32_t count = reference->key->columns_count;
    Batch keys = {1, count, scope_new_array(self->worker->batch, Vector, count)};

    for (uint32_t i = 0; i < count; i++)
        keys.columns[i] = row->columns[reference->column_at[i]];
    return row_store_append(self->worker->ctx, &reference->missing, &keys);
}

/* Until a deferred check, the row may be changed or deleted. */
static Status check_mixed(Referential *self, Reference *reference, const Batch *row)
{
    reference->has_mixed = true;
    if (reference->checks_now)
        return OK;
    if (is_put_off(self, reference) && !reference->key->has_period)
        return keep_missing(self, reference, row);
    reference->fails_at_end = true;
    return OK;
}

static Status check_row(Referential *self, Reference *reference, const Batch *row)
{
    Status st = OK;
    uint32_t nulls = 0, count = reference->key->columns_count;
    bool found;

    for (uint32_t i = 0; i < count; i++)
        nulls += vector_is_null(&row->columns[reference->column_at[i]], 0);
    if (nulls && nulls < count && reference->key->match_full)
        return check_mixed(self, reference, row);
    if (nulls)
        return OK;
    if (reference->key->has_period) /* no single entry answers that */
        return keep_missing(self, reference, row);
    TRY(look_up(self, reference, row, &found));
    if (!found)
        TRY(keep_missing(self, reference, row));
done:
    return st;
}

typedef struct AddedRows {
    Referential *referential;
    const Batch *rows;
    const Batch *old;         /* what they were before an update; else NULL */
    const ByteList *row_keys; /* NULL: `rows` are the keys of an event */
} AddedRows;

bool rows_agree(const Vector *a, const Vector *b, uint32_t row)
{
    if (vector_is_null(a, row) || vector_is_null(b, row))
        return vector_is_null(a, row) && vector_is_null(b, row);
    return vector_compare(a, row, b, row) == 0;
}

/* PostgreSQL runs the actions of a row's old key before it checks the row, and they may change it.
 */
static Status note_own_old_key(Referential *self, Reference *reference, const Batch *row,
                               const Batch *old, uint32_t at)
{
    uint32_t count = reference->key->columns_count;
    Vector *values = scope_new_array(self->worker->batch, Vector, count);
    bool is_own;
    Status st = entry_values(self, reference, row, values, &is_own);

    for (uint32_t i = 0; st == OK && is_own && i < count; i++) {
        const Vector *key = &old->columns[reference->own_key_at[reference->index_at[i]]];
        is_own = !vector_is_null(key, at) && !vector_is_null(&values[i], 0) &&
                 vector_compare(key, at, &values[i], 0) == 0;
    }
    reference->follows_actions |= is_own;
    return st;
}

/* False if an update has kept the row's key. */
static bool take_added(const AddedRows *added, const Reference *reference, uint32_t at, Batch *out)
{
    bool is_kept = added->old != NULL;

    for (uint32_t i = 0; is_kept && i < reference->key->columns_count; i++) {
        uint32_t column = reference->column_at[i];
        is_kept = rows_agree(&added->old->columns[column], &added->rows->columns[column], at);
    }
    *out = *added->rows;
    if (!is_kept && out->rows_count > 1)
        batch_range(out, added->referential->worker->batch, added->rows, at, 1);
    return !is_kept;
}

/* What reference_parent does for an unsharded row, for all rows at once. */
static Status lock_sharded_parents(const AddedRows *added, Reference *reference)
{
    Status st = OK;
    Referential *self = added->referential;
    Worker *worker = self->worker;
    uint32_t count = reference->key->columns_count;
    ParentEntries entries = {0};
    Batch row;

    if (!reference->is_sharded || reference->key->has_period || is_put_off(self, reference) ||
        (reference->index->clustered && !reference->is_partitioned))
        return OK;
    Vector *values = scope_new_array(worker->batch, Vector, count);
    for (uint32_t at = 0; at < added->rows->rows_count; at++) {
        bool is_sought = take_added(added, reference, at, &row);

        for (uint32_t i = 0; is_sought && i < count; i++)
            is_sought = !vector_is_null(&row.columns[reference->column_at[i]], 0);
        if (is_sought)
            TRY(entry_values(self, reference, &row, values, &is_sought));
        if (!is_sought)
            continue;
        TRY(reference->is_entered ? aim(worker, reference, values)
                                  : enter_table(worker, reference, values));
        parent_entries_add(worker, &entries, reference->likely.table, reference->likely.index,
                           strbuf_str(&reference->entry));
    }
    TRY(parent_entries_lock_rows(worker, &entries));
done:
    return st;
}

static Status check_added(const AddedRows *added, Reference *reference, uint32_t at)
{
    Status st = OK;
    Referential *self = added->referential;
    const ExecEnv *env = self->worker->query->env;
    const ForeignKey *key = reference->key;
    uint64_t missing_count = reference->missing.rows_count;
    Batch row;

    if (!take_added(added, reference, at, &row))
        return OK;
    TRY(check_row(self, reference, &row));
    if (reference->missing.rows_count == missing_count)
        goto done;
    if (added->old && reference->own_key_at && !reference->follows_actions)
        TRY(note_own_old_key(self, reference, &row, added->old, at));
    if (deferred_keys_notes_rows(key) && env->deferred && added->row_keys)
        TRY(deferred_keys_note_row(self->worker->ctx, env, self->table->relation_id, key->oid,
                                   byte_list_at(added->row_keys, at)));
done:
    return st;
}

/* One key after the other, so that the checks of a sharded parent form a batch. A batch may be
   repeated, so nothing is remembered from before it. */
static Status check_by_key(void *arg)
{
    Status st = OK;
    const AddedRows *added = arg;
    Referential *self = added->referential;

    for (uint32_t k = 0; k < self->references.count; k++) {
        strbuf_clear(&self->references.data[k].last);
        TRY(lock_sharded_parents(added, &self->references.data[k]));
        for (uint32_t i = 0; i < added->rows->rows_count; i++)
            TRY(check_added(added, &self->references.data[k], i));
    }
done:
    return st;
}

static Status check_rows(AddedRows *added)
{
    Status st = OK;
    Referential *self = added->referential;
    Txn *txn = self->worker->query->env->txn;

    for (uint32_t k = 0; k < self->references.count; k++) {
        if (self->references.data[k].is_sharded)
            return added->rows->rows_count > 1 && txn_wants_batch(txn, RELATION_SHARDED_BIT)
                       ? txn_run_batched(self->worker->ctx, txn, check_by_key, added)
                       : check_by_key(added);
    }
    for (uint32_t i = 0; self->references.count && i < added->rows->rows_count; i++) {
        for (uint32_t k = 0; k < self->references.count; k++)
            TRY(check_added(added, &self->references.data[k], i));
    }
done:
    return st;
}

Status referential_added(Referential *self, const Batch *rows, const ByteList *row_keys)
{
    return check_rows(&(AddedRows){self, rows, NULL, row_keys});
}

Status referential_changed(Referential *self, const Batch *old, const Batch *now,
                           const ByteList *row_keys)
{
    Status st = check_rows(&(AddedRows){self, now, old, row_keys});

    return st == OK ? referential_removed(self, old, now) : st;
}

Status referential_find_missing(Ctx *ctx, Scope *scope, const ExecEnv *env,
                                const ReferentialEvent *event, ReferentialEvent *out)
{
    Status st = OK;
    Referential *self = scope_new(scope, Referential);

    self->worker = query_new(ctx, scope, env, NULL, NULL)->caller;
    self->table = event->table;
    scope_defer(scope, free_buffers, self);
    TRY(add_reference(self, event->key, NULL));
    Reference *reference = &self->references.data[0];
    reference->checks_now = true;
    for (uint32_t i = 0; i < event->key->columns_count; i++)
        reference->column_at[i] = i;
    row_store_init(&reference->missing, scope, event->keys->types, event->key->columns_count);
    for (uint32_t i = 0; i < event->keys->batches.count; i++) {
        TRY(ctx_check_cancel(ctx));
        TRY(referential_added(self, &event->keys->batches.data[i], NULL));
        scope_reset(self->worker->batch);
    }
    *out = *event;
    out->keys = &reference->missing;
    out->has_mixed = reference->has_mixed;
done:
    return st;
}

// --- rows that are referenced -------------------------------------------------------------------

/* A value that is equal but looks different, such as a citext in another case, has changed. */
static bool is_unchanged(const Vector *old, const Vector *now, uint32_t row)
{
    Datum a = datum_from_vector(old, row), b = datum_from_vector(now, row);

    return datum_is_identical(&a, &b);
}

/* The rows whose key went: it is not NULL, and not the same now. */
static uint32_t gone_rows(const Referrer *referrer, const Batch *old, const Batch *now,
                          uint32_t *rows)
{
    uint32_t count = 0;

    for (uint32_t row = 0; row < old->rows_count; row++) {
        bool null = false, same = now != NULL;
        for (uint32_t i = 0; i < referrer->key->columns_count; i++) {
            uint32_t at = referrer->column_at[i];
            null = null || vector_is_null(&old->columns[at], row);
            same = same && !null && !vector_is_null(&now->columns[at], row) &&
                   is_unchanged(&old->columns[at], &now->columns[at], row);
        }
        if (!null && !same)
            rows[count++] = row;
    }
    return count;
}

void referential_leave_to(Referential *self, const Referential *root)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < self->referrers.count; i++) {
        bool shared = false;
        for (uint32_t k = 0; k < root->referrers.count; k++)
            shared |= root->referrers.data[k].key->oid == self->referrers.data[i].key->oid;
        if (!shared)
            self->referrers.data[kept++] = self->referrers.data[i];
    }
    self->referrers.count = kept;
}

Status referential_removed(Referential *self, const Batch *old, const Batch *now)
{
    Status st = OK;
    Scope *scope = self->worker->batch;
    uint32_t *rows = scope_new_array(scope, uint32_t, old->rows_count);
    Batch keys, kept;

    for (uint32_t i = 0; i < self->referrers.count; i++) {
        Referrer *referrer = &self->referrers.data[i];
        uint32_t columns = referrer->key->columns_count;
        uint32_t count = gone_rows(referrer, old, now, rows);
        if (count == 0)
            continue;
        keys = (Batch){old->rows_count, 2 * columns, scope_new_array(scope, Vector, 2 * columns)};
        for (uint32_t k = 0; k < columns; k++) {
            keys.columns[k] = old->columns[referrer->column_at[k]];
            keys.columns[columns + k] = (now ? now : old)->columns[referrer->column_at[k]];
        }
        batch_slice(&kept, scope, &keys, rows, count);
        referrer->deleted = now == NULL;
        TRY(row_store_append(self->worker->ctx, &referrer->gone, &kept));
    }
done:
    return st;
}

// --- the statement's end ------------------------------------------------------------------------

static Status enqueue(Referential *self, ReferentialQueue *queue, const ReferentialEvent *event)
{
    Status st = OK;
    const ExecEnv *env = self->worker->query->env;
    bool taken = false;

    if (event->keys->rows_count == 0)
        return OK;
    /* A deferred check could no longer take its transaction to the leader. */
    if (txn_is_delegated(env->txn) &&
        !(table_is_distributed(env->catalog, event->table->object.oid) &&
          table_is_distributed(env->catalog, event->key->references)))
        return txn_move(self->worker->ctx, env->txn, 0);
    if (env->deferred)
        TRY(deferred_keys_take(self->worker->ctx, env->deferred, env->txn, event, &taken));
    if (taken)
        goto done;
    /* The writer's memory goes before the queue is worked off if this is itself a consequence. */
    ReferentialEvent kept = *event;
    kept.keys = scope_new(queue->scope, RowStore);
    SqlType *types = scope_new_array(queue->scope, SqlType, event->keys->columns_count);
    memcpy(types, event->keys->types, event->keys->columns_count * sizeof *types);
    row_store_init(kept.keys, queue->scope, types, event->keys->columns_count);
    for (uint32_t i = 0; i < event->keys->batches.count; i++)
        TRY(row_store_append(self->worker->ctx, kept.keys, &event->keys->batches.data[i]));
    array_push(queue->scope, &queue->events, kept);
done:
    return st;
}

static Status enqueue_checks(Referential *self, ReferentialQueue *queue, bool after_actions)
{
    Status st = OK;

    for (uint32_t i = 0; i < self->references.count; i++) {
        Reference *reference = &self->references.data[i];
        if (reference->fails_at_end)
            return referential_mixed_nulls(self->worker->ctx, self->worker->query->env->catalog,
                                           self->table, reference->key);
        if (reference->follows_actions != after_actions)
            continue;
        TRY(enqueue(self, queue,
                    &(ReferentialEvent){.table = self->table,
                                        .key = reference->key,
                                        .added = true,
                                        .keys = &reference->missing}));
    }
done:
    return st;
}

static Status enqueue_all(Referential *self, ReferentialQueue *queue)
{
    Status st = OK;

    TRY(enqueue_checks(self, queue, false));
    for (uint32_t i = 0; i < self->referrers.count; i++) {
        Referrer *referrer = &self->referrers.data[i];
        TRY(enqueue(self, queue,
                    &(ReferentialEvent){.table = referrer->table,
                                        .key = referrer->key,
                                        .deleted = referrer->deleted,
                                        .keys = &referrer->gone}));
    }
    TRY(enqueue_checks(self, queue, true));
done:
    return st;
}

/* A writer may go on with another statement: nothing is known of its rows and locks then. */
static void start_over(Referential *self)
{
    for (uint32_t i = 0; i < self->references.count; i++) {
        row_store_clear(&self->references.data[i].missing);
        strbuf_clear(&self->references.data[i].last);
        self->references.data[i].is_entered = self->references.data[i].follows_actions = false;
        self->references.data[i].fails_at_end = false;
    }
    for (uint32_t i = 0; i < self->referrers.count; i++)
        row_store_clear(&self->referrers.data[i].gone);
}

ReferentialQueue *referential_queue_new(Scope *scope)
{
    ReferentialQueue *queue = scope_new(scope, ReferentialQueue);

    queue->scope = scope;
    return queue;
}

Status referential_queue_run(Ctx *ctx, const ExecEnv *env, ReferentialQueue *queue)
{
    Status st = OK;
    ExecEnv own = *env;

    own.referential = queue;
    own.counters = NULL;
    own.written = NULL;
    own.own_mark = 0; /* actions see what the statement has written */
    own.has_parts = false;
    for (uint32_t i = 0, round_end = 0; i < queue->events.count; i++) {
        ReferentialEvent event = queue->events.data[i]; /* the list may grow meanwhile */

        if (i == round_end) { /* the actions of one round cause the events of the next */
            round_end = queue->events.count;
            TRY(trigger_queue_run_early(env->triggers));
        }
        TRY(referential_run(ctx, queue->scope, &own, &event));
    }
done:
    return st;
}

Status referential_finish(Referential *self)
{
    Status st = OK;
    const Worker *worker = self->worker;
    const ExecEnv *env = worker->query->env;
    ReferentialQueue queue = {.scope = worker->scope};

    TRY(enqueue_all(self, env->referential ? env->referential : &queue));
    TRY(referential_queue_run(worker->ctx, env, &queue));
    start_over(self);
done:
    return st;
}
