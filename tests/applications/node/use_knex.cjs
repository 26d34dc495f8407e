// SPDX-License-Identifier: Apache-2.0
// Knex: migrations with their lock, changes of columns, upserts and savepoints.
const assert = require("node:assert/strict");
const db = require("knex")({ client: "pg", connection: process.env.DATABASE_URL });

const steps = {
  first: {
    up: (k) =>
      k.schema.createTable("items", (t) => {
        t.increments();
        t.string("name", 20).unique().comment("Shown in lists");
        t.enu("kind", ["a", "b"], { useNative: true, enumName: "kind" });
        t.integer("count").defaultTo(0);
        t.jsonb("facts");
        t.timestamps(true, true);
      }),
    down: (k) => k.schema.dropTable("items").raw("DROP TYPE kind"),
  },
  second: {
    up: (k) => k.schema.alterTable("items", (t) => t.bigInteger("count").notNullable().defaultTo(1).alter()),
    down: (k) => k.schema.alterTable("items", (t) => t.integer("count").alter()),
  },
};
const migrationSource = { getMigrations: async () => Object.keys(steps), getMigrationName: (n) => n, getMigration: async (n) => steps[n] };

async function main() {
  await db.migrate.latest({ migrationSource });
  assert.equal((await db("items").columnInfo()).count.type, "bigint");
  await db.transaction(async (outer) => {
    for (let i = 0; i < 6; i++)
      await outer("items")
        .insert({ name: `n${i % 2}`, kind: "a", facts: { size: i } })
        .onConflict("name")
        .merge({ count: db.raw("items.count + 1") });
    await assert.rejects(outer.transaction((inner) => inner("items").insert({ name: "n0" })), { code: "23505" });
  });
  assert.deepEqual(await db("items").whereJsonPath("facts", "$.size", ">", 0).select("name", "count"), [{ name: "n1", count: "3" }]);
  await db.migrate.rollback({ migrationSource }, true);
  assert.equal(await db.schema.hasTable("items"), false);
}

main().finally(() => db.destroy());
