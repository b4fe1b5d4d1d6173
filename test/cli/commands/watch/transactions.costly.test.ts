// Stops and resumes watches over random transactions, which may change one key several times. Reads
// do not show such events, and that must not be taken for a restore.
import { writeFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { run } from '../../../support/cli/run.js'
import { open } from '../../../support/clients/connecting.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { needsEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const put = (key, value) => ({ request_put: { key: Buffer.from(key), value: Buffer.from(value) } })
/** etcd's check for duplicate keys does not cover a range without an end. */
const deleteFrom = (key) => ({
  request_delete_range: { key: Buffer.from(key), range_end: Buffer.of(0) },
})

/** Commits random transactions, and returns their events as `watch --columns event,key` would. */
async function writeHistory(endpoint, seed) {
  const random = seededRandom(seed)
  const connection = await open(endpoint)
  const existing = new Set()
  const events = []
  for (let count = 0; count < 8; count++) {
    const key = `k${random(3)}`
    const from = `k${random(3)}`
    const operations = [put(key, `${seed} ${count}`), deleteFrom(from)]
    const success = random(3) === 0 ? operations.reverse() : operations
    for (const { request_put: isPut } of success) {
      for (const it of isPut ? [key] : [...existing].filter((one) => one >= from).sort()) {
        existing[isPut ? 'add' : 'delete'](it)
        events.push(`${isPut ? 'PUT' : 'DELETE'}\t${it}\n`)
      }
    }
    await connection.kv.txn({ success })
  }
  await connection.close()
  return events
}

for (const [name, options, start] of [
  ['the bundled server', {}, () => startEmbedded({ storage: 'memory' })],
  ['etcd', needsEtcd, startRealEtcd],
]) {
  describe(name, options, () => {
    test.each([
      [1, ''],
      [2, 'put'],
      [3, 'delete'],
    ])('--state resumes after each event (seed %i, --only=%s)', async (seed, only) => {
      await using dir = temporaryDir()
      await using server = await start()
      const events = await writeHistory(server.endpoint, seed)
      await writeFile(dir.file('state'), '1\n')
      const args = ['watch', 'k', '--prefix', '--count=1', '--state', dir.file('state')]
      const flags = ['--columns=event,key', ...(only ? [`--only=${only}`] : [])]
      const watch = ({ endpoint }) =>
        run([`--endpoints=${endpoint}`, ...args, ...flags], { connection: 'real' })
      for (const event of events.filter((it) => it.startsWith(only.toUpperCase())))
        expect((await watch(server)).shown).toBe(event)
      await using other = await start()
      for (let count = 0; count < 12; count++)
        await run([`--endpoints=${other.endpoint}`, 'put', 'k', 'v'], { connection: 'real' })
      expect((await watch(other)).stderr).toContain('the cluster was restored or replaced')
    })

    test('a running watch reconnects after a key was created and deleted at once', async () => {
      await using server = await start()
      await using proxy = await startCuttingProxy({
        target: { host: '127.0.0.1', port: server.port },
      })
      const connection = await open(server.endpoint)
      await connection.kv.txn({ success: [put('k', 'gone'), deleteFrom('k')] })
      const args = ['watch', 'k', '--rev=1', '--count=3']
      const watch = liveRun([`--endpoints=127.0.0.1:${proxy.port}`, ...args])
      await watch.waitForOutput(/DELETE/)
      proxy.cut()
      await connection.kv.txn({ success: [put('k', 'next')] })
      await connection.close()
      expect([await watch.code, watch.stderr()]).toEqual([0, ''])
    })
  })
}
