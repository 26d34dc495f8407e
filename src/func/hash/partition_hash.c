// SPDX-License-Identifier: Apache-2.0
//
// Combines the hashes of a key's columns, with PostgreSQL's seed and constants.
// See partition_hash.h.
#include "func/hash/partition_hash.h"

#include "func/datum_kernel.h"
#include "func/func_int.h"
#include "func/hash/jenkins.h"
#include "types/array.h"
#include "types/blanks.h"
#include "types/collation/key_collation.h"
#include "types/scalar/lsn.h"

bool partition_hash_supports(Oid type)
{
    return jenkins_supports(type);
}

uint64_t partition_hash_add(uint64_t hash, const Datum *value)
{
    if (value->is_null)
        return hash;
    uint64_t own = value->type.oid == PARTITION_HASH_TYPE
                       ? lsn_number(datum_str(value))
                       : jenkins_hash(value, PARTITION_HASH_SEED);

    return hash ^ (own + UINT64_C(0x49a0f4dd15e5a8e3) + (hash << 54) + (hash >> 7));
}

typedef struct SortKeys {
    const Collator *collator;
    Ctx *ctx; /* NULL: making them cannot be cancelled */
    Status status;
} SortKeys;

static uint64_t hash_sort_key(const Datum *value, SortKeys *keys)
{
    uint64_t hash = 1;
    StrBuf key = {0};
    ArrayView view;

    if (value->is_null || keys->status != OK)
        return 0;
    if (type_info(value->type.oid)->element) {
        array_view(datum_str(value), &view);
        for (uint32_t i = 0; i < view.count; i++) {
            Datum element = array_get(&view, i);

            hash = hash * 31 + hash_sort_key(&element, keys);
        }
        return hash;
    }
    Str text = significant_bytes(value->type.oid, datum_str(value));

    if (keys->ctx)
        keys->status = collator_sort_key(keys->ctx, (Collator *)keys->collator, text, &key);
    else
        collator_append_key(keys->collator, text, &key);
    strbuf_append_char(&key, '\0');
    Datum bytes = datum_string(OID_BYTEA, strbuf_str(&key));

    hash = jenkins_hash(&bytes, PARTITION_HASH_SEED);
    strbuf_free(&key);
    return hash;
}

static Datum collated_hash(const Datum *value, SortKeys *keys)
{
    return (Datum){.type = sql_type(PARTITION_HASH_TYPE),
                   .is_null = value->is_null,
                   .string = lsn_value(hash_sort_key(value, keys))};
}

Datum partition_hash_collated(const Datum *value, Str locale)
{
    return collated_hash(value,
                         &(SortKeys){.collator = key_collation_get(locale, (Str){0})->collator});
}

static Status open_collator(Ctx *ctx, Scope *scope, Str locale, void **out)
{
    return collator_open(ctx, scope, locale.ptr, (Collator **)out);
}

DATUM_KERNEL(func_collated_hash)
{
    void *collator;
    Status st = kernel_compiled(call, datum_str(&arg[1]), open_collator, &collator);

    if (st != OK)
        return st;
    SortKeys keys = {.collator = collator, .ctx = call->ctx};
    *out = collated_hash(&arg[0], &keys);
    return keys.status;
}

DATUM_KERNEL(func_partition_hash)
{
    out->string = lsn_value((uint64_t)arg[1].int64);
    return OK;
}

/* (table, modulus, remainder, key columns ...) */
Status func_satisfies_hash_partition(FuncCall *call, const Vector *const *args, uint32_t rows,
                                     Vector *out)
{
    Status st = OK;

    for (uint32_t row = 0; row < rows; row++) {
        Datum modulus = datum_from_vector(args[1], row),
              remainder = datum_from_vector(args[2], row);
        bool known = !modulus.is_null && !remainder.is_null;
        uint64_t hash = 0;
        if (known && (remainder.int32 < 0 || remainder.int32 >= modulus.int32))
            FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
                 "remainder for hash partition must be at least zero and less than modulus");
        for (uint32_t i = 3; i < call->args_count; i++) {
            Datum value = datum_from_vector(args[i], row);
            hash = partition_hash_add(hash, &value);
        }
        vector_flat(out, uint8_t)[row] =
            known && hash % (uint64_t)modulus.int32 == (uint64_t)remainder.int32;
    }
done:
    return st;
}
