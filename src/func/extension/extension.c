// SPDX-License-Identifier: Apache-2.0
//
// The table of built-in extensions, followed by the registered plugins.
// See extension.h.
#include "func/extension/extension.h"

#include "func/spatial/spatial.h"

static const ExtensionInfo built_in[] = {
#define EXTENSION(name_, ...) {.name = (name_), __VA_ARGS__},
#include "func/extension/extensions.def"
#undef EXTENSION
};

const ExtensionInfo *extension_at(uint32_t at)
{
    return at < ARRAY_COUNT(built_in) ? &built_in[at] : plugin_at(at - ARRAY_COUNT(built_in));
}

const ExtensionInfo *extension_find(Str name)
{
    const ExtensionInfo *info;

    for (uint32_t i = 0; (info = extension_at(i)); i++) {
        if (str_is(name, info->name))
            break;
    }
    return info;
}

const char *extension_library(Scope *scope, const char *name)
{
    const ExtensionInfo *info = extension_find(str_from(name));

    return scope_printf(scope, "$libdir/%s", info && info->library ? info->library : name);
}

Status extension_load(Ctx *ctx, Str library)
{
    Str name = library;

    for (size_t i = 0; i < library.len; i++) {
        if (library.ptr[i] == '/')
            name = str_make(library.ptr + i + 1, library.len - i - 1);
    }
    if (extension_find(name))
        return OK;
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                       "LOAD is supported only for the names of available extensions");
}
