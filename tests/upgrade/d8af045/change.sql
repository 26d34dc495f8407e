-- SPDX-License-Identifier: Apache-2.0
\ir ../0.1.0/change.sql
INSERT INTO person (id, name) VALUES (4, 'Zoe');
INSERT INTO person (id, name, home, words) VALUES (4, 'Ärmel', ('Platz', 80331), 'fox');
UPDATE person SET notes = notes || '!', name = 'Zoë' WHERE id = 1;
UPDATE visit SET day = '2026-01-01' WHERE person = 1;
INSERT INTO visit VALUES (9, 'nowhere', '2024-01-01');
DELETE FROM person WHERE id = 2;
INSERT INTO booking VALUES ('[4,6)');
INSERT INTO booking VALUES ('[5,6)');
