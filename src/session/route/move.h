// SPDX-License-Identifier: Apache-2.0
//
// Statements that find out while they run that they belong on another node. Such a statement raises
// STATUS_MOVE, is undone, and runs again there. Until it ends, it must do nothing that cannot be
// undone. Private to this layer.
#ifndef DBASPOT_SESSION_ROUTE_MOVE_H
#define DBASPOT_SESSION_ROUTE_MOVE_H

#include "session/session_int.h"

/* Before a statement of the client touches its transaction. */
void move_note_start(Session *session);
/* Lets the statement move to the node that leads the first shard that it uses, if all allows it.
   `plan` is NULL for CALL. */
void move_offer(Session *session, const Run *run, const PlannedStatement *plan);
/* Whether the running statement may still move. */
bool move_is_possible(const Session *session);
/* Before something that only the leader can do, or that cannot be undone. On a follower that
   coordinates, it raises STATUS_MOVE. Elsewhere the statement stays where it is from now on. */
Status move_to_leader(Session *session, Ctx *ctx);
/* Whether move_take will succeed. */
bool move_can_take(Session *session);
/* After the statement has failed. True: it did so to move, and the request ends without an error;
   see session_take_route. */
bool move_take(Session *session);
/* The same for a statement on its own that a change of leader has interrupted, also in its
   commit. It starts over on the leader, once there is one. */
bool move_after_leader_change(Session *session);

#endif
