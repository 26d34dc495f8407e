// SPDX-License-Identifier: Apache-2.0
//
// Removes secrets from the text of a statement, before the audit log gets it. Any thread.
// It parses the text again, but only if that has a sensitive word and a string.
#ifndef DBASPOT_SESSION_AUDIT_REDACT_H
#define DBASPOT_SESSION_AUDIT_REDACT_H

#include "base/str.h"

/* If the text has a word that suggests a secret, the result has '***' for each secret (secrets.h)
   and no comments. Without `keeps_literals` every string of every text is one, and numbers become
   ?. A text above AUDIT_TEXT_BYTES_MAX loses its comments and the middle of long strings. If that
   is not enough it is cut, and ends in a comment that says so.

   The result is `text` itself, or lies in `scratch`. `cancel` may be NULL; once it is set, a long
   text counts as one that does not parse. */
Str audit_redact(Str text, bool keeps_literals, _Atomic bool *cancel, StrBuf *scratch);

#endif
