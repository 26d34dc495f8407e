// SPDX-License-Identifier: Apache-2.0
//
// An adapter to libxml2's trees: a WebXml is an xmlNode. The parser loads nothing from the
// network, and a document that could define entities is refused. See xml.h.
#include "os/web/xml.h"

#include "os/libxml.h"
#include "os/thread.h"

#include <libxml/parser.h>
#include <limits.h>

static struct {
    __typeof__(xmlReadMemory) *read_memory;
    __typeof__(xmlFreeDoc) *free_document;
    bool is_loaded;
} xml;

static void load_library(void)
{
    xml.is_loaded = libxml_load_function("xmlReadMemory", &xml.read_memory) &&
                    libxml_load_function("xmlFreeDoc", &xml.free_document);
}

static bool has_library(void)
{
    static Once once = ONCE_INIT;

    once_run(&once, load_library);
    return xml.is_loaded;
}

Status web_xml_require_library(Ctx *ctx)
{
    return has_library() ? OK : libxml_fail_missing(ctx, "access to S3 or AWS KMS");
}

static void free_document(void *document)
{
    xml.free_document(document);
}

const WebXml *web_xml_parse(Scope *scope, Str text)
{
    bool is_loaded = has_library();

    ASSERT(is_loaded);
    text = str_trim(text); /* S3 sends spaces while a long operation runs */
    if (text.len == 0 || text.len > INT_MAX)
        return NULL;
    xmlDoc *document = xml.read_memory(text.ptr, (int)text.len, NULL, "UTF-8",
                                       XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING |
                                           XML_PARSE_NOCDATA | XML_PARSE_IGNORE_ENC);
    if (document == NULL)
        return NULL;
    scope_defer(scope, free_document, document);
    return document->intSubset ? NULL : (const WebXml *)document;
}

static bool is_named(const xmlNode *node, const char *name)
{
    return node->type == XML_ELEMENT_NODE && strcmp((const char *)node->name, name) == 0;
}

static const xmlNode *first_child(const WebXml *parent)
{
    return parent ? ((const xmlNode *)parent)->children : NULL;
}

/* libxml2 limits the depth to 256. */
const WebXml *web_xml_find(const WebXml *parent, const char *name)
{
    for (const xmlNode *child = first_child(parent); child; child = child->next) {
        const WebXml *element = (const WebXml *)child;
        const WebXml *found = is_named(child, name) ? element : web_xml_find(element, name);

        if (found)
            return found;
    }
    return NULL;
}

const WebXml *web_xml_next(const WebXml *element)
{
    const xmlNode *node = (const xmlNode *)element, *sibling = node ? node->next : NULL;

    while (sibling && !is_named(sibling, (const char *)node->name))
        sibling = sibling->next;
    return (const WebXml *)sibling;
}

char *web_xml_text(Scope *scope, const WebXml *parent, const char *name)
{
    StrBuf text = {0};

    for (const xmlNode *at = first_child(web_xml_find(parent, name)); at; at = at->next) {
        if (at->type == XML_TEXT_NODE)
            strbuf_append_c(&text, (const char *)at->content);
    }
    char *copy = scope_strdup(scope, strbuf_c(&text));
    strbuf_free(&text);
    return copy;
}

Str web_xml_element(Scope *scope, Str document, const char *name)
{
    return str_from(web_xml_text(scope, web_xml_parse(scope, document), name));
}
