// SPDX-License-Identifier: Apache-2.0
//
// SQL names and values as XML, with the escapes that XMLELEMENT uses. The mapping of tables to XML
// (dynamic/xml_rows.c) shares them. Any thread.
#ifndef DBASPOT_FUNC_XML_XML_BUILD_H
#define DBASPOT_FUNC_XML_XML_BUILD_H

#include "func/func.h"

/* Characters that a name cannot have become _xHHHH_; those beyond ASCII stay. `fully` escapes
   colons and a leading "xml" too. */
void xml_append_name(StrBuf *out, Str name, bool fully);
/* REQUIRES: the value is not NULL. */
Status xml_append_value(FuncCall *call, StrBuf *out, const Datum *value, bool in_attribute);

#endif
