// SPDX-License-Identifier: Apache-2.0
//
// The tables of access methods and operator classes, and what their TermOps share.
// See opclass.h.
#include "func/index/opclass.h"

#include "func/datum_kernel.h"
#include "func/index/cells.h"
#include "types/contrib/cube.h"
#include "types/contrib/embedding.h"

const IndexMethodInfo index_methods[METHODS_COUNT] = {
    [METHOD_BTREE] = {"btree", 403, 330, .multicolumn = true, .includes = true, .excludes = true},
    [METHOD_HASH] = {"hash", 405, 331, .excludes = true},
    [METHOD_BRIN] = {"brin", 3580, 335, .multicolumn = true},
    [METHOD_GIN] = {"gin", 2742, 333, .inverted = true, .multicolumn = true},
    [METHOD_GIST] = {"gist", 783, 332, .inverted = true, .multicolumn = true, .includes = true,
                     .excludes = true},
    [METHOD_SPGIST] = {"spgist", 4000, 334, .inverted = true, .includes = true, .excludes = true},
    [METHOD_HNSW] = {"hnsw", 15850, 15851, .inverted = true, .nearest = true,
                     .extension = "vector"},
    [METHOD_IVFFLAT] = {"ivfflat", 15852, 15853, .inverted = true, .nearest = true,
                        .extension = "vector"},
};

static Status extract_nothing(FuncCall *call UNUSED, const Datum *value UNUSED, Terms *out UNUSED)
{
    return OK;
}

const TermOps nearest_terms[NEAREST_METRICS] = {
    [NEAREST_L2] = {" <-> ", extract_nothing, NULL},
    [NEAREST_PRODUCT] = {" <#> ", extract_nothing, NULL},
    [NEAREST_COSINE] = {" <=> ", extract_nothing, NULL},
    [NEAREST_L1] = {" <+> ", extract_nothing, NULL},
};

static const OpClass classes[] = {
#define OPCLASS(number, ...) {.oid = (number), __VA_ARGS__},
#include "func/index/opclasses.def"
#undef OPCLASS
};

const OpClass *opclass_rows(uint32_t *count)
{
    *count = ARRAY_COUNT(classes);
    return classes;
}

bool opclass_accepts(const OpClass *opclass, Oid type)
{
    const TypeInfo *info = type_info(type);

    switch (opclass->type) {
    case OID_ANYARRAY: return info->element != OID_INVALID;
    case OID_ANYENUM: return info->category == 'E';
    case OID_ANYRANGE: return info->ops == &range_ops;
    case OID_ANYMULTIRANGE: return info->ops == &multirange_ops;
    case OID_RECORD: return type_is_row(type);
    case OID_TEXT: return type == OID_TEXT || type == OID_VARCHAR || type == OID_CITEXT;
    case OID_INET: return info->ops == &inet_ops;
    case OID_CUBE: return info->ops == &cube_ops;
    case OID_OID: return type == OID_OID || info->is_oid_alias;
    default: return type == opclass->type;
    }
}

const OpClass *opclass_of(IndexMethod method, Oid declared, Oid type)
{
    const OpClass *found = NULL;

    for (const OpClass *c = classes; c < classes + ARRAY_COUNT(classes); c++) {
        if (c->method == method && (declared ? c->oid == declared : c->is_default) &&
            (c->type == type || (found == NULL && opclass_accepts(c, type))))
            found = c;
    }
    return found;
}

bool opclass_searches(const OpClass *opclass, const char *op)
{
    for (const char *at = opclass->terms->operators; (at = strstr(at + 1, op));) {
        if (at[-1] == ' ' && at[strlen(op)] == ' ')
            return true;
    }
    return false;
}

static Str keep(FuncCall *call, Str term)
{
    return str_copy(call->scope, str_make(term.ptr, MIN(term.len, TERM_BYTES_MAX)));
}

Status terms_add(FuncCall *call, Terms *terms, Str term)
{
    enum { FEW_TERMS = 32 }; /* of bounded length: charging costs more than making them */

    array_push(call->scope, terms, keep(call, term));
    if (terms->count <= FEW_TERMS)
        return OK;
    return scope_charge(call->ctx, call->scope, 2 * sizeof term + array_last(terms).len);
}

TermSearch *search_add(FuncCall *call, TermSearch *search, bool needed)
{
    array_push(call->scope, &search->parts, scope_new(call->scope, TermSearch));
    search->needed += needed;
    return array_last(&search->parts);
}

void search_add_range(FuncCall *call, TermSearch *search, Str low, Str high)
{
    *search_add(call, search, false) =
        (TermSearch){.is_range = true, .low = keep(call, low), .high = keep(call, high)};
}

void search_add_terms(FuncCall *call, TermSearch *search, const Terms *terms, uint32_t needed)
{
    for (uint32_t i = 0; i < terms->count; i++)
        search_add_range(call, search, terms->data[i], terms->data[i]);
    search->needed = needed;
}

Str term_prefix_end(FuncCall *call, Str prefix)
{
    char *end = memset(scope_alloc(call->scope, TERM_BYTES_MAX), 0xff, TERM_BYTES_MAX);

    return str_make(memcpy(end, prefix.ptr, MIN(prefix.len, TERM_BYTES_MAX)), TERM_BYTES_MAX);
}

Status operator_holds(FuncCall *call, const OperatorInfo *op, const Datum *left, const Datum *right,
                      bool *out)
{
    FuncCall inner = {.ctx = call->ctx,
                      .scope = call->scope,
                      .state_scope = call->scope,
                      .func = op->func,
                      .io = call->io,
                      .session = call->session};
    Datum result = {.type = sql_type(OID_BOOL)};
    Status st = kernel_apply(&inner, op->func->kernel, (Datum[]){*left, *right}, 2, &result);

    *out = st == OK && !result.is_null && result.boolean;
    return st;
}
