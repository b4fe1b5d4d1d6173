// Test helpers that make random changes to a cluster and read its change history back.
import type { Connection } from '../../../src/connection/connect.js'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'

export const put = (key: string, value: string) => ({
  request_put: { key: Buffer.from(key), value: Buffer.from(value) },
})
const remove = (key: string, end = '') => ({
  request_delete_range: { key: Buffer.from(key), range_end: Buffer.from(end) },
})

/**
 * Runs a random transaction of puts, single-key deletions or range deletions. Returns the revision
 * of the cluster.
 */
export async function writeRandom(
  { kv }: Pick<Connection, 'kv'>,
  random: (limit: number) => number,
): Promise<number> {
  const key = (): string => `k${random(20)}`
  const value = String(random(1000))
  const [first, second] = [key(), key()]
  const choices = [
    [put(first, value)],
    [put(first, value), ...(first === second ? [] : [remove(second)])],
    [remove('k1', 'k2'), put('a', value)],
    [remove(first)],
  ]
  const { header } = await kv.txn({ success: choices[random(choices.length)] ?? [] })
  return Number(header?.revision)
}

/**
 * Returns the cluster's changes from revision `from` to `to`, formatted as `formatRecords` formats
 * those of a backup.
 */
export async function clusterChanges(
  { pastEvents }: Pick<Connection, 'pastEvents'>,
  { from, to }: { from: number; to: number },
): Promise<string[]> {
  const texts: string[] = []
  const range = { key: openEnd, range_end: openEnd }
  for await (const changes of pastEvents({ range, from, to })) {
    for (const { revision, isDeletion, pair } of changes) {
      texts.push(`${revision} ${pair.key}${isDeletion ? '' : `=${pair.value}`}`)
    }
  }
  return texts
}
