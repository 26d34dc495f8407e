# SPDX-License-Identifier: Apache-2.0
"""Slips with a single server. Each method whose name is in SLIPS takes a random boolean."""

import contextlib
import itertools
import shutil
import tempfile

from common import ROWS, Ledger, accepts_writes, copy_files, snapshot_volume
from fixture import Site, archived, kill, sql, url, value
from wire import Failed, expect, wait_for

FOLDERS = ("wos", "log", "ros")


class Single:
    def __init__(self, program, stack: contextlib.ExitStack):
        self.site = Site(program, stack.enter_context(tempfile.TemporaryDirectory(prefix="dbaspot-slips-")))
        stack.callback(lambda: [kill(server) for server in self.site.servers])
        self.names = (f"d{number}" for number in itertools.count())
        self.name = next(self.names)
        self.server = self.site.start(self.name, *self.flags())
        self.ledger = Ledger(self.server)

    def flags(self):
        raise NotImplementedError

    def start(self, has_flags=True):
        self.server = self.site.start(self.name, *self.flags() * has_flags)

    def try_start(self, name, *flags):
        """None if the start is refused with a reason."""
        try:
            return self.site.start(name, *flags)
        except Failed as failure:
            expect("dbaspot: " in str(failure) and "invariant" not in str(failure), f"no clear refusal: {failure}")
            return None

    def duplicate(self, copy):
        name = next(self.names)
        self.server.stop()
        copy(self.site.data(self.name), self.site.data(name))
        self.start()
        return name

    def write(self, _):
        self.ledger.write(self.server)

    def restart_without_flags(self, is_killed):
        kill(self.server) if is_killed else self.server.stop()
        self.start(has_flags=False)

    def move_directory(self, has_flags):
        self.server.stop()
        old, self.name = self.name, next(self.names)
        self.site.data(old).rename(self.site.data(self.name))
        self.start(has_flags)

    def start_on_empty_disk(self, _):
        expect(not self.try_start(next(self.names), *self.flags()), "a second server has started on an empty disk")

    def finish(self):
        self.ledger.check(sql(self.server, ROWS), "the server")
        self.server.stop()
        self.ledger.check(self.restored(), "a restore")

    def restored(self):
        raise NotImplementedError


class Archiving(Single):
    SLIPS = ("write", "restart_without_flags", "move_directory", "start_on_empty_disk", "start_copy", "start_old_snapshot",
             "move_to_another_disk", "start_trial_restore", "lose_disk", "misuse_standby", "revive_old_primary",
             "keep_stale_flag", "remove_folders")

    def flags(self):
        return ("--archive", self.site.dest)

    def restored(self):
        return self.site.restored(ROWS)

    def use_as_trial(self, name, has_flags):
        trial = self.site.start(name, *self.flags() * has_flags)
        expect(value(trial, "SELECT dbaspot_is_detached()") == "t", "a copy is attached")
        expect(accepts_writes(trial), "a copy cannot be written")
        self.site.run("backup", url(trial), "--to", self.site.dest, fails="holds its original")
        self.site.run("backup", "prune", self.site.dest, "--keep", "1")
        trial.stop()

    def start_copy(self, has_flags):
        self.use_as_trial(self.duplicate(copy_files), has_flags)

    def start_trial_restore(self, has_flags):
        name = next(self.names)
        archived(self.server)
        self.site.restore(name)
        self.use_as_trial(name, has_flags)

    def start_old_snapshot(self, has_flags):
        name = self.duplicate(snapshot_volume)
        self.write(None)
        archived(self.server)
        expect(not self.try_start(name, *self.flags() * has_flags), "an old snapshot has started")

    def remove_folders(self, has_flags):
        aside = self.site.data(next(self.names))
        self.server.stop()
        aside.mkdir()
        for folder in FOLDERS:
            (self.site.data(self.name) / folder).rename(aside / folder)
        expect(not self.try_start(self.name, *("--archive", "off") * has_flags), "an empty database has started")
        for folder in FOLDERS:
            (aside / folder).rename(self.site.data(self.name) / folder)
        self.start()

    def take_over(self, name, attaches_first):
        self.name = name
        if attaches_first:
            self.site.run("attach", "--data", self.site.data(name))
        self.start()
        if not attaches_first:
            self.site.run("attach", url(self.server))
        archived(self.server)

    def move_to_another_disk(self, attaches_first):
        name = next(self.names)
        self.server.stop()
        copy_files(self.site.data(self.name), self.site.data(name))
        shutil.rmtree(self.site.data(self.name))
        self.take_over(name, attaches_first)

    def lose_disk(self, attaches_first):
        name = next(self.names)
        archived(self.server)
        kill(self.server)
        shutil.rmtree(self.site.data(self.name))
        self.site.restore(name)
        self.take_over(name, attaches_first)

    def follow(self, name):
        standby = self.site.start(name, "--standby-of", url(self.server), *self.flags())
        wait_for(lambda: sql(standby, ROWS) == self.ledger.expected(), "the standby")
        return standby

    def misuse_standby(self, uses_shell):
        name = next(self.names)
        standby = self.follow(name)
        self.site.run("promote", url(standby), fails="still running")
        standby.stop()
        if uses_shell:
            self.site.run("shell", self.site.data(name), "-Xc", "DELETE FROM paid", fails="read-only")
        else:
            standby = self.site.start(name)
            expect(not accepts_writes(standby), "a standby has accepted a write")
            standby.stop()
        self.write(None)
        self.follow(name).stop()

    def revive_old_primary(self, has_flags):
        old, name = self.name, next(self.names)
        standby = self.follow(name)
        self.server.stop()
        self.site.run("promote", url(standby))
        self.name, self.server = name, standby
        archived(self.server)
        expect(not self.try_start(old, *self.flags() * has_flags), "the old primary has started")

    def keep_stale_flag(self, has_flags):
        """The old primary follows its successor, which is then restarted with its old --standby-of."""
        old, name = self.name, next(self.names)
        standby = self.follow(name)
        self.server.stop()
        self.site.run("promote", url(standby))
        self.name, self.server = name, standby
        self.write(None)
        follower = self.follow(old)
        self.server.stop()
        expect(not self.try_start(name, "--standby-of", url(follower), *self.flags() * has_flags), "a flag has demoted the primary")
        follower.stop()
        self.start()


class InStore(Single):
    SLIPS = ("write", "restart_without_flags", "move_directory", "start_on_empty_disk", "start_copy", "lose_disk",
             "start_copy_alone", "move_to_another_disk")

    def flags(self):
        return ("--object-store", self.site.root / "store")

    def restored(self):
        name = next(self.names)
        self.site.run("restore", *self.flags(), "--data", self.site.data(name))
        return sql(self.site.start(name), ROWS)

    def start_copy(self, is_snapshot):
        name = self.duplicate(snapshot_volume if is_snapshot else copy_files)
        expect(not self.try_start(name, *self.flags()), "a copy has taken the branch")

    def start_copy_alone(self, has_flags):
        name = next(self.names)
        self.server.stop()
        copy_files(self.site.data(self.name), self.site.data(name))
        expect(not self.try_start(name, *self.flags() * has_flags), "a copy has taken the released branch")
        self.start()

    def move_to_another_disk(self, has_flags):
        old, self.name = self.name, next(self.names)
        self.server.stop()
        copy_files(self.site.data(old), self.site.data(self.name))
        shutil.rmtree(self.site.data(old))
        self.site.run("attach", "--data", self.site.data(self.name))
        self.start(has_flags)

    def lose_disk(self, _):
        kill(self.server)
        shutil.rmtree(self.site.data(self.name))
        self.server = self.site.start(self.name, *self.flags(), "--force")
