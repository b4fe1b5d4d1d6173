// This module resolves host names for Node's sockets. Node runs only two lookups at a time, and
// cannot cancel one. If each attempt to connect started its own, a name whose DNS server is silent
// would hold up every other name, even one from /etc/hosts. Attempts therefore share a lookup.
import type { LookupFunction } from 'node:net'

type LookupResult = Parameters<Parameters<LookupFunction>[2]>

/** The fast path and the full CLI are separate bundles, so each has its own copy of this module. */
const property = Symbol.for('tsctl.pendingLookups')
const shared: typeof globalThis & { [property]?: Map<string, Promise<LookupResult>> } = globalThis

/** Like `dns.lookup()`, but joins an equal lookup that is in progress. */
export const sharedLookup: LookupFunction = (host, options, callback) => {
  shared[property] ??= new Map()
  const pendingLookups = shared[property]
  const key = [host, options.family, options.hints, options.all].join()
  // An IP address needs no lookup, so `node:dns` is loaded lazily.
  const pending =
    pendingLookups.get(key) ??
    import('node:dns')
      .then(
        (dns) =>
          new Promise<LookupResult>((resolve) => {
            dns.default.lookup(host, options, (...result) => resolve(result))
          }),
      )
      .catch((error: Error): LookupResult => [error, []])
      .finally(() => pendingLookups.delete(key))
  pendingLookups.set(key, pending)
  void pending.then((result) => callback(...result))
}
