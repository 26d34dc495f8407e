// SPDX-License-Identifier: Apache-2.0
//
// The functions of ltree that take paths apart and put them together.
// See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/contrib/ltree.h"

static Str without_first(Str path, int64_t count)
{
    for (Str label; count > 0 && ltree_next_label(&path, &label);)
        count--;
    return path;
}

static Str first_labels(Str path, int64_t count)
{
    Str rest = without_first(path, count);

    return str_make(path.ptr, path.len - rest.len - (rest.len > 0 && count > 0));
}

static Status return_labels(FuncCall *call, Str path, int64_t start, int64_t end, Datum *out)
{
    if (start < 0 || start >= ltree_levels(path) || start > end)
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "invalid positions");
    return kernel_return(first_labels(without_first(path, start), end - start), out);
}

DATUM_KERNEL(func_ltree_nlevel)
{
    out->int32 = (int32_t)ltree_levels(datum_str(arg));
    return OK;
}

DATUM_KERNEL(func_ltree_subltree)
{
    return return_labels(call, datum_str(arg), arg[1].int32, arg[2].int32, out);
}

/* A negative offset counts from the end, and a negative length leaves so many labels off. */
DATUM_KERNEL(func_ltree_subpath)
{
    int64_t levels = ltree_levels(datum_str(arg));
    int64_t start = arg[1].int32 < 0 ? levels + arg[1].int32 : arg[1].int32, end = levels;

    if (start < 0) /* as PostgreSQL does, once more */
        start += levels;
    if (call->args_count > 2)
        end = arg[2].int32 + (arg[2].int32 < 0 ? levels : start);
    return return_labels(call, datum_str(arg), start, end, out);
}

DATUM_KERNEL(func_ltree_index)
{
    Str wanted = datum_str(&arg[1]);
    int32_t at = call->args_count > 2 ? arg[2].int32 : 0;

    if (at < 0)
        at = MAX((int32_t)ltree_levels(datum_str(arg)) + at, 0);
    out->int32 = -1;
    for (Str rest = without_first(datum_str(arg), at); rest.len && wanted.len; at++) {
        if (ltree_starts_with(rest, wanted)) {
            out->int32 = at;
            break;
        }
        rest = without_first(rest, 1);
    }
    return OK;
}

/* Joins its arguments, which are paths or their text. */
DATUM_KERNEL(func_ltree_concat)
{
    Status st = OK;
    StrBuf *path = kernel_buffer(call);

    for (uint32_t i = 0; i < call->args_count; i++) {
        Str part = datum_str(&arg[i]);

        if (arg[i].type.oid != OID_LTREE)
            TRY(ltree_check(call->ctx, part));
        strbuf_append_c(path, path->len && part.len ? "." : "");
        strbuf_append_str(path, part);
    }
    if (path->len > LTREE_LEVELS_MAX) /* it may have too many labels */
        TRY(ltree_check(call->ctx, strbuf_str(path)));
    TRY(kernel_return(strbuf_str(path), out));
done:
    return st;
}

/* The longest path that lies above all of them. NULL if one is empty. */
DATUM_KERNEL(func_ltree_lca)
{
    Status st = OK;
    DatumList paths = {(Datum *)arg, call->args_count, call->args_count};
    int64_t count = LTREE_LEVELS_MAX;

    if (arg->type.oid == OID_LTREE_ARRAY)
        TRY(kernel_plain_elements(call, arg, &paths));
    for (uint32_t i = 0; i < paths.count; i++) {
        Str first = datum_str(paths.data), path = datum_str(&paths.data[i]), a, b;
        int64_t shared = 0;

        count = MIN(count, (int64_t)ltree_levels(path) - 1);
        while (ltree_next_label(&first, &a) && ltree_next_label(&path, &b) && str_equal(a, b))
            shared++;
        count = MIN(count, shared);
    }
    if (paths.count == 0 || count < 0)
        return kernel_return_null(out);
    TRY(kernel_return(first_labels(datum_str(paths.data), count), out));
done:
    return st;
}
