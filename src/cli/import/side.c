// SPDX-License-Identifier: Apache-2.0
//
// Connections to the two sides, and the ways in which statements run there.
// See import.h.
#include "cli/import/import.h"

#include "foreign/connection.h"

/* So that equal values have equal text, and no row is hidden. */
static const char settings[] =
    "SET client_encoding = UTF8; SET search_path = ''; SET DateStyle = ISO; SET TimeZone = UTC; "
    "SET IntervalStyle = postgres; SET extra_float_digits = 3; SET bytea_output = hex; SET "
    "row_security = off; SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; "
    "SET default_transaction_read_only = off";

Status import_connect(const Import *self, Scope *scope, const char *url, PgClient **out)
{
    Status st = pg_client_open(self->ctx, scope, url, out);

    return st == OK ? pg_client_execute(self->ctx, *out, settings) : st;
}

const char *import_value(const Import *self, const PgClient *client, int row, int column)
{
    return scope_strdup(self->scope, pg_client_value(client, row, column));
}

bool import_is_true(const PgClient *client, int row, int column)
{
    return *pg_client_value(client, row, column) == 't';
}

StrBuf *import_new_text(const Import *self)
{
    StrBuf *text = scope_new(self->scope, StrBuf);

    strbuf_init_in(text, self->scope);
    return text;
}

const char *import_literal(const Import *self, const char *text)
{
    StrBuf *quoted = import_new_text(self);

    connection_append_quoted(quoted, "", str_from(text), '\'');
    return strbuf_c(quoted);
}

bool import_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Of several values of a parameter, libpq takes the last. */
const char *import_url_of(const Import *self, const char *url, const char *database)
{
    StrBuf *out = import_new_text(self);

    if (import_starts_with(url, "postgresql://") || import_starts_with(url, "postgres://")) {
        strbuf_printf(out, "%s%cdbname=", url, strchr(url, '?') ? '&' : '?');
        for (const char *at = database; *at; at++)
            strbuf_printf(out, "%%%02X", (unsigned char)*at);
        return strbuf_c(out);
    }
    strbuf_printf(out, "%s dbname='", strchr(url, '=') ? url : "");
    for (const char *at = database; *at; at++)
        strbuf_printf(out, "%s%c", strchr("'\\", *at) ? "\\" : "", *at);
    strbuf_append_char(out, '\'');
    return strbuf_c(out);
}

Status import_begin_quietly(const Import *self)
{
    return RUN(self, target,
               "BEGIN; SELECT set_config('session_replication_role', 'replica', true) "
               "FROM pg_roles WHERE rolname = current_user AND rolsuper");
}

void import_note(Import *self, const char *object, const char *problem)
{
    self->objects_count++;
    if (problem)
        array_push(self->scope, &self->findings, (Finding){object, problem});
}

Status import_note_failure(Import *self, const char *object, Status failure)
{
    const Error *error = &self->ctx->error;

    if (failure == OK || failure == E_CONNECTION_FAILURE)
        return failure;
    import_note(self, object,
                scope_printf(self->scope, "%s%s%s%s%s", error->message, error->detail ? ". " : "",
                             error->detail ? error->detail : "", error->hint ? ". " : "",
                             error->hint ? error->hint : ""));
    error_clear(self->ctx);
    return OK;
}

Status import_attempt(const Import *self, PgClient *client, const char *sql)
{
    Status st = OK;

    TRY(pg_client_execute(self->ctx, client, "SAVEPOINT attempt"));
    Status outcome = pg_client_execute(self->ctx, client, sql);

    TRY(pg_client_execute(self->ctx, client,
                          outcome == OK ? "RELEASE attempt"
                                        : "ROLLBACK TO attempt; RELEASE attempt"));
    st = outcome;
done:
    return st;
}

Status import_apply(const Import *self, const Steps *steps)
{
    for (uint32_t i = 0; i < steps->count; i++) {
        const ImportStep *step = &steps->data[i];
        const char *name = admin_printable(self->scope, step->name);
        bool is_optional = step->kind == STEP_PASSWORD;
        Status st = is_optional ? import_attempt(self, self->target.client, step->sql)
                                : pg_client_execute(self->ctx, self->target.client, step->sql);

        if (st == OK)
            continue;
        if (!is_optional || st == E_CONNECTION_FAILURE) {
            const char *detail = self->ctx->error.detail;

            error_detail(self->ctx, "%s",
                         scope_printf(self->scope, "In %s. %s", name, detail ? detail : ""));
            return st;
        }
        fprintf(stderr, "%s is not copied: %s\n", name, self->ctx->error.message);
        error_clear(self->ctx);
    }
    return OK;
}
