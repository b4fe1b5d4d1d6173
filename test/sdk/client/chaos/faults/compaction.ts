// This fault deletes a watched key and the key of a lock's holder while the programs are
// disconnected, and compacts the history at that revision. Every watch of these keys has received
// the revision just before it, so etcd accepts the resumed watch; some versions omit the deletion.
import assert from 'node:assert/strict'
import { EtcdError } from '../../../../../src/sdk/client/client.js'
import { LockCommand } from '../programs/lock-command.js'
import type { Scene } from '../scene.js'
import { type Fault, type FaultContext, pick } from './fault.js'

/** The waiters' leases outlast every wait of the run, so a new lease cannot hide a missed event. */
const ttlSeconds = 120

export const compaction: Fault = {
  errorCodes: ['compacted'],
  async inject(context) {
    const { scene, programs, random } = context
    const { journal } = scene
    const name = `app/gates/${scene.data.revision}-${scene.data.restoreCount}`
    const holderKeys = [`${name}/program/0`, `${name}/command/0`].map((key) => Buffer.from(key))
    await scene.data.writeMarker(holderKeys.map((key) => ({ request_put: { key } })))
    await using command = new LockCommand(scene, { name: `${name}/command`, ttlSeconds })
    const locking = pick(programs, random).etcd.lock(`${name}/program`, { ttl: `${ttlSeconds}s` })
    locking.catch(journal.fail)
    await journal.waitFor('two waiters', async () => (await scene.readKeys(`${name}/`)).length > 3)
    const killsWatch = random(3) === 0
    scene.isQuiet = true
    await journal.waitFor('a revision without other writes', () =>
      tryCompaction(context, { holderKeys, killsWatch }),
    )
    scene.isQuiet = false
    const lock = await journal.settle('a program to get the free lock', locking)
    await lock.release().catch((error) => journal.reportError('a release', error, ['timeout']))
    assert(await command.acquire(), 'tsctl lock has ended without the free lock')
    await command.finish()
  },
}

/** Returns false, without deleting, if a program has written since the watches' last event. */
async function tryCompaction(
  { scene, programs, watchCommand }: FaultContext,
  { holderKeys, killsWatch }: { holderKeys: readonly Buffer[]; killsWatch: boolean },
): Promise<boolean> {
  const { cluster, data, journal } = scene
  await data.write([['doomed', 'here']])
  const seenRevision = await data.writeMarker(holderKeys.map((key) => ({ request_put: { key } })))
  for (const { reader } of programs) await reader?.verify()
  await watchCommand.verify()
  if ((await scene.fetchRevision()) > seenRevision) return false
  return cluster.whileDisconnected(async () => {
    // A write of a program may have been on its way.
    if ((await scene.fetchRevision()) > seenRevision) return false
    const deletions = holderKeys.map((key) => ({ request_delete_range: { key } }))
    const revision = await data.write([['doomed', undefined]], deletions)
    if (killsWatch) await watchCommand.kill()
    await compact(scene, revision)
    if (revision === seenRevision + 1) journal.count('compactions at the next revision of a watch')
    return true
  })
}

async function compact(scene: Scene, revision: number): Promise<void> {
  scene.compactedRevision = revision
  scene.journal.note(`compacting at revision ${revision}`)
  await scene.cluster.call('a compaction', ({ kv }, options) =>
    kv.compact({ revision: String(revision), physical: true }, options).catch((error) => {
      if (error instanceof EtcdError && error.code === 'compacted') return true
      throw error
    }),
  )
}
