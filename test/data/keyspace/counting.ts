// counting.ts: how much of a cluster was read, whatever came of it.

import type { Connection } from '../../../src/connection/connect.js'
import { summarizeRange } from '../../../src/protocol/etcd/range-summary.js'

interface Counting {
  connection: Connection
  keysRead(): number
  callCount(): number
}

/** The same connection, and how many keys it was given in how many calls. */
export function counting(real: Connection): Counting {
  let [keysRead, callCount] = [0, 0]
  const counted = (message: Buffer): Buffer => {
    keysRead += summarizeRange(message).count
    return message
  }
  const connection: Connection = {
    ...real,
    async rangeRaw(...call) {
      callCount++
      return counted(await real.rangeRaw(...call))
    },
    async manyRanges(...call) {
      callCount++
      return (await real.manyRanges(...call)).map(counted)
    },
    async *rangeStream(...call) {
      callCount++
      for await (const message of real.rangeStream(...call)) yield counted(message)
    },
  }
  return { connection, keysRead: () => keysRead, callCount: () => callCount }
}
