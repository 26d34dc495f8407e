// SPDX-License-Identifier: Apache-2.0
//
// Kernels of server.def. Most need the transaction or the node, and pass each row to the session
// (session/functions/).
#include "func/datum_kernel.h"
#include "types/scalar/lsn.h"

DATUM_KERNEL(func_in_session)
{
    if (call->session == NULL || call->session->hooks == NULL)
        return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED, "%s() needs a session",
                           call->func->name);
    return call->session->hooks->call(call, arg, out);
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

const FuncInfo cursor_key_func = {.name = "current_of",
                                  .kernel = func_in_session,

                                  .volatility = STABLE,
                                  .in_session = true,
                                  .variant = SESSION_CURSOR_KEY};
