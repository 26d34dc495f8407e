# SPDX-License-Identifier: Apache-2.0
"""The models of pghistory_ledger.py."""

import pghistory
import pgtrigger
from django.db import models


@pghistory.track(pghistory.InsertEvent(), pghistory.UpdateEvent(), pghistory.DeleteEvent())
class Account(models.Model):
    balance = models.IntegerField()

    class Meta:
        triggers = [pgtrigger.Protect(name="keep_funded", operation=pgtrigger.Delete, condition=pgtrigger.Q(old__balance__gt=0))]
