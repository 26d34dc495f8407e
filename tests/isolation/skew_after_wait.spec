# SPDX-License-Identifier: Apache-2.0
# Write skew in which both transactions wait for a lock between their read and their write. What a transaction
# has read counts, whatever it waits for afterwards.
setup
    CREATE TABLE duty (doctor int PRIMARY KEY, on_call bool);
    CREATE TABLE note (id int PRIMARY KEY, body text);
    INSERT INTO duty VALUES (1, true), (2, true);
    INSERT INTO note VALUES (1, 'a'), (2, 'b')
check
    SELECT count(*) FROM duty WHERE on_call
session a
    a1  SELECT count(*) FROM duty WHERE on_call
    a2  SELECT count(*) FROM note
    a3  LOCK note IN ROW SHARE MODE
    a4  SELECT id FROM note WHERE id = 1 FOR SHARE
    a5  INSERT INTO note VALUES (3, 'c')
    aw  UPDATE duty SET on_call = false WHERE doctor = 1
    ac  COMMIT
session b
    b1  SELECT count(*) FROM duty WHERE on_call
    b2  SELECT count(*) FROM note
    b3  LOCK note IN ROW SHARE MODE
    b4  SELECT id FROM note WHERE id = 2 FOR SHARE
    bw  UPDATE duty SET on_call = false WHERE doctor = 2
    bc  COMMIT
session c
    c1  LOCK note
    c2  ALTER TABLE note ADD COLUMN more int
    c3  SELECT id FROM note ORDER BY id FOR UPDATE
    cc  COMMIT
run c1 a1 b1 a2 b2 cc aw bw ac bc
read committed, repeatable read
    c1 LOCK TABLE
    a1 2
    b1 2
    a2 waits
    b2 waits
    cc COMMIT
    a2 2
    b2 2
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc COMMIT
    check 0
serializable
    c1 LOCK TABLE
    a1 2
    b1 2
    a2 waits
    b2 waits
    cc COMMIT
    a2 2
    b2 2
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1

run c2 a1 b1 a2 b2 cc aw bw ac bc
read committed, repeatable read
    c2 ALTER TABLE
    a1 2
    b1 2
    a2 waits
    b2 waits
    cc COMMIT
    a2 2
    b2 2
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc COMMIT
    check 0
serializable
    c2 ALTER TABLE
    a1 2
    b1 2
    a2 waits
    b2 waits
    cc COMMIT
    a2 2
    b2 2
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1

run c1 a1 b1 a3 b3 cc aw bw ac bc
read committed, repeatable read
    c1 LOCK TABLE
    a1 2
    b1 2
    a3 waits
    b3 waits
    cc COMMIT
    a3 LOCK TABLE
    b3 LOCK TABLE
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc COMMIT
    check 0
serializable
    c1 LOCK TABLE
    a1 2
    b1 2
    a3 waits
    b3 waits
    cc COMMIT
    a3 LOCK TABLE
    b3 LOCK TABLE
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1

run c3 a1 b1 a4 b4 cc aw bw ac bc
read committed, repeatable read
    c3 1 | 2
    a1 2
    b1 2
    a4 waits
    b4 waits
    cc COMMIT
    a4 1
    b4 2
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc COMMIT
    check 0
serializable
    c3 1 | 2
    a1 2
    b1 2
    a4 waits
    b4 waits
    cc COMMIT
    a4 1
    b4 2
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1

run c1 a1 b1 a5 b2 cc aw bw ac bc
read committed, repeatable read
    c1 LOCK TABLE
    a1 2
    b1 2
    a5 waits
    b2 waits
    cc COMMIT
    a5 INSERT 0 1
    b2 2
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc COMMIT
    check 0
serializable
    c1 LOCK TABLE
    a1 2
    b1 2
    a5 waits
    b2 waits
    cc COMMIT
    a5 INSERT 0 1
    b2 2
    aw UPDATE 1
    bw UPDATE 1
    ac COMMIT
    bc ERROR 40001
    check 1
