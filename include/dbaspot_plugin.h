/* SPDX-License-Identifier: Apache-2.0
 *
 * Scalar, aggregate and table functions in C. docs/extensions.md is the guide.
 *
 * A shared object defines dbaspot_plugin_entry and links nothing of dbaspot. A program that embeds
 * the library passes the same structure to dbaspot_register_plugin. Later releases keep loading
 * plugins of this ABI version.
 *
 * Callbacks run on any thread, several at once. They return 0, or nonzero with call->error set. */
#ifndef DBASPOT_PLUGIN_H
#define DBASPOT_PLUGIN_H

#include "dbaspot.h"

#ifdef __cplusplus
extern "C" {
#endif

#define DBASPOT_PLUGIN_ABI       1
#define DBASPOT_PLUGIN_STATE_MAX 4096

typedef struct dbaspot_datum {
    int is_null;
    int64_t integer;   /* boolean, integer, bigint */
    double real;       /* double precision */
    const char *bytes; /* text (UTF-8) and bytea; not terminated */
    size_t length;
} dbaspot_datum;

/* Valid during one callback, as are the arguments. Results are copied when it returns. */
typedef struct dbaspot_call {
    void *data;        /* the function's */
    const char *error; /* out: the message, raised with SQLSTATE 39000 */
    /* Memory for a result, within the query's budget; NULL beyond it. */
    void *(*allocate)(struct dbaspot_call *call, size_t bytes);
    /* Long loops ask this, and return nonzero if it does. */
    int (*is_canceled)(struct dbaspot_call *call);
} dbaspot_call;

enum {
    DBASPOT_IMMUTABLE = 1,  /* the same arguments give the same result; usable in indexes */
    DBASPOT_TAKES_NULLS = 2 /* otherwise a NULL argument gives NULL, or skips the row */
};

/* Set `scalar`, or `step`, `merge` and `finish`, or `next`. A state starts as zero bytes. */
typedef struct dbaspot_function {
    const char *name;
    const char *arguments; /* "text, bigint": up to 8 types, 4 for an aggregate */
    const char *result; /* a type; for a table function up to 32 columns, "word text, n bigint" */
    unsigned flags;
    void *data;
    size_t state_bytes;
    int (*scalar)(dbaspot_call *call, const dbaspot_datum *args, dbaspot_datum *result);
    /* An aggregate's state may be copied and dropped, so it must not own memory. */
    int (*step)(dbaspot_call *call, void *state, const dbaspot_datum *args);
    int (*merge)(dbaspot_call *call, void *state, const void *other);
    int (*finish)(dbaspot_call *call, const void *state, dbaspot_datum *result);
    /* Returns DBASPOT_ROW with the next row, or DBASPOT_DONE. */
    int (*next)(dbaspot_call *call, void *state, const dbaspot_datum *args, dbaspot_datum *row);
    /* Optional: releases a table function's state, however the query ends. */
    void (*release)(void *state);
} dbaspot_function;

/* It and all that it points to must stay valid until the process ends. */
typedef struct dbaspot_plugin {
    int abi;                              /* DBASPOT_PLUGIN_ABI */
    const char *name, *version, *comment; /* of the extension */
    const dbaspot_function *functions;
    size_t functions_count;
} dbaspot_plugin;

DBASPOT_API const dbaspot_plugin *dbaspot_plugin_entry(void);
/* Makes it available to CREATE EXTENSION in all databases of the process. On failure,
 * dbaspot_open_error says why. */
DBASPOT_API int dbaspot_register_plugin(const dbaspot_plugin *plugin);

#ifdef __cplusplus
}
#endif

#endif
