// SPDX-License-Identifier: Apache-2.0
//
// Parses the statements that run SQL: assignments, queries with INTO, dynamic SQL and cursor
// operations. See parser.h for the error handling.
#include "features/plpgsql/compile/parser.h"
#include "sql/ast_routine.h"

static void parse_into(PlParser *p, PlStatement *s)
{
    if (s->targets.count)
        pl_fail(p, E_SYNTAX, "INTO specified more than once at or near \"INTO\"");
    s->strict = pl_accept(p, "strict");
    s->targets = pl_parse_targets(p);
}

/* The INTO clause may stand anywhere; it is cut out of the text. */
void pl_parse_sql(PlParser *p, PlStatement *s)
{
    const char *start = p->token.text.ptr;
    bool is_import = pl_at(p, "import"), is_create = pl_at(p, "create"), sql_into = false;
    int depth = 0, atomic = 0;
    Str before = STR("");

    while (p->status == OK && (depth > 0 || atomic || !pl_at(p, ";"))) {
        if (p->token.kind == TOKEN_END)
            pl_syntax_error(p);
        if (pl_at(p, "into") && !sql_into && !is_import && s->kind == PL_SQL) {
            before = (Str){start, (size_t)(pl_advance(p).text.ptr - start)};
            parse_into(p, s);
            start = p->consumed;
            continue;
        }
        depth += pl_at(p, "(") - pl_at(p, ")");
        if (atomic)
            atomic += pl_at(p, "case") - pl_at(p, "end");
        else
            atomic = is_create && pl_at(p, "begin") && token_is(pl_peek(p), "atomic");
        sql_into = pl_at(p, "insert merge");
        pl_advance(p);
    }
    int length = (int)MAX(p->consumed - start, 0);
    s->source.query = pl_make_query(
        p, str_trim(str_from(scope_printf(p->scope, "%.*s%.*s", STR_ARGS(before), length, start))));
}

/* Makes the expression's value the whole variable with the part `steps` replaced. */
static void assign_part(PlParser *p, PlExpr *expr, Str variable, Str steps)
{
    const PlExpr *whole = pl_make_expr(p, variable);
    const PlExpr *update = pl_make_query(
        p, str_from(scope_printf(p->scope, "UPDATE t SET c%.*s = NULL", STR_ARGS(steps))));

    if (p->status != OK)
        return;
    const AstList *values = &((const AstSelect *)expr->query.ast)->targets,
                  *wholes = &((const AstSelect *)whole->query.ast)->targets;
    if (values->count != 1 || wholes->count != 1) {
        pl_fail(p, E_SYNTAX, "assignment source returned %u columns", values->count);
        return;
    }
    AstTarget *value = (AstTarget *)values->items[0];
    AstAssignPart *part = ast_new(p->scope, AST_ASSIGN_PART, AstAssignPart, -1);
    part->whole = ((AstTarget *)wholes->items[0])->value;
    part->target = (AstTarget *)((const AstUpdate *)update->query.ast)->set.items[0];
    part->target->name = value->name = str_copy(p->scope, variable);
    part->target->value = value->value;
    value->value = &part->node;
}

void pl_parse_assignment(PlParser *p, PlStatement *s)
{
    Str variable = p->token.text;

    array_push(p->scope, &s->targets, pl_parse_target(p));
    variable.len = (size_t)MAX(p->consumed - variable.ptr, 0);
    Str steps = pl_at(p, "[ .") ? pl_text_until(p, ":= =") : STR("");
    pl_expect(p, ":= =");
    s->expr = pl_expr_until(p, ";");
    if (steps.len)
        assign_part(p, s->expr, variable, steps);
}

void pl_parse_perform(PlParser *p, PlStatement *s)
{
    s->source.query = pl_expr_until(p, ";");
}

static void parse_using(PlParser *p, PlSource *source)
{
    if (source->params.count || !pl_accept(p, "using"))
        return;
    do
        array_push(p->scope, &source->params, pl_expr_until(p, ", ; into loop"));
    while (pl_accept(p, ","));
}

static PlSource parse_dynamic(PlParser *p)
{
    PlSource source = {.query = pl_expr_until(p, "; using into loop"), .dynamic = true};

    parse_using(p, &source);
    return source;
}

PlSource pl_parse_source(PlParser *p, const char *end)
{
    return pl_accept(p, "execute") ? parse_dynamic(p)
                                   : (PlSource){.query = pl_make_query(p, pl_text_until(p, end))};
}

void pl_parse_execute(PlParser *p, PlStatement *s)
{
    s->source = parse_dynamic(p);
    if (pl_accept(p, "into"))
        parse_into(p, s);
    parse_using(p, &s->source);
}

void pl_parse_cursor(PlParser *p, PlStatement *s)
{
    PlTarget cursor = {0};

    if (!pl_accept_variable(p, &cursor))
        pl_fail(p, E_SYNTAX, "\"%s\" is not a known variable", pl_name(p).ptr);
    if (cursor.field.len)
        pl_fail(p, E_DATATYPE_MISMATCH, "cursor variable must be a simple variable");
    s->slot = cursor.slot;
}

void pl_parse_cursor_args(PlParser *p, PlStatement *s)
{
    PlVariable *const *variables = &p->program->variables.data[s->slot];
    const char *cursor = variables[0]->name.ptr;
    uint32_t count = variables[0]->cursor_args_count;

    if (pl_accept(p, "(") != (count > 0))
        pl_fail(p, E_SYNTAX, "cursor \"%s\" has %sarguments", cursor, count ? "" : "no ");
    s->args = (PlExprs){scope_new_array(p->scope, PlExpr *, count + 1), count, count};
    for (uint32_t i = 0; i < count && p->status == OK; i++) {
        uint32_t at = i;
        if (token_is(pl_peek(p), ":=")) {
            Str name = pl_name(p);
            pl_advance(p);
            for (at = 0; at < count && !str_equal(variables[at + 1]->name, name);)
                at++;
            if (at == count)
                pl_fail(p, E_SYNTAX, "cursor \"%s\" has no argument named \"%s\"", cursor,
                        name.ptr);
        }
        if (s->args.data[at])
            pl_fail(p, E_SYNTAX,
                    "value for parameter \"%s\" of cursor \"%s\" specified more than once",
                    variables[at + 1]->name.ptr, cursor);
        s->args.data[at] = pl_expr_until(p, ", )");
        if (!pl_accept(p, i + 1 < count ? "," : ")"))
            pl_fail(p, E_SYNTAX, "%s arguments for cursor \"%s\"",
                    i + 1 < count ? "not enough" : "too many", cursor);
    }
}

void pl_parse_open(PlParser *p, PlStatement *s)
{
    pl_parse_cursor(p, s);
    if (p->program->variables.data[s->slot]->cursor_query) {
        pl_parse_cursor_args(p, s);
        return;
    }
    s->no_scroll = pl_accept(p, "no");
    pl_accept(p, "scroll");
    pl_expect(p, "for");
    s->source = pl_parse_source(p, ";");
}

static void parse_direction(PlParser *p, PlStatement *s)
{
    static const struct {
        const char *word;
        AstFetchDirection direction;
        int count;
        bool takes_count;
    } directions[] = {
        {"next", AST_FETCH_FORWARD, 1, false},     {"prior", AST_FETCH_BACKWARD, 1, false},
        {"first", AST_FETCH_ABSOLUTE, 1, false},   {"last", AST_FETCH_ABSOLUTE, -1, false},
        {"absolute", AST_FETCH_ABSOLUTE, 1, true}, {"relative", AST_FETCH_RELATIVE, 1, true},
        {"backward", AST_FETCH_BACKWARD, 1, true}, {"forward", AST_FETCH_FORWARD, 1, true},
    };
    PlParser ahead = *p;
    size_t i = 0;
    s->fetch = (AstFetch){.node.kind = AST_FETCH, .direction = AST_FETCH_FORWARD, .count = 1};
    bool is_cursor = pl_accept_variable(&ahead, &(PlTarget){0}) && pl_at(&ahead, "; into");
    pl_check(p, ahead.status);
    if (is_cursor)
        return;
    while (!pl_accept(p, directions[i].word) && i + 1 < ARRAY_COUNT(directions))
        i++;
    s->fetch.direction = directions[i].direction;
    s->fetch.count = directions[i].count;
    s->fetch.all = directions[i].takes_count && pl_accept(p, "all");
    if (directions[i].takes_count && !s->fetch.all && !pl_at(p, "from in"))
        s->expr = pl_expr_until(p, "from in");
    pl_expect(p, "from in");
}

void pl_parse_fetch(PlParser *p, PlStatement *s)
{
    parse_direction(p, s);
    if (s->fetch.all || (s->expr && s->fetch.direction <= AST_FETCH_BACKWARD))
        pl_fail(p, E_FEATURE_NOT_SUPPORTED, "FETCH statement cannot return multiple rows");
    pl_parse_cursor(p, s);
    pl_expect(p, "into");
    s->targets = pl_parse_targets(p);
}

void pl_parse_move(PlParser *p, PlStatement *s)
{
    parse_direction(p, s);
    s->fetch.move = true;
    pl_parse_cursor(p, s);
}
