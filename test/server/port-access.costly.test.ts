// Tests certificate-based access control on the client and peer ports. The same allowed names,
// revocation lists and addresses are tried against the bundled server and a real etcd. Certificate
// files that are replaced at run time must apply from the next connection.
import { X509Certificate } from 'node:crypto'
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import https from 'node:https'
import path from 'node:path'
import type { TLSSocket } from 'node:tls'
import { describe, expect, test } from 'vitest'
import { parseServerSettings } from '../../src/cli/commands/server/flags.js'
import type { ServerConfig } from '../../src/server/config.js'
import { testDir } from '../support/disks/test-dirs.js'
import { skipWhen } from '../support/runner/skipping.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { isEtcdSince } from '../support/servers/etcd-version.js'
import { describeWithEtcd, freePorts, startRealEtcd } from '../support/servers/real-etcd.js'

const tls = path.join(import.meta.dirname, '../../fixtures/tls')
const memberFixture = (name: string): string => path.join(tls, 'members', name)

/** The client certificates that try to connect, by file name. */
const clientCerts = ['one', 'two', 'stranger', 'revoked', 'elsewhere'] as const
type ClientCert = (typeof clientCerts)[number]

/**
 * Returns the serial number of the server's certificate, or 'refused' if the connection was
 * rejected.
 */
async function tryConnect(
  url: string,
  clientCert: ClientCert | 'nobody' | 'foreigner',
): Promise<string> {
  const files = {
    nobody: [],
    foreigner: [path.join(tls, 'client.crt'), path.join(tls, 'client.key')],
  }[clientCert as 'nobody'] ?? [memberFixture(`${clientCert}.crt`), memberFixture('key.pem')]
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

async function acceptedCerts(url: string): Promise<ClientCert[]> {
  const results = await Promise.all(clientCerts.map((clientCert) => tryConnect(url, clientCert)))
  return clientCerts.filter((_, at) => results[at] !== 'refused')
}

const files = (prefix: '' | 'peer-'): string[] => [
  `--${prefix}cert-file=${memberFixture('one.crt')}`,
  `--${prefix}key-file=${memberFixture('key.pem')}`,
  `--${prefix}trusted-ca-file=${memberFixture('ca.crt')}`,
  `--${prefix}client-cert-auth=true`,
]

/** Flags for both ports, and the certificates that each port accepts with them. */
const rules: readonly {
  flags: readonly string[]
  atClientPort: readonly ClientCert[]
  atPeerPort: readonly ClientCert[]
  /** Whether the rule uses flags that only etcd 3.6 and later have. */
  needsNewerEtcd?: boolean
}[] = [
  {
    flags: ['--peer-cert-allowed-cn=one', `--client-crl-file=${memberFixture('revoked.crl')}`],
    atClientPort: ['one', 'two', 'stranger', 'elsewhere'],
    atPeerPort: ['one', 'revoked'],
  },
  {
    flags: [
      '--peer-cert-allowed-hostname=stranger.example',
      '--client-cert-allowed-hostname=stranger.example',
      `--peer-crl-file=${memberFixture('revoked.crl')}`,
    ],
    atClientPort: ['stranger'],
    atPeerPort: ['stranger'],
  },
  {
    flags: [
      '--peer-cert-allowed-cn=stranger,two',
      '--client-cert-allowed-hostname=192.0.2.1,stranger.example',
      '--peer-skip-client-san-verification',
      `--peer-crl-file=${memberFixture('revoked.crl.der')}`,
    ],
    atClientPort: ['stranger', 'elsewhere'],
    atPeerPort: ['two', 'stranger'],
    needsNewerEtcd: true,
  },
]

/**
 * Returns the command-line flags that enable TLS on both ports, followed by `flags`, and the URLs
 * of the ports.
 */
async function tlsFlagsForFreePorts(
  flags: readonly string[],
): Promise<{ urls: string[]; all: string[] }> {
  const [client = '', peer = ''] = (await freePorts(2)).map((port) => `https://127.0.0.1:${port}`)
  const listen = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`]
  const peers = [`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`]
  const all = [...listen, ...peers, `--initial-cluster=default=${peer}`]
  return { urls: [client, peer], all: [...all, ...files(''), ...files('peer-'), ...flags] }
}

function configFromFlags(flags: readonly string[]): Partial<ServerConfig> {
  const texts = new Map(
    flags.map((flag) => {
      const [, name = '', text = 'true'] = /^--([^=]+)=?(.*)$/.exec(flag) ?? []
      return [name, text || 'true'] as const
    }),
  )
  return parseServerSettings((name) => texts.get(name), { logLevel: 'info' }).overrides
}

describe.each(rules)('with $flags', ({ flags, atClientPort, atPeerPort, needsNewerEtcd }) => {
  test('each port accepts only the allowed certificates', async () => {
    const { urls, all } = await tlsFlagsForFreePorts(flags)
    await using server = await startEmbedded({ config: configFromFlags(all) })
    expect(server.server.endpoints).toEqual([urls[0]])
    expect(await acceptedCerts(urls[0] ?? '')).toEqual(atClientPort)
    expect(await acceptedCerts(urls[1] ?? '')).toEqual(atPeerPort)
    for (const url of urls) {
      expect([await tryConnect(url, 'nobody'), await tryConnect(url, 'foreigner')]).toEqual([
        ...['refused', 'refused'],
      ])
    }
  })

  const options = skipWhen(
    needsNewerEtcd === true && !isEtcdSince('3.6'),
    'etcd before 3.6 lacks these flags',
  )
  describeWithEtcd('on a real etcd', () => {
    test('each port accepts the same certificates', options, async () => {
      // Since 3.6, etcd reads a revocation list only in DER form.
      const readable = flags.map((flag) =>
        isEtcdSince('3.6') ? flag.replace(/\.crl$/, '.crl.der') : flag,
      )
      const { urls, all } = await tlsFlagsForFreePorts(readable)
      await using _ = await startRealEtcd({ flags: all })
      expect(await acceptedCerts(urls[0] ?? '')).toEqual(atClientPort)
      expect(await acceptedCerts(urls[1] ?? '')).toEqual(atPeerPort)
    })
  })
})

test('replaced TLS files apply from the next connection, once the certificate and key match', async () => {
  const dir = testDir()
  const tempPath = (name: string): string => path.join(dir, name)
  const put = (name: string, from: string): Promise<void> => copyFile(from, tempPath(name))
  await put('server.crt', memberFixture('one.crt'))
  await put('server.key', memberFixture('key.pem'))
  await put('ca.crt', memberFixture('ca.crt'))
  await writeFile(tempPath('crl'), await readFile(memberFixture('revoked.crl')))
  const { urls, all } = await tlsFlagsForFreePorts([
    ...['', 'peer-'].flatMap((prefix) => [
      `--${prefix}cert-file=${tempPath('server.crt')}`,
      `--${prefix}key-file=${tempPath('server.key')}`,
      `--${prefix}trusted-ca-file=${tempPath('ca.crt')}`,
      `--${prefix || 'client-'}crl-file=${tempPath('crl')}`,
    ]),
  ])
  await using server = await startEmbedded({ config: configFromFlags(all) })
  const presentedSerials = () => Promise.all(urls.map((url) => tryConnect(url, 'two')))
  const serials = await Promise.all(['one', 'two'].map(serialOf))
  const [before = '', after = ''] = serials
  expect(await presentedSerials()).toEqual([before, before])

  // A half-finished renewal: the key has been replaced but the certificate has not.
  await put('server.key', path.join(tls, 'server.key'))
  expect(await presentedSerials()).toEqual([before, before])
  expect(server.log.join('')).toContain('is not the private key of')
  await put('server.key', memberFixture('key.pem'))
  await put('server.crt', memberFixture('two.crt'))
  expect(await presentedSerials()).toEqual([after, after])

  expect(await Promise.all(urls.map((url) => tryConnect(url, 'revoked')))).toEqual([
    'refused',
    'refused',
  ])
  await put('ca.crt', path.join(tls, 'ca.crt'))
  expect(await presentedSerials()).toEqual(['refused', 'refused'])
  await put('ca.crt', memberFixture('ca.crt'))
  expect(await presentedSerials()).toEqual([after, after])

  // With an unreadable CRL the server cannot know which certificates are revoked, so it rejects
  // all.
  await writeFile(tempPath('crl'), 'nothing')
  expect(await presentedSerials()).toEqual(['refused', 'refused'])
})

const serialOf = async (name: string): Promise<string> =>
  new X509Certificate(await readFile(memberFixture(`${name}.crt`))).serialNumber
