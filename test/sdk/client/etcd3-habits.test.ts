// These tests call the client as a JavaScript program that was written for etcd3 does. Each call
// must give etcd3's result or throw.
import { once } from 'node:events'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { emitWarning } from '../../../src/sdk/client/callbacks.js'
import { Etcd } from '../../../src/sdk/client/client.js'
import { onBundledServerFirst } from './on-both-servers.js'

onBundledServerFirst((on) => {
  test("a condition in etcd3's spelling compares the field that it names", async () => {
    const etcd = on.etcd.prefix('spelling/')
    for (const key of ['other', 'k', 'other', 'k']) await etcd.put(key, 'x')
    const { createRevision, modRevision } = await etcd.entry('k')
    const holds = async (...condition) =>
      (
        await etcd
          .txn()
          .if('k', ...condition)
          .commit()
      ).succeeded
    const fields = { Version: 2, Create: createRevision, Mod: modRevision, Value: 'x' }
    for (const [field, value] of Object.entries(fields)) {
      const results = ['==', '===', '!=', '!=='].map((operator) => holds(field, operator, value))
      expect(await Promise.all(results), field).toEqual([true, true, false, false])
    }
  })

  test.each([
    ['Lease', '=', "in place of 'Lease'"],
    ['toString', '=', "in place of 'toString'"],
    ['version', '>=', "one of '=', '>', '<', '!=' in place of '>='"],
  ])('the condition %s %s is refused', (field, operator, message) => {
    expect(() => on.etcd.txn().if('k', field, operator, 1)).toThrow(message)
  })

  test('a transaction has all operations of an async function, or none', async () => {
    const etcd = on.etcd.prefix('async/')
    const putTwo = (prefix: string) => async (t) => {
      await t.put(`${prefix}1`, '')
      await new Promise(setImmediate)
      await t.put(`${prefix}2`, '')
    }
    await etcd.txn().then(putTwo('a')).commit()
    const failing = etcd.txn().then((t) => putTwo('b')(t).then(() => Promise.reject(Error('late'))))
    await expect(failing.commit()).rejects.toThrow('late')
    expect([...(await etcd.getAll()).keys()]).toEqual(['a1', 'a2'])
  })

  test('else() runs all of its functions, and refuses an operation', async () => {
    const etcd = on.etcd.prefix('else/')
    const puts = ['a', 'b'].map((key) => (t) => t.put(key, ''))
    await etcd
      .txn()
      .if('k', 'version', '>', 0)
      .else(...puts)
      .commit()
    expect(await etcd.count()).toBe(2)
    expect(() => etcd.txn().else({})).toThrow('need a function')
  })
})

test('options after the endpoint are refused with the right form', () => {
  expect(() => new Etcd('http://etcd.invalid:1', { user: 'ann' })).toThrow('{ endpoints, user')
})

test('a warning is emitted for an error of another realm, as under jest', async () => {
  const warning = once(process, 'warning')
  const { Error: ownError } = globalThis
  globalThis.Error = runInNewContext('Error')
  try {
    emitWarning(new Error('from the sandbox'))
  } finally {
    globalThis.Error = ownError
  }
  expect((await warning)[0].message).toBe('Error: from the sandbox')
})
