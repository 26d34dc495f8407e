// SPDX-License-Identifier: Apache-2.0
//
// An index with cells has a property, and twins of its geometric operator classes.
// See index_method.h.
#include "catalog/types/index_method.h"

#include "catalog/property/property.h"
#include "func/index/cells.h"

#define PROPERTY_CELLS "cells"

static const OpClass *declared_class(const Index *index, uint32_t column)
{
    return opclass_of(index->method, index->columns[column].opclass,
                      index->columns[column].key.type.oid);
}

bool index_has_cells(const Index *index)
{
    return index_is_inverted(index) && property_is_true(&index->object, PROPERTY_CELLS);
}

bool index_add_cells(Scope *scope, Index *index)
{
    bool is_geometric = false;

    for (uint32_t i = 0; index_is_inverted(index) && i < index->columns_count; i++)
        is_geometric |= opclass_with_cells(declared_class(index, i)) != NULL;
    if (!is_geometric || index->exclusion || index_has_cells(index))
        return false;
    property_set(scope, &index->object, "", (Property){PROPERTY_CELLS, "true"});
    return true;
}

const OpClass *index_opclass(const Index *index, uint32_t column)
{
    const OpClass *opclass = declared_class(index, column);
    bool is_by_x = opclass && opclass->terms == &point_terms;
    const OpClass *twin = is_by_x && index_has_cells(index) ? opclass_with_cells(opclass) : NULL;

    return twin ? twin : opclass;
}
