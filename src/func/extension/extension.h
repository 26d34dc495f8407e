// SPDX-License-Identifier: Apache-2.0
//
// The extensions that can be installed: those of extensions.def, and plugins. Their functions are
// ordinary rows that name the extension; the binder hides them until it is installed. Any thread.
#ifndef DBASPOT_FUNC_EXTENSION_EXTENSION_H
#define DBASPOT_FUNC_EXTENSION_EXTENSION_H

#include "func/func.h"

typedef struct ExtensionInfo {
    const char *name, *version, *comment;
    bool trusted;      /* CREATE on the database is enough to install it */
    bool preinstalled; /* in every database */
    bool is_wrapper;   /* it provides a foreign-data wrapper of the same name */
    /* Its default schema, created with it. Its names are found even off the search path. */
    const char *schema;
    const char *library;  /* what PostgreSQL calls its shared object, if not by its name */
    const char *requires; /* another extension; may be NULL */
    const char *script;   /* SQL that makes further members, as the installing role; may be NULL */
} ExtensionInfo;

/* NULL behind the last one. */
const ExtensionInfo *extension_at(uint32_t at);
const ExtensionInfo *extension_find(Str name);
/* pg_proc.probin of its functions. */
const char *extension_library(Scope *scope, const char *name);
/* LOAD: 0A000 unless the library is a known extension, which needs no loading. */
Status extension_load(Ctx *ctx, Str library);

/* Plugins belong to the process, and are never unloaded. Registering one again does nothing. */
struct dbaspot_plugin;
Status plugin_register(Ctx *ctx, const struct dbaspot_plugin *definition);
/* Loads and registers the shared objects of a comma-separated list. */
Status plugins_load(Ctx *ctx, Str paths);
const ExtensionInfo *plugin_at(uint32_t at);
/* The FuncInfos or AggInfos of that name. */
const void *const *plugin_overloads(Str name, bool aggregates, uint32_t *count);

#endif
