// SPDX-License-Identifier: Apache-2.0
//
// CREATE and ALTER PUBLICATION. They wait for the tables' open writers, whose changes may not have
// been captured, so that a slot created afterwards misses nothing.
#include "base/map.h"
#include "catalog/acl.h"
#include "catalog/stream/change_entry.h"
#include "catalog/types/system_column.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/stream/stream_ddl.h"
#include "foreign/foreign.h"
#include "sql/ident.h"

static const char *describe_member(Ddl *d, const Object *object)
{
    const PublicationMember *member = (const PublicationMember *)object;
    const Object *published =
        catalog_by_oid(d->catalog, member->schema ? member->schema : member->head.parent);
    const Object *publication = catalog_by_oid(d->catalog, member->publication);

    return scope_printf(d->scope, "publication of %s in publication %s",
                        published ? ddl_describe(d, published) : "all tables",
                        publication ? publication->name.ptr : "?");
}

const ClassCommands publication_commands = {.types = AST_OBJ_BIT(AST_OBJ_PUBLICATION)};
const ClassCommands publication_member_commands = {.describe = describe_member};

Status ddl_check_parameters(Ddl *d, const AstList *options, const char *noun, const char *valid)
{
    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        if (!foreign_lists_option(valid, option->name.ptr))
            return error_raise(d->ctx, E_SYNTAX, "unrecognized %s parameter: \"%s\"", noun,
                               option->name.ptr);
        if (ast_option_find(options, option->name.ptr) != option)
            return error_raise(d->ctx, E_SYNTAX, "conflicting or redundant options");
    }
    return OK;
}

Status ddl_bool_parameter(Ddl *d, const AstList *options, const char *name, bool *value)
{
    const AstOption *option = ast_option_find(options, name);

    return option ? ast_option_bool(d->ctx, option, value) : OK;
}

static Status apply_options(Ddl *d, const AstList *options, Publication *publication)
{
    Status st = OK;
    Str list, word;

    TRY(ddl_check_parameters(d, options, "publication", "publish, publish_via_partition_root"));
    TRY(ddl_bool_parameter(d, options, "publish_via_partition_root", &publication->via_root));
    if (!ast_option_find(options, "publish"))
        goto done;
    TRY(ast_option_string(d->ctx, d->scope, ast_option_find(options, "publish"), &list));
    for (publication->kinds = 0; ident_next(d->scope, &list, &word);) {
        if (change_kind_named(word) == 0)
            FAIL(d->ctx, E_SYNTAX,
                 "unrecognized value for publication option \"publish\": \"%.*s\"", STR_ARGS(word));
        publication->kinds |= change_kind_named(word);
    }
done:
    return st;
}

// --- members ------------------------------------------------------------------------------------

static Status add_columns(Ddl *d, const Table *table, const AstNames *names,
                          PublicationMember *member)
{
    Status st = OK;
    bool *is_listed = scope_new_array(d->scope, bool, table->columns_count + 1);
    uint32_t *ids = scope_new_array(d->scope, uint32_t, names->count + 1), at;

    for (uint32_t i = 0; i < names->count; i++) {
        if (is_system_column(names->items[i]))
            FAIL(d->ctx, E_INVALID_COLUMN_REFERENCE,
                 "cannot use system column \"%s\" in publication column list", names->items[i].ptr);
        TRY(ddl_table_column(d, table, names->items[i], &at));
        if (!column_is_published(&table->columns[at]))
            FAIL(d->ctx, E_INVALID_COLUMN_REFERENCE,
                 "cannot use generated column \"%s\" in publication column list",
                 names->items[i].ptr);
        if (is_listed[at])
            FAIL(d->ctx, E_DUPLICATE_OBJECT, "duplicate column \"%s\" in publication column list",
                 names->items[i].ptr);
        is_listed[at] = true;
    }
    member->columns = ids;
    for (at = 0; at < table->columns_count; at++) {
        if (!is_listed[at])
            continue;
        ids[member->columns_count++] = table->columns[at].id;
        class_depend(d->scope, &member->head,
                     (Dependency){table->object.oid, table->columns[at].id + 1, false});
    }
done:
    return st;
}

static bool check_built_in(void *arg, Expr *expr)
{
    *(bool *)arg &= expr->type.oid < OID_USER_MIN &&
                    (expr->kind != EXPR_FUNC || expr->func.info->oid < OID_USER_MIN);
    return true;
}

static Status add_filter(Ddl *d, const Table *table, const AstNode *filter,
                         PublicationMember *member)
{
    Status st = OK;
    PositionList columns = {0};
    bool is_built_in = true;
    Expr *bound;

    TRY(ddl_store_check(d, table, filter, &member->filter_sql, &columns));
    TRY(ddl_bind_stored(d, table, member->filter_sql, sql_type(OID_BOOL), &bound));
    expr_walk(bound, check_built_in, &is_built_in);
    if (!is_built_in || !expr_is_immutable(bound)) {
        st = error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED, "invalid publication WHERE expression");
        error_detail(d->ctx, "Only built-in types and immutable built-in functions are allowed.");
    }
    for (uint32_t i = 0; i < columns.count; i++)
        class_depend(
            d->scope, &member->head,
            (Dependency){table->object.oid, table->columns[columns.data[i]].id + 1, false});
done:
    return st;
}

/* `published` is a table, a schema, or NULL for all tables. */
static Status add_member(Ddl *d, const Publication *publication, const Object *published,
                         const AstPublished *ast)
{
    Status st = OK;
    bool is_table = published && published->kind == OBJECT_TABLE;
    PublicationMember member = {
        .head = ddl_class_new_part(d, OBJECT_PUBLICATION_MEMBER, &publication->head.object,
                                   is_table ? STR("table") : STR(WIDE_MEMBER_NAME)),
        .publication = publication->head.object.oid};

    member.head.parent = is_table ? published->oid : 0;
    member.schema = published && !is_table ? published->oid : 0;
    member.head.signature = str_from(scope_printf(d->scope, "%u", member.head.object.oid));
    class_depend(d->scope, &member.head,
                 (Dependency){.oid = member.publication, .automatic = true});
    class_depend(d->scope, &member.head, (Dependency){.oid = member.schema, .automatic = true});
    if (!is_table && !ddl_current_role(d)->superuser)
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to publish %s",
             published ? "the tables of a schema" : "all tables");
    if (published &&
        (is_table ? !table_is_publishable(d->catalog, published)
                  : published->kind != OBJECT_SCHEMA || ddl_is_system_schema(published->oid)))
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "cannot add %s to publication",
             ddl_describe(d, published));
    if (is_table)
        TRY(add_columns(d, (const Table *)published, &ast->columns, &member));
    if (is_table && ast->filter)
        TRY(add_filter(d, (const Table *)published, ast->filter, &member));
    TRY(catalog_put(d->ctx, d->catalog, &member.head.object));
done:
    return st;
}

static Status open_published(Ddl *d, const AstPublished *ast, bool drops, const Object **out)
{
    Status st = OK;
    const Schema *schema = NULL;

    if (ast->table && !ddl_find(d, &ast->table->name) && ddl_is_system_view(d, &ast->table->name))
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "cannot add system catalog \"%s\" to publication",
             ast->table->name.name.ptr);
    if (ast->table)
        return ddl_open(
            d, &ast->table->name,
            (OpenSpec){.lock = drops ? TABLE_ACCESS_SHARE : TABLE_SHARE_UPDATE_EXCLUSIVE,
                       .anybody = drops},
            out);
    TRY(ddl_find_schema(d, ast->schema.ptr ? ast->schema : d->bind->session->schema, &schema));
    *out = &schema->object;
    TRY(ddl_lock(d, schema->object.oid, TABLE_ACCESS_SHARE));
done:
    return st;
}

static bool restricts(const PublicationMember *member)
{
    return member->filter_sql.len || member->columns_count;
}

static Status remove_member(Ddl *d, const ClassObject *member)
{
    ddl_permit(d, member->object.oid);
    return catalog_remove(d->ctx, d->catalog, member->object.oid);
}

static const ClassObject *find_member(Ddl *d, Oid publication, const Object *published)
{
    ClassObjects all =
        published->kind == OBJECT_SCHEMA
            ? catalog_named(d->catalog, d->scope, OBJECT_PUBLICATION_MEMBER, STR(WIDE_MEMBER_NAME))
            : catalog_parts(d->catalog, d->scope, OBJECT_PUBLICATION_MEMBER, published->oid);

    for (uint32_t i = 0; i < all.count; i++) {
        const PublicationMember *member = (const PublicationMember *)all.data[i];
        if (member->publication == publication &&
            (member->head.parent || member->schema == published->oid))
            return all.data[i];
    }
    return NULL;
}

typedef struct MemberChange {
    const Publication *publication;
    bool drops;
    OidList seen; /* by this statement, which may name an object twice */
} MemberChange;

static Status change_member(Ddl *d, MemberChange *change, const AstPublished *item,
                            const Object *published)
{
    const Object *head = &change->publication->head.object;
    const ClassObject *member = find_member(d, head->oid, published);
    bool is_restricted = item->filter || item->columns.count, is_repeated = false;

    if (change->drops && is_restricted)
        return error_raise(d->ctx, E_SYNTAX,
                           "a table is removed from a publication without WHERE or a column list");
    for (uint32_t i = 0; i < change->seen.count; i++)
        is_repeated |= change->seen.data[i] == published->oid;
    array_push(d->scope, &change->seen, published->oid);
    if (is_repeated && !is_restricted && !(member && restricts((const PublicationMember *)member)))
        return OK;
    if (change->drops && !member)
        return error_raise(d->ctx, E_UNDEFINED_OBJECT, "%s is not part of the publication",
                           ddl_describe(d, published));
    if (!change->drops && member)
        return error_raise(d->ctx, E_DUPLICATE_OBJECT, "%s is already member of publication \"%s\"",
                           ddl_describe(d, published), head->name.ptr);
    return change->drops ? remove_member(d, member)
                         : add_member(d, change->publication, published, item);
}

/* Without ONLY, a table stands for the descendants that it has now, too. */
static Status change_descendants(Ddl *d, MemberChange *change, const AstPublished *item, Oid table)
{
    Status st = OK;
    OidList below = {0};

    TRY(ddl_open_descendants(d, table, TABLE_SHARE_UPDATE_EXCLUSIVE, &below));
    for (uint32_t i = 0; i < below.count; i++) {
        const Object *child = catalog_by_oid(d->catalog, below.data[i]);

        if (!change->drops)
            TRY(ddl_check_owner(d, child));
        TRY(change_member(d, change, item, child));
    }
done:
    return st;
}

/* Only what the statement adds counts, as a stored publication may have both already. */
static Status check_not_mixed(Ddl *d, const Object *publication, const AstReplication *ast)
{
    ClassObjects all =
        class_dependents(d->catalog, d->scope, OBJECT_PUBLICATION_MEMBER, publication->oid);
    bool has_schema = false, has_columns = false, adds_either = false;

    for (uint32_t i = 0; i < all.count; i++) {
        const PublicationMember *member = (const PublicationMember *)all.data[i];

        has_schema |= member->schema != OID_INVALID;
        has_columns |= member->columns_count > 0;
    }
    for (uint32_t i = 0; i < ast->objects_count; i++)
        adds_either |= ast->objects[i].table == NULL || ast->objects[i].columns.count > 0;
    if (!has_schema || !has_columns || !adds_either)
        return OK;
    return error_raise(d->ctx, E_INVALID_PARAMETER_VALUE,
                       "publication \"%s\" cannot have both a schema and a column list",
                       publication->name.ptr);
}

static Status change_members(Ddl *d, const Publication *publication, const AstReplication *ast)
{
    Status st = OK;
    const Object *head = &publication->head.object, *published = NULL;
    ClassObjects old = class_dependents(d->catalog, d->scope, OBJECT_PUBLICATION_MEMBER, head->oid);
    MemberChange change = {publication, .drops = ast->change == AST_LIST_DROP};

    if (publication->all_tables)
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE, "publication \"%s\" is defined as FOR ALL TABLES",
             head->name.ptr);
    for (uint32_t i = 0; ast->change == AST_LIST_SET && i < old.count; i++)
        TRY(remove_member(d, old.data[i]));
    for (const AstPublished *item = ast->objects; item < ast->objects + ast->objects_count;
         item++) {
        TRY(open_published(d, item, change.drops, &published));
        TRY(change_member(d, &change, item, published));
        if (item->table && !item->table->only)
            TRY(change_descendants(d, &change, item, published->oid));
    }
    if (!change.drops)
        TRY(check_not_mixed(d, head, ast));
done:
    return st;
}

// --- the statements -----------------------------------------------------------------------------

typedef struct TableWalk {
    Ddl *d;
    const Publication *publication;
    OidList tables;
} TableWalk;

static bool collect_table(void *arg, const Object *object)
{
    TableWalk *walk = arg;
    Ddl *d = walk->d;
    Oid oid = walk->publication->head.object.oid;
    const PublicationMember *member = (const PublicationMember *)find_member(d, oid, object);
    PublishedIn list = table_memberships(d->catalog, d->scope, (const Table *)object);

    if (member && restricts(member) && !walk->publication->via_root &&
        catalog_partition_key(d->catalog, d->scope, object->oid))
        error_raise(
            d->ctx, E_INVALID_PARAMETER_VALUE,
            "a filter or column list for partitioned table \"%s\" needs publish_via_partition_root",
            object->name.ptr);
    for (uint32_t i = 0; i < list.count; i++) {
        if (list.data[i].publication->head.object.oid == oid)
            array_push(d->scope, &walk->tables, object->oid);
    }
    return true;
}

static Status await_writers(Ddl *d, const Publication *publication)
{
    TableWalk walk = {.d = d, .publication = publication};

    catalog_each(d->catalog, OBJECT_TABLE, collect_table, &walk);
    Status st = d->ctx->error.status;
    for (uint32_t i = 0; st == OK && i < walk.tables.count; i++)
        st = ddl_lock(d, walk.tables.data[i], TABLE_SHARE);
    return st;
}

Status ddl_publication(Ddl *d, const AstReplication *ast)
{
    Status st = OK;
    Publication publication = {.kinds = CHANGE_ALL, .all_tables = ast->all_tables};
    const Object *found;

    if (ast->action == AST_ALTER_PUBLICATION) {
        TRY(ddl_class_open(d, AST_OBJ_PUBLICATION, &(AstObject){.name.name = ast->name}, &found));
        publication = *(const Publication *)found;
    } else {
        TRY(ddl_check_database(d, ACL_CREATE));
        publication.head.object = ddl_new_object(d, OBJECT_PUBLICATION, 0, ast->name);
        ddl_permit(d, publication.head.object.oid);
    }
    TRY(apply_options(d, &ast->options, &publication));
    TRY(ddl_class_put(d, &publication.head));
    if (ast->all_tables)
        TRY(add_member(d, &publication, NULL, NULL));
    if (ast->objects_count)
        TRY(change_members(d, &publication, ast));
    if (ast->change != AST_LIST_DROP)
        TRY(await_writers(d, &publication));
done:
    return st;
}
