// SPDX-License-Identifier: Apache-2.0
//
// A repair can bring back rows that are older than a NOT NULL, a CHECK, a domain's condition or a
// partition's bound. Each is looked for with a query, as ALTER TABLE does. A foreign key that lost
// commits have broken becomes NOT VALID, since no row is to blame. See revalidate.h.
#include "commands/stored/revalidate.h"

#include "catalog/partition/partition.h"
#include "catalog/property/stale.h"
#include "catalog/types/domain.h"
#include "commands/table/foreign_key.h"
#include "commands/table/online.h"

typedef struct Validation {
    Ddl *d;
    const Table *table;
    Oid referenced; /* only the foreign keys to this table are checked; 0: all */
} Validation;

/* Rows may violate a constraint that was added as NOT VALID. */
static bool is_domain_valid(const Catalog *catalog, Oid domain)
{
    while (domain) {
        const UserType *type =
            (const UserType *)catalog_by_oid(catalog, domain_without_array(domain));

        for (uint32_t i = 0; type && i < type->checks_count; i++) {
            if (type->checks[i].not_valid)
                return false;
        }
        domain = type ? type->base_domain : OID_INVALID;
    }
    return true;
}

static Status validate(void *arg)
{
    Status st = OK;
    Ddl *d = ((Validation *)arg)->d;
    const Table *table = ((Validation *)arg)->table;
    Str bound = partition_constraint(d->catalog, d->scope, table->object.oid);

    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].not_null)
            TRY(ddl_validate_not_null(d, table, &table->columns[i]));
        if (is_domain_valid(d->catalog, table->columns[i].domain))
            TRY(ddl_validate_domain(d, table, table->columns[i].domain));
    }
    for (uint32_t i = 0; i < table->checks_count; i++) {
        if (!table->checks[i].not_valid)
            TRY(ddl_validate_check(d, table, &table->checks[i]));
    }
    if (bound.len)
        TRY(ddl_validate_check(
            d, table, &(CheckConstraint){.name = STR("partition bound"), .expr_sql = bound}));
done:
    return st;
}

static Status validate_foreign_keys(void *arg)
{
    Status st = OK;
    const Validation *validation = arg;
    Ddl *d = validation->d;
    const Table *table = validation->table;

    for (uint32_t i = 0; i < table->foreign_keys_count; i++) {
        ForeignKey key = table->foreign_keys[i];

        if (key.not_valid || (validation->referenced && key.references != validation->referenced))
            continue;
        st = ddl_validate_foreign_key(d, table, &key);
        if (st != E_FOREIGN_KEY_VIOLATION) {
            TRY(st);
            continue;
        }
        error_clear(d->ctx);
        key.not_valid = true;
        TRY(ddl_put_foreign_key(d, table->object.oid, &key));
        ddl_notice(d, "01000",
                   "rows of table \"%s\" violate foreign key \"%s\", which is now NOT VALID",
                   table->object.name.ptr, key.name.ptr);
        st = OK;
    }
done:
    return st;
}

static Status check_foreign_keys(Ddl *d, Oid table, Oid referenced)
{
    Status st = ddl_lock(d, table, TABLE_SHARE_UPDATE_EXCLUSIVE);

    catalog_pin(d->catalog, d->scope);
    Validation validation = {d, (const Table *)catalog_by_oid(d->catalog, table), referenced};
    if (st != OK || !validation.table)
        return st;
    return ddl_run_as_owner(d, &validation.table->object, validate_foreign_keys, &validation);
}

/* The keys from and to the table, and those of the partitioned tables above it. */
static Status check_references(Ddl *d, Oid oid)
{
    Status st = OK;

    while (oid) {
        TRY(check_foreign_keys(d, oid, 0));
        const Table *table = (const Table *)catalog_by_oid(d->catalog, oid);
        for (uint32_t i = 0; i < table->referrers_count; i++)
            TRY(check_foreign_keys(d, table->referrers[i], oid));
        const Table *parent = catalog_partition_parent(d->catalog, d->scope, oid);
        oid = parent ? parent->object.oid : 0;
    }
done:
    return st;
}

Status ddl_revalidate(Ddl *d, Oid table)
{
    Validation validation = {d, (const Table *)catalog_by_oid(d->catalog, table), 0};

    if (!table_is_stale(validation.table) || validation.table->definition)
        return OK;
    Status st = ddl_run_as_owner(d, &validation.table->object, validate, &validation);
    if (st == OK)
        st = check_references(d, table);
    return st == OK ? table_set_stale(d->ctx, d->scope, d->catalog, table, false) : st;
}
