// SPDX-License-Identifier: Apache-2.0
//
// The operators that SQL has for agtype, as for jsonb: containment, keys and paths; and the terms
// by which a GIN index serves them. A vertex or an edge stands for its properties. See
// datum_kernel.h and index/opclass.h.
#include "func/datum_kernel.h"
#include "func/graph/cypher.h"
#include "func/index/opclass.h"

static Str content_of(Str value)
{
    return ag_is(value, IS_ENTITY) ? ag_item(value, AG_PROPERTIES) : value;
}

// --- paths --------------------------------------------------------------------------------------

static Str item_at(Str list, int64_t at)
{
    return ag_kind(list) == AG_LIST ? ag_item(list, (uint64_t)(at < 0 ? at + ag_count(list) : at))
                                    : AG_NULL_VALUE;
}

static Str member_of(Str value, Str key)
{
    Str map = content_of(value);

    return ag_kind(map) == AG_MAP ? ag_member(map, key) : AG_NULL_VALUE;
}

static Status follow_path(FuncCall *call, Str path, Str *value)
{
    if (ag_kind(path) != AG_LIST)
        return cypher_type_error(call->ctx, "a path", ag_kind(path));
    for (Str steps = ag_items(path), step; !ag_is_null(*value) && ag_next(&steps, &step);)
        *value = ag_kind(step) == AG_INT      ? item_at(*value, ag_int(step))
                 : ag_kind(step) == AG_STRING ? member_of(*value, ag_string(step))
                                              : AG_NULL_VALUE;
    return OK;
}

/* The part at a key, an index or a path, as agtype or as text. */
DATUM_KERNEL(func_agtype_extract)
{
    Status st = OK;
    Str value = datum_str(arg);

    if (arg[1].type.oid == OID_AGTYPE)
        TRY(follow_path(call, datum_str(&arg[1]), &value));
    else if (arg[1].type.oid == OID_INT4)
        value = item_at(value, arg[1].int32);
    else
        value = member_of(value, datum_str(&arg[1]));
    if (ag_is_null(value))
        return kernel_return_null(out);
    if (out->type.oid == OID_AGTYPE)
        return kernel_return(value, out);
    if (ag_kind(value) == AG_STRING)
        return kernel_return(ag_string(value), out);
    StrBuf *text = kernel_buffer(call);

    ag_print(text, value, false);
    TRY(kernel_return(strbuf_str(text), out));
done:
    return st;
}

// --- containment --------------------------------------------------------------------------------

static Status contains(Ctx *ctx, Str whole, Str part, bool *out);

static Status has_item(Ctx *ctx, Str list, Str wanted, bool *out)
{
    Status st = OK;

    *out = false;
    for (Str items = ag_items(list), item; !*out && ag_next(&items, &item);)
        TRY(contains(ctx, item, wanted, out));
done:
    return st;
}

static Status has_member(Ctx *ctx, Str map, Str wanted_key, Str wanted, bool *out)
{
    *out = false;
    for (Str items = ag_items(map), key, value; ag_next(&items, &key) && ag_next(&items, &value);) {
        if (str_equal(key, wanted_key))
            return contains(ctx, value, wanted, out);
    }
    return ctx_charge(ctx, ag_count(map));
}

/* Recursion is bounded by AG_DEPTH_MAX. */
static Status contains(Ctx *ctx, Str whole, Str part, bool *out)
{
    Status st = ctx_charge(ctx, 1);

    if (st != OK || !ag_is(part, IS_MAP | IS_LIST) || ag_kind(whole) != ag_kind(part)) {
        *out = ag_compare(whole, part) == 0;
        return st;
    }
    *out = true;
    for (Str items = ag_items(part), item, value; *out && ag_next(&items, &item);) {
        if (ag_kind(part) == AG_LIST)
            TRY(has_item(ctx, whole, item, out));
        else if (ag_next(&items, &value))
            TRY(has_member(ctx, whole, item, value, out));
    }
done:
    return st;
}

/* The variant says whether the operands are commuted. At the top, a list contains its scalars. */
DATUM_KERNEL(func_agtype_holds)
{
    Str whole = content_of(datum_str(&arg[call->func->variant]));
    Str part = content_of(datum_str(&arg[!call->func->variant]));
    bool found = false;
    Status st = ag_kind(whole) == AG_LIST && !ag_is(part, IS_MAP | IS_LIST)
                    ? has_item(call->ctx, whole, part, &found)
                    : contains(call->ctx, whole, part, &found);

    out->boolean = found;
    return st;
}

// --- keys ---------------------------------------------------------------------------------------

/* The keys of a map, the strings of a list, or a string itself. */
static Status keys_of(FuncCall *call, Str value, Terms *out)
{
    Status st = OK;
    Str rest = ag_is(value, IS_MAP | IS_LIST) ? ag_items(value) : value, item;

    while (ag_next(&rest, &item)) {
        if (ag_kind(item) == AG_STRING) {
            TRY(scope_charge(call->ctx, call->scope, 2 * sizeof item));
            array_push(call->scope, out, ag_string(item));
        }
        if (ag_kind(value) == AG_MAP)
            ag_next(&rest, &item);
    }
done:
    return st;
}

/* The right operand of ?, ?| or ?&. */
static Status wanted_keys(FuncCall *call, const Datum *operand, Terms *out)
{
    Str value = datum_str(operand);

    if (operand->type.oid != OID_AGTYPE) {
        array_push(call->scope, out, value);
        return OK;
    }
    return ag_kind(value) == AG_LIST
               ? keys_of(call, value, out)
               : cypher_type_error(call->ctx, "a list of keys", ag_kind(value));
}

/* The variant says whether all keys must exist. */
DATUM_KERNEL(func_agtype_exists)
{
    Status st = OK;
    Terms present = {0}, wanted = {0};
    uint32_t found = 0;

    TRY(keys_of(call, content_of(datum_str(arg)), &present));
    TRY(wanted_keys(call, &arg[1], &wanted));
    for (uint32_t i = 0; i < wanted.count; i++) {
        uint32_t at = 0;

        TRY(ctx_charge(call->ctx, present.count));
        while (at < present.count && !str_equal(present.data[at], wanted.data[i]))
            at++;
        found += at < present.count;
    }
    out->boolean = call->func->variant ? found == wanted.count : found > 0;
done:
    return st;
}

// --- index terms --------------------------------------------------------------------------------

enum { TERM_KEY = 'k', TERM_VALUE = 'v' };

static Status add_term(FuncCall *call, char kind, Str key, Str value, Terms *out)
{
    StrBuf term = {0};

    strbuf_append_char(&term, kind);
    /* A long key must leave room for the value. */
    strbuf_append(&term, key.ptr, MIN(key.len, TERM_BYTES_MAX / 2));
    if (value.len)
        ag_sort_key(&term, value);
    Status st = terms_add(call, out, strbuf_str(&term));

    strbuf_free(&term);
    return st;
}

/* A term for each scalar, with the nearest key above it. */
static Status add_values(FuncCall *call, Str key, Str value, Terms *out)
{
    Status st = OK;

    if (!ag_is(value, IS_MAP | IS_LIST))
        return add_term(call, TERM_VALUE, key, value, out);
    for (Str items = ag_items(value), item; ag_next(&items, &item);) {
        if (ag_kind(value) == AG_MAP) {
            key = ag_string(item);
            ag_next(&items, &item);
        }
        TRY(add_values(call, key, item, out));
    }
done:
    return st;
}

static Status add_keys(FuncCall *call, const Terms *keys, Terms *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < keys->count; i++)
        TRY(add_term(call, TERM_KEY, keys->data[i], (Str){0}, out));
done:
    return st;
}

static Status agtype_extract(FuncCall *call, const Datum *value, Terms *out)
{
    Status st = OK;
    Str content = content_of(datum_str(value));
    Terms keys = {0};

    TRY(keys_of(call, content, &keys));
    TRY(add_keys(call, &keys, out));
    TRY(add_values(call, STR(""), content, out));
done:
    return st;
}

static Status agtype_search(FuncCall *call, const char *op, const Datum *operand, TermSearch *out)
{
    Status st = OK;
    Terms terms = {0}, keys = {0};

    if (*op == '@') {
        TRY(add_values(call, STR(""), content_of(datum_str(operand)), &terms));
    } else {
        TRY(wanted_keys(call, operand, &keys));
        TRY(add_keys(call, &keys, &terms));
    }
    search_add_terms(call, out, &terms, strcmp(op, "?|") == 0 ? 1 : terms.count);
done:
    return st;
}

const TermOps agtype_terms = {" @> ? ?| ?& ", agtype_extract, agtype_search};
