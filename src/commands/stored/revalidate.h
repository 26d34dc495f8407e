// SPDX-License-Identifier: Apache-2.0
//
// Checks the rows of a stale table (catalog/property/stale.h) against its constraints, for REINDEX.
// The statement's thread.
#ifndef DBASPOT_COMMANDS_STORED_REVALIDATE_H
#define DBASPOT_COMMANDS_STORED_REVALIDATE_H

#include "commands/ddl_int.h"

/* Clears the mark, or fails with the first violation. Foreign keys are not checked. */
Status ddl_revalidate(Ddl *d, Oid table);

#endif
