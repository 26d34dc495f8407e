# SPDX-License-Identifier: Apache-2.0
# The read-only anomaly (Fekete, O'Neil, O'Neil): two transactions that write could be put in an
# order, but not together with a third that only reads: a withdraws from account 1 with a fee if the
# sum is below zero, b pays in on account 2, c looks at both.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 0), (2, 0)
check
    SELECT * FROM test ORDER BY id
session a
    a1  SELECT * FROM test ORDER BY id
    a2  UPDATE test SET value = -11 WHERE id = 1
    ac  COMMIT
session b
    b1  SELECT * FROM test WHERE id = 2
    b2  UPDATE test SET value = 20 WHERE id = 2
    bc  COMMIT
session c
    c0  SET TRANSACTION READ ONLY
    c1  SELECT * FROM test ORDER BY id
    cc  COMMIT
run a1 b1 b2 bc c1 cc a2 ac
read committed, repeatable read
    a1 1 0 | 2 0
    b1 2 0
    b2 UPDATE 1
    bc COMMIT
    c1 1 0 | 2 20
    cc COMMIT
    a2 UPDATE 1
    ac COMMIT
    check 1 -11 | 2 20
serializable
    a1 1 0 | 2 0
    b1 2 0
    b2 UPDATE 1
    bc COMMIT
    c1 1 0 | 2 20
    cc COMMIT
    a2 ERROR 40001
    ac ROLLBACK
    check 1 0 | 2 20
sharded serializable
    a1 1 0 | 2 0
    b1 2 0
    b2 UPDATE 1
    bc COMMIT
    c1 1 0 | 2 20
    cc COMMIT
    a2 UPDATE 1
    ac ERROR 40001
    check 1 0 | 2 20

run a1 b1 b2 bc c0 c1 cc a2 ac
read committed, repeatable read
    a1 1 0 | 2 0
    b1 2 0
    b2 UPDATE 1
    bc COMMIT
    c0 SET
    c1 1 0 | 2 20
    cc COMMIT
    a2 UPDATE 1
    ac COMMIT
    check 1 -11 | 2 20
serializable
    a1 1 0 | 2 0
    b1 2 0
    b2 UPDATE 1
    bc COMMIT
    c0 SET
    c1 1 0 | 2 20
    cc COMMIT
    a2 ERROR 40001
    ac ROLLBACK
    check 1 0 | 2 20
sharded serializable
    a1 1 0 | 2 0
    b1 2 0
    b2 UPDATE 1
    bc COMMIT
    c0 SET
    c1 1 0 | 2 20
    cc COMMIT
    a2 UPDATE 1
    ac ERROR 40001
    check 1 0 | 2 20

run a1 b1 b2 bc a2 ac c1 cc
read committed, repeatable read, serializable
    a1 1 0 | 2 0
    b1 2 0
    b2 UPDATE 1
    bc COMMIT
    a2 UPDATE 1
    ac COMMIT
    c1 1 -11 | 2 20
    cc COMMIT
    check 1 -11 | 2 20
dbaspot serializable
    a1 1 0 | 2 0
    b1 2 0
    b2 UPDATE 1
    bc COMMIT
    a2 ERROR 40001
    ac ROLLBACK
    c1 1 0 | 2 20
    cc COMMIT
    check 1 0 | 2 20
sharded serializable
    a1 1 0 | 2 0
    b1 2 0
    b2 UPDATE 1
    bc COMMIT
    a2 UPDATE 1
    ac ERROR 40001
    c1 1 0 | 2 20
    cc COMMIT
    check 1 0 | 2 20
