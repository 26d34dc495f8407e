/* SPDX-License-Identifier: Apache-2.0
 *
 * dbaspot, embedded: the whole engine in the caller's process. docs/c-api.md is the guide.
 *
 *     dbaspot_db *db; dbaspot_conn *conn; dbaspot_result *result;
 *     if (dbaspot_open("./mydb", &db) == 0 && dbaspot_connect(db, &conn) == 0) {
 *         dbaspot_query(conn, "SELECT 1 + 1", &result);
 *         puts(dbaspot_value(result, 0, 0));
 *         dbaspot_result_free(result);
 *     }
 *
 * The library installs no signal handlers, changes no locale, writes to no standard stream. Text is
 * UTF-8. Pointers that are given out stay the library's; what has a _free, _close or _disconnect is
 * given back with it, NULL allowed. */
#ifndef DBASPOT_H
#define DBASPOT_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define DBASPOT_API __attribute__((visibility("default")))

typedef struct dbaspot_db dbaspot_db;             /* one open database; any thread */
typedef struct dbaspot_conn dbaspot_conn;         /* a session; any thread, one call at a time */
typedef struct dbaspot_stmt dbaspot_stmt;         /* a prepared statement; one thread at a time */
typedef struct dbaspot_result dbaspot_result;     /* rows kept as text; read from any thread */
typedef struct dbaspot_appender dbaspot_appender; /* rows into a table; one thread at a time */

/* What functions return: enough to branch on. dbaspot_errmsg and its family tell the story, and
 * dbaspot_sqlstate has PostgreSQL's code. Numbers stay as they are in later versions. */
enum {
    DBASPOT_OK = 0,
    DBASPOT_ERROR = 1,        /* the statement, its data or the call is wrong */
    DBASPOT_CONSTRAINT = 2,   /* unique, foreign key, check or not-null: class 23 */
    DBASPOT_RETRY = 3,        /* run the whole transaction again: class 40 */
    DBASPOT_CANCELED = 4,     /* dbaspot_cancel, a progress function, a time limit */
    DBASPOT_LOCKED = 5,       /* somebody else has the lock, or the data directory */
    DBASPOT_OUT_OF_SPACE = 6, /* memory, a memory budget, or the disk: class 53 */
    DBASPOT_IO = 7,           /* the system refused to read or write: class 58 */
    DBASPOT_CORRUPT = 8,      /* stored data is damaged: XX001, XX002 */
    DBASPOT_ROW = 100,        /* dbaspot_step: a row is there */
    DBASPOT_DONE = 101        /* dbaspot_step: no more rows */
};

/* The library's version, as "MAJOR.MINOR.PATCH". */
DBASPOT_API const char *dbaspot_version(void);
/* Called with one line of text when an invariant of the library itself is broken, before it aborts
 * the process: a wrong answer would be worse. NULL: none. */
DBASPOT_API void dbaspot_on_fatal(void (*hook)(const char *message));

/* --- databases and connections ---------------------------------------------------------------- */

typedef struct dbaspot_setting {
    const char *name;  /* as in SHOW ALL: "threads", "memory_limit", "TimeZone" */
    const char *value; /* as in SET: "4", "256MB" */
} dbaspot_setting;

/* Opens a data directory, made when missing, or ":memory:". A directory is open once at a time: in
 * this process or another, the second gets DBASPOT_LOCKED. On failure *out is NULL and
 * dbaspot_open_error says why. Settings of sessions become the defaults of all connections. */
DBASPOT_API int dbaspot_open(const char *path, dbaspot_db **out);
DBASPOT_API int dbaspot_open_with(const char *path, const dbaspot_setting *settings, size_t count,
                                  dbaspot_db **out);
/* Why this thread's last dbaspot_open or dbaspot_connect failed; until its next one. */
DBASPOT_API const char *dbaspot_open_error(void);
/* What was committed is safe whether or not this is called. Connections that are still open keep
 * the database open until they are closed. */
DBASPOT_API void dbaspot_close(dbaspot_db *db);

/* A connection to the database "postgres" as its superuser, or to another as another. */
DBASPOT_API int dbaspot_connect(dbaspot_db *db, dbaspot_conn **out);
DBASPOT_API int dbaspot_connect_to(dbaspot_db *db, const char *database, const char *user,
                                   dbaspot_conn **out);
/* Rolls back an open transaction. Statements and appenders stay valid until they are freed, and
 * keep the database open as long. */
DBASPOT_API void dbaspot_disconnect(dbaspot_conn *conn);

/* Stops what runs on the connection, with DBASPOT_CANCELED; from any thread, also from the
 * functions below. Nothing happens when nothing runs. */
DBASPOT_API void dbaspot_cancel(dbaspot_conn *conn);
/* 'I' no transaction block, 'T' in one, 'E' in one that has failed and waits for ROLLBACK. */
DBASPOT_API char dbaspot_transaction_state(dbaspot_conn *conn);

/* Gets notices and warnings ("NOTICE", "table \"t\" does not exist, skipping"), on the thread that
 * runs the statement, which may be one of the library's. It may call nothing but dbaspot_cancel. */
typedef void (*dbaspot_notice_fn)(void *arg, const char *severity, const char *message);
DBASPOT_API void dbaspot_on_notice(dbaspot_conn *conn, dbaspot_notice_fn notice, void *arg);
/* Called by the waiting thread every 100 ms while a statement runs, with the seconds it has taken.
 * Another answer than 0 cancels it. The same limits as for notices. */
typedef int (*dbaspot_progress_fn)(void *arg, double seconds);
DBASPOT_API void dbaspot_on_progress(dbaspot_conn *conn, dbaspot_progress_fn progress, void *arg);
/* About how much of the running statement is done, from 0 to 1; -1: not known, or none runs. Any
 * thread, also in a progress function. */
DBASPOT_API double dbaspot_progress(const dbaspot_conn *conn);

/* Backs up all committed data to a directory or s3://bucket/prefix, copying only what is not there
 * yet. Needs REPLICATION. A rate of 0 is no limit. `progress` may be NULL; it runs on the library's
 * threads, one call at a time, and cancels the backup by returning nonzero. */
typedef int (*dbaspot_backup_fn)(void *arg, uint64_t done_bytes, uint64_t total_bytes);
DBASPOT_API int dbaspot_backup(dbaspot_conn *conn, const char *destination,
                               uint64_t bytes_per_second, dbaspot_backup_fn progress, void *arg);

/* The last failure on a connection; strings live until its next call, absent parts are "". */
DBASPOT_API const char *dbaspot_errmsg(const dbaspot_conn *conn);
DBASPOT_API const char *dbaspot_sqlstate(const dbaspot_conn *conn); /* "23505"; "00000": none */
DBASPOT_API const char *dbaspot_errdetail(const dbaspot_conn *conn);
DBASPOT_API const char *dbaspot_errhint(const dbaspot_conn *conn);
/* 1-based character offset into the statement, 0: unknown. */
DBASPOT_API int dbaspot_errposition(const dbaspot_conn *conn);

/* --- statements at once: the result is kept whole, as text ------------------------------------ */

/* Runs one or more statements; *out (may be NULL) is the last one's result. On failure *out is
 * NULL, an implicit transaction is rolled back, an explicit one is failed. A result may take the
 * memory that the setting dbaspot.result_memory allows; larger ones are for dbaspot_step. */
DBASPOT_API int dbaspot_query(dbaspot_conn *conn, const char *sql, dbaspot_result **out);
/* Rows and columns count from 0; values in PostgreSQL's text form, NULL for SQL NULL. */
DBASPOT_API uint64_t dbaspot_rows(const dbaspot_result *result);
DBASPOT_API uint32_t dbaspot_columns(const dbaspot_result *result);
DBASPOT_API const char *dbaspot_column_name(const dbaspot_result *result, uint32_t column);
/* PostgreSQL's type oid: 23 integer, 25 text … */
DBASPOT_API uint32_t dbaspot_column_type(const dbaspot_result *result, uint32_t column);
DBASPOT_API const char *dbaspot_value(const dbaspot_result *result, uint64_t row, uint32_t column);
DBASPOT_API size_t dbaspot_value_length(const dbaspot_result *result, uint64_t row,
                                        uint32_t column);
/* The command tag: "SELECT 3", "INSERT 0 1", "CREATE TABLE". */
DBASPOT_API const char *dbaspot_tag(const dbaspot_result *result);
DBASPOT_API void dbaspot_result_free(dbaspot_result *result);

/* --- prepared statements: rows as they come ----------------------------------------------------
 */

/* One statement, parsed and planned once, with parameters $1, $2 … `length`: of the text in bytes,
 * or DBASPOT_TEXT when it ends in a NUL. */
#define DBASPOT_TEXT ((size_t)-1)
/* On failure *out is NULL, with which dbaspot_step and the binds fail, too. */
DBASPOT_API int dbaspot_prepare(dbaspot_conn *conn, const char *sql, size_t length,
                                dbaspot_stmt **out);
DBASPOT_API void dbaspot_stmt_free(dbaspot_stmt *stmt);

/* Parameters count from 1, as in the text. What was never bound is NULL; values stay bound when the
 * statement runs again. A value is converted to the parameter's type as an assignment would, so any
 * type can be given as text ("2024-02-29"); what does not fit is an error here. Bytes are copied.
 * Not to be called between the first row and the reset. */
DBASPOT_API uint32_t dbaspot_param_count(const dbaspot_stmt *stmt);
DBASPOT_API uint32_t dbaspot_param_type(const dbaspot_stmt *stmt, uint32_t at); /* type oid */
DBASPOT_API int dbaspot_bind_null(dbaspot_stmt *stmt, uint32_t at);
DBASPOT_API int dbaspot_bind_bool(dbaspot_stmt *stmt, uint32_t at, int value);
DBASPOT_API int dbaspot_bind_int16(dbaspot_stmt *stmt, uint32_t at, int16_t value);
DBASPOT_API int dbaspot_bind_int32(dbaspot_stmt *stmt, uint32_t at, int32_t value);
DBASPOT_API int dbaspot_bind_int64(dbaspot_stmt *stmt, uint32_t at, int64_t value);
DBASPOT_API int dbaspot_bind_float(dbaspot_stmt *stmt, uint32_t at, float value);
DBASPOT_API int dbaspot_bind_double(dbaspot_stmt *stmt, uint32_t at, double value);
/* `length` in bytes, or DBASPOT_TEXT. */
DBASPOT_API int dbaspot_bind_text(dbaspot_stmt *stmt, uint32_t at, const char *text, size_t length);
DBASPOT_API int dbaspot_bind_blob(dbaspot_stmt *stmt, uint32_t at, const void *bytes,
                                  size_t length);
/* Days, and microseconds UTC, since 1970-01-01. */
DBASPOT_API int dbaspot_bind_date(dbaspot_stmt *stmt, uint32_t at, int32_t days);
DBASPOT_API int dbaspot_bind_timestamp(dbaspot_stmt *stmt, uint32_t at, int64_t microseconds);

/* Runs the statement, then gives its rows one by one: DBASPOT_ROW, at the end DBASPOT_DONE, or a
 * failure. The next step runs it again. Without a transaction block it commits when it is done; a
 * change is made, and durable, before its first step returns. Long results are not kept: the query
 * runs on while they are read. When another statement wants the connection meanwhile, the rows left
 * are kept first, within dbaspot.result_memory. */
DBASPOT_API int dbaspot_step(dbaspot_stmt *stmt);
/* Ends a run that was not read to its end; the next step starts anew. */
DBASPOT_API int dbaspot_reset(dbaspot_stmt *stmt);
/* Rows inserted, updated or deleted by the last run; of a query, its rows, known at its end. */
DBASPOT_API uint64_t dbaspot_changes(const dbaspot_stmt *stmt);

/* Columns count from 0, and are known before the first step. */
DBASPOT_API uint32_t dbaspot_stmt_columns(const dbaspot_stmt *stmt);
DBASPOT_API const char *dbaspot_stmt_column_name(const dbaspot_stmt *stmt, uint32_t column);
DBASPOT_API uint32_t dbaspot_stmt_column_type(const dbaspot_stmt *stmt, uint32_t column);

/* The row that dbaspot_step has reached. Values are converted as an explicit cast would; what is
 * NULL or cannot be converted gives 0 or NULL. Pointers live until the next step or reset. */
DBASPOT_API int dbaspot_is_null(const dbaspot_stmt *stmt, uint32_t column);
DBASPOT_API int64_t dbaspot_get_int64(const dbaspot_stmt *stmt, uint32_t column);
DBASPOT_API double dbaspot_get_double(const dbaspot_stmt *stmt, uint32_t column);
DBASPOT_API int32_t dbaspot_get_date(const dbaspot_stmt *stmt, uint32_t column);
DBASPOT_API int64_t dbaspot_get_timestamp(const dbaspot_stmt *stmt, uint32_t column);
/* PostgreSQL's text form, ending in a NUL. *length may be NULL. */
DBASPOT_API const char *dbaspot_get_text(dbaspot_stmt *stmt, uint32_t column, size_t *length);
/* The bytes of a text or bytea as they lie there: no copy, no NUL. */
DBASPOT_API const void *dbaspot_get_blob(const dbaspot_stmt *stmt, uint32_t column, size_t *length);

/* --- columns: Arrow's C data interface ---------------------------------------------------------
 */

/* Defined in dbaspot_arrow.h, and by every Arrow library. numeric(p,s) is decimal128, timestamptz
 * has the zone UTC, uuid is 16 bytes, arrays are lists, numeric without a precision is text. */
struct ArrowSchema;
struct ArrowArray;
struct ArrowArrayStream;

/* A struct with one child a column. The caller calls schema->release. */
DBASPOT_API int dbaspot_stmt_schema(dbaspot_stmt *stmt, struct ArrowSchema *out);
/* Instead of dbaspot_step: up to 2,048 rows at once. DBASPOT_ROW, and the caller calls
 * out->release; or DBASPOT_DONE. The array may outlive everything. */
DBASPOT_API int dbaspot_fetch(dbaspot_stmt *stmt, struct ArrowArray *out);
/* The same as a stream, for a reader that takes one. The first takes the statement's rows: it must
 * live as long. The second runs one query of its own. REQUIRES: released before the connection. */
DBASPOT_API int dbaspot_stmt_stream(dbaspot_stmt *stmt, struct ArrowArrayStream *out);
DBASPOT_API int dbaspot_query_stream(dbaspot_conn *conn, const char *sql,
                                     struct ArrowArrayStream *out);
/* Inserts a stream's rows: all or none. Its columns are matched by name, others get their default.
 * `schema` NULL: by the search path. The stream is released in any case; *rows may be NULL. */
DBASPOT_API int dbaspot_ingest(dbaspot_conn *conn, const char *schema, const char *table,
                               struct ArrowArrayStream *stream, uint64_t *rows);

/* --- bulk appender ------------------------------------------------------------------------------
 */

/* Many rows into one table, much faster than INSERT. Values are given column by column, in the
 * table's order, then dbaspot_append_row. Rows are gathered and written in large pieces; in a
 * transaction block they are part of it, without one each piece commits by itself. A value that
 * does not fit is an error at once; constraints speak up when a piece is written, which then is
 * dropped whole. */
DBASPOT_API int dbaspot_appender_open(dbaspot_conn *conn, const char *schema, const char *table,
                                      dbaspot_appender **out);
DBASPOT_API int dbaspot_append_null(dbaspot_appender *appender);
DBASPOT_API int dbaspot_append_bool(dbaspot_appender *appender, int value);
DBASPOT_API int dbaspot_append_int64(dbaspot_appender *appender, int64_t value);
DBASPOT_API int dbaspot_append_double(dbaspot_appender *appender, double value);
DBASPOT_API int dbaspot_append_text(dbaspot_appender *appender, const char *text, size_t length);
DBASPOT_API int dbaspot_append_blob(dbaspot_appender *appender, const void *bytes, size_t length);
DBASPOT_API int dbaspot_append_date(dbaspot_appender *appender, int32_t days);
DBASPOT_API int dbaspot_append_timestamp(dbaspot_appender *appender, int64_t microseconds);
/* Ends the row. An error if it lacks values; the row is dropped then. */
DBASPOT_API int dbaspot_append_row(dbaspot_appender *appender);
/* Writes what is gathered. */
DBASPOT_API int dbaspot_appender_flush(dbaspot_appender *appender);
/* Flushes, then frees the appender, whatever the answer. */
DBASPOT_API int dbaspot_appender_close(dbaspot_appender *appender);

/* --- ADBC ----------------------------------------------------------------------------------------
 */

/* The entry point for ADBC driver managers: AdbcDriverInitFunc, versions 1.0.0 and 1.1.0. */
DBASPOT_API uint8_t dbaspot_adbc_init(int version, void *driver, void *error);

#ifdef __cplusplus
}
#endif
#endif
