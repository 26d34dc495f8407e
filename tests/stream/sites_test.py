#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Seeded histories of a centre and four edges on real servers: transfers between accounts, schema changes, policies and outages.

A transfer changes two counters and adds a row to a ledger. The centre may reject it, but only whole, so at every moment each
balance at the centre equals the sum of its ledger rows, and the total is constant. In the end each edge has exactly the rows
that its policy allows, and each transfer is in the centre's ledger or among its edge's rejections.

    tests/stream/sites_test.py PROGRAM    # TEST_SEED chooses the history; SOAK=1 runs many
"""

import os
import random

from edge_test import offline, sync
from streams import expect, expect_equal, lone_node, wait_for, wire

EDGES, ACCOUNTS, START = 4, 6, 100
SOAK = bool(os.environ.get("SOAK"))
SCHEMA = f"""CREATE TABLE account (id int PRIMARY KEY, balance int NOT NULL) WITH (multi_writer = columns, counter_columns = 'balance');
    CREATE TABLE ledger (id int PRIMARY KEY, source int, target int, amount int) WITH (multi_writer = last_writer);
    INSERT INTO account SELECT generate_series(0, {ACCOUNTS - 1}), {START}; CREATE TABLE barred (who name PRIMARY KEY, id int);
    ALTER TABLE account ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON account USING (id NOT IN (SELECT id FROM barred WHERE who = current_user));
    GRANT SELECT, INSERT, UPDATE, DELETE ON account, ledger TO PUBLIC; GRANT SELECT ON barred TO PUBLIC"""
UNBALANCED = f"""SELECT id, balance FROM account a
    WHERE balance <> {START} + (SELECT coalesce(sum(amount * ((target = a.id)::int - (source = a.id)::int)), 0) FROM ledger)"""
TRANSFER = """DO $$ BEGIN
    UPDATE account SET balance = balance + CASE id WHEN {source} THEN -{amount} ELSE {amount} END WHERE id IN ({source}, {target});
    IF (SELECT count(*) FROM account WHERE id IN ({source}, {target})) < 2 THEN RAISE no_data_found; END IF;
    INSERT INTO ledger (id, source, target, amount) VALUES ({id}, {source}, {target}, {amount}); END $$"""


class History:
    def __init__(self, centre, seed):
        self.centre, self.random, self.transfers, self.step = centre, random.Random(seed), {}, 0
        centre.rows(SCHEMA + "".join(f"; CREATE USER shop{number}" for number in range(EDGES)))
        self.edges = [centre.cluster.new(member=False) for _ in range(EDGES)]
        for edge in self.edges:
            self.connect(edge)
        sync(*self.edges)

    def role(self, edge):
        return f"shop{self.edges.index(edge)}"

    def connect(self, edge):
        if edge.is_running():
            edge.kill()
        edge.launch("--edge-of", self.centre.url.replace("postgres@", self.role(edge) + "@"), "--edge-interval", "100ms").ready()

    def transfer(self):
        site = self.random.choice([self.centre, *self.edges])
        source, target = self.random.sample(range(ACCOUNTS), 2)
        with site.connect() as client:
            error = wire.error_of(client.run(TRANSFER.format(id=self.step, source=source, target=target, amount=self.random.randint(1, 60))))
        expect(error in (None, "23514", "P0002", "40001", "40P01"), f"a transfer has failed with {error}")
        if error is None:
            self.transfers[str(self.step)] = site

    def change_schema(self):
        table, column = self.random.choice(("account", "ledger")), f"c{self.step}"
        for text in self.random.choice((
                [f"ALTER TABLE {table} ADD {column} int", f"ALTER TABLE {table} ALTER {column} SET DEFAULT 7", f"UPDATE {table} SET {column} = 7"],
                [f"ALTER TABLE ledger DROP CONSTRAINT IF EXISTS cap, ADD CONSTRAINT cap CHECK (amount < {self.random.randint(30, 60)}) NOT VALID"],
                ["ALTER TABLE account DROP CONSTRAINT IF EXISTS floor, ADD CONSTRAINT floor CHECK (balance > 40) NOT VALID"],
                ["ALTER TABLE account DROP CONSTRAINT IF EXISTS floor"])):
            with self.centre.connect() as client:
                error = wire.error_of(client.run(text))
            expect(error in (None, "23514", "40P01"), f"{text}: {error}")

    def change_policy(self):
        self.centre.rows(f"INSERT INTO barred VALUES ('{self.role(self.random.choice(self.edges))}', {self.random.randrange(ACCOUNTS)}) "
                         "ON CONFLICT (who) DO UPDATE SET id = excluded.id")

    def run(self, steps):
        events = {self.transfer: 30, self.change_schema: 4, self.change_policy: 3, lambda: offline(self.random.choice(self.edges)): 2,
                  lambda: self.connect(self.random.choice(self.edges)): 2}
        for self.step in range(steps):
            self.random.choices(list(events), list(events.values()))[0]()
            expect_equal(self.centre.rows(UNBALANCED), [])

    def check_outcome(self):
        for edge in self.edges:
            self.connect(edge)
        sync(*self.edges)
        expect_equal(self.centre.rows(UNBALANCED), [])
        expect_equal(self.centre.rows("SELECT sum(balance) FROM account"), [[str(START * ACCOUNTS)]])
        kept = {row[0] for row in self.centre.rows("SELECT id FROM ledger")}
        for site in (self.centre, *self.edges):
            rejected = {row[0] for row in site.rows("SELECT key->>'id' FROM dbaspot.conflicts WHERE table_name = 'ledger' AND rejection IS NOT NULL")}
            expect_equal([number for number, origin in self.transfers.items() if origin is site and number not in kept | rejected], [])
        for edge in self.edges:
            for text in ("TABLE account ORDER BY id", "TABLE ledger ORDER BY id"):
                wanted = self.centre.rows(text, user=self.role(edge))
                wait_for(lambda edge=edge, text=text, wanted=wanted: edge.rows(text) == wanted, f"{wanted} at {edge}")
        print(f"{len(kept)} of {len(self.transfers)} transfers were accepted")


def test_five_sites(program):
    first = int(os.environ.get("TEST_SEED", "1"))
    for seed in range(first, first + (20 if SOAK else 1)):
        print(f"seed {seed}", flush=True)
        with lone_node(program) as centre:
            history = History(centre, seed)
            history.run(200 if SOAK else 60)
            history.check_outcome()


if __name__ == "__main__":
    wire.main()
