# SPDX-License-Identifier: Apache-2.0
# ATTACH and DETACH CONCURRENTLY let others go on. A snapshot from before a DETACH keeps the partition.
setup
    CREATE TABLE parted (k int) PARTITION BY LIST (k);
    CREATE TABLE one PARTITION OF parted FOR VALUES IN (1);
    CREATE TABLE two PARTITION OF parted FOR VALUES IN (2);
    CREATE TABLE three AS SELECT 3 AS k;
    INSERT INTO parted VALUES (1), (2)
check
    SELECT * FROM parted ORDER BY k
session a
    a1  SELECT * FROM parted ORDER BY k
    a2  SELECT * FROM parted ORDER BY k
    ac  COMMIT
session b autocommit
    b1  ALTER TABLE parted DETACH PARTITION two CONCURRENTLY
    b2  ALTER TABLE parted ATTACH PARTITION three FOR VALUES IN (3)
session c autocommit
    c1  INSERT INTO parted VALUES (1)
    c2  SELECT inhdetachpending FROM pg_inherits WHERE inhrelid = 'two'::regclass
    c3  SELECT inhdetachpending FROM pg_inherits WHERE inhrelid = 'two'::regclass
run a1 b1 c1 c2 a2 ac c3
read committed
    a1 1 | 2
    b1 waits
    c1 INSERT 0 1
    c2 t
    a2 1 | 1
    ac COMMIT
    b1 ALTER TABLE
    c3 no rows
    check 1 | 1
repeatable read, serializable
    a1 1 | 2
    b1 waits
    c1 INSERT 0 1
    c2 t
    a2 1 | 2
    ac COMMIT
    b1 ALTER TABLE
    c3 no rows
    check 1 | 1

run a1 b2 c1 a2 ac
read committed
    a1 1 | 2
    b2 ALTER TABLE
    c1 INSERT 0 1
    a2 1 | 1 | 2 | 3
    ac COMMIT
    check 1 | 1 | 2 | 3
repeatable read, serializable
    a1 1 | 2
    b2 ALTER TABLE
    c1 INSERT 0 1
    a2 1 | 2 | 3
    ac COMMIT
    check 1 | 1 | 2 | 3
