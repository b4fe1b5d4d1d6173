// This module stores the record of the last successful comparison of a backup with its cluster. The
// record is one small file in the backup, which the next verification replaces:
//
//     verified-20261223T140501Z.json

import { formatTimestamp } from '../../../platform/time/file-timestamp.js'
import { removeIfAllowed, type Store } from '../store/store.js'

export interface Verification {
  /** The time at which the cluster's hash was requested, in milliseconds since the Unix epoch. */
  readonly time: number
  /**
   * The ID of the history (one unbroken sequence of a cluster's revisions) that `revision` belongs
   * to.
   */
  readonly history: string
  readonly revision: number
  /** The name of the snapshot from which the compared state was rebuilt. */
  readonly snapshot: string
}

/** Persisted format: the contents of a `verified-*.json` file. */
interface StoredVerification {
  readonly time: number
  readonly history: string
  readonly revision: number
  readonly snapshot: string
}

const fileNamePattern = /^verified-\d{8}T\d{6}Z\.json$/

const isVerificationFile = (name: string): boolean => fileNamePattern.test(name)

/** Returns the latest verification, or undefined if there is none or its file is incomplete. */
export async function readVerification(store: Store): Promise<Verification | undefined> {
  const name = (await store.list()).map((file) => file.name).findLast(isVerificationFile)
  if (name === undefined) return undefined
  // Another verification may have replaced the file since it was listed.
  await using handle = await store.open(name).catch((error) => {
    if (error.code !== 'ENOENT') throw error
    return undefined
  })
  if (handle === undefined) return undefined
  const content = Buffer.alloc(await handle.size())
  await handle.read(content, 0)
  return parseVerification(content.toString())
}

function parseVerification(text: string): Verification | undefined {
  try {
    const stored: StoredVerification = JSON.parse(text)
    if (Number.isNaN(new Date(stored.time).getTime())) return undefined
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

export async function writeVerification(store: Store, verification: Verification): Promise<void> {
  const names = (await store.list()).map(({ name }) => name)
  const name = `verified-${formatTimestamp(verification.time)}.json`
  if (names.includes(name)) return
  const stored: StoredVerification = {
    time: verification.time,
    history: verification.history,
    revision: verification.revision,
    snapshot: verification.snapshot,
  }
  const content = Buffer.from(`${JSON.stringify(stored)}\n`)
  await (store.publish?.(name, content) ?? createWith(store, name, content))
  // A killed run leaves a partial file. One with a later time belongs to a run that has just begun.
  const isLeftOver = (other: string): boolean =>
    other < name && isVerificationFile(other.replace(/\.part$/, ''))
  for (const other of names)
    if (isVerificationFile(other) || isLeftOver(other)) await removeIfAllowed(store, other)
}

async function createWith(store: Store, name: string, content: Buffer): Promise<void> {
  const file = await store.create(name)
  try {
    await file.append([content])
    await file.sync()
  } finally {
    await file.close()
  }
}
