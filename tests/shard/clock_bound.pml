/* SPDX-License-Identifier: Apache-2.0

   Exact snapshots without a call to the home leader (src/shard/delegate/clock.c, clock_bound.c). A follower renews its
   delegation, and any message is delayed for any time. In each step of time the leader's clock gains between SLOW and FAST.
   Its wall clock can step ahead or back, its lease can run out or be handed over, and the next leader starts far ahead.
   One of the follower's two clocks can fail: its boot clock stands still, or its wall clock is shifted.
   The follower takes a snapshot from its upper bound. Its lower bound lags by any amount, as in delegation.pml.
   -DBUG=n plants a bug that must be found. */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define STEPS 4
#define SLOW 1
#define FAST 2
#define LEASE 2
#define JUMP 8

mtype = { level, ahead, jumped, idle, sent, answered, sound, frozen, shifted };
byte now;
/* The leader. While its wall clock is `ahead`, its clock is due to jump. */
byte clock = 1, lease_until = LEASE, bounded_until;
mtype wall = level;
bool has_successor, is_recalled;
/* The follower's clocks, and its renewal. */
byte boot_now, wall_now = 2;
mtype fault = sound, renewal = idle;
byte sent_boot, sent_wall, reply_clock, reply_length;
/* Its upper bound: the renewal that it comes from, and its end. */
byte from_clock, from_boot, from_wall, until_boot, until_wall;

#define SINCE(b, w) (BUG == 1 -> boot_now - (b) : (BUG == 2 -> wall_now - (w) : MAX(boot_now - (b), wall_now - (w))))
#define UPPER_OF(c, b, w) ((c) + (BUG == 3 -> SLOW : FAST) * SINCE(b, w))
#define UPPER UPPER_OF(from_clock, from_boot, from_wall)
#define HAS_BOUND (boot_now < until_boot && (wall_now < until_wall || BUG == 4))
/* The greatest commit that can have been acknowledged. Those in sets are at or below the clock (SHARD-8). */
#define ACKNOWLEDGED (has_successor -> 100 : (wall == ahead && BUG == 10 -> clock + JUMP : clock))

inline pass(gain)
{
    now++; clock = clock + gain; wall_now++;
    boot_now = boot_now + (fault == frozen -> 0 : 1)
}

inline drop_bound()
{
    from_clock = 0; from_boot = 0; from_wall = 0; until_boot = 0; until_wall = 0
}

/* An earlier bound stays if it is tighter and has not run out, since then the clock has not jumped. */
inline take_reply()
{
    if
    :: BUG == 5 -> sent_boot = boot_now; sent_wall = wall_now
    :: else
    fi;
    if
    :: (BUG == 6 -> from_clock : HAS_BOUND) && UPPER < UPPER_OF(reply_clock, sent_boot, sent_wall)
    :: else -> from_clock = reply_clock; from_boot = sent_boot; from_wall = sent_wall
    fi;
    if
    :: reply_length -> until_boot = sent_boot + reply_length; until_wall = sent_wall + reply_length
    :: else -> drop_bound()
    fi;
    renewal = idle; sent_boot = 0; sent_wall = 0; reply_clock = 0; reply_length = 0
}

active proctype all()
{
    byte awaited;

end: do
    :: d_step { now < STEPS -> pass(SLOW) }
    :: d_step { now < STEPS -> pass(FAST) }
    :: d_step { fault == sound -> fault = frozen }
    :: d_step { fault == sound -> fault = shifted; wall_now = wall_now + 2 }
    :: d_step { fault == sound -> fault = shifted; wall_now = wall_now - 2 }
    /* A renewal. Its bound lasts as long as the leader's lease, and none is given while a jump is due. */
    :: d_step { renewal == idle -> renewal = sent; sent_boot = boot_now; sent_wall = wall_now }
    :: d_step { renewal == sent && now < lease_until && !is_recalled ->
        renewal = answered; reply_clock = clock;
        reply_length = (wall == ahead -> 0 : (BUG == 7 -> LEASE : lease_until - now));
        bounded_until = MAX(bounded_until, now + reply_length) }
    :: d_step { renewal == answered && !is_recalled -> take_reply() }
    /* The leader's clock jumps only when all bounds have run out. */
    :: d_step { wall == level -> wall = ahead }
    :: d_step { wall == ahead && (now >= bounded_until || BUG == 8) -> wall = jumped; clock = clock + JUMP }
    /* Its lease. A planned transfer gives that up, after a recall. */
    :: d_step { !has_successor && lease_until -> lease_until = now + LEASE }
    :: d_step { !is_recalled -> is_recalled = true; drop_bound() }
    :: d_step { is_recalled || BUG == 9 -> lease_until = 0 }
    :: d_step { !has_successor && now >= lease_until -> has_successor = true }
    /* The snapshot takes the upper bound, which covers all acknowledged commits (SHARD-30). Nothing else matters afterwards. */
    :: d_step { HAS_BOUND -> awaited = UPPER; assert(awaited >= ACKNOWLEDGED); drop_bound() }; break
    od;
    /* It waits until the lower bound has passed that. A commit in a set that it has read comes above it, and must
       still be covered by the leader's clock (SHARD-8). A later commit in the home group takes that clock, and not
       the wall time, so the snapshot does not see it after a move to the leader. */
    do
    :: clock < awaited -> clock++
    :: clock >= awaited || BUG == 11 -> break
    od;
    assert(awaited <= clock);
    assert(awaited <= (BUG == 12 -> clock - 1 : clock))
}
