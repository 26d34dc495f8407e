// SPDX-License-Identifier: Apache-2.0
//
// Links a child table to a parent, after checking that it has all that the parent passes on, and
// cuts such links. See inheritance_ddl.h.
#include "commands/partition/inheritance_ddl.h"

#include "base/map.h"
#include "catalog/constraint/not_null.h"
#include "catalog/incremental/incremental.h"
#include "commands/acl/privilege.h"
#include "commands/class/class_ddl.h"
#include "commands/constraint/not_null_family.h"
#include "commands/stored/stored.h"
#include "commands/stream/stream_ddl.h"
#include "commands/table/alter_int.h"

Status ddl_open_children(Ddl *d, Oid table, TableLock lock, OidList *out)
{
    Status st = OK;
    Tables children = inheritance_children(d->catalog, d->scope, table);
    OidList oids = {0};

    for (uint32_t i = 0; i < children.count; i++)
        array_push(d->scope, &oids, children.data[i]->object.oid);
    for (uint32_t i = 0; i < oids.count; i++) {
        TRY(ddl_lock(d, oids.data[i], lock));
        if (catalog_by_oid(d->catalog, oids.data[i]))
            TRY(ddl_open_partition(d, oids.data[i], lock, out));
    }
done:
    return st;
}

Status ddl_open_descendants(Ddl *d, Oid table, TableLock lock, OidList *out)
{
    Status st = OK;
    U64Map *seen = u64map_new(d->scope);
    OidList found = {0};

    TRY(ddl_open_children(d, table, lock, &found));
    for (uint32_t i = 0; i < found.count; i++) {
        Oid oid = found.data[i];

        if (u64map_get(seen, oid))
            continue;
        u64map_put(seen, oid, seen);
        array_push(d->scope, out, oid);
        TRY(ddl_open_children(d, oid, lock, &found));
    }
done:
    return st;
}

Status ddl_open_parent(Ddl *d, const AstTableRef *ref, const Object *child, const Table **out)
{
    Status st = OK;
    const Object *parent;
    const char *obstacle = NULL;

    TRY(ddl_open(d, &ref->name,
                 (OpenSpec){.kind = OBJECT_TABLE, .lock = TABLE_SHARE_UPDATE_EXCLUSIVE}, &parent));
    *out = (const Table *)parent;
    if ((*out)->definition)
        obstacle = "materialized view";
    else if (catalog_partition_key(d->catalog, d->scope, parent->oid))
        obstacle = "partitioned table";
    else if (catalog_partition(d->catalog, d->scope, parent->oid))
        obstacle = "partition";
    else if (catalog_is_temp(d->catalog, parent) && !catalog_is_temp(d->catalog, child))
        obstacle = "temporary relation";
    if (obstacle)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "cannot inherit from %s \"%s\"", obstacle,
             parent->name.ptr);
    if (incremental_is_source(*out))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "cannot inherit from table \"%s\", which an incremental materialized view reads",
             parent->name.ptr);
    TRY(ddl_refuse_multi_writer(d, *out, "have child tables"));
done:
    return st;
}

Status ddl_link_child(Ddl *d, const Table *parent, const Object *child)
{
    ClassObjects links = inheritance_links(d->catalog, d->scope, child->oid);
    ChildTable link = {.head = ddl_class_new_part(d, OBJECT_CHILD_TABLE, &parent->object,
                                                  partition_object_name(d->scope, child->oid)),
                       .table = child->oid,
                       .position = 1};
    Status st = ddl_refuse_multi_writer(d, (const Table *)child, "inherit from a table");

    if (links.count)
        link.position += ((const ChildTable *)array_last(&links))->position;
    if (catalog_is_temp(d->catalog, child))
        link.head.object.schema = child->schema;
    class_depend(d->scope, &link.head, (Dependency){.oid = child->oid, .automatic = true});
    return st == OK ? ddl_class_put(d, &link.head) : st;
}

Status ddl_check_child_column(Ddl *d, const Table *child, const Column *own, const Column *wanted)
{
    bool same_type = type_equal(own->type, wanted->type) && own->domain == wanted->domain;

    if (same_type && own->collation == wanted->collation)
        return OK;
    return error_raise(d->ctx, same_type ? E_COLLATION_MISMATCH : E_DATATYPE_MISMATCH,
                       "child table \"%s\" has different %s for column \"%s\"",
                       child->object.name.ptr, same_type ? "collation" : "type", own->name.ptr);
}

Status ddl_check_child_not_null(Ddl *d, const Table *parent, const Column *wanted,
                                const Table *child)
{
    const Column *own = table_column_named(child, wanted->name);
    const CheckConstraint *pending = not_null_pending(child, own);

    if (own->not_null || !(wanted->not_null || not_null_pending(parent, wanted)))
        return OK;
    if (pending)
        return ddl_check_child_check(d, child, pending,
                                     &(CheckConstraint){.not_valid = !wanted->not_null});
    return error_raise(d->ctx, E_DATATYPE_MISMATCH,
                       "column \"%s\" in child table must be marked NOT NULL", own->name.ptr);
}

bool ddl_same_check(Ddl *d, const Table *a, Str a_sql, const Table *b, Str b_sql)
{
    return str_equal(a_sql, b_sql) ||
           str_equal(ddl_show_expr(d, a, a_sql), ddl_show_expr(d, b, b_sql));
}

Status ddl_check_child_check(Ddl *d, const Table *child, const CheckConstraint *own,
                             const CheckConstraint *wanted)
{
    const char *weakness = own->no_inherit                              ? "non-inherited"
                           : own->not_enforced && !wanted->not_enforced ? "NOT ENFORCED"
                           : own->not_valid && !wanted->not_valid       ? "NOT VALID"
                                                                        : NULL;

    if (weakness == NULL)
        return OK;
    return error_raise(d->ctx, E_INVALID_OBJECT_DEFINITION,
                       "constraint \"%s\" conflicts with %s constraint on relation \"%s\"",
                       own->name.ptr, weakness, child->object.name.ptr);
}

// --- INHERIT and NO INHERIT ----------------------------------------------------------------------

static Status check_columns(Ddl *d, const Table *parent, const Table *child)
{
    Status st = OK;

    for (uint32_t i = 0; i < parent->columns_count; i++) {
        const Column *wanted = &parent->columns[i], *own = table_column_named(child, wanted->name);
        const char *problem = NULL;

        if (own == NULL)
            FAIL(d->ctx, E_DATATYPE_MISMATCH, "child table is missing column \"%s\"",
                 wanted->name.ptr);
        TRY(ddl_check_child_column(d, child, own, wanted));
        TRY(ddl_check_child_not_null(d, parent, wanted, child));
        if (wanted->generated != GENERATED_STORED && own->generated == GENERATED_STORED &&
            catalog_is_postgres_18(d->catalog))
            problem = "must not be a generated column";
        else if (wanted->generated == GENERATED_STORED && own->generated != GENERATED_STORED)
            problem = "must be a generated column";
        else if (wanted->generated == GENERATED_STORED && !catalog_is_postgres_18(d->catalog) &&
                 !ddl_same_check(d, parent, wanted->default_sql, child, own->default_sql))
            problem = "has a conflicting generation expression";
        if (problem)
            FAIL(d->ctx, E_DATATYPE_MISMATCH, "column \"%s\" in child table %s", own->name.ptr,
                 problem);
    }
done:
    return st;
}

Status ddl_check_child_checks(Ddl *d, const Table *parent, const Table *child, bool is_partition)
{
    Status st = OK;

    for (uint32_t i = 0; i < parent->checks_count; i++) {
        const CheckConstraint *wanted = &parent->checks[i];
        const CheckConstraint *own = table_check_named(child, wanted->name);

        if (wanted->no_inherit || wanted->not_null_attnum || (own == NULL && is_partition))
            continue;
        if (own == NULL)
            FAIL(d->ctx, E_DATATYPE_MISMATCH, "child table is missing constraint \"%s\"",
                 wanted->name.ptr);
        if (!ddl_same_check(d, parent, wanted->expr_sql, child, own->expr_sql))
            FAIL(d->ctx, E_DATATYPE_MISMATCH,
                 "child table \"%s\" has different definition for check constraint \"%s\"",
                 child->object.name.ptr, own->name.ptr);
        CheckConstraint judged = *own;
        if (is_partition && !catalog_is_postgres_18(d->catalog))
            judged.not_valid = false; /* released programs rely on ATTACH, which validates it */
        TRY(ddl_check_child_check(d, child, &judged, wanted));
    }
done:
    return st;
}

static Status check_triggers(Ddl *d, const Table *child)
{
    ClassObjects all = catalog_parts(d->catalog, d->scope, OBJECT_TRIGGER, child->object.oid);

    for (uint32_t i = 0; i < all.count; i++) {
        const Trigger *trigger = (const Trigger *)all.data[i];

        if ((trigger->type & TRIGGER_ROW) && (trigger->old_table.len || trigger->new_table.len))
            return error_raise(
                d->ctx, E_FEATURE_NOT_SUPPORTED,
                "trigger \"%s\" prevents table \"%s\" from becoming an inheritance child",
                trigger->head.object.name.ptr, child->object.name.ptr);
    }
    return OK;
}

static Status check_may_have_parents(Ddl *d, const Table *table)
{
    const char *kind = table->definition ? "materialized view"
                       : catalog_partition(d->catalog, d->scope, table->object.oid) ? "partition"
                       : catalog_partition_key(d->catalog, d->scope, table->object.oid)
                           ? "partitioned table"
                           : NULL;

    return kind
               ? error_raise(d->ctx, E_WRONG_OBJECT_TYPE, "cannot change inheritance of a %s", kind)
               : OK;
}

Status ddl_add_parent(Ddl *d, Oid table, const AstTableRef *ref)
{
    Status st = OK;
    OidList descendants = {0};
    const Table *parent;

    TRY(check_may_have_parents(d, alter_table_now(d, table)));
    TRY(ddl_open_descendants(d, table, TABLE_ACCESS_SHARE, &descendants));
    TRY(ddl_open_parent(d, ref, catalog_by_oid(d->catalog, table), &parent));
    const Table *child = alter_table_now(d, table);
    Tables below = inheritance_family(d->catalog, d->scope, child);
    Tables parents = inheritance_parents(d->catalog, d->scope, table);

    if (tables_contain(&below, parent->object.oid))
        FAIL(d->ctx, E_DUPLICATE_TABLE, "circular inheritance not allowed");
    if (tables_contain(&parents, parent->object.oid))
        FAIL(d->ctx, E_DUPLICATE_TABLE, "relation \"%s\" would be inherited from more than once",
             parent->object.name.ptr);
    TRY(check_triggers(d, child));
    TRY(check_columns(d, parent, child));
    TRY(ddl_check_child_checks(d, parent, child, false));
    TRY(ddl_note_own_not_nulls(d, table));
    TRY(ddl_link_child(d, parent, &alter_table_now(d, table)->object));
done:
    return st;
}

/* What no parent provides any more becomes the table's own. */
static Status adopt_orphans(Ddl *d, Oid table)
{
    Tables parents = inheritance_parents(d->catalog, d->scope, table);
    TableDraft draft;

    ddl_draft_from(d, alter_table_now(d, table), &draft);
    for (uint32_t i = 0; i < draft.columns.count; i++) {
        Column *column = &draft.columns.data[i];
        column->only_inherited &= inheritance_column_count(&parents, column->name) > 0;
    }
    for (uint32_t i = 0; i < draft.checks.count; i++) {
        CheckConstraint *check = &draft.checks.data[i];
        check->only_inherited &= inheritance_check_count(&parents, check->name) > 0;
    }
    return alter_put(d, &draft, false);
}

Status ddl_drop_parent(Ddl *d, Oid table, const AstTableRef *ref)
{
    Status st = OK;
    const Object *parent;

    TRY(check_may_have_parents(d, alter_table_now(d, table)));
    TRY(ddl_open(d, &ref->name, (OpenSpec){.lock = TABLE_SHARE_UPDATE_EXCLUSIVE, .anybody = true},
                 &parent));
    ClassObjects links = inheritance_links(d->catalog, d->scope, table);

    for (uint32_t i = 0; i < links.count; i++) {
        if (links.data[i]->parent != parent->oid)
            continue;
        ddl_permit(d, links.data[i]->object.oid);
        TRY(ddl_remove(d, &links.data[i]->object));
        return adopt_orphans(d, table);
    }
    FAIL(d->ctx, E_UNDEFINED_TABLE, "relation \"%s\" is not a parent of relation \"%s\"",
         parent->name.ptr, alter_table_now(d, table)->object.name.ptr);
done:
    return st;
}
