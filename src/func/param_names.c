// SPDX-License-Identifier: Apache-2.0
//
// Reads the table in param_names.def.
// See param_names.h.
#include "func/param_names.h"

#include <stdlib.h>

static const struct {
    const char *functions, *params;
} rows[] = {
#define NAMED(functions, params) {functions, params},
#include "func/param_names.def"
#undef NAMED
};

static bool names_function(const char *list, Str function, Oid oid)
{
    for (const char *at = list; (at = memmem(at, strlen(at), function.ptr, function.len)); at++) {
        char next = at[function.len];
        if ((at == list || at[-1] == ' ') &&
            (next == ':' ? oid == OID_INVALID || strtoul(at + function.len + 1, NULL, 10) == oid
                         : next == ' ' || next == '\0'))
            return true;
    }
    return false;
}

ParamNames func_param_names(Str function, Oid oid)
{
    ParamNames params = {0};
    const char *at = "";

    for (size_t i = 0; function.len && *at == '\0' && i < ARRAY_COUNT(rows); i++) {
        if (names_function(rows[i].functions, function, oid))
            at = rows[i].params;
    }
    for (; *at; params.count++) {
        size_t end = strcspn(at, " "), length = strcspn(at, "= ");
        ASSERT(params.count < FUNC_ARGS_MAX);
        params.names[params.count] = str_make(at, length);
        if (length < end)
            params.defaults[params.count] = str_make(at + length + 1, end - length - 1);
        at += end + (at[end] == ' ');
    }
    return params;
}
