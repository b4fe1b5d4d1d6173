// These tests check what both UIs get when a login fails, or stops working.
import { expect, onTestFinished, test } from 'vitest'
import { liveRun } from '../../../../support/cli/live-run.js'
import { testDir } from '../../../../support/disks/test-dirs.js'
import { startEmbedded } from '../../../../support/servers/embedded.js'
import { createWebUiCaller } from '../../../../support/servers/web-ui-server.js'
import { commandRunner, setUpRestrictedUser } from '../../live-fixture.js'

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
