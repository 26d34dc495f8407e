-- SPDX-License-Identifier: Apache-2.0
\ir ../d8af045/change.sql
INSERT INTO specimen (id, name) VALUES (31, 'NAME1');
INSERT INTO specimen (id, path) VALUES (31, 'top.n30');
INSERT INTO specimen (id, span) VALUES (31, '[3.25,3.75)');
INSERT INTO specimen (id, span) VALUES (31, '[3.5,3.75)');
UPDATE specimen SET dot = dot + point(1, 1) WHERE id % 10 = 0;
INSERT INTO animal VALUES (21);
INSERT INTO bird VALUES (0);
INSERT INTO bird VALUES (21);
ALTER TABLE bird DROP kind;
ALTER TABLE typed ADD c int;
INSERT INTO typed VALUES (2, 'two');
INSERT INTO hashed VALUES (1.50), (4);
INSERT INTO ranged VALUES ('Yak'), ('ant');
