// SPDX-License-Identifier: Apache-2.0
//
// UNPIVOT: joins the source with one row for each listed column, and picks that column's value with
// a CASE. So the source is read once, and the values meet in a common type as in any CASE.
#include "sql/bind/analytic/reshape.h"

#define LABELS_ALIAS "unpivoted"

/* What one output row takes from a row of the source. */
typedef struct Entry {
    Str label;
    AstList values; /* one for each new column of values */
} Entry;

typedef ARRAY(Entry) Entries;

static void add_star(Reshaping *r, const AstColumnRef *star, Entries *out)
{
    if (star->path.count > 0)
        reshape_fail(r, star->node.location, E_SYNTAX, "a star in UNPIVOT cannot be qualified");
    if (r->status == OK)
        r->status = bind_check_excluded(r->b, r->source_level, r->source, star);
    for (uint32_t i = 0; i < r->source->columns_count; i++) {
        if (!bind_star_includes(r->source_level, star, &r->source->columns[i]))
            continue;
        Entry entry = {r->source->columns[i].name,
                       ast_list(r->b->scope, &(AstNode *){reshape_column(r, i)}, 1)};

        r->is_used[i] = true;
        array_push(r->b->scope, out, entry);
    }
}

static void add_entry(Reshaping *r, const AstTarget *listed, Entries *out)
{
    Entry entry = {.values = reshape_fields(r, &listed->value)};

    for (uint32_t i = 0; i < entry.values.count && r->status == OK; i++) {
        Str name = reshape_use(r, entry.values.items[i]);

        if (name.ptr == NULL)
            reshape_fail(r, listed->node.location, E_SYNTAX,
                         "each entry of UNPIVOT must name a column");
        else
            entry.label = reshape_join_labels(r, entry.label, name);
    }
    if (listed->name.ptr)
        entry.label = listed->name;
    array_push(r->b->scope, out, entry);
}

static Entries list_entries(Reshaping *r, const AstPivotKey *key, uint32_t width)
{
    Entries entries = {0};

    for (uint32_t i = 0; i < key->values.count && r->status == OK; i++) {
        const AstTarget *listed = (const AstTarget *)key->values.items[i];

        if (ast_is(listed->value, AST_COLUMN_REF) && ((const AstColumnRef *)listed->value)->star)
            add_star(r, (const AstColumnRef *)listed->value, &entries);
        else
            add_entry(r, listed, &entries);
        if (entries.count == 0 || array_last(&entries).values.count != width)
            reshape_fail(r, listed->node.location, E_SYNTAX,
                         "each entry of UNPIVOT must have one column for each column of values");
        if (entries.count > TARGETS_MAX)
            reshape_fail(r, listed->node.location, E_TOO_MANY_COLUMNS,
                         "UNPIVOT can have at most %d entries", TARGETS_MAX);
    }
    return entries;
}

static AstNode *number(Reshaping *r, uint32_t value)
{
    AstConst *constant = ast_new(r->b->scope, AST_CONST, AstConst, -1);

    constant->kind = AST_CONST_INT;
    constant->integer = (int32_t)value;
    return &constant->node;
}

/* The names of its columns need quotes, so that those of the source hardly collide with them. */
static AstNode *labels_item(Reshaping *r, const Entries *entries)
{
    static Str columns[] = {{"unpivoted entry", 15}, {"unpivoted label", 15}};
    Scope *scope = r->b->scope;
    AstSelect *rows = ast_new(scope, AST_SELECT, AstSelect, -1);
    AstSubselect *item = ast_new(scope, AST_SUBSELECT, AstSubselect, -1);

    rows->values = (AstList){scope_new_array(scope, AstNode *, entries->count), entries->count};
    for (uint32_t i = 0; i < entries->count; i++) {
        AstValuesRow *row = ast_new(scope, AST_VALUES_ROW, AstValuesRow, -1);
        AstNode *fields[] = {number(r, i + 1), reshape_text(r, entries->data[i].label)};

        row->values = ast_list(scope, fields, 2);
        rows->values.items[i] = &row->node;
    }
    item->query = &rows->node;
    item->alias = ast_new(scope, AST_ALIAS, AstAlias, -1);
    item->alias->name = STR(LABELS_ALIAS);
    item->alias->columns.items =
        memcpy(scope_alloc(scope, sizeof columns), columns, sizeof columns);
    item->alias->columns.count = ARRAY_COUNT(columns);
    return &item->node;
}

static AstNode *picked_value(Reshaping *r, const Entries *entries, uint32_t field)
{
    Scope *scope = r->b->scope;
    AstCase *choice = ast_new(scope, AST_CASE, AstCase, -1);

    choice->arg = reshape_template(r, LABELS_ALIAS ".\"unpivoted entry\"", NULL, NULL);
    choice->whens = (AstList){scope_new_array(scope, AstNode *, entries->count), entries->count};
    for (uint32_t i = 0; i < entries->count; i++) {
        AstCaseWhen *when = ast_new(scope, AST_CASE_WHEN, AstCaseWhen, -1);

        when->condition = number(r, i + 1);
        when->result = entries->data[i].values.items[field];
        choice->whens.items[i] = &when->node;
    }
    return &choice->node;
}

static Str new_name(Reshaping *r, const AstNode *node)
{
    const AstColumnRef *ref = (const AstColumnRef *)node;

    if (ast_is(node, AST_COLUMN_REF) && !ref->star && ref->path.count == 1)
        return ref->path.items[0];
    reshape_fail(r, node->location, E_SYNTAX, "UNPIVOT needs a name for its new column here");
    return (Str){0};
}

void reshape_unpivot(Reshaping *r)
{
    const AstPivotKey *key = (const AstPivotKey *)r->ast->keys.items[0];
    AstList names = reshape_fields(r, &((const AstTarget *)r->ast->measures.items[0])->value);
    Entries entries = list_entries(r, key, names.count);
    AstSelect *query = r->query;

    if (r->status != OK)
        return;
    query->from = ast_list(r->b->scope, (AstNode *[]){r->ast->source, labels_item(r, &entries)}, 2);
    reshape_add_unused_columns(r);
    reshape_add_target(r, reshape_template(r, LABELS_ALIAS ".\"unpivoted label\"", NULL, NULL),
                       new_name(r, key->key));
    for (uint32_t i = 0; i < names.count; i++) {
        AstNode *value = picked_value(r, &entries, i);

        reshape_add_target(r, value, new_name(r, names.items[i]));
        if (!r->ast->includes_nulls)
            query->where = reshape_template(r, i ? "$2 AND $1 IS NOT NULL" : "$1 IS NOT NULL",
                                            value, query->where);
    }
}
