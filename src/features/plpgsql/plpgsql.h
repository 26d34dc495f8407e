// SPDX-License-Identifier: Apache-2.0
//
// The PL/pgSQL language, as the session layer calls it. The node registers it before the first
// session opens.
#ifndef DBASPOT_PLPGSQL_PLPGSQL_H
#define DBASPOT_PLPGSQL_PLPGSQL_H

#include "session/routine/language.h"

extern const Language plpgsql_language;

#endif
