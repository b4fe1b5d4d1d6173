// Tests loading the PEM files that the TLS flags name. Problems are reported before connecting,
// with the messages of etcdctl.
import { execFileSync } from 'node:child_process'
import { readFile, rm, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { createChannel } from '../../src/connection/channel/channel.js'
import type { TlsSettings } from '../../src/connection/connect.js'
import { createTlsReloader, readTlsOptions } from '../../src/connection/tls.js'
import { systemRandom } from '../../src/platform/random.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { connected, defaults, failure } from '../support/clients/connecting.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { rawServer } from '../support/grpc/harness.js'
import { freePorts } from '../support/network/free-ports.js'
import { tlsFixture } from '../support/network/tls-fixture.js'

const none: TlsSettings = { insecureSkipVerify: false, insecureTransport: true }
const crt = tlsFixture('client.crt')
const key = tlsFixture('client.key')
const ca = tlsFixture('ca.crt')

const dir = suiteDir()
const inDir = (name: string): string => path.join(dir, name)

beforeAll(async () => {
  const malformed = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'
  await writeFile(inDir('text.txt'), 'no PEM\n')
  await writeFile(inDir('unfit.crt'), malformed)
  await symlink('loop', inDir('loop'))
  await writeFile(inDir('both.crt'), (await readFile(key, 'utf8')) + (await readFile(crt, 'utf8')))
})

test('a replaced file is used from the next dial on, unless it is incomplete', async () => {
  const cacert = inDir('renewed.crt')
  await writeFile(cacert, await readFile(ca))
  const first = await readTlsOptions({ ...none, cacert })
  const { getCurrentTls: reload, getTlsProblem } = createTlsReloader({ ...none, cacert }, first)
  expect(reload()).toBe(first)
  await writeFile(cacert, '')
  expect(reload()).toBe(first)
  expect(getTlsProblem()).toContain(`${cacert} cannot be reloaded: the CA file has no certificate`)
  await writeFile(cacert, await readFile(crt))
  expect(reload().ca).toBe(await readFile(crt, 'utf8'))
  expect(getTlsProblem()).toBeUndefined()
})

test('a failure to connect names the files that could not be reloaded', async () => {
  const cacert = inDir('removed.crt')
  await writeFile(cacert, await readFile(ca))
  const endpoints = (await freePorts(1)).map((port) => `https://127.0.0.1:${port}`)
  await using connection = await connected(endpoints, { tls: { ...none, cacert } })
  await rm(cacert)
  connection.kv.range({ key: Buffer.from('k') }).catch(() => {})
  await expect
    .poll(() => connection.lastConnectError?.message)
    .toMatch(/refused \(the previous TLS files are in use, because .*removed.crt cannot be/)
})

test('reads the files and keeps the other settings', async () => {
  const options = { ...none, cert: crt, key, cacert: ca, serverName: 'x', insecureSkipVerify: true }
  expect(await readTlsOptions(options)).toEqual({
    cert: await readFile(crt, 'utf8'),
    key: await readFile(key, 'utf8'),
    ca: await readFile(ca, 'utf8'),
    serverName: 'x',
    insecureSkipVerify: true,
  })
  expect(await readTlsOptions({ ...none, insecureTransport: false })).toEqual({})
})

test('a certificate file can be a pipe', async () => {
  const pipe = inDir('pipe')
  execFileSync('mkfifo', [pipe])
  const endpoints = [`https://127.0.0.1:${await rawServer(() => {})}`]
  const opening = createChannel(
    { ...defaults, endpoints, tls: { ...none, cacert: pipe } },
    { clock: systemClock, random: systemRandom },
  )
  const [{ channel }] = await Promise.all([opening, writeFile(pipe, await readFile(ca))])
  expect(channel).toBeDefined()
  await channel?.close()
})

test('finds a certificate that follows other PEM blocks', async () => {
  const { cert } = await readTlsOptions({ ...none, cert: inDir('both.crt'), key })
  expect(cert).toContain('BEGIN CERTIFICATE')
})

const tlsCases: readonly (readonly [Partial<TlsSettings>, string])[] = [
  [{ cert: '' }, 'empty string is passed to --cert option'],
  [{ key: '' }, 'empty string is passed to --key option'],
  [{ cacert: '' }, 'empty string is passed to --cacert option'],
  [{ cert: 'c' }, 'KeyFile and CertFile must both be present[key: , cert: c]'],
  [{ key: 'k' }, 'KeyFile and CertFile must both be present[key: k, cert: ]'],
  [{ cert: 'DIR/no', key }, 'open DIR/no: no such file or directory'],
  [{ cert: crt, key: 'DIR/no' }, 'open DIR/no: no such file or directory'],
  [{ cacert: 'DIR/no' }, 'open DIR/no: no such file or directory'],
  [{ cacert: 'DIR/loop' }, 'open DIR/loop: too many levels of symbolic links'],
  [{ cacert: 'DIR' }, 'read DIR: is a directory'],
  [{ cert: 'DIR/text.txt', key }, 'tls: failed to find any PEM data in certificate input'],
  [{ cert: crt, key: 'DIR/text.txt' }, 'tls: failed to find any PEM data in key input'],
  [{ cacert: 'DIR/text.txt' }, 'tls: failed to find any PEM data in certificate input'],
  [{ cert: 'DIR/unfit.crt', key }, 'x509: malformed certificate'],
  [
    { cert: key, key: crt },
    'tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched',
  ],
  [
    { cert: crt, key: crt },
    'tls: found a certificate rather than a key in the PEM for the private key',
  ],
  [{ cert: ca, key }, 'tls: private key does not match public key'],
]

test.each(tlsCases)('%j fails with: %s', async (settings, message) => {
  const inTestDir = Object.fromEntries(
    Object.entries(settings).map(([name, file]) => [name, String(file).replace('DIR', dir)]),
  )
  const error = await failure(readTlsOptions({ ...none, ...inTestDir }))
  expect(error).toMatchObject({ exitCode: 128, message: message.replace('DIR', dir) })
})
