// proof.ts: that a backup was compared with its cluster, and what that says: one small file, which
// the next comparison replaces.
//
//     verified-20261223T140501Z.json
import type { Store } from './store.js'

export interface Proof {
  /** When the cluster was asked. */
  readonly time: number
  readonly history: string
  readonly revision: number
  /** The snapshot that the compared state was made from. */
  readonly snapshot: string
}

/** Persisted format: the contents of a `verified-*.json` file. */
interface StoredVerification {
  readonly time: number
  readonly history: string
  readonly revision: number
  readonly snapshot: string
}

const pattern = /^verified-\d{8}T\d{6}Z\.json$/

const isProof = (name: string): boolean => pattern.test(name)

/** Undefined: there is none, or it was not written to its end. */
export async function proofIn(store: Store): Promise<Proof | undefined> {
  const name = (await store.list()).map((file) => file.name).findLast(isProof)
  if (name === undefined) return undefined
  await using handle = await store.open(name)
  const content = Buffer.alloc(await handle.size())
  await handle.read(content, 0)
  return proofOf(content.toString())
}

function proofOf(text: string): Proof | undefined {
  try {
    const stored: StoredVerification = JSON.parse(text)
    return {
      time: Number(stored.time),
      history: stored.history,
      revision: Number(stored.revision),
      snapshot: stored.snapshot,
    }
  } catch {
    return undefined
  }
}

export async function writeProof(store: Store, proof: Proof): Promise<void> {
  const before = (await store.list()).map(({ name }) => name).filter(isProof)
  const stamp = new Date(proof.time).toISOString().replace(/[-:]|\.\d+/g, '')
  const name = `verified-${stamp}.json`
  if (before.includes(name)) return
  const stored: StoredVerification = {
    time: proof.time,
    history: proof.history,
    revision: proof.revision,
    snapshot: proof.snapshot,
  }
  const file = await store.create(name)
  try {
    await file.append([Buffer.from(`${JSON.stringify(stored)}\n`)])
    await file.sync()
  } finally {
    await file.close()
  }
  for (const old of before) await store.remove(old)
}
