// SPDX-License-Identifier: Apache-2.0
//
// The extension intarray: integer arrays as lists and as sets. An array is read in storage order,
// and must have no NULLs. See datum_kernel.h.
#include "types/contrib/intarray.h"
#include "func/datum_kernel.h"

#include <stdlib.h>

static int compare_values(const void *a, const void *b)
{
    int32_t x = ((const Datum *)a)->int32, y = ((const Datum *)b)->int32;

    return (x > y) - (x < y);
}

static int compare_descending(const void *a, const void *b)
{
    return compare_values(b, a);
}

static void sort(DatumList *list, bool descending)
{
    if (list->count > 1)
        qsort(list->data, list->count, sizeof(Datum),
              descending ? compare_descending : compare_values);
}

static void drop_repeats(DatumList *list)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < list->count; i++) {
        if (kept == 0 || list->data[i].int32 != list->data[kept - 1].int32)
            list->data[kept++] = list->data[i];
    }
    list->count = kept;
}

static bool has_value(const DatumList *sorted, const Datum *value)
{
    return sorted->count &&
           bsearch(value, sorted->data, sorted->count, sizeof(Datum), compare_values);
}

/* Appends the elements of an array, or an integer. */
static Status append(FuncCall *call, const Datum *value, DatumList *out)
{
    Status st = OK;
    DatumList elements;

    if (value->type.oid == OID_INT4)
        return kernel_push(call, out, *value);
    TRY(kernel_elements(call, value, &elements));
    for (uint32_t i = 0; i < elements.count; i++) {
        if (elements.data[i].is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
        TRY(kernel_push(call, out, elements.data[i]));
    }
done:
    return st;
}

DATUM_KERNEL(func_intarray_count)
{
    ArrayView view;

    array_view(datum_str(arg), &view);
    out->int32 = (int32_t)view.count;
    return OK;
}

/* The variant says whether it descends. */
DATUM_KERNEL(func_intarray_sort)
{
    Status st = OK;
    DatumList list = {0};
    bool descending = call->func->variant;
    ArrayView view;

    TRY(append(call, arg, &list));
    if (call->args_count > 1 && list.count > 1) {
        descending = str_equal_nocase(datum_str(&arg[1]), STR("desc"));
        if (!descending && !str_equal_nocase(datum_str(&arg[1]), STR("asc")))
            FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
                 "second parameter must be \"ASC\" or \"DESC\"");
    }
    sort(&list, descending);
    array_view(datum_str(arg), &view);
    ArrayShape shape = array_shape(&view);
    TRY(array_make(call->ctx, call->scope, sql_type(OID_INT4), &shape, list.data, &out->string));
done:
    return st;
}

DATUM_KERNEL(func_intarray_uniq)
{
    DatumList list = {0};
    Status st = append(call, arg, &list);

    drop_repeats(&list);
    return st == OK ? kernel_return_array(call, &list, out) : st;
}

DATUM_KERNEL(func_intarray_idx)
{
    DatumList list = {0};
    Status st = append(call, arg, &list);

    for (uint32_t i = 0; out->int32 == 0 && i < list.count; i++)
        out->int32 = list.data[i].int32 == arg[1].int32 ? (int32_t)i + 1 : 0;
    return st;
}

/* A negative start counts from the end, and a negative length leaves so many elements off. */
DATUM_KERNEL(func_intarray_subarray)
{
    DatumList list = {0}, part = {0};
    Status st = append(call, arg, &list);
    int64_t count = list.count, length = call->args_count > 2 ? arg[2].int32 : 0;
    int64_t start = arg[1].int32 < 0 ? count + arg[1].int32 : MAX(arg[1].int32 - 1, 0);
    int64_t end = MIN(length + (length > 0 ? start : count), count);

    start = MAX(start, 0);
    if (start < end)
        part = (DatumList){list.data + start, (uint32_t)(end - start), (uint32_t)(end - start)};
    return st == OK ? kernel_return_array(call, &part, out) : st;
}

/* The variant says whether the result is a set: sorted, and without repeats. */
DATUM_KERNEL(func_intarray_concat)
{
    Status st = OK;
    DatumList list = {0};

    for (uint32_t i = 0; i < call->args_count; i++)
        TRY(append(call, &arg[i], &list));
    if (call->func->variant) {
        sort(&list, false);
        drop_repeats(&list);
    }
    TRY(kernel_return_array(call, &list, out));
done:
    return st;
}

/* The elements that the right operand has (variant '&') or lacks ('-'). Two arrays give a set. */
DATUM_KERNEL(func_intarray_filter)
{
    Status st = OK;
    DatumList list = {0}, others = {0};
    uint32_t kept = 0;

    TRY(append(call, &arg[0], &list));
    TRY(append(call, &arg[1], &others));
    sort(&others, false);
    for (uint32_t i = 0; i < list.count; i++) {
        if (has_value(&others, &list.data[i]) == (call->func->variant == '&'))
            list.data[kept++] = list.data[i];
    }
    list.count = kept;
    if (arg[1].type.oid != OID_INT4) {
        sort(&list, false);
        drop_repeats(&list);
    }
    TRY(kernel_return_array(call, &list, out));
done:
    return st;
}

/* The variant is the operator's first character: @>, <@ or &&. */
DATUM_KERNEL(func_intarray_contains)
{
    Status st = OK;
    DatumList whole = {0}, part = {0};
    bool is_commuted = call->func->variant == '<';
    uint32_t found = 0;

    TRY(append(call, &arg[is_commuted], &whole));
    TRY(append(call, &arg[!is_commuted], &part));
    sort(&whole, false);
    for (uint32_t i = 0; i < part.count; i++)
        found += has_value(&whole, &part.data[i]);
    out->boolean = call->func->variant == '&' ? found > 0 : found == part.count;
done:
    return st;
}

/* The same elements, each as often, in any order. The variant negates it. */
DATUM_KERNEL(func_intarray_same)
{
    Status st = OK;
    DatumList lists[2] = {0};

    for (int i = 0; i < 2; i++) {
        TRY(append(call, &arg[i], &lists[i]));
        sort(&lists[i], false);
    }
    bool is_same = lists[0].count == lists[1].count;
    for (uint32_t i = 0; is_same && i < lists[0].count; i++)
        is_same = lists[0].data[i].int32 == lists[1].data[i].int32;
    out->boolean = is_same != (call->func->variant != 0);
done:
    return st;
}

static Status compile_query(Ctx *ctx, Scope *scope, Str text, void **out)
{
    WordQuery *query = NULL;
    Status st = word_query_parse(ctx, scope, text, query_int_read_word, &query);

    *out = query;
    return st;
}

static bool has_number(const void *sorted, Str word)
{
    return has_value(sorted, &(Datum){.int32 = (int32_t)strtol(word.ptr, NULL, 10)});
}

DATUM_KERNEL(func_intarray_match)
{
    Status st = OK;
    bool is_commuted = arg->type.oid == OID_QUERY_INT;
    DatumList list = {0};
    void *query;

    TRY(append(call, &arg[is_commuted], &list));
    TRY(kernel_compiled(call, datum_str(&arg[!is_commuted]), compile_query, &query));
    sort(&list, false);
    out->boolean = word_query_holds(query, has_number, &list);
done:
    return st;
}
