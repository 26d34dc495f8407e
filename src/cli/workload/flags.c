// SPDX-License-Identifier: Apache-2.0
//
// Reading a command line by a table of its flags (see flags.h): a word that begins with dashes is
// looked up, its value is what follows "=", or else the next word. Called by the workloads' mains.
#include "cli/workload/flags.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

static Status set_number(Ctx *ctx, const Flag *flag, const char *text)
{
    Status st = OK;
    char *rest;

    errno = 0;
    *flag->number = strtoll(text, &rest, 10);
    if (errno || rest == text || *rest || *flag->number < flag->low || *flag->number > flag->high)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "%s must be a whole number between %lld and %lld, not \"%s\"", flag->name,
             (long long)flag->low, (long long)flag->high, text);
done:
    return st;
}

static Status set_fraction(Ctx *ctx, const Flag *flag, const char *text)
{
    Status st = OK;
    char *rest;

    *flag->fraction = strtod(text, &rest);
    if (rest == text || *rest || !isfinite(*flag->fraction))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "%s must be a number, not \"%s\"", flag->name, text);
done:
    return st;
}

static const Flag *find_flag(const Flag *flags, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(flags[i].name, name) == 0)
            return &flags[i];
    return NULL;
}

Status flags_parse(Ctx *ctx, Scope *scope, const Flag *flags, size_t count, char **argv)
{
    Status st = OK;

    for (; *argv; argv++) {
        const char *equals = strncmp(*argv, "--", 2) == 0 ? strchr(*argv, '=') : NULL;
        const char *name = equals ? scope_strndup(scope, *argv, (size_t)(equals - *argv)) : *argv;
        const Flag *flag = find_flag(flags, count, name);

        if (!flag || (flag->is_given && equals))
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "unknown option \"%s\"", *argv);
        if (flag->is_given) {
            *flag->is_given = true;
            continue;
        }
        const char *value = equals ? equals + 1 : argv[1] ? *++argv : "";
        if (!*value)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "%s needs a value", name);
        if (flag->number)
            TRY(set_number(ctx, flag, value));
        else if (flag->fraction)
            TRY(set_fraction(ctx, flag, value));
        else if (flag->list)
            array_push(scope, flag->list, value);
        else
            *flag->text = value;
    }
done:
    return st;
}
