// SPDX-License-Identifier: Apache-2.0
//
// A row's shard must follow from its key. If the primary key and order_by have the shard key's
// columns it does; otherwise the table gets hidden row ids that end in the slot, and its primary
// key becomes a separate index. See sharding.h.
#include "commands/table/sharding.h"

#include "catalog/acl.h"
#include "catalog/codec.h"
#include "catalog/iceberg/option.h"
#include "catalog/partition/partition.h"
#include "catalog/table_layout.h"
#include "catalog/table_shards.h"
#include "catalog/types/collation.h"
#include "catalog/types/index_method.h"
#include "commands/table/alter_int.h"
#include "commands/table/index_order.h"
#include "sql/ident.h"
#include "sql/parse/parse.h"
#include "storage/format.h"
#include "txn/remote.h"

/* A larger table is sharded in the background (shard/balance/convert.c). */
#define REWRITTEN_ROWS_MAX 100000u
#define SERIAL_CACHE       1000

static_assert(SHARD_KEY_COLUMNS_MAX >= 2 * KEY_COLUMNS_MAX, "an index's and its table's");

const Index *table_primary_key(const Table *table)
{
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (table->indexes[i]->primary)
            return table->indexes[i];
    }
    return NULL;
}

RelationId sharding_index_relation(Ddl *d, const Table *table)
{
    return ddl_new_relation(d) | (table->relation_id & RELATION_SHARDED_BIT);
}

// --- options ------------------------------------------------------------------------------------

static Status key_ids(Ddl *d, const TableDraft *draft, Str option, Str names, Str *out)
{
    Status st = OK;
    uint32_t count = 0, positions[TABLE_SHARD_COLUMNS_MAX];
    const char *ids = "";
    Str rest = names, name;
    bool repeats = false;

    for (; count < TABLE_SHARD_COLUMNS_MAX && ident_next(d->scope, &rest, &name); count++) {
        uint32_t at = positions[count] =
            ddl_column_at(draft->columns.data, draft->columns.count, name);
        if (at == UINT32_MAX)
            FAIL(d->ctx, E_UNDEFINED_COLUMN, "column \"%.*s\" named in %.*s does not exist",
                 STR_ARGS(name), STR_ARGS(option));
        TRY(ddl_check_key_type(d, draft->columns.data[at].type));
        for (uint32_t i = 0; i < count; i++)
            repeats |= positions[i] == at;
        ids = scope_printf(d->scope, "%s%s%u", ids, count ? " " : "", draft->columns.data[at].id);
    }
    if (count == 0 || repeats || str_trim(rest).len) {
        st = error_raise(d->ctx, E_INVALID_PARAMETER_VALUE,
                         "invalid value for parameter \"%.*s\": \"%.*s\"", STR_ARGS(option),
                         STR_ARGS(names));
        error_hint(d->ctx, "It is a list of 1 to %u different columns.", TABLE_SHARD_COLUMNS_MAX);
    }
    *out = str_from(ids);
done:
    return st;
}

Status sharding_stored_value(Ddl *d, const TableDraft *draft, const AstOption *option, Str *value)
{
    Status st = OK;
    bool is_on = false;

    if (str_is(option->name, "shard_key") || str_is(option->name, "order_by"))
        return key_ids(d, draft, option->name, *value, value);
    if (str_is(option->name, "reference")) {
        st = ast_option_bool(d->ctx, option, &is_on);
        *value = is_on ? STR("true") : STR("false");
    } else if (str_is(option->name, "regions")) {
        char *list = str_to_c(d->scope, *value);
        size_t length = 0;
        for (size_t i = 0; i < value->len; i++) {
            if (list[i] != ',' && list[i] != ' ')
                list[length++] = list[i];
            else if (length && list[length - 1] != ' ')
                list[length++] = ' ';
        }
        *value = str_trim(str_make(list, length));
    }
    return st;
}

static Status find_table(Ddl *d, Str text, const Table **out)
{
    Status st = OK;
    const Object *object = NULL;
    AstNode *node;

    TRY(sql_parse_expr(d->ctx, d->scope, text, &node));
    const AstColumnRef *ref = (const AstColumnRef *)node;
    if (!ast_is(node, AST_COLUMN_REF) || ref->path.count - 1 > 1)
        FAIL(d->ctx, E_INVALID_NAME, "invalid table name \"%.*s\" in colocate_with",
             STR_ARGS(text));
    AstName name = {.name = ref->path.items[ref->path.count - 1]};
    if (ref->path.count == 2)
        name.schema = ref->path.items[0];
    TRY(acl_check_schema_name(d->ctx, d->catalog, d->bind->role, name.schema));
    object = ddl_find(d, &name);
    if (!object)
        FAIL(d->ctx, E_UNDEFINED_TABLE, "relation \"%.*s\" does not exist", STR_ARGS(text));
    if (object->kind != OBJECT_TABLE)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a table", STR_ARGS(object->name));
    *out = (const Table *)object;
done:
    return st;
}

/* The draft as a table with this shard key, as far as table_shard_columns looks. */
static Table outline_of(Ddl *d, const TableDraft *draft, Str shard_key)
{
    Table table = {.columns = draft->columns.data,
                   .columns_count = draft->columns.count,
                   .key_columns_count = draft->key_count,
                   .options =
                       str_from(scope_printf(d->scope, "shard_key=%.*s", STR_ARGS(shard_key)))};
    uint32_t *key_at = scope_new_array(d->scope, uint32_t, draft->key_count + 1);

    for (uint32_t i = 0; i < draft->key_count; i++)
        key_at[i] = ddl_column_by_id(&table, draft->key_ids[i]);
    table.key_column_at = key_at;
    return table;
}

Status sharding_colocate(Ddl *d, const TableDraft *draft, Str name, StrBuf *options)
{
    Status st = OK;
    TableLayout given = table_layout(strbuf_str(options));
    Str key = given.shard_key.len ? given.shard_key : table_layout(draft->table.options).shard_key;
    Table own = outline_of(d, draft, key.len ? key : STR(""));
    const Table *other = NULL;

    TRY(find_table(d, name, &other));
    TableLayout layout = table_layout(other->options);
    uint32_t replicas = layout.replicas ? layout.replicas : TABLE_REPLICAS_DEFAULT;
    ShardColumns ours = table_shard_columns(&own), theirs = table_shard_columns(other);
    const char *problem = ours.count && ours.count == theirs.count
                              ? NULL
                              : "their shard keys differ in length, or are missing";
    for (uint32_t i = 0; !problem && i < ours.count; i++) {
        if (!shard_key_types_match(own.columns[ours.at[i]].type, other->columns[theirs.at[i]].type))
            problem = "their shard keys differ in type";
    }
    if ((given.shards && given.shards != layout.shards) ||
        (given.replicas && given.replicas != replicas))
        problem = "their numbers of shards or replicas differ";
    if (given.regions.len && !str_equal(given.regions, layout.regions))
        problem = "their regions differ";
    if (!layout.is_sharded && !relation_is_sharded(other->relation_id))
        problem = "that table is not sharded";
    if (problem)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "cannot colocate \"%.*s\" with \"%.*s\": %s",
             STR_ARGS(draft->table.object.name), STR_ARGS(other->object.name), problem);
    if (layout.shards && !given.shards)
        strbuf_printf(options, "%sshards=%u", options->len ? "," : "", layout.shards);
    if (!given.replicas)
        strbuf_printf(options, "%sreplicas=%u", options->len ? "," : "", replicas);
    if (layout.regions.len && !given.regions.len)
        strbuf_printf(options, ",regions=%.*s", STR_ARGS(layout.regions));
done:
    return st;
}

/* Columns of the parent, by the ids that the partition has for them. */
static Str inherited_ids(Ddl *d, const Table *parent, const TableDraft *draft, Str parent_ids)
{
    const char *ids = "";

    for (uint32_t id; table_layout_next_id(&parent_ids, &id);) {
        uint32_t at = ddl_column_at(draft->columns.data, draft->columns.count,
                                    parent->columns[ddl_column_by_id(parent, id)].name);

        ASSERT(at != UINT32_MAX);
        ids = scope_printf(d->scope, "%s%s%u", ids, *ids ? " " : "", draft->columns.data[at].id);
    }
    return str_from(ids);
}

static void add_option(Ddl *d, Str *options, const char *name, Str value)
{
    *options = str_from(scope_printf(d->scope, "%.*s%s%s=%.*s", STR_ARGS(*options),
                                     options->len ? "," : "", name, STR_ARGS(value)));
}

static void add_number(Ddl *d, Str *options, const char *name, uint32_t value)
{
    add_option(d, options, name, str_from(scope_printf(d->scope, "%u", value)));
}

Status sharding_partition_options(Ddl *d, const AstCreateTable *ast, TableDraft *draft)
{
    Status st = OK;
    const Object *object = ddl_find(d, &((const AstTableRef *)ast->inherits.items[0])->name);
    const Table *parent = object && object->kind == OBJECT_TABLE ? (const Table *)object : NULL;
    TableLayout inherited = table_layout(parent ? parent->options : STR(""));
    Str key = inherited_ids(d, parent, draft, inherited.shard_key);
    Str order = inherited_ids(d, parent, draft, inherited.order_by);
    Str *options = &draft->table.options;

    if (key.len) /* colocate_with compares it with the other table's */
        add_option(d, options, "shard_key", key);
    TRY(ddl_options_text(d, &ast->options, draft, options));
    TableLayout own = table_layout(*options);
    if (order.len && !own.order_by.len)
        add_option(d, options, "order_by", order);
    if (own.is_reference)
        return OK;
    if (inherited.is_reference && !own.is_sharded && !ast_option_find(&ast->options, "reference"))
        add_option(d, options, "reference", STR("true"));
    if (key.len && !own.shard_key.len)
        add_option(d, options, "shard_key", key);
    if (ast_option_find(&ast->options, "colocate_with"))
        return OK;
    if (inherited.shards && !own.shards)
        add_number(d, options, "shards", inherited.shards);
    if (inherited.replicas && !own.replicas)
        add_number(d, options, "replicas", inherited.replicas);
    if (inherited.regions.len && !own.regions.len)
        add_option(d, options, "regions", inherited.regions);
done:
    return st;
}

static bool is_partitioned(Ddl *d, const TableDraft *draft)
{
    return draft->is_partitioned ||
           catalog_partition_key(d->catalog, d->scope, draft->table.object.oid) != NULL;
}

/* A new table is not linked to its parents yet. */
static bool will_be_published(Ddl *d, const Table *table)
{
    uint32_t group = iceberg_target(d->catalog).group;
    bool is_published = iceberg_is_published(table, group);

    if (!ast_is(d->statement, AST_CREATE_TABLE))
        return is_published;
    AstList parents = ((const AstCreateTable *)d->statement)->inherits;
    for (uint32_t i = 0; i < parents.count; i++) {
        const Object *parent = ddl_find(d, &((const AstTableRef *)parents.items[i])->name);

        if (parent && parent->kind == OBJECT_TABLE)
            is_published |= iceberg_reads_rows(d->catalog, (const Table *)parent, group);
    }
    return is_published;
}

void sharding_choose(Ddl *d, TableDraft *draft)
{
    Table *table = &draft->table;
    const Index *primary = table_primary_key(table);
    TableLayout layout = table_layout(table->options);
    bool is_new = !catalog_by_oid(d->catalog, table->object.oid);
    DatabasePlacement placement = table_placement(d->catalog, table);
    bool wants_shards = placement == PLACEMENT_NONE
                            ? d->env->shards_new_tables && !layout.is_incremental
                            : placement == PLACEMENT_AUTO;
    bool shards = (layout.is_sharded && !is_partitioned(d, draft)) ||
                  relation_is_sharded(table->relation_id) ||
                  (is_new && wants_shards && !will_be_published(d, table));
    uint32_t id;

    shards = shards && !layout.is_reference && txn_can_shard(d->txn) &&
             !catalog_is_temp(d->catalog, &table->object);
    table->relation_id =
        (table->relation_id & ~RELATION_SHARDED_BIT) | (shards ? RELATION_SHARDED_BIT : 0);
    table->relation.id = table->relation_id;
    bool may_cluster = primary && primary->unique && relation_is_sharded(primary->relation_id) &&
                       !index_is_nondeterministic(primary);

    for (; may_cluster && draft->key_count < primary->columns_count; draft->key_count++)
        draft->key_ids[draft->key_count] = primary->columns[draft->key_count].column;
    while (shards && table_layout_next_id(&layout.shard_key, &id)) {
        bool is_in_key = table_layout_has_id(layout.order_by, id);
        for (uint32_t i = 0; i < draft->key_count; i++)
            is_in_key |= draft->key_ids[i] == id;
        draft->key_count = is_in_key ? draft->key_count : 0;
    }
}

Status sharding_cache_serials(Ddl *d, const Table *table)
{
    Status st = OK;

    if (!txn_can_shard(d->txn) || !table_layout(table->options).is_sharded ||
        table_placement(d->catalog, table) == PLACEMENT_AUTO)
        return OK;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];

        if (!column->sequence || column->generated != GENERATED_NONE ||
            column->type.oid == OID_INT2)
            continue;
        Sequence sequence = *(const Sequence *)catalog_by_oid(d->catalog, column->sequence);
        if (sequence.owned_by_table != table->object.oid)
            continue;
        sequence.cache = SERIAL_CACHE;
        TRY(catalog_put(d->ctx, d->catalog, &sequence.object));
    }
done:
    return st;
}

/* Takes a column out of the option `name`, whose value is `key`. False if it is not there. */
static bool drop_listed(Ddl *d, TableDraft *draft, const char *name, Str key, uint32_t column_id)
{
    Str options = draft->table.options;
    const char *kept = "";
    bool is_in_key = false;
    uint32_t id;

    for (Str ids = key; table_layout_next_id(&ids, &id);) {
        is_in_key |= id == column_id;
        if (id != column_id)
            kept = scope_printf(d->scope, "%s%s%u", kept, *kept ? " " : "", id);
    }
    if (!is_in_key)
        return false;
    draft->table.options = STR("");
    for (Str rest = options; rest.len;) {
        const char *comma = memchr(rest.ptr, ',', rest.len);
        Str item = str_make(rest.ptr, comma ? (size_t)(comma - rest.ptr) : rest.len);
        size_t taken = item.len + (comma != NULL);

        rest = str_make(rest.ptr + taken, rest.len - taken);
        if (key.ptr < item.ptr || key.ptr >= item.ptr + item.len)
            draft->table.options =
                str_from(scope_printf(d->scope, "%.*s%s%.*s", STR_ARGS(draft->table.options),
                                      draft->table.options.len ? "," : "", STR_ARGS(item)));
    }
    if (*kept)
        add_option(d, &draft->table.options, name, str_from(kept));
    return true;
}

bool sharding_drop_column(Ddl *d, TableDraft *draft, uint32_t column_id)
{
    Str *options = &draft->table.options;
    bool reorders = drop_listed(d, draft, "order_by", table_layout(*options).order_by, column_id) &&
                    draft->key_count > 0;

    if (!drop_listed(d, draft, "shard_key", table_layout(*options).shard_key, column_id))
        return reorders;
    if (!table_layout(*options).is_sharded) /* it must not become unsharded */
        add_number(d, options, "replicas", TABLE_REPLICAS_DEFAULT);
    return reorders || relation_is_sharded(draft->table.relation_id);
}

bool sharding_needs_rewrite(Ddl *d, const Table *from, TableDraft *draft)
{
    TableLayout before = table_layout(from->options), after = table_layout(draft->table.options);
    ShardColumns old_key = table_shard_columns(from), new_key = table_shard_columns(&draft->table);
    bool was_sharded = relation_is_sharded(from->relation_id);
    DatabasePlacement placement = table_placement(d->catalog, &draft->table);
    bool stays_sharded = placement == PLACEMENT_NONE ? !before.is_sharded && !after.is_reference
                                                     : placement == PLACEMENT_AUTO;
    bool is_sharded = after.is_sharded || (was_sharded && stays_sharded);
    uint64_t rows, bytes;

    if (!was_sharded && is_partitioned(d, draft))
        return false;
    storage_relation_size(d->env->storage, from->relation_id, &rows, &bytes);
    if (!was_sharded && rows > REWRITTEN_ROWS_MAX && table_keys_suit_shards(&draft->table))
        return false;

    if (!txn_can_shard(d->txn) ||
        (is_sharded == was_sharded &&
         (!is_sharded || memcmp(&old_key, &new_key, sizeof old_key) == 0)))
        return false;
    draft->table.relation_id = is_sharded ? RELATION_SHARDED_BIT : 0;
    ddl_draft_new_relation(d, draft);
    return true;
}

// --- shards -------------------------------------------------------------------------------------

static Status place(Ddl *d, const Table *table, const Index *index)
{
    if (d->defers_copy || alter_is_pending(d, table->object.oid))
        return OK; /* its relations are not final yet */
    return table_place_shards(d->ctx, d->txn, table, index,
                              index ? index->relation_id : table->relation_id);
}

/* A node of release 0.2.0 would not pass the options on to new partitions. `object` is a table, or
   one's partition key. */
static Status check_partitioned(Ddl *d, const Object *object)
{
    bool is_key = object->kind == OBJECT_PARTITION_KEY;
    const Object *table =
        is_key ? catalog_by_oid(d->catalog, ((const ClassObject *)object)->parent) : object;

    if (!table || table->kind != OBJECT_TABLE || storage_has_current_format(d->env->storage) ||
        !table_layout(((const Table *)table)->options).is_sharded ||
        !(is_key || catalog_partition_key(d->catalog, d->scope, table->oid)))
        return OK;
    error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                "a partitioned table cannot have sharding options during an upgrade");
    error_hint(d->ctx, "Finalize the upgrade, or set them on its partitions.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

Status sharding_place(Ddl *d, const Object *object)
{
    Status st = OK;
    const Table *table = (const Table *)object;
    const Index *index = (const Index *)object;

    TRY(check_partitioned(d, object));
    TRY(ddl_check_nondeterministic(d, object));
    if (object->kind == OBJECT_INDEX && relation_is_sharded(index->relation_id) &&
        !index->clustered)
        return place(d, (const Table *)catalog_by_oid(d->catalog, index->table), index);
    if (object->kind != OBJECT_TABLE)
        return OK;
    TableLayout layout = table_layout(table->options);
    if (layout.is_sharded && layout.is_reference)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "a reference table cannot have sharding options");
    if (layout.is_sharded && catalog_is_temp(d->catalog, object))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "temporary tables cannot be sharded");
    if (!relation_is_sharded(table->relation_id))
        return OK;
    TRY(place(d, table, NULL));
    const Table *before = (const Table *)catalog_by_oid(d->catalog, object->oid);
    if (!before || before->relation_id != table->relation_id ||
        str_equal(before->options, table->options))
        return OK;
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (!table->indexes[i]->clustered)
            TRY(place(d, table, table->indexes[i]));
    }
done:
    return st;
}
