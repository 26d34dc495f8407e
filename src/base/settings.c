// SPDX-License-Identifier: Apache-2.0
//
// Parsing, checking and printing of settings; see settings.h. Strings that were set are owned by
// the set. The contract, and which thread may call, stands in the header.
#include "base/settings.h"

#include "base/bytes.h"
#include "base/memory.h"

#include <errno.h>
#include <stdlib.h>

typedef struct SettingValue {
    int64_t number; /* BOOL, INT, ENUM */
    double real;
    const char *text; /* STRING; the row's own unless was_set */
} SettingValue;

typedef struct CustomSetting {
    struct CustomSetting *next;
    char *name;
    char *value;
} CustomSetting;

struct Settings {
    SettingValue values[SETTINGS_COUNT];
    CustomSetting *custom;
    uint64_t set_bits[(SETTINGS_COUNT + 63) / 64]; /* the others have their initial values */
};

static bool was_set(const Settings *settings, int id)
{
    return settings->set_bits[id / 64] >> id % 64 & 1;
}

static void mark_set(Settings *settings, int id, bool is_set)
{
    settings->set_bits[id / 64] &= ~(UINT64_C(1) << id % 64);
    settings->set_bits[id / 64] |= (uint64_t)is_set << id % 64;
}

/* The first from `id` on that was set in either; SETTINGS_COUNT if there is none. */
static int next_set(const Settings *a, const Settings *b, int id)
{
    for (; id < SETTINGS_COUNT; id += 64 - id % 64) {
        uint64_t bits = (a->set_bits[id / 64] | b->set_bits[id / 64]) >> id % 64;

        if (bits)
            return id + __builtin_ctzll(bits);
    }
    return SETTINGS_COUNT;
}

static const SettingInfo setting_rows[SETTINGS_COUNT] = {
#define SETTING(id, name, kind, unit, context, initial, low, high, choices, help_, ...) \
    [id] = {name,                                                                       \
            SETTING_##kind,                                                             \
            SETTING_UNIT_##unit,                                                        \
            SETTING_CONTEXT_##context,                                                  \
            initial,                                                                    \
            low,                                                                        \
            high,                                                                       \
            choices,                                                                    \
            .help = help_,                                                              \
            __VA_ARGS__},
#include "base/settings.def"
#undef SETTING
};

typedef struct UnitName {
    const char *name;
    SettingUnit unit;
    int64_t factor;
} UnitName;

/* Largest first: what settings_show divides by. PostgreSQL's kB is 1024 bytes. */
static const UnitName unit_names[] = {
    {"TB", SETTING_UNIT_BYTES, (int64_t)1 << 40},
    {"TiB", SETTING_UNIT_BYTES, (int64_t)1 << 40},
    {"GB", SETTING_UNIT_BYTES, 1 << 30},
    {"GiB", SETTING_UNIT_BYTES, 1 << 30},
    {"MB", SETTING_UNIT_BYTES, 1 << 20},
    {"MiB", SETTING_UNIT_BYTES, 1 << 20},
    {"kB", SETTING_UNIT_BYTES, 1 << 10},
    {"KiB", SETTING_UNIT_BYTES, 1 << 10},
    {"B", SETTING_UNIT_BYTES, 1},
    {"d", SETTING_UNIT_MS, 86400000},
    {"h", SETTING_UNIT_MS, 3600000},
    {"min", SETTING_UNIT_MS, 60000},
    {"s", SETTING_UNIT_MS, 1000},
    {"ms", SETTING_UNIT_MS, 1},
};

const SettingInfo *setting_info(SettingId id)
{
    ASSERT(id < SETTINGS_COUNT);
    return &setting_rows[id];
}

static const uint8_t name_lengths[SETTINGS_COUNT] = {
#define SETTING(id, name, ...) [id] = sizeof(name) - 1,
#include "base/settings.def"
#undef SETTING
};

/* REQUIRES: their lengths are equal. */
static bool same_name(Str name, const char *row)
{
    for (size_t i = 0; i < name.len; i++) {
        char a = name.ptr[i] == '-' ? (row[i] == '.' ? '.' : '_') : name.ptr[i];
        if (!str_equal_nocase((Str){&a, 1}, (Str){row + i, 1}))
            return false;
    }
    return true;
}

const char *setting_bare_unit(const SettingInfo *info, int64_t *factor)
{
    const char *unit = info->bare_unit                    ? info->bare_unit
                       : info->unit == SETTING_UNIT_BYTES ? "kB"
                       : info->unit == SETTING_UNIT_MS    ? "ms"
                                                          : NULL;
    char *name = NULL;

    *factor = unit ? MAX(strtol(unit, &name, 10), 1) : 1; /* as in "8kB" */
    for (uint32_t i = 0; unit && i < ARRAY_COUNT(unit_names); i++) {
        if (strcmp(name, unit_names[i].name) == 0)
            *factor *= unit_names[i].factor;
    }
    return unit;
}

static void free_text(Settings *settings, int id)
{
    if (was_set(settings, id))
        mem_free((char *)settings->values[id].text);
}

SettingId setting_find(Str name)
{
    const uint8_t *end = name_lengths + SETTINGS_COUNT;

    for (const uint8_t *at = name_lengths;
         name.len <= UINT8_MAX && (at = memchr(at, (int)name.len, (size_t)(end - at))); at++) {
        if (same_name(name, setting_rows[at - name_lengths].name))
            return (SettingId)(at - name_lengths);
    }
    return SETTINGS_COUNT;
}

Settings *settings_new(void)
{
    Settings *settings = mem_alloc_zero(sizeof *settings);
    Ctx ctx;

    ctx_init(&ctx);
    for (int id = 0; id < SETTINGS_COUNT; id++) {
        const SettingInfo *info = &setting_rows[id];
        if (info->kind == SETTING_STRING) {
            settings->values[id].text = info->initial;
            continue;
        }
        Status st = settings_set(&ctx, settings, (SettingId)id, str_from(info->initial));
        ASSERT(st == OK);
        mark_set(settings, id, false);
    }
    return settings;
}

Settings *settings_copy(const Settings *from)
{
    Settings *settings = mem_alloc(sizeof *settings);

    *settings = *from;
    settings->custom = NULL;
    for (int id = 0; (id = next_set(from, from, id)) < SETTINGS_COUNT; id++) {
        if (from->values[id].text)
            settings->values[id].text = mem_strdup(from->values[id].text);
    }
    for (const CustomSetting *at = from->custom; at; at = at->next)
        settings_set_custom(settings, str_from(at->name), str_from(at->value));
    return settings;
}

void settings_free(Settings *settings)
{
    if (settings == NULL)
        return;
    for (int id = 0; (id = next_set(settings, settings, id)) < SETTINGS_COUNT; id++)
        free_text(settings, id);
    while (settings->custom) {
        CustomSetting *custom = settings->custom;
        settings->custom = custom->next;
        mem_free(custom->name);
        mem_free(custom->value);
        mem_free(custom);
    }
    mem_free(settings);
}

static char *copy_text(Str text)
{
    char *copy = mem_alloc(text.len + 1);

    if (text.len)
        memcpy(copy, text.ptr, text.len);
    copy[text.len] = '\0';
    return copy;
}

void settings_set_custom(Settings *settings, Str name, Str value)
{
    CustomSetting **at = &settings->custom;

    while (*at && !str_equal_nocase(name, str_from((*at)->name)))
        at = &(*at)->next;
    if (*at == NULL) {
        *at = mem_alloc_zero(sizeof **at);
        (*at)->name = copy_text(name);
    }
    char *before = (*at)->value;
    (*at)->value = copy_text(value);
    mem_free(before);
}

Str settings_custom(const Settings *settings, Str name)
{
    const CustomSetting *at = settings->custom;

    while (at && !str_equal_nocase(name, str_from(at->name)))
        at = at->next;
    return at ? str_from(at->value) : (Str){0};
}

bool settings_custom_at(const Settings *settings, uint32_t at, Str *name, Str *value)
{
    const CustomSetting *custom = settings->custom;

    while (custom && at--)
        custom = custom->next;
    if (custom == NULL)
        return false;
    *name = str_from(custom->name);
    *value = str_from(custom->value);
    return true;
}

void settings_reset(Settings *settings, const Settings *from, SettingId id)
{
    SettingValue *value = &settings->values[id];

    free_text(settings, id);
    *value = from->values[id];
    mark_set(settings, id, was_set(from, id));

    if (value->text && was_set(from, id))
        value->text = mem_strdup(value->text);
}

static int fail_value(Ctx *ctx, const SettingInfo *info, Str text)
{
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                       "invalid value for parameter \"%s\": \"%.*s\"", info->name, (int)text.len,
                       text.ptr);
}

static bool parse_bool(Str text, int64_t *out)
{
    static const char *const words[] = {"off", "on", "false", "true", "no", "yes", "0", "1"};

    if (text.len == 0 || str_equal_nocase(text, STR("o"))) /* any other prefix is unique */
        return false;
    for (uint32_t i = 0; i < ARRAY_COUNT(words); i++) {
        if (str_equal_nocase(text, (Str){words[i], MIN(strlen(words[i]), text.len)})) {
            *out = i % 2;
            return true;
        }
    }
    return false;
}

static Status parse_number(Ctx *ctx, const SettingInfo *info, Str text, SettingValue *out)
{
    char digits[64];
    char *end = digits;
    int64_t factor;

    setting_bare_unit(info, &factor);

    if (text.len == 0 || text.len >= sizeof digits)
        return fail_value(ctx, info, text);
    memcpy(digits, text.ptr, text.len);
    digits[text.len] = '\0';
    double number = strtod(digits, &end);
    Str unit = str_trim(str_from(end));
    if (end == digits || number != number)
        return fail_value(ctx, info, text);
    if (info->unit == SETTING_UNIT_MS && str_is(unit, "us")) {
        number /= 1000;
        factor = 1;
    } else if (unit.len) {
        factor = 0;
        for (uint32_t i = 0; i < ARRAY_COUNT(unit_names) && factor == 0; i++) {
            if (unit_names[i].unit == info->unit && str_is(unit, unit_names[i].name))
                factor = unit_names[i].factor;
        }
        if (factor == 0) {
            fail_value(ctx, info, text);
            if (info->unit == SETTING_UNIT_BYTES)
                error_hint(ctx, "Valid units for this parameter are \"B\", \"kB\", \"MB\", \"GB\", "
                                "\"TB\", \"KiB\", \"MiB\", \"GiB\" and \"TiB\".");
            else if (info->unit == SETTING_UNIT_MS)
                error_hint(ctx,
                           "Valid units for this parameter are \"us\", \"ms\", \"s\", \"min\", "
                           "\"h\" and \"d\".");
            return E_INVALID_PARAMETER_VALUE;
        }
    }
    number *= (double)factor;
    out->real = number;
    if (number < (double)info->low || number > (double)info->high)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "%.*s is outside the valid range for parameter \"%s\" (%lld .. %lld)",
                           (int)text.len, text.ptr, info->name, (long long)info->low,
                           (long long)info->high);
    out->number = number >= 9.2233720368547758e18 ? INT64_MAX : (int64_t)number;
    return OK;
}

Status setting_parse_int(Ctx *ctx, const SettingInfo *info, Str text, int64_t *out)
{
    SettingValue value = {0};
    Status st = parse_number(ctx, info, text, &value);

    *out = value.number;
    return st;
}

int setting_find_choice(const SettingInfo *info, Str text)
{
    const char *at = info->choices;

    for (int i = 0; at; i++) {
        const char *bar = strchr(at, '|');
        Str choice = {at, bar ? (size_t)(bar - at) : strlen(at)};
        if (str_equal_nocase(text, choice))
            return i;
        at = bar ? bar + 1 : NULL;
    }
    return -1;
}

static Status parse_choice(Ctx *ctx, const SettingInfo *info, Str text, int64_t *out)
{
    int64_t is_on;

    *out = setting_find_choice(info, text);
    if (*out < 0 && setting_find_choice(info, STR("off")) >= 0 && parse_bool(text, &is_on))
        *out = setting_find_choice(info, is_on ? STR("on") : STR("off"));
    if (*out >= 0)
        return OK;
    fail_value(ctx, info, text);
    error_hint(ctx, "Available values: %s.", info->choices);
    return E_INVALID_PARAMETER_VALUE;
}

static Str show_value(Scope *scope, const SettingInfo *info, const SettingValue *value);

static Status check_supported(Ctx *ctx, const SettingInfo *info, const SettingValue *value)
{
    Scope *scope = scope_open(NULL, "setting");
    Str shown = show_value(scope, info, value);
    Status st = setting_find_choice(&(SettingInfo){.choices = info->supported}, shown) >= 0
                    ? OK
                    : error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "%s = %.*s is not supported",
                                  info->name, (int)shown.len, shown.ptr);

    scope_close(scope);
    return st;
}

static bool same_value(const SettingValue *a, const SettingValue *b)
{
    return a->number == b->number && a->real == b->real && str_is(str_from(a->text), b->text);
}

Status settings_set(Ctx *ctx, Settings *settings, SettingId id, Str text)
{
    Status st = OK;
    const SettingInfo *info = setting_info(id);
    SettingValue value = {0};
    Str trimmed = str_trim(text);

    switch (info->kind) {
    case SETTING_BOOL:
        if (!parse_bool(trimmed, &value.number)) {
            error_raise(ctx, E_INVALID_PARAMETER_VALUE, "parameter \"%s\" requires a Boolean value",
                        info->name);
            return E_INVALID_PARAMETER_VALUE;
        }
        break;
    case SETTING_INT:
    case SETTING_REAL: TRY(parse_number(ctx, info, trimmed, &value)); break;
    case SETTING_ENUM: TRY(parse_choice(ctx, info, trimmed, &value.number)); break;
    case SETTING_STRING: value.text = copy_text(text); break;
    }
    if (info->supported && !str_is(text, info->initial))
        st = check_supported(ctx, info, &value);
    if (st != OK) {
        mem_free((char *)value.text);
        goto done;
    }
    if (same_value(&value, &settings->values[id])) { /* copies and comparisons go on skipping it */
        mem_free((char *)value.text);
        goto done;
    }
    free_text(settings, id);
    settings->values[id] = value;
    mark_set(settings, id, true);

done:
    return st;
}

bool settings_bool(const Settings *settings, SettingId id)
{
    ASSERT(setting_rows[id].kind == SETTING_BOOL);
    return settings->values[id].number != 0;
}

int64_t settings_int(const Settings *settings, SettingId id)
{
    ASSERT(setting_rows[id].kind == SETTING_INT || setting_rows[id].kind == SETTING_ENUM);
    return settings->values[id].number;
}

Str settings_string(const Settings *settings, SettingId id)
{
    ASSERT(setting_rows[id].kind == SETTING_STRING);
    return str_from(settings->values[id].text);
}

static Str show_number(Scope *scope, const SettingInfo *info, int64_t number)
{
    int64_t bare;

    setting_bare_unit(info, &bare);
    if (number < 0)
        number /= bare;
    for (uint32_t i = 0; i < ARRAY_COUNT(unit_names) && number > 0; i++) {
        if (unit_names[i].unit == info->unit && number % unit_names[i].factor == 0)
            return str_from(scope_printf(
                scope, "%lld%s", (long long)(number / unit_names[i].factor), unit_names[i].name));
    }
    return str_from(scope_printf(scope, "%lld", (long long)number));
}

static Str show_value(Scope *scope, const SettingInfo *info, const SettingValue *value)
{
    const char *at = info->choices;

    switch (info->kind) {
    case SETTING_BOOL: return value->number ? STR("on") : STR("off");
    case SETTING_INT: return show_number(scope, info, value->number);
    case SETTING_REAL:
        if (info->unit == SETTING_UNIT_MS && value->real != (double)value->number)
            return str_from(scope_printf(scope, "%gus", value->real * 1000));
        return str_from(scope_printf(scope, "%g%s", value->real,
                                     info->unit == SETTING_UNIT_MS && value->real > 0 ? "ms" : ""));
    case SETTING_STRING: return str_copy(scope, str_from(value->text)); /* which SET would free */
    case SETTING_ENUM:
        for (int64_t i = 0; i < value->number; i++)
            at = strchr(at, '|') + 1;
        return (Str){at, strcspn(at, "|")};
    }
    return STR("");
}

Str settings_show(const Settings *settings, Scope *scope, SettingId id)
{
    if ((id == SETTING_STANDBY_OF || id == SETTING_EDGE_OF) && settings_string(settings, id).len)
        return STR("********");
    return show_value(scope, setting_info(id), &settings->values[id]);
}

Str settings_plain(const Settings *settings, Scope *scope, SettingId id)
{
    const SettingInfo *info = setting_info(id);
    const SettingValue *value = &settings->values[id];
    int64_t bare;

    setting_bare_unit(info, &bare);
    if (info->kind == SETTING_REAL)
        return str_from(scope_printf(scope, "%g", value->real));
    if (info->kind != SETTING_INT)
        return settings_show(settings, scope, id);
    return str_from(scope_printf(scope, "%lld", (long long)(value->number / bare)));
}

/* The first setting from `id` on that may differ from `base`. Few are ever set. */
static int next_candidate(const Settings *settings, const Settings *base, int id)
{
    return base ? next_set(settings, base, id) : id;
}

void settings_encode(StrBuf *out, const Settings *settings, const Settings *base)
{
    Scope *scope = NULL;

    for (int id = 0; (id = next_candidate(settings, base, id)) < SETTINGS_COUNT; id++) {
        if (setting_rows[id].context != SETTING_CONTEXT_SESSION ||
            (base && same_value(&settings->values[id], &base->values[id])))
            continue;
        scope = scope ? scope : scope_open(NULL, "settings");
        bytes_put_u8(out, false);
        bytes_put_str(out, str_from(setting_rows[id].name));
        bytes_put_str(out, was_set(settings, id) ? settings_show(settings, scope, (SettingId)id)
                                                 : str_from(setting_rows[id].initial));
    }
    for (const CustomSetting *at = settings->custom; at; at = at->next) {
        bytes_put_u8(out, true);
        bytes_put_str(out, str_from(at->name));
        bytes_put_str(out, str_from(at->value));
    }
    scope_close(scope);
}

Status settings_decode(Ctx *ctx, Settings *settings, Str bytes)
{
    Status st = OK;
    ByteReader reader = {.rest = bytes};

    while (reader.rest.len) {
        bool is_custom = bytes_take_u8(&reader);
        Str name = bytes_take_str(&reader);
        Str value = bytes_take_str(&reader);
        SettingId id = setting_find(name);

        if (reader.bad)
            FAIL(ctx, E_PROTOCOL_VIOLATION, "malformed session settings");
        if (is_custom)
            settings_set_custom(settings, name, value);
        else if (id != SETTINGS_COUNT &&
                 (was_set(settings, id) || !str_is(value, setting_rows[id].initial)))
            TRY(settings_set(ctx, settings, id, value));
    }
done:
    return st;
}
