/* SPDX-License-Identifier: Apache-2.0

   A follower's snapshots (src/shard/delegate/read_time.c, holds.c). The follower leads set 0, and another
   node leads set 1. Others commit in both, at timestamps that the leader's clock covers (SHARD-8) and the
   follower's may not. A statement with routines reads both sets at the follower's clock. A REPEATABLE READ
   transaction asks the leader, and later moves there, while renewals that it overtook are still on their way.
   If set 1 has all rows of its database, it asks that set instead, and relies on the renewals' hold. So does one
   that takes the leader's clock from a bound (clock_bound.pml).
   -DBUG=n plants a bug that must be found. */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define LIMIT 4
#define NONE 255

byte clock = 1, follower_now = 1;
byte latest[2];
/* The snapshot, and the commits that were acknowledged before it was taken. */
byte snapshot, before[2];
bool is_exact, is_repeatable, was_behind, has_read[2];
/* The follower's hold, a renewal on its way, and what the leader knows and has pruned. */
byte hold = NONE, number, sent_hold, sent_number, known_hold = NONE, known_number, pruned;
bool is_sent, asks_history, has_history, is_placed;

inline note_commits()
{
    before[0] = latest[0]; before[1] = latest[1]; has_read[0] = false; has_read[1] = false
}

active proctype all()
{
end: do
    :: d_step { clock < LIMIT -> clock++; latest[0] = clock }
    :: d_step { clock < LIMIT -> clock++; latest[1] = clock }
    :: d_step { follower_now < clock -> follower_now++ }
    /* A statement with routines. */
    :: d_step { !snapshot && !was_behind -> snapshot = MAX(follower_now, (BUG == 1 -> 0 : latest[0])); note_commits() }
    :: d_step { !snapshot && was_behind -> snapshot = clock; note_commits(); is_exact = true }
    :: d_step { snapshot && !has_read[0] && !is_placed -> has_read[0] = true }
    :: d_step { snapshot && !has_read[1] && (is_exact || latest[1] <= snapshot || BUG == 2) -> has_read[1] = true }
    :: d_step { snapshot && !has_read[1] && !is_exact && latest[1] > snapshot ->
        snapshot = 0; was_behind = true; has_read[0] = false }
    /* REPEATABLE READ. Its request carries the hold, which is at or below the answer. */
    :: d_step { !snapshot && !was_behind ->
        hold = follower_now; number++; known_hold = hold; known_number = number;
        snapshot = (BUG == 3 -> MAX(follower_now, latest[0]) : clock); note_commits();
        is_exact = true; is_repeatable = true }
    :: d_step { !snapshot && !was_behind && has_history ->
        hold = follower_now; snapshot = MAX(follower_now, (BUG == 5 -> 0 : latest[1])); note_commits();
        is_exact = true; is_repeatable = true; is_placed = true }
    :: d_step { !snapshot && !was_behind && (has_history || BUG == 7) ->
        hold = (BUG == 8 -> NONE : follower_now); snapshot = clock; note_commits(); is_exact = true; is_repeatable = true }
    :: d_step { !is_sent -> is_sent = true; sent_hold = hold; sent_number = number; asks_history = false; has_history = has_history && BUG == 6 }
    :: d_step { !is_sent -> is_sent = true; sent_hold = MIN(hold, follower_now); sent_number = number; asks_history = true }
    :: d_step { is_sent ->
        is_sent = false; has_history = asks_history; follower_now = (asks_history -> clock : follower_now);
        known_hold = (sent_number >= known_number || BUG == 4 -> sent_hold : known_hold) }
    :: d_step { pruned < clock && pruned < known_hold -> pruned++ }
    /* A snapshot has all acknowledged commits of the sets that it reads, and the leader can still read at it. */
    :: d_step { (has_read[0] && before[0] > snapshot) || (has_read[1] && before[1] > snapshot) ||
        (is_repeatable && pruned > snapshot) -> assert(false) }
    od
}
