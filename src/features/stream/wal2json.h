// SPDX-License-Identifier: Apache-2.0
//
// Translates pgoutput's messages into those of the output plugin wal2json, in both of its formats.
// One thread at a time.
#ifndef DBASPOT_STREAM_WAL2JSON_H
#define DBASPOT_STREAM_WAL2JSON_H

#include "catalog/catalog.h"
#include "sql/ast.h"

typedef struct Wal2json Wal2json;

/* Checks the plugin's options. */
Status wal2json_open(Ctx *ctx, Scope *scope, const AstSenderCommand *options, Wal2json **out);
/* The TableFilter of a Wal2json, which pgoutput must apply. */
bool wal2json_selects(const void *self, Str schema, Str name);
/* Replaces the messages (message.h). A transaction may span calls. `catalog` has the names of
   users' types, and the constraints. */
Status wal2json_translate(Ctx *ctx, Wal2json *self, const Catalog *catalog, StrBuf *messages);

#endif
