/* SPDX-License-Identifier: Apache-2.0

   A shard move (src/shard/balance/move.c) beside two writers, which each increment a row, and a
   reader. Commits are atomic here; commit.pml shows that they are. A writer may release its lock in
   the home group before its set has installed its commit, and so may the mover, whose last rows
   have no locks. A writer either reads at a snapshot or fetches its row under the lock. The source
   and the coordinator each fail over once.
   -DBUG=n plants a bug that must be found. */
#define KEYS 2
#define ROW(piece, key) rows[(piece) * KEYS + (key)]

byte rows[2 * KEYS];  /* of the source and the target */
byte truth[KEYS];     /* committed increments */
bit map;              /* the piece that has the shard */
byte intents;         /* writers with the map's lock */
bool is_locked;       /* by the mover */
bool row_locked[2 * KEYS], uninstalled[2 * KEYS];
bool is_watching, is_dirty[KEYS], is_abandoned, is_dropped;
byte staged[KEYS];    /* the switch's rows for the target */
bool is_staged[KEYS];
#define SETTLED(piece, key) (!uninstalled[(piece) * KEYS + (key)] && !((piece) && is_staged[key]))
byte old_snapshots;   /* from before the switch */

active [2] proctype writer()
{
    bit seen, piece, key, fetches;
    byte value;

    if :: key = 0 :: key = 1 fi;
    if :: fetches = 0 :: fetches = 1 fi;
again:
    atomic { fetches || SETTLED(map, key) -> seen = map; value = ROW(map, key) };
    atomic { !is_locked -> intents++; piece = (BUG == 1 -> seen : map) };
    atomic { !row_locked[piece * KEYS + key] && (!(piece && is_staged[key]) || BUG == 7) -> /* SHARD-19 */
        value = (fetches -> ROW(piece, key) : value);
        if
        :: piece != seen || ROW(piece, key) != value -> intents--; goto again
        :: else -> row_locked[piece * KEYS + key] = true
        fi };
    atomic { truth[key]++; uninstalled[piece * KEYS + key] = true; intents-- };
    atomic { ROW(piece, key) = value + 1; is_dirty[key] = is_dirty[key] || (is_watching && piece == 0);
             uninstalled[piece * KEYS + key] = false; row_locked[piece * KEYS + key] = false }
}

active proctype reader()
{
    bit piece;

    atomic { SETTLED(map, 0) -> piece = map; old_snapshots = !map; assert(ROW(piece, 0) == truth[0]) };
    atomic { assert(piece || !is_dropped); old_snapshots = 0 }
}

inline copy(key)
{
    atomic { !uninstalled[key] -> value = ROW(0, key) };
    if :: atomic { is_switching -> staged[key] = value; is_staged[key] = true } :: else -> ROW(1, key) = value fi
}

inline install(key) { ROW(1, key) = (is_staged[key] -> staged[key] : ROW(1, key)); is_staged[key] = false }

inline catch_up()
{
    atomic { (!uninstalled[0] && !uninstalled[1]) || BUG == 2 ->
             is_abandoned = is_abandoned || (!is_watching && BUG != 3);
             keys[0] = is_dirty[0]; keys[1] = is_dirty[1]; is_dirty[0] = false; is_dirty[1] = false };
    if :: keys[0] -> copy(0) :: else fi;
    if :: keys[1] -> copy(1) :: else fi
}

active proctype mover()
{
    bool keys[KEYS], is_switching;
    byte value;

    do
    :: map == 0 ->
        atomic { ROW(1, 0) = 0; ROW(1, 1) = 0; is_abandoned = false; is_watching = BUG != 4 };
        copy(0); copy(1);
        is_watching = is_watching || BUG == 4;
        catch_up();
        atomic { intents == 0 || BUG == 5 -> is_locked = true; is_switching = true };
        catch_up();
        atomic { map = !is_abandoned; is_locked = false; is_switching = false };
        atomic { install(0); install(1) }
    :: else -> break
    od;
    atomic { old_snapshots == 0 || BUG == 6 -> is_dropped = true }
}

active proctype source_failover() { atomic { is_watching = false; is_dirty[0] = false; is_dirty[1] = false } }
active proctype coordinator_failover() { atomic { is_abandoned = true; is_locked = false } }

init
{
    timeout;
    assert(is_dropped && truth[0] + truth[1] == 2 && ROW(1, 0) == truth[0] && ROW(1, 1) == truth[1])
}
