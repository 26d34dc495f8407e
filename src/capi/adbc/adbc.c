// SPDX-License-Identifier: Apache-2.0
//
// An ADBC driver over the C API: the entry point, databases and connections. A driver manager calls
// each handle from one thread at a time; cancelling may come from any.
#include "capi/adbc/adbc.h"
#include "capi/capi_int.h"

#include "base/memory.h"
#include "base/str.h"

#include <stdio.h>

#define SETTINGS_MAX 64

typedef struct AdbcDb {
    char *path;
    dbaspot_setting settings[SETTINGS_MAX];
    size_t settings_count;
    dbaspot_db *db;
} AdbcDb;

// --- errors -------------------------------------------------------------------------------------

static void release_error(AdbcError *error)
{
    mem_free(error->message);
    error->message = NULL;
    error->release = NULL;
}

AdbcStatusCode adbc_fail(AdbcError *error, AdbcStatusCode code, const char *sqlstate,
                         const char *message)
{
    if (error == NULL)
        return code;
    if (error->release)
        error->release(error);
    error->message = mem_printf("[dbaspot] %s", message);
    memcpy(error->sqlstate, sqlstate ? sqlstate : "\0\0\0\0\0", sizeof error->sqlstate);
    error->release = release_error;
    return code;
}

/* By the SQLSTATE, longest prefix first. */
AdbcStatusCode adbc_code_of(const char *sqlstate)
{
    static const struct {
        const char *prefix;
        AdbcStatusCode code;
    } codes[] = {
        {"42P01", ADBC_STATUS_NOT_FOUND},     {"42P07", ADBC_STATUS_ALREADY_EXISTS},
        {"42501", ADBC_STATUS_UNAUTHORIZED},  {"0A", ADBC_STATUS_NOT_IMPLEMENTED},
        {"22", ADBC_STATUS_INVALID_DATA},     {"23", ADBC_STATUS_INTEGRITY},
        {"25", ADBC_STATUS_INVALID_STATE},    {"3", ADBC_STATUS_NOT_FOUND},
        {"42", ADBC_STATUS_INVALID_ARGUMENT}, {"55", ADBC_STATUS_INVALID_STATE},
        {"57", ADBC_STATUS_CANCELLED},        {"58", ADBC_STATUS_IO},
    };

    for (size_t i = 0; i < ARRAY_COUNT(codes); i++) {
        if (strncmp(sqlstate, codes[i].prefix, strlen(codes[i].prefix)) == 0)
            return codes[i].code;
    }
    return ADBC_STATUS_INTERNAL;
}

AdbcStatusCode adbc_fail_conn(AdbcError *error, const dbaspot_conn *conn)
{
    const char *sqlstate = dbaspot_sqlstate(conn);
    return adbc_fail(error, adbc_code_of(sqlstate), sqlstate, dbaspot_errmsg(conn));
}

AdbcStatusCode adbc_run(AdbcError *error, dbaspot_conn *conn, const char *sql)
{
    return dbaspot_query(conn, sql, NULL) == DBASPOT_OK ? ADBC_STATUS_OK
                                                        : adbc_fail_conn(error, conn);
}

// --- databases ----------------------------------------------------------------------------------

static AdbcStatusCode database_new(AdbcHandle *handle, AdbcError *error UNUSED)
{
    handle->private_data = mem_alloc_zero(sizeof(AdbcDb));
    return ADBC_STATUS_OK;
}

/* "uri" is the directory; every other option is a setting. */
static AdbcStatusCode database_set_option(AdbcHandle *handle, const char *key, const char *value,
                                          AdbcError *error)
{
    AdbcDb *database = handle->private_data;

    if (database->db)
        return adbc_fail(error, ADBC_STATUS_INVALID_STATE, NULL, "the database is open already");
    if (strcmp(key, "uri") == 0 || strcmp(key, "path") == 0) {
        mem_free(database->path);
        database->path = mem_strdup(strncmp(value, "file://", 7) == 0 ? value + 7 : value);
        return ADBC_STATUS_OK;
    }
    if (database->settings_count == SETTINGS_MAX)
        return adbc_fail(error, ADBC_STATUS_INVALID_ARGUMENT, NULL, "too many options");
    database->settings[database->settings_count++] =
        (dbaspot_setting){mem_strdup(key), mem_strdup(value)};
    return ADBC_STATUS_OK;
}

static AdbcStatusCode database_init(AdbcHandle *handle, AdbcError *error)
{
    AdbcDb *database = handle->private_data;
    int code = dbaspot_open_with(database->path, database->settings, database->settings_count,
                                 &database->db);

    return code == DBASPOT_OK ? ADBC_STATUS_OK
                              : adbc_fail(error,
                                          code == DBASPOT_LOCKED ? ADBC_STATUS_INVALID_STATE
                                                                 : ADBC_STATUS_INVALID_ARGUMENT,
                                          NULL, dbaspot_open_error());
}

static AdbcStatusCode database_release(AdbcHandle *handle, AdbcError *error UNUSED)
{
    AdbcDb *database = handle->private_data;

    if (database == NULL)
        return ADBC_STATUS_OK;
    dbaspot_close(database->db);
    for (size_t i = 0; i < database->settings_count; i++) {
        mem_free((char *)database->settings[i].name);
        mem_free((char *)database->settings[i].value);
    }
    mem_free(database->path);
    mem_free(database);
    handle->private_data = NULL;
    return ADBC_STATUS_OK;
}

// --- connections --------------------------------------------------------------------------------

static AdbcStatusCode connection_new(AdbcHandle *handle, AdbcError *error UNUSED)
{
    AdbcConn *conn = mem_alloc_zero(sizeof *conn);

    conn->autocommit = true;
    handle->private_data = conn;
    return ADBC_STATUS_OK;
}

static AdbcStatusCode use_schema(AdbcError *error, const AdbcConn *conn)
{
    dbaspot_stmt *stmt;
    AdbcStatusCode code = ADBC_STATUS_OK;

    if (conn->schema == NULL)
        return ADBC_STATUS_OK;
    if (dbaspot_prepare(conn->conn, "SELECT set_config('search_path', quote_ident($1), false)",
                        DBASPOT_TEXT, &stmt) != DBASPOT_OK)
        return adbc_fail_conn(error, conn->conn);
    if (dbaspot_bind_text(stmt, 1, conn->schema, DBASPOT_TEXT) != DBASPOT_OK ||
        dbaspot_step(stmt) != DBASPOT_ROW)
        code = adbc_fail_conn(error, conn->conn);
    dbaspot_stmt_free(stmt);
    return code;
}

static AdbcStatusCode connection_init(AdbcHandle *handle, AdbcHandle *database, AdbcError *error)
{
    AdbcConn *conn = handle->private_data;
    const AdbcDb *opened = database->private_data;

    if (dbaspot_connect(opened->db, &conn->conn) != DBASPOT_OK)
        return adbc_fail(error, ADBC_STATUS_INTERNAL, NULL, dbaspot_open_error());
    conn->conn->describes_types = conn->describes_types;
    return use_schema(error, conn);
}

static AdbcStatusCode connection_release(AdbcHandle *handle, AdbcError *error UNUSED)
{
    AdbcConn *conn = handle->private_data;

    if (conn == NULL)
        return ADBC_STATUS_OK;
    dbaspot_disconnect(conn->conn);
    mem_free(conn->schema);
    mem_free(conn);
    handle->private_data = NULL;
    return ADBC_STATUS_OK;
}

AdbcStatusCode adbc_begin(AdbcError *error, AdbcConn *conn)
{
    if (conn->autocommit || dbaspot_transaction_state(conn->conn) != 'I')
        return ADBC_STATUS_OK;
    return adbc_run(error, conn->conn, "BEGIN");
}

static AdbcStatusCode end_transaction(AdbcHandle *handle, AdbcError *error, const char *command)
{
    AdbcConn *conn = handle->private_data;

    if (conn->autocommit)
        return adbc_fail(error, ADBC_STATUS_INVALID_STATE, NULL,
                         "the connection commits by itself");
    if (dbaspot_transaction_state(conn->conn) == 'I')
        return ADBC_STATUS_OK;
    return adbc_run(error, conn->conn, command);
}

static AdbcStatusCode connection_commit(AdbcHandle *handle, AdbcError *error)
{
    return end_transaction(handle, error, "COMMIT");
}

static AdbcStatusCode connection_rollback(AdbcHandle *handle, AdbcError *error)
{
    return end_transaction(handle, error, "ROLLBACK");
}

static AdbcStatusCode connection_set_option(AdbcHandle *handle, const char *key, const char *value,
                                            AdbcError *error)
{
    AdbcConn *conn = handle->private_data;
    char *message;

    if (strcmp(key, "adbc.connection.autocommit") == 0) {
        bool autocommit = strcmp(value, "true") == 0;
        AdbcStatusCode code = ADBC_STATUS_OK;
        if (autocommit && !conn->autocommit && conn->conn)
            code = end_transaction(handle, error, "COMMIT");
        conn->autocommit = autocommit;
        return code;
    }
    if (strcmp(key, "adbc.connection.db_schema") == 0) {
        mem_free(conn->schema);
        conn->schema = mem_strdup(value);
        return conn->conn ? use_schema(error, conn) : ADBC_STATUS_OK;
    }
    if (strcmp(key, "dbaspot.describe_types") == 0) {
        if (conn->conn)
            return adbc_fail(error, ADBC_STATUS_INVALID_STATE, NULL,
                             "the connection is open already");
        conn->describes_types = strcmp(value, "true") == 0;
        return ADBC_STATUS_OK;
    }
    message = mem_printf("there is no connection option %s", key);
    adbc_fail(error, ADBC_STATUS_NOT_IMPLEMENTED, NULL, message);
    mem_free(message);
    return ADBC_STATUS_NOT_IMPLEMENTED;
}

/* The value with its NUL if there is room; *length says how much is needed. */
static AdbcStatusCode give_option(const char *text, char *value, size_t *length)
{
    size_t needed = strlen(text) + 1;

    if (needed <= *length)
        memcpy(value, text, needed);
    *length = needed;
    return ADBC_STATUS_OK;
}

static AdbcStatusCode connection_get_option(AdbcHandle *handle, const char *key, char *value,
                                            size_t *length, AdbcError *error)
{
    const AdbcConn *conn = handle->private_data;
    const char *sql = strcmp(key, "adbc.connection.catalog") == 0     ? "SELECT current_database()"
                      : strcmp(key, "adbc.connection.db_schema") == 0 ? "SELECT current_schema()"
                      : strcmp(key, "adbc.connection.autocommit") == 0
                          ? (conn->autocommit ? "SELECT 'true'" : "SELECT 'false'")
                          : NULL;
    dbaspot_result *result;

    if (strcmp(key, "dbaspot.transaction_state") == 0 && conn->conn)
        return give_option((char[]){dbaspot_transaction_state(conn->conn), '\0'}, value, length);
    if (sql == NULL)
        return adbc_fail(error, ADBC_STATUS_NOT_FOUND, NULL, "there is no such connection option");
    if (dbaspot_query(conn->conn, sql, &result) != DBASPOT_OK)
        return adbc_fail_conn(error, conn->conn);
    const char *text = dbaspot_value(result, 0, 0);
    give_option(text ? text : "", value, length);
    dbaspot_result_free(result);
    return ADBC_STATUS_OK;
}

static AdbcStatusCode connection_cancel(AdbcHandle *handle, AdbcError *error UNUSED)
{
    dbaspot_cancel(((AdbcConn *)handle->private_data)->conn);
    return ADBC_STATUS_OK;
}

// --- the driver ---------------------------------------------------------------------------------

static AdbcStatusCode release_driver(AdbcDriver *driver, AdbcError *error UNUSED)
{
    driver->private_data = NULL;
    return ADBC_STATUS_OK;
}

uint8_t dbaspot_adbc_init(int version, void *driver, void *error)
{
    AdbcDriver functions = {
        .release = release_driver,
        .DatabaseInit = database_init,
        .DatabaseNew = database_new,
        .DatabaseSetOption = database_set_option,
        .DatabaseRelease = database_release,
        .ConnectionCommit = connection_commit,
        .ConnectionInit = connection_init,
        .ConnectionNew = connection_new,
        .ConnectionSetOption = connection_set_option,
        .ConnectionRelease = connection_release,
        .ConnectionRollback = connection_rollback,
        .ConnectionCancel = connection_cancel,
        .ConnectionGetOption = connection_get_option,
        .ErrorFromArrayStream = adbc_stream_error,
    };

    if (version != ADBC_VERSION_1_0_0 && version != ADBC_VERSION_1_1_0)
        return adbc_fail(error, ADBC_STATUS_NOT_IMPLEMENTED, NULL,
                         "the driver knows ADBC 1.0.0 and 1.1.0");
    adbc_statement_functions(&functions);
    adbc_info_functions(&functions);
    /* An older manager has no room for the newer fields. */
    memcpy(driver, &functions,
           version == ADBC_VERSION_1_0_0 ? offsetof(AdbcDriver, ErrorGetDetailCount)
                                         : sizeof functions);
    return ADBC_STATUS_OK;
}
