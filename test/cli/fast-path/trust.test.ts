// Over TLS nothing is sent to a server that the files do not vouch for. As processes, because the
// single executable has sockets of its own: TSCTL_BINARY.
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { serve } from '../../protocol/grpc/ends.js'
import { programWords } from '../../support/program.js'
import { runWithFastPath } from './run.js'

const tls = path.join(import.meta.dirname, '../../../fixtures/tls')
const chain = (name: string): string => path.join(tls, 'chain', `${name}.crt`)
const pem = (file: string): string => readFileSync(file, 'latin1')
const key = pem(path.join(tls, 'chain/server.key'))

const pair = { key: Buffer.from('k'), value: Buffer.from('v') }
const found = RangeResponse.encode(RangeResponse.fromPartial({ kvs: [pair] })).finish()

async function serverThatShows(cert: string, more: { key?: string; ca?: string } = {}) {
  const questions: Buffer[] = []
  const range = async (request: Buffer) => {
    questions.push(request)
    return found
  }
  const at = { host: '127.0.0.1', port: 0, tls: { cert, key, ...more } }
  const handlers = { '/etcdserverpb.KV/Range': { kind: 'unary', handle: range } } as const
  const { port } = await serve(handlers, { at })
  return { questions, port }
}

const run = promisify(execFile)

test.each<[what: string, shown: string[], trusted: string, stderr?: string]>([
  ['a chain up to a root', ['server', 'intermediate'], 'root'],
  ['a certificate of an authority below a root', ['server'], 'intermediate'],
  ['a certificate that is trusted itself', ['server'], 'server'],
  ['one of an authority that is not trusted', ['server'], 'root', 'unknown authority'],
  ['one of another authority of that name', ['server'], 'impostor', 'unknown authority'],
  [
    'one that a server signed',
    ['below-server', 'server', 'intermediate'],
    'root',
    'is for clients, not for servers',
  ],
  ['an expired one', ['server-expired', 'intermediate'], 'root', 'expired'],
  [
    'one for clients only',
    ['client-only', 'intermediate'],
    'root',
    'is for clients, not for servers',
  ],
  ['one for another host', ['server-other-name', 'intermediate'], 'root', 'other.example'],
  ['one without names', ['server-no-names', 'intermediate'], 'root', '127.0.0.1'],
])('a server that shows %s', async (_what, shown, trusted, stderr) => {
  const { questions, port } = await serverThatShows(shown.map((name) => pem(chain(name))).join(''))
  const [program = '', ...words] = programWords()
  const place = [`--endpoints=https://127.0.0.1:${port}`, `--cacert=${chain(trusted)}`]
  const env = { PATH: process.env.PATH }
  const running = run(program, [...words, 'get', 'k', ...place], { env })
  if (stderr === undefined) {
    expect(await running).toEqual({ stdout: 'k\nv\n', stderr: '' })
  } else {
    await expect(running).rejects.toMatchObject({ stderr: expect.stringContaining(stderr) })
    expect(questions).toEqual([])
  }
})

const authority = path.join(tls, 'ca.crt')

test.each<[flags: string[], env: Record<string, string>]>([
  [['--insecure-skip-tls-verify'], {}],
  [[], { SSL_CERT_FILE: authority, SSL_CERT_DIR: '/nowhere' }],
  [['--cacert', authority, '--sort-by=KEY'], {}],
])('a server that shows its certificate is taken with %j and %j', async (flags, env) => {
  const { port } = await serverThatShows(pem(path.join(tls, 'server.crt')), {
    key: pem(path.join(tls, 'server.key')),
  })
  const [program = '', ...words] = programWords()
  for (const host of ['127.0.0.1', 'localhost']) {
    const line = [...words, 'get', 'k', `--endpoints=https://${host}:${port}`, ...flags]
    expect(await run(program, line, { env })).toEqual({ stdout: 'k\nv\n', stderr: '' })
  }
})

test('an authority that comes through a pipe is read once', async () => {
  const { port } = await serverThatShows(pem(path.join(tls, 'server.crt')), {
    key: pem(path.join(tls, 'server.key')),
  })
  const script = `"$@" get k --endpoints=https://127.0.0.1:${port} --cacert=<(cat ${authority})`
  const env = { PATH: process.env.PATH }
  const { stdout } = await run('bash', ['-c', script, 'bash', ...programWords()], { env })
  expect(stdout).toBe('k\nv\n')
})

test('a client with a certificate needs no tool', async () => {
  const file = (name: string): string => path.join(tls, name)
  const more = { key: pem(file('server.key')), ca: pem(file('ca.crt')), requireClientCert: true }
  const { port } = await serverThatShows(pem(file('server.crt')), more)
  const env = { ETCDCTL_CACERT: file('ca.crt'), ETCDCTL_ENDPOINTS: `localhost:${port}` }
  const words = ['get', 'k', '--cert', file('client.crt'), `--key=${file('client.key')}`]
  expect(await runWithFastPath(words, { env })).toMatchObject({
    stdout: 'k\nv\n',
    usedFullCli: false,
  })
  const missing = await runWithFastPath(['get', 'k', '--cert=none', '--key=none'], { env })
  expect(missing).toMatchObject({
    code: 128,
    stderr: expect.stringContaining('open none: no such file'),
  })
})
