# SPDX-License-Identifier: Apache-2.0
"""Huey's SQL storage: four workers take each task once."""

import os
from concurrent.futures import ThreadPoolExecutor

from huey.contrib.sql_huey import SqlHuey

huey = SqlHuey("work", database=os.environ["DATABASE_URL"])


@huey.task()
def square(x: int) -> int:
    return x * x


def work(_: int) -> int:
    count = 0
    while task := huey.dequeue():
        huey.execute(task)
        count += 1
    return count


results = [square(i) for i in range(1, 101)]
with ThreadPoolExecutor(4) as pool:
    done = sum(pool.map(work, range(4)))
assert done + work(0) == 100
assert sum(result.get() for result in results) == 338350
