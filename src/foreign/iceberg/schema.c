// SPDX-License-Identifier: Apache-2.0
//
// Iceberg's types as SQL types, which are those that read_parquet gives: a list of primitive values
// is an array, and other nested types are jsonb. See table.h.
#include "foreign/iceberg/table.h"

#include <stdlib.h>

#define DEPTH_MAX 100

/* "decimal(9, 2)" */
static SqlType decimal_type(const char *parameters)
{
    char *end;
    long precision = strtol(parameters, &end, 10);
    long scale = *end == ',' ? strtol(end + 1, &end, 10) : -1;

    if (precision < 1 || precision > NUMERIC_PRECISION_MAX || scale < 0 || scale > precision)
        return sql_type(OID_INVALID);
    return type_numeric((int)precision, (int)scale);
}

static SqlType primitive_type(Str name)
{
    static const struct {
        const char *name;
        Oid type;
    } types[] = {
        {"boolean", OID_BOOL},
        {"int", OID_INT4},
        {"long", OID_INT8},
        {"float", OID_FLOAT4},
        {"double", OID_FLOAT8},
        {"date", OID_DATE},
        {"time", OID_TIME},
        {"timestamp", OID_TIMESTAMP},
        {"timestamp_ns", OID_TIMESTAMP},
        {"timestamptz", OID_TIMESTAMPTZ},
        {"timestamptz_ns", OID_TIMESTAMPTZ},
        {"string", OID_TEXT},
        {"unknown", OID_TEXT}, /* always NULL */
        {"uuid", OID_UUID},
        {"binary", OID_BYTEA},
    };

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (str_is(name, types[i].name))
            return sql_type(types[i].type);
    }
    if (strncmp(name.ptr, "decimal(", strlen("decimal(")) == 0)
        return decimal_type(name.ptr + strlen("decimal("));
    return sql_type(strncmp(name.ptr, "fixed[", strlen("fixed[")) == 0 ? OID_BYTEA : OID_INVALID);
}

static ParquetShape *read_type(Document *json, JsonValue type, int depth, IcebergField *field,
                               SqlType *out);

static void read_members(Document *json, JsonValue type, int depth, IcebergField *field,
                         ParquetShape *shape)
{
    JsonItems members = document_items(json, type, "fields");
    ParquetShape **link = &shape->child;
    SqlType ignored;

    for (uint32_t i = 0; i < members.count; i++) {
        JsonValue member = members.data[i];

        *link = read_type(json, document_member(json, member, "type"), depth + 1, field, &ignored);
        (*link)->name = document_text(json, member, "name");
        (*link)->field_id = (int32_t)document_number(json, member, "id");
        if (document_has(json, member, "initial-default"))
            field->unsupported = "a default value in a nested field";
        link = &(*link)->next;
    }
}

/* What is not supported, at any depth, is noted in the top-level `field`. */
static ParquetShape *read_type(Document *json, JsonValue type, int depth, IcebergField *field,
                               SqlType *out)
{
    ParquetShape *shape = scope_new(json->scope, ParquetShape);
    SqlType inner;

    *out = sql_type(OID_JSONB);
    if (depth > DEPTH_MAX)
        document_refuse(json, "types are nested too deeply");
    if (json->status != OK)
        return shape;
    bool is_primitive = json_kind(type) == JSON_STRING;
    Str name = document_text(json, type, is_primitive ? NULL : "type");
    if (is_primitive) {
        *out = primitive_type(name);
        field->has_nanoseconds |= strstr(name.ptr, "_ns") != NULL;
        if (out->oid == OID_INVALID)
            field->unsupported = scope_printf(json->scope, "the type %s", name.ptr);
    } else if (str_is(name, "list")) {
        shape->kind = SHAPE_LIST;
        shape->child =
            read_type(json, document_member(json, type, "element"), depth + 1, field, &inner);
        if (shape->child->kind == SHAPE_VALUE && inner.oid != OID_INVALID)
            *out = sql_type(type_info(inner.oid)->array);
    } else if (str_is(name, "map")) {
        shape->kind = SHAPE_MAP;
        shape->child =
            read_type(json, document_member(json, type, "key"), depth + 1, field, &inner);
        shape->child->next =
            read_type(json, document_member(json, type, "value"), depth + 1, field, &inner);
    } else {
        shape->kind = SHAPE_STRUCT;
        read_members(json, type, depth, field, shape);
    }
    return shape;
}

/* Apart from binary values, which are bare hexadecimal digits, SQL reads Iceberg's JSON forms. */
static void read_default(Document *json, JsonValue value, IcebergField *field)
{
    if (json_kind(value) == JSON_NULL)
        return;
    if (field->shape->kind != SHAPE_VALUE) {
        field->unsupported = "a default value of a nested type";
        return;
    }
    field->initial = json_kind(value) == JSON_STRING ? document_text(json, value, NULL)
                                                     : str_copy(json->scope, value.bytes);
    if (field->type.oid == OID_BYTEA)
        field->initial = str_from(scope_printf(json->scope, "\\x%s", field->initial.ptr));
}

IcebergFields iceberg_read_schema(Document *json, JsonValue schema)
{
    JsonItems items = document_items(json, schema, "fields");
    IcebergFields fields = {0};

    for (uint32_t i = 0; i < items.count && json->status == OK; i++) {
        JsonValue item = items.data[i];
        IcebergField field = {.name = document_text(json, item, "name")};

        field.id = (int32_t)document_number(json, item, "id");
        if (field.id < 0)
            document_refuse(json, "a field has a negative id");
        field.shape = read_type(json, document_member(json, item, "type"), 0, &field, &field.type);
        read_default(json, document_member(json, item, "initial-default"), &field);
        if (field.unsupported) /* it can be named, and fails when it is read */
            field.type = sql_type(OID_TEXT);
        array_push(json->scope, &fields, field);
    }
    return fields;
}
