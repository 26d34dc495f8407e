// SPDX-License-Identifier: Apache-2.0
//
// Prints the definitions of server-side code in PostgreSQL's format, which psql shows and pg_dump
// stores. See definition.h.
#include "commands/routine/definition.h"

#include "catalog/external/external.h"
#include "catalog/routine/language.h"
#include "commands/routine/routine_ddl.h"
#include "commands/stored/stored.h"
#include "sql/deparse.h"
#include "sql/ident.h"
#include "sql/parse/parse.h"
#include "sql/stored/stored.h"

static void append_schema(StrBuf *out, const BindEnv *env, const Object *object)
{
    sql_quote_identifier(out, object->schema == catalog_temp_schema(env->catalog)
                                  ? STR("pg_temp")
                                  : catalog_by_oid(env->catalog, object->schema)->name);
    strbuf_append_char(out, '.');
}

void definition_append_name(StrBuf *out, const BindEnv *env, const Object *object, bool with_types)
{
    Str signature = ((const ClassObject *)object)->signature;
    Oid type;

    if (object->schema && !ddl_is_visible(env, object))
        append_schema(out, env, object);
    (object->kind == OBJECT_OPERATOR ? strbuf_append_str : sql_quote_identifier)(out, object->name);
    if (!with_types)
        return;
    Scope *scope = scope_open(NULL, "signature");
    strbuf_append_char(out, '(');
    for (size_t at = 0; at < signature.len; at += sizeof type) {
        memcpy(&type, signature.ptr + at, sizeof type);
        strbuf_printf(out, "%s%s", at ? "," : "",
                      type ? sql_type_format(env, scope, sql_type(type)) : "NONE");
    }
    strbuf_append_char(out, ')');
    scope_close(scope);
}

/* The text has the syntax of the object in a DROP statement. */
Status definition_find(Ctx *ctx, Scope *scope, BindEnv *env, Oid type, Str text, Oid *out)
{
    Status st = OK;
    bool is_operator = type == OID_REGOPER || type == OID_REGOPERATOR,
         with_types = type == OID_REGPROCEDURE || type == OID_REGOPERATOR;
    StrBuf *sql = scope_new(scope, StrBuf);
    Ddl d = {.ctx = ctx, .scope = scope, .bind = env};
    ClassObjects all;
    AstList parsed;
    OidList types;

    *out = 0;
    strbuf_init_in(sql, scope);
    strbuf_append_c(sql, is_operator ? "DROP OPERATOR " : "DROP ROUTINE ");
    strbuf_append_str(sql, text);
    strbuf_append_c(sql, type == OID_REGOPER ? " (int, int)" : "");
    if (sql_parse(ctx, scope, strbuf_str(sql), &parsed) != OK || parsed.count != 1) {
        error_clear(ctx);
        return ctx_check_cancel(ctx);
    }
    const AstObject *name =
        (const AstObject *)((const AstDrop *)((AstStatement *)parsed.items[0])->body)
            ->objects.items[0];
    TRY(routine_find_visible(ctx, scope, env, is_operator ? OBJECT_OPERATOR : OBJECT_ROUTINE,
                             &name->name, &all));
    if (all.count == 0 || (!is_operator && with_types != name->args_given))
        return OK;
    TRY(ddl_argument_types(&d, &name->args, &types));
    for (uint32_t i = all.count; i-- > 0;) {
        if (str_equal(all.data[i]->signature,
                      with_types ? ddl_signature(&d, &types) : all.data[0]->signature))
            *out = all.data[i]->object.oid;
        else if (!with_types)
            FAIL(ctx, E_AMBIGUOUS_FUNCTION, "more than one %s named \"%.*s\"",
                 is_operator ? "operator" : "function", STR_ARGS(text));
    }
done:
    return st;
}

static void append_params(DefinitionRequest *r, const Routine *routine, bool of_table,
                          bool with_defaults)
{
    const char *separator = "";

    for (uint32_t i = 0; i < routine->params_count; i++) {
        const RoutineParam *param = &routine->params[i];
        if ((param->mode == PARAM_TABLE) != of_table)
            continue;
        strbuf_printf(r->out, "%s%s", separator,
                      param->mode == PARAM_OUT             ? "OUT "
                      : param->mode == PARAM_INOUT         ? "INOUT "
                      : param->mode == PARAM_VARIADIC      ? "VARIADIC "
                      : routine->kind == ROUTINE_PROCEDURE ? "IN "
                                                           : "");
        separator = ", ";
        if (param->name.len) {
            sql_quote_identifier(r->out, param->name);
            strbuf_append_char(r->out, ' ');
        }
        strbuf_append_c(r->out, sql_type_format(r->env, r->scope, sql_type(param->type)));
        if (with_defaults && param->default_sql.len) {
            strbuf_append_c(r->out, " DEFAULT ");
            strbuf_append_str(r->out,
                              ddl_show_stored(r->env, r->scope, NULL, param->default_sql, false));
        }
    }
}

static void append_result(DefinitionRequest *r, const Routine *routine)
{
    if (routine->params_count && routine->params[routine->params_count - 1].mode == PARAM_TABLE) {
        strbuf_append_c(r->out, "TABLE(");
        append_params(r, routine, true, false);
        strbuf_append_char(r->out, ')');
    } else {
        strbuf_printf(r->out, "%s%s", routine->returns_set ? "SETOF " : "",
                      sql_type_format(r->env, r->scope, sql_type(routine->result)));
    }
}

static void append_attributes(DefinitionRequest *r, const Routine *routine)
{
    StrBuf *out = r->out;
    size_t start = out->len;

    strbuf_printf(out, "%s%s%s%s%s",
                  routine->volatility == IMMUTABLE ? " IMMUTABLE"
                  : routine->volatility == STABLE  ? " STABLE"
                                                   : "",
                  routine->parallel == 's'   ? " PARALLEL SAFE"
                  : routine->parallel == 'r' ? " PARALLEL RESTRICTED"
                                             : "",
                  routine->strict ? " STRICT" : "",
                  routine->security_definer ? " SECURITY DEFINER" : "",
                  routine->leakproof ? " LEAKPROOF" : "");
    if (routine->cost != 100)
        strbuf_printf(out, " COST %g", routine->cost);
    if (routine->returns_set && routine->rows != 1000)
        strbuf_printf(out, " ROWS %g", routine->rows);
    strbuf_append_c(out, out->len > start ? "\n" : "");
    for (uint32_t i = 0; i < routine->settings_count; i++) {
        Str rest = routine->settings[i].value, item;
        bool is_list = str_is(routine->settings[i].name, "search_path");
        strbuf_append_c(out, " SET ");
        sql_quote_identifier(out, routine->settings[i].name);
        strbuf_append_c(out, " TO ");
        start = out->len;
        while (is_list && ident_next(r->scope, &rest, &item)) {
            strbuf_append_c(out, out->len > start ? ", " : "");
            sql_quote_literal(out, item);
        }
        if (out->len == start)
            sql_quote_literal(out, is_list ? STR("") : rest);
        strbuf_append_char(out, '\n');
    }
}

static Status append_routine(DefinitionRequest *r, const Routine *routine)
{
    const Object *object = &routine->head.object;
    bool is_procedure = routine->kind == ROUTINE_PROCEDURE;
    const char *tag = is_procedure ? "$procedure" : "$function";

    if (routine->kind == ROUTINE_AGGREGATE)
        return error_raise(r->ctx, E_WRONG_OBJECT_TYPE, "\"%s\" is an aggregate function",
                           object->name.ptr);
    strbuf_printf(r->out, "CREATE OR REPLACE %s ", is_procedure ? "PROCEDURE" : "FUNCTION");
    append_schema(r->out, r->env, object);
    sql_quote_identifier(r->out, object->name);
    strbuf_append_char(r->out, '(');
    append_params(r, routine, false, true);
    strbuf_append_c(r->out, is_procedure ? ")" : ")\n RETURNS ");
    if (!is_procedure)
        append_result(r, routine);
    strbuf_printf(r->out, "\n LANGUAGE %s\n", language_by_oid(routine->language)->name);
    append_attributes(r, routine);
    while (routine->body.len && strstr(routine->body.ptr, tag))
        tag = scope_printf(r->scope, "%sx", tag);
    if (routine->body_path_count)
        strbuf_printf(r->out, "%s\n", ddl_display_body(r->env, r->scope, routine).ptr);
    else
        strbuf_printf(r->out, "AS %s$%.*s%s$\n", tag, STR_ARGS(routine->body), tag);
    return OK;
}

Status definition_of_routine(DefinitionRequest *r, const Routine *routine, RoutinePart part)
{
    if (part == ROUTINE_DEFINITION)
        return append_routine(r, routine);
    if (part == ROUTINE_RESULT) {
        r->is_null = routine->kind == ROUTINE_PROCEDURE;
        append_result(r, routine);
    } else if (part == ROUTINE_SQL_BODY) {
        r->is_null = routine->body_path_count == 0;
        strbuf_append_str(r->out, ddl_display_body(r->env, r->scope, routine));
    } else if (part == ROUTINE_ARGUMENT_DEFAULT) {
        uint32_t at = (uint32_t)r->args[1].int32 - 1;
        r->is_null = at >= routine->params_count || routine->params[at].default_sql.len == 0;
        if (!r->is_null)
            strbuf_append_str(r->out, ddl_show_stored(r->env, r->scope, NULL,
                                                      routine->params[at].default_sql, false));
    } else {
        append_params(r, routine, false, part == ROUTINE_ARGUMENTS);
    }
    return OK;
}

static void append_events(StrBuf *out, const Trigger *trigger, const RowShape *shape)
{
    const char *separator = " ";

    for (uint32_t event = TRIGGER_INSERT; event <= TRIGGER_TRUNCATE; event <<= 1) {
        if (!(trigger->type & event))
            continue;
        strbuf_printf(out, "%s%s", separator, trigger_event_name(event));
        separator = " OR ";
        for (uint32_t i = 0; event == TRIGGER_UPDATE && i < trigger->columns_count; i++) {
            strbuf_append_c(out, i ? ", " : " OF ");
            for (uint32_t k = 0; k < shape->count; k++) {
                if (shape->columns[k].id == trigger->columns[i])
                    sql_quote_identifier(out, shape->columns[k].name);
            }
        }
    }
}

static void append_transition(StrBuf *out, const char *side, Str name)
{
    if (name.len == 0)
        return;
    strbuf_printf(out, " %s TABLE AS ", side);
    sql_quote_identifier(out, name);
}

/* The function of an extension lies in that extension's schema. */
static void append_built_in(StrBuf *out, const BindEnv *env, const FuncInfo *function)
{
    const Object *extension =
        function->extension ? catalog_extension(env->catalog, function->extension) : NULL;
    bool is_visible = extension == NULL;

    for (uint32_t i = 0; extension && i < env->search_path_count; i++)
        is_visible |= env->search_path[i] == extension->schema;
    if (!is_visible) {
        sql_quote_identifier(out, catalog_by_oid(env->catalog, extension->schema)->name);
        strbuf_append_char(out, '.');
    }
    strbuf_append_c(out, function->name);
}

Status definition_of_trigger(DefinitionRequest *r, const Trigger *trigger)
{
    Status st = OK;
    const Catalog *catalog = r->env->catalog;
    const Object *relation = catalog_by_oid(catalog, trigger->head.parent),
                 *function = catalog_by_oid(catalog, trigger->function);
    RowShape shape = row_shape_of_relation(relation);
    bool pretty = r->args_count > 1 && r->args[1].boolean;
    StrBuf *out = r->out;
    AstNode *when;

    strbuf_printf(out, "CREATE %sTRIGGER ", trigger->constraint ? "CONSTRAINT " : "");
    sql_quote_identifier(out, trigger->head.object.name);
    strbuf_printf(out, " %s", trigger_timing_name(trigger));
    append_events(out, trigger, &shape);
    strbuf_append_c(out, " ON ");
    if (!pretty || !ddl_is_visible(r->env, relation))
        append_schema(out, r->env, relation);
    sql_quote_identifier(out, relation->name);
    if (trigger->referenced) {
        strbuf_append_c(out, " FROM ");
        ddl_append_name(out, r->env, catalog_by_oid(catalog, trigger->referenced));
    }
    if (trigger->constraint)
        strbuf_printf(out, " %sDEFERRABLE INITIALLY %s", trigger->deferrable ? "" : "NOT ",
                      trigger->initially_deferred ? "DEFERRED" : "IMMEDIATE");
    strbuf_append_c(out, trigger->old_table.len || trigger->new_table.len ? " REFERENCING" : "");
    append_transition(out, "OLD", trigger->old_table);
    append_transition(out, "NEW", trigger->new_table);
    strbuf_printf(out, " FOR EACH %s ", trigger->type & TRIGGER_ROW ? "ROW" : "STATEMENT");
    if (trigger->when_sql.len) {
        TRY(trigger_named_condition(r->ctx, r->scope, catalog, trigger, &when));
        const BindEnv *env = ddl_display_env(r->scope, r->env);
        ddl_display_tree(env, r->scope, &when);
        Str text =
            trigger_show_condition(r->scope, env, trigger, stored_text(r->scope, when), pretty);
        strbuf_printf(out, "WHEN (%.*s) ", STR_ARGS(text));
    }
    strbuf_append_c(out, "EXECUTE FUNCTION ");
    if (function)
        definition_append_name(out, r->env, function, false);
    else
        append_built_in(out, r->env, func_by_oid(trigger->function));
    strbuf_append_char(out, '(');
    for (uint32_t i = 0; i < trigger->args_count; i++) {
        strbuf_append_c(out, i ? ", " : "");
        sql_quote_literal(out, trigger->args[i]);
    }
    strbuf_append_char(out, ')');
done:
    return st;
}
