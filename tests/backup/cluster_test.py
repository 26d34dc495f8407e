#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cluster is backed up through a follower, and its archive and a standby survive failovers.

    tests/backup/cluster_test.py DBASPOT
"""

from pathlib import Path

from fixture import STEADY, Cluster, Workload, archived, case, expect, sql, url, value, wait_for, wire


@case
def test_failovers_leave_no_gap(site):
    with Cluster(site.program, flags=(*STEADY, "--archive", site.dest)) as cluster:
        leader, follower, _ = cluster.roles()
        work = Workload(leader)
        cluster.settle()
        site.backup(follower)
        standby = site.start("standby", "--standby-of", url(follower))
        work.load(leader)
        leader.kill()
        work.insert(cluster.leader(), 300, "order by g desc", 200)
        leader.start().ready()
        cluster.settle()
        leader.admin("transfer-leader", leader.id())
        work.load(cluster.leader())
        wait_for(lambda: sql(standby, work.QUERY) == work.expected(), "the standby")
        leader.rows("VACUUM (ERASE)", options="-c lock_timeout=100")
        wait_for(lambda: leader.rows("SELECT FROM dbaspot.erasure WHERE kind = 'standby'"), "the follower's standby in the report")
        cluster.stop()
    site.run("backup", "verify", site.dest)
    expect(site.restored(work.QUERY) == work.expected(), "the archive lost commits")
    standby.stop()
    expect(site.checksum("standby") == site.checksum("scratch"), "the contents differ")


@case
def test_an_archive_that_cannot_be_restored_is_reported(site):
    def await_problems(*kinds):
        text = "SELECT kind FROM dbaspot.problems WHERE kind ~ 'archive|backup'"
        wait_for(lambda: cluster.leader().local(text) == [[kind] for kind in kinds], f"the problems {kinds}")

    def insert_and_await(state):
        work.insert(cluster.leader(), 1)
        wait_for(lambda: value(cluster.leader(), "SELECT state FROM dbaspot.archive") == state, state)

    store, away = Path(site.dest), site.root / "away"
    with Cluster(site.program, flags=("--archive", store, "--archive-timeout", "100ms", *STEADY)) as cluster:
        leader, follower, _ = cluster.roles()
        work = Workload(leader)
        archived(leader)
        await_problems()

        follower.stop()
        follower.flags = ("--archive=off",)
        follower.start()
        await_problems("archive_differs")
        follower.stop()
        follower.flags = ()
        follower.start().ready()
        await_problems()

        archived(leader)
        wait_for(lambda: follower.local("SELECT last_commit IS NOT NULL FROM dbaspot.archive") == [["t"]], "its look at the archive")
        cluster.settle()
        store.rename(away)
        insert_and_await("failing")
        leader.admin("transfer-leader", follower.id())
        insert_and_await("failing")
        expect(not store.exists(), "the new leader has begun another archive")

        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start()
        insert_and_await("failing")
        expect(not store.exists(), "a restart has begun another archive")
        away.rename(store)
        archived(cluster.leader())
        await_problems()
        cluster.stop()
    expect(site.restored(work.QUERY) == work.expected(), "the archive lost commits")


if __name__ == "__main__":
    wire.main()
