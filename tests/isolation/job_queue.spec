# SPDX-License-Identifier: Apache-2.0
# A table as a queue: each worker takes the first jobs that nobody else has taken.
setup
    CREATE TABLE job (id int PRIMARY KEY, state text DEFAULT 'new', rank int);
    CREATE INDEX ON job (state, rank);
    INSERT INTO job (id, rank) SELECT g, 100 - g FROM generate_series(1, 90) g
check
    SELECT count(*), count(*) FILTER (WHERE state = 'taken'), min(id) FROM job
session a
    a1  DELETE FROM job WHERE id = (SELECT id FROM job ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)
         RETURNING id
    a2  WITH taken AS (UPDATE job SET state = 'taken' WHERE id IN (SELECT id FROM job
         WHERE state = 'new' ORDER BY rank LIMIT 2 FOR UPDATE SKIP LOCKED) RETURNING id)
         SELECT id FROM taken ORDER BY id
    a3  SELECT id FROM job ORDER BY id LIMIT 1 FOR UPDATE
    a4  DELETE FROM job WHERE id = 1
    ac  COMMIT
    ar  ROLLBACK
session b
    b1  DELETE FROM job WHERE id = (SELECT id FROM job ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)
         RETURNING id
    b2  WITH taken AS (UPDATE job SET state = 'taken' WHERE id IN (SELECT id FROM job
         WHERE state = 'new' ORDER BY rank LIMIT 2 FOR UPDATE SKIP LOCKED) RETURNING id)
         SELECT id FROM taken ORDER BY id
    b3  SELECT id FROM job ORDER BY id LIMIT 1 FOR UPDATE
    b4  SELECT id FROM job WHERE id > 1 ORDER BY id LIMIT 1 FOR UPDATE NOWAIT
    b5  WITH next AS (SELECT id FROM job WHERE state = 'new' ORDER BY rank LIMIT 1
         FOR UPDATE SKIP LOCKED) UPDATE job SET state = 'taken' FROM next WHERE job.id = next.id
         RETURNING job.id
    bc  COMMIT
run a1 b1 ac bc
read committed, repeatable read, serializable
    a1 1
    b1 2
    ac COMMIT
    bc COMMIT
    check 88 0 3
dbaspot serializable
    a1 1
    b1 2
    ac COMMIT
    bc ERROR 40001
    check 89 0 2

run a1 b1 ar b1 bc
read committed, repeatable read, serializable
    a1 1
    b1 2
    ar ROLLBACK
    b1 1
    bc COMMIT
    check 88 0 3

run a2 b2 ac bc
read committed, repeatable read
    a2 89 | 90
    b2 87 | 88
    ac COMMIT
    bc COMMIT
    check 90 4 1
serializable
    a2 89 | 90
    b2 87 | 88
    ac COMMIT
    bc ERROR 40001
    check 90 2 1

run a2 b5 ar bc
read committed, repeatable read, serializable
    a2 89 | 90
    b5 88
    ar ROLLBACK
    bc COMMIT
    check 90 1 1

run a3 b3 a4 ac bc
read committed
    a3 1
    b3 waits
    a4 DELETE 1
    ac COMMIT
    b3 2
    bc COMMIT
    check 89 0 2
repeatable read, serializable
    a3 1
    b3 waits
    a4 DELETE 1
    ac COMMIT
    b3 ERROR 40001
    bc ROLLBACK
    check 89 0 2

run a3 b4 ac bc
read committed, repeatable read, serializable
    a3 1
    b4 2
    ac COMMIT
    bc COMMIT
    check 90 0 1

run a3 b1 b2 ac bc
read committed, repeatable read, serializable
    a3 1
    b1 2
    b2 89 | 90
    ac COMMIT
    bc COMMIT
    check 89 2 1
