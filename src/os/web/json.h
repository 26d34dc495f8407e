// SPDX-License-Identifier: Apache-2.0
//
// Values in the JSON replies of web services. Each call parses the whole reply, which is small.
// No I/O. Any thread.
#ifndef DBASPOT_OS_WEB_JSON_H
#define DBASPOT_OS_WEB_JSON_H

#include "base/str.h"

Status web_json_require_library(Ctx *ctx);
/* Appends the string at `path`, such as "data.plaintext", or the string that begins the array
   there. Bytes other than printable ASCII become '?'. It leaves no other copy of the reply in
   memory. False: there is none. REQUIRES: web_json_require_library has succeeded. */
bool web_json_string(Str json, const char *path, StrBuf *out);

#endif
