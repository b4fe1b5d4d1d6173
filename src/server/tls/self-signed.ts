// This module generates the self-signed certificates for --auto-tls and --peer-auto-tls, which
// provide encryption but no authentication. Node can create keys and signatures but not
// certificates, so the few X.509 structures needed are encoded here as DER (tag, length, contents).

import { createPublicKey, generateKeyPairSync, sign, X509Certificate } from 'node:crypto'
import { isIPv4, isIPv6 } from 'node:net'
import path from 'node:path'
import type { Files } from '../../platform/files/files.js'
import { replaceFileWith } from '../../platform/files/replace-file.js'
import { dayMs } from '../../platform/time/durations.js'
import { parseListenAddress, type ServerConfig } from '../config.js'
import type { Platform } from '../platform.js'
import type { CertKeyPair } from './port-files.js'

/**
 * Generates a key and a self-signed certificate for the given host names and IP addresses, valid
 * for `years` from `nowMs`.
 */
export function createSelfSignedCertificate(
  hosts: readonly string[],
  { nowMs, serial, years = 1 }: { nowMs: number; serial: Buffer; years?: number },
) {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
  const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'der' })
  const validity = [encodeTime(nowMs - dayMs), encodeTime(nowMs + years * 365 * dayMs)]
  const signedPart = sequence(
    derValue(0xa0, integer(Buffer.from([2]))), // The value 2 means X.509 version 3.
    // The leading 1 keeps the serial number positive.
    integer(Buffer.concat([Buffer.from([1]), serial])),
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

/**
 * Builds the extensions: the extended key usage, and the subject alternative names (tag 0x87 for an
 * IP address, 0x82 for a DNS name). The basic key usage extension is omitted. If it were present,
 * OpenSSL would trust the self-signed certificate only if the extension allowed signing other
 * certificates.
 */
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

/** Converts an IPv6 address to 16 bytes, expanding `::` to the missing zero groups. */
function ipv6Bytes(host: string): Buffer {
  const [head = '', tail] = host.split('::')
  const splitGroups = (text: string): string[] => (text === '' ? [] : text.split(':'))
  const before = splitGroups(head)
  const after = splitGroups(tail ?? '')
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0')
  const allGroups = tail === undefined ? before : [...before, ...zeros, ...after]
  return Buffer.from(allGroups.map((group) => group.padStart(4, '0')).join(''), 'hex')
}

/** The DER-encoded object identifiers, in hexadecimal. */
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

/** Encodes a BIT STRING with no unused bits. */
const bitString = (bytes: Buffer): Buffer =>
  derValue(0x03, Buffer.concat([Buffer.from([0]), bytes]))

const extension = (oid: string, value: Buffer): Buffer =>
  sequence(objectId(oid), derValue(0x04, value))

/** Encodes a time as UTCTime (two-digit year) before 2050, and as GeneralizedTime from then on. */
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

/** Identifies the port that a self-signed certificate is for. */
interface SelfSignedOptions {
  /** The subdirectory of `fixtures/` in the data directory. */
  folder: 'client' | 'peer'
  /** The URLs whose hosts the certificate covers. */
  urls: readonly string[]
}

/**
 * Returns a port's self-signed certificate and key. They are stored in the data directory, at the
 * same path as in etcd, and reused until the certificate expires. Without a data directory, new
 * ones are generated at each start. The result has `save` if it is new and must be stored.
 */
export async function loadOrCreateSelfSigned(
  { dataDir, selfSignedCertValidityYears: years }: ServerConfig,
  { files, clock, random, log }: Platform,
  { folder, urls }: SelfSignedOptions,
): Promise<CertKeyPair & { save?(): Promise<void> }> {
  const hosts = urls.flatMap((url) => {
    const { at } = parseListenAddress(url)
    return 'host' in at ? [at.host] : []
  })
  const generate = () =>
    createSelfSignedCertificate([...new Set(hosts)], {
      nowMs: clock.wall(),
      serial: random.bytes(15),
      years,
    })
  if (dataDir === undefined) return generate()
  const dir = path.join(dataDir, 'fixtures', folder)
  const [certFile, keyFile] = [path.join(dir, 'cert.pem'), path.join(dir, 'key.pem')]
  if ((await files.exists(certFile)) && (await files.exists(keyFile))) {
    const cert = (await files.readFile(certFile)).toString()
    const { validTo } = new X509Certificate(cert)
    if (Date.parse(validTo) > clock.wall()) {
      return { cert, key: (await files.readFile(keyFile)).toString() }
    }
    log.warn('the self-signed certificate has expired; generating a new one', {
      'cert-file': certFile,
      validTo,
    })
  }
  const pair = generate()
  async function save(): Promise<void> {
    await files.makeDir(dir)
    await writeFileAtomically(files, keyFile, pair.key)
    await writeFileAtomically(files, certFile, pair.cert)
    log.info('created cert file', { path: certFile })
  }
  return { ...pair, save }
}

const writeFileAtomically = (files: Files, file: string, text: string): Promise<void> =>
  replaceFileWith(file, Buffer.from(text), { files, tempFile: `${file}.part` })
