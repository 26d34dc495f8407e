// SPDX-License-Identifier: Apache-2.0
//
// The functions of xml.def.
// See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/xml/xml_table.h"

DATUM_KERNEL(func_xml_is_well_formed)
{
    Status st = OK;
    Str option = call->func->variant == 'd' ? STR("document") : STR("content");
    bool is_good;

    if (call->func->variant == 0)
        TRY(kernel_setting(call, "xmloption", "content", &option));
    TRY(xml_is_well_formed(call->ctx, call->scope, datum_str(arg), str_is(option, "document"),
                           &is_good));
    out->boolean = is_good;
done:
    return st;
}

DATUM_KERNEL(func_xml_comment)
{
    Str text = datum_str(arg);
    StrBuf *comment = kernel_buffer(call);

    if (text.len && (memmem(text.ptr, text.len, "--", 2) || text.ptr[text.len - 1] == '-'))
        return error_raise(call->ctx, E_INVALID_XML_COMMENT, "invalid XML comment");
    strbuf_printf(comment, "<!--%.*s-->", (int)text.len, text.ptr);
    return kernel_return(strbuf_str(comment), out);
}

/* From an array of any shape with prefixes and URIs in turn. */
static Status read_prefixes(FuncCall *call, const Datum *pairs, XmlQuery *query)
{
    Status st = OK;
    DatumList items = {0};

    TRY(kernel_elements(call, pairs, &items));
    XmlPrefix *prefixes = scope_new_array(call->scope, XmlPrefix, items.count / 2 + 1);
    query->prefixes = prefixes;
    for (const Datum *at = items.data; query->prefixes_count < items.count / 2; at += 2) {
        if (at[0].is_null || at[1].is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "neither namespace name nor URI may be null");
        prefixes[query->prefixes_count++] = (XmlPrefix){str_to_c(call->scope, datum_str(&at[0])),
                                                        str_to_c(call->scope, datum_str(&at[1]))};
    }
done:
    return st;
}

/* The values found, or whether there are any. */
DATUM_KERNEL(func_xml_path)
{
    Status st = OK;
    XmlQuery query = {.path = datum_str(&arg[0])};
    XmlValues found = {0};
    DatumList values = {0};

    if (call->args_count > 2) {
        ArrayView view;
        array_view(datum_str(&arg[2]), &view);
        if (view.count && (view.dimensions != 2 || view.lengths[1] != 2))
            FAIL(call->ctx, E_DATA_EXCEPTION, "invalid array for XML namespace mapping");
        TRY(read_prefixes(call, &arg[2], &query));
    }
    TRY(xml_find(call->ctx, call->scope, datum_str(&arg[1]), &query, &found));
    if (out->type.oid == OID_BOOL) {
        out->boolean = found.count > 0;
        return OK;
    }
    for (uint32_t i = 0; i < found.count; i++)
        TRY(kernel_push(call, &values, datum_string(OID_XML, found.data[i])));
    TRY(kernel_return_array(call, &values, out));
done:
    return st;
}

typedef struct TableRows {
    FuncCall *call;
    uint32_t columns_count;
    DatumList *out;
} TableRows;

static Status add_table_row(void *arg, const Datum *texts)
{
    const TableRows *rows = arg;
    Datum row = {.type = sql_type(OID_TEXT_ARRAY)};
    Status st = array_make_1d(rows->call->ctx, rows->call->scope, sql_type(OID_TEXT), texts,
                              rows->columns_count, &row.string);

    return st == OK ? kernel_push(rows->call, rows->out, row) : st;
}

/* (row path, document, namespaces, column paths, column types): an array of texts for each row. */
DATUM_SET(set_xml_table)
{
    Status st = OK;
    DatumList paths = {0}, types = {0};

    if (arg[1].is_null || arg[2].is_null || arg[3].is_null || arg[4].is_null)
        return OK;
    if (arg[0].is_null)
        FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "row filter expression must not be null");
    TRY(kernel_plain_elements(call, &arg[3], &paths));
    TRY(kernel_plain_elements(call, &arg[4], &types));
    if (paths.count != types.count)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "each column needs a path and a type");
    XmlColumn *columns = scope_new_array(call->scope, XmlColumn, paths.count + 1);
    TableRows rows = {call, paths.count, out};
    XmlTable table = {{.path = datum_str(&arg[0])}, columns, paths.count, add_table_row, &rows};

    for (uint32_t i = 0; i < paths.count; i++)
        columns[i] = (XmlColumn){str_from(str_to_c(call->scope, datum_str(&paths.data[i]))),
                                 (Oid)types.data[i].int64};
    TRY(read_prefixes(call, &arg[2], &table.rows));
    TRY(xml_table(call->ctx, call->scope, datum_str(&arg[1]), &table));
done:
    return st;
}

/* (text, the column's name) */
DATUM_KERNEL(func_xml_not_null)
{
    Str name = arg[1].is_null ? STR("") : datum_str(&arg[1]);

    if (arg[0].is_null)
        return error_raise(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
                           "null is not allowed in column \"%.*s\"", (int)name.len, name.ptr);
    out->string = arg[0].string;
    return OK;
}
