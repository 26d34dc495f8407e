// SPDX-License-Identifier: Apache-2.0
//
//
// The Raft log beside a model, through power failures of a simulated disk (CLUSTER-1).
#include "cluster/log/raft_log.h"
#include "os/random.h"
#include "os/sim_disk.h"
#include "storage/replica/stream.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SEEDS = 12, STEPS = 60, JUMP_MAX = 4 };

static const MemberTable MEMBERS = {.cluster_id = 1,
                                    .last_id = 1,
                                    .replication_factor = 3,
                                    .count = 1,
                                    .members = {{.id = 1, .is_voter = true}}};

typedef struct World {
    Ctx ctx;
    Random random;
    SimDisk *disk;
    RaftLogOptions options;
    RaftLog *log;
    bool may_fail, failed;
    /* The model. */
    RaftHardState hard;
    uint64_t base, last;
    uint64_t terms[STEPS * JUMP_MAX + 2];
} World;

static Str entry_data(StrBuf *out, uint64_t index, uint64_t term)
{
    char payload[5000];
    StreamRecord record = {STREAM_COMMIT, index, str_make(payload, index * 977 % sizeof payload)};

    memset(payload, (int)term, sizeof payload);
    strbuf_clear(out);
    stream_record_encode(out, &record);
    return strbuf_str(out);
}

static void check(World *world, Status st)
{
    if (st != OK && !(st == E_IO && world->may_fail))
        fail_msg("%s", world->ctx.error.message);
    world->failed |= st != OK;
    error_clear(&world->ctx);
}

static void vote(World *world)
{
    world->hard.term += world->hard.vote != 0;
    world->hard.vote = random_below(&world->random, 3);
    check(world, raftlog_append(&world->ctx, world->log, &world->hard, NULL, 0));
}

/* A new leader replaces some of the uncommitted tail. */
static void append(World *world)
{
    StrBuf data[JUMP_MAX] = {{0}};
    RaftEntry entries[JUMP_MAX];
    size_t count = 1 + random_below(&world->random, JUMP_MAX);

    world->hard.commit += random_below(&world->random, world->last - world->hard.commit + 1);
    if (world->terms[world->last] < world->hard.term)
        world->last -= random_below(&world->random, world->last - world->hard.commit + 1);
    for (size_t i = 0; i < count; i++) {
        uint64_t index = ++world->last, term = world->terms[index] = world->hard.term;

        entries[i] = (RaftEntry){index, term, false, entry_data(&data[i], index, term)};
    }
    check(world, raftlog_append(&world->ctx, world->log, &world->hard, entries, count));
    for (size_t i = 0; i < count; i++)
        strbuf_free(&data[i]);
}

static void compact(World *world)
{
    world->base = world->hard.commit;
    raftlog_compact(world->log, world->base);
    if (random_below(&world->random, 2))
        check(world, raftlog_set_members(&world->ctx, world->log, world->base, &MEMBERS));
    check(world, raftlog_trim(&world->ctx, world->log));
}

static void install_snapshot(World *world)
{
    uint64_t index = world->hard.commit + 1 + random_below(&world->random, JUMP_MAX);
    LogPoint point = {index, world->hard.term, index};

    world->base = world->last = world->hard.commit = index;
    world->terms[index] = point.term;
    check(world, raftlog_reset(&world->ctx, world->log, &point, &MEMBERS));
}

static RaftHardState reopen(World *world)
{
    NodeState state;

    sim_disk_cut_power(world->disk, 0);
    raftlog_close(world->log);
    sim_disk_crash(world->disk, &(SimCrash){50 * random_below(&world->random, 2), 512});
    assert_int_equal(raftlog_open(&world->ctx, &world->options, &state, &world->log), OK);
    assert_in_range(state.hard.commit, state.base.index, world->hard.commit);
    return state.hard;
}

static bool has_vote(const World *world, RaftHardState hard)
{
    return hard.term == world->hard.term && hard.vote == world->hard.vote;
}

static void crash(World *world)
{
    if (!has_vote(world, reopen(world)))
        fail_msg("a vote was lost");
}

/* The power fails during an action. The log is then as before it, or has a prefix of its work. */
static void interrupt(World *world)
{
    static void (*const actions[])(World *) = {append, append, vote, compact, install_snapshot};
    const World before = *world;

    world->may_fail = true;
    world->failed = false;
    sim_disk_cut_power(world->disk, random_below(&world->random, 6));
    actions[random_below(&world->random, ARRAY_COUNT(actions))](world);
    world->may_fail = false;
    if (!world->failed) {
        crash(world);
        return;
    }
    RaftHardState hard = reopen(world);
    uint64_t last = raftlog_last_index(world->log);
    assert_true(has_vote(world, hard) || has_vote(&before, hard));
    if (last == before.last && raftlog_point(world->log, last).term == before.terms[last])
        memcpy(world->terms, before.terms, sizeof world->terms);
    else /* the last entry is one of the action's */
        assert_true(last <= world->last && (last > before.last || last == world->base ||
                                            world->terms[last] != before.terms[last]));
    world->hard = hard;
    world->base = raftlog_base(world->log).index;
    world->last = last;
}

static void compare(World *world)
{
    RaftLogCursor cursor = {0};
    LogPoint base = raftlog_base(world->log);
    StrBuf expected = {0};

    assert_in_range(base.index, 1, world->base);
    assert_int_equal(base.term, world->terms[base.index]);
    assert_int_equal(raftlog_last_index(world->log), world->last);
    for (uint64_t index = base.index + 1; index <= world->last; index++) {
        RaftEntry entry;

        assert_int_equal(raftlog_read(&world->ctx, world->log, &cursor, index, &entry), OK);
        assert_int_equal(entry.term, world->terms[index]);
        assert_true(str_equal(entry.data, entry_data(&expected, index, entry.term)));
    }
    raftlog_cursor_close(&cursor);
    strbuf_free(&expected);
}

static void open_world(World *world, uint64_t seed)
{
    *world = (World){.disk = sim_disk_new(seed),
                     .hard = {.term = 1, .commit = 1},
                     .base = 1,
                     .last = 1,
                     .terms = {0, 1}};
    world->options = (RaftLogOptions){.files = sim_disk_files(world->disk), .dir = "d"};
    ctx_init(&world->ctx);
    random_seed(&world->random, seed);
    assert_int_equal(
        raftlog_create(&world->ctx, &world->options, 1, &(LogPoint){1, 1, 1}, &MEMBERS), OK);
    crash(world);
}

static void close_world(World *world)
{
    raftlog_close(world->log);
    sim_disk_free(world->disk);
}

static void votes_and_entries_survive_power_failures(void **state)
{
    static void (*const actions[])(World *) = {
        append, append,  append,           append, append, vote,      vote,
        vote,   compact, install_snapshot, crash,  crash,  interrupt, interrupt};
    World world;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        open_world(&world, seed);
        for (int step = 0; step < STEPS; step++) {
            actions[random_below(&world.random, ARRAY_COUNT(actions))](&world);
            compare(&world);
        }
        close_world(&world);
    }
}

static void restart_point_is_never_inside_a_transaction(void **state)
{
    static const StreamRecord records[] = {{.kind = STREAM_COMMIT, .commit_ts = 10},
                                           {.kind = STREAM_BEGIN},
                                           {.kind = STREAM_COMMIT, .commit_ts = 20},
                                           {.kind = STREAM_END, .commit_ts = 30}};
    World world;

    (void)state;
    open_world(&world, 1);
    for (size_t i = 0; i < ARRAY_COUNT(records); i++) {
        StrBuf data = {0};

        stream_record_encode(&data, &records[i]);
        RaftEntry entry = {.index = 2 + i, .term = 1, .data = strbuf_str(&data)};
        assert_int_equal(raftlog_append(&world.ctx, world.log, &world.hard, &entry, 1), OK);
        strbuf_free(&data);
    }
    crash(&world);
    assert_int_equal(raftlog_restart_point(world.log, 9, 5).index, 1);
    assert_int_equal(raftlog_restart_point(world.log, 20, 5).index, 2);
    assert_int_equal(raftlog_restart_point(world.log, 30, 4).index, 2);
    assert_int_equal(raftlog_restart_point(world.log, 30, 5).index, 5);
    close_world(&world);
}

static void damaged_state_file_is_refused(void **state)
{
    NodeState node;
    RaftLog *log;
    World world;

    (void)state;
    open_world(&world, 1);
    for (uint32_t offset = 0; offset < 100; offset++) {
        sim_disk_flip(world.disk, "d/raft/state", offset, offset % 8);
        assert_int_not_equal(raftlog_open(&world.ctx, &world.options, &node, &log), OK);
        error_clear(&world.ctx);
        sim_disk_flip(world.disk, "d/raft/state", offset, offset % 8);
    }
    close_world(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(votes_and_entries_survive_power_failures),
        cmocka_unit_test(restart_point_is_never_inside_a_transaction),
        cmocka_unit_test(damaged_state_file_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
