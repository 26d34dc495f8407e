// SPDX-License-Identifier: Apache-2.0
//
// Kernels written for one row of Datums, for functions whose work outweighs the call. The body
// follows the macro. `arg` holds the arguments, numerics with their own scale; `out` comes zeroed
// with the result type. Memory from call->scope lasts for the row, and the result is copied.
#ifndef DBASPOT_FUNC_DATUM_KERNEL_H
#define DBASPOT_FUNC_DATUM_KERNEL_H

#include "base/array.h"
#include "func/elements.h"
#include "func/rows.h"

typedef Status (*DatumFunc)(FuncCall *call, const Datum *arg, Datum *out);
Status kernel_each_row(FuncCall *call, const Vector *const *args, uint32_t rows, DatumFunc func,
                       Vector *out);

#define DATUM_KERNEL(name)                                                  \
    static Status name##_row(FuncCall *call, const Datum *arg, Datum *out); \
    Status name(KERNEL_PARAMS)                                              \
    {                                                                       \
        return kernel_each_row(call, args, rows, name##_row, out);          \
    }                                                                       \
    static Status name##_row(UNUSED FuncCall *call, UNUSED const Datum *arg, Datum *out)

typedef ARRAY(Datum) DatumList;
/* Appends in call->scope, within its memory budget. */
Status kernel_push(FuncCall *call, DatumList *list, Datum value);

/* A set-returning function whose body appends all its values to `out`, row by row. */
typedef Status (*DatumSetFunc)(FuncCall *call, const Datum *arg, DatumList *out);
Status kernel_materialize(FuncCall *call, const Datum *args, uint32_t args_count, DatumSetFunc func,
                          Batch *out, bool *finished);

#define DATUM_SET(name)                                                                         \
    static Status name##_rows(FuncCall *call, const Datum *arg, DatumList *out);                \
    Status name(FuncCall *call, const Datum *args, uint32_t args_count, Batch *out, bool *done) \
    {                                                                                           \
        return kernel_materialize(call, args, args_count, name##_rows, out, done);              \
    }                                                                                           \
    static Status name##_rows(FuncCall *call, UNUSED const Datum *arg, DatumList *out)

/* An empty buffer that is freed with call->scope. */
StrBuf *kernel_buffer(FuncCall *call);
/* The elements of an array of any shape. */
Status kernel_elements(FuncCall *call, const Datum *array, DatumList *out);
/* The same for an array that must have at most one dimension (2202E) and no NULL (22004). */
Status kernel_plain_elements(FuncCall *call, const Datum *array, DatumList *out);
/* A one-dimensional array of out->type. */
Status kernel_return_array(FuncCall *call, const DatumList *elements, Datum *out);

/* Keys and values in turn, from one text array of pairs or from two arrays. */
Status kernel_pairs(FuncCall *call, const Datum *arg, DatumList *out);
/* Runs another kernel on one row. It shares call->state, and its result is of out->type. */
Status kernel_apply(FuncCall *call, FuncKernel kernel, const Datum *arg, uint32_t count,
                    Datum *out);
/* The text of a session setting; `fallback` if there is no session or no such setting. */
Status kernel_setting(FuncCall *call, const char *name, const char *fallback, Str *out);

/* Keeps what `compile` makes of an argument (a path, a query) in call->state while it is unchanged.
 */
typedef Status (*KernelCompile)(Ctx *ctx, Scope *scope, Str source, void **out);
Status kernel_compiled(FuncCall *call, Str source, KernelCompile compile, void **out);

static inline Status kernel_return(Str bytes, Datum *out)
{
    out->string = kernel_string(bytes);
    return OK;
}

static inline Status kernel_return_null(Datum *out)
{
    out->is_null = true;
    return OK;
}

#endif
