// SPDX-License-Identifier: Apache-2.0
//
// The indexes of releases up to 0.2.0 record no edition. To correct a further function, raise
// EDITION and add the function to is_corrected. See index_edition.h.
#include "sql/optimise/index_edition.h"

#include "catalog/property/property.h"
#include "catalog/types/collation.h"
#include "func/ascii_twin.h"
#include "sql/plan/collation_key.h"

#define PROPERTY_EDITION "function_edition"
#define EDITION          "2"

/* The functions that split a text into the tokens of text search. */
static const struct {
    Oid first, last;
} parsers[] = {
    {3743, 3747}, {3749, 3751}, {3754, 3755}, {4201, 4216},
    {5001, 5001}, {5006, 5007}, {5009, 5009},
};

bool index_edition_is_current(const Index *index)
{
    bool has_expressions = index->predicate_sql.len > 0;

    for (uint32_t i = 0; i < index->columns_count; i++)
        has_expressions |= index->columns[i].expr_sql.len > 0;
    const char *edition =
        has_expressions ? property_get(&index->object, PROPERTY_EDITION) : EDITION;

    return edition && strcmp(edition, EDITION) == 0;
}

void index_edition_set_current(Scope *scope, Index *index)
{
    if (!index_edition_is_current(index))
        property_set(scope, &index->object, "", (Property){PROPERTY_EDITION, EDITION});
}

static bool is_corrected(const Expr *call)
{
    const FuncInfo *info = call->func.info;

    if (info->is_routine) /* a user's function may call any other */
        return true;
    if (func_is_ascii_twin(info) || info->oid == COLLATION_FOLD_FUNC_OID)
        return true;
    if (collation_key_order(call).len) /* jsonb, which arrays and rows may contain */
        return type_info(call->type.oid)->category != 'S';
    for (size_t i = 0; i < ARRAY_COUNT(parsers); i++) {
        if (info->oid >= parsers[i].first && info->oid <= parsers[i].last)
            return true;
    }
    return false;
}

static bool find_corrected(void *found, Expr *expr)
{
    if (expr->kind == EXPR_FUNC || expr->kind == EXPR_ANY)
        *(bool *)found |= is_corrected(expr);
    return true;
}

bool index_edition_affects(const Expr *expr)
{
    bool found = false;

    expr_walk((Expr *)expr, find_corrected, &found);
    return found;
}
