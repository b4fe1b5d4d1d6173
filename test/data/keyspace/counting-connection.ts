// A test helper that measures how much is read from a cluster.

import type { Connection } from '../../../src/connection/connect.js'
import { summarizeRange } from '../../../src/protocol/etcd/range-summary.js'

interface CountingConnection {
  connection: Connection
  keysRead(): number
  callCount(): number
}

/** Wraps a connection to count its range calls and the keys that they return. */
export function countingConnection(real: Connection): CountingConnection {
  let [keysRead, callCount] = [0, 0]
  const countKeys = (message: Buffer): Buffer => {
    keysRead += summarizeRange(message).kvCount
    return message
  }
  const connection: Connection = {
    ...real,
    async rangeRaw(...call) {
      callCount++
      return countKeys(await real.rangeRaw(...call))
    },
    async manyRanges(...call) {
      callCount++
      return (await real.manyRanges(...call)).map(countKeys)
    },
    async *rangeStream(...call) {
      callCount++
      for await (const message of real.rangeStream(...call)) yield countKeys(message)
    },
  }
  return { connection, keysRead: () => keysRead, callCount: () => callCount }
}
