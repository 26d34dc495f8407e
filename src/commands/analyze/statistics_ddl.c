// SPDX-License-Identifier: Apache-2.0
//
// A statistics object goes with its table and with each of its columns.
// See statistics_ddl.h.
#include "commands/analyze/statistics_ddl.h"

#include "catalog/extended/statistics_object.h"
#include "commands/class/class_ddl.h"
#include "sql/deparse.h"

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
    uint32_t *ids = scope_new_array(d->scope, uint32_t, names->count);

    if (names->count > STATISTICS_COLUMNS_MAX)
        FAIL(d->ctx, E_TOO_MANY_COLUMNS, "cannot have more than %d columns in statistics",
             STATISTICS_COLUMNS_MAX);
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
    if (names->count < 2)
        FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION, "extended statistics require at least 2 columns");
    object->columns = ids;
    object->columns_count = names->count;
done:
    return st;
}

/* table_a_b_stat, with a number if that is taken. */
static void choose_name(Ddl *d, const Object *table, const AstNames *columns, ClassObject *object)
{
    NameParts parts = {table->name, columns->items[0], "stat"};

    for (uint32_t i = 1; i < columns->count; i++)
        parts.name2 = str_from(scope_printf(d->scope, "%.*s_%.*s", STR_ARGS(parts.name2),
                                            STR_ARGS(columns->items[i])));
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
        choose_name(d, table, &ast->columns, &object.head);
    if (ast->lenient && catalog_same_identity(d->catalog, d->scope, &object.head)) {
        ddl_notice(d, "42710", "statistics object \"%.*s\" already exists, skipping",
                   STR_ARGS(name.name));
        return OK;
    }
    TRY(set_columns(d, (const Table *)table, &ast->columns, &object));
    TRY(set_kinds(d, &ast->kinds, &object));
    TRY(ddl_class_put(d, &object.head));
done:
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
    if (!only_columns) {
        strbuf_append_c(out, " FROM ");
        ddl_append_name(out, env, &table->object);
    }
}
