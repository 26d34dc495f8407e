# SPDX-License-Identifier: Apache-2.0
"""APScheduler over pg8000: jobs outlive their scheduler, run once and are removed."""

import datetime
import os
import queue

from apscheduler.events import EVENT_JOB_EXECUTED
from apscheduler.jobstores.sqlalchemy import SQLAlchemyJobStore
from apscheduler.schedulers.background import BackgroundScheduler


def scheduler() -> BackgroundScheduler:
    store = SQLAlchemyJobStore(os.environ["DATABASE_URL"].replace("postgresql", "postgresql+pg8000", 1))
    made = BackgroundScheduler(jobstores={"default": store}, job_defaults={"misfire_grace_time": None}, timezone=datetime.UTC)
    made.start(paused=True)
    return made


first = scheduler()
for i in range(20):
    first.add_job("operator:neg", args=[i])
first.add_job("operator:neg", "cron", args=[0], year=2999, id="late")
first.shutdown()
second, results = scheduler(), queue.Queue()
second.add_listener(lambda event: results.put(event.retval), EVENT_JOB_EXECUTED)
second.resume()
assert sum(results.get(timeout=60) for _ in range(20)) == -190
assert [job.id for job in second.get_jobs()] == ["late"]
second.shutdown()
