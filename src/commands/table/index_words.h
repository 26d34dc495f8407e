// SPDX-License-Identifier: Apache-2.0
//
// Releases before 0.2.0 removed stop words only from English, so their indexes on the text search
// functions of other languages have entries that today's functions no longer make. One thread.
#ifndef DBASPOT_COMMANDS_TABLE_INDEX_WORDS_H
#define DBASPOT_COMMANDS_TABLE_INDEX_WORDS_H

#include "commands/ddl_int.h"

/* Whether an earlier release may have indexed stop words in it. */
bool index_may_have_stop_words(const Index *index);
/* For an index that is about to be built. Returns whether it may have had such entries. */
bool index_settle_stop_words(Scope *scope, Index *index);

#endif
