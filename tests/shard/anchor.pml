/* SPDX-License-Identifier: Apache-2.0

   A two-phase commit whose record is in its anchor, set A (src/shard/set/anchor.c). Set B prepares,
   logs other commits and pushes; a reader looks at both sets at one snapshot. If the anchor's window
   has passed, its branch is prepared and decided by the home group. The coordinator may die, and each
   set fails over once and loses the undurable end of its log. -DBUG=n plants a bug that must be found. */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define A 0
#define B 1
#define ROOM 2

mtype = { none, open, committed, aborted };

byte last[2], durable[2], read_ts[2], prepared[2], installed[2], bound[2];
mtype state[2] = none;
bool branch[2] = true, has_failed[2], has_read[2], saw[2];
bool coordinates = true, home_open;
byte floor_ts, home_ts, snapshot, pushes, others;

#define BLOCKS(s, ts) ((state[s] == open || state[s] == committed) && bound[s] <= (ts))
#define IS_OPEN (branch[A] || ((state[A] == open || state[A] == committed) && BUG != 1))

inline append(s, ts) { assert(ts > last[s]); last[s] = ts }
inline prepare(s) { last[s]++; prepared[s] = last[s]; branch[s] = false; state[s] = open; bound[s] = MAX(last[s], read_ts[s]) + ROOM }
inline decide(s, ts) { assert(ts >= bound[s]); state[s] = committed; bound[s] = ts }

proctype set(byte s)
{
end: do
    :: d_step { durable[s] < last[s] -> durable[s] = last[s] }
    :: d_step { state[s] == committed -> append(s, bound[s]); installed[s] = last[s]; state[s] = none }
    :: d_step { others < 1 && !BLOCKS(s, MAX(last[s], read_ts[s]) + 1) -> others++; last[s] = MAX(last[s], read_ts[s]) + 1 }
    :: d_step { !has_read[s] && !BLOCKS(s, snapshot) && (s == B || home_ts || installed[A] <= durable[A]) ->
           read_ts[s] = MAX(read_ts[s], snapshot); has_read[s] = true; saw[s] = installed[s] && installed[s] <= snapshot }
    :: d_step { !has_failed[s] ->
           has_failed[s] = true; branch[s] = false; last[s] = durable[s]; read_ts[s] = 0; bound[s] = last[s] + 1;
           prepared[s] = (prepared[s] > last[s] -> 0 : prepared[s]);
           installed[s] = (installed[s] > last[s] -> 0 : installed[s]);
           state[s] = (prepared[s] && !installed[s] -> open : none) }
    od
}

proctype transaction()
{
end: do
    :: d_step { branch[B] -> prepare(B) }
    :: d_step { coordinates && !floor_ts && prepared[B] && prepared[B] <= durable[B] && !has_failed[B] -> floor_ts = bound[B] }
    /* The request may arrive after the coordinator has died, but not after its branch has ended. */
    :: d_step { branch[A] && floor_ts -> last[A] = MAX(MAX(last[A], read_ts[A]), floor_ts) + 1; installed[A] = last[A]; branch[A] = false }
    :: d_step { branch[A] && floor_ts -> prepare(A); home_open = true }
    :: d_step { home_open && prepared[A] <= durable[A] && !has_failed[A] -> home_ts = MAX(bound[A], floor_ts) + 1; home_open = false }
    :: d_step { state[A] == open && home_ts -> decide(A, home_ts) }
    :: d_step { state[A] == open && !home_ts && !home_open -> state[A] = aborted }
    :: d_step { coordinates -> coordinates = false }
    :: d_step { !coordinates && (branch[A] || home_open) -> branch[A] = false; home_open = false }
    /* B's decision, or the answer to its push. */
    :: d_step { state[B] == open && coordinates && home_ts -> decide(B, home_ts) }
    :: d_step { state[B] == open && installed[A] && (installed[A] <= durable[A] || BUG == 2) -> decide(B, installed[A]) }
    :: d_step { state[B] == open && !installed[A] && !IS_OPEN -> state[B] = aborted }
    :: d_step { state[B] == open && IS_OPEN && pushes < 1 && !BLOCKS(A, bound[B] + ROOM) ->
           pushes++; read_ts[A] = (BUG == 3 -> read_ts[A] : MAX(read_ts[A], bound[B] + ROOM)); bound[B] = bound[B] + ROOM + 1 }
    od
}

init
{
    select (snapshot : 4 .. 7);
    atomic { run transaction(); run set(A); run set(B) }
    timeout;
    assert(has_read[A] && has_read[B] && state[A] != open && state[B] != open);
    assert(installed[A] == installed[B] && (!home_ts || installed[A] == home_ts));
    assert(saw[A] == saw[B] && saw[A] == (installed[A] && installed[A] <= snapshot))
}
