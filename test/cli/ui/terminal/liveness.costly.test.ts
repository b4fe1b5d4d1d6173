// These tests check that the terminal UI (`tsctl browse`) says when it is not live, and that it
// leaves a way forward.
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startDelayingProxy } from '../../../support/network/delaying-proxy.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { commandRunner, setUpRestrictedUser } from '../live-fixture.js'
import { browse } from './terminal.js'

async function startServer() {
  const server = await startEmbedded({ storage: 'memory' })
  onTestFinished(() => server[Symbol.asyncDispose]())
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  return { server, env, run: commandRunner(env) }
}

function startBrowse(args: readonly string[], env: Record<string, string>) {
  const screen = browse(args, { size: { columns: 100, rows: 24 }, env })
  onTestFinished(async () => {
    screen.interrupt()
    await screen.ended
  })
  return screen
}

test('the header says as of when the screen is after the cluster has stopped', async () => {
  const { server, env } = await startServer()
  const screen = startBrowse([], { ...env, ETCDCTL_COMMAND_TIMEOUT: '2s' })
  await screen.waitForScreen(/healthy/)
  await server[Symbol.asyncDispose]()
  expect(await screen.waitForScreen(/^.*, as of \d\d:\d\d/)).not.toContain('healthy')
})

test('a restricted user starts on a readable prefix, and follows the others too', async () => {
  const { server } = await startServer()
  const grants = ['/app/ --prefix', '/db/ --prefix']
  const { asRoot, userEnv } = await setUpRestrictedUser(server.endpoint, grants)
  const screen = startBrowse([], userEnv)
  expect(await screen.waitForScreen(/▸ mode +on/)).toContain('may read: /app/, /db/')
  screen.type('//db\r')
  await screen.waitForScreen(/▸ host +old/)
  await asRoot('put /db/host new')
  await screen.waitForScreen(/▸ host +new/)
})

test('the history has a change that is made while the history is being read', async () => {
  const { server, run } = await startServer()
  await run('put /k old')
  // The history takes more round trips than the value, so it is still being read after that.
  using proxy = await startDelayingProxy(server.port, 400)
  const screen = startBrowse(['/k'], { ETCDCTL_ENDPOINTS: `127.0.0.1:${proxy.port}` })
  await screen.waitForScreen(/text +3 B/)
  await run('put /k new')
  await screen.waitForScreen(/old → new/)
})

test('a text that is no path is searched for, and a snapshot has no Cluster view', async () => {
  const { run } = await startServer()
  await run('put /app/url http://shop/v1/cart')
  const file = path.join(testDir(), 'backup.db')
  await run(`snapshot save ${file}`)
  const screen = startBrowse(['--from', file], {})
  await screen.waitForScreen(/as of revision 2/)
  screen.type('//v1/cart\r')
  await screen.waitForScreen(/Search results.*▸ \/app\/url/s)
  screen.type('3')
  expect(await screen.waitForScreen(/Only a running cluster has/)).toContain('Search results')
})

test('pressing 2 again measures the space again', async () => {
  const { env, run } = await startServer()
  await run('put /a 1')
  const screen = startBrowse([], env)
  await screen.waitForScreen(/▸ \/a/)
  screen.type('2')
  await screen.waitForScreen(/\b1 key/)
  await run('put /b 1')
  await screen.waitForScreen(/revision 3/)
  screen.type('2')
  await screen.waitForScreen(/\b2 keys/)
})

test('a search says as of when it is after a change, and can be repeated', async () => {
  const { env, run } = await startServer()
  await run('put a needle')
  const screen = startBrowse([], env)
  await screen.waitForScreen(/▸ a/)
  screen.type('/needle\r')
  await screen.waitForScreen(/Search results: /)
  await run('put zz needle')
  await screen.waitForScreen(/Search results as of revision 2/)
  screen.type('/\x15needle\r')
  await screen.waitForScreen(/Search results: .*zz/s)
})
