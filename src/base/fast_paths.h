// SPDX-License-Identifier: Apache-2.0
//
// The values of dbaspot.fast_paths, which the optimiser, the executor and storage obey.
// They are in the order of the choices in settings.def.
#ifndef DBASPOT_BASE_FAST_PATHS_H
#define DBASPOT_BASE_FAST_PATHS_H

typedef enum FastPaths { FAST_PATHS_ON, FAST_PATHS_OFF, FAST_PATHS_FORCE } FastPaths;

#endif
