// These tests check what both UIs get when a login fails, or stops working.
import { expect, onTestFinished, test } from 'vitest'
import { startCluster } from '../../../../../src/sdk/test-server/cluster.js'
import { liveRun } from '../../../../support/cli/live-run.js'
import { testDir } from '../../../../support/disks/test-dirs.js'
import { eventually } from '../../../../support/servers/cluster.js'
import { startEmbedded } from '../../../../support/servers/embedded.js'
import { createWebUiCaller, startWebUiServer } from '../../../../support/servers/web-ui-server.js'
import { commandRunner, readStream, setUpRestrictedUser, subscribe } from '../../live-fixture.js'

test.each([
  ['the initial context', ['--context', 'prod'], undefined],
  ['another context', ['--context', 'admin'], 'prod'],
])('after a typo, a reload of %s prompts for the password again', async (_, flags, source) => {
  await using server = await startEmbedded({ storage: 'memory' })
  await setUpRestrictedUser(server.endpoint, ['/app/ --prefix'])
  const home = testDir()
  const env = { XDG_CONFIG_HOME: home, XDG_STATE_HOME: home }
  const run = commandRunner(env)
  await run(`context set prod --endpoints ${server.endpoint} --user eva`)
  await run(`context set admin --endpoints ${server.endpoint}`)
  const ui = liveRun([...flags, 'ui', '--no-open'], env)
  onTestFinished(async () => {
    ui.interrupt()
    await ui.code
  })
  await ui.waitForOutput(/#token=\S+/)
  const call = createWebUiCaller(ui.stdout().split('\n')[0] ?? '')
  const firstLoad = expect(call('start', {}, source)).rejects.toThrow('password')
  await ui.waitForOutput(/Password/)
  ui.type('typo\n')
  await firstLoad
  const reload = call('start', {}, source)
  await Promise.race([reload, ui.waitForOutput(/Password.*Password/s)])
  ui.type('e\n')
  expect((await reload).prefix).toBe('/app/')
  await call('start', {}, source)
  expect(ui.shown().match(/Password/g)).toHaveLength(2)
})

test('a lost quorum is not taken for silence, although no login is possible', async () => {
  await using cluster = await startCluster()
  const { userEnv } = await setUpRestrictedUser(cluster.endpoints.join(','), ['/app/ --prefix'])
  await using ui = await startWebUiServer(['ui'], userEnv)
  await ui.call('start', {})
  const live = subscribe(ui)
  await live.waitFor(({ outage }) => outage === undefined)
  expect((await ui.call('cluster', {})).members).toHaveLength(3)
  for (const member of cluster.members.slice(1)) await member.kill()
  // At first, the remaining member still returns its status to an earlier login.
  await eventually('a poll without any status', async () => {
    const { members } = await ui.call('cluster', {})
    return members.every(({ size }) => size === undefined) || undefined
  })
  const { value: update } = await readStream(ui, 'live', {}).next()
  expect(update?.outage?.cause).toBe('noQuorum')
  const { rows } = await ui.call('rows', { prefix: '/app/', after: undefined, at: undefined })
  expect(rows.map(({ key }) => key)).toEqual(['/app/mode'])
})

test('after a change of the password, the health says that the login is rejected', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const { userEnv, changePassword } = await setUpRestrictedUser(server.endpoint, ['/app/ --prefix'])
  await using ui = await startWebUiServer(['ui'], userEnv)
  await ui.call('start', {})
  expect((await ui.call('cluster', {})).state).toBe('good')
  await changePassword()
  const verdict = await eventually('a poll that fails', async () => {
    const health = await ui.call('cluster', {})
    return health.members[0]?.problem && health.verdict
  })
  expect(verdict).toBe('login rejected')
  await subscribe(ui).waitFor(({ outage }) => outage?.cause === 'loginRejected')
})
