// SPDX-License-Identifier: Apache-2.0
//
// The SQL functions and views with which administrators inspect and control the server, the
// cluster, keys, tenants and models.
#ifndef DBASPOT_ADMIN_ADMIN_H
#define DBASPOT_ADMIN_ADMIN_H

#include "session/feature/feature.h"

extern Feature admin_feature;

#endif
