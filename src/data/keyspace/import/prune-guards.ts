// This module refuses an import that would probably erase or delete keys by mistake.

import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { displayText } from '../../../protocol/etcd/quote.js'
import { InputError } from '../../documents/file-text.js'
import type { MistakeReporter } from '../../documents/likely-mistakes.js'
import {
  effectiveChanges,
  type PlannedChanges,
  requireNonEmptySource,
} from '../plans/plan-checks.js'
import { type AmbiguousKey, keyBelow } from './destination.js'
import { errorFieldsMax, isErrorMessage } from './error-message.js'
import { matchKeys } from './key-set.js'
import { findMisreadKeys } from './misread-lists.js'
import type { ImportInput } from './open-input.js'

/** The keys of a dump are whole, so --to-prefix and --force would only repeat their prefix. */
const dumpAdvice =
  'import a file written by `tsctl export`, or import this one without --prune and --to-prefix, ' +
  'and then list the keys that it lacks with `diff PREFIX --from FILE`'

/** Throws if the input cannot be used to prune, and reports the likely mistakes that it shows. */
export async function requirePrunableInput(
  { source, kind, isDump }: ImportInput,
  prefix: Buffer,
  report: MistakeReporter,
): Promise<void> {
  const { name, directory, keyCount } = source
  if (prefix.length === 0) {
    const reason = 'the input names no prefix to prune and may be incomplete'
    if (isDump) throw new InputError(`${name}: ${reason}; ${dumpAdvice}`)
    throw new InputError(`${name}: --prune needs --to-prefix, because ${reason}`)
  }
  await requireNonEmptySource({ name, countKeys: async () => [keyCount] }, directory)
  if (kind !== 'keyList') return
  // With --to-prefix app, the key app/a becomes app/app/a, and the original would be deleted.
  const [doubledCount] = await source.countKeys([prefixRange(keyBelow(directory, prefix))])
  if (doubledCount === 0) return
  const problem =
    `its keys already start with ${displayText(prefix)}, ` +
    'so --to-prefix would add that prefix twice'
  const advice = isDump
    ? dumpAdvice
    : 'remove it from the keys, or import a file written by `tsctl export`'
  report(`${name}: ${problem}; ${advice}`, { hidesForce: true })
}

/** Reports an input that is a list of keys without values, or only an error message. */
export async function checkHasValues(
  { source, kind, lacksValues }: ImportInput,
  report: MistakeReporter,
): Promise<void> {
  const { name, directory, keyCount } = source
  if (lacksValues)
    report(`${name}: all values are empty, as after \`get --keys-only\`; save the keys with values`)
  if (kind !== 'settings' || keyCount > errorFieldsMax) return
  const { prefix, separator } = directory
  const settings: { name: string; value: Buffer }[] = []
  for await (const kvs of source.keyValues(prefixRange(prefix), { detail: 'values' })) {
    for (const { key, value } of kvs)
      settings.push({ name: `${key.subarray(prefix.length)}`, value })
  }
  if (isErrorMessage(settings, `${separator}`))
    report(`${name} holds only an error message; the command that wrote it may have failed`)
}

interface PrunePlan extends Pick<PlannedChanges, 'changes'> {
  readonly input: ImportInput
}

/** Reports the likely mistakes that only the plan shows. */
export async function checkPrunePlan(plan: PrunePlan, report: MistakeReporter): Promise<void> {
  const replaced = await findReplacedKey(plan)
  if (replaced === undefined) return
  const { key, otherKey, line, cause, repeatsPrefix } = replaced
  const effect = `--prune would replace ${displayText(otherKey)} with ${displayText(key)}`
  report(`${plan.input.source.name}, line ${line}: ${effect}: ${cause}`, {
    hidesForce: repeatsPrefix,
  })
}

/** Returns an ambiguous key whose other reading the plan deletes in its favor. */
async function findReplacedKey(plan: PrunePlan): Promise<AmbiguousKey | undefined> {
  const { kind, source, ambiguousKeys: mistyped = [] } = plan.input
  const ambiguousKeys = [...mistyped, ...(kind === 'export' ? [] : await findMisreadKeys(source))]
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
  return ambiguousKeys.find(
    ({ key, otherKey, isLookalike }) => (isLookalike || isCreated(key)) && isDeleted(otherKey),
  )
}
