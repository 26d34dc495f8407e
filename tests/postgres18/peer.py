# SPDX-License-Identifier: Apache-2.0
"""What the tests of this folder share: the helpers of other folders, and a schema that needs PostgreSQL 18."""

import pathlib
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS / folder) for folder in ("server", "tools", "shard", "cluster")]

import postgres  # noqa: E402, F401
import wire  # noqa: E402, F401

OBJECTS = """
CREATE EXTENSION btree_gist;
CREATE ROLE keeper;
CREATE TABLE price (id int, valid daterange, amount int CONSTRAINT amount_given NOT NULL,
    doubled int GENERATED ALWAYS AS (amount * 2), tripled int GENERATED ALWAYS AS (amount * 3) STORED,
    PRIMARY KEY (id, valid WITHOUT OVERLAPS));
CREATE TABLE sale (n uuid PRIMARY KEY DEFAULT uuidv7(), id int, during daterange, doc jsonb CHECK (doc IS JSON OBJECT),
    note text, earlier uuid REFERENCES sale NOT ENFORCED, CONSTRAINT short CHECK (length(note) < 3) NOT ENFORCED,
    FOREIGN KEY (id, PERIOD during) REFERENCES price);
INSERT INTO price VALUES (1, '[2020-01-01,2021-01-01)', 5), (1, '[2021-01-01,)', 6);
INSERT INTO sale VALUES ('00000000-0000-0000-0000-000000000001', 1, '[2020-06-01,2021-06-01)', '{"a": [1, 2]}', NULL, NULL),
    ('00000000-0000-0000-0000-000000000002', NULL, NULL, NULL, 'too long', '00000000-0000-0000-0000-000000000009');
ALTER TABLE sale ADD CONSTRAINT note_given NOT NULL note NOT VALID;
CREATE VIEW items AS SELECT id, item FROM sale, JSON_TABLE(doc, '$.a[*]' COLUMNS (item int PATH '$')) j;
GRANT SELECT, MAINTAIN ON price TO keeper;
"""
# Each statement with its SQLSTATE, in a database that has OBJECTS.
PROBES = {
    "INSERT INTO price VALUES (1, '[2020-12-01,2021-02-01)', 0)": "23P01",
    "INSERT INTO price VALUES (2, 'empty', 0)": "23514",
    "DELETE FROM price WHERE amount = 5": "23503",
    "INSERT INTO sale (id) VALUES (NULL)": "23502",
    "INSERT INTO sale (note, earlier) VALUES ('still long', gen_random_uuid())": None,
    "SELECT 1 / (sum(item) - 3) FROM items": "22012",
}
