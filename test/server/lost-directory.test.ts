// Tests what a single member still does after it has lost its data directory.
import { cp, readFile, rename } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { type Clock, systemClock } from '../../src/platform/time/clock.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { TokenClient } from '../support/clients/token-client.js'
import { isWindows } from '../support/programs/other-systems.js'
import { skipWhen } from '../support/runner/skipping.js'
import { eventually } from '../support/servers/cluster.js'
import { startEmbedded } from '../support/servers/embedded.js'

describe('a member', skipWhen(isWindows, 'Windows cannot move a directory in use'), () => {
  test('refuses writes and fails its health checks, but root can save a snapshot', async () => {
    // Only the periodic check can notice the move, because no checkpoint becomes due.
    const clock: Clock = {
      ...systemClock,
      now: () => 0,
      every: (_, callback) => systemClock.every(50, callback),
    }
    await using embedded = await startEmbedded({ clock })
    const { dataDir, endpoint, log } = embedded
    const tsctl = createTsctl({ server: embedded })
    await using client = new TokenClient(embedded.port)
    await client.call('UserAdd', { name: 'root', password: 'secret' })
    await client.call('UserGrantRole', { user: 'root', role: 'root' })
    await client.call('AuthEnable', {})
    await tsctl('--user=root:secret put key kept')
    const lineCount = log.length
    await rename(dataDir, `${dataDir}.old`)
    const status = async (path: string) => (await fetch(`http://${endpoint}/${path}`)).status
    await eventually('the loss', async () => (await status('health')) === 503 || undefined)
    await rename(`${dataDir}.old`, dataDir)

    for (const path of ['health?serializable=true', 'readyz', 'livez'])
      expect(await status(path)).toBe(503)
    const token = await client.logIn('root', 'secret')
    const key = Buffer.from('key')
    expect(await client.outcome('Put', { key }, token)).toContain('lost its data directory')
    expect(await tsctl.summary('--user=root:secret del key')).toContain('lost its data directory')
    expect(await client.outcome('Range', { key }, token)).toContain('lost its data directory')
    expect(await client.outcome('UserList', {}, token)).toContain('lost its data directory')
    expect(await tsctl.summary('--user=root:secret status')).toMatch(/^1.*directory lost/s)
    const remedy = /^1.*lost its data.*snapshot save FILE --consistency s/s
    expect(await tsctl.summary('--user=root:secret doctor')).toMatch(remedy)
    const save = ['--user=root:secret', 'snapshot', 'save']
    expect(await tsctl.summary(save, `${dataDir}.unconfirmed.db`)).toMatch(/^7/)
    expect(await tsctl.summary(save, `${dataDir}.db`, '--consistency=s')).toMatch(/^0/)
    expect(await readFile(`${dataDir}.db`, 'latin1')).toContain('kept')
    const problems = log.slice(lineCount).filter((line) => /"(warn|error)"/.test(line))
    expect(problems).toEqual([expect.stringContaining('was deleted or moved')])
    await expect(client.logIn('root', 'wrong')).rejects.toThrow('authentication failed')
  })

  test('writes no final checkpoint into another directory at its path', async () => {
    await using embedded = await startEmbedded({ clock: { ...systemClock, now: () => 0 } })
    const { dataDir, dbFile } = embedded
    await createTsctl({ server: embedded })('put key value')
    await rename(dataDir, `${dataDir}.old`)
    await cp(`${dataDir}.old/member/snap/db`, dbFile)
    const database = await readFile(dbFile)
    await embedded.stop()
    expect(await readFile(dbFile)).toEqual(database)
  })
})
