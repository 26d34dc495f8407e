// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot audit`: verifies, shows and exports an audit directory, without a server.
// One thread.
#include "base/array.h"
#include "cli/audit/audit_command.h"
#include "cli/cli.h"
#include "os/kms/kms.h"
#include "session/audit/node_audit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define PATIENCE_NS INT64_C(1000000000)

static const char usage[] =
    "Usage: dbaspot audit verify|checkpoint|show|export|rewrap DIR [FLAGS]\n\n"
    "verify      checks the hash chain and every signature; needs only the public key\n"
    "  --public-key FILE   a trusted copy of it [DIR/public.pem]\n"
    "  --checkpoint FILE   checkpoints that the log must contain; an export has them too\n"
    "  --first-block N     earlier segments were removed on purpose\n"
    "checkpoint  prints the newest signed checkpoint\n"
    "show        prints the entries for reading\n"
    "export      prints or sends them for a log collector\n"
    "  --format FORMAT     text, jsonl, cef or syslog [show: text, export: jsonl]\n"
    "  --from N            begin with entry N\n"
    "  --user NAME         only this user's entries\n"
    "  --output FILE       append to a file instead of printing\n"
    "  --state FILE        resume where the last export with this file ended\n"
    "  --follow            keep exporting new entries\n"
    "  --syslog HOST:PORT  send RFC 5424 messages over TLS\n"
    "  --ca-file FILE, --cert-file FILE, --key-file FILE   for that connection\n"
    "  --allow-tls-1.2     accept a collector that lacks TLS 1.3\n"
    "  --message-size N    split longer syslog messages [8000]\n"
    "  --hostname NAME     the host that messages name [this one]\n"
    "rewrap      wraps the log's keys with another master key\n"
    "  --new-key URI\n\n"
    "show, export and rewrap need the master key: --audit-key URI, --encryption-key URI or\n"
    "--encryption-key-file FILE, as the server had it.\n\n"
    "Exit status: 0: success. 1: the log is damaged, or the command failed. 2: wrong usage.\n";

static Status parse_count(Ctx *ctx, const char *flag, const char *text, uint64_t *out)
{
    char *end;

    errno = 0;
    *out = strtoull(text, &end, 10);
    return *text < '1' || *text > '9' || *end || errno
               ? error_raise(ctx, E_CONFIG_FILE, "%s needs a positive number", flag)
               : OK;
}

/* Takes its own flags out of argv, and leaves the settings. */
static Status read_flags(Ctx *ctx, AuditCommand *command, int *argc, char **argv)
{
    Status st = OK;
    const struct {
        const char *name, **text;
        uint64_t *number;
    } flags[] = {
        {"--public-key", &command->public_key, NULL},
        {"--checkpoint", &command->checkpoints, NULL},
        {"--first-block", NULL, &command->first_block},
        {"--format", &command->format, NULL},
        {"--from", NULL, &command->from},
        {"--user", &command->user, NULL},
        {"--output", &command->output, NULL},
        {"--state", &command->state, NULL},
        {"--syslog", &command->syslog, NULL},
        {"--ca-file", &command->tls.ca_file, NULL},
        {"--cert-file", &command->tls.cert_file, NULL},
        {"--key-file", &command->tls.key_file, NULL},
        {"--message-size", NULL, &command->message_bytes},
        {"--hostname", &command->host, NULL},
        {"--new-key", &command->new_key, NULL},
    };
    int kept = 1;

    for (int i = 1; i < *argc; i++) {
        Str name = {argv[i], strcspn(argv[i], "=")};
        size_t at = 0;
        while (at < ARRAY_COUNT(flags) && !str_is(name, flags[at].name))
            at++;
        if (strcmp(argv[i], "--follow") == 0) {
            command->follows = true;
        } else if (strcmp(argv[i], "--allow-tls-1.2") == 0) {
            command->tls.allow_1_2 = true;
        } else if (at == ARRAY_COUNT(flags)) {
            argv[kept++] = argv[i];
        } else {
            if (!name.ptr[name.len] && i + 1 == *argc)
                FAIL(ctx, E_CONFIG_FILE, "%s needs a value", argv[i]);
            const char *value = name.ptr[name.len] ? name.ptr + name.len + 1 : argv[++i];
            if (flags[at].text)
                *flags[at].text = value;
            else
                TRY(parse_count(ctx, flags[at].name, value, flags[at].number));
        }
    }
    *argc = kept;
done:
    return st;
}

static Status read_public_key(Ctx *ctx, const AuditCommand *command, SignatureKey **out)
{
    return audit_keys_read_public(
        ctx, command->scope, files_os(),
        command->public_key
            ? command->public_key
            : scope_printf(command->scope, "%s/" AUDIT_PUBLIC_KEY_FILE, command->dir.path),
        out);
}

static int compare_checkpoints(const void *a, const void *b)
{
    uint64_t first = ((const AuditCheckpoint *)a)->block;
    uint64_t second = ((const AuditCheckpoint *)b)->block;

    return (first > second) - (first < second);
}

/* Those with another signature are ignored: they are of other nodes, or a statement's text. */
static Status read_checkpoints(Ctx *ctx, const AuditCommand *command, AuditProof *proof)
{
    ARRAY(AuditCheckpoint) found = {0};
    FILE *file = fopen(command->checkpoints, "r");
    AuditCheckpoint checkpoint;
    char piece[65536];
    size_t kept = 0, got;

    if (!file)
        return error_raise(ctx, E_UNDEFINED_FILE, "could not open \"%s\": %s", command->checkpoints,
                           strerror(errno));
    while ((got = fread(piece + kept, 1, sizeof piece - kept, file)) > 0) {
        Str text = {piece, kept + got};
        while (audit_checkpoint_find(&text, &checkpoint)) {
            if (audit_checkpoint_is_signed(&checkpoint, proof->key))
                array_push(command->scope, &found, checkpoint);
        }
        size_t bytes = kept + got;
        kept = MIN(bytes, AUDIT_CHECKPOINT_BYTES_MAX); /* one may lie across two pieces */
        memmove(piece, piece + bytes - kept, kept);
    }
    bool has_failed = ferror(file);
    fclose(file);
    if (has_failed)
        return error_raise(ctx, E_IO, "could not read \"%s\"", command->checkpoints);
    if (found.count == 0)
        return error_raise(ctx, E_DATA_CORRUPTED, "\"%s\" has no checkpoint signed by this key",
                           command->checkpoints);
    qsort(found.data, found.count, sizeof *found.data, compare_checkpoints);
    proof->checkpoints = found.data;
    proof->checkpoints_count = found.count;
    return OK;
}

static Status verify(Ctx *ctx, const AuditCommand *command)
{
    Status st = OK;
    AuditProof proof = {.first_block = MAX(command->first_block, 1), .patience_ns = PATIENCE_NS};
    SignatureKey *key = NULL;
    AuditCheckpoint last;

    TRY(read_public_key(ctx, command, &key));
    proof.key = key;
    if (command->checkpoints)
        TRY(read_checkpoints(ctx, command, &proof));
    TRY(audit_verify(ctx, &command->dir, &proof, &last));
    printf("the audit log is intact through entry %llu (block %llu)\n",
           (unsigned long long)last.last_entry, (unsigned long long)last.block);
    if (!command->public_key)
        puts("note: the public key is the directory's own; --public-key names a trusted copy");
    if (!command->checkpoints)
        puts("note: only --checkpoint can show that the end of the log has not been removed");
done:
    return st;
}

static Status print_checkpoint(Ctx *ctx, const AuditCommand *command)
{
    Status st = OK;
    AuditCheckpoint last = {0};
    const AuditBlock *block;
    AuditSegments segments;
    AuditReader *reader;
    SignatureKey *key = NULL;
    StrBuf text = {0};

    TRY(read_public_key(ctx, command, &key));
    TRY(audit_segments_list(ctx, command->scope, &command->dir, &segments));
    TRY(audit_reader_open(ctx, command->scope, &command->dir,
                          segments.count ? segments.firsts[segments.count - 1] - 1 : 0, NULL,
                          &reader));
    while ((st = audit_reader_next(ctx, reader, &block)) == OK && block)
        last = block->checkpoint;
    TRY(st);
    if (!audit_checkpoint_is_signed(&last, key))
        FAIL(ctx, E_DATA_CORRUPTED, "the audit log in \"%s\" does not end in a signed block",
             command->dir.path);
    audit_checkpoint_print(&text, &last);
    puts(strbuf_c(&text));
done:
    strbuf_free(&text);
    return st;
}

static Status rewrap(Ctx *ctx, const AuditCommand *command)
{
    if (!command->new_key)
        return error_raise(ctx, E_CONFIG_FILE, "rewrap needs --new-key");
    KeyProvider master = kms_provider(command->new_key);
    return audit_keys_rewrap(ctx, &command->dir, &master);
}

static Status show(Ctx *ctx, const AuditCommand *command)
{
    AuditCommand shown = *command;

    shown.format = command->format ? command->format : "text";
    return audit_command_export(ctx, &shown);
}

static int run(Ctx *ctx, AuditCommand *command, Settings *settings, int argc, char **argv)
{
    static const struct {
        const char *name;
        Status (*run)(Ctx *ctx, const AuditCommand *command);
    } verbs[] = {{"verify", verify},
                 {"checkpoint", print_checkpoint},
                 {"show", show},
                 {"export", audit_command_export},
                 {"rewrap", rewrap}};

    if (read_flags(ctx, command, &argc, argv) != OK ||
        cli_settings(ctx, settings, NULL, &argc, argv) != OK)
        return cli_fail(ctx) + 1;
    command->dir = (AuditDir){
        .files = files_os(),
        .path = argc == 3 ? argv[2]
                          : str_to_c(command->scope, settings_string(settings, SETTING_AUDIT_DIR)),
        .master = node_audit_master(command->scope, settings)};
    for (size_t i = 0; argc >= 2 && argc <= 3 && *command->dir.path && i < ARRAY_COUNT(verbs);
         i++) {
        if (strcmp(argv[1], verbs[i].name) == 0)
            return verbs[i].run(ctx, command) == OK ? 0 : cli_fail(ctx);
    }
    fputs(usage, stderr);
    return 2;
}

int audit_main(int argc, char **argv)
{
    Ctx ctx;

    if (argc >= 2 && strcmp(argv[argc - 1], "--help") == 0) {
        fputs(usage, stdout);
        return 0;
    }
    AuditCommand command = {.scope = scope_open(NULL, "audit")};
    Settings *settings = settings_new();
    ctx_init(&ctx);
    int code = run(&ctx, &command, settings, argc, argv);
    ctx_free(&ctx);
    settings_free(settings);
    scope_close(command.scope);
    return code;
}
