# SPDX-License-Identifier: Apache-2.0
"""Oscar, a shop on Django: all migrations, a catalogue, a basket, an order, and its pages."""

import os
from decimal import Decimal

import django
import oscar
import oscar.defaults
from django.conf import settings
from django.core.management import call_command

settings.configure(
    **{name: value for name, value in vars(oscar.defaults).items() if name.startswith("OSCAR_")},
    INSTALLED_APPS=[*oscar.INSTALLED_APPS, "sorl.thumbnail"], SITE_ID=1, SECRET_KEY="test", ROOT_URLCONF=__name__, ALLOWED_HOSTS=["testserver"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"], "ATOMIC_REQUESTS": True}},
    HAYSTACK_CONNECTIONS={"default": {"ENGINE": "haystack.backends.simple_backend.SimpleEngine"}}, STATIC_URL="/static/",
    AUTHENTICATION_BACKENDS=["oscar.apps.customer.auth_backends.EmailBackend"], SILENCED_SYSTEM_CHECKS=["models.W042"],
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware", "django.contrib.auth.middleware.AuthenticationMiddleware",
                "django.contrib.messages.middleware.MessageMiddleware", "oscar.apps.basket.middleware.BasketMiddleware"],
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True, "OPTIONS": {"context_processors": [
        "django.template.context_processors.request", "django.contrib.auth.context_processors.auth",
        "django.contrib.messages.context_processors.messages", "oscar.core.context_processors.metadata"]}}])
django.setup()

from django.apps import apps  # noqa: E402
from django.contrib.auth.models import User  # noqa: E402
from django.test import Client  # noqa: E402
from django.urls import include, path  # noqa: E402
from oscar.apps.catalogue.categories import create_from_breadcrumbs  # noqa: E402
from oscar.apps.order.utils import OrderCreator  # noqa: E402
from oscar.apps.shipping.methods import Free  # noqa: E402
from oscar.core.prices import Price  # noqa: E402

urlpatterns = [path("", include(apps.get_app_config("oscar").urls[0]))]
call_command("migrate", verbosity=0)
model = apps.get_model
book = model("catalogue.Product").objects.create(title="Atlas", product_class=model("catalogue.ProductClass").objects.create(name="Book"))
book.categories.add(create_from_breadcrumbs("Books > Maps"))
stock = book.stockrecords.create(partner=model("partner.Partner").objects.create(name="Depot"), partner_sku="a", price=12, num_in_stock=5)
user = User.objects.create_superuser("ann", "ann@example.org")
client = Client()
client.force_login(user)
client.post(f"/basket/add/{book.id}/", {"quantity": 2})
basket = client.get("/basket/").wsgi_request.basket
assert basket.total_excl_tax == 24
free = Price("GBP", Decimal(0), tax=Decimal(0))
order = OrderCreator().place_order(basket, Price("GBP", Decimal(24), tax=Decimal(0)), Free(), free, user)
stock.refresh_from_db()
assert stock.num_allocated == 2
for page, text in ((book.get_absolute_url(), "Atlas"), ("/dashboard/", "24.00"), ("/dashboard/orders/", str(order.number)),
                   ("/dashboard/catalogue/", "Atlas"), ("/dashboard/orders/statistics/", "24.00")):
    assert text in client.get(page).content.decode(), page
