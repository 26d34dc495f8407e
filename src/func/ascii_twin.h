// SPDX-License-Identifier: Apache-2.0
//
// Under the collations "C" and "POSIX", only ASCII characters have a case or belong to a class.
// Each function that depends on this has a twin with the same kernel, which the binder calls in its
// place. A twin has no name of its own and is not in pg_proc. Any thread.
#ifndef DBASPOT_FUNC_ASCII_TWIN_H
#define DBASPOT_FUNC_ASCII_TWIN_H

#include "func/func.h"

/* Set in the oid of a twin. The other bits are the oid of its function. */
#define FUNC_ASCII_BIT 0x80000000u

/* NULL if the function has none. */
static inline const FuncInfo *func_ascii_twin(const FuncInfo *info)
{
    return func_by_oid(info->oid | FUNC_ASCII_BIT);
}

static inline bool func_is_ascii_twin(const FuncInfo *info)
{
    return info->oid & FUNC_ASCII_BIT;
}

#endif
