// SPDX-License-Identifier: Apache-2.0
//
// Loads ONNX Runtime, caches its sessions by the digest of their model, and runs the thread that
// passes cancellation on to it. Tensors come from one arena with a limit. See runtime.h.
#include "func/model/ort_int.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/crypto.h"
#include "os/host.h"
#include "os/thread.h"

#include <stdatomic.h>

#define API_VERSION     22
#define SESSIONS_MAX    64
/* Weights lie in the arena too, so idle sessions get one part of it in so many. */
#define CACHE_SHARE     4
#define CANCEL_CHECK_NS INT64_C(20000000)

enum { ORT_LOG_FATAL = 4, ORT_ARENA_ALLOCATOR = 1, ORT_MEMORY_DEFAULT = 0, ORT_ARENA_DEFAULT = -1 };

typedef struct OrtApiBase {
    void *const *(*api)(uint32_t version);
    const char *(*version)(void);
} OrtApiBase;

typedef struct Cached {
    struct Cached *next; /* less recently used */
    char digest[SHA256_BYTES];
    size_t bytes;
    uint32_t users;
    bool is_loading, uses_cuda;
    OrtSession *session; /* NULL while it loads, and after that failed */
    Tokenizer *tokenizer;
} Cached;

static Ort ort;

static struct {
    Mutex mutex;
    Mutex lifecycle; /* taken first; held while the watcher is joined */
    Condition loaded, watched;
    uint32_t nodes;
    char *library;
    size_t memory_bytes;
    Cached *cache;
    OrtWatch *watches;
    Thread watcher;
    bool watcher_sleeps, stopping;
} runtime = {.mutex = MUTEX_INIT, .lifecycle = MUTEX_INIT};

Status ort_check(Ctx *ctx, OrtStatus *status, Status code, const char *what)
{
    if (status == NULL)
        return OK;
    Status st = ctx_check_cancel(ctx);
    Str message = str_trim(str_from(ort.GetErrorMessage(status)));
    size_t bad;

    if (!str_utf8_valid(message, &bad)) /* it quotes the model */
        message.len = bad;
    if (st == OK &&
        (strstr(message.ptr, "is smaller than requested bytes") ||
         strstr(message.ptr, "Failed to allocate memory") || strstr(message.ptr, "bad_alloc"))) {
        st = error_raise(ctx, E_OUT_OF_MEMORY, "%s: out of memory", what);
        error_hint(ctx, "The setting model_memory limits the weights and tensors of all models.");
    } else if (st == OK) {
        st = error_raise(ctx, code, "%s: %.*s", what, (int)message.len, message.ptr);
    }
    ort.ReleaseStatus(status);
    return st;
}

/* For calls whose failure changes nothing. */
static bool succeeds(OrtStatus *status)
{
    if (status)
        ort.ReleaseStatus(status);
    return status == NULL;
}

// --- cancellation -------------------------------------------------------------------------------

/* Cancellation is a flag that nobody signals, so it is polled while any call is in progress. */
static void watch_calls(void *arg UNUSED)
{
    mutex_lock(&runtime.mutex);
    while (!runtime.stopping) {
        for (const OrtWatch *watch = runtime.watches; watch; watch = watch->next) {
            if (watch->cancel && atomic_load(watch->cancel))
                succeeds(watch->run ? ort.RunOptionsSetTerminate(watch->run)
                                    : ort.SessionOptionsSetLoadCancellationFlag(watch->load, true));
        }
        runtime.watcher_sleeps = runtime.watches == NULL;
        if (runtime.watcher_sleeps)
            condition_wait(&runtime.watched, &runtime.mutex);
        runtime.watcher_sleeps = false;
        if (!runtime.stopping)
            condition_wait_until(&runtime.watched, &runtime.mutex,
                                 clock_mono_ns() + CANCEL_CHECK_NS);
    }
    mutex_unlock(&runtime.mutex);
}

void ort_watch(OrtWatch *watch)
{
    mutex_lock(&runtime.mutex);
    watch->next = runtime.watches;
    runtime.watches = watch;
    if (runtime.watcher_sleeps)
        condition_signal(&runtime.watched);
    mutex_unlock(&runtime.mutex);
}

void ort_unwatch(OrtWatch *watch)
{
    OrtWatch **link = &runtime.watches;

    mutex_lock(&runtime.mutex);
    while (*link != watch)
        link = &(*link)->next;
    *link = watch->next;
    mutex_unlock(&runtime.mutex);
}

// --- the library --------------------------------------------------------------------------------

static Status load_api_locked(Ctx *ctx)
{
    Status st = OK;
    const OrtApiBase *(*base)(void);

    if (runtime.library == NULL) {
        st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "ONNX Runtime is not configured");
        error_hint(ctx, "Start dbaspot with the setting onnxruntime naming libonnxruntime.so.");
        goto done;
    }
    if (!host_load_function(runtime.library, "OrtGetApiBase", &base))
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "could not load ONNX Runtime: %s",
             host_load_error());
    void *const *table = base()->api(API_VERSION);
    if (table == NULL)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "ONNX Runtime %s is too old: 1.%d is required",
             base()->version(), API_VERSION);
#define ORT_FUNCTION(slot, name, result, parameters) memcpy(&ort.name, &table[slot], sizeof *table);
#include "func/model/ort.def"
#undef ORT_FUNCTION
done:
    return st;
}

static void release_environment(void)
{
    if (ort.memory)
        ort.ReleaseMemoryInfo(ort.memory);
    if (ort.env)
        ort.ReleaseEnv(ort.env);
    ort.memory = NULL;
    ort.env = NULL;
}

static Status start_locked(Ctx *ctx)
{
    Status st = OK;
    OrtArenaCfg *arena = NULL;

    if (ort.env)
        return OK;
    TRY(load_api_locked(ctx));
    OrtStatus *failure = ort.CreateEnv(ORT_LOG_FATAL, "dbaspot", &ort.env);
    if (failure == NULL)
        failure = ort.DisableTelemetryEvents(ort.env);
    if (failure == NULL)
        failure = ort.GetAllocatorWithDefaultOptions(&ort.allocator);
    if (failure == NULL)
        failure = ort.CreateCpuMemoryInfo(ORT_ARENA_ALLOCATOR, ORT_MEMORY_DEFAULT, &ort.memory);
    if (failure == NULL)
        failure = ort.CreateArenaCfg(runtime.memory_bytes, ORT_ARENA_DEFAULT, ORT_ARENA_DEFAULT,
                                     ORT_ARENA_DEFAULT, &arena);
    if (failure == NULL)
        failure = ort.CreateAndRegisterAllocator(ort.env, ort.memory, arena);
    TRY(ort_check(ctx, failure, E_NOT_IN_PREREQUISITE_STATE, "could not start ONNX Runtime"));
    TRY(thread_start(ctx, &runtime.watcher, "model-cancel", watch_calls, NULL));
done:
    if (arena)
        ort.ReleaseArenaCfg(arena);
    if (st != OK)
        release_environment();
    return st;
}

// --- the cache ----------------------------------------------------------------------------------

/* Unlinks idle sessions beyond the limits and returns them, to be freed outside the mutex. */
static Cached *evict_locked(uint32_t count_max)
{
    Cached *evicted = NULL;
    size_t bytes = 0;
    uint32_t count = 0;

    for (Cached **link = &runtime.cache; *link;) {
        Cached *entry = *link;
        bool fits = count < count_max && bytes + entry->bytes <= runtime.memory_bytes / CACHE_SHARE;
        if (entry->users || (entry->session && fits)) {
            bytes += entry->bytes;
            count++;
            link = &entry->next;
        } else {
            *link = entry->next;
            entry->next = evicted;
            evicted = entry;
        }
    }
    return evicted;
}

static void free_entries(Cached *entry)
{
    while (entry) {
        Cached *next = entry->next;
        if (entry->session)
            ort.ReleaseSession(entry->session);
        tokenizer_free(entry->tokenizer);
        mem_free(entry);
        entry = next;
    }
}

static void release_entry(void *arg)
{
    Cached *entry = arg;

    mutex_lock(&runtime.mutex);
    entry->users--;
    Cached *evicted = evict_locked(SESSIONS_MAX);
    mutex_unlock(&runtime.mutex);
    free_entries(evicted);
}

static Cached **find_locked(Str digest)
{
    Cached **link = &runtime.cache;

    ASSERT(digest.len == SHA256_BYTES);
    while (*link && memcmp((*link)->digest, digest.ptr, SHA256_BYTES) != 0)
        link = &(*link)->next;
    return link;
}

static Cached *use_entry_locked(const ModelCode *model)
{
    Cached **link = find_locked(model->digest), *entry = *link;

    if (entry) {
        *link = entry->next;
    } else {
        entry = mem_alloc_zero(sizeof *entry);
        memcpy(entry->digest, model->digest.ptr, SHA256_BYTES);
        entry->bytes = model->content.len;
    }
    entry->next = runtime.cache;
    runtime.cache = entry;
    entry->users++;
    return entry;
}

static OrtStatus *configure(OrtOptions *options)
{
    static const char *const entries[][2] = {
        {"session.load_model_format", "ONNX"}, /* the format that onnx_check has read */
        {"session.use_env_allocators", "1"},
        /* It would compute tensors outside the arena. */
        {"optimization.disable_specified_optimizers", "ConstantFolding"}};
    OrtStatus *failure = ort.SetIntraOpNumThreads(options, 1);

    if (failure == NULL)
        failure = ort.SetSessionLogSeverityLevel(options, ORT_LOG_FATAL);
    if (failure == NULL) /* it keeps a plan for each number of rows */
        failure = ort.DisableMemPattern(options);
    for (size_t i = 0; failure == NULL && i < ARRAY_COUNT(entries); i++)
        failure = ort.AddSessionConfigEntry(options, entries[i][0], entries[i][1]);
    return failure;
}

/* False if the library has no CUDA provider, or cannot load it. */
static bool add_cuda(OrtOptions *options)
{
    OrtCudaOptions *cuda = NULL;
    bool added = succeeds(ort.CreateCUDAProviderOptions(&cuda)) &&
                 succeeds(ort.SessionOptionsAppendExecutionProvider_CUDA_V2(options, cuda));

    if (cuda)
        ort.ReleaseCUDAProviderOptions(cuda);
    return added;
}

/* *uses_cuda says whether to try that provider, and then whether it was used. */
static OrtStatus *create_session(Ctx *ctx, Str content, bool *uses_cuda, OrtSession **out)
{
    OrtWatch watch = {.cancel = ctx->cancel};
    OrtStatus *failure = ort.CreateSessionOptions(&watch.load);

    if (failure == NULL)
        failure = configure(watch.load);
    *uses_cuda = failure == NULL && *uses_cuda && add_cuda(watch.load);
    if (failure == NULL) {
        ort_watch(&watch);
        failure = ort.CreateSessionFromArray(ort.env, content.ptr, content.len, watch.load, out);
        ort_unwatch(&watch);
    }
    if (watch.load)
        ort.ReleaseSessionOptions(watch.load);
    return failure;
}

static Status load_entry(Ctx *ctx, Scope *scope, const ModelCode *model, Cached *entry)
{
    Status st = OK;
    const OnnxText *text = &model->signature.text;
    OrtSession *session = NULL;
    bool uses_cuda = true;

    TRY(onnx_check(ctx, scope, model->content));
    if (text->tokenizer.len && !entry->tokenizer) {
        char message[TOKENIZER_MESSAGE_BYTES];
        entry->tokenizer = tokenizer_new(text->tokenizer.ptr, text->tokenizer.len,
                                         onnx_text_cut(text), message, sizeof message);
        if (!entry->tokenizer)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "invalid tokenizer: %s", message);
    }
    OrtStatus *failure = create_session(ctx, model->content, &uses_cuda, &session);
    if (uses_cuda && !succeeds(failure)) { /* no usable device */
        uses_cuda = false;
        failure = create_session(ctx, model->content, &uses_cuda, &session);
    }
    TRY(ort_check(ctx, failure, E_INVALID_PARAMETER_VALUE, "invalid ONNX model"));
done:
    mutex_lock(&runtime.mutex);
    entry->session = session;
    entry->uses_cuda = uses_cuda;
    entry->is_loading = false;
    condition_broadcast(&runtime.loaded);
    mutex_unlock(&runtime.mutex);
    return st;
}

Status ort_session(Ctx *ctx, Scope *scope, const ModelCode *model, const Ort **api,
                   OrtSession **out)
{
    Status st = OK;
    Cached *entry = NULL;
    bool loads = false;

    mutex_lock(&runtime.mutex);
    TRY(start_locked(ctx));
    entry = use_entry_locked(model);
    scope_defer(scope, release_entry, entry);
    while (entry->is_loading) {
        TRY(ctx_check_cancel(ctx));
        condition_wait_until(&runtime.loaded, &runtime.mutex, clock_mono_ns() + CANCEL_CHECK_NS);
    }
    loads = entry->is_loading = entry->session == NULL;
done:
    mutex_unlock(&runtime.mutex);
    if (loads)
        st = load_entry(ctx, scope, model, entry);
    *api = &ort;
    *out = st == OK ? entry->session : NULL;
    return st;
}

Status runtime_load(Ctx *ctx, Scope *scope, const ModelCode *model)
{
    const Ort *api;
    OrtSession *session;

    return ort_session(ctx, scope, model, &api, &session);
}

Status runtime_load_text(Ctx *ctx, Scope *scope, const ModelCode *model, const Tokenizer **out)
{
    Status st = runtime_load(ctx, scope, model);

    if (st != OK)
        return st;
    mutex_lock(&runtime.mutex);
    *out = (*find_locked(model->digest))->tokenizer;
    mutex_unlock(&runtime.mutex);
    return OK;
}

const char *runtime_provider(Str digest)
{
    mutex_lock(&runtime.mutex);
    const Cached *entry = *find_locked(digest);
    const char *name = !entry || !entry->session ? NULL : entry->uses_cuda ? "cuda" : "cpu";
    mutex_unlock(&runtime.mutex);
    return name;
}

// --- nodes --------------------------------------------------------------------------------------

static void detach(void *arg UNUSED)
{
    mutex_lock(&runtime.lifecycle);
    mutex_lock(&runtime.mutex);
    bool is_last = runtime.stopping = --runtime.nodes == 0;
    condition_signal(&runtime.watched);
    mutex_unlock(&runtime.mutex);
    if (is_last) {
        thread_join(&runtime.watcher);
        runtime.watcher = (Thread){0};
        runtime.stopping = false;
        free_entries(evict_locked(0)); /* no other thread is left */
        release_environment();
        mem_free(runtime.library);
        runtime.library = NULL;
    }
    mutex_unlock(&runtime.lifecycle);
}

void runtime_attach(Scope *node, Str library, size_t memory_bytes)
{
    mutex_lock(&runtime.lifecycle);
    mutex_lock(&runtime.mutex);
    runtime.nodes++;
    if (runtime.library == NULL && library.len) {
        /* Only this prevents the event that the library sends as it starts. */
        host_set_variable("ORT_DISABLE_TELEMETRY", "1");
        runtime.library = mem_printf("%.*s", (int)library.len, library.ptr);
        runtime.memory_bytes = memory_bytes;
    }
    mutex_unlock(&runtime.mutex);
    mutex_unlock(&runtime.lifecycle);
    scope_defer(node, detach, NULL);
}
