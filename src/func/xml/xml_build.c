// SPDX-License-Identifier: Apache-2.0
//
// The functions behind XMLELEMENT and the other SQL/XML expressions (sql/parse/parse_xml.c). Names
// and values are escaped as they are appended, so the results need no parsing. Any thread.
#include "func/xml/xml_build.h"

#include "func/datum_kernel.h"
#include "func/json_out.h"
#include "os/crypto.h"
#include "types/xml/xml.h"

#include <ctype.h>

/* As numbered by the grammar. */
enum { STANDALONE_YES, STANDALONE_NO, STANDALONE_NO_VALUE, STANDALONE_OMITTED };

static Str without_declaration(Str text)
{
    size_t bytes = xml_declaration(text).bytes;

    return str_make(text.ptr + bytes, text.len - bytes);
}

void xml_append_name(StrBuf *out, Str name, bool fully)
{
    static const char digits[] = "0123456789ABCDEF";
    char piece[512];
    size_t used = 0;
    bool is_reserved = name.len >= 3 && str_equal_nocase(str_make(name.ptr, 3), STR("xml"));

    for (size_t i = 0; i < name.len; i++) {
        unsigned char c = (unsigned char)name.ptr[i];
        bool is_plain = c >= 0x80 || isalpha(c) ||
                        (c == '_' && !(i + 1 < name.len && name.ptr[i + 1] == 'x')) ||
                        (i > 0 && (isdigit(c) || c == '.' || c == '-' || c == ':'));

        if (is_plain && !(fully && (c == ':' || (i == 0 && is_reserved)))) {
            piece[used++] = (char)c;
        } else {
            const char escape[] = {'_', 'x', '0', '0', digits[c >> 4], digits[c & 15], '_'};
            memcpy(piece + used, escape, sizeof escape);
            used += sizeof escape;
        }
        if (used > sizeof piece / 2 || i + 1 == name.len) {
            strbuf_append(out, piece, used);
            used = 0;
        }
    }
}

static void append_escaped(StrBuf *out, Str text, bool in_attribute)
{
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];
        const char *entity = c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : NULL;

        if (entity)
            strbuf_append_c(out, entity);
        else if (in_attribute && c == '"')
            strbuf_append_c(out, "&quot;");
        else if (in_attribute && (c == '\r' || c == '\n' || c == '\t'))
            strbuf_printf(out, "&#%d;", c);
        else if (c == '\r')
            strbuf_append_c(out, "&#x0d;");
        else
            strbuf_append_char(out, c);
    }
}

/* A value in the form of XML Schema, without escapes. */
static Status append_plain(FuncCall *call, StrBuf *out, const Datum *value)
{
    Status st = OK;
    Oid type = value->type.oid;
    Str encoding;

    if (type == OID_BOOL) {
        strbuf_append_c(out, value->boolean ? "true" : "false");
    } else if (type == OID_DATE || type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ) {
        json_append_datum(out, call->io, value);
        if (out->ptr[out->len - 2] == 'y') /* "infinity" */
            FAIL(call->ctx, E_DATETIME_OVERFLOW, "XML does not support infinite dates and times");
        out->len -= 2;
        memmove(out->ptr, out->ptr + 1, out->len);
    } else if (type == OID_BYTEA) {
        TRY(kernel_setting(call, "xmlbinary", "base64", &encoding));
        Str bytes = datum_str(value);
        if (str_is(encoding, "base64"))
            crypto_base64_append(out, bytes);
        for (size_t i = 0; str_is(encoding, "hex") && i < bytes.len; i++)
            strbuf_printf(out, "%02X", (unsigned char)bytes.ptr[i]);
    } else if (type == OID_UNKNOWN) {
        strbuf_append_str(out, datum_str(value));
    } else {
        type_output_datum(out, value, call->io);
    }
done:
    return st;
}

Status xml_append_value(FuncCall *call, StrBuf *out, const Datum *value, bool in_attribute)
{
    Status st = OK;
    DatumList elements = {0};
    StrBuf text = {0};

    TRY(ctx_check_cancel(call->ctx));
    if (type_info(value->type.oid)->element) {
        TRY(kernel_elements(call, value, &elements));
        for (uint32_t i = 0; i < elements.count; i++) {
            if (elements.data[i].is_null)
                continue;
            strbuf_append_c(&text, "<element>");
            TRY(xml_append_value(call, &text, &elements.data[i], false));
            strbuf_append_c(&text, "</element>");
        }
    } else {
        TRY(append_plain(call, &text, value));
    }
    TRY(scope_charge(call->ctx, call->scope, text.len));
    if (in_attribute || (value->type.oid != OID_XML && !type_info(value->type.oid)->element))
        append_escaped(out, strbuf_str(&text), in_attribute);
    else
        strbuf_append_str(out, strbuf_str(&text));
done:
    strbuf_free(&text);
    return st;
}

/* The functions can be called directly, with anything in place of a name. */
static Status check_name(FuncCall *call, const Datum *name)
{
    if (!name->is_null && (name->type.oid == OID_TEXT || name->type.oid == OID_UNKNOWN) &&
        datum_str(name).len)
        return OK;
    return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "an XML name must be a nonempty text");
}

static void append_tag(StrBuf *out, const char *start, const Datum *name, const char *end)
{
    strbuf_append_c(out, start);
    xml_append_name(out, datum_str(name), false);
    strbuf_append_c(out, end);
}

static Status append_attributes(FuncCall *call, StrBuf *out, const Datum *pairs, size_t count)
{
    Status st = OK;

    for (size_t i = 0; i < count; i++) {
        TRY(check_name(call, &pairs[2 * i]));
        for (size_t k = 0; k < i; k++) {
            if (str_equal(datum_str(&pairs[2 * k]), datum_str(&pairs[2 * i])))
                FAIL(call->ctx, E_SYNTAX, "an XML attribute name appears more than once");
        }
        if (pairs[2 * i + 1].is_null)
            continue;
        append_tag(out, " ", &pairs[2 * i], "=\"");
        TRY(xml_append_value(call, out, &pairs[2 * i + 1], true));
        strbuf_append_char(out, '"');
    }
done:
    return st;
}

/* (name, number of attributes, their names and values in turn, content …) */
DATUM_KERNEL(func_xml_element)
{
    Status st = OK;
    StrBuf *text = kernel_buffer(call);
    bool is_empty = true;

    TRY(check_name(call, arg));
    if (arg[1].is_null || arg[1].type.oid != OID_INT4 ||
        (uint32_t)arg[1].int32 > (call->args_count - 2) / 2)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "wrong number of XML attributes");
    append_tag(text, "<", arg, "");
    TRY(append_attributes(call, text, arg + 2, (size_t)arg[1].int32));
    for (uint32_t i = 2 + 2 * (uint32_t)arg[1].int32; i < call->args_count; i++) {
        if (arg[i].is_null)
            continue;
        strbuf_append_c(text, is_empty ? ">" : "");
        is_empty = false;
        TRY(xml_append_value(call, text, &arg[i], false));
    }
    if (is_empty)
        strbuf_append_c(text, "/>");
    else
        append_tag(text, "</", arg, ">");
    TRY(kernel_return(strbuf_str(text), out));
done:
    return st;
}

/* Names and values in turn. */
DATUM_KERNEL(func_xml_forest)
{
    Status st = OK;
    StrBuf *text = kernel_buffer(call);

    for (uint32_t i = 0; i + 1 < call->args_count; i += 2) {
        TRY(check_name(call, &arg[i]));
        if (arg[i + 1].is_null)
            continue;
        append_tag(text, "<", &arg[i], ">");
        TRY(xml_append_value(call, text, &arg[i + 1], false));
        append_tag(text, "</", &arg[i], ">");
    }
    TRY(text->len ? kernel_return(strbuf_str(text), out) : kernel_return_null(out));
done:
    return st;
}

/* The result declares what all parts do. */
DATUM_KERNEL(func_xml_concat)
{
    StrBuf *text = kernel_buffer(call);
    XmlDeclaration all = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < call->args_count; i++) {
        if (arg[i].is_null)
            continue;
        if (arg[i].type.oid != OID_XML)
            return error_raise(call->ctx, E_DATATYPE_MISMATCH,
                               "argument of XMLCONCAT must be type xml");
        XmlDeclaration own = xml_declaration(datum_str(&arg[i]));

        if (count++ == 0)
            all = own;
        xml_declaration_merge(&all, own);
    }
    xml_append_declaration(text, all);
    for (uint32_t i = 0; i < call->args_count; i++) {
        if (!arg[i].is_null)
            strbuf_append_str(text, without_declaration(datum_str(&arg[i])));
    }
    return count ? kernel_return(strbuf_str(text), out) : kernel_return_null(out);
}

/* (target[, content]) */
DATUM_KERNEL(func_xml_instruction)
{
    StrBuf *text = kernel_buffer(call);

    if (check_name(call, arg) != OK)
        return E_INVALID_PARAMETER_VALUE;
    if (str_equal_nocase(datum_str(arg), STR("xml")))
        return error_raise(call->ctx, E_SYNTAX,
                           "the target of a processing instruction cannot be xml");
    if (call->args_count > 1 && arg[1].is_null)
        return kernel_return_null(out);
    append_tag(text, "<?", arg, call->args_count > 1 ? " " : "");
    Str content = call->args_count > 1 ? datum_str(&arg[1]) : STR("");

    if (content.len && memmem(content.ptr, content.len, "?>", 2))
        return error_raise(call->ctx, E_INVALID_XML_INSTRUCTION,
                           "invalid XML processing instruction");
    while (content.len && *content.ptr == ' ')
        content = str_make(content.ptr + 1, content.len - 1);
    strbuf_append_str(text, content);
    strbuf_append_c(text, "?>");
    return kernel_return(strbuf_str(text), out);
}

/* (value, version, standalone) */
DATUM_KERNEL(func_xml_root)
{
    if (arg[0].is_null || arg[2].is_null)
        return kernel_return_null(out);
    XmlDeclaration declaration = xml_declaration(datum_str(arg));
    StrBuf *text = kernel_buffer(call);

    declaration.version = arg[1].is_null ? (Str){0} : datum_str(&arg[1]);
    for (size_t i = 0; i < declaration.version.len; i++) {
        if (!isalnum((unsigned char)declaration.version.ptr[i]) &&
            declaration.version.ptr[i] != '.')
            return error_raise(call->ctx, E_INVALID_XML_CONTENT, "invalid XML version");
    }
    if (arg[2].int32 == STANDALONE_YES || arg[2].int32 == STANDALONE_NO)
        declaration.standalone = arg[2].int32 == STANDALONE_YES ? STR("yes") : STR("no");
    else if (arg[2].int32 == STANDALONE_NO_VALUE)
        declaration.standalone = (Str){0};
    xml_append_declaration(text, declaration);
    strbuf_append_str(text, without_declaration(datum_str(arg)));
    return kernel_return(strbuf_str(text), out);
}

/* XMLPARSE and XMLSERIALIZE: (value, whether it must be a document) */
DATUM_KERNEL(func_xml_checked)
{
    Status st = OK;
    bool is_good;

    TRY(xml_is_well_formed(call->ctx, call->scope, datum_str(arg), arg[1].boolean, &is_good));
    if (!is_good && out->type.oid != OID_XML)
        FAIL(call->ctx, E_NOT_AN_XML_DOCUMENT, "not an XML document");
    if (!is_good)
        FAIL(call->ctx, arg[1].boolean ? E_INVALID_XML_DOCUMENT : E_INVALID_XML_CONTENT,
             "invalid XML %s", arg[1].boolean ? "document" : "content");
    out->string = arg->string;
done:
    return st;
}
