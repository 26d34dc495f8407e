// SPDX-License-Identifier: Apache-2.0
//
// Splitting and decoding the small formats of HTTP: lists, query strings and hexadecimal. Results
// that need memory get it from the scope, and are terminated. Any thread.
#ifndef DBASPOT_HTTP_TEXT_H
#define DBASPOT_HTTP_TEXT_H

#include "base/str.h"

/* Consumes *rest up to and including the separator, or all of it. */
Str http_split(Str *rest, char separator);
/* Consumes the prefix, if it is there. */
bool http_skip(Str *rest, const char *prefix);
/* In a comma-separated list, ignoring case and ";" parameters. */
bool http_list_has(Str list, Str item);
/* Percent-decoding; "+" is a space `in_query`. 22023 unless the result is UTF-8 without NUL. */
Status http_unescape(Ctx *ctx, Scope *scope, Str text, bool in_query, Str *out);
/* At most 18 digits, and nothing else. */
bool http_parse_count(Str text, int64_t *out);
const char *http_hex(Scope *scope, Str bytes);
/* Lower case only, so that a value has one spelling. */
bool http_unhex(Scope *scope, Str text, Str *out);
/* An empty buffer that is freed with the scope. */
StrBuf *http_buffer(Scope *scope);

#endif
