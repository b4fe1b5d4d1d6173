// This module compares the copy with the source before a session writes anything. While no agent
// was watching, the source may have been restored, or another client may have written to the copy.
// In both cases the copy may hold the only newer data, so the agent must not overwrite it.
import { type ComparedKey, compareKeys, countKeysAt, isCopyEmpty } from '../comparison.js'
import { foreignWriteError, type Mirror, ResetRequiredError } from '../mirror.js'
import type { Position } from '../position.js'
import type { StoredPosition } from '../position-store.js'
import type { SourceMonitor } from './source-monitor.js'

/**
 * Compares the copy with the revision of its position. If that is compacted or the copy is partial,
 * it uses the current revision, and accepts the differences that later changes explain.
 * @throws ResetRequiredError
 */
export async function verifyCopy(
  mirror: Mirror,
  { position, modRevision: destinationRevision }: StoredPosition,
  monitor: SourceMonitor,
) {
  const checkSource = () => monitor.sample()
  const currentRevision = await checkSource()
  const countAtPosition = await countKeysAt(mirror, mirror.source, position.revision)
  const isExact = !position.partial && countAtPosition !== undefined
  const sourceRevision = isExact ? position.revision : currentRevision
  const revisions = { sourceRevision, destinationRevision, checkSource }
  const isFirstCopy = position.revision === 0 && (await isCopyEmpty(mirror, destinationRevision))
  if (isFirstCopy) return { revisions, isEqual: false }
  let isEqual = true
  let isSourceEmpty = true
  let losesKey = false
  let hasUnchangedKey = false
  for await (const batch of compareKeys(mirror, revisions)) {
    for (const key of batch) requireExplained(mirror, key, { position, isExact })
    isEqual &&= batch.every((key) => key.isEqual)
    isSourceEmpty &&= batch.every(({ value }) => value === undefined)
    losesKey ||= batch.some((key) => key.copy !== undefined && !key.isEqual)
    hasUnchangedKey ||= batch.some((key) => isUnchangedSince(position.revision, key))
  }
  if (isSourceEmpty && !isEqual) {
    throw new ResetRequiredError(
      'the source has no keys to mirror, so it may have been wiped',
      'sourceHistory',
    )
  }
  // Every kine has the cluster ID 0 and no Raft index, so only its keys show that it is the same.
  const needsEvidence = position.clusterId === '0' && position.revision > 0 && losesKey
  if (needsEvidence && !hasUnchangedKey) {
    throw new ResetRequiredError(
      'the source may have another database: it has no cluster ID, and none of its keys is as it ' +
        `was at source revision ${position.revision}`,
      'sourceHistory',
    )
  }
  return { revisions, isEqual }
}

/** Every kine writes the same keys of its own up to this revision, such as /registry/health. */
const kineInitialRevision = 2

function isUnchangedSince(revision: number, { original, copy, isEqual }: ComparedKey): boolean {
  const writtenAt = original?.modRevision ?? 0
  return isEqual && copy !== undefined && writtenAt > kineInitialRevision && writtenAt <= revision
}

function requireExplained(
  { destination }: Mirror,
  { suffix, original, copy, isEqual }: ComparedKey,
  { position, isExact }: { position: Position; isExact: boolean },
): void {
  const { revision, checkedRevision, writeRevision } = position
  const writtenAt = copy?.modRevision ?? 0
  if (writtenAt > checkedRevision && writtenAt !== writeRevision) {
    throw foreignWriteError(destination.keyOf(suffix))
  }
  if (isEqual) return
  if (!isExact && (original === undefined || original.modRevision > revision)) return
  const key = `the key ${destination.quoteKey(suffix)}`
  throw new ResetRequiredError(
    copy === undefined
      ? `${key} is missing in the copy: another client deleted it, or the source was restored`
      : `the source was restored from a snapshot or wiped: ${key} is no longer as it was ` +
          `at source revision ${revision}`,
    copy === undefined ? undefined : 'sourceHistory',
  )
}
