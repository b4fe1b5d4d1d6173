// This module classifies a failure as an `Observation`: a symptom from the diagnosis table, with
// the facts for its texts. Often the error itself is enough; if it is ambiguous, the port is
// probed. The module is loaded only after a failure.

import { OperatingError } from '../../platform/operating-error.js'
import { ExitCode } from '../../platform/process/exit-codes.js'
import {
  AuthUserAddRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
  WatchCreateRequest,
} from '../../protocol/etcd/gen/rpc.js'
import { openEnd } from '../../protocol/etcd/key-order.js'
import {
  EtcdError,
  type EtcdErrorCode,
  etcdErrorCode,
  isEtcdError,
} from '../../protocol/etcd/rpc-errors.js'
import {
  type Address,
  type DialDiagnosis,
  DialError,
  type DialFault,
  type TlsOptions,
} from '../../protocol/grpc/client/channel.js'
import { RpcError } from '../../protocol/grpc/status.js'
import { LoginWithheldError } from '../auth/plain-text-login.js'
import { queueRangeOf } from '../concurrency/lease-queue.js'
import type { TlsSettings } from '../connection.js'
import { parseEndpoints } from '../endpoints.js'
import {
  ConnectionError,
  type FailedCall,
  FileError,
  failedCallOf,
  isTokenInvalid,
  listedMemberOf,
  NoAddressError,
} from '../errors.js'
import { ProxyError } from '../proxy/proxy-error.js'
import { unnamedErrorCode } from '../unnamed-errors.js'
import { diagnoseCertificate } from './diagnose-certificate.js'
import { diagnose, type Observation, type Symptom } from './diagnosis.js'
import { LoginTimeoutError } from './endpoint-query.js'
import { diagnoseOverHttp } from './http-probe.js'
import {
  type DiagnoseDeps,
  http2Hello,
  isHttp2Reply,
  type ProbeDeps,
  probeReply,
  probeTls,
  type TlsProbeResult,
} from './probe.js'

/** A dial error with its diagnosis attached. It keeps the message of the original error. */
class EndpointError extends OperatingError {
  readonly code = 'endpointFailed'
  readonly observation: Observation

  constructor(observation: Observation, cause: DialError) {
    super(cause.message, { cause })
    this.observation = observation
  }
}

/**
 * Diagnoses each dial failure, so that the channel can distinguish permanent from transient ones.
 */
export function classifyDialFailures(
  failures: readonly DialError[],
  deps: DiagnoseDeps,
): Promise<DialDiagnosis[]> {
  return Promise.all(
    failures.map(async (failure) => {
      const observation = await diagnoseDialError(failure, deps)
      const isPermanent = diagnose(observation).isPermanent === true
      return { error: new EndpointError(observation, failure), isPermanent }
    }),
  )
}

/** The dial faults that are unambiguous and need no probe. */
const symptomsByFault: Readonly<Partial<Record<DialFault, Symptom>>> = {
  refused: 'refused',
  noSocket: 'noSocket',
  noSuchHost: 'noSuchHost',
  noNameServer: 'noNameServer',
  noAnswer: 'noAnswer',
  noRoute: 'noRoute',
  forbidden: 'forbidden',
  proxyDown: 'proxyDown',
  notProxy: 'notProxy',
  proxyLoginFailed: 'proxyLoginFailed',
  proxyTargetFailed: 'proxyTargetFailed',
  silent: 'silent',
  noHttp2OverTls: 'noHttp2OverTls',
  certificateMissing: 'certificateMissing',
  noSignatureUsage: 'noSignatureUsage',
}

/** Diagnoses a dial error, probing the port if the error is ambiguous. */
export async function diagnoseDialError(
  failure: DialError,
  deps: DiagnoseDeps,
): Promise<Observation> {
  const facts = dialErrorFacts(failure)
  const symptom = symptomOfDialError(failure)
  if (symptom !== undefined) return { symptom, facts }
  const { address, fault, usesTls } = failure
  if (fault === 'other') return { symptom: 'other', facts }
  const serverName = deps.tls?.serverName
  const handshakePromise = probeTls(address, { ...deps, serverName })
  const isAmbiguous = fault === 'hungUp' || fault === 'noTls' || fault === 'tlsFailed'
  const greeting = isAmbiguous ? probeReply(address, http2Hello, deps) : undefined
  const tlsProbe = await handshakePromise
  // The server uses TLS if the probe detected TLS or if the original fault concerns a certificate.
  // The probe alone is not enough, because its handshake may time out on a busy machine.
  if (tlsProbe.isTls || certificateFaults.has(fault)) {
    if (!usesTls) return { symptom: 'speaksTls', facts }
    if (fault === 'hungUp' && (await acceptsClient(address, tlsProbe, deps))) {
      return { symptom: 'hungUp', facts }
    }
    const { certificate } = tlsProbe
    return diagnoseCertificate(fault, {
      certificate,
      tls: deps.tls,
      wallMs: deps.clock.wall(),
      facts,
    })
  }
  // If the server speaks plaintext HTTP/2 and the client used TLS, the client has the wrong scheme.
  // If the client used plaintext too, it is configured correctly, and the server merely closed one
  // connection.
  if (isHttp2Reply(await greeting)) return { symptom: usesTls ? 'speaksPlain' : 'hungUp', facts }
  const reply = await probeProtocol(address, deps)
  const overHttp =
    reply.startsWith('HTTP/1') && (await diagnoseOverHttp(address, withoutTls(deps), facts))
  return overHttp || diagnoseReply(reply, facts)
}

/**
 * Diagnoses the failure of an HTTP/1.1 request, such as one for /metrics. Unlike a gRPC call, it
 * may go to any HTTP server, and it fails on a port that works for gRPC.
 */
export async function diagnoseHttpError(
  failure: DialError,
  deps: DiagnoseDeps,
): Promise<Observation> {
  const { address, fault, cause } = failure
  const facts = dialErrorFacts(failure)
  // An HTTP client reports the reply of a plaintext server to its TLS handshake as `tlsFailed`.
  if (fault === 'noTls' || fault === 'tlsFailed') {
    const { isTls } = await probeTls(address, { ...deps, serverName: deps.tls?.serverName })
    const isPlain = !isTls && (await probeProtocol(address, deps)).startsWith('HTTP/1')
    if (isPlain) return { symptom: 'speaksPlain', facts }
  }
  // A gRPC server closes the connection, or sends HTTP/2 frames that the HTTP parser rejects.
  const isUnparsable = cause instanceof Error && 'code' in cause && /^HPE_/.test(String(cause.code))
  if ((fault === 'hungUp' || isUnparsable) && (await speaksHttp2(address, deps))) {
    return { symptom: 'grpcOnly', facts }
  }
  return diagnoseDialError(failure, deps)
}

async function speaksHttp2(address: Address, { tls, ...deps }: DiagnoseDeps): Promise<boolean> {
  if (tls === undefined) return isHttp2Reply(await probeReply(address, http2Hello, deps))
  const probe = await probeTls(address, { ...deps, serverName: tls.serverName, client: tls })
  return probe.speaksHttp2
}

/**
 * Returns whether a server that closed a connection has no objection to this client. A member that
 * restarts closes connections too, so only a probe can show that a certificate is refused.
 */
async function acceptsClient(
  address: Address,
  anonymousProbe: TlsProbeResult,
  { tls: client, ...deps }: DiagnoseDeps,
): Promise<boolean> {
  if (anonymousProbe.acceptsClient) return true
  if (client?.cert === undefined) return false
  const probe = await probeTls(address, { ...deps, serverName: client.serverName, client })
  return probe.acceptsClient
}

const withoutTls = (deps: DiagnoseDeps): DiagnoseDeps => ({ ...deps, tls: undefined })

/**
 * Makes an observation more specific by probing the port, in two cases. One is a dial error that
 * has not been probed yet. The other is the symptom `notEtcd`, an HTTP response that is not gRPC:
 * it may come from a proxy, or from etcd's peer port, which also speaks HTTP/2 over TLS.
 */
export async function refineObservation(
  observation: Observation,
  endpoint: string,
  { settings, ...deps }: ProbeDeps & { settings: TlsSettings },
): Promise<Observation> {
  const { symptom, facts, unprobedError } = observation
  const loadTls = async (isSecure: boolean): Promise<TlsOptions | undefined> =>
    isSecure ? (await import('../tls.js')).readTlsOptions(settings) : undefined
  if (unprobedError !== undefined)
    return diagnoseDialError(unprobedError, { ...deps, tls: await loadTls(unprobedError.usesTls) })
  if (symptom !== 'notEtcd') return observation
  const { addresses, secure } = parseEndpoints([endpoint], settings)
  const [address] = addresses
  if (address === undefined) return observation
  const probeDeps = { ...deps, tls: await loadTls(secure) }
  return (await diagnoseOverHttp(address, probeDeps, { ...facts, where: endpoint })) ?? observation
}

/** These faults involve a certificate, which proves that the server uses TLS. */
const certificateFaults: ReadonlySet<DialFault> = new Set([
  ...(['unknownAuthority', 'expired', 'notYetValid'] as const),
  ...(['wrongPurpose', 'wrongName', 'certificateRefused'] as const),
])

/** A connection that has failed its probe has the HTTP status of a proxy as its cause. */
function symptomOfDialError({ fault, cause }: DialError): Symptom | undefined {
  const httpStatus = cause instanceof RpcError ? cause.httpStatus : undefined
  return httpStatus === undefined ? symptomsByFault[fault] : symptomsByHttpStatus[httpStatus]
}

function dialErrorFacts({ address, reason, cause }: DialError): Record<string, string> {
  const details = {
    detail: reason,
    ...(cause instanceof RpcError && { status: `${cause.httpStatus}` }),
  }
  if ('path' in address) {
    const { path } = address
    return { where: `unix:${path}`, path, host: path, port: '2379', ...details }
  }
  const { host, port } = address
  const displayHost = host.includes(':') ? `[${host}]` : host
  const where = `${displayHost}:${port}`
  const facts = { where, host: displayHost, address: host, port: String(port), ...details }
  return cause instanceof ProxyError
    ? { ...facts, proxy: cause.proxy, detail: cause.detail }
    : facts
}

const versionRequest = 'GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n'

/** PostgreSQL's SSLRequest message, to which it responds with a single letter. */
const postgresHello = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47])

async function probeProtocol(address: Address, deps: ProbeDeps): Promise<string> {
  const reply = (await probeReply(address, versionRequest, deps)).toString('latin1')
  if (reply !== '') return reply
  // Try PostgreSQL's own greeting separately. PostgreSQL interprets the first bytes of an HTTP
  // request as a message length, and closes the connection without a reply.
  const letter = (await probeReply(address, postgresHello, deps)).toString('latin1')
  return /^[NS]$/.test(letter) ? 'PostgreSQL' : ''
}

const protocolsByReplyPattern: readonly (readonly [RegExp, string])[] = [
  [/^HTTP\/1/, 'HTTP/1.1'],
  [/^SSH-/, 'SSH'],
  [/^PostgreSQL$|^[ER]\0\0/, 'PostgreSQL'],
  [/^-[A-Z]+ /, 'the Redis protocol'],
  [/^...\0\n\d/s, 'the MySQL protocol'],
  [/^220[ -]/, 'SMTP or FTP'],
]

function diagnoseReply(reply: string, facts: Observation['facts']): Observation {
  if (reply === '') return { symptom: 'hungUp', facts }
  const [, protocol = 'another protocol'] =
    protocolsByReplyPattern.find(([pattern]) => pattern.test(reply)) ?? []
  return { symptom: 'otherService', facts: { ...facts, protocol } }
}

/** The etcd errors that concern authentication or the cluster's ability to serve requests. */
const symptomsByErrorCode: Readonly<Partial<Record<EtcdErrorCode, Symptom>>> = {
  authFailed: 'authFailed',
  userEmpty: 'userEmpty',
  invalidAuthToken: 'invalidAuthToken',
  notSupportedForLearner: 'learnerOnly',
  noSpace: 'noSpace',
  corrupt: 'corrupt',
  dataDirLost: 'dataDirLost',
  diskFull: 'diskFull',
  memoryFull: 'memoryFull',
}

/** Returns what an error and its causes reveal without any probing. The result may be empty. */
export function diagnoseError(error: unknown, facts: Observation['facts']): readonly Observation[] {
  for (let next = error; next instanceof Error; next = next.cause) {
    if (addsNamelessUser(next) || next instanceof LoginWithheldError) break
    const observations = diagnoseSingleError(next, facts)
    const member = listedMemberOf(next)
    if (observations.length > 0) return observations.map((it) => atListedMember(it, member))
  }
  return []
}

/** etcd rejects this call with the error that otherwise means that the client has not logged in. */
function addsNamelessUser(error: Error): boolean {
  const call = failedCallOf(error)
  if (!isEtcdError(error, 'userEmpty') || !call?.path.endsWith('/UserAdd')) return false
  return AuthUserAddRequest.decode(call.request).name === ''
}

/** The usual remedy for these symptoms is to correct the endpoint, which the user did not give. */
const atListedMember = (observation: Observation, listedMember: string | undefined): Observation =>
  listedMember && ['refused', 'noSuchHost', 'noSocket'].includes(observation.symptom)
    ? { ...observation, facts: { ...observation.facts, listedMember } }
    : observation

function diagnoseSingleError(error: Error, facts: Observation['facts']): readonly Observation[] {
  if (error instanceof EndpointError) return [error.observation]
  if (error instanceof LoginTimeoutError) {
    return [{ symptom: error.hasLeader ? 'loginTimeout' : 'loginWithoutLeader', facts }]
  }
  if (error instanceof AggregateError)
    return error.errors.flatMap((inner) => diagnoseError(inner, facts))
  if (error instanceof DialError) {
    const symptom = symptomOfDialError(error)
    const dialFacts = dialErrorFacts(error)
    return [
      symptom
        ? { symptom, facts: dialFacts }
        : { symptom: 'other', facts: dialFacts, unprobedError: error },
    ]
  }
  if (error instanceof NoAddressError) {
    return [{ symptom: 'badEndpoint', facts: { ...facts, detail: error.message } }]
  }
  if (error instanceof ConnectionError && error.exitCode === ExitCode.invalidArguments)
    return diagnoseTlsFiles(error, facts)
  const message = 'details' in error ? String(error.details) : error.message
  const code = error instanceof EtcdError ? error.code : etcdErrorCode(message)
  // etcd sends this text only for calls that need root.
  if (unnamedErrorCode(error) === 'permissionDenied') return [{ symptom: 'rootNeeded', facts }]
  if (unnamedErrorCode(error) === 'noPasswordUser') return [{ symptom: 'noPasswordUser', facts }]
  if (code === 'permissionDenied') return [diagnosePermissionDenied(error, facts)]
  // The usual remedy, to have root set a new password, cannot help root.
  if (code === 'authFailed' && facts.user === 'root') return [{ symptom: 'rootAuthFailed', facts }]
  const symptom = code === undefined ? undefined : symptomsByErrorCode[code]
  if (symptom !== undefined) return [{ symptom, facts }]
  // Any change to users or roles outdates a JWT. A login or a certificate retries such a call.
  if (isTokenInvalid(error)) return [{ symptom: 'invalidAuthToken', facts }]
  const httpStatus = error instanceof RpcError ? error.httpStatus : undefined
  if (httpStatus !== undefined) {
    const symptom = symptomsByHttpStatus[httpStatus] ?? 'notEtcd'
    return [{ symptom, facts: { ...facts, status: String(httpStatus) } }]
  }
  if (unknownRequestPattern.test(message)) return [{ symptom: 'unknownRequest', facts }]
  // This is the response of a gRPC server that has other services.
  return message.includes('unknown service etcdserverpb') ? [{ symptom: 'notEtcd', facts }] : []
}

/** An older etcd or grpc-proxy sends the first text, and grpc-proxy the second for a promotion. */
const unknownRequestPattern = /^(unknown method \w+ for service etcdserverpb\.|not implemented$)/

/** etcd sends none of these. Any other status means that the call was not forwarded as gRPC. */
const symptomsByHttpStatus: Readonly<Record<number, Symptom>> = {
  400: 'gatewayBadRequest',
  401: 'gatewayDenied',
  403: 'gatewayDenied',
  413: 'gatewaySizeLimit',
  429: 'gatewayRateLimit',
  500: 'gatewayFailed',
  502: 'badGateway',
  503: 'badGateway',
  504: 'badGateway',
}

/** Diagnoses an error in the TLS files, which are read before dialing. */
function diagnoseTlsFiles(
  { cause }: ConnectionError,
  facts: Observation['facts'],
): readonly Observation[] {
  if (cause instanceof FileError) return [cause.observation]
  const { code, path: file = '' } = (cause ?? {}) as NodeJS.ErrnoException
  if (code === 'EACCES') return [{ symptom: 'unreadableFile', facts: { ...facts, file } }]
  if (code === 'ENOENT') return [{ symptom: 'missingFile', facts: { ...facts, file } }]
  return []
}

interface RequiredPermission {
  readonly kind: 'read' | 'write' | 'readwrite'
  readonly key: Uint8Array
  readonly range_end?: Uint8Array
}

const readPermission = (request: RangeRequest): RequiredPermission => ({ kind: 'read', ...request })
const writePermission = (request: PutRequest | DeleteRangeRequest): RequiredPermission => ({
  kind: request.prev_kv ? 'readwrite' : 'write',
  ...request,
})

const permissionsByMethod: Readonly<
  Record<string, (request: Uint8Array) => RequiredPermission | undefined>
> = {
  Range: (request) => readPermission(RangeRequest.decode(request)),
  RangeStream: (request) => readPermission(RangeRequest.decode(request)),
  Watch: (request) => ({ kind: 'read', ...WatchCreateRequest.decode(request) }),
  Put: (request) => writePermission(PutRequest.decode(request)),
  DeleteRange: (request) => writePermission(DeleteRangeRequest.decode(request)),
  Txn: (request) => txnPermission(TxnRequest.decode(request)),
}

/**
 * Matches the RPCs that need key permissions. The others concern members, users or the whole
 * database, so a denial there means that the root role is needed.
 */
const keyRpcPattern = /^\/etcdserverpb\.(KV\/(?!Compact)|Watch|Lease)/

/**
 * Derives the missing permission from the failed call, because the error text is always the same.
 */
function diagnosePermissionDenied(error: Error, facts: Observation['facts']): Observation {
  const call = failedCallOf(error)
  if (call !== undefined && !keyRpcPattern.test(call.path)) return { symptom: 'rootNeeded', facts }
  return { symptom: 'permissionDenied', facts: { ...facts, ...(call && permissionFacts(call)) } }
}

function permissionFacts({ path, request }: FailedCall): Observation['facts'] {
  const permission = permissionsByMethod[path.slice(path.lastIndexOf('/') + 1)]?.(request)
  if (permission === undefined) return {}
  const [key, end] = [permission.key, permission.range_end ?? new Uint8Array()].map((bytes) =>
    openEnd.equals(bytes) ? '\0' : printableText(bytes),
  )
  // Omit the key if it is not printable text, because it cannot be shown in the suggested command.
  if (key === undefined || end === undefined) return {}
  return { kind: permission.kind, key, ...(end !== '' && { end }) }
}

function printableText(bytes: Uint8Array): string | undefined {
  const decoded = Buffer.from(bytes).toString()
  return /[\p{Cc}\ufffd]/u.test(decoded) ? undefined : decoded
}

/**
 * A transaction is rejected as a whole, so suggest access to the keys of its first operation, with
 * write access only if any operation writes. A lock or an election has a new key in every run, so
 * it needs its whole queue.
 */
function txnPermission({ success, failure }: TxnRequest): RequiredPermission | undefined {
  const operations = [...success, ...failure]
  const [first] = operations.flatMap(
    ({ request_range: range, request_put: put, request_delete_range: deleted }: RequestOp) =>
      range ?? put ?? deleted ?? [],
  )
  const put = success[0]?.request_put
  const needed = (put && queueRangeOf(put)) ?? first
  const isReadOnly = operations.every(({ request_range: range }) => range !== undefined)
  return needed && { ...needed, kind: isReadOnly ? 'read' : 'readwrite' }
}
