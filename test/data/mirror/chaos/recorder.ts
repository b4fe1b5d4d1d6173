// This module records every change of a cluster, and checks the invariant of a mirror of `/app` at
// every recorded revision of its destination.
import assert from 'node:assert'
import { createHash } from 'node:crypto'
import type { Connection } from '../../../../src/connection/connection.js'
import type { Position } from '../../../../src/data/mirror/position.js'
import type { Event } from '../../../../src/protocol/etcd/gen/kv.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'

export class Recorder {
  /** For each revision, the XOR of the digests of the keys of `/app` that have no lease. */
  readonly digests: bigint[] = [0n, 0n]
  readonly positions = new Map<number, Position>()
  position: Position | undefined
  readonly #keyDigests = new Map<string, bigint>()

  get revision(): number {
    return this.digests.length - 1
  }

  /** Records until the connection is closed. */
  async record(connection: Connection): Promise<void> {
    const request = { ...prefixRange(Buffer.alloc(0)), start_revision: '2' }
    for await (const response of connection.watch(request, { waitsForLeader: true })) {
      assert(!response.canceled, `the recording has ended: ${response.cancel_reason}`)
      for (const event of response.events) this.#apply(event)
    }
  }

  #apply({ type, kv }: Event): void {
    assert(kv)
    const key = kv.key.toString()
    const revision = Number(kv.mod_revision)
    const isCounted = type === 0 && kv.lease === '0' && /^\/app(\/|$)/.test(key)
    const hex = createHash('sha1').update(`${key}=`).update(kv.value).digest('hex')
    const digest = isCounted ? BigInt(`0x${hex}`) : 0n
    this.digests[revision] =
      (this.digests.at(-1) ?? 0n) ^ (this.#keyDigests.get(key) ?? 0n) ^ digest
    this.#keyDigests.set(key, digest)
    if (key === '/.tsctl/mirror//app') this.position = JSON.parse(kv.value.toString())
    if (this.position !== undefined) this.positions.set(revision, this.position)
  }
}

/** Returns a summary, or throws at the first revision that differs. */
export function checkRecordings(source: Recorder, destination: Recorder): string {
  const following = [...destination.positions].filter(([, { state }]) => state === 'following')
  for (const [at, { revision }] of following) {
    const message = `destination revision ${at} differs from source revision ${revision}`
    assert.equal(destination.digests[at], source.digests[revision], message)
  }
  const copyingCount = destination.positions.size - following.length
  return (
    `${source.revision} source revisions; ${following.length} destination revisions are equal, ` +
    `${copyingCount} were in the state copying, and none differs`
  )
}
