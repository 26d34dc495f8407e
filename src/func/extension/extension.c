// SPDX-License-Identifier: Apache-2.0
//
// The table of built-in extensions, followed by the registered plugins.
// See extension.h.
#include "func/extension/extension.h"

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
