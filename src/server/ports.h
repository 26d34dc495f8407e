// SPDX-License-Identifier: Apache-2.0
//
// Describes how each of the server's TCP ports is protected, for the view dbaspot.tls. It is
// NodeControl.ports. Any thread.
#ifndef DBASPOT_SERVER_PORTS_H
#define DBASPOT_SERVER_PORTS_H

#include "features/admin/encryption.h"

/* `arg` is the Server; `out` has room for PORTS_MAX. */
uint32_t server_describe_ports(void *arg, Scope *scope, PortSecurity *out);

#endif
