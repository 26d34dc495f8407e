#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Types what the guides show, line by line, and compares what comes out.

    tests/docs/check.py build/release/dbaspot [--write] [GUIDE...]

In a guide's blocks of kind `console`

    $ COMMAND          goes to bash: one a guide, in a directory that looks like the repository
    shop=# SQL         goes to that command: psql's prompts, with those of continued lines
    anything else      must come out; `...` stands for any text, on a line of its own for any lines

After `console figures` numbers may differ, and the widths that follow from them. A block such as
`c hello.c` is saved under that name. Ports 543x, 544x and 744x are exchanged for free ones; TPCH_GUIDES find
their TPC-H database on 5433, in a small size. --write puts what came out in place of what differs.
Python, Node and Go find the drivers of tests/clients. Every page in docs/ is a guide.

What a new feature may overtake is checked with SOAK=1 only: the text between the comments
`$ COMMAND` and `end`, which is the command's output, and that the statements of a block `sql refused`
are errors.
"""

import argparse
import functools
import glob
import json
import os
import pty
import re
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import tty

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests", "server"))
sys.dont_write_bytecode = True

from wire import Client, Server, wait_for  # noqa: E402

TPCH_GUIDES = ("README.md", "docs/tutorial.md")
# `python` is that of build/venv. These guides need another, which only `make integration` installs.
INTEGRATION_PYTHONS = {"docs/inference.md": "inference"}
SANITIZER_FLAGS = {b"__asan_init": "-fsanitize=address,undefined", b"__tsan_init": "-fsanitize=thread"}
FENCE = re.compile(r"^```(\w+)([^\n]*)\n(.*?)^```$", re.M | re.S)
MADE = re.compile(r"^<!-- (\$ [^\n]*) -->\n(.*?)^<!-- end -->$", re.M | re.S)
PROMPT = re.compile(r"^\w*([-=('\"*])[*!]?[#>] ?")
PORT = re.compile(r"\b(?:543|544|744)\d\b")
MARK = "-- end of step --"
STEP_SECONDS_MAX = 120
SOAK = bool(os.environ.get("SOAK"))


class Step:
    """A command, or a statement typed to the command before it, and what the guide shows."""

    def __init__(self, line, command):
        self.lines = [line]
        self.command = command
        self.shown = []

    def typed(self):
        """What is typed, without prompts."""
        return "\n".join(re.sub(r"^[$>] ", "", line) if self.command else PROMPT.sub("", line, count=1)
                         for line in self.lines)


def steps_of(block):
    """The steps of a console block."""
    steps = []
    for line in block.splitlines():
        prompt = PROMPT.match(line)
        if line.startswith("$ "):
            steps.append(Step(line, True))
        elif prompt and prompt.group(1) == "=":
            steps.append(Step(line, False))
        elif prompt or (line.startswith("> ") and steps[-1].lines[-1].endswith("\\")):
            steps[-1].lines.append(line)
        else:
            steps[-1].shown.append(line)
    return steps


class Bash:
    """A bash whose output is a terminal, so that programs write line by line."""

    def __init__(self, directory, environment):
        self.output, terminal = pty.openpty()
        tty.setraw(terminal)
        self.process = subprocess.Popen(
            ["bash", "--norc"], cwd=directory, env=environment, stdin=subprocess.PIPE,
            stdout=terminal, stderr=terminal, start_new_session=True)
        os.close(terminal)

    def run(self, command, statements):
        """What the command writes, and then after each statement: a list."""
        typed = [f"\\echo {MARK}\n"] * bool(statements)
        typed += [f"{text}\n\\echo {MARK}\n" for text in statements]
        script = f"{{ {command}\n}} <<'END OF INPUT'\n{''.join(typed)}END OF INPUT\necho '{MARK}$'\n"
        self.process.stdin.write(script.encode())
        self.process.stdin.flush()
        text = b""
        deadline = time.monotonic() + STEP_SECONDS_MAX
        while f"{MARK}$".encode() not in text:
            if not select.select([self.output], [], [], max(deadline - time.monotonic(), 0))[0]:
                raise TimeoutError(f"{command}: still running; so far:\n{text.decode()}")
            try:
                text += os.read(self.output, 1 << 16)
            except OSError as error:
                raise RuntimeError(f"{command}: bash ended:\n{text.decode()}") from error
        pieces = text.decode().partition(f"{MARK}$")[0].split(MARK + "\n")
        return pieces + [""] * (len(statements) + 1 - len(pieces))

    def close(self):
        """Ends what it started in the background, then itself."""
        self.process.communicate(b"kill $(jobs -p) 2>/dev/null; wait\n", timeout=STEP_SECONDS_MAX)
        os.close(self.output)


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return str(probe.getsockname()[1])


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(port))) == 0


def plain(text, figures):
    """Without what does not count: blanks at ends; with `figures` numbers and widths too."""
    lines = [line.rstrip() for line in text.rstrip().splitlines()]
    if figures:
        lines = [re.sub(r"\s+", " ", re.sub(r"-{2,}", "--", re.sub(r"\d[\d.,]*", "0", line))).strip()
                 for line in lines]
    return "\n".join(lines)


def matches(shown, text, figures):
    """Whether the text is what the guide shows: ... stands for anything, on a line of its own for lines."""
    lines = ("(?s:.*)" if line == "..." else re.escape(line).replace(r"\.\.\.", ".*")
             for line in plain(shown, figures).split("\n"))
    return re.fullmatch("\n".join(lines), plain(text, figures)) is not None


@functools.cache
def driver_environment():
    """Where tools/setup has put the drivers. Go's caches are in the caller's home, which a guide does not have."""
    caches = subprocess.check_output(["go", "env", "-json", "GOCACHE", "GOMODCACHE"]) if shutil.which("go") else "{}"
    return {**json.loads(caches), "GOPROXY": "off",
            "NODE_PATH": os.path.join(ROOT, "build", "clients", "node", "node_modules")}


def default_guides():
    pages = ["README.md", *sorted(glob.glob("docs/*.md", root_dir=ROOT))]
    return [page for page in pages if page not in INTEGRATION_PYTHONS]


class Guide:
    """A guide being followed."""

    def __init__(self, name, program, ports):
        self.name = name
        self.ports = ports
        self.passed = self.failed = 0
        self.directory = tempfile.mkdtemp(prefix="dbaspot-docs-")
        for folder in ("build", "data"):
            os.mkdir(os.path.join(self.directory, folder))
        os.symlink(os.path.dirname(program), os.path.join(self.directory, "build", "release"))
        for folder in ("bench", "docs", "examples", "include"):
            os.symlink(os.path.join(ROOT, folder), os.path.join(self.directory, folder))
        for file in ("go.mod", "go.sum"):
            shutil.copy(os.path.join(ROOT, "tests", "clients", "pgx", file), self.directory)
        self.bash = Bash(self.directory, self.environment(program))

    def environment(self, program):
        """The caller's, without his servers; `cc` links as the program was built."""
        names = {k: v for k, v in os.environ.items() if not k.startswith("PG")}
        tools = os.path.join(self.directory, "tools")
        os.mkdir(tools)
        with open(program, "rb") as file:
            image = file.read()
        flags = " ".join(flag for symbol, flag in SANITIZER_FLAGS.items() if symbol in image)
        with open(os.path.join(tools, "cc"), "w", encoding="ascii") as file:
            file.write(f'#!/bin/sh\nexec /usr/bin/cc {flags} "$@"\n')
        os.chmod(file.name, 0o755)
        python = os.path.join(ROOT, "build", INTEGRATION_PYTHONS.get(self.name, "venv"), "bin")
        path = os.pathsep.join([tools, os.path.dirname(program), python, os.environ["PATH"]])
        names |= driver_environment()
        return {**names, "PATH": path, "HOME": self.directory, "TERM": "dumb", "LC_ALL": "C.UTF-8"}

    def own(self, text):
        """With the ports of this run."""
        def port(found):
            return self.ports.setdefault(found.group(), free_port())
        return PORT.sub(port, text)

    def shown(self, text):
        """With the guide's ports."""
        for name, port in self.ports.items():
            text = re.sub(rf"\b{port}\b", name, text)
        return text.replace(self.directory, "...")

    def follow(self, block, figures):
        """Types a block; gives back the block as it is true."""
        steps = steps_of(block)
        lines = []
        while steps:
            group = [steps.pop(0)]
            while steps and not steps[0].command:
                group.append(steps.pop(0))
            command = self.own(group[0].typed())
            texts = self.bash.run(command, [self.own(step.typed()) for step in group[1:]])
            if command.endswith("&"):
                for port in set(self.ports.values()):
                    if port in command:
                        wait_for(lambda p=port: listens(p), f"a server on port {port}")
            for step, text in zip(group, texts):
                lines += step.lines + self.compare(step, self.shown(text), figures)
        return "\n".join(lines).rstrip() + "\n"

    def compare(self, step, text, figures):
        """Counts; gives back the true lines."""
        if matches("\n".join(step.shown), text, figures):
            self.passed += 1
            return step.shown
        self.failed += 1
        shown = "\n".join(step.shown)
        print(f"--- {self.name}: {step.typed()}\n--- shows\n{shown}\n--- but gave\n{text}")
        return [line.rstrip() for line in text.splitlines()]

    def refuse(self, block):
        """Counts the statements that are refused."""
        for line in block.splitlines() if SOAK else ():
            if "ERROR:" in self.bash.run("dbaspot shell", [line])[1]:
                self.passed += 1
            else:
                self.failed += 1
                print(f"--- {self.name}: no longer refused: {line}")

    def run(self, write):
        """Follows it from top to bottom."""
        path = os.path.join(ROOT, self.name)
        with open(path, encoding="utf-8") as file:
            text = file.read()

        def block(found):
            kind, more, body = found.groups()
            if kind == "console":
                return f"```{kind}{more}\n{self.follow(body, 'figures' in more)}```"
            if more == " refused":
                self.refuse(body)
            elif more:
                with open(os.path.join(self.directory, more.strip()), "w", encoding="utf-8") as file:
                    file.write(body)
            return found.group()

        def made(found):
            command, shown = found.groups()
            output = self.follow(f"{command}\n{shown}", False).removeprefix(command + "\n")
            return f"<!-- {command} -->\n{output}<!-- end -->"

        true = FENCE.sub(block, text)
        if write or SOAK:
            true = MADE.sub(made, true)
        if write and true != text:
            with open(path, "w", encoding="utf-8") as file:
                file.write(true)

    def close(self):
        self.bash.close()
        shutil.rmtree(self.directory, ignore_errors=True)


def load_tpch(program, server, scale):
    """The database that `make run` makes."""
    with Client(server) as client:
        client.run("CREATE DATABASE tpch")
    url = f"postgresql://postgres@127.0.0.1:{server.port}/tpch"
    subprocess.run([program, "workload", "tpch", "--scale", scale, "--load", url], check=True,
                   capture_output=True)
    with Client(server, database="tpch") as client:
        client.run("ANALYZE")


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("guides", nargs="*", default=default_guides(), metavar="GUIDE")
    parser.add_argument("--write", action="store_true")
    args = parser.parse_intermixed_args()
    program = os.path.abspath(args.program)
    passed = failed = 0
    with Server(program) as server:
        if set(TPCH_GUIDES) & set(args.guides):
            load_tpch(program, server, "0.1" if args.write else "0.01")
        for name in args.guides:
            ports = {"5433": str(server.port)} if name in TPCH_GUIDES else {}
            guide = Guide(name, program, ports)
            try:
                guide.run(args.write)
            finally:
                guide.close()
            passed += guide.passed
            failed += guide.failed
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
