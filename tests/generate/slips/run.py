#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes an operator's ordinary mistakes. Each must be refused, or leave every acknowledged commit in place."""

import collections
import contextlib
import pathlib
import sys

GENERATE = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(GENERATE), str(GENERATE.parent / "backup"), str(GENERATE.parent / "cluster")]
sys.dont_write_bytecode = True

import harness

# isort: split
from members import Members
from single import Archiving, InStore
from wire import Failed

DEPLOYMENTS = {"archive": Archiving, "store": InStore, "cluster": Members}


class Step(collections.namedtuple("Step", "deployment slip variant")):
    def __str__(self):
        return f"{self.deployment}: {self.slip}({self.variant})"


class Slips:
    name = "slips"

    def __init__(self, options):
        self.program = options.program
        self.deployment = options.deployment

    @staticmethod
    def add_arguments(parser):
        parser.add_argument("--deployment", choices=DEPLOYMENTS, help="by default each case draws one")

    def make(self, c):
        deployment = self.deployment or c.pick(["archive"] * 6 + ["store"] * 3 + ["cluster"])
        slips = DEPLOYMENTS[deployment].SLIPS
        return [Step(deployment, slip, c.chance(50)) for _ in range(1 + c.below(4)) for slip in ("write", c.pick(slips))]

    def check(self, steps):
        if not steps:
            return None
        slip = "the start"
        try:
            with contextlib.ExitStack() as stack:
                deployment = DEPLOYMENTS[steps[0].deployment](self.program, stack)
                for _, slip, variant in steps:
                    getattr(deployment, slip)(variant)
                slip = "the end"
                deployment.write(None)
                deployment.finish()
        except Failed as failure:
            return harness.Difference(f"a failure at {slip}", failure, "right data, or a clear refusal")
        return None

    def close(self):
        pass


if __name__ == "__main__":
    harness.main(Slips, __doc__)
