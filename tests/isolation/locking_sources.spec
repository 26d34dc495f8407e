# SPDX-License-Identifier: Apache-2.0
# A view locks as its query does. A join with several arrays locks the rows that match.
setup
    CREATE TABLE t (id int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 10), (2, 20), (3, 30);
    CREATE VIEW next_row AS SELECT * FROM t ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED;
    CREATE VIEW locked AS SELECT * FROM t FOR UPDATE OF t
check
    SELECT sum(v) FROM t
session a
    a1  SELECT id FROM next_row
    a2  SELECT v FROM locked WHERE id = 2
    a3  SELECT id, v + n FROM t JOIN unnest('{2,3}'::int[], '{100,200}'::int[]) u (id, n) USING (id) ORDER BY id FOR UPDATE
    ac  COMMIT
session b
    b1  DELETE FROM t WHERE id = (SELECT id FROM next_row) RETURNING id
    b2  SELECT id FROM t ORDER BY id FOR UPDATE SKIP LOCKED
    b3  SELECT id FROM locked WHERE id = 2
    b4  UPDATE t SET v = 21 WHERE id = 2
    bc  COMMIT
run a1 b1 ac bc
read committed, repeatable read, serializable
    a1 1
    b1 2
    ac COMMIT
    bc COMMIT
    check 40

run a2 b2 ac bc
read committed, repeatable read, serializable
    a2 20
    b2 1 | 3
    ac COMMIT
    bc COMMIT
    check 60

run a3 b2 ac bc
read committed, repeatable read, serializable
    a3 2 120 | 3 230
    b2 1
    ac COMMIT
    bc COMMIT
    check 60

run b3 a2 b4 bc ac
read committed
    b3 2
    a2 waits
    b4 UPDATE 1
    bc COMMIT
    a2 21
    ac COMMIT
    check 61
repeatable read, serializable
    b3 2
    a2 waits
    b4 UPDATE 1
    bc COMMIT
    a2 ERROR 40001
    ac ROLLBACK
    check 61

run b3 a3 b4 bc ac
read committed
    b3 2
    a3 waits
    b4 UPDATE 1
    bc COMMIT
    a3 2 121 | 3 230
    ac COMMIT
    check 61
repeatable read, serializable
    b3 2
    a3 waits
    b4 UPDATE 1
    bc COMMIT
    a3 ERROR 40001
    ac ROLLBACK
    check 61
