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
    int64_t skip, sample_size, all_text, detect;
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
    uint32_t *field_at; /* by column of the source */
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

static Status next_record(Ctx *ctx, CsvFile *f, bool *found)
{
    Status st = OK;

    for (*found = f->has_record, f->has_record = false; !*found;) {
        f->line = f->lines_read + 1;
        switch (csv_split(f->layout.dialect, &f->input->rest, f->input->at_end, &f->record)) {
        case CSV_END: return OK;
        case CSV_MALFORMED: FAIL(ctx, E_BAD_COPY_FORMAT, "%s", f->record.problem);
        case CSV_INCOMPLETE: TRY(text_input_more(ctx, f->input)); break;
        case CSV_RECORD: f->lines_read += f->record.lines; *found = is_row(f);
        }
    }
    if (f->layout.width_before_delimiter + 1 == f->record.count &&
        csv_ends_with_delimiter(&f->record))
        f->record.count--;
    if (f->width && f->record.count != f->width)
        FAIL(ctx, E_BAD_COPY_FORMAT,
             "the row has %u fields separated by \"%c\", but the table has %u", f->record.count,
             f->layout.dialect.delimiter, f->width);
done:
    return st;
}

static void name_fields(Scope *scope, CsvFile *f)
{
    StrMap *taken = strmap_new(scope);

    f->names = scope_new_array(scope, Str, f->width + 1);
    for (uint32_t i = 0; i < f->width; i++) {
        Str name = str_trim(csv_field_text(scope, f->layout.dialect, &f->record.fields[i]));
        if (!f->layout.header || name.len == 0)
            name = str_from(scope_printf(scope, "column%u", i + 1));
        while (strmap_get(taken, name))
            name = str_from(scope_printf(scope, "%.*s_%u", STR_ARGS(name), i + 1));
        strmap_put(taken, f->names[i] = name, f);
    }
}

/* Reads up to the first data row. */
static Status open_file(Ctx *ctx, Scope *scope, const ForeignSource *source, const GlobMatch *match,
                        CsvFile *f)
{
    Status st = OK;
    bool found = true;

    f->format = source->format;
    f->layout = f->format->layout;
    TRY(text_input_open(ctx, scope, source, match, &f->input));
    TextInput *in = f->input;
    bool has_hint = f->format->detect && in->rest.len > 5 && memcmp(in->rest.ptr, "sep=", 4) == 0 &&
                    strchr("\r\n", in->rest.ptr[5]) && !strchr("\r\n\"", in->rest.ptr[4]);
    if (has_hint && f->layout.dialect.delimiter == 0) /* Excel's first line */
        f->layout.dialect.delimiter = in->rest.ptr[4];
    while ((int64_t)f->lines_read < MAX(f->format->skip, has_hint) &&
           (in->rest.len || !in->at_end)) {
        if (csv_split((CsvDialect){0}, &in->rest, in->at_end, &f->record) == CSV_RECORD)
            f->lines_read++;
        else
            TRY(text_input_more(ctx, in));
        f->line = f->lines_read + 1;
    }
    if (f->lines_read && !in->at_end)
        TRY(text_input_more(ctx, in));
    TRY(csv_detect(ctx, scope, in->rest, in->at_end, &f->layout));
    for (int64_t i = 0; i < f->layout.titles + f->layout.header && found; i++)
        TRY(next_record(ctx, f, &found));
    f->null_row_width = f->layout.declared ? source->columns.count : 0;
    if (!f->layout.header && found)
        TRY(next_record(ctx, f, &found));
    f->width = found ? f->record.count : 0;
    f->has_record = found && !f->layout.header;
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

/* FOREIGN-2: columns are matched by name. Declared ones may rename the file's, and are then matched
   by position, unless a name contradicts that. Under COPY's rules only the files' headers are
   compared, with each other. */
static Status match_fields(Ctx *ctx, Scope *scope, const ForeignSource *source, CsvFile *f)
{
    Status st = OK;
    const ForeignColumn *columns = source->columns.data, *first = f->format->first_header;
    Str moved = {0};

    if (f->width && f->width != source->columns.count)
        FAIL(ctx, E_BAD_COPY_FORMAT, "the file has %u columns, but the table has %u", f->width,
             source->columns.count);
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
    format->layout = (CsvLayout){.dialect = {.delimiter = format->detect ? 0 : ',', .quote = '"'},
                                 .is_strict = !format->detect,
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
    for (uint32_t i = 0; is_first && i < f->width; i++)
        array_push(scope, &source->columns, (ForeignColumn){.name = str_copy(scope, f->names[i])});
    TRY(match_fields(ctx, scratch, source, f));
    if (format->first_header == NULL && f->layout.header && f->width) {
        format->first_header = scope_new_array(scope, ForeignColumn, f->width);
        for (uint32_t i = 0; i < f->width; i++)
            format->first_header[i].name = str_copy(scope, f->names[f->field_at[i]]);
    }
    if (is_first || sample->delimiter == 0)
        sample->delimiter = f->layout.dialect.delimiter;
    sample->has_semicolons |= f->layout.dialect.delimiter == ';';
    for (; sample->rows < (uint64_t)format->sample_size; sample->rows++) {
        TRY(next_record(ctx, f, &found));
        if (!found)
            break;
        for (uint32_t i = 0; i < f->width; i++) {
            const CsvField *field = &f->record.fields[f->field_at[i]];
            uint32_t had = format->readings[i];
            if (had && !is_null(format, field))
                format->readings[i] &= csv_readings(field->text);
            if (format->readings[i] && format->readings[i] != had)
                sample->examples[i] = str_copy(scope, field->text);
            if ((had ^ format->readings[i]) & format_choices(format->readings[i]))
                format->shown_by[i] = f->layout.dialect.delimiter;
        }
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
    do
        TRY(sample_file(ctx, scope, sample, &files.data[sampled++]));
    while (sampled < files.count && sample->rows < (uint64_t)format->sample_size);
    if (source->columns.count == 0)
        FAIL(ctx, E_BAD_COPY_FORMAT, "file \"%s\" is empty", files.data[0].path);
    source->rows_estimate *= (double)files.count / sampled;
    TRY(check_date_orders(ctx, sample));
    format->decimal = format->decimal ? format->decimal : convention(sample, DECIMALS);
    format->order = format->order ? format->order : convention(sample, ORDERS);
    for (uint32_t i = 0; i < source->columns.count; i++)
        TRY(settle_column(ctx, sample, i));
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
static uint32_t field_readings(const CsvFile *f, const CsvField *field, uint32_t needed)
{
    if (is_null(f->format, field))
        return READS_ANYHOW;
    uint32_t readings = needed ? csv_readings(field->text) : 0;
    if (readings == READS_ANYHOW && f->layout.declared && str_trim(field->text).len)
        return 0;
    return readings;
}

static Status next(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values, bool *found)
{
    CsvFile *f = scan->state;
    Status st = next_record(ctx, f, found);

    scan->line = f->line + f->input->lines_to_error;
    for (uint32_t i = 0; st == OK && *found && i < scan->columns_count; i++) {
        uint32_t at = scan->column_at[i], needed = f->format->readings[at];
        const CsvField *field = &f->record.fields[f->field_at[at]];
        uint32_t readings = field_readings(f, field, needed);
        values[i] = (Str){0};
        if (readings == READS_ANYHOW)
            continue;
        if (is_unproven(f, at, readings))
            return ambiguous(ctx, format_choices(needed), field->text,
                             scan->source->columns.data[at].name);
        values[i] = csv_field_text(scope, f->layout.dialect, field);
        if (needed & readings & DECIMALS)
            values[i] = csv_plain_number(values[i], needed == READS_COMMA);
        else if (needed)
            values[i] = str_trim(values[i]);
        if ((readings & needed) == needed || scan->source->is_declared)
            continue;
        const ForeignColumn *column = &scan->source->columns.data[at];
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
               "date_order, all_varchar, sample_size, auto_detect",
    .reads_files = true,
    .describe = describe,
    .start = start,
    .next = next,
};
