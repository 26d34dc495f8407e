// SPDX-License-Identifier: Apache-2.0
//
// Index access methods and operator classes. There are two structures. An ordered index has one
// entry per row, and serves btree, hash and brin. An inverted index has one per term of a value,
// and serves gin, gist and spgist: its operator class extracts the terms, and turns a predicate
// into a search that finds a superset of the matching rows. The executor rechecks them.
// To writers, hnsw and ivfflat are inverted indexes without terms: storage/ann/ has their graphs.
// Any thread.
#ifndef DBASPOT_FUNC_INDEX_OPCLASS_H
#define DBASPOT_FUNC_INDEX_OPCLASS_H

#include "base/array.h"
#include "func/func.h"

/* Stored in the catalog. */
typedef enum IndexMethod {
    METHOD_BTREE,
    METHOD_HASH,
    METHOD_BRIN,
    METHOD_GIN,
    METHOD_GIST,
    METHOD_SPGIST,
    METHOD_HNSW,
    METHOD_IVFFLAT,
    METHODS_COUNT
} IndexMethod;

typedef struct IndexMethodInfo {
    const char *name;
    Oid oid;
    Oid handler;
    bool inverted, multicolumn, includes, excludes;
    bool nearest;          /* it orders rows by distance */
    const char *extension; /* that provides it; NULL: none */
} IndexMethodInfo;
extern const IndexMethodInfo index_methods[METHODS_COUNT];

/* Longer terms are cut, which only adds candidates. */
#define TERM_BYTES_MAX 128

/* Terms from `low` to `high`, inclusive; or the rows that at least `needed` of `parts` find. With
 * no parts and none needed it finds every row. */
typedef struct TermSearch {
    bool is_range;
    Str low, high;
    uint32_t needed;
    ARRAY(struct TermSearch *) parts;
    const void *source; /* the executor's, of a range */
} TermSearch;

typedef ARRAY(Str) Terms;

/* Memory comes from call->scope. Values are not NULL. */
typedef struct TermOps {
    const char *operators; /* that `search` knows, with the indexed value on the left, each between
                              blanks */
    Status (*extract)(FuncCall *call, const Datum *value, Terms *out);
    /* *out comes zeroed: it finds every row. */
    Status (*search)(FuncCall *call, const char *op, const Datum *operand, TermSearch *out);
} TermOps;
extern const TermOps array_terms, jsonb_terms, jsonb_path_terms, tsvector_terms, trigram_terms,
    interval_terms, scalar_terms, point_terms, ltree_terms, agtype_terms;
/* By EmbeddingMetric. `operators` has the distance, and there is no `search`. */
extern const TermOps nearest_terms[];

typedef struct OpClass {
    Oid oid;
    IndexMethod method;
    const char *name;
    Oid family;
    const char *family_name;
    Oid type;
    bool is_default;
    const TermOps *terms; /* of an inverted index */
    const char *extension;
} OpClass;

const OpClass *opclass_rows(uint32_t *count);
bool opclass_accepts(const OpClass *opclass, Oid type);
/* The class `declared` or, if that is 0, the type's default; NULL if there is none for the type. */
const OpClass *opclass_of(IndexMethod method, Oid declared, Oid type);
bool opclass_searches(const OpClass *opclass, const char *op);

/* For TermOps: append a copy of a term; add a part to a search; add a part that must find a term.
 */
Status terms_add(FuncCall *call, Terms *terms, Str term);
TermSearch *search_add(FuncCall *call, TermSearch *search, bool needed);
void search_add_range(FuncCall *call, TermSearch *search, Str low, Str high);
/* Makes the search find the rows with at least `needed` of the terms. */
void search_add_terms(FuncCall *call, TermSearch *search, const Terms *terms, uint32_t needed);
/* The greatest term with a prefix. */
Str term_prefix_end(FuncCall *call, Str prefix);

/* Applies a boolean operator to two values. */
Status operator_holds(FuncCall *call, const OperatorInfo *op, const Datum *left, const Datum *right,
                      bool *out);

#endif
