# SPDX-License-Identifier: Apache-2.0
# A transaction that loads very many rows blocks only those who need one of them.
setup
    CREATE TABLE item (id int PRIMARY KEY, value int)
check
    SELECT count(*), sum(value) FROM item
session a
    a1  INSERT INTO item SELECT g, 0 FROM generate_series(1, 40000) g
    ac  COMMIT
session b
    b1  INSERT INTO item VALUES (0, 1), (40001, 1)
    b2  INSERT INTO item VALUES (39000, 1)
    bc  COMMIT
run a1 b1 bc ac
read committed, repeatable read, serializable
    a1 INSERT 0 40000
    b1 INSERT 0 2
    bc COMMIT
    ac COMMIT
    check 40002 2

run a1 b2 ac bc
read committed, repeatable read, serializable
    a1 INSERT 0 40000
    b2 waits
    ac COMMIT
    b2 ERROR 23505
    bc ROLLBACK
    check 40000 0
