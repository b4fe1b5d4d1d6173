// place-situations.ts: everything that can be wrong on the way to a server: its name, its port, its
// certificate, and what else may answer there.
import { chmod, copyFile, writeFile } from 'node:fs/promises'
import http from 'node:http'
import https from 'node:https'
import net from 'node:net'
import path from 'node:path'
import { systemClock } from '../../../src/platform/clock.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { createSelfSigned } from '../../../src/server/tls/self-signed.js'
import type { Surroundings } from '../../cli/framework/run.js'
import { freePorts } from '../../support/free-ports.js'
import { tlsFixture } from '../../support/tls-fixture.js'
import { startFakeServer } from '../fake-server.js'
import { at, pem, type Scene, type Scenery, type Situation } from './scene.js'

/** The remedy names a place that only the user knows. */
const elsewhere = async (scene: Scene, flags: readonly string[]): Promise<Scenery> => ({
  flags,
  fill: { '--endpoints': await scene.home() },
})

/** An alert of TLS 1.2. */
const handshakeFailure = Buffer.of(21, 3, 3, 0, 2, 2, 40)

const yearMs = 365 * 24 * 3_600_000

/** What is said to a client that says anything. */
const saying = (answer: string | Buffer) => (socket: net.Socket) => {
  socket.once('data', () => socket.end(answer))
}

/** A real one knows requests by their length, and hangs up on others without a word. */
function postgres(socket: net.Socket): void {
  socket.once('data', (hello) => socket.end(hello.readUInt32BE(0) === 8 ? 'N' : ''))
}

async function deadEndpoint(): Promise<string> {
  const [port] = await freePorts(1)
  return `127.0.0.1:${port}`
}

/** Fails as the machine's lookup does; nobody is asked. */
const lookupFails = (code: string): NonNullable<Surroundings['lookup']> => {
  return (host, _options, callback) => {
    callback(Object.assign(new Error(`getaddrinfo ${code} ${host}`), { code }), '')
  }
}

const toLoopback: NonNullable<Surroundings['lookup']> = (_host, options, callback) => {
  if (options.all) callback(null, [{ address: '127.0.0.1', family: 4 }])
  else callback(null, '127.0.0.1', 4)
}

/** A server of HTTP/1.1 with these pages. */
const pages = (scene: Scene, found: (path: string) => [number, string]): Promise<string> =>
  scene.listening(
    http.createServer((request, response) => {
      const [status, body] = found(request.url ?? '')
      response.writeHead(status).end(body)
    }),
  )

const version = '{"etcdserver":"3.6.4","etcdcluster":"3.6.0"}'

/**
 * A server with one of the certificates below fixtures/tls; the client trusts its authority. By
 * hand it gets a good one.
 */
function withCertificate(name: string, host = '127.0.0.1') {
  return async (scene: Scene): Promise<Scenery> => {
    const key = await pem('chain/server.key')
    const start = async (cert: string, port = 0) => {
      const certs = await pem(`chain/${cert}.crt`, 'chain/intermediate.crt')
      return scene.own(await startServer({ port, tls: { cert: certs, key } }))
    }
    const server = await start(name)
    const { port } = server
    return {
      flags: [...at(`https://${host}:${port}`), `--cacert=${tlsFixture('chain/root.crt')}`],
      async byHand() {
        await server.stop()
        await start('server', port)
        return undefined
      },
    }
  }
}

/** A server that wants certificates of the test authority. */
async function strictServer(scene: Scene): Promise<readonly string[]> {
  const ca = await pem('ca.crt')
  const tls = { cert: await pem('server.crt'), key: await pem('server.key'), ca }
  const { port } = scene.own(await startServer({ tls: { ...tls, requireClientCert: true } }))
  return [...at(`https://127.0.0.1:${port}`), `--cacert=${tlsFixture('ca.crt')}`]
}

const [clientCert, clientKey] = ['client.crt', 'client.key'].map(tlsFixture)
const own = { '--cert': clientCert ?? '', '--key': clientKey ?? '' }

/** Files for TLS as they are given, and as they should have been. */
const withFiles = (given: Record<string, string>, fill: Record<string, string>) => {
  return async (scene: Scene): Promise<Scenery> => {
    const flags = Object.entries(given).map(([name, file]) => `${name}=${file}`)
    return { flags: [...(await strictServer(scene)), ...flags], fill }
  }
}

/** An encrypted copy of a key; its passphrase is `secret`. */
async function encryptedKey(dir: string): Promise<string> {
  const { createPrivateKey } = await import('node:crypto')
  const file = path.join(dir, 'client key.pem')
  const settings = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' }
  const text = createPrivateKey(await pem('client.key')).export(settings as never)
  await writeFile(file, text)
  return file
}

export const placeSituations: readonly Situation[] = [
  {
    name: 'an endpoint without a port',
    get: 'badEndpoint',
    doctor: 'badEndpoint',
    setUp: (scene) => elsewhere(scene, at('127.0.0.1')),
  },
  {
    name: 'a name that does not exist',
    get: 'noSuchHost',
    waits: true,
    doctor: 'noSuchHost',
    setUp: async (scene) => ({
      ...(await elsewhere(scene, at('etcd.example:2379'))),
      lookup: lookupFails('ENOTFOUND'),
    }),
  },
  {
    name: 'no name server',
    get: 'noNameServer',
    waits: true,
    doctor: 'noNameServer',
    setUp: async (scene) => ({
      ...(await elsewhere(scene, at('etcd.example:2379'))),
      lookup: lookupFails('EAI_AGAIN'),
    }),
  },
  {
    name: 'a socket that is not there',
    get: 'noSocket',
    waits: true,
    doctor: 'noSocket',
    setUp: (scene) => elsewhere(scene, at('unix:///nonexistent/etcd.sock')),
  },
  {
    name: 'a socket for others',
    isNobody: true,
    get: 'forbidden',
    doctor: 'forbidden',
    async setUp(scene) {
      const file = path.join(await scene.dir(), 'etcd.sock')
      const { port } = scene.own(await startServer())
      const passOn = (socket: net.Socket) =>
        socket.pipe(net.connect(port, '127.0.0.1')).pipe(socket)
      await scene.listening(net.createServer(passOn), file)
      await chmod(file, 0o600)
      return {
        flags: at(`unix://${file}`),
        byHand: async () => void (await chmod(file, 0o666)),
      }
    },
  },
  {
    name: 'nothing that listens',
    get: 'refused',
    waits: true,
    doctor: 'refused',
    setUp: async (scene) => elsewhere(scene, at(await deadEndpoint())),
  },
  {
    name: 'a server that has stopped',
    get: 'refused',
    waits: true,
    doctor: 'refused',
    async setUp(scene) {
      const endpoint = await deadEndpoint()
      const port = Number(endpoint.split(':')[1])
      const byHand = async () => void scene.own(await startServer({ port }))
      return { flags: at(endpoint), byHand: async () => void (await byHand()) }
    },
  },
  {
    name: 'a port that accepts and never answers',
    get: 'silent',
    waits: true,
    doctor: 'silent',
    setUp: async (scene) => elsewhere(scene, at(await scene.port(() => {}))),
  },
  {
    name: 'a port that hangs up',
    get: 'hungUp',
    waits: true,
    doctor: 'hungUp',
    setUp: async (scene) => elsewhere(scene, at(await scene.port((socket) => socket.end()))),
  },
  {
    name: 'a web server',
    get: 'otherService',
    doctor: 'otherService',
    setUp: async (scene) => elsewhere(scene, at(await pages(scene, () => [200, 'hello']))),
  },
  {
    name: 'an SSH server',
    get: 'otherService',
    doctor: 'otherService',
    setUp: async (scene) =>
      elsewhere(scene, at(await scene.port((socket) => socket.write('SSH-2.0-OpenSSH_9.2\r\n')))),
  },
  {
    name: 'PostgreSQL',
    get: 'otherService',
    doctor: 'otherService',
    setUp: async (scene) => elsewhere(scene, at(await scene.port(postgres))),
  },
  {
    name: 'Redis',
    get: 'otherService',
    doctor: 'otherService',
    setUp: async (scene) =>
      elsewhere(scene, at(await scene.port(saying("-ERR unknown command 'PRI'\r\n")))),
  },
  {
    name: 'the port for other members',
    get: 'peerPort',
    doctor: 'peerPort',
    async setUp(scene) {
      const clientURLs = [await scene.home()]
      const found = (url: string): [number, string] =>
        url === '/members' ? [200, JSON.stringify([{ clientURLs }])] : [200, version]
      return { flags: at(await pages(scene, found)) }
    },
  },
  {
    name: 'a proxy that speaks HTTP/1.1 to clients',
    get: 'httpProxy',
    doctor: 'httpProxy',
    async setUp(scene) {
      const found = (url: string): [number, string] =>
        url === '/version' ? [200, version] : [404, '404 page not found\n']
      return elsewhere(scene, at(await pages(scene, found)))
    },
  },
  {
    name: 'a proxy whose server is gone',
    get: 'badGateway',
    waits: true,
    doctor: 'badGateway',
    async setUp(scene) {
      const proxy = await pages(scene, () => [502, '<h1>502 Bad Gateway</h1>'])
      const start = async () => ({ flags: at(await scene.home()) })
      return { flags: at(proxy), byHand: start }
    },
  },
  {
    name: 'a proxy that speaks TLS and HTTP/1.1',
    get: 'noHttp2OverTls',
    doctor: 'noHttp2OverTls',
    async setUp(scene) {
      const tls = { cert: await pem('server.crt'), key: await pem('server.key') }
      const proxy = await scene.listening(https.createServer(tls))
      return elsewhere(scene, [...at(`https://${proxy}`), `--cacert=${tlsFixture('ca.crt')}`])
    },
  },
  {
    name: 'gRPC that is not etcd',
    get: 'notEtcd',
    doctor: 'notEtcd',
    setUp: async (scene) => elsewhere(scene, at(scene.own(await startFakeServer({})).endpoint)),
  },
  {
    name: 'https to a server without TLS',
    get: 'speaksPlain',
    doctor: 'speaksPlain',
    async setUp(scene) {
      const { port } = scene.own(await startServer())
      return { flags: at(`https://127.0.0.1:${port}`) }
    },
  },
  {
    name: 'http to a server with TLS',
    get: 'speaksTls',
    doctor: 'speaksTls',
    async setUp(scene) {
      const tls = { cert: await pem('server.crt'), key: await pem('server.key') }
      const { port } = scene.own(await startServer({ tls }))
      return { flags: [...at(`http://127.0.0.1:${port}`), `--cacert=${tlsFixture('ca.crt')}`] }
    },
  },
  {
    name: 'no version of TLS in common',
    get: 'tlsFailed',
    doctor: 'tlsFailed',
    setUp: async (scene) =>
      elsewhere(scene, at(`https://${await scene.port(saying(handshakeFailure))}`)),
  },
  {
    name: 'a certificate that runs out next week',
    get: undefined,
    doctor: 'expiresSoon',
    isWarning: true,
    async setUp(scene) {
      const weekMs = 7 * 24 * 3_600_000
      const file = path.join(await scene.dir(), 'server.crt')
      const start = async (leftMs: number, port = 0) => {
        const nowMs = systemClock.wall() - yearMs + leftMs
        const tls = createSelfSigned(['127.0.0.1'], { nowMs, serial: Buffer.of(1) })
        await writeFile(file, tls.cert)
        return scene.own(await startServer({ port, tls }))
      }
      const server = await start(weekMs)
      const byHand = async () => {
        await server.stop()
        await start(yearMs, server.port)
        return undefined
      }
      return { flags: [...at(`https://127.0.0.1:${server.port}`), `--cacert=${file}`], byHand }
    },
  },
  {
    name: 'an unknown authority',
    get: 'unknownAuthority',
    doctor: 'unknownAuthority',
    async setUp(scene) {
      const tls = { cert: await pem('server.crt'), key: await pem('server.key') }
      const { port } = scene.own(await startServer({ tls }))
      return { flags: at(`https://127.0.0.1:${port}`), fill: { '--cacert': tlsFixture('ca.crt') } }
    },
  },
  {
    name: 'an expired certificate',
    get: 'expired',
    doctor: 'expired',
    setUp: withCertificate('server-expired'),
  },
  {
    name: 'a certificate that the clock is behind',
    get: 'notYetValid',
    doctor: 'notYetValid',
    async setUp(scene) {
      const nowMs = systemClock.wall() + 30 * 24 * 3_600_000
      const tls = createSelfSigned(['127.0.0.1'], { nowMs, serial: Buffer.of(1) })
      const { port } = scene.own(await startServer({ tls }))
      const file = path.join(await scene.dir(), 'server.crt')
      await writeFile(file, tls.cert)
      const flags = [...at(`https://127.0.0.1:${port}`), `--cacert=${file}`]
      return { flags, untried: 'the clock of this machine is for all its programs' }
    },
  },
  {
    name: 'a certificate for another name',
    get: 'wrongName',
    doctor: 'wrongName',
    setUp: async (scene) => {
      const { flags } = await withCertificate('server-other-name', 'localhost')(scene)
      return { flags, lookup: toLoopback }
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
    name: 'no client certificate where one is asked for',
    get: 'certificateMissing',
    doctor: 'certificateMissing',
    setUp: withFiles({}, own),
  },
  {
    name: 'a client certificate of another authority',
    get: 'certificateRefused',
    doctor: 'certificateRefused',
    setUp: withFiles(
      { '--cert': tlsFixture('members/one.crt'), '--key': tlsFixture('members/key.pem') },
      own,
    ),
  },
  {
    name: 'a client certificate that has expired',
    get: 'ownExpired',
    doctor: 'ownExpired',
    setUp: withFiles(
      { '--cert': tlsFixture('chain/server-expired.crt'), '--key': tlsFixture('chain/server.key') },
      own,
    ),
  },
  {
    name: 'a file that is not there',
    get: 'missingFile',
    code: 128,
    doctor: 'missingFile',
    setUp: withFiles({ '--cert': '/nonexistent/client.crt', '--key': clientKey ?? '' }, own),
  },
  {
    name: 'a file for others',
    isNobody: true,
    get: 'unreadableFile',
    code: 128,
    doctor: 'unreadableFile',
    async setUp(scene) {
      const file = path.join(await scene.dir(), 'ca.crt')
      await copyFile(tlsFixture('ca.crt'), file)
      await chmod(file, 0o600)
      const byHand = async () => {
        await chmod(file, 0o644)
        return undefined
      }
      const { port } = scene.own(
        await startServer({ tls: { cert: await pem('server.crt'), key: await pem('server.key') } }),
      )
      const flags = [...at(`https://127.0.0.1:${port}`), `--cacert=${file}`]
      return { flags, byHand }
    },
  },
  {
    name: 'a key in the place of a certificate',
    get: 'unfitFile',
    code: 128,
    doctor: 'unfitFile',
    setUp: withFiles({ '--cert': clientKey ?? '', '--key': clientKey ?? '' }, own),
  },
  {
    name: 'a certificate in the place of its key',
    get: 'noKeyInFile',
    code: 128,
    doctor: 'noKeyInFile',
    setUp: withFiles({ '--cert': clientCert ?? '', '--key': clientCert ?? '' }, own),
  },
  {
    name: 'the key of another certificate',
    get: 'keyOfAnother',
    code: 128,
    doctor: 'keyOfAnother',
    setUp: withFiles({ '--cert': clientCert ?? '', '--key': tlsFixture('server.key') }, own),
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
    setUp: withFiles({ '--key': clientKey ?? '' }, own),
  },
  {
    name: 'an encrypted key',
    get: 'keyEncrypted',
    code: 128,
    doctor: 'keyEncrypted',
    async setUp(scene) {
      const key = await encryptedKey(await scene.dir())
      const given = { '--cert': clientCert ?? '', '--key': key }
      return withFiles(given, { '--key': `${key}.plain` })(scene)
    },
  },
]
