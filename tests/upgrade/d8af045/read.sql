-- SPDX-License-Identifier: Apache-2.0
\ir ../0.1.0/read.sql
SELECT id, name, home, md5(notes), balance, words FROM person ORDER BY name;
SELECT id FROM person WHERE name > 'B' OR name = 'Äther' ORDER BY id;
SELECT id FROM person WHERE words @@ 'fox' AND (home).zip > 20000 ORDER BY id;
SELECT (p).id, street FROM resident ORDER BY 1;
SELECT tableoid::regclass, * FROM visit WHERE place >= 'o' ORDER BY place;
SELECT * FROM visit_log ORDER BY entry COLLATE "C";
SELECT * FROM booking ORDER BY 1;
SELECT lo_get(424242), polname FROM pg_policy;
