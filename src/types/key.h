// SPDX-License-Identifier: Apache-2.0
//
// Order-preserving keys: memcmp on the bytes is the SQL order (NULLs last unless asked, DESC
// inverts the column's bytes). Integers big-endian with the sign flipped, floats with IEEE's
// total-order trick (-0 = 0, NaN last, as PostgreSQL), text escaped (00 -> 00 FF) and ended by
// 00 00, numerics so that 1.0 and 1.00 are the same key, each column led by a NULL marker byte.
// Any thread.
#ifndef DBASPOT_TYPES_KEY_H
#define DBASPOT_TYPES_KEY_H

#include "types/datum.h"

typedef struct KeyColumn {
    SqlType type;
    bool descending;
    bool nulls_first;
    const struct KeyCollation *collation; /* of text (collation/key_collation.h); NULL: bytewise */
} KeyColumn;

static inline bool key_type_takes_collation(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR || type == OID_BPCHAR;
}

/* The collation that orders the column; NULL if it has none, or if its type takes none. */
static inline const struct KeyCollation *key_column_collation(const KeyColumn *column)
{
    return key_type_takes_collation(column->type.oid) ? column->collation : NULL;
}

/* True if `encoded`, which is one column of a key, was written with a collation. */
bool key_is_collated(const KeyColumn *column, Str encoded);

/* Appends the column's bytes of row `row` of the vector. */
void key_append(StrBuf *out, const KeyColumn *column, const Vector *v, uint32_t row);
void key_append_datum(StrBuf *out, const KeyColumn *column, const Datum *datum);
/* The smallest key that is greater than every key with this prefix; false if there is none. */
bool key_successor(StrBuf *key);
/* The sort_key operations (types/ops.h) of rows and jsonb, and a part of one: a value that is not
 * NULL, self-delimiting. */
void key_append_record(StrBuf *out, Str bytes);
void key_append_jsonb(StrBuf *out, Str value);
void key_append_part(StrBuf *out, const Datum *datum);
/* A value with a sort_key operation cannot be read back: it is skipped, and given as NULL. */
/* Reads one column back, advancing *key; E_DATA_CORRUPTED if malformed. String bytes in `scope`. */
Status key_decode(Ctx *ctx, Scope *scope, const KeyColumn *column, Str *key, Datum *out);

#endif
