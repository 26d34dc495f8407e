// SPDX-License-Identifier: Apache-2.0
//
// JSON_EXISTS, JSON_VALUE, JSON_QUERY and JSON_TABLE, whose columns are the first three.
// See sql_json.h for their arguments.
#include "func/json/path.h"
#include "func/json/sql_json.h"
#include "func/json_out.h"
#include "types/record.h"

static int32_t options_of(const Datum *entry)
{
    return entry[JSON_ENTRY_OPTIONS].int32;
}

/* Datetimes keep their type, so that paths can compare them. */
static Status pass_variable(PathRun *run, const Datum *value, PathItem *out)
{
    Status st = OK;
    StrBuf *text = kernel_buffer(run->call);
    PathItems one = {out, 0, 1};

    json_append_datum(text, kernel_io(run->call), value);
    TRY(jsonb_put_text(run->call->ctx, path_builder(run), strbuf_str(text)));
    TRY(path_built(run, NULL, &one));
    if (value->is_null || type_info(value->type.oid)->category != 'D')
        return OK;
    one.count = 0;
    st = path_method(run, &(PathNode){.kind = PATH_DATETIME}, *out, &one);
    if (path_suppress(run, st)) /* infinity stays a string */
        st = OK;
done:
    return st;
}

/* Reads the header, and finds the first entry. */
static Status start(FuncCall *call, const Datum *arg, PathRun *run, const Datum **entry)
{
    Status st = OK;

    if (call->args_count < JSON_HEADER_VARIABLES + JSON_ENTRY_ARGS)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED, "%s cannot be called directly", call->func->name);
    uint32_t count = (uint32_t)arg[JSON_HEADER_VARIABLES_COUNT].int32;
    PathVariable *variables = scope_new_array(call->scope, PathVariable, count + 1);

    *run = (PathRun){.call = call, .passed = variables, .passed_count = count};
    *entry = &arg[JSON_HEADER_VARIABLES];
    for (uint32_t i = 0; i < count; i++, *entry += 2) {
        variables[i].name = datum_str(*entry);
        TRY(pass_variable(run, *entry + 1, &variables[i].value));
    }
done:
    return st;
}

static void aim(PathRun *run, const JsonPath *path, Str document)
{
    run->path = path;
    run->root = document;
    run->current = (PathItem){.json = document};
    run->lenient = !path->strict;
}

// --- one value ---------------------------------------------------------------------------------

static Status wrong_count(PathRun *run, const Datum *entry, Status status)
{
    FuncCall *call = run->call;
    bool is_query = options_of(entry) & JSON_GIVES_DOCUMENT;
    const char *where = is_query ? "in JSON_QUERY" : "in JSON_VALUE";

    if (!entry[JSON_ENTRY_NAME].is_null)
        where = scope_printf(call->scope, "for column \"%s\"",
                             str_to_c(call->scope, datum_str(&entry[JSON_ENTRY_NAME])));
    error_raise(call->ctx, status, "JSON path expression %s must return single %s", where,
                is_query ? "item when no wrapper is requested" : "scalar item");
    if (is_query)
        error_hint(call->ctx, "Use the WITH WRAPPER clause to wrap SQL/JSON items into an array.");
    return status;
}

/* ON ERROR covers whatever a type's input says of a value, which is not always a data exception. */
static Status after_input(PathRun *run, const Datum *entry, Status status, Datum *out)
{
    if (status == OK || options_of(entry) & JSON_RAISES_ON_ERROR || !error_blames_value(status))
        return status;
    error_clear(run->call->ctx);
    *out = entry[JSON_ENTRY_ON_ERROR];
    return OK;
}

static Status from_text(PathRun *run, const Datum *entry, Str text, Datum *out)
{
    FuncCall *call = run->call;
    SqlType type = {entry[JSON_ENTRY_ON_ERROR].type.oid, entry[JSON_ENTRY_NUMBER].int32};
    Status st = type_input(call->ctx, call->scope, type, str_from(str_to_c(call->scope, text)),
                           kernel_io(call), out);

    if (st == OK)
        *out = element_from_datum(*out);
    return after_input(run, entry, st, out);
}

static Status from_document(PathRun *run, const Datum *entry, Str json, Datum *out)
{
    SqlType type = {entry[JSON_ENTRY_ON_ERROR].type.oid, entry[JSON_ENTRY_NUMBER].int32};
    bool is_string = jsonb_kind(json) == JSON_STRING;
    StrBuf *text = kernel_buffer(run->call);

    if (is_string && options_of(entry) & JSON_OMITS_QUOTES)
        return from_text(run, entry, jsonb_string(json), out);
    if (type.oid == OID_JSONB) {
        *out = datum_string(OID_JSONB, json);
        return OK;
    }
    if (!is_string && (type_is_row(type.oid) || type_info(type.oid)->element)) {
        *out = datum_null(type);
        return after_input(run, entry, json_populate_value(run->call, json_value(json, true), out),
                           out);
    }
    jsonb_print(text, json, false);
    if (type.oid == OID_BYTEA) {
        *out = datum_string(OID_BYTEA, strbuf_str(text));
        return OK;
    }
    return from_text(run, entry, strbuf_str(text), out);
}

static Status give_document(PathRun *run, const Datum *entry, const PathItems *found, Datum *out)
{
    Status st = OK;
    PathItem wrapped;
    size_t bytes = 0;

    if (!(options_of(entry) & (found->count == 1 ? JSON_WRAPS_ONE : JSON_WRAPS_SEVERAL)))
        return found->count == 1 ? from_document(run, entry, found->data[0].json, out)
                                 : wrong_count(run, entry, E_JSON_SEVERAL_ITEMS);
    for (uint32_t i = 0; i < found->count; i++)
        bytes += found->data[i].json.len;
    if (bytes > TEXT_BYTES_MAX)
        FAIL(run->call->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "jsonpath results exceed the maximum size of a value");
    TRY(scope_charge(run->call->ctx, run->call->scope, bytes));
    jsonb_put_open(path_builder(run), false);
    for (uint32_t i = 0; i < found->count; i++)
        jsonb_put(run->builder, found->data[i].json);
    jsonb_put_close(run->builder);
    TRY(path_built(run, NULL, &(PathItems){&wrapped, 0, 1}));
    TRY(from_document(run, entry, wrapped.json, out));
done:
    return st;
}

static Status give_scalar(PathRun *run, const Datum *entry, const PathItems *found, Datum *out)
{
    PathItem item = found->data[0];
    JsonKind kind = jsonb_kind(item.json);
    SqlType type = entry[JSON_ENTRY_ON_ERROR].type;
    StrBuf *text = kernel_buffer(run->call);

    if (found->count > 1 || kind >= JSON_ARRAY)
        return wrong_count(run, entry,
                           found->count > 1 ? E_JSON_SEVERAL_ITEMS : E_JSON_SCALAR_REQUIRED);
    if (kind == JSON_NULL) {
        *out = datum_null(type);
        return OK;
    }
    if (type.oid == OID_JSON || type.oid == OID_JSONB || kind == JSON_NUMBER) {
        jsonb_print(text, item.json, false);
    } else if (kind == JSON_BOOL) {
        strbuf_append_c(text, jsonb_bool(item.json) ? "t" : "f");
    } else if (item.datetime) {
        Datum moment;
        Status st = type_input(run->call->ctx, run->call->scope, sql_type(item.datetime),
                               jsonb_string(item.json), kernel_io(run->call), &moment);
        if (st != OK)
            return st;
        type_output_datum(text, &moment, kernel_io(run->call));
    } else {
        return from_text(run, entry, jsonb_string(item.json), out);
    }
    return from_text(run, entry, strbuf_str(text), out);
}

static Status give_exists(PathRun *run, const Datum *entry, Datum *out)
{
    bool exists;
    Status st = path_exists(run, run->path->root, run->current, &exists);

    if (st != OK)
        return st;
    if (entry[JSON_ENTRY_ON_ERROR].type.oid == OID_INT4)
        return from_text(run, entry, exists ? STR("1") : STR("0"), out);
    return from_text(run, entry, exists ? STR("true") : STR("false"), out);
}

static Status no_item(PathRun *run, const Datum *entry)
{
    const Datum *name = &entry[JSON_ENTRY_NAME];

    if (name->is_null)
        return error_raise(run->call->ctx, E_JSON_NO_ITEM,
                           "no SQL/JSON item found for specified path");
    return error_raise(run->call->ctx, E_JSON_NO_ITEM,
                       "no SQL/JSON item found for specified path of column \"%s\"",
                       str_to_c(run->call->scope, datum_str(name)));
}

static Status evaluate(PathRun *run, const Datum *entry, Datum *out)
{
    int32_t options = options_of(entry);
    PathItems found = {0};
    Status st = options & JSON_GIVES_EXISTS
                    ? give_exists(run, entry, out)
                    : path_execute(run, run->path->root, run->current, &found);

    if (st == OK && !(options & JSON_GIVES_EXISTS)) {
        if (found.count == 0 && options & JSON_RAISES_ON_EMPTY)
            return no_item(run, entry);
        if (found.count == 0)
            *out = entry[JSON_ENTRY_ON_EMPTY];
        else
            st = (options & JSON_GIVES_DOCUMENT ? give_document : give_scalar)(run, entry, &found,
                                                                               out);
    }
    if (options & JSON_RAISES_ON_ERROR || !path_suppress(run, st))
        return st;
    *out = entry[JSON_ENTRY_ON_ERROR];
    return OK;
}

DATUM_KERNEL(func_json_query)
{
    Status st = OK;
    const Datum *entry;
    PathRun run;
    void *path;

    TRY(start(call, arg, &run, &entry));
    if (arg[JSON_HEADER_DOCUMENT].is_null || entry[JSON_ENTRY_PATH].is_null)
        return kernel_return_null(out);
    TRY(kernel_compiled(call, datum_str(&entry[JSON_ENTRY_PATH]), path_compile, &path));
    aim(&run, path, datum_str(&arg[JSON_HEADER_DOCUMENT]));
    TRY(evaluate(&run, entry, out));
done:
    return st;
}

// --- JSON_TABLE --------------------------------------------------------------------------------

typedef struct TableRun {
    FuncCall *call;
    PathRun base; /* with the variables */
    const Datum *entries;
    JsonPath *paths;    /* by entry */
    uint32_t *field_at; /* by entry: how many columns come before it */
    Datum *fields;
    uint32_t fields_count;
    DatumList *rows;
} TableRun;

static const Datum *entry_at(const TableRun *t, uint32_t at)
{
    return t->entries + (size_t)at * JSON_ENTRY_ARGS;
}

/* The entry after this one and those under it. */
static uint32_t next_entry(const TableRun *t, uint32_t at)
{
    const Datum *entry = entry_at(t, at);

    return at + 1 +
           (options_of(entry) & JSON_GIVES_ROWS ? (uint32_t)entry[JSON_ENTRY_NUMBER].int32 : 0);
}

static Status add_rows(TableRun *t, Scope *outer, uint32_t at, Str document);

/* A row of each nested path in turn, or one row if they have none. */
static Status add_item(TableRun *t, FuncCall *scratch, uint32_t at, Str item, uint32_t number)
{
    Status st = OK;
    uint32_t end = next_entry(t, at), rows_before = t->rows->count;
    PathRun run = t->base;
    Datum row = {.type = sql_type(OID_RECORD)};

    run.call = scratch;
    for (uint32_t i = at + 1; i < end; i = next_entry(t, i)) {
        const Datum *entry = entry_at(t, i);
        Datum *field = &t->fields[t->field_at[i]];
        if (options_of(entry) & JSON_GIVES_ORDINALITY) {
            *field = (Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)number};
        } else if (!(options_of(entry) & JSON_GIVES_ROWS)) {
            aim(&run, &t->paths[i], item);
            TRY(evaluate(&run, entry, field));
        }
    }
    for (uint32_t i = at + 1; i < end; i = next_entry(t, i)) {
        if (options_of(entry_at(t, i)) & JSON_GIVES_ROWS)
            TRY(add_rows(t, scratch->scope, i, item));
    }
    if (t->rows->count > rows_before)
        return OK;
    TRY(record_make(t->call->ctx, t->call->scope, t->fields, t->fields_count, (Str){0},
                    &row.string));
    TRY(kernel_push(t->call, t->rows, row));
done:
    return st;
}

/* Leaves the columns under the path NULL. */
static Status add_rows(TableRun *t, Scope *outer, uint32_t at, Str document)
{
    FuncCall search = *t->call, scratch = *t->call;
    PathRun run = t->base;
    PathItems found = {0};

    search.scope = scope_open(outer, "row path");
    scratch.scope = scope_open(search.scope, "row");
    run.call = &search;
    aim(&run, &t->paths[at], document);
    Status st = path_execute(&run, run.path->root, run.current, &found);
    if (!(options_of(entry_at(t, at)) & JSON_RAISES_ON_ERROR) && path_suppress(&run, st)) {
        st = OK;
        found.count = 0;
    }
    for (uint32_t i = 0; i < found.count && st == OK; i++) {
        scope_reset(scratch.scope);
        st = add_item(t, &scratch, at, found.data[i].json, i + 1);
    }
    for (uint32_t i = t->field_at[at]; i < t->field_at[next_entry(t, at)]; i++)
        t->fields[i].is_null = true;
    scope_close(search.scope);
    return st;
}

DATUM_SET(set_json_table)
{
    Status st = OK;
    TableRun t = {.call = call, .rows = out};

    TRY(start(call, arg, &t.base, &t.entries));
    if (arg[JSON_HEADER_DOCUMENT].is_null)
        return OK;
    uint32_t count = next_entry(&t, 0);
    t.base.builder = NULL; /* each scope has its own */
    t.paths = scope_new_array(call->scope, JsonPath, count);
    t.field_at = scope_new_array(call->scope, uint32_t, count + 1);
    t.fields = scope_new_array(call->scope, Datum, count);
    for (uint32_t i = 0; i < count; i++) {
        const Datum *entry = entry_at(&t, i);
        if (!entry[JSON_ENTRY_PATH].is_null)
            TRY(jsonpath_parse(call->ctx, call->scope, datum_str(&entry[JSON_ENTRY_PATH]),
                               &t.paths[i]));
        if (!(options_of(entry) & JSON_GIVES_ROWS))
            t.fields[t.fields_count++] = datum_null(entry[JSON_ENTRY_ON_ERROR].type);
        t.field_at[i + 1] = t.fields_count;
    }
    TRY(add_rows(&t, call->scope, 0, datum_str(&arg[JSON_HEADER_DOCUMENT])));
done:
    return st;
}
