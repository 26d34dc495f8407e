# SPDX-License-Identifier: Apache-2.0
# A foreign key check that has waited for a table lock reads the table as it is afterwards.
# Above READ COMMITTED, PostgreSQL finds a rewritten parent empty, and dbaspot raises 40001.
setup
    CREATE TABLE parent (id int PRIMARY KEY, n int);
    CREATE TABLE child (p int REFERENCES parent);
    INSERT INTO parent VALUES (1), (2); INSERT INTO child VALUES (1)
check
    SELECT count(*) FROM child WHERE p NOT IN (SELECT id FROM parent)
session a
    a1  TRUNCATE child
    a2  INSERT INTO child VALUES (2)
    a3  ALTER TABLE parent ALTER n TYPE text
    a4  DELETE FROM parent WHERE id = 2
    ac  COMMIT
session b
    b1  DELETE FROM parent WHERE id >= 2
    b2  DELETE FROM parent WHERE id <= 1
    b3  INSERT INTO child SELECT 2 FROM generate_series(1, 2)
    b4  INSERT INTO child SELECT 2 WHERE pg_try_advisory_xact_lock(1)
    b5  UPDATE child SET p = 2 WHERE random() < 2
    bc  COMMIT
run a1 a2 b1 ac bc
read committed, repeatable read, serializable
    a1 TRUNCATE TABLE
    a2 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 ERROR 23503
    bc ROLLBACK
    check 0

run a1 b2 ac bc
read committed, repeatable read, serializable
    a1 TRUNCATE TABLE
    b2 waits
    ac COMMIT
    b2 DELETE 1
    bc COMMIT
    check 0

run a3 a4 b3 ac bc
read committed, repeatable read
    a3 ALTER TABLE
    a4 DELETE 1
    b3 waits
    ac COMMIT
    b3 ERROR 23503
    bc ROLLBACK
    check 0
serializable
    a3 ALTER TABLE
    a4 DELETE 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 0
dbaspot repeatable read
    a3 ALTER TABLE
    a4 DELETE 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 0

run a3 a4 b4 ac bc
read committed, repeatable read
    a3 ALTER TABLE
    a4 DELETE 1
    b4 waits
    ac COMMIT
    b4 ERROR 23503
    bc ROLLBACK
    check 0
serializable
    a3 ALTER TABLE
    a4 DELETE 1
    b4 waits
    ac COMMIT
    b4 ERROR 40001
    bc ROLLBACK
    check 0
dbaspot repeatable read
    a3 ALTER TABLE
    a4 DELETE 1
    b4 waits
    ac COMMIT
    b4 ERROR 40001
    bc ROLLBACK
    check 0

run a3 a4 b5 ac bc
read committed, repeatable read
    a3 ALTER TABLE
    a4 DELETE 1
    b5 waits
    ac COMMIT
    b5 ERROR 23503
    bc ROLLBACK
    check 0
serializable
    a3 ALTER TABLE
    a4 DELETE 1
    b5 waits
    ac COMMIT
    b5 ERROR 40001
    bc ROLLBACK
    check 0
dbaspot repeatable read
    a3 ALTER TABLE
    a4 DELETE 1
    b5 waits
    ac COMMIT
    b5 ERROR 40001
    bc ROLLBACK
    check 0
