# SPDX-License-Identifier: Apache-2.0
"""dlt: nested rows, schema evolution, merges and a slowly changing dimension."""

import os

import dlt

url = os.environ["DATABASE_URL"].replace("@", ":unused@")  # dlt insists on a password
pipeline = dlt.pipeline("shop", destination=dlt.destinations.postgres(url), dataset_name="raw")
merge = {"table_name": "orders", "write_disposition": "merge", "primary_key": "id"}
pipeline.run([{"id": i, "lines": [{"price": 1.5}, {"price": 2.0}]} for i in range(100)], **merge)
pipeline.run([{"id": i, "note": "new", "lines": [{"price": 1.0}]} for i in range(50, 150)], loader_file_format="csv", **merge)
for city in ("Oslo", "Rome"):
    pipeline.run([{"id": 1, "city": city}], table_name="people", write_disposition={"disposition": "merge", "strategy": "scd2"})
with pipeline.sql_client() as client:
    assert client.execute_sql("SELECT count(*), count(note) FROM orders") == [(150, 100)]
    assert client.execute_sql("SELECT sum(price) FROM orders__lines") == [(275,)]
    assert client.execute_sql("SELECT city FROM people WHERE _dlt_valid_to IS NULL") == [("Rome",)]
