// SPDX-License-Identifier: Apache-2.0
//
// Hypothetical indexes, with HypoPG's interface. A session keeps their definitions as text, and
// each EXPLAIN binds them again, since their tables may have changed. See contrib.def.
#include "catalog/acl.h"
#include "catalog/former_table.h"
#include "catalog/partition/partition.h"
#include "catalog/statistics.h"
#include "commands/introspect/describe.h"
#include "commands/table/hypothetical_index.h"
#include "features/contrib/contrib_int.h"
#include "func/datum_kernel.h"
#include "func/index/opclass.h"
#include "session/session_role.h"
#include "sql/parse/parse.h"
#include "storage/storage.h"

/* Between the oids of built-in objects and those of users. */
#define OID_FIRST     16000u
#define INDEXES_MAX   256u
#define ENTRY_BYTES   10.0 /* beside the values of a key */
#define UNKNOWN_WIDTH 32.0

typedef struct Hypothetical {
    Scope *scope;
    Oid oid, table;
    const AstCreateIndex *ast;
    Str name;
    uint8_t method;
} Hypothetical;

/* By oid, less OID_FIRST. A free place has no scope. */
typedef struct Hypotheticals {
    Hypothetical all[INDEXES_MAX];
    uint32_t count;
} Hypotheticals;

static Hypotheticals *state_of(Session *session)
{
    ContribSession *state = session_feature(session, &contrib_feature);

    if (state->hypotheticals == NULL)
        state->hypotheticals = scope_new(session_scope(session), Hypotheticals);
    return state->hypotheticals;
}

bool hypopg_is_in_use(const ContribSession *state)
{
    return state->hypotheticals && state->hypotheticals->count;
}

/* NULL if there is none. */
static Hypothetical *find(Session *session, const Datum *oid)
{
    uint64_t at = (uint64_t)oid->int64 - OID_FIRST;
    Hypotheticals *state = state_of(session);

    return at < INDEXES_MAX && state->all[at].scope ? &state->all[at] : NULL;
}

static void drop(Session *session, Hypothetical *self)
{
    scope_close(self->scope);
    *self = (Hypothetical){0};
    state_of(session)->count--;
}

/* NULL if the table is gone, or the definition no longer suits it. */
static Index *bind_index(Session *session, Scope *scope, const Hypothetical *self, Oid table)
{
    const Object *object = catalog_by_oid(session_catalog(session), table);
    Index *index = NULL;
    BindEnv env;
    Ctx ctx;

    if (object == NULL || object->kind != OBJECT_TABLE)
        return NULL;
    ctx_init(&ctx);
    session_bind_env(session, &env, NULL, 0);
    Status st = ddl_hypothetical_index(&ctx, scope, &env, self->ast, (const Table *)object, &index);

    ctx_free(&ctx);
    if (st != OK)
        return NULL;
    index->object.oid = self->oid;
    index->object.name = self->name;
    return index;
}

/* The table's index comes first, and then those of its partitions. */
static void bind_family(Session *session, Scope *scope, const Hypothetical *self, Oid table,
                        HypotheticalIndexes *out)
{
    const Index *index = bind_index(session, scope, self, table);

    if (index == NULL)
        return;
    array_push(scope, out, index);
    ClassObjects partitions = catalog_partitions(session_catalog(session), scope, table);

    for (uint32_t i = 0; i < partitions.count; i++)
        bind_family(session, scope, self, ((const Partition *)partitions.data[i])->table, out);
}

void hypopg_bind_definition(Session *session, Scope *scope, const AstCreateIndex *ast, Oid table,
                            HypotheticalIndexes *out)
{
    Hypothetical unkept = {.oid = OID_FIRST + out->count, .ast = ast, .name = STR("candidate")};

    bind_family(session, scope, &unkept, table, out);
}

void hypopg_add_indexes(Session *session, Scope *scope, HypotheticalIndexes *out)
{
    if (!hypopg_is_in_use(session_feature(session, &contrib_feature)))
        return;
    for (uint32_t i = 0; i < INDEXES_MAX; i++) {
        const Hypothetical *self = &state_of(session)->all[i];
        if (self->scope)
            bind_family(session, scope, self, self->table, out);
    }
}

// --- creating and dropping ----------------------------------------------------------------------

static Status find_table(Ctx *ctx, Session *session, const AstName *name, const Table **out)
{
    const Object *object = session_find_relation(session, name);

    if (session_check_schema(session, ctx, name) != OK)
        return ctx->error.status;
    if (object == NULL)
        return error_raise(ctx, E_UNDEFINED_TABLE, "relation \"%.*s\" does not exist",
                           STR_ARGS(name->name));
    if (object->kind != OBJECT_TABLE)
        return error_raise(ctx, E_WRONG_OBJECT_TYPE, "\"%.*s\" is not a table or materialized view",
                           STR_ARGS(name->name));
    if (!acl_session_may_read(session_catalog(session), object))
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for table %.*s",
                           STR_ARGS(name->name));
    *out = (const Table *)object;
    return OK;
}

/* "<16000>btree_t_a_b" */
static Str name_of(Scope *scope, Oid oid, const Table *table, const Index *index)
{
    StrBuf name = {0};

    strbuf_printf(&name, "<%u>%s_%s", oid, index_methods[index->method].name,
                  table->object.name.ptr);
    for (uint32_t i = 0; i < index->columns_count; i++) {
        uint32_t id = index->columns[i].column;
        strbuf_printf(&name, "_%s",
                      id == UINT32_MAX ? "expr"
                                       : table->columns[table_column_position(table, id)].name.ptr);
    }
    Str result = str_copy(scope, strbuf_str(&name));

    strbuf_free(&name);
    return result;
}

/* `text` is that of one CREATE INDEX. */
static Status create(Session *session, FuncCall *call, Str text, Hypothetical **out)
{
    Status st = OK;
    Hypotheticals *state = state_of(session);
    Hypothetical *self = state->all, made = {0};
    const Table *table = NULL;
    AstList parsed;
    Index *index;
    BindEnv env;

    if (state->count == INDEXES_MAX)
        return error_raise(call->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "a session can have at most %u hypothetical indexes", INDEXES_MAX);
    while (self->scope)
        self++;
    made.scope = scope_open(session_scope(session), "hypothetical index");
    TRY(scope_charge(call->ctx, made.scope, text.len));
    TRY(sql_parse(call->ctx, made.scope, str_copy(made.scope, text), &parsed));
    made.ast = (const AstCreateIndex *)((const AstStatement *)parsed.items[0])->body;
    TRY(find_table(call->ctx, session, &made.ast->table->name, &table));
    session_bind_env(session, &env, NULL, 0);
    TRY(ddl_hypothetical_index(call->ctx, call->state_scope, &env, made.ast, table, &index));
    made.table = table->object.oid;
    made.method = index->method;
    made.oid = OID_FIRST + (Oid)(self - state->all);
    made.name = name_of(made.scope, made.oid, table, index);
    *self = made;
    *out = self;
    state->count++;
done:
    if (st != OK)
        scope_close(made.scope);
    return st;
}

static Datum oid_datum(Oid oid)
{
    return (Datum){.type = sql_type(OID_OID), .int64 = oid};
}

static Datum name_datum(Scope *scope, const Hypothetical *self)
{
    return datum_string(OID_TEXT, str_copy(scope, self->name));
}

Status contrib_hypothetical_create(Session *session, FuncCall *call, const Datum *arg,
                                   FuncRows *out)
{
    Status st = OK;
    Scope *scope = call->state_scope;
    Str text = datum_str(&arg[0]);
    DatumList values = {0};
    AstList parsed;

    TRY(sql_parse(call->ctx, scope, text, &parsed));
    for (uint32_t i = 0; i < parsed.count; i++) {
        const AstStatement *statement = (const AstStatement *)parsed.items[i];
        Hypothetical *self = NULL;

        if (statement->body->kind != AST_CREATE_INDEX) {
            session_notice(session, NOTICE_WARNING, "01000",
                           "hypopg: SQL order #%u is not a CREATE INDEX statement", i + 1);
            continue;
        }
        TRY(create(session, call, str_make(text.ptr + statement->start, statement->length), &self));
        array_push(scope, &values, oid_datum(self->oid));
        array_push(scope, &values, name_datum(scope, self));
    }
    *out = (FuncRows){values.data, values.count / 2};
done:
    return st;
}

Status contrib_hypothetical_drop(Session *session, FuncCall *call UNUSED, const Datum *arg,
                                 Datum *out)
{
    Hypothetical *self = find(session, &arg[0]);

    out->boolean = self != NULL;
    if (self)
        drop(session, self);
    return OK;
}

Status contrib_hypothetical_reset(Session *session, FuncCall *call UNUSED, const Datum *arg UNUSED,
                                  Datum *out UNUSED)
{
    for (uint32_t i = 0; i < INDEXES_MAX; i++) {
        if (state_of(session)->all[i].scope)
            drop(session, &state_of(session)->all[i]);
    }
    return OK;
}

// --- describing ---------------------------------------------------------------------------------

Status contrib_hypothetical_list(Session *session, FuncCall *call, const Datum *arg UNUSED,
                                 FuncRows *out)
{
    Scope *scope = call->state_scope;
    const Hypotheticals *state = state_of(session);
    DatumList values = {0};

    for (const Hypothetical *self = state->all; self < state->all + INDEXES_MAX; self++) {
        if (self->scope == NULL)
            continue;
        Datum row[] = {name_datum(scope, self),
                       oid_datum(self->oid),
                       oid_datum(self->table),
                       {.type = sql_type(OID_INT4), .int32 = (int32_t)self->ast->keys.count},
                       {.type = sql_type(OID_BOOL), .boolean = self->ast->unique},
                       oid_datum(index_methods[self->method].oid)};
        for (size_t i = 0; i < ARRAY_COUNT(row); i++)
            array_push(scope, &values, row[i]);
    }
    *out = (FuncRows){values.data, state->count};
    return OK;
}

Status contrib_hypothetical_definition(Session *session, FuncCall *call, const Datum *arg,
                                       Datum *out)
{
    const Hypothetical *self = find(session, &arg[0]);
    Index *index = self ? bind_index(session, call->scope, self, self->table) : NULL;
    BindEnv env;

    out->is_null = index == NULL;
    if (out->is_null)
        return OK;
    index->object.name = (Str){0};
    session_bind_env(session, &env, NULL, 0);
    *out = datum_string(OID_TEXT, describe_index_definition(call->ctx, call->scope, &env, index));
    return OK;
}

/* `id` is UINT32_MAX for an expression. */
static double width_of(const Table *table, uint32_t id, SqlType type)
{
    const TableStatistics *statistics = table->statistics;

    for (uint32_t i = 0; statistics && i < statistics->columns_count; i++) {
        if (statistics->columns[i].column_id == id)
            return statistics->columns[i].width * (1 - statistics->columns[i].null_fraction);
    }
    return phys_has_payload(type_phys(type)) ? UNKNOWN_WIDTH : phys_size[type_phys(type)];
}

/* An entry has the indexed values and the row's key. */
static double estimate_bytes(const Catalog *catalog, const Index *index)
{
    const Table *table = (const Table *)catalog_by_oid(catalog, index->table);
    double width = ENTRY_BYTES + (table->key_columns_count ? 0 : sizeof(int64_t));
    uint64_t rows = 0, bytes = 0;

    for (uint32_t i = 0; i < index->columns_count; i++)
        width += width_of(table, index->columns[i].column, index->columns[i].key.type);
    for (uint32_t i = 0; i < table->key_columns_count; i++) {
        const Column *column = &table->columns[table->key_column_at[i]];
        width += width_of(table, column->id, column->type);
    }
    storage_relation_size(catalog_storage(catalog), table->relation_id, &rows, &bytes);
    return width * (table->statistics ? table->statistics->rows : (double)rows);
}

Status contrib_hypothetical_size(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    const Catalog *catalog = session_catalog(session);
    const Hypothetical *self = find(session, &arg[0]);
    HypotheticalIndexes family = {0};

    if (self)
        bind_family(session, call->scope, self, self->table, &family);
    if (family.count == 0)
        return error_raise(call->ctx, E_UNDEFINED_OBJECT, "oid %u is not a hypothetical index",
                           (Oid)arg[0].int64);
    for (uint32_t i = 0; i < family.count; i++) {
        if (!catalog_partition_key(catalog, call->scope, family.data[i]->table))
            out->int64 += (int64_t)estimate_bytes(catalog, family.data[i]);
    }
    return OK;
}
