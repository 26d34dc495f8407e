// SPDX-License-Identifier: Apache-2.0
//
// The file holds its own stamp (os/stamp.h), which a copy of it does not have. The format is a
// version byte, the stamp, the fields, and a CRC-32C of all that. It is never encrypted.
// See role.h.
#include "storage/export/role.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "os/file.h"
#include "os/stamp.h"
#include "os/thread.h"

#define ROLE_FORMAT 1u

/* The bits of the first field. */
enum { IS_STANDBY = 1, FOLLOWS_SHARDS = 2, WAS_PROMOTED = 4 };

static void encode(StrBuf *out, const DirectoryRole *role, uint64_t stamp)
{
    bytes_put_u8(out, ROLE_FORMAT);
    bytes_put_u64(out, stamp);
    bytes_put_u8(out, (uint8_t)((role->is_standby ? IS_STANDBY : 0) |
                                (role->follows_shards ? FOLLOWS_SHARDS : 0) |
                                (role->was_promoted ? WAS_PROMOTED : 0)));
    bytes_put_u8(out, role->is_member);
    bytes_put_u8(out, role->was_founded_empty);
    bytes_put_str(out, role->archive);
    bytes_put_u8(out, role->has_seen_archive);
    bytes_put_u8(out, (uint8_t)role->pending.attachment);
    bytes_put_u64(out, role->pending.abandoned_timeline);
    bytes_put_u32(out, role->runs_count);
    for (uint32_t i = 0; i < role->runs_count; i++)
        bytes_put_u64(out, role->runs[i]);
    bytes_put_u32(out, crc32c(0, out->ptr, out->len));
}

/* False if the bytes are damaged. */
static bool decode(Scope *scope, Str bytes, DirectoryRole *out, uint64_t *stamp)
{
    ByteReader reader = {.rest = bytes};
    uint8_t format = bytes_take_u8(&reader);

    *stamp = bytes_take_u64(&reader);
    uint8_t standby_bits = bytes_take_u8(&reader);
    out->is_standby = standby_bits & IS_STANDBY;
    out->follows_shards = standby_bits & FOLLOWS_SHARDS;
    out->was_promoted = standby_bits & WAS_PROMOTED;
    out->is_member = bytes_take_u8(&reader) != 0;
    out->was_founded_empty = bytes_take_u8(&reader) != 0;
    out->archive = str_copy(scope, bytes_take_str(&reader));
    out->has_seen_archive = bytes_take_u8(&reader) != 0;
    uint8_t attachment = bytes_take_u8(&reader);
    out->pending.abandoned_timeline = bytes_take_u64(&reader);
    uint32_t runs_count = bytes_take_u32(&reader);
    if (format != ROLE_FORMAT || attachment > ATTACHMENT_ATTACH || runs_count > ROLE_RUNS_MAX)
        return false;
    out->pending.attachment = (Attachment)attachment;
    for (; out->runs_count < runs_count; out->runs_count++)
        out->runs[out->runs_count] = bytes_take_u64(&reader);
    uint32_t checksum = crc32c(0, bytes.ptr, bytes.len - reader.rest.len);
    return bytes_take_u32(&reader) == checksum && !reader.bad;
}

Status role_read(Ctx *ctx, Scope *scope, const char *dir, DirectoryRole *out)
{
    Status st = OK;
    const char *path = scope_printf(scope, "%s/" ROLE_FILE, dir);
    uint64_t stored_stamp, stamp = 0;
    Str bytes;

    *out = (DirectoryRole){0};
    if (files_exists(ctx, files_os(), path, &out->is_stored) != OK)
        error_clear(ctx); /* opening the directory reports what is wrong with its path */
    if (!out->is_stored)
        return OK;
    TRY(files_read_all(ctx, scope, files_os(), path, &bytes));
    if (!decode(scope, bytes, out, &stored_stamp)) {
        st = error_raise(ctx, E_DATA_CORRUPTED, "file \"%s\" is damaged or has an unknown format",
                         path);
        error_hint(ctx, "It holds no data. Remove it, and start the server with all the flags that "
                        "it had, such as --archive and --standby-of.");
        goto done;
    }
    TRY(os_file_stamp(ctx, path, &stamp));
    out->is_copy = stamp && stored_stamp && stamp != stored_stamp;
done:
    return st;
}

Status role_write(Ctx *ctx, const char *dir, const DirectoryRole *role)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "role");
    const char *path = scope_printf(scope, "%s/" ROLE_FILE, dir);
    const char *draft = scope_printf(scope, "%s.new", path);
    File *file = NULL;
    uint64_t stamp = 0;
    StrBuf bytes;

    strbuf_init_in(&bytes, scope);
    TRY(file_open(ctx, files_os(), draft, FILE_WRITE | FILE_CREATE, &file));
    TRY(file_truncate(ctx, file, 0));
    TRY(os_file_stamp(ctx, draft, &stamp));
    encode(&bytes, role, stamp);
    TRY(file_write(ctx, file, bytes.ptr, bytes.len, 0));
    TRY(file_sync(ctx, file));
    TRY(files_rename(ctx, files_os(), draft, path));
    TRY(files_sync_dir(ctx, files_os(), dir));
done:
    file_close(file);
    scope_close(scope);
    return st;
}

Status role_change(Ctx *ctx, const char *dir, bool (*edit)(DirectoryRole *role, const void *arg),
                   const void *arg)
{
    static Mutex mutex = MUTEX_INIT;
    Scope *scope = scope_open(NULL, "role");
    DirectoryRole role;

    mutex_lock(&mutex);
    Status st = role_read(ctx, scope, dir, &role);
    if (st == OK && edit(&role, arg))
        st = role_write(ctx, dir, &role);
    mutex_unlock(&mutex);
    scope_close(scope);
    return st;
}

/* A cluster with sets cannot tell its standby that it has sent everything. The member that the
   standby follows can also be down while the others commit. */
Status role_check_promotion(Ctx *ctx, const DirectoryRole *role, const char *last_commit)
{
    if (!role->follows_shards)
        return OK;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "the standby may lack commits of its cluster");
    error_detail(ctx,
                 "A forced promotion loses all commits after %s that it cannot fetch any more. "
                 "While any set is unavailable, it can fetch none, even from the other sets.",
                 last_commit ? last_commit : "the standby's last one");
    error_hint(ctx, "If the cluster can be brought back, let the standby catch up. Then use "
                    "\"dbaspot promote --force\" or dbaspot_force_promote().");
    return E_NOT_IN_PREREQUISITE_STATE;
}
