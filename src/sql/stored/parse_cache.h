// SPDX-License-Identifier: Apache-2.0
//
// Parse trees of stored queries that many statements bind, such as policies and views, by their
// text. Plans point into the trees, so none is evicted: a full cache parses each further text anew.
// One thread at a time.
#ifndef DBASPOT_SQL_STORED_PARSE_CACHE_H
#define DBASPOT_SQL_STORED_PARSE_CACHE_H

#include "base/map.h"
#include "sql/ast.h"

/* Zero-initialized except for `owner`, which must outlive every plan that is bound with it. */
typedef struct ParseCache {
    Scope *owner;
    StrMap *trees;
    size_t text_bytes;
    size_t view_bytes; /* views have a limit of their own, so that they cannot crowd out the rest */
} ParseCache;

/* Like stored_parse_query. `cache` may be NULL; a tree that it does not keep is put in `scope`. */
Status parse_cache_query(Ctx *ctx, ParseCache *cache, Scope *scope, Str sql, const AstNode **out);
/* The same for the query of a view. Only short ones are kept. */
Status parse_cache_view(Ctx *ctx, ParseCache *cache, Scope *scope, Str sql, const AstNode **out);

#endif
