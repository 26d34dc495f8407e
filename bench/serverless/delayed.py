# SPDX-License-Identifier: Apache-2.0
"""SeaweedFS on loopback, behind a relay that delays each request."""

import contextlib
import importlib
import os
import socket
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests" / "backup"))
s3_test = importlib.import_module("s3_test")


def is_installed() -> bool:
    if not os.access(s3_test.WEED, os.X_OK):
        print("bench/serverless is left out: it needs SeaweedFS, from tools/setup integration")
    return os.access(s3_test.WEED, os.X_OK)


def relay(source: socket.socket, target: socket.socket, is_answered: threading.Event,
          delay: float) -> None:
    """With a delay, it carries requests, and holds back the first bytes of each."""
    with contextlib.suppress(OSError):
        while piece := source.recv(1 << 20):
            if not delay:
                is_answered.set()
            elif is_answered.is_set():
                is_answered.clear()
                time.sleep(delay)
            target.sendall(piece)
        target.shutdown(socket.SHUT_WR)


def accept_delayed(listener: socket.socket, port: int, delay: float) -> None:
    while True:
        client, server = listener.accept()[0], socket.create_connection(("127.0.0.1", port))
        is_answered = threading.Event()
        is_answered.set()
        for source, target, wait in ((client, server, delay), (server, client, 0.0)):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=relay, args=(source, target, is_answered, wait),
                             daemon=True).start()


@contextlib.contextmanager
def delayed_store(directory: Path, delay_ms: float) -> Iterator[str]:
    with s3_test.seaweedfs(directory, volumes_max=400) as ports:
        listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=accept_delayed, daemon=True,
                         args=(listener, ports["s3.port"], max(delay_ms, 1e-3) / 1000)).start()
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            del os.environ[name]
        os.environ.update(AWS_ENDPOINT_URL=f"http://127.0.0.1:{listener.getsockname()[1]}",
                          AWS_ACCESS_KEY_ID=s3_test.KEY_ID, AWS_SECRET_ACCESS_KEY=s3_test.SECRET,
                          AWS_EC2_METADATA_DISABLED="true", no_proxy="127.0.0.1")
        yield "s3://backups/bench"
