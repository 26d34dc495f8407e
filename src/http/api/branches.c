// SPDX-License-Identifier: Apache-2.0
//
// /v1/branches: each route is one call of the SQL interface, which checks the privileges. Names and
// times travel as parameters. See api.h.
#include "http/api/api.h"

#include "http/text.h"
#include "server/wire.h"

/* A parameter without bytes is NULL. */
static void run(ApiCall *call, const char *sql, const Str *params, uint32_t count)
{
    StrBuf *bytes = http_buffer(call->query.scope);

    for (uint32_t i = 0; i < count; i++) {
        wire_put_int32(bytes, params[i].ptr ? (int32_t)params[i].len : -1);
        strbuf_append_str(bytes, params[i]);
    }
    array_push(
        call->query.scope, &call->query.statements,
        (QueryStatement){.sql = str_from(sql), .params = strbuf_str(bytes), .params_count = count});
    api_run(call);
}

static Str member(const Fields *fields, FieldId id)
{
    return fields->present & 1u << id ? fields->text[id] : (Str){0};
}

Status api_list_branches(Ctx *ctx UNUSED, ApiCall *call)
{
    api_negotiate_format(call);
    run(call, "SELECT * FROM dbaspot.branches", NULL, 0);
    return OK;
}

Status api_create_branch(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    Fields fields;

    TRY(api_read_body(ctx, call, WITH(NAME), WITH(FROM) | WITH(AT), &fields));
    call->status = 201;
    run(call, "SELECT pg_catalog.dbaspot_create_branch($1, $2, $3) AS branched_at",
        (Str[]){member(&fields, FIELD_NAME), member(&fields, FIELD_FROM),
                member(&fields, FIELD_AT)},
        3);
done:
    return st;
}

Status api_reset_branch(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    Fields fields;

    TRY(api_read_body(ctx, call, 0, WITH(FROM) | WITH(AT), &fields));
    run(call, "SELECT pg_catalog.dbaspot_reset_branch($1, $2, $3) AS branched_at",
        (Str[]){call->segment, member(&fields, FIELD_FROM), member(&fields, FIELD_AT)}, 3);
done:
    return st;
}

Status api_drop_branch(Ctx *ctx UNUSED, ApiCall *call)
{
    run(call, "SELECT FROM pg_catalog.dbaspot_drop_branch($1)", &call->segment, 1);
    return OK;
}
