// SPDX-License-Identifier: Apache-2.0
//
// Tries the import in a transaction of the target that is rolled back. Each object and table has a
// savepoint, so one run finds all failures. The rows of a table that fails are sent again in
// batches, and a batch that fails is halved until single rows remain. See import.h.
#include "cli/import/import.h"

#define BATCH_BYTES  (1 << 20)
#define BAD_ROWS_MAX 20

typedef struct Search {
    Import *import;
    const ImportTable *table;
    const char *copy_sql;
    StrBuf rows; /* lines of COPY */
    uint32_t bad_count;
    Status status; /* of the search itself */
} Search;

static Status try_steps(Import *self, const Steps *steps, bool has_rows)
{
    Status st = OK;

    for (uint32_t i = 0; i < steps->count; i++) {
        const ImportStep *step = &steps->data[i];

        if (step->kind != STEP_PASSWORD && (has_rows || step->kind != STEP_REFRESH))
            TRY(import_note_failure(self, step->name,
                                    import_attempt(self, self->target.client, step->sql)));
    }
done:
    return st;
}

/* Keeps the work since SAVEPOINT rows, or undoes it. Returns `outcome` unless that fails too. */
static Status settle(const Import *self, Status outcome)
{
    Status st =
        pg_client_execute(self->ctx, self->target.client,
                          outcome == OK ? "RELEASE rows" : "ROLLBACK TO rows; RELEASE rows");

    return st == OK ? outcome : E_CONNECTION_FAILURE;
}

static Status send_rows(const Search *search, Str rows)
{
    Status st = OK;
    const Import *self = search->import;

    TRY(pg_client_execute(self->ctx, self->target.client, "SAVEPOINT rows"));
    st = pg_client_copy_begin(self->ctx, self->target.client, search->copy_sql);
    if (st == OK)
        st = pg_client_copy_put(self->ctx, self->target.client, rows);
    if (st == OK)
        st = pg_client_copy_end(self->ctx, self->target.client, NULL);
    st = settle(self, st);
done:
    return st;
}

static const char *row_name(const Import *self, const char *table, const char *key,
                            const char *column)
{
    return scope_printf(self->scope, "ROW %s of %s%s%s", key, table, column ? ", column " : "",
                        column ? column : "");
}

/* From the error's context, "COPY t, line 1, column c: ..."; NULL if it names none. */
static const char *failed_column(const Import *self)
{
    static const char mark[] = ", line 1, column ";
    const Error *error = &self->ctx->error;
    const char *at = error->where ? strstr(error->where, mark) : NULL;

    if (at == NULL)
        return NULL;
    at += strlen(mark);
    return scope_strndup(self->scope, at, strcspn(at, ":\n"));
}

static Status find_bad_rows(Search *search, Str rows)
{
    Import *self = search->import;
    Status st = search->bad_count > BAD_ROWS_MAX || rows.len == 0 ? OK : send_rows(search, rows);

    if (st == OK || st == E_CONNECTION_FAILURE)
        return st;
    const char *cut = memchr(rows.ptr + rows.len / 2, '\n', rows.len - rows.len / 2 - 1);

    cut = cut ? cut : memrchr(rows.ptr, '\n', rows.len / 2);
    if (cut == NULL && search->bad_count++ < BAD_ROWS_MAX) {
        const char *key = import_key_text(self, search->table, rows);

        return import_note_failure(
            self, row_name(self, search->table->name, key, failed_column(self)), st);
    }
    error_clear(self->ctx);
    if (cut == NULL)
        return OK;
    size_t head = (size_t)(cut + 1 - rows.ptr);

    st = find_bad_rows(search, str_make(rows.ptr, head));
    return st == OK ? find_bad_rows(search, str_make(cut + 1, rows.len - head)) : st;
}

static void flush(Search *search)
{
    if (search->status == OK)
        search->status = find_bad_rows(search, strbuf_str(&search->rows));
    strbuf_clear(&search->rows);
}

static void add_row(void *arg, Str row)
{
    Search *search = arg;

    strbuf_append_str(&search->rows, row);
    if (search->rows.len >= BATCH_BYTES)
        flush(search);
}

/* The whole table has just failed, and its error is in the context. */
static Status search_table(Import *self, const ImportTable *table, Status failure)
{
    Status st = OK;
    Search search = {self, table, import_copy_in_sql(self, table), .status = OK};
    const char *name = scope_printf(self->scope, "ROWS of %s", table->name);
    const char *message = scope_strdup(self->scope, self->ctx->error.message);

    if (failure == E_CONNECTION_FAILURE)
        return failure;
    error_clear(self->ctx);
    TRY(RUN(self, source, "ROLLBACK TO reading")); /* the failure may have been the source's */
    st =
        pg_client_copy_out(self->ctx, self->source.client,
                           import_copy_out_sql(self, table, table->stored_count), add_row, &search);
    if (st != OK) {
        TRY(import_note_failure(self, name, st));
        TRY(RUN(self, source, "ROLLBACK TO reading"));
        goto done;
    }
    flush(&search);
    TRY(search.status);
    if (search.bad_count == 0)
        import_note(self, name, message);
    else if (search.bad_count > BAD_ROWS_MAX)
        import_note(self, name, "further rows fail too");
done:
    strbuf_free(&search.rows);
    return st;
}

static Status load(const Import *self, const ImportTable *table, RowComparison *rows)
{
    Status st = OK;

    if (table->is_member) {
        TRY(import_compare_rows(self, table, false, rows));
        if (rows->is_equal)
            return OK;
    }
    TRY((table->is_member ? import_replace_member_rows : import_pipe_rows)(self, table));
    TRY(import_compare_rows(self, table, true, rows));
done:
    return st;
}

/* A table that could not be created has been noted already. */
static Status try_table(Import *self, const ImportTable *table)
{
    Status st = OK;
    RowComparison rows = {0};
    bool exists;

    TRY(import_target_has(self, table->name, &exists));
    if (!exists)
        return OK;
    TRY(RUN(self, target, "SAVEPOINT rows"));
    st = settle(self, load(self, table, &rows));
    if (st != OK)
        return search_table(self, table, st);
    for (uint32_t i = 0; i < rows.examples.count; i++) {
        const RowDifference *found = &rows.examples.data[i];

        import_note(self, row_name(self, table->name, found->key, found->column),
                    scope_printf(self->scope, "after the copy: %s", found->result));
    }
done:
    return st;
}

Status import_rehearse(Import *self, bool has_rows)
{
    Status st = OK;
    Steps before, after;
    GlobalSteps globals;

    TRY(import_plan_globals(self, &globals));
    TRY(import_dump(self, &self->source, (const char *[]){"--section=pre-data", NULL}, &before));
    TRY(import_dump(self, &self->source, (const char *[]){"--section=post-data", NULL}, &after));
    TRY(import_begin_quietly(self));
    TRY(try_steps(self, &globals.roles, has_rows));
    TRY(try_steps(self, &before, has_rows));
    if (has_rows)
        TRY(RUN(self, source, "SAVEPOINT reading"));
    for (uint32_t i = 0; has_rows && i < self->source.tables.count; i++)
        TRY(try_table(self, &self->source.tables.data[i]));
    TRY(try_steps(self, &after, has_rows));
    TRY(try_steps(self, &globals.database, has_rows));
    TRY(try_steps(self, &self->jobs, has_rows));
    for (uint32_t i = 0; i < self->jobs.count; i++)
        array_push(self->scope, &before, self->jobs.data[i]);
    if (!self->allows_missing_functions)
        TRY(import_check_routines(self, &before));
    TRY(RUN(self, target, "ROLLBACK"));
done:
    return st;
}
