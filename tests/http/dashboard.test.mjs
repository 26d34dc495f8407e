// SPDX-License-Identifier: Apache-2.0
//
// The dashboard as a user drives it, on a single server and on a cluster under load.
import assert from "node:assert/strict";
import {
    browser,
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
    shot,
    signIn,
} from "./browser.mjs";

const { server: single, nodes, password } = facts;

await scenario("an unprivileged user", single, async () => {
    await signIn("clerk", "wrong");
    await see("password authentication failed");
    await shot("sign-in");
    await signIn("clerk");
    await see("pg_monitor");
    await shot("unprivileged");
    await open("Storage");
    await page.reload();
    await see("no sharded table");
    await shot("empty");
    await click("Sign out clerk");
    await see("Sign in");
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
    await page.mouse.move(0, 0);
    await replaced.waitFor({ state: "detached" });
    await click("Drop");
    await page.mouse.move(0, 0);
    await row.waitFor({ state: "detached" });
});

await scenario("the console", nodes[2], async () => {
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
    assert.match(await download("Export CSV"), /^"'=1\+1",-2\r$/m);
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
    await see(MARKUP, panel("Tables"));
    await see("leads", panel("Shards"));
    await see(/[1-9]/, panel("Tables").getByRole("row", { name: "spread" }));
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
    await see("mean", page.getByRole("row", { name: "rest" }));
    const cells = await page.getByRole("row", { name: "rest" }).getByRole("cell").allInnerTexts();
    assert.deepEqual(cells.slice(0, 5), ["25 %", "3", "1", "3", "mean 2"]);
    assert.equal((await download("Export all rows")).trim().split("\r\n").length, 12001);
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

await scenario("roles, events, jobs, a statement and a node", nodes[2], async () => {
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
    psql(nodes[0], ...Array.from({ length: 110 }, (_, at) => `CREATE SCHEMA filler${at}`));
    await see("filler109", panel("Events"));
    await click("Older");
    await see("took a backup", panel("Events"));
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
    const canvas = page.getByRole("img", { name: "3 vertices and 4 edges" });
    // Cytoscape.js keeps its instance in the container.
    const view = () => canvas.evaluate(({ _cyreg: { cy } }) => ({ zoom: cy.zoom(), ...cy.pan() }));
    await page.getByLabel("Find a vertex").selectOption({ index: 1 });
    await see(MARKUP, page.locator(".properties"));
    await shot("graph");
    const before = await view();
    await click("Zoom in");
    const zoomed = await view();
    await canvas.hover({ position: { x: 9, y: 9 } });
    const { x, y } = await canvas.boundingBox();
    await page.mouse.down();
    await page.mouse.move(x + 200, y + 9, { steps: 10 });
    await page.mouse.up();
    assert.ok(zoomed.zoom > before.zoom && (await view()).x > zoomed.x);
    await run(`SELECT * FROM cypher('drawn', $$ CREATE (hub:City {name: 'Hub'}) WITH hub UNWIND range(1, 40) AS n
        CREATE p = (hub)<-[:LIVES_IN]-(:Person {name: 'Person ' + toString(n)}) RETURN p $$) AS (p agtype)`);
    const large = page.getByRole("img", { name: "41 vertices" });
    await large.locator("canvas").first().waitFor();
    const fontSize = await large.evaluate(({ _cyreg: { cy } }) => parseFloat(cy.nodes()[0].renderedStyle("font-size")));
    assert.ok(fontSize >= 11, `labels have ${fontSize} pixels`);
    await shot("large graph");
});

await scenario("a chart labels every bar", single, async () => {
    // The labels are drawn on a canvas.
    await page.evaluate(() => {
        const { prototype } = document.createElement("canvas").getContext("2d").constructor;
        const { fillText } = prototype;
        prototype.fillText = function (text, ...place) {
            document.body.dataset.drawn += `|${text}|`;
            fillText.call(this, text, ...place);
        };
    });
    await signIn("postgres");
    await open("Console");
    await run(
        "SELECT timestamp '2030-01-01' + n * interval '1 hour' AS hour, n * 1500 AS sold FROM generate_series(1, 20) n",
    );
    await click("Chart");
    for (const hour of ["01", "02", "20"]) await page.locator(`[data-drawn*="|2030-01-01 ${hour}:00:00|"]`).waitFor();
    await shot("chart of hours");
});

await scenario("a lock wait", nodes[2], async () => {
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
    page.on("dialog", (dialog) => dialog.accept());
    await panel("Running queries").getByRole("row", { name: MARKUP }).getByRole("button", { name: "Cancel" }).click();
    assert.equal((await waiter).error.sqlstate, "57014");
    await click("End session", panel("Running queries").getByRole("row", { name: "LOCK pgbench_history" }));
    await page.mouse.move(0, 0);
    await miss("LOCK pgbench_history", panel("Running queries"));
});

await scenario("a narrow screen", nodes[2], async () => {
    await page.setViewportSize({ width: 390, height: 730 });
    await signIn("postgres");
    for (const [name, text] of Object.entries({
        Overview: "Healthy",
        Metrics: "Node 3",
        Activity: "Calls",
        Workload: "No role has limits",
        Storage: "leads",
        Integrity: "Unsharded",
        Backups: "succeeded",
        Branches: "its own disk",
        Console: "spread",
        Events: "filler",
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

await scenario("failing nodes", nodes[2], async () => {
    await signIn("postgres");
    await see("Healthy");
    await see("Node 3", panel("Latency, p99"));
    await shot("overview");
    const legend = panel("Latency, p99").locator(".u-legend");
    const colors = () => legend.locator(".u-marker").evaluateAll((marks) => marks.map(({ style }) => style.border));
    const before = await colors();
    await click("Theme");
    for (const [at, status] of ["Degraded", "Critical", "Unreachable"].entries()) {
        process.kill(nodes[at].pid, "SIGKILL");
        await see(status, page.locator(".tiles"));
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
