// Tests TLS between members: two members that connect with several kinds of certificates, and a
// member that has no certificate.
import { copyFile, readFile } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import tls from 'node:tls'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { systemFiles } from '../../src/platform/files/files.js'
import { PutRequest, RangeRequest, RangeResponse } from '../../src/protocol/etcd/gen/rpc.js'
import { resolveServerConfig, type ServerConfig } from '../../src/server/config.js'
import { getMembers } from '../../src/server/peer/client.js'
import type { PeerTls } from '../../src/server/peer/peer-url.js'
import { createSystemPlatform } from '../../src/server/platform.js'
import { type Server, startServer } from '../../src/server/server.js'
import { createAdmission } from '../../src/server/tls/admission.js'
import { testDir } from '../support/disks/test-dirs.js'
import { openPlainChannel } from '../support/network/open-plain-channel.js'
import { eventually } from '../support/servers/cluster.js'
import { freePorts } from '../support/servers/real-etcd.js'
import { startTestMember } from './peer/test-members.js'

const fixtures = path.join(import.meta.dirname, '../../fixtures/tls')
const identity = {
  peerCertFile: path.join(fixtures, 'server.crt'),
  peerKeyFile: path.join(fixtures, 'server.key'),
  peerTrustedCaFile: path.join(fixtures, 'ca.crt'),
}

let dir: string
const running: Server[] = []

beforeEach(() => {
  dir = testDir()
})
afterEach(() => Promise.all(running.splice(0).map((server) => server.close())))

async function start(settings: Partial<ServerConfig>): Promise<Server> {
  const config = resolveServerConfig({ listenClientUrls: ['http://127.0.0.1:0'], ...settings })
  const server = await startServer(
    config,
    createSystemPlatform('error', () => {}),
  )
  running.push(server)
  return server
}

const memberFixture = (name: string): string => path.join(fixtures, 'members', name)
const certSettingsFor = (name: string): Partial<ServerConfig> => ({
  peerCertFile: memberFixture(`${name}.crt`),
  peerKeyFile: memberFixture('key.pem'),
  peerTrustedCaFile: memberFixture('ca.crt'),
})

/** Starts a two-member cluster in which each member has its own settings. */
async function startPair(settings: readonly Partial<ServerConfig>[]): Promise<Server[]> {
  const urls = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`)
  const initialCluster = urls.map((url, at) => `m${at}=${url}`).join(',')
  const starting = urls.map((url, at) =>
    start({
      ...settings[at],
      name: `m${at}`,
      dataDir: path.join(dir, `m${at}`),
      initialCluster,
      unsafeNoFsync: true,
      listenPeerUrls: [url],
      initialAdvertisePeerUrls: [url],
    }),
  )
  return Promise.all(starting)
}

test.each<[string, Partial<ServerConfig>[]]>([
  ['certificates', [identity, identity]],
  [
    'mutually allowed common names',
    ['one', 'two'].map((name) => ({ ...certSettingsFor(name), peerCertAllowedCn: 'one, two' })),
  ],
  [
    'separate client certificates',
    ['one', 'two'].map((name) => ({
      ...certSettingsFor(name),
      peerClientCertFile: memberFixture('stranger.crt'),
      peerClientKeyFile: memberFixture('key.pem'),
      peerCertAllowedHostname: ['localhost'],
    })),
  ],
  ['certificates of their own', [{ peerAutoTls: true }, { peerAutoTls: true }]],
])(
  'members with %s form a cluster, and a write to one can be read from the other',
  async (_, settings) => {
    const [first, second] = (await startPair(settings)).map(channelTo)
    const put = PutRequest.fromPartial({ key: Buffer.from('k'), value: Buffer.from('v') })
    await first?.unary('/etcdserverpb.KV/Put', PutRequest.encode(put).finish())
    const range = RangeRequest.encode(RangeRequest.fromPartial({ key: Buffer.from('k') })).finish()
    const response = await second?.unary('/etcdserverpb.KV/Range', range)
    const { kvs } = RangeResponse.decode(response ?? Buffer.alloc(0))
    expect(kvs.map(({ value }) => value.toString())).toEqual(['v'])
    await Promise.all([first?.close(), second?.close()])
  },
)

test('does not talk to a dialed member whose certificate name is not allowed, even if that member accepts the connection', async () => {
  await using one = await startTestMember({
    id: 1n,
    scheme: 'https',
    listen: { host: '127.0.0.1', port: 0, tls: await readCertAndKey('stranger') },
  })
  const admission = await createAdmission(
    { commonNames: ['one'], hostnames: [], crlFile: undefined, isAddressChecked: false },
    systemFiles,
  )
  const ca = await readFile(memberFixture('ca.crt'))
  const fetchMembers = (problem?: PeerTls['problem']) =>
    getMembers([one.url], { timeoutMs: 60_000, tls: { ca, ...(problem && { problem }) } })
  expect((await fetchMembers()).members).toEqual([])
  await expect(fetchMembers(admission?.problem)).rejects.toThrow(
    'client certificate authentication failed',
  )
})

const readCertAndKey = async (name: string) => ({
  cert: await readFile(memberFixture(`${name}.crt`)),
  key: await readFile(memberFixture('key.pem')),
})

test('a renewed certificate is presented on new connections to other members', async () => {
  const certFile = path.join(dir, 'own.crt')
  await copyFile(memberFixture('one.crt'), certFile)
  const presentedNames: string[] = []
  // To the dialing member this looks like a peer, but it never responds.
  const other = tls.createServer(
    {
      cert: await readFile(memberFixture('two.crt')),
      key: await readFile(memberFixture('key.pem')),
      ca: await readFile(memberFixture('ca.crt')),
      requestCert: true,
      rejectUnauthorized: true,
    },
    (socket) => {
      presentedNames.push(String(socket.getPeerCertificate().subject.CN))
      socket.on('error', () => {}).destroy()
    },
  )
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve))
  const { port } = other.address() as AddressInfo
  const [ownPort = 0] = await freePorts(1)
  const url = `https://127.0.0.1:${ownPort}`
  const stop = new AbortController()
  const starting = startServer(
    resolveServerConfig({
      ...certSettingsFor('one'),
      peerCertFile: certFile,
      name: 'm0',
      dataDir: path.join(dir, 'm0'),
      listenClientUrls: ['http://127.0.0.1:0'],
      listenPeerUrls: [url],
      initialAdvertisePeerUrls: [url],
      initialCluster: `m0=${url},m1=https://127.0.0.1:${port}`,
    }),
    createSystemPlatform('error', () => {}),
    { signal: stop.signal },
  )
  const ended = expect(starting).rejects.toThrow('server startup was aborted')
  await eventually('a first visit', async () => presentedNames.includes('one') || undefined)
  await copyFile(memberFixture('two.crt'), certFile)
  await eventually('the new certificate', async () => presentedNames.at(-1) === 'two' || undefined)
  stop.abort()
  await ended
  other.close()
})

test('an https peer URL without a certificate is rejected at startup', async () => {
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
