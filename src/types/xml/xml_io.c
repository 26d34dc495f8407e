// SPDX-License-Identifier: Apache-2.0
//
// The text and binary forms of xml, and its declaration. Text is always UTF-8, so a declared
// encoding is ignored on input and left out on output. See xml.h.
#include "types/xml/xml.h"

#include "types/io_int.h"

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* Consumes ` name = "value"`. Returns a NULL text and leaves *rest if that does not follow. */
static Str take_attribute(Str *rest, const char *name)
{
    const char *at = rest->ptr, *end = at + rest->len;
    size_t length = strlen(name);

    while (at < end && is_blank(*at))
        at++;
    if (at == rest->ptr || (size_t)(end - at) < length || memcmp(at, name, length) != 0)
        return (Str){0};
    for (at += length; at < end && is_blank(*at);)
        at++;
    if (at == end || *at++ != '=')
        return (Str){0};
    while (at < end && is_blank(*at))
        at++;
    const char *close = at < end && (*at == '"' || *at == '\'')
                            ? memchr(at + 1, *at, (size_t)(end - at - 1))
                            : NULL;
    if (close == NULL)
        return (Str){0};
    *rest = (Str){close + 1, (size_t)(end - close - 1)};
    return (Str){at + 1, (size_t)(close - at - 1)};
}

XmlDeclaration xml_declaration(Str text)
{
    Str start = STR("<?xml");
    XmlDeclaration found = {0};

    if (text.len < start.len || memcmp(text.ptr, start.ptr, start.len) != 0)
        return found;
    Str rest = {text.ptr + start.len, text.len - start.len};
    found.version = take_attribute(&rest, "version");
    take_attribute(&rest, "encoding");
    found.standalone = take_attribute(&rest, "standalone");
    while (rest.len && is_blank(*rest.ptr))
        rest = (Str){rest.ptr + 1, rest.len - 1};
    if (!found.version.ptr || rest.len < 2 || memcmp(rest.ptr, "?>", 2) != 0 ||
        (found.standalone.ptr && !str_is(found.standalone, "yes") &&
         !str_is(found.standalone, "no")))
        return (XmlDeclaration){0};
    found.bytes = text.len - rest.len + 2;
    return found;
}

void xml_declaration_merge(XmlDeclaration *all, XmlDeclaration next)
{
    if (!next.version.ptr || !str_equal(all->version, next.version))
        all->version = (Str){0};
    if (!next.standalone.ptr)
        all->standalone = (Str){0};
    else if (all->standalone.ptr && str_is(next.standalone, "no"))
        all->standalone = STR("no");
}

void xml_append_declaration(StrBuf *out, XmlDeclaration declaration)
{
    Str version = declaration.version.ptr ? declaration.version : STR("1.0");

    if (str_is(version, "1.0") && !declaration.standalone.ptr)
        return;
    strbuf_printf(out, "<?xml version=\"%.*s\"", (int)version.len, version.ptr);
    if (declaration.standalone.ptr)
        strbuf_printf(out, " standalone=\"%.*s\"", (int)declaration.standalone.len,
                      declaration.standalone.ptr);
    strbuf_append_c(out, "?>");
}

static Status input(TYPE_READ_PARAMS)
{
    bool is_document = io && io->xml_document, is_good;
    Status st = xml_is_well_formed(ctx, scope, text, is_document, &is_good);

    if (st != OK)
        return st;
    if (!is_good && is_document)
        return error_raise(ctx, E_INVALID_XML_DOCUMENT, "invalid XML document");
    if (!is_good)
        return error_raise(ctx, E_INVALID_XML_CONTENT, "invalid XML content");
    return type_keep_bytes(ctx, scope, text, out);
}

static Status receive(TYPE_READ_PARAMS)
{
    Datum checked;
    Status st = type_receive(ctx, scope, sql_type(OID_TEXT), text, io, &checked);

    return st == OK ? input(ctx, scope, type, text, io, out) : st;
}

static void output(TYPE_WRITE_PARAMS)
{
    Str text = vector_str(v, row);
    XmlDeclaration declaration = xml_declaration(text);
    size_t before = out->len, skipped = declaration.bytes;

    xml_append_declaration(out, declaration);
    if (skipped && out->len == before && skipped < text.len && text.ptr[skipped] == '\n')
        skipped++;
    strbuf_append_str(out, (Str){text.ptr + skipped, text.len - skipped});
}

const TypeOps xml_ops = {.io = {input, output, receive, output}, .unordered = true};
