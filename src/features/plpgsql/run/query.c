// SPDX-License-Identifier: Apache-2.0
//
// Runs the statements that execute SQL. A loop over a query computes its rows as it goes, and does
// not see what its body changes.
#include "features/plpgsql/run/extra_checks.h"
#include "features/plpgsql/run/run.h"
#include "sql/parse/parse.h"

/* A source that is ready to run. Dynamic text may hold any number of statements. */
typedef struct Command {
    NestedQuery *queries;
    uint32_t count;
    Variables *variables;
    Arguments arguments;
} Command;

static Status open_command(PlRun *r, Scope *scope, const PlSource *source, Command *out)
{
    Status st = OK;
    AstList parsed;
    Datum value;

    *out = (Command){.queries = &source->query->query, .count = 1, .variables = &r->variables};
    r->names = source->query->names;
    if (!source->dynamic)
        return OK;
    TRY(pl_eval(r, source->query, &value));
    if (value.is_null)
        FAIL(r->ctx, E_NULL_VALUE_NOT_ALLOWED, "query string argument of EXECUTE is null");
    Str text = str_copy(scope, pl_text(r, &value));
    Datum *params = scope_new_array(scope, Datum, source->params.count + 1);
    DeclaredType *types = scope_new_array(scope, DeclaredType, source->params.count + 1);
    for (uint32_t i = 0; i < source->params.count; i++) {
        TRY(pl_eval(r, source->params.data[i], &value));
        params[i] = datum_copy(scope, &value);
        types[i] = nested_result_type(r->session, &source->params.data[i]->query);
    }
    TRY(sql_parse(r->ctx, scope, text, &parsed));
    *out =
        (Command){scope_new_array(scope, NestedQuery, parsed.count + 1), parsed.count,
                  &out->arguments.variables, routine_arguments(NULL, params, source->params.count)};
    out->arguments.types = types;
    for (uint32_t i = 0; i < parsed.count; i++) {
        nested_query_init(&out->queries[i], scope, text, ((AstStatement *)parsed.items[i])->body);
        out->queries[i].arguments = params;
        out->queries[i].arguments_count = source->params.count;
    }
done:
    return st;
}

static Status run_source(PlRun *r, const PlSource *source, Command *command, NestedResult *result)
{
    Status st = OK;

    TRY(open_command(r, result->scope, source, command));
    if (command->count > 1)
        result->pace = PACE_AT_ONCE;
    for (uint32_t i = 0; i < command->count; i++)
        TRY(nested_run(r->session, &command->queries[i], command->variables, result));
done:
    return st;
}

static Status run_for_rows(PlRun *r, const PlSource *source, NestedResult *result)
{
    Status st = OK;
    Command command;

    result->keep = KEEP_ALL;
    TRY(run_source(r, source, &command, result));
    if (result->shape == NULL && r->current->kind == PL_RETURN_QUERY)
        FAIL(r->ctx, E_SYNTAX, "%s query does not return tuples",
             command.count ? ast_command_tag(command.queries[command.count - 1].ast) : "empty");
    if (result->shape == NULL)
        FAIL(r->ctx, E_INVALID_CURSOR_DEFINITION, "cannot open %s query as cursor",
             command.count ? ast_command_tag(command.queries[command.count - 1].ast) : "empty");
done:
    return st;
}

static void describe_params(PlRun *r, const Command *command)
{
    const VariableRefs *refs = nested_query_refs(&command->queries[command->count - 1]);
    StrBuf text = {0};
    const Datum *value;

    for (uint32_t i = 0; refs && i < refs->count; i++) {
        const VariableRef *ref = &refs->data[i];
        if (command->variables->fetch(command->variables, r->scratch, ref, &value) != OK || !value)
            break;
        const char *name = command->variables == &r->variables
                               ? r->program->variables.data[ref->slot]->name.ptr
                               : scope_printf(r->scratch, "$%u", ref->slot + 1);
        strbuf_printf(&text, value->is_null ? "%s%s = %s" : "%s%s = '%s'", i ? ", " : "", name,
                      value->is_null ? "NULL" : pl_text(r, value).ptr);
    }
    if (text.len)
        error_detail(r->ctx, "parameters: %s", strbuf_c(&text));
    strbuf_free(&text);
}

Status pl_run_sql(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    AstKind kind = s->source.dynamic ? AST_NONE : s->source.query->query.ast->kind;
    bool modifies =
        kind == AST_INSERT || kind == AST_UPDATE || kind == AST_DELETE || kind == AST_MERGE;
    bool checks_rows = kind == AST_SELECT && s->targets.count && !s->strict &&
                       pl_check_is_on(r->session, r->program, PL_TOO_MANY_ROWS);
    NestedResult result = {.scope = r->scratch,
                           .keep = s->targets.count == 0      ? KEEP_NONE
                                   : s->source.dynamic        ? KEEP_FIRST_OF_ALL
                                   : s->strict || checks_rows ? KEEP_ONLY
                                                              : KEEP_FIRST};
    Command command;

    TRY(run_source(r, &s->source, &command, &result));
    r->row_count = result.keep != KEEP_NONE && kind == AST_SELECT ? result.count > 0 : result.count;
    if (modifies || kind == AST_SELECT)
        pl_set_found(r, result.count > 0);
    if (s->targets.count == 0 && result.shape && s->kind == PL_SQL && !s->source.dynamic) {
        st = error_raise(r->ctx, E_SYNTAX, "query has no destination for result data");
        if (kind == AST_SELECT)
            error_hint(r->ctx,
                       "If you want to discard the results of a SELECT, use PERFORM instead.");
    }
    if (s->targets.count == 0)
        return st;
    if (result.shape == NULL)
        FAIL(r->ctx, E_SYNTAX, "INTO used with a command that cannot return data");
    if (checks_rows && result.count > 1)
        TRY(pl_check_report(r->session, r->program, PL_TOO_MANY_ROWS,
                            "query returned more than one row"));
    if (s->strict && result.count == 0)
        st = error_raise(r->ctx, E_NO_DATA_FOUND, "query returned no rows");
    else if ((s->strict || modifies) && result.count > 1)
        st = error_raise(r->ctx, E_TOO_MANY_ROWS, "query returned more than one row");
    else
        return pl_assign_row(r, &s->targets, result.shape, result.first);
    if (r->program->print_strict_params)
        describe_params(r, &command);
done:
    return st;
}

static Status loop_over(PlRun *r, const PlStatement *s, NestedResult *result)
{
    Status st = OK;
    bool more = true;
    Datum *row;

    TRY(nested_reach_row(r->session, result, 0));
    if (result->count == 0)
        TRY(pl_assign_row(r, &s->targets, result->shape, NULL));
    for (uint64_t i = 0; more && i < result->count; i++) {
        TRY(nested_row(r->ctx, r->scratch, result, i, &row));
        TRY(pl_assign_row(r, &s->targets, result->shape, row));
        TRY(pl_iterate(r, s, &more));
        if (more)
            TRY(nested_reach_row(r->session, result, i + 1));
    }
    pl_set_found(r, result->count > 0);
done:
    return st;
}

Status pl_run_for_query(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    NestedResult result = {.scope = scope_open(r->invocation->scope, "loop"),
                           .pace = PACE_ON_DEMAND_HELD,
                           .may_stop = s->may_be_left};

    TRY(run_for_rows(r, &s->source, &result));
    TRY(loop_over(r, s, &result));
done:
    scope_close(result.scope);
    return st;
}

Status pl_run_return_query(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    Invocation *invocation = r->invocation;
    NestedResult result = {.scope = r->scratch};
    Scope *scope = scope_open(r->scratch, "row");
    Datum *row;

    TRY(run_for_rows(r, &s->source, &result));
    TRY(routine_check_row(invocation, result.shape,
                          "structure of query does not match function result type"));
    for (uint64_t i = 0; i < result.count; i++) {
        scope_reset(scope);
        TRY(nested_row(r->ctx, scope, &result, i, &row));
        TRY(type_is_row(invocation->call->result.base.oid)
                ? routine_return_row(invocation, scope, result.shape, row)
                : routine_return_value(invocation, scope, row[0]));
    }
    r->row_count = result.count;
    pl_set_found(r, result.count > 0);
done:
    return st;
}

static Status output_target(PlRun *r, const RoutineCall *call, uint32_t param, PlTarget *out)
{
    Status st = OK;
    const AstNode *arg = call->written[param];
    Str number = ast_is(arg, AST_PARAM)
                     ? str_from(scope_printf(r->scratch, "$%d", ((const AstParam *)arg)->number))
                     : STR("");
    AstNames path =
        ast_is(arg, AST_COLUMN_REF) ? ((const AstColumnRef *)arg)->path : (AstNames){&number, 1};
    uint32_t used = 0;
    const PlName *name = path.count ? pl_find_name(r->names, path.items, path.count, &used) : NULL;

    if (name == NULL || path.count > used + 1)
        FAIL(r->ctx, E_SYNTAX,
             "procedure parameter \"%.*s\" is an output parameter but corresponding argument is "
             "not writable",
             STR_ARGS(call->routine->params[param].name));
    if (r->program->variables.data[name->slot]->constant)
        FAIL(r->ctx, E_ERROR_IN_ASSIGNMENT, "variable \"%s\" is declared CONSTANT", name->name.ptr);
    *out = (PlTarget){name->slot, used < path.count ? path.items[used] : (Str){0}};
done:
    return st;
}

Status pl_run_call(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    NestedResult result = {.scope = r->scratch, .keep = KEEP_FIRST, .may_commit = true};
    PlTarget target = {0};
    Command command;

    TRY(run_source(r, &s->source, &command, &result));
    for (uint32_t i = 0, at = 0; result.first && i < result.procedure->routine->params_count; i++) {
        if (!param_is_output(&result.procedure->routine->params[i]))
            continue;
        TRY(output_target(r, result.procedure, i, &target));
        TRY(pl_assign(r, target, &result.first[at++]));
    }
done:
    return st;
}

Status pl_run_transaction(PlRun *r, const PlStatement *s)
{
    return nested_end_transaction(r->session, s->kind == PL_COMMIT, s->chain);
}

static Status cursor_name(PlRun *r, uint32_t slot, bool may_be_null, Str *out)
{
    Status st = OK;
    const Datum *value = &r->slots[slot].cell.value;
    const char *variable = r->program->variables.data[slot]->name.ptr;

    if (value->type.oid != OID_REFCURSOR)
        FAIL(r->ctx, E_DATATYPE_MISMATCH, "variable \"%s\" must be of type cursor or refcursor",
             variable);
    if (value->is_null && !may_be_null)
        FAIL(r->ctx, E_NULL_VALUE_NOT_ALLOWED, "cursor variable \"%s\" is null", variable);
    *out = pl_text(r, value);
done:
    return st;
}

static Status open_cursor(PlRun *r, const PlStatement *s, NestedCursor *cursor)
{
    Status st = OK;
    const PlVariable *variable = r->program->variables.data[s->slot];
    PlSource source =
        variable->cursor_query ? (PlSource){.query = variable->cursor_query} : s->source;
    Command command;
    Datum value;

    cursor->scroll = !(variable->cursor_query ? variable->no_scroll : s->no_scroll);
    TRY(cursor_name(r, s->slot, true, &cursor->name));
    for (uint32_t i = 0; i < s->args.count; i++) {
        TRY(pl_eval(r, s->args.data[i], &value));
        TRY(pl_assign(r, (PlTarget){.slot = s->slot + 1 + i}, &value));
    }
    TRY(open_command(r, r->scratch, &source, &command));
    if (command.count != 1)
        FAIL(r->ctx, E_INVALID_CURSOR_DEFINITION, "cannot open multi-query plan as cursor");
    TRY(nested_cursor_open(r->session, command.queries, command.variables, cursor));
    value = datum_string(OID_REFCURSOR, cursor->name);
    TRY(pl_assign(r, (PlTarget){.slot = s->slot}, &value));
done:
    return st;
}

Status pl_run_open(PlRun *r, const PlStatement *s)
{
    return open_cursor(r, s, &(NestedCursor){0});
}

static Status run_on_cursor(PlRun *r, const AstNode *statement, NestedResult *result)
{
    *result = (NestedResult){.scope = r->scratch, .keep = KEEP_FIRST};
    return nested_run(r->session, &(NestedQuery){.text = STR(""), .ast = statement}, &r->variables,
                      result);
}

Status pl_run_fetch(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    AstFetch fetch = s->fetch;
    NestedResult result;
    Datum count;

    TRY(cursor_name(r, s->slot, false, &fetch.cursor));
    if (s->expr) {
        TRY(pl_eval_as(r, s->expr, OID_INT4, &count));
        if (count.is_null)
            FAIL(r->ctx, E_NULL_VALUE_NOT_ALLOWED, "relative or absolute cursor position is null");
        fetch.count = count.int32;
    }
    TRY(run_on_cursor(r, &fetch.node, &result));
    if (!fetch.move)
        TRY(pl_assign_row(r, &s->targets, result.shape, result.first));
    r->row_count = result.count;
    pl_set_found(r, result.count > 0);
done:
    return st;
}

Status pl_run_close(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    AstClose close = {.node.kind = AST_CLOSE};

    TRY(cursor_name(r, s->slot, false, &close.cursor));
    TRY(run_on_cursor(r, &close.node, &(NestedResult){0}));
done:
    return st;
}

Status pl_run_for_cursor(PlRun *r, const PlStatement *s)
{
    Status st = OK;
    AstFetch fetch = {.node.kind = AST_FETCH, .direction = AST_FETCH_FORWARD, .count = 1};
    Scope *scope = scope_open(r->invocation->scope, "loop");
    NestedCursor cursor = {.pinned = true};
    NestedResult result;
    bool found = false, was_unnamed = r->slots[s->slot].cell.value.is_null;

    TRY(pl_reset(r, s->targets.data[0].slot));
    TRY(open_cursor(r, s, &cursor));
    fetch.cursor = str_copy(scope, cursor.name);
    for (bool more = true; more; found = true) {
        TRY(run_on_cursor(r, &fetch.node, &result));
        if (result.first == NULL)
            break;
        TRY(pl_assign_row(r, &s->targets, result.shape, result.first));
        TRY(pl_iterate(r, s, &more));
    }
    pl_set_found(r, found);
    r->slots[s->slot].cell.value.is_null |= was_unnamed;
done:
    if (fetch.cursor.ptr)
        session_close_portal(r->session, fetch.cursor);
    scope_close(scope);
    return st;
}
