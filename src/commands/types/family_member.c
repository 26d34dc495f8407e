// SPDX-License-Identifier: Apache-2.0
//
// Finds the operators and support functions that a statement lists for an operator family, and
// checks them against the access method, as PostgreSQL does. See family_ddl.h.
#include "catalog/routine/routine.h"
#include "commands/routine/routine_ddl.h"
#include "commands/types/family_ddl.h"

static const struct {
    int32_t operators_max, functions_max;
    bool orders; /* has ordering operators */
} limits[METHODS_COUNT] = {
    [METHOD_BTREE] = {5, 5, false},         [METHOD_HASH] = {1, 3, false},
    [METHOD_BRIN] = {INT16_MAX, 15, false}, [METHOD_GIN] = {INT16_MAX, 7, false},
    [METHOD_GIST] = {INT16_MAX, 11, true},  [METHOD_SPGIST] = {INT16_MAX, 7, true},
};

/* The support functions that SQL can define: the others take values of type internal. */
static const struct {
    IndexMethod method;
    uint32_t number, args_count;
    Oid result;
} signatures[] = {
    {METHOD_BTREE, 1, 2, OID_INT4},
    {METHOD_BTREE, 3, 5, OID_BOOL},
    {METHOD_BTREE, 4, 1, OID_BOOL},
    {METHOD_HASH, 1, 1, OID_INT4},
    {METHOD_HASH, HASH_EXTENDED_FUNCTION, 2, OID_INT8},
};

static Status read_types(Ddl *d, const AstList *list, FamilyMember *out)
{
    Status st = OK;
    OidList types;

    if (list->count == 0 || list->count > 2)
        FAIL(d->ctx, E_SYNTAX, "one or two argument types must be specified");
    TRY(ddl_argument_types(d, list, &types));
    out->left = types.data[0];
    out->right = array_last(&types);
done:
    return st;
}

Status ddl_member_place(Ddl *d, const AstFamilyMember *ast, FamilyMember *out)
{
    out->is_operator = ast->is_operator;
    out->number = (uint32_t)ast->number;
    return read_types(d, &ast->types, out);
}

static Status find_sort_family(Ddl *d, const AstName *name, IndexMethod method, FamilyMember *out)
{
    Status st = OK;
    const Object *own = ddl_find_by_method(d, OBJECT_OPERATOR_FAMILY, METHOD_BTREE, name);

    out->sort_family =
        own ? own->oid : ddl_built_in_by_method(OBJECT_OPERATOR_FAMILY, METHOD_BTREE, name);
    if (out->sort_family == OID_INVALID)
        FAIL(d->ctx, E_UNDEFINED_OBJECT,
             "operator family \"%s\" does not exist for access method \"btree\"",
             ddl_written_name(d, name));
    if (!limits[method].orders)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "access method \"%s\" does not support ordering operators",
             index_methods[method].name);
    if (own)
        class_depend(d->scope, &out->head, (Dependency){.oid = own->oid});
done:
    return st;
}

/* *result is the operator's type. */
static Status find_operator(Ddl *d, const AstName *name, FamilyMember *out, Oid *result)
{
    Status st = OK;
    const OperatorInfo *built_in =
        operator_exact(str_to_c(d->scope, name->name), out->left, out->right);
    ClassObjects all;

    if (built_in && (!name->schema.ptr || str_is(name->schema, "pg_catalog"))) {
        out->target = built_in->oid;
        *result = built_in->result;
        return OK;
    }
    TRY(routine_find_visible(d->ctx, d->scope, d->bind, OBJECT_OPERATOR, name, &all));
    for (uint32_t i = 0; i < all.count; i++) {
        const UserOperator *op = (const UserOperator *)all.data[i];
        if (op->left != out->left || op->right != out->right)
            continue;
        out->target = op->head.object.oid;
        *result = op->result;
        class_depend(d->scope, &out->head, (Dependency){.oid = out->target});
        return OK;
    }
    FAIL(d->ctx, E_UNDEFINED_FUNCTION, "operator %s does not exist", ddl_written_name(d, name));
done:
    return st;
}

static Status resolve_operator(Ddl *d, const AstFamilyMember *ast, IndexMethod method,
                               FamilyMember *out)
{
    Status st = OK;
    Oid result = OID_INVALID;

    if (ast->object->args.count)
        TRY(read_types(d, &ast->object->args, out));
    else if (out->left == OID_INVALID)
        FAIL(d->ctx, E_SYNTAX,
             "operator argument types must be specified in ALTER OPERATOR FAMILY");
    TRY(find_operator(d, &ast->object->name, out, &result));
    if (out->left == OID_INVALID)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "index operators must be binary");
    if (ast->sort_family.name.ptr)
        TRY(find_sort_family(d, &ast->sort_family, method, out));
    else if (result != OID_BOOL)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "index search operators must return boolean");
done:
    return st;
}

static Status argument_types(Ddl *d, const AstObject *function, OidList *out)
{
    Status st = OK;
    const Object *found;

    if (function->args_given)
        return ddl_argument_types(d, &function->args, out);
    TRY(ddl_class_find(d, AST_OBJ_FUNCTION, function, false, &found));
    Str signature = ((const ClassObject *)found)->signature;
    for (size_t at = 0; at < signature.len; at += sizeof(Oid)) {
        array_push(d->scope, out, OID_INVALID);
        memcpy(&array_last(out), signature.ptr + at, sizeof(Oid));
    }
done:
    return st;
}

static bool fits(IndexMethod method, uint32_t number, uint32_t args_count, Oid result)
{
    for (size_t i = 0; i < ARRAY_COUNT(signatures); i++) {
        if (signatures[i].method == method && signatures[i].number == number)
            return signatures[i].args_count == args_count && signatures[i].result == result;
    }
    return method != METHOD_BTREE && method != METHOD_HASH;
}

static Status resolve_function(Ddl *d, const AstFamilyMember *ast, IndexMethod method,
                               FamilyMember *out)
{
    Status st = OK;
    bool is_btree = method == METHOD_BTREE;
    SupportFunction function;
    OidList args = {0};

    TRY(argument_types(d, ast->object, &args));
    TRY(ddl_find_support(d, &ast->object->name, &args, &out->head, &function));
    out->target = function.oid;
    if (!fits(method, out->number, args.count, function.result))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "function %s has the wrong arguments or result for %s support function %u",
             ddl_written_name(d, &ast->object->name), index_methods[method].name, out->number);
    if (ast->types.count) {
        TRY(read_types(d, &ast->types, out));
    } else if (method == METHOD_HASH || (is_btree && out->number != 4)) {
        out->left = args.data[0];
        out->right = args.data[!is_btree ? 0 : out->number == 1 ? 1 : 2];
    }
    if (is_btree && out->number == 4 && out->left != out->right)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "btree equal image functions must not be cross-type");
    if (out->left == OID_INVALID)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "associated data types must be specified for index support function");
done:
    return st;
}

Status ddl_resolve_member(Ddl *d, const AstFamilyMember *ast, IndexMethod method, Oid type,
                          FamilyMember *out)
{
    Status st = OK;
    int32_t most = ast->is_operator ? limits[method].operators_max : limits[method].functions_max;

    if (ast->number < 1 || ast->number > most)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "invalid %s number %d, must be between 1 and %d",
             ast->is_operator ? "operator" : "function", ast->number, most);
    out->is_operator = ast->is_operator;
    out->number = (uint32_t)ast->number;
    out->left = out->right = type;
    TRY((ast->is_operator ? resolve_operator : resolve_function)(d, ast, method, out));
    ddl_depend_on_type(d, &out->head, out->left);
    ddl_depend_on_type(d, &out->head, out->right);
done:
    return st;
}
