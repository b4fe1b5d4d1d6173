// Tests a member between the steps of its start, and the host names in its flags.
import { once } from 'node:events'
import { cp } from 'node:fs/promises'
import net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { systemFiles } from '../../src/platform/files/files.js'
import { resolveServerConfig } from '../../src/server/config.js'
import { createSystemPlatform } from '../../src/server/platform.js'
import { startServer } from '../../src/server/server.js'
import { run } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { hashFiles } from '../support/disks/directory-contents.js'
import { freePorts } from '../support/network/free-ports.js'
import { serverTlsFiles } from '../support/network/tls-fixture.js'
import { needsLinux } from '../support/runner/skipping.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { runTsctl, startServerProcess } from '../support/servers/server-process.js'
import { createMember, puts } from '../support/storage/member-directory.js'

const tlsConfig = { certFile: serverTlsFiles.cert, keyFile: serverTlsFiles.key }
const tsctl = createTsctl()

/** Starts a member, and stops it at its first read of the WAL until `resume` is called. */
async function startUntilRead(scheme = 'http') {
  const { dir, wal } = await createMember(puts(3))
  const [port, peerPort] = await freePorts(2)
  const url = `${scheme}://127.0.0.1:${port}`
  const config = resolveServerConfig({
    ...tlsConfig,
    dataDir: dir,
    listenClientUrls: [url],
    listenPeerUrls: [`http://127.0.0.1:${peerPort}`],
  })
  const events = new EventTarget()
  const resumed = once(events, 'resume')
  async function open(file, mode) {
    if (file === wal) {
      events.dispatchEvent(new Event('read'))
      await resumed
    }
    return systemFiles.open(file, mode)
  }
  const platform = { ...createSystemPlatform('error', () => {}), files: { ...systemFiles, open } }
  const controller = new AbortController()
  const starting = startServer(config, platform, { signal: controller.signal })
  function resume() {
    events.dispatchEvent(new Event('resume'))
    return starting
  }
  onTestFinished(async () => (await resume().catch(() => undefined))?.close())
  await once(events, 'read')
  return { dir, url, port, peerPort, controller, resume }
}

test.for(['http', 'https'])(
  'a client waits on %s, unless it has another endpoint',
  async (scheme) => {
    const { url, resume } = await startUntilRead(scheme)
    const ca = scheme === 'https' ? [`--cacert=${serverTlsFiles.ca}`] : []
    const waiting = tsctl('get k3 --keys-only', `--endpoints=${url}`, ...ca)
    const config = { ...tlsConfig, listenClientUrls: [`${scheme}://127.0.0.1:0`] }
    await using other = await startEmbedded({ storage: 'memory', config })
    const flags = [
      `--endpoints=${url},${other.server.endpoints[0]}`,
      '--command-timeout=30s',
      ...ca,
    ]
    expect(await runTsctl(['put', 'k', 'v', ...flags])).toMatchObject({ code: 0, stdout: 'OK\n' })
    await resume()
    expect((await waiting).stdout).toBe('k3\n\n')
  },
)

test('an early HTTP request gets its response, and an early peer does not wait', async () => {
  const { port, peerPort, resume } = await startUntilRead()
  const client = net.connect(port, '127.0.0.1')
  client.write('GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n')
  await once(client, 'connect')
  await once(net.connect(peerPort, '127.0.0.1').resume(), 'close')
  await resume()
  expect((await client.toArray()).join('')).toContain('etcdserver')
})

test('a start that is interrupted while it reads writes nothing, and releases its clients', async () => {
  const { dir, port, controller, resume } = await startUntilRead()
  const before = hashFiles(dir)
  const client = net.connect(port, '127.0.0.1').resume()
  await once(client, 'connect')
  const closed = once(client, 'close')
  controller.abort()
  await expect(resume()).rejects.toThrow('server startup was aborted')
  await closed
  expect(hashFiles(dir)).toEqual(before)
})

test("the refusal of a running server's copy names the remedy", needsLinux, async () => {
  const { dir, parent } = await createMember(puts(3))
  await using _running = await startServerProcess([`--data-dir=${dir}`])
  const copy = `${parent}/copy`
  await cp(dir, copy, { recursive: true, filter: (name) => !/\.wal$|\.tmp/.test(name) })
  const remedy = "remove the copy's member/tsctl.lock"
  await expect(startEmbedded({ dataDir: copy })).rejects.toThrow(remedy)
  expect((await run(['get', 'k3', '--from', copy])).stderr).toContain(remedy)
})

// etcd does not resolve `localhost`, but it resolves this spelling, which every system knows.
const byName = (url: string) => url.replace('127.0.0.1', 'LOCALHOST')

test('a host name stands for its address in a new cluster, a join and a restore', async () => {
  const [a, b] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const identity = (name: string, url: string) => ({
    name,
    listenPeerUrls: [url],
    initialAdvertisePeerUrls: [url],
  })
  await using first = await startEmbedded({
    config: { ...identity('a', a), initialCluster: `a=${byName(a)}` },
  })
  await tsctl('member add b --learner', `--peer-urls=${b}`, `--endpoints=${first.endpoint}`)
  const joining = { initialCluster: `a=${a},b=${byName(b)}`, initialClusterState: 'existing' }
  await using second = await startEmbedded({ config: { ...identity('b', b), ...joining } })
  expect(second.server.service.isLearner()).toBe(true)

  const { db, parent } = await createMember(puts(3))
  await cp(db, `${parent}/copy.db`)
  const restored = await run([
    ...[
      'snapshot',
      'restore',
      `${parent}/copy.db`,
      '--skip-hash-check',
      `--data-dir=${parent}/restored`,
    ],
    ...[`--initial-cluster=default=${byName(a)}`, `--initial-advertise-peer-urls=${a}`],
  ])
  expect(restored).toMatchObject({ code: 0, stderr: '' })
})
