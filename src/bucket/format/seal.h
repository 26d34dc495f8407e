// SPDX-License-Identifier: Apache-2.0
//
// The end of a checkpoint or a block of the log. In an encrypted database it hides some bytes, and
// proves them and all that precedes them. It carries its data key, wrapped, so history stays
// readable after a rotation. One thread per Sealer.
#ifndef DBASPOT_BUCKET_FORMAT_SEAL_H
#define DBASPOT_BUCKET_FORMAT_SEAL_H

#include "base/bytes.h"
#include "storage/keys/keyring.h"

/* Set `provider`, which is zeros for a database without encryption. */
typedef struct Sealer {
    KeyProvider provider;
    StrBuf wrapped; /* the form of `key` that is stored */
    uint8_t key[CIPHER_KEY_BYTES];
} Sealer;

/* Later seals are made with the ring's newest key. NULL allowed. */
void sealer_use(Sealer *sealer, Keyring *ring);
void sealer_free(Sealer *sealer);

/* Appends `secret`. What `out` has from `start` on is proved too. */
Status seal_put(Ctx *ctx, const Sealer *sealer, StrBuf *out, size_t start, Str secret);
/* Replaces the contents of `secret`. `start` is where the proved bytes begin. E_CONFIG_FILE for a
   key that is wrong, missing or not needed. A malformed or altered seal sets reader->bad. */
Status seal_take(Ctx *ctx, Sealer *sealer, ByteReader *reader, const char *start, StrBuf *secret);

#endif
