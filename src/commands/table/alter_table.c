// SPDX-License-Identifier: Apache-2.0
//
// ALTER TABLE, VIEW, INDEX, SEQUENCE. The actions change the catalog in PostgreSQL's passes: drops,
// types, new columns, then constraints. The rows follow once, at the end (alter_rows.c). One
// thread.
#include "catalog/external/external.h"
#include "catalog/table_layout.h"
#include "commands/acl/privilege.h"
#include "commands/constraint/not_null_ddl.h"
#include "commands/external/external_ddl.h"
#include "commands/options.h"
#include "commands/partition/inheritance_ddl.h"
#include "commands/property/properties.h"
#include "commands/routine/routine_ddl.h"
#include "commands/security/security_ddl.h"
#include "commands/stream/stream_ddl.h"
#include "commands/table/alter_int.h"
#include "commands/table/declared_order.h"
#include "commands/table/index_method.h"
#include "commands/table/online.h"
#include "commands/table/rewrite.h"
#include "commands/table/sharding.h"
#include "commands/table/vector_index.h"
#include "commands/types/composite.h"
#include "commands/types/typed_table.h"
#include "txn/remote.h"

const Table *alter_table_now(const Ddl *d, Oid table)
{
    const Object *object = catalog_by_oid(d->catalog, table);

    ASSERT(object != NULL && object->kind == OBJECT_TABLE);
    return (const Table *)object;
}

Status alter_put(Ddl *d, TableDraft *draft, bool new_schema)
{
    Status st = OK;

    ddl_settle_not_nulls(d, draft);
    TRY(ddl_draft_seal(d, draft, new_schema));
    TRY(catalog_put(d->ctx, d->catalog, &draft->table.object));
done:
    return st;
}

// --- owner and options --------------------------------------------------------------------------

/* With another owner than its table's, the sequence could not be restored from a dump. */
static Status check_not_linked(Ddl *d, const Sequence *sequence, const Role *owner)
{
    const Object *table = catalog_by_oid(d->catalog, sequence->owned_by_table);

    if (table == NULL || owner->object.oid == sequence->object.owner ||
        owner->object.oid == table->owner)
        return OK;
    error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot change owner of sequence \"%.*s\"",
                STR_ARGS(sequence->object.name));
    error_detail(d->ctx, "Sequence \"%.*s\" is linked to table \"%.*s\".",
                 STR_ARGS(sequence->object.name), STR_ARGS(table->name));
    return E_FEATURE_NOT_SUPPORTED;
}

/* Indexes and owned sequences follow their table. */
static Status alter_owner(Ddl *d, const Object *object, const AstRole *ast)
{
    Status st = OK;
    OidList owned = {0};
    const Role *role;

    TRY(ddl_find_role(d, ast, &role));
    if (object->kind == OBJECT_INDEX) { /* old dumps have such statements */
        if (object->owner != role->object.oid)
            ddl_notice(d, "01000", "cannot change owner of index \"%.*s\"", STR_ARGS(object->name));
        return OK;
    }
    TRY(ddl_check_new_owner(d, object, role));
    if (object->kind == OBJECT_SEQUENCE)
        TRY(check_not_linked(d, (const Sequence *)object, role));
    ddl_permit(d, object->oid);
    TRY(ddl_put_owner(d, object, role->object.oid));
    if (object->kind != OBJECT_TABLE)
        return OK;
    const Table *table = (const Table *)object;
    for (uint32_t i = 0; i < table->indexes_count; i++)
        TRY(ddl_put_owner(d, &table->indexes[i]->object, role->object.oid));
    ddl_owned_sequences(d, object->oid, &owned);
    for (uint32_t i = 0; i < owned.count; i++)
        TRY(ddl_put_owner(d, catalog_by_oid(d->catalog, owned.data[i]), role->object.oid));
done:
    return st;
}

/* The stored options without those named in `options`. */
static void keep_options(StrBuf *out, Str stored, const AstList *options)
{
    while (stored.len) {
        const char *comma = memchr(stored.ptr, ',', stored.len);
        size_t length = comma ? (size_t)(comma - stored.ptr) : stored.len;
        Str item = {stored.ptr, length};
        const char *equals = memchr(item.ptr, '=', item.len);
        Str name = {item.ptr, equals ? (size_t)(equals - item.ptr) : item.len};
        bool named =
            (str_is(name, "shards") || str_is(name, "replicas") || str_is(name, "regions")) &&
            ast_option_find(options, "colocate_with");
        for (uint32_t i = 0; i < options->count; i++)
            named = named || str_equal(((const AstOption *)options->items[i])->name, name);
        if (!named) {
            if (out->len)
                strbuf_append_char(out, ',');
            strbuf_append_str(out, item);
        }
        stored = (Str){stored.ptr + MIN(length + 1, stored.len),
                       stored.len - MIN(length + 1, stored.len)};
    }
}

static Status alter_index_options(Ddl *d, Index index, const AstAlterCommand *command)
{
    Status st = OK;
    const Index before = index;
    IndexSpec added = {0};
    StrBuf text = {0};

    keep_options(&text, index.options, &command->options);
    if (command->kind == AST_ALTER_SET_OPTIONS)
        TRY(ddl_index_method(d, str_from(index_methods[index.method].name), &command->options,
                             &added));
    strbuf_append_c(&text, added.options.len && text.len ? "," : "");
    strbuf_append_str(&text, added.options);
    index.options = str_copy(d->scope, strbuf_str(&text));
    if (index.method == METHOD_HNSW)
        TRY(vector_index_check_options(d->ctx, index.options));
    TRY(ddl_lock(d, index.table, TABLE_SHARE_UPDATE_EXCLUSIVE));
    TRY(catalog_put(d->ctx, d->catalog, &index.object));
    vector_index_drop(d->scope, d->env, (const Table *)catalog_by_oid(d->catalog, index.table),
                      &before);
done:
    strbuf_free(&text);
    return st;
}

static Status alter_options(Ddl *d, Oid oid, const AstAlterCommand *command)
{
    Status st = OK;
    TableDraft draft;
    StrBuf text;
    const Object *object = catalog_by_oid(d->catalog, oid);
    Str added = {0};

    if (object->kind == OBJECT_INDEX)
        return alter_index_options(d, *(const Index *)object, command);
    strbuf_init(&text);
    ddl_draft_from(d, alter_table_now(d, oid), &draft);
    keep_options(&text, draft.table.options, &command->options);
    if (command->kind == AST_ALTER_SET_OPTIONS)
        TRY(ddl_options_text(d, &command->options, &draft, &added));
    if (added.len && text.len)
        strbuf_append_char(&text, ',');
    strbuf_append_str(&text, added);
    draft.table.options = str_copy(d->scope, strbuf_str(&text));
    const Table *from = alter_table_now(d, oid);
    bool reorders = !str_equal(table_layout(from->options).order_by,
                               table_layout(draft.table.options).order_by);
    if (reorders)
        TRY(ddl_draft_seal(d, &draft, false));
    bool rewrites = sharding_needs_rewrite(d, from, &draft);
    if (reorders && !rewrites && table_primary_key(from)) {
        ddl_draft_new_relation(d, &draft);
        rewrites = true;
    }
    d->defers_copy &= rewrites;
    if (!d->defers_copy)
        TRY(ddl_lock(d, oid, TABLE_ACCESS_EXCLUSIVE));
    TRY(rewrites ? ddl_rewrite(d, from, &draft, NULL) : alter_put(d, &draft, false));
    if (reorders)
        declared_order_notify(d, &draft.table);
done:
    strbuf_free(&text);
    return st;
}

// --- the list of actions ------------------------------------------------------------------------

typedef enum AlterPass {
    PASS_DROP,
    PASS_TYPE,
    PASS_ADD_COLUMN,
    PASS_NOT_NULL,
    PASS_KEY,
    PASS_CONSTRAINT,
    PASS_REST,
    PASS_STORAGE, /* these read or move the rows themselves, so they follow alter_finish */
} AlterPass;

typedef ARRAY(const AstAlterCommand *) CommandList;

static AlterPass pass_of(const AstAlterCommand *command)
{
    switch (command->kind) {
    case AST_ALTER_DROP_COLUMN:
    case AST_ALTER_DROP_CONSTRAINT:
    case AST_ALTER_DROP_NOT_NULL:
    case AST_ALTER_DROP_DEFAULT:
    case AST_ALTER_DROP_EXPRESSION:
    case AST_ALTER_DROP_IDENTITY: return PASS_DROP;
    case AST_ALTER_COLUMN_TYPE: return PASS_TYPE;
    case AST_ALTER_ADD_COLUMN: return PASS_ADD_COLUMN;
    case AST_ALTER_SET_NOT_NULL: return PASS_NOT_NULL;
    case AST_ALTER_SET_DEFAULT:
    case AST_ALTER_ADD_IDENTITY: return PASS_CONSTRAINT;
    case AST_ALTER_ADD_CONSTRAINT:
        if (command->constraint->kind == AST_CONSTR_NOT_NULL)
            return PASS_NOT_NULL;
        return command->constraint->kind == AST_CONSTR_CHECK ||
                       command->constraint->kind == AST_CONSTR_FOREIGN_KEY
                   ? PASS_CONSTRAINT
                   : PASS_KEY;
    case AST_ALTER_SET_OPTIONS:
    case AST_ALTER_RESET_OPTIONS:
    case AST_ALTER_ATTACH:
    case AST_ALTER_DETACH: return PASS_STORAGE;
    default: return PASS_REST;
    }
}

/* What has no effect here, but is what it says: there is nothing to tune, move or switch on. */
static Status alter_nothing(Ddl *d, const AstAlterCommand *command)
{
    Status st = OK;

    if (command->kind == AST_ALTER_SET_TABLESPACE && !str_is(command->name, "pg_default"))
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "tablespace \"%.*s\" does not exist",
             STR_ARGS(command->name));
    if (command->kind == AST_ALTER_SET_ACCESS_METHOD && !str_is(command->name, "heap"))
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "access method \"%.*s\" does not exist",
             STR_ARGS(command->name));
done:
    return st;
}

static Status unsupported_action(Ddl *d, const AstAlterCommand *command)
{
    const char *what = command->value.ptr ? str_to_c(d->scope, command->value) : "this action";

    if (command->kind == AST_ALTER_DROP_EXPRESSION)
        what = "DROP EXPRESSION";
    if (command->kind == AST_ALTER_ALTER_CONSTRAINT)
        what = "ALTER CONSTRAINT";
    if (command->kind == AST_ALTER_CLUSTER_ON)
        what = "CLUSTER ON";
    if (command->kind == AST_ALTER_TRIGGER_MODE || command->kind == AST_ALTER_ALL_TRIGGERS)
        what = "ENABLE or DISABLE TRIGGER";
    return ddl_unsupported(d, -1, scope_printf(d->scope, "ALTER TABLE ... %s is", what), NULL);
}

static Status run_setting(Ddl *d, Oid oid, const AstAlterCommand *command)
{
    Status st = OK;
    uint32_t at;

    switch (command->kind) {
    case AST_ALTER_SET_STATISTICS:
    case AST_ALTER_SET_STORAGE:
    case AST_ALTER_SET_COMPRESSION: return alter_column_tuning(d, oid, command);
    case AST_ALTER_CLUSTER_ON:
    case AST_ALTER_SET_WITHOUT_CLUSTER:
    case AST_ALTER_REPLICA_IDENTITY: return alter_mark_index(d, oid, command);
    case AST_ALTER_ROW_SECURITY: return ddl_row_security(d, oid, command);
    case AST_ALTER_SET_COLUMN_OPTIONS:
    case AST_ALTER_RESET_COLUMN_OPTIONS:
        TRY(ddl_table_column(d, alter_table_now(d, oid), command->name, &at));
        if (command->kind == AST_ALTER_SET_COLUMN_OPTIONS)
            TRY(options_check(d->ctx, d->scope, &command->options, OPTION_COLUMN));
        break;
    case AST_ALTER_SET_TABLESPACE:
    case AST_ALTER_SET_ACCESS_METHOD:
    case AST_ALTER_SET_WITHOUT_OIDS: TRY(alter_nothing(d, command)); break;
    default: TRY(unsupported_action(d, command)); break;
    }
done:
    return st;
}

static Status run_action(Ddl *d, Oid oid, const AstAlterCommand *command)
{
    if (ddl_alters_foreign_table(catalog_by_oid(d->catalog, oid), command))
        return ddl_alter_foreign_table(d, oid, command);
    if (ddl_alters_property(catalog_by_oid(d->catalog, oid), command))
        return ddl_alter_property(d, catalog_by_oid(d->catalog, oid), command);
    switch (command->kind) {
    case AST_ALTER_ADD_COLUMN: return alter_add_column(d, oid, command);
    case AST_ALTER_DROP_COLUMN: return alter_drop_column(d, oid, command);
    case AST_ALTER_COLUMN_TYPE: return alter_column_type(d, oid, command);
    case AST_ALTER_ALL_TRIGGERS:
    case AST_ALTER_TRIGGER_MODE: return ddl_enable_triggers(d, oid, command);
    case AST_ALTER_SET_DEFAULT:
    case AST_ALTER_DROP_DEFAULT: return alter_set_default(d, oid, command);
    case AST_ALTER_SET_NOT_NULL: return alter_set_not_null(d, oid, command);
    case AST_ALTER_DROP_NOT_NULL: return alter_drop_not_null(d, oid, command);
    case AST_ALTER_ADD_IDENTITY:
    case AST_ALTER_SET_IDENTITY:
    case AST_ALTER_DROP_IDENTITY: return alter_identity(d, oid, command);
    case AST_ALTER_ADD_CONSTRAINT:
        return alter_add_constraint(d, oid, command->constraint, command->name);
    case AST_ALTER_DROP_CONSTRAINT: return alter_drop_constraint(d, oid, command);
    case AST_ALTER_VALIDATE_CONSTRAINT: return alter_validate_constraint(d, oid, command);
    case AST_ALTER_ALTER_CONSTRAINT: return alter_constraint_timing(d, oid, command->constraint);
    case AST_ALTER_DROP_EXPRESSION: return alter_drop_expression(d, oid, command);
    case AST_ALTER_ATTACH:
        return ddl_attach_partition(d, oid, (const AstPartitionBound *)command->expr);
    case AST_ALTER_DETACH:
        return ddl_detach_partition(d, oid, (const AstPartitionBound *)command->expr);
    case AST_ALTER_INHERIT: return ddl_add_parent(d, oid, (const AstTableRef *)command->expr);
    case AST_ALTER_NO_INHERIT: return ddl_drop_parent(d, oid, (const AstTableRef *)command->expr);
    case AST_ALTER_OF:
        return ddl_set_table_type(d, alter_table_now(d, oid), (const AstTypeName *)command->expr);
    case AST_ALTER_OWNER: return alter_owner(d, catalog_by_oid(d->catalog, oid), command->role);
    case AST_ALTER_SET_OPTIONS:
    case AST_ALTER_RESET_OPTIONS: return alter_options(d, oid, command);
    default: return run_setting(d, oid, command);
    }
}

/* PostgreSQL looks for pending events in the table that these name, but not in its partitions. */
static bool switches_triggers(const AstAlterCommand *command)
{
    return command->kind == AST_ALTER_TRIGGER_MODE || command->kind == AST_ALTER_ALL_TRIGGERS;
}

static Status alter_one(Ddl *d, Oid oid, const AstAlterCommand *command)
{
    Status st = OK;
    RowChange change = ddl_row_change_begin(d, oid);

    TRY(ddl_check_multi_writer_action(d, oid, command));
    if (!d->cascading && !switches_triggers(command))
        TRY(ddl_check_no_pending_events(d, oid, "ALTER TABLE"));
    if (d->alteration && catalog_by_oid(d->catalog, oid)->kind == OBJECT_TABLE)
        alter_change(d, oid);
    TRY(run_action(d, oid, command));
    TRY(ddl_row_change_end(d, &change));
done:
    return st;
}

/* The constraints of a new column are added in their own passes. */
static void queue_constraints(Ddl *d, const AstColumnDef *column, CommandList *commands)
{
    for (uint32_t i = 0; i < column->constraints.count; i++) {
        AstConstraint *constraint = (AstConstraint *)column->constraints.items[i];

        if (constraint->kind != AST_CONSTR_CHECK && constraint->kind != AST_CONSTR_FOREIGN_KEY &&
            constraint->kind != AST_CONSTR_PRIMARY_KEY && constraint->kind != AST_CONSTR_UNIQUE)
            continue;
        AstAlterCommand *command = ast_new(d->scope, AST_ALTER_COMMAND, AstAlterCommand, -1);

        command->kind = AST_ALTER_ADD_CONSTRAINT;
        command->constraint = constraint;
        command->name = column->name;
        array_push(d->scope, commands, command);
    }
}

static Status run_pass(Ddl *d, Oid oid, bool only, AlterPass pass, CommandList *commands)
{
    Status st = OK;

    for (uint32_t i = 0; i < commands->count; i++) {
        const AstAlterCommand *command = commands->data[i];

        if (pass_of(command) != pass)
            continue;
        bool is_table = catalog_by_oid(d->catalog, oid)->kind == OBJECT_TABLE;
        const Table *table = pass == PASS_ADD_COLUMN && is_table ? alter_table_now(d, oid) : NULL;

        if (table && ddl_column_at(table->columns, table->columns_count, command->column->name) ==
                         UINT32_MAX)
            queue_constraints(d, command->column, commands);
        if (switches_triggers(command))
            TRY(ddl_check_no_pending_events(d, oid, "ALTER TABLE"));
        TRY(is_table ? ddl_alter_hierarchy(d, oid, ddl_not_null_command(d, oid, command), only,
                                           alter_one)
                     : alter_one(d, oid, command));
    }
done:
    return st;
}

static Status run_passes(Ddl *d, const Object *object, const AstAlterTable *ast)
{
    Status st = OK;
    bool only = ast->table->only;
    /* A drop that cascades to a column runs an ALTER TABLE within this one. */
    bool is_outermost = alter_begin(d);
    CommandList commands = {0};

    for (uint32_t i = 0; i < ast->commands.count; i++) {
        const AstAlterCommand *command = (const AstAlterCommand *)ast->commands.items[i];

        array_push(d->scope, &commands, command);
        if (command->kind == AST_ALTER_COLUMN_TYPE && object->kind == OBJECT_TABLE)
            TRY(ddl_alter_hierarchy(d, object->oid, command, only, alter_prepare_type));
    }
    TRY(run_pass(d, object->oid, only, PASS_DROP, &commands));
    TRY(run_pass(d, object->oid, only, PASS_TYPE, &commands));
    for (uint32_t i = 0; is_outermost && i < d->alteration->tables.count; i++)
        TRY(alter_rebind_dependents(d, d->alteration->tables.data[i]));
    for (AlterPass pass = PASS_ADD_COLUMN; pass < PASS_STORAGE; pass++)
        TRY(run_pass(d, object->oid, only, pass, &commands));
    if (is_outermost)
        TRY(alter_finish(d));
    TRY(run_pass(d, object->oid, only, PASS_STORAGE, &commands));
done:
    return st;
}

static const char *action_words(AstAlterKind kind)
{
    switch (kind) {
    case AST_ALTER_ADD_COLUMN: return "ADD COLUMN";
    case AST_ALTER_DROP_COLUMN: return "DROP COLUMN";
    case AST_ALTER_COLUMN_TYPE: return "ALTER COLUMN ... SET DATA TYPE";
    case AST_ALTER_SET_DEFAULT: return "ALTER COLUMN ... SET DEFAULT";
    case AST_ALTER_DROP_DEFAULT: return "ALTER COLUMN ... DROP DEFAULT";
    case AST_ALTER_SET_NOT_NULL: return "ALTER COLUMN ... SET NOT NULL";
    case AST_ALTER_DROP_NOT_NULL: return "ALTER COLUMN ... DROP NOT NULL";
    case AST_ALTER_ADD_CONSTRAINT: return "ADD CONSTRAINT";
    case AST_ALTER_DROP_CONSTRAINT: return "DROP CONSTRAINT";
    case AST_ALTER_ALTER_CONSTRAINT: return "ALTER CONSTRAINT";
    case AST_ALTER_SET_COLUMN_OPTIONS: return "ALTER COLUMN ... SET";
    case AST_ALTER_DETACH: return "DETACH PARTITION";
    case AST_ALTER_INHERIT: return "INHERIT";
    case AST_ALTER_NO_INHERIT: return "NO INHERIT";
    case AST_ALTER_SET_OPTIONS: return "SET";
    case AST_ALTER_RESET_OPTIONS: return "RESET";
    default: return NULL;
    }
}

static Status check_table_action(Ddl *d, const Object *table, const AstAlterCommand *command)
{
    switch (command->kind) {
    case AST_ALTER_ADD_COLUMN: return ddl_check_untyped(d, table, "add column to");
    case AST_ALTER_DROP_COLUMN: return ddl_check_untyped(d, table, "drop column from");
    case AST_ALTER_COLUMN_TYPE:
        return command->sets_expression ? OK : ddl_check_untyped(d, table, "alter column type of");
    case AST_ALTER_INHERIT: return ddl_check_untyped(d, table, "change inheritance of");
    case AST_ALTER_FOREIGN_OPTIONS:
        return error_raise(d->ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a foreign table",
                           STR_ARGS(table->name));
    default: return OK;
    }
}

/* Views, indexes and sequences only change their owner. */
static Status check_action(Ddl *d, const Object *object, const AstAlterCommand *command)
{
    static const char *const plurals[] = {
        [OBJECT_INDEX] = "indexes", [OBJECT_SEQUENCE] = "sequences", [OBJECT_VIEW] = "views"};
    const char *words = action_words(command->kind);

    if (command->kind == AST_ALTER_SET_STATISTICS && object->kind == OBJECT_INDEX)
        return OK;
    if (command->kind == AST_ALTER_SET_STATISTICS && command->name.ptr == NULL)
        return error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                           "cannot refer to non-index column by number");
    if (object->kind == OBJECT_TABLE)
        return check_table_action(d, object, command);
    if (command->kind == AST_ALTER_OWNER || ddl_alters_foreign_table(object, command) ||
        ddl_alters_property(object, command) ||
        (object->kind == OBJECT_VIEW && !is_foreign_table(object) &&
         (command->kind == AST_ALTER_SET_DEFAULT || command->kind == AST_ALTER_DROP_DEFAULT)) ||
        (object->kind == OBJECT_INDEX &&
         (command->kind == AST_ALTER_ATTACH || command->kind == AST_ALTER_SET_OPTIONS ||
          command->kind == AST_ALTER_RESET_OPTIONS)))
        return OK;
    if (words == NULL || is_foreign_table(object))
        return unsupported_action(d, command);
    Status st = error_raise(d->ctx, E_WRONG_OBJECT_TYPE,
                            "ALTER action %s cannot be performed on relation \"%.*s\"", words,
                            STR_ARGS(object->name));
    error_detail(d->ctx, "This operation is not supported for %s.", plurals[object->kind]);
    return st;
}

/* PostgreSQL's locks. Validation needs none against writers, who already obey the constraint. */
static TableLock lock_of(const AstAlterCommand *command)
{
    switch (command->kind) {
    case AST_ALTER_VALIDATE_CONSTRAINT:
    case AST_ALTER_SET_STATISTICS:
    case AST_ALTER_SET_COLUMN_OPTIONS:
    case AST_ALTER_RESET_COLUMN_OPTIONS:
    case AST_ALTER_ATTACH:
    case AST_ALTER_CLUSTER_ON:
    case AST_ALTER_SET_WITHOUT_CLUSTER: return TABLE_SHARE_UPDATE_EXCLUSIVE;
    case AST_ALTER_DETACH: {
        const AstPartitionBound *detach = (const AstPartitionBound *)command->expr;
        return detach->concurrently || detach->finalizes ? TABLE_SHARE_UPDATE_EXCLUSIVE
                                                         : TABLE_ACCESS_EXCLUSIVE;
    }
    case AST_ALTER_TRIGGER_MODE:
    case AST_ALTER_ALL_TRIGGERS: return TABLE_SHARE_ROW_EXCLUSIVE;
    case AST_ALTER_ADD_CONSTRAINT:
        return command->constraint->kind == AST_CONSTR_FOREIGN_KEY ? TABLE_SHARE_ROW_EXCLUSIVE
                                                                   : TABLE_ACCESS_EXCLUSIVE;
    default: return TABLE_ACCESS_EXCLUSIVE;
    }
}

/* Sets defers_copy if a column is widened online, or if new options may move the rows. */
static Status choose_lock(Ddl *d, const AstAlterTable *ast, const Object *object, TableLock *out)
{
    Status st = OK;
    TableLock strongest = TABLE_SHARE_UPDATE_EXCLUSIVE;

    d->defers_copy = false;
    for (uint32_t i = 0; i < ast->commands.count; i++)
        strongest = MAX(strongest, lock_of((const AstAlterCommand *)ast->commands.items[i]));
    if (ast->commands.count == 1 && online_is_possible(d, object)) {
        const AstAlterCommand *command = (const AstAlterCommand *)ast->commands.items[0];

        if (!ddl_is_in_family(d, object->oid))
            TRY(alter_is_widening(d, (const Table *)object, command, &d->defers_copy));
        if (command->kind == AST_ALTER_SET_OPTIONS || command->kind == AST_ALTER_RESET_OPTIONS)
            d->defers_copy =
                txn_can_shard(d->txn) || ast_option_find(&command->options, "order_by");
    }
    *out = d->defers_copy ? TABLE_SHARE_UPDATE_EXCLUSIVE : strongest;
done:
    return st;
}

Status ddl_alter_table(Ddl *d, const AstAlterTable *ast)
{
    Status st = OK;
    OpenSpec spec = {.lock = TABLE_ACCESS_EXCLUSIVE, .missing_ok = ast->if_exists};
    const Object *object;

    if (ast->type == AST_OBJ_TYPE)
        return ddl_alter_composite(d, ast);
    spec.kind = ast->type == AST_OBJ_VIEW       ? OBJECT_VIEW
                : ast->type == AST_OBJ_INDEX    ? OBJECT_INDEX
                : ast->type == AST_OBJ_SEQUENCE ? OBJECT_SEQUENCE
                                                : 0;
    if (ddl_is_system_view(d, &ast->table->name))
        FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied: \"%.*s\" is a system catalog",
             STR_ARGS(ast->table->name.name));
    const Object *found = ddl_find(d, &ast->table->name);
    if (found && d->env->has_committed) /* DETACH CONCURRENTLY holds no lock while it waits */
        TRY(online_await_lockers(d, found->oid));
    TRY(choose_lock(d, ast, ddl_find(d, &ast->table->name), &spec.lock));
    TRY(ddl_open(d, &ast->table->name, spec, &object));
    if (object == NULL)
        return OK;
    TRY(choose_lock(d, ast, object, &spec.lock)); /* it may have changed before it was locked */
    TRY(ddl_lock(d, object->oid, spec.lock));
    TRY(ddl_check_not_pending(d, object));
    for (uint32_t i = 0; i < ast->commands.count; i++)
        TRY(check_action(d, object, (const AstAlterCommand *)ast->commands.items[i]));
    TRY(run_passes(d, object, ast));
    if (d->defers_copy)
        TRY(online_rewrite(d, (const Table *)object, alter_table_now(d, object->oid)));
done:
    return st;
}
