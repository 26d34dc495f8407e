// SPDX-License-Identifier: Apache-2.0
//
// An index with cells has a property, and twins of its geometric operator classes.
// See index_method.h.
#include "catalog/types/index_method.h"

#include "catalog/property/property.h"
#include "func/index/cells.h"
#include "types/contrib/cube.h"

static const OpClass *declared_class(const Index *index, uint32_t column)
{
    return opclass_of(index->method, index->columns[column].opclass,
                      index->columns[column].key.type.oid);
}

/* The property that says whether a column of the class has cells. Cubes got theirs later. */
static const char *cells_property(const OpClass *opclass)
{
    return opclass->type == OID_CUBE ? "cube_cells" : "cells";
}

bool index_add_cells(Scope *scope, Index *index)
{
    bool is_changed = false;

    if (!index_is_inverted(index) || index->exclusion)
        return false;
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const OpClass *twin = opclass_with_cells(declared_class(index, i));

        if (twin == NULL || property_is_true(&index->object, cells_property(twin)))
            continue;
        property_set(scope, &index->object, "", (Property){cells_property(twin), "true"});
        is_changed = true;
    }
    return is_changed;
}

const OpClass *index_opclass(const Index *index, uint32_t column)
{
    const OpClass *opclass = declared_class(index, column);
    bool has_cells = opclass && opclass->terms == &point_terms &&
                     property_is_true(&index->object, cells_property(opclass));
    const OpClass *twin = has_cells ? opclass_with_cells(opclass) : NULL;

    return twin ? twin : opclass;
}
