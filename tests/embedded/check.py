#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Installs the library into a temporary prefix and uses it as a program elsewhere would.

    tests/embedded/check.py BUILD_DIR [--sanitize LIST]

Each file of examples/ must print what its opening comment says, built by pkg-config's flags, and
once more by CMake's package; so must the guide docs/c-api.md, whose C blocks are one program. Where
the static library was built, examples are linked with it as well. Python's example runs when
build/venv has the packages that it needs.
"""

import argparse
import glob
import os
import re
import shlex
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
EXAMPLES = os.path.join(ROOT, "examples")
PYTHON = os.path.join(ROOT, "build", "venv", "bin", "python")
TIMEOUT_S = 240


def run(command, **options):
    """Its output; CalledProcessError shows what it said."""
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=TIMEOUT_S, **options).stdout


def promised(path):
    """The lines after "Prints:" in a file's opening comment."""
    with open(path, encoding="utf-8") as file:
        text = file.read()
    block = re.search(r"Prints:\n((?:[ /*]* {4}\S.*\n)+)", text).group(1)
    return "".join(re.sub(r"^[ /*]* {4}", "", line, count=1).rstrip() + "\n"
                   for line in block.splitlines())


def guide_program(text):
    """The guide's C blocks as one program: the first one's names, and those of the last, are seen
    everywhere; the others are blocks of C too. And what it prints."""
    pieces = re.findall(r"^```(c|text)\n(.*?)^```$", text, re.M | re.S)
    code = [piece for kind, piece in pieces if kind == "c"]
    body = "int code;\n" + code[0]
    body += "".join("{\n" + piece + "}\n" for piece in code[1:-1]) + code[-1]
    head = "#include <dbaspot.h>\n#include <dbaspot_arrow.h>\n#include <stdio.h>\n"
    return (head + "int main(void)\n{\n" + body + "return 0;\n}\n",
            "".join(piece for kind, piece in pieces if kind == "text"))


class Checker:
    """The installed library, and the counts."""

    def __init__(self, prefix, build, sanitize):
        self.prefix = prefix
        self.sanitize = [f"-fsanitize={sanitize}"] if sanitize else []
        run(["cmake", "--install", build, "--prefix", prefix, "--component", "embedded"])
        pc_files = glob.glob(os.path.join(prefix, "**", "dbaspot.pc"), recursive=True)
        self.pc_dir = os.path.dirname(pc_files[0])
        self.lib_dir = os.path.dirname(self.pc_dir)
        self.environment = {**os.environ, "PKG_CONFIG_PATH": self.pc_dir,
                            "LD_LIBRARY_PATH": self.lib_dir}
        self.passed = self.failed = 0

    def flags(self, *options):
        return shlex.split(run(["pkg-config", *options, "dbaspot"], env=self.environment))

    def check(self, name, action, expected):
        """Counts whether action() gives the expected text."""
        try:
            output = action()
        except subprocess.CalledProcessError as error:
            output = f"{error}\n{error.stdout}"
        if output == expected:
            self.passed += 1
            return
        self.failed += 1
        print(f"--- {name}: expected\n{expected}--- but it gave\n{output}")

    def compile_and_run(self, source, flags):
        program = os.path.join(self.prefix, "program")
        compiler = ["c++", "-std=c++17"] if source.endswith(".cc") else ["cc", "-std=c11"]
        run([*compiler, "-Wall", "-Wextra", "-Werror", *self.sanitize, source, "-o", program, *flags])
        return run([program], env=self.environment)

    def static_flags(self):
        """pkg-config's, with the archive in place of -ldbaspot, which would take the shared one."""
        archive = os.path.join(self.lib_dir, "libdbaspot.a")
        flags = self.flags("--cflags", "--libs", "--static")
        return [archive if flag == "-ldbaspot" else flag for flag in flags]

    def check_cmake(self, sources):
        build = os.path.join(self.prefix, "examples")
        flags = " ".join(self.sanitize)
        run(["cmake", "-S", EXAMPLES, "-B", build, f"-DCMAKE_PREFIX_PATH={self.prefix}",
             f"-DCMAKE_C_FLAGS={flags}", f"-DCMAKE_CXX_FLAGS={flags}"])
        run(["cmake", "--build", build])
        for source in sources:
            name = os.path.splitext(os.path.basename(source))[0]
            self.check(f"{name}, by CMake", lambda n=name: run([os.path.join(build, n)]),
                       promised(source))

    def check_python(self):
        if subprocess.run([PYTHON, "-c", "import adbc_driver_manager, pyarrow"], check=False,
                          stderr=subprocess.DEVNULL).returncode:
            print("skipped: frame.py, since build/venv lacks its packages (tools/setup test)")
            return
        environment = dict(self.environment)
        if self.sanitize: # its library comes first, and Python itself leaks
            runtime = "libtsan.so" if "thread" in self.sanitize[0] else "libasan.so"
            environment["LD_PRELOAD"] = run(["cc", f"-print-file-name={runtime}"]).strip()
            environment["ASAN_OPTIONS"] = "detect_leaks=0"
        library = os.path.join(self.lib_dir, "libdbaspot.so")
        for script in (os.path.join(EXAMPLES, "frame.py"),
                       os.path.join(ROOT, "tests", "embedded", "adbc_test.py")):
            self.check(os.path.basename(script),
                       lambda s=script: run([PYTHON, s, library], env=environment),
                       promised(script))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("build")
    parser.add_argument("--sanitize", default="")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="dbaspot-embedded-") as prefix:
        checker = Checker(prefix, args.build, args.sanitize)
        sources = sorted(glob.glob(os.path.join(EXAMPLES, "*.c*")))
        shared = checker.flags("--cflags", "--libs")
        for source in sources:
            checker.check(os.path.basename(source),
                          lambda s=source: checker.compile_and_run(s, shared), promised(source))
        with open(os.path.join(ROOT, "docs", "c-api.md"), encoding="utf-8") as file:
            program, expected = guide_program(file.read())
        guide = os.path.join(prefix, "guide.c")
        with open(guide, "w", encoding="utf-8") as file:
            file.write(program)
        checker.check("docs/c-api.md", lambda: checker.compile_and_run(guide, shared), expected)
        if os.path.exists(os.path.join(checker.lib_dir, "libdbaspot.a")):
            for source in sources:
                checker.check(os.path.basename(source) + ", static",
                              lambda s=source: checker.compile_and_run(s, checker.static_flags()),
                              promised(source))
        checker.check_cmake(sources)
        checker.check_python()
    print(f"{checker.passed} passed, {checker.failed} failed")
    return 1 if checker.failed else 0


if __name__ == "__main__":
    sys.exit(main())
