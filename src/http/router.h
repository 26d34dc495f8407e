// SPDX-License-Identifier: Apache-2.0
//
// Finds a request's route, after the checks that all routes share: origin, rate and the presence of
// a token. The loop's thread.
#ifndef DBASPOT_HTTP_ROUTER_H
#define DBASPOT_HTTP_ROUTER_H

#include "http/connection.h"

/* Responds, starts a query that will, or sets the connection's destination. */
void http_route(HttpConnection *connection);
/* False for a page of a foreign origin that http_allowed_origins does not list. */
bool http_admit_origin(HttpConnection *connection);

#endif
