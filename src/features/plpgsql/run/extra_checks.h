// SPDX-License-Identifier: Apache-2.0
//
// The optional checks that plpgsql.extra_errors and plpgsql.extra_warnings turn on.
// The session's thread.
#ifndef DBASPOT_PLPGSQL_RUN_EXTRA_CHECKS_H
#define DBASPOT_PLPGSQL_RUN_EXTRA_CHECKS_H

#include "features/plpgsql/run/run.h"

typedef enum PlCheck {
    PL_SHADOWED_VARIABLES,
    PL_STRICT_MULTI_ASSIGNMENT,
    PL_TOO_MANY_ROWS
} PlCheck;

bool pl_check_is_on(const Session *session, const PlProgram *program, PlCheck check);
/* The check has found something: raises an error or a warning, or does nothing if it is off. */
Status pl_check_report(Session *session, const PlProgram *program, PlCheck check,
                       const char *message);

#endif
