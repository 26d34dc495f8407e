// SPDX-License-Identifier: Apache-2.0
//
// The gateway's state. Each client has a thread, and so have the reading of the root and the
// upkeep. One mutex guards what they share, and is not held while one waits for the network.
#ifndef DBASPOT_GATEWAY_GATEWAY_INT_H
#define DBASPOT_GATEWAY_GATEWAY_INT_H

#include "bucket/control.h"
#include "gateway/gateway.h"
#include "os/net/dial.h"
#include "os/thread.h"
#include "server/gateway/greeting.h"

#define MS_NS INT64_C(1000000)

/* A branch's server, as far as this gateway knows. */
typedef struct Target {
    struct Target *next;
    char name[BRANCH_NAME_SIZE];
    uint32_t group;
    char address[HEAD_ADDRESS_SIZE]; /* empty: not known */
    uint64_t wakes_count;            /* that have ended */
    int64_t failed_ns;               /* when the last of them failed; 0: it did not */
    uint32_t users;
    bool is_waking;   /* one thread is at it, and owns `pid` */
    int pid;          /* of the server that this gateway started; 0: none runs */
    bool is_stopping; /* a second signal would end that server at once */
} Target;

typedef struct Gateway {
    GatewayOptions options;
    Scope *scope;
    Stores *stores;
    _Atomic bool cuts_clients;
    Mutex mutex;
    Condition changed;
    uint32_t clients_count;
    /* The root as it was last read, and how many reads have begun and ended. */
    Scope *root_scope;
    Root root;
    uint64_t reads_wanted, reads_begun, reads_ended;
    Target *targets;
    uint32_t servers_count;
    int64_t wakes_paid_ns; /* when the wakes so far are within the rate */
} Gateway;

/* gateway.c */
void gateway_say(const Gateway *self, const char *format, ...) PRINTF_LIKE(2, 3);
/* By a root that was read after the call, unless the store is slow. Fills in the greeting's group
   and secret, and copies the branch to `scope`. */
Status gateway_find_branch(Ctx *ctx, Scope *scope, Gateway *self, const char *name,
                           Greeting *greeting, Branch *out);

/* client.c: serves the connection to its end. */
void client_serve(Gateway *gateway, int fd, const DialPeer *peer);
/* Says that there are too many, without waiting for the client to speak. */
void client_refuse_crowded(int fd);

/* targets.c: a connection to the branch's server, which has accepted the greeting. */
Status targets_connect(Ctx *ctx, Gateway *gateway, const char *name, const DialPeer *peer, int *fd);
/* Sends the packet to each server that is awake. */
void targets_broadcast(Gateway *gateway, const DialPeer *peer, Str packet);
/* Takes note of servers that have ended, and with `stops` asks the others to. Returns how many run.
 */
uint32_t targets_reap(Gateway *gateway, bool stops);
/* False if the connection fails or stalls. */
bool gateway_send(int fd, Str bytes);

/* launcher.c. REQUIRES: this thread has set is_waking. */
Status launcher_start(Ctx *ctx, Gateway *self, Target *target);
/* Where the server that this gateway has started listens. */
const char *launcher_address(Scope *scope, const Gateway *self, const Target *target);
/* False: it has ended. */
bool launcher_is_running_locked(Gateway *self, Target *target, bool *has_failed);
/* Removes the directories of branches that have been dropped or reset. */
Status launcher_prune(Ctx *ctx, Gateway *self);

#endif
