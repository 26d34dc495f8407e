# SPDX-License-Identifier: Apache-2.0
# A cursor locks a row when it fetches it, and then returns the newest version that still qualifies.
setup
    CREATE TABLE job (id int PRIMARY KEY, state text DEFAULT 'new', note text DEFAULT '-');
    INSERT INTO job (id) SELECT generate_series(1, 6)
check
    SELECT count(*) FROM job
session a
    a1  DECLARE c CURSOR FOR SELECT id, note FROM job WHERE state = 'new' ORDER BY id FOR UPDATE SKIP LOCKED
    a2  DECLARE c CURSOR FOR SELECT id, note FROM job WHERE state = 'new' ORDER BY id FOR UPDATE
    a3  FETCH 1 c
    a4  FETCH ALL c
    ac  COMMIT
session b
    b1  SELECT id FROM job ORDER BY id LIMIT 2 FOR UPDATE SKIP LOCKED
    b2  UPDATE job SET state = 'done' WHERE id = 2
    b3  UPDATE job SET note = 'changed' WHERE id = 3
    b4  DELETE FROM job WHERE id = 4
    b5  INSERT INTO job VALUES (7)
    bc  COMMIT
run a1 a3 b1 a4 bc ac
read committed, repeatable read, serializable
    a1 DECLARE CURSOR
    a3 1 -
    b1 2 | 3
    a4 4 - | 5 - | 6 -
    bc COMMIT
    ac COMMIT
    check 6

run a1 a3 b2 b3 b4 b5 bc a4 ac
read committed
    a1 DECLARE CURSOR
    a3 1 -
    b2 UPDATE 1
    b3 UPDATE 1
    b4 DELETE 1
    b5 INSERT 0 1
    bc COMMIT
    a4 3 changed | 5 - | 6 -
    ac COMMIT
    check 6
repeatable read, serializable
    a1 DECLARE CURSOR
    a3 1 -
    b2 UPDATE 1
    b3 UPDATE 1
    b4 DELETE 1
    b5 INSERT 0 1
    bc COMMIT
    a4 ERROR 40001
    ac ROLLBACK
    check 6

run a2 a3 b3 a4 bc ac
read committed
    a2 DECLARE CURSOR
    a3 1 -
    b3 UPDATE 1
    a4 waits
    bc COMMIT
    a4 2 - | 3 changed | 4 - | 5 - | 6 -
    ac COMMIT
    check 6
repeatable read, serializable
    a2 DECLARE CURSOR
    a3 1 -
    b3 UPDATE 1
    a4 waits
    bc COMMIT
    a4 ERROR 40001
    ac ROLLBACK
    check 6
optimistic repeatable read, serializable
    a2 DECLARE CURSOR
    a3 1 -
    b3 UPDATE 1
    a4 2 - | 3 - | 4 - | 5 - | 6 -
    bc ERROR 40001
    ac COMMIT
    check 6

run a2 b4 bc a4 ac
read committed
    a2 DECLARE CURSOR
    b4 DELETE 1
    bc COMMIT
    a4 1 - | 2 - | 3 - | 5 - | 6 -
    ac COMMIT
    check 5
repeatable read, serializable
    a2 DECLARE CURSOR
    b4 DELETE 1
    bc COMMIT
    a4 ERROR 40001
    ac ROLLBACK
    check 5
