// SPDX-License-Identifier: Apache-2.0
//
// Changes the tree of fields from which nested.c assembles a value.
// See reshape.h.
#include "storage/parquet/reshape.h"

#include "storage/parquet/nested.h"
#include "types/json.h"

static bool reshape(Scope *scope, NestedField *field, const ParquetShape *shape);

static bool is_match(const NestedField *member, const ParquetShape *wanted)
{
    if (member->field_id == PARQUET_NO_FIELD_ID)
        return str_equal(member->name, wanted->name);
    return member->field_id == wanted->field_id;
}

static bool reshape_struct(Scope *scope, NestedField *field, const ParquetShape *shape)
{
    StrBuf absent = {0};
    bool fits = true;

    for (NestedField *member = field->child; member; member = member->next)
        member->is_hidden = true;
    for (const ParquetShape *wanted = shape->child; wanted && fits; wanted = wanted->next) {
        NestedField *member = field->child;

        while (member && !(member->is_hidden && is_match(member, wanted)))
            member = member->next;
        if (member) {
            member->is_hidden = false;
            member->name = wanted->name;
            fits = reshape(scope, member, wanted);
        } else {
            json_append_string(&absent, wanted->name);
            strbuf_append_c(&absent, ":null,");
        }
    }
    /* Without an id, a member that was dropped cannot be told from one that was renamed. */
    for (const NestedField *member = field->child; member; member = member->next)
        fits &= !member->is_hidden || member->field_id != PARQUET_NO_FIELD_ID;
    field->absent = str_from(scope_strdup(scope, strbuf_c(&absent)));
    strbuf_free(&absent);
    return fits;
}

static bool reshape(Scope *scope, NestedField *field, const ParquetShape *shape)
{
    NestedField *key = field->kind == NESTED_MAP ? field->child : NULL;

    if (field->kind == NESTED_LIST && field->child->kind == NESTED_STRUCT)
        key = field->child->child; /* of a map with composite keys */
    switch (shape->kind) {
    case SHAPE_STRUCT: return field->kind == NESTED_STRUCT && reshape_struct(scope, field, shape);
    case SHAPE_LIST:
        return field->kind == NESTED_LIST && reshape(scope, field->child, shape->child);
    case SHAPE_MAP:
        return key && key->next && reshape(scope, key, shape->child) &&
               reshape(scope, key->next, shape->child->next);
    default: return field->kind == NESTED_VALUE;
    }
}

bool parquet_reshape(Scope *scope, ParquetFile *file, uint32_t column, const ParquetShape *shape)
{
    const NestedColumn *nested = file->leaves[column].nested;

    return nested && reshape(scope, nested->root, shape);
}

bool parquet_is_own_string(const ParquetFile *file, uint32_t column)
{
    const Leaf *leaf = &file->leaves[column];

    return leaf->physical == PHYSICAL_BYTES && leaf->logical == LOGICAL_STRING && !leaf->is_list;
}
