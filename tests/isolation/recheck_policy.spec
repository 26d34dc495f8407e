# SPDX-License-Identifier: Apache-2.0
# A row that has changed while its lock was awaited must pass the table's policies again.
setup
    CREATE TABLE test (id int PRIMARY KEY, owner text, body text);
    INSERT INTO test VALUES (1, 'clerk', 'draft'), (2, 'clerk', 'note');
    ALTER TABLE test ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON test USING (owner = 'clerk');
    CREATE POLICY open ON test AS RESTRICTIVE USING (body <> (SELECT 'sealed'));
    GRANT SELECT ON test TO pg_write_all_data
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test SET owner = 'boss', body = 'secret' WHERE id = 2
    a2  UPDATE test SET body = 'sealed' WHERE id = 2
    a3  UPDATE test SET body = 'edited' WHERE id = 2
    ac  COMMIT
session b
    b0  SET LOCAL ROLE pg_write_all_data
    b1  SELECT * FROM test ORDER BY id FOR UPDATE
    b2  DELETE FROM test WHERE id > 1 RETURNING *
    b3  UPDATE test SET owner = 'clerk' WHERE id > 1 RETURNING *
    b4  MERGE INTO test USING (VALUES (2)) v (i) ON id = i WHEN MATCHED THEN DELETE
    b5  SELECT body FROM test JOIN (VALUES (2), (3)) v (i) ON id = i FOR SHARE OF test
    bc  COMMIT
run a1 b0 b1 ac bc
read committed
    a1 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 1 clerk draft
    bc COMMIT
    check 1 clerk draft | 2 boss secret
repeatable read, serializable
    a1 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 clerk draft | 2 boss secret
optimistic repeatable read, serializable
    a1 UPDATE 1
    b0 SET
    b1 1 clerk draft | 2 clerk note
    ac ERROR 40001
    bc COMMIT
    check 1 clerk draft | 2 clerk note

run a1 b0 b2 ac bc
read committed
    a1 UPDATE 1
    b0 SET
    b2 waits
    ac COMMIT
    b2 no rows
    bc COMMIT
    check 1 clerk draft | 2 boss secret
repeatable read, serializable
    a1 UPDATE 1
    b0 SET
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 clerk draft | 2 boss secret
optimistic repeatable read, serializable
    a1 UPDATE 1
    b0 SET
    b2 2 clerk note
    ac COMMIT
    bc ERROR 40001
    check 1 clerk draft | 2 boss secret

run a1 b0 b3 ac bc
read committed
    a1 UPDATE 1
    b0 SET
    b3 waits
    ac COMMIT
    b3 no rows
    bc COMMIT
    check 1 clerk draft | 2 boss secret
repeatable read, serializable
    a1 UPDATE 1
    b0 SET
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 clerk draft | 2 boss secret
optimistic repeatable read, serializable
    a1 UPDATE 1
    b0 SET
    b3 2 clerk note
    ac COMMIT
    bc ERROR 40001
    check 1 clerk draft | 2 boss secret

run a1 b0 b4 ac bc
read committed
    a1 UPDATE 1
    b0 SET
    b4 waits
    ac COMMIT
    b4 MERGE 0
    bc COMMIT
    check 1 clerk draft | 2 boss secret
repeatable read, serializable
    a1 UPDATE 1
    b0 SET
    b4 waits
    ac COMMIT
    b4 ERROR 40001
    bc ROLLBACK
    check 1 clerk draft | 2 boss secret
optimistic repeatable read, serializable
    a1 UPDATE 1
    b0 SET
    b4 MERGE 1
    ac COMMIT
    bc ERROR 40001
    check 1 clerk draft | 2 boss secret

run a2 b0 b5 ac bc
read committed
    a2 UPDATE 1
    b0 SET
    b5 waits
    ac COMMIT
    b5 no rows
    bc COMMIT
    check 1 clerk draft | 2 clerk sealed
repeatable read, serializable
    a2 UPDATE 1
    b0 SET
    b5 waits
    ac COMMIT
    b5 ERROR 40001
    bc ROLLBACK
    check 1 clerk draft | 2 clerk sealed
optimistic repeatable read, serializable
    a2 UPDATE 1
    b0 SET
    b5 note
    ac ERROR 40001
    bc COMMIT
    check 1 clerk draft | 2 clerk note

run a3 b0 b1 ac bc
read committed
    a3 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 1 clerk draft | 2 clerk edited
    bc COMMIT
    check 1 clerk draft | 2 clerk edited
repeatable read, serializable
    a3 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 clerk draft | 2 clerk edited
optimistic repeatable read, serializable
    a3 UPDATE 1
    b0 SET
    b1 1 clerk draft | 2 clerk note
    ac ERROR 40001
    bc COMMIT
    check 1 clerk draft | 2 clerk note

run a3 b0 b3 ac bc
read committed
    a3 UPDATE 1
    b0 SET
    b3 waits
    ac COMMIT
    b3 2 clerk edited
    bc COMMIT
    check 1 clerk draft | 2 clerk edited
repeatable read, serializable
    a3 UPDATE 1
    b0 SET
    b3 waits
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 1 clerk draft | 2 clerk edited
optimistic repeatable read, serializable
    a3 UPDATE 1
    b0 SET
    b3 2 clerk note
    ac COMMIT
    bc ERROR 40001
    check 1 clerk draft | 2 clerk edited
