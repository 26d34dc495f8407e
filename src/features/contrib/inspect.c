// SPDX-License-Identifier: Apache-2.0
//
// The functions that inspect relations and statistics. Each runs one nested statement with the
// caller's privileges. A figure that only PostgreSQL's pages have is NULL. See contrib.def.
#include "catalog/acl.h"
#include "catalog/partition/key_class.h"
#include "catalog/security/policy.h"
#include "features/contrib/contrib_int.h"
#include "func/datum_kernel.h"
#include "func/quote.h"
#include "sql/parse/parse.h"

/* One call of a function. */
typedef struct Inspection {
    Session *session;
    FuncCall call; /* with the session's context, and a scope that lasts as long as the result */
    Oid oid;       /* of the relation */
    bool is_index;
    const char *name; /* as SQL */
} Inspection;

static Inspection inspection_of(Session *session, const FuncCall *call)
{
    Inspection self = {.session = session, .call = *call};

    self.call.ctx = session_ctx(session);
    self.call.scope = call->func->set ? call->state_scope : call->scope;
    return self;
}

static Status keep_rows(Inspection *self, const NestedResult *result, FuncRows *out)
{
    Status st = OK;
    Scope *scratch = scope_open(result->scope, "row");
    DatumList values = {0};
    Datum *row;

    for (uint64_t at = 0; at < result->count; at++) {
        scope_reset(scratch);
        TRY(nested_row(self->call.ctx, scratch, result, at, &row));
        for (uint32_t i = 0; i < result->shape->count; i++)
            TRY(kernel_push(&self->call, &values, datum_copy(self->call.scope, &row[i])));
    }
    *out = (FuncRows){values.data, (uint32_t)result->count};
done:
    return st;
}

/* `out` is NULL for a statement that returns no rows. */
static Status run(Inspection *self, const char *sql, FuncRows *out)
{
    Status st = OK;
    Scope *scope = scope_open(self->call.scope, "inspection");
    NestedFrame frame = {.read_only = out != NULL};
    NestedQuery *query = scope_new(scope, NestedQuery);
    NestedResult result = {.scope = scope, .keep = out ? KEEP_ALL : KEEP_NONE};
    Arguments none = routine_arguments(NULL, NULL, 0);
    AstList parsed;

    TRY(sql_parse(self->call.ctx, scope, str_from(sql), &parsed));
    ASSERT(parsed.count == 1);
    nested_query_init(query, scope, str_from(sql), ((const AstStatement *)parsed.items[0])->body);
    TRY(nested_enter(self->session, &frame));
    st = nested_run(self->session, query, &none.variables, &result);
    if (st == OK && out)
        st = keep_rows(self, &result, out);
    nested_leave(self->session);
done:
    scope_close(scope);
    return st;
}

/* `given` is a regclass, or a name as text. */
static Status find_relation(Inspection *self, const Datum *given)
{
    Status st = OK;
    const Catalog *catalog = session_catalog(self->session);
    Datum id = *given;
    StrBuf name = {0};

    if (given->is_null)
        FAIL(self->call.ctx, E_INVALID_PARAMETER_VALUE, "relation cannot be null");
    if (given->type.oid == OID_TEXT)
        TRY(type_input(self->call.ctx, self->call.scope, sql_type(OID_REGCLASS), datum_str(given),
                       self->call.io, &id));
    const Object *relation = catalog_by_oid(catalog, (Oid)id.int64);

    if (relation == NULL || (relation->kind != OBJECT_TABLE && relation->kind != OBJECT_INDEX))
        FAIL(self->call.ctx, E_WRONG_OBJECT_TYPE, "%s needs a table or an index",
             self->call.func->name);
    sql_quote_identifier(&name, catalog_by_oid(catalog, relation->schema)->name);
    strbuf_append_char(&name, '.');
    sql_quote_identifier(&name, relation->name);
    self->oid = relation->oid;
    self->is_index = relation->kind == OBJECT_INDEX;
    self->name = str_to_c(self->call.scope, strbuf_str(&name));
done:
    strbuf_free(&name);
    return st;
}

static Status find_of_kind(Inspection *self, const Datum *given, bool is_index)
{
    Status st = find_relation(self, given);

    if (st == OK && self->is_index != is_index)
        return error_raise(self->call.ctx, E_WRONG_OBJECT_TYPE, "%s is not %s", self->name,
                           is_index ? "an index" : "a table");
    return st;
}

// --- amcheck ------------------------------------------------------------------------------------

/* The comparison always covers the whole table, so the other arguments change nothing. */
Status contrib_check_index(Session *session, FuncCall *call, const Datum *arg, Datum *out UNUSED)
{
    Status st = OK;
    Inspection self = inspection_of(session, call);

    TRY(find_of_kind(&self, &arg[0], true));
    if (((const Index *)catalog_by_oid(session_catalog(session), self.oid))->method != METHOD_BTREE)
        FAIL(self.call.ctx, E_FEATURE_NOT_SUPPORTED,
             "only B-Tree indexes are supported as targets for verification");
    TRY(run(&self, scope_printf(call->scope, "REINDEX (VERIFY) INDEX %s", self.name), NULL));
done:
    return session_pass_error(session, call, st);
}

// --- pgstattuple --------------------------------------------------------------------------------

/* The variant has the columns of pgstattuple_approx. */
Status contrib_table_statistics(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    Status st = OK;
    Inspection self = inspection_of(session, call);
    const Catalog *catalog = session_catalog(session);

    TRY(find_of_kind(&self, &arg[0], false));
    TRY(row_security_refuse(self.call.ctx, catalog, session_role(session),
                            catalog_by_oid(catalog, self.oid), call->func->name));
    TRY(run(&self,
            scope_printf(self.call.scope,
                         "SELECT pg_catalog.pg_relation_size(%u::oid), %s pg_catalog.count(*),"
                         " coalesce(pg_catalog.sum(pg_catalog.pg_column_size(t.*)), 0)::int8,"
                         " NULL::float8, NULL::int8, NULL::int8, NULL::float8, NULL::int8,"
                         " NULL::float8 FROM ONLY %s t",
                         self.oid, call->func->variant ? "100::float8," : "", self.name),
            out));
done:
    return session_pass_error(session, call, st);
}

Status contrib_index_statistics(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    Status st = OK;
    Inspection self = inspection_of(session, call);

    TRY(find_of_kind(&self, &arg[0], true));
    TRY(run(&self,
            scope_printf(self.call.scope,
                         "SELECT NULL::int4, NULL::int4, pg_catalog.pg_relation_size(%u::oid),"
                         " NULL::int8, NULL::int8, NULL::int8, NULL::int8, NULL::int8,"
                         " NULL::float8, NULL::float8",
                         self.oid),
            out));
done:
    return session_pass_error(session, call, st);
}

static Status count_blocks(Inspection *self, Datum *out)
{
    FuncRows rows;
    Status st =
        run(self,
            scope_printf(self->call.scope,
                         "SELECT (pg_catalog.pg_relation_size(%u::oid) + 8191) / 8192", self->oid),
            &rows);

    if (st == OK)
        *out = rows.values[0];
    return st;
}

Status contrib_relation_pages(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Inspection self = inspection_of(session, call);

    TRY(find_relation(&self, &arg[0]));
    TRY(count_blocks(&self, out));
done:
    return session_pass_error(session, call, st);
}

// --- pg_prewarm ---------------------------------------------------------------------------------

static Status check_prewarm_arguments(Ctx *ctx, const FuncCall *call, const Datum *arg)
{
    Str mode = call->args_count > 1 && !arg[1].is_null ? datum_str(&arg[1]) : STR("buffer");
    Str fork = call->args_count > 2 && !arg[2].is_null ? datum_str(&arg[2]) : STR("main");

    if (!str_is(mode, "buffer") && !str_is(mode, "read") && !str_is(mode, "prefetch"))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "invalid prewarm type");
    if (!str_is(fork, "main") || (call->args_count > 3 && !arg[3].is_null) ||
        (call->args_count > 4 && !arg[4].is_null))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "forks and ranges of blocks are not supported");
    return OK;
}

/* A scan fills the caches. An index cannot be scanned by name, so none of its blocks is read. */
Status contrib_prewarm(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Inspection self = inspection_of(session, call);
    FuncRows rows;

    TRY(check_prewarm_arguments(self.call.ctx, call, arg));
    TRY(find_relation(&self, &arg[0]));
    if (self.is_index)
        return OK;
    TRY(run(&self,
            scope_printf(call->scope,
                         "SELECT pg_catalog.max(pg_catalog.pg_column_size(t.*)) FROM ONLY %s t",
                         self.name),
            &rows));
    TRY(count_blocks(&self, out));
done:
    return session_pass_error(session, call, st);
}

// --- pg_stat_statements -------------------------------------------------------------------------

Status contrib_statements(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    enum { QUERY_COLUMN = 4 };
    Status st = OK;
    Inspection self = inspection_of(session, call);
    size_t width = system_view_find(STR("pg_catalog"), STR("pg_stat_statements"))->columns_count;

    TRY(run(&self, "SELECT * FROM pg_catalog.pg_stat_statements", out));
    for (uint32_t row = 0; !arg[0].boolean && row < out->count; row++)
        out->values[row * width + QUERY_COLUMN] = datum_null(sql_type(OID_TEXT));
done:
    return session_pass_error(session, call, st);
}
