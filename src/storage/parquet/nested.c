// SPDX-License-Identifier: Apache-2.0
//
// Record assembly. The levels of a field's first leaf determine its shape, and a NULL or empty
// field occupies one entry in each of its leaves. Values are represented as by to_jsonb.
// Source: Melnik et al., "Dremel: Interactive Analysis of Web-Scale Datasets", section 4.
#include "storage/parquet/nested.h"

#include "func/json_out.h"
#include "storage/parquet/entries.h"

/* A few bytes of run-length encoded levels can describe billions of elements. */
#define ROW_TEXT_BYTES_MAX ((size_t)256 << 20)

struct NestedReader {
    const NestedField *root;
    EntryReader *leaves;
    StrBuf text;
    JsonbBuilder *builder;
};

Status nested_open(Ctx *ctx, Scope *scope, const ParquetFile *file, uint32_t group, uint32_t column,
                   NestedReader **out)
{
    Status st = OK;
    const NestedColumn *nested = file->leaves[column].nested;
    NestedReader *reader = scope_new(scope, NestedReader);
    ParquetRange range = {.group = group, .column = column};
    void *leaves;

    TRY(scope_alloc_data(ctx, scope, nested->leaves.count * sizeof(EntryReader), &leaves));
    *reader =
        (NestedReader){.root = nested->root, .leaves = leaves, .builder = jsonb_builder_new(scope)};
    strbuf_init_in(&reader->text, scope);
    for (uint32_t i = 0; i < nested->leaves.count; i++) {
        PageReader *pages = scope_new(scope, PageReader);
        TRY(pages_open_leaf(ctx, scope, file, &range, &nested->leaves.data[i], pages));
        entries_init(&reader->leaves[i], pages);
    }
    *out = reader;
done:
    return st;
}

static Status append_field(Ctx *ctx, NestedReader *reader, const NestedField *field);

static Status append_absent(Ctx *ctx, NestedReader *reader, const NestedField *field,
                            const char *text)
{
    Status st = OK;
    uint32_t definition;

    for (uint32_t i = field->first_leaf; i < field->leaves_end; i++) {
        TRY(entries_definition(ctx, &reader->leaves[i], &definition));
        entries_take(&reader->leaves[i]);
    }
    strbuf_append_c(&reader->text, text);
done:
    return st;
}

static Status append_struct(Ctx *ctx, NestedReader *reader, const NestedField *field)
{
    Status st = OK;

    strbuf_append_char(&reader->text, '{');
    for (const NestedField *member = field->child; member; member = member->next) {
        size_t start = reader->text.len;

        json_append_string(&reader->text, member->name);
        strbuf_append_char(&reader->text, ':');
        TRY(append_field(ctx, reader, member));
        strbuf_append_char(&reader->text, ',');
        if (member->is_hidden)
            reader->text.len = start;
    }
    if (field->absent.len)
        strbuf_append_str(&reader->text, field->absent);
    if (reader->text.ptr[reader->text.len - 1] == ',')
        reader->text.len--;
    strbuf_append_char(&reader->text, '}');
done:
    return st;
}

static Status append_pair(Ctx *ctx, NestedReader *reader, const NestedField *key)
{
    Status st = OK;
    Datum name = entries_take(&reader->leaves[key->first_leaf]);

    if (name.is_null)
        FAIL(ctx, E_NULL_VALUE_NOT_ALLOWED, "a key of a Parquet map is null");
    TRY(json_append_key(ctx, &reader->text, NULL, &name));
    strbuf_append_char(&reader->text, ':');
    TRY(append_field(ctx, reader, key->next));
done:
    return st;
}

static Status append_items(Ctx *ctx, NestedReader *reader, const NestedField *field)
{
    Status st = OK;
    bool is_map = field->kind == NESTED_MAP;
    const char *separator = is_map ? "{" : "[";
    uint32_t repetition;

    do {
        strbuf_append_c(&reader->text, separator);
        separator = ",";
        TRY(is_map ? append_pair(ctx, reader, field->child)
                   : append_field(ctx, reader, field->child));
        TRY(entries_repetition(ctx, &reader->leaves[field->first_leaf], &repetition));
    } while (repetition == field->repetition);
    strbuf_append_char(&reader->text, is_map ? '}' : ']');
done:
    return st;
}

static Status append_field(Ctx *ctx, NestedReader *reader, const NestedField *field)
{
    Status st = OK;
    EntryReader *first = &reader->leaves[field->first_leaf];
    uint32_t definition;

    if (reader->text.len > ROW_TEXT_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a nested Parquet value exceeds %zu bytes",
             ROW_TEXT_BYTES_MAX);
    TRY(entries_definition(ctx, first, &definition));
    if (definition < field->definition) {
        st = append_absent(ctx, reader, field, "null");
    } else if (field->kind == NESTED_VALUE) {
        Datum value = entries_take(first);
        json_append_datum(&reader->text, NULL, &value);
    } else if (field->kind == NESTED_STRUCT) {
        st = append_struct(ctx, reader, field);
    } else if (definition == field->definition) {
        st = append_absent(ctx, reader, field, field->kind == NESTED_MAP ? "{}" : "[]");
    } else {
        st = append_items(ctx, reader, field);
    }
done:
    return st;
}

Status nested_read_row(Ctx *ctx, Scope *scope, NestedReader *reader, Datum *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < reader->root->leaves_end; i++)
        TRY(entries_begin_row(ctx, &reader->leaves[i]));
    strbuf_clear(&reader->text);
    TRY(append_field(ctx, reader, reader->root));
    if (!out)
        return OK;
    *out =
        (Datum){.type = sql_type(OID_JSONB), .is_null = str_is(strbuf_str(&reader->text), "null")};
    if (!out->is_null) {
        TRY(jsonb_put_text(ctx, reader->builder, strbuf_str(&reader->text)));
        TRY(jsonb_take(ctx, reader->builder, scope, &out->string));
    }
done:
    return st;
}
