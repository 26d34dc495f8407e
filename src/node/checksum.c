// SPDX-License-Identifier: Apache-2.0
//
// Integers and strings are hashed as they are. Other values are hashed in their text form, since
// one value of theirs can have several representations in memory. See checksum.h.
#include "node/checksum.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "types/io.h"

static void put_value(StrBuf *out, const Datum *value)
{
    PhysType phys = type_phys(value->type);
    size_t start = out->len;

    if (value->is_null) {
        bytes_put_u32(out, UINT32_MAX);
        return;
    }
    if (phys == PHYS_STRING)
        strbuf_append_str(out, strview_str(&value->string));
    else if (phys == PHYS_INT32 || phys == PHYS_INT64)
        strbuf_append(out, value->bytes, phys_size[phys]);
    else
        type_output_datum(out, value, NULL);
    bytes_put_u32(out, (uint32_t)(out->len - start));
}

uint64_t checksum_rows(Oid table, const Batch *batch, uint32_t columns_count)
{
    uint64_t sum = 0;
    StrBuf row = {0};

    for (uint32_t i = 0; i < batch->rows_count; i++) {
        strbuf_clear(&row);
        bytes_put_u32(&row, table);
        for (uint32_t column = 0; column < columns_count; column++) {
            Datum value = datum_from_vector(&batch->columns[column], i);

            put_value(&row, &value);
        }
        sum += hash_xxh64(row.ptr, row.len);
    }
    strbuf_free(&row);
    return sum;
}

typedef struct ObjectSum {
    const Catalog *catalog;
    Oid database;
    uint64_t sum;
} ObjectSum;

static void put_columns(StrBuf *out, const Table *table)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        const Column *column = &table->columns[i];

        bytes_put_str(out, column->name);
        bytes_put_u32(out, column->type.oid);
        bytes_put_u32(out, (uint32_t)column->type.typmod);
        bytes_put_u8(out, column->not_null);
        bytes_put_str(out, column->default_sql);
    }
}

static bool add_object(void *arg, const Object *object)
{
    ObjectSum *objects = arg;
    StrBuf bytes = {0};

    if (object->database != objects->database ||
        (object->schema && !catalog_by_oid(objects->catalog, object->schema)))
        return true; /* counted elsewhere, or temporary */
    bytes_put_u32(&bytes, object->oid);
    bytes_put_u32(&bytes, object->schema);
    bytes_put_u32(&bytes, object->owner);
    bytes_put_str(&bytes, object->name);
    for (uint32_t i = 0; i < object->acl_count; i++) {
        bytes_put_u32(&bytes, object->acl[i].grantee);
        bytes_put_u32(&bytes, object->acl[i].privileges);
    }
    if (object->kind == OBJECT_TABLE)
        put_columns(&bytes, (const Table *)object);
    objects->sum += hash_xxh64(bytes.ptr, bytes.len);
    strbuf_free(&bytes);
    return true;
}

uint64_t checksum_objects(const Catalog *catalog, Oid database)
{
    static const ObjectKind kinds[] = {OBJECT_DATABASE, OBJECT_ROLE,  OBJECT_SCHEMA,
                                       OBJECT_TABLE,    OBJECT_INDEX, OBJECT_SEQUENCE,
                                       OBJECT_VIEW,     OBJECT_TYPE,  OBJECT_ANY_CLASS};
    ObjectSum objects = {.catalog = catalog, .database = database};

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        catalog_each(catalog, kinds[i], add_object, &objects);
    return objects.sum;
}
