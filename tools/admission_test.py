#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that tools/admission.py mixes the kinds of tests, and adds more while cores are idle."""

import itertools
import sys
import threading
import time

sys.dont_write_bytecode = True

from admission import Admission

PATIENCE_SECONDS = 60


def filled(admission, others, clusters=0):
    for test in range(others + clusters):
        admission.add(test, test >= others, (0, test))
    return admission


def ask(admission):
    """Asks for a turn in another thread. Returns the event of its admission."""
    admitted = threading.Event()

    def take_turn():
        with admission.turn():
            admitted.set()

    threading.Thread(target=take_turn, daemon=True).start()
    return admitted


def check_busy_cores():
    readings, sampled = itertools.count(), threading.Event()

    def never_idle():
        if next(readings) == 4:  # two samples have ended
            sampled.set()
        return 0.0

    admission = filled(Admission(2, never_idle), 3)
    with admission.turn():
        with admission.turn():
            third = ask(admission)
            assert sampled.wait(PATIENCE_SECONDS)
            assert not third.is_set()
        assert third.wait(PATIENCE_SECONDS)


def check_idle_core():
    admission = filled(Admission(1, time.monotonic), 2)
    with admission.turn():
        assert ask(admission).wait(PATIENCE_SECONDS)


def check_kinds_are_mixed():
    admission = filled(Admission(2, lambda: 0.0), others=2, clusters=3)
    with admission.turn() as first, admission.turn() as second, admission.turn() as third:
        assert (first, second, third) == (2, 3, 0)
        assert not admission.has_room()


check_kinds_are_mixed()
check_busy_cores()
check_idle_core()
