// SPDX-License-Identifier: Apache-2.0
//
// Cypher's functions of lists, maps, entities and paths: bodies of cypher.def, whose arguments have
// been checked.
#include "func/graph/cypher.h"
#include "types/unicode.h"

static Status put(const CypherCall *c, Str value)
{
    strbuf_append_str(c->out, value);
    return OK;
}

/* The items at from, from + step, ... before `to`, as a list. */
static Status put_items(const CypherCall *c, Str container, int64_t from, int64_t to, int64_t step)
{
    size_t opened = ag_open(c->out, AG_LIST);
    Str items = ag_items(container), item;

    for (int64_t at = 0; at < to && ag_next(&items, &item); at++) {
        if (at >= from && (at - from) % step == 0)
            strbuf_append_str(c->out, item);
    }
    ag_close(c->out, opened);
    return OK;
}

static int64_t position(Str list, Str index)
{
    return ag_int(index) < 0 ? ag_int(index) + ag_count(list) : ag_int(index);
}

Status cypher_eval_subscript(const CypherCall *c)
{
    Str from = c->arg[0], index = c->arg[1];
    bool is_list = ag_kind(from) == AG_LIST;

    if (ag_kind(index) != (is_list ? AG_INT : AG_STRING))
        return cypher_type_error(c->ctx, is_list ? "a list index" : "a map key", ag_kind(index));
    if (is_list)
        return put(c, ag_item(from, (uint64_t)position(from, index)));
    Status st = cypher_properties(c->ctx, from, &from);
    return st == OK ? put(c, ag_member(from, ag_string(index))) : st;
}

Status cypher_eval_slice(const CypherCall *c)
{
    return put_items(c, c->arg[0], MAX(position(c->arg[0], c->arg[1]), 0),
                     position(c->arg[0], c->arg[2]), 1);
}

static void put_container(const CypherCall *c, AgKind kind)
{
    size_t opened = ag_open(c->out, kind);

    for (uint32_t i = 0; i < c->count; i++)
        strbuf_append_str(c->out, c->arg[i]);
    ag_close(c->out, opened);
}

Status cypher_eval_build(const CypherCall *c)
{
    if (c->op == CY_LIST) {
        put_container(c, AG_LIST);
        return OK;
    }
    for (uint32_t i = 0; i < c->count; i += 2) {
        if (ag_kind(c->arg[i]) != AG_STRING || i + 1 == c->count)
            return error_raise(c->ctx, E_INVALID_PARAMETER_VALUE,
                               "a map needs pairs of a string and a value");
    }
    /* The arguments of a variadic call are contiguous. */
    Str last = c->arg[c->count - 1];
    ag_put_map(c->out, str_make(c->arg[0].ptr, (size_t)(last.ptr + last.len - c->arg[0].ptr)),
               false);
    return OK;
}

Status cypher_eval_overlay(const CypherCall *c)
{
    StrBuf pairs = {0};

    for (uint32_t i = 0; i < c->count; i++)
        strbuf_append_str(&pairs, ag_items(c->arg[i]));
    ag_put_map(c->out, strbuf_str(&pairs), c->op == CY_COMPACT);
    strbuf_free(&pairs);
    return OK;
}

Status cypher_eval_entity(const CypherCall *c)
{
    for (Str labels = c->op == CY_VERTEX ? ag_items(c->arg[AG_LABELS]) : STR(""), label;
         ag_next(&labels, &label);) {
        if (ag_kind(label) != AG_STRING)
            return cypher_type_error(c->ctx, "a label", ag_kind(label));
    }
    put_container(c, c->op == CY_VERTEX ? AG_VERTEX : AG_EDGE);
    return OK;
}

/* Concatenates vertices, edges and paths. Of two vertices in a row the second is left out. */
Status cypher_eval_path(const CypherCall *c)
{
    size_t opened = ag_open(c->out, AG_PATH);
    AgKind last = AG_EDGE;
    bool valid = true;

    for (uint32_t i = 0; i < c->count; i++) {
        Str items = ag_kind(c->arg[i]) == AG_PATH ? ag_items(c->arg[i]) : c->arg[i], item;
        while (ag_next(&items, &item)) {
            valid &= ag_is(item, last == AG_EDGE ? IS_VERTEX : IS_ENTITY);
            if (ag_kind(item) != last)
                strbuf_append_str(c->out, item);
            last = ag_kind(item);
        }
    }
    ag_close(c->out, opened);
    if (valid && last == AG_VERTEX)
        return OK;
    return error_raise(c->ctx, E_INVALID_PARAMETER_VALUE,
                       "a path needs nodes and relationships in turn");
}

Status cypher_eval_parameter(const CypherCall *c)
{
    if (ag_is_null(c->arg[1]))
        return OK;
    for (Str items = ag_is_null(c->arg[0]) ? STR("") : ag_items(c->arg[0]), key, value;
         ag_next(&items, &key) && ag_next(&items, &value);) {
        if (str_equal(key, c->arg[1]))
            return put(c, value);
    }
    Str name = ag_string(c->arg[1]);
    return error_raise(c->ctx, E_UNDEFINED_PARAMETER, "parameter $%.*s was not given",
                       (int)name.len, name.ptr);
}

Status cypher_eval_has_labels(const CypherCall *c)
{
    Status st = OK;
    Str own = ag_kind(c->arg[0]) == AG_LIST ? c->arg[0] : ag_item(c->arg[0], AG_LABELS);
    bool all = true;

    for (Str wanted = ag_items(c->arg[1]), label; all && ag_next(&wanted, &label);) {
        if (own.len > CYPHER_LONG_BYTES)
            TRY(ctx_check_cancel(c->ctx));
        all = ag_kind(own) == AG_LIST ? ag_contains(own, label) : str_equal(own, label);
    }
    ag_put_bool(c->out, all);
done:
    return st;
}

/* A trail lists the ids of vertices and edges in turn. The second argument may be one edge's id. */
Status cypher_eval_disjoint(const CypherCall *c)
{
    Status st = OK;
    bool is_trail = ag_kind(c->arg[1]) == AG_LIST, shared = false;

    for (Str left = ag_items(c->arg[0]), x, y;
         !shared && ag_next(&left, &x) && ag_next(&left, &x);) {
        for (Str right = is_trail ? ag_items(c->arg[1]) : c->arg[1];
             ag_next(&right, &y) && (!is_trail || ag_next(&right, &y));)
            shared |= str_equal(x, y);
        TRY(ctx_check_cancel(c->ctx));
    }
    ag_put_bool(c->out, !shared);
done:
    return st;
}

Status cypher_eval_part(const CypherCall *c)
{
    Str entity = c->arg[0];

    if (c->op == CY_LABEL && ag_kind(entity) == AG_VERTEX) {
        Str first = ag_item(ag_item(entity, AG_LABELS), 0);
        ag_put_string(c->out, ag_is_null(first) ? STR("") : ag_string(first));
        return OK;
    }
    return put(c, ag_item(entity, c->op == CY_START_ID                    ? AG_START
                                  : c->op == CY_END_ID                    ? AG_END
                                  : c->op == CY_TYPE || c->op == CY_LABEL ? AG_LABELS
                                                                          : AG_ID));
}

Status cypher_eval_contents(const CypherCall *c)
{
    Str map;
    Status st = cypher_properties(c->ctx, c->arg[0], &map);

    if (st != OK)
        return st;
    if (c->op == CY_KEYS)
        return put_items(c, map, 0, INT64_MAX, 2);
    return put(c, c->op == CY_LABELS ? ag_item(c->arg[0], AG_LABELS) : map);
}

Status cypher_eval_alternate(const CypherCall *c)
{
    return put_items(c, c->arg[0], c->op == CY_RELATIONSHIPS, INT64_MAX, 2);
}

Status cypher_eval_size(const CypherCall *c)
{
    Str value = c->arg[0];
    size_t size = ag_kind(value) == AG_STRING ? str_utf8_length(ag_string(value)) : ag_count(value);

    if (c->op == CY_IS_EMPTY)
        ag_put_bool(c->out, size == 0);
    else
        ag_put_int(c->out, (int64_t)(c->op == CY_LENGTH ? size / 2 : size));
    return OK;
}

Status cypher_eval_list_end(const CypherCall *c)
{
    if (c->op == CY_TAIL)
        return put_items(c, c->arg[0], 1, INT64_MAX, 1);
    return put(c, ag_item(c->arg[0], c->op == CY_HEAD ? 0 : (uint64_t)ag_count(c->arg[0]) - 1));
}

/* Copies the value, then overwrites its items or characters from the end. */
Status cypher_eval_reverse(const CypherCall *c)
{
    Str value = c->arg[0], item;

    strbuf_append_str(c->out, value);
    char *end = c->out->ptr + c->out->len;
    for (Str items = ag_kind(value) == AG_LIST ? ag_items(value) : STR(""); ag_next(&items, &item);)
        memcpy(end -= item.len, item.ptr, item.len);
    for (size_t at = 5, next = 5; ag_kind(value) == AG_STRING && at < value.len; at = next) {
        unicode_next(value, &next);
        memcpy(end -= next - at, value.ptr + at, next - at);
    }
    return OK;
}

Status cypher_eval_range(const CypherCall *c)
{
    int128_t first = ag_int(c->arg[0]), span = ag_int(c->arg[1]) - first;
    int128_t step = c->count > 2 ? ag_int(c->arg[2]) : 1;

    if (step == 0)
        return error_raise(c->ctx, E_INVALID_PARAMETER_VALUE, "the step of range() must not be 0");
    int128_t count = span && (span < 0) != (step < 0) ? 0 : span / step + 1;
    Status st = cypher_check_size(c, (uint128_t)count * 9);
    size_t opened = ag_open(c->out, AG_LIST);

    for (int128_t i = 0; st == OK && i < count; i++)
        ag_put_int(c->out, (int64_t)(first + i * step));
    ag_close(c->out, opened);
    return st;
}
