// Kysely: builder, introspection and migrations.
const { main, rejects, assert, version, url } = require('./harness')
const { Kysely, PostgresDialect, sql } = require('kysely')
const { Migrator } = require('kysely/migration')
const { jsonArrayFrom, jsonObjectFrom } = require('kysely/helpers/postgres')
const { Pool } = require('pg')

const db = new Kysely({ dialect: new PostgresDialect({ pool: new Pool({ connectionString: url, max: 3 }) }) })

const migrations = {
  '1_tables': {
    async up(db) {
      await db.schema.createType('species').asEnum(['cat', 'dog']).execute()
      await db.schema.createTable('person')
        .addColumn('id', 'integer', (c) => c.primaryKey().generatedAlwaysAsIdentity())
        .addColumn('name', 'varchar(50)', (c) => c.notNull().unique())
        .addColumn('created', 'timestamptz', (c) => c.defaultTo(sql`now()`).notNull())
        .execute()
      await db.schema.createTable('pet')
        .addColumn('id', 'serial', (c) => c.primaryKey())
        .addColumn('owner', 'integer', (c) => c.references('person.id').onDelete('cascade'))
        .addColumn('species', sql`species`)
        .addColumn('tags', sql`text[]`)
        .addCheckConstraint('owned', sql`owner is not null`)
        .execute()
      await db.schema.createIndex('pet_owner').on('pet').column('owner').execute()
    },
    async down(db) {
      await db.schema.dropTable('pet').execute()
      await db.schema.dropTable('person').cascade().execute()
      await db.schema.dropType('species').execute()
    }
  },
  '2_changes': {
    async up(db) {
      await db.schema.alterTable('person').addColumn('age', 'smallint', (c) => c.defaultTo(1)).alterColumn('name', (c) => c.setDataType('text')).execute()
      await db.schema.createView('owners').as(db.selectFrom('person').innerJoin('pet', 'pet.owner', 'person.id').select('name').distinct()).execute()
    },
    async down(db) {
      await db.schema.dropView('owners').execute()
      await db.schema.alterTable('person').dropColumn('age').execute()
    }
  }
}
const migrator = new Migrator({ db, provider: { getMigrations: async () => migrations } })
const migrated = ({ error, results }) => {
  if (error) throw error
  return results.map((r) => `${r.migrationName} ${r.status}`)
}

main('Kysely', version('kysely'), [
  ['migrations', async () => {
    assert.deepStrictEqual(migrated(await migrator.migrateToLatest()), ['1_tables Success', '2_changes Success'])
    assert.deepStrictEqual(migrated(await migrator.migrateDown()), ['2_changes Success'])
    // Two programs start at the same time. Only one of them may run the migration.
    const [a, b] = await Promise.all([migrator.migrateToLatest(), new Migrator({ db, provider: { getMigrations: async () => migrations } }).migrateToLatest()])
    assert.strictEqual(migrated(a).length + migrated(b).length, 1)
  }],
  ['introspection', async () => {
    const tables = await db.introspection.getTables()
    assert.deepStrictEqual(tables.map((t) => [t.name, t.isView]).sort(), [['owners', true], ['person', false], ['pet', false]])
    const person = tables.find((t) => t.name === 'person')
    assert.deepStrictEqual(person.columns.map((c) => [c.name, c.dataType, c.isNullable, c.hasDefaultValue, c.isAutoIncrementing]), [
      ['id', 'int4', false, false, true], ['name', 'text', false, false, false], ['created', 'timestamptz', false, true, false], ['age', 'int2', true, true, false]])
  }],
  ['rows', async () => {
    const { id } = await db.insertInto('person').values({ name: 'a' }).returning('id').executeTakeFirstOrThrow()
    await db.insertInto('pet').values([{ owner: id, species: 'cat', tags: ['x', 'y'] }, { owner: id, species: 'dog', tags: null }]).execute()
    await db.insertInto('person').values({ name: 'a', age: 5 }).onConflict((c) => c.column('name').doUpdateSet({ age: (e) => e.ref('excluded.age') })).execute()
    const all = await db.selectFrom('person').select(['name', 'age']).select((e) => [
      jsonArrayFrom(e.selectFrom('pet').select(['species', 'tags']).whereRef('owner', '=', 'person.id').orderBy('pet.id')).as('pets'),
      jsonObjectFrom(e.selectFrom('pet').select(sql`count(*)`.as('n')).whereRef('owner', '=', 'person.id')).as('sum')
    ]).execute()
    assert.deepStrictEqual(all, [{ name: 'a', age: 5, pets: [{ species: 'cat', tags: ['x', 'y'] }, { species: 'dog', tags: null }], sum: { n: 2 } }])
    assert.strictEqual((await db.with('d', (d) => d.deleteFrom('pet').where('species', '=', 'dog').returningAll()).selectFrom('d').selectAll().execute()).length, 1)
    await rejects('23505', () => db.insertInto('person').values({ name: 'a' }).execute())
    await rejects('23514', () => db.insertInto('pet').values({ species: 'cat' }).execute())
  }],
  ['transactions', async () => {
    await assert.rejects(db.transaction().setIsolationLevel('serializable').execute(async (t) => {
      await t.insertInto('person').values({ name: 'b' }).execute()
      throw new Error('no')
    }))
    assert.strictEqual((await db.selectFrom('person').selectAll().execute()).length, 1)
  }]
], () => db.destroy())
