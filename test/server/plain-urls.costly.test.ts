// Tests a server that is told to require certificates on a port whose URLs have no TLS.
import { existsSync } from 'node:fs'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startServer } from '../../src/sdk/test-server/library.js'
import { liveRun } from '../support/cli/live-run.js'
import { run } from '../support/cli/run.js'
import { testDir } from '../support/disks/test-dirs.js'
import { tlsFixture } from '../support/network/tls-fixture.js'

const plain = 'http://127.0.0.1:0'
const secure = 'https://127.0.0.1:0'
const ca = tlsFixture('ca.crt')
const certificateFlags = (prefix: string): string[] => [
  `--${prefix}cert-file=${tlsFixture('server.crt')}`,
  `--${prefix}key-file=${tlsFixture('server.key')}`,
]
const allFlags = (prefix: string): string[] => [
  ...certificateFlags(prefix),
  `--${prefix}trusted-ca-file=${ca}`,
  `--${prefix}client-cert-auth`,
]

/** `started` resolves with the client URLs, or with none if the server has exited. */
function serve(flags: readonly string[], program: 'tsctl' | 'etcd' = 'tsctl') {
  const dataDir = path.join(testDir(), 'data')
  const urlFlags = [`--listen-client-urls=${plain}`, `--listen-peer-urls=${plain}`]
  const server = liveRun(
    ['server', `--data-dir=${dataDir}`, ...urlFlags, ...flags],
    {},
    { program },
  )
  onTestFinished(async () => {
    server.interrupt()
    await server.code
  })
  const ready = server.waitForOutput(/^serving clients on .*\n/m).catch(() => undefined)
  const started = Promise.race([ready, server.code]).then(
    (): string[] => server.stdout().match(/https?:[^\s,]+/g) ?? [],
  )
  return { ...server, dataDir, started }
}

async function writeAndRead(url: string | undefined, flags: string[] = []): Promise<string> {
  const tsctl = (...args: string[]) =>
    run([...args, `--endpoints=${url}`, ...flags], { connection: 'real' })
  await tsctl('put', 'k', 'v')
  return String((await tsctl('get', 'k')).stdout)
}

test.each([
  ['client', ['--client-cert-auth'], '--client-cert-auth'],
  ['client', [`--trusted-ca-file=${ca}`], '--trusted-ca-file'],
  ['client', allFlags(''), '--client-cert-auth and --trusted-ca-file'],
  [
    'client',
    [...allFlags(''), ...allFlags('peer-'), `--listen-peer-urls=${secure}`],
    '--client-cert-auth and --trusted-ca-file',
  ],
  ['peer', ['--peer-client-cert-auth'], '--peer-client-cert-auth'],
  ['peer', [`--peer-trusted-ca-file=${ca}`], '--peer-trusted-ca-file'],
  [
    'peer',
    [...allFlags(''), ...allFlags('peer-'), `--listen-client-urls=${secure}`],
    '--peer-client-cert-auth and --peer-trusted-ca-file',
  ],
])('a plain %s port is refused before a file is created (%#)', async (port, flags, names) => {
  const server = serve(flags)
  expect(await server.started).toEqual([])
  expect(await server.code).toBe(1)
  expect(server.stderr()).toContain(`use https:// in --listen-${port}-urls`)
  expect(server.stderr()).toContain(`or remove ${names}"`)
  expect(existsSync(server.dataDir)).toBe(false)
})

test('the test server refuses such a port too', async () => {
  await expect(startServer({ config: { clientCertAuth: true } })).rejects.toThrow(
    'no client URL uses TLS',
  )
})

test('with https:// URLs, a client with a certificate is served', async () => {
  const urlFlags = [`--listen-client-urls=${secure}`, `--listen-peer-urls=${secure}`]
  const [url] = await serve([...allFlags(''), ...allFlags('peer-'), ...urlFlags]).started
  const files = [`--cert=${tlsFixture('client.crt')}`, `--key=${tlsFixture('client.key')}`]
  expect(await writeAndRead(url, [`--cacert=${ca}`, ...files])).toBe('k\nv\n')
})

test.each([
  ['beside a TLS URL', [...allFlags(''), `--listen-client-urls=${plain},${secure}`]],
  ['without the flags that require certificates', certificateFlags('')],
  ['if the peer port is off', [...allFlags('peer-'), '--listen-peer-urls=']],
])('a plain URL is served %s', async (_what, flags) => {
  const [url] = await serve(flags).started
  expect(await writeAndRead(url)).toBe('k\nv\n')
})

test("under the name etcd, the server starts and logs etcd's warnings", async () => {
  const server = serve([...allFlags(''), ...allFlags('peer-')], 'etcd')
  const [url] = await server.started
  expect(await writeAndRead(url)).toBe('k\nv\n')
  const lines = server.stderr().match(/^.*"scheme is .*$/gm) ?? []
  const files = 'key and cert files are present; ignoring key and cert files'
  const auth = 'client-cert-auth is enabled; ignoring client cert auth for this URL'
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { level: 'warn', msg: `scheme is http or unix while ${files}`, 'client-url': plain },
    { level: 'warn', msg: `scheme is http or unix while --${auth}`, 'client-url': plain },
    { level: 'warn', msg: `scheme is HTTP while ${files}`, 'peer-url': plain },
    { level: 'warn', msg: `scheme is HTTP while --peer-${auth}`, 'peer-url': plain },
  ])
})
