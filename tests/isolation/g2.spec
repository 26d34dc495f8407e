# SPDX-License-Identifier: Apache-2.0
# G2, anti-dependency cycles: each looks for rows that the other is about to add.
# The last runs: two edges, with a third transaction that only reads.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20)
check
    SELECT * FROM test ORDER BY id
session a
    a1  SELECT * FROM test WHERE value % 3 = 0
    a2  INSERT INTO test VALUES (3, 30)
    a3  SELECT * FROM test ORDER BY id
    a4  UPDATE test SET value = 0 WHERE id = 1
    ac  COMMIT
session b
    b1  SELECT * FROM test WHERE value % 3 = 0
    b2  INSERT INTO test VALUES (4, 42)
    b3  UPDATE test SET value = value + 5 WHERE id = 2
    bc  COMMIT
session c
    c1  SELECT * FROM test ORDER BY id
    cc  COMMIT
run a1 b1 a2 b2 ac bc
read committed, repeatable read
    a1 no rows
    b1 no rows
    a2 INSERT 0 1
    b2 INSERT 0 1
    ac COMMIT
    bc COMMIT
    check 1 10 | 2 20 | 3 30 | 4 42
serializable
    a1 no rows
    b1 no rows
    a2 INSERT 0 1
    b2 INSERT 0 1
    ac COMMIT
    bc ERROR 40001
    check 1 10 | 2 20 | 3 30

run a1 b1 a2 ac b2 bc
read committed, repeatable read
    a1 no rows
    b1 no rows
    a2 INSERT 0 1
    ac COMMIT
    b2 INSERT 0 1
    bc COMMIT
    check 1 10 | 2 20 | 3 30 | 4 42
serializable
    a1 no rows
    b1 no rows
    a2 INSERT 0 1
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 10 | 2 20 | 3 30
sharded serializable
    a1 no rows
    b1 no rows
    a2 INSERT 0 1
    ac COMMIT
    b2 INSERT 0 1
    bc ERROR 40001
    check 1 10 | 2 20 | 3 30

run a3 b3 bc c1 cc a4 ac
read committed, repeatable read
    a3 1 10 | 2 20
    b3 UPDATE 1
    bc COMMIT
    c1 1 10 | 2 25
    cc COMMIT
    a4 UPDATE 1
    ac COMMIT
    check 1 0 | 2 25
serializable
    a3 1 10 | 2 20
    b3 UPDATE 1
    bc COMMIT
    c1 1 10 | 2 25
    cc COMMIT
    a4 ERROR 40001
    ac ROLLBACK
    check 1 10 | 2 25
sharded serializable
    a3 1 10 | 2 20
    b3 UPDATE 1
    bc COMMIT
    c1 1 10 | 2 25
    cc COMMIT
    a4 UPDATE 1
    ac ERROR 40001
    check 1 10 | 2 25
