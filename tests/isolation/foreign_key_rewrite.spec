# SPDX-License-Identifier: Apache-2.0
# A deferred check finds the parent as it is after a rewrite, with or without waiting for that.
# Above READ COMMITTED, PostgreSQL finds a rewritten parent empty, and dbaspot raises 40001.
setup
    CREATE TABLE parent (id int PRIMARY KEY, value int);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent DEFERRABLE INITIALLY DEFERRED);
    INSERT INTO parent VALUES (1, 10)
check
    SELECT (SELECT string_agg(id::text, ',' ORDER BY id) FROM parent) AS parents,
    (SELECT string_agg(id || '>' || parent, ',' ORDER BY id) FROM child) AS children
session a
    a1  INSERT INTO child VALUES (10, 1)
    a2  INSERT INTO child VALUES (20, 2)
    ac  COMMIT
session b
    b1  ALTER TABLE parent ADD noise float DEFAULT random()
    b2  DELETE FROM parent
    b3  INSERT INTO parent VALUES (2, 20)
    b4  ALTER TABLE parent ALTER value TYPE bigint USING value + 1
    b5  ALTER TABLE parent ALTER id TYPE bigint USING id + 1
    bc  COMMIT
run a1 b1 bc ac
read committed
    a1 INSERT 0 1
    b1 ALTER TABLE
    bc COMMIT
    ac COMMIT
    check 1 10>1
repeatable read, serializable
    a1 INSERT 0 1
    b1 ALTER TABLE
    bc COMMIT
    ac ERROR 23503
    check 1 null
dbaspot repeatable read, serializable
    a1 INSERT 0 1
    b1 ALTER TABLE
    bc COMMIT
    ac ERROR 40001
    check 1 null

run a1 b1 ac bc
read committed
    a1 INSERT 0 1
    b1 ALTER TABLE
    ac waits
    bc COMMIT
    ac COMMIT
    check 1 10>1
repeatable read, serializable
    a1 INSERT 0 1
    b1 ALTER TABLE
    ac waits
    bc COMMIT
    ac ERROR 23503
    check 1 null
dbaspot repeatable read, serializable
    a1 INSERT 0 1
    b1 ALTER TABLE
    ac waits
    bc COMMIT
    ac ERROR 40001
    check 1 null

run a1 b1 b2 bc ac
read committed, repeatable read
    a1 INSERT 0 1
    b1 ALTER TABLE
    b2 DELETE 1
    bc COMMIT
    ac ERROR 23503
    check null null
serializable
    a1 INSERT 0 1
    b1 ALTER TABLE
    b2 DELETE 1
    bc COMMIT
    ac ERROR 40001
    check null null
dbaspot repeatable read
    a1 INSERT 0 1
    b1 ALTER TABLE
    b2 DELETE 1
    bc COMMIT
    ac ERROR 40001
    check null null

run a1 b1 b2 ac bc
read committed, repeatable read
    a1 INSERT 0 1
    b1 ALTER TABLE
    b2 DELETE 1
    ac waits
    bc COMMIT
    ac ERROR 23503
    check null null
serializable
    a1 INSERT 0 1
    b1 ALTER TABLE
    b2 DELETE 1
    ac waits
    bc COMMIT
    ac ERROR 40001
    check null null
dbaspot repeatable read
    a1 INSERT 0 1
    b1 ALTER TABLE
    b2 DELETE 1
    ac waits
    bc COMMIT
    ac ERROR 40001
    check null null

run a2 b1 b3 ac bc
read committed
    a2 INSERT 0 1
    b1 ALTER TABLE
    b3 INSERT 0 1
    ac waits
    bc COMMIT
    ac COMMIT
    check 1,2 20>2
repeatable read, serializable
    a2 INSERT 0 1
    b1 ALTER TABLE
    b3 INSERT 0 1
    ac waits
    bc COMMIT
    ac ERROR 23503
    check 1,2 null
dbaspot repeatable read, serializable
    a2 INSERT 0 1
    b1 ALTER TABLE
    b3 INSERT 0 1
    ac waits
    bc COMMIT
    ac ERROR 40001
    check 1,2 null

run a1 b4 b2 ac bc
read committed, repeatable read
    a1 INSERT 0 1
    b4 ALTER TABLE
    b2 DELETE 1
    ac waits
    bc COMMIT
    ac ERROR 23503
    check null null
serializable
    a1 INSERT 0 1
    b4 ALTER TABLE
    b2 DELETE 1
    ac waits
    bc COMMIT
    ac ERROR 40001
    check null null
dbaspot repeatable read
    a1 INSERT 0 1
    b4 ALTER TABLE
    b2 DELETE 1
    ac waits
    bc COMMIT
    ac ERROR 40001
    check null null

run b4 a1 bc ac
read committed
    b4 ALTER TABLE
    a1 INSERT 0 1
    bc COMMIT
    ac COMMIT
    check 1 10>1
repeatable read, serializable
    b4 ALTER TABLE
    a1 INSERT 0 1
    bc COMMIT
    ac ERROR 23503
    check 1 null
dbaspot repeatable read, serializable
    b4 ALTER TABLE
    a1 INSERT 0 1
    bc COMMIT
    ac ERROR 40001
    check 1 null

run b5 a1 bc ac
read committed, repeatable read
    b5 ALTER TABLE
    a1 waits
    bc COMMIT
    a1 INSERT 0 1
    ac ERROR 23503
    check 2 null
serializable
    b5 ALTER TABLE
    a1 waits
    bc COMMIT
    a1 INSERT 0 1
    ac ERROR 40001
    check 2 null
dbaspot serializable
    b5 ALTER TABLE
    a1 waits
    bc COMMIT
    a1 INSERT 0 1
    ac ERROR 23503
    check 2 null
