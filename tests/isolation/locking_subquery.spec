# SPDX-License-Identifier: Apache-2.0
# A condition outside a locking subquery narrows its locks, unless a LIMIT, an OFFSET or WITH stands between them.
setup
    CREATE TABLE t (id int PRIMARY KEY, v int);
    INSERT INTO t VALUES (1, 10), (2, 20), (3, 30)
check
    SELECT sum(v) FROM t
session a
    a1  SELECT id FROM (SELECT * FROM t FOR UPDATE) s WHERE v = 20
    a2  UPDATE t SET v = 0 FROM (SELECT id FROM t FOR UPDATE) s WHERE s.id = t.id AND s.id = 2
    a3  SELECT id FROM (SELECT * FROM t ORDER BY id LIMIT 2 FOR UPDATE) s WHERE id = 2
    a4  WITH s AS (SELECT * FROM t FOR UPDATE) SELECT id FROM s WHERE id = 2
    a5  SELECT w FROM (SELECT id, v + 1 AS w FROM t ORDER BY id FOR UPDATE NOWAIT) s WHERE w = 21
    a6  SELECT pg_try_advisory_lock(id) FROM (SELECT id FROM t ORDER BY id FOR UPDATE NOWAIT) s
    a7  SELECT pg_advisory_unlock(1)
    ac  COMMIT
session b
    b1  SELECT id FROM t ORDER BY id FOR UPDATE SKIP LOCKED
    b2  SELECT id FROM t WHERE id = 1 FOR UPDATE
    b3  SELECT id FROM t WHERE id = 2 FOR UPDATE
    b4  UPDATE t SET v = 21 WHERE id = 2
    bc  COMMIT
run a1 b1 ac bc
read committed, repeatable read, serializable
    a1 2
    b1 1 | 3
    ac COMMIT
    bc COMMIT
    check 60

run a2 b1 ac bc
read committed, repeatable read, serializable
    a2 UPDATE 1
    b1 1 | 3
    ac COMMIT
    bc COMMIT
    check 40

run a3 b1 ac bc
read committed, repeatable read, serializable
    a3 2
    b1 3
    ac COMMIT
    bc COMMIT
    check 60

run a4 b1 ac bc
read committed, repeatable read, serializable
    a4 2
    b1 no rows
    ac COMMIT
    bc COMMIT
    check 60

run b2 a5 ac bc
read committed, repeatable read, serializable
    b2 1
    a5 21
    ac COMMIT
    bc COMMIT
    check 60

run b3 a1 b4 bc ac
read committed
    b3 2
    a1 waits
    b4 UPDATE 1
    bc COMMIT
    a1 no rows
    ac COMMIT
    check 61
repeatable read, serializable
    b3 2
    a1 waits
    b4 UPDATE 1
    bc COMMIT
    a1 ERROR 40001
    ac ROLLBACK
    check 61

# The first row's call has run when the second row's lock fails.
run b3 a6 ac a7 bc
read committed, repeatable read, serializable
    b3 2
    a6 ERROR 55P03
    ac ROLLBACK
    a7 t
    bc COMMIT
    check 60
