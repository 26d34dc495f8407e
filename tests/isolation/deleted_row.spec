# SPDX-License-Identifier: Apache-2.0
# A statement that has waited for a row's deletion keeps no lock on its key.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10)
check
    SELECT * FROM test ORDER BY id
session a
    a1  DELETE FROM test WHERE id IN (SELECT id FROM test FOR UPDATE)
    ac  COMMIT
session b
    b0  SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET dbaspot.concurrency = pessimistic
    b1  UPDATE test SET value = 11 WHERE id = 1
    b2  DELETE FROM test WHERE value > 0
    b3  SELECT * FROM test FOR UPDATE
session c autocommit
    c1  INSERT INTO test VALUES (1, 30)
run a1 b0 b1 ac c1
read committed, repeatable read, serializable
    a1 DELETE 1
    b0 SET; SET
    b1 waits
    ac COMMIT
    b1 UPDATE 0
    c1 INSERT 0 1
    check 1 30

run a1 b0 b2 ac c1
read committed, repeatable read, serializable
    a1 DELETE 1
    b0 SET; SET
    b2 waits
    ac COMMIT
    b2 DELETE 0
    c1 INSERT 0 1
    check 1 30

run a1 b0 b3 ac c1
read committed, repeatable read, serializable
    a1 DELETE 1
    b0 SET; SET
    b3 waits
    ac COMMIT
    b3 no rows
    c1 INSERT 0 1
    check 1 30
