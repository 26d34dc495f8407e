# SPDX-License-Identifier: Apache-2.0
# A secondary unique key stands for its row: a foreign key locks that row, and a duplicate waits for its updater.
setup
    CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE, n int);
    CREATE TABLE child (code int REFERENCES parent (code));
    INSERT INTO parent SELECT i, 10 * i, 0 FROM generate_series(1, 4) i
check
    SELECT (SELECT count(*) FROM child), string_agg(id || ':' || code, ' ' ORDER BY id) FROM parent
session a
    a1  SELECT id FROM parent WHERE id = 2 FOR UPDATE
    a2  DELETE FROM parent WHERE id = 2
    a3  UPDATE parent SET n = 1 WHERE id = 2
    a4  SELECT id FROM parent ORDER BY id FOR UPDATE SKIP LOCKED
    ac  COMMIT
session b
    b1  INSERT INTO child VALUES (20)
    b2  INSERT INTO child VALUES (10), (NULL), (20), (20), (30)
    b3  INSERT INTO parent VALUES (5, 20, 0)
    b4  INSERT INTO parent VALUES (5, 20, 0) ON CONFLICT (code) DO NOTHING
    bc  COMMIT
run a1 b1 ac bc
read committed, repeatable read, serializable
    a1 2
    b1 waits
    ac COMMIT
    b1 INSERT 0 1
    bc COMMIT
    check 1 1:10 2:20 3:30 4:40

run a1 b2 a2 ac bc
read committed
    a1 2
    b2 waits
    a2 DELETE 1
    ac COMMIT
    b2 ERROR 23503
    bc ROLLBACK
    check 0 1:10 3:30 4:40
repeatable read, serializable
    a1 2
    b2 waits
    a2 DELETE 1
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 0 1:10 3:30 4:40

run b2 a4 bc ac
read committed, repeatable read, serializable
    b2 INSERT 0 5
    a4 4
    bc COMMIT
    ac COMMIT
    check 5 1:10 2:20 3:30 4:40

run a3 b2 ac bc
read committed, repeatable read, serializable
    a3 UPDATE 1
    b2 INSERT 0 5
    ac COMMIT
    bc COMMIT
    check 5 1:10 2:20 3:30 4:40

run a1 b3 ac bc
read committed, repeatable read, serializable
    a1 2
    b3 ERROR 23505
    ac COMMIT
    bc ROLLBACK
    check 0 1:10 2:20 3:30 4:40

run a3 b3 a2 ac bc
read committed, repeatable read, serializable
    a3 UPDATE 1
    b3 waits
    a2 DELETE 1
    ac COMMIT
    b3 INSERT 0 1
    bc COMMIT
    check 0 1:10 3:30 4:40 5:20
optimistic repeatable read, serializable
    a3 UPDATE 1
    b3 ERROR 23505
    a2 DELETE 1
    ac COMMIT
    bc ROLLBACK
    check 0 1:10 3:30 4:40

run a3 b4 a2 ac bc
read committed, repeatable read, serializable
    a3 UPDATE 1
    b4 waits
    a2 DELETE 1
    ac COMMIT
    b4 INSERT 0 1
    bc COMMIT
    check 0 1:10 3:30 4:40 5:20
optimistic repeatable read, serializable
    a3 UPDATE 1
    b4 INSERT 0 0
    a2 DELETE 1
    ac COMMIT
    bc COMMIT
    check 0 1:10 3:30 4:40
