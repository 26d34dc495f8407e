# SPDX-License-Identifier: Apache-2.0
# G2-item, write skew: each reads both rows and writes another one.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20)
check
    SELECT * FROM test ORDER BY id
session a
    a1  SELECT * FROM test WHERE id IN (1, 2) ORDER BY id
    a2  UPDATE test SET value = 11 WHERE id = 1
    ac  COMMIT
session b
    b1  SELECT * FROM test WHERE id IN (1, 2) ORDER BY id
    b2  UPDATE test SET value = 21 WHERE id = 2
    bc  COMMIT
run a1 b1 a2 b2 ac bc
read committed, repeatable read
    a1 1 10 | 2 20
    b1 1 10 | 2 20
    a2 UPDATE 1
    b2 UPDATE 1
    ac COMMIT
    bc COMMIT
    check 1 11 | 2 21
serializable
    a1 1 10 | 2 20
    b1 1 10 | 2 20
    a2 UPDATE 1
    b2 UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1 11 | 2 20

run a1 b1 a2 ac b2 bc
read committed, repeatable read
    a1 1 10 | 2 20
    b1 1 10 | 2 20
    a2 UPDATE 1
    ac COMMIT
    b2 UPDATE 1
    bc COMMIT
    check 1 11 | 2 21
serializable
    a1 1 10 | 2 20
    b1 1 10 | 2 20
    a2 UPDATE 1
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 20
sharded serializable
    a1 1 10 | 2 20
    b1 1 10 | 2 20
    a2 UPDATE 1
    ac COMMIT
    b2 UPDATE 1
    bc ERROR 40001
    check 1 11 | 2 20

run a1 a2 ac b1 b2 bc
read committed, repeatable read, serializable
    a1 1 10 | 2 20
    a2 UPDATE 1
    ac COMMIT
    b1 1 11 | 2 20
    b2 UPDATE 1
    bc COMMIT
    check 1 11 | 2 21
