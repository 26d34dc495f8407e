# SPDX-License-Identifier: Apache-2.0
# A definition keeps its meaning when a cast appears or goes at the same time. Here the two take turns.
setup
    CREATE TYPE level AS ENUM ('open', 'secret');
    CREATE TYPE mood AS ENUM ('sad', 'fine');
    CREATE TABLE test (id int PRIMARY KEY, l level, m mood);
    INSERT INTO test VALUES (1, 'secret', 'fine');
    CREATE FUNCTION marked(level) RETURNS text LANGUAGE sql IMMUTABLE RETURN 'a level';
    CREATE FUNCTION marked(mood) RETURNS text LANGUAGE sql IMMUTABLE RETURN 'a mood';
    CREATE CAST (mood AS text) WITH FUNCTION marked(mood)
check
    SELECT * FROM shown
session a
    a1  CREATE VIEW shown AS SELECT l::text, m::text FROM test
    ac  COMMIT
session b
    b1  CREATE CAST (level AS text) WITH FUNCTION marked(level)
    b2  DROP CAST (mood AS text)
    b3  CREATE TYPE own AS ENUM ('one')
    b4  CREATE FUNCTION marked(own) RETURNS text LANGUAGE sql IMMUTABLE RETURN 'own'
    b5  CREATE CAST (own AS text) WITH FUNCTION marked(own)
    bc  COMMIT
run a1 b1 ac bc
read committed, repeatable read, serializable
    a1 CREATE VIEW
    b1 CREATE CAST
    ac COMMIT
    bc COMMIT
    check secret a mood
dbaspot read committed, repeatable read, serializable
    a1 CREATE VIEW
    b1 waits
    ac COMMIT
    b1 CREATE CAST
    bc COMMIT
    check secret a mood

run a1 b2 ac bc
read committed, repeatable read, serializable
    a1 CREATE VIEW
    b2 DROP CAST
    ac COMMIT
    bc COMMIT
    check secret a mood
dbaspot read committed, repeatable read, serializable
    a1 CREATE VIEW
    b2 waits
    ac COMMIT
    b2 DROP CAST
    bc COMMIT
    check secret a mood

run b1 a1 bc ac
read committed, repeatable read, serializable
    b1 CREATE CAST
    a1 CREATE VIEW
    bc COMMIT
    ac COMMIT
    check secret a mood
dbaspot read committed, repeatable read, serializable
    b1 CREATE CAST
    a1 waits
    bc COMMIT
    a1 CREATE VIEW
    ac COMMIT
    check a level a mood

run b2 a1 bc ac
read committed, repeatable read, serializable
    b2 DROP CAST
    a1 CREATE VIEW
    bc COMMIT
    ac COMMIT
    check secret a mood
dbaspot read committed, repeatable read, serializable
    b2 DROP CAST
    a1 waits
    bc COMMIT
    a1 CREATE VIEW
    ac COMMIT
    check secret fine

run a1 b3 b4 b5 bc ac
read committed, repeatable read, serializable
    a1 CREATE VIEW
    b3 CREATE TYPE
    b4 CREATE FUNCTION
    b5 CREATE CAST
    bc COMMIT
    ac COMMIT
    check secret a mood
