# SPDX-License-Identifier: Apache-2.0
"""The schemas and statements of the interleavings.

There are few rows, so that statements meet. A statement that locks several rows has a range condition on the primary
key, which makes both servers visit them in the same order.
"""

LEVELS = ["READ COMMITTED"] * 4 + ["REPEATABLE READ", "REPEATABLE READ", "SERIALIZABLE"]
STRENGTHS = ["UPDATE", "NO KEY UPDATE", "SHARE", "KEY SHARE"]
TABLE_MODES = ["ACCESS SHARE", "ROW SHARE", "ROW EXCLUSIVE", "SHARE UPDATE EXCLUSIVE", "SHARE", "SHARE ROW EXCLUSIVE",
               "EXCLUSIVE", "ACCESS EXCLUSIVE"]
ACTIONS = ["", "ON DELETE CASCADE ON UPDATE CASCADE", "ON DELETE SET NULL", "ON DELETE RESTRICT",
           "DEFERRABLE INITIALLY DEFERRED"]

# Conditions of policies: a plain comparison, one with a subquery, and one with a function that is not leakproof.
POLICIES = ["owner = current_user", "owner = current_user AND v <= 20", "owner IN (SELECT current_user::text)",
            "lower(owner) = 'clerk' OR v = 30"]

ONCE = """CREATE EXTENSION btree_gist; CREATE ROLE clerk; CREATE SCHEMA work;
CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    RAISE NOTICE 'fired % % % % %', TG_WHEN, TG_LEVEL, TG_OP, OLD.v, NEW.v;
    IF TG_OP = 'DELETE' THEN RETURN OLD; END IF;
    RETURN NEW;
END $$"""

CONTENTS = {
    "parent": "SELECT id, code, v FROM parent",
    "child": "SELECT id, parent, v FROM child",
    "part": "SELECT id, region, v FROM part",
    "booking": "SELECT id, room, during FROM booking",
    "ticket": "SELECT id, parent FROM ticket",
    "paper": "SELECT id, owner, v FROM paper",
    "shelf": "SELECT id, v FROM shelf",
    "book": "SELECT id, shelf FROM book",
}


def schema(c):
    """Statements that create all tables. Each but the first may be left out."""
    steps = ["""CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE, v int);
CREATE TABLE child (id int PRIMARY KEY, parent int, v int); CREATE INDEX ON child (parent, id);
CREATE TABLE part (id int, region int, v int, PRIMARY KEY (id, region)) PARTITION BY LIST (region);
CREATE TABLE part_1 PARTITION OF part FOR VALUES IN (1); CREATE TABLE part_2 PARTITION OF part FOR VALUES IN (2);
CREATE TABLE booking (id int PRIMARY KEY, room int, during int4range, EXCLUDE USING gist (room WITH =, during WITH &&));
CREATE TABLE ticket (id serial PRIMARY KEY, parent int UNIQUE);
CREATE TABLE paper (id int PRIMARY KEY, owner text, v int); ALTER TABLE paper ENABLE ROW LEVEL SECURITY;
CREATE TABLE shelf (id int PRIMARY KEY, v int); INSERT INTO shelf VALUES (1, 10), (2, 20);
CREATE TABLE book (id int PRIMARY KEY, shelf int REFERENCES shelf DEFERRABLE INITIALLY DEFERRED);
GRANT USAGE ON SCHEMA work TO clerk; GRANT ALL ON paper, parent TO clerk;
INSERT INTO paper VALUES (1, 'clerk', 10), (2, 'clerk', 20), (3, 'boss', 30);
CREATE VIEW parent_view AS SELECT id, code, v FROM parent WHERE v < 40; CREATE SEQUENCE counter;
INSERT INTO parent VALUES (1, 1, 10), (2, 2, 20), (3, 3, 30); INSERT INTO child VALUES (1, 1, 10), (2, 2, 20);
INSERT INTO part VALUES (1, 1, 10), (2, 1, 20), (3, 2, 30); INSERT INTO booking VALUES (1, 1, '[1,3)')"""]
    if c.chance(80):
        steps.append(f"ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES parent ({c.pick(['id', 'id', 'code'])}) "
                     + c.pick(ACTIONS))
    for _ in range(c.pick([0, 0, 1, 2])):
        steps.append(f"CREATE TRIGGER announce_{len(steps)} {c.pick(['BEFORE', 'AFTER'])} INSERT OR UPDATE OR DELETE "
                     f"ON parent FOR EACH {c.pick(['ROW', 'STATEMENT'])} EXECUTE FUNCTION announce()")
    steps.append(f"CREATE POLICY own ON paper USING ({c.pick(POLICIES)}){c.pick(['', ' WITH CHECK (true)'])}")
    if c.chance(40):
        steps.append(f"CREATE POLICY small ON paper AS RESTRICTIVE FOR {c.pick(['ALL', 'SELECT', 'UPDATE', 'DELETE'])} "
                     "USING (v <= 20)")
    return steps


def key(c):
    """Mostly a key that exists."""
    return c.pick([1, 1, 1, 2, 2, 3, 4, 5])


def rows(c, table=""):
    """A condition that selects one row or several."""
    keys = c.pick([f"id = {key(c)}", f"id = {key(c)}", "id BETWEEN 1 AND 2", "id BETWEEN 1 AND 9"])
    return table + keys + c.pick(["", "", f" AND {table}v <= 20", f" AND {table}v % 2 = 0"])


def change(c, table=""):
    return "v = " + c.pick([f"{table}v + 1", f"{table}v + 10", f"{table}v", "20"])


def locking(c):
    return f"FOR {c.pick(STRENGTHS)}" + c.pick(["", "", "", " NOWAIT", " SKIP LOCKED"])


def row_locks(c):
    return c.pick([
        f"SELECT id, v FROM parent WHERE id = {key(c)} {locking(c)}",
        f"SELECT id, v * 2 FROM parent WHERE {rows(c)} ORDER BY id {locking(c)}",
        f"SELECT id, v FROM parent WHERE {rows(c)} ORDER BY id LIMIT 1 {locking(c)}",
        f"SELECT id, v FROM parent_view WHERE {rows(c)} ORDER BY id {locking(c)}",
        f"SELECT s.w FROM (SELECT id, v + 1 AS w FROM parent WHERE {rows(c)}) s ORDER BY id {locking(c)}",
        f"SELECT id, v FROM (SELECT * FROM parent ORDER BY id {locking(c)}) s WHERE {rows(c)}",
        f"SELECT p.v, c.v FROM parent p JOIN child c ON c.parent = p.id WHERE {rows(c, 'p.')} ORDER BY p.id, c.id "
        f"FOR {c.pick(STRENGTHS)} OF {c.pick(['p', 'c', 'p, c'])}",
        f"SELECT p.v, c.v FROM parent p LEFT JOIN child c ON c.v = p.v WHERE p.id = {key(c)} FOR UPDATE OF p",
        f"SELECT p.v, c.v FROM parent p {c.pick(['LEFT', 'RIGHT', 'FULL'])} JOIN child c ON c.parent = p.id "
        f"WHERE p.id = {key(c)} AND c.v >= 0 ORDER BY c.id FOR {c.pick(STRENGTHS)} OF {c.pick(['p', 'c'])}",
        "SELECT id, code, v FROM parent",
    ])


def updates(c):
    return c.pick([
        f"UPDATE parent SET {change(c)} WHERE {rows(c)} RETURNING id, v",
        f"UPDATE parent SET {change(c)} WHERE id = {key(c)}",
        f"UPDATE parent SET id = id, code = code, {change(c)} WHERE {rows(c)}",
        f"UPDATE parent SET {c.pick(['id', 'code'])} = {key(c)} WHERE id = {key(c)}",
        f"UPDATE parent_view SET {change(c)} WHERE {rows(c)} RETURNING v",
        f"UPDATE parent SET v = parent.v + c.v FROM child c WHERE c.id = parent.id AND parent.id = {key(c)} RETURNING *",
        f"UPDATE parent SET v = (SELECT max(v) FROM child) + v WHERE {rows(c)} AND v IN (SELECT v FROM child)"
        .replace("id BETWEEN 1 AND", "id ="),
        f"WITH u AS (UPDATE parent SET {change(c)} WHERE {rows(c)} RETURNING v) SELECT sum(v) FROM u",
        f"UPDATE parent SET {change(c)} WHERE id = (SELECT id FROM parent WHERE {rows(c)} ORDER BY id LIMIT 1 "
        "FOR UPDATE SKIP LOCKED) RETURNING id, v",
        f"DELETE FROM parent WHERE id = {key(c)}{c.pick(['', ' AND v <= 20'])} RETURNING v",
        by_ctid(change(c), f"FROM parent WHERE {rows(c)} ORDER BY id LIMIT 1", c),
        f"INSERT INTO parent VALUES ({key(c)}, {key(c) + 2}, 10)",
    ])


def by_ctid(assignment, first, c):
    if c.pick([True, False, False]):
        # A wait between its statements would give the second a newer snapshot, in which our ctid is still the row's.
        return (f"DO $$ DECLARE at tid; k int; BEGIN LOCK parent IN ROW EXCLUSIVE MODE; SELECT ctid, id INTO at, k {first}; "
                f"UPDATE parent SET {assignment} WHERE ctid = at{c.pick(['', ' AND id = k'])}; END $$")
    condition = c.pick([f"ctid = (SELECT ctid {first})", f"(tableoid, ctid) IN (SELECT tableoid, ctid {first})",
                        f"EXISTS (SELECT FROM (SELECT ctid AS at {first}) b WHERE at = parent.ctid)"])
    return f"UPDATE parent SET {assignment} WHERE {condition} RETURNING v"


def foreign_keys(c):
    return c.pick([
        f"INSERT INTO child VALUES ({3 + c.below(4)}, {key(c)}, 10)",
        f"INSERT INTO child VALUES ({3 + c.below(4)}, 1, 10)",
        f"UPDATE child SET parent = {key(c)}, {change(c)} WHERE id = {key(c)}",
        f"UPDATE child SET parent = parent, {change(c)} WHERE {rows(c)}",
        f"DELETE FROM child WHERE {rows(c)} RETURNING v",
        f"DELETE FROM parent WHERE id = {key(c)}",
        "SET CONSTRAINTS ALL IMMEDIATE",
    ])


def upserts(c):
    number = key(c)
    insert = f"INSERT INTO parent VALUES ({number}, {c.pick([number, number, key(c)])}, 10) ON CONFLICT"
    target = c.pick(["id", "id", "code"])
    return c.pick([
        f"{insert} DO NOTHING",
        f"{insert} ({target}) DO NOTHING RETURNING id",
        f"{insert} ({target}) DO UPDATE SET {change(c, 'parent.')} RETURNING id, v",
        f"{insert} ({target}) DO UPDATE SET v = excluded.v + parent.v WHERE parent.v <= 20 RETURNING id, v",
        f"{insert} (id) DO UPDATE SET code = excluded.code",
    ])


def merges(c):
    matched = c.pick([
        f"WHEN MATCHED THEN UPDATE SET {change(c, 'p.')}",
        f"WHEN MATCHED AND p.v <= 10 THEN UPDATE SET {change(c, 'p.')} WHEN MATCHED AND p.v <= 20 THEN DELETE",
        "WHEN MATCHED AND p.v % 2 = 1 THEN DO NOTHING WHEN MATCHED THEN UPDATE SET v = p.v + s.n",
        "WHEN MATCHED THEN DELETE",
    ])
    return (f"MERGE INTO parent p USING (SELECT {key(c)} AS n) s ON p.id = s.n{c.pick(['', ' AND p.v <= 20'])} {matched}"
            + c.pick(["", " WHEN NOT MATCHED THEN INSERT VALUES (s.n, s.n, 0)"]))


def partitions(c):
    return c.pick([
        f"UPDATE part SET {change(c)} WHERE id = {key(c)} RETURNING region, v",
        f"UPDATE part SET region = {c.pick([1, 2])} WHERE id = {key(c)}",
        f"DELETE FROM part WHERE id = {key(c)} AND v <= 20",
        f"SELECT region, v FROM part WHERE id = {key(c)} {locking(c)}",
        f"INSERT INTO part VALUES ({key(c)}, {c.pick([1, 2])}, 10) ON CONFLICT (id, region) "
        + c.pick(["DO NOTHING", "DO UPDATE SET v = part.v + 1"]),
    ])


def exclusions(c):
    """Ranges overlap only within a slot, since the order in which conflicts are found is not specified."""
    during = c.pick(["[1,3)", "[2,3)", "[3,5)", "[4,5)", "[5,7)"])
    return c.pick([
        f"INSERT INTO booking VALUES ({2 + c.below(9)}, {c.pick([1, 1, 2])}, '{during}')",
        f"INSERT INTO booking VALUES ({2 + c.below(9)}, 1, '{during}') ON CONFLICT DO NOTHING",
        f"UPDATE booking SET during = '{during}' WHERE id = {key(c)}",
        f"DELETE FROM booking WHERE id = {key(c)}",
        f"SELECT id FROM booking WHERE id = {key(c)} FOR UPDATE",
    ])


def table_locks(c):
    table = c.pick(["parent", "parent", "child", "parent_view", "part", "part_1"])
    return f"LOCK {table} IN {c.pick(TABLE_MODES)} MODE{c.pick(['', '', '', ' NOWAIT'])}"


def advisory_locks(c):
    function = c.pick(["advisory_xact_lock", "advisory_lock", "try_advisory_xact_lock", "try_advisory_lock",
                       "advisory_unlock"])
    return c.pick([
        f"SELECT pg_{function}{c.pick(['', '_shared'])}({c.pick([1, 1, 2])})",
        f"SELECT pg_{function}({c.pick([1, 1, 2])})",
        f"SELECT pg_try_advisory_lock(id) FROM (SELECT id FROM parent WHERE {rows(c)} ORDER BY id FOR UPDATE) s",
    ])


def sequences(c):
    return c.pick([
        "SELECT nextval('counter')",
        "SELECT currval('counter')",
        f"SELECT setval('counter', {10 * key(c)})",
        f"ALTER SEQUENCE counter {c.pick(['RESTART WITH 100', 'INCREMENT BY 5'])}",
        f"INSERT INTO ticket (parent) VALUES ({key(c)}) {c.pick(['', 'ON CONFLICT DO NOTHING'])} RETURNING id",
        f"UPDATE parent SET v = v + nextval('counter') WHERE id = {key(c)} RETURNING v",
    ])


def definitions(c):
    table = c.pick(["parent", "child"])
    return c.pick([
        f"ALTER TABLE {table} ADD CHECK (v < 100){c.pick(['', ' NOT VALID'])}",
        "ALTER TABLE child ADD COLUMN IF NOT EXISTS more int",
        f"ALTER TABLE {table} ALTER v SET DEFAULT 1",
        f"ALTER TABLE {table} ALTER v SET STATISTICS 10",
        f"ALTER TABLE {table} {c.pick(['DISABLE', 'ENABLE'])} TRIGGER USER",
        "ALTER TABLE ticket ADD FOREIGN KEY (parent) REFERENCES parent NOT VALID",
        f"CREATE INDEX IF NOT EXISTS by_sum ON {table} ((id + v))",
        f"COMMENT ON TABLE {table} IS 'text'",
        "CREATE OR REPLACE VIEW parent_view AS SELECT id, code, v FROM parent WHERE v < 30",
        "TRUNCATE child",
        "CLUSTER child USING child_pkey",
    ])


def rewrites(c):
    """A deferred check takes its first lock on the referenced table, which may have got new storage by then."""
    if c.chance(45):
        return f"INSERT INTO book VALUES ({1 + c.below(20)}, {c.pick([1, 1, 2, 3])})"
    rewrite = c.pick(["ALTER TABLE shelf ALTER v TYPE bigint USING v + 1", "CLUSTER shelf USING shelf_pkey",
                      f"ALTER TABLE shelf ADD IF NOT EXISTS noise_{c.below(3)} float DEFAULT random()"])
    write = c.pick([f"DELETE FROM shelf WHERE id = {key(c)}", f"UPDATE shelf SET id = 3 WHERE id = {key(c)}",
                    "INSERT INTO shelf VALUES (3, 30)"])
    return c.pick([rewrite, write, f"{rewrite}; {write}", f"{rewrite}; {write}", "SET CONSTRAINTS ALL IMMEDIATE"])


def cursors(c):
    return c.pick([
        f"DECLARE c NO SCROLL CURSOR FOR SELECT id, v FROM parent WHERE id BETWEEN 1 AND 9{c.pick(['', ' AND v <= 20'])} "
        f"ORDER BY id FOR {c.pick(STRENGTHS)}; FETCH c",
        "FETCH c",
        "FETCH ALL c; CLOSE c",
    ])


def current_rows(c):
    return c.pick([
        f"DECLARE c NO SCROLL CURSOR FOR SELECT id FROM parent WHERE id = {key(c)}{c.pick(['', ' FOR UPDATE'])}; FETCH c",
        f"UPDATE parent SET {c.pick([change(c), f'id = {key(c) + 3}'])} WHERE CURRENT OF c RETURNING *",
        "DELETE FROM parent WHERE CURRENT OF c RETURNING *",
        f"INSERT INTO parent VALUES ({key(c)}, {key(c) + 5}, 10) ON CONFLICT DO NOTHING",
    ])


def portals(c):
    select = f"BIND SELECT id, v FROM parent WHERE {rows(c)} ORDER BY id"
    return c.pick([select, f"{select} FOR {c.pick(STRENGTHS)}", "EXECUTE 1", "EXECUTE 0"])


def laterals(c):
    inner = c.pick(["SELECT p.v - 15 AS w", "SELECT p.v - 15 AS w WHERE p.v <= 20", "VALUES (p.v - 15)",
                    "SELECT p.v + c.v FROM child c WHERE c.v = p.v AND c.id = p.id",
                    "SELECT max(c.v) + p.v FROM child c WHERE c.v <= p.v"])
    join = c.pick([f"CROSS JOIN LATERAL ({inner}) l (w)", f"LEFT JOIN LATERAL ({inner}) l (w) ON {c.pick(['true', 'w > 0', 'p.id = 1'])}"])
    return (f"SELECT p.v, l.w FROM parent p {join} WHERE p.id = {key(c)}{c.pick(['', '', ' AND w < 10'])} "
            f"FOR {c.pick(STRENGTHS)} OF p")


def policies(c):
    """The table's owner moves rows into and out of the sight of a role that is subject to its policies.

    An UPDATE whose new row may violate them changes one row, so that such an error comes before any wait or after it.
    """
    if c.chance(40):
        assignment = c.pick(["owner = 'boss'", "owner = 'boss'", "owner = 'clerk'", change(c)])
        return f"UPDATE paper SET {assignment} WHERE {rows(c)}"
    text = c.pick([
        f"SELECT * FROM paper WHERE {rows(c)} ORDER BY id {locking(c)}",
        f"SELECT d.* FROM paper d JOIN parent p USING (id) WHERE {rows(c, 'd.')} ORDER BY d.id FOR {c.pick(STRENGTHS)} OF d",
        f"UPDATE paper SET v = v WHERE {rows(c)} RETURNING *",
        f"UPDATE paper SET {change(c)} WHERE id = {key(c)} RETURNING *",
        f"UPDATE paper SET owner = '{c.pick(['clerk', 'boss'])}' WHERE id = {key(c)}",
        f"DELETE FROM paper WHERE {rows(c)} RETURNING *",
        f"INSERT INTO paper VALUES ({key(c)}, 'clerk', 10) ON CONFLICT (id) DO UPDATE SET {change(c, 'paper.')} RETURNING *",
        f"MERGE INTO paper p USING (SELECT {key(c)} AS n) s ON p.id = s.n "
        f"WHEN MATCHED THEN {c.pick(['DELETE', 'UPDATE SET v = p.v + 1'])}"
        + c.pick(["", " WHEN NOT MATCHED THEN INSERT VALUES (s.n, 'clerk', 0)"]),
    ])
    return f"SET LOCAL ROLE clerk; {copied(text) if c.chance(20) else text}; RESET ROLE"


def copied(text):
    """COPY accepts only a statement that returns rows."""
    return f"COPY ({text}) TO STDOUT" if text.startswith(("SELECT", "WITH")) or " RETURNING " in text else text


def copies(c):
    return copied(c.pick([row_locks, row_locks, updates, updates, upserts, partitions, laterals])(c))


def savepoints(c):
    return c.pick(["SAVEPOINT s", "SAVEPOINT s", "ROLLBACK TO s", "ROLLBACK TO s", "RELEASE s"])


FEATURES = [row_locks, updates, foreign_keys, upserts, merges, savepoints, partitions, exclusions, table_locks,
            advisory_locks, sequences, definitions, rewrites, cursors, current_rows, portals, laterals, policies, copies]
