// admission.ts: which certificates may come in, of those that the authority of a port vouches for:
// those with certain common names, or for certain hosts; none that were taken back; and, at the
// port for members, none from another address than they are for. The rules and their order are
// etcd's.
import type { X509Certificate } from 'node:crypto'
import { lookup, reverse } from 'node:dns/promises'
import { isIP } from 'node:net'
import type { Files } from '../../platform/files.js'
import type { TlsClient } from '../../protocol/grpc/server/server.js'
import { normalizePem } from '../../protocol/grpc/tls/pem.js'
import { ConfigError } from '../config.js'
import { readConfiguredFile } from './port-files.js'

export interface AdmissionRules {
  /** None: any. */
  commonNames: readonly string[]
  /** None: any. */
  hostnames: readonly string[]
  /** Certificates that the authority took back. */
  crlFile: string | undefined
  /** The certificate has to name the address that its owner comes from, if it names any. */
  isAddressChecked: boolean
}

/** Undefined: every certificate may come in that the authority signed. */
export type Admission =
  | {
      /** Why a client may not come in. Never rejects. */
      refusal(client: TlsClient): Promise<string | undefined>
      /** The same of a server that was dialled, by what was known of it last. */
      problem(certificate: X509Certificate): string | undefined
    }
  | undefined

/** @throws ConfigError when the list of what was taken back cannot be read */
export async function newAdmission(rules: AdmissionRules, files: Files): Promise<Admission> {
  const { commonNames, hostnames, crlFile, isAddressChecked } = rules
  const isRestricted = commonNames.length > 0 || hostnames.length > 0 || crlFile !== undefined
  if (!isRestricted && !isAddressChecked) return undefined
  let revoked = await readRevokedSerials(crlFile, files)
  const problem = (certificate: X509Certificate): string | undefined =>
    revocationProblem(certificate, revoked) ?? nameProblem(certificate, rules)
  return {
    problem,
    async refusal({ certificate, address }) {
      if (certificate === undefined) return undefined // then none was asked for
      try {
        revoked = await readRevokedSerials(crlFile, files)
      } catch (error) {
        // Nobody knows now who is on it.
        return (error as Error).message
      }
      return (
        problem(certificate) ??
        (isAddressChecked ? addressProblem(certificate, address) : undefined)
      )
    },
  }
}

async function readRevokedSerials(
  file: string | undefined,
  files: Files,
): Promise<ReadonlySet<string>> {
  if (file === undefined) return new Set()
  const content = await readConfiguredFile(files, file)
  try {
    return parseRevokedSerials(content)
  } catch (error) {
    throw new ConfigError(`${file}: ${(error as Error).message}`, { cause: error })
  }
}

/** Authorities between the root and the client may have been taken back as well. */
function revocationProblem(certificate: X509Certificate, revoked: ReadonlySet<string>) {
  for (
    let current: X509Certificate | undefined = certificate;
    current;
    current = current.issuerCertificate
  ) {
    if (revoked.has(current.serialNumber))
      return `certificate serial ${current.serialNumber} revoked`
  }
  return undefined
}

function nameProblem(
  certificate: X509Certificate,
  { commonNames, hostnames }: AdmissionRules,
): string | undefined {
  const isCommonNameAllowed =
    commonNames.length === 0 || commonNames.includes(commonName(certificate))
  const isHostAllowed =
    hostnames.length === 0 || hostnames.some((host) => isValidForHost(certificate, host))
  return isCommonNameAllowed && isHostAllowed
    ? undefined
    : 'client certificate authentication failed'
}

/** As Go has it: of several the last. */
function commonName(certificate: X509Certificate): string {
  const name: unknown = certificate.toLegacyObject().subject?.CN
  return String((Array.isArray(name) ? name.at(-1) : name) ?? '')
}

/** By its alternative names alone. */
function isValidForHost(certificate: X509Certificate, host: string): boolean {
  if (isIP(host) !== 0) return certificate.checkIP(host) !== undefined
  const matchedName = certificate.checkHost(host, { subject: 'never', partialWildcards: false })
  return matchedName !== undefined
}

/** A name counts if it leads to the address, or the address to it. */
async function addressProblem(certificate: X509Certificate, remoteAddress: string) {
  const names = (certificate.subjectAltName ?? '').split(', ')
  const hosts = names.filter((name) => name.startsWith('DNS:')).map((name) => name.slice(4))
  const hasAddress = names.some((name) => name.startsWith('IP Address:'))
  // A port that listens on both families tells an old address in the form of the new one.
  const address = remoteAddress.replace(/^::ffff:(?=[\d.]+$)/i, '')
  if (address === '' || (hosts.length === 0 && !hasAddress)) return undefined
  if (hasAddress && certificate.checkIP(address) !== undefined) return undefined
  if (hosts.length === 0) return `x509: certificate is not valid for ${address}`
  const isMatch =
    (await matchesReverseLookup(address, hosts)) || (await matchesForwardLookup(address, hosts))
  return isMatch ? undefined : `tls: "${address}" does not match any of DNSNames [${hosts}]`
}

async function matchesReverseLookup(address: string, hosts: readonly string[]): Promise<boolean> {
  const names = await reverse(address).catch((): string[] => [])
  return names.some((name) => {
    const resolvedName = name.replace(/\.$/, '')
    return hosts.some((host) =>
      host.startsWith('*.') ? resolvedName.endsWith(host.slice(1)) : resolvedName === host,
    )
  })
}

async function matchesForwardLookup(address: string, hosts: readonly string[]): Promise<boolean> {
  for (const host of hosts.filter((name) => !name.startsWith('*.'))) {
    const records = await lookup(host, { all: true }).catch(() => [])
    if (records.some((record) => record.address === address)) return true
  }
  return false
}

interface DerValue {
  readonly tag: number
  readonly contents: Buffer
}

const tags = { integer: 0x02, utcTime: 0x17, generalizedTime: 0x18, sequence: 0x30 } as const

/**
 * Reads the list of certificates that an authority took back (RFC 5280 §5): PEM, as
 * authorities hand it out, or DER, the only form that etcd takes since 3.5. Of its DER, a tree of
 * tag, length and contents, only this matters:
 *
 *     list ─┬─ what is signed ─┬─ (version) algorithm issuer time (next time)
 *           │                  └─ revoked: sequence of ─── sequence ─── serial number, time, ...
 *           └─ algorithm, signature
 *
 * As with etcd a number counts whoever issued the certificate, and the list does not expire.
 * Serial numbers as `X509Certificate` writes them. @throws Error when it is not such a list
 */
function parseRevokedSerials(file: Buffer): ReadonlySet<string> {
  const [list] = parseDerValues(toDer(file))
  const [signedPart] = parseDerValues(sequenceContents(list))
  const fields = parseDerValues(sequenceContents(signedPart))
  // The issuer is a sequence, too, but stands before the time.
  const timeIndex = fields.findIndex(
    ({ tag }) => tag === tags.utcTime || tag === tags.generalizedTime,
  )
  if (timeIndex < 0) throw new Error('not a certificate revocation list')
  const revoked = fields.slice(timeIndex).find(({ tag }) => tag === tags.sequence)
  const entries = revoked === undefined ? [] : parseDerValues(revoked.contents)
  return new Set(entries.map((entry) => formatSerial(parseDerValues(sequenceContents(entry))[0])))
}

function toDer(file: Buffer): Buffer {
  const text = normalizePem(file)
  if (text === '') return file
  const [, body] = /^-----BEGIN X509 CRL-----\n([^-]*)/m.exec(text) ?? []
  if (body === undefined) throw new Error('not a certificate revocation list')
  return Buffer.from(body, 'base64')
}

function formatSerial(value: DerValue | undefined): string {
  if (value?.tag !== tags.integer) throw new Error('a revoked certificate has no serial number')
  return value.contents
    .toString('hex')
    .toUpperCase()
    .replace(/^(00)+(?=.)/, '')
}

function sequenceContents(value: DerValue | undefined): Buffer {
  if (value?.tag !== tags.sequence) throw new Error('not a certificate revocation list')
  return value.contents
}

/** The values that stand one after the other in `der`. */
function parseDerValues(der: Buffer): DerValue[] {
  const elements: DerValue[] = []
  for (let offset = 0; offset < der.length; ) {
    const [tag = 0, firstLengthByte = 0] = der.subarray(offset, offset + 2)
    const lengthBytes = firstLengthByte < 0x80 ? 0 : firstLengthByte & 0x7f
    const start = offset + 2 + lengthBytes
    if (lengthBytes > 4 || start > der.length) throw new Error('not a certificate revocation list')
    const length = lengthBytes === 0 ? firstLengthByte : der.readUIntBE(offset + 2, lengthBytes)
    if (start + length > der.length) throw new Error('the revocation list ends too early')
    elements.push({ tag, contents: der.subarray(start, start + length) })
    offset = start + length
  }
  return elements
}
