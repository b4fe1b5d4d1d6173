// These tests check that no request is sent over TLS to a server whose certificate is not trusted.
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { rawServer, serve } from '../../support/grpc/harness.js'
import { programArgv } from '../../support/programs/program.js'
import { needsBash } from '../../support/programs/system-programs.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { createSlowConnectClock, runWithFastPath } from './run.js'

const tls = path.join(import.meta.dirname, '../../../fixtures/tls')
const chainFile = (name: string): string => path.join(tls, 'chain', `${name}.crt`)
const readPem = (file: string): string => readFileSync(file, 'latin1')
const key = readPem(path.join(tls, 'chain/server.key'))

const kv = { key: Buffer.from('k'), value: Buffer.from('v') }
const rangeResponse = RangeResponse.encode(RangeResponse.fromPartial({ kvs: [kv] })).finish()

async function startTlsServer(cert: string, tlsOptions: { key?: string; ca?: string } = {}) {
  const requests: Buffer[] = []
  const range = async (request: Buffer) => {
    requests.push(request)
    return rangeResponse
  }
  const at = { host: '127.0.0.1', port: 0, tls: { cert, key, ...tlsOptions } }
  const handlers = { '/etcdserverpb.KV/Range': { kind: 'unary', handle: range } } as const
  const { port } = await serve(handlers, { at })
  return { requests, port }
}

const run = promisify(execFile)

/** The single executable (TSCTL_BINARY) has its own socket implementation, so it is spawned. */
const spawnsProgram = repetitions({ always: process.env.TSCTL_BINARY !== undefined, all: true })

async function get(flags: readonly string[], env: Record<string, string> = {}) {
  const args = ['get', 'k', ...flags]
  if (!spawnsProgram) return runWithFastPath(args, { env })
  const [program = '', ...programArgs] = programArgv()
  return run(program, [...programArgs, ...args], { env }).then(
    (output) => ({ ...output, code: 0 }),
    (error: { code: number; stdout: string; stderr: string }) => error,
  )
}

const success = { code: 0, stdout: 'k\nv\n', stderr: '' }

test.each<[what: string, shown: string[], trusted: string, stderr?: string]>([
  ['a chain up to a root', ['server', 'intermediate'], 'root'],
  ['a certificate issued by a trusted intermediate CA', ['server'], 'intermediate'],
  ['a certificate that is trusted itself', ['server'], 'server'],
  ['a certificate issued by an untrusted CA', ['server'], 'root', 'unknown authority'],
  [
    'a certificate issued by a different CA with the same name',
    ['server'],
    'impostor',
    'unknown authority',
  ],
  [
    'a certificate signed by a server certificate',
    ['below-server', 'server', 'intermediate'],
    'root',
    'not a CA',
  ],
  ['an expired certificate', ['server-expired', 'intermediate'], 'root', 'expired'],
  [
    'a client-only certificate',
    ['client-only', 'intermediate'],
    'root',
    'is for clients, not for servers',
  ],
  [
    'a certificate for another host',
    ['server-other-name', 'intermediate'],
    'root',
    'other.example',
  ],
  ['a certificate without names', ['server-no-names', 'intermediate'], 'root', '127.0.0.1'],
])('a server that shows %s', async (_what, presentedChain, trusted, stderr) => {
  const { requests, port } = await startTlsServer(
    presentedChain.map((name) => readPem(chainFile(name))).join(''),
  )
  const connectionFlags = [
    `--endpoints=https://127.0.0.1:${port}`,
    `--cacert=${chainFile(trusted)}`,
  ]
  const result = await get(connectionFlags, { PATH: process.env.PATH ?? '' })
  if (stderr === undefined) {
    expect(result).toMatchObject(success)
  } else {
    expect(result.code).not.toBe(0)
    expect(result.stderr).toContain(stderr)
    expect(requests).toEqual([])
  }
})

const caFile = path.join(tls, 'ca.crt')

test.each<[flags: string[], env: Record<string, string>]>([
  [['--insecure-skip-tls-verify'], {}],
  [[], { SSL_CERT_FILE: caFile, SSL_CERT_DIR: '/nowhere' }],
  [['--cacert', caFile, '--sort-by=KEY'], {}],
])('a server that shows its certificate is accepted with %j and %j', async (flags, env) => {
  const { port } = await startTlsServer(readPem(path.join(tls, 'server.crt')), {
    key: readPem(path.join(tls, 'server.key')),
  })
  for (const host of ['127.0.0.1', 'localhost']) {
    expect(await get([`--endpoints=https://${host}:${port}`, ...flags], env)).toMatchObject(success)
  }
})

test('does not fall back if connecting and the TLS handshake each take 200 ms', async () => {
  const { port } = await startTlsServer(readPem(path.join(tls, 'server.crt')), {
    key: readPem(path.join(tls, 'server.key')),
  })
  const clock = createSlowConnectClock(200)
  const slowPort = await rawServer((client) => {
    const upstream = net.connect(port, '127.0.0.1').on('error', () => client.destroy())
    client.once('data', () => clock.advance(200)).on('close', () => upstream.destroy())
    client.pipe(upstream).pipe(client)
  })
  const args = ['get', 'k', `--endpoints=https://127.0.0.1:${slowPort}`, `--cacert=${caFile}`]
  const result = await runWithFastPath(args, { clock })
  expect(result).toEqual({ ...success, usedFullCli: false })
})

test('reads a CA certificate from a pipe only once', needsBash, async () => {
  const { port } = await startTlsServer(readPem(path.join(tls, 'server.crt')), {
    key: readPem(path.join(tls, 'server.key')),
  })
  const script = `"$@" get k --endpoints=https://127.0.0.1:${port} --cacert=<(cat "$CA_FILE")`
  const env = { PATH: process.env.PATH, CA_FILE: caFile }
  const { stdout } = await run('bash', ['-c', script, 'bash', ...programArgv()], { env })
  expect(stdout).toBe('k\nv\n')
})

test('uses a client certificate without falling back to the full CLI', async () => {
  const file = (name: string): string => path.join(tls, name)
  const tlsOptions = {
    key: readPem(file('server.key')),
    ca: readPem(file('ca.crt')),
    requireClientCert: true,
  }
  const { port } = await startTlsServer(readPem(file('server.crt')), tlsOptions)
  const env = { ETCDCTL_CACERT: file('ca.crt'), ETCDCTL_ENDPOINTS: `localhost:${port}` }
  const args = ['get', 'k', '--cert', file('client.crt'), `--key=${file('client.key')}`]
  expect(await runWithFastPath(args, { env })).toMatchObject({
    stdout: 'k\nv\n',
    usedFullCli: false,
  })
  const missing = await runWithFastPath(['get', 'k', '--cert=none', '--key=none'], { env })
  expect(missing).toMatchObject({
    code: 128,
    stderr: expect.stringContaining('open none: no such file'),
  })
})
