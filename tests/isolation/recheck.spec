# SPDX-License-Identifier: Apache-2.0
# READ COMMITTED's way with a row that has changed while its lock was waited for: the condition is
# looked at again, on the new row, and what is written follows from it.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20)
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test SET value = value + 1 WHERE id = 1
    a2  UPDATE test SET value = 20 WHERE id = 1
    a3  DELETE FROM test WHERE id = 1
    a4  UPDATE test SET id = 7 WHERE id = 1
    ac  COMMIT
    ar  ROLLBACK
session b
    b1  UPDATE test SET value = value * 2 WHERE id = 1 RETURNING *
    b2  UPDATE test SET value = 0 WHERE value = 10
    b3  DELETE FROM test WHERE value = 20
    b4  SELECT * FROM test WHERE value <= 10 FOR UPDATE
    bc  COMMIT
run a1 b1 ac bc
read committed
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 1 22
    bc COMMIT
    check 1 22 | 2 20
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 20
dbaspot serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 1 22
    bc COMMIT
    check 1 22 | 2 20
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 1 20
    ac COMMIT
    bc ERROR 40001
    check 1 11 | 2 20

run a1 b1 ar bc
read committed, repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ar ROLLBACK
    b1 1 20
    bc COMMIT
    check 1 20 | 2 20
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 1 20
    ar ROLLBACK
    bc COMMIT
    check 1 20 | 2 20

run a2 b2 ac bc
read committed
    a2 UPDATE 1
    b2 waits
    ac COMMIT
    b2 UPDATE 0
    bc COMMIT
    check 1 20 | 2 20
repeatable read, serializable
    a2 UPDATE 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 20 | 2 20
optimistic repeatable read, serializable
    a2 UPDATE 1
    b2 UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1 20 | 2 20

run a2 b3 ac bc
read committed, repeatable read, serializable
    a2 UPDATE 1
    b3 DELETE 1
    ac COMMIT
    bc COMMIT
    check 1 20
dbaspot serializable
    a2 UPDATE 1
    b3 DELETE 1
    ac COMMIT
    bc ERROR 40001
    check 1 20 | 2 20

run a3 b1 ac bc
read committed
    a3 DELETE 1
    b1 waits
    ac COMMIT
    b1 no rows
    bc COMMIT
    check 2 20
repeatable read, serializable
    a3 DELETE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 2 20
dbaspot serializable
    a3 DELETE 1
    b1 waits
    ac COMMIT
    b1 no rows
    bc COMMIT
    check 2 20
optimistic repeatable read, serializable
    a3 DELETE 1
    b1 1 20
    ac COMMIT
    bc ERROR 40001
    check 2 20

run a3 b1 ar bc
read committed, repeatable read, serializable
    a3 DELETE 1
    b1 waits
    ar ROLLBACK
    b1 1 20
    bc COMMIT
    check 1 20 | 2 20
optimistic repeatable read, serializable
    a3 DELETE 1
    b1 1 20
    ar ROLLBACK
    bc COMMIT
    check 1 20 | 2 20

run a4 b1 ac bc
read committed
    a4 UPDATE 1
    b1 waits
    ac COMMIT
    b1 no rows
    bc COMMIT
    check 2 20 | 7 10
repeatable read, serializable
    a4 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 2 20 | 7 10
dbaspot serializable
    a4 UPDATE 1
    b1 waits
    ac COMMIT
    b1 no rows
    bc COMMIT
    check 2 20 | 7 10
optimistic repeatable read, serializable
    a4 UPDATE 1
    b1 1 20
    ac COMMIT
    bc ERROR 40001
    check 2 20 | 7 10

run a1 b4 ac bc
read committed
    a1 UPDATE 1
    b4 waits
    ac COMMIT
    b4 no rows
    bc COMMIT
    check 1 11 | 2 20
repeatable read, serializable
    a1 UPDATE 1
    b4 waits
    ac COMMIT
    b4 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 20
optimistic repeatable read, serializable
    a1 UPDATE 1
    b4 1 10
    ac ERROR 40001
    bc COMMIT
    check 1 10 | 2 20

run a1 b4 ar bc
read committed, repeatable read, serializable
    a1 UPDATE 1
    b4 waits
    ar ROLLBACK
    b4 1 10
    bc COMMIT
    check 1 10 | 2 20
optimistic repeatable read, serializable
    a1 UPDATE 1
    b4 1 10
    ar ROLLBACK
    bc COMMIT
    check 1 10 | 2 20
