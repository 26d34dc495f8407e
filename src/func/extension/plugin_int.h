// SPDX-License-Identifier: Apache-2.0
//
// A plugin's function as a row of the function tables, shared by the registry and the kernels.
// Immutable once registered.
#ifndef DBASPOT_FUNC_EXTENSION_PLUGIN_INT_H
#define DBASPOT_FUNC_EXTENSION_PLUGIN_INT_H

#include "dbaspot_plugin.h"
#include "func/extension/extension.h"

#define PLUGIN_COLUMNS_MAX 32

typedef struct PluginFunction {
    union { /* first, so that a kernel finds the rest from its call */
        FuncInfo func;
        AggInfo agg;
    };
    const dbaspot_function *definition;
    uint32_t args_count, columns_count;
    Oid args[FUNC_ARGS_MAX], columns[PLUGIN_COLUMNS_MAX];
    const char *column_names; /* "a,b" */
} PluginFunction;

/* Fills in `func` or `agg` from the other fields. */
void plugin_function_link(PluginFunction *self, const char *extension);

#endif
