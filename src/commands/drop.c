// SPDX-License-Identifier: Apache-2.0
//
// DROP of relations and schemas, with PostgreSQL's words for what is missing or of another kind,
// and TRUNCATE. Dependencies are depend.c's. One thread.
#include "catalog/external/external.h"
#include "catalog/fill_time.h"
#include "catalog/routine/language.h"
#include "catalog/table_layout.h"
#include "catalog/types/index_method.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/incremental/incremental_ddl.h"
#include "commands/materialized.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/routine/routine_ddl.h"
#include "commands/stream/stream_ddl.h"
#include "commands/table/foreign_key.h"
#include "commands/table/sharding.h"
#include "commands/table/vector_index.h"
#include "commands/type_ddl.h"

// --- DROP ---------------------------------------------------------------------------------------

Status ddl_remove(Ddl *d, const Object *object)
{
    Status st = OK;

    if (object->kind == OBJECT_TABLE)
        TRY(ddl_forget_references(d, (const Table *)object));
    TRY(incremental_ddl_drop(d, object));
    const ClassCommands *commands = ddl_class_commands(object->kind);
    if (commands && commands->on_drop)
        TRY(commands->on_drop(d, object));
    if (commands)
        TRY(ddl_class_touch_parent(d, (const ClassObject *)object));
    TRY(catalog_remove(d->ctx, d->catalog, object->oid));
    if (object->kind == OBJECT_TABLE) {
        const Table *table = (const Table *)object;
        for (uint32_t i = 0; i < table->indexes_count; i++)
            TRY(catalog_remove(d->ctx, d->catalog, table->indexes[i]->object.oid));
        TRY(ddl_drop_table_relations(d, table));
    } else if (object->kind == OBJECT_INDEX && !((const Index *)object)->clustered) {
        const Index *index = (const Index *)object;
        TRY(txn_drop_relation(d->ctx, d->txn, index->relation_id));
        vector_index_drop(d->scope, d->env, (const Table *)catalog_by_oid(d->catalog, index->table),
                          index);
    }
done:
    return st;
}

static ObjectKind kind_of(AstObjectType type)
{
    switch (type) {
    case AST_OBJ_MATVIEW:
    case AST_OBJ_TABLE: return OBJECT_TABLE;
    case AST_OBJ_INDEX: return OBJECT_INDEX;
    case AST_OBJ_SEQUENCE: return OBJECT_SEQUENCE;
    case AST_OBJ_FOREIGN_TABLE:
    case AST_OBJ_VIEW: return OBJECT_VIEW;
    case AST_OBJ_SCHEMA: return OBJECT_SCHEMA;
    case AST_OBJ_TYPE:
    case AST_OBJ_DOMAIN: return OBJECT_TYPE;
    default: return 0;
    }
}

static Status missing(Ddl *d, const AstDrop *ast, const AstName *name)
{
    bool is_schema = ast->type == AST_OBJ_SCHEMA;
    bool no_schema = name->schema.ptr && catalog_schema(d->catalog, name->schema) == NULL;
    const char *words = no_schema                            ? "schema"
                        : ast->type == AST_OBJ_MATVIEW       ? "materialized view"
                        : ast->type == AST_OBJ_FOREIGN_TABLE ? "foreign table"
                                                             : ddl_kind_words(kind_of(ast->type));
    const char *what = no_schema ? str_to_c(d->scope, name->schema) : ddl_written_name(d, name);

    if (ast->if_exists) {
        ddl_notice(d, "00000", "%s \"%s\" does not exist, skipping", words, what);
        return OK;
    }
    return error_raise(
        d->ctx,
        is_schema || no_schema                                             ? E_INVALID_SCHEMA_NAME
        : ast->type == AST_OBJ_INDEX || ast->type == AST_OBJ_FOREIGN_TABLE ? E_UNDEFINED_OBJECT
        : ast->type == AST_OBJ_TYPE || ast->type == AST_OBJ_DOMAIN         ? E_UNDEFINED_OBJECT
                                                                           : E_UNDEFINED_TABLE,
        "%s \"%s\" does not exist", words, what);
}

static Status wrong_kind(Ddl *d, const Object *object, ObjectKind wanted)
{
    static const char *const uses[] = {[OBJECT_TABLE] = "TABLE to remove a table",
                                       [OBJECT_INDEX] = "INDEX to remove an index",
                                       [OBJECT_SEQUENCE] = "SEQUENCE to remove a sequence",
                                       [OBJECT_VIEW] = "VIEW to remove a view"};
    Status st = ddl_wrong_kind(d, object, wanted);

    error_hint(d->ctx, "Use DROP %s.", uses[object->kind]);
    return st;
}

static Status add_schema(Ddl *d, const AstDrop *ast, const AstName *name, DropSet *set)
{
    Status st = OK;
    const Schema *schema = catalog_schema(d->catalog, name->name);

    if (schema == NULL)
        return missing(d, ast, name);
    if (ddl_is_system_schema(schema->object.oid))
        FAIL(d->ctx, E_DEPENDENT_OBJECTS,
             "cannot drop schema %.*s because it is required by the database system",
             STR_ARGS(schema->object.name));
    TRY(ddl_check_owner(d, &schema->object));
    TRY(ddl_lock(d, schema->object.oid, TABLE_ACCESS_EXCLUSIVE));
    schema = catalog_schema(d->catalog, name->name);
    if (schema == NULL)
        return missing(d, ast, name);
    ddl_drop_add(set, &schema->object);
done:
    return st;
}

/* DROP TABLE is not for materialized views, nor the other way round. */
static Status check_materialized(Ddl *d, const AstDrop *ast, const Object *object)
{
    bool wanted = ast->type == AST_OBJ_MATVIEW;
    const char *words = wanted ? "materialized view" : "table";

    if (object->kind != OBJECT_TABLE || (((const Table *)object)->definition != NULL) == wanted)
        return OK;
    Status st = error_raise(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a %s",
                            STR_ARGS(object->name), words);
    error_hint(d->ctx, "Use DROP %s to remove a %s.", wanted ? "TABLE" : "MATERIALIZED VIEW",
               wanted ? "table" : "materialized view");
    return st;
}

/* The owner of the object, or of its schema. */
static Status check_may_drop(Ddl *d, const Object *object)
{
    const Object *schema = catalog_by_oid(d->catalog, object->schema);

    if (schema == NULL || !acl_has_role(d->catalog, d->bind->role, schema->owner))
        return ddl_check_owner(d, object);
    ddl_permit(d, object->oid);
    return OK;
}

static Status add_relation(Ddl *d, const AstDrop *ast, const AstName *name, DropSet *set)
{
    Status st = OK;
    ObjectKind kind = kind_of(ast->type);
    const Object *object;
    const Object *again;

    TRY(ddl_check_usage(d, name));
    for (object = ddl_find(d, name); object; object = again) {
        if (is_foreign_table(object) != (ast->type == AST_OBJ_FOREIGN_TABLE))
            FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is %sa foreign table",
                 STR_ARGS(object->name), is_foreign_table(object) ? "" : "not ");
        if (object->kind != kind)
            return wrong_kind(d, object, kind);
        TRY(check_materialized(d, ast, object));
        TRY(check_may_drop(d, object));
        if (kind == OBJECT_INDEX)
            TRY(ddl_lock(d, ((const Index *)object)->table, TABLE_ACCESS_EXCLUSIVE));
        TRY(ddl_lock(d, object->oid, TABLE_ACCESS_EXCLUSIVE));
        again = ddl_find(d, name);
        if (again && again->oid == object->oid) {
            ddl_drop_add(set, again);
            return OK;
        }
    }
    if (ddl_is_system_view(d, name))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied: \"%.*s\" is a system catalog",
             STR_ARGS(name->name));
    TRY(missing(d, ast, name));
done:
    return st;
}

static Status add_type(Ddl *d, const AstDrop *ast, const AstName *name, DropSet *set)
{
    Status st = OK;
    const UserType *type = NULL;

    if (name->schema.ptr == NULL || catalog_schema(d->catalog, name->schema))
        TRY(ddl_find_type(d, name, true, &type));
    if (type == NULL) {
        const TypeInfo *built_in = name->schema.ptr ? NULL : type_by_name(name->name);
        if (built_in &&
            (!built_in->extension || catalog_extension(d->catalog, built_in->extension)))
            FAIL(d->ctx, E_DEPENDENT_OBJECTS,
                 "cannot drop type %s because it is required by the database system",
                 built_in->sql_name);
        return missing(d, ast, name);
    }
    if (ast->type == AST_OBJ_DOMAIN && !type->is_domain)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a domain", STR_ARGS(name->name));
    TRY(check_may_drop(d, &type->object));
    TRY(ddl_lock(d, type->object.oid, TABLE_ACCESS_EXCLUSIVE));
    ddl_drop_add(set, &type->object);
done:
    return st;
}

/* Nobody can create objects of these kinds, so only the built-in ones exist. */
static bool is_known_missing(AstObjectType type, Str name)
{
    bool is_method = str_is(name, "heap");

    for (int method = 0; method < METHODS_COUNT; method++)
        is_method |= str_is(name, index_methods[method].name);
    switch (type) {
    case AST_OBJ_LANGUAGE: return language_by_name(name) == NULL;
    case AST_OBJ_ACCESS_METHOD: return !is_method;
    case AST_OBJ_TS_PARSER: return !str_is(name, "default");
    case AST_OBJ_TS_TEMPLATE: return !str_is(name, "simple") && !str_is(name, "snowball");
    default: return false;
    }
}

/* Kinds of objects that this database does not have: none of them exists. */
static Status drop_other(Ddl *d, const AstDrop *ast)
{
    const char *words = ast_object_words(ast->type);

    const AstName *first = &((const AstObject *)ast->objects.items[0])->name;
    char *noun = scope_strdup(d->scope, words);

    for (char *c = noun; *c; c++)
        *c = (char)(*c >= 'A' && *c <= 'Z' ? *c + 32 : *c);
    if (!ast->if_exists && is_known_missing(ast->type, first->name))
        return error_raise(d->ctx, E_UNDEFINED_OBJECT, "%s \"%s\" does not exist", noun,
                           ddl_written_name(d, first));
    if (!ast->if_exists)
        return error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED, "DROP %s is not supported", words);
    for (uint32_t i = 0; i < ast->objects.count; i++)
        ddl_notice(d, "00000", "%s \"%s\" does not exist, skipping", noun,
                   ddl_written_name(d, &((const AstObject *)ast->objects.items[i])->name));
    return OK;
}

static Status add_class_object(Ddl *d, const AstDrop *ast, const AstObject *name, DropSet *set)
{
    Status st = OK;
    const Object *object;

    TRY(ddl_class_find(d, ast->type, name, ast->if_exists, &object));
    if (object == NULL)
        return OK;
    TRY(check_may_drop(d, object));
    TRY(ddl_class_lock(d, &object));
    ddl_drop_add(set, object);
done:
    return st;
}

Status ddl_drop(Ddl *d, const AstDrop *ast)
{
    Status st = OK;
    DropSet *set = ddl_drop_new(d, ast->cascade);

    if (kind_of(ast->type) == 0 && !ddl_class_kind(ast->type))
        return drop_other(d, ast);
    for (uint32_t i = 0; i < ast->objects.count; i++) {
        const AstName *name = &((const AstObject *)ast->objects.items[i])->name;
        if (ddl_class_kind(ast->type))
            TRY(add_class_object(d, ast, (const AstObject *)ast->objects.items[i], set));
        else if (ast->type == AST_OBJ_SCHEMA)
            TRY(add_schema(d, ast, name, set));
        else if (kind_of(ast->type) == OBJECT_TYPE)
            TRY(add_type(d, ast, name, set));
        else
            TRY(add_relation(d, ast, name, set));
    }
    TRY(ddl_drop_run(set));
done:
    return st;
}

// --- TRUNCATE -----------------------------------------------------------------------------------

static Status restart_owned(Ddl *d, const Table *table)
{
    Status st = OK;
    OidList owned = {0};

    ddl_owned_sequences(d, table->object.oid, &owned);
    for (uint32_t i = 0; i < owned.count; i++) {
        TRY(ddl_lock_sequence(d, owned.data[i]));
        const Sequence *sequence = (const Sequence *)catalog_by_oid(d->catalog, owned.data[i]);
        TRY(ddl_restart_sequence(d, sequence, sequence->start));
    }
done:
    return st;
}

/* The table and its indexes start over in new relations: nothing is deleted row by row. */
Status ddl_empty_table(Ddl *d, const Table *table)
{
    Status st = OK;
    TableDraft draft;

    ddl_draft_from(d, table, &draft);
    ddl_draft_new_relation(d, &draft);
    table_clear_fill_time(d->scope, &draft.table.object);
    for (uint32_t i = 0; i < draft.columns.count; i++)
        draft.columns.data[i].missing = datum_null(draft.columns.data[i].type);
    TRY(ddl_draft_seal(d, &draft, true));
    TRY(catalog_put(d->ctx, d->catalog, &draft.table.object));
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        Index index = *table->indexes[i];
        index.clustered = index.primary && table_is_clustered(&draft.table);
        index.relation_id =
            index.clustered ? draft.table.relation_id : sharding_index_relation(d, &draft.table);
        TRY(catalog_put(d->ctx, d->catalog, &index.object));
    }
    TRY(ddl_drop_table_relations(d, table));
done:
    return st;
}

static bool is_listed(const OidList *tables, Oid oid)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        if (tables->data[i] == oid)
            return true;
    }
    return false;
}

/* Tables with foreign keys to those listed must be emptied with them; CASCADE adds them. */
static Status add_referrers(Ddl *d, OidList *tables, bool cascade)
{
    Status st = OK;

    for (uint32_t i = 0; i < tables->count; i++) {
        const Table *table = (const Table *)catalog_by_oid(d->catalog, tables->data[i]);
        OidList referrers = {0};
        for (const Table *target = table; target;
             target = catalog_partition_parent(d->catalog, d->scope, target->object.oid)) {
            for (uint32_t k = 0; k < target->referrers_count; k++)
                array_push(d->scope, &referrers, target->referrers[k]);
        }
        for (uint32_t k = 0; k < referrers.count; k++) {
            Oid oid = referrers.data[k];
            if (is_listed(tables, oid))
                continue;
            if (cascade)
                TRY(ddl_lock(d, oid, TABLE_ACCESS_EXCLUSIVE));
            const Object *referrer = catalog_by_oid(d->catalog, oid);
            if (!cascade) {
                st = error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                                 "cannot truncate a table referenced in a foreign key constraint");
                error_detail(d->ctx, "Table \"%.*s\" references \"%.*s\".",
                             STR_ARGS(referrer->name), STR_ARGS(table->object.name));
                error_hint(d->ctx,
                           "Truncate table \"%.*s\" at the same time, or use TRUNCATE ... CASCADE.",
                           STR_ARGS(referrer->name));
                goto done;
            }
            ddl_notice(d, "00000", "truncate cascades to table \"%.*s\"", STR_ARGS(referrer->name));
            array_push(d->scope, tables, oid);
        }
    }
done:
    return st;
}

static Status empty_tables(Ddl *d, const OidList *tables, const AstTruncate *ast)
{
    Status st = OK;

    for (uint32_t i = 0; i < tables->count; i++) {
        const Table *table = (const Table *)catalog_by_oid(d->catalog, tables->data[i]);
        TRY(ddl_refuse_multi_writer(d, table, "be truncated; use DELETE"));
        TRY(ddl_publish_truncate(d, table, ast));
        TRY(ddl_empty_table(d, table));
        if (ast->restart_identity)
            TRY(restart_owned(d, table));
    }
done:
    return st;
}

Status ddl_truncate(Ddl *d, const AstTruncate *ast)
{
    Status st = OK;
    OidList tables = {0};

    for (uint32_t i = 0; i < ast->tables.count; i++) {
        const AstTableRef *ref = (const AstTableRef *)ast->tables.items[i];
        OpenSpec spec = {
            .kind = OBJECT_TABLE, .lock = TABLE_ACCESS_EXCLUSIVE, .privileges = ACL_TRUNCATE};
        const Object *object;
        if (ddl_is_system_view(d, &ref->name))
            FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                 "permission denied: \"%.*s\" is a system catalog", STR_ARGS(ref->name.name));
        TRY(ddl_open(d, &ref->name, spec, &object));
        if (ref->only && catalog_partition_key(d->catalog, d->scope, object->oid))
            FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "cannot truncate only a partitioned table");
        OidList family = {0};

        array_push(d->scope, &family, object->oid);
        if (!ref->only)
            TRY(ddl_open_descendants(d, object->oid, TABLE_ACCESS_EXCLUSIVE, &family));
        for (uint32_t k = 0; k < family.count; k++) {
            if (!is_listed(&tables, family.data[k]))
                array_push(d->scope, &tables, family.data[k]);
        }
    }
    for (uint32_t i = 0; i < tables.count; i++)
        TRY(ddl_open_partitions(d, tables.data[i], TABLE_ACCESS_EXCLUSIVE, &tables));
    uint32_t checked = tables.count;
    TRY(add_referrers(d, &tables, ast->cascade));
    for (uint32_t i = 0; i < tables.count; i++) {
        const Table *table = (const Table *)catalog_by_oid(d->catalog, tables.data[i]);
        if (table->definition)
            return ddl_wrong_kind(d, &table->object, OBJECT_TABLE);
        if (i >= checked)
            TRY(ddl_check_privilege(d, &table->object, ACL_TRUNCATE));
        TRY(ddl_check_no_pending_events(d, table->object.oid, "TRUNCATE"));
        ddl_permit(d, table->object.oid);
    }
    TRY(ddl_with_truncate_triggers(d, &tables, empty_tables, ast));
done:
    return st;
}
