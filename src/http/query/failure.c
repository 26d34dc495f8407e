// SPDX-License-Identifier: Apache-2.0
//
// Errors of this layer are first encoded as the server's are, so there is one conversion to JSON.
// See failure.h.
#include "http/query/failure.h"

#include "http/text.h"
#include "server/wire.h"
#include "types/json.h"

static const char *const field_names[UINT8_MAX + 1] = {
    ['C'] = "sqlstate", ['M'] = "message", ['D'] = "detail", ['H'] = "hint",   ['P'] = "position",
    ['W'] = "context",  ['s'] = "schema",  ['t'] = "table",  ['c'] = "column", ['n'] = "constraint",
};

const Failure *failure_of_message(Scope *scope, Str fields, int64_t statement)
{
    Failure *failure = scope_new(scope, Failure);
    StrBuf *json = http_buffer(scope);
    WireReader reader = {.rest = fields};

    failure->sqlstate = "";
    for (uint8_t field; (field = wire_read_byte(&reader)) != 0;) {
        Str value = wire_read_string(&reader);
        size_t bad_at;

        if (!str_utf8_valid(value, &bad_at)) /* a message may quote part of a character */
            value.len = bad_at;
        if (field == 'C')
            failure->sqlstate = str_to_c(scope, value);
        failure->is_stale_plan |= field == 'R' && str_is(value, "RevalidateCachedQuery");
        if (field_names[field] == NULL)
            continue;
        strbuf_printf(json, "%c\"%s\":", json->len ? ',' : '{', field_names[field]);
        if (field == 'P')
            strbuf_append_str(json, value);
        else
            json_append_string(json, value);
    }
    if (statement >= 0)
        strbuf_printf(json, ",\"statement\":%lld", (long long)statement);
    strbuf_append_char(json, '}');
    failure->json = strbuf_c(json);
    return failure;
}

const Failure *failure_of_error(Scope *scope, const Error *error)
{
    StrBuf *message = http_buffer(scope);

    wire_error(message, "ERROR", error);
    WireReader reader = {.rest = strbuf_str(message)};
    wire_read_byte(&reader);
    wire_read_int32(&reader);
    return failure_of_message(scope, reader.rest, -1);
}

const Failure *failure_new(Scope *scope, Status status, const char *message)
{
    return failure_of_error(scope,
                            &(Error){.status = status, .message = scope_strdup(scope, message)});
}

void failure_put_notice(StrBuf *out, Str fields)
{
    Scope *scope = scope_open(NULL, "notice");
    WireReader reader = {.rest = fields};
    Str severity = STR("NOTICE");

    for (uint8_t field; (field = wire_read_byte(&reader)) != 0;) {
        Str value = wire_read_string(&reader);
        if (field == 'S')
            severity = value;
    }
    strbuf_append_c(out, "{\"severity\":");
    json_append_string(out, severity);
    strbuf_printf(out, ",%s", failure_of_message(scope, fields, -1)->json + 1);
    scope_close(scope);
}
