// SPDX-License-Identifier: Apache-2.0
//
// What Unicode knows of characters, by ICU: upper and lower case, and the normal form in which
// passwords are compared. Cases, letters and normal forms are those of Unicode 15.0 with any ICU.
// Any thread.
#ifndef DBASPOT_TYPES_UNICODE_H
#define DBASPOT_TYPES_UNICODE_H

#include "base/str.h"

/* The form in which passwords are compared (SASLprep, RFC 4013): one text for what looks the same.
   As PostgreSQL's clients do it: a text that has none (it is no UTF-8, it holds control characters)
   stays as it is. */
Str unicode_prepare_password(Scope *scope, Str text);

/* Appends the text, valid UTF-8, in the normal form "NFC", "NFD", "NFKC" or "NFKD" (else 22023). */
Status unicode_normalize(Ctx *ctx, Scope *scope, Str text, Str form, StrBuf *out);

typedef enum UnicodeCase { UNICODE_LOWER, UNICODE_UPPER, UNICODE_INITCAP } UnicodeCase;

/* Room for a text of so many bytes in another case: two bytes may become three. */
#define UNICODE_CASE_BYTES(length) ((length) + (length) / 2 + 4)

/* Writes the text, valid UTF-8, in another case, and returns its length; INITCAP: the first letter
   or digit of each word upper, the others lower. A character becomes one character or stays (upper
   'ß' is 'ß'), whatever the language, as in PostgreSQL without ICU collations. */
size_t unicode_to_case(char *out, Str text, UnicodeCase to);
/* The same for a text of any length, as it can be cancelled. */
Status unicode_change_case(Ctx *ctx, char *room, Str text, UnicodeCase to, Str *out);
/* Changes only ASCII letters, and takes no other character for a part of a word. The length stays.
 */
void unicode_ascii_to_case(char *out, Str text, UnicodeCase to);
/* One character's other cases; itself if it has none. */
uint32_t unicode_lower(uint32_t code);
uint32_t unicode_upper(uint32_t code);

/* The character at *at of valid UTF-8, which is advanced; 0 at the end. */
uint32_t unicode_next(Str text, size_t *at);
/* False for a surrogate or a number beyond Unicode. */
bool unicode_append(StrBuf *out, uint32_t code);
/* Letters and the marks that combine with them. */
bool unicode_is_letter(uint32_t code);
void unicode_append_lower(StrBuf *out, Str text);

#endif
