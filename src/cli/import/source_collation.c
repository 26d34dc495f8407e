// SPDX-License-Identifier: Apache-2.0
//
// Both defaults are reduced to an ICU language tag, or to nothing for code point order. The C
// library's locales do not exist here. See source_collation.h.
#include "cli/import/source_collation.h"

/* The columns of pg_database differ between versions. */
static const char describe[] =
    "SELECT CASE WHEN provider = 'i' THEN icu WHEN provider = 'b' OR libc IN ('C', 'POSIX') THEN "
    "'' "
    "ELSE libc END, provider = 'c', rules IS NOT NULL FROM (SELECT coalesce(j ->> "
    "'datlocprovider', 'c') AS provider, "
    "replace(coalesce(j ->> 'datlocale', j ->> 'daticulocale'), '_', '-') AS icu, "
    "replace(regexp_replace(j ->> 'datcollate', '[.@].*', ''), '_', '-') AS libc, j ->> "
    "'daticurules' AS rules "
    "FROM (SELECT to_jsonb(d) AS j FROM pg_database d WHERE datname = current_database()) AS d) AS "
    "d";

Status source_collation_check(Admin *admin, PgClient *source, PgClient *target)
{
    Status st = OK;
    Ctx *ctx = admin->ctx;

    TRY(pg_client_execute(ctx, source, describe));
    TRY(pg_client_execute(ctx, target, describe));
    const char *wanted = pg_client_value(source, 0, 0), *found = pg_client_value(target, 0, 0);
    bool is_libc = *wanted && *pg_client_value(source, 0, 1) == 't';
    if (*pg_client_value(source, 0, 2) == 't') {
        st = error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                         "the source's default collation has ICU rules");
        error_hint(ctx, "Give --change-collation to accept another order of text.");
    } else if (is_libc) {
        st = error_raise(
            ctx, E_FEATURE_NOT_SUPPORTED,
            "the source's default collation is the C library's \"%s\", which does not exist here",
            wanted);
        error_hint(ctx,
                   "ICU's is the closest, but orders punctuation differently. Import into a "
                   "database from CREATE "
                   "DATABASE name TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE '%s', and give "
                   "--change-collation.",
                   wanted);
    } else if (!str_equal_nocase(str_from(wanted), str_from(found))) {
        st = error_raise(
            ctx, E_NOT_IN_PREREQUISITE_STATE,
            "the source's default collation is \"%s\" and the target's \"%s\", so text would "
            "sort differently",
            *wanted ? wanted : "C", *found ? found : "C");
        error_hint(ctx,
                   "Import into a database from CREATE DATABASE name TEMPLATE template0%s, or give "
                   "--change-collation.",
                   *wanted
                       ? scope_printf(admin->scope, " LOCALE_PROVIDER icu ICU_LOCALE '%s'", wanted)
                       : "");
    }
done:
    return st;
}
