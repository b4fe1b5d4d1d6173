// self-signed.ts: a certificate that nobody vouches for, for --auto-tls: it encrypts, and proves
// nothing. Node can make keys and signatures but no certificates, so the few structures of X.509
// that one needs are written here as DER: a tag, a length, and the contents.
import { createPublicKey, generateKeyPairSync, sign, X509Certificate } from 'node:crypto'
import { isIPv4, isIPv6 } from 'node:net'
import path from 'node:path'
import type { Files } from '../../platform/files.js'
import { parseListenAddress, type ServerConfig } from '../config.js'
import type { Platform } from '../platform.js'
import type { CertKeyPair } from './port-files.js'

const dayMs = 24 * 60 * 60 * 1000

/** For these host names and addresses, from now on. */
export function createSelfSigned(
  hosts: readonly string[],
  { nowMs, serial, years = 1 }: { nowMs: number; serial: Buffer; years?: number },
) {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
  const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'der' })
  const validity = [encodeTime(nowMs - dayMs), encodeTime(nowMs + years * 365 * dayMs)]
  const signedPart = sequence(
    derValue(0xa0, integer(Buffer.from([2]))), // version 3
    integer(Buffer.concat([Buffer.from([1]), serial])), // above zero
    ecdsaWithSha256,
    distinguishedName,
    sequence(...validity),
    distinguishedName,
    publicKey,
    derValue(0xa3, sequence(...extensions(hosts))),
  )
  const signature = sign('sha256', signedPart, privateKey)
  const certificate = sequence(signedPart, ecdsaWithSha256, bitString(signature))
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  return { cert: toPem(certificate), key }
}

/** No key usage: OpenSSL trusts a certificate that signs itself only if it may sign. */
function extensions(hosts: readonly string[]): Buffer[] {
  const names = hosts.map((host) => {
    if (isIPv4(host)) return derValue(0x87, Buffer.from(host.split('.').map(Number)))
    if (isIPv6(host)) return derValue(0x87, ipv6Bytes(host))
    return derValue(0x82, Buffer.from(host, 'latin1'))
  })
  return [
    extension(
      oids.extendedKeyUsage,
      sequence(objectId(oids.serverAuth), objectId(oids.clientAuth)),
    ),
    extension(oids.subjectAltName, sequence(...names)),
  ]
}

/** Eight groups, some of which `::` stands for. */
function ipv6Bytes(host: string): Buffer {
  const [head = '', tail] = host.split('::')
  const splitGroups = (text: string): string[] => (text === '' ? [] : text.split(':'))
  const before = splitGroups(head)
  const after = splitGroups(tail ?? '')
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0')
  const allGroups = tail === undefined ? before : [...before, ...zeros, ...after]
  return Buffer.from(allGroups.map((group) => group.padStart(4, '0')).join(''), 'hex')
}

/** Object identifiers, encoded. */
const oids = {
  ecdsaWithSha256: '2a8648ce3d040302',
  organization: '55040a',
  extendedKeyUsage: '551d25',
  subjectAltName: '551d11',
  serverAuth: '2b06010505070301',
  clientAuth: '2b06010505070302',
} as const

function derValue(tag: number, contents: Buffer): Buffer {
  const { length } = contents
  const lengthBytes =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.from([tag, ...lengthBytes]), contents])
}

const sequence = (...parts: Buffer[]): Buffer => derValue(0x30, Buffer.concat(parts))

const integer = (bytes: Buffer): Buffer => derValue(0x02, bytes)

const objectId = (hex: string): Buffer => derValue(0x06, Buffer.from(hex, 'hex'))

/** A bit string of whole bytes. */
const bitString = (bytes: Buffer): Buffer =>
  derValue(0x03, Buffer.concat([Buffer.from([0]), bytes]))

const extension = (oid: string, value: Buffer): Buffer =>
  sequence(objectId(oid), derValue(0x04, value))

/** UTCTime, with two digits of the year, until 2050, and GeneralizedTime from then on. */
function encodeTime(ms: number): Buffer {
  const text = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '')
  return text < '2050'
    ? derValue(0x17, Buffer.from(text.slice(2)))
    : derValue(0x18, Buffer.from(text))
}

function toPem(der: Buffer): string {
  const lines = der.toString('base64').match(/.{1,64}/g) ?? []
  return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`
}

const ecdsaWithSha256 = sequence(objectId(oids.ecdsaWithSha256))

const organization = sequence(objectId(oids.organization), derValue(0x0c, Buffer.from('etcd')))
const distinguishedName = sequence(derValue(0x31, organization))

/**
 * The certificate that a port makes for itself (--auto-tls, --peer-auto-tls). It is kept in the
 * data directory, where etcd has it, so that it stays the same as long as it is valid.
 */
interface SelfSignedOptions {
  /** Below `fixtures/` in the data directory. */
  folder: 'client' | 'peer'
  /** The certificate is for their hosts. */
  urls: readonly string[]
}

/** Without a data directory it is a new one at each start. */
export async function loadOrCreateSelfSigned(
  { dataDir, selfSignedCertValidityYears: years }: ServerConfig,
  { files, clock, random, log }: Platform,
  { folder, urls }: SelfSignedOptions,
): Promise<CertKeyPair> {
  const hosts = urls.flatMap((url) => {
    const { at } = parseListenAddress(url)
    return 'host' in at ? [at.host] : []
  })
  const generate = () =>
    createSelfSigned([...new Set(hosts)], { nowMs: clock.wall(), serial: random.bytes(15), years })
  if (dataDir === undefined) return generate()
  const dir = path.join(dataDir, 'fixtures', folder)
  const [certFile, keyFile] = [path.join(dir, 'cert.pem'), path.join(dir, 'key.pem')]
  if ((await files.exists(certFile)) && (await files.exists(keyFile))) {
    const cert = (await files.readFile(certFile)).toString()
    const { validTo } = new X509Certificate(cert)
    if (Date.parse(validTo) > clock.wall()) {
      return { cert, key: (await files.readFile(keyFile)).toString() }
    }
    log.warn('the certificate made earlier has expired', { 'cert-file': certFile, validTo })
  }
  const pair = generate()
  await files.makeDir(dir)
  await writeFileAtomically(files, keyFile, pair.key)
  await writeFileAtomically(files, certFile, pair.cert)
  log.info('created cert file', { path: certFile })
  return pair
}

async function writeFileAtomically(files: Files, file: string, text: string): Promise<void> {
  const tempFile = `${file}.part`
  await files.remove(tempFile)
  const handle = await files.open(tempFile, 'create')
  try {
    await handle.write([Buffer.from(text)], 0)
    await handle.sync()
  } finally {
    await handle.close()
  }
  await files.rename(tempFile, file)
}
