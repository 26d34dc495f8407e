# SPDX-License-Identifier: Apache-2.0
# DROP ROLE waits for a transaction that has begun to name the role, and the other way round.
setup
    DROP ROLE IF EXISTS passing;
    CREATE ROLE passing;
    CREATE TABLE test (id int PRIMARY KEY)
check
    SELECT count(*) FROM test
session a
    a1  ALTER TABLE test OWNER TO passing
    a2  GRANT SELECT ON test TO passing
    a3  CREATE POLICY seen ON test TO passing USING (true)
    a4  SET LOCAL ROLE passing
    a5  SELECT lo_create(77)
    a6  SELECT lo_unlink(77)
    a7  CREATE TEMP TABLE scratch (id int)
    a8  DROP TABLE scratch
    ac  COMMIT
session b
    b1  DROP ROLE passing
    bc  COMMIT
run a1 b1 ac bc
read committed, repeatable read, serializable
    a1 ALTER TABLE
    b1 waits
    ac COMMIT
    b1 ERROR 2BP01
    bc ROLLBACK
    check 0

run a2 b1 ac bc
read committed, repeatable read, serializable
    a2 GRANT
    b1 waits
    ac COMMIT
    b1 ERROR 2BP01
    bc ROLLBACK
    check 0

run a3 b1 ac bc
read committed, repeatable read, serializable
    a3 CREATE POLICY
    b1 waits
    ac COMMIT
    b1 ERROR 2BP01
    bc ROLLBACK
    check 0

run a4 a7 b1 ac bc a8
read committed, repeatable read, serializable
    a4 SET
    a7 CREATE TABLE
    b1 waits
    ac COMMIT
    b1 ERROR 2BP01
    bc ROLLBACK
    a8 DROP TABLE
    check 0

run a4 a7 b1 a8 ac bc
read committed, repeatable read, serializable
    a4 SET
    a7 CREATE TABLE
    b1 waits
    a8 DROP TABLE
    ac COMMIT
    b1 DROP ROLE
    bc COMMIT
    check 0

run b1 a2 bc ac
read committed, repeatable read, serializable
    b1 DROP ROLE
    a2 waits
    bc COMMIT
    a2 ERROR 42704
    ac ROLLBACK
    check 0

run a4 a5 b1 a6 ac bc
read committed, repeatable read, serializable
    a4 SET
    a5 77
    b1 waits
    a6 1
    ac COMMIT
    b1 DROP ROLE
    bc COMMIT
    check 0

run a4 b1 a5 bc ac
read committed, repeatable read, serializable
    a4 SET
    b1 DROP ROLE
    a5 waits
    bc COMMIT
    a5 ERROR 42704
    ac ROLLBACK
    check 0
