/* SPDX-License-Identifier: Apache-2.0
 *
 * Collection beside the replicas of a cluster (src/bucket/member/). Each of two nodes has a directory that names some
 * objects. They take the head in turn, upload, publish and rebase, and can pause for ever at any step. A node that has
 * lost the head does not know it. Sets of objects are bit masks, and the head keeps no history.
 *
 * Nothing may be deleted that the head or a directory names (OBJ-8).
 * Planted bugs:
 *   1  a node that rebases adds no hold
 *   2  a leader uploads without holding its epoch
 *   3  a node gives up its old hold before its directory is rebuilt
 *   4  a leader renews its holds without checking that the head is its own
 */
#define EPOCHS 2

byte stored = 1, deleted, next = 1;

/* The root. A hold on an epoch keeps whatever is uploaded in it. */
bit is_stale[3]; /* for each process: the root has been written since it read it */
byte held[2] = 1, held_epochs[2];

/* The head. Objects are settled in the order of their epochs, and then of their uploads. */
byte epoch, newest = 1, settled_epoch, settled = 1;

byte directory[2] = 1;
byte of_epoch[EPOCHS + 1];

#define write_root is_stale[0] = true; is_stale[1] = true; is_stale[2] = true
#define check assert(((newest | directory[0] | directory[1]) & deleted) == 0)

active [2] proctype node()
{
    byte own, names, bound;
    bit has_uploaded, has_published, has_rebased;
end:
    do
    :: atomic { epoch == _pid -> epoch++; own = epoch };
       atomic { write_root; held_epochs[_pid] = held_epochs[_pid] | (BUG == 2 -> 0 : 1 << own) }
    :: atomic { own && !has_uploaded -> /* an upload, which may replace the other files */
           if
           :: directory[_pid] = 0
           :: skip
           fi;
           directory[_pid] = directory[_pid] | (1 << next);
           stored = stored | (1 << next);
           of_epoch[own] = of_epoch[own] | (1 << next);
           has_uploaded = true;
           next++
       }
    :: atomic { own && !has_published -> has_published = true; names = directory[_pid]; bound = (1 << next) - 1 };
       atomic {
           if
           :: own == epoch -> newest = names; settled_epoch = own; settled = bound; check
           :: else
           fi;
           names = 0; bound = 0
       };
       is_stale[_pid] = false;
       atomic {
           if
           :: own == epoch || BUG == 4 -> names = newest
           :: else
           fi
       };
       atomic {
           if
           :: names && !is_stale[_pid] ->
               write_root; held[_pid] = names; held_epochs[_pid] = held_epochs[_pid] & (1 << own)
           :: else
           fi;
           names = 0; is_stale[_pid] = true
       }
    :: atomic { !has_rebased -> has_rebased = true; own = 0 };
       is_stale[_pid] = false;
       names = newest;
       atomic {
           if
           :: !is_stale[_pid] -> write_root; held[_pid] = (BUG == 3 -> 0 : held[_pid]) | (BUG == 1 -> 0 : names)
           :: else -> names = 0
           fi;
           is_stale[_pid] = true
       };
       if
       :: names ->
           atomic { directory[_pid] = names; check };
           atomic { write_root; held[_pid] = held[_pid] & names; held_epochs[_pid] = 0; names = 0 }
       :: else
       fi
    od
}

active proctype collector()
{
    byte marked, epochs, garbage, i;

    atomic { is_stale[_pid] = false; marked = held[0] | held[1]; epochs = held_epochs[0] | held_epochs[1] };
    atomic {
        marked = marked | newest;
        garbage = 1;
        for (i : 1 .. EPOCHS) {
            if
            :: i != epoch && (epochs & (1 << i))
            :: else -> garbage = garbage | (of_epoch[i] & (i < settled_epoch -> 255 : (i == settled_epoch -> settled : 0)))
            fi
        }
        garbage = garbage & stored & ~marked;
        marked = 0; epochs = 0; i = 0
    };
    atomic {
        if
        :: !is_stale[_pid] -> write_root
        :: else -> garbage = 0
        fi;
        is_stale[_pid] = true
    };
    atomic { deleted = garbage; check }
}
