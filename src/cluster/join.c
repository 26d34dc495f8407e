// SPDX-License-Identifier: Apache-2.0
//
// A node without a state file asks its seeds, and the leader that they name, until the member
// table has it. It keeps trying while they are down, and gives up when it is refused. A member uses
// its seeds only to find peers that have new addresses. The Raft thread.
#include "cluster/cluster_int.h"
#include "os/kms/kms.h"
#include "os/random.h"

#include <stdio.h>

/* After this many answers without admission, the wait is worth a log line. */
#define ATTEMPTS_QUIET     30u
#define INTRODUCTION_TICKS 3u

static Status become_member(Ctx *ctx, Cluster *cluster, ByteReader *payload)
{
    Status st = OK;
    NodeId id = bytes_take_u32(payload);
    MemberTable table;

    members_decode(payload, &table);
    if (payload->bad)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "malformed member table");
    TRY(raftlog_create(ctx, &cluster->disk, id, &(LogPoint){0}, &table));
    TRY(cluster_start_member(ctx, cluster));
    peers_dial(cluster);
done:
    return st;
}

static Status on_received(Ctx *ctx, Link *link)
{
    Status st = OK;
    Cluster *cluster = link->owner;
    Joiner *joiner = &cluster->joiner;
    Frame frame;
    bool found;

    TRY(link_take_frame(ctx, link, &frame, &found));
    if (!found)
        goto done;
    if (frame.kind == FRAME_REDIRECT)
        snprintf(joiner->redirect, sizeof joiner->redirect, "%.*s", (int)frame.payload.rest.len,
                 frame.payload.rest.ptr);
    else if (frame.kind == FRAME_JOINED)
        TRY(become_member(ctx, cluster, &frame.payload));
    else
        TRY(peers_check_welcome(ctx, &frame));
    if (frame.kind == FRAME_REDIRECT && cluster->ticks > ATTEMPTS_QUIET)
        cluster_complain(cluster, "waiting to join: %s",
                         joiner->redirect[0] ? "the leader has not admitted this node yet"
                                             : "the cluster has no leader");
    link_close(link);
    joiner->link = NULL;
done:
    return st;
}

static void on_failed(Link *link, const Error *error)
{
    Cluster *cluster = link->owner;
    Ctx ctx;

    cluster->joiner.link = NULL;
    if (error->status == E_CONNECTION_FAILURE) {
        /* Version 1 does not say why it refuses another version. */
        cluster_complain(cluster, "waiting to join through %s: %s%s", link->address, error->message,
                         link->error == UV_EOF
                             ? "; dbaspot 0.1.0 does that, and this node runs " DBASPOT_VERSION
                             : "");
        return;
    }
    ctx_init(&ctx);
    error_raise(&ctx, error->status, "could not join through %s: %s", link->address,
                error->message);
    cluster_fail(cluster, &ctx);
}

/* A throwaway key, wrapped by this node's key provider; empty without one. */
static Status put_key_proof(Ctx *ctx, const KeyProvider *keys, StrBuf *out)
{
    Status st = OK;
    uint8_t key[CIPHER_KEY_BYTES];
    StrBuf wrapped = {0};

    if (keys->wrap) {
        TRY(cipher_begin(ctx));
        TRY(random_entropy(ctx, key, sizeof key));
        TRY(keys->wrap(ctx, keys->arg, key, &wrapped));
    }
    bytes_put_str(out, strbuf_str(&wrapped));
done:
    strbuf_free(&wrapped);
    return st;
}

static Status unwrap_proof(Cluster *cluster, Str proof)
{
    const KeyProvider *keys = &cluster->disk.keys;
    uint8_t key[CIPHER_KEY_BYTES];
    Ctx ctx = {.cancel = &cluster->stopping};
    Status st = keys->unwrap(&ctx, keys->arg, proof, key);

    if (st != OK)
        cluster_complain(cluster, "could not verify the key of a joining node: %s",
                         ctx.error.message);
    ctx_free(&ctx);
    return st;
}

static void key_check_main(void *arg)
{
    Cluster *cluster = arg;
    KeyCheck *check = &cluster->key_check;

    check->result = unwrap_proof(cluster, strbuf_str(&check->proof));
    atomic_store(&check->is_running, false);
}

/* The joining node repeats its request. After a successful check its envelope is cached. */
Status join_check_key(Cluster *cluster, Str proof)
{
    KeyCheck *check = &cluster->key_check;
    Ctx ctx = {0};

    if (!cluster->disk.keys.unwrap || proof.len == 0)
        return cluster->disk.keys.unwrap || proof.len ? E_CONFIG_FILE : OK;
    if (!kms_needs_service(proof))
        return unwrap_proof(cluster, proof);
    if (atomic_load(&check->is_running))
        return E_IO;
    thread_join(&check->thread);
    bool is_refused = check->result == E_CONFIG_FILE && check->proof.len == proof.len &&
                      memcmp(check->proof.ptr, proof.ptr, proof.len - KEY_WRAPPED_BYTES) == 0;
    check->result = OK;
    if (is_refused)
        return E_CONFIG_FILE;
    strbuf_clear(&check->proof);
    strbuf_append_str(&check->proof, proof);
    atomic_store(&check->is_running, true);
    if (thread_start(&ctx, &check->thread, "key check", key_check_main, cluster) != OK)
        atomic_store(&check->is_running, false);
    ctx_free(&ctx);
    return E_IO;
}

static const char *next_seed(Joiner *joiner)
{
    return joiner->seeds.data[joiner->attempts++ % joiner->seeds.count];
}

void join_tick(Cluster *cluster)
{
    static const LinkEvents events = {.received = on_received, .failed = on_failed};
    Joiner *joiner = &cluster->joiner;
    Ctx ctx;

    if (joiner->link)
        return;
    if (!joiner->redirect[0] && cluster->home)
        sets_next_seed(cluster, joiner->redirect);
    const char *address =
        joiner->redirect[0] || cluster->home ? joiner->redirect : next_seed(joiner);
    if (!address[0])
        return;
    joiner->link = link_connect(&cluster->loop, &cluster->links, address, &events, cluster);
    joiner->redirect[0] = '\0';

    StrBuf *out = &joiner->link->output;
    size_t start = peers_open_hello(cluster, out, LINK_JOIN, 0);
    member_encode(out, &cluster->self);
    ctx_init(&ctx);
    if (put_key_proof(&ctx, &cluster->disk.keys, out) != OK)
        cluster_fail(cluster, &ctx);
    frame_close(out, start);
}

// --- members whose peers have moved -------------------------------------------------------------

static Status on_introduced(Ctx *ctx, Link *link)
{
    Cluster *cluster = link->owner;
    Frame frame;
    bool found;
    Status st = link_take_frame(ctx, link, &frame, &found);

    if (st != OK || !found)
        return st;
    if (frame.kind == FRAME_REMOVED)
        membership_fail_removed(cluster);
    link_close(link);
    cluster->joiner.link = NULL;
    return OK;
}

static void on_introduction_failed(Link *link, const Error *error UNUSED)
{
    ((Cluster *)link->owner)->joiner.link = NULL;
}

/* The seed then connects to this node, and so tells its own address. */
void join_introduce(Cluster *cluster)
{
    static const LinkEvents events = {.received = on_introduced, .failed = on_introduction_failed};
    Joiner *joiner = &cluster->joiner;

    if (joiner->link || joiner->seeds.count == 0 || cluster->ticks % INTRODUCTION_TICKS)
        return;
    joiner->link =
        link_connect(&cluster->loop, &cluster->links, next_seed(joiner), &events, cluster);
    StrBuf *out = &joiner->link->output;
    frame_close(out, peers_open_hello(cluster, out, LINK_INTRODUCE, 0));
}
