# SPDX-License-Identifier: Apache-2.0
# REINDEX CONCURRENTLY waits for the transactions that use the table, and blocks no writer meanwhile.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int UNIQUE);
    INSERT INTO test VALUES (1, 10)
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test SET value = 11 WHERE id = 1
    ac  COMMIT
session b autocommit
    b1  REINDEX TABLE CONCURRENTLY test
session c autocommit
    c1  INSERT INTO test VALUES (2, 20)
run a1 b1 c1 ac
read committed, repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    c1 INSERT 0 1
    ac COMMIT
    b1 REINDEX
    check 1 11 | 2 20
