/* SPDX-License-Identifier: Apache-2.0

   One set makes a promise to each of two commit logs (src/shard/set/promises.h). It lists and unlists them, and fails over
   twice, losing the undurable end of its log. A log commits a record, or prepares it for the home group to decide.
   promise.pml covers the failover of a log, and readers. -DBUG=n plants a bug that must be found. */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define KEPT(ts) ((ts) > last -> 0 : (ts))

mtype = { none, open, committed };

/* The set. Transaction i goes through log i. */
byte last, durable, failures, others, listed[2], unlisted[2], bound[2], installed[2], fetched[2];
mtype state[2] = none;
bool serves = true, branch[2] = true, is_answered[2];
/* The logs. */
byte promised[2], record[2];
bool name_is_open[2] = true, is_prepared[2], is_fenced[2];

#define IS_LISTED(i) (listed[i] && !unlisted[i])
#define BLOCKS(i, ts) (state[i] != none && bound[i] <= (ts))
#define IS_FREE (!BLOCKS(0, last + 1) && !BLOCKS(1, last + 1))
#define HAS_ANSWER(i) (!IS_LISTED(i) || is_answered[i])

inline install(i, ts) { last = ts; installed[i] = ts; state[i] = none }
inline replay(i) { if :: fetched[i] > last -> install(i, fetched[i]) :: else fi; fetched[i] = 0 }
/* Each log has timestamps of its own. */
inline decide(i, delay) { record[i] = (promised[i] / 2 + 1 + delay) * 2 + i; name_is_open[i] = false; is_prepared[i] = false }

proctype transaction(byte i)
{
end: do
    :: d_step { branch[i] && !listed[i] && IS_FREE -> last++; listed[i] = last }
    :: d_step { branch[i] && IS_LISTED(i) && listed[i] <= durable -> branch[i] = false; state[i] = open; bound[i] = last + 3; promised[i] = bound[i] }
    :: d_step { serves && IS_LISTED(i) && !branch[i] && (state[i] == none || BUG == 1) && IS_FREE -> last++; unlisted[i] = last }
    :: d_step { state[i] == open && record[i] -> state[i] = committed; bound[i] = record[i] }
    :: d_step { state[i] == open && !name_is_open[i] && !record[i] -> state[i] = none }
    :: d_step { state[i] == committed && (!BLOCKS(1 - i, bound[i]) || BUG == 2) -> assert(bound[i] > last); install(i, bound[i]) }
    /* The log. */
    :: d_step { promised[i] && name_is_open[i] && (is_prepared[i] || !is_fenced[i]) -> decide(i, 0) }
    :: d_step { promised[i] && name_is_open[i] && (is_prepared[i] || !is_fenced[i]) -> decide(i, 2) }
    :: d_step { promised[i] && name_is_open[i] && !is_prepared[i] && (!is_fenced[i] || BUG == 3) -> is_prepared[i] = true }
    :: d_step { name_is_open[i] -> name_is_open[i] = false; is_prepared[i] = false }
    /* The new leader's question. */
    :: d_step { !serves && IS_LISTED(i) && !is_fenced[i] -> is_fenced[i] = true }
    :: d_step { !serves && IS_LISTED(i) && is_fenced[i] && !is_answered[i] && (!is_prepared[i] || BUG == 4) ->
           is_answered[i] = true; fetched[i] = record[i];
           if :: BUG == 5 -> replay(i) :: else fi }
    od
}

proctype set()
{
    byte i;
end: do
    :: d_step { durable < last -> durable = last }
    :: d_step { (serves || BUG == 6) && others < 1 && IS_FREE -> others++; last = (serves -> last + 1 : last + 9) }
    :: d_step { failures < 2 ->
           failures++; last = durable; serves = false;
           for (i : 0 .. 1) {
               branch[i] = false; state[i] = none; is_answered[i] = false; fetched[i] = 0;
               installed[i] = KEPT(installed[i]); listed[i] = KEPT(listed[i]); unlisted[i] = KEPT(unlisted[i])
           }
           i = 0 }
    :: d_step { !serves && HAS_ANSWER(0) && HAS_ANSWER(1) ->
           if :: fetched[0] < fetched[1] -> replay(0); replay(1) :: else -> replay(1); replay(0) fi;
           serves = true }
    od
}

init
{
    atomic { run set(); run transaction(0); run transaction(1) }
    timeout;
    assert(serves && installed[0] == record[0] && installed[1] == record[1])
}
