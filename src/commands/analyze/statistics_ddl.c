// SPDX-License-Identifier: Apache-2.0
//
// A statistics object goes with its table and with each of its columns.
// See statistics_ddl.h.
#include "commands/analyze/statistics_ddl.h"

#include "catalog/extended/statistics_object.h"
#include "commands/acl/privilege.h"
#include "commands/routine/routine_ddl.h"
#include "commands/stored/stored.h"
#include "sql/deparse.h"
#include "sql/lex/lexer.h"
#include "sql/parse/parse.h"

enum { TARGET_MAX = 10000, KINDS_COUNT = sizeof STATISTICS_KINDS - 1 };

const ClassCommands statistics_commands = {.types = AST_OBJ_BIT(AST_OBJ_STATISTICS)};

static Status set_kinds(Ddl *d, const AstNames *names, StatisticsObject *object)
{
    bool is_wanted[KINDS_COUNT] = {0};
    char *letters = scope_alloc(d->scope, KINDS_COUNT + 1);

    for (uint32_t i = 0; i < names->count; i++) {
        uint32_t at = 0;
        while (at < KINDS_COUNT && !str_is(names->items[i], statistics_kind_name(at)))
            at++;
        if (at == KINDS_COUNT)
            return error_raise(d->ctx, E_SYNTAX, "unrecognized statistics kind \"%.*s\"",
                               STR_ARGS(names->items[i]));
        is_wanted[at] = true;
    }
    object->kinds.ptr = letters;
    for (uint32_t at = 0; at < KINDS_COUNT; at++) {
        if (is_wanted[at] || names->count == 0)
            letters[object->kinds.len++] = STATISTICS_KINDS[at];
    }
    return OK;
}

static Status set_columns(Ddl *d, const Table *table, const AstNames *names,
                          StatisticsObject *object)
{
    Status st = OK;
    uint32_t *ids = scope_new_array(d->scope, uint32_t, names->count + 1);

    for (uint32_t i = 0; i < names->count; i++) {
        uint32_t at, place = i;
        TRY(ddl_table_column(d, table, names->items[i], &at));
        uint32_t id = table->columns[at].id;
        for (; place > 0 && ids[place - 1] > id; place--)
            ids[place] = ids[place - 1];
        if (place > 0 && ids[place - 1] == id)
            FAIL(d->ctx, E_DUPLICATE_COLUMN, "duplicate column name in statistics definition");
        ids[place] = id;
        class_depend(d->scope, &object->head,
                     (Dependency){table->object.oid, id + 1, .automatic = true});
    }
    object->columns = ids;
    object->columns_count = names->count;
done:
    return st;
}

static Status set_expressions(Ddl *d, const Table *table, const AstList *exprs,
                              StatisticsObject *object)
{
    Status st = OK;
    StatisticsExprs stored = {.count = exprs->count};
    Str *texts = stored.texts;

    for (uint32_t i = 0; i < exprs->count; i++) {
        PositionList used = {0};
        Expr *bound;
        TRY(sql_bind_expr(d->ctx, d->scope, d->bind, exprs->items[i], table, (SqlType){0}, &bound));
        TRY(ddl_store_expr(d, exprs->items[i], table, (SqlType){0}, &texts[i]));
        for (uint32_t k = 0; k < i; k++) {
            if (str_equal(texts[k], texts[i]))
                FAIL(d->ctx, E_DUPLICATE_COLUMN, "duplicate expression in statistics definition");
        }
        ddl_expr_named_columns(d, bound, &used);
        for (uint32_t k = 0; k < used.count; k++)
            class_depend(d->scope, &object->head,
                         (Dependency){table->object.oid, table->columns[used.data[k]].id + 1,
                                      .automatic = true});
        if (used.count == 0)
            class_depend(d->scope, &object->head,
                         (Dependency){table->object.oid, .automatic = true});
        ddl_depend_on_text(d, &object->head, texts[i]);
    }
    statistics_object_set_exprs(d->scope, &object->head.object, &stored);
done:
    return st;
}

static Status set_parts(Ddl *d, const Table *table, const AstStatistics *ast,
                        StatisticsObject *object)
{
    Status st = OK;
    uint32_t count = ast->columns.count + ast->exprs.count;

    if (count > STATISTICS_COLUMNS_MAX)
        FAIL(d->ctx, E_TOO_MANY_COLUMNS, "cannot have more than %d columns in statistics",
             STATISTICS_COLUMNS_MAX);
    TRY(set_columns(d, table, &ast->columns, object));
    TRY(set_expressions(d, table, &ast->exprs, object));
    if (count == 1 && ast->columns.count)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "extended statistics require at least 2 columns");
    if (count == 1 && ast->kinds.count)
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "when building statistics on a single expression, statistics kinds may not be "
             "specified");
    object->kinds = STR("");
    if (count > 1)
        TRY(set_kinds(d, &ast->kinds, object));
done:
    return st;
}

/* table_a_b_stat, with a number if that is taken. */
static void choose_name(Ddl *d, const Object *table, const AstStatistics *ast, ClassObject *object)
{
    NameParts parts = {table->name, STR(""), "stat"};

    for (uint32_t i = 0; i < ast->columns.count + ast->exprs.count; i++) {
        Str part = i < ast->columns.count ? ast->columns.items[i] : STR("expr");
        parts.name2 = str_from(scope_printf(d->scope, "%.*s%s%.*s", STR_ARGS(parts.name2),
                                            i ? "_" : "", STR_ARGS(part)));
    }
    object->object.name = ddl_make_name(d, parts);
    for (uint32_t i = 1; catalog_same_identity(d->catalog, d->scope, object); i++) {
        parts.label = scope_printf(d->scope, "stat%u", i);
        object->object.name = ddl_make_name(d, parts);
    }
}

static Status create(Ddl *d, const AstStatistics *ast)
{
    Status st = OK;
    StatisticsObject object = {.target = -1};
    AstName name = ast->name;
    const Object *table;
    Oid schema;

    TRY(ddl_open(d, &ast->table->name, (OpenSpec){.lock = TABLE_SHARE_UPDATE_EXCLUSIVE}, &table));
    if (table->kind != OBJECT_TABLE)
        return ddl_wrong_kind(d, table, OBJECT_TABLE);
    if (name.name.ptr == NULL)
        name.schema = catalog_by_oid(d->catalog, table->schema)->name;
    TRY(ddl_creation_schema(d, &name, AST_PERMANENT, &schema));
    table = catalog_by_oid(d->catalog, table->oid);
    object.head.object = ddl_new_object(d, OBJECT_STATISTICS, schema, name.name);
    if (name.name.ptr == NULL)
        choose_name(d, table, ast, &object.head);
    if (ast->lenient && catalog_same_identity(d->catalog, d->scope, &object.head)) {
        ddl_notice(d, "42710", "statistics object \"%.*s\" already exists, skipping",
                   STR_ARGS(name.name));
        return OK;
    }
    TRY(set_parts(d, (const Table *)table, ast, &object));
    TRY(ddl_class_put(d, &object.head));
done:
    return st;
}

Status ddl_copy_statistics(Ddl *d, Oid from, Oid to, bool with_comments)
{
    Status st = OK;
    ClassObjects all = class_dependents(d->catalog, d->scope, OBJECT_STATISTICS, from);
    const Object *table = catalog_by_oid(d->catalog, to);
    StrBuf text = {0};
    AstList parsed;

    catalog_pin(d->catalog, d->scope);
    for (uint32_t i = 0; i < all.count; i++) {
        StatisticsObject copy = {.target = -1};

        text.len = 0;
        statistics_append_definition(&text, d->bind, &all.data[i]->object, false);
        TRY(sql_parse(d->ctx, d->scope, str_copy(d->scope, strbuf_str(&text)), &parsed));
        const AstStatistics *ast = (const AstStatistics *)((AstStatement *)parsed.items[0])->body;

        copy.head.object = ddl_new_object(d, OBJECT_STATISTICS, table->schema, (Str){0});
        choose_name(d, table, ast, &copy.head);
        if (with_comments)
            copy.head.object.comment = all.data[i]->object.comment;
        TRY(set_parts(d, (const Table *)table, ast, &copy));
        TRY(ddl_class_put(d, &copy.head));
    }
done:
    strbuf_free(&text);
    return st;
}

static Status alter(Ddl *d, const AstStatistics *ast)
{
    Status st = OK;
    AstObject name = {.name = ast->name};
    const Object *old;

    if (ast->target < -1)
        FAIL(d->ctx, E_INVALID_PARAMETER_VALUE, "statistics target %d is too low", ast->target);
    TRY(ddl_class_find(d, AST_OBJ_STATISTICS, &name, ast->lenient, &old));
    if (old == NULL)
        return OK;
    TRY(ddl_class_open(d, AST_OBJ_STATISTICS, &name, &old));
    StatisticsObject object = *(const StatisticsObject *)old;
    object.target = MIN(ast->target, TARGET_MAX);
    TRY(ddl_class_put(d, &object.head));
done:
    return st;
}

Status ddl_statistics(Ddl *d, const AstStatistics *ast)
{
    return ast->alters ? alter(d, ast) : create(d, ast);
}

Status ddl_rename_in_statistics(Ddl *d, Oid table, Str from, Str to)
{
    Status st = OK;
    ClassObjects all = class_dependents(d->catalog, d->scope, OBJECT_STATISTICS, table);

    for (uint32_t i = 0; i < all.count; i++) {
        StatisticsObject object = *(const StatisticsObject *)all.data[i];
        StatisticsExprs exprs = statistics_object_exprs(&object.head.object);

        for (uint32_t k = 0; k < exprs.count; k++)
            TRY(ddl_rename_in_expr(d, exprs.texts[k], from, to, &exprs.texts[k]));
        statistics_object_set_exprs(d->scope, &object.head.object, &exprs);
        ddl_permit(d, object.head.object.oid);
        if (exprs.count)
            TRY(catalog_put(d->ctx, d->catalog, &object.head.object));
    }
done:
    return st;
}

/* Whether the text is "(…)" or "f(…)", which need no further parentheses. */
static bool is_enclosed(Str text)
{
    Lexer lexer = {.text = text};
    Token token = lexer_next(&lexer);

    if (str_is(token.text, "ROW"))
        return false;
    if (!token_is(token, "("))
        token = lexer_next(&lexer);
    if (!token_is(token, "("))
        return false;
    for (int depth = 1; depth > 0 && token.kind > TOKEN_INVALID;) {
        token = lexer_next(&lexer);
        depth += token_is(token, "(") - token_is(token, ")");
    }
    return token.text.ptr + token.text.len == text.ptr + text.len;
}

static void append_expressions(StrBuf *out, const BindEnv *env, const StatisticsObject *self)
{
    Scope *scope = scope_open(NULL, "statistics definition");
    StatisticsExprs exprs = statistics_object_exprs(&self->head.object);

    for (uint32_t i = 0; i < exprs.count; i++) {
        Str text =
            ddl_display_unambiguous(env, scope, statistics_object_table(self), exprs.texts[i]);
        strbuf_printf(out, is_enclosed(text) ? "%s%.*s" : "%s(%.*s)",
                      i + self->columns_count ? ", " : "", STR_ARGS(text));
    }
    scope_close(scope);
}

void statistics_append_definition(StrBuf *out, const BindEnv *env, const Object *object,
                                  bool only_columns)
{
    const StatisticsObject *self = (const StatisticsObject *)object;
    const Table *table = (const Table *)catalog_by_oid(env->catalog, statistics_object_table(self));

    if (!only_columns) {
        strbuf_append_c(out, "CREATE STATISTICS ");
        sql_quote_name(out, &(AstName){.schema = catalog_by_oid(env->catalog, object->schema)->name,
                                       .name = object->name});
        for (size_t i = 0; self->kinds.len < KINDS_COUNT && i < self->kinds.len; i++) {
            const char *letters = STATISTICS_KINDS;
            strbuf_printf(
                out, "%s%s%s", i ? ", " : " (",
                statistics_kind_name((uint32_t)(strchr(letters, self->kinds.ptr[i]) - letters)),
                i + 1 == self->kinds.len ? ")" : "");
        }
        strbuf_append_c(out, " ON ");
    }
    for (uint32_t i = 0; i < self->columns_count; i++) {
        strbuf_append_c(out, i ? ", " : "");
        sql_quote_identifier(out, table->columns[ddl_column_by_id(table, self->columns[i])].name);
    }
    append_expressions(out, env, self);
    if (!only_columns) {
        strbuf_append_c(out, " FROM ");
        ddl_append_name(out, env, &table->object);
    }
}
