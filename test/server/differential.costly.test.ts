// Compares the bundled server with a real etcd. Both receive the same seeded random requests, one
// at a time, and their responses must be equal. The bundled server implements etcd 3.7, while the
// reference may be as old as 3.4; the known differences are listed only in version-differences.ts.
import { expect, test } from 'vitest'
import type { Connection } from '../../src/connection/connect.js'
import { connected } from '../support/clients/connecting.js'
import { firstSeeds, repetitions } from '../support/runner/repetitions.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { suiteServer } from '../support/servers/suite-server.js'
import { differByCheckOrder, responseDifferences } from '../support/servers/version-differences.js'
import { seededRandom } from '../support/values/seeded-random.js'
import { type KnownState, type RandomRequest, randomRequest } from './random-requests.js'

const requestsPerSeed = repetitions({ always: 250, all: 400 })

describeWithEtcd('the bundled server and a real etcd', () => {
  const embedded = suiteServer({ storage: 'disk' })
  const etcd = suiteResource(() => startRealEtcd())
  const ours = suiteResource(() => connected(embedded.endpoint))
  const theirs = suiteResource(() => connected(etcd.endpoint))
  const known: KnownState = { revision: 1, compactRevision: -1, deletions: new Set() }

  test.each(firstSeeds(repetitions({ always: 1, all: 8 })))(
    'return the same responses (seed %i)',
    async (seed) => {
      const random = seededRandom(seed)
      const kinds = new Map<string, number>()
      for (let at = 0; at < requestsPerSeed; at++) {
        const generated = randomRequest(random, known)
        const [our, their] = await Promise.all([
          execute(generated, ours),
          execute(generated, theirs),
        ])
        const errors = { ours: our.error, theirs: their.error }
        if (generated.name === 'txn' && differByCheckOrder(errors)) continue
        expect(our, describeRequest(generated, at)).toEqual(their)
        updateKnownState(generated, our)
        const kind = 'error' in our ? `${generated.name} refused` : generated.name
        kinds.set(kind, (kinds.get(kind) ?? 0) + 1)
      }
      // Most requests must succeed, because comparing only errors would verify little.
      expect(kinds.get('put')).toBeGreaterThan(kinds.get('put refused') ?? 0)
      expect(kinds.get('txn')).toBeGreaterThan(20)
    },
  )

  function updateKnownState({ name, request }: RandomRequest, result: Result): void {
    const { header, ...rest } = result as { header?: { revision: string } }
    const before = known.revision
    if (header !== undefined) known.revision = Number(header.revision)
    const isDeletion = name === 'revoke' || JSON.stringify(rest).includes('deleted')
    if (isDeletion && known.revision > before) known.deletions.add(known.revision)
    if (name === 'compact' && !('error' in result)) {
      known.compactRevision = Number((request as { revision: string }).revision)
    }
  }
})

type Result = Record<string, unknown>

async function execute(
  { name, request, send }: RandomRequest,
  connection: Connection,
): Promise<Result> {
  try {
    return normalize(name, request, await send(connection))
  } catch (error) {
    return { error: (error as Error).message }
  }
}

/** Removes the fields that cannot be equal and those known to differ between versions. */
function normalize(name: string, request: object, response: object): Result {
  const normalized: Result = JSON.parse(JSON.stringify(response))
  // Each cluster has its own IDs and terms.
  if (normalized.header) normalized.header = { revision: (normalized.header as Result).revision }
  // Time passes between the two requests, and the keys of a lease are unordered.
  if (name === 'timeToLive') {
    delete normalized.TTL
    normalized.keys = (normalized.keys as unknown[]).map((key) => JSON.stringify(key)).toSorted()
  }
  if (name === 'leases') {
    normalized.leases = (normalized.leases as Result[]).map(({ ID }) => ID).toSorted()
  }
  for (const { methods, normalize } of responseDifferences) {
    if (methods.includes(name)) normalize(request as Result, normalized)
  }
  return normalized
}

function describeRequest({ name, request }: RandomRequest, at: number): string {
  const text = JSON.stringify(request, (_key, value) =>
    value?.type === 'Buffer' ? Buffer.from(value.data).toString('latin1').slice(0, 10) : value,
  )
  return `request ${at}: ${name} ${text}`
}
