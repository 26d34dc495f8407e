// SPDX-License-Identifier: Apache-2.0
//
// The rows that user-defined code adds to the system views. Private to the catalog layer; any
// thread that may read the catalog handle.
#ifndef DBASPOT_CATALOG_ROUTINE_VIEWS_H
#define DBASPOT_CATALOG_ROUTINE_VIEWS_H

#include "catalog/routine/routine.h"
#include "catalog/view_int.h"

Status view_user_routines(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
Status view_user_aggregates(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
Status view_user_operators(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
Status view_user_casts(Ctx *ctx, RowWriter *writer, const Catalog *catalog);
Status view_trigger_constraints(Ctx *ctx, RowWriter *writer, const Catalog *catalog);

/* The columns of pg_proc for names, modes and defaults. */
void view_write_params(RowWriter *w, const RoutineParam *params, uint32_t count);

#endif
