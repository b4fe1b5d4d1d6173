// This module finds out which certificate has made a TLS handshake fail, and what is wrong with it.
// Each kind of failure has a pure function of the certificates and the time.

import type { X509Certificate } from 'node:crypto'
import type { DialFault, TlsOptions } from '../../protocol/grpc/client/channel.js'
import {
  isForClients,
  sentChain,
  serverAuthOid,
} from '../../protocol/grpc/tls/certificate-chain.js'
import { normalizePem, parseCertificates } from '../../protocol/grpc/tls/pem.js'
import type { Observation, Symptom } from './diagnosis.js'

interface Handshake {
  /** The server's certificate, if a probe has received it. */
  readonly certificate: X509Certificate | undefined
  /** The client's settings. */
  readonly tls: TlsOptions | undefined
  readonly wallMs: number
  /** The facts of the dial error. */
  readonly facts: Observation['facts']
}

/** A symptom, with the facts that it adds to those of the dial error. */
type Finding = { readonly symptom: Symptom } & Observation['facts']

const examinersByFault: Readonly<Partial<Record<DialFault, (handshake: Handshake) => Finding>>> = {
  unknownAuthority: examineAuthority,
  expired: examineExpiry,
  notYetValid: examineStartDate,
  wrongPurpose: examinePurpose,
  wrongName: examineNames,
  certificateRefused: examineOwnCertificate,
  hungUp: examineOwnCertificate,
}

export function diagnoseCertificate(fault: DialFault, handshake: Handshake): Observation {
  const { symptom, ...facts } = (examinersByFault[fault] ?? examineMessage)(handshake)
  return { symptom, facts: { ...handshake.facts, ...facts } }
}

function examineAuthority({ certificate, tls, wallMs }: Handshake): Finding {
  // On Node, a trusted intermediate CA is left out once it has expired.
  const issuers = certificatesIn(tls?.ca).filter((it) => certificate?.checkIssued(it))
  if (issuers.length > 0 && issuers.every((it) => hasExpired(it, wallMs)))
    return { symptom: 'authorityExpired' }
  return { symptom: 'unknownAuthority', issuer: issuerOf(certificate) }
}

function examineExpiry({ certificate, wallMs }: Handshake): Finding {
  if (certificate === undefined) return { symptom: 'expired', date: 'an unknown date' }
  if (!hasExpired(certificate, wallMs)) return { symptom: 'authorityExpired' }
  return { symptom: 'expired', date: dayOf(certificate.validTo) }
}

function examineStartDate({ certificate, wallMs }: Handshake): Finding {
  const date = certificate === undefined ? 'a future date' : dayOf(certificate.validFrom)
  return { symptom: 'notYetValid', date, now: dayOf(wallMs) }
}

function examinePurpose({ certificate }: Handshake): Finding {
  // OpenSSL reports the same code for a fault of an issuer.
  const isForServers = certificate && (certificate.keyUsage?.includes(serverAuthOid) ?? true)
  if (!isForServers) return { symptom: 'wrongPurpose' }
  const detail = 'its chain has an issuer that is not a CA, or a certificate for another purpose'
  return { symptom: 'tlsFailed', detail }
}

function examineNames({ certificate, tls, facts }: Handshake): Finding {
  const names = (certificate?.subjectAltName ?? '').match(/(?<=DNS:|IP Address:)[^,]+/g) ?? []
  const host = tls?.serverName ?? facts.host ?? ''
  if (names.some((it) => it === host)) return { symptom: 'addressAsName', host }
  // A wildcard is no name that a client can use.
  const name = names.find((it) => !it.includes('*')) ?? names[0]?.replace('*', 'HOST')
  if (name === undefined) return { symptom: 'noNames', host }
  const symptom = tls?.serverName === undefined ? 'wrongName' : 'wrongServerName'
  return { symptom, host, name, names: names.join(', ') }
}

function examineOwnCertificate({ certificate, tls, wallMs }: Handshake): Finding {
  if (tls?.cert === undefined) return { symptom: 'certificateMissing' }
  const own = certificatesIn(tls.cert)
  const expired = own.find((it) => hasExpired(it, wallMs))
  if (expired !== undefined) return { symptom: 'ownExpired', date: dayOf(expired.validTo) }
  if (!own.every(isForClients)) return { symptom: 'ownWrongPurpose' }
  // Without the issuer's certificate, a missing intermediate CA looks like another CA.
  const last = own.at(-1)
  const lacksIntermediate = [...certificatesIn(tls.ca), ...sentChain(certificate)].some(
    (it) => it.subject !== it.issuer && last?.checkIssued(it),
  )
  const symptom = lacksIntermediate ? 'ownChainIncomplete' : 'certificateRefused'
  return { symptom, issuer: issuerOf(last) }
}

function examineMessage({ facts }: Handshake): Finding {
  return { symptom: 'tlsFailed', detail: (facts.detail ?? '').replace(/^TLS failed: /, '') }
}

const dayOf = (date: string | number): string => new Date(date).toISOString().slice(0, 10)

const hasExpired = ({ validTo }: X509Certificate, wallMs: number): boolean =>
  Date.parse(validTo) < wallMs

const certificatesIn = (pem: string | Buffer = ''): X509Certificate[] =>
  parseCertificates(normalizePem(Buffer.from(pem)))

const issuerOf = (certificate: X509Certificate | undefined): string =>
  certificate?.issuer?.replace(/\n/g, ', ') ?? '(name unavailable)'
