# SPDX-License-Identifier: Apache-2.0
"""The systems that run beside each other: dbaspot, PostgreSQL 15, MyRocks, DuckDB, ClickHouse and
SQLite.

Each peer starts with a database of its own in a directory of its own, loads tables from CSV files,
runs statements and gives back rows, and leaves no process behind. psycopg, duckdb and chdb are
imported when they are needed: the benchmarks see to it that they are there.
"""

import contextlib
import decimal
import getpass
import json
import os
import re
import select
import shutil
import signal
import socket
import sqlite3
import subprocess
import tempfile
import time

import common

START_SECONDS_MAX = 60
STOP_SECONDS_MAX = 60
QUERY_SECONDS_MAX = 600
COPY_PIECE_BYTES = 1 << 18
POSTGRES_BIN = "/usr/lib/postgresql/15/bin"
POSTGRES_USER = "postgres"
CONNECTIONS_MAX = 1100


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def tree_bytes(path):
    """Bytes that the files below a path take on disk."""
    if os.path.isfile(path):
        return os.stat(path).st_blocks * 512
    total = 0
    for directory, _, files in os.walk(path):
        for name in files:
            total += os.lstat(os.path.join(directory, name)).st_blocks * 512
    return total


class ServerPeer:
    """A server that speaks PostgreSQL's protocol; a subclass starts and stops it. Until the first
    statement no driver is needed."""

    placeholder = "%s"
    sysbench_driver = "pgsql"
    user = POSTGRES_USER
    database = "postgres"

    def __init__(self):
        self.port = 0
        self.url = ""
        self._conn = None

    def listens_on(self, port):
        """Where its clients find it."""
        self.port = port
        self.url = f"postgresql://{POSTGRES_USER}@127.0.0.1:{port}/postgres"

    def connect(self):
        """One more connection; each statement commits."""
        import psycopg  # a benchmark may have installed it after this module was read

        return psycopg.connect(self.url, autocommit=True)

    def execute(self, text):
        """Runs a statement on the peer's own connection."""
        if not self._conn:
            self._conn = self.connect()
            self._conn.execute(f"SET statement_timeout = '{QUERY_SECONDS_MAX}s'")
        return self._conn.execute(text)

    def version(self):
        return self.execute("SELECT version()").fetchone()[0].split(" on ")[0]

    def copy(self, table, path):
        """Loads a CSV file with a header."""
        self.execute("SELECT 1")
        statement = f"COPY {table} FROM STDIN (FORMAT csv, HEADER true)"
        with open(path, "rb") as file, self._conn.cursor().copy(statement) as copy:
            while piece := file.read(COPY_PIECE_BYTES):
                copy.write(piece)
                self._flush()

    def _flush(self):
        """Sends what the driver has kept, or it would move ever more of that to and fro."""
        pgconn = self._conn.pgconn
        while pgconn.flush():
            if select.select([pgconn.socket], [pgconn.socket], [])[0]:
                pgconn.consume_input()

    def settle(self):
        """What a peer does after a load and not during queries: statistics, too."""

    def query(self, text):
        return self.execute(text).fetchall()

    def memory_kib(self):
        """Memory of all its processes, what they share counted once."""
        total, left = 0, [self.pid()]
        while left:
            pid = left.pop()
            try:
                with open(f"/proc/{pid}/smaps_rollup", encoding="ascii") as file:
                    total += int(re.search(r"^Pss: +(\d+)", file.read(), re.M).group(1))
                with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
                    left += file.read().split()
            except OSError:  # it has just ended
                pass
        return total

    def disconnect(self):
        if self._conn:
            self._conn.close()
            self._conn = None


class Dbaspot(ServerPeer):
    """build/release/dbaspot server on a directory and a free port."""

    name = "dbaspot"

    def __init__(self, directory, threads, program, before=(), flags=()):
        super().__init__()
        self.data = os.path.join(directory, "dbaspot")
        self.log = os.path.join(directory, "dbaspot.log")
        self.command = [*before, program, "server", "--data", self.data, "--listen", "127.0.0.1:0",
                        f"--threads={threads}", f"--max-connections={CONNECTIONS_MAX}", *flags]
        self._start()

    def _start(self) -> None:
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [*self.command, "--auth", "trust"], stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        self.listens_on(self._find_port())

    def restart(self) -> None:
        self.stop()
        self._start()

    def _find_port(self):
        deadline = time.monotonic() + START_SECONDS_MAX
        while time.monotonic() < deadline and self.process.poll() is None:
            with open(self.log, encoding="utf-8", errors="replace") as log:
                found = re.search(r"listening on 127\.0\.0\.1:(\d+)", log.read())
            if found:
                return int(found.group(1))
            time.sleep(0.02)
        self.stop()
        with open(self.log, encoding="utf-8", errors="replace") as log:
            raise RuntimeError("dbaspot does not start:\n" + log.read())

    def pid(self):
        return self.process.pid

    def settle(self):
        self.execute("ANALYZE")
        self.execute("VACUUM")

    def processor_seconds(self) -> float:
        with open(f"/proc/{self.pid()}/stat", encoding="ascii") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def version(self):
        return re.search(r"dbaspot [\w.]+", super().version()).group()

    def data_bytes(self):
        return tree_bytes(self.data)

    def stop(self):
        self.disconnect()
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(STOP_SECONDS_MAX)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()


class Postgres(ServerPeer):
    """A cluster of its own; as root it runs as the user postgres."""

    name = "postgres"

    def __init__(self, directory, threads, program):
        super().__init__()
        del program
        self.directory = os.path.join(directory, "postgres")
        os.makedirs(self.directory)
        if os.geteuid() == 0:
            os.chmod(directory, 0o711)
            shutil.chown(self.directory, POSTGRES_USER)
        self.data = os.path.join(self.directory, "data")
        self._run("initdb", "-D", self.data, "-U", "postgres", "-A", "trust", "-E", "UTF8",
                  "--locale=C")
        port = free_port()
        buffers_mib = min(common.memory_mib() // 4, 4096)
        settings = {
            "port": port,
            "listen_addresses": "127.0.0.1",
            "max_connections": CONNECTIONS_MAX,
            "unix_socket_directories": self.directory,
            "shared_buffers": f"{buffers_mib}MB",
            "effective_cache_size": f"{common.memory_mib() // 2}MB",
            "work_mem": "256MB",
            "maintenance_work_mem": "512MB",
            "max_wal_size": "8GB",
            "max_parallel_workers_per_gather": threads,
            "max_parallel_workers": threads,
            "max_worker_processes": threads + 8,
        }
        with open(os.path.join(self.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.writelines(f"{name} = '{value}'\n" for name, value in settings.items())
        self._run("pg_ctl", "-D", self.data, "-w", "-t", str(START_SECONDS_MAX), "-l",
                  os.path.join(self.directory, "log"), "start")
        self.listens_on(port)

    def _run(self, program, *arguments):
        command = [os.path.join(POSTGRES_BIN, program), *arguments]
        if os.geteuid() == 0:
            command = ["runuser", "-u", POSTGRES_USER, "--", *command]
        # A server that inherits a pipe keeps it open: output goes to nowhere, errors to a file.
        result = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                cwd=self.directory, check=False)
        if result.returncode:
            raise RuntimeError(f"{program} failed with {result.returncode}")

    def restart_with(self, setting):
        self.execute(f"ALTER SYSTEM SET {setting}")
        self.restart()

    def restart(self) -> None:
        self.disconnect()
        log = os.path.join(self.directory, "log")
        self._run("pg_ctl", "-D", self.data, "-w", "-l", log, "restart")

    def pid(self):
        with open(os.path.join(self.data, "postmaster.pid"), encoding="ascii") as file:
            return int(file.readline())

    def settle(self):
        self.execute("VACUUM ANALYZE")
        self.execute("CHECKPOINT")

    def data_bytes(self):
        return self.query("SELECT pg_database_size(current_database())")[0][0]

    def stop(self):
        self.disconnect()
        self._run("pg_ctl", "-D", self.data, "-w", "-m", "fast", "stop")


class Myrocks:
    """MariaDB with tables in RocksDB, asked through its own client; a commit is durable."""

    name = "myrocks"
    sysbench_driver = "mysql"
    user = "root"
    database = "test"
    # As its documentation advises: filters, which it lacks by default, and larger files.
    FAMILY = ("write_buffer_size=128m;target_file_size_base=64m;max_bytes_for_level_base=512m;"
              "level_compaction_dynamic_level_bytes=true;compression=kLZ4Compression;"
              "block_based_table_factory={cache_index_and_filter_blocks=1;"
              "filter_policy=bloomfilter:10:false;whole_key_filtering=1}")

    def __init__(self, directory, threads, program):
        del program
        self.directory = os.path.join(directory, "mariadb")
        self.socket = os.path.join(self.directory, "socket")
        self.data = os.path.join(self.directory, "data")
        self.port = free_port()
        os.makedirs(self.directory)
        account = getpass.getuser()
        subprocess.run(["mariadb-install-db", "--no-defaults", f"--datadir={self.data}",
                        "--auth-root-authentication-method=normal", f"--user={account}"],
                       stdout=subprocess.DEVNULL, check=True)
        cache_mib = min(common.memory_mib() // 4, 4096)
        with open(os.path.join(self.directory, "log"), "wb") as log:
            self.process = subprocess.Popen(
                ["mariadbd", "--no-defaults", f"--datadir={self.data}", f"--user={account}",
                 f"--socket={self.socket}", f"--port={self.port}", "--bind-address=127.0.0.1",
                 f"--max-connections={CONNECTIONS_MAX}", "--plugin-load-add=ha_rocksdb",
                 "--default-storage-engine=rocksdb", "--transaction-isolation=READ-COMMITTED",
                 f"--rocksdb-block-cache-size={cache_mib << 20}",
                 f"--rocksdb-max-background-jobs={threads}",
                 f"--rocksdb-default-cf-options={self.FAMILY}"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + START_SECONDS_MAX
        while not os.path.exists(self.socket):
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError("mariadbd does not start")
            time.sleep(0.1)

    def execute(self, text):
        """Runs statements; their rows as text, tabs between columns."""
        return subprocess.run(["mariadb", "--no-defaults", f"--socket={self.socket}", "--user=root",
                               "--batch", "--skip-column-names", self.database],
                              input=text, stdout=subprocess.PIPE, text=True, check=True).stdout

    def query(self, text):
        return [line.split("\t") for line in self.execute(text).splitlines()]

    def version(self):
        return "MyRocks of MariaDB " + self.query("SELECT version()")[0][0].split("-")[0]

    def settle(self):
        self.execute("SET GLOBAL rocksdb_force_flush_memtable_now = 1;"
                     " SET GLOBAL rocksdb_compact_cf = 'default'")

    def stop(self):
        self.process.terminate()
        self.process.wait()


class Duckdb:
    """DuckDB in this process, on a file."""

    name = "duckdb"
    placeholder = "?"

    def __init__(self, directory, threads, program):
        import duckdb

        del program
        self.path = os.path.join(directory, "duck.db")
        self._conn = duckdb.connect(self.path, config={"threads": threads,
                                                       "autoinstall_known_extensions": False})
        self.release = duckdb.__version__

    def version(self):
        return f"DuckDB {self.release}"

    def connect(self):
        return self._conn.cursor()

    def execute(self, text):
        return self._conn.execute(text)

    def copy(self, table, path):
        """Texts between quotes are texts, also empty ones, as the other peers have it."""
        options = "FORMAT csv, HEADER true, ALLOW_QUOTED_NULLS false"
        self.execute(f"COPY {table} FROM '{path}' ({options})")

    def settle(self):
        self.execute("ANALYZE")
        self.execute("CHECKPOINT")

    def query(self, text):
        return self.execute(text).fetchall()

    def data_bytes(self):
        return tree_bytes(self.path)

    def stop(self):
        self._conn.close()


class Clickhouse:
    """ClickHouse in this process, on a directory, with MergeTree tables sorted by primary key."""

    name = "clickhouse"

    def __init__(self, directory, threads, program):
        os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
        import chdb.session

        del program
        self.path = os.path.join(directory, "clickhouse")
        self._session = chdb.session.Session(self.path)
        # As the standard has it: what an outer join does not find is NULL.
        self.execute(f"SET max_threads = {threads}, join_use_nulls = 1")
        self.execute("SET input_format_csv_trim_whitespaces = 0")

    def version(self):
        return "ClickHouse " + self.query("SELECT version()")[0][0]

    def execute(self, text):
        return self._session.query(text)

    def copy(self, table, path):
        """Loads a CSV file with a header."""
        self.execute(f"INSERT INTO {table} SELECT * FROM file('{path}', CSVWithNames)")

    def settle(self):
        """Merges each table into one part and builds its column statistics."""
        for (table,) in self.query("SHOW TABLES"):
            self.execute(f"ALTER TABLE {table}"
                         " MODIFY SETTING auto_statistics_types = 'basic, uniq'")
            self.execute(f"OPTIMIZE TABLE {table} FINAL")

    def query(self, text):
        # ClickHouse reads 0.06 - 0.01 as floats, which would select other rows than decimals do.
        text = re.sub(r"\b(\d+\.\d+) ([-+]) (\d+\.\d+)\b",
                      lambda m: str(decimal.Decimal(m[1]) + decimal.Decimal(m[2] + m[3])), text)
        # It also truncates a decimal quotient to the dividend's scale: four digits of Q8's share.
        text = re.sub(r"/ (sum\(\w+\))", r"/ toFloat64(\1)", text)
        rows = self._session.query(text, "JSONCompactEachRow")
        return [json.loads(line) for line in str(rows).splitlines()]

    def data_bytes(self):
        """Excludes the parts that a merge has replaced, which are deleted minutes later."""
        return int(self.query("SELECT sum(bytes_on_disk) FROM system.parts WHERE active")[0][0])

    def stop(self):
        self._session.close()


class Sqlite:
    """SQLite in this process, on a file; a commit is durable."""

    name = "sqlite"
    placeholder = "?"
    PRAGMAS = ("PRAGMA journal_mode = WAL", "PRAGMA synchronous = FULL",
               "PRAGMA cache_size = -262144")

    def __init__(self, directory, threads, program):
        del threads, program
        self.path = os.path.join(directory, "sqlite.db")
        self._conn = self.connect()

    def version(self):
        return f"SQLite {sqlite3.sqlite_version}"

    def connect(self):
        conn = sqlite3.connect(self.path, timeout=60, isolation_level=None, check_same_thread=False)
        for pragma in self.PRAGMAS:
            conn.execute(pragma)
        return conn

    def execute(self, text):
        return self._conn.execute(text)

    def copy(self, table, path):
        """Loads a CSV file with SQLite's own importer, in one durable transaction."""
        subprocess.run(["sqlite3", "-bail", "-init", os.devnull, self.path, *self.PRAGMAS,
                        f".import --csv --skip 1 '{path}' {table}"],
                       stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True)

    def query(self, text):
        return self.execute(text).fetchall()

    def stop(self):
        self._conn.close()


PEERS = {peer.name: peer for peer in (Dbaspot, Postgres, Myrocks, Duckdb, Clickhouse, Sqlite)}


@contextlib.contextmanager
def running(names, threads, program):
    """The peers of these names, started, and a directory for the benchmark's own files."""
    directory = tempfile.mkdtemp(prefix="dbaspot-bench-")
    started = []
    try:
        for name in names:
            started.append(PEERS[name](directory, threads, program))
        yield started, directory
    finally:
        for peer in started:
            peer.stop()
        shutil.rmtree(directory, ignore_errors=True)
