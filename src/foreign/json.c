// SPDX-License-Identifier: Apache-2.0
//
// read_json: a sequence of objects, one for each row. They may be JSON Lines, span several lines,
// or be the elements of one array. The keys in a sample become the columns.
#include "types/json.h"

#include "base/map.h"
#include "foreign/text_input.h"

typedef struct JsonFile {
    TextInput *input;
    uint64_t line, lines_read;
    bool in_array;
    bool is_respelled; /* the object had NaN or Infinity, and lies in `respelled` */
    StrBuf key, text, respelled;
    uint32_t *slot_of; /* by column of the source: 1 + its place in the scan, 0 if it is not read */
} JsonFile;

/* The length of the object that starts the text; 0 if it does not end there. */
static size_t object_length(Str text, uint64_t *lines)
{
    size_t depth = 0;
    bool in_string = false;

    *lines = 0;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];
        *lines += c == '\n';
        in_string ^= c == '"';
        if (in_string)
            i += c == '\\';
        else if (c == '{')
            depth++;
        else if (c == '}' && --depth == 0)
            return i + 1;
    }
    return 0;
}

static void skip_separators(JsonFile *f)
{
    Str *rest = &f->input->rest;

    for (; rest->len && strchr(f->in_array ? " \t\r\n,]" : " \t\r\n[", *rest->ptr);
         rest->ptr++, rest->len--) {
        f->in_array ^= *rest->ptr == '[' || *rest->ptr == ']';
        f->lines_read += *rest->ptr == '\n';
    }
    f->line = f->lines_read + 1;
}

/* Python writes these words, which JSON lacks. NaN stands for a missing value, as in CSV files. */
static const struct {
    const char *word, *spelling;
} special_numbers[] = {
    {"NaN", "null"}, {"Infinity", "\"Infinity\""}, {"-Infinity", "\"-Infinity\""}};

static Str respell_special_numbers(StrBuf *out, Str text)
{
    bool in_string = false;

    strbuf_clear(out);
    for (size_t i = 0; i < text.len;) {
        Str rest = str_make(text.ptr + i, text.len - i);
        Str taken = str_make(rest.ptr, in_string && *rest.ptr == '\\' && rest.len > 1 ? 2 : 1);
        Str put = taken;
        in_string ^= *rest.ptr == '"';
        for (size_t k = 0; !in_string && k < ARRAY_COUNT(special_numbers); k++) {
            Str word = str_from(special_numbers[k].word);
            if (rest.len >= word.len && memcmp(rest.ptr, word.ptr, word.len) == 0) {
                taken = word;
                put = str_from(special_numbers[k].spelling);
            }
        }
        strbuf_append_str(out, put);
        i += taken.len;
    }
    return str_make(strbuf_c(out), out->len);
}

static bool is_infinity(const JsonFile *f, JsonValue value)
{
    for (size_t k = 0; f->is_respelled && k < ARRAY_COUNT(special_numbers); k++) {
        if (json_kind(value) == JSON_STRING && str_is(value.bytes, special_numbers[k].spelling))
            return true;
    }
    return false;
}

static Status next_object(Ctx *ctx, JsonFile *f, JsonWalk *out, bool *found)
{
    Status st = OK;
    Str *rest = &f->input->rest, object;
    uint64_t lines;

    for (*found = false;;) {
        skip_separators(f);
        if (rest->len && *rest->ptr != '{')
            FAIL(ctx, E_INVALID_TEXT, "each row must be a JSON object");
        object = str_make(rest->ptr, object_length(*rest, &lines));
        if (object.len)
            break;
        if (f->input->at_end && (rest->len || f->in_array))
            FAIL(ctx, E_INVALID_TEXT, "a JSON %s is not closed", rest->len ? "object" : "array");
        if (f->input->at_end)
            return OK;
        TRY(text_input_more(ctx, f->input));
    }
    *rest = str_make(rest->ptr + object.len, rest->len - object.len);
    st = json_check(ctx, object);
    f->is_respelled = st == E_INVALID_TEXT;
    if (f->is_respelled) {
        error_clear(ctx);
        object = respell_special_numbers(&f->respelled, object);
        st = json_check(ctx, object);
    }
    TRY(st);
    json_walk(out, json_value(object, false));
    f->lines_read += lines;
    *found = true;
done:
    return st;
}

/* The type that holds the value and those of `type`, which is 0 at first. */
static Oid widened(const JsonFile *f, Oid type, JsonValue value)
{
    static const Oid types[] = {[JSON_STRING] = OID_TEXT,
                                [JSON_NUMBER] = OID_INT8,
                                [JSON_BOOL] = OID_BOOL,
                                [JSON_ARRAY] = OID_JSONB,
                                [JSON_OBJECT] = OID_JSONB};
    Oid own = is_infinity(f, value) ? OID_NUMERIC : types[json_kind(value)];

    if (own == OID_INT8 &&
        (value.bytes.len > 18 || strspn(value.bytes.ptr, "-0123456789") < value.bytes.len))
        own = OID_NUMERIC;
    if (own == 0 || type == 0 || own == type)
        return own ? own : type;
    return MIN(own, type) == OID_INT8 && MAX(own, type) == OID_NUMERIC ? OID_NUMERIC : OID_JSONB;
}

/* source->format maps each name to its column's position. */
static uint32_t *index_column(Scope *scope, ForeignSource *source, uint32_t at)
{
    uint32_t *position = scope_new(scope, uint32_t);

    *position = at;
    strmap_put(source->format, source->columns.data[at].name, position);
    return position;
}

static Status sample_object(Ctx *ctx, Scope *scope, ForeignSource *source, JsonFile *f,
                            JsonWalk *walk)
{
    Status st = OK;
    StrBuf *key = &f->key;
    JsonValue value;

    for (bool more;;) {
        strbuf_clear(key);
        TRY(json_next(ctx, walk, key, &value, &more));
        if (!more)
            break;
        uint32_t *at = strmap_get(source->format, strbuf_str(key));
        if (at == NULL) {
            if (source->columns.count == FOREIGN_COLUMNS_MAX)
                FAIL(ctx, E_TOO_MANY_COLUMNS, "the objects have more than %d different keys",
                     FOREIGN_COLUMNS_MAX);
            array_push(scope, &source->columns,
                       (ForeignColumn){.name = str_copy(scope, strbuf_str(key))});
            at = index_column(scope, source, source->columns.count - 1);
        }
        source->columns.data[*at].type =
            sql_type(widened(f, source->columns.data[*at].type.oid, value));
    }
done:
    return st;
}

static Status start(Ctx *ctx, Scope *scope, ForeignScan *scan)
{
    JsonFile *f = scan->state = scope_new(scope, JsonFile);

    strbuf_init_in(&f->key, scope);
    strbuf_init_in(&f->text, scope);
    strbuf_init_in(&f->respelled, scope);
    f->slot_of = scope_new_array(scope, uint32_t, scan->source->columns.count + 1);
    for (uint32_t i = 0; i < scan->columns_count; i++)
        f->slot_of[scan->column_at[i]] = i + 1;
    return text_input_open(ctx, scope, scan->source, scan->file, &f->input);
}

static Status sample_file(Ctx *ctx, Scope *scope, ForeignSource *source, const GlobMatch *match,
                          uint64_t *rows_left)
{
    Scope *scratch = scope_open(scope, "JSON sample");
    ForeignScan scan = {.source = source, .file = match};
    Status st = start(ctx, scratch, &scan);
    JsonFile *f = scan.state;
    uint64_t rows = 0;
    JsonWalk walk;

    TRY(st);
    for (bool found = true; found && rows < *rows_left; rows += found) {
        TRY(next_object(ctx, f, &walk, &found));
        if (found && !source->is_declared)
            TRY(sample_object(ctx, scope, source, f, &walk));
    }
    *rows_left -= rows;
    source->rows_estimate += text_input_extrapolate(f->input, rows);
done:
    if (st != OK)
        error_where(ctx, "file \"%s\", line %llu", match->path,
                    (unsigned long long)MAX(f->line, 1));
    scope_close(scratch);
    return st;
}

static Status describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    int64_t sample_size = SAMPLE_ROWS;
    uint32_t sampled = 0;
    GlobMatches files;

    source->format = strmap_new(scope);
    for (uint32_t i = 0; i < source->columns.count; i++)
        index_column(scope, source, i);
    TRY(foreign_option_number(ctx, scope, source, "sample_size", OID_INT8, &sample_size));
    TRY(foreign_files(ctx, scope, source, &files));
    for (uint64_t left = MAX((uint64_t)sample_size, 1); sampled < files.count && left > 0;)
        TRY(sample_file(ctx, scope, source, &files.data[sampled++], &left));
    if (source->columns.count == 0)
        FAIL(ctx, E_INVALID_TEXT, "file \"%s\" has no object with a key", files.data[0].path);
    source->rows_estimate *= (double)files.count / sampled;
    for (uint32_t i = 0; i < source->columns.count; i++) {
        if (source->columns.data[i].type.oid == 0)
            source->columns.data[i].type = sql_type(OID_TEXT);
    }
done:
    return st;
}

static bool is_json(Oid type)
{
    return type == OID_JSON || type == OID_JSONB;
}

static Status next(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values, bool *found)
{
    Status st = OK;
    const ForeignSource *source = scan->source;
    JsonFile *f = scan->state;
    JsonValue value;
    JsonWalk walk;

    memset(values, 0, scan->columns_count * sizeof *values);
    TRY(next_object(ctx, f, &walk, found));
    for (bool more = *found; more;) {
        strbuf_clear(&f->key);
        TRY(json_next(ctx, &walk, &f->key, &value, &more));
        const uint32_t *at = more ? strmap_get(source->format, strbuf_str(&f->key)) : NULL;
        if (more && at == NULL && !source->is_declared) {
            st = error_raise(ctx, E_UNDEFINED_COLUMN, "key \"%s\" was not in the sample",
                             strbuf_c(&f->key));
            error_hint(ctx, SAMPLE_HINT);
            break;
        }
        if (at == NULL || f->slot_of[*at] == 0)
            continue;
        Oid type = source->columns.data[*at].type.oid;
        Str text = value.bytes;
        if (!is_json(type)) {
            const TypeInfo *info = type_info(type);
            strbuf_clear(&f->text);
            TRY(info->category == 'A' && json_kind(value) == JSON_ARRAY
                    ? json_print_sql_array(ctx, &f->text, value, is_json(info->element))
                    : json_print_plain(ctx, &f->text, value));
            text = str_from(strbuf_c(&f->text));
        }
        values[f->slot_of[*at] - 1] =
            json_kind(value) == JSON_NULL ? (Str){0} : str_copy(scope, text);
    }
done:
    scan->line = f->line;
    return st;
}

const ForeignReader json_reader = {
    .name = "read_json",
    .options = "encoding, sample_size",
    .reads_files = true,
    .describe = describe,
    .start = start,
    .next = next,
};
