// SPDX-License-Identifier: Apache-2.0
//
// PublishedIn are found by hash look-ups, since every INSERT, UPDATE and DELETE asks when it is
// bound. See publication.h.
#include "catalog/stream/publication.h"

#include "catalog/partition/partition.h"
#include "catalog/property/property.h"

static const ClassField publication_fields[] = {
    CLASS_FIELD(Publication, kinds),
    CLASS_FIELD(Publication, all_tables),
    CLASS_FIELD(Publication, via_root),
    {0},
};

static const ClassField member_fields[] = {
    CLASS_FIELD(PublicationMember, publication),
    CLASS_FIELD(PublicationMember, schema),
    CLASS_FIELD(PublicationMember, filter_sql),
    CLASS_ARRAY(PublicationMember, columns, class_uint32_element),
    {0},
};

const ObjectClass publication_class = {.noun = "publication",
                                       .catalog = 6104,
                                       .bytes = sizeof(Publication),
                                       .fields = publication_fields};
const ObjectClass publication_member_class = {
    .noun = "publication membership", .bytes = sizeof(PublicationMember), .fields = member_fields};

ChangeKind change_kind_named(Str word)
{
    static const char *const names[] = {"insert", "update", "delete", "truncate"};

    for (size_t bit = 0; bit < ARRAY_COUNT(names); bit++) {
        if (str_is(word, names[bit]))
            return (ChangeKind)(1u << bit);
    }
    return 0;
}

bool table_is_publishable(const Catalog *catalog, const Object *object)
{
    return object && object->kind == OBJECT_TABLE && !((const Table *)object)->definition &&
           *relation_persistence(catalog, object) == 'p';
}

/* Called for the table and then for each ancestor, with the wide members last: those have no
 * filter. */
static void add_membership(Scope *scope, PublishedIn *list, const Table *table, Publishing found)
{
    uint32_t at = 0;
    bool is_inherited = found.depth && !found.publication->via_root;

    while (at < list->count && list->data[at].publication != found.publication)
        at++;
    if (at == list->count)
        array_push(scope, list, (Publishing){.publication = found.publication, .as = table});
    if (!is_inherited)
        list->data[at] = found;
}

PublishedIn table_memberships(const Catalog *catalog, Scope *scope, const Table *table)
{
    ClassObjects wide =
        catalog_named(catalog, scope, OBJECT_PUBLICATION_MEMBER, STR(WIDE_MEMBER_NAME));
    PublishedIn list = {0};
    uint8_t depth = 0;

    for (const Table *as = table; as;
         as = catalog_partition_parent(catalog, scope, as->object.oid), depth++) {
        ClassObjects own = catalog_parts(catalog, scope, OBJECT_PUBLICATION_MEMBER, as->object.oid);
        for (uint32_t i = 0; i < own.count + wide.count; i++) {
            const PublicationMember *member =
                (const PublicationMember *)(i < own.count ? own.data[i] : wide.data[i - own.count]);
            const Publication *publication =
                (const Publication *)catalog_by_oid(catalog, member->publication);
            if (publication && (!member->schema || member->schema == as->object.schema) &&
                (publication->via_root ||
                 !catalog_partition_key(catalog, scope, table->object.oid)))
                add_membership(scope, &list, table, (Publishing){publication, as, depth, member});
        }
    }
    return list.count && table_is_publishable(catalog, &table->object) ? list : (PublishedIn){0};
}

bool membership_has_column(const Publishing *membership, const Column *column)
{
    const PublicationMember *member = membership->member;
    bool has = !member || member->columns_count == 0;

    for (uint32_t at = 0; !has && at < membership->as->columns_count; at++) {
        const Column *listed = &membership->as->columns[at];
        for (uint32_t i = 0; i < member->columns_count && str_equal(listed->name, column->name);
             i++)
            has |= member->columns[i] == listed->id;
    }
    return has;
}

char table_replica_identity(const Table *table)
{
    const char *identity = property_get(&table->object, PROPERTY_REPLICA_IDENTITY);

    return *(identity ? identity : "d");
}

const Index *table_identity_index(const Table *table)
{
    char identity = table_replica_identity(table);

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        if (identity == 'd'
                ? index->primary && !index->deferrable
                : identity == 'i' && property_is_true(&index->object, PROPERTY_REPLICA_IDENTITY))
            return index;
    }
    return NULL;
}

bool table_identity_has(const Table *table, const Column *column)
{
    const Index *index = table_identity_index(table);
    bool has = table_replica_identity(table) == 'f';

    for (uint32_t i = 0; index && i < index->columns_count; i++)
        has |= index->columns[i].column == column->id;
    return has;
}
