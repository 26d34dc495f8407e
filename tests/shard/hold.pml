/* SPDX-License-Identifier: Apache-2.0

   A prepared transaction in one set (src/shard/coord/remote_hold.c, set/order.c). The set commits others past it while it is
   held. COMMIT PREPARED resumes it and logs a record, or fails and is tried again. Both the set and the home group change
   their leaders, whose predecessors go on answering. The set's log must stay in timestamp order (SHARD-1, SHARD-15).
   -DBUG=n plants a bug that must be found. */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define LIMIT 6
#define OPEN 1
#define HELD 2

/* The set: its log, and the entry at its leader. */
byte last, state = OPEN, bound = 1;
bool is_resumed, is_asking, has_old_set_leader;
byte old_bound, answer, answer_bound;
/* The home group. */
byte clock, resumed_bound, commit_ts;
bool is_open, has_old_home_leader;

active proctype all()
{
end: do
    /* Another transaction commits in the set. */
    :: d_step { last < LIMIT && (state == HELD || last + 1 < bound) -> last++ }
    /* A push, its answer, and the answer's arrival. */
    :: d_step { !is_asking -> is_asking = true; is_resumed = false; answer = 0 }
    :: d_step { is_asking && !answer && !commit_ts && is_open && clock < LIMIT ->
        clock = MAX(clock, last) + 1; answer = OPEN; answer_bound = clock + 1 }
    :: d_step { is_asking && !answer && !commit_ts && (!is_open || (BUG == 1 && has_old_home_leader)) -> answer = HELD }
    :: d_step { answer ->
        if
        :: state == OPEN && (!is_resumed || BUG == 2) -> state = answer; bound = MAX(bound, answer_bound)
        :: else
        fi;
        is_asking = false; answer = 0; answer_bound = 0 }
    /* COMMIT PREPARED. */
    :: d_step { !is_open && !commit_ts -> is_open = true; resumed_bound = 0 }
    :: d_step { is_open && !resumed_bound ->
        resumed_bound = MAX(bound, last + 1);
        bound = (state == HELD -> resumed_bound : bound);
        state = (BUG == 4 -> state : OPEN); is_resumed = true }
    :: d_step { is_open && !resumed_bound && has_old_set_leader && BUG == 3 -> resumed_bound = old_bound }
    :: d_step { is_open && resumed_bound && !commit_ts -> commit_ts = MAX(clock + 1, resumed_bound) }
    :: d_step { is_open && !commit_ts -> is_open = false }
    /* New leaders. That of the set inherits the transaction as open. */
    :: d_step { !has_old_home_leader && !commit_ts -> has_old_home_leader = true; is_open = false }
    :: d_step { !has_old_set_leader ->
        has_old_set_leader = true; old_bound = last + 1;
        state = OPEN; bound = last + 1; is_asking = false; answer = 0; answer_bound = 0; is_resumed = false }
    :: d_step { commit_ts && (state != OPEN || commit_ts < bound || commit_ts <= last) -> assert(false) }
    od
}
