// SPDX-License-Identifier: Apache-2.0
//
// Finds out whether a store honours If-None-Match and If-Match, on an object that holds nothing.
// Other processes may probe at the same time, so only a write that succeeds when it must not counts
// against the store. See control.h.
#include "bucket/control.h"

#include "os/random.h"

#define RACERS 2u
#define RACES  3

typedef struct Race {
    Stores *stores;
    StoreTag tag;
    _Atomic uint32_t winners_count;
} Race;

static Status refuse(Ctx *ctx, const Stores *stores, const char *evidence)
{
    error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "object store \"%s\" ignores conditional writes",
                stores_url(stores));
    error_detail(ctx, "%s. Two servers could then own one branch, and lose commits.", evidence);
    return E_FEATURE_NOT_SUPPORTED;
}

/* After a failure it has not been written, as far as anybody knows. */
static Status try_write(Ctx *ctx, Stores *stores, StoreTag tag, bool *is_written)
{
    Status st = OK;
    char bytes[16];

    TRY(random_entropy(ctx, bytes, sizeof bytes));
    for (int attempts = 0;;) {
        st =
            stores_put_if(ctx, stores, PROBE_NAME, str_make(bytes, sizeof bytes), &tag, is_written);
        if (st == OK)
            break;
        TRY(control_retry(ctx, st, PROBE_NAME, &attempts));
    }
done:
    return st;
}

static Status race(Ctx *ctx, void *arg, uint32_t index UNUSED)
{
    Race *self = arg;
    bool is_written = false;
    Status st = try_write(ctx, self->stores, self->tag, &is_written);

    self->winners_count += is_written;
    return st;
}

static Status read_tag(Ctx *ctx, Stores *stores, StoreTag *out)
{
    StrBuf bytes = {0};
    Status st = stores_get_tagged(ctx, stores, PROBE_NAME, &bytes, out);

    strbuf_free(&bytes);
    return st;
}

Status control_probe(Ctx *ctx, Stores *stores, bool races)
{
    Status st = OK;
    static const StoreTag stale = {"\"00000000000000000000000000000000\""};
    bool is_written = false;

    if (races)
        TRY(try_write(ctx, stores, (StoreTag){0}, &is_written));
    TRY(try_write(ctx, stores, stale, &is_written));
    if (is_written)
        return refuse(ctx, stores, "It accepted a write whose If-Match named another version");
    if (races)
        TRY(try_write(ctx, stores, (StoreTag){0}, &is_written));
    if (is_written)
        return refuse(ctx, stores, "It replaced an object in spite of If-None-Match");
    for (int i = 0; races && i < RACES; i++) {
        Race self = {.stores = stores};

        TRY(read_tag(ctx, stores, &self.tag));
        TRY(stores_each(ctx, RACERS, race, &self));
        if (self.winners_count > 1)
            return refuse(ctx, stores, "It accepted two writes with the same If-Match");
    }
done:
    return st;
}
