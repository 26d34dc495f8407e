# SPDX-License-Identifier: Apache-2.0
# A volatile check or trigger condition makes a statement wait in place, so it misses a row that is inserted meanwhile.
setup
    CREATE SEQUENCE calls;
    CREATE TABLE test (id int PRIMARY KEY, value int CHECK (nextval('calls') > 0));
    INSERT INTO test VALUES (1, 10), (2, 20);
    CREATE FUNCTION nothing() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
    CREATE TRIGGER gone AFTER DELETE ON test FOR EACH ROW WHEN (nextval('calls') > 0) EXECUTE FUNCTION nothing()
check
    SELECT * FROM test ORDER BY id
session a
    a1  UPDATE test SET value = 50 WHERE id = 2
    a2  INSERT INTO test VALUES (3, 30)
    ac  COMMIT
session b
    b1  MERGE INTO test USING generate_series(1, 9) n ON id = n WHEN MATCHED THEN UPDATE SET value = value + 1
    b2  DELETE FROM test WHERE value > 0
    bc  COMMIT
run a1 a2 b1 ac bc
read committed
    a1 UPDATE 1
    a2 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 MERGE 2
    bc COMMIT
    check 1 11 | 2 51 | 3 30
repeatable read, serializable
    a1 UPDATE 1
    a2 INSERT 0 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 10 | 2 50 | 3 30
optimistic repeatable read, serializable
    a1 UPDATE 1
    a2 INSERT 0 1
    b1 MERGE 2
    ac COMMIT
    bc ERROR 40001
    check 1 10 | 2 50 | 3 30

run a1 a2 b2 ac bc
read committed
    a1 UPDATE 1
    a2 INSERT 0 1
    b2 waits
    ac COMMIT
    b2 DELETE 2
    bc COMMIT
    check 3 30
repeatable read, serializable
    a1 UPDATE 1
    a2 INSERT 0 1
    b2 waits
    ac COMMIT
    b2 ERROR 40001
    bc ROLLBACK
    check 1 10 | 2 50 | 3 30
optimistic repeatable read, serializable
    a1 UPDATE 1
    a2 INSERT 0 1
    b2 DELETE 2
    ac COMMIT
    bc ERROR 40001
    check 1 10 | 2 50 | 3 30
