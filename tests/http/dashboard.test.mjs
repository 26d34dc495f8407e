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
const open = (name) => page.getByRole("link", { name }).click();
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
    await click("Drop");
    await row.waitFor({ state: "detached" });
});

await scenario("the console", nodes[2].url, async () => {
    await signIn("postgres");
    await open("Console");
    await run(`CREATE TABLE "${MARKUP}" AS SELECT * FROM (VALUES ('${MARKUP}', 5), ('=1+1', -2)) v (a, "${MARKUP}");
    CREATE TABLE spread (id int PRIMARY KEY) WITH (shard_key = 'id', shards = 3)`);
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
    await shot("storage");
    await open("Backups");
    await see(`Node ${nodes[0].id}`, panel("Latest backups"));
    await open("Console");
    await run("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')");
    await see("1 row");
    await open("Streams");
    await see("feed", panel("Logical slots"));
    for (const text of ["no subscription", "not an edge", "No other site", "No conflict"]) await see(text);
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
    await click("Theme");
    for (const [at, status] of ["Degraded", "No quorum", "Unreachable"].entries()) {
        process.kill(nodes[at].pid, "SIGKILL");
        await see(status);
        await see("down", page.getByRole("article", { name: `Node ${nodes[0].id}` }));
        await shot(status);
    }
});

await browser.close();
