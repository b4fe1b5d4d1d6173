// Tests which client certificates without the key usage digitalSignature a server accepts. OpenSSL
// reports the same error for most of these chains, whatever else is wrong with them.
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import net from 'node:net'
import tls from 'node:tls'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { ServerTls } from '../../../../src/protocol/grpc/address.js'
import { findChainProblem } from '../../../../src/protocol/grpc/tls/client-chain.js'
import { TlsAcceptor } from '../../../../src/protocol/grpc/tls/tls-acceptor.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { createIssuer, type Template } from '../../../support/network/issue-certificates.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import { repetitions } from '../../../support/runner/repetitions.js'

const { dir: folder, removeDir } = temporaryDir()
afterAll(removeDir)
const { issue, issueAuthority } = createIssuer(folder)

const read = (...files: string[]): string => files.map((it) => readFileSync(it, 'latin1')).join('')

let root: string

const issueLeaf = (issuer: string | undefined, template: Template = {}) =>
  issue({ ...template, keyUsage: 'keyEncipherment' }, issuer)

/** Returns a leaf and the intermediate CA that has issued it. */
function below(template: Template, issuer = root): string[] {
  const intermediate = issueAuthority(template, issuer)
  return [issueLeaf(intermediate), intermediate]
}

/** Starts a server. The result connects to it, and returns `accepted` or the logged reason. */
async function listen(settings: Partial<ServerTls> = {}) {
  let report: (outcome: string) => void
  const pair = { cert: read(tlsFixture('server.crt')), key: read(tlsFixture('server.key')) }
  const acceptor = new TlsAcceptor(
    { ...pair, ca: read(root), requireClientCert: true, ...settings },
    {
      protocols: ['h2'],
      handshakeTimeoutMs: 60_000,
      onOpen(socket) {
        report(socket.authorized ? 'accepted' : 'open without a user')
        socket.end('hello')
      },
      onRejected: (_socket, reason) => report(reason),
    },
  )
  const server = net.createServer((socket) => acceptor.accept(socket)).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address() as net.AddressInfo
  let session: Buffer | undefined
  return async (chain: string[], options: tls.ConnectionOptions = {}): Promise<string> => {
    const outcome = new Promise<string>((resolve) => {
      report = resolve
    })
    const own = { cert: read(...chain), key: read(`${chain[0]}.key`), session, ...options }
    const client = tls.connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...own })
    client.on('session', (it) => {
      session = it
    })
    client.on('error', () => undefined).resume()
    await new Promise((resolve) => client.on('close', resolve))
    return outcome
  }
}

const unknown = 'unknown authority'
/** The further text depends on the release of OpenSSL. */
const invalid = 'failed to verify client certificate'
const unverifiable = 'lacks the key usage digitalSignature'
const forServers: Template = { purpose: 'serverAuth' }

type Case = [name: string, createChain: () => string[], expected: string]

const cases: Case[] = [
  ['from the CA', () => [issueLeaf(root)], 'accepted'],
  ['from another CA, which it sends', () => below({}, issueLeaf(undefined)), unknown],
  ['without its intermediate CA', () => below({}).slice(0, 1), unknown],
  ['from another client', () => fromClient(), unknown],
  ['for servers', () => [issueLeaf(root, forServers)], 'incompatible key usage'],
  ['from a CA for servers', () => below(forServers), 'incompatible key usage'],
  [
    'with an unknown critical extension',
    () => [issueLeaf(root, { hasUnknownCriticalExtension: true })],
    unverifiable,
  ],
  [
    'from a CA with a name constraint',
    () => below({ permits: 'DNS:corp.test', hasNonCriticalConstraint: true }),
    unverifiable,
  ],
]

/** OpenSSL's own error is enough to reject most of these. */
const furtherCases: Case[] = [
  ["from a CA that has the CA's name", () => forgedChain(), invalid],
  ['that is self-signed', () => [issueLeaf(undefined)], unknown],
  ['that has expired', () => [issueLeaf(root, { days: -1 })], 'has expired'],
  ['from an expired CA', () => below({ days: -1 }), 'has expired'],
  ['from a CA that may not sign', () => below({ keyUsage: 'cRLSign' }), invalid],
  ['beyond a path length', () => beyondPathLength(), invalid],
]

/** Without a key identifier, only the signature shows that the trusted CA is not the issuer. */
function forgedChain(): string[] {
  const forged = issueAuthority({ name: 'root' })
  return [issueLeaf(forged, { omitsAuthorityKeyId: true })]
}

function fromClient(): string[] {
  const client = issue({ isAuthority: false }, root)
  return [issueLeaf(client), client]
}

function beyondPathLength(): string[] {
  const limited = issue({ isAuthority: true, pathLength: 0 }, root)
  return [...below({}, limited), limited]
}

describe('a client certificate without digitalSignature', () => {
  beforeAll(() => {
    root = issueAuthority({ name: 'root' })
  })

  test.each(repetitions({ always: cases, all: [...cases, ...furtherCases] }))(
    '%s',
    async (_name, createChain, expected) => {
      const connect = await listen()
      expect(await connect(createChain())).toContain(expected)
    },
  )

  test.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'is accepted with its intermediate CA, also if the client tries to resume a session of %s',
    async (maxVersion) => {
      const connect = await listen()
      const chain = below({})
      for (const _ of ['first', 'second'])
        expect(await connect(chain, { maxVersion })).toBe('accepted')
    },
  )

  test('reaches the further checks with its issuers, which may be revoked', async () => {
    const connect = await listen({
      refusal: async ({ certificate }) => certificate?.issuerCertificate?.subject,
    })
    expect(await connect(below({ name: 'revoked' }))).toBe('CN=revoked')
  })

  test('is checked without relying on the order in which OpenSSL finds errors', () => {
    const problemOf = (files: string[]) => {
      const chain = files.map((file) => new X509Certificate(read(file)))
      // The intermediate CAs are candidates, but only a root ends a chain.
      const [leaf, ...trusted] = [...chain, new X509Certificate(read(root))]
      return leaf && findChainProblem(leaf, { trusted, nowMs: Date.now() })
    }
    expect(problemOf([issueLeaf(root, { days: -1 })])).toContain('has expired')
    expect(problemOf([issueLeaf(root, { digest: 'sha1' })])).toContain(unverifiable)
    expect(problemOf(forgedChain())).toContain(unknown)
    expect(problemOf(beyondPathLength())).toContain('path length')
  })
})
