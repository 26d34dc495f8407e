# SPDX-License-Identifier: Apache-2.0
"""What the generators share: the command line, seeds, the time budget and shrinking.

A generator is a class with these members:

    name                the word that selects it on the command line
    __init__(options)   starts its servers
    make(choices)       returns a case: a list of steps, each of which prints as a line of a script
    check(steps)        runs the steps from a clean state; returns a Difference or None
    simpler(step)       optional; yields simpler forms of one step
    close()             stops its servers

A case depends on its seed alone, so `--seed N --cases 1` repeats it.
"""

import argparse
import collections
import dataclasses
import os
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(os.path.dirname(HERE), name) for name in ("random", "server", "shard", "tools")]
sys.dont_write_bytecode = True

from choices import Choices
from rotation import commit_number

SHRINK_SECONDS = 30
SEEDS_PER_COMMIT = 1000


@dataclasses.dataclass
class Difference:
    """`kind` stays the same while a case shrinks, so that one fault does not turn into another."""

    kind: str
    ours: object
    theirs: object


def seed_of_commit():
    """A seed that changes with every commit. TEST_SEED overrides it."""
    if "TEST_SEED" in os.environ:
        return int(os.environ["TEST_SEED"])
    return commit_number() * SEEDS_PER_COMMIT


def shrink(generator, steps, difference, seconds):
    """Removes and simplifies steps for as long as the same kind of difference remains."""
    deadline = time.monotonic() + seconds

    def accept(candidate):
        nonlocal steps, difference
        found = generator.check(candidate) if time.monotonic() < deadline else None
        if found is None or found.kind != difference.kind:
            return False
        steps, difference = candidate, found
        return True

    def remove():
        length = max(len(steps) // 2, 1)
        while length:
            at = 0
            while at < len(steps):
                if not accept(steps[:at] + steps[at + length:]):
                    at += length
            length //= 2

    def simplify():
        simpler = getattr(generator, "simpler", lambda step: ())
        for at in reversed(range(len(steps))):
            while time.monotonic() < deadline and any(
                    accept([*steps[:at], step, *steps[at + 1:]]) for step in simpler(steps[at])):
                pass

    before = None
    while before != steps and time.monotonic() < deadline:
        before = steps
        remove()
        simplify()
    return steps, difference


def report(seed, steps, difference):
    print(f"--- seed {seed}: {difference.kind}")
    print("".join(f"{step}\n" for step in steps), end="")
    print(f"--- dbaspot:   {str(difference.ours)[:2000]}\n--- reference: {str(difference.theirs)[:2000]}", flush=True)


def run(generator, options):
    """Returns the numbers of cases that passed and failed. Each kind of difference is shrunk once."""
    deadline = time.monotonic() + options.seconds
    kinds = collections.Counter()
    seed = options.seed
    while seed - options.seed < options.cases and time.monotonic() < deadline and len(kinds) < options.kinds:
        try:
            steps = generator.make(Choices(seed=seed))
            difference = generator.check(steps)
        except Exception as failure:  # A server that then fails to stop would hide it.
            print(f"--- seed {seed}: {failure!r}", flush=True)
            raise
        if difference:
            if difference.kind not in kinds:
                report(seed, *shrink(generator, steps, difference, options.shrink_seconds))
            kinds[difference.kind] += 1
        seed += 1
    print(f"{generator.name}: seeds {options.seed} to {seed - 1}")
    return seed - options.seed - kinds.total(), kinds.total()


def main(generator_class, description):
    """Runs a generator from the command line. Its add_arguments(parser), if any, adds options."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=seed_of_commit(), help="the first seed; by default from the commit")
    parser.add_argument("--seconds", type=float, default=30, help="start no case after this time")
    parser.add_argument("--cases", type=int, default=sys.maxsize)
    parser.add_argument("--kinds", type=int, default=3, help="stop after this many kinds of difference")
    parser.add_argument("--shrink-seconds", type=float, default=SHRINK_SECONDS)
    getattr(generator_class, "add_arguments", lambda parser: None)(parser)
    options = parser.parse_args()
    print(f"first seed: {options.seed}", flush=True)  # also if the test is killed
    generator = generator_class(options)
    try:
        passed, failed = run(generator, options)
    finally:
        generator.close()
    print(f"{passed} passed, {failed} failed")
    sys.exit(1 if failed or not passed else 0)
