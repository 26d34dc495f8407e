// SPDX-License-Identifier: Apache-2.0
//
// Reads the two settings whenever a check asks, so that a change applies to compiled routines too.
// See extra_checks.h.
#include "features/plpgsql/run/extra_checks.h"

#include "session/session_handle.h"

static const struct {
    const char *name;
    Status status;
} checks[] = {
    [PL_SHADOWED_VARIABLES] = {"shadowed_variables", E_DUPLICATE_ALIAS},
    [PL_STRICT_MULTI_ASSIGNMENT] = {"strict_multi_assignment", E_DATATYPE_MISMATCH},
    [PL_TOO_MANY_ROWS] = {"too_many_rows", E_TOO_MANY_ROWS},
};

static bool is_listed(const Session *session, SettingId id, PlCheck check)
{
    Str rest = settings_string(session_settings(session), id);

    if (str_is(rest, "none"))
        return false;
    while (rest.len) {
        const char *comma = memchr(rest.ptr, ',', rest.len);
        size_t length = comma ? (size_t)(comma - rest.ptr) : rest.len;
        Str word = str_trim(str_make(rest.ptr, length));

        if (str_equal_nocase(word, STR("all")) ||
            str_equal_nocase(word, str_from(checks[check].name)))
            return true;
        length += comma != NULL;
        rest = str_make(rest.ptr + length, rest.len - length);
    }
    return false;
}

bool pl_check_is_on(const Session *session, const PlProgram *program, PlCheck check)
{
    return !program->is_built_in && (is_listed(session, SETTING_EXTRA_ERRORS, check) ||
                                     is_listed(session, SETTING_EXTRA_WARNINGS, check));
}

Status pl_check_report(Session *session, const PlProgram *program, PlCheck check,
                       const char *message)
{
    Ctx warning;

    if (!pl_check_is_on(session, program, check))
        return OK;
    if (is_listed(session, SETTING_EXTRA_ERRORS, check))
        return error_raise(session_ctx(session), checks[check].status, "%s", message);
    ctx_init(&warning);
    error_raise(&warning, checks[check].status, "%s", message);
    Status st = nested_notice(session, NOTICE_WARNING, &warning.error);

    ctx_free(&warning);
    return st;
}
