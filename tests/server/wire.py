# SPDX-License-Identifier: Apache-2.0
"""A server of its own in a temporary directory, and a client that speaks protocol 3.0 byte by byte,
so that a test can say what no driver would say. Python's own library only."""

import base64
import contextlib
import hashlib
import hmac
import os
import pathlib
import re
import resource
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time
import traceback

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tools"))

from discovery import find_tests  # noqa: E402

START_SECONDS_MAX = 60
ANSWER_SECONDS_MAX = 180  # only a hang should reach it, also under the sanitizers on a busy machine
# With IN_STORE=1, a server keeps its database in an object store beside its directory, with no history. Its cache is smaller
# than a block, so it keeps nothing, and is less than a tenth of any data.
STORE_FLAGS = ("--object-store-cache-size=64KiB", "--object-store-checkpoint-interval=100ms", "--history-retention=0",
               "--object-store-collect-interval=300ms", "--archive-timeout=20ms")


class Failed(Exception):
    """An expectation that does not hold."""


def expect(condition, message):
    """Fails the test with `message` unless the condition holds."""
    if not condition:
        raise Failed(message)


def log_tail(text, length):
    """The end of a log. A sanitizer's report is longer, and says most at its start, so it is kept whole."""
    report = re.search(r"^.*(WARNING|ERROR): \w+Sanitizer", text, re.M)
    return text[-max(length, len(text) - report.start() if report else 0):]


def wait_for(condition, what, seconds=ANSWER_SECONDS_MAX):
    """Waits until condition() is true."""
    started = time.monotonic()
    while not condition():
        waited = time.monotonic() - started
        expect(waited < seconds, f"waited in vain for {what}")
        time.sleep(min(0.005 + waited / 10, 0.05))  # asking all the time would take a core from the server


def list_files(root):
    """The files below a directory, where a running server may delete files and directories meanwhile."""
    return [pathlib.Path(folder, name) for folder, _, names in os.walk(root) for name in names]


def read_files(root):
    """The path and the bytes of each of these that is still there."""
    for path in list_files(root):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file():
                yield path, path.read_bytes()


def files_with(root, needle):
    return [path for path, content in read_files(root) if needle in content]


class Refused(Failed):
    """The server lets nobody in; `fields` are its error's."""

    def __init__(self, fields):
        super().__init__(f"refused: {fields}")
        self.fields = fields


class Server:
    """A running `dbaspot server`; a context manager. It must end by itself, and with code 0.
    `before`: words of a command that runs it."""

    def __init__(self, program, *flags, directory=None, log=None, files_max=None, before=()):
        self.program = program
        self.own_directory = directory is None
        self.directory = directory or tempfile.mkdtemp(prefix="dbaspot-server-test-")
        own_log = os.path.join(self.directory, f"log.{time.monotonic_ns()}")
        self.log = log or own_log  # what log_file names, if it does
        self.process = None
        self.port = 0
        if os.environ.get("IN_STORE"):
            flags = ("--object-store", os.path.join(self.directory, "store"), *STORE_FLAGS, *flags)

        def limit_files():
            if files_max:
                resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))

        with open(own_log, "wb") as out:
            self.process = subprocess.Popen(
                [*before, program, "server", "--data", os.path.join(self.directory, "data"),
                 "--listen", "127.0.0.1:0", *flags],
                stdout=out, stderr=out, preexec_fn=limit_files)
        wait_for(self._is_up, "the server's start", START_SECONDS_MAX)

    def _is_up(self):
        expect(self.process.poll() is None, "the server does not start:\n" + self.text())
        mark = "listening on 127.0.0.1:"
        for line in self.text().splitlines():
            if mark in line:
                self.port = int(line.split(mark)[1].rstrip("\"}"))
                return True
        return False

    def text(self):
        """The server's log."""
        if not os.path.exists(self.log):
            return ""
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return log.read()

    def stop(self, number=signal.SIGTERM, seconds=30):
        """Asks it to end; fails when it ends badly. Returns how long it took."""
        started = time.monotonic()
        self.process.send_signal(number)
        try:
            code = self.process.wait(timeout=seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise Failed("the server does not stop:\n" + self.text()) from None
        expect(code == 0, f"the server ended with code {code}:\n" + self.text())
        return time.monotonic() - started

    def clean(self):
        """Removes the directory, if it is the server's own."""
        if self.own_directory:
            shutil.rmtree(self.directory, ignore_errors=True)

    def memory_kib(self):
        """Resident memory; a sanitizer's own, which is some three times ours, taken off."""
        with open(f"/proc/{self.process.pid}/maps", encoding="ascii") as maps:
            text = maps.read()
        share = 4 if "libtsan" in text or "libasan" in text else 1
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as status:
            for line in status:
                if line.startswith("VmRSS:"):
                    return int(line.split()[1]) // share
        raise Failed("no VmRSS")

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        try:
            if self.process.poll() is None and kind is None:
                self.stop()
            elif kind is None:
                expect(self.process.returncode == 0, "the server has died:\n" + self.text())
        finally:
            if self.process.poll() is None:
                self.process.kill()
                self.process.wait()
            if kind is not None:
                sys.stderr.write(self.text()[-20000:])
            self.clean()


class AnonymousPeak:
    """Samples a process's anonymous memory during a `with` block. Unlike VmHWM, it leaves out mapped temporary files."""

    def __init__(self, process):
        self.megabytes = 0
        self._path = f"/proc/{process.pid}/status"
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._sample)

    def _sample(self):
        while not self._ended.wait(0.01):
            with open(self._path, encoding="ascii") as status:
                kib = [int(line.split()[1]) for line in status if line.startswith("RssAnon:")]
            self.megabytes = max(self.megabytes, sum(kib) >> 10)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, kind, value, trace):
        self._ended.set()
        self._thread.join()


class Message:
    """A message of the server."""

    def __init__(self, kind, body):
        self.kind = kind
        self.body = body

    def __repr__(self):
        return f"{self.kind}{self.body!r}"

    def fields(self):
        """The fields of an error or a notice, by their letters."""
        return {part[:1].decode(): part[1:].decode("utf-8", "replace")
                for part in self.body.split(b"\0") if part}

    def columns(self):
        """The values of a DataRow."""
        (count,) = struct.unpack_from("!H", self.body)
        at = 2
        values = []
        for _ in range(count):
            (length,) = struct.unpack_from("!i", self.body, at)
            at += 4
            values.append(None if length < 0 else self.body[at:at + length])
            at += max(length, 0)
        return values


def message(kind, *parts):
    """A typed message; text is sent with its terminator."""
    body = b"".join(p.encode() + b"\0" if isinstance(p, str) else p for p in parts)
    return kind.encode() + struct.pack("!i", len(body) + 4) + body


def int16(value):
    """A big-endian 16-bit integer."""
    return struct.pack("!H", value)


def int32(value):
    """A big-endian 32-bit integer."""
    return struct.pack("!i", value)


def query(text):
    """A Query message."""
    return message("Q", text)


def parse(text, name="", types=()):
    """A Parse message."""
    return message("P", name, text, int16(len(types)), b"".join(int32(t) for t in types))


def bind(values=(), portal="", statement="", formats=(), results=()):
    """A Bind message; values are bytes or None."""
    parts = [int32(-1) if v is None else int32(len(v)) + v for v in values]
    return message("B", portal, statement, int16(len(formats)), b"".join(map(int16, formats)),
                   int16(len(values)), *parts, int16(len(results)),
                   b"".join(map(int16, results)))


def describe(what, name=""):
    """A Describe message: what is "S" or "P"."""
    return message("D", what.encode(), name)


def execute(portal="", rows_max=0):
    """An Execute message."""
    return message("E", portal, int32(rows_max))


def close(what, name=""):
    """A Close message: what is "S" or "P"."""
    return message("C", what.encode(), name)


SYNC = message("S")
FLUSH = message("H")
TERMINATE = message("X")


class Client:
    """A connection, to `server.port` or to the Unix socket `server.address`. With start=False nothing has been said
    on it yet."""

    def __init__(self, server, start=True, receive_buffer=None, password=None, tls=None,
                 **parameters):
        address = getattr(server, "address", None) or ("127.0.0.1", server.port)
        family = socket.AF_UNIX if isinstance(address, str) else socket.AF_INET
        self.socket = socket.socket(family, socket.SOCK_STREAM)
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.settimeout(ANSWER_SECONDS_MAX)
        self.socket.connect(address)
        self.buffer = b""
        self.pid = self.secret = 0
        self.greeting = []
        if tls:
            self.begin_tls(tls)
        if start:
            self.send(self.startup(**parameters))
            if password is not None:
                Scram(password, self.binding()).run(self)
            self.greeting = self.until_ready()
            for m in self.greeting:
                if m.kind == "E":
                    raise Refused(m.fields())
            for m in self.greeting:
                if m.kind == "K":
                    self.pid, self.secret = struct.unpack("!ii", m.body)

    def begin_tls(self, context):
        """Asks for TLS, and shakes hands."""
        self.send(int32(8) + int32(80877103))
        expect(self._read(1) == b"S", "the server has no TLS")
        self.socket = context.wrap_socket(self.socket, server_hostname="localhost")

    def binding(self):
        """What tls-server-end-point is: the digest of the certificate; None without TLS."""
        if not isinstance(self.socket, ssl.SSLSocket):
            return None
        return hashlib.sha256(self.socket.getpeercert(binary_form=True)).digest()

    @staticmethod
    def startup(version=196608, **parameters):
        """A StartupMessage."""
        names = {"user": "postgres", "database": "postgres", **parameters}
        body = int32(version) + b"".join(
            k.encode() + b"\0" + v.encode() + b"\0" for k, v in names.items()) + b"\0"
        return struct.pack("!i", len(body) + 4) + body

    def send(self, *parts):
        """Sends the bytes of all parts at once."""
        self.socket.sendall(b"".join(parts))

    def _read(self, count):
        while len(self.buffer) < count:
            piece = self.socket.recv(1 << 16)
            if not piece:
                raise EOFError
            self.buffer += piece
        piece, self.buffer = self.buffer[:count], self.buffer[count:]
        return piece

    def receive(self):
        """The next message; EOFError when the server has closed."""
        head = self._read(5)
        (length,) = struct.unpack("!i", head[1:])
        return Message(head[:1].decode("latin-1"), self._read(length - 4))

    def until(self, kinds):
        """All messages up to the first of one of these kinds, with it."""
        messages = []
        while not messages or messages[-1].kind not in kinds:
            messages.append(self.receive())
        return messages

    def until_ready(self):
        """All messages up to ReadyForQuery; stops at a FATAL error too."""
        messages = []
        while not messages or messages[-1].kind != "Z":
            messages.append(self.receive())
            if messages[-1].kind == "E" and messages[-1].fields()["S"] == "FATAL":
                break
        return messages

    def until_closed(self):
        """All messages up to the end of the connection."""
        messages = []
        try:
            while True:
                messages.append(self.receive())
        except (EOFError, ConnectionResetError, BrokenPipeError):
            return messages

    def run(self, text):
        """Runs a simple query; all messages of the answer."""
        self.send(query(text))
        return self.until_ready()

    def rows(self, text):
        """The rows of a simple query, as text; fails on an error."""
        answer = self.run(text)
        for error in (m.fields() for m in answer if m.kind == "E"):
            raise Failed(f"{text}: {error['C']} {error['M']}")
        return [[v if v is None else v.decode() for v in m.columns()]
                for m in answer if m.kind == "D"]

    def value(self, text):
        """The only value of a simple query."""
        return self.rows(text)[0][0]

    def close(self):
        """Closes the socket, without a word."""
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Scram:
    """A client's side of SCRAM-SHA-256, a step a method, so that a test can change each."""

    def __init__(self, password, binding=None):
        self.password = password.encode()
        self.header = "p=tls-server-end-point,," if binding else "n,,"
        self.binding = binding or b""
        self.mechanism = "SCRAM-SHA-256-PLUS" if binding else "SCRAM-SHA-256"
        self.first_bare = "n=,r=fyko+d2lbbFgONRv9qkxdawL"
        self.proof_text = ""
        self.server_signature = b""

    def first(self):
        """SASLInitialResponse."""
        data = (self.header + self.first_bare).encode()
        return message("p", self.mechanism, int32(len(data)), data)

    def final_text(self, server_first):
        """client-final-message; `server_first` is text."""
        parts = dict(p.split("=", 1) for p in server_first.split(","))
        salted = hashlib.pbkdf2_hmac("sha256", self.password, base64.b64decode(parts["s"]),
                                     int(parts["i"]))
        key = hmac.digest(salted, b"Client Key", "sha256")
        bound = base64.b64encode(self.header.encode() + self.binding).decode()
        without_proof = f"c={bound},r={parts['r']}"
        signed = f"{self.first_bare},{server_first},{without_proof}".encode()
        signature = hmac.digest(hashlib.sha256(key).digest(), signed, "sha256")
        proof = bytes(a ^ b for a, b in zip(key, signature))
        server_key = hmac.digest(salted, b"Server Key", "sha256")
        self.server_signature = hmac.digest(server_key, signed, "sha256")
        return f"{without_proof},p={base64.b64encode(proof).decode()}"

    @staticmethod
    def body(answer, code):
        """What follows the code of an Authentication message; fails on any other message."""
        expect(answer.kind == "R" and answer.body[:4] == int32(code), f"{answer} is not R {code}")
        return answer.body[4:].decode()

    def run(self, client):
        """The whole exchange; stops at an error, which is left to be read."""
        answer = client.receive()
        if answer.kind == "R" and answer.body == int32(0):
            raise Failed("the server asks for no password")
        offered = self.body(answer, 10).split("\0")
        expect(self.mechanism in offered, f"{self.mechanism} is not among {offered}")
        client.send(self.first())
        client.send(message("p", self.final_text(self.body(client.receive(), 11)).encode()))
        answer = client.receive()
        if answer.kind == "E":
            raise Refused(answer.fields())
        expect(base64.b64decode(self.body(answer, 12)[2:]) == self.server_signature,
               "the server does not know the password either")


def cancel(server, client):
    """Sends a CancelRequest for the client's connection."""
    with Client(server, start=False) as other:
        other.send(int32(16) + int32(80877102) + int32(client.pid) + int32(client.secret))
        try:
            other.until_closed()
        except OSError:
            pass


def error_of(messages):
    """SQLSTATE of the first error among the messages; None if there is none."""
    for m in messages:
        if m.kind == "E":
            return m.fields()["C"]
    return None


def kinds(messages):
    """The letters of the messages; reports of settings and notices left out."""
    return "".join(m.kind for m in messages if m.kind not in "SN")


def main(prepare=None, prefix="test_"):
    """Runs the script's tests (functions of the program's path, or of a server) and prints how many passed.

    With `prepare` all tests share the server that it makes."""
    program = os.path.abspath(sys.argv[1])
    failed = 0
    chosen = find_tests(sys.argv[2:], prefix)
    server = prepare(program) if prepare else None
    for test in chosen:
        started = time.monotonic()
        try:
            test(server or program)
            print(f"ok   {test.__name__} ({time.monotonic() - started:.2f} s)", flush=True)
        except Exception:
            failed += 1
            print(f"FAIL {test.__name__}", flush=True)
            traceback.print_exc()
        if server and server.process.poll() is not None:
            print(f"the server has died ({server.process.poll()}):\n" + server.text()[-20000:])
            failed = max(failed, 1)
            break
    if server:
        try:
            with server:
                pass
        except Failed as reason:
            failed += 1
            print(f"FAIL the server's end: {reason}")
    print(f"{len(chosen) - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)
