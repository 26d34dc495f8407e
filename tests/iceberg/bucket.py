# SPDX-License-Identifier: Apache-2.0
"""An S3 bucket in a SeaweedFS on loopback, and an environment in which no client looks elsewhere."""

import contextlib
import os
import tempfile
from pathlib import Path

import lake  # noqa: F401 (it extends the module path)
from s3_test import KEY_ID, SECRET, seaweedfs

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
