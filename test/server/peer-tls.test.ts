// peer-tls.test.ts: two members that meet over TLS, by certificates of several kinds, and one that
// has none.
import { copyFile, mkdtemp, readFile, rm } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import tls from 'node:tls'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { systemFiles } from '../../src/platform/files.js'
import { PutRequest, RangeRequest, RangeResponse } from '../../src/protocol/etcd/gen/rpc.js'
import { type ServerConfig, serverConfig } from '../../src/server/config.js'
import { getMembers } from '../../src/server/peer/client.js'
import type { PeerTls } from '../../src/server/peer/peer-url.js'
import { systemPlatform } from '../../src/server/platform.js'
import { type Server, startServer } from '../../src/server/server.js'
import { newAdmission } from '../../src/server/tls/admission.js'
import { eventually } from '../support/cluster.js'
import { openPlainChannel } from '../support/open-plain-channel.js'
import { freePorts } from '../support/real-etcd.js'
import { startEnd } from './peer/ends.js'

const fixtures = path.join(import.meta.dirname, '../../fixtures/tls')
const identity = {
  peerCertFile: path.join(fixtures, 'server.crt'),
  peerKeyFile: path.join(fixtures, 'server.key'),
  peerTrustedCaFile: path.join(fixtures, 'ca.crt'),
}

let dir: string
const running: Server[] = []

beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'peer-tls-'))
})
afterEach(async () => {
  await Promise.all(running.splice(0).map((server) => server.close()))
  await rm(dir, { recursive: true, force: true })
})

async function start(given: Partial<ServerConfig>): Promise<Server> {
  const config = serverConfig({ listenClientUrls: ['http://127.0.0.1:0'], ...given })
  const server = await startServer(
    config,
    systemPlatform('error', () => {}),
  )
  running.push(server)
  return server
}

const members = (name: string): string => path.join(fixtures, 'members', name)
const named = (name: string): Partial<ServerConfig> => ({
  peerCertFile: members(`${name}.crt`),
  peerKeyFile: members('key.pem'),
  peerTrustedCaFile: members('ca.crt'),
})

/** Two members, each with its settings, that have to find each other. */
async function startPair(settings: readonly Partial<ServerConfig>[]): Promise<Server[]> {
  const urls = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`)
  const initialCluster = urls.map((url, at) => `m${at}=${url}`).join(',')
  const starting = urls.map((url, at) =>
    start({
      ...settings[at],
      name: `m${at}`,
      dataDir: path.join(dir, `m${at}`),
      initialCluster,
      listenPeerUrls: [url],
      initialAdvertisePeerUrls: [url],
    }),
  )
  return Promise.all(starting)
}

test.each<[string, Partial<ServerConfig>[]]>([
  ['certificates', [identity, identity]],
  [
    'names that both allow',
    ['one', 'two'].map((name) => ({ ...named(name), peerCertAllowedCn: 'one, two' })),
  ],
  [
    'other certificates for dialling',
    ['one', 'two'].map((name) => ({
      ...named(name),
      peerClientCertFile: members('stranger.crt'),
      peerClientKeyFile: members('key.pem'),
      peerCertAllowedHostname: ['localhost'],
    })),
  ],
  ['certificates of their own', [{ peerAutoTls: true }, { peerAutoTls: true }]],
])(
  'members with %s form a cluster, and each reads what went through the other',
  async (_, settings) => {
    const [first, second] = (await startPair(settings)).map(channelTo)
    const put = PutRequest.fromPartial({ key: Buffer.from('k'), value: Buffer.from('v') })
    await first?.unary('/etcdserverpb.KV/Put', PutRequest.encode(put).finish())
    const range = RangeRequest.encode(RangeRequest.fromPartial({ key: Buffer.from('k') })).finish()
    const answer = await second?.unary('/etcdserverpb.KV/Range', range)
    const { kvs } = RangeResponse.decode(answer ?? Buffer.alloc(0))
    expect(kvs.map(({ value }) => value.toString())).toEqual(['v'])
    await Promise.all([first?.close(), second?.close()])
  },
)

test('a member that may not be dialled by its name is not talked to, though it lets others in', async () => {
  await using one = await startEnd({
    id: 1n,
    scheme: 'https',
    listen: { host: '127.0.0.1', port: 0, tls: await pairOf('stranger') },
  })
  const admission = await newAdmission(
    { commonNames: ['one'], hostnames: [], crlFile: undefined, isAddressChecked: false },
    systemFiles,
  )
  const ca = await readFile(members('ca.crt'))
  const ask = (problem?: PeerTls['problem']) =>
    getMembers([one.url], { timeoutMs: 60_000, tls: { ca, ...(problem && { problem }) } })
  expect((await ask()).members).toEqual([])
  await expect(ask(admission?.problem)).rejects.toThrow('client certificate authentication failed')
})

const pairOf = async (name: string) => ({
  cert: await readFile(members(`${name}.crt`)),
  key: await readFile(members('key.pem')),
})

test('a certificate that is renewed is shown to members that are dialled from then on', async () => {
  const own = path.join(dir, 'own.crt')
  await copyFile(members('one.crt'), own)
  const shown: string[] = []
  // Another member as far as the dialling one can tell; it never answers.
  const other = tls.createServer(
    {
      cert: await readFile(members('two.crt')),
      key: await readFile(members('key.pem')),
      ca: await readFile(members('ca.crt')),
      requestCert: true,
      rejectUnauthorized: true,
    },
    (socket) => {
      shown.push(String(socket.getPeerCertificate().subject.CN))
      socket.on('error', () => {}).destroy()
    },
  )
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve))
  const { port } = other.address() as AddressInfo
  const [ownPort = 0] = await freePorts(1)
  const url = `https://127.0.0.1:${ownPort}`
  const stop = new AbortController()
  const starting = startServer(
    serverConfig({
      ...named('one'),
      peerCertFile: own,
      name: 'm0',
      dataDir: path.join(dir, 'm0'),
      listenClientUrls: ['http://127.0.0.1:0'],
      listenPeerUrls: [url],
      initialAdvertisePeerUrls: [url],
      initialCluster: `m0=${url},m1=https://127.0.0.1:${port}`,
    }),
    systemPlatform('error', () => {}),
    { signal: stop.signal },
  )
  const ended = expect(starting).rejects.toThrow('given up')
  await eventually('a first visit', async () => shown.includes('one') || undefined)
  await copyFile(members('two.crt'), own)
  await eventually('the new certificate', async () => shown.at(-1) === 'two' || undefined)
  stop.abort()
  await ended
  other.close()
})

test('an https peer URL without a certificate is refused at the start', async () => {
  const url = 'https://127.0.0.1:2380'
  const peer = { listenPeerUrls: [url], initialAdvertisePeerUrls: [url] }
  await expect(start({ ...peer, dataDir: path.join(dir, 'm') })).rejects.toThrow(
    '--listen-peer-urls: TLS needs --peer-cert-file and --peer-key-file, or --peer-auto-tls: ' +
      url,
  )
})

function channelTo({ endpoints }: Server) {
  const { port } = new URL(endpoints[0] ?? '')
  return openPlainChannel(Number(port))
}
