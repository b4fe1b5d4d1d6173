// Tests mirrors whose source is kine, which refuses some requests, always has the same cluster ID,
// and has no Raft index.
import { expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithKine, startKine } from '../../../support/servers/real-kine.js'

const tsctl = createTsctl()

describeWithKine('a mirror of kine', () => {
  const prefixes = repetitions({ always: ['/app'], all: ['/app', '/app/'] })
  test.each(prefixes)('copies and promotes the prefix %s', async (prefix) => {
    await using etcd = await startEmbedded({ storage: 'memory' })
    await using kine = await startKine()
    await tsctl.ok('put /app/a 1', { server: kine })
    const mirrorArgs = `${prefix} --to=http://${etcd.endpoint}`
    const agent = liveRun(`--endpoints=${kine.endpoint} mirror follow ${mirrorArgs}`.split(' '))
    await agent.waitForOutput(/following the source|Error: /)
    agent.interrupt()
    expect(await agent.code, agent.stderr()).toBe(0)
    expect(await tsctl.ok(`mirror promote ${mirrorArgs}`, { server: kine })).toMatch(
      /^1 key is identical/,
    )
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
      await tsctl.ok('put /registry/pods/a 1', { server: first })
      await tsctl.ok('put /registry/pods/b 1', { server: first })
      const mirrorArgs = `/registry --to=http://${etcd.endpoint}`
      await tsctl.ok(`mirror reset ${mirrorArgs}`, { server: first })
      const { port, database } = first
      await first.stop()
      await using second = await startKine({ port, ...(!isReplaced && { database }) })
      for (const value of '23456')
        await tsctl.ok(`put /registry/pods/b ${value}`, { server: second })
      if (isCompacted) await tsctl.ok('compaction 6', { server: second })
      const argv = `--endpoints=${second.endpoint} mirror follow ${mirrorArgs}`.split(' ')
      const agent = liveRun(argv)
      await agent.waitForOutput(/following the source|Error: /)
      if (!isReplaced) agent.interrupt()
      else expect(agent.stderr()).toContain('promote')
      expect(await agent.code).toBe(isReplaced ? 7 : 0)
      expect(await tsctl.ok('get /registry/pods/a --print-value-only', { server: etcd })).toBe(
        '1\n',
      )
    },
  )
})
