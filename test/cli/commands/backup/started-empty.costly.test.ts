// Tests that every check of a cluster with a backup reports that it has started empty, whether or
// not the agent has seen that, and that the report ends with a restore.
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { startTestAgent } from '../../../support/backups/test-agent.js'
import { run } from '../../../support/cli/run.js'
import { connected } from '../../../support/clients/connecting.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

const loss = 'the cluster has lost its data and started empty'

const reported = (code: number) => ({ code, text: expect.stringContaining(loss) })
const notReported = (code: number) => ({ code, text: expect.not.stringContaining(loss) })

/**
 * Backs up a cluster with 60 keys, and stops it. On a busy machine, `doctor` adds about 30 entries
 * to the Raft log. With fewer keys, the log would then be too long to show a restore.
 */
async function backUpCluster() {
  const dir = testDir()
  const backup = path.join(dir, 'backup')
  await mkdir(backup)
  const env = { XDG_CONFIG_HOME: path.join(dir, 'config') }
  const timeouts = ['--dial-timeout=1m', '--command-timeout=1m']
  const timing = { aheadMs: 0 }
  const clock = { ...systemClock, wall: () => systemClock.wall() + timing.aheadMs }
  const inProd = async (...args: string[]) => {
    const result = await run(['--context', 'prod', ...timeouts, ...args], {
      env,
      clock,
      connection: 'real',
    })
    return { code: result.code, text: `${result.stdout}${result.stderr}` }
  }
  async function startCluster(name: string) {
    const server = await startEmbedded({ dataDir: path.join(dir, name) })
    const fields = ['--endpoints', server.endpoint, '--backup', backup]
    await run(['context', 'set', 'prod', ...fields], { env })
    return server
  }
  /** Returns whether the agent has logged the loss. */
  async function runAgent(endpoint: string): Promise<boolean> {
    await using connection = await connected(endpoint)
    const agent = startTestAgent(createFolderStore(backup, systemFiles), connection)
    await agent.waitForLog('took a snapshot')
    await agent.stop()
    return agent.logLines.some((line) => line.includes(loss))
  }
  const doctor = () => inProd('doctor', '--timeout=1m')
  const checkLag = (...folder: string[]) => inProd('backup', 'status', ...folder, '--max-lag=1h')
  await using server = await startCluster('real')
  for (let index = 0; index < 60; index++) await inProd('put', `/a/${index}`, 'real')
  expect(await runAgent(server.endpoint)).toBe(false)
  return { dir, backup, inProd, startCluster, runAgent, doctor, checkLag, timing }
}

test('a cluster that started empty is reported until it is restored', async () => {
  const { dir, backup, inProd, startCluster, runAgent, doctor, checkLag } = await backUpCluster()
  {
    await using server = await startCluster('empty')
    expect(await inProd('backup', 'verify', backup, '--live')).toEqual({
      code: 1,
      text: expect.stringContaining('the cluster is at revision 1, but the backup has reached 61'),
    })
    expect((await checkLag()).text).toContain('`doctor` prints the remedy')
    for (const hasAgentRun of [false, true]) {
      if (hasAgentRun) expect(await runAgent(server.endpoint)).toBe(true)
      expect(await inProd('status', '--timeout=1m')).toEqual(reported(0))
      expect(await doctor()).toEqual(reported(1))
      expect(await checkLag()).toEqual(reported(1))
      expect(await inProd('backup', 'status')).toEqual(reported(1))
      // This is the liveness probe of the agent.
      expect(await checkLag(backup)).toEqual(hasAgentRun ? reported(0) : notReported(0))
    }
    const { text } = await inProd('backup', 'status', backup, '--columns=problems')
    expect(text).toMatch(/^1$/m)
    const [, remedy = ''] = /^ +tsctl .* (snapshot save .*)/m.exec((await doctor()).text) ?? []
    const file = path.join(dir, 'restore.db')
    const args = remedy
      .split(' ')
      .map((arg) => (arg.endsWith('.db') ? file : arg.replace(/['"]/g, '')))
    expect((await inProd(...args)).code).toBe(0)
    await run(['snapshot', 'restore', file, '--data-dir', path.join(dir, 'restored')])
  }
  await using server = await startCluster('restored')
  expect(await doctor()).toEqual(notReported(0))
  expect(await checkLag()).toEqual(notReported(1))
  expect(await runAgent(server.endpoint)).toBe(false)
  expect(await checkLag()).toEqual(notReported(0))
})

test('the loss is reported after new keys have passed the backup, and were compacted', async () => {
  const { backup, inProd, startCluster, runAgent, doctor, checkLag, timing } = await backUpCluster()
  await using server = await startCluster('empty')
  for (let index = 0; index < 70; index++) await inProd('put', `/new/${index}`, 'new')
  await inProd('compaction', '70')
  timing.aheadMs = 60_000
  expect(await doctor()).toEqual(reported(1))
  expect(await runAgent(server.endpoint)).toBe(true)
  expect(await checkLag()).toEqual(reported(1))
  expect((await inProd('get', '/a/0', '--from', `${backup}@h1`)).text).toContain('/a/0\nreal\n')
})

test('the remedy does not name the file of an earlier incident', async () => {
  const { startCluster, doctor, timing } = await backUpCluster()
  await using _server = await startCluster('empty')
  const suggestedFile = async () => /snapshot save (\S+)/.exec((await doctor()).text)?.[1]
  const first = await suggestedFile()
  timing.aheadMs = 60_000
  const second = await suggestedFile()
  expect(second).not.toBe(first)
  expect(second).toMatch(/^restore-\d{8}T\d{6}Z\.db$/)
})
