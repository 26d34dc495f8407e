# SPDX-License-Identifier: Apache-2.0
# The lock of nextval and setval outlasts a rollback to a savepoint, as their values do.
setup
    CREATE SEQUENCE numbers
check
    SELECT increment_by FROM pg_sequences WHERE schemaname = current_schema
session a
    a1  SAVEPOINT s
    a2  SELECT nextval('numbers')
    a3  SELECT setval('numbers', 7)
    a4  ALTER SEQUENCE numbers INCREMENT 3
    a5  SELECT 1 / 0
    ar  ROLLBACK TO s
    ac  COMMIT
session b
    b1  ALTER SEQUENCE numbers INCREMENT 2
    bc  COMMIT
run a1 a2 ar b1 ac bc
read committed, repeatable read, serializable
    a1 SAVEPOINT
    a2 1
    ar ROLLBACK
    b1 waits
    ac COMMIT
    b1 ALTER SEQUENCE
    bc COMMIT
    check 2

run a1 a3 a5 b1 ar ac bc
read committed, repeatable read, serializable
    a1 SAVEPOINT
    a3 7
    a5 ERROR 22012
    b1 waits
    ar ROLLBACK
    ac COMMIT
    b1 ALTER SEQUENCE
    bc COMMIT
    check 2

run a1 a4 a2 ar b1 ac bc
read committed, repeatable read, serializable
    a1 SAVEPOINT
    a4 ALTER SEQUENCE
    a2 1
    ar ROLLBACK
    b1 waits
    ac COMMIT
    b1 ALTER SEQUENCE
    bc COMMIT
    check 2

run a2 a5 b1 ac bc
read committed, repeatable read, serializable
    a2 1
    a5 ERROR 22012
    b1 ALTER SEQUENCE
    ac ROLLBACK
    bc COMMIT
    check 2

run a1 a4 ar b1 ac bc
read committed, repeatable read, serializable
    a1 SAVEPOINT
    a4 ALTER SEQUENCE
    ar ROLLBACK
    b1 waits
    ac COMMIT
    b1 ALTER SEQUENCE
    bc COMMIT
    check 2
