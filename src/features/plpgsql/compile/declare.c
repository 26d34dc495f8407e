// SPDX-License-Identifier: Apache-2.0
//
// Declares a routine's parameters, the implicit variables and those of DECLARE sections, and
// resolves names to slots. Types are looked up later, when the program runs.
#include "features/plpgsql/compile/parser.h"
#include "sql/parse/parse.h"

#define VARIABLES_MAX  10000
#define PATH_PARTS_MAX 3 /* label.variable.field, or schema.table.column */

const PlName *pl_find_name(const PlName *names, const Str *path, uint32_t count, uint32_t *used)
{
    for (; names; names = names->outer) {
        *used = count > 1 && str_equal(names->label, path[0]) && str_equal(names->name, path[1])
                    ? 2
                    : 1;
        if (*used == 2 || str_equal(names->name, path[0]))
            break;
    }
    return names;
}

static void add_name(PlParser *p, Str label, Str name, uint32_t slot)
{
    PlName *entry = scope_new(p->scope, PlName);

    *entry = (PlName){p->names, label, name, slot};
    p->names = entry;
}

uint32_t pl_declare(PlParser *p, Str label, Str name, Oid type)
{
    PlVariable *variable = scope_new(p->scope, PlVariable);
    uint32_t slot = p->program->variables.count;

    if (slot == VARIABLES_MAX)
        pl_fail(p, E_PROGRAM_LIMIT_EXCEEDED, "a function can have at most %d variables",
                VARIABLES_MAX);
    *variable = (PlVariable){
        .name = name, .line = p->token.line, .type.base = sql_type(type), .like.slot = PL_NO_SLOT};
    array_push(p->scope, &p->program->variables, variable);
    add_name(p, label, name, slot);
    return slot;
}

static AstNames parse_path(PlParser *p)
{
    AstNames path = {scope_new_array(p->scope, Str, PATH_PARTS_MAX), 1};

    path.items[0] = pl_name(p);
    while (path.count < PATH_PARTS_MAX && !token_is(pl_peek(p), "*") && pl_accept(p, "."))
        path.items[path.count++] = pl_name(p);
    return path;
}

bool pl_accept_variable(PlParser *p, PlTarget *out)
{
    PlParser ahead = *p;
    uint32_t used = 0;

    if (!pl_at_name(p))
        return false;
    AstNames path = parse_path(&ahead);
    const PlName *found = pl_find_name(p->names, path.items, path.count, &used);
    pl_check(p, ahead.status);
    if (found == NULL)
        return false;
    *out = (PlTarget){.slot = found->slot};
    if (used < path.count)
        out->field = path.items[used++];
    for (uint32_t i = 0; i < 2 * used - 1; i++)
        pl_advance(p);
    return true;
}

PlTarget pl_parse_target(PlParser *p)
{
    PlTarget target = {0};

    if (!pl_accept_variable(p, &target))
        pl_fail(p, E_SYNTAX, "\"%s\" is not a known variable", pl_name(p).ptr);
    PlVariable *variable = p->program->variables.data[target.slot];
    variable->is_assigned = true;
    if (variable->constant)
        pl_fail(p, E_ERROR_IN_ASSIGNMENT, "variable \"%s\" is declared CONSTANT",
                variable->name.ptr);
    return target;
}

PlTargets pl_parse_targets(PlParser *p)
{
    PlTargets targets = {0};

    do
        array_push(p->scope, &targets, pl_parse_target(p));
    while (pl_accept(p, ","));
    return targets;
}

static void parse_type(PlParser *p, PlVariable *variable)
{
    PlParser start = *p;
    AstNames path = parse_path(p);

    if (p->status != OK)
        return;
    if (!pl_accept(p, "%")) {
        *p = start;
        Str text = pl_text_until(p, "; , ) := = default not collate");
        if (p->status == OK)
            pl_check(p, sql_parse_type(p->ctx, p->scope, text, &variable->type_name));
        return;
    }
    bool of_column = !pl_at(p, "rowtype");
    pl_expect(p, "type rowtype");
    if (of_column && pl_accept_variable(&start, &variable->like) && variable->like.field.len == 0)
        return;
    /* a.b%TYPE means a table's column unless `a` turns out to be a row variable. */
    variable->type_name = ast_new(p->scope, AST_TYPE_NAME, AstTypeName, -1);
    variable->type_name->of_column = of_column;
    variable->type_name->type_path = path;
    variable->type_name->name =
        (AstName){.name = path.items[path.count - 1],
                  .schema = path.count > 1 ? path.items[path.count - 2] : (Str){0}};
}

static void parse_cursor(PlParser *p, PlVariable *cursor)
{
    cursor->type.base = sql_type(OID_REFCURSOR);
    cursor->no_scroll = pl_accept(p, "no");
    pl_accept(p, "scroll");
    pl_expect(p, "cursor");
    if (pl_accept(p, "(")) {
        do {
            Str name = pl_name(p);
            PlVariable arg = {.name = name, .line = p->token.line, .like.slot = PL_NO_SLOT};
            parse_type(p, &arg);
            pl_declare(p, cursor->name, name, OID_INVALID);
            *array_last(&p->program->variables) = arg;
            cursor->cursor_args_count++;
        } while (pl_accept(p, ","));
        pl_expect(p, ")");
    }
    pl_expect(p, "for is");
    cursor->cursor_query = pl_make_query(p, pl_text_until(p, ";"));
}

static void parse_variable(PlParser *p, PlVariable *variable)
{
    variable->constant = pl_accept(p, "constant");
    parse_type(p, variable);
    if (pl_accept(p, "collate")) {
        AstNames path = parse_path(p);
        variable->collation =
            (AstName){.name = path.items[path.count - 1],
                      .schema = path.count > 1 ? path.items[path.count - 2] : (Str){0}};
    }
    variable->not_null = pl_accept(p, "not");
    if (variable->not_null)
        pl_expect(p, "null");
    if (pl_accept(p, ":= = default"))
        variable->initial = pl_expr_until(p, ";");
    else if (variable->not_null)
        pl_fail(p, E_NULL_VALUE_NOT_ALLOWED,
                "variable \"%s\" must have a default value, since it's declared NOT NULL",
                variable->name.ptr);
}

static void parse_declaration(PlParser *p, Str label, const PlName *outside)
{
    Str name = pl_name(p);
    PlTarget aliased = {0};

    for (const PlName *other = p->names; other != outside; other = other->outer) {
        if (str_equal(other->name, name))
            pl_fail(p, E_SYNTAX, "duplicate declaration at or near \"%s\"", name.ptr);
    }
    if (pl_find_name(outside, &name, 1, &(uint32_t){0}))
        array_push(p->scope, &p->program->shadowing, name);
    if (pl_accept(p, "alias")) {
        pl_expect(p, "for");
        if (!pl_accept_variable(p, &aliased) || aliased.field.len)
            pl_fail(p, E_UNDEFINED_OBJECT, "variable \"%s\" does not exist", pl_name(p).ptr);
        add_name(p, label, name, aliased.slot);
        return;
    }
    pl_declare(p, label, name, OID_INVALID);
    const PlName *declared = p->names;
    p->names = declared->outer; /* its own default does not see it */
    (pl_at(p, "no scroll cursor") ? parse_cursor
                                  : parse_variable)(p, array_last(&p->program->variables));
    p->names = declared;
}

void pl_parse_declarations(PlParser *p, Str label)
{
    const PlName *outside = p->names;

    while (p->status == OK && !pl_at(p, "begin")) {
        if (pl_accept(p, "declare"))
            continue;
        parse_declaration(p, label, outside);
        pl_expect(p, ";");
        pl_check(p, ctx_check_cancel(p->ctx));
    }
}

static void declare_implicit(PlParser *p)
{
    static const struct {
        const char *name;
        Oid type;
    } of_triggers[PL_TRIGGER_SLOTS] = {
        [PL_NEW] = {"new", OID_RECORD},
        [PL_OLD] = {"old", OID_RECORD},
        [PL_TG_NAME] = {"tg_name", OID_NAME},
        [PL_TG_WHEN] = {"tg_when", OID_TEXT},
        [PL_TG_LEVEL] = {"tg_level", OID_TEXT},
        [PL_TG_OP] = {"tg_op", OID_TEXT},
        [PL_TG_RELID] = {"tg_relid", OID_OID},
        [PL_TG_RELNAME] = {"tg_relname", OID_NAME},
        [PL_TG_TABLE_NAME] = {"tg_table_name", OID_NAME},
        [PL_TG_TABLE_SCHEMA] = {"tg_table_schema", OID_NAME},
        [PL_TG_NARGS] = {"tg_nargs", OID_INT4},
        [PL_TG_ARGV] = {"tg_argv", OID_TEXT_ARRAY},
    };
    const Routine *routine = p->routine;
    Str label = routine->head.object.name;
    for (uint32_t i = 0; i < routine->params_count; i++) {
        Str number = str_from(scope_printf(p->scope, "$%u", i + 1)), name = routine->params[i].name;
        if (name.len && pl_find_name(p->names, &name, 1, &(uint32_t){0}))
            pl_fail(p, E_INVALID_FUNCTION_DEFINITION, "parameter name \"%s\" used more than once",
                    name.ptr);
        add_name(p, label, number, pl_declare(p, label, name.len ? name : number, OID_INVALID));
    }
    for (uint32_t i = 0; routine->result == OID_TRIGGER && i < PL_TRIGGER_SLOTS; i++)
        pl_declare(p, label, str_from(of_triggers[i].name), of_triggers[i].type);
    if (routine->result == OID_EVENT_TRIGGER) {
        pl_declare(p, label, STR("tg_event"), OID_TEXT);
        pl_declare(p, label, STR("tg_tag"), OID_TEXT);
    }
    p->program->result = routine_type_is_polymorphic(routine->result)
                             ? pl_declare(p, label, STR("$0"), OID_INVALID)
                             : PL_NO_SLOT;
    p->program->found = pl_declare(p, label, STR("found"), OID_BOOL);
}

static void parse_directives(PlParser *p)
{
    while (pl_accept(p, "#")) {
        if (pl_accept(p, "print_strict_params")) {
            p->program->print_strict_params = pl_at(p, "on");
            pl_expect(p, "on off");
            continue;
        }
        pl_expect(p, "variable_conflict");
        p->program->conflict = pl_at(p, "use_variable") ? CONFLICT_USE_VARIABLE
                               : pl_at(p, "use_column") ? CONFLICT_USE_COLUMN
                                                        : CONFLICT_ERROR;
        pl_expect(p, "error use_variable use_column");
    }
}

Status pl_compile(Ctx *ctx, Scope *scope, const Routine *routine, PlProgram **out)
{
    PlProgram *program = scope_new(scope, PlProgram);
    PlParser p = {.ctx = ctx,
                  .scope = scope,
                  .routine = routine,
                  .program = program,
                  .lexer.text = routine->body.len ? routine->body : STR("")};

    program->scope = scope;
    program->is_built_in = routine->head.object.oid && routine->head.object.oid < OID_USER_MIN;
    program->is_lenient = routine_is_lenient(routine);
    pl_advance(&p);
    declare_implicit(&p);
    parse_directives(&p);
    if (!pl_at(&p, "<< declare begin"))
        pl_syntax_error(&p);
    program->block = pl_parse_statement(&p);
    pl_accept(&p, ";");
    if (p.token.kind != TOKEN_END || program->block->kind != PL_BLOCK)
        pl_syntax_error(&p);
    if (p.status != OK)
        error_add_context(ctx, "compilation of PL/pgSQL function \"%s\" near line %u",
                          routine->head.object.name.ptr, p.token.line);
    *out = program;
    return p.status;
}
