// SPDX-License-Identifier: Apache-2.0
//
// Each lane is a thread with a connection of its own. It serves every LANES_MAX-th name, and holds
// one result until the caller has taken it, which bounds the memory. See window.h.
#include "os/store/window.h"

#include "os/clock.h"
#include "os/thread.h"

#define LANES_MAX       32u
#define READ_BYTES      ((size_t)1 << 20)
#define CANCEL_CHECK_NS INT64_C(50000000)

typedef struct Lane {
    StoreWindow *window;
    Thread thread;
    Condition changed;
    bool has_result, has_succeeded; /* guarded by the window's mutex */
    StrBuf bytes;                   /* the caller's while there is a result */
} Lane;

struct StoreWindow {
    const char *location;
    WindowAction action;
    StoreNames names;
    uint32_t next; /* the first name that was not taken */
    Mutex mutex;
    _Atomic bool is_closing;
    Lane lanes[LANES_MAX];
};

static Status request(Ctx *ctx, Lane *lane, Store *store, const char *name)
{
    strbuf_clear(&lane->bytes);
    if (lane->window->action == WINDOW_ERASE)
        return store->ops->erase(ctx, store, name);
    return store->ops->get(ctx, store, name, 0, READ_BYTES, &lane->bytes);
}

static void run_lane(void *arg)
{
    Lane *lane = arg;
    StoreWindow *window = lane->window;
    Scope *scope = scope_open(NULL, "store window");
    Ctx ctx = {.cancel = &window->is_closing};
    Store *store = NULL;
    bool is_open = store_open(&ctx, scope, window->location, &store) == OK;

    for (size_t i = (size_t)(lane - window->lanes); i < window->names.count && !window->is_closing;
         i += LANES_MAX) {
        bool has_succeeded = is_open && request(&ctx, lane, store, window->names.data[i]) == OK;

        error_clear(&ctx);
        mutex_lock(&window->mutex);
        lane->has_result = true;
        lane->has_succeeded = has_succeeded;
        condition_broadcast(&lane->changed);
        while (lane->has_result && !window->is_closing)
            condition_wait(&lane->changed, &window->mutex);
        mutex_unlock(&window->mutex);
    }
    ctx_free(&ctx);
    scope_close(scope);
}

static void close_window(void *arg)
{
    StoreWindow *window = arg;

    mutex_lock(&window->mutex);
    window->is_closing = true;
    for (size_t i = 0; i < LANES_MAX; i++)
        condition_broadcast(&window->lanes[i].changed);
    mutex_unlock(&window->mutex);
    for (size_t i = 0; i < LANES_MAX; i++) {
        thread_join(&window->lanes[i].thread);
        condition_free(&window->lanes[i].changed);
        strbuf_free(&window->lanes[i].bytes);
    }
    mutex_free(&window->mutex);
}

StoreWindow *store_window_open(Scope *scope, const char *location, WindowAction action,
                               StoreNames names)
{
    StoreWindow *window = scope_new(scope, StoreWindow);
    Ctx ctx = {0};

    window->location = location;
    window->action = action;
    window->names = names;
    mutex_init(&window->mutex);
    for (size_t i = 0; i < LANES_MAX; i++) {
        Lane *lane = &window->lanes[i];

        lane->window = window;
        condition_init(&lane->changed);
        if (i < names.count && thread_start(&ctx, &lane->thread, "store", run_lane, lane) != OK)
            error_clear(&ctx);
    }
    ctx_free(&ctx);
    scope_defer(scope, close_window, window);
    return window;
}

static bool is_cancelled(const Ctx *ctx)
{
    return ctx->cancel && *ctx->cancel;
}

static bool take_next(const Ctx *ctx, StoreWindow *window, StrBuf *out)
{
    Lane *lane = &window->lanes[window->next % LANES_MAX];

    mutex_lock(&window->mutex);
    while (lane->thread.started && !lane->has_result && !is_cancelled(ctx))
        condition_wait_until(&lane->changed, &window->mutex, clock_mono_ns() + CANCEL_CHECK_NS);
    bool has_succeeded = lane->has_result && lane->has_succeeded;
    if (has_succeeded && out)
        strbuf_append_str(out, strbuf_str(&lane->bytes));
    /* After a cancellation, the lane's late result must not pass for that of a later name. */
    window->next =
        lane->has_result || !lane->thread.started ? window->next + 1 : window->names.count;
    lane->has_result = false;
    condition_broadcast(&lane->changed);
    mutex_unlock(&window->mutex);
    return has_succeeded;
}

bool store_window_take(const Ctx *ctx, StoreWindow *window, const char *name, StrBuf *out)
{
    uint32_t at = window->next;

    while (at < window->names.count && strcmp(window->names.data[at], name) != 0)
        at++;
    if (at == window->names.count)
        return false;
    while (window->next < at)
        (void)take_next(ctx, window, NULL);
    return window->next == at && take_next(ctx, window, out);
}
