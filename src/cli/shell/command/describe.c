// SPDX-License-Identifier: Apache-2.0
//
// \d's lists: catalog queries from describe.def, and the list of relations; what a single relation
// looks like is in describe_table.c.
#include "cli/shell/command/commands.h"

typedef struct Listing {
    const char *name;
    const char *title;
    const char *columns;
    const char *plain_columns; /* behind them, without + and with it */
    const char *verbose_columns;
    const char *from;
    const char *user_only; /* NULL: no system objects among them */
    const char *schema_column;
    const char *name_column;
    const char *visible;
    const char *order;
    bool has_count; /* the count of rows below */
} Listing;

static const Listing listings[] = {
#define LISTING(name, title, columns, plain, verbose, from, only, schema, name_column, visible, \
                order, count)                                                                   \
    {name, title, columns, plain, verbose, from, only, schema, name_column, visible, order, count},
#include "cli/shell/command/describe.def"
#undef LISTING
};

/* --- patterns --- */

/* One part of a pattern as a regular expression: letters are folded and * ? are wildcards outside
   double quotes; inside them everything stands for itself. */
static const char *append_part(StrBuf *out, const char *at)
{
    bool is_quoted = false;

    strbuf_append_c(out, "^(");
    for (; *at && (is_quoted || *at != '.'); at++) {
        char c = *at;
        if (c == '"' && is_quoted && at[1] == '"') {
            strbuf_append_char(out, '"');
            at++;
        } else if (c == '"') {
            is_quoted = !is_quoted;
        } else if (is_quoted && strchr("|*+?()[]{}.^$\\", c)) {
            strbuf_append_char(out, '\\');
            strbuf_append_char(out, c);
        } else if (is_quoted) {
            strbuf_append_char(out, c);
        } else if (c == '*') {
            strbuf_append_c(out, ".*");
        } else if (c == '?') {
            strbuf_append_char(out, '.');
        } else if (c == '$') {
            strbuf_append_c(out, "\\$");
        } else {
            strbuf_append_char(out, c >= 'A' && c <= 'Z' ? (char)(c + 32) : c);
        }
    }
    strbuf_append_c(out, ")$");
    return at;
}

static void append_match(StrBuf *out, const char *column, Str expression)
{
    if (str_is(expression, "^(.*)$"))
        return;
    strbuf_printf(out, " AND %s OPERATOR(pg_catalog.~) ", column);
    sql_append_literal(out, expression);
    strbuf_append_c(out, " COLLATE pg_catalog.default");
}

Status describe_pattern(Ctx *ctx, StrBuf *out, const char *pattern, const char *schema_column,
                        const char *name_column, const char *visible)
{
    StrBuf first, second;
    Status st = OK;

    strbuf_init(&first);
    strbuf_init(&second);
    const char *at = append_part(&first, pattern ? pattern : "*");
    if (*at == '.')
        at = append_part(&second, at + 1);
    if (*at || (second.len && schema_column == NULL))
        st = error_raise(ctx, E_INVALID_NAME, "improper qualified name (too many dotted names): %s",
                         pattern);
    if (st == OK && second.len) {
        append_match(out, schema_column, strbuf_str(&first));
        append_match(out, name_column, strbuf_str(&second));
    } else if (st == OK) {
        append_match(out, name_column, strbuf_str(&first));
        if (visible)
            strbuf_printf(out, " AND %s", visible);
    }
    strbuf_free(&first);
    strbuf_free(&second);
    return st;
}

/* --- lists --- */

static bool run_listing(Shell *shell, const Listing *listing, const char *pattern, bool is_verbose,
                        bool with_system)
{
    bool has_where = strstr(listing->from, "WHERE") != NULL;
    StrBuf sql;
    bool is_ok = false;

    strbuf_init(&sql);
    strbuf_append_c(&sql, "SELECT ");
    strbuf_append_c(&sql, listing->columns);
    strbuf_append_c(&sql, is_verbose ? listing->verbose_columns : listing->plain_columns);
    strbuf_append_c(&sql, " FROM ");
    strbuf_append_c(&sql, listing->from);
    strbuf_append_c(&sql, has_where ? "" : " WHERE true");
    if (listing->user_only && !with_system && pattern == NULL)
        strbuf_printf(&sql, " AND %s", listing->user_only);
    if (describe_pattern(&shell->ctx, &sql, pattern, listing->schema_column, listing->name_column,
                         listing->visible) == OK) {
        strbuf_printf(&sql, " ORDER BY %s", listing->order);
        static const char *const none[] = {NULL};
        PrintFrame frame = {.title = listing->title, .footers = listing->has_count ? NULL : none};
        is_ok = statement_print(shell, strbuf_str(&sql), &frame);
    } else {
        report_error(shell, (Str){0});
    }
    strbuf_free(&sql);
    return is_ok;
}

static void append_kinds(StrBuf *sql, const char *letters, bool with_system)
{
    static const struct {
        char letter;
        const char *kinds;
    } kinds[] = {{'t', "'r', 'p'"}, {'v', "'v'"}, {'m', "'m'"},
                 {'i', "'i', 'I'"}, {'s', "'S'"}, {'E', "'f'"}};
    const char *comma = "";

    strbuf_append_c(sql, " WHERE c.relkind IN (");
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        if (strchr(letters, kinds[i].letter)) {
            strbuf_printf(sql, "%s%s", comma, kinds[i].kinds);
            comma = ", ";
        }
    }
    if (with_system && strchr(letters, 't'))
        strbuf_append_c(sql, ", 't'");
    strbuf_append_c(sql, ")");
}

/* \dt, \di … and \d alone. `letters`: the kinds of relation, as in \dtv. */
static bool list_relations(Shell *shell, const char *letters, const char *pattern, bool is_verbose,
                           bool with_system)
{
    bool has_indexes = strchr(letters, 'i') != NULL;
    StrBuf sql;
    Scope *scope = scope_open(NULL, "relations");
    Rows rows;

    strbuf_init(&sql);
    strbuf_append_c(&sql,
                    "SELECT n.nspname AS \"Schema\", c.relname AS \"Name\", CASE c.relkind "
                    "WHEN 'r' THEN 'table' WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view' "
                    "WHEN 'i' THEN 'index' WHEN 'S' THEN 'sequence' WHEN 't' THEN 'TOAST table' "
                    "WHEN 'f' THEN 'foreign table' WHEN 'p' THEN 'partitioned table' "
                    "WHEN 'I' THEN 'partitioned index' END AS \"Type\", "
                    "pg_catalog.pg_get_userbyid(c.relowner) AS \"Owner\"");
    if (has_indexes)
        strbuf_append_c(&sql, ", t.relname AS \"Table\"");
    if (is_verbose)
        strbuf_append_c(
            &sql, ", CASE c.relpersistence WHEN 'p' THEN 'permanent' WHEN 't' THEN 'temporary' "
                  "WHEN 'u' THEN 'unlogged' END AS \"Persistence\", "
                  "am.amname AS \"Access method\", "
                  "pg_catalog.pg_size_pretty(pg_catalog.pg_table_size(c.oid)) AS \"Size\", "
                  "pg_catalog.obj_description(c.oid, 'pg_class') AS \"Description\"");
    strbuf_append_c(&sql, " FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_namespace n "
                          "ON n.oid = c.relnamespace");
    if (is_verbose)
        strbuf_append_c(&sql, " LEFT JOIN pg_catalog.pg_am am ON am.oid = c.relam");
    if (has_indexes)
        strbuf_append_c(&sql, " LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = c.oid "
                              "LEFT JOIN pg_catalog.pg_class t ON i.indrelid = t.oid");
    append_kinds(&sql, letters, with_system || pattern);
    if (!with_system && pattern == NULL)
        strbuf_append_c(&sql, " AND n.nspname <> 'pg_catalog' AND n.nspname !~ '^pg_toast' "
                              "AND n.nspname <> 'information_schema'");
    Status st = describe_pattern(&shell->ctx, &sql, pattern, "n.nspname", "c.relname",
                                 "pg_catalog.pg_table_is_visible(c.oid)");
    strbuf_append_c(&sql, " ORDER BY 1, 2");
    if (st == OK)
        st = statement_rows(shell, scope, strbuf_str(&sql), &rows);
    if (st != OK)
        report_error(shell, strbuf_str(&sql));
    else if (rows.rows.count == 0 && pattern)
        report_message(shell, "Did not find any relation named \"%s\".", pattern);
    else if (rows.rows.count == 0)
        report_message(shell, "Did not find any relations.");
    else
        rows_print(shell, &rows, &(PrintFrame){.title = "List of relations"});
    strbuf_free(&sql);
    scope_close(scope);
    return st == OK;
}

static const Listing *find_listing(const char *name)
{
    static const char *const aliases[][2] = {{"dg", "du"}, {"z", "dp"}, {"list", "l"}};

    for (size_t i = 0; i < ARRAY_COUNT(aliases); i++)
        if (strcmp(name, aliases[i][0]) == 0)
            name = aliases[i][1];
    for (size_t i = 0; i < ARRAY_COUNT(listings); i++)
        if (strcmp(name, listings[i].name) == 0)
            return &listings[i];
    return NULL;
}

static bool run_describe(Shell *shell, const char *name, const char *pattern)
{
    bool is_verbose = strchr(name, '+') != NULL;
    bool with_system = strchr(name, 'S') != NULL;
    char plain[16];
    size_t length = 0;

    for (; *name && length + 1 < sizeof plain; name++)
        if (*name != '+' && *name != 'S')
            plain[length++] = *name;
    plain[length] = '\0';
    const Listing *listing = find_listing(plain);
    if (listing)
        return run_listing(shell, listing, pattern, is_verbose, with_system);
    if (strcmp(plain, "d") == 0 && pattern)
        return describe_tables(shell, pattern, is_verbose);
    return list_relations(shell, plain[1] ? plain + 1 : "tvmsE", pattern, is_verbose, with_system);
}

CommandResult command_describe(CommandCall *call)
{
    char *pattern = command_argument(call);

    return run_describe(call->shell, call->name, pattern) ? COMMAND_DONE : COMMAND_FAILED;
}

/* The statement that would make the view or function again; NULL if there is none, which is told.
 */
static const char *definition_of(CommandCall *call, bool is_view)
{
    Shell *shell = call->shell;
    char *name = command_argument(call);
    const char *text = NULL;
    StrBuf sql;
    Rows rows;

    if (name == NULL) {
        (void)command_fail(call, "%s name is required", is_view ? "view" : "function");
        return NULL;
    }
    strbuf_init(&sql);
    if (is_view)
        strbuf_append_c(&sql,
                        "SELECT 'CREATE OR REPLACE VIEW ' || pg_catalog.quote_ident(n.nspname) "
                        "|| '.' || pg_catalog.quote_ident(c.relname) || "
                        "COALESCE(E'\\n WITH (' || (SELECT pg_catalog.string_agg(o.option_name || "
                        "'=' || CASE WHEN pg_catalog.quote_ident(o.option_value) = o.option_value "
                        "THEN o.option_value ELSE pg_catalog.quote_literal(o.option_value) END, "
                        "', ') FROM pg_catalog.pg_options_to_table(c.reloptions) o "
                        "WHERE o.option_name <> 'check_option') || ')', '') || E' AS\\n' || "
                        "pg_catalog.rtrim(pg_catalog.pg_get_viewdef(c.oid, true), ';') || "
                        "CASE WHEN 'check_option=local' = ANY (c.reloptions) "
                        "THEN E'\\n WITH LOCAL CHECK OPTION;' "
                        "WHEN 'check_option=cascaded' = ANY (c.reloptions) "
                        "THEN E'\\n WITH CASCADED CHECK OPTION;' ELSE ';' END "
                        "FROM pg_catalog.pg_class c "
                        "JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
                        "WHERE c.relkind IN ('v', 'm') AND c.oid = ");
    else
        strbuf_append_c(&sql, "SELECT pg_catalog.pg_get_functiondef(");
    sql_append_literal(&sql, str_from(name));
    strbuf_append_c(&sql, is_view             ? "::pg_catalog.regclass"
                          : strchr(name, '(') ? "::pg_catalog.regprocedure)"
                                              : "::pg_catalog.regproc)");
    if (statement_rows(shell, call->scope, strbuf_str(&sql), &rows) != OK)
        report_error(shell, (Str){0});
    else if (rows.rows.count == 0)
        (void)command_fail(call, "\"%s\" is not a view", name);
    else
        text = rows_value(&rows, 0, 0);
    strbuf_free(&sql);
    return text;
}

static CommandResult show_definition(CommandCall *call, bool is_view)
{
    Str text = str_from(definition_of(call, is_view));

    if (text.ptr == NULL)
        return COMMAND_FAILED;
    while (text.len && strchr(";\n", text.ptr[text.len - 1]))
        text.len--;
    output_str(&call->shell->out, text);
    output_char(&call->shell->out, '\n');
    return COMMAND_DONE;
}

CommandResult command_show_view(CommandCall *call)
{
    return show_definition(call, true);
}

CommandResult command_show_function(CommandCall *call)
{
    return show_definition(call, false);
}

CommandResult command_edit_object(CommandCall *call)
{
    Shell *shell = call->shell;
    const char *text = definition_of(call, strcmp(call->name, "ev") == 0);

    if (text == NULL)
        return COMMAND_FAILED;
    strbuf_clear(&shell->query);
    strbuf_append_c(&shell->query, text);
    return command_edit(call);
}
