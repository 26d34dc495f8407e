// SPDX-License-Identifier: Apache-2.0
//
// Look-ups by key in the system views that grow with the schema. A view's function calls these to
// skip objects that cannot give a wanted row. The query still applies its filter. Any thread.
#ifndef DBASPOT_CATALOG_VIEW_KEYS_H
#define DBASPOT_CATALOG_VIEW_KEYS_H

#include "catalog/system_views.h"

/* As catalog_each, for the objects that the scan's key leaves. */
void view_each(RowWriter *writer, ObjectKind kind, bool (*visit)(void *arg, const Object *),
               void *arg);
/* The same for the parts of the tables that it leaves. REQUIRES: all keys name tables. */
void view_each_part(RowWriter *writer, ObjectKind kind, bool (*visit)(void *arg, const Object *),
                    void *arg);
/* The same question about a built-in relation or type. */
bool view_wants(const RowWriter *writer, Oid oid, const char *name);
/* False if the key is an oid that no built-in relation or function has. */
bool view_wants_built_in(const RowWriter *writer);
/* The key, if it is a name; otherwise its ptr is NULL. */
Str view_wanted_name(const RowWriter *writer);

#endif
