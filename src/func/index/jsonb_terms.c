// SPDX-License-Identifier: Apache-2.0
//
// Terms of jsonb and hstore. Each scalar gives a hash of its value and the keys above it; arrays
// are transparent. The default class adds the top-level keys and strings, for the ? operators.
// The hash is stored, so it must not change. See opclass.h.
#include "func/datum_kernel.h"
#include "func/index/opclass.h"
#include "types/jsonb.h"
#include "types/jsonpath/jsonpath.h"
#include "types/key.h"

/* The hashes of the document's root, of the keys for ?, and of a path that is not known. */
#define ROOT_PATH    UINT64_C(0xcbf29ce484222325)
#define KEY_PATH     UINT64_C(0x9e3779b97f4a7c15)
#define UNKNOWN_PATH 0

/* FNV-1a, with the length as a terminator. */
static uint64_t extend(uint64_t hash, Str bytes)
{
    for (size_t i = 0; i <= bytes.len; i++)
        hash = (hash ^ (i < bytes.len ? (uint8_t)bytes.ptr[i] : 256 + i)) * UINT64_C(0x100000001b3);
    return hash;
}

static Status add_hash(FuncCall *call, uint64_t path, Str bytes, Terms *out)
{
    uint64_t hash = extend(path, bytes);

    return terms_add(call, out, str_make((const char *)&hash, sizeof hash));
}

static Status add_scalars(FuncCall *call, uint64_t path, Str value, Terms *out)
{
    Status st = OK;
    JsonKind kind = jsonb_kind(value);
    StrBuf key;

    for (uint32_t i = 0; i < jsonb_count(value) && st == OK; i++)
        st = add_scalars(call, kind == JSON_OBJECT ? extend(path, jsonb_key_at(value, i)) : path,
                         jsonb_at(value, i), out);
    if (kind != JSON_NUMBER)
        return kind >= JSON_ARRAY ? st : add_hash(call, path, value, out);
    strbuf_init(&key);
    key_append_jsonb(&key, value); /* 1.0 is 1 */
    st = add_hash(call, path, strbuf_str(&key), out);
    strbuf_free(&key);
    return st;
}

static Status path_extract(FuncCall *call, const Datum *value, Terms *out)
{
    return add_scalars(call, ROOT_PATH, datum_str(value), out);
}

static Status jsonb_extract(FuncCall *call, const Datum *value, Terms *out)
{
    Status st = OK;
    Str document = datum_str(value);
    JsonKind kind = jsonb_kind(document);

    for (uint32_t i = 0; i < (kind < JSON_ARRAY ? 1 : jsonb_count(document)); i++) {
        Str element = kind == JSON_ARRAY ? jsonb_at(document, i) : document;
        if (kind == JSON_OBJECT || jsonb_kind(element) == JSON_STRING)
            TRY(add_hash(call, KEY_PATH,
                         kind == JSON_OBJECT ? jsonb_key_at(document, i) : jsonb_string(element),
                         out));
    }
    TRY(path_extract(call, value, out));
done:
    return st;
}

// --- jsonpath: the equalities that a match implies ---

static Status search_predicate(FuncCall *call, const PathNode *node, uint64_t current,
                               TermSearch *out);

/* Adds what the filters of a chain require. *path comes as that of @, and ends as that of the
 * results. */
static Status search_chain(FuncCall *call, const PathNode *node, uint64_t *path, TermSearch *out)
{
    Status st = OK;

    for (; node && st == OK; node = node->next) {
        switch (node->kind) {
        case PATH_ROOT: *path = ROOT_PATH; break;
        case PATH_KEY: *path = *path == UNKNOWN_PATH ? *path : extend(*path, node->text); break;
        case PATH_FILTER:
            st = search_predicate(call, node->left, *path, search_add(call, out, true));
            break;
        case PATH_CURRENT:
        case PATH_INDEX:
        case PATH_ANY_INDEX: break;
        default: *path = UNKNOWN_PATH;
        }
    }
    return st;
}

static Status search_predicate(FuncCall *call, const PathNode *node, uint64_t current,
                               TermSearch *out)
{
    Status st = OK;
    Terms terms = {0};

    if (node->next || (node->kind > PATH_EQ && node->kind != PATH_EXISTS))
        return OK;
    if (node->kind == PATH_EXISTS)
        return search_chain(call, node->left, &current, out);
    if (node->kind != PATH_EQ) {
        TRY(search_predicate(call, node->left, current, search_add(call, out, true)));
        return search_predicate(call, node->right, current,
                                search_add(call, out, node->kind == PATH_AND));
    }
    const PathNode *literal = node->left->kind == PATH_LITERAL ? node->left : node->right;
    TRY(search_chain(call, literal == node->left ? node->right : node->left, &current, out));
    if (literal->kind == PATH_LITERAL && literal->next == NULL && current != UNKNOWN_PATH)
        TRY(add_scalars(call, current, literal->text, &terms));
    search_add_terms(call, out, &terms, out->needed + terms.count);
done:
    return st;
}

static Status jsonb_search(FuncCall *call, const char *op, const Datum *operand, TermSearch *out)
{
    Status st = OK;
    DatumList keys = {(Datum *)operand, *op == '?', 1};
    Terms terms = {0};
    JsonPath path;

    if (operand->type.oid == OID_JSONPATH) {
        TRY(jsonpath_parse(call->ctx, call->scope, datum_str(operand), &path));
        return op[1] == '?' ? search_chain(call, path.root, &(uint64_t){UNKNOWN_PATH}, out)
                            : search_predicate(call, path.root, UNKNOWN_PATH, out);
    }
    if (*op == '@')
        TRY(path_extract(call, operand, &terms));
    else if (op[1])
        TRY(kernel_elements(call, operand, &keys));
    for (uint32_t i = 0; i < keys.count; i++) {
        if (!keys.data[i].is_null)
            TRY(add_hash(call, KEY_PATH, datum_str(&keys.data[i]), &terms));
    }
    search_add_terms(call, out, &terms, op[1] == '|' ? 1 : terms.count);
done:
    return st;
}

const TermOps jsonb_terms = {" @> ? ?| ?& @? @@ ", jsonb_extract, jsonb_search};
const TermOps jsonb_path_terms = {" @> @? @@ ", path_extract, jsonb_search};
