// Who may come in at the ports for clients and members, by certificate: the same names, revocations
// and addresses, tried at both ports of the bundled server and at those of a real etcd.
// Certificates that are replaced while the server runs count from the next connection on.
import { X509Certificate } from 'node:crypto'
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import https from 'node:https'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { TLSSocket } from 'node:tls'
import { describe, expect, test } from 'vitest'
import { parseServerSettings } from '../../src/cli/commands/server/flags.js'
import type { ServerConfig } from '../../src/server/config.js'
import { startEmbedded } from '../support/embedded.js'
import { describeWithEtcd, freePorts, startRealEtcd } from '../support/real-etcd.js'

const tls = path.join(import.meta.dirname, '../../fixtures/tls')
const member = (name: string): string => path.join(tls, 'members', name)

/** The certificates that try to come in, by the names of their files. */
const visitors = ['one', 'two', 'stranger', 'revoked', 'elsewhere'] as const
type Visitor = (typeof visitors)[number]

/** The serial number of what the port shows, or why the visitor was not served. */
async function visit(url: string, visitor: Visitor | 'nobody' | 'foreigner'): Promise<string> {
  const files = {
    nobody: [],
    foreigner: [path.join(tls, 'client.crt'), path.join(tls, 'client.key')],
  }[visitor as 'nobody'] ?? [member(`${visitor}.crt`), member('key.pem')]
  const [cert, key] = await Promise.all(files.map((file) => readFile(file)))
  return new Promise((resolve) => {
    const options = { rejectUnauthorized: false, agent: false, ...(cert && { cert, key }) }
    const request = https.get(`${url}/version`, options, (response) => {
      const { serialNumber } = (response.socket as TLSSocket).getPeerCertificate()
      response.resume().on('end', () => resolve(serialNumber))
    })
    request.on('error', () => resolve('refused'))
  })
}

async function admitted(url: string): Promise<Visitor[]> {
  const answers = await Promise.all(visitors.map((visitor) => visit(url, visitor)))
  return visitors.filter((_, at) => answers[at] !== 'refused')
}

const files = (prefix: '' | 'peer-'): string[] => [
  `--${prefix}cert-file=${member('one.crt')}`,
  `--${prefix}key-file=${member('key.pem')}`,
  `--${prefix}trusted-ca-file=${member('ca.crt')}`,
  `--${prefix}client-cert-auth=true`,
]

/** Flags for both ports, and who comes in at each. */
const rules: readonly {
  flags: readonly string[]
  atClientPort: readonly Visitor[]
  atPeerPort: readonly Visitor[]
  /** Flags that a real etcd 3.4 does not have. */
  isNew?: boolean
}[] = [
  {
    flags: ['--peer-cert-allowed-cn=one', `--client-crl-file=${member('revoked.crl')}`],
    atClientPort: ['one', 'two', 'stranger', 'elsewhere'],
    atPeerPort: ['one', 'revoked'],
  },
  {
    flags: [
      '--peer-cert-allowed-hostname=stranger.example',
      '--client-cert-allowed-hostname=stranger.example',
      `--peer-crl-file=${member('revoked.crl')}`,
    ],
    atClientPort: ['stranger'],
    atPeerPort: ['stranger'],
  },
  {
    flags: [
      '--peer-cert-allowed-cn=stranger,two',
      '--client-cert-allowed-hostname=192.0.2.1,stranger.example',
      '--peer-skip-client-san-verification',
      `--peer-crl-file=${member('revoked.crl.der')}`,
    ],
    atClientPort: ['stranger', 'elsewhere'],
    atPeerPort: ['two', 'stranger'],
    isNew: true,
  },
]

/** Both ports with TLS, as a user writes it. */
async function withPorts(flags: readonly string[]): Promise<{ urls: string[]; all: string[] }> {
  const [client = '', peer = ''] = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`)
  const listen = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`]
  const peers = [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`]
  const all = [...listen, ...peers, `--initial-cluster=default=${peer}`]
  return { urls: [client, peer], all: [...all, ...files(''), ...files('peer-'), ...flags] }
}

function configOf(flags: readonly string[]): Partial<ServerConfig> {
  const texts = new Map(
    flags.map((flag) => {
      const [, name = '', text = 'true'] = /^--([^=]+)=?(.*)$/.exec(flag) ?? []
      return [name, text || 'true'] as const
    }),
  )
  return parseServerSettings((name) => texts.get(name), { logLevel: 'info' }).overrides
}

describe.each(rules)('with $flags', ({ flags, atClientPort, atPeerPort, isNew }) => {
  test('some may come in', async () => {
    const { urls, all } = await withPorts(flags)
    await using server = await startEmbedded({ config: configOf(all) })
    expect(server.server.endpoints).toEqual([urls[0]])
    expect(await admitted(urls[0] ?? '')).toEqual(atClientPort)
    expect(await admitted(urls[1] ?? '')).toEqual(atPeerPort)
    for (const url of urls) {
      expect([await visit(url, 'nobody'), await visit(url, 'foreigner')]).toEqual([
        ...['refused', 'refused'],
      ])
    }
  })

  if (isNew) return
  describeWithEtcd('at a real etcd', () => {
    test('the same may', async () => {
      const { urls, all } = await withPorts(flags)
      await using _ = await startRealEtcd({ flags: all })
      expect(await admitted(urls[0] ?? '')).toEqual(atClientPort)
      expect(await admitted(urls[1] ?? '')).toEqual(atPeerPort)
    })
  })
})

test('files that are replaced count from the next connection on, when they fit together', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'renewed-'))
  try {
    const own = (name: string): string => path.join(dir, name)
    const put = (name: string, from: string): Promise<void> => copyFile(from, own(name))
    await put('server.crt', member('one.crt'))
    await put('server.key', member('key.pem'))
    await put('ca.crt', member('ca.crt'))
    await writeFile(own('crl'), await readFile(member('revoked.crl')))
    const { urls, all } = await withPorts([
      ...['', 'peer-'].flatMap((prefix) => [
        `--${prefix}cert-file=${own('server.crt')}`,
        `--${prefix}key-file=${own('server.key')}`,
        `--${prefix}trusted-ca-file=${own('ca.crt')}`,
        `--${prefix || 'client-'}crl-file=${own('crl')}`,
      ]),
    ])
    await using server = await startEmbedded({ config: configOf(all) })
    const shown = () => Promise.all(urls.map((url) => visit(url, 'two')))
    const serials = await Promise.all(['one', 'two'].map(serialOf))
    const [before = '', after = ''] = serials
    expect(await shown()).toEqual([before, before])

    // Half of a renewal, as it is on the disk for a moment.
    await put('server.key', path.join(tls, 'server.key'))
    expect(await shown()).toEqual([before, before])
    expect(server.log.join('')).toContain('is not the private key of')
    await put('server.key', member('key.pem'))
    await put('server.crt', member('two.crt'))
    expect(await shown()).toEqual([after, after])

    expect(await Promise.all(urls.map((url) => visit(url, 'revoked')))).toEqual([
      'refused',
      'refused',
    ])
    await put('ca.crt', path.join(tls, 'ca.crt'))
    expect(await shown()).toEqual(['refused', 'refused'])
    await put('ca.crt', member('ca.crt'))
    expect(await shown()).toEqual([after, after])

    // Nobody knows now who has been revoked.
    await writeFile(own('crl'), 'nothing')
    expect(await shown()).toEqual(['refused', 'refused'])
  } finally {
    await rm(dir, { recursive: true, force: true })
  }
})

const serialOf = async (name: string): Promise<string> =>
  new X509Certificate(await readFile(member(`${name}.crt`))).serialNumber
