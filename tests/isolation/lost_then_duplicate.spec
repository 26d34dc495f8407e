# SPDX-License-Identifier: Apache-2.0
# The second writer of a row meets a value that the first has just stored. It has lost the row, and has no violation to report.
setup
    CREATE TABLE test (id int PRIMARY KEY, code int UNIQUE);
    CREATE TABLE counter (id int PRIMARY KEY, n int);
    CREATE TABLE slot (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&));
    CREATE TABLE parent (id int PRIMARY KEY);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent);
    INSERT INTO parent VALUES (1);
    INSERT INTO test VALUES (1, 1);
    INSERT INTO counter VALUES (1, 10), (2, 20);
    INSERT INTO slot VALUES (1, '[1,2)')
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test SET id = id + 1
    a2  WITH drawn AS (UPDATE counter SET n = n + 1 WHERE id = 1 RETURNING n) INSERT INTO test SELECT n, n FROM drawn
    a3  UPDATE slot SET id = 2, during = '[3,4)'
    a4  UPDATE counter SET n = 0 WHERE n = 10
    a5  INSERT INTO child VALUES (1, 1)
    ac  COMMIT
session b
    b1  MERGE INTO test t USING (SELECT 1 AS id) s ON s.id = t.id WHEN MATCHED THEN UPDATE SET id = t.id + 1
    b2  WITH drawn AS (UPDATE counter SET n = n + 1 WHERE id = 1 RETURNING n) INSERT INTO test SELECT n, n FROM drawn
    b3  WITH drawn AS (UPDATE counter SET n = n + 1 WHERE id = 1 RETURNING n) INSERT INTO test SELECT -n, n FROM drawn
    b4  UPDATE slot SET during = '[3,4)'
    b5  WITH other AS (UPDATE counter SET n = n + 1 WHERE id = 2 RETURNING n) INSERT INTO test SELECT 11, n FROM other
    b6  WITH other AS (UPDATE counter SET n = n + 1 WHERE id = 2 RETURNING n) INSERT INTO test SELECT 1, n FROM other
    b7  UPDATE counter SET n = 0 WHERE n = 10
    b8  DELETE FROM parent
    bc  COMMIT
run a1 b1 ac bc
read committed
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 MERGE 0
    bc COMMIT
    check 2 1
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 2 1

run a2 b2 ac bc
read committed
    a2 INSERT 0 1
    b2 waits
    ac COMMIT
    b2 INSERT 0 1
    bc COMMIT
    check 1 1 | 11 11 | 12 12
repeatable read, serializable
    a2 INSERT 0 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 1 | 11 11

run a2 b3 ac bc
read committed
    a2 INSERT 0 1
    b3 waits
    ac COMMIT
    b3 INSERT 0 1
    bc COMMIT
    check -12 12 | 1 1 | 11 11
repeatable read, serializable
    a2 INSERT 0 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 1 | 11 11

run a3 b4 ac bc
read committed
    a3 UPDATE 1
    b4 waits
    ac COMMIT
    b4 UPDATE 1
    bc COMMIT
    check 1 1
repeatable read, serializable
    a3 UPDATE 1
    b4 waits
    ac COMMIT
    b4 ERROR 40001
    bc ROLLBACK
    check 1 1

run a2 b5 ac bc
read committed, repeatable read, serializable
    a2 INSERT 0 1
    b5 waits
    ac COMMIT
    b5 ERROR 23505
    bc ROLLBACK
    check 1 1 | 11 11

run a2 ac b6 bc
read committed, repeatable read, serializable
    a2 INSERT 0 1
    ac COMMIT
    b6 ERROR 23505
    bc ROLLBACK
    check 1 1 | 11 11

run a4 a5 b7 ac b8 bc
read committed
    a4 UPDATE 1
    a5 INSERT 0 1
    b7 waits
    ac COMMIT
    b7 UPDATE 0
    b8 ERROR 23503
    bc ROLLBACK
    check 1 1
repeatable read, serializable
    a4 UPDATE 1
    a5 INSERT 0 1
    b7 waits
    ac COMMIT
    b7 ERROR 40001
    b8 ERROR 25P02
    bc ROLLBACK
    check 1 1
optimistic repeatable read, serializable
    a4 UPDATE 1
    a5 INSERT 0 1
    b7 UPDATE 1
    ac COMMIT
    b8 ERROR 40001
    bc ROLLBACK
    check 1 1
