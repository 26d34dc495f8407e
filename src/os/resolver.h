// SPDX-License-Identifier: Apache-2.0
//
// Host name lookups for callers that must not wait. Each name has at most one lookup in flight, on
// a thread of its own, so a slow name delays no other name and no shutdown. The last address of a
// name stays in use while it is looked up again, and when that fails. Thread-safe.
#ifndef DBASPOT_OS_RESOLVER_H
#define DBASPOT_OS_RESOLVER_H

#include "base/base.h"

#include <sys/socket.h>

typedef struct Resolver Resolver;

typedef enum Resolution { RESOLVED, RESOLUTION_PENDING, RESOLUTION_FAILED } Resolution;

Resolver *resolver_new(void);
Resolver *resolver_ref(Resolver *resolver);
/* NULL allowed. */
void resolver_unref(Resolver *resolver);

/* An address of `host`, of `family` if it has one. Only a name's first lookup is ever pending.
   After RESOLUTION_FAILED, *reason is a static text. */
Resolution resolver_find(Resolver *resolver, const char *host, uint16_t port, int family,
                         struct sockaddr_storage *out, const char **reason);

#endif
