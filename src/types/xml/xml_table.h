// SPDX-License-Identifier: Apache-2.0
//
// The rows of XMLTABLE: one for each node that a path finds, with the texts that further paths find
// from there. Implemented in libxml.c. Any thread.
#ifndef DBASPOT_TYPES_XML_XML_TABLE_H
#define DBASPOT_TYPES_XML_XML_TABLE_H

#include "types/xml/xml.h"

typedef struct XmlColumn {
    Str path; /* terminated */
    Oid type; /* that the text will be cast to */
} XmlColumn;

typedef struct XmlTable {
    XmlQuery rows;
    const XmlColumn *columns;
    uint32_t columns_count;
    /* Gets a text or NULL for each column. They live as long as the scope. */
    Status (*add_row)(void *arg, const Datum *texts);
    void *arg;
} XmlTable;

Status xml_table(Ctx *ctx, Scope *scope, Str document, const XmlTable *table);

#endif
