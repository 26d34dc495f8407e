# SPDX-License-Identifier: Apache-2.0
"""Django with its own applications: migrations in both directions, introspection, relations, transactions."""

import io
import os

import django
from cases import expect, main, raises
from django.apps import apps
from django.conf import settings
from django.core.management import call_command
from django.db import IntegrityError, connection, models, transaction

APPS = ["flatpages", "redirects", "sites", "sessions", "auth", "contenttypes"]
settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}},
    INSTALLED_APPS=[f"django.contrib.{app}" for app in [*APPS, "postgres"]], SECRET_KEY="test", SITE_ID=1)
django.setup()
User, Group = apps.get_model("auth.User"), apps.get_model("auth.Group")


def test_migrate():
    call_command("migrate", verbosity=0)
    call_command("migrate", check_unapplied=True, verbosity=0)


def test_introspect():
    out = io.StringIO()
    call_command("inspectdb", stdout=out)
    for line in ("username = models.CharField(unique=True, max_length=150)", "unique_together = (('user', 'group'),)",
                 "group = models.ForeignKey(AuthGroup, models.DO_NOTHING)"):
        expect(line in out.getvalue(), True, line)


def test_relations():
    users = User.objects.bulk_create(User(username=f"user{i}") for i in range(5))
    Group.objects.create(name="staff").user_set.set(users[:3])
    users[0].delete()
    expect(Group.objects.annotate(n=models.Count("user")).get(name__iexact="STAFF").n, 2)
    others = User.objects.exclude(groups__name="staff").order_by("id")
    expect([user.username for user in others.iterator(chunk_size=1)], ["user3", "user4"])


def test_transactions():
    with transaction.atomic():
        User.objects.update_or_create(username="user1", defaults={"email": "one@example.com"})
        raises(IntegrityError, transaction.atomic(lambda: User.objects.create(username="user2")))
    user = User.objects.get(email__startswith="one")
    raises(IntegrityError, transaction.atomic(lambda: user.groups.add(999)))  # a deferred foreign key


def test_migrate_back():
    call_command("flush", interactive=False, inhibit_post_migrate=True, verbosity=0)
    for app in APPS:
        call_command("migrate", app, "zero", verbosity=0)
    expect(connection.introspection.table_names(), ["django_migrations"])


main()
