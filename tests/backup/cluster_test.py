#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cluster is backed up through a follower, and its archive and a standby survive failovers.

    tests/backup/cluster_test.py DBASPOT
"""

from fixture import Cluster, Workload, case, expect, sql, url, wait_for, wire


@case
def test_failovers_leave_no_gap(site):
    with Cluster(site.program, flags=("--archive", site.dest)) as cluster:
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
        cluster.stop()
    site.run("backup", "verify", site.dest)
    expect(site.restored(work.QUERY) == work.expected(), "the archive lost commits")
    standby.stop()
    expect(site.checksum("standby") == site.checksum("scratch"), "the contents differ")


if __name__ == "__main__":
    wire.main()
