// SPDX-License-Identifier: Apache-2.0
//
// The binary interface of ADBC drivers, 1.0.0 and 1.1.0 (https://arrow.apache.org/adbc), as far as
// a driver must know it: names and order of the fields are the specification's. Functions that this
// driver does not have stay NULL, and the driver manager answers "not implemented" for them. Also
// what the driver's files share.
#ifndef DBASPOT_API_CAPI_ADBC_H
#define DBASPOT_API_CAPI_ADBC_H

#include "dbaspot.h"
#include "dbaspot_arrow.h"

#include "base/base.h"

#define ADBC_VERSION_1_0_0 1000000
#define ADBC_VERSION_1_1_0 1001000

typedef uint8_t AdbcStatusCode;

enum {
    ADBC_STATUS_OK = 0,
    ADBC_STATUS_NOT_IMPLEMENTED = 2,
    ADBC_STATUS_NOT_FOUND = 3,
    ADBC_STATUS_ALREADY_EXISTS = 4,
    ADBC_STATUS_INVALID_ARGUMENT = 5,
    ADBC_STATUS_INVALID_STATE = 6,
    ADBC_STATUS_INVALID_DATA = 7,
    ADBC_STATUS_INTEGRITY = 8,
    ADBC_STATUS_INTERNAL = 9,
    ADBC_STATUS_IO = 10,
    ADBC_STATUS_CANCELLED = 11,
    ADBC_STATUS_UNAUTHORIZED = 14,
};

typedef struct AdbcError {
    char *message;
    int32_t vendor_code;
    char sqlstate[5];
    void (*release)(struct AdbcError *error);
    /* Two more fields since 1.1.0, which only an error with details uses. */
} AdbcError;

/* Database, connection and statement have the same shape. */
typedef struct AdbcHandle {
    void *private_data;
    void *private_driver;
} AdbcHandle;

typedef AdbcStatusCode (*AdbcCall)(AdbcHandle *handle, AdbcError *error);
typedef AdbcStatusCode (*AdbcSetOption)(AdbcHandle *handle, const char *key, const char *value,
                                        AdbcError *error);
typedef AdbcStatusCode (*AdbcGetOption)(AdbcHandle *handle, const char *key, char *value,
                                        size_t *length, AdbcError *error);
/* For fields that stay NULL. */
typedef void (*AdbcNone)(void);

typedef struct AdbcDriver {
    void *private_data;
    void *private_manager;
    AdbcStatusCode (*release)(struct AdbcDriver *driver, AdbcError *error);

    AdbcCall DatabaseInit;
    AdbcCall DatabaseNew;
    AdbcSetOption DatabaseSetOption;
    AdbcCall DatabaseRelease;

    AdbcCall ConnectionCommit;
    AdbcStatusCode (*ConnectionGetInfo)(AdbcHandle *conn, const uint32_t *codes, size_t count,
                                        struct ArrowArrayStream *out, AdbcError *error);
    AdbcStatusCode (*ConnectionGetObjects)(AdbcHandle *conn, int depth, const char *catalog,
                                           const char *schema, const char *table,
                                           const char **table_types, const char *column,
                                           struct ArrowArrayStream *out, AdbcError *error);
    AdbcStatusCode (*ConnectionGetTableSchema)(AdbcHandle *conn, const char *catalog,
                                               const char *schema, const char *table,
                                               struct ArrowSchema *out, AdbcError *error);
    AdbcStatusCode (*ConnectionGetTableTypes)(AdbcHandle *conn, struct ArrowArrayStream *out,
                                              AdbcError *error);
    AdbcStatusCode (*ConnectionInit)(AdbcHandle *conn, AdbcHandle *database, AdbcError *error);
    AdbcCall ConnectionNew;
    AdbcSetOption ConnectionSetOption;
    AdbcNone ConnectionReadPartition;
    AdbcCall ConnectionRelease;
    AdbcCall ConnectionRollback;

    AdbcStatusCode (*StatementBind)(AdbcHandle *stmt, struct ArrowArray *values,
                                    struct ArrowSchema *schema, AdbcError *error);
    AdbcStatusCode (*StatementBindStream)(AdbcHandle *stmt, struct ArrowArrayStream *stream,
                                          AdbcError *error);
    AdbcStatusCode (*StatementExecuteQuery)(AdbcHandle *stmt, struct ArrowArrayStream *out,
                                            int64_t *rows_affected, AdbcError *error);
    AdbcNone StatementExecutePartitions;
    AdbcStatusCode (*StatementGetParameterSchema)(AdbcHandle *stmt, struct ArrowSchema *out,
                                                  AdbcError *error);
    AdbcStatusCode (*StatementNew)(AdbcHandle *conn, AdbcHandle *stmt, AdbcError *error);
    AdbcCall StatementPrepare;
    AdbcCall StatementRelease;
    AdbcSetOption StatementSetOption;
    AdbcStatusCode (*StatementSetSqlQuery)(AdbcHandle *stmt, const char *sql, AdbcError *error);
    AdbcNone StatementSetSubstraitPlan;

    /* Since 1.1.0. */
    AdbcNone ErrorGetDetailCount, ErrorGetDetail;
    const AdbcError *(*ErrorFromArrayStream)(struct ArrowArrayStream *stream,
                                             AdbcStatusCode *status);
    AdbcNone DatabaseGetOption, DatabaseGetOptionBytes, DatabaseGetOptionDouble,
        DatabaseGetOptionInt, DatabaseSetOptionBytes, DatabaseSetOptionDouble, DatabaseSetOptionInt;
    AdbcCall ConnectionCancel;
    AdbcGetOption ConnectionGetOption;
    AdbcNone ConnectionGetOptionBytes, ConnectionGetOptionDouble, ConnectionGetOptionInt,
        ConnectionGetStatistics, ConnectionGetStatisticNames, ConnectionSetOptionBytes,
        ConnectionSetOptionDouble, ConnectionSetOptionInt;
    AdbcCall StatementCancel;
    AdbcStatusCode (*StatementExecuteSchema)(AdbcHandle *stmt, struct ArrowSchema *out,
                                             AdbcError *error);
    AdbcNone StatementGetOption, StatementGetOptionBytes, StatementGetOptionDouble,
        StatementGetOptionInt, StatementSetOptionBytes, StatementSetOptionDouble,
        StatementSetOptionInt;
} AdbcDriver;

typedef struct AdbcConn {
    dbaspot_conn *conn; /* NULL until initialised */
    char *schema;       /* to be current */
    bool autocommit;
    bool describes_types; /* the option dbaspot.describe_types */
} AdbcConn;

/* adbc.c */
/* Writes the error, if one is wanted, and returns `code`. `sqlstate` may be NULL. */
AdbcStatusCode adbc_fail(AdbcError *error, AdbcStatusCode code, const char *sqlstate,
                         const char *message);
AdbcStatusCode adbc_code_of(const char *sqlstate);
/* The connection's last error. */
AdbcStatusCode adbc_fail_conn(AdbcError *error, const dbaspot_conn *conn);
AdbcStatusCode adbc_run(AdbcError *error, dbaspot_conn *conn, const char *sql);
/* Without autocommit, every statement is in a transaction block. */
AdbcStatusCode adbc_begin(AdbcError *error, AdbcConn *conn);

/* adbc_stream.c */
void adbc_stream_open(dbaspot_stmt *stmt, struct ArrowArrayStream *out);
/* NULL if the stream has not failed, or is not from adbc_stream_open. */
const AdbcError *adbc_stream_error(struct ArrowArrayStream *self, AdbcStatusCode *status);

/* adbc_stmt.c, adbc_info.c: fill in their functions. */
void adbc_statement_functions(AdbcDriver *driver);
void adbc_info_functions(AdbcDriver *driver);

#endif
