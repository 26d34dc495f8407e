# SPDX-License-Identifier: Apache-2.0
"""Uses the results of `make package` and `make install` outside the checkout."""

import sys
import tempfile

from programs import ROOT, output

# isort: split
import web

PACKAGES = ROOT / "build/packages"

SCRIPT = """
import dbaspot, pyarrow
with dbaspot.connect("shop", memory_limit="256MB") as connection, connection.cursor() as cursor:
    cursor.execute("CREATE TABLE item (n bigint PRIMARY KEY)")
    cursor.adbc_ingest("item", pyarrow.table({"n": [1, 2]}), mode="append")
    cursor.executemany("INSERT INTO item VALUES ($1)", [(3,), (4,)])
    connection.commit()
    try:
        cursor.execute("INSERT INTO item VALUES (1)")
    except dbaspot.IntegrityError as error:
        print(error.sqlstate)
with dbaspot.connect("shop") as connection, connection.cursor() as cursor:
    cursor.execute("SELECT n FROM item WHERE n > $1 ORDER BY n", (1,))
    print(cursor.fetch_arrow_table().to_pydict(), "dbaspot.libs/librocksdb" in open("/proc/self/maps").read())
"""


def check_prefix(prefix):
    with web.Server(f"{prefix}/bin/dbaspot") as server:
        api = web.Api(server)
        web.equal(api.rows("SELECT 6 * 7"), [[42]])
        web.expect("Create sandbox" in api.ok("GET /main.js"), "the dashboard is missing")


def test_deb(_):
    (package,) = PACKAGES.glob("*.deb")
    output("apt-get", "install", "--simulate", package)
    with tempfile.TemporaryDirectory() as root:
        output("dpkg-deb", "--extract", package, root)
        output("grep", "^StartLimitIntervalSec=0", f"{root}/usr/lib/systemd/system/dbaspot.service")
        output("grep", "^ExecStart=/usr/bin/dbaspot", f"{root}/usr/lib/systemd/system/dbaspot.service")
        check_prefix(f"{root}/usr")


def test_install(_):
    with tempfile.TemporaryDirectory() as prefix:
        output("cmake", "--install", ROOT / "build/release", "--prefix", prefix)
        check_prefix(prefix)


def test_wheel(_):
    with tempfile.TemporaryDirectory() as home:
        output(sys.executable, "-m", "venv", home)
        output(f"{home}/bin/pip", "install", *PACKAGES.glob("*.whl"))
        web.equal(output(f"{home}/bin/python", "-c", SCRIPT, cwd=home), "23505\n{'n': [2, 3, 4]} True\n")


web.wire.main()
