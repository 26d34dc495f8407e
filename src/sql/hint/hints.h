// SPDX-License-Identifier: Apache-2.0
//
// Hints for the planner, in the syntax of pg_hint_plan. They come from a comment at the start of a
// statement, or from a setting that is named for the statement's fingerprint. A hint changes only
// the plan, never the result. Plain immutable data; any thread.
#ifndef DBASPOT_SQL_HINT_HINTS_H
#define DBASPOT_SQL_HINT_HINTS_H

#include "base/settings.h"
#include "sql/sql.h"

/* The queryid of pg_stat_statements follows, as to_hex() writes it. */
#define HINT_SETTING_PREFIX "pg_hint_plan.query_"

static inline bool hints_are_in_setting(Str name)
{
    Str prefix = STR(HINT_SETTING_PREFIX);

    return name.len > prefix.len && str_equal_nocase(str_make(name.ptr, prefix.len), prefix);
}

typedef struct MethodSetting {
    PlannerMethod method;
    SettingId setting;
} MethodSetting;

/* The settings that disable methods. It ends with a zeroed element. */
extern const MethodSetting method_settings[];

typedef enum HintKind {
    HINT_SCAN,  /* the names are a table and, if any follow, the only indexes that it may use */
    HINT_JOIN,  /* of exactly these tables */
    HINT_FIRST, /* these tables are joined with each other before any other */
} HintKind;

typedef struct Hint {
    HintKind kind;
    uint32_t disabled; /* bits of PlannerMethod */
    const Str *names;
    uint32_t names_count;
} Hint;

typedef struct Hints {
    ARRAY(Hint) list;
    uint32_t enabled, disabled; /* by Set() */
} Hints;

/* Hints that it does not know are skipped. NULL if the text is malformed. */
const Hints *hints_parse(Scope *scope, Str text);
/* The environment with the hints of its statement in the planner's settings. */
const BindEnv *hints_apply(Ctx *ctx, Scope *scope, const BindEnv *env);

#endif
