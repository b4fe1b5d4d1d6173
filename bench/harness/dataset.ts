// This module loads many keys into a server before a measurement, with 100 keys per transaction and
// several transactions in flight.
import { connect } from '../../src/sdk/index.js'

const keysPerTransaction = 100
const transactionsInFlight = 8

export interface Dataset {
  prefix: string
  count: number
  valueBytes: number
}

/** Writes the keys of a data set to the local server at `port`. */
export async function loadDataset(
  port: number,
  { prefix, count, valueBytes }: Dataset,
): Promise<void> {
  const connection = await connect({ endpoints: [`127.0.0.1:${port}`] })
  const value = Buffer.alloc(valueBytes, 'v')
  let nextIndex = 0
  const worker = async (): Promise<void> => {
    while (nextIndex < count) {
      const firstIndex = nextIndex
      nextIndex = Math.min(count, firstIndex + keysPerTransaction)
      const success = Array.from({ length: nextIndex - firstIndex }, (_, i) => ({
        request_put: { key: Buffer.from(prefix + String(firstIndex + i).padStart(9, '0')), value },
      }))
      await connection.kv.txn({ success })
    }
  }
  try {
    await Promise.all(Array.from({ length: transactionsInFlight }, worker))
  } finally {
    await connection.close()
  }
}
