// SPDX-License-Identifier: Apache-2.0
//
// A list of the process's open keyrings. A rotation claims those below its directory, and gives
// each back when it is done with it or when its owner wants to close. If one was closed, a
// further pass claims those that are not done. See rotation.h.
#include "storage/keys/rotation.h"

#include "base/memory.h"
#include "os/thread.h"

/* Bounds a rotation beside a replica that keeps opening and closing. */
#define PASSES_MAX 16u

typedef struct Registered {
    struct Registered *next;
    Keyring *ring;
    Reencrypt reencrypt;
    void *owner;
    Status (*rotated)(Ctx *ctx, void *arg); /* may be NULL */
    void *rotated_arg;
    const void *claim; /* of the rotation that has yet to finish it; NULL: none */
    bool is_busy;      /* that rotation works on it now */
    bool is_closing;   /* its owner has interrupted that, and no rotation may claim it again */
    uint64_t done_by;  /* the number of the last rotation that has finished it */
} Registered;

typedef struct Rotation {
    const char *dir;
    RotationKind kind;
    uint64_t number;
    uint32_t done_count;
    bool is_complete;
} Rotation;

static Mutex list_mutex = MUTEX_INIT;
static Condition became_idle;
static Registered *list;
static _Atomic uint64_t rotations_count;

void rotation_register(Keyring *ring, Reencrypt reencrypt, void *owner)
{
    Registered *entry = mem_alloc(sizeof *entry), **end = &list;

    *entry = (Registered){.ring = ring, .reencrypt = reencrypt, .owner = owner};
    mutex_lock(&list_mutex);
    while (*end)
        end = &(*end)->next;
    *end = entry;
    mutex_unlock(&list_mutex);
}

/* Waits until no rotation works on it. NULL: it is not registered. */
static Registered *find_idle_locked(const Keyring *ring)
{
    for (;; condition_wait(&became_idle, &list_mutex)) {
        Registered *entry = list;

        while (entry && entry->ring != ring)
            entry = entry->next;
        if (!entry || !entry->is_busy)
            return entry;
    }
}

void rotation_follow(Keyring *ring, Status (*rotated)(Ctx *ctx, void *arg), void *arg)
{
    mutex_lock(&list_mutex);
    Registered *entry = find_idle_locked(ring);
    if (entry) {
        entry->rotated = rotated;
        entry->rotated_arg = arg;
    }
    mutex_unlock(&list_mutex);
}

Status rotation_rewrap(Ctx *ctx, Keyring *ring)
{
    mutex_lock(&list_mutex);
    Status st = find_idle_locked(ring) ? keyring_rewrap(ctx, ring) : OK;
    mutex_unlock(&list_mutex);
    return st;
}

static void unregister_locked(Keyring *ring)
{
    for (Registered **at = &list; *at;) {
        Registered *entry = *at;

        if (entry->ring != ring) {
            at = &entry->next;
        } else if (entry->is_busy) {
            entry->is_closing = true;
            keyset_interrupt(keyring_keys(ring));
            condition_wait(&became_idle, &list_mutex);
            at = &list;
        } else {
            *at = entry->next;
            mem_free(entry);
        }
    }
}

void rotation_unregister(Keyring *ring)
{
    mutex_lock(&list_mutex);
    unregister_locked(ring);
    mutex_unlock(&list_mutex);
}

bool rotation_try_unregister(Keyring *ring)
{
    bool is_claimed = false;

    mutex_lock(&list_mutex);
    for (const Registered *entry = list; entry; entry = entry->next)
        is_claimed |= entry->ring == ring && entry->claim;
    if (!is_claimed)
        unregister_locked(ring);
    mutex_unlock(&list_mutex);
    return !is_claimed;
}

static bool is_below(const Registered *entry, const char *dir)
{
    const char *own = keyring_dir(entry->ring);
    size_t length = strlen(dir);

    return strncmp(own, dir, length) == 0 && (own[length] == '\0' || own[length] == '/');
}

uint32_t rotation_status(Scope *scope, const char *dir, KeyStatus **out)
{
    ARRAY(KeyStatus) all = {0};

    mutex_lock(&list_mutex);
    for (const Registered *entry = list; entry; entry = entry->next) {
        KeyStatus *keys = NULL;
        uint32_t count = is_below(entry, dir) ? keyring_status(entry->ring, scope, &keys) : 0;

        for (uint32_t i = 0; i < count; i++)
            array_push(scope, &all, keys[i]);
    }
    mutex_unlock(&list_mutex);
    *out = all.data;
    return all.count;
}

static const char *find_closed_locked(const KeyringDirs *dirs)
{
    for (uint32_t i = 0; i < dirs->count; i++) {
        const Registered *entry = list;

        while (entry && strcmp(keyring_dir(entry->ring), dirs->data[i]) != 0)
            entry = entry->next;
        if (!entry || entry->is_closing)
            return dirs->data[i];
    }
    return NULL;
}

const char *rotation_find_closed(const KeyringDirs *dirs)
{
    mutex_lock(&list_mutex);
    const char *closed = find_closed_locked(dirs);
    mutex_unlock(&list_mutex);
    return closed;
}

static Status claim_rest_locked(Ctx *ctx, const Rotation *self, uint32_t *count)
{
    Status st = OK;

    for (Registered *entry = list; entry; entry = entry->next) {
        if (is_below(entry, self->dir) && entry->claim)
            FAIL(ctx, E_OBJECT_IN_USE, "a key rotation is already in progress");
    }
    for (Registered *entry = list; entry; entry = entry->next) {
        if (is_below(entry, self->dir) && !entry->is_closing && entry->done_by != self->number) {
            entry->claim = self;
            ++*count;
        }
    }
done:
    return st;
}

/* Gives `finished` back, and returns the next keyring of the claim; NULL: there is none. */
static Registered *take_next(Registered *finished, const void *claim)
{
    mutex_lock(&list_mutex);
    Registered *entry = list;
    if (finished) {
        finished->claim = NULL;
        finished->is_busy = false;
        condition_broadcast(&became_idle);
    }
    while (entry && entry->claim != claim)
        entry = entry->next;
    if (entry)
        entry->is_busy = true;
    mutex_unlock(&list_mutex);
    return entry;
}

static Status rotate_data_key(Ctx *ctx, const Registered *entry, bool adds, bool *complete)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "rotation");
    KeyStatus *keys;

    if (adds)
        TRY(keyring_add(ctx, entry->ring));
    *complete = keyring_status(entry->ring, scope, &keys) == 1;
    if (*complete)
        goto done;
    TRY(entry->reencrypt(ctx, entry->owner, complete));
    if (*complete) /* KEYS-2 */
        TRY(keyring_retire(ctx, entry->ring));
done:
    scope_close(scope);
    return st;
}

static Status rotate_master_key(Ctx *ctx, Keyring *ring, bool is_first)
{
    const KeyProvider *provider = keyring_provider(ring);
    Status st = is_first && provider->refresh ? provider->refresh(ctx, provider->arg) : OK;

    return st == OK ? keyring_rewrap(ctx, ring) : st;
}

/* A keyring whose owner interrupts this is left undone, without an error. */
static Status rotate(Ctx *ctx, Rotation *self, Registered *entry)
{
    bool is_complete = true;
    Status st = self->kind == ROTATE_MASTER_KEY
                    ? rotate_master_key(ctx, entry->ring, self->done_count == 0)
                    : rotate_data_key(ctx, entry, self->kind == ROTATE_DATA_KEY, &is_complete);

    if (st == OK && entry->rotated)
        st = entry->rotated(ctx, entry->rotated_arg);
    mutex_lock(&list_mutex);
    if (st == OK) {
        entry->done_by = self->number;
        self->done_count++;
        self->is_complete &= is_complete;
    } else if (st == E_OBJECT_IN_USE && entry->is_closing) {
        error_clear(ctx);
        st = OK;
    }
    mutex_unlock(&list_mutex);
    return st;
}

/* *closed is one of `expected` that could not be claimed, or NULL. *has_lost: a claimed keyring was
   closed before it was done. */
static Status run_pass(Ctx *ctx, Rotation *self, const KeyringDirs *expected, const char **closed,
                       bool *has_lost)
{
    uint32_t claimed = 0, done_before = self->done_count;

    mutex_lock(&list_mutex);
    *closed = find_closed_locked(expected);
    Status st = claim_rest_locked(ctx, self, &claimed);
    mutex_unlock(&list_mutex);
    for (Registered *entry = NULL; (entry = take_next(entry, self)) != NULL;) {
        if (st == OK)
            st = rotate(ctx, self, entry);
    }
    *has_lost = self->done_count - done_before < claimed;
    return st;
}

Status rotation_run(Ctx *ctx, const char *dir, const KeyringFinder *finder, RotationKind kind,
                    bool *complete)
{
    Status st = OK;
    Rotation self = {.dir = dir, .kind = kind, .number = ++rotations_count, .is_complete = true};
    const char *closed = NULL;
    bool has_lost = false, is_last = !finder;

    for (uint32_t pass = 1;; pass++) {
        KeyringDirs expected = {0};

        if (finder)
            TRY(finder->find(ctx, finder->arg, &expected, &is_last));
        TRY(run_pass(ctx, &self, &expected, &closed, &has_lost));
        if ((!closed && !has_lost) || is_last || pass == PASSES_MAX)
            break;
    }
    if (has_lost) {
        st = error_raise(ctx, E_OBJECT_IN_USE, "a directory was closed during key rotation");
        error_hint(ctx, "Nothing is lost. Repeat the call.");
    } else if (closed) { /* KEYS-4 */
        st = error_raise(ctx, E_OBJECT_IN_USE, "the keys in \"%s\" were not rotated", closed);
        error_hint(ctx, "That replica is closed, or its copy has stalled. Repeat the call when it "
                        "is open.");
    } else if (self.done_count == 0) {
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "this database is not encrypted, or is read-only");
    }
done:
    *complete = self.is_complete;
    return st;
}
