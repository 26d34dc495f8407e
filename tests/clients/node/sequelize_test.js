// SPDX-License-Identifier: Apache-2.0
//
// Sequelize with its default session setup: schema synchronization, associations, transactions.
'use strict'

const assert = require('node:assert/strict')
const { DataTypes, Sequelize } = require('sequelize')

async function main() {
  const { PGDATABASE, PGUSER, PGPASSWORD, PGHOST, PGPORT } = process.env
  const db = new Sequelize(PGDATABASE, PGUSER, PGPASSWORD, { dialect: 'postgres', host: PGHOST, port: PGPORT, logging: false })
  const Author = db.define('author', { name: DataTypes.STRING, born: DataTypes.DATE })
  const Book = db.define('book', { price: DataTypes.DECIMAL(8, 2) })
  Author.hasMany(Book)
  await db.sync()

  const born = new Date('1990-02-03T04:05:06Z')
  await db.transaction((transaction) =>
    Author.create({ name: 'Zoë', born, books: [{ price: 19.99 }] }, { include: Book, transaction }))
  await db.sync({ alter: true })
  const found = await Author.findOne({ where: { born }, include: Book })
  assert.deepEqual([found.name, found.born, found.books.map((book) => book.price)], ['Zoë', born, ['19.99']])
  await db.close()
  console.log('1 passed, 0 failed')
}

main()
