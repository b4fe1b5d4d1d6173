// Tests the client port over TLS: which clients it accepts, as which user, and which settings
// prevent the server from starting.
import { X509Certificate } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import https from 'node:https'
import path from 'node:path'
import { type ConnectionOptions, connect } from 'node:tls'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { ServerConfig } from '../../src/server/config.js'
import { createSelfSignedCertificate } from '../../src/server/tls/self-signed.js'
import { run } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { testDir } from '../support/disks/test-dirs.js'
import { tlsFixture } from '../support/network/tls-fixture.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'

const url = 'https://127.0.0.1:0'
const files = { certFile: tlsFixture('server.crt'), keyFile: tlsFixture('server.key') }

const start = (config: Partial<ServerConfig>, storage: 'memory' | 'disk' = 'memory') =>
  startEmbedded({ storage, config: { listenClientUrls: [url], ...config } })

const tsctl = createTsctl()
const runAt = (server: EmbeddedServer, ...args: string[]) =>
  tsctl(args, `--endpoints=${address(server)}`)

const address = ({ endpoint }: EmbeddedServer): string =>
  `https://${endpoint.replace('https://', '')}`

const ca = `--cacert=${tlsFixture('ca.crt')}`
const clientCertFlags = [`--cert=${tlsFixture('client.crt')}`, `--key=${tlsFixture('client.key')}`]

describe('a server with a certificate', () => {
  let server: EmbeddedServer
  beforeAll(async () => {
    server = await start(files)
  })
  afterAll(async () => {
    await server?.[Symbol.asyncDispose]()
  })

  test('serves clients that trust its CA', async () => {
    expect((await runAt(server, 'put', 'k', 'v', ca)).stdout).toBe('OK\n')
    expect((await runAt(server, 'get', 'k', ca)).stdout).toBe('k\nv\n')
  })

  test('is rejected by clients that do not trust its CA', async () => {
    const { code, stderr } = await runAt(server, 'get', 'k', '--command-timeout=5s')
    expect(code).toBe(1)
    expect(stderr).toContain('certificate')
  })

  test('serves HTTP/1.1 on the same port', async () => {
    const body = await new Promise((resolve, reject) => {
      const options = { ca: undefined, rejectUnauthorized: false, ALPNProtocols: ['http/1.1'] }
      https
        .get(`${address(server)}/health`, options, (response) => {
          response.on('data', (chunk: Buffer) => resolve(chunk.toString()))
        })
        .on('error', reject)
    })
    expect(body).toBe('{"health":"true","reason":""}')
  })
})

describe('a server with a trusted CA for clients', () => {
  let server: EmbeddedServer
  beforeAll(async () => {
    server = await start({ ...files, trustedCaFile: tlsFixture('ca.crt'), clientCertAuth: true })
  })
  afterAll(async () => {
    await server?.[Symbol.asyncDispose]()
  })

  test('rejects clients without a certificate', async () => {
    expect((await runAt(server, 'get', 'k', ca, '--command-timeout=1s')).code).toBe(1)
    expect((await runAt(server, 'get', 'k', ca, ...clientCertFlags)).code).toBe(0)
  })

  test("uses the certificate's common name as the user", async () => {
    for (const args of [
      ['user', 'add', 'root:pw'],
      ['role', 'add', 'root'],
      ['user', 'grant-role', 'root', 'root'],
      ['auth', 'enable'],
    ]) {
      expect((await runAt(server, ...args, ca, ...clientCertFlags)).code).toBe(0)
    }
    // The certificate's common name is root, which has permission for this.
    expect((await runAt(server, 'put', 'k', 'v', ca, ...clientCertFlags)).stdout).toBe('OK\n')
    expect((await runAt(server, 'auth', 'disable', ca, ...clientCertFlags)).code).toBe(0)
  })
})

test('client and server read PEM files with Windows encodings and line endings', async () => {
  const dir = testDir()
  const saveAsWindows = async (name: string, encoding: 'utf8' | 'utf16le'): Promise<string> => {
    const text = (await readFile(tlsFixture(name), 'latin1')).replaceAll('\n', '\r\n')
    const file = path.join(dir, name)
    await writeFile(file, `\uFEFFsubject=/CN=test\r\n${text}`, encoding)
    return file
  }
  const [cert, key] = [
    await saveAsWindows('client.crt', 'utf8'),
    await saveAsWindows('client.key', 'utf16le'),
  ]
  const cacert = await saveAsWindows('ca.crt', 'utf8')
  await using server = await start({
    certFile: await saveAsWindows('server.crt', 'utf16le'),
    keyFile: await saveAsWindows('server.key', 'utf8'),
    trustedCaFile: cacert,
    clientCertAuth: true,
  })
  const flags = [`--cacert=${cacert}`, `--cert=${cert}`, `--key=${key}`]
  expect((await runAt(server, 'put', 'k', 'v', ...flags)).stdout).toBe('OK\n')
})

describe('--auto-tls', () => {
  test('creates a certificate once, in the data directory, that a client can use as its CA', async () => {
    await using server = await start({ autoTls: true }, 'disk')
    const file = path.join(server.dataDir, 'fixtures/client/cert.pem')
    const generated = await readFile(file, 'utf8')
    expect((await runAt(server, 'put', 'k', 'v', `--cacert=${file}`)).stdout).toBe('OK\n')
    await server.restart()
    expect(await readFile(file, 'utf8')).toBe(generated)
    expect((await runAt(server, 'get', 'k', `--cacert=${file}`)).code).toBe(0)
  })

  test('generates a certificate that parses and is valid for DNS names, IPv4 and IPv6 addresses', () => {
    const hosts = ['localhost', '127.0.0.1', '::1', '2001:db8::7']
    const serial = Buffer.alloc(15, 7)
    const { cert, key } = createSelfSignedCertificate(hosts, {
      nowMs: Date.UTC(2026, 0, 2),
      serial,
    })
    const parsed = new X509Certificate(cert)
    expect(key).toMatch(/^-----BEGIN PRIVATE KEY-----/)
    expect(parsed.verify(parsed.publicKey)).toBe(true)
    expect(parsed.checkHost('localhost')).toBe('localhost')
    for (const ip of hosts.slice(1)) expect(parsed.checkIP(ip)).toBe(ip)
    expect(parsed.checkIP('127.0.0.2')).toBeUndefined()
    expect([parsed.validFrom, parsed.validTo]).toEqual([
      'Jan  1 00:00:00 2026 GMT',
      'Jan  2 00:00:00 2027 GMT',
    ])
  })
})

describe('invalid TLS settings are rejected before any port is opened', () => {
  const absent = '/nowhere/server.crt'
  test.each<[string, Partial<ServerConfig>, string]>([
    ['https without files', {}, 'TLS needs --cert-file and --key-file, or --auto-tls'],
    [
      'a certificate alone',
      { certFile: absent },
      `KeyFile and CertFile must both be present[key: , cert: ${absent}]`,
    ],
    ['a file that is not there', { ...files, certFile: absent }, `open ${absent}: no such file`],
    [
      'no certificate',
      { ...files, certFile: tlsFixture('server.key') },
      'not a certificate in PEM form',
    ],
    ['no key', { ...files, keyFile: tlsFixture('server.crt') }, 'not a private key in PEM form'],
    [
      'a key of another certificate',
      { ...files, keyFile: tlsFixture('client.key') },
      'is not the private key of',
    ],
    [
      'client certificates without an authority',
      { ...files, clientCertAuth: true },
      '--client-cert-auth needs --trusted-ca-file',
    ],
    [
      'names for clients without an authority',
      { ...files, clientCertAllowedCn: ['a'] },
      '--client-cert-allowed-cn needs --trusted-ca-file',
    ],
    ['revocations without TLS', { clientCrlFile: absent }, '--client-crl-file needs --cert-file'],
    [
      'an invalid CRL file',
      { ...files, trustedCaFile: tlsFixture('ca.crt'), clientCrlFile: tlsFixture('ca.crt') },
      'not a certificate revocation list',
    ],
    [
      'both allowed peer common names and host names',
      {
        peerCertFile: files.certFile,
        peerKeyFile: files.keyFile,
        peerTrustedCaFile: tlsFixture('ca.crt'),
        peerCertAllowedCn: 'a,b',
        peerCertAllowedHostname: ['c'],
      },
      'AllowedCNs and AllowedHostnames are mutually exclusive (cns=["a","b"], hostnames=["c"])',
    ],
    [
      'peer certificate authentication without a CA',
      { peerAutoTls: true, peerClientCertAuth: true },
      '--peer-client-cert-auth needs --peer-trusted-ca-file',
    ],
    [
      'an invalid CA file',
      { ...files, trustedCaFile: tlsFixture('server.key') },
      'not a certificate in PEM form',
    ],
  ])('%s', async (_what, config, message) => {
    await expect(start(config)).rejects.toThrow(message)
  })

  test('an empty certificate file', async () => {
    const dir = testDir()
    await writeFile(path.join(dir, 'empty'), '')
    const config = { ...files, certFile: path.join(dir, 'empty') }
    await expect(start(config)).rejects.toThrow('not a certificate in PEM form')
  })
})

test('with a separate HTTP port, the client port serves only gRPC', async () => {
  const [port] = await (await import('../support/servers/real-etcd.js')).freePorts(1)
  await using server = await startEmbedded({
    storage: 'memory',
    config: { listenClientHttpUrls: [`http://127.0.0.1:${port}`] },
  })
  const health = await fetch(`http://127.0.0.1:${port}/health`)
  expect(health.status).toBe(200)
  await expect(fetch(`http://${server.endpoint}/health`)).rejects.toThrow()
  const { code } = await run(['get', 'k', `--endpoints=${server.endpoint}`], { connection: 'real' })
  expect(code).toBe(0)
})

describe('TLS versions and cipher suites', () => {
  const suites = [
    'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
    'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
  ]

  /** Returns the cipher suite that the handshake negotiated, or `refused`. */
  async function negotiateSuite(endpoint: string, options: ConnectionOptions): Promise<string> {
    const { host = '', port } = new URL(`https://${endpoint.replace('https://', '')}`)
    const at = { host: host.replace(/:.*/, ''), port: Number(port), rejectUnauthorized: false }
    const socket = connect({ ...at, ...options })
    return new Promise((resolve) => {
      socket.on('secureConnect', () => {
        resolve(socket.getCipher().standardName)
        socket.destroy()
      })
      socket.on('error', () => resolve('refused'))
    })
  }
  const clientOptions: readonly ConnectionOptions[] = [
    { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES256-GCM-SHA384' },
    { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256' },
    { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-CHACHA20-POLY1305' },
    { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' },
  ]
  const expectedSuites = [...suites, 'refused', 'TLS_AES_128_GCM_SHA256']
  const negotiateAll = (endpoint: string) =>
    Promise.all(clientOptions.map((options) => negotiateSuite(endpoint, options)))

  test('are limited to the configured suites, except that TLS 1.3 suites are always enabled', async () => {
    await using server = await start({ ...files, cipherSuites: suites })
    expect(await negotiateAll(server.endpoint)).toEqual(expectedSuites)
  })

  describeWithEtcd('compared with etcd', () => {
    test('are negotiated in the same way', async () => {
      const { certFile, keyFile } = files
      const certFlags = [`--cert-file=${certFile}`, `--key-file=${keyFile}`]
      const flags = [...certFlags, `--cipher-suites=${suites}`]
      await using etcd = await startRealEtcd({ flags, scheme: 'https' })
      expect(await negotiateAll(etcd.endpoint)).toEqual(expectedSuites)
    })
  })

  test('can be restricted to TLS 1.3 only or TLS 1.2 only', async () => {
    await using newest = await start({ ...files, tlsMinVersion: 'TLS1.3' })
    expect(await negotiateSuite(newest.endpoint, { maxVersion: 'TLSv1.2' })).toBe('refused')
    await using older = await start({ ...files, tlsMaxVersion: 'TLS1.2' })
    expect(await negotiateSuite(older.endpoint, { minVersion: 'TLSv1.3' })).toBe('refused')
  })

  test.each([
    [{ cipherSuites: ['TLS_NULL'] }, 'unexpected TLS cipher suite "TLS_NULL"'],
    [
      { tlsMinVersion: 'TLS1.3', tlsMaxVersion: 'TLS1.2' },
      'min version (TLS1.3) is greater than max version (TLS1.2)',
    ],
    [
      { tlsMinVersion: 'TLS1.3', cipherSuites: suites },
      'cipher suites cannot be configured when only TLS1.3 is enabled',
    ],
  ] as const)('%j is rejected', async (config, message) => {
    await expect(start({ ...files, ...config })).rejects.toThrow(message)
  })
})
