# SPDX-License-Identifier: Apache-2.0
"""django-pghistory and django-pgtrigger: generated triggers, their context, and the view of all events."""

import os

import django
from django.conf import settings
from django.core.management import call_command
from django.db import DatabaseError

settings.configure(INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "pghistory", "pgtrigger", "ledger"],
                   DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
                   DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}})
django.setup()

import pghistory.models  # noqa: E402
import pgtrigger  # noqa: E402
from ledger.models import Account  # noqa: E402

call_command("makemigrations", "ledger", verbosity=0)
call_command("migrate", verbosity=0)
with pghistory.context(user="ann"):
    account = Account.objects.create(balance=1)
    Account.objects.update(balance=2)
try:
    account.delete()
    raise AssertionError("a funded account was deleted")
except DatabaseError as error:
    assert "Cannot delete" in str(error)
with pgtrigger.ignore("ledger.Account:keep_funded"):
    account.delete()
events = list(pghistory.models.Events.objects.order_by("pgh_id"))
assert [event.pgh_label for event in events] == ["insert", "update", "delete"]
assert events[1].pgh_diff == {"balance": [1, 2]} and events[1].pgh_context == {"user": "ann"}
call_command("pgtrigger", "ls")
call_command("migrate", "ledger", "zero", verbosity=0)
