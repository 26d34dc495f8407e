// SPDX-License-Identifier: Apache-2.0
//
// Continuous archiving: a thread that uploads a node's commits to the location in the setting
// `archive`. On a replica it uploads nothing, but retains the log that the archive still lacks, so
// that it can continue without a gap once the node leads. A detached copy uploads nothing either.
#ifndef DBASPOT_BACKUP_ARCHIVER_H
#define DBASPOT_BACKUP_ARCHIVER_H

#include "session/session.h"

typedef struct Archiver Archiver;

typedef enum ArchiverAttachment {
    ARCHIVER_ATTACHED,
    ARCHIVER_DETACHED,
    ARCHIVER_UNDECIDED, /* nothing is uploaded, and all log is kept */
} ArchiverAttachment;

typedef struct ArchiverOptions {
    const Settings *settings;
    uint64_t set_id; /* the database id of a set (parts.h), or else 0 */
    /* The start waits a few seconds for a first look at the archive, and fails if that belongs to
       another database or to this one's successor. */
    bool checks_start;
    /* Both are called on the archiver's thread. The first is told of each new problem. */
    void (*warn)(void *arg, const Error *error);
    /* For a set, which is detached with its cluster. Otherwise NULL. */
    ArchiverAttachment (*attachment)(void *arg);
    void *arg;
} ArchiverOptions;

/* *out is NULL if the setting is empty. An archive that is down is no error: it is retried. Stop
 *out after an error too. */
Status archiver_start(Ctx *ctx, Node *node, const ArchiverOptions *options, Archiver **out);
/* With `drains` it first has a few seconds to upload what is left, and fails if commits remain that
   only this node has. NULL allowed. */
Status archiver_stop(Ctx *ctx, Archiver *archiver, bool drains);
/* Fails if the archive is known to belong to another database, or to this one's successor. */
Status archiver_check_owner(Ctx *ctx, const char *location, Storage *storage);
/* Fails if the archive is known to hold any database. For one that is about to be created. */
Status archiver_check_unused(Ctx *ctx, const char *location);

#endif
