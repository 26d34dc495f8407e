// SPDX-License-Identifier: Apache-2.0
//
// An error in the form that clients get: a JSON object with the fields of an ErrorResponse.
// It lives in the given scope. Any thread.
#ifndef DBASPOT_HTTP_QUERY_FAILURE_H
#define DBASPOT_HTTP_QUERY_FAILURE_H

#include "base/str.h"

typedef struct Failure {
    const char *sqlstate, *json;
    bool is_stale_plan; /* preparing the statement again would help */
} Failure;

/* `fields`: the payload of an ErrorResponse. `statement`: its index in a batch, or -1. */
const Failure *failure_of_message(Scope *scope, Str fields, int64_t statement);
const Failure *failure_of_error(Scope *scope, const Error *error);
const Failure *failure_new(Scope *scope, Status status, const char *message);
/* Appends a NoticeResponse as JSON: the members of an error, and its severity. */
void failure_put_notice(StrBuf *out, Str fields);

#endif
