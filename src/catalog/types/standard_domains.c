// SPDX-License-Identifier: Apache-2.0
//
// The five domains, with PostgreSQL's oids.
// See standard_domains.h.
#include "catalog/types/standard_domains.h"

#include "catalog/types/collation.h"

// clang-format off
#define TEXT(literal) {(literal), sizeof(literal) - 1}
#define DOMAIN(oid_, name_, type, typmod, ...)                                          \
    {.object = {.kind = OBJECT_TYPE, .oid = (oid_), .schema = OID_SCHEMA_INFORMATION,   \
                .owner = OID_ROLE_POSTGRES, .name = TEXT(name_)},                       \
     .is_domain = true, .base = {(type), (typmod)}, __VA_ARGS__}
#define CHECK(oid_, name_, sql) \
    .checks_count = 1,          \
    .checks = &(const CheckConstraint){.oid = (oid_), .name = TEXT(name_), .expr_sql = TEXT(sql)}

static const UserType domains[] = {
    DOMAIN(13221, "cardinal_number", OID_INT4, -1,
           CHECK(13222, "cardinal_number_domain_check", "value >= 0")),
    DOMAIN(13224, "character_data", OID_VARCHAR, -1, .collation = OID_COLLATION_C),
    DOMAIN(13226, "sql_identifier", OID_NAME, -1),
    DOMAIN(13232, "time_stamp", OID_TIMESTAMPTZ, 2, .default_sql = TEXT("CURRENT_TIMESTAMP(2)")),
    DOMAIN(13234, "yes_or_no", OID_VARCHAR, 3 + 4, .collation = OID_COLLATION_C,
           CHECK(13235, "yes_or_no_check", "value IN ('YES', 'NO')")),
};
// clang-format on

const UserType *standard_domain_at(uint32_t at)
{
    return at < ARRAY_COUNT(domains) ? &domains[at] : NULL;
}

const UserType *standard_domain_by_name(Str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(domains); i++) {
        if (str_equal(domains[i].object.name, name))
            return &domains[i];
    }
    return NULL;
}

const Object *standard_domain_by_oid(Oid oid)
{
    for (size_t i = 0; i < ARRAY_COUNT(domains); i++) {
        if (domains[i].object.oid == oid)
            return &domains[i].object;
    }
    return NULL;
}
