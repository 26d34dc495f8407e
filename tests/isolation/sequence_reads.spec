# SPDX-License-Identifier: Apache-2.0
# currval and lastval lock their sequence, as nextval does.
setup
    CREATE SEQUENCE numbers
session a autocommit
    a1  SELECT nextval('numbers')
    ab  BEGIN
    a2  SELECT currval('numbers')
    a3  SELECT lastval()
    ac  COMMIT
session b
    b1  ALTER SEQUENCE numbers RESTART WITH 50
    bc  COMMIT
run a1 b1 a2 bc
read committed, repeatable read, serializable
    a1 1
    b1 ALTER SEQUENCE
    a2 waits
    bc COMMIT
    a2 1

run a1 b1 a3 bc
read committed, repeatable read, serializable
    a1 1
    b1 ALTER SEQUENCE
    a3 waits
    bc COMMIT
    a3 1

run a1 ab a2 b1 ac bc
read committed, repeatable read, serializable
    a1 1
    ab BEGIN
    a2 1
    b1 waits
    ac COMMIT
    b1 ALTER SEQUENCE
    bc COMMIT

run a1 ab a3 b1 ac bc
read committed, repeatable read, serializable
    a1 1
    ab BEGIN
    a3 1
    b1 waits
    ac COMMIT
    b1 ALTER SEQUENCE
    bc COMMIT
