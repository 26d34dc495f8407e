# SPDX-License-Identifier: Apache-2.0
# Optimistic locking: of two writers with the same xmin, one fails, even if the other changed no value.
setup
    CREATE TABLE cart (id int PRIMARY KEY, owner text);
    INSERT INTO cart VALUES (1, 'a'), (2, 'b');
    CREATE TABLE seen AS SELECT id, xmin AS version FROM cart
check
    SELECT * FROM cart ORDER BY id
session a
    a1  UPDATE cart SET owner = owner WHERE id = 1 AND xmin = (SELECT version FROM seen WHERE id = 1)
    ac  COMMIT
session b
    b1  UPDATE cart SET owner = 'c' FROM seen WHERE cart.id = seen.id AND cart.xmin = version
    bc  COMMIT
run a1 b1 ac bc
read committed
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 UPDATE 1
    bc COMMIT
    check 1 a | 2 c
repeatable read, serializable
    a1 UPDATE 1
    b1 waits
    ac COMMIT
    b1 ERROR 40001
    bc ROLLBACK
    check 1 a | 2 b
optimistic repeatable read, serializable
    a1 UPDATE 1
    b1 UPDATE 2
    ac COMMIT
    bc ERROR 40001
    check 1 a | 2 b
