// SPDX-License-Identifier: Apache-2.0
//
// An array that is changed element by element. Assigning or appending an element takes constant
// amortized time, and the compact form (array.h) is made only when a reader asks for it. One
// thread.
#ifndef DBASPOT_TYPES_ARRAY_EDITOR_H
#define DBASPOT_TYPES_ARRAY_EDITOR_H

#include "types/array.h"

typedef struct ArrayEditor ArrayEditor;

/* Copies the array into a child of `scope`. */
Status array_editor_open(Ctx *ctx, Scope *scope, Str array, ArrayEditor **out);
void array_editor_close(ArrayEditor *editor);

const ArrayShape *array_editor_shape(const ArrayEditor *editor);
uint32_t array_editor_count(const ArrayEditor *editor);
/* Element `at`, row-major from 0. Its bytes last until the next change. */
Datum array_editor_get(const ArrayEditor *editor, uint32_t at);
/* The compact form, which lasts until the next change. It takes time in proportion to the array
 * only if the elements vary in length or some are NULL. */
Status array_editor_read(Ctx *ctx, ArrayEditor *editor, StrView *out);

/* The changes copy their values, which may be the array's own elements. After an error the array is
 * as before. */
Status array_editor_set(Ctx *ctx, ArrayEditor *editor, uint32_t at, const Datum *value);
/* Appends `gap` NULLs and then the values. REQUIRES: the array has one dimension. */
Status array_editor_append(Ctx *ctx, ArrayEditor *editor, uint32_t gap, const Datum *values,
                           uint32_t count);

/* For array_editor.c and array_splice.c, from array.c: the header of the compact form, which the
 * validity bitmap (if `has_nulls`) and the elements follow. */
size_t array_header_bytes(int32_t dimensions);
uint8_t *array_put_header(uint8_t *at, const ArrayView *array, bool has_nulls);
#define ARRAY_BYTES_MAX ((size_t)1 << 30)

#endif
