// SPDX-License-Identifier: Apache-2.0
//
// A map from text to tree, limited by the total length of the texts. The binder reaches it through
// BindEnv.parsed; see parse_cache.h.
#include "sql/stored/parse_cache.h"

#include "sql/stored/stored.h"

/* A tree takes some twenty times the bytes of its text. */
#define TEXT_BYTES_MAX 16384

Status parse_cache_query(Ctx *ctx, ParseCache *cache, Scope *scope, Str sql, const AstNode **out)
{
    AstNode *tree = cache && cache->trees ? strmap_get(cache->trees, sql) : NULL;

    *out = tree;
    if (tree)
        return OK;
    bool keeps = cache && cache->text_bytes + sql.len <= TEXT_BYTES_MAX;
    if (keeps) {
        scope = cache->owner;
        sql = str_copy(scope, sql);
        cache->text_bytes += sql.len;
        cache->trees = cache->trees ? cache->trees : strmap_new(scope);
    }
    Status st = stored_parse_query(ctx, scope, sql, &tree);
    if (st == OK && keeps)
        strmap_put(cache->trees, sql, tree);
    *out = tree;
    return st;
}
