# SPDX-License-Identifier: Apache-2.0
# An upsert of many rows updates them together, also if another transaction changes, deletes or inserts one meanwhile.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test SELECT i, i FROM generate_series(2, 12, 2) i
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test SET value = 1000 WHERE id = 6
    a2  DELETE FROM test WHERE id = 8
    a3  INSERT INTO test VALUES (7, 2000)
    ac  COMMIT
    ar  ROLLBACK
session b
    b1  INSERT INTO test SELECT i, 100 FROM generate_series(1, 12) i ON CONFLICT (id) DO UPDATE SET value = test.value + excluded.value WHERE test.id <> 4
    bc  COMMIT
run a1 a2 a3 b1 ac bc
read committed
    a1 UPDATE 1
    a2 DELETE 1
    a3 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 INSERT 0 11
    bc COMMIT
    check 1 100 | 2 102 | 3 100 | 4 4 | 5 100 | 6 1100 | 7 2100 | 8 100 | 9 100 | 10 110 | 11 100 | 12 112
repeatable read, serializable
    a1 UPDATE 1
    a2 DELETE 1
    a3 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 2 2 | 4 4 | 6 1000 | 7 2000 | 10 10 | 12 12

run a1 a2 a3 b1 ar bc
read committed, repeatable read, serializable
    a1 UPDATE 1
    a2 DELETE 1
    a3 INSERT 0 1
    b1 waits
    ar ROLLBACK
    b1 INSERT 0 11
    bc COMMIT
    check 1 100 | 2 102 | 3 100 | 4 4 | 5 100 | 6 106 | 7 100 | 8 108 | 9 100 | 10 110 | 11 100 | 12 112

run a2 b1 ac bc
read committed, repeatable read, serializable
    a2 DELETE 1
    b1 waits
    ac COMMIT
    b1 INSERT 0 11
    bc COMMIT
    check 1 100 | 2 102 | 3 100 | 4 4 | 5 100 | 6 106 | 7 100 | 8 100 | 9 100 | 10 110 | 11 100 | 12 112
optimistic repeatable read, serializable
    a2 DELETE 1
    b1 INSERT 0 11
    ac COMMIT
    bc ERROR 40001
    check 2 2 | 4 4 | 6 6 | 10 10 | 12 12

run a3 b1 ac bc
read committed
    a3 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 INSERT 0 11
    bc COMMIT
    check 1 100 | 2 102 | 3 100 | 4 4 | 5 100 | 6 106 | 7 2100 | 8 108 | 9 100 | 10 110 | 11 100 | 12 112
repeatable read, serializable
    a3 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 2 2 | 4 4 | 6 6 | 7 2000 | 8 8 | 10 10 | 12 12

run b1 a1 bc ac
read committed
    b1 INSERT 0 11
    a1 waits
    bc COMMIT
    a1 UPDATE 1
    ac COMMIT
    check 1 100 | 2 102 | 3 100 | 4 4 | 5 100 | 6 1000 | 7 100 | 8 108 | 9 100 | 10 110 | 11 100 | 12 112
repeatable read, serializable
    b1 INSERT 0 11
    a1 waits
    bc COMMIT
    a1 ERROR 40001
    ac ROLLBACK
    check 1 100 | 2 102 | 3 100 | 4 4 | 5 100 | 6 106 | 7 100 | 8 108 | 9 100 | 10 110 | 11 100 | 12 112
dbaspot serializable
    b1 INSERT 0 11
    a1 waits
    bc COMMIT
    a1 UPDATE 1
    ac COMMIT
    check 1 100 | 2 102 | 3 100 | 4 4 | 5 100 | 6 1000 | 7 100 | 8 108 | 9 100 | 10 110 | 11 100 | 12 112
optimistic repeatable read, serializable
    b1 INSERT 0 11
    a1 UPDATE 1
    bc COMMIT
    ac ERROR 40001
    check 1 100 | 2 102 | 3 100 | 4 4 | 5 100 | 6 106 | 7 100 | 8 108 | 9 100 | 10 110 | 11 100 | 12 112
