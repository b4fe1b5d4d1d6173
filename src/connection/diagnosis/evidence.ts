// evidence.ts: gathers what is known of a failure, as signs of the table in diagnosis.ts. Much of
// it is in the error itself; where that may mean several things, the port is asked what it is.
// Loaded after a failure only.
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from '../../protocol/etcd/gen/rpc.js'
import { type EtcdErrorCode, etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import {
  type Address,
  DialError,
  type DialFault,
  type TlsOptions,
  type Verdict,
} from '../../protocol/grpc/client/channel.js'
import { certificatesOf, pemText } from '../../protocol/grpc/tls/pem.js'
import type { TlsSettings } from '../connection.js'
import { parseEndpoints } from '../endpoints.js'
import { ConnectionError, callOf, type FailedCall, FileError, NoAddressError } from '../errors.js'
import { diagnosis, type Seen, type Sign } from './diagnosis.js'
import { seenOverHttp } from './port-view.js'
import { firstWords, type Handshake, handshake, http2Hello, type ProbeParts } from './probe.js'

/** An endpoint that is of no use, and why. It is called what the failure was called before. */
class EndpointError extends Error {
  override readonly name = 'EndpointError'
  readonly seen: Seen

  constructor(seen: Seen, cause: DialError) {
    super(cause.message, { cause })
    this.seen = seen
  }
}

export interface Looking extends ProbeParts {
  /** Undefined: plain text. */
  readonly tls: TlsOptions | undefined
}

/** For the channel: what each failure means, and whether it will pass. */
export function judged(failures: readonly DialError[], parts: Looking): Promise<Verdict[]> {
  return Promise.all(
    failures.map(async (failure) => {
      const seen = await seenAt(failure, parts)
      const isLasting = diagnosis(seen).isLasting === true
      return { error: new EndpointError(seen, failure), isLasting }
    }),
  )
}

/** Faults that mean one thing. */
const plainSigns: Readonly<Partial<Record<DialFault, Sign>>> = {
  refused: 'refused',
  noSocket: 'noSocket',
  noSuchHost: 'noSuchHost',
  noNameServer: 'noNameServer',
  noAnswer: 'noAnswer',
  noRoute: 'noRoute',
  forbidden: 'forbidden',
  silent: 'silent',
  noHttp2OverTls: 'noHttp2OverTls',
  certificateMissing: 'certificateMissing',
}

export async function seenAt(failure: DialError, parts: Looking): Promise<Seen> {
  const facts = factsOf(failure)
  const sign = plainSigns[failure.fault]
  if (sign !== undefined) return { sign, facts }
  const { address, fault, usesTls } = failure
  if (fault === 'other') return { sign: 'other', facts }
  const serverName = parts.tls?.serverName
  const shaking = handshake(address, { ...parts, serverName })
  const isVague = fault === 'hungUp' || fault === 'noTls' || fault === 'tlsFailed'
  const greeting = isVague ? firstWords(address, http2Hello, parts) : undefined
  const shown = await shaking
  // On a busy machine the second handshake may take too long.
  if (shown.isTls || certificateFaults.has(fault)) {
    if (!usesTls) return { sign: 'speaksTls', facts }
    return seenInCertificate(failure, shown, { facts, parts })
  }
  // Without TLS that is as it should be: it hung up on one connection, and takes the next.
  const isHttp2 = (await greeting)?.[3] === settingsType
  if (isHttp2) return { sign: usesTls ? 'speaksPlain' : 'hungUp', facts }
  const said = await words(address, parts)
  const overHttp = said.startsWith('HTTP/1') && (await seenOverHttp(address, plain(parts), facts))
  return overHttp || seenInWords(said, facts)
}

const plain = (parts: Looking): Looking => ({ ...parts, tls: undefined })

/**
 * The same, or better: a port that nobody has asked yet is asked. And an answer of HTTP where that
 * of etcd was expected may come from a proxy, or from the port for members, which speaks HTTP/2
 * over TLS.
 */
export async function lookedInto(
  seen: Seen,
  endpoint: string,
  { settings, ...parts }: ProbeParts & { settings: TlsSettings },
): Promise<Seen> {
  const { sign, facts, unasked } = seen
  const tlsIf = async (isSecure: boolean): Promise<TlsOptions | undefined> =>
    isSecure ? (await import('../tls.js')).readTls(settings) : undefined
  if (unasked !== undefined) return seenAt(unasked, { ...parts, tls: await tlsIf(unasked.usesTls) })
  if (sign !== 'notEtcd') return seen
  const { addresses, secure } = parseEndpoints([endpoint], settings)
  const [address] = addresses
  if (address === undefined) return seen
  const asked = { ...parts, tls: await tlsIf(secure) }
  return (await seenOverHttp(address, asked, { ...facts, where: endpoint })) ?? seen
}

/** Whoever shows a certificate, or looks at one, speaks TLS. */
const certificateFaults: ReadonlySet<DialFault> = new Set([
  ...(['unknownAuthority', 'expired', 'notYetValid'] as const),
  ...(['wrongPurpose', 'wrongName', 'certificateRefused'] as const),
])

/** Of the frame that an HTTP/2 server begins with. */
const settingsType = 4

function factsOf({ address, reason }: DialError): Record<string, string> {
  if ('path' in address) {
    const { path } = address
    return { where: `unix:${path}`, path, host: path, port: '2379', detail: reason }
  }
  const { host, port } = address
  const shown = host.includes(':') ? `[${host}]` : host
  return { where: `${shown}:${port}`, host: shown, port: String(port), detail: reason }
}

const versionRequest = 'GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n'

/** What PostgreSQL is asked first: whether it speaks TLS. It answers with one letter. */
const postgresHello = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47])

async function words(address: Address, parts: ProbeParts): Promise<string> {
  const said = (await firstWords(address, versionRequest, parts)).toString('latin1')
  if (said !== '') return said
  // It takes any other first words for the length of a message, and hangs up.
  const letter = (await firstWords(address, postgresHello, parts)).toString('latin1')
  return /^[NS]$/.test(letter) ? 'PostgreSQL' : ''
}

const protocols: readonly (readonly [RegExp, string])[] = [
  [/^HTTP\/1/, 'HTTP/1.1'],
  [/^SSH-/, 'SSH'],
  [/^PostgreSQL$|^[ER]\0\0/, 'PostgreSQL'],
  [/^-[A-Z]+ /, 'the protocol of Redis'],
  [/^...\0\n\d/s, 'the protocol of MySQL'],
  [/^220[ -]/, 'SMTP or FTP'],
]

function seenInWords(said: string, facts: Seen['facts']): Seen {
  if (said === '') return { sign: 'hungUp', facts }
  const [, protocol = 'another protocol'] = protocols.find(([form]) => form.test(said)) ?? []
  return { sign: 'otherService', facts: { ...facts, protocol } }
}

function seenInCertificate(
  { fault }: DialError,
  { certificate, isOpenToAll }: Handshake,
  { facts, parts: { tls, clock } }: { facts: Seen['facts']; parts: Looking },
): Seen {
  const dayOf = (date: string): string => new Date(date).toISOString().slice(0, 10)
  switch (fault) {
    case 'unknownAuthority': {
      const issuer = certificate?.issuer?.replace(/\n/g, ', ') ?? 'an authority'
      return { sign: 'unknownAuthority', facts: { ...facts, issuer } }
    }
    case 'expired': {
      const date = certificate === undefined ? 'a day in the past' : dayOf(certificate.validTo)
      return { sign: 'expired', facts: { ...facts, date } }
    }
    case 'notYetValid': {
      const date = certificate === undefined ? 'a later day' : dayOf(certificate.validFrom)
      const now = new Date(clock.wall()).toISOString().slice(0, 10)
      return { sign: 'notYetValid', facts: { ...facts, date, now } }
    }
    case 'wrongPurpose':
      return { sign: 'wrongPurpose', facts }
    case 'wrongName': {
      const names = (certificate?.subjectAltName ?? '').match(/(?<=DNS:|IP Address:)[^,]+/g) ?? []
      const host = tls?.serverName ?? facts.host ?? ''
      const [name] = names
      if (name === undefined) return { sign: 'noNames', facts: { ...facts, host } }
      return { sign: 'wrongName', facts: { ...facts, host, name, names: names.join(', ') } }
    }
    case 'certificateRefused':
    case 'hungUp': {
      if (isOpenToAll && fault === 'hungUp') return { sign: 'hungUp', facts }
      if (tls?.cert === undefined) return { sign: 'certificateMissing', facts }
      const [own] = certificatesOf(pemText(Buffer.from(tls.cert)))
      const isExpired = own !== undefined && Date.parse(own.validTo) < clock.wall()
      if (isExpired) return { sign: 'ownExpired', facts: { ...facts, date: dayOf(own.validTo) } }
      return { sign: 'certificateRefused', facts }
    }
    default:
      return { sign: 'tlsFailed', facts }
  }
}

/** Errors of etcd that are about the connection: who asks, and whether the cluster can answer. */
const signsOfCodes: Readonly<Partial<Record<EtcdErrorCode, Sign>>> = {
  authFailed: 'authFailed',
  userEmpty: 'userEmpty',
  invalidAuthToken: 'invalidAuthToken',
  notSupportedForLearner: 'learnerOnly',
  noSpace: 'noSpace',
  corrupt: 'corrupt',
  diskFull: 'diskFull',
  memoryFull: 'memoryFull',
}

/** What an error and its causes say by themselves; empty when that is nothing. */
export function seenIn(error: unknown, facts: Seen['facts']): readonly Seen[] {
  for (let next = error; next instanceof Error; next = next.cause) {
    const found = seenInOne(next, facts)
    if (found.length > 0) return found
  }
  return []
}

function seenInOne(error: Error, facts: Seen['facts']): readonly Seen[] {
  if (error instanceof EndpointError) return [error.seen]
  if (error instanceof AggregateError) return error.errors.flatMap((one) => seenIn(one, facts))
  if (error instanceof DialError) {
    const sign = plainSigns[error.fault]
    const found = factsOf(error)
    return [sign ? { sign, facts: found } : { sign: 'other', facts: found, unasked: error }]
  }
  if (error instanceof NoAddressError) {
    return [{ sign: 'badEndpoint', facts: { ...facts, detail: error.message } }]
  }
  if (error instanceof ConnectionError && error.exitCode === 128) return seenInFiles(error, facts)
  const text = 'details' in error ? String(error.details) : error.message
  const code = etcdErrorCode(text)
  if (code === 'permissionDenied') return [seenInRefusal(error, facts)]
  const sign = code === undefined ? undefined : signsOfCodes[code]
  if (sign !== undefined) return [{ sign, facts }]
  const [, status] =
    /^unexpected HTTP status code received from server: (50[234])$/.exec(text) ?? []
  if (status !== undefined) return [{ sign: 'badGateway', facts: { ...facts, status } }]
  if (
    /unknown service etcdserverpb|^unexpected HTTP status code|unexpected content-type/.test(text)
  )
    return [{ sign: 'notEtcd', facts }]
  return []
}

/** What is wrong with the files for TLS, which are read before anything is dialled. */
function seenInFiles({ cause }: ConnectionError, facts: Seen['facts']): readonly Seen[] {
  if (cause instanceof FileError) return [cause.seen]
  const { code, path: file = '' } = (cause ?? {}) as NodeJS.ErrnoException
  if (code === 'EACCES') return [{ sign: 'unreadableFile', facts: { ...facts, file } }]
  if (code === 'ENOENT') return [{ sign: 'missingFile', facts: { ...facts, file } }]
  return []
}

interface Needed {
  readonly kind: 'read' | 'write' | 'readwrite'
  readonly key: Uint8Array
  readonly range_end?: Uint8Array
}

const read = (request: RangeRequest): Needed => ({ kind: 'read', ...request })
const write = (request: PutRequest | DeleteRangeRequest): Needed => ({ kind: 'write', ...request })

const needs: Readonly<Record<string, (request: Uint8Array) => Needed | undefined>> = {
  Range: (request) => read(RangeRequest.decode(request)),
  RangeStream: (request) => read(RangeRequest.decode(request)),
  Put: (request) => write(PutRequest.decode(request)),
  DeleteRange: (request) => write(DeleteRangeRequest.decode(request)),
  Txn: (request) => ofTransaction(TxnRequest.decode(request)),
}

/** The rest is about members, users and the database as a whole. */
const servicesOfKeys = /^\/etcdserverpb\.(KV\/(?!Compact)|Watch|Lease)/

/** What the caller was missing, by the call itself, for the error is the same. */
function seenInRefusal(error: Error, facts: Seen['facts']): Seen {
  const call = callOf(error)
  if (call !== undefined && !servicesOfKeys.test(call.path)) return { sign: 'rootNeeded', facts }
  return { sign: 'permissionDenied', facts: { ...facts, ...(call && neededFacts(call)) } }
}

function neededFacts({ path, request }: FailedCall): Seen['facts'] {
  const needed = needs[path.slice(path.lastIndexOf('/') + 1)]?.(request)
  if (needed === undefined) return {}
  const [key, end] = [needed.key, needed.range_end ?? new Uint8Array()].map(text)
  // What is no text cannot be typed either.
  if (key === undefined || end === undefined) return {}
  return { kind: needed.kind, key, ...(end !== '' && { end }) }
}

function text(bytes: Uint8Array): string | undefined {
  const found = Buffer.from(bytes).toString()
  return /[\p{Cc}\ufffd]/u.test(found) ? undefined : found
}

/** The first of its operations, for both: it is refused as a whole. */
function ofTransaction({ success, failure }: TxnRequest): Needed | undefined {
  const [first] = [...success, ...failure].flatMap(
    ({ request_range: range, request_put: put, request_delete_range: deleted }: RequestOp) =>
      range ?? put ?? deleted ?? [],
  )
  return first && { ...first, kind: 'readwrite' }
}
