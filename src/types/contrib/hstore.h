// SPDX-License-Identifier: Apache-2.0
//
// Values of hstore, which have the form of a jsonb object (types/jsonb.h).
// Any thread.
#ifndef DBASPOT_TYPES_CONTRIB_HSTORE_H
#define DBASPOT_TYPES_CONTRIB_HSTORE_H

#include "types/datum.h"

/* From keys and values in turn. The first of equal keys counts; a NULL key is 22004. */
Status hstore_make(Ctx *ctx, Scope *scope, const Datum *texts, uint32_t count, Datum *out);
/* The value of pair `at`, as text. */
Datum hstore_value(Str hstore, uint32_t at);

#endif
