# SPDX-License-Identifier: Apache-2.0
"""A connection that a test can read, slow down or cut."""

import contextlib
import select
import socket
import threading
import time


class Recorder:
    """A TCP proxy on loopback that keeps what passes through it. While `is_down` it closes all connections."""

    def __init__(self, target, host="127.0.0.1"):
        self.target = target
        self.bytes_per_second = None
        self.listener = socket.create_server((host, 0))
        self.address = self.listener.getsockname()
        self.port = self.address[1]
        self.is_down = False
        self.recorded = []
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._relay, args=(self.listener.accept()[0],), daemon=True).start()

    def _relay(self, near):
        with contextlib.suppress(OSError), near, socket.create_connection(self.target) as far:
            routes = {near: (far, bytearray()), far: (near, bytearray())}
            for end, (_, record) in routes.items():
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                end.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 18)  # or the kernel hides a slow link
                self.recorded.append(record)
            while not self.is_down:
                for source in select.select(list(routes), [], [])[0]:
                    data = source.recv(1 << 16)
                    if not data:
                        return
                    routes[source][1].extend(data)
                    routes[source][0].sendall(data)
                    if self.bytes_per_second:
                        time.sleep(len(data) / self.bytes_per_second)

    def streams(self):
        return {f"stream {at} to {self.target}": bytes(record) for at, record in enumerate(self.recorded)}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
