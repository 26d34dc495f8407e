// SPDX-License-Identifier: Apache-2.0
//
// A table is replaced within the statement's transaction, so a failure leaves the old one. See
// replace_table.h.
#include "commands/table/replace_table.h"

#include "catalog/acl.h"

Status ddl_drop_replaced(Ddl *d, Oid schema, Str name)
{
    AstObject object = {.node = {AST_OBJECT, -1},
                        .name = {.schema = catalog_by_oid(d->catalog, schema)->name, .name = name}};
    AstDrop drop = {
        .node = {AST_DROP, -1}, .type = AST_OBJ_TABLE, .objects = {&(AstNode *){&object.node}, 1}};

    return catalog_relation(d->catalog, schema, name) ? ddl_drop(d, &drop) : OK;
}

Status ddl_begin_replace(Ddl *d, Oid schema, Str name, Str *out)
{
    const Object *container = catalog_by_oid(d->catalog, schema), *old;
    OpenSpec spec = {.kind = OBJECT_TABLE,
                     .lock = TABLE_ACCESS_EXCLUSIVE,
                     .anybody = acl_has_role(d->catalog, d->bind->role, container->owner)};

    *out = name;
    if (catalog_relation(d->catalog, schema, name) == NULL)
        return OK;
    Status st = ddl_open(d, &(AstName){.schema = container->name, .name = name}, spec, &old);

    *out = ddl_choose_name(d, (NameParts){name, STR(""), "replacement"}, schema, &(StrList){0});
    return st;
}

Status ddl_finish_replace(Ddl *d, Oid table, Str name)
{
    Status st = OK;
    Object head = *catalog_by_oid(d->catalog, table);

    if (str_equal(head.name, name))
        return OK;
    TRY(ddl_drop_replaced(d, head.schema, name));
    head.name = name;
    TRY(ddl_put_head(d, catalog_by_oid(d->catalog, table), &head));
done:
    return st;
}
