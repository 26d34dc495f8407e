// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot cert`: two certificate authorities in a directory, and the certificates that they sign.
// Nodes have an authority of their own, because any certificate of it may join the cluster. One
// thread.
#include "base/array.h"
#include "cli/cli.h"
#include "cli/workload/flags.h"
#include "os/certificate.h"
#include "os/file.h"

#include <stdio.h>
#include <sys/stat.h>

#define AUTHORITY_DAYS 3650
#define LEAF_DAYS      365
#define DAYS_MAX       36500

static const char usage[] =
    "Usage: dbaspot cert ca DIR              ca.crt and cluster-ca.crt, the authorities\n"
    "       dbaspot cert server DIR HOST...  server.HOST.crt, for the SQL and HTTP ports\n"
    "       dbaspot cert client DIR USER     client.USER.crt\n"
    "       dbaspot cert node DIR NAME       node.NAME.crt, for the cluster port\n"
    "       dbaspot cert revoke DIR [CRT...] ca.crl and cluster-ca.crl, the revocation lists\n\n"
    "Makes a certificate and, beside it, its private key (.key). A HOST is a DNS name or an IP\n"
    "address; the first names the files. An existing authority is never replaced. `revoke` adds\n"
    "the certificates in the files CRT to their authority's list, and creates missing lists.\n\n"
    "  --days N  Validity: 3650 for authorities and 365 for others by default.\n"
    "  --force   Replace an existing certificate, to renew it.\n";

static const char *const authorities[] = {"ca", "cluster-ca"};

typedef struct CertCommand {
    Scope *scope;
    const char *dir;
    int64_t days;
    bool force;
} CertCommand;

static Status write_file(Ctx *ctx, const CertCommand *command, const char *path, Str contents,
                         mode_t mode)
{
    Status st = OK;
    const char *draft = scope_printf(command->scope, "%s.new", path);
    File *file = NULL;

    (void)files_os()->ops->unlink(files_os(), draft);
    TRY(file_open(ctx, files_os(), draft, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &file));
    if (chmod(draft, mode) != 0)
        FAIL(ctx, E_IO, "could not set the permissions of \"%s\"", draft);
    TRY(file_write(ctx, file, contents.ptr, contents.len, 0));
    TRY(file_sync(ctx, file));
    TRY(files_rename(ctx, files_os(), draft, path));
    printf("%s\n", path);
done:
    file_close(file);
    return st;
}

static Status has_certificate(Ctx *ctx, const CertCommand *command, const char *stem, bool *out)
{
    Status st = OK;

    TRY(files_exists(ctx, files_os(), scope_printf(command->scope, "%s/%s.crt", command->dir, stem),
                     out));
    if (!*out)
        TRY(files_exists(ctx, files_os(),
                         scope_printf(command->scope, "%s/%s.key", command->dir, stem), out));
done:
    return st;
}

static Status issue(Ctx *ctx, const CertCommand *command, const char *stem,
                    const CertificateRequest *request)
{
    Status st = OK;
    const char *path = scope_printf(command->scope, "%s/%s", command->dir, stem);
    StrBuf cert = {0}, key = {0};

    TRY(certificate_make(ctx, request, &cert, &key));
    TRY(write_file(ctx, command, scope_printf(command->scope, "%s.key", path), strbuf_str(&key),
                   S_IRUSR | S_IWUSR));
    TRY(write_file(ctx, command, scope_printf(command->scope, "%s.crt", path), strbuf_str(&cert),
                   S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH));
    TRY(files_sync_dir(ctx, files_os(), command->dir));
done:
    strbuf_free(&cert);
    strbuf_free(&key);
    return st;
}

static Status make_authorities(Ctx *ctx, const CertCommand *command)
{
    Status st = OK;
    bool exists, made = false;

    TRY(files_make_dir(ctx, files_os(), command->dir));
    for (size_t i = 0; i < ARRAY_COUNT(authorities); i++) {
        CertificateRequest request = {.common_name = i ? "dbaspot cluster CA" : "dbaspot CA",
                                      .days = command->days ? (int)command->days : AUTHORITY_DAYS};

        TRY(has_certificate(ctx, command, authorities[i], &exists));
        if (!exists)
            TRY(issue(ctx, command, authorities[i], &request));
        made = made || !exists;
    }
    if (!made)
        FAIL(ctx, E_DUPLICATE_FILE, "\"%s\" already has its authorities", command->dir);
done:
    return st;
}

static Status make_leaf(Ctx *ctx, const CertCommand *command, const char *kind,
                        const char *const *names)
{
    Status st = OK;
    const char *stem = scope_printf(command->scope, "%s.%s", kind, names[0]);
    const char *issuer = scope_printf(command->scope, "%s/%s", command->dir,
                                      strcmp(kind, "node") == 0 ? "cluster-ca" : "ca");
    CertificateRequest request = {
        .common_name = names[0],
        .hosts = strcmp(kind, "server") == 0 ? names : NULL,
        .serves = strcmp(kind, "client") != 0,
        .days = command->days ? (int)command->days : LEAF_DAYS,
        .issuer_cert_file = scope_printf(command->scope, "%s.crt", issuer),
        .issuer_key_file = scope_printf(command->scope, "%s.key", issuer)};
    bool exists;

    if (strchr(names[0], '/'))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "a certificate's name cannot contain a slash");
    TRY(has_certificate(ctx, command, stem, &exists));
    if (exists && !command->force)
        FAIL(ctx, E_DUPLICATE_FILE, "\"%s/%s.crt\" exists; give --force to replace it",
             command->dir, stem);
    TRY(issue(ctx, command, stem, &request));
done:
    return st;
}

static const char *path_of(const CertCommand *command, const char *stem, const char *extension)
{
    return scope_printf(command->scope, "%s/%s.%s", command->dir, stem, extension);
}

static Status make_list(Ctx *ctx, const CertCommand *command, const char *authority,
                        const char *const *certs, bool *listed, StrBuf *out)
{
    const char *path = path_of(command, authority, "crl");
    bool exists = false;
    Status st = files_exists(ctx, files_os(), path, &exists);
    Revocation revocation = {.issuer_cert_file = path_of(command, authority, "crt"),
                             .issuer_key_file = path_of(command, authority, "key"),
                             .list_file = exists ? path : NULL,
                             .cert_files = certs};

    return st == OK ? certificate_revoke(ctx, &revocation, listed, out) : st;
}

/* Nothing is written unless every certificate can be revoked. */
static Status revoke_certificates(Ctx *ctx, const CertCommand *command, const char *const *certs,
                                  uint32_t count)
{
    Status st = OK;
    StrBuf lists[ARRAY_COUNT(authorities)] = {0};
    bool *listed = scope_new_array(command->scope, bool, count + 1), is_locked = false;
    File *lock = NULL;

    /* Of two commands at once, one would overwrite the other's entries. */
    TRY(file_open(ctx, files_os(), path_of(command, "revoke", "lock"), FILE_WRITE | FILE_CREATE,
                  &lock));
    TRY(file_lock(ctx, lock, &is_locked));
    if (!is_locked)
        FAIL(ctx, E_OBJECT_IN_USE, "another command is changing the lists in \"%s\"", command->dir);
    for (size_t i = 0; i < ARRAY_COUNT(authorities); i++)
        TRY(make_list(ctx, command, authorities[i], certs, listed, &lists[i]));
    for (uint32_t i = 0; i < count; i++) {
        if (!listed[i])
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" was not issued by an authority in \"%s\"",
                 certs[i], command->dir);
    }
    for (size_t i = 0; i < ARRAY_COUNT(authorities); i++)
        TRY(write_file(ctx, command, path_of(command, authorities[i], "crl"), strbuf_str(&lists[i]),
                       S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH));
    TRY(files_sync_dir(ctx, files_os(), command->dir));
done:
    file_close(lock);
    for (size_t i = 0; i < ARRAY_COUNT(authorities); i++)
        strbuf_free(&lists[i]);
    return st;
}

/* False: wrong usage. */
static bool run(Ctx *ctx, CertCommand *command, char **argv)
{
    const Flag flags[] = {{"--days", .number = &command->days, .low = 1, .high = DAYS_MAX},
                          {"--force", .is_given = &command->force}};
    ARRAY(const char *) words = {0};

    for (; *argv && strncmp(*argv, "--", 2) != 0; argv++)
        array_push(command->scope, &words, *argv);
    uint32_t count = words.count;
    array_push(command->scope, &words, NULL);
    if (flags_parse(ctx, command->scope, flags, ARRAY_COUNT(flags), argv) != OK || count < 2)
        return false;
    const char *kind = words.data[0];
    bool takes_one = strcmp(kind, "client") == 0 || strcmp(kind, "node") == 0;
    command->dir = words.data[1];
    if (strcmp(kind, "ca") == 0 && count == 2)
        (void)make_authorities(ctx, command);
    else if (strcmp(kind, "revoke") == 0)
        (void)revoke_certificates(ctx, command, words.data + 2, count - 2);
    else if (takes_one ? count == 3 : strcmp(kind, "server") == 0 && count >= 3)
        (void)make_leaf(ctx, command, kind, words.data + 2);
    else
        return false;
    return true;
}

int cert_main(int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0)
            return fputs(usage, stdout) < 0;
    }
    CertCommand command = {.scope = scope_open(NULL, "cert")};
    Ctx ctx = {0};
    bool understood = run(&ctx, &command, argv + 1);
    int code = ctx.error.status == OK ? 0 : cli_fail(&ctx);

    if (!understood)
        fputs(usage, stderr);
    ctx_free(&ctx);
    scope_close(command.scope);
    return understood ? code : 2;
}
