// SPDX-License-Identifier: Apache-2.0
//
// The table of operations in a type descriptor. A new type is a row of types.def that names its
// TypeOps; vectors, sorting, hashing, keys, arrays and the storage tiers then handle its values.
// Immutable; any thread.
#ifndef DBASPOT_TYPES_OPS_H
#define DBASPOT_TYPES_OPS_H

#include "types/io.h"

/* The parameters of `input` and `receive`, and of `output` and `send`; contracts as in io.h. */
#define TYPE_READ_PARAMS                                                        \
    UNUSED Ctx *ctx, UNUSED Scope *scope, UNUSED SqlType type, UNUSED Str text, \
        UNUSED const TypeIoContext *io, UNUSED Datum *out
#define TYPE_WRITE_PARAMS \
    StrBuf *out, UNUSED SqlType type, const Vector *v, uint32_t row, UNUSED const TypeIoContext *io

/* *out comes with its type and is not NULL. */
typedef Status (*TypeInput)(Ctx *ctx, Scope *scope, SqlType type, Str text, const TypeIoContext *io,
                            Datum *out);

typedef struct TypeIo {
    TypeInput input;
    TypeOutput output;
    TypeInput receive;
    TypeOutput send;
} TypeIo;

typedef struct TypeOps {
    TypeIo io;
    /* For PHYS_STRING types whose order is not that of their bytes; the three agree (TYPES-1). */
    int (*compare)(Str a, Str b);
    uint64_t (*hash)(Str value);
    void (*sort_key)(StrBuf *out, Str value); /* memcmp order; need not be reversible */
    /* Validates the in-memory form, which Parquet files then store. NULL: they store the text. */
    Status (*check)(Ctx *ctx, Str value);
    bool unordered; /* has no equality or order in SQL */
} TypeOps;

extern const TypeOps embedding_ops;
extern const TypeOps array_ops, record_ops, jsonb_ops, range_ops, multirange_ops, inet_ops, lsn_ops,
    macaddr_ops, money_ops, timetz_ops, point_ops, jsonpath_ops, tsvector_ops, tsquery_ops,
    regconfig_ops, citext_ops, hstore_ops, agtype_ops;

/* `output` or `send` for a type whose values are held in that form. */
void type_write_bytes(TYPE_WRITE_PARAMS);
/* Ends an `input` or `receive`: copies the bytes to `scope`, within its memory budget. */
Status type_keep_bytes(Ctx *ctx, Scope *scope, Str bytes, Datum *out);

/* NULL for a basic type, and for anyarray, whose values are text. */
static inline const TypeOps *type_ops(Oid oid)
{
    const TypeInfo *info = type_info(oid);

    if (info == NULL)
        return NULL;
    return info->element ? &array_ops : info->ops;
}

static inline bool type_is_collatable(Oid oid)
{
    return type_info(type_info(oid)->element ? type_info(oid)->element : oid)->category == 'S';
}

static inline Str vector_str(const Vector *v, uint32_t row)
{
    return strview_str(&vector_at(v, StrView, row));
}

#endif
