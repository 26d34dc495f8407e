-- SPDX-License-Identifier: Apache-2.0
\ir ../d8af045/read.sql
SELECT * FROM specimen ORDER BY id;
SELECT id FROM specimen WHERE name = 'NAME7' OR name = 'name27' ORDER BY id;
SELECT id FROM specimen WHERE path ~ pattern AND path @ words AND ARRAY[id] @@ numbers AND id < 9 ORDER BY id;
SELECT id FROM specimen WHERE lsn = '1/5';
SELECT id FROM specimen WHERE span @> 25.25::float8;
SELECT pg_get_statisticsobjdef(oid) FROM pg_statistic_ext WHERE stxname = 'specimen_sums';
SELECT tableoid::regclass, * FROM animal ORDER BY id;
SELECT *, (SELECT reloftype::regtype FROM pg_class WHERE relname = 'typed') FROM typed ORDER BY a;
SELECT before_cast, ROW(1, 'b')::pair::text FROM spelled;
SELECT opfname, opcname, amproc FROM pg_opfamily f JOIN pg_opclass ON opcfamily = f.oid JOIN pg_amproc ON amprocfamily = f.oid
WHERE opfname = 'digits';
SELECT count(*), sum(n), (SELECT count(*) FROM hashed WHERE n = 1.5), (SELECT count(*) FROM hashed WHERE n = 4) FROM hashed;
SELECT tableoid::regclass, s FROM ranged ORDER BY s COLLATE "C";
SELECT attname, attfdwoptions, atthasdef FROM pg_attribute WHERE attrelid = 'remote'::regclass AND attnum > 0 AND NOT attisdropped;
SELECT pg_get_constraintdef(oid), (SELECT srvoptions FROM pg_foreign_server) FROM pg_constraint WHERE conrelid = 'remote'::regclass;
