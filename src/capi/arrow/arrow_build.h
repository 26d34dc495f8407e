// SPDX-License-Identifier: Apache-2.0
//
// Small nested Arrow data, put together value by value: what ADBC answers about the database. The
// layout is a text, "name:format" with children in parentheses; ! after a name: never NULL.
//     "table_name!:u table_columns:+l(item:+s(column_name!:u ordinal_position:i))"
// One thread at a time; everything lies in one scope.
#ifndef DBASPOT_API_CAPI_ARROW_BUILD_H
#define DBASPOT_API_CAPI_ARROW_BUILD_H

#include "capi/arrow/arrow.h"

typedef struct ArrowNode {
    const char *name, *format;
    bool nullable;
    uint32_t children_count;
    struct ArrowNode *children;
    int64_t length;
    StrBuf valid;  /* a byte a value */
    StrBuf values; /* of fixed width; offsets; a union's type ids */
    StrBuf bytes;  /* of strings; a union's offsets */
} ArrowNode;

/* A record batch's root with the fields of `layout`. */
ArrowNode *arrow_node_new(Scope *scope, const char *layout);
void arrow_add_null(ArrowNode *node);
/* `text` NULL: NULL. */
void arrow_add_text(ArrowNode *node, const char *text);
void arrow_add_integer(ArrowNode *node, int64_t value);
/* After its children's values: the end of a struct's row, of a list. */
void arrow_add_end(ArrowNode *node);
/* After a value was added to the child `kind`. */
void arrow_add_union(ArrowNode *node, int8_t kind);
/* A stream of the one batch; takes the root's scope over. */
void arrow_node_stream(Scope *scope, ArrowNode *root, const char *layout,
                       struct ArrowArrayStream *out);

#endif
