#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs random interleavings of two to four connections on dbaspot and on PostgreSQL, and compares who waits, who
fails, what each statement returns and what is left in the tables."""

import collections
import contextlib
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import harness  # isort: skip
import statements
from connections import WAITS, Connections, outcome_of
from differences import intended
from postgres import Postgres
from wire import Server

NAMES = "abcd"
SETUP = "setup"
# PostgreSQL has races of its own, so a difference must repeat.
REPEATS = 3

OUR_SETTINGS = "SET synchronous_commit = off"
THEIR_SETTINGS = "SET enable_seqscan = off; SET enable_bitmapscan = off; SET deadlock_timeout = '1ms'; SET jit = off"


class Step(collections.namedtuple("Step", "name text")):
    def __str__(self):
        return f"{self.name}: {self.text}"


class Race(Exception):
    """From here on both outcomes are right."""


def kind_of(outcome):
    last = outcome.split(" | ")[-1]
    return last if last == WAITS or last.startswith("ERROR") else "result"


class Comparison:
    """One run of a case on both servers."""

    def __init__(self, ours, theirs):
        self.ours = ours
        self.theirs = theirs
        self.last = {}  # by connection: its latest statement
        self.is_serializable = False
        self.blockers = set()  # before the step at hand
        self.writes_child = set()  # the connections whose transactions may have
        self.rewrites_child = False  # a transaction may have updated a row of child that it had written
        self.checks = collections.Counter()  # by connection: its transaction's statements that may have deferred a check
        self.rewrites_shelf = False  # a statement may have given it new values
        self.levels = {}  # by connection: the isolation level of its last transaction block
        self.has_action = False  # the foreign key of child has one
        self.unlinkers = set()  # the connections that may have taken a row of child from its parent
        self.has_released = set()  # the connections whose transactions have released a savepoint
        self.xact_lockers = set()  # the connections that may hold an advisory lock until their transactions end
        self.has_cursor = set()  # the connections that may have one open
        self.keeps_snapshot = set()  # the connections above READ COMMITTED
        self.freed_keys = set()  # of (connection, table): it may have deleted a key
        self.reuses_key = set()  # the connections of keeps_snapshot that may have written such a key
        self.refilled = set()  # of (connection, table, key): it may have deleted the key and written it again
        self.moved = set()  # of (connection, key): its transaction may have given that row another key
        self.lost_row = set()  # the connections that have waited for such a row by its old key
        self.copies_late = set()  # the connections whose COPY has waited for a table
        self.key_sharers = []  # the connection of each FOR KEY SHARE so far
        self.locks_for_update = set()  # the connections whose transactions have used FOR UPDATE
        self.outwaited = set()  # the connections whose statements have waited through a commit or an update of another

    def _may_race(self):
        """Whether one release could wake several connections."""
        blockers = [blocker for _, blocker in self.theirs.edges]
        if len(self.theirs.pending) < 2:
            return False
        return len(set(blockers)) < len(blockers) or self._queues_for_row()

    def _note_copies(self, step):
        self.copies_late.discard(step.name)
        self.copies_late |= {name for name in self.theirs.pending if "COPY (" in self.last[name] and self.theirs.control.rows(
            f"SELECT 1 FROM pg_locks WHERE locktype = 'relation' AND NOT granted AND pid = {self.theirs.clients[name].pid}")}

    def _queues_for_row(self):
        return self.theirs.control.rows("SELECT 1 FROM pg_locks WHERE locktype = 'tuple' AND NOT granted")

    def _awaits_waiter_of_old_version(self, name):
        """Whether only waiters hold the connection up here, which in PostgreSQL head the queues of versions that it has passed."""
        heads = {int(pid) for pid, in self.theirs.control.rows("SELECT pid FROM pg_locks WHERE locktype = 'tuple' AND granted")}
        ahead = [blocker for waiter, blocker in self.ours.edges if waiter == name]
        return ahead and name not in self.theirs.pending and all(
            other in self.outwaited and self.theirs.clients[other].pid in heads for other in ahead)

    def _tries_during_release(self, step, ours, theirs):
        """Whether only woken statements differ that try an advisory lock, which their waker may be about to release.

        A transaction releases its locks one after another, so a waiter that the first wakes can still find the last held."""
        return all("pg_try" in self.last[name] and name != step.name and self.xact_lockers - {name}
                   and kind_of(ours[name]) == kind_of(theirs[name]) == "result"
                   for name in theirs if ours[name] != theirs[name])

    def _note(self, step):
        self.last[step.name] = step.text
        self.outwaited.discard(step.name)
        if re.search(r"^COMMIT|\bSET \w+ = ", step.text):
            self.outwaited |= self.theirs.pending
        if "advisory_xact_lock" in step.text:
            self.xact_lockers.add(step.name)
        step = Step(step.name, step.text.removeprefix("COPY ("))
        self.is_serializable |= "SERIALIZABLE" in step.text
        self.rewrites_shelf |= "ALTER TABLE shelf" in step.text
        self.blockers = {blocker for _, blocker in self.theirs.edges}
        self.rewrites_child |= step.text.startswith("UPDATE child") and step.name in self.writes_child
        if step.text.startswith(("UPDATE child", "INSERT INTO child", "UPDATE parent SET", "INSERT INTO parent")):
            self.writes_child.add(step.name)
        elif step.text in ("COMMIT", "ROLLBACK"):
            self.writes_child.discard(step.name)
        if step.text.startswith("BEGIN"):
            self.checks[step.name] = 0
            self.levels[step.name] = step.text.removeprefix("BEGIN ISOLATION LEVEL ").partition(";")[0]
            self.has_released.discard(step.name)
            self.xact_lockers.discard(step.name)
            self.locks_for_update.discard(step.name)
        if re.search("FOR UPDATE|SET (id|code) = ", step.text):  # with a trigger or ON CONFLICT, naming a key takes that lock
            self.locks_for_update.add(step.name)
        if "FOR KEY SHARE" in step.text:
            self.key_sharers.append(step.name)
        if step.text.startswith("RELEASE"):
            self.has_released.add(step.name)
        self.checks[step.name] += bool(re.search(r"(INSERT INTO|UPDATE) (book|child)\b", step.text))
        if re.match(r"DELETE FROM child|UPDATE child SET parent = \d", step.text):
            self.unlinkers.add(step.name)
        if step.text.startswith(("DECLARE", "BIND")):
            self.has_cursor.add(step.name)
        self._note_keys(step)

    def _note_moves(self, step):
        """Notes the connections that ask for one key, and wait for a transaction that gives the row another."""
        if move := re.search(r"UPDATE \w+ SET id = \d WHERE id = (\d)", step.text):
            self.moved.add((step.name, move[1]))
        if step.text not in ("COMMIT", "ROLLBACK"):
            return
        own = {(name, key) for name, key in self.moved if name == step.name}
        self.moved -= own
        self.lost_row.discard(step.name)
        self.lost_row |= {name for name in self.theirs.pending for _, key in own
                          if step.text == "COMMIT" and re.search(rf"WHERE (\w\.)?id = {key}\b", self.last[name])}

    def _note_keys(self, step):
        self._note_moves(step)
        if step.text.startswith("BEGIN") and "READ COMMITTED" not in step.text:
            self.keeps_snapshot.add(step.name)
        elif step.text in ("COMMIT", "ROLLBACK"):
            self.keeps_snapshot.discard(step.name)
        write = re.search(r"(INSERT INTO|MERGE INTO|DELETE FROM|UPDATE) (\w+?)(?:_view)?\b( SET (?:id|region) )?", step.text)
        if not write or (write[1] == "UPDATE" and not write[3]):
            return
        is_freed = any(name != step.name and table == write[2] for name, table in self.freed_keys)
        if write[1] != "DELETE FROM" and is_freed and step.name in self.keeps_snapshot:
            self.reuses_key.add(step.name)
        key = re.search(r"(?:VALUES \(|USING \(SELECT |SET id = )(\d)", step.text)
        if key and (step.name, write[2]) in self.freed_keys:
            self.refilled.add((step.name, write[2], key[1]))
        if write[1] != "INSERT INTO":
            self.freed_keys.add((step.name, write[2]))

    def _awaited_refilled_key(self, name):
        """Whether the statement asks for one key, and has waited for a connection that gave it to a new row."""
        text = self.last[name]
        return any(other in self.blockers and other != name and table in text
                   and re.search(rf"WHERE (\w\.)?id = {key}\b|SELECT {key} AS n", text)
                   for other, table, key in self.refilled)

    def _upserts_after_delete(self, step, name, own, other):
        """Whether only PostgreSQL fails an upsert that has waited for the commit of a connection that may have deleted its row."""
        upsert = re.search(r"INSERT INTO (\w+) .*ON CONFLICT .*DO UPDATE", self.last[name])
        return (upsert and step.text == "COMMIT" and name in self.keeps_snapshot and (step.name, upsert[1]) in self.freed_keys
                and step.name in self.blockers and kind_of(own) == "result" and kind_of(other) == "ERROR 40001")

    def _wants_claimed_code(self, step):
        """Whether the statement writes a `code` that another connection's waiting ON CONFLICT names as its arbiter."""
        wanted = re.search(r"parent VALUES \(\d, (\d)|SET code = (\d)", step.text)
        return wanted and any(re.search(rf"parent VALUES \(\d, {wanted[1] or wanted[2]},.*ON CONFLICT \(code\)", self.last[name])
                              for name in self.theirs.pending if name != step.name)

    def _checks_several_keys(self, name, *outcomes):
        """Whether one server waits or fails to serialize and the other finds an orphan, among the deferred checks of several rows."""
        return (self.checks[name] > 1 and self.last[name].startswith(("COMMIT", "SET CONSTRAINTS"))
                and "ERROR 23503" in outcomes and not {WAITS, "ERROR 40P01", "ERROR 40001"}.isdisjoint(outcomes))

    def _acts_on_unlinked_row(self, name, own, other):
        """Whether only dbaspot fails to serialize the removal of a parent, whose child another connection may have taken away."""
        return (own == "ERROR 40001" != other and self.has_action and name in self.keeps_snapshot and self.unlinkers - {name}
                and re.search(r"DELETE FROM parent|THEN DELETE|parent .*SET (id|code) = (\d|excluded)", self.last[name]))

    def _meets_rewritten_shelf(self, name, own):
        """Whether an older snapshot fails to use a table that PostgreSQL shows it as empty."""
        return (self.rewrites_shelf and own and kind_of(own) == "ERROR 40001" and self.levels.get(name, "READ COMMITTED") != "READ COMMITTED"
                and re.search("shelf|book|^COMMIT|^SET CONSTRAINTS", self.last[name]))

    def _awaits_undone_lock(self, step, differing, theirs):
        """Whether a rollback to a savepoint leaves only PostgreSQL's waiters waiting, for a transaction with a released savepoint."""
        is_undo = step.text.startswith("ROLLBACK TO") or "ERROR" in theirs[step.name]
        return (is_undo and step.name in self.has_released and step.name not in differing
                and any(theirs[name] == WAITS and (name, step.name) in self.theirs.edges for name in differing)
                and self.theirs.control.rows("SELECT 1 FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted"))

    def _awaited_shared_version(self, step, name, *outcomes):
        """Whether a FOR KEY SHARE has waited for the commit of a FOR UPDATE, on a row that an earlier one may have locked."""
        return (step.text == "COMMIT" and step.name in self.locks_for_update and name != step.name
                and "FOR KEY SHARE" in self.last[name] and sum(sharer != step.name for sharer in self.key_sharers) > 1
                and all(kind_of(outcome) == "result" for outcome in outcomes))

    def _deadlocks_later(self):
        """Whether PostgreSQL reports a deadlock once the connections that do not wait have rolled back."""
        others = [name for name in sorted(self.last) if name not in self.theirs.pending]
        return any("ERROR 40P01" in str(self.theirs.step(name, "ROLLBACK")) for name in others)

    def _fails_later(self, waiter):
        """Whether PostgreSQL gives it a 40001 even though the connections that do not wait roll back."""
        others = [name for name in sorted(self.last) if name not in self.theirs.pending]
        return any(self.theirs.step(name, "ROLLBACK").get(waiter) == "ERROR 40001" for name in others)

    def _is_intended(self, step, ours, theirs):
        own, other = ours[step.name], theirs[step.name]
        is_attempt = any(word in step.text for word in ("NOWAIT", "SKIP LOCKED", "pg_try"))
        if self.is_serializable and "ERROR 40001" in f"{ours}{theirs}":
            return intended("serializable-validation")
        if step.text.startswith("BIND") and own == "ERROR 42P03" and other in (WAITS, "ERROR 40P01"):
            return intended("refused-bind")
        if own != WAITS == other and self._queues_for_row():
            return intended("row-queue")
        if own != WAITS and other in (WAITS, "ERROR 40P01") and is_attempt and "KEY SHARE" in step.text:
            return intended("nowait-never-waits")
        is_behind = (own == WAITS or (own == "ERROR 40001" and step.name in self.keeps_snapshot)
                     or (own == "ERROR 40P01" and step.name in self.blockers))
        if is_behind and other == "ERROR 42501" and re.search("UPDATE (paper )?SET|MERGE INTO paper .* THEN DELETE", step.text):
            return intended("lock-before-check")
        if self.rewrites_child and any(kind_of(one) != "result" for one in theirs.values()):
            return intended("unchanged-foreign-key")
        differing = {name for name in theirs if ours.get(name) != theirs[name]}
        if any(self._meets_rewritten_shelf(name, ours.get(name)) for name in differing):
            return intended("rewrite-refuses-reads")
        if all(name != step.name and self._awaits_waiter_of_old_version(name) for name in differing):
            return intended("one-queue-per-row")
        if self._awaits_undone_lock(step, differing, theirs):
            return intended("wait-ends-with-lock")
        if all(self._awaited_shared_version(step, name, ours[name], theirs[name]) for name in differing):
            return intended("update-keeps-strength")
        if any(self._checks_several_keys(name, ours.get(name), theirs[name]) for name in differing):
            return intended("checks-in-one-batch")
        if any(self._acts_on_unlinked_row(name, kind_of(ours[name]), kind_of(theirs[name])) for name in differing):
            return intended("actions-keep-snapshot")
        if any("pg_try" in self.last[name] and name in self.blockers and ours[name] != WAITS for name in differing):
            return intended("holder-goes-first")  # it has waited for a row first
        tries_no_row = is_attempt and ("pg_try" in step.text or "FOR " not in step.text)
        if tries_no_row and own != WAITS and step.name in self.blockers:
            return intended("holder-goes-first")
        bookings = [self.last[name] for name in ours if "booking" in self.last[name]]
        is_held_up = own == WAITS or "ERROR 40P01" in f"{ours}{theirs}"
        if is_held_up and len(bookings) > 1 and any("ON CONFLICT" in text for text in bookings):
            return intended("exclusion-claim")
        if len(bookings) > 1 and "booking" in step.text and step.name in self.blockers and other == "ERROR 40P01" != own:
            return intended("exclusion-waiter")
        if is_held_up and self._wants_claimed_code(step):
            return intended("arbiter-claim")
        if any(theirs[name] == "ERROR 23505" and "IF NOT EXISTS" in self.last[name] for name in theirs):
            return intended("concurrent-creation")
        if any(theirs.get(name) == "ERROR 55006" for name in self.has_cursor):
            return intended("alter-with-cursor")
        if any(theirs[name] == "ERROR 55006" for name in differing):
            return intended("pending-events")
        if all(name != step.name and self._awaited_refilled_key(name) for name in differing):
            return intended("key-lookup-runs-again")
        if all(ours.get(name) != WAITS and any((name, holder) in self.theirs.edges for holder in self.lost_row) for name in differing):
            return intended("moved-row-unlocked")
        if differing <= self.copies_late and not any("ERROR XX" in ours[name] for name in differing):
            return intended("copy-after-locks")
        if all(self._upserts_after_delete(step, name, ours[name], theirs[name]) for name in differing):
            return intended("upsert-after-delete")
        if differing & self.reuses_key & self.keeps_snapshot:
            return intended("one-version-per-key")
        if own == "ERROR 40001" and other == WAITS:
            return self._fails_later(step.name) and intended("early-conflict")
        return own == "ERROR 40P01" and other == WAITS and self._deadlocks_later() and intended("early-deadlock")

    def step(self, step):
        """Returns a Difference or None. A connection that waits skips its turn."""
        if step.name == SETUP:
            self.has_action |= bool(re.search("ON DELETE (CASCADE|SET NULL)", step.text))
            ours, theirs = (outcome_of(side.control.run(step.text)) for side in (self.ours, self.theirs))
            return None if ours == theirs else harness.Difference("setup", ours, theirs)
        if step.name in self.theirs.pending:
            return None
        may_race = self._may_race()
        self._note(step)
        self._note_copies(step)
        theirs = self.theirs.step(step.name, step.text)
        ours = self.ours.step(step.name, step.text)
        releases = any(word in step.text for word in ("ROLLBACK", "unlock")) or step.text == "COMMIT"
        if may_race and (releases or "ERROR" in theirs[step.name] or len(self.theirs.pending) < len(theirs) - 1):
            raise Race
        if ours == theirs:
            return None
        if self._tries_during_release(step, ours, theirs) or self._is_intended(step, ours, theirs):
            raise Race
        name = next(name for name in sorted(theirs) if ours[name] != theirs[name])
        return harness.Difference(f"{self.last[name].split()[0]}: {kind_of(ours[name])}, not {kind_of(theirs[name])}",
                                  f"at {step}: {ours}", theirs)

    def finish(self):
        """Commits what is open, then compares the tables."""
        for _ in NAMES:
            for name in sorted(self.last):
                if self.last[name] != "SELECT pg_advisory_unlock_all()":
                    found = self.step(Step(name, "COMMIT")) or self.step(Step(name, "SELECT pg_advisory_unlock_all()"))
                    if found:
                        return found
        for table, text in statements.CONTENTS.items():
            ours, theirs = (outcome_of(side.control.run(text)) for side in (self.ours, self.theirs))
            if ours != theirs:
                return harness.Difference(f"contents of {table}", ours, theirs)
        return None


def choose_features(options):
    return [feature for feature in statements.FEATURES if not options.features or feature.__name__ in options.features.split(",")]


class Interleavings:
    name = "interleavings"

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--features", help="only these functions of statements.py, separated by commas")

    def __init__(self, options):
        self.features = choose_features(options)
        with contextlib.ExitStack() as stack:
            self.ours = Connections(stack.enter_context(Server(options.program)), NAMES, OUR_SETTINGS)
            stack.callback(self.ours.close)
            self.theirs = Connections(stack.enter_context(Postgres("-c autovacuum=off")), NAMES, THEIR_SETTINGS)
            stack.callback(self.theirs.close)
            for side in self.ours, self.theirs:
                side.control.rows(statements.ONCE)
                for client in [side.control, *side.clients.values()]:
                    client.rows("SET search_path = work, public")
            self.stack = stack.pop_all()

    def make(self, c):
        """A case mixes few features, so that its statements meet."""
        names = NAMES[:c.pick([2, 2, 3, 3, 4])]
        features = [c.pick(self.features) for _ in range(1 + c.below(3))]
        features += [feature for feature in self.features[:2] if c.chance(50)]
        steps = [Step(SETUP, text) for text in statements.schema(c)]
        is_open = set()
        for _ in range(10 + c.below(30)):
            name = c.pick(names)
            if name in is_open and c.chance(25):
                steps.append(Step(name, c.pick(["COMMIT", "COMMIT", "ROLLBACK"])))
                is_open.remove(name)
                continue
            if name not in is_open and c.chance(85):
                level = c.pick(statements.LEVELS)
                snapshot = "; SELECT 1" if level != "READ COMMITTED" and intended("snapshot-after-locks") else ""
                steps.append(Step(name, f"BEGIN ISOLATION LEVEL {level}{snapshot}"))
                is_open.add(name)
            text = c.pick(features)(c)
            if name in is_open or not text.startswith("BIND") or not intended("unused-portal"):
                steps.append(Step(name, text))
        return steps

    def _check_once(self, steps):
        for side in self.ours, self.theirs:
            side.reset()
            side.control.rows("DROP SCHEMA work CASCADE; CREATE SCHEMA work")
        comparison = Comparison(self.ours, self.theirs)
        try:
            return next(filter(None, map(comparison.step, steps)), None) or comparison.finish()
        except Race:
            return None

    def check(self, steps):
        first = self._check_once(steps)
        return first if first and all(self._check_once(steps) == first for _ in range(REPEATS - 1)) else None

    def close(self):
        self.stack.close()


if __name__ == "__main__":
    harness.main(Interleavings, __doc__)
