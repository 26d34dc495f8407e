/* SPDX-License-Identifier: Apache-2.0

   Delegation (src/shard/delegate/). A follower's transaction F locks a table under its delegation and
   commits in one phase, or through its proxy. Meanwhile the leader takes a snapshot, recalls the
   lease of F's database or the whole epoch, and runs DDL that reads the table. The epoch is renewed once, for other
   databases too. Any message is delayed for any time. Time advances
   in steps of 4; the follower's clock lags by any amount. -DBUG=n plants a bug that must be found. */
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define EXPIRY 12
#define RENEWED_EXPIRY 20
#define LIMIT 24
#define WINDOW 8

byte now = 4, published;
/* The leader. */
byte granted_until = EXPIRY;
bool in_epoch = true, has_lease = true, recall_sent, has_proxy, ddl_locked, ddl_has_read, ddl_saw_f;
byte ddl_ts;
/* The follower, and its answer to the recall. */
byte follower_now, valid_until = EXPIRY;
bool is_recalled, f_open, f_ended, f_committing, f_acknowledged, has_doubts;
bool answered, answer_claims, answer_doubts;
mtype = { unasked, keeps_lease, omits_lease, arrived };
mtype renewal = unasked;
/* The set, and the commit on its way there. */
byte read_ts, f_ts, sent_now, sent_limit;
/* A statement on the leader. */
byte snapshot;
bool must_see_f, has_read;

#define IS_VALID (!is_recalled && (now < valid_until || BUG == 1))
#define CLOCK (in_epoch && BUG != 2 -> MAX(published, MIN(now, LIMIT)) : published)
#define COMMIT_TS MAX(sent_now, read_ts + 1)

inline end_lease(doubts)
{
    published = MAX(CLOCK, (doubts && BUG != 3 -> MIN(LIMIT, now + WINDOW) : 0));
    has_lease = false
}

active proctype all()
{
end: do
    :: d_step { now < LIMIT -> now = now + 4 }
    :: d_step { follower_now < now -> follower_now = now + (BUG == 4 -> 8 : 0) }
    /* The follower. */
    :: d_step { !f_open && !f_ended && IS_VALID -> f_open = true }
    :: d_step { f_open && !sent_limit && IS_VALID ->
        f_committing = true; sent_now = follower_now; sent_limit = MIN(LIMIT, follower_now + WINDOW) }
    :: d_step { f_committing ->
        f_committing = false; f_open = false; f_ended = true; f_acknowledged = f_ts > 0; has_doubts = f_ts == 0 }
    :: d_step { recall_sent && !is_recalled -> is_recalled = true }
    :: d_step { is_recalled && !answered && (!f_committing || BUG == 5) ->
        answered = true; answer_claims = f_open; answer_doubts = has_doubts }
    /* The renewal. Only an answer that lists the lease, and that no recall has overtaken, keeps it. */
    :: d_step { renewal == unasked && !recall_sent -> renewal = keeps_lease; granted_until = RENEWED_EXPIRY }
    :: d_step { renewal == unasked && recall_sent && in_epoch -> renewal = omits_lease }
    :: d_step { renewal == keeps_lease -> renewal = arrived; valid_until = RENEWED_EXPIRY; is_recalled = is_recalled && BUG != 7 }
    :: d_step { renewal == omits_lease -> renewal = arrived; valid_until = RENEWED_EXPIRY; is_recalled = is_recalled || BUG != 8 }
    /* Its commit through the leader, which checks the claim. */
    :: d_step { f_open && !sent_limit && (has_lease || has_proxy || BUG == 6) ->
        f_ts = MAX(CLOCK, read_ts) + 1; published = f_ts; f_open = false; f_ended = true; f_acknowledged = true }
    /* The set. A commit takes time. */
    :: d_step { sent_limit && !f_ts && COMMIT_TS <= sent_limit -> f_ts = COMMIT_TS; now = now + 4 }
    /* The leader. */
    :: d_step { !snapshot -> published = MAX(CLOCK, 1); snapshot = published; must_see_f = f_acknowledged }
    :: d_step { snapshot && !has_read -> has_read = true; read_ts = MAX(read_ts, snapshot) }
    :: d_step { !recall_sent -> recall_sent = true }
    :: d_step { has_lease && answered -> has_proxy = answer_claims; end_lease(answer_doubts) }
    :: d_step { has_lease && recall_sent && now >= granted_until -> end_lease(true) }
    :: d_step { !has_lease && in_epoch -> published = CLOCK; in_epoch = false }
    :: d_step { has_proxy -> has_proxy = false } /* F has ended, or its node is thought to be down */
    :: d_step { !has_lease && !has_proxy && !ddl_locked -> ddl_locked = true; ddl_ts = published }
    :: d_step { ddl_locked && !ddl_has_read ->
        ddl_has_read = true; read_ts = MAX(read_ts, ddl_ts); ddl_saw_f = f_ts && f_ts <= ddl_ts }
    /* A snapshot has all acknowledged commits, and the DDL has seen F if F ever commits. */
    :: d_step { (must_see_f && f_ts > snapshot) || (ddl_has_read && f_ts && !ddl_saw_f) -> assert(false) }
    od
}
