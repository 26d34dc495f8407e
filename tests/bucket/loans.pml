/* SPDX-License-Identifier: Apache-2.0
 *
 * One object that a move lends to another set (src/bucket/member/loans.c). The source can drop it at any time. The
 * target's leader commits its name and can then compact it away. A follower applies that commit whenever it likes, and
 * again after a rebase on an earlier checkpoint. The head keeps no history, and everybody can pause for ever.
 *
 * Nothing may be deleted that a replica of the target names (OBJ-10).
 * Planted bugs:
 *   1  the target does not ask the source again after it has written the loan
 *   2  the loan ends although a follower holds an earlier checkpoint
 *   3  a checkpoint lists its objects only at its end
 *   4  a checkpoint gets its number at its end
 *   5  the loan ends before the head has a later checkpoint
 */
#define CHECKPOINTS 3

bit at_source = 1, is_deleted;
bit is_referenced, at_leader, is_committed, at_follower, has_applied;

/* Of each checkpoint: whether its list has the object, whether it has the commit, and whether it has the file. */
bit lists[CHECKPOINTS], covers[CHECKPOINTS], has_file[CHECKPOINTS];
byte next = 1, newest;

/* The root. A loan is the number of the first checkpoint that accounts for the object, and holds are a bit mask. */
byte loan, held;
bit is_stale[2];

#define write_root is_stale[0] = true; is_stale[1] = true
#define check assert(!(is_deleted && (at_leader || at_follower)))

active proctype follower()
{
    byte base;
end:
    do
    :: atomic { held && is_committed && !has_applied -> has_applied = true; at_follower = true; check }
    :: is_stale[_pid] = false;
       base = newest;
       if
       :: atomic { !is_stale[_pid] -> write_root; held = held | (1 << base) };
          atomic { has_applied = covers[base]; at_follower = has_file[base]; check };
          atomic { write_root; held = 1 << base }
       :: else
       fi
    od
}

active proctype collector()
{
    byte its_loan, kept, i;
    bit is_marked;
end:
    do
    :: atomic { is_stale[_pid] = false; its_loan = loan; kept = held };
       atomic {
           if
           :: (newest >= its_loan || BUG == 5) && ((kept & ((1 << its_loan) - 1)) == 0 || BUG == 2) -> its_loan = 0
           :: else
           fi;
           is_marked = its_loan || lists[newest];
           for (i : 0 .. CHECKPOINTS - 1) {
               is_marked = is_marked || ((kept & (1 << i)) && lists[i])
           }
           kept = 0
       };
       is_marked = is_marked || at_source;
       if
       :: atomic { !is_stale[_pid] -> write_root; loan = its_loan };
          atomic { is_deleted = is_deleted || !is_marked; check }
       :: else
       fi
    od
}

active proctype source()
{
    at_source = false
}

active proctype leader()
{
    byte from;

    is_referenced = true;
    from = next;
    atomic { write_root; loan = from };
    if
    :: at_source || BUG == 1 -> atomic { at_leader = true; check }; is_committed = true
    :: skip /* the step fails */
    fi;
    atomic { at_leader = false; is_referenced = false }
}

active proctype publisher()
{
    byte id;

    for (id : 1 .. CHECKPOINTS - 1) {
        next = next + (BUG != 4);
        lists[id] = is_referenced && BUG != 3;
        atomic { covers[id] = is_committed; has_file[id] = is_committed && at_leader };
        next = next + (BUG == 4);
        lists[id] = lists[id] || has_file[id] || is_referenced;
        newest = id
    }
}
