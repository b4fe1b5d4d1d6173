// This module refuses an `import --prune` that would probably delete keys by mistake.

import { prefixRange } from '../../../connection/key-range.js'
import { displayText } from '../../../protocol/etcd/quote.js'
import { InputError } from '../../documents/file-text.js'
import type { MistakeReporter } from '../../documents/likely-mistakes.js'
import { childPrefix, directoryRanges } from '../key-directory.js'
import {
  effectiveChanges,
  type PlannedChanges,
  requireNonEmptySource,
} from '../plans/plan-checks.js'
import { lookUpKeys } from '../sources/key-lookup.js'
import type { Source } from '../sources/source.js'
import { type AmbiguousKey, keyBelow } from './destination.js'
import { errorFieldsMax, isErrorMessage } from './error-message.js'
import { matchKeys } from './key-set.js'
import type { ImportInput } from './open-input.js'
import type { ImportTarget } from './plan-import.js'

/** Throws if the input cannot be used to prune, and reports the likely mistakes that it shows. */
export async function requirePrunableInput(
  { source, kind }: ImportInput,
  prefix: Buffer,
  report: MistakeReporter,
): Promise<void> {
  const { name, directory, keyCount } = source
  if (prefix.length === 0) {
    const reason = 'the input names no prefix to prune and may be incomplete'
    throw new InputError(`${name}: --prune needs --to-prefix, because ${reason}`)
  }
  await requireNonEmptySource({ name, countKeys: async () => [keyCount] }, directory)
  if (kind === 'keyList') {
    // With --to-prefix app, the key app/a becomes app/app/a, and the original would be deleted.
    const [doubledCount] = await source.countKeys([prefixRange(keyBelow(directory, prefix))])
    if (doubledCount === 0) return
    const problem =
      `its keys already start with ${displayText(prefix)}, ` +
      'so --to-prefix would add that prefix twice'
    return report(
      `${name}: ${problem}; remove it from the keys, or import a file written by \`tsctl export\``,
    )
  }
  if (kind === 'export' || keyCount > errorFieldsMax) return
  const settings: { name: string; value: Buffer }[] = []
  for await (const kvs of source.keyValues(prefixRange(prefix), { detail: 'values' })) {
    for (const { key, value } of kvs)
      settings.push({ name: `${key.subarray(prefix.length)}`, value })
  }
  if (isErrorMessage(settings, `${directory.separator}`))
    report(`${name} holds only an error message; the command that wrote it may have failed`)
}

interface PrunePlan extends Pick<PlannedChanges, 'changes'> {
  readonly current: Source
  readonly input: ImportInput
  readonly target: ImportTarget
  /** The value of --to-prefix. */
  readonly toPrefix: Buffer | undefined
}

/** Reports the likely mistakes that only the plan shows. */
export async function checkPrunePlan(plan: PrunePlan, report: MistakeReporter): Promise<void> {
  const foreignKey = await findForeignKey(plan)
  if (foreignKey !== undefined)
    report(
      `--prune would delete ${displayText(foreignKey)}, but --to-prefix ends with ` +
        `${displayText(plan.target.directory.separator)} and has none of the file's keys; ` +
        'is a shell variable unset?',
    )
  const replaced = await findReplacedKey(plan)
  if (replaced === undefined) return
  const { key, otherKey, line, cause } = replaced
  const effect = `--prune would replace ${displayText(otherKey)} with ${displayText(key)}`
  report(`${plan.input.source.name}, line ${line}: ${effect}: ${cause}`)
}

/**
 * Applies the only rule about the prefix. `/$APP` and `/prod/$APP` end with the separator if the
 * variable is not set. The other applications are then subdirectories that the file does not name,
 * so none of those is deleted until a key of the file exists. Returns a key that breaks the rule.
 */
async function findForeignKey(plan: PrunePlan): Promise<Buffer | undefined> {
  const { current, input, target, toPrefix } = plan
  const { separator } = target.directory
  const prefix = childPrefix(target.directory)
  if (!toPrefix?.equals(prefix)) return undefined
  if (input.kind === 'export' && childPrefix(input.source.directory).equals(prefix))
    return undefined
  const counts = await current.countKeys(directoryRanges(target.directory))
  if (counts.every((count) => count === 0) || (await hasAnyKeyOfFile(plan))) return undefined
  const segmentEnd = (key: Buffer): number => key.indexOf(separator, prefix.length)
  const firstSegment = (key: Buffer): string =>
    key.toString('latin1', prefix.length, segmentEnd(key) < 0 ? key.length : segmentEnd(key))
  const named = new Set(input.untouchedKeys?.map(firstSegment))
  for await (const kvs of target.desired.keyValues(prefixRange(prefix))) {
    for (const { key } of kvs) named.add(firstSegment(key))
  }
  const isForeign = (key: Buffer): boolean => segmentEnd(key) >= 0 && !named.has(firstSegment(key))
  for await (const batch of effectiveChanges(plan)) {
    const deletion = batch.find(({ key, value }) => value === undefined && isForeign(key))
    if (deletion !== undefined) return deletion.key
  }
  return undefined
}

/** Returns an ambiguous key that the plan creates while it deletes the other reading. */
async function findReplacedKey(plan: PrunePlan): Promise<AmbiguousKey | undefined> {
  const { ambiguousKeys = [] } = plan.input
  if (ambiguousKeys.length === 0) return undefined
  const isRelevant = matchKeys(ambiguousKeys.flatMap(({ key, otherKey }) => [key, otherKey]))
  const created: Buffer[] = []
  const deleted: Buffer[] = []
  for await (const batch of effectiveChanges(plan)) {
    for (const { key, before, value } of batch.filter(({ key }) => isRelevant(key))) {
      if (before === undefined) created.push(key)
      if (value === undefined) deleted.push(key)
    }
  }
  const isCreated = matchKeys(created)
  const isDeleted = matchKeys(deleted)
  return ambiguousKeys.find(({ key, otherKey }) => isCreated(key) && isDeleted(otherKey))
}

async function hasAnyKeyOfFile({ current, target }: PrunePlan): Promise<boolean> {
  for (const range of directoryRanges(target.directory)) {
    for await (const kvs of target.desired.keyValues(range)) {
      const keys = kvs.map(({ key }) => key)
      for await (const found of lookUpKeys(current, keys, { keysOnly: true })) {
        if (found.some((kv) => kv !== undefined)) return true
      }
    }
  }
  return false
}
