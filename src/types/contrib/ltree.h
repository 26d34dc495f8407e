// SPDX-License-Identifier: Apache-2.0
//
// The types of the extension ltree: paths of labels, and the patterns lquery and ltxtquery. Each is
// stored as the text that it prints. Paths sort label by label. Any thread.
#ifndef DBASPOT_TYPES_CONTRIB_LTREE_H
#define DBASPOT_TYPES_CONTRIB_LTREE_H

#include "base/array.h"
#include "types/contrib/word_query.h"
#include "types/ops.h"

enum {
    OID_LTREE = 9220,
    OID_LTREE_ARRAY = 9221,
    OID_LQUERY = 9222,
    OID_LQUERY_ARRAY = 9223,
    OID_LTXTQUERY = 9224
};

#define LTREE_LEVELS_MAX 65535

extern const TypeOps ltree_ops, lquery_ops, ltxtquery_ops;

/* 42601, 42622 or 54000 unless the text is a path. */
Status ltree_check(Ctx *ctx, Str text);
/* Takes the first label off a path; false if it is empty. */
bool ltree_next_label(Str *path, Str *out);
uint32_t ltree_levels(Str path);
/* Whether `path` is `ancestor` or lies below it. */
bool ltree_starts_with(Str path, Str ancestor);

/* One level of an lquery, which takes from `low` to `high` labels. */
typedef struct LqueryLevel {
    ARRAY(Str) words; /* alternatives, each a label and its modifiers; none for a star */
    bool negated;
    bool has_count; /* the bounds were written */
    uint32_t low, high;
} LqueryLevel;
typedef ARRAY(LqueryLevel) Lquery;

Status lquery_parse(Ctx *ctx, Scope *scope, Str text, Lquery *out);
/* A WordReader for a label and its modifiers, which it puts in the order %@*. */
Status ltree_read_word(Ctx *ctx, Scope *scope, Str *text, Str *out);

#endif
