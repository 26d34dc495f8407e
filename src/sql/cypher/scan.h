// SPDX-License-Identifier: Apache-2.0
//
// The tokens of a Cypher query one by one, for readers other than its parser. Any thread.
// It reports no errors. The code is in lexer.c.
#ifndef DBASPOT_SQL_CYPHER_SCAN_H
#define DBASPOT_SQL_CYPHER_SCAN_H

#include "base/str.h"

typedef enum CypherScanKind {
    CYPHER_SCAN_SPACE,  /* a blank or a comment */
    CYPHER_SCAN_NAME,   /* or a keyword */
    CYPHER_SCAN_STRING, /* or the rest of the text, from a quote or comment that is not closed */
    CYPHER_SCAN_OTHER,
} CypherScanKind;

/* Takes the first token off a text that is not empty. */
Str cypher_scan(Str *text, CypherScanKind *kind);

#endif
