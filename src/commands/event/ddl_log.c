// SPDX-License-Identifier: Apache-2.0
//
// The log follows the changes of the catalog, so no statement has to report itself. A dropped
// object is described while it still exists. See ddl_log.h.
#include "commands/event/ddl_log.h"

#include "catalog/external/external.h"
#include "catalog/routine/routine.h"
#include "commands/ddl_int.h"
#include "commands/introspect/identity.h"
#include "commands/materialized.h"

#include <ctype.h>

enum { CLASS_TYPE = 1247, CLASS_RELATION = 1259, CLASS_CONSTRAINT = 2606, CLASS_SCHEMA = 2615 };

static const char *quoted(Ddl *d, Str name)
{
    return str_to_c(d->scope, identity_quote(d->scope, name));
}

static const char *type_identity(Ddl *d, Oid oid)
{
    return str_to_c(d->scope, identity_of_type(d->scope, d->bind, oid));
}

static void add_argument_types(Ddl *d, const ClassObject *object, LoggedObject *out)
{
    const char *list = "";

    for (size_t at = 0; at < object->signature.len; at += sizeof(Oid)) {
        Oid type;
        memcpy(&type, object->signature.ptr + at, sizeof type);
        const char *name = type ? type_identity(d, type) : "NONE";
        list = scope_printf(d->scope, "%s%s%s", list, at ? "," : "", name);
        if (type)
            array_push(d->scope, &out->args, str_from(name));
    }
    out->identity = scope_printf(d->scope, "%s(%s)", out->identity, list);
    out->name = NULL;
}

static LoggedObject describe_named(Ddl *d, const Object *object, Oid class, const char *type)
{
    const Object *schema = catalog_by_oid(d->catalog, object->schema);
    LoggedObject out = {.class = class,
                        .oid = object->oid,
                        .type = type,
                        .name = str_to_c(d->scope, object->name),
                        .identity = quoted(d, object->name),
                        .is_temporary = catalog_is_temp(d->catalog, object)};

    if (schema) {
        out.schema = out.is_temporary ? "pg_temp" : str_to_c(d->scope, schema->name);
        out.identity =
            scope_printf(d->scope, "%s.%s", quoted(d, str_from(out.schema)), out.identity);
        array_push(d->scope, &out.names, str_from(out.schema));
    }
    array_push(d->scope, &out.names, str_from(out.name));
    return out;
}

/* A constraint, trigger or policy. */
static LoggedObject describe_part(Ddl *d, const Object *table, Str name, Oid class,
                                  const char *type)
{
    LoggedObject out = describe_named(d, table, class, type);

    out.identity = scope_printf(d->scope, "%s on %s", quoted(d, name), out.identity);
    out.name = NULL;

    array_push(d->scope, &out.names, str_copy(d->scope, name));
    return out;
}

static LoggedObject describe_class_object(Ddl *d, const ClassObject *self)
{
    const Object *object = &self->object, *table = catalog_by_oid(d->catalog, self->parent);
    const ObjectClass *class = object_class(object->kind);
    LoggedObject out = describe_named(d, object, class->catalog, class->noun);

    if (table && (object->kind == OBJECT_TRIGGER || object->kind == OBJECT_ROW_POLICY)) {
        out = describe_part(d, table, object->name, class->catalog, class->noun);
        out.oid = object->oid;
    } else if (self->parent || object->kind == OBJECT_DEFAULT_ACL) {
        out.class = OID_INVALID;
    } else if (object->kind == OBJECT_ROUTINE) {
        out.type = routine_noun((const Routine *)object);
        add_argument_types(d, self, &out);
    } else if (object->kind == OBJECT_OPERATOR) {
        out.identity = scope_printf(d->scope, "%s.%s", quoted(d, str_from(out.schema)), out.name);
        add_argument_types(d, self, &out);
    } else if (object->kind == OBJECT_CAST) {
        out.identity = scope_printf(d->scope, "(%s AS %s)",
                                    type_identity(d, ((const UserCast *)object)->source),
                                    type_identity(d, ((const UserCast *)object)->target));
        out.name = NULL;
    } else if (object->kind == OBJECT_MAPPING) {
        const Object *role = catalog_by_oid(d->catalog, object->owner),
                     *server = foreign_provider(d->catalog, object);
        out = describe_named(
            d, &(Object){.oid = object->oid, .name = role ? role->name : STR("public")},
            class->catalog, class->noun);
        out.identity =
            scope_printf(d->scope, "%s on server %s", out.identity, server ? server->name.ptr : "");
        out.name = NULL;
    } else if (object->kind == OBJECT_EXTENSION) {
        out = describe_named(d, &(Object){.oid = object->oid, .name = object->name}, class->catalog,
                             class->noun);
    }
    return out;
}

/* Its class is 0 if PostgreSQL has no such object. */
static LoggedObject describe(Ddl *d, const Object *object)
{
    switch (object->kind) {
    case OBJECT_SCHEMA: return describe_named(d, object, CLASS_SCHEMA, "schema");
    case OBJECT_TYPE: return describe_named(d, object, CLASS_TYPE, "type");
    case OBJECT_TABLE:
    case OBJECT_VIEW:
    case OBJECT_INDEX:
    case OBJECT_SEQUENCE:
        return describe_named(d, object, CLASS_RELATION, ddl_object_words(object));
    default:
        return object_class(object->kind) ? describe_class_object(d, (const ClassObject *)object)
                                          : (LoggedObject){0};
    }
}

// --- drops --------------------------------------------------------------------------------------

static void add_dropped(Ddl *d, LoggedObject object, bool is_original, bool is_normal)
{
    LoggedObjects *list = &d->env->log->dropped;

    for (uint32_t i = 0; i < list->count; i++) {
        if (list->data[i].oid == object.oid && list->data[i].column == object.column)
            return;
    }
    object.is_original = is_original;
    object.is_normal = is_normal;
    if (object.class)
        array_push(d->scope, list, object);
}

static void add_constraint(Ddl *d, const Object *table, Oid oid, Str name, bool is_original)
{
    LoggedObject constraint = describe_part(d, table, name, CLASS_CONSTRAINT, "table constraint");

    constraint.oid = oid;
    add_dropped(d, constraint, is_original, false);
}

static bool has_constraint(const Table *table, Oid oid)
{
    bool found = false;

    for (uint32_t i = 0; table && i < table->checks_count; i++)
        found |= table->checks[i].oid == oid;
    for (uint32_t i = 0; table && i < table->foreign_keys_count; i++)
        found |= table->foreign_keys[i].oid == oid;
    return found;
}

/* The columns, checks and foreign keys that `after` lacks. NULL: the whole table goes. */
static void add_table_parts(Ddl *d, const Table *before, const Table *after)
{
    bool is_original = after && !d->cascading;

    for (uint32_t i = 0; after && i < before->columns_count; i++) {
        const Column *column = &before->columns[i];
        if (ddl_column_by_id(after, column->id) != UINT32_MAX)
            continue;
        LoggedObject gone = describe_named(d, &before->object, CLASS_RELATION, "table column");
        gone.column = (int32_t)column->id + 1;
        gone.name = NULL;
        gone.identity = scope_printf(d->scope, "%s.%s", gone.identity, quoted(d, column->name));
        array_push(d->scope, &gone.names, str_copy(d->scope, column->name));
        add_dropped(d, gone, is_original, !is_original);
    }
    for (const CheckConstraint *c = before->checks; c && c < before->checks + before->checks_count;
         c++) {
        if (!has_constraint(after, c->oid))
            add_constraint(d, &before->object, c->oid, c->name, is_original);
    }
    for (uint32_t i = 0; i < before->foreign_keys_count; i++) {
        const ForeignKey *key = &before->foreign_keys[i];
        if (!has_constraint(after, key->oid))
            add_constraint(d, &before->object, key->oid, key->name, is_original);
    }
}

void ddl_log_drop(Ddl *d, const Object *object, bool is_original, bool is_normal)
{
    if (d->env->log == NULL)
        return;
    const Index *index = (const Index *)object;
    const Object *table =
        object->kind == OBJECT_INDEX ? catalog_by_oid(d->catalog, index->table) : NULL;

    if (table && index->constraint)
        add_constraint(d, table, index->constraint_oid, object->name, !d->cascading);
    add_dropped(d, describe(d, object), is_original, is_normal);
    if (object->kind != OBJECT_TABLE)
        return;
    const Table *self = (const Table *)object;
    add_table_parts(d, self, NULL);
    for (uint32_t i = 0; i < self->indexes_count; i++)
        ddl_log_drop(d, &self->indexes[i]->object, false, false);
}

// --- commands -----------------------------------------------------------------------------------

/* These statements may change other relations before their own. */
void ddl_log_start(Ddl *d)
{
    const Object *relation = NULL;

    if (d->env->log && d->statement->kind == AST_ALTER_TABLE)
        relation = ddl_find(d, &((const AstAlterTable *)d->statement)->table->name);
    if (relation)
        d->env->log->changed = relation->oid;
}

void ddl_log_change(Ddl *d, const Object *before, const Object *after)
{
    DdlLog *log = d->env->log;

    if (log == NULL)
        return;
    if (after == NULL) {
        ddl_log_drop(d, before, false, false);
    } else if (before == NULL) {
        array_push(d->scope, &log->created, after->oid);
    } else {
        if (log->changed == OID_INVALID)
            log->changed = after->oid;
        if (after->kind == OBJECT_TABLE)
            add_table_parts(d, (const Table *)before, (const Table *)after);
    }
}

/* `tag` NULL: CREATE and the object's kind. */
static void add_command(Ddl *d, Oid oid, const char *tag)
{
    const Object *object = catalog_by_oid(d->catalog, oid);
    LoggedObject command = object ? describe(d, object) : (LoggedObject){0};

    if (command.class == OID_INVALID)
        return;
    if (tag == NULL) {
        char *words = scope_printf(d->scope, "CREATE %s", command.type);
        for (char *at = words; *at; at++)
            *at = (char)toupper((unsigned char)*at);
        tag = words;
    }
    if (object->kind == OBJECT_TRIGGER || object->kind == OBJECT_ROW_POLICY) /* as in PostgreSQL */
        command.schema = NULL;
    command.tag = tag;
    array_push(d->scope, &d->env->log->commands, command);
}

/* Indexes and sequences that come with a table are reported as commands of their own. */
static void add_created(Ddl *d, const char *tag)
{
    const DdlLog *log = d->env->log;

    for (uint32_t i = 0; i < log->created.count; i++) {
        const Object *object = catalog_by_oid(d->catalog, log->created.data[i]);
        bool is_implied =
            d->statement->kind == AST_CREATE_SCHEMA || d->statement->kind == AST_CREATE_EXTENSION ||
            (object && (object->kind == OBJECT_INDEX || object->kind == OBJECT_SEQUENCE));
        add_command(d, log->created.data[i], is_implied ? NULL : tag);
    }
}

void ddl_log_finish(Ddl *d)
{
    DdlLog *log = d->env->log;
    const char *tag = ast_command_tag(d->statement);
    bool creates =
        strncmp(tag, "CREATE", strlen("CREATE")) == 0 || d->statement->kind == AST_CREATE_TABLE_AS;
    uint32_t kept = 0;

    if (log == NULL)
        return;
    /* ALTER TABLE removes some objects only to make them again. */
    for (const LoggedObject *at = log->dropped.data;
         at && at < log->dropped.data + log->dropped.count; at++) {
        const Object *now =
            catalog_by_oid(d->catalog, at->class == CLASS_CONSTRAINT ? log->changed : at->oid);
        bool is_back =
            at->class == CLASS_CONSTRAINT
                ? now && now->kind == OBJECT_TABLE && has_constraint((const Table *)now, at->oid)
                : now && at->column == 0;
        if (!is_back)
            log->dropped.data[kept++] = *at;
    }
    log->dropped.count = kept;
    log->commands.count = 0;
    if (d->statement->kind == AST_GRANT)
        array_push(
            d->scope, &log->commands,
            (LoggedObject){.tag = tag,
                           .type = ast_object_words(((const AstGrant *)d->statement)->type)});
    else if (creates && log->created.count)
        add_created(d, tag);
    else if (strncmp(tag, "DROP", strlen("DROP")) != 0)
        add_command(d, log->changed, tag);
}
