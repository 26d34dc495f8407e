// SPDX-License-Identifier: Apache-2.0
//
// What differs in the archive and the wheel, which carry their own libraries: those are found under
// private names, and do not know where the system keeps its data. In other builds these functions
// find nothing and do nothing. Any thread.
#ifndef DBASPOT_OS_BUNDLE_H
#define DBASPOT_OS_BUNDLE_H

#include "base/scope.h"

/* The dlopen handle of the bundled copy of a library, such as "libpq.so.5", or NULL. */
void *bundle_open_library(const char *library);
/* The path of `name` in the folder of the bundled libraries, or NULL if there is no such file. */
const char *bundle_path(Scope *scope, const char *name);
/* The file of the authorities that the system trusts. NULL: leave that to the TLS library. */
const char *bundle_authorities(void);
/* Only while the program starts: lets the line editor find the system's terminal descriptions. */
void bundle_set_environment(void);

#endif
