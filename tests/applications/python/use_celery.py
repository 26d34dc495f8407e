# SPDX-License-Identifier: Apache-2.0
"""Celery with the database as both its broker and its store of results."""

import os

from celery import Celery
from celery.contrib.testing.worker import start_worker

url = os.environ["DATABASE_URL"].replace("postgresql", "postgresql+psycopg2", 1)
app = Celery("work", broker=f"sqla+{url}", backend=f"db+{url}")


@app.task(name="add")
def add(x: int, y: int) -> int:
    return x + y


results = [add.delay(i, i) for i in range(20)]
with start_worker(app, perform_ping_check=False):
    assert sum(result.get(timeout=60) for result in results) == 380
    assert (add.s(1, 2) | add.s(3))().get(timeout=60) == 6
app.backend.cleanup()
