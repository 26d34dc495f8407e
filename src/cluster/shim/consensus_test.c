// SPDX-License-Identifier: Apache-2.0
//
//
// What we assume of raft-rs, and the workarounds for its issues 530 and 557. Node 1 of three runs
// on a log whose entries are empty; the test plays the other two.
#include "cluster/shim/shim.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { STORED = 1000, PRE_VOTE_RESPONSE = 18 };

typedef struct Host {
    Consensus *consensus;
    RaftHardState synced;
    uint64_t last, committed, reads, votes_sent;
    uint64_t appended_after; /* by the last append to node 2 */
} Host;

static uint64_t first_index(void *arg)
{
    (void)arg;
    return 2;
}

static uint64_t last_index(void *arg)
{
    return ((Host *)arg)->last;
}

static uint64_t term_of(void *arg, uint64_t index)
{
    (void)arg;
    return index <= STORED ? 1 : 2;
}

static RaftEntry read_entry(void *arg, uint64_t index)
{
    ((Host *)arg)->reads++;
    return (RaftEntry){.index = index, .term = term_of(arg, index)};
}

static void send_message(void *arg, const RaftMessage *message)
{
    Host *host = arg;

    if (message->kind == RAFT_APPEND && message->to == 2)
        host->appended_after = message->index;
    if (message->kind == RAFT_APPEND_RESPONSE && !message->reject)
        assert_true(message->index <= host->last);
    if (message->kind == RAFT_VOTE_RESPONSE && !message->reject) {
        assert_int_equal(host->synced.vote, message->to);
        host->votes_sent++;
    }
}

static bool persist(void *arg, const RaftHardState *state, const RaftEntry *entries, size_t count)
{
    Host *host = arg;

    host->synced = *state;
    if (count)
        host->last = entries[count - 1].index;
    return true;
}

static RaftSeat committed(void *arg, const RaftEntry *entry)
{
    ((Host *)arg)->committed = entry->index;
    return (RaftSeat){0};
}

static int open_host(void **state)
{
    static const RaftSeat seats[] = {{1, true, true}, {2, true, true}, {3, true, true}};
    static Host host;
    ConsensusHost calls = {.arg = &host,
                           .first_index = first_index,
                           .last_index = last_index,
                           .term = term_of,
                           .entry = read_entry,
                           .send = send_message,
                           .persist = persist,
                           .committed = committed};

    host = (Host){.synced = {.term = 1, .commit = STORED}, .last = STORED};
    host.consensus = consensus_new(&calls, 1, 10, &host.synced, (RaftSeats){seats, 3});
    *state = &host;
    return 0;
}

static int close_host(void **state)
{
    consensus_free(((Host *)*state)->consensus);
    return 0;
}

/* In term 2, from node 2 unless it says otherwise. */
static bool receive(Host *host, RaftMessage message)
{
    message.to = 1;
    message.from = message.from ? message.from : 2;
    message.term = 2;
    bool accepted = consensus_step(host->consensus, &message);
    assert_true(consensus_process(host->consensus));
    return accepted;
}

static void elect(Host *host)
{
    consensus_campaign(host->consensus);
    receive(host, (RaftMessage){.kind = PRE_VOTE_RESPONSE});
    receive(host, (RaftMessage){.kind = RAFT_VOTE_RESPONSE});
    assert_true(consensus_status(host->consensus).is_leader);
}

static void answers_follow_the_sync(void **state)
{
    Host *host = *state;
    RaftMessage message = {.kind = RAFT_REQUEST_VOTE, .index = STORED, .log_term = 1};

    receive(host, message);
    message.from = 3;
    receive(host, message);
    assert_int_equal(host->votes_sent, 1);
    message.kind = RAFT_APPEND;
    message.entries = &(RaftEntry){.index = STORED + 1, .term = 2};
    message.entries_count = 1;
    receive(host, message);
    assert_int_equal(host->last, STORED + 1);
}

static void election_does_not_load_the_log(void **state)
{
    Host *host = *state;

    elect(host);
    assert_int_equal(host->reads, 0);
}

static void late_rejection_does_not_probe_below_matched(void **state)
{
    Host *host = *state;

    elect(host);
    assert_int_equal(host->committed, 0);
    receive(host, (RaftMessage){.kind = RAFT_APPEND_RESPONSE, .index = STORED + 1});
    assert_int_equal(host->committed, STORED + 1);
    consensus_unreachable(host->consensus, 2);
    receive(host, (RaftMessage){.kind = RAFT_APPEND_RESPONSE,
                                .reject = true,
                                .index = STORED + 1,
                                .reject_hint = 5,
                                .log_term = 1});
    assert_true(consensus_propose(host->consensus, false, STR("x")));
    assert_true(consensus_process(host->consensus));
    assert_int_equal(host->appended_after, STORED + 1);
}

static void proposals_are_not_forwarded(void **state)
{
    Host *host = *state;

    assert_false(consensus_propose(host->consensus, false, STR("x")));
    elect(host);
    assert_false(receive(
        host, (RaftMessage){.kind = RAFT_PROPOSE, .entries = &(RaftEntry){0}, .entries_count = 1}));
    assert_int_equal(host->last, STORED + 1);
}

#define WITH_HOST(test) cmocka_unit_test_setup_teardown(test, open_host, close_host)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_HOST(answers_follow_the_sync),
        WITH_HOST(election_does_not_load_the_log),
        WITH_HOST(late_rejection_does_not_probe_below_matched),
        WITH_HOST(proposals_are_not_forwarded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
