// SPDX-License-Identifier: Apache-2.0
//
// Keeps keys out of core dumps and swap. For everything that holds a key for longer than one call.
// Any thread.
#ifndef DBASPOT_OS_SECRET_H
#define DBASPOT_OS_SECRET_H

#include "os/cipher.h"

/* Makes the process non-dumpable, for good. Excluding single pages would not do: OpenSSL's key
   schedules are on the heap, and in registers while it runs. */
void secret_forbid_core_dumps(void);
/* CIPHER_KEY_BYTES that are locked in memory if the limits allow. Forbids core dumps. */
uint8_t *secret_new(void);
/* Erases them. NULL allowed. */
void secret_free(uint8_t *secret);

#endif
