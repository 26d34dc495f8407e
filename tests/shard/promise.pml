/* SPDX-License-Identifier: Apache-2.0

   A commit by promises (src/shard/set/promises.h). Sets 0 and 1 promise in memory, and the commit log stores the record with their
   writes. The transaction has read a one-phase commit of set 0 that is not durable yet. A reader looks at both sets at one
   snapshot. The coordinator may give up. The log and each set fail over once, and lose the undurable end of their logs.
   A set's read timestamp survives that, as commit.pml shows. -DBUG=n plants a bug that must be found. */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define ROOM 2

mtype = { none, open, committed };

/* The commit log. */
byte log_last, log_durable, log_read_ts, record, fence[2];
bool name_is_open = true, log_has_failed, is_collected;
/* The sets. `uses` is the listing of the log. */
byte last[2], durable[2], read_ts[2], bound[2], installed[2], uses[2];
mtype state[2] = none;
bool branch[2] = true, serves[2] = true, has_failed[2];
/* The coordinator, the earlier commit, and the reader. */
byte promised[2], earlier, snapshot, pushes, others;
bool is_told[2], is_acknowledged, earlier_is_lost, has_read[2], saw[2];

#define BLOCKS(s, ts) (state[s] != none && bound[s] <= (ts))
#define NEXT(s) (MAX(last[s], read_ts[s]) + 1)
#define IS_DECIDED (record && record <= log_durable)
#define KEPT(ts, end) ((ts) > (end) -> 0 : (ts))

inline install(s, ts) { assert(ts > last[s]); last[s] = ts; installed[s] = ts; state[s] = none }

proctype set(byte s)
{
end: do
    :: d_step { durable[s] < last[s] -> durable[s] = last[s] }
    :: d_step { s == 0 && branch[0] && uses[0] && !earlier -> last[0] = NEXT(0); earlier = last[0] }
    :: d_step { branch[s] && !uses[s] -> last[s]++; uses[s] = last[s] }
    /* The promise. Its reply may be used at any later time, also after a failover. */
    :: d_step { branch[s] && uses[s] && (uses[s] <= durable[s] || BUG == 1) && (s == 1 || earlier <= durable[0] || BUG == 2) ->
           branch[s] = false; state[s] = open; bound[s] = NEXT(s) + ROOM; promised[s] = bound[s] }
    :: d_step { state[s] == committed -> install(s, bound[s]); is_told[s] = true }
    :: d_step { serves[s] && others < 1 && !BLOCKS(s, NEXT(s)) -> others++; last[s] = NEXT(s) }
    :: d_step { serves[s] && !has_read[s] && !BLOCKS(s, snapshot) ->
           read_ts[s] = MAX(read_ts[s], snapshot); has_read[s] = true; saw[s] = installed[s] && installed[s] <= snapshot }
    /* The decision, or the answer to a push. */
    :: d_step { state[s] == open && IS_DECIDED && !is_collected -> assert(record >= bound[s]); state[s] = committed; bound[s] = record }
    :: d_step { state[s] == open && !name_is_open && (!record || is_collected) -> state[s] = none }
    :: d_step { state[s] == open && name_is_open && pushes < 1 ->
           pushes++; log_read_ts = (BUG == 3 -> log_read_ts : MAX(log_read_ts, bound[s] + ROOM)); bound[s] = bound[s] + ROOM + 1 }
    /* Failover and recovery. */
    :: d_step { !has_failed[s] ->
           has_failed[s] = true; branch[s] = false; state[s] = none; last[s] = durable[s];
           installed[s] = KEPT(installed[s], last[s]); uses[s] = KEPT(uses[s], last[s]);
           earlier_is_lost = earlier_is_lost || (s == 0 && earlier > last[0]); serves[s] = !uses[s] || BUG == 4 }
    :: d_step { !serves[s] && !fence[s] -> log_last++; fence[s] = log_last }
    :: d_step { !serves[s] && fence[s] && (fence[s] <= log_durable || BUG == 5) ->
           if
           :: record > last[s] && !is_collected -> install(s, record); is_told[s] = true
           :: else
           fi;
           serves[s] = true }
    od
}

proctype commit_log()
{
end: do
    :: d_step { log_durable < log_last -> log_durable = log_last }
    :: d_step { name_is_open && promised[0] && promised[1] && (!(fence[0] || fence[1]) || BUG == 6) ->
           log_last = MAX(MAX(log_last, log_read_ts) + 1, MAX(promised[0], promised[1])); record = log_last; name_is_open = false }
    :: d_step { name_is_open -> name_is_open = false }
    :: d_step { !log_has_failed ->
           log_has_failed = true; name_is_open = false; log_last = log_durable; log_read_ts = 0;
           record = KEPT(record, log_last); fence[0] = KEPT(fence[0], log_last); fence[1] = KEPT(fence[1], log_last) }
    :: d_step { IS_DECIDED && !is_collected && (BUG == 7 -> last[0] : durable[0]) >= record && durable[1] >= record ->
           is_collected = true }
    :: d_step { IS_DECIDED && !is_acknowledged && ((is_told[0] && is_told[1]) || BUG == 8) -> is_acknowledged = true }
    /* A statement that lets a set choose its snapshot gets that set's newest commit. */
    :: d_step { is_acknowledged && ((serves[0] && !installed[0]) || (serves[1] && !installed[1])) -> assert(false) }
    od
}

init
{
    select (snapshot : 3 .. 8);
    atomic { run commit_log(); run set(0); run set(1) }
    timeout;
    assert(has_read[0] && has_read[1] && state[0] == none && state[1] == none);
    assert(installed[0] == record && installed[1] == record);
    assert(!(record && earlier_is_lost));
    assert(saw[0] == saw[1] && saw[0] == (record && record <= snapshot))
}
