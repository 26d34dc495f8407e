# SPDX-License-Identifier: Apache-2.0
# A DROP waits for a transaction that has begun to use the object, and the other way round.
setup
    CREATE TYPE mood AS ENUM ('sad', 'fine');
    CREATE TEXT SEARCH CONFIGURATION words (COPY = english);
    CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE FUNCTION one(int, int) RETURNS int IMMUTABLE RETURN 1;
    CREATE OPERATOR ### (leftarg = int, rightarg = int, function = one);
    CREATE SEQUENCE numbers;
    CREATE TABLE test (id int PRIMARY KEY, note text)
check
    SELECT count(*) FROM test
session a
    a1  CREATE VIEW feelings AS SELECT 'sad'::mood::text
    a2  CREATE INDEX ON test USING gin (to_tsvector('words', note))
    a3  CREATE TABLE names (name text COLLATE caseless)
    a4  ALTER TABLE test ADD CHECK (id ### 2 = 1)
    a5  ALTER TABLE test ALTER id SET DEFAULT nextval('numbers')
    a6  CREATE DOMAIN moods AS mood[]
    ac  COMMIT
session b
    b1  DROP TYPE mood
    b2  DROP TEXT SEARCH CONFIGURATION words
    b3  DROP COLLATION caseless
    b4  DROP OPERATOR ### (int, int)
    b5  DROP SEQUENCE numbers
    b6  ALTER TYPE mood ADD VALUE 'glad'
    b7  ALTER TEXT SEARCH CONFIGURATION words ALTER MAPPING FOR asciiword WITH simple
    bc  COMMIT
run a1 b1 ac bc
read committed, repeatable read, serializable
    a1 CREATE VIEW
    b1 waits
    ac COMMIT
    b1 ERROR 2BP01
    bc ROLLBACK
    check 0

run a2 b2 ac bc
read committed, repeatable read, serializable
    a2 CREATE INDEX
    b2 waits
    ac COMMIT
    b2 ERROR 2BP01
    bc ROLLBACK
    check 0

run a3 b3 ac bc
read committed, repeatable read, serializable
    a3 CREATE TABLE
    b3 waits
    ac COMMIT
    b3 ERROR 2BP01
    bc ROLLBACK
    check 0

run a4 b4 ac bc
read committed, repeatable read, serializable
    a4 ALTER TABLE
    b4 waits
    ac COMMIT
    b4 ERROR 2BP01
    bc ROLLBACK
    check 0

run a5 b5 ac bc
read committed, repeatable read, serializable
    a5 ALTER TABLE
    b5 waits
    ac COMMIT
    b5 ERROR 2BP01
    bc ROLLBACK
    check 0

run a6 b1 ac bc
read committed, repeatable read, serializable
    a6 CREATE DOMAIN
    b1 waits
    ac COMMIT
    b1 ERROR 2BP01
    bc ROLLBACK
    check 0

run b3 a3 bc ac
read committed, repeatable read, serializable
    b3 DROP COLLATION
    a3 waits
    bc COMMIT
    a3 ERROR 42704
    ac ROLLBACK
    check 0

run b4 a4 bc ac
read committed, repeatable read, serializable
    b4 DROP OPERATOR
    a4 waits
    bc COMMIT
    a4 ERROR 42704
    ac ROLLBACK
    check 0
dbaspot read committed, repeatable read, serializable
    b4 DROP OPERATOR
    a4 waits
    bc COMMIT
    a4 ERROR 42883
    ac ROLLBACK
    check 0

run a1 b6 ac bc
read committed, repeatable read, serializable
    a1 CREATE VIEW
    b6 ALTER TYPE
    ac COMMIT
    bc COMMIT
    check 0

run a2 b7 ac bc
read committed, repeatable read, serializable
    a2 CREATE INDEX
    b7 ALTER TEXT SEARCH CONFIGURATION
    ac COMMIT
    bc COMMIT
    check 0
dbaspot read committed, repeatable read, serializable
    a2 CREATE INDEX
    b7 waits
    ac COMMIT
    b7 ALTER TEXT SEARCH CONFIGURATION
    bc COMMIT
    check 0
