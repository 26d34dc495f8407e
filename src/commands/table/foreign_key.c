// SPDX-License-Identifier: Apache-2.0
//
// Foreign keys as objects: made with CREATE TABLE or ALTER TABLE, checked against the rows that are
// there, dropped with either table, with a column or by name. A foreign key lies in the table that
// references; the referenced one lists that table among its referrers. What keeps them when rows
// change is exec/referential/. One thread.
#include "commands/table/foreign_key.h"
#include "catalog/acl/column_acl.h"
#include "catalog/constraint/violation.h"
#include "catalog/partition/partition.h"
#include "catalog/types/collation.h"
#include "catalog/types/index_method.h"
#include "catalog/types/system_column.h"
#include "commands/acl/privilege.h"
#include "commands/partition/partition_ddl.h"
#include "commands/table/alter_int.h"
#include "exec/referential/foreign_key_sql.h"
#include "sql/parse/parse.h"
#include "types/cast.h"

// --- putting and removing -----------------------------------------------------------------------

/* The referenced table's list says who has foreign keys to it, once each. */
static Status put_referrer(Ddl *d, Oid referenced, Oid referrer, bool refers)
{
    const Table *table = alter_table_now(d, referenced);
    Oid *referrers = scope_new_array(d->scope, Oid, table->referrers_count + 1);
    TableDraft draft;
    uint32_t count = 0;

    for (uint32_t i = 0; i < table->referrers_count; i++) {
        if (table->referrers[i] != referrer)
            referrers[count++] = table->referrers[i];
    }
    if (refers)
        referrers[count++] = referrer;
    if (count == table->referrers_count)
        return OK;
    ddl_draft_from(d, table, &draft);
    draft.table.referrers = referrers;
    draft.table.referrers_count = count;
    ddl_permit(d, referenced); /* REFERENCES was checked when the key was added */
    return alter_put(d, &draft, false);
}

static bool references(const Table *table, Oid referenced)
{
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        if (table->foreign_keys[i].references == referenced)
            return true;
    }
    return false;
}

/* Puts a key into its table's list, in the place of the one with its oid or at the end. */
Status ddl_put_foreign_key(Ddl *d, Oid oid, const ForeignKey *key)
{
    const Table *table = alter_table_now(d, oid);
    uint32_t count = table->foreign_keys_count, at = 0;
    ForeignKey *keys = scope_new_array(d->scope, ForeignKey, count + 1);
    TableDraft draft;

    while (at < count && table->foreign_keys[at].oid != key->oid)
        at++;
    if (count)
        memcpy(keys, table->foreign_keys, count * sizeof *keys);
    keys[at] = *key;
    ddl_draft_from(d, table, &draft);
    draft.table.foreign_keys = keys;
    draft.table.foreign_keys_count = MAX(count, at + 1);
    return alter_put(d, &draft, false);
}

Status ddl_drop_foreign_key(Ddl *d, Oid oid, Oid key)
{
    Status st = OK;
    const Table *table = alter_table_now(d, oid);
    ForeignKey *keys = scope_new_array(d->scope, ForeignKey, table->foreign_keys_count + 1);
    Oid referenced = 0;
    uint32_t count = 0;
    TableDraft draft;

    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        if (table->foreign_keys[i].oid == key)
            referenced = table->foreign_keys[i].references;
        else
            keys[count++] = table->foreign_keys[i];
    }
    ASSERT(referenced);
    TRY(ddl_lock(d, referenced, TABLE_ACCESS_EXCLUSIVE));
    ddl_draft_from(d, table, &draft);
    draft.table.foreign_keys = keys;
    draft.table.foreign_keys_count = count;
    TRY(alter_put(d, &draft, false));
    if (!references(alter_table_now(d, oid), referenced))
        TRY(put_referrer(d, referenced, oid, false));
done:
    return st;
}

Status ddl_forget_references(Ddl *d, const Table *table)
{
    Status st = OK;

    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        Oid referenced = table->foreign_keys[i].references;
        if (referenced == table->object.oid || catalog_by_oid(d->catalog, referenced) == NULL)
            continue;
        TRY(ddl_lock(d, referenced, TABLE_ACCESS_EXCLUSIVE));
        TRY(put_referrer(d, referenced, table->object.oid, false));
    }
done:
    return st;
}

const ForeignKey *ddl_find_foreign_key(const Table *table, Str name)
{
    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        if (str_equal(table->foreign_keys[i].name, name))
            return &table->foreign_keys[i];
    }
    return NULL;
}

// --- what it references -------------------------------------------------------------------------

typedef struct KeyDraft {
    Ddl *d;
    const AstConstraint *ast;
    const Table *table, *referenced;
    uint32_t *columns, *referenced_columns;
    ForeignKey key;
} KeyDraft;

static Status invalid(const KeyDraft *k, const char *text)
{
    return error_raise(k->d->ctx, E_INVALID_FOREIGN_KEY, "%s", text);
}

static Status key_columns(const KeyDraft *k, const Table *table, const AstNames *names,
                          uint32_t *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < names->count; i++) {
        uint32_t at = ddl_column_at(table->columns, table->columns_count, names->items[i]);
        if (at == UINT32_MAX && is_system_column(names->items[i]))
            FAIL(k->d->ctx, E_FEATURE_NOT_SUPPORTED,
                 "system columns cannot be used in foreign keys");
        if (at == UINT32_MAX)
            FAIL(k->d->ctx, E_UNDEFINED_COLUMN,
                 "column \"%.*s\" referenced in foreign key constraint does not exist",
                 STR_ARGS(names->items[i]));
        out[i] = table->columns[at].id;
    }
done:
    return st;
}

static bool is_plain_unique(const Index *index)
{
    bool plain = index_is_unique(index) && index->predicate_sql.len == 0;

    for (uint32_t i = 0; plain && i < index->columns_count; i++)
        plain = index->columns[i].column != UINT32_MAX;
    return plain;
}

/* Exactly the referenced columns, in any order, except that a period is the last of both. */
static bool covers(const Index *index, const ForeignKey *key)
{
    const uint32_t *columns = key->referenced_columns;
    uint32_t found = 0, count = key->columns_count;

    if (!(index->is_temporal || is_plain_unique(index)) || index->columns_count != count)
        return false;
    if (key->has_period &&
        !(index->is_temporal && index->columns[count - 1].column == columns[count - 1]))
        return false;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < count; k++)
            found += index->columns[i].column == columns[k];
    }
    return found == count;
}

static Status find_index(KeyDraft *k)
{
    const Table *table = k->referenced;

    for (uint32_t i = 0; i < k->key.columns_count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            if (k->referenced_columns[i] == k->referenced_columns[j])
                return invalid(k,
                               "foreign key referenced-columns list must not contain duplicates");
        }
    }
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];

        if (!covers(index, &k->key) || !partition_index_is_valid(k->d->catalog, k->d->scope, index))
            continue;
        k->key.index = index->object.oid;
        if (!index->deferrable)
            return OK;
    }
    if (k->key.index)
        return error_raise(
            k->d->ctx, E_NOT_IN_PREREQUISITE_STATE,
            "cannot use a deferrable unique constraint for referenced table \"%.*s\"",
            STR_ARGS(table->object.name));
    return invalid(k, scope_printf(k->d->scope,
                                   "there is no unique constraint matching given keys for "
                                   "referenced table \"%.*s\"",
                                   STR_ARGS(table->object.name)));
}

/* No columns named: the primary key. */
static Status use_primary_key(KeyDraft *k)
{
    const Table *table = k->referenced;

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        if (!index->primary)
            continue;
        if (index->deferrable)
            return error_raise(k->d->ctx, E_NOT_IN_PREREQUISITE_STATE,
                               "cannot use a deferrable primary key for referenced table \"%.*s\"",
                               STR_ARGS(table->object.name));
        if (index->columns_count != k->key.columns_count)
            return invalid(k,
                           "number of referencing and referenced columns for foreign key disagree");
        for (uint32_t c = 0; c < index->columns_count; c++)
            k->referenced_columns[c] = index->columns[c].column;
        k->key.index = index->object.oid;
        return OK;
    }

    return error_raise(k->d->ctx, E_UNDEFINED_OBJECT,
                       "there is no primary key for referenced table \"%.*s\"",
                       STR_ARGS(table->object.name));
}

static Status resolve_columns(KeyDraft *k, Str column)
{
    Status st = OK;
    const AstConstraint *ast = k->ast;
    AstNames own = ast->columns;

    if (own.count == 0)
        own = (AstNames){.items = &column, .count = 1};
    if (own.count > KEY_COLUMNS_MAX)
        FAIL(k->d->ctx, E_TOO_MANY_COLUMNS, "cannot have more than %d keys in a foreign key",
             KEY_COLUMNS_MAX);
    k->columns = scope_new_array(k->d->scope, uint32_t, own.count);
    k->referenced_columns = scope_new_array(k->d->scope, uint32_t, own.count);
    k->key.columns = k->columns;
    k->key.referenced_columns = k->referenced_columns;
    k->key.columns_count = own.count;
    TRY(key_columns(k, k->table, &own, k->columns));
    if (ast->ref_columns.count == 0)
        return use_primary_key(k);
    if (ast->ref_columns.count != own.count)
        return invalid(k, "number of referencing and referenced columns for foreign key disagree");
    TRY(key_columns(k, k->referenced, &ast->ref_columns, k->referenced_columns));
    TRY(find_index(k));
done:
    return st;
}

static Status resolve_delete_columns(KeyDraft *k)
{
    Status st = OK;
    const AstNames *names = &k->ast->on_delete_columns;
    uint32_t *columns = scope_new_array(k->d->scope, uint32_t, names->count + 1), count = 0;

    TRY(key_columns(k, k->table, names, columns));
    for (uint32_t i = 0; i < names->count; i++) {
        uint32_t at = 0;
        while (at < k->key.columns_count && k->columns[at] != columns[i])
            at++;
        if (at == k->key.columns_count)
            TRY(error_raise(k->d->ctx, E_INVALID_COLUMN_REFERENCE,
                            "column \"%.*s\" referenced in ON DELETE SET action must be part of "
                            "foreign key",
                            STR_ARGS(names->items[i])));
        bool is_repeated = false;
        for (uint32_t kept = 0; kept < count; kept++)
            is_repeated |= columns[kept] == columns[i];
        if (!is_repeated)
            columns[count++] = columns[i];
    }
    k->key.delete_columns = columns;
    k->key.delete_columns_count = count;
done:
    return st;
}

/* An action cannot assign to a generated column. */
static Status check_actions(const KeyDraft *k)
{
    const ForeignKey *key = &k->key;
    bool on_update =
        key->on_update != FOREIGN_KEY_NO_ACTION && key->on_update != FOREIGN_KEY_RESTRICT;
    bool on_delete =
        key->on_delete == FOREIGN_KEY_SET_NULL || key->on_delete == FOREIGN_KEY_SET_DEFAULT;

    for (uint32_t i = 0; (on_update || on_delete) && i < key->columns_count; i++) {
        if (foreign_key_column(k->table, key->columns[i])->generated == GENERATED_STORED)
            return error_raise(k->d->ctx, E_SYNTAX,
                               "invalid %s action for foreign key constraint containing generated "
                               "column",
                               on_update ? "ON UPDATE" : "ON DELETE");
    }
    return OK;
}

static Status check_period(const KeyDraft *k)
{
    const ForeignKey *key = &k->key;
    const Index *index = (const Index *)catalog_by_oid(k->d->catalog, key->index);
    bool references_period =
        k->ast->ref_columns.count ? k->ast->ref_has_period : index->is_temporal;

    if (key->has_period && !references_period)
        return invalid(k, "foreign key uses PERIOD on the referencing table but not the "
                          "referenced table");
    if (references_period && !key->has_period)
        return invalid(k, "foreign key uses PERIOD on the referenced table but not the "
                          "referencing table");
    if (index->is_temporal && !key->has_period)
        return invalid(k, "foreign key must use PERIOD when referencing a primary key using "
                          "WITHOUT OVERLAPS");
    if (key->has_period &&
        (key->on_update != FOREIGN_KEY_NO_ACTION || key->on_delete != FOREIGN_KEY_NO_ACTION))
        return error_raise(k->d->ctx, E_FEATURE_NOT_SUPPORTED,
                           "unsupported ON %s action for foreign key constraint using PERIOD",
                           key->on_update != FOREIGN_KEY_NO_ACTION ? "UPDATE" : "DELETE");
    return OK;
}

static Status choose_name(KeyDraft *k)
{
    Ddl *d = k->d;
    StrList taken = {0};
    StrBuf joined;

    ddl_constraint_names(d, k->table, &taken);
    k->key.name = k->ast->name;
    if (k->key.name.ptr) {
        for (uint32_t i = 0; i < taken.count; i++) {
            if (str_equal(taken.data[i], k->key.name))
                return error_raise(d->ctx, E_DUPLICATE_OBJECT,
                                   "constraint \"%.*s\" for relation \"%.*s\" already exists",
                                   STR_ARGS(k->key.name), STR_ARGS(k->table->object.name));
        }
        return OK;
    }
    strbuf_init(&joined);
    for (uint32_t i = 0; i < k->key.columns_count && joined.len < NAME_BYTES_MAX; i++) {
        strbuf_append_c(&joined, i ? "_" : "");
        strbuf_append_str(&joined, foreign_key_column(k->table, k->columns[i])->name);
    }
    NameParts parts = {k->table->object.name, strbuf_str(&joined), "fkey"};
    k->key.name = ddl_choose_constraint_name(d, parts, &k->table->object, &taken);
    strbuf_free(&joined);
    return OK;
}

// --- rows that are there ------------------------------------------------------------------------

/* The first row is the error. */
static Status raise_orphan(void *arg, Ctx *ctx, const Batch *batch)
{
    const KeyDraft *k = arg;
    const ForeignKey *key = &k->key;
    const Table *table = k->table, *referenced = k->referenced;
    Ddl *d = k->d;
    StrBuf text;

    if (batch->rows_count == 0)
        return OK;
    Status st = error_raise(ctx, E_FOREIGN_KEY_VIOLATION,
                            "insert or update on table \"%.*s\" violates foreign key constraint "
                            "\"%.*s\"",
                            STR_ARGS(table->object.name), STR_ARGS(key->name));
    strbuf_init(&text);
    foreign_key_names(&text, table, key->columns, key->columns_count);
    strbuf_append_c(&text, "=(");
    for (uint32_t i = 0; i < key->columns_count; i++) {
        strbuf_append_c(&text, i ? ", " : "");
        if (vector_is_null(&batch->columns[i], 0))
            strbuf_append_c(&text, "null");
        else
            type_output(&text, batch->columns[i].type, &batch->columns[i], 0, d->env->exec.io);
    }
    error_detail(ctx, "Key %s) is not present in table \"%.*s\".", strbuf_c(&text),
                 STR_ARGS(referenced->object.name));
    strbuf_free(&text);
    violation_in_table(ctx, d->catalog, &table->object, NULL, str_to_c(d->scope, key->name));
    return st;
}

/* A referencing value is compared by the equality of the referenced column's index. The releases
   also accepted other types that have an `=`, which only postgres_version = 18 refuses. */
static bool can_reference(Oid own, Oid referenced, bool is_strict)
{
    /* Text has an implicit cast to regclass, but that index compares oids. */
    if (type_info(own)->category == 'S' && type_info(referenced)->category == 'N')
        return false;
    /* The index of a varchar column compares text. */
    if (own == OID_CHAR && referenced == OID_VARCHAR)
        return true;
    if (foreign_key_is_lax(own, referenced))
        return !is_strict;
    return foreign_key_compares_directly(own, referenced) || foreign_key_converts(own, referenced);
}

/* Since version 18, both sides must have the same notion of equality. */
static bool can_mix_collations(const Ddl *d, Oid own, Oid referenced)
{
    return own == referenced || !(catalog_is_nondeterministic(d->catalog, own) ||
                                  catalog_is_nondeterministic(d->catalog, referenced));
}

Status ddl_check_foreign_key_types(Ddl *d, const Table *table, const ForeignKey *key)
{
    const Table *referenced = alter_table_now(d, key->references);
    /* A new partition takes over whatever key its parent has. */
    bool is_strict = catalog_is_postgres_18(d->catalog) &&
                     !partition_inherited_constraint(d->catalog, d->scope, table, key->name);

    for (uint32_t i = 0; i < key->columns_count; i++) {
        const Column *own = foreign_key_column(table, key->columns[i]);
        const Column *other = foreign_key_column(referenced, key->referenced_columns[i]);
        bool types_fit = can_reference(own->type.oid, other->type.oid, is_strict);

        if (types_fit && (!is_strict || can_mix_collations(d, own->collation, other->collation)))
            continue;
        Status st = error_raise(d->ctx, types_fit ? E_COLLATION_MISMATCH : E_DATATYPE_MISMATCH,
                                "foreign key constraint \"%.*s\" cannot be implemented",
                                STR_ARGS(key->name));
        if (types_fit)
            error_detail(
                d->ctx,
                "Key columns \"%.*s\" and \"%.*s\" have incompatible collations. If either "
                "collation is nondeterministic, then both have to be the same.",
                STR_ARGS(own->name), STR_ARGS(other->name));
        else
            error_detail(d->ctx,
                         "Key columns \"%.*s\" and \"%.*s\" are of incompatible types: %s and %s.",
                         STR_ARGS(own->name), STR_ARGS(other->name),
                         ddl_type_name(d, sql_type(own->type.oid)),
                         ddl_type_name(d, sql_type(other->type.oid)));
        return st;
    }
    return OK;
}

static Status open_referenced_partitions(Ddl *d, Oid referenced)
{
    Status st = OK;
    OidList read = {0};

    ddl_permit(d, referenced);
    array_push(d->scope, &read, referenced);
    for (uint32_t i = 0; i < read.count; i++)
        TRY(ddl_open_partitions(d, read.data[i], TABLE_SHARE_ROW_EXCLUSIVE, &read));
done:
    return st;
}

Status ddl_validate_foreign_key(Ddl *d, const Table *table, const ForeignKey *key)
{
    return ddl_check_detached_references(d, table, key, NULL);
}

Status ddl_check_detached_references(Ddl *d, const Table *table, const ForeignKey *key,
                                     const Table *detached)
{
    Status st = OK;
    AstList parsed;

    TRY(ddl_lock(d, key->references, TABLE_ROW_SHARE));
    TRY(open_referenced_partitions(d, key->references));
    if (detached)
        TRY(open_referenced_partitions(d, detached->object.oid));
    KeyDraft k = {
        .d = d, .table = table, .referenced = alter_table_now(d, key->references), .key = *key};
    ForeignKeyTables tables = {
        .catalog = d->catalog, .table = table, .referenced = k.referenced, .detached = detached};

    TRY(sql_parse(d->ctx, d->scope,
                  foreign_key_sql(d->scope, &tables, key, FOREIGN_KEY_VALIDATE, false), &parsed));
    TRY(ddl_run_query(d, ((const AstStatement *)parsed.items[0])->body, ddl_fresh_snapshot(d),
                      &(ExecSink){raise_orphan, &k}));
done:
    return st;
}

// --- ADD ----------------------------------------------------------------------------------------

static Status open_referenced(Ddl *d, const AstConstraint *ast, Oid own, const Table **out)
{
    Status st = OK;
    const AstName *name = &ast->references->name;
    const Object *object = ddl_find(d, name);

    /* A table that references itself is locked already. */
    bool by_column = object && column_acl_held(d->catalog, d->bind->role, object->oid, 0, false) &
                                   ACL_REFERENCES;
    if (object == NULL || object->oid != own)
        TRY(ddl_open(d, name,
                     (OpenSpec){.lock = TABLE_SHARE_ROW_EXCLUSIVE,
                                .anybody = by_column,
                                .privileges = by_column ? 0 : ACL_REFERENCES},
                     &object));
    if (object->kind != OBJECT_TABLE)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "referenced relation \"%.*s\" is not a table",
             STR_ARGS(object->name));
    *out = (const Table *)object;
done:
    return st;
}

static Status check_references_privilege(const KeyDraft *k)
{
    const Object *referenced = &k->referenced->object;

    for (uint32_t i = 0; referenced->oid != k->table->object.oid && i < k->key.columns_count; i++) {
        if (!(column_acl_held(k->d->catalog, k->d->bind->role, referenced->oid,
                              (int)k->key.referenced_columns[i] + 1, false) &
              ACL_REFERENCES))
            return ddl_check_privilege(k->d, referenced, ACL_REFERENCES);
    }
    return OK;
}

static Status check_persistence(const KeyDraft *k)
{
    bool temp = catalog_is_temp(k->d->catalog, &k->table->object);

    if (temp == catalog_is_temp(k->d->catalog, &k->referenced->object))
        return OK;
    return error_raise(k->d->ctx, E_INVALID_TABLE_DEFINITION,
                       "constraints on %s tables may reference only %s tables",
                       temp ? "temporary" : "permanent", temp ? "temporary" : "permanent");
}

Status ddl_add_foreign_key(Ddl *d, Oid table, const AstConstraint *ast, Str column, bool has_rows)
{
    Status st = OK;
    KeyDraft k = {.d = d,
                  .ast = ast,
                  .key = {.on_update = (uint8_t)ast->on_update,
                          .on_delete = (uint8_t)ast->on_delete,
                          .match_full = ast->match == 'f',
                          .deferrable = ast->deferrable,
                          .initially_deferred = ast->initially_deferred,
                          .not_valid = (ast->not_valid && has_rows) || ast->not_enforced,
                          .not_enforced = ast->not_enforced,
                          .has_period = ast->has_period}};

    if (ast->match == 'p')
        return ddl_unsupported(d, ast->node.location, "MATCH PARTIAL is", NULL);
    TRY(open_referenced(d, ast, table, &k.referenced));
    k.table = alter_table_now(d, table);
    k.key.references = k.referenced->object.oid;
    TRY(check_persistence(&k));
    TRY(resolve_columns(&k, column));
    TRY(check_period(&k));
    TRY(check_references_privilege(&k));
    TRY(resolve_delete_columns(&k));
    TRY(check_actions(&k));
    TRY(choose_name(&k));
    TRY(ddl_check_foreign_key_types(d, k.table, &k.key));
    TRY(open_referenced_partitions(d, k.key.references));
    k.key.oid = catalog_new_oid(d->catalog);
    TRY(ddl_put_foreign_key(d, table, &k.key));
    TRY(put_referrer(d, k.key.references, table, true));
done:
    return st;
}
