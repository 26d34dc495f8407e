// SPDX-License-Identifier: Apache-2.0
//
// The words are unescaped one at a time, so a name or a value lives only during its call.
// See startup_options.h.
#include "server/startup_options.h"

Status startup_options_each(Ctx *ctx, Scope *scope, Str options, StartupOption each, void *arg)
{
    Status st = OK;
    char *word = scope_alloc(scope, options.len + 1);
    bool expects_value = false;

    for (size_t i = 0; i < options.len;) {
        size_t length = 0;
        while (i < options.len && options.ptr[i] == ' ')
            i++;
        for (; i < options.len && options.ptr[i] != ' '; i++) {
            if (options.ptr[i] == '\\' && i + 1 < options.len)
                i++;
            word[length++] = options.ptr[i];
        }
        Str text = {word, length};
        if (text.len == 0)
            break;
        if (str_is(text, "-c") && !expects_value) {
            expects_value = true;
            continue;
        }
        if (!expects_value && text.len > 2 && text.ptr[0] == '-' &&
            (text.ptr[1] == 'c' || text.ptr[1] == '-'))
            text = (Str){text.ptr + 2, text.len - 2};
        else if (!expects_value)
            FAIL(ctx, E_SYNTAX, "invalid command-line argument for server process: %.*s",
                 (int)text.len, text.ptr);
        expects_value = false;
        const char *equals = memchr(text.ptr, '=', text.len);
        if (equals == NULL)
            FAIL(ctx, E_SYNTAX, "-c %.*s requires a value", (int)text.len, text.ptr);
        Str name = {text.ptr, (size_t)(equals - text.ptr)};
        TRY(each(ctx, arg, name, (Str){equals + 1, text.len - name.len - 1}));
    }
done:
    return st;
}
