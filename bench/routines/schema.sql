-- SPDX-License-Identifier: Apache-2.0
CREATE FUNCTION spin(steps int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE total bigint := 0;
BEGIN
    FOR i IN 1..steps LOOP
        IF i % 3 = 0 THEN total := total + i; ELSE total := total - 1; END IF;
    END LOOP;
    RETURN total;
END $$;

CREATE FUNCTION look_up(steps int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE balance int;
BEGIN
    FOR i IN 1..steps LOOP
        SELECT abalance INTO STRICT balance FROM pgbench_accounts WHERE aid = i * 97;
    END LOOP;
    RETURN balance;
END $$;

CREATE PROCEDURE transfer(account int, teller int, branch int, amount int) LANGUAGE plpgsql AS $$
DECLARE balance int;
BEGIN
    UPDATE pgbench_accounts SET abalance = abalance + amount WHERE aid = account;
    SELECT abalance INTO balance FROM pgbench_accounts WHERE aid = account;
    UPDATE pgbench_tellers SET tbalance = tbalance + amount WHERE tid = teller;
    UPDATE pgbench_branches SET bbalance = bbalance + amount WHERE bid = branch;
    INSERT INTO pgbench_history VALUES (teller, branch, account, amount, current_timestamp);
END $$;

CREATE TABLE item (id int PRIMARY KEY, n int);
INSERT INTO item SELECT i, 0 FROM generate_series(1, 10000) i;
CREATE TABLE audit (at timestamptz, operation text, id int, old_n int, new_n int);
CREATE FUNCTION log_change() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO audit VALUES (now(), TG_OP, NEW.id, OLD.n, NEW.n);
    RETURN NULL;
END $$;
CREATE TRIGGER log_change AFTER UPDATE ON item FOR EACH ROW EXECUTE FUNCTION log_change();
ANALYZE item;
