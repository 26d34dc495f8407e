// SPDX-License-Identifier: Apache-2.0
//
// The keys of an audit directory: one that encrypts and one that signs. Both lie in its file
// "keys", wrapped by a key provider; the public key lies beside it. Read-only once opened; any
// thread.
#ifndef DBASPOT_AUDIT_KEYS_H
#define DBASPOT_AUDIT_KEYS_H

#include "os/file.h"
#include "os/keys.h"
#include "os/signature.h"

#define AUDIT_PUBLIC_KEY_FILE "public.pem"
/* The master key of a directory that was created without a key provider. */
#define AUDIT_LOCAL_KEY_FILE  "master.key"

typedef struct AuditDir {
    Files *files;
    const char *path;
    KeyProvider master; /* zeros: AUDIT_LOCAL_KEY_FILE */
} AuditDir;

typedef struct AuditKeys {
    uint8_t encryption[CIPHER_KEY_BYTES];
    SignatureKey *signing;
    bool is_master_local;
} AuditKeys;

/* They are wiped with `scope`. `creates`: new ones are made if the directory has none. */
Status audit_keys_open(Ctx *ctx, Scope *scope, const AuditDir *dir, bool creates, AuditKeys **out);
/* Wraps the same keys with another master key, and removes a local one. */
Status audit_keys_rewrap(Ctx *ctx, const AuditDir *dir, const KeyProvider *master);
Status audit_keys_read_public(Ctx *ctx, Scope *scope, Files *files, const char *path,
                              SignatureKey **out);

/* E_CONFIG_FILE, asking for a master key, unless the directory has its keys already. */
Status audit_keys_require(Ctx *ctx, Scope *scope, const AuditDir *dir);

#endif
