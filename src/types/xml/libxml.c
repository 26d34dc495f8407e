// SPDX-License-Identifier: Apache-2.0
//
// The adapter to libxml2: well-formedness and XPath. The library is loaded on first use. Its trees
// live outside our scopes, so their estimated size is charged while they exist. See xml.h.
#include "types/xml/xml.h"

#include "os/libxml.h"
#include "os/thread.h"
#include "types/xml/xml_table.h"

#include <libxml/parser.h>
#include <libxml/xpath.h>
#include <libxml/xpathInternals.h>

/* libxml2 cannot be interrupted, so its work is limited to about a second. */
#define TEXT_BYTES_MAX     ((size_t)64 << 20)
#define XPATH_STEPS_MAX    20000000
#define TREE_BYTES_PER_TAG 256

// clang-format off
#define XML_FUNCTIONS(X)                                                                    \
    X(ReadMemory) X(FreeDoc) X(XPathNewContext) X(XPathFreeContext)                         \
    X(XPathRegisterNs) X(XPathEval) X(XPathFreeObject) X(XPathCastNodeToString)             \
    X(DocCopyNode) X(FreeNode) X(BufferCreate) X(BufferFree) X(NodeDump) X(MemGet)   \
    X(XPathCastToString) X(BufferContent) X(BufferLength)
// clang-format on

static struct {
#define DECLARE(name) __typeof__(xml##name) *(name);
    XML_FUNCTIONS(DECLARE)
#undef DECLARE
    xmlFreeFunc free;
    bool loaded;
} xml;

static void load_library(void)
{
    bool found = true;

#define LOAD(name) found = found && libxml_load_function("xml" #name, &xml.name);
    XML_FUNCTIONS(LOAD)
#undef LOAD
    xml.loaded = found && xml.MemGet(&xml.free, NULL, NULL, NULL) == 0;
}

static void free_document(void *document)
{
    xml.FreeDoc(document);
}

/* *out is NULL if the text is no well-formed document. Else it lives as long as `scope`. */
static Status parse(Ctx *ctx, Scope *scope, Str text, xmlDoc **out)
{
    static Once once = ONCE_INIT;
    Status st = OK;
    size_t tags = 0;

    once_run(&once, load_library);
    if (!xml.loaded)
        return libxml_fail_missing(ctx, "type xml");
    if (text.len > TEXT_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "an xml value may have at most %zu bytes",
             TEXT_BYTES_MAX);
    TRY(ctx_check_cancel(ctx));
    for (size_t i = 0; i < text.len; i++)
        tags += text.ptr[i] == '<' || text.ptr[i] == '=' || text.ptr[i] == '&';
    TRY(scope_charge(ctx, scope, 2 * text.len + tags * TREE_BYTES_PER_TAG));
    *out = xml.ReadMemory(text.ptr, (int)text.len, NULL, "UTF-8",
                          XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING |
                              XML_PARSE_IGNORE_ENC);
    if (*out)
        scope_defer(scope, free_document, *out);
done:
    return st;
}

/* Content is what an element may hold, or a document, which may have a DOCTYPE. */
Status xml_is_well_formed(Ctx *ctx, Scope *scope, Str text, bool as_document, bool *out)
{
    Status st = OK;
    Scope *trees = scope_open(scope, "xml");
    size_t declared = xml_declaration(text).bytes;
    Str body = {text.ptr + declared, text.len - declared};
    StrBuf wrapped = {0};
    xmlDoc *document = NULL;

    if (!as_document) {
        strbuf_append_c(&wrapped, "<content>");
        strbuf_append_str(&wrapped, body);
        strbuf_append_c(&wrapped, "</content>");
        TRY(parse(ctx, trees, strbuf_str(&wrapped), &document));
    }
    if (document == NULL)
        TRY(parse(ctx, trees, text, &document));
    *out = document != NULL;
done:
    strbuf_free(&wrapped);
    scope_close(trees);
    return st;
}

static void append_escaped(StrBuf *out, const xmlChar *text)
{
    for (const char *at = (const char *)text; at && *at; at++) {
        const char *entity = *at == '&'    ? "&amp;"
                             : *at == '<'  ? "&lt;"
                             : *at == '>'  ? "&gt;"
                             : *at == '\r' ? "&#x0d;"
                                           : NULL;
        strbuf_append_str(out, entity ? str_from(entity) : (Str){at, 1});
    }
}

/* An element is copied first, which gives it the namespace declarations that it inherits. */
static void append_node(StrBuf *out, xmlDoc *document, xmlNode *node)
{
    if (node->type == XML_ATTRIBUTE_NODE || node->type == XML_TEXT_NODE ||
        node->type == XML_NAMESPACE_DECL) {
        xmlChar *text = xml.XPathCastNodeToString(node);
        append_escaped(out, text);
        xml.free(text);
        return;
    }
    xmlNode *copy = node->type == XML_ELEMENT_NODE ? xml.DocCopyNode(node, document, 1) : NULL;
    xmlBuffer *buffer = xml.BufferCreate();
    if (buffer && xml.NodeDump(buffer, document, copy ? copy : node, 0, 0) >= 0)
        strbuf_append_str(out, str_make((const char *)xml.BufferContent(buffer),
                                        (size_t)xml.BufferLength(buffer)));
    xml.BufferFree(buffer);
    xml.FreeNode(copy);
}

static Status add_results(Ctx *ctx, Scope *scope, xmlDoc *document, const xmlXPathObject *found,
                          XmlValues *out)
{
    Status st = OK;
    int count = found->type != XPATH_NODESET ? 1
                : found->nodesetval          ? found->nodesetval->nodeNr
                                             : 0;
    StrBuf text = {0};
    Datum kept;

    for (int i = 0; i < count; i++) {
        strbuf_clear(&text);
        TRY(ctx_check_cancel(ctx));
        if (found->type == XPATH_NODESET)
            append_node(&text, document, found->nodesetval->nodeTab[i]);
        else if (found->type == XPATH_BOOLEAN)
            strbuf_append_c(&text, found->boolval ? "true" : "false");
        else if (found->type == XPATH_NUMBER)
            type_output_datum(
                &text, &(Datum){.type = sql_type(OID_FLOAT8), .float64 = found->floatval}, NULL);
        else
            append_escaped(&text, found->stringval);
        TRY(type_keep_bytes(ctx, scope, strbuf_str(&text), &kept));
        Str value = strview_str(&kept.string);
        array_push(scope, out, value.len > STRVIEW_INLINE_MAX ? value : str_copy(scope, value));
    }
done:
    strbuf_free(&text);
    return st;
}

/* Keeps libxml2 from printing to the standard error. */
static void ignore_error(void *arg UNUSED, xmlError *error UNUSED)
{
}

static void free_context(void *context)
{
    xml.XPathFreeContext(context);
}

/* *out lives as long as `scope`. */
static Status open_context(Ctx *ctx, Scope *scope, Str document, const XmlQuery *query,
                           xmlXPathContext **out)
{
    Status st = OK;
    xmlDoc *tree = NULL;

    TRY(parse(ctx, scope, document, &tree));
    if (tree == NULL || !(tree->properties & XML_DOC_NSVALID))
        return error_raise(ctx, E_INVALID_XML_DOCUMENT, "could not parse XML document");
    xmlXPathContext *context = *out = xml.XPathNewContext(tree);
    if (context == NULL)
        FAIL(ctx, E_OUT_OF_MEMORY, "out of memory");
    scope_defer(scope, free_context, context);
    context->node = (xmlNode *)tree;
    context->error = (xmlStructuredErrorFunc)ignore_error;
    context->opLimit = XPATH_STEPS_MAX;
    for (const XmlPrefix *p = query->prefixes; p < query->prefixes + query->prefixes_count; p++) {
        if (xml.XPathRegisterNs(context, (const xmlChar *)p->name, (const xmlChar *)p->uri) != 0)
            FAIL(ctx, E_DATA_EXCEPTION, "could not register XML namespace with name \"%s\"",
                 p->name);
    }
done:
    return st;
}

/* The caller frees *out. */
static Status evaluate(Ctx *ctx, xmlXPathContext *context, const char *path, xmlXPathObject **out)
{
    Status st = OK;

    *out = NULL;
    if (*path == '\0')
        FAIL(ctx, E_DATA_EXCEPTION, "empty XPath expression");
    TRY(ctx_check_cancel(ctx));
    context->opCount = 0;
    *out = xml.XPathEval((const xmlChar *)path, context);
    if (*out == NULL && context->opCount >= XPATH_STEPS_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "XPath expression takes too many steps");
    if (*out == NULL)
        FAIL(ctx, E_DATA_EXCEPTION, "invalid XPath expression");
done:
    return st;
}

Status xml_find(Ctx *ctx, Scope *scope, Str document, const XmlQuery *query, XmlValues *out)
{
    Status st = OK;
    xmlXPathContext *context = NULL;
    xmlXPathObject *found = NULL;

    if (query->path.len == 0)
        FAIL(ctx, E_DATA_EXCEPTION, "empty XPath expression");
    TRY(open_context(ctx, scope, document, query, &context));
    TRY(evaluate(ctx, context, str_to_c(scope, query->path), &found));
    TRY(add_results(ctx, scope, context->doc, found, out));
done:
    if (found)
        xml.XPathFreeObject(found);
    return st;
}

static int count_nodes(const xmlXPathObject *found)
{
    return found->type == XPATH_NODESET && found->nodesetval ? found->nodesetval->nodeNr : 0;
}

/* A column of type xml takes all nodes with their markup, and any other the text of one node. */
static Status append_field(Ctx *ctx, xmlDoc *document, xmlXPathObject *found, Oid type, StrBuf *out)
{
    const TypeInfo *info = type_info(type);

    if (type == OID_XML && found->type == XPATH_NODESET) {
        for (int i = 0; i < count_nodes(found); i++)
            append_node(out, document, found->nodesetval->nodeTab[i]);
    } else if (count_nodes(found) > 1) {
        return error_raise(ctx, E_CARDINALITY_VIOLATION,
                           "more than one value returned by column XPath expression");
    } else if (found->type == XPATH_BOOLEAN && info && info->category == 'N') {
        strbuf_append_c(out, found->boolval ? "1" : "0");
    } else {
        xmlChar *text = xml.XPathCastToString(found);
        if (type == OID_XML)
            append_escaped(out, text);
        else
            strbuf_append_str(out, str_from((const char *)text));
        xml.free(text);
    }
    return OK;
}

static Status find_field(Ctx *ctx, Scope *scope, xmlXPathContext *context, const XmlColumn *column,
                         Datum *out)
{
    Status st = OK;
    xmlXPathObject *found = NULL;
    StrBuf text = {0};

    *out = datum_null(sql_type(OID_TEXT));
    TRY(evaluate(ctx, context, column->path.ptr, &found));
    if (found->type == XPATH_NODESET && count_nodes(found) == 0)
        goto done;
    TRY(append_field(ctx, context->doc, found, column->type, &text));
    out->is_null = false;
    TRY(type_keep_bytes(ctx, scope, strbuf_str(&text), out));
done:
    strbuf_free(&text);
    if (found)
        xml.XPathFreeObject(found);
    return st;
}

Status xml_table(Ctx *ctx, Scope *scope, Str document, const XmlTable *table)
{
    Status st = OK;
    Datum *texts = scope_new_array(scope, Datum, table->columns_count + 1);
    xmlXPathContext *context = NULL;
    xmlXPathObject *rows = NULL;

    TRY(open_context(ctx, scope, document, &table->rows, &context));
    TRY(evaluate(ctx, context, str_to_c(scope, table->rows.path), &rows));
    for (int row = 0; row < count_nodes(rows); row++) {
        for (uint32_t i = 0; i < table->columns_count; i++) {
            context->node = rows->nodesetval->nodeTab[row];
            TRY(find_field(ctx, scope, context, &table->columns[i], &texts[i]));
        }
        TRY(table->add_row(table->arg, texts));
    }
done:
    if (rows)
        xml.XPathFreeObject(rows);
    return st;
}
