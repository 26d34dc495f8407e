# SPDX-License-Identifier: Apache-2.0
# A statement that waits for its last row returns the rows before it once, even if it runs again.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test SELECT g, 0 FROM generate_series(1, 6) g
check
    SELECT count(*), sum(value) FROM test
session a
    a1  UPDATE test SET value = 1 WHERE id = 6
    a2  DELETE FROM test WHERE id = 6
    ac  COMMIT
session b
    b1  SELECT * FROM test ORDER BY id FOR UPDATE
    b2  SELECT id FROM test JOIN generate_series(1, 6) g ON g = id ORDER BY id FOR SHARE OF test
    bc  COMMIT
run a1 b1 ac bc
read committed
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 1 0 | 2 0 | 3 0 | 4 0 | 5 0 | 6 1
    bc COMMIT
    check 6 1
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 6 1
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 1 0 | 2 0 | 3 0 | 4 0 | 5 0 | 6 0
    ac ERROR 40001
    bc COMMIT
    check 6 0

run a2 b1 ac bc
read committed
    a2 DELETE 1
    b1 waits
    ac COMMIT
    b1 1 0 | 2 0 | 3 0 | 4 0 | 5 0
    bc COMMIT
    check 5 0
repeatable read, serializable
    a2 DELETE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 5 0
optimistic repeatable read, serializable
    a2 DELETE 1
    b1 1 0 | 2 0 | 3 0 | 4 0 | 5 0 | 6 0
    ac ERROR 40001
    bc COMMIT
    check 6 0

run a2 b2 ac bc
read committed
    a2 DELETE 1
    b2 waits
    ac COMMIT
    b2 1 | 2 | 3 | 4 | 5
    bc COMMIT
    check 5 0
repeatable read, serializable
    a2 DELETE 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 5 0
optimistic repeatable read, serializable
    a2 DELETE 1
    b2 1 | 2 | 3 | 4 | 5 | 6
    ac ERROR 40001
    bc COMMIT
    check 6 0
