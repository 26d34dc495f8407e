// SPDX-License-Identifier: Apache-2.0
//
// The gateway's state. Each client has a thread, and so have the reading of the root, the
// upkeep and the scaling of readers. One mutex guards what they share, and is not held while one
// waits for the network.
#ifndef DBASPOT_GATEWAY_GATEWAY_INT_H
#define DBASPOT_GATEWAY_GATEWAY_INT_H

#include "bucket/control.h"
#include "gateway/gateway.h"
#include "gateway/hello.h"
#include "os/net/dial.h"
#include "os/thread.h"
#include "server/gateway/greeting.h"

#define MS_NS INT64_C(1000000)

/* The threads that run or wait for a core, for each of a server's worker threads. */
typedef struct Gauge {
    int64_t at_ns, running_ns, queued_ns; /* of the last look; zeros: none */
    double load;
} Gauge;

/* A read-only node of a branch. */
typedef struct Reader {
    char address[HEAD_ADDRESS_SIZE]; /* empty: the place is free */
    int pid;                         /* 0 unless this gateway has started it */
    bool is_ready, is_stopping;
    bool has_ended; /* its process; the scaler frees the place */
    uint32_t clients_count;
    Gauge gauge;
} Reader;

/* Only the scaler's thread adds and removes readers. */
typedef struct Readers {
    Reader all[GATEWAY_READERS_MAX];
    uint32_t wanted;                       /* the first so many that are ready get new clients */
    uint32_t clients_count;                /* that are read-only, on any of the branch's servers */
    int64_t used_ns;                       /* when it last had such a client */
    int64_t launched_ns;                   /* 0: none is starting */
    uint32_t launched_beside;              /* so many were ready then */
    char launched_join[HEAD_ADDRESS_SIZE]; /* the address that it was given */
    int64_t calm_ns; /* since when one less would have been enough; 0: it would not */
    uint32_t busy_looks;
    bool has_new_client; /* since the last look */
    Gauge gauge;         /* of the branch's own server */
} Readers;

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
    Readers readers;
} Target;

/* A client's connection to a server. */
typedef struct Route {
    int fd;         /* -1: none */
    Target *target; /* of a read-only client, which is one of its users; otherwise NULL */
    Reader *reader; /* NULL: the branch's own server */
} Route;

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
/* Likewise, for a client that names no branch: an error unless the store has only one. */
Status gateway_find_only_branch(Ctx *ctx, Scope *scope, Gateway *self, const char **out);

/* client.c: serves the connection to its end. */
void client_serve(Gateway *gateway, int fd, const DialPeer *peer);
/* Says that there are too many, without waiting for the client to speak. */
void client_refuse_crowded(int fd);

/* targets.c: a connection to the branch's server, which has accepted the greeting. */
Status targets_connect(Ctx *ctx, Gateway *gateway, const HelloWishes *wishes, const DialPeer *peer,
                       Route *out);
/* After an error too. */
void targets_disconnect(Gateway *gateway, const Route *route);
/* A connection to that server once it has accepted the greeting, or else -1. */
int targets_greet(const Greeting *greeting, const char *address);
/* Counts a server that is about to be started, if the limits allow it. */
Status targets_admit_launch(Ctx *ctx, Gateway *gateway);
/* Sends the packet to each server that is awake. */
void targets_broadcast(Gateway *gateway, const DialPeer *peer, Str packet);
/* Takes note of servers that have ended, and with `stops` asks the others to. Returns how many run.
 */
uint32_t targets_reap(Gateway *gateway, bool stops);
/* False if the connection fails or stalls. */
bool gateway_send(int fd, Str bytes);

/* readers.c: the thread that adds and drains readers, which gets the Gateway. */
void readers_run(void *arg);
/* The one that should get the next read-only client; NULL: none is ready. */
Reader *readers_choose_locked(Target *target);
/* As targets_reap, for a branch's readers. */
uint32_t readers_reap_locked(Gateway *gateway, Target *target, bool stops);

/* launcher.c. REQUIRES: this thread has set is_waking. */
Status launcher_start(Ctx *ctx, Gateway *self, Target *target, const Head *head);
/* `join`: where the branch's server accepts cluster nodes. A process takes the place `slot`, and
 *pid is its id; with a command it stays 0. */
Status launcher_start_reader(Ctx *ctx, Gateway *self, const Target *target, uint32_t slot,
                             const char *join, int *pid);
const char *launcher_reader_address(Scope *scope, const Gateway *self, const Target *target,
                                    uint32_t slot);
/* The directory of a process that has ended. */
Status launcher_remove_reader(Ctx *ctx, const Gateway *self, const Target *target, uint32_t slot);
/* The same for all, when none runs any more. */
void launcher_clean_up(const Gateway *self);
/* Makes the secret that the nodes of each branch share, unless the directory has one. */
Status launcher_prepare(Ctx *ctx, Gateway *self);
/* Where the server that this gateway has started listens. */
const char *launcher_address(Scope *scope, const Gateway *self, const Target *target);
/* False: it has ended. */
bool launcher_is_running_locked(Gateway *self, Target *target, bool *has_failed);
/* Removes the directories of branches that have been dropped or reset. */
Status launcher_prune(Ctx *ctx, Gateway *self);

#endif
