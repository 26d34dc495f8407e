# SPDX-License-Identifier: Apache-2.0
# An upsert that waits for an older unique key does not hold its arbiter's key meanwhile, so the holder can take that too.
setup
    CREATE TABLE test (id int PRIMARY KEY, name text UNIQUE, code int UNIQUE, value int)
check
    SELECT * FROM test ORDER BY id
session a
    a1  INSERT INTO test VALUES (1, 'one', 1, 10)
    a2  INSERT INTO test VALUES (2, 'two', 7, 20)
    ac  COMMIT
    ar  ROLLBACK
session b
    b1  INSERT INTO test VALUES (1, 'eins', 7, 100) ON CONFLICT (code) DO UPDATE SET value = excluded.value RETURNING *
    b2  INSERT INTO test VALUES (3, 'one', 7, 100) ON CONFLICT (code) DO NOTHING
    bc  COMMIT
run a1 b1 a2 ac bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b1 waits
    a2 INSERT 0 1
    ac COMMIT
    b1 ERROR 23505
    bc ROLLBACK
    check 1 one 1 10 | 2 two 7 20

run a1 b1 a2 ar bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b1 waits
    a2 INSERT 0 1
    ar ROLLBACK
    b1 1 eins 7 100
    bc COMMIT
    check 1 eins 7 100

run a1 b2 a2 ac bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b2 waits
    a2 INSERT 0 1
    ac COMMIT
    b2 ERROR 23505
    bc ROLLBACK
    check 1 one 1 10 | 2 two 7 20

run a1 b2 a2 ar bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b2 waits
    a2 INSERT 0 1
    ar ROLLBACK
    b2 INSERT 0 1
    bc COMMIT
    check 3 one 7 100
