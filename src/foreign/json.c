// SPDX-License-Identifier: Apache-2.0
//
// read_json: a sequence of objects, one for each row. They may be JSON Lines, span several lines,
// or be the elements of one array. The keys in a sample become the columns.
#include "types/json.h"

#include "base/map.h"
#include "foreign/text_input.h"

#include <ctype.h>

/* Both map a name to the position of its column. */
typedef struct JsonFormat {
    StrMap *exact;
    StrMap *folded; /* declared names in lower case */
} JsonFormat;

/* How the objects of a file spell the key of a column that is read. */
typedef struct Spelling {
    uint64_t exact_row; /* the last row that had the column's own name; 0: none */
    Str other;          /* the key that stands for it in the rows without that name */
} Spelling;

/* A key that matches a declared column only apart from case or length. */
typedef struct NearMatch {
    uint32_t slot;
    Str key;
    JsonValue value;
} NearMatch;

typedef struct JsonFile {
    Scope *scope;
    uint64_t row;
    Spelling *spellings;   /* by place in the scan */
    ARRAY(NearMatch) near; /* of the current object */
    TextInput *input;
    uint64_t line, lines_read;
    bool in_array;
    bool skips_errors;
    bool has_lines;    /* it skips errors, and has found a row outside an array */
    Str row_text;      /* of the last row */
    const char *fault; /* after an error: see ForeignFault */
    bool is_respelled; /* the object had NaN or Infinity, and lies in `respelled` */
    StrBuf key, text, respelled;
    uint32_t *slot_of; /* by column of the source: 1 + its place in the scan, 0 if it is not read */
} JsonFile;

/* The length of the object that starts the text; 0 if it does not end there. With `cuts`, one that
   was not closed ends at a line break in a string or before a brace. */
static size_t object_length(Str text, bool cuts, uint64_t *lines)
{
    size_t depth = 0;
    bool in_string = false;

    *lines = 0;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];
        if (cuts && c == '\n' && (in_string || (i + 1 < text.len && text.ptr[i + 1] == '{')))
            return i;
        *lines += c == '\n';
        in_string ^= c == '"';
        if (in_string)
            i += c == '\\' && i + 1 < text.len && text.ptr[i + 1] != '\n';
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
    const char *outside = f->has_lines ? " \t\r\n" : " \t\r\n[";

    for (; rest->len && *rest->ptr && strchr(f->in_array ? " \t\r\n,]" : outside, *rest->ptr);
         rest->ptr++, rest->len--) {
        f->in_array ^= *rest->ptr == '[' || *rest->ptr == ']';
        f->lines_read += *rest->ptr == '\n';
    }
    f->line = f->lines_read + 1;
}

/* Python writes these words, which JSON lacks. */
static const struct {
    const char *word, *spelling;
} special_numbers[] = {
    {"NaN", "\"NaN\""}, {"Infinity", "\"Infinity\""}, {"-Infinity", "\"-Infinity\""}};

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

static bool is_special_number(const JsonFile *f, JsonValue value)
{
    for (size_t k = 0; f->is_respelled && k < ARRAY_COUNT(special_numbers); k++) {
        if (json_kind(value) == JSON_STRING && str_is(value.bytes, special_numbers[k].spelling))
            return true;
    }
    return false;
}

/* Only JSON Lines can be read on after text that is no object. */
static Status refuse_line(Ctx *ctx, JsonFile *f, const char *problem)
{
    Status st = OK;

    if (f->skips_errors && !f->in_array) {
        TRY(text_input_skip_line(ctx, f->input, &f->row_text));
        f->lines_read++;
        f->fault = FAULT_JSON;
    }
    FAIL(ctx, E_INVALID_TEXT, "%s", problem);
done:
    return st;
}

static Status next_object(Ctx *ctx, JsonFile *f, JsonWalk *out, bool *found)
{
    Status st = OK;
    Str *rest = &f->input->rest, object;
    uint64_t lines;

    f->fault = NULL;
    for (*found = false;;) {
        skip_separators(f);
        bool cuts = f->skips_errors && !f->in_array;
        f->has_lines |= cuts && rest->len;
        if (rest->len && *rest->ptr != '{')
            return refuse_line(ctx, f, "each row must be a JSON object");
        object = str_make(rest->ptr, object_length(*rest, cuts, &lines));
        if (object.len)
            break;
        if (f->input->at_end && (rest->len || f->in_array))
            return refuse_line(
                ctx, f, rest->len ? "a JSON object is not closed" : "a JSON array is not closed");
        if (f->input->at_end)
            return OK;
        TRY(text_input_more(ctx, f->input));
    }
    *rest = str_make(rest->ptr + object.len, rest->len - object.len);
    f->lines_read += lines;
    f->row_text = object;
    f->fault = FAULT_ENCODING;
    if (f->input->is_unchecked)
        TRY(type_check_utf8(ctx, object));
    f->fault = FAULT_JSON;
    st = json_check(ctx, object);
    f->is_respelled = st == E_INVALID_TEXT;
    if (f->is_respelled) {
        error_clear(ctx);
        object = respell_special_numbers(&f->respelled, object);
        st = json_check(ctx, object);
    }
    TRY(st);
    json_walk(out, json_value(object, false));
    f->fault = NULL;
    *found = true;
done:
    return st;
}

static bool is_short_integer(Str number)
{
    for (size_t i = 0; i < number.len; i++) {
        if (number.ptr[i] != '-' && (number.ptr[i] < '0' || number.ptr[i] > '9'))
            return false;
    }
    return number.len <= 18;
}

/* The type that holds the value and those of `type`, which is 0 at first. */
static Oid widened(const JsonFile *f, Oid type, JsonValue value)
{
    static const Oid types[] = {[JSON_STRING] = OID_TEXT,
                                [JSON_NUMBER] = OID_INT8,
                                [JSON_BOOL] = OID_BOOL,
                                [JSON_ARRAY] = OID_JSONB,
                                [JSON_OBJECT] = OID_JSONB};
    Oid own = is_special_number(f, value) ? OID_NUMERIC : types[json_kind(value)];

    if (own == OID_INT8 && !is_short_integer(value.bytes))
        own = OID_NUMERIC;
    if (own == 0 || type == 0 || own == type)
        return own ? own : type;
    return MIN(own, type) == OID_INT8 && MAX(own, type) == OID_NUMERIC ? OID_NUMERIC : OID_JSONB;
}

/* The name as foreign_name_matches compares it, in `out`. */
static Str fold_name(StrBuf *out, Str name)
{
    name = foreign_identifier(name);
    strbuf_clear(out);
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = (uint8_t)name.ptr[i];
        strbuf_append_char(out, (char)(c < 0x80 ? tolower(c) : c));
    }
    return strbuf_str(out);
}

static uint32_t *index_column(Scope *scope, ForeignSource *source, uint32_t at)
{
    uint32_t *position = scope_new(scope, uint32_t);
    const JsonFormat *format = source->format;
    Str name = source->columns.data[at].name;

    *position = at;
    strmap_put(format->exact, name, position);
    if (source->is_declared) {
        StrBuf folded = {0};
        strmap_put(format->folded, str_copy(scope, fold_name(&folded, name)), position);
        strbuf_free(&folded);
    }
    return position;
}

static Status sample_object(Ctx *ctx, Scope *scope, ForeignSource *source, JsonFile *f,
                            JsonWalk *walk)
{
    Status st = OK;
    const JsonFormat *format = source->format;
    StrBuf *key = &f->key;
    JsonValue value;

    for (bool more;;) {
        strbuf_clear(key);
        TRY(json_next(ctx, walk, key, &value, &more));
        if (!more)
            break;
        uint32_t *at = strmap_get(format->exact, strbuf_str(key));
        if (at == NULL) {
            if (source->columns.count == FOREIGN_COLUMNS_MAX)
                FAIL(ctx, E_TOO_MANY_COLUMNS, "the objects have more than %d different keys",
                     FOREIGN_COLUMNS_MAX);
            array_push(scope, &source->columns,
                       (ForeignColumn){.name = str_copy(scope, strbuf_str(key))});
            at = index_column(scope, source, source->columns.count - 1);
        }
        ForeignColumn *column = &source->columns.data[*at];
        column->type = sql_type(widened(f, column->type.oid, value));
        if (json_kind(value) == JSON_STRING &&
            (source->date_pattern || source->timestamp_pattern)) {
            strbuf_clear(&f->text);
            if (json_print_plain(ctx, &f->text, value) == OK)
                foreign_sample_date(source, column, strbuf_str(&f->text));
            error_clear(ctx); /* the scan reports it */
        }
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
    f->scope = scope;
    f->skips_errors = scan->source->skips_errors;
    f->spellings = scope_new_array(scope, Spelling, scan->columns_count + 1);
    Status st = text_input_open(ctx, scope, scan->source, scan->file, &f->input);
    if (st != OK)
        text_input_locate(ctx, f->input, scan->file, 1);
    return st;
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
        st = next_object(ctx, f, &walk, &found);
        if (f->skips_errors && f->fault && error_blames_value(st)) {
            error_clear(ctx);
            st = OK;
            found = true;
            continue;
        }
        TRY(st);
        if (found && !source->is_declared)
            TRY(sample_object(ctx, scope, source, f, &walk));
    }
    *rows_left -= rows;
    source->rows_estimate += text_input_extrapolate(f->input, rows);
done:
    if (st != OK)
        text_input_locate(ctx, f->input, match, f->line);
    scope_close(scratch);
    return st;
}

static Status describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    int64_t sample_size = SAMPLE_ROWS;
    uint32_t sampled = 0;
    JsonFormat *format = source->format = scope_new(scope, JsonFormat);
    GlobMatches files;

    *format = (JsonFormat){strmap_new(scope), strmap_new(scope)};
    for (uint32_t i = 0; i < source->columns.count; i++)
        index_column(scope, source, i);
    TRY(foreign_option_number(ctx, scope, source, "sample_size", OID_INT8, &sample_size));
    TRY(foreign_files(ctx, scope, source, &files));
    for (uint64_t left = MAX((uint64_t)sample_size, 1); sampled < files.count && left > 0;) {
        uint64_t own = left; /* with union_by_name, each file has a sample of its own */
        TRY(sample_file(ctx, scope, source, &files.data[sampled++],
                        source->unites_names ? &own : &left));
    }
    if (source->columns.count == 0)
        FAIL(ctx, E_INVALID_TEXT, "file \"%s\" has no object with a key", files.data[0].path);
    source->rows_estimate *= (double)files.count / sampled;
    for (uint32_t i = 0; i < source->columns.count; i++) {
        ForeignColumn *column = &source->columns.data[i];
        if (column->type.oid == 0)
            column->type = sql_type(OID_TEXT);
        if (source->is_declared || column->type.oid == OID_TEXT)
            foreign_choose_pattern(source, column);
    }
done:
    return st;
}

static bool is_json(Oid type)
{
    return type == OID_JSON || type == OID_JSONB;
}

/* Input functions would read the string "00501" as a number, and the number 1 as a boolean. */
static bool fits_detected(const JsonFile *f, Oid type, JsonValue value)
{
    if (type == OID_BOOL)
        return json_kind(value) == JSON_BOOL;
    if (type == OID_INT8 || type == OID_NUMERIC)
        return json_kind(value) == JSON_NUMBER || is_special_number(f, value);
    return true;
}

static Status value_text(Ctx *ctx, Scope *scope, ForeignScan *scan, uint32_t slot, JsonValue value,
                         Str *out)
{
    Status st = OK;
    JsonFile *f = scan->state;
    const ForeignColumn *column = &scan->source->columns.data[scan->column_at[slot]];
    Str text = value.bytes;

    *out = (Str){0};
    if (json_kind(value) == JSON_NULL)
        return OK;
    if (!scan->source->is_declared && !fits_detected(f, column->type.oid, value)) {
        st = error_raise(ctx, E_INVALID_TEXT,
                         "value %.*s does not fit the type %s of column \"%s\"", (int)text.len,
                         text.ptr, type_format(scope, column->type), str_to_c(scope, column->name));
        error_hint(ctx, SAMPLE_HINT);
        goto done;
    }
    if (!is_json(column->type.oid)) {
        const TypeInfo *info = type_info(column->type.oid);
        strbuf_clear(&f->text);
        TRY(info->category == 'A' && json_kind(value) == JSON_ARRAY
                ? json_print_sql_array(ctx, &f->text, value, is_json(info->element))
                : json_print_plain(ctx, &f->text, value));
        text = str_from(strbuf_c(&f->text));
    }
    *out = str_copy(scope, text);
done:
    if (st != OK)
        scan->fault = (ForeignFault){FAULT_CAST, scan->column_at[slot] + 1};
    return st;
}

static Status ambiguous_key(Ctx *ctx, Scope *scope, const ForeignScan *scan, uint32_t slot, Str key)
{
    const JsonFile *f = scan->state;
    Str name = scan->source->columns.data[scan->column_at[slot]].name;
    Str other = f->spellings[slot].other;

    error_raise(ctx, E_AMBIGUOUS_COLUMN, "both key \"%s\" and key \"%s\" match column \"%s\"",
                str_to_c(scope, other.ptr ? other : name), str_to_c(scope, key),
                str_to_c(scope, name));
    error_hint(ctx, "Declare a column for each key, with its name in double quotes.");
    return E_AMBIGUOUS_COLUMN;
}

/* FOREIGN-2: a near match counts only where the object lacks the column's own name, and only if no
   other key supplies the column elsewhere in the file. */
static Status take_near_match(Ctx *ctx, Scope *scope, ForeignScan *scan, const NearMatch *near,
                              Str *values)
{
    JsonFile *f = scan->state;
    Spelling *spelling = &f->spellings[near->slot];

    if (spelling->exact_row == f->row)
        return OK;
    if (spelling->exact_row || (spelling->other.ptr && !str_equal(spelling->other, near->key)))
        return ambiguous_key(ctx, scope, scan, near->slot, near->key);
    if (spelling->other.ptr == NULL)
        spelling->other = str_copy(f->scope, near->key);
    return value_text(ctx, scope, scan, near->slot, near->value, &values[near->slot]);
}

static Status next(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values, bool *found)
{
    Status st = OK;
    const JsonFormat *format = scan->source->format;
    JsonFile *f = scan->state;
    JsonValue value;
    JsonWalk walk;

    memset(values, 0, scan->columns_count * sizeof *values);
    TRY(next_object(ctx, f, &walk, found));
    f->row++;
    f->near.count = 0;
    for (bool more = *found; more;) {
        strbuf_clear(&f->key);
        TRY(json_next(ctx, &walk, &f->key, &value, &more));
        if (!more)
            break;
        Str key = strbuf_str(&f->key);
        const uint32_t *exact = strmap_get(format->exact, key);
        if (exact == NULL && !scan->source->is_declared) {
            st = error_raise(ctx, E_UNDEFINED_COLUMN, "key \"%s\" was not in the sample",
                             strbuf_c(&f->key));
            error_hint(ctx, SAMPLE_HINT);
            goto done;
        }
        const uint32_t *at = exact ? exact : strmap_get(format->folded, fold_name(&f->text, key));
        if (at == NULL || f->slot_of[*at] == 0)
            continue;
        uint32_t slot = f->slot_of[*at] - 1;
        if (exact == NULL) {
            array_push(f->scope, &f->near, (NearMatch){slot, str_copy(scope, key), value});
            continue;
        }
        if (f->spellings[slot].other.ptr)
            TRY(ambiguous_key(ctx, scope, scan, slot, key));
        f->spellings[slot].exact_row = f->row;
        TRY(value_text(ctx, scope, scan, slot, value, &values[slot]));
    }
    for (uint32_t i = 0; i < f->near.count; i++)
        TRY(take_near_match(ctx, scope, scan, &f->near.data[i], values));
done:
    scan->line = f->line + f->input->lines_to_error;
    scan->row_text = f->row_text;
    if (f->fault)
        scan->fault.type = f->fault;
    return st;
}

const ForeignReader json_reader = {
    .name = "read_json",
    .options = "encoding, sample_size, " TEXT_OPTIONS,
    .path_options = TEXT_PATH_OPTIONS,
    .reads_files = true,
    .describe = describe,
    .start = start,
    .next = next,
};
