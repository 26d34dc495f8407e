# SPDX-License-Identifier: Apache-2.0
# A snapshot from before VACUUM FULL or CLUSTER must not find the table empty. A later one is not
# disturbed by further changes to the table's definition.
setup
    CREATE TABLE test (id int, value int, dropped int); CREATE INDEX by_id ON test (id);
    INSERT INTO test VALUES (1, 10, 0), (2, 20, 0); ALTER TABLE test DROP dropped
check
    SELECT count(*) FROM test
session a
    a0  SELECT 1
    a1  SELECT count(*) FROM test
    ac  COMMIT
session b autocommit
    b1  VACUUM FULL test
    b2  CLUSTER test USING by_id
    b3  ALTER TABLE test ALTER value SET DEFAULT 1
run a0 b1 b3 a1 ac
read committed, repeatable read, serializable
    a0 1
    b1 VACUUM
    b3 ALTER TABLE
    a1 2
    ac COMMIT
    check 2

run a0 b2 a1 ac
read committed, repeatable read, serializable
    a0 1
    b2 CLUSTER
    a1 2
    ac COMMIT
    check 2

run b1 a0 b3 a1 ac
read committed, repeatable read, serializable
    b1 VACUUM
    a0 1
    b3 ALTER TABLE
    a1 2
    ac COMMIT
    check 2
