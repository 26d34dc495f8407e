// SPDX-License-Identifier: Apache-2.0
//
// The JavaScript driver's column encryption: the shared vectors, and rows exchanged with Python through a server.
// column_test.py compiles the driver and passes the facts.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { URL } from "node:url";

const facts = JSON.parse(process.env.FACTS);
const { Client, ColumnCipher, DecryptionError } = await import(facts.driver);
const vectors = JSON.parse(readFileSync(new URL("column_vectors.json", import.meta.url)));
const bytes = (hex) => Uint8Array.from(Buffer.from(hex, "hex"));
const cipherOf = ({ key, column, mode }) => ColumnCipher.create({ column, keys: [bytes(key)], mode });

test("the shared vectors", async () => {
    for (const vector of vectors.valid) {
        const cipher = await cipherOf(vector);
        const value = vector.text ?? bytes(vector.bytes);
        assert.deepEqual(await cipher.decrypt(Buffer.from(vector.stored, "hex")), value);
        const again = await cipher.encrypt(value);
        assert.equal(Buffer.from(again).toString("hex") === vector.stored, vector.mode === "deterministic");
        assert.deepEqual(await cipher.decrypt(again), value);
    }
    for (const vector of vectors.invalid) {
        await assert.rejects((await cipherOf(vector)).decrypt(bytes(vector.stored)), DecryptionError, vector.why);
    }
});

test("a key may be wiped as soon as create returns", async () => {
    const vector = vectors.valid.find(({ mode, text }) => mode === "deterministic" && text);
    const key = bytes(vector.key);
    const pending = ColumnCipher.create({ column: vector.column, keys: [key], mode: vector.mode });
    key.fill(0);
    assert.deepEqual(await (await pending).encrypt(vector.text), bytes(vector.stored));
});

test("any change to a value is detected", async () => {
    const vector = vectors.valid[0];
    const cipher = await cipherOf(vector);
    const stored = bytes(vector.stored);
    for (let at = 0; at < stored.length; at++) {
        await assert.rejects(cipher.decrypt(stored.map((byte, i) => byte ^ Number(i === at))), DecryptionError);
        await assert.rejects(cipher.decrypt(stored.slice(0, at)), DecryptionError);
    }
    await assert.rejects((await cipherOf({ ...vector, column: "other" })).decrypt(stored), /another column/);
});

test("bad arguments are refused", async () => {
    const good = { column: "c", keys: [new Uint8Array(32)] };
    for (const bad of [
        { column: "" },
        { keys: [] },
        { keys: ["k".repeat(32)] },
        { keys: [new Uint8Array(16)] },
        { mode: "x" },
    ]) {
        await assert.rejects(ColumnCipher.create({ ...good, ...bad }), TypeError);
    }
    const cipher = await ColumnCipher.create(good);
    for (const value of [1, undefined, {}, "\ud800"]) await assert.rejects(cipher.encrypt(value), TypeError);
    await assert.rejects(cipher.searchValues("a"), TypeError);
    assert.equal(await cipher.decrypt(await cipher.encrypt(null)), null);
});

test("rows of Python are found and read after a key rotation", async () => {
    const keys = facts.keys.map(bytes);
    const ssn = await ColumnCipher.create({ column: "patient.ssn", keys, mode: "deterministic" });
    const note = await ColumnCipher.create({ column: "patient.note", keys });
    const db = new Client({ url: facts.url, user: "postgres", password: facts.password });
    try {
        const rows =
            await db.sql`SELECT note FROM patient WHERE ssn = ANY(${await ssn.searchValues(facts.word)}::bytea[])`;
        assert.deepEqual(await Promise.all(rows.map((row) => note.decrypt(row.note))), [`Python ${facts.word}`]);
        await db.sql`INSERT INTO patient VALUES (${await ssn.encrypt(facts.word)}, ${await note.encrypt(`JavaScript ${facts.word}`)})`;
    } finally {
        await db.close();
    }
});
