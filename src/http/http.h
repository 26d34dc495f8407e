// SPDX-License-Identifier: Apache-2.0
//
// The HTTP front end: REST, WebSocket, metrics and the dashboard. It runs on the server's loops
// if the setting http_listen names an address.
#ifndef DBASPOT_HTTP_HTTP_H
#define DBASPOT_HTTP_HTTP_H

#include "server/server.h"

extern const ServerFrontEnd http_front_end;

#endif
