#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""examples/kafka between two servers: the sink's tables equal the source's, also after crashes.

    tests/stream/kafka_test.py PROGRAM"""

import contextlib
import os
import pathlib
import re
import socket
import subprocess
import time

from streams import expect, lone_node, postgres, wire

EXAMPLE = pathlib.Path(__file__).resolve().parents[2] / "examples/kafka"
PATIENCE_SECONDS = 180
LARGE = 30000  # well above the 8,192 events that Debezium queues
VALUES = {
    "boolean": "true", "smallint": "-32768", "bigint": "9223372036854775807", "real": "1.5", "float8": "-0.1",
    "numeric(20, 4)": "-1234567890123456.7891", "numeric": "2.5", "varchar(10)": "é ''q'' \\", "char(3)": "abc",
    "bytea": r"\x00ff", "date": "1969-12-31", "time": "23:59:58.123", "timestamp": "2024-02-29 01:02:03.456789",
    "timestamptz": "2024-02-29 01:02:03.456789+05:30", "uuid": "01234567-89ab-cdef-0123-456789abcdef",
    "json": '{"a": 1}', "jsonb": '{"b": [1, null]}', "int[]": "{1,NULL,3}", "text[]": '{"a,b",c}', "mood": "glad",
    "positive": "7",
}


def free_ports(*names):
    with contextlib.ExitStack() as stack:
        return {name: str(stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]) for name in names}


class Pipeline:
    def __init__(self, source, sink):
        self.source, self.sink, self.state, self.processes = source, sink, sink.disk, {}
        self.environment = {
            **os.environ, **free_ports("BROKER_PORT", "CONTROLLER_PORT", "REST_PORT"), "STATE": str(self.state),
            "SOURCE_HOST": source.host, "SOURCE_PORT": str(source.address[1]),
            "SINK_URL": "jdbc:postgresql://{}:{}/mirror".format(*sink.address)}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for name in list(self.processes):
            self.kill(name)
            if failure:
                print(*[line[:600] for line in self.log(name).splitlines() if re.match(r"(?!.*] INFO )\S", line)][-30:], sep="\n")

    def start(self, name):
        with open(self.state / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen([EXAMPLE / "run", name], env=self.environment, stdout=log, stderr=log)

    def kill(self, name):
        self.processes[name].kill()
        self.processes.pop(name).wait()

    def log(self, name):
        return (self.state / f"{name}.log").read_text(errors="replace")

    def wait(self, condition, what, pause=0.5):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not condition():
            expect(time.monotonic() < deadline, f"timed out: {what}")
            for name, process in self.processes.items():
                expect(process.poll() is None and "unrecoverable exception" not in self.log(name), f"{name} failed: {what}")
            time.sleep(pause)
        print(what, flush=True)

    def write(self, text):
        return self.source.rows(text, user="shop", database="shop")

    def mirrored(self, text):
        with contextlib.suppress(wire.Failed):  # the sink creates its tables
            return self.sink.rows(text, user="shop", database="mirror")

    def await_equal(self, what):
        text = "TABLE customers ORDER BY id; SELECT count(*), md5(string_agg(o::text, '' ORDER BY id)) FROM orders o"
        wanted = self.write(text)
        try:
            self.wait(lambda: self.mirrored(text) == wanted, what)
        except wire.Failed:
            print(f"source: {wanted}\nsink: {self.mirrored(text)}")
            raise

    def stored_position(self):
        """Of the last event in Connect's offset file."""
        found = re.search(rb'"lsn":(\d+)', (self.state / "offsets").read_bytes())
        return int(found[1]) if found else 0

    @contextlib.contextmanager
    def inside_large_transaction(self, first_key):
        """Enters once Connect has stored the position of one of its rows, and checks that more were to come."""
        self.write("SELECT pg_create_logical_replication_slot('probe', 'pgoutput')")
        self.write(f"INSERT INTO orders SELECT n, 1, n / 100.0 FROM generate_series({first_key}, {first_key + LARGE}) n")
        [(first, last)] = self.write(
            "SELECT min(lsn - '0/0'), max(lsn - '0/0') FROM pg_logical_slot_get_binary_changes('probe', NULL, NULL, "
            "'proto_version', '1', 'publication_names', 'dbz_publication') WHERE get_byte(data, 0) = ascii('I')")
        self.write("SELECT pg_drop_replication_slot('probe')")
        self.write(f"DELETE FROM orders WHERE id = {first_key}")
        self.wait(lambda: self.stored_position() >= int(first), "a position inside the transaction", 0.05)
        yield
        expect(self.stored_position() < int(last), "the transaction was delivered before the crash")


def psql(url, *arguments, rows=""):
    subprocess.run([f"{postgres.BIN}/psql", "-Xq", "-v", "ON_ERROR_STOP=1", url, *arguments], input=rows, text=True, check=True)


def check_changes(pipeline):
    values = ", ".join(f"'{value}'" for value in VALUES.values())
    pipeline.write("CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE DOMAIN positive AS int CHECK (VALUE > 0); "
                   "ALTER TABLE customers " + ", ".join(f"ADD c{at} {name}" for at, name in enumerate(VALUES)))
    pipeline.write(f"INSERT INTO customers VALUES (3, 'copied', {values})")
    pipeline.start("connect")
    pipeline.await_equal("the initial snapshot")

    pipeline.write(f"INSERT INTO customers VALUES (4, 'streamed', {values}); INSERT INTO customers VALUES (5, '')")
    pipeline.write("UPDATE customers SET name = 'renamed' WHERE id = 3; UPDATE orders SET id = 3 WHERE id = 1")
    pipeline.write("DELETE FROM orders WHERE id = 2")
    pipeline.write("BEGIN; DELETE FROM orders; ROLLBACK")
    psql(pipeline.source.url + "?user=shop&dbname=shop", "-c", "COPY orders FROM STDIN",
         rows="".join(f"{key}\t2\t{key}.25\n" for key in range(100, 600)))
    pipeline.await_equal("inserts, updates, deletes and COPY")

    pipeline.write("ALTER TABLE customers ADD city text; UPDATE customers SET city = 'Oslo' WHERE id = 1")
    pipeline.await_equal("an added column")


def check_crashes(pipeline):
    with pipeline.inside_large_transaction(1000000):
        pipeline.source.kill()
    pipeline.source.launch().ready()
    pipeline.write("UPDATE orders SET total = 0 WHERE id % 1000 = 1")
    pipeline.await_equal("a crash of the source")

    with pipeline.inside_large_transaction(2000000):
        pipeline.kill("connect")
    pipeline.write("UPDATE orders SET total = 0 WHERE id % 1000 = 2")
    pipeline.start("connect")
    pipeline.await_equal("a crash of Connect")


def test_the_sink_follows_the_source(program):
    with lone_node(program) as source, lone_node(program) as sink, Pipeline(source, sink) as pipeline:
        pipeline.start("broker")
        for node in (source, sink):
            psql(node.url, "-f", EXAMPLE / "setup.sql")
        pipeline.wait(lambda: "Kafka Server started" in pipeline.log("broker"), "the broker's start")
        check_changes(pipeline)
        check_crashes(pipeline)


if __name__ == "__main__":
    wire.main()
