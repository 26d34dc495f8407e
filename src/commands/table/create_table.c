// SPDX-License-Identifier: Apache-2.0
//
// CREATE TABLE: columns and LIKE clauses in the order in which they are written, then keys, then
// CHECKs; the primary key becomes the order in which rows are stored. One thread.
#include "base/map.h"
#include "catalog/table_layout.h"
#include "commands/acl/privilege.h"
#include "commands/analyze/statistics_ddl.h"
#include "commands/constraint/not_null_ddl.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/property/properties.h"
#include "commands/stored/stored.h"
#include "commands/table/column_tuning.h"
#include "commands/table/declared_order.h"
#include "commands/table/foreign_key.h"
#include "commands/table/index_order.h"
#include "commands/table/new_table.h"
#include "commands/table/replace_table.h"
#include "commands/table/sharding.h"
#include "commands/table/temporary.h"
#include "commands/type_ddl.h"
#include "commands/types/typed_table.h"
#include "func/index/opclass.h"
#include "sql/parse/parse.h"

typedef struct KeyItem {
    const AstConstraint *ast;
    Str column; /* of a column's own constraint */
} KeyItem;

/* An index of a LIKE clause's table. */
typedef struct LikeIndex {
    const Table *from;
    const Index *index;
    bool comments;
} LikeIndex;

/* The table of a LIKE clause that includes statistics. */
typedef struct LikeStatistics {
    Oid from;
    bool comments;
} LikeStatistics;

/* A generated column: its expression is read when all columns are known. */
typedef struct ComputedItem {
    uint32_t at;
    const AstConstraint *constraint;
} ComputedItem;

typedef struct CreateTable {
    Ddl *d;
    TableDraft draft;
    Heritage heritage;
    ARRAY(KeyItem) keys;
    ARRAY(KeyItem) references;
    ARRAY(Str) own_not_nulls; /* the columns that this statement declares so */
    ARRAY(KeyItem) not_nulls; /* those of the table, and those with a name */
    ARRAY(const AstConstraint *) checks;
    ARRAY(ComputedItem) computed;
    ARRAY(LikeIndex) likes;
    ARRAY(LikeStatistics) statistics;
    ARRAY(IndexSpec) specs; /* the primary key first */
} CreateTable;

static Status check_supported(Ddl *d, const AstCreateTable *ast)
{
    Status st = OK;
    bool is_other = ast->access_method.ptr != NULL && !str_is(ast->access_method, "heap");

    for (uint32_t i = 0; is_other && i < METHODS_COUNT; i++) {
        if (!index_methods[i].extension && str_is(ast->access_method, index_methods[i].name))
            FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "access method \"%s\" is not of type TABLE",
                 index_methods[i].name);
    }
    if (is_other)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "access method \"%.*s\" does not exist",
             STR_ARGS(ast->access_method));
    if (ast->tablespace.ptr != NULL && !str_is(ast->tablespace, "pg_default"))
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "tablespace \"%.*s\" does not exist",
             STR_ARGS(ast->tablespace));
done:
    return st;
}

// --- columns ------------------------------------------------------------------------------------

/* Options for a column that a partition has from its parent, or a typed table from its type. */
static Status amend_column(CreateTable *t, const AstColumnDef *ast, const ColumnParts *parts)
{
    uint32_t at = ddl_column_at(t->draft.columns.data, t->draft.columns.count, ast->name);

    if (at == UINT32_MAX)
        return error_raise(t->d->ctx, E_UNDEFINED_COLUMN, "column \"%s\" does not exist",
                           ast->name.ptr);
    Column *column = &t->draft.columns.data[at];
    if (parts->identity || parts->computed || (parts->default_ && column->generated))
        return ddl_unsupported(t->d, -1, "generating a column of a partition or typed table is",
                               NULL);
    column->not_null |= parts->not_null;
    return parts->default_
               ? ddl_store_default(t->d, column, parts->default_->expr, &column->default_sql)
               : OK;
}

/* The place of a new column: a new one, or that of the inherited column of this name. */
static Status place_column(CreateTable *t, Column *column, int32_t location, uint32_t *out)
{
    TableDraft *draft = &t->draft;

    *out = ddl_column_at(draft->columns.data, draft->columns.count, column->name);
    if (*out != UINT32_MAX && draft->columns.data[*out].only_inherited) {
        column->id = draft->columns.data[*out].id;
        return OK;
    }
    *out = draft->columns.count;
    column->id = draft->table.next_column_id;
    return ddl_draft_add_column(t->d, draft, column, location);
}

static Status set_column(CreateTable *t, uint32_t at, const Column *column, bool has_default)
{
    Column *place = &t->draft.columns.data[at];

    if (place->only_inherited)
        return ddl_merge_own_column(t->d, &t->heritage, place, column, has_default);
    *place = *column;
    return OK;
}

static Status add_column(CreateTable *t, const AstColumnDef *ast)
{
    Status st = OK;
    Ddl *d = t->d;
    TableDraft *draft = &t->draft;
    Column column = {.name = ast->name};
    ColumnParts parts = {0};
    uint32_t at = 0;

    if (ast->type)
        TRY(ddl_column_type(d, ast, &column, &parts.serial));
    TRY(ddl_column_parts(d, draft->table.object.name, ast, &parts));
    if (ast->type) {
        TRY(place_column(t, &column, ast->node.location, &at));
        column_note_dimensions(d, column.id, ast->type, &draft->table.object);
        TRY(ddl_column_finish(d, &draft->table.object, &parts, &column));
        if (parts.computed)
            column.generated = GENERATED_STORED;
        TRY(set_column(t, at, &column, parts.default_ != NULL));
    } else {
        TRY(amend_column(t, ast, &parts));
    }
    if (parts.computed)
        array_push(d->scope, &t->computed, (ComputedItem){at, parts.computed});
    if (parts.not_null)
        array_push(d->scope, &t->own_not_nulls, ast->name);
    if (parts.named_not_null)
        array_push(d->scope, &t->not_nulls, (KeyItem){parts.named_not_null, ast->name});
    for (uint32_t i = 0; i < parts.keys.count; i++)
        array_push(d->scope, &t->keys, (KeyItem){parts.keys.data[i], ast->name});
    for (uint32_t i = 0; i < parts.references.count; i++)
        array_push(d->scope, &t->references, (KeyItem){parts.references.data[i], ast->name});
    for (uint32_t i = 0; i < parts.checks.count; i++)
        array_push(d->scope, &t->checks, parts.checks.data[i]);
done:
    return st;
}

static Status like_column(CreateTable *t, const Column *from, uint32_t options)
{
    Status st = OK;
    Ddl *d = t->d;
    Column column = {.name = from->name,
                     .type = from->type,
                     .not_null = from->not_null,
                     .domain = from->domain,
                     .collation = from->collation};
    uint32_t at;

    if (options & AST_LIKE_COMMENTS)
        column.comment = from->comment;
    if (from->generated == GENERATED_STORED) {
        column.generated = options & AST_LIKE_GENERATED ? GENERATED_STORED : GENERATED_NONE;
        column.default_sql = options & AST_LIKE_GENERATED ? from->default_sql : (Str){0};
        column.is_virtual = from->is_virtual && column.generated;
    } else if (options & AST_LIKE_DEFAULTS) {
        column.default_sql = from->default_sql;
    }
    column.missing = datum_null(column.type);
    TRY(place_column(t, &column, -1, &at));
    if (column_is_identity(from) && (options & AST_LIKE_IDENTITY)) {
        Column *copy = &column;
        copy->generated = from->generated;
        TRY(ddl_owned_sequence(d, &t->draft.table.object, copy, NULL, &copy->sequence));
        const Sequence *old = (const Sequence *)catalog_by_oid(d->catalog, from->sequence);
        Sequence made = *(const Sequence *)catalog_by_oid(d->catalog, copy->sequence);
        made.start = made.first = old->start;
        made.increment = old->increment;
        made.min = old->min;
        made.max = old->max;
        made.cache = old->cache;
        made.cycle = old->cycle;
        TRY(catalog_put(d->ctx, d->catalog, &made.object));
    }
    TRY(set_column(t, at, &column, false));
done:
    return st;
}

/* The new table has no rows, so the constraint is valid. */
static void like_not_null(CreateTable *t, const Table *table, const Column *from, uint32_t options)
{
    const CheckConstraint *pending = not_null_pending(table, from);
    Column *column =
        &t->draft.columns
             .data[ddl_column_at(t->draft.columns.data, t->draft.columns.count, from->name)];
    Str name = pending ? pending->name : from->not_null_name;

    column->not_null |= pending != NULL;
    for (uint32_t i = 0; i < t->draft.columns.count; i++) {
        if (str_equal(t->draft.columns.data[i].not_null_name, name))
            return;
    }
    column->not_null_name = name;
    if (options & AST_LIKE_COMMENTS)
        column->not_null_comment = from->not_null_comment;
}

static Status like_check(CreateTable *t, const Table *from, CheckConstraint check, uint32_t options)
{
    Ddl *d = t->d;

    if (check.not_null_attnum)
        return OK;
    for (uint32_t i = 0; i < t->draft.checks.count; i++) {
        CheckConstraint *earlier = &t->draft.checks.data[i];

        if (!str_equal(earlier->name, check.name))
            continue;
        if (!earlier->only_inherited ||
            !ddl_same_check(d, from, earlier->expr_sql, from, check.expr_sql))
            return error_raise(d->ctx, E_DUPLICATE_OBJECT,
                               "constraint \"%s\" for relation \"%.*s\" already exists",
                               check.name.ptr, STR_ARGS(t->draft.table.object.name));
        earlier->only_inherited = false;
        if (options & AST_LIKE_COMMENTS)
            earlier->comment = check.comment;
        return OK;
    }
    check.oid = catalog_new_oid(d->catalog);
    check.only_inherited = false;
    if (!(options & AST_LIKE_COMMENTS))
        check.comment = (Str){0};
    array_push(d->scope, &t->draft.checks, check);
    return OK;
}

/* The composite type that the name means, if no relation has it. */
static const UserType *find_composite(Ddl *d, const AstName *name)
{
    const UserType *type = NULL;

    if (ddl_find(d, name) == NULL && ddl_find_type(d, name, false, &type) != OK) {
        error_clear(d->ctx);
        return NULL;
    }
    return type && type_is_composite(type->object.oid) ? type : NULL;
}

static Status add_like(CreateTable *t, const AstTableLike *ast)
{
    Status st = OK;
    Ddl *d = t->d;
    const UserType *composite = find_composite(d, &ast->table->name);
    const Object *object;

    for (uint32_t i = 0; composite && i < composite->columns_count; i++)
        TRY(like_column(t, &composite->columns[i], ast->options & AST_LIKE_COMMENTS));
    if (composite)
        return OK;
    TRY(ddl_open(d, &ast->table->name,
                 (OpenSpec){.lock = TABLE_ACCESS_SHARE, .privileges = ACL_SELECT}, &object));
    if (object->kind == OBJECT_VIEW) {
        const View *view = (const View *)object;
        for (uint32_t i = 0; i < view->columns_count; i++)
            TRY(like_column(t, &view->columns[i],
                            ast->options & (AST_LIKE_COMMENTS | AST_LIKE_DEFAULTS)));
        return OK;
    }
    if (object->kind != OBJECT_TABLE)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "relation \"%.*s\" is invalid in LIKE clause",
             STR_ARGS(object->name));
    const Table *from = (const Table *)object;
    for (uint32_t i = 0; i < from->columns_count; i++) {
        TRY(like_column(t, &from->columns[i], ast->options));
        like_not_null(t, from, &from->columns[i], ast->options);
    }
    for (uint32_t i = 0; (ast->options & AST_LIKE_CONSTRAINTS) && i < from->checks_count; i++)
        TRY(like_check(t, from, from->checks[i], ast->options));
    for (uint32_t i = 0; (ast->options & AST_LIKE_INDEXES) && i < from->indexes_count; i++)
        array_push(d->scope, &t->likes,
                   (LikeIndex){from, from->indexes[i], ast->options & AST_LIKE_COMMENTS});
    if (ast->options & AST_LIKE_STATISTICS)
        array_push(d->scope, &t->statistics,
                   (LikeStatistics){object->oid, ast->options & AST_LIKE_COMMENTS});
done:
    return st;
}

static Status add_attributes(CreateTable *t, const AstTypeName *name)
{
    const UserType *type = NULL;
    Status st = ddl_link_table_type(t->d, name, &t->draft.table.object, &type);

    for (uint32_t i = 0; st == OK && i < type->columns_count; i++)
        st = like_column(t, &type->columns[i], 0);
    return st;
}

/* The options of a typed table's column stand in one place. */
static Status check_options_once(Ddl *d, const AstList *elements)
{
    StrMap *seen = strmap_new(d->scope);

    for (uint32_t i = 0; i < elements->count; i++) {
        AstColumnDef *column = (AstColumnDef *)elements->items[i];

        if (elements->items[i]->kind != AST_COLUMN_DEF)
            continue;
        if (strmap_get(seen, column->name))
            return error_raise(d->ctx, E_DUPLICATE_COLUMN,
                               "column \"%.*s\" specified more than once", STR_ARGS(column->name));
        strmap_put(seen, column->name, column);
    }
    return OK;
}

static Status add_elements(CreateTable *t, const AstList *elements)
{
    Status st = OK;
    Ddl *d = t->d;

    for (uint32_t i = 0; i < elements->count; i++) {
        const AstNode *element = elements->items[i];
        const AstConstraint *constraint = (const AstConstraint *)element;
        if (element->kind == AST_COLUMN_DEF)
            TRY(add_column(t, (const AstColumnDef *)element));
        else if (element->kind == AST_TABLE_LIKE)
            TRY(add_like(t, (const AstTableLike *)element));
        else if (constraint->kind == AST_CONSTR_CHECK)
            array_push(d->scope, &t->checks, constraint);
        else if (constraint->kind == AST_CONSTR_FOREIGN_KEY)
            array_push(d->scope, &t->references, (KeyItem){.ast = constraint});
        else if (constraint->kind == AST_CONSTR_NOT_NULL)
            array_push(d->scope, &t->not_nulls,
                       (KeyItem){constraint, constraint->columns.items[0]});
        else
            array_push(d->scope, &t->keys, (KeyItem){.ast = constraint});
    }
done:
    return st;
}

/* A child or partition keeps the NOT NULL that it declares itself when a parent drops its own. */
static void mark_own_not_nulls(CreateTable *t)
{
    for (uint32_t i = 0; i < t->own_not_nulls.count; i++) {
        uint32_t at =
            ddl_column_at(t->draft.columns.data, t->draft.columns.count, t->own_not_nulls.data[i]);

        not_null_mark_own(t->d->scope, &t->draft.table.object, &t->draft.columns.data[at], true);
    }
}

/* A partition may give its own name to a constraint that it inherits. */
static Status add_not_nulls(CreateTable *t, bool is_partition)
{
    Status st = OK;
    Ddl *d = t->d;
    uint32_t at;

    for (uint32_t i = 0; i < t->not_nulls.count; i++) {
        AstConstraint valid = *t->not_nulls.data[i].ast;

        valid.not_valid = false;
        TRY(ddl_draft_seal(d, &t->draft, false));
        TRY(ddl_table_column(d, &t->draft.table, t->not_nulls.data[i].column, &at));
        if (is_partition && valid.name.ptr)
            ddl_remove_not_null(&t->draft, at);
        TRY(ddl_add_not_null(d, &t->draft, at, &valid));
        array_push(d->scope, &t->own_not_nulls, t->not_nulls.data[i].column);
    }
done:
    return st;
}

/* A table may repeat a check that it inherits; those are the draft's first ones. */
static Status add_check(CreateTable *t, const AstConstraint *ast, uint32_t inherited_count)
{
    Status st = OK;
    Ddl *d = t->d;
    Str sql;

    for (uint32_t i = 0; ast->name.ptr && i < inherited_count; i++) {
        CheckConstraint *inherited = &t->draft.checks.data[i];

        if (!str_equal(inherited->name, ast->name))
            continue;
        TRY(ddl_draft_seal(d, &t->draft, false));
        TRY(ddl_store_check(d, &t->draft.table, ast->expr, &sql, NULL));
        if (!ddl_same_check(d, &t->draft.table, sql, &t->draft.table, inherited->expr_sql))
            break;
        if (ast->no_inherit || (ast->not_enforced && !inherited->not_enforced))
            FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
                 "constraint \"%.*s\" conflicts with inherited constraint", STR_ARGS(ast->name));
        inherited->only_inherited = false;
        inherited->not_enforced = ast->not_enforced;
        ddl_notice(d, "00000", "merging constraint \"%.*s\" with inherited definition",
                   STR_ARGS(ast->name));
        return OK;
    }
    TRY(ddl_add_check(d, &t->draft, ast));
done:
    return st;
}

/* One that names a missing relation may mean the new table, so it stays in `checks`. */
static Status add_checks(CreateTable *t, uint32_t inherited_count)
{
    uint32_t late_count = 0;

    for (uint32_t i = 0; i < t->checks.count; i++) {
        Status st = add_check(t, t->checks.data[i], inherited_count);

        if (st != OK && st != E_UNDEFINED_TABLE)
            return st;
        if (st != OK) {
            error_clear(t->d->ctx);
            t->checks.data[late_count++] = t->checks.data[i];
        }
    }
    t->checks.count = late_count;
    return OK;
}

/* REQUIRES: the table is in the catalog. */
static Status add_late_checks(CreateTable *t)
{
    Status st = OK;
    Ddl *d = t->d;
    TableDraft draft;

    if (t->checks.count == 0)
        return OK;
    ddl_draft_from(d, (const Table *)catalog_by_oid(d->catalog, t->draft.table.object.oid), &draft);
    for (uint32_t i = 0; i < t->checks.count; i++) {
        TRY(ddl_add_check(d, &draft, t->checks.data[i]));
        draft.checks.data[draft.checks.count - 1].not_valid = t->checks.data[i]->not_enforced;
    }
    TRY(ddl_draft_seal(d, &draft, false));
    TRY(catalog_put(d->ctx, d->catalog, &draft.table.object));
done:
    return st;
}

// --- keys ---------------------------------------------------------------------------------------

static bool is_same_key(const IndexSpec *a, const IndexSpec *b)
{
    bool same = a->constraint && b->constraint && a->exclusion == b->exclusion &&
                a->is_temporal == b->is_temporal && a->method == b->method &&
                a->deferrable == b->deferrable && a->initially_deferred == b->initially_deferred &&
                a->nulls_not_distinct == b->nulls_not_distinct &&
                a->columns_count == b->columns_count && a->included_count == b->included_count &&
                str_equal(a->predicate_sql, b->predicate_sql);

    for (uint32_t i = 0; same && i < a->columns_count; i++)
        same = a->columns[i].column == b->columns[i].column &&
               str_equal(a->columns[i].expr_sql, b->columns[i].expr_sql) &&
               str_equal(a->columns[i].excludes, b->columns[i].excludes);
    for (uint32_t i = 0; same && i < a->included_count; i++)
        same = a->included[i] == b->included[i];
    return same;
}

/* A key that repeats an earlier one makes no second index, but may give that one its name. */
static bool merge_key(CreateTable *t, const IndexSpec *spec)
{
    for (uint32_t i = 0; i < t->specs.count; i++) {
        IndexSpec *earlier = &t->specs.data[i];

        if (!is_same_key(earlier, spec))
            continue;
        if (earlier->name.ptr == NULL)
            earlier->name = spec->name;
        return true;
    }
    return false;
}

static Status add_spec(CreateTable *t, const IndexSpec *spec, int32_t location)
{
    Status st = OK;
    Ddl *d = t->d;

    /* Primary keys come first. */
    if (spec->primary && t->specs.count)
        TRY(ddl_at(d, location,
                   error_raise(d->ctx, E_INVALID_TABLE_DEFINITION,
                               "multiple primary keys for table \"%.*s\" are not allowed",
                               STR_ARGS(t->draft.table.object.name))));
    bool clusters = spec->primary && ddl_key_can_cluster(d, &t->draft, spec);

    for (uint32_t i = 0; clusters && i < spec->columns_count; i++)
        t->draft.key_ids[t->draft.key_count++] = spec->columns[i].column;
    array_push(d->scope, &t->specs, *spec);
done:
    return st;
}

static Status add_like_index(CreateTable *t, const LikeIndex *like)
{
    Status st = OK;
    Ddl *d = t->d;
    const Index *index = like->index;
    uint32_t count = index->columns_count;
    IndexSpec spec = {.unique = index->unique,
                      .method = index->method,
                      .exclusion = index->exclusion,
                      .is_temporal = index->is_temporal,
                      .is_copy = true,
                      .deferrable = index->deferrable,
                      .initially_deferred = index->initially_deferred,
                      .options = index->options,
                      .primary = index->primary,
                      .constraint = index->constraint,
                      .nulls_not_distinct = index->nulls_not_distinct,
                      .columns_count = count,
                      .columns = scope_new_array(d->scope, IndexColumn, count),
                      .predicate_sql = index->predicate_sql,
                      .name_parts = scope_new_array(d->scope, Str, count)};

    if (like->comments)
        spec.comment = index->object.comment;
    spec.included = scope_new_array(d->scope, uint32_t, index->included_count + 1);
    for (uint32_t i = 0; i < index->included_count; i++) {
        uint32_t at = ddl_column_by_id(like->from, index->included[i]);
        TRY(ddl_include(d, t->draft.columns.data, t->draft.columns.count,
                        like->from->columns[at].name, &spec));
    }
    for (uint32_t i = 0; i < count; i++) {
        spec.columns[i] = index->columns[i];
        if (index->columns[i].column == UINT32_MAX) {
            AstNode *expr;
            TRY(sql_parse_expr(d->ctx, d->scope, index->columns[i].expr_sql, &expr));
            ddl_display_tree(d->bind, d->scope, &expr);
            spec.name_parts[i] = ddl_name_part(expr);
            continue;
        }
        uint32_t from = ddl_column_by_id(like->from, index->columns[i].column);
        Str name = like->from->columns[from].name;
        uint32_t at = ddl_column_at(t->draft.columns.data, t->draft.columns.count, name);
        spec.name_parts[i] = name;
        spec.columns[i].column = t->draft.columns.data[at].id;
        if (spec.primary)
            t->draft.columns.data[at].not_null = true;
    }
    TRY(add_spec(t, &spec, -1));
done:
    return st;
}

/* PRIMARY KEY first, as its index is made first. */
static Status add_keys(CreateTable *t)
{
    Status st = OK;

    for (int pass = 0; pass < 2; pass++) {
        for (uint32_t i = 0; i < t->keys.count; i++) {
            const KeyItem *key = &t->keys.data[i];
            IndexSpec spec;
            if ((key->ast->kind == AST_CONSTR_PRIMARY_KEY) != (pass == 0))
                continue;
            TRY(ddl_key_spec(t->d, &t->draft, key->ast, key->column, &spec));
            for (uint32_t k = 0; spec.primary && k < spec.columns_count; k++)
                array_push(t->d->scope, &t->own_not_nulls,
                           t->draft.table
                               .columns[ddl_column_by_id(&t->draft.table, spec.columns[k].column)]
                               .name);
            if (spec.primary || !merge_key(t, &spec))
                TRY(add_spec(t, &spec, key->ast->node.location));
        }
        for (uint32_t i = 0; i < t->likes.count; i++) {
            if (t->likes.data[i].index->primary == (pass == 0))
                TRY(add_like_index(t, &t->likes.data[i]));
        }
    }
done:
    return st;
}

static Status put_table(CreateTable *t)
{
    Status st = OK;
    Ddl *d = t->d;
    const Table *table = &t->draft.table;

    ddl_settle_not_nulls(d, &t->draft);
    TRY(ddl_draft_seal(d, &t->draft, true));
    TRY(ddl_put_new_table(d, table));
    TRY(sharding_cache_serials(d, table));
    for (uint32_t i = 0; i < t->specs.count; i++) {
        const IndexSpec *spec = &t->specs.data[i];
        const Table *now = (const Table *)catalog_by_oid(d->catalog, table->object.oid);
        TRY(catalog_put(
            d->ctx, d->catalog,
            &ddl_new_index(d, now, spec, spec->primary && table_is_clustered(now))->object));
    }
    declared_order_notify(d, table);
    for (uint32_t i = 0; i < t->references.count; i++)
        TRY(ddl_add_foreign_key(d, table->object.oid, t->references.data[i].ast,
                                t->references.data[i].column, false));
    for (uint32_t i = 0; i < t->statistics.count; i++)
        TRY(ddl_copy_statistics(d, t->statistics.data[i].from, table->object.oid,
                                t->statistics.data[i].comments));
done:
    return st;
}

Status ddl_create_table(Ddl *d, const AstCreateTable *ast)
{
    Status st = OK;
    CreateTable t = {.d = d};
    Str name = ast->table->name.name;
    Oid schema;

    TRY(check_supported(d, ast));
    TRY(ddl_creation_schema(d, &ast->table->name, ast->persistence, &schema));
    TRY(ddl_check_on_commit(d, schema, ast->on_commit));
    if (ast->or_replace)
        TRY(ddl_drop_replaced(d, schema, name));
    const UserType *type = catalog_type(d->catalog, schema, name);
    if (catalog_relation(d->catalog, schema, name) ||
        (type && type_is_composite(type->object.oid))) {
        if (!ast->if_not_exists)
            FAIL(d->ctx, E_DUPLICATE_TABLE, "relation \"%.*s\" already exists", STR_ARGS(name));
        ddl_notice(d, "42P07", "relation \"%.*s\" already exists, skipping", STR_ARGS(name));
        return OK;
    }
    ddl_draft_new(d, schema, name, &t.draft);
    t.draft.is_partitioned = ast->partition_by != NULL;
    if (ast->partition_of)
        TRY(add_like(&t, &(AstTableLike){.table = (AstTableRef *)ast->inherits.items[0],
                                         .options = AST_LIKE_DEFAULTS | AST_LIKE_GENERATED |
                                                    AST_LIKE_CONSTRAINTS | AST_LIKE_INDEXES}));
    else if (ast->of_type)
        TRY(add_attributes(&t, ast->of_type));
    else
        TRY(ddl_inherit_definition(d, ast, &t.draft, &t.heritage));
    uint32_t inherited_checks = t.draft.checks.count;

    if (ast->of_type)
        TRY(check_options_once(d, &ast->elements));
    TRY(add_elements(&t, &ast->elements));
    for (uint32_t i = 0; i < t.computed.count; i++)
        TRY(ddl_store_generated(d, &t.draft, t.computed.data[i].at, t.computed.data[i].constraint));
    TRY(add_not_nulls(&t, ast->partition_of != NULL));
    TRY(ddl_draft_seal(d, &t.draft, false));
    TRY(add_keys(&t));
    if (ast->inherits.count)
        mark_own_not_nulls(&t);
    ddl_set_persistence(d, ast->persistence, &t.draft.table.object);
    if (ast->partition_of)
        TRY(sharding_partition_options(d, ast, &t.draft));
    else
        TRY(ddl_options_text(d, &ast->options, &t.draft, &t.draft.table.options));
    TRY(add_checks(&t, inherited_checks));
    for (uint32_t i = 0; i < t.draft.checks.count; i++)
        t.draft.checks.data[i].not_valid = t.draft.checks.data[i].not_enforced; /* no rows */
    TRY(put_table(&t));
    TRY(add_late_checks(&t));
    TRY(ddl_link_new_child(d, &t.heritage, t.draft.table.object.oid));
    TRY(ddl_create_partitioning(d, t.draft.table.object.oid, ast));
    ddl_set_on_commit(d, &t.draft.table, ast->on_commit);
done:
    return st;
}
