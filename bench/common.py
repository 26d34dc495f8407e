# SPDX-License-Identifier: Apache-2.0
"""What the benchmarks share: their Python, the machine's name, runs in turns, and the report.

A benchmark measures the same cases for several peers. A Report collects them, prints a line each,
and writes bench/results/NAME.json, .md (a table) and .svg (a chart)."""

import datetime
import html
import importlib.util
import json
import math
import os
import platform
import signal
import statistics
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PROGRAM = os.path.join(ROOT, "build", "release", "dbaspot")
RESULTS = os.path.join(ROOT, "bench", "results")

# Told apart with any kind of colour blindness; each bar has its name beside it, too.
COLORS = {"dbaspot": "#d55e00", "postgres": "#0072b2", "sqlite": "#56b4e9", "duckdb": "#e69f00",
          "myrocks": "#009e73", "clickhouse": "#cc79a7",
          "etcd": "#009e73", "kuzu": "#009e73", "limit": "#888888",
          "encrypted": "#d55e00", "plain": "#0072b2", "on": "#d55e00", "off": "#0072b2",
          "secured": "#d55e00", "device": "#d55e00", "cpu": "#0072b2",
          "store": "#d55e00", "disk": "#0072b2"}


def enter_venv(*modules):
    """Goes on in the virtual environment unless this Python has the modules already."""
    if all(importlib.util.find_spec(module) for module in modules):
        return
    python = os.path.join(ROOT, "build", "venv", "bin", "python")
    if sys.executable == python:
        sys.exit(f"{sys.argv[0]}: build/venv lacks " + " or ".join(modules))
    subprocess.run([os.path.join(ROOT, "tools", "setup"), "bench"], check=True)
    os.execv(python, [python, *sys.argv])


def add_arguments(parser, peers):
    """The flags that all benchmarks have."""
    parser.add_argument("--peers", default=",".join(peers), type=lambda text: text.split(","),
                        help="which, in the order of the table (default: %(default)s)")
    parser.add_argument("--repeats", type=int, default=3,
                        help="turns; the median counts (default: %(default)s)")
    parser.add_argument("--dbaspot", default=PROGRAM, help="the program (default: %(default)s)")
    parser.add_argument("--results", default=RESULTS, help="where they go (default: %(default)s)")


def parse_arguments(parser, known):
    """Checks what add_arguments added."""
    args = parser.parse_args()
    unknown = [name for name in args.peers if name not in known]
    if unknown:
        parser.error(f"unknown peer {unknown[0]}; there are {', '.join(known)}")
    if args.repeats < 1:
        parser.error("--repeats must be at least 1")
    args.dbaspot = os.path.abspath(args.dbaspot)
    if not os.path.exists(args.dbaspot):
        parser.error(f"{args.dbaspot} is missing: run `make release`")
    # Stopped from outside, it still stops its servers and removes its files.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    return args


def memory_mib():
    """Memory of the machine in MiB."""
    return os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") >> 20


def machine():
    """Processor, cores, memory, kernel."""
    model = platform.machine()
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        for line in file:
            if line.startswith("model name"):
                model = line.split(":", 1)[1].strip()
                break
    cores = len(os.sched_getaffinity(0))
    return f"{model}, {cores} cores, {memory_mib() / 1024:.0f} GiB, Linux {platform.release()}"


def in_turns(peers, repeats, measure):
    """The results of measure(peer), a list a peer; who begins changes from turn to turn."""
    runs = {peer: [] for peer in peers}
    for turn in range(repeats):
        for at in range(len(peers)):
            peer = peers[(turn + at) % len(peers)]
            runs[peer].append(measure(peer))
    return runs


def number(value):
    """Three digits that count, or all before the point."""
    if value is None:
        return "failed"
    digits = 2 - math.floor(math.log10(value)) if value > 0 else 0
    return f"{value:,.{min(max(digits, 0), 6)}f}"


class Report:
    """The cases of a benchmark, all in `unit`; the first peer is compared to the others."""

    def __init__(self, name, title, unit, peers, less_is_better=False):
        self.name = name
        self.title = title
        self.unit = unit
        self.less_is_better = less_is_better
        self.versions = dict.fromkeys(peers, "")
        self.machine = machine()
        self.when = datetime.datetime.now().isoformat(" ", "minutes")
        self.load = os.getloadavg()[0]
        self.cases = []
        self.notes = []

    def begin(self):
        """Prints what is measured, and the head of the table."""
        print(f"\n{self.title}\n{self.machine}\n" + "; ".join(self.versions.values()))
        names = list(self.versions)
        print(f"\n{self.unit:36}" + "".join(f"{name:>12}" for name in names) +
              "".join(f"{'x ' + name:>12}" for name in names[1:]), flush=True)

    def add(self, case, runs, note=""):
        """A case: a list of values a peer, empty if it failed; prints its line."""
        values = {name: statistics.median(found) if found else None for name, found in runs.items()}
        self.cases.append({"case": case, "values": values, "runs": runs, "note": note})
        cells = "".join(f"{number(values[name]):>12}" for name in self.versions)
        ratios = "".join(f"{ratio:>12}" for ratio in self.ratios(values))
        print(f"{case:36}{cells}{ratios}  {note}", flush=True)

    def ratios(self, values):
        """How many times as fast (or small) the first peer is as each other one."""
        first, *others = [values[name] for name in self.versions]
        pairs = [(other, first) if self.less_is_better else (first, other) for other in others]
        return [f"{a / b:.2f}" if a and b else "-" for a, b in pairs]

    def mean_ratios(self):
        """The geometric mean over the cases that both peers did."""
        rows = [[float(ratio) if ratio != "-" else 0 for ratio in self.ratios(case["values"])]
                for case in self.cases]
        means = []
        for column in zip(*rows):
            logs = [math.log(ratio) for ratio in column if ratio > 0]
            means.append(f"{math.exp(sum(logs) / len(logs)):.2f}" if logs else "-")
        return means

    def markdown(self):
        """The table."""
        names = list(self.versions)
        better = "less" if self.less_is_better else "more"
        lines = [
            f"# {self.title}", "",
            f"In {self.unit}; {better} is better. `x NAME`: how many times as good {names[0]} is.",
            "", "; ".join(self.versions.values()) + ".", "",
            f"{self.machine}; {self.when}; load before it {self.load:.1f}.", "",
            "| case | " + " | ".join(names + [f"x {name}" for name in names[1:]]) + " | |",
            "|---|" + "--:|" * (2 * len(names) - 1) + "---|"]
        for case in self.cases:
            cells = [number(case["values"][name]) for name in names] + self.ratios(case["values"])
            lines.append(f"| {case['case']} | " + " | ".join(cells) + f" | {case['note']} |")
        if len(self.cases) > 1 and len(names) > 1:
            cells = [""] * len(names) + self.mean_ratios()
            lines.append("| geometric mean | " + " | ".join(cells) + " | |")
        return "\n".join(lines + [""] * bool(self.notes) + self.notes) + "\n"

    def svg(self):
        """Bars a case, each case on its own scale, each bar with its peer and value."""
        names = list(self.versions)
        bar, gap, left, top, width = 15, 12, 300, 64, 400
        group = bar * len(names) + gap
        height = top + group * len(self.cases) + 26
        better = "shorter" if self.less_is_better else "longer"
        out = [
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{left + width + 90}" height="{height}"'
            ' font-family="DejaVu Sans, Verdana, sans-serif" font-size="11" fill="#222">',
            '<rect width="100%" height="100%" fill="white"/>',
            f'<text x="14" y="24" font-size="15" font-weight="bold">{self.title}</text>',
            f'<text x="14" y="43">{self.unit}; {better} bars are better; each case has its own'
            ' scale</text>']
        for row, case in enumerate(self.cases):
            y = top + row * group
            best = max([value for value in case["values"].values() if value] or [1])
            out.append(f'<text x="{left - 76}" y="{y + (group - gap) / 2 + 4:g}" text-anchor="end">'
                       f'{html.escape(case["case"])}</text>')
            for name in names:
                value = case["values"][name]
                length = width * (value or 0) / best
                out.append(
                    f'<text x="{left - 6}" y="{y + 11}" text-anchor="end" fill="#666">{name}</text>'
                    f'<rect x="{left}" y="{y}" width="{max(length, 1):.1f}" height="{bar - 2}"'
                    f' fill="{COLORS[name]}"/>'
                    f'<text x="{left + length + 5:.1f}" y="{y + 11}">{number(value)}</text>')
                y += bar
        out.append(f'<text x="14" y="{height - 10}" font-size="9" fill="#666">'
                   f'{html.escape("; ".join([*self.versions.values(), self.machine, self.when]))}'
                   "</text></svg>")
        return "\n".join(out) + "\n"

    def write(self, directory):
        """NAME.json, .md and .svg."""
        os.makedirs(directory, exist_ok=True)
        base = os.path.join(directory, self.name)
        for ending, text in (("json", json.dumps(vars(self), indent=1)), ("md", self.markdown()),
                             ("svg", self.svg())):
            with open(f"{base}.{ending}", "w", encoding="utf-8") as file:
                file.write(text)
        print("\n".join(["", *self.notes, f"written: {os.path.relpath(base)}.md, .svg, .json"]))
