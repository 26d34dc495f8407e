// SPDX-License-Identifier: Apache-2.0
// Postgres.js: pipelined statements, cursors, COPY, LISTEN and large objects.
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import postgres from "postgres";

const sql = postgres(process.env.DATABASE_URL);

async function main() {
  await sql`CREATE TABLE readings (id int PRIMARY KEY, tags text[], facts jsonb)`;
  await sql.begin((tx) => Array.from({ length: 200 }, (_, id) => tx`INSERT INTO readings ${tx({ id, tags: ["a"], facts: { id } })}`));
  await pipeline(Readable.from(["200\t{b}\t{}\n"]), await sql`COPY readings FROM STDIN`.writable());
  let count = 0;
  for await (const rows of sql`SELECT * FROM readings WHERE tags && ${["a", "b"]}`.cursor(16)) count += rows.length;
  assert.equal(count, 201);
  assert.deepEqual((await sql`SELECT facts FROM readings WHERE id = ${7}`)[0], { facts: { id: 7 } });
  assert.equal(await new Promise((heard) => sql.listen("news", heard, () => sql.notify("news", "hello"))), "hello");
  const object = await sql.largeObject();
  await object.write(Buffer.from("content"));
  await object.seek(3);
  assert.equal((await object.read(4))[0].data.toString(), "tent");
  await object.close();
}

main().finally(() => sql.end());
