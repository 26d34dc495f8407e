# SPDX-License-Identifier: Apache-2.0
"""A second grammar, with seeds of its own: less common forms of queries, upserts and foreign keys, and the functions
of PostgreSQL 16 to 18. The notation is that of grammar.py.

In PostgreSQL 15 the actions of a foreign key between two collations leave orphans, so only keys with one collation get actions.
It also finds the children of a deterministic key by their own collation, so that key gets no nondeterministic children.
"""

from differences import intended
from grammar import read_rules

SETUP = """
CREATE ROLE ann;
CREATE COLLATION nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
CREATE DOMAIN small AS int CHECK (VALUE < 5); CREATE TYPE item AS (code varchar(2), n small);
CREATE TABLE a (id int PRIMARY KEY, spare int, n int, s text COLLATE "en-x-icu");
CREATE TABLE b (id int, m int, w varchar(5), c char(3));
INSERT INTO a VALUES (1, 7, 1, 'a'), (2, 8, 1, 'B'), (3, NULL, NULL, 'b'), (4, 9, 3, 'é'), (5, 9, 2, NULL), (6, 0, 2, 'Z z');
INSERT INTO b VALUES (1, 2, 'a', 'a'), (1, 3, 'Z', 'B'), (3, NULL, 'é', 'a b'), (7, 1, NULL, NULL), (NULL, 1, '_', 'Z');
CREATE TABLE stock (k int PRIMARY KEY, n int CONSTRAINT low CHECK (n < 40), note text) PARTITION BY RANGE (k);
CREATE TABLE straight PARTITION OF stock FOR VALUES FROM (0) TO (3);
CREATE TABLE shuffled (note text, gone int, n int CONSTRAINT low CHECK (n < 40), k int NOT NULL); ALTER TABLE shuffled DROP gone;
ALTER TABLE stock ATTACH PARTITION shuffled FOR VALUES FROM (3) TO (6);
CREATE TABLE nested PARTITION OF stock FOR VALUES FROM (6) TO (9) PARTITION BY LIST (k);
CREATE TABLE deep PARTITION OF nested DEFAULT;
CREATE TABLE plain (k int PRIMARY KEY, n int, note text);
INSERT INTO stock VALUES (1, 1, 'a'), (4, 2, 'b'), (7, 3, NULL); INSERT INTO plain TABLE stock;
CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.note := 'was ' || OLD.n; RETURN NEW; END $$;
CREATE TABLE slot (k int, n int, live bool, s varchar(3));
CREATE TABLE word (id int PRIMARY KEY, exact text UNIQUE, caseless text COLLATE nocase UNIQUE, bare varchar(4) COLLATE loose UNIQUE);
CREATE TABLE usage (id int PRIMARY KEY, exact varchar(4), caseless text COLLATE nocase, bare text COLLATE loose);
INSERT INTO word VALUES (1, 'a', 'a', 'a'), (2, 'A', 'á', 'b'), (3, 'b', 'B', 'ss');
"""

TEXT = r"""
join_alias:
    SELECT {*|j.*|j|x, y|count(x), max(y)} FROM @aliased{|| WHERE x > 1| WHERE y IS NULL}
    SELECT j.x, l.* FROM @aliased, LATERAL (SELECT count(*) FROM b WHERE b.id = j.y) l
    SELECT * FROM (@aliased {|LEFT |FULL }JOIN plain ON k = x) outside ({p|p, q|y, x, z})
    SELECT {shared.*|shared.id, a.s|shared} FROM a {|LEFT |FULL }JOIN b USING (id) AS shared
    CREATE VIEW {v|v2} AS SELECT {x|y|x, y} FROM @aliased
    {TABLE v|TABLE v2|DROP VIEW v|DROP VIEW v2}
    ALTER TABLE {a DROP spare|b DROP m|b DROP c|a ADD extra int DEFAULT 5|a RENAME n TO count|a RENAME count TO n}
aliased:
    ({a|a|a a (id, other)} {|LEFT |RIGHT |FULL }JOIN b {USING (id)|ON a.id = b.id}) j ({x, y|y, x|x, z, y})
    ({b NATURAL JOIN a|b CROSS JOIN (VALUES (1), (2)) v (one)}) j (x, y)

pattern_order:
    SELECT array_agg(@word_column ORDER BY @pattern_key, id, m) FROM a FULL JOIN b USING (id)
    SELECT ARRAY(SELECT {|DISTINCT }@word_column FROM a, b ORDER BY 1 USING @pattern {|LIMIT 3|OFFSET 2})
    SELECT ARRAY(SELECT s FROM a {UNION|UNION ALL|EXCEPT} SELECT w FROM b ORDER BY 1 USING @pattern)
    SELECT id, m, {rank()|count(*)|sum(id)} OVER ({|PARTITION BY n }ORDER BY @pattern_key) FROM a FULL JOIN b USING (id)
    SELECT percentile_disc(0.{2|5|9}) WITHIN GROUP (ORDER BY @word_column USING @pattern) FROM a, b
    SELECT {rank|dense_rank|cume_dist}('{a|Z|é}') WITHIN GROUP (ORDER BY {s|w} USING @pattern) FROM a, b{|| GROUP BY ROLLUP (n)}
    SELECT w, {rank|dense_rank}(w) WITHIN GROUP (ORDER BY s USING @pattern) FROM a, b GROUP BY ROLLUP (w)
    SELECT id FROM a ORDER BY {s|upper(s)|id} USING @pattern, id LIMIT {1|2|4}
    CREATE INDEX ON a (s{| text_pattern_ops}{| DESC})
word_column:
    {s|s|w|c|s \x7c\x7c w|w COLLATE "de-x-icu"}
pattern:
    {~<~|~>~}{|| NULLS FIRST| NULLS LAST}
pattern_key:
    @word_column USING @pattern

upsert:
    @upserting SET @assignment{|| WHERE @upsert_test} RETURNING *{|, tableoid::regclass}
    @upserting SET @assignment{|| WHERE @upsert_test} RETURNING *{|, tableoid::regclass}
    WITH most AS (SELECT max(m) AS m FROM b) @upserting SET n = (SELECT m + s.n FROM most) RETURNING k, n
    SELECT tableoid::regclass, * FROM {stock|stock|plain}
    DELETE FROM {stock|plain} WHERE {k = @key|n > 20}
    {CREATE TRIGGER mark BEFORE UPDATE OF n ON stock FOR EACH ROW EXECUTE FUNCTION mark()|DROP TRIGGER mark ON stock}
upserting:
    INSERT INTO {stock|stock|stock|stock|nested|shuffled|plain} AS s (k, n, note) @new_rows ON CONFLICT (k) DO UPDATE
new_rows:
    {VALUES (@key, {1|5|NULL}, 'x')|VALUES ({1|2}, 2, 'y'), ({4|7|8}, 3, NULL)|SELECT id, spare, s FROM a WHERE id <> @key}
key:
    {1|2|3|4|7|8}
assignment:
    n = {s.n|excluded.n} + @scalar
    note = {(SELECT s::text)|(SELECT excluded::text)|s.tableoid::regclass::text|(SELECT relname FROM pg_class WHERE oid = s.tableoid)}
    (note, n) = (SELECT min(w), count(*) FROM b WHERE b.id {=|<|>} {s|excluded}.k)
    k = s.k + (SELECT {0|0|10})
scalar:
    (SELECT {max(m)|count(*)|m} FROM b{| WHERE b.id = s.k| WHERE b.m < excluded.n})
upsert_test:
    {|NOT }EXISTS (SELECT FROM b WHERE b.id = {s.k|excluded.n})
    {s|excluded}.n {IN|NOT IN|> ALL|< ANY} (SELECT m FROM b{| WHERE m > s.k})
    s.tableoid {=|<>} '{straight|shuffled|deep|plain}'::regclass

arbiter:
    DROP INDEX IF EXISTS part; CREATE UNIQUE INDEX part ON slot (k) WHERE @partial
    {CREATE UNIQUE INDEX whole ON slot (k)|DROP INDEX whole|DROP INDEX whole|TRUNCATE slot}
    @slot_upsert
    @slot_upsert
    @slot_upsert
slot_upsert:
    INSERT INTO slot VALUES ({1|2}, {0|3|7|NULL}, {true|false}, '{a|b}') ON CONFLICT (k) WHERE @partial{| AND @partial} DO {NOTHING|UPDATE SET n = 7} RETURNING *
partial:
    {n > 1|n > 5|n = 7|n IS NOT NULL|live|live = true|NOT live|live = false|s = 'a'|s IN ('a', 'b')|(live OR n > 1)|live AND n > 1}

collated_key:
    ALTER TABLE usage ADD CONSTRAINT {one|two} FOREIGN KEY @spelled_key{|| NOT VALID}
    ALTER TABLE usage ADD CONSTRAINT {one|two} FOREIGN KEY {(exact) REFERENCES word (exact)|(caseless) REFERENCES word (caseless)} ON DELETE {CASCADE|SET NULL|RESTRICT}
    ALTER TABLE usage {DROP|VALIDATE} CONSTRAINT {one|two}
    INSERT INTO usage (id, @spelled) VALUES (@key, @spelling)
    INSERT INTO usage (id, @spelled) VALUES (@key, @spelling)
    INSERT INTO word (id, @spelled) VALUES (@key, @spelling)
    {DELETE FROM word WHERE id = @key|DELETE FROM usage WHERE id = @key|TABLE usage}
spelled_key:
    (exact) REFERENCES word (exact)
    (@spelled) REFERENCES word (caseless)
    (@spelled) REFERENCES word (bare)
spelled:
    {exact|caseless|bare}
spelling:
    '{a|A|á|b|B|ß|z}'

snapshot:
    SELECT {pg_snapshot_xmin|pg_snapshot_xmax|pg_snapshot_xip}(@taken::pg_snapshot)
    SELECT {txid_snapshot_xmin|txid_snapshot_xmax|txid_snapshot_xip}(@taken::txid_snapshot)
    SELECT i, pg_visible_in_snapshot(i::text::xid8, @taken), txid_visible_in_snapshot(i, @taken) FROM generate_series(9, 21) i
current:
    SELECT pg_snapshot_xmin(s) <= pg_snapshot_xmax(s), pg_snapshot_xmin(s) <= pg_current_xact_id() FROM pg_current_snapshot() s
    SELECT pg_xact_status(pg_current_xact_id()), txid_status({0|1|2|txid_current()|txid_current() + 1000000})
taken:
    '{10|12|20}:{12|20|20}:{||12|12,15,19|13,13}'

point:
    SELECT point(@coordinate, @coordinate) {+|-|*|/} point(@coordinate, @coordinate)
coordinate:
    {0|1|-2.5|3|1e300|1e-300|'Infinity'|'NaN'}

typed_key:
    CREATE TABLE parent (k @key_type UNIQUE); CREATE TABLE child (k @key_type REFERENCES parent (k)); DROP TABLE child, parent
    ALTER TABLE {word|usage} ALTER @spelled TYPE {text|varchar(4)} COLLATE {nocase|loose|"C"|"en-x-icu"}
key_type:
    {int2|int|bigint|numeric|numeric(6,2)|real|float8|oid|small|text|varchar(4)|date|timestamp|time|interval|int[]|bigint[]}

function:
    SELECT json{|b}_strip_nulls('@document', {true|false|NULL})
    SELECT jsonb_populate_record_valid(NULL::item, '\x7b"code": {"ab"|"abc"|1|null|[]}, "n": {1|7|"2"|"x"|null|1.5}\x7d')
    SELECT xmltext({s|s \x7c\x7c '<&">'|chr(id + 8)})::text FROM a WHERE id IN (1, 2, 5)
    SELECT to_timestamp('2011-{03|12}-18 11:38 {EST|cest|MSK|Z|-05|+01:30|07|junk}', 'YYYY-MM-DD HH24:MI {TZ|OF}')
    SELECT to_number({to_char(@integer, 'RN')|'@roman@roman@roman'|' @roman@roman'}, '{RN|rn}')
    SELECT {extract(week FROM|date_part('week',} interval '{|1 month }{-13|6|7|20} days{| 200 hours}')
    SELECT {to_bin|to_oct}(@integer{|::bigint}), {crc32|crc32c|reverse}(s::bytea), casefold(s COLLATE "C") FROM a WHERE id <> 4
    SELECT round({erf|erfc|gamma|lgamma}({0|0.5|-1|-1.5|3|10.25})::numeric, 8)
    SELECT {array_reverse(@array)|array_sort(@array{|, true|, false, true})|array_sort(array_shuffle(@array))|cardinality(array_sample(@array, {0|1|9}))}
    SELECT min(s::bytea), max(w::bytea), any_value(n) FILTER (WHERE a.id = @key) FROM a, b
    SELECT {date_add|date_subtract}('2024-03-{09|10|31} 12:00+00', '{1 day|24 hours|-1 month}'{|, 'America/New_York'|, 'Europe/Berlin'})
    SELECT pg_input_is_valid(@input), (pg_input_error_info(@input)).sql_error_code
    SELECT pg_basetype('{small|item|text}'), to_regtypemod('{varchar(3)|numeric(6,2)|int|nothing}'), random(id, id) FROM a
    GRANT {SELECT|UPDATE|SELECT (n)|MAINTAIN} ON a TO ann; SELECT pg_get_acl('pg_class'::regclass, 'a'::regclass, {0|3})
    SELECT {lo_create(4711)|lo_unlink(4711)|has_largeobject_privilege('ann', 4711, '{SELECT|UPDATE|INSERT}')}
    {GRANT SELECT ON LARGE OBJECT 4711 TO|REVOKE ALL ON LARGE OBJECT 4711 FROM} ann
document:
    {null|1|[@document, null]|[null, @document]|\x7b"a": @document, "b": null\x7d}
integer:
    ({0|1|49|1994|3999|4000|-7})
roman:
    {I|I|V|X|X|L|C|D|M}
array:
    {ARRAY[3, NULL, 1]|ARRAY['b', 'A', 'a']|ARRAY[[2, 1], [1, 9]]|ARRAY[1.50, 1.2]|'[2:3]=\x7b5,4\x7d'::int[]|ARRAY[]::int[]}
input:
    '{42|7|4.2|99999|abcd|2024-02-30|1_000|0x1F|(ab,1)}', '{int2|small|varchar(3)|numeric(3,1)|date|jsonb|item}'
"""

RULES = read_rules(TEXT)
TOPICS = {"points": ("point",), "aliases": ("join_alias",), "patterns": ("pattern_order",), "upserts": ("upsert",), "keys": ("collated_key",),
          "arbiters": ("arbiter",), "snapshots": ("snapshot", "upsert")}
# A cluster with shards does not know the state of other transactions.
TOPICS_UNSHARDED = {"transactions": ("current", "upsert")}
# Version 15 lacks the functions, and there dbaspot accepts more foreign keys.
TOPICS_18 = {"functions": ("function",), "types": (intended("wider-foreign-key") and "typed_key", "collated_key")}
