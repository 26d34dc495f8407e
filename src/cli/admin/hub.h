// SPDX-License-Identifier: Apache-2.0
//
// Reads the files of a model from a folder or from the Hugging Face Hub, for `dbaspot model add`.
// One thread.
#ifndef DBASPOT_CLI_ADMIN_HUB_H
#define DBASPOT_CLI_ADMIN_HUB_H

#include "os/web/http.h"

typedef struct ModelSource {
    const char *name; /* as given */
    const char *revision;
    HttpClient *http; /* NULL: a folder */
} ModelSource;

/* Whether it has the form OWNER/MODEL. */
bool hub_is_name(const char *name);

/* A folder if it exists, else OWNER/NAME on the hub. */
Status hub_open(Ctx *ctx, Scope *scope, const char *name, const char *revision, ModelSource *out);
/* Without an address if the source has no such file. */
Status hub_read(Ctx *ctx, Scope *scope, const ModelSource *source, const char *file, Str *out);

#endif
