// SPDX-License-Identifier: Apache-2.0
//
// The state file says whether the log is encrypted; the keys are in a keyring beside it. A plain
// log is encrypted by copying its records to a new one; writing the state file decides which of the
// two counts. See log_keys.h.
#include "cluster/log/log_keys.h"

#include "base/memory.h"

#define IN_KEYRING STR("keyring")

static Status open_keyring(Ctx *ctx, const RaftLogOptions *options, bool is_new, Keyring **out)
{
    char *dir = mem_printf("%s/" NODE_RAFT_DIR, options->dir);
    KeyringPlace place = {options->files, dir, KEYRING_NAME, options->keys};
    Status st = is_new ? keyring_create(ctx, &place, out) : keyring_open(ctx, &place, out);

    mem_free(dir);
    return st;
}

Status log_keys_create(Ctx *ctx, const RaftLogOptions *options, NodeState *state, Keyring **out)
{
    state->wrapped_key = IN_KEYRING;
    return open_keyring(ctx, options, true, out);
}

Status log_keys_open(Ctx *ctx, const RaftLogOptions *options, NodeState *state, Keyring **out)
{
    Status st = OK;
    bool has_key = options->keys.unwrap != NULL;

    if ((state->wrapped_key.len > 0) != has_key)
        FAIL(ctx, E_CONFIG_FILE, "data directory \"%s\" is %s", options->dir,
             has_key ? "not encrypted, and a key was given"
                     : "encrypted, and neither encryption_key nor encryption_key_file is set");
    if (has_key)
        TRY(open_keyring(ctx, options, false, out));
done:
    return st;
}

static Status copy_record(Ctx *ctx, void *arg, const WalRecord *record)
{
    Status st = OK;
    Wal *copy = arg;
    WalWriter writer;
    WalPlace place;

    TRY(wal_reserve(ctx, copy, record->payload.len, record->commit_ts, &place));
    wal_write_begin(copy, &place, record, &writer);
    wal_write_put(&writer, record->payload.ptr, record->payload.len);
    wal_write_end(&writer);
    wal_publish(copy, &place);
done:
    return st;
}

static Status copy_log(Ctx *ctx, const RaftLogOptions *options, NodeState *state, const char *from,
                       const char *to)
{
    Status st = OK;
    WalOptions log = {.files = options->files,
                      .dir = to,
                      .segment_bytes = RAFT_SEGMENT_BYTES,
                      .buffer_bytes = RAFT_BUFFER_BYTES};
    Keyring *ring = NULL;
    Wal *plain = NULL, *copy = NULL;

    TRY(files_remove_tree(ctx, options->files, to));
    TRY(log_keys_create(ctx, options, state, &ring));
    log.keys = keyring_keys(ring);
    TRY(wal_open(ctx, &log, &copy));
    log.keys = NULL;
    log.dir = from;
    log.from = state->log_from;
    log.read_only = true;
    log.apply = copy_record;
    log.apply_arg = copy;
    TRY(wal_open(ctx, &log, &plain));
    TRY(wal_wait_durable(ctx, copy, wal_installed_ts(copy)));
    TRY(files_sync_dir(ctx, options->files, keyring_dir(ring)));
    state->log_from = 0;
    TRY(state_file_write(ctx, options->files, options->dir, state));
done:
    wal_close(plain);
    wal_close(copy);
    keyring_close(ring);
    return st;
}

Status log_keys_encrypt(Ctx *ctx, const RaftLogOptions *options)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "raft log keys");
    const char *dir = scope_printf(scope, RAFT_WAL_DIR, options->dir);
    const char *draft = scope_printf(scope, "%s.new", dir);
    NodeState *state = scope_new(scope, NodeState);
    Keyring *ring = NULL;
    bool has_draft;

    TRY(state_file_read(ctx, scope, options->files, options->dir, state));
    if (state->wrapped_key.len == 0)
        TRY(copy_log(ctx, options, state, dir, draft));
    TRY(log_keys_open(ctx, options, state, &ring));
    TRY(files_exists(ctx, options->files, draft, &has_draft));
    if (has_draft) {
        TRY(files_remove_tree(ctx, options->files, dir));
        TRY(files_rename(ctx, options->files, draft, dir));
    }
    TRY(keyring_rewrap(ctx, ring)); /* which syncs the folder */
done:
    keyring_close(ring);
    scope_close(scope);
    return st;
}
