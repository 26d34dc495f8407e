# SPDX-License-Identifier: Apache-2.0
# If the awaited row is gone or has left the policies, MERGE takes its source row for one that is not matched.
setup
    CREATE TABLE test (id int PRIMARY KEY, owner text, value int);
    INSERT INTO test VALUES (1, 'clerk', 10);
    ALTER TABLE test ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON test USING (owner = 'clerk');
    CREATE POLICY small ON test AS RESTRICTIVE USING (value < (SELECT 100));
    GRANT SELECT ON test TO pg_write_all_data
check
    SELECT * FROM test ORDER BY id
session a
    a1  DELETE FROM test
    a2  UPDATE test SET owner = 'boss'
    a3  UPDATE test SET value = 200
    a4  UPDATE test SET value = 20
    ac  COMMIT
session b
    b0  SET LOCAL ROLE pg_write_all_data
    b1  MERGE INTO test USING (VALUES (1)) v (i) ON id = i WHEN MATCHED THEN UPDATE SET value = value + 1 WHEN NOT MATCHED THEN INSERT VALUES (2, 'clerk', 0)
    bc  COMMIT
run a1 b0 b1 ac bc
read committed
    a1 DELETE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 MERGE 1
    bc COMMIT
    check 2 clerk 0
repeatable read, serializable
    a1 DELETE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check no rows
optimistic repeatable read, serializable
    a1 DELETE 1
    b0 SET
    b1 MERGE 1
    ac COMMIT
    bc ERROR 40001
    check no rows

run a2 b0 b1 ac bc
read committed
    a2 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 MERGE 1
    bc COMMIT
    check 1 boss 10 | 2 clerk 0
repeatable read, serializable
    a2 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 boss 10
optimistic repeatable read, serializable
    a2 UPDATE 1
    b0 SET
    b1 MERGE 1
    ac COMMIT
    bc ERROR 40001
    check 1 boss 10

run a3 b0 b1 ac bc
read committed
    a3 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 MERGE 1
    bc COMMIT
    check 1 clerk 200 | 2 clerk 0
repeatable read, serializable
    a3 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 clerk 200
optimistic repeatable read, serializable
    a3 UPDATE 1
    b0 SET
    b1 MERGE 1
    ac COMMIT
    bc ERROR 40001
    check 1 clerk 200

run a4 b0 b1 ac bc
read committed
    a4 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 MERGE 1
    bc COMMIT
    check 1 clerk 21
repeatable read, serializable
    a4 UPDATE 1
    b0 SET
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 clerk 20
optimistic repeatable read, serializable
    a4 UPDATE 1
    b0 SET
    b1 MERGE 1
    ac COMMIT
    bc ERROR 40001
    check 1 clerk 20
