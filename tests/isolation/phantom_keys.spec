# SPDX-License-Identifier: Apache-2.0
# What is not there is read as well: look-ups that find nothing, by the primary key, a range of it,
# an index and a range of that; the rows that would have been found come from the other side.
# There are enough other rows for the index to be used.
setup
    CREATE TABLE test (id int PRIMARY KEY, value int);
    CREATE INDEX ON test (value);
    CREATE TABLE seen (who text);
    INSERT INTO test SELECT g, g FROM generate_series(31, 60) g;
    INSERT INTO test SELECT -g, -g FROM generate_series(1, 1000) g;
    ANALYZE test
check
    SELECT (SELECT count(*) FROM test WHERE id > 0), (SELECT count(*) FROM seen)
session a
    a1  SELECT * FROM test WHERE id = 5
    a2  SELECT * FROM test WHERE id BETWEEN 10 AND 20
    a3  SELECT * FROM test WHERE value = 50
    a4  SELECT max(value) FROM test WHERE value > 100
    a5  SELECT id FROM test ORDER BY id LIMIT 1
    ai  INSERT INTO seen VALUES ('a')
    ac  COMMIT
session b
    b1  SELECT count(*) FROM seen
    b2  INSERT INTO test VALUES (5, 1)
    b3  INSERT INTO test VALUES (15, 1)
    b4  INSERT INTO test VALUES (30, 50)
    b5  INSERT INTO test VALUES (30, 500)
    b6  INSERT INTO test VALUES (30, 60)
    bc  COMMIT
run a1 b1 b2 bc ai ac
read committed, repeatable read
    a1 no rows
    b1 0
    b2 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac COMMIT
    check 31 1
serializable
    a1 no rows
    b1 0
    b2 INSERT 0 1
    bc COMMIT
    ai ERROR 40001
    ac ROLLBACK
    check 31 0
sharded serializable
    a1 no rows
    b1 0
    b2 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac ERROR 40001
    check 31 0

run a2 b1 b3 bc ai ac
read committed, repeatable read
    a2 no rows
    b1 0
    b3 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac COMMIT
    check 31 1
serializable
    a2 no rows
    b1 0
    b3 INSERT 0 1
    bc COMMIT
    ai ERROR 40001
    ac ROLLBACK
    check 31 0
sharded serializable
    a2 no rows
    b1 0
    b3 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac ERROR 40001
    check 31 0

run a3 b1 b4 bc ai ac
read committed, repeatable read
    a3 50 50
    b1 0
    b4 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac COMMIT
    check 31 1
serializable
    a3 50 50
    b1 0
    b4 INSERT 0 1
    bc COMMIT
    ai ERROR 40001
    ac ROLLBACK
    check 31 0
sharded serializable
    a3 50 50
    b1 0
    b4 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac ERROR 40001
    check 31 0

run a4 b1 b5 bc ai ac
read committed, repeatable read
    a4 null
    b1 0
    b5 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac COMMIT
    check 31 1
serializable
    a4 null
    b1 0
    b5 INSERT 0 1
    bc COMMIT
    ai ERROR 40001
    ac ROLLBACK
    check 31 0
sharded serializable
    a4 null
    b1 0
    b5 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac ERROR 40001
    check 31 0

run a1 a2 a3 b1 b6 bc ai ac
read committed, repeatable read
    a1 no rows
    a2 no rows
    a3 50 50
    b1 0
    b6 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac COMMIT
    check 31 1
serializable
    a1 no rows
    a2 no rows
    a3 50 50
    b1 0
    b6 INSERT 0 1
    bc COMMIT
    ai ERROR 40001
    ac ROLLBACK
    check 31 0
dbaspot serializable
    a1 no rows
    a2 no rows
    a3 50 50
    b1 0
    b6 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac COMMIT
    check 31 1

run a5 b1 b2 bc ai ac
read committed, repeatable read, serializable
    a5 -1000
    b1 0
    b2 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac COMMIT
    check 31 1
sharded serializable
    a5 -1000
    b1 0
    b2 INSERT 0 1
    bc COMMIT
    ai INSERT 0 1
    ac ERROR 40001
    check 31 0
