# SPDX-License-Identifier: Apache-2.0
"""What the Python clients share: named cases run one after the other, counted at the end."""

import pathlib
import sys
import time
import traceback

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "tools"))

from discovery import find_tests  # noqa: E402


class Failed(Exception):
    """An expectation that does not hold."""


def expect(found, wanted, what=""):
    """Fails unless the two are equal and of one type."""
    if found != wanted or type(found) is not type(wanted):
        raise Failed(f"{what}: found {found!r}, wanted {wanted!r}")


def raises(kind, action, *args):
    """Runs the action, which must raise `kind`; returns the error."""
    try:
        action(*args)
    except kind as error:
        return error
    raise Failed(f"no {kind.__name__}")


def wait_for(condition, what, seconds=30):
    """Waits until condition() is true."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Failed(f"waited in vain for {what}")
        time.sleep(0.005)


def main():
    """Runs the cases, or those named on the command line, and prints how many passed."""
    chosen = find_tests(sys.argv[1:])
    failed = 0
    for case in chosen:
        started = time.monotonic()
        try:
            case()
            print(f"ok   {case.__name__} ({time.monotonic() - started:.2f} s)", flush=True)
        except Exception:  # pylint: disable=broad-except
            failed += 1
            print(f"FAIL {case.__name__}", flush=True)
            traceback.print_exc(file=sys.stdout)
    print(f"{len(chosen) - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)
