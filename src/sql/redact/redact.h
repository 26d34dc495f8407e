// SPDX-License-Identifier: Apache-2.0
//
// Removes secrets from the text of a statement, before the audit log gets it. Any thread.
// It parses the text again, but only if that has a sensitive word and a string.
#ifndef DBASPOT_SQL_REDACT_REDACT_H
#define DBASPOT_SQL_REDACT_REDACT_H

#include "catalog/object.h"
#include "sql/ast_node.h"

typedef struct RedactOptions {
    bool keeps_literals;
    _Atomic bool *cancel; /* may be NULL; once set, a long text counts as one that does not parse */
    /* Finds the target of an INSERT that lists no columns, or returns NULL. May be NULL. */
    const Object *(*find_relation)(void *arg, const AstName *name);
    void *arg;
} RedactOptions;

/* If the text has a word that suggests a secret, the result has '***' for each secret (secrets.h)
   and no comments. Without `keeps_literals` every string of every text is one, and numbers become
   ?.

   The result is `text` itself, or lies in `scratch`. */
Str audit_redact(Str text, const RedactOptions *options, StrBuf *scratch);

#endif
