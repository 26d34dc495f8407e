// SPDX-License-Identifier: Apache-2.0
//
// Finding a branch's server, and waking one. Clients of one branch wait for a single wake. The head
// says where a running server is, also one that another gateway has started; if two start one each,
// the head admits only one, and both then find it. See gateway_int.h.
#include "gateway/gateway_int.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/socket.h"
#include "os/subprocess.h"

#include <stdio.h>

#define CONNECT_MS     2000
#define ANSWER_MS      5000
#define CHILD_POLL_NS  (2 * MS_NS)
#define HEAD_POLL_NS   (100 * MS_NS)
/* A server of ours that has lost the race leaves so long for the winner to say where it is. */
#define RIVAL_NS       (5000 * MS_NS)
/* After a failed wake, clients get its error for so long. */
#define FAILED_NS      (1000 * MS_NS)
#define LAUNCHES_MAX   3
#define WAKES_BURST_NS (2000 * MS_NS)

typedef struct Wake {
    Gateway *gateway;
    Scope *scope;
    Branch branch;
    Greeting greeting;
    Target *target;
    bool revives; /* STATUS_ENOUGH if the branch is asleep */
    int fd;       /* -1 until a server has accepted */
    char address[HEAD_ADDRESS_SIZE];
    int launches_count;
    StoreTag launched_at;
    int64_t failed_ns; /* when the server that was launched ended with an error */
} Wake;

bool gateway_send(int fd, Str bytes)
{
    while (bytes.len) {
        int64_t sent = socket_send(fd, bytes, ANSWER_MS);

        if (sent <= 0)
            return false;
        bytes = str_make(bytes.ptr + sent, bytes.len - (size_t)sent);
    }
    return true;
}

static bool ask_for_challenge(int fd, const Greeting *greeting, Challenge *out)
{
    StrBuf packet = {0};
    char answer = 0;

    greeting_encode_request(&packet, greeting);
    if (gateway_send(fd, strbuf_str(&packet)))
        (void)socket_receive(fd, &answer, 1, ANSWER_MS);
    strbuf_free(&packet);
    if (answer != GREETING_CHALLENGE)
        return false;
    for (size_t length = 0; length < sizeof out->bytes;) {
        int64_t got =
            socket_receive(fd, (char *)out->bytes + length, sizeof out->bytes - length, ANSWER_MS);

        if (got <= 0)
            return false;
        length += (size_t)got;
    }
    return true;
}

int targets_greet(const Greeting *greeting, const char *address)
{
    int fd = *address ? dial_connect(address, CONNECT_MS) : -1;
    StrBuf packet = {0};
    Challenge challenge;
    char answer = 0;

    if (fd >= 0 && ask_for_challenge(fd, greeting, &challenge) &&
        greeting_encode(&packet, greeting, &challenge) && gateway_send(fd, strbuf_str(&packet)))
        (void)socket_receive(fd, &answer, 1, ANSWER_MS);
    strbuf_free(&packet);
    if (answer == GREETING_ACCEPTED)
        return fd;
    dial_close(fd);
    return -1;
}

static bool greet(Wake *self, const char *address)
{
    int fd = targets_greet(&self->greeting, address);

    if (fd < 0)
        return false;
    self->fd = fd;
    if (address != self->address)
        snprintf(self->address, sizeof self->address, "%s", address);
    return true;
}

/* --- waking --------------------------------------------------------------------------------- */

/* Waking comes before authentication, so anybody can ask for it. */
Status targets_admit_launch(Ctx *ctx, Gateway *gateway)
{
    Status st = OK;
    int64_t now_ns = clock_mono_ns();

    mutex_lock(&gateway->mutex);
    int64_t paid_ns = MAX(gateway->wakes_paid_ns, now_ns);
    if (paid_ns - now_ns >= WAKES_BURST_NS)
        FAIL(ctx, E_TOO_MANY_CONNECTIONS, "too many branches are being woken");
    if (gateway->servers_count >= gateway->options.servers_max)
        FAIL(ctx, E_TOO_MANY_CONNECTIONS, "too many branches are awake");
    gateway->wakes_paid_ns = paid_ns + 1000 * MS_NS / gateway->options.wakes_per_second;
    gateway->servers_count += gateway->options.dir != NULL;
done:
    mutex_unlock(&gateway->mutex);
    return st;
}

static void stop_server_locked(Target *target)
{
    target->is_stopping = true;
    subprocess_stop(target->pid);
}

/* True while the server that this gateway started is starting or stopping. */
static bool try_own_server(Wake *self)
{
    Gateway *gateway = self->gateway;
    Target *target = self->target;
    bool has_failed = false;

    mutex_lock(&gateway->mutex);
    bool is_running = launcher_is_running_locked(gateway, target, &has_failed);
    if (is_running && target->group != self->branch.group) /* the branch has been reset */
        stop_server_locked(target);
    if (!is_running)
        target->group = self->branch.group;
    mutex_unlock(&gateway->mutex);
    if (has_failed && self->launches_count)
        self->failed_ns = clock_mono_ns();
    if (is_running) {
        Scope *scope = scope_open(NULL, "address");

        (void)greet(self, launcher_address(scope, gateway, target));
        scope_close(scope);
    }
    return is_running;
}

static Status look_at_head(Ctx *ctx, Wake *self, Head *head, int64_t *rest_ns)
{
    Status st = OK;
    StoreTag tag;

    TRY(head_read_of(ctx, self->gateway->stores, &self->branch, head, &tag));
    if (head->state == HEAD_DROPPED)
        FAIL(ctx, E_UNDEFINED_OBJECT, "branch \"%s\" is being dropped or reset", self->branch.name);
    if (head->state == HEAD_OWNED && greet(self, head->address))
        return OK;
    if (self->revives && head->state == HEAD_RELEASED)
        return STATUS_ENOUGH;
    bool is_free_again =
        head->state == HEAD_RELEASED && strcmp(tag.text, self->launched_at.text) != 0;
    if (self->launches_count == 0 || (is_free_again && self->launches_count < LAUNCHES_MAX)) {
        self->launches_count++;
        self->launched_at = tag;
        self->failed_ns = 0;
        *rest_ns = CHILD_POLL_NS;
        TRY(ctx_check_cancel(ctx)); /* the gateway is stopping its servers */
        TRY(targets_admit_launch(ctx, self->gateway));
        TRY(launcher_start(ctx, self->gateway, self->target, head));
    } else if (self->failed_ns &&
               (head->state != HEAD_OWNED || clock_mono_ns() - self->failed_ns > RIVAL_NS)) {
        FAIL(ctx, E_CANNOT_CONNECT_NOW, "its server has failed to start");
    }
done:
    return st;
}

static Status wake(Ctx *ctx, Wake *self, int64_t deadline_ns)
{
    Status st = OK;
    Head *head = scope_new(self->scope, Head);
    int64_t start_ns = clock_mono_ns();

    for (;;) {
        int64_t rest_ns = CHILD_POLL_NS;

        if (!try_own_server(self)) {
            rest_ns = HEAD_POLL_NS;
            TRY(look_at_head(ctx, self, head, &rest_ns));
        }
        if (self->fd >= 0)
            break;
        if (clock_mono_ns() > deadline_ns)
            FAIL(ctx, E_CANNOT_CONNECT_NOW, "no server has answered in time");
        TRY(host_sleep_until(ctx, clock_mono_ns() + rest_ns));
    }
    if (self->launches_count)
        gateway_say(self->gateway, "woke branch \"%s\" in %lld ms", self->branch.name,
                    (long long)((clock_mono_ns() - start_ns) / MS_NS));
done:
    if (st != OK && st != STATUS_ENOUGH)
        gateway_say(self->gateway, "could not wake branch \"%s\": %s", self->branch.name,
                    ctx->error.message);
    return st;
}

/* --- connecting ----------------------------------------------------------------------------- */

static Target *find_locked(Gateway *gateway, const char *name)
{
    Target *target = gateway->targets;

    while (target && strcmp(target->name, name) != 0)
        target = target->next;
    if (target)
        return target;
    target = mem_alloc_zero(sizeof *target);
    snprintf(target->name, sizeof target->name, "%s", name);
    target->next = gateway->targets;
    return gateway->targets = target;
}

/* The client has not logged in, so it is told nothing of the store or the machine. */
static Status fail_wake(Ctx *ctx, const Wake *self)
{
    if (ctx->error.status == E_TOO_MANY_CONNECTIONS || ctx->error.status == E_UNDEFINED_OBJECT)
        return ctx->error.status;
    error_clear(ctx);
    error_raise(ctx, E_CANNOT_CONNECT_NOW, "could not wake branch \"%s\"", self->branch.name);
    error_hint(ctx, "The gateway's log has the reason.");
    return E_CANNOT_CONNECT_NOW;
}

/* Is entered and left with the mutex held. */
static Status connect_locked(Ctx *ctx, Wake *self)
{
    Gateway *gateway = self->gateway;
    Target *target = self->target;
    int64_t deadline_ns = clock_mono_ns() + gateway->options.wake_timeout_ms * MS_NS;

    for (;;) {
        while (target->is_waking)
            condition_wait(&gateway->changed, &gateway->mutex);
        if (clock_mono_ns() > deadline_ns ||
            (target->failed_ns && clock_mono_ns() - target->failed_ns < FAILED_NS))
            return fail_wake(ctx, self);
        uint64_t wakes_count = target->wakes_count;
        memcpy(self->address, target->address, sizeof self->address);
        mutex_unlock(&gateway->mutex);
        bool is_awake = greet(self, self->address);
        mutex_lock(&gateway->mutex);
        if (is_awake)
            return OK;
        if (!target->is_waking && target->wakes_count == wakes_count)
            break;
    }
    target->is_waking = true;
    target->address[0] = '\0';
    mutex_unlock(&gateway->mutex);
    Status st = wake(ctx, self, deadline_ns);
    mutex_lock(&gateway->mutex);
    if (st == OK)
        memcpy(target->address, self->address, sizeof target->address);
    bool has_failed = st != OK && st != STATUS_ENOUGH;
    target->failed_ns = !has_failed || st == E_TOO_MANY_CONNECTIONS ? 0 : clock_mono_ns();
    target->wakes_count++;
    target->is_waking = false;
    condition_broadcast(&gateway->changed);
    return has_failed ? fail_wake(ctx, self) : OK;
}

static void introduce(Greeting *greeting, const DialPeer *peer)
{
    snprintf(greeting->host, sizeof greeting->host, "%s", peer->host);
    greeting->port = peer->port;
    greeting->is_own_account = peer->is_own_account;
}

/* Is entered and left with the mutex held. A reader that fails is passed over from then on. */
static Reader *connect_to_reader_locked(Wake *self)
{
    Reader *reader;

    while (self->target->group == self->branch.group &&
           (reader = readers_choose_locked(self->target)) != NULL) {
        memcpy(self->address, reader->address, sizeof self->address);
        reader->clients_count++;
        mutex_unlock(&self->gateway->mutex);
        bool is_accepted = greet(self, self->address);
        mutex_lock(&self->gateway->mutex);
        if (is_accepted)
            return reader;
        reader->clients_count--;
        reader->is_ready = false;
    }
    return NULL;
}

Status targets_connect(Ctx *ctx, Gateway *gateway, const HelloWishes *wishes, const DialPeer *peer,
                       Route *out)
{
    Status st = OK;
    Wake self = {.gateway = gateway,
                 .scope = scope_open(NULL, "wake"),
                 .revives = wishes->revives,
                 .fd = -1};

    introduce(&self.greeting, peer);
    TRY(gateway_find_branch(ctx, self.scope, gateway, wishes->branch, &self.greeting,
                            &self.branch));
    mutex_lock(&gateway->mutex);
    self.target = find_locked(gateway, wishes->branch);
    self.target->users++;
    if (wishes->is_read_only && gateway->options.readers_max) {
        out->target = self.target;
        self.target->readers.clients_count++;
        self.target->readers.has_new_client = true;
        out->reader = connect_to_reader_locked(&self);
    }
    if (!out->reader)
        st = connect_locked(ctx, &self);
    self.target->users -= !out->target;
    mutex_unlock(&gateway->mutex);
done:
    out->fd = self.fd;
    scope_close(self.scope);
    return st;
}

void targets_disconnect(Gateway *gateway, const Route *route)
{
    dial_close(route->fd);
    if (!route->target)
        return;
    mutex_lock(&gateway->mutex);
    if (route->reader)
        route->reader->clients_count--;
    route->target->readers.clients_count--;
    route->target->readers.used_ns = clock_mono_ns();
    route->target->users--;
    mutex_unlock(&gateway->mutex);
}

void targets_broadcast(Gateway *gateway, const DialPeer *peer, Str packet)
{
    Scope *scope = scope_open(NULL, "cancel");
    ARRAY(Wake) servers = {0};
    char none;

    mutex_lock(&gateway->mutex);
    for (const Target *target = gateway->targets; target; target = target->next) {
        Wake server = {.greeting.group = target->group};

        introduce(&server.greeting, peer);
        memcpy(server.greeting.secret, gateway->root.secret, sizeof server.greeting.secret);
        memcpy(server.address, target->address, sizeof server.address);
        array_push(scope, &servers, server);
        for (uint32_t i = 0; i < GATEWAY_READERS_MAX; i++) {
            memcpy(server.address, target->readers.all[i].address, sizeof server.address);
            if (target->readers.all[i].clients_count)
                array_push(scope, &servers, server);
        }
    }
    mutex_unlock(&gateway->mutex);
    for (Wake *server = servers.data; servers.count > 0; servers.count--, server++) {
        if (!greet(server, server->address))
            continue;
        if (gateway_send(server->fd, packet)) /* the client waits until it has taken effect */
            (void)socket_receive(server->fd, &none, 1, CONNECT_MS);
        dial_close(server->fd);
    }
    scope_close(scope);
}

uint32_t targets_reap(Gateway *gateway, bool stops)
{
    uint32_t running_count = 0;
    bool has_failed;

    mutex_lock(&gateway->mutex);
    for (Target **at = &gateway->targets, *target; (target = *at) != NULL;) {
        bool is_running =
            target->is_waking || launcher_is_running_locked(gateway, target, &has_failed);

        uint32_t readers_count = readers_reap_locked(gateway, target, stops || !is_running);

        if (is_running && !target->is_waking && stops && !target->is_stopping && !readers_count)
            stop_server_locked(target);
        running_count += is_running + readers_count;
        if (is_running || readers_count || target->users ||
            (!stops && root_find(&gateway->root, target->name))) {
            at = &target->next;
            continue;
        }
        *at = target->next;
        mem_free(target);
    }
    mutex_unlock(&gateway->mutex);
    return running_count;
}
