// SPDX-License-Identifier: Apache-2.0
//
// A plugin with a scalar function, an aggregate and a table function.
//
//     cc -shared -fPIC $(pkg-config --cflags dbaspot) wordplay.c -o wordplay.so
//     dbaspot server --data data --plugins $PWD/wordplay.so
//     CREATE EXTENSION wordplay;
#include <dbaspot_plugin.h>

static int rot13(dbaspot_call *call, const dbaspot_datum *args, dbaspot_datum *result)
{
    char *text = call->allocate(call, args[0].length);

    if (text == NULL)
        return DBASPOT_ERROR;
    for (size_t i = 0; i < args[0].length; i++) {
        int c = (unsigned char)args[0].bytes[i], lower = c | 0x20;
        text[i] = (char)(lower < 'a' || lower > 'z' ? c : lower <= 'm' ? c + 13 : c - 13);
    }
    result->bytes = text;
    result->length = args[0].length;
    return DBASPOT_OK;
}

typedef struct Mean {
    double reciprocals, count;
} Mean;

static int mean_merge(dbaspot_call *call, void *state, const void *other)
{
    (void)call;
    ((Mean *)state)->reciprocals += ((const Mean *)other)->reciprocals;
    ((Mean *)state)->count += ((const Mean *)other)->count;
    return DBASPOT_OK;
}

static int mean_step(dbaspot_call *call, void *state, const dbaspot_datum *args)
{
    if (args[0].real > 0)
        return mean_merge(call, state, &(Mean){1 / args[0].real, 1});
    call->error = "values must be positive";
    return DBASPOT_ERROR;
}

static int mean_finish(dbaspot_call *call, const void *state, dbaspot_datum *result)
{
    const Mean *mean = state;

    (void)call;
    result->is_null = mean->count == 0;
    if (!result->is_null)
        result->real = mean->count / mean->reciprocals;
    return DBASPOT_OK;
}

static int next_word(dbaspot_call *call, void *state, const dbaspot_datum *args, dbaspot_datum *row)
{
    size_t *at = state;

    (void)call;
    while (*at < args[0].length && args[0].bytes[*at] == ' ')
        ++*at;
    row[0].bytes = args[0].bytes + *at;
    row[1].integer = (int64_t)*at;
    for (; *at < args[0].length && args[0].bytes[*at] != ' '; ++*at)
        row[0].length++;
    return row[0].length ? DBASPOT_ROW : DBASPOT_DONE;
}

const dbaspot_plugin *dbaspot_plugin_entry(void)
{
    static const dbaspot_function functions[] = {
        {"rot13", "text", "text", DBASPOT_IMMUTABLE, .scalar = rot13},
        {"harmonic_mean", "double precision", "double precision", .state_bytes = sizeof(Mean),
         .step = mean_step, .merge = mean_merge, .finish = mean_finish},
        {"words", "text", "word text, start integer", DBASPOT_IMMUTABLE,
         .state_bytes = sizeof(size_t), .next = next_word},
    };
    static const dbaspot_plugin plugin = {
        DBASPOT_PLUGIN_ABI, "wordplay", "1.0",
        "an example",       functions,  sizeof functions / sizeof *functions};

    return &plugin;
}
