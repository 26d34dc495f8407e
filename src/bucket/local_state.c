// SPDX-License-Identifier: Apache-2.0
//
// The file is replaced atomically and durably, before whatever it announces is done.
// See local_state.h.
#include "bucket/local_state.h"

#include "base/memory.h"
#include "bucket/files/files.h"

#define STATE_PATH "%s/" BUCKET_DIR "/state"

Status local_state_read(Ctx *ctx, Scope *scope, const char *dir, LocalState *out)
{
    Status st = OK;
    const char *path = scope_printf(scope, STATE_PATH, dir);
    ByteReader reader;
    bool exists;
    Str bytes;

    *out = (LocalState){.url = "", .branch = ""};
    if (files_exists(ctx, files_os(), path, &exists) != OK || !exists) {
        error_clear(ctx); /* opening the database reports what is wrong with the path */
        return OK;
    }
    TRY(files_read_all(ctx, scope, files_os(), path, &bytes));
    TRY(envelope_open(ctx, ENVELOPE_STATE, path, &bytes, &reader));
    out->phase = (LocalPhase)bytes_take_u8(&reader);
    out->url = envelope_take_text(scope, &reader);
    out->branch = envelope_take_text(scope, &reader);
    out->root_id = bytes_take_u64(&reader);
    out->group = bytes_take_u32(&reader);
    out->token = bytes_take_u64(&reader);
    out->previous_token = bytes_take_u64(&reader);
    out->sequence = bytes_take_u64(&reader);
    out->counter = bytes_take_u64(&reader);
    out->commits_to_store = bytes_take_u8(&reader);
    if (reader.rest.len) {
        out->is_diverged = bytes_take_u8(&reader);
        out->cluster_id = bytes_take_u64(&reader);
        out->set = bytes_take_u32(&reader);
        out->incarnation = bytes_take_u32(&reader);
        out->base = object_id_take(&reader);
        out->base_ts = bytes_take_u64(&reader);
        out->erased_ts = bytes_take_u64(&reader);
        out->has_led = bytes_take_u8(&reader);
    }
    if (reader.rest.len) {
        out->stamp = bytes_take_u64(&reader);
        out->table_bytes = bytes_take_u64(&reader);
    }
    reader.bad |= out->phase == PHASE_NONE || out->phase >= PHASES_COUNT;
    TRY(envelope_close(ctx, path, &reader));
done:
    return st;
}

Status local_state_write(Ctx *ctx, const char *dir, const LocalState *state)
{
    char *path = mem_printf(STATE_PATH, dir);
    StrBuf bytes = {0};
    size_t start = envelope_begin(&bytes, ENVELOPE_STATE);

    bytes_put_u8(&bytes, (uint8_t)state->phase);
    bytes_put_str(&bytes, str_from(state->url));
    bytes_put_str(&bytes, str_from(state->branch));
    bytes_put_u64(&bytes, state->root_id);
    bytes_put_u32(&bytes, state->group);
    bytes_put_u64(&bytes, state->token);
    bytes_put_u64(&bytes, state->previous_token);
    bytes_put_u64(&bytes, state->sequence);
    bytes_put_u64(&bytes, state->counter);
    bytes_put_u8(&bytes, state->commits_to_store);
    bytes_put_u8(&bytes, state->is_diverged);
    bytes_put_u64(&bytes, state->cluster_id);
    bytes_put_u32(&bytes, state->set);
    bytes_put_u32(&bytes, state->incarnation);
    object_id_put(&bytes, state->base);
    bytes_put_u64(&bytes, state->base_ts);
    bytes_put_u64(&bytes, state->erased_ts);
    bytes_put_u8(&bytes, state->has_led);
    if (!state->cluster_id) { /* a node can go back to 0.2.0 until its cluster's upgrade ends */
        bytes_put_u64(&bytes, state->stamp);
        bytes_put_u64(&bytes, state->table_bytes);
    }
    envelope_end(&bytes, start);
    Status st = files_replace(ctx, files_os(), path, strbuf_str(&bytes));
    strbuf_free(&bytes);
    mem_free(path);
    return st;
}
