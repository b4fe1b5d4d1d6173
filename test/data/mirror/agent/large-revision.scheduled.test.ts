// Tests the mirror agent at the limit of the changes that one transaction can copy.
import { expect, test } from 'vitest'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { startMirroredServers } from '../../../support/servers/mirrored-servers.js'
import { put } from '../../backup/random-writes.js'

ignoreStalls()

test.each([
  [4032, true],
  [4033, false],
])('a revision of %i changes is one transaction: %s', async (count, isAtomic) => {
  const { source, destination, follow } = await startMirroredServers()
  const puts = Array.from({ length: count }, (_, index) => put(`/app/${index}`, '1'))
  for (let at = 0; at < count; at += 128) {
    await source.connection.kv.txn({ success: puts.slice(at, at + 128) })
  }
  await follow('/app')
  await source.deletePrefix('/app/')
  const watch = { key: Buffer.from('/app/'), range_end: Buffer.from('/app0'), start_revision: '1' }
  const revisions: unknown[] = []
  for await (const { events } of destination.connection.watch({ ...watch, filters: [0] })) {
    if (revisions.push(...events.map(({ kv }) => kv?.mod_revision)) === count) break
  }
  expect(new Set(revisions).size === 1).toBe(isAtomic)
})
