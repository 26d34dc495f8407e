// SPDX-License-Identifier: Apache-2.0
//
// xml: text that is well-formed XML content, held as it was written. The type has no equality or
// order. Parsing and XPath are libxml2's, which is loaded on first use. External entities and DTDs
// are never read. Any thread.
#ifndef DBASPOT_TYPES_XML_XML_H
#define DBASPOT_TYPES_XML_XML_H

#include "base/array.h"
#include "types/ops.h"

#define OID_XML       142
#define OID_XML_ARRAY 143

extern const TypeOps xml_ops;

/* *out is false for malformed text; an error means that it could not be checked. */
Status xml_is_well_formed(Ctx *ctx, Scope *scope, Str text, bool as_document, bool *out);

typedef struct XmlPrefix {
    const char *name, *uri;
} XmlPrefix;

typedef struct XmlQuery {
    Str path;
    const XmlPrefix *prefixes;
    uint32_t prefixes_count;
} XmlQuery;

typedef ARRAY(Str) XmlValues;

/* Appends what an XPath 1.0 expression finds in a document, each as XML. */
Status xml_find(Ctx *ctx, Scope *scope, Str document, const XmlQuery *query, XmlValues *out);

/* The parts of an XML declaration at the start of a text. */
typedef struct XmlDeclaration {
    size_t bytes; /* 0: there is none */
    Str version, standalone;
} XmlDeclaration;

XmlDeclaration xml_declaration(Str text);
/* Keeps what `next` declares too. It takes no pointer from `next`. */
void xml_declaration_merge(XmlDeclaration *all, XmlDeclaration next);
/* Appends nothing for one that says only what holds by default. */
void xml_append_declaration(StrBuf *out, XmlDeclaration declaration);

#endif
