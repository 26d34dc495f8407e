// SPDX-License-Identifier: Apache-2.0
//
// Options are stored as "name=value,name=value".
// See option.h.
#include "catalog/iceberg/option.h"

#include "catalog/property/property.h"
#include "catalog/security/policy.h"
#include "catalog/table_layout.h"

#define RETENTION_SECONDS 600u

static IcebergTarget (*target_of_session)(Session *session);

void iceberg_register_target(IcebergTarget (*of_session)(Session *session))
{
    target_of_session = of_session;
}

IcebergTarget iceberg_target(const Catalog *catalog)
{
    const SessionInfo *info = catalog_session(catalog);

    if (!target_of_session || !info || !info->session)
        return (IcebergTarget){.refusal = "only a session can publish a table"};
    return target_of_session(info->session);
}

static Str next_option(Str *rest)
{
    const char *comma = memchr(rest->ptr, ',', rest->len);
    Str option = {rest->ptr, comma ? (size_t)(comma - rest->ptr) : rest->len};
    size_t taken = option.len + (comma != NULL);

    *rest = str_make(rest->ptr + taken, rest->len - taken);
    return option;
}

static bool read_option(Str option, Str prefix, uint32_t *out)
{
    if (option.len < prefix.len || memcmp(option.ptr, prefix.ptr, prefix.len) != 0)
        return false;
    return table_layout_next_id(&(Str){option.ptr + prefix.len, option.len - prefix.len}, out);
}

static uint32_t find_number(Str options, Str prefix, uint32_t otherwise)
{
    uint32_t number;

    while (options.len) {
        if (read_option(next_option(&options), prefix, &number))
            return number;
    }
    return otherwise;
}

bool iceberg_is_published(const Table *table, uint32_t group)
{
    return group && find_number(table->options, STR(ICEBERG_OPTION "="), 0) == group;
}

uint32_t iceberg_retention_seconds(const Table *table)
{
    return find_number(table->options, STR(ICEBERG_RETENTION_OPTION "="), RETENTION_SECONDS);
}

static bool has_option(Str options, const char *option)
{
    while (options.len) {
        if (str_is(next_option(&options), option))
            return true;
    }
    return false;
}

bool iceberg_shares_files(const Table *table)
{
    return has_option(table->options, ICEBERG_SHARES_OPTION "=true");
}

bool iceberg_clamps_infinity(const Table *table)
{
    return has_option(table->options, ICEBERG_CLAMPS_OPTION "=true");
}

bool iceberg_is_protected(const Catalog *catalog, Scope *scope, const Table *table)
{
    return property_is_true(&table->object, PROPERTY_ROW_SECURITY) ||
           catalog_parts(catalog, scope, OBJECT_ROW_POLICY, table->object.oid).count > 0;
}

Tables iceberg_lineage(const Catalog *catalog, Scope *scope, const Table *table)
{
    Tables all = {0};

    array_push(scope, &all, table);
    for (uint32_t i = 0; i < all.count; i++) {
        Oid oid = all.data[i]->object.oid;
        const Table *partitioned = catalog_partition_parent(catalog, scope, oid);
        Tables parents = inheritance_parents(catalog, scope, oid);
        if (partitioned)
            array_push(scope, &all, partitioned);
        for (uint32_t k = 0; k < parents.count; k++) {
            if (!tables_contain(&all, parents.data[k]->object.oid))
                array_push(scope, &all, parents.data[k]);
        }
    }
    return all;
}

bool iceberg_reads_rows(const Catalog *catalog, const Table *table, uint32_t group)
{
    bool is_read = false;

    if (group == 0)
        return false;
    Scope *scope = scope_open(NULL, "lineage");
    Tables lineage = iceberg_lineage(catalog, scope, table);
    for (uint32_t i = 0; i < lineage.count; i++)
        is_read |= iceberg_is_published(lineage.data[i], group);
    scope_close(scope);
    return is_read;
}

/* Without a replacement, the publication is left out. */
static Str replace_publication(Scope *scope, Str options, Str replacement)
{
    const char *text = "";
    uint32_t group;

    while (options.len) {
        Str option = next_option(&options);
        if (read_option(option, STR(ICEBERG_OPTION "="), &group))
            option = replacement;
        if (option.len)
            text = scope_printf(scope, "%s%s%.*s", text, *text ? "," : "", (int)option.len,
                                option.ptr);
    }
    return str_from(text);
}

Str iceberg_shown_options(const Catalog *catalog, Scope *scope, Str options)
{
    uint32_t group = find_number(options, STR(ICEBERG_OPTION "="), UINT32_MAX);

    if (group == UINT32_MAX)
        return options;
    bool is_published = group && group == iceberg_target(catalog).group;
    return replace_publication(scope, options,
                               is_published ? STR(ICEBERG_OPTION "=auto") : STR(""));
}

Str iceberg_unpublished_options(Scope *scope, Str options)
{
    return replace_publication(scope, options, STR(""));
}
