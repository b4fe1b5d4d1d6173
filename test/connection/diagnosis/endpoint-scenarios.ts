// This module defines the failure scenarios that arise while connecting to a server: its host name,
// its port, its certificate, and other services that may listen there.
import { chmod, copyFile, writeFile } from 'node:fs/promises'
import http from 'node:http'
import https from 'node:https'
import net from 'node:net'
import path from 'node:path'
import { systemClock } from '../../../src/platform/time/clock.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { createSelfSignedCertificate } from '../../../src/server/tls/self-signed.js'
import type { RunOptions } from '../../support/cli/run.js'
import { startConnectProxy, startSocksProxy } from '../../support/network/forward-proxies.js'
import { freePorts } from '../../support/network/free-ports.js'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { needsOpenssl } from '../../support/programs/system-programs.js'
import { startFakeServer } from '../../support/servers/fake-server.js'
import type { ScenarioResources } from '../../support/situations/scenario-resources.js'
import { endpointFlags, pem, type Scenario, type ScenarioSetup } from './scenario.js'

/** Returns a setup for a remedy that needs the correct endpoint, which only the user knows. */
const withCorrectEndpoint = async (
  resources: ScenarioResources,
  flags: readonly string[],
): Promise<ScenarioSetup> => ({
  flags,
  fill: { '--endpoints': await resources.startHealthyServer() },
})

/** A TLS 1.2 handshake_failure alert. */
const handshakeFailure = Buffer.of(21, 3, 3, 0, 2, 2, 40)

const yearMs = 365 * 24 * 3_600_000

/**
 * Returns a socket handler that sends `reply` after the first bytes from the client, and closes.
 */
const replyWith = (reply: string | Buffer) => (socket: net.Socket) => {
  socket.once('data', () => socket.end(reply))
}

/**
 * Imitates PostgreSQL, which recognizes requests by their length and silently closes the connection
 * on others.
 */
function postgres(socket: net.Socket): void {
  socket.once('data', (hello) => socket.end(hello.readUInt32BE(0) === 8 ? 'N' : ''))
}

async function deadEndpoint(): Promise<string> {
  const [port] = await freePorts(1)
  return `127.0.0.1:${port}`
}

/** Returns a DNS lookup that fails as the system resolver does, without sending a query. */
const failingLookup = (code: string): NonNullable<RunOptions['lookup']> => {
  return (host, _options, callback) => {
    callback(Object.assign(new Error(`getaddrinfo ${code} ${host}`), { code }), '')
  }
}

const toLoopback: NonNullable<RunOptions['lookup']> = (_host, options, callback) => {
  if (options.all) callback(null, [{ address: '127.0.0.1', family: 4 }])
  else callback(null, '127.0.0.1', 4)
}

/** Starts an HTTP/1.1 server whose status and body for each path come from `route`. */
const startHttpServer = (
  resources: ScenarioResources,
  route: (path: string) => [number, string],
): Promise<string> =>
  resources.listening(
    http.createServer((request, response) => {
      const [status, body] = route(request.url ?? '')
      response.writeHead(status).end(body)
    }),
  )

const version = '{"etcdserver":"3.6.4","etcdcluster":"3.6.0"}'

/**
 * Sets up a server with a certificate from fixtures/tls whose CA the client trusts. The manual fix
 * restarts it with a valid certificate.
 */
function withCertificate(name: string, host = '127.0.0.1') {
  return async (resources: ScenarioResources): Promise<ScenarioSetup> => {
    const key = await pem('chain/server.key')
    const [port] = await freePorts(1)
    const start = async (cert: string) => {
      const certs = await pem(`chain/${cert}.crt`, 'chain/intermediate.crt')
      return resources.own(await startServer({ port, tls: { cert: certs, key } }))
    }
    const server = await start(name)
    return {
      flags: [
        ...endpointFlags(`https://${host}:${port}`),
        `--cacert=${tlsFixture('chain/root.crt')}`,
      ],
      async fixManually() {
        await server.stop()
        await start('server')
        return undefined
      },
    }
  }
}

/**
 * Starts a server that requires client certificates from the test CA, and returns the flags to
 * reach it.
 */
async function strictServer(resources: ScenarioResources): Promise<readonly string[]> {
  const ca = await pem('ca.crt')
  const tls = { cert: await pem('server.crt'), key: await pem('server.key'), ca }
  const { port } = resources.own(await startServer({ tls: { ...tls, requireClientCert: true } }))
  return [...endpointFlags(`https://127.0.0.1:${port}`), `--cacert=${tlsFixture('ca.crt')}`]
}

const [clientCert, clientKey] = ['client.crt', 'client.key'].map(tlsFixture)
const validClientFlags = { '--cert': clientCert ?? '', '--key': clientKey ?? '' }

/**
 * Sets up a scenario with the wrong TLS file flags in `wrongFlags` and the correct ones in `fill`.
 */
const withFiles = (wrongFlags: Record<string, string>, fill: Record<string, string>) => {
  return async (resources: ScenarioResources): Promise<ScenarioSetup> => {
    const flags = Object.entries(wrongFlags).map(([name, file]) => `${name}=${file}`)
    return { flags: [...(await strictServer(resources)), ...flags], fill }
  }
}

/**
 * Writes an encrypted copy of the client key, with the passphrase `secret`, and returns its path.
 */
async function encryptedKey(dir: string): Promise<string> {
  const { createPrivateKey } = await import('node:crypto')
  const file = path.join(dir, 'client key.pem')
  const settings = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' }
  const text = createPrivateKey(await pem('client.key')).export(settings as never)
  await writeFile(file, text)
  return file
}

/** Sets up a healthy server and a working proxy, and gives the command the proxy `wrongUrl`. */
const withWrongProxy =
  (wrongUrl: (resources: ScenarioResources, proxyName: string) => Promise<string>) =>
  async (resources: ScenarioResources): Promise<ScenarioSetup> => {
    const proxy = resources.own(await startSocksProxy({ login: { user: 'me', password: 'pw' } }))
    const endpoint = await resources.startHealthyServer()
    return {
      flags: [...endpointFlags(endpoint), `--proxy-url=${await wrongUrl(resources, proxy.name)}`],
      fill: { '--proxy-url': proxy.url },
    }
  }

export const endpointScenarios: readonly Scenario[] = [
  {
    name: 'an endpoint without a port',
    get: 'badEndpoint',
    doctor: 'badEndpoint',
    setUp: (resources) => withCorrectEndpoint(resources, endpointFlags('127.0.0.1')),
  },
  {
    name: 'a name that does not exist',
    get: 'noSuchHost',
    waits: true,
    doctor: 'noSuchHost',
    setUp: async (resources) => ({
      ...(await withCorrectEndpoint(resources, endpointFlags('etcd.example:2379'))),
      lookup: failingLookup('ENOTFOUND'),
    }),
  },
  {
    name: 'a name server that does not respond',
    get: 'noNameServer',
    waits: true,
    doctor: 'noNameServer',
    setUp: async (resources) => ({
      ...(await withCorrectEndpoint(resources, endpointFlags('etcd.example:2379'))),
      lookup: () => {},
    }),
  },
  {
    name: 'no name server',
    get: 'noNameServer',
    waits: true,
    doctor: 'noNameServer',
    setUp: async (resources) => ({
      ...(await withCorrectEndpoint(resources, endpointFlags('etcd.example:2379'))),
      lookup: failingLookup('EAI_AGAIN'),
    }),
  },
  {
    name: 'a socket that is not there',
    get: 'noSocket',
    waits: true,
    doctor: 'noSocket',
    setUp: (resources) =>
      withCorrectEndpoint(resources, endpointFlags('unix:///nonexistent/etcd.sock')),
  },
  {
    name: 'a socket without access permission',
    isUnprivileged: true,
    get: 'forbidden',
    doctor: 'forbidden',
    async setUp(resources) {
      const file = path.join(await resources.dir(), 'etcd.sock')
      const { port } = resources.own(await startServer())
      const forward = (socket: net.Socket) =>
        socket.pipe(net.connect(port, '127.0.0.1')).pipe(socket)
      await resources.listening(net.createServer(forward), file)
      await chmod(file, 0o600)
      return {
        flags: endpointFlags(`unix://${file}`),
        fixManually: async () => void (await chmod(file, 0o666)),
      }
    },
  },
  {
    name: 'a port with no listener',
    get: 'refused',
    waits: true,
    doctor: 'refused',
    setUp: async (resources) => withCorrectEndpoint(resources, endpointFlags(await deadEndpoint())),
  },
  {
    name: 'a server that has stopped',
    get: 'refused',
    waits: true,
    doctor: 'refused',
    async setUp(resources) {
      const endpoint = await deadEndpoint()
      const port = Number(endpoint.split(':')[1])
      const byHand = async () => void resources.own(await startServer({ port }))
      return { flags: endpointFlags(endpoint), fixManually: async () => void (await byHand()) }
    },
  },
  {
    name: 'a port that accepts and never responds',
    get: 'silent',
    waits: true,
    doctor: 'silent',
    setUp: async (resources) =>
      withCorrectEndpoint(resources, endpointFlags(await resources.port(() => {}))),
  },
  {
    // An etcd that waits for a quorum at its start behaves like this.
    name: 'a port that accepts and never begins the TLS handshake',
    get: 'silent',
    waits: true,
    doctor: 'silent',
    setUp: async (resources) =>
      withCorrectEndpoint(resources, endpointFlags(`https://${await resources.port(() => {})}`)),
  },
  {
    name: 'a port that hangs up',
    get: 'hungUp',
    waits: true,
    doctor: 'hungUp',
    setUp: async (resources) =>
      withCorrectEndpoint(resources, endpointFlags(await resources.port((socket) => socket.end()))),
  },
  {
    name: 'a web server',
    get: 'otherService',
    doctor: 'otherService',
    setUp: async (resources) =>
      withCorrectEndpoint(
        resources,
        endpointFlags(await startHttpServer(resources, () => [200, 'hello'])),
      ),
  },
  {
    name: 'an SSH server',
    get: 'otherService',
    doctor: 'otherService',
    setUp: async (resources) =>
      withCorrectEndpoint(
        resources,
        endpointFlags(await resources.port((socket) => socket.write('SSH-2.0-OpenSSH_9.2\r\n'))),
      ),
  },
  {
    name: 'PostgreSQL',
    get: 'otherService',
    doctor: 'otherService',
    setUp: async (resources) =>
      withCorrectEndpoint(resources, endpointFlags(await resources.port(postgres))),
  },
  {
    name: 'Redis',
    get: 'otherService',
    doctor: 'otherService',
    setUp: async (resources) =>
      withCorrectEndpoint(
        resources,
        endpointFlags(await resources.port(replyWith("-ERR unknown command 'PRI'\r\n"))),
      ),
  },
  {
    name: 'the peer port',
    get: 'peerPort',
    doctor: 'peerPort',
    async setUp(resources) {
      const clientURLs = [await resources.startHealthyServer()]
      const route = (url: string): [number, string] =>
        url === '/members' ? [200, JSON.stringify([{ clientURLs }])] : [200, version]
      return { flags: endpointFlags(await startHttpServer(resources, route)) }
    },
  },
  {
    name: 'a peer port that its member advertises to clients',
    get: 'peerPortAdvertised',
    doctor: 'peerPort',
    async setUp(resources) {
      const route = (url: string): [number, string] => {
        const urls = [`http://${endpoint}`]
        const member = { name: 'c', peerURLs: urls, clientURLs: urls }
        return [200, url === '/members' ? JSON.stringify([member]) : version]
      }
      const endpoint = await startHttpServer(resources, route)
      const fixManually = async () => ({
        flags: endpointFlags(await resources.startHealthyServer()),
      })
      return { flags: endpointFlags(endpoint), fixManually }
    },
  },
  {
    name: 'a proxy that speaks HTTP/1.1 to clients',
    get: 'httpProxy',
    doctor: 'httpProxy',
    async setUp(resources) {
      const route = (url: string): [number, string] =>
        url === '/version' ? [200, version] : [404, '404 page not found\n']
      return withCorrectEndpoint(resources, endpointFlags(await startHttpServer(resources, route)))
    },
  },
  {
    name: 'a proxy whose server is gone',
    get: 'badGateway',
    waits: true,
    doctor: 'badGateway',
    async setUp(resources) {
      const proxy = await startHttpServer(resources, () => [502, '<h1>502 Bad Gateway</h1>'])
      const start = async () => ({ flags: endpointFlags(await resources.startHealthyServer()) })
      return { flags: endpointFlags(proxy), fixManually: start }
    },
  },
  {
    name: 'a proxy that speaks TLS and HTTP/1.1',
    get: 'noHttp2OverTls',
    doctor: 'noHttp2OverTls',
    async setUp(resources) {
      const tls = { cert: await pem('server.crt'), key: await pem('server.key') }
      const proxy = await resources.listening(https.createServer(tls))
      const setup = await withCorrectEndpoint(resources, endpointFlags(`https://${proxy}`))
      return { ...setup, env: { ETCDCTL_CACERT: tlsFixture('ca.crt') } }
    },
  },
  {
    name: 'gRPC that is not etcd',
    get: 'notEtcd',
    doctor: 'notEtcd',
    setUp: async (resources) =>
      withCorrectEndpoint(
        resources,
        endpointFlags(resources.own(await startFakeServer({})).endpoint),
      ),
  },
  {
    name: 'https to a server without TLS',
    get: 'speaksPlain',
    doctor: 'speaksPlain',
    async setUp(resources) {
      const { port } = resources.own(await startServer())
      return { flags: endpointFlags(`https://127.0.0.1:${port}`) }
    },
  },
  {
    name: 'http to a server with TLS',
    get: 'speaksTls',
    doctor: 'speaksTls',
    async setUp(resources) {
      const tls = { cert: await pem('server.crt'), key: await pem('server.key') }
      const { port } = resources.own(await startServer({ tls }))
      return {
        flags: endpointFlags(`http://127.0.0.1:${port}`),
        env: { ETCDCTL_CACERT: tlsFixture('ca.crt') },
      }
    },
  },
  {
    name: 'no version of TLS in common',
    get: 'tlsFailed',
    doctor: 'tlsFailed',
    setUp: async (resources) =>
      withCorrectEndpoint(
        resources,
        endpointFlags(`https://${await resources.port(replyWith(handshakeFailure))}`),
      ),
  },
  {
    name: 'a certificate that expires next week',
    get: undefined,
    doctor: 'expiresSoon',
    isWarning: true,
    async setUp(resources) {
      const weekMs = 7 * 24 * 3_600_000
      const file = path.join(await resources.dir(), 'server.crt')
      const [port] = await freePorts(1)
      const start = async (remainingMs: number) => {
        const nowMs = systemClock.wall() - yearMs + remainingMs
        const tls = createSelfSignedCertificate(['127.0.0.1'], { nowMs, serial: Buffer.of(1) })
        await writeFile(file, tls.cert)
        return resources.own(await startServer({ port, tls }))
      }
      const server = await start(weekMs)
      const byHand = async () => {
        await server.stop()
        await start(yearMs)
        return undefined
      }
      return {
        flags: [...endpointFlags(`https://127.0.0.1:${server.port}`), `--cacert=${file}`],
        fixManually: byHand,
      }
    },
  },
  {
    name: 'an unknown authority',
    get: 'unknownAuthority',
    doctor: 'unknownAuthority',
    async setUp(resources) {
      const tls = { cert: await pem('server.crt'), key: await pem('server.key') }
      const { port } = resources.own(await startServer({ tls }))
      return {
        flags: endpointFlags(`https://127.0.0.1:${port}`),
        fill: { '--cacert': tlsFixture('ca.crt') },
      }
    },
  },
  {
    name: 'an expired certificate',
    get: 'expired',
    doctor: 'expired',
    setUp: withCertificate('server-expired'),
  },
  {
    name: 'a certificate that is not yet valid',
    get: 'notYetValid',
    doctor: 'notYetValid',
    async setUp(resources) {
      const nowMs = systemClock.wall() + 30 * 24 * 3_600_000
      const tls = createSelfSignedCertificate(['127.0.0.1'], { nowMs, serial: Buffer.of(1) })
      const { port } = resources.own(await startServer({ tls }))
      const file = path.join(await resources.dir(), 'server.crt')
      await writeFile(file, tls.cert)
      const flags = [...endpointFlags(`https://127.0.0.1:${port}`), `--cacert=${file}`]
      return { flags, skipRemedyReason: 'the clock of this machine is for all its programs' }
    },
  },
  {
    name: 'a certificate for another name',
    get: 'wrongName',
    doctor: 'wrongName',
    setUp: async (resources) => {
      const { flags } = await withCertificate('server-other-name', 'localhost')(resources)
      return { flags, lookup: toLoopback }
    },
  },
  {
    name: 'a server name that the certificate does not list',
    get: 'wrongServerName',
    doctor: 'wrongName',
    setUp: async (resources) => {
      const { flags } = await withCertificate('server-other-name')(resources)
      return { flags: [...flags, '--tls-server-name=wrong.example'] }
    },
  },
  {
    name: 'a forward proxy that is down',
    get: 'proxyDown',
    waits: true,
    doctor: 'proxyDown',
    setUp: withWrongProxy(async () => `socks5://${await deadEndpoint()}`),
  },
  {
    name: 'an HTTP proxy that is given as a SOCKS proxy',
    get: 'notProxy',
    waits: true,
    doctor: 'notProxy',
    setUp: withWrongProxy(
      async (resources) => `socks5://127.0.0.1:${resources.own(await startConnectProxy()).port}`,
    ),
  },
  {
    name: 'a forward proxy that needs a login',
    get: 'proxyLoginFailed',
    doctor: 'proxyLoginFailed',
    setUp: withWrongProxy(async (_resources, proxyName) => proxyName),
  },
  {
    name: 'a forward proxy whose target is down',
    get: 'proxyTargetFailed',
    waits: true,
    doctor: 'proxyTargetFailed',
    async setUp(resources) {
      const proxy = resources.own(await startSocksProxy())
      const [port = 0] = await freePorts(1)
      return {
        flags: [...endpointFlags(`127.0.0.1:${port}`), `--proxy-url=${proxy.url}`],
        fixManually: async () => void resources.own(await startServer({ port })),
      }
    },
  },
  {
    name: 'a certificate without names',
    get: 'noNames',
    doctor: 'noNames',
    setUp: withCertificate('server-no-names', 'localhost'),
  },
  {
    name: 'a certificate for clients',
    get: 'wrongPurpose',
    doctor: 'wrongPurpose',
    setUp: withCertificate('client-only'),
  },
  {
    name: 'no client certificate although one is required',
    get: 'certificateMissing',
    doctor: 'certificateMissing',
    setUp: withFiles({}, validClientFlags),
  },
  {
    name: 'a client certificate of another authority',
    get: 'certificateRefused',
    doctor: 'certificateRefused',
    setUp: withFiles(
      { '--cert': tlsFixture('members/one.crt'), '--key': tlsFixture('members/key.pem') },
      validClientFlags,
    ),
  },
  {
    name: 'a client certificate that has expired',
    get: 'ownExpired',
    doctor: 'ownExpired',
    setUp: withFiles(
      { '--cert': tlsFixture('chain/server-expired.crt'), '--key': tlsFixture('chain/server.key') },
      validClientFlags,
    ),
  },
  {
    name: 'a file that is not there',
    get: 'missingFile',
    code: 128,
    doctor: 'missingFile',
    setUp: withFiles(
      { '--cert': '/nonexistent/client.crt', '--key': clientKey ?? '' },
      validClientFlags,
    ),
  },
  {
    name: 'a file without read permission',
    isUnprivileged: true,
    get: 'unreadableFile',
    code: 128,
    doctor: 'unreadableFile',
    async setUp(resources) {
      const file = path.join(await resources.dir(), 'ca.crt')
      await copyFile(tlsFixture('ca.crt'), file)
      await chmod(file, 0o600)
      const byHand = async () => {
        await chmod(file, 0o644)
        return undefined
      }
      const { port } = resources.own(
        await startServer({ tls: { cert: await pem('server.crt'), key: await pem('server.key') } }),
      )
      const flags = [...endpointFlags(`https://127.0.0.1:${port}`), `--cacert=${file}`]
      return { flags, fixManually: byHand }
    },
  },
  {
    name: 'a key in the place of a certificate',
    get: 'unfitFile',
    code: 128,
    doctor: 'unfitFile',
    setUp: withFiles({ '--cert': clientKey ?? '', '--key': clientKey ?? '' }, validClientFlags),
  },
  {
    name: 'a certificate in the place of its key',
    get: 'noKeyInFile',
    code: 128,
    doctor: 'noKeyInFile',
    setUp: withFiles({ '--cert': clientCert ?? '', '--key': clientCert ?? '' }, validClientFlags),
  },
  {
    name: 'the key of another certificate',
    get: 'keyOfAnother',
    code: 128,
    doctor: 'keyOfAnother',
    setUp: withFiles(
      { '--cert': clientCert ?? '', '--key': tlsFixture('server.key') },
      validClientFlags,
    ),
  },
  {
    name: 'a certificate without its key',
    get: 'noKey',
    code: 128,
    doctor: 'noKey',
    setUp: withFiles({ '--cert': clientCert ?? '' }, { '--key': clientKey ?? '' }),
  },
  {
    name: 'a key without its certificate',
    get: 'noCertificate',
    code: 128,
    doctor: 'noCertificate',
    setUp: withFiles({ '--key': clientKey ?? '' }, validClientFlags),
  },
  {
    name: 'an encrypted key',
    needs: needsOpenssl,
    get: 'keyEncrypted',
    code: 128,
    doctor: 'keyEncrypted',
    async setUp(resources) {
      const key = await encryptedKey(await resources.dir())
      const wrongFlags = { '--cert': clientCert ?? '', '--key': key }
      return withFiles(wrongFlags, { '--key': `${key}.plain` })(resources)
    },
  },
]
