// SPDX-License-Identifier: Apache-2.0
//
// Like os/paged.h, for encrypted directories: memory that is paged out to an encrypted temporary
// file. The kernel cannot do that for a mapping, so absent parts are inaccessible and a SIGSEGV
// handler brings them back. It is installed at the first allocation, and passes other faults on to
// the handler before it. A system call that is given such memory may fail with EFAULT; files_os
// allows for that. A disk that cannot give back a page ends the process. Any thread.
#ifndef DBASPOT_OS_CIPHER_PAGED_H
#define DBASPOT_OS_CIPHER_PAGED_H

#include "base/error.h"

typedef struct CipherPaged CipherPaged;

/* The file is made in `dir` when it is first needed. About `resident_max` bytes stay in memory. */
CipherPaged *cipher_paged_new(const char *dir, size_t resident_max);
/* REQUIRES: everything was given back. NULL allowed. */
void cipher_paged_close(CipherPaged *paged);
/* Page-aligned, zeroed. NULL: the disk has no room for it. */
void *cipher_paged_alloc(CipherPaged *paged, size_t bytes, const _Atomic bool *cancel);
/* False: `at` is not from cipher_paged_alloc. */
bool cipher_paged_free(void *at);

#endif
