# SPDX-License-Identifier: Apache-2.0
# dbaspot.concurrency: when the rows that are written are locked. To PostgreSQL the setting means nothing.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20)
check
    SELECT * FROM test ORDER BY id
session a
    a0  SET dbaspot.concurrency = 'optimistic'
    a1  UPDATE test SET value = value + 1 WHERE id = 1
    a2  INSERT INTO test VALUES (3, 30)
    a3  SET dbaspot.concurrency = 'pessimistic'
    ab  BEGIN
    ac  COMMIT
    ar  ROLLBACK
session b
    b0  SET dbaspot.concurrency = 'optimistic'
    b1  UPDATE test SET value = value + 2 WHERE id = 1
    b2  INSERT INTO test VALUES (3, 31)
    b3  SET dbaspot.concurrency = 'pessimistic'
    b4  SELECT value FROM test WHERE id = 1
    bb  BEGIN
    bc  COMMIT
session c autocommit
    c0  SET dbaspot.concurrency = 'optimistic'
    c1  UPDATE test SET value = value + 4 WHERE id = 1 RETURNING value
    c2  UPDATE test SET value = 0 WHERE id = 1
run a0 b0 a1 b1 ac bc
read committed
    a0 SET
    b0 SET
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 1
    bc COMMIT
    check 1 13 | 2 20
repeatable read, serializable
    a0 SET
    b0 SET
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 20
dbaspot read committed, repeatable read, serializable
    a0 SET
    b0 SET
    a1 UPDATE 1
    b1 UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1 11 | 2 20

run a0 b0 a2 b2 ac bc
read committed, repeatable read, serializable
    a0 SET
    b0 SET
    a2 INSERT 0 1
    b2 waits
    ac COMMIT
    b2 ERROR 23505
    bc ROLLBACK
    check 1 10 | 2 20 | 3 30
dbaspot read committed, repeatable read, serializable
    a0 SET
    b0 SET
    a2 INSERT 0 1
    b2 INSERT 0 1
    ac COMMIT
    bc ERROR 40001
    check 1 10 | 2 20 | 3 30

run a0 b0 a1 b1 ar bc
read committed, repeatable read, serializable
    a0 SET
    b0 SET
    a1 UPDATE 1
    b1 waits
    ar ROLLBACK
    b1 UPDATE 1
    bc COMMIT
    check 1 12 | 2 20
dbaspot read committed, repeatable read, serializable
    a0 SET
    b0 SET
    a1 UPDATE 1
    b1 UPDATE 1
    ar ROLLBACK
    bc COMMIT
    check 1 12 | 2 20

run a0 b3 b1 a1 bc ac
read committed
    a0 SET
    b3 SET
    b1 UPDATE 1
    a1 waits
    bc COMMIT
    a1 UPDATE 1
    ac COMMIT
    check 1 13 | 2 20
repeatable read, serializable
    a0 SET
    b3 SET
    b1 UPDATE 1
    a1 waits
    bc COMMIT
    a1 ERROR 40001
    ac ROLLBACK
    check 1 12 | 2 20
dbaspot read committed, repeatable read, serializable
    a0 SET
    b3 SET
    b1 UPDATE 1
    a1 UPDATE 1
    bc COMMIT
    ac ERROR 40001
    check 1 12 | 2 20

run a3 b3 a1 b1 ac bc
read committed
    a3 SET
    b3 SET
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 1
    bc COMMIT
    check 1 13 | 2 20
repeatable read, serializable
    a3 SET
    b3 SET
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 20
dbaspot serializable
    a3 SET
    b3 SET
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 1
    bc COMMIT
    check 1 13 | 2 20

run a0 a1 c0 c1 ac c1
read committed
    a0 SET
    a1 UPDATE 1
    c0 SET
    c1 waits
    ac COMMIT
    c1 15
    c1 19
    check 1 19 | 2 20
repeatable read, serializable
    a0 SET
    a1 UPDATE 1
    c0 SET
    c1 waits
    ac COMMIT
    c1 ERROR 40001
    c1 15
    check 1 15 | 2 20
dbaspot read committed, repeatable read, serializable
    a0 SET
    a1 UPDATE 1
    c0 SET
    c1 14
    ac ERROR 40001
    c1 18
    check 1 18 | 2 20

run b0 b1 bc c2 bb b4 b1 c2 b1 bc
read committed
    b0 SET
    b1 UPDATE 1
    bc COMMIT
    c2 UPDATE 1
    bb BEGIN
    b4 0
    b1 UPDATE 1
    c2 waits
    b1 UPDATE 1
    bc COMMIT
    c2 UPDATE 1
    check 1 0 | 2 20
repeatable read, serializable
    b0 SET
    b1 UPDATE 1
    bc COMMIT
    c2 UPDATE 1
    bb BEGIN
    b4 0
    b1 UPDATE 1
    c2 waits
    b1 UPDATE 1
    bc COMMIT
    c2 ERROR 40001
    check 1 4 | 2 20
dbaspot read committed, repeatable read
    b0 SET
    b1 UPDATE 1
    bc COMMIT
    c2 UPDATE 1
    bb BEGIN
    b4 0
    b1 UPDATE 1
    c2 UPDATE 1
    b1 UPDATE 1
    bc ERROR 40001
    check 1 0 | 2 20
dbaspot serializable
    b0 SET
    b1 UPDATE 1
    bc COMMIT
    c2 UPDATE 1
    bb BEGIN
    b4 0
    b1 UPDATE 1
    c2 UPDATE 1
    b1 ERROR 40001
    bc ROLLBACK
    check 1 0 | 2 20
sharded read committed
    b0 SET
    b1 UPDATE 1
    bc COMMIT
    c2 UPDATE 1
    bb BEGIN
    b4 0
    b1 UPDATE 1
    c2 UPDATE 1
    b1 ERROR 40001
    bc ROLLBACK
    check 1 0 | 2 20
sharded serializable
    b0 SET
    b1 UPDATE 1
    bc COMMIT
    c2 UPDATE 1
    bb BEGIN
    b4 0
    b1 UPDATE 1
    c2 UPDATE 1
    b1 UPDATE 1
    bc ERROR 40001
    check 1 0 | 2 20

run a1 c2 ac
read committed
    a1 UPDATE 1
    c2 waits
    ac COMMIT
    c2 UPDATE 1
    check 1 0 | 2 20
repeatable read, serializable
    a1 UPDATE 1
    c2 waits
    ac COMMIT
    c2 ERROR 40001
    check 1 11 | 2 20
dbaspot serializable
    a1 UPDATE 1
    c2 waits
    ac COMMIT
    c2 UPDATE 1
    check 1 0 | 2 20
optimistic repeatable read, serializable
    a1 UPDATE 1
    c2 UPDATE 1
    ac ERROR 40001
    check 1 0 | 2 20

run a1 b1 ac bc bb b1 c2 bc
read committed
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 1
    bc COMMIT
    bb BEGIN
    b1 UPDATE 1
    c2 waits
    bc COMMIT
    c2 UPDATE 1
    check 1 0 | 2 20
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    bb BEGIN
    b1 UPDATE 1
    c2 waits
    bc COMMIT
    c2 ERROR 40001
    check 1 13 | 2 20
dbaspot serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 1
    bc COMMIT
    bb BEGIN
    b1 UPDATE 1
    c2 waits
    bc COMMIT
    c2 UPDATE 1
    check 1 0 | 2 20
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 UPDATE 1
    ac COMMIT
    bc ERROR 40001
    bb BEGIN
    b1 UPDATE 1
    c2 waits
    bc COMMIT
    c2 UPDATE 1
    check 1 0 | 2 20
