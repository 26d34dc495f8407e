// SPDX-License-Identifier: Apache-2.0
//
// A RETURN or BEGIN ATOMIC body is stored resolved (sql/stored/stored.h), with the search path of
// its creation; earlier releases stored it as written. For display, names that the reader's search
// path does not find are qualified. After a rename, the names that no longer bind are replaced.
#include "catalog/lookup.h"
#include "catalog/property/property.h"
#include "commands/acl/privilege.h"
#include "commands/routine/routine_ddl.h"
#include "commands/stored/stored.h"
#include "sql/ast_walk.h"
#include "sql/bind/row_shape.h"
#include "sql/deparse.h"
#include "sql/lex/lexer.h"
#include "sql/stored/capture.h"
#include "sql/stored/show.h"
#include "sql/stored/stored.h"
#include "sql/stored/trace.h"

/* The first schema of the body's path in which the name has the meaning that `error` misses. */
static const Object *schema_of(const Catalog *catalog, Scope *scope, const Routine *routine,
                               Status error, Str name)
{
    ClassObjects routines = catalog_named(catalog, scope, OBJECT_ROUTINE, name);

    for (uint32_t i = 0; i < routine->body_path_count; i++) {
        Oid schema = routine->body_path[i];
        bool found = error != E_UNDEFINED_FUNCTION && (catalog_relation(catalog, schema, name) ||
                                                       catalog_type(catalog, schema, name));
        for (uint32_t k = 0; error == E_UNDEFINED_FUNCTION && k < routines.count; k++)
            found |= routines.data[k]->object.schema == schema;
        if (found)
            return catalog_by_oid(catalog, schema);
    }
    return NULL;
}

/* Binds the body with the reader's path. *at is the offset of the error in the body, if it has one.
 */
static Status first_error(const BindEnv *reader, Scope *scope, const Routine *routine, size_t *at)
{
    Status st = OK;
    Arguments args =
        routine_null_arguments(scope, routine_plain_call(reader->catalog, scope, routine));
    BindEnv env = *reader;
    VariableRefs refs = {0};
    PlannedStatement bound;
    AstList body;
    Ctx ctx;

    ctx_init(&ctx);
    routine_use_variables(&env, &args.variables, &refs);
    env.defines = true;
    env.named = NULL;
    env.named_column = NULL;
    env.search_path = reader->search_path;
    env.search_path_count = reader->search_path_count;
    TRY(routine_parse_body(&ctx, scope, routine, &env.text, &body));
    for (uint32_t i = 0; i < body.count; i++)
        TRY(sql_bind(&ctx, scope, &env, body.items[i], &bound));
done:
    *at = 0;
    for (int64_t left = ctx.error.position; *at < env.text.len; ++*at) {
        if ((env.text.ptr[*at] & 0xc0) != 0x80 && --left == 0)
            break;
    }
    *at -= env.text.len - routine->body.len;
    ctx_free(&ctx);
    return st;
}

/* Consumes a statement of a BEGIN ATOMIC body; true for a RETURN, which is parsed as a SELECT. */
static bool take_statement(Lexer *lexer)
{
    Token first = lexer_next(lexer);

    while (token_is(first, ";"))
        first = lexer_next(lexer);
    for (Token token = first; token.kind > TOKEN_INVALID && !token_is(token, ";");)
        token = lexer_next(lexer);
    return token_is(first, "return");
}

/* The value of a RETURN statement; NULL if a star has made several of it. */
static const AstNode *returned_value(const AstNode *statement)
{
    const AstList *targets = &((const AstSelect *)statement)->targets;

    return targets->count == 1 ? ((const AstTarget *)targets->items[0])->value : NULL;
}

/* The text of a body that has the form of the routine's, and these statements. */
Str ddl_body_text(Scope *scope, const Routine *routine, const AstList *body)
{
    StrBuf *out = scope_new(scope, StrBuf);
    Lexer lexer = {.text = routine->body};

    if (token_is(lexer_next(&lexer), "return") && returned_value(body->items[0])) {
        Str value = stored_text(scope, returned_value(body->items[0]));

        return str_from(scope_printf(scope, "RETURN %.*s", STR_ARGS(value)));
    }
    lexer_next(&lexer);
    strbuf_init_in(out, scope);
    strbuf_append_c(out, "BEGIN ATOMIC ");
    for (uint32_t i = 0; i < body->count; i++) {
        const AstNode *value = take_statement(&lexer) ? returned_value(body->items[i]) : NULL;

        strbuf_append_c(out, value ? "RETURN " : "");
        strbuf_append_str(out, stored_text(scope, value ? value : body->items[i]));
        strbuf_append_c(out, "; ");
    }
    strbuf_append_c(out, "END");
    return str_from(strbuf_c(out));
}

/* PostgreSQL does not lay out the value of a lone RETURN. */
static Str on_one_line(Scope *scope, Str text)
{
    StrBuf *out = scope_new(scope, StrBuf);
    Lexer lexer = {.text = text};
    Token last = {0};

    strbuf_init_in(out, scope);
    for (Token token; (token = lexer_next(&lexer)).kind > TOKEN_INVALID; last = token) {
        if (out->len && token.text.ptr > last.text.ptr + last.text.len && !token_is(last, "("))
            strbuf_append_char(out, ' ');
        strbuf_append_str(out, token.text);
    }
    return strbuf_str(out);
}

static Str show_statements(const BindEnv *env, Scope *scope, const Routine *routine,
                           const AstList *body)
{
    StrBuf *out = scope_new(scope, StrBuf);
    Lexer lexer = {.text = routine->body};

    if (token_is(lexer_next(&lexer), "return")) {
        Str value = on_one_line(scope, show_returned(scope, env, body->items[0]));

        return str_from(scope_printf(scope, "RETURN %.*s", STR_ARGS(value)));
    }
    lexer_next(&lexer); /* ATOMIC */
    strbuf_init_in(out, scope);
    strbuf_append_c(out, "BEGIN ATOMIC\n");
    for (uint32_t i = 0; i < body->count; i++) {
        bool returns = take_statement(&lexer);

        strbuf_append_c(out, returns ? " RETURN " : "");
        strbuf_append_str(out, returns ? show_returned(scope, env, body->items[i])
                                       : show_statement(scope, env, body->items[i]));
        strbuf_append_c(out, ";\n");
    }
    strbuf_append_c(out, "END");
    return str_from(strbuf_c(out));
}

/* The body in PostgreSQL's layout. Its names are already qualified for the reader. */
static Str show_body(const BindEnv *reader, Scope *scope, const Routine *routine)
{
    VariableRefs refs = {0};
    BindEnv env = *reader;
    AstList body;
    Ctx ctx;

    if (routine->body_path_count == 0)
        return routine->body;
    Arguments args =
        routine_null_arguments(scope, routine_plain_call(reader->catalog, scope, routine));
    routine_use_variables(&env, &args.variables, &refs);
    env.search_path = reader->search_path;
    env.search_path_count = reader->search_path_count;
    ctx_init(&ctx);
    Status parsed = routine_parse_body(&ctx, scope, routine, &(Str){0}, &body);

    ctx_free(&ctx);
    return parsed == OK ? show_statements(&env, scope, routine, &body) : routine->body;
}

static bool is_resolved(const Routine *routine)
{
    return property_is_true(&routine->head.object, PROPERTY_RESOLVED);
}

typedef struct RelationNames {
    const BindEnv *reader;
    Scope *scope;
    StrList ctes;
} RelationNames;

static bool collect_cte(void *arg, AstNode **node)
{
    RelationNames *names = arg;

    if ((*node)->kind == AST_CTE)
        array_push(names->scope, &names->ctes, ((AstCte *)*node)->name);
    return true;
}

static bool name_relation(void *arg, AstNode **node)
{
    const RelationNames *names = arg;
    const Catalog *catalog = names->reader->catalog;
    AstName *name = (*node)->kind == AST_TABLE_REF ? &((AstTableRef *)*node)->name : NULL;
    const Object *relation = name ? catalog_by_oid(catalog, stored_routine_oid(name)) : NULL;

    if (relation == NULL)
        return true;
    *name = ddl_display_name(names->reader, relation);
    for (uint32_t i = 0; i < names->ctes.count; i++) {
        if (str_equal(names->ctes.data[i], relation->name))
            name->schema = catalog_by_oid(catalog, relation->schema)->name;
    }
    return true;
}

/* Turns a resolved body into one with today's names. */
static void restore_names(const BindEnv *reader, Scope *scope, Routine *routine)
{
    AstList body;
    Ctx ctx;

    ctx_init(&ctx);
    if (routine_parse_body(&ctx, scope, routine, &(Str){0}, &body) == OK) {
        for (uint32_t i = 0; i < body.count; i++) {
            RelationNames names = {.reader = reader, .scope = scope};

            ast_walk(&body.items[i], collect_cte, &names);
            ast_walk(&body.items[i], name_relation, &names);
            ddl_display_tree(reader, scope, &body.items[i]);
        }
        routine->body = ddl_body_text(scope, routine, &body);
        property_set(scope, &routine->head.object, "", (Property){PROPERTY_RESOLVED, NULL});
    }
    ctx_free(&ctx);
}

Str ddl_display_body(const BindEnv *env, Scope *scope, const Routine *routine)
{
    Routine shown = *routine;
    size_t at;

    if (is_resolved(routine)) {
        env = ddl_display_env(scope, env);
        restore_names(env, scope, &shown);
    }
    while (routine->body_path_count) {
        Scope *attempt = scope_open(scope, "body");
        Status error = first_error(env, attempt, &shown, &at);
        scope_close(attempt);
        if ((error != E_UNDEFINED_TABLE && error != E_UNDEFINED_FUNCTION &&
             error != E_UNDEFINED_OBJECT) ||
            at >= shown.body.len)
            break;
        Lexer lexer = {.text = shown.body, .at = at};
        const Object *schema =
            schema_of(env->catalog, scope, routine, error, token_name(scope, lexer_next(&lexer)));
        StrBuf name = {0};
        if (schema == NULL || token_is(lexer_next(&lexer), "."))
            break;
        sql_quote_identifier(&name, schema->name);
        shown.body = str_from(scope_printf(scope, "%.*s%s.%s", (int)at, shown.body.ptr,
                                           strbuf_c(&name), shown.body.ptr + at));
        strbuf_free(&name);
    }
    return show_body(env, scope, &shown);
}

Status ddl_resolve_body(Ddl *d, const BindEnv *env, Routine *routine)
{
    Status st = OK;
    StoredReferences used = {0};
    AstList body;
    size_t at;

    TRY(routine_parse_body(d->ctx, d->scope, routine, &(Str){0}, &body));
    for (uint32_t i = 0; i < body.count; i++) {
        TRY(stored_resolve_statement(d->ctx, d->scope, env, &body.items[i]));
        stored_tree_references(d->scope, body.items[i], &used);
    }
    for (uint32_t i = 0; i < used.count; i++) {
        if (used.data[i] != routine->head.object.oid && catalog_by_oid(d->catalog, used.data[i]))
            class_depend(d->scope, &routine->head, (Dependency){.oid = used.data[i]});
    }
    Routine resolved = *routine;

    resolved.body = ddl_body_text(d->scope, routine, &body);
    property_set(d->scope, &resolved.head.object, "", (Property){PROPERTY_RESOLVED, "true"});
    /* Releases accepted every body that binds, so one whose resolved text does not stays as it is.
     */
    if (first_error(env, d->scope, &resolved, &at) == OK)
        *routine = resolved;
done:
    return st;
}

typedef struct Renaming {
    Ddl *d;
    Str from, to; /* `to` is SQL text */
    Str new_name;
    bool moves, of_column;
    OidList users;
} Renaming;

static bool is_name(const Renaming *r, Token token, Str name)
{
    return (token.kind == TOKEN_WORD || token.kind == TOKEN_QUOTED) &&
           str_equal(token_name(r->d->scope, token), name);
}

static Status own_error(Ddl *d, const Routine *routine, size_t *at)
{
    Scope *attempt = scope_open(d->scope, "body");
    BindEnv env = *d->bind;

    env.role = routine->head.object.owner;
    env.search_path = routine->body_path;
    env.search_path_count = routine->body_path_count;
    Status error = first_error(&env, attempt, routine, at);

    scope_close(attempt);
    return error;
}

static uint32_t count_mentions(const Renaming *r, const Routine *routine, Str name)
{
    Lexer lexer = {.text = routine->body};
    uint32_t count = 0;

    for (Token token; (token = lexer_next(&lexer)).kind > TOKEN_INVALID;)
        count += is_name(r, token, name);
    return count;
}

static bool collect_user(void *arg, const Object *object)
{
    Renaming *r = arg;
    const Routine *routine = (const Routine *)object;

    if (routine->body_path_count &&
        (count_mentions(r, routine, r->from) ||
         (r->of_column && is_resolved(routine) && count_mentions(r, routine, r->new_name))) &&
        own_error(r->d, routine, &(size_t){0}) == OK)
        array_push(r->d->scope, &r->users, object->oid);
    return true;
}

static bool splice_name(const Renaming *r, Str *body, size_t start, size_t end)
{
    *body = str_from(scope_printf(r->d->scope, "%.*s%.*s%.*s", (int)start, body->ptr,
                                  STR_ARGS(r->to), (int)(body->len - end), body->ptr + end));
    return true;
}

/* The error for a column of ON CONFLICT (a, b) points at the list, which `lexer` has entered. */
static bool replace_listed_name(const Renaming *r, Str *body, Lexer lexer)
{
    bool starts_item = true;

    for (uint32_t depth = 1; depth > 0;) {
        size_t start = lexer.at;
        Token token = lexer_next(&lexer);

        if (token.kind <= TOKEN_INVALID)
            break;
        if (starts_item && is_name(r, token, r->from))
            return splice_name(r, body, start, lexer.at);
        depth += token_is(token, "(") - token_is(token, ")");
        starts_item = depth == 1 && token_is(token, ",");
    }
    return false;
}

/* Replaces the old name in the dotted name at `at`. A column is its last part; an attribute can be
   any part after a parenthesis. */
static bool replace_name(const Renaming *r, Str *body, size_t at)
{
    Lexer lexer = {.text = *body, .at = at};
    bool is_field = false;

    for (bool more = at < body->len; more;) {
        size_t start = r->moves ? at : lexer.at;
        bool found = is_name(r, lexer_next(&lexer), r->from);
        size_t end = lexer.at;
        Token next = lexer_next(&lexer);

        for (; !found && token_is(next, ")"); next = lexer_next(&lexer))
            is_field = true;
        more = token_is(next, ".");
        if (found && (is_field || !(more && r->of_column)))
            return splice_name(r, body, start, end);
    }
    lexer.at = at;
    return r->of_column && token_is(lexer_next(&lexer), "(") && replace_listed_name(r, body, lexer);
}

/* A column and a parameter of one name could change places without an error. */
static bool may_capture(const Renaming *r, const Routine *routine)
{
    bool shares_name = false, reads_table = false;

    for (uint32_t i = 0; r->of_column && !is_resolved(routine) && i < routine->params_count; i++)
        shares_name |=
            param_is_input(&routine->params[i]) && (str_equal(routine->params[i].name, r->from) ||
                                                    str_equal(routine->params[i].name, r->to));
    for (uint32_t i = 0; i < routine->head.depends_count; i++) {
        const Object *used = catalog_by_oid(r->d->catalog, routine->head.depends[i].oid);

        reads_table |= used && used->version == UINT64_MAX;
    }
    return shares_name && reads_table;
}

static Status free_column_name(const Renaming *r, Routine *routine)
{
    Status st = OK;
    Ddl *d = r->d;
    BindEnv env = *d->bind;
    VariableRefs refs = {0};
    PlannedStatement bound;
    bool is_edited = false;
    BindTrace trace;
    AstList body;

    if (!is_resolved(routine) || count_mentions(r, routine, r->new_name) == 0)
        return OK;
    Arguments args =
        routine_null_arguments(d->scope, routine_plain_call(d->catalog, d->scope, routine));
    routine_use_variables(&env, &args.variables, &refs);
    env.role = routine->head.object.owner;
    stored_trace_init(d->scope, &trace, &env);
    trace.nodes = u64map_new(d->scope);
    trace.columns = u64map_new(d->scope);
    TRY(routine_parse_body(d->ctx, d->scope, routine, &env.text, &body));
    for (uint32_t i = 0; i < body.count; i++) {
        TRY(sql_bind(d->ctx, d->scope, &env, body.items[i], &bound));
        is_edited |= capture_free_column_name(d->scope, &trace, r->new_name, &body.items[i]);
    }
    if (is_edited)
        routine->body = ddl_body_text(d->scope, routine, &body);
done:
    return st;
}

/* After a relation's rename. */
static Status keep_relation_name(Ddl *d, Routine *routine)
{
    Status st = OK;
    bool is_edited = false;
    AstList body;

    TRY(routine_parse_body(d->ctx, d->scope, routine, &(Str){0}, &body));
    for (uint32_t i = 0; i < body.count; i++)
        is_edited |= capture_keep_relation_name(d->scope, d->catalog, &body.items[i]);
    if (is_edited)
        routine->body = ddl_body_text(d->scope, routine, &body);
done:
    return st;
}

/* Before a column's rename, for the bodies that read a table with such a column. */
static Status protect_body(const Renaming *r, const Routine *before)
{
    Routine routine = *before;
    bool sees_column = false;

    for (uint32_t i = 0; i < routine.head.depends_count; i++) {
        const Object *used = catalog_by_oid(r->d->catalog, routine.head.depends[i].oid);

        if (used == NULL || (used->kind != OBJECT_TABLE && used->kind != OBJECT_VIEW))
            continue;
        RowShape shape = row_shape_of_relation(used);

        sees_column |= row_shape_find(&shape, r->from) < shape.count;
    }
    Status st = sees_column ? free_column_name(r, &routine) : OK;

    if (st != OK || routine.body.ptr == before->body.ptr)
        return st;
    ddl_permit(r->d, before->head.object.oid);
    return ddl_class_put(r->d, &routine.head);
}

/* Replaces the names that no longer bind. False if that does not mend the body. */
static bool replace_names(const Renaming *r, Routine *routine)
{
    size_t at = 0;

    for (uint32_t left = count_mentions(r, routine, r->from); own_error(r->d, routine, &at) != OK;
         left--) {
        if (left == 0 || !replace_name(r, &routine->body, at))
            return false;
    }
    return true;
}

static Status update_body(const Renaming *r, const Routine *before)
{
    Ddl *d = r->d;
    Routine routine = *before;
    Status st = is_resolved(before) && !r->of_column ? keep_relation_name(d, &routine) : OK;

    if (st != OK)
        return st;
    bool is_mended = replace_names(r, &routine);

    /* Two tables of one name can stand in one FROM list, but only without aliases. */
    if (!is_mended) {
        routine = *before;
        is_mended = replace_names(r, &routine);
    }
    if (!is_mended || may_capture(r, before))
        return ddl_unsupported(d, -1,
                               scope_printf(d->scope, "changing this name in the body of %s is",
                                            ddl_describe(d, &before->head.object)),
                               "Drop the routine first, and create it again afterwards.");
    ddl_permit(d, before->head.object.oid);
    return routine.body.ptr == before->body.ptr ? OK : ddl_class_put(d, &routine.head);
}

Status ddl_rename_with_bodies(Ddl *d, const AstNode *statement)
{
    Status st = OK;
    Renaming r = {.d = d, .moves = statement->kind == AST_SET_SCHEMA};
    const AstRename *rename = (const AstRename *)statement;
    const AstSetSchema *move = (const AstSetSchema *)statement;
    const AstObject *object = r.moves ? move->object : rename->object;
    StrBuf to = {0};

    r.of_column = object->member.ptr != NULL;
    r.from = r.of_column ? object->member : object->name.name;
    sql_quote_name(&to, r.moves ? &(AstName){.schema = move->new_schema, .name = r.from}
                                : &(AstName){.name = rename->new_name});
    r.to = strbuf_str(&to);
    r.new_name = r.moves ? r.from : rename->new_name;
    ObjectList routines = catalog_standard_bodies(d->catalog, d->scope);

    object_list_each(&routines, OBJECT_ROUTINE, collect_user, &r);
    for (uint32_t i = 0; r.of_column && i < r.users.count; i++)
        TRY(protect_body(&r, catalog_routine(d->catalog, r.users.data[i])));
    TRY(r.moves ? ddl_set_schema(d, move) : ddl_rename(d, rename));
    for (uint32_t i = 0; i < r.users.count; i++) {
        const Routine *routine = catalog_routine(d->catalog, r.users.data[i]);

        if (routine)
            TRY(update_body(&r, routine));
    }
done:
    strbuf_free(&to);
    return st;
}
