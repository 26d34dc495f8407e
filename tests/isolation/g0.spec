# SPDX-License-Identifier: Apache-2.0
# G0, write cycles: two transactions write the same rows in turn; one must be done with both first.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20)
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test SET value = 11 WHERE id = 1
    a2  UPDATE test SET value = 21 WHERE id = 2
    ac  COMMIT
session b
    b1  UPDATE test SET value = 12 WHERE id = 1
    b2  UPDATE test SET value = 22 WHERE id = 2
    bc  COMMIT
run a1 b1 a2 ac b2 bc
read committed
    a1 UPDATE 1
    b1 waits
    a2 UPDATE 1
    ac COMMIT
    b1 UPDATE 1
    b2 UPDATE 1
    bc COMMIT
    check 1 12 | 2 22
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    a2 UPDATE 1
    ac COMMIT
    b1 ERROR 40001
    b2 ERROR 25P02
    bc ROLLBACK
    check 1 11 | 2 21
dbaspot serializable
    a1 UPDATE 1
    b1 waits
    a2 UPDATE 1
    ac COMMIT
    b1 UPDATE 1
    b2 UPDATE 1
    bc COMMIT
    check 1 12 | 2 22
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 UPDATE 1
    a2 UPDATE 1
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 21

run a1 b1 ac b2 bc
read committed
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 1
    b2 UPDATE 1
    bc COMMIT
    check 1 12 | 2 22
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    b2 ERROR 25P02
    bc ROLLBACK
    check 1 11 | 2 20
dbaspot serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 1
    b2 UPDATE 1
    bc COMMIT
    check 1 12 | 2 22
optimistic repeatable read
    a1 UPDATE 1
    b1 UPDATE 1
    ac COMMIT
    b2 UPDATE 1
    bc ERROR 40001
    check 1 11 | 2 20
optimistic serializable
    a1 UPDATE 1
    b1 UPDATE 1
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 20
sharded serializable
    a1 UPDATE 1
    b1 UPDATE 1
    ac COMMIT
    b2 UPDATE 1
    bc ERROR 40001
    check 1 11 | 2 20

run a1 b2 a2 b1 ac bc
read committed, repeatable read, serializable
    a1 UPDATE 1
    b2 UPDATE 1
    a2 waits
    b1 ERROR 40P01
    a2 UPDATE 1
    ac COMMIT
    bc ROLLBACK
    check 1 11 | 2 21
optimistic repeatable read, serializable
    a1 UPDATE 1
    b2 UPDATE 1
    a2 UPDATE 1
    b1 UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1 11 | 2 21
