// SPDX-License-Identifier: Apache-2.0
//
// A seeded simulator of the commit protocol. The sets run order.c itself; the coordinator, the logs
// and the network are models, with lost and reordered messages, failovers that lose the undurable
// end of a log, and clocks that jump. Each transaction writes a key of its own. SOAK=1 runs 100,000
// schedules; DBASPOT_SEED chooses the first.
#include "shard/set/order.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/hash.h"
#include "storage/sharded/shard_storage.h"

enum { SETS = 3, TXNS = 10, MESSAGES = 64, READS = 256, STEPS = 600 };
#define CEILING (16 * ORDER_ROOM)

typedef enum Bug {
    BUG_NONE,
    BUG_READ_SKIPS_PREPARES,
    BUG_READ_LEAVES_CLOCK,
    BUG_READ_UNDURABLE,
    BUG_WRITE_PASSES_PREPARES,
    BUG_PUSH_LEAVES_CLOCK,
    BUG_DECIDE_UNDURABLE,
    BUG_TAKEOVER_BELOW_CEILING,
    BUG_INHERITED_BOUND_RAISED,
    BUG_ANCHOR_SHARES_TIMESTAMPS,
    BUG_ANCHOR_IGNORES_BOUNDS,
    BUG_NEWS_INCOMPLETE,
    BUGS,
} Bug;

typedef enum Kind { PREPARE, PREPARED, DECIDE, COMMIT, COMMITTED, PUSH, NEWS } Kind;

typedef struct Message {
    Kind kind;
    uint32_t txn, set;
    Outcome outcome;
    Timestamp ts; /* a reply that logged something waits until it is durable */
    CommitWindow window;
} Message;

typedef struct SimTxn {
    uint32_t sets, prepared; /* bits */
    uint32_t set_terms[SETS];
    bool is_alone, is_open, is_acknowledged;
    Timestamp recorded_ts;
    uint32_t anchor;      /* its first set, from 1; 0: none */
    bool has_left_anchor; /* its branch there has ended */
    Timestamp bound_ts;
} SimTxn;

typedef struct SimSet {
    uint32_t term;
    Timestamp durable_ts;
    CommitOrder order;
    OrderEntry entries[TXNS];
    Timestamp prepared_ts[TXNS], installed_ts[TXNS], discarded_ts[TXNS]; /* its log */
} SimSet;

typedef struct Read {
    uint32_t txn, set;
    Timestamp ts, home_ts;
    bool must_see, is_done, has_seen, is_void;
} Read;

typedef struct Sim {
    uint64_t random;
    Bug bug;
    bool has_failed;
    Timestamp wall_ts, clock_ts, last_ts, durable_ts, published_ts; /* of the home group */
    uint32_t txns_count, messages_count, reads_count;
    SimTxn txns[TXNS];
    SimSet sets[SETS];
    Message messages[MESSAGES];
    Read reads[READS];
} Sim;

static uint32_t below(Sim *sim, uint32_t bound)
{
    return (uint32_t)(hash_u64(++sim->random) % bound);
}

static void post(Sim *sim, Message message)
{
    if (sim->messages_count < MESSAGES)
        sim->messages[sim->messages_count++] = message;
}

// --- the coordinator ----------------------------------------------------------------------------

static Timestamp home_commit(Sim *sim)
{
    sim->clock_ts = timestamp_unreserved(MAX(sim->clock_ts + 1, sim->wall_ts));
    return sim->last_ts = sim->clock_ts;
}

static TxnName name_of(const Sim *sim, uint32_t txn)
{
    return txn_name_anchored(sim->txns[txn].anchor, 0, txn);
}

static void post_commit(Sim *sim, uint32_t at, uint32_t set)
{
    const SimTxn *txn = &sim->txns[at];
    Timestamp floor_ts = MAX(sim->published_ts, sim->last_ts);

    sim->durable_ts = sim->last_ts;
    post(sim,
         (Message){.kind = COMMIT,
                   .txn = at,
                   .set = set,
                   .window = {sim->bug == BUG_ANCHOR_IGNORES_BOUNDS ? floor_ts
                                                                    : MAX(floor_ts, txn->bound_ts),
                              sim->wall_ts, sim->durable_ts + CEILING,
                              sim->bug == BUG_ANCHOR_SHARES_TIMESTAMPS ? 0 : txn->anchor}});
}

static void begin_commit(Sim *sim)
{
    SimTxn *txn = &sim->txns[sim->txns_count];
    bool is_alone = below(sim, 3) == 0;

    *txn = (SimTxn){.sets = is_alone ? 1u << below(sim, SETS) : 1 + below(sim, (1u << SETS) - 1),
                    .is_alone = is_alone,
                    .is_open = true};
    if (__builtin_popcount(txn->sets) > 1 && below(sim, 3))
        txn->anchor = 1 + (uint32_t)__builtin_ctz(txn->sets);
    for (uint32_t set = 0; set < SETS; set++) {
        txn->set_terms[set] = sim->sets[set].term;
        if (txn->sets >> set & 1 && is_alone)
            post_commit(sim, sim->txns_count, set);
        else if (txn->sets >> set & 1 && set + 1 != txn->anchor)
            post(sim, (Message){.kind = PREPARE, .txn = sim->txns_count, .set = set});
    }
    sim->txns_count++;
}

static bool has_branch(const Sim *sim, const SimTxn *txn, uint32_t set)
{
    return txn->set_terms[set] == sim->sets[set].term &&
           !(txn->has_left_anchor && set + 1 == txn->anchor);
}

static Timestamp record_of(const Sim *sim, uint32_t at)
{
    const SimTxn *txn = &sim->txns[at];

    return txn->anchor ? sim->sets[txn->anchor - 1].installed_ts[at] : txn->recorded_ts;
}

static Message answer(Sim *sim, Message push)
{
    const SimTxn *txn = &sim->txns[push.txn];
    SimSet *anchor = txn->anchor ? &sim->sets[txn->anchor - 1] : NULL;
    Timestamp recorded_ts = record_of(sim, push.txn),
              *clock_ts = anchor ? &anchor->order.read_ts : &sim->clock_ts;
    bool is_durable = recorded_ts <= (anchor ? anchor->durable_ts : sim->durable_ts) ||
                      sim->bug == BUG_DECIDE_UNDURABLE;

    push.kind = DECIDE;
    push.ts += ORDER_ROOM;
    if (sim->bug != BUG_PUSH_LEAVES_CLOCK)
        *clock_ts = MAX(*clock_ts, push.ts);
    push.outcome = (anchor ? has_branch(sim, txn, txn->anchor - 1) : txn->is_open)
                       ? OUTCOME_OPEN
                       : OUTCOME_ABORTED;
    if (recorded_ts) {
        push.outcome = is_durable ? OUTCOME_COMMITTED : OUTCOME_OPEN;
        push.ts = recorded_ts;
    }
    return push;
}

static void take_reply(Sim *sim, const Message *reply)
{
    SimTxn *txn = &sim->txns[reply->txn];

    if (!txn->is_open)
        return;
    txn->bound_ts = MAX(txn->bound_ts, reply->window.floor_ts);
    txn->prepared |= 1u << reply->set;
    txn->is_open = txn->prepared != txn->sets;
    if (reply->kind == COMMITTED) {
        sim->published_ts = MAX(sim->published_ts, reply->ts);
        txn->is_acknowledged = true;
        sim->clock_ts = MAX(sim->clock_ts, reply->ts);
        for (uint32_t set = txn->anchor; txn->anchor && set < SETS; set++)
            post(sim, (Message){.kind = NEWS, .txn = reply->txn, .set = set, .ts = reply->ts});
    } else if (txn->anchor && __builtin_popcount(txn->sets ^ txn->prepared) == 1) {
        post_commit(sim, reply->txn, txn->anchor - 1);
    } else if (!txn->is_open) {
        sim->clock_ts = MAX(sim->clock_ts, txn->bound_ts);
        txn->recorded_ts = home_commit(sim);
    }
}

static void fail_home_over(Sim *sim)
{
    for (uint32_t i = 0; i < sim->txns_count; i++) {
        sim->txns[i].is_open = false;
        sim->txns[i].recorded_ts *= sim->txns[i].recorded_ts <= sim->durable_ts;
    }
    for (uint32_t i = 0; i < sim->reads_count; i++) /* their transactions fail at the end */
        sim->reads[i].is_void |= sim->reads[i].home_ts > sim->durable_ts;
    sim->wall_ts = below(sim, 64) * ORDER_ROOM;
    sim->published_ts = 0;
    sim->clock_ts = sim->durable_ts + (sim->bug == BUG_TAKEOVER_BELOW_CEILING ? 0 : CEILING);
    sim->durable_ts = home_commit(sim);
}

// --- the sets -----------------------------------------------------------------------------------

static Timestamp append(Sim *sim, SimSet *set, Timestamp ts)
{
    sim->has_failed |= ts <= set->order.last_ts;
    return set->order.last_ts = ts;
}

static bool is_blocked(Sim *sim, uint32_t at, Timestamp ts)
{
    const OrderEntry *entry = order_blocker(&sim->sets[at].order, NULL, ts);

    if (entry && below(sim, 2))
        post(sim, (Message){.kind = PUSH,
                            .txn = (uint32_t)(entry - sim->sets[at].entries),
                            .set = at,
                            .ts = ts});
    return entry && sim->bug != BUG_WRITE_PASSES_PREPARES;
}

/* False: it has to wait. */
static bool serve(Sim *sim, Message request)
{
    SimSet *set = &sim->sets[request.set];
    OrderEntry *entry = &set->entries[request.txn];

    request.ts = order_next_ts(&set->order, request.kind == COMMIT ? &request.window : NULL);
    if (request.ts == 0 || is_blocked(sim, request.set, request.ts))
        return request.ts == 0;
    if (request.kind == COMMIT) {
        set->installed_ts[request.txn] = append(sim, set, request.ts);
    } else {
        set->prepared_ts[request.txn] = append(sim, set, request.ts);
        entry->name = name_of(sim, request.txn);
        order_add(&set->order, entry, false);
        request.window.floor_ts = entry->ts;
    }
    request.kind = request.kind == COMMIT ? COMMITTED : PREPARED;
    post(sim, request);
    return true;
}

static void learn(Sim *sim, Message decision)
{
    CommitOrder *order = &sim->sets[decision.set].order;
    const OrderEntry *entry = order_find(order, name_of(sim, decision.txn));

    if (entry && decision.outcome == OUTCOME_COMMITTED && decision.ts < entry->ts)
        sim->has_failed = true;
    else
        order_learn(order, name_of(sim, decision.txn), decision.outcome, decision.ts);
}

/* The anchor remembers only its latest records. */
static void learn_news(Sim *sim, Message news)
{
    uint32_t anchor = sim->txns[news.txn].anchor;
    Timestamp age = 1 + below(sim, 8) * ORDER_ROOM, after_ts = news.ts - MIN(age, news.ts);

    for (uint32_t i = 0; i < sim->txns_count; i++) {
        Timestamp ts = record_of(sim, i);
        if (sim->txns[i].anchor == anchor && ts > after_ts && ts <= news.ts)
            learn(sim,
                  (Message){.txn = i, .set = news.set, .outcome = OUTCOME_COMMITTED, .ts = ts});
    }
    order_learn_rest(&sim->sets[news.set].order, anchor,
                     sim->bug == BUG_NEWS_INCOMPLETE ? 0 : after_ts, news.ts);
}

static void finish_prepares(Sim *sim, uint32_t at)
{
    SimSet *set = &sim->sets[at];
    OrderEntry *entry;

    while ((entry = order_ready(&set->order)) != NULL) {
        set->installed_ts[entry - set->entries] = append(sim, set, entry->ts);
        order_remove(&set->order, entry);
    }
    for (entry = set->order.entries; entry; entry = entry->next) {
        Timestamp ts = order_next_ts(&set->order, NULL);
        if (entry->outcome == OUTCOME_ABORTED && !is_blocked(sim, at, ts)) {
            set->discarded_ts[entry - set->entries] = append(sim, set, ts);
            order_remove(&set->order, entry);
        }
    }
}

static void fail_set_over(Sim *sim, SimSet *set)
{
    set->term++;
    set->order = (CommitOrder){.last_ts = set->durable_ts};
    for (uint32_t i = 0; i < TXNS; i++) {
        set->prepared_ts[i] *= set->prepared_ts[i] <= set->durable_ts;
        set->installed_ts[i] *= set->installed_ts[i] <= set->durable_ts;
        set->discarded_ts[i] *= set->discarded_ts[i] <= set->durable_ts;
        if (set->prepared_ts[i] && !set->installed_ts[i] && !set->discarded_ts[i])
            order_add(&set->order, &set->entries[i], sim->bug != BUG_INHERITED_BOUND_RAISED);
    }
}

static void try_read(Sim *sim, Read *read)
{
    SimSet *set = &sim->sets[read->set];
    Timestamp installed_ts = set->installed_ts[read->txn];
    const OrderEntry *entry = NULL;

    if (sim->bug != BUG_READ_LEAVES_CLOCK)
        set->order.read_ts = MAX(set->order.read_ts, read->ts);
    while (sim->bug != BUG_READ_SKIPS_PREPARES &&
           (entry = order_blocker(&set->order, entry, read->ts)) != NULL) {
        if (entry == &set->entries[read->txn]) {
            post(sim, (Message){.kind = PUSH, .txn = read->txn, .set = read->set, .ts = read->ts});
            return;
        }
    }
    read->has_seen = installed_ts && installed_ts <= read->ts;
    read->is_done = !read->has_seen || set->prepared_ts[read->txn] ||
                    installed_ts <= set->durable_ts || sim->bug == BUG_READ_UNDURABLE;
}

// --- schedules ----------------------------------------------------------------------------------

static void deliver(Sim *sim, uint32_t at)
{
    Message message = sim->messages[at];
    const SimSet *set = &sim->sets[message.set];
    bool is_live = has_branch(sim, &sim->txns[message.txn], message.set);
    bool is_request = message.kind == PREPARE || message.kind == COMMIT;

    sim->messages[at] = sim->messages[--sim->messages_count];
    if (below(sim, 100) == 0)
        return;
    if (message.kind == PUSH)
        post(sim, answer(sim, message));
    else if (message.kind == DECIDE)
        learn(sim, message);
    else if (message.kind == NEWS)
        learn_news(sim, message);
    else if (is_live && (is_request ? !serve(sim, message) : message.ts > set->durable_ts))
        post(sim, message);
    else if (is_live && !is_request)
        take_reply(sim, &message);
}

static void step(Sim *sim)
{
    uint32_t choice = below(sim, 400), at = below(sim, SETS),
             txn = below(sim, MIN(sim->txns_count + 1, TXNS));
    Read *read = &sim->reads[sim->reads_count - below(sim, MIN(sim->reads_count, 8) + 1)];
    SimTxn *chosen = &sim->txns[txn];

    sim->wall_ts += below(sim, 2) * ORDER_ROOM / 8;
    chosen->is_acknowledged |= chosen->recorded_ts && chosen->recorded_ts <= sim->durable_ts;
    chosen->has_left_anchor |= !chosen->is_open && below(sim, 8) == 0;
    if (choice < 2)
        fail_home_over(sim);
    else if (choice < 6)
        fail_set_over(sim, &sim->sets[at]);
    else if (choice < 8)
        chosen->is_open = false;
    else if (choice < 20 && sim->txns_count < TXNS)
        begin_commit(sim);
    else if (choice < 26)
        home_commit(sim);
    else if (choice < 40)
        sim->durable_ts = sim->last_ts;
    else if (choice < 80)
        sim->sets[at].durable_ts = sim->sets[at].order.last_ts;
    else if (choice < 110)
        finish_prepares(sim, at);
    else if (choice < 130 && chosen->recorded_ts)
        post(sim, answer(sim, (Message){.txn = txn, .set = at}));
    else if (choice < 190 && sim->reads_count < READS - 1)
        sim->reads[sim->reads_count++] = (Read){.txn = txn,
                                                .set = at,
                                                .ts = MAX(sim->published_ts, sim->last_ts),
                                                .home_ts = sim->last_ts,
                                                .must_see = chosen->is_acknowledged};
    else if (choice < 290 && read->ts && !read->is_done)
        try_read(sim, read);
    else if (sim->messages_count)
        deliver(sim, below(sim, sim->messages_count));
}

/* Once everything is resolved: atomicity, durability, and that each read saw its snapshot. */
static bool is_correct(Sim *sim)
{
    for (uint32_t i = 0; i < sim->txns_count; i++)
        sim->txns[i].has_left_anchor = true;
    for (uint32_t at = 0; at < SETS; at++)
        sim->sets[at].durable_ts = sim->sets[at].order.last_ts;
    fail_home_over(sim);
    for (uint32_t at = 0; at < SETS; at++) {
        for (uint32_t i = 0; i < sim->txns_count; i++)
            learn(sim, answer(sim, (Message){.txn = i, .set = at}));
        finish_prepares(sim, at);
        sim->has_failed |= sim->sets[at].order.entries != NULL;
        for (uint32_t i = 0; i < sim->txns_count; i++) {
            const SimTxn *txn = &sim->txns[i];
            Timestamp ts = sim->sets[at].installed_ts[i];
            if (txn->sets >> at & 1)
                sim->has_failed |=
                    (txn->is_acknowledged && !ts) || (!txn->is_alone && ts != record_of(sim, i));
        }
    }
    for (const Read *read = sim->reads; read < sim->reads + sim->reads_count; read++) {
        Timestamp ts = sim->sets[read->set].installed_ts[read->txn];
        if (read->is_done && !read->is_void)
            sim->has_failed |= read->has_seen != (ts && (ts <= read->ts || read->must_see));
    }
    return !sim->has_failed;
}

static bool run_schedule(uint64_t seed, Bug bug, uint64_t *commits)
{
    static Sim sim;

    sim = (Sim){.random = seed << 32, .bug = bug};
    for (int i = 0; i < STEPS; i++)
        step(&sim);
    for (uint32_t i = 0; i < sim.txns_count; i++)
        *commits += sim.txns[i].is_acknowledged;
    return is_correct(&sim);
}

static void all_schedules_are_correct(void **state UNUSED)
{
    const char *given = getenv("DBASPOT_SEED");
    uint64_t first = given ? strtoull(given, NULL, 10) : 1;
    uint64_t count = getenv("SOAK") ? 100000 : 10000, commits = 0;

    for (uint64_t seed = first; seed < first + count; seed++) {
        if (!run_schedule(seed, BUG_NONE, &commits))
            fail_msg("DBASPOT_SEED=%llu", (unsigned long long)seed);
    }
    assert_true(commits > 2 * count);
}

static void planted_bugs_are_found(void **state UNUSED)
{
    for (int bug = BUG_NONE + 1; bug < BUGS; bug++) {
        uint64_t seed = 1, commits = 0;
        while (run_schedule(seed, (Bug)bug, &commits)) {
            if (++seed > 10000)
                fail_msg("bug %d is not found", bug);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_schedules_are_correct),
        cmocka_unit_test(planted_bugs_are_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
