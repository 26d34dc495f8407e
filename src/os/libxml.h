// SPDX-License-Identifier: Apache-2.0
//
// Loads libxml2 on first use, for the type xml and for the replies of web services, so that
// programs which use neither do not need it. Any thread.
#ifndef DBASPOT_OS_LIBXML_H
#define DBASPOT_OS_LIBXML_H

#include "base/str.h"

/* As host_load_function does. The parser has been initialized when it returns true. */
bool libxml_load_function(const char *name, void *out);
/* Raises the error that `feature` lacks the library. */
Status libxml_fail_missing(Ctx *ctx, const char *feature);

#endif
