// SPDX-License-Identifier: Apache-2.0
//
// Changing the reference system of a geometry, for the kernels that do so.
// The thread of the call.
#ifndef DBASPOT_FUNC_SPATIAL_TRANSFORM_H
#define DBASPOT_FUNC_SPATIAL_TRANSFORM_H

#include "func/spatial/spatial.h"

/* In place. It keeps the last transformation in call->state. */
Status spatial_transform_to(FuncCall *call, Geometry *geometry, int32_t srid);

#endif
