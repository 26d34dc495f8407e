#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the tests that ctest knows, several at a time, and counts their cases.

    tools/run_tests.py BUILD_DIR [--label L]... [--name REGEX] [--take L=DIR]... [--jobs N]
                       [--spare N] [--meanwhile COMMAND] [--verbose] [--no-total]

Each test is a process with a time limit; when it runs over, it and its children are killed. Cases
are counted from its output: cmocka's summary, or lines `N passed, N failed`; a test that prints
neither counts as one case. A test that exits with its SKIP_RETURN_CODE is skipped, and said to be.
With CI set, such a test fails, as does one that prints `skipped: REASON` for a part of itself.
Output is shown for tests that fail, and their most telling lines are repeated at the end. The last
line printed is `N passed, N failed` over all cases, and the exit status is 1 when anything failed
or nothing ran.

Unless TMPDIR is set, the tests' temporary files go to /dev/shm if that has 8 GB free. The unit
tests of the file and storage layers still use /tmp, and so do make soak and make integration.
"""

import argparse
import contextlib
import itertools
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from select import select as select_files

sys.dont_write_bytecode = True

from admission import Admission

DEFAULT_TIMEOUT_S = 300
BUILD_TIMEOUT_S = 3600
# Linux shares the CPU among sessions first, so the session needs the low priority too.
IN_IDLE_TIME = '(echo 19 >/proc/self/autogroup) 2>/dev/null; exec nice -n 19 sh -c "$0"'
# Expected outputs are those of version 15's clients; Debian's psql starts the newest one.
POSTGRES_BIN = "/usr/lib/postgresql/15/bin"
MEMORY_DIR = "/dev/shm"
MEMORY_DIR_BYTES_MIN = 8 << 30
SHOWN_BYTES_MAX = 60_000
SUMMARY_LINES_MAX = 26  # CI shows the last 30 lines
SUMMARY_WIDTH_MAX = 240

CLUSTER_NAME = re.compile(r"cluster|shard|follower|handover|rolling|visits")
CMOCKA_PASSED = re.compile(r"^\[  PASSED  \] (\d+) test\(s\)", re.M)
CMOCKA_FAILED = re.compile(r"^\[  FAILED  \] (?:\w+: )?(\d+) test\(s\)", re.M)
PLAIN = re.compile(r"^(\d+) passed, (\d+) failed$", re.M)
SKIPPED_PART = re.compile(r"^ *skipped: ", re.M)
# What ended a program, and what a test says of a case that failed.
FATAL_LINE = re.compile(r"SUMMARY: \w+Sanitizer|: runtime error: |broken invariant|panicked at")
CASE_LINE = re.compile(
    r"^(FAIL\b|\[ +(ERROR|LINE) +\] |\[  FAILED  \] (?!.*test\(s\))"
    r"|--- (?!seed \d+, /|node at \S+ \(-?[09]\))"
    r"|\S+\.(slt|spec):(\d+:)? |\S+:\d+:(\d+:)? error"
    r"|[\w.]*(Error|Exception|Failed|Refused|Expired)(: |$)| *skipped: )")
# The line after one of these has the details.
INTRODUCTION = re.compile(r"^\S+\.slt:\d+: |:$")
# An exception's message can have several lines.
EXCEPTION_LINE = re.compile(r"^[\w.]*(Error|Exception|Failed): ")
AFTER_MESSAGE = ("--- ", "FAIL", "Traceback", "During handling")
MESSAGE_LINES_MAX = 8
NOISE_LINE = re.compile(
    r"^\s*$|^ok\b|^\[ +(RUN|OK|PASSED|=+) *\]|^\d{4}-\d\d-\d\d[ T]\d\d:|^\d+ passed, ")

SANITIZER_OPTIONS = {
    # A quarter of the default quarantine: fresh pages cost the test servers much time.
    # So does recording a long stack for each allocation; twelve frames reach beyond the arenas.
    "ASAN_OPTIONS": "detect_stack_use_after_return=1:strict_string_checks=1:abort_on_error=1"
    ":quarantine_size_mb=64:malloc_context_size=12",
    # GCC 12's leak checker misreads the thread-local storage of libraries loaded by dlopen.
    "LSAN_OPTIONS": "intercept_tls_get_addr=0:print_suppressions=0:suppressions="
    + os.path.join(os.path.dirname(os.path.abspath(__file__)), "lsan.supp"),
    "UBSAN_OPTIONS": "print_stacktrace=1:abort_on_error=1",
    "TSAN_OPTIONS": "halt_on_error=1:second_deadlock_stack=1:suppressions="
    + os.path.join(os.path.dirname(os.path.abspath(__file__)), "tsan.supp"),
}


class Test:
    def __init__(self, entry):
        properties = {p["name"]: p["value"] for p in entry.get("properties", [])}
        self.name = entry["name"]
        self.command = entry.get("command")
        self.labels = properties.get("LABELS", [])
        self.timeout_s = float(properties.get("TIMEOUT", DEFAULT_TIMEOUT_S))
        self.directory = properties.get("WORKING_DIRECTORY")
        self.is_cluster = bool(CLUSTER_NAME.search(self.name)) and not (
            {"unit", "fuzz", "tidy"} & set(self.labels))
        self.serial = bool(properties.get("RUN_SERIAL", False))
        self.skip_code = properties.get("SKIP_RETURN_CODE")
        self.disabled = bool(properties.get("DISABLED", False))
        self.environment = dict(v.split("=", 1) for v in properties.get("ENVIRONMENT", []))


class Result:
    def __init__(self, passed, failed, seconds, note="", output=""):
        self.passed = passed
        self.failed = failed
        self.seconds = seconds
        self.note = note
        self.output = output
        self.cpu_seconds = 0.0


def list_tests(build_dir):
    listing = subprocess.run(
        ["ctest", "--show-only=json-v1"], cwd=build_dir, stdout=subprocess.PIPE, check=True
    )
    return [Test(entry) for entry in json.loads(listing.stdout)["tests"]]


def count_cases(output, status):
    """Passed and failed cases of a test that wrote `output` and exited with `status`."""
    passed = sum(int(n) for n in CMOCKA_PASSED.findall(output))
    failed = sum(int(n) for n in CMOCKA_FAILED.findall(output))
    for good, bad in PLAIN.findall(output):
        passed += int(good)
        failed += int(bad)
    if passed + failed == 0 and not PLAIN.search(output):
        return (1, 0) if status == 0 else (0, 1)
    if status != 0 and failed == 0:
        failed = 1
    return passed, failed


def telling_lines(output: str, count: int) -> list[str]:
    """At most `count` lines on why a test failed, or else the last ones that are not a log's."""
    lines = [line.rstrip() for line in output.splitlines() if not NOISE_LINE.search(line)]
    chosen = [line for line in output.splitlines() if FATAL_LINE.search(line)][:2]
    for at, line in enumerate(lines):
        if CASE_LINE.search(line):
            chosen += lines[at : at + (2 if INTRODUCTION.search(line) else 1)]
        if EXCEPTION_LINE.search(line):
            chosen += itertools.takewhile(lambda more: not more.startswith(AFTER_MESSAGE),
                                          lines[at + 1 : at + MESSAGE_LINES_MAX])
    chosen = list(dict.fromkeys(chosen))[:count] or lines[max(0, len(lines) - count) :]
    return [line[:SUMMARY_WIDTH_MAX] for line in chosen]


def kill_group(process):
    try:
        os.killpg(process.pid, signal.SIGKILL)
    except ProcessLookupError:
        pass


def wait_for(process: subprocess.Popen[bytes], timeout_s: float) -> tuple[bool, float]:
    """Whether the process ended in time, and its CPU seconds with those of its reaped children."""
    descriptor = os.pidfd_open(process.pid)
    try:
        has_ended = bool(select_files([descriptor], [], [], timeout_s)[0])
    finally:
        os.close(descriptor)
        kill_group(process)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    return has_ended, usage.ru_utime + usage.ru_stime


def run_test(test):
    started = time.monotonic()
    if not test.command:
        return Result(0, 1, 0.0, "its program was not built")
    environment = {**SANITIZER_OPTIONS, **os.environ, **test.environment}
    environment["AWS_EC2_METADATA_DISABLED"] = "true"
    environment["PATH"] = os.pathsep.join([POSTGRES_BIN, environment.get("PATH", os.defpath)])
    timeout_s = test.timeout_s * float(os.environ.get("TEST_TIMEOUT_FACTOR", "1"))
    note = ""
    with tempfile.TemporaryFile() as log:
        try:
            process = subprocess.Popen(
                test.command, cwd=test.directory, stdin=subprocess.DEVNULL, stdout=log,
                stderr=subprocess.STDOUT, env=environment, start_new_session=True,
            )
        except OSError as error:
            return Result(0, 1, 0.0, str(error))
        has_ended, cpu_seconds = wait_for(process, timeout_s)
        status = process.returncode
        if not has_ended:
            note = f"still running after {timeout_s:.0f} s"
        log.seek(0)
        output = log.read().decode("utf-8", "replace")
    seconds = time.monotonic() - started
    skipped = test.skip_code is not None and status == int(test.skip_code)
    if environment.get("CI") and (skipped or SKIPPED_PART.search(output)):
        return Result(0, 1, seconds, "skipped, which CI does not allow", output)
    if skipped:
        return Result(0, 0, seconds, "skipped", output)
    passed, failed = count_cases(output, status)
    if failed and not note:
        note = f"killed by signal {-status}" if status < 0 else f"exit status {status}"
    result = Result(passed, failed, seconds, note, output)
    result.cpu_seconds = cpu_seconds
    return result


class Report:
    """Prints one line a test as it ends, and keeps the sums."""

    def __init__(self, verbose):
        self.lock = threading.Lock()
        self.verbose = verbose
        self.passed = 0
        self.failed = 0
        self.skipped = []
        self.failures = {}
        self.seconds = {}

    def add(self, test, result):
        with self.lock:
            self.passed += result.passed
            self.failed += result.failed
            self.seconds[test.name] = round(result.seconds, 2)
            if result.failed:
                word = "FAIL"
                self.failures[test.name] = result
            elif result.note == "skipped":
                word = "skip"
                self.skipped.append(test.name)
            else:
                word = "ok"
            cases = result.passed + result.failed
            note = f"  ({result.note})" if result.note else ""
            print(f"{word:4}  {test.name:40} {cases:6} cases {result.seconds:7.1f} s"
                  f" {result.cpu_seconds:7.1f} s of CPU{note}")
            for line in telling_lines(result.output, 4) if result.failed else []:
                print(f"      > {line}")
            if (result.failed or self.verbose or word == "skip") and result.output:
                shown = result.output[-SHOWN_BYTES_MAX:]
                print("".join(f"      | {line}\n" for line in shown.splitlines()), end="")
            sys.stdout.flush()

    def print_failures(self) -> None:
        """Shares the lines that CI shows among the failed tests."""
        if not self.failures:
            return
        share = max(1, SUMMARY_LINES_MAX // len(self.failures) - 1)
        for name, result in sorted(self.failures.items()):
            print(f"---- {name} ({result.note})")
            for line in telling_lines(result.output, share):
                print(f"      > {line}")
        print(f"failed: {', '.join(sorted(self.failures))}")


def read_times(path):
    try:
        with open(path, encoding="utf-8") as file:
            return json.load(file)
    except (OSError, ValueError):
        return {}


def take(label: str, build_dir: str) -> list[Test]:
    """The tests of another build that have the label."""
    taken = [test for test in list_tests(build_dir) if label in test.labels]
    if not taken:
        sys.exit(f"{build_dir} has no test with the label {label}")
    return taken


def build_in_idle_time(command: str, report: Report) -> bool:
    """Many tests wait more than they compute. A build that fails counts as a failed test."""
    build = Test({"name": "build", "command": ["sh", "-c", IN_IDLE_TIME, command],
                  "properties": [{"name": "TIMEOUT", "value": BUILD_TIMEOUT_S}]})
    result = run_test(build)
    result.passed = 0
    report.add(build, result)
    return not result.failed


def has_room_in_memory() -> bool:
    """Some tests compile programs in their directories, and run them."""
    if not os.access(MEMORY_DIR, os.W_OK):
        return False
    status = os.statvfs(MEMORY_DIR)
    is_large = status.f_bavail * status.f_frsize >= MEMORY_DIR_BYTES_MIN
    return is_large and not status.f_flag & os.ST_NOEXEC


@contextlib.contextmanager
def temporary_files_in_memory() -> Iterator[None]:
    """On a disk, the servers of the tests spend much of their time in the file system."""
    if "TMPDIR" in os.environ or not has_room_in_memory():
        yield
        return
    with tempfile.TemporaryDirectory(dir=MEMORY_DIR, ignore_cleanup_errors=True) as directory:
        os.chmod(directory, 0o1777)  # PostgreSQL runs as another user
        os.environ["TMPDIR"] = directory
        try:
            yield
        finally:
            del os.environ["TMPDIR"]


def select(tests, arguments):
    chosen = [t for t in tests if not t.disabled]
    if arguments.label:
        chosen = [t for t in chosen if set(t.labels) & set(arguments.label)]
    else:
        chosen = [t for t in chosen if not {"integration", "soak"} & set(t.labels)]
    if arguments.name:
        pattern = re.compile(arguments.name)
        chosen = [t for t in chosen if pattern.search(t.name)]
    return chosen


def main():
    parser = argparse.ArgumentParser(description="run the tests of a build directory")
    parser.add_argument("build_dir")
    parser.add_argument("--label", action="append", default=[], help="only tests with this label")
    parser.add_argument("--name", help="only tests whose name matches this regular expression")
    parser.add_argument("--take", action="append", default=[], metavar="LABEL=DIR",
                        help="run the tests with this label from another build")
    parser.add_argument("--meanwhile", metavar="COMMAND",
                        help="makes the builds that --take names, while the other tests run")
    parser.add_argument("--jobs", type=int, default=int(os.environ.get("TEST_JOBS", "2")))
    parser.add_argument("--spare", type=int, default=0, metavar="N",
                        help="run up to N more tests than --jobs, if the cores allow")
    parser.add_argument("--verbose", action="store_true", help="show the output of every test")
    parser.add_argument("--no-total", action="store_true", help="leave out the last line")
    arguments = parser.parse_args()

    others = dict(option.split("=", 1) for option in arguments.take)
    times_path = os.path.join(arguments.build_dir, "test_times.json")
    times = read_times(times_path)
    report = Report(arguments.verbose)
    tests, runs = [], []
    admission = Admission(max(1, arguments.jobs))
    with ThreadPoolExecutor(admission.jobs + arguments.spare) as pool:

        def run_next():
            with admission.turn() as at:  # after an interrupt there is none
                report.add(tests[at], run_test(tests[at]))

        def start(more):
            more = select(more, arguments)
            for test in more:
                tests.append(test)
                if not test.serial:  # the longest first, also among the tests that come later
                    rank = (-times.get(test.name, 0.0), -test.timeout_s)
                    admission.add(len(tests) - 1, test.is_cluster, rank)
            runs.extend(pool.submit(run_next) for test in more if not test.serial)

        try:
            start([t for t in list_tests(arguments.build_dir) if not set(t.labels) & set(others)])
            if not arguments.meanwhile or build_in_idle_time(arguments.meanwhile, report):
                start([t for label, build_dir in others.items() for t in take(label, build_dir)])
            for run in runs:
                run.result()
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
            admission.clear()
    for test in tests:
        if test.serial:
            report.add(test, run_test(test))

    with open(times_path, "w", encoding="utf-8") as file:
        json.dump({**times, **report.seconds}, file, indent=1, sort_keys=True)
    if report.skipped:
        print(f"skipped: {', '.join(sorted(report.skipped))}")
    report.print_failures()
    if not tests:
        print("no test matches")
    if not arguments.no_total:
        print(f"{report.passed} passed, {report.failed} failed")
    return 1 if report.failed or not tests else 0


if __name__ == "__main__":
    with temporary_files_in_memory():
        sys.exit(main())
