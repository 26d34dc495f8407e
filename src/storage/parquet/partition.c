// SPDX-License-Identifier: Apache-2.0
//
// Parsing and printing of key=value directory names, and type inference for the values. Writers
// percent-encode both parts. See partition.h.
#include "storage/parquet/partition.h"

#include "base/map.h"
#include "types/io.h"

#include <ctype.h>
#include <stdlib.h>

#define NULL_VALUE "__HIVE_DEFAULT_PARTITION__"

/* Text that does not decode to UTF-8 was not percent-encoded, and is returned unchanged. */
static Str percent_decode(Scope *scope, Str text)
{
    char *bytes = str_to_c(scope, text);
    size_t length = 0;

    for (const char *at = bytes; *at; at++) {
        if (*at == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2])) {
            char digits[] = {at[1], at[2], '\0'};
            bytes[length++] = (char)strtol(digits, NULL, 16);
            at += 2;
        } else {
            bytes[length++] = *at;
        }
    }
    return str_utf8_valid(str_make(bytes, length), NULL) ? str_make(bytes, length) : text;
}

static void percent_encode(StrBuf *out, Str text, bool encodes_first)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = (uint8_t)text.ptr[i];
        if (c && c < 0x80 && (isalnum(c) || strchr("-_.~", c)) && (i || !encodes_first))
            strbuf_append_char(out, (char)c);
        else
            strbuf_printf(out, "%%%02X", c);
    }
}

void partition_append_directory(StrBuf *out, Str key, Str value)
{
    strbuf_append_char(out, '/');
    percent_encode(out, key, key.len && key.ptr[0] == '.'); /* readers skip hidden names */
    strbuf_append_char(out, '=');
    percent_encode(out, value.ptr ? value : STR(NULL_VALUE), str_is(value, NULL_VALUE));
}

/* Advances *path past the next directory that is named key=value. NULL has no pointer. */
static bool next_pair(Scope *scope, const char **path, ParquetPair *out)
{
    for (const char *end; (end = strchr(*path, '/')) != NULL;) {
        Str part = str_make(*path, (size_t)(end - *path));
        const char *equals = memchr(part.ptr, '=', part.len);
        *path = end + 1;
        if (!equals || equals == part.ptr || !str_utf8_valid(part, NULL))
            continue;
        out->key = percent_decode(scope, str_make(part.ptr, (size_t)(equals - part.ptr)));
        Str value = str_make(equals + 1, (size_t)(end - equals - 1));
        out->value = str_is(value, NULL_VALUE) ? (Str){0} : percent_decode(scope, value);
        return true;
    }
    return false;
}

static bool find_value(Scope *scope, const GlobMatch *file, Str key, Str *out)
{
    ParquetPair pair;

    for (const char *path = file->path + file->literal_bytes; next_pair(scope, &path, &pair);) {
        if (str_equal(pair.key, key)) {
            *out = pair.value;
            return true;
        }
    }
    return false;
}

static bool round_trips(Scope *scope, Oid type, Str text)
{
    Ctx ctx;
    StrBuf printed;
    Datum value;

    ctx_init(&ctx);
    strbuf_init(&printed);
    if (type_input(&ctx, scope, sql_type(type), text, NULL, &value) == OK)
        type_output_datum(&printed, &value, NULL);
    bool same = text.len && str_equal(strbuf_str(&printed), text);
    strbuf_free(&printed);
    ctx_free(&ctx);
    return same;
}

static Oid infer_type(Scope *scope, const GlobMatches *files, Str key)
{
    bool integers = true, dates = true;
    Str value;

    for (uint32_t i = 0; i < files->count; i++) {
        if (!find_value(scope, &files->data[i], key, &value) || value.ptr == NULL)
            continue;
        integers = integers && round_trips(scope, OID_INT8, value);
        dates = dates && round_trips(scope, OID_DATE, value);
    }
    if (integers == dates)
        return OID_TEXT;
    return integers ? OID_INT8 : OID_DATE;
}

static int compare_names(const void *a, const void *b)
{
    return str_compare(((const ParquetColumn *)a)->name, ((const ParquetColumn *)b)->name);
}

ParquetColumns partition_columns(Scope *scope, const GlobMatches *files)
{
    ParquetColumns columns = {0};
    StrMap *seen = strmap_new(scope);
    ParquetPair pair;

    for (uint32_t i = 0; i < files->count; i++) {
        const char *path = files->data[i].path + files->data[i].literal_bytes;
        while (next_pair(scope, &path, &pair)) {
            if (strmap_get(seen, pair.key))
                continue;
            strmap_put(seen, pair.key, seen);
            ParquetColumn column = {.name = pair.key,
                                    .type = sql_type(infer_type(scope, files, pair.key))};
            array_push(scope, &columns, column);
        }
    }
    if (columns.count)
        qsort(columns.data, columns.count, sizeof *columns.data, compare_names);
    return columns;
}

Status partition_value(Ctx *ctx, Scope *scope, const GlobMatch *file, const ParquetColumn *column,
                       bool missing_ok, Datum *out)
{
    Str value;

    *out = datum_null(column->type);
    if (find_value(scope, file, column->name, &value))
        return value.ptr ? type_input(ctx, scope, column->type, value, NULL, out) : OK;
    if (missing_ok)
        return OK;
    error_raise(ctx, E_UNDEFINED_COLUMN, "path \"%s\" has no partition key \"%.*s\"", file->path,
                (int)column->name.len, column->name.ptr);
    error_hint(ctx, "Use union_by_name => true to read it as NULL, or hive_partitioning => false.");
    return E_UNDEFINED_COLUMN;
}
