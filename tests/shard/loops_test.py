#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Transactions across sets that stay on the event loops, and what disturbs them there.

    tests/shard/loops_test.py PROGRAM [TEST...]"""

import contextlib
import os
import pathlib
import random
import re
import signal
import threading

from commit_costs_test import accounts
from sharded import BACKGROUND, begin_locally, expect, expect_equal, expect_error, wait_for, wire

THREADS = ("dbaspot-pool", "shard-calls")


def add(key, amount):
    return f"UPDATE account SET v = v + {amount} WHERE k = {key}"


def transfer(client, source, target):
    for text in ("BEGIN", add(source, -1), add(target, 1), "COMMIT"):
        client.rows(text)


def thread_sleeps(cluster):
    total = 0
    for status in (path for node in cluster.nodes for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/status")):
        with contextlib.suppress(OSError):
            text = status.read_text()
            total += int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", text, re.M)[1]) * (text.split()[1] in THREADS)
    return total


@contextlib.contextmanager
def warm(program):
    """A follower's client whose event loop has its lines, a key on its node, and one on the other follower."""
    with accounts(program, 3, 3) as (cluster, keys):
        cluster.await_logs()
        _, near, far = cluster.roles()
        with near.connect() as client:
            for _ in range(5):
                begin_locally(near, client, "account")
                client.rows("COMMIT")
                transfer(client, keys[near], keys[far])
            client.rows("UPDATE account SET v = 0")
            yield cluster, client, (near, far), (keys[near], keys[far])


def test_a_transfer_wakes_no_thread(program):
    """On the pool it takes about ten sleeps. A busy machine sends some there, and idle threads wake too."""
    with warm(program) as (cluster, client, _, (own, other)):
        done = 0

        def is_quiet():
            nonlocal done
            before = thread_sleeps(cluster)
            for _ in range(100):
                transfer(client, own, other)
            done += 100
            return thread_sleeps(cluster) - before < 200
        wait_for(is_quiet, "transfers on the event loops")
        expect_equal(cluster.rows(f"SELECT v FROM account WHERE k IN ({own}, {other}) ORDER BY v"), [[str(-done)], [str(done)]])


def test_an_error_releases_the_locks_on_other_nodes_at_once(program):
    with warm(program) as (_, client, (near, far), (own, other)), far.connect() as rival:
        take = f"SELECT FROM account WHERE k = {other} FOR UPDATE NOWAIT"
        for savepoint in ("SAVEPOINT s", "SELECT 1"):
            begin_locally(near, client, "account")
            for text in (add(own, 1), savepoint, add(other, 1)):
                client.rows(text)
            expect_error(rival, take, "55P03")
            expect_error(client, f"UPDATE account SET v = 1 / (v - v) WHERE k = {own}", "22012")
            rival.rows(take)
            client.rows("ROLLBACK")

        begin_locally(near, client, "account")
        client.rows(f"SELECT FROM account WHERE k = {own} FOR UPDATE")
        client.rows(f"UPDATE account SET v = 5 WHERE k = {other} AND v < 0")  # it locks the row, and writes nothing
        client.rows("COMMIT")
        rival.rows(take)


def test_a_row_is_fetched_again_after_a_rollback(program):
    with warm(program) as (_, client, (near, far), (own, other)):
        begin_locally(near, client, "account")
        for text in (add(own, 1), "SAVEPOINT s", add(other, 1), add(other, 1), "ROLLBACK TO s"):
            client.rows(text)
        far.rows(add(other, 10))
        for text in (add(other, 100), add(other, 1000), "COMMIT"):
            client.rows(text)
        expect_equal(far.rows(f"SELECT v FROM account WHERE k = {other}"), [["1110"]])


def test_a_silent_node_delays_no_other_client(program):
    with warm(program) as (cluster, client, (near, far), (own, other)), near.connect() as bystander:
        for stop_before in (2, 3):
            begin_locally(near, client, "account")
            texts = ("SELECT 1", add(own, -1), add(other, 1), "COMMIT")
            for text in texts[:stop_before]:
                client.rows(text)
            far.pause()
            rest = BACKGROUND.submit(lambda left=texts[stop_before:]: [wire.error_of(client.run(text)) for text in left])
            for _ in range(20):
                expect_equal(bystander.value("SELECT 1"), "1")
            far.process.send_signal(signal.SIGCONT)
            expect(set(rest.result()) <= {None, "40001"}, str(rest.result()))
            expect_equal(cluster.value("SELECT sum(v) FROM account"), "0")


def test_cancels_and_lost_clients_leave_transfers_whole(program):
    """Each client counts its acknowledged transfers in a row of its own, so none may be lost or go through after an error."""
    with warm(program) as (cluster, _, _, _):
        rounds, is_over = 3000 if os.environ.get("SOAK") else 150, threading.Event()

        def work(number):
            chance, node, least, most = random.Random(number), cluster.nodes[number % 3], 0, 0
            client = node.connect(application_name="mover")
            for _ in range(rounds):
                texts = ["BEGIN", add(1 + number, 1), "SAVEPOINT s"][:chance.choice((2, 3))] + [add(chance.randrange(11, 51), -1)]
                if any(wire.error_of(client.run(text)) for text in texts):
                    while wire.error_of(client.run("ROLLBACK")):
                        pass
                elif chance.random() < 0.05:
                    client.send(wire.query("COMMIT"))
                    client.close()
                    client, most = node.connect(application_name="mover"), most + 1
                else:
                    error = wire.error_of(client.run("COMMIT"))
                    expect(error in (None, "57014", "40001"), f"COMMIT: {error}")
                    least, most = least + (not error), most + (not error)
                    while error and wire.error_of(client.run("ROLLBACK")):
                        pass
            client.close()
            return least, most

        def cancel():
            with cluster.leader().connect() as admin:
                while not is_over.wait(0.02):
                    admin.run("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE application_name = 'mover' AND random() < 0.3")

        canceller = BACKGROUND.submit(cancel)
        try:
            counts = list(BACKGROUND.map(work, range(6)))
        finally:
            is_over.set()
        canceller.result()
        cluster.rows("SELECT FROM account FOR UPDATE")
        expect_equal(cluster.value("SELECT sum(v) FROM account"), "0")
        for (least, most), (value,) in zip(counts, cluster.rows("SELECT v FROM account WHERE k <= 6 ORDER BY k"), strict=True):
            expect(0 < least <= int(value) <= most, f"{value} transfers, not {least} to {most}")


if __name__ == "__main__":
    wire.main()
