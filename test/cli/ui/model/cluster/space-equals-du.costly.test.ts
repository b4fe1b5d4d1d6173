// This test compares the space view with `du`, for generated keys and in each directory that the
// view leads to.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Usage } from '../../../../../src/cli/ui/model/protocol.js'
import { openEnd } from '../../../../../src/protocol/etcd/key-order.js'
import { put } from '../../../../data/backup/random-writes.js'
import { run } from '../../../../support/cli/run.js'
import { connected } from '../../../../support/clients/connecting.js'
import { eventually } from '../../../../support/servers/cluster.js'
import { startEmbedded } from '../../../../support/servers/embedded.js'
import { startWebUiServer } from '../../../../support/servers/web-ui-server.js'

/** With so few characters, many keys end with the separator or contain it twice in a row. */
const key = fc.string({ unit: fc.constantFrom('/', '/', 'a', 'ä'), minLength: 1, maxLength: 7 })
const keys = fc.uniqueArray(key, { minLength: 1, maxLength: 12 })

const examples: [string[]][] = [
  [['/apisix/routes/', '/apisix/routes/1', '/apisix/routes/2']],
  [['/app//dbl/a', '/app//', '/app/b']],
]

const sum = (usages: readonly Usage[]) => ({
  keyCount: usages.reduce((total, { keyCount }) => total + keyCount, 0),
  bytes: usages.reduce((total, { bytes }) => total + bytes, 0),
})

test('the space view lists the same entries and sizes as du', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await using connection = await connected(server.endpoint)
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  await using ui = await startWebUiServer(['ui'], env)

  async function compareBelow(prefix: string, revision: number): Promise<void> {
    const { entries, rest, total } = await eventually('the latest revision', async () => {
      const usage = await ui.call('space', { prefix, at: undefined })
      return usage.revision === revision ? usage : undefined
    })
    const { stdout } = await run(['du', prefix, '-w', 'json'], { env, connection: 'real' })
    const rows = entries.map(({ name, keyCount, bytes }) => {
      return { name: name.slice(prefix.length), keys: keyCount, bytes }
    })
    expect(rows, prefix).toEqual(JSON.parse(`${stdout}`))
    expect(total).toMatchObject(sum(entries))
    expect(rest).toMatchObject({ keyCount: 0, bytes: 0 })
    for (const directory of entries.filter(({ isDirectory }) => isDirectory)) {
      const { children = [] } = directory
      expect(directory).toMatchObject(sum(children))
      expect(children.at(-1)).toMatchObject({ name: '', keyCount: 0, bytes: 0 })
      await compareBelow(directory.name, revision)
    }
  }

  const property = fc.asyncProperty(keys, async (names) => {
    await connection.kv.deleteRange({ key: openEnd, range_end: openEnd })
    const success = names.map((name, index) => put(name, 'x'.repeat(index * 7)))
    const { header } = await connection.kv.txn({ success })
    await compareBelow('', Number(header?.revision))
  })
  await fc.assert(property, { examples, numRuns: 30 })
})
