// SPDX-License-Identifier: Apache-2.0
//
// Chooses the implementation for a location, and words the errors that both of them raise.
// See store.h.
#include "os/store/store.h"

Status store_open(Ctx *ctx, Scope *scope, const char *location, Store **out)
{
    Status st = OK;
    Str scheme = STR("s3://");
    size_t length = strlen(location);

    while (length > 1 && location[length - 1] == '/')
        length--;
    const char *trimmed = scope_strndup(scope, location, length);
    if (strncmp(trimmed, scheme.ptr, scheme.len) == 0)
        TRY(s3_store_open(ctx, scope, trimmed + scheme.len, out));
    else if (length == 0 || strstr(location, "://"))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "a location must be a directory or s3://bucket/prefix");
    else
        *out = directory_store_new(scope);
    (*out)->location = trimmed;
done:
    return st;
}

void store_count(const Store *store, size_t sent_bytes, size_t received_bytes)
{
    if (!store->counts)
        return;
    store->counts->requests++;
    store->counts->sent_bytes += sent_bytes;
    store->counts->received_bytes += received_bytes;
}

Status store_fail_missing(Ctx *ctx, const Store *store, const char *name)
{
    return error_raise(ctx, E_UNDEFINED_FILE, "\"%s/%s\" is missing", store->location, name);
}

Status store_fail_locked(Ctx *ctx, const Store *store)
{
    return error_raise(ctx, E_OBJECT_IN_USE, "another backup or prune is running on \"%s\"",
                       store->location);
}
