// SPDX-License-Identifier: Apache-2.0
//
// The error for a value that its domain does not allow, with the names that drivers read from its
// fields. Both casts and the checks of stored rows raise it. Any thread.
#ifndef DBASPOT_FUNC_DOMAIN_H
#define DBASPOT_FUNC_DOMAIN_H

#include "base/error.h"

typedef struct DomainNames {
    const char *shown;         /* in messages: quoted, and qualified if not on the search path */
    const char *schema, *name; /* in the error's fields; may be NULL */
} DomainNames;

/* `constraint` is NULL for the domain's NOT NULL. */
Status domain_violation(Ctx *ctx, const DomainNames *domain, const char *constraint);

#endif
