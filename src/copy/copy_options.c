// SPDX-License-Identifier: Apache-2.0
//
// COPY's options, with PostgreSQL's checks and messages. See copy_format.h.
// The contract, and which thread may call, stands in the header.
#include "copy/copy_format.h"

static Status one_char(Ctx *ctx, Scope *scope, const AstOption *option, const char *what, char *out)
{
    Status st = OK;
    Str text;

    TRY(ast_option_string(ctx, scope, option, &text));
    if (text.len != 1)
        FAIL(ctx, text.len > 1 ? E_FEATURE_NOT_SUPPORTED : E_INVALID_PARAMETER_VALUE,
             "COPY %s must be a single one-byte character", what);
    *out = text.ptr[0];
done:
    return st;
}

static Status column_list(Ctx *ctx, const AstOption *option, bool *all, AstNames *out)
{
    if (ast_is(option->value, AST_STAR)) {
        *all = true;
        return OK;
    }
    if (!ast_is(option->value, AST_NAME_LIST))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "argument to option \"%.*s\" must be a list of column names",
                           (int)option->name.len, option->name.ptr);
    *out = ((const AstNameList *)option->value)->names;
    return OK;
}

static Status read_format(Ctx *ctx, Scope *scope, const AstOption *option, CopyOptions *out)
{
    Status st = OK;
    Str name;

    TRY(ast_option_string(ctx, scope, option, &name));
    if (str_is(name, "text"))
        out->format = COPY_TEXT;
    else if (str_is(name, "csv"))
        out->format = COPY_CSV;
    else if (str_is(name, "parquet"))
        out->format = COPY_PARQUET;
    else if (str_is(name, "binary"))
        out->format = COPY_BINARY;
    else if (str_is(name, "json"))
        out->format = COPY_JSON;
    else
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "COPY format \"%.*s\" not recognized", (int)name.len,
             name.ptr);
done:
    return st;
}

static Status read_header(Ctx *ctx, Scope *scope, const AstOption *option, bool is_from,
                          CopyOptions *out)
{
    Status st = OK;
    Str text;
    bool on;

    if (option->value && ast_option_string(ctx, scope, option, &text) == OK &&
        str_equal_nocase(text, STR("match"))) {
        if (!is_from)
            FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "cannot use \"match\" with HEADER in COPY TO");
        out->header = COPY_HEADER_MATCH;
        return OK;
    }
    error_clear(ctx);
    TRY(ast_option_bool(ctx, option, &on));
    out->header = on ? COPY_HEADER_SKIP : COPY_HEADER_NONE;
done:
    return st;
}

static bool is_parquet_option(Str name)
{
    return str_is(name, "compression") || str_is(name, "compression_level") ||
           str_is(name, "row_group_size");
}

static Status read_parquet_option(Ctx *ctx, Scope *scope, const AstOption *option, CopyOptions *out)
{
    Status st = OK;
    Str text;
    int64_t number;

    if (str_is(option->name, "compression")) {
        TRY(ast_option_string(ctx, scope, option, &text));
        if (!compress_by_name(text, &out->compression)) {
            st = error_raise(ctx, E_INVALID_PARAMETER_VALUE, "compression \"%.*s\" not recognized",
                             (int)text.len, text.ptr);
            error_hint(ctx, "Available are snappy, zstd, lz4, gzip and none.");
        }
        goto done;
    }
    TRY(ast_option_int64(ctx, option, &number));
    if (number < 1 || number > INT32_MAX)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "%.*s must be a positive integer",
             (int)option->name.len, option->name.ptr);
    if (str_is(option->name, "compression_level"))
        out->compression_level = (int32_t)number;
    else
        out->group_rows = (uint32_t)number;
done:
    return st;
}

static bool is_partition_option(Str name)
{
    return str_is(name, "partition_by") || str_is(name, "write_partition_columns") ||
           str_is(name, "append");
}

static Status read_partition_option(Ctx *ctx, Scope *scope, const AstOption *option,
                                    CopyOptions *out)
{
    if (str_is(option->name, "append"))
        return ast_option_bool(ctx, option, &out->appends);
    if (str_is(option->name, "write_partition_columns"))
        return ast_option_bool(ctx, option, &out->writes_partition_columns);
    if (ast_is(option->value, AST_NAME_LIST)) {
        out->partition_by = ((const AstNameList *)option->value)->names;
        return OK;
    }
    out->partition_by = (AstNames){.count = 1, .items = scope_new(scope, Str)};
    return ast_option_string(ctx, scope, option, &out->partition_by.items[0]);
}

static Status check_partitions(Ctx *ctx, const AstList *options, bool is_from, CopyOptions *o)
{
    Status st = OK;

    if (o->partition_by.count == 0) {
        if (o->appends || o->writes_partition_columns)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "COPY %s requires PARTITION_BY",
                 o->appends ? "APPEND" : "WRITE_PARTITION_COLUMNS");
        return OK;
    }
    if (is_from || o->format == COPY_BINARY)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "COPY PARTITION_BY cannot be used %s",
             is_from ? "with COPY FROM" : "in BINARY mode");
    if (o->format == COPY_PARQUET)
        return OK;
    if (ast_option_find(options, "compression") == NULL)
        o->compression = COMPRESSION_NONE;
    if (o->compression == COMPRESSION_SNAPPY || o->compression == COMPRESSION_LZ4)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "text files can be compressed with gzip or zstd");
done:
    return st;
}

/* Options of one kind of format given with the other. */
static Status check_format(Ctx *ctx, const AstList *options, const CopyOptions *o)
{
    for (uint32_t i = 0; i < options->count; i++) {
        Str name = ((const AstOption *)options->items[i])->name;
        bool fits_all = str_is(name, "format") || is_partition_option(name) ||
                        (o->partition_by.count && str_is(name, "compression"));
        bool fits = o->format == COPY_JSON ? str_is(name, "encoding")
                                           : is_parquet_option(name) == (o->format == COPY_PARQUET);
        if (!fits_all && !fits)
            return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                               "COPY option \"%.*s\" is not available with this format",
                               (int)name.len, name.ptr);
    }
    return OK;
}

/* The position of the option's value among the words, of which the first is the option's name. */
static Status read_choice(Ctx *ctx, Scope *scope, const AstOption *option, const char *const *words,
                          int *out)
{
    Status st = OK;
    Str text;

    TRY(ast_option_string(ctx, scope, option, &text));
    for (*out = 1; words[*out]; ++*out) {
        if (str_equal_nocase(text, str_from(words[*out])))
            return OK;
    }
    FAIL(ctx, E_INVALID_PARAMETER_VALUE, "COPY %s \"%.*s\" not recognized", words[0], (int)text.len,
         text.ptr);
done:
    return st;
}

static Status read_error_option(Ctx *ctx, Scope *scope, const AstOption *option, bool is_from,
                                CopyOptions *out)
{
    static const CopyLog logs[] = {[1] = COPY_LOG_COUNT, COPY_LOG_SILENT, COPY_LOG_ROWS};
    Status st = OK;
    int choice;
    Str text;

    if (str_is(option->name, "log_verbosity")) {
        TRY(read_choice(ctx, scope, option,
                        (const char *[]){"LOG_VERBOSITY", "default", "silent", "verbose", NULL},
                        &choice));
        out->log = logs[choice];
    } else if (str_is(option->name, "on_error")) {
        if (!is_from)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "COPY ON_ERROR cannot be used with COPY TO");
        TRY(read_choice(ctx, scope, option, (const char *[]){"ON_ERROR", "ignore", "stop", NULL},
                        &choice));
        out->skips_errors = choice == 1;
    } else {
        Datum limit;
        TRY(ast_option_string(ctx, scope, option, &text));
        TRY(type_input(ctx, scope, sql_type(OID_INT8), text, NULL, &limit));
        if (limit.int64 <= 0)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "REJECT_LIMIT (%lld) must be greater than zero",
                 (long long)limit.int64);
        out->reject_limit = limit.int64;
    }
done:
    return st;
}

static Status read_option(Ctx *ctx, Scope *scope, const AstOption *option, bool is_from,
                          CopyOptions *out)
{
    Status st = OK;
    Str name = option->name;
    Str text;
    bool ignored;

    if (str_is(name, "format"))
        return read_format(ctx, scope, option, out);
    if (is_parquet_option(name))
        return read_parquet_option(ctx, scope, option, out);
    if (is_partition_option(name))
        return read_partition_option(ctx, scope, option, out);
    if (str_is(name, "header"))
        return read_header(ctx, scope, option, is_from, out);
    if (str_is(name, "delimiter"))
        return one_char(ctx, scope, option, "delimiter", &out->delimiter);
    if (str_is(name, "quote"))
        return one_char(ctx, scope, option, "quote", &out->quote);
    if (str_is(name, "escape"))
        return one_char(ctx, scope, option, "escape", &out->escape);
    if (str_is(name, "null"))
        return ast_option_string(ctx, scope, option, &out->null);
    if (str_is(name, "default"))
        return ast_option_string(ctx, scope, option, &out->default_marker);
    if (str_is(name, "on_error") || str_is(name, "reject_limit") || str_is(name, "log_verbosity"))
        return read_error_option(ctx, scope, option, is_from, out);
    if (str_is(name, "freeze"))
        return ast_option_bool(ctx, option, &ignored);
    if (str_is(name, "force_quote"))
        return column_list(ctx, option, &out->force_quote_all, &out->force_quote);
    if (str_is(name, "force_not_null"))
        return column_list(ctx, option, &out->force_not_null_all, &out->force_not_null);
    if (str_is(name, "force_null"))
        return column_list(ctx, option, &out->force_null_all, &out->force_null);
    if (!str_is(name, "encoding"))
        FAIL(ctx, E_SYNTAX, "option \"%.*s\" not recognized", (int)name.len, name.ptr);
    TRY(ast_option_string(ctx, scope, option, &text));
    out->encoding = encoding_find(text);
    if (out->encoding == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "argument to option \"encoding\" must be a valid encoding name");
done:
    return st;
}

static bool has_char(Str text, char c)
{
    return text.len && memchr(text.ptr, c, text.len) != NULL;
}

static Status check(Ctx *ctx, const CopyOptions *o, bool is_from)
{
    static const char forbidden[] = "\\.abcdefghijklmnopqrstuvwxyz0123456789";
    bool csv = o->format == COPY_CSV;

    if (o->delimiter == '\n' || o->delimiter == '\r')
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "COPY delimiter cannot be newline or carriage return");
    if (has_char(o->null, '\n') || has_char(o->null, '\r'))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "COPY null representation cannot use newline or carriage return");
    if (!csv && strchr(forbidden, o->delimiter))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "COPY delimiter cannot be \"%c\"",
                           o->delimiter);
    if (csv && o->delimiter == o->quote)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "COPY delimiter and quote must be different");
    if (has_char(o->null, o->delimiter))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "COPY delimiter must not appear in the NULL specification");
    if (csv && has_char(o->null, o->quote))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "CSV quote character must not appear in the NULL specification");
    if (!csv && (o->force_quote_all || o->force_quote.count))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "COPY force quote available only in CSV mode");
    if (is_from && (o->force_quote_all || o->force_quote.count))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "COPY force quote only available using COPY TO");
    if ((!csv || !is_from) && (o->force_not_null_all || o->force_not_null.count ||
                               o->force_null_all || o->force_null.count))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "COPY force null and force not null are only available in CSV mode "
                           "using COPY FROM");
    return OK;
}

static Status check_default(Ctx *ctx, const CopyOptions *o, bool is_from)
{
    Status st = OK;
    Str marker = o->default_marker;

    if (marker.ptr == NULL)
        return OK;
    if (o->format == COPY_BINARY)
        FAIL(ctx, E_SYNTAX, "cannot specify DEFAULT in BINARY mode");
    if (has_char(marker, '\n') || has_char(marker, '\r'))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "COPY default representation cannot use newline or carriage return");
    if (!is_from)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "COPY DEFAULT cannot be used with COPY TO");
    if (has_char(marker, o->delimiter))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "COPY delimiter character must not appear in the DEFAULT specification");
    if (o->format == COPY_CSV && has_char(marker, o->quote))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "CSV quote character must not appear in the DEFAULT specification");
    if (str_equal(marker, o->null))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "NULL specification and DEFAULT specification cannot be the same");
done:
    return st;
}

Status copy_options(Ctx *ctx, Scope *scope, const AstList *options, bool is_from, CopyOptions *out)
{
    Status st = OK;

    *out = (CopyOptions){.compression = COMPRESSION_SNAPPY};
    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        if (ast_option_find(options, str_to_c(scope, option->name)) != option)
            FAIL(ctx, E_SYNTAX, "conflicting or redundant options");
        TRY(read_option(ctx, scope, option, is_from, out));
    }
    TRY(check_format(ctx, options, out));
    TRY(check_partitions(ctx, options, is_from, out));
    if (out->format == COPY_JSON && is_from) {
        st = error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "COPY FROM does not read JSON");
        error_hint(ctx, "Use INSERT with a query on read_json().");
    }
    if (out->format == COPY_PARQUET || out->format == COPY_JSON)
        goto done;
    bool csv = out->format == COPY_CSV;
    if (out->format == COPY_BINARY && (out->delimiter || out->null.ptr))
        FAIL(ctx, E_SYNTAX, "cannot specify %s in BINARY mode",
             out->delimiter ? "DELIMITER" : "NULL");
    if (out->format == COPY_BINARY && out->header != COPY_HEADER_NONE)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "cannot specify HEADER in BINARY mode");
    if (!csv && (out->quote || out->escape))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "COPY %s available only in CSV mode",
             out->quote ? "quote" : "escape");
    if (out->delimiter == 0)
        out->delimiter = csv ? ',' : '\t';
    if (out->null.ptr == NULL)
        out->null = csv ? STR("") : STR("\\N");
    if (out->quote == 0)
        out->quote = '"';
    if (out->escape == 0)
        out->escape = out->quote;
    TRY(check(ctx, out, is_from));
    TRY(check_default(ctx, out, is_from));
    if (out->format == COPY_BINARY && out->skips_errors)
        FAIL(ctx, E_SYNTAX, "only ON_ERROR STOP is allowed in BINARY mode");
    if (out->reject_limit && !out->skips_errors)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "COPY REJECT_LIMIT requires ON_ERROR to be set to IGNORE");
done:
    return st;
}

bool copy_names_include(const AstNames *names, Str name)
{
    for (uint32_t i = 0; i < names->count; i++) {
        if (str_equal(names->items[i], name))
            return true;
    }
    return false;
}
