# SPDX-License-Identifier: Apache-2.0
# A change of a row type waits for a transaction that has begun to store its values, and the other way round.
setup
    CREATE TYPE pair AS (a int, b text);
    CREATE TYPE wrapper AS (p pair);
    CREATE TABLE test (id int PRIMARY KEY)
check
    SELECT value FROM holder
session a
    a1  CREATE TABLE holder AS SELECT '(1,x)'::pair AS value
    a2  CREATE TABLE holder AS SELECT '("(1,x)")'::wrapper AS value
    a3  CREATE TABLE holder AS SELECT '(1)'::test AS value
    a4  CREATE VIEW holder AS SELECT '(1,x)'::pair::text AS value
    ac  COMMIT
session b
    b1  ALTER TYPE pair ADD ATTRIBUTE c int
    b2  ALTER TYPE pair DROP ATTRIBUTE a
    b3  ALTER TABLE test ADD more int
    b4  ALTER TYPE pair ALTER ATTRIBUTE a TYPE text
    bc  COMMIT
run a1 b1 ac bc
read committed, repeatable read, serializable
    a1 SELECT 1
    b1 waits
    ac COMMIT
    b1 ALTER TYPE
    bc COMMIT
    check (1,x,)
dbaspot serializable
    a1 SELECT 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check (1,x)
sharded serializable
    a1 SELECT 1
    b1 waits
    ac COMMIT
    b1 ALTER TYPE
    bc ERROR 40001
    check (1,x)

run a2 b2 ac bc
read committed, repeatable read, serializable
    a2 SELECT 1
    b2 waits
    ac COMMIT
    b2 ALTER TYPE
    bc COMMIT
    check ("(x)")
dbaspot serializable
    a2 SELECT 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check ("(1,x)")
sharded serializable
    a2 SELECT 1
    b2 waits
    ac COMMIT
    b2 ALTER TYPE
    bc ERROR 40001
    check ("(1,x)")

run a3 b3 ac bc
read committed, repeatable read, serializable
    a3 SELECT 1
    b3 waits
    ac COMMIT
    b3 ALTER TABLE
    bc COMMIT
    check (1,)
dbaspot serializable
    a3 SELECT 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check (1)
sharded serializable
    a3 SELECT 1
    b3 waits
    ac COMMIT
    b3 ALTER TABLE
    bc ERROR 40001
    check (1)

run a4 b1 ac bc
read committed, repeatable read, serializable
    a4 CREATE VIEW
    b1 ALTER TYPE
    ac COMMIT
    bc COMMIT
    check (1,x,)
dbaspot read committed, repeatable read, serializable
    a4 CREATE VIEW
    b1 waits
    ac COMMIT
    b1 ALTER TYPE
    bc COMMIT
    check (1,x,)

run a1 b4 ac bc
read committed, repeatable read, serializable
    a1 SELECT 1
    b4 waits
    ac COMMIT
    b4 ERROR 0A000
    bc ROLLBACK
    check (1,x)

run b1 a1 bc ac
read committed, repeatable read, serializable
    b1 ALTER TYPE
    a1 waits
    bc COMMIT
    a1 ERROR 22P02
    ac ROLLBACK
    check ERROR 42P01
