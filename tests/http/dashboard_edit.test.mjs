// SPDX-License-Identifier: Apache-2.0
//
// The dashboard shows the server's values, and an action changes only what the user meant.
// It runs against a single server, and through a follower of a cluster.
import assert from "node:assert/strict";
import {
    answer,
    browser,
    cellsOf,
    click,
    download,
    facts,
    MARKUP,
    miss,
    open,
    page,
    panel,
    psql,
    run,
    scenario,
    see,
    session,
    shot,
    signIn,
    until,
} from "./browser.mjs";

const { server } = facts;
const sql = (...statements) => psql(server, ...statements);
const field = (name) => page.getByRole("dialog").getByLabel(name, { exact: true });
const edit = (name) => page.getByRole("row", { name }).first().getByRole("button").click();

async function openAs(name) {
    await signIn("postgres");
    await open(name);
}

async function openTable(name) {
    await openAs("Tables");
    await page.getByRole("link", { name, exact: true }).click();
}

await scenario("values stay the server's text", server, async () => {
    const query = `SELECT '{"n": 9007199254740993, "m": 1.10}'::jsonb AS a, 'null'::json AS b, ARRAY[1, NULL] AS c,
        true AS d, 1e20::float8 AS e, '\\x01'::bytea AS f, '[0:1]={a,b}'::text[] AS g`;
    await openAs("Console");
    await run(query);
    await see("1 row");
    assert.equal((await cellsOf(page.locator("tbody"))).join("|"), sql(query));
    await run(`SELECT a, b, c, NULL AS d FROM (${query}) q`);
    await see("NULL", page.locator("tbody i"));
    const [, line] = (await download("Export CSV")).split("\r\n");
    assert.equal(line, '"{""m"": 1.10, ""n"": 9007199254740993}","null","{1,NULL}",');
});

await scenario("summaries are computed by SQL", server, async () => {
    sql(`CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE SEQUENCE counted;
        CREATE TABLE mixed (span interval, price money, host inet, ratio float8, big bigint, doc json, feeling mood);
        INSERT INTO mixed VALUES ('9 days', 9, '9.0.0.1', 1, 9007199254740993, '1', 'sad'),
            ('10 days', 1000, '10.0.0.1', 'NaN', 9007199254740992, '2', 'glad'), ('1 mon', -5, '::1', -2, 1, '2', NULL)`);
    await openAs("Console");
    await run("SELECT *, nextval('counted') AS last FROM mixed");
    await click("Summary");
    await see("mean 2", page.getByRole("row", { name: "last" }));
    const figures = async (name) => (await cellsOf(page.getByRole("row", { name }))).slice(2, 5);
    const means = {
        span: "avg(span)",
        price: "avg(price::numeric)::money",
        ratio: "avg(ratio)",
        big: "trim_scale(avg(big))",
    };
    for (const [name, mean] of Object.entries(means))
        assert.equal(
            (await figures(name)).join("|"),
            sql(`SELECT min(${name}), max(${name}), 'mean ' || ${mean} FROM mixed`),
        );
    assert.deepEqual((await figures("host")).slice(0, 2), ["9.0.0.1", "::1"]);
    for (const name of ["doc", "feeling"]) assert.deepEqual((await figures(name)).slice(0, 2), ["–", "–"]);
    assert.equal(sql("SELECT nextval('counted')"), "4", "the statement ran again");
    await shot("summary of types");
});

await scenario("an edit changes one row of an inheritance tree", server, async () => {
    sql(`CREATE TABLE parent (id int PRIMARY KEY, a text, b text); CREATE TABLE child () INHERITS (parent);
        INSERT INTO parent VALUES (1, 'old', 'upper'); INSERT INTO child VALUES (1, 'old', 'lower'), (2, 'twin', ''), (2, 'twin', '')`);
    const stored = () => sql("SELECT string_agg(a, ' ' ORDER BY id, b) FROM parent");
    await openTable("parent");
    await edit("upper");
    await field("a").fill("first");
    await click("Save");
    await see("Updated 1 row.");
    assert.equal(stored(), "old first twin twin");
    await edit("lower");
    await field("a").fill("second");
    await click("Save");
    await see("second", panel("Rows").locator("tbody"));
    await edit("twin");
    await answer(true, () => click("Delete"));
    await see("another row with that key");
    assert.equal(stored(), "second first twin twin");
});

await scenario("a rounded key does not lead to another row", server, async () => {
    sql(`CREATE TABLE ratio (k float8 PRIMARY KEY, a text, b text); ALTER DATABASE postgres SET extra_float_digits = 0;
        INSERT INTO ratio VALUES (0.3, 'old', 'exact'), (0.1::float8 + 0.2, 'old', 'near'), (1::float8 / 3, 'old', 'third')`);
    await openTable("ratio");
    await edit("third");
    await field("a").fill("new");
    await click("Save");
    await see("Updated 1 row.");
    await edit("near");
    await field("a").fill("new");
    await click("Save");
    await see("another row with that key");
    assert.equal(sql("SELECT string_agg(a, ' ' ORDER BY k) FROM ratio"), "old old new");
    sql("ALTER DATABASE postgres RESET extra_float_digits");
});

await scenario("a form keeps what it was given", server, async () => {
    sql(`CREATE TABLE note (id int PRIMARY KEY, body text, flag bool, code char(4), host inet) ${facts.tableOptions};
        INSERT INTO note VALUES (1, E'one\\r\\ntwo\\nthree\\r\\n', true, 'ab', '10.0.0.1')`);
    await openTable("note");
    await edit("three");
    assert.deepEqual([await field("flag").inputValue(), await field("host").inputValue()], ["t", "10.0.0.1"]);
    await field("body").press("Control+End");
    await page.keyboard.type("four\nfive");
    await field("body is NULL").check();
    await field("body is NULL").uncheck();
    await click("Save");
    await see("Updated 1 row.");
    assert.equal(sql("SELECT to_json(body) FROM note"), JSON.stringify("one\r\ntwo\nthree\r\nfour\r\nfive"));
    await see("five", panel("Rows"));
    await edit("five");
    await answer(true, () => click("Delete"));
    await see("Deleted 1 row.");
});

await scenario("closing a form cancels its statement", server, async () => {
    sql(`CREATE TABLE held (id int PRIMARY KEY, v text) ${facts.tableOptions}; INSERT INTO held VALUES (1, 'old')`);
    const waiting = () =>
        sql("SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query ~ '^UPDATE .*held'");
    const holder = await session(server);
    holder.send("BEGIN; SELECT FROM held FOR UPDATE");
    await holder.reaches("state = 'idle in transaction' AND query ~ 'held'");
    await openTable("held");
    for (const close of [() => click("Cancel"), () => page.keyboard.press("Escape"), () => page.goBack()]) {
        await edit("old");
        await field("v").fill("new");
        await click("Save");
        await until(() => waiting() === "1", "the wait");
        await close();
        await until(() => waiting() === "0", "the cancellation");
    }
    holder.send("COMMIT");
    await holder.reaches("state = 'idle'");
    assert.equal(sql("SELECT v FROM held"), "old");
});

await scenario("a skipped insert is reported", server, async () => {
    sql(`CREATE TABLE picky (id int PRIMARY KEY); CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
        CREATE TRIGGER skip BEFORE INSERT ON picky FOR EACH ROW EXECUTE FUNCTION skip()`);
    await openTable("picky");
    await click("New row");
    await field("id").fill("1");
    await click("Save");
    await see("No row was inserted");
});

await scenario("a saved query is replaced only after a question", server, async () => {
    await openAs("Console");
    await page.getByLabel("Query name").fill("mine");
    await click("Save");
    for (const [accepts, kept] of [
        [false, "version"],
        [true, "other"],
    ]) {
        await run("SELECT 'other'");
        assert.match(await answer(accepts, () => click("Save")), /Replace/);
        await click("mine");
        await see(kept, page.getByLabel("SQL"));
    }
});

await scenario("a failed script shows its place and what it committed", server, async () => {
    await openAs("Console");
    await run(
        `CREATE TABLE kept AS SELECT ';' AS n; COMMIT;\n-- a comment;\nDELETE FROM kept;\n\nSELECT 1 / count(*) FROM kept;`,
    );
    await see("Statement 4, line 5");
    const texts = await page.locator(".stack > h2, .stack > section:not(:has(.editor), [aria-label])").allInnerTexts();
    assert.match(texts.join("|"), /^Finished before.*\|COMMIT\|Rolled back.*\|DELETE: 1 row$/);
    assert.equal(sql("TABLE kept"), ";");
    await shot("failed script");
    await run("SELECT 1;\nSELECT 2;\nSELEC 3");
    await see("Statement 3, line 3, column 1");
    await run(
        "CREATE FUNCTION one() RETURNS int BEGIN ATOMIC SELECT 1; END;\nDO $body$ BEGIN\n  PERFORM 1;\n  RAISE 'no';\nEND $body$",
    );
    await see("Statement 2, line 2");
    await see(/PL\/pgSQL function inline_code_block line 3/);
    await run(
        "SELECT create_graph('faulty');\nSELECT * FROM cypher('faulty', $$\n  MATCH (a\n  RETURN a $$) AS (a agtype)",
    );
    await see("Statement 2, line 2");
    await see("Cypher query, line 3");
});

await scenario("Enter starts a line, and Tab completes", server, async () => {
    sql("CREATE TABLE customer (id int, name text); CREATE TABLE purchase (customer int)");
    const offered = page.locator(".cm-tooltip-autocomplete");
    const typed = async () => (await page.locator(".cm-line").allInnerTexts()).map((line) => line.trim());
    await openAs("Console");
    await see("purchase", panel("Schema"));
    await page.getByLabel("SQL").press("Control+a");
    await page.keyboard.type("SELECT * FROM customer c");
    await offered.waitFor();
    await page.keyboard.type("\nJOIN purch");
    await see("purchase", offered.locator("[aria-selected]"));
    await until(async () => !(await offered.getAttribute("class")).includes("disabled"), "the completions");
    await page.keyboard.press("Tab");
    assert.deepEqual(await typed(), ["SELECT * FROM customer c", "JOIN purchase"]);
});

await scenario("a statement outlasts a change of page", server, async () => {
    const holder = await session(server);
    holder.send("SELECT pg_advisory_lock(80)");
    await holder.reaches("state = 'idle' AND query ~ 'lock'");
    await openAs("Console");
    await run("SELECT 'has ' || 'passed' FROM pg_advisory_xact_lock(80)");
    await open("Activity");
    await see("running", page.getByRole("navigation"));
    await see("pg_advisory_lock(80)", panel("Lock waits"));
    holder.send("SELECT pg_advisory_unlock(80)");
    await miss("running", page.getByRole("navigation"));
    await open("Console");
    await see("has passed");
});

await scenario("Activity stops the session that was aimed at", server, async () => {
    const [first, second, third] = await Promise.all([1, 2, 3].map(() => session(server)));
    for (const [at, sleeper] of [first, second, third].entries()) {
        sleeper.send(`SELECT pg_sleep(600) AS sleeper${at}`);
        await sleeper.reaches("state = 'active'");
    }
    await openAs("Activity");
    const row = (at) => panel("Running queries").getByRole("row", { name: `sleeper${at}` });
    await row(1).getByRole("button", { name: "Cancel" }).hover();
    sql(`SELECT pg_cancel_backend(${first.pid})`);
    await page.locator("tr.gone").waitFor();
    assert.match(await answer(true, () => page.mouse.down().then(() => page.mouse.up())), /sleeper1/);
    await see("Cancelled the statement");
    await until(() => second.errors.includes("canceling"), "the cancellation");
    assert.ok(third.isIn("state = 'active'"));

    // The statement ends while the question is open.
    page.once("dialog", async (dialog) => {
        sql(`SELECT pg_cancel_backend(${third.pid})`);
        third.send("SELECT pg_sleep(601)");
        await third.reaches("query ~ '601'");
        await dialog.accept();
    });
    await click("Cancel", row(2));
    await see("Nothing was done");
    assert.ok(third.isIn("state = 'active'"));
    sql(`SELECT pg_terminate_backend(${third.pid})`);
});

await scenario("every blocker has a row, and a busy one can be ended", server, async () => {
    sql(
        "CREATE TABLE wanted (id int); CREATE TABLE promised (id int)",
        "BEGIN; LOCK promised; PREPARE TRANSACTION 'forgotten'",
    );
    const [busy, waiter, other] = await Promise.all([1, 2, 3].map(() => session(server)));
    busy.send(`BEGIN; LOCK wanted; ${"SELECT pg_sleep(0.2); ".repeat(1000)} SELECT 1`);
    await busy.reaches("query ~ 'sleep'");
    waiter.send(`SELECT FROM wanted AS "${MARKUP}"`);
    other.send("TABLE promised");
    await openAs("Activity");
    await see("prepared transaction forgotten", panel("Lock waits"));
    await see(MARKUP, panel("Lock waits"));
    await shot("blockers");
    await answer(true, () => click("End session", panel("Lock waits")));
    await see("Ended session");
    await waiter.reaches("state = 'idle'");
    sql("ROLLBACK PREPARED 'forgotten'");
});

await scenario("the tutorial", server, async () => {
    await openAs("Tutorial");
    await click("Create sandbox");
    for (const result of ["100,000 rows", "4 rows", "99000", "pg_size_prettytext", "expected"]) {
        await click("Run");
        await see(result);
        await click("Next");
    }
    await open("Overview");
    await open("Tutorial");
    await see("5. Read a plan ✓");
    await see("Lagos", panel("Watch a live query"));
    await click("Run");
    await see("Quito", panel("Watch a live query"));
    await shot("tutorial");
    await page
        .getByLabel("Database")
        .selectOption({ label: sql("SELECT datname FROM pg_database WHERE datname ~ 'sandbox'") });
    await answer(true, () => click("Delete sandbox"));
    await page.getByRole("option", { name: "sandbox" }).waitFor({ state: "detached" });
    await click("Create sandbox");
    await panel("Create a table").waitFor();
});

await browser.close();
