// This module keeps the --prune of `import` and `copy` from deleting the keys of other applications
// if the destination prefix contains a shell variable that is not set.

import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { displayText } from '../../../protocol/etcd/quote.js'
import type { MistakeReporter } from '../../documents/likely-mistakes.js'
import { childPrefix, directoryRanges, type KeyDirectory } from '../key-directory.js'
import { lookUpKeys } from '../sources/key-lookup.js'
import type { Source } from '../sources/source.js'
import type { DesiredSource } from './plan.js'
import { effectiveChanges, type PlannedChanges } from './plan-checks.js'

export interface PrunedPrefix extends Pick<PlannedChanges, 'changes'> {
  readonly current: Source
  /** The keys of the source, under their new names. */
  readonly desired: DesiredSource
  /** The directory that is pruned. */
  readonly directory: KeyDirectory
  /** The directory that the keys come from, if the source has one. */
  readonly origin: KeyDirectory | undefined
  /** The destination prefix as it was typed, and its name for messages. */
  readonly argument: { readonly name: string; readonly prefix: Buffer | undefined }
  /** The keys that the source names, but leaves unchanged. */
  readonly untouchedKeys?: readonly Buffer[] | undefined
  /** Receives what only --strict=all refuses. */
  onDoubt(text: string, options: { isWarning: boolean }): void
}

export async function checkPrunedPrefix(
  plan: PrunedPrefix,
  report: MistakeReporter,
): Promise<void> {
  const { directory, origin, argument } = plan
  const prefix = childPrefix(directory)
  if (!argument.prefix?.equals(prefix) || (origin && childPrefix(origin).equals(prefix))) return
  const question = 'is a shell variable unset?'
  if (prefix.length === 0)
    return report(`--prune could delete every key, because ${argument.name} is empty; ${question}`)
  const [names = [], originNames = []] = [directory, origin].map((it) => it && segmentsOf(it))
  const subject = `${argument.name} ends with ${displayText(directory.separator)}`
  if (names.length < originNames.length) {
    const text = `${subject} and has fewer segments than the source; ${question}`
    plan.onDoubt(text, { isWarning: false })
  }
  const foreignKey = await findForeignKey(plan, prefix)
  if (foreignKey === undefined) return
  const text =
    `--prune would delete ${displayText(foreignKey)}, but ${subject} ` +
    `and has none of the source's keys; ${question}`
  const hasSameName = names.length > 0 && names.at(-1) === originNames.at(-1)
  if (hasSameName) plan.onDoubt(text, { isWarning: true })
  else report(text)
}

const segmentsOf = ({ prefix, separator }: KeyDirectory): string[] =>
  prefix.toString('latin1').split(separator.toString('latin1')).filter(Boolean)

/**
 * `/$APP` and `/prod/$APP` end with the separator if the variable is not set. The other
 * applications are then subdirectories that the source does not name, so none of those is deleted
 * until a key of the source exists. Returns a key that breaks this rule.
 */
async function findForeignKey(plan: PrunedPrefix, prefix: Buffer): Promise<Buffer | undefined> {
  const { separator } = plan.directory
  const counts = await plan.current.countKeys(directoryRanges(plan.directory))
  if (counts.every((count) => count === 0) || (await hasAnyKeyOfSource(plan))) return undefined
  const segmentEnd = (key: Buffer): number => key.indexOf(separator, prefix.length)
  const firstSegment = (key: Buffer): string =>
    key.toString('latin1', prefix.length, segmentEnd(key) < 0 ? key.length : segmentEnd(key))
  const named = new Set(plan.untouchedKeys?.map(firstSegment))
  for await (const kvs of plan.desired.keyValues(prefixRange(prefix))) {
    for (const { key } of kvs) named.add(firstSegment(key))
  }
  const isForeign = (key: Buffer): boolean => segmentEnd(key) >= 0 && !named.has(firstSegment(key))
  for await (const batch of effectiveChanges(plan)) {
    const deletion = batch.find(({ key, value }) => value === undefined && isForeign(key))
    if (deletion !== undefined) return deletion.key
  }
  return undefined
}

async function hasAnyKeyOfSource({ current, desired, directory }: PrunedPrefix): Promise<boolean> {
  for (const range of directoryRanges(directory)) {
    for await (const kvs of desired.keyValues(range)) {
      const keys = kvs.map(({ key }) => key)
      for await (const found of lookUpKeys(current, keys, { keysOnly: true })) {
        if (found.some((kv) => kv !== undefined)) return true
      }
    }
  }
  return false
}
