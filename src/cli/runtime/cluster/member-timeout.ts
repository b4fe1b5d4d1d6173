// This module decides how long a member has to respond before a command counts it as down. The
// limit is short, so that a dead member is reported quickly, and grows if the cluster is distant.

import type { StatusQueryDeps } from '../../../connection/diagnosis/endpoint-query.js'
import { usesTls } from '../../../connection/endpoints.js'
import type { CommandContext, CommandLine } from '../../command.js'
import { originOf } from '../../command-line/flags/settings.js'
import { tlsSettingsFromFlags, transportFromFlags } from './connect-options.js'

export interface MemberTimeout {
  /** The limit for a cluster that is near. */
  readonly timeoutMs: number
  /** Whether the user has set `timeoutMs` with the command's own --timeout, so it never grows. */
  readonly isExact?: boolean
  /** Set if --command-timeout is meant for a long operation, and not for a member that hangs. */
  readonly ignoresCommandTimeout?: boolean
}

/** Returns the limit of a command that has its own --timeout. */
export const timeoutFromFlag = (timeoutMs: number, line: CommandLine): MemberTimeout => ({
  timeoutMs,
  isExact: line.explicitFlags.has('timeout'),
})

/**
 * The first response on a new connection takes four round trips: TCP, TLS, SETTINGS, and the login
 * or the call. As much again is left for the member's work and for a large response.
 */
const roundTripsPerQuery = 8

/** This is enough to open a TLS connection at a round trip of a second. */
const firstResponseTimeoutMs = 4000

/**
 * Returns the timeout of a query that opens its own connection to a member, by the round trips that
 * have been measured so far. A --command-timeout from a variable or a context is not meant for this
 * command in particular, and does not count. Connecting through a proxy takes several more round
 * trips, for which --dial-timeout is added.
 */
export function memberTimeoutMs(ctx: CommandContext, timeout: MemberTimeout): number {
  const { globals, settings } = ctx
  const proxyMs = transportFromFlags(globals).proxy === undefined ? 0 : globals.dialTimeoutMs
  if (timeout.isExact) return timeout.timeoutMs + proxyMs
  const followsFlag =
    !timeout.ignoresCommandTimeout && originOf('commandTimeoutMs', settings) === 'flag'
  // Messages print the limit, so it is rounded to a tenth of a second.
  const distanceMs = Math.round((roundTripsPerQuery * (ctx.roundTripMs() ?? 0)) / 100) * 100
  const commandMs = followsFlag ? globals.commandTimeoutMs : 0
  return Math.max(timeout.timeoutMs + proxyMs, distanceMs, commandMs)
}

/** This is the default of etcdctl's --command-timeout. */
const slowMemberTimeoutMsMin = 5000

/** The logins at three members wait for each other, and etcdctl gives each 2 s by default. */
const concurrentLoginsMs = 6000

/** Returns the timeout for a member that has already responded, and so is slow at worst. */
export function slowMemberTimeoutMs(ctx: CommandContext, timeout: MemberTimeout): number {
  const timeoutMs = memberTimeoutMs(ctx, timeout)
  if (timeout.isExact) return timeoutMs
  return Math.max(timeoutMs, slowMemberTimeoutMsMin, ctx.globals.dialTimeoutMs)
}

/** Returns how a command opens connections to single members. */
export function memberAccessOf({ connect, clock, globals, isDropIn }: CommandContext) {
  const hasLogin = !globals.user.isEmpty || !globals.authJwtToken.isEmpty
  const mayUseTls = (): boolean =>
    globals.discoverySrv !== '' ||
    usesTls({ endpoints: globals.endpoints, tls: tlsSettingsFromFlags(globals) })
  return { open: connect, clock, needsTls: hasLogin && !isDropIn && mayUseTls() }
}

/**
 * Returns the dependencies of `queryEndpoint` for a command that may not have measured a round trip
 * yet. Their `timeoutMs` is a getter, so a copy of the object no longer follows the measurements.
 */
export function createQueryDeps(ctx: CommandContext, timeout: MemberTimeout) {
  const { clock } = ctx
  const endMs = clock.now() + Math.min(firstResponseTimeoutMs, ctx.globals.commandTimeoutMs)
  const measured = new AbortController()
  const isMeasured = (): boolean => ctx.roundTripMs() !== undefined
  return {
    ...memberAccessOf(ctx),
    get timeoutMs() {
      return memberTimeoutMs(ctx, timeout)
    },
    slowTimeoutMs: slowMemberTimeoutMs(ctx, timeout),
    slowLoginTimeoutMs: timeout.isExact ? 0 : concurrentLoginsMs,
    async waitForRoundTrip({ cluster }) {
      const callOptions = { deadlineMs: endMs - clock.now(), signal: measured.signal }
      if (timeout.isExact || isMeasured() || callOptions.deadlineMs <= 0) return
      await cluster.memberList({ linearizable: false }, callOptions).catch(() => {})
      if (isMeasured()) measured.abort()
    },
  } satisfies StatusQueryDeps
}
