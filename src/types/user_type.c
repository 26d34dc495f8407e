// SPDX-License-Identifier: Apache-2.0
//
// What type_info tells of types that users make. It depends on the oid alone, so that it is the
// same for every database of the process; rows are made when first asked for, and kept. Any thread.
#include "base/hash.h"
#include "base/memory.h"
#include "types/range/range.h"

#include <stdatomic.h>

#define BUCKETS_COUNT 1024

typedef struct UserRow {
    struct UserRow *next;
    TypeInfo info;
} UserRow;

static _Atomic(UserRow *) buckets[BUCKETS_COUNT];

static TypeInfo describe_range(Oid oid)
{
    bool is_multirange = oid & RANGE_MULTIRANGE_DELTA;
    TypeInfo info = {.oid = oid, .length = -1, .phys = PHYS_STRING};

    if (oid & 1) {
        info.name = is_multirange ? "_multirange" : "_range";
        info.sql_name = is_multirange ? "multirange[]" : "range[]";
        info.category = 'A';
        info.element = oid - 1;
        return info;
    }
    info.name = info.sql_name = is_multirange ? "multirange" : "range";
    info.category = 'R';
    info.array = oid + 1;
    info.ops = is_multirange ? &multirange_ops : &range_ops;
    info.subtype = is_multirange ? oid - RANGE_MULTIRANGE_DELTA : user_range_bound_type(oid);
    return info;
}

static TypeInfo describe(Oid oid)
{
    bool is_row = oid >= OID_ROW_TYPE_MIN;

    if (user_range_bound_type(oid) && type_info(user_range_bound_type(oid)))
        return describe_range(oid);
    if (type_is_composite(oid))
        return (TypeInfo){.oid = oid,
                          .name = "record",
                          .sql_name = "record",
                          .category = 'C',
                          .length = -1,
                          .phys = PHYS_STRING,
                          .array = oid + 1,
                          .ops = &record_ops};
    if (oid & 1)
        return (TypeInfo){.oid = oid,
                          .name = is_row ? "_record" : "_enum",
                          .sql_name = is_row ? "record[]" : "enum[]",
                          .category = 'A',
                          .length = -1,
                          .phys = PHYS_STRING,
                          .element = oid - 1};
    return (TypeInfo){.oid = oid,
                      .name = "enum",
                      .sql_name = "enum",
                      .category = 'E',
                      .length = 4,
                      .phys = PHYS_INT64,
                      .array = oid + 1};
}

const TypeInfo *user_type_info(Oid oid)
{
    _Atomic(UserRow *) *bucket = &buckets[hash_u64(oid) % BUCKETS_COUNT];
    UserRow *first = atomic_load_explicit(bucket, memory_order_acquire);

    ASSERT(oid >= OID_USER_TYPE_MIN);
    for (const UserRow *row = first; row; row = row->next) {
        if (row->info.oid == oid)
            return &row->info;
    }
    UserRow *made = mem_alloc_zero(sizeof *made);
    made->info = describe(oid);
    made->next = first;
    /* Two threads may make the same row: both say the same. */
    while (!atomic_compare_exchange_weak(bucket, &made->next, made))
        ;
    return &made->info;
}
