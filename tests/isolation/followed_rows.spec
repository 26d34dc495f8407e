# SPDX-License-Identifier: Apache-2.0
# A statement that has waited follows each row through all its new keys, which lie in different shards if the table has any.
# It leaves out a row that was deleted, even if another has taken its key.
setup
    CREATE TABLE test (id int PRIMARY KEY, name text UNIQUE, value int);
    CREATE INDEX ON test (value);
    INSERT INTO test SELECT i, 'n' || i, i FROM generate_series(1, 6) i
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test SET id = id + 10 WHERE id <= 4; UPDATE test SET id = id + 10 WHERE id > 11; UPDATE test SET id = 2 WHERE id = 23
    a2  DELETE FROM test WHERE id IN (2, 3); INSERT INTO test VALUES (2, 'new', 2), (7, 'late', 3)
    a3  SAVEPOINT s; UPDATE test SET id = id + 10 WHERE id <= 3; ROLLBACK TO s; DELETE FROM test WHERE id = 2
    a4  UPDATE test SET value = value + 3, name = name || 'x' WHERE id <= 3
    a5  UPDATE test SET value = 0 WHERE id = 2
    a6  UPDATE test SET name = 'other' WHERE id = 3
    ac  COMMIT
session b
    b1  UPDATE test SET value = value * 100 WHERE value <= 4
    b2  DELETE FROM test WHERE value <= 4
    b3  UPDATE test SET value = -value FROM generate_series(1, 8) i WHERE value = (i + 1) / 2
    b4  DECLARE c CURSOR FOR SELECT * FROM test ORDER BY id FOR UPDATE SKIP LOCKED; FETCH 1 c
    b5  FETCH ALL c
    b6  SELECT count(*) FROM test
    b7  SELECT * FROM test WHERE id = 2 FOR KEY SHARE
    b8  SELECT * FROM test WHERE id = 3 FOR KEY SHARE
    bc  COMMIT
session c autocommit
    c1  SELECT id FROM test WHERE id = 2 FOR UPDATE NOWAIT
    c2  UPDATE test SET id = id + 10 WHERE id IN (3, 4); DELETE FROM test WHERE id = 5
run a1 b1 ac bc
read committed
    a1 UPDATE 4; UPDATE 3; UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 4
    bc COMMIT
    check 2 n3 300 | 5 n5 5 | 6 n6 6 | 11 n1 100 | 22 n2 200 | 24 n4 400
repeatable read, serializable
    a1 UPDATE 4; UPDATE 3; UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 2 n3 3 | 5 n5 5 | 6 n6 6 | 11 n1 1 | 22 n2 2 | 24 n4 4
optimistic repeatable read, serializable
    a1 UPDATE 4; UPDATE 3; UPDATE 1
    b1 UPDATE 4
    ac COMMIT
    bc ERROR 40001
    check 2 n3 3 | 5 n5 5 | 6 n6 6 | 11 n1 1 | 22 n2 2 | 24 n4 4

run a1 b3 ac bc
read committed
    a1 UPDATE 4; UPDATE 3; UPDATE 1
    b3 waits
    ac COMMIT
    b3 UPDATE 4
    bc COMMIT
    check 2 n3 -3 | 5 n5 5 | 6 n6 6 | 11 n1 -1 | 22 n2 -2 | 24 n4 -4
repeatable read, serializable
    a1 UPDATE 4; UPDATE 3; UPDATE 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 2 n3 3 | 5 n5 5 | 6 n6 6 | 11 n1 1 | 22 n2 2 | 24 n4 4
optimistic repeatable read, serializable
    a1 UPDATE 4; UPDATE 3; UPDATE 1
    b3 UPDATE 4
    ac COMMIT
    bc ERROR 40001
    check 2 n3 3 | 5 n5 5 | 6 n6 6 | 11 n1 1 | 22 n2 2 | 24 n4 4

run a2 b1 ac c1 bc
read committed
    a2 DELETE 2; INSERT 0 2
    b1 waits
    ac COMMIT
    b1 UPDATE 2
    c1 2
    bc COMMIT
    check 1 n1 100 | 2 new 2 | 4 n4 400 | 5 n5 5 | 6 n6 6 | 7 late 3
repeatable read, serializable
    a2 DELETE 2; INSERT 0 2
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    c1 2
    bc ROLLBACK
    check 1 n1 1 | 2 new 2 | 4 n4 4 | 5 n5 5 | 6 n6 6 | 7 late 3
optimistic repeatable read, serializable
    a2 DELETE 2; INSERT 0 2
    b1 UPDATE 4
    ac COMMIT
    c1 2
    bc ERROR 40001
    check 1 n1 1 | 2 new 2 | 4 n4 4 | 5 n5 5 | 6 n6 6 | 7 late 3

run a3 b2 ac bc
read committed
    a3 SAVEPOINT; UPDATE 3; ROLLBACK; DELETE 1
    b2 waits
    ac COMMIT
    b2 DELETE 3
    bc COMMIT
    check 5 n5 5 | 6 n6 6
repeatable read, serializable
    a3 SAVEPOINT; UPDATE 3; ROLLBACK; DELETE 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 n1 1 | 3 n3 3 | 4 n4 4 | 5 n5 5 | 6 n6 6
optimistic repeatable read, serializable
    a3 SAVEPOINT; UPDATE 3; ROLLBACK; DELETE 1
    b2 DELETE 4
    ac COMMIT
    bc ERROR 40001
    check 1 n1 1 | 3 n3 3 | 4 n4 4 | 5 n5 5 | 6 n6 6

run a4 b1 ac bc
read committed
    a4 UPDATE 3
    b1 waits
    ac COMMIT
    b1 UPDATE 2
    bc COMMIT
    check 1 n1x 400 | 2 n2x 5 | 3 n3x 6 | 4 n4 400 | 5 n5 5 | 6 n6 6
repeatable read, serializable
    a4 UPDATE 3
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 n1x 4 | 2 n2x 5 | 3 n3x 6 | 4 n4 4 | 5 n5 5 | 6 n6 6
optimistic repeatable read, serializable
    a4 UPDATE 3
    b1 UPDATE 4
    ac COMMIT
    bc ERROR 40001
    check 1 n1x 4 | 2 n2x 5 | 3 n3x 6 | 4 n4 4 | 5 n5 5 | 6 n6 6

run a4 b2 ac bc
read committed
    a4 UPDATE 3
    b2 waits
    ac COMMIT
    b2 DELETE 2
    bc COMMIT
    check 2 n2x 5 | 3 n3x 6 | 5 n5 5 | 6 n6 6
repeatable read, serializable
    a4 UPDATE 3
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 n1x 4 | 2 n2x 5 | 3 n3x 6 | 4 n4 4 | 5 n5 5 | 6 n6 6
optimistic repeatable read, serializable
    a4 UPDATE 3
    b2 DELETE 4
    ac COMMIT
    bc ERROR 40001
    check 1 n1x 4 | 2 n2x 5 | 3 n3x 6 | 4 n4 4 | 5 n5 5 | 6 n6 6

run b4 c2 b5 bc
read committed
    b4 DECLARE CURSOR; 1 n1 1
    c2 UPDATE 2; DELETE 1
    b5 2 n2 2 | 13 n3 3 | 14 n4 4 | 6 n6 6
    bc COMMIT
    check 1 n1 1 | 2 n2 2 | 6 n6 6 | 13 n3 3 | 14 n4 4
repeatable read, serializable
    b4 DECLARE CURSOR; 1 n1 1
    c2 UPDATE 2; DELETE 1
    b5 ERROR 40001
    bc ROLLBACK
    check 1 n1 1 | 2 n2 2 | 6 n6 6 | 13 n3 3 | 14 n4 4

run b6 a5 a6 ac b7 b8 bc
read committed
    b6 6
    a5 UPDATE 1
    a6 UPDATE 1
    ac COMMIT
    b7 2 n2 0
    b8 3 other 3
    bc COMMIT
    check 1 n1 1 | 2 n2 0 | 3 other 3 | 4 n4 4 | 5 n5 5 | 6 n6 6
repeatable read, serializable
    b6 6
    a5 UPDATE 1
    a6 UPDATE 1
    ac COMMIT
    b7 2 n2 2
    b8 ERROR 40001
    bc ROLLBACK
    check 1 n1 1 | 2 n2 0 | 3 other 3 | 4 n4 4 | 5 n5 5 | 6 n6 6
