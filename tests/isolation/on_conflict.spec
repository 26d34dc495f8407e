# SPDX-License-Identifier: Apache-2.0
# INSERT … ON CONFLICT beside an insertion, change or deletion of the row in the way.
setup
    CREATE TABLE test (id int PRIMARY KEY, name text UNIQUE, value int);
    INSERT INTO test VALUES (1, 'one', 10)
check
    SELECT * FROM test ORDER BY id
session a
    a1  INSERT INTO test VALUES (2, 'two', 20)
    a2  UPDATE test SET value = value + 1 WHERE id = 1
    a3  DELETE FROM test WHERE id = 1
    ac  COMMIT
    ar  ROLLBACK
session b
    b0  SELECT count(*) FROM test
    b1  INSERT INTO test VALUES (2, 'zwei', 100) ON CONFLICT DO NOTHING
    b2  INSERT INTO test VALUES (2, 'zwei', 100) ON CONFLICT (id) DO UPDATE
          SET value = test.value + excluded.value RETURNING *
    b3  INSERT INTO test VALUES (1, 'eins', 100) ON CONFLICT (id) DO UPDATE
          SET value = test.value + excluded.value RETURNING *
    b4  INSERT INTO test VALUES (5, 'two', 100) ON CONFLICT (name) DO UPDATE
          SET value = test.value + excluded.value RETURNING *
    b5  INSERT INTO test VALUES (1, 'eins', 100) ON CONFLICT DO NOTHING
    bc  COMMIT
run a1 b1 ac bc
read committed
    a1 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 INSERT 0 0
    bc COMMIT
    check 1 one 10 | 2 two 20
repeatable read, serializable
    a1 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 one 10 | 2 two 20

run a1 b1 ar bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b1 waits
    ar ROLLBACK
    b1 INSERT 0 1
    bc COMMIT
    check 1 one 10 | 2 zwei 100

run a1 b2 ac bc
read committed
    a1 INSERT 0 1
    b2 waits
    ac COMMIT
    b2 2 two 120
    bc COMMIT
    check 1 one 10 | 2 two 120
repeatable read, serializable
    a1 INSERT 0 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 one 10 | 2 two 20
dbaspot serializable
    a1 INSERT 0 1
    b2 waits
    ac COMMIT
    b2 2 two 120
    bc COMMIT
    check 1 one 10 | 2 two 120

run a1 b2 ar bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b2 waits
    ar ROLLBACK
    b2 2 zwei 100
    bc COMMIT
    check 1 one 10 | 2 zwei 100

run a1 b4 ac bc
read committed
    a1 INSERT 0 1
    b4 waits
    ac COMMIT
    b4 2 two 120
    bc COMMIT
    check 1 one 10 | 2 two 120
repeatable read, serializable
    a1 INSERT 0 1
    b4 waits
    ac COMMIT
    b4 ERROR 40001
    bc ROLLBACK
    check 1 one 10 | 2 two 20
dbaspot serializable
    a1 INSERT 0 1
    b4 waits
    ac COMMIT
    b4 2 two 120
    bc COMMIT
    check 1 one 10 | 2 two 120

run a1 b4 ar bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b4 waits
    ar ROLLBACK
    b4 5 two 100
    bc COMMIT
    check 1 one 10 | 5 two 100

run a2 b3 ac bc
read committed
    a2 UPDATE 1
    b3 waits
    ac COMMIT
    b3 1 one 111
    bc COMMIT
    check 1 one 111
repeatable read, serializable
    a2 UPDATE 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 one 11
dbaspot serializable
    a2 UPDATE 1
    b3 waits
    ac COMMIT
    b3 1 one 111
    bc COMMIT
    check 1 one 111
optimistic repeatable read, serializable
    a2 UPDATE 1
    b3 1 one 110
    ac COMMIT
    bc ERROR 40001
    check 1 one 11

run a2 b3 ar bc
read committed, repeatable read, serializable
    a2 UPDATE 1
    b3 waits
    ar ROLLBACK
    b3 1 one 110
    bc COMMIT
    check 1 one 110
optimistic repeatable read, serializable
    a2 UPDATE 1
    b3 1 one 110
    ar ROLLBACK
    bc COMMIT
    check 1 one 110

run a3 b3 ac bc
read committed, repeatable read, serializable
    a3 DELETE 1
    b3 waits
    ac COMMIT
    b3 1 eins 100
    bc COMMIT
    check 1 eins 100
optimistic repeatable read, serializable
    a3 DELETE 1
    b3 1 one 110
    ac COMMIT
    bc ERROR 40001
    check no rows

run a3 b3 ar bc
read committed, repeatable read, serializable
    a3 DELETE 1
    b3 waits
    ar ROLLBACK
    b3 1 one 110
    bc COMMIT
    check 1 one 110
optimistic repeatable read, serializable
    a3 DELETE 1
    b3 1 one 110
    ar ROLLBACK
    bc COMMIT
    check 1 one 110

run a3 b5 ac bc
read committed, repeatable read, serializable
    a3 DELETE 1
    b5 waits
    ac COMMIT
    b5 INSERT 0 1
    bc COMMIT
    check 1 eins 100
optimistic repeatable read, serializable
    a3 DELETE 1
    b5 INSERT 0 0
    ac COMMIT
    bc COMMIT
    check no rows

run b0 a1 ac b1 bc
read committed
    b0 1
    a1 INSERT 0 1
    ac COMMIT
    b1 INSERT 0 0
    bc COMMIT
    check 1 one 10 | 2 two 20
repeatable read, serializable
    b0 1
    a1 INSERT 0 1
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 one 10 | 2 two 20

run b0 a1 ac b2 bc
read committed
    b0 1
    a1 INSERT 0 1
    ac COMMIT
    b2 2 two 120
    bc COMMIT
    check 1 one 10 | 2 two 120
repeatable read, serializable
    b0 1
    a1 INSERT 0 1
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 one 10 | 2 two 20
