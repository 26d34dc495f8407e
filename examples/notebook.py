#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""An analysis with pandas and SQL. Jupyter (through Jupytext) and VS Code open the `# %%` sections as cells.

Needs the dbaspot wheel and pandas. It creates the directory `shop`.

Prints:
       month  revenue  running
    0      1    310.0    310.0
    1      2    290.0    600.0
    2      3    310.0    910.0
    {'coffee': 0.6, 'tea': 0.4}
    182
"""

# %% Two frames: a sale of each product on each day of a quarter.
import pandas

import dbaspot

products = pandas.DataFrame({"product": ["tea", "coffee"], "price": [2.0, 3.0]})
days = pandas.DataFrame({"day": pandas.date_range("2024-01-01", "2024-03-31"), "cups": 2})
db = dbaspot.connect("shop", autocommit=True)

# %% SQL reads the frames by their names. This stores their join.
db.sql("DROP TABLE IF EXISTS sale")
db.sql("CREATE TABLE sale AS SELECT day, product, cups * price AS amount FROM days, products")

# %% Aggregate in SQL, and go on in pandas.
monthly = db.sql("""
    SELECT extract(month FROM day) AS month, sum(amount) AS revenue, sum(sum(amount)) OVER (ORDER BY min(day)) AS running
    FROM sale GROUP BY 1 ORDER BY 1""").df()
print(monthly)

# %% A result is a frame like any other, so the next query can use it.
shares = db.sql("""
    SELECT product, sum(amount) / (SELECT max(running) FROM monthly) AS share
    FROM sale WHERE amount > ? GROUP BY 1 ORDER BY 1""", [0]).df()
print(shares.set_index("product")["share"].round(2).to_dict())

# %% The table is on disk, for the next session or for `dbaspot server --data shop`.
db.close()
with dbaspot.connect("shop") as db:
    print(db.sql("SELECT count(*) FROM sale").fetchall()[0][0])
