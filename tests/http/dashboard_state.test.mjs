// SPDX-License-Identifier: Apache-2.0
//
// The dashboard's pages say what is true of a server, also when something fails or is not permitted.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { renameSync, writeFileSync } from "node:fs";
import {
    answer,
    browser,
    cellsOf,
    click,
    command,
    facts,
    miss,
    open,
    page,
    panel,
    psql,
    scenario,
    see,
    session,
    shot,
    signIn,
    startServer,
} from "./browser.mjs";

// `storage` holds backups and branches. It is the directory, or a place in S3.
const { server, directory, storage = directory } = facts;
const sql = (...statements) => psql(server, ...statements);
const status = () => page.locator(".tiles");

async function visit(target, name = "Overview") {
    await page.goto(target.url);
    await signIn("postgres");
    await open(name);
}

await scenario("the overview names a failing archive and a lost primary", undefined, async () => {
    const archive = `${directory}/archive`;
    const primary = await startServer("primary", "--archive", archive, "--archive-timeout", "100ms");
    const standby = await startServer("standby", "--standby-of", primary.sql);
    await visit(primary);
    await see("Healthy", status());
    renameSync(archive, `${archive}.away`);
    writeFileSync(archive, "");
    psql(primary, "CREATE TABLE unarchived ()");
    await see("Critical", status());
    await see("cannot archive", panel("Problems"));
    await shot("failing archive");
    await open("Backups");
    await see("cannot archive", panel("Archive problems on all nodes"));
    await visit(standby);
    await primary.kill();
    await see("Degraded", status());
    await see("does not receive its primary's commits", panel("Problems"));
    await open("Backups");
    await see("failing", panel("This standby"));
    await standby.kill();
    await see("Not reachable", panel("Standbys"));
    assert.equal(await page.getByText("No standby follows").count(), 0);
});

await scenario("backups and crashes are remembered", undefined, async () => {
    const first = await startServer("crashing");
    assert.equal(command("backup", first.sql, "--to", `${storage}/backups`).status, 0);
    await first.kill();
    const second = await startServer("crashing");
    await visit(second, "Backups");
    await see("succeeded", panel("Latest backups"));
    await open("Events");
    await see("crashed", panel("Events"));
    assert.equal(command("backup", server.sql, "--to", `${storage}/taken`).status, 0);
    assert.equal(command("backup", second.sql, "--to", `${storage}/taken`).status, 1);
    await see("a backup failed", panel("Events"));
    await open("Backups");
    await see("another database", panel("Latest backups").getByRole("row", { name: "failed" }));
    await shot("backups");
    await open("Overview");
    await see("the latest backup did not succeed", panel("Problems"));
});

await scenario("charts do not deny samples that are still loading", server, async () => {
    const isForMetrics = (route) => route.request().postData().includes("dbaspot_metrics");
    await page.route("**/v1/sql", (route) => (isForMetrics(route) ? undefined : route.continue()));
    await signIn("postgres");
    await see("Loading…", panel("Latency, p99"));
    await open("Metrics");
    await see("Loading…", panel("Free disk"));
});

await scenario("branches are in UTC, and a reset warns of a running server", undefined, async () => {
    const store = ["--object-store", `${storage}/branches`];
    const main = await startServer("main", ...store);
    psql(main, "CREATE TABLE early ()", "SELECT pg_sleep(2.1)");
    const time = psql(main, "SELECT date_trunc('second', now() AT TIME ZONE 'UTC') - interval '1 s'");
    psql(main, "CREATE TABLE late ()");
    await visit(main, "Branches");
    await page.getByLabel("Name").fill("past");
    await page.getByLabel("As of, in UTC").fill(time.replace(" ", "T").replace(/:00$/, ""));
    await click("Create branch");
    await see(`as of ${time} UTC`);
    const row = panel("Branches").getByRole("row", { name: "past" });
    assert.match((await cellsOf(row)).join("|"), /\d UTC\|/);
    assert.doesNotMatch(await answer(false, () => click("Reset")), /will stop/);
    const branch = await startServer("past", ...store, "--branch", "past");
    assert.equal(psql(branch, "SELECT tablename FROM pg_tables WHERE schemaname = 'public'"), "early");
    assert.match(await answer(false, () => click("Reset")), /A server is running this branch, and will stop/);
});

await scenario("the overview names a failing object store", undefined, async () => {
    const store = `${directory}/failing`;
    await visit(await startServer("stored", "--object-store", store));
    await see("Healthy", status());
    renameSync(store, `${store}.away`);
    writeFileSync(store, "");
    await see(/Critical|Unavailable/, status());
    await see(/(write to its|the) object store/);
});

await scenario("Roles agrees with the privilege functions", server, async () => {
    sql(`CREATE ROLE partial; CREATE SCHEMA closed; CREATE TABLE closed.vault (n int); CREATE TABLE staff (name text, pay int);
        GRANT SELECT ON closed.vault TO partial; GRANT SELECT (name), UPDATE (name, pay), REFERENCES, TRIGGER ON staff TO partial`);
    await visit(server, "Roles");
    await page.getByRole("link", { name: "partial" }).click();
    const row = (name) => panel("Privileges on tables").getByRole("row", { name });
    await see("no USAGE on closed", row("vault"));
    assert.deepEqual(await cellsOf(row("staff")), [
        "staff",
        "SELECT (name), UPDATE (name, pay), REFERENCES, TRIGGER",
        "USAGE",
        "off",
    ]);
    await shot("privileges");
});

await scenario("pages name the missing privilege", server, async () => {
    sql("CREATE EXTENSION IF NOT EXISTS pg_cron");
    await signIn("clerk");
    const refusals = {
        Overview: "Throughput, latency and resources",
        Activity: "Top statements",
        Workload: "Statements that spill",
        Events: "Events",
        Jobs: "Background jobs of this node",
        Integrity: "Scrub of this node",
        Branches: "Object store",
        Backups: "Latest backups",
        Streams: "Sites",
    };
    for (const [name, title] of Object.entries(refusals)) {
        await open(name);
        await see("needs the role pg_monitor", panel(title));
        await miss("Loading…");
        if (name === "Jobs") await see("USAGE on the schema cron");
        assert.deepEqual(await page.getByRole("alert").allInnerTexts(), []);
        await shot(`unprivileged ${name}`);
    }
    await open("Metrics");
    await see("needs the role pg_monitor");
});

await scenario("a tenant is not told that all is well", server, async () => {
    sql(
        `SELECT dbaspot.create_tenant('acme'); ALTER ROLE acme LOGIN PASSWORD '${facts.password}'`,
        "CREATE DATABASE acme OWNER acme",
    );
    await page.getByLabel("Database").fill("acme");
    await signIn("acme");
    await see("Not permitted", status());
    await open("Backups");
    await see("belongs to no tenant", panel("Log archive"));
});

await scenario("Storage counts indexes", server, async () => {
    sql(
        "CREATE TABLE indexed AS SELECT n, md5(n::text) AS digest FROM generate_series(1, 20000) n",
        "CREATE INDEX ON indexed (digest)",
        "CHECKPOINT",
    );
    await visit(server, "Storage");
    const row = panel("Tables").getByRole("row", { name: "indexed" });
    await row.waitFor();
    const [total, indexes] = (await cellsOf(row))
        .slice(1, 3)
        .map((cell) => parseFloat(cell) * (cell.includes("MB") ? 1e6 : 1e3));
    const [wantedTotal, wantedIndexes] = sql(
        "SELECT pg_total_relation_size('indexed'), pg_indexes_size('indexed')",
    ).split("|");
    assert.ok(
        Math.abs(total / wantedTotal - 1) < 0.01 && Math.abs(indexes / wantedIndexes - 1) < 0.01,
        `${total} ${indexes}`,
    );
});

await scenario("pages follow the chosen database, also when it is dropped", server, async () => {
    sql("CREATE DATABASE brief");
    const brief = { sql: server.sql.replace(/postgres$/, "brief") };
    psql(brief, "SELECT pg_create_logical_replication_slot('briefly', 'pgoutput')");
    await visit(server, "Streams");
    await see("No consumer", panel("Logical slots"));
    await page.getByLabel("Database").selectOption("brief");
    await see("briefly", panel("Logical slots"));
    psql(brief, "SELECT pg_drop_replication_slot('briefly')");
    sql("DROP DATABASE brief WITH (FORCE)");
    await see("The database brief no longer exists.");
    await see("No consumer", panel("Logical slots"));
    assert.equal(await page.getByLabel("Database").inputValue(), "postgres");
    assert.deepEqual(await page.getByRole("alert").allInnerTexts(), []);
});

await scenario("schedules, groups, spills, hints and the scrub", server, async () => {
    const query =
        "SELECT count(*) FROM (SELECT md5(n::text) FROM generate_series(1, 200000) n ORDER BY 1 OFFSET 1) spilling";
    sql(
        "CREATE EXTENSION IF NOT EXISTS pg_cron; CREATE EXTENSION pg_hint_plan; CREATE ROLE analysts",
        "SELECT cron.schedule('doomed', '1 seconds', 'SELECT 1 / 0'), dbaspot.set_resource_limit('analysts', 'memory', '2000000kB')",
        "SET work_mem = '1MB'",
        query,
    );
    const fingerprint = sql("SELECT to_hex(queryid) FROM pg_stat_statements WHERE query ~ ' spilling$'");
    sql(`ALTER DATABASE postgres SET pg_hint_plan.query_${fingerprint} = 'SeqScan(n)'`);
    await visit(server, "Jobs");
    await see("1 seconds", panel("Scheduled jobs"));
    await see("division by zero", panel("Latest runs"));
    sql("SELECT cron.unschedule('doomed')");
    await shot("schedules");
    await open("Integrity");
    await see("Unsharded", panel("Scrub of this node"));
    await see("No damage is known.");
    await shot("integrity");
    await open("Workload");
    await see("2.05 GB", panel("Resource groups on this node").getByRole("row", { name: "analysts" }));
    await see("postgres", panel("Spills by database"));
    await see("spilling", panel("Attached hints"));
    await shot("workload");
    await panel("Statements that spill").getByRole("link", { name: "spilling" }).click();
    await see("Share of all");
    await see("SeqScan(n)", panel("Attached hints"));
});

await scenario("an import shows its progress, and that it was interrupted", undefined, async () => {
    const [source, target] = [await startServer("source"), await startServer("target")];
    // Only at the target does the second table's check wait for a lock.
    psql(
        source,
        "CREATE FUNCTION waits() RETURNS bool LANGUAGE sql AS 'SELECT pg_advisory_xact_lock(7); SELECT true'",
        "CREATE TABLE a AS SELECT 1 AS n; CREATE TABLE b (n int CHECK (public.waits())); INSERT INTO b VALUES (1)",
    );
    const holder = await session(target);
    holder.send("SELECT pg_advisory_lock(7)");
    await holder.reaches("state = 'idle' AND query ~ 'advisory'");
    await visit(target, "Jobs");
    const status = panel("Import into this database");
    await see("No import is running or interrupted.", status);
    const words = ["import", source.sql, "--to", target.sql];
    const child = spawn(facts.program, words, { stdio: "ignore" });
    try {
        await see("1 of 2", status.getByRole("row", { name: "copying public.b" }));
        await see(/^running$/, status);
        await shot("import");
    } finally {
        child.kill("SIGKILL");
    }
    holder.send("SELECT pg_advisory_unlock(7)");
    await see("not running", status);
    assert.equal(command(...words, "--resume").status, 0);
    await see("No import is running or interrupted.", status);
});

await scenario("HTTPS, with the tutorial's WebSocket", undefined, async () => {
    const [key, certificate] = [`${directory}/tls.key`, `${directory}/tls.crt`];
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=127.0.0.1".split(" ");
    execFileSync("openssl", [...request, "-keyout", key, "-out", certificate], { stdio: "ignore" });
    const secure = await startServer("secure", "--ssl-cert-file", certificate, "--ssl-key-file", key);
    assert.match(secure.url, /^https:/);
    await visit(secure, "Tutorial");
    await click("Create sandbox");
    await click("Run");
    await see("100,000 rows");
    await click("6. Watch a live query");
    await see("Lagos", panel("Watch a live query"));
});

await browser.close();
