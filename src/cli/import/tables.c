// SPDX-License-Identifier: Apache-2.0
//
// Lists the tables whose rows are copied, and copies rows, sequences and new partitions. As in
// pg_dump, an extension's tables count only if they are configuration. See import.h.
#include "cli/import/import.h"

/* The relations `c` that the filters leave, with the `condition` of a configuration table. pg_cron
   has jobs.c. */
#define COPIED_RELATIONS                                                                \
    "pg_class c JOIN pg_namespace n ON n.oid = relnamespace AND nspname !~ "            \
    "'^(pg_|information_schema$)' AND c.oid <> ALL ('%s'::oid[]) "                      \
    "LEFT JOIN (SELECT unnest(extconfig) AS config, unnest(extcondition) AS condition " \
    "FROM pg_extension WHERE extname <> 'pg_cron') AS e ON config = c.oid "             \
    "LEFT JOIN (SELECT objid AS member FROM pg_depend WHERE deptype = 'e' AND "         \
    "classid = 'pg_class'::regclass) AS m ON member = c.oid "
#define IS_COPIED "(member IS NULL OR config IS NOT NULL)"

/* One row for each column. Publishing a table without a replica identity would make its server
   refuse updates. Extensions' tables come in the order of their creation, for their foreign keys.
 */
static const char list_tables[] =
    "SELECT format('%%I.%%I', nspname, relname), coalesce(condition, ''), member IS NOT NULL, "
    "relispartition, relpersistence = 'p' AND coalesce(condition, '') = '' AND (relreplident = 'f' "
    "OR c.oid IN (SELECT indrelid FROM pg_index WHERE indimmediate AND indisvalid AND "
    "(indisreplident OR indisprimary AND relreplident = 'd'))), "
    "quote_ident(attname), attgenerated <> '', attnum = ANY (k.indkey::int2[]) "
    "FROM " COPIED_RELATIONS "LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT "
    "attisdropped LEFT JOIN pg_index k ON k.indrelid = c.oid AND "
    "CASE relreplident WHEN 'i' THEN k.indisreplident ELSE k.indisprimary END "
    "WHERE relkind = 'r' AND " IS_COPIED " ORDER BY member NULLS FIRST, 1, 7, attnum";

static const char list_sequences[] =
    "SELECT format('%%I.%%I', nspname, relname) FROM " COPIED_RELATIONS
    "WHERE relkind = 'S' AND " IS_COPIED;

/* An extension's condition leaves out its own rows, but another version of it may have more. So
   where the table has a key, the keys of the user's rows take the condition's place. */
static Status select_by_keys(const Import *self, PgClient *client, ImportTable *table)
{
    Status st = OK;
    StrBuf *key = import_new_text(self), *marks = import_new_text(self);

    for (uint32_t i = 0; i < table->columns.count; i++) {
        if (!table->columns.data[i].is_key)
            continue;
        strbuf_printf(key, "%s%s", key->len ? ", " : "", table->columns.data[i].name);
        strbuf_append_c(marks, marks->len ? ", %L" : "%L");
    }
    if (key->len == 0)
        return OK;
    TRY(pg_client_execute(
        self->ctx, client,
        scope_printf(self->scope, "SELECT string_agg(format('(%s)', %s), ', ') FROM ONLY %s %s",
                     strbuf_c(marks), strbuf_c(key), table->name, table->condition)));
    const char *keys = pg_client_value(client, 0, 0);

    table->condition = *keys ? scope_printf(self->scope, "WHERE (%s) IN (%s)", strbuf_c(key), keys)
                             : "WHERE false";
done:
    return st;
}

Status import_list_tables(const Import *self, Side *side)
{
    enum { NAME, CONDITION, IS_MEMBER, IS_PARTITION, CAN_FOLLOW, COLUMN, IS_GENERATED, IS_KEY };
    PgClient *client = side->client;
    Status st = pg_client_execute(self->ctx, client,
                                  scope_printf(self->scope, list_tables, side->excluded));
    ImportTable *table = NULL;

    side->tables.data = NULL;
    side->tables.count = side->tables.cap = 0;
    for (int row = 0; st == OK && row < pg_client_rows_count(client); row++) {
        if (table == NULL || strcmp(table->name, pg_client_value(client, row, NAME)) != 0) {
            ImportTable next = {.name = import_value(self, client, row, NAME),
                                .condition = import_value(self, client, row, CONDITION),
                                .is_member = import_is_true(client, row, IS_MEMBER),
                                .is_partition = import_is_true(client, row, IS_PARTITION),
                                .can_follow = import_is_true(client, row, CAN_FOLLOW)};

            array_push(self->scope, &side->tables, next);
            table = &array_last(&side->tables);
        }
        if (*pg_client_value(client, row, COLUMN) == '\0')
            continue;
        ImportColumn column = {import_value(self, client, row, COLUMN),
                               import_is_true(client, row, IS_KEY)};

        array_push(self->scope, &table->columns, column);
        table->stored_count += !import_is_true(client, row, IS_GENERATED);
    }
    for (uint32_t i = 0; st == OK && i < side->tables.count; i++) {
        if (*side->tables.data[i].condition)
            st = select_by_keys(self, client, &side->tables.data[i]);
    }
    return st;
}

Status import_lock_tables(const Import *self)
{
    StrBuf *names = import_new_text(self);

    for (uint32_t i = 0; i < self->source.tables.count; i++)
        strbuf_printf(names, "%sONLY %s", i ? ", " : "", self->source.tables.data[i].name);
    return names->len ? RUN(self, source, "LOCK TABLE %s IN ACCESS SHARE MODE", strbuf_c(names))
                      : OK;
}

Status import_target_has(const Import *self, const char *relation, bool *out)
{
    Status st =
        RUN(self, target, "SELECT to_regclass(%s) IS NOT NULL", import_literal(self, relation));

    *out = st == OK && import_is_true(self->target.client, 0, 0);
    return st;
}

// --- rows ---------------------------------------------------------------------------------------

static const char *column_list(const Import *self, const ImportTable *table, uint32_t count)
{
    StrBuf *list = import_new_text(self);

    for (uint32_t i = 0; i < count; i++)
        strbuf_printf(list, "%s%s", i ? ", " : "", table->columns.data[i].name);
    return strbuf_c(list);
}

const char *import_copy_out_sql(const Import *self, const ImportTable *table, uint32_t count)
{
    return scope_printf(self->scope, "COPY (SELECT %s FROM ONLY %s %s\n) TO STDOUT",
                        column_list(self, table, count), table->name, table->condition);
}

const char *import_copy_in_sql(const Import *self, const ImportTable *table)
{
    if (table->stored_count == 0)
        return scope_printf(self->scope, "COPY %s FROM STDIN", table->name);
    return scope_printf(self->scope, "COPY %s (%s) FROM STDIN", table->name,
                        column_list(self, table, table->stored_count));
}

typedef struct Pipe {
    const Import *import;
    Status status;
} Pipe;

static void pass_row(void *arg, Str row)
{
    Pipe *pipe = arg;

    if (pipe->status == OK)
        pipe->status = pg_client_copy_put(pipe->import->ctx, pipe->import->target.client, row);
}

Status import_pipe_rows(const Import *self, const ImportTable *table)
{
    Pipe pipe = {self, OK};
    Status st =
        pg_client_copy_begin(self->ctx, self->target.client, import_copy_in_sql(self, table));

    if (st != OK)
        return st;
    st = pg_client_copy_out(self->ctx, self->source.client,
                            import_copy_out_sql(self, table, table->stored_count), pass_row, &pipe);
    st = pipe.status == OK ? st : pipe.status;
    Status ended = pg_client_copy_end(self->ctx, self->target.client,
                                      st == OK ? NULL : "the source could not be read");

    return st == OK ? ended : st;
}

/* A view keeps its rows through a trigger, which import_begin_quietly has turned off. */
static Status set_role_for_view(const Import *self, const ImportTable *table, const char *role)
{
    return RUN(
        self, target,
        "SELECT set_config('session_replication_role', '%s', true) FROM pg_roles, pg_class c "
        "WHERE rolname = current_user AND rolsuper AND c.oid = to_regclass(%s) AND relkind = 'v'",
        role, import_literal(self, table->name));
}

Status import_replace_member_rows(const Import *self, const ImportTable *table)
{
    Status st = OK;

    TRY(set_role_for_view(self, table, "origin"));
    TRY(RUN(self, target, "DELETE FROM ONLY %s %s", table->name, table->condition));
    TRY(import_pipe_rows(self, table));
    TRY(set_role_for_view(self, table, "replica"));
done:
    return st;
}

Status import_sync_rows(const Import *self, const ImportTable *table, bool is_referenced,
                        bool *has_copied)
{
    Status st = OK;
    RowComparison rows = {0};

    TRY(RUN(self, target, "SELECT EXISTS (SELECT FROM ONLY %s %s\n)", table->name,
            table->condition));
    bool has_rows = import_is_true(self->target.client, 0, 0);

    if (has_rows || table->is_member) /* here, an extension's table may be a view */
        TRY(import_compare_rows(self, table, false, &rows));
    *has_copied = !rows.is_equal;
    if (rows.is_equal)
        return OK;
    TRY(import_begin_quietly(self));
    if (has_rows && !table->is_member)
        TRY(RUN(self, target, "%s ONLY %s", is_referenced ? "DELETE FROM" : "TRUNCATE",
                table->name));
    TRY((table->is_member ? import_replace_member_rows : import_pipe_rows)(self, table));
    TRY(RUN(self, target, "COMMIT"));
done:
    return st;
}

// --- other relations ----------------------------------------------------------------------------

static Status read_names(const Import *self, PgClient *client, const char *query, Texts *out)
{
    Status st = pg_client_execute(self->ctx, client, query);

    for (int row = 0; st == OK && row < pg_client_rows_count(client); row++)
        array_push(self->scope, out, import_value(self, client, row, 0));
    return st;
}

Status import_copy_sequences(const Import *self)
{
    Status st = OK;
    PgClient *source = self->source.client;
    Texts names = {0};

    TRY(read_names(self, source, scope_printf(self->scope, list_sequences, self->source.excluded),
                   &names));
    for (uint32_t i = 0; i < names.count; i++) {
        TRY(RUN(self, source, "SELECT last_value, is_called FROM %s", names.data[i]));
        /* The comparison reports a sequence that the target lacks. */
        TRY(RUN(self, target, "SELECT setval(to_regclass(%s), %s, '%s')",
                import_literal(self, names.data[i]),
                import_literal(self, pg_client_value(source, 0, 0)),
                import_is_true(source, 0, 1) ? "t" : "f"));
    }
done:
    return st;
}

/* pg_dump has created each view after those that it reads. */
Status import_refresh_views(const Import *self)
{
    Status st = OK;
    Texts views = {0};

    TRY(read_names(self, self->target.client,
                   "SELECT oid::regclass FROM pg_class WHERE relkind = 'm' ORDER BY pg_class.oid",
                   &views));
    for (uint32_t i = 0; i < views.count; i++) {
        TRY(RUN(self, source, "SELECT FROM pg_class WHERE oid = to_regclass(%s) AND relispopulated",
                import_literal(self, views.data[i])));
        if (pg_client_rows_count(self->source.client))
            TRY(RUN(self, target, "REFRESH MATERIALIZED VIEW %s", views.data[i]));
    }
done:
    return st;
}

/* Attached last, a partition's indexes become those of its parent. */
static Steps attach_last(const Import *self, const Steps *dump)
{
    Steps steps = {0};

    for (int pass = 0; pass < 2; pass++) {
        for (uint32_t i = 0; i < dump->count; i++) {
            const char *name = dump->data[i].name;

            if (import_starts_with(name, "TABLE ATTACH ") == pass &&
                !import_starts_with(name, "INDEX ATTACH "))
                array_push(self->scope, &steps, dump->data[i]);
        }
    }
    return steps;
}

Status import_add_partitions(const Import *self)
{
    Status st = OK;
    Texts options = {0};
    Steps steps;

    for (uint32_t i = 0; i < self->source.tables.count; i++) {
        const ImportTable *table = &self->source.tables.data[i];
        bool exists = true;

        if (table->is_partition)
            TRY(import_target_has(self, table->name, &exists));
        if (!exists)
            array_push(self->scope, &options, scope_printf(self->scope, "--table=%s", table->name));
    }
    if (options.count == 0)
        return OK;
    array_push(self->scope, &options, "--schema-only");
    array_push(self->scope, &options, NULL);
    TRY(import_dump(self, &self->source, options.data, &steps));
    steps = attach_last(self, &steps);
    TRY(import_begin_quietly(self));
    st = import_apply(self, &steps);
    if (st == OK)
        return RUN(self, target, "COMMIT");
    fprintf(stderr, "the new partitions could not be created: %s\n",
            admin_printable(self->scope, self->ctx->error.message));
    error_clear(self->ctx);
    TRY(RUN(self, target, "ROLLBACK"));
done:
    return st;
}
