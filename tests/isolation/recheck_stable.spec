# SPDX-License-Identifier: Apache-2.0
# Stable functions and subqueries keep the statement's snapshot while it writes a row that it has waited for.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20);
    CREATE FUNCTION other() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT value FROM test WHERE id = 2); END'
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test SET value = value + 1
    ac  COMMIT
session b
    b1  UPDATE test SET value = value + other() WHERE id < 2 RETURNING value, other()
    b2  INSERT INTO test VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET value = test.value + other() RETURNING value, other()
    b3  UPDATE test SET value = value + 1 WHERE id < 2 RETURNING value, (SELECT value FROM test WHERE id = 2)
    bc  COMMIT
run a1 b1 ac bc
read committed
    a1 UPDATE 2
    b1 waits
    ac COMMIT
    b1 31 20
    bc COMMIT
    check 1 31 | 2 21
repeatable read, serializable
    a1 UPDATE 2
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 21
optimistic repeatable read, serializable
    a1 UPDATE 2
    b1 30 20
    ac COMMIT
    bc ERROR 40001
    check 1 11 | 2 21

run a1 b2 ac bc
read committed
    a1 UPDATE 2
    b2 waits
    ac COMMIT
    b2 31 20
    bc COMMIT
    check 1 31 | 2 21
repeatable read, serializable
    a1 UPDATE 2
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 21
optimistic repeatable read, serializable
    a1 UPDATE 2
    b2 30 20
    ac COMMIT
    bc ERROR 40001
    check 1 11 | 2 21

run a1 b3 ac bc
read committed
    a1 UPDATE 2
    b3 waits
    ac COMMIT
    b3 12 20
    bc COMMIT
    check 1 12 | 2 21
repeatable read, serializable
    a1 UPDATE 2
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 21
optimistic repeatable read, serializable
    a1 UPDATE 2
    b3 11 20
    ac COMMIT
    bc ERROR 40001
    check 1 11 | 2 21
