#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that tools/admission.py admits a further test only while the cores are idle."""

import itertools
import sys
import threading
import time

sys.dont_write_bytecode = True

from admission import Admission

PATIENCE_SECONDS = 60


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

    admission = Admission(2, never_idle)
    with admission.turn():
        with admission.turn():
            third = ask(admission)
            assert sampled.wait(PATIENCE_SECONDS)
            assert not third.is_set()
        assert third.wait(PATIENCE_SECONDS)


def check_idle_core():
    admission = Admission(1, time.monotonic)
    with admission.turn():
        assert ask(admission).wait(PATIENCE_SECONDS)


check_busy_cores()
check_idle_core()
