// SPDX-License-Identifier: Apache-2.0
//
// The text of web services: URLs, and single values picked from XML and JSON replies. No I/O. Any
// thread.
#ifndef DBASPOT_OS_WEB_TEXT_H
#define DBASPOT_OS_WEB_TEXT_H

#include "base/str.h"

/* Slices of a URL. All but the authority may be empty. */
typedef struct WebUrl {
    Str scheme, authority, path, query;
} WebUrl;

WebUrl web_url_split(const char *url);
/* The authority without its port. */
Str web_url_host(WebUrl url);
/* Whether nobody on the network can read a request: HTTPS, or HTTP to a loopback address. */
bool web_url_is_private(const char *url);
/* Percent-encodes all but RFC 3986's unreserved characters. */
void web_append_encoded(StrBuf *out, Str text, bool keeps_slashes);

/* The text of the next <tag> element, which *rest then follows; ptr NULL: there is none. */
Str web_xml_next(Str *rest, const char *tag);
/* The text of the first one; empty if there is none. */
Str web_xml_element(Str document, const char *tag);
/* Replaces the predefined entities, and references to ASCII characters. */
char *web_xml_unescape(Scope *scope, Str text);

/* Appends the first string that is, or begins the array that is, the value of a member `name`.
   Characters other than printable ASCII become '?'. False: there is none. */
bool web_json_string(Str json, const char *name, StrBuf *out);

#endif
