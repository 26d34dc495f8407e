// SPDX-License-Identifier: Apache-2.0
//
// Values in the XML replies of web services. Names are compared without their namespace. No I/O.
// Any thread. REQUIRES: web_xml_require_library has succeeded.
#ifndef DBASPOT_OS_WEB_XML_H
#define DBASPOT_OS_WEB_XML_H

#include "base/str.h"

/* A document or an element. NULL is accepted, and contains nothing. */
typedef struct WebXml WebXml;

Status web_xml_require_library(Ctx *ctx);
/* It lives as long as `scope`. NULL: the text is malformed, or has a DTD. */
const WebXml *web_xml_parse(Scope *scope, Str text);
/* The first element of that name below `parent`, at any depth; NULL: there is none. */
const WebXml *web_xml_find(const WebXml *parent, const char *name);
/* The next sibling of the same name; NULL: there is none. */
const WebXml *web_xml_next(const WebXml *element);
/* A terminated copy of the text of what web_xml_find finds; empty if it finds nothing. */
char *web_xml_text(Scope *scope, const WebXml *parent, const char *name);
/* The same for a single value of a document that has not been parsed. */
Str web_xml_element(Scope *scope, Str document, const char *name);

#endif
