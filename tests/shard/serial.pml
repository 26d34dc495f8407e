/* SPDX-License-Identifier: Apache-2.0

   SERIALIZABLE across two sets (src/shard/coord/remote_serial.c, src/txn/serial.c). Key k is in set k. Transaction 0 reads
   key 1 and writes key 0, so both sets prepare it. Transaction 1 does the opposite, or only writes key 1 and commits in one
   phase. A set can change its leader, which knows the prepared transactions but not the recent commits. Nobody may commit a
   write to a key between the snapshot and the commit of one who has read it (SHARD-16). -DBUG=n plants a bug that must be
   found. */
byte clock = 1;
byte snapshot[2], commit_ts[2];
bool is_blind, has_failed[2];
/* By set. */
byte newest[2], remembered[2], floor[2];
bool has_reader[2], has_writer[2];

#define IS_UNCHANGED(t, k) (remembered[k] <= snapshot[t] && (floor[k] <= snapshot[t] || BUG == 1))
#define IS_OPEN(t) (snapshot[t] && !commit_ts[t] && !has_failed[t])

inline install(k, ts)
{
    newest[k] = ts; remembered[k] = ts
}

active [2] proctype transaction()
{
    byte t = _pid, read = 1 - _pid;

end: do
    :: d_step { !snapshot[t] -> snapshot[t] = clock }
    :: d_step { t == 1 && !snapshot[t] -> snapshot[t] = clock; is_blind = true }
    :: d_step { IS_OPEN(t) && t == 1 && is_blind && (!has_reader[t] || BUG == 2) ->
        clock++; commit_ts[t] = clock; install(t, clock) }
    /* The two prepares, in either order, and the record. */
    :: d_step { IS_OPEN(t) && !(t == 1 && is_blind) && !has_reader[read] && IS_UNCHANGED(t, read) &&
        (!has_writer[read] || BUG == 3) -> has_reader[read] = true }
    :: d_step { IS_OPEN(t) && !(t == 1 && is_blind) && !has_writer[t] && (!has_reader[t] || BUG == 4) -> has_writer[t] = true }
    :: d_step { IS_OPEN(t) && (has_reader[read] || BUG == 5) && has_writer[t] -> clock++; commit_ts[t] = clock }
    :: d_step { IS_OPEN(t) -> has_failed[t] = true }
    /* The sets learn the outcome. */
    :: d_step { has_writer[t] && !IS_OPEN(t) ->
        has_writer[t] = false;
        if :: commit_ts[t] -> install(t, commit_ts[t]) :: else fi }
    :: d_step { has_reader[read] && !IS_OPEN(t) -> has_reader[read] = false }
    /* A new leader of set t. */
    :: d_step { remembered[t] -> remembered[t] = 0; floor[t] = newest[t] }
    :: d_step { commit_ts[t] && !(t == 1 && is_blind) && commit_ts[read] > snapshot[t] && commit_ts[read] < commit_ts[t] ->
        assert(false) }
    od
}
