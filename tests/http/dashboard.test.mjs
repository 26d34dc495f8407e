// SPDX-License-Identifier: Apache-2.0
//
// The dashboard as a user drives it. Each test also fails on a script error or an outside request.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { chromium } from "playwright-core";

const { single, nodes, password, browser: executablePath } = JSON.parse(process.env.CLUSTER);
const MARKUP = "<img src=x onerror=alert(1)>";
const browser = await chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic", "--disable-sync"] });
let page;

const click = (name) => page.getByRole("button", { name, exact: true }).click();
const open = (name) => page.getByRole("navigation").getByRole("link", { name }).click();
const panel = (name) => page.getByRole("region", { name });
const see = (text, within = page) => within.getByText(text).first().waitFor();

async function shot(name) {
    assert.equal(await page.locator("main img").count(), 0, "markup became an element");
    if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png` });
}

async function signIn(user, secret = password) {
    await page.getByLabel("User").fill(user);
    await page.getByLabel("Password").fill(secret);
    await click("Sign in");
}

async function run(script, button = "Run") {
    await page.getByLabel("SQL").press("Control+a");
    await page.keyboard.insertText(script);
    await page.keyboard.press("Escape");
    await click(button);
}

function scenario(name, url, body) {
    return test(name, async () => {
        const problems = [];
        page = await browser.newPage({ baseURL: url, viewport: { width: 1280, height: 730 } });
        page.on("pageerror", (error) => problems.push(error.stack));
        page.on("request", (request) => request.url().includes(url) || problems.push(request.url()));
        page.on("console", (line) => line.text().includes("Content Security") && problems.push(line.text()));
        await page.goto("/");
        try {
            await body();
        } finally {
            await shot(`end of ${name}`);
            await page.close();
            assert.deepEqual(problems, []);
        }
    });
}

await scenario("an unprivileged user", single, async () => {
    await signIn("clerk", "wrong");
    await see("password authentication failed");
    await shot("sign-in");
    await signIn("clerk");
    await see("pg_monitor");
    await shot("unprivileged");
    await open("Storage");
    await page.reload();
    await see("no sharded tables");
    await shot("empty");
    await click("Sign out clerk");
    await see("Sign in");
});

await scenario("the tutorial", single, async () => {
    await signIn("postgres");
    await open("Tutorial");
    await click("Create sandbox");
    for (const result of ["100,000 rows", "4 rows", "99000", "pg_size_prettytext", "expected"]) {
        await click("Run");
        await see(result);
        await click("Next");
    }
    await see("Lagos", panel("Watch a live query"));
    await click("Run");
    await see("Quito", panel("Watch a live query"));
    await shot("tutorial");
    await click("Delete sandbox");
    await page.getByRole("option", { name: "sandbox" }).waitFor({ state: "detached" });
    await see("Create sandbox");
});

await scenario("branches", single, async () => {
    const row = panel("Branches").getByRole("row", { name: "staging" });
    page.on("dialog", (dialog) => dialog.accept());
    await signIn("postgres");
    await open("Branches");
    await see("this server");
    await page.getByLabel("Name").fill(MARKUP);
    await click("Create branch");
    await see("42602");
    await page.getByLabel("Name").fill("staging");
    await page.getByLabel("As of").fill("2001-01-01T00:00");
    await click("Create branch");
    await see("72000");
    await page.getByLabel("As of").fill("");
    await click("Create branch");
    await row.waitFor();
    await shot("branches");
    await Promise.all([
        page.waitForResponse((r) => r.request().postData()?.includes("reset_branch") && r.ok()),
        click("Reset"),
    ]);
    const replaced = row.filter({ hasText: "replaced" });
    await replaced.getByRole("button", { name: "Drop" }).click();
    await replaced.waitFor({ state: "detached" });
    await click("Drop");
    await row.waitFor({ state: "detached" });
});

await scenario("the console", nodes[2].url, async () => {
    await signIn("postgres");
    await open("Console");
    await run(`CREATE TABLE "${MARKUP}" AS SELECT * FROM (VALUES ('${MARKUP}', 5), ('=1+1', -2)) v (a, "${MARKUP}");
    CREATE TABLE spread (id int PRIMARY KEY) WITH (shard_key = 'id', shards = 3);
    INSERT INTO spread SELECT generate_series(1, 99)`);
    await panel("Schema").locator("summary", { hasText: MARKUP }).click();
    await click("Select rows");
    await click("Run");
    await see(MARKUP, page.locator("tbody"));
    await shot("console");
    const [download] = await Promise.all([page.waitForEvent("download"), click("Export CSV")]);
    assert.match(readFileSync(await download.path(), "utf8"), /^"'=1\+1",-2\r$/m);
    await click("Theme");
    await click("Chart");
    await see(MARKUP, page.locator(".u-legend"));
    await shot("chart");
    await run(`DELETE FROM "${MARKUP}" USING pgbench_tellers WHERE tid = length(a)`, "Profile");
    await see(MARKUP, page.locator(".plan"));
    await shot("plan");
    await run(`TABLE "${MARKUP}"`);
    await see("2 rows");
    await run("SELECT pg_sleep(600)");
    await click("Cancel");
    await see("Cancelled");
    await open("Storage");
    await see(MARKUP, panel("Tables by tier"));
    await see("leads", panel("Shards"));
    assert.equal(await panel("Tables by tier").getByText("spread").count(), 0);
    await shot("storage");
    await open("Backups");
    await see(`Node ${nodes[0].id}`, panel("Latest backups"));
    await see("succeeded", panel("Latest backups"));
    await open("Console");
    await run("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')");
    await see("1 row");
    await open("Streams");
    await see("feed", panel("Logical slots"));
    for (const text of ["no subscription", "not an edge", "No other site", "No conflict"]) await see(text);
});

await scenario("errors, notices, plans, summaries, exports and saved queries", single, async () => {
    page.on("dialog", (dialog) => dialog.accept());
    await signIn("postgres");
    await open("Console");
    await run("SELECT 1;\nSELECT '😀', nope FROM pg_class");
    await see("Line 2, column 13");
    assert.equal(await page.locator("mark").innerText(), "nope");
    await shot("error");
    await run("SELECT absent", "Explain");
    await see("Line 1, column 8");
    await run(`DO $$ BEGIN RAISE WARNING '${MARKUP}'; END $$; CREATE TABLE link AS SELECT generate_series(1, 99) AS n`);
    await see(MARKUP, panel("Notices"));
    const joins = [..."bcdefg"].map((name) => `JOIN link ${name} USING (n)`);
    await run(`SELECT count(*) FROM link a ${joins.join(" ")} WHERE a.n > 5 ${"AND true ".repeat(30)}`, "Profile");
    await see("Join", page.locator(".plan"));
    for (const part of [".plan", ".cm-scroller"])
        assert.ok(await page.locator(part).evaluate((box) => box.scrollWidth <= box.clientWidth), `${part} overflows`);
    await shot("wide plan");
    await run(
        "SELECT n, nullif(n % 4, 0) AS rest, 'kind ' || sqrt(n % 50)::int AS kind FROM generate_series(1, 12000) n",
    );
    await click("Summary");
    const cells = await page.getByRole("row", { name: "rest" }).getByRole("cell").allInnerTexts();
    assert.deepEqual(cells.slice(0, 5), ["25 %", "3", "1", "3", "mean 2"]);
    const [download] = await Promise.all([page.waitForEvent("download"), click("Export all rows")]);
    assert.equal(
        readFileSync(await download.path(), "utf8")
            .trim()
            .split("\r\n").length,
        12001,
    );
    await page.getByLabel("Query name").fill(MARKUP);
    await click("Save");
    await shot("summary");
    await run("SELECT 1");
    await page.reload();
    await click(MARKUP);
    await see("12000", page.getByLabel("SQL"));
    await click(`Delete ${MARKUP}`);
    await panel("Saved queries").getByText(MARKUP).waitFor({ state: "detached" });
});

await scenario("editing rows", single, async () => {
    const field = (name) => page.getByRole("dialog").getByLabel(name, { exact: true });
    const edit = (name) => page.getByRole("row", { name }).getByRole("button").click();
    page.on("dialog", (dialog) => dialog.accept());
    await signIn("postgres");
    await open("Console");
    await run(`CREATE TABLE "a/b" (id bigint GENERATED ALWAYS AS IDENTITY (START 9007199254740993) PRIMARY KEY,
        name text, price numeric DEFAULT 1.50 CHECK (price > 0), facts jsonb)`);
    await see("CREATE TABLE", page.locator("section.panel:not(:has(.editor))"));
    await open("Tables");
    await page.getByRole("link", { name: "a/b" }).click();
    await click("New row");
    await field("name").fill(MARKUP);
    await click("Save");
    await edit("9007199254740993");
    await field("price").fill("-1");
    await click("Save");
    await see("23514");
    await shot("row form");
    await field("price").fill("0.10000000000000000001");
    await field("facts").fill('{"a":[1]}');
    await click("Save");
    await see('{"a": [1]}', panel("Rows").getByRole("row", { name: "0.10000000000000000001" }));
    await shot("rows");
    await edit(MARKUP);
    const { token } = await (await page.request.post("/v1/login", { data: { user: "postgres", password } })).json();
    const data = { sql: `UPDATE "a/b" SET name = 'theirs'` };
    await page.request.post("/v1/sql", { data, headers: { Authorization: `Bearer ${token}` } });
    await field("name").fill("mine");
    await click("Save");
    await see("changed meanwhile");
    await click("Close");
    await edit("theirs");
    await click("Delete");
    await see("No rows.");
});

await scenario("roles, events, jobs, a statement and a node", nodes[2].url, async () => {
    await signIn("postgres");
    await open("Console");
    await run(`CREATE ROLE "${MARKUP}" IN ROLE clerk; CREATE TABLE chart (ward text); GRANT SELECT ON chart TO clerk;
        ALTER TABLE chart ENABLE ROW LEVEL SECURITY; CREATE POLICY others ON chart TO postgres USING (true);
        CREATE POLICY own_ward ON chart TO clerk USING (ward = dbaspot.user_attribute('ward'));
        SELECT dbaspot.set_user_attribute('${MARKUP}', 'ward', 'north')`);
    await see("1 row");
    await open("Roles");
    await see("others", panel("Row policies"));
    await shot("roles");
    await page.getByRole("link", { name: MARKUP }).click();
    await see("north", panel("Attributes"));
    await see("applied", panel("Privileges on tables").getByRole("row", { name: "chart" }));
    await see("own_ward", panel("Row policies"));
    assert.equal(await panel("Row policies").getByText("others").count(), 0);
    await shot("role");
    await open("Events");
    await see("took a backup", panel("Events"));
    await see("listening", panel("This node's log"));
    await shot("events");
    await page.getByLabel("Search").fill("election");
    await panel("Events").getByText("took a backup").waitFor({ state: "detached" });
    await panel("Events").getByRole("link").first().click();
    await see("Uptime");
    await see("election", panel("Events"));
    await shot("node");
    await open("Jobs");
    await see("history of the metrics");
    await see("No statement reports");
    await shot("jobs");
    await open("Activity");
    await panel("Top statements").getByRole("link", { name: "SELECT abalance" }).click();
    await page.locator(".chart").first().waitFor();
    await shot("statement");
    await click("Open in console");
    await see("abalance", page.getByLabel("SQL"));
});

await scenario("a graph result", single, async () => {
    await signIn("postgres");
    await open("Console");
    await run(`SELECT create_graph('drawn'); SELECT * FROM cypher('drawn', $$
        CREATE p = (a:P {name: $name})-[:K {since: 1999}]->(b:P {name: 'Bo'})-[:L]->(:Q)<-[:L]-(a), (b)-[e:SELF]->(b)
        RETURN p, e $$, agtype_build_map('name', $text$${MARKUP}$text$::text)) AS (p agtype, e agtype)`);
    await see("SELF", page.locator(".graph"));
    assert.deepEqual([await page.locator(".vertex").count(), await page.locator(".edge").count()], [3, 4]);
    await page.locator(".vertex").first().focus();
    await see(MARKUP, page.locator(".properties"));
    await shot("graph");
});

await scenario("a lock wait", nodes[2].url, async () => {
    let token;
    const post = async (path, data) =>
        (await page.request.post(`/v1/${path}`, { data, headers: { Authorization: `Bearer ${token}` } })).json();
    ({ token } = await post("login", { user: "postgres", password }));
    const { id } = await post("transactions", {});
    await post(`transactions/${id}/sql`, { sql: "LOCK pgbench_history" });
    const waiter = post("sql", { sql: `DELETE FROM pgbench_history -- ${MARKUP}` });
    await signIn("postgres");
    await open("Activity");
    await see("LOCK pgbench_history", panel("Lock waits"));
    await see("pgbench_accounts", panel("Top statements"));
    await shot("activity");
    assert.equal(await panel("Top statements").getByText("dbaspot_metrics").count(), 0, "own polling is listed");
    await panel("Running queries").getByRole("row", { name: MARKUP }).getByRole("button").click();
    assert.equal((await waiter).error.sqlstate, "57014");
    page.once("dialog", (dialog) => dialog.accept());
    await click("End session");
    await panel("Running queries").getByText("LOCK").waitFor({ state: "detached" });
});

await scenario("a narrow screen", nodes[2].url, async () => {
    await page.setViewportSize({ width: 390, height: 730 });
    await signIn("postgres");
    for (const [name, text] of Object.entries({
        Overview: "Healthy",
        Metrics: "Node 3",
        Activity: "Calls",
        Storage: "leads",
        Branches: "its own disk",
        Console: "spread",
        Events: "election",
        Jobs: "metrics",
        Roles: "own_ward",
        Tables: "spread",
    })) {
        await open(name);
        await see(text);
        assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
        await shot(`narrow-${name}`);
    }
});

await scenario("failing nodes", nodes[2].url, async () => {
    await signIn("postgres");
    await see("Healthy");
    await see("Node 3", panel("Latency, p99"));
    await shot("overview");
    const legend = panel("Latency, p99").locator(".u-legend");
    const colors = () => legend.locator(".u-marker").evaluateAll((marks) => marks.map(({ style }) => style.border));
    const before = await colors();
    await click("Theme");
    for (const [at, status] of ["Degraded", "No quorum", "Unreachable"].entries()) {
        process.kill(nodes[at].pid, "SIGKILL");
        await see(status);
        await see("down", page.getByRole("article", { name: `Node ${nodes[0].id}` }));
        if (at === 0) {
            await page.reload();
            await see(`Node ${nodes[0].id}`, legend);
            assert.deepEqual(await colors(), before);
        }
        await shot(status);
    }
});

await browser.close();
