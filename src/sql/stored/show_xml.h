// SPDX-License-Identifier: Apache-2.0
//
// Prints the calls that sql/parse/parse_xml.c has made in SQL/XML's syntax again, so that a dump
// restores into PostgreSQL. Private to sql/stored.
#ifndef DBASPOT_SQL_STORED_SHOW_XML_H
#define DBASPOT_SQL_STORED_SHOW_XML_H

#include "sql/stored/show.h"

bool show_is_xml(const AstNode *node);
/* REQUIRES: show_is_xml. */
void show_print_xml(ShowStyle style, AstNode *node, StrBuf *out);
/* Prints nothing and returns false unless the query is what XMLTABLE has become. */
bool show_print_xml_table(ShowStyle style, AstNode *query, StrBuf *out);

#endif
