// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's contributed extensions that need a session, as a feature. Its only state is the open
// connections of dblink.
#ifndef DBASPOT_CONTRIB_CONTRIB_H
#define DBASPOT_CONTRIB_CONTRIB_H

#include "session/feature/feature.h"

extern Feature contrib_feature;

#endif
