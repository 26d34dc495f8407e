// SPDX-License-Identifier: Apache-2.0
//
// EXPLAIN in YAML and XML. Both have the structure of the JSON document, and are converted from
// it.
// One thread at a time.
#include "explain/explain_tree.h"
#include "types/json.h"

/* The document is our own, so reading it cannot fail. */
static bool next(Ctx *ctx, JsonWalk *walk, StrBuf *key, JsonValue *out)
{
    bool more = false;

    strbuf_clear(key);
    return json_next(ctx, walk, key, out, &more) == OK && more;
}

/* `continues`: the first member goes on the current line, behind a list's dash. */
static void write_yaml(Ctx *ctx, StrBuf *out, JsonValue value, int indent, bool continues)
{
    bool is_list = json_kind(value) == JSON_ARRAY;
    StrBuf key = {0};
    JsonWalk walk;

    if (json_kind(value) < JSON_ARRAY) {
        strbuf_append_str(out, value.bytes);
        return;
    }
    for (json_walk(&walk, value); next(ctx, &walk, &key, &value); continues = false) {
        if (!continues)
            strbuf_printf(out, "\n%*s", indent, "");
        strbuf_printf(out, "%s%c ", strbuf_c(&key), is_list ? '-' : ':');
        write_yaml(ctx, out, value, indent + 2, is_list);
    }
    strbuf_free(&key);
}

static void write_xml(Ctx *ctx, StrBuf *out, JsonValue value, int indent, const char *tag)
{
    const char *item = indent == 0 ? "Query" : strcmp(tag, "Plans") == 0 ? "Plan" : "Item";
    StrBuf text = {0};
    JsonWalk walk;

    strbuf_printf(out, "%*s<%s%s>", indent, "", tag,
                  indent ? "" : " xmlns=\"http://www.postgresql.org/2009/explain\"");
    if (json_kind(value) >= JSON_ARRAY) {
        for (json_walk(&walk, value); next(ctx, &walk, &text, &value);) {
            for (size_t i = 0; i < text.len; i++) {
                if (strchr(" /()", text.ptr[i]))
                    text.ptr[i] = '-';
            }
            strbuf_append_char(out, '\n');
            write_xml(ctx, out, value, indent + 2, text.len ? strbuf_c(&text) : item);
        }
        strbuf_printf(out, "\n%*s", indent, "");
    } else if (json_print_plain(ctx, &text, value) == OK) {
        for (const char *c = strbuf_c(&text); *c; c++) {
            if (strchr("<>&", *c))
                strbuf_append_c(out, *c == '<' ? "&lt;" : *c == '>' ? "&gt;" : "&amp;");
            else
                strbuf_append_char(out, *c);
        }
    }
    strbuf_printf(out, "</%s>", tag);
    strbuf_free(&text);
}

static void convert(StrBuf *out, const ExplainTree *tree, bool xml)
{
    StrBuf json = {0};
    Ctx ctx;

    ctx_init(&ctx);
    explain_json(&json, tree);
    JsonValue document = json_value(strbuf_str(&json), false);
    if (xml)
        write_xml(&ctx, out, document, 0, "explain");
    else
        write_yaml(&ctx, out, document, 0, true);
    strbuf_free(&json);
    ctx_free(&ctx);
}

void explain_yaml(StrBuf *out, const ExplainTree *tree)
{
    convert(out, tree, false);
}

void explain_xml(StrBuf *out, const ExplainTree *tree)
{
    convert(out, tree, true);
}
