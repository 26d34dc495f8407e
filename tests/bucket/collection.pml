/* SPDX-License-Identifier: Apache-2.0
 *
 * Collection beside uploads, checkpoints, the expiry of history, and branches (src/bucket/collect.c, publisher.c,
 * branch.c). The parent's owner uploads files in number order. Sets of objects are bit masks. Every process can pause
 * for ever at any step, and no clock appears (OBJ-5).
 *
 * Nothing may be deleted that a head or a branch's origin names, or that the owner can still read or publish.
 * Planted bugs:
 *   1  the collector does not write the root before it deletes
 *   2  it deletes objects that are not settled
 *   3  a branch is made from a head that was read before the root
 *   4  a checkpoint names only its own files, not all that the owner holds
 *   5  the origin leaves the root before the branch has a head
 *   6  the collector reads the heads before the root
 */
#define OBJECTS 3

byte stored, deleted;

/* The root. */
byte version;
bit has_parent = true, has_child;
byte origin;

/* The heads. */
byte newest, history, settled, child;
bit has_child_head;

/* What the owner has: all its objects, and those of them that are part of the database. */
byte held, live;

#define needed ((has_parent -> newest | history | held : 0) | (has_child -> (has_child_head -> child : 0) | origin : 0))
#define check assert((needed & deleted) == 0)

active proctype owner()
{
    byte next, names, bound, checkpoints;
end:
    do
    :: atomic { next < OBJECTS -> held = held | (1 << next); stored = stored | (1 << next); next++ }
    :: atomic { live != held -> live = held }
    :: atomic { held & (held - 1) -> held = held & (held - 1); live = live & held } /* a compaction drops the oldest */
    :: atomic { checkpoints < 2 -> checkpoints++; names = (BUG == 4 -> live : held); bound = next };
       atomic { history = history | newest; newest = names; settled = bound; names = 0; bound = 0; check }
    :: atomic { history -> history = 0 }
    od
}

active proctype brancher()
{
    byte seen, names;

    if
    :: BUG == 3 -> names = newest | history; seen = version
    :: else -> seen = version; names = newest | history
    fi;
    atomic {
        if
        :: seen == version && has_parent -> version++; has_child = true; origin = names; seen = 0; check
        :: else -> goto done
        fi
    };
    if
    :: BUG == 5 -> atomic { version++; origin = 0 }; atomic { child = names; has_child_head = true; check }
    :: else -> atomic { child = names; has_child_head = true; check }; atomic { version++; origin = 0 }
    fi;
    atomic { version++; has_parent = false };
done:
    skip
}

active [2] proctype collector()
{
    byte seen, marked, bound, garbage;
    bit saw_parent, saw_child;

    if
    :: BUG == 6 -> atomic { marked = newest | history | child; bound = settled }
    :: else
    fi;
    atomic { seen = version; saw_parent = has_parent; saw_child = has_child; marked = marked | origin };
    if
    :: BUG != 6 ->
        atomic { marked = marked | (saw_parent -> newest | history : 0); bound = settled };
        marked = marked | (saw_child -> child : 0)
    :: else
    fi;
    atomic {
        garbage = stored & ~marked & (saw_parent && BUG != 2 -> (1 << bound) - 1 : 255);
        marked = 0; bound = 0; saw_parent = 0; saw_child = 0
    };
    atomic {
        if
        :: BUG == 1
        :: BUG != 1 && garbage && seen == version -> version++
        :: else -> garbage = 0
        fi;
        seen = 0
    };
    atomic { deleted = deleted | garbage; stored = stored & ~garbage; garbage = 0; check }
}
