/* SPDX-License-Identifier: Apache-2.0

   Lending the next values of a sequence without a CACHE (src/shard/delegate/loans.c, counters.c). Two sessions of the
   borrowing node and one elsewhere draw values. A draw must return more than all draws that ended before it began.
   -DBUG=n plants a bug that must be found. */
#define BLOCK 3
#define DRAWS 2

byte last;             /* the sequence, on the leader */
byte lease = 1;        /* that the borrower holds */
bool is_lent;
byte next, left, replies; /* the borrower's block */
byte returned;         /* the greatest value so far */

inline finish(value, floor)
{
    assert(value > floor);
    returned = (value > returned -> value : returned);
    value = 0; floor = 0
}

active [2] proctype borrower()
{
    byte count, floor, value, asked_in, seen, size;

    for (count : 1 .. DRAWS) {
        if
        :: d_step { left > 0 -> floor = returned; value = next; next++; left--; finish(value, floor) }
        :: d_step { left == 0 -> floor = returned; asked_in = lease; seen = replies };
            /* The leader notes the loan, and then draws. */
            if
            :: d_step { asked_in == lease -> is_lent = true; size = BLOCK }
            :: size = 1
            fi;
            d_step { value = last + 1; last = last + size };
            d_step {
                if
                :: (asked_in == lease || BUG == 1) && (seen == replies || BUG == 2) && size > 1 -> next = value + 1; left = size - 1
                :: else -> left = (BUG == 3 -> left : 0)
                fi;
                replies++;
                asked_in = 0; seen = 0; size = 0;
                finish(value, floor)
            }
        fi
    }
}

/* On the leader, or through it. Ending the lease drops the borrower's block. */
active proctype other()
{
    byte count, floor, value;
    bool must_recall;

    for (count : 1 .. DRAWS) {
        d_step { floor = returned; must_recall = is_lent };
        d_step { last++; value = last };
        must_recall = (BUG == 4 -> must_recall : is_lent);
        if
        :: d_step { must_recall -> lease++; is_lent = false; left = 0 }
        :: else
        fi;
        d_step { must_recall = false; finish(value, floor) }
    }
}
