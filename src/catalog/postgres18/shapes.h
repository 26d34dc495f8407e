// SPDX-License-Identifier: Apache-2.0
//
// The system views as PostgreSQL 18 has them. A view that differs has a second SystemView, which
// shares the function or query of the first unless it has a query_text_18. Any thread.
#ifndef DBASPOT_CATALOG_POSTGRES18_SHAPES_H
#define DBASPOT_CATALOG_POSTGRES18_SHAPES_H

#include "catalog/system_views.h"

/* Of a view that was defined under postgres_version = 18, and reads the catalogs in that shape. */
#define PROPERTY_POSTGRES_18 "postgres_18"

/* The view's list of columns in version 18; NULL if it is the same. */
const char *shape_18_columns(Scope *scope, const SystemView *view);

static inline const SystemView *system_view_shape(const SystemView *view, bool is_18)
{
    return view && is_18 && view->shape_18 ? view->shape_18 : view;
}

/* Whether the rows are wanted as version 18 has them. */
bool writer_is_18(const RowWriter *writer);

#endif
