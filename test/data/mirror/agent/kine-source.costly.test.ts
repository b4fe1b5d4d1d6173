// Tests mirrors whose source is kine, which refuses some requests, always has the same cluster ID,
// and has no Raft index.
import { expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { run } from '../../../support/cli/run.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithKine, startKine } from '../../../support/servers/real-kine.js'

async function tsctl({ endpoint }: { endpoint: string }, line: string): Promise<string> {
  const argv = [`--endpoints=${endpoint}`, ...line.split(' ')]
  const { code, stdout, stderr } = await run(argv, { connection: 'real' })
  expect(code, stderr).toBe(0)
  return `${stdout}`
}

describeWithKine('a mirror of kine', () => {
  const prefixes = repetitions({ always: ['/app'], all: ['/app', '/app/'] })
  test.each(prefixes)('copies and promotes the prefix %s', async (prefix) => {
    await using etcd = await startEmbedded({ storage: 'memory' })
    await using kine = await startKine()
    await tsctl(kine, 'put /app/a 1')
    const mirrorArgs = `${prefix} --to=http://${etcd.endpoint}`
    const agent = liveRun(`--endpoints=${kine.endpoint} mirror follow ${mirrorArgs}`.split(' '))
    await agent.waitForOutput(/following the source|Error: /)
    agent.interrupt()
    expect(await agent.code, agent.stderr()).toBe(0)
    expect(await tsctl(kine, `mirror promote ${mirrorArgs}`)).toMatch(/^1 key is identical/)
  })

  const always = [
    { isReplaced: true, isCompacted: false },
    { isReplaced: false, isCompacted: true },
  ]
  const cases = repetitions({ always, all: [...always, { isReplaced: true, isCompacted: true }] })
  test.each(cases)(
    'continues only with the same database: %o',
    async ({ isReplaced, isCompacted }) => {
      await using etcd = await startEmbedded({ storage: 'memory' })
      await using first = await startKine()
      await tsctl(first, 'put /registry/pods/a 1')
      await tsctl(first, 'put /registry/pods/b 1')
      const mirrorArgs = `/registry --to=http://${etcd.endpoint}`
      await tsctl(first, `mirror reset ${mirrorArgs}`)
      const { port, database } = first
      await first.stop()
      await using second = await startKine({ port, ...(!isReplaced && { database }) })
      for (const value of '23456') await tsctl(second, `put /registry/pods/b ${value}`)
      if (isCompacted) await tsctl(second, 'compaction 6')
      const argv = `--endpoints=${second.endpoint} mirror follow ${mirrorArgs}`.split(' ')
      const agent = liveRun(argv)
      await agent.waitForOutput(/following the source|Error: /)
      if (!isReplaced) agent.interrupt()
      else expect(agent.stderr()).toContain('promote')
      expect(await agent.code).toBe(isReplaced ? 7 : 0)
      expect(await tsctl(etcd, 'get /registry/pods/a --print-value-only')).toBe('1\n')
    },
  )
})
