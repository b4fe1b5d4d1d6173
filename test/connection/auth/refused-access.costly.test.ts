// Tests what long-running commands do when the cluster begins to refuse their password or
// their client certificate.
import { writeFile } from 'node:fs/promises'
import net from 'node:net'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { awaitingPasswordMessage } from '../../../src/connection/auth/login.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { idle, runSteppedTop } from '../../cli/commands/top/stepped-top.js'
import { liveRun } from '../../support/cli/live-run.js'
import { withContexts } from '../../support/cli/with-contexts.js'
import { connected } from '../../support/clients/connecting.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { longTimeoutClock } from '../../support/clocks/timeout-clocks.js'
import { freePorts } from '../../support/network/free-ports.js'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { needsLinux } from '../../support/runner/skipping.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'

/** Its delays are short, unlike its timeouts, and the test can skip time. */
function createHurriedClock() {
  let skippedMs = 0
  const clock: Clock = {
    ...systemClock,
    now: () => systemClock.now() + skippedMs,
    wall: () => systemClock.wall() + skippedMs,
    after(ms, callback) {
      let timer = systemClock.after(ms, callback)
      // Only a delay holds the process.
      const hold = (): void => {
        timer.cancel()
        timer = systemClock.after(Math.min(ms, 50), callback)
      }
      return { cancel: () => timer.cancel(), hold }
    },
  }
  const skip = (ms: number): void => {
    skippedMs += ms
  }
  return { clock, skip }
}

async function startProtectedServer() {
  const server = await startEmbedded({ storage: 'memory', clock: longTimeoutClock })
  await using setup = await connected(server.endpoint)
  for (const name of ['root', 'app']) {
    await setup.auth.userAdd({ name, password: 'old' })
    await setup.auth.userGrantRole({ user: name, role: 'root' })
  }
  await setup.auth.authEnable()
  return server
}

test.for([
  ['backup follow DIR', /took a snapshot/],
  ['mirror follow /app /copy --to=root', /following the source/],
] as const)(
  '`%s` waits for its password command during the grace period',
  needsLinux,
  async ([line, started]) => {
    await using server = await startProtectedServer()
    await using root = await connected(server.endpoint, { user: { name: 'root', password: 'old' } })
    using contexts = await withContexts()
    const file = path.join(contexts.folder, 'password')
    await writeFile(file, 'old')
    const endpoints = [server.endpoint]
    const app = { endpoints, user: 'app', passwordCommand: `cat ${file}` }
    await contexts.write(
      JSON.stringify({ contexts: { app, root: { endpoints, user: 'root', password: 'old' } } }),
    )
    const { clock, skip } = createHurriedClock()
    const args = line.replace('DIR', path.join(contexts.folder, 'backup')).split(' ')
    const env = { ...contexts.env, XDG_STATE_HOME: contexts.folder, TSCTL_CONTEXT: 'app' }
    const agent = liveRun(args, env, { clock })
    await agent.waitForOutput(started)
    await root.auth.userChangePassword({ name: 'app', password: 'new' })
    await root.kv.put({ key: Buffer.from('/app/a') })
    // The second attempt of the mirror fails in a watch, and the first may fail in a call.
    const countNotices = () => agent.stderr().split(awaitingPasswordMessage).length - 1
    await eventually('three attempts', () => countNotices() >= 3 || undefined)
    await writeFile(file, 'new')
    await eventually(
      'a new session',
      () => agent.stderr().split(awaitingPasswordMessage).at(-1)?.match(/info/) ?? undefined,
    )

    // Each change of the password has a grace period of its own.
    skip(60_000)
    const noticeCount = countNotices()
    await root.auth.userChangePassword({ name: 'app', password: 'unknown' })
    await root.kv.put({ key: Buffer.from('/app/b') })
    await eventually('a notice', () => countNotices() > noticeCount || undefined)
    skip(60_000)
    expect(await agent.code).toBe(1)
    expect(agent.stderr()).toMatch(/Error: etcdserver: authentication failed.*\n$/)
  },
)

test('`top` does not count a member that rejects the login as down', async () => {
  await using server = await startProtectedServer()
  await using root = await connected(server.endpoint, { user: { name: 'root', password: 'old' } })
  const changePassword = () => root.auth.userChangePassword({ name: 'app', password: 'new' })
  // The tenth sample assesses the health again.
  const seconds = [changePassword, ...Array.from({ length: 10 }, () => idle)]
  const report = await runSteppedTop([`--endpoints=${server.endpoint}`, '--user=app:old'], seconds)
  expect(report).toContain('authentication failed')
  expect(report).not.toMatch(/quorum|--lost/)
})

test('a refused certificate ends `put --while` and `lease keep-alive`', needsLinux, async () => {
  const [port] = await freePorts(1)
  const url = `https://127.0.0.1:${port}`
  const config = {
    listenClientUrls: [url],
    certFile: tlsFixture('server.crt'),
    keyFile: tlsFixture('server.key'),
    trustedCaFile: tlsFixture('ca.crt'),
    clientCertAuth: true,
  }
  await using server = await startEmbedded({ storage: 'memory', config })
  const env = {
    ETCDCTL_ENDPOINTS: url,
    ETCDCTL_CACERT: tlsFixture('ca.crt'),
    ETCDCTL_CERT: tlsFixture('client.crt'),
    ETCDCTL_KEY: tlsFixture('client.key'),
    PATH: process.env.PATH ?? '',
  }
  const grant = liveRun(['lease', 'grant', '300'], env)
  await grant.code
  // The manual clock ends the delays and timeouts of the two commands.
  const clock = createManualClock()
  const commands = [
    liveRun(['lease', 'keep-alive', grant.stdout().split(' ')[1] ?? ''], env, { clock }),
    liveRun(['put', 'k', 'v', '--ttl=300', '--while', '--', 'sleep', '60'], env, { clock }),
  ]
  await commands[0]?.waitForOutput(/keepalived/)
  await liveRun(['wait', 'k'], env).code

  // The bundled server refuses a certificate by closing the connection.
  const stranger = {
    ETCDCTL_CERT: tlsFixture('members/one.crt'),
    ETCDCTL_KEY: tlsFixture('members/key.pem'),
  }
  const ownClock = createManualClock()
  const refused = liveRun(
    ['lease', 'keep-alive', '1'],
    { ...env, ...stranger },
    { clock: ownClock },
  )
  await eventually('a retry', () => ownClock.pending().includes(500) || undefined)
  ownClock.advance(3_600_000)
  expect(await refused.code).toBe(1)

  // etcd sends the TLS alert bad_certificate.
  await server.stop()
  const alert = Buffer.from('1503030002022a', 'hex')
  const refusing = net.createServer((socket) =>
    socket.on('error', () => {}).once('data', () => socket.end(alert)),
  )
  refusing.listen(port, '127.0.0.1')
  onTestFinished(() => void refusing.close())
  let stepMs = 250
  const timer = systemClock.every(5, () => clock.advance(stepMs))
  onTestFinished(() => timer.cancel())
  for (const it of commands) await it.waitForOutput(/retrying: .*refuses the client certificate/)
  stepMs = 5000
  for (const it of commands) {
    expect(await it.code).toBe(1)
    expect(it.stdout()).not.toContain('expired or revoked')
  }
})
