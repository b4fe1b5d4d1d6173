// This module races the addresses of a host name (RFC 8305). Node tries them in turn, and aborts
// each attempt but the last after 250 ms, so it never reaches a distant address that is followed by
// a dead one.
//
// Here the first socket resolves the name and tries the addresses as usual, but leaves one only
// when it fails. While that socket is still connecting, rivals start on the later addresses. A name
// that connects promptly thus needs one socket, and the error of the first socket covers them all.
import net, { type LookupFunction, type Socket } from 'node:net'
import { type Clock, systemClock, type Timer } from '../../../platform/time/clock.js'
import { sharedLookup } from './shared-lookup.js'

/** The delay between the starts of two attempts, as RFC 8305 recommends. */
const attemptDelayMs = 250

/** The longest time that Node can allow an attempt. */
const unlimitedAttemptMs = 2 ** 31 - 1

export interface RaceOptions {
  readonly host: string
  readonly port: number
  readonly lookup?: LookupFunction | undefined
  readonly clock?: Clock | undefined
}

/** Starts one socket, with options that both `node:net` and `node:tls` accept. */
export type OpenSocket<S> = (target: { host: string; port: number }) => S

/**
 * Returns the first socket, which reports a failure and ends the race when it is destroyed. If a
 * rival connects earlier, `onReplace` receives the rival, and the first socket is destroyed.
 */
export function raceAddresses<S extends Socket>(
  { host, port, lookup = sharedLookup, clock = systemClock }: RaceOptions,
  { open, onReplace }: { open: OpenSocket<S>; onReplace(winner: S): void },
): S {
  const options = { autoSelectFamilyAttemptTimeout: unlimitedAttemptMs, lookup: deferred(lookup) }
  const first = open({ host, port, ...options })
  const rivals = new Set<S>()
  const untried: string[] = []
  let firstIp: string | undefined
  let timer: Timer | undefined
  const stop = (): void => {
    timer?.cancel()
    for (const rival of rivals) rival.destroy()
  }
  const startRival = (): void => {
    timer?.cancel()
    const ip = untried.shift()
    if (ip === undefined || !first.connecting) return
    timer = clock.after(attemptDelayMs, startRival)
    const rival = open({ host: ip, port })
    rivals.add(rival)
    rival.on('error', startRival).once('connect', () => {
      if (first.destroyed) return
      rivals.delete(rival)
      stop()
      onReplace(rival.off('error', startRival))
      first.destroy()
    })
  }
  first.on('lookup', (error: Error | null, ip: string) => {
    if (error) return
    firstIp ??= ip
    if (ip === firstIp) return
    // If one family is unreachable, the other must not wait for all of its addresses.
    const isOtherFamily = (it: string): boolean => net.isIP(it) !== net.isIP(firstIp ?? '')
    if (isOtherFamily(ip) && !untried.some(isOtherFamily)) untried.unshift(ip)
    else untried.push(ip)
    timer ??= clock.after(attemptDelayMs, startRival)
  })
  return first.once('connect', stop).once('close', stop)
}

/** Delays a lookup that may respond synchronously, until the socket has its `lookup` listener. */
const deferred =
  (lookup: LookupFunction): LookupFunction =>
  (host, options, callback) =>
    lookup(host, options, (...result) => process.nextTick(callback, ...result))

/** Opens a plain socket to the fastest address. Destroying `first` cancels the attempts. */
export function connectToFastest(options: RaceOptions): { first: Socket; winner: Promise<Socket> } {
  let onReplace: (winner: Socket) => void
  const first = raceAddresses(options, { open: net.connect, onReplace: (it) => onReplace(it) })
  const winner = new Promise<Socket>((resolve, reject) => {
    onReplace = resolve
    first.once('connect', () => resolve(first)).on('error', reject)
  })
  return { first, winner }
}
