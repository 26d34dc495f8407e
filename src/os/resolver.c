// SPDX-License-Identifier: Apache-2.0
//
// A list of names with their last answers. A lookup's thread holds a reference to the resolver.
// See resolver.h.
#include "os/resolver.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/thread.h"

#include <netdb.h>
#include <netinet/in.h>

/* A name that is in use is looked up again this long after its last answer. */
#define REFRESH_NS INT64_C(1000000000)
#define FORGET_NS  (3600 * REFRESH_NS)

/* The first address of each family; a family of 0 means none. */
typedef struct Addresses {
    struct sockaddr_storage v4, v6;
} Addresses;

typedef struct HostName {
    struct HostName *next;
    Resolver *resolver;
    char *host;
    Addresses addresses;
    const char *failure; /* of the last lookup */
    bool is_running;
    int64_t due_ns;
} HostName;

struct Resolver {
    _Atomic uint32_t references;
    Mutex mutex; /* guards the names */
    HostName *names;
};

static void name_free(HostName *name)
{
    mem_free(name->host);
    mem_free(name);
}

Resolver *resolver_new(void)
{
    Resolver *resolver = mem_alloc_zero(sizeof *resolver);

    mutex_init(&resolver->mutex);
    return resolver_ref(resolver);
}

Resolver *resolver_ref(Resolver *resolver)
{
    atomic_fetch_add(&resolver->references, 1);
    return resolver;
}

void resolver_unref(Resolver *resolver)
{
    if (!resolver || atomic_fetch_sub(&resolver->references, 1) > 1)
        return;
    for (HostName *name = resolver->names, *next; name; name = next) {
        next = name->next;
        name_free(name);
    }
    mutex_free(&resolver->mutex);
    mem_free(resolver);
}

/* Returns getaddrinfo's result. *out changes only on success. */
static int look_up(const char *host, int flags, Addresses *out)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags}, *list;
    int failed = getaddrinfo(host, NULL, &hints, &list);

    if (failed)
        return failed;
    *out = (Addresses){0};
    for (const struct addrinfo *found = list; found; found = found->ai_next) {
        struct sockaddr_storage *slot = found->ai_family == AF_INET ? &out->v4 : &out->v6;

        if (!slot->ss_family)
            memcpy(slot, found->ai_addr, found->ai_addrlen);
    }
    freeaddrinfo(list);
    return 0;
}

static void lookup_main(void *arg)
{
    HostName *name = arg;
    Resolver *resolver = name->resolver;
    Addresses addresses;
    int failed = look_up(name->host, 0, &addresses);

    mutex_lock(&resolver->mutex);
    if (!failed)
        name->addresses = addresses;
    name->failure = failed ? gai_strerror(failed) : NULL;
    name->due_ns = clock_mono_ns() + REFRESH_NS;
    name->is_running = false;
    mutex_unlock(&resolver->mutex);
    resolver_unref(resolver);
}

static void start_lookup_locked(HostName *name)
{
    Thread thread;
    Ctx ctx = {0};

    resolver_ref(name->resolver);
    name->is_running = thread_start(&ctx, &thread, "name lookup", lookup_main, name) == OK;
    if (name->is_running) {
        thread_detach(&thread);
    } else {
        name->failure = "no thread is left for the lookup";
        atomic_fetch_sub(&name->resolver->references, 1); /* the caller holds another */
    }
    ctx_free(&ctx);
}

/* Also forgets the names that nobody has asked for lately. */
static HostName *find_name_locked(Resolver *resolver, const char *host, int64_t now_ns)
{
    HostName **at = &resolver->names;

    while (*at && strcmp((*at)->host, host) != 0) {
        HostName *name = *at;

        if (name->is_running || now_ns < name->due_ns + FORGET_NS) {
            at = &name->next;
        } else {
            *at = name->next;
            name_free(name);
        }
    }
    if (!*at) {
        *at = mem_alloc(sizeof **at);
        **at = (HostName){.resolver = resolver, .host = mem_strdup(host)};
    }
    return *at;
}

Resolution resolver_find(Resolver *resolver, const char *host, uint16_t port, int family,
                         struct sockaddr_storage *out, const char **reason)
{
    Addresses addresses;

    *reason = NULL;
    if (look_up(host, AI_NUMERICHOST, &addresses) != 0) {
        int64_t now_ns = clock_mono_ns();

        mutex_lock(&resolver->mutex);
        HostName *name = find_name_locked(resolver, host, now_ns);
        if (!name->is_running && now_ns >= name->due_ns)
            start_lookup_locked(name);
        addresses = name->addresses;
        *reason = name->failure;
        mutex_unlock(&resolver->mutex);
    }
    if (addresses.v6.ss_family && (family == AF_INET6 || !addresses.v4.ss_family)) {
        *out = addresses.v6;
        ((struct sockaddr_in6 *)out)->sin6_port = htons(port);
    } else if (addresses.v4.ss_family) {
        *out = addresses.v4;
        ((struct sockaddr_in *)out)->sin_port = htons(port);
    } else {
        return *reason ? RESOLUTION_FAILED : RESOLUTION_PENDING;
    }
    return RESOLVED;
}
