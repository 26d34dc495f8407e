// SPDX-License-Identifier: Apache-2.0
//
// What connections are handled by: settings, rules of access, certificates, read together and
// replaced together on a reload. Immutable and shared by reference count; a connection keeps the
// one it began with. Any thread.
#ifndef DBASPOT_SERVER_CONFIG_H
#define DBASPOT_SERVER_CONFIG_H

#include "base/settings.h"
#include "os/tls.h"
#include "server/hba.h"
#include "session/session.h"

typedef struct Config {
    _Atomic uint32_t refs;
    Scope *scope;
    Settings *settings;
    const Hba *hba; /* NULL: the server has no file of rules */
    Str hba_text;
    uint64_t certificates_digest; /* of the files, before they were loaded */
    TlsContext *tls;              /* NULL: none */
    int64_t authentication_ms;
    bool tracks_metrics;
} Config;

/* Reads the files that the settings name. E_CONFIG_FILE and the like: nothing has changed. */
Status config_load(Ctx *ctx, const Settings *settings, Config **out);
Config *config_ref(Config *config);
void config_unref(Config *config);
/* The same settings and rules, with the certificates that the files hold now. */
Status config_renew_certificates(Ctx *ctx, const Config *old, Config **out);
/* Changes with the content of any certificate, key or revocation list that the settings name. */
uint64_t config_digest_certificates(const Settings *settings);

#endif
