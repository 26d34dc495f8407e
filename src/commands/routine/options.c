// SPDX-License-Identifier: Apache-2.0
//
// Reads the attributes that CREATE and ALTER of a routine share: volatility, strictness, security,
// cost and SET clauses. One thread.
#include "base/settings.h"
#include "commands/acl/privilege.h"
#include "commands/routine/routine_ddl.h"
#include "sql/set_form.h"

#include <stdlib.h>

static Status check_setting(Ddl *d, SettingId id, const RoutineSetting *setting)
{
    if (id == SETTINGS_COUNT)
        return strchr(setting->name.ptr, '.')
                   ? OK
                   : error_raise(d->ctx, E_UNDEFINED_OBJECT,
                                 "unrecognized configuration parameter \"%s\"", setting->name.ptr);
    if (setting_info(id)->context != SETTING_CONTEXT_SESSION)
        return error_raise(d->ctx, E_CANT_CHANGE_RUNTIME_PARAM,
                           "parameter \"%s\" cannot be changed now", setting->name.ptr);
    if (setting_info(id)->privileged && !ddl_current_role(d)->superuser)
        return error_raise(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                           "permission denied to set parameter \"%s\"", setting->name.ptr);
    Settings *trial = settings_new();
    Status st = settings_set(d->ctx, trial, id, setting->value);
    settings_free(trial);
    return st;
}

static Status apply_set(Ddl *d, const AstSet *set, Routine *routine)
{
    Status st = OK;
    const SessionInfo *session = d->bind->session;
    SettingId id = set->name.ptr ? setting_find(set->name) : SETTINGS_COUNT;
    RoutineSetting added = {.name = id == SETTINGS_COUNT ? set->name
                                                         : str_from(setting_info(id)->name)};
    ARRAY(RoutineSetting) kept = {0};
    bool found, is_pending = set->kind == AST_SET_CURRENT || set->kind == AST_SET_VALUE;

    if (set->kind == AST_SET_CURRENT)
        TRY(session->hooks->setting_get(session->session, d->ctx, d->scope, set->name, false,
                                        &added.value, &found));
    else if (set->kind == AST_SET_VALUE)
        TRY(ast_set_text(d->ctx, d->scope, set, set_form_of(id), &added.value));
    if (is_pending)
        TRY(check_setting(d, id, &added));
    for (uint32_t i = 0; set->kind != AST_SET_RESET_ALL && i < routine->settings_count; i++) {
        if (!str_equal_nocase(routine->settings[i].name, added.name)) {
            array_push(d->scope, &kept, routine->settings[i]);
        } else if (is_pending) { /* it keeps its place */
            array_push(d->scope, &kept, added);
            is_pending = false;
        }
    }
    if (is_pending)
        array_push(d->scope, &kept, added);
    routine->settings = kept.data;
    routine->settings_count = kept.count;
done:
    return st;
}

static Status read_estimate(Ddl *d, const char *what, Str text, float *out)
{
    *out = strtof(str_to_c(d->scope, text), NULL);
    return *out > 0 ? OK
                    : error_raise(d->ctx, E_INVALID_PARAMETER_VALUE, "%s must be positive", what);
}

static Status apply_option(Ddl *d, const AstOption *option, Routine *routine)
{
    Status st = OK;
    Str name = option->name, text;

    if (str_is(name, "security"))
        return ast_option_bool(d->ctx, option, &routine->security_definer);
    if (routine->kind == ROUTINE_PROCEDURE)
        FAIL(d->ctx, E_INVALID_FUNCTION_DEFINITION, "invalid attribute in procedure definition");
    if (str_is(name, "strict"))
        return ast_option_bool(d->ctx, option, &routine->strict);
    if (str_is(name, "leakproof")) {
        TRY(ast_option_bool(d->ctx, option, &routine->leakproof));
        if (routine->leakproof && !ddl_current_role(d)->superuser)
            FAIL(d->ctx, E_INSUFFICIENT_PRIVILEGE,
                 "only superuser can define a leakproof function");
        return OK;
    }
    if (str_is(name, "window") || str_is(name, "support"))
        return ddl_unsupported(d, option->node.location, "WINDOW and SUPPORT functions are", NULL);
    TRY(ast_option_string(d->ctx, d->scope, option, &text));
    if (str_is(name, "cost"))
        return read_estimate(d, "COST", text, &routine->cost);
    if (str_is(name, "rows"))
        return routine->returns_set
                   ? read_estimate(d, "ROWS", text, &routine->rows)
                   : (Status)error_raise(
                         d->ctx, E_INVALID_PARAMETER_VALUE,
                         "ROWS is not applicable when function does not return a set");
    if (str_is(name, "volatility"))
        routine->volatility = str_is(text, "immutable") ? IMMUTABLE
                              : str_is(text, "stable")  ? STABLE
                                                        : VOLATILE;
    else if (str_is(text, "safe") || str_is(text, "restricted") || str_is(text, "unsafe"))
        routine->parallel = text.ptr[0];
    else
        FAIL(d->ctx, E_SYNTAX, "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE");
done:
    return st;
}

Status ddl_routine_options(Ddl *d, const AstList *options, Routine *routine)
{
    Status st = OK;

    for (uint32_t i = 0; i < options->count; i++) {
        const AstOption *option = (const AstOption *)options->items[i];
        if (str_is(option->name, "set"))
            TRY(apply_set(d, (const AstSet *)option->value, routine));
        else if (ast_option_find(&(AstList){options->items, i}, option->name.ptr))
            FAIL(d->ctx, E_SYNTAX, "conflicting or redundant options");
        else if (!str_is(option->name, "as") && !str_is(option->name, "language"))
            TRY(apply_option(d, option, routine));
    }
done:
    return st;
}

Status ddl_alter_routine(Ddl *d, const AstAlterRoutine *ast)
{
    Status st = OK;
    const Object *object;

    TRY(ddl_class_open(d, ast->type, ast->routine, &object));
    Routine routine = *(const Routine *)object;
    if (routine.kind == ROUTINE_AGGREGATE)
        FAIL(d->ctx, E_WRONG_OBJECT_TYPE, "\"%s\" is an aggregate function", object->name.ptr);
    TRY(ddl_routine_options(d, &ast->options, &routine));
    TRY(ddl_class_put(d, &routine.head));
done:
    return st;
}
