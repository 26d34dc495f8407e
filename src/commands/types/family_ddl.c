// SPDX-License-Identifier: Apache-2.0
//
// CREATE OPERATOR CLASS, and CREATE and ALTER OPERATOR FAMILY, all for superusers. A class goes
// with its family, and needs all that its members need. See family_ddl.h.
#include "commands/types/family_ddl.h"

#include "commands/acl/privilege.h"
#include "commands/routine/routine_ddl.h"

static Status find_method(Ddl *d, Str name, IndexMethod *out)
{
    for (*out = METHOD_BTREE; *out < METHODS_COUNT; ++*out) {
        if (str_is(name, index_methods[*out].name))
            return OK;
    }
    return error_raise(d->ctx, E_UNDEFINED_OBJECT, "access method \"%.*s\" does not exist",
                       STR_ARGS(name));
}

Oid ddl_built_in_by_method(ObjectKind kind, IndexMethod method, const AstName *name)
{
    bool is_family = kind == OBJECT_OPERATOR_FAMILY;
    uint32_t count;
    const OpClass *classes = opclass_rows(&count);

    if (name->schema.ptr && !str_is(name->schema, "pg_catalog"))
        return OID_INVALID;
    for (const OpClass *c = classes; c < classes + count; c++) {
        if (c->method == method && !c->extension &&
            str_is(name->name, is_family ? c->family_name : c->name))
            return is_family ? c->family : c->oid;
    }
    return OID_INVALID;
}

const Object *ddl_find_by_method(Ddl *d, ObjectKind kind, IndexMethod method, const AstName *name)
{
    const Schema *schema = name->schema.ptr ? catalog_schema(d->catalog, name->schema) : NULL;
    uint32_t count = name->schema.ptr ? schema != NULL : d->bind->search_path_count;
    ClassObject like = {.object = {.kind = kind, .name = name->name},
                        .signature = opfamily_signature(method)};
    const ClassObject *found = NULL;

    if (ddl_built_in_by_method(kind, method, name))
        return NULL;
    for (uint32_t i = 0; found == NULL && i < count; i++) {
        like.object.schema = schema ? schema->object.oid : d->bind->search_path[i];
        found = catalog_same_identity(d->catalog, d->scope, &like);
    }
    return (const Object *)found;
}

static Status find(Ddl *d, AstObjectType type, const AstObject *ast, const Object **out)
{
    Status st = OK;
    ObjectKind kind = ddl_class_kind(type);
    const Schema *schema;
    IndexMethod method;

    TRY(find_method(d, ast->member, &method));
    if (ast->name.schema.ptr)
        TRY(ddl_find_schema(d, ast->name.schema, &schema));
    if (ddl_built_in_by_method(kind, method, &ast->name))
        return ddl_unsupported(d, -1, "changing a built-in operator class or family is", NULL);
    *out = ddl_find_by_method(d, kind, method, &ast->name);
    if (*out == NULL)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "%s \"%s\" does not exist for access method \"%s\"",
             object_class(kind)->noun, ddl_written_name(d, &ast->name), index_methods[method].name);
done:
    return st;
}

static const char *describe(Ddl *d, const Object *object)
{
    return scope_printf(d->scope, "%s %s for access method %s", object_class(object->kind)->noun,
                        ddl_visible_name(d, object), index_methods[opfamily_method(object)].name);
}

static const char *member_text(Ddl *d, const FamilyMember *member)
{
    return scope_printf(d->scope, "%s %u(%s,%s)", member->is_operator ? "operator" : "function",
                        member->number, ddl_type_name(d, sql_type(member->left)),
                        ddl_type_name(d, sql_type(member->right)));
}

static const char *describe_member(Ddl *d, const Object *object)
{
    const FamilyMember *member = (const FamilyMember *)object;

    return scope_printf(d->scope, "%s of %s", member_text(d, member),
                        describe(d, catalog_by_oid(d->catalog, member->family)));
}

const ClassCommands operator_family_commands = {
    .types = AST_OBJ_BIT(AST_OBJ_OPERATOR_FAMILY), .find = find, .describe = describe};
const ClassCommands user_opclass_commands = {
    .types = AST_OBJ_BIT(AST_OBJ_OPERATOR_CLASS), .find = find, .describe = describe};
const ClassCommands family_member_commands = {.describe = describe_member};

static Status open_family(Ddl *d, const AstName *name, Str method, const Object **out)
{
    return ddl_class_open(d, AST_OBJ_OPERATOR_FAMILY, &(AstObject){.name = *name, .member = method},
                          out);
}

static Status new_head(Ddl *d, ObjectKind kind, const AstName *name, IndexMethod method,
                       ClassObject *out)
{
    Oid schema = OID_INVALID;
    Status st = ddl_creation_schema(d, name, AST_PERMANENT, &schema);

    *out = (ClassObject){.object = ddl_new_object(d, kind, schema, name->name),
                         .signature = opfamily_signature(method)};
    return st;
}

static Status check_place(Ddl *d, const FamilyMember *member, const OidList *added)
{
    const FamilyMember *other = opfamily_find_member(d->catalog, member);

    for (uint32_t i = 0; other && i < added->count; i++) {
        if (added->data[i] == other->head.object.oid)
            return error_raise(d->ctx, E_INVALID_OBJECT_DEFINITION, "%s appears more than once",
                               member_text(d, member));
    }
    return other ? error_raise(d->ctx, E_DUPLICATE_OBJECT, "%s already exists",
                               describe_member(d, &other->head.object))
                 : OK;
}

/* `opclass` NULL: they are loose members of the family. */
static Status add_members(Ddl *d, const AstOperatorFamily *ast, const Object *family,
                          UserOpClass *opclass)
{
    Status st = OK;
    const Object *parent = opclass ? &opclass->head.object : family;
    OidList added = {0};

    for (uint32_t i = 0; i < ast->members_count; i++) {
        FamilyMember member = {.head = ddl_class_new_part(d, OBJECT_FAMILY_MEMBER, parent, STR("")),
                               .family = family->oid};

        TRY(ddl_resolve_member(d, &ast->members[i], opfamily_method(family),
                               opclass ? opclass->type : OID_INVALID, &member));
        TRY(check_place(d, &member, &added));
        member.head.object.name =
            str_from(scope_printf(d->scope, "%c%u", member.is_operator ? 'o' : 'f', member.number));
        member.head.signature =
            ddl_signature(d, &(OidList){(Oid[]){member.left, member.right}, 2, 2});
        TRY(ddl_class_put(d, &member.head));
        array_push(d->scope, &added, member.head.object.oid);
        for (uint32_t k = 0; opclass && k < member.head.depends_count; k++)
            class_depend(d->scope, &opclass->head, member.head.depends[k]);
    }
done:
    return st;
}

static Status drop_members(Ddl *d, const AstOperatorFamily *ast, const Object *family)
{
    Status st = OK;

    for (uint32_t i = 0; i < ast->members_count; i++) {
        FamilyMember like = {.family = family->oid};

        TRY(ddl_member_place(d, &ast->members[i], &like));
        const FamilyMember *member = opfamily_find_member(d->catalog, &like);
        if (member == NULL)
            FAIL(d->ctx, E_UNDEFINED_OBJECT, "%s does not exist in operator family \"%s\"",
                 member_text(d, &like), family->name.ptr);
        if (member->head.parent != family->oid)
            FAIL(d->ctx, E_DEPENDENT_OBJECTS, "cannot drop %s because %s requires it",
                 member_text(d, member),
                 describe(d, catalog_by_oid(d->catalog, member->head.parent)));
        ddl_permit(d, member->head.object.oid);
        TRY(ddl_remove(d, &member->head.object));
    }
    TRY(catalog_put(d->ctx, d->catalog, family));
done:
    return st;
}

typedef struct DefaultSearch {
    const UserOpClass *added;
    bool is_taken;
} DefaultSearch;

static bool find_default(void *arg, const Object *object)
{
    DefaultSearch *search = arg;
    const UserOpClass *other = (const UserOpClass *)object;

    search->is_taken |= other->is_default && other->type == search->added->type &&
                        str_equal(other->head.signature, search->added->head.signature);
    return true;
}

static Status check_default(Ddl *d, const UserOpClass *opclass, IndexMethod method)
{
    const OpClass *built_in = opclass_of(method, OID_INVALID, opclass->type);
    DefaultSearch search = {opclass,
                            built_in && !built_in->extension && built_in->type == opclass->type};

    catalog_each(d->catalog, OBJECT_OPERATOR_CLASS, find_default, &search);
    if (search.is_taken)
        return error_raise(d->ctx, E_DUPLICATE_OBJECT,
                           "could not make operator class \"%s\" be default for type %s",
                           opclass->head.object.name.ptr,
                           ddl_type_name(d, sql_type(opclass->type)));
    /* It would define the type's order and equality in every query. */
    if (method == METHOD_BTREE || method == METHOD_HASH)
        return ddl_unsupported(d, -1, "a default B-tree or hash operator class is", NULL);
    return OK;
}

/* Without FAMILY, a class joins the family of its own name, which is created if there is none. */
static Status family_of_class(Ddl *d, const AstOperatorFamily *ast, const ClassObject *opclass,
                              const Object **out)
{
    Status st = OK;
    ClassObject family = *opclass;

    if (ast->family.name.ptr)
        return open_family(d, &ast->family, ast->method, out);
    family.object =
        ddl_new_object(d, OBJECT_OPERATOR_FAMILY, opclass->object.schema, opclass->object.name);
    if (catalog_same_identity(d->catalog, d->scope, &family) == NULL)
        TRY(ddl_class_put(d, &family));
    *out = &catalog_same_identity(d->catalog, d->scope, &family)->object;
    TRY(ddl_class_lock(d, out));
done:
    return st;
}

static Status create_class(Ddl *d, const AstOperatorFamily *ast, IndexMethod method)
{
    Status st = OK;
    UserOpClass opclass = {.is_default = ast->is_default};
    const Object *family;

    TRY(new_head(d, OBJECT_OPERATOR_CLASS, &ast->name, method, &opclass.head));
    TRY(ddl_declared_type(d, ast->type, &opclass.type));
    TRY(family_of_class(d, ast, &opclass.head, &family));
    if (ast->storage)
        TRY(ddl_declared_type(d, ast->storage, &opclass.storage));
    if (opclass.storage == opclass.type)
        opclass.storage = OID_INVALID;
    if (opclass.storage && (method == METHOD_BTREE || method == METHOD_HASH))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
             "storage type cannot be different from data type for access method \"%s\"",
             index_methods[method].name);
    if (opclass.is_default)
        TRY(check_default(d, &opclass, method));
    opclass.family = family->oid;
    class_depend(d->scope, &opclass.head, (Dependency){.oid = family->oid, .automatic = true});
    ddl_depend_on_type(d, &opclass.head, opclass.type);
    ddl_depend_on_type(d, &opclass.head, opclass.storage);
    TRY(ddl_class_put(d, &opclass.head));
    TRY(add_members(d, ast, family, &opclass));
    TRY(ddl_class_put(d, &opclass.head));
done:
    return st;
}

Status ddl_operator_family(Ddl *d, const AstOperatorFamily *ast)
{
    Status st = OK;
    const Object *family;
    ClassObject created;
    IndexMethod method;

    TRY(find_method(d, ast->method, &method));
    if (!ddl_current_role(d)->superuser)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to run %s", ast->tag);
    if (ast->action == AST_CREATE_OPERATOR_CLASS)
        return create_class(d, ast, method);
    if (ast->action == AST_CREATE_OPERATOR_FAMILY) {
        TRY(new_head(d, OBJECT_OPERATOR_FAMILY, &ast->name, method, &created));
        return ddl_class_put(d, &created);
    }
    TRY(open_family(d, &ast->name, ast->method, &family));
    TRY(ast->action == AST_ADD_FAMILY_MEMBERS ? add_members(d, ast, family, NULL)
                                              : drop_members(d, ast, family));
done:
    return st;
}
