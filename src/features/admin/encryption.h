// SPDX-License-Identifier: Apache-2.0
//
// Encryption as SQL sees it: the views dbaspot.encryption_keys and dbaspot.tls, and the functions
// that rotate keys. All are about the node on which they run. The session's thread.
#ifndef DBASPOT_ADMIN_ENCRYPTION_H
#define DBASPOT_ADMIN_ENCRYPTION_H

#include "catalog/system_views.h"
#include "session/session.h"

/* A port on which the server listens. */
typedef struct PortSecurity {
    const char *name, *address;
    const char *min_version; /* NULL: no TLS */
    bool requires_tls;
    const char *peer_authentication; /* that TLS demands: "certificate", "secret" or NULL */
    const char *subject;             /* of the port's certificate; NULL: it has none */
    int64_t expires_us;              /* since 1970 */
} PortSecurity;

#define PORTS_MAX 3

#endif
