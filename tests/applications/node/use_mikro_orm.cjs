// SPDX-License-Identifier: Apache-2.0
// MikroORM: a schema that its differ finds unchanged, the unit of work, and optimistic locks.
const assert = require("node:assert/strict");
const { EntitySchema, MikroORM } = require("@mikro-orm/postgresql");

const id = { type: "integer", primary: true };
const Team = new EntitySchema({
  name: "Team",
  properties: { id, name: { type: "string", unique: true }, version: { type: "integer", version: true }, players: { kind: "1:m", entity: "Player", mappedBy: "team" } },
});
const Player = new EntitySchema({
  name: "Player",
  checks: [{ name: "adult", expression: "age >= 18" }],
  properties: {
    id,
    age: { type: "integer", index: true },
    side: { enum: true, items: ["left", "right"], default: "left" },
    facts: { type: "json", nullable: true },
    team: { kind: "m:1", entity: "Team", deleteRule: "cascade" },
  },
});

async function main() {
  const orm = await MikroORM.init({ entities: [Team, Player], clientUrl: process.env.DATABASE_URL });
  try {
    await orm.schema.updateSchema();
    assert.equal(await orm.schema.getUpdateSchemaSQL({ wrap: false }), "");
    const em = orm.em.fork();
    const team = em.create(Team, { name: "reds", players: [20, 30, 40].map((age) => ({ age, facts: { caps: age } })) });
    await em.flush();
    const other = orm.em.fork();
    const same = await other.findOne(Team, { players: { facts: { caps: { $gt: 35 } } } }, { populate: ["players"] });
    assert.equal(same.players.length, 3);
    same.name = "blues";
    await other.flush();
    team.name = "greens";
    await assert.rejects(em.flush(), /optimistic lock/);
    await orm.schema.dropSchema();
  } finally {
    await orm.close();
  }
}

main();
