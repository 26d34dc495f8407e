// SPDX-License-Identifier: Apache-2.0
//
// The settings under which a legal hold's condition is evaluated, whatever the session's are. They
// are further arguments of the hold's trigger, as name=value, so that dumps keep them. One thread.
#ifndef DBASPOT_COMMANDS_RETENTION_HOLD_SETTINGS_H
#define DBASPOT_COMMANDS_RETENTION_HOLD_SETTINGS_H

#include "base/settings.h"
#include "catalog/routine/routine.h"
#include "commands/ddl_int.h"

#define HOLD_SETTINGS_COUNT 10

typedef struct HoldSettings {
    bool is_recorded; /* else the hold is of an earlier release, and these are the server's */
    const SettingId *ids;
    Str values[HOLD_SETTINGS_COUNT];
} HoldSettings;

/* Adds the session's settings to the arguments, unless those have settings already. */
Status hold_record_settings(Ddl *d, Trigger *hold);
HoldSettings hold_settings(Scope *scope, const BindEnv *env, const Trigger *hold);
/* 42501 if the role cannot use a schema of the recorded path that the hold's code needs. */
Status hold_check_search_path(Ctx *ctx, Scope *scope, BindEnv *env, const Trigger *hold);

#endif
