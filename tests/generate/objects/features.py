# SPDX-License-Identifier: Apache-2.0
"""A third grammar, with seeds of its own: users' casts and operators in stored definitions, the catalog's account of
objects, and the rest of PostgreSQL 18. The notation is that of grammar.py; `\\x0a` starts a line of COPY's input.

PostgreSQL's PL/pgSQL does not notice a new cast, so only the type `level`, whose cast stays, is assigned there.
"""

from differences import intended
from grammar import read_rules

SETUP = """
CREATE ROLE ann; CREATE ROLE team; CREATE SCHEMA other;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy'); CREATE TYPE tagged AS (tag text, m mood);
CREATE TABLE t (id int PRIMARY KEY, m mood, n mood, s text, ms mood[], p tagged);
INSERT INTO t VALUES (1, 'sad', 'ok', 'ok', '{ok,NULL}', ('x', 'ok')), (2, 'happy', 'ok', 'sad', '{}', ('y', NULL)),
    (3, NULL, 'sad', NULL, NULL, NULL), (4, 'sad', NULL, 'happy', '{{sad},{happy}}', (NULL, 'sad'));
CREATE TABLE log (id int, note text); GRANT SELECT ON t TO ann; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE FUNCTION place(mood) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN length(concat($1)); END';
CREATE FUNCTION size(mood) RETURNS int IMMUTABLE RETURN length(concat($1));
CREATE FUNCTION half(mood) RETURNS float8 IMMUTABLE STRICT RETURN place($1) / -2.0;
CREATE FUNCTION label(mood) RETURNS text IMMUTABLE RETURN upper(concat($1));
CREATE FUNCTION parse(text) RETURNS mood IMMUTABLE RETURN 'happy'::mood;
CREATE FUNCTION wrap(mood) RETURNS json IMMUTABLE RETURN to_json(place($1));
CREATE FUNCTION alike(mood, mood) RETURNS bool IMMUTABLE RETURN (place($1) > 3) = (place($2) > 3);
CREATE FUNCTION unlike(mood, mood) RETURNS bool IMMUTABLE STRICT RETURN NOT alike($1, $2);
CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.id = -NEW.id; RETURN NEW; END';
CREATE TYPE level AS ENUM ('low', 'high'); CREATE FUNCTION mark(level) RETURNS text STRICT RETURN concat($1, '!');
CREATE CAST (level AS text) WITH FUNCTION mark AS ASSIGNMENT;
CREATE TABLE item (id int PRIMARY KEY, n int DEFAULT 7, s varchar(3) DEFAULT 'def');
"""
OWN = "('public', 'other')"

TEXT = r"""
cast_change:
    CREATE CAST (text AS mood) WITH FUNCTION parse{| AS ASSIGNMENT}
    CREATE CAST (mood AS text) WITH FUNCTION label{| AS ASSIGNMENT}
    CREATE CAST (mood AS text) WITH FUNCTION label{| AS ASSIGNMENT}
    CREATE CAST (mood AS json) WITH FUNCTION wrap
    CREATE CAST {(mood AS int) WITH FUNCTION place|(mood AS float8) WITH FUNCTION half}{| AS IMPLICIT| AS IMPLICIT}
    DROP CAST ({mood AS text|mood AS text|text AS mood|mood AS int|mood AS float8|mood AS json})
    DROP FUNCTION {label|parse}{|| CASCADE}
converted:
    {m::text|m::text|n::text \x7c\x7c 'x'|s::mood|m::int|abs(m)|ROW(m, n)::tagged|ARRAY[m, n]::text[]|(p).m::text|(SELECT m::text)}
    {CASE WHEN m::text BETWEEN 'a' AND 'z' THEN n::text END|coalesce(m::text, s)|max(m::text) OVER (ORDER BY id)|'ok'::mood::text}
stored_cast:
    CREATE {|MATERIALIZED }VIEW {v|w} AS SELECT id, @converted AS x FROM t
    CREATE VIEW {v|w} AS SELECT {m::text|s::mood|m::int} AS x, count(*) FROM t GROUP BY 1
    ALTER TABLE log ALTER {note SET DEFAULT {'ok'::mood|'sad'::mood::text}|id SET DEFAULT 'happy'::mood::int}
    CREATE POLICY {y|z} ON t USING ({m::text = 'sad'|s::mood = 'ok'|m::int > 3})
    CREATE OR REPLACE FUNCTION f(m mood, s text DEFAULT {'ok'::mood|'sad'}) RETURNS text RETURN concat({m::text|s::mood|m::int|abs(m)}, s)
    CREATE OR REPLACE PROCEDURE pr(m mood) BEGIN ATOMIC {INSERT INTO log VALUES (1, m)|UPDATE log SET note = m}; END
    CREATE OR REPLACE TRIGGER g BEFORE INSERT ON log FOR EACH ROW WHEN (NEW.note = {'ok'|'sad'}::mood::text) EXECUTE FUNCTION stamp()
    CREATE DOMAIN lower_mood AS mood CHECK (VALUE::text > 'a')
    {DROP {|MATERIALIZED }VIEW {v|w}|DROP POLICY {y|z} ON t|ALTER POLICY {y|z} ON t TO ann|ALTER TABLE t RENAME ms TO moods}
stored_use:
    TABLE {v|w}
    TABLE {v|w}
    REFRESH MATERIALIZED VIEW {v|w}
    {INSERT INTO log DEFAULT VALUES RETURNING *|INSERT INTO log VALUES (5, 'ok') RETURNING id|CALL pr('happy')|TABLE log}
    SELECT {f('sad')|f('ok', 'happy')|'ok'::mood::lower_mood}
    SET LOCAL ROLE ann; SELECT set_config('my.ids', array_agg(id ORDER BY id)::text, true) FROM t; RESET ROLE

rendering:
    SELECT id, {to_json|to_jsonb|json_build_array|jsonb_build_array}(@rendered)::jsonb FROM t
    SELECT {json_agg|jsonb_agg}({DISTINCT {m|n|p|ROW(m, n)|ARRAY[m]}|m ORDER BY id|DISTINCT m ORDER BY m DESC})::jsonb FROM t
    SELECT {json|jsonb}_object_agg({|DISTINCT }id, {m|p})::jsonb FROM t
    SELECT id, {m \x7c\x7c '!'::text|'!'::text \x7c\x7c n|quote_literal(m)|quote_nullable(n)|concat(m, p)|ms::text[]|ARRAY[s]::mood[]|@converted} FROM t
    CREATE OR REPLACE FUNCTION pl(k int) RETURNS text LANGUAGE plpgsql AS 'DECLARE r record; x text; xs text[]; BEGIN SELECT {*|m, n|ms, 1 AS one} INTO r FROM t WHERE id = k; {x = to_jsonb(r)|x = row_to_json(r)::jsonb|SELECT ''low''::level INTO x|x = (enum_range(NULL::level))[k]|xs = enum_range(NULL::level); x = xs[k]}; RETURN x; END'; SELECT id, pl(id) FROM t WHERE m IS NOT NULL
rendered:
    {m|n|ms|p|t|ROW(m, 1)|ARRAY[p]|ARRAY[ROW(n)]|(SELECT m)}
rendering_cast:
    CREATE CAST {(mood AS json) WITH FUNCTION wrap|(mood AS text) WITH FUNCTION label{| AS ASSIGNMENT}|(text AS mood) WITH FUNCTION parse}

operator_change:
    CREATE OPERATOR {= (FUNCTION = alike|= (FUNCTION = alike|<> (FUNCTION = unlike|>= (FUNCTION = alike|< (FUNCTION = unlike}, LEFTARG = mood, RIGHTARG = mood)
    DROP OPERATOR {=|<>|>=} (mood, mood){| CASCADE}
    {CREATE {|MATERIALIZED }VIEW {v|w} AS SELECT id, @implied AS x FROM t|DROP {|MATERIALIZED }VIEW {v|w}}
    CREATE POLICY {y|z} ON t USING (m {|NOT }IN (@feeling, @feeling))
implying:
    SELECT id, @implied FROM t
    SELECT id FROM t WHERE @implied_test
    TABLE {v|w}
    SET LOCAL ROLE ann; SELECT set_config('my.ids', array_agg(id ORDER BY id)::text, true) FROM t; RESET ROLE
implied:
    {@implied_test|@implied_test|CASE m WHEN @feeling THEN 1 WHEN @feeling THEN 2 END|nullif(m, @feeling)}
implied_test:
    m {|NOT }IN ({@feeling|@feeling, @feeling|@feeling, @feeling, NULL})
    m {IS {|NOT }DISTINCT FROM @feeling|{|NOT }BETWEEN {|SYMMETRIC }@feeling AND @feeling}
    m {IN|NOT IN|= ALL|<> ANY|>= ANY} (SELECT n FROM t u WHERE u.id {= 1|< 4|= t.id|> 9})
feeling:
    {'sad'|'ok'|'happy'|n}

made:
    CREATE {|UNIQUE }INDEX {i|j} ON t ({s|size(m)|lower(s), id}){| WHERE size(n) > 2}
    CREATE VIEW {v|w} AS SELECT {id, s|size(m)|NULL::tagged AS x|nextval('seq')} FROM t
    CREATE {SEQUENCE seq{| OWNED BY log.id}|DOMAIN dom AS {int|mood}{| NOT NULL}{| CHECK (VALUE IS NOT NULL)}|TYPE span AS RANGE (subtype = int)}
    CREATE TABLE {kid () INHERITS (item)|other.u (k {serial|int REFERENCES t|dom|int GENERATED ALWAYS AS IDENTITY}, m mood{| NOT NULL})}
    ALTER TABLE log {ADD CONSTRAINT c {CHECK (id > 0)|UNIQUE (id)|FOREIGN KEY (id) REFERENCES t}|DROP CONSTRAINT c|ALTER id SET DEFAULT {size('ok')|nextval('seq')}|ALTER note {SET|DROP} NOT NULL}
    CREATE {TRIGGER g BEFORE INSERT ON log FOR EACH ROW EXECUTE FUNCTION stamp()|POLICY y ON t USING (size(m) > 2)|STATISTICS st ON id, s FROM t}
    CREATE COLLATION named (locale = '{C|POSIX}')
    DROP {FUNCTION {size|stamp}|SEQUENCE seq|DOMAIN dom|TYPE {span|tagged}|VIEW {v|w}|INDEX {i|j}|TABLE {kid|other.u}}{| CASCADE}
    GRANT {SELECT|UPDATE (id)|ALL} ON {t|log|item} TO {ann|team|PUBLIC}
account:
    SELECT pg_describe_object(classid, objid, objsubid), min(deptype::text) FROM pg_depend WHERE (refclassid, refobjid) = (@referenced) AND classid <> 'pg_trigger'::regclass AND pg_describe_object(classid, objid, objsubid) !~ '^(type .*\[|toast)' AND (classid, objid) NOT IN (SELECT tableoid, oid FROM pg_constraint WHERE contype = 'n' AND conrelid > 0) GROUP BY 1
    SELECT table_name, constraint_type, {count(*)|min(is_deferrable)|min(enforced)} FROM information_schema.table_constraints WHERE table_schema IN OWN GROUP BY 1, 2
    SELECT DISTINCT check_clause FROM information_schema.check_constraints WHERE constraint_name !~ '^lower_mood' AND constraint_schema IN OWN
    SELECT {domain_name, count(*) FROM information_schema.domain_constraints WHERE domain_schema|table_name, count(*) FROM information_schema.{key_column_usage|constraint_column_usage} WHERE table_schema} IN OWN GROUP BY 1
    SELECT table_name, column_name, udt_name, domain_name, is_nullable, is_identity, is_generated, generation_expression FROM information_schema.columns WHERE table_schema IN OWN
    SELECT has_table_privilege('ann', c.oid, '{SELECT|UPDATE|TRIGGER}'), has_any_column_privilege('ann', c.oid, 'UPDATE'), relname, pg_stat_get_numscans(c.oid) >= 0, relpages >= 0 FROM pg_class c WHERE relnamespace::regnamespace::text IN OWN AND relkind = 'r'
    SELECT id, {enum_send(m)|textsend(s)|int4send(id)|range_send(int4range(id, 9))|numeric_send(id / 8.0)|point_send(point(id, 1))} FROM t
referenced:
    'pg_proc'::regclass, to_regproc('{size|stamp}')
    'pg_class'::regclass, to_regclass('{seq|log|item}')
    'pg_type'::regclass, to_regtype('{dom|tagged}')

newer_constraint:
    ALTER TABLE item ADD CONSTRAINT {c|d} {NOT NULL {n|s}{| NOT VALID}|CHECK (n > 0) NOT ENFORCED|FOREIGN KEY (n) REFERENCES t NOT ENFORCED}
    ALTER TABLE item {{DROP|VALIDATE} CONSTRAINT {c|d}|ADD g int GENERATED ALWAYS AS (n * 2) {VIRTUAL|STORED}|DROP g}
    CREATE DOMAIN needed AS int{| NOT NULL| CONSTRAINT c NOT NULL}
    ALTER DOMAIN needed {{SET|DROP} NOT NULL|ADD CONSTRAINT {c|d} {NOT NULL|CHECK (VALUE > 0)}|DROP CONSTRAINT {c|d|needed_not_null}|RENAME CONSTRAINT {c|needed_not_null} TO d}
    SELECT conname, contype, convalidated, conenforced, pg_get_constraintdef(oid) FROM pg_constraint WHERE contypid = to_regtype('needed') OR conrelid = 'item'::regclass
    SELECT constraint_name, constraint_type, enforced FROM information_schema.table_constraints WHERE table_name = 'item'

shadow:
    CREATE FUNCTION {public|other}.{to_bin(int)|to_oct(int)|to_bin(numeric)|casefold(text)|array_reverse(int[])} RETURNS text IMMUTABLE RETURN 'own'
    DROP FUNCTION {public|other}.{to_bin(int)|to_oct(int)|casefold(text)}{| CASCADE}
    SET LOCAL search_path = {public|public, pg_catalog|public, other, pg_catalog|other, pg_catalog, public}
    {CREATE VIEW public.{v|w} AS SELECT id, @newer_call AS x FROM t|DROP VIEW {v|w}|ALTER TABLE log ALTER note SET DEFAULT {to_bin|to_oct}(9)}
    SELECT id, @newer_call FROM t
    {TABLE {v|w}|INSERT INTO log DEFAULT VALUES RETURNING note}
newer_call:
    {||pg_catalog.|public.}{to_bin(id)|to_oct(id)|to_bin(id::int2)|to_bin(1.5)|casefold(s COLLATE "C")|array_reverse(ARRAY[id, 0])}::text

copy:
    COPY item (id, n, s) FROM STDIN (FORMAT csv{|, ON_ERROR {ignore|stop}|, ON_ERROR ignore, REJECT_LIMIT {1|2}|, ON_ERROR ignore, LOG_VERBOSITY {verbose|silent}}{|, DEFAULT 'D'}{||, FORCE_NULL *|, FORCE_NOT_NULL *})@line@line{|@line}
    {TABLE item|DELETE FROM item RETURNING old.*|DELETE FROM item}
line:
    \x0a{1|2|3|4|5|6|7|8|9|x},{1|2|0x1F|1_000|D|D||""|bad},{a|b|D|""||long}
newer_syntax:
    SELECT {0x1F|0o17|0b101|1_000|1_0.2_5|0x_FF|'0b11'::int|'1_0'::numeric|0xFFFFFFFFFF} {+|*} id FROM (SELECT id FROM t)
    SELECT id, {JSON_SERIALIZE(JSON_OBJECT('s': s, 'm': m) RETURNING {text|bytea})|JSON_SCALAR({id|s})|JSON('[' \x7c\x7c id \x7c\x7c ']'{| WITH UNIQUE KEYS})|JSON_ARRAY(SELECT s)} FROM t
    SELECT JSON_OBJECTAGG({id|coalesce(s, 'ok')}: {m|s} {NULL|ABSENT} ON NULL{| WITH UNIQUE KEYS} RETURNING jsonb) FROM t WHERE id {< 3|> 1}
    CREATE VIEW {v|w} AS SELECT id, {0x10 + id|JSON_OBJECT('s': s ABSENT ON NULL)::text|s IS JSON|JSON_VALUE(to_jsonb(p), '$.tag' DEFAULT 'none' ON EMPTY)|timestamp '2020-01-01' AT LOCAL} AS x FROM (SELECT * FROM t)
    {TABLE {v|w}|DROP VIEW {v|w}}
    {GRANT team TO ann WITH INHERIT {TRUE|FALSE}, SET {TRUE|FALSE}|REVOKE {|INHERIT OPTION FOR |SET OPTION FOR }team FROM ann|GRANT MAINTAIN ON item TO team}
    SELECT pg_has_role('ann', 'team', '{USAGE|SET|MEMBER}'), has_table_privilege('ann', 'item', 'MAINTAIN')

locale:
    CREATE COLLATION {one|two} (locale = '{en_US|de_DE|sv_SE}.UTF-8')
    CREATE TABLE spelled (w text COLLATE {one|two|"en_US.utf8"}{| UNIQUE}); INSERT INTO spelled VALUES ('z'), ('ä'), ('B'), ('a')
    {INSERT INTO spelled VALUES ('{A|ö|b}')|SELECT array_agg(w ORDER BY w), max(w) FROM spelled|SELECT w FROM spelled WHERE w < '{b|Z}'|DROP TABLE spelled}
graph:
    SELECT create_graph('g')
    SELECT * FROM cypher('g', $$ CREATE (:V \x7bn: {1|2|3}, s: '{ab|Bc}', l: [1, {2|3}]\x7d)-[:E]->(:V \x7bn: {4|5}\x7d) $$) r (x agtype)
    SELECT * FROM cypher('g', $$ MATCH (a:V){|-[:E]->(b)} {|WHERE a.s {STARTS WITH 'a'|=~ 'B.'|CONTAINS 'c'} }RETURN @graph_value $$) r (x agtype)
    CREATE VIEW {v|w} AS SELECT * FROM cypher('g', $$ MATCH (a:V) RETURN @graph_value $$) r (x agtype)
    TABLE {v|w}
graph_value:
    {a.n ^ 2|a.n % 2|a.l[0..1]|a \x7b.n, .s\x7d|COUNT \x7b (a)-[]->() \x7d|a.n::float|toStringList(a.l)|reverse(a.s)|split(a.s, 'b')|2 IN a.l|keys(a)}
""".replace(" OWN", f" {OWN}")

RULES = read_rules(TEXT)
TOPICS = {"casts": ("cast_change", "stored_cast", "stored_use"), "rendering": ("rendering", "rendering", "rendering_cast"),
          "operators": ("operator_change", "implying"), "catalog": ("made", "account")}
TOPICS_UNSHARDED = {}
TOPICS_18 = {"constraints": ("newer_constraint", "account"), "shadows": ("shadow",), "syntax": ("copy", "newer_syntax")}
# The reference has no graphs, and its machine may lack the locales.
TOPICS_OWN = {"locales": ("locale",), "graphs": ("graph",)}
# PostgreSQL's dump of these loses the cast's function or the user's operator, and ours keeps it.
LOST_IN_DUMPS = intended("spelled-out-definitions") and r"^DROP CAST|VIEW .*(CASE m |nullif|DISTINCT FROM)"
