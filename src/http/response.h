// SPDX-License-Identifier: Apache-2.0
//
// Writes responses, whole or in chunks, and maps SQLSTATEs to statuses. A complete response ends
// the request, later, from the connection's task. The loop's thread.
#ifndef DBASPOT_HTTP_RESPONSE_H
#define DBASPOT_HTTP_RESPONSE_H

#include "http/connection.h"

#define MEDIA_JSON "application/json"

/* `headers`: whole lines, in place of "Cache-Control: no-store"; may be NULL. */
void http_respond(HttpConnection *connection, int status, const char *media_type,
                  const char *headers, Str body);
int http_failure_status(const Failure *failure);
void http_respond_failure(HttpConnection *connection, const Failure *failure);
void http_refuse(HttpConnection *connection, int status, Status error, const char *message);

void http_stream_begin(HttpConnection *connection, int status, const char *media_type);
void http_stream_write(HttpConnection *connection, Str bytes);
/* An incomplete stream lacks its last chunk, which clients report as an error. */
void http_stream_end(HttpConnection *connection, bool is_complete);

#endif
