# SPDX-License-Identifier: Apache-2.0
# Unique keys under concurrency: an insertion waits for the one before it with the same key, and
# fails only if that stays.
setup
    CREATE TABLE test (id int PRIMARY KEY, name text UNIQUE, value int);
    INSERT INTO test VALUES (1, 'one', 10)
check
    SELECT * FROM test ORDER BY id
session a
    a1  INSERT INTO test VALUES (2, 'two', 20)
    a2  DELETE FROM test WHERE id = 1
    a3  UPDATE test SET name = 'uno' WHERE id = 1
    ac  COMMIT
    ar  ROLLBACK
session b
    b0  SELECT count(*) FROM test
    b1  INSERT INTO test VALUES (2, 'zwei', 21)
    b2  INSERT INTO test VALUES (3, 'two', 31)
    b3  INSERT INTO test VALUES (1, 'eins', 11)
    b4  INSERT INTO test VALUES (4, 'one', 41)
    b5  UPDATE test SET name = 'two' WHERE id = 1
    bc  COMMIT
run a1 b1 ac bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 ERROR 23505
    bc ROLLBACK
    check 1 one 10 | 2 two 20

run a1 b1 ar bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b1 waits
    ar ROLLBACK
    b1 INSERT 0 1
    bc COMMIT
    check 1 one 10 | 2 zwei 21

run a1 b2 ac bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b2 waits
    ac COMMIT
    b2 ERROR 23505
    bc ROLLBACK
    check 1 one 10 | 2 two 20

run a1 b2 ar bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b2 waits
    ar ROLLBACK
    b2 INSERT 0 1
    bc COMMIT
    check 1 one 10 | 3 two 31

run a1 b5 ac bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b5 waits
    ac COMMIT
    b5 ERROR 23505
    bc ROLLBACK
    check 1 one 10 | 2 two 20

run a1 b5 ar bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b5 waits
    ar ROLLBACK
    b5 UPDATE 1
    bc COMMIT
    check 1 two 10

run a2 b3 ac bc
read committed, repeatable read, serializable
    a2 DELETE 1
    b3 waits
    ac COMMIT
    b3 INSERT 0 1
    bc COMMIT
    check 1 eins 11
optimistic repeatable read, serializable
    a2 DELETE 1
    b3 ERROR 23505
    ac COMMIT
    bc ROLLBACK
    check no rows

run a2 b3 ar bc
read committed, repeatable read, serializable
    a2 DELETE 1
    b3 waits
    ar ROLLBACK
    b3 ERROR 23505
    bc ROLLBACK
    check 1 one 10
optimistic repeatable read, serializable
    a2 DELETE 1
    b3 ERROR 23505
    ar ROLLBACK
    bc ROLLBACK
    check 1 one 10

run a3 b4 ac bc
read committed, repeatable read, serializable
    a3 UPDATE 1
    b4 waits
    ac COMMIT
    b4 INSERT 0 1
    bc COMMIT
    check 1 uno 10 | 4 one 41
sharded serializable
    a3 UPDATE 1
    b4 waits
    ac COMMIT
    b4 INSERT 0 1
    bc ERROR 40001
    check 1 uno 10

run a3 b4 ar bc
read committed, repeatable read, serializable
    a3 UPDATE 1
    b4 waits
    ar ROLLBACK
    b4 ERROR 23505
    bc ROLLBACK
    check 1 one 10

run b0 a1 ac b1 bc
read committed, repeatable read, serializable
    b0 1
    a1 INSERT 0 1
    ac COMMIT
    b1 ERROR 23505
    bc ROLLBACK
    check 1 one 10 | 2 two 20
dbaspot serializable
    b0 1
    a1 INSERT 0 1
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 one 10 | 2 two 20
sharded serializable
    b0 1
    a1 INSERT 0 1
    ac COMMIT
    b1 ERROR 23505
    bc ROLLBACK
    check 1 one 10 | 2 two 20

run b0 a2 ac b3 bc
read committed, repeatable read
    b0 1
    a2 DELETE 1
    ac COMMIT
    b3 INSERT 0 1
    bc COMMIT
    check 1 eins 11
serializable
    b0 1
    a2 DELETE 1
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check no rows
sharded serializable
    b0 1
    a2 DELETE 1
    ac COMMIT
    b3 INSERT 0 1
    bc ERROR 40001
    check no rows
