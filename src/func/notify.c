// SPDX-License-Identifier: Apache-2.0
//
// pg_notify(channel, payload): NOTIFY with computed arguments. NULL counts as an empty string. Runs
// on the session's thread.
#include "func/func_int.h"

Status func_notify(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    Status st = OK;
    const SessionInfo *session = call->session;

    if (session == NULL || session->hooks == NULL)
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED, "pg_notify needs a session");
    for (uint32_t row = 0; row < rows; row++) {
        Str texts[2];
        for (int i = 0; i < 2; i++)
            texts[i] = vector_is_null(args[i], row)
                           ? STR("")
                           : strview_str(&vector_at(args[i], StrView, row));
        TRY(session->hooks->notify(session->session, texts[0], texts[1]));
        vector_flat(out, StrView)[row] = strview_make("", 0);
    }
done:
    return st;
}
