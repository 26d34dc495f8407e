// SPDX-License-Identifier: Apache-2.0
//
// read_csv. Each file's layout is detected when it is opened. Column names come from the first
// file, and types from a sample. A scan checks every value against the detected reading, so a value
// outside the sample is never read differently without an error.
#include "base/map.h"
#include "foreign/csv/csv.h"
#include "foreign/text_input.h"

#define STR_ARGS(text) (int)(text).len, (text).ptr
#define DECIMALS       (READS_POINT | READS_COMMA)
#define ORDERS         (READS_DMY | READS_MDY)
#define NOT_SHOWN      '\n' /* for shown_by: no file has this delimiter */
#define NOT_FOUND      UINT32_MAX

typedef struct CsvFormat {
    CsvLayout layout; /* as the options give it */
    int64_t skip, sample_size, all_text, detect, pads;
    Str null;
    uint32_t decimal, order;                /* one of DECIMALS and of ORDERS; 0: not known */
    uint32_t readings[FOREIGN_COLUMNS_MAX]; /* those of the sample, then those that are required */
    /* By column: the delimiter of the file that showed its convention; 0 if an option gave that. A
       file with another delimiter comes from another program, and may follow another convention. */
    char shown_by[FOREIGN_COLUMNS_MAX];
    /* By column: its name in the first file that has a header; NULL if no sampled file has. */
    ForeignColumn *first_header;
} CsvFormat;

typedef struct CsvFile {
    const CsvFormat *format;
    TextInput *input;
    CsvLayout layout;
    uint64_t line, lines_read;
    bool has_record; /* `record` is the first data row, and has not been returned */
    uint32_t width;  /* 0: the file is empty */
    /* A blank record of so many fields is a row of NULLs; 0: all blank records are skipped. */
    uint32_t null_row_width;
    Str *names;
    uint32_t *field_at; /* by column of the source; NOT_FOUND: the file lacks it */
    Str row_text;       /* of the last record */
    const char *fault;  /* after an error: see ForeignFault */
    CsvRecord record;
} CsvFile;

static bool is_row(const CsvFile *f)
{
    const CsvRecord *record = &f->record;

    if (!f->format->detect || str_trim(record->fields[0].text).len || csv_filled(record))
        return true;
    bool has_spare_delimiter =
        f->layout.width_before_delimiter && record->count == f->layout.width_before_delimiter + 1;
    return record->count - has_spare_delimiter == f->null_row_width;
}

/* A quote may be what is wrong, so the next record begins on the next line. */
static Status refuse_line(Ctx *ctx, CsvFile *f, const char *problem)
{
    Status st = OK;

    if (f->layout.skips_errors) {
        TRY(text_input_skip_line(ctx, f->input, &f->row_text));
        f->lines_read++;
        f->fault = f->record.count == FOREIGN_COLUMNS_MAX ? FAULT_TOO_MANY : FAULT_QUOTE;
    }
    FAIL(ctx, E_BAD_COPY_FORMAT, "%s", problem);
done:
    return st;
}

static Status split_record(Ctx *ctx, CsvFile *f, bool *found)
{
    Status st = OK;
    TextInput *in = f->input;

    while (!*found) {
        Str start = in->rest;

        f->line = f->lines_read + 1;
        switch (csv_split(f->layout.dialect, &in->rest, in->at_end, &f->record)) {
        case CSV_END: return OK;
        case CSV_MALFORMED: return refuse_line(ctx, f, f->record.problem);
        case CSV_INCOMPLETE:
            if (f->layout.skips_errors && in->rest.len > RECORD_BYTES_MAX)
                return refuse_line(ctx, f, "unterminated CSV quoted field");
            TRY(text_input_more(ctx, in));
            break;
        case CSV_RECORD:
            f->lines_read += f->record.lines;
            start.len -= in->rest.len;
            start.len -= start.len && start.ptr[start.len - 1] == '\n';
            start.len -= start.len && start.ptr[start.len - 1] == '\r';
            f->row_text = start;
            *found = is_row(f);
        }
    }
done:
    return st;
}

static Status next_record(Ctx *ctx, CsvFile *f, bool *found)
{
    Status st = OK;
    CsvRecord *record = &f->record;

    *found = f->has_record;
    f->has_record = false;
    f->fault = NULL;
    TRY(split_record(ctx, f, found));
    if (!*found)
        return OK;
    if (f->input->is_unchecked && (st = type_check_utf8(ctx, f->row_text)) != OK) {
        f->fault = FAULT_ENCODING;
        error_hint(ctx, ENCODING_HINT);
        return st;
    }
    if (f->layout.width_before_delimiter + 1 == record->count && csv_ends_with_delimiter(record))
        record->count--;
    while (f->layout.pads && record->count < f->width)
        record->fields[record->count++] = (CsvField){.text = f->format->null};
    if (f->width == 0 || record->count == f->width)
        return OK;
    f->fault = record->count < f->width ? FAULT_MISSING : FAULT_TOO_MANY;
    st = error_raise(ctx, E_BAD_COPY_FORMAT,
                     "the row has %u fields separated by \"%c\", but the table has %u",
                     record->count, f->layout.dialect.delimiter, f->width);
    error_hint(ctx, "Use %sstore_rejects => true to set such rows aside.",
               record->count < f->width ? "null_padding => true to add NULLs, or " : "");
done:
    return st;
}

static void name_fields(Scope *scope, CsvFile *f)
{
    StrMap *taken = strmap_new(scope);

    f->names = scope_new_array(scope, Str, f->width + 1);
    for (uint32_t i = 0; i < f->width; i++) {
        Str name = {0};
        if (f->layout.header && i < f->record.count)
            name = str_trim(csv_field_text(scope, f->layout.dialect, &f->record.fields[i]));
        if (name.len == 0)
            name = str_from(scope_printf(scope, "column%u", i + 1));
        while (strmap_get(taken, name))
            name = str_from(scope_printf(scope, "%.*s_%u", STR_ARGS(name), i + 1));
        strmap_put(taken, f->names[i] = name, f);
    }
}

/* Sets `width`. The first row gives it only if that cannot be a bad or a short one. */
static Status find_width(Ctx *ctx, const ForeignSource *source, CsvFile *f, bool found)
{
    Status st = OK;
    const CsvLayout *layout = &f->layout;
    uint32_t known = source->unites_names ? 0 : foreign_stored_count(source), width = 0;

    if (layout->header) {
        width = found ? f->record.count : 0;
    } else if (layout->skips_errors || layout->pads) {
        if (!f->input->at_end || str_trim(f->input->rest).len)
            width = source->is_declared && known ? known : layout->width;
        else if (f->input->rest.len && (source->is_declared || !f->format->detect))
            width = known; /* blank lines can be rows, and is_row() decides */
    } else if (found) {
        TRY(next_record(ctx, f, &f->has_record));
        width = f->has_record ? f->record.count : 0;
    }
    if (width && layout->pads)
        width = MAX(width, source->is_declared ? known : MAX(known, layout->width));
    f->width = width;
done:
    return st;
}

/* Reads up to the first data row. */
static Status open_file(Ctx *ctx, Scope *scope, const ForeignSource *source, const GlobMatch *match,
                        CsvFile *f)
{
    Status st = OK;
    bool found = true;

    f->format = source->format;
    f->layout = f->format->layout;
    f->layout.source = source;
    TRY(text_input_open(ctx, scope, source, match, &f->input));
    TextInput *in = f->input;
    bool has_hint = f->format->detect && in->rest.len > 5 && memcmp(in->rest.ptr, "sep=", 4) == 0 &&
                    strchr("\r\n", in->rest.ptr[5]) && !strchr("\r\n\"", in->rest.ptr[4]);
    if (has_hint && f->layout.dialect.delimiter == 0) /* Excel's first line */
        f->layout.dialect.delimiter = in->rest.ptr[4];
    while ((int64_t)f->lines_read < MAX(f->format->skip, has_hint) &&
           (in->rest.len || !in->at_end)) {
        TRY(text_input_skip_line(ctx, in, &f->row_text));
        f->line = ++f->lines_read + 1;
    }
    if (f->lines_read && !in->at_end)
        TRY(text_input_more(ctx, in));
    TRY(csv_detect(ctx, scope, in->rest, in->at_end, &f->layout));
    for (int64_t i = 0; i < f->layout.titles + f->layout.header && found; i++)
        TRY(next_record(ctx, f, &found));
    f->null_row_width = f->layout.declared ? foreign_stored_count(source) : 0;
    TRY(find_width(ctx, source, f, found));
    name_fields(scope, f);
done:
    return st;
}

/* The unused field with this name. An exact match is preferred, and then the one at `expected`. */
static uint32_t find_field(const CsvFile *f, const bool *is_used, Str name, uint32_t expected)
{
    uint32_t found = NOT_FOUND;

    for (uint32_t i = 0; i < f->width; i++) {
        uint32_t at = (expected + i) % f->width;
        if (is_used[at] || !foreign_name_matches(name, f->names[at]))
            continue;
        if (str_equal(name, f->names[at]))
            return at;
        if (found == NOT_FOUND)
            found = at;
    }
    return found;
}

/* Fills `field_at` by name. Returns the first column that the header lacks, or NOT_FOUND. *moved
   gets a column that stands at another position, if there is one. */
static uint32_t match_names(Scope *scope, CsvFile *f, const ForeignColumn *columns, Str *moved)
{
    bool *is_used = scope_new_array(scope, bool, f->width + 1);
    uint32_t missing = NOT_FOUND;

    for (uint32_t i = 0; i < f->width; i++) {
        uint32_t at = f->field_at[i] = find_field(f, is_used, columns[i].name, i);
        if (at == NOT_FOUND) {
            missing = MIN(missing, i);
            continue;
        }
        is_used[at] = true;
        if (at != i)
            *moved = columns[i].name;
    }
    return missing;
}

/* For union_by_name. Returns the fields that belong to a column. Exact names are matched first. */
static const bool *match_known_names(Scope *scope, const ForeignSource *source, CsvFile *f)
{
    bool *is_used = scope_new_array(scope, bool, f->width + 1);
    uint32_t count = foreign_stored_count(source);

    f->field_at = scope_new_array(scope, uint32_t, count + f->width + 1);
    for (int is_exact = true; is_exact >= 0; is_exact--) {
        for (uint32_t i = 0; i < count; i++) {
            Str name = source->columns.data[i].name;
            if (!is_exact && f->field_at[i] != NOT_FOUND)
                continue;
            uint32_t at = find_field(f, is_used, name, i);
            if (at != NOT_FOUND && is_exact && !str_equal(name, f->names[at]))
                at = NOT_FOUND;
            f->field_at[i] = at;
            if (at != NOT_FOUND)
                is_used[at] = true;
        }
    }
    return is_used;
}

/* Declared columns select from the file's. Detected ones must cover them all. */
static Status match_united(Ctx *ctx, Scope *scope, const ForeignSource *source, CsvFile *f)
{
    const bool *is_used = match_known_names(scope, source, f);

    if (source->is_declared && f->width && !f->layout.header) {
        error_raise(ctx, E_BAD_COPY_FORMAT, "union_by_name found no header in the file");
        error_hint(ctx, "Use header => true if it has one.");
        return E_BAD_COPY_FORMAT;
    }
    for (uint32_t i = 0; i < f->width && !source->is_declared; i++) {
        if (!is_used[i])
            return error_raise(ctx, E_UNDEFINED_COLUMN,
                               "the file has gained column \"%.*s\" since the query was planned",
                               STR_ARGS(f->names[i]));
    }
    return OK;
}

/* FOREIGN-2: columns are matched by name. Declared ones may rename the file's, and are then matched
   by position, unless a name contradicts that. Under COPY's rules only the files' headers are
   compared, with each other. */
static Status match_fields(Ctx *ctx, Scope *scope, const ForeignSource *source, CsvFile *f)
{
    Status st = OK;
    const ForeignColumn *columns = source->columns.data, *first = f->format->first_header;
    Str moved = {0};

    if (source->unites_names)
        return match_united(ctx, scope, source, f);
    if (f->width && f->width != foreign_stored_count(source)) {
        st = error_raise(ctx, E_BAD_COPY_FORMAT, "the file has %u columns, but the table has %u",
                         f->width, foreign_stored_count(source));
        error_hint(ctx, "Use union_by_name => true for files with different columns.");
        goto done;
    }
    f->field_at = scope_new_array(scope, uint32_t, f->width + 1);
    if (!source->is_declared) {
        uint32_t missing = match_names(scope, f, columns, &moved);
        if (missing != NOT_FOUND)
            FAIL(ctx, E_UNDEFINED_COLUMN, "the file has no column \"%.*s\", as the first file has",
                 STR_ARGS(columns[missing].name));
        return OK;
    }
    if (f->layout.header &&
        ((f->format->detect && match_names(scope, f, columns, &moved) == NOT_FOUND) ||
         (first && match_names(scope, f, first, &moved) == NOT_FOUND)))
        return OK;
    if (moved.ptr) {
        error_raise(ctx, E_BAD_COPY_FORMAT,
                    "the header has column \"%.*s\" at another position, and lacks other columns",
                    STR_ARGS(moved));
        error_hint(ctx, "Declare the header's names, or match by position with header => false and "
                        "skip => 1.");
        return E_BAD_COPY_FORMAT;
    }
    for (uint32_t i = 0; i < f->width; i++)
        f->field_at[i] = i;
done:
    return st;
}

static bool is_null(const CsvFormat *format, const CsvField *field)
{
    return !field->quoted && str_equal(field->text, format->null);
}

static Status located(Ctx *ctx, Status st, const GlobMatch *match, const CsvFile *f)
{
    if (st != OK)
        text_input_locate(ctx, f->input, match, f->line);
    return st;
}

// --- describing ---------------------------------------------------------------------------------

static Status character_option(Ctx *ctx, const ForeignSource *source, const char *name, char *out)
{
    const char *value = foreign_option(source, name);

    if (value == NULL)
        return OK;
    value = strcmp(value, "\\t") == 0 ? "\t" : value;
    *out = *value;
    if (strlen(value) <= 1 && *value != '\r' && *value != '\n')
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "%s must be a single one-byte character",
                       name);
}

/* Sets *out to `first_bit` for the first word, or to the next bit for the second. */
static Status choice_option(Ctx *ctx, const ForeignSource *source, const char *name,
                            const char *const words[2], uint32_t first_bit, uint32_t *out)
{
    const char *value = foreign_option(source, name);

    for (int i = 0; value && i < 2; i++)
        *out |= str_equal_nocase(str_from(value), str_from(words[i])) ? first_bit << i : 0;
    if (value == NULL || *out)
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "%s must be '%s' or '%s'", name, words[0],
                       words[1]);
}

static Status read_options(Ctx *ctx, Scope *scope, const ForeignSource *source, CsvFormat *format)
{
    Status st = OK;
    CsvDialect *dialect = &format->layout.dialect;

    *format = (CsvFormat){.skip = -1,
                          .sample_size = SAMPLE_ROWS,
                          .detect = true,
                          .null = str_from(foreign_option(source, "null"))};
    TRY(foreign_option_number(ctx, scope, source, "auto_detect", OID_BOOL, &format->detect));
    TRY(foreign_option_number(ctx, scope, source, "all_varchar", OID_BOOL, &format->all_text));
    TRY(foreign_option_number(ctx, scope, source, "sample_size", OID_INT8, &format->sample_size));
    TRY(foreign_option_number(ctx, scope, source, "skip", OID_INT8, &format->skip));
    TRY(foreign_option_number(ctx, scope, source, "null_padding", OID_BOOL, &format->pads));
    format->layout = (CsvLayout){.dialect = {.delimiter = format->detect ? 0 : ',', .quote = '"'},
                                 .is_strict = !format->detect,
                                 .skips_errors = source->skips_errors,
                                 .pads = format->pads,
                                 .header = -format->detect,
                                 .titles = format->detect && format->skip < 0 ? -1 : 0};
    /* A foreign table whose columns were detected has auto_detect, and is read as it was then. */
    if (source->is_declared && foreign_option(source, "auto_detect") == NULL)
        format->layout.declared = source;
    TRY(foreign_option_number(ctx, scope, source, "header", OID_BOOL, &format->layout.header));
    TRY(character_option(ctx, source, "delimiter", &dialect->delimiter));
    TRY(character_option(ctx, source, "quote", &dialect->quote));
    dialect->escape = dialect->quote;
    TRY(character_option(ctx, source, "escape", &dialect->escape));
    if (dialect->quote && dialect->delimiter == dialect->quote)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "delimiter and quote must be different");
    TRY(choice_option(ctx, source, "decimal_separator", (const char *[]){".", ","}, READS_POINT,
                      &format->decimal));
    TRY(choice_option(ctx, source, "date_order", (const char *[]){"DMY", "MDY"}, READS_DMY,
                      &format->order));
done:
    return st;
}

typedef struct Sample {
    ForeignSource *source;
    uint64_t rows;
    char delimiter; /* of the first file */
    bool has_semicolons;
    uint32_t decimal, order;           /* as the options give them */
    Str examples[FOREIGN_COLUMNS_MAX]; /* the value that last narrowed a column's readings */
} Sample;

/* The pair of conventions that values with these readings choose from. */
static uint32_t format_choices(uint32_t readings)
{
    return readings & DECIMALS ? DECIMALS : ORDERS;
}

/* As 1.234.567, which is also the form of many codes. */
static bool has_only_dotted_groups(uint32_t readings)
{
    return (readings & DECIMALS) == READS_COMMA && (readings & READS_WITHOUT_COMMA);
}

/* Makes columns of the fields that belong to none yet. */
static Status add_columns(Ctx *ctx, Scope *scope, Scope *scratch, ForeignSource *source, CsvFile *f)
{
    const bool *is_used = match_known_names(scratch, source, f);

    for (uint32_t i = 0; i < f->width; i++) {
        if (is_used[i])
            continue;
        if (source->columns.count == FOREIGN_COLUMNS_MAX)
            return error_raise(ctx, E_TOO_MANY_COLUMNS, "the files have more than %d columns",
                               FOREIGN_COLUMNS_MAX);
        array_push(scope, &source->columns, (ForeignColumn){.name = str_copy(scope, f->names[i])});
    }
    return OK;
}

static void sample_record(Scope *scope, Sample *sample, const CsvFile *f)
{
    ForeignSource *source = sample->source;
    CsvFormat *format = source->format;
    bool has_patterns = source->date_pattern || source->timestamp_pattern;

    for (uint32_t i = 0; i < source->columns.count; i++) {
        if (f->field_at[i] == NOT_FOUND)
            continue;
        const CsvField *field = &f->record.fields[f->field_at[i]];
        uint32_t had = format->readings[i];
        if (is_null(format, field) || (had == 0 && !has_patterns))
            continue;
        uint32_t readings = csv_readings(field->text);
        if (has_patterns && readings != READS_ANYHOW && format->detect && !format->all_text)
            foreign_sample_date(source, &source->columns.data[i], field->text);
        format->readings[i] &= readings;
        if (format->readings[i] && format->readings[i] != had)
            sample->examples[i] = str_copy(scope, field->text);
        if ((had ^ format->readings[i]) & format_choices(format->readings[i]))
            format->shown_by[i] = f->layout.dialect.delimiter;
    }
}

static Status sample_file(Ctx *ctx, Scope *scope, Sample *sample, const GlobMatch *match)
{
    Status st = OK;
    ForeignSource *source = sample->source;
    CsvFormat *format = source->format;
    Scope *scratch = scope_open(scope, "CSV sample");
    CsvFile *f = scope_new(scratch, CsvFile);
    uint64_t before = sample->rows;
    bool found, is_first = source->columns.count == 0;

    TRY(open_file(ctx, scratch, source, match, f));
    if (is_first || (source->unites_names && !source->is_declared))
        TRY(add_columns(ctx, scope, scratch, source, f));
    TRY(match_fields(ctx, scratch, source, f));
    if (!format->first_header && f->layout.header && f->width && !source->unites_names) {
        format->first_header = scope_new_array(scope, ForeignColumn, f->width);
        for (uint32_t i = 0; i < f->width; i++)
            format->first_header[i].name = str_copy(scope, f->names[f->field_at[i]]);
    }
    if (is_first || sample->delimiter == 0)
        sample->delimiter = f->layout.dialect.delimiter;
    sample->has_semicolons |= f->layout.dialect.delimiter == ';';
    for (; sample->rows < (uint64_t)format->sample_size; sample->rows++) {
        st = next_record(ctx, f, &found);
        if (st != OK && f->fault && source->skips_errors) {
            error_clear(ctx);
            st = OK;
            continue;
        }
        TRY(st);
        if (!found)
            break;
        sample_record(scope, sample, f);
    }
    source->rows_estimate += text_input_extrapolate(f->input, sample->rows - before);
done:
    st = located(ctx, st, match, f);
    scope_close(scratch);
    return st;
}

/* As 1,2, unless a declared type says what it is. */
static bool may_be_lists(const Sample *sample, uint32_t readings)
{
    return (readings & DECIMALS) == READS_COMMA && (readings & READS_LIST) &&
           !sample->source->is_declared;
}

/* The one of two conventions that the columns which admit only one agree on; else 0. */
static uint32_t convention(const Sample *sample, uint32_t pair)
{
    const ForeignSource *source = sample->source;
    const CsvFormat *format = source->format;
    uint32_t used = 0;

    for (uint32_t i = 0; i < source->columns.count; i++) {
        uint32_t seen = format->readings[i];
        if (may_be_lists(sample, seen) && !sample->has_semicolons)
            continue;
        if ((seen & pair) != pair && !has_only_dotted_groups(seen))
            used |= seen & pair;
    }
    return used == pair ? 0 : used;
}

static Status ambiguous(Ctx *ctx, uint32_t choices, Str value, Str column)
{
    bool is_number = choices == DECIMALS;

    error_raise(ctx, E_BAD_COPY_FORMAT, "the %s of \"%.*s\" in column \"%.*s\" is ambiguous",
                is_number ? "decimal separator" : "order of day and month", STR_ARGS(value),
                STR_ARGS(column));
    error_hint(ctx, "Use %s.",
               is_number ? "decimal_separator => '.' or ','" : "date_order => 'DMY' or 'MDY'");
    return E_BAD_COPY_FORMAT;
}

/* Fails if one column has only days first, and another only months first. */
static Status check_date_orders(Ctx *ctx, const Sample *sample)
{
    const ForeignSource *source = sample->source;
    const CsvFormat *format = source->format;
    Str day_first = {0}, month_first = {0};

    for (uint32_t i = 0; sample->order == 0 && i < source->columns.count; i++) {
        const ForeignColumn *column = &source->columns.data[i];
        if (source->is_declared && type_info(column->type.oid)->category != 'D')
            continue;
        if ((format->readings[i] & ORDERS) == READS_DMY)
            day_first = column->name;
        if ((format->readings[i] & ORDERS) == READS_MDY)
            month_first = column->name;
    }
    if (day_first.ptr == NULL || month_first.ptr == NULL)
        return OK;
    error_raise(ctx, E_BAD_COPY_FORMAT,
                "the dates disagree: column \"%.*s\" has the day first, and \"%.*s\" the month",
                STR_ARGS(day_first), STR_ARGS(month_first));
    error_hint(ctx, "Use all_varchar => true, and convert each column with to_date().");
    return E_BAD_COPY_FORMAT;
}

static Status ambiguous_list(Ctx *ctx, Str value, Str column)
{
    error_raise(ctx, E_BAD_COPY_FORMAT,
                "\"%.*s\" in column \"%.*s\" may be a list or a number with a decimal comma",
                STR_ARGS(value), STR_ARGS(column));
    error_hint(ctx, "Use decimal_separator => ',' to read a number, or '.' to keep the text.");
    return E_BAD_COPY_FORMAT;
}

/* Semicolons separate fields where the comma is the decimal separator. */
static uint32_t usual_decimal(char delimiter)
{
    return delimiter == ';' ? READS_COMMA : READS_POINT;
}

/* Whether the convention takes a separator in these values for one of groups. */
static bool sees_groups(uint32_t readings, uint32_t decimal)
{
    return !(readings & (decimal == READS_COMMA ? READS_WITHOUT_POINT : READS_WITHOUT_COMMA));
}

/* For a column whose values all read both ways; 0 if that is ambiguous. */
static uint32_t choose_decimal(const Sample *sample, uint32_t seen)
{
    const CsvFormat *format = sample->source->format;
    uint32_t usual = usual_decimal(sample->has_semicolons ? ';' : sample->delimiter);

    if (sample->decimal)
        return sample->decimal;
    if (format->decimal == 0)
        return sees_groups(seen, usual) ? 0 : usual;
    /* Between commas, another column's decimal comma is too unusual to make 1.250 a thousand. */
    bool is_doubtful = format->decimal == READS_COMMA && sample->delimiter == ',';
    return is_doubtful && sees_groups(seen, format->decimal) ? 0 : format->decimal;
}

static Status settle_column(Ctx *ctx, const Sample *sample, uint32_t at)
{
    ForeignSource *source = sample->source;
    CsvFormat *format = source->format;
    ForeignColumn *column = &source->columns.data[at];
    uint32_t seen = format->readings[at], *needed = &format->readings[at];

    if (has_only_dotted_groups(seen) && !source->is_declared && !sample->has_semicolons &&
        format->decimal != READS_COMMA)
        seen = 0;
    if (may_be_lists(sample, seen) && format->decimal == 0)
        return ambiguous_list(ctx, sample->examples[at], column->name);
    if (may_be_lists(sample, seen) && format->decimal == READS_POINT)
        seen = 0;
    Oid detected = csv_type(seen, needed);
    if (format_choices(seen) == DECIMALS ? sample->decimal : sample->order)
        format->shown_by[at] = 0;
    else if (format->shown_by[at] == 0)
        format->shown_by[at] = sample->delimiter;
    if (!source->is_declared)
        column->type = sql_type(detected);
    char category = type_info(column->type.oid)->category;
    if (category == 'N' && source->is_declared && detected != OID_NUMERIC && format->detect) {
        /* The sample shows no separator in this column, but a later value may have one. */
        *needed = format->decimal;
        if (format->decimal == 0) {
            *needed = usual_decimal(sample->delimiter);
            format->shown_by[at] = NOT_SHOWN;
        }
    } else if (category != type_info(detected)->category) {
        *needed = category == 'N' ? format->decimal : 0;
    } else if (detected == OID_NUMERIC && (seen & DECIMALS) == DECIMALS) {
        *needed = choose_decimal(sample, seen);
        if (*needed == 0)
            return ambiguous(ctx, DECIMALS, sample->examples[at], column->name);
    } else if (*needed && (seen & ORDERS)) {
        if (format->order == 0 && !(seen & READS_YEAR_FIRST))
            return ambiguous(ctx, ORDERS, sample->examples[at], column->name);
        *needed |= format->order ? format->order : READS_YEAR_FIRST;
    }
    return OK;
}

/* A pattern replaces the detection of its kind of value, so a column that does not follow it is
   text. */
static void apply_patterns(ForeignSource *source)
{
    CsvFormat *format = source->format;

    for (uint32_t i = 0; i < source->columns.count; i++) {
        uint32_t needed;
        Oid detected = csv_type(format->readings[i], &needed);
        bool is_replaced =
            detected == OID_DATE
                ? source->date_pattern != NULL
                : source->timestamp_pattern && (needed & (READS_TIMESTAMP | READS_TIMESTAMPTZ));
        if (foreign_choose_pattern(source, &source->columns.data[i]) ||
            (is_replaced && !source->is_declared))
            format->readings[i] = 0;
    }
}

static Status describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    CsvFormat *format = source->format = scope_new(scope, CsvFormat);
    Sample *sample = scope_new(scope, Sample);
    GlobMatches files;
    uint32_t sampled = 0;

    sample->source = source;
    TRY(read_options(ctx, scope, source, format));
    sample->decimal = format->decimal;
    sample->order = format->order;
    for (uint32_t i = 0; format->detect && !format->all_text && i < FOREIGN_COLUMNS_MAX; i++)
        format->readings[i] = READS_ANYHOW;
    TRY(foreign_files(ctx, scope, source, &files));
    do {
        TRY(sample_file(ctx, scope, sample, &files.data[sampled++]));
        if (source->unites_names) /* each file has a sample of its own */
            sample->rows = 0;
    } while (sampled < files.count &&
             (source->unites_names || sample->rows < (uint64_t)format->sample_size));
    if (source->columns.count == 0)
        FAIL(ctx, E_BAD_COPY_FORMAT, "file \"%s\" is empty", files.data[0].path);
    source->rows_estimate *= (double)files.count / sampled;
    apply_patterns(source);
    TRY(check_date_orders(ctx, sample));
    format->decimal = format->decimal ? format->decimal : convention(sample, DECIMALS);
    format->order = format->order ? format->order : convention(sample, ORDERS);
    for (uint32_t i = 0; i < source->columns.count; i++) {
        if (source->columns.data[i].pattern == NULL)
            TRY(settle_column(ctx, sample, i));
    }
done:
    return st;
}

// --- scanning -----------------------------------------------------------------------------------

static Status start(Ctx *ctx, Scope *scope, ForeignScan *scan)
{
    Status st = OK;
    CsvFile *f = scan->state = scope_new(scope, CsvFile);

    TRY(open_file(ctx, scope, scan->source, scan->file, f));
    TRY(match_fields(ctx, scope, scan->source, f));
    if (f->format->order)
        scan->io.date_order = f->format->order == READS_DMY ? DATE_ORDER_DMY : DATE_ORDER_MDY;
done:
    return located(ctx, st, scan->file, f);
}

/* Whether a value reads both ways, and only another kind of file has shown the convention. */
static bool is_unproven(const CsvFile *f, uint32_t column, uint32_t readings)
{
    uint32_t needed = f->format->readings[column], choices = format_choices(needed);
    char delimiter = f->layout.dialect.delimiter, shown_by = f->format->shown_by[column];

    if (shown_by == delimiter || shown_by == 0 || !(needed & choices) ||
        (readings & choices) != choices)
        return false;
    if (choices == ORDERS)
        return !(readings & READS_YEAR_FIRST);
    return sees_groups(readings, needed) ||
           (needed != usual_decimal(delimiter) && sees_groups(readings, DECIMALS & ~needed));
}

/* READS_ANYHOW for NULL. In a declared column, a marker such as N/A is NULL only by option. */
static uint32_t field_readings(const CsvFile *f, const CsvField *field, bool is_typed)
{
    if (is_null(f->format, field))
        return READS_ANYHOW;
    uint32_t readings = is_typed ? csv_readings(field->text) : 0;
    if (readings == READS_ANYHOW && f->layout.declared && str_trim(field->text).len)
        return 0;
    return readings;
}

/* After an error: the column, from 1, at which a short row ends; 0 if there is none. */
static uint32_t first_missing_column(const ForeignSource *source, const CsvFile *f)
{
    if (!str_is(str_from(f->fault), FAULT_MISSING))
        return 0;
    for (uint32_t i = 0; i < foreign_stored_count(source); i++) {
        if (f->field_at[i] == f->record.count)
            return i + 1;
    }
    return 0;
}

static Status next(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values, bool *found)
{
    CsvFile *f = scan->state;
    Status st = next_record(ctx, f, found);

    scan->line = f->line + f->input->lines_to_error;
    scan->row_text = f->row_text;
    scan->fault = (ForeignFault){f->fault, st == OK ? 0 : first_missing_column(scan->source, f)};
    for (uint32_t i = 0; st == OK && *found && i < scan->columns_count; i++) {
        uint32_t at = scan->column_at[i], needed = f->format->readings[at];
        const ForeignColumn *column = &scan->source->columns.data[at];
        values[i] = (Str){0};
        if (f->field_at[at] == NOT_FOUND)
            continue;
        const CsvField *field = &f->record.fields[f->field_at[at]];
        uint32_t readings =
            field_readings(f, field, needed || (column->pattern && f->format->detect));
        if (readings == READS_ANYHOW)
            continue;
        if (is_unproven(f, at, readings))
            return ambiguous(ctx, format_choices(needed), field->text, column->name);
        values[i] = csv_field_text(scope, f->layout.dialect, field);
        if (needed & readings & DECIMALS)
            values[i] = csv_plain_number(values[i], needed == READS_COMMA);
        else if (needed)
            values[i] = str_trim(values[i]);
        if ((readings & needed) == needed || scan->source->is_declared)
            continue;
        scan->fault = (ForeignFault){FAULT_CAST, at + 1};
        st = error_raise(
            ctx, E_INVALID_TEXT, "value \"%.*s\" does not fit the %s format of column \"%.*s\"",
            STR_ARGS(values[i]), type_format(scope, column->type), STR_ARGS(column->name));
        error_hint(ctx, SAMPLE_HINT);
    }
    return st;
}

const ForeignReader csv_reader = {
    .name = "read_csv",
    .options = "delimiter, quote, escape, header, skip, null, encoding, decimal_separator, "
               "date_order, all_varchar, sample_size, auto_detect, null_padding, " TEXT_OPTIONS,
    .path_options = TEXT_PATH_OPTIONS,
    .reads_files = true,
    .describe = describe,
    .start = start,
    .next = next,
};
