// SPDX-License-Identifier: Apache-2.0
//
// See incremental.h. Numbers are stored in the properties as decimal text.
// Objects without these properties keep their stored form.
#include "catalog/incremental/incremental.h"

#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "catalog/security/policy.h"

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

bool incremental_is_subscribed(Scope *scope, const Object *table, Oid view)
{
    return table->properties.len &&
           property_get(table, scope_printf(scope, PROPERTY_VIEW "%u", view));
}

// --- sources ------------------------------------------------------------------------------------

uint32_t incremental_source_number(const Relations *sources, Oid relation)
{
    for (uint32_t i = 0; i < sources->count; i++) {
        if (sources->data[i]->oid == relation)
            return i;
    }
    return UINT32_MAX;
}

/* NULL for a type, which a view's sources can name too. */
static const Object *find_relation(const Catalog *catalog, const ViewSource *source)
{
    const Object *object = catalog_by_oid(catalog, source->oid);

    return object && object->kind != OBJECT_TYPE ? object : NULL;
}

Relations incremental_sources(const Catalog *catalog, Scope *scope, const Table *view)
{
    Relations sources = {0};

    for (uint32_t i = 0; i < view->definition->sources_count; i++) {
        const Object *object = find_relation(catalog, &view->definition->sources[i]);
        if (object)
            array_push(scope, &sources, object);
    }
    for (uint32_t i = 0; i < sources.count; i++) {
        const View *inner = (const View *)sources.data[i];
        for (uint32_t k = 0; sources.data[i]->kind == OBJECT_VIEW && k < inner->sources_count;
             k++) {
            const Object *object = find_relation(catalog, &inner->sources[k]);
            if (object && incremental_source_number(&sources, object->oid) == UINT32_MAX)
                array_push(scope, &sources, object);
        }
    }
    return sources;
}

static bool names_column(const View *view, const Table *source, uint32_t position)
{
    for (uint32_t i = 0; i < view->sources_count; i++) {
        const ViewSource *named = &view->sources[i];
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

bool incremental_reads_column(const Table *view, const Relations *sources, const Table *source,
                              uint32_t position)
{
    for (uint32_t i = 0; i < sources->count; i++) {
        if (sources->data[i]->kind == OBJECT_VIEW &&
            names_column((const View *)sources->data[i], source, position))
            return true;
    }
    return names_column(view->definition, source, position);
}

void incremental_add_partitions(const Catalog *catalog, Scope *scope, Relations *relations)
{
    for (uint32_t i = 0; i < relations->count; i++) {
        ClassObjects links =
            catalog_parts(catalog, scope, OBJECT_PARTITION, relations->data[i]->oid);
        for (uint32_t k = 0; k < links.count; k++) {
            const Object *table =
                catalog_by_oid(catalog, ((const Partition *)links.data[k])->table);
            if (table)
                array_push(scope, relations, table);
        }
    }
}

uint32_t incremental_level(const Catalog *catalog, Scope *scope, const Object *object)
{
    Relations views = {0};
    uint32_t level = 0;

    if (incremental_state_relation(object))
        array_push(scope, &views, object);
    for (; views.count && level <= INCREMENTAL_LEVELS_MAX; level++) {
        Relations below = {0};
        for (uint32_t i = 0; i < views.count; i++) {
            Relations sources = incremental_sources(catalog, scope, (const Table *)views.data[i]);
            for (uint32_t k = 0; k < sources.count; k++) {
                if (incremental_state_relation(sources.data[k]) &&
                    incremental_source_number(&below, sources.data[k]->oid) == UINT32_MAX)
                    array_push(scope, &below, sources.data[k]);
            }
        }
        views = below;
    }
    return level;
}

/* `role` reads the query's sources. `owner` is the incremental view's, and so the invoker. */
static Status refuse_policies(Ctx *ctx, const Catalog *catalog, const View *query, Oid role,
                              Oid owner)
{
    Status st = ctx_check_cancel(ctx);

    for (uint32_t i = 0; st == OK && i < query->sources_count; i++) {
        const Object *source = find_relation(catalog, &query->sources[i]);
        if (source && source->kind == OBJECT_VIEW) {
            bool is_invokers = property_is_true(source, PROPERTY_OPTION "security_invoker");
            st = refuse_policies(ctx, catalog, (const View *)source,
                                 is_invokers ? owner : source->owner, owner);
        } else if (source) {
            st =
                row_security_refuse(ctx, catalog, role, source, "an incremental materialized view");
        }
    }
    return st;
}

Status incremental_refuse_policies(Ctx *ctx, const Catalog *catalog, const Table *view)
{
    return refuse_policies(ctx, catalog, view->definition, view->object.owner, view->object.owner);
}
