// SPDX-License-Identifier: Apache-2.0
//
// A statement's Arrow stream with ADBC's errors. An Arrow stream reports only an errno and a text;
// the driver manager asks ErrorFromArrayStream for the status and the SQLSTATE. One thread a stream
// at a time.
#include "capi/adbc/adbc.h"
#include "capi/capi_int.h"

#include "base/memory.h"

typedef struct ResultStream {
    struct ArrowArrayStream rows;
    struct {
        AdbcError error;
        void *private_data, *private_driver; /* since 1.1.0; the manager writes the second */
    } last;
} ResultStream;

static struct ArrowArrayStream *rows_of(struct ArrowArrayStream *self)
{
    return &((ResultStream *)self->private_data)->rows;
}

static int get_schema(struct ArrowArrayStream *self, struct ArrowSchema *out)
{
    return rows_of(self)->get_schema(rows_of(self), out);
}

static int get_next(struct ArrowArrayStream *self, struct ArrowArray *out)
{
    return rows_of(self)->get_next(rows_of(self), out);
}

static const char *get_last_error(struct ArrowArrayStream *self)
{
    return rows_of(self)->get_last_error(rows_of(self));
}

static void release(struct ArrowArrayStream *self)
{
    ResultStream *stream = self->private_data;

    stream->rows.release(&stream->rows);
    if (stream->last.error.release)
        stream->last.error.release(&stream->last.error);
    mem_free(stream);
    self->release = NULL;
}

void adbc_stream_open(dbaspot_stmt *stmt, struct ArrowArrayStream *out)
{
    ResultStream *stream = mem_alloc_zero(sizeof *stream);

    dbaspot_stmt_stream(stmt, &stream->rows);
    *out = (struct ArrowArrayStream){get_schema, get_next, get_last_error, release, stream};
}

const AdbcError *adbc_stream_error(struct ArrowArrayStream *self, AdbcStatusCode *status)
{
    const char *sqlstate = self->release == release ? stream_sqlstate(rows_of(self)) : NULL;

    if (sqlstate == NULL)
        return NULL;
    AdbcError *error = &((ResultStream *)self->private_data)->last.error;
    AdbcStatusCode code = adbc_fail(error, adbc_code_of(sqlstate), sqlstate, get_last_error(self));
    if (status)
        *status = code;
    return error;
}
