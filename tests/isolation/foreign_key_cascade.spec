# SPDX-License-Identifier: Apache-2.0
# ON DELETE CASCADE and ON UPDATE CASCADE beside references that come and go.
setup
    CREATE TABLE parent (id int PRIMARY KEY, value int);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE);
    INSERT INTO parent VALUES (1, 10), (2, 20);
    INSERT INTO child VALUES (20, 2)
check
    SELECT (SELECT string_agg(id::text, ',' ORDER BY id) FROM parent) AS parents,
    (SELECT string_agg(id || '>' || parent, ',' ORDER BY id) FROM child) AS children
session a
    a1  INSERT INTO child VALUES (10, 1)
    a2  INSERT INTO child VALUES (30, 3)
    a3  DELETE FROM child WHERE id = 20
    ac  COMMIT
    ar  ROLLBACK
session b
    b0  SELECT count(*) FROM child
    b1  DELETE FROM parent WHERE id = 1
    b2  INSERT INTO parent VALUES (3, 30)
    b3  DELETE FROM parent WHERE id = 2
    b4  UPDATE parent SET value = 0 WHERE id = 1
    b5  UPDATE parent SET id = 5 WHERE id = 1
    bc  COMMIT
    br  ROLLBACK
run a1 b1 ac bc
read committed
    a1 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 DELETE 1
    bc COMMIT
    check 2 20>2
repeatable read, serializable
    a1 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1,2 10>1,20>2

run a1 b1 ar bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b1 waits
    ar ROLLBACK
    b1 DELETE 1
    bc COMMIT
    check 2 20>2

run b1 a1 bc ac
read committed
    b1 DELETE 1
    a1 waits
    bc COMMIT
    a1 ERROR 23503
    ac ROLLBACK
    check 2 20>2
repeatable read, serializable
    b1 DELETE 1
    a1 waits
    bc COMMIT
    a1 ERROR 40001
    ac ROLLBACK
    check 2 20>2

run b1 a1 br ac
read committed, repeatable read, serializable
    b1 DELETE 1
    a1 waits
    br ROLLBACK
    a1 INSERT 0 1
    ac COMMIT
    check 1,2 10>1,20>2

run a1 b4 ac bc
read committed, repeatable read, serializable
    a1 INSERT 0 1
    b4 UPDATE 1
    ac COMMIT
    bc COMMIT
    check 1,2 10>1,20>2

run b4 a1 bc ac
read committed, repeatable read, serializable
    b4 UPDATE 1
    a1 INSERT 0 1
    bc COMMIT
    ac COMMIT
    check 1,2 10>1,20>2

run a1 b5 ac bc
read committed
    a1 INSERT 0 1
    b5 waits
    ac COMMIT
    b5 UPDATE 1
    bc COMMIT
    check 2,5 10>5,20>2
repeatable read, serializable
    a1 INSERT 0 1
    b5 waits
    ac COMMIT
    b5 ERROR 40001
    bc ROLLBACK
    check 1,2 10>1,20>2

run b2 a2 bc ac
read committed, repeatable read, serializable
    b2 INSERT 0 1
    a2 ERROR 23503
    bc COMMIT
    ac ROLLBACK
    check 1,2,3 20>2

run b2 a2 br ac
read committed, repeatable read, serializable
    b2 INSERT 0 1
    a2 ERROR 23503
    br ROLLBACK
    ac ROLLBACK
    check 1,2 20>2

run a3 b3 ac bc
read committed
    a3 DELETE 1
    b3 waits
    ac COMMIT
    b3 DELETE 1
    bc COMMIT
    check 1 null
repeatable read, serializable
    a3 DELETE 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1,2 null
optimistic repeatable read, serializable
    a3 DELETE 1
    b3 DELETE 1
    ac ERROR 40001
    bc COMMIT
    check 1 null

run a3 b3 ar bc
read committed, repeatable read, serializable
    a3 DELETE 1
    b3 waits
    ar ROLLBACK
    b3 DELETE 1
    bc COMMIT
    check 1 null
optimistic repeatable read, serializable
    a3 DELETE 1
    b3 DELETE 1
    ar ROLLBACK
    bc COMMIT
    check 1 null

run b0 a1 ac b1 bc
read committed
    b0 1
    a1 INSERT 0 1
    ac COMMIT
    b1 DELETE 1
    bc COMMIT
    check 2 20>2
repeatable read, serializable
    b0 1
    a1 INSERT 0 1
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1,2 10>1,20>2

run b0 a3 ac b3 bc
read committed, repeatable read, serializable
    b0 1
    a3 DELETE 1
    ac COMMIT
    b3 DELETE 1
    bc COMMIT
    check 1 null
dbaspot repeatable read, serializable
    b0 1
    a3 DELETE 1
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1,2 null
