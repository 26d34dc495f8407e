# SPDX-License-Identifier: Apache-2.0
"""An S3 bucket in a SeaweedFS on loopback, and an environment in which no client looks elsewhere."""

import contextlib
import http.server
import os
import random
import tempfile
import threading
from pathlib import Path

from lake import SEED
from s3_test import KEY_ID, SECRET, FlakyProxy, request, seaweedfs

REGION = "us-east-1"

for name in [name for name in os.environ if name.startswith("AWS_")]:
    del os.environ[name]
os.environ.update(AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET, AWS_REGION=REGION, AWS_EC2_METADATA_DISABLED="true",
                  AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull, no_proxy="127.0.0.1")


@contextlib.contextmanager
def bucket():
    """Gives the store's URL and the endpoint."""
    with tempfile.TemporaryDirectory(prefix="dbaspot-weed-") as root, seaweedfs(Path(root) / "weed") as ports:
        endpoint = os.environ["AWS_ENDPOINT_URL"] = f"http://127.0.0.1:{ports['s3.port']}"
        yield "s3://backups/lake", endpoint


class RefusingProxy(FlakyProxy):
    """Answers some of the publications' requests with an error that no client retries, before or after carrying them out."""

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        fate = self.server.chance.randrange(24) if "iceberg" in self.path else None
        if fate != 0:
            status, etag, answer = request(self.server.target, self.command, self.path, body, dict(self.headers))
        if fate in (0, 1):
            status, etag, answer = 403, None, b"<Error><Code>AccessDenied</Code></Error>"
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        if etag:
            self.send_header("ETag", etag)
        self.end_headers()
        self.wfile.write(answer)


@contextlib.contextmanager
def refusals(endpoint):
    """Servers that start meanwhile reach the bucket through a RefusingProxy."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), RefusingProxy) as proxy:
        proxy.target, proxy.chance = int(endpoint.rpartition(":")[2]), random.Random(SEED)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        os.environ["AWS_ENDPOINT_URL"] = f"http://127.0.0.1:{proxy.server_port}"
        try:
            yield
        finally:
            proxy.shutdown()
