// SPDX-License-Identifier: Apache-2.0
//
// Only a table's owner changes its rules. A rule is a part of the table, so a change invalidates
// the plans that modify it. See rule_ddl.h.
#include "commands/rule/rule_ddl.h"

#include "catalog/rule/rule.h"
#include "commands/acl/privilege.h"
#include "func/quote.h"
#include "storage/format.h"

static Status find_rule(Ddl *d, AstObjectType type UNUSED, const AstObject *name,
                        const Object **out)
{
    Status st = OK;
    const Object *table;

    TRY(ddl_open(d, &name->name, (OpenSpec){.lock = TABLE_ACCESS_EXCLUSIVE}, &table));
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_REWRITE_RULE, table->oid);

    for (uint32_t i = 0; i < all.count; i++) {
        *out = &all.data[i]->object;
        if (str_equal((*out)->name, name->member))
            return OK;
    }
    FAIL(d->ctx, E_UNDEFINED_OBJECT, "rule \"%s\" for relation \"%s\" does not exist",
         name->member.ptr, table->name.ptr);
done:
    return st;
}

static const Object *table_of(const Ddl *d, const Object *rule)
{
    return catalog_by_oid(d->catalog, ((const ClassObject *)rule)->parent);
}

static const char *describe_rule(Ddl *d, const Object *rule)
{
    return scope_printf(d->scope, "rule %s on %s", rule->name.ptr,
                        ddl_describe(d, table_of(d, rule)));
}

static Status duplicate_rule(Ddl *d, const Object *existing)
{
    return error_raise(d->ctx, E_DUPLICATE_OBJECT, "rule \"%s\" for relation \"%s\" already exists",
                       existing->name.ptr, table_of(d, existing)->name.ptr);
}

const ClassCommands rule_commands = {
    .types = AST_OBJ_BIT(AST_OBJ_RULE),
    .find = find_rule,
    .describe = describe_rule,
    .duplicate = duplicate_rule,
};

Status ddl_create_rule(Ddl *d, const AstRule *ast)
{
    Status st = OK;
    const Object *table;

    TRY(ddl_open(d, &ast->table->name, (OpenSpec){.lock = TABLE_ACCESS_EXCLUSIVE}, &table));
    if (table->kind != OBJECT_TABLE || ((const Table *)table)->definition)
        return ddl_unsupported(d, -1, "a rule on anything but a table is", NULL);
    if (!storage_has_current_format(catalog_storage(d->catalog))) { /* old nodes have no rules */
        st = error_raise(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                         "rules cannot be created during an upgrade");
        error_hint(d->ctx, "Finalize the upgrade.");
        goto done;
    }
    Rule rule = {ddl_class_new_part(d, OBJECT_REWRITE_RULE, table, ast->name), ast->event};
    const ClassObject *old = catalog_same_identity(d->catalog, d->scope, &rule.head);

    if (old && ast->replace) {
        rule.head.object = old->object;
        ddl_permit(d, old->object.oid);
    }
    TRY(ddl_class_put(d, &rule.head));
done:
    return st;
}

void ddl_append_rule(StrBuf *out, const BindEnv *env, const Object *object, bool is_pretty)
{
    if (object->kind != OBJECT_REWRITE_RULE) {
        strbuf_append_c(out, "CREATE RULE \"_RETURN\" AS\n    ON SELECT TO ");
        ddl_append_name(out, env, object);
        strbuf_append_c(out, " DO INSTEAD ");
        return;
    }
    const Rule *rule = (const Rule *)object;
    BindEnv names = *env;

    names.search_path_count = is_pretty ? env->search_path_count : 0;
    strbuf_append_c(out, "CREATE RULE ");
    sql_quote_identifier(out, object->name);
    strbuf_printf(out, " AS\n    ON %s TO ", rule_event_name(rule->event));
    ddl_append_name(out, &names, catalog_by_oid(env->catalog, rule->head.parent));
    strbuf_append_c(out, " DO INSTEAD NOTHING;");
}
