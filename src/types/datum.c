// SPDX-License-Identifier: Apache-2.0
//
// Single values and their way into and out of vectors: see datum.h. The value's bytes are the same
// in both.
#include "types/datum.h"
#include "types/numeric.h"

static_assert(sizeof(((Datum *)NULL)->bytes) >= sizeof(Numeric), "the widest value fits");

Datum datum_copy(Scope *scope, const Datum *datum)
{
    Datum copy = *datum;

    StrView *view = datum_payload(&copy);
    if (view)
        view->ptr = scope_strndup(scope, view->ptr, view->len);
    return copy;
}

Datum datum_from_vector(const Vector *v, uint32_t row)
{
    Datum datum = {.type = v->type};
    uint32_t at = vector_index(v, row);
    size_t bytes = phys_size[v->phys];

    datum.is_null = v->validity && !bitmap_get(v->validity, at);
    if (datum.is_null)
        return datum;
    const char *value = (const char *)v->values + at * bytes;
    switch (bytes) { /* a constant size spares a call */
    case 4: memcpy(datum.bytes, value, 4); break;
    case 8: memcpy(datum.bytes, value, 8); break;
    case 16: memcpy(datum.bytes, value, 16); break;
    default: memcpy(datum.bytes, value, bytes); break;
    }
    return datum;
}

void datum_to_vector(const Datum *datum, Scope *scope, Vector *out)
{
    vector_init_const(out, scope, datum->type, datum->is_null ? NULL : datum->bytes);
}

Str datum_flat_bytes(const Datum *datum)
{
    if (datum->is_null)
        return (Str){0};
    PhysType phys = type_phys(datum->type);
    if (phys == PHYS_STRING || value_payload(phys, datum->bytes))
        return strview_str(&datum->string);
    return str_make((const char *)datum->bytes, phys_size[phys]);
}

bool datum_from_flat_bytes(Str bytes, Datum *out)
{
    PhysType phys = type_phys(out->type);

    if (phys == PHYS_STRING) {
        out->string = strview_make(bytes.ptr, bytes.len);
        return true;
    }
    if (bytes.len != phys_size[phys])
        return phys == PHYS_NUMERIC && numeric_view_long(bytes, &out->numeric);
    memcpy(out->bytes, bytes.ptr, bytes.len);
    return phys != PHYS_NUMERIC || ((uint32_t)out->numeric.kind < NUMERIC_LONG &&
                                    (uint32_t)out->numeric.scale <= NUMERIC_PRECISION_MAX);
}
