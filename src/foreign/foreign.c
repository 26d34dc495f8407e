// SPDX-License-Identifier: Apache-2.0
//
// What all readers share: options, file patterns, and converting rows of text to vectors; see
// foreign.h.
#include "foreign/foreign.h"

#include "base/map.h"
#include "os/store/external.h"

#define BATCH_BYTES_MAX      ((size_t)4 << 20)
#define IDENTIFIER_BYTES_MAX ((size_t)63)

static Str whole_characters(Str text, size_t bytes_max)
{
    size_t length = MIN(text.len, bytes_max);

    while (length && length < text.len && ((uint8_t)text.ptr[length] & 0xc0) == 0x80)
        length--;
    return str_make(text.ptr, length);
}

Str foreign_identifier(Str name)
{
    return whole_characters(name, IDENTIFIER_BYTES_MAX);
}

bool foreign_name_matches(Str declared, Str found)
{
    return str_equal_nocase(declared, found) ||
           str_equal_nocase(declared, foreign_identifier(found));
}

Str *foreign_labels(Scope *scope, const ForeignColumn *columns, uint32_t count)
{
    Str *labels = scope_new_array(scope, Str, count + 1);
    StrMap *taken = strmap_new(scope);

    for (uint32_t i = 0; i < count; i++) {
        labels[i] = foreign_identifier(columns[i].name);
        for (uint32_t number = i + 1; strmap_get(taken, labels[i]); number++) {
            const char *suffix = scope_printf(scope, "_%u", number);
            Str stem = whole_characters(columns[i].name, IDENTIFIER_BYTES_MAX - strlen(suffix));
            labels[i] = str_from(scope_printf(scope, "%.*s%s", (int)stem.len, stem.ptr, suffix));
        }
        strmap_put(taken, labels[i], labels);
    }
    return labels;
}

bool foreign_lists_option(const char *list, const char *name)
{
    for (; *list; list += strspn(list, ", ")) {
        Str item = {list, strcspn(list, ",")};
        if (str_is(item, name))
            return true;
        list += item.len;
    }
    return false;
}

const char *foreign_option(const ForeignSource *source, const char *name)
{
    for (uint32_t i = source->options.count; i-- > 0;) {
        if (strcmp(source->options.data[i].name, name) == 0)
            return source->options.data[i].value;
    }
    return NULL;
}

Status foreign_option_number(Ctx *ctx, Scope *scope, const ForeignSource *source, const char *name,
                             Oid type, int64_t *out)
{
    const char *text = foreign_option(source, name);
    Datum value;

    if (text == NULL)
        return OK;
    Status st = type_input(ctx, scope, sql_type(type), str_from(text), NULL, &value);
    if (st == OK)
        *out = type == OID_BOOL ? value.boolean : value.int64;
    else
        error_where(ctx, "option \"%s\"", name);
    return st;
}

Status foreign_describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    const ForeignReader *reader = source->reader;

    for (uint32_t i = 0; i < source->options.count; i++) {
        const char *name = source->options.data[i].name;
        if (foreign_lists_option(reader->options, name))
            continue;
        error_raise(ctx, E_UNDEFINED_FUNCTION, "%s has no parameter \"%s\"", reader->name, name);
        error_hint(ctx, "Its parameters are: %s.", reader->options);
        return E_UNDEFINED_FUNCTION;
    }
    source->is_declared = source->columns.count > 0;
    return reader->describe(ctx, scope, source);
}

Status foreign_files(Ctx *ctx, Scope *scope, const ForeignSource *source, GlobMatches *out)
{
    Status st = OK;

    *out = (GlobMatches){0};
    for (uint32_t i = 0; i < source->locations.count && st == OK; i++)
        st = external_expand(ctx, scope, str_to_c(scope, source->locations.data[i]), out);
    return st;
}

static void locate(Ctx *ctx, const ForeignScan *scan, uint64_t line, const char *column)
{
    if (scan->file)
        error_where(ctx, "file \"%s\", line %llu%s", scan->file->path, (unsigned long long)line,
                    column);
    else if (*column)
        error_where(ctx, "remote row %llu%s", (unsigned long long)line, column);
}

Status foreign_read(Ctx *ctx, Scope *scope, ForeignScan *scan, Batch *out)
{
    Status st = OK;
    size_t count = scan->columns_count, bytes = 0;
    uint32_t capacity = (uint32_t)MIN(BATCH_ROWS_MAX, BATCH_BYTES_MAX / sizeof(Str) / (count + 1));
    uint32_t rows = 0, bad = 0;
    uint64_t *lines = scope_new_array(scope, uint64_t, capacity);
    Str *row = scope_new_array(scope, Str, count + 1), *texts;
    bool found;

    TRY(scope_alloc_data(ctx, scope, (count + 1) * capacity * sizeof *texts, (void **)&texts));
    for (; rows < capacity && bytes < BATCH_BYTES_MAX; rows++) {
        st = scan->source->reader->next(ctx, scope, scan, row, &found);
        if (st != OK) {
            locate(ctx, scan, scan->line, "");
            return st;
        }
        if (!found)
            break;
        lines[rows] = scan->line;
        for (size_t i = 0; i < count; i++) {
            texts[i * capacity + rows] = row[i];
            bytes += row[i].len;
        }
    }
    *out = (Batch){rows, scan->columns_count, scope_new_array(scope, Vector, count + 1)};
    for (size_t i = 0; i < count && rows > 0 && st == OK; i++) {
        const ForeignColumn *column = &scan->source->columns.data[scan->column_at[i]];
        st = type_input_vector(ctx, scope, column->type, texts + i * capacity, rows, &scan->io,
                               &out->columns[i], &bad);
        if (st != OK)
            locate(ctx, scan, lines[bad],
                   scope_printf(scope, ", column %s", str_to_c(scope, column->name)));
    }
done:
    return st;
}
