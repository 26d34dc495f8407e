// SPDX-License-Identifier: Apache-2.0
//
// Evaluation of SQL/JSON paths, depth first. Errors of class 22 are those that predicates and the
// `silent` argument suppress. Work is cancellable, memory is charged to call->scope and recursion
// is bounded. Private to this layer; one thread.
#ifndef DBASPOT_FUNC_JSON_PATH_H
#define DBASPOT_FUNC_JSON_PATH_H

#include "func/datum_kernel.h"
#include "types/jsonb.h"
#include "types/jsonpath/jsonpath.h"

typedef struct PathItem {
    Str json;     /* of a datetime, its text as a string */
    Oid datetime; /* the type of a result of .datetime(), else 0 */
    int32_t offset_s;
    int128_t local_us; /* fits 64 bits, except for a date beyond the last timestamp */
} PathItem;
typedef ARRAY(PathItem) PathItems;

typedef struct PathVariable {
    Str name;
    PathItem value;
} PathVariable;

typedef struct PathRun {
    FuncCall *call;
    const JsonPath *path;
    Str root, variables;
    const PathVariable *passed; /* by PASSING, instead of `variables` */
    uint32_t passed_count;
    PathItem current;
    int64_t last; /* subscript of the innermost array */
    bool lenient; /* structural errors are ignored: in lax mode, and after .** */
    uint32_t depth;
    JsonbBuilder *builder;
} PathRun;

typedef enum PathTruth { TRUTH_FALSE, TRUTH_UNKNOWN, TRUTH_TRUE } PathTruth;

/* path_exec.c: appends the results of `node` (NULL: the item itself) and its accessors. With `out`
 * NULL, the first result ends the run with STATUS_ENOUGH. */
Status path_execute(PathRun *run, PathNode *node, PathItem item, PathItems *out);
/* The same with arrays unwrapped in lax mode. */
Status path_operands(PathRun *run, PathNode *node, PathItem item, PathItems *out);
/* The builder of computed values, and path_execute on the value that was put into it. */
JsonbBuilder *path_builder(PathRun *run);
Status path_built(PathRun *run, PathNode *next, PathItems *out);
Status path_number(PathRun *run, PathNode *next, Numeric value, PathItems *out);
/* Clears the error if it can be suppressed. */
bool path_suppress(PathRun *run, Status status);
/* A KernelCompile. */
Status path_compile(Ctx *ctx, Scope *scope, Str text, void **out);

/* path_predicate.c */
Status path_test(PathRun *run, PathNode *node, PathItem item, PathTruth *out);
Status path_exists(PathRun *run, PathNode *node, PathItem item, bool *out);

/* path_method.c */
Status path_arithmetic(PathRun *run, PathNode *node, PathItem item, PathItems *out);
Status path_method(PathRun *run, PathNode *node, PathItem item, PathItems *out);
Status path_wrong_item(PathRun *run, const PathNode *node, Status status, const char *wanted);

/* path_convert.c: .integer(), .string() and their siblings; what .date() and its siblings make of a
   datetime that has been read. */
Status path_convert(PathRun *run, PathNode *node, PathItem item, PathItems *out);
Status path_convert_datetime(PathRun *run, const PathNode *node, Str text, PathItem *value);

/* format_date_parse.c: fills in all but out->json. */
Status format_read_datetime(FuncCall *call, Str text, Str format, PathItem *out);

static inline bool path_is(PathItem item, JsonKind kind)
{
    return item.datetime == OID_INVALID && jsonb_kind(item.json) == kind;
}

static inline PathItem path_child(PathItem item, uint32_t at)
{
    return (PathItem){.json = jsonb_at(item.json, at)};
}

#endif
