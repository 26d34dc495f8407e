// SPDX-License-Identifier: Apache-2.0
//
// The library's name follows from the version of its headers, since the structures of its trees
// must match them. Each adapter keeps its own table of functions. See libxml.h.
#include "os/libxml.h"

#include "os/host.h"
#include "os/thread.h"

#include <libxml/xmlversion.h>

#if LIBXML_VERSION >= 21400
#define LIBRARY "libxml2.so.16"
#else
#define LIBRARY "libxml2.so.2"
#endif

static void initialize(void)
{
    void (*init_parser)(void);

    if (host_load_function(LIBRARY, "xmlInitParser", &init_parser))
        init_parser();
}

bool libxml_load_function(const char *name, void *out)
{
    static Once once = ONCE_INIT;

    once_run(&once, initialize);
    return host_load_function(LIBRARY, name, out);
}

Status libxml_fail_missing(Ctx *ctx, const char *feature)
{
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                       "%s needs " LIBRARY ", which could not be loaded", feature);
}
