// SPDX-License-Identifier: Apache-2.0
//
// Changes the rows of a table on another PostgreSQL or dbaspot server, one command for each row, in
// the remote transaction of the local one (remote.h). The session's thread.
#ifndef DBASPOT_FOREIGN_WRITE_H
#define DBASPOT_FOREIGN_WRITE_H

#include "foreign/foreign.h"

/* The remote expression whose value identifies a row. */
#define FOREIGN_ROW_ID_SQL "tableoid::pg_catalog.text || ':' || ctid::pg_catalog.text"

/* A foreign table that a statement changes. */
typedef struct ForeignTarget {
    ForeignSource source; /* of postgres_reader, with the table's columns */
} ForeignTarget;

typedef struct ForeignChange {
    const Datum *values;  /* by column; NULL deletes the row */
    const bool *assigned; /* the columns that an update sets; NULL inserts the row */
    Str row_id;           /* of the row that is updated or deleted */
    const TypeIoContext *io;
    Datum *stored; /* out, by column: the row as the server has it; NULL if it is not wanted */
    bool is_done;  /* out: the server has changed a row */
} ForeignChange;

Status foreign_write(Ctx *ctx, Scope *scope, const SessionInfo *session,
                     const ForeignTarget *target, ForeignChange *change);

#endif
