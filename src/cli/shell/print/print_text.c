// SPDX-License-Identifier: Apache-2.0
//
// The formats that need no widths: unaligned, csv, html, json, jsonlines, line and markdown. Each
// row is written as it comes.
#include "cli/shell/print/print_int.h"
#include "types/json.h"

static const char *separator(bool is_zero, const char *text, size_t *length)
{
    *length = is_zero ? 1 : strlen(text);
    return is_zero ? "" : text;
}

static void write_fieldsep(Printer *printer)
{
    size_t length;
    const char *text =
        separator(printer->options->fieldsep_zero.number, printer->options->fieldsep.text, &length);

    output_str(printer->output, (Str){text, length});
}

static void write_recordsep(Printer *printer)
{
    size_t length;
    const char *text = separator(printer->options->recordsep_zero.number,
                                 printer->options->recordsep.text, &length);

    output_str(printer->output, (Str){text, length});
}

/* --- unaligned: separators stand between records; the last one ends with a line end --- */

static void begin_record(Printer *printer)
{
    if (printer->has_records)
        write_recordsep(printer);
    printer->has_records = true;
}

static void begin_title(Printer *printer)
{
    const char *title = print_title(printer);

    if (title) {
        begin_record(printer);
        output_c(printer->output, title);
    }
}

static void begin_unaligned(Printer *printer)
{
    begin_title(printer);
    if (printer->options->tuples_only.number)
        return;
    begin_record(printer);
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        if (i)
            write_fieldsep(printer);
        output_str(printer->output, printer->columns[i].name);
    }
}

static void row_unaligned(Printer *printer, const Str *values)
{
    begin_record(printer);
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        if (i)
            write_fieldsep(printer);
        output_str(printer->output, print_value(printer, values[i]));
    }
}

static void row_unaligned_expanded(Printer *printer, const Str *values)
{
    if (printer->has_records)
        write_recordsep(printer);
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        begin_record(printer);
        output_str(printer->output, printer->columns[i].name);
        write_fieldsep(printer);
        output_str(printer->output, print_value(printer, values[i]));
    }
}

/* Footers are records too. */
static void end_unaligned(Printer *printer)
{
    bool has_footers = printer->frame.footers || !printer->is_expanded;
    const char *line;

    for (uint32_t i = 0; has_footers && (line = print_footer(printer, i)); i++) {
        begin_record(printer);
        output_c(printer->output, line);
    }
    if (printer->has_records)
        output_char(printer->output, printer->options->recordsep_zero.number ? '\0' : '\n');
}

const PrintMethods print_unaligned = {
    .begin = begin_unaligned, .row = row_unaligned, .end = end_unaligned};
const PrintMethods print_unaligned_expanded = {
    .begin = begin_title, .row = row_unaligned_expanded, .end = end_unaligned};

/* --- csv, as RFC 4180 and COPY write it --- */

static void write_csv(Printer *printer, Str value)
{
    const char *fieldsep = printer->options->csv_fieldsep.text;
    bool is_quoted = str_is(value, "\\.");

    for (size_t i = 0; i < value.len && !is_quoted; i++) {
        char c = value.ptr[i];
        is_quoted = c == '"' || c == '\n' || c == '\r' || c == fieldsep[0];
    }
    if (!is_quoted) {
        output_str(printer->output, value);
        return;
    }
    output_char(printer->output, '"');
    while (value.len) {
        const char *quote = memchr(value.ptr, '"', value.len);
        size_t length = quote ? (size_t)(quote - value.ptr) + 1 : value.len;
        output_str(printer->output, (Str){value.ptr, length});
        output_c(printer->output, quote ? "\"" : "");
        value = (Str){value.ptr + length, value.len - length};
    }
    output_char(printer->output, '"');
}

static void begin_csv(Printer *printer)
{
    if (printer->options->tuples_only.number)
        return;
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        output_c(printer->output, i ? printer->options->csv_fieldsep.text : "");
        write_csv(printer, printer->columns[i].name);
    }
    output_char(printer->output, '\n');
}

static void row_csv(Printer *printer, const Str *values)
{
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        if (i)
            output_c(printer->output, printer->options->csv_fieldsep.text);
        write_csv(printer, print_value(printer, values[i]));
    }
    output_char(printer->output, '\n');
}

static void row_csv_expanded(Printer *printer, const Str *values)
{
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        write_csv(printer, printer->columns[i].name);
        output_c(printer->output, printer->options->csv_fieldsep.text);
        write_csv(printer, print_value(printer, values[i]));
        output_char(printer->output, '\n');
    }
}

static void nothing(Printer *printer UNUSED)
{
}

const PrintMethods print_csv = {.begin = begin_csv, .row = row_csv, .end = nothing};
const PrintMethods print_csv_expanded = {.begin = nothing, .row = row_csv_expanded, .end = nothing};

/* --- html --- */

static void write_html(Printer *printer, Str value)
{
    Output *out = printer->output;
    bool is_leading = true;
    size_t blanks = 0;

    while (is_leading && blanks < value.len)
        is_leading = strchr(" \t", value.ptr[blanks++]) != NULL;
    if (is_leading) {
        output_c(out, "&nbsp; ");
        return;
    }
    is_leading = true;
    for (size_t i = 0; i < value.len; i++) {
        char c = value.ptr[i];
        switch (c) {
        case '&': output_c(out, "&amp;"); break;
        case '<': output_c(out, "&lt;"); break;
        case '>': output_c(out, "&gt;"); break;
        case '"': output_c(out, "&quot;"); break;
        case '\n': output_c(out, "<br />\n"); break;
        case ' ': output_c(out, is_leading ? "&nbsp;" : " "); break;
        default: output_char(out, c); break;
        }
        is_leading = is_leading && c == ' ';
    }
}

static void begin_html(Printer *printer)
{
    const char *title = print_title(printer);
    const char *attributes = printer->options->tableattr.text;

    output_printf(printer->output, "<table border=\"%u\"%s", printer->options->border.number,
                  attributes[0] ? " " : "");
    output_c(printer->output, attributes);
    output_c(printer->output, ">\n");
    if (title) {
        output_c(printer->output, "  <caption>");
        write_html(printer, str_from(title));
        output_c(printer->output, "</caption>\n");
    }
    if (printer->is_expanded || printer->options->tuples_only.number)
        return;
    output_c(printer->output, "  <tr>\n");
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        output_c(printer->output, "    <th align=\"center\">");
        write_html(printer, printer->columns[i].name);
        output_c(printer->output, "</th>\n");
    }
    output_c(printer->output, "  </tr>\n");
}

static void write_html_cell(Printer *printer, uint32_t column, Str value)
{
    output_printf(printer->output, "<td align=\"%s\">",
                  printer->columns[column].is_number ? "right" : "left");
    write_html(printer, print_value(printer, value));
    output_c(printer->output, "</td>\n");
}

static void row_html(Printer *printer, const Str *values)
{
    output_c(printer->output, "  <tr valign=\"top\">\n");
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        output_c(printer->output, "    ");
        write_html_cell(printer, i, values[i]);
    }
    output_c(printer->output, "  </tr>\n");
}

static void row_html_expanded(Printer *printer, const Str *values)
{
    if (printer->options->tuples_only.number)
        output_c(printer->output, "\n  <tr><td colspan=\"2\">&nbsp;</td></tr>\n");
    else
        output_printf(printer->output,
                      "\n  <tr><td colspan=\"2\" align=\"center\">Record %llu</td></tr>\n",
                      (unsigned long long)printer->rows_count + 1);
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        output_c(printer->output, "  <tr valign=\"top\">\n    <th>");
        write_html(printer, printer->columns[i].name);
        output_c(printer->output, "</th>\n    ");
        write_html_cell(printer, i, values[i]);
        output_c(printer->output, "  </tr>\n");
    }
}

static void end_html(Printer *printer)
{
    bool has_footer = printer->frame.footers || !printer->is_expanded;

    output_c(printer->output, "</table>\n");
    if (has_footer && !printer->options->tuples_only.number) {
        output_c(printer->output, "<p>");
        print_footers(printer, "<br />\n");
        output_c(printer->output, "</p>");
    }
    output_char(printer->output, '\n');
}

const PrintMethods print_html = {.begin = begin_html, .row = row_html, .end = end_html};
const PrintMethods print_html_expanded = {
    .begin = begin_html, .row = row_html_expanded, .end = end_html};

/* --- json: an array of objects; jsonlines: an object a line --- */

static void write_json_text(Printer *printer, Str value)
{
    StrBuf text = {0};

    json_append_string(&text, value);
    output_str(printer->output, strbuf_str(&text));
    strbuf_free(&text);
}

/* JSON has no NaN and no infinity: they stay texts. */
static bool is_json_number(const PrintColumn *column, Str value)
{
    char first = value.len ? value.ptr[value.ptr[0] == '-' && value.len > 1] : '\0';

    return column->is_number && first >= '0' && first <= '9';
}

static void write_json_value(Printer *printer, const PrintColumn *column, Str value)
{
    enum { TYPE_BOOL = 16, TYPE_JSON = 114, TYPE_JSONB = 3802 };

    if (value.ptr == NULL)
        output_c(printer->output, "null");
    else if (column->type == TYPE_BOOL)
        output_c(printer->output, value.ptr[0] == 't' ? "true" : "false");
    else if (column->type == TYPE_JSON || column->type == TYPE_JSONB ||
             is_json_number(column, value))
        output_str(printer->output, value);
    else
        write_json_text(printer, value);
}

static void begin_json(Printer *printer)
{
    if (printer->options->format.number == FORMAT_JSON)
        output_char(printer->output, '[');
}

static void row_json(Printer *printer, const Str *values)
{
    if (printer->options->format.number == FORMAT_JSON && printer->rows_count)
        output_c(printer->output, ",\n");
    output_char(printer->output, '{');
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        output_c(printer->output, i ? "," : "");
        write_json_text(printer, printer->columns[i].name);
        output_char(printer->output, ':');
        write_json_value(printer, &printer->columns[i], values[i]);
    }
    output_char(printer->output, '}');
    if (printer->options->format.number == FORMAT_JSONLINES)
        output_char(printer->output, '\n');
}

static void end_json(Printer *printer)
{
    if (printer->options->format.number == FORMAT_JSON)
        output_c(printer->output, "]\n");
}

const PrintMethods print_json = {.begin = begin_json, .row = row_json, .end = end_json};

/* --- line: "name = value", names right-aligned, an empty line between rows --- */

static void row_line(Printer *printer, const Str *values)
{
    uint32_t width = 0;

    for (uint32_t i = 0; i < printer->columns_count; i++)
        width = MAX(width, printer->columns[i].header.width);
    if (printer->rows_count)
        output_char(printer->output, '\n');
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        output_repeat(printer->output, " ", width - printer->columns[i].header.width);
        output_str(printer->output, printer->columns[i].name);
        output_c(printer->output, " = ");
        output_str(printer->output, print_value(printer, values[i]));
        output_char(printer->output, '\n');
    }
}

const PrintMethods print_line = {.begin = nothing, .row = row_line, .end = nothing};

/* --- markdown: a table as GitHub shows it --- */

static void write_markdown(Printer *printer, Str value)
{
    for (size_t i = 0; i < value.len; i++) {
        char c = value.ptr[i];
        if (c == '|' || c == '\\')
            output_char(printer->output, '\\');
        if (c == '\n')
            output_c(printer->output, "<br>");
        else if (c == '<')
            output_c(printer->output, "&lt;");
        else
            output_char(printer->output, c);
    }
}

static void row_markdown(Printer *printer, const Str *values)
{
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        output_c(printer->output, i ? " | " : "| ");
        write_markdown(printer, print_value(printer, values[i]));
    }
    output_c(printer->output, " |\n");
}

static void begin_markdown(Printer *printer)
{
    for (uint32_t i = 0; i < printer->columns_count; i++) {
        output_c(printer->output, i ? " | " : "| ");
        write_markdown(printer, printer->columns[i].name);
    }
    output_c(printer->output, " |\n|");
    for (uint32_t i = 0; i < printer->columns_count; i++)
        output_c(printer->output, printer->columns[i].is_number ? "---:|" : "---|");
    output_char(printer->output, '\n');
}

const PrintMethods print_markdown = {.begin = begin_markdown, .row = row_markdown, .end = nothing};
