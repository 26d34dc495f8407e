# SPDX-License-Identifier: Apache-2.0
"""How statements.py reaches a database: dbaspot through the wire protocol, HTTP or its Python
package, and DuckDB in this process. Drivers are imported when they are needed."""

import abc
import contextlib
import ctypes
import http.client
import importlib
import json
import os
import re
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import common
import peers


class Options(NamedTuple):
    directory: str
    threads: int
    program: str
    arrow: bool  # whether embedded databases return Arrow tables instead of tuples


def rows_of(result: Any) -> list[Any]:
    """The rows of what `Client.fetch` has returned."""
    if isinstance(result, list):
        return result
    return list(zip(*(column.to_pylist() for column in result.columns), strict=True))


class Client(abc.ABC):
    name = "dbaspot"

    def __init__(self, options: Options) -> None:
        self.options = options
        self.files = os.path.join(options.directory, f"{self.name}-files")
        os.mkdir(self.files)

    @abc.abstractmethod
    def fetch(self, statement: str) -> Any:
        """The whole result, in this process's memory."""

    @abc.abstractmethod
    def close(self) -> None:
        """Stops the database."""

    def execute(self, statement: str) -> None:
        self.fetch(statement)

    def load(self, table: str, path: str) -> None:
        self.execute(f"COPY {table} FROM '{path}' (FORMAT csv, HEADER true)")

    def session(self) -> contextlib.AbstractContextManager[None]:
        """Within it, temporary tables last from one statement to the next."""
        return contextlib.nullcontext()

    def settle(self) -> None:
        self.execute("ANALYZE")
        self.execute("VACUUM")

    def version(self) -> str:
        return str(re.findall(r"dbaspot [\w.]+", rows_of(self.fetch("SELECT version()"))[0][0])[0])

    def processor_seconds(self) -> float:
        """Of the client and the database together."""
        return time.process_time()


class Wire(Client):
    flags: tuple[str, ...] = ()

    def __init__(self, options: Options) -> None:
        super().__init__(options)
        self.server = peers.Dbaspot(
            options.directory, options.threads, options.program, flags=self.flags
        )
        self.server.execute(
            "SELECT"
        ).connection.prepare_threshold = None  # `answer` changes its columns
        self.clock = ctypes.c_int()
        ctypes.CDLL(None).clock_getcpuclockid(self.server.pid(), ctypes.byref(self.clock))

    def execute(self, statement: str) -> None:
        self.server.execute(statement)

    def fetch(self, statement: str) -> Any:
        return self.server.query(statement)

    def load(self, table: str, path: str) -> None:
        """Sends the file with COPY FROM STDIN, like psql's \\copy."""
        self.server.copy(table, path)

    def processor_seconds(self) -> float:
        return time.process_time() + time.clock_gettime(self.clock.value)

    def close(self) -> None:
        self.server.stop()


class Http(Wire):
    flags = ("--http-listen", "127.0.0.1:0", "--http-timeout", "1h")

    def __init__(self, options: Options) -> None:
        super().__init__(options)
        self.server.execute("ALTER ROLE postgres PASSWORD 'bench'")
        port = re.findall(r"serving http://127\.0\.0\.1:(\d+)", Path(self.server.log).read_text())[
            0
        ]
        self.connection = http.client.HTTPConnection("127.0.0.1", int(port))
        self.headers: dict[str, str] = {}
        self.headers["Authorization"] = (
            "Bearer " + self.post("/v1/login", user="postgres", password="bench")["token"]
        )
        self.prefix = "/v1"

    def post(self, route: str, **body: str) -> Any:
        self.connection.request("POST", route, json.dumps(body), self.headers)
        answer = json.loads(self.connection.getresponse().read())
        if "error" in answer:
            raise RuntimeError(f"{body}: {answer['error']}")
        return answer

    def execute(self, statement: str) -> None:
        self.fetch(statement)

    def fetch(self, statement: str) -> Any:
        return self.post(f"{self.prefix}/sql", sql=statement).get("rows")

    def load(self, table: str, path: str) -> None:
        """HTTP has no COPY FROM STDIN, so the server reads the file."""
        Client.load(self, table, path)

    @contextlib.contextmanager
    def session(self) -> Iterator[None]:
        self.prefix = "/v1/transactions/" + self.post("/v1/transactions")["id"]
        yield
        self.post(f"{self.prefix}/commit")
        self.prefix = "/v1"


class Embedded(Client):
    """The Python package of this checkout, with the library that lies beside the program."""

    def __init__(self, options: Options) -> None:
        super().__init__(options)
        library = Path(options.program).with_name("libdbaspot.so")
        if not library.exists():
            sys.exit(f"{library} is missing: run `make release`")
        package = Path(options.directory, "package", "dbaspot")
        package.mkdir(parents=True)
        for source in (library, *Path(common.ROOT, "packaging/python/dbaspot").glob("*.py")):
            (package / source.name).symlink_to(source)
        sys.path.insert(0, str(package.parent))
        self.connection = importlib.import_module("dbaspot").connect(
            os.path.join(options.directory, "dbaspot"), autocommit=True, threads=options.threads
        )

    def fetch(self, statement: str) -> Any:
        cursor = self.connection.execute(statement)
        return cursor.arrow() if self.options.arrow else cursor.fetchall()

    def close(self) -> None:
        self.connection.close()


class Duckdb(Client):
    name = "duckdb"

    def __init__(self, options: Options) -> None:
        super().__init__(options)
        self.peer = peers.Duckdb(options.directory, options.threads, None)
        self.cursor = self.peer.connect()
        # With these, one schema serves both systems.
        self.execute("SET integer_division = true")
        self.execute("CREATE TYPE jsonb AS json")

    def execute(self, statement: str) -> None:
        self.cursor.execute(statement)

    def fetch(self, statement: str) -> Any:
        if self.options.arrow:
            return self.cursor.sql(statement).to_arrow_table()
        return self.cursor.execute(statement).fetchall()

    def load(self, table: str, path: str) -> None:
        self.peer.copy(table, path)

    def settle(self) -> None:
        self.peer.settle()

    def version(self) -> str:
        return str(self.peer.version())

    def close(self) -> None:
        self.peer.stop()


DBASPOT: dict[str, Callable[[Options], Client]] = {
    "wire": Wire,
    "python": Embedded,
    "arrow": Embedded,
    "http": Http,
}
