// SPDX-License-Identifier: Apache-2.0
//
// Fuzzes the Cypher parser and compiler, for a stored and a declared graph. The input is also read
// as agtype text and as agtype bytes: an accepted value must survive printing and parsing.
#include "sql/cypher/compile.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void compile(Ctx *ctx, Scope *scope, Str text, bool is_stored)
{
    static const Schema schema = {.object.name = {"g", 1}};
    static const Object labels[] = {{.name = {"A", 1}}, {.name = {"B", 1}}, {.name = {"T", 1}}};
    static const Column name = {.name = {"name", 4}, .type.oid = OID_TEXT};
    GraphKey a = {STR("a"), !is_stored, true}, b = {STR("b"), is_stored ? 0 : 2, is_stored};
    GraphTable tables[] = {{&labels[0], false, a, .properties = &name, .properties_count = 1},
                           {&labels[2], true, {STR("t"), is_stored ? 0 : 3, true}, a, b, NULL, 0},
                           {.relation = &labels[1], .id = b}};
    Graph graph = {&schema, STR("ag_catalog"), is_stored, {tables, is_stored ? 2 : 3, 3}};
    CompiledCypher compiled;
    Status st = cypher_compile(ctx, scope, &graph, text,
                               &ast_new(scope, AST_CONST, AstConst, -1)->node, &compiled);

    ASSERT(st == OK ? compiled.select || compiled.steps.count : ctx->error.status == st);
    error_clear(ctx);
}

static void round_trip(Ctx *ctx, Str value)
{
    StrBuf text = {0}, again = {0};

    ag_print(&text, value, false);
    ASSERT(ag_parse(ctx, strbuf_str(&text), &again) == OK);
    ASSERT(ag_compare(value, strbuf_str(&again)) == 0);
    ASSERT(ag_hash(value) == ag_hash(strbuf_str(&again)));
    strbuf_free(&text);
    strbuf_free(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str input = {(const char *)bytes, count};
    StrBuf value = {0};
    Ctx ctx;

    ctx_init(&ctx);
    compile(&ctx, scope, input, true);
    compile(&ctx, scope, input, false);
    if (ag_is_valid(input))
        ag_print(&value, input, true);
    strbuf_clear(&value);
    if (str_utf8_valid(input, NULL) && ag_parse(&ctx, input, &value) == OK)
        round_trip(&ctx, strbuf_str(&value));
    strbuf_free(&value);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
