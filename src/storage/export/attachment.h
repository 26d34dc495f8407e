// SPDX-License-Identifier: Apache-2.0
//
// Whether a database may act in its original's place. A detached one is a copy: it does not
// archive, follow subscriptions, expire rows or sync with other sites. The state is replicated, so
// it holds for a whole cluster and for standbys. Any thread.
#ifndef DBASPOT_STORAGE_EXPORT_ATTACHMENT_H
#define DBASPOT_STORAGE_EXPORT_ATTACHMENT_H

#include "storage/storage.h"

/* The values are stored. */
typedef enum Attachment { ATTACHMENT_KEEP, ATTACHMENT_DETACH, ATTACHMENT_ATTACH } Attachment;

typedef struct AttachmentChange {
    Attachment attachment;
    /* An ancestor whose commits after the fork were given up on purpose; 0: none. */
    uint64_t abandoned_timeline;
} AttachmentChange;

/* Commits the change, and waits until it is durable. */
Status attachment_change(Ctx *ctx, Storage *storage, AttachmentChange change);
Status attachment_is_detached(Ctx *ctx, Storage *storage, bool *out);
/* 55000 if the database is detached. `action` completes "a detached copy cannot". */
Status attachment_require(Ctx *ctx, Storage *storage, const char *action);
Status attachment_is_abandoned(Ctx *ctx, Storage *storage, uint64_t timeline, bool *out);

#endif
