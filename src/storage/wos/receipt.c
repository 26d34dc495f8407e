// SPDX-License-Identifier: Apache-2.0
//
// A receipt is named synced-JOURNAL-BYTES-CRC, and is renamed after each sync of its journal. The
// rename needs neither space nor a sync: if a power failure undoes it, the older name is still
// true. Receipts count only if the current manifest has one, since a release that does not keep
// them writes a new manifest when it opens the directory. See receipt.h.
#include "storage/wos/receipt.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "os/file.h"

#include <errno.h>
#include <stdlib.h>

#define PREFIX          "synced-"
#define SUFFIX_BYTES    (sizeof "-0123456789ab-01234567" - 1)
#define MANIFEST_PREFIX "MANIFEST-"
#define READ_BYTES      ((size_t)256 << 10)

static const char *name_of(const char *path)
{
    return strrchr(path, '/') + 1;
}

static char *dir_of(const char *path)
{
    return mem_printf("%.*s", (int)(name_of(path) - path - 1), path);
}

static bool is_log(const char *name)
{
    return str_is(str_from(strrchr(name, '.')), ".log");
}

static bool is_manifest(const char *name)
{
    return strncmp(name, MANIFEST_PREFIX, sizeof MANIFEST_PREFIX - 1) == 0;
}

/* Empty if the name is not that of a receipt. */
static Str journal_of(const char *name)
{
    size_t length = strlen(name), prefix = sizeof PREFIX - 1;

    if (length <= prefix + SUFFIX_BYTES || strncmp(name, PREFIX, prefix) != 0)
        return STR("");
    return str_make(name + prefix, length - prefix - SUFFIX_BYTES);
}

// --- writing ------------------------------------------------------------------------------------

bool receipt_is_needed(const char *path)
{
    return is_log(name_of(path)) || is_manifest(name_of(path));
}

void receipt_add(Receipt *receipt, const void *bytes, size_t count)
{
    receipt->crc = crc32c(receipt->crc, bytes, count);
    receipt->bytes += count;
}

static char *receipt_path(const char *dir, const char *journal, uint64_t bytes, uint32_t crc)
{
    return mem_printf("%s/" PREFIX "%s-%012llx-%08x", dir, journal, (unsigned long long)bytes, crc);
}

/* WOS-1: the receipt of a log must not outlast a power failure that the log's name does not. That
   of a manifest counts only once CURRENT names it. */
static int create(Files *files, const char *dir, const char *journal, const char *path)
{
    File *file;
    int error = is_log(journal) ? files->ops->sync_dir(files, dir) : 0;

    if (!error)
        error = files->ops->open(files, path, FILE_WRITE | FILE_CREATE | FILE_JOURNAL, &file);
    if (!error)
        file_close(file);
    return error;
}

int receipt_write(Receipt *receipt, Files *files, const char *path)
{
    if (receipt->bytes == receipt->synced_bytes)
        return 0;
    char *dir = dir_of(path);
    char *from = receipt_path(dir, name_of(path), receipt->synced_bytes, receipt->synced_crc);
    char *to = receipt_path(dir, name_of(path), receipt->bytes, receipt->crc);
    int error = receipt->synced_bytes ? files->ops->rename(files, from, to) : ENOENT;

    if (error == ENOENT)
        error = create(files, dir, name_of(path), to);
    if (!error) {
        receipt->synced_bytes = receipt->bytes;
        receipt->synced_crc = receipt->crc;
    }
    mem_free(to);
    mem_free(from);
    mem_free(dir);
    return error;
}

typedef struct Removal {
    const char *dir, *journal;
    StrBuf paths; /* each ends with a zero */
} Removal;

static void choose_receipt(void *arg, const char *name)
{
    Removal *removal = arg;

    if (!str_is(journal_of(name), removal->journal))
        return;
    strbuf_printf(&removal->paths, "%s/%s", removal->dir, name);
    strbuf_append_char(&removal->paths, '\0');
}

int receipt_remove(Files *files, const char *path)
{
    char *dir = dir_of(path);
    Removal removal = {.dir = dir, .journal = name_of(path)};
    int error = files->ops->list(files, dir, choose_receipt, &removal);

    for (size_t at = 0; !error && at < removal.paths.len; at += strlen(removal.paths.ptr + at) + 1)
        error = files->ops->unlink(files, removal.paths.ptr + at);
    if (!error && is_log(removal.journal)) /* WOS-1 */
        error = files->ops->sync_dir(files, dir);
    strbuf_free(&removal.paths);
    mem_free(dir);
    return error;
}

// --- checking -----------------------------------------------------------------------------------

typedef struct Folder {
    Scope *scope;
    Files *files;
    const char *dir;
    char **names;
    uint32_t count;
} Folder;

static bool has_file(const Folder *folder, Str name)
{
    for (uint32_t i = 0; i < folder->count; i++) {
        if (str_is(name, folder->names[i]))
            return true;
    }
    return false;
}

static Status check_journal(Ctx *ctx, const Folder *folder, const char *receipt)
{
    Status st = OK;
    Str journal = journal_of(receipt);
    const char *path =
        scope_printf(folder->scope, "%s/%.*s", folder->dir, (int)journal.len, journal.ptr);
    char *buffer = mem_alloc(READ_BYTES), *end;
    uint64_t bytes = strtoull(journal.ptr + journal.len + 1, &end, 16);
    Receipt found = {0};
    File *file = NULL;

    if (!has_file(folder, journal))
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" is missing", path);
    TRY(file_open(ctx, folder->files, path, FILE_READ, &file));
    for (size_t got = 1; got && found.bytes < bytes;) {
        TRY(file_read_some(ctx, file, buffer, MIN(READ_BYTES, bytes - found.bytes), found.bytes,
                           &got));
        receipt_add(&found, buffer, got);
    }
    if (found.bytes < bytes)
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" is damaged: it ends after %llu of %llu bytes",
             path, (unsigned long long)found.bytes, (unsigned long long)bytes);
    if (found.crc != strtoul(end + 1, NULL, 16))
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" is damaged: its checksum differs", path);
done:
    file_close(file);
    mem_free(buffer);
    return st;
}

static Status read_current(Ctx *ctx, const Folder *folder, Str *manifest)
{
    Status st = OK;
    const char *path = scope_printf(folder->scope, "%s/CURRENT", folder->dir);
    Str text;

    TRY(files_read_all(ctx, folder->scope, folder->files, path, &text));
    const char *line = str_to_c(folder->scope, text);
    const char *digits = is_manifest(line) ? line + sizeof MANIFEST_PREFIX - 1 : "";
    if (strlen(line) != text.len || strcmp(digits + strspn(digits, "0123456789"), "\n") != 0)
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" is damaged", path);
    *manifest = str_make(line, text.len - 1);
    if (!has_file(folder, *manifest))
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s/%.*s\" is missing, or \"%s\" is damaged",
             folder->dir, (int)manifest->len, manifest->ptr, path);
done:
    return st;
}

Status receipts_check(Ctx *ctx, Files *files, const char *dir, bool read_only, bool *is_proved)
{
    Status st = OK;
    Folder folder = {.scope = scope_open(NULL, "receipts"), .files = files, .dir = dir};
    Str manifest = {0};

    *is_proved = false;
    TRY(files_list(ctx, folder.scope, files, dir, &folder.names, &folder.count));
    TRY(read_current(ctx, &folder, &manifest));
    for (uint32_t i = 0; i < folder.count; i++)
        *is_proved |= str_equal(journal_of(folder.names[i]), manifest);
    for (uint32_t i = 0; i < folder.count; i++) {
        Str journal = journal_of(folder.names[i]);

        if (journal.len == 0)
            continue;
        if (*is_proved && (str_equal(journal, manifest) || !is_manifest(journal.ptr)))
            TRY(check_journal(ctx, &folder, folder.names[i]));
        else if (!read_only) /* RocksDB may use the journal's number again */
            TRY(files_unlink(ctx, files,
                             scope_printf(folder.scope, "%s/%s", dir, folder.names[i])));
    }
done:
    scope_close(folder.scope);
    return st;
}
