// SPDX-License-Identifier: Apache-2.0
//
// What all readers share: options, file patterns, column names, and the columns that come from
// paths. See foreign.h.
#include "foreign/foreign.h"

#include "base/hash.h"
#include "base/map.h"
#include "os/store/external.h"
#include "storage/parquet/partition.h"

#define IDENTIFIER_BYTES_MAX ((size_t)63)

static ForeignSession *(*find_session)(void *session);

void foreign_register_session(ForeignSession *(*find)(void *session))
{
    find_session = find;
}

ForeignSession *foreign_session(const SessionInfo *info)
{
    return find_session && info && info->session ? find_session(info->session) : NULL;
}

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

void foreign_sample_date(const ForeignSource *source, ForeignColumn *column, Str text)
{
    char iso[DATE_TEXT_BYTES];

    column->has_sample = true;
    if (source->date_pattern && !column->misses_date)
        column->misses_date = !date_pattern_read(source->date_pattern, text, iso);
    if (source->timestamp_pattern && !column->misses_timestamp)
        column->misses_timestamp = !date_pattern_read(source->timestamp_pattern, text, iso);
}

bool foreign_choose_pattern(const ForeignSource *source, ForeignColumn *column)
{
    Oid type = column->type.oid;

    if (source->is_declared) {
        if (type == OID_DATE)
            column->pattern = source->date_pattern;
        else if (type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ)
            column->pattern = source->timestamp_pattern;
    } else if (column->has_sample) {
        if (source->date_pattern && !column->misses_date)
            column->pattern = source->date_pattern;
        else if (!column->misses_timestamp)
            column->pattern = source->timestamp_pattern;
        if (column->pattern)
            column->type = sql_type(column->pattern->type);
    }
    return column->pattern != NULL;
}

static Status check_options(Ctx *ctx, const ForeignSource *source)
{
    const ForeignReader *reader = source->reader;
    const char *more = reader->path_options ? reader->path_options : "";

    for (uint32_t i = 0; i < source->options.count; i++) {
        const char *name = source->options.data[i].name;
        if (foreign_lists_option(reader->options, name) || foreign_lists_option(more, name))
            continue;
        error_raise(ctx, E_UNDEFINED_FUNCTION, "%s has no parameter \"%s\"", reader->name, name);
        error_hint(ctx, "Its parameters are: %s%s%s.", reader->options, *more ? ", " : "", more);
        return E_UNDEFINED_FUNCTION;
    }
    return OK;
}

/* The same for each attempt of a statement to read this source. */
static uint64_t rejects_key(const ForeignSource *source)
{
    uint64_t key = (uint64_t)source->session->statement_start_us;

    for (uint32_t i = 0; i < source->locations.count; i++)
        key = hash_combine(key, hash_str(source->locations.data[i]));
    for (uint32_t i = 0; i < source->options.count; i++) {
        key = hash_combine(key, hash_str(str_from(source->options.data[i].name)));
        key = hash_combine(key, hash_str(str_from(source->options.data[i].value)));
    }
    for (uint32_t i = 0; i < source->columns.count; i++)
        key = hash_combine(key, source->columns.data[i].type.oid);
    return key;
}

static Status read_shared_options(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    int64_t unites = false, stores = false, limit = 0;
    const char *date = foreign_option(source, "dateformat");
    const char *timestamp = foreign_option(source, "timestampformat");

    TRY(foreign_option_number(ctx, scope, source, "union_by_name", OID_BOOL, &unites));
    TRY(foreign_option_number(ctx, scope, source, "store_rejects", OID_BOOL, &stores));
    int64_t skips = stores;
    TRY(foreign_option_number(ctx, scope, source, "ignore_errors", OID_BOOL, &skips));
    TRY(foreign_option_number(ctx, scope, source, "rejects_limit", OID_INT8, &limit));
    if (stores && !skips)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "store_rejects contradicts ignore_errors => false");
    if (limit < 0 || (limit && !stores))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "rejects_limit %s",
             limit < 0 ? "must not be negative" : "needs store_rejects => true");
    source->unites_names = unites;
    source->skips_errors = skips;
    if (stores && foreign_session(source->session))
        source->rejects = (RejectScan){.rejects = foreign_session(source->session)->rejects,
                                       .key = rejects_key(source),
                                       .limit = (uint64_t)limit};
    if (date)
        TRY(date_pattern_new(ctx, scope, date, OID_DATE, &source->date_pattern));
    if (timestamp)
        TRY(date_pattern_new(ctx, scope, timestamp, OID_TIMESTAMP, &source->timestamp_pattern));
done:
    return st;
}

static bool has_column(const ForeignSource *source, Str name)
{
    for (uint32_t i = 0; i < source->columns.count; i++) {
        if (str_equal(source->columns.data[i].name, name))
            return true;
    }
    return false;
}

/* A stored column hides a key of the same name. */
static Status add_partition_keys(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    int64_t is_wanted = false;
    GlobMatches files;

    TRY(foreign_option_number(ctx, scope, source, "hive_partitioning", OID_BOOL, &is_wanted));
    if (!is_wanted)
        return OK;
    TRY(foreign_files(ctx, scope, source, &files));
    ParquetColumns keys = partition_columns(scope, &files);
    for (uint32_t i = 0; i < keys.count; i++) {
        if (has_column(source, keys.data[i].name))
            continue;
        array_push(scope, &source->columns,
                   (ForeignColumn){.name = keys.data[i].name, .type = keys.data[i].type});
        source->path_columns_count++;
    }
done:
    return st;
}

/* The option is a boolean, or the name of the column. */
static Status add_filename(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Str name = str_from(foreign_option(source, "filename"));

    if (name.len == 0 || str_is(name, "f") || str_equal_nocase(name, STR("false")))
        return OK;
    if (str_is(name, "t") || str_equal_nocase(name, STR("true")))
        name = STR("filename");
    if (has_column(source, name)) {
        error_raise(ctx, E_DUPLICATE_COLUMN, "the files already have a column \"%s\"", name.ptr);
        error_hint(ctx, "Give the new column another name, as in filename => 'source'.");
        return E_DUPLICATE_COLUMN;
    }
    array_push(scope, &source->columns, (ForeignColumn){.name = name, .type = sql_type(OID_TEXT)});
    source->path_columns_count++;
    source->has_filename = true;
    return OK;
}

Status foreign_describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;

    source->is_declared = source->columns.count > 0;
    TRY(check_options(ctx, source));
    TRY(read_shared_options(ctx, scope, source));
    TRY(source->reader->describe(ctx, scope, source));
    if (source->reader->next) /* a ParquetSet has its own */
        TRY(add_partition_keys(ctx, scope, source));
    TRY(add_filename(ctx, scope, source));
done:
    return st;
}

Status foreign_files(Ctx *ctx, Scope *scope, const ForeignSource *source, GlobMatches *out)
{
    Status st = OK;

    *out = (GlobMatches){0};
    for (uint32_t i = 0; i < source->locations.count && st == OK; i++)
        st = external_expand(ctx, scope, str_to_c(scope, source->locations.data[i]), out);
    return st;
}
