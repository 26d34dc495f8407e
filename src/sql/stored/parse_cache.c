// SPDX-License-Identifier: Apache-2.0
//
// A map from text to tree, limited by the total length of the texts. The binder reaches it through
// BindEnv.parsed; see parse_cache.h.
#include "sql/stored/parse_cache.h"

#include "sql/stored/stored.h"

/* A tree takes some twenty times the bytes of its text. */
#define TEXT_BYTES_MAX  16384
#define VIEWS_BYTES_MAX 8192
/* One long view would take the place of many short ones, whose statements gain more. */
#define VIEW_BYTES_MAX  1024

static Status parse(Ctx *ctx, ParseCache *cache, Scope *scope, Str sql, bool is_view,
                    const AstNode **out)
{
    AstNode *tree = cache && cache->trees ? strmap_get(cache->trees, sql) : NULL;

    *out = tree;
    if (tree)
        return OK;
    if (cache == NULL)
        return stored_parse_query(ctx, scope, sql, (AstNode **)out);
    size_t *used = is_view ? &cache->view_bytes : &cache->text_bytes;
    bool keeps = *used + sql.len <= (is_view ? VIEWS_BYTES_MAX : TEXT_BYTES_MAX);
    if (keeps) {
        scope = cache->owner;
        sql = str_copy(scope, sql);
        *used += sql.len;
        cache->trees = cache->trees ? cache->trees : strmap_new(scope);
    }
    Status st = stored_parse_query(ctx, scope, sql, &tree);
    if (st == OK && keeps)
        strmap_put(cache->trees, sql, tree);
    *out = tree;
    return st;
}

Status parse_cache_query(Ctx *ctx, ParseCache *cache, Scope *scope, Str sql, const AstNode **out)
{
    return parse(ctx, cache, scope, sql, false, out);
}

Status parse_cache_view(Ctx *ctx, ParseCache *cache, Scope *scope, Str sql, const AstNode **out)
{
    return parse(ctx, sql.len <= VIEW_BYTES_MAX ? cache : NULL, scope, sql, true, out);
}
