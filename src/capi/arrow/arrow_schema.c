// SPDX-License-Identifier: Apache-2.0
//
// Our types as Arrow's formats, and schemas made of them. Each schema owns its memory, so that a
// consumer may keep a child alone. Any thread.
#include "capi/arrow/arrow.h"

#include "types/array.h"

#include <stdio.h>

ArrowForm arrow_form(SqlType type, char *format)
{
    static const struct {
        Oid oid;
        ArrowForm form;
        const char *format;
    } forms[] = {
        {OID_BOOL, ARROW_BITS, "b"},
        {OID_INT2, ARROW_AS_IS, "s"},
        {OID_INT4, ARROW_AS_IS, "i"},
        {OID_INT8, ARROW_AS_IS, "l"},
        {OID_OID, ARROW_AS_IS, "l"},
        {OID_FLOAT4, ARROW_AS_IS, "f"},
        {OID_FLOAT8, ARROW_AS_IS, "g"},
        {OID_DATE, ARROW_DATE, "tdD"},
        {OID_TIME, ARROW_AS_IS, "ttu"},
        {OID_TIMESTAMP, ARROW_TIMESTAMP, "tsu:"},
        {OID_TIMESTAMPTZ, ARROW_TIMESTAMP, "tsu:UTC"},
        {OID_INTERVAL, ARROW_INTERVAL, "tin"},
        {OID_UUID, ARROW_AS_IS, "w:16"},
        {OID_BYTEA, ARROW_BYTES, "z"},
        {OID_TEXT, ARROW_BYTES, "u"},
        {OID_VARCHAR, ARROW_BYTES, "u"},
        {OID_NAME, ARROW_BYTES, "u"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        if (forms[i].oid == type.oid) {
            snprintf(format, ARROW_FORMAT_MAX, "%s", forms[i].format);
            return forms[i].form;
        }
    }
    if (type_is_scaled(type)) {
        snprintf(format, ARROW_FORMAT_MAX, "d:%d,%d", type_numeric_precision(type),
                 type_numeric_scale(type));
        return ARROW_DECIMAL;
    }
    const TypeInfo *info = type_info(type.oid);
    bool is_list = info && info->category == 'A' && info->element;
    snprintf(format, ARROW_FORMAT_MAX, "%s", is_list ? "+l" : "u");
    return is_list ? ARROW_LIST : ARROW_TEXT;
}

SqlType arrow_item_type(SqlType list)
{
    return sql_type(array_element_type(list).oid);
}

static void release_schema(struct ArrowSchema *schema)
{
    for (int64_t i = 0; i < schema->n_children; i++) {
        if (schema->children[i]->release)
            schema->children[i]->release(schema->children[i]);
    }
    scope_close(schema->private_data);
    schema->release = NULL;
}

void arrow_make_schema(const char *format, const char *name, uint32_t children,
                       struct ArrowSchema *out)
{
    Scope *scope = scope_open(NULL, "arrow schema");
    struct ArrowSchema *structs = scope_new_array(scope, struct ArrowSchema, children + 1);

    *out = (struct ArrowSchema){
        .format = scope_strdup(scope, format),
        .name = scope_strdup(scope, name),
        .flags = ARROW_FLAG_NULLABLE,
        .n_children = children,
        .children = scope_new_array(scope, struct ArrowSchema *, children + 1),
        .release = release_schema,
        .private_data = scope,
    };
    for (uint32_t i = 0; i < children; i++)
        out->children[i] = &structs[i];
}

static void export_field(const ArrowField *field, struct ArrowSchema *out)
{
    char format[ARROW_FORMAT_MAX];
    bool is_list = arrow_form(field->type, format) == ARROW_LIST;

    arrow_make_schema(format, field->name, is_list, out);
    if (is_list) {
        ArrowField item = {"item", arrow_item_type(field->type)};
        export_field(&item, out->children[0]);
    }
}

void arrow_export_schema(const ArrowField *fields, uint32_t count, struct ArrowSchema *out)
{
    arrow_make_schema("+s", "", count, out);
    out->flags = 0;
    for (uint32_t i = 0; i < count; i++)
        export_field(&fields[i], out->children[i]);
}
