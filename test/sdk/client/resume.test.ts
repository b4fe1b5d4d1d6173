// These tests check that a watch continues exactly after the `position` of any change, on the
// bundled server and on a real etcd.
import { expect, test } from 'vitest'
import type { Change, Changes } from '../../../src/sdk/client/client.js'
import { onBothServers } from './on-both-servers.js'

async function readUntil(changes: Changes, lastKey: string): Promise<Change[]> {
  const all: Change[] = []
  for await (const change of changes) {
    all.push(change)
    if (change.key === lastKey) break
  }
  return all
}

const summaryOf = ({ key, type, isInitial, position }: Change) => [key, type, isInitial, position]

onBothServers((on) => {
  test('a watch resumes after each change, also within a transaction and the initial keys', async () => {
    const etcd = on.etcd.prefix('resume/')
    const putAll = (keys: string) =>
      etcd.transact((t) => {
        for (const key of keys) t.put(key, '')
      })
    await putAll('abc')
    const changes = etcd.watch('', { initial: true })
    await changes.ready()
    await putAll('def')
    await etcd.deletePrefix({ from: '' })
    await putAll('z')
    const all = await readUntil(changes, 'z')
    expect(all.map(({ key }) => key).join('')).toBe('abcdefabcdefz')
    for (const [index, { position }] of all.slice(0, -1).entries()) {
      const rest = await readUntil(etcd.watch('', { initial: true, after: position }), 'z')
      expect(rest.map(summaryOf)).toEqual(all.slice(index + 1).map(summaryOf))
    }
  })

  test.each(['999999', '999999+1', '999999/0/YQ=='])(
    'the position %s, which the cluster has not reached, is of another history',
    async (after) => {
      await expect(on.etcd.watch('a', { after }).next()).rejects.toMatchObject({
        code: 'historyChanged',
      })
    },
  )

  test('a text that is not a position is rejected', () => {
    expect(() => on.etcd.watch('a', { after: 'yesterday' })).toThrow(TypeError)
  })
})
