// SPDX-License-Identifier: Apache-2.0
//
// A repair can bring back rows that are older than a NOT NULL, a CHECK, a domain's condition or a
// partition's bound. Each is looked for with a query, as ALTER TABLE does. See revalidate.h.
#include "commands/stored/revalidate.h"

#include "catalog/partition/partition.h"
#include "catalog/property/stale.h"
#include "catalog/types/domain.h"
#include "commands/table/online.h"

typedef struct Validation {
    Ddl *d;
    const Table *table;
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

Status ddl_revalidate(Ddl *d, Oid table)
{
    Validation validation = {d, (const Table *)catalog_by_oid(d->catalog, table)};

    if (!table_is_stale(validation.table) || validation.table->definition)
        return OK;
    Status st = ddl_run_as_owner(d, &validation.table->object, validate, &validation);
    return st == OK ? table_set_stale(d->ctx, d->scope, d->catalog, table, false) : st;
}
