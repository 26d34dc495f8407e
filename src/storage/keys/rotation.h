// SPDX-License-Identifier: Apache-2.0
//
// Online key rotation. A data directory of a cluster node has many keyrings: its database's, its
// Raft log's, and two for each set. Their owners register them here, so that one call reaches all
// that this process has open below a directory. Any thread.
#ifndef DBASPOT_STORAGE_KEYS_ROTATION_H
#define DBASPOT_STORAGE_KEYS_ROTATION_H

#include "base/array.h"
#include "storage/keys/keyring.h"

/* Moves the owner's files to the newest key. *complete: no file needs an older one any more. */
typedef Status (*Reencrypt)(Ctx *ctx, void *owner, bool *complete);

void rotation_register(Keyring *ring, Reencrypt reencrypt, void *owner);
/* Each rotation of this registered keyring is to end with that call. */
void rotation_follow(Keyring *ring, Status (*rotated)(Ctx *ctx, void *arg), void *arg);
/* Wraps one keyring with the first master key, beside any rotation. */
Status rotation_rewrap(Ctx *ctx, Keyring *ring);
/* Interrupts a rotation of the keyring and waits for it. It need not be registered; NULL allowed.
 */
void rotation_unregister(Keyring *ring);
/* The same, but it interrupts no rotation. False: one has yet to finish this keyring. */
bool rotation_try_unregister(Keyring *ring);

typedef enum RotationKind {
    ROTATE_MASTER_KEY, /* wraps the data keys anew */
    ROTATE_DATA_KEY,   /* adds a key, then continues as below */
    ROTATE_RESUME,     /* re-encrypts files under old keys, and retires those */
} RotationKind;

/* Directories that have a keyring on disk. */
typedef ARRAY(const char *) KeyringDirs;

/* The first whose keyring is not registered; NULL: all are. */
const char *rotation_find_closed(const KeyringDirs *dirs);
/* Lists the keyrings on disk, after waiting for those that are closed as long as that is useful.
   The list is valid until the next call. *has_given_up: one was still closed. */
typedef struct KeyringFinder {
    Status (*find)(Ctx *ctx, void *arg, KeyringDirs *out, bool *has_given_up);
    void *arg;
} KeyringFinder;

/* With a finder, a keyring that closes meanwhile is rotated when it is open again. *complete false:
   files that are still being written keep an old key in use. E_NOT_IN_PREREQUISITE_STATE without
   keyrings, E_OBJECT_IN_USE during another rotation, and after rotating the others if one stays
   closed (KEYS-4). `finder` may be NULL. */
Status rotation_run(Ctx *ctx, const char *dir, const KeyringFinder *finder, RotationKind kind,
                    bool *complete);
/* The keys of all those keyrings, in `scope`. */
uint32_t rotation_status(Scope *scope, const char *dir, KeyStatus **out);

#endif
