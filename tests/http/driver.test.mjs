// SPDX-License-Identifier: Apache-2.0
//
// The installed driver against a cluster. driver_test.py passes the nodes, the leader first.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { Client, sql } from "dbaspot";

const { urls, leaderPid, password } = JSON.parse(process.env.CLUSTER);

function withClient(name, body) {
    test(name, { timeout: 120_000 }, async () => {
        const db = new Client({ url: urls, user: "postgres", password, retries: 30 });
        await body(db).finally(() => db.close());
    });
}

async function until(condition) {
    while (!(await condition())) await pause(10);
}

withClient("a statement outlasts the time limits of Node's fetch", async (db) => {
    await db.query("SELECT 1");
    const key = Symbol.for("undici.globalDispatcher.1");
    const usual = globalThis[key];
    globalThis[key] = new usual.constructor({ headersTimeout: 1, bodyTimeout: 1 });
    try {
        assert.equal((await db.query("SELECT pg_sleep(2)")).rows.length, 1);
    } finally {
        await globalThis[key].close();
        globalThis[key] = usual;
    }
});

withClient("texts with numbered parameters, and notices", async (db) => {
    await db.query("CREATE EXTENSION IF NOT EXISTS vector");
    const { rows } = await db.query("SELECT $1 + 1 AS n, vector_dims($2::vector) AS d", [1, [1, 2.5]]);
    assert.deepEqual(rows, [{ n: 2, d: 2 }]);
    assert.deepEqual((await db.transaction((tx) => tx.query("SELECT $1::int AS n", [3]))).rows, [{ n: 3 }]);
    assert.match((await db.query("DROP TABLE IF EXISTS absent")).notices[0].message, /skipping/);
});

withClient("arrays and strings in filters", async (db) => {
    await db.query("CREATE TABLE held (id int PRIMARY KEY, j jsonb, grid int[], span int4range, note text)");
    const held = db.table("held");
    const ids = async (where) => (await held.select({ where })).rows.map(({ id }) => id);
    await held.insert([
        { id: 1, j: [], grid: [], span: "[1,5]", note: "[1]" },
        { id: 2, j: {}, grid: [[1, null]], span: null, note: "{1}" },
        { id: 3, j: ["a", "1"], grid: null, span: null, note: null },
        { id: 4, j: ["b", 1], grid: null, span: null, note: null },
    ]);
    assert.deepEqual(await ids({ j: { eq: [] } }), [1]);
    assert.deepEqual(await ids({ j: { contains: ["a"] } }), [3]);
    assert.deepEqual(await ids({ j: { in: [[], {}] } }), [1, 2]);
    assert.deepEqual(await ids({ "j->1": "1" }), [3]);
    assert.deepEqual(await ids({ "j->1": { in: [1, "x"] } }), [4]);
    assert.deepEqual(await ids({ grid: { eq: [[1, null]] } }), [2]);
    assert.deepEqual(await ids({ span: "[1,5]", note: "[1]", id: { in: [1n, 2] } }), [1]);
    assert.deepEqual(await ids({ note: { in: ["{1}", 'a"b'] }, id: { neq: 5 } }), [2]);
    assert.deepEqual(await ids({ id: { in: [] } }), []);
    await held.update({ j: sql.json({ a: 1 }), grid: new Int32Array([7]) }, { id: 4 });
    assert.deepEqual(await ids({ j: { eq: sql.json({ a: 1 }) }, grid: { eq: [7] } }), [4]);
    assert.deepEqual(await ids({ j: { in: [sql.json({ a: 1 })] } }), [4]);
    assert.equal((await held.update({ note: "[2]" }, { grid: { eq: [] } })).rows[0].note, "[2]");
    assert.deepEqual((await held.delete({ j: { eq: [] }, id: { in: [1, 2] } })).rowCount, 1);
});

withClient("row routes and calls", async (db) => {
    await db.batch(`CREATE TABLE good (id bigint PRIMARY KEY, "the name" text, facts jsonb, tags text[]);
        CREATE FUNCTION above(least_id bigint) RETURNS SETOF good LANGUAGE sql AS 'SELECT * FROM good WHERE id > least_id'`);
    const good = db.table("good");
    const odd = '",\\),id.gt.0';
    const ids = async (where) => (await good.select({ where })).rows.map(({ id }) => Number(id));
    await good.insert([1n, 2n, 3n].map((id) => ({ id, facts: { [odd]: Number(id) }, tags: [odd] })));
    assert.equal((await good.upsert({ id: 2n, "the name": odd })).rows[0].facts[odd], 2);
    assert.deepEqual(await ids({ "the name": odd }), [2]);
    assert.deepEqual(await ids({ or: [{ [`facts->${odd}`]: { gt: 2 } }, { id: 1, "the name": null }] }), [1, 3]);
    assert.deepEqual(await ids({ not: { id: { in: [1, 2] } }, tags: { contains: [odd] } }), [3]);
    assert.deepEqual(await ids({ facts: { contains: { [odd]: 1 }, has: odd } }), [1]);
    const { next } = await good.select({ order: "id.desc", limit: 2 });
    assert.deepEqual((await good.select({ order: "id.desc", after: next, select: ["id"] })).rows, [{ id: 1n }]);
    assert.equal((await good.update({ tags: [] }, { id: { gte: 2 } })).rowCount, 2);
    await assert.rejects(async () => good.delete({ id: undefined }), TypeError);
    await assert.rejects(good.delete({}), { sqlstate: "22023" });
    await good.delete({ id: 3 });
    assert.deepEqual((await db.call("above", { least_id: 1n }, { select: ["id"] })).rows, [{ id: 2n }]);
    const tokens = ["expired", await db.login()];
    assert.deepEqual((await new Client({ url: urls, token: () => tokens.shift() }).call("abs", [-2])).values, [[2]]);
});

withClient("values survive a round trip", async (db) => {
    const values = {
        int8: 2n ** 63n - 1n,
        numeric: "0.10000000000000000000000001",
        float8: -Infinity,
        text: "'; DROP TABLE t; --",
        bytea: Uint8Array.of(0, 255),
        "int8[]": [1n, null],
        jsonb: { a: ["1"] },
        bool: true,
    };
    for (const [type, value] of Object.entries(values)) {
        assert.deepEqual(await db.sql`SELECT ${value}::${sql.unsafe(type)} AS value`, [{ value }]);
    }
    assert.deepEqual(await db.sql`SELECT ${[1, "2", []]}::jsonb AS j`, [{ j: [1, "2", []] }]);
    assert.deepEqual(
        await db.sql`SELECT ${sql.json([1])}::json AS ${sql.identifier('a"b')}
      WHERE 2 IN (${sql.join([1, sql`${2}`])}) AND ${new Date(0)} = timestamptz 'epoch'`,
        [{ 'a"b': [1] }],
    );
    assert.deepEqual((await db.query("SELECT $1::jsonb AS j", [sql.json("a")])).rows, [{ j: "a" }]);
    const bytes = Uint8Array.from({ length: 256 }, (_, at) => at);
    const [escaped] = await db.sql`SELECT ${bytes}::bytea AS b, set_config('bytea_output', 'escape', true)`;
    assert.deepEqual(escaped.b, bytes);
    await assert.rejects(db.sql`SELECT ${undefined}`, TypeError);
    await assert.rejects(db.sql("SELECT 1"), TypeError);
});

withClient("errors and tokens", async (db) => {
    await assert.rejects(db.batch([sql`SELECT 1`, sql`SELECT 1 / 0`]), { sqlstate: "22012", statement: 1 });
    const failure = await db.batch("SELECT 1::int8, true; SELECT 1 / 0", { values: "text" }).catch((error) => error);
    assert.deepEqual(
        failure.results.map(({ values }) => values),
        [[["1", "t"]]],
    );
    await assert.rejects(new Client({ url: urls, user: "clerk", password: "" }).login(), { sqlstate: "28P01" });
    await assert.rejects(db.live(sql`TABLE nothing`, assert.fail), { sqlstate: "42P01" });
    const borrower = new Client({ url: urls, token: await db.login() });
    let ended, restored;
    await borrower.listen("a", assert.fail, { onError: (error) => (ended = error) });
    await db.listen("a", assert.fail, { onReconnect: () => (restored = true) });
    await borrower.logout();
    await until(() => ended && restored);
    assert.equal(ended.sqlstate, "28P01");
    assert.deepEqual(await db.sql`SELECT 1 AS n`, [{ n: 1 }]);
});

withClient("transactions retry conflicts and roll back", async (db) => {
    await db.sql`CREATE TABLE counter AS SELECT 0 AS n`;
    let runs = 0;
    async function increment(tx) {
        const [{ n }] = await tx.sql`TABLE counter`;
        if (runs++ === 0) await db.sql`UPDATE counter SET n = 10`;
        await Promise.all([tx.sql`UPDATE counter SET n = ${n + 1}`, tx.sql`SELECT 1`]);
    }
    await db.transaction(increment, { isolation: "serializable" });
    await assert.rejects(
        db.transaction((tx) => increment(tx).then(() => assert.fail("mine"))),
        /mine/,
    );
    assert.deepEqual([runs, await db.sql`TABLE counter`], [3, [{ n: 11 }]]);
});

withClient("streams end when their reader does", async (db) => {
    let count = 0;
    for await (const { n } of db.stream(sql`SELECT n, repeat('x', 200) FROM generate_series(1, 1000000000) n`)) {
        assert.equal(n, ++count);
        if (count === 20_000) break;
    }
    const soon = () => ({ signal: AbortSignal.timeout(100) });
    await assert.rejects(db.stream(sql`SELECT pg_sleep(600)`, soon()).next(), { name: "TimeoutError" });
    await assert.rejects(db.query(sql`SELECT pg_sleep(600)`, soon()), { name: "TimeoutError" });
    await until(async () => (await db.sql`SELECT pid FROM pg_stat_activity WHERE state = 'active'`).length === 1);
});

test("a write without an answer is not sent again", async () => {
    let requests = 0;
    const server = createServer((request) => {
        requests++;
        request.socket.destroy();
    });
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve).unref());
    const db = new Client({ url: `http://127.0.0.1:${server.address().port}`, token: "any", retries: 2 });
    await assert.rejects(db.sql`DELETE FROM t`, { sqlstate: "08007" });
    assert.equal(requests, 1);
    await assert.rejects(db.query(sql`TABLE t`, { readOnly: true }));
    assert.equal(requests, 4);
});

withClient("transactions and subscriptions move to another node", async (db) => {
    await db.sql`CREATE TABLE event (run int)`;
    await db.batch(`CREATE TABLE item (k int PRIMARY KEY, v text); CREATE PUBLICATION "P" FOR TABLE item, event`);
    await db.sql`SELECT pg_create_logical_replication_slot('s', 'pgoutput')`;
    await db.batch(
        "INSERT INTO item VALUES (1, 'é'); UPDATE item SET k = 2, v = NULL; DELETE FROM item; TRUNCATE item",
    );
    const slot = { slot: "s", publications: ["P"] },
        item = { schema: "public", table: "item" };
    await assert.rejects(db.changes({ ...slot, after: "1" }).next(), TypeError);
    await assert.rejects(db.changes({ ...slot, after: 2n ** 63n }).next(), RangeError);
    const { value: first } = await db.changes(slot).next();
    assert.deepEqual(first.changes, [
        { ...item, type: "insert", after: { k: "1", v: "é" } },
        { ...item, type: "update", before: { k: "1" }, after: { k: "2", v: null } },
        { ...item, type: "delete", before: { k: "2" } },
        { ...item, type: "truncate" },
    ]);
    const second = db.changes({ ...slot, after: first.position }).next();
    let latest,
        heard,
        restored,
        runs = 0;
    await db.live(sql`TABLE event`, ({ rows }) => (latest = rows));
    await db.listen("news", (payload) => (heard = payload), { onReconnect: () => (restored = true) });
    await db.transaction(async (tx) => {
        await tx.sql`INSERT INTO event VALUES (${++runs})`;
        if (runs === 1) process.kill(leaderPid, "SIGKILL");
        await tx.sql`SELECT pg_sleep(0.1)`;
    });
    await until(() => latest.length && restored);
    assert.ok(runs > 1);
    assert.deepEqual(latest, [{ run: runs }]);
    assert.deepEqual((await second).value.changes[0].after, { run: `${runs}` });
    await db.sql`NOTIFY news, 'back'`;
    await until(() => heard === "back");
});
