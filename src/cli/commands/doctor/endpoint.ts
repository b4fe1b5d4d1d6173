// This module has the `doctor` checks for a single endpoint, from name resolution to the server
// version. It connects as any other command does, so it sees the same failures. The lower layers
// (DNS, TCP, TLS) are probed separately for details.
import { isIP } from 'node:net'
import type { ForwardProxy } from '../../../connection/connection.js'
import { diagnoseError, refineObservation } from '../../../connection/diagnosis/diagnose-failure.js'
import {
  type DiagnosisStep,
  diagnose,
  diagnosisSteps,
  type Observation,
} from '../../../connection/diagnosis/diagnosis.js'
import {
  type EndpointView,
  queryEndpoint,
  type StatusQueryDeps,
  type StatusResult,
} from '../../../connection/diagnosis/endpoint-query.js'
import type { PortInfo } from '../../../connection/diagnosis/http-probe.js'
import { routeThrough } from '../../../connection/proxy/tunnel.js'
import { isTimeout } from '../../../platform/abort/context-error.js'
import type { CommandContext } from '../../command.js'
import { PasswordCommandError, UsageError } from '../../errors.js'
import { transportFromFlags, userNameOf } from '../../runtime/cluster/connect-options.js'
import { checkExpiry, formatDate } from './certificates.js'
import { type Finding, okFinding, problemFinding } from './finding.js'
import { type PortProbe, probePort } from './port-probe.js'

export interface EndpointReport {
  readonly endpoint: string
  /** The endpoint's status response and member list, or the error that the request failed with. */
  readonly view: EndpointView
  /**
   * The result of probing the endpoint's TCP port and TLS handshake, or undefined if it was not
   * probed.
   */
  readonly port: PortInfo | undefined
  readonly findings: readonly Finding[]
  /** Whether an etcd member or a proxy responded, even if only with an error. */
  readonly isReached: boolean
  /** The errors with which the member rejected the client, such as a failed login. */
  readonly rejections: readonly Observation[]
}

/** Checks one endpoint, and reports each step up to the first that fails. */
export async function checkEndpoint(
  ctx: CommandContext,
  endpoint: string,
  probeDeps: StatusQueryDeps,
): Promise<EndpointReport> {
  // The probe has a connection of its own, so it need not wait for the query.
  const { timeoutMs } = probeDeps
  const pendingProbe = probePort(ctx, endpoint, { timeoutMs })
  pendingProbe.catch(() => {}) // The rejection is handled below, unless the probe is not needed.
  const view = await queryWithRetry(ctx, endpoint, probeDeps)
  if (view.error instanceof UsageError) throw view.error
  if (view.error instanceof PasswordCommandError) {
    const facts = { detail: view.error.message }
    const findings = [problemFinding({ symptom: 'passwordCommandFailed', facts }, endpoint)]
    return { endpoint, view, port: undefined, findings, isReached: false, rejections: [] }
  }
  const user = userNameOf(ctx.globals)
  const { tls: settings, proxy } = transportFromFlags(ctx.globals)
  const diagnosisDeps = { clock: ctx.clock, ...routeThrough(proxy, ctx), settings }
  const symptoms = await Promise.all(
    diagnoseError(view.error, { where: endpoint, user }).map((symptom) =>
      refineObservation(symptom, endpoint, diagnosisDeps),
    ),
  )
  const connectFailure = symptoms.find((symptom) => stepIndex(symptom) <= lastStepIndex)
  const rejections = symptoms.filter((symptom) => symptom !== connectFailure)
  // Without an address, there is no port to probe.
  const hasAddress =
    connectFailure === undefined || stepIndex(connectFailure) > diagnosisSteps.indexOf('address')
  let portProbe = hasAddress ? await pendingProbe : undefined
  // The probe began before the distance was known, and may have ended without a response.
  if (view.result && portProbe?.portInfo.clock === undefined && probeDeps.timeoutMs > timeoutMs)
    portProbe = await probePort(ctx, endpoint, probeDeps)
  const failedStepIndex =
    connectFailure === undefined ? lastStepIndex + 1 : stepIndex(connectFailure)
  const transportSteps =
    portProbe === undefined
      ? []
      : transportFindings(endpoint, portProbe, { now: ctx.clock.wall(), proxy })
  const findings = transportSteps.filter(
    ({ step }) => diagnosisSteps.indexOf(step) < failedStepIndex,
  )
  if (connectFailure !== undefined) findings.push(problemFinding(connectFailure, endpoint))
  else if (view.result !== undefined)
    findings.push(checkVersion(endpoint, view.result.status.version))
  const isReached =
    view.result !== undefined ||
    rejections.length > 0 ||
    (!connectFailure && view.members.length > 0)
  if (!isReached && connectFailure === undefined) {
    const detail = view.error instanceof Error ? view.error.message : 'no response'
    findings.push(
      problemFinding({ symptom: 'other', facts: { where: endpoint, detail } }, endpoint),
    )
  }
  return { endpoint, view, port: portProbe?.portInfo, findings, isReached, rejections }
}

/**
 * Queries an endpoint again if it has accepted the connection and then timed out, because a
 * balancer may have chosen a member that is down. An HTTP/2 proxy tries its servers for seconds
 * before it reports that, so the status, which may get half of the time, waits as a command does.
 */
async function queryWithRetry(
  { globals }: CommandContext,
  endpoint: string,
  deps: StatusQueryDeps,
): Promise<EndpointView> {
  const view = await queryEndpoint(endpoint, deps)
  if (!isTimeout(view.error) || view.members.length > 0) return view
  const [cause] = diagnoseError(view.error, {})
  if (cause !== undefined) return cause.symptom === 'silent' ? queryEndpoint(endpoint, deps) : view
  const timeoutMs = Math.max(deps.timeoutMs, 2 * globals.commandTimeoutMs)
  return queryEndpoint(endpoint, { ...deps, timeoutMs })
}

/**
 * Checks the certificate and the version of a member that has responded at its advertised URL. The
 * earlier steps have evidently succeeded.
 */
export async function checkAdvertisedEndpoint(
  ctx: CommandContext,
  { endpoint, status }: StatusResult,
  probeDeps: StatusQueryDeps,
): Promise<Pick<EndpointReport, 'port' | 'findings'>> {
  const port = (await probePort(ctx, endpoint, probeDeps))?.portInfo
  const expiry = port === undefined ? [] : checkCertificateExpiry(endpoint, port, ctx.clock.wall())
  return { port, findings: [...expiry, checkVersion(endpoint, status.version)] }
}

/**
 * The index of the last diagnosis step that concerns a single endpoint. A problem in a later step
 * is a rejection of the client.
 */
const lastStepIndex = diagnosisSteps.indexOf('version')
const stepIndex = (symptom: Observation): number => diagnosisSteps.indexOf(diagnose(symptom).step)

function transportFindings(
  endpoint: string,
  { address, isSecure, portInfo }: PortProbe,
  { now, proxy }: { now: number; proxy: ForwardProxy | undefined },
): Finding[] {
  const ok = (step: DiagnosisStep, description: string): Finding =>
    okFinding(step, description, endpoint)
  const { ip = 'an address', connectMs } = portInfo
  const findings: Finding[] = []
  if ('path' in address) findings.push(ok('name', 'a socket file'), ok('address', address.path))
  else if (proxy !== undefined) {
    const name = isIP(address.host) ? 'an IP address' : `the proxy resolves ${address.host}`
    findings.push(ok('name', name), ok('address', `${address.host} through ${proxy.name}`))
  } else {
    const isIpAddress = isIP(address.host) !== 0
    findings.push(
      ok('name', isIpAddress ? 'an IP address' : `${address.host} resolves to ${ip}`),
      ok('address', isIpAddress ? address.host : ip),
    )
  }
  if (connectMs !== undefined) findings.push(ok('tcp', `connected in ${connectMs.toFixed(1)} ms`))
  findings.push(
    ok('tls', isSecure ? describeCertificateChain(portInfo) : 'not used'),
    ...checkCertificateExpiry(endpoint, portInfo, now),
  )
  findings.push(ok('http2', 'supported'))
  return findings
}

function describeCertificateChain({ chain }: PortInfo): string {
  const [server, ...issuers] = chain
  if (server === undefined) return 'used'
  const names = (server.subjectAltName ?? '').replace(/DNS:|IP Address:/g, '')
  const signers = issuers.map(({ subject }) => oneLine(subject))
  const signedBy = signers.length > 0 ? signers.join(', ') : oneLine(server.issuer)
  const expiry = formatDate(server.validTo)
  return `certificate for ${names}, valid until ${expiry}, signed by ${signedBy}`
}

const oneLine = (name: string | undefined): string => (name ?? '').replace(/\n/g, ', ')

const checkCertificateExpiry = (where: string, { chain }: PortInfo, now: number): Finding[] =>
  checkExpiry(chain, { symptom: 'expiresSoon', where, now })

/** The oldest minor version of etcd 3 that still receives fixes. */
const oldestMinor = 5

function checkVersion(endpoint: string, version: string): Finding {
  const [major = 0, minor = 0] = version.split('.').map(Number)
  const isOld = major < 3 || (major === 3 && minor < oldestMinor)
  const finding = isOld
    ? problemFinding({ symptom: 'oldServer', facts: { where: endpoint, version } }, endpoint)
    : okFinding('version', `etcd ${version}`, endpoint)
  return { ...finding, version }
}
