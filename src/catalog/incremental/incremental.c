// SPDX-License-Identifier: Apache-2.0
//
// See incremental.h. Numbers are stored in the properties as decimal text.
// Objects without these properties keep their stored form.
#include "catalog/incremental/incremental.h"

#include "catalog/property/property.h"

#include <stdlib.h>

#define PROPERTY_STATE "incremental.state"
#define PROPERTY_VIEW  "incremental.view."

RelationId incremental_state_relation(const Object *object)
{
    const char *text = object ? property_get(object, PROPERTY_STATE) : NULL;

    return text ? (RelationId)strtoul(text, NULL, 10) : 0;
}

void incremental_set_state_relation(Scope *scope, Object *view, RelationId relation)
{
    property_set(scope, view, "", (Property){PROPERTY_STATE, scope_printf(scope, "%u", relation)});
}

bool incremental_next_view(Str *rest, Oid *view)
{
    Property found;

    if (!property_next(rest, PROPERTY_VIEW, &found))
        return false;
    *view = (Oid)strtoul(found.name, NULL, 10);
    return true;
}

bool incremental_is_source(const Table *table)
{
    Str rest = table->object.properties;
    Oid view;

    return rest.len && incremental_next_view(&rest, &view);
}

void incremental_subscribe(Scope *scope, Object *table, Oid view, bool subscribed)
{
    property_set(scope, table, PROPERTY_VIEW,
                 (Property){scope_printf(scope, "%u", view), subscribed ? "true" : NULL});
}

bool incremental_reads_column(const Table *view, const Table *source, uint32_t position)
{
    for (uint32_t i = 0; i < view->definition->sources_count; i++) {
        const ViewSource *named = &view->definition->sources[i];
        for (uint32_t k = position; named->oid == source->object.oid && k < named->columns_count;
             k++) {
            if (named->column_ids[k] != source->columns[position].id)
                continue;
            if (named->column_used[k])
                return true;
            break;
        }
    }
    return false;
}

uint32_t incremental_source_number(const Table *view, Oid table)
{
    for (uint32_t i = 0; i < view->definition->sources_count; i++) {
        if (view->definition->sources[i].oid == table)
            return i;
    }
    return UINT32_MAX;
}
