// SPDX-License-Identifier: Apache-2.0
//
// The test that keeps one request's state from reaching the next.
// See gateway.h.
#include "session/gateway/gateway.h"

#include "session/session_int.h"

static bool has_initial_settings(const Session *session)
{
    const Settings *initial = session_initial_settings(session);
    StrBuf present = {0}, original = {0};

    settings_encode(&present, session->settings, initial);
    if (present.len) /* custom settings are encoded even if unchanged */
        settings_encode(&original, initial, initial);
    bool is_same = str_equal(strbuf_str(&present), strbuf_str(&original));
    strbuf_free(&present);
    strbuf_free(&original);
    return is_same;
}

bool session_recycle(Session *session, uint32_t statements_count)
{
    uint64_t oid;
    void *value;
    Str name;

    for (uint32_t at = 0; strmap_next(session->prepared, &at, &name, &value);) {
        if (((const Prepared *)value)->from_sql)
            return false;
        statements_count -= name.len > 0;
    }
    for (uint32_t at = 0; u64map_next(session->sequence_values, &at, &oid, &value);)
        ((Datum *)value)->is_null = true;
    session->last_sequence = 0;
    return statements_count == 0 && session->block == BLOCK_NONE && !session_is_bound(session) &&
           has_initial_settings(session);
}
