// SPDX-License-Identifier: Apache-2.0
//
// The arguments of `dbaspot audit`, and the commands that print entries.
// One thread.
#ifndef DBASPOT_CLI_AUDIT_AUDIT_COMMAND_H
#define DBASPOT_CLI_AUDIT_AUDIT_COMMAND_H

#include "audit/reader.h"
#include "os/tls.h"

typedef struct AuditCommand {
    Scope *scope;
    AuditDir dir;
    const char *public_key, *checkpoints, *new_key;
    const char *format, *output, *state, *syslog, *host, *user;
    TlsOptions tls;
    uint64_t first_block, from, message_bytes;
    bool follows;
} AuditCommand;

/* `show` and `export`. */
Status audit_command_export(Ctx *ctx, const AuditCommand *command);

#endif
