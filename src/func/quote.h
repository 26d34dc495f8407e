// SPDX-License-Identifier: Apache-2.0
//
// Quoting as SQL spells identifiers and literals: an identifier is quoted only where it has to be,
// a literal with a backslash becomes E'…'. Used by quote_*, format(). Private to this room; any
// thread.
#ifndef DBASPOT_FUNC_QUOTE_H
#define DBASPOT_FUNC_QUOTE_H

#include "base/str.h"

/* A key word that an identifier can only be in quotes. */
bool quote_is_reserved(Str name);
/* An identifier that needs no quotes. */
bool quote_is_plain(Str name);
/* Quoted where needed (upper case, keywords): "Name", "select", name. */
void sql_quote_identifier(StrBuf *out, Str name);
/* 'it''s', or E'a\\b' if there is a backslash. */
void sql_quote_literal(StrBuf *out, Str text);

#endif
