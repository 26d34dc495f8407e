# SPDX-License-Identifier: Apache-2.0
# G-single, read skew: a transaction sees one row before and another after somebody's changes,
# also through predicates, and when it writes by what it sees.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20)
check
    SELECT * FROM test ORDER BY id
session a
    a1  SELECT * FROM test WHERE id = 1
    a2  SELECT * FROM test WHERE id = 2
    a3  SELECT * FROM test WHERE value % 5 = 0 ORDER BY id
    a4  SELECT * FROM test WHERE value % 3 = 0 ORDER BY id
    a5  DELETE FROM test WHERE value = 20
    ac  COMMIT
session b
    b1  SELECT * FROM test ORDER BY id
    b2  UPDATE test SET value = 12 WHERE id = 1
    b3  UPDATE test SET value = 18 WHERE id = 2
    bc  COMMIT
run a1 b1 b2 b3 bc a2 ac
read committed
    a1 1 10
    b1 1 10 | 2 20
    b2 UPDATE 1
    b3 UPDATE 1
    bc COMMIT
    a2 2 18
    ac COMMIT
    check 1 12 | 2 18
repeatable read, serializable
    a1 1 10
    b1 1 10 | 2 20
    b2 UPDATE 1
    b3 UPDATE 1
    bc COMMIT
    a2 2 20
    ac COMMIT
    check 1 12 | 2 18

run a3 b2 b3 bc a4 ac
read committed
    a3 1 10 | 2 20
    b2 UPDATE 1
    b3 UPDATE 1
    bc COMMIT
    a4 1 12 | 2 18
    ac COMMIT
    check 1 12 | 2 18
repeatable read, serializable
    a3 1 10 | 2 20
    b2 UPDATE 1
    b3 UPDATE 1
    bc COMMIT
    a4 no rows
    ac COMMIT
    check 1 12 | 2 18

run a1 b1 b2 b3 bc a5 ac
read committed
    a1 1 10
    b1 1 10 | 2 20
    b2 UPDATE 1
    b3 UPDATE 1
    bc COMMIT
    a5 DELETE 0
    ac COMMIT
    check 1 12 | 2 18
repeatable read, serializable
    a1 1 10
    b1 1 10 | 2 20
    b2 UPDATE 1
    b3 UPDATE 1
    bc COMMIT
    a5 ERROR 40001
    ac ROLLBACK
    check 1 12 | 2 18

run a1 b2 b3 a5 bc ac
read committed
    a1 1 10
    b2 UPDATE 1
    b3 UPDATE 1
    a5 waits
    bc COMMIT
    a5 DELETE 0
    ac COMMIT
    check 1 12 | 2 18
repeatable read, serializable
    a1 1 10
    b2 UPDATE 1
    b3 UPDATE 1
    a5 waits
    bc COMMIT
    a5 ERROR 40001
    ac ROLLBACK
    check 1 12 | 2 18
optimistic repeatable read, serializable
    a1 1 10
    b2 UPDATE 1
    b3 UPDATE 1
    a5 DELETE 1
    bc COMMIT
    ac ERROR 40001
    check 1 12 | 2 18
