// SPDX-License-Identifier: Apache-2.0
//
// EXPLAIN (FORMAT html): a page that stands alone, without scripts. A row a node, indented as the
// plan is; bars show what the node itself took (without ANALYZE: its share of the cost), and its
// rows on a logarithmic scale. An estimate that is off ten times or more is marked.
#include "explain/explain.h"

#include <math.h>

#define ESTIMATE_OFF 10.0

static const char page_head[] =
    "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n"
    "<meta name=\"viewport\" content=\"width=device-width\"><title>Query plan</title>\n<style>\n"
    ":root{color-scheme:light dark;--line:#8884;--time:#e8833a;--rows:#4a90d9;--off:#d33}\n"
    "body{font:14px/1.45 system-ui,sans-serif;margin:2rem auto;max-width:75rem;padding:0 1rem}\n"
    "h1{font-size:1.3rem}table{border-collapse:collapse;width:100%}\n"
    "th{text-align:left;font-weight:600}td,th{padding:.35rem .6rem;border-top:1px solid "
    "var(--line);vertical-align:top}\n"
    "td.step{padding-left:calc(.6rem + var(--depth)*1.4rem)}\n"
    "td.step small{display:block;opacity:.7;overflow-wrap:anywhere}\n"
    "td.number{width:13rem;font-variant-numeric:tabular-nums}\n"
    ".bar{height:.5rem;border-radius:2px;min-width:1px}\n"
    ".time{background:var(--time)}.rows{background:var(--rows)}.off{color:var(--off)}\n"
    "</style></head><body>\n<h1>Query plan</h1>\n";

typedef struct Page {
    StrBuf *out;
    bool ran;        /* with ANALYZE */
    double work_max; /* of one node */
    double rows_max;
} Page;

static void append_escaped(StrBuf *out, Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        switch (text.ptr[i]) {
        case '<': strbuf_append_c(out, "&lt;"); break;
        case '>': strbuf_append_c(out, "&gt;"); break;
        case '&': strbuf_append_c(out, "&amp;"); break;
        case '"': strbuf_append_c(out, "&quot;"); break;
        default: strbuf_append_char(out, text.ptr[i]);
        }
    }
}

/* Milliseconds, or cost, of the node without those below. */
static double own_work(const Page *page, const ExplainNode *node)
{
    if (page->ran)
        return explain_own_ms(node);
    double cost = node->cost;
    for (uint32_t i = 0; i < node->children.count; i++)
        cost -= node->children.data[i]->cost;
    return MAX(cost, 0);
}

static double all_rows(const Page *page, const ExplainNode *node)
{
    return page->ran ? node->rows * (double)node->loops : node->plan_rows;
}

static void survey(Page *page, const ExplainNode *node)
{
    page->work_max = MAX(page->work_max, own_work(page, node));
    page->rows_max = MAX(page->rows_max, all_rows(page, node));
    for (uint32_t i = 0; i < node->children.count; i++)
        survey(page, node->children.data[i]);
}

static void write_step(StrBuf *out, const ExplainNode *node, int depth)
{
    strbuf_printf(out, "<tr><td class=\"step\" style=\"--depth:%d\">", depth);
    if (node->name) {
        strbuf_append_c(out, "<small>");
        append_escaped(out, str_from(node->name));
        strbuf_append_c(out, "</small>");
    }
    strbuf_append_c(out, "<b>");
    strbuf_append_c(out, node->type);
    strbuf_append_c(out, "</b>");
    if (node->relation.len) {
        strbuf_append_c(out, " on ");
        append_escaped(out, node->relation);
    }
    for (uint32_t i = 0; i < node->indexes.count; i++) {
        strbuf_append_c(out, i ? ", " : " using ");
        append_escaped(out, node->indexes.data[i]);
    }
    for (uint32_t i = 0; i < node->properties.count; i++) {
        strbuf_append_c(out, "<small>");
        strbuf_append_c(out, node->properties.data[i].key);
        strbuf_append_c(out, ": ");
        append_escaped(out, node->properties.data[i].value);
        strbuf_append_c(out, "</small>");
    }
    strbuf_append_c(out, "</td>");
}

static void write_bar(StrBuf *out, const char *kind, double part)
{
    strbuf_printf(out, "<td class=\"number\"><div class=\"bar %s\" style=\"width:%.1f%%\"></div>",
                  kind, 100 * part);
}

static void write_rows(const Page *page, const ExplainNode *node)
{
    double rows = node->rows, estimate = node->plan_rows;
    double off = MAX(rows, 1) / MAX(estimate, 1);

    write_bar(page->out, "rows", log1p(all_rows(page, node)) / log1p(MAX(page->rows_max, 1)));
    if (!page->ran) {
        strbuf_printf(page->out, "%.0f</td>", estimate);
        return;
    }
    strbuf_printf(page->out, "%.0f", rows);
    if (node->loops > 1)
        strbuf_printf(page->out, " × %.0f", (double)node->loops);
    if (node->has_estimates)
        strbuf_printf(page->out, " · <span%s>estimated %.0f</span>",
                      off >= ESTIMATE_OFF || off <= 1 / ESTIMATE_OFF ? " class=\"off\"" : "",
                      estimate);
    strbuf_append_c(page->out, "</td>");
}

static void write_node(const Page *page, const ExplainNode *node, int depth)
{
    double work = own_work(page, node);

    write_step(page->out, node, depth);
    write_bar(page->out, "time", page->work_max > 0 ? work / page->work_max : 0);
    strbuf_printf(page->out, page->ran ? "%.3f ms</td>" : "%.0f</td>", work);
    write_rows(page, node);
    strbuf_append_c(page->out, "</tr>\n");
    for (uint32_t i = 0; i < node->children.count; i++)
        write_node(page, node->children.data[i], depth + 1);
}

void explain_html(StrBuf *out, const ExplainTree *tree)
{
    Page page = {.out = out, .ran = tree->root->run == EXPLAIN_RAN};

    strbuf_append_c(out, page_head);
    for (uint32_t i = 0; i < tree->times.count; i++)
        strbuf_printf(out, "%s%s: %.3f ms", i ? " · " : "<p>", tree->times.data[i].key,
                      tree->times.data[i].ms);
    if (tree->times.count)
        strbuf_append_c(out, "</p>\n");
    survey(&page, tree->root);
    strbuf_printf(out, "<table><tr><th>Step</th><th>%s</th><th>Rows</th></tr>\n",
                  page.ran ? "Own time" : "Own cost");
    write_node(&page, tree->root, 0);
    strbuf_append_c(out, "</table></body></html>");
}
