// SPDX-License-Identifier: Apache-2.0
//
// ALTER COLUMN … TYPE, in three passes. The first binds each conversion over the old row. The
// second changes the columns, unless something depends on their type. The third defines the checks,
// indexes and foreign keys over them again. Where stored values are already of the new type, the
// table is not rewritten. One thread.
#include "catalog/class/class.h"
#include "catalog/lookup.h"
#include "commands/stored/stored.h"
#include "commands/table/alter_int.h"
#include "commands/table/column_tuning.h"
#include "commands/table/foreign_key.h"
#include "commands/table/index_method.h"
#include "commands/table/index_order.h"
#include "commands/table/online.h"
#include "commands/types/attribute_users.h"
#include "sql/ast_walk.h"
#include "sql/parse/parse.h"

static bool is_text(Oid oid)
{
    return oid == OID_TEXT || oid == OID_VARCHAR;
}

static bool typmod_widens(SqlType from, SqlType to)
{
    return to.typmod < 0 || (from.typmod >= 0 && from.typmod <= to.typmod);
}

/* Every stored value is one of the new type, in the same bytes. */
static bool keeps_rows(SqlType from, SqlType to)
{
    if (type_phys(from) != type_phys(to))
        return false;
    if (type_equal(from, to))
        return true;
    if (is_text(from.oid) && is_text(to.oid))
        return to.typmod < 0 || (from.oid == OID_VARCHAR && typmod_widens(from, to));
    if (from.oid != to.oid)
        return false;
    switch (from.oid) {
    case OID_NUMERIC:
        return from.typmod >= 0 && to.typmod >= 0 &&
               type_numeric_scale(from) == type_numeric_scale(to) &&
               type_numeric_precision(from) <= type_numeric_precision(to);
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return typmod_widens(from, to);
    default: return false;
    }
}

static bool widens(SqlType from, SqlType to)
{
    if (from.oid == OID_NUMERIC && to.oid == OID_NUMERIC)
        return from.typmod >= 0 &&
               (to.typmod < 0 || (type_numeric_scale(from) == type_numeric_scale(to) &&
                                  type_numeric_precision(from) <= type_numeric_precision(to)));
    return (from.oid == OID_INT2 && to.oid == OID_INT4) ||
           ((from.oid == OID_INT2 || from.oid == OID_INT4) && to.oid == OID_INT8);
}

Status alter_is_widening(Ddl *d, const Table *table, const AstAlterCommand *command, bool *out)
{
    Status st = OK;
    Column typed = {0};
    char serial;

    *out = false;
    if (command->kind != AST_ALTER_COLUMN_TYPE || command->expr)
        return OK;
    uint32_t at = ddl_column_at(table->columns, table->columns_count, command->name);

    if (at == UINT32_MAX)
        return OK;
    TRY(ddl_column_type(d, command->column, &typed, &serial));
    *out = !typed.domain && widens(table->columns[at].type, typed.type) &&
           !keeps_rows(table->columns[at].type, typed.type);
done:
    return st;
}

typedef struct ViewSearch {
    Ddl *d;
    Oid table;
    uint32_t column_id;
    const Object *found;
} ViewSearch;

static bool find_view(void *arg, const Object *object)
{
    ViewSearch *search = arg;
    const View *view =
        object->kind == OBJECT_VIEW ? (const View *)object : ((const Table *)object)->definition;

    for (uint32_t i = 0; view && i < view->sources_count; i++) {
        const ViewSource *source = &view->sources[i];
        for (uint32_t k = 0; source->oid == search->table && k < source->columns_count; k++) {
            if (source->column_ids[k] == search->column_id && source->column_used[k])
                search->found = object;
        }
    }
    return search->found == NULL;
}

Status alter_check_column_views(Ddl *d, const Table *table, const Column *column)
{
    ViewSearch search = {.d = d, .table = table->object.oid, .column_id = column->id};
    ObjectList users = catalog_possible_users(d->catalog, d->scope, table->object.oid);

    object_list_each(&users, OBJECT_VIEW, find_view, &search);
    object_list_each(&users, OBJECT_TABLE, find_view, &search);
    if (search.found == NULL)
        return OK;
    Status st = error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                            "cannot alter type of a column used by a view or rule");
    error_detail(d->ctx, "rule _RETURN on %s depends on column \"%.*s\"",
                 ddl_describe(d, search.found), STR_ARGS(column->name));
    return st;
}

static Status check_default(Ddl *d, const Table *table, const Column *column)
{
    Status st = OK;
    Expr *bound;

    if (column->default_sql.len == 0)
        return OK;
    if (ddl_bind_stored(d, column->generated == GENERATED_STORED ? table : NULL,
                        column->default_sql, column->type, &bound) == OK)
        return OK;
    error_clear(d->ctx);
    FAIL(d->ctx, E_DATATYPE_MISMATCH,
         "default for column \"%.*s\" cannot be cast automatically to type %s",
         STR_ARGS(column->name), ddl_type_name(d, column->type));
done:
    return st;
}

/* Triggers, policies and the like keep the column's type in their definitions. */
typedef struct UserSearch {
    Dependency column;
    const char *use;
} UserSearch;

static bool find_class_user(void *arg, const Object *object)
{
    static const struct {
        ObjectKind kind;
        const char *use;
    } users[] = {{OBJECT_TRIGGER, "in a trigger definition"},
                 {OBJECT_ROW_POLICY, "in a policy definition"},
                 {OBJECT_ROUTINE, "by a function or procedure"}};
    UserSearch *search = arg;
    const ClassObject *user = (const ClassObject *)object;

    for (size_t i = 0; i < ARRAY_COUNT(users); i++) {
        for (uint32_t k = 0; users[i].kind == object->kind && k < user->depends_count; k++) {
            if (user->depends[k].oid == search->column.oid &&
                user->depends[k].attnum == search->column.attnum)
                search->use = users[i].use;
        }
    }
    return search->use == NULL;
}

static Status check_users(Ddl *d, const Table *table, uint32_t at)
{
    Status st = OK;
    const Column *column = &table->columns[at];
    UserSearch search = {.column = {.oid = table->object.oid, .attnum = column->id + 1}};
    ObjectList users = catalog_possible_users(d->catalog, d->scope, table->object.oid);

    object_list_each(&users, OBJECT_ANY_CLASS, find_class_user, &search);
    if (search.use)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot alter type of a column used %s", search.use);
    TRY(alter_check_column_views(d, table, column));
done:
    return st;
}

/* Generation expressions are bound over the old table, as some of their columns may be converted.
 */
static Status check_generated_users(Ddl *d, const TableChange *change, const Table *now,
                                    const Column *column)
{
    Status st = OK;
    bool reads;

    for (const Column *user = change->before->columns;
         user < change->before->columns + change->before->columns_count; user++) {
        uint32_t at = ddl_column_by_id(now, user->id);

        if (at == UINT32_MAX || now->columns[at].generated != GENERATED_STORED)
            continue;
        TRY(alter_expr_reads(d, change->before, user->default_sql, user->type, column->id, &reads));
        if (!reads)
            continue;
        st = error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                         "cannot alter type of a column used by a generated column");
        error_detail(d->ctx, "Column \"%.*s\" is used by generated column \"%.*s\".",
                     STR_ARGS(column->name), STR_ARGS(user->name));
        break;
    }
done:
    return st;
}

// --- the conversion -----------------------------------------------------------------------------

static Status cannot_cast(Ddl *d, const AstAlterCommand *command, SqlType type)
{
    const char *words = ddl_type_name(d, type);

    error_clear(d->ctx);
    error_raise(d->ctx, E_DATATYPE_MISMATCH,
                "%scolumn \"%.*s\" cannot be cast automatically to type %s",
                command->expr ? "result of USING clause for " : "", STR_ARGS(command->name), words);
    if (command->expr)
        error_hint(d->ctx, "You might need to add an explicit cast.");
    else
        error_hint(d->ctx, "You might need to specify \"USING %.*s::%s\".", STR_ARGS(command->name),
                   words);
    return E_DATATYPE_MISMATCH;
}

/* SET EXPRESSION converts the column to its own type, by the new expression. */
static Status prepare_expression(Ddl *d, TableChange *change, const AstAlterCommand *command)
{
    Status st = OK;
    const Table *old = change->before;
    Conversion conversion = {.ast = command->column};
    uint32_t at;

    TRY(ddl_table_column(d, old, command->name, &at));
    conversion.typed = old->columns[at];
    conversion.column_id = conversion.typed.id;
    if (conversion.typed.generated != GENERATED_STORED)
        FAIL(d->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "column \"%.*s\" of relation \"%.*s\" is not a generated column",
             STR_ARGS(command->name), STR_ARGS(old->object.name));
    TRY(sql_bind_expr(d->ctx, d->scope, d->bind, command->expr, old, conversion.typed.type,
                      &conversion.value));
    array_push(d->scope, &change->conversions, conversion);
done:
    return st;
}

static Status set_expression(Ddl *d, TableChange *change, TableDraft *draft, uint32_t at,
                             AstNode *expr)
{
    Status st = OK;

    /* The new values are computed from the rows as they were. */
    for (uint32_t i = 0; i < change->conversions.count; i++) {
        if (change->conversions.data[i].ast && change->conversions.data[i].ast->type)
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
                 "SET EXPRESSION and a change of type need separate statements");
    }
    draft->columns.data[at].missing = datum_null(draft->columns.data[at].type);
    TRY(ddl_store_generated(d, draft, at, &(AstConstraint){.expr = expr}));
    alter_forget_statistics(d, draft, draft->columns.data[at].id);
    change->rewrites = true;
    TRY(alter_put(d, draft, false));
done:
    return st;
}

Status alter_prepare_type(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    TableChange *change = alter_change(d, table);
    const Table *old = change->before;
    const AstNode *value = command->expr ? command->expr : ddl_ast_column(d, command->name);
    Conversion conversion = {.ast = command->column};
    Expr *uncast = NULL;
    uint32_t at;
    char serial;

    if (command->sets_expression)
        return prepare_expression(d, change, command);
    if (command->expr)
        TRY(sql_bind_expr(d->ctx, d->scope, d->bind, value, old, sql_type(OID_INVALID), &uncast));
    TRY(ddl_table_column(d, old, command->name, &at));
    if (command->expr && old->columns[at].generated == GENERATED_STORED)
        FAIL(d->ctx, E_INVALID_COLUMN_DEFINITION,
             "cannot specify USING when altering type of generated column");
    TRY(ddl_column_type(d, command->column, &conversion.typed, &serial));
    if (serial)
        FAIL(d->ctx, E_UNDEFINED_OBJECT, "type \"%.*s\" does not exist",
             STR_ARGS(command->column->type->name.name));
    SqlType type = conversion.typed.type;
    bool is_column = !uncast || (uncast->kind == EXPR_COLUMN && uncast->column.id == at + 1);

    st = sql_bind_expr(d->ctx, d->scope, d->bind, value, old, type, &conversion.value);
    TRY(st == E_DATATYPE_MISMATCH ? cannot_cast(d, command, type) : st);
    conversion.column_id = old->columns[at].id;
    conversion.keeps_bytes = is_column && keeps_rows(old->columns[at].type, type);
    array_push(d->scope, &change->conversions, conversion);
done:
    return st;
}

Status alter_column_type(Ddl *d, Oid table, const AstAlterCommand *command)
{
    Status st = OK;
    TableChange *change = alter_change(d, table);
    const Table *now = alter_table_now(d, table);
    const Conversion *conversion = change->conversions.data;
    RetypedChecks checks = {0};
    TableDraft draft;
    uint32_t at;

    TRY(ddl_table_column(d, now, command->name, &at));
    while (conversion->ast != command->column)
        conversion++;
    ddl_draft_from(d, now, &draft);
    if (command->sets_expression)
        return set_expression(d, change, &draft, at, command->expr);
    Column *column = &draft.columns.data[at];
    const Column *old = &change->before->columns[ddl_column_by_id(change->before, column->id)];

    if (!type_equal(column->type, old->type) || column->domain != old->domain)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "cannot alter type of column \"%.*s\" twice",
             STR_ARGS(column->name));
    column->type = conversion->typed.type;
    column->domain = conversion->typed.domain;
    column->collation = conversion->typed.collation;
    column_note_dimensions(d, column->id, command->column->type, &draft.table.object);
    if (conversion->keeps_bytes)
        column->missing.type = column->type;
    else
        column->missing = datum_null(column->type);
    if (column_is_identity(column))
        TRY(ddl_retype_sequence(d, column->sequence, column->type.oid));
    TRY(check_default(d, change->before, column));
    TRY(check_users(d, now, at));
    TRY(attribute_check_retype(d, &now->object, at, &checks));
    TRY(check_generated_users(d, change, now, column));
    alter_forget_statistics(d, &draft, column->id);
    change->rewrites |= !conversion->keeps_bytes;
    TRY(alter_put(d, &draft, conversion->keeps_bytes));
    TRY(attribute_rebind_checks(d, &checks));
done:
    return st;
}

// --- dependents ---------------------------------------------------------------------------------

/* The column that the node casts; NULL for any other node. */
static const AstColumnRef *cast_column(const AstNode *node)
{
    const AstNode *arg = ast_is(node, AST_CAST) ? ((const AstCast *)node)->arg : NULL;

    return ast_is(arg, AST_COLUMN_REF) ? (const AstColumnRef *)arg : NULL;
}

static bool find_column_cast(void *found, AstNode **node)
{
    *(bool *)found |= cast_column(*node) != NULL;
    return true;
}

typedef struct CastRemoval {
    Ddl *d;
    const Table *table;
    Status status;
} CastRemoval;

static bool remove_idle_cast(void *arg, AstNode **node)
{
    CastRemoval *r = arg;
    const AstColumnRef *ref = cast_column(*node);
    const UserType *domain;
    SqlType type;

    if (ref == NULL || ref->star || ref->path.count != 1 || r->status != OK)
        return true;
    AstCast *cast = (AstCast *)*node;
    uint32_t at = ddl_column_at(r->table->columns, r->table->columns_count, ref->path.items[0]);
    if (at >= r->table->columns_count)
        return true;
    const Column *column = &r->table->columns[at];
    r->status = sql_bind_type(r->d->ctx, r->d->scope, r->d->bind, cast->type, &type, &domain);
    if (r->status == OK && type_equal(type, column->type) && !domain && !column->domain)
        *node = cast->arg;
    return false;
}

/* A column that has got the type to which it was cast implicitly needs that cast no more. A
   definition with written casts keeps them all. */
static Status remove_idle_casts(Ddl *d, const Table *now, Str stored, AstNode **shown)
{
    Status st = OK;
    CastRemoval removal = {d, now, OK};
    bool has_written = false;
    AstNode *written;

    TRY(sql_parse_expr(d->ctx, d->scope, stored, &written));
    ast_walk(&written, find_column_cast, &has_written);
    if (!has_written)
        ast_walk(shown, remove_idle_cast, &removal);
    st = removal.status;
done:
    return st;
}

/* Defines an expression again if it reads a converted column; else *out is NULL. As in PostgreSQL,
   the casts that were implicit in the old definition stay. */
static Status rebind(Ddl *d, const TableChange *change, const StoredExpr *expr, Expr **out)
{
    Status st = OK;
    const Table *now = alter_table_now(d, change->before->object.oid);
    AstNode *ast;
    bool reads;

    *out = NULL;
    TRY(alter_reads_retyped(d, change, *expr->sql, expr->target, &reads));
    if (!reads)
        return OK;
    st = sql_parse_expr(d->ctx, d->scope, ddl_show_expr(d, change->before, *expr->sql), &ast);
    if (st == OK)
        st = remove_idle_casts(d, now, *expr->sql, &ast);
    if (st == OK)
        st = ddl_store_expr(d, ast, now, expr->target, expr->sql);
    if (st != OK)
        d->ctx->error.position = 0; /* the client has not seen this text */
    TRY(st);
    TRY(ddl_bind_stored(d, now, *expr->sql, expr->target, out));
done:
    return st;
}

static Status rebind_checks(Ddl *d, const TableChange *change, const Table *now)
{
    Status st = OK;
    StoredExprs exprs = ddl_stored_exprs(d, d->scope, &now->object);
    Expr *bound;

    for (uint32_t i = 0; i < exprs.count; i++) {
        if (exprs.data[i].check)
            TRY(rebind(d, change, &exprs.data[i], &bound));
    }
    TRY(catalog_put(d->ctx, d->catalog, exprs.copy));
done:
    return st;
}

static Status rebind_index_expr(Ddl *d, TableChange *change, Str *sql, SqlType *key_type)
{
    Status st = OK;
    StoredExpr expr = {.sql = sql, .target = sql_type(key_type ? OID_INVALID : OID_BOOL)};
    Expr *bound;

    TRY(rebind(d, change, &expr, &bound));
    if (bound == NULL)
        return OK;
    if (!ddl_is_immutable(d, bound))
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "functions in index %s must be marked IMMUTABLE",
             key_type ? "expression" : "predicate");
    if (key_type && !type_equal(*key_type, bound->type)) {
        *key_type = bound->type;
        change->rewrites = true;
    }
done:
    return st;
}

static Status rebind_index(Ddl *d, TableChange *change, const Index *old)
{
    Status st = OK;
    const Table *before = change->before;
    bool is_touched = false, reads;

    for (uint32_t i = 0; i < change->conversions.count; i++) {
        const Conversion *conversion = &change->conversions.data[i];
        const Column *column = &before->columns[ddl_column_by_id(before, conversion->column_id)];

        TRY(alter_index_reads(d, before, old, column->id, &reads));
        is_touched |= reads;
        /* A collation decides the order of entries, and which rows a predicate selects. */
        change->rewrites |= reads && column->collation != conversion->typed.collation;
    }
    if (!is_touched)
        return OK;
    Index *index = (Index *)ddl_stored_exprs(d, d->scope, &old->object).copy;
    IndexColumn *keys = (IndexColumn *)index->columns;

    TRY(rebind_index_expr(d, change, &index->predicate_sql, NULL));
    for (IndexColumn *key = keys; key < keys + index->columns_count; key++) {
        const Conversion *conversion = alter_retyped(change, key->column);

        if (conversion)
            key->key.type = conversion->typed.type;
        TRY(rebind_index_expr(d, change, &key->expr_sql, &key->key.type));
        TRY(ddl_check_index_column(d, index->method, key));
    }
    change->rewrites |= ddl_settle_index_order(d, alter_table_now(d, index->table), index);
    TRY(catalog_put(d->ctx, d->catalog, &index->object));
done:
    return st;
}

static bool is_any_retyped(const TableChange *change, const uint32_t *columns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (alter_retyped(change, columns[i]))
            return true;
    }
    return false;
}

static bool references_retyped(const TableChange *change, const ForeignKey *key)
{
    return key->references == change->before->object.oid &&
           is_any_retyped(change, key->referenced_columns, key->columns_count);
}

/* Other referrers stay open to writers: their checks wait for the lock on this table. */
static Status lock_if_concerned(Ddl *d, const TableChange *change, const Table *referrer)
{
    for (uint32_t i = 0; !d->defers_copy && i < referrer->foreign_keys_count; i++) {
        if (references_retyped(change, &referrer->foreign_keys[i]))
            return ddl_lock(d, referrer->object.oid, TABLE_SHARE_ROW_EXCLUSIVE);
    }
    return OK;
}

static Status rebind_foreign_keys(Ddl *d, const TableChange *change, const Table *now)
{
    Status st = OK;

    for (uint32_t i = 0; i < now->foreign_keys_count; i++) {
        const ForeignKey *key = &now->foreign_keys[i];
        if (is_any_retyped(change, key->columns, key->columns_count))
            TRY(ddl_check_foreign_key_types(d, now, key));
    }
    for (uint32_t i = 0; i < now->referrers_count; i++) {
        TRY(lock_if_concerned(d, change, alter_table_now(d, now->referrers[i])));
        const Table *referrer = alter_table_now(d, now->referrers[i]);

        for (uint32_t k = 0; k < referrer->foreign_keys_count; k++) {
            const ForeignKey *key = &referrer->foreign_keys[k];
            if (references_retyped(change, key))
                TRY(ddl_check_foreign_key_types(d, referrer, key));
        }
    }
done:
    return st;
}

Status alter_rebind_dependents(Ddl *d, TableChange *change)
{
    Status st = OK;
    Oid table = change->before->object.oid;

    if (change->conversions.count == 0)
        return OK;
    const Table *now = alter_table_now(d, table);

    for (uint32_t i = 0; i < now->indexes_count; i++)
        TRY(rebind_index(d, change, now->indexes[i]));
    TRY(rebind_checks(d, change, alter_table_now(d, table)));
    TRY(rebind_foreign_keys(d, change, alter_table_now(d, table)));
done:
    return st;
}
