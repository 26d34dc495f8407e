# SPDX-License-Identifier: Apache-2.0
# A ctid does not match a row that has changed while the statement waited for it.
setup
    CREATE TABLE job (id int PRIMARY KEY, state text);
    INSERT INTO job VALUES (1, 'new');
    CREATE TABLE picked (id int PRIMARY KEY, at tid);
    INSERT INTO picked SELECT id, ctid FROM job
check
    SELECT * FROM job
session a
    a1  UPDATE job SET state = 'a' WHERE id = 1
    ac  COMMIT
session b
    b1  UPDATE job SET state = 'b' WHERE ctid = (SELECT ctid FROM job WHERE state = 'new' LIMIT 1)
    b2  DELETE FROM job WHERE ctid IN (SELECT ctid FROM job WHERE state = 'new' LIMIT 10)
    b3  DELETE FROM job WHERE ctid = ANY (ARRAY(SELECT ctid FROM job WHERE state = 'new'))
    b4  DELETE FROM job WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM job WHERE state = 'new' LIMIT 10)
    b5  DELETE FROM job WHERE EXISTS (SELECT FROM (SELECT ctid AS at FROM job WHERE state = 'new' LIMIT 10) s WHERE at = job.ctid)
    b6  DELETE FROM job WHERE id < 0 OR ctid::text IN (SELECT ctid::text FROM job WHERE state = 'new')
    b7  MERGE INTO job USING (SELECT ctid AS at FROM job WHERE state = 'new' LIMIT 10) s ON at = job.ctid WHEN MATCHED THEN DELETE
    b8  DELETE FROM job USING picked WHERE job.ctid = at
    b9  DO 'DECLARE at tid := (SELECT ctid FROM job); BEGIN DELETE FROM job WHERE ctid = at; END'
    b0  DO 'DECLARE at tid := (SELECT ctid FROM job); BEGIN DELETE FROM job WHERE id = 1 AND ctid = at; END'
    bu  DO 'DECLARE at tid := (SELECT ctid FROM job); BEGIN UPDATE job SET state = ''b'' WHERE ctid = at; END'
    bl  DO 'DECLARE at tid := (SELECT ctid FROM job); BEGIN PERFORM FROM job WHERE ctid = at FOR UPDATE; ASSERT NOT FOUND; END'
    bc  COMMIT
run a1 b1 ac bc
read committed
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b2 ac bc
read committed
    a1 UPDATE 1
    b2 waits
    ac COMMIT
    b2 DELETE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b2 DELETE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b3 ac bc
read committed
    a1 UPDATE 1
    b3 waits
    ac COMMIT
    b3 DELETE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b3 DELETE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b4 ac bc
read committed
    a1 UPDATE 1
    b4 waits
    ac COMMIT
    b4 DELETE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b4 waits
    ac COMMIT
    b4 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b4 DELETE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b5 ac bc
read committed
    a1 UPDATE 1
    b5 waits
    ac COMMIT
    b5 DELETE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b5 waits
    ac COMMIT
    b5 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b5 DELETE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b6 ac bc
read committed
    a1 UPDATE 1
    b6 waits
    ac COMMIT
    b6 DELETE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b6 waits
    ac COMMIT
    b6 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b6 DELETE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b7 ac bc
read committed
    a1 UPDATE 1
    b7 waits
    ac COMMIT
    b7 MERGE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b7 waits
    ac COMMIT
    b7 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b7 MERGE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b8 ac bc
read committed
    a1 UPDATE 1
    b8 waits
    ac COMMIT
    b8 DELETE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b8 waits
    ac COMMIT
    b8 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b8 DELETE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b9 ac bc
read committed
    a1 UPDATE 1
    b9 waits
    ac COMMIT
    b9 DO
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b9 waits
    ac COMMIT
    b9 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b9 DO
    ac ERROR 40001
    bc COMMIT
    check no rows

run a1 b0 ac bc
read committed
    a1 UPDATE 1
    b0 waits
    ac COMMIT
    b0 DO
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b0 waits
    ac COMMIT
    b0 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b0 DO
    ac ERROR 40001
    bc COMMIT
    check no rows

run a1 bu ac bc
read committed
    a1 UPDATE 1
    bu waits
    ac COMMIT
    bu DO
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    bu waits
    ac COMMIT
    bu ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    bu DO
    ac ERROR 40001
    bc COMMIT
    check 1 b

run a1 bl ac bc
read committed
    a1 UPDATE 1
    bl waits
    ac COMMIT
    bl DO
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    bl waits
    ac COMMIT
    bl ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    bl ERROR P0004
    ac COMMIT
    bc ROLLBACK
    check 1 a
