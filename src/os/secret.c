// SPDX-License-Identifier: Apache-2.0
//
// A process has few long-lived keys, so each gets a page of its own: locking and excluding from
// dumps work by page. See secret.h.
#include "os/secret.h"

#include <sys/mman.h>
#include <sys/prctl.h>

void secret_forbid_core_dumps(void)
{
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
}

uint8_t *secret_new(void)
{
    void *page =
        mmap(NULL, CIPHER_KEY_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    ASSERT(page != MAP_FAILED && "out of memory");
    secret_forbid_core_dumps();
    (void)madvise(page, CIPHER_KEY_BYTES, MADV_DONTDUMP); /* for debuggers that write dumps */
    (void)mlock(page, CIPHER_KEY_BYTES);
    return page;
}

void secret_free(uint8_t *secret)
{
    if (!secret)
        return;
    cipher_forget(secret, CIPHER_KEY_BYTES);
    (void)munmap(secret, CIPHER_KEY_BYTES);
}
