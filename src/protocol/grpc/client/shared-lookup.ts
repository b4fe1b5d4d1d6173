// This module resolves host names for Node's sockets. Node runs only two lookups at a time, and
// cannot cancel one. If each attempt to connect started its own, a name whose DNS server is silent
// would hold up every other name, even one from /etc/hosts. Attempts therefore share a lookup.
//
// A lookup that has lost a packet takes seconds, however. An attempt that joins a lookup and has to
// wait therefore starts a second one, but never a third. The first result is used for all attempts.
import type { LookupFunction } from 'node:net'
import { type Clock, systemClock } from '../../../platform/time/clock.js'

/** This exceeds the dialer's `staggerMs`, so that the next endpoint's name is looked up first. */
const secondLookupAfterMs = 300

type LookupCallback = Parameters<LookupFunction>[2]

interface SharedLookupDeps {
  readonly lookup: LookupFunction
  readonly clock: Clock
  /** The callbacks of the attempts that wait for each lookup. */
  readonly pendingLookups: Map<string, LookupCallback[]>
}

/** Returns a function like `lookup` that joins an equal lookup that is in progress. */
export function shareLookups({ lookup, clock, pendingLookups }: SharedLookupDeps): LookupFunction {
  return (host, options, callback) => {
    const key = [host, options.family, options.hints, options.all].join()
    const callbacks = pendingLookups.get(key) ?? []
    pendingLookups.set(key, callbacks)
    callbacks.push(callback)
    const isPending = (): boolean => pendingLookups.get(key) === callbacks
    const start = (): void =>
      lookup(host, options, (...result) => {
        if (!isPending()) return
        pendingLookups.delete(key)
        for (const waiting of callbacks) waiting(...result)
      })
    if (callbacks.length === 1) start()
    else if (callbacks.length === 2) clock.after(secondLookupAfterMs, () => isPending() && start())
  }
}

/** An IP address needs no lookup, so `node:dns` is loaded lazily. */
const systemLookup: LookupFunction = (host, options, callback) => {
  import('node:dns')
    .then((dns) => dns.default.lookup(host, options, callback))
    .catch((error: Error) => callback(error, []))
}

/** The fast path and the full CLI are separate bundles, so each has its own copy of this module. */
const property = Symbol.for('tsctl.lookupCallbacks')
const shared: typeof globalThis & { [property]?: SharedLookupDeps['pendingLookups'] } = globalThis

/** Like `dns.lookup()`, but shared by all attempts of the process. */
export const sharedLookup: LookupFunction = (host, options, callback) => {
  shared[property] ??= new Map()
  const deps = { lookup: systemLookup, clock: systemClock, pendingLookups: shared[property] }
  shareLookups(deps)(host, options, callback)
}
