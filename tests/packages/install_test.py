# SPDX-License-Identifier: Apache-2.0
"""The .deb, `make install` and the archive each give a server, the manual, and a library that the examples build with."""

import re

from installed import ROOT, equal, expect, folder, output, package, printed_by_example, unpack, web


def check_manual(manual):
    pages = list(manual.rglob("*.md"))
    expect(manual / "docs/README.md" in pages, "the manual has no index")
    for page in pages:
        prose = re.sub(r"^```.*?^```$|`[^`\n]*`", "", page.read_text(), flags=re.MULTILINE | re.DOTALL)
        for link in re.findall(r"\]\(([^)#:\s]+)[)#]", prose):
            expect((page.parent / link).exists(), f"{page} links to {link}")


def check_prefix(prefix):
    with web.Server(f"{prefix}/bin/dbaspot") as server:
        api = web.Api(server)
        equal(api.rows("SELECT 6 * 7"), [[42]])
        expect("Create sandbox" in api.ok("GET /main.js"), "the dashboard is missing")
    check_manual(prefix / "share/doc/dbaspot")
    examples = prefix / "share/doc/dbaspot/examples"
    with folder() as build:
        output("cmake", "-S", examples, "-B", build, f"-DCMAKE_PREFIX_PATH={prefix}")
        for source in ("query.c", "words.cc"):
            name = source.split(".")[0]
            output("cmake", "--build", build, "--target", name)
            equal(output(build / name, cwd=build).split(), printed_by_example(examples / source))


def test_deb(_):
    output("apt-get", "install", "--simulate", package("*.deb"))
    with folder() as root:
        output("dpkg-deb", "--extract", package("*.deb"), root)
        output("grep", "^StartLimitIntervalSec=0", f"{root}/usr/lib/systemd/system/dbaspot.service")
        output("grep", "^ExecStart=/usr/bin/dbaspot", f"{root}/usr/lib/systemd/system/dbaspot.service")
        check_prefix(root / "usr")


def test_install(_):
    with folder() as prefix:
        output("cmake", "--install", ROOT / "build/release", "--prefix", prefix)
        check_prefix(prefix)


def test_archive(_):
    with folder() as home:
        check_prefix(unpack(home / "dbaspot"))


web.wire.main()
