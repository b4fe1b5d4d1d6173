// The members of these clusters serve clients with and without TLS. A relay in front of each plain
// port records what an observer of the network would see.
import { once } from 'node:events'
import net from 'node:net'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import { startServerProcess } from '../../../support/servers/server-process.js'

ignoreStalls()

const password = 'Only-For-Tls-1'
const login = { ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: password }
const seen: Buffer[] = []
const passwordOrToken = new RegExp(`${password}|[A-Za-z]{16}\\.\\d+`)
const hasSeenLogin = (): boolean => passwordOrToken.test(Buffer.concat(seen).toString('latin1'))
beforeEach(() => void seen.splice(0))

async function startRelay(port: number, targetPort: number) {
  const relay = net.createServer((client) => {
    const server = net.connect(targetPort, '127.0.0.1')
    client.on('error', () => server.destroy()).on('data', (bytes) => seen.push(bytes))
    server.on('error', () => client.destroy())
    client.pipe(server).pipe(client)
  })
  await once(relay.listen(port, '127.0.0.1'), 'listening')
  return relay
}

/** Starts two members with authentication for the tests of a `describe`. */
function useCluster({ advertisesTls }: { advertisesTls: boolean }) {
  const secure: string[] = []
  const plain: string[] = []
  const stops: (() => unknown)[] = []
  const tsctl = createTsctl(() => ({
    env: { ETCDCTL_ENDPOINTS: secure[0], ETCDCTL_CACERT: tlsFixture('ca.crt'), ...login },
  }))
  beforeAll(async () => {
    const dir = temporaryDir()
    const peers = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
    const start = async (peer: string, index: number) => {
      const [tlsPort, plainPort, relayPort] = await freePorts(3)
      secure[index] = `https://127.0.0.1:${tlsPort}`
      plain[index] = `http://127.0.0.1:${relayPort}`
      const relay = await startRelay(relayPort, plainPort)
      const server = await startServerProcess([
        `--name=m${index}`,
        `--data-dir=${dir.file(`m${index}`)}`,
        '--bcrypt-cost=4',
        `--cert-file=${tlsFixture('server.crt')}`,
        `--key-file=${tlsFixture('server.key')}`,
        `--listen-client-urls=${secure[index]},http://127.0.0.1:${plainPort}`,
        `--advertise-client-urls=${plain[index]}${advertisesTls ? `,${secure[index]}` : ''}`,
        `--listen-peer-urls=${peer}`,
        `--initial-advertise-peer-urls=${peer}`,
        `--initial-cluster=${peers.map((url, i) => `m${i}=${url}`)}`,
      ])
      stops.push(
        () => relay.close(),
        () => server.stop('SIGKILL'),
      )
    }
    await Promise.all(peers.map(start))
    stops.push(dir.removeDir)
    for (const line of ['put /app/a 1', `user add root:${password}`, 'auth enable'])
      expect(await tsctl(line)).toMatchObject({ code: 0 })
  })
  afterAll(async () => {
    for (const stop of stops) await stop()
  })
  return { secure, plain, tsctl }
}

const memberLines = [
  'status',
  'endpoint status --cluster',
  'endpoint health --cluster',
  'endpoint hashkv --cluster',
  'defrag --cluster',
]

describe('members that advertise only http:// URLs', () => {
  const { secure, plain, tsctl } = useCluster({ advertisesTls: false })

  test.each([...memberLines, 'doctor', 'top --for 1s'])('get no login from `%s`', async (line) => {
    await tsctl(line)
    expect(seen).not.toEqual([])
    expect(hasSeenLogin()).toBe(false)
  })

  test('get no token that the user has given', async () => {
    const token = (await tsctl('auth token')).stdout.trim()
    const env = { ETCDCTL_USER: '', ETCDCTL_PASSWORD: '', ETCDCTL_AUTH_JWT_TOKEN: token }
    expect(await tsctl('get /app/a', { env })).toMatchObject({ code: 0 })
    await tsctl('endpoint status --cluster', { env })
    expect(hasSeenLogin()).toBe(false)
  })

  test('cause an error that names the way out', async () => {
    const { code, stderr } = await tsctl('endpoint hashkv --cluster')
    expect(code).toBe(1)
    expect(stderr).toContain(`${plain[1]} needs a login but has no TLS`)
    expect(stderr).toContain('--endpoints or in a context')
    expect(stderr).not.toContain('--user')
  })

  test.each(memberLines)('serve `%s` if their TLS URLs are the endpoints', async (line) => {
    expect(await tsctl(`${line} --endpoints ${secure}`)).toMatchObject({ code: 0, stderr: '' })
    expect(hasSeenLogin()).toBe(false)
  })

  test.each<[string, () => string, RunOptions?]>([
    ['as the only endpoint', () => `get /app/a --endpoints ${plain[0]}`],
    ['beside one with TLS', () => `endpoint hashkv --endpoints ${secure[0]},${plain[1]}`],
    ['by a plain endpoint', () => `diff /app --endpoints ${plain[0]} --from ${plain[1]}`],
    ['under the name etcdctl', () => 'endpoint hashkv --cluster', { program: 'etcdctl' }],
  ])('get the login %s', async (_name, line, options) => {
    expect(await tsctl(line(), options)).toMatchObject({ code: 0 })
    expect(hasSeenLogin()).toBe(true)
  })

  test.each<[string, () => string]>([
    ['--from', () => `diff /app --from ${plain[1]}`],
    ['--to', () => `copy /app --to ${plain[1]}`],
  ])('get no login as the second cluster in %s', async (_name, line) => {
    const { code, stderr } = await tsctl(line())
    expect(code).not.toBe(0)
    expect(stderr).toContain('--endpoints or in a context')
    expect(hasSeenLogin()).toBe(false)
  })

  test('get no login that is also meant for an https:// URL in --from', async () => {
    const env = { ETCDCTL_ENDPOINTS: 'http://etcd.invalid:1' }
    const { stderr } = await tsctl(`diff /app --from ${secure[0]} --to ${plain[1]}`, { env })
    expect(stderr).toContain('--endpoints or in a context')
    expect(hasSeenLogin()).toBe(false)
  })

  test('get the login of a context that names them', async () => {
    using contexts = await withContexts()
    const flags = ['--endpoints', plain[1], '--user', 'root', '--password', password]
    await contexts.run(['context', 'set', 'lan', ...flags])
    const result = await tsctl('diff /app --from lan --exit-code', { env: contexts.env })
    expect(result).toMatchObject({ code: 0 })
  })

  test('a second cluster without TLS and without users still works', async () => {
    await using server = await startServer()
    expect(await tsctl(`copy /app --to ${server.endpoint}`)).toMatchObject({ code: 0 })
    expect(await (await server.etcd()).get('/app/a')).toBe('1')
  })
})

describe('members with both kinds of URL', () => {
  const { plain, tsctl } = useCluster({ advertisesTls: true })

  test.each(memberLines)('are reached only by TLS in `%s`', async (line) => {
    expect(await tsctl(line)).toMatchObject({ code: 0, stderr: '' })
    expect(seen).toEqual([])
  })

  test('are checked at each URL if the endpoints do not use TLS', async () => {
    const { stdout } = await tsctl(`endpoint status --cluster --endpoints ${plain[0]}`)
    expect(stdout.trim().split('\n')).toHaveLength(4)
  })
})
