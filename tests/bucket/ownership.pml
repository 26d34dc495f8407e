/* SPDX-License-Identifier: Apache-2.0
 *
 * Ownership of a branch with commit_to = store (src/bucket/owner.c, open.c). Two servers take the head and commit. Any
 * step can be delayed for ever, which covers pauses and kills. A conditional write may be lost, may lose its reply, or
 * may arrive after its sender has gone on. No timer appears: waiting for a silent owner only avoids needless takeovers.
 *
 * The log is the set of commits that a head names. Planted bugs:
 *   1  the head is written without a condition
 *   2  a commit is acknowledged after a write whose reply was lost
 *   3  after a conflict, the owner adopts the head's tag without comparing the token
 *   4  a new owner keeps the log that it read first, when it tries again after a conflict
 */
#define SERVERS 2
#define COMMITS 2
#define WRITES  4

typedef Head { byte token; byte log; byte counter; bit released };

Head head;
byte acknowledged;

/* A write that is still on its way. */
Head late, late_expected;
bit has_late;

#define same(a, b) (a.token == b.token && a.log == b.log && a.released == b.released && a.counter == b.counter)

inline assign(to, from) { to.token = from.token; to.log = from.log; to.counter = from.counter; to.released = from.released }
inline clear(what) { what.token = 0; what.log = 0; what.counter = 0; what.released = 0 }

inline put_if(expected, wanted)
{
    if
    :: BUG == 1 || same(head, expected) -> assign(head, wanted); written = true
    :: BUG != 1 && !same(head, expected) -> written = false
    fi;
    assert((acknowledged & head.log) == acknowledged)
}

/* `written` is true only if the server knows it. */
inline write_head()
{
    atomic {
        writes++;
        desired.counter++;
        if
        :: put_if(seen, desired)
        :: put_if(seen, desired); written = (BUG == 2)
        :: written = (BUG == 2)
        :: !has_late -> has_late = true; assign(late, desired); assign(late_expected, seen); written = false
        fi
    }
}

active proctype network()
{
    bit written;
end:
    do
    :: atomic { has_late -> put_if(late_expected, late); has_late = false; written = false; clear(late); clear(late_expected) }
    od
}

active [SERVERS] proctype server()
{
    Head seen, desired;
    byte writes, commits, pending;
    bit written;

    atomic { assign(seen, head); assign(desired, head); desired.token = _pid; desired.released = false };
    do
    :: writes == WRITES -> break
    :: else ->
        write_head();
        if
        :: atomic {
            written ->
            assign(seen, desired);
            acknowledged = acknowledged | pending;
            assert((acknowledged & head.log) == acknowledged);
            if
            :: !desired.released && commits < COMMITS ->
                pending = 1 << ((_pid - 1) * COMMITS + commits); commits++; desired.log = desired.log | pending
            :: desired.released = true
            :: skip /* a renewal */
            fi
           }
        :: atomic {
            !written ->
            if
            :: head.token == _pid || BUG == 3 -> assign(seen, head)
            :: head.token != _pid && BUG != 3 && commits == 0 ->
                assign(seen, head); desired.counter = head.counter; desired.log = (BUG == 4 -> desired.log : head.log)
            :: else -> break
            fi
           }
        fi
    od
}
