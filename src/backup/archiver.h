// SPDX-License-Identifier: Apache-2.0
//
// Continuous archiving: a thread that uploads a node's commits to the location in the setting
// `archive`. On a replica it uploads nothing, but retains the log that the archive still lacks, so
// that it can continue without a gap once the node leads.
#ifndef DBASPOT_BACKUP_ARCHIVER_H
#define DBASPOT_BACKUP_ARCHIVER_H

#include "session/session.h"

typedef struct Archiver Archiver;
/* Told of each new problem, on the archiver's thread. */
typedef void (*ArchiverWarn)(void *arg, const Error *error);

/* *out is NULL if the setting is empty. An archive that is down is no error: it is retried.
 * `set_id` is the database id of a set (parts.h), or else 0. */
Status archiver_start(Ctx *ctx, Node *node, uint64_t set_id, const Settings *settings,
                      ArchiverWarn warn, void *arg, Archiver **out);
/* With `drains` it first has a few seconds to upload what is left. NULL allowed. */
void archiver_stop(Archiver *archiver, bool drains);

#endif
