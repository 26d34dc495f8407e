// SPDX-License-Identifier: Apache-2.0
//
// Which column of a table or view each column of a view passes on unchanged. PostgREST and its
// relatives read this from pg_rewrite.ev_action to follow keys through views. Any thread.
#ifndef DBASPOT_CATALOG_PROPERTY_ORIGINS_H
#define DBASPOT_CATALOG_PROPERTY_ORIGINS_H

#include "catalog/property/property.h"

typedef struct ColumnOrigins {
    const Oid *relations; /* 0: the column is computed */
    const int16_t *attnums;
    uint32_t count;
} ColumnOrigins;

/* Records them in `holder`, which is the view or the table of a materialized view. */
void origins_record(Scope *scope, const Catalog *catalog, const View *view, ColumnOrigins origins,
                    Object *holder);
/* The target list in the notation of PostgreSQL's node trees. NULL if none was recorded. */
const char *origins_node_tree(Scope *scope, const Catalog *catalog, const View *view,
                              const Object *holder);

#endif
