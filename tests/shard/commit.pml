/* SPDX-License-Identifier: Apache-2.0

   Commit and recovery across sets (src/shard/coord/remote_commit.c, src/shard/set/order.c).
   Transaction X commits in two phases in sets 0 and 1, transaction Y in one phase in set 0, and a
   reader looks at both sets at one snapshot. The home group and a set each fail over once, at any
   step, and lose the undurable end of their logs. -DBUG=n plants a bug that must be found. */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define ROOM 2
#define CEILING 6

mtype = { none, open, committed, aborted };

/* The home group. */
byte clock, home_last, home_durable, published;
bool home_failed, has_ticked;
/* X at the coordinator. */
bool x_open = true, x_replied[2];
byte x_record;
/* Y at the coordinator. */
bool y_sent, y_waiting, y_branch, y_acknowledged;
byte y_floor, y_limit;
/* The sets: their logs, and what their leaders know. */
byte last[2], durable[2], x_prepared[2], x_installed[2], y_installed;
byte read_ts[2], bound[2], pushes;
mtype x_state[2] = none;
bool set_failed, x_lost[2];
/* The reader. */
byte snapshot, snapshot_home;
bool has_snapshot, is_void, must_see_x, must_see_y, read_x[2], saw_x[2], read_y, saw_y;

#define BLOCKS(s, ts) ((x_state[s] == open || x_state[s] == committed) && bound[s] <= (ts))
#define X_IS_DURABLE (x_record && x_record <= home_durable)
#define Y_TS (MAX(MAX(last[0], read_ts[0]), y_floor) + 1)

inline append(s, ts) { assert(ts > last[s]); last[s] = ts }
inline home_commit() { clock++; home_last = clock }

proctype set(byte s)
{
end: do
    :: d_step { !x_prepared[s] && !x_lost[s] ->
           last[s]++; x_prepared[s] = last[s]; x_state[s] = open; bound[s] = MAX(last[s], read_ts[s]) + ROOM }
    :: d_step { durable[s] < last[s] -> durable[s] = last[s] }
    :: d_step { x_open && x_prepared[s] && !x_lost[s] && !x_replied[s] && (x_prepared[s] <= durable[s] || BUG == 1) ->
           x_replied[s] = true; clock = MAX(clock, bound[s]) }
    /* The decision, or the answer to a push. */
    :: d_step { x_state[s] == open && (X_IS_DURABLE || (BUG == 2 && x_record)) ->
           assert(x_record >= bound[s]); x_state[s] = committed; bound[s] = x_record }
    :: d_step { x_state[s] == open && !x_open && !x_record -> x_state[s] = aborted }
    :: d_step { x_state[s] == open && x_open && pushes < 1 ->
           pushes++; bound[s] = MAX(bound[s], snapshot) + ROOM; clock = (BUG == 3 -> clock : MAX(clock, bound[s])) }
    :: d_step { x_state[s] == committed -> append(s, bound[s]); x_installed[s] = last[s]; x_state[s] = none }
    :: d_step { s == 0 && y_branch && Y_TS <= y_limit && (!BLOCKS(0, Y_TS) || BUG == 4) ->
           y_installed = Y_TS; append(0, y_installed); y_branch = false }
    :: d_step { has_snapshot && !read_x[s] && (!BLOCKS(s, snapshot) || BUG == 5) ->
           read_ts[s] = snapshot; read_x[s] = true; saw_x[s] = x_installed[s] && x_installed[s] <= snapshot }
    :: d_step { s == 0 && has_snapshot && !read_y && (y_installed > snapshot || y_installed <= durable[0]) ->
           read_ts[0] = (BUG == 6 -> read_ts[0] : snapshot); read_y = true; saw_y = y_installed && y_installed <= snapshot }
    :: d_step { !set_failed ->
           set_failed = true; x_lost[s] = true; last[s] = durable[s]; read_ts[s] = 0; bound[s] = last[s] + 1;
           x_prepared[s] = (x_prepared[s] > last[s] -> 0 : x_prepared[s]);
           x_installed[s] = (x_installed[s] > last[s] -> 0 : x_installed[s]);
           x_state[s] = (x_prepared[s] && !x_installed[s] -> open : none);
           y_installed = (y_installed > last[0] -> 0 : y_installed);
           y_branch = y_branch && s != 0 }
    od
}

proctype coordinator()
{
end: do
    :: d_step { x_open && x_replied[0] && x_replied[1] -> home_commit(); x_record = clock; x_open = false }
    :: d_step { x_open -> x_open = false }
    :: d_step { !has_ticked -> has_ticked = true; clock = clock + ROOM; home_commit() }
    :: d_step { home_durable < home_last -> home_durable = home_last }
    :: d_step { !y_sent && home_durable == home_last ->
           y_sent = true; y_waiting = true; y_branch = true; y_floor = MAX(published, home_last); y_limit = home_durable + CEILING }
    :: d_step { y_waiting && y_installed && y_installed <= durable[0] ->
           y_waiting = false; y_acknowledged = true; published = y_installed; clock = MAX(clock, published) }
    :: d_step { !has_snapshot ->
           has_snapshot = true; snapshot = MAX(published, home_last); snapshot_home = home_last;
           must_see_x = X_IS_DURABLE; must_see_y = y_acknowledged }
    :: d_step { !home_failed ->
           home_failed = true; x_open = false; y_waiting = false; published = 0;
           x_record = (X_IS_DURABLE -> x_record : 0); is_void = snapshot_home > home_durable;
           clock = home_durable + (BUG == 7 -> 0 : CEILING); home_commit(); home_durable = home_last }
    od
}

init
{
    atomic { run coordinator(); run set(0); run set(1) }
    timeout;
    /* Nothing is left waiting, X is atomic, and nothing acknowledged is lost. */
    assert(read_x[0] && read_x[1] && read_y && x_state[0] != open && x_state[1] != open);
    assert(x_installed[0] == x_record && x_installed[1] == x_record);
    assert(!y_acknowledged || y_installed);
    /* The reader saw exactly its snapshot, which has all that was acknowledged before. */
    assert(is_void || (saw_x[0] == saw_x[1] && saw_x[0] == (must_see_x || (x_record && x_record <= snapshot))));
    assert(is_void || saw_y == (must_see_y || (y_installed && y_installed <= snapshot)))
}
