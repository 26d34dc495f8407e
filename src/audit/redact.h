// SPDX-License-Identifier: Apache-2.0
//
// Removes secrets from the text of a statement. It works on tokens, not on a syntax tree, so it
// also covers statements that do not parse and the bodies of routines. Any thread.
#ifndef DBASPOT_AUDIT_REDACT_H
#define DBASPOT_AUDIT_REDACT_H

#include "base/str.h"

/* Longer texts lose their comments and the middle of long strings. If that is not enough they are
   cut, and end in a comment that says so. */
#define AUDIT_TEXT_BYTES_MAX ((size_t)1 << 20)

/* If the text has a word that suggests a secret, the result has '***' for each secret (secrets.h)
   and no comments. Without `keeps_literals` every string of every text is one, and numbers become
   ?. The result is `text` itself, or lies in `scratch`. */
Str audit_redact(Str text, bool keeps_literals, StrBuf *scratch);

#endif
