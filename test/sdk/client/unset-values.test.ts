// These tests pass what an unset variable or a missing key gives. No call may then write or delete
// more than it would with a value.
import { expect, test } from 'vitest'
import type { Etcd } from '../../../src/sdk/client/client.js'
import { onBundledServerFirst } from './on-both-servers.js'

const commit = (etcd: Etcd, add) => etcd.txn().then(add).commit()

onBundledServerFirst((on) => {
  test.each<[string, (etcd: Etcd) => unknown]>([
    ['put() with ifValue: undefined', (etcd) => etcd.put('k', 'new', { ifValue: undefined })],
    [
      'putJson() with ifRevision: undefined',
      (etcd) => etcd.putJson('k', 1, { ifRevision: undefined }),
    ],
    ['delete() with ifValue', (etcd) => etcd.delete('k', { ifValue: 'other' })],
    ['delete() with an empty ifValue', (etcd) => etcd.delete('k', { ifValue: '' })],
    ['delete() with ifValue: undefined', (etcd) => etcd.delete('k', { ifValue: undefined })],
    ['deletePrefix() with ifRevision', (etcd) => etcd.deletePrefix('k', { ifRevision: 0 })],
    ['update() with ifValue', (etcd) => etcd.update('k', () => 'new', { ifValue: 'other' })],
    [
      'a put in txn() with ifAbsent',
      (etcd) => commit(etcd, (t) => t.put('k', '', { ifAbsent: true })),
    ],
    [
      'a deletion in txn() with ifValue',
      (etcd) => commit(etcd, (t) => t.delete('k', { ifValue: '' })),
    ],
    ['a deletion in transact()', (etcd) => etcd.transact((t) => t.delete('k', { ifValue: '' }))],
    ['an empty prefix', (etcd) => etcd.deletePrefix('')],
    ['an empty prefix of bytes', (etcd) => etcd.deletePrefix(Buffer.alloc(0))],
    ['an empty prefix in an empty namespace', (etcd) => etcd.prefix('').deletePrefix('')],
    ['an empty prefix in txn()', (etcd) => commit(etcd, (t) => t.deletePrefix(''))],
    ['to: undefined', (etcd) => etcd.deletePrefix({ from: 'a', to: undefined })],
    ['another name for `to`', (etcd) => etcd.deletePrefix({ from: 'a', end: 'b' })],
    [
      'to: undefined in txn()',
      (etcd) => commit(etcd, (t) => t.deletePrefix({ from: 'a', to: undefined })),
    ],
  ])('%s throws, and changes nothing', async (_name, call) => {
    await on.etcd.put('k', 'old')
    await expect(async () => call(on.etcd)).rejects.toThrow(TypeError)
    expect(await on.etcd.get('k')).toBe('old')
  })

  test('ifValue may be undefined beside ifAbsent', async () => {
    const condition = { ifAbsent: true, ifValue: await on.etcd.get('new') }
    expect(await on.etcd.put('new', '1', condition)).toBe(true)
    expect(await on.etcd.put('new', '2', condition)).toBe(false)
  })

  test('conditions with an empty value or revision 0 are checked', async () => {
    await on.etcd.put('k', '')
    expect(await on.etcd.put('k', '1', { ifRevision: 0 })).toBe(false)
    expect(await on.etcd.put('k', '2', { ifValue: '', ifAbsent: undefined })).toBe(true)
    expect(await on.etcd.put('k', '3', { ifValue: '' })).toBe(false)
    expect(await on.etcd.get('k')).toBe('2')
  })

  test.each<[string, (etcd: Etcd) => unknown, string[]]>([
    ['an empty prefix in a namespace', (etcd) => etcd.prefix('b/').deletePrefix(''), ['a', 'c']],
    [
      'the same in txn()',
      (etcd) => commit(etcd.prefix('b/'), (t) => t.deletePrefix('')),
      ['a', 'c'],
    ],
    ['a range without an end', (etcd) => etcd.deletePrefix({ from: 'b' }), ['a']],
    ["{ from: '' }", (etcd) => etcd.deletePrefix({ from: '' }), []],
    ["{ from: '' } in txn()", (etcd) => commit(etcd, (t) => t.deletePrefix({ from: '' })), []],
  ])('%s deletes its keys', async (_name, call, remaining) => {
    await on.etcd.deletePrefix({ from: '' })
    for (const key of ['a', 'b/1', 'c']) await on.etcd.put(key, '')
    await call(on.etcd)
    expect([...(await on.etcd.getAll()).keys()]).toEqual(remaining)
  })
})
