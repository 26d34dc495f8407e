# SPDX-License-Identifier: Apache-2.0
# A statement locks a view in the mode in which it locks the table behind it.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20);
    CREATE TABLE other (id int);
    CREATE VIEW test_view AS SELECT * FROM test
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test_view SET value = 0 WHERE id = 1
    a2  SELECT * FROM test_view WHERE id = 1 FOR UPDATE
    a3  SELECT mode FROM pg_locks WHERE relation = 'test_view'::regclass AND mode <> 'AccessShareLock'
    a4  LOCK test
    a5  SELECT mode FROM pg_locks WHERE relation = 'test_view'::regclass AND granted
    a6  LOCK other
    ac  COMMIT
session b
    b1  LOCK test_view IN EXCLUSIVE MODE
    b2  SELECT id FROM test_view WHERE id = 1
    b3  SELECT count(*) FROM test_view, other
    bc  COMMIT
run a1 a3 b1 ac bc
read committed, repeatable read, serializable
    a1 UPDATE 1
    a3 RowExclusiveLock
    b1 waits
    ac COMMIT
    b1 LOCK TABLE
    bc COMMIT
    check 1 0 | 2 20

run a2 a3 b1 ac bc
read committed, repeatable read, serializable
    a2 1 10
    a3 RowShareLock
    b1 waits
    ac COMMIT
    b1 LOCK TABLE
    bc COMMIT
    check 1 10 | 2 20

# The view is locked first.
run a4 b2 a5 ac bc
read committed, repeatable read, serializable
    a4 LOCK TABLE
    b2 waits
    a5 AccessShareLock
    ac COMMIT
    b2 1
    bc COMMIT
    check 1 10 | 2 20

# So are the other relations that the query names.
run a6 b3 a4 ac bc
read committed, repeatable read, serializable
    a6 LOCK TABLE
    b3 waits
    a4 LOCK TABLE
    ac COMMIT
    b3 0
    bc COMMIT
    check 1 10 | 2 20
