# SPDX-License-Identifier: Apache-2.0
"""Slips with the nodes of a cluster. Each method whose name is in SLIPS takes a random boolean."""

import contextlib
import shutil

from common import ROWS, Ledger, copy_files, snapshot_volume
from nodes import STEADY, Cluster
from wire import expect, wait_for


class Members:
    SLIPS = ("write", "replace_disk", "put_back_old_copy", "start_alone", "move_to_another_disk")

    def __init__(self, program, stack: contextlib.ExitStack):
        self.cluster = stack.enter_context(Cluster(program, flags=STEADY))
        self.ledger = Ledger(self.cluster.leader())
        self.turn = 0

    def stop_next(self):
        """The nodes take turns, from the founder on."""
        node = self.cluster.nodes[self.turn % len(self.cluster.nodes)]
        self.turn += 1
        node.stop()
        return node

    def bring_back(self, node, join=True):
        node.start(join).ready()
        self.cluster.settle()

    def expect_refusal(self, node, words):
        expect(node.exit_code() == 1 and words in node.text()[-1000:], f"{node} was not refused with \"{words}\"")

    def write(self, _):
        self.ledger.write(self.cluster.leader())

    def replace_disk(self, join):
        node = self.stop_next()
        shutil.rmtree(node.data)
        self.bring_back(node, join)

    def put_back_old_copy(self, is_snapshot):
        node = self.stop_next()
        old, current = node.disk / "old", node.disk / "current"
        (snapshot_volume if is_snapshot else copy_files)(node.data, old)
        self.bring_back(node)
        self.write(None)
        node.stop()
        node.data.rename(current)
        old.rename(node.data)
        self.expect_refusal(node.start(), "copy")
        shutil.rmtree(node.data)
        current.rename(node.data)
        self.bring_back(node)

    def start_alone(self, loses_raft_folder):
        node = self.stop_next()
        if loses_raft_folder:
            (node.data / "raft").rename(node.disk / "raft")
            self.expect_refusal(node.start(join=False), "raft/state")
            shutil.rmtree(node.data / "raft")
        self.expect_refusal(node.launch(), "belongs to a cluster node")
        if loses_raft_folder:
            (node.disk / "raft").rename(node.data / "raft")
        self.bring_back(node)

    def move_to_another_disk(self, _):
        node = self.stop_next()
        copy_files(node.data, node.disk / "new")
        shutil.rmtree(node.data)
        (node.disk / "new").rename(node.data)
        self.expect_refusal(node.start(), "dbaspot attach")
        expect(self.cluster.run("attach", "--data", node.data).returncode == 0, "it cannot be attached")
        self.bring_back(node)

    def finish(self):
        for node in self.cluster.nodes:
            wait_for(lambda node=node: node.local(ROWS) == self.ledger.expected(), f"the rows of {node}")
