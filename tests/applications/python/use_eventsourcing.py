# SPDX-License-Identifier: Apache-2.0
"""The eventsourcing library: aggregates, snapshots, optimistic concurrency and the notification log."""

import os

from eventsourcing.application import Application
from eventsourcing.domain import Aggregate, event
from eventsourcing.persistence import IntegrityError


class Account(Aggregate):
    def __init__(self) -> None:
        self.balance = 0

    @event("Paid")
    def pay(self, amount: int) -> None:
        self.balance += amount


bank = Application(env={"PERSISTENCE_MODULE": "eventsourcing.postgres", "IS_SNAPSHOTTING_ENABLED": "y", "POSTGRES_PASSWORD": "unused",
                        "POSTGRES_DBNAME": os.environ["PGDATABASE"], "POSTGRES_LOCK_TIMEOUT": "5",
                        **{f"POSTGRES_{name}": os.environ[f"PG{name}"] for name in ("HOST", "PORT", "USER")}})
account = Account()
for amount in range(10):
    account.pay(amount)
    bank.save(account)
bank.take_snapshot(account.id)
stale = bank.repository.get(account.id)
account.pay(5)
bank.save(account)
stale.pay(7)
try:
    bank.save(stale)
    raise AssertionError("a stale aggregate was saved")
except IntegrityError:
    pass
assert bank.repository.get(account.id).balance == 50
assert len(bank.recorder.select_notifications(start=1, limit=100)) == 12
bank.close()
