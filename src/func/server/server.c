// SPDX-License-Identifier: Apache-2.0
//
// Kernels of server.def, and the key of the row on which a cursor stands.
// The contract of the latter stands in func.h.
#include "func/datum_kernel.h"
#include "types/scalar/lsn.h"

DATUM_KERNEL(func_cursor_key)
{
    Status st = func_check_session(call);

    return st == OK ? call->session->hooks->cursor_key(call->session->session, call, arg, out) : st;
}

DATUM_KERNEL(func_lsn_difference)
{
    int128_t difference =
        (int128_t)lsn_number(strview_str(&arg[0].string)) - lsn_number(strview_str(&arg[1].string));

    return numeric_from_int128(call->ctx, call->scope, difference, 0, &out->numeric);
}

/* There is no JIT, and no transaction ID ages toward a wraparound. */
DATUM_KERNEL(func_zero)
{
    out->int64 = 0;
    return OK;
}

const FuncInfo cursor_key_func = {
    .name = "current_of", .kernel = func_cursor_key, .volatility = STABLE, .in_session = true};
