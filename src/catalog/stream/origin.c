// SPDX-License-Identifier: Apache-2.0
//
// Builds and reads the origins of replicated changes.
// See origin.h.
#include "catalog/stream/origin.h"

#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "catalog/stream/publication.h"
#include "txn/journal/journal.h"

OriginChoice origin_choice(const Subscription *subscription)
{
    const char *text = property_get(&subscription->head.object, PROPERTY_ORIGIN);

    if (!text)
        return ORIGIN_UNSTATED;
    return strcmp(text, "none") == 0 ? ORIGIN_NONE : ORIGIN_ANY;
}

Status origin_parse_choice(Ctx *ctx, Str text, OriginChoice *out)
{
    *out = str_equal_nocase(text, STR("none")) ? ORIGIN_NONE : ORIGIN_ANY;
    if (*out == ORIGIN_NONE || str_equal_nocase(text, STR("any")))
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "unrecognized origin value: \"%.*s\"",
                       (int)text.len, text.ptr);
}

const char *origin_database_name(Scope *scope, const TimelineHistory *history, Oid database)
{
    return scope_printf(scope, "%llu/%u", (unsigned long long)timeline_current(history)->id,
                        database);
}

void origin_append(StrBuf *origin, const char *database_name, Timestamp ts)
{
    if (database_name)
        strbuf_printf(origin, "%s/%llu ", database_name, (unsigned long long)ts);
    else
        strbuf_append_c(origin, ORIGIN_UNNAMED);
}

bool origin_has_visited(Str origin, const TimelineHistory *history, Oid database)
{
    enum { TIMELINE, DATABASE, TIMESTAMP };
    uint64_t parts[TIMESTAMP + 1] = {0};
    uint32_t at = TIMELINE;

    for (size_t i = 0; i < origin.len; i++) {
        char c = origin.ptr[i];

        if (c >= '0' && c <= '9') {
            parts[at] = parts[at] * 10 + (uint64_t)(c - '0');
        } else if (c == '/' && at < TIMESTAMP) {
            at++;
        } else {
            if (parts[DATABASE] == database && parts[TIMESTAMP] != 0 &&
                parts[TIMESTAMP] <= timeline_limit(history, parts[TIMELINE]))
                return true;
            memset(parts, 0, sizeof parts);
            at = TIMELINE;
        }
    }
    return false;
}

Str origin_of_change(const Txn *txn, const Catalog *catalog, Scope *scope, Oid table)
{
    JournalOrigin applied = txn_journal_origin(txn);

    if (applied.commits.len == 0 || applied.table == OID_INVALID)
        return applied.commits;
    while (table != applied.table) {
        const Table *parent = catalog_partition_parent(catalog, scope, table);
        if (!parent)
            return STR(ORIGIN_TRIGGER);
        table = parent->object.oid;
    }
    return applied.commits;
}

bool origin_is_republished(const Catalog *catalog, Scope *scope, const Table *table)
{
    PublishedIn memberships = table_memberships(catalog, scope, table);
    ClassObjects partitions = catalog_partitions(catalog, scope, table->object.oid);
    bool found = false;

    for (uint32_t i = 0; !found && i < memberships.count; i++)
        found = !publication_is_for_slots(memberships.data[i].publication);
    for (uint32_t i = 0; !found && i < partitions.count; i++) {
        const Object *partition =
            catalog_by_oid(catalog, ((const Partition *)partitions.data[i])->table);
        found = partition->kind == OBJECT_TABLE &&
                origin_is_republished(catalog, scope, (const Table *)partition);
    }
    return found;
}
