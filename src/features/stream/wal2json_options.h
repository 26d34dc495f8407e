// SPDX-License-Identifier: Apache-2.0
//
// The options of the output plugin wal2json, and its lists of tables.
// Pure functions.
#ifndef DBASPOT_STREAM_WAL2JSON_OPTIONS_H
#define DBASPOT_STREAM_WAL2JSON_OPTIONS_H

#include "base/array.h"
#include "sql/ast.h"

/* A part without a pointer stands for any name. */
typedef struct TablePattern {
    Str schema, name;
} TablePattern;

typedef ARRAY(TablePattern) TablePatterns;

typedef struct JsonOptions {
    bool is_version_2, in_chunks, quotes_numbers;
    bool has_xids, has_timestamp, has_lsn, has_transaction;
    bool has_schemas, has_types, has_typmod, has_type_oids, has_not_null, has_primary_key;
    uint8_t kinds; /* ChangeKind */
    TablePatterns added, filtered;
} JsonOptions;

Status json_options_read(Ctx *ctx, Scope *scope, const AstSenderCommand *command, JsonOptions *out);
bool json_options_select(const JsonOptions *options, Str schema, Str name);

#endif
