// This module applies additional checks to certificates that a port's trusted CA has signed:
// allowed common names, allowed host names, revocation and, on the peer port, a match with the
// remote address. The rules and their order are etcd's.
import type { X509Certificate } from 'node:crypto'
import { lookup, reverse } from 'node:dns/promises'
import { isIP } from 'node:net'
import { errorMessage } from '../../platform/error-message.js'
import type { Files } from '../../platform/files/files.js'
import { GeneralError } from '../../platform/operating-error.js'
import type { TlsClient } from '../../protocol/grpc/server/server.js'
import { type DerValue, splitDer } from '../../protocol/grpc/tls/der.js'
import { normalizePem } from '../../protocol/grpc/tls/pem.js'
import { ConfigError } from '../config.js'
import { readConfiguredFile } from './port-files.js'

export interface AdmissionRules {
  /** The allowed common names. An empty list allows any. */
  commonNames: readonly string[]
  /** The allowed host names. An empty list allows any. */
  hostnames: readonly string[]
  /** The path of the certificate revocation list (CRL). */
  crlFile: string | undefined
  /**
   * Whether a certificate that lists addresses or host names must match the client's remote
   * address.
   */
  isAddressChecked: boolean
}

/**
 * The additional certificate checks of a port, or undefined if every certificate that the CA signed
 * is accepted.
 */
export type Admission =
  | {
      /**
       * Returns the reason to reject a client, or undefined to accept it. It rereads the CRL, and
       * its promise never rejects.
       */
      refusal(client: TlsClient): Promise<string | undefined>
      /**
       * Returns the reason to reject the certificate of a dialed server, using the most recently
       * read CRL.
       */
      problem(certificate: X509Certificate): string | undefined
    }
  | undefined

/**
 * Creates the checks for `rules`.
 * @throws ConfigError if the CRL cannot be read
 */
export async function createAdmission(rules: AdmissionRules, files: Files): Promise<Admission> {
  const { commonNames, hostnames, crlFile, isAddressChecked } = rules
  const isRestricted = commonNames.length > 0 || hostnames.length > 0 || crlFile !== undefined
  if (!isRestricted && !isAddressChecked) return undefined
  let revoked = await readRevokedSerials(crlFile, files)
  const problem = (certificate: X509Certificate): string | undefined =>
    revocationProblem(certificate, revoked) ?? nameProblem(certificate, rules)
  return {
    problem,
    async refusal({ certificate, address }) {
      // The port did not request a certificate, so there is nothing to check.
      if (certificate === undefined) return undefined
      try {
        revoked = await readRevokedSerials(crlFile, files)
      } catch (error) {
        // Reject the client, because without the CRL any certificate might be revoked.
        return errorMessage(error)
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
    throw new ConfigError(`${file}: ${errorMessage(error)}`, { cause: error })
  }
}

/**
 * Returns an error text if any certificate in the chain is revoked, because an intermediate CA may
 * have been revoked too.
 */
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

/** Returns the certificate's common name. If it has several, the last one is used, as in Go. */
function commonName(certificate: X509Certificate): string {
  const name: unknown = certificate.toLegacyObject().subject?.CN
  return String((Array.isArray(name) ? name.at(-1) : name) ?? '')
}

/**
 * Returns whether the certificate is valid for `host`, considering only its subject alternative
 * names.
 */
function isValidForHost(certificate: X509Certificate, host: string): boolean {
  if (isIP(host) !== 0) return certificate.checkIP(host) !== undefined
  const matchedName = certificate.checkHost(host, { subject: 'never', partialWildcards: false })
  return matchedName !== undefined
}

/**
 * Returns an error text if the certificate does not match the remote address. A DNS name matches
 * through either a forward or a reverse lookup.
 */
async function addressProblem(certificate: X509Certificate, remoteAddress: string) {
  const names = (certificate.subjectAltName ?? '').split(', ')
  const hosts = names.filter((name) => name.startsWith('DNS:')).map((name) => name.slice(4))
  const hasAddress = names.some((name) => name.startsWith('IP Address:'))
  // A dual-stack socket reports an IPv4 address in IPv4-mapped IPv6 form.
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

const tags = { integer: 0x02, utcTime: 0x17, generalizedTime: 0x18, sequence: 0x30 } as const

/**
 * Parses a certificate revocation list (RFC 5280 §5) and returns the revoked serial numbers in the
 * format of `X509Certificate.serialNumber`. The file may be PEM, as CAs distribute it, or DER, the
 * only form that etcd accepts since 3.5. Only this part of the DER tree is used:
 *
 *     list ─┬─ signed part ─┬─ (version) algorithm issuer time (next time)
 *           │               └─ revoked: sequence of ─── sequence ─── serial number, time, ...
 *           └─ algorithm, signature
 *
 * As in etcd, a serial number matches regardless of the certificate's issuer, and the list never
 * expires.
 * @throws Error if the file is not a CRL
 */
function parseRevokedSerials(file: Buffer): ReadonlySet<string> {
  const [list] = parseDerValues(toDer(file))
  const [signedPart] = parseDerValues(sequenceContents(list))
  const fields = parseDerValues(sequenceContents(signedPart))
  // Search for the sequence of revoked certificates only after the time field, because the
  // algorithm and the issuer before it are sequences too.
  const timeIndex = fields.findIndex(
    ({ tag }) => tag === tags.utcTime || tag === tags.generalizedTime,
  )
  if (timeIndex < 0) throw new GeneralError('not a certificate revocation list')
  const revoked = fields.slice(timeIndex).find(({ tag }) => tag === tags.sequence)
  const entries = revoked === undefined ? [] : parseDerValues(revoked.contents)
  return new Set(entries.map((entry) => formatSerial(parseDerValues(sequenceContents(entry))[0])))
}

function toDer(file: Buffer): Buffer {
  const text = normalizePem(file)
  if (text === '') return file
  const [, body] = /^-----BEGIN X509 CRL-----\n([^-]*)/m.exec(text) ?? []
  if (body === undefined) throw new GeneralError('not a certificate revocation list')
  return Buffer.from(body, 'base64')
}

function formatSerial(value: DerValue | undefined): string {
  if (value?.tag !== tags.integer)
    throw new GeneralError('a revoked certificate has no serial number')
  return value.contents
    .toString('hex')
    .toUpperCase()
    .replace(/^(00)+(?=.)/, '')
}

function sequenceContents(value: DerValue | undefined): Buffer {
  if (value?.tag !== tags.sequence) throw new GeneralError('not a certificate revocation list')
  return value.contents
}

const parseDerValues = (der: Buffer): DerValue[] => splitDer(der, 'certificate revocation list')
