// MikroORM: unit of work, schema differences and migrations.
const { main, assert, version, url } = require('./harness')
const { MikroORM, EntitySchema, UniqueConstraintViolationException } = require('@mikro-orm/postgresql')

const Author = new EntitySchema({
  name: 'Author', tableName: 'author',
  properties: {
    id: { type: 'number', primary: true },
    email: { type: 'string', unique: true },
    kind: { enum: true, items: ['new', 'old'], default: 'new', nativeEnumName: 'author_kind' },
    born: { type: 'Date', columnType: 'timestamptz(3)', defaultRaw: 'now()' },
    tags: { type: 'string[]', nullable: true },
    data: { type: 'json', nullable: true },
    books: { kind: '1:m', entity: () => Book, mappedBy: 'author', orphanRemoval: true }
  }
})
const Book = new EntitySchema({
  name: 'Book', tableName: 'book', indexes: [{ properties: ['title', 'author'] }], checks: [{ name: 'priced', expression: 'price > 0' }],
  properties: {
    id: { type: 'uuid', primary: true, defaultRaw: 'gen_random_uuid()' },
    title: { type: 'text' },
    price: { type: 'decimal', precision: 10, scale: 2, default: 1.5 },
    version: { type: 'number', version: true },
    author: { kind: 'm:1', entity: () => Author, deleteRule: 'cascade' },
    tags: { kind: 'm:n', entity: () => Tag }
  }
})
const Tag = new EntitySchema({ name: 'Tag', properties: { id: { type: 'number', primary: true }, name: { type: 'string' } } })

let orm
main('MikroORM', version('@mikro-orm/core'), [
  ['schema', async () => {
    orm = await MikroORM.init({ clientUrl: url, entities: [Author, Book, Tag], allowGlobalContext: true, debug: false })
    await orm.schema.create()
    assert.strictEqual((await orm.schema.getUpdateSchemaSQL()).trim(), '', 'a difference is left')
  }],
  ['unit of work', async () => {
    const em = orm.em.fork()
    em.create(Author, { email: 'a', tags: ['x', 'y'], data: { k: [1], n: 3 }, books: [{ title: 't1', tags: [{ name: 'fun' }] }, { title: 't2' }] })
    await em.flush()
    const again = await orm.em.fork().findOneOrFail(Author, { books: { tags: { name: 'fun' } } }, { populate: ['books.tags'], orderBy: { books: { title: 'asc' } } })
    assert.deepEqual([again.tags, again.data, again.kind, again.books.length], [['x', 'y'], { k: [1], n: 3 }, 'new', 2])
    const em2 = orm.em.fork()
    const all = await em2.find(Author, { data: { n: 3 } }, { populate: ['books'], strategy: 'joined' })
    all[0].books.getItems()[0].price = '3.00'
    all[0].books.remove(all[0].books.getItems()[1])
    await em2.flush()
    assert.strictEqual(await em2.count(Book), 1)
    assert.deepStrictEqual((await em2.findAndCount(Book, { price: { $gt: 2 } }, { limit: 1 }))[1], 1)
  }],
  ['errors and transactions', async () => {
    const em = orm.em.fork()
    em.create(Author, { email: 'a' })
    await assert.rejects(em.flush(), UniqueConstraintViolationException)
    await assert.rejects(orm.em.fork().transactional(async (em) => { await em.nativeDelete(Author, {}); throw new Error('no') }))
    assert.strictEqual(await orm.em.fork().count(Author), 1)
    await orm.em.fork().upsert(Author, { email: 'a', kind: 'old' })
    assert.strictEqual((await orm.em.fork().findOne(Author, { email: 'a' })).kind, 'old')
  }]
], () => orm.close(true))
