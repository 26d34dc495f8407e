# SPDX-License-Identifier: Apache-2.0
# An INSERT that has waited under an exclusion constraint, and then skips its row, blocks nobody.
setup
    CREATE TABLE booking (id int PRIMARY KEY, during int4range, EXCLUDE USING gist (during WITH &&));
    INSERT INTO booking VALUES (1, '[1,3)')
check
    SELECT * FROM booking ORDER BY id
session a
    a1  UPDATE booking SET during = '[5,7)' WHERE id = 1
    ar  ROLLBACK
session b
    b1  INSERT INTO booking VALUES (2, '[1,3)') ON CONFLICT DO NOTHING
    bc  COMMIT
session c
    c1  INSERT INTO booking VALUES (3, '[1,3)') ON CONFLICT DO NOTHING
    cc  COMMIT
run a1 b1 ar c1 bc cc
read committed, repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ar ROLLBACK
    b1 INSERT 0 0
    c1 INSERT 0 0
    bc COMMIT
    cc COMMIT
    check 1 [1,3)
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 INSERT 0 0
    ar ROLLBACK
    c1 INSERT 0 0
    bc COMMIT
    cc COMMIT
    check 1 [1,3)
sharded read committed, repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ar ROLLBACK
    b1 INSERT 0 0
    c1 waits
    bc COMMIT
    c1 INSERT 0 0
    cc COMMIT
    check 1 [1,3)
