// SPDX-License-Identifier: Apache-2.0
//
// Records the binder's decisions for stored definitions, and reads their literals; see
// bind_stored.h. One thread.
#include "sql/bind/bind_stored.h"
#include "sql/bind/analytic/analytic.h"

#include "base/settings.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/stored/trace.h"
#include "types/datetime.h"

static BindTrace *trace_of(const Binder *b)
{
    return b->stored_depth == 0 ? b->env->trace : NULL;
}

/* Earlier releases stored date and time literals as written. They are read under the server's
   settings, so that all sessions agree; words such as 'now' stay relative to the session. */
static bool read_as_server(Binder *b, Str text, SqlType type, Datum *out)
{
    const Settings *settings = b->env->server_settings;
    bool has_digit = false;

    if (settings == NULL || !(b->stored_depth > 0 || b->env->stored) ||
        !type_is_settings_bound(type.oid))
        return false;
    for (size_t i = 0; i < text.len; i++)
        has_digit |= text.ptr[i] >= '0' && text.ptr[i] <= '9';
    TypeIoContext io = *b->env->io;
    io.zone = timezone_find(settings_string(settings, SETTING_TIMEZONE));
    io.date_order = DATE_ORDER_MDY;
    date_style_parse(settings_string(settings, SETTING_DATESTYLE), &io);
    io.interval_style = (uint8_t)settings_int(settings, SETTING_INTERVALSTYLE);
    if (has_digit && type_input(b->ctx, b->scope, type, text, &io, out) == OK)
        return true;
    error_clear(b->ctx);
    return false;
}

Status bind_read_literal(Binder *b, const Expr *literal, SqlType type, Datum *out)
{
    Status st = OK;
    Str text = strview_str(&literal->constant.string);
    BindTrace *trace = trace_of(b);
    TypeIoContext io = b->env->io ? *b->env->io : (TypeIoContext){0};

    if (b->stored_depth > 0 || b->env->stored) /* it met the xmloption of its author */
        io.xml_document = false;
    if (!read_as_server(b, text, type, out))
        TRY(type_input(b->ctx, b->scope, type, text, &io, out));
    /* Upgrading a stored text must not freeze its 'now'. */
    if (trace == NULL || literal->location < 0 || (b->env->stored && !type_is_user(type.oid)))
        goto done;
    Datum *known = u64map_get(trace->literals, trace_key(literal->location));
    if (known == NULL) {
        known = scope_new(b->scope, Datum);
        *known = *out;
        u64map_put(trace->literals, trace_key(literal->location), known);
    }
    known->is_null |= known->type.oid != type.oid;
done:
    return st;
}

Status bind_enum_literal(Binder *b, const AstCast *cast, SqlType type, Expr **out)
{
    Status st = OK;
    TypeIoContext io = stored_io(b->env->catalog);
    Datum value;

    TRY(type_input(b->ctx, b->scope, type, ((const AstConst *)cast->arg)->text, &io, &value));
    *out = expr_const(b->scope, &value);
done:
    return st;
}

/* How many columns `table`.`name` can mean; without a table, the bare name. */
static uint32_t count_matches(const Level *level, Str table, Str name)
{
    uint32_t count = 0, items = 0;

    for (uint32_t i = 0; i < level->items.count; i++) {
        const RangeItem *item = level->items.data[i];
        bool visible =
            table.ptr ? item->rel_visible && str_equal(item->name, table) : item->cols_visible;
        items += visible && table.ptr;
        for (uint32_t k = 0; visible && k < item->columns_count; k++)
            count += str_equal(item->columns[k].name, name);
    }
    return MAX(count, items);
}

/* The named item that a column of an unnamed join comes from; absent for a merged column. */
static Str origin_of(const Level *level, const RangeColumn *column)
{
    for (uint32_t i = 0; i < level->items.count; i++) {
        const RangeItem *item = level->items.data[i];
        for (uint32_t k = 0; item->rel_visible && k < item->columns_count; k++) {
            if (str_equal(item->columns[k].name, column->name) &&
                expr_equal(item->columns[k].expr, column->expr))
                return item->name;
        }
    }
    return (Str){0};
}

AstNode *bind_reference_to(Binder *b, const Level *level, const RangeItem *item,
                           const RangeColumn *column)
{
    AstColumnRef *ref = ast_new(b->scope, AST_COLUMN_REF, AstColumnRef, -1);
    Str *path = scope_new_array(b->scope, Str, 3);

    path[0] = item->schema;
    path[1] = item->rel_visible ? item->name : origin_of(level, column);
    path[2] = column->name;
    while (level->up && count_matches(level, path[1], path[2]) == 0)
        level = level->up;
    uint32_t length = path[1].ptr ? 2 : 1;
    if (count_matches(level, path[1], path[2]) != 1) {
        if (path[0].ptr == NULL)
            return NULL;
        length = 3;
    }
    ref->path = (AstNames){path + 3 - length, length};
    return &ref->node;
}

void bind_trace_star(Binder *b, const Level *level, const RangeItem *only, const AstColumnRef *star)
{
    BindTrace *trace = trace_of(b);
    ARRAY(AstNode *) columns = {0};

    if (trace == NULL)
        return;
    for (uint32_t i = 0; i < (only ? 1 : level->items.count); i++) {
        const RangeItem *item = only ? only : level->items.data[i];
        for (uint32_t k = 0; (only || item->cols_visible) && k < item->columns_count; k++) {
            if (!bind_star_includes(level, star, &item->columns[k]))
                continue;
            AstNode *ref = bind_reference_to(b, level, item, &item->columns[k]);
            if (ref == NULL)
                return;
            array_push(b->scope, &columns, ref);
        }
    }
    AstList *list = scope_new(b->scope, AstList);
    *list = (AstList){columns.data, columns.count};
    u64map_put(trace->stars, trace_key(star->node.location), list);
}

void bind_trace_replacement(Binder *b, const AstNode *node, AstNode *replacement)
{
    BindTrace *trace = trace_of(b);

    if (trace)
        u64map_put(trace->replacements, (uintptr_t)node, replacement);
}

void bind_trace_natural_join(Binder *b, const AstJoin *join, AstNames common)
{
    BindTrace *trace = trace_of(b);

    if (trace == NULL)
        return;
    AstNames *names = scope_new(b->scope, AstNames);
    *names = common;
    u64map_put(trace->natural_joins, (uintptr_t)join, names);
}

void bind_trace_primary_key(Binder *b, const Table *table)
{
    BindTrace *trace = trace_of(b);

    for (uint32_t i = 0; trace && i < table->indexes_count; i++) {
        if (table->indexes[i]->primary)
            stored_add_reference(b->scope, &trace->keys, table->indexes[i]->object.oid);
    }
}

const AstAlias *bind_surviving_alias(Binder *b, const AstTableRef *ref, const Table *table)
{
    const ViewSource *source = bind_view_source(b, &ref->name);

    if (source == NULL || ref->alias == NULL || ref->alias->columns.count == 0)
        return ref->alias;
    const AstNames *written = &ref->alias->columns;
    AstAlias *alias = ast_new(b->scope, AST_ALIAS, AstAlias, -1);
    AstNames *kept = &alias->columns;
    alias->name = ref->alias->name;
    kept->items = scope_new_array(b->scope, Str, written->count);
    for (uint32_t i = 0; i < MIN(written->count, source->columns_count); i++) {
        if (kept->count < table->columns_count &&
            table->columns[kept->count].id == source->column_ids[i])
            kept->items[kept->count++] = written->items[i];
    }
    return alias;
}

void bind_trace_fields(Binder *b, const AstIndirection *star, const Str *names, uint32_t count)
{
    BindTrace *trace = trace_of(b);
    uint32_t steps = star->steps.count;

    if (trace == NULL)
        return;
    AstList *list = scope_new(b->scope, AstList);
    *list = (AstList){scope_new_array(b->scope, AstNode *, count + 1), count};
    for (uint32_t i = 0; i < count; i++) {
        AstIndirection *copy = scope_new(b->scope, AstIndirection);
        AstField *field = ast_new(b->scope, AST_FIELD, AstField, -1);
        field->name = names[i];
        *copy = *star;
        copy->steps.items = scope_new_array(b->scope, AstNode *, steps);
        memcpy(copy->steps.items, star->steps.items, steps * sizeof(AstNode *));
        copy->steps.items[steps - 1] = &field->node;
        list->items[i] = &copy->node;
    }
    u64map_put(trace->stars, (uintptr_t)star, list);
}

void bind_trace_node(Binder *b, const AstNode *node, const Expr *expr)
{
    BindTrace *trace = trace_of(b);

    if (trace == NULL || trace->nodes == NULL)
        return;
    NodeTrace *entry = scope_new(b->scope, NodeTrace);

    *entry = (NodeTrace){.expr = expr, .type = expr->type.oid, .domain = bind_domain_of(b, expr)};
    u64map_put(trace->nodes, (uintptr_t)node, entry);
    u64map_put(trace->nodes, (uintptr_t)expr, entry);
}

void bind_trace_coercion(Binder *b, const Expr *expr, Oid target)
{
    BindTrace *trace = trace_of(b);
    NodeTrace *entry = trace && trace->nodes ? u64map_get(trace->nodes, (uintptr_t)expr) : NULL;

    if (entry && entry->coerced == OID_INVALID)
        entry->coerced = target;
}

void bind_trace_conversion(Binder *b, const Expr *expr, Oid target, const UserCast *cast,
                           CastContext context)
{
    BindTrace *trace = trace_of(b);
    NodeTrace *entry = trace && trace->nodes ? u64map_get(trace->nodes, (uintptr_t)expr) : NULL;

    if (trace && cast)
        stored_add_reference(b->scope, &trace->casts, cast->head.object.oid);
    if (entry == NULL || entry->converted || expr->type.oid == target)
        return;
    entry->converted = target;
    entry->cast = cast;
    entry->is_explicit = context == CAST_EXPLICIT;
}

void bind_trace_row_type(Binder *b, const Expr *constructor, Oid type)
{
    BindTrace *trace = trace_of(b);
    NodeTrace *entry =
        trace && trace->nodes ? u64map_get(trace->nodes, (uintptr_t)constructor) : NULL;

    if (entry)
        entry->row_type = type;
}

void bind_trace_argument(Binder *b, const Expr *expr, Oid declared)
{
    if (trace_of(b) && expr && (declared == OID_ANYELEMENT || declared == OID_ANYNONARRAY))
        bind_trace_coercion(b, expr, bind_domain_of(b, expr));
}

void bind_trace_column(Binder *b, const Level *level, const RangeItem *item,
                       const RangeColumn *column, int32_t location)
{
    BindTrace *trace = trace_of(b);
    AstNode *ref =
        trace && trace->columns && location >= 0 ? bind_reference_to(b, level, item, column) : NULL;

    if (ref)
        u64map_put(trace->columns, trace_key(location), ref);
}

/* ($n).a.b for the names after the first `used`, and then `last` unless it is absent. */
static AstNode *numbered_argument(Binder *b, const AstNames *path, uint32_t used, uint32_t slot,
                                  Str last)
{
    AstParam *param = ast_new(b->scope, AST_PARAM, AstParam, -1);
    AstIndirection *access = ast_new(b->scope, AST_INDIRECTION, AstIndirection, -1);
    uint32_t count = path->count - used + (last.ptr != NULL);

    param->number = (int32_t)slot + 1;
    access->arg = &param->node;
    access->steps = (AstList){scope_new_array(b->scope, AstNode *, count + 1), count};
    for (uint32_t i = 0; i < count; i++) {
        AstField *field = ast_new(b->scope, AST_FIELD, AstField, -1);

        field->name = used + i < path->count ? path->items[used + i] : last;
        access->steps.items[i] = &field->node;
    }
    return count ? &access->node : &param->node;
}

void bind_trace_variable(Binder *b, const AstColumnRef *ref, uint32_t used, uint32_t slot,
                         const TargetList *fields)
{
    BindTrace *trace = trace_of(b);
    uint64_t key = trace_key(ref->node.location);

    if (trace == NULL || trace->arguments == NULL || ref->node.location < 0)
        return;
    u64map_put(trace->arguments, key, numbered_argument(b, &ref->path, used, slot, (Str){0}));
    if (fields == NULL)
        return;
    AstList *list = scope_new(b->scope, AstList);

    *list = (AstList){scope_new_array(b->scope, AstNode *, fields->count + 1), fields->count};
    for (uint32_t i = 0; i < fields->count; i++)
        list->items[i] = numbered_argument(b, &ref->path, used, slot, fields->data[i].name);
    u64map_put(trace->stars, key, list);
}
