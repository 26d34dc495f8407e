// SPDX-License-Identifier: Apache-2.0
//
// pg_get_viewdef. A view's text keeps the names that relations and columns had when it was created.
// Aliases map today's names to those, and hide columns added since whose names would capture a
// reference, so that the printed query restores to the same view.
#include "commands/stored/stored.h"

#include "sql/ast_walk.h"
#include "sql/deparse.h"

typedef ARRAY(const AstNode *) Nodes;

typedef struct ViewDisplay {
    const BindEnv *env;
    Scope *scope;
    const View *view;
    StrList mentioned; /* column names in the query */
    StrList rows;      /* names that may stand for a whole row */
    StrList ctes;      /* in scope at the node being visited */
    bool has_star;     /* a `*` of a view's query stands for columns that have no unique names */
    const AstNode *sampled; /* the table of the latest TABLESAMPLE */
    Nodes renamed;          /* tables in joins whose aliases name columns by position */
    Nodes whole;            /* tables in joins that are read as whole rows */
} ViewDisplay;

static bool has_name(const Str *names, uint32_t count, Str name)
{
    for (uint32_t i = 0; i < count; i++) {
        if (str_equal(names[i], name))
            return true;
    }
    return false;
}

static bool collect_mentioned(void *arg, AstNode **node)
{
    ViewDisplay *v = arg;
    AstNames names = {0};

    if ((*node)->kind == AST_JOIN)
        names = ((AstJoin *)*node)->using_columns;
    else if ((*node)->kind == AST_COLUMN_REF)
        names = ((AstColumnRef *)*node)->path;
    for (uint32_t i = 0; i < names.count; i++)
        array_push(v->scope, &v->mentioned, names.items[i]);
    if ((*node)->kind == AST_COLUMN_REF && names.count == 1)
        array_push(v->scope, &v->rows, names.items[0]);
    return true;
}

static const ViewSource *find_source(const View *view, Str schema, Str name)
{
    for (uint32_t i = 0; i < view->sources_count; i++) {
        if (str_equal(view->sources[i].schema, schema) && str_equal(view->sources[i].name, name))
            return &view->sources[i];
    }
    return NULL;
}

static const Column *columns_of(const Object *object, uint32_t *count)
{
    if (object->kind == OBJECT_TABLE) {
        *count = ((const Table *)object)->columns_count;
        return ((const Table *)object)->columns;
    }
    *count = object->kind == OBJECT_VIEW ? ((const View *)object)->columns_count : 0;
    return *count ? ((const View *)object)->columns : NULL;
}

/* What the query calls each of today's columns; empty if those are their own names. */
static AstNames column_aliases(ViewDisplay *v, const ViewSource *source, const Object *object,
                               AstNames written)
{
    uint32_t count, at = 0;
    const Column *columns = columns_of(object, &count);
    Str *names = scope_new_array(v->scope, Str, count + 1);
    bool differs = false;

    if (object->kind == OBJECT_SEQUENCE) /* its columns never change */
        return written;
    for (uint32_t i = 0; i < count; i++) {
        Str own = columns[i].name;
        while (at < source->columns_count && source->column_ids[at] != columns[i].id)
            at++;
        /* The old name of a column matters only if the query uses it. */
        bool is_free = at == source->columns_count ||
                       (at >= written.count &&
                        !has_name(v->mentioned.data, v->mentioned.count, source->column_names[at]));
        names[i] = is_free              ? own
                   : at < written.count ? written.items[at]
                                        : source->column_names[at];
        for (uint32_t n = 1; is_free && (has_name(names, i, names[i]) ||
                                         has_name(v->mentioned.data, v->mentioned.count, names[i]));
             n++)
            names[i] = str_from(
                scope_printf(v->scope, "%.*s_%u", own.len < 50 ? (int)own.len : 0, own.ptr, n));
        differs |= !str_equal(names[i], own);
    }
    return (AstNames){names, differs ? count : 0};
}

static void update_table_ref(ViewDisplay *v, AstTableRef *ref, const ViewSource *source,
                             const Object *object)
{
    AstAlias *alias = ast_new(v->scope, AST_ALIAS, AstAlias, -1);
    alias->name = ref->alias ? ref->alias->name : ref->name.name;
    alias->columns =
        column_aliases(v, source, object, ref->alias ? ref->alias->columns : (AstNames){0});
    if (ref->alias || alias->columns.count > 0 || !str_equal(object->name, alias->name))
        ref->alias = alias;
    ref->name = ddl_display_name(v->env, object);
    if (has_name(v->ctes.data, v->ctes.count, object->name))
        ref->name.schema = catalog_by_oid(v->env->catalog, object->schema)->name;
}

static bool find_star(void *found, AstNode **node)
{
    const AstNode *value = (*node)->kind == AST_TARGET ? ((AstTarget *)*node)->value : NULL;

    *(bool *)found |= ast_is(value, AST_COLUMN_REF) && ((const AstColumnRef *)value)->star;
    return true;
}

/* A NULL that keeps the place of a dropped column. */
static void fill_gap(ViewDisplay *v, AstTarget *target, uint32_t position)
{
    AstConst *null = ast_new(v->scope, AST_CONST, AstConst, -1);

    null->kind = AST_CONST_NULL;
    target->value = &null->node;
    target->name = str_from(scope_printf(v->scope, "?dropped %u?", position + 1));
}

/* A subquery with the columns that the table had when the view was made. It hides new ones, which a
   `*` would take in, and with `fills_gaps` keeps the others in their positions. */
static AstNode *with_old_columns(ViewDisplay *v, AstTableRef *ref, const ViewSource *source,
                                 const Object *object, bool fills_gaps)
{
    uint32_t count, kept = 0;
    const Column *columns = columns_of(object, &count);
    AstSelect *select = ast_new(v->scope, AST_SELECT, AstSelect, -1);
    AstSubselect *subquery = ast_new(v->scope, AST_SUBSELECT, AstSubselect, -1);
    bool has_aliases = ref->alias && ref->alias->columns.count;

    select->targets.items = scope_new_array(v->scope, AstNode *, source->columns_count + 1);
    for (uint32_t i = 0; i < source->columns_count; i++) {
        AstTarget *target = ast_new(v->scope, AST_TARGET, AstTarget, -1);

        if (kept < count && columns[kept].id == source->column_ids[i]) {
            AstColumnRef *column = ast_new(v->scope, AST_COLUMN_REF, AstColumnRef, -1);

            column->path = (AstNames){
                has_aliases ? &ref->alias->columns.items[kept] : (Str *)&columns[kept].name, 1};
            target->value = &column->node;
            kept++;
        } else if (fills_gaps) {
            fill_gap(v, target, i);
        } else {
            continue;
        }
        select->targets.items[select->targets.count++] = &target->node;
    }
    if (kept == count && select->targets.count == count)
        return &ref->node;
    select->from = ast_list(v->scope, (AstNode *[]){&ref->node}, 1);
    subquery->query = &select->node;
    subquery->alias = ast_new(v->scope, AST_ALIAS, AstAlias, -1);
    subquery->alias->name = ref->alias ? ref->alias->name : ref->name.name;
    return &subquery->node;
}

static void add_tables(Scope *scope, const AstNode *item, Nodes *out)
{
    if (item->kind == AST_TABLE_REF) {
        array_push(scope, out, item);
    } else if (item->kind == AST_JOIN) {
        add_tables(scope, ((const AstJoin *)item)->left, out);
        add_tables(scope, ((const AstJoin *)item)->right, out);
    }
}

static void note_join(ViewDisplay *v, const AstJoin *join)
{
    if (join->alias && join->alias->columns.count)
        add_tables(v->scope, &join->node, &v->renamed);
    else if (join->alias && has_name(v->rows.data, v->rows.count, join->alias->name))
        add_tables(v->scope, &join->node, &v->whole);
}

static bool has_node(const Nodes *nodes, const AstNode *node)
{
    for (uint32_t i = 0; i < nodes->count; i++) {
        if (nodes->data[i] == node)
            return true;
    }
    return false;
}

static void update_table_item(ViewDisplay *v, AstNode **node)
{
    AstTableRef *ref = (AstTableRef *)*node;
    const ViewSource *source = find_source(v->view, ref->name.schema, ref->name.name);
    const Object *object = source ? catalog_by_oid(v->env->catalog, source->oid) : NULL;

    if (object == NULL ||
        (ref->name.schema.ptr == NULL && has_name(v->ctes.data, v->ctes.count, ref->name.name)))
        return;
    update_table_ref(v, ref, source, object);
    bool is_renamed = has_node(&v->renamed, *node);

    if (is_renamed || has_node(&v->whole, *node) || (v->has_star && *node != v->sampled))
        *node = with_old_columns(v, ref, source, object, is_renamed);
}

/* schema.table.column loses its schema, which may have changed, unless two tables share the name.
 */
static void update_column_ref(const ViewDisplay *v, AstColumnRef *ref)
{
    uint32_t tables = 0;

    if (ref->path.count < 3 || ref->star)
        return;
    Str *table = &ref->path.items[ref->path.count - 2];
    for (uint32_t i = 0; i < v->view->sources_count; i++)
        tables += str_equal(v->view->sources[i].name, *table);
    if (tables == 1)
        ref->path = (AstNames){table, 2};
}

static bool update_names(void *arg, AstNode **node)
{
    ViewDisplay *v = arg;
    AstWith *with = (*node)->kind == AST_SELECT ? ((AstSelect *)*node)->with : NULL;
    uint32_t outer = v->ctes.count;

    if ((*node)->kind == AST_TABLE_REF) {
        update_table_item(v, node);
        return false;
    }
    if ((*node)->kind == AST_TABLE_SAMPLE)
        v->sampled = ((AstTableSample *)*node)->relation;
    else if ((*node)->kind == AST_JOIN)
        note_join(v, (const AstJoin *)*node);
    else if ((*node)->kind == AST_COLUMN_REF)
        update_column_ref(v, (AstColumnRef *)*node);
    if (with == NULL)
        return true;
    for (uint32_t i = 0; with->recursive && i < with->ctes.count; i++)
        array_push(v->scope, &v->ctes, ((AstCte *)with->ctes.items[i])->name);
    for (uint32_t i = 0; i < with->ctes.count; i++) {
        ast_walk(&with->ctes.items[i], update_names, v);
        array_push(v->scope, &v->ctes, ((AstCte *)with->ctes.items[i])->name);
    }
    ((AstSelect *)*node)->with = NULL;
    ast_walk(node, update_names, v);
    ((AstSelect *)*node)->with = with;
    v->ctes.count = outer;
    return false;
}

static bool has_bare_name(const AstList *list, Str name)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const AstNode *node = list->items[i];
        node = node->kind == AST_SORT_KEY ? ((const AstSortKey *)node)->expr : node;
        const AstNames *path =
            ast_is(node, AST_COLUMN_REF) ? &((const AstColumnRef *)node)->path : NULL;
        if (ast_is(node, AST_GROUPING_SET) ||
            (path && path->count == 1 && str_equal(path->items[0], name)))
            return true;
    }
    return false;
}

/* True if a clause may refer to an output column by this name. */
static bool uses_output_name(const AstSelect *select, Str name)
{
    return has_bare_name(&select->order, name) || has_bare_name(&select->group, name) ||
           has_bare_name(&select->distinct_on, name) ||
           (select->args.count > 0 &&
            uses_output_name((const AstSelect *)select->args.items[0], name));
}

/* Gives the query's columns the view's names; false if AS cannot do that. */
static bool name_targets(Scope *scope, const AstSelect *query, const Column *columns,
                         uint32_t count)
{
    const AstSelect *first = query;

    while (first->args.count > 0)
        first = (const AstSelect *)first->args.items[0];
    for (uint32_t i = 0; i < count; i++) {
        if (first->values.count > 0 &&
            str_is(columns[i].name, scope_printf(scope, "column%u", i + 1)))
            continue;
        if (first->targets.count != count)
            return false;
        AstTarget *target = (AstTarget *)first->targets.items[i];
        Str name = target->name.ptr ? target->name : ast_target_name(target);
        if (str_equal(name, columns[i].name))
            continue;
        if (uses_output_name(query, name) || uses_output_name(query, columns[i].name))
            return false;
        target->name = columns[i].name;
    }
    return true;
}

/* SELECT * FROM (query) name(columns) */
static Str wrapped(Scope *scope, Str query, Str name, const Column *columns, uint32_t count)
{
    StrBuf *buf = scope_new(scope, StrBuf);

    strbuf_init_in(buf, scope);
    strbuf_printf(buf, "SELECT * FROM (%.*s) ", STR_ARGS(query));
    sql_quote_identifier(buf, name);
    for (uint32_t i = 0; i < count; i++) {
        strbuf_append_c(buf, i ? ", " : "(");
        sql_quote_identifier(buf, columns[i].name);
    }
    strbuf_append_char(buf, ')');
    return strbuf_str(buf);
}

static bool has_type_of_query(const Column *column, const PlannedStatement *query)
{
    if (column->id >= query->result_columns_count)
        return false;
    if (column->domain)
        return query->result_domains && query->result_domains[column->id] == column->domain;
    SqlType type = query->result_columns[column->id].type;

    return type_equal(column->type, type.oid == OID_UNKNOWN ? sql_type(OID_TEXT) : type) ||
           type_equal(column->type, query->plan->columns[column->id].type);
}

/* A query that no longer binds is shown as it was stored. */
static Status ignore_invalid(Ctx *ctx, Status st)
{
    if (st == OK || st == E_QUERY_CANCELED || st == E_OUT_OF_MEMORY)
        return st;
    error_clear(ctx);
    return OK;
}

/* ALTER TABLE can drop, add and convert the columns of a materialized view. If it has, this gives
   the bound query, which has each remaining column at its id. */
static Status find_alteration(Ctx *ctx, Scope *scope, BindEnv owner, const Table *table,
                              PlannedStatement *query, bool *is_altered)
{
    Status st = OK;
    AstNode *ast;

    owner.view = table->definition;
    owner.defines = true;
    TRY(stored_parse_query(ctx, scope, table->definition->query_sql, &ast));
    TRY(sql_bind(ctx, scope, &owner, ast, query));
    *is_altered = table->columns_count != query->result_columns_count;
    for (uint32_t i = 0; i < table->columns_count; i++)
        *is_altered |= !has_type_of_query(&table->columns[i], query);
done:
    return ignore_invalid(ctx, st);
}

/* SELECT c1 AS name, c3::type AS name, NULL::type AS name FROM (text) q(c1, c2, c3) */
static Str with_altered_columns(Scope *scope, const BindEnv *env, Str text, const Table *table,
                                const PlannedStatement *query)
{
    StrBuf *buf = scope_new(scope, StrBuf);

    strbuf_init_in(buf, scope);
    strbuf_append_c(buf, "SELECT ");
    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];
        SqlType type = column->domain ? sql_type(column->domain) : column->type;

        strbuf_append_c(buf, i ? ", " : "");
        if (column->id < query->result_columns_count)
            strbuf_printf(buf, "c%u", column->id + 1);
        else
            strbuf_append_c(buf, "NULL");
        if (!has_type_of_query(column, query))
            strbuf_printf(buf, "::%s", sql_type_format(env, scope, type));
        strbuf_append_c(buf, " AS ");
        sql_quote_identifier(buf, column->name);
    }
    strbuf_printf(buf, " FROM (%.*s) q", STR_ARGS(text));
    for (uint32_t i = 0; i < query->result_columns_count; i++)
        strbuf_printf(buf, "%sc%u", i ? ", " : "(", i + 1);
    strbuf_append_c(buf, query->result_columns_count ? ")" : "");
    return strbuf_str(buf);
}

static void display_names(ViewDisplay *v, AstNode **tree)
{
    ast_walk(tree, collect_mentioned, v);
    ast_walk(tree, update_names, v);
    ddl_display_tree(v->env, v->scope, tree);
}

void ddl_display_names(Scope *scope, const BindEnv *env, const View *view, AstNode **tree)
{
    display_names(&(ViewDisplay){.env = env, .scope = scope, .view = view}, tree);
}

Status ddl_display_view(Ctx *ctx, Scope *scope, const BindEnv *env, const View *view, Str *out)
{
    Status st = OK;
    BindEnv owner = *env;
    Str sql = view->query_sql;
    PlannedStatement bound;
    bool is_altered = false;
    AstNode *query;
    uint32_t count;

    /* An earlier release may have stored it unresolved. */
    owner.stored = true;
    owner.role = view->object.owner;
    st = stored_resolve_view(ctx, scope, &owner, view, &sql, &(StoredReferences){0});
    TRY(ignore_invalid(ctx, st));
    TRY(stored_parse_query(ctx, scope, sql, &query));
    ViewDisplay display = {.env = env, .scope = scope, .view = view};
    ast_walk(&query, find_star, &display.has_star);
    display_names(&display, &query);
    const Object *relation = catalog_by_oid(env->catalog, view->object.oid);
    if (relation && relation->kind == OBJECT_TABLE)
        TRY(find_alteration(ctx, scope, owner, (const Table *)relation, &bound, &is_altered));
    if (is_altered) {
        *out = with_altered_columns(scope, env, stored_text(scope, query), (const Table *)relation,
                                    &bound);
        return OK;
    }
    const Column *columns = columns_of(relation ? relation : &view->object, &count);
    bool named =
        !ast_is(query, AST_SELECT) || name_targets(scope, (const AstSelect *)query, columns, count);
    *out = stored_text(scope, query);
    if (!named)
        *out = wrapped(scope, *out, view->object.name, columns, count);
done:
    return st;
}
