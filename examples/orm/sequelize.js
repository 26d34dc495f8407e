// SPDX-License-Identifier: Apache-2.0
//
// Sequelize on dbaspot. See README.md for how to run it.
'use strict'

const assert = require('node:assert/strict')
const { DataTypes, Op, Sequelize } = require('sequelize')

const { PGDATABASE, PGUSER, PGPASSWORD, PGHOST, PGPORT } = process.env
const db = new Sequelize(PGDATABASE, PGUSER, PGPASSWORD, { dialect: 'postgres', host: PGHOST, port: PGPORT, logging: false })
const Team = db.define('team', { name: { type: DataTypes.STRING, unique: true } })
const Task = db.define('task', {
  state: DataTypes.ENUM('open', 'done'),
  details: DataTypes.JSONB,
  labels: DataTypes.ARRAY(DataTypes.TEXT),
}, { indexes: [{ fields: ['state'] }] })
Team.hasMany(Task, { onDelete: 'CASCADE' })

async function main() {
  await db.sync()
  const [team] = await Team.findOrCreate({ where: { name: 'storage' } })
  await db.transaction((transaction) =>
    team.createTask({ state: 'open', details: { size: 3 }, labels: ['bug'] }, { transaction }))
  await assert.rejects(db.transaction(async (transaction) => {
    await Task.update({ state: 'done' }, { where: {}, transaction })
    await Team.create({ name: 'storage' }, { transaction })
  }), Sequelize.UniqueConstraintError)

  await db.sync({ alter: true })
  const schema = db.getQueryInterface()
  await schema.addColumn('tasks', 'due', DataTypes.DATEONLY)
  await schema.renameColumn('tasks', 'due', 'deadline')
  const columns = await schema.describeTable('tasks')
  assert.deepEqual([columns.deadline.type, columns.state.special], ['DATE', ['open', 'done']])

  const task = await Task.findOne({ where: { 'details.size': 3, labels: { [Op.contains]: ['bug'] } } })
  assert.equal(task.state, 'open')
  await team.destroy()
  assert.equal(await Task.count(), 0)
  await db.drop({})
  console.log('1 passed, 0 failed')
}

main().finally(() => db.close())
