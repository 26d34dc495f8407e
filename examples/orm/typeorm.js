// SPDX-License-Identifier: Apache-2.0
//
// TypeORM on dbaspot. See README.md for how to run it.
'use strict'

const assert = require('node:assert/strict')
const { DataSource, EntitySchema, TableColumn } = require('typeorm')

const Customer = new EntitySchema({
  name: 'customer',
  columns: {
    id: { type: 'uuid', primary: true, generated: 'uuid' },
    email: { type: 'varchar', length: 80, unique: true },
    plan: { type: 'enum', enum: ['free', 'paid'], default: 'free' },
    created: { type: 'timestamptz', createDate: true },
  },
  relations: { invoices: { type: 'one-to-many', target: 'invoice', inverseSide: 'customer', cascade: true } },
})
const Invoice = new EntitySchema({
  name: 'invoice',
  columns: {
    id: { type: 'int', primary: true, generated: true },
    total: { type: 'numeric', precision: 10, scale: 2 },
    lines: { type: 'jsonb', default: [] },
  },
  relations: { customer: { type: 'many-to-one', target: 'customer', onDelete: 'CASCADE' } },
  indices: [{ columns: ['total'] }],
  checks: [{ expression: 'total >= 0' }],
})

class AddNote1700000000000 {
  up(runner) { return runner.addColumn('invoice', new TableColumn({ name: 'note', type: 'text', default: "''" })) }
  down(runner) { return runner.dropColumn('invoice', 'note') }
}

const db = new DataSource({ type: 'postgres', entities: [Customer, Invoice], migrations: [AddNote1700000000000] })

async function main() {
  await db.initialize()
  await db.synchronize()
  await db.manager.save(Customer, { email: 'ada@example.com', invoices: [{ total: 12.5 }] })
  await assert.rejects(db.transaction('SERIALIZABLE', async (manager) => {
    await manager.update(Customer, { plan: 'free' }, { plan: 'paid' })
    await manager.save(Invoice, { total: -1 })
  }), { code: '23514' })

  await db.runMigrations()
  await db.undoLastMigration()
  assert.deepEqual((await db.driver.createSchemaBuilder().log()).upQueries, []) // the schema matches the entities

  const [ada] = await db.manager.find(Customer, { relations: { invoices: true }, take: 1 })
  assert.deepEqual([ada.plan, ada.invoices[0].total], ['free', '12.50'])
  await db.destroy()
  console.log('1 passed, 0 failed')
}

main()
