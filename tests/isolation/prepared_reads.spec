# SPDX-License-Identifier: Apache-2.0
# What a prepared transaction has read stays as it was until it ends: write skew over PREPARE.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    INSERT INTO test VALUES (1, 10), (2, 20)
check
    SELECT * FROM test ORDER BY id
session a
    a1  SELECT sum(value) FROM test
    a2  UPDATE test SET value = 11 WHERE id = 1
    ap  PREPARE TRANSACTION 'a'
    ac  COMMIT PREPARED 'a'
    ar  ROLLBACK PREPARED 'a'
session b
    b1  SELECT sum(value) FROM test
    b2  UPDATE test SET value = 21 WHERE id = 2
    bp  PREPARE TRANSACTION 'b'
    bc  COMMIT
    br  ROLLBACK PREPARED 'b'
run a1 b1 a2 b2 ap bc ac
read committed, repeatable read
    a1 30
    b1 30
    a2 UPDATE 1
    b2 UPDATE 1
    ap PREPARE TRANSACTION
    bc COMMIT
    ac COMMIT PREPARED
    check 1 11 | 2 21
serializable
    a1 30
    b1 30
    a2 UPDATE 1
    b2 UPDATE 1
    ap PREPARE TRANSACTION
    bc ERROR 40001
    ac COMMIT PREPARED
    check 1 11 | 2 20

run a1 b1 a2 b2 bc ap ar
read committed, repeatable read
    a1 30
    b1 30
    a2 UPDATE 1
    b2 UPDATE 1
    bc COMMIT
    ap PREPARE TRANSACTION
    ar ROLLBACK PREPARED
    check 1 10 | 2 21
serializable
    a1 30
    b1 30
    a2 UPDATE 1
    b2 UPDATE 1
    bc COMMIT
    ap ERROR 40001
    ar ERROR 42704
    check 1 10 | 2 21

run a1 b1 a2 ap ac b2 bc
read committed, repeatable read
    a1 30
    b1 30
    a2 UPDATE 1
    ap PREPARE TRANSACTION
    ac COMMIT PREPARED
    b2 UPDATE 1
    bc COMMIT
    check 1 11 | 2 21
serializable
    a1 30
    b1 30
    a2 UPDATE 1
    ap PREPARE TRANSACTION
    ac COMMIT PREPARED
    b2 ERROR 40001
    bc ROLLBACK
    check 1 11 | 2 20
sharded serializable
    a1 30
    b1 30
    a2 UPDATE 1
    ap PREPARE TRANSACTION
    ac COMMIT PREPARED
    b2 UPDATE 1
    bc ERROR 40001
    check 1 11 | 2 20

run a1 b1 a2 b2 ap bp br ac
read committed, repeatable read
    a1 30
    b1 30
    a2 UPDATE 1
    b2 UPDATE 1
    ap PREPARE TRANSACTION
    bp PREPARE TRANSACTION
    br ROLLBACK PREPARED
    ac COMMIT PREPARED
    check 1 11 | 2 20
serializable
    a1 30
    b1 30
    a2 UPDATE 1
    b2 UPDATE 1
    ap PREPARE TRANSACTION
    bp ERROR 40001
    br ERROR 42704
    ac COMMIT PREPARED
    check 1 11 | 2 20

run a1 ap b1 b2 bc ac
read committed, repeatable read, serializable
    a1 30
    ap PREPARE TRANSACTION
    b1 30
    b2 UPDATE 1
    bc COMMIT
    ac COMMIT PREPARED
    check 1 10 | 2 21
