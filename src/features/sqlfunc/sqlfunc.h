// SPDX-License-Identifier: Apache-2.0
//
// LANGUAGE sql, as the session layer calls it. The node registers it before the first session
// opens.
#ifndef DBASPOT_SQLFUNC_SQLFUNC_H
#define DBASPOT_SQLFUNC_SQLFUNC_H

#include "session/routine/language.h"

extern const Language sql_language;

#endif
