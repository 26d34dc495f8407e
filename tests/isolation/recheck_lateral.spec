# SPDX-License-Identifier: Apache-2.0
# After a lock wait, a simple LATERAL subquery is evaluated again for the newest version of the row.
setup
    CREATE TABLE account (id int PRIMARY KEY, balance int);
    INSERT INTO account VALUES (1, 100)
check
    SELECT * FROM account
session a
    a1  UPDATE account SET balance = balance - 50
    ac  COMMIT
session b
    b1  SELECT balance, rest FROM account a, LATERAL (SELECT balance - 80 AS rest) l WHERE rest >= 0 FOR UPDATE OF a
    b2  SELECT balance, rest FROM account a, LATERAL (VALUES (balance - 80)) l (rest) FOR UPDATE OF a
    b3  SELECT balance, rest FROM account a LEFT JOIN LATERAL (SELECT balance - 80 AS rest WHERE balance >= 80) l ON true FOR UPDATE OF a
    bc  COMMIT
run a1 b1 ac bc
read committed
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 no rows
    bc COMMIT
    check 1 50
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 50
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 100 20
    ac ERROR 40001
    bc COMMIT
    check 1 100

run a1 b2 ac bc
read committed
    a1 UPDATE 1
    b2 waits
    ac COMMIT
    b2 50 -30
    bc COMMIT
    check 1 50
repeatable read, serializable
    a1 UPDATE 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 50
optimistic repeatable read, serializable
    a1 UPDATE 1
    b2 100 20
    ac ERROR 40001
    bc COMMIT
    check 1 100

run a1 b3 ac bc
read committed
    a1 UPDATE 1
    b3 waits
    ac COMMIT
    b3 50 null
    bc COMMIT
    check 1 50
repeatable read, serializable
    a1 UPDATE 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 50
optimistic repeatable read, serializable
    a1 UPDATE 1
    b3 100 20
    ac ERROR 40001
    bc COMMIT
    check 1 100
