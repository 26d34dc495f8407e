# SPDX-License-Identifier: Apache-2.0
# A ctid does not match a row that has changed while the statement waited for it.
setup
    CREATE TABLE job (id int PRIMARY KEY, state text);
    INSERT INTO job VALUES (1, 'new')
check
    SELECT * FROM job
session a
    a1  UPDATE job SET state = 'a' WHERE id = 1
    ac  COMMIT
session b
    b1  UPDATE job SET state = 'b' WHERE ctid = (SELECT ctid FROM job WHERE state = 'new' LIMIT 1)
    b2  DELETE FROM job WHERE ctid IN (SELECT ctid FROM job WHERE state = 'new' LIMIT 10)
    b3  DELETE FROM job WHERE ctid = ANY (ARRAY(SELECT ctid FROM job WHERE state = 'new'))
    bc  COMMIT
run a1 b1 ac bc
read committed
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b2 ac bc
read committed
    a1 UPDATE 1
    b2 waits
    ac COMMIT
    b2 DELETE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b2 DELETE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a

run a1 b3 ac bc
read committed
    a1 UPDATE 1
    b3 waits
    ac COMMIT
    b3 DELETE 0
    bc COMMIT
    check 1 a
repeatable read, serializable
    a1 UPDATE 1
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 a
optimistic repeatable read, serializable
    a1 UPDATE 1
    b3 DELETE 1
    ac COMMIT
    bc ERROR 40001
    check 1 a
