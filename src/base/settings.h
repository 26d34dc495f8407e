// SPDX-License-Identifier: Apache-2.0
//
// Settings: the table settings.def and a set of values for it. A node has one set; each session
// starts from a copy. Text in, typed values out; SHOW prints them back in their canonical form.
// A Settings is used by one thread at a time; the table is immutable.
#ifndef DBASPOT_BASE_SETTINGS_H
#define DBASPOT_BASE_SETTINGS_H

#include "base/str.h"

typedef enum SettingId {
#define SETTING(id, name, kind, unit, context, initial, low, high, choices, help, ...) id,
#include "base/settings.def"
#undef SETTING
    SETTINGS_COUNT
} SettingId;

typedef enum SettingKind {
    SETTING_BOOL,
    SETTING_INT,
    SETTING_REAL,
    SETTING_STRING,
    SETTING_ENUM
} SettingKind;
typedef enum SettingUnit { SETTING_UNIT_NONE, SETTING_UNIT_BYTES, SETTING_UNIT_MS } SettingUnit;
typedef enum SettingContext {
    SETTING_CONTEXT_INTERNAL,
    SETTING_CONTEXT_NODE,
    SETTING_CONTEXT_RELOAD,
    SETTING_CONTEXT_SESSION
} SettingContext;

typedef struct SettingInfo {
    const char *name;
    SettingKind kind;
    SettingUnit unit;
    SettingContext context;
    const char *initial;
    int64_t low;
    int64_t high;
    const char *choices;
    const char *help;
    bool reported;         /* clients get ParameterStatus when it changes */
    bool secret;           /* shown only to pg_read_all_settings */
    bool privileged;       /* only superusers may SET it */
    bool no_effect;        /* accepted for compatibility with PostgreSQL */
    const char *bare_unit; /* of a number without one, if that is not kB or ms */
    const char
        *supported; /* the values, "a|b" as SHOW prints them, that are not 0A000; NULL: all */
} SettingInfo;

typedef struct Settings Settings;

const SettingInfo *setting_info(SettingId id);
/* Names are compared without case; - stands for _ and . too (flags). SETTINGS_COUNT if unknown. */
SettingId setting_find(Str name);
/* The position of the text among an enum's choices; -1: it is none of them. */
int setting_find_choice(const SettingInfo *info, Str text);
/* The unit of a number that is written without one, and its bytes or milliseconds. NULL: none. */
const char *setting_bare_unit(const SettingInfo *info, int64_t *factor);

/* All defaults. */
Settings *settings_new(void);
Settings *settings_copy(const Settings *settings);
void settings_free(Settings *settings);

/* Parses, checks the range and stores; 22023 with PostgreSQL's text if it does not fit. Looks at no
   context: that is the caller's (55P02). */
Status settings_set(Ctx *ctx, Settings *settings, SettingId id, Str text);
/* Parses the value of an option that `info` describes like an INT setting, units included. */
Status setting_parse_int(Ctx *ctx, const SettingInfo *info, Str text, int64_t *out);
void settings_reset(Settings *settings, const Settings *from, SettingId id);

bool settings_bool(const Settings *settings, SettingId id);
/* INT: bytes and milliseconds for those units. ENUM: the index of the choice. */
int64_t settings_int(const Settings *settings, SettingId id);
Str settings_string(const Settings *settings, SettingId id);
/* As SHOW prints it: "256MB", "on". */
Str settings_show(const Settings *settings, Scope *scope, SettingId id);
/* As pg_settings prints it: numbers without their bare unit. */
Str settings_plain(const Settings *settings, Scope *scope, SettingId id);

/* Settings of the users' own: any name with a dot in it, any text. They are looked at by name. */
void settings_set_custom(Settings *settings, Str name, Str value);
/* ptr NULL: there is none of that name. */
Str settings_custom(const Settings *settings, Str name);
/* By number, in the order of their making; false at the end. */
bool settings_custom_at(const Settings *settings, uint32_t at, Str *name, Str *value);

/* Appends the session and custom settings that differ from `base` (NULL: all). */
void settings_encode(StrBuf *out, const Settings *settings, const Settings *base);
/* Sets what settings_encode wrote. Names that this release does not know are skipped. */
Status settings_decode(Ctx *ctx, Settings *settings, Str bytes);

#endif
