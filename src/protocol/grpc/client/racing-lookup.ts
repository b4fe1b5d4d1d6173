// This module races the addresses of a host name for `node:http`, which needs its socket before the
// winner is known. The race therefore runs as part of the DNS lookup, at the price of one more TCP
// connection if the name has several addresses.
import type { EventEmitter } from 'node:events'
import type { LookupFunction, Socket } from 'node:net'
import type { Address } from '../address.js'
import { connectToFastest } from './address-race.js'
import type { Route } from './dial.js'
import { sharedLookup } from './shared-lookup.js'

/** Calls `start` with a lookup that returns only the fastest address. `close` ends the race. */
export function withRacingLookup<T extends EventEmitter>(
  address: Address,
  { lookup = sharedLookup, clock }: Route,
  start: (options: { lookup?: LookupFunction }) => T,
): T {
  if ('path' in address) return start({})
  let scout: Socket | undefined
  let isClosed = false
  const racingLookup: LookupFunction = (host, options, callback) =>
    lookup(host, options, (error, found, family) => {
      if (error || isClosed || typeof found === 'string' || found.length < 2)
        return callback(error, found, family)
      const replay: LookupFunction = (_host, _options, done) => done(null, found)
      const { first, winner } = connectToFastest({ ...address, lookup: replay, clock })
      scout = first
      winner.then(
        (socket) => {
          const fastest = found.filter((it) => it.address === socket.remoteAddress)
          socket.destroy()
          callback(null, fastest.length > 0 ? fastest : found)
        },
        (failure: Error) => callback(failure, []),
      )
    })
  return start({ lookup: racingLookup }).once('close', () => {
    isClosed = true
    scout?.destroy()
  })
}
