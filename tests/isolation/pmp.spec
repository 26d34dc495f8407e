# SPDX-License-Identifier: Apache-2.0
# PMP, predicate-many-preceders: rows come to match a predicate that was looked at before;
# a write with a predicate meets a change of the rows that it is about.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20)
check
    SELECT * FROM test ORDER BY id
session a
    a1  SELECT * FROM test WHERE value = 30
    a2  SELECT * FROM test WHERE value % 3 = 0
    a3  UPDATE test SET value = value + 10
    ac  COMMIT
session b
    b1  INSERT INTO test VALUES (3, 30)
    b2  DELETE FROM test WHERE value = 20
    b3  SELECT * FROM test WHERE value = 20
    bc  COMMIT
# On shards, a commit elsewhere puts the cluster's clock ahead of the last commit of the table's replica sets.
session c autocommit
    c1  CREATE VIEW elsewhere AS SELECT 1
run a1 b1 bc a2 ac
read committed
    a1 no rows
    b1 INSERT 0 1
    bc COMMIT
    a2 3 30
    ac COMMIT
    check 1 10 | 2 20 | 3 30
repeatable read, serializable
    a1 no rows
    b1 INSERT 0 1
    bc COMMIT
    a2 no rows
    ac COMMIT
    check 1 10 | 2 20 | 3 30

run a3 b2 ac b3 bc
read committed
    a3 UPDATE 2
    b2 waits
    ac COMMIT
    b2 DELETE 0
    b3 1 20
    bc COMMIT
    check 1 20 | 2 30
repeatable read, serializable
    a3 UPDATE 2
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    b3 ERROR 25P02
    bc ROLLBACK
    check 1 20 | 2 30
optimistic repeatable read
    a3 UPDATE 2
    b2 DELETE 1
    ac COMMIT
    b3 no rows
    bc ERROR 40001
    check 1 20 | 2 30
optimistic serializable
    a3 UPDATE 2
    b2 DELETE 1
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 20 | 2 30
sharded serializable
    a3 UPDATE 2
    b2 DELETE 1
    ac COMMIT
    b3 no rows
    bc ERROR 40001
    check 1 20 | 2 30

run a3 b3 b2 ac b3 bc
read committed
    a3 UPDATE 2
    b3 2 20
    b2 waits
    ac COMMIT
    b2 DELETE 0
    b3 1 20
    bc COMMIT
    check 1 20 | 2 30
repeatable read, serializable
    a3 UPDATE 2
    b3 2 20
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    b3 ERROR 25P02
    bc ROLLBACK
    check 1 20 | 2 30
optimistic repeatable read
    a3 UPDATE 2
    b3 2 20
    b2 DELETE 1
    ac COMMIT
    b3 no rows
    bc ERROR 40001
    check 1 20 | 2 30
optimistic serializable
    a3 UPDATE 2
    b3 2 20
    b2 DELETE 1
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 20 | 2 30
sharded serializable
    a3 UPDATE 2
    b3 2 20
    b2 DELETE 1
    ac COMMIT
    b3 no rows
    bc ERROR 40001
    check 1 20 | 2 30

run c1 a3 b3 b2 ac b3 bc
read committed
    c1 CREATE VIEW
    a3 UPDATE 2
    b3 2 20
    b2 waits
    ac COMMIT
    b2 DELETE 0
    b3 1 20
    bc COMMIT
    check 1 20 | 2 30
repeatable read, serializable
    c1 CREATE VIEW
    a3 UPDATE 2
    b3 2 20
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    b3 ERROR 25P02
    bc ROLLBACK
    check 1 20 | 2 30
optimistic repeatable read
    c1 CREATE VIEW
    a3 UPDATE 2
    b3 2 20
    b2 DELETE 1
    ac COMMIT
    b3 no rows
    bc ERROR 40001
    check 1 20 | 2 30
optimistic serializable
    c1 CREATE VIEW
    a3 UPDATE 2
    b3 2 20
    b2 DELETE 1
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 20 | 2 30
sharded serializable
    c1 CREATE VIEW
    a3 UPDATE 2
    b3 2 20
    b2 DELETE 1
    ac COMMIT
    b3 no rows
    bc ERROR 40001
    check 1 20 | 2 30
