// SPDX-License-Identifier: Apache-2.0
//
// The extension dblink. Its commands are not part of the local transaction, so a statement that has
// sent one is never run again. Roles other than superusers must authenticate by password, and
// tenants cannot connect at all. See contrib.def.
#include "catalog/acl.h"
#include "catalog/external/external.h"
#include "features/contrib/contrib_int.h"
#include "foreign/foreign.h"
#include "foreign/remote.h"
#include "func/datum_kernel.h"
#include "types/record.h"

#define LINKS_MAX      100
#define STR_ARGS(text) (int)(text).len, (text).ptr

typedef struct Link {
    struct Link *next;
    Scope *scope;
    Str name; /* absent: the unnamed connection */
    Connection *connection;
    StrBuf error;           /* of the last command */
    uint32_t cursors_count; /* in a transaction that dblink_open has begun */
} Link;

/* One call of a function that uses a connection. */
typedef struct Call {
    Session *session;
    FuncCall *func;
    Link *link;
    const Datum *arg; /* behind the one that names the connection */
    bool raises;      /* fail_on_error */
    bool has_failed;  /* the server has refused the command, and that was not raised */
} Call;

static Link **find_link(Session *session, Str name)
{
    Link **at = &((ContribSession *)session_feature(session, &contrib_feature))->links;

    while (*at && (!(*at)->name.ptr != !name.ptr || !str_equal((*at)->name, name)))
        at = &(*at)->next;
    return at;
}

static Status missing_link(Ctx *ctx, Str name)
{
    Status st = name.ptr ? error_raise(ctx, E_CONNECTION_FAILURE,
                                       "connection \"%.*s\" not available", STR_ARGS(name))
                         : error_raise(ctx, E_CONNECTION_FAILURE, "connection not available");

    memcpy(ctx->error.sqlstate, "08003", sizeof ctx->error.sqlstate);
    return st;
}

// --- connecting ---------------------------------------------------------------------------------

/* `target` is the name of a foreign server, or a connection string. */
static Status find_address(Session *session, FuncCall *call, Str target, ConnectionOptions *out)
{
    Status st = OK;
    const Catalog *catalog = session_catalog(session);
    Oid role = session_role(session);
    const Object *server = catalog_global(catalog, OBJECT_SERVER, target);
    ForeignSource source = {.reader = &postgres_reader};

    *out = (ConnectionOptions){.info = target,
                               .application = "dblink",
                               .timeout_seconds = CONNECT_SECONDS,
                               .needs_password = !acl_is_superuser(catalog, role),
                               .session = session_info(session)};
    if (server == NULL) {
        TRY(connection_check_info(call->ctx, call->scope, target));
        /* libpq would take a missing password from this process's environment or files. */
        if (out->needs_password && !connection_info_has_password(call->scope, target))
            FAIL(call->ctx, E_INSUFFICIENT_PRIVILEGE,
                 "the connection string must have a password, except for superusers");
        return OK;
    }
    if (!(acl_privileges(catalog, role, server) & ACL_USAGE))
        FAIL(call->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for foreign server %s",
             server->name.ptr);
    TRY(foreign_server_source(call->ctx, call->scope, catalog, server, role, &source));
    out->info = source.locations.data[0];
    out->needs_password = source.needs_password;
done:
    return st;
}

/* The link ends with `parent`, or earlier with its own scope. */
static Status open_link(Session *session, FuncCall *call, Scope *parent, Str target, Link **out)
{
    Status st = OK;
    Scope *scope = scope_open(parent, "dblink");
    Link *link = *out = scope_new(scope, Link);
    ConnectionOptions options;

    link->scope = scope;
    strbuf_init_in(&link->error, scope);
    if (session_info(session)->tenant)
        FAIL(call->ctx, E_INSUFFICIENT_PRIVILEGE, "tenants cannot connect to other servers");
    TRY(find_address(session, call, target, &options));
    TRY(connection_open(call->ctx, scope, &options, &link->connection));
done:
    if (st != OK)
        scope_close(scope);
    return st;
}

static void close_link(Link **at)
{
    Link *link = *at;

    *at = link->next;
    scope_close(link->scope);
}

static void note_effect(Session *session)
{
    if (session_info(session)->remotes)
        remote_transactions_note_effect(session_info(session)->remotes);
}

Status contrib_link_connect(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    ContribSession *state = session_feature(session, &contrib_feature);
    Str name = call->args_count == 2 ? datum_str(&arg[0]) : (Str){0};
    Link **existing = find_link(session, name), *link;
    uint32_t count = 0;

    if (*existing && name.ptr)
        FAIL(call->ctx, E_DUPLICATE_OBJECT, "duplicate connection name");
    if (*existing)
        close_link(existing);
    for (link = state->links; link; link = link->next)
        count++;
    if (count == LINKS_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "a session can have at most %d connections",
             LINKS_MAX);
    TRY(open_link(session, call, session_scope(session), datum_str(&arg[call->args_count - 1]),
                  &link));
    note_effect(session);
    link->name = name.ptr ? str_from(str_to_c(link->scope, name)) : name;
    *find_link(session, name) = link;
    TRY(kernel_return(STR("OK"), out));
done:
    return st;
}

Status contrib_link_disconnect(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Str name = call->args_count ? datum_str(&arg[0]) : (Str){0};
    Link **at = find_link(session, name);

    if (*at == NULL)
        return missing_link(call->ctx, name);
    note_effect(session);
    close_link(at);
    return kernel_return(STR("OK"), out);
}

Status contrib_link_names(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    Status st = OK;
    const ContribSession *state = session_feature(session, &contrib_feature);
    DatumList names = {0};

    for (const Link *link = state->links; link; link = link->next) {
        if (link->name.ptr)
            TRY(kernel_push(call, &names, datum_string(OID_TEXT, link->name)));
    }
    TRY(names.count ? kernel_return_array(call, &names, out) : kernel_return_null(out));
done:
    return st;
}

Status contrib_link_error(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    const Link *link = *find_link(session, datum_str(&arg[0]));

    if (link == NULL)
        return missing_link(call->ctx, datum_str(&arg[0]));
    return kernel_return(link->error.len ? strbuf_str(&link->error) : STR("OK"), out);
}

// --- commands -----------------------------------------------------------------------------------

/* The arguments are [connection], `own_count` others, and [fail_on_error]. If `may_connect`, an
   unknown connection is opened for this call. */
static Status begin_call(Call *self, const Datum *arg, uint32_t own_count, bool may_connect)
{
    const FuncInfo *func = self->func->func;
    bool has_flag = func->args[func->args_count - 1] == OID_BOOL;
    bool is_named = func->args_count - (uint32_t)has_flag > own_count;
    Str name = is_named ? datum_str(&arg[0]) : (Str){0};

    self->arg = arg + is_named;
    self->raises = !has_flag || self->arg[own_count].boolean;
    self->link = *find_link(self->session, name);
    if (self->link)
        return OK;
    if (!is_named || !may_connect)
        return missing_link(self->func->ctx, name);
    Link *link;
    Status st = open_link(self->session, self->func, self->func->scope, name, &link);

    self->link = st == OK ? link : NULL;
    return st;
}

/* Closes a connection that was opened for the call, or that can take no further command. */
static Status end_call(Call *self, Status st)
{
    Link **at = self->link ? find_link(self->session, self->link->name) : NULL;

    if (at && *at != self->link)
        scope_close(self->link->scope);
    else if (at && !connection_is_ready(self->link->connection))
        close_link(at);
    return st;
}

static Status send_command(Call *self, const char *sql)
{
    Ctx *ctx = self->func->ctx;
    Link *link = self->link;

    note_effect(self->session);
    strbuf_clear(&link->error);
    Status st = connection_execute(ctx, link->connection, sql);
    bool is_ready = connection_is_ready(link->connection);

    if (st == OK && !is_ready)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "dblink cannot run COPY");
    if (st == OK || st == E_QUERY_CANCELED || !is_ready)
        return st;
    connection_complete_error(ctx, link->connection);
    strbuf_printf(&link->error, "ERROR:  %s", ctx->error.message);
    if (self->raises)
        return st;
    session_notice(self->session, NOTICE_NOTICE, error_code(&ctx->error), "%s", ctx->error.message);
    error_clear(ctx);
    self->has_failed = true;
    return OK;
}

static const char *text_argument(const Call *self, uint32_t at)
{
    return str_to_c(self->func->scope, datum_str(&self->arg[at]));
}

static Status return_outcome(const Call *self, const char *success, Datum *out)
{
    return kernel_return(
        str_copy(self->func->scope, str_from(self->has_failed ? "ERROR" : success)), out);
}

Status contrib_link_execute(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Call self = {.session = session, .func = call};

    TRY(begin_call(&self, arg, 1, true));
    TRY(send_command(&self, text_argument(&self, 0)));
    if (!self.has_failed && connection_columns(self.link->connection) > 0)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED, "statement returning results not allowed");
    TRY(return_outcome(&self, connection_tag(self.link->connection), out));
done:
    return end_call(&self, st);
}

// --- rows ---------------------------------------------------------------------------------------

static Status read_value(FuncCall *call, const char *text, Datum *value)
{
    Status st = OK;
    TypeIoContext io = *call->io;
    size_t bytes = strlen(text);
    void *copy;

    io.interval_style = INTERVAL_STYLE_POSTGRES;
    TRY(scope_alloc_data(call->ctx, call->scope, bytes + 1, &copy));
    Str own = str_make(memcpy(copy, text, bytes), bytes);

    TRY(type_check_utf8(call->ctx, own));
    TRY(type_input(call->ctx, call->scope, value->type, own, &io, value));
done:
    return st;
}

/* Converts the last result to the column definition list. A command gives one row with its tag. */
static Status take_rows(const Call *self, const Datum *definition, FuncRows *out)
{
    Status st = OK;
    const Connection *connection = self->link->connection;
    FuncCall call = *self->func;
    uint32_t width, columns = connection_columns(connection);
    uint32_t rows = columns ? connection_rows(connection) : 1;
    DatumList records = {0};

    call.scope = call.state_scope;
    const Datum *nulls = record_fields(call.scope, datum_str(definition), &width);
    Datum *row = scope_new_array(call.scope, Datum, width + 1);

    if (width != MAX(columns, 1))
        FAIL(call.ctx, E_DATATYPE_MISMATCH,
             "remote query result rowtype does not match the specified FROM clause rowtype");
    for (uint32_t at = 0; at < rows; at++) {
        Datum record = {.type = sql_type(OID_RECORD)};

        TRY(ctx_check_cancel(call.ctx));
        memcpy(row, nulls, width * sizeof *row);
        if (columns == 0)
            TRY(read_value(&call, connection_tag(connection), &row[0]));
        for (uint32_t i = 0; i < columns; i++) {
            if (!connection_is_null(connection, at, i))
                TRY(read_value(&call, connection_value(connection, at, i), &row[i]));
        }
        TRY(record_make(call.ctx, call.scope, row, width, record_names_bytes(datum_str(definition)),
                        &record.string));
        TRY(kernel_push(&call, &records, record));
    }
    *out = (FuncRows){records.data, rows};
done:
    return st;
}

/* The variants differ in their arguments: a query, or a cursor and a number of rows. */
static Status query(Call *self, const Datum *arg, bool fetches, FuncRows *out)
{
    Status st = OK;
    FuncCall *call = self->func;
    const Datum *definition = &arg[call->args_count - 1];

    *out = (FuncRows){0};
    if (definition->type.oid != OID_RECORD)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED,
             "function returning record called in context that cannot accept type record");
    TRY(begin_call(self, arg, fetches ? 2 : 1, !fetches));
    TRY(send_command(self, fetches ? scope_printf(call->scope, "FETCH %d FROM %s",
                                                  self->arg[1].int32, text_argument(self, 0))
                                   : text_argument(self, 0)));
    if (!self->has_failed)
        TRY(take_rows(self, definition, out));
done:
    return end_call(self, st);
}

Status contrib_link_query(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    return query(&(Call){.session = session, .func = call}, arg, false, out);
}

Status contrib_link_fetch(Session *session, FuncCall *call, const Datum *arg, FuncRows *out)
{
    return query(&(Call){.session = session, .func = call}, arg, true, out);
}

// --- cursors ------------------------------------------------------------------------------------

/* A cursor needs a transaction. One that is begun here ends with its last cursor. */
Status contrib_link_open_cursor(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Call self = {.session = session, .func = call};

    TRY(begin_call(&self, arg, 2, false));
    bool begins = !connection_in_transaction(self.link->connection);

    if (begins)
        self.link->cursors_count = 0;
    TRY(send_command(&self, scope_printf(call->scope, "%sDECLARE %s CURSOR FOR %s",
                                         begins ? "BEGIN; " : "", text_argument(&self, 0),
                                         text_argument(&self, 1))));
    if (!self.has_failed && (begins || self.link->cursors_count))
        self.link->cursors_count++;
    TRY(return_outcome(&self, "OK", out));
done:
    return end_call(&self, st);
}

Status contrib_link_close_cursor(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Call self = {.session = session, .func = call};

    TRY(begin_call(&self, arg, 1, false));
    TRY(send_command(&self, scope_printf(call->scope, "CLOSE %s%s", text_argument(&self, 0),
                                         self.link->cursors_count == 1 ? "; COMMIT" : "")));
    if (!self.has_failed && self.link->cursors_count)
        self.link->cursors_count--;
    TRY(return_outcome(&self, "OK", out));
done:
    return end_call(&self, st);
}
