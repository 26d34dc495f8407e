// SPDX-License-Identifier: Apache-2.0
//
// The table of options; see options.h. The values of our own storage parameters are checked by
// catalog/table_layout.c.
#include "commands/options.h"

#include "types/io.h"

#include <math.h>

typedef enum ValueKind {
    VALUE_TEXT,
    VALUE_BOOL,
    VALUE_BOOL_OR_AUTO,
    VALUE_NUMBER,
    VALUE_INTEGER,
    VALUE_TABLESPACE
} ValueKind;

typedef struct OptionInfo {
    const char *name;
    unsigned uses;
    ValueKind kind;
    double low, high;
} OptionInfo;

static const OptionInfo known_options[] = {
    {"tier", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"compression", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"row_group_rows", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"bloom", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"shard_key", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"shards", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"replicas", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"colocate_with", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"regions", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"reference", OPTION_TABLE, VALUE_BOOL, 0, 0},
    {"incremental", OPTION_TABLE, VALUE_BOOL, 0, 0},
    {"expire_column", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"expire_after", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"expire_awaits", OPTION_TABLE, VALUE_NUMBER, 1, INT32_MAX},
    {"iceberg", OPTION_TABLE, VALUE_BOOL_OR_AUTO, 0, 0},
    {"iceberg_retention_seconds", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"multi_writer", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"conflict_function", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"counter_columns", OPTION_TABLE, VALUE_TEXT, 0, 0},
    {"fillfactor", OPTION_TABLE | OPTION_INDEX, VALUE_NUMBER, 10, 100},
    {"deduplicate_items", OPTION_INDEX, VALUE_BOOL, 0, 0},
    {"fastupdate", OPTION_INDEX, VALUE_BOOL, 0, 0},
    {"gin_pending_list_limit", OPTION_INDEX, VALUE_NUMBER, 64, INT32_MAX},
    {"buffering", OPTION_INDEX, VALUE_TEXT, 0, 0},
    {"pages_per_range", OPTION_INDEX, VALUE_NUMBER, 1, 131072},
    {"autosummarize", OPTION_INDEX, VALUE_BOOL, 0, 0},
    {"m", OPTION_HNSW, VALUE_INTEGER, 2, 100},
    {"ef_construction", OPTION_HNSW, VALUE_INTEGER, 4, 1000},
    {"lists", OPTION_IVFFLAT, VALUE_INTEGER, 1, 32768},
    {"oids", OPTION_TABLE, VALUE_BOOL, 0, 0},
    {"autovacuum_enabled", OPTION_TABLE, VALUE_BOOL, 0, 0},
    {"user_catalog_table", OPTION_TABLE, VALUE_BOOL, 0, 0},
    {"vacuum_truncate", OPTION_TABLE, VALUE_BOOL, 0, 0},
    {"vacuum_index_cleanup", OPTION_TABLE, VALUE_BOOL_OR_AUTO, 0, 0},
    {"parallel_workers", OPTION_TABLE, VALUE_NUMBER, 0, 1024},
    {"toast_tuple_target", OPTION_TABLE, VALUE_NUMBER, 128, 8160},
    {"log_autovacuum_min_duration", OPTION_TABLE, VALUE_NUMBER, -1, INT32_MAX},
    {"autovacuum_vacuum_threshold", OPTION_TABLE, VALUE_NUMBER, 0, INT32_MAX},
    {"autovacuum_vacuum_insert_threshold", OPTION_TABLE, VALUE_NUMBER, -1, INT32_MAX},
    {"autovacuum_analyze_threshold", OPTION_TABLE, VALUE_NUMBER, 0, INT32_MAX},
    {"autovacuum_vacuum_scale_factor", OPTION_TABLE, VALUE_NUMBER, 0, 100},
    {"autovacuum_vacuum_insert_scale_factor", OPTION_TABLE, VALUE_NUMBER, 0, 100},
    {"autovacuum_analyze_scale_factor", OPTION_TABLE, VALUE_NUMBER, 0, 100},
    {"autovacuum_vacuum_cost_delay", OPTION_TABLE, VALUE_NUMBER, 0, 100},
    {"autovacuum_vacuum_cost_limit", OPTION_TABLE, VALUE_NUMBER, 0, INT32_MAX},
    {"autovacuum_freeze_min_age", OPTION_TABLE, VALUE_NUMBER, 0, INT32_MAX},
    {"autovacuum_freeze_max_age", OPTION_TABLE, VALUE_NUMBER, 0, INT32_MAX},
    {"autovacuum_freeze_table_age", OPTION_TABLE, VALUE_NUMBER, 0, INT32_MAX},
    {"autovacuum_multixact_freeze_min_age", OPTION_TABLE, VALUE_NUMBER, 0, INT32_MAX},
    {"autovacuum_multixact_freeze_max_age", OPTION_TABLE, VALUE_NUMBER, 0, INT32_MAX},
    {"autovacuum_multixact_freeze_table_age", OPTION_TABLE, VALUE_NUMBER, 0, INT32_MAX},
    {"n_distinct", OPTION_COLUMN, VALUE_NUMBER, -1, INFINITY},
    {"n_distinct_inherited", OPTION_COLUMN, VALUE_NUMBER, -1, INFINITY},
    {"verbose", OPTION_VACUUM | OPTION_ANALYZE | OPTION_REINDEX | OPTION_CLUSTER, VALUE_BOOL, 0, 0},
    {"skip_locked", OPTION_VACUUM | OPTION_ANALYZE, VALUE_BOOL, 0, 0},
    {"analyze", OPTION_VACUUM, VALUE_BOOL, 0, 0},
    {"erase", OPTION_VACUUM, VALUE_BOOL, 0, 0},
    {"freeze", OPTION_VACUUM, VALUE_BOOL, 0, 0},
    {"full", OPTION_VACUUM, VALUE_BOOL, 0, 0},
    {"disable_page_skipping", OPTION_VACUUM, VALUE_BOOL, 0, 0},
    {"process_toast", OPTION_VACUUM, VALUE_BOOL, 0, 0},
    {"skip_database_stats", OPTION_VACUUM, VALUE_BOOL, 0, 0},
    {"only_database_stats", OPTION_VACUUM, VALUE_BOOL, 0, 0},
    {"truncate", OPTION_VACUUM, VALUE_BOOL, 0, 0},
    {"index_cleanup", OPTION_VACUUM, VALUE_BOOL_OR_AUTO, 0, 0},
    {"parallel", OPTION_VACUUM, VALUE_NUMBER, 0, 1024},
    {"upgrade", OPTION_REINDEX, VALUE_BOOL, 0, 0},
    {"repair", OPTION_REINDEX, VALUE_BOOL, 0, 0},
    {"concurrently", OPTION_REINDEX, VALUE_BOOL, 0, 0},
    {"tablespace", OPTION_REINDEX, VALUE_TABLESPACE, 0, 0},
};

static const OptionInfo *find_option(const AstOption *option, OptionUse use)
{
    if (option->space.len && (use != OPTION_TABLE || !str_is(option->space, "toast")))
        return NULL;
    for (size_t i = 0; i < ARRAY_COUNT(known_options); i++) {
        if ((known_options[i].uses & use) && str_is(option->name, known_options[i].name))
            return &known_options[i];
    }
    return NULL;
}

static bool is_valid(Scope *scope, const OptionInfo *info, Str text)
{
    bool is_number = info->kind == VALUE_NUMBER || info->kind == VALUE_INTEGER;
    Datum value;
    Ctx ctx;

    if (info->kind == VALUE_TABLESPACE)
        return str_is(text, "pg_default");
    for (size_t i = 0; info->kind == VALUE_INTEGER && i < text.len; i++) {
        if (text.ptr[i] < '0' || text.ptr[i] > '9')
            return false;
    }
    if (info->kind == VALUE_TEXT ||
        (info->kind == VALUE_BOOL_OR_AUTO && str_equal_nocase(text, STR("auto"))))
        return true;
    ctx_init(&ctx);
    Status st =
        type_input(&ctx, scope, sql_type(is_number ? OID_FLOAT8 : OID_BOOL), text, NULL, &value);
    ctx_free(&ctx);
    return st == OK && (!is_number || (value.float64 >= info->low && value.float64 <= info->high));
}

Status options_check(Ctx *ctx, Scope *scope, const AstList *options, OptionUse use)
{
    Status st = OK;
    bool of_command = use >= OPTION_VACUUM;
    Status invalid = of_command ? E_SYNTAX : E_INVALID_PARAMETER_VALUE;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        const OptionInfo *info = find_option(option, use);
        Str text = STR("true");
        bool enabled = false;
        if (info == NULL)
            FAIL(ctx, invalid, "unrecognized %s \"%.*s\"", of_command ? "option" : "parameter",
                 (int)option->name.len, option->name.ptr);
        if (option->value)
            TRY(ast_option_string(ctx, scope, option, &text));
        if (!is_valid(scope, info, text))
            FAIL(ctx, invalid, "invalid value for option \"%s\": %.*s", info->name, (int)text.len,
                 text.ptr);
        if (str_is(option->name, "oids"))
            TRY(ast_option_bool(ctx, option, &enabled));
        if (enabled)
            FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "tables declared WITH OIDS are not supported");
    }
done:
    return st;
}

Status options_check_compression(Ctx *ctx, Str name)
{
    if (name.ptr == NULL || str_is(name, "default") || str_is(name, "pglz") || str_is(name, "lz4"))
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "invalid compression method \"%.*s\"",
                       (int)name.len, name.ptr);
}

Status options_check_storage(Ctx *ctx, Str name)
{
    static const char *const known[] = {"plain", "external", "extended", "main", "default"};
    bool found = name.ptr == NULL;

    for (size_t i = 0; i < ARRAY_COUNT(known) && !found; i++)
        found = str_equal_nocase(name, str_from(known[i]));
    if (found)
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "invalid storage type \"%.*s\"",
                       (int)name.len, name.ptr);
}
