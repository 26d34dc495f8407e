// SPDX-License-Identifier: Apache-2.0
//
// Resolves the table and the columns that a COPY statement names, in either direction, with
// PostgreSQL's errors. One thread.
#ifndef DBASPOT_COPY_COPY_TARGET_H
#define DBASPOT_COPY_COPY_TARGET_H

#include "copy/copy_parquet.h"
#include "sql/ast.h"

/* `object` is what the statement's name resolves to, or NULL. */
Status copy_find_table(Ctx *ctx, Scope *scope, const Catalog *catalog, const Object *object,
                       const AstCopy *ast, const Table **out);
/* Positions of the named columns, or of all. */
Status copy_find_columns(Ctx *ctx, Scope *scope, const Table *table, const AstNames *names,
                         uint32_t **out, uint32_t *count);
void copy_append_table(const Catalog *catalog, StrBuf *out, const Table *table);
/* An INSERT into the same columns, whose privileges, checks, indexes and routing serve COPY FROM.
   `has_marker`: the input can ask for the defaults of these columns. */
Str copy_insert_text(const Catalog *catalog, Scope *scope, const Table *table,
                     const uint32_t *column_at, uint32_t count, bool has_marker);
/* 0A000 if row-level security applies to that INSERT. */
Status copy_check_no_policies(Ctx *ctx, const PlannedStatement *insert);
/* 42P10 if the WHERE of COPY FROM reads a generated column, which has no value yet. */
Status copy_check_filter(Ctx *ctx, const Table *table, Expr *filter);
/* COPY TO reads a table's partitions, but not its children. */
const char *copy_from_words(const Catalog *catalog, Scope *scope, const Table *table);
/* Readers of binary COPY take a column named ctid for PostgreSQL's six bytes, as DuckDB's scanner
   does before an UPDATE or DELETE. 0A000 if a row's key does not fit them. */
Status copy_check_row_ids(Ctx *ctx, const PlannedStatement *plan, const Batch *rows);

#endif
