// SPDX-License-Identifier: Apache-2.0
//
// The access method and operator classes of an index in the catalog.
// Any thread.
#ifndef DBASPOT_CATALOG_TYPES_INDEX_METHOD_H
#define DBASPOT_CATALOG_TYPES_INDEX_METHOD_H

#include "catalog/object.h"
#include "func/index/opclass.h"

static inline bool index_is_inverted(const Index *index)
{
    return index_methods[index->method].inverted;
}

/* Gives the geometric columns of an index that is about to be built the terms of
   func/index/cells.h, which those of exclusion constraints and of release 0.2.0 lack. Returns
   whether that changes its entries. */
bool index_add_cells(Scope *scope, Index *index);

/* Never NULL for an inverted index. */
const OpClass *index_opclass(const Index *index, uint32_t column);

/* A collation; or an extension, through an operator class for a type that is not its own. */
static inline bool index_uses(const Index *index, const Object *object)
{
    for (uint32_t i = 0; i < index->columns_count; i++) {
        if (index->columns[i].collation == object->oid)
            return true;
        if (object->kind != OBJECT_EXTENSION || !index_is_inverted(index))
            continue;
        const OpClass *opclass = index_opclass(index, i);
        if (str_is(object->name, opclass->extension) && !type_info(opclass->type)->extension)
            return true;
    }
    return false;
}

/* As declared: a deferrable key too. */
static inline bool index_is_unique(const Index *index)
{
    return index->unique || (index->deferrable && !index->exclusion);
}

/* Its constraint is checked after its entries are written. */
static inline bool index_is_checked_later(const Index *index)
{
    return index->exclusion || index->deferrable;
}

/* The name of an index's next column: a, a1, a2 if the `count` earlier ones have taken it. */
static inline Str index_distinct_name(Scope *scope, const Str *earlier, uint32_t count, Str wanted)
{
    Str name = wanted;

    for (uint32_t number = 1, i = 0; i < count;) {
        if (!str_equal(earlier[i++], name))
            continue;
        name = str_from(scope_printf(scope, "%.*s%u", (int)wanted.len, wanted.ptr, number++));
        i = 0;
    }
    return name;
}

#endif
