#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Proves tools/run_tests.py: what it counts, and that a failure, a crash, a hang or an empty run
never ends with a good exit status."""

import os
import subprocess
import sys
import tempfile

RUNNER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "run_tests.py")

CMOCKA = "[==========] Running 3 test(s).\\n[  PASSED  ] 2 test(s).\\n"
CMOCKA_BAD = CMOCKA + "[  FAILED  ] 1 test(s), listed below:\\n[  FAILED  ] name\\n 1 FAILED TEST(S)\\n"

# name -> (shell script, ctest properties, last line, exit status)
CASES = {
    "one case by exit status": ("true", "", "1 passed, 0 failed", 0),
    "one failed case": ("false", "", "0 passed, 1 failed", 1),
    "cmocka": (f"printf '{CMOCKA}'", "", "2 passed, 0 failed", 0),
    "cmocka with a failure": (f"printf '{CMOCKA_BAD}'; exit 1", "", "2 passed, 1 failed", 1),
    "plain lines are summed": ("echo 5 passed, 0 failed; echo 7 passed, 0 failed", "", "12 passed, 0 failed", 0),
    "plain with a failure": ("echo 5 passed, 2 failed; exit 1", "", "5 passed, 2 failed", 1),
    "a failure reported with status 0": ("echo 5 passed, 2 failed", "", "5 passed, 2 failed", 1),
    "a crash after good cases": ("echo 5 passed, 0 failed; kill -SEGV $$", "", "5 passed, 1 failed", 1),
    "a hang": ("sleep 60", "TIMEOUT 1", "0 passed, 1 failed", 1),
    "a hang of a child": ("sleep 60 & exit 0", "", "1 passed, 0 failed", 0),
    "a skip": ("echo no device; exit 77", "SKIP_RETURN_CODE 77 ENVIRONMENT CI=", "0 passed, 0 failed", 0),
    "a skip in CI": ("exit 77", "SKIP_RETURN_CODE 77 ENVIRONMENT CI=true", "0 passed, 1 failed", 1),
    "a skipped part in CI": ("echo skipped: no peer", "ENVIRONMENT CI=true", "0 passed, 1 failed", 1),
    "no cases": ("echo 0 passed, 0 failed", "", "0 passed, 0 failed", 0),
    "a word in a line": ("echo said 5 passed, 2 failed", "", "1 passed, 0 failed", 0),
    "no program": (None, "", "0 passed, 1 failed", 1),
}


LOG = "2030-01-01T00:00:00.000Z info checkpoint\n" * 100

# A failed test's output, and the lines that the summary repeats.
SUMMARIES = {
    f"ok   test_a\nFAIL test_b\nTraceback:\n  File x\nwire.Failed: 1 is not 2\n{LOG}":
        ["FAIL test_b", "wire.Failed: 1 is not 2"],
    f"sql/a.slt:7: wrong result\n  | SELECT 1\n  expected\n{LOG}": ["sql/a.slt:7: wrong result", "  | SELECT 1"],
    f"FAIL it died\n{LOG}SUMMARY: AddressSanitizer: overflow\n{LOG}": ["SUMMARY: AddressSanitizer: overflow", "FAIL it died"],
    f"--- node at 127.0.0.1 (-9)\n--- node at 127.0.0.2 (-6)\n{LOG}FAIL test_c\n": ["--- node at 127.0.0.2 (-6)", "FAIL test_c"],
    f"wire.Failed: a command\nits error\n--- node at 127.0.0.1 (-9)\n{LOG}": ["wire.Failed: a command", "its error"],
    f"an unknown form\n{LOG}": ["an unknown form"],
}


def add_test(directory, name, script, properties):
    command = "/nonexistent/program"
    if script is not None:
        command = os.path.join(directory, name)
        with open(command, "w", encoding="utf-8") as file:
            file.write(f"#!/bin/sh\n{script}\n")
        os.chmod(command, 0o755)
    with open(os.path.join(directory, "CTestTestfile.cmake"), "a", encoding="utf-8") as file:
        file.write(f'add_test([=[{name}]=] "{command}")\n')
        if properties:
            file.write(f"set_tests_properties([=[{name}]=] PROPERTIES {properties})\n")


def run_case(script, properties):
    with tempfile.TemporaryDirectory(prefix="run-tests-test.") as directory:
        add_test(directory, "it", script, properties)
        return run_runner(directory)


def summary_is_complete():
    with tempfile.TemporaryDirectory(prefix="run-tests-test.") as directory:
        expected = []
        for number, (output, lines) in enumerate(SUMMARIES.items()):
            add_test(directory, f"t{number}", f"printf -- '{output}'; exit 1", "")
            expected += [f"---- t{number} (exit status 1)", *(f"      > {line}" for line in lines)]
        done = subprocess.run([sys.executable, RUNNER, directory], stdout=subprocess.PIPE, text=True, check=False)
    return done.stdout.splitlines()[-len(expected) - 2:-2] == expected


def labels_choose_the_build():
    with tempfile.TemporaryDirectory(prefix="run-tests-test.") as first, tempfile.TemporaryDirectory() as second:
        for directory, stays, moves in (first, "true", "false"), (second, "false", "true"):
            add_test(directory, "stays", stays, "")
            add_test(directory, "moves", moves, "LABELS other")
        taking = (first, "--take", f"other={second}")
        hidden = f"{second}/CTestTestfile.cmake"
        is_taken = run_runner(*taking) == ("2 passed, 0 failed", 0)
        os.rename(hidden, hidden + ".later")
        return (is_taken and run_runner(*taking, "--meanwhile", "false") == ("1 passed, 1 failed", 1)
                and run_runner(*taking, "--meanwhile", f"mv {hidden}.later {hidden}")
                == ("2 passed, 0 failed", 0))


def run_runner(directory, *options):
    done = subprocess.run([sys.executable, RUNNER, directory, *options], stdout=subprocess.PIPE,
                          text=True, check=False, timeout=50)
    return done.stdout.splitlines()[-1], done.returncode


def main():
    wrong = []
    for name, (script, properties, line, status) in CASES.items():
        found = run_case(script, properties)
        if found != (line, status):
            wrong.append(f"{name}: expected {(line, status)}, found {found}")
    with tempfile.TemporaryDirectory(prefix="run-tests-test.") as directory:
        with open(os.path.join(directory, "CTestTestfile.cmake"), "w", encoding="utf-8"):
            pass
        if run_runner(directory) != ("0 passed, 0 failed", 1):
            wrong.append("a run of no tests is good")
    wrong += [check.__name__ for check in (summary_is_complete, labels_choose_the_build) if not check()]
    for line in wrong:
        print(line)
    print(f"{len(CASES) + 3 - len(wrong)} passed, {len(wrong)} failed")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
