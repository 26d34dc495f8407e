// SPDX-License-Identifier: Apache-2.0
//
// tools/bundle.py gives each bundled library the prefix "dbaspot-", so that it is never confused
// with another version in the same process. The run path leads to them. See bundle.h.
#include "os/bundle.h"

#include "os/host.h"

#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#ifdef DBASPOT_PORTABLE
#define IS_BUNDLED true
#else
#define IS_BUNDLED false
#endif

void *bundle_open_library(const char *library)
{
    char name[NAME_MAX];

    if (!IS_BUNDLED || strchr(library, '/'))
        return NULL;
    (void)snprintf(name, sizeof name, "dbaspot-%s", library);
    return dlopen(name, RTLD_NOW | RTLD_LOCAL);
}

const char *bundle_path(Scope *scope, const char *name)
{
    void *any_library = bundle_open_library("libz.so.1");
    char folder[PATH_MAX];

    if (any_library == NULL || dlinfo(any_library, RTLD_DI_ORIGIN, folder) != 0)
        return NULL;
    const char *path = scope_printf(scope, "%s/%s", folder, name);
    return access(path, F_OK) == 0 ? path : NULL;
}

const char *bundle_authorities(void)
{
    static const char *const files[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Red Hat, Fedora, Amazon */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    };

    if (!IS_BUNDLED)
        return NULL;
    const char *file = host_variable("SSL_CERT_FILE");
    for (size_t i = 0; file == NULL && i < ARRAY_COUNT(files); i++)
        if (access(files[i], R_OK) == 0)
            file = files[i];
    return file;
}

void bundle_set_environment(void)
{
    if (IS_BUNDLED && host_variable("TERMINFO_DIRS") == NULL)
        host_set_variable("TERMINFO_DIRS", "/etc/terminfo:/lib/terminfo:/usr/share/terminfo");
}
