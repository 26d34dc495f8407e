// SPDX-License-Identifier: Apache-2.0
//
// Encodes and decodes entries of the change journal. Pure functions.
// See change_entry.h.
#include "catalog/stream/change_entry.h"

#include "base/network_bytes.h"

#define FORMAT             1u
#define FORMAT_WITH_ORIGIN 2u

void change_entry_encode(StrBuf *out, const ChangeEntry *entry)
{
    bytes_put_u8(out, entry->origin.len ? FORMAT_WITH_ORIGIN : FORMAT);
    if (entry->origin.len)
        bytes_put_str(out, entry->origin);
    bytes_put_u32(out, entry->database);
    bytes_put_u8(out, (uint8_t)entry->kind);
    bytes_put_u32(out, entry->rows_count);
    bytes_put_str(out, entry->shape);
    strbuf_append_str(out, entry->rows);
}

bool change_entry_decode(Str bytes, ChangeEntry *out)
{
    ByteReader reader = {.rest = bytes};
    uint8_t format = bytes_take_u8(&reader);

    out->origin = format == FORMAT_WITH_ORIGIN ? bytes_take_str(&reader) : STR("");
    out->database = bytes_take_u32(&reader);
    out->kind = (ChangeKind)bytes_take_u8(&reader);
    out->rows_count = bytes_take_count(&reader, 1);
    out->shape = bytes_take_str(&reader);
    out->rows = reader.rest;
    return (format == FORMAT || format == FORMAT_WITH_ORIGIN) && !reader.bad;
}

static void put_name(StrBuf *out, const Catalog *catalog, const Object *object)
{
    network_put_text(out, catalog_by_oid(catalog, object->schema)->name);
    network_put_text(out, object->name);
}

static void put_column(StrBuf *out, const Catalog *catalog, const Table *table,
                       const Column *column)
{
    const Object *type =
        column->type.oid >= OID_USER_MIN ? catalog_by_oid(catalog, column->type.oid) : NULL;

    network_put_text(out, column->name);
    bytes_put_u8(out, table_identity_has(table, column));
    bytes_put_u32(out, column->domain ? column->domain : column->type.oid);
    bytes_put_u32(out, column->domain ? UINT32_MAX : (uint32_t)column->type.typmod);
    if (type) {
        put_name(out, catalog, type);
    } else {
        network_put_text(out, STR(""));
        network_put_text(out,
                         column->domain ? str_from(type_info(column->type.oid)->name) : STR(""));
    }
}

static void put_membership(StrBuf *out, const Catalog *catalog, const Table *table,
                           const Publishing *membership)
{
    const PublicationMember *member = membership->member;
    size_t start;

    network_put_text(out, membership->publication->head.object.name);
    bytes_put_u8(out, membership->publication->kinds);
    bytes_put_u8(out, membership->depth);
    bytes_put_u8(out, member && member->filter_sql.len);
    bytes_put_u32(out, membership->as->object.oid);
    put_name(out, catalog, &membership->as->object);
    start = out->len;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (column_is_published(&table->columns[i]))
            strbuf_append_char(out,
                               membership_has_column(membership, &table->columns[i]) ? '1' : '0');
    }
    if (!memchr(out->ptr + start, '0', out->len - start))
        out->len = start;
    bytes_put_u8(out, 0);
}

Str shape_encode(const Catalog *catalog, Scope *scope, const Table *table,
                 const PublishedIn *memberships)
{
    StrBuf out = {0};

    strbuf_append_char(&out, table_replica_identity(table));
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (column_is_published(&table->columns[i]))
            put_column(&out, catalog, table, &table->columns[i]);
    }
    network_put_text(&out, STR(""));
    for (uint32_t i = 0; i < memberships->count; i++)
        put_membership(&out, catalog, table, &memberships->data[i]);
    Str shape = str_copy(scope, strbuf_str(&out));
    strbuf_free(&out);
    return shape;
}

bool shape_decode(Scope *scope, Str bytes, Shape *out)
{
    ByteReader reader = {.rest = bytes};

    *out = (Shape){.identity = (char)bytes_take_u8(&reader)};
    for (ShapeColumn column = {0}; (column.name = network_take_text(&reader)).len;) {
        column.is_identity = bytes_take_u8(&reader);
        column.type.oid = bytes_take_u32(&reader);
        column.type.typmod = (int32_t)bytes_take_u32(&reader);
        column.type_schema = network_take_text(&reader);
        column.type_name = network_take_text(&reader);
        array_push(scope, &out->columns, column);
    }
    while (reader.rest.len && !reader.bad) {
        ShapeMembership membership = {.publication = network_take_text(&reader)};
        membership.kinds = bytes_take_u8(&reader);
        membership.depth = bytes_take_u8(&reader);
        membership.has_filter = bytes_take_u8(&reader);
        membership.table = bytes_take_u32(&reader);
        membership.schema = network_take_text(&reader);
        membership.name = network_take_text(&reader);
        membership.columns = network_take_text(&reader);
        reader.bad |= membership.columns.len && membership.columns.len != out->columns.count;
        array_push(scope, &out->memberships, membership);
    }
    return !reader.bad;
}
