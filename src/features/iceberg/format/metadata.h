// SPDX-License-Identifier: Apache-2.0
//
// Iceberg's table metadata, format version 2, as JSON. It depends only on the state, so it can be
// written again after a crash. Any thread.
#ifndef DBASPOT_ICEBERG_FORMAT_METADATA_H
#define DBASPOT_ICEBERG_FORMAT_METADATA_H

#include "features/iceberg/format/state.h"
#include "types/type.h"

/* Iceberg's name for the type of a column, which is a string for any that it lacks. */
const char *metadata_type_name(Scope *scope, SqlType type);
void metadata_put_schema(StrBuf *out, const PublishedSchema *schema);
/* REQUIRES: the state has a snapshot. */
void metadata_put_table(StrBuf *out, const TablePlace *place, const PublishedState *state);

#endif
