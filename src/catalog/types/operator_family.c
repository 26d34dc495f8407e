// SPDX-License-Identifier: Apache-2.0
//
// The object classes of operator families, pg_amop and pg_amproc.
// See operator_family.h.
#include "catalog/types/operator_family.h"

#include "catalog/external/external.h"
#include "catalog/view_int.h"
#include "catalog/view_keys.h"

static const ClassField no_fields[] = {{0}};

static const ClassField opclass_fields[] = {
    CLASS_FIELD(UserOpClass, family),
    CLASS_FIELD(UserOpClass, type),
    CLASS_FIELD(UserOpClass, storage),
    CLASS_FIELD(UserOpClass, is_default),
    {0},
};

static const ClassField member_fields[] = {
    CLASS_FIELD(FamilyMember, family),      CLASS_FIELD(FamilyMember, is_operator),
    CLASS_NUMBER(FamilyMember, number),     CLASS_FIELD(FamilyMember, left),
    CLASS_FIELD(FamilyMember, right),       CLASS_FIELD(FamilyMember, target),
    CLASS_FIELD(FamilyMember, sort_family), {0},
};

const ObjectClass operator_family_class = {.noun = "operator family",
                                           .catalog = 2753,
                                           .bytes = sizeof(ClassObject),
                                           .fields = no_fields,
                                           .in_schema = true};
const ObjectClass user_opclass_class = {.noun = "operator class",
                                        .catalog = 2616,
                                        .bytes = sizeof(UserOpClass),
                                        .fields = opclass_fields,
                                        .in_schema = true};
const ObjectClass family_member_class = {
    .noun = "member of an operator family", .bytes = sizeof(FamilyMember), .fields = member_fields};

IndexMethod opfamily_method(const Object *object)
{
    IndexMethod method = METHOD_BTREE;

    while (!str_equal(((const ClassObject *)object)->signature, opfamily_signature(method))) {
        method++;
        ASSERT(method < METHODS_COUNT);
    }
    return method;
}

typedef struct Search {
    const FamilyMember *like, *found;
} Search;

static bool find_member(void *arg, const Object *object)
{
    Search *search = arg;
    const FamilyMember *a = search->like, *b = (const FamilyMember *)object;

    if (a->family == b->family && a->is_operator == b->is_operator && a->number == b->number &&
        a->left == b->left && a->right == b->right)
        search->found = b;
    return search->found == NULL;
}

const FamilyMember *opfamily_find_member(const Catalog *catalog, const FamilyMember *like)
{
    Search search = {like, NULL};

    catalog_each(catalog, OBJECT_FAMILY_MEMBER, find_member, &search);
    return search.found;
}

static void write_member(RowWriter *w, const FamilyMember *member, IndexMethod method)
{
    writer_int(w, member->head.object.oid);
    writer_int(w, member->family);
    writer_int(w, member->left);
    writer_int(w, member->right);
    writer_int(w, member->number);
    if (member->is_operator)
        writer_c(w, member->sort_family ? "o" : "s");
    writer_int(w, member->target);
    if (member->is_operator) {
        writer_int(w, index_methods[method].oid);
        writer_int(w, member->sort_family);
    }
    writer_end(w);
}

static bool write_operator(void *w, const Object *object)
{
    const FamilyMember *member = (const FamilyMember *)object;

    if (member->is_operator)
        write_member(w, member, opfamily_method(catalog_by_oid(writer_catalog(w), member->family)));
    return true;
}

static bool write_function(void *w, const Object *object)
{
    if (!((const FamilyMember *)object)->is_operator)
        write_member(w, (const FamilyMember *)object, METHOD_BTREE);
    return true;
}

/* The family of the type's own default B-tree class; 0 if it has none. */
static Oid btree_family(const Catalog *catalog, Oid type)
{
    uint32_t count;
    const OpClass *classes = opclass_rows(&count);

    for (const OpClass *c = classes; c < classes + count; c++) {
        if (c->method == METHOD_BTREE && c->is_default && c->type == type &&
            (!c->extension || catalog_extension(catalog, c->extension)))
            return c->family;
    }
    return OID_INVALID;
}

/* Of the built-in members, only the comparisons of the default B-tree classes are listed. */
Status view_pg_amop(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    static const char *const strategies[] = {"<", "<=", "=", ">=", ">"};

    for (uint32_t i = 0; i < ARRAY_COUNT(strategies); i++) {
        uint32_t count;
        const OperatorInfo *const *all = operator_overloads(str_from(strategies[i]), &count);

        for (uint32_t k = 0; k < count; k++) {
            FamilyMember member = {.head.object.oid = all[k]->oid,
                                   .family = btree_family(catalog, all[k]->left),
                                   .is_operator = true,
                                   .number = i + 1,
                                   .left = all[k]->left,
                                   .right = all[k]->right,
                                   .target = all[k]->oid};
            if (member.family && member.family == btree_family(catalog, member.right))
                write_member(writer, &member, METHOD_BTREE);
        }
    }
    view_each(writer, OBJECT_FAMILY_MEMBER, write_operator, writer);
    return ctx->error.status;
}

Status view_pg_amproc(Ctx *ctx, RowWriter *writer, const Catalog *catalog UNUSED)
{
    view_each(writer, OBJECT_FAMILY_MEMBER, write_function, writer);
    return ctx->error.status;
}
