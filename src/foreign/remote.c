// SPDX-License-Identifier: Apache-2.0
//
// Cursors take turns on a shared connection: each fetches a block of rows and copies it. Every
// command runs behind a savepoint, so the snapshot and the other cursors survive a remote error
// that the local transaction recovers from. Local savepoints get remote ones before a write. See
// remote.h.
#include "foreign/remote.h"

#include "os/thread.h"

#include <stdatomic.h>

#define FETCH_ROWS_FIRST 100
#define FETCH_ROWS_MAX   20000
#define FETCH_BYTES      ((size_t)2 << 20)
#define BEGIN_SQL        "START TRANSACTION ISOLATION LEVEL REPEATABLE READ; "

typedef struct RemoteTransaction {
    struct RemoteTransaction *next;
    Scope *scope; /* a root, because any worker may open and end the transaction */
    Str info;
    bool needs_password;
    _Atomic uint32_t references;
    Mutex mutex;            /* guards the scope and the fields below */
    Connection *connection; /* NULL: not connected yet */
    bool has_begun, has_written;
    bool has_guard, has_failed; /* the savepoint of the last command exists; that command failed */
    uint32_t depth;             /* local savepoints that the server has too */
    uint64_t cursors_count;
    uint64_t undone_count; /* the cursors up to this one may have ended with a savepoint */
    StrBuf pending;        /* commands that go out with the next one */
    StrBuf sql;
} RemoteTransaction;

struct RemoteTransactions {
    Mutex mutex;
    RemoteTransaction *first;
    uint32_t depth; /* of local savepoints */
    uint64_t effects;
    bool has_writes;
};

struct RemoteCursor {
    RemoteTransaction *transaction;
    uint64_t number;
    bool is_open; /* the server has the cursor */
    bool at_end;  /* no rows follow the block */
    uint32_t fetch_rows;
    Scope *block; /* holds `values` */
    Str *values;  /* by row, then column */
    uint32_t rows_count, columns_count, next_row;
};

/* Closing the connection rolls the remote transaction back. */
static void transaction_unref(RemoteTransaction *self)
{
    if (atomic_fetch_sub(&self->references, 1) > 1)
        return;
    mutex_free(&self->mutex);
    strbuf_free(&self->pending);
    strbuf_free(&self->sql);
    scope_close(self->scope);
}

void remote_transactions_end(RemoteTransactions *all)
{
    all->depth = 0;
    all->effects = 0;
    all->has_writes = false;
    while (all->first) {
        RemoteTransaction *transaction = all->first;
        all->first = transaction->next;
        transaction_unref(transaction);
    }
}

static void free_transactions(void *arg)
{
    RemoteTransactions *all = arg;

    remote_transactions_end(all);
    mutex_free(&all->mutex);
}

RemoteTransactions *remote_transactions_new(Scope *scope)
{
    RemoteTransactions *all = scope_new(scope, RemoteTransactions);

    mutex_init(&all->mutex);
    scope_defer(scope, free_transactions, all);
    return all;
}

/* A role that must use a password never gets the connection of one that need not. */
static RemoteTransaction *transaction_ref(RemoteTransactions *all, const ConnectionOptions *options)
{
    mutex_lock(&all->mutex);
    RemoteTransaction *self = all->first;
    while (self && (!str_equal(self->info, options->info) ||
                    self->needs_password != options->needs_password))
        self = self->next;
    if (self == NULL) {
        Scope *scope = scope_open(NULL, "remote transaction");
        self = scope_new(scope, RemoteTransaction);
        self->next = all->first;
        self->scope = scope;
        self->info = str_copy(scope, options->info);
        self->needs_password = options->needs_password;
        atomic_init(&self->references, 1);
        mutex_init(&self->mutex);
        all->first = self;
    }
    atomic_fetch_add(&self->references, 1);
    mutex_unlock(&all->mutex);
    return self;
}

/* REQUIRES(self->mutex) */
static Status connect_locked(Ctx *ctx, RemoteTransaction *self, const ConnectionOptions *options)
{
    if (self->connection)
        return OK;
    Scope *scope = scope_open(self->scope, "connection");
    Status st = connection_open(ctx, scope, options, &self->connection);
    if (st != OK) {
        self->connection = NULL;
        scope_close(scope);
    }
    return st;
}

/* REQUIRES(self->mutex). Queues what must precede any other command. */
static void settle_locked(RemoteTransaction *self)
{
    if (!self->has_begun)
        strbuf_append_c(&self->pending, BEGIN_SQL);
    if (self->has_guard)
        strbuf_append_c(&self->pending,
                        self->has_failed ? "ROLLBACK TO s; RELEASE s; " : "RELEASE s; ");
    self->has_begun = true;
    self->has_guard = self->has_failed = false;
}

/* REQUIRES(self->mutex) */
static Status execute_locked(Ctx *ctx, RemoteTransaction *self, const char *command)
{
    if (!connection_is_ready(self->connection)) {
        error_raise(ctx, E_CONNECTION_FAILURE, "the transaction on the remote server was lost");
        error_hint(ctx, "Start a new transaction.");
        return E_CONNECTION_FAILURE;
    }
    settle_locked(self);
    strbuf_clear(&self->sql);
    strbuf_printf(&self->sql, "%sSAVEPOINT s; %s", strbuf_c(&self->pending), command);
    strbuf_clear(&self->pending);
    Status st = connection_execute(ctx, self->connection, strbuf_c(&self->sql));
    self->has_guard = true;
    self->has_failed = st != OK;
    return st;
}

/* Takes the fetched rows, and sizes the next block by their width. */
static Status copy_block(Ctx *ctx, RemoteCursor *self, const Connection *connection)
{
    Status st = OK;
    uint32_t rows = connection_rows(connection), columns = connection_columns(connection);
    size_t bytes = ((size_t)rows * columns + 1) * sizeof(Str);

    scope_reset(self->block);
    self->rows_count = self->next_row = 0;
    TRY(scope_alloc_data(ctx, self->block, bytes, (void **)&self->values));
    Str *value = self->values;
    size_t text_bytes = 0;
    for (uint32_t row = 0; row < rows; row++) {
        for (uint32_t i = 0; i < columns; i++, value++) {
            *value = connection_is_null(connection, row, i)
                         ? (Str){0}
                         : str_from(connection_value(connection, row, i));
            text_bytes += value->len;
        }
    }
    char *text;
    TRY(scope_alloc_data(ctx, self->block, text_bytes + 1, (void **)&text));
    for (Str *at = self->values; at < value; at++) {
        if (at->ptr == NULL)
            continue;
        at->ptr = memcpy(text, at->ptr, at->len);
        text += at->len;
    }
    self->rows_count = rows;
    self->columns_count = columns;
    self->at_end = rows < self->fetch_rows;
    self->fetch_rows = (uint32_t)MIN(FETCH_BYTES * rows / (bytes + text_bytes) + 1, FETCH_ROWS_MAX);
done:
    return st;
}

/* REQUIRES(self->transaction->mutex) */
static Status fetch_locked(Ctx *ctx, RemoteCursor *self, const char *declare)
{
    StrBuf command = {0};

    strbuf_printf(&command, "%sFETCH %u FROM c%llu", declare, self->fetch_rows,
                  (unsigned long long)self->number);
    Status st = execute_locked(ctx, self->transaction, strbuf_c(&command));

    strbuf_free(&command);
    self->is_open = st == OK;
    return st == OK ? copy_block(ctx, self, self->transaction->connection) : st;
}

static void close_cursor(void *arg)
{
    RemoteCursor *self = arg;
    RemoteTransaction *transaction = self->transaction;

    mutex_lock(&transaction->mutex);
    if (self->is_open && self->number > transaction->undone_count) {
        settle_locked(transaction);
        strbuf_printf(&transaction->pending, "CLOSE c%llu; ", (unsigned long long)self->number);
    }
    mutex_unlock(&transaction->mutex);
    transaction_unref(transaction);
}

Status remote_cursor_open(Ctx *ctx, Scope *scope, const ConnectionOptions *options,
                          const char *query, RemoteCursor **out)
{
    RemoteTransactions *all = options->session ? options->session->remotes : NULL;
    RemoteTransaction *transaction =
        transaction_ref(all ? all : remote_transactions_new(scope), options);
    RemoteCursor *self = *out = scope_new(scope, RemoteCursor);

    self->transaction = transaction;
    self->fetch_rows = FETCH_ROWS_FIRST;
    self->block = scope_open(scope, "remote rows");
    scope_defer(scope, close_cursor, self);
    mutex_lock(&transaction->mutex);
    self->number = ++transaction->cursors_count;
    const char *declare = scope_printf(scope, "DECLARE c%llu NO SCROLL CURSOR FOR %s; ",
                                       (unsigned long long)self->number, query);
    Status st = connect_locked(ctx, transaction, options);
    if (st == OK)
        st = fetch_locked(ctx, self, declare);
    mutex_unlock(&transaction->mutex);
    return st;
}

Status remote_cursor_next(Ctx *ctx, RemoteCursor *self, uint32_t columns_count, const Str **out)
{
    Status st = OK;

    *out = NULL;
    if (self->next_row == self->rows_count && !self->at_end) {
        mutex_lock(&self->transaction->mutex);
        st = fetch_locked(ctx, self, "");
        mutex_unlock(&self->transaction->mutex);
    }
    if (st != OK || self->next_row == self->rows_count)
        return st;
    if (self->columns_count < columns_count)
        return error_raise(ctx, E_PROTOCOL_VIOLATION, "the remote server sent a malformed row");
    *out = self->values + (size_t)self->next_row++ * self->columns_count;
    return OK;
}

// --- writes -------------------------------------------------------------------------------------

uint64_t remote_transactions_effects(const RemoteTransactions *all)
{
    return all ? all->effects : 0;
}

void remote_transactions_note_effect(RemoteTransactions *all)
{
    all->effects++;
}

bool remote_transactions_have_writes(const RemoteTransactions *all)
{
    return all && all->has_writes;
}

/* REQUIRES(self->mutex). A server answers COMMIT in a failed transaction with ROLLBACK, but the
   savepoint before it fails. */
static Status commit_locked(Ctx *ctx, RemoteTransaction *self)
{
    Status st = execute_locked(ctx, self, "COMMIT");

    if (st != OK)
        connection_complete_error(ctx, self->connection);
    self->has_begun = self->has_guard = self->has_written = false;
    self->undone_count = self->cursors_count;
    self->depth = 0;
    return st;
}

Status remote_transactions_commit(Ctx *ctx, RemoteTransactions *all)
{
    Status st = OK;

    all->has_writes = false;
    for (RemoteTransaction *at = all->first; at && st == OK; at = at->next) {
        mutex_lock(&at->mutex);
        if (at->has_written)
            st = commit_locked(ctx, at);
        mutex_unlock(&at->mutex);
    }
    return st;
}

void remote_transactions_set_depth(RemoteTransactions *all, uint32_t depth, bool undoes)
{
    all->depth = depth;
    if (!all->has_writes)
        return;
    mutex_lock(&all->mutex);
    for (RemoteTransaction *at = all->first; at; at = at->next) {
        mutex_lock(&at->mutex);
        if (at->depth > depth) {
            settle_locked(at);
            if (undoes) {
                strbuf_printf(&at->pending, "ROLLBACK TO l%u; ", depth + 1);
                at->undone_count = at->cursors_count;
            }
            strbuf_printf(&at->pending, "RELEASE l%u; ", depth + 1);
            at->depth = depth;
        }
        mutex_unlock(&at->mutex);
    }
    mutex_unlock(&all->mutex);
}

/* REQUIRES(self->mutex) */
static Status write_locked(Ctx *ctx, RemoteTransaction *self, uint32_t depth, const char *command)
{
    settle_locked(self);
    while (self->depth < depth)
        strbuf_printf(&self->pending, "SAVEPOINT l%u; ", ++self->depth);
    self->has_written = true;
    Status st = execute_locked(ctx, self, command);

    if (st != OK)
        connection_complete_error(ctx, self->connection);
    return st;
}

Status remote_write(Ctx *ctx, Scope *scope, const ConnectionOptions *options, const char *command,
                    uint32_t columns_count, const Str **out)
{
    Status st = OK;
    RemoteTransactions *all = options->session->remotes;

    ASSERT(all != NULL); /* a statement that writes has a transaction */
    RemoteCursor result = {.transaction = transaction_ref(all, options),
                           .block = scope_open(scope, "remote row")};
    RemoteTransaction *transaction = result.transaction;

    mutex_lock(&transaction->mutex);
    TRY(connect_locked(ctx, transaction, options));
    all->effects++;
    all->has_writes = true;
    TRY(write_locked(ctx, transaction, all->depth, command));
    TRY(copy_block(ctx, &result, transaction->connection));
    if (result.rows_count > 1)
        FAIL(ctx, E_CARDINALITY_VIOLATION, "the remote server has changed more than one row");
    result.at_end = true;
    TRY(remote_cursor_next(ctx, &result, columns_count, out));
done:
    mutex_unlock(&transaction->mutex);
    transaction_unref(transaction);
    return st;
}
