# SPDX-License-Identifier: Apache-2.0
"""Finds the tests of the running script: its functions whose names begin with test_, in the order of the file."""

import sys


def find_tests(wanted, prefix="test_"):
    """All tests, or those named in `wanted`. Exits if a name is unknown or there is no test."""
    tests = {name: value for name, value in vars(sys.modules["__main__"]).items()
             if name.startswith(prefix) and callable(value)}
    unknown = [name for name in wanted if name not in tests]
    if unknown or not tests:
        sys.exit(f"no such test: {', '.join(unknown) or prefix + '*'}; there are: {', '.join(tests)}")
    return [test for name, test in tests.items() if not wanted or name in wanted]
