// SPDX-License-Identifier: Apache-2.0
//
// The role of a data directory: what it is to other servers and to its archive. It is stored, so
// that a missing flag cannot change it. The file also tells whether the directory is a copy.
// Only the process that has locked the directory writes it.
#ifndef DBASPOT_STORAGE_EXPORT_ROLE_H
#define DBASPOT_STORAGE_EXPORT_ROLE_H

#include "storage/export/attachment.h"

#define ROLE_FILE     "dbaspot.role"
#define ROLE_RUNS_MAX 32u

typedef struct DirectoryRole {
    bool is_standby;
    bool follows_shards;    /* it is the standby of a cluster that has sets */
    bool was_promoted;      /* while it was closed, and has not been opened for writing since */
    bool is_member;         /* of a cluster */
    bool was_founded_empty; /* it founded its cluster without a database */
    Str archive;            /* the location of its log archive; empty: none */
    bool has_seen_archive;  /* so if that is missing, it is down and not new */
    /* To be committed when the database is next opened for writing. */
    AttachmentChange pending;
    /* A member's last starts, oldest first. One that other nodes know and this list lacks shows
       that the directory was rolled back. */
    uint32_t runs_count;
    uint64_t runs[ROLE_RUNS_MAX];

    /* Set by role_read, and not stored. */
    bool is_stored; /* false for a new directory, and for one of release 0.2.0 or earlier */
    bool is_copy;   /* the file was copied here */
} DirectoryRole;

/* All zeros if there is no such file. The strings are in `scope`. */
Status role_read(Ctx *ctx, Scope *scope, const char *dir, DirectoryRole *out);
/* Durably. The directory no longer counts as a copy afterwards, so the caller must have dealt with
   `is_copy`. */
Status role_write(Ctx *ctx, const char *dir, const DirectoryRole *role);
/* Reads the role, lets `edit` change it, and writes it if that returns true. Unlike role_write, it
   may be called by any thread. */
Status role_change(Ctx *ctx, const char *dir, bool (*edit)(DirectoryRole *role, const void *arg),
                   const void *arg);
/* Fails if a promotion must be forced because it could lose commits. `last_commit` is the time of
   the standby's last one; NULL: it is not known. */
Status role_check_promotion(Ctx *ctx, const DirectoryRole *role, const char *last_commit);

#endif
