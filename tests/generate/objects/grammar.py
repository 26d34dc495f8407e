# SPDX-License-Identifier: Apache-2.0
"""The statements about objects, as templates. Names come from small pools, so that statements meet.

`{a|b}` stands for one of its alternatives, and `@rule` for a line of that rule. `\\x7c` is a literal `|`, and
likewise for other characters.

Two faults of PostgreSQL are avoided. It caches a table's publications until the commit, unless the table is altered
(`@forget`). Its DROP OWNED leaves the privileges that the current role could not revoke.
"""

from differences import intended

SETUP = """
CREATE ROLE ann; CREATE ROLE bob; CREATE ROLE team; CREATE SCHEMA other; SET search_path = public, other;
GRANT ALL ON SCHEMA public, other TO team;
CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE TYPE pair AS (a int, b text); CREATE DOMAIN dom AS int CHECK (VALUE > 0);
CREATE TABLE t (id int PRIMARY KEY, n int DEFAULT 1, s text UNIQUE, m mood, p pair, d dom);
CREATE TABLE u (id int REFERENCES t, k numeric(6,2) CHECK (k > 0), tags text[], at timestamptz, j jsonb);
CREATE INDEX i ON u (id); CREATE SEQUENCE seq; CREATE VIEW v AS SELECT id, n, s FROM t WHERE n > 0;
CREATE MATERIALIZED VIEW mv AS SELECT id, n FROM t;
INSERT INTO t VALUES (1, 1, 'a', 'ok', (1, 'x'), 1), (2, 2, 'b', 'sad', NULL, 2), (3, NULL, NULL, NULL, (3, NULL), NULL);
INSERT INTO u VALUES (1, 1.5, '{a,b}', '2020-01-01', '{"a": 1}'), (2, 2, '{}', NULL, '[1]');
CREATE FUNCTION f(x int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT x + 1';
CREATE FUNCTION plus(a int, b int) RETURNS int IMMUTABLE STRICT RETURN a + b;
CREATE FUNCTION minus(a int, b int) RETURNS int IMMUTABLE STRICT RETURN a - b;
CREATE FUNCTION tg() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE PROCEDURE pr(INOUT x int) LANGUAGE sql AS 'SELECT x * 2';
CREATE AGGREGATE agg(int) (SFUNC = plus, STYPE = int);
CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION tg();
CREATE FUNCTION wide(bigint) RETURNS text IMMUTABLE RETURN 'bigint';
CREATE FUNCTION many(int, VARIADIC bigint[]) RETURNS text IMMUTABLE RETURN 'many';
CREATE FUNCTION named(a bigint, b int DEFAULT 0) RETURNS text IMMUTABLE RETURN 'named';
CREATE FUNCTION draw() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN nextval(''seq''); END';
CREATE POLICY y ON t USING (n > 1); CREATE PUBLICATION pub; CREATE COLLATION coll (provider = icu, locale = 'de');
CREATE EXTENSION file_fdw; CREATE SERVER srv FOREIGN DATA WRAPPER file_fdw;
CREATE FOREIGN TABLE ft (a int, b text) SERVER srv OPTIONS (filename '/dev/null', format 'csv');
"""

OWN = "IN (SELECT oid FROM pg_namespace WHERE nspname IN ('public', 'other', 'extra'))"
MISSING = intended("extension-functions") and "^(querytree\\x7c_intbig_\\x7cltree_gist_\\x7cfile_fdw\\x7cpostgres_fdw)"
NOT_MISSING = f"proname !~ '{MISSING}' AND NOT 'internal'::regtype = ANY (proargtypes)"
# PostgreSQL runs the script of an extension with this search path.
IN_SCRIPT = intended("extension-scripts") and "(current_setting(''search_path'') LIKE ''%, pg_temp'')"
IN_REFRESH = intended("refresh-statements") and "(current_query() LIKE ''REFRESH % CONCURRENTLY %'' AND tg_tag NOT LIKE ''REFRESH %'')"
NOT_A_COPY = intended("referenced-partitions") and "(contype <> 'f' OR conparentid = 0)"
# Of several sequences that a column owns, PostgreSQL names the one whose row happens to come first in pg_depend.
HAS_ONE_SEQUENCE = ("NOT EXISTS (SELECT FROM pg_depend JOIN pg_sequence ON seqrelid = objid WHERE refobjsubid > 0 "
                    "GROUP BY refobjid, refobjsubid HAVING count(*) > 1)")

PUBLISHABLE = ("t", "u", "w", "doc", "big", "kid", "side", "grandkid", "seen", "names", "node", "page", "spans", "one", "two",
               "typed", "low", "high")
FORGET = "; ".join(f"ALTER TABLE IF EXISTS {table} RESET (fillfactor)" for table in PUBLISHABLE)

TEXT = r"""
role:
    {ann|bob|team}
grantee:
    {ann|bob|team|PUBLIC}
cascade:
    {| CASCADE}
table:
    {t|t|u|w}
relation:
    {t|u|v|mv|w}
function:
    {f(int)|f(int)|h(int)|plus(int, int)}
object:
    {TABLE @table|VIEW v|MATERIALIZED VIEW mv|SEQUENCE seq|TYPE mood|TYPE pair|DOMAIN dom|FUNCTION @function}
    {PROCEDURE pr|AGGREGATE agg(int)|ROUTINE f(int)|FOREIGN TABLE ft|COLLATION coll}
type:
    {int|bigint|text|varchar(5)|numeric(6,2)|mood|pair|dom|int[]|timestamptz|jsonb|bool}

routine:
    CREATE {|OR REPLACE }FUNCTION {f|h}(x int) RETURNS int @options @body
    CREATE {|OR REPLACE }FUNCTION h(x int, y int {DEFAULT 2|= 3|DEFAULT f(1)}) RETURNS int @options RETURN x * y
    CREATE {|OR REPLACE }FUNCTION h(x text) RETURNS {text|varchar(3)|name} LANGUAGE sql AS 'SELECT upper(x)'
    CREATE {|OR REPLACE }FUNCTION many(VARIADIC xs {int[]|anyarray|numeric[]}) RETURNS int LANGUAGE sql AS 'SELECT cardinality(xs)'
    CREATE {|OR REPLACE }FUNCTION split(x int, OUT a int, OUT {b|c} text) {|RETURNS record|RETURNS SETOF record} LANGUAGE sql AS 'SELECT x, x::text'
    CREATE {|OR REPLACE }FUNCTION split(x int) RETURNS {TABLE (a int, b text)|pair|SETOF pair|record|SETOF record} {LANGUAGE sql AS 'SELECT id, s FROM t WHERE id = x'|BEGIN ATOMIC SELECT id, s FROM t WHERE id >= x ORDER BY id; END}
    CREATE {|OR REPLACE }FUNCTION same(x {anyelement|anynonarray}, y anyelement) RETURNS {anyelement LANGUAGE sql AS 'SELECT coalesce(x, y)'|anyarray LANGUAGE sql AS 'SELECT ARRAY[x, y]'}
    CREATE {|OR REPLACE }FUNCTION same(x anycompatible, y anycompatible) RETURNS anycompatible LANGUAGE plpgsql AS 'BEGIN RETURN greatest(x, y); END'
    CREATE {|OR REPLACE }FUNCTION cell(x t.id%TYPE) RETURNS {t.s%TYPE LANGUAGE sql AS 'SELECT s FROM t WHERE id = x'|t LANGUAGE sql AS 'SELECT * FROM t WHERE id = x'|void LANGUAGE sql AS 'UPDATE t SET n = 9 WHERE id = x'}
    CREATE {|OR REPLACE }PROCEDURE pr({INOUT x int|x int, OUT y int}) {LANGUAGE sql AS 'UPDATE t SET n = x WHERE id = 1 RETURNING n'|BEGIN ATOMIC DELETE FROM u WHERE id = x; INSERT INTO u (id) VALUES (x) RETURNING id; END|LANGUAGE plpgsql AS 'BEGIN NULL; END'}
    CREATE {|OR REPLACE }FUNCTION described(r t) RETURNS text RETURN r.s
    CREATE {|OR REPLACE }FUNCTION paired() RETURNS pair RETURN {ROW(1, 'a')|'(1,a)'}::pair
    ALTER {FUNCTION|ROUTINE} @function {@option|RESET ALL|RESET search_path|SET search_path FROM CURRENT|ROWS 5}
    ALTER {TYPE pair ADD ATTRIBUTE|TABLE t ADD} z int
    CREATE {|OR REPLACE }AGGREGATE {agg|total}(int) (SFUNC = plus, STYPE = int{|, INITCOND = '5'|, FINALFUNC = f|, MSFUNC = plus, MINVFUNC = minus, MSTYPE = int}{|, COMBINEFUNC = plus}{|, PARALLEL = SAFE})
    CREATE {|OR REPLACE }AGGREGATE total({text|anycompatible}) (SFUNC = {textcat, STYPE = text|array_append, STYPE = anycompatiblearray})
    CREATE OPERATOR {###|<+>} (FUNCTION = {plus, LEFTARG = int|minus, LEFTARG = int|f}, RIGHTARG = int)
    CREATE FUNCTION rank_of(mood) RETURNS int RETURN length($1::text); CREATE CAST (mood AS int) WITH FUNCTION rank_of(mood){| AS ASSIGNMENT| AS IMPLICIT}
    CREATE CAST (pair AS {json|int}) WITH INOUT
    CREATE FUNCTION json_of(mood) RETURNS json RETURN to_json(length($1::text)); CREATE CAST (mood AS json) WITH FUNCTION json_of(mood); SELECT {to_json|to_jsonb|json_build_array|json_agg}({m|ARRAY[m, NULL]|ROW(m, 1)|ARRAY[ROW(m)]}) FROM unnest(enum_range(NULL::mood)) m
    DROP {OPERATOR {|IF EXISTS }### (int, int)|OPERATOR <+> (NONE, int)|CAST {|IF EXISTS }(mood AS int)|AGGREGATE total(int)|FUNCTION {|IF EXISTS }{h|split|same|many|cell|f}|PROCEDURE pr}@cascade
    CREATE {|OR REPLACE }TRIGGER {g|g2} {BEFORE|AFTER} {INSERT|UPDATE OF n, s|INSERT OR UPDATE} ON t FOR EACH ROW {|WHEN (NEW.n > f(1)) }EXECUTE FUNCTION tg({|'a', 1})
    ALTER TABLE t {ENABLE ALWAYS|ENABLE REPLICA|DISABLE} TRIGGER g
options:
    {|@option|IMMUTABLE STRICT|STABLE PARALLEL SAFE COST 7}
option:
    {STABLE|VOLATILE|STRICT|CALLED ON NULL INPUT|SECURITY DEFINER|SECURITY INVOKER|LEAKPROOF|COST 3|PARALLEL RESTRICTED|SET work_mem = '8MB'|SET search_path = other, public}
body:
    {RETURN x * 2|LANGUAGE sql AS 'SELECT $1 % 2'|RETURN (SELECT n FROM t WHERE id = x)|LANGUAGE sql AS 'SELECT ''x''::text'}
    {BEGIN ATOMIC SELECT max(id) + x FROM t; END|LANGUAGE plpgsql AS 'BEGIN RETURN x - 1; END'}
call:
    SELECT {f|h}({1|NULL|x => 2|1, y => 5|'3'|1.5|n|s}) FROM t
    SELECT many({1|1, 2|VARIADIC ARRAY[1, 2, 3]|1, 2.5}), same({1, 2|NULL, 'a'::text|1, 2.5})
    SELECT same({n, id|s, s|m, m|n, 2.5}) FROM t
    SELECT {t.described FROM t|(t).described FROM t|x.described FROM u x}
    SELECT paired()
    SELECT {* FROM split(2)|split(1)|* FROM split(2) AS (a int, b text)|cell(1)|(cell(2)).s|* FROM t, LATERAL split(id)}
    CALL pr({3|x => 1|2, NULL})
    SELECT {agg|total}({n ORDER BY id|DISTINCT n|s ORDER BY id}){| FILTER (WHERE id > 1)} FROM t
    SELECT id, {agg|total}(n) OVER (ORDER BY id{| ROWS 1 PRECEDING}) FROM t
    SELECT {n ### id|n <+> 2|<+> n|m::int|m + 1|abs(m)|sum(m) OVER ()|n OPERATOR(public.###) 1} FROM t
    SELECT {pg_get_functiondef(oid)|pg_get_function_result(oid)} FROM pg_proc WHERE pronamespace OWN AND prokind <> 'a' AND prolang <> 13 AND proname !~ '^span'
    SELECT oid::regprocedure, pg_get_function_arguments(oid), pg_get_function_identity_arguments(oid), prokind, provolatile, proisstrict, prosecdef, proconfig FROM pg_proc WHERE pronamespace OWN AND prolang <> 13
    SELECT oid::regprocedure, prolang, probin, prorettype::regtype, provolatile, proisstrict, proparallel FROM pg_proc WHERE pronamespace OWN AND prolang = 13 AND NOT_MISSING
    SELECT pg_get_triggerdef(oid{|, true}), tgenabled FROM pg_trigger WHERE NOT tgisinternal
    SELECT aggtransfn, aggfinalfn, agginitval FROM pg_aggregate WHERE aggfnoid::oid > 16383

standard_body:
    CREATE OR REPLACE FUNCTION early(x int, q pair) RETURNS text {RETURN @early|BEGIN ATOMIC SELECT @early; END}
    CREATE OR REPLACE FUNCTION early(x int, q pair) RETURNS text BEGIN ATOMIC @early_write; SELECT string_agg(r::text, ' ' ORDER BY id) FROM (SELECT * FROM t) r; END
early:
    {wide(x)|round(x)::text|'ok'::mood::text|'01/02/2020'::date::text|q.b|nextval('seq')::text|ROW(q.*)::text}
    (SELECT {max(s)|count(*)::text} FROM {t|public.t|t NATURAL JOIN u} WHERE {m = 'ok'|n = x|(p).b = q.b})
early_write:
    {UPDATE t SET m = 'ok', n = x WHERE id = 2|DELETE FROM u WHERE id = x|INSERT INTO t (id, m) VALUES (x + 2, 'ok') ON CONFLICT (id) DO UPDATE SET n = t.n + x}
    MERGE INTO t USING u ON t.id = u.id WHEN MATCHED AND m = 'ok' THEN UPDATE SET n = x WHEN NOT MATCHED THEN DO NOTHING
later_change:
    CREATE FUNCTION {wide(int) RETURNS text IMMUTABLE RETURN 'int'|round(int) RETURNS float8 IMMUTABLE RETURN 7}
    ALTER TYPE {mood RENAME VALUE {'ok' TO 'fine'|'sad' TO 'ok'}|mood RENAME TO feeling|pair RENAME ATTRIBUTE b TO c|pair ADD ATTRIBUTE z int}
    ALTER TABLE t {ADD x int DEFAULT 2|ADD q text|RENAME {n|m|s} TO {x|other_name}|RENAME TO t2|SET SCHEMA other}
    {SET DateStyle = 'ISO, DMY'|CREATE TABLE public.t (id int)|ALTER SEQUENCE seq RENAME TO seq2|ALTER FUNCTION wide(bigint) RENAME TO wider}
    DROP {FUNCTION wide(bigint)|SEQUENCE seq}
early_call:
    SELECT early(1, {NULL|'(1,x)'})

overloaded:
    {wide(n)|round(n)::text|(n + 0.5)::text|array_length(ARRAY[n], 1)::text|wide(length(wide(n)))|many(n, 2)|many(1, n, n)|named(a => n)}
caller:
    CREATE {OR REPLACE VIEW|MATERIALIZED VIEW} caller AS SELECT @overloaded AS x FROM t
    ALTER TABLE t ADD CHECK (@overloaded <> '7')
    CREATE {INDEX ON t (id) WHERE|POLICY caller ON t USING} (@overloaded <> '7')
    CREATE OR REPLACE FUNCTION caller(n int, d text DEFAULT wide(1)) RETURNS text RETURN @overloaded
overload:
    CREATE FUNCTION {wide(int) RETURNS text|round(int) RETURNS float8|array_length(int[], int) RETURNS int} IMMUTABLE RETURN '7'
    CREATE FUNCTION {many(int, int)|many(int, bigint)|named(a int)} RETURNS text IMMUTABLE RETURN '7'
    CREATE FUNCTION sum_of(int, numeric) RETURNS numeric IMMUTABLE RETURN 7; CREATE OPERATOR + (LEFTARG = int, RIGHTARG = numeric, FUNCTION = sum_of)
caller_use:
    SELECT {pg_get_viewdef('caller')|pg_get_function_sqlbody('caller'::regproc)|caller(1)|* FROM caller}
    SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 't'::regclass AND contype = 'c'
    SELECT pg_get_expr(indpred, indrelid) FROM pg_index WHERE indrelid = 't'::regclass
    SELECT qual FROM pg_policies WHERE policyname = 'caller'
    UPDATE t SET n = n

effect:
    SELECT g, x{|, @draw} FROM generate_series(1, 2) g{, LATERAL @drawn| LEFT JOIN LATERAL @drawn ON {x % 2 = 0|false}}{| LIMIT 2| LIMIT 4}
    INSERT INTO u (k, j) SELECT x, to_jsonb(@draw) FROM generate_series(1, 2) g, LATERAL @drawn RETURNING k, j
    {WITH w AS (SELECT @draw AS x FROM generate_series(1, 9))|WITH RECURSIVE w (x) AS (SELECT @draw UNION ALL SELECT @draw FROM w)} SELECT x{|, @draw} FROM w LIMIT 3
    @lazy {SELECT x, @window FROM w|SELECT x, @window, @draw FROM w|SELECT * FROM (SELECT x, @window AS y FROM w) q WHERE x % 2 = 0} LIMIT {3|(SELECT 2)}{| OFFSET 1}
    DECLARE c CURSOR FOR @lazy SELECT x, @window FROM w; FETCH {1|3} c; CLOSE c
    @draws; SELECT {draws()|draws(), draws()|draws(), generate_series(1, 2)|g, draws() FROM generate_series(1, 3) g|* FROM (SELECT draws() x) q WHERE x % 2 = 0} LIMIT {1|3|(SELECT 5)}{| OFFSET 2}
    @draws; DECLARE c CURSOR FOR SELECT {draws()|g, draws() FROM generate_series(1, 3) g}; FETCH {1|5} c; CLOSE c
    SELECT last_value FROM seq
lazy:
    {WITH w AS (SELECT @draw AS x FROM generate_series(1, 9))|WITH RECURSIVE w (x) AS (SELECT @draw UNION ALL SELECT @draw FROM w)}
window:
    {row_number()|lag(x)|lead(x)|lead(x, (x % 3)::int)|first_value(x)} OVER ()
    {sum(x)|count(*) FILTER (WHERE x % 3 = 0)|last_value(x)} OVER (ROWS {1 PRECEDING|UNBOUNDED PRECEDING|BETWEEN CURRENT ROW AND 2 FOLLOWING})
draws:
    CREATE OR REPLACE FUNCTION draws() RETURNS SETOF bigint LANGUAGE sql {|SECURITY DEFINER }AS 'SELECT draw() FROM generate_series(1, {4|9})'
draw:
    {nextval('seq')|nextval('seq')|draw()}
drawn:
    (SELECT @draw AS x FROM generate_series(g, 4){|| WHERE @draw > 0| LIMIT 3}) s

extension:
    SET LOCAL client_min_messages = warning; CREATE EXTENSION IF NOT EXISTS ltree; CREATE EXTENSION IF NOT EXISTS intarray; CREATE EXTENSION IF NOT EXISTS fuzzystrmatch; RESET client_min_messages; {@tree|@tree|@forest|@integers|@fuzzy}
label:
    {a|a|b|ab|A|a_b|b_ab|0|é}
path:
    {|@label|@label.@label|@label.@label.@label|a.b.@label.@label.@label}
path_word:
    @label{||||*|%|\x40|\x40%*}
path_level:
    {*|*|@path_word|@path_word|!@path_word|@path_word\x7c@path_word}{||||\x7b{0|1|2|,|1,|,2|1,3|2,1}\x7d}
path_pattern:
    {@path_level|@path_level.@path_level|a.@path_level.*|@path_level.@path_level.@path_level}
path_query:
    {@path_word|@path_word|!@path_word|(@path_query) & @path_word|@path_word \x7c @path_query|!(@path_query)}
path_test:
    {{\x40>|<\x40|=|<|>=} '@path'::ltree|~ '@path_pattern'::lquery|\x40 '@path_query'::ltxtquery|? ARRAY['@path_pattern', '@path_pattern']::lquery[]}
position:
    {0|1|2|3|-1|-2|-4|7}
tree:
    SELECT {'@path_pattern'::lquery|'@path_query'::ltxtquery|'@path{|.|..a| }'::ltree}
    SELECT '@path'::ltree @path_test, '@path'::ltree @path_test
    SELECT ARRAY['@path', '@path']::ltree[] {{\x40>|<\x40|?\x40>|?<\x40} '@path'::ltree|{~|?~} '@path_pattern'::lquery|{\x40|?\x40} '@path_query'::ltxtquery}
    SELECT {subpath('@path', @position{|, @position})|subltree('@path', @position, @position)|index('@path', '@path'{|, @position})|nlevel('@path')}
    SELECT {lca('@path', '@path'{|, '@path'})|lca(ARRAY['@path', '@path']::ltree[])|'@path'::ltree \x7c\x7c '@path'{::text|::ltree}}
forest:
    DROP TABLE IF EXISTS node; CREATE TABLE node AS SELECT concat_ws('.', a, b, c)::ltree AS p FROM unnest(ARRAY[NULL, 'a', 'b', 'ab']) a, unnest(ARRAY[NULL, 'a', 'b', 'A', 'a_b']) b, unnest(ARRAY[NULL, 'a', '0', 'é']) c, generate_series(1, 3); CREATE INDEX ON node USING {gist|gist|btree} (p); ANALYZE node
    SELECT string_agg(DISTINCT p::text, ' '), (array_agg(p ORDER BY p))[{1|7|30}] FROM node WHERE p @path_test
    SELECT count(*) FROM node WHERE p @path_test
integer_list:
    '\x7b{|1|3,1,2|2,2,-5,2,7|1,2,3,4,5}\x7d'::int[]
integer_query:
    {1|2|-5|!7|(@integer_query) & 2|3 \x7c @integer_query|!(@integer_query)}
integers:
    SELECT {sort|sort_desc|uniq|icount}(@integer_list), sort(@integer_list, '{asc|DESC|up}'), idx(@integer_list, 2), subarray(@integer_list, @position{|, @position})
    SELECT _int_same(@integer_list, @integer_list), @integer_list {{+|-|\x7c|&|&&|\x40>|<\x40} @integer_list|{+|-|\x7c|#} 2|\x40\x40 '@integer_query'::query_int}, '@integer_query'::query_int
spelling:
    {|Kn|Wh|Ae|X|Sch|Th|Gh|Ps|Wr| }{a|ei|o|ough|y|u|-}{cia|ch|ck|dge|gn|ght|mb|ph|tio|tch|x|ss|w|h|sce|gg|chr|thm}{|e|ed|er|s|ia|w|é}
fuzzy:
    SELECT levenshtein('@spelling', '@spelling'{|, 2, 3, 4}), least(levenshtein_less_equal('@spelling', '@spelling', 3), 4), soundex('@spelling'), difference('@spelling', '@spelling')
    SELECT w, metaphone(w, {3|20}) FROM unnest(ARRAY['@spelling', '@spelling', '@spelling']) w

privilege:
    GRANT @privileges TO @grantee{|| WITH GRANT OPTION}
    GRANT @privileges TO @grantee
    REVOKE {||GRANT OPTION FOR }@privileges FROM @grantee@cascade
    {GRANT @role TO @role{| WITH ADMIN OPTION}|REVOKE {|ADMIN OPTION FOR }@role FROM @role|GRANT pg_{read|write}_all_data TO @role}
    ALTER DEFAULT PRIVILEGES {|FOR ROLE @role }{|IN SCHEMA public }{GRANT @defaults TO|REVOKE @defaults FROM} @grantee
    ALTER ROLE @role {NOINHERIT|INHERIT|CREATEROLE|BYPASSRLS|LOGIN CONNECTION LIMIT 3|PASSWORD 'secret' VALID UNTIL '2099-01-01'|SET work_mem = '8MB'|RESET ALL|IN DATABASE postgres SET search_path = other}
    {CREATE {ROLE|USER} eve{| IN ROLE team| ROLE ann ADMIN bob| CREATEDB}|DROP ROLE {eve|IF EXISTS eve|bob}|ALTER ROLE eve RENAME TO ida}
    {REASSIGN OWNED BY @role TO @role|RESET ROLE; DROP OWNED BY @role@cascade}
    ALTER {@object|SCHEMA other} OWNER TO @role
    {SET ROLE @role|RESET ROLE|RESET ROLE}
    {CREATE TABLE w (id serial)|CREATE FUNCTION h(int) RETURNS int RETURN 1|CREATE SCHEMA extra{| AUTHORIZATION @role}}
    ALTER TABLE t {ENABLE|FORCE} ROW LEVEL SECURITY
privileges:
    {SELECT|INSERT, UPDATE|ALL|SELECT (id), UPDATE (id)|DELETE, TRUNCATE|REFERENCES, TRIGGER} ON @relation
    {{USAGE|SELECT, UPDATE|ALL} ON SEQUENCE seq|EXECUTE ON {FUNCTION @function|PROCEDURE pr}|{USAGE|CREATE} ON SCHEMA other}
    {SELECT ON ALL TABLES|USAGE ON ALL SEQUENCES|EXECUTE ON ALL PROCEDURES} IN SCHEMA public
    {{CONNECT|TEMP|CREATE} ON DATABASE postgres|USAGE ON FOREIGN SERVER srv|USAGE ON {TYPE mood|TYPE pair|DOMAIN dom}}
defaults:
    {SELECT ON TABLES|ALL ON SEQUENCES|EXECUTE ON FUNCTIONS|USAGE ON SCHEMAS|USAGE ON TYPES}
access:
    {SELECT {id|*} FROM @relation|UPDATE {t|v} SET n = 5 WHERE id = 2|DELETE FROM u|SELECT f(1)|CALL pr(1)|LOCK u|SELECT FROM t FOR UPDATE}
    SELECT has_table_privilege('@role', '@relation', '{SELECT|UPDATE, DELETE|SELECT WITH GRANT OPTION}'), has_any_column_privilege('@role', 't', 'UPDATE'), has_column_privilege('@role', 'u', {'id'|1::int2}, 'SELECT')
    SELECT has_sequence_privilege('@role', 'seq', 'USAGE'), has_function_privilege('@role', 'f(int)', 'EXECUTE'), has_schema_privilege('@role', 'other', '{USAGE|CREATE}')
    SELECT has_database_privilege('@role', 'postgres', '{CREATE|TEMP}'), has_server_privilege('@role', 'srv', 'USAGE'), has_type_privilege('@role', 'mood', 'USAGE'), pg_has_role('@role', '@role', '{MEMBER|USAGE}'), row_security_active('t')
    SELECT relname, relowner::regrole, grantor::regrole, grantee::regrole, privilege_type, is_grantable FROM pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner))) WHERE relnamespace OWN AND relkind IN ('r', 'v')
    SELECT defaclrole::regrole, defaclobjtype, unnest(defaclacl)::text FROM pg_default_acl
    SELECT rolname, rolinherit, rolcreaterole, rolcanlogin, rolconnlimit, rolvaliduntil, rolconfig FROM pg_roles WHERE oid > 16383
    SELECT roleid::regrole, member::regrole, admin_option FROM pg_auth_members WHERE member > 16383

definition:
    CREATE {||UNLOGGED }TABLE {|IF NOT EXISTS }w (id {int|serial|int GENERATED {ALWAYS|BY DEFAULT} AS IDENTITY (START 5)}{| PRIMARY KEY}, c @type{| NOT NULL}, e {text COLLATE coll|int DEFAULT @default|int CHECK (@check)|int REFERENCES t MATCH FULL ON DELETE SET NULL|int GENERATED ALWAYS AS (id * 2) STORED}){| WITH (fillfactor = 70)}
    CREATE TABLE w {(LIKE {t|u|v|pair} INCLUDING {ALL|DEFAULTS|COMMENTS|INDEXES})|{|(id, c) }AS SELECT id, s FROM t{| WITH NO DATA}}
    SELECT id, n INTO w FROM t
    CREATE {|UNIQUE }INDEX {|IF NOT EXISTS i2 }ON {t (s {COLLATE "C"|text_pattern_ops|DESC NULLS LAST})|t (lower(s), n) INCLUDE (m)|t (n) WITH (fillfactor = 50) WHERE @check|u USING gin ({tags|j|j jsonb_path_ops})|u USING {hash|brin} (k)|mv (id)}
    ALTER TABLE @table {ADD CHECK (@check){| NOT VALID}|ALTER id SET DEFAULT @default|SET (fillfactor = 60)|RESET (fillfactor)|SET {UN|}LOGGED|REPLICA IDENTITY {FULL|NOTHING|USING INDEX t_pkey}|CLUSTER ON {i|t_pkey}|SET WITHOUT CLUSTER}
    ALTER TABLE t ALTER s SET {STORAGE EXTERNAL|STATISTICS 5|COMPRESSION pglz}
    ALTER INDEX i {SET (fillfactor = 80)|RESET (fillfactor)|RENAME TO i2}
    CREATE {|OR REPLACE }VIEW v{| WITH (security_barrier)} AS SELECT id, n, s{|, m} FROM t WHERE @check{| WITH LOCAL CHECK OPTION}
    ALTER VIEW v {SET (check_option = cascaded)|SET (security_invoker = on)|RESET (check_option)|RENAME COLUMN s TO s2}
    CREATE TRIGGER instead INSTEAD OF {INSERT|UPDATE|UPDATE OR DELETE} ON v FOR EACH ROW EXECUTE FUNCTION tg()
    REFRESH MATERIALIZED VIEW {mv|mv WITH NO DATA|CONCURRENTLY mv}
    {CREATE SEQUENCE {|IF NOT EXISTS }seq2|ALTER SEQUENCE seq} {AS smallint|INCREMENT -2 MINVALUE -5 MAXVALUE 5|START 3 CYCLE MAXVALUE 4|NO MAXVALUE NO CYCLE|OWNED BY t.n|MINVALUE 7}
    ALTER DOMAIN dom {SET DEFAULT @default|ADD CONSTRAINT small CHECK (VALUE < {2|9}){| NOT VALID}|VALIDATE CONSTRAINT small|RENAME CONSTRAINT small TO tiny|DROP CONSTRAINT IF EXISTS small}
    ALTER TYPE mood {ADD VALUE IF NOT EXISTS '{ok|glad}' AFTER 'sad'|RENAME VALUE 'ok' TO 'fine'}
    CREATE COLLATION {|IF NOT EXISTS }coll2 {FROM "C"|FROM coll|(provider = icu, locale = 'sv')}
    CREATE SCHEMA {IF NOT EXISTS extra|extra CREATE TABLE w (id int) CREATE VIEW v AS TABLE w CREATE INDEX ON w (id)}
    ALTER @object {RENAME TO renamed|SET SCHEMA {other|extra}}
    DROP {@object|SCHEMA {other|extra}|INDEX i|TABLE IF EXISTS w, missing|POLICY y ON t|TRIGGER g ON t}@cascade
    COMMENT ON {@object|COLUMN {t.n|v.id|pair.a}|INDEX i|CONSTRAINT u_k_check ON u|TRIGGER g ON t|POLICY y ON t|SCHEMA other|ROLE ann|SERVER srv|PUBLICATION pub} IS {'text'|'text'|NULL}
    {CREATE POLICY y2 ON t {|AS RESTRICTIVE }FOR {SELECT|UPDATE} TO @grantee|ALTER POLICY y ON t} USING ({@check|id IN (SELECT id FROM u)})
    {CLUSTER {u USING i|t USING t_pkey|u}|REINDEX {INDEX i|TABLE t}|ANALYZE {t|u (k)}|TRUNCATE {u|t CASCADE}}
default:
    {1|-1|f(2)|1 + 2 * 3|length('abc')|CASE WHEN true THEN 1 END|'4'::int|coalesce(NULL, 2)}
check:
    {id > 0|id BETWEEN 0 AND 9|id IN (1, 2, 3)|id IS NOT NULL OR id < f(5)|id::text LIKE '_'|NOT id = ANY (ARRAY[7, 8])|id IS DISTINCT FROM 9}
description:
    SELECT relname, relnamespace::regnamespace, relkind, relpersistence, relreplident, reloptions, obj_description(oid, 'pg_class') FROM pg_class WHERE relnamespace OWN
    SELECT attrelid::regclass, attname, format_type(atttypid, atttypmod), attnotnull, attidentity, pg_get_expr(adbin, adrelid), col_description(attrelid, attnum) FROM pg_attribute JOIN pg_class c ON c.oid = attrelid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum) WHERE relnamespace OWN AND relkind IN ('r', 'v', 'f') AND attnum > 0 AND NOT attisdropped
    SELECT conname, pg_get_constraintdef(oid{|, true}), obj_description(oid, 'pg_constraint') FROM pg_constraint WHERE connamespace OWN AND NOT_A_COPY
    SELECT pg_get_indexdef(indexrelid{|, 1, true}), indisclustered, pg_get_expr(indpred, indrelid) FROM pg_index JOIN pg_class c ON c.oid = indrelid WHERE relnamespace OWN
    SELECT pg_get_viewdef('{v|mv}'::regclass{|, true})
    SELECT sequencename, data_type, start_value, min_value, max_value, increment_by, cycle FROM pg_sequences
    SELECT CASE WHEN HAS_ONE_SEQUENCE THEN pg_get_serial_sequence('{w', 'id|t', 'n}') END, to_regclass('@relation'), to_regtype('@type'), to_regprocedure('@function')
    SELECT {pg_table_is_visible('@relation'::regclass)|pg_type_is_visible('@type'::regtype)|pg_function_is_visible('@function'::regprocedure)|pg_relation_is_updatable('@relation', true)|pg_column_is_updatable('@relation', 2::int2, false)}
    SELECT pg_index_has_property('i', '{clusterable|index_scan|backward_scan}'), pg_index_column_has_property('i', 1, '{asc|desc|nulls_first|orderable}')
    SELECT policyname, permissive, roles, cmd, qual FROM pg_policies
    SELECT pg_describe_object(classoid, objoid, objsubid), description FROM pg_description WHERE objoid > 16383 AND description = 'text'
    SELECT table_name, column_name, data_type, is_nullable, column_default, is_updatable FROM information_schema.columns WHERE table_schema = 'public' AND table_name IN ('t', 'u', 'v', 'w')
    SELECT table_name, check_option, is_updatable, is_insertable_into, is_trigger_updatable, is_trigger_insertable_into FROM information_schema.views WHERE table_schema = 'public'
    {TABLE @relation|INSERT INTO w DEFAULT VALUES RETURNING *|UPDATE v SET n = n - 1 RETURNING *}

analysis:
    CREATE TEXT SEARCH CONFIGURATION {words|other.words} ({COPY = {english|russian|simple|words}|PARSER = default})
    CREATE TEXT SEARCH DICTIONARY dict (TEMPLATE = {simple{|, stopwords = english}{|, accept = false}|snowball, language = {english|german}{|, stopwords = german}})
    ALTER TEXT SEARCH CONFIGURATION words {{ADD|ALTER} MAPPING FOR @token WITH {|dict, }{simple|english_stem|dict}|DROP MAPPING {|IF EXISTS }FOR @token}
    ALTER TEXT SEARCH CONFIGURATION words ALTER MAPPING {|FOR @token }REPLACE {simple|english_stem} WITH {dict|french_stem}
    SELECT {to_tsvector|plainto_tsquery|phraseto_tsquery}('words', '{The running foxes|und 12 Häuser at a\x40b.org|well-known über-cats, 2.5}'), 'words'::regconfig
    SELECT cfgname, maptokentype, mapseqno, mapdict::regdictionary FROM pg_ts_config c JOIN pg_ts_config_map ON mapcfg = c.oid WHERE cfgnamespace OWN
    {ALTER @analyzer {SET SCHEMA other|OWNER TO ann}|DROP @analyzer@cascade|COMMENT ON @analyzer IS 'text'}
    CREATE STATISTICS {|IF NOT EXISTS }st {|(ndistinct) |(mcv, dependencies) }ON {id, n|s, n, id|id, k} FROM {t|u|mv}
    {ANALYZE t|ALTER TABLE t {DROP s|RENAME n TO n2}|ALTER STATISTICS st SET STATISTICS 7}
    SELECT pg_get_statisticsobjdef(oid), stxkeys, stxstattarget, stxowner::regrole FROM pg_statistic_ext
    {GRANT USAGE ON LANGUAGE {sql|plpgsql} TO|REVOKE ALL ON LANGUAGE {sql|plpgsql} FROM} @grantee
    SELECT lanname, lanacl, has_language_privilege('@role', oid, 'USAGE') FROM pg_language WHERE lanpltrusted
analyzer:
    {TEXT SEARCH CONFIGURATION words|TEXT SEARCH DICTIONARY dict|STATISTICS st}
token:
    {asciiword|word, uint|email, float|asciihword, hword_part, hword_asciipart}

event:
    CREATE TABLE seen (line text); CREATE FUNCTION see() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN IF NOT IN_SCRIPT AND NOT IN_REFRESH THEN INSERT INTO public.seen VALUES (tg_event \x7c\x7c tg_tag); END IF; END'
    CREATE EVENT TRIGGER {e1|e2} ON {ddl_command_start|ddl_command_end} {|WHEN TAG IN ('ALTER TABLE', 'COMMENT') }EXECUTE FUNCTION see()
    {ALTER EVENT TRIGGER {e1|e2} {DISABLE|ENABLE|ENABLE REPLICA}|CREATE EVENT TRIGGER e3 ON sql_drop WHEN TAG IN ('DROP VIEW', 'DROP TABLE') EXECUTE FUNCTION see()}
    CREATE EVENT TRIGGER e4 ON table_rewrite WHEN TAG IN ('{ALTER TYPE|DROP TABLE}') EXECUTE FUNCTION see()
    DELETE FROM seen RETURNING line

external:
    CREATE PUBLICATION pub2 {|FOR ALL TABLES|FOR TABLE @published|FOR TABLES IN SCHEMA {public|other}}{| WITH (publish = '{insert|update, delete}')| WITH (publish_via_partition_root)}; @forget
    ALTER PUBLICATION {pub|pub2} {{ADD|SET} TABLE @published|DROP TABLE {t|u}|{ADD|DROP} TABLES IN SCHEMA other|SET (publish = 'insert, truncate')|RENAME TO pub3|OWNER TO ann}; @forget
    DROP {PUBLICATION {pub|IF EXISTS pub2}|SERVER {srv|IF EXISTS far}|EXTENSION {file_fdw|postgres_fdw}|USER MAPPING {|IF EXISTS }FOR {ann|PUBLIC} SERVER far|FOREIGN TABLE {ft|remote}}@cascade; @forget
    ALTER EXTENSION file_fdw {ADD|DROP} {TABLE {t|u}|SCHEMA other}
    CREATE EXTENSION IF NOT EXISTS postgres_fdw; CREATE SERVER {|IF NOT EXISTS }far {|TYPE 'x' VERSION '1' }FOREIGN DATA WRAPPER postgres_fdw{| OPTIONS (dbname 'd')| OPTIONS (wrong 'x')}
    ALTER SERVER far {OPTIONS ({ADD|SET} dbname 'e')|OPTIONS (DROP dbname)|VERSION '2'|OWNER TO ann|RENAME TO near}
    {CREATE USER MAPPING {|IF NOT EXISTS }|ALTER USER MAPPING }FOR {ann|PUBLIC|CURRENT_USER} SERVER far OPTIONS (user 'u')
    CREATE FOREIGN TABLE {|IF NOT EXISTS }remote (a int {|NOT NULL}) SERVER far{| OPTIONS (table_name 'x')}
    ALTER FOREIGN TABLE ft {OPTIONS ({ADD|SET} header 'true')|OPTIONS (DROP header)|RENAME a TO c|OWNER TO bob}
    {ALTER TABLE t DROP n@cascade|ALTER TABLE u REPLICA IDENTITY FULL|UPDATE {t|u} SET id = id|DELETE FROM u WHERE id = 2}
    SELECT pubname, tablename, attnames, rowfilter FROM pg_publication_tables
    SELECT pubname, pubowner::regrole, puballtables, pubinsert, pubupdate, pubtruncate, pubviaroot FROM pg_publication
    SELECT {srvname, srvtype, srvversion, srvoptions FROM pg_foreign_server|srvname, usename, umoptions FROM pg_user_mappings|ftrelid::regclass, ftoptions FROM pg_foreign_table}
forget:
    FORGET
published:
    {t|u|t, u|t (id, n)|t WHERE (id > 1)|t (s) WHERE (n > 1)|v}

parts:
    UPDATE t SET {p.a = @default|p.b = s|p.a = 1, p.b = 'z'|p = ROW(n, s)} WHERE @check RETURNING p
    UPDATE u SET {tags[{1|3|0|-1}] = '{c|a}'|tags[{1:2|2:|:1|4:5}] = ARRAY['x', 'y']|tags[1] = 'a', tags[2] = NULL|j['{a|b}'] = '{2|[3]}'|j[{0|2}] = 'null'|j['c']['d'] = to_jsonb(id)} WHERE id = {1|2} RETURNING tags, j
    INSERT INTO {t (id, p.a, p.b) VALUES ({4|5}, 7, 'q')|u (id, tags[2], tags[3]) VALUES (3, 'm', 'n')} RETURNING *
    {UPDATE u SET k = k + 1|DELETE FROM u} WHERE ctid {= (SELECT ctid FROM u WHERE id = 2 ORDER BY k LIMIT 1)|IN (SELECT ctid FROM u WHERE id > 1)|= ANY (ARRAY(SELECT ctid FROM u WHERE id = 1))}
    SELECT a.id FROM t a JOIN t b ON a.ctid = b.ctid AND a.tableoid = b.tableoid WHERE b.n > {0|1}
    SELECT t.id, {t|u}.tableoid::regclass, {t|u}.{ctid|xmin} IS NULL FROM t {LEFT|RIGHT|FULL} JOIN u ON t.id = u.id + {0|2}
    {INSERT INTO u (id, k) VALUES (3, 1)|UPDATE u SET k = k + 1|UPDATE t SET n = 2|DELETE FROM u WHERE id = 3} RETURNING {ctid|xmin|tableoid} IS NULL
    CREATE TRIGGER idle BEFORE UPDATE ON u FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()
    UPDATE u SET k = {k|1.5}
    ALTER TYPE pair {ADD ATTRIBUTE c int|RENAME ATTRIBUTE b TO c|DROP ATTRIBUTE IF EXISTS c}
    CREATE VIEW fields AS SELECT (p).a, {(p).*|p} FROM t
    TABLE {t|u|fields}

movement:
    CREATE TABLE whole (id int, d int, note text, PRIMARY KEY (id, d)) PARTITION BY LIST (d); CREATE TABLE one PARTITION OF whole FOR VALUES IN (1); CREATE TABLE two (note text, id int NOT NULL, d int NOT NULL); ALTER TABLE whole ATTACH PARTITION two FOR VALUES IN (2); INSERT INTO whole VALUES (1, 1, 'a'), (2, 1, 'b'), (1, 2, 'c'); CREATE TABLE seen (side text, r text); CREATE TABLE kid (id int, d int{|, FOREIGN KEY (id, d) REFERENCES whole ON UPDATE {CASCADE|SET NULL}}); INSERT INTO kid VALUES (1, 1)
    CREATE OR REPLACE FUNCTION arrive() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {NEW.id = NEW.id + 100|NEW.note = NEW.note \x7c\x7c NEW.d|IF NEW.id = 2 THEN RETURN NULL; END IF}; RETURN NEW; END'; CREATE OR REPLACE TRIGGER arrive BEFORE INSERT ON {one|two|two} FOR EACH ROW EXECUTE FUNCTION arrive()
    CREATE OR REPLACE FUNCTION watch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO seen SELECT ''old'', o::text FROM o UNION ALL SELECT ''new'', n::text FROM n; RETURN NULL; END'; CREATE OR REPLACE TRIGGER watch AFTER UPDATE ON whole REFERENCING OLD TABLE o NEW TABLE n FOR EACH STATEMENT EXECUTE FUNCTION watch()
    UPDATE whole SET d = 3 - d WHERE note LIKE '{a|b|c}%' RETURNING *
    TABLE {whole|kid|seen}

search:
    CREATE TABLE doc AS SELECT i AS id, ARRAY[i % 7, i % 11] AS numbers, jsonb_build_object('k' || i % 5, i % 3) AS j, to_tsvector('simple', 'w' || i % 13 || ' v' || i % 4) AS words, int4range(i, i + i % 4) AS span FROM generate_series(1, 400) i; ANALYZE doc
    CREATE INDEX ON doc USING {gin ({numbers|j|j jsonb_path_ops|words})|gist ({span|words})}
    SELECT count(*), sum(id) FROM doc WHERE @match{|| AND @match| OR @match}
    SELECT count(*), sum(id) FROM doc WHERE @match
    {UPDATE doc SET {numbers = numbers[2:]|j = j - 'k1'|span = 'empty'|words = 'w1 x'}|DELETE FROM doc} WHERE @match AND id % 4 = 0
match:
    numbers {@>|&&|<@|=} ARRAY[{1|3, 4|0, 0|12}]
    {j @> jsonb_build_object('k{1|2}', {0|1})|j ? 'k{3|9}'|j ?& ARRAY['k1']}
    words @@ '{w1|w2 & v1|w1:*|!v1 & w3|w5 <-> v2}'
    span {&& '[{5,9|100,101})'|@> {7|250}|<@ '[20,40]'}

family:
    CREATE TABLE kid ({extra text|extra int DEFAULT 7|n int DEFAULT 2, extra int CHECK (extra > 0)|extra int GENERATED ALWAYS AS (n * 2) STORED}{|, PRIMARY KEY (id)|, UNIQUE (n)}) INHERITS (t); INSERT INTO kid (id, n, s) VALUES (21, 5, 'k'), (27, 6, NULL)
    CREATE TABLE side (n int, note text DEFAULT 'side' CHECK (note <> '')); CREATE TABLE grandkid () INHERITS ({kid|kid, side|t, kid|side, t}); INSERT INTO grandkid (id, n) VALUES (28, 3)
    ALTER TABLE {kid|grandkid|side} {INHERIT|NO INHERIT} {t|kid|side}
    ALTER TABLE {|ONLY }@relative {ADD {z|extra|note} {int|text}{| DEFAULT '4'| NOT NULL DEFAULT '5'}|DROP {z|extra|s|note}@cascade|RENAME {z|s|extra} TO {y|z}|ALTER {z|extra} TYPE bigint USING 3}
    ALTER TABLE {|ONLY }@relative {ALTER {n|s} {SET NOT NULL|DROP NOT NULL|DROP DEFAULT}|ALTER n SET DEFAULT 9|ADD CONSTRAINT {c1|c2} CHECK (n < {6|99}){| NO INHERIT| NOT VALID}|{DROP|VALIDATE} CONSTRAINT {c1|c2}|RENAME CONSTRAINT c1 TO c2}
    {GRANT {SELECT|UPDATE|ALL} ON @relative TO ann|SET ROLE ann|RESET ROLE|ALTER TABLE @relative ENABLE ROW LEVEL SECURITY}
    {TRUNCATE {|ONLY }{kid|side}|DROP TABLE {kid|side|grandkid}@cascade|LOCK @relative}
    SELECT attrelid::regclass, attname, attnotnull, attislocal, attinhcount FROM pg_attribute WHERE attrelid::regclass::text IN ('t', 'kid', 'grandkid') AND attnum > 0 AND NOT attisdropped
    SELECT conrelid::regclass, conname, conislocal, coninhcount, pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace OWN AND contype = 'c'
    SELECT inhrelid::regclass, inhparent::regclass, inhseqno FROM pg_inherits
family_rows:
    SELECT tableoid::regclass, * FROM {|ONLY }@relative{| WHERE n > 2| WHERE n = 5 FOR UPDATE}
    UPDATE {|ONLY }@relative SET n = {n + 10|3|NULL} WHERE n {> 2|= 1|= 6} RETURNING tableoid::regclass, *
    DELETE FROM {|ONLY }@relative WHERE n = {3|5|16} RETURNING *
    {UPDATE v SET n = n + 20|TABLE v|SELECT count(*) FROM t JOIN u USING (id)|INSERT INTO u (id) VALUES (27)|SELECT k::t FROM kid k}
    MERGE INTO {|ONLY }t USING (VALUES (1), (21), (27)) x (k) ON id = k WHEN MATCHED AND k = 27 THEN DELETE WHEN MATCHED THEN UPDATE SET n = n + 30 WHEN NOT MATCHED THEN INSERT (id) VALUES (k + 100)
    ALTER VIEW v ALTER {n SET DEFAULT @default|n DROP DEFAULT}
    INSERT INTO v (id) VALUES ({11|12}) RETURNING *
relative:
    {t|t|kid|grandkid|side}

range:
    CREATE TYPE span AS RANGE (subtype = {int|float8|numeric|text, collation = "C"}{|, multirange_type_name = span_multirange}); CREATE TABLE spans (r span{| UNIQUE}, m span_multirange{|, EXCLUDE USING gist (r WITH &&)})
    INSERT INTO spans VALUES (@span, {NULL|span_multirange(@span, @span)|@span::span_multirange})
    SELECT r {&&|@>|<@|<<|&<|=|<|*|+|-} @span, lower(r), upper_inc(r) FROM spans
    SELECT {range_agg(r)|range_intersect_agg(r)|count(DISTINCT r)|range_agg(m) - multirange(@span)|array_agg(r ORDER BY r)} FROM spans
    {ALTER TYPE {span|span_multirange} {SET SCHEMA other|OWNER TO ann}|DROP TYPE {span|span_multirange}@cascade|CREATE INDEX ON spans USING {btree|gist|hash} (r)}
    SELECT rngtypid::regtype, rngsubtype::regtype, rngmultitypid::regtype FROM pg_range
span:
    {span('{1|2|4}', '{4|5|8}')|span({NULL|'3'}, '6', '{[]|(]|()}')|'{empty|[2,3]|(7,)}'::span}

caseless:
    CREATE COLLATION nocase (provider = icu, locale = '\x40colStrength={primary|secondary}', deterministic = false); CREATE TABLE names (k int, w text COLLATE nocase{| UNIQUE| PRIMARY KEY}); INSERT INTO names VALUES (1, 'Ab'), (2, 'c')
    INSERT INTO names VALUES ({3|4|5}, @word){| ON CONFLICT DO NOTHING| ON CONFLICT (w) DO UPDATE SET k = names.k + 10}
    SELECT k FROM names WHERE w {{=|<>|<|>=|IS DISTINCT FROM|LIKE} @word|{|NOT }IN (@word, @word)|= @word COLLATE "C"|{|NOT }IN (SELECT s FROM t WHERE s IS NOT NULL UNION ALL SELECT @word)}
    SELECT {count(*), sum(k) FROM names GROUP BY w|count(DISTINCT w) FROM names|k, rank() OVER (ORDER BY w), sum(k) OVER (PARTITION BY w) FROM names|a.k, b.k FROM names a {|LEFT |FULL }JOIN names b USING (w)}
    SELECT count(*) FROM (SELECT {DISTINCT w FROM names|w FROM names {UNION|INTERSECT|EXCEPT} SELECT @word}) x
    {UPDATE names SET w = upper(w)|DELETE FROM names WHERE w = @word|CREATE {|UNIQUE }INDEX ON names (w{| DESC|, k})}
word:
    '{ab|AB|Äb|a|C|ç|}'

markup:
    SELECT {table_to_xml('page'|table_to_xmlschema('{u|v|mv}'|table_to_xml_and_xmlschema('page'}, {true|false}, {true|false}, '{|urn:a}')
    SELECT {query_to_xml|query_to_xmlschema|query_to_xml_and_xmlschema}('SELECT {id, s, m|p, n AS xml|id, 1.5} FROM t ORDER BY t.id', {true|false}, {true|false}, '')
    CREATE OR REPLACE VIEW marked AS SELECT {xmlelement(NAME a, xmlattributes(id), s)|xmlforest(id, s AS z)|xmlpi(NAME p, s)|xmlparse(CONTENT s)} AS x FROM t; SELECT pg_get_viewdef('marked')
    SELECT s, pg_snapshot_xmin(s), pg_visible_in_snapshot('{3|5|9}', s) FROM CAST('{3|5}:{4|9}:{|3|5,5,7|7,5}' AS pg_snapshot) s
    CREATE TABLE page (id int, x xml); INSERT INTO page VALUES (1, '<a n="1"><b>x</b><b>y &amp; z</b></a>'), (2, 'text<c/>')
    INSERT INTO page VALUES (3, '{<a/>|<a>|<a n="2">ü</a>|<b></a>}')
    SELECT id, {x|x::text|x IS DOCUMENT|xml_is_well_formed_document(x::text)} FROM page
    SELECT {xpath|xpath_exists}('{/a/b|//b/text()|/a/\x40n|count(//b)}', x) FROM page WHERE x IS DOCUMENT
    SELECT {xmlelement(NAME {a|"b c"}{|, xmlattributes(id, s AS z)}{|, s|, n, m, p})|xmlforest(id, s, d AS "1")|xmlconcat(xmlpi(NAME p, s), xmlcomment(s))} FROM t
    SELECT {xmlagg(x ORDER BY id, x::text)|string_agg(xmlserialize({CONTENT|DOCUMENT} x AS text), '' ORDER BY id, x::text)} FROM page
    SELECT {xmlelement(NAME u, xmlattributes(at), k, tags, j)|xmlroot(xmlparse(CONTENT j::text), VERSION {'1.1'|NO VALUE}{|, STANDALONE YES})} FROM u
    SELECT id, q.* FROM (SELECT * FROM page WHERE x IS DOCUMENT OFFSET 0) p, XMLTABLE('{/a|//b|//\x40n}' PASSING x COLUMNS o FOR ORDINALITY, v {text|xml|int} PATH '{.|b|b[1]|\x40n|count(b)}'{| DEFAULT '7'| NOT NULL}) q
typed:
    DEALLOCATE ALL; PREPARE rows_of(int) AS SELECT id, s FROM t WHERE n > $1; CREATE TABLE result{| (k)} AS EXECUTE rows_of({0|1|NULL}){| WITH NO DATA}; TABLE result
    WITH x AS (SELECT {1|2} AS k) INSERT INTO t (id) VALUES ({1|2|7}) ON CONFLICT (id) DO UPDATE SET n = (SELECT k + 5 FROM x){| WHERE t.id IN (TABLE x)} RETURNING id, n
    CREATE TABLE typed OF pair{| (a WITH OPTIONS PRIMARY KEY)| (b WITH OPTIONS DEFAULT 'x', CHECK (a > 0))}
    CREATE TABLE typed (a int, b {text|text|varchar})
    ALTER TABLE typed {OF pair|NOT OF|ADD z int|DROP b|RENAME b TO c|ALTER a SET NOT NULL}
    ALTER TYPE pair {ADD ATTRIBUTE z int|RENAME ATTRIBUTE b TO c}@cascade
    INSERT INTO typed (a) VALUES ({0|1|2}) RETURNING *
    SELECT reloftype::regtype, attname, atttypid::regtype FROM pg_class c JOIN pg_attribute ON attrelid = c.oid WHERE relname = 'typed' AND attnum > 0 AND NOT attisdropped
    DROP {TABLE typed|TYPE pair@cascade}
keyed:
    PREPARE sized ({numeric(4,1)|varchar(3)|numeric}) AS SELECT $1::text; EXECUTE sized ('12.345'); DEALLOCATE sized
    CREATE FUNCTION first_drawn() RETURNS bigint LANGUAGE sql AS '{|WITH w AS (INSERT INTO u (k) VALUES (1)) }SELECT nextval(''seq'') FROM generate_series(1, 3)'; SELECT first_drawn(); SELECT last_value FROM seq
    SELECT count(*) FROM {draw() d|(SELECT draw() FROM t) d|t, draw() d|t JOIN LATERAL (SELECT draw(), t.id) d ON t.n = 1|(SELECT sum(draw()) FROM t GROUP BY id) d} {|WHERE NOT EXISTS (TABLE u)|WHERE current_setting('search_path') = ''}; SELECT last_value, is_called FROM seq
    CREATE TABLE split (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE early PARTITION OF split FOR VALUES FROM (1) TO (4); CREATE TABLE late PARTITION OF split FOR VALUES FROM (4) TO (9); INSERT INTO split SELECT generate_series(1, 8); DO 'DECLARE r record; BEGIN {|WITH w AS (INSERT INTO u (k) VALUES (1)) }SELECT id, nextval(''seq'') INTO r FROM split {|WHERE id > 2 |WHERE id > 5 }{|ORDER BY id|ORDER BY id DESC}; END'; SELECT last_value FROM seq
    CREATE TABLE keyed (k {numeric|numeric(8,2)|float8|float4}) PARTITION BY HASH (k); CREATE TABLE low PARTITION OF keyed FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE high PARTITION OF keyed FOR VALUES WITH (MODULUS 2, REMAINDER 1)
    CREATE TABLE keyed (k text{| COLLATE "de-x-icu"}) PARTITION BY RANGE (k COLLATE {"POSIX"|"en-x-icu"}{| text_ops}); CREATE TABLE low PARTITION OF keyed FOR VALUES FROM (MINVALUE) TO ('b'); CREATE TABLE high PARTITION OF keyed FOR VALUES FROM ('b') TO (MAXVALUE)
    INSERT INTO {keyed|keyed|low} VALUES (@key_value) RETURNING tableoid::regclass
    SELECT k FROM keyed WHERE k {=|<|>=} @key_value
    SELECT {k FROM keyed ORDER BY k LIMIT 2|pg_get_partkeydef('keyed'::regclass)}
    CREATE FUNCTION tens(numeric, bigint) RETURNS bigint IMMUTABLE RETURN round($1 / 10); CREATE OPERATOR CLASS tens_ops FOR TYPE numeric USING hash AS OPERATOR 1 =, FUNCTION 2 tens(numeric, bigint)
    CREATE TABLE keyed (k numeric) PARTITION BY HASH (k tens_ops); CREATE TABLE low PARTITION OF keyed FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE high PARTITION OF keyed FOR VALUES WITH (MODULUS 2, REMAINDER 1)
    ALTER OPERATOR FAMILY tens_ops USING hash {ADD OPERATOR {1|2} = (int, {int|bigint})|DROP OPERATOR 1 (int, int)|RENAME TO family|OWNER TO ann}
    {DROP OPERATOR {CLASS|FAMILY} tens_ops USING hash@cascade|SELECT opfname, amopopr::regoperator FROM pg_opfamily f JOIN pg_amop ON amopfamily = f.oid WHERE f.oid > 16383 AND opfname IN ('tens_ops', 'family')}
key_value:
    '{a|B|c|Z|0|1.5|-20000|7|0.25}'
wrapper:
    ALTER FOREIGN TABLE shell {DROP {a|b}@cascade|ALTER {a|b} TYPE bigint|ALTER {a|b} {SET DEFAULT 1|DROP DEFAULT}|RENAME a TO c|ADD a int CHECK (a > 0)}
    ALTER FOREIGN TABLE shell {ADD CONSTRAINT k CHECK ({a|b} IS NOT NULL){| NOT VALID}|{DROP|VALIDATE} CONSTRAINT k|ADD UNIQUE (a)}
    SELECT {conname, convalidated, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid|pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid} = 'shell'::regclass
    CREATE FOREIGN DATA WRAPPER bare{| OPTIONS (a '1')| VALIDATOR postgresql_fdw_validator}
    ALTER FOREIGN DATA WRAPPER bare {OPTIONS ({ADD|SET} a '2')|OPTIONS (DROP a)|NO VALIDATOR|OWNER TO ann}
    CREATE SERVER idle FOREIGN DATA WRAPPER bare{| OPTIONS (dbname 'd')| OPTIONS (other 'x')}
    CREATE FOREIGN TABLE shell (a int{| OPTIONS (o '1')}) SERVER idle
    ALTER FOREIGN TABLE shell {ADD b text|ALTER {a|b} {SET|DROP} NOT NULL|ALTER {a|b} OPTIONS ({ADD|SET} o '2')}
    SELECT {* FROM shell|fdwname, fdwvalidator::regproc, fdwoptions FROM pg_foreign_data_wrapper|attname, attnotnull, attfdwoptions FROM pg_attribute WHERE attrelid = 'shell'::regclass AND attnum > 0 AND NOT attisdropped}
    {CREATE STATISTICS computed ON {f(n)|lower(s), id} FROM t|SELECT pg_get_statisticsobjdef(oid), stxkind FROM pg_statistic_ext|ALTER TABLE t RENAME s TO z}
    DROP {FOREIGN DATA WRAPPER bare|SERVER idle|FUNCTION f}@cascade
shapes:
    SELECT @shape {&&|\x40>|<\x40|<<|>>|~=|<->} @shape
    SELECT {area|center|box|circle|npoints}(@shape)
    CREATE EXTENSION IF NOT EXISTS cube; SELECT @cube {&&|\x40>|<\x40|=|<->} @cube, cube_union(@cube, @cube), cube_size(@cube)
shape:
    {box '(0,0),({1|2|4},2)'|circle '<({0|3},0),{1|2}>'|polygon '((0,0),({2|4},0),(0,4))'|point '({0|1|5},1)'}
cube:
    '{(1,2)|(0,0),(2,3)|1|(1,1,1),(4,0,2)}'::cube

nesting:
    SELECT {|id, }(SELECT @nested_call {|FROM u|FROM u|FROM u WHERE k > 1.5} LIMIT 1) FROM t{|| GROUP BY id}
    SELECT id, l.* FROM t, LATERAL (SELECT @nested_call FROM u) l
nested_call:
    {count|sum|max}({t.id|k|t.id + k|1|(SELECT t.id)|(SELECT k)}){|| FILTER (WHERE {t.id|k} > 1)}
    count({t|u|t.*|(t.id, 1)|(t.id, k)|(k, 1)}){|| FILTER (WHERE {t.id|k} > 1)}
    array_agg({t.id|1} ORDER BY {t.id|k|(SELECT t.id)|k, t.id} DESC)
    percentile_disc(0.5) WITHIN GROUP (ORDER BY {t.id|k|1})
row_test:
    WITH two AS {|NOT MATERIALIZED }(SELECT id, n FROM t) SELECT a.*, b.*, @row_condition FROM two a {CROSS JOIN two b|LEFT JOIN two b ON a.id = b.id + 1}
    WITH two AS {|NOT MATERIALIZED }(SELECT id, n FROM t) SELECT a.*, b.* FROM two a, two b WHERE {|NOT }(@row_condition)
row_condition:
    @written_row {=|<>|<|>=|IS DISTINCT FROM|IS NOT DISTINCT FROM} @written_row
    @written_row {|NOT }{BETWEEN {|SYMMETRIC }@written_row AND @written_row|IN (@written_row, @written_row)}
    {@written_row {IN|NOT IN|=|<>|<}|ROW(a.*) {< ANY|>= ALL}} (SELECT * FROM two WHERE id = {2|3|4|b.n}{|| AND random() < 2})
    {@written_row|(@written_row).f2} IS {|NOT }NULL
written_row:
    {ROW(a.*)|ROW(b.*)|ROW((b).*)|(a.id, b.n)|(a.n, b.id)|(2, 2)|(3, NULL::int)|(a.n + (random() * 0)::int, 1)}

load:
    CREATE TABLE big (id int{| PRIMARY KEY| PRIMARY KEY}, n int{| REFERENCES t}, s text); INSERT INTO big SELECT {i|-i|i * 7919 % 40009}, 1 + i % 3, 'v' || i % 5000 FROM generate_series(1, 36000) i
    SET work_mem = '{64kB|4MB}'
    SELECT count(*), sum(c) FROM (SELECT {s|id / 2|n, s}, count({*|DISTINCT n}) AS c FROM big GROUP BY {1|1, n, s}) g
    {SELECT sum(id) FROM big WHERE id BETWEEN {100 AND 200|35000 AND 50000}|UPDATE big SET s = 'new' WHERE id % 5000 = 1|INSERT INTO big VALUES ({7|50000})}
""".replace("NOT_MISSING", NOT_MISSING).replace("NOT_A_COPY", NOT_A_COPY).replace("FORGET", FORGET)
TEXT = TEXT.replace("IN_SCRIPT", IN_SCRIPT).replace("IN_REFRESH", IN_REFRESH).replace("HAS_ONE_SEQUENCE", HAS_ONE_SEQUENCE)
TEXT = TEXT.replace(" OWN ", f" {OWN} ").replace(" OWN\n", f" {OWN}\n")

TOPICS = {"routines": ("routine", "call"), "privileges": ("privilege", "privilege", "access"),
          "definitions": ("definition", "description"), "external": ("external",), "rows": ("parts", "search"),
          "loads": ("load", "parts", "search", "call"),
          "bodies": ("standard_body", "later_change", "early_call", "early_call"), "effects": ("effect",),
          "extensions": ("extension",), "movements": ("movement",), "analysis": ("analysis",),
          "events": ("event", "event", "definition"), "families": ("family", "family_rows"), "ranges": ("range",),
          "collations": ("caseless",), "values": ("markup", "shapes"), "tables": ("typed", "keyed", "wrapper"),
          "expressions": ("nesting", "row_test"), "overloads": ("caller", "overload", "caller_use", "caller_use")}


def read_rules(text):
    rules = {}
    for line in filter(None, text.splitlines()):
        if line.startswith(" "):
            rules[next(reversed(rules))].append(line.strip())
        else:
            rules[line.removesuffix(":")] = []
    return rules


RULES = read_rules(TEXT)
