// endpoint.ts: the steps of a call that belong to one endpoint, from its name to its version. What
// fails is what fails for every command, for it connects as they do; what lies below is looked at
// beside it.
import { isIP } from 'node:net'
import {
  type EndpointView,
  endpointView,
  type Looker,
} from '../../../connection/diagnosis/cluster-view.js'
import { diagnosis, type Seen, type Step, steps } from '../../../connection/diagnosis/diagnosis.js'
import { lookedInto, seenIn } from '../../../connection/diagnosis/evidence.js'
import { endpointPort, type PortView } from '../../../connection/diagnosis/port-view.js'
import { tlsSettings } from '../../framework/connecting.js'
import type { CommandContext } from '../../framework/context.js'
import { type Finding, fine, wrong } from './finding.js'

export interface EndpointReport {
  readonly endpoint: string
  readonly view: EndpointView
  readonly port: PortView | undefined
  readonly findings: readonly Finding[]
  /** A member of etcd answers there, or a proxy, be it with a refusal. */
  readonly isReached: boolean
  /** What the member has against the caller. */
  readonly refusals: readonly Seen[]
}

export async function examined(
  ctx: CommandContext,
  endpoint: string,
  looker: Looker,
): Promise<EndpointReport> {
  const view = await endpointView(endpoint, looker)
  const user = ctx.globals.user.replace(/:.*/s, '')
  const settings = tlsSettings(ctx.globals)
  const around = { clock: ctx.clock, lookup: ctx.lookup, settings }
  const seen = await Promise.all(
    seenIn(view.error, { where: endpoint, user }).map((one) => lookedInto(one, endpoint, around)),
  )
  const obstacle = seen.find((one) => indexOf(one) <= lastStep)
  const refusals = seen.filter((one) => one !== obstacle)
  // Without an address there is no port to look at.
  const hasAddress = obstacle === undefined || indexOf(obstacle) > steps.indexOf('address')
  const place = hasAddress ? await portThere(ctx, endpoint, looker) : undefined
  const failedAt = obstacle === undefined ? lastStep + 1 : indexOf(obstacle)
  const below = place === undefined ? [] : seenBelow(endpoint, place)
  const findings = below.filter(({ step }) => steps.indexOf(step) < failedAt)
  if (obstacle !== undefined) findings.push(wrong(obstacle, endpoint))
  else if (view.answer !== undefined) findings.push(version(endpoint, view.answer.status.version))
  const isReached =
    view.answer !== undefined || refusals.length > 0 || (!obstacle && view.members.length > 0)
  if (!isReached && obstacle === undefined) {
    const detail = view.error instanceof Error ? view.error.message : 'no answer'
    findings.push(wrong({ sign: 'other', facts: { where: endpoint, detail } }, endpoint))
  }
  return { endpoint, view, port: place?.view, findings, isReached, refusals }
}

const lastStep = steps.indexOf('version')
const indexOf = (seen: Seen): number => steps.indexOf(diagnosis(seen).step)

type PortSeen = NonNullable<Awaited<ReturnType<typeof endpointPort>>>

async function portThere(
  { globals, lookup }: CommandContext,
  endpoint: string,
  { clock, limitMs }: Looker,
): Promise<PortSeen | undefined> {
  const parts = { clock, lookup, limitMs }
  // Files that cannot be read are a finding already.
  return endpointPort(endpoint, tlsSettings(globals), parts).catch(() => undefined)
}

function seenBelow(endpoint: string, { address, isSecure, view }: PortSeen): Finding[] {
  const ok = (step: Step, seen: string): Finding => fine(step, seen, endpoint)
  const { ip = 'an address', connectMs } = view
  const findings: Finding[] = []
  if ('path' in address) findings.push(ok('name', 'a socket file'), ok('address', address.path))
  else {
    const isAddress = isIP(address.host) !== 0
    findings.push(
      ok('name', isAddress ? 'an IP address' : `${address.host} leads to ${ip}`),
      ok('address', isAddress ? address.host : ip),
    )
  }
  if (connectMs !== undefined) findings.push(ok('tcp', `connected in ${connectMs.toFixed(1)} ms`))
  findings.push(ok('tls', isSecure ? chainText(view) : 'not used'), ...expiring(endpoint, view))
  findings.push(ok('http2', 'spoken'))
  return findings
}

function chainText({ chain }: PortView): string {
  const [server, ...above] = chain
  if (server === undefined) return 'used'
  const names = (server.subjectAltName ?? '').replace(/DNS:|IP Address:/g, '')
  const signers = above.map(({ subject }) => oneLine(subject))
  const signed = signers.length > 0 ? signers.join(', ') : oneLine(server.issuer)
  return `certificate for ${names}, valid until ${dayOf(server.validTo)}, signed by ${signed}`
}

const oneLine = (name: string | undefined): string => (name ?? '').replace(/\n/g, ', ')
const dayOf = (date: string): string => new Date(date).toISOString().slice(0, 10)

/** Time enough to renew a certificate in working hours. */
const soonMs = 30 * 24 * 60 * 60 * 1000

function expiring(endpoint: string, { chain, clock }: PortView): Finding[] {
  const [next] = chain.map(({ validTo }) => validTo).sort((a, b) => Date.parse(a) - Date.parse(b))
  if (next === undefined || clock === undefined) return []
  if (Date.parse(next) - clock.hereMs > soonMs) return []
  return [wrong({ sign: 'expiresSoon', facts: { where: endpoint, date: dayOf(next) } }, endpoint)]
}

/** The oldest minor version of etcd 3 that still gets fixes. */
const oldestMinor = 5

function version(endpoint: string, text: string): Finding {
  const [major = 0, minor = 0] = text.split('.').map(Number)
  const isOld = major < 3 || (major === 3 && minor < oldestMinor)
  if (!isOld) return fine('version', `etcd ${text}`, endpoint)
  return wrong({ sign: 'oldServer', facts: { where: endpoint, version: text } }, endpoint)
}
