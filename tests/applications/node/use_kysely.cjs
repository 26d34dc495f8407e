// SPDX-License-Identifier: Apache-2.0
// Kysely: its migrator, introspection, nested JSON and MERGE.
const assert = require("node:assert/strict");
const { Kysely, Migrator, PostgresDialect } = require("kysely");
const { jsonArrayFrom } = require("kysely/helpers/postgres");
const { Pool } = require("pg");

const db = new Kysely({ dialect: new PostgresDialect({ pool: new Pool() }) });

async function up({ schema }) {
  await schema.createTable("person").addColumn("id", "serial", (c) => c.primaryKey()).addColumn("name", "text").execute();
  await schema.createTable("pet").addColumn("owner", "integer", (c) => c.references("person.id")).addColumn("name", "text").execute();
}

async function main() {
  assert.ifError((await new Migrator({ db, provider: { getMigrations: async () => ({ first: { up } }) } }).migrateToLatest()).error);
  const tables = await db.introspection.getTables();
  assert.deepEqual(tables.map((t) => [t.name, t.columns[0].isAutoIncrementing]), [["person", true], ["pet", false]]);
  await db.insertInto("person").values([{ name: "ann" }, { name: "bob" }]).execute();
  await db
    .mergeInto("pet")
    .using("person", "person.id", "pet.owner")
    .whenNotMatched()
    .thenInsertValues(({ ref }) => ({ owner: ref("person.id"), name: "rex" }))
    .execute();
  const pets = (e) => jsonArrayFrom(e.selectFrom("pet").select("pet.name").whereRef("owner", "=", "person.id")).as("pets");
  assert.deepEqual(await db.selectFrom("person").select(["name", pets]).where("id", "=", 2).execute(), [{ name: "bob", pets: [{ name: "rex" }] }]);
}

main().finally(() => db.destroy());
