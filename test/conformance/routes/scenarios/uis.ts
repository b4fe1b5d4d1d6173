// The scenarios of the terminal UI and the web UI.
import { expect } from 'vitest'
import { eventually } from '../../../support/servers/cluster.js'
import { createWebUiCaller } from '../../../support/servers/web-ui-server.js'
import { type Scenario, withoutMembers } from '../scenario.js'
import type { Trial } from '../trial.js'
import { writeAppKeys } from './app-keys.js'

async function startWebUi(trial: Trial) {
  const command = trial.start('ui --no-open --write')
  await command.waitForOutput(/#token=\S+\n/)
  await trial.expireTokens()
  return createWebUiCaller(command.stdout().trim())
}

export const uiScenarios: readonly Scenario[] = [
  {
    name: 'browsing keys on a terminal',
    commands: ['browse'],
    hasOverlappingWatches: true,
    async run(trial) {
      await writeAppKeys(trial)
      const session = trial.startOnTerminal('browse /app/a')
      await session.waitForScreen(/leased/)
      await trial.put('/app/new', 'arrived')
      await session.waitForScreen(/new +.*arrived/)
      session.type('q')
      expect(await session.ended).toBe(0)
      await trial.recordState()
    },
  },
  {
    name: 'browsing and restoring keys in the web UI',
    commands: ['ui'],
    hasOverlappingWatches: true,
    async run(trial) {
      await writeAppKeys(trial)
      const call = await startWebUi(trial)
      const at = undefined
      trial.record('rows', await call('rows', { prefix: '/app/', after: undefined, at }))
      trial.record('value', await call('value', { key: '/app/leased', at }))
      trial.record('space', await call('space', { prefix: '/', at }))
      const { changes } = await call('history', { key: '/app/a' })
      expect(changes.map(({ revision }) => revision)).toEqual([3, 2])
      const { rows } = await call('deleted', { prefix: '/app/', isRecent: false })
      expect(rows.map(({ key }) => key)).toEqual(['/app/gone'])
      expect((await call('access', {})).leases).toMatchObject({
        listed: [{ keys: ['/app/leased'] }],
      })
      const plan = await call('plan', { what: 'undelete', prefix: '/app/', keys: undefined })
      trial.record('write', await call('write', { plan: plan.id }))
      expect((await trial.state()).keys).toContain('/app/gone=last, version 1')
    },
  },
  {
    name: 'the health of the cluster in the web UI',
    commands: ['ui'],
    async run(trial) {
      await writeAppKeys(trial)
      const call = await startWebUi(trial)
      // The page polls as well, and shows a member that is slow once as not having responded yet.
      const { members } = await eventually('a healthy cluster', async () => {
        const health = await call('cluster', {})
        return health.state === 'good' ? health : undefined
      })
      trial.record('members', members.map(({ name, role }) => `${name} ${role}`).sort())
      expect((await call('file', {}))?.copy?.role).toBe('follower')
      trial.record('copy', await call('oldRevisions', {}))
    },
    refusal: {
      on: withoutMembers,
      async run(trial) {
        const call = await startWebUi(trial)
        const health = await call('cluster', {})
        expect(health.verdict).not.toMatch(/(\d) of \1 members healthy/)
        trial.expectRouteNamed(JSON.stringify(health))
        trial.expectRouteNamed(JSON.stringify(await call('findings', {})))
      },
    },
  },
]
