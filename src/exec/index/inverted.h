// SPDX-License-Identifier: Apache-2.0
//
// Inverted indexes as rows of an ordinary index relation. An entry's key is one bytea key column,
// which holds the index column's number and a term, followed by the row's key; its value is the
// row's key. Entries take no locks. One thread.
#ifndef DBASPOT_EXEC_INDEX_INVERTED_H
#define DBASPOT_EXEC_INDEX_INVERTED_H

#include "catalog/types/index_method.h"
#include "exec/modify/row_writer.h"

/* The context that TermOps need. */
FuncCall inverted_call(Ctx *ctx, Scope *scope, const ExecEnv *env);
/* Appends the key column of a term. */
void inverted_append_term(StrBuf *out, Str prefix, Str term);
/* The keys of a range of terms. */
KeyRange inverted_key_range(Scope *scope, Str prefix, const TermSearch *range);

/* IndexWriter.keys holds, for each row, a packed list of keys and values in turn. */
Status inverted_append_entries(RowWriter *writer, IndexWriter *index, Str row_key, uint32_t row);
void packed_append(StrBuf *out, Str item);
Str packed_next(Str *list);
/* Replaces one row's entries; either list may be empty. */
Status inverted_replace(RowWriter *writer, const Index *index, Str before, Str after);

/* Takes the next entry from an element of IndexWriter.keys, of either structure. */
static inline void index_next_entry(const Index *index, Str *entries, Str row_key, Str *key,
                                    Str *value)
{
    bool inverted = index_is_inverted(index);

    *key = inverted ? packed_next(entries) : *entries;
    *value = inverted ? packed_next(entries) : row_key;
    entries->len = inverted ? entries->len : 0;
}

#endif
