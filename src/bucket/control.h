// SPDX-License-Identifier: Apache-2.0
//
// Reading and conditionally replacing the two kinds of object that change: the root and the heads.
// Any thread.
#ifndef DBASPOT_BUCKET_CONTROL_H
#define DBASPOT_BUCKET_CONTROL_H

#include "bucket/format/head.h"
#include "bucket/format/root.h"
#include "bucket/stores.h"

/* After a conditional write that returned `st` and is not known to have happened: OK after a pause,
   if it is worth reading and trying again. *attempts starts at 0. */
Status control_retry(Ctx *ctx, Status st, const char *key, int *attempts);

/* E_UNDEFINED_FILE if the location holds no database. `tag` may be NULL. */
Status root_read(Ctx *ctx, Scope *scope, Stores *stores, Root *out, StoreTag *tag);
/* The same, but an unused location is tested and gets a root with an empty main branch. */
Status root_read_or_create(Ctx *ctx, Scope *scope, Stores *stores, Root *out);
/* One attempt. */
Status root_write(Ctx *ctx, Stores *stores, Root *root, StoreTag *tag, bool *is_written);
/* Reads, changes and writes the root until that succeeds. `change` must recognize a root that it
   has changed before, since a reply can be lost. What it reads of heads stays in the store if the
   root is written (OBJ-3). */
typedef Status (*RootChange)(Ctx *ctx, Scope *scope, void *arg, Root *root, bool *is_changed);
Status root_update(Ctx *ctx, Stores *stores, RootChange change, void *arg);
/* The same for a node's replicas, which all change the root at once when they start. They take
   turns, since each conflict costs a pause. `change` must not wait for another replica. */
Status root_update_in_turn(Ctx *ctx, Stores *stores, RootChange change, void *arg);
/* For a group whose head has been written (OBJ-11). False: it had no origin any more. */
bool root_drop_origin(Root *root, uint32_t group);
/* E_UNDEFINED_OBJECT if there is none. */
Status root_require(Ctx *ctx, const Root *root, const char *name, Branch **out);

/* The tag is empty if the group has no head. */
Status head_read(Ctx *ctx, Stores *stores, uint32_t group, Head *out, StoreTag *tag);
/* The same, but a head that has never been written is taken from the branch's origin. One that is
   lost is E_UNDEFINED_FILE (OBJ-11). */
Status head_read_of(Ctx *ctx, Stores *stores, const Branch *branch, Head *out, StoreTag *tag);
Status head_read_of_part(Ctx *ctx, Stores *stores, const Part *part, Head *out, StoreTag *tag);
/* The errors of these two for a head that is missing or damaged. */
static inline bool head_is_lost(Status st)
{
    return st == E_UNDEFINED_FILE || st == E_DATA_CORRUPTED;
}

/* The last epoch in which the group has written an object; 0: none. */
Status head_find_last_epoch(Ctx *ctx, Stores *stores, uint32_t group, uint32_t *out);
/* Advances the head in memory to an epoch that no object has, and reserves that (OBJ-1). */
Status head_reserve_epoch(Ctx *ctx, Stores *stores, Head *head);
/* Marks it as dropped, so that its owner writes no more. What it names stays while it is listed.
   `check` may be NULL. It is called after each reading of the head, and can prevent the write. */
Status head_fence(Ctx *ctx, Stores *stores, uint32_t group, Status (*check)(Ctx *ctx, void *arg),
                  void *arg);
/* The encoded head of a group that has no database yet. */
Str head_make_empty(Scope *scope, uint32_t group);
/* One attempt. */
Status head_write(Ctx *ctx, Stores *stores, Head *head, StoreTag *tag, bool *is_written);

/* probe.c: E_FEATURE_NOT_SUPPORTED if the store ignores conditions. With `races`, it is also tried
   with writes at the same time. */
Status control_probe(Ctx *ctx, Stores *stores, bool races);

#endif
